/* test_strong_route: how a request finds its leader, what its client is told if it does not, and
 * what a worker says of the requests that wait.
 */
#include "tests/unit/core/strong_scene.h"

#include "proto/level.h"

static struct wire_request hurried(struct wire_request r)
{
    r.deadline_ms = 400;
    return r;
}

static struct wire_request repeatable(const struct strong_scene *s, struct wire_request r)
{
    r.attempt = (struct wire_attempt){.id = 77, .mark = strong_now(s)};
    return r;
}

/* ---- choosing ------------------------------------------------------------------------------ */

static void every_front_hands_a_write_to_the_primary(void **state)
{
    struct strong_scene *s = *state;

    assert_string_equal(strong_do(s, s->b, strong_add(s, 0, 1)).value, "1");
    assert_string_equal(strong_do(s, s->z, strong_add(s, 0, 1)).value, "2");
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "3");
    assert_string_equal(strong_cost(s), "lead 2 promise 2 question 2 put 6");
    assert_int_equal(strong_stats_of(s, s->a).n_handed, 0);
    assert_int_equal(strong_stats_of(s, s->b).n_handed, 1);
}

static void the_next_slot_leads_while_the_primary_is_down(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->z, strong_add(s, 0, 1));
    cluster_tell_links(s->c, s->a, false);
    strong_begin(s, s->z, strong_add(s, 0, 1));
    assert_string_equal(s->c->answer.value, "2");
    assert_int_equal(strong_stats_of(s, s->b).n_led, 1);
    cluster_tell_links(s->c, s->a, true);
    strong_do(s, s->z, strong_put(s, 1, "back"));
    assert_int_equal(strong_stats_of(s, s->a).n_led, 1);
    assert_int_equal(strong_stats_of(s, s->b).n_led, 0);
}

/* The next ring, in which a new lead has made this node the primary. */
static void set_lead(struct strong_scene *s, uint32_t node, const char *lead)
{
    struct wire_ring next = *ring_wire(s->c->ring);
    uint32_t primary[LIMIT_PARTITIONS_MAX] = {strong_slot(s, node)};

    next.epoch++;
    next.level = LEVEL_REGIONS;
    next.lead = slice_str(lead);
    next.primary = primary;
    cluster_set_ring(s->c, &next);
}

static void hand_over(struct strong_scene *s, bool has_ring)
{
    struct wire_request in_flight = strong_add(s, 0, 1);

    set_lead(s, s->a, "eu");
    cluster_publish_all(s->c);
    strong_do(s, s->a, strong_add(s, 0, 1));
    strong_hold(s, PEER_PUT, s->a, ANY);
    cluster_request_beside(s->c, s->a, 0, &in_flight);
    cluster_settle(s->c);
    set_lead(s, s->b, "us");
    cluster_publish(s->c, s->z);
    if (has_ring)
        cluster_publish(s->c, s->b);
    strong_begin(s, s->z, strong_add(s, 0, 1));
    assert_false(s->c->answer.done || s->c->beside[0].done);
    strong_mend(s);
    cluster_release(s->c);
    cluster_await_answer(s->c);
    assert_string_equal(s->c->beside[0].value, "2");
    assert_string_equal(s->c->answer.value, "3");
    assert_int_equal(strong_stats_of(s, s->b).n_led, 1);
}

static void after_a_new_lead_the_old_leader_finishes_its_write(void **state)
{
    hand_over(*state, true);
}

static void it_does_so_too_if_a_request_overtakes_the_ring(void **state)
{
    hand_over(*state, false);
}

static void a_suspect_node_is_not_asked_to_lead(void **state)
{
    struct strong_scene *s = *state;

    cluster_tell_seen(s->c, s->z, s->a, MEMBER_SUSPECT);
    strong_do(s, s->z, strong_add(s, 0, 1));
    assert_int_equal(strong_stats_of(s, s->a).n_terms, 0);
    assert_int_equal(strong_stats_of(s, s->b).n_terms, 1);
}

static void a_slow_node_leads_only_if_the_others_are_suspect(void **state)
{
    struct strong_scene *s = *state;

    cluster_step(
        s->c, s->a,
        &(struct event){.type = EVENT_NODE_PACE, .u.node_pace = {.node = s->a, .is_slow = true}});
    strong_do(s, s->a, strong_add(s, 0, 1));
    assert_int_equal(strong_stats_of(s, s->a).n_terms, 0);
    assert_int_equal(strong_stats_of(s, s->b).n_terms, 1);
    cluster_tell_seen(s->c, s->a, s->b, MEMBER_SUSPECT);
    cluster_tell_seen(s->c, s->a, s->z, MEMBER_SUSPECT);
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "2");
    assert_int_equal(strong_stats_of(s, s->a).n_led, 1);
}

static void a_node_whose_clock_is_wrong_passes_the_request_on(void **state)
{
    struct strong_scene *s = *state;

    cluster_judge_clock(s->c, s->a, false);
    assert_string_equal(strong_do(s, s->z, strong_add(s, 0, 1)).value, "1");
    assert_int_equal(strong_stats_of(s, s->a).n_terms, 0);
}

static void a_node_that_reaches_no_majority_refuses_and_the_next_leads(void **state)
{
    struct strong_scene *s = *state;

    cluster_tell_link(s->c, s->a, s->b, false);
    cluster_tell_link(s->c, s->a, s->z, false);
    strong_begin(s, s->z, strong_add(s, 0, 1));
    assert_string_equal(s->c->answer.value, "1");
    assert_string_equal(strong_cost(s), "lead 2 promise 2 question 2 put 2");
}

static void a_node_whose_disk_hangs_passes_the_request_on(void **state)
{
    struct strong_scene *s = *state;

    s->c->hung[s->a] = true;
    assert_string_equal(strong_do(s, s->z, strong_add(s, 0, 1)).value, "1");
    assert_int_equal(strong_stats_of(s, s->b).n_terms, 1);
}

static void a_node_that_lacks_the_ring_is_asked_again(void **state)
{
    struct strong_scene *s = *state;
    struct ring_entry entry;

    ring_lookup(s->c->ring, 0, &entry);
    cluster_change_slot(s->c, 0, 0, SLOT_READY, entry.slots[0].incarnation, entry.fence + 1);
    cluster_publish(s->c, s->b);
    cluster_publish(s->c, s->z);
    strong_begin(s, s->z, strong_add(s, 0, 1));
    assert_false(s->c->answer.done);
    cluster_publish(s->c, s->a);
    cluster_await_answer(s->c);
    assert_string_equal(s->c->answer.value, "1");
    assert_int_equal(strong_stats_of(s, s->a).n_led, 1);
}

static void two_nodes_that_both_lead_lose_no_write(void **state)
{
    struct strong_scene *s = *state;
    char sum[8];

    cluster_tell_seen(s->c, s->b, s->a, MEMBER_SUSPECT);
    for (uint32_t i = 1; i <= 12; i++) {
        struct wire_request add = strong_add(s, 0, 1);

        cluster_request_beside(s->c, s->b, 0, &add);
        strong_do(s, s->a, strong_add(s, 1, 1));
        for (uint32_t k = 0; k < 100 && !s->c->beside[0].done; k++)
            cluster_pass(s->c, CLUSTER_TICK_MS);
        snprintf(sum, sizeof(sum), "%u", i);
        assert_string_equal(s->c->answer.value, sum);
        assert_string_equal(s->c->beside[0].value, sum);
    }
    assert_true(strong_stats_of(s, s->b).n_terms > 1);
}

/* ---- refused or unknown -------------------------------------------------------------------- */

static void a_write_without_a_majority_is_refused_at_once(void **state)
{
    struct strong_scene *s = *state;

    cluster_tell_links(s->c, s->z, false);
    strong_begin(s, s->z, strong_add(s, 0, 1));
    assert_int_equal(s->c->answer.error, ERR_NO_QUORUM);
    assert_string_equal(strong_held(s, 0), "- - -");
}

static void a_write_is_handed_on_once_and_is_unknown_without_an_answer(void **state)
{
    struct strong_scene *s = *state;

    strong_lose(s, PEER_LEAD_REPLY, ANY, ANY);
    assert_int_equal(strong_ask(s, s->z, strong_add(s, 0, 1)).error, ERR_UNKNOWN_OUTCOME);
    assert_false(s->c->answer.retryable);
    assert_int_equal(s->c->n_sent[PEER_LEAD], 1);
    assert_string_equal(strong_held(s, 0), "1 1 1");
}

static void a_write_is_unknown_as_soon_as_its_leader_is_down(void **state)
{
    struct strong_scene *s = *state;

    strong_lose(s, PEER_LEAD, ANY, s->a);
    strong_begin(s, s->z, repeatable(s, strong_add(s, 0, 1)));
    cluster_tell_links(s->c, s->a, false);
    assert_int_equal(s->c->answer.error, ERR_UNKNOWN_OUTCOME);
    assert_true(s->c->answer.retryable);
    assert_string_equal(strong_cost(s), "lead 1");
}

static void only_a_write_that_can_be_repeated_leaves_a_suspect_leader(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request add = repeatable(s, strong_add(s, 1, 1));

    strong_hold(s, PEER_LEAD, ANY, s->a);
    cluster_request_beside(s->c, s->z, 0, &add);
    strong_begin(s, s->z, strong_add(s, 0, 1));
    cluster_tell_seen(s->c, s->z, s->a, MEMBER_SUSPECT);
    assert_int_equal(s->c->beside[0].error, ERR_UNKNOWN_OUTCOME);
    assert_false(s->c->answer.done);
    strong_mend(s);
    cluster_release(s->c);
    assert_string_equal(s->c->answer.value, "1");
}

/* Begins a get at z that needs the leader, and whose message to a is lost. */
static void lose_read(struct strong_scene *s)
{
    strong_lose(s, PEER_PUT, ANY, s->z);
    strong_do(s, s->a, strong_put(s, 0, "one"));
    strong_mend(s);
    strong_lose(s, PEER_LEAD, ANY, s->a);
    strong_begin(s, s->z, strong_get(s, 0));
    assert_false(s->c->answer.done);
}

static void a_read_is_handed_on_again(void **state)
{
    struct strong_scene *s = *state;

    lose_read(s);
    strong_mend(s);
    cluster_await_answer(s->c);
    assert_string_equal(s->c->answer.value, "one");
    assert_int_equal(strong_stats_of(s, s->a).n_settled, 1);
}

static void a_read_leaves_a_suspect_leader_for_the_next(void **state)
{
    struct strong_scene *s = *state;

    lose_read(s);
    cluster_tell_seen(s->c, s->z, s->a, MEMBER_SUSPECT);
    assert_string_equal(s->c->answer.value, "one");
    assert_int_equal(strong_stats_of(s, s->b).n_settled, 1);
}

static void a_read_is_never_unknown(void **state)
{
    struct strong_scene *s = *state;

    lose_read(s);
    cluster_await_answer(s->c);
    assert_int_equal(s->c->answer.error, ERR_DEADLINE);
}

/* The leader gives up early enough for its refusal to arrive. */
static void a_write_whose_time_ends_in_the_election_is_refused(void **state)
{
    struct strong_scene *s = *state;

    strong_lose(s, PEER_PROMISE, ANY, ANY);
    assert_int_equal(strong_ask(s, s->z, hurried(strong_add(s, 0, 1))).error, ERR_DEADLINE);
    strong_mend(s);
    assert_string_equal(strong_do(s, s->z, strong_add(s, 0, 1)).value, "1");
}

static void a_write_whose_time_ends_in_the_question_is_refused(void **state)
{
    struct strong_scene *s = *state;

    strong_lose(s, PEER_GET, ANY, ANY);
    assert_int_equal(strong_ask(s, s->z, hurried(strong_add(s, 0, 1))).error, ERR_DEADLINE);
    assert_int_equal(strong_stats_of(s, s->a).n_led, 1);
}

static void a_write_whose_time_ends_in_its_round_is_unknown(void **state)
{
    struct strong_scene *s = *state;

    strong_lose(s, PEER_PUT, ANY, ANY);
    assert_int_equal(strong_ask(s, s->z, hurried(strong_add(s, 0, 1))).error, ERR_UNKNOWN_OUTCOME);
}

static void a_write_whose_time_ends_in_the_queue_is_refused_and_never_done(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request first = strong_add(s, 0, 1);

    strong_lose(s, PEER_PUT, ANY, ANY);
    cluster_request_beside(s->c, s->a, 0, &first);
    cluster_settle(s->c);
    assert_int_equal(strong_ask(s, s->z, hurried(strong_add(s, 0, 100))).error, ERR_DEADLINE);
    strong_mend(s);
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 10)).value, "11");
}

static void an_election_outlives_the_request_that_began_it(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request first = hurried(strong_add(s, 0, 1));

    strong_lose(s, PEER_PROMISE, ANY, ANY);
    cluster_request_beside(s->c, s->a, 0, &first);
    strong_begin(s, s->a, strong_add(s, 1, 1));
    strong_mend(s);
    cluster_await_answer(s->c);
    assert_int_equal(s->c->beside[0].error, ERR_DEADLINE);
    assert_string_equal(s->c->answer.value, "1");
}

static void a_write_that_its_client_has_given_up_is_refused(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request add = strong_add(s, 0, 1);

    add.until = strong_now(s) - 1;
    assert_int_equal(strong_ask(s, s->z, add).error, ERR_DEADLINE);
    assert_string_equal(strong_held(s, 0), "- - -");
}

static void a_leader_that_knows_of_the_drop_refuses_the_bucket(void **state)
{
    struct strong_scene *s = *state;

    cluster_order_bucket(s->c, BUCKET_DROP, "strong", 0);
    cluster_publish(s->c, s->a);
    assert_int_equal(strong_ask(s, s->z, strong_add(s, 0, 1)).error, ERR_UNKNOWN_BUCKET);
    assert_string_equal(strong_cost(s), "lead 1");
}

/* ---- what waits ---------------------------------------------------------------------------- */

static void an_idle_worker_says_that_nothing_waits(void **state)
{
    struct strong_scene *s = *state;
    struct worker_stats stats;

    strong_do(s, s->z, strong_add(s, 0, 1));
    cluster_pass(s->c, 100);
    stats = strong_stats_of(s, s->a);
    for (uint32_t i = 0; i < STRONG_WAITS; i++)
        assert_int_equal(stats.waits.n_waiting[i], 0);
    assert_true(stats.waits.longest_ms == 0 && stats.waits.longest_node == UINT32_MAX);
}

static void a_front_names_the_leader_for_which_it_waits(void **state)
{
    struct strong_scene *s = *state;
    struct worker_stats stats;

    strong_lose(s, PEER_PROMISE, ANY, ANY);
    strong_begin(s, s->z, strong_add(s, 0, 1));
    cluster_pass(s->c, 100);
    cluster_step(s->c, s->z, &(struct event){.type = EVENT_TICK});
    stats = strong_stats_of(s, s->z);
    assert_int_equal(stats.waits.n_waiting[STRONG_WAIT_LEADER], 1);
    assert_int_equal(stats.waits.longest_ms, 100);
    assert_true(stats.waits.longest_for == STRONG_WAIT_LEADER && stats.waits.longest_node == s->a);
    assert_int_equal(strong_stats_of(s, s->a).waits.n_waiting[STRONG_WAIT_TERM], 1);
}

static void a_read_that_is_sent_again_waits_once(void **state)
{
    struct strong_scene *s = *state;
    struct worker_stats stats;
    uint32_t n_waiting = 0;

    lose_read(s);
    strong_mend(s);
    strong_lose(s, PEER_NONE, s->a, ANY);
    strong_count(s);
    cluster_pass(s->c, 1200);
    assert_non_null(strstr(strong_cost(s), "lead 2"));
    cluster_step(s->c, s->a, &(struct event){.type = EVENT_TICK});
    stats = strong_stats_of(s, s->a);
    for (uint32_t i = 0; i < STRONG_WAITS; i++)
        n_waiting += stats.waits.n_waiting[i];
    assert_int_equal(n_waiting, 1);

    strong_mend(s);
    cluster_await_answer(s->c);
    assert_string_equal(s->c->answer.value, "one");
}

static void a_leader_names_the_slot_that_holds_up_a_queue(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request add = strong_add(s, 0, 1);
    struct worker_stats stats;

    strong_do(s, s->a, add);
    cluster_tell_links(s->c, s->b, false);
    s->c->hung[s->z] = true;
    for (uint32_t i = 0; i < 3; i++) {
        cluster_pass(s->c, 40);
        cluster_request_beside(s->c, s->a, i, &add);
    }
    stats = strong_stats_of(s, s->a);
    assert_int_equal(stats.waits.n_waiting[STRONG_WAIT_REPLICAS], 1);
    assert_int_equal(stats.waits.n_waiting[STRONG_WAIT_KEY], 2);
    assert_int_equal(stats.waits.longest_ms, 80);
    assert_true(stats.waits.longest_for == STRONG_WAIT_REPLICAS &&
                stats.waits.longest_node == s->z);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STRONG_TEST(every_front_hands_a_write_to_the_primary),
        STRONG_TEST(the_next_slot_leads_while_the_primary_is_down),
        STRONG_TEST(after_a_new_lead_the_old_leader_finishes_its_write),
        STRONG_TEST(it_does_so_too_if_a_request_overtakes_the_ring),
        STRONG_TEST(a_suspect_node_is_not_asked_to_lead),
        STRONG_TEST(a_slow_node_leads_only_if_the_others_are_suspect),
        STRONG_TEST(a_node_whose_clock_is_wrong_passes_the_request_on),
        STRONG_TEST(a_node_that_reaches_no_majority_refuses_and_the_next_leads),
        STRONG_TEST(a_node_whose_disk_hangs_passes_the_request_on),
        STRONG_TEST(a_node_that_lacks_the_ring_is_asked_again),
        STRONG_TEST(two_nodes_that_both_lead_lose_no_write),
        STRONG_TEST(a_write_without_a_majority_is_refused_at_once),
        STRONG_TEST(a_write_is_handed_on_once_and_is_unknown_without_an_answer),
        STRONG_TEST(a_write_is_unknown_as_soon_as_its_leader_is_down),
        STRONG_TEST(only_a_write_that_can_be_repeated_leaves_a_suspect_leader),
        STRONG_TEST(a_read_is_handed_on_again),
        STRONG_TEST(a_read_leaves_a_suspect_leader_for_the_next),
        STRONG_TEST(a_read_is_never_unknown),
        STRONG_TEST(a_write_whose_time_ends_in_the_election_is_refused),
        STRONG_TEST(a_write_whose_time_ends_in_the_question_is_refused),
        STRONG_TEST(a_write_whose_time_ends_in_its_round_is_unknown),
        STRONG_TEST(a_write_whose_time_ends_in_the_queue_is_refused_and_never_done),
        STRONG_TEST(an_election_outlives_the_request_that_began_it),
        STRONG_TEST(a_write_that_its_client_has_given_up_is_refused),
        STRONG_TEST(a_leader_that_knows_of_the_drop_refuses_the_bucket),
        STRONG_TEST(an_idle_worker_says_that_nothing_waits),
        STRONG_TEST(a_front_names_the_leader_for_which_it_waits),
        STRONG_TEST(a_read_that_is_sent_again_waits_once),
        STRONG_TEST(a_leader_names_the_slot_that_holds_up_a_queue),
    };

    return cmocka_run_group_tests_name("strong_route", tests, NULL, NULL);
}
