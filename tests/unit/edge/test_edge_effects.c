/* What a worker's edge does with effects when something is full or memory is short. No core and no
 * thread: the effects are written by hand, the store is a counter of bytes. */
#include "tests/unit/test.h"

#include "proto/base/err.h"
#include "proto/wire/frame.h"
#include "server/core/replica/replica.h"
#include "server/core/ring/ring.h"
#include "server/edge/process/directory.h"
#include "server/edge/worker/client.h"
#include "server/edge/worker/link.h"
#include "server/edge/worker/question.h"
#include "server/edge/worker/worker_loop.h"
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

/* ---- memory that runs out -------------------------------------------------------------------- */

static int fail_allocations; /* that many from now on */

void *__real_malloc(size_t n);
void *__real_realloc(void *p, size_t n);
void *__real_calloc(size_t n, size_t size);
void *__wrap_malloc(size_t n);
void *__wrap_realloc(void *p, size_t n);
void *__wrap_calloc(size_t n, size_t size);

static bool fails(void)
{
    return fail_allocations > 0 && fail_allocations-- > 0;
}

void *__wrap_malloc(size_t n)
{
    return fails() ? NULL : __real_malloc(n);
}

void *__wrap_realloc(void *p, size_t n)
{
    return fails() ? NULL : __real_realloc(p, n);
}

void *__wrap_calloc(size_t n, size_t size)
{
    return fails() ? NULL : __real_calloc(n, size);
}

/* ---- a store with a bound -------------------------------------------------------------------- */

struct bounded_store {
    struct store store; /* first */
    size_t bytes, bytes_max;
    uint64_t n_taken;
    uint64_t sum; /* of the first bytes of the values: they arrived unharmed */
};

static int bounded_submit(struct store *s, uint32_t queue, const struct store_op *ops, size_t n,
                          uint64_t *ret_lsn)
{
    struct bounded_store *b = (struct bounded_store *)s;
    size_t bytes = 0;

    for (size_t i = 0; i < n; i++)
        bytes += ops[i].state.value.len;
    if (b->bytes > 0 && b->bytes + bytes > b->bytes_max)
        return -ERR_FULL;
    if (bytes > b->bytes_max)
        return -ERR_FULL;
    b->bytes += bytes;
    for (size_t i = 0; i < n; i++) {
        assert_int_equal(ops[i].cookie, b->n_taken); /* in order */
        assert_memory_equal(ops[i].key.partition.data, "key", 3);
        b->n_taken++;
        b->sum += ops[i].state.value.data[0];
    }
    *ret_lsn = b->n_taken;
    return 0;
}

/* What it has been told of and says to come later. */
static struct {
    enum store_fetch says;
    uint64_t asked[8], done[8]; /* cookies */
    unsigned n_asked, n_done, n_scans;
    const struct version *put; /* of the last one */
} fetching;

static enum store_fetch bounded_fetch(struct store *s, uint32_t queue, uint64_t cookie,
                                      uint64_t token, const struct key *key,
                                      const struct version *put)
{
    if (fetching.says == STORE_FETCH_LATER)
        fetching.asked[fetching.n_asked++] = cookie;
    fetching.put = put;
    return fetching.says;
}

static size_t bounded_fetched(struct store *s, uint32_t queue, uint64_t *cookies, size_t max)
{
    size_t n = fetching.n_done;

    memcpy(cookies, fetching.done, n * sizeof(*cookies));
    fetching.n_done = 0;
    return n;
}

static int bounded_get(struct store *s, uint32_t queue, uint64_t token, const struct key *key,
                       struct state *ret, uint64_t *ret_lsn)
{
    assert_memory_equal(key->partition.data, "key", 3);
    *ret = (struct state){.kind = STATE_LWW, .value = slice_str("value")};
    *ret_lsn = token;
    return 0;
}

/* It answers as `fetch` does. */
static enum store_fetch bounded_try_end(struct store *s, uint32_t queue, struct store_try *t)
{
    if (t->n_failed++ >= STORE_TRIES_MAX)
        return STORE_FETCH_NOW;
    return bounded_fetch(s, queue, t->cookie, 0, NULL, NULL);
}

static int bounded_scan(struct store *s, uint32_t queue, const struct store_scan *what,
                        struct store_page *page)
{
    const struct slice parts[] = {what->range.low,
                                  what->range.high,
                                  what->cursor,
                                  what->low,
                                  what->high,
                                  what->via->ranges[0].low,
                                  what->via->ranges[0].high,
                                  what->via->ranges[1].low,
                                  what->via->ranges[1].high};

    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        assert_true(slice_equal(parts[i], slice_of(&"123456789"[i], 1)));
    page->n = ++fetching.n_scans;
    return 0;
}

static size_t n_prefetched;

static void bounded_prefetch(struct store *s, uint32_t queue, const uint64_t *tokens,
                             const struct key *keys, size_t n)
{
    for (size_t i = 0; i < n; i++)
        assert_true(keys[i].bucket == 1 && slice_equal(keys[i].partition, slice_str("key")));
    n_prefetched += n;
}

static const struct store_ops bounded_ops = {.submit = bounded_submit,
                                             .get = bounded_get,
                                             .prefetch = bounded_prefetch,
                                             .scan = bounded_scan,
                                             .fetch = bounded_fetch,
                                             .try_end = bounded_try_end,
                                             .fetched = bounded_fetched};

/* ---- the rig --------------------------------------------------------------------------------- */

struct rig {
    struct worker_loop wl;
    struct node node;
    struct directory directory;
    struct bounded_store store;
    struct effects effects;
};

static void nothing(struct loop *l)
{
}

static const struct loop_hooks hooks = {nothing, nothing, nothing};

static struct rig *rig_new(void)
{
    struct loop_limits limits = {60000, 60000, 60000, 0};
    struct rig *r = calloc(1, sizeof(*r));

    memset(&fetching, 0, sizeof(fetching));

    r->store.store.ops = &bounded_ops;
    r->node.store = &r->store.store;
    directory_init(&r->directory, &(struct wire_id){0}, 1, 1);
    r->node.directory = &r->directory;
    r->node.n_workers = 2;
    r->node.clients_max = 10;
    r->node.workers[0] = &r->wl;
    r->wl.node = &r->node;
    log_init(&r->node.log, LOG_ERROR, 2);
    assert_int_equal(loop_init(&r->wl.loop, 0, &hooks, &limits, &r->node.log), 0);
    assert_int_equal(worker_effects_init(&r->wl), 0);
    auth_doorway_init(&r->wl.doorway, &r->node);
    r->wl.outboxes = calloc(2, sizeof(*r->wl.outboxes));
    list_init(&r->wl.outboxes[0]);
    list_init(&r->wl.outboxes[1]);
    list_init(&r->wl.optional);
    return r;
}

static void rig_free(struct rig *r)
{
    r->wl.closing = true;
    loop_close_all(&r->wl.loop);
    loop_run(&r->wl.loop);
    worker_effects_deinit(&r->wl);
    auth_doorway_deinit(&r->wl.doorway);
    letters_free(&r->wl.outboxes[1]);
    free(r->wl.outboxes);
    loop_deinit(&r->wl.loop);
    log_deinit(&r->node.log);
    directory_deinit(&r->directory);
    free(r);
}

static uint64_t until_ms; /* of the effects that follow */

static void put(struct rig *r, uint64_t cookie, struct slice value)
{
    r->effects.n = 1;
    r->effects.list[0] =
        (struct effect){.type = EFFECT_STORE,
                        .u.store = {.type = STORE_OP_MERGE,
                                    .cookie = cookie,
                                    .until_ms = until_ms,
                                    .key = {.bucket = 1, .partition = slice_str("key")},
                                    .state = {.kind = STATE_LWW, .value = value}}};
    worker_effects_run(&r->wl, &r->effects);
}

static void get(struct rig *r, uint64_t cookie)
{
    char name[4] = "key"; /* gone when it is read */

    r->effects.n = 1;
    r->effects.list[0] = (struct effect){.type = EFFECT_GET,
                                         .u.get = {.cookie = cookie,
                                                   .token = 7,
                                                   .key = {.partition = slice_str(name)},
                                                   .until_ms = until_ms}};
    worker_effects_run(&r->wl, &r->effects);
    memset(name, 0, sizeof(name));
}

static void scan(struct rig *r, uint64_t cookie)
{
    static struct store_index_scan via; /* all is gone when it is read again */
    static char d[10];

    strcpy(d, "123456789");
    via = (struct store_index_scan){.n = 2,
                                    .ranges = {{0, slice_of(d + 5, 1), slice_of(d + 6, 1)},
                                               {0, slice_of(d + 7, 1), slice_of(d + 8, 1)}}};
    r->effects.n = 1;
    r->effects.list[0] = (struct effect){.type = EFFECT_SCAN, .u.scan.cookie = cookie};
    r->effects.list[0].u.scan.what =
        (struct store_scan){.range = {0, 0, slice_of(d, 1), slice_of(d + 1, 1)},
                            .cursor = slice_of(d + 2, 1),
                            .low = slice_of(d + 3, 1),
                            .high = slice_of(d + 4, 1),
                            .via = &via};
    worker_effects_run(&r->wl, &r->effects);
    memset(d, 0, sizeof(d));
    memset(&via, 0, sizeof(via));
}

/* The only done event has the page of the last scan. */
static void assert_scanned(struct rig *r, uint64_t cookie)
{
    struct done done;

    assert_int_equal(r->wl.dones.n, 1);
    assert_true(dones_take(&r->wl.dones, &done));
    assert_int_equal(done.event.type, EVENT_SCANNED);
    assert_int_equal(done.event.u.scanned.cookie, cookie);
    assert_int_equal(done.event.u.scanned.page->n, fetching.n_scans);
    dones_release(&r->wl.dones, &done);
}

static void put_fact(struct rig *r, uint64_t cookie, bool overtakes)
{
    r->effects.n = 1;
    r->effects.list[0] = (struct effect){.type = EFFECT_STORE,
                                         .u.store = {.type = STORE_OP_META,
                                                     .cookie = cookie,
                                                     .key = {.partition = slice_str("key")},
                                                     .state.value = slice_str("v"),
                                                     .overtakes = overtakes,
                                                     .name = slice_str("key")}};
    worker_effects_run(&r->wl, &r->effects);
}

static void fetch_is_done(unsigned i)
{
    fetching.done[fetching.n_done++] = fetching.asked[i];
}

static void assert_got(struct rig *r, uint64_t cookie)
{
    struct done done;

    assert_true(dones_take(&r->wl.dones, &done));
    assert_int_equal(done.event.type, EVENT_GOT);
    assert_int_equal(done.event.u.got.cookie, cookie);
    assert_int_equal(done.event.u.got.error, 0);
    assert_int_equal(done.event.u.got.lsn, 7);
    assert_true(slice_equal(done.event.u.got.state.value, slice_str("value")));
}

/* ---- tests ----------------------------------------------------------------------------------- */

static void what_would_wait_for_the_disk_is_parked(void **state)
{
    struct rig *r = rig_new();

    r->store.bytes_max = SIZE_MAX;
    get(r, 90); /* warm */
    assert_null(fetching.put);
    assert_got(r, 90);
    fetching.says = STORE_FETCH_LATER;
    get(r, 91);
    put(r, 0, slice_str("a"));
    assert_non_null(fetching.put);
    get(r, 92);
    assert_int_equal(fetching.n_asked, 3);
    assert_int_equal(r->wl.dones.n + r->wl.batch.n, 0);
    fetch_is_done(2);
    fetch_is_done(1);
    assert_int_equal(worker_effects_fetched(&r->wl), 2);
    assert_got(r, 92);
    assert_int_equal(r->wl.batch.n, 1);
    worker_effects_submit(&r->wl);
    assert_int_equal(r->store.n_taken, 1);
    assert_int_equal(r->store.sum, 'a');
    fetch_is_done(0);
    assert_int_equal(worker_effects_fetched(&r->wl), 1);
    assert_got(r, 91);
    assert_int_equal(r->wl.batch.bytes, 0);
    get(r, 93); /* still waits when the worker ends */
    rig_free(r);
}

/* As much of a core as knows the deadlines of scans, and that they are no background work. */
static struct pending pendings[2];
static const struct scheduler_policy policy;
static struct worker core = {.pendings = pendings, .scheduler.policy = &policy};

/* Returns the scan's cookie. */
static uint64_t client_scan(struct rig *r, unsigned i, uint64_t deadline_ms)
{
    r->wl.core = &core;
    pendings[i] =
        (struct pending){.kind = PENDING_SCAN, .work = WORK_CLASSES, .until_ms = deadline_ms};
    scan(r, pending_cookie(&core, &pendings[i]));
    return pending_cookie(&core, &pendings[i]);
}

static void a_scan_that_was_parked_too_long_is_not_tried_again(void **state)
{
    struct rig *r = rig_new();
    struct done done;

    fetching.says = STORE_FETCH_LATER;
    for (unsigned i = 0; i < 2; i++) {
        client_scan(r, i, loop_now_ms(&r->wl.loop) + i * 60000u);
        fetch_is_done(i);
    }
    fetching.says = STORE_FETCH_NOW;
    assert_int_equal(worker_effects_fetched(&r->wl), 2);
    assert_int_equal(fetching.n_scans, 3);
    assert_true(dones_take(&r->wl.dones, &done));
    assert_int_equal(done.event.type, EVENT_SCANNED);
    assert_int_equal(done.event.u.scanned.cookie, pending_cookie(&core, &pendings[0]));
    assert_int_equal(done.event.u.scanned.error, -ERR_DEADLINE);
    assert_scanned(r, pending_cookie(&core, &pendings[1]));
    rig_free(r);
}

static void a_scan_that_would_wait_is_parked_and_tried_again(void **state)
{
    struct rig *r = rig_new();

    fetching.says = STORE_FETCH_LATER;
    uint64_t cookie = client_scan(r, 0, UINT64_MAX);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(r->wl.dones.n, 0);
        fetching.says = i < 2 ? STORE_FETCH_LATER : STORE_FETCH_NOW;
        fetch_is_done(i);
        fetching.done[fetching.n_done++] = STORE_COOKIE_NONE;
        assert_int_equal(worker_effects_fetched(&r->wl), 2);
    }
    assert_scanned(r, cookie);
    fetching.says = STORE_FETCH_LATER;
    client_scan(r, 1, UINT64_MAX); /* still waits when the worker ends */
    rig_free(r);
}

static void a_scan_that_cannot_be_parked_waits_for_the_disk(void **state)
{
    struct rig *r = rig_new();

    fetching.says = STORE_FETCH_FULL;
    assert_scanned(r, client_scan(r, 0, UINT64_MAX));
    fetching.says = STORE_FETCH_LATER;
    fail_allocations = 1; /* the copy of the effect */
    assert_scanned(r, client_scan(r, 1, UINT64_MAX));
    assert_int_equal(fetching.n_scans, 4);
    fetch_is_done(0);
    assert_int_equal(worker_effects_fetched(&r->wl), 1);
    assert_int_equal(r->wl.dones.n, 0);
    rig_free(r);
}

/* It may say that no more merges are taken here. */
static void a_fact_overtakes_no_merge(void **state)
{
    struct rig *r = rig_new();

    r->store.bytes_max = SIZE_MAX;
    fetching.says = STORE_FETCH_LATER;
    put(r, 0, slice_str("a"));
    get(r, 90);
    put(r, 1, slice_str("b"));
    assert_int_equal(r->wl.batch.n, 0);
    put_fact(r, 2, false);
    assert_int_equal(r->wl.batch.n, 3);
    worker_effects_submit(&r->wl);
    assert_int_equal(r->store.n_taken, 3);
    for (unsigned i = 0; i < 3; i++) /* the cookies of the merges come nevertheless */
        fetch_is_done(i);
    assert_int_equal(worker_effects_fetched(&r->wl), 3);
    assert_got(r, 90);
    assert_int_equal(r->wl.batch.n + r->wl.batch.bytes, 0);
    rig_free(r);
}

static void a_fact_that_says_so_leaves_merges_parked(void **state)
{
    struct rig *r = rig_new();

    fetching.says = STORE_FETCH_LATER;
    put(r, 1, slice_str("a"));
    put_fact(r, 0, true);
    assert_int_equal(r->wl.batch.n, 1);
    assert_int_equal(r->wl.batch.ops[0].type, STORE_OP_META);
    fetch_is_done(0);
    assert_int_equal(worker_effects_fetched(&r->wl), 1);
    assert_int_equal(r->wl.batch.n, 2);
    rig_free(r);
}

static void without_memory_to_park_it_is_read_at_once(void **state)
{
    struct rig *r = rig_new();

    fetching.says = STORE_FETCH_LATER;
    fail_allocations = 1; /* the copy of the key */
    get(r, 91);
    get(r, 92);
    assert_int_equal(fetching.n_asked, 2);
    assert_got(r, 91);
    fetch_is_done(0);
    assert_int_equal(worker_effects_fetched(&r->wl), 1);
    assert_int_equal(r->wl.dones.n, 0);
    fetch_is_done(1);
    assert_int_equal(worker_effects_fetched(&r->wl), 1);
    assert_got(r, 92);
    rig_free(r);
}

/* Each keeps its own bytes, also where one blob is full and the next begins. */
static void small_puts_share_their_memory(void **state)
{
    struct rig *r = rig_new();
    const struct store_batch *b = &r->wl.batch;
    const unsigned n = 400;
    unsigned n_blobs = 1;
    uint8_t value[100];

    for (unsigned i = 0; i < n; i++) {
        memset(value, (int)i, sizeof(value));
        put(r, i, slice_of(value, sizeof(value)));
    }
    assert_int_equal(b->n, n);
    for (unsigned i = 0; i < n; i++) {
        memset(value, (int)i, sizeof(value));
        assert_true(slice_equal(b->ops[i].key.partition, slice_str("key")));
        assert_true(slice_equal(b->ops[i].state.value, slice_of(value, sizeof(value))));
        n_blobs += i > 0 && b->ops[i].owner != b->ops[i - 1].owner;
    }
    assert_int_equal(n_blobs, 3);
    rig_free(r);
}

static void too_much_that_waits_is_refused(void **state)
{
    struct rig *r = rig_new();
    struct done done;

    r->store.bytes_max = SIZE_MAX;
    fetching.says = STORE_FETCH_FULL;
    get(r, 90);
    assert_true(dones_take(&r->wl.dones, &done));
    assert_int_equal(done.event.type, EVENT_GOT);
    assert_int_equal(done.event.u.got.cookie, 90);
    assert_int_equal(done.event.u.got.error, -ERR_OVERLOADED);
    put(r, 91, slice_str("a"));
    assert_true(dones_take(&r->wl.dones, &done));
    assert_int_equal(done.event.type, EVENT_STORED);
    assert_int_equal(done.event.u.stored.cookie, 91);
    assert_int_equal(done.event.u.stored.error, -ERR_OVERLOADED);
    assert_int_equal(r->wl.batch.n + r->wl.batch.bytes, 0);
    rig_free(r);
}

static void what_was_parked_too_long_is_not_made(void **state)
{
    struct rig *r = rig_new();
    struct done done;

    r->store.bytes_max = SIZE_MAX;
    fetching.says = STORE_FETCH_LATER;
    until_ms = loop_now_ms(&r->wl.loop); /* by the time it is fetched */
    get(r, 90);
    put(r, 91, slice_str("a"));
    until_ms += 60000;
    get(r, 92);
    for (unsigned i = 0; i < 3; i++)
        fetch_is_done(i);
    assert_int_equal(worker_effects_fetched(&r->wl), 3);
    assert_true(dones_take(&r->wl.dones, &done));
    assert_int_equal(done.event.type, EVENT_GOT);
    assert_int_equal(done.event.u.got.cookie, 90);
    assert_int_equal(done.event.u.got.error, -ERR_DEADLINE);
    assert_true(dones_take(&r->wl.dones, &done));
    assert_int_equal(done.event.type, EVENT_STORED);
    assert_int_equal(done.event.u.stored.cookie, 91);
    assert_int_equal(done.event.u.stored.error, -ERR_DEADLINE);
    assert_got(r, 92);
    assert_int_equal(r->wl.batch.n + r->wl.batch.bytes, 0);
    until_ms = 0;
    rig_free(r);
}

static void what_waited_too_long_for_the_store_is_not_stored(void **state)
{
    struct rig *r = rig_new();
    struct done done;

    put(r, 0, slice_str("a"));
    until_ms = loop_now_ms(&r->wl.loop);
    put(r, 90, slice_str("b"));
    until_ms = 0;
    put(r, 1, slice_str("c"));
    worker_effects_submit(&r->wl); /* full: nothing is taken */
    assert_int_equal(r->wl.batch.n, 3);
    until_ms = loop_now_ms(&r->wl.loop);
    put(r, 2, slice_str("d")); /* late as well, but it has not waited */
    until_ms = 0;
    r->store.bytes_max = SIZE_MAX;
    worker_effects_submit(&r->wl);
    assert_int_equal(r->store.n_taken, 3);
    assert_int_equal(r->store.sum, 'a' + 'c' + 'd');
    assert_true(dones_take(&r->wl.dones, &done));
    assert_int_equal(done.event.u.stored.cookie, 90);
    assert_int_equal(done.event.u.stored.error, -ERR_DEADLINE);
    assert_int_equal(r->wl.batch.n + r->wl.batch.bytes, 0);
    rig_free(r);
}

/* All places are taken, and are free again afterwards. */
static void places_are_bounded(void **state)
{
    struct parked *p = calloc(1, sizeof(*p));
    struct store_op op = {0};

    assert_non_null(p);
    for (unsigned i = 0; i < STORE_FETCH_MAX; i++) {
        assert_int_equal(parked_next(p), i);
        op.cookie = 1000 + i;
        parked_put(p, PARKED_GET, &op);
    }
    assert_int_equal(parked_next(p), STORE_FETCH_MAX);
    assert_int_equal(parked_take(p, 7, &op), PARKED_GET);
    assert_int_equal(op.cookie, 1007);
    assert_int_equal(parked_take(p, 9, &op), PARKED_GET);
    assert_int_equal(parked_next(p), 9);
    parked_put(p, PARKED_MERGE, &op);
    assert_int_equal(parked_next(p), 7);
    parked_put(p, PARKED_GONE, NULL);
    assert_int_equal(parked_next(p), STORE_FETCH_MAX);
    assert_true(parked_hurry(p, &op));
    assert_false(parked_hurry(p, &op));
    assert_int_equal(parked_take(p, 9, &op), PARKED_GONE);
    parked_deinit(p);
    free(p);
}

static void a_batch_larger_than_the_stores_bound_drains(void **state)
{
    struct rig *r = rig_new();
    size_t len = 1u << 20;
    uint8_t *value = malloc(len);
    uint64_t n = 0, sum = 0;
    struct done done;

    r->store.bytes_max = 10 * len;
    for (int round = 0; round < 20; round++) {
        for (int i = 0; i < 9; i++) { /* 180 MiB in all, and never an empty batch in between */
            memset(value, (int)(n % 251), len);
            sum += n % 251;
            put(r, n++, slice_of(value, len));
        }
        for (int i = 0; r->wl.batch.n > 5; i++) {
            assert_true(i < 10); /* each look at the store makes some progress */
            worker_effects_submit(&r->wl);
            r->store.bytes = 0; /* it has written them */
        }
        put(r, n, slice_of(value, len));
        sum += value[0];
        n++;
    }
    for (int i = 0; r->wl.batch.n > 0; i++) {
        assert_true(i < 10);
        worker_effects_submit(&r->wl);
        r->store.bytes = 0;
    }
    assert_int_equal(r->store.n_taken, n);
    assert_int_equal(r->store.sum, sum);
    assert_int_equal(r->wl.batch.bytes, 0);
    assert_false(dones_take(&r->wl.dones, &done)); /* none was refused */
    free(value);
    rig_free(r);
}

static void the_batch_is_bounded_and_says_so(void **state)
{
    struct rig *r = rig_new();
    size_t len = 8u << 20;
    uint8_t *value = calloc(1, len);
    unsigned n_max = STORE_QUEUE_BYTES_MAX / (8u << 20);
    struct done done;

    for (unsigned i = 0; i < n_max; i++) /* the last one does not fit with its key */
        put(r, i, slice_of(value, len));
    assert_true(dones_take(&r->wl.dones, &done));
    assert_int_equal(done.event.type, EVENT_STORED);
    assert_int_equal(done.event.u.stored.cookie, n_max - 1);
    assert_int_equal(done.event.u.stored.error, -ERR_OVERLOADED);
    r->store.bytes_max = SIZE_MAX;
    worker_effects_submit(&r->wl);
    put(r, n_max - 1, slice_of(value, len)); /* room again */
    worker_effects_submit(&r->wl);
    assert_int_equal(r->store.n_taken, n_max);
    assert_false(dones_take(&r->wl.dones, &done));
    free(value);
    rig_free(r);
}

/* Answers along a client's connection with a number of allocations failing; returns the error code
 * that arrives, or -1 if the connection ends without. */
static int answer_without_memory(struct rig *r, const struct wire_response *res, int n_failing)
{
    static uint8_t bytes[65536];
    struct wire_response got;
    struct arena arena;
    struct slice body;
    size_t used, want;
    int fds[2], code = -1;

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    client_accept_frames(&r->wl, fds[1]);
    struct conn *c = list_entry(r->wl.loop.conns.prev, struct conn, all);
    r->effects.n = 1;
    r->effects.list[0] = (struct effect){.type = EFFECT_REPLY, .u.reply.conn = c->id};
    r->effects.list[0].u.reply.response = *res;
    fail_allocations = n_failing;
    worker_effects_run(&r->wl, &r->effects);
    fail_allocations = 0;
    uv_run(&r->wl.loop.uv, UV_RUN_NOWAIT);
    uv_run(&r->wl.loop.uv, UV_RUN_NOWAIT);
    ssize_t n = recv(fds[0], bytes, sizeof(bytes), 0);
    arena_init(&arena, 1u << 20);
    if (n > 0) {
        assert_int_equal(frame_next(slice_of(bytes, (size_t)n), &body, &used, &want), 1);
        assert_int_equal(wire_response_unpack(body, &arena, &got), 0);
        assert_int_equal(got.id, res->id);
        code = got.error.code;
    }
    arena_deinit(&arena);
    close(fds[0]);
    return code;
}

static void a_stored_write_is_never_called_unwritten(void **state)
{
    struct wire_response write = {.id = 7, .type = RESULT_WRITE, .u.write = {.replicas = 2}};
    struct wire_response get = {.id = 8, .type = RESULT_GET, .u.get = {.found = false}};
    struct wire_response update = {.id = 9, .type = RESULT_UPDATE};
    struct rig *r = rig_new();

    assert_int_equal(answer_without_memory(r, &write, 0), 0);
    assert_int_equal(answer_without_memory(r, &write, 1), ERR_UNKNOWN_OUTCOME);
    assert_int_equal(answer_without_memory(r, &write, 100), -1);
    assert_int_equal(answer_without_memory(r, &get, 1), ERR_NO_MEMORY);
    assert_int_equal(answer_without_memory(r, &update, 1), ERR_NO_MEMORY);
    update.u.update.done = true;
    assert_int_equal(answer_without_memory(r, &update, 1), ERR_UNKNOWN_OUTCOME);
    rig_free(r);
}

/* The error code of the last answer in what is unsent, from there on. */
static uint32_t last_answer(const struct conn *c, size_t from, uint64_t *ret_id)
{
    struct wire_response got;
    struct arena arena;
    struct slice body;
    size_t used, want;

    assert_int_equal(
        frame_next(slice_of(c->out.data + from, c->out.len - from), &body, &used, &want), 1);
    assert_int_equal(used, c->out.len - from);
    arena_init(&arena, 1u << 20);
    assert_int_equal(wire_response_unpack(body, &arena, &got), 0);
    *ret_id = got.id;
    arena_deinit(&arena);
    return got.error.code;
}

/* As control answers, with a frame of so many bytes more than its few own. */
static struct letter *status_letter(const struct conn *c, uint64_t id, size_t len)
{
    struct letter *letter = letter_new(LETTER_ANSWER, 2);
    uint8_t *value = calloc(1, len);
    struct wire_response res = {
        .id = id, .type = RESULT_GET, .u.get = {.found = true, .value = slice_of(value, len)}};
    struct buf out = {0};

    assert_int_equal(wire_response_pack(&res, &out), 0);
    letter->u.question.conn = c->id;
    letter->u.question.id = id;
    letter->u.question.frame = blob_copy(buf_slice(&out));
    buf_deinit(&out);
    free(value);
    return letter;
}

/* A client that asks for the ring again and again and takes nothing is refused like one that asks
 * for large values. */
static void a_status_for_a_client_that_takes_nothing_is_refused(void **state)
{
    struct rig *r = rig_new();
    struct letter *large, *small;
    size_t before, len = CONN_OUT_REFUSE_BYTES + 1;
    uint8_t *unsent = calloc(1, len);
    uint64_t id;
    int fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    client_accept_frames(&r->wl, fds[1]);
    struct conn *c = list_entry(r->wl.loop.conns.prev, struct conn, all);
    large = status_letter(c, 21, CONN_ANSWER_SMALL_BYTES);
    small = status_letter(c, 22, 100);
    large->u.question.tag = meter_tag(&r->wl.meters, OP_STATUS);
    r->wl.n_questions = 3;
    question_answered(&r->wl, large);
    assert_int_equal(last_answer(c, 0, &id), 0);
    assert_int_equal(buf_append(conn_out(c), unsent, len), 0);
    conn_sent(c);
    before = c->out.len;
    question_answered(&r->wl, large);
    assert_int_equal(last_answer(c, before, &id), ERR_OVERLOADED);
    assert_int_equal(id, 21);
    before = c->out.len;
    question_answered(&r->wl, small);
    assert_int_equal(last_answer(c, before, &id), 0);
    assert_int_equal(r->wl.n_questions, 0);
    assert_int_equal(meter_get(&r->wl.meters.answers[OP_STATUS][METER_OVERLOADED]), 1);
    letter_free(large);
    letter_free(small);
    free(unsent);
    close(fds[0]);
    rig_free(r);
}

static void groups_for_a_client_that_takes_nothing_are_refused(void **state)
{
    struct rig *r = rig_new();
    size_t before, len = CONN_OUT_REFUSE_BYTES + 1;
    uint8_t *unsent = calloc(1, len);
    uint64_t id;
    int fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    client_accept_frames(&r->wl, fds[1]);
    struct conn *c = list_entry(r->wl.loop.conns.prev, struct conn, all);
    assert_int_equal(buf_append(conn_out(c), unsent, len), 0);
    conn_sent(c);
    before = c->out.len;
    r->effects.n = 1;
    r->effects.list[0] = (struct effect){.type = EFFECT_REPLY, .u.reply.conn = c->id};
    r->effects.list[0].u.reply.response = (struct wire_response){
        .id = 23,
        .type = RESULT_SCAN,
        .u.scan = {.count = 1, .folded = slice_of(unsent, CONN_ANSWER_SMALL_BYTES + 1)}};
    worker_effects_run(&r->wl, &r->effects);
    assert_int_equal(last_answer(c, before, &id), ERR_OVERLOADED);
    free(unsent);
    close(fds[0]);
    rig_free(r);
}

static void a_status_that_comes_late_cuts_off_no_last_words(void **state)
{
    struct rig *r = rig_new();
    int fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    client_accept_frames(&r->wl, fds[1]);
    struct conn *c = list_entry(r->wl.loop.conns.prev, struct conn, all);
    struct letter *letter = status_letter(c, 21, 100);
    r->wl.n_questions = 1;
    conn_finish(c);
    question_answered(&r->wl, letter);
    assert_int_equal(c->state, CONN_FINISHING);
    letter_free(letter);
    close(fds[0]);
    rig_free(r);
}

static int connect_client(struct rig *r)
{
    int fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    client_accept_frames(&r->wl, fds[1]);
    return fds[0];
}

/* That of the last one that came. */
static struct conn *last_conn(struct rig *r)
{
    return list_entry(r->wl.loop.conns.prev, struct conn, all);
}

static bool is_open(int fd)
{
    return recv(fd, &(char){0}, 1, MSG_DONTWAIT) < 0;
}

static void the_client_that_is_idle_for_longest_makes_room(void **state)
{
    struct rig *r = rig_new();
    int first, second, third, fourth;

    r->node.n_workers = 1; /* a full node writes to its next worker, and the rig has none */
    r->node.clients_max = 2;
    first = connect_client(r);
    last_conn(r)->active_ms -= CLIENT_YIELDS_MS + 1;
    second = connect_client(r);
    last_conn(r)->active_ms -= CLIENT_YIELDS_MS + 2;
    third = connect_client(r);
    uv_run(&r->wl.loop.uv, UV_RUN_NOWAIT);
    assert_true(is_open(first) && !is_open(second) && is_open(third));

    assert_int_equal(send(first, "\0", 1, 0), 1); /* it is not idle, though nobody has read that */
    fourth = connect_client(r);
    uv_run(&r->wl.loop.uv, UV_RUN_NOWAIT);
    assert_true(is_open(first) && is_open(third) && !is_open(fourth)); /* it hears why */
    assert_int_equal(atomic_load(&r->node.n_clients), 2);
    close(first);
    close(second);
    close(third);
    close(fourth);
    rig_free(r);
}

static void send_peer(struct rig *r, struct addr to, const struct wire_peer *msg)
{
    r->effects.n = 1;
    r->effects.list[0] = (struct effect){.type = EFFECT_SEND, .u.send = {.to = to, .msg = *msg}};
    worker_effects_run(&r->wl, &r->effects);
}

/* The core is told that this request was refused, with all that it is known by. */
static void assert_refused(struct rig *r, const struct wire_peer *request,
                           enum wire_peer_type reply, enum addr_kind from)
{
    struct wire_peer msg;
    struct done done;

    assert_true(dones_take(&r->wl.dones, &done));
    assert_int_equal(done.event.type, EVENT_PEER);
    assert_int_equal(done.event.u.peer.from.kind, from);
    assert_null(done.event.u.peer.owner);
    refusal_message(&done.refusal, &msg);
    assert_int_equal(msg.type, reply);
    assert_int_equal(msg.error, ERR_OVERLOADED);
    assert_int_equal(msg.id, request->id);
    assert_int_equal(msg.replica.partition, request->replica.partition);
    assert_int_equal(msg.replica.slot, request->replica.slot);
    assert_int_equal(msg.replica.incarnation, request->replica.incarnation);
}

static struct wire_peer put_request(uint64_t id)
{
    return (struct wire_peer){.type = PEER_PUT,
                              .id = id,
                              .replica = {.partition = 3, .slot = 1, .incarnation = 9, .fence = 2},
                              .u.put = {.key = {.bucket = 1, .partition = slice_str("key")},
                                        .state = {.kind = STATE_LWW, .value = slice_str("v")}}};
}

static void a_request_without_memory_for_its_letter_bounces(void **state)
{
    struct rig *r = rig_new();
    struct addr sibling = {.kind = ADDR_WORKER, .worker = 1};
    struct wire_peer request = put_request(5), reply = {.type = PEER_PUT_REPLY, .id = 6};
    struct done done;

    fail_allocations = 1;
    send_peer(r, sibling, &request);
    fail_allocations = 0;
    assert_true(list_empty(&r->wl.outboxes[1]));
    assert_refused(r, &request, PEER_PUT_REPLY, ADDR_WORKER);
    fail_allocations = 1;
    send_peer(r, sibling, &reply);
    fail_allocations = 0;
    assert_false(dones_take(&r->wl.dones, &done)); /* nobody here waits for a reply */
    send_peer(r, sibling, &request);
    assert_false(list_empty(&r->wl.outboxes[1]));
    assert_false(dones_take(&r->wl.dones, &done));
    rig_free(r);
}

static const struct wire_peer *last_letter(struct rig *r)
{
    assert_false(list_empty(&r->wl.outboxes[1]));
    return &list_entry(r->wl.outboxes[1].prev, struct letter, link)->u.peer.msg;
}

static void values_on_their_way_to_a_sibling_are_bounded(void **state)
{
    static uint8_t value[1u << 20];
    struct rig *r = rig_new();
    struct addr sibling = {.kind = ADDR_WORKER, .worker = 1};
    struct wire_peer request = put_request(5), small = put_request(6);
    struct wire_peer read = {
        .type = PEER_GET_REPLY,
        .id = 11,
        .replica = {.partition = 3, .slot = 1, .incarnation = 9, .fence = 2},
        .u.get_reply = {.found = FOUND_STATE,
                        .state = {.kind = STATE_LWW, .value = slice_of(value, sizeof(value))}}};
    struct done done;

    request.u.put.state.value = slice_of(value, sizeof(value));
    for (size_t bytes = 0; bytes <= MAILBOX_PAYLOAD_MAX; bytes += sizeof(value)) {
        send_peer(r, sibling, bytes % (2 * sizeof(value)) ? &request : &read);
        assert_int_equal(last_letter(r)->error, 0);
    }
    send_peer(r, sibling, &read);
    assert_int_equal(last_letter(r)->type, PEER_GET_REPLY);
    assert_int_equal(last_letter(r)->error, ERR_OVERLOADED);
    assert_int_equal(last_letter(r)->id, 11);
    assert_int_equal(last_letter(r)->u.get_reply.state.value.len, 0);
    assert_false(dones_take(&r->wl.dones, &done));
    send_peer(r, sibling, &request);
    assert_refused(r, &request, PEER_PUT_REPLY, ADDR_WORKER);
    send_peer(r, sibling, &small);
    assert_int_equal(last_letter(r)->id, 6);
    assert_int_equal(last_letter(r)->type, PEER_PUT);
    atomic_store(&r->node.letter_bytes[1], 0); /* it has taken them */
    send_peer(r, sibling, &read);
    assert_int_equal(last_letter(r)->error, 0);
    rig_free(r);
}

static void refusals_are_bounded(void **state)
{
    struct rig *r = rig_new();
    struct addr sibling = {.kind = ADDR_WORKER, .worker = 1};
    struct wire_peer request = put_request(5);

    for (unsigned i = 0; i < DONES_REFUSALS_MAX + 10; i++) {
        fail_allocations = 1;
        send_peer(r, sibling, &request);
    }
    fail_allocations = 0;
    for (unsigned i = 0; i < DONES_REFUSALS_MAX; i++)
        assert_refused(r, &request, PEER_PUT_REPLY, ADDR_WORKER);
    assert_int_equal(r->wl.dones.n, 0);
    assert_int_equal(r->wl.dones.n_refusals, 0);
    rig_free(r);
}

/* The last message in the link's out-buffer. */
static void last_message(struct conn *c, size_t from, struct arena *arena, struct wire_peer *ret)
{
    struct slice body;
    size_t used, want;

    assert_int_equal(
        frame_next(slice_of(c->out.data + from, c->out.len - from), &body, &used, &want), 1);
    assert_int_equal(used, c->out.len - from);
    assert_int_equal(wire_peer_unpack(body, arena, ret), 0);
}

/* Sends a leader's large messages where there is no room. `sent` returns the last one sent. */
static void assert_only_reads_are_refused(struct rig *r, struct addr to,
                                          const struct wire_peer *(*sent)(struct rig *r))
{
    static const uint8_t value[CONN_ANSWER_SMALL_BYTES + 1];
    struct wire_peer reply = {.type = PEER_LEAD_REPLY, .id = 11};
    struct wire_peer lead = {.type = PEER_LEAD, .id = 12};

    reply.u.lead_reply.result.value = slice_of(value, sizeof(value));
    send_peer(r, to, &reply);
    assert_int_equal(sent(r)->type, PEER_LEAD_REPLY);
    assert_int_equal(sent(r)->error, ERR_OVERLOADED);
    reply.u.lead_reply.result.done = true;
    send_peer(r, to, &reply);
    assert_int_equal(sent(r)->error, 0);
    assert_int_equal(sent(r)->u.lead_reply.result.value.len, sizeof(value));
    reply.u.lead_reply.result.done = false;
    reply.u.lead_reply.error.code = ERR_UNKNOWN_OUTCOME;
    send_peer(r, to, &reply);
    assert_int_equal(sent(r)->error, 0);
    assert_int_equal(sent(r)->u.lead_reply.error.code, ERR_UNKNOWN_OUTCOME);
    lead.u.lead.update.if_value = slice_of(value, sizeof(value));
    send_peer(r, to, &lead);
    assert_int_equal(sent(r)->id, 11);
    assert_refused(r, &lead, PEER_LEAD_REPLY, to.kind);
}

/* The last message in the out-buffer of the last connection; one of fixed layout. */
static const struct wire_peer *last_on_link(struct rig *r)
{
    static struct wire_peer msg;
    struct slice rest = buf_slice(&last_conn(r)->out), body = {0};
    size_t used, want;

    for (; rest.len > 0; rest = slice_of(rest.data + used, rest.len - used))
        assert_int_equal(frame_next(rest, &body, &used, &want), 1);
    assert_int_equal(wire_peer_unpack(body, NULL, &msg), 0);
    return &msg;
}

/* A refusal would tell the client that nothing was written. */
static void what_a_leader_says_of_a_write_is_never_refused(void **state)
{
    static const uint8_t value[1u << 20];
    struct rig *r = rig_new();
    struct wire_peer filler = put_request(5);
    struct letter *letter = letter_new(LETTER_SOCKET, 0);
    int fds[2];

    atomic_store(&r->node.letter_bytes[1], MAILBOX_PAYLOAD_MAX + 1);
    assert_only_reads_are_refused(r, (struct addr){.kind = ADDR_WORKER, .worker = 1}, last_letter);

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    letter->u.socket.fd = fds[1];
    link_accept(&r->wl, letter);
    letter_free(letter);
    struct addr back = {.kind = ADDR_LINK, .link = last_conn(r)->id};
    filler.u.put.state.value = slice_of(value, sizeof(value));
    send_peer(r, back, &filler);
    conn_flush(last_conn(r)); /* the kernel has a part: the out-buffer begins anew behind it */
    while (conn_unsent(last_conn(r)) <= LINK_OUT_BYTES_MAX)
        send_peer(r, back, &filler);
    assert_only_reads_are_refused(r, back, last_on_link);
    close(fds[0]);
    rig_free(r);
}

/* The kernel has these bytes, and the connection has made no room for a copy. */
static void assert_sent_at_once(const struct conn *c, int fd, struct buf *bytes)
{
    static uint8_t got[2 * CONN_ZERO_COPY_BYTES];
    ssize_t n = recv(fd, got, sizeof(got), MSG_DONTWAIT);

    assert_in_range(n, bytes->len, sizeof(got));
    assert_memory_equal(got + n - bytes->len, bytes->data, bytes->len);
    assert_true(conn_unsent(c) == 0 && c->out.cap < CONN_ZERO_COPY_BYTES);
    buf_deinit(bytes);
}

static void large_values_go_out_without_a_copy(void **state)
{
    static const uint8_t bytes[CONN_ZERO_COPY_BYTES] = "a value";
    struct slice value = slice_of(bytes, sizeof(bytes));
    struct wire_response res = {
        .id = 1, .type = RESULT_GET, .u.get = {.found = true, .value = value, .replicas = 1}};
    struct wire_peer put = put_request(5);
    struct letter *letter = letter_new(LETTER_SOCKET, 0);
    struct rig *r = rig_new();
    struct buf whole = {0};
    int client[2], link[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, client), 0);
    client_accept_frames(&r->wl, client[1]);
    assert_int_equal(conn_respond(last_conn(r), &res, value.len), 0);
    assert_int_equal(wire_response_pack(&res, &whole), 0);
    assert_sent_at_once(last_conn(r), client[0], &whole);

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, link), 0);
    letter->u.socket.fd = link[1];
    link_accept(&r->wl, letter);
    letter_free(letter);
    put.u.put.state.value = value;
    send_peer(r, (struct addr){.kind = ADDR_LINK, .link = last_conn(r)->id}, &put);
    assert_int_equal(wire_peer_pack(&put, &whole), 0);
    assert_sent_at_once(last_conn(r), link[0], &whole);
    close(client[0]);
    close(link[0]);
    rig_free(r);
}

static struct ring *ring_of_one_node(void)
{
    static uint32_t zero[64], one[64];
    static uint64_t incarnation[64];
    static struct wire_member member;
    struct wire_ring wire = {.epoch = 1,
                             .cluster_id = {{2}},
                             .n_partitions = 64,
                             .n_replicas = 1,
                             .n_slots = 1,
                             .next_incarnation = 65,
                             .members = &member,
                             .n_members = 1,
                             .voters = zero,
                             .n_voters = 1,
                             .buckets = one,
                             .n_buckets = 1,
                             .fence = one,
                             .primary = zero,
                             .slot_member = zero,
                             .slot_incarnation = incarnation,
                             .slot_state = one};
    struct ring *ring;

    for (uint32_t p = 0; p < 64; p++) {
        one[p] = 1;
        incarnation[p] = 1 + p;
    }
    member = (struct wire_member){.id = {{1}},
                                  .name = slice_str("n1"),
                                  .client_address = slice_str("127.0.0.1:7400"),
                                  .peer_address = slice_str("127.0.0.1:7401"),
                                  .weight = 1};
    assert_int_equal(ring_new(&wire, NULL, NULL, &ring), 0);
    return ring;
}

static void a_link_announces_the_gets_that_the_store_can_have(void **state)
{
    const struct wire_peer get = {.type = PEER_GET, .u.get.key = {1, slice_str("key"), {0}}};
    struct wire_peer put = put_request(5), unknown = get;
    struct letter *letter = letter_new(LETTER_SOCKET, 0);
    struct rig *r = rig_new();
    struct buf in = {0};
    struct conn *c;
    size_t at;
    int fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    letter->u.socket.fd = fds[1];
    link_accept(&r->wl, letter);
    letter_free(letter);
    c = last_conn(r);
    unknown.u.get.key.bucket = BUCKET_OWN | 2;
    assert_int_equal(wire_peer_pack(&put, &in), 0);
    assert_int_equal(wire_peer_pack(&unknown, &in), 0);
    for (uint32_t i = 0; i < STORE_PREFETCH_MAX + 2; i++)
        assert_int_equal(wire_peer_pack(&get, &in), 0);
    in.len--; /* the last frame is incomplete */

    assert_int_equal(c->handler->look_ahead(c, buf_slice(&in)), in.len); /* no ring yet */
    assert_int_equal(n_prefetched, 0);
    r->wl.ring = ring_of_one_node();
    at = c->handler->look_ahead(c, buf_slice(&in));
    assert_int_equal(n_prefetched, STORE_PREFETCH_MAX - 2);
    at += c->handler->look_ahead(c, slice_from(buf_slice(&in), at));
    assert_int_equal(n_prefetched, STORE_PREFETCH_MAX + 1);
    assert_int_equal(c->handler->look_ahead(c, slice_from(buf_slice(&in), at)), 0);
    ring_unref(r->wl.ring);
    buf_deinit(&in);
    close(fds[0]);
    rig_free(r);
}

static void a_full_link_refuses_instead_of_losing(void **state)
{
    struct rig *r = rig_new();
    size_t len = 8u << 20, before;
    uint8_t *value = calloc(1, len);
    struct wire_peer request = put_request(5), got;
    struct wire_peer read = {
        .type = PEER_GET_REPLY,
        .id = 11,
        .replica = {.partition = 3, .slot = 1, .incarnation = 9, .fence = 2},
        .u.get_reply = {.found = FOUND_STATE,
                        .state = {.kind = STATE_LWW, .value = slice_of(value, len)}}};
    struct wire_peer wrote = {
        .type = PEER_PUT_REPLY, .id = 12, .u.put_reply = {.outcome = OUTCOME_STORED}};
    struct letter *letter = letter_new(LETTER_SOCKET, 0);
    struct arena arena;
    struct done done;
    int fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    letter->u.socket.kind = SOCKET_LINK;
    letter->u.socket.fd = fds[1];
    letter->u.socket.node = 1;
    link_accept(&r->wl, letter);
    letter_free(letter);
    struct conn *c = list_entry(r->wl.loop.conns.prev, struct conn, all);
    struct addr back = {.kind = ADDR_LINK, .node = 1, .link = c->id};

    arena_init(&arena, 1u << 20);
    send_peer(r, back, &request);
    assert_false(dones_take(&r->wl.dones, &done)); /* sent */
    while (conn_unsent(c) <= LINK_OUT_BYTES_MAX)
        send_peer(r, back, &read);
    before = c->out.len;
    send_peer(r, back, &read);
    last_message(c, before, &arena, &got);
    assert_int_equal(got.type, PEER_GET_REPLY);
    assert_int_equal(got.error, ERR_OVERLOADED);
    assert_int_equal(got.id, 11);
    assert_int_equal(got.replica.partition, 3);
    assert_int_equal(got.replica.incarnation, 9);
    before = c->out.len;
    send_peer(r, back, &wrote); /* small, and the truth */
    last_message(c, before, &arena, &got);
    assert_int_equal(got.type, PEER_PUT_REPLY);
    assert_int_equal(got.error, 0);
    assert_int_equal(got.u.put_reply.outcome, OUTCOME_STORED);
    before = c->out.len;
    assert_false(dones_take(&r->wl.dones, &done));
    send_peer(r, back, &request);
    assert_int_equal(c->out.len, before);
    assert_refused(r, &request, PEER_PUT_REPLY, ADDR_LINK);
    arena_deinit(&arena);
    free(value);
    close(fds[0]);
    rig_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_would_wait_for_the_disk_is_parked),
        cmocka_unit_test(a_scan_that_would_wait_is_parked_and_tried_again),
        cmocka_unit_test(a_scan_that_was_parked_too_long_is_not_tried_again),
        cmocka_unit_test(a_scan_that_cannot_be_parked_waits_for_the_disk),
        cmocka_unit_test(a_fact_overtakes_no_merge),
        cmocka_unit_test(a_fact_that_says_so_leaves_merges_parked),
        cmocka_unit_test(without_memory_to_park_it_is_read_at_once),
        cmocka_unit_test(small_puts_share_their_memory),
        cmocka_unit_test(too_much_that_waits_is_refused),
        cmocka_unit_test(what_was_parked_too_long_is_not_made),
        cmocka_unit_test(what_waited_too_long_for_the_store_is_not_stored),
        cmocka_unit_test(places_are_bounded),
        cmocka_unit_test(a_batch_larger_than_the_stores_bound_drains),
        cmocka_unit_test(the_batch_is_bounded_and_says_so),
        cmocka_unit_test(a_stored_write_is_never_called_unwritten),
        cmocka_unit_test(a_status_for_a_client_that_takes_nothing_is_refused),
        cmocka_unit_test(groups_for_a_client_that_takes_nothing_are_refused),
        cmocka_unit_test(a_status_that_comes_late_cuts_off_no_last_words),
        cmocka_unit_test(a_request_without_memory_for_its_letter_bounces),
        cmocka_unit_test(the_client_that_is_idle_for_longest_makes_room),
        cmocka_unit_test(values_on_their_way_to_a_sibling_are_bounded),
        cmocka_unit_test(refusals_are_bounded),
        cmocka_unit_test(what_a_leader_says_of_a_write_is_never_refused),
        cmocka_unit_test(large_values_go_out_without_a_copy),
        cmocka_unit_test(a_link_announces_the_gets_that_the_store_can_have),
        cmocka_unit_test(a_full_link_refuses_instead_of_losing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
