/* test_strong_promise: one slot, and what it answers to leaders. The test is those leaders. */
#include "tests/unit/core/strong_scene.h"

#define TERM 1000u

static int ask(struct strong_scene *s, struct wire_peer msg)
{
    cluster_ask(s->c, 0, strong_slot(s, s->z), &msg);
    return s->c->hand.type == PEER_NONE ? -1 : s->c->hand.error;
}

/* Each of these three gives the error of z's reply, or -1 if there is none yet. */
static int promise(struct strong_scene *s, uint64_t term)
{
    return ask(s, (struct wire_peer){.type = PEER_PROMISE, .term = term});
}

static int question(struct strong_scene *s, uint64_t term)
{
    return ask(
        s, (struct wire_peer){.type = PEER_GET, .term = term, .u.get.key = strong_key_of(s, 0)});
}

static int put(struct strong_scene *s, uint64_t term, uint64_t stamp, const char *value)
{
    struct state record = {.kind = STATE_STRONG,
                           .version = {term, stamp},
                           .origin = {term, stamp},
                           .value = slice_str(value)};

    return ask(s, (struct wire_peer){.type = PEER_PUT,
                                     .u.put = {.key = strong_key_of(s, 0), .state = record}});
}

/* Nothing is compared afterwards: repair would make a node take a term. */
static void cut_power(struct strong_scene *s)
{
    strong_lose(s, PEER_COMPARE, ANY, ANY);
    cluster_cut_power(s->c, s->z);
}

static void a_number_is_promised_once(void **state)
{
    struct strong_scene *s = *state;

    assert_int_equal(promise(s, TERM), 0);
    assert_int_equal(s->c->hand.term, TERM);
    assert_int_equal(promise(s, TERM), ERR_TERM);
    assert_int_equal(promise(s, TERM - 1), ERR_TERM);
    assert_int_equal(s->c->hand.term, TERM);
    assert_int_equal(promise(s, TERM + 1), 0);
}

static void a_promise_is_answered_when_it_is_on_disk(void **state)
{
    struct strong_scene *s = *state;

    s->c->hung[s->z] = true;
    assert_int_equal(promise(s, TERM), -1);
    cluster_sync(s->c, s->z);
    assert_true(s->c->hand.type == PEER_PROMISE_REPLY && !s->c->hand.error);
    assert_int_equal(s->c->n_syncs[s->z], 1);
}

static void a_promise_binds_before_it_is_on_disk(void **state)
{
    struct strong_scene *s = *state;

    s->c->hung[s->z] = true;
    assert_int_equal(promise(s, TERM), -1);
    assert_int_equal(promise(s, TERM), ERR_TERM);
    assert_int_equal(put(s, TERM - 1, TERM, "late"), ERR_TERM);
}

static void a_promise_survives_a_power_cut(void **state)
{
    struct strong_scene *s = *state;

    assert_int_equal(promise(s, TERM), 0);
    cut_power(s);
    assert_int_equal(promise(s, TERM), ERR_TERM);
    assert_int_equal(question(s, TERM), 0);
}

static void a_promise_comes_with_the_highest_stamp_taken(void **state)
{
    struct strong_scene *s = *state;

    assert_int_equal(promise(s, TERM), 0);
    assert_int_equal(s->c->hand.u.promise_reply_high, 0);
    assert_int_equal(put(s, TERM, TERM + 50, "later"), 0);
    assert_int_equal(put(s, TERM, TERM + 40, "earlier"), 0);
    assert_int_equal(promise(s, TERM + 1), 0);
    assert_int_equal(s->c->hand.u.promise_reply_high, TERM + 50);
}

/* A stamp further ahead would not be adopted by the clocks. */
static void after_a_power_cut_that_stamp_is_higher_but_within_the_clocks_guard(void **state)
{
    struct strong_scene *s = *state;
    uint64_t guard = version_hlc_from_ms(LIMIT_CLOCK_AHEAD_MS), stamp = strong_now(s);

    for (uint32_t i = 1; i <= 3; i++) {
        assert_int_equal(put(s, TERM + i, stamp, "one"), 0);
        stamp += i * guard / 2;
        assert_int_equal(put(s, TERM + i, stamp, "two"), 0);
        cut_power(s);
        assert_int_equal(promise(s, TERM + i + 1), 0);
        assert_in_range(s->c->hand.u.promise_reply_high, stamp, stamp + guard);
        stamp += 2 * guard;
    }
}

static void a_put_below_the_bound_on_disk_writes_no_fact(void **state)
{
    struct strong_scene *s = *state;
    uint64_t lsn;

    assert_int_equal(put(s, TERM, TERM + 1, "one"), 0);
    lsn = store_mem_last_lsn(s->c->stores[s->z]);
    assert_int_equal(put(s, TERM, TERM + 2, "two"), 0);
    assert_int_equal(store_mem_last_lsn(s->c->stores[s->z]), lsn + 1);
}

static void a_lower_term_can_neither_write_nor_ask(void **state)
{
    struct strong_scene *s = *state;

    assert_int_equal(promise(s, TERM), 0);
    assert_int_equal(put(s, TERM - 1, TERM + 5, "late"), ERR_TERM);
    assert_int_equal(s->c->hand.term, TERM);
    assert_int_equal(question(s, TERM - 1), ERR_TERM);
    assert_int_equal(s->c->hand.term, TERM);
    assert_string_equal(strong_held(s, 0), "- - -");
    assert_int_equal(question(s, 0), 0); /* a plain get */
}

static void a_put_of_a_higher_term_is_a_promise_in_the_same_sync(void **state)
{
    struct strong_scene *s = *state;

    assert_int_equal(put(s, TERM, TERM + 1, "one"), 0);
    assert_int_equal(s->c->n_syncs[s->z], 1);
    cut_power(s);
    assert_int_equal(strong_lowest_term(s, s->z), TERM);
}

static void no_power_cut_leaves_a_record_without_its_promise(void **state)
{
    struct strong_scene *s = *state;
    struct store *store = s->c->stores[s->z];

    s->c->hung[s->z] = true;
    assert_int_equal(put(s, TERM, TERM + 1, "one"), -1);
    store_mem_sync(store, store_mem_last_lsn(store) - 1);
    cut_power(s);
    assert_string_equal(strong_held(s, 0), "- - -");
    assert_int_equal(strong_lowest_term(s, s->z), TERM);
}

static void a_question_of_a_higher_term_is_served_once_that_is_on_disk(void **state)
{
    struct strong_scene *s = *state;

    s->c->hung[s->z] = true;
    assert_int_equal(question(s, TERM), ERR_NOT_YET);
    assert_int_equal(question(s, TERM), ERR_NOT_YET);
    cluster_sync(s->c, s->z);
    assert_int_equal(question(s, TERM), 0);
    cut_power(s);
    assert_int_equal(strong_lowest_term(s, s->z), TERM);
}

static void a_question_is_refused_if_the_promise_rises_during_its_read(void **state)
{
    struct strong_scene *s = *state;
    struct wire_peer get = {.type = PEER_GET, .term = TERM, .u.get.key = strong_key_of(s, 0)};
    struct event e = {.type = EVENT_PEER, .now_ms = s->c->now_ms, .wall_ms = s->c->wall_ms};
    static struct effects effects;

    assert_int_equal(promise(s, TERM), 0);
    get.replica = s->c->hand.replica;
    e.u.peer.node = s->a;
    e.u.peer.from = (struct addr){.kind = ADDR_LINK, .node = s->a, .link = CLUSTER_HAND};
    e.u.peer.msg = &get;
    assert_int_equal(worker_step(s->c->workers[s->z], &e, &effects), 0);
    assert_true(effects.n == 1 && effects.list[0].type == EFFECT_GET);
    assert_int_equal(promise(s, TERM + 1), 0);
    e = (struct event){.type = EVENT_GOT, .u.got.cookie = effects.list[0].u.get.cookie};
    cluster_step(s->c, s->z, &e);
    cluster_settle(s->c);
    assert_true(s->c->hand.type == PEER_GET_REPLY && s->c->hand.error == ERR_TERM);
}

static void an_opened_floor_refuses_terms_up_to_it(void **state)
{
    struct strong_scene *s = *state;
    uint64_t floor = strong_now(s) - version_hlc_from_ms(3600000);

    assert_int_equal(promise(s, floor), 0);
    assert_int_equal(
        ask(s, (struct wire_peer){.type = PEER_PURGE,
                                  .u.purge = {.step = PURGE_OPEN, .floor.hlc = floor}}),
        0);
    assert_int_equal(question(s, floor), ERR_TERM);
    assert_int_equal(put(s, floor, strong_now(s), "late"), ERR_TERM);
    assert_int_equal(s->c->hand.term, floor + 1);
    assert_int_equal(promise(s, floor + 1), 0);
}

static void a_slot_that_is_being_filled_serves_no_leader(void **state)
{
    struct strong_scene *s = *state;

    cluster_change_slot(s->c, 0, strong_slot(s, s->z), SLOT_REPLACING, 1000000, 2);
    cluster_publish_all(s->c);
    cluster_pass(s->c, 100);
    assert_true(promise(s, TERM) > 0);
    assert_true(put(s, TERM, TERM + 1, "one") > 0);
    assert_string_equal(strong_held(s, 0), "- - -");
}

static void a_node_whose_directory_is_gone_promises_nothing(void **state)
{
    struct strong_scene *s = *state;

    cluster_step(s->c, s->z, &(struct event){.type = EVENT_UPROOTED, .u.uprooted.is_so = true});
    assert_int_equal(promise(s, TERM), ERR_IO);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STRONG_TEST(a_number_is_promised_once),
        STRONG_TEST(a_promise_is_answered_when_it_is_on_disk),
        STRONG_TEST(a_promise_binds_before_it_is_on_disk),
        STRONG_TEST(a_promise_survives_a_power_cut),
        STRONG_TEST(a_promise_comes_with_the_highest_stamp_taken),
        STRONG_TEST(after_a_power_cut_that_stamp_is_higher_but_within_the_clocks_guard),
        STRONG_TEST(a_put_below_the_bound_on_disk_writes_no_fact),
        STRONG_TEST(a_lower_term_can_neither_write_nor_ask),
        STRONG_TEST(a_put_of_a_higher_term_is_a_promise_in_the_same_sync),
        STRONG_TEST(no_power_cut_leaves_a_record_without_its_promise),
        STRONG_TEST(a_question_of_a_higher_term_is_served_once_that_is_on_disk),
        STRONG_TEST(a_question_is_refused_if_the_promise_rises_during_its_read),
        STRONG_TEST(an_opened_floor_refuses_terms_up_to_it),
        STRONG_TEST(a_slot_that_is_being_filled_serves_no_leader),
        STRONG_TEST(a_node_whose_directory_is_gone_promises_nothing),
    };

    return cmocka_run_group_tests_name("strong_promise", tests, NULL, NULL);
}
