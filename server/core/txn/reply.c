/* reply: collects a transaction's results, and answers the client exactly once. */
#include "server/core/txn/forward.h"

#include "proto/base/number.h"

#include <assert.h>

/* The first room for the values of results: enough for the sums of all items. */
#define REPLY_VALUE_BYTES 512u

#define TEXT_CONFLICT                                                                              \
    "other writes have changed the transaction's keys while it held them; nothing was written"
#define TEXT_READS_TOO_MUCH                                                                        \
    "the values that the transaction reads have more than 4 MiB together; nothing was written. "   \
    "Check the versions of large values, and get them outside it"
#define TEXT_KEY_TOO_FULL                                                                          \
    "the old and the new value of a key in a transaction must fit 8 MiB together; nothing was "    \
    "written. Store large values under keys of their own, and let the transaction write their "    \
    "names"
#define TEXT_NO_ANSWER "the transaction may have been committed, but the answer did not come"
#define TEXT_FORGOTTEN "the record of the transaction's outcome may have expired: read its keys"
#define TEXT_MARK                                                                                  \
    "the attempt was aborted, or its timestamp is far from the current time; nothing was written"

/* ---- gathering ----------------------------------------------------------------------------- */

void reply_keep_error(struct txn *txn, const struct wire_error *error, uint32_t item)
{
    struct blob **text;

    if (txn->trouble >= TROUBLE_ERROR)
        return;
    txn->trouble = TROUBLE_ERROR;
    if (!txn->op)
        return;
    text = &txn->op->strong.found[TXN_FOUND_ERROR];
    blob_unref(*text);
    *text = error->text.len ? blob_copy(error->text) : NULL;
    txn->error = *error;
    txn->error.text = *text ? blob_slice(*text) : slice_str(err_text(error->code));
    txn->error.item = item;
    if (error->code == ERR_VALUE_TOO_LARGE && error->limit == 0) /* a leader's */
        txn->error.text = slice_str(TEXT_KEY_TOO_FULL);
}

void reply_note_stored(struct txn *txn, const struct txn_key *key, size_t bytes)
{
    struct wire_txn_item *item = reply_item(txn, key->first_item);

    item->stored_bytes = max_u32(item->stored_bytes, (uint32_t)bytes);
}

static void keep_refusal(struct txn *txn, const struct txn_items_walk *walk)
{
    struct wire_error error = txn_items_error(walk);

    if (error.code == ERR_NO_MEMORY) {
        reply_keep_error(txn, &error, error.item);
        return;
    }
    if (txn->trouble == TROUBLE_REFUSED && txn->refused < walk->index)
        return;
    txn->trouble = TROUBLE_REFUSED;
    txn->refused = walk->index;
    txn->error = error;
}

/* Makes room for `len` more bytes of values. 0, or why there is none. */
static int make_room(struct worker *w, struct txn *txn, size_t len)
{
    struct blob *old = txn->op->strong.shown, *room;
    size_t had = blob_slice(old).len, needed = txn->n_value_bytes + len;

    if (old && needed <= had)
        return 0;
    if (needed > LIMIT_TXN_BYTES)
        return ERR_VALUE_TOO_LARGE;
    needed = min_u64(max_u64(needed, max_u64(2 * had, REPLY_VALUE_BYTES)), LIMIT_TXN_BYTES);
    if (!op_charge(w, txn->op, needed - had))
        return ERR_OVERLOADED;
    room = blob_new(needed);
    if (!room)
        return ERR_NO_MEMORY;
    if (old)
        memcpy(room->data, old->data, txn->n_value_bytes);
    blob_unref(old);
    txn->op->strong.shown = room;
    return 0;
}

/* The room may move, so until the reply a result's time_ms tells where its value lies. */
static void keep_value(struct worker *w, struct txn *txn, uint32_t index)
{
    struct wire_update_result *result = &txn->results[index];
    int err = make_room(w, txn, result->value.len);
    struct wire_error error = {.code = err, .retryable = err_retryable(err)};

    if (err == ERR_VALUE_TOO_LARGE) {
        error.text = slice_str(TEXT_READS_TOO_MUCH);
        error.limit = LIMIT_TXN_BYTES;
    }
    if (err) {
        reply_keep_error(txn, &error, index + 1);
        return;
    }
    result->time_ms = txn->n_value_bytes;
    slice_put(txn->op->strong.shown->data + txn->n_value_bytes, result->value);
    txn->n_value_bytes += result->value.len;
}

void reply_keep_results(struct worker *w, struct txn *txn, const struct txn_key *key,
                        const struct wire_update_result *shown)
{
    struct state before = {.kind = STATE_STRONG,
                           .deleted = !shown->existed,
                           .type = shown->type,
                           .expires_ms = shown->expires_ms,
                           .value = shown->value,
                           .origin = {.hlc = shown->version.actor, .actor = shown->version.hlc}};
    struct state written = {.kind = STATE_STRONG, .origin = shown->intent};
    struct txn_items_walk walk;

    if (!txn->op)
        return;
    txn_items_begin(&walk, &key->key, key->items, &before, shown->time_ms);
    while (txn_items_next(&walk)) {
        struct wire_update_result *result = &txn->results[walk.index];

        *result = walk.ruling.result;
        if (txn_items_refuse(&walk)) {
            keep_refusal(txn, &walk);
            break;
        }
        if (walk.changes || walk.ruling.writes)
            result->version = state_shown_version(&written);
        if (result->value.len > 0 && !txn->trouble)
            keep_value(w, txn, walk.index);
    }
    txn_items_end(&walk);
}

/* ---- answering ----------------------------------------------------------------------------- */

/* The operation stands for the first key alone. The blob outlives it until the step ends. */
static void show_items(const struct txn *txn, struct effect *reply, const struct effect *end)
{
    struct effect *slow = reply + 1;

    assert(reply->type == EFFECT_REPLY);
    reply->u.reply.subject.bucket = txn->n_items > 0 ? SUBJECT_TXN : 0;
    reply->u.reply.txn = &txn->shown;
    if (slow < end && slow->type == EFFECT_SLOW)
        slow->u.slow.n_bytes = wire_txn_bytes(&txn->shown) + txn->n_value_bytes;
}

void reply_with(struct worker *w, struct txn *txn, struct wire_response *res, struct effects *out)
{
    struct effect *first = &out->list[out->n];
    struct op *op = txn->op;

    if (!op)
        return;
    txn->op = NULL;
    w->n_large_txn_keys -= txn->n_large_keys;
    if (op->strong.asker == ASKER_PEER) {
        forward_answer(w, txn, op, res, out);
        op_end(w, op);
    } else {
        op_reply(w, op, res, out);
        show_items(txn, first, &out->list[out->n]);
    }
    admit_queued(w);
}

void reply_place_values(struct txn *txn)
{
    for (struct wire_update_result *r = txn->results; r < txn->results + txn->n_items; r++) {
        r->value.data = r->value.len ? txn->op->strong.shown->data + r->time_ms : NULL;
        r->time_ms = 0;
    }
}

void reply_outcome(struct worker *w, struct txn *txn, enum wire_txn_outcome outcome,
                   struct effects *out)
{
    struct wire_response res = {.type = RESULT_TXN, .u.txn.outcome = outcome};

    if (!txn->op)
        return;
    if (outcome == TXN_DONE) {
        assert(txn->stage == TXN_STAGE_OVER && !txn->trouble); /* X7 */
        w->stats.n_txn_read += !txn->commits;
        reply_place_values(txn);
        res.u.txn.replies = blob_slice(txn->op->strong.found[TXN_FOUND_REPLIES]);
        res.u.txn.results = txn->results;
        res.u.txn.n_results = txn->n_items;
    } else if (outcome == TXN_REFUSED) {
        res.u.txn.results = &txn->results[txn->refused];
        res.u.txn.n_results = 1;
        res.u.txn.refused = txn->refused;
    }
    reply_with(w, txn, &res, out);
}

void reply_trouble(struct worker *w, struct txn *txn, struct effects *out)
{
    struct wire_response res = {.error = txn->error};

    if (!txn->op)
        return;
    assert(txn->stage < TXN_STAGE_COMMIT || txn->stage == TXN_STAGE_OVER); /* X7 */
    w->stats.n_txn_refused += txn->trouble == TROUBLE_REFUSED;
    if (txn->trouble == TROUBLE_CONFLICT) {
        w->stats.n_txn_conflicts++;
        res.error = (struct wire_error){
            .code = ERR_OVERLOADED, .text = slice_str(TEXT_CONFLICT), .retryable = true};
    }
    if (res.error.code)
        reply_with(w, txn, &res, out);
    else
        reply_outcome(w, txn, TXN_REFUSED, out);
}

void reply_unknown(struct worker *w, struct txn *txn, bool may_repeat, struct effects *out)
{
    struct wire_response res = {
        .error = {.code = ERR_UNKNOWN_OUTCOME,
                  .text = slice_str(may_repeat ? TEXT_NO_ANSWER : TEXT_FORGOTTEN),
                  .retryable = may_repeat}};

    reply_with(w, txn, &res, out);
}

void reply_mark(struct worker *w, struct txn *txn, uint64_t least, struct effects *out)
{
    struct wire_response res = {
        .error = {.code = ERR_TERM,
                  .text = slice_str(TEXT_MARK),
                  .retryable = true,
                  .limit = max_u64(least, clock_told(&w->clock, w->wall_ms))}};

    reply_with(w, txn, &res, out);
}
