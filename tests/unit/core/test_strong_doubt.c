/* test_strong_doubt: writes whose outcome is in doubt: to their leader, whose round has failed, and
 * to their client, which sends them again. The writes are adds, which show if they are done twice.
 */
#include "tests/unit/core/strong_scene.h"

#define ID 77u

static uint64_t ms(uint64_t n)
{
    return version_hlc_from_ms(n);
}

/* a leads, and key 0 has the value 10, written a second ago. */
static struct strong_scene *counting(struct strong_scene *s)
{
    strong_do(s, s->a, strong_add(s, 0, 10));
    cluster_pass(s->c, 1000);
    strong_count(s);
    return s;
}

/* Sends a request through b, which takes a term for it. a hears nothing of that. */
static void usurp(struct strong_scene *s, struct wire_request r)
{
    cluster_tell_seen(s->c, s->b, s->a, MEMBER_SUSPECT);
    strong_lose(s, PEER_NONE, s->b, s->a);
    cluster_request_beside(s->c, s->b, 0, &r);
    for (uint32_t i = 0; i < 100 && !s->c->beside[0].done; i++)
        cluster_pass(s->c, CLUSTER_TICK_MS);
    assert_true(s->c->beside[0].done && !s->c->beside[0].error);
    cluster_tell_seen(s->c, s->b, s->a, MEMBER_ALIVE);
}

static struct cluster_answer resume(struct strong_scene *s)
{
    assert_false(s->c->answer.done);
    strong_mend(s);
    cluster_release(s->c);
    cluster_await_answer(s->c);
    return s->c->answer;
}

/* ---- the leader's open write --------------------------------------------------------------- */

/* a's add reaches `node` besides a's own slot; ANY: no other. No reply gets back. */
static void open_add(struct strong_scene *s, uint32_t node)
{
    strong_lose(s, PEER_PUT, s->a, node == s->z ? s->b : ANY);
    strong_lose(s, PEER_PUT_REPLY, ANY, s->a);
    strong_begin(s, s->a, strong_add(s, 0, 1));
}

static void a_write_whose_messages_are_lost_is_sent_again_in_its_term(void **state)
{
    struct strong_scene *s = counting(*state);

    open_add(s, s->z);
    assert_string_equal(resume(s).value, "11");
    assert_string_equal(strong_cost(s), "put 4");
}

static void an_open_write_that_another_leader_has_chosen_is_done(void **state)
{
    struct strong_scene *s = counting(*state);
    struct version first;

    open_add(s, s->z);
    first = strong_record(s, s->a, 0).version;
    usurp(s, strong_swap(s, 0, NULL, "fails"));
    assert_string_equal(resume(s).value, "11");
    assert_int_equal(s->c->answer.version.hlc, first.actor);
    assert_string_equal(strong_held(s, 0), "11 11 11");
    assert_int_equal(strong_stats_of(s, s->a).n_terms, 2);
}

/* No slot says that it has the write: a has no space, b refuses, and z's reply is lost. */
static void a_write_that_no_slot_has_confirmed_may_still_be_done(void **state)
{
    struct strong_scene *s = counting(*state);

    store_mem_set_full(s->c->stores[s->a], true);
    open_add(s, s->z);
    usurp(s, strong_swap(s, 0, NULL, "fails"));
    assert_string_equal(resume(s).value, "11");
    assert_string_equal(strong_read(s, s->b, 0), "11");
}

static void an_open_write_that_is_not_chosen_is_done_in_the_next_term(void **state)
{
    struct strong_scene *s = counting(*state);
    struct version first;

    open_add(s, ANY);
    first = strong_record(s, s->a, 0).version;
    usurp(s, strong_put(s, 1, "another key"));
    assert_string_equal(resume(s).value, "11");
    assert_true(s->c->answer.version.actor > first.hlc);
    assert_string_equal(strong_held(s, 0), "11 11 11");
}

static void an_open_write_that_was_overwritten_is_unknown_for_good(void **state)
{
    struct strong_scene *s = counting(*state);

    open_add(s, s->z);
    cluster_pass(s->c, 5);
    usurp(s, strong_add(s, 0, 100));
    assert_int_equal(resume(s).error, ERR_UNKNOWN_OUTCOME);
    assert_false(s->c->answer.retryable);
    assert_string_equal(strong_read(s, s->a, 0), "111");
}

static void an_open_write_is_unknown_when_the_majority_goes(void **state)
{
    struct strong_scene *s = counting(*state);

    open_add(s, ANY);
    cluster_tell_links(s->c, s->a, false);
    assert_true(s->c->answer.done);
    assert_int_equal(s->c->answer.error, ERR_UNKNOWN_OUTCOME);
}

static void a_write_that_fails_ends_the_term_and_what_is_known(void **state)
{
    struct strong_scene *s = counting(*state);

    strong_strand(s, s->a, strong_add(s, 0, 1));
    assert_int_equal(strong_stats_of(s, s->a).n_led, 0);
    cluster_tell_links(s->c, s->z, false);
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 100)).value, "111");
}

static void an_open_write_is_not_sent_in_a_term_that_has_ended(void **state)
{
    struct strong_scene *s = counting(*state);
    struct wire_request add = strong_add(s, 0, 1);
    uint64_t term = strong_lowest_term(s, s->a);

    cluster_request_beside(s->c, s->a, 0, &add);
    strong_strand(s, s->a, strong_add(s, 1, 1));
    cluster_pass(s->c, 1000);
    assert_string_equal(s->c->beside[0].value, "11");
    assert_true(strong_record(s, s->b, 0).version.hlc > term);
}

static void an_open_write_is_not_sent_under_a_new_fence_version(void **state)
{
    struct strong_scene *s = counting(*state);
    struct ring_entry entry;
    uint64_t term = strong_lowest_term(s, s->a);

    open_add(s, ANY);
    strong_mend(s);
    ring_lookup(s->c->ring, 0, &entry);
    cluster_change_slot(s->c, 0, 0, SLOT_READY, entry.slots[0].incarnation, entry.fence + 1);
    cluster_publish_all(s->c);
    assert_string_equal(resume(s).value, "11");
    assert_true(strong_record(s, s->b, 0).version.hlc > term);
}

/* ---- marks --------------------------------------------------------------------------------- */

static struct wire_request marked(struct wire_request r, uint64_t mark)
{
    r.attempt = (struct wire_attempt){.id = ID, .mark = mark};
    return r;
}

static void a_write_is_stamped_above_its_mark(void **state)
{
    struct strong_scene *s = counting(*state);
    uint64_t mark = strong_now(s) + ms(LIMIT_CLOCK_AHEAD_MS);

    assert_true(strong_do(s, s->b, marked(strong_add(s, 0, 1), mark)).version.hlc > mark);
    assert_int_equal(strong_record(s, s->z, 0).request_id, ID);
    assert_string_equal(strong_cost(s), "lead 1 put 2");
}

static void a_mark_that_does_not_fit_is_refused_with_one_that_does(void **state)
{
    struct strong_scene *s = counting(*state);
    const uint64_t marks[] = {strong_lowest_term(s, s->a) - 1, 1,
                              strong_now(s) + ms(LIMIT_CLOCK_AHEAD_MS + 1), UINT64_MAX};

    for (size_t i = 0; i < ARRAY_LEN(marks); i++) {
        struct cluster_answer refusal;

        strong_count(s);
        refusal = strong_ask(s, s->b, marked(strong_add(s, 0, 1), marks[i]));
        assert_int_equal(refusal.error, ERR_TERM);
        assert_string_equal(strong_cost(s), "lead 1");
        strong_do(s, s->b, marked(strong_add(s, 0, 1), refusal.limit));
    }
    assert_string_equal(strong_held(s, 0), "14 14 14");
}

static void a_mark_from_before_the_first_election_fits(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, marked(strong_add(s, 0, 1), strong_now(s) - ms(LIMIT_CLOCK_AHEAD_MS)));
}

static void a_term_far_ahead_has_a_mark_that_fits(void **state)
{
    struct strong_scene *s = *state;
    struct cluster_answer refusal;

    assert_int_equal(strong_promise(s, s->a, strong_now(s) + ms(3600000)), 0);
    refusal = strong_ask(s, s->a, marked(strong_add(s, 0, 1), strong_now(s)));
    assert_int_equal(refusal.error, ERR_TERM);
    assert_string_equal(strong_do(s, s->a, marked(strong_add(s, 0, 1), refusal.limit)).value, "1");
}

/* ---- repeats ------------------------------------------------------------------------------- */

/* Sends a write again whose attempt r is in doubt, with new marks as a client would. */
static struct cluster_answer repeat(struct strong_scene *s, uint32_t node, struct wire_request r)
{
    r.attempt.doubt_first = r.attempt.doubt_last = r.attempt.mark;
    cluster_pass(s->c, 5);
    r.attempt.mark = strong_now(s);
    if (strong_ask(s, node, r).error != ERR_TERM)
        return s->c->answer;
    r.attempt.mark = s->c->answer.limit;
    return strong_ask(s, node, r);
}

static void a_repeat_of_a_write_that_was_done_gets_its_old_outcome(void **state)
{
    struct strong_scene *s = counting(*state);
    struct wire_request add = marked(strong_add(s, 0, 1), strong_now(s));
    struct cluster_answer first = strong_do(s, s->a, add), again;

    cluster_tell_links(s->c, s->a, false);
    again = repeat(s, s->z, add);
    assert_true(!again.error && again.applied);
    assert_string_equal(again.value, "11");
    assert_int_equal(version_compare(again.version, first.version), 0);
    assert_string_equal(strong_held(s, 0), "11 11 11");
    assert_true(strong_stats_of(s, s->b).n_repeats == 1 && !strong_stats_of(s, s->a).n_repeats);
}

static void a_repeat_of_a_swap_that_was_done_does_not_fail_on_its_own_value(void **state)
{
    struct strong_scene *s = counting(*state);
    struct wire_request swap = marked(strong_swap(s, 0, "10", "mine"), strong_now(s));

    strong_do(s, s->a, swap);
    assert_true(repeat(s, s->a, swap).applied);
}

static void a_repeat_of_a_write_that_never_came_is_carried_out(void **state)
{
    struct strong_scene *s = counting(*state);
    uint64_t mark = strong_now(s);

    assert_string_equal(repeat(s, s->a, marked(strong_add(s, 0, 1), mark)).value, "11");
    assert_true(s->c->answer.version.actor > mark);
}

static void a_repeat_finds_its_write_on_a_minority(void **state)
{
    struct strong_scene *s = counting(*state);
    struct wire_request add = marked(strong_add(s, 0, 1), strong_now(s));

    assert_true(strong_strand(s, s->a, add).retryable);
    assert_int_equal(s->c->answer.limit, strong_record(s, s->a, 0).version.actor - 1);
    cluster_tell_links(s->c, s->z, false);
    assert_string_equal(repeat(s, s->a, add).value, "11");
    assert_string_equal(strong_held(s, 0), "11 11 10");
}

static void an_attempt_that_arrives_after_its_repeat_is_not_done(void **state)
{
    struct strong_scene *s = counting(*state);
    struct wire_request add = marked(strong_add(s, 0, 1), strong_now(s));

    strong_hold(s, PEER_LEAD, s->z, s->a);
    cluster_request_beside(s->c, s->z, 0, &add);
    cluster_settle(s->c);
    assert_string_equal(repeat(s, s->b, add).value, "11");
    strong_mend(s);
    cluster_release(s->c);
    assert_int_equal(s->c->beside[0].error, ERR_TERM);
    assert_string_equal(strong_held(s, 0), "11 11 11");
}

static void an_attempt_that_waits_at_a_deposed_leader_is_not_done_again(void **state)
{
    struct strong_scene *s = counting(*state);
    struct wire_request add = marked(strong_add(s, 0, 1), strong_now(s)), again = add;

    strong_hold(s, PEER_PUT, s->a, ANY);
    strong_begin(s, s->a, add);
    cluster_pass(s->c, 5);
    again.attempt =
        (struct wire_attempt){ID, strong_now(s) + ms(1), add.attempt.mark, add.attempt.mark};
    usurp(s, again);
    assert_string_equal(resume(s).value, "11");
    assert_string_equal(strong_read(s, s->a, 0), "11");
}

static void an_open_write_is_not_done_again_in_a_term_above_its_mark(void **state)
{
    struct strong_scene *s = counting(*state);
    uint64_t mark = strong_now(s);

    strong_lose(s, PEER_PUT, s->a, ANY);
    strong_begin(s, s->a, marked(strong_add(s, 0, 1), mark));
    assert_int_equal(strong_promise(s, s->b, mark + 1), 0);
    assert_int_equal(strong_promise(s, s->z, mark + 1), 0);
    assert_int_equal(resume(s).error, ERR_TERM);
    assert_string_equal(strong_held(s, 0), "10 10 10");
}

/* Or else the first attempt, which lies on a alone, could come up after the client was told no. */
static void a_repeat_fails_its_condition_only_after_the_key_was_written_anew(void **state)
{
    struct strong_scene *s = counting(*state);
    struct wire_request swap = marked(strong_swap(s, 0, "9", "mine"), strong_now(s));

    assert_false(repeat(s, s->a, swap).applied);
    assert_int_equal(s->c->answer.error, 0);
    assert_true(strong_record(s, s->b, 0).version.hlc > swap.attempt.mark);
}

static void a_repeat_of_a_delete_of_nothing_leaves_a_tombstone(void **state)
{
    struct strong_scene *s = counting(*state);

    assert_int_equal(repeat(s, s->a, marked(strong_put(s, 1, NULL), strong_now(s))).error, 0);
    assert_false(s->c->answer.found);
    assert_string_equal(strong_held(s, 1), "x x x");
}

static void a_repeat_after_another_write_is_unknown_for_good(void **state)
{
    struct strong_scene *s = counting(*state);
    struct wire_request add = marked(strong_add(s, 0, 1), strong_now(s));

    strong_do(s, s->a, add);
    strong_do(s, s->a, strong_add(s, 0, 100));
    assert_int_equal(repeat(s, s->b, add).error, ERR_UNKNOWN_OUTCOME);
    assert_false(s->c->answer.retryable);
    assert_string_equal(strong_held(s, 0), "111 111 111");
}

static void a_repeat_of_a_get_and_set_that_was_done_is_unknown_for_good(void **state)
{
    struct strong_scene *s = counting(*state);
    struct wire_request set = marked(strong_swap(s, 0, NULL, "mine"), strong_now(s));

    set.u.update = (struct wire_update){.gives_old = true};
    assert_string_equal(strong_do(s, s->a, set).value, "10");
    assert_int_equal(repeat(s, s->a, set).error, ERR_UNKNOWN_OUTCOME);
    assert_false(s->c->answer.retryable);
}

static void a_repeat_finds_its_write_in_the_deletion_of_the_expired_value(void **state)
{
    struct strong_scene *s = counting(*state);
    struct wire_request swap = marked(strong_swap(s, 1, NULL, "mine"), strong_now(s));

    swap.u.update.life.ttl_ms = 100;
    strong_do(s, s->a, swap);
    cluster_pass(s->c, 100);
    assert_string_equal(strong_read(s, s->a, 1), "-");
    assert_true(repeat(s, s->a, swap).applied);
    assert_in_range(s->c->answer.expires_ms, 1, s->c->wall_ms);
    assert_string_equal(strong_held(s, 1), "x x x");
}

static void a_doubt_far_ahead_moves_no_term(void **state)
{
    struct strong_scene *s = counting(*state);
    uint64_t term = strong_lowest_term(s, s->a);

    assert_int_equal(
        repeat(s, s->a, marked(strong_add(s, 0, 1), strong_now(s) + ms(3600000))).error,
        ERR_UNKNOWN_OUTCOME);
    assert_true(s->c->answer.retryable);
    assert_int_equal(strong_lowest_term(s, s->a), term);
    assert_string_equal(strong_held(s, 0), "10 10 10");
}

static void repeats_of_one_time_share_a_term(void **state)
{
    struct strong_scene *s = counting(*state);
    uint64_t mark = strong_now(s);

    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(repeat(s, s->a, marked(strong_add(s, i, 1), mark)).error, 0);
    assert_int_equal(strong_stats_of(s, s->a).n_terms, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STRONG_TEST(a_write_whose_messages_are_lost_is_sent_again_in_its_term),
        STRONG_TEST(an_open_write_that_another_leader_has_chosen_is_done),
        STRONG_TEST(a_write_that_no_slot_has_confirmed_may_still_be_done),
        STRONG_TEST(an_open_write_that_is_not_chosen_is_done_in_the_next_term),
        STRONG_TEST(an_open_write_that_was_overwritten_is_unknown_for_good),
        STRONG_TEST(an_open_write_is_unknown_when_the_majority_goes),
        STRONG_TEST(a_write_that_fails_ends_the_term_and_what_is_known),
        STRONG_TEST(an_open_write_is_not_sent_in_a_term_that_has_ended),
        STRONG_TEST(an_open_write_is_not_sent_under_a_new_fence_version),
        STRONG_TEST(a_write_is_stamped_above_its_mark),
        STRONG_TEST(a_mark_that_does_not_fit_is_refused_with_one_that_does),
        STRONG_TEST(a_mark_from_before_the_first_election_fits),
        STRONG_TEST(a_term_far_ahead_has_a_mark_that_fits),
        STRONG_TEST(a_repeat_of_a_write_that_was_done_gets_its_old_outcome),
        STRONG_TEST(a_repeat_of_a_swap_that_was_done_does_not_fail_on_its_own_value),
        STRONG_TEST(a_repeat_of_a_write_that_never_came_is_carried_out),
        STRONG_TEST(a_repeat_finds_its_write_on_a_minority),
        STRONG_TEST(an_attempt_that_arrives_after_its_repeat_is_not_done),
        STRONG_TEST(an_attempt_that_waits_at_a_deposed_leader_is_not_done_again),
        STRONG_TEST(an_open_write_is_not_done_again_in_a_term_above_its_mark),
        STRONG_TEST(a_repeat_fails_its_condition_only_after_the_key_was_written_anew),
        STRONG_TEST(a_repeat_of_a_delete_of_nothing_leaves_a_tombstone),
        STRONG_TEST(a_repeat_after_another_write_is_unknown_for_good),
        STRONG_TEST(a_repeat_of_a_get_and_set_that_was_done_is_unknown_for_good),
        STRONG_TEST(a_repeat_finds_its_write_in_the_deletion_of_the_expired_value),
        STRONG_TEST(a_doubt_far_ahead_moves_no_term),
        STRONG_TEST(repeats_of_one_time_share_a_term),
    };

    return cmocka_run_group_tests_name("strong_doubt", tests, NULL, NULL);
}
