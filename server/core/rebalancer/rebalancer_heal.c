/* rebalancer_heal: measures how long members are down, and runs the rounds of self-healing
 * (../self_healing/self_healing.h) on the node that drives jobs.
 *
 *     voter                                    driver
 *       |-- OVERDUE (ids) ------------------->|  a majority agree: ASK_SIZES --> SIZES --> round
 *
 * Each voter times the members that it sees down, on its monotonic clock. Gossip calls a member up
 * as soon as any node reaches it, so that time says that no node has. The time starts again when
 * the voter starts, when it reaches no majority, and when its process stood still. Nothing is sent
 * before a delay is over.
 *
 * A rebuild begins only while a recent round has approved all steps that wait. So a target's room
 * is judged again before each step, and a member that returns keeps the replicas that it has.
 */
#include "server/core/rebalancer/rebalancer_impl.h"

#include "proto/base/number.h"
#include "server/core/ring/parked.h"

/* Interval at which a voter looks at the members that are down. */
#define HEALING_LOOK_MS 250u
/* Interval between a voter's reports, and the time for which one counts: two may be lost. */
#define HEALING_REPORT_MS 1000u
#define HEALING_REPORT_VALID_MS (3u * HEALING_REPORT_MS)
/* A look that is this late shows that the process stood still, and heard nobody for that reason. */
#define HEALING_STALL_MS 5000u
/* Most time between two rounds. It is shorter if the delay is. */
#define HEALING_ROUND_MS 5000u
/* Time for which an approval holds: until the next round, with time for its sizes. */
#define HEALING_APPROVAL_MS (HEALING_ROUND_MS + 2000u)
/* Most begun rebuilds per target, unless the job has a limit of its own. Once a rebuild has begun,
 * the old replica no longer counts even if it returns, so few begin ahead of their copy. */
#define HEALING_BEGUN_MAX 8u

/* ---- how long a member is down ------------------------------------------------------------- */

static bool reaches_majority(const struct rebalancer *r)
{
    const struct wire_ring *w = ring_wire(r->ring);
    size_t n = 0;

    for (size_t i = 0; i < w->n_voters; i++)
        n += r->up[w->voters[i]] && !r->cut[w->voters[i]];
    return n > w->n_voters / 2;
}

static uint64_t since_maintenance_ms(const struct rebalancer *r, uint32_t member, uint64_t wall_ms)
{
    return minus_u64(wall_ms, ring_wire(r->ring)->members[member].maintenance_ms);
}

/* How much of the delay has passed for a member that is down. */
static uint64_t silence_ms(const struct rebalancer *r, uint32_t member, uint64_t now_ms,
                           uint64_t wall_ms)
{
    uint64_t from_ms = max_u64(r->since_ms[member], r->heal.majority_ms);
    uint64_t unattended_ms = since_maintenance_ms(r, member, wall_ms);

    return min_u64(minus_u64(now_ms, from_ms), unattended_ms);
}

static bool is_overdue_here(const struct rebalancer *r, uint32_t member)
{
    const struct wire_ring *w = ring_wire(r->ring);

    return w->heal_after_ms && !r->up[member] && !w->members[member].parked &&
           silence_ms(r, member, r->now_ms, r->wall_ms) >= w->heal_after_ms;
}

/* A report counts only if it came after this node saw the member go down. Reports also outlast a
 * ring that starts the delay again, so the driver checks that itself. */
static bool is_overdue(const struct rebalancer *r, uint32_t member)
{
    const struct wire_ring *w = ring_wire(r->ring);
    size_t n_witnesses = 0;

    for (size_t i = 0; i < w->n_voters; i++) {
        const struct rebalancer_witness *v = &r->heal.witnesses[i];

        if (wire_id_equal(&w->members[w->voters[i]].id, &r->self))
            n_witnesses += is_overdue_here(r, member);
        else
            n_witnesses += v->is_overdue[member] && v->at_ms > r->since_ms[member] &&
                           r->now_ms - v->at_ms <= HEALING_REPORT_VALID_MS;
    }
    return !r->up[member] && n_witnesses > w->n_voters / 2 &&
           since_maintenance_ms(r, member, r->wall_ms) >= w->heal_after_ms;
}

static void look_at_members(const struct rebalancer *r, const bool *is_unfit, uint64_t now_ms,
                            uint64_t wall_ms, struct healing_member *ret)
{
    for (uint32_t i = 0; i < ring_wire(r->ring)->n_members; i++)
        ret[i] =
            (struct healing_member){.is_up = r->up[i],
                                    .is_fit = r->up[i] && !r->cut[i] && !(is_unfit && is_unfit[i]),
                                    .is_overdue = is_overdue(r, i),
                                    .for_ms = r->up[i] ? minus_u64(now_ms, r->since_ms[i])
                                                       : silence_ms(r, i, now_ms, wall_ms)};
}

/* ---- reports ------------------------------------------------------------------------------- */

/* The place of a node among the voters, or -1. */
static int find_voter(const struct rebalancer *r, const struct wire_id *id)
{
    const struct wire_ring *w = ring_wire(r->ring);

    for (size_t i = 0; i < w->n_voters; i++)
        if (wire_id_equal(&w->members[w->voters[i]].id, id))
            return (int)i;
    return -1;
}

static void send_report(struct rebalancer *r)
{
    const struct wire_ring *w = ring_wire(r->ring);
    struct rebalancer_effect *e;
    size_t n = 0;

    for (uint32_t i = 0; i < w->n_members; i++)
        if (is_overdue_here(r, i))
            r->heal.overdue[n++] = w->members[i].id;
    if (n == 0 || r->now_ms < r->heal.report_ms)
        return;
    r->heal.report_ms = r->now_ms + HEALING_REPORT_MS;
    e = rebalancer_emit(r, REBALANCER_SEND);
    e->to = *rebalancer_driver(r);
    e->msg = (struct wire_peer){.type = PEER_OVERDUE,
                                .u.overdue.ids = slice_of(r->heal.overdue, n * WIRE_ID_BYTES)};
}

void healing_recv(struct rebalancer *r, const struct wire_id *from, struct slice ids)
{
    int voter = r->ring ? find_voter(r, from) : -1;
    struct rebalancer_witness *v;

    if (voter < 0)
        return;
    v = &r->heal.witnesses[voter];
    *v = (struct rebalancer_witness){.at_ms = r->now_ms};
    for (size_t at = 0; at + WIRE_ID_BYTES <= ids.len; at += WIRE_ID_BYTES) {
        struct wire_id id;
        int member;

        memcpy(id.b, ids.data + at, WIRE_ID_BYTES);
        member = ring_member_of(r->ring, &id);
        if (member >= 0)
            v->is_overdue[member] = true;
    }
}

/* ---- changes ------------------------------------------------------------------------------- */

/* True if members and voters have the same numbers in both rings. */
static bool has_same_numbers(const struct wire_ring *a, const struct wire_ring *b)
{
    if (a->n_members != b->n_members || a->n_voters != b->n_voters ||
        memcmp(a->voters, b->voters, a->n_voters * sizeof(*a->voters)) != 0)
        return false;
    for (size_t i = 0; i < a->n_members; i++)
        if (!wire_id_equal(&a->members[i].id, &b->members[i].id))
            return false;
    return true;
}

void healing_ring(struct rebalancer *r, const struct ring *next)
{
    if (r->ring && !has_same_numbers(ring_wire(r->ring), ring_wire(next)))
        memset(r->heal.witnesses, 0, sizeof(r->heal.witnesses));
    r->heal.is_changed = true;
}

void healing_seen(struct rebalancer *r)
{
    r->heal.approved_ms = r->heal.round_ms = 0;
    r->heal.is_changed = true;
}

/* False in a cluster that is whole, which needs no timer. */
static bool needs_looks(const struct rebalancer *r)
{
    const struct wire_ring *w = ring_wire(r->ring);
    bool is_needed = ring_job(r->ring) && ring_job(r->ring)->is_healing;

    for (size_t i = 0; i < w->n_members; i++)
        is_needed |= w->members[i].guard ||
                     (w->heal_after_ms && (!r->up[i] || w->members[i].parked == PARKED_OUT));
    return is_needed && find_voter(r, &r->self) >= 0;
}

static void follow_changes(struct rebalancer *r)
{
    struct rebalancer_heal *h = &r->heal;

    h->is_changed = false;
    h->majority_ms = reaches_majority(r) ? min_u64(h->majority_ms, r->now_ms) : REBALANCER_NEVER;
    h->look_ms =
        needs_looks(r) ? min_u64(h->look_ms, r->now_ms + HEALING_LOOK_MS) : REBALANCER_NEVER;
}

/* ---- rounds -------------------------------------------------------------------------------- */

static uint64_t round_interval_ms(const struct rebalancer *r)
{
    uint64_t after_ms = ring_wire(r->ring)->heal_after_ms;

    return after_ms ? min_u64(after_ms / 2, HEALING_ROUND_MS) : HEALING_ROUND_MS;
}

/* A voter that is cut off, or has just started, believes that it drives and that others are down.
 * It would drop the rebuilds, or fence the replicas of a member that is out but has returned. */
static bool may_run_round(const struct rebalancer *r)
{
    return rebalancer_drives(r) && reaches_majority(r) &&
           minus_u64(r->now_ms, r->heal.majority_ms) >= round_interval_ms(r);
}

static void ask_for_round(struct rebalancer *r)
{
    struct healing_member members[LIMIT_MEMBERS_MAX];
    struct healing_view view = {.members = members, .wall_ms = r->wall_ms};

    if (r->now_ms < r->heal.round_ms || !may_run_round(r))
        return;
    look_at_members(r, NULL, r->now_ms, r->wall_ms, members);
    if (!self_healing_has_work(r->ring, &view))
        return;
    rebalancer_emit(r, REBALANCER_ASK_SIZES);
    r->heal.is_asking = true;
    r->heal.round_ms = r->now_ms + round_interval_ms(r);
}

void healing_recv_sizes(struct rebalancer *r, const struct steward_report *report)
{
    struct healing_member members[LIMIT_MEMBERS_MAX];
    struct healing_view view = {.members = members,
                                .disks = report->disks,
                                .rows = report->rows,
                                .n_rows = report->n_rows,
                                .wall_ms = r->wall_ms};
    struct wire_ring next;
    struct arena arena;
    bool approves;
    int rc;

    r->heal.is_asking = false;
    if (!may_run_round(r))
        return;
    look_at_members(r, report->is_unfit, r->now_ms, r->wall_ms, members);
    arena_init(&arena, HEALING_ARENA_BUDGET);
    rc = self_healing_round(r->ring, &view, &arena, &next);
    if (rc > 0 && put_is_free(r))
        (void)put_ring(r, PUT_CHANGE, &next, r->now_ms + REBALANCER_CHANGE_MS);
    arena_deinit(&arena);
    if (rc > 0) /* the next look tries again, or approves the new steps */
        r->heal.round_ms = 0;
    /* A round leaves the steps of a paused job unjudged. */
    approves = rc == 0 && ring_job(r->ring) && ring_job(r->ring)->state == JOB_RUNNING;
    r->heal.approved_ms = approves ? r->now_ms + HEALING_APPROVAL_MS : 0;
    r->is_due |= approves;
}

bool healing_lets_begin(const struct rebalancer *r, const struct wire_step *step, uint32_t n_begun)
{
    const struct wire_ring *w = ring_wire(r->ring);
    uint32_t holder = w->slot_member[(size_t)step->partition * w->n_slots + step->slot];

    if (!self_healing_owns_step(r->ring, step))
        return true;
    return r->now_ms < r->heal.approved_ms && w->heal_after_ms &&
           !parked_in_maintenance(&w->members[holder], r->wall_ms) &&
           (ring_job(r->ring)->bounds.slots ||
            n_begun < HEALING_BEGUN_MAX * drive_begun_factor(r, step));
}

void healing_notice_stall(struct rebalancer *r)
{
    struct rebalancer_heal *h = &r->heal;

    if (minus_u64(r->now_ms, h->look_ms) <= HEALING_STALL_MS)
        return;
    h->majority_ms = max_u64(h->majority_ms, r->now_ms);
    h->look_ms = r->now_ms;
}

void healing_go_on(struct rebalancer *r)
{
    if (r->ring && r->heal.is_changed)
        follow_changes(r);
    if (r->now_ms < r->heal.look_ms || !rebalancer_room(r, 1))
        return;
    r->heal.look_ms = r->now_ms + HEALING_LOOK_MS;
    if (rebalancer_drives(r))
        ask_for_round(r);
    else
        send_report(r);
}

int rebalancer_describe_healing(const struct rebalancer *r, uint64_t now_ms, uint64_t wall_ms,
                                struct arena *arena, struct wire_member_status *list, size_t n)
{
    struct healing_member members[LIMIT_MEMBERS_MAX];
    struct healing_view view = {.members = members, .wall_ms = wall_ms};

    if (!r->ring)
        return 0;
    look_at_members(r, NULL, now_ms, wall_ms, members);
    return self_healing_describe(r->ring, &view, arena, list, n);
}
