/* test_batch_strong: writes of strong keys in batches. Node a leads, and knows the keys 0 to 3. */
#include "tests/unit/core/strong_scene.h"

#define KEYS 4u
#define TWIN_ROUNDS 300u

static struct strong_scene *s;

static struct strong_scene *scene_new(bool batches)
{
    struct strong_scene *made =
        strong_scene_new(&(struct cluster_options){.batches = batches, .never_compares = true});

    for (uint32_t key = 0; key < KEYS; key++)
        strong_do(made, made->a, strong_add(made, key, 10));
    strong_count(made);
    return made;
}

static int begin(void **state)
{
    s = scene_new(true);
    return 0;
}

static int end(void **state)
{
    strong_scene_free(s);
    return 0;
}

/* Its answer comes in c->beside[number]. Delivers no message. */
static void send_request(uint32_t number, struct wire_request r)
{
    cluster_request_beside(s->c, s->a, number, &r);
}

static const struct cluster_answer *answer_of(uint32_t number)
{
    for (uint32_t ms = 0; !s->c->beside[number].done && ms < 10000; ms += CLUSTER_TICK_MS)
        cluster_pass(s->c, CLUSTER_TICK_MS);
    assert_true(s->c->beside[number].done);
    return &s->c->beside[number];
}

/* Requests that have ended in a batch of a. */
static uint64_t n_batched(void)
{
    struct worker_stats stats = strong_stats_of(s, s->a);

    return stats.n_in_batch - stats.n_handed_over;
}

static void puts_adds_and_swaps_share_a_batch(void **state)
{
    uint64_t before = n_batched();

    s->c->is_gathering = true;
    send_request(0, strong_add(s, 0, 5));
    send_request(1, strong_swap(s, 1, "10", "swapped"));
    send_request(2, strong_put(s, 2, NULL));
    send_request(3, strong_put(s, 9, "blind"));
    cluster_send_batches(s->c, s->a);
    cluster_settle(s->c);
    assert_int_equal(n_batched(), before + 4);
    assert_string_equal(strong_cost(s), "put 8");
    assert_string_equal(answer_of(0)->value, "15");
    assert_true(answer_of(1)->applied && answer_of(2)->found);
    assert_string_equal(strong_held(s, 1), "swapped swapped swapped");
    assert_string_equal(strong_held(s, 9), "blind blind blind");
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "16");
    assert_string_equal(strong_do(s, s->a, strong_add(s, 2, 1)).value, "1");
}

static void a_blind_put_replaces_what_the_leader_knows(void **state)
{
    strong_do(s, s->a, strong_put(s, 0, "70"));
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "71");
}

static void a_request_that_needs_more_than_a_round_is_an_operation(void **state)
{
    uint64_t before = n_batched();

    assert_false(strong_do(s, s->a, strong_swap(s, 0, "other", "no")).applied);
    assert_string_equal(strong_cost(s), "question 2");
    assert_string_equal(strong_do(s, s->a, strong_add(s, 8, 1)).value, "1");
    assert_int_equal(n_batched(), before);
}

static void a_write_at_one_waits_for_a_majority(void **state)
{
    struct wire_request put = strong_put(s, 0, "new");

    put.level = LEVEL_ONE;
    strong_hold(s, PEER_PUT, s->a, ANY);
    send_request(0, put);
    cluster_settle(s->c);
    assert_false(s->c->beside[0].done);
    strong_mend(s);
    cluster_release(s->c);
    assert_int_equal(answer_of(0)->replicas, 2);
}

static void a_second_request_queues_behind_the_batched_write(void **state)
{
    strong_hold(s, PEER_PUT_REPLY, ANY, s->a);
    send_request(0, strong_add(s, 0, 1));
    cluster_settle(s->c);
    send_request(1, strong_add(s, 0, 1));
    cluster_settle(s->c);
    assert_string_equal(strong_cost(s), "put 2");
    strong_mend(s);
    cluster_release(s->c);
    assert_string_equal(answer_of(0)->value, "11");
    assert_string_equal(answer_of(1)->value, "12");
}

static void a_forwarded_request_takes_an_unsent_write_out_of_its_batch(void **state)
{
    struct wire_request second = strong_add(s, 0, 1);

    s->c->is_gathering = true;
    send_request(0, strong_add(s, 0, 1));
    send_request(1, strong_add(s, 1, 1));
    cluster_request_beside(s->c, s->b, 2, &second);
    cluster_settle(s->c);
    cluster_send_batches(s->c, s->a);
    cluster_settle(s->c);
    assert_string_equal(answer_of(0)->value, "11");
    assert_string_equal(answer_of(1)->value, "11");
    assert_string_equal(answer_of(2)->value, "12");
    assert_string_equal(strong_cost(s), "lead 1 put 6");
}

static void a_write_is_not_sent_after_its_term_has_ended(void **state)
{
    struct version old = strong_record(s, s->a, 0).version;

    s->c->is_gathering = true;
    send_request(0, strong_add(s, 0, 1));
    assert_int_equal(strong_promise(s, s->a, strong_now(s) + 1), 0);
    cluster_send_batches(s->c, s->a);
    assert_int_equal(s->c->n_sent[PEER_PUT], 0);
    assert_string_equal(answer_of(0)->value, "11");
    assert_true(strong_record(s, s->b, 0).version.hlc > old.hlc);
}

static void a_refused_write_is_applied_once_in_the_next_term(void **state)
{
    uint64_t term = strong_now(s) + 1;

    assert_int_equal(strong_promise(s, s->b, term), 0);
    assert_int_equal(strong_promise(s, s->z, term), 0);
    send_request(0, strong_add(s, 0, 1));
    assert_string_equal(answer_of(0)->value, "11");
    assert_string_equal(strong_read(s, s->b, 0), "11");
}

static void a_write_that_only_the_leader_holds_has_an_unknown_outcome(void **state)
{
    assert_int_equal(strong_strand(s, s->a, strong_add(s, 0, 1)).error, ERR_UNKNOWN_OUTCOME);
    assert_true(strong_stats_of(s, s->a).n_handed_over > 0);
}

static void a_retry_in_doubt_is_not_applied_again(void **state)
{
    struct wire_request add = strong_add(s, 0, 1);

    add.attempt = (struct wire_attempt){.id = 7, .mark = strong_now(s)};
    assert_string_equal(strong_do(s, s->a, add).value, "11");
    add.attempt.doubt_first = add.attempt.doubt_last = add.attempt.mark;
    cluster_pass(s->c, 100);
    add.attempt.mark = strong_now(s) + version_hlc_from_ms(100);
    assert_string_equal(strong_do(s, s->a, add).value, "11");
}

static void an_attempt_below_the_term_is_refused(void **state)
{
    struct wire_request add = strong_add(s, 0, 1);

    add.attempt = (struct wire_attempt){.id = 7, .mark = 1};
    assert_int_equal(strong_ask(s, s->a, add).error, ERR_TERM);
}

static void a_former_leader_forwards_although_it_has_its_term(void **state)
{
    s->c->cut[s->a] = true;
    cluster_tell_link(s->c, s->b, s->a, false);
    strong_do(s, s->b, strong_put(s, 0, "by b"));
    s->c->cut[s->a] = false;
    cluster_tell_link(s->c, s->b, s->a, true);
    strong_count(s);
    strong_do(s, s->b, strong_put(s, 0, "by a"));
    assert_int_equal(s->c->n_sent[PEER_LEAD], 1);
}

/* ---- twins --------------------------------------------------------------------------------- */

static struct wire_request draw_request(struct test_random *random)
{
    static const char *const values[] = {"1", "2", "10", "text", NULL};
    uint32_t key = (uint32_t)test_random_below(random, KEYS + 1),
             what = (uint32_t)test_random_below(random, 4);
    const char *value = values[test_random_below(random, ARRAY_LEN(values))];

    if (what == 0)
        return strong_put(s, key, value);
    return what == 1 ? strong_swap(s, key, value, "2") : strong_add(s, key, 1);
}

/* One wake-up's writes, perhaps while a replica is silent. Returns their answers. */
static void play_round(struct test_random random, char *told, size_t told_bytes)
{
    uint32_t n = 1 + (uint32_t)test_random_below(&random, CLUSTER_BESIDE_MAX);

    s->c->cut[s->z] = test_random_below(&random, 4) == 0;
    s->c->is_gathering = true;
    for (uint32_t i = 0; i < n; i++)
        send_request(i, draw_request(&random));
    cluster_send_batches(s->c, s->a);
    cluster_settle(s->c);
    told[0] = '\0';
    for (uint32_t i = 0; i < n; i++) {
        const struct cluster_answer *a = answer_of(i);

        test_note(told, told_bytes, "%d %d %d %s; ", a->error, a->applied, a->found, a->value);
    }
}

static void the_answers_are_those_of_operations(void **state)
{
    struct strong_scene *twins[] = {scene_new(false), s};
    char told[2][64 * CLUSTER_BESIDE_MAX];

    for (uint64_t round = 1; round <= TWIN_ROUNDS; round++) {
        for (size_t i = 0; i < 2; i++) {
            s = twins[i];
            play_round((struct test_random){round}, told[i], sizeof(told[i]));
        }
        assert_string_equal(told[0], told[1]);
    }
    assert_true(n_batched() > TWIN_ROUNDS / 4);
    strong_scene_free(twins[0]);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(puts_adds_and_swaps_share_a_batch),
        TEST(a_blind_put_replaces_what_the_leader_knows),
        TEST(a_request_that_needs_more_than_a_round_is_an_operation),
        TEST(a_write_at_one_waits_for_a_majority),
        TEST(a_second_request_queues_behind_the_batched_write),
        TEST(a_forwarded_request_takes_an_unsent_write_out_of_its_batch),
        TEST(a_write_is_not_sent_after_its_term_has_ended),
        TEST(a_refused_write_is_applied_once_in_the_next_term),
        TEST(a_write_that_only_the_leader_holds_has_an_unknown_outcome),
        TEST(a_retry_in_doubt_is_not_applied_again),
        TEST(an_attempt_below_the_term_is_refused),
        TEST(a_former_leader_forwards_although_it_has_its_term),
        TEST(the_answers_are_those_of_operations),
    };

    return cmocka_run_group_tests_name("batch_strong", tests, NULL, NULL);
}
