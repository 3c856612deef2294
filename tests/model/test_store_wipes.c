/* test_store_wipes: the wipes that lie over a table, beside a naive twin that asks all of them, and
 * how many a look has to ask: a node that joins wipes a thousand ranges in a row, and serves.
 */
#include <stdlib.h>

#include "storage/engine/store_log_impl.h"
#include "tests/unit/test.h"

#define N_WIPES 1000u

struct twin {
    struct table *t;
    struct table_wipe wipes[N_WIPES]; /* as they were asked for */
    uint32_t n, n_done;               /* the first ones were done before a restart */
};

static void set_up(struct twin *w, uint32_t n_done)
{
    *w = (struct twin){.t = table_new(), .n_done = n_done};
    assert_non_null(w->t);
}

static void wipe(struct twin *w, struct store_range range)
{
    struct table_wipe *new = &w->wipes[w->n++];

    *new = (struct table_wipe){
        .range = range, .lsn = 10 * w->n, .number = w->n, .done = w->n <= w->n_done};
    assert_int_equal(table_wipe(w->t, range, new->lsn, new->number, new->done), 0);
}

static const struct table_wipe *newest_over(const struct twin *w, uint64_t token)
{
    for (uint32_t i = w->n; i-- > 0;)
        if (token >= w->wipes[i].range.first && token <= w->wipes[i].range.last)
            return &w->wipes[i];
    return NULL;
}

static void check_token(const struct twin *w, uint64_t token)
{
    const struct table_wipe *expected = newest_over(w, token), *found;
    struct key key = {.bucket = BUCKET_DEFAULT, .partition = slice_str("k")};
    uint8_t bytes[STORE_KEY_BYTES_MAX];

    found = table_wiped(w->t, slice_of(bytes, store_key_encode(token, &key, bytes)));
    assert_int_equal(found ? found->lsn : 0, expected ? expected->lsn : 0);
    if (!found || !expected)
        return;
    assert_int_equal(found->done, expected->done);
    assert_in_range(token, found->range.first, found->range.last);
    assert_in_range(found->range.first, expected->range.first, expected->range.last);
    assert_in_range(found->range.last, expected->range.first, expected->range.last);
}

/* What the apply does, zone by zone: oldest first, and in the end all that is not done is covered
 * by what it was given. Returns how many it was. */
static uint32_t check_zone(const struct twin *w, uint32_t zone)
{
    const struct table_wipe *at = NULL;
    uint32_t n = 0, place = 0;
    uint64_t lsn = 0;

    while ((at = table_next_wipe(w->t, zone, place))) {
        assert_true(at->lsn > lsn && !at->done && zone_of(at->range.first) == zone);
        lsn = at->lsn;
        place = (uint32_t)(at - w->t->wipes) + 1;
        n++;
    }
    return n;
}

static uint64_t next_random(uint64_t *x)
{
    *x ^= *x << 13;
    *x ^= *x >> 7;
    return *x ^= *x << 17;
}

/* Ranges of eighths of some zones, so that they meet, cover and touch each other. */
static void a_look_finds_the_newest_wipe(void **state)
{
    uint64_t x = 88172645463325252u, eighth = UINT64_MAX / ZONES / 8 + 1;
    struct twin *w = malloc(sizeof(*w));

    assert_non_null(w);
    for (unsigned round = 0; round < 20; round++) {
        set_up(w, round % 2 ? 100 : 0);
        for (unsigned i = 0; i < 300; i++) {
            uint64_t first = next_random(&x) % 64, n = 1 + next_random(&x) % 12;

            wipe(w, (struct store_range){first * eighth, (first + n) * eighth - 1});
            check_token(w, next_random(&x) % (80 * eighth));
        }
        for (uint64_t i = 0; i < 80; i++) {
            check_token(w, i * eighth);
            check_token(w, i * eighth + eighth - 1);
        }
        for (uint32_t zone = 0; zone < 8; zone++)
            assert_in_range(check_zone(w, zone), 1, 300);
        table_free(w->t);
    }
    free(w);
}

/* However many there are, a look asks those of its zone, and each place of it has one. */
static void a_thousand_wipes_are_one_to_look_at(void **state)
{
    struct twin *w = malloc(sizeof(*w));

    assert_non_null(w);
    set_up(w, 0);
    for (uint32_t i = 0; i < N_WIPES; i++)
        wipe(w, zone_range(i < N_WIPES / 2 ? i : 7)); /* one after the other, then one of them */
    for (uint32_t zone = 0; zone < ZONES; zone++) {
        uint32_t newest = w->t->wipes_of[zone].newest;

        assert_int_equal(newest != 0, zone < N_WIPES / 2);
        assert_true(newest == 0 || w->t->wipes[newest - 1].older == 0);
        assert_int_equal(check_zone(w, zone), zone < N_WIPES / 2);
        check_token(w, zone_range(zone).last);
    }
    assert_int_equal(table_last_wipe(w->t, zone_range(7)), 10 * N_WIPES);
    assert_int_equal(table_last_wipe(w->t, (struct store_range){0, UINT64_MAX}), 10 * N_WIPES);
    assert_int_equal(table_last_wipe(w->t, zone_range(N_WIPES / 2)), 0);
    table_free(w->t);
    free(w);
}

static uint64_t lsn_over(const struct table *t, uint64_t token, uint32_t bucket, const char *name)
{
    struct key key = {.bucket = bucket, .partition = slice_str(name)};
    uint8_t bytes[STORE_KEY_BYTES_MAX];
    const struct table_wipe *w =
        table_wiped(t, slice_of(bytes, store_key_encode(token, &key, bytes)));

    return w ? w->lsn : 0;
}

/* All three lie in one zone, and none covers another. */
static void wipes_of_tokens_and_of_intervals_keep_to_their_keys(void **state)
{
    uint32_t bucket = bucket_id(SCHEME_RANGE, 5);
    uint64_t own = order_token(3, 9, 0), last = order_band_last(3);
    uint8_t b[3][STORE_CURSOR_BYTES_MAX];
    struct slice g = store_bound_encode(3, bucket, 9, slice_str("g"), b[0]),
                 n = store_bound_encode(3, bucket, 9, slice_str("n"), b[1]),
                 t = store_bound_encode(3, bucket, 9, slice_str("t"), b[2]);
    struct table *table = table_new();

    assert_non_null(table);
    assert_int_equal(table_wipe(table, (struct store_range){last, last, g, n}, 1, 1, false), 0);
    assert_int_equal(lsn_over(table, last, BUCKET_DEFAULT, "g"), 0);
    assert_int_equal(table_wipe(table, zone_range(zone_of(last)), 2, 2, false), 0);
    assert_int_equal(table_wipe(table, (struct store_range){last, last, n, t}, 3, 3, false), 0);
    assert_int_equal(lsn_over(table, last, BUCKET_DEFAULT, "g"), 2);
    assert_int_equal(lsn_over(table, own, bucket, "f"), 0);
    assert_int_equal(lsn_over(table, own, bucket, "g"), 1);
    assert_int_equal(lsn_over(table, own, bucket, "n"), 3);
    assert_int_equal(lsn_over(table, own, bucket, "t"), 0);
    table_free(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_look_finds_the_newest_wipe),
        cmocka_unit_test(a_thousand_wipes_are_one_to_look_at),
        cmocka_unit_test(wipes_of_tokens_and_of_intervals_keep_to_their_keys),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
