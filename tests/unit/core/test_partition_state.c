/* test_partition_state: gets, puts and updates in buckets with partitions of their own, while these
 * are closed, wait, or are dropped under a request. */
#include "proto/time_period.h"
#include "server/core/request/period_demand.h"
#include "tests/unit/core/own_scene.h"

static void drop(struct scene *s, uint32_t bucket)
{
    own_ring_drop(&s->c->ring, row_of(s, bucket));
    cluster_publish_all(s->c);
}

/* All nodes skip the two rings between. */
static void reopen(struct scene *s, uint32_t bucket, uint64_t born_hlc)
{
    own_ring_drop(&s->c->ring, row_of(s, bucket));
    own_ring_open(&s->c->ring, bucket, "");
    own_ring_admit(&s->c->ring, born_hlc);
    cluster_publish_all(s->c);
}

/* ---- open partitions ----------------------------------------------------------------------- */

static void every_scheme_and_kind_keeps_what_is_put(void **state)
{
    struct scene *s = *state;

    for (uint32_t i = 0; i < 6; i++) {
        const char name[] = {(char)('a' + i), 0};
        uint32_t bucket = own_ring_create(
            &s->c->ring, (struct own_bucket){.name = name,
                                             .scheme = (enum scheme)(SCHEME_RANGE + i / 2),
                                             .kind = i % 2 ? BUCKET_STRONG : BUCKET_LWW});

        cluster_publish_all(s->c);
        assert_int_equal(ask(s, i % 3, put(bucket, "v")), 0);
        assert_string_equal(value_of(s, (i + 1) % 3, bucket), "v");
        assert_int_equal(ask(s, 0, put(bucket, NULL)), 0);
        assert_string_equal(value_of(s, 0, bucket), "-");
    }
}

static void a_row_has_quorums_by_its_own_replicas(void **state)
{
    struct scene *s = *state;
    uint32_t one = own_ring_create(&s->c->ring, (struct own_bucket){.name = "a", .replicas = 1});
    uint32_t two = own_ring_create(&s->c->ring, (struct own_bucket){.name = "b", .replicas = 2});

    cluster_publish_all(s->c);
    cluster_tell_links(s->c, 1, false);
    assert_int_equal(ask(s, 2, put(one, "v")), 0);
    assert_int_equal(s->c->answer.replicas, 1);
    assert_string_equal(value_of(s, 2, one), "v");
    assert_int_equal(ask(s, 2, put(two, "v")), ERR_NO_QUORUM);
}

static void a_new_bucket_ends_no_term(void **state)
{
    struct scene *s = *state;

    assert_int_equal(ask(s, 0, add(s, (struct wire_attempt){0})), 0);
    own_ring_create(&s->c->ring, (struct own_bucket){.name = "later", .at = "a,b,c"});
    cluster_publish_all(s->c);
    assert_int_equal(ask(s, 0, add(s, (struct wire_attempt){0})), 0);
    assert_string_equal(s->c->answer.value, "2");
    assert_int_equal(worker_counters(s->c->workers[0])->n_terms, 1);
}

static void a_key_that_the_scheme_forbids_is_refused_with_the_reason(void **state)
{
    struct scene *s = *state;
    struct wire_request requests[] = {get(s->lww), put(s->lww, "v"), put(s->strong, NULL)};

    for (size_t i = 0; i < ARRAY_LEN(requests); i++) {
        requests[i].key.partition = slice_of("a\0b", 3);
        assert_int_equal(ask(s, 0, requests[i]), ERR_BAD_REQUEST);
        assert_non_null(strstr(s->why, "zero byte"));
    }
}

/* ---- slots --------------------------------------------------------------------------------- */

static int put_by_hand(struct scene *s, uint32_t partition, struct key key)
{
    struct wire_peer msg = {.type = PEER_PUT};

    msg.u.put.key = key;
    msg.u.put.state = (struct state){.kind = STATE_LWW, .version = {in_ms(s, 0), 1}};
    cluster_ask(s->c, partition, 0, &msg);
    assert_int_equal(s->c->hand.type, PEER_PUT_REPLY);
    return s->c->hand.error;
}

static void a_slot_takes_only_keys_of_its_row(void **state)
{
    struct scene *s = *state;
    uint32_t row = row_of(s, s->lww);

    assert_int_equal(put_by_hand(s, row, key_of(s->lww, "lz")), 0);
    assert_int_equal(put_by_hand(s, row, key_of(s->lww, "m")), ERR_BAD_REQUEST);
    assert_int_equal(put_by_hand(s, row, key_of(BUCKET_DEFAULT, KEY)), ERR_BAD_REQUEST);
    assert_int_equal(
        put_by_hand(s, row, (struct key){.bucket = s->lww, .partition = slice_of("a", 2)}),
        ERR_BAD_REQUEST);
}

static void a_put_waits_for_slots_that_do_not_know_its_row_yet(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = own_ring_create(&s->c->ring, (struct own_bucket){.name = "later"});

    cluster_publish(s->c, 0);
    begin(s, 0, put(bucket, "v"));
    cluster_pass(s->c, 100);
    assert_int_equal(s->c->refusals[PEER_PUT_REPLY], ERR_NOT_YET);
    cluster_publish(s->c, 1);
    assert_int_equal(resume(s), 0);
}

/* ---- closed intervals ---------------------------------------------------------------------- */

static void a_closed_key_is_absent_and_can_be_deleted_but_not_put(void **state)
{
    struct scene *s = *state;
    const uint32_t buckets[] = {s->lww, s->strong};

    for (size_t i = 0; i < ARRAY_LEN(buckets); i++) {
        assert_int_equal(ask(s, 0, put(buckets[i], "old")), 0);
        drop(s, buckets[i]);
        assert_string_equal(value_of(s, 0, buckets[i]), "-");
        assert_int_equal(ask(s, 0, put(buckets[i], NULL)), 0);
        assert_int_equal(ask(s, 0, put(buckets[i], "new")), ERR_REFUSED);
        assert_false(s->c->answer.retryable);
    }
    assert_int_equal(ask(s, 1, add(s, (struct wire_attempt){0})), ERR_REFUSED);
    assert_non_null(strstr(s->why, "`quoit admin partitions open locks --start KEY --end KEY`"));
    assert_int_equal(worker_counters(s->c->workers[0])->n_closed, 2);
}

static void the_refusal_names_a_first_part_only_if_it_is_a_plain_word(void **state)
{
    struct scene *s = *state;
    uint32_t users =
        own_ring_create(&s->c->ring, (struct own_bucket){.name = "users", .scheme = SCHEME_LIST});

    drop(s, users);
    ask(s, 0, (struct wire_request){.op = OP_PUT, .key = key_of(users, "eu:ada")});
    assert_non_null(strstr(s->why, "open users eu`"));
    ask(s, 0, (struct wire_request){.op = OP_PUT, .key = key_of(users, "e;\033u:ada")});
    assert_non_null(strstr(s->why, "open users PREFIX`"));
}

static void a_time_bucket_says_what_form_a_key_has_or_how_to_open_its_period(void **state)
{
    static const struct wire_policy daily = {.every = PERIOD_DAY, .keep_ms = 1000};
    struct scene *s = *state;
    uint32_t events = own_ring_create(
        &s->c->ring,
        (struct own_bucket){.name = "events", .scheme = SCHEME_LIST, .policy = &daily});

    drop(s, events);
    assert_int_equal(ask(s, 0, put(events, "v")), ERR_REFUSED);
    assert_non_null(strstr(s->why, "begins with its day"));
    assert_non_null(
        strstr(s->why, period_name(PERIOD_DAY, period_at(PERIOD_DAY, s->c->wall_ms)).s));
    ask(s, 0, (struct wire_request){.op = OP_PUT, .key = key_of(events, "2999-01-31:a")});
    assert_non_null(strstr(s->why, "`quoit admin partitions open events 2999-01-31`"));
    assert_null(strstr(s->why, "--keep"));
    ask(s, 0, (struct wire_request){.op = OP_PUT, .key = key_of(events, "1970-01-01:a")});
    assert_non_null(strstr(s->why, "--keep"));
}

/* The second day of 1970 was dropped. */
static void only_a_write_that_may_open_its_period_asks_for_it(void **state)
{
    static const struct wire_policy daily = {
        .every = PERIOD_DAY, .on_demand = {0, 1, 2}, .n_on_demand = 3};
    struct scene *s = *state;

    for (uint32_t is_strong = 0; is_strong < 2; is_strong++) {
        uint32_t bucket = own_ring_create(
            &s->c->ring, (struct own_bucket){.name = is_strong ? "s" : "l",
                                             .scheme = SCHEME_LIST,
                                             .kind = is_strong ? BUCKET_STRONG : BUCKET_LWW,
                                             .policy = &daily});
        struct wire_request r = {.op = OP_DELETE, .key = key_of(bucket, "1970-01-01:a")};

        drop(s, bucket);
        s->c->n_demands = 0;
        assert_int_equal(ask(s, 0, r), 0);
        r.op = OP_PUT;
        assert_int_equal(ask(s, 0, r), ERR_NOT_YET);
        assert_int_equal(ask(s, 0, r), ERR_NOT_YET);
        assert_true(s->c->answer.retryable);
        assert_int_equal(s->c->n_demands, 1);
        cluster_pass(s->c, PERIOD_DEMAND_AGAIN_MS);
        assert_int_equal(ask(s, 0, r), ERR_NOT_YET);
        r.key = key_of(bucket, "1970-01-02:a");
        assert_int_equal(ask(s, 0, r), ERR_REFUSED);
        assert_non_null(strstr(s->why, "it was dropped"));
        r.key = key_of(bucket, "2999-01-31:a");
        assert_int_equal(ask(s, 0, r), ERR_REFUSED);
        assert_non_null(strstr(s->why, "--ahead"));
        assert_int_equal(s->c->n_demands, 2);
    }
}

static void a_conditional_delete_of_a_closed_key_fails_its_condition(void **state)
{
    struct scene *s = *state;
    struct wire_request r = add(s, (struct wire_attempt){0});

    drop(s, s->strong);
    r.u.update = (struct wire_update){.kind = UPDATE_DELETE, .condition = IF_PRESENT};
    assert_int_equal(ask(s, 0, r), 0);
    assert_false(s->c->answer.applied);
    r.attempt = (struct wire_attempt){.id = ID, .mark = 9, .doubt_first = 8, .doubt_last = 8};
    assert_int_equal(ask(s, 0, r), ERR_UNKNOWN_OUTCOME); /* the first attempt may have been done */
}

static void a_node_without_a_majority_does_not_call_a_closed_key_absent(void **state)
{
    struct scene *s = *state;

    drop(s, s->lww);
    drop(s, s->strong);
    cluster_tell_link(s->c, 0, 1, false);
    assert_string_equal(value_of(s, 0, s->lww), "-");
    cluster_tell_link(s->c, 0, 2, false);
    assert_int_equal(ask(s, 0, get(s->lww)), ERR_NO_QUORUM);
    assert_true(s->c->answer.retryable);
    assert_int_equal(ask(s, 0, put(s->lww, NULL)), ERR_NO_QUORUM);
    assert_int_equal(ask(s, 0, put(s->strong, NULL)), ERR_NO_QUORUM);
}

static void a_node_behind_its_client_does_not_call_a_closed_key_absent(void **state)
{
    struct scene *s = *state;
    struct wire_request r = get(s->lww);

    drop(s, s->lww);
    r.ring_epoch = ring_epoch(s->c->ring);
    assert_int_equal(ask(s, 0, r), 0);
    r.ring_epoch++;
    assert_int_equal(ask(s, 0, r), ERR_NOT_YET);
}

/* ---- rows that wait ------------------------------------------------------------------------ */

static void a_row_that_waits_is_read_but_not_written(void **state)
{
    struct scene *s = *state;
    const uint32_t buckets[] = {s->lww, s->strong};

    for (size_t i = 0; i < ARRAY_LEN(buckets); i++) {
        assert_int_equal(ask(s, 0, put(buckets[i], "old")), 0);
        drop(s, buckets[i]);
        own_ring_open(&s->c->ring, buckets[i], "");
        cluster_publish_all(s->c);
        assert_string_equal(value_of(s, 0, buckets[i]), "-");
        assert_int_equal(ask(s, 0, put(buckets[i], "new")), ERR_NOT_YET);
        assert_non_null(strstr(s->why, "just opened"));
        own_ring_admit(&s->c->ring, in_ms(s, 0));
        cluster_publish_all(s->c);
        assert_int_equal(ask(s, 0, put(buckets[i], "new")), 0);
        assert_string_equal(value_of(s, 0, buckets[i]), "new");
    }
}

static void a_slot_that_waits_takes_no_put_and_gives_no_promise(void **state)
{
    struct scene *s = *state;
    struct wire_peer promise = {.type = PEER_PROMISE, .term = 5};
    uint32_t row;

    drop(s, s->lww);
    row = own_ring_open(&s->c->ring, s->lww, "");
    cluster_publish_all(s->c);
    assert_int_equal(put_by_hand(s, row, key_of(s->lww, KEY)), ERR_NOT_YET);
    cluster_ask(s->c, row, 0, &promise);
    assert_int_equal(s->c->hand.error, ERR_NOT_YET);
}

/* ---- a drop under a request ---------------------------------------------------------------- */

static void a_put_that_was_sent_does_not_follow_its_key(void **state)
{
    struct scene *s = *state;

    s->held = PEER_PUT;
    begin(s, 0, put(s->lww, "v"));
    cluster_pass(s->c, 100);
    assert_false(s->c->answer.done);
    reopen(s, s->lww, 0);
    assert_int_equal(resume(s), ERR_UNKNOWN_OUTCOME);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        cluster_assert_holds(s->c, node, key_of(s->lww, KEY), NULL);
}

static void an_open_strong_write_does_not_follow_its_key(void **state)
{
    struct scene *s = *state;

    assert_int_equal(ask(s, 0, put(s->strong, "1")), 0);
    s->held = PEER_PUT;
    begin(s, 1, add(s, (struct wire_attempt){0}));
    reopen(s, s->strong, in_ms(s, 1));
    assert_int_equal(resume(s), ERR_UNKNOWN_OUTCOME);
    assert_string_equal(value_of(s, 0, s->strong), "-");
}

static void a_strong_write_that_was_not_sent_follows_its_key(void **state)
{
    struct scene *s = *state;

    s->held = PEER_PROMISE;
    begin(s, 1, add(s, (struct wire_attempt){0}));
    reopen(s, s->strong, in_ms(s, 0));
    assert_int_equal(resume(s), 0);
    assert_string_equal(value_of(s, 2, s->strong), "1");
}

static void a_get_forgets_what_it_has_read_in_a_dropped_row(void **state)
{
    struct scene *s = *state;

    cluster_write_record(s->c, 0, key_of(s->lww, KEY), 5, slice_str("old"), false);
    s->held = PEER_PUT;
    begin(s, 0, get(s->lww));
    assert_int_equal(s->c->n_held, 1); /* its write-back */
    reopen(s, s->lww, 0);
    assert_int_equal(resume(s), 0);
    assert_false(s->c->answer.found);
    assert_string_equal(value_of(s, 1, s->lww), "-");
}

static void a_get_whose_row_is_dropped_finds_nothing(void **state)
{
    struct scene *s = *state;

    assert_int_equal(ask(s, 0, put(s->lww, "old")), 0);
    s->held = PEER_GET_REPLY;
    begin(s, 0, get(s->lww));
    assert_false(s->c->answer.done);
    drop(s, s->lww);
    assert_int_equal(resume(s), 0);
    assert_false(s->c->answer.found);
}

/* ---- time across a drop -------------------------------------------------------------------- */

static void versions_in_a_reopened_row_lie_above_its_birth(void **state)
{
    struct scene *s = *state;
    const uint32_t buckets[] = {s->lww, s->strong};

    for (size_t i = 0; i < ARRAY_LEN(buckets); i++) {
        uint64_t born = in_ms(s, i ? 60000 : 300);

        reopen(s, buckets[i], born);
        assert_int_equal(ask(s, 1, put(buckets[i], "v")), 0);
        assert_true(s->c->answer.version.hlc > born);
    }
}

static void a_write_of_the_dropped_row_is_not_done_again(void **state)
{
    struct scene *s = *state;
    struct wire_attempt first = {.id = ID, .mark = in_ms(s, 0)}, repeat = first;

    assert_int_equal(ask(s, 0, add(s, first)), 0);
    reopen(s, s->strong, s->c->answer.version.hlc);
    assert_int_equal(ask(s, 0, add(s, first)), ERR_TERM); /* a copy that was late */
    repeat.doubt_first = repeat.doubt_last = first.mark;
    repeat.mark = in_ms(s, 100);
    assert_int_equal(ask(s, 0, add(s, repeat)), ERR_UNKNOWN_OUTCOME);
    assert_string_equal(value_of(s, 0, s->strong), "-");
}

static void a_repeat_from_after_the_birth_is_done(void **state)
{
    struct scene *s = *state;
    uint64_t lost = in_ms(s, 1);

    reopen(s, s->strong, in_ms(s, 0));
    assert_int_equal(
        ask(s, 0,
            add(s,
                (struct wire_attempt){
                    .id = ID, .mark = in_ms(s, 100), .doubt_first = lost, .doubt_last = lost})),
        0);
    assert_string_equal(s->c->answer.value, "1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_scheme_and_kind_keeps_what_is_put),
        TEST(a_row_has_quorums_by_its_own_replicas),
        TEST(a_new_bucket_ends_no_term),
        TEST(a_key_that_the_scheme_forbids_is_refused_with_the_reason),
        TEST(a_slot_takes_only_keys_of_its_row),
        TEST(a_put_waits_for_slots_that_do_not_know_its_row_yet),
        TEST(a_closed_key_is_absent_and_can_be_deleted_but_not_put),
        TEST(the_refusal_names_a_first_part_only_if_it_is_a_plain_word),
        TEST(a_conditional_delete_of_a_closed_key_fails_its_condition),
        TEST(a_node_without_a_majority_does_not_call_a_closed_key_absent),
        TEST(a_node_behind_its_client_does_not_call_a_closed_key_absent),
        TEST(a_row_that_waits_is_read_but_not_written),
        TEST(a_slot_that_waits_takes_no_put_and_gives_no_promise),
        TEST(a_put_that_was_sent_does_not_follow_its_key),
        TEST(an_open_strong_write_does_not_follow_its_key),
        TEST(a_strong_write_that_was_not_sent_follows_its_key),
        TEST(a_get_forgets_what_it_has_read_in_a_dropped_row),
        TEST(a_get_whose_row_is_dropped_finds_nothing),
        TEST(versions_in_a_reopened_row_lie_above_its_birth),
        TEST(a_write_of_the_dropped_row_is_not_done_again),
        TEST(a_repeat_from_after_the_birth_is_done),
        TEST(a_time_bucket_says_what_form_a_key_has_or_how_to_open_its_period),
        TEST(only_a_write_that_may_open_its_period_asks_for_it),
        TEST_ALONE(every_scheme_and_kind_keeps_what_is_put),
        TEST_ALONE(a_key_that_the_scheme_forbids_is_refused_with_the_reason),
        TEST_ALONE(a_closed_key_is_absent_and_can_be_deleted_but_not_put),
        TEST_ALONE(a_row_that_waits_is_read_but_not_written),
    };

    return cmocka_run_group_tests_name("partition_state", tests, NULL, NULL);
}
