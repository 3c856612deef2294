/* batch_send: sends the messages of a batch, and counts their replies.
 *
 * The messages for one worker follow each other, so that the edge can pack them together. Each is
 * sent once, under an id that names the batch, the peer and the item.
 */
#include "proto/base/number.h"
#include "server/core/batch/batch.h"
#include "server/core/replica/replica.h"
#include "server/core/request/hedge.h"
#include "server/core/upkeep/floor.h"

#define ITEM_BITS 8u
#define PEER_BITS 8u
#define INDEX_BITS 16u

static uint64_t message_id(const struct batch *b, uint32_t peer, uint32_t item)
{
    uint64_t batch = (uint64_t)b->generation << INDEX_BITS | b->index;

    return id_make(OWNER_BATCH, (batch << PEER_BITS | peer) << ITEM_BITS | item);
}

/* id: of the peer's message for item 0. */
static inline __attribute__((always_inline)) void
fill_message(const struct worker *w, const struct batch *b, const struct batch_peer *p, uint64_t id,
             uint32_t i, struct wire_peer *msg)
{
    const struct batch_item *item = &b->items[i];

    msg->id = id | i;
    msg->hlc = w->clock.last;
    msg->ring_epoch = w->ring_epoch;
    msg->deadline_ms = (uint32_t)(item->deadline_ms - w->now_ms);
    msg->error = 0;
    msg->term = 0;
    msg->replica = own_slot_replica(&w->own_slots[item->partition], item->partition, p->slots[i]);
    if (b->kind == BATCH_WRITES) {
        msg->type = PEER_PUT;
        msg->u.put.key = item->key;
        msg->u.put.state = item->state;
        msg->u.put.first_hand = !(b->strong >> i & 1);
        msg->u.put.source = 0;
        msg->u.put.needed = b->strong >> i & 1 && b->strong_items[i].write.is_needed;
    } else {
        msg->type = PEER_GET;
        msg->u.get.key = item->key;
        msg->u.get.brief = true;
        msg->u.get.validates = msg->u.get.cleans = false;
    }
}

/* This worker's slot needs no message, unless it has been sealed since the write was taken: the
 * replica's checks then refuse it. */
static void send_to(struct worker *w, const struct batch *b, uint32_t peer, struct effects *out)
{
    const struct batch_peer *p = &b->peers[peer];
    uint64_t id = message_id(b, peer, 0);

    for (uint32_t left = p->asked; left; left &= left - 1) {
        const struct batch_item *item = &b->items[batch_first(left)];
        struct wire_peer msg;

        if (p->to.kind != ADDR_SELF || w->uprooted || !floor_serves(w, item->partition)) {
            fill_message(w, b, p, id, batch_first(left), worker_emit_send(w, p->to, b->bytes, out));
            continue;
        }
        fill_message(w, b, p, id, batch_first(left), &msg);
        if (item->state.kind != STATE_STRONG || replica_takes_accept(w, p->to, &msg, out))
            replica_store(w, p->to, &msg, item->token, item->deadline_ms, b->bytes, out);
    }
}

/* The other items stay: as operations they would be sent later, and a newer write of their key
 * could overtake them. */
static void leave_out(struct worker *w, struct batch *b, uint32_t stale)
{
    batch_hand_over(w, b, stale);
    for (struct batch_peer *p = b->peers; p < b->peers + b->n_peers; p++)
        p->asked &= b->live;
    batch_settle(w, b);
}

void batch_send(struct worker *w, enum batch_kind kind, struct effects *out)
{
    struct batch *b = w->batches->open[kind];
    uint64_t deadline_ms = UINT64_MAX;
    uint32_t stale = 0;

    w->batches->open[kind] = NULL;
    for (uint32_t i = 0; i < b->n_items; i++) {
        if (b->items[i].deadline_ms > w->now_ms)
            deadline_ms = min_u64(deadline_ms, b->items[i].deadline_ms);
        else
            stale |= 1u << i;
    }
    for (uint32_t left = b->strong & b->live; left; left &= left - 1) {
        const struct batch_item *item = &b->items[batch_first(left)];

        if (!batched_write_has_term(w, item->partition, &item->state))
            stale |= 1u << batch_first(left);
    }
    if (kind == BATCH_WRITES && (uint32_t)__builtin_popcount(b->strong) < b->n_items)
        put_renew_clock(w, out);
    if (stale || b->handed)
        leave_out(w, b, stale & b->live);
    if (!b->live)
        return;
    b->is_sent = true;
    b->sent_ms = w->now_ms;
    batch_arm(w, b, min_u64(deadline_ms, w->now_ms + COORDINATOR_RESEND_MS));
    for (uint32_t peer = 0; peer < b->n_peers; peer++)
        send_to(w, b, peer, out);
}

/* ---- replies ------------------------------------------------------------------------------- */

/* False unless the reply is plain, and agrees with the item's earlier ones. */
static bool takes_version(struct batch_item *item, const struct wire_peer_get_reply *reply)
{
    const struct quorum_answer *had = &item->answer;

    if (reply->found != FOUND_ABSENT && (reply->state.intent || reply->state.hollow))
        return false;
    if (item->n_answers == 0) {
        item->answer = get_answer_of(reply);
        return true;
    }
    if (reply->found == FOUND_ABSENT)
        return had->absent && reply->floor.hlc == had->floor.hlc &&
               reply->floor.expiry_ms == had->floor.expiry_ms;
    return !had->absent && version_compare(reply->state.version, had->version) == 0;
}

static bool is_good(const struct worker *w, struct batch *b, struct batch_item *item,
                    const struct wire_peer *msg)
{
    if (msg->error || w->now_ms >= item->deadline_ms) /* see coordinator_op_of */
        return false;
    if (b->kind == BATCH_WRITES)
        return msg->type == PEER_PUT_REPLY && msg->u.put_reply.outcome == OUTCOME_STORED;
    return msg->type == PEER_GET_REPLY && takes_version(item, &msg->u.get_reply);
}

/* A peer's first reply stands for all: they come together. */
static void note_latency(struct worker *w, const struct batch *b, const struct batch_peer *p)
{
    uint32_t n = (uint32_t)__builtin_popcount(p->asked & b->live);
    uint64_t took_ms = w->now_ms - b->sent_ms;

    if (b->kind == BATCH_WRITES)
        latency_add_many(&w->nodes[p->to.node].writes, w->now_ms, took_ms, n);
    else
        hedge_answered_in_time(w, p->to.node, took_ms, n);
}

static void reply_write(struct worker *w, struct batch *b, uint32_t i, struct effects *out)
{
    const struct batch_item *item = &b->items[i];
    struct wire_response *res = batch_reply(w, b, i, true, out);

    if (b->strong >> i & 1) {
        batched_write_end(w, &b->strong_items[i].write, &item->state, item->need, res);
        worker_reply_subject(res)->n_written = (uint32_t)b->strong_items[i].write.value.len;
    } else {
        res->u.write = (struct wire_write_result){.version = item->state.version,
                                                  .replicas = item->need,
                                                  .expires_ms = item->state.expires_ms};
    }
    if (batch_is_slow(w, b, item))
        batch_tell_slow(w, b, item, worker_reply_subject(res)->n_written, out);
}

static void count_reply(struct worker *w, struct batch *b, struct batch_peer *p, uint32_t i,
                        struct effects *out)
{
    struct batch_item *item = &b->items[i];

    if (!p->answered)
        note_latency(w, b, p);
    p->answered |= 1u << i;
    item->n_answers++;
    item->last_node = p->to.node;
    if (b->kind == BATCH_GETS && item->n_answers + 1 == item->need)
        batch_mark_readable(w, b, i);
    else if (b->kind == BATCH_WRITES && item->n_answers == item->need)
        reply_write(w, b, i, out);
}

uint64_t batch_recv_reply(struct worker *w, uint32_t node, const struct wire_peer *msg,
                          struct effects *out)
{
    uint32_t i = (uint8_t)msg->id, peer = (uint8_t)(msg->id >> ITEM_BITS);
    uint32_t index = (uint16_t)(msg->id >> (ITEM_BITS + PEER_BITS));
    struct batch *b = index < w->batches->n_all ? w->batches->all[index] : NULL;
    struct batch_peer *p;
    uint64_t op_id = 0;

    if (!b || message_id(b, peer, i) != msg->id || peer >= b->n_peers || i >= BATCH_ITEMS_MAX)
        return 0;
    p = &b->peers[peer];
    if (!b->is_sent || p->to.node != node || !((p->asked & ~p->answered) >> i & 1))
        return 0;
    if (b->live >> i & 1) {
        if (is_good(w, b, &b->items[i], msg))
            count_reply(w, b, p, i, out);
        else
            batch_hand_over(w, b, 1u << i);
    }
    if (b->handed >> i & 1) {
        p->answered |= 1u << i;
        op_id = op_message_id_at(b->items[i].op_id, p->slots[i]);
    }
    if (!b->live)
        batch_settle(w, b);
    return op_id;
}
