/* The checker of strong keys (search.h), on histories that are made by hand. Times are
 * milliseconds, and a version is one number. */
#include "tests/unit/test.h"

#include "tests/sim/search.h"

#define LIST_MAX 64u
#define SLACK_MS 10u
#define ABSENT 0u
#define NEVER 0u /* as the time of an answer */

struct story {
    struct search_op ops[LIST_MAX];
    struct search_write writes[LIST_MAX];
    size_t n_ops, n_writes;
};

/* A disk is asked to keep a value. */
static struct search_write *store(struct story *s, uint64_t at, uint64_t version, int64_t value)
{
    s->writes[s->n_writes] = (struct search_write){
        .version = {version, 1}, .since_us = at * 1000, .value.number = value};
    return &s->writes[s->n_writes++];
}

static struct search_op *call(struct story *s, enum wire_update_kind kind, uint64_t from,
                              uint64_t to, int64_t value)
{
    s->ops[s->n_ops] = (struct search_op){.name = s->n_ops,
                                          .call_us = from * 1000,
                                          .answer_us = to * 1000,
                                          .kind = kind,
                                          .value.number = value,
                                          .outcome = to ? SEARCH_UNCHANGED : SEARCH_UNKNOWN};
    return &s->ops[s->n_ops++];
}

static struct search_op *done(struct search_op *op, const struct search_write *write)
{
    op->outcome = SEARCH_WROTE;
    op->version = write->version;
    return op;
}

static struct search_op *put(struct story *s, uint64_t from, uint64_t to, uint64_t version,
                             int64_t value)
{
    return done(call(s, UPDATE_PUT, from, to, value), store(s, from, version, value));
}

static struct search_op *get(struct story *s, uint64_t from, uint64_t to, uint64_t version)
{
    struct search_op *op = call(s, UPDATE_GET, from, to, 0);

    op->seen = (struct search_seen){
        .has_existence = true, .exists = version != ABSENT, .version = {version, version != 0}};
    return op;
}

/* Version 1, which expires at 100. */
static void put_timed(struct story *s)
{
    put(s, 1, 2, 1, 7)->life.expires_ms = 100;
    s->writes[0].expires_ms = 100;
}

/* Searches a copy, since the search sorts. */
static enum search_verdict verdict_of(struct story s, uint64_t steps_max, uint64_t *ret_name)
{
    struct search_history h = {s.ops, s.n_ops, s.writes, s.n_writes, SLACK_MS * UINT64_C(1000)};

    return search_order(&h, steps_max, ret_name);
}

static bool has_order(const struct story *s)
{
    uint64_t name;
    enum search_verdict verdict = verdict_of(*s, 100000, &name);

    assert_int_not_equal(verdict, SEARCH_OUT_OF_STEPS);
    return verdict == SEARCH_FOUND;
}

static void a_read_after_a_write_sees_it(void **state)
{
    struct story s = {0};
    uint64_t name;

    assert_true(has_order(&s));
    put(&s, 1, 2, 1, 7);
    put(&s, 3, 6, 2, 8);
    get(&s, 4, 8, 1);
    assert_true(has_order(&s));
    get(&s, 7, 9, 1);
    assert_int_equal(verdict_of(s, 1000, &name), SEARCH_NO_ORDER);
    assert_int_equal(name, 3);
}

static void reads_during_a_write_do_not_go_back(void **state)
{
    struct story s = {0};

    put(&s, 1, 20, 1, 7);
    get(&s, 2, 3, ABSENT);
    get(&s, 4, 5, 1);
    assert_true(has_order(&s));
    get(&s, 6, 7, ABSENT);
    assert_false(has_order(&s));
}

static void a_read_shows_the_value_of_its_version(void **state)
{
    struct story s = {0};
    struct search_op *read;

    put(&s, 1, 2, 1, 7);
    read = get(&s, 3, 4, 1);
    read->seen.has_value = true;
    read->seen.value.number = 7;
    assert_true(has_order(&s));
    read->seen.value.number = 8;
    assert_false(has_order(&s));
}

static void versions_grow_along_the_order(void **state)
{
    struct story s = {0};

    put(&s, 1, 4, 5, 7);
    put(&s, 2, 3, 4, 8);
    assert_true(has_order(&s));
    put(&s, 5, 6, 3, 9);
    assert_false(has_order(&s));
}

static void one_of_two_writes_on_one_condition_is_done(void **state)
{
    for (enum wire_condition c = IF_ABSENT; c <= IF_NOT_AFTER; c++) {
        struct story s = {0};
        struct search_op *ops[2];

        if (c != IF_ABSENT)
            put(&s, 1, 2, 1, 7);
        for (int i = 0; i < 2; i++) {
            ops[i] = put(&s, 3, 9, 2 + (uint64_t)i, 8 + i);
            ops[i]->condition = c;
            ops[i]->if_version.hlc = 1;
            ops[i]->if_value.number = 7;
        }
        assert_int_equal(has_order(&s), c == IF_PRESENT);
        ops[1]->outcome = SEARCH_UNCHANGED;
        assert_int_equal(has_order(&s), c != IF_PRESENT);
        ops[0]->outcome = SEARCH_UNCHANGED;
        assert_false(has_order(&s));
    }
}

static void an_add_is_not_lost(void **state)
{
    struct story s = {0};

    done(call(&s, UPDATE_ADD, 1, 5, 3), store(&s, 2, 1, 3));
    done(call(&s, UPDATE_ADD, 1, 5, 4), store(&s, 2, 2, 7));
    assert_true(has_order(&s));
    s.writes[1].value.number = 4;
    assert_false(has_order(&s));
}

static void an_add_is_refused_only_for_its_reason(void **state)
{
    struct story s = {0};
    struct search_op *add = call(&s, UPDATE_ADD, 3, 4, 2);

    put(&s, 1, 2, 1, INT64_MAX - 1);
    add->outcome = SEARCH_OVERFLOW;
    assert_true(has_order(&s));
    add->value.number = 1;
    assert_false(has_order(&s));
    add->outcome = SEARCH_NOT_NUMBER;
    assert_false(has_order(&s));
    s.ops[1].value.is_text = s.writes[0].value.is_text = true;
    assert_true(has_order(&s));
}

static void an_unknown_write_takes_effect_late_or_never(void **state)
{
    struct story s = {0};

    call(&s, UPDATE_PUT, 1, NEVER, 7);
    store(&s, 2, 1, 7);
    get(&s, 50, 51, ABSENT);
    assert_true(has_order(&s));
    get(&s, 60, 61, 1);
    assert_true(has_order(&s));
    get(&s, 70, 71, ABSENT);
    assert_false(has_order(&s));
}

static void an_unknown_write_takes_effect_once(void **state)
{
    struct story s = {0};

    call(&s, UPDATE_ADD, 1, NEVER, 5);
    store(&s, 2, 1, 5);
    store(&s, 3, 2, 10);
    get(&s, 4, 5, 2);
    assert_false(has_order(&s));
    call(&s, UPDATE_ADD, 1, NEVER, 5);
    assert_true(has_order(&s));
}

static void a_refused_write_is_never_seen(void **state)
{
    struct story s = {0};

    store(&s, 2, 1, 7);
    get(&s, 3, 4, ABSENT);
    assert_true(has_order(&s));
    get(&s, 5, 6, 1);
    assert_false(has_order(&s));
}

/* Either delete explains the first absence, but only the plain one the second. */
static void a_wrong_choice_is_taken_back(void **state)
{
    struct story s = {0};
    struct search_op *stamped = call(&s, UPDATE_DELETE, 3, NEVER, 0);

    stamped->condition = IF_NOT_AFTER;
    stamped->if_version.hlc = 1;
    put(&s, 1, 2, 1, 7);
    store(&s, 5, 2, 0)->deletes = true;
    get(&s, 6, 7, ABSENT);
    put(&s, 8, 9, 3, 8);
    store(&s, 10, 4, 0)->deletes = true;
    get(&s, 11, 12, ABSENT);
    assert_false(has_order(&s));
    call(&s, UPDATE_DELETE, 4, NEVER, 0);
    assert_true(has_order(&s));
}

static void a_value_expires_about_its_moment(void **state)
{
    for (uint64_t at = 80; at <= 120; at++) {
        struct story gone = {0}, there = {0};

        put_timed(&gone);
        get(&gone, at, at, ABSENT);
        assert_int_equal(has_order(&gone), at >= 100 - SLACK_MS);
        put_timed(&there);
        get(&there, at, at, 1);
        assert_int_equal(has_order(&there), at <= 100 + SLACK_MS);
    }
}

static void an_expired_value_does_not_return(void **state)
{
    struct story s = {0};

    put_timed(&s);
    get(&s, 95, 96, ABSENT);
    assert_true(has_order(&s));
    get(&s, 97, 98, 1);
    assert_false(has_order(&s));
}

static void a_write_has_the_moment_that_it_asks_for(void **state)
{
    struct story s = {0};
    struct search_op *op;

    put_timed(&s);
    op = put(&s, 3, 4, 2, 8);
    op->keeps_life = true;
    assert_false(has_order(&s));
    s.writes[1].expires_ms = 100;
    assert_true(has_order(&s));
    op->keeps_life = false;
    op->life.ttl_ms = 50;
    assert_false(has_order(&s));
    op->life.ttl_ms = 95;
    assert_true(has_order(&s));
}

static void a_search_that_is_cut_short_finds_nothing(void **state)
{
    struct story s = {0};
    uint64_t name;

    for (uint64_t i = 1; i <= 20; i++)
        put(&s, 1, 100, i, (int64_t)i);
    assert_int_equal(verdict_of(s, 19, &name), SEARCH_OUT_OF_STEPS);
    assert_int_equal(verdict_of(s, 20, &name), SEARCH_FOUND);
}

/* ---- transactions ------------------------------------------------------------------------ */

#define A 0u
#define B 1u

/* Makes a transaction of the last n operations. */
static void join(struct story *s, uint32_t n)
{
    struct search_op *first = &s->ops[s->n_ops - n];

    for (uint32_t i = 0; i < n; i++) {
        first[i].name = first->name;
        first[i].group = 1;
        first[i].place = i;
    }
}

/* Moves the last operation, and its write, to the key. */
static struct search_op *on(struct story *s, uint32_t key, struct search_op *op)
{
    op->key = key;
    if (op->outcome == SEARCH_WROTE)
        s->writes[s->n_writes - 1].key = key;
    return op;
}

/* Puts version 1 to both keys, with the answer at `to`. */
static struct search_op *put_both(struct story *s, uint64_t to, enum search_outcome outcome)
{
    struct search_op *first = on(s, A, put(s, 1, to, 1, 7));

    on(s, B, put(s, 1, to, 1, 8))->outcome = outcome;
    first->outcome = outcome;
    join(s, 2);
    return first;
}

static void get_both(struct story *s, uint64_t from, uint64_t to, uint64_t of_a, uint64_t of_b)
{
    on(s, A, get(s, from, to, of_a));
    on(s, B, get(s, from, to, of_b));
    join(s, 2);
}

static void a_transaction_is_seen_whole_or_not_at_all(void **state)
{
    static const enum search_outcome outcomes[] = {SEARCH_WROTE, SEARCH_MET, SEARCH_UNKNOWN};

    for (uint64_t i = 0; i < 12; i++) {
        struct story s = {0};

        put_both(&s, 100, outcomes[i / 4]);
        get_both(&s, 2, 3, i & 1, i >> 1 & 1);
        assert_int_equal(has_order(&s), (i & 1) == (i >> 1 & 1));
    }
}

static void plain_reads_of_two_keys_do_not_go_back(void **state)
{
    struct story s = {0};
    struct search_op *late;

    put_both(&s, 100, SEARCH_WROTE);
    on(&s, A, get(&s, 2, 4, 1));
    late = on(&s, B, get(&s, 3, 6, ABSENT));
    assert_true(has_order(&s));
    late->call_us = 5000;
    assert_false(has_order(&s));
}

static void a_transaction_without_results_is_done_all_the_same(void **state)
{
    struct story done_before = {0}, unknown = {0};

    put_both(&done_before, 2, SEARCH_MET);
    get_both(&done_before, 3, 4, ABSENT, ABSENT);
    assert_false(has_order(&done_before));
    put_both(&unknown, 2, SEARCH_UNKNOWN);
    get_both(&unknown, 3, 4, ABSENT, ABSENT);
    get_both(&unknown, 5, 6, 1, 1);
    assert_true(has_order(&unknown));
}

static void write_skew_has_no_order(void **state)
{
    struct story s = {0};

    for (uint32_t key = A; key <= B; key++) {
        assert_true(has_order(&s));
        on(&s, key, get(&s, 1, 9, ABSENT))->condition = IF_ABSENT;
        on(&s, !key, put(&s, 1, 9, 1, 7));
        join(&s, 2);
    }
    assert_false(has_order(&s));
}

static void a_blind_put_may_follow_a_transaction_on_one_key(void **state)
{
    struct story s = {0};

    put_both(&s, NEVER, SEARCH_UNKNOWN);
    on(&s, A, put(&s, 2, 3, 2, 9));
    get_both(&s, 8, 9, 2, 1);
    assert_true(has_order(&s));
    on(&s, B, get(&s, 4, 5, ABSENT));
    assert_false(has_order(&s));
}

static void items_of_one_key_apply_in_order(void **state)
{
    struct story s = {0};
    const struct search_write *write = store(&s, 1, 1, 12);
    struct search_op *add, *look;

    done(call(&s, UPDATE_PUT, 1, 2, 7), write);
    look = get(&s, 1, 2, 1);
    look->seen.has_value = true;
    look->seen.value.number = 7;
    add = done(call(&s, UPDATE_ADD, 1, 2, 5), write);
    add->sum = 12;
    join(&s, 3);
    assert_true(has_order(&s));
    add->sum = 5;
    assert_false(has_order(&s));
    add->sum = look->seen.value.number = 12;
    assert_false(has_order(&s));
}

static void a_transaction_is_refused_only_for_its_reason(void **state)
{
    for (int64_t least = 11; least <= 14; least++) {
        struct story s = {0};
        struct search_op *check;

        put(&s, 1, 2, 1, 7);
        call(&s, UPDATE_ADD, 3, 4, 5)->outcome = SEARCH_MET;
        check = call(&s, UPDATE_CHECK, 3, 4, 0);
        check->outcome = SEARCH_REFUSED;
        check->condition = IF_AT_LEAST;
        check->if_value.number = least;
        join(&s, 2);
        get(&s, 5, 6, 1);
        assert_int_equal(has_order(&s), least > 12);
    }
}

static void an_unknown_transaction_needs_all_its_conditions(void **state)
{
    struct story s = {0};
    struct search_op *first = put_both(&s, NEVER, SEARCH_UNKNOWN);

    on(&s, B, get(&s, 2, 3, 1));
    assert_true(has_order(&s));
    first->condition = IF_PRESENT;
    assert_false(has_order(&s));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_read_after_a_write_sees_it),
        cmocka_unit_test(reads_during_a_write_do_not_go_back),
        cmocka_unit_test(a_read_shows_the_value_of_its_version),
        cmocka_unit_test(versions_grow_along_the_order),
        cmocka_unit_test(one_of_two_writes_on_one_condition_is_done),
        cmocka_unit_test(an_add_is_not_lost),
        cmocka_unit_test(an_add_is_refused_only_for_its_reason),
        cmocka_unit_test(an_unknown_write_takes_effect_late_or_never),
        cmocka_unit_test(an_unknown_write_takes_effect_once),
        cmocka_unit_test(a_refused_write_is_never_seen),
        cmocka_unit_test(a_wrong_choice_is_taken_back),
        cmocka_unit_test(a_value_expires_about_its_moment),
        cmocka_unit_test(an_expired_value_does_not_return),
        cmocka_unit_test(a_write_has_the_moment_that_it_asks_for),
        cmocka_unit_test(a_search_that_is_cut_short_finds_nothing),
        cmocka_unit_test(a_transaction_is_seen_whole_or_not_at_all),
        cmocka_unit_test(plain_reads_of_two_keys_do_not_go_back),
        cmocka_unit_test(a_transaction_without_results_is_done_all_the_same),
        cmocka_unit_test(write_skew_has_no_order),
        cmocka_unit_test(a_blind_put_may_follow_a_transaction_on_one_key),
        cmocka_unit_test(items_of_one_key_apply_in_order),
        cmocka_unit_test(a_transaction_is_refused_only_for_its_reason),
        cmocka_unit_test(an_unknown_transaction_needs_all_its_conditions),
    };

    return cmocka_run_group_tests_name("search", tests, NULL, NULL);
}
