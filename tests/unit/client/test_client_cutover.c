/* Stories of a session whose bucket is switched to a copy. */
#include "tests/unit/client/strong_story.h"

#define COPY 9u
#define EPOCH 7u

static struct story story, *const t = &story;

static int send_to(uint32_t bucket, enum wire_op op, const char *key, uint32_t flags)
{
    struct session_request req = {.wire = {.op = op, .key = {bucket, slice_str(key), {0}}},
                                  .timeout_ms = TIMEOUT_MS,
                                  .flags = flags,
                                  .ctx = (void *)(uintptr_t)key};
    int r = session_submit(&t->s, t->now, &req);

    run(t);
    return r;
}

static int send_txn(uint32_t first, uint32_t second)
{
    struct wire_txn_item items[] = {{.key = {first, slice_str("x"), {0}}},
                                    {.key = {second, slice_str("y"), {0}}}};
    struct session_request req = {
        .wire = {.op = OP_TXN, .key = items[0].key, .u.txn = {.items = items, .n_items = 2}},
        .timeout_ms = TIMEOUT_MS,
        .ctx = (void *)(uintptr_t) "txn"};
    int r = session_submit(&t->s, t->now, &req);

    run(t);
    return r;
}

static void switched(const char *key, uint32_t to, enum bucket_kind kind, uint32_t item,
                     uint64_t epoch)
{
    struct wire_error e = {ERR_SWITCHED, slice_str("switched"), false, to, kind, item};

    forget(t);
    reply_to(t, sent_of(t, key), (struct wire_response){.ring_epoch = epoch, .error = e});
    run(t);
}

static int setup(void **state)
{
    begin_strong(t);
    return 0;
}

static int teardown(void **state)
{
    end(t);
    return 0;
}

static void a_request_and_later_ones_go_to_the_copy_by_its_kind(void **state)
{
    send_to(LWW, OP_PUT, "k", 0);
    assert_int_equal(t->request.attempt.id, 0);
    switched("k", COPY, BUCKET_STRONG, 0, EPOCH);
    assert_true(t->request.key.bucket == COPY && t->request.ring_epoch == EPOCH);
    assert_int_not_equal(t->request.attempt.id, 0);
    forget(t);
    answer(t, "k", 0);
    EXPECT(t, "k=OK");
    send_to(LWW, OP_GET, "later", 0);
    assert_true(t->request.key.bucket == COPY && t->request.retired == 0);
}

static void a_strong_write_becomes_a_plain_one(void **state)
{
    send_to(STRONG, OP_PUT, "k", 0);
    switched("k", COPY, BUCKET_LWW, 0, EPOCH);
    assert_true(t->request.key.bucket == COPY && t->request.attempt.id == 0);
    forget(t);
    session_lost(&t->s, t->now, sent_of(t, "k")->conn, "reset");
    EXPECT(t, "k=UNKNOWN_OUTCOME");
}

static void a_write_in_doubt_is_not_sent_to_the_copy(void **state)
{
    send_to(STRONG, OP_PUT, "k", 0);
    shrug(t, "k", 0);
    run(t);
    switched("k", COPY, BUCKET_STRONG, 0, EPOCH);
    EXPECT(t, "k=UNKNOWN_OUTCOME");
    assert_non_null(strstr(t->text, "cut over"));
    send_txn(COPY, COPY);
    shrug(t, "txn", 0);
    run(t);
    switched("txn", COPY + 1, BUCKET_STRONG, 1, EPOCH + 1);
    EXPECT(t, "txn=UNKNOWN_OUTCOME");
}

static void nor_is_one_that_may_be_repeated(void **state)
{
    send_to(LWW, OP_PUT, "k", SESSION_REPEAT);
    forget(t);
    refuse(t, "k", ERR_UNKNOWN_OUTCOME, 0);
    await(t);
    switched("k", COPY, BUCKET_LWW, 0, EPOCH);
    EXPECT(t, "k=UNKNOWN_OUTCOME");
}

static void only_the_refused_bucket_of_a_transaction_changes(void **state)
{
    send_txn(COPY + 1, STRONG);
    switched("txn", COPY, BUCKET_STRONG, 2, EPOCH);
    assert_int_equal(t->request.u.txn.items[0].key.bucket, COPY + 1);
    assert_int_equal(t->request.u.txn.items[1].key.bucket, COPY);
}

static void a_step_of_a_range_delete_stays_with_its_bucket(void **state)
{
    send_to(LWW, OP_DELETE, "k", SESSION_FIXED);
    switched("k", COPY, BUCKET_LWW, 0, EPOCH);
    EXPECT(t, "k=SWITCHED");
    send_to(LWW, OP_DELETE, "k", SESSION_FIXED);
    assert_int_equal(t->request.key.bucket, LWW);
}

static void the_retired_bucket_itself_is_named_and_never_left(void **state)
{
    send_to(LWW, OP_GET, "k", 0);
    switched("k", COPY, BUCKET_LWW, 0, EPOCH);
    send_to(LWW | BUCKET_ITSELF, OP_PUT, "own", 0);
    assert_true(t->request.key.bucket == LWW && t->request.retired == LWW);
    switched("own", 0, BUCKET_LWW, 0, EPOCH + 1);
    EXPECT(t, "own=SWITCHED");
    assert_int_equal(send_txn(STRONG | BUCKET_ITSELF, STRONG), -ERR_BAD_REQUEST);
    assert_int_equal(send_txn(STRONG | BUCKET_ITSELF, COPY | BUCKET_ITSELF), -ERR_BAD_REQUEST);
    assert_int_equal(send_txn(LWW, STRONG | BUCKET_ITSELF), 0);
    assert_true(t->request.u.txn.items[0].key.bucket == COPY && t->request.retired == STRONG);
}

static void ids_follow_a_switch_back_and_older_news_is_ignored(void **state)
{
    send_to(LWW, OP_GET, "slow", 0);
    send_to(LWW, OP_GET, "k", 0);
    switched("k", COPY, BUCKET_LWW, 0, EPOCH);
    switched("k", LWW, BUCKET_LWW, 0, EPOCH + 4);
    assert_int_equal(t->request.key.bucket, LWW);
    switched("slow", COPY, BUCKET_LWW, 0, EPOCH);
    assert_int_equal(t->request.key.bucket, LWW);
    assert_int_equal(bucket_cache_follow(&t->s.bucket_cache, COPY), LWW);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_request_and_later_ones_go_to_the_copy_by_its_kind),
        TEST(a_strong_write_becomes_a_plain_one),
        TEST(a_write_in_doubt_is_not_sent_to_the_copy),
        TEST(nor_is_one_that_may_be_repeated),
        TEST(only_the_refused_bucket_of_a_transaction_changes),
        TEST(a_step_of_a_range_delete_stays_with_its_bucket),
        TEST(the_retired_bucket_itself_is_named_and_never_left),
        TEST(ids_follow_a_switch_back_and_older_news_is_ignored),
    };

    return cmocka_run_group_tests_name("client_cutover", tests, NULL, NULL);
}
