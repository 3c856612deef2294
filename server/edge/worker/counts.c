/* counts: how many records each replica of this node holds, and the root of its hash tree.
 *
 *     asking worker --LETTER_QUESTION--> worker 0 --> worker 1 ... --> control --> the answer
 *                                      each adds what it owns
 *
 * Only the worker that owns a partition may read its records, so the question visits every worker
 * with a table to fill in. Counting reads a summary of 8 KiB per partition, plus one disk lookup
 * for each record not yet in the data file: usually milliseconds, at worst seconds. So it runs only
 * on request, in slices, with a time limit. Partitions smaller than the range of one summary would
 * need a full scan and are not counted.
 *
 * Counts may include writes that are not durable yet, so they do not tell what survives a crash.
 */
#include "server/edge/worker/counts.h"

#include "server/core/value/ring.h"
#include "server/core/value/tree.h"
#include "server/edge/worker/worker_loop.h"
#include <stdlib.h>

/* ---- the table ----------------------------------------------------------------------------- */

/* Of every partition: records, then tombstones, then digests. */
static uint64_t *table_of(const struct letter *letter)
{
    return (uint64_t *)(void *)letter->u.question.counts->data;
}

/* For this ring. NULL: no memory, or nothing to be counted. */
static struct blob *table_new(const struct ring *ring)
{
    uint32_t n = ring_wire(ring)->n_partitions;
    struct blob *table = n <= STORE_ZONES ? blob_new(3 * n * sizeof(uint64_t)) : NULL;

    if (table)
        memset(table->data, 0, table->len);
    return table;
}

void counts_of(const struct letter *letter, const struct ring *ring, struct wire_status_result *ret)
{
    uint32_t n = ring_wire(ring)->n_partitions;

    if (!letter->u.question.counts || letter->u.question.epoch != ring_epoch(ring))
        return;
    ret->vnode_records = table_of(letter);
    ret->vnode_tombstones = ret->vnode_records + n;
    ret->vnode_digests = ret->vnode_tombstones + n;
}

/* ---- counting ------------------------------------------------------------------------------ */

static bool is_ours(const struct worker_loop *wl, uint32_t partition, uint64_t first)
{
    struct ring_entry entry;

    if (token_worker(first, wl->node->n_workers) != wl->index)
        return false;
    ring_lookup(wl->ring, partition, &entry);
    return ring_entry_slot(&entry, 0) >= 0;
}

/* leaves: room for those of a partition. */
static void count_one(struct worker_loop *wl, uint32_t partition, uint64_t *leaves, uint64_t *table)
{
    uint32_t n = ring_wire(wl->ring)->n_partitions;
    uint64_t first = token_partition_first(partition, n);
    struct store_range range = {first, first + (UINT64_MAX / n)};
    struct store *s = wl->node->store;
    struct store_info info;
    uint64_t lsn;

    if (!is_ours(wl, partition, first))
        return;
    wl->read = true;
    if (s->ops->vnode_info(s, wl->index, range, &info) < 0 ||
        s->ops->leaves(s, wl->index, range, leaves, &lsn) < 0)
        return;
    table[partition] = 1 + info.n_records;
    table[n + partition] = 1 + info.n_tombstones;
    table[2 * n + partition] = tree_digest(leaves, tree_n_leaves(tree_partition_bits(n)));
}

/* Counts for one slice. Returns true when this worker is finished with the first question. */
static bool count_slice(struct worker_loop *wl)
{
    struct counts *c = &wl->counts;
    const struct letter *letter = list_entry(c->letters.next, struct letter, link);
    uint64_t until_ns = uv_hrtime() + COUNTS_SLICE_US * 1000ull, *leaves;
    uint32_t n;

    if (!wl->ring || ring_epoch(wl->ring) != letter->u.question.epoch)
        return true;
    n = tree_n_leaves(tree_partition_bits(ring_wire(wl->ring)->n_partitions));
    leaves = malloc(n * sizeof(*leaves));
    if (!leaves)
        return true; /* the remaining partitions get no count */
    while (c->at < ring_wire(wl->ring)->n_partitions && uv_hrtime() < until_ns)
        count_one(wl, c->at++, leaves, table_of(letter));
    free(leaves);
    return c->at == ring_wire(wl->ring)->n_partitions || loop_now_ms(&wl->loop) >= c->until_ms;
}

/* ---- the way ------------------------------------------------------------------------------- */

static void pass_on(struct worker_loop *wl, struct letter *letter)
{
    struct node *n = wl->node;

    if (wl->index + 1 < n->n_workers)
        loop_post_one(&n->workers[wl->index + 1]->loop, letter);
    else
        loop_post_one(n->control_loop, letter);
}

static void begin(struct worker_loop *wl);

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
}

static void begin(struct worker_loop *wl)
{
    struct counts *c = &wl->counts;

    c->at = 0;
    c->until_ms = loop_now_ms(&wl->loop) + COUNTS_MS_MAX / wl->node->n_workers;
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

    if (wl->closing || c->n_letters == COUNTS_WAITING_MAX) {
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
