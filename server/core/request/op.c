/* op: the table of operations, and what all kinds share: asking a slot, counting, replying.
 *
 * The table grows on demand up to its bound and reuses entries through a free list. Each entry has
 * a generation, so ids of its earlier uses match nothing. Each operation has one timer in the
 * worker's wheel, armed for its next retry or its deadline, whichever comes first.
 */
#include "server/core/request/op.h"
#include "proto/base/c_string.h"
#include "proto/level.h"
#include "server/core/request/hedge.h"
#include "server/core/request/scan_query.h"
#include "server/core/request/scan_reread_keys.h"
#include "server/core/request/slow_trace.h"
#include <assert.h>
#include <stdio.h>

/* ---- stages -------------------------------------------------------------------------------- */

/* An operation may end, with its reply, in any stage. Stages in brackets may be skipped.
 *
 *   NEW --> [MEET] --+-- put, delete --> [STAMP] --> WRITE
 *                    +-- txn ----------> TXN
 *                    +-- scan ---------> SCAN --> [PATCH]
 *                    '-- get ----------> READ <--> [FETCH] --> BACK
 *                                         ^---------------------'
 *
 * MEET, READ and FETCH may repeat. A write of a strong key, and a get of one that READ or FETCH
 * cannot answer, go on to the leader:
 *
 *   ROUTE <--> HANDED
 *     ^
 *     v
 *   QUEUED <--> TERM, HELD, ELECT, QUESTION or ACCEPT
 */
#define FIRST_STAGES                                                                               \
    (1u << STAGE_MEET | 1u << STAGE_STAMP | 1u << STAGE_WRITE | 1u << STAGE_READ |                 \
     1u << STAGE_SCAN | 1u << STAGE_ROUTE)

static const uint32_t moves[] = {
    [STAGE_NEW] = FIRST_STAGES | 1u << STAGE_TXN,
    [STAGE_MEET] = FIRST_STAGES,
    [STAGE_STAMP] = 1u << STAGE_WRITE,
    [STAGE_WRITE] = 0,
    [STAGE_READ] = 1u << STAGE_READ | 1u << STAGE_FETCH | 1u << STAGE_BACK | 1u << STAGE_ROUTE,
    [STAGE_FETCH] = 1u << STAGE_READ | 1u << STAGE_FETCH | 1u << STAGE_BACK | 1u << STAGE_ROUTE,
    [STAGE_BACK] = 1u << STAGE_READ,
    [STAGE_SCAN] = 1u << STAGE_PATCH,
    [STAGE_PATCH] = 0,
    [STAGE_TXN] = 0,
    [STAGE_ROUTE] = 1u << STAGE_HANDED | 1u << STAGE_QUEUED,
    [STAGE_HANDED] = 1u << STAGE_ROUTE,
    [STAGE_QUEUED] = 1u << STAGE_ROUTE | 1u << STAGE_TERM | 1u << STAGE_PAUSED | 1u << STAGE_HELD |
                     1u << STAGE_ELECT | 1u << STAGE_QUESTION | 1u << STAGE_ACCEPT,
    [STAGE_TERM] = 1u << STAGE_QUEUED,
    [STAGE_PAUSED] = 1u << STAGE_QUEUED,
    [STAGE_HELD] = 1u << STAGE_QUEUED,
    [STAGE_ELECT] = 1u << STAGE_QUEUED,
    [STAGE_QUESTION] = 1u << STAGE_QUEUED,
    [STAGE_ACCEPT] = 1u << STAGE_QUEUED,
};

void op_move(struct op *op, enum op_stage to)
{
    assert(moves[op->stage] & 1u << to);
    op->stage = (uint8_t)to;
}

/* ---- table --------------------------------------------------------------------------------- */

#define CACHE_LINE_BYTES 64u
/* Slots that op_prefetch covers: the default number of replicas. */
#define PREFETCH_SLOTS 3u

/* gcc drops the call of a function that only prefetches, unless it has inlined that first. */
#define PREFETCH_INLINE static inline __attribute__((always_inline))

PREFETCH_INLINE void prefetch_bytes(const void *op, size_t from, size_t to)
{
#pragma GCC unroll 8
    for (size_t at = from; at < to + CACHE_LINE_BYTES - 1; at += CACHE_LINE_BYTES)
        __builtin_prefetch((const char *)op + at, 1);
}

/* Loads the parts of an operation that a get or put uses. Hundreds of operations are in flight, and
 * do not stay in the CPU's cache during a round trip. `op` need not point to one. */
PREFETCH_INLINE void op_prefetch(const void *op)
{
    prefetch_bytes(op, 0, offsetof(struct op, entry.slots[PREFETCH_SLOTS]));
    prefetch_bytes(op, offsetof(struct op, slots), offsetof(struct op, slots[PREFETCH_SLOTS]));
    prefetch_bytes(op, offsetof(struct op, key), offsetof(struct op, scans));
    prefetch_bytes(op, offsetof(struct op, all_until_ms),
                   offsetof(struct op, small[OP_INLINE_BYTES / 2]));
}

static struct op *take_entry(struct worker *w, bool is_forwarded)
{
    struct op *op;

    if (w->ops_free != OP_NONE_INDEX) {
        op = &w->ops[w->ops_free];
        w->ops_free = op->next_free;
        if (w->ops_free != OP_NONE_INDEX)
            op_prefetch(&w->ops[w->ops_free]);
    } else {
        op = memset(&w->ops[w->ops_high++], 0, sizeof *op);
    }
    /* `small` and the slots are written before they are read; the rest starts clean. */
    wheel_timer_init(&op->timer);
    list_init(&op->stamping);
    list_init(&op->sharing);
    list_init(&op->sharers);
    op->used = true;
    op->spreads = false;
    op->is_strong = false;
    op->is_inside = false;
    op->is_forwarded = is_forwarded;
    op->is_entry = false;
    op->cleans = false;
    op->is_stale = false;
    op->stage = STAGE_NEW;
    op->round = 0;
    op->watch_ms = w->now_ms + w->watch_ms;
    op->charged = 0;
    op->all_until_ms = 0;
    op->required = 0;
    op->first_hand = false;
    op->doubted = 0;
    op->have_state = false;
    op->held = HELD_NOT_ASKED;
    op->bytes = NULL;
    op->value = NULL;
    op->state = (struct state){0};
    return op;
}

struct op *op_new(struct worker *w)
{
    if (w->ops_used >= w->ops_max)
        return NULL;
    w->ops_used++;
    return take_entry(w, false);
}

struct op *op_new_forwarded(struct worker *w)
{
    if (w->n_forwarded >= w->forwarded_max)
        return NULL;
    w->n_forwarded++;
    return take_entry(w, true);
}

void op_make_strong(struct op *op)
{
    op->is_strong = true;
    op->strong = (struct op_strong){.update.kind = UPDATE_GET};
    list_init(&op->strong.link);
    list_init(&op->strong.in_key);
}

/* Takes the first of the gets that share this one; NULL: there is none. */
static struct op *take_sharer(struct op *op)
{
    struct list *first = op->sharers.next;

    if (list_empty(&op->sharers))
        return NULL;
    list_remove(first);
    return list_entry(first, struct op, sharing);
}

static void route(struct worker *w, struct op *op)
{
    op_move(op, STAGE_ROUTE);
    op->round++;
    op_arm(w, op, op->deadline_ms);
    list_append(&w->runnable, &op->strong.link);
}

void op_to_leader(struct worker *w, struct op *op)
{
    if (op->stage == STAGE_READ)
        hedge_ended(w, op);
    route(w, op);
    for (struct op *sharer = take_sharer(op); sharer; sharer = take_sharer(op)) {
        sharer->need = op->need;
        route(w, sharer);
    }
}

struct op *op_new_get(struct worker *w, uint64_t id, uint64_t deadline_ms)
{
    struct op *op = op_new(w);

    if (!op)
        return NULL;
    op_make_strong(op);
    op->kind = OP_GET;
    op->level = LEVEL_QUORUM;
    op->need = 0;
    op->id = id;
    op->begun_ms = w->now_ms;
    op->deadline_ms = deadline_ms;
    op->seen = 0;
    op->until = UINT64_MAX;
    op->placed_epoch = ring_epoch(w->ring);
    op->epoch_round = 0;
    op->heeds_marks = false;
    op->mirror = 0;
    op->entry.n_slots = 0;
    return op;
}

/* Its key does not lie in `small`: this step's effects may still point there, for an operation that
 * has just ended. */
struct op *op_new_internal(struct worker *w, struct blob *store_key, uint64_t cookie,
                           uint64_t deadline_ms)
{
    struct op *op = op_new_get(w, cookie, deadline_ms);

    if (!op)
        return NULL;
    op->strong.asker = ASKER_INTERNAL;
    op->bytes = store_key;
    store_cursor_decode(blob_slice(store_key), &op->token, &op->key);
    op->partition = ring_partition_of(w->ring, op->token, &op->key);
    op_to_leader(w, op);
    return op;
}

static void free_strong(struct worker *w, struct op *op)
{
    list_remove(&op->strong.link);
    worker_bury(w, op->strong.shown);
    worker_bury(w, op->strong.home);
    for (uint32_t s = 0; s < LIMIT_SLOTS_MAX; s++)
        worker_bury(w, op->strong.found[s]);
}

void op_free(struct worker *w, struct op *op)
{
    if (op->is_strong)
        free_strong(w, op);
    if (op->kind == OP_GET && op->stage == STAGE_READ)
        hedge_ended(w, op);
    wheel_cancel(&op->timer);
    list_remove(&op->stamping);
    list_remove(&op->sharing);
    worker_bury(w, op->bytes);
    worker_bury(w, op->value);
    if (op->kind == OP_SCAN) {
        if (op->stage == STAGE_PATCH)
            scan_resolve_free(w, op);
        worker_bury(w, op->scan.kept);
        if (op->scan.match)
            worker_bury(w, op->scan.match->first.blob);
        for (uint32_t s = 0; s < op->entry.n_slots; s++)
            worker_bury(w, op->scans[s].blob);
    }
    w->inflight_bytes -= op->charged;
    if (op->is_forwarded)
        w->n_forwarded--;
    else
        w->ops_used--;
    if (op_writes((enum wire_op)op->kind)) {
        w->n_writes -= !op->is_forwarded;
        w->write_bytes -= op->charged;
    }
    op->used = false;
    op->generation++;
    op->next_free = w->ops_free;
    w->ops_free = (uint32_t)(op - w->ops);
}

bool op_charge(struct worker *w, struct op *op, size_t bytes)
{
    size_t read_bytes = w->inflight_bytes - w->write_bytes, bytes_max = w->inflight_bytes_max;
    bool writes = op_writes((enum wire_op)op->kind);
    uint32_t n_ops = w->ops_used + w->n_forwarded;

    if (w->inflight_bytes + bytes > bytes_max && n_ops > 1)
        return false;
    if (!writes && read_bytes + bytes > admission_share(bytes_max) && n_ops - w->n_writes > 1)
        return false;
    op->charged += bytes;
    w->inflight_bytes += bytes;
    w->write_bytes += writes ? bytes : 0;
    return true;
}

void op_arm(struct worker *w, struct op *op, uint64_t at_ms)
{
    wheel_set(&w->wheel, &op->timer, at_ms < op->deadline_ms ? at_ms : op->deadline_ms);
}

void op_enter(struct worker *w, struct op *op)
{
    ring_lookup(w->ring, op->partition, &op->entry);
    op->split_ms = 0;
    for (uint32_t s = 0; s < op->entry.n_slots; s++) {
        op->slots[s] = (struct op_slot){.phase = PHASE_IDLE};
        if (op->kind == OP_SCAN)
            op->scans[s] = (struct scan_answer){0};
    }
}

_Static_assert(offsetof(struct op, timer.link) == 0, "a timer's link points to its operation");
_Static_assert(WORKER_OPS_TABLE_MAX <= 0x10000, "an index fits its bits of a message id");

/* Generation (27 bits), round (8), slot (8), index (16). */
uint64_t op_message_id(const struct worker *w, const struct op *op, uint32_t slot)
{
    uint64_t index = (uint64_t)(op - w->ops);
    uint64_t place = (uint64_t)op->round << 24 | (uint64_t)slot << 16 | index;

    return id_make(OWNER_OP, (uint64_t)op->generation << 32 | place);
}

uint64_t op_message_id_at(uint64_t id, uint32_t slot)
{
    return id | (uint64_t)slot << 16;
}

struct op *op_of_message(struct worker *w, uint64_t id, uint32_t *ret_slot)
{
    uint32_t index = (uint32_t)(id & 0xffff);
    struct op *op;

    if (index >= w->ops_high)
        return NULL;
    op = &w->ops[index];
    *ret_slot = (uint32_t)(id >> 16) & 0xf;
    if (!op->used || *ret_slot >= op->entry.n_slots || op_message_id(w, op, *ret_slot) != id)
        return NULL;
    /* Replies mostly come in the order of the requests, in which their timers were set too. */
    op_prefetch(op->timer.link.next);
    return op;
}

/* ---- slots --------------------------------------------------------------------------------- */

void op_address(const struct worker *w, const struct op *op, uint32_t slot, struct wire_peer *msg)
{
    msg->hlc = w->clock.last;
    msg->ring_epoch = ring_epoch(w->ring);
    msg->error = 0;
    msg->term = 0;
    msg->replica = (struct wire_replica){.partition = op->partition,
                                         .slot = slot,
                                         .incarnation = op->entry.slots[slot].incarnation,
                                         .fence = op->entry.fence};
}

void op_send(struct worker *w, const struct op *op, uint32_t slot, const struct wire_peer *msg,
             struct effects *out)
{
    worker_send(w, worker_owner_addr(w, op->entry.slots[slot].node, op->partition), msg, op->bytes,
                out);
}

void op_ask(struct worker *w, struct op *op, uint32_t slot, struct wire_peer *msg,
            struct effects *out)
{
    op_address(w, op, slot, msg);
    op_note_asked(w, op, slot, msg);
    op_send(w, op, slot, msg, out);
}

struct wire_peer *op_ask_in_place(struct worker *w, struct op *op, uint32_t slot,
                                  struct effects *out)
{
    struct addr to = worker_owner_addr(w, op->entry.slots[slot].node, op->partition);
    struct wire_peer *msg = worker_emit_send(w, to, op->bytes, out);

    op_address(w, op, slot, msg);
    op_note_asked(w, op, slot, msg);
    return msg;
}

void op_note_asked(struct worker *w, struct op *op, uint32_t slot, struct wire_peer *msg)
{
    msg->id = op_message_id(w, op, slot);
    msg->deadline_ms = op->deadline_ms > w->now_ms ? (uint32_t)(op->deadline_ms - w->now_ms) : 1;
    op->slots[slot].phase = PHASE_ASKED;
    op->slots[slot].asked_ms = w->now_ms;
    op->slots[slot].late = op->slots[slot].late && op->slots[slot].tries > 0;
    if (op->slots[slot].tries < UINT8_MAX)
        op->slots[slot].tries++;
}

bool op_refusal_passes(int err)
{
    return err == ERR_NOT_OWNER || err == ERR_NOT_YET || err == ERR_NOT_READY ||
           err == ERR_OVERLOADED || err == ERR_FULL || err == ERR_NO_MEMORY;
}

uint64_t op_pause_ms(const struct op *op, int err, uint32_t n_pauses)
{
    bool is_brisk = err == ERR_NOT_YET && bucket_is_own(op->key.bucket);
    uint32_t shift = is_brisk ? n_pauses / COORDINATOR_ROW_TRIES : n_pauses;
    uint64_t ms = shift > 6 ? COORDINATOR_RETRY_MAX_MS : (uint64_t)COORDINATOR_RETRY_MS << shift;

    return ms < COORDINATOR_RETRY_MAX_MS ? ms : COORDINATOR_RETRY_MAX_MS;
}

uint64_t op_retry_ms(const struct op *op, const struct op_slot *slot)
{
    return slot->asked_ms + op_pause_ms(op, slot->refusal, slot->tries > 1 ? slot->tries - 1u : 0);
}

uint64_t op_patience_ms(const struct worker *w, const struct op *op, uint32_t slot)
{
    uint32_t node = op->entry.slots[slot].node, p95 = LATENCY_UNKNOWN;
    bool writes = op->stage == STAGE_WRITE || op->stage == STAGE_BACK || op->stage == STAGE_ACCEPT;
    /* Twice, since a leader needs a round trip of its own. */
    uint64_t ms = COORDINATOR_RESEND_MS + 2 * worker_distance_ms(w, node);

    if (node < WORKER_NODES_MAX) /* else the node got no handle */
        p95 = latency_p95_ms(writes ? &w->nodes[node].writes : &w->nodes[node].reads.latency);

    if (p95 != LATENCY_UNKNOWN && 2 * p95 > ms)
        ms = 2 * p95;
    return ms < COORDINATOR_RESEND_MAX_MS ? ms : COORDINATOR_RESEND_MAX_MS;
}

uint64_t op_resend_ms(const struct worker *w, const struct op *op, uint32_t slot)
{
    uint32_t tries = op->slots[slot].tries;
    uint64_t ms = op_patience_ms(w, op, slot) << (tries < 2 ? 0 : tries < 5 ? tries - 1 : 4);

    return ms < COORDINATOR_RESEND_MAX_MS ? ms : COORDINATOR_RESEND_MAX_MS;
}

/* Ranks refusals by how much they tell the client: a specific cause ranks highest. */
static int refusal_weight(int err)
{
    switch (err) {
    case 0:
    case ERR_SUSPECT: /* as if the node were down: the text of NO_QUORUM names it */
        return 0;
    case ERR_UNKNOWN_BUCKET:
        return 6;
    case ERR_NO_SPACE:
        return 5;
    case ERR_CORRUPT:
        return 4;
    case ERR_CLOCK:
        return 3;
    case ERR_IO:
    case ERR_OVERLOADED:
        return 2;
    default:
        return 1;
    }
}

struct op_tally op_tally(const struct op *op)
{
    uint32_t n[PHASE_DOWN + 1] = {0};
    bool maybe = false;
    int refusal = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct op_slot *s = &op->slots[i];

        maybe |= s->maybe;
        if (op->entry.slots[i].state != SLOT_READY)
            continue; /* JOINING slots get every put, uncounted */
        n[s->phase]++;
        if ((s->phase == PHASE_RETRY || s->phase == PHASE_REFUSED) &&
            refusal_weight(s->refusal) > refusal_weight(refusal))
            refusal = s->refusal;
    }
    return (struct op_tally){.done = n[PHASE_DONE],
                             .asked = n[PHASE_ASKED],
                             .retry = n[PHASE_RETRY],
                             .down = n[PHASE_DOWN],
                             .idle = n[PHASE_IDLE],
                             .maybe = maybe,
                             .refusal = refusal};
}

/* ---- replies ------------------------------------------------------------------------------- */

static void note_end(struct worker *w, const struct op *op)
{
    admission_ended(op_writes((enum wire_op)op->kind) ? &w->writes : &w->reads, w->now_ms,
                    op->begun_ms, op->deadline_ms - op->begun_ms);
}

/* The key outlives the operation until the step ends: its blob is buried, and `small` is written
 * only when a request is admitted, which is the first thing that a step does. */
static struct subject subject_of(const struct op *op)
{
    bool is_write = op_writes((enum wire_op)op->kind);
    const struct slice *value = op->is_strong ? &op->strong.value : &op->state.value;

    return (struct subject){.bucket = op->key.bucket,
                            .partition = op->partition,
                            .key = op->key.partition,
                            .token = op->token,
                            .n_written = is_write ? (uint32_t)value->len : 0,
                            .is_write = is_write};
}

static bool op_writes_key(const struct op *op)
{
    return op_table[op->kind].access == OP_WRITES_KEY;
}

static void answer(struct worker *w, const struct op *op, const struct op *asker,
                   struct wire_response *res, struct effects *out)
{
    struct wire_response refusal;

    /* Here, since the gets that share a reply may differ in what they take. */
    if (res->type == RESULT_GET && res->u.get.type && !op->any_type) {
        refusal = (struct wire_response){.error = op_error(w, op, ERR_WRONG_TYPE)};
        res = &refusal;
    }
    if (op->is_stale && !(op_writes_key(op) && res->error.code)) {
        refusal = (struct wire_response){
            .error = op_error(w, op, op_writes_key(op) ? ERR_UNKNOWN_OUTCOME : ERR_NOT_YET)};
        res = &refusal;
    }
    res->id = op->id;
    latency_add(&w->front, w->now_ms, w->now_ms - op->begun_ms);
    note_end(w, op);
    w->tag = op->tag;
    *worker_reply_subject(worker_reply(w, op->conn, res, out)) = subject_of(op);
    if (slow_trace_is_slow(w, op))
        slow_trace_tell(w, op, asker, res, out);
}

/* The asker of a scan gets the page's cursor as the value, and no records. */
static void tell_page(struct worker *w, struct op *op, const struct wire_response *res,
                      struct effects *out)
{
    struct wire_lead_reply reply = {.error = res->error, .result.value = res->u.scan.cursor};

    op_tell_internal(w, op, &reply, out);
    op_free(w, op);
}

void op_reply(struct worker *w, struct op *op, struct wire_response *res, struct effects *out)
{
    if (op->is_strong && op->strong.asker == ASKER_TXN) {
        if (op->kind == OP_SCAN)
            tell_page(w, op, res, out);
        else
            op_to_leader(w, op); /* txn_quorum_read.h */
        return;
    }
    if (op->is_inside)
        op->tell(w, op->id, res, out);
    else
        answer(w, op, op, res, out);
    for (struct op *sharer = take_sharer(op); sharer; sharer = take_sharer(op)) {
        answer(w, sharer, op, res, out);
        op_free(w, sharer);
    }
    op_free(w, op);
}

void op_tell_internal(struct worker *w, const struct op *op, const struct wire_lead_reply *reply,
                      struct effects *out)
{
    if (op->strong.internal)
        op->strong.internal->recv(w, op->strong.internal, op, reply, out);
}

void op_tell_front(struct worker *w, struct addr to, uint64_t id,
                   const struct wire_replica *replica, int err, const struct wire_lead_reply *reply,
                   struct effects *out)
{
    struct wire_peer msg = {.type = PEER_LEAD_REPLY,
                            .id = id,
                            .hlc = w->clock.last,
                            .ring_epoch = ring_epoch(w->ring),
                            .replica = *replica,
                            .error = err,
                            .u.lead_reply = *reply};

    if (ring_wire(w->ring)->level < LEVEL_STORED_BYTES)
        msg.u.lead_reply.result.stored_bytes = 0;
    worker_send(w, to, &msg, NULL, out);
}

void op_end(struct worker *w, struct op *op)
{
    if (op->strong.asker == ASKER_PEER)
        note_end(w, op);
    op_free(w, op);
}

/* True if the slot's node was never reached since this node started, and is not known to be down:
 * one of the two nodes is starting. */
static bool is_awaited(const struct worker *w, const struct ring_slot *slot)
{
    const struct node_state *n = slot->node < WORKER_NODES_MAX ? &w->nodes[slot->node] : NULL;

    return slot->state != SLOT_NONE && slot->node != w->node && n && !n->met && !n->gone;
}

void op_name_nodes(const struct worker *w, const struct op *op, uint32_t slots, char *text)
{
    const struct wire_ring *ring = ring_wire(w->ring);

    text[0] = '\0';
    for (uint32_t s = 0; s < op->entry.n_slots; s++) {
        const struct slice *name;

        if (!(slots >> s & 1) || op->entry.slots[s].member >= ring->n_members) /* an older ring */
            continue;
        name = &ring->members[op->entry.slots[s].member].name;
        c_string_append(text, OP_NAMES_BYTES, "%s%.*s", *text ? ", " : "", (int)name->len,
                        (const char *)name->data);
    }
}

/* "1 of 3 replicas is up, 2 are needed. Down: n2, n3". The error code already says that nothing was
 * written. */
static struct blob *no_quorum_text(const struct worker *w, const struct op *op)
{
    char names[OP_NAMES_BYTES], barred_names[OP_NAMES_BYTES], text[2 * sizeof(names) + 256];
    bool starts = false;
    uint32_t up = 0, unreached = 0, barred = 0;
    int n;

    for (uint32_t s = 0; s < op->entry.n_slots; s++) {
        up += op->entry.slots[s].state == SLOT_READY && op_slot_reachable(w, op, s);
        starts |= is_awaited(w, &op->entry.slots[s]);
        if (op->entry.slots[s].state == SLOT_NONE || op_slot_reachable(w, op, s))
            continue;
        if (op_slot_is_barred(w, op, s))
            barred |= 1u << s;
        else
            unreached |= 1u << s;
    }
    op_name_nodes(w, op, barred, barred_names);
    op_name_nodes(w, op, unreached, names);
    n = snprintf(
        text, sizeof(text), "%s%u of %u replicas %s %s, %u %s needed%s%s%s%s",
        starts ? "this node is starting: " : "", up, op->entry.n_ready, up == 1 ? "is" : "are",
        starts ? "reached" : "up", (unsigned)op->need, op->need == 1 ? "is" : "are",
        !names[0] ? ""
        : starts  ? ". Not yet: "
                  : ". Down: ",
        names, barred ? ". Suspect, and excluded from strong buckets until replaced: " : "",
        barred_names);
    return blob_copy(slice_of(text, (size_t)n));
}

struct wire_error op_error(struct worker *w, const struct op *op, int err)
{
    bool is_for_space =
        err == ERR_NO_SPACE || (err == ERR_UNKNOWN_OUTCOME && op->stage == STAGE_WRITE &&
                                op_tally(op).refusal == ERR_NO_SPACE);
    struct blob *text = is_for_space           ? op_space_text(w, op, err)
                        : err == ERR_NO_QUORUM ? no_quorum_text(w, op)
                                               : NULL;

    worker_bury(w, text);
    return (struct wire_error){.code = err,
                               .text = text ? blob_slice(text) : slice_str(err_text(err)),
                               .retryable = err_retryable(err),
                               .limit = err == ERR_NO_QUORUM ? op->need : 0};
}

void op_reply_error(struct worker *w, struct op *op, int err, struct effects *out)
{
    struct wire_response res = {.error = op_error(w, op, err)};

    op_reply(w, op, &res, out);
}
