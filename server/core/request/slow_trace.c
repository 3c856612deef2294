/* slow_trace: see slow_trace.h. The time since `open_ms` is not attributed yet, because a later
 * reply in the same round may claim it. */
#include "server/core/request/slow_trace.h"
#include "proto/base/number.h"
#include <assert.h>

/* An operation is watched after this part of the threshold. What it has waited for until then is
 * not known, and counts for its next wait. */
#define WATCH_PARTS 16u
#define NO_NODE UINT32_MAX

void slow_trace_init(struct worker *w, uint32_t slow_ms)
{
    w->slow_ms = slow_ms ? slow_ms : UINT64_MAX / 2;
    w->watch_ms = 1 + w->slow_ms / WATCH_PARTS;
    w->unit_effects = WORKER_UNIT_EFFECTS * (slow_ms ? 2 : 1); /* one more beside each reply */
}

void worker_stood_still(struct worker *w, uint64_t from_ms, uint64_t until_ms)
{
    w->still_from_ms = from_ms <= w->still_until_ms ? min_u64(from_ms, w->still_from_ms) : from_ms;
    w->still_until_ms = until_ms;
}

/* ---- charging ------------------------------------------------------------------------------ */

/* The slot whose reply the operation lacks: on another node rather than here, and one that was
 * asked rather than one that is down. */
static uint32_t awaited_slot(const struct worker *w, const struct op *op)
{
    uint32_t best = SLOW_TRACE_NO_SLOT, best_rank = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct ring_slot *slot = &op->entry.slots[i];
        uint8_t phase = op->slots[i].phase;
        uint32_t rank = 0;

        if (phase == PHASE_ASKED || phase == PHASE_RETRY)
            rank = slot->node == w->node ? 2 : 3;
        else if (phase == PHASE_DOWN || (op->stage == STAGE_MEET && !op_slot_reachable(w, op, i)))
            rank = 1;
        if (slot->state == SLOT_READY && rank > best_rank) {
            best = i;
            best_rank = rank;
        }
    }
    return best;
}

/* What the operation has waited for. *slot: as for slow_trace_note; it becomes the slot that the
 * wait was for, if there is one. */
static struct op_wait wait_of(const struct worker *w, const struct op *op, uint32_t *slot)
{
    switch (op->stage) {
    case STAGE_NEW:
        return (struct op_wait){SLOW_QUEUE, NO_NODE};
    case STAGE_STAMP: /* the clock's lease is being stored; after a start it is the time itself */
        return (struct op_wait){w->now_ms < w->meet_until_ms ? SLOW_QUEUE : SLOW_DISK, NO_NODE};
    case STAGE_PATCH:
    case STAGE_TXN:
        return (struct op_wait){SLOW_LEADER, NO_NODE};
    case STAGE_ROUTE: /* a pause after a refusal */
        return (struct op_wait){SLOW_LEADER,
                                op->strong.n_waits ? op->entry.slots[op->holder].node : NO_NODE};
    case STAGE_HANDED:
        return (struct op_wait){SLOW_LEADER, op->entry.slots[op->holder].node};
    case STAGE_QUEUED:
    case STAGE_TERM:
    case STAGE_PAUSED:
    case STAGE_HELD:
        return (struct op_wait){SLOW_LEADER, w->node};
    default:
        break;
    }
    if (*slot == SLOW_TRACE_NO_SLOT)
        *slot = awaited_slot(w, op);
    if (*slot == SLOW_TRACE_NO_SLOT)
        return (struct op_wait){SLOW_REPLICA, NO_NODE};
    if (op->entry.slots[*slot].node == w->node)
        return (struct op_wait){SLOW_DISK, NO_NODE};
    return (struct op_wait){SLOW_REPLICA, op->entry.slots[*slot].node};
}

/* Books the open time up to until_ms. */
static void book(struct op_delay *d, uint64_t until_ms)
{
    uint64_t ms = until_ms - d->open_ms;

    d->ms[d->wait.part] += ms;
    d->open_ms = until_ms;
    if (d->wait.node == NO_NODE)
        return;
    if (d->wait.node == d->longest_node) {
        d->longest_ms += ms;
    } else if (ms > d->longest_ms) {
        d->longest_node = d->wait.node;
        d->longest_ms = ms;
    }
}

/* True if the slot has been waited for during the open time too. */
static bool takes_over(const struct worker *w, const struct op *op, uint32_t slot)
{
    const struct op_delay *d = &op->delay;
    bool has_read_inline = d->wait.part == SLOW_DISK && d->noted_ms <= w->still_until_ms;

    return slot != SLOW_TRACE_NO_SLOT && op->round == d->round && !has_read_inline &&
           (op->slots[slot].tries > 1 || op->slots[slot].asked_ms < d->noted_ms);
}

static void excuse(const struct worker *w, struct op_delay *d)
{
    uint64_t from_ms = max_u64(w->still_from_ms, d->open_ms);
    uint64_t until_ms = min_u64(w->still_until_ms, w->now_ms);

    if (from_ms >= until_ms)
        return;
    book(d, from_ms);
    d->ms[SLOW_QUEUE] += until_ms - from_ms;
    d->open_ms = until_ms;
}

void slow_trace_charge(const struct worker *w, struct op *op, uint32_t slot)
{
    struct op_delay *d = &op->delay;
    struct op_wait wait;

    if (op->watch_ms)
        *d = (struct op_delay){
            .open_ms = op->begun_ms, .noted_ms = op->begun_ms, .longest_node = NO_NODE};
    op->watch_ms = 0;
    if (slot == SLOW_TRACE_NO_SLOT && d->noted_ms == w->now_ms)
        return;
    wait = wait_of(w, op, &slot);
    if (!takes_over(w, op, slot))
        book(d, d->noted_ms);
    d->wait = wait;
    d->round = op->round;
    d->noted_ms = w->now_ms;
    excuse(w, d);
}

/* ---- telling ------------------------------------------------------------------------------- */

static struct slice name_of(const struct worker *w, uint32_t node)
{
    const struct wire_ring *ring = ring_wire(w->ring);

    for (uint32_t i = 0; node != NO_NODE && i < ring->n_members; i++)
        if (ring_member_node(w->ring, i) == node)
            return ring->members[i].name;
    return (struct slice){0};
}

static uint64_t value_bytes(const struct wire_response *res)
{
    uint64_t n = 0;

    if (res->error.code)
        return 0;
    for (size_t i = 0; res->type == RESULT_SCAN && i < res->u.scan.n_records; i++)
        n += res->u.scan.records[i].state.value.len;
    return res->type == RESULT_GET ? res->u.get.value.len : n;
}

void slow_trace_tell(const struct worker *w, const struct op *op, const struct op *asker,
                     const struct wire_response *res, struct effects *out)
{
    struct slow *s = &worker_emit(out, EFFECT_SLOW)->u.slow;
    uint64_t left_ms = w->now_ms - op->begun_ms;
    struct op_delay d = {.longest_node = NO_NODE};

    *s = (struct slow){.conn = op->conn,
                       .op = (enum wire_op)op->kind,
                       .key = op->key,
                       .partition = op->partition,
                       .trace_id = op->trace_id,
                       .error = res->error.code,
                       .n_bytes = value_bytes(res)};
    if (op_writes(s->op))
        s->n_bytes = op->is_strong ? op->strong.value.len : op->state.value.len;
    if (op->is_strong && op->strong.update.kind == UPDATE_PATCH && op->strong.changes)
        s->n_bytes = op->state.value.len; /* the leader knows what it has replicated */
    if (!asker->watch_ms) {
        d = asker->delay;
        book(&d, d.noted_ms);
    }
    for (uint32_t part = SLOW_QUEUE + 1; part < SLOW_PARTS; part++) {
        s->ms[part] = min_u64(d.ms[part], left_ms); /* the asker may have come earlier */
        left_ms -= s->ms[part];
    }
    s->ms[SLOW_QUEUE] = op->queued_ms + left_ms;
    if (d.longest_ms >= w->watch_ms)
        s->waited_for = name_of(w, d.longest_node);
}

void slow_trace_add_wait(const struct worker *w, struct slow *s, uint64_t since_ms, uint32_t node)
{
    struct op_delay d = {.open_ms = since_ms, .longest_node = NO_NODE};

    d.wait = node == w->node ? (struct op_wait){SLOW_DISK, NO_NODE}
                             : (struct op_wait){SLOW_REPLICA, node};
    excuse(w, &d);
    book(&d, w->now_ms);
    for (uint32_t part = 0; part < SLOW_PARTS; part++)
        s->ms[part] += d.ms[part];
    if (d.longest_ms >= w->watch_ms)
        s->waited_for = name_of(w, d.longest_node);
}

void slow_trace_tell_queued(const struct worker *w, uint64_t conn, const struct wire_request *req,
                            const struct wire_response *res, struct effects *out)
{
    struct slow *s = &worker_emit(out, EFFECT_SLOW)->u.slow;

    assert(op_touches_records(req->op));
    *s = (struct slow){.conn = conn,
                       .op = req->op,
                       .key = req->key,
                       .partition = RING_CLOSED,
                       .trace_id = req->trace_id,
                       .error = res->error.code,
                       .n_bytes = req->value.len + value_bytes(res),
                       .ms[SLOW_QUEUE] = w->queued_ms};
    if (req->op == OP_SCAN)
        s->key = (struct key){.bucket = req->key.bucket, .partition = req->u.scan.range.key};
    if (w->ring && s->key.partition.len > 0 && ring_has_bucket(w->ring, s->key.bucket))
        s->partition = ring_locate(w->ring, &s->key).partition;
}
