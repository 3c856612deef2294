/* The parts of the auth layer that need no connection: sealed cursors, the seats of users, and
 * their certificates that expire. */
#include "server/edge/front/cursor_encrypt.h"
#include "server/edge/process/user_cert_expiry.h"
#include "server/edge/process/user_conns.h"
#include "storage/store.h"
#include "tests/unit/test.h"

static const uint8_t key[ACCESS_SECRET_BYTES] = {1}, other_key[ACCESS_SECRET_BYTES] = {2};

/* The cursor of a key of `len` bytes 0xff, which look like the mark of a sealed one. */
static struct slice cursor_of(size_t len, uint8_t to[STORE_CURSOR_BYTES_MAX])
{
    uint8_t bytes[LIMIT_KEY_BYTES] = {0};
    struct key k = {.bucket = BUCKET_OWN - 1, .partition = slice_of(bytes, len)};

    memset(bytes, 0xff, sizeof(bytes));
    return slice_of(to, store_cursor_encode(UINT64_MAX, &k, to));
}

static void every_cursor_comes_back_from_its_seal(void **state)
{
    uint8_t plain[STORE_CURSOR_BYTES_MAX], sealed_bytes[LIMIT_CURSOR_BYTES],
        back_bytes[LIMIT_CURSOR_BYTES];
    size_t n_lengths = 0, last_len = 0;

    for (size_t len = 1; len <= LIMIT_KEY_BYTES; len++) {
        struct slice cursor = cursor_of(len, plain), sealed, back;

        assert_false(cursor_is_sealed(cursor));
        assert_int_equal(cursor_encrypt(key, cursor, sealed_bytes, &sealed), 0);
        assert_true(cursor_is_sealed(sealed));
        assert_null(memmem(sealed.data, sealed.len, cursor.data, 8));
        assert_int_equal(cursor_decrypt(key, sealed, back_bytes, &back), 0);
        assert_true(slice_equal(back, cursor));
        n_lengths += sealed.len != last_len;
        last_len = sealed.len;
    }
    assert_int_equal(n_lengths, 7);
    assert_int_equal(last_len, LIMIT_CURSOR_BYTES);
}

static void a_seal_that_was_touched_does_not_open(void **state)
{
    uint8_t plain[STORE_CURSOR_BYTES_MAX], bytes[LIMIT_CURSOR_BYTES], to[LIMIT_CURSOR_BYTES];
    struct slice cursor = cursor_of(20, plain), sealed, again, back;

    assert_int_equal(cursor_encrypt(key, cursor, bytes, &sealed), 0);
    assert_int_equal(cursor_encrypt(key, cursor, to, &again), 0);
    assert_false(slice_equal(sealed, again)); /* or a client could compare positions */
    assert_int_equal(cursor_decrypt(other_key, sealed, to, &back), -ERR_BAD_REQUEST);
    for (size_t i = 0; i < sealed.len; i++) {
        assert_int_equal(cursor_decrypt(key, slice_of(bytes, i), to, &back), -ERR_BAD_REQUEST);
        bytes[i] ^= 1;
        assert_true(!cursor_is_sealed(sealed) || cursor_decrypt(key, sealed, to, &back) < 0);
        bytes[i] ^= 1;
    }
}

static void each_user_has_its_own_seats(void **state)
{
    struct user_conn_count *ann[2], *anne, *none = NULL;
    struct user_conns user_conns;

    user_conns_init(&user_conns);
    assert_int_equal(user_conns_take(&user_conns, "ann", 2, &ann[0]), 0);
    assert_int_equal(user_conns_take(&user_conns, "ann", 2, &ann[1]), 0);
    assert_int_equal(user_conns_take(&user_conns, "ann", 2, &none), -ERR_TOO_MANY_CONNECTIONS);
    assert_null(none);
    assert_int_equal(user_conns_take(&user_conns, "anne", 1, &anne), 0);
    user_conns_leave(&user_conns, ann[0]);
    assert_int_equal(user_conns_take(&user_conns, "ann", 2, &ann[0]), 0);
    user_conns_leave(&user_conns, ann[0]);
    user_conns_leave(&user_conns, ann[1]);
    user_conns_leave(&user_conns, anne);
    assert_true(list_empty(&user_conns.taken));
    user_conns_deinit(&user_conns);
}

static void keep_end(void *ctx, struct user_cert_expiry_entry *e)
{
    *(uint64_t *)ctx = e->who.expires_ms;
}

/* The end of the certificate that is told of; 0: none is. */
static uint64_t told(struct user_cert_expiry *u, const struct access *access, uint64_t wall_ms)
{
    uint64_t expires_ms = 0;

    user_cert_expiry_walk(u, access, wall_ms, keep_end, &expires_ms);
    return expires_ms;
}

static void an_expiring_certificate_is_told_of_while_it_is_in_use(void **state)
{
    const struct identity old = {.name = ACCESS_ROOT, .expires_ms = LOAD_EXPIRES_MS / 2};
    const struct identity renewed = {.name = ACCESS_ROOT, .expires_ms = 2 * LOAD_EXPIRES_MS};
    const struct identity dropped = {.name = "ann", .expires_ms = old.expires_ms};
    struct access *access;
    struct user_cert_expiry u;

    assert_int_equal(access_new((struct slice){0}, &access), 0);
    user_cert_expiry_init(&u);
    user_cert_expiry_note(&u, &renewed, 0);
    user_cert_expiry_note(&u, &dropped, 0);
    assert_int_equal(told(&u, access, 0), 0);

    user_cert_expiry_note(&u, &old, 0);
    user_cert_expiry_note(&u, &renewed, 1);
    user_cert_expiry_note(&u, &old, 2); /* a second program has not got the new one */
    assert_int_equal(told(&u, access, USER_CERT_EXPIRY_IDLE_MS), old.expires_ms);
    assert_int_equal(told(&u, access, USER_CERT_EXPIRY_IDLE_MS + 2), 0);

    user_cert_expiry_note(&u, &old, 0);
    user_cert_expiry_note(&u, &renewed, 1);
    assert_int_equal(told(&u, access, USER_CERT_EXPIRY_RENEWED_MS - 1), old.expires_ms);
    assert_int_equal(told(&u, access, USER_CERT_EXPIRY_RENEWED_MS), 0);

    user_cert_expiry_note(&u, &old, old.expires_ms - 1);
    assert_int_equal(told(&u, access, old.expires_ms), 0);
    user_cert_expiry_note(&u, &old, 0);
    user_cert_expiry_deinit(&u);
    access_unref(access);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_cursor_comes_back_from_its_seal),
        cmocka_unit_test(a_seal_that_was_touched_does_not_open),
        cmocka_unit_test(each_user_has_its_own_seats),
        cmocka_unit_test(an_expiring_certificate_is_told_of_while_it_is_in_use),
    };

    return cmocka_run_group_tests_name("edge_front", tests, NULL, NULL);
}
