/* history: time series of a node's requests over the last five minutes and the last hour. Pure.
 *
 * Steps are aligned to the wall clock, so that the series of different nodes can be added. A second
 * belongs to the step in which it ends. Rates are based on the time that a step actually covered,
 * so a clock jump or a stopped process leaves gaps rather than wrong rates.
 *
 * The *heat* of a partition is its reads and writes in each step. It stays with the key range when
 * a bucket's partitions change: a split divides it evenly, a merge adds it up, and a drop clears
 * it. A partition takes 1 KiB of memory from its first request on.
 */
#ifndef QUOIT_CORE_HISTORY_H
#define QUOIT_CORE_HISTORY_H

#include "server/core/activity/request_counts.h"

enum history_scale {
    HISTORY_MINUTES,
    HISTORY_HOUR,
    HISTORY_SCALES
};

#define HISTORY_STEP_MS(scale) ((scale) == HISTORY_HOUR ? 60000u : 5000u)
/* The steps that are told, and the one under way. */
#define HISTORY_COLUMNS (LIMIT_HISTORY_STEPS + 1u)

struct history_step {
    uint64_t number; /* its beginning, in steps since 1970 */
    uint64_t ms;     /* that its seconds cover; 0: it is not known */
    struct usage total;
    uint64_t n_errors, p50_us, p99_us; /* the caller's to set */
};

struct history_heat;

/* All zero at first. */
struct history {
    struct history_step steps[HISTORY_SCALES][HISTORY_COLUMNS]; /* by number, modulo the columns */
    uint32_t column[HISTORY_SCALES];                            /* of the step under way */
    struct ring *ring;                                          /* a reference, or NULL */
    struct history_heat **heat; /* for each partition of that ring; NULL: it has had no request */
};

void history_deinit(struct history *h);
/* Goes over to a newer ring. If memory is short, heat is lost. */
void history_set_ring(struct history *h, struct ring *ring);
/* A second of `ms` has ended at wall_ms. Returns its step, which is new if step->ms == ms. */
struct history_step *history_tick(struct history *h, enum history_scale scale, uint64_t wall_ms,
                                  uint64_t ms);
/* Adds a worker's sheet of that second. */
void history_add(struct history *h, const struct sheet *sheet);
/* The steps that have ended by wall_ms. Lines lack `low` and `hidden`; which partitions they have
 * depends on the ring alone. NULL: out of memory. */
struct wire_history *history_look(const struct history *h, uint64_t wall_ms,
                                  const struct wire_activity_request *req, struct arena *arena);
/* Sets has_history, total and partitions. 0 or -ERR_NO_MEMORY. */
int history_growth(const struct history *h, uint64_t wall_ms, struct arena *arena,
                   struct wire_trends *ret);

#endif
