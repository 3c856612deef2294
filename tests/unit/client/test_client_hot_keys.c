/* Requests that go to another owner than the primary, because their key is hot or because they
 * travel together, as stories of the session; session_story.h has their vocabulary. */
#include "tests/unit/client/session_story.h"

#define ROUND (3 * HOT_KEYS_TURN_GETS)

/* Returns a key whose primary is a. Only a is connected. */
static const char *begin_with_ring(struct story *t)
{
    begin(t, "a", false, 64);
    t->has_buckets = true;
    assert_int_equal(submit(t, OP_RING, "ring", 0), 0);
    run(t);
    up(t, 'a');
    run(t);
    give_ring(t, 1);
    forget(t);
    return key_in(t, 0);
}

/* Reads a key n times, and says how many gets went to a, b and c. */
static const char *read_often(struct story *t, const char *key, uint32_t bucket,
                              enum wire_level level, uint32_t n)
{
    static char text[48];
    struct session_request req = {.wire = {.op = OP_GET,
                                           .level = level,
                                           .key = {.bucket = bucket, .partition = slice_str(key)}},
                                  .timeout_ms = 3000,
                                  .ctx = (void *)(uintptr_t)key};
    uint32_t counts[3] = {0};

    for (uint32_t i = 0; i < n; i++) {
        t->n_sent = 0;
        assert_int_equal(session_submit(&t->s, t->now, &req), 0);
        run(t);
        counts[letter(t, sent_of(t, key)->conn) - 'a']++;
        answer(t, key, 0);
        forget(t);
    }
    snprintf(text, sizeof(text), "%u %u %u", counts[0], counts[1], counts[2]);
    return text;
}

/* The key is hot and not just written, and all its owners are connected. */
static const char *begin_hot(struct story *t)
{
    const char *key = begin_with_ring(t);

    assert_string_equal(read_often(t, key, 0, LEVEL_QUORUM, HOT_DETECTOR_THRESHOLD - 1), "15 0 0");
    assert_int_equal(pool_conn(&t->s.pool, conn_of(t, 'b'))->state, POOL_IDLE);
    /* No get waits for a connection to another owner. */
    assert_string_equal(read_often(t, key, 0, LEVEL_QUORUM, ROUND), "192 0 0");
    assert_int_equal(pool_conn(&t->s.pool, conn_of(t, 'b'))->state, POOL_CONNECTING);
    up(t, 'b');
    up(t, 'c');
    at(t, t->now + HOT_KEYS_WRITTEN_MS);
    return key;
}

static void test_the_owners_of_a_hot_key_take_turns(void **state)
{
    struct story t;
    const char *key = begin_hot(&t);

    (void)state;
    assert_string_equal(read_often(&t, key, 0, LEVEL_QUORUM, HOT_KEYS_TURN_GETS), "0 64 0");
    assert_string_equal(read_often(&t, key, 0, LEVEL_QUORUM, ROUND), "64 64 64");
    assert_string_equal(read_often(&t, key, 0, LEVEL_ONE, ROUND), "64 64 64");
    end(&t);
}

static void test_the_primary_takes_the_turn_of_an_owner_that_is_down(void **state)
{
    struct story t;
    const char *key = begin_hot(&t);

    (void)state;
    down(&t, 'b');
    assert_string_equal(read_often(&t, key, 0, LEVEL_QUORUM, ROUND), "128 0 64");
    end(&t);
}

static void test_reads_at_one_stay_with_the_primary_after_a_write(void **state)
{
    struct story t;
    const char *key = begin_hot(&t);

    (void)state;
    put(&t, key);
    run(&t);
    assert_int_equal(sent_of(&t, key)->conn, conn_of(&t, 'a'));
    answer(&t, key, 0);
    assert_string_equal(read_often(&t, key, 0, LEVEL_ONE, ROUND), "192 0 0");
    assert_string_equal(read_often(&t, key, 0, LEVEL_QUORUM, ROUND), "64 64 64");
    at(&t, t.now + HOT_KEYS_WRITTEN_MS);
    assert_string_equal(read_often(&t, key, 0, LEVEL_ONE, ROUND), "64 64 64");
    end(&t);
}

static void test_a_strong_key_that_may_just_have_been_written_stays_with_its_leader(void **state)
{
    struct story t;
    const char *key = begin_hot(&t);

    (void)state;
    assert_non_null(strstr(read_often(&t, key, STRONG, LEVEL_QUORUM, ROUND), "192"));
    at(&t, t.now + HOT_KEYS_WRITTEN_MS);
    assert_string_equal(read_often(&t, key, STRONG, LEVEL_QUORUM, ROUND), "64 64 64");
    end(&t);
}

/* Queues a get for a, and n requests for b's keys with it. Returns how many of those went to a. */
static uint32_t count_joined(enum wire_op op, uint32_t bucket, enum wire_level level, uint32_t n)
{
    struct story t;
    const char *key = begin_hot(&t);
    struct session_request req = {.wire = {.op = OP_GET, .key.partition = slice_str(key)},
                                  .timeout_ms = 3000};
    uint32_t n_joined, a = conn_of(&t, 'a');

    t.s.hot = (struct hot_keys){0};
    t.s.ranking.is_on = true;
    assert_int_equal(session_submit(&t.s, t.now, &req), 0);
    req.wire = (struct wire_request){.op = op, .level = level, .key.bucket = bucket};
    for (uint32_t i = 0, name = 0; i < n; name++) {
        char text[16];

        snprintf(text, sizeof(text), "other%u", name);
        req.wire.key.partition = slice_str(text);
        if (route_partition(t.s.route, route_token(t.s.route, &req.wire.key)) % 3 != 1)
            continue;
        assert_int_equal(session_submit(&t.s, t.now, &req), 0);
        i++;
    }
    n_joined = pool_conn(&t.s.pool, a)->queued.n - 1;
    assert_int_equal(pool_conn(&t.s.pool, conn_of(&t, 'b'))->queued.n, n - n_joined);
    end(&t);
    return n_joined;
}

static void test_requests_that_start_together_go_to_one_owner_up_to_a_bound(void **state)
{
    (void)state;
    assert_int_equal(count_joined(OP_GET, 0, LEVEL_QUORUM, 15), 15);
    assert_int_equal(count_joined(OP_GET, 0, LEVEL_QUORUM, 50), 31);
    assert_int_equal(count_joined(OP_PUT, 0, LEVEL_QUORUM, 50), 31);
    assert_int_equal(count_joined(OP_DELETE, 0, LEVEL_ALL, 15), 15);
}

static void test_no_request_joins_others_at_one_or_for_a_strong_key(void **state)
{
    (void)state;
    assert_int_equal(count_joined(OP_PUT, 0, LEVEL_ONE, 3), 0);
    assert_int_equal(count_joined(OP_PUT, STRONG, LEVEL_QUORUM, 3), 0);
    assert_int_equal(count_joined(OP_GET, 0, LEVEL_ONE, 3), 0);
    assert_int_equal(count_joined(OP_GET, STRONG, LEVEL_QUORUM, 3), 0);
}

/* A put for b has gone to a, with a get. Returns its key. */
static const char *begin_with_joined_put(struct story *t)
{
    static char first[16];
    const char *key;

    snprintf(first, sizeof(first), "%s", begin_hot(t));
    key = key_in(t, 1);
    t->s.hot = (struct hot_keys){0};
    t->s.ranking.is_on = true;
    get(t, first);
    put(t, key);
    run(t);
    assert_int_equal(sent_of(t, key)->conn, conn_of(t, 'a'));
    answer(t, first, 0);
    return key;
}

static void test_no_request_overtakes_a_write_that_has_joined_others(void **state)
{
    struct story t;
    const char *key = begin_with_joined_put(&t);

    (void)state;
    put(&t, key);
    get(&t, key);
    assert_int_equal(pool_conn(&t.s.pool, conn_of(&t, 'a'))->queued.n, 2);
    end(&t);
}

static void test_reads_at_one_follow_a_write_that_has_joined_others(void **state)
{
    struct story t;
    const char *key = begin_with_joined_put(&t);

    (void)state;
    answer(&t, key, 0);
    assert_string_equal(read_often(&t, key, 0, LEVEL_ONE, 3), "3 0 0");
    at(&t, t.now + HOT_KEYS_WRITTEN_MS);
    assert_string_equal(read_often(&t, key, 0, LEVEL_ONE, 3), "0 3 0");
    end(&t);
}

static void test_a_key_is_hot_only_while_it_has_most_reads_of_its_cell(void **state)
{
    struct hot_detector h = {0};

    (void)state;
    for (uint32_t i = 0; i < 1000; i++)
        assert_false(hot_detector_add(&h, 1 + i % 2));
    for (uint32_t i = 1; i < 1000; i++)
        assert_int_equal(hot_detector_add(&h, 1), i >= HOT_DETECTOR_THRESHOLD);
    for (uint32_t i = 1; i < 1000; i++)
        assert_int_equal(hot_detector_add(&h, 2), i >= HOT_DETECTOR_MAX + HOT_DETECTOR_THRESHOLD);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_owners_of_a_hot_key_take_turns),
        cmocka_unit_test(test_the_primary_takes_the_turn_of_an_owner_that_is_down),
        cmocka_unit_test(test_reads_at_one_stay_with_the_primary_after_a_write),
        cmocka_unit_test(test_a_strong_key_that_may_just_have_been_written_stays_with_its_leader),
        cmocka_unit_test(test_requests_that_start_together_go_to_one_owner_up_to_a_bound),
        cmocka_unit_test(test_no_request_joins_others_at_one_or_for_a_strong_key),
        cmocka_unit_test(test_no_request_overtakes_a_write_that_has_joined_others),
        cmocka_unit_test(test_reads_at_one_follow_a_write_that_has_joined_others),
        cmocka_unit_test(test_a_key_is_hot_only_while_it_has_most_reads_of_its_cell),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
