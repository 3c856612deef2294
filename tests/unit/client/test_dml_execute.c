/* The quoit_execute functions against a node whose every key has one record. The key says what
 * becomes of its write. */
#include "tests/unit/test.h"

#include <poll.h>

#include "proto/level.h"
#include "tests/unit/client/forked_node.h"
#include "tests/unit/proto/wire_sample.h"

#define NOW_HLC ((uint64_t)1 << 56)
#define OLD_HLC 7u
#define FIRST_VALUE "{\"n\":1}"

static unsigned left = UINT32_MAX; /* allocations until one fails */
static struct quoit_execute_progress rows = {.size = sizeof(rows)};

void *__real_malloc(size_t n);
void *__real_realloc(void *p, size_t n);
void *__real_calloc(size_t n, size_t size);
void *__wrap_malloc(size_t n);
void *__wrap_realloc(void *p, size_t n);
void *__wrap_calloc(size_t n, size_t size);

void *__wrap_malloc(size_t n)
{
    return left-- == 0 ? NULL : __real_malloc(n);
}

void *__wrap_realloc(void *p, size_t n)
{
    return left-- == 0 ? NULL : __real_realloc(p, n);
}

void *__wrap_calloc(size_t n, size_t size)
{
    return left-- == 0 ? NULL : __real_calloc(n, size);
}

static bool is_key(const struct wire_request *req, const char *key)
{
    return slice_equal(req->key.partition, slice_str(key));
}

static void answer_record(struct node *node, const struct wire_request *req,
                          struct wire_response *res)
{
    struct version version = {.hlc = is_key(req, "future") ? 2 * NOW_HLC : OLD_HLC, .actor = 1};
    const char *value = is_key(req, "changed") ? "{\"n\":2}"
                        : is_key(req, "other") ? "{}"
                                               : FIRST_VALUE;

    if (req->op == OP_GET) {
        res->type = RESULT_GET;
        res->u.get =
            (struct wire_get_result){.found = true, .value = slice_str(value), .version = version};
    } else if (req->op == OP_UPDATE) {
        res->type = RESULT_UPDATE;
        res->u.update.done = !is_key(req, "hot");
        *node->n_changes += res->u.update.done && req->u.update.condition == IF_VERSION &&
                            req->u.update.if_version.hlc == version.hlc;
    } else {
        res->type = RESULT_WRITE;
        *node->n_changes +=
            req->op == OP_DELETE && req->u.stamp == (is_key(req, "future") ? 0 : OLD_HLC);
    }
}

static void answer(struct node *node, const struct wire_request *req, struct buf *out)
{
    const struct bucket buckets[] = {{.id = 1, .name = slice_str("default")},
                                     {.id = 7, .name = slice_str("bank"), .kind = BUCKET_STRONG}};
    struct wire_record record = {
        .state = {.kind = STATE_LWW, .version.hlc = OLD_HLC, .value = slice_str(FIRST_VALUE)}};
    struct wire_response res = {.id = req->id, .now = NOW_HLC};
    struct wire_ring ring = *sample_ring_with_buckets();

    ring.level = LEVEL_QUERIES;
    ring.definitions = buckets;
    if (req->op == OP_HELLO) {
        res.type = RESULT_HELLO;
        res.u.hello.protocol = WIRE_PROTOCOL;
    } else if (req->op == OP_RING) {
        res.type = RESULT_RING;
        res.u.ring = &ring;
    } else if (req->op == OP_BUCKET) {
        res.type = RESULT_BUCKET;
        res.u.bucket = (struct wire_bucket_result){
            .epoch = ring.epoch, .buckets = buckets, .n_buckets = ARRAY_LEN(buckets)};
    } else if (req->op == OP_SCAN) {
        record.key.partition = req->u.scan.range.key;
        res.type = RESULT_SCAN;
        res.u.scan = (struct wire_scan_result){.records = &record, .n_records = 1};
    } else if (req->op != OP_GET && is_key(req, "silent")) {
        return;
    } else {
        answer_record(node, req, &res);
    }
    wire_response_pack(&res, out);
}

/* One turn of a program with an event loop of its own. */
static int turn(struct quoit *q, struct quoit_execute *x)
{
    struct pollfd readable = {.fd = quoit_fd(q), .events = POLLIN};
    int e = quoit_execute_write(x, 0, NULL), wait_ms = quoit_wait_ms(q);

    assert_int_equal(quoit_execute_progress(x, &rows), 0);
    assert_int_equal(rows.n_matched, rows.n_changed + rows.n_skipped + rows.n_failed +
                                         rows.n_unknown + rows.n_remaining);
    if (e == QUOIT_NOT_FOUND)
        poll(&readable, 1, wait_ms < 0 || wait_ms > 100 ? 100 : wait_ms);
    return e;
}

static int finish(struct quoit *q, struct quoit_execute *x)
{
    int e;

    while ((e = turn(q, x)) == QUOIT_NOT_FOUND)
        continue;
    assert_int_equal(quoit_execute_write(x, -1, NULL), e);
    quoit_execute_close(x);
    assert_int_equal(quoit_pending(q), 0);
    return e;
}

static struct quoit_execute *open_text(struct quoit *q, const char *text)
{
    struct quoit_execute *x = NULL;

    assert_int_equal(quoit_execute_open(q, text, NULL, NULL, &x, NULL), 0);
    return x;
}

static void an_lww_delete_is_stamped_with_the_version_that_matched(void **state)
{
    const struct node *node = *state;
    struct quoit *q = connect_to(node);

    assert_int_equal(finish(q, open_text(q, "DELETE FROM default WHERE _key IN ('a', 'future')")),
                     0);
    assert_true(rows.n_changed == 2 && *node->n_changes == 2);
    quoit_free(q);
}

static void a_stop_leaves_only_unanswered_writes_unknown(void **state)
{
    struct quoit *q = connect_to(*state);
    struct quoit_execute *x = open_text(q, "DELETE FROM default WHERE _key IN ('a', 'silent')");

    while (turn(q, x) == QUOIT_NOT_FOUND && rows.n_changed == 0)
        continue;
    quoit_execute_stop(x);
    assert_int_equal(finish(q, x), -QUOIT_ERR_UNKNOWN_OUTCOME);
    assert_true(rows.n_changed == 1 && rows.n_unknown == 1);
    x = open_text(q, "DELETE FROM bank WHERE _key = 'a'");
    assert_int_equal(quoit_execute_count(x, -1, NULL), 0);
    quoit_execute_stop(x);
    assert_int_equal(finish(q, x), -QUOIT_ERR_CLOSED);
    assert_int_equal(rows.n_remaining, 1);
    quoit_free(q);
}

static bool has_changed(void *ctx)
{
    return *((const struct node *)ctx)->n_changes > 0;
}

static void a_row_that_always_conflicts_can_be_stopped_or_closed(void **state)
{
    static const char text[] = "DELETE FROM bank WHERE _key IN ('a', 'hot')";
    struct quoit *q = connect_to(*state);
    struct quoit_execute *x = open_text(q, text);

    quoit_stop_when(q, has_changed, *state);
    assert_int_equal(quoit_execute_write(x, -1, NULL), -QUOIT_ERR_CLOSED);
    finish(q, x);
    assert_true(rows.n_changed == 1 && rows.n_remaining == 1);
    quoit_stop_when(q, NULL, NULL);
    x = open_text(q, text);
    while (turn(q, x) == QUOIT_NOT_FOUND && rows.n_changed == 0)
        continue;
    quoit_execute_close(x);
    assert_int_equal(quoit_pending(q), 0);
    assert_int_equal(quoit_get(q, "a", 1, NULL, NULL), 0);
    quoit_free(q);
}

static void counts_stay_true_when_memory_runs_out(void **state)
{
    static const char text[] = "DELETE FROM bank WHERE _key IN ('a', 'changed', 'other') AND n > 0";
    const struct quoit_options fast = {.flags = QUOIT_FAIL_FAST};
    const struct node *node = *state;
    struct quoit *q = connect_to(node);
    bool has_failed = true;

    assert_int_equal(finish(q, open_text(q, text)), 0);
    for (unsigned n = 0; has_failed; n++) {
        struct quoit_execute *x = NULL;
        int e;

        *node->n_changes = 0;
        rows.n_changed = rows.n_unknown = 0;
        left = n;
        e = quoit_execute_open(q, text, NULL, &fast, &x, NULL);
        e = e < 0 ? e : finish(q, x);
        has_failed = left > n;
        left = UINT32_MAX;
        assert_true(e == 0 ? rows.n_changed == 2 && rows.n_skipped == 1 : has_failed);
        assert_in_range(*node->n_changes, rows.n_changed, rows.n_changed + rows.n_unknown);
    }
    quoit_free(q);
}

#define WITH_NODE(test) cmocka_unit_test_setup_teardown(test, start_node, stop_node)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_NODE(an_lww_delete_is_stamped_with_the_version_that_matched),
        WITH_NODE(a_stop_leaves_only_unanswered_writes_unknown),
        WITH_NODE(a_row_that_always_conflicts_can_be_stopped_or_closed),
        WITH_NODE(counts_stay_true_when_memory_runs_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
