/* Which updates the library takes, and what it makes of their answers. */
#include "tests/unit/test.h"

#include <unistd.h>

#include "client/library/update_convert.h"
#include "tests/unit/client/nobody.h"

static const struct quoit_life minute = {.size = sizeof(minute), .ttl_ms = 60000};

/* The library refuses what a node would, and sends what a node takes. */
static void an_update_that_is_taken_is_valid_on_the_wire(void **state)
{
    unsigned n_taken = 0;

    for (unsigned i = 0; i < 5 * 6 * 128; i++) {
        struct quoit_update u = {.size = sizeof(u),
                                 .kind = (enum quoit_update_kind)(i / 128 % 5),
                                 .condition = (enum quoit_condition)(i / 128 / 5),
                                 .value = "v",
                                 .value_len = i & 1,
                                 .amount = i & 2,
                                 .if_version.hlc = i & 4,
                                 .if_value = "12345678",
                                 .if_value_len = i & 8,
                                 .life = i & 16 ? &minute : NULL,
                                 .keeps_life = i & 32,
                                 .gives_old = i & 64};
        struct wire_request req = {.id = 1, .op = OP_UPDATE, .key.partition = slice_str("k")};
        struct arena arena;
        struct buf out;

        if (update_read(&u, &req))
            continue;
        n_taken++;
        buf_init(&out);
        arena_init(&arena, WIRE_ARENA_BUDGET(100));
        assert_int_equal(wire_request_pack(&req, &out), 0);
        assert_int_equal(wire_request_unpack(slice_of(out.data + 4, out.len - 4), &arena, &req), 0);
        arena_deinit(&arena);
        buf_deinit(&out);
    }
    /* forms of put, del, add and expire, times forms of the conditions */
    assert_int_equal(n_taken, (16 + 2 + 8 + 1) * (1 + 4 * 4));
}

static void a_refused_update_says_why_and_is_not_sent(void **state)
{
    struct {
        struct quoit_update u;
        uint64_t later;
    } newer = {{.size = sizeof(newer)}, 1};
    struct quoit_update u = {.size = sizeof(u), .value = "", .value_len = QUOIT_VALUE_BYTES_MAX};
    struct quoit_config config;
    struct quoit_result r;
    struct quoit *q;
    char address[NOBODY_BYTES];
    int nobody = nobody_open(address);

    quoit_config_init(&config);
    config.endpoints = address;
    assert_int_equal(quoit_new(&config, &q), 0);
    assert_int_equal(quoit_update(q, "k", 1, NULL, NULL, &r), -QUOIT_ERR_BAD_REQUEST);
    assert_int_equal(quoit_update(q, "k", 1, &newer.u, NULL, &r), -QUOIT_ERR_BAD_REQUEST);
    assert_non_null(strstr(r.text, "does not know"));
    u.if_value_len = 1;
    u.condition = QUOIT_IF_VALUE;
    assert_int_equal(quoit_update(q, "k", 1, &u, NULL, &r), -QUOIT_ERR_BAD_REQUEST);
    u.if_value = "x";
    assert_int_equal(quoit_update(q, "k", 1, &u, NULL, &r), -QUOIT_ERR_VALUE_TOO_LARGE);
    assert_true(r.limit == QUOIT_VALUE_BYTES_MAX && r.actual == r.limit + 1);
    assert_int_equal(quoit_add(q, "", 0, 1, NULL, NULL, NULL), -QUOIT_ERR_KEY_EMPTY);
    assert_int_equal(quoit_pending(q), 0);
    quoit_free(q);
    close(nobody);
}

/* None of these answers says that the key existed. */
static void existed_is_told_only_where_it_is_certain(void **state)
{
    static const struct {
        struct wire_update asked;
        bool done, was_in_doubt;
        int code;
        enum quoit_existed existed;
    } cases[] = {
        {{.kind = UPDATE_PUT}, true, false, 0, QUOIT_EXISTED_NOT_KNOWN},
        {{.kind = UPDATE_PUT, .gives_old = true}, true, false, 0, QUOIT_EXISTED_NO},
        {{.kind = UPDATE_DELETE}, true, true, 0, QUOIT_EXISTED_NO},
        {{.kind = UPDATE_ADD}, true, false, 0, QUOIT_EXISTED_NO},
        {{.kind = UPDATE_ADD}, true, true, 0, QUOIT_EXISTED_NOT_KNOWN},
        {{.condition = IF_ABSENT}, true, true, 0, QUOIT_EXISTED_NO},
        {{.condition = IF_VERSION}, true, true, 0, QUOIT_EXISTED_YES},
        {{.kind = UPDATE_ADD, .condition = IF_AT_LEAST}, true, false, 0, QUOIT_EXISTED_NO},
        {{.condition = IF_AT_LEAST, .at_least = 1}, true, true, 0, QUOIT_EXISTED_YES},
        {{.condition = IF_VERSION}, false, true, QUOIT_CONFLICT, QUOIT_EXISTED_NO},
        {{.kind = UPDATE_EXPIRE}, true, true, 0, QUOIT_EXISTED_YES},
        {{.kind = UPDATE_EXPIRE}, false, false, QUOIT_NOT_FOUND, QUOIT_EXISTED_NO},
        {{.kind = UPDATE_EXPIRE, .condition = IF_VALUE},
         false,
         false,
         QUOIT_CONFLICT,
         QUOIT_EXISTED_NO},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct wire_response res = {.type = RESULT_UPDATE, .u.update.done = cases[i].done};
        struct wire_request asked = {.u.update = cases[i].asked};
        struct session_done done = {
            .was_in_doubt = cases[i].was_in_doubt, .asked = &asked, .response = &res};

        assert_int_equal(update_outcome(&done), cases[i].code);
        assert_int_equal(update_existed(&done), cases[i].existed);
    }
}

static void a_sum_is_read_whole_or_not_at_all(void **state)
{
    static const char *const wrong[] = {"", "-", "1x", "9223372036854775808",
                                        "000000000000000000001"};
    int64_t sum = 0;

    assert_true(update_read_sum(slice_str("-9223372036854775808"), &sum) && sum == INT64_MIN);
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_true(!update_read_sum(slice_str(wrong[i]), &sum) && sum == INT64_MIN);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_update_that_is_taken_is_valid_on_the_wire),
        cmocka_unit_test(a_refused_update_says_why_and_is_not_sent),
        cmocka_unit_test(existed_is_told_only_where_it_is_certain),
        cmocka_unit_test(a_sum_is_read_whole_or_not_at_all),
    };

    return cmocka_run_group_tests_name("client_strong_update", tests, NULL, NULL);
}
