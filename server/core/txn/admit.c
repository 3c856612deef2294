/* admit: validates a transaction before anything starts, and sets up its state. */
#include "server/core/txn/forward.h"

#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/order_key.h"
#include "server/core/request/coordinator.h"
#include "server/core/request/cutover_pause.h"
#include "server/core/ring/txn_homes.h"

#include <assert.h>
#include <stdlib.h>

#define TEXT_NO_ATTEMPT WIRE_MALFORMED "a transaction needs an attempt"
#define TEXT_NO_ITEMS WIRE_MALFORMED "a transaction needs items, or attempts in doubt"
#define TEXT_NO_RESERVATIONS "reservations need cluster level 6: run `quoit admin upgrade 6`"
#define TEXT_NO_PATCHES                                                                            \
    "patches and conditions on fields need cluster level 6: run `quoit admin upgrade 6`"
#define TEXT_NO_LARGE                                                                              \
    "a transaction of more than 100 items needs cluster level 7: run `quoit admin upgrade 7`"
#define TEXT_NO_HOME "this node does not know yet where the transaction is recorded: try again"
#define TEXT_TOO_LARGE                                                                             \
    "the values of a transaction have more than 4 MiB together: store large ones under keys of "   \
    "their own first, and let the transaction write their names"
#define TEXT_NOT_STRONG                                                                            \
    "a transaction needs strong buckets, and this one is lww; nothing was written. `quoit admin "  \
    "bucket create NAME --kind strong` creates one"
#define TEXT_NO_DECISION                                                                           \
    "too few replicas are up for the record of the transaction's outcome; nothing was written. "   \
    "`quoit admin status` names the nodes that are down"

_Static_assert(offsetof(struct blob, data) % _Alignof(struct txn) == 0,
               "the bytes of a blob are aligned for a transaction");

/* ---- refusals ------------------------------------------------------------------------------ */

static struct wire_error check_items(const struct worker *w, const struct wire_request *req)
{
    struct wire_request lone = {.op = OP_UPDATE, .ring_epoch = req->ring_epoch};

    for (uint32_t i = 0; i < req->u.txn.n_items; i++) {
        const char *text = NULL;
        struct wire_error error;
        int err;

        lone.key = req->u.txn.items[i].key;
        lone.u.update.kind = req->u.txn.items[i].update.kind;
        lone.u.update.condition = req->u.txn.items[i].update.condition;
        err = coordinator_refusal(w, &lone);
        if (err == ERR_LEVEL_LOW) /* all else has the level of transactions */
            text = TEXT_NO_PATCHES;
        if (!err && bucket_is_own(lone.key.bucket) && (text = order_key_fault(&lone.key)))
            err = ERR_BAD_REQUEST;
        if (!err)
            continue;
        error = op_error_of(err, err == ERR_NOT_STRONG ? TEXT_NOT_STRONG : text);
        error.item = err == ERR_SHUTTING_DOWN || err == ERR_NOT_READY ? 0 : i + 1;
        return error;
    }
    return (struct wire_error){0};
}

/* Without a decision nobody could free the keys. */
static bool reaches_decision(const struct worker *w, const struct key *key)
{
    return worker_reaches_majority(w, ring_locate(w->ring, key).partition);
}

static bool reaches_home(const struct worker *w, const struct wire_id *id, uint32_t home)
{
    uint8_t bytes[DECISION_KEY_BYTES];
    struct key key = decision_key(id, home, bytes);

    return reaches_decision(w, &key);
}

/* The keys may have their majorities although their home has none. */
static uint32_t best_home(const struct worker *w, const struct wire_txn_request *asked)
{
    uint32_t home = txn_homes_choose(w->ring, asked);

    return home && !reaches_home(w, &asked->id, home) && reaches_home(w, &asked->id, 0) ? 0 : home;
}

/* A better home is only named: the client must know where to ask if our answer is lost (D1). */
static struct wire_error check_home(const struct worker *w, const struct wire_request *req)
{
    const struct wire_txn_request *asked = &req->u.txn;
    bool is_known = asked->home <= txn_homes_last(ring_wire(w->ring));
    bool advises = asked->checks_home && !req->attempt.doubt_last &&
                   (is_known || req->ring_epoch <= ring_epoch(w->ring));
    uint32_t best = advises ? best_home(w, asked) : asked->home;
    struct wire_error error = {0};

    if (best != asked->home) {
        error = op_error_of(ERR_TERM, NULL);
        error.actual = 1 + best;
    } else if (!is_known) {
        error = op_error_of(ERR_NOT_YET, TEXT_NO_HOME);
    }
    return error;
}

static bool has_reservations(const struct worker *w)
{
    return ring_wire(w->ring)->level >= LEVEL_RESERVATIONS;
}

/* True if it may hold more keys than a wave has steps. */
static bool is_large(const struct wire_txn_request *asked)
{
    return asked->n_items > TXN_WAVE_STEPS && (asked->reservation || wire_txn_writes(asked));
}

/* Heartbeats and the release of keys do not come in waves, so large transactions take turns. */
static bool has_turn(const struct worker *w)
{
    return w->n_large_txn_keys < w->ops_max / 2;
}

/* Each step needs an operation. Transactions that wait must leave room for plain writes. */
static bool has_room(const struct worker *w, const struct wire_txn_request *asked)
{
    uint64_t n_steps = min_u64(asked->n_items, TXN_WAVE_STEPS);

    if (!has_turn(w) && is_large(asked) &&
        (w->n_writes > w->writes.limit / 2 || w->write_bytes > w->inflight_bytes_max / 2))
        return false;
    return w->ops_used + n_steps <= admission_share(w->ops_max) || w->ops_used == 0;
}

static struct wire_error check(const struct worker *w, const struct wire_request *req,
                               const struct key *decision)
{
    const struct wire_txn_request *asked = &req->u.txn;
    struct wire_error error;

    if (!req->attempt.mark)
        return op_error_of(ERR_BAD_REQUEST, TEXT_NO_ATTEMPT);
    if (asked->n_items == 0 && !req->attempt.doubt_last)
        return op_error_of(ERR_BAD_REQUEST, TEXT_NO_ITEMS);
    if (wire_txn_reserves(asked) && !has_reservations(w))
        return op_error_of(ERR_LEVEL_LOW, TEXT_NO_RESERVATIONS);
    if (asked->n_items > level_txn_items(ring_wire(w->ring)->level))
        return op_error_of(ERR_LEVEL_LOW, TEXT_NO_LARGE);
    if (wire_txn_bytes(asked) > LIMIT_TXN_BYTES) {
        error = op_error_of(ERR_VALUE_TOO_LARGE, TEXT_TOO_LARGE);
        error.limit = LIMIT_TXN_BYTES;
        error.actual = wire_txn_bytes(asked);
        return error;
    }
    if ((w->has_switch || req->mirror) && (error = pause_error(w, req)).code)
        return error;
    error = check_items(w, req);
    if (!error.code)
        error = check_home(w, req);
    if (error.code || asked->n_items == 0)
        return error;
    if (wire_txn_writes(asked) && !reaches_decision(w, decision))
        return op_error_of(ERR_NO_QUORUM, TEXT_NO_DECISION);
    return has_room(w, asked) ? error : op_error_of(ERR_OVERLOADED, NULL);
}

/* ---- laying out ---------------------------------------------------------------------------- */

static int key_order(const struct key *a, const struct key *b)
{
    int order;

    if (a->bucket != b->bucket)
        return a->bucket < b->bucket ? -1 : 1;
    order = slice_compare(a->partition, b->partition);
    return order ? order : slice_compare(a->sort, b->sort);
}

/* The items' indices in the order of their keys; those of one key in their own order. */
static void sort_items(const struct wire_txn_request *asked, uint16_t order[LIMIT_TXN_ITEMS])
{
    for (uint32_t i = 0; i < asked->n_items; i++) {
        uint32_t at = 0, end = i;

        while (at < end) {
            uint32_t mid = (at + end) / 2;

            if (key_order(&asked->items[order[mid]].key, &asked->items[i].key) > 0)
                end = mid;
            else
                at = mid + 1;
        }
        memmove(&order[at + 1], &order[at], (i - at) * sizeof(*order));
        order[at] = (uint16_t)i;
    }
}

/* Bytes of the blob if each item has a key of its own. */
static size_t bytes_of(const struct wire_txn_request *asked)
{
    size_t n = sizeof(struct txn) + DECISION_HEAD_BYTES + asked->commands.len;

    for (uint32_t i = 0; i < asked->n_items; i++) {
        const struct key *key = &asked->items[i].key;
        struct decision_intent listed = {.first = key->partition, .second = key->sort};

        if (bucket_is_own(key->bucket))
            listed.first.len = listed.second.len = LIMIT_KEY_BYTES;
        n += sizeof(struct txn_key) + sizeof(struct wire_update_result) +
             sizeof(struct wire_txn_item) + key->partition.len + key->sort.len +
             TXN_ITEMS_HEAD_BYTES + txn_items_bytes(&asked->items[i]) +
             decision_intent_bytes(&listed);
    }
    return n;
}

/* Appends a key without items. Returns the end of its bytes. */
static uint8_t *add_key(const struct worker *w, struct txn *txn,
                        const struct wire_txn_request *asked, uint32_t item, uint8_t *to)
{
    const struct key *from = &asked->items[item].key;
    const struct wire_update *update = &asked->items[item].update;
    struct txn_items_head head = {asked->id, ring_bucket_ttl_ms(w->ring, from->bucket), txn->n_keys,
                                  asked->home};
    struct txn_key *key = &txn->keys[txn->n_keys++];

    assert(key == txn->keys || key_order(&key[-1].key, from) < 0); /* X8 */
    *key = (struct txn_key){.key.bucket = from->bucket, .first_item = item};
    key->is_left_out = update->kind == UPDATE_CHECK && update->condition == IF_ANY;
    key->key.partition = slice_keep(&to, from->partition);
    key->key.sort = slice_keep(&to, from->sort);
    key->items = slice_of(to, TXN_ITEMS_HEAD_BYTES);
    return txn_items_write_head(&head, to);
}

/* Round 1 only reads the keys of commands, and only locks the key that gets the results. */
static const struct wire_txn_item *as_taken(const struct wire_txn_request *asked,
                                            const struct wire_txn_item *item,
                                            struct wire_txn_item *room)
{
    if (asked->stores_results && item == &asked->items[asked->n_items - 1]) {
        *room = (struct wire_txn_item){.key = item->key, .update.kind = UPDATE_CHECK};
        return room;
    }
    if (asked->commands.len == 0 || item->update.kind == UPDATE_CHECK)
        return item;
    *room = *item;
    room->update.kind = UPDATE_GET;
    room->update.any_type = true;
    return room;
}

static void lay_out(const struct worker *w, struct txn *txn, const struct wire_txn_request *asked)
{
    uint16_t order[LIMIT_TXN_ITEMS];
    struct wire_txn_item *shown;
    uint8_t *to;

    txn->results = (struct wire_update_result *)(void *)&txn->keys[asked->n_items];
    shown = (struct wire_txn_item *)(void *)&txn->results[asked->n_items];
    txn->shown = (struct wire_txn_request){.items = shown, .n_items = asked->n_items};
    to = (uint8_t *)&shown[asked->n_items];
    txn->shown.commands = slice_keep(&to, asked->commands);
    sort_items(asked, order);
    for (uint32_t i = 0; i < asked->n_items; i++) {
        const struct wire_txn_item *item = &asked->items[order[i]];
        struct wire_txn_item read;

        if (i == 0 || key_order(&txn->keys[txn->n_keys - 1].key, &item->key) != 0)
            to = add_key(w, txn, asked, order[i], to);
        to = txn_items_write(as_taken(asked, item, &read), order[i], to);
        txn->keys[txn->n_keys - 1].items.len += txn_items_bytes(item);
        shown[order[i]] = (struct wire_txn_item){
            .key = txn->keys[txn->n_keys - 1].key,
            .value = slice_of(to - item->value.len, item->value.len),
            .update = {.kind = item->update.kind, .amount = item->update.amount}};
    }
    for (struct txn_key *key = txn->keys; key < txn->keys + txn->n_keys; key++) {
        (void)txn_items_survey(key->items, &key->needs);
        key->needs.write |= asked->items[key->first_item].update.kind == UPDATE_COMMANDS;
        if (asked->stores_results && key->first_item == asked->n_items - 1) {
            key->needs.write = key->needs.space = true;
            txn->results_key = key;
            txn->results_ttl_ms = asked->items[key->first_item].update.life.ttl_ms;
        }
    }
    txn->decision = to;
}

/* 0, or why there is no room for the transaction. The key of commands or results has one item. */
static int make_txn(struct worker *w, struct op *op, const struct wire_request *req)
{
    const struct wire_txn_request *asked = &req->u.txn;
    size_t n_bytes = bytes_of(asked);
    struct txn *txn;

    if (!op_charge(w, op, n_bytes))
        return ERR_OVERLOADED;
    op->value = blob_new(n_bytes);
    if (!op->value)
        return ERR_NO_MEMORY;
    txn = (struct txn *)(void *)op->value->data;
    *txn = (struct txn){.op = op,
                        .attempt = req->attempt,
                        .deadline_ms = op->deadline_ms,
                        .reservation = has_reservations(w) ? asked->reservation : 0,
                        .reserve_ms = asked->reserve_ms,
                        .writes = wire_txn_writes(asked),
                        .n_items = (uint32_t)asked->n_items};
    txn->decision_key = decision_key(&asked->id, asked->home, txn->decision_key_bytes);
    lay_out(w, txn, asked);
    txn->asker.items = &txn->shown;
    txn->asker.home = op->value;
    op->strong.internal = &txn->asker;
    if (asked->stores_results && !txn->results_key)
        return ERR_BAD_REQUEST;
    return asked->commands.len > 0 && txn->n_keys != txn->n_items ? ERR_BAD_REQUEST : 0;
}

/* ---- starting ------------------------------------------------------------------------------ */

void admit_start(struct worker *w, struct txn *txn, struct effects *out)
{
    txn->stage = TXN_STAGE_BAR;
    if (txn->reservation && txn->n_items > 0 && !txn->writes)
        reservation_start(w, txn, out);
    else
        txn_start(w, txn, out);
}

void admit_queued(struct worker *w)
{
    while (!list_empty(&w->large_txns) && has_turn(w)) {
        struct op *op = list_entry(w->large_txns.next, struct op, strong.link);
        struct txn *txn = txn_of(op->strong.internal);

        list_remove(&op->strong.link);
        txn->n_large_keys = txn->n_keys;
        w->n_large_txn_keys += txn->n_keys;
        op_arm(w, op, w->now_ms);
    }
}

static void enqueue(struct worker *w, struct op *op)
{
    txn_of(op->strong.internal)->stage = TXN_STAGE_QUEUED;
    op_arm(w, op, op->deadline_ms);
    list_append(&w->large_txns, &op->strong.link);
    admit_queued(w);
}

/* *ret_head is what the operation is admitted as: a write of the first key, or of the decision. */
static struct wire_error check_request(const struct worker *w, const struct wire_request *req,
                                       uint8_t bytes[DECISION_KEY_BYTES],
                                       struct wire_request *ret_head)
{
    struct wire_error error;
    int err;

    *ret_head = *req;
    ret_head->key = decision_key(&req->u.txn.id, req->u.txn.home, bytes);
    ret_head->is_handed = true;
    err = coordinator_refusal(w, ret_head);
    error = err ? op_error_of(err, NULL) : check(w, req, &ret_head->key);
    if (req->u.txn.n_items > 0)
        ret_head->key = req->u.txn.items[0].key;
    return error;
}

void txn_recv_request(struct worker *w, uint64_t conn, const struct wire_request *req,
                      uint64_t waited_ms, struct effects *out)
{
    uint8_t bytes[DECISION_KEY_BYTES];
    struct wire_request head;
    struct wire_response res = {.id = req->id, .error = check_request(w, req, bytes, &head)};
    struct op *op;
    int err;

    if (res.error.code) {
        worker_reply(w, conn, &res, out);
        return;
    }
    op = coordinator_take(w, conn, &head, waited_ms, out);
    if (!op)
        return;
    if (req->u.txn.n_items == 0)
        op->key = (struct key){0}; /* it is about no key that anybody may see */
    op_move(op, STAGE_TXN);
    err = make_txn(w, op, req);
    if (err)
        op_reply_error(w, op, err, out);
    else if (is_large(&req->u.txn))
        enqueue(w, op);
    else if (!forward_begins(w, txn_of(op->strong.internal), req))
        admit_start(w, txn_of(op->strong.internal), out);
}

/* 0, or why the transaction has not begun. */
static int start_forwarded(struct worker *w, struct addr from, const struct wire_replica *replica,
                           const struct wire_request *req, struct effects *out)
{
    uint8_t bytes[DECISION_KEY_BYTES];
    struct wire_request head;
    struct op *op;
    int err = check_request(w, req, bytes, &head).code;

    if (err || (err = coordinator_admit(w, &head, 0, &op, out)))
        return err;
    op->strong.asker = ASKER_PEER;
    op->strong.from = from;
    op->strong.replica = *replica;
    op_move(op, STAGE_TXN);
    err = make_txn(w, op, req);
    if (err)
        op_free(w, op);
    else
        admit_start(w, txn_of(op->strong.internal), out);
    return err;
}

/* After a refusal the front coordinates, and so reports it to the client if it still holds. */
void txn_recv_forwarded(struct worker *w, struct addr from, const struct wire_replica *replica,
                        const struct wire_request *lead, struct effects *out)
{
    struct wire_request req = {.op = OP_TXN,
                               .id = lead->id,
                               .level = LEVEL_QUORUM,
                               .deadline_ms = lead->deadline_ms,
                               .ring_epoch = lead->ring_epoch,
                               .attempt = {.id = lead->attempt.id, .mark = lead->attempt.mark}};
    struct wire_txn_item *items = forward_read_request(lead->value, &req.u.txn);
    int err = items ? start_forwarded(w, from, replica, &req, out) : ERR_BAD_REQUEST;

    if (err)
        op_tell_front(w, from, req.id, replica, 0, &(struct wire_lead_reply){.error.code = err},
                      out);
    free(items);
}
