/* replica_compare: a slot's replies to another slot that compares their hash trees.
 *
 * The first request, about the whole partition, reads our tree. For a while, the following requests
 * about its parts are answered from that copy. So a descent sees our slot at one moment, and the
 * tree, which takes milliseconds to read under load, is read once.
 *
 * A row has no tree. The interval that a request names is cut and summed anew each time
 * (upkeep/range_digest.h).
 */
#include "server/core/replica/replica.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"

/* The request, kept in pending.bytes. */
struct compare_ask {
    uint64_t digest, salt;
    uint32_t slot, bits, n_arcs;
    bool fills;    /* the asker is being filled: it holds nothing that we could lack */
    bool is_first; /* it is about the whole partition */
    uint32_t arcs[LIMIT_COMPARE_ARCS];
};

/* The same in a row, with the progress and the reply. */
struct row_ask {
    struct compare_ask ask;
    bool bounds_only;
    struct digest_sums sums;
    struct wire_sum told[LIMIT_COMPARE_SUMS];
};

/* 0, or the error to answer with. */
static int check_ask(const struct worker *w, const struct wire_peer *msg)
{
    uint32_t bits = ring_tree_bits(w->ring);
    uint32_t level = msg->u.compare.bits;
    size_t n = msg->u.compare.n_arcs;

    if (level == 0)
        return n == 0 ? 0 : ERR_BAD_REQUEST;
    if (level <= bits || level % TREE_STEP_BITS != 0 || n == 0 ||
        msg->u.compare.arcs[n - 1] >= 1u << (level - bits))
        return ERR_BAD_REQUEST;
    return 0;
}

/* Parts of all arcs that were asked for; NULL: no memory. */
static struct blob *parts_of(const struct worker *w, const struct compare_ask *ask,
                             const uint64_t *leaves, size_t *ret_n)
{
    static const uint32_t whole[] = {0};
    uint32_t bits = ask->bits ? ask->bits : ring_tree_bits(w->ring);
    const uint32_t *arcs = ask->bits ? ask->arcs : whole;
    uint32_t n_arcs = ask->bits ? ask->n_arcs : 1, n = tree_n_parts(bits) / 2;
    struct blob *blob = blob_new((size_t)n_arcs * n * sizeof(uint32_t));

    for (uint32_t i = 0; blob && i < n_arcs; i++)
        tree_parts(leaves, bits, arcs[i], ask->salt,
                   (uint32_t *)(void *)blob->data + (size_t)i * n);
    *ret_n = (size_t)n_arcs * n;
    return blob;
}

/* Begins the reply. digest: ours, of the whole partition. True: the asker is to get the parts. */
static bool begin_reply(struct worker *w, const struct pending *p, const struct compare_ask *ask,
                        uint64_t digest, struct wire_peer *reply)
{
    const struct floor *floor = floor_of(w, p->replica.partition);

    replica_reply_init(w, reply, PEER_COMPARE_REPLY, p->id, &p->replica, 0);
    reply->u.compare_reply.closed = floor_closed(w, p->replica.partition);
    if (floor) {
        reply->u.compare_reply.settled = floor->settled;
        reply->u.compare_reply.kept = floor->feed;
    }
    if (ask->fills && floor)
        reply->u.compare_reply.promise = floor->promised;
    reply->u.compare_reply.digest = digest;
    if (ask->is_first && !ask->fills)
        antientropy_heard(w, p->replica.partition, ask->slot, digest == ask->digest);
    reply->u.compare_reply.later = ask->is_first && !ask->fills && digest != ask->digest &&
                                   antientropy_is_busy(w, p->replica.partition, ask->slot);
    return !ask->is_first || (digest != ask->digest && !reply->u.compare_reply.later);
}

static void answer(struct worker *w, struct pending *p, const struct compare_ask *ask,
                   const struct tree_view *v, struct effects *out)
{
    const uint64_t *leaves = (const uint64_t *)(const void *)v->leaves->data;
    uint64_t digest = tree_digest(leaves, (uint32_t)(v->leaves->len / sizeof *leaves));
    struct wire_peer reply;
    struct blob *parts = NULL;
    size_t n = 0;

    if (begin_reply(w, p, ask, digest, &reply)) {
        parts = parts_of(w, ask, leaves, &n);
        if (!parts) {
            pending_refuse(w, p, ERR_NO_MEMORY, out);
            return;
        }
        reply.u.compare_reply.parts = (const uint32_t *)(const void *)parts->data;
        reply.u.compare_reply.n_parts = n;
    }
    worker_bury(w, p->bytes);
    p->bytes = parts;
    pending_answer(w, p, &reply, v->lsn, out);
}

/* ---- rows ---------------------------------------------------------------------------------- */

static struct row_ask *row_ask_of(const struct pending *p)
{
    return (struct row_ask *)(void *)p->bytes->data;
}

static void begin_row(struct worker *w, struct pending *p, const struct compare_ask *ask,
                      const struct wire_peer *msg, struct effects *out)
{
    struct store_range interval;
    struct row_ask *row;

    if (!digest_interval_in(w, p->replica.partition, msg->u.compare.low, msg->u.compare.high,
                            &interval)) {
        pending_refuse(w, p, ERR_BAD_REQUEST, out);
        return;
    }
    p->bytes = blob_new(sizeof *row);
    if (!p->bytes) {
        pending_refuse(w, p, ERR_NO_MEMORY, out);
        return;
    }
    row = row_ask_of(p);
    row->ask = *ask;
    row->ask.is_first = msg->u.compare.low.len == 0;
    row->bounds_only = msg->u.compare.bounds_only && !row->ask.is_first;
    digest_sums_init(&row->sums, interval);
    row->sums.cuts = true;
    digest_sums_emit(&row->sums, pending_cookie(w, p), out);
}

static void answer_row(struct worker *w, struct pending *p, struct effects *out)
{
    struct row_ask *row = row_ask_of(p);
    const struct digest_sums *sums = &row->sums;
    struct wire_peer reply;

    for (uint32_t i = 0; i < sums->n; i++)
        row->told[i] =
            (struct wire_sum){.low = i ? store_bound_slice(&sums->bounds[i]) : (struct slice){0},
                              .digest = sums->digests[i]};
    if (begin_reply(w, p, &row->ask, tree_digest(sums->digests, sums->n), &reply)) {
        reply.u.compare_reply.sums = row->told;
        reply.u.compare_reply.n_sums = sums->n;
    }
    pending_answer(w, p, &reply, sums->lsn, out);
}

void replica_summed(struct worker *w, const struct event *in, struct effects *out)
{
    struct pending *p = pending_of(w, in->u.summed.cookie);
    int err;

    if (!p)
        return;
    if (p->kind == PENDING_PURGE) {
        replica_purge_summed(w, p, in, out);
        return;
    }
    err = in->u.summed.error ? -in->u.summed.error : pending_check(w, p);
    if (pending_gives_up(w, p, err, out))
        return;
    if (digest_sums_take(&row_ask_of(p)->sums, in->u.summed.result) || row_ask_of(p)->bounds_only)
        answer_row(w, p, out);
    else
        digest_sums_emit(&row_ask_of(p)->sums, pending_cookie(w, p), out);
}

/* ---- requests ------------------------------------------------------------------------------ */

/* Takes the floors that we have missed. */
static void adopt_floors(struct worker *w, const struct wire_peer *msg)
{
    uint32_t partition = msg->replica.partition;

    floor_settle(w, partition, msg->u.compare.settled);
    floor_keep(w, partition, msg->u.compare.kept);
    if (!floor_is_early(w, partition, msg->u.compare.closed, msg))
        floor_close(w, partition, msg->u.compare.closed);
}

void replica_compare(struct worker *w, struct addr from, const struct wire_peer *msg,
                     struct effects *out)
{
    bool fills = msg->u.compare.filling != 0;
    int err = check_ask(w, msg);
    struct compare_ask ask = {.digest = msg->u.compare.digest,
                              .salt = msg->u.compare.salt,
                              .slot = msg->u.compare.slot,
                              .bits = msg->u.compare.bits,
                              .fills = fills,
                              .is_first = msg->u.compare.bits == 0,
                              .n_arcs = (uint32_t)msg->u.compare.n_arcs};
    const struct tree_view *v;
    struct pending *p;
    struct effect *e;

    if (!err && fills && heal_is_damaged(w, msg->replica.partition))
        err = ERR_CORRUPT; /* our tree lacks the damaged record */
    adopt_floors(w, msg);
    p = err ? NULL : pending_new(w, PENDING_COMPARE, from, msg);
    if (!p) {
        replica_refuse(w, from, msg, err ? err : ERR_OVERLOADED, out);
        return;
    }
    p->work = fills ? WORK_STREAMING : WORK_REPAIR;
    p->overdue_ms = w->now_ms + TURNS_PATIENCE_MS;
    if (ring_row(w->ring, msg->replica.partition)) {
        begin_row(w, p, &ask, msg, out);
        return;
    }
    if (ask.n_arcs)
        memcpy(ask.arcs, msg->u.compare.arcs, ask.n_arcs * sizeof *ask.arcs);
    v = ask.bits ? tree_views_get(w, msg->replica.partition) : NULL;
    if (v) {
        answer(w, p, &ask, v, out);
        return;
    }
    p->bytes = blob_copy(slice_of(&ask, sizeof ask));
    if (!p->bytes) {
        pending_refuse(w, p, ERR_NO_MEMORY, out);
        return;
    }
    e = worker_emit(out, EFFECT_LEAVES);
    e->u.leaves.cookie = pending_cookie(w, p);
    e->u.leaves.range = ring_range(w->ring, msg->replica.partition);
}

void replica_leaves(struct worker *w, const struct event *in, struct effects *out)
{
    struct pending *p = pending_of(w, in->u.leaves.cookie);
    const struct tree_view *v;
    struct compare_ask ask;
    int err;

    if (!p)
        return;
    if (p->kind == PENDING_PURGE) {
        replica_purge_leaves(w, p, in, out);
        return;
    }
    err = in->u.leaves.error ? -in->u.leaves.error : pending_check(w, p);
    if (err) {
        pending_refuse(w, p, err, out);
        return;
    }
    memcpy(&ask, p->bytes->data, sizeof ask);
    v = tree_views_put(w, p->replica.partition, in->u.leaves.leaves, in->u.leaves.n,
                       in->u.leaves.lsn);
    if (v)
        answer(w, p, &ask, v, out);
    else
        pending_refuse(w, p, ERR_NO_MEMORY, out);
}
