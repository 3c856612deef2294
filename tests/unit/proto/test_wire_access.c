/* Users and rights on the wire: what is refused, and what no client may get. Round trips of the
 * samples are in test_wire.c. */
#include "tests/unit/proto/assert_access.h"
#include "tests/unit/proto/wire_sample.h"
#include "tests/unit/readme.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)

static const uint8_t zeros[ACCESS_BYTES_MAX];
static struct buf out;
static struct arena arena;
static struct wire_request request;

static int tear_down(void **state)
{
    arena_deinit(&arena);
    buf_deinit(&out);
    return 0;
}

static struct buf *fresh(void)
{
    out.len = 0;
    return &out;
}

static struct arena *room(void)
{
    arena_reset(&arena, WIRE_ARENA_BUDGET_RING);
    return &arena;
}

static struct slice body(void)
{
    return slice_of(out.data + LIMIT_FRAME_HEADER_BYTES, out.len - LIMIT_FRAME_HEADER_BYTES);
}

static bool shows_secret(void)
{
    return memmem(out.data, out.len, "SECRET", 6) != NULL;
}

static int send_request(struct wire_request msg)
{
    msg.id = 9;
    assert_int_equal(wire_request_pack(&msg, fresh()), 0);
    return wire_request_unpack(body(), room(), &request);
}

static void assert_wrong(int r, const char *word)
{
    assert_int_equal(r, -ERR_BAD_REQUEST);
    assert_int_equal(request.id, 9);
    if (!strstr(request.wrong, word))
        fail_msg("\"%s\" does not say \"%s\"", request.wrong, word);
}

static struct wire_access_request sample(enum wire_access_order order)
{
    struct wire_request samples[SAMPLE_ACCESS_REQUESTS] = {0};

    sample_access_requests(samples);
    return *samples[order].u.access;
}

/* The sample of the order, after an edit of `o`, must be refused with the word. */
#define ASSERT_WRONG(order, edit, word)                                                            \
    do {                                                                                           \
        struct wire_access_request o = sample(order);                                              \
                                                                                                   \
        edit;                                                                                      \
        assert_wrong(send_request((struct wire_request){.op = OP_ACCESS, .u.access = &o}), word);  \
    } while (0)

static void names_are_letters_digits_and_four_signs(void **state)
{
    char longest[LIMIT_NAME_BYTES + 1];

    memset(longest, 'x', sizeof(longest));
    assert_true(access_name_is_valid(BYTES("7-a_b.C@d")));
    assert_true(access_name_is_valid(slice_of(longest, LIMIT_NAME_BYTES)));
    assert_false(access_name_is_valid(slice_of(longest, LIMIT_NAME_BYTES + 1)));
    assert_false(access_name_is_valid(BYTES("")));
    assert_false(access_name_is_valid(BYTES("-a")) || access_name_is_valid(BYTES("@a")));
    assert_false(access_name_is_valid(BYTES("a b")) || access_name_is_valid(BYTES("a:b")));
    assert_false(access_name_is_valid(BYTES("root\0")) || access_name_is_valid(BYTES("\xc3\xa4")));
}

static void a_wrong_user_is_refused(void **state)
{
    struct slice many[ACCESS_USER_ROLES_MAX + 1], bad[] = {BYTES("a"), BYTES("b c")};

    for (size_t i = 0; i < ARRAY_LEN(many); i++)
        many[i] = BYTES("a");
    ASSERT_WRONG(ACCESS_USER_DROP, o.user.name = BYTES(""), "user's name");
    ASSERT_WRONG(ACCESS_USER_ADD, o.user.roles = bad, "role's name");
    ASSERT_WRONG(ACCESS_USER_ADD, (o.user.roles = many, o.user.n_roles = ARRAY_LEN(many)), "8");
    ASSERT_WRONG(ACCESS_USER_ADD, o.user.password.cost = 13, "cost");
    ASSERT_WRONG(ACCESS_USER_PASSWORD, o.user.password.cost = 30, "cost");
    ASSERT_WRONG(ACCESS_USER_GRANT, o.user.n_roles = 0, "nothing to grant");
}

static void a_wrong_grant_is_refused(void **state)
{
    const struct {
        struct wire_grant grant;
        const char *word;
    } cases[] = {{{0, 0, {0}}, "rights"},
                 {{RIGHT_READ | 16, 0, {0}}, "rights"},
                 {{RIGHT_READ | RIGHT_ADMIN, 2, BYTES("a")}, "prefix"},
                 {{RIGHT_MONITOR, 0, BYTES("a")}, "prefix"},
                 {{RIGHT_MONITOR, 2, {0}}, "monitor"},
                 {{RIGHT_READ, 2, slice_of(zeros, LIMIT_KEY_BYTES + 1)}, "longer"}};
    static const struct wire_grant many[ACCESS_ROLE_GRANTS_MAX + 1];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        ASSERT_WRONG(ACCESS_ROLE_GRANT, (o.role.grants = &cases[i].grant, o.role.n_grants = 1),
                     cases[i].word);
    ASSERT_WRONG(ACCESS_ROLE_ADD, (o.role.grants = many, o.role.n_grants = ARRAY_LEN(many)), "32");
    ASSERT_WRONG(ACCESS_ROLE_REVOKE, o.role.n_grants = 0, "nothing to grant");
}

static void a_wrong_key_or_token_is_refused(void **state)
{
    ASSERT_WRONG(ACCESS_KEY_REVOKE, o.revoked.name = BYTES("a\nb"), "printable");
    ASSERT_WRONG(ACCESS_TOKEN_ADD, o.token.name = BYTES(""), "name");
    ASSERT_WRONG(ACCESS_TOKEN_ADD, memset(o.token.lock, 0, ACCESS_SECRET_BYTES), "lock");
    ASSERT_WRONG(ACCESS_TOKEN_ADD, o.token.parcel.len = 0, "parcel");
    ASSERT_WRONG(ACCESS_TOKEN_ADD, o.token.parcel = slice_of(zeros, ACCESS_PARCEL_BYTES_MAX + 1),
                 "parcel");
}

/* Above all, who may change its own password must not send a role with it. */
static void a_field_that_the_order_does_not_take_is_refused(void **state)
{
    struct wire_access_request all = sample(ACCESS_USER_ADD);

    all.user.connections = 0;
    ASSERT_WRONG(ACCESS_USER_PASSWORD, o.user = all.user, "does not take");
    ASSERT_WRONG(ACCESS_USER_GRANT, o.user = all.user, "does not take");
    ASSERT_WRONG(ACCESS_USER_PASSWORD, o.user.connections = 1, "does not take");
    ASSERT_WRONG(ACCESS_ROLE_DROP, o.role = sample(ACCESS_ROLE_ADD).role, "does not take");
    ASSERT_WRONG(ACCESS_TOKEN_ADD, o.token.expires_ms = UINT64_MAX, "does not take");
    ASSERT_WRONG(ACCESS_TOKEN_ADD, o.token.used_by.b[0] = 1, "does not take");
}

#define RAW(text) wire_request_unpack(BYTES("\x08\x09" text), room(), &request)

static void what_this_version_does_not_know_is_unsupported(void **state)
{
    assert_int_equal(RAW("\xd2\x01\x02\x08\x0f"), -ERR_UNSUPPORTED); /* order 15 */
    /* ROLE_ADD of "r" with a grant of read; then with field 4 in that grant. */
    assert_int_equal(RAW("\xd2\x01\x0b\x08\x07\x1a\x07\x0a\x01r\x12\x02\x08\x01"), 0);
    assert_int_equal(RAW("\xd2\x01\x0d\x08\x07\x1a\x09\x0a\x01r\x12\x04\x08\x01\x20\x01"),
                     -ERR_UNSUPPORTED);
    assert_int_equal(request.id, 9);
}

static void a_missing_or_short_part_is_refused(void **state)
{
    assert_wrong(RAW("\xd2\x01\x02\x08\x01"), "user's name");
    assert_wrong(RAW("\xd2\x01\x02\x08\x07"), "role's name");
    assert_wrong(RAW("\xd2\x01\x02\x08\x0c"), "token's name");
    assert_wrong(RAW("\xd2\x01\x07\x08\x0b\x22\x03\x0a\x01k"), "32 bytes");
    assert_wrong(RAW("\xd2\x01\x0b\x08\x03\x12\x07\x0a\x01u\x1a\x02\x08\x0e"), "salt");
    assert_wrong(RAW("\xda\x01\x03\x0a\x01p"), "proof");
    assert_wrong(send_request((struct wire_request){.op = OP_JOIN}), "by");
}

static int log_in(struct slice user, struct slice password)
{
    return send_request((struct wire_request){.op = OP_LOGIN, .u.login = {user, password}});
}

static void a_login_has_a_valid_name_and_a_bounded_password(void **state)
{
    assert_int_equal(log_in(BYTES("ann"), slice_of(zeros, ACCESS_PASSWORD_BYTES_MAX)), 0);
    assert_int_equal(log_in(BYTES("ann"), BYTES("")), 0);
    assert_wrong(log_in(BYTES("ann"), slice_of(zeros, ACCESS_PASSWORD_BYTES_MAX + 1)), "1024");
    assert_wrong(log_in(BYTES(""), BYTES("x")), "name");
    assert_wrong(log_in(BYTES("ann\n"), BYTES("x")), "name");
    assert_int_equal(request.op, OP_LOGIN);
}

static int store(const struct wire_access *access, struct wire_access *ret)
{
    assert_int_equal(wire_access_pack(access, fresh()), 0);
    return wire_access_unpack(buf_slice(&out), room(), ret);
}

static void the_value_keeps_all_its_fields_and_the_empty_one_has_no_bytes(void **state)
{
    struct wire_access back, empty = {0};

    assert_int_equal(store(sample_access(), &back), 0);
    assert_access(sample_access(), &back, true);
    assert_int_equal(store(&empty, &back), 0);
    assert_int_equal(out.len, 0);
    assert_access(&empty, &back, true);
}

#define ASSERT_UNSOUND(edit)                                                                       \
    do {                                                                                           \
        struct wire_access a = *sample_access(), back;                                             \
                                                                                                   \
        edit;                                                                                      \
        assert_int_equal(store(&a, &back), -ERR_BAD_REQUEST);                                      \
    } while (0)

static void a_value_out_of_order_or_beyond_its_limits_is_refused(void **state)
{
    const struct wire_access *s = sample_access();
    const struct wire_user users[] = {s->users[0], s->users[0]};
    const struct wire_role roles[] = {s->roles[1], s->roles[0]};
    const struct wire_revoked keys[] = {s->revoked[1], s->revoked[0]};
    struct wire_join_token tokens[ACCESS_TOKENS_MAX + 1];
    static const uint64_t ids[ACCESS_CHANGE_IDS_MAX + 1];

    for (size_t i = 0; i < ARRAY_LEN(tokens); i++)
        tokens[i] = s->tokens[0];
    ASSERT_UNSOUND(a.users = users);
    ASSERT_UNSOUND(a.roles = roles);
    ASSERT_UNSOUND(a.revoked = keys);
    ASSERT_UNSOUND((a.tokens = tokens, a.n_tokens = ARRAY_LEN(tokens)));
    ASSERT_UNSOUND((a.change_ids = ids, a.n_change_ids = ARRAY_LEN(ids)));
}

static void only_nodes_and_disks_get_the_access_value_of_a_ring(void **state)
{
    struct wire_response samples[SAMPLE_RESPONSES];
    struct wire_ring ring, back;
    struct buf value = {0};
    size_t n_rings = 0;

    assert_int_equal(wire_access_pack(sample_access(), &value), 0);
    sample_responses(samples);
    for (size_t i = 0; i < SAMPLE_RESPONSES; i++) {
        struct wire_response res = samples[i];
        struct wire_status_result status = {0};

        if (res.type == RESULT_RING) {
            ring = *res.u.ring;
            res.u.ring = &ring;
        } else if (res.type == RESULT_STATUS && res.u.status->ring) {
            status = *res.u.status;
            ring = *status.ring;
            status.ring = &ring;
            res.u.status = &status;
        } else {
            continue;
        }
        ring.access = buf_slice(&value);
        assert_int_equal(wire_response_pack(&res, fresh()), 0);
        assert_false(shows_secret());
        n_rings |= 1u << res.type;
    }
    assert_int_equal(n_rings, 1u << RESULT_RING | 1u << RESULT_STATUS);
    assert_int_equal(wire_ring_pack(&ring, fresh()), 0);
    assert_true(shows_secret());
    assert_int_equal(wire_ring_unpack(buf_slice(&out), room(), &back), 0);
    assert_true(slice_equal(back.access, ring.access));
    assert_int_equal(
        wire_peer_pack(&(struct wire_peer){.type = PEER_RING_REPLY, .u.ring_reply = &ring},
                       fresh()),
        0);
    assert_true(shows_secret());
    buf_deinit(&value);
}

static void a_list_has_no_secret_even_if_it_is_given_some(void **state)
{
    struct wire_response res = {.type = RESULT_ACCESS,
                                .u.access = {.epoch = 1, .list = sample_access()}};

    assert_int_equal(wire_response_pack(&res, fresh()), 0);
    assert_non_null(memmem(out.data, out.len, "ann@desk", 8));
    assert_false(shows_secret());
}

static void a_client_reads_rights_and_costs_of_a_later_version(void **state)
{
    const struct wire_role role = {BYTES("r"), &(struct wire_grant){.rights = 16}, 1};
    const struct wire_user user = {.name = BYTES("u"), .password.cost = 17};
    const struct wire_access list = {.users = &user, .n_users = 1, .roles = &role, .n_roles = 1};
    struct wire_response res = {.type = RESULT_ACCESS, .u.access = {.epoch = 1, .list = &list}},
                         back;

    assert_int_equal(wire_response_pack(&res, fresh()), 0);
    assert_int_equal(wire_response_unpack(body(), room(), &back), 0);
    assert_access(&list, back.u.access.list, false);
}

static void readme_shows_a_login_and_its_result(void **state)
{
    const struct wire_role role = {BYTES("reader"), &(struct wire_grant){.rights = RIGHT_READ}, 1};
    struct wire_request req = {.id = 2, .op = OP_LOGIN, .u.login = {BYTES("ann"), BYTES("tulip")}};
    struct wire_response res = {
        .id = 2, .type = RESULT_LOGIN, .u.login = {LOGIN_BY_PASSWORD, BYTES("ann"), &role, 1}};

    assert_int_equal(wire_request_pack(&req, fresh()), 0);
    assert_in_readme("proto/README.md", out.data, out.len);
    assert_int_equal(wire_response_pack(&res, fresh()), 0);
    assert_in_readme("proto/README.md", out.data, out.len);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_letters_digits_and_four_signs),
        cmocka_unit_test(a_wrong_user_is_refused),
        cmocka_unit_test(a_wrong_grant_is_refused),
        cmocka_unit_test(a_wrong_key_or_token_is_refused),
        cmocka_unit_test(a_field_that_the_order_does_not_take_is_refused),
        cmocka_unit_test(what_this_version_does_not_know_is_unsupported),
        cmocka_unit_test(a_missing_or_short_part_is_refused),
        cmocka_unit_test(a_login_has_a_valid_name_and_a_bounded_password),
        cmocka_unit_test(the_value_keeps_all_its_fields_and_the_empty_one_has_no_bytes),
        cmocka_unit_test(a_value_out_of_order_or_beyond_its_limits_is_refused),
        cmocka_unit_test(only_nodes_and_disks_get_the_access_value_of_a_ring),
        cmocka_unit_test(a_list_has_no_secret_even_if_it_is_given_some),
        cmocka_unit_test(a_client_reads_rights_and_costs_of_a_later_version),
        cmocka_unit_test(readme_shows_a_login_and_its_result),
    };

    return cmocka_run_group_tests(tests, NULL, tear_down);
}
