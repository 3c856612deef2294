/* What calls of the library take, in memory and system calls; and calls while memory runs out: each
 * allocation fails in turn. */
#include "tests/unit/test.h"

#include <arpa/inet.h>
#include <malloc.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/library/session/buffer_pool.h"
#include "proto/api/quoit.h"
#include "proto/wire/frame.h"
#include "proto/wire/wire.h"
#include "tests/unit/client/forked_node.h"
#include "tests/unit/client/nobody.h"
#include "tests/unit/proto/wire_sample.h"

#define LARGE (1u << 20)

static unsigned left = UINT32_MAX; /* allocations until one fails */
static unsigned n_large;           /* allocations of LARGE bytes or more */
static uint8_t large[LARGE];       /* the value of every key but "small" */

void *__real_malloc(size_t n);
void *__real_realloc(void *p, size_t n);
void *__real_calloc(size_t n, size_t size);
void *__wrap_malloc(size_t n);
void *__wrap_realloc(void *p, size_t n);
void *__wrap_calloc(size_t n, size_t size);

void *__wrap_malloc(size_t n)
{
    n_large += n >= LARGE;
    return left-- == 0 ? NULL : __real_malloc(n);
}

void *__wrap_realloc(void *p, size_t n)
{
    n_large += n >= LARGE;
    return left-- == 0 ? NULL : __real_realloc(p, n);
}

void *__wrap_calloc(size_t n, size_t size)
{
    return left-- == 0 ? NULL : __real_calloc(n, size);
}

static void a_call_that_lacks_memory_says_so(void **state)
{
    struct quoit_options fast = {.flags = QUOIT_FAIL_FAST};
    struct quoit_config config;
    struct quoit_result r;
    struct quoit *q;
    bool failed = true;
    char address[NOBODY_BYTES];
    int nobody = nobody_open(address);

    quoit_config_init(&config);
    config.endpoints = address;
    for (unsigned n = 0; failed; n++) {
        assert_int_equal(quoit_new(&config, &q), 0);
        left = n;
        assert_true(quoit_ping(q, &fast, &r) < 0);
        failed = left > n;
        left = UINT32_MAX;
        if (r.code == -QUOIT_ERR_NO_MEMORY)
            assert_string_equal(r.text, quoit_error_text(r.code));
        quoit_free(q);
    }
    close(nobody);
}

/* ---- a node that does whatever it reads, in a process of its own ------------------------- */

#define NOW_HLC ((uint64_t)1 << 56)

/* Each key has an old record and one that was written just now. The key "future" has a third. */
static void answer_range(const struct wire_scan_request *scan, struct wire_response *res)
{
    static const uint64_t hlcs[] = {1, NOW_HLC, 2 * NOW_HLC};
    static struct wire_record records[ARRAY_LEN(hlcs)];
    uint32_t n = slice_equal(scan->range.key, slice_str("future")) ? 3 : 2;

    for (size_t i = 0; i < n; i++)
        records[i] = (struct wire_record){
            .key = {.partition = scan->range.key, .sort = slice_of(&"abc"[i], 1)},
            .state = {.kind = STATE_LWW, .version.hlc = hlcs[i]}};
    res->type = RESULT_SCAN;
    res->now = NOW_HLC;
    if (scan->gives == GIVES_COUNT)
        res->u.scan = (struct wire_scan_result){.count = n};
    else
        res->u.scan = (struct wire_scan_result){.records = records, .n_records = n};
}

static void answer(struct node *node, const struct wire_request *req, struct buf *out)
{
    static const struct wire_plan_result plan = {.epoch = 2, .job = 1};
    static const struct wire_node_levels nodes[] = {{.least = 1, .most = 2}};
    static const struct wire_upgrade_result upgrade = {2, 2, nodes, 1};
    struct wire_response res = {.id = req->id, .type = RESULT_WRITE};

    if (req->op == OP_DELETE && req->u.stamp != NOW_HLC - 1) /* is never answered */
        return;
    if (req->op == OP_SCAN)
        answer_range(&req->u.scan, &res);
    if (req->op == OP_HELLO) {
        res.type = RESULT_HELLO;
        res.u.hello.protocol = WIRE_PROTOCOL;
    } else if (req->op == OP_GET) {
        res.type = RESULT_GET;
        res.u.get = (struct wire_get_result){.found = true, .value = slice_of(large, LARGE)};
        if (slice_equal(req->key.partition, slice_str("small")))
            res.u.get.value.len = 1;
    } else if (req->op == OP_PUT) {
        res.u.write.replicas = slice_equal(req->value, slice_of(large, LARGE));
    } else if (req->op == OP_UPDATE) {
        res.type = RESULT_UPDATE;
        res.u.update = (struct wire_update_result){.done = true, .value = slice_str("-7")};
    } else if (req->op == OP_PLAN) {
        res.type = RESULT_PLAN;
        res.u.plan = &plan;
    } else if (req->op == OP_UPGRADE) {
        res.type = RESULT_UPGRADE;
        res.u.upgrade = &upgrade;
    }
    if (req->op == OP_RING) {
        res.type = RESULT_RING;
        res.u.ring = sample_ring(LIMIT_PARTITIONS_MIN, 3, 3);
    }
    *node->n_changes +=
        req->op == OP_PUT || req->op == OP_UPDATE || req->op == OP_PLAN || req->op == OP_UPGRADE;
    wire_response_pack(&res, out);
}

static unsigned changes_so_far(const struct node *node)
{
    struct quoit *q = connect_to(node);

    assert_int_equal(quoit_get(q, "k", 1, NULL, NULL), 0);
    quoit_free(q);
    return *node->n_changes;
}

static void put_twice_in_one_call(struct quoit *q, const struct quoit_options *options,
                                  struct quoit_result *ret)
{
    static const struct quoit_record twice[] = {{.key = "k", .key_len = 1},
                                                {.key = "k", .key_len = 1}};
    struct quoit_many many = {.size = sizeof(many)};
    int r = quoit_put_many(q, twice, 2, options, &many);

    *ret = r < 0 ? (struct quoit_result){.code = r, .text = many.text} : many.results[0];
}

/* NO_MEMORY says that nothing was written. */
static void what_was_done_is_not_denied_for_lack_of_memory(void **state)
{
    static const struct quoit_change add = {.kind = QUOIT_CHANGE_ADD, .node = "n4"};
    struct quoit_options fast = {.flags = QUOIT_FAIL_FAST};
    struct quoit_upgrade told = {sizeof(told)};
    struct node *node = *state;
    struct quoit_result r;
    bool failed = true;

    for (unsigned n = 0; failed; n++) {
        failed = false;
        for (int what = 0; what < 5; what++) {
            unsigned before = changes_so_far(node);
            struct quoit *q = connect_to(node);

            left = n;
            if (what == 1)
                quoit_plan(q, &add, 1, 1, &fast, &r);
            else if (what == 2)
                quoit_upgrade(q, 2, &told, &fast, &r);
            else if (what == 3)
                put_twice_in_one_call(q, &fast, &r);
            else if (what == 4)
                quoit_add(q, "k", 1, 1, NULL, &fast, &r);
            else
                quoit_put(q, "k", 1, "v", 1, &fast, &r);
            failed |= left > n;
            left = UINT32_MAX;
            assert_null(strstr(r.text, "no quoit node"));
            quoit_free(q);
            if (r.code != 0 && r.code != -QUOIT_ERR_UNKNOWN_OUTCOME)
                assert_int_equal(changes_so_far(node), before);
        }
    }
}

static void a_ring_that_memory_lacks_for_makes_sense(void **state)
{
    struct quoit_options fast = {.flags = QUOIT_FAIL_FAST};
    struct quoit_result r;
    bool failed = true;

    for (unsigned n = 0; failed; n++) {
        struct quoit *q = connect_to(*state);

        left = n;
        quoit_ring(q, &fast, &r);
        failed = left > n;
        left = UINT32_MAX;
        assert_int_not_equal(r.code, -QUOIT_ERR_BAD_REQUEST);
        quoit_free(q);
    }
    assert_int_equal(r.code, 0);
}

static size_t allocated(void)
{
    struct mallinfo2 m = mallinfo2();

    return m.uordblks + m.hblkhd;
}

static void many_keys_do_not_take_a_time_out_each(void **state)
{
    static struct quoit_record records[QUOIT_MANY_MAX];
    struct quoit_options brief = {.timeout_ms = 100};
    struct quoit_many many = {.size = sizeof(many)};
    struct quoit *q = connect_to(*state);
    const struct quoit_result *last;

    assert_int_equal(quoit_put(q, "k", 1, "v", 1, NULL, NULL), 0);
    for (size_t i = 0; i < QUOIT_MANY_MAX; i++)
        records[i] = (struct quoit_record){.key = "k", .key_len = 1};
    assert_int_equal(quoit_del_many(q, records, QUOIT_MANY_MAX, &brief, &many), QUOIT_MANY_MAX);
    last = &many.results[QUOIT_MANY_MAX - 1];
    assert_int_equal(last->attempts, 0);
    /* UNREACHABLE if the library has given up the silent connection, and has no new one yet */
    assert_true(strstr(last->text, "not sent, because") || last->code == -QUOIT_ERR_UNREACHABLE);
    quoit_free(q);
}

static void a_large_value_is_not_kept_for_good(void **state)
{
    struct quoit *q = connect_to(*state);
    size_t before;

    assert_int_equal(quoit_put(q, "k", 1, "v", 1, NULL, NULL), 0);
    before = allocated();
    assert_int_equal(quoit_get(q, "k", 1, NULL, NULL), 0);
    assert_int_equal(quoit_put(q, "k", 1, "v", 1, NULL, NULL), 0);
    assert_true(allocated() < before + LARGE / 2);
    quoit_free(q);
}

static void a_blocking_call_has_a_large_value_in_one_buffer(void **state)
{
    struct quoit *q = connect_to(*state);
    struct quoit_result r;

    n_large = 0;
    assert_int_equal(quoit_get(q, "k", 1, NULL, &r), 0);
    assert_int_equal(r.value_len, LARGE);
    assert_memory_equal(r.value, large, LARGE);
    assert_int_equal(n_large, 1);
    assert_int_equal(quoit_put(q, "k", 1, r.value, r.value_len, NULL, &r), 0);
    assert_int_equal(r.replicas, 1); /* the node got these bytes */
    assert_int_equal(n_large, 2);
    quoit_free(q);
}

static void spoil(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    memset(ctx, 0, LARGE);
}

/* The first put fills the connection, so the second is packed only after the first's callback. */
static void a_callback_cannot_change_the_value_of_a_blocking_put(void **state)
{
    static uint8_t value[LARGE];
    struct quoit *q = connect_to(*state);
    struct quoit_result r;

    memcpy(value, large, LARGE);
    assert_int_equal(quoit_put_async(q, "k", 1, value, LARGE, NULL, spoil, value), 0);
    assert_int_equal(quoit_put(q, "k", 1, value, LARGE, NULL, &r), 0);
    assert_int_equal(r.replicas, 1);
    quoit_free(q);
}

static void get_again(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    unsigned *n_left = ctx;

    assert_int_equal(r->value_len, LARGE);
    assert_memory_equal(r->value, large, LARGE);
    if (*n_left > 0 && quoit_get_async(q, "k", 1, NULL, get_again, n_left) == 0)
        --*n_left;
}

static void a_blocking_get_leaves_the_replies_behind_its_own(void **state)
{
    struct quoit *q = connect_to(*state);
    struct quoit_result r;
    unsigned n_left = 4;

    assert_int_equal(quoit_get_async(q, "k", 1, NULL, get_again, &n_left), 0);
    while (n_left > 0) {
        assert_int_equal(quoit_get(q, "k", 1, NULL, &r), 0);
        assert_int_equal(r.attempts, 1);
        assert_memory_equal(r.value, large, LARGE);
    }
    while (quoit_pending(q) > 0)
        quoit_poll(q, -1);
    quoit_free(q);
}

static void a_busy_handle_uses_a_large_buffer_again_and_an_idle_one_frees_it(void **state)
{
    struct quoit *q = connect_to(*state);
    unsigned n_left = 16;
    size_t before;

    assert_int_equal(quoit_put(q, "k", 1, "v", 1, NULL, NULL), 0);
    before = allocated();
    n_large = 0;
    assert_int_equal(quoit_get_async(q, "k", 1, NULL, get_again, &n_left), 0);
    while (quoit_pending(q) > 0)
        quoit_poll(q, -1);
    assert_int_equal(n_left, 0);
    assert_in_range(n_large, 1, 8); /* one, and another each time that the timer has fired */
    assert_true(allocated() < before + LARGE / 2);
    quoit_free(q);
}

static void spares_are_bounded_and_keep_the_bytes_that_move_in(void **state)
{
    static const size_t sizes[] = {BUFFER_POOL_LARGE_BYTES, (size_t)3 * LARGE};
    struct buffer_pool s = {0};
    struct buf b = {0};

    for (size_t k = 0; k < ARRAY_LEN(sizes); k++) {
        buffer_pool_free_all(&s);
        for (size_t i = 0; i <= BUFFER_POOL_MAX; i++) {
            assert_int_equal(buf_reserve(&b, sizes[k]), 0);
            buffer_pool_release(&s, &b);
            assert_null(b.data);
        }
        assert_int_equal(s.n, k == 0 ? BUFFER_POOL_MAX : BUFFER_POOL_BYTES_MAX / sizes[k]);
    }
    n_large = 0;
    assert_int_equal(buf_append(&b, "head", 4), 0);
    assert_int_equal(buffer_pool_reserve(&s, &b, LARGE), 0);
    assert_int_equal(n_large, 0);
    assert_int_equal(buffer_pool_reserve(&s, &b, b.cap), 0); /* more than any pooled buffer has */
    assert_int_equal(n_large, 1);
    assert_true(slice_equal(buf_slice(&b), slice_str("head")));
    buf_deinit(&b);
    buffer_pool_free_all(&s);
}

#define NOT_TRACED 77 /* exit code: the system does not allow it */

static void get_traced(const struct node *node)
{
    struct quoit *q = connect_to(node);
    int r = 0;

    if (ptrace(PTRACE_TRACEME, 0, NULL, NULL) < 0)
        _exit(NOT_TRACED);
    raise(SIGSTOP);
    for (int i = 0; i < 200 && r == 0; i++)
        r = quoit_get(q, "small", 5, NULL, NULL);
    _exit(r != 0);
}

/* The fewest system calls from one write to the next count: after a pause of a millisecond the
 * library looks at its sockets first. Reading the clock is no system call on most machines. */
static void a_blocking_get_is_one_write_one_wait_and_one_read(void **state)
{
    struct __ptrace_syscall_info call;
    unsigned n = 100, fewest = n;
    pid_t child = fork();
    int status;

    if (child == 0)
        get_traced(*state);
    assert_int_equal(waitpid(child, &status, 0), child);
    if (WIFEXITED(status) && WEXITSTATUS(status) == NOT_TRACED)
        test_skip("ptrace is not available");
    ptrace(PTRACE_SETOPTIONS, child, NULL, PTRACE_O_TRACESYSGOOD | PTRACE_O_EXITKILL);
    while (ptrace(PTRACE_SYSCALL, child, NULL, NULL) == 0 && waitpid(child, &status, 0) == child &&
           ptrace(PTRACE_GET_SYSCALL_INFO, child, sizeof(call), &call) > 0) {
        if (call.op != PTRACE_SYSCALL_INFO_ENTRY || call.entry.nr == SYS_clock_gettime)
            continue;
        n++;
        if (call.entry.nr == SYS_write) {
            fewest = n < fewest ? n : fewest;
            n = 0;
        }
    }
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 0);
    assert_int_equal(fewest, 3);
}

static int iterate(struct quoit *q, const struct quoit_query *query,
                   const struct quoit_options *options, quoit_progress_callback tell, void *ctx,
                   struct quoit_progress *ret)
{
    struct quoit_record record;
    struct quoit_iter *it;
    int r = quoit_iter_new(q, query, options, &it);

    if (r < 0)
        return r;
    while ((r = quoit_iter_next(it, &record)) == 0)
        ret->n_records++;
    quoit_iter_free(it);
    return r == QUOIT_END ? 0 : r;
}

static void a_query_that_lacks_memory_is_never_taken_for_complete(void **state)
{
    static const struct {
        typeof(&quoit_count) call;
        uint64_t n_records;
    } cases[] = {{iterate, 2}, {quoit_count, 2}, {quoit_del_range, 1}};
    struct quoit_query query = {.size = sizeof(query), .key = "k", .key_len = 1};
    struct quoit_options fast = {.flags = QUOIT_FAIL_FAST};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        bool failed = true;

        for (unsigned n = 0; failed; n++) {
            struct quoit_progress p = {.size = sizeof(p)};
            struct quoit *q = connect_to(*state);
            int r;

            left = n;
            r = cases[i].call(q, &query, &fast, NULL, NULL, &p);
            failed = left > n;
            left = UINT32_MAX;
            assert_true(r == 0 ? p.n_records == cases[i].n_records : r < 0 && failed);
            assert_int_equal(quoit_pending(q), 0);
            quoit_free(q);
        }
    }
}

/* The record of the future gets an ordinary delete, which this node never answers. */
static void a_range_delete_tells_what_went_stayed_and_failed(void **state)
{
    struct quoit_query query = {.size = sizeof(query), .key = "future", .key_len = 6};
    struct quoit_options brief = {.timeout_ms = 500};
    struct quoit_progress p = {.size = sizeof(p)};
    struct quoit *q = connect_to(*state);

    assert_int_equal(quoit_del_range(q, &query, &brief, NULL, NULL, &p),
                     -QUOIT_ERR_UNKNOWN_OUTCOME);
    assert_true(p.n_records == 1 && p.n_newer == 1 && p.n_failed == 1 && p.n_gaps == 0);
    assert_string_equal(p.text, "1 delete failed: no answer in time");
    query.deadline_ms = 300;
    assert_int_equal(quoit_del_range(q, &query, NULL, NULL, NULL, &p), -QUOIT_ERR_DEADLINE);
    assert_int_equal(quoit_pending(q), 0);
    quoit_free(q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_call_that_lacks_memory_says_so),
        cmocka_unit_test_setup_teardown(what_was_done_is_not_denied_for_lack_of_memory, start_node,
                                        stop_node),
        cmocka_unit_test_setup_teardown(a_ring_that_memory_lacks_for_makes_sense, start_node,
                                        stop_node),
        cmocka_unit_test_setup_teardown(many_keys_do_not_take_a_time_out_each, start_node,
                                        stop_node),
        cmocka_unit_test_setup_teardown(a_query_that_lacks_memory_is_never_taken_for_complete,
                                        start_node, stop_node),
        cmocka_unit_test_setup_teardown(a_range_delete_tells_what_went_stayed_and_failed,
                                        start_node, stop_node),
        cmocka_unit_test_setup_teardown(a_large_value_is_not_kept_for_good, start_node, stop_node),
        cmocka_unit_test_setup_teardown(a_blocking_call_has_a_large_value_in_one_buffer, start_node,
                                        stop_node),
        cmocka_unit_test_setup_teardown(a_callback_cannot_change_the_value_of_a_blocking_put,
                                        start_node, stop_node),
        cmocka_unit_test_setup_teardown(a_blocking_get_leaves_the_replies_behind_its_own,
                                        start_node, stop_node),
        cmocka_unit_test_setup_teardown(
            a_busy_handle_uses_a_large_buffer_again_and_an_idle_one_frees_it, start_node,
            stop_node),
        cmocka_unit_test_setup_teardown(a_blocking_get_is_one_write_one_wait_and_one_read,
                                        start_node, stop_node),
        cmocka_unit_test(spares_are_bounded_and_keep_the_bytes_that_move_in),
    };
    for (size_t i = 0; i < LARGE; i++)
        large[i] = (uint8_t)(i % 251);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
