/* Catch-ups, changes and journals on the wire: their own fields arrive, and what is refused. */
#include "tests/unit/proto/wire_sample.h"
#include "tests/unit/test.h"

static struct buf out;
static struct arena arena;
static struct wire_request requests[SAMPLE_FEED_REQUESTS], request;

static int set_up(void **state)
{
    arena_init(&arena, 0);
    sample_feed_requests(requests);
    return 0;
}

static int tear_down(void **state)
{
    arena_deinit(&arena);
    buf_deinit(&out);
    return 0;
}

static struct buf *fresh(void)
{
    out.len = 0;
    arena_reset(&arena, WIRE_ARENA_BUDGET_RING);
    return &out;
}

static struct slice body(void)
{
    return slice_of(out.data + LIMIT_FRAME_HEADER_BYTES, out.len - LIMIT_FRAME_HEADER_BYTES);
}

static int send_request(struct wire_request msg)
{
    assert_int_equal(wire_request_pack(&msg, fresh()), 0);
    return wire_request_unpack(body(), &arena, &request);
}

#define assert_same(a, b, field) assert_memory_equal(&(a)->field, &(b)->field, sizeof((a)->field))
#define assert_same_slice(a, b, field) assert_true(slice_equal((a)->field, (b)->field))
#define assert_same_list(a, b, field, n)                                                           \
    do {                                                                                           \
        assert_int_equal((a)->n, (b)->n);                                                          \
        assert_memory_equal((a)->field, (b)->field, (a)->n * sizeof *(a)->field);                  \
    } while (0)

static void assert_changes(const struct wire_changes_request *a,
                           const struct wire_changes_request *b)
{
    assert_same(a, b, bucket);
    assert_same(a, b, feed);
    assert_same(a, b, node);
    assert_same(a, b, journal);
    assert_same(a, b, wait_ms);
    assert_same(a, b, keys_only);
    assert_same(a, b, position);
    assert_same_slice(a, b, range.prefix);
    assert_same_slice(a, b, range.from);
    assert_same_slice(a, b, range.to);
    assert_same_slice(a, b, key_start);
    assert_same_slice(a, b, key_end);
    assert_same_list(a, b, partitions, n_partitions);
    assert_same_list(a, b, ahead, n_partitions);
    assert_int_equal(a->n_bounds, b->n_bounds);
    for (size_t i = 0; i < a->n_bounds; i++)
        assert_same_slice(a, b, bounds[i]);
}

static void requests_arrive_whole(void **state)
{
    const struct wire_since *sent = requests[0].u.scan.since, *got;

    assert_int_equal(send_request(requests[0]), 0);
    got = request.u.scan.since;
    assert_same(sent, got, feed);
    assert_same(sent, got, epoch);
    assert_same(sent, got, time);
    assert_same(sent, got, area);
    assert_same(sent, got, node);
    assert_same(sent, got, replica);
    assert_same(sent, got, timeline);
    assert_true(got->lists && got->deletes && got->probes);
    assert_int_equal(send_request(requests[1]), 0);
    assert_null(request.u.scan.select);
    assert_non_null(request.u.scan.since);
    assert_int_equal(send_request(requests[2]), 0);
    assert_changes(requests[2].u.changes, request.u.changes);
}

static void responses_arrive_whole(void **state)
{
    struct wire_response sent[SAMPLE_FEED_RESPONSES] = {0}, got;

    sample_feed_responses(sent);
    assert_int_equal(wire_response_pack(&sent[0], fresh()), 0);
    assert_int_equal(wire_response_unpack(body(), &arena, &got), 0);
    assert_false(got.u.scan.records[0].state.deleted);
    assert_true(got.u.scan.records[1].state.deleted);
    assert_same(sent[0].u.scan.source, got.u.scan.source, partition);
    assert_same(sent[0].u.scan.source, got.u.scan.source, area);
    assert_same_slice(sent[0].u.scan.source, got.u.scan.source, low);
    assert_same_slice(sent[0].u.scan.source, got.u.scan.source, high);
    assert_same(sent[0].u.scan.source, got.u.scan.source, node);
    assert_same(sent[0].u.scan.source, got.u.scan.source, journal);
    assert_same(sent[0].u.scan.source, got.u.scan.source, position);
    assert_same(sent[0].u.scan.source, got.u.scan.source, tenure);
    assert_same(sent[0].u.scan.source, got.u.scan.source, settled);
    assert_same(sent[0].u.scan.source, got.u.scan.source, kept);
    assert_same(sent[0].u.scan.source, got.u.scan.source, timeline);
    assert_true(got.u.scan.source->from_watermark);
    assert_int_equal(wire_response_pack(&sent[1], fresh()), 0);
    assert_int_equal(wire_response_unpack(body(), &arena, &got), 0);
    assert_true(got.u.changes.at_end && got.u.changes.records[1].state.deleted);
    assert_same(&sent[1].u.changes, &got.u.changes, position);
    assert_same_list(&sent[1].u.changes, &got.u.changes, lost, n_lost);
    assert_same_list(&sent[1].u.changes, &got.u.changes, risen, n_risen);
    assert_same_list(&sent[1].u.changes, &got.u.changes, settled, n_risen);
    assert_int_equal(got.u.changes.n_advances, 1);
    assert_same(&sent[1].u.changes, &got.u.changes, advances[0].span);
    assert_same(&sent[1].u.changes, &got.u.changes, advances[0].timeline);
}

static struct wire_peer send_peer(const struct wire_peer *msg)
{
    struct wire_peer got;

    assert_int_equal(wire_peer_pack(msg, fresh()), 0);
    assert_int_equal(wire_peer_unpack(body(), &arena, &got), 0);
    return got;
}

static void messages_between_nodes_arrive_whole(void **state)
{
    struct wire_peer sent[SAMPLE_FEED_PEERS] = {0}, got;
    const struct wire_journal_reply *told = &sent[3].u.journal_reply;

    sample_feed_peers(sent);
    got = send_peer(&sent[0]);
    assert_same(&sent[0], &got, u.scan.feed);
    assert_same(&sent[0], &got, u.scan.since);
    assert_true(got.u.scan.probes);
    got = send_peer(&sent[1]);
    assert_same(&sent[1], &got, u.scan_reply.place);
    got = send_peer(&sent[2]);
    assert_changes(sent[2].u.journal.changes, got.u.journal.changes);
    assert_same_slice(&sent[2], &got, u.journal.only);
    got = send_peer(&sent[3]);
    assert_same(told, &got.u.journal_reply, position);
    assert_same(told, &got.u.journal_reply, at_end);
    assert_same_list(told, &got.u.journal_reply, lost, n_lost);
    assert_int_equal(got.u.journal_reply.n_noted, told->n_noted);
    for (size_t i = 0; i < told->n_noted; i++) {
        assert_same(told, &got.u.journal_reply, noted[i].at);
        assert_same(told, &got.u.journal_reply, noted[i].span);
        assert_same(told, &got.u.journal_reply, noted[i].incarnation);
        assert_same(told, &got.u.journal_reply, noted[i].settled);
        assert_same(told, &got.u.journal_reply, noted[i].timeline);
        assert_same_slice(told, &got.u.journal_reply, noted[i].key.partition);
        assert_same_slice(told, &got.u.journal_reply, noted[i].key.sort);
    }
}

static void assert_wrong(struct wire_request msg, const char *word)
{
    assert_int_equal(send_request(msg), -ERR_BAD_REQUEST);
    assert_non_null(strstr(request.wrong, word));
}

static void a_catch_up_that_could_miss_a_change_is_refused(void **state)
{
    struct wire_request msg = requests[1];
    struct wire_since since = *msg.u.scan.since;

    msg.level = LEVEL_ONE;
    assert_wrong(msg, "quorum");
    msg = requests[1];
    msg.u.scan.range.reverse = true;
    assert_wrong(msg, "reverse");
    msg = requests[1];
    msg.u.scan.gives = GIVES_COUNT;
    assert_wrong(msg, "count");
    msg = requests[1];
    since.feed = 0;
    msg.u.scan.since = &since;
    assert_wrong(msg, "feed");
}

static void changes_with_spans_that_do_not_fit_are_refused(void **state)
{
    struct wire_changes_request changes = *requests[2].u.changes;
    struct wire_request msg = {.op = OP_CHANGES, .u.changes = &changes};

    changes.n_bounds--;
    assert_wrong(msg, "two bounds");
    changes = *requests[2].u.changes;
    changes.bucket = 7;
    assert_wrong(msg, "two bounds");
    changes = *requests[2].u.changes;
    changes.partitions = (const uint32_t[]){3, 2, 4};
    assert_wrong(msg, "ascending");
    changes.partitions = (const uint32_t[]){2, 2, 3};
    changes.bounds = (const struct slice[6]){{0}, slice_str("n"), slice_str("g")};
    assert_wrong(msg, "overlap");
    changes.bounds = (const struct slice[6]){{0}};
    assert_wrong(msg, "overlap");
    changes.n_partitions = changes.n_bounds = 0;
    assert_wrong(msg, "partitions");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_arrive_whole),
        cmocka_unit_test(responses_arrive_whole),
        cmocka_unit_test(messages_between_nodes_arrive_whole),
        cmocka_unit_test(a_catch_up_that_could_miss_a_change_is_refused),
        cmocka_unit_test(changes_with_spans_that_do_not_fit_are_refused),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
