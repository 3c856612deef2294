/* A question that goes round the workers to have records counted: two workers without threads, and
 * a store that says what it is told to. */
#include "tests/unit/test.h"

#include "proto/level.h"
#include "server/core/ring/ring.h"
#include "server/edge/control/control.h"
#include "server/edge/worker/counts.h"
#include "server/edge/worker/usage_walk.h"
#include "server/edge/worker/worker_loop.h"
#include <stdlib.h>

#define N_PARTITIONS 64u

/* ---- the rig --------------------------------------------------------------------------------- */

static struct {
    uint64_t n_asked;
    uint32_t queue[N_PARTITIONS]; /* 1 + who asked, by partition */
    unsigned slow_ms;             /* for each partition */
    int error;
    struct store_buckets buckets; /* of the last partition */
} store_says;

static int told_info(struct store *s, uint32_t queue, struct store_range range,
                     struct store_info *ret, struct store_buckets *buckets)
{
    uint32_t partition = token_partition(range.first, N_PARTITIONS);

    assert_int_equal(token_partition(range.last, N_PARTITIONS), partition);
    assert_true(range.last + 1 == token_partition_first(partition + 1, N_PARTITIONS) ||
                partition + 1 == N_PARTITIONS);
    store_says.n_asked++;
    store_says.queue[partition] = 1 + queue;
    *ret = (struct store_info){
        .n_records = 100 + partition, .n_tombstones = partition, .n_bytes = 1000};
    if (partition == N_PARTITIONS - 1)
        *buckets = store_says.buckets;
    return store_says.error;
}

static int told_leaves(struct store *s, uint32_t queue, struct store_range range, uint64_t *ret,
                       uint64_t *ret_lsn)
{
    uint32_t n = (1u << STORE_LEAF_BITS) / N_PARTITIONS;

    uv_sleep(store_says.slow_ms);
    memset(ret, 0, n * sizeof(*ret));
    ret[0] = 1;
    ret[n - 1] = (uint64_t)token_partition(range.first, N_PARTITIONS) << 1;
    return 0;
}

static int told_stats(struct store *s, uint32_t queue, struct store_stats *ret)
{
    return 0;
}

/* So the summaries stand. */
static int told_scan(struct store *s, uint32_t queue, const struct store_scan *what,
                     struct store_page *page)
{
    return -ERR_CORRUPT;
}

static const struct store_ops told_ops = {
    .bucket_info = told_info, .leaves = told_leaves, .stats = told_stats, .scan = told_scan};

struct rig {
    struct worker_loop workers[2];
    struct control control;
    struct node node;
    struct store store;
    struct wire_ring wire;
    uint32_t zero[N_PARTITIONS], one[N_PARTITIONS];
    uint64_t incarnation[N_PARTITIONS];
    struct wire_member member;
    uint32_t bucket;
    struct ring *ring;
    struct list arrived; /* at control */
};

static void take_all(struct loop *l)
{
    struct worker_loop *wl = (struct worker_loop *)l;
    struct list letters;

    list_init(&letters);
    loop_take_letters(l, &letters);
    while (!list_empty(&letters))
        usage_walk_take(wl, letters_pop(&letters));
}

static void nothing(struct loop *l)
{
}

static const struct loop_hooks worker_hooks = {take_all, nothing, nothing};
static const struct loop_hooks control_hooks = {nothing, nothing, nothing};

/* One member, which is this node: it holds a replica of everything. */
static void make_ring(struct rig *r)
{
    for (uint32_t p = 0; p < N_PARTITIONS; p++) {
        r->one[p] = 1;
        r->incarnation[p] = 1 + p;
    }
    r->bucket = 1;
    r->member = (struct wire_member){.id = {{1}},
                                     .name = slice_str("n1"),
                                     .client_address = slice_str("127.0.0.1:7400"),
                                     .peer_address = slice_str("127.0.0.1:7401"),
                                     .weight = 1};
    r->wire = (struct wire_ring){.epoch = 12,
                                 .cluster_id = {{2}},
                                 .n_partitions = N_PARTITIONS,
                                 .n_replicas = 1,
                                 .n_slots = 1,
                                 .next_incarnation = N_PARTITIONS + 1,
                                 .members = &r->member,
                                 .n_members = 1,
                                 .voters = r->zero,
                                 .n_voters = 1,
                                 .buckets = &r->bucket,
                                 .n_buckets = 1,
                                 .fence = r->one,
                                 .primary = r->zero,
                                 .slot_member = r->zero,
                                 .slot_incarnation = r->incarnation,
                                 .slot_state = r->one};
    assert_int_equal(ring_new(&r->wire, NULL, NULL, &r->ring), 0);
}

static struct rig *rig_new(void)
{
    struct loop_limits limits = {60000, 60000, 60000, 0};
    struct rig *r = calloc(1, sizeof(*r));

    assert_non_null(r);
    memset(&store_says, 0, sizeof(store_says));
    list_init(&r->arrived);
    make_ring(r);
    r->store.ops = &told_ops;
    r->node.store = &r->store;
    r->node.n_workers = 2;
    r->node.control_loop = &r->control.loop;
    log_init(&r->node.log, LOG_ERROR, 2);
    assert_int_equal(loop_init(&r->control.loop, 2, &control_hooks, &limits, &r->node.log), 0);
    for (uint32_t i = 0; i < 2; i++) {
        struct worker_loop *wl = &r->workers[i];

        r->node.workers[i] = wl;
        wl->node = &r->node;
        wl->index = i;
        wl->ring = r->ring;
        wl->core = worker_new(&(struct worker_config){.worker = i, .n_workers = 2});
        assert_non_null(wl->core);
        assert_int_equal(loop_init(&wl->loop, i, &worker_hooks, &limits, &r->node.log), 0);
        assert_int_equal(usage_walk_new(wl), 0);
    }
    return r;
}

static void rig_free(struct rig *r)
{
    for (uint32_t i = 0; i < 2; i++) {
        loop_close_all(&r->workers[i].loop);
        loop_run(&r->workers[i].loop);
        usage_walk_free(&r->workers[i]);
        worker_free(r->workers[i].core);
        loop_deinit(&r->workers[i].loop);
    }
    loop_close_all(&r->control.loop);
    loop_run(&r->control.loop);
    loop_deinit(&r->control.loop);
    log_deinit(&r->node.log);
    letters_free(&r->arrived);
    ring_unref(r->ring);
    free(r);
}

static void ask(struct rig *r, uint64_t id)
{
    struct letter *letter = letter_new(LETTER_QUESTION, 1);

    letter->u.question.id = id;
    letter->u.question.ring = true;
    counts_ask(&r->workers[1], letter);
}

/* Lets both workers run until a question has arrived at control, and not been taken here before. */
static struct letter *next_at_control(struct rig *r)
{
    while (list_empty(&r->arrived)) {
        for (uint32_t i = 0; i < 2; i++)
            uv_run(&r->workers[i].loop.uv, UV_RUN_NOWAIT);
        loop_take_letters(&r->control.loop, &r->arrived);
    }
    return letters_pop(&r->arrived);
}

static uint32_t n_counted(const struct rig *r, const struct letter *letter)
{
    struct wire_status_result told = {0};
    struct wire_bucket_status bucket = {0};
    uint32_t n = 0;

    counts_of(letter, r->ring, &bucket, &told);
    for (uint32_t p = 0; told.vnode_records && p < N_PARTITIONS; p++) {
        bool counted = told.vnode_records[p] > 0;

        assert_true(told.vnode_records[p] == (counted ? 101 + p : 0));
        assert_true(told.vnode_tombstones[p] == (counted ? 1 + p : 0));
        assert_true(told.vnode_digests[p] == (counted ? p << 1 | 1 : 0));
        n += counted;
    }
    return n;
}

/* ---- tests ----------------------------------------------------------------------------------- */

static void each_partition_is_counted_by_its_worker(void **state)
{
    struct rig *r = rig_new();
    struct letter *letter;

    ask(r, 5);
    letter = next_at_control(r);
    assert_int_equal(letter->u.question.id, 5);
    assert_int_equal(letter->from, 1);
    assert_int_equal(n_counted(r, letter), N_PARTITIONS);
    assert_int_equal(store_says.n_asked, N_PARTITIONS);
    for (uint32_t p = 0; p < N_PARTITIONS; p++)
        assert_int_equal(store_says.queue[p],
                         1 + token_worker(token_partition_first(p, N_PARTITIONS), 2));
    letter_free(letter);
    rig_free(r);
}

/* Counts under a ring with the buckets 1, 3 and 4; 2 is dropped. Returns the partitions counted. */
static uint32_t count_buckets(struct rig *r, struct wire_bucket_status buckets[3])
{
    const struct bucket definitions[] = {{.id = 1, .name = slice_str("default")},
                                         {.id = 3, .name = slice_str("a")},
                                         {.id = 4, .name = slice_str("b")}};
    const uint32_t ids[] = {1, 3, 4}, dropped[] = {2, 2};
    struct wire_status_result told = {0};
    struct wire_ring wire = r->wire;
    struct letter *letter;

    wire.level = LEVEL_BUCKETS;
    wire.buckets = ids;
    wire.definitions = definitions;
    wire.n_buckets = 3;
    wire.next_bucket = 5;
    wire.dropped = (struct bucket_ids){dropped, 1};
    ring_unref(r->ring);
    assert_int_equal(ring_new(&wire, NULL, NULL, &r->ring), 0);
    r->workers[0].ring = r->workers[1].ring = r->ring;
    ask(r, 5);
    letter = next_at_control(r);
    counts_of(letter, r->ring, buckets, &told);
    assert_non_null(told.vnode_records);
    letter_free(letter);
    return told.n_counted;
}

static void the_default_bucket_has_what_no_other_has(void **state)
{
    struct wire_bucket_status buckets[3] = {0};
    struct rig *r = rig_new();

    store_says.buckets =
        (struct store_buckets){.n = 2, .list = {{2, 10, 1, 100}, {4, 50, 20, 700}}};
    assert_int_equal(count_buckets(r, buckets), N_PARTITIONS);
    assert_int_equal(buckets[0].n_records, N_PARTITIONS * 100 - 9 - 30);
    assert_int_equal(buckets[0].n_bytes, N_PARTITIONS * 1000 - 100 - 700);
    assert_true(buckets[1].n_records == 0 && buckets[1].n_bytes == 0);
    assert_true(buckets[2].n_records == 30 && buckets[2].n_bytes == 700);
    rig_free(r);
}

static void a_partial_list_of_buckets_is_not_told(void **state)
{
    struct wire_bucket_status buckets[3] = {0};
    struct rig *r = rig_new();

    store_says.buckets = (struct store_buckets){.n = 1, .is_partial = true, .list = {{4, 5, 0, 7}}};
    assert_int_equal(count_buckets(r, buckets), 0);
    assert_true(buckets[0].n_records == 0 && buckets[2].n_records == 0);
    rig_free(r);
}

static void what_cannot_be_counted_is_not_told(void **state)
{
    struct rig *r = rig_new();
    struct letter *letter;

    store_says.error = -ERR_CORRUPT;
    ask(r, 5);
    letter = next_at_control(r);
    assert_int_equal(n_counted(r, letter), 0);
    assert_int_equal(store_says.n_asked, N_PARTITIONS);
    letter_free(letter);
    rig_free(r);
}

static void a_slow_store_is_not_waited_for(void **state)
{
    struct rig *r = rig_new();
    struct letter *letter;
    uint64_t begin_ns = uv_hrtime();

    store_says.slow_ms = 40; /* 64 of them: 2.5 s */
    ask(r, 5);
    letter = next_at_control(r);
    assert_in_range(n_counted(r, letter), 1, N_PARTITIONS - 1);
    assert_true(uv_hrtime() - begin_ns >= USAGE_QUESTION_MS / 2 * 1000000ull);
    letter_free(letter);
    rig_free(r);
}

static void questions_to_a_slow_store_get_further_each_time(void **state)
{
    struct rig *r = rig_new();
    uint32_t n = 0;

    store_says.slow_ms = 20; /* 64 of them: 1.3 s */
    for (uint64_t id = 1; n < N_PARTITIONS; id++) {
        uint32_t before = n;
        struct letter *letter;

        ask(r, id);
        letter = next_at_control(r);
        n = n_counted(r, letter);
        assert_true(n > before);
        letter_free(letter);
    }
    rig_free(r);
}

static void more_questions_than_wait_go_on_without(void **state)
{
    struct rig *r = rig_new();
    struct letter *letter;

    for (uint64_t id = 1; id <= USAGE_QUESTIONS_MAX + 1; id++)
        ask(r, id);
    letter = next_at_control(r); /* it overtakes at the first worker */
    assert_int_equal(letter->u.question.id, USAGE_QUESTIONS_MAX + 1);
    assert_in_range(n_counted(r, letter), 1, N_PARTITIONS - 1);
    letter_free(letter);
    for (uint64_t id = 1; id <= USAGE_QUESTIONS_MAX; id++) {
        letter = next_at_control(r);
        assert_int_equal(letter->u.question.id, id);
        assert_int_equal(n_counted(r, letter), N_PARTITIONS);
        letter_free(letter);
    }
    rig_free(r);
}

static void counts_of_another_ring_are_not_taken(void **state)
{
    struct rig *r = rig_new();
    struct wire_ring newer = r->wire;
    struct wire_status_result told = {0};
    struct wire_bucket_status bucket = {0};
    struct letter *letter;
    struct ring *ring;

    newer.epoch++;
    assert_int_equal(ring_new(&newer, NULL, NULL, &ring), 0);
    ask(r, 5);
    r->workers[0].ring = ring; /* published meanwhile, and not everywhere */
    letter = next_at_control(r);
    assert_int_equal(n_counted(r, letter), N_PARTITIONS / 2);
    counts_of(letter, ring, &bucket, &told);
    assert_null(told.vnode_records);
    letter_free(letter);
    ring_unref(ring);
    rig_free(r);
}

static void without_a_ring_there_is_nothing_to_count(void **state)
{
    struct rig *r = rig_new();
    struct letter *letter;

    r->workers[1].ring = NULL;
    ask(r, 5);
    letter = next_at_control(r);
    assert_null(letter->u.question.counts);
    assert_int_equal(store_says.n_asked, 0);
    letter_free(letter);
    rig_free(r);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_partition_is_counted_by_its_worker),
        cmocka_unit_test(the_default_bucket_has_what_no_other_has),
        cmocka_unit_test(a_partial_list_of_buckets_is_not_told),
        cmocka_unit_test(what_cannot_be_counted_is_not_told),
        cmocka_unit_test(a_slow_store_is_not_waited_for),
        cmocka_unit_test(questions_to_a_slow_store_get_further_each_time),
        cmocka_unit_test(more_questions_than_wait_go_on_without),
        cmocka_unit_test(counts_of_another_ring_are_not_taken),
        cmocka_unit_test(without_a_ring_there_is_nothing_to_count),
    };
    return cmocka_run_group_tests_name("edge_counts", tests, NULL, NULL);
}
