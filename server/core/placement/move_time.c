/* move_time: see move_time.h. The constants describe upkeep/fill.h and the rebalancer. */
#include "server/core/placement/move_time.h"

#include "proto/base/number.h"

/* Round trips among the voters until a step has ended: half of the ring before, and its own. */
#define RING_TRIPS 3u
/* Round trips with each source of an empty slot. */
#define SOURCE_TRIPS 7u
/* Round trips with a sealed source, and the slots that it lets be sealed at a time. */
#define SEAL_TRIPS 3u
#define SEAL_SLOTS 16u
/* Bytes of one reply; replies that a row has in flight; round trips until it and TCP are
 * at full speed. */
#define REPLY_BYTES (128u << 10)
#define ROW_REPLIES 32u
#define RAMP_TRIPS 24u
/* Round trips of the commit, which collects sizes and decides the first ring. */
#define COMMIT_TRIPS 6u
/* Round trip for each further MOVE_BEGUN_NEAR steps: a step then waits about as long as that many
 * empty slots take to fill. */
#define FACTOR_RTT_MS 10u
/* More steps than this factor allows would wait for a comparison on a node with one worker. */
#define FACTOR_MAX 8u
_Static_assert(FACTOR_MAX <= LIMIT_FILLINGS_MAX / MOVE_BEGUN_NEAR, "one report holds all steps");
/* Most bytes in begun steps that the factor may lead to. A pause waits some seconds for them. */
#define BEGUN_BYTES_MAX (8 * (uint64_t)MOVE_BYTES_PER_S)

uint32_t move_begun_factor(uint32_t rtt_ms, uint64_t slot_bytes)
{
    uint64_t by_size = BEGUN_BYTES_MAX / MOVE_BEGUN_NEAR / max_u64(slot_bytes, 1);

    return (uint32_t)min_u64(min_u32(1 + rtt_ms / FACTOR_RTT_MS, FACTOR_MAX), max_u64(by_size, 1));
}

/* ---- the estimate -------------------------------------------------------------------------- */

/* Members are numbered as in the plan. */
struct estimate {
    const struct plan *plan;
    move_rtt_ms_fn *between;
    void *ctx;
    uint32_t member[LIMIT_MEMBERS_MAX]; /* by the ring's numbers */
    uint32_t driver;
    uint32_t majority_ms; /* round trip from the driver to a majority of the voters */
    uint32_t factor;      /* move_begun_factor */
};

/* 0 if `to` is down: nobody waits for it. */
static uint32_t trip_ms(const struct estimate *e, uint32_t from, uint32_t to)
{
    if (from == to || !e->plan->shares[to].up)
        return 0;
    return e->between(e->ctx, &e->plan->members[from], &e->plan->members[to]);
}

static void find_driver(struct estimate *e)
{
    const struct wire_ring *ring = &e->plan->edited;
    uint32_t voters[LIMIT_MEMBERS_MAX], n = 0, farthest_ms = 0;

    for (size_t i = 0; i < ring->n_voters; i++) {
        uint32_t voter = e->member[ring->voters[i]];

        if (!e->plan->shares[voter].up)
            continue;
        e->driver = n == 0 ? voter : min_u32(e->driver, voter);
        voters[n++] = voter;
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t ms = trip_ms(e, e->driver, voters[i]), n_nearer = 0;

        for (uint32_t k = 0; k < n; k++)
            n_nearer += trip_ms(e, e->driver, voters[k]) < ms;
        if (n_nearer <= ring->n_voters / 2)
            e->majority_ms = max_u32(e->majority_ms, ms);
    }
    for (uint32_t i = 0; i < e->plan->n_members; i++)
        farthest_ms = max_u32(farthest_ms, trip_ms(e, e->driver, i));
    e->factor = move_begun_factor(farthest_ms, e->plan->bytes / e->plan->n_steps);
}

/* The sum of the round trips to all slots that a step reads. */
static uint64_t sources_ms(const struct estimate *e, const struct plan_step *step)
{
    const struct wire_ring *ring = &e->plan->edited;
    size_t first = (size_t)step->partition * ring->n_slots;
    uint64_t ms = 0;

    if (step->kind == PLAN_STEP_MOVE)
        return trip_ms(e, step->to, step->source);
    for (size_t i = first; i < first + ring->n_slots; i++)
        if (ring->slot_state[i] == SLOT_READY)
            ms += trip_ms(e, step->to, e->member[ring->slot_member[i]]);
    return ms;
}

/* The time of a step. *ret_share_us: what it takes of its target's time, beside other steps. */
static uint64_t step_ms(const struct estimate *e, const struct plan_step *step,
                        uint64_t *ret_share_us)
{
    bool is_shared = step->partition < wire_ring_n_shared(&e->plan->edited);
    uint64_t source_ms = trip_ms(e, step->to, step->source), n_trips = step->bytes / REPLY_BYTES;
    uint64_t ring_ms = (uint64_t)RING_TRIPS * e->majority_ms + trip_ms(e, e->driver, step->to), ms;

    if (!is_shared)
        n_trips = min_u64(n_trips, RAMP_TRIPS + n_trips / ROW_REPLIES);
    ms = ring_ms + SOURCE_TRIPS * sources_ms(e, step) + n_trips * source_ms;
    *ret_share_us = ms * 1000 / MOVE_BEGUN_NEAR;
    if (step->kind == PLAN_STEP_MOVE)
        *ret_share_us =
            max_u64(*ret_share_us, (ring_ms + SEAL_TRIPS * source_ms) * 1000 / SEAL_SLOTS);
    else if (is_shared)
        *ret_share_us /= e->factor;
    return ms;
}

/* The steps of a partition run in turn, and those of a target share it. Some requests copy while
 * others wait, so only the excess over the time of copying counts. */
uint64_t move_latency_ms(const struct plan *plan, move_rtt_ms_fn *between, void *ctx)
{
    uint64_t partition_ms[LIMIT_PARTITIONS_MAX] = {0}, target_us[LIMIT_MEMBERS_MAX] = {0};
    struct estimate e = {.plan = plan, .between = between, .ctx = ctx};
    uint64_t most_ms = 0, most_bytes = 0, share_us;

    if (plan->n_steps == 0)
        return 0;
    for (uint32_t i = 0; i < plan->edited.n_members; i++)
        for (uint32_t k = 0; k < plan->n_members; k++)
            if (wire_id_equal(&plan->edited.members[i].id, &plan->members[k].id))
                e.member[i] = k;
    find_driver(&e);
    for (const struct plan_step *step = plan->steps; step < plan->steps + plan->n_steps; step++) {
        if (step->source == PLAN_NONE)
            continue;
        partition_ms[step->partition] += step_ms(&e, step, &share_us);
        target_us[step->to] += share_us;
        most_ms = max_u64(most_ms, partition_ms[step->partition]);
        most_ms = max_u64(most_ms, target_us[step->to] / 1000);
        most_bytes = max_u64(most_bytes, plan->shares[step->to].bytes_in);
    }
    return (uint64_t)COMMIT_TRIPS * e.majority_ms +
           minus_u64(most_ms, most_bytes / (MOVE_BYTES_PER_S / 1000));
}

uint64_t move_cross_zone_bytes(const struct plan *plan)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < plan->n_steps; i++) {
        const struct plan_step *step = &plan->steps[i];

        if (step->source != PLAN_NONE &&
            !slice_equal(plan->members[step->source].zone, plan->members[step->to].zone))
            bytes += step->bytes;
    }
    return bytes;
}
