/* meter: what a worker counts. See meter.c. */
#ifndef QUOIT_EDGE_METER_H
#define QUOIT_EDGE_METER_H

#include "proto/wire/wire.h"
#include "server/core/redis/refusals.h"
#include "server/core/seam/worker.h"
#include <stdatomic.h>

/* The latency histogram has four buckets per power of two, up to 2^27 us = 134 s: more than the
 * longest deadline. */
#define METER_OCTAVES 27u
#define METER_BUCKETS (4u * (METER_OCTAVES - 1))

/* By enum wire_op. */
#define METER_VERBS OP_TABLE_LINES

/* Outcomes of requests, grouped by what an operator would do about them. */
enum meter_outcome {
    METER_OK,
    METER_NOT_FOUND,
    METER_CONFLICT, /* an update or transaction whose condition does not hold */
    METER_NEW_TERM, /* TERM: the client sends the write again at once */
    METER_LIMITED,  /* refused by a limit for a tenant */
    METER_NO_QUORUM,
    METER_UNKNOWN, /* UNKNOWN_OUTCOME: a write that may be stored */
    METER_DEADLINE,
    METER_OVERLOADED,
    METER_NO_SPACE,
    METER_CLOCK,
    METER_NOT_SERVING, /* no ring yet, or stopping */
    METER_CORRUPT,
    METER_BAD_REQUEST, /* the client's mistake */
    METER_DENIED,      /* nobody is logged in, or the user lacks a right */
    METER_ERROR,       /* anything else */
    METER_OUTCOMES
};

/* Replies whose latency is measured together at the end of a wake-up; a full list is measured at
 * once. */
#define METER_PENDING_MAX 256u

/* A counter or a gauge: written by the worker's thread alone, read by any. */
typedef _Atomic uint64_t meter;

/* What the worker's thread counts outside the core, in rows like those of metrics_table.h. A new
 * counter is its row and `meter_add(&wl->meters.field, 1)`. */
#define METER_FIGURES(X)                                                                           \
    X(conns_refused, counter, "quoit_client_connections_refused_total",                            \
      "Client connections refused because of the connection limit.")                               \
    X(slow_requests, counter, "quoit_slow_requests_total",                                         \
      "Data requests that took longer than --slow-request.")                                       \
    X(forwarded, counter, "quoit_forwarded_requests_total",                                        \
      "Requests forwarded to the worker that owns their key.")                                     \
    X(conns, gauge, "quoit_connections",                                                           \
      "Open worker connections: from clients, and links to other nodes.")                          \
    X(unsent_bytes, gauge, "quoit_unsent_bytes",                                                   \
      "Bytes queued on worker connections and not yet passed to the kernel.")

#define METER_FIELD(field, ...) meter field;
struct meters {
    meter answers[METER_VERBS][METER_OUTCOMES];
    meter took[METER_VERBS][METER_BUCKETS]; /* latency histogram of the timed replies */
    meter took_us[METER_VERBS];
    METER_FIGURES(METER_FIELD)
    meter redis_conns, redis_accepted, redis_commands, redis_broken;
    meter sync_waits, sync_wait_ms; /* waits for a sync of the log, and their total time */

    /* Copied when control asks (LETTER_LOOK), as are the gauges of METER_FIGURES. */
    WORKER_FIGURES(METER_FIELD)
    meter unsettled_ms; /* as in worker_stats */
    meter work_us[WORK_CLASSES];
    meter waiting[STRONG_WAITS];
    meter longest;     /* wait: time, reason and node in one number, so that they belong together */
    meter plain_conns; /* connections in plain text, until --plain-until */
    meter store_waiting;     /* operations that the store had no room for */
    meter records_in_memory; /* of the store, on their way to the data file */
    meter clock_off;         /* 0 or 1 */
    meter keeps_expired;     /* 0 or 1 */
    meter clean_epoch;       /* the highest worker_clean_epoch so far */
    meter unsynced_ms;       /* start of the wait for the disk to confirm; 0: nothing waits */
    meter looked_ms;         /* time of the last copy; 0: never */

    /* By the number of a refusal (refusals.h): its count, and the loop's time of the last one. */
    meter redis_refused[REDIS_REFUSALS_MAX], redis_refused_ms[REDIS_REFUSALS_MAX];

    /* Private to the worker's thread. */
    uint64_t began_us; /* of this wake-up; 0: no request yet */
    uint32_t n_pending;
    uint64_t pending[METER_PENDING_MAX];
};

static inline void meter_add(meter *m, uint64_t n)
{
    /* One writer: no locked instruction is needed. */
    atomic_store_explicit(m, atomic_load_explicit(m, memory_order_relaxed) + n,
                          memory_order_relaxed);
}

static inline void meter_set(meter *m, uint64_t value)
{
    atomic_store_explicit(m, value, memory_order_relaxed);
}

static inline uint64_t meter_get(const meter *m)
{
    return atomic_load_explicit(m, memory_order_relaxed);
}

/* ---- the worker's thread ------------------------------------------------------------------- */

/* A tag has microseconds since some start, and the verb in the lowest bits. */
#define METER_TAG_VERB_BITS 5u
_Static_assert(METER_VERBS <= 1u << METER_TAG_VERB_BITS, "a verb fits its bits");

/* Reads the clock for the first request of a wake-up. */
void meter_begin(struct meters *m);

/* Returns a tag that holds the arrival time and the verb of a new request. Never 0. */
static inline uint64_t meter_tag(struct meters *m, enum wire_op op)
{
    if (m->began_us == 0)
        meter_begin(m);
    return m->began_us << METER_TAG_VERB_BITS | (uint64_t)op;
}

/* That time, by uv_hrtime. */
uint64_t meter_tag_us(uint64_t tag);

static inline enum wire_op meter_tag_op(uint64_t tag)
{
    return (enum wire_op)(tag & ((1u << METER_TAG_VERB_BITS) - 1));
}

/* Counts a request that was refused before it got a tag; no latency is recorded. */
void meter_refused(struct meters *m, enum wire_op op, enum meter_outcome outcome);
/* Records the latencies of the wake-up. Call after its replies are written. */
void meter_flush(struct meters *m);
void meter_set_core(struct meters *m, const struct worker_stats *stats);

/* Counts the reply to a tagged request. Tag 0 counts nothing. */
static inline void meter_answered(struct meters *m, uint64_t tag, enum meter_outcome outcome)
{
    enum wire_op verb = meter_tag_op(tag);

    if (tag == 0)
        return;
    meter_add(&m->answers[verb][outcome], 1);
    if (verb == OP_CHANGES) /* its time is that of waiting for news */
        return;
    m->pending[m->n_pending++] = tag;
    if (m->n_pending == METER_PENDING_MAX)
        meter_flush(m);
}

/* ---- any thread ---------------------------------------------------------------------------- */

/* Adds a worker's waiting requests to *total, and keeps the longer of the two longest waits. */
void meter_sum_waits(const struct meters *m, struct strong_waits *total);
/* By the code of the answer: 0, or an err number of either sign. */
enum meter_outcome meter_outcome_of(int code);
/* True if the request has failed, and not through the client's fault. */
bool meter_is_failure(enum meter_outcome outcome);
uint32_t meter_bucket(uint64_t us);
/* The highest time that falls into the bucket. */
uint64_t meter_bucket_us(uint32_t bucket);
/* The q-quantile of the histogram, at most a quarter too high; 0 if the histogram is empty. */
uint64_t meter_quantile_us(const uint64_t buckets[METER_BUCKETS], double q);

#endif
