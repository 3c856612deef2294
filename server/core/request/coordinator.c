/* coordinator: admits clients' requests, keeps an operation for each, and hands it replies and
 * timers.
 *
 * The table of operations is in op.c. What each kind of operation does is in coordinator_put.c,
 * coordinator_get.c and coordinator_scan.c. Each kind asks slots, counts their replies and decides,
 * through three entry points:
 *
 *   start    choose slots and ask them
 *   recv     a slot has replied in the present round
 *   review   a timer fired, a node came or went, or a ring was published: retry what is due, and
 *            give up if the operation can no longer succeed
 *
 * Writes of strong keys are only admitted here, and then pass to ../strong/. Gets of a hot key wait
 * for each other before they start (coalesce.h). Keys in partitions of their own bucket:
 * partition_state.h.
 *
 * An operation keeps the version of its write through all retries, and a copy of the partition's
 * ring entry. A newer fence version starts the round again; a slot with a new incarnation is asked
 * again. An operation ends in exactly one reply. Later messages find another generation and are
 * dropped.
 *
 * Errors of a write: DEADLINE, NO_QUORUM, NO_SPACE, CLOCK, OVERLOADED and the like mean that no
 * slot holds the write. UNKNOWN_OUTCOME means that some slot may hold it, now or later.
 */
#include "server/core/request/coordinator.h"
#include "server/core/request/coalesce.h"
#include "server/core/request/cutover_pause.h"
#include "server/core/request/fence_check.h"
#include "server/core/request/partition_state.h"
#include "server/core/request/scan_global_index.h"
#include "server/core/request/slow_trace.h"
#include "server/core/ring/txn_homes.h"
#include "server/core/ring/write_fence.h"

/* ---- requests ------------------------------------------------------------------------------ */

/* Copies the bytes of the request that must outlive this step: key, value, value of a condition. */
static int op_keep_bytes(struct worker *w, struct op *op, const struct wire_request *req)
{
    size_t n_parts = req->op == OP_UPDATE ? 4 : 3;
    size_t n = op_request_bytes(req), cost = op_cost_bytes(req);
    uint8_t *to = op->small;
    struct slice *parts[] = {&op->key.partition, &op->key.sort,
                             op->is_strong ? &op->strong.value : &op->state.value,
                             &op->strong.update.if_value};
    const struct slice *from[] = {&req->key.partition, &req->key.sort, &req->value,
                                  &req->u.update.if_value};

    if (n > sizeof op->small || req->is_inside) { /* see op_new_internal */
        op->bytes = blob_new(n);
        if (!op->bytes)
            return -ERR_NO_MEMORY;
        to = op->bytes->data;
    }
    for (size_t i = 0; i < n_parts; i++) {
        if (from[i]->len)
            memcpy(to, from[i]->data, from[i]->len);
        *parts[i] = slice_of(to, from[i]->len);
        to += from[i]->len;
    }
    if (op->is_forwarded)
        return 0;
    op->charged = cost;
    w->inflight_bytes += op->charged;
    if (op_writes((enum wire_op)op->kind))
        w->write_bytes += op->charged;
    return 0;
}

/* 0, or why our ring does not allow the request. A client with a newer ring may know of a bucket or
 * a level that we have not heard of yet. */
static inline int ring_refusal(const struct worker *w, const struct wire_request *req)
{
    bool is_behind = req->ring_epoch > ring_epoch(w->ring);

    if (!ring_has_bucket(w->ring, req->key.bucket) &&
        !(req->is_handed && bucket_holds_decisions(req->key.bucket)))
        return is_behind && !ring_has_dropped(w->ring, req->key.bucket) ? ERR_NOT_YET
                                                                        : ERR_UNKNOWN_BUCKET;
    if (worker_lacks_level(w->ring, req))
        return is_behind ? ERR_NOT_YET : ERR_LEVEL_LOW;
    if ((req->op == OP_UPDATE || req->is_watch) && !ring_bucket_is_strong(w->ring, req->key.bucket))
        return ERR_NOT_STRONG;
    return 0;
}

static int scan_refusal(const struct worker *w, const struct wire_request *req)
{
    const struct wire_since *since = req->u.scan.since;
    const struct wire_question *question = req->u.scan.question;
    int err = ring_refusal(w, req);

    if (question && question->entries && (err || (err = scan_lookup_refusal(w, req))))
        return err;
    if (scan_wrong(w, req))
        err = ERR_BAD_REQUEST;
    if (!since || err == ERR_BAD_REQUEST)
        return err;
    if (since->epoch > ring_epoch(w->ring))
        return ERR_NOT_YET;
    if (!err && since->feed == FEED_OF_WORKER && !req->is_inside)
        return ERR_TOO_OLD;
    return err ? err : worker_feed_refusal(w, req->key.bucket, since->feed, req->ring_epoch);
}

/* 0, or the error with which the request is refused before an operation is made. */
static inline int request_refusal(const struct worker *w, const struct wire_request *req)
{
    if (w->stopping)
        return ERR_SHUTTING_DOWN;
    if (!w->ring)
        return ERR_NOT_READY;
    return req->op == OP_SCAN ? scan_refusal(w, req) : ring_refusal(w, req);
}

int coordinator_refusal(const struct worker *w, const struct wire_request *req)
{
    return request_refusal(w, req);
}

static inline bool overloaded(struct worker *w, const struct wire_request *req)
{
    size_t bytes = req->value.len, bytes_max = w->inflight_bytes_max;

    if (op_writes(req->op)) {
        if (!admission_takes(&w->writes, w->n_writes) ||
            (w->write_bytes + bytes > admission_share(bytes_max) && w->n_writes > 0))
            return true;
    } else if (!admission_takes(&w->reads, w->ops_used - w->n_writes)) {
        return true;
    }
    return req->is_overdue || op_only_reserve_is_left(w) ||
           (w->inflight_bytes + bytes > bytes_max && w->ops_used > 0);
}

bool coordinator_is_overloaded(struct worker *w, const struct wire_request *req)
{
    return overloaded(w, req);
}

/* Traces refusals at most once per COORDINATOR_TELL_MS: a log line for each would cost more than
 * the request. */
static void tell_overloaded(struct worker *w, struct effects *out)
{
    w->n_refused++;
    if (w->refused_told_ms && w->now_ms - w->refused_told_ms < COORDINATOR_TELL_MS)
        return;
    worker_trace(out, TRACE_OVERLOADED, w->ops_used, w->n_refused);
    w->refused_told_ms = w->now_ms;
    w->n_refused = 0;
}

/* True if the operation should wait for links instead of failing with NO_QUORUM. Shortly after its
 * first ring, a node that has just started or joined has no links yet, although the others are
 * up. */
static bool awaits_links(const struct worker *w, const struct op *op)
{
    uint32_t n_up = 0, n_unmet = 0;

    if (w->now_ms >= w->meet_until_ms)
        return false;
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct ring_slot *s = &op->entry.slots[i];

        if (s->state != SLOT_READY)
            continue;
        if (op_slot_reachable(w, op, i))
            n_up++;
        else if (s->node < WORKER_NODES_MAX && !w->nodes[s->node].met && !w->nodes[s->node].gone)
            n_unmet++;
    }
    return n_up < op->need && n_up + n_unmet >= op->need;
}

/* Only the leader can answer it. */
static bool is_watch(const struct op *op)
{
    return op->is_strong && op->strong.update.condition == IF_UNCHANGED;
}

/* Finds the slots, and how many are needed. False: the operation has ended, or waits. */
static bool prepare(struct worker *w, struct op *op, struct effects *out)
{
    if ((w->has_fence || op->mirror) && fence_check_ends_write(w, op, out))
        return false;
    if (bucket_is_own(op->key.bucket) &&
        !(op->kind == OP_SCAN ? scan_goes_on(w, op, out) : partition_state_begins(w, op, out)))
        return false;
    op_enter(w, op);
    op->need = (uint8_t)quorum_need((enum wire_level)op->level, op->entry.n_counted);
    if (awaits_links(w, op)) {
        op_move(op, STAGE_MEET);
        op_arm(w, op, w->meet_until_ms < op->deadline_ms ? w->meet_until_ms : op->deadline_ms);
        return false;
    }
    return true;
}

void coordinator_begin(struct worker *w, struct op *op, struct effects *out)
{
    if (!prepare(w, op, out))
        return;
    op_arm(w, op, op->deadline_ms);
    if (op->kind == OP_GET && !is_watch(op))
        get_start(w, op, out);
    else if (op->kind == OP_SCAN)
        scan_start(w, op, out);
    else if (op->is_strong)
        op_to_leader(w, op);
    else
        put_start(w, op, out);
}

static void take_put(const struct worker *w, struct op *op, const struct wire_request *req)
{
    const struct wire_life *life = &req->u.life;

    op->state.type = req->type;
    op->state.expires_ms = life->expires_ms;
    op->ttl_ms =
        wire_life_is_set(life) ? life->ttl_ms : ring_bucket_ttl_ms(w->ring, op->key.bucket);
}

static void take_update(struct op *op, const struct wire_request *req)
{
    struct wire_update *update = &op->strong.update;

    op_make_strong(op);
    if (req->is_watch)
        update->condition = IF_UNCHANGED;
    if (req->op == OP_TXN || !op_writes(req->op))
        return;
    op->strong.attempt = req->attempt;
    op->level = (uint8_t)op_strong_level(req);
    *update = op_update_of(req);
}

/* 0, or why a request for a key of a bucket with its own partitions is refused. */
static int take_own(const struct worker *w, struct op *op, const struct wire_request *req)
{
    op->placed_epoch = ring_epoch(w->ring);
    op->epoch_round = 0;
    op->heeds_marks = !req->live_only && !req->is_inside && !req->is_handed;
    if (op->partition != RING_CLOSED)
        return 0;
    if (order_key_fault(&op->key))
        return ERR_BAD_REQUEST;
    return req->ring_epoch > op->placed_epoch ? ERR_NOT_YET : 0;
}

/* NULL: the worker is overloaded. */
static inline struct op *new_op(struct worker *w, const struct wire_request *req, bool is_forwarded)
{
    struct op *op;

    if (is_forwarded)
        return op_new_forwarded(w);
    op = overloaded(w, req) && !req->is_needed ? NULL : op_new(w);
    w->n_writes += op && op_writes(req->op);
    return op;
}

static int admit(struct worker *w, const struct wire_request *req, uint64_t waited_ms,
                 bool is_forwarded, struct op **ret, struct effects *out)
{
    uint64_t ms = worker_patience_ms(req);
    int err = waited_ms >= ms ? ERR_DEADLINE : request_refusal(w, req);
    struct op *op = err ? NULL : new_op(w, req, is_forwarded);

    if (!op) {
        if (!err && !req->is_inside)
            tell_overloaded(w, out);
        return err ? err : ERR_OVERLOADED;
    }
    op->kind = (uint8_t)req->op;
    op->level = (uint8_t)req->level;
    op->any_type = req->any_type || req->is_watch;
    op->id = req->id;
    op->begun_ms = w->now_ms;
    op->deadline_ms = w->now_ms + ms - waited_ms;
    op->seen = req->hlc;
    op->mirror = req->mirror;
    op->until = req->until ? req->until : UINT64_MAX;
    op->key.bucket = req->key.bucket;
    op->ttl_ms = 0;
    op->stamp = req->op == OP_DELETE ? req->u.stamp : 0;
    if ((w->has_strong || req->is_handed) && ring_bucket_is_strong(w->ring, req->key.bucket))
        take_update(op, req);
    else if (req->op == OP_PUT)
        take_put(w, op, req);
    op->entry.n_slots = 0;
    if ((req->op == OP_SCAN ? scan_take(w, op, req) : op_keep_bytes(w, op, req)) < 0) {
        op_free(w, op);
        return ERR_NO_MEMORY;
    }
    if (req->op != OP_SCAN) {
        struct ring_place place = ring_locate(w->ring, &op->key);

        op->token = place.token;
        op->partition = place.partition;
        if (bucket_is_own(op->key.bucket) && (err = take_own(w, op, req))) {
            op_free(w, op);
            return err;
        }
    }
    *ret = op;
    return 0;
}

int coordinator_admit(struct worker *w, const struct wire_request *req, uint64_t waited_ms,
                      struct op **ret, struct effects *out)
{
    return admit(w, req, waited_ms, false, ret, out);
}

static const char *refusal_text(const struct worker *w, const struct wire_request *req, int err)
{
    if (err == ERR_REFUSED && req->op == OP_SCAN && req->u.scan.question)
        return SCAN_LOOKUP_GONE;
    if (err != ERR_BAD_REQUEST)
        return err_text(err);
    return req->op == OP_SCAN ? scan_wrong(w, req) : order_key_fault(&req->key);
}

struct op *coordinator_take(struct worker *w, uint64_t conn, const struct wire_request *req,
                            uint64_t waited_ms, struct effects *out)
{
    struct op *op = NULL;
    int err;

    if ((w->has_switch || (req->mirror && w->ring)) && pause_refuses(w, conn, req, out))
        return NULL;
    err = admit(w, req, waited_ms, w->is_forwarded, &op, out);
    if (!op) {
        worker_reply_refusal(w, conn, req->id, err, refusal_text(w, req, err), out);
        if (w->queued_ms >= w->slow_ms)
            slow_trace_tell_queued(w, conn, req, &(struct wire_response){.error.code = err}, out);
        return NULL;
    }
    op->conn = conn;
    op->tag = w->tag;
    op->queued_ms = w->queued_ms;
    op->trace_id = req->trace_id;
    return op;
}

static void start_data(struct worker *w, uint64_t conn, const struct wire_request *req,
                       uint64_t waited_ms, struct effects *out)
{
    struct op *op = coordinator_take(w, conn, req, waited_ms, out);

    if (op && !(op->kind == OP_GET && !req->is_watch && coalesce_gathers(w, op)))
        coordinator_begin(w, op, out);
}

static void reply_hello(struct worker *w, uint64_t conn, const struct wire_request *req,
                        struct effects *out)
{
    struct wire_response res = {.id = req->id, .type = RESULT_HELLO};

    res.u.hello = (struct wire_hello_result){.protocol = WIRE_PROTOCOL,
                                             .node_id = w->node_id,
                                             .software = blob_slice(w->software),
                                             .n_workers = w->n_workers,
                                             .worker = w->index,
                                             .takes_optional = true,
                                             .is_slow = w->nodes[w->node].slow};
    if (w->ring) {
        res.u.hello.cluster_id = ring_wire(w->ring)->cluster_id;
        res.u.hello.ring_seed = ring_wire(w->ring)->space.seed;
    }
    worker_reply(w, conn, &res, out);
}

static void reply_ping(struct worker *w, uint64_t conn, const struct wire_request *req,
                       struct effects *out)
{
    struct wire_response res = {.id = req->id, .type = RESULT_PING};

    res.u.ping = (struct wire_ping_result){
        .node_id = w->node_id,
        .name = blob_slice(w->name),
        .software = blob_slice(w->software),
        .serving = w->ring && !w->stopping,
        .has_standby = w->has_fence && write_fence_has_standby(ring_wire(w->ring), 0),
        .is_slow = w->nodes[w->node].slow};
    worker_reply(w, conn, &res, out);
}

static void reply_ring(struct worker *w, uint64_t conn, const struct wire_request *req,
                       struct effects *out)
{
    struct wire_response res = {.id = req->id, .type = RESULT_RING};

    if (!w->ring) {
        worker_reply_error(w, conn, req->id, ERR_NOT_READY, out);
        return;
    }
    res.u.ring = ring_wire(w->ring);
    worker_reply(w, conn, &res, out);
}

void coordinator_recv_request(struct worker *w, uint64_t conn, const struct wire_request *req,
                              uint64_t waited_ms, struct effects *out)
{
    if (op_touches_records(req->op))
        start_data(w, conn, req, waited_ms, out);
    else if (req->op == OP_HELLO)
        reply_hello(w, conn, req, out);
    else if (req->op == OP_PING)
        reply_ping(w, conn, req, out);
    else if (req->op == OP_RING)
        reply_ring(w, conn, req, out);
    else /* the edge passes control's operations to control, never to a worker */
        worker_reply_error(w, conn, req->id, ERR_UNSUPPORTED, out);
}

/* ---- answers and reviews ------------------------------------------------------------------- */

static bool is_answer_to(const struct op *op, enum wire_peer_type type)
{
    switch ((enum op_stage)op->stage) {
    case STAGE_NEW:
    case STAGE_STAMP:
    case STAGE_MEET:
    case STAGE_PATCH:
    case STAGE_ROUTE:
    case STAGE_QUEUED:
    case STAGE_TERM:
    case STAGE_PAUSED:
    case STAGE_HELD:
    case STAGE_TXN:
        return false;
    case STAGE_HANDED:
        return type == PEER_LEAD_REPLY;
    case STAGE_ELECT:
        return type == PEER_PROMISE_REPLY;
    case STAGE_ACCEPT:
    case STAGE_WRITE:
    case STAGE_BACK:
        return type == PEER_PUT_REPLY;
    case STAGE_QUESTION:
    case STAGE_READ:
    case STAGE_FETCH:
        return type == PEER_GET_REPLY;
    case STAGE_SCAN:
        return type == PEER_SCAN_REPLY;
    }
    return false;
}

struct op *coordinator_op_of(struct worker *w, uint32_t node, const struct wire_peer *msg,
                             uint32_t *ret_slot)
{
    uint32_t slot;
    struct op *op = op_of_message(w, msg->id, &slot);
    const struct ring_slot *s;

    if (!op || !is_answer_to(op, msg->type))
        return NULL;
    /* After a pause of this process a reply may be read before the timer fires. It must not count:
     * a slot that has answered may be healed once the deadline is over (heal.c). */
    if (w->now_ms >= op->deadline_ms)
        return NULL;
    s = &op->entry.slots[slot];
    if (s->node != node || msg->replica.partition != op->partition || msg->replica.slot != slot ||
        msg->replica.incarnation != s->incarnation || msg->replica.fence != op->entry.fence)
        return NULL; /* only replies of one fence version count, one per slot and incarnation */
    if (op->slots[slot].phase == PHASE_DONE)
        return NULL; /* duplicated by the network */
    if (msg->error == ERR_SUSPECT && node < WORKER_NODES_MAX)
        w->nodes[node].was_suspect = true;
    op->slots[slot].missing_bytes =
        msg->error && msg->type == PEER_PUT_REPLY ? msg->u.put_reply.missing_bytes : 0;
    *ret_slot = slot;
    return op;
}

void coordinator_recv_reply(struct worker *w, struct op *op, uint32_t slot,
                            const struct wire_peer *msg, struct effects *out)
{
    if (op->kind == OP_GET)
        get_recv(w, op, slot, msg, out);
    else if (op->kind == OP_SCAN)
        scan_recv(w, op, slot, msg, out);
    else
        put_recv(w, op, slot, msg, out);
}

/* True if a slot that replaced a lost one has become READY. Its earlier replies must not count as
 * acks: it did not hold all acknowledged writes then, so it may have stored a write that a newer
 * version supersedes. */
static bool counts_anew(const struct op *op, const struct ring_entry *now)
{
    for (uint32_t s = 0; s < now->n_slots; s++)
        if (op->entry.slots[s].state == SLOT_REPLACING && now->slots[s].state == SLOT_READY)
            return true;
    return false;
}

/* Adopts the current ring. A newer fence version, or a replacement that has become READY, starts
 * the round again. A slot with a new incarnation is asked again. */
static void op_follow_ring(struct worker *w, struct op *op)
{
    struct ring_entry now;

    ring_lookup(w->ring, op->partition, &now);
    if (now.fence != op->entry.fence || now.n_slots != op->entry.n_slots || counts_anew(op, &now)) {
        bool maybe = op_tally(op).maybe;

        if (op->kind == OP_SCAN)
            for (uint32_t s = 0; s < op->entry.n_slots; s++)
                worker_bury(w, op->scans[s].blob);
        if (op->kind == OP_GET && op->stage != STAGE_BACK)
            get_forget(w, op);
        op_enter(w, op);
        op->round++;
        op->need = (uint8_t)quorum_need((enum wire_level)op->level, op->entry.n_counted);
        op->doubted = UINT8_MAX; /* the write may have been read from a majority of other slots */
        /* Earlier messages may still be stored, whatever slot 0 replies from now on. */
        op->slots[0].maybe = op->slots[0].lost = maybe;
        return;
    }
    for (uint32_t s = 0; s < now.n_slots; s++)
        if (now.slots[s].incarnation != op->entry.slots[s].incarnation) {
            op->slots[s].lost = op->slots[s].lost || op->slots[s].maybe;
            op->slots[s].phase = PHASE_IDLE;
            op->doubted |= (uint8_t)(1u << s);
        }
    op->entry = now;
    op->need = (uint8_t)quorum_need((enum wire_level)op->level, now.n_counted);
}

void coordinator_review(struct worker *w, struct op *op, struct effects *out)
{
    if (op->stage == STAGE_MEET) {
        coordinator_begin(w, op, out);
        return;
    }
    if (op->stage == STAGE_NEW || op->stage == STAGE_TXN) /* it has no slots of its own */
        return;
    if (op->stage == STAGE_PATCH) /* its pages are merged, and its timer is its deadline */
        return;
    if (bucket_is_own(op->key.bucket) &&
        !(op->kind == OP_SCAN ? scan_goes_on(w, op, out) : partition_state_goes_on(w, op, out)))
        return;
    if ((w->has_fence || op->mirror) && fence_check_ends_write(w, op, out))
        return;
    op_follow_ring(w, op);
    if (op->kind == OP_GET)
        get_review(w, op, out);
    else if (op->kind == OP_SCAN)
        scan_review(w, op, out);
    else
        put_review(w, op, out);
}

void coordinator_timer(struct worker *w, struct op *op, struct effects *out)
{
    if (w->now_ms < op->deadline_ms) {
        coordinator_review(w, op, out);
        return;
    }
    if (op_writes((enum wire_op)op->kind) && op_tally(op).maybe)
        op_reply_error(w, op, ERR_UNKNOWN_OUTCOME, out);
    else
        op_reply_error(w, op, ERR_DEADLINE, out);
}
