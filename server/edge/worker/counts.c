/* counts: how many records each replica of this node holds, and the root of its hash tree.
 *
 *     asking worker --LETTER_QUESTION--> worker 0 --> worker 1 ... --> control --> the answer
 *                                      each adds what it owns
 *
 * Only the worker that owns a partition may read its records, so the question visits every worker
 * with a table to fill in. Counting reads a summary of 8 KiB per partition, plus one disk lookup
 * for each record not yet in the data file: usually milliseconds, at worst seconds. So it runs only
 * on request, in slices, with a time limit. Partitions smaller than the range of one summary would
 * need a full scan and are not counted. A status counts the shared ring; the partitions of buckets
 * are counted by a tour (tour.h), which takes the same way.
 *
 * Counts may include writes that are not durable yet, so they do not tell what survives a crash.
 */
#include "server/edge/worker/counts.h"

#include "proto/base/number.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/ring.h"
#include "server/core/value/tree.h"
#include "server/edge/worker/tour.h"
#include "server/edge/worker/worker_loop.h"
#include <stdlib.h>

/* ---- the table ----------------------------------------------------------------------------- */

struct table {
    struct store_buckets buckets; /* of READY slots */
    struct store_info total;      /* of the same slots, all buckets */
    uint32_t n_counted;           /* those slots */
    uint64_t vnodes[];            /* of every partition: records, then tombstones, then digests */
};

static struct table *table_of(const struct letter *letter)
{
    return (struct table *)(void *)letter->u.question.counts->data;
}

/* For this ring. NULL: no memory, or nothing to be counted. */
static struct blob *table_new(const struct ring *ring)
{
    size_t n = wire_ring_n_shared(ring_wire(ring));
    struct blob *table =
        n <= STORE_ZONES ? blob_new(sizeof(struct table) + 3 * n * sizeof(uint64_t)) : NULL;

    if (table)
        memset(table->data, 0, table->len);
    return table;
}

/* The default bucket comes first, and has what no other has. */
static void tell_buckets(const struct table *t, const struct wire_ring *ring,
                         struct wire_bucket_status *buckets)
{
    buckets[0].n_records = t->total.n_records - t->total.n_tombstones;
    buckets[0].n_bytes = t->total.n_bytes;
    for (uint32_t i = 0; i < t->buckets.n; i++) {
        const struct store_bucket *b = &t->buckets.list[i];
        int at = buckets_find(ring, b->id);

        buckets[0].n_records -= b->n_records - b->n_tombstones;
        buckets[0].n_bytes -= b->n_bytes;
        if (at < 0)
            continue;
        buckets[at].n_records = b->n_records - b->n_tombstones;
        buckets[at].n_bytes = b->n_bytes;
    }
}

void counts_of(const struct letter *letter, const struct ring *ring,
               struct wire_bucket_status *buckets, struct wire_status_result *ret)
{
    uint32_t n = wire_ring_n_shared(ring_wire(ring));
    const struct table *t;

    if (!letter->u.question.counts || letter->u.question.epoch != ring_epoch(ring))
        return;
    t = table_of(letter);
    ret->vnode_records = t->vnodes;
    ret->vnode_tombstones = ret->vnode_records + n;
    ret->vnode_digests = ret->vnode_tombstones + n;
    if (t->buckets.is_partial)
        return;
    ret->n_counted = t->n_counted;
    tell_buckets(t, ring_wire(ring), buckets);
}

/* ---- counting ------------------------------------------------------------------------------ */

static bool is_ours(const struct worker_loop *wl, uint32_t partition)
{
    struct ring_entry entry;

    if (ring_owner(wl->ring, partition, wl->node->n_workers) != wl->index)
        return false;
    ring_lookup(wl->ring, partition, &entry);
    return ring_entry_slot(&entry, 0) >= 0;
}

/* leaves: room for those of a partition. */
static void count_one(struct worker_loop *wl, uint32_t partition, uint64_t *leaves, struct table *t)
{
    uint32_t n = wire_ring_n_shared(ring_wire(wl->ring));
    struct store_range range = ring_range(wl->ring, partition);
    struct store *s = wl->node->store;
    struct store_info info;
    uint64_t lsn;
    bool is_ready;

    if (!is_ours(wl, partition))
        return;
    wl->read = true;
    is_ready = ring_home(wl->ring, partition, 0).stay == STAY_READY;
    if (s->ops->bucket_info(s, wl->index, range, &info, is_ready ? &t->buckets : NULL) < 0) {
        t->buckets.is_partial = true;
        return;
    }
    if (is_ready) {
        t->total.n_records += info.n_records;
        t->total.n_tombstones += info.n_tombstones;
        t->total.n_bytes += info.n_bytes;
        t->n_counted++;
    }
    if (s->ops->leaves(s, wl->index, range, leaves, &lsn) < 0)
        return;
    t->vnodes[partition] = 1 + info.n_records;
    t->vnodes[n + partition] = 1 + info.n_tombstones;
    t->vnodes[2 * n + partition] = tree_digest(leaves, ring_n_leaves(wl->ring));
}

/* True if nothing is left. report NULL: the rows that the last one has not reached. */
static bool weigh_rows(struct worker_loop *wl, struct report *report, uint64_t until_ns)
{
    uint64_t now_ms = loop_now_ms(&wl->loop);

    wl->read = true;
    do {
        if (report ? !report_weigh(report, wl->core, wl->node->store, now_ms)
                   : !report_catch_up(wl->core, wl->node->store, now_ms))
            return true;
    } while (uv_hrtime() < until_ns);
    return false;
}

/* Counts for one slice. Returns true when this worker is finished with the first question. */
static bool count_slice(struct worker_loop *wl)
{
    struct counts *c = &wl->counts;
    const struct letter *letter = list_entry(c->letters.next, struct letter, link);
    uint64_t until_ns = uv_hrtime() + COUNTS_SLICE_US * 1000ull, *leaves;

    if (tour_of(letter))
        return weigh_rows(wl, tour_of(letter)->report, until_ns) ||
               loop_now_ms(&wl->loop) >= c->until_ms;
    if (!wl->ring || ring_epoch(wl->ring) != letter->u.question.epoch)
        return true;
    leaves = malloc(ring_n_leaves(wl->ring) * sizeof(*leaves));
    if (!leaves)
        return true; /* the remaining partitions get no count */
    while (c->at < wire_ring_n_shared(ring_wire(wl->ring)) && uv_hrtime() < until_ns)
        count_one(wl, c->at++, leaves, table_of(letter));
    free(leaves);
    return c->at == wire_ring_n_shared(ring_wire(wl->ring)) ||
           loop_now_ms(&wl->loop) >= c->until_ms;
}

/* ---- the way ------------------------------------------------------------------------------- */

static void pass_on(struct worker_loop *wl, struct letter *letter)
{
    struct node *n = wl->node;

    if (tour_of(letter))
        tour_visit(wl, tour_of(letter));
    if (wl->index + 1 < n->n_workers)
        loop_post_one(&n->workers[wl->index + 1]->loop, letter);
    else
        loop_post_one(n->control_loop, letter);
}

static void begin(struct worker_loop *wl);

/* The next question takes the timer, and its end gives it back. */
static void on_catch_up_timer(uv_timer_t *timer)
{
    struct worker_loop *wl = timer->data;

    wl->counts.is_behind = !weigh_rows(wl, NULL, uv_hrtime() + COUNTS_SLICE_US * 1000ull);
    if (wl->counts.is_behind && !wl->closing)
        uv_timer_start(timer, on_catch_up_timer, COUNTS_CATCH_UP_PAUSE_MS, 0);
}

static void on_count_timer(uv_timer_t *timer)
{
    struct worker_loop *wl = timer->data;
    struct counts *c = &wl->counts;

    if (!count_slice(wl)) {
        uv_timer_start(&c->timer, on_count_timer, COUNTS_PAUSE_MS, 0);
        return;
    }
    c->n_letters--;
    pass_on(wl, letters_pop(&c->letters));
    if (c->n_letters > 0)
        begin(wl);
    else if (c->is_behind)
        uv_timer_start(&c->timer, on_catch_up_timer, COUNTS_CATCH_UP_PAUSE_MS, 0);
}

/* The rows of one area have one owner, so a tour may spend most of its time at one worker. It
 * leaves each later one half of an equal share. */
static void begin(struct worker_loop *wl)
{
    struct counts *c = &wl->counts;
    const struct tour *tour = tour_of(list_entry(c->letters.next, struct letter, link));
    uint64_t share_ms = COUNTS_MS_MAX / wl->node->n_workers;
    uint64_t later_ms = (wl->node->n_workers - 1 - wl->index) * share_ms / 2;

    c->at = 0;
    c->until_ms = loop_now_ms(&wl->loop) + share_ms;
    if (tour) {
        c->until_ms = max_u64(c->until_ms - share_ms / 2, minus_u64(tour->until_ms, later_ms));
        c->is_behind = true;
        report_begin(tour->report, wl->core);
    }
    uv_timer_start(&c->timer, on_count_timer, 0, 0);
}

void counts_ask(struct worker_loop *wl, struct letter *letter)
{
    if (wl->ring) {
        letter->u.question.epoch = ring_epoch(wl->ring);
        letter->u.question.counts = table_new(wl->ring);
    }
    if (letter->u.question.counts)
        loop_post_one(&wl->node->workers[0]->loop, letter);
    else
        loop_post_one(wl->node->control_loop, letter);
}

void counts_take(struct worker_loop *wl, struct letter *letter)
{
    struct counts *c = &wl->counts;
    struct tour *tour = tour_of(letter);

    if (wl->closing || c->n_letters == COUNTS_WAITING_MAX || (tour && !tour->report)) {
        pass_on(wl, letter);
        return;
    }
    list_append(&c->letters, &letter->link);
    if (++c->n_letters == 1)
        begin(wl);
}

/* ---- life ---------------------------------------------------------------------------------- */

void counts_init(struct counts *c)
{
    list_init(&c->letters);
}

void counts_start(struct worker_loop *wl)
{
    uv_timer_init(&wl->loop.uv, &wl->counts.timer);
    wl->counts.timer.data = wl;
}

void counts_deinit(struct counts *c)
{
    letters_free(&c->letters);
}
