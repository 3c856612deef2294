/* Gets of a hot key that share a question, as stories; story.h has their vocabulary. */
#include "tests/unit/test.h"

#include "server/core/request/coalesce.h"
#include "tests/unit/core/story.h"

static void forget(struct story *s)
{
    s->lines[0] = '\0';
    s->n_sent = 0;
}

static uint32_t count(const struct story *s, const char *text)
{
    uint32_t n = 0;

    for (const char *at = strstr(s->lines, text); at; at = strstr(at + 1, text))
        n++;
    return n;
}

/* Both slots that were asked last answer with this value. */
static void answer(struct story *s, uint64_t own_hlc, uint64_t other_hlc)
{
    struct state own = story_state(own_hlc, "v"), other = story_state(other_hlc, "v");

    story_got(s, s->n_gets, 0, &own, 0);
    story_answer_get(s, s->sent[s->n_sent - 1].node, 0, &other);
}

static void heat_up(struct story *s)
{
    for (uint32_t i = 0; i < HOT_DETECTOR_THRESHOLD; i++) {
        story_get(s, 100, LEVEL_QUORUM);
        answer(s, 5, 5);
    }
    forget(s);
    s->is_in_batch = true;
}

/* Only n1 is up beside this node. */
static void start_hot(struct story *s)
{
    story_start(s, &(struct story_options){0});
    story_down(s, 2);
    heat_up(s);
}

static void test_gets_of_a_batch_ask_once_and_each_is_answered(void **state)
{
    struct story s;

    start_hot(&s);
    for (uint64_t id = 1; id <= 3; id++)
        story_get(&s, id, LEVEL_QUORUM);
    story_expect(&s, "");
    story_pass(&s, 0);
    story_expect(&s, "send n1 get brief\nget 17\n");
    answer(&s, 5, 5);
    story_expect(&s, "reply 1 found \"v\"\nreply 2 found \"v\"\nreply 3 found \"v\"\n");
    assert_int_equal(worker_counters(s.worker)->n_shared, 2);
    assert_true(worker_idle(s.worker));
    story_end(&s);
}

static void test_gets_that_share_a_hash_are_refused_one_by_one(void **state)
{
    struct state hash = story_state(5, "v");
    struct story s;

    start_hot(&s);
    for (uint64_t id = 1; id <= 3; id++) {
        struct wire_request get = {
            .id = id, .op = OP_GET, .level = LEVEL_ONE, .key = story_key, .any_type = id == 2};

        story_step(
            &s, &(struct event){.type = EVENT_REQUEST, .u.request = {.conn = 1, .request = &get}});
    }
    story_pass(&s, 0);
    hash.type = TYPE_HASH;
    story_got(&s, 17, 0, &hash, 0);
    story_expect(&s, "get 17\nreply 1 WRONG_TYPE\nreply 2 found \"v\"\nreply 3 WRONG_TYPE\n");
    story_end(&s);
}

static void test_gets_of_other_keys_ask_at_once(void **state)
{
    struct story s;

    story_start(&s, &(struct story_options){0});
    s.is_in_batch = true;
    for (uint64_t id = 1; id < HOT_DETECTOR_THRESHOLD; id++)
        story_get(&s, id, LEVEL_QUORUM);
    assert_int_equal(s.n_sent, HOT_DETECTOR_THRESHOLD - 1);
    story_end(&s);
}

/* At `one` that is this node's own slot alone. */
static void test_a_get_does_not_join_one_that_has_asked_a_slot(void **state)
{
    struct state old = story_state(5, "old"), new = story_state(6, "new");
    struct story s;

    start_hot(&s);
    story_get(&s, 1, LEVEL_ONE);
    story_pass(&s, 0);
    story_get(&s, 2, LEVEL_ONE);
    story_pass(&s, 0);
    story_expect(&s, "get 17\nget 18\n");
    story_got(&s, 17, 0, &old, 0);
    story_got(&s, 18, 0, &new, 0);
    story_expect(&s, "reply 1 found \"old\"\nreply 2 found \"new\"\n");
    story_end(&s);
}

static void test_another_level_asks_by_itself(void **state)
{
    struct story s;

    start_hot(&s);
    story_get(&s, 1, LEVEL_ONE);
    story_get(&s, 2, LEVEL_QUORUM);
    story_expect(&s, "send n1 get brief\nget 17\n");
    story_pass(&s, 0);
    story_expect(&s, "get 18\n");
    story_end(&s);
}

static void get_sorted(struct story *s, uint64_t id, const char *sort)
{
    struct wire_request req = {.op = OP_GET, .id = id, .level = LEVEL_QUORUM, .key = story_key};
    struct event e = {.type = EVENT_REQUEST, .u.request = {.conn = id, .request = &req}};

    req.key.sort = slice_str(sort);
    e.u.request.tag = 1000 + id;
    story_step(s, &e);
}

static void test_another_sort_key_asks_by_itself(void **state)
{
    struct story s;

    start_hot(&s);
    get_sorted(&s, 1, "a");
    get_sorted(&s, 2, "b");
    story_pass(&s, 0);
    assert_int_equal(s.n_sent, 2);
    story_end(&s);
}

/* The edge knows by these two what the reader may see. */
static void test_each_reply_has_the_connection_and_tag_of_its_reader(void **state)
{
    struct story s;

    start_hot(&s);
    get_sorted(&s, 1, "a");
    get_sorted(&s, 2, "a");
    story_pass(&s, 0);
    answer(&s, 5, 5);
    assert_int_equal(s.effects.n, 2);
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(s.effects.list[i].u.reply.response.id, 1 + i);
        assert_int_equal(s.effects.list[i].u.reply.conn, 1 + i);
        assert_int_equal(s.effects.list[i].u.reply.tag, 1001 + i);
    }
    story_end(&s);
}

static void test_each_get_keeps_its_deadline(void **state)
{
    static const uint32_t deadlines_ms[] = {20, 10, 200, 30};
    struct story s;

    start_hot(&s);
    for (uint32_t i = 0; i < ARRAY_LEN(deadlines_ms); i++) {
        s.deadline_ms = deadlines_ms[i];
        story_get(&s, deadlines_ms[i], LEVEL_QUORUM);
    }
    story_pass(&s, 0);
    story_expect(&s, "send n1 get brief\nget 17\n");
    assert_int_equal(s.sent[0].msg.deadline_ms, 200);
    story_pass(&s, 10);
    story_expect(&s, "reply 10 DEADLINE\n");
    story_pass(&s, 10);
    story_expect(&s, "reply 20 DEADLINE\n");
    answer(&s, 5, 5);
    story_expect(&s, "reply 200 found \"v\"\nreply 30 found \"v\"\n");
    story_end(&s);
}

static void test_a_failure_is_told_to_each(void **state)
{
    struct story s;

    start_hot(&s);
    story_get(&s, 1, LEVEL_QUORUM);
    story_get(&s, 2, LEVEL_QUORUM);
    story_pass(&s, 0);
    forget(&s);
    story_down(&s, 1);
    story_expect(&s, "reply 1 NO_QUORUM\nreply 2 NO_QUORUM\n");
    story_end(&s);
}

static void test_a_question_serves_a_bounded_number_of_gets(void **state)
{
    struct story s;

    start_hot(&s);
    for (uint32_t i = 0; i <= 2 * COALESCE_GETS_MAX; i++)
        story_get(&s, 1, LEVEL_QUORUM);
    story_pass(&s, 0);
    assert_int_equal(s.n_sent, 3);
    story_end(&s);
}

static void test_each_get_of_a_strong_key_whose_slots_differ_goes_to_the_leader(void **state)
{
    struct worker_stats stats;
    struct story s;
    uint32_t n_led = 0;

    story_start(&s, &(struct story_options){.level = LEVEL_STRONG});
    s.kind = BUCKET_STRONG;
    s.bucket = story_order_bucket(&s, BUCKET_CREATE, "strong", 0);
    heat_up(&s);
    for (uint64_t id = 1; id <= 3; id++)
        story_get(&s, id, LEVEL_QUORUM);
    story_pass(&s, 0);
    answer(&s, 5, 6);
    assert_int_equal(count(&s, "reply"), 0);
    worker_stats(s.worker, &stats);
    for (uint32_t i = 0; i < STRONG_WAITS; i++)
        n_led += stats.waits.n_waiting[i];
    assert_int_equal(n_led, 3);
    story_end(&s);
}

static void test_a_hot_key_prefers_no_primary(void **state)
{
    uint32_t n_asked[3] = {0};
    struct story s;

    story_start(&s, &(struct story_options){0});
    heat_up(&s);
    for (uint32_t i = 0; i < 60; i++) {
        story_get(&s, 1, LEVEL_QUORUM);
        story_pass(&s, 1);
        n_asked[s.sent[0].node]++;
        answer(&s, 5, 5);
        forget(&s);
    }
    assert_true(n_asked[1] >= 20 && n_asked[2] >= 20);
    story_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_gets_of_a_batch_ask_once_and_each_is_answered),
        cmocka_unit_test(test_gets_that_share_a_hash_are_refused_one_by_one),
        cmocka_unit_test(test_gets_of_other_keys_ask_at_once),
        cmocka_unit_test(test_a_get_does_not_join_one_that_has_asked_a_slot),
        cmocka_unit_test(test_another_level_asks_by_itself),
        cmocka_unit_test(test_another_sort_key_asks_by_itself),
        cmocka_unit_test(test_each_reply_has_the_connection_and_tag_of_its_reader),
        cmocka_unit_test(test_each_get_keeps_its_deadline),
        cmocka_unit_test(test_a_failure_is_told_to_each),
        cmocka_unit_test(test_a_question_serves_a_bounded_number_of_gets),
        cmocka_unit_test(test_each_get_of_a_strong_key_whose_slots_differ_goes_to_the_leader),
        cmocka_unit_test(test_a_hot_key_prefers_no_primary),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
