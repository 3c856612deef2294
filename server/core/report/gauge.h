/* gauge: a worker's request rate and last known middle for each of its rows (buckets' own
 * partitions). Private to server/core.
 *
 * A request is a get, put or scan that reaches the slot, from any coordinator or leader. The rate
 * covers the last one to two *windows*, so it does not depend on who reads it, or how often. While
 * it is at least half of the bucket's split_rate, the order keys of random requests are kept: about
 * one sample (key_sample.h) per window.
 *
 * A gauge is created on first use, and discarded when the row's key range changes or our slot ends.
 */
#ifndef QUOIT_CORE_GAUGE_H
#define QUOIT_CORE_GAUGE_H

#include "server/core/report/slot_load.h"
#include "server/core/report/usage_cache.h"
#include "server/core/seam/core.h"

/* A window is half a round of the steward, within these limits: enough requests for a rate, and
 * recent enough for a person who watches it. */
#define GAUGE_WINDOW_MIN_MS 500u
#define GAUGE_WINDOW_MAX_MS 5000u
/* Samples of one worker, 50 KiB each. At the default rate no worker has more busy rows. */
#define GAUGE_SAMPLES_MAX 128u

struct gauge {
    uint32_t area; /* with cut_epoch: the row's interval */
    uint64_t cut_epoch;

    uint64_t before_ms, since_ms; /* beginnings of the window before, and of this one */
    uint64_t n_before, n_since;   /* requests in them */
    struct key_sample *sample;    /* NULL: the row is not busy */
    uint64_t stride, n_to_skip;   /* requests between two that are kept: the mean; now */

    /* The last search for its middle (report.c). */
    bool is_marked;
    uint64_t n_records, n_bytes; /* at that time */
    struct blob *middle;         /* NULL: there is none */
    uint32_t n_rounds;           /* since it ended */
};

struct gauges {
    struct gauge **rows; /* [n_rows]; NULL: none yet */
    uint32_t n_rows, n_samples;
    uint32_t window_ms;
    uint32_t next;             /* the row that is weighed next, so that each gets its turn */
    uint32_t n_left;           /* rows that the last report has yet to look at */
    struct usage_pass pass;    /* of that report */
    struct gauge *weighed;     /* the search for its middle is under way; NULL: none is */
    struct weighing *weighing; /* NULL: none has been needed yet */
    struct slot_load served;
};

int gauges_init(struct worker *w, uint32_t round_ms); /* 0 or -ERR_NO_MEMORY */
void gauges_deinit(struct worker *w);
/* Call when the worker has a new ring. Without memory, new rows have no gauge until the next. */
void gauges_recv_ring(struct worker *w);

/* The gauge of a row that has a slot here. NULL: no memory. */
struct gauge *gauge_of(struct worker *w, uint32_t partition, uint64_t now_ms);
/* The policy of the row's bucket. */
const struct wire_policy *gauge_policy(const struct worker *w, uint32_t partition);
/* Requests per second. */
uint32_t gauge_rate(struct worker *w, uint32_t partition, struct gauge *g, uint64_t now_ms);

/* Count one request to a row. */
void gauge_note(struct worker *w, uint32_t partition, uint64_t token, const struct key *key);
void gauge_note_scan(struct worker *w, uint32_t partition, struct slice first_store_key);

#endif
