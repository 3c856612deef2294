/* worker: the step function of a worker. It passes each event to the part that handles it; core.h
 * says how the parts divide the work.
 *
 * The switch on the event type stands here and nowhere else. After the event, drain() runs the work
 * that has become runnable, as long as the effect list has room; within a batch of requests that is
 * left to the batch's last step (event.h). Nothing in here waits: work that needs time arms a
 * timer, and work that needs the disk or a peer comes back as an event.
 */
#include "proto/base/number.h"
#include "server/core/barrier/barrier.h"
#include "server/core/batch/batch.h"
#include "server/core/feed/feed.h"
#include "server/core/index/index.h"
#include "server/core/index/lookup_admit.h"
#include "server/core/replica/replica.h"
#include "server/core/report/gauge.h"
#include "server/core/request/background_read_repair.h"
#include "server/core/request/coordinator.h"
#include "server/core/request/cutover_pause.h"
#include "server/core/request/epoch_read.h"
#include "server/core/request/fence_check.h"
#include "server/core/request/op.h"
#include "server/core/request/slow_trace.h"
#include "server/core/ring/bucket_cutover.h"
#include "server/core/seam/strong_repair_queue.h"
#include "server/core/strong/strong.h"
#include "server/core/txn/sweeper.h"
#include "server/core/txn/txn.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/feed_journal.h"
#include "server/core/upkeep/fill.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"
#include "server/core/upkeep/heal_gap.h"
#include "server/core/upkeep/purge.h"
#include "server/core/upkeep/salvage.h"
#include "server/core/upkeep/split_handoff.h"
#include "server/core/upkeep/tidy.h"
#include <assert.h>

/* ---- messages ------------------------------------------------------------------------------ */

/* The deadline of a message, in our monotonic time; 0: none. */
static uint64_t until_ms_of(const struct worker *w, const struct wire_peer *msg, uint64_t waited_ms)
{
    if (!msg->deadline_ms)
        return 0;
    return waited_ms < msg->deadline_ms ? w->now_ms + (msg->deadline_ms - waited_ms) : w->now_ms;
}

/* MISSED arrives at one worker and is passed round the others. `id` counts the workers still to get
 * it. */
static void recv_missed(struct worker *w, struct addr from, const struct wire_peer *msg,
                        struct effects *out)
{
    struct addr next = {
        .kind = ADDR_WORKER, .node = w->node, .worker = (w->index + 1) % w->n_workers};
    struct wire_peer copy = *msg;

    copy.id = from.kind == ADDR_LINK ? w->n_workers - 1 : msg->id - 1;
    if (copy.id > 0)
        worker_send(w, next, &copy, NULL, out);
    antientropy_missed_puts(w);
}

static void recv_notice(struct worker *w, struct addr from, uint32_t node,
                        const struct wire_peer *msg, struct effects *out)
{
    if (msg->type == PEER_MISSED)
        recv_missed(w, from, msg, out);
    else if (msg->type == PEER_PASS)
        fill_recv_pass(w, from, msg, out);
    else if (msg->type == PEER_EPOCH_QUERY)
        epoch_read_recv_query(w, from, msg, out);
    else if (msg->type == PEER_EPOCH_REPORT)
        epoch_read_recv_report(w, node, msg);
    else if (msg->type == PEER_BARRIER || msg->type == PEER_BARRIER_RESULT)
        barrier_recv_peer(w, from, msg, out);
}

static void recv_op_reply(struct worker *w, uint32_t node, const struct wire_peer *msg,
                          struct effects *out)
{
    uint32_t slot;
    struct op *op = coordinator_op_of(w, node, msg, &slot);

    if (msg->error == ERR_TERM) /* it counts also if a majority has answered the operation */
        strong_recv_refusal(w, msg);
    if (!op)
        return;
    slow_trace_note(w, op, slot);
    if (msg->type == PEER_SCAN_REPLY)
        turns_note_page(w, op, msg);
    if (op_is_led(op))
        strong_recv_reply(w, op, slot, msg, out);
    else
        coordinator_recv_reply(w, op, slot, msg, out);
}

static void pass_to_op(struct worker *w, uint32_t node, const struct wire_peer *msg, uint64_t op_id,
                       struct effects *out)
{
    struct wire_peer copy = *msg;

    copy.id = op_id;
    recv_op_reply(w, node, &copy, out);
    w->batches->owes_step = true;
}

static inline void recv_batch_reply(struct worker *w, uint32_t node, const struct wire_peer *msg,
                                    struct effects *out)
{
    uint64_t op_id = batch_recv_reply(w, node, msg, out);

    if (op_id)
        pass_to_op(w, node, msg, op_id, out);
    else if (msg->error == ERR_TERM)
        strong_recv_refusal(w, msg);
}

/* Passes a reply to the owner of its id. An owner that reads the body gets only the types that it
 * asks for, or checks the type itself. */
static void recv_reply(struct worker *w, struct addr from, uint32_t node,
                       const struct wire_peer *msg, struct blob *owner, struct effects *out)
{
    switch (id_owner(msg->id)) {
    case OWNER_OP:
        recv_op_reply(w, node, msg, out);
        break;
    case OWNER_BATCH:
        recv_batch_reply(w, node, msg, out);
        break;
    case OWNER_WRITE_BACK:
        background_repair_recv(w, msg);
        break;
    case OWNER_RELAY:
        if (from.kind == ADDR_WORKER)
            replica_relayed(w, msg, owner, out);
        break;
    case OWNER_COMPARISON:
        if (msg->type == PEER_COMPARE_REPLY || msg->type == PEER_PULL_REPLY)
            antientropy_recv_reply(w, msg, out);
        break;
    case OWNER_HEAL:
        heal_recv_reply(w, msg);
        break;
    case OWNER_GAP:
        heal_gap_recv_reply(w, msg);
        break;
    case OWNER_PURGE:
        if (msg->type == PEER_PURGE_REPLY)
            purge_recv_reply(w, msg);
        break;
    case OWNER_FILL:
        if (msg->type == PEER_FILL_REPLY)
            fill_recv_reply(w, msg);
        break;
    case OWNER_SALVAGE:
        if (msg->type == PEER_GET_REPLY || msg->type == PEER_PUT_REPLY)
            salvage_recv_reply(w, msg);
        break;
    case OWNER_CHANGES:
        changes_recv_reply(w, msg, out);
        break;
    default: /* the others send no requests */
        break;
    }
}

static void recv_peer(struct worker *w, struct addr from, uint32_t node,
                      const struct wire_peer *msg, uint64_t waited_ms, struct blob *owner,
                      struct effects *out)
{
    uint64_t until_ms = until_ms_of(w, msg, waited_ms);

    if (peer_table[msg->type].role == PEER_IS_NOTICE)
        recv_notice(w, from, node, msg, out);
    else if (peer_table[msg->type].role == PEER_IS_REPLY)
        recv_reply(w, from, node, msg, owner, out);
    else if (msg->type != PEER_LEAD && msg->type != PEER_JOURNAL)
        replica_recv(w, from, msg, until_ms, owner, out);
    else if (!replica_admits(w, from, msg, until_ms, owner, out))
        return;
    else if (msg->type == PEER_LEAD)
        strong_recv_lead(w, from, msg, until_ms, out);
    else
        long_poll_recv(w, from, msg, out);
}

/* Handles the messages that the unit sent to this worker itself. Each may send more. */
static void drain_self(struct worker *w, struct effects *out)
{
    struct addr self = {.kind = ADDR_SELF, .node = w->node, .worker = w->index};

    while (w->self_at < w->self_n) {
        const struct self_message *m = &w->self[w->self_at++];

        if (m->msg.type == PEER_PUT_REPLY && id_owner(m->msg.id) == OWNER_BATCH)
            recv_batch_reply(w, w->node, &m->msg, out);
        else
            recv_peer(w, self, w->node, &m->msg, 0, m->owner, out);
    }
    w->self_n = w->self_at = 0;
}

static void send_batch(struct worker *w, enum batch_kind kind, struct effects *out)
{
    batch_send(w, kind, out);
    drain_self(w, out);
    if (kind == BATCH_WRITES && w->has_strong) {
        strong_note_write(w);
        w->batches->owes_step |= !list_empty(&w->runnable);
    }
}

/* ---- what becomes runnable ----------------------------------------------------------------- */

static bool drain_timers(struct worker *w, struct effects *out)
{
    while (!list_empty(&w->expired)) {
        struct op *op;

        if (!worker_room(w, out))
            return false;
        op = list_entry(w->expired.next, struct op, timer.link);
        list_remove(&op->timer.link);
        slow_trace_note(w, op, SLOW_TRACE_NO_SLOT);
        if (op_is_led(op))
            strong_timer(w, op, out);
        else if (op->stage == STAGE_TXN)
            txn_timer(w, op, out);
        else
            coordinator_timer(w, op, out);
        drain_self(w, out);
    }
    return true;
}

/* Parts that have PART_deadline_ms, and PART_go_on, which does one unit of the work that is due. */
#define TIMED_PARTS(X) X(feed) X(index) X(purge) X(salvage) X(sweeper) X(barrier)

#define DEFINE_DRAIN(part)                                                                         \
    static bool drain_##part(struct worker *w, struct effects *out)                                \
    {                                                                                              \
        while (part##_deadline_ms(w) <= w->now_ms) {                                               \
            if (!worker_room(w, out))                                                              \
                return false;                                                                      \
            part##_go_on(w, out);                                                                  \
            drain_self(w, out);                                                                    \
        }                                                                                          \
        return true;                                                                               \
    }
TIMED_PARTS(DEFINE_DRAIN)

/* Begins the gets of feeds, and those of hot keys that have waited for the end of the batch
 * (request/coalesce.h). */
static bool drain_gathered(struct worker *w, struct effects *out)
{
    while (!list_empty(&w->gathered)) {
        struct op *asker = list_entry(w->gathered.next, struct op, sharing);

        if (!worker_room(w, out))
            return false;
        list_remove(&asker->sharing);
        coordinator_begin(w, asker, out);
        drain_self(w, out);
    }
    return true;
}

static bool drain_gate(struct worker *w, struct effects *out)
{
    while (!list_empty(&w->gate)) {
        struct pending *p = list_entry(w->gate.next, struct pending, gated);

        if (p->lsn > w->durable_lsn)
            break;
        if (!worker_room(w, out))
            return false;
        replica_release(w, p, out);
        drain_self(w, out);
    }
    return true;
}

/* Stamps operations that wait for the clock, oldest first, until one has to go on waiting. */
static bool drain_stamping(struct worker *w, struct effects *out)
{
    while (!list_empty(&w->stamping)) {
        struct op *op = list_entry(w->stamping.next, struct op, stamping);

        if (!worker_room(w, out))
            return false;
        slow_trace_note(w, op, SLOW_TRACE_NO_SLOT);
        put_stamp(w, op, out);
        drain_self(w, out);
        if (w->stamping.next == &op->stamping)
            break;
    }
    return true;
}

static bool drain_sweep(struct worker *w, struct effects *out)
{
    while (w->sweep.active && w->sweep.next < w->ops_high) {
        struct op *op;

        if (!worker_room(w, out))
            return false;
        op = &w->ops[w->sweep.next++];
        if (!op->used)
            continue;
        slow_trace_note(w, op, SLOW_TRACE_NO_SLOT);
        if (op_is_led(op))
            strong_review(w, op, out);
        else
            coordinator_review(w, op, out);
        drain_self(w, out);
    }
    w->sweep.active = false;
    return true;
}

static void start_sweep(struct worker *w)
{
    batch_hand_over_all(w);
    w->sweep.active = true;
    w->sweep.next = 0;
    feed_stir(w);
    index_stir(w);
}

static bool strong_has_work(const struct worker *w)
{
    return !list_empty(&w->runnable) || w->settles->n_queued > 0;
}

/* Comes last, because the others make work for it. Upkeep may wait for the answers that it gives,
 * and then gets another turn. */
static bool drain_strong(struct worker *w, struct effects *out)
{
    uint32_t n_settles = w->settles->n_queued + w->settles->n_taken;

    while (strong_has_work(w)) {
        if (!worker_room(w, out))
            return false;
        strong_go_on(w, out);
        drain_self(w, out);
    }
    return w->settles->n_taken == n_settles;
}

/* The operations that it releases go on in another turn. */
static bool drain_epoch_read(struct worker *w, struct effects *out)
{
    if (!epoch_read_is_wanted(w))
        return true;
    if (!worker_room(w, out))
        return false;
    epoch_read_go_on(w, out);
    return list_empty(&w->expired);
}

static int drain(struct worker *w, struct effects *out)
{
    return drain_timers(w, out) && drain_feed(w, out) && drain_index(w, out) &&
                   drain_gathered(w, out) && drain_gate(w, out) && drain_sweep(w, out) &&
                   drain_stamping(w, out) && heal_gap_drain(w, out) && heal_drain(w, out) &&
                   drain_purge(w, out) && floors_drain(w, out) && fill_drain(w, out) &&
                   antientropy_drain(w, out) && tidy_drain(w, out) && drain_salvage(w, out) &&
                   drain_sweeper(w, out) && drain_barrier(w, out) && drain_strong(w, out) &&
                   drain_epoch_read(w, out) && list_empty(&w->gathered)
               ? 0
               : STEP_MORE;
}

/* ---- events -------------------------------------------------------------------------------- */

/* Tells a node that is reachable again that it has missed puts. Its first worker passes that on. */
static void tell_missed(struct worker *w, uint32_t node, struct effects *out)
{
    struct addr to = {.kind = ADDR_NODE, .node = node};
    struct wire_peer msg = {
        .type = PEER_MISSED, .hlc = w->clock.last, .ring_epoch = w->ring ? ring_epoch(w->ring) : 0};

    w->nodes[node].missed = false;
    worker_send(w, to, &msg, NULL, out);
}

/* The node's reachability or its number of workers has changed. */
static void node_changed(struct worker *w, uint32_t node, struct effects *out)
{
    w->nodes[node].mute_ms = 0;
    own_slots_update(w);
    if (worker_node_up(w, node)) {
        antientropy_node_back(w, node);
        heal_node_back(w);
    } else {
        antientropy_node_gone(w, node);
        purge_node_gone(w, node);
    }
    if (worker_node_up(w, node) && w->nodes[node].missed)
        tell_missed(w, node, out);
    start_sweep(w);
}

static void recv_node(struct worker *w, uint32_t node, bool up, uint32_t n_workers,
                      struct effects *out)
{
    if (node >= WORKER_NODES_MAX || node == w->node)
        return;
    w->nodes[node].missed |= w->nodes[node].up && !up; /* messages under way may be lost */
    w->nodes[node].up = up;
    w->nodes[node].met |= up;
    w->nodes[node].was_suspect = false;
    if (up)
        w->nodes[node].n_workers = n_workers ? n_workers : 1;
    node_changed(w, node, out);
}

static void recv_seen(struct worker *w, uint32_t node, enum wire_member_state state,
                      struct effects *out)
{
    bool gone = state == MEMBER_DOWN || state == MEMBER_STOPPED;
    struct node_state *n = node < WORKER_NODES_MAX ? &w->nodes[node] : NULL;

    if (!n || node == w->node)
        return;
    n->suspect = state == MEMBER_SUSPECT;
    if (n->suspect && w->has_strong) /* requests that it was to lead go elsewhere */
        start_sweep(w);
    if (n->gone == gone)
        return;
    n->gone = gone;
    node_changed(w, node, out);
}

static void recv_full(struct worker *w, uint32_t node, bool full, bool clock_off)
{
    if (node >= WORKER_NODES_MAX)
        return;
    if (w->nodes[node].clock_off != clock_off) {
        w->nodes[node].clock_off = clock_off;
        index_stir(w);
    }
    if (w->nodes[node].full == full)
        return;
    w->nodes[node].full = full;
    journal_note_full(w);
    purge_room_changed(w);
}

static void recv_pace(struct worker *w, uint32_t node, uint32_t distance_ms, bool is_slow)
{
    if (node >= WORKER_NODES_MAX)
        return;
    w->nodes[node].distance_ms = distance_ms;
    w->nodes[node].slow = is_slow;
}

/* Marks the nodes in this node's zone. */
static void note_zones(struct worker *w)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    int own = ring_member_of(w->ring, &w->node_id);

    for (uint32_t i = 0; i < ring->n_members; i++) {
        uint32_t node = ring_member_node(w->ring, i);

        if (node < WORKER_NODES_MAX)
            w->nodes[node].near =
                own >= 0 && slice_equal(ring->members[i].zone, ring->members[own].zone);
    }
}

static void recv_ring(struct worker *w, const struct event *in)
{
    struct ring *ring = in->u.ring.ring, *held;

    if (w->ring && ring_epoch(ring) <= ring_epoch(w->ring))
        return;
    batch_hand_over_all(w);
    salvage_note_slots(w, ring);
    if (floors_recv_ring(w, ring, in->u.ring.facts, in->u.ring.n_facts) < 0)
        return; /* no memory: keep the old ring */
    held = w->ring;
    if (!held) {
        w->meet_until_ms = w->now_ms + COORDINATOR_MEET_MS;
        heal_note_unseen_replies(w);
    }
    w->ring = ring_ref(ring);
    w->ring_epoch = ring_epoch(ring);
    own_slots_update(w);
    w->has_strong = ring_has_strong_bucket(ring);
    w->has_switch = cutover_any(ring_wire(ring)) || ring_wire(ring)->n_trash > 0;
    if (w->has_switch && held)
        pause_recv_ring(w, held);
    fence_check_recv_ring(w);
    note_zones(w);
    antientropy_recv_ring(w);
    purge_recv_ring(w);
    gauges_recv_ring(w);
    slot_load_recv_ring(w, held);
    (void)fill_recv_ring(w); /* no memory: retried with the next ring */
    salvage_recv_ring(w, held);
    tidy_recv_ring(w, held);
    split_handoff_recv_ring(w, held);
    sweeper_recv_ring(w);
    index_recv_ring(w);
    strong_recv_ring(w, held);
    if (w->barriers)
        barrier_recv_ring(w, held);
    ring_unref(held);
    start_sweep(w);
}

static inline void recv_stored(struct worker *w, const struct event *in, struct effects *out)
{
    switch (id_owner(in->u.stored.cookie)) {
    case OWNER_PENDING:
        replica_stored(w, in, out);
        break;
    case OWNER_CLOCK:
        clock_renewed(&w->clock, w->wall_ms, in->u.stored.error);
        break;
    case OWNER_COMPARISON:
        antientropy_recv_stored(w, in);
        break;
    case OWNER_HEAL:
        heal_recv_stored(w, in);
        break;
    case OWNER_FLOOR:
        floors_recv_stored(w, in);
        break;
    case OWNER_FILL:
        fill_recv_stored(w, in);
        break;
    case OWNER_SALVAGE:
        salvage_recv_saved(w, in->u.stored.error);
        break;
    case OWNER_TIDY:
        tidy_recv_stored(w, in->u.stored.error);
        break;
    default: /* the others store nothing */
        break;
    }
}

static void recv_scanned(struct worker *w, const struct event *in, struct effects *out)
{
    turns_note_read(w, in->u.scanned.cookie, true);
    switch (id_owner(in->u.scanned.cookie)) {
    case OWNER_PENDING:
        replica_scanned(w, in, out);
        break;
    case OWNER_COMPARISON:
        antientropy_recv_scanned(w, in, out);
        break;
    case OWNER_HEAL:
        heal_recv_scanned(w, in);
        break;
    case OWNER_SALVAGE:
        salvage_recv_scanned(w, in, out);
        break;
    case OWNER_TIDY:
        tidy_recv_scanned(w, in);
        break;
    case OWNER_SWEEPER:
        sweeper_recv_scanned(w, in);
        break;
    default: /* the others do not scan */
        break;
    }
}

static void recv_leaves(struct worker *w, const struct event *in, struct effects *out)
{
    turns_note_read(w, in->u.leaves.cookie, false);
    if (id_owner(in->u.leaves.cookie) == OWNER_COMPARISON)
        antientropy_recv_leaves(w, in, out);
    else
        replica_leaves(w, in, out);
}

static void recv_summed(struct worker *w, const struct event *in, struct effects *out)
{
    turns_note_read(w, in->u.summed.cookie, false);
    if (id_owner(in->u.summed.cookie) == OWNER_COMPARISON)
        antientropy_recv_summed(w, in, out);
    else if (id_owner(in->u.summed.cookie) == OWNER_PURGE)
        purge_recv_cut(w, in);
    else
        replica_summed(w, in, out);
}

static void recv_info(struct worker *w, const struct event *in)
{
    turns_note_read(w, in->u.info.cookie, false);
    if (id_owner(in->u.info.cookie) == OWNER_TIDY)
        tidy_recv_info(w, in);
    else
        purge_recv_info(w, in);
}

static void recv_event(struct worker *w, const struct event *in, struct effects *out)
{
    switch (in->type) {
    case EVENT_TICK:
    case EVENT_MORE:
        break;
    case EVENT_REQUEST:
        if (w->batches->open[BATCH_WRITES] && op_writes(in->u.request.request->op))
            send_batch(w, BATCH_WRITES, out);
        worker_adopt_time(w, in->u.request.request->hlc, out);
        w->tag = in->u.request.tag;
        w->queued_ms = in->u.request.queued_ms;
        w->is_forwarded = in->u.request.is_forwarded;
        if (in->u.request.request->op == OP_TXN)
            txn_recv_request(w, in->u.request.conn, in->u.request.request, in->u.request.waited_ms,
                             out);
        else if (in->u.request.request->op == OP_CHANGES)
            changes_recv_request(w, in->u.request.conn, in->u.request.request,
                                 in->u.request.waited_ms, out);
        else if (in->u.request.request->op == OP_BARRIER)
            barrier_recv_request(w, in->u.request.conn, in->u.request.request, out);
        else if (lookup_admit_is_needed(in->u.request.request))
            lookup_admit_request(w, in->u.request.conn, in->u.request.request,
                                 in->u.request.waited_ms, out);
        else
            coordinator_recv_request(w, in->u.request.conn, in->u.request.request,
                                     in->u.request.waited_ms, out);
        break;
    case EVENT_PEER:
        w->stats.n_peer_in++;
        worker_adopt_time(w, in->u.peer.msg->hlc, out);
        if (turns_times_message(in->u.peer.msg->type))
            turns_note_message(w, in->u.peer.msg);
        recv_peer(w, in->u.peer.from, in->u.peer.node, in->u.peer.msg, in->u.peer.waited_ms,
                  in->u.peer.owner, out);
        break;
    case EVENT_NODE_UP:
        recv_node(w, in->u.node_up.node, true, in->u.node_up.n_workers, out);
        break;
    case EVENT_NODE_DOWN:
        recv_node(w, in->u.node_down.node, false, 0, out);
        break;
    case EVENT_NODE_SEEN:
        recv_seen(w, in->u.node_seen.node, in->u.node_seen.state, out);
        break;
    case EVENT_NODE_PACE:
        recv_pace(w, in->u.node_pace.node, in->u.node_pace.distance_ms, in->u.node_pace.is_slow);
        break;
    case EVENT_NODE_FULL:
        recv_full(w, in->u.node_full.node, in->u.node_full.full, in->u.node_full.clock_off);
        break;
    case EVENT_CLOCK:
        clock_judged(&w->clock, in->u.clock.right, in->u.clock.offset_ms, in->u.clock.behind_ms);
        clock_witnessed(&w->clock, w->now_ms, in->u.clock.witnesses);
        break;
    case EVENT_UPROOTED:
        w->uprooted = in->u.uprooted.is_so;
        break;
    case EVENT_PERMIT:
        fill_recv_permit(w, in);
        break;
    case EVENT_GOT:
        if (id_owner(in->u.got.cookie) == OWNER_GAP)
            heal_gap_recv_got(w, in);
        else
            replica_got(w, in, out);
        break;
    case EVENT_SCANNED:
        recv_scanned(w, in, out);
        break;
    case EVENT_LEAVES:
        recv_leaves(w, in, out);
        break;
    case EVENT_SUMMED:
        recv_summed(w, in, out);
        break;
    case EVENT_INFO:
        recv_info(w, in);
        break;
    case EVENT_DAMAGED:
        heal_record(w, in->u.damaged.store_key);
        break;
    case EVENT_GAP:
        heal_gap_begin(w, in->u.gap);
        break;
    case EVENT_REMADE:
        antientropy_range_changed(w, in->u.remade.range);
        break;
    case EVENT_STORED:
        recv_stored(w, in, out);
        break;
    case EVENT_DURABLE:
        if (in->u.durable.lsn > w->durable_lsn)
            w->durable_lsn = in->u.durable.lsn;
        break;
    case EVENT_RING:
        recv_ring(w, in);
        break;
    case EVENT_STOP:
        w->stopping = true;
        feed_stir(w);
        break;
    }
}

/* True for the events of which clients' gets and puts consist. */
static bool is_of_request(const struct event *in)
{
    if (in->type == EVENT_PEER)
        return in->u.peer.msg->type == PEER_GET || in->u.peer.msg->type == PEER_GET_REPLY ||
               in->u.peer.msg->type == PEER_PUT || in->u.peer.msg->type == PEER_PUT_REPLY;
    if (in->type == EVENT_STORED)
        return id_owner(in->u.stored.cookie) == OWNER_PENDING;
    return in->type == EVENT_REQUEST || in->type == EVENT_GOT;
}

int worker_step(struct worker *w, const struct event *in, struct effects *out)
{
    worker_begin_step(w, in, out);
    recv_event(w, in, out);
    if (w->self_n > 0)
        drain_self(w, out);
    if (in->is_in_batch && is_of_request(in))
        return !strong_has_work(w) || drain_strong(w, out) ? 0 : STEP_MORE;
    batch_expire(w);
    w->batches->owes_step = false;
    wheel_expire(&w->wheel, w->now_ms, &w->expired);
    return drain(w, out) == 0 && !w->batches->owes_step ? 0 : STEP_MORE;
}

/* ---- batches: seam/batch_step.h ------------------------------------------------------------ */

static inline void recv_in_run(struct worker *w, const struct event *in, struct effects *out)
{
    const struct wire_peer *msg = in->type == EVENT_PEER ? in->u.peer.msg : NULL;
    bool is_reply = msg && peer_table[msg->type].role == PEER_IS_REPLY;

    if (!msg) {
        recv_stored(w, in, out);
        w->batches->owes_step = true;
        return;
    }
    w->stats.n_peer_in++;
    if (msg->hlc > w->clock.last)
        worker_adopt_time(w, msg->hlc, out);
    if (is_reply && id_owner(msg->id) == OWNER_BATCH) {
        recv_batch_reply(w, in->u.peer.node, msg, out);
    } else if (msg->type == PEER_PUT) {
        replica_recv(w, in->u.peer.from, msg, until_ms_of(w, msg, in->u.peer.waited_ms),
                     in->u.peer.owner, out);
        w->batches->owes_step = true;
    } else if (msg->type != PEER_GET || !batch_take_peer_get(w, in)) {
        recv_peer(w, in->u.peer.from, in->u.peer.node, msg, in->u.peer.waited_ms, in->u.peer.owner,
                  out);
        w->batches->owes_step = true;
    }
}

size_t batch_step_run(struct worker *w, const struct event *events, size_t n, struct effects *out)
{
    size_t at = 0;

    assert(n > 0 && n <= BATCH_ITEMS_MAX && w->batches->reads.n == 0);
    worker_begin_step(w, events, out);
    do {
        recv_in_run(w, &events[at++], out);
        if (w->self_n > 0)
            drain_self(w, out);
    } while ((!strong_has_work(w) || drain_strong(w, out)) && at < n && worker_room(w, out));
    return at;
}

bool batch_has_work(const struct worker *w)
{
    const struct batches *all = w->batches;

    return all->open[BATCH_GETS] || all->open[BATCH_WRITES] || !list_empty(&all->readable) ||
           all->reads.n > 0;
}

void batch_step(struct worker *w, const struct event *in, struct effects *out)
{
    struct batches *all = w->batches;

    worker_begin_step(w, in, out);
    if (all->reads.n == 0) {
        send_batch(w, all->open[BATCH_WRITES] ? BATCH_WRITES : BATCH_GETS, out);
        return;
    }
    for (uint32_t left = batch_read_done(w, out); left; left &= left - 1) {
        const struct event *get = all->asked[batch_first(left)];

        recv_peer(w, get->u.peer.from, get->u.peer.node, get->u.peer.msg, get->u.peer.waited_ms,
                  NULL, out);
        all->owes_step = true;
    }
}

bool batch_owes_step(const struct worker *w)
{
    return w->batches->owes_step;
}

#define TAKE_DEADLINE(part) at_ms = min_u64(at_ms, part##_deadline_ms(w));

uint64_t worker_deadline_ms(struct worker *w)
{
    uint64_t at_ms = min_u64(wheel_next_ms(&w->wheel), w->batches->due_ms);

    TIMED_PARTS(TAKE_DEADLINE)
    TAKE_DEADLINE(heal)
    TAKE_DEADLINE(heal_gap)
    TAKE_DEADLINE(floors)
    TAKE_DEADLINE(fill)
    TAKE_DEADLINE(antientropy)
    TAKE_DEADLINE(tidy)
    if (w->turns.n_queued > 0)
        TAKE_DEADLINE(turns)
    if (epoch_read_is_wanted(w))
        at_ms = min_u64(at_ms, w->epoch_read.ask_ms);
    return max_u64(at_ms, w->now_ms);
}
