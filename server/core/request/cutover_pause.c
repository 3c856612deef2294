/* cutover_pause: see cutover_pause.h. */
#include "server/core/request/cutover_pause.h"

#include "proto/base/number.h"
#include "server/core/request/fence_check.h"
#include "server/core/ring/bucket_cutover.h"
#include "server/core/ring/indexes.h"
#include "server/core/ring/trash.h"

#define TEXT_PAUSED                                                                                \
    "the bucket is paused for a cutover to its copy; nothing was written. If this lasts, `quoit "  \
    "admin status` says what to do"
#define TEXT_NOT_RETIRED                                                                           \
    "the bucket's cutover was reversed since its name was looked up: look the name up again"

static struct wire_error not_yet(const char *text)
{
    return (struct wire_error){.code = ERR_NOT_YET, .text = slice_str(text), .retryable = true};
}

static bool holds_back(const struct bucket *b, bool writes, bool is_txn)
{
    return b && b->pause.epoch && (writes || (is_txn && !b->pause.copy));
}

static struct wire_error bucket_error(const struct worker *w, const struct wire_request *req,
                                      uint32_t id, bool writes)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    const struct bucket *b = cutover_bucket(ring, id);
    const struct bucket *successor = bucket_successor(ring->definitions, ring->n_buckets, id);
    bool is_wrong = req->retired == id ? b && b->n_formers > 0 : successor != NULL;
    struct wire_error error = cutover_error(successor);

    /* The client may know of a switch that we do not, and that others have yet to hear of. */
    if (req->ring_epoch > ring->epoch && (is_wrong || (writes && cutover_involve(ring, id))))
        return not_yet(err_text(ERR_NOT_YET));
    if (!successor)
        error.text = slice_str(TEXT_NOT_RETIRED);
    if (is_wrong)
        return error;
    if (b && b->trashed && req->ring_epoch > ring->epoch) /* it may know of an undrop */
        return not_yet(err_text(ERR_NOT_YET));
    if (b && b->trashed)
        return (struct wire_error){.code = ERR_UNKNOWN_BUCKET, .text = slice_str(TRASH_HAS_BUCKET)};
    return holds_back(b, writes, req->op == OP_TXN) ? not_yet(TEXT_PAUSED) : (struct wire_error){0};
}

static struct wire_error txn_error(const struct worker *w, const struct wire_request *req)
{
    bool writes = wire_txn_writes(&req->u.txn);

    for (uint32_t i = 0; i < req->u.txn.n_items; i++) {
        struct wire_error error = bucket_error(w, req, req->u.txn.items[i].key.bucket, writes);

        error.item = i + 1;
        if (error.code)
            return error;
    }
    return (struct wire_error){0};
}

static struct wire_error request_error(const struct worker *w, const struct wire_request *req)
{
    if (req->op == OP_TXN)
        return txn_error(w, req);
    return bucket_error(w, req, req->op == OP_CHANGES ? req->u.changes->bucket : req->key.bucket,
                        op_writes(req->op));
}

struct wire_error pause_error(const struct worker *w, const struct wire_request *req)
{
    struct wire_error error = request_error(w, req);

    return error.code || !(w->has_fence || w->has_marks || req->mirror) ? error
                                                                        : fence_check_error(w, req);
}

bool pause_refuses(struct worker *w, uint64_t conn, const struct wire_request *req,
                   struct effects *out)
{
    struct wire_response res = {.id = req->id};

    if (req->op == OP_TXN)
        return false;
    res.error = pause_error(w, req);
    if (res.error.code)
        worker_reply(w, conn, &res, out);
    return res.error.code != 0;
}

/* ---- the reads that were taken before ------------------------------------------------------ */

/* A lookup in a global index has the id of the index's entries, and reads its base bucket. */
static bool is_newly_retired(const struct worker *w, const struct ring *held, uint32_t id)
{
    uint32_t base = indexes_base_of(ring_wire(held), id);

    id = base ? base : id;
    return cutover_is_retired(ring_wire(w->ring), id) && !cutover_is_retired(ring_wire(held), id);
}

static bool reads_retired(const struct worker *w, const struct ring *held, const struct op *op)
{
    const struct wire_txn_request *txn;

    if (op->stage != STAGE_TXN)
        return !op_writes((enum wire_op)op->kind) && is_newly_retired(w, held, op->key.bucket);
    txn = op->strong.internal->items;
    for (size_t i = 0; i < txn->n_items; i++)
        if (is_newly_retired(w, held, txn->items[i].key.bucket))
            return !wire_txn_writes(txn);
    return false;
}

/* A transaction finds out at its next step. */
static bool is_newly_trashed(const struct worker *w, const struct ring *held, const struct op *op)
{
    if (op->stage == STAGE_TXN ||
        trash_last_of(ring_wire(w->ring), op->key.bucket) <= ring_epoch(held))
        return false;
    return op->kind == OP_SCAN || trash_of_key(w->ring, &op->key) > ring_epoch(held);
}

void pause_recv_ring(struct worker *w, const struct ring *held)
{
    for (struct op *op = w->ops; op < w->ops + w->ops_high; op++)
        if (op->used && (reads_retired(w, held, op) || is_newly_trashed(w, held, op)))
            op->is_stale = true;
}

/* ---- the writes that were taken before ----------------------------------------------------- */

/* The epoch up to which a request for this key may be under way. */
static uint64_t epoch_allowed(const struct worker *w, const struct key *key, bool writes,
                              bool is_txn)
{
    const struct bucket *b = cutover_bucket(ring_wire(w->ring), key->bucket);
    uint64_t draining = writes ? fence_check_draining(w, key) : 0;

    if (draining)
        return draining - 1;
    return holds_back(b, writes, is_txn) ? b->pause.epoch - 1 : UINT64_MAX;
}

/* Writes that were handed here count too: their coordinator may have given up on them. So do
 * the offers of salvage. */
uint64_t worker_reached_epoch(const struct worker *w)
{
    uint64_t epoch = w->ring ? ring_epoch(w->ring) : 0;

    if (w->has_switch && w->offer_epoch)
        epoch = w->offer_epoch;
    for (const struct op *op = w->ops; w->has_switch && op < w->ops + w->ops_high; op++) {
        const struct wire_txn_request *txn;

        if (!op->used || !op_writes((enum wire_op)op->kind))
            continue;
        txn = op->stage == STAGE_TXN ? op->strong.internal->items : NULL;
        if (!txn)
            epoch = min_u64(epoch, epoch_allowed(w, &op->key, true, false));
        for (size_t i = 0; txn && i < txn->n_items; i++)
            epoch =
                min_u64(epoch, epoch_allowed(w, &txn->items[i].key, wire_txn_writes(txn), true));
    }
    return epoch;
}
