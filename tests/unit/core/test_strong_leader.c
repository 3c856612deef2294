/* test_strong_leader: what a leader's requests cost, and how its term begins and ends.
 *
 * A cost counts the messages between nodes, so one round of a leader is two.
 */
#include "tests/unit/core/strong_scene.h"

#define HOUR_MS 3600000

/* b takes a term and writes, and a hears nothing of it. */
static struct cluster_answer depose(struct strong_scene *s, struct wire_request r)
{
    struct cluster_answer answer;

    cluster_tell_seen(s->c, s->b, s->a, MEMBER_SUSPECT);
    strong_lose(s, PEER_NONE, s->b, s->a);
    answer = strong_do(s, s->b, r);
    strong_mend(s);
    cluster_tell_seen(s->c, s->b, s->a, MEMBER_ALIVE);
    return answer;
}

/* ---- costs --------------------------------------------------------------------------------- */

static void the_first_write_takes_a_term(void **state)
{
    struct strong_scene *s = *state;
    struct cluster_answer put = strong_do(s, s->a, strong_put(s, 0, "one"));

    assert_string_equal(strong_cost(s), "promise 2 put 2");
    assert_string_equal(strong_held(s, 0), "one one one");
    assert_int_equal(put.version.actor, strong_lowest_term(s, s->z));
    assert_int_equal(put.version.hlc, strong_record(s, s->z, 0).version.actor);
    assert_int_equal(strong_stats_of(s, s->a).n_terms, 1);
    assert_int_equal(strong_stats_of(s, s->a).n_led, 1);
    assert_int_equal(strong_stats_of(s, s->b).n_led, 0);
}

/* Also the write that comes after a pause, and so needs a new bound of stamps on disk. */
static void later_writes_cost_one_round_and_one_sync(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_put(s, 0, "one"));
    for (uint32_t i = 0; i < 4; i++) {
        cluster_pass(s->c, 600);
        strong_count(s);
        strong_begin(s, s->a, strong_put(s, i, "two"));
        assert_true(s->c->answer.done && !s->c->answer.error);
        assert_string_equal(strong_cost(s), "put 2");
        for (uint32_t node = 0; node < CLUSTER_NODES; node++)
            assert_int_equal(s->c->n_syncs[node], 1);
    }
    assert_int_equal(strong_stats_of(s, s->a).n_terms, 1);
}

static void a_known_key_needs_no_question(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_put(s, 0, "40"));
    strong_count(s);
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "41");
    assert_string_equal(strong_cost(s), "question 2 put 2");
    strong_count(s);
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "42");
    assert_string_equal(strong_cost(s), "put 2");
}

static void a_plain_put_replaces_what_is_known(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_add(s, 0, 1));
    strong_do(s, s->a, strong_put(s, 0, "70"));
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "71");
}

static void a_failed_condition_costs_a_round_and_no_sync(void **state)
{
    struct strong_scene *s = *state;
    struct cluster_answer won = strong_do(s, s->a, strong_swap(s, 0, NULL, "mine")), lost;

    strong_count(s);
    lost = strong_do(s, s->a, strong_swap(s, 0, NULL, "yours"));
    assert_true(won.applied && !lost.applied && lost.found);
    assert_string_equal(lost.value, "mine");
    assert_int_equal(version_compare(lost.version, won.version), 0);
    assert_string_equal(strong_cost(s), "question 2");
    assert_int_equal(s->c->n_syncs[0] + s->c->n_syncs[1] + s->c->n_syncs[2], 0);
    assert_int_equal(strong_stats_of(s, s->a).n_conflicts, 1);
}

static void a_delete_of_nothing_writes_nothing(void **state)
{
    struct strong_scene *s = *state;

    assert_false(strong_do(s, s->a, strong_put(s, 0, NULL)).found);
    assert_string_equal(strong_held(s, 0), "- - -");
    strong_do(s, s->a, strong_put(s, 0, "one"));
    assert_true(strong_do(s, s->a, strong_put(s, 0, NULL)).found);
    assert_string_equal(strong_held(s, 0), "x x x");
}

static void a_delete_with_a_stamp_spares_a_later_write(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request del = strong_put(s, 0, NULL);

    del.u.stamp = strong_do(s, s->a, strong_put(s, 0, "one")).version.hlc - 1;
    strong_do(s, s->b, del);
    assert_string_equal(strong_held(s, 0), "one one one");
    assert_int_equal(strong_stats_of(s, s->a).n_conflicts, 0);
    del.u.stamp++;
    strong_do(s, s->b, del);
    assert_string_equal(strong_held(s, 0), "x x x");
}

static void requests_for_one_key_run_in_the_order_of_their_coming(void **state)
{
    struct strong_scene *s = *state;
    char sum[8];

    for (uint32_t i = 0; i < CLUSTER_BESIDE_MAX; i++) {
        struct wire_request add = strong_add(s, 0, 1);

        cluster_request_beside(s->c, s->a, i, &add);
    }
    cluster_settle(s->c);
    for (uint32_t i = 0; i < CLUSTER_BESIDE_MAX; i++) {
        snprintf(sum, sizeof(sum), "%u", i + 1);
        assert_string_equal(s->c->beside[i].value, sum);
        assert_true(i == 0 || s->c->beside[i].version.hlc > s->c->beside[i - 1].version.hlc);
    }
    assert_string_equal(strong_cost(s), "promise 2 question 2 put 2");
}

static void requests_for_many_keys_share_one_election(void **state)
{
    struct strong_scene *s = *state;

    for (uint32_t i = 0; i < 4; i++) {
        struct wire_request put = strong_put(s, i, "one");

        cluster_request_beside(s->c, s->a, i, &put);
    }
    cluster_settle(s->c);
    assert_string_equal(strong_cost(s), "promise 2 put 8");
    for (uint32_t i = 0; i < 4; i++)
        assert_true(s->c->beside[i].done && !s->c->beside[i].error);
}

/* The first condition's round began before the others came, so they need a second. */
static void failed_conditions_that_wait_share_one_confirmation(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_swap(s, 0, NULL, "mine"));
    strong_count(s);
    for (uint32_t i = 0; i < 5; i++) {
        struct wire_request swap = strong_swap(s, 0, NULL, "yours");

        cluster_request_beside(s->c, s->a, i, &swap);
    }
    cluster_settle(s->c);
    assert_string_equal(strong_cost(s), "question 4");
    assert_int_equal(strong_stats_of(s, s->a).n_conflicts, 5);
}

/* ---- levels -------------------------------------------------------------------------------- */

static void a_write_at_one_waits_for_a_majority(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request put = strong_put(s, 0, "one");

    put.level = LEVEL_ONE;
    strong_hold(s, PEER_PUT, ANY, ANY);
    strong_begin(s, s->a, put);
    assert_false(s->c->answer.done);
    strong_mend(s);
    cluster_release(s->c);
    assert_int_equal(s->c->answer.replicas, 2);
}

static void a_write_at_all_waits_for_all(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request put = strong_put(s, 0, "one");

    put.level = LEVEL_ALL;
    s->c->hung[s->z] = true;
    strong_begin(s, s->b, put);
    assert_false(s->c->answer.done);
    cluster_sync(s->c, s->z);
    assert_int_equal(s->c->answer.replicas, 3);
    cluster_tell_links(s->c, s->z, false);
    put.value = slice_str("two");
    assert_int_equal(strong_ask(s, s->b, put).error, ERR_NO_QUORUM);
    assert_string_equal(strong_held(s, 0), "one one one");
}

static void an_update_of_an_lww_key_is_refused(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request add = strong_add(s, 0, 1);

    add.key.bucket = BUCKET_DEFAULT;
    assert_int_equal(strong_ask(s, s->a, add).error, ERR_NOT_STRONG);
    assert_string_equal(strong_cost(s), "");
}

/* ---- reads --------------------------------------------------------------------------------- */

static void a_read_of_a_quiet_key_needs_no_leader(void **state)
{
    struct strong_scene *s = *state;
    struct version version = strong_do(s, s->a, strong_put(s, 0, "one")).version;

    cluster_tell_links(s->c, s->a, false);
    strong_count(s);
    assert_string_equal(strong_read(s, s->z, 0), "one");
    assert_int_equal(version_compare(s->c->answer.version, version), 0);
    assert_string_equal(strong_read(s, s->z, 1), "-");
    assert_string_equal(strong_cost(s), "get 2");
}

static void a_read_of_slots_that_differ_is_settled_by_the_leader(void **state)
{
    struct strong_scene *s = *state;
    struct version version;

    strong_do(s, s->a, strong_put(s, 0, "old"));
    strong_lose(s, PEER_PUT, ANY, s->z);
    version = strong_do(s, s->a, strong_put(s, 0, "new")).version;
    strong_mend(s);
    strong_count(s);
    assert_string_equal(strong_read(s, s->z, 0), "new");
    assert_int_equal(version_compare(s->c->answer.version, version), 0);
    assert_string_equal(strong_cost(s), "lead 1 question 2 get 1");
    assert_string_equal(strong_held(s, 0), "new new old");
    assert_int_equal(strong_stats_of(s, s->a).n_settled, 1);
}

static void a_read_at_one_takes_what_a_slot_has(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request get = strong_get(s, 0);

    strong_do(s, s->a, strong_put(s, 0, "old"));
    cluster_tell_links(s->c, s->z, false);
    strong_do(s, s->a, strong_put(s, 0, "new"));
    get.level = LEVEL_ONE;
    assert_string_equal(strong_do(s, s->z, get).value, "old");
    assert_int_equal(strong_ask(s, s->z, strong_get(s, 0)).error, ERR_NO_QUORUM);
}

static void a_record_that_is_written_anew_keeps_the_version_that_clients_see(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request swap = strong_swap(s, 0, NULL, "next");
    struct version version;

    strong_lose(s, PEER_PUT, ANY, s->z);
    version = strong_do(s, s->a, strong_put(s, 0, "one")).version;
    strong_mend(s);
    cluster_tell_links(s->c, s->a, false);
    assert_string_equal(strong_read(s, s->z, 0), "one");
    assert_int_equal(version_compare(s->c->answer.version, version), 0);
    assert_string_equal(strong_held(s, 0), "one one one");
    assert_true(strong_record(s, s->z, 0).version.hlc > version.actor);
    assert_int_equal(strong_stats_of(s, s->b).n_rewritten, 1);
    swap.u.update = (struct wire_update){.condition = IF_VERSION, .if_version = version};
    assert_true(strong_do(s, s->z, swap).applied);
}

static void a_leader_that_lacks_the_value_asks_the_others_for_it(void **state)
{
    struct strong_scene *s = *state;

    depose(s, strong_put(s, 0, "41"));
    strong_do(s, s->a, strong_put(s, 1, "takes a term"));
    assert_string_equal(strong_held(s, 0), "- 41 41");
    strong_count(s);
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "42");
    assert_string_equal(strong_cost(s), "question 4 put 2");
}

/* ---- the end of a term --------------------------------------------------------------------- */

static void a_deposed_leader_fails_no_condition_from_memory(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_swap(s, 0, NULL, "old"));
    depose(s, strong_put(s, 0, "new"));
    assert_int_equal(strong_stats_of(s, s->a).n_led, 1);
    assert_true(strong_do(s, s->a, strong_swap(s, 0, "new", "newer")).applied);
    assert_int_equal(strong_stats_of(s, s->a).n_terms, 2);
}

static void late_acks_confirm_no_request_that_came_after_their_write(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request first = strong_swap(s, 0, "older", "old");
    struct wire_request second = strong_swap(s, 0, "new", "newer");

    strong_do(s, s->a, strong_swap(s, 0, NULL, "older"));
    strong_hold(s, PEER_PUT_REPLY, ANY, s->a);
    cluster_request_beside(s->c, s->a, 0, &first);
    cluster_settle(s->c);
    depose(s, strong_put(s, 0, "new"));
    cluster_request_beside(s->c, s->a, 1, &second);
    cluster_release(s->c);
    cluster_pass(s->c, 1000);
    assert_true(s->c->beside[0].applied);
    assert_true(s->c->beside[1].applied);
}

static void a_deposed_leader_answers_no_read_from_memory(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_swap(s, 0, NULL, "old"));
    depose(s, strong_put(s, 0, "new"));
    assert_string_equal(strong_read(s, s->a, 0), "new");
}

static void a_deposed_leader_says_not_a_number_only_if_that_still_holds(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_swap(s, 0, NULL, "text"));
    assert_int_equal(strong_ask(s, s->a, strong_add(s, 0, 1)).error, ERR_NOT_NUMBER);
    depose(s, strong_put(s, 0, "1"));
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "2");
}

static void a_leader_that_is_cut_off_answers_nothing(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_swap(s, 0, NULL, "mine"));
    s->c->cut[s->a] = true;
    assert_int_equal(strong_ask(s, s->a, strong_swap(s, 0, NULL, "yours")).error, ERR_DEADLINE);
}

static void a_restarted_leader_takes_a_higher_term(void **state)
{
    struct strong_scene *s = *state;
    struct version before = strong_do(s, s->a, strong_add(s, 0, 1)).version;

    cluster_cut_power(s->c, s->a);
    strong_count(s);
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "2");
    assert_string_equal(strong_cost(s), "promise 2 question 2 put 2");
    assert_true(s->c->answer.version.actor > before.actor);
}

static void a_node_does_not_lead_before_its_own_slot_has_promised(void **state)
{
    struct strong_scene *s = *state;

    s->c->hung[s->a] = true;
    strong_begin(s, s->a, strong_put(s, 0, "one"));
    assert_string_equal(strong_cost(s), "promise 2");
    cluster_sync(s->c, s->a);
    assert_string_equal(strong_cost(s), "promise 2 put 2");
}

static void a_term_far_ahead_is_outbid(void **state)
{
    struct strong_scene *s = *state;
    uint64_t ahead = strong_now(s) + version_hlc_from_ms(HOUR_MS);

    assert_int_equal(strong_promise(s, s->b, ahead), 0);
    assert_int_equal(strong_promise(s, s->z, ahead), 0);
    assert_true(strong_do(s, s->a, strong_put(s, 0, "one")).version.actor > ahead);
    assert_string_equal(strong_cost(s), "promise 4 put 2");
}

static void stamps_grow_when_a_slower_clock_takes_over(void **state)
{
    struct strong_scene *s = *state;
    uint64_t stamp;

    strong_do(s, s->a, strong_put(s, 0, "one"));
    s->c->ahead_ms[s->a] = HOUR_MS;
    cluster_confirm_clock(s->c, s->a, CLOCK_BY_MOST);
    stamp = strong_do(s, s->a, strong_put(s, 0, "two")).version.hlc;
    assert_true(version_wall_ms(stamp) >= s->c->wall_ms + HOUR_MS);
    cluster_cut_power(s->c, s->b);
    cluster_cut_power(s->c, s->z);
    cluster_tell_links(s->c, s->a, false);
    assert_true(strong_do(s, s->b, strong_put(s, 0, "three")).version.hlc > stamp);
}

static struct state record_at(uint64_t term, uint64_t stamp, const char *value)
{
    return (struct state){.kind = STATE_STRONG,
                          .version = {term, stamp},
                          .origin = {term, stamp},
                          .value = slice_str(value)};
}

static void stamps_grow_above_a_record_that_no_promising_slot_had(void **state)
{
    struct strong_scene *s = *state;
    uint64_t stamp = strong_now(s) + version_hlc_from_ms(HOUR_MS);

    cluster_write_state(s->c, s->z, strong_key_of(s, 0), record_at(1000, stamp, "1"));
    strong_lose(s, PEER_PROMISE, ANY, s->z);
    strong_lose(s, PEER_GET, ANY, s->b);
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "2");
    assert_true(s->c->answer.version.hlc > stamp);
}

/* Gives b and z a record of the next term, as repair does: without a promise. */
static void repair_from_later_term(struct strong_scene *s)
{
    uint64_t term = strong_do(s, s->a, strong_put(s, 1, "takes a term")).version.actor + 1;

    cluster_write_state(s->c, s->b, strong_key_of(s, 0), record_at(term, term, "later"));
    cluster_write_state(s->c, s->z, strong_key_of(s, 0), record_at(term, term, "later"));
}

static void a_record_of_a_later_term_refuses_a_write(void **state)
{
    struct strong_scene *s = *state;

    repair_from_later_term(s);
    strong_do(s, s->a, strong_put(s, 0, "new"));
    assert_string_equal(strong_held(s, 0), "new new new");
}

static void a_record_of_a_later_term_refuses_a_question(void **state)
{
    struct strong_scene *s = *state;

    repair_from_later_term(s);
    assert_string_equal(strong_do(s, s->a, strong_swap(s, 0, NULL, "new")).value, "later");
    assert_int_equal(strong_stats_of(s, s->a).n_terms, 2);
}

static void a_new_fence_version_ends_the_term(void **state)
{
    struct strong_scene *s = *state;
    struct ring_entry entry;

    strong_do(s, s->a, strong_add(s, 0, 1));
    ring_lookup(s->c->ring, 0, &entry);
    cluster_change_slot(s->c, 0, 0, SLOT_READY, entry.slots[0].incarnation, entry.fence + 1);
    cluster_publish_all(s->c);
    assert_int_equal(strong_stats_of(s, s->a).n_led, 0);
    strong_count(s);
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "2");
    assert_string_equal(strong_cost(s), "promise 2 question 2 put 2");
}

static void a_ring_with_the_same_fence_version_leaves_the_term(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_add(s, 0, 1));
    cluster_order_bucket(s->c, BUCKET_CREATE, "other", 0);
    cluster_publish_all(s->c);
    strong_count(s);
    strong_do(s, s->a, strong_add(s, 0, 1));
    assert_string_equal(strong_cost(s), "put 2");
}

/* ---- expiry -------------------------------------------------------------------------------- */

static struct cluster_answer put_for(struct strong_scene *s, const char *value, uint64_t ttl_ms)
{
    struct wire_request put = strong_put(s, 0, value);

    put.u.life.ttl_ms = ttl_ms;
    return strong_do(s, s->a, put);
}

static void a_value_is_read_without_the_leader_until_its_moment(void **state)
{
    struct strong_scene *s = *state;

    assert_int_equal(put_for(s, "one", 1000).expires_ms, s->c->wall_ms + 1000);
    cluster_pass(s->c, 999);
    strong_count(s);
    assert_string_equal(strong_read(s, s->z, 0), "one");
    assert_int_equal(s->c->answer.ttl_ms, 1);
    assert_string_equal(strong_cost(s), "get 1");
}

static void an_expired_value_is_absent_only_after_its_deletion_is_chosen(void **state)
{
    struct strong_scene *s = *state;

    put_for(s, "one", 1000);
    cluster_pass(s->c, 1000);
    strong_hold(s, PEER_PUT, ANY, ANY);
    strong_begin(s, s->z, strong_get(s, 0));
    assert_false(s->c->answer.done);
    strong_mend(s);
    cluster_release(s->c);
    assert_true(s->c->answer.done && !s->c->answer.error && !s->c->answer.found);
    assert_string_equal(strong_held(s, 0), "x x x");
}

static void a_fast_clock_at_the_front_expires_nothing(void **state)
{
    struct strong_scene *s = *state;

    put_for(s, "one", 1000);
    s->c->ahead_ms[s->z] = 400;
    cluster_confirm_clock(s->c, s->z, CLOCK_BY_MOST);
    cluster_pass(s->c, 800);
    assert_string_equal(strong_read(s, s->z, 0), "one");
    assert_int_equal(strong_stats_of(s, s->a).n_settled, 1);
}

static void a_write_over_an_expired_value_needs_no_deletion(void **state)
{
    struct strong_scene *s = *state;

    put_for(s, "mine", 1000);
    cluster_pass(s->c, 1000);
    strong_count(s);
    assert_true(strong_do(s, s->a, strong_swap(s, 0, NULL, "yours")).applied);
    assert_false(s->c->answer.found);
    assert_string_equal(strong_cost(s), "question 2 put 2");
}

static void a_condition_fails_on_an_expired_value_after_its_deletion(void **state)
{
    struct strong_scene *s = *state;

    put_for(s, "mine", 1000);
    cluster_pass(s->c, 1000);
    assert_false(strong_do(s, s->a, strong_swap(s, 0, "mine", "again")).applied);
    assert_string_equal(strong_held(s, 0), "x x x");
}

/* ---- full disks ---------------------------------------------------------------------------- */

static void fill_disk(struct strong_scene *s, uint32_t node, bool is_told)
{
    store_mem_set_full(s->c->stores[node], true);
    cluster_tell_full(s->c, node, is_told);
}

static void a_leader_with_a_full_disk_writes_to_the_others(void **state)
{
    struct strong_scene *s = *state;

    fill_disk(s, s->a, true);
    strong_do(s, s->a, strong_add(s, 0, 1));
    strong_do(s, s->a, strong_add(s, 0, 1));
    assert_string_equal(strong_held(s, 0), "- 2 2");
    assert_int_equal(strong_stats_of(s, s->a).n_terms, 1);
}

static void a_write_for_which_too_few_have_space_is_not_sent(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_put(s, 0, "old"));
    fill_disk(s, s->b, true);
    fill_disk(s, s->z, true);
    strong_count(s);
    assert_int_equal(strong_ask(s, s->a, strong_put(s, 0, "new")).error, ERR_NO_SPACE);
    assert_string_equal(strong_cost(s), "");
}

static void a_slot_that_refuses_a_resent_write_may_hold_it(void **state)
{
    struct strong_scene *s = *state;
    struct ring_entry e;

    strong_do(s, s->a, strong_add(s, 0, 10));
    store_mem_set_full(s->c->stores[s->a], true);
    strong_lose(s, PEER_PUT_REPLY, ANY, s->a);
    strong_begin(s, s->a, strong_add(s, 0, 1));
    strong_mend(s);
    ring_lookup(s->c->ring, 0, &e);
    cluster_change_slot(s->c, 0, 0, SLOT_READY, e.slots[0].incarnation, e.fence + 1);
    cluster_publish(s->c, s->b);
    cluster_publish(s->c, s->z);
    cluster_await_answer(s->c);
    assert_int_equal(s->c->answer.error, ERR_UNKNOWN_OUTCOME);
    assert_string_equal(strong_held(s, 0), "10 11 11");
}

static void a_write_that_all_refuse_for_space_leaves_the_term(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_put(s, 0, "old"));
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        fill_disk(s, node, true);
    assert_int_equal(strong_ask(s, s->b, strong_put(s, 0, "new")).error, ERR_NO_SPACE);
    assert_string_equal(strong_held(s, 0), "old old old");
    assert_int_equal(strong_stats_of(s, s->a).n_led, 1);
}

static void a_write_that_only_a_minority_takes_is_undone_before_it_is_refused(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_put(s, 0, "old"));
    fill_disk(s, s->b, false);
    fill_disk(s, s->z, false);
    assert_int_equal(strong_ask(s, s->a, strong_put(s, 0, "new")).error, ERR_NO_SPACE);
    assert_string_equal(strong_held(s, 0), "old old old");
}

static void full_disks_take_a_term_and_a_deletion(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_put(s, 0, "old"));
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        fill_disk(s, node, true);
    cluster_tell_links(s->c, s->a, false);
    assert_true(strong_do(s, s->b, strong_put(s, 0, NULL)).found);
    assert_string_equal(strong_held(s, 0), "old x x");
}

static void full_disks_take_a_new_time_to_live(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request renew = strong_add(s, 0, 0);

    renew.u.update = (struct wire_update){.kind = UPDATE_EXPIRE, .life.ttl_ms = 5000};
    strong_do(s, s->a, strong_put(s, 0, "holder"));
    fill_disk(s, s->b, true);
    fill_disk(s, s->z, true);
    assert_int_equal(strong_do(s, s->a, renew).ttl_ms, 5000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STRONG_TEST(the_first_write_takes_a_term),
        STRONG_TEST(later_writes_cost_one_round_and_one_sync),
        STRONG_TEST(a_known_key_needs_no_question),
        STRONG_TEST(a_plain_put_replaces_what_is_known),
        STRONG_TEST(a_failed_condition_costs_a_round_and_no_sync),
        STRONG_TEST(a_delete_of_nothing_writes_nothing),
        STRONG_TEST(a_delete_with_a_stamp_spares_a_later_write),
        STRONG_TEST(requests_for_one_key_run_in_the_order_of_their_coming),
        STRONG_TEST(requests_for_many_keys_share_one_election),
        STRONG_TEST(failed_conditions_that_wait_share_one_confirmation),
        STRONG_TEST(a_write_at_one_waits_for_a_majority),
        STRONG_TEST(a_write_at_all_waits_for_all),
        STRONG_TEST(an_update_of_an_lww_key_is_refused),
        STRONG_TEST(a_read_of_a_quiet_key_needs_no_leader),
        STRONG_TEST(a_read_of_slots_that_differ_is_settled_by_the_leader),
        STRONG_TEST(a_read_at_one_takes_what_a_slot_has),
        STRONG_TEST(a_record_that_is_written_anew_keeps_the_version_that_clients_see),
        STRONG_TEST(a_leader_that_lacks_the_value_asks_the_others_for_it),
        STRONG_TEST(a_deposed_leader_fails_no_condition_from_memory),
        STRONG_TEST(late_acks_confirm_no_request_that_came_after_their_write),
        STRONG_TEST(a_deposed_leader_answers_no_read_from_memory),
        STRONG_TEST(a_deposed_leader_says_not_a_number_only_if_that_still_holds),
        STRONG_TEST(a_leader_that_is_cut_off_answers_nothing),
        STRONG_TEST(a_restarted_leader_takes_a_higher_term),
        STRONG_TEST(a_node_does_not_lead_before_its_own_slot_has_promised),
        STRONG_TEST(a_term_far_ahead_is_outbid),
        STRONG_TEST(stamps_grow_when_a_slower_clock_takes_over),
        STRONG_TEST(stamps_grow_above_a_record_that_no_promising_slot_had),
        STRONG_TEST(a_record_of_a_later_term_refuses_a_write),
        STRONG_TEST(a_record_of_a_later_term_refuses_a_question),
        STRONG_TEST(a_new_fence_version_ends_the_term),
        STRONG_TEST(a_ring_with_the_same_fence_version_leaves_the_term),
        STRONG_TEST(a_value_is_read_without_the_leader_until_its_moment),
        STRONG_TEST(an_expired_value_is_absent_only_after_its_deletion_is_chosen),
        STRONG_TEST(a_fast_clock_at_the_front_expires_nothing),
        STRONG_TEST(a_write_over_an_expired_value_needs_no_deletion),
        STRONG_TEST(a_condition_fails_on_an_expired_value_after_its_deletion),
        STRONG_TEST(a_leader_with_a_full_disk_writes_to_the_others),
        STRONG_TEST(a_write_for_which_too_few_have_space_is_not_sent),
        STRONG_TEST(a_slot_that_refuses_a_resent_write_may_hold_it),
        STRONG_TEST(a_write_that_all_refuse_for_space_leaves_the_term),
        STRONG_TEST(a_write_that_only_a_minority_takes_is_undone_before_it_is_refused),
        STRONG_TEST(full_disks_take_a_term_and_a_deletion),
        STRONG_TEST(full_disks_take_a_new_time_to_live),
    };

    return cmocka_run_group_tests_name("strong_leader", tests, NULL, NULL);
}
