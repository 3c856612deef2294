/* test_strong_rule: what an update makes of a value, as tables. */
#include "proto/base/err.h"
#include "server/core/record/update_rule.h"
#include "tests/unit/test.h"

#define NOW_MS 5000u
#define STAMP 70u
#define TERM 30u

/* Written first at STAMP in TERM, and written anew since. */
static struct state record(const char *value, uint64_t expires_ms)
{
    return (struct state){.kind = STATE_STRONG,
                          .version = {TERM + 1, STAMP + 9},
                          .origin = {TERM, STAMP},
                          .expires_ms = expires_ms,
                          .value = slice_str(value)};
}

static int apply(struct wire_update update, const struct state *present, uint64_t bucket_ttl_ms,
                 struct ruling *ret)
{
    struct update_rule_input in = {&update, slice_str("new"), present, NOW_MS, bucket_ttl_ms};

    return update_rule_apply(&in, ret);
}

static void assert_text(struct slice text, const char *expected)
{
    assert_int_equal(text.len, strlen(expected));
    assert_true(slice_equal(text, slice_str(expected)));
}

/* ---- kinds and conditions ------------------------------------------------------------------ */

struct condition {
    struct wire_update update;
    bool if_present, if_absent; /* it holds for the value "7", for no value */
};

static const struct condition conditions[] = {
    {{.condition = IF_ANY}, true, true},
    {{.condition = IF_ABSENT}, false, true},
    {{.condition = IF_PRESENT}, true, false},
    {{.condition = IF_VERSION, .if_version = {STAMP, TERM}}, true, false},
    {{.condition = IF_VERSION, .if_version = {STAMP, 0}}, true, false},
    {{.condition = IF_VERSION, .if_version = {STAMP, TERM + 1}}, false, false},
    {{.condition = IF_VERSION, .if_version = {STAMP + 9, TERM + 1}}, false, false},
    {{.condition = IF_VERSION, .if_version = {STAMP - 1, TERM}}, false, false},
    {{.condition = IF_VERSION}, false, false},
    {{.condition = IF_VALUE, .if_value = {(const uint8_t *)"7", 1}}, true, false},
    {{.condition = IF_VALUE, .if_value = {(const uint8_t *)"8", 1}}, false, false},
    {{.condition = IF_VALUE, .if_value = {(const uint8_t *)"70", 2}}, false, false},
    {{.condition = IF_VALUE}, false, false},
    {{.condition = IF_NOT_AFTER, .if_version.hlc = STAMP}, true, true},
    {{.condition = IF_NOT_AFTER, .if_version.hlc = STAMP - 1}, false, true},
    {{.condition = IF_AT_LEAST, .at_least = INT64_MIN}, true, true},
    {{.condition = IF_AT_LEAST, .at_least = 0}, true, true},
    {{.condition = IF_AT_LEAST, .at_least = 1}, true, false},
    {{.condition = IF_AT_LEAST, .at_least = 7}, true, false},
    {{.condition = IF_AT_LEAST, .at_least = 8}, false, false},
};

/* As "writes 9, done". */
static const char *outcome_of(struct wire_update update, const struct state *present)
{
    static char text[64];
    struct ruling r;

    assert_int_equal(apply(update, present, 0, &r), 0);
    assert_int_equal(r.result.existed, present != NULL);
    text[0] = 0;
    if (r.writes && r.next.deleted)
        test_note(text, sizeof(text), "deletes, ");
    else if (r.writes)
        test_note(text, sizeof(text), "writes %.*s, ", (int)r.next.value.len,
                  (const char *)r.next.value.data);
    assert_true(!r.writes || (r.next.kind == STATE_STRONG && state_is_sound(&r.next)));
    test_note(text, sizeof(text), "%s", r.result.done ? "done" : "not done");
    return text;
}

static void each_kind_is_done_exactly_if_its_condition_holds(void **state)
{
    static const struct {
        uint8_t kind;
        const char *if_present, *if_absent;
    } kinds[] = {
        {UPDATE_PUT, "writes new, done", "writes new, done"},
        {UPDATE_DELETE, "deletes, done", "done"},
        {UPDATE_ADD, "writes 9, done", "writes 2, done"},
        {UPDATE_EXPIRE, "writes 7, done", "not done"},
        {UPDATE_GET, "done", "done"},
        {UPDATE_CHECK, "done", "done"},
    };
    const struct state seven = record("7", 9000);

    for (size_t k = 0; k < ARRAY_LEN(kinds); k++)
        for (const struct condition *c = conditions; c < conditions + ARRAY_LEN(conditions); c++) {
            struct wire_update u = c->update;

            u.kind = kinds[k].kind;
            u.amount = 2;
            assert_string_equal(outcome_of(u, &seven),
                                c->if_present ? kinds[k].if_present : "not done");
            assert_string_equal(outcome_of(u, NULL),
                                c->if_absent ? kinds[k].if_absent : "not done");
        }
}

static void an_empty_value_is_a_value(void **state)
{
    const struct state empty = record("", 0);

    assert_string_equal(outcome_of((struct wire_update){.condition = IF_ABSENT}, &empty),
                        "not done");
    assert_string_equal(outcome_of((struct wire_update){.condition = IF_VALUE}, &empty),
                        "writes new, done");
}

static void a_failed_condition_shows_what_is_there(void **state)
{
    const struct state present = record("7", NOW_MS + 40);
    struct ruling r;

    assert_int_equal(apply((struct wire_update){.condition = IF_ABSENT}, &present, 0, &r), 0);
    assert_text(r.result.value, "7");
    assert_true(r.result.version.hlc == STAMP && r.result.version.actor == TERM);
    assert_true(r.result.expires_ms == NOW_MS + 40 && r.result.ttl_ms == 40);
}

static void a_delete_with_a_stamp_carries_no_value_back(void **state)
{
    struct wire_update del = {.kind = UPDATE_DELETE, .condition = IF_NOT_AFTER};
    const struct state present = record("7", 0);
    struct ruling r;

    assert_int_equal(apply(del, &present, 0, &r), 0);
    assert_text(r.result.value, "");
}

static void the_old_value_is_given_only_on_request(void **state)
{
    const struct state present = record("7", 0);
    struct ruling r;

    for (unsigned kind = UPDATE_PUT; kind <= UPDATE_DELETE; kind++) {
        struct wire_update u = {.kind = (uint8_t)kind};

        assert_int_equal(apply(u, &present, 0, &r), 0);
        assert_text(r.result.value, "");
        u.gives_old = true;
        assert_int_equal(apply(u, &present, 0, &r), 0);
        assert_text(r.result.value, "7");
        assert_int_equal(apply(u, NULL, 0, &r), 0);
        assert_text(r.result.value, "");
    }
}

static void only_a_plain_put_does_not_look(void **state)
{
    assert_false(update_rule_looks(&(struct wire_update){.life.ttl_ms = 5}));
    assert_true(update_rule_looks(&(struct wire_update){.gives_old = true}));
    assert_true(update_rule_looks(&(struct wire_update){.keeps_life = true}));
    for (unsigned kind = UPDATE_DELETE; kind <= UPDATE_CLOSE; kind++)
        assert_true(update_rule_looks(&(struct wire_update){.kind = (uint8_t)kind}));
    for (unsigned condition = IF_ABSENT; condition <= IF_AT_LEAST; condition++)
        assert_true(update_rule_looks(&(struct wire_update){.condition = (uint8_t)condition}));
}

/* ---- numbers ------------------------------------------------------------------------------- */

static int add_to(const char *value, int64_t amount, struct ruling *ret)
{
    const struct state present = record(value, 0);

    return apply((struct wire_update){.kind = UPDATE_ADD, .amount = amount}, &present, 0, ret);
}

static void sums_reach_both_ends_of_64_bits(void **state)
{
    static const struct {
        const char *value;
        int64_t amount;
        const char *sum; /* NULL: it overflows */
    } rows[] = {
        {"0", 0, "0"},
        {"-0", 0, "0"},
        {"1", -2, "-1"},
        {"00000000000000000000000007", 1, "8"},
        {"9223372036854775806", 1, "9223372036854775807"},
        {"9223372036854775807", 0, "9223372036854775807"},
        {"9223372036854775807", 1, NULL},
        {"9223372036854775807", INT64_MIN, "-1"},
        {"1", INT64_MAX, NULL},
        {"0", INT64_MIN, "-9223372036854775808"},
        {"-1", INT64_MIN, NULL},
        {"-9223372036854775808", -1, NULL},
        {"-9223372036854775808", 1, "-9223372036854775807"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct ruling r;

        assert_int_equal(add_to(rows[i].value, rows[i].amount, &r),
                         rows[i].sum ? 0 : -ERR_OVERFLOW);
        if (!rows[i].sum)
            continue;
        assert_text(r.next.value, rows[i].sum);
        assert_text(r.result.value, rows[i].sum);
    }
}

static void only_a_minus_sign_and_digits_are_a_number(void **state)
{
    static const char *const texts[] = {"",    "-",   "+1",  "--1", "1-", " 1", "1 ",
                                        "1\n", "1.0", "1e3", "0x1", "/",  ":",  "\xb1"};
    static const char *const too_large[] = {"9223372036854775808", "-9223372036854775809",
                                            "18446744073709551617"};
    struct ruling r;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        assert_int_equal(add_to(texts[i], 0, &r), -ERR_NOT_NUMBER);
    for (size_t i = 0; i < ARRAY_LEN(too_large); i++)
        assert_int_equal(add_to(too_large[i], 0, &r), -ERR_NOT_NUMBER);
}

static void an_add_whose_condition_fails_reads_no_number(void **state)
{
    struct wire_update add = {.kind = UPDATE_ADD, .condition = IF_ABSENT};
    const struct state text = record("text", 0);

    assert_string_equal(outcome_of(add, &text), "not done");
}

static void at_least_fails_with_an_error_on_a_value_that_is_no_number(void **state)
{
    static const uint8_t kinds[] = {UPDATE_PUT,    UPDATE_DELETE, UPDATE_ADD,
                                    UPDATE_EXPIRE, UPDATE_GET,    UPDATE_CHECK};
    const struct state text = record("text", 0);

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct wire_update u = {.kind = kinds[i], .condition = IF_AT_LEAST, .at_least = INT64_MIN};
        struct ruling r;

        assert_int_equal(apply(u, &text, 0, &r), -ERR_NOT_NUMBER);
        assert_false(r.writes);
    }
}

static void at_least_compares_negative_numbers_with_their_sign(void **state)
{
    struct wire_update u = {.kind = UPDATE_CHECK, .condition = IF_AT_LEAST, .at_least = -5};
    const struct state enough = record("-5", 0), too_low = record("-6", 0);

    assert_string_equal(outcome_of(u, &enough), "done");
    assert_string_equal(outcome_of(u, &too_low), "not done");
}

/* ---- lives --------------------------------------------------------------------------------- */

static void a_value_gets_its_own_life_or_the_old_one_or_its_buckets(void **state)
{
    static const struct {
        struct wire_update update;
        bool is_present; /* with the moment 9000 */
        uint64_t bucket_ttl_ms, expires_ms;
    } rows[] = {
        {{.kind = UPDATE_PUT}, true, 0, 0},
        {{.kind = UPDATE_PUT}, true, 50, NOW_MS + 50},
        {{.life.ttl_ms = 7}, true, 50, NOW_MS + 7},
        {{.life.expires_ms = 6000}, true, 50, 6000},
        {{.life.forever = true}, true, 50, 0},
        {{.life.ttl_ms = LIMIT_EXPIRES_MS - 1}, false, 0, LIMIT_EXPIRES_MS},
        {{.keeps_life = true, .life.ttl_ms = 7}, true, 50, 9000},
        {{.keeps_life = true, .life.ttl_ms = 7}, false, 50, NOW_MS + 7},
        {{.keeps_life = true}, false, 50, NOW_MS + 50},
        {{.kind = UPDATE_ADD}, true, 50, 9000},
        {{.kind = UPDATE_ADD}, false, 50, NOW_MS + 50},
        {{.kind = UPDATE_ADD, .life.ttl_ms = 7}, true, 50, NOW_MS + 7},
        {{.kind = UPDATE_ADD, .life.forever = true}, true, 50, 0},
        {{.kind = UPDATE_ADD, .keeps_life = true, .life.ttl_ms = 7}, true, 0, 9000},
        {{.kind = UPDATE_EXPIRE, .life.ttl_ms = 7}, true, 50, NOW_MS + 7},
        {{.kind = UPDATE_EXPIRE, .life.forever = true}, true, 50, 0},
        {{.kind = UPDATE_DELETE}, true, 50, 0},
    };
    const struct state present = record("7", 9000);

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        uint64_t expires_ms = rows[i].expires_ms;
        struct ruling r;

        assert_int_equal(
            apply(rows[i].update, rows[i].is_present ? &present : NULL, rows[i].bucket_ttl_ms, &r),
            0);
        assert_int_equal(r.next.expires_ms, expires_ms);
        assert_int_equal(r.result.expires_ms, expires_ms);
        assert_int_equal(r.result.ttl_ms, expires_ms ? expires_ms - NOW_MS : 0);
    }
}

static void a_moment_in_the_past_is_not_told_as_for_ever(void **state)
{
    struct ruling r;

    assert_int_equal(apply((struct wire_update){.life.expires_ms = NOW_MS}, NULL, 0, &r), 0);
    assert_int_equal(r.result.ttl_ms, 1);
}

static void only_a_write_that_sets_a_moment_needs_the_time(void **state)
{
    assert_false(update_rule_needs_time(&(struct wire_update){0}, 0));
    assert_true(update_rule_needs_time(&(struct wire_update){0}, 50));
    assert_true(update_rule_needs_time(&(struct wire_update){.life.ttl_ms = 7}, 0));
    assert_true(update_rule_needs_time(&(struct wire_update){.life.expires_ms = 7}, 0));
    assert_false(update_rule_needs_time(&(struct wire_update){.life.forever = true}, 50));
    assert_false(update_rule_needs_time(&(struct wire_update){.kind = UPDATE_DELETE}, 50));
    assert_false(update_rule_needs_time(&(struct wire_update){.kind = UPDATE_GET}, 50));
}

/* ---- recalling ----------------------------------------------------------------------------- */

/* Applies the update and, if it writes, compares the recalled result with the first. */
static void assert_recalled(struct wire_update u, const struct state *present)
{
    bool needs_old = u.gives_old && u.condition != IF_VALUE && u.condition != IF_ABSENT;
    bool holds_anyway = u.condition == IF_ANY || (u.condition == IF_AT_LEAST && u.at_least <= 0);
    struct wire_update_result again;
    struct ruling r;

    assert_int_equal(apply(u, present, 0, &r), 0);
    if (!r.writes)
        return;
    r.next.origin = (struct version){TERM, STAMP + 1};
    assert_int_equal(update_rule_recall(&u, slice_str(""), &r.next, NOW_MS, &again), !needs_old);
    if (needs_old)
        return;
    assert_true(again.done && again.version.hlc == STAMP + 1 && again.version.actor == TERM);
    assert_true(slice_equal(again.value, r.result.value));
    assert_true(again.expires_ms == r.result.expires_ms && again.ttl_ms == r.result.ttl_ms);
    /* The record does not tell whether a put or an add found a value, if its condition holds both
     * with and without one. */
    if (!holds_anyway || u.kind == UPDATE_DELETE || u.kind == UPDATE_EXPIRE)
        assert_int_equal(again.existed, r.result.existed);
}

static void a_recalled_result_is_the_first_one_unless_the_old_value_is_needed(void **state)
{
    const struct state seven = record("7", 9000);

    for (unsigned kind = UPDATE_PUT; kind <= UPDATE_EXPIRE; kind++)
        for (const struct condition *c = conditions; c < conditions + ARRAY_LEN(conditions); c++) {
            struct wire_update u = c->update;

            if (u.condition == IF_NOT_AFTER && kind != UPDATE_DELETE)
                continue;
            u.kind = (uint8_t)kind;
            assert_recalled(u, &seven);
            assert_recalled(u, NULL);
            u.gives_old = kind <= UPDATE_DELETE;
            assert_recalled(u, &seven);
            assert_recalled(u, NULL);
        }
}

static void a_sum_that_has_expired_is_not_recalled(void **state)
{
    struct wire_update add = {.kind = UPDATE_ADD};
    struct state hollow = record("12345678", 10), deleted = record("", 0);
    struct wire_update_result result;

    hollow.hollow = deleted.deleted = true;
    assert_false(update_rule_recall(&add, slice_str(""), &hollow, NOW_MS, &result));
    assert_false(update_rule_recall(&add, slice_str(""), &deleted, NOW_MS, &result));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_is_done_exactly_if_its_condition_holds),
        cmocka_unit_test(an_empty_value_is_a_value),
        cmocka_unit_test(a_failed_condition_shows_what_is_there),
        cmocka_unit_test(a_delete_with_a_stamp_carries_no_value_back),
        cmocka_unit_test(the_old_value_is_given_only_on_request),
        cmocka_unit_test(only_a_plain_put_does_not_look),
        cmocka_unit_test(sums_reach_both_ends_of_64_bits),
        cmocka_unit_test(only_a_minus_sign_and_digits_are_a_number),
        cmocka_unit_test(an_add_whose_condition_fails_reads_no_number),
        cmocka_unit_test(at_least_fails_with_an_error_on_a_value_that_is_no_number),
        cmocka_unit_test(at_least_compares_negative_numbers_with_their_sign),
        cmocka_unit_test(a_value_gets_its_own_life_or_the_old_one_or_its_buckets),
        cmocka_unit_test(a_moment_in_the_past_is_not_told_as_for_ever),
        cmocka_unit_test(only_a_write_that_sets_a_moment_needs_the_time),
        cmocka_unit_test(a_recalled_result_is_the_first_one_unless_the_old_value_is_needed),
        cmocka_unit_test(a_sum_that_has_expired_is_not_recalled),
    };

    return cmocka_run_group_tests_name("strong_rule", tests, NULL, NULL);
}
