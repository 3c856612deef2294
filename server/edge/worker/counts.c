/* counts: how many records each replica of this node holds, and the root of its hash tree.
 *
 *     asking worker --LETTER_QUESTION--> worker 0 --> worker 1 ... --> control --> the answer
 *                                      each adds what it owns
 *
 * Only the worker that owns a partition may read its records, so the question visits every worker
 * with a table to fill in. The counts come from the worker's usage cache. The digest is read each
 * time: a summary of 8 KiB per partition, plus one disk lookup for each record not yet in the data
 * file. Partitions smaller than the range of one summary would need a full scan and are not
 * counted. A status counts the shared ring; the partitions of buckets are counted by a tour
 * (tour.h), which takes the same way.
 *
 * After a question has run out of time, the next one reuses the digests of unchanged partitions, so
 * that it gets further.
 *
 * Counts may include writes that are not durable yet, so they do not tell what survives a crash.
 */
#include "server/edge/worker/counts.h"

#include "server/core/value/tree.h"
#include "server/edge/worker/worker_loop.h"
#include <stdlib.h>

/* ---- the table ----------------------------------------------------------------------------- */

struct table {
    struct usage_list buckets; /* of READY slots */
    uint32_t n_counted;        /* those slots */
    uint64_t vnodes[];         /* of every partition: records, then tombstones, then digests */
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
    for (size_t i = 0; i < ring_wire(ring)->n_buckets; i++) {
        struct data_usage u =
            usage_find(t->buckets.rows, t->buckets.n, ring_wire(ring)->buckets[i]);

        buckets[i].n_records = u.n_records;
        buckets[i].n_bytes = u.n_bytes;
        buckets[i].live_bytes = usage_live_bytes(u);
    }
    ret->has_live_bytes = true;
}

/* ---- counting ------------------------------------------------------------------------------ */

static bool has_slot(const struct usage_cache *usage, uint32_t partition)
{
    struct ring_entry entry;

    if (ring_owner(usage->ring, partition, usage->n_workers) != usage->worker)
        return false;
    ring_lookup(usage->ring, partition, &entry);
    return ring_entry_slot(&entry, 0) >= 0;
}

/* Leaves out the partition if the store fails. */
static void read_digest(struct counts *c, struct table *t, struct usage_cache *usage,
                        struct store *s)
{
    uint32_t n = ring_n_leaves(usage->ring);
    uint64_t *leaves = malloc(n * sizeof(*leaves)), lsn;
    int rc = -ERR_NO_MEMORY;

    polled_read_begin(&usage->read, s, usage->worker);
    if (leaves)
        rc = s->ops->leaves(s, usage->worker, ring_range(usage->ring, c->at), leaves, &lsn);
    c->has_digest = polled_read_end(&usage->read, s, usage->worker) && rc == 0;
    if (c->has_digest) {
        c->digest = tree_digest(leaves, n);
        usage_cache_note_digest(usage, c->at, c->digest);
    } else if (!usage->read.is_deferred) {
        t->buckets.is_partial = true;
        c->at++;
    }
    free(leaves);
}

static void add_partition(struct table *t, const struct usage_cache *usage, uint32_t partition,
                          uint64_t digest)
{
    uint32_t n = wire_ring_n_shared(ring_wire(usage->ring));
    struct data_usage all = usage_cache_total(usage, partition);

    if (!usage_cache_entry(usage, partition)) {
        t->buckets.is_partial = true;
        return;
    }
    t->vnodes[partition] = 1 + all.n_records + all.n_tombstones;
    t->vnodes[n + partition] = 1 + all.n_tombstones;
    t->vnodes[2 * n + partition] = digest;
    if (usage_cache_holds(usage, partition)) {
        usage_cache_add_to(usage, partition, &t->buckets);
        t->n_counted++;
    }
}

void counts_begin(struct counts *c, const struct usage_cache *usage)
{
    uint32_t n = 0;

    for (uint32_t p = 0; p < wire_ring_n_shared(ring_wire(usage->ring)); p++)
        n += has_slot(usage, p);
    *c = (struct counts){.pass = usage_cache_begin(usage, n, true),
                         .is_unfinished = true,
                         .follows_unfinished = c->is_unfinished};
}

bool counts_go_on(struct counts *c, const struct letter *letter, struct usage_cache *usage,
                  struct store *store)
{
    uint32_t n = wire_ring_n_shared(ring_wire(usage->ring));
    struct table *t = table_of(letter);

    if (ring_epoch(usage->ring) != letter->u.question.epoch)
        return false;
    while (c->at < n && !has_slot(usage, c->at))
        c->at++;
    c->is_unfinished = c->at < n;
    if (c->at == n)
        return false;
    if (!c->has_digest && c->follows_unfinished)
        c->has_digest = usage_cache_digest(usage, c->at, &c->digest);
    if (!c->has_digest) {
        read_digest(c, t, usage, store);
    } else if (!usage_cache_update(usage, &c->pass, c->at, store)) {
        add_partition(t, usage, c->at++, c->digest);
        c->has_digest = false;
    }
    return true;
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
