/* session_encode: encodes the frame for each attempt of a request, and for a connection's Hello. */
#include "client/library/session/session_slot.h"

#define PACK_HEAD_BYTES 1024u /* more than a frame takes beside its key and values */

int session_hello(struct session *s, uint32_t conn, bool is_private, struct buf *out)
{
    struct wire_request req = {.id = SESSION_HELLO_ID, .op = OP_HELLO, .hlc = s->hlc};
    uint32_t n_workers = pool_target_of(&s->pool, conn)->n_workers, lane = conn % s->pool.lanes;

    pool_target_of(&s->pool, conn)->has_accepted = true;
    pool_conn(&s->pool, conn)->is_private = is_private;
    pool_conn(&s->pool, conn)->credentials = s->credentials;
    pool_conn(&s->pool, conn)->zone_changes = s->ranking.zone_changes;
    req.u.hello.zone = slice_str(s->ranking.zone);
    req.u.hello.protocol = WIRE_PROTOCOL;
    req.u.hello.client = slice_str(s->config.client);
    req.u.hello.is_optional = pool_is_optional(&s->pool, conn);
    /* each lane asks for its own worker; a number that the node lacks means any worker */
    if (s->pool.is_auto)
        req.u.hello.worker = lane;
    else if (s->pool.lanes > 1)
        req.u.hello.worker = 1 + (n_workers ? lane % n_workers : lane);
    return wire_request_pack(&req, out);
}

int session_probe(struct buf *out)
{
    return wire_request_pack(&(struct wire_request){.id = SESSION_PROBE_ID, .op = OP_PING}, out);
}

/* Sets the latest time at which the node may stamp this attempt of a write: until_ms on our clock,
 * `until` on the node's. The node's clock is estimated from its last reply; the reply's travel time
 * makes the estimate a little early. */
static void slot_bound(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    const struct pool_conn *c = pool_conn(&s->pool, r->conn);
    uint64_t ms = slot_share_ms(r);

    if (ms > SESSION_STAMP_MS)
        ms = SESSION_STAMP_MS;
    ms += r->size / SESSION_STAMP_BYTES_PER_MS;
    r->until_ms = r->deadline_ms;
    if (slot_may_repeat(r) && !r->late && now_ms + ms < r->deadline_ms)
        r->until_ms = now_ms + ms;
    r->until = c->now ? c->now + version_hlc_from_ms(r->until_ms - c->now_ms) : 0;
    if (r->until >= r->needs)
        r->needs = 0; /* the clock has caught up with that record */
    else if (r->until)
        r->until = r->needs;
}

uint32_t slot_told_ms(const struct session_slot *r, uint64_t now_ms)
{
    uint64_t left = r->deadline_ms > now_ms ? r->deadline_ms - now_ms : 1;

    left -= left / 16 < 50 ? left / 16 : 50;
    return (uint32_t)left;
}

/* A node that lacks a bucket answers NOT_YET only if the request's epoch is newer than its ring.
 * The id may come from any reply, so such a request carries the newest epoch of all replies. */
static uint64_t epoch_to_send(const struct session *s, const struct session_slot *r)
{
    if (r->wire.key.bucket > BUCKET_DEFAULT || r->wire.op == OP_PLAN || r->wire.op == OP_TXN ||
        r->wire.mirror || op_table[r->wire.op].access == OP_DEFINITIONS)
        return s->epoch_seen;
    return s->route ? route_ring(s->route)->epoch : 0;
}

int session_pack(struct session *s, uint64_t now_ms, uint32_t slot, struct buf *out)
{
    struct session_slot *r = &s->slots[slot];
    struct wire_request *req = &r->wire;
    int e = req->op == OP_TXN ? strong_check_sender(s, r) : 0;

    if (e < 0)
        return e;
    req->id = (uint64_t)r->generation << 32 | slot;
    req->deadline_ms = slot_told_ms(r, now_ms);
    req->ring_epoch = epoch_to_send(s, r);
    req->live_only = (r->flags | s->common_flags) & SESSION_LIVE_ONLY;
    req->hlc = slot_hlc_after(s, r);
    if (req->key.bucket > BUCKET_DEFAULT || req->op == OP_UPDATE || req->op == OP_TXN)
        strong_prepare(s, r, now_ms);
    if (slot_is_write(r)) {
        if (!r->is_strong)
            slot_bound(s, r, now_ms);
        req->until = r->until;
    }
    if (r->flags & SESSION_SECRET && !pool_conn(&s->pool, r->conn)->is_private) {
        e = -ERR_TLS;
    } else {
        if (r->flags & SESSION_OWN_PASSWORD)
            s->login.is_next_sent = true;
        if (r->size >= BUFFER_POOL_LARGE_BYTES) /* after a failure, packing tries by itself */
            buffer_pool_reserve(&s->buffer_pool, out, r->size + PACK_HEAD_BYTES);
        e = wire_request_pack(req, out);
    }
    if (e < 0) {
        slot_fail(s, r, -e, e == -ERR_TLS ? LOGIN_NOT_PRIVATE : "");
        return e;
    }
    pool_target_of(&s->pool, r->conn)->n_ahead = 0;
    r->attempts++;
    r->sent_ms = now_ms;
    r->attempt_ms = now_ms + slot_share_ms(r);
    /* the node waits for a silent replica for half of the time */
    if (req->op == OP_SCAN && req->u.scan.every_replica)
        r->attempt_ms += slot_share_ms(r);
    slot_move(s, r, SLOT_FLIGHT, POOL_NONE);
    if (req->op == OP_GET)
        hedge_watch(s, now_ms);
    if (slot_is_watched(r))
        strong_watch(s, r);
    else
        slot_wake_at(s, r->attempt_ms);
    return 0;
}
