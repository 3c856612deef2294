/* replica_purge: a slot's side of a purge round (purge.h).
 *
 *   OPEN     raise the opened floor at once, write that fact, and reply when it is durable
 *   LIST     reply with digests: of all leaves, from the tree; of selected leaves, from their
 *            records at or below the floor. The reply waits until what it shows is durable. It
 *            carries the count of entered records from before the read, so a later entry shows
 *   FREEZE   drop our own requests, and reply with the present count
 *   CLOSE    close the floor as soon as possible; the reply does not wait for that
 *   SETTLE   in a settling round instead: raise the settled floor, unless only a majority takes
 *            part; take the quorum watermark (upkeep/feed_timeline.h); and thaw
 *
 * LIST and FREEZE are refused with NOT_YET while fetched records are on their way into the store:
 * those would enter without showing in the list or the count.
 *
 * In a row, a LIST names one interval, which the store sums in turns (upkeep/range_digest.h).
 *
 * In digests of records, those that floor_hides count as absent, because one slot may have removed
 * them and another not yet. That includes those that a feed keeps: an earlier round has compared
 * them. So lists agree although slots differ for a while on feeds or on the kept floor.
 */
#include "server/core/replica/replica.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"
#include "server/core/upkeep/purge.h"
#include "storage/merge.h"
#include <assert.h>

/* The request and its progress, kept in pending.bytes. */
struct purge_ask {
    uint64_t floor, entered; /* floor: its clock */
    struct purge_floor closed;
    uint64_t lsn;
    bool root_only;
    uint32_t n, at;     /* number of leaves (0: all, from the tree), and the one being read */
    struct place after; /* the scan continues after this key */
    uint32_t leaves[LIMIT_PULL_LEAVES];
    uint64_t digests[LIMIT_PULL_LEAVES];
    struct digest_sums sums; /* in a row; otherwise it has no parts */
};

static struct purge_ask *ask_of(struct pending *p)
{
    return (struct purge_ask *)(void *)p->bytes->data;
}

static void answer(struct worker *w, struct pending *p, uint64_t entered, const uint64_t *digests,
                   size_t n, uint64_t lsn, struct effects *out)
{
    struct wire_peer reply;

    replica_reply_init(w, &reply, PEER_PURGE_REPLY, p->id, &p->replica, 0);
    reply.u.purge_reply.entered = entered;
    reply.u.purge_reply.digests = digests;
    reply.u.purge_reply.n_digests = n;
    pending_answer(w, p, &reply, lsn, out);
}

/* ---- lists --------------------------------------------------------------------------------- */

static void read_all(struct worker *w, struct pending *p, struct effects *out)
{
    struct effect *e = worker_emit(out, EFFECT_LEAVES);

    e->u.leaves.cookie = pending_cookie(w, p);
    e->u.leaves.range = ring_range(w->ring, p->replica.partition);
}

static void read_leaf(struct worker *w, struct pending *p, struct effects *out)
{
    struct purge_ask *ask = ask_of(p);
    uint32_t leaf = ask->leaves[ask->at];
    struct effect *e = worker_emit_scan(out, pending_cookie(w, p), place_slice(&ask->after));

    e->u.scan.what.range = ring_leaf_range(w->ring, p->replica.partition, leaf, leaf);
}

/* 0, or the error to answer with. */
static int check_again(const struct worker *w, const struct pending *p, int error)
{
    return error ? -error : pending_check(w, p);
}

void replica_purge_leaves(struct worker *w, struct pending *p, const struct event *in,
                          struct effects *out)
{
    int err = check_again(w, p, in->u.leaves.error);
    uint64_t entered = ask_of(p)->entered;
    struct blob *copy;

    if (err) {
        pending_refuse(w, p, err, out);
        return;
    }
    if (ask_of(p)->root_only) {
        ask_of(p)->digests[0] = tree_digest(in->u.leaves.leaves, in->u.leaves.n);
        answer(w, p, entered, ask_of(p)->digests, 1, in->u.leaves.lsn, out);
        return;
    }
    copy = blob_copy(slice_of(in->u.leaves.leaves, in->u.leaves.n * sizeof *in->u.leaves.leaves));
    if (!copy) {
        pending_refuse(w, p, ERR_NO_MEMORY, out);
        return;
    }
    worker_bury(w, p->bytes);
    p->bytes = copy;
    answer(w, p, entered, (const uint64_t *)(const void *)copy->data, in->u.leaves.n,
           in->u.leaves.lsn, out);
}

static void count(const struct worker *w, struct purge_ask *ask, const struct wire_record *r)
{
    if (r->state.version.hlc <= ask->floor && !floor_hides(w, ask->closed, r))
        ask->digests[ask->at] ^= merge_digest(&r->key, &r->state);
}

void replica_purge_scanned(struct worker *w, struct pending *p, const struct event *in,
                           struct effects *out)
{
    const struct store_page *page = in->u.scanned.page;
    struct purge_ask *ask = ask_of(p);
    int err = check_again(w, p, in->u.scanned.error);

    if (err == ERR_CORRUPT && page && page->cursor_len > 0)
        heal_record(w, slice_of(page->cursor, page->cursor_len));
    if (err) { /* a damaged record's content is unknown, so no round can succeed */
        pending_refuse(w, p, err, out);
        return;
    }
    for (size_t i = 0; i < page->n; i++)
        count(w, ask, &page->items[i]);
    ask->lsn = page->lsn > ask->lsn ? page->lsn : ask->lsn;
    place_set(&ask->after,
              page->more ? slice_of(page->cursor, page->cursor_len) : (struct slice){0});
    ask->at += !page->more;
    if (ask->at == ask->n)
        answer(w, p, ask->entered, ask->digests, ask->n, ask->lsn, out);
    else if (!pending_gives_up(w, p, 0, out))
        read_leaf(w, p, out);
}

static void read_interval(struct worker *w, struct pending *p, const struct wire_peer *msg,
                          struct store_range interval, struct effects *out)
{
    struct purge_ask *ask = ask_of(p);

    digest_sums_init(&ask->sums, interval);
    ask->sums.filters = msg->u.purge.n_leaves > 0;
    ask->sums.filter = (struct store_filter){ask->floor, ask->closed};
    digest_sums_emit(&ask->sums, pending_cookie(w, p), out);
}

void replica_purge_summed(struct worker *w, struct pending *p, const struct event *in,
                          struct effects *out)
{
    const struct digest_result *result = in->u.summed.result;
    struct purge_ask *ask = ask_of(p);
    int err = check_again(w, p, in->u.summed.error);

    if (err == ERR_CORRUPT && result)
        heal_record(w, store_bound_slice(&result->sum.rest));
    if (err)
        pending_refuse(w, p, err, out);
    else if (digest_sums_take(&ask->sums, result))
        answer(w, p, ask->entered, ask->sums.digests, 1, ask->sums.lsn, out);
    else if (!pending_gives_up(w, p, 0, out))
        digest_sums_emit(&ask->sums, pending_cookie(w, p), out);
}

/* ---- steps --------------------------------------------------------------------------------- */

static bool is_taking_in(const struct worker *w, uint32_t partition)
{
    return antientropy_is_merging(w, partition) || heal_is_merging(w, partition);
}

/* 0, or the error to answer with. */
static int check_step(struct worker *w, const struct wire_peer *msg)
{
    const struct floor *f = floor_of(w, msg->replica.partition);
    size_t n_leaves = msg->u.purge.n_leaves;

    if (!f ||
        !digest_interval_has_leaf(w, msg->replica.partition, msg->u.purge.low, msg->u.purge.high,
                                  n_leaves > 0 ? msg->u.purge.leaves[n_leaves - 1] : 0))
        return ERR_BAD_REQUEST;
    /* The driver has not heard of the move yet. The new slot may have fetched a value whose
     * tombstone all others are about to forget (purge.h). A floor that was agreed before may still
     * be closed or settled, and a round of a majority says nothing about the new slot. */
    if (msg->u.purge.step < PURGE_CLOSE && !msg->u.purge.by_majority &&
        ring_move(w->ring, msg->replica.partition))
        return ERR_NOT_OWNER;
    /* A floor in the future would make all puts be stamped anew. A clock known to be behind is
     * allowed for: otherwise no partition of its node would ever be purged. */
    if (msg->u.purge.step == PURGE_OPEN &&
        version_wall_ms(msg->u.purge.floor.hlc) > w->wall_ms + w->clock.behind_ms)
        return ERR_CLOCK;
    if (msg->u.purge.step != PURGE_OPEN && !purge_floor_covers(f->opened, msg->u.purge.floor))
        return ERR_BAD_REQUEST;
    if (msg->u.purge.step == PURGE_LIST && is_taking_in(w, msg->replica.partition))
        return ERR_NOT_YET;
    /* A floor that is closed here needs no freeze: the others may take it from us in any
     * comparison. And its CLOSE would not thaw us. Every round has such a floor after clocks that
     * were ahead have been set right. */
    if (msg->u.purge.step == PURGE_FREEZE && !purge_floor_covers(f->closed, msg->u.purge.floor) &&
        !floor_freeze(w, msg->replica.partition))
        return ERR_NOT_YET;
    return 0;
}

static void answer_frozen(struct worker *w, struct pending *p, const struct wire_peer *msg,
                          struct effects *out)
{
    struct floor *f = floor_of(w, msg->replica.partition);
    struct wire_peer reply;

    assert(f);
    replica_reply_init(w, &reply, PEER_PURGE_REPLY, p->id, &p->replica, 0);
    reply.u.purge_reply.entered = f->entered;
    timeline_report(f, &msg->u.purge, &reply.u.purge_reply);
    pending_answer(w, p, &reply, 0, out);
}

static void take_step(struct worker *w, struct pending *p, const struct wire_peer *msg,
                      struct effects *out)
{
    struct floor *f = floor_of(w, msg->replica.partition);
    struct purge_ask *ask = ask_of(p);
    struct store_range interval;

    assert(f);
    p->work = WORK_CLEANUP;
    p->overdue_ms = w->now_ms + TURNS_PATIENCE_MS;
    ask->entered = f->entered;
    switch (msg->u.purge.step) {
    case PURGE_NONE:
        break;
    case PURGE_OPEN:
        timeline_join(f, &msg->u.purge);
        if (!floor_open(w, msg->replica.partition, msg->u.purge.floor, pending_cookie(w, p), out))
            pending_refuse(w, p, ERR_NO_MEMORY, out);
        return;
    case PURGE_LIST:
        if (digest_interval_in(w, msg->replica.partition, msg->u.purge.low, msg->u.purge.high,
                               &interval))
            read_interval(w, p, msg, interval, out);
        else if (ask->n)
            read_leaf(w, p, out);
        else
            read_all(w, p, out);
        return;
    case PURGE_FREEZE:
        answer_frozen(w, p, msg, out);
        return;
    case PURGE_CLOSE:
        if (floor_is_early(w, msg->replica.partition, msg->u.purge.floor, msg))
            break; /* learned in a comparison */
        floor_close(w, msg->replica.partition, msg->u.purge.floor);
        floor_keep(w, msg->replica.partition, msg->u.purge.kept);
        break;
    case PURGE_SETTLE:
        if (!msg->u.purge.by_majority)
            floor_settle(w, msg->replica.partition, msg->u.purge.floor.hlc);
        timeline_take(w, msg->replica.partition, &msg->u.purge);
        f->frozen_ms = 0;
        break;
    }
    answer(w, p, f->entered, NULL, 0, 0, out);
}

void replica_purge(struct worker *w, struct addr from, const struct wire_peer *msg,
                   uint64_t until_ms, struct effects *out)
{
    int err = check_step(w, msg);
    struct purge_ask ask = {.floor = msg->u.purge.floor.hlc,
                            .closed = floor_closed(w, msg->replica.partition),
                            .root_only = msg->u.purge.root_only,
                            .n = (uint32_t)msg->u.purge.n_leaves};
    struct pending *p;

    p = err ? NULL : pending_new(w, PENDING_PURGE, from, msg);
    if (!p) {
        replica_refuse(w, from, msg, err ? err : ERR_OVERLOADED, out);
        return;
    }
    p->until_ms = until_ms;
    if (ask.n)
        memcpy(ask.leaves, msg->u.purge.leaves, ask.n * sizeof *ask.leaves);
    p->bytes = blob_copy(slice_of(&ask, sizeof ask));
    if (p->bytes)
        take_step(w, p, msg, out);
    else
        pending_refuse(w, p, ERR_NO_MEMORY, out);
}

/* The opened floor is durable. */
void replica_purge_stored(struct worker *w, struct pending *p, const struct event *in,
                          struct effects *out)
{
    int err = check_again(w, p, in->u.stored.error);

    if (err)
        pending_refuse(w, p, err, out);
    else
        answer(w, p, ask_of(p)->entered, NULL, 0, 0, out);
}
