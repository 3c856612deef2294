/* long_poll: answers a long poll for the next keys in this worker's journal, its in-memory log of
 * changed keys. The poll comes from the worker that serves a client's `changes` request.
 *
 * A request that finds nothing waits as a *listener*. After each write all listeners advance over
 * the new entries, so even one that wants none of them never falls behind the oldest entry kept.
 * A reply has either journal entries, or the key ranges (*spans*) that this journal cannot serve
 * from the requested position, which are called *lost*.
 */
#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/order_span.h"
#include "proto/wire/wire_copy.h"
#include "server/core/feed/feed.h"
#include "server/core/replica/replica.h"
#include "server/core/ring/trash.h"
#include "server/core/upkeep/feed_journal.h"
#include "storage/merge.h"

#include <stdlib.h>

struct listener {
    struct list link;
    struct addr from;
    struct wire_peer msg;
    struct blob *bytes; /* of msg */
    uint64_t until_ms;
    uint64_t reached; /* a position: nothing up to it is wanted */
    uint64_t next;    /* the number of the first entry above `reached` */
};

/* Cells of the table by which a reply finds keys that it has already. */
#define SEEN_CELLS (2u * LIMIT_JOURNAL_KEYS)

struct gathering {
    struct wire_noted *noted;
    uint32_t n, n_keys;
    size_t bytes;
    uint16_t seen[SEEN_CELLS]; /* 1 + an index into `noted`; 0: free */
};

/* ---- spans --------------------------------------------------------------------------------- */

static uint64_t position_of(const struct wire_changes_request *req, uint32_t span)
{
    return req->position + (req->ahead ? req->ahead[span] : 0);
}

static struct order_span bounds_of(const struct wire_changes_request *req, uint32_t span)
{
    return req->n_bounds ? (struct order_span){req->bounds[2 * span], req->bounds[2 * span + 1]}
                         : (struct order_span){0};
}

/* The first span that does not end before this order key of the partition. */
static uint32_t first_span(const struct wire_changes_request *req, uint32_t partition,
                           struct slice order)
{
    uint32_t low = 0, high = (uint32_t)req->n_partitions;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        struct slice end = bounds_of(req, middle).high;

        if (req->partitions[middle] < partition ||
            (req->partitions[middle] == partition && end.len > 0 && slice_compare(end, order) <= 0))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool wants_key(const struct wire_journal *ask, const struct key *key)
{
    const struct wire_changes_request *req = ask->changes;

    return key->bucket == req->bucket && scan_range_has(&req->range, key) &&
           order_span_has((struct order_span){req->key_start, req->key_end}, key->partition) &&
           (ask->only.len == 0 || scan_prefixes_have(ask->only, key->partition));
}

/* The first span from `span` on to which the floor is news; n_partitions: there is none. */
static uint32_t span_of_floor(const struct wire_changes_request *req, const struct journal_entry *e,
                              uint32_t span)
{
    for (; span < req->n_partitions && req->partitions[span] == e->partition; span++)
        if (e->at > position_of(req, span))
            return span;
    return (uint32_t)req->n_partitions;
}

/* The first span to which the entry is news; n_partitions: there is none. */
static uint32_t span_of(const struct journal *j, const struct wire_journal *ask,
                        const struct journal_entry *e)
{
    const struct wire_changes_request *req = ask->changes;
    struct key key = journal_key(j, e);
    uint8_t room[ORDER_KEY_BYTES];
    struct slice order = {0};
    uint32_t span;

    if (!e->bucket)
        return span_of_floor(req, e, first_span(req, e->partition, order));
    if (!wants_key(ask, &key))
        return (uint32_t)req->n_partitions;
    if (req->n_bounds > 0)
        order = order_key(key.bucket, key.partition, e->number, room);
    span = first_span(req, e->partition, order);
    if (span < req->n_partitions && req->partitions[span] == e->partition &&
        e->at > position_of(req, span) && order_span_has(bounds_of(req, span), order))
        return span;
    return (uint32_t)req->n_partitions;
}

/* True if the store still has a put whose deadline passed long ago. */
static bool disk_hangs(const struct worker *w)
{
    for (const struct pending *p = w->pendings; p < w->pendings + w->pendings_high; p++)
        if (p->kind == PENDING_PUT && p->until_ms && p->until_ms + FEED_SILENT_MS < w->now_ms)
            return true;
    return false;
}

/* Lists the lost spans in feed.lost, and returns their number. A node that is cut off, or whose
 * disk hangs, stores no writes. So with `is_idle` it checks that neither is the cause. */
static size_t find_lost(struct worker *w, const struct listener *l, bool is_idle)
{
    const struct wire_changes_request *req = l->msg.u.journal.changes;
    bool hangs = is_idle && ring_wire(w->ring)->level >= LEVEL_TIMELINES && disk_hangs(w);
    size_t n = 0;

    for (uint32_t i = 0; i < req->n_partitions; i++) {
        uint64_t tenure = !w->journal || w->journal->id != req->journal
                              ? UINT64_MAX
                              : journal_tenure(w, req->partitions[i]);

        if (tenure == UINT64_MAX || tenure > max_u64(position_of(req, i), l->reached) || hangs ||
            trash_of_row(ring_wire(w->ring), req->partitions[i]) ||
            (is_idle && !worker_reaches_majority(w, req->partitions[i])))
            w->feed->lost[n++] = i;
    }
    return n;
}

/* ---- entries ------------------------------------------------------------------------------- */

/* Moves the listener over the entries that it does not want. True: it stands at a wanted one. */
static bool skip_unwanted(const struct journal *j, struct listener *l)
{
    const struct wire_journal *ask = &l->msg.u.journal;

    for (; l->next < j->end; l->reached = journal_entry(j, l->next++)->at) {
        const struct journal_entry *e = journal_entry(j, l->next);

        /* Every listener passes every entry, and most are of other buckets. */
        if ((!e->bucket || e->bucket == ask->changes->bucket) &&
            span_of(j, ask, e) < ask->changes->n_partitions)
            return true;
    }
    return false;
}

/* The cell of g.seen that has the key, or the free one for it. */
static uint16_t *seen_cell(struct gathering *g, const struct key *key)
{
    uint32_t cell = (uint32_t)(merge_key_hash(key) % SEEN_CELLS);

    for (; g->seen[cell]; cell = (cell + 1) % SEEN_CELLS) {
        const struct key *other = &g->noted[g->seen[cell] - 1].key;

        if (slice_equal(other->partition, key->partition) && slice_equal(other->sort, key->sort))
            break;
    }
    return &g->seen[cell];
}

/* False: the reply is full, and ends before this entry. A key is read after all its entries in the
 * reply were made, so the first stands for all. */
static bool gather_key(const struct journal *j, struct gathering *g, const struct journal_entry *e,
                       uint32_t span)
{
    struct key key = journal_key(j, e);
    uint16_t *cell = seen_cell(g, &key);

    if (*cell) {
        g->noted[*cell - 1].is_provisional &= e->is_provisional;
        return true;
    }
    if (g->n_keys == LIMIT_JOURNAL_KEYS ||
        (g->n_keys > 0 && g->bytes + e->value_len > LIMIT_SCAN_PAGE_BYTES))
        return false;
    g->noted[g->n++] = (struct wire_noted){.at = e->at,
                                           .span = span,
                                           .key = key,
                                           .incarnation = j->slots[e->partition].incarnation,
                                           .is_provisional = e->is_provisional};
    *cell = (uint16_t)g->n;
    g->n_keys++;
    g->bytes += e->value_len;
    return true;
}

/* A floor for which the reply has no room is left out: the next round brings a higher one. */
static void gather_floor(const struct journal *j, struct gathering *g,
                         const struct wire_changes_request *req, const struct journal_entry *e,
                         uint32_t span)
{
    for (; span < req->n_partitions && g->n - g->n_keys < LIMIT_JOURNAL_RISES;
         span = span_of_floor(req, e, span + 1))
        g->noted[g->n++] = (struct wire_noted){.at = e->at,
                                               .span = span,
                                               .settled = journal_settled(e),
                                               .timeline = journal_timeline(j, e)};
}

static void gather(struct worker *w, const struct listener *l, struct wire_journal_reply *ret)
{
    const struct wire_journal *ask = &l->msg.u.journal;
    const struct journal *j = w->journal;
    struct gathering g = {.noted = w->feed->noted};
    uint64_t number = l->next;

    for (; number < j->end; number++) {
        const struct journal_entry *e = journal_entry(j, number);
        uint32_t span = span_of(j, ask, e);

        if (span == ask->changes->n_partitions)
            continue;
        if (!e->bucket)
            gather_floor(j, &g, ask->changes, e, span);
        else if (!gather_key(j, &g, e, span))
            break;
    }
    ret->noted = g.noted;
    ret->n_noted = g.n;
    ret->at_end = number == j->end;
    ret->position = ret->at_end ? journal_position(w) : journal_entry(j, number)->at - 1;
}

/* ---- replies ------------------------------------------------------------------------------- */

static int refusal_of(const struct worker *w, const struct wire_peer *msg)
{
    const struct wire_changes_request *req = msg->u.journal.changes;

    return w->stopping ? ERR_SHUTTING_DOWN
                       : worker_feed_refusal(w, req->bucket, req->feed, msg->ring_epoch);
}

/* False: there is nothing to tell, and the listener may wait. */
static bool answer(struct worker *w, struct listener *l, struct effects *out)
{
    struct wire_peer reply;
    struct wire_journal_reply *told = &reply.u.journal_reply;
    struct blob *bytes;

    replica_reply_init(w, &reply, PEER_JOURNAL_REPLY, l->msg.id, &l->msg.replica,
                       refusal_of(w, &l->msg));
    told->lost = w->feed->lost;
    told->n_lost = reply.error ? 0 : find_lost(w, l, false);
    if (!reply.error && told->n_lost == 0) {
        l->next = journal_find(w->journal, l->reached);
        if (!skip_unwanted(w->journal, l) && w->now_ms < l->until_ms)
            return false;
        told->n_lost = l->next == w->journal->end ? find_lost(w, l, true) : 0;
    }
    told->position = l->reached;
    if (!reply.error && told->n_lost == 0)
        gather(w, l, told);
    bytes = wire_peer_keep(&reply);
    worker_bury(w, bytes);
    if (bytes)
        worker_send(w, l->from, &reply, bytes, out);
    else
        replica_refuse(w, l->from, &l->msg, ERR_NO_MEMORY, out);
    return true;
}

/* 0, or why the listener cannot wait. The bytes of listeners have the limit of requests in flight,
 * but are counted apart, so that they take no room from gets and puts. */
static int keep(struct worker *w, const struct listener *asked)
{
    struct listener *l;

    if (w->feed->n_listeners == LIMIT_JOURNAL_WAITERS ||
        w->feed->listener_bytes >= w->inflight_bytes_max)
        return ERR_OVERLOADED;
    l = malloc(sizeof *l);
    if (!l)
        return ERR_NO_MEMORY;
    *l = *asked;
    l->bytes = wire_peer_keep(&l->msg);
    if (!l->bytes) {
        free(l);
        return ERR_NO_MEMORY;
    }
    list_append(&w->feed->listeners, &l->link);
    w->feed->n_listeners++;
    w->feed->listener_bytes += l->bytes->len;
    w->feed->due_ms = min_u64(w->feed->due_ms, l->until_ms);
    return 0;
}

void long_poll_recv(struct worker *w, struct addr from, const struct wire_peer *msg,
                    struct effects *out)
{
    const struct wire_changes_request *req = msg->u.journal.changes;
    struct listener l = {.from = from,
                         .msg = *msg,
                         .until_ms = w->now_ms + min_u32(req->wait_ms, FEED_WAIT_MS),
                         .reached = req->position};
    int err = !feed_open(w) ? ERR_NO_MEMORY : answer(w, &l, out) ? 0 : keep(w, &l);

    if (err)
        replica_refuse(w, from, msg, err, out);
}

static void listener_free(struct worker *w, struct listener *l)
{
    w->feed->listener_bytes -= l->bytes->len;
    list_remove(&l->link);
    blob_unref(l->bytes);
    free(l);
    w->feed->n_listeners--;
}

/* After an upheaval all listeners are answered: their readers learn of a new ring that way. */
bool long_poll_go_on(struct worker *w, uint64_t *due_ms, struct effects *out)
{
    struct list *head = &w->feed->listeners;

    for (struct list *at = head->next; w->has_upheaval && at != head; at = at->next)
        list_entry(at, struct listener, link)->until_ms = 0;
    w->has_upheaval = false;
    for (struct list *at = head->next; at != head; at = at->next) {
        struct listener *l = list_entry(at, struct listener, link);

        if ((l->until_ms <= w->now_ms || l->next < w->journal->first ||
             skip_unwanted(w->journal, l)) &&
            answer(w, l, out)) {
            listener_free(w, l);
            return true;
        }
        *due_ms = min_u64(*due_ms, l->until_ms);
    }
    return false;
}

void long_poll_deinit(struct worker *w)
{
    struct list *head = &w->feed->listeners;

    for (struct list *at = head->next, *next = at->next; at != head; at = next, next = at->next)
        listener_free(w, list_entry(at, struct listener, link));
}
