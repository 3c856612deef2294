/* traffic: merges the statistics that each worker sends once a second (a sheet).
 *
 *   load's timer --> traffic_tick --> LETTER_LOOK --> a worker ends its second
 *                                                              |
 *   recent, history, totals <-- traffic_take <-- LETTER_SHEET <-'
 *
 * The control thread never waits for a worker: it answers from the sheets that have arrived. An
 * idle worker sends none. Error counts and latency quantiles come from the workers' meters.
 */
#include "server/edge/control/usage/traffic.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "server/edge/control/usage/usage_tracker.h"
#include <stdlib.h>

/* A window is a tenth of the time for which the steward watches a region. At least two ticks, so
 * that it has enough samples. */
#define WINDOW_ROUNDS 3u
#define WINDOW_MIN_MS 1500u
#define WINDOW_MAX_MS 30000u

void traffic_deinit(struct traffic *t)
{
    recent_deinit(&t->recent);
    history_deinit(&t->history);
    origins_deinit(&t->window.origins);
    free(t->window.last_origins);
}

/* ---- buckets ------------------------------------------------------------------------------- */

/* Its index in t->totals, or t->n_totals. */
static uint32_t find_total(const struct traffic *t, uint32_t bucket)
{
    uint32_t i = 0;

    while (i < t->n_totals && t->totals[i].bucket != bucket)
        i++;
    return i;
}

struct traffic_total traffic_of_bucket(const struct usage_tracker *u, uint32_t bucket)
{
    uint32_t i = find_total(&u->traffic, bucket);

    if (i < u->traffic.n_totals)
        return u->traffic.totals[i];
    return (struct traffic_total){.bucket = bucket};
}

/* The ring has the bucket, so there is room for it. */
static struct traffic_total *take_total(struct traffic *t, uint32_t bucket)
{
    struct traffic_total *total = &t->totals[find_total(t, bucket)];

    if (total == &t->totals[t->n_totals])
        t->totals[t->n_totals++] = (struct traffic_total){.bucket = bucket};
    return total;
}

static void add_total(struct traffic_total *total, const struct usage *u)
{
    total->reads += u->n[USAGE_READS];
    total->writes += u->n[USAGE_WRITES];
    total->read_bytes += u->bytes[USAGE_READS];
    total->write_bytes += u->bytes[USAGE_WRITES];
    total->took_us += usage_latency_us(u) * usage_weight(u, RANK_REQUESTS);
}

void traffic_set_ring(struct usage_tracker *u)
{
    struct traffic *t = &u->traffic;

    history_set_ring(&t->history, u->cluster->ring);
    for (uint32_t i = t->n_totals; i-- > 0;)
        if (!ring_has_bucket(u->cluster->ring, t->totals[i].bucket))
            t->totals[i] = t->totals[--t->n_totals];
}

/* A node without a zone counts none. */
static void take_origins(struct usage_tracker *u, const struct sheet *s)
{
    const struct ring *ring = u->cluster->ring;
    int self = s->n_origins ? ring_member_of(ring, &u->node->disk.node_id) : -1;
    uint32_t local = self < 0 ? 0 : origins_region(ring_wire(ring)->members[self].zone);

    for (size_t i = 0; local && i < s->n_origins; i++) {
        struct wire_origin origin = s->origins[i];

        origin.region = origin.region == ORIGINS_LOCAL ? local : origin.region;
        origins_add(&u->traffic.window.origins, &origin, 1);
    }
}

void traffic_take(struct usage_tracker *u, uint32_t worker, struct blob *sheet)
{
    const struct sheet *s = sheet_of(sheet);

    recent_add(&u->traffic.recent, worker, sheet);
    history_add(&u->traffic.history, s);
    for (uint32_t i = 0; i < s->n_rows[SHEET_BUCKETS]; i++) {
        const struct usage_row *row = &s->rows[SHEET_BUCKETS][i];

        if (recent_row_holds(u->cluster->ring, SHEET_BUCKETS, row))
            add_total(take_total(&u->traffic, (uint32_t)row->id), &row->usage);
    }
    take_origins(u, s);
    for (size_t i = 0; u->cluster->ring && i < s->n_scans; i++) {
        if (!ring_has_bucket(u->cluster->ring, s->scans[i].bucket))
            continue;
        struct traffic_total *total = take_total(&u->traffic, s->scans[i].bucket);

        total->scans += s->scans[i].n_all;
        total->full_scans += s->scans[i].n_full;
        scan_counts_add(&u->traffic.window.scans, &s->scans[i], 1);
    }
}

/* ---- trends -------------------------------------------------------------------------------- */

uint64_t traffic_window_ms(const struct usage_tracker *u)
{
    uint64_t ms = (uint64_t)WINDOW_ROUNDS * u->node->config.steward_every_ms;

    return ms ? min_u64(max_u64(ms, WINDOW_MIN_MS), WINDOW_MAX_MS) : WINDOW_MAX_MS;
}

static void turn_window(struct traffic_window *w, uint64_t now_ms)
{
    uint64_t ms = now_ms - w->begin_ms;

    free(w->last_origins);
    w->last_origins = origins_list(&w->origins, ms, &w->n_last_origins);
    origins_deinit(&w->origins);
    w->last_scans = w->scans;
    for (size_t i = 0; i < w->scans.n; i++) {
        w->last_scans.buckets[i].n_all = w->scans.buckets[i].n_all * USAGE_MINUTE_MS / ms;
        w->last_scans.buckets[i].n_full = w->scans.buckets[i].n_full * USAGE_MINUTE_MS / ms;
    }
    w->scans.n = 0;
    w->begin_ms = now_ms;
}

const struct wire_trends *traffic_trends(const struct usage_tracker *u, struct arena *arena)
{
    const struct traffic_window *w = &u->traffic.window;
    struct wire_trends *trends = arena_alloc(arena, sizeof(*trends));

    if (!trends)
        return NULL;
    *trends = (struct wire_trends){.origins = w->last_origins,
                                   .n_origins = w->n_last_origins,
                                   .scans = w->last_scans.buckets,
                                   .n_scans = w->last_scans.n};
    return history_growth(&u->traffic.history, loop_wall_ms(u->loop), arena, trends) < 0 ? NULL
                                                                                         : trends;
}

/* ---- errors and latency -------------------------------------------------------------------- */

/* Returns the number of errors between two snapshots. */
static uint64_t between(const struct latency_snapshot *from, const struct latency_snapshot *to,
                        uint64_t *ret_p50_us, uint64_t *ret_p99_us)
{
    struct latency_snapshot more = *to;

    latency_snapshot_since(from, &more);
    *ret_p50_us = meter_quantile_us(more.took, 0.5);
    *ret_p99_us = meter_quantile_us(more.took, 0.99);
    return more.n_errors;
}

void traffic_tick(struct usage_tracker *u)
{
    struct traffic *t = &u->traffic;
    struct latency_snapshot *now = &t->seconds[0], *before = &t->seconds[1];

    memmove(before, now, RECENT_SHEETS * sizeof *now);
    latency_snapshot_take(u->node, loop_now_ms(u->loop), now);
    if (now->at_ms - t->window.begin_ms >= traffic_window_ms(u))
        turn_window(&t->window, now->at_ms);
    if (before->at_ms == 0) { /* the start */
        for (uint32_t i = 1; i <= RECENT_SHEETS; i++)
            t->seconds[i] = *now;
        return;
    }
    for (enum history_scale scale = 0; scale < HISTORY_SCALES; scale++) {
        uint64_t ms = now->at_ms - before->at_ms;
        struct history_step *step = history_tick(&t->history, scale, loop_wall_ms(u->loop), ms);

        if (step->ms == ms)
            t->steps[scale] = *before;
        step->n_errors = between(&t->steps[scale], now, &step->p50_us, &step->p99_us);
    }
}

/* ---- answers ------------------------------------------------------------------------------- */

int traffic_look(struct usage_tracker *u, const struct wire_activity_request *req,
                 struct arena *arena, struct wire_activity_result *ret)
{
    const struct traffic *t = &u->traffic;
    const struct latency_snapshot *from = &t->seconds[RECENT_SHEETS], *to = &t->seconds[0];
    struct wire_node_activity *node = (struct wire_node_activity *)ret->nodes;

    if (recent_look(&t->recent, u->cluster->ring, loop_now_ms(u->loop), req, arena, ret) < 0)
        return -ERR_NO_MEMORY;
    node->traffic = ret->total;
    node->errors = between(from, to, &node->p50_us, &node->p99_us) * USAGE_MINUTE_MS /
                   max_u64(to->at_ms - from->at_ms, 1);
    if (!(req->parts & ACTIVITY_HISTORY))
        return 0;
    ret->history = history_look(&t->history, loop_wall_ms(u->loop), req, arena);
    return ret->history ? 0 : -ERR_NO_MEMORY;
}

struct traffic_skew traffic_skew(const struct usage_tracker *u)
{
    return recent_skew(&u->traffic.recent, u->cluster->ring, u->node->n_workers,
                       loop_now_ms(u->loop));
}
