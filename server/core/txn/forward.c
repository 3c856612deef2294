/* forward: see forward.h. Numbers are little-endian, and a string follows its length.
 *
 *     request   id (16); u64 reservation; u8 home, number of items; u32 commands; the items
 *     item      u32 bucket; u16 partition key, sort key; the rest as in ../record/txn_items.h
 *     response  u32 stored_bytes of each item; u16 error code; then a failure or an outcome
 *     failure   u8 retryable, item; u64 limit, actual; u16 text
 *     outcome   u8 outcome, refused; u32 replies; a result for each item, for one, or for none
 *     result    u8 done, existed, type; u64 hlc, actor, expires_ms, ttl_ms; u32 value
 */
#include "server/core/txn/forward.h"

#include "proto/base/bytes.h"
#include "proto/base/number.h"
#include "proto/level.h"
#include "server/core/ring/txn_homes.h"

#include <stdlib.h>

/* Beyond this, the copying costs more than the steps' messages. */
#define FORWARD_BYTES_MAX (64u << 10)

#define REQUEST_BYTES (WIRE_ID_BYTES + 14u)
#define KEY_BYTES 8u
#define STORED_BYTES 4u
#define RESPONSE_BYTES 22u /* with the longer of failure and outcome */
#define RESULT_BYTES 39u

_Static_assert(TXN_WAVE_STEPS <= UINT8_MAX, "the number of items fits its byte");
_Static_assert(LIMIT_COMMANDS_BYTES + RESPONSE_BYTES +
                       TXN_WAVE_STEPS * (STORED_BYTES + RESULT_BYTES) <=
                   LIMIT_LEAD_REPLY_BYTES,
               "the longest replies of commands fit a response");

/* ---- bytes --------------------------------------------------------------------------------- */

static uint8_t *put_number(uint8_t *to, uint64_t number, unsigned len)
{
    bytes_put_le(to, number, len);
    return to + len;
}

static uint8_t *put_string(uint8_t *to, struct slice string, unsigned length_bytes)
{
    return slice_put(put_number(to, string.len, length_bytes), string);
}

/* After bytes that are cut short, it gives only zeros and empty strings. */
struct reader {
    struct slice rest;
    bool is_short;
};

static struct slice take_bytes(struct reader *r, size_t len)
{
    struct slice bytes = {0};

    r->is_short = r->is_short || !slice_take(&r->rest, len, &bytes);
    return bytes;
}

static uint64_t take_number(struct reader *r, unsigned len)
{
    struct slice bytes = take_bytes(r, len);

    return bytes_get_le(bytes.data, (unsigned)bytes.len);
}

static struct slice take_string(struct reader *r, unsigned length_bytes)
{
    return take_bytes(r, (size_t)take_number(r, length_bytes));
}

static bool is_whole(const struct reader *r)
{
    return !r->is_short && r->rest.len == 0;
}

/* ---- the request --------------------------------------------------------------------------- */

/* NULL: it is too large, or there is no memory. A step's key must lie in its blob: *ret_key. */
static struct blob *write_request(const struct wire_txn_request *asked, struct key *ret_key)
{
    size_t n = REQUEST_BYTES + asked->commands.len;
    struct blob *blob;
    uint8_t *to;

    for (const struct wire_txn_item *it = asked->items; it < asked->items + asked->n_items; it++)
        n += KEY_BYTES + it->key.partition.len + it->key.sort.len + txn_items_bytes(it);
    if (n > FORWARD_BYTES_MAX || !(blob = blob_new(n)))
        return NULL;
    to = slice_put(blob->data, slice_of(asked->id.b, WIRE_ID_BYTES));
    to = put_number(put_number(to, asked->reservation, 8), asked->home, 1);
    to = put_string(put_number(to, asked->n_items, 1), asked->commands, 4);
    for (const struct wire_txn_item *it = asked->items; it < asked->items + asked->n_items; it++) {
        *ret_key = it->key;
        to = put_number(put_number(to, it->key.bucket, 4), it->key.partition.len, 2);
        ret_key->partition = slice_keep(&to, it->key.partition);
        to = put_number(to, it->key.sort.len, 2);
        ret_key->sort = slice_keep(&to, it->key.sort);
        to = txn_items_write(it, 0, to);
    }
    return blob;
}

static bool take_item(struct reader *r, struct wire_txn_item *ret)
{
    ret->key.bucket = (uint32_t)take_number(r, 4);
    ret->key.partition = take_string(r, 2);
    ret->key.sort = take_string(r, 2);
    return !r->is_short && key_check(&ret->key) == 0 &&
           txn_items_take(&r->rest, ret, &(uint32_t){0});
}

struct wire_txn_item *forward_read_request(struct slice bytes, struct wire_txn_request *ret)
{
    struct reader r = {.rest = bytes};
    struct wire_txn_item *items;

    *ret = (struct wire_txn_request){0};
    slice_put(ret->id.b, take_bytes(&r, WIRE_ID_BYTES));
    ret->reservation = take_number(&r, 8);
    ret->home = (uint32_t)take_number(&r, 1);
    ret->n_items = (size_t)take_number(&r, 1);
    ret->commands = take_string(&r, 4);
    if (ret->n_items == 0 || ret->n_items > TXN_WAVE_STEPS || bytes.len > FORWARD_BYTES_MAX)
        return NULL;
    ret->items = items = calloc(ret->n_items, sizeof *items);
    for (size_t i = 0; items && i < ret->n_items; i++)
        r.is_short = r.is_short || !take_item(&r, &items[i]);
    if (items && is_whole(&r) && wire_txn_writes(ret))
        return items;
    free(items);
    return NULL;
}

/* ---- the response -------------------------------------------------------------------------- */

static uint8_t *put_outcome(uint8_t *to, const struct wire_txn_result *told)
{
    to = put_number(put_number(to, told->outcome, 1), told->refused, 1);
    to = put_string(to, told->replies, 4);
    for (size_t i = 0; i < told->n_results; i++) {
        const struct wire_update_result *it = &told->results[i];

        to = put_number(put_number(put_number(to, it->done, 1), it->existed, 1), it->type, 1);
        to = put_number(put_number(to, it->version.hlc, 8), it->version.actor, 8);
        to = put_number(put_number(to, it->expires_ms, 8), it->ttl_ms, 8);
        to = put_string(to, it->value, 4);
    }
    return to;
}

static bool take_outcome(struct reader *r, struct txn *txn, struct wire_txn_result *ret)
{
    uint64_t outcome = take_number(r, 1);

    *ret = (struct wire_txn_result){.results = txn->results};
    ret->outcome = (enum wire_txn_outcome)outcome;
    ret->refused = (uint32_t)take_number(r, 1);
    ret->replies = take_string(r, 4);
    ret->n_results = outcome == TXN_DONE ? txn->n_items : outcome == TXN_REFUSED;
    for (struct wire_update_result *it = txn->results; it < txn->results + ret->n_results; it++) {
        *it = (struct wire_update_result){.done = take_number(r, 1)};
        it->existed = take_number(r, 1);
        it->type = (uint8_t)min_u64(take_number(r, 1), TYPE_SET);
        it->version.hlc = take_number(r, 8);
        it->version.actor = take_number(r, 8);
        it->expires_ms = take_number(r, 8);
        it->ttl_ms = take_number(r, 8);
        it->value = take_string(r, 4);
    }
    return (ret->n_results > 0 || outcome == TXN_DONE_BEFORE) && ret->refused < txn->n_items;
}

static uint8_t *put_failure(uint8_t *to, const struct wire_error *error)
{
    to = put_number(put_number(to, error->retryable, 1), error->item, 1);
    return put_string(put_number(put_number(to, error->limit, 8), error->actual, 8), error->text,
                      2);
}

static bool take_failure(struct reader *r, const struct txn *txn, struct wire_error *ret)
{
    ret->retryable = take_number(r, 1);
    ret->item = (uint32_t)take_number(r, 1);
    ret->limit = take_number(r, 8);
    ret->actual = take_number(r, 8);
    ret->text = take_string(r, 2);
    return ret->item <= txn->n_items && ret->text.len <= LIMIT_ERROR_TEXT_BYTES;
}

void forward_answer(struct worker *w, const struct txn *txn, const struct op *op,
                    const struct wire_response *res, struct effects *out)
{
    size_t n = RESPONSE_BYTES + res->error.text.len + res->u.txn.replies.len + txn->n_value_bytes +
               (size_t)txn->n_items * (STORED_BYTES + RESULT_BYTES);
    struct wire_lead_reply reply = {.error.code = ERR_UNKNOWN_OUTCOME};
    struct blob *blob = blob_new(n);

    if (blob) {
        uint8_t *to = blob->data;

        for (uint32_t i = 0; i < txn->n_items; i++)
            to = put_number(to, txn->shown.items[i].stored_bytes, STORED_BYTES);
        to = put_number(to, (uint64_t)res->error.code, 2);
        to = res->error.code ? put_failure(to, &res->error) : put_outcome(to, &res->u.txn);
        reply = (struct wire_lead_reply){
            .result = {.done = true, .value = slice_of(blob->data, (size_t)(to - blob->data))}};
    }
    op_tell_front(w, op->strong.from, op->id, &op->strong.replica, 0, &reply, out);
    worker_bury(w, blob);
}

static bool read_response(struct slice bytes, struct txn *txn, struct wire_response *ret)
{
    struct reader r = {.rest = bytes};

    for (uint32_t i = 0; i < txn->n_items; i++)
        reply_item(txn, i)->stored_bytes = (uint32_t)take_number(&r, STORED_BYTES);
    ret->error.code = (int)take_number(&r, 2);
    ret->type = ret->error.code ? RESULT_NONE : RESULT_TXN;
    return (ret->error.code ? take_failure(&r, txn, &ret->error)
                            : take_outcome(&r, txn, &ret->u.txn)) &&
           is_whole(&r);
}

/* ---- the front ----------------------------------------------------------------------------- */

/* The errors of the transaction itself are part of the response. */
static void recv_response(struct worker *w, struct op_internal *asker, const struct op *step,
                          const struct wire_lead_reply *reply, struct effects *out)
{
    struct txn *txn = txn_of(asker);
    struct wire_response res = {0};
    bool has_begun = !reply->error.code || reply->error.code == ERR_UNKNOWN_OUTCOME;

    txn->stage = TXN_STAGE_OVER;
    w->stats.n_txn_forwarded += has_begun;
    if (!txn->op)
        return;
    if (!has_begun)
        admit_start(w, txn, out);
    else if (!reply->error.code && read_response(reply->result.value, txn, &res))
        reply_with(w, txn, &res, out);
    else
        reply_unknown(w, txn, true, out);
}

/* One key takes too few steps. A retry in doubt often follows the leader's failure. */
static bool is_worth_forwarding(const struct worker *w, const struct txn *txn,
                                const struct wire_request *req)
{
    uint32_t partition;

    if (!txn->writes || txn->n_keys < 2 || req->attempt.doubt_last || req->mirror ||
        txn->results_key || ring_wire(w->ring)->level < LEVEL_FORWARDED_TXN)
        return false;
    partition = txn_homes_partition(w->ring, &req->u.txn);
    return partition != RING_CLOSED && !worker_is_first_slot(w, partition);
}

bool forward_begins(struct worker *w, struct txn *txn, const struct wire_request *req)
{
    struct wire_lead step = {.update.kind = UPDATE_TXN, .attempt = req->attempt};
    struct blob *bytes =
        is_worth_forwarding(w, txn, req) ? write_request(&req->u.txn, &step.key) : NULL;
    bool has_begun;

    step.value = blob_slice(bytes);
    has_begun = bytes && step_begin(w, &step, bytes, txn->deadline_ms, &txn->asker, 0);
    blob_unref(bytes);
    if (!has_begun)
        return false;
    txn->stage = TXN_STAGE_FORWARDED;
    txn->asker.recv = recv_response;
    op_arm(w, txn->op, txn->deadline_ms);
    return true;
}
