/* test_split_requests: gets, puts and updates whose partition is split or merged under them. */
#include "tests/unit/core/own_scene.h"

/* Bounds that leave the key in the left half, and in the right one, which node 1 leads. */
#define STAYS "c"
#define LEAVES "a"

static void split(struct scene *s, uint32_t bucket, const char *at)
{
    own_ring_split(&s->c->ring, bucket, at);
    cluster_publish_all(s->c);
    cluster_settle(s->c);
}

static void merge(struct scene *s, uint32_t bucket, const char *at)
{
    own_ring_merge(&s->c->ring, bucket, at);
    cluster_publish_all(s->c);
    cluster_settle(s->c);
}

/* Simulated time until the answer. */
static uint64_t ms_to_answer(struct scene *s)
{
    uint64_t ms = 0;

    for (; !s->c->answer.done; ms++)
        cluster_pass(s->c, 1);
    assert_int_equal(s->c->answer.error, 0);
    return ms;
}

static void records_are_found_after_a_split_and_a_merge(void **state)
{
    struct scene *s = *state;
    const uint32_t buckets[] = {s->lww, s->strong};

    for (size_t i = 0; i < ARRAY_LEN(buckets); i++) {
        assert_int_equal(ask(s, 0, put(buckets[i], "1")), 0);
        split(s, buckets[i], LEAVES);
        assert_string_equal(value_of(s, 0, buckets[i]), "1");
        assert_int_equal(ask(s, 0, put(buckets[i], "2")), 0);
        merge(s, buckets[i], LEAVES);
        assert_string_equal(value_of(s, 0, buckets[i]), "2");
    }
}

static void a_put_keeps_its_version_over_a_split_and_a_merge(void **state)
{
    struct scene *s = *state;
    struct version first;

    assert_int_equal(ask(s, 0, put(s->lww, "old")), 0);
    s->held = PEER_PUT_REPLY;
    begin(s, 0, put(s->lww, "v"));
    first = cluster_state(s->c, 1, key_of(s->lww, KEY)).version;
    split(s, s->lww, LEAVES);
    cluster_pass(s->c, 20);
    merge(s, s->lww, LEAVES);
    assert_int_equal(resume(s), 0);
    assert_int_equal(version_compare(s->c->answer.version, first), 0);
    assert_string_equal(value_of(s, 2, s->lww), "v");
}

static void a_put_that_waits_for_the_disk_outlives_a_split(void **state)
{
    struct scene *s = *state;

    assert_int_equal(ask(s, 0, put(s->lww, "old")), 0);
    s->c->hung[0] = true;
    begin(s, 0, put(s->lww, "v"));
    split(s, s->lww, LEAVES);
    assert_false(s->c->answer.done);
    cluster_sync(s->c, 0);
    assert_int_equal(resume(s), 0);
    assert_string_equal(value_of(s, 0, s->lww), "v");
}

static void a_put_that_was_overwritten_does_not_come_back_after_a_split(void **state)
{
    struct scene *s = *state;
    struct wire_request first = put(s->lww, "first");

    s->held = PEER_PUT_REPLY;
    cluster_request_beside(s->c, 0, 0, &first);
    cluster_pass(s->c, 20);
    s->held = PEER_NONE;
    assert_string_equal(value_of(s, 1, s->lww), "first");
    assert_int_equal(ask(s, 1, put(s->lww, "second")), 0);
    assert_false(s->c->beside[0].done);
    split(s, s->lww, LEAVES);
    cluster_pass(s->c, 100);
    assert_true(s->c->beside[0].done && !s->c->beside[0].error);
    assert_string_equal(value_of(s, 1, s->lww), "second");
}

static void replies_of_ended_slots_do_not_count_with_those_of_born_ones(void **state)
{
    static const char *const bounds[] = {STAYS, "b", LEAVES, LEAVES "b"};
    struct scene *s = *state;

    for (size_t i = 0; i < ARRAY_LEN(bounds); i++) {
        s->held = i % 2 ? PEER_GET_REPLY : PEER_PUT_REPLY;
        begin(s, 0, i % 2 ? get(s->lww) : put(s->lww, "v"));
        cluster_pass(s->c, 20);
        own_ring_split(&s->c->ring, s->lww, bounds[i]);
        cluster_publish(s->c, 0);
        s->held = PEER_NONE;
        cluster_release(s->c);
        cluster_pass(s->c, 100);
        assert_false(s->c->answer.done);
        cluster_publish_all(s->c);
        assert_int_equal(resume(s), 0);
    }
}

static void a_write_back_gives_way_to_a_new_read(void **state)
{
    struct scene *s = *state;

    cluster_write_record(s->c, 0, key_of(s->lww, KEY), 5, slice_str("v"), false);
    s->held = PEER_PUT;
    begin(s, 0, get(s->lww));
    assert_int_equal(s->c->n_held, 1);
    s->c->n_sent[PEER_GET] = 0;
    split(s, s->lww, STAYS);
    assert_int_equal(resume(s), 0);
    assert_true(s->c->n_sent[PEER_GET] > 0);
}

static void a_put_outlives_the_drop_of_the_other_half(void **state)
{
    struct scene *s = *state;
    uint32_t left = row_of(s, s->lww);

    s->held = PEER_PUT;
    begin(s, 0, put(s->lww, "v"));
    cluster_pass(s->c, 20);
    own_ring_split(&s->c->ring, s->lww, LEAVES);
    own_ring_drop(&s->c->ring, left);
    cluster_publish_all(s->c);
    assert_int_equal(resume(s), 0);
    assert_string_equal(value_of(s, 1, s->lww), "v");
}

static void slots_that_lack_the_ring_are_asked_again_soon(void **state)
{
    struct scene *s = *state;

    assert_int_equal(ask(s, 0, put(s->lww, "old")), 0);
    own_ring_split(&s->c->ring, s->lww, LEAVES);
    cluster_publish(s->c, 0);
    begin(s, 0, put(s->lww, "v"));
    for (uint32_t ms = 0; ms < 16; ms++)
        cluster_pass(s->c, 1);
    cluster_publish_all(s->c);
    assert_in_range(ms_to_answer(s), 0, 4);
}

static void a_front_that_gets_the_ring_late_goes_on_at_once(void **state)
{
    struct scene *s = *state;

    own_ring_split(&s->c->ring, s->strong, LEAVES);
    cluster_publish(s->c, 0);
    cluster_publish(s->c, 1);
    begin(s, 2, put(s->strong, "v"));
    for (uint32_t ms = 0; ms < 32; ms++)
        cluster_pass(s->c, 1);
    cluster_publish(s->c, 2);
    cluster_settle(s->c);
    assert_in_range(ms_to_answer(s), 0, 4);
}

static void a_term_that_a_split_ends_was_lost_in_no_duel(void **state)
{
    struct scene *s = *state;

    for (char at[] = "l"; at[0] > 'a'; at[0]--) {
        split(s, s->strong, at);
        begin(s, 0, add(s, (struct wire_attempt){0}));
        assert_in_range(ms_to_answer(s), 0, 4);
    }
    assert_int_equal(worker_counters(s->c->workers[0])->n_terms, 11);
}

static void a_leader_forgets_what_it_knew_in_an_ended_row(void **state)
{
    struct scene *s = *state;

    assert_int_equal(ask(s, 0, add(s, (struct wire_attempt){0})), 0);
    split(s, s->strong, LEAVES);
    assert_int_equal(ask(s, 0, add(s, (struct wire_attempt){0})), 0);
    assert_int_equal(worker_counters(s->c->workers[1])->n_terms, 1);
    merge(s, s->strong, LEAVES);
    assert_int_equal(ask(s, 0, add(s, (struct wire_attempt){0})), 0);
    assert_string_equal(s->c->answer.value, "3");
}

/* Begins the request when the key holds "1", and splits while its write is open. */
static int split_under(struct scene *s, struct wire_request r, enum wire_peer_type held,
                       const char *at)
{
    assert_int_equal(ask(s, 2, put(s->strong, "1")), 0);
    s->held = held;
    begin(s, 2, r);
    assert_false(s->c->answer.done);
    s->held = PEER_NONE;
    split(s, s->strong, at);
    return resume(s);
}

static void an_open_write_that_nobody_repeats_is_done_once(void **state)
{
    struct scene *s = *state;

    for (uint32_t i = 0; i < 4; i++) {
        const char *at = i / 2 ? LEAVES : STAYS;

        assert_int_equal(
            split_under(s, add(s, (struct wire_attempt){0}), i % 2 ? PEER_PUT : PEER_PUT_REPLY, at),
            0);
        assert_string_equal(s->c->answer.value, "2");
        assert_string_equal(value_of(s, 1, s->strong), "2");
        merge(s, s->strong, at);
    }
}

static void an_open_write_is_left_to_its_repeat_at_another_leader(void **state)
{
    struct scene *s = *state;

    for (uint32_t i = 0; i < 2; i++) {
        struct wire_attempt a = {.id = ID + i, .mark = in_ms(s, 100)};

        assert_int_equal(split_under(s, add(s, a), i ? PEER_PUT : PEER_PUT_REPLY, LEAVES),
                         ERR_UNKNOWN_OUTCOME);
        assert_true(s->c->answer.retryable);
        a.doubt_first = s->c->answer.limit;
        a.doubt_last = a.mark;
        a.mark = in_ms(s, 300);
        assert_int_equal(ask(s, 2, add(s, a)), 0);
        assert_string_equal(value_of(s, 0, s->strong), "2");
        merge(s, s->strong, LEAVES);
        cluster_pass(s->c, 1000);
    }
}

static void an_open_write_at_all_is_confirmed_by_all_born_slots(void **state)
{
    struct scene *s = *state;
    struct wire_request r = add(s, (struct wire_attempt){0});

    r.level = LEVEL_ALL;
    assert_int_equal(split_under(s, r, PEER_PUT_REPLY, STAYS), 0);
    assert_int_equal(s->c->answer.replicas, CLUSTER_NODES);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        assert_true(
            slice_equal(cluster_state(s->c, node, key_of(s->strong, KEY)).value, slice_str("2")));
}

static void an_open_swap_stays_with_the_leader_that_has_its_old_value(void **state)
{
    struct scene *s = *state;
    struct wire_request swap = add(s, (struct wire_attempt){.id = ID, .mark = in_ms(s, 100)});

    swap.u.update = (struct wire_update){.kind = UPDATE_PUT, .gives_old = true};
    swap.value = slice_str("2");
    assert_int_equal(split_under(s, swap, PEER_PUT_REPLY, LEAVES), 0);
    assert_string_equal(s->c->answer.value, "1");
}

static void requests_that_were_queued_in_a_freed_row_share_a_round(void **state)
{
    struct scene *s = *state;
    struct wire_request r = add(s, (struct wire_attempt){0});

    split(s, s->strong, LEAVES);
    cluster_tell_links(s->c, 1, false); /* so node 2 leads both halves */
    cluster_tell_seen(s->c, 2, 0, MEMBER_SUSPECT);
    s->held = PEER_PROMISE;
    for (uint32_t i = 0; i < 3; i++)
        cluster_request_beside(s->c, 2, i, &r);
    cluster_settle(s->c);
    s->held = PEER_NONE;
    merge(s, s->strong, LEAVES);
    cluster_pass(s->c, 100);
    assert_string_equal(s->c->beside[2].value, "3");
    assert_int_equal(worker_counters(s->c->workers[2])->n_batched, 2);
}

static void a_repeat_from_below_the_opened_floor_is_not_done_after_a_split(void **state)
{
    struct scene *s = *state;
    uint64_t lost = in_ms(s, 0);
    struct wire_attempt repeat = {.id = ID, .doubt_first = lost, .doubt_last = lost};

    cluster_pass(s->c, 1000); /* the write was done, deleted and purged meanwhile */
    for (uint32_t slot = 0; slot < CLUSTER_NODES; slot++) {
        struct wire_peer msg = {.type = PEER_PURGE,
                                .u.purge = {.step = PURGE_OPEN, .floor.hlc = lost + 1}};

        cluster_ask(s->c, row_of(s, s->strong), slot, &msg);
        assert_int_equal(s->c->hand.error, 0);
    }
    split(s, s->strong, STAYS);
    repeat.mark = in_ms(s, 100);
    assert_int_equal(ask(s, 0, add(s, repeat)), ERR_UNKNOWN_OUTCOME);
    assert_string_equal(value_of(s, 0, s->strong), "-");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(records_are_found_after_a_split_and_a_merge),
        TEST(a_put_keeps_its_version_over_a_split_and_a_merge),
        TEST(a_put_that_was_overwritten_does_not_come_back_after_a_split),
        TEST(replies_of_ended_slots_do_not_count_with_those_of_born_ones),
        TEST(a_write_back_gives_way_to_a_new_read),
        TEST(a_put_outlives_the_drop_of_the_other_half),
        TEST(slots_that_lack_the_ring_are_asked_again_soon),
        TEST(a_front_that_gets_the_ring_late_goes_on_at_once),
        TEST(a_term_that_a_split_ends_was_lost_in_no_duel),
        TEST(a_leader_forgets_what_it_knew_in_an_ended_row),
        TEST(an_open_write_that_nobody_repeats_is_done_once),
        TEST(an_open_write_is_left_to_its_repeat_at_another_leader),
        TEST(an_open_write_at_all_is_confirmed_by_all_born_slots),
        TEST(an_open_swap_stays_with_the_leader_that_has_its_old_value),
        TEST(requests_that_were_queued_in_a_freed_row_share_a_round),
        TEST(a_repeat_from_below_the_opened_floor_is_not_done_after_a_split),
        TEST_ALONE(records_are_found_after_a_split_and_a_merge),
        TEST_ALONE(a_put_that_waits_for_the_disk_outlives_a_split),
    };

    return cmocka_run_group_tests_name("split_requests", tests, NULL, NULL);
}
