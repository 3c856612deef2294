/* history: see history.h. */
#include "server/core/activity/history.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "proto/order_key.h"
#include "server/core/activity/recent_rates.h"
#include <stdlib.h>

#define HEAT_COUNTS ((size_t)HISTORY_SCALES * HISTORY_COLUMNS * USAGE_KINDS)

struct history_heat {
    uint32_t n[HEAT_COUNTS];
};

static size_t heat_index(uint32_t scale, uint32_t column, uint32_t kind)
{
    return ((size_t)scale * HISTORY_COLUMNS + column) * USAGE_KINDS + kind;
}

static uint32_t n_partitions(const struct history *h)
{
    return h->ring ? ring_wire(h->ring)->n_partitions : 0;
}

/* NULL: out of memory. */
static struct history_heat *heat_take(struct history_heat **heat, uint32_t partition)
{
    if (!heat[partition])
        heat[partition] = calloc(1, sizeof **heat);
    return heat[partition];
}

void history_deinit(struct history *h)
{
    for (uint32_t p = 0; p < n_partitions(h); p++)
        free(h->heat[p]);
    free((void *)h->heat);
    ring_unref(h->ring);
    h->heat = NULL;
    h->ring = NULL;
}

/* ---- a new ring ---------------------------------------------------------------------------- */

/* The number of intervals, from bounds[first] on, that begin below `high`; empty: no end. */
static size_t count_below(const struct wire_ring *ring, size_t first, struct slice high)
{
    size_t end = first + 1;

    while (end < ring->n_bounds && ring->bounds[end].bucket == ring->bounds[first].bucket &&
           (high.len == 0 || slice_compare(ring->bounds[end].low, high) < 0))
        end++;
    return end - first;
}

/* Gives the heat of the interval at an old bound to the new intervals that it overlaps. */
static void pass_on(struct history *h, size_t bound, const struct wire_ring *next,
                    struct history_heat **heat)
{
    const struct wire_ring *held = ring_wire(h->ring);
    const struct wire_bound *old = &held->bounds[bound];
    const struct history_heat *from = h->heat[old->partition];
    size_t first = wire_bounds_find(next->bounds, next->n_bounds, old->bucket, old->low);
    size_t n = count_below(next, first, wire_bounds_high(held->bounds, held->n_bounds, bound));

    for (size_t part = 0; part < n; part++) {
        uint32_t partition = next->bounds[first + part].partition;

        if (partition && n == 1 && !heat[partition]) {
            heat[partition] = h->heat[old->partition];
            h->heat[old->partition] = NULL;
            return;
        }
        struct history_heat *to = partition ? heat_take(heat, partition) : NULL;
        for (size_t i = 0; to && i < HEAT_COUNTS; i++)
            to->n[i] += (uint32_t)(from->n[i] * (part + 1) / n - from->n[i] * part / n);
    }
}

void history_set_ring(struct history *h, struct ring *ring)
{
    const struct wire_ring *held = h->ring ? ring_wire(h->ring) : NULL, *next = ring_wire(ring);
    struct history_heat **heat = (struct history_heat **)calloc(next->n_partitions, sizeof *heat);

    if (heat && held) {
        bool is_same = wire_ring_n_shared(held) == wire_ring_n_shared(next);

        for (uint32_t p = 0; is_same && p < wire_ring_n_shared(held); p++) {
            heat[p] = h->heat[p];
            h->heat[p] = NULL;
        }
        for (size_t i = 0; i < held->n_bounds; i++) {
            const struct wire_bound *b = &held->bounds[i];

            if (b->partition && h->heat[b->partition] && ring_has_bucket(ring, b->bucket))
                pass_on(h, i, next, heat);
        }
    }
    history_deinit(h);
    h->heat = heat;
    h->ring = heat ? ring_ref(ring) : NULL;
}

/* ---- counting ------------------------------------------------------------------------------ */

struct history_step *history_tick(struct history *h, enum history_scale scale, uint64_t wall_ms,
                                  uint64_t ms)
{
    uint64_t number = wall_ms / HISTORY_STEP_MS(scale);
    uint32_t column = (uint32_t)(number % HISTORY_COLUMNS);
    struct history_step *step = &h->steps[scale][column];

    if (column != h->column[scale] || step->number != number) {
        h->column[scale] = column;
        *step = (struct history_step){.number = number};
        for (uint32_t p = 0; p < n_partitions(h); p++)
            for (uint32_t kind = 0; h->heat[p] && kind < USAGE_KINDS; kind++)
                h->heat[p]->n[heat_index(scale, column, kind)] = 0;
    }
    step->ms += ms;
    return step;
}

void history_add(struct history *h, const struct sheet *sheet)
{
    for (uint32_t scale = 0; scale < HISTORY_SCALES; scale++)
        usage_add(&h->steps[scale][h->column[scale]].total, &sheet->total);
    for (uint32_t i = 0; h->ring && i < sheet->n_rows[SHEET_PARTITIONS]; i++) {
        const struct usage_row *row = &sheet->rows[SHEET_PARTITIONS][i];
        struct history_heat *heat = recent_row_holds(h->ring, SHEET_PARTITIONS, row)
                                        ? heat_take(h->heat, (uint32_t)row->id)
                                        : NULL;

        for (uint32_t scale = 0; heat && scale < HISTORY_SCALES; scale++)
            for (uint32_t kind = 0; kind < USAGE_KINDS; kind++)
                heat->n[heat_index(scale, h->column[scale], kind)] += (uint32_t)row->usage.n[kind];
    }
}

/* ---- the answer ---------------------------------------------------------------------------- */

struct look {
    const struct history *history;
    struct arena *arena;
    uint32_t scale;
    /* For each step that is told: */
    uint32_t column[LIMIT_HISTORY_STEPS];
    uint64_t ms[LIMIT_HISTORY_STEPS]; /* 0: it is not known */
};

/* Lists the open partitions of a bucket in the order of keys; 0: the shared ring. */
static uint32_t list_partitions(const struct wire_ring *ring, uint32_t bucket, uint32_t *ret)
{
    uint32_t n = 0;

    for (; bucket == 0 && n < wire_ring_n_shared(ring); n++)
        ret[n] = n;
    for (size_t i = 0; i < ring->n_bounds; i++)
        if (ring->bounds[i].bucket == bucket && ring->bounds[i].partition)
            ret[n++] = ring->bounds[i].partition;
    return n;
}

/* The rates of some partitions together. *ret_n stays 0 if all are 0. */
static int tell_rates(const struct look *l, const uint32_t *partitions, uint32_t n, uint32_t kind,
                      const uint64_t **ret, size_t *ret_n)
{
    uint64_t rates[LIMIT_HISTORY_STEPS] = {0}, any = 0, *kept;

    for (uint32_t i = 0; i < n; i++) {
        const struct history_heat *heat = l->history->heat[partitions[i]];

        for (uint32_t s = 0; heat && s < LIMIT_HISTORY_STEPS; s++)
            rates[s] += heat->n[heat_index(l->scale, l->column[s], kind)];
    }
    for (uint32_t s = 0; s < LIMIT_HISTORY_STEPS; s++) {
        rates[s] = l->ms[s] ? rates[s] * USAGE_MINUTE_MS / l->ms[s] : 0;
        any |= rates[s];
    }
    if (!any)
        return 0;
    if (!(kept = arena_alloc(l->arena, sizeof rates)))
        return -ERR_NO_MEMORY;
    *ret = memcpy(kept, rates, sizeof rates);
    *ret_n = LIMIT_HISTORY_STEPS;
    return 0;
}

static int tell_lines(const struct look *l, struct wire_history *ret)
{
    uint32_t *partitions = arena_alloc(l->arena, n_partitions(l->history) * sizeof *partitions);
    struct wire_heat_line *lines = arena_alloc(l->arena, LIMIT_HEAT_LINES * sizeof *lines);

    if (!partitions || !lines)
        return -ERR_NO_MEMORY;
    uint32_t n = list_partitions(ring_wire(l->history->ring), ret->bucket, partitions);
    uint32_t n_lines = min_u32(n, LIMIT_HEAT_LINES);

    for (uint32_t i = 0; i < n_lines; i++) {
        uint32_t first = i * n / n_lines, count = (i + 1) * n / n_lines - first;
        const uint32_t *its = partitions + first;
        struct wire_heat_line *line = &lines[i];

        *line = (struct wire_heat_line){.first = its[0], .n_partitions = count};
        if (tell_rates(l, its, count, USAGE_READS, &line->reads, &line->n_reads) < 0 ||
            tell_rates(l, its, count, USAGE_WRITES, &line->writes, &line->n_writes) < 0)
            return -ERR_NO_MEMORY;
    }
    ret->lines = lines;
    ret->n_lines = n_lines;
    return 0;
}

static struct wire_history_step tell_step(const struct history_step *step)
{
    struct usage rates = usage_per_minute(&step->total, step->ms);

    return (struct wire_history_step){.known = true,
                                      .traffic = usage_traffic(&rates),
                                      .errors = step->n_errors * USAGE_MINUTE_MS / step->ms,
                                      .p50_us = step->p50_us,
                                      .p99_us = step->p99_us};
}

struct wire_history *history_look(const struct history *h, uint64_t wall_ms,
                                  const struct wire_activity_request *req, struct arena *arena)
{
    struct look l = {
        .history = h, .arena = arena, .scale = req->hour ? HISTORY_HOUR : HISTORY_MINUTES};
    struct wire_history_step *steps = arena_alloc(arena, LIMIT_HISTORY_STEPS * sizeof *steps);
    struct wire_history *told = arena_alloc(arena, sizeof *told);
    uint64_t end = wall_ms / HISTORY_STEP_MS(l.scale);

    if (!steps || !told)
        return NULL;
    for (uint32_t s = 0; s < LIMIT_HISTORY_STEPS; s++) {
        uint64_t number = end - LIMIT_HISTORY_STEPS + s;
        const struct history_step *step = &h->steps[l.scale][number % HISTORY_COLUMNS];

        l.column[s] = (uint32_t)(number % HISTORY_COLUMNS);
        l.ms[s] = step->number == number ? step->ms : 0;
        steps[s] = (struct wire_history_step){0};
        if (l.ms[s])
            steps[s] = tell_step(step);
    }
    *told = (struct wire_history){.end_ms = end * HISTORY_STEP_MS(l.scale),
                                  .step_ms = HISTORY_STEP_MS(l.scale),
                                  .steps = steps,
                                  .n_steps = LIMIT_HISTORY_STEPS,
                                  .bucket = bucket_is_own(req->bucket) ? req->bucket : 0};
    return h->ring && tell_lines(&l, told) < 0 ? NULL : told;
}

/* ---- growth -------------------------------------------------------------------------------- */

/* Minutes that count as "lately". As many must be known of the first half of the hour. */
#define GROWTH_STEPS 5u
/* A partition with less than this part of the node's requests is not reported. */
#define GROWTH_PARTS 1000u

/* Some known minutes of the last hour. */
struct minutes {
    uint32_t n, columns[LIMIT_HISTORY_STEPS];
    uint64_t ms, n_requests;
};

static struct minutes known_minutes(const struct history *h, uint64_t first, uint32_t n)
{
    struct minutes m = {0};

    for (uint64_t number = first; number != first + n; number++) {
        const struct history_step *step = &h->steps[HISTORY_HOUR][number % HISTORY_COLUMNS];

        if (step->number != number || step->ms == 0)
            continue;
        m.columns[m.n++] = (uint32_t)(number % HISTORY_COLUMNS);
        m.ms += step->ms;
        m.n_requests += usage_weight(&step->total, RANK_REQUESTS);
    }
    return m;
}

static uint64_t rate_in(const struct minutes *m, const struct history_heat *heat)
{
    uint64_t n = 0;

    for (uint32_t i = 0; heat && i < m->n; i++)
        for (uint32_t kind = 0; kind < USAGE_KINDS; kind++)
            n += heat->n[heat_index(HISTORY_HOUR, m->columns[i], kind)];
    return n * USAGE_MINUTE_MS / m->ms;
}

int history_growth(const struct history *h, uint64_t wall_ms, struct arena *arena,
                   struct wire_trends *ret)
{
    uint64_t end = wall_ms / HISTORY_STEP_MS(HISTORY_HOUR);
    struct minutes earlier = known_minutes(h, end - LIMIT_HISTORY_STEPS, LIMIT_HISTORY_STEPS / 2);
    struct minutes lately = known_minutes(h, end - GROWTH_STEPS, GROWTH_STEPS);
    struct wire_growth *list;

    if (!h->ring || earlier.n < GROWTH_STEPS || lately.ms == 0)
        return 0;
    if (!(list = arena_alloc(arena, n_partitions(h) * sizeof *list)))
        return -ERR_NO_MEMORY;
    ret->has_history = true;
    ret->total.earlier = earlier.n_requests * USAGE_MINUTE_MS / earlier.ms;
    ret->total.lately = lately.n_requests * USAGE_MINUTE_MS / lately.ms;
    ret->partitions = list;
    for (uint32_t p = 0; p < n_partitions(h); p++) {
        struct wire_growth g = {.partition = p,
                                .earlier = rate_in(&earlier, h->heat[p]),
                                .lately = rate_in(&lately, h->heat[p])};

        if (g.earlier > ret->total.earlier / GROWTH_PARTS ||
            g.lately > ret->total.lately / GROWTH_PARTS)
            list[ret->n_partitions++] = g;
    }
    return 0;
}
