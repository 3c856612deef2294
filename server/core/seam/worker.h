/* worker: one thread's share of a node. A worker coordinates the requests of its own client
 * connections, and is the replica for the partitions that it owns. It does no I/O: see event.h for
 * events and effects, and worker.c for its parts. */
#ifndef QUOIT_CORE_WORKER_H
#define QUOIT_CORE_WORKER_H

#include "proto/base/scheduler.h"
#include "proto/query/program_format.h"
#include "server/core/ring/ring.h"
#include "server/core/seam/event.h"
#include "server/core/seam/metrics_table.h"

struct worker;

/* Client requests in flight per worker; more wait, or are refused with OVERLOADED. Each costs about
 * 1 KiB. */
#define WORKER_OPS_MAX 8192u
/* Operations of a worker, with those that others have admitted and forwarded to it (forwarding.h):
 * all that eight workers may admit. Memory is touched only as far as it is used. */
#define WORKER_OPS_TABLE_MAX (8 * WORKER_OPS_MAX)
/* Peers' requests that a worker has taken and not answered. Sized for what all peers together may
 * have in flight. */
#define WORKER_PENDING_MAX 65536u

/* Bytes in flight per worker: its share of the node's limit, but at least four values of the
 * largest size. Reads leave a quarter to writes and writes a quarter to reads (admission.h), and
 * that quarter must hold one value. */
#define WORKER_INFLIGHT_BYTES(n_workers)                                                           \
    (LIMIT_INFLIGHT_BYTES / (n_workers) > 4 * LIMIT_VALUE_BYTES                                    \
         ? LIMIT_INFLIGHT_BYTES / (n_workers)                                                      \
         : 4 * LIMIT_VALUE_BYTES)

/* Interval at which each pair of replicas of a partition is compared. A quiet cluster is checked
 * completely within a minute, for a small fraction of a per cent of a core (tests/README.md). */
#define WORKER_COMPARE_MS 45000u
/* Trust time: a clock must have been steady this long before it destroys expired values (clock.h).
 * Within it, time synchronisation or an operator can correct the clock after a start. */
#define WORKER_CLOCK_TRUST_MS 3600000u
/* Bytes in which a worker remembers the strong keys that it leads: some hundred thousand counters.
 * All workers together take at most one part in WORKER_KNOWN_PARTS of the node's memory. */
#define WORKER_KNOWN_BYTES (32u << 20)
#define WORKER_KNOWN_PARTS 32u
/* Bytes of a worker's journal: 100,000 keys, which is some seconds of writes at full speed.
 * It has the same share of a small node's memory, but must outlast a reader's round trip. */
#define WORKER_JOURNAL_BYTES (8u << 20)
#define WORKER_JOURNAL_BYTES_MIN (1u << 20)

struct worker_config {
    struct wire_id node_id;
    uint32_t node;           /* own node handle */
    uint32_t worker;         /* 0 .. n_workers - 1 */
    uint32_t n_workers;      /* of this node */
    uint64_t boot;           /* number of this start of the node: keeps forced versions unique */
    uint64_t clock_bound_ms; /* durable clock bound found at start: nothing is stamped before it */
    uint64_t seed;           /* of the generator (choice of replicas, jitter) */
    struct slice name;       /* the node's, copied */
    struct slice software;   /* "quoitd 0.1.0", copied */
    uint32_t ops_max;        /* 0 = WORKER_OPS_MAX */
    size_t inflight_bytes_max; /* 0 = WORKER_INFLIGHT_BYTES */
    bool clock_watched;        /* EVENT_CLOCK will come; nothing is stamped before */
    bool was_suspect;          /* the store may have lost what it acknowledged: see node_state */
    uint32_t purge_age_ms;     /* tombstones older than this may be purged; 0: drive no rounds */
    uint32_t clock_trust_ms;   /* 0 = WORKER_CLOCK_TRUST_MS */
    uint32_t compare_ms;       /* interval between comparisons of a pair of replicas; 0: never */
    uint32_t round_ms;         /* time between two rounds of the steward; 0: the default */
    uint32_t load_bytes;       /* 0 = ANTIENTROPY_LOAD_BYTES */
    uint32_t slow_ms;          /* a request that takes this long makes an EFFECT_SLOW; 0: none */
    uint32_t outcome_ms;       /* 0 = LIMIT_TXN_OUTCOME_MS */
    size_t known_bytes;        /* 0 = WORKER_KNOWN_BYTES */
    size_t journal_bytes;      /* 0 = WORKER_JOURNAL_BYTES; at least 4 * LIMIT_KEY_BYTES */
    /* This node's register_voted_epoch, or 0 while it is unknown. Another thread stores it before
     * the register's replies leave, which an event could not guarantee. Borrowed; may be NULL. */
    const _Atomic uint64_t *voted_epoch;
    /* This node's disk_rollback_is_asking: no replica of it serves meanwhile. Another thread stores
     * it, first before the first ring. Borrowed; may be NULL. */
    const _Atomic bool *awaits_witnesses;
    bool refuses_scripts; /* --redis-scripts off */
};

/* What a request to a strong bucket waits for. */
enum strong_wait {
    STRONG_WAIT_LEADER,      /* the answer of the leader, to which it was handed */
    STRONG_WAIT_TERM,        /* this node's election as leader */
    STRONG_WAIT_KEY,         /* earlier requests for the same key */
    STRONG_WAIT_REPLICAS,    /* the answers of a majority */
    STRONG_WAIT_TRANSACTION, /* the end of a transaction that holds the key */
    STRONG_WAITS
};

/* The requests to strong buckets that are under way. */
struct strong_waits {
    uint32_t n_waiting[STRONG_WAITS];
    /* The request that has waited longest: its time so far (0: there is none), what it waits for,
     * and the handle of a node that has not answered it (UINT32_MAX: none). */
    uint64_t longest_ms;
    enum strong_wait longest_for;
    uint32_t longest_node;
};

#define WORKER_STATS_FIELD(field, ...) uint64_t field;
struct worker_stats {
    WORKER_FIGURES(WORKER_STATS_FIELD)
    struct strong_waits waits;
    uint64_t unsettled_ms; /* age of the oldest watermark of a partition with a feed */
};

struct worker *worker_new(const struct worker_config *config); /* NULL: out of memory */
void worker_free(struct worker *w);

static inline bool update_needs_types(const struct wire_update *update)
{
    return update->type || update->kind == UPDATE_COMMANDS || update->condition == IF_UNCHANGED;
}

/* 0, or STEP_MORE: carry the effects out and call again with EVENT_MORE. */
int worker_step(struct worker *w, const struct event *in, struct effects *out);
/* This thread has not listened to other nodes or the disk between these times (monotonic). Only
 * EFFECT_SLOW depends on it. */
void worker_stood_still(struct worker *w, uint64_t from_ms, uint64_t until_ms);
/* For background work that the caller does on this thread, and for the metrics. */
struct scheduler *worker_scheduler(struct worker *w);
/* Monotonic milliseconds; UINT64_MAX: never. */
uint64_t worker_deadline_ms(struct worker *w);
/* The ring that the worker uses, or NULL. Needed to read the facts for a newer ring
 * (floor_facts.h). */
const struct ring *worker_ring(const struct worker *w);
/* Counters and gauges. Walks over all partitions and requests. */
void worker_stats(const struct worker *w, struct worker_stats *ret);
/* The counters alone, at no cost. The gauges are 0 here. */
const struct worker_stats *worker_counters(const struct worker *w);
/* The purge floors of this node's slot of a partition; 0 where the worker has none. */
void worker_floors(const struct worker *w, uint32_t partition, struct purge_floor *ret_opened,
                   struct purge_floor *ret_closed);
/* True if no version can be stamped until somebody sets the clock: clients get the error CLOCK. */
bool worker_clock_is_off(const struct worker *w, uint64_t wall_ms);
/* True if a full node has expired records that this worker may not purge, because its clock has not
 * been steady for the trust time. */
bool worker_keeps_expired(const struct worker *w);
/* The ring's epoch if no record that it has dropped or moved away is left here; else 0. */
uint64_t worker_clean_epoch(struct worker *w);
/* An hlc that no stamp of this worker's clock lies above, as of its last step. */
uint64_t worker_clock(const struct worker *w);
/* The hlc that a response at wall_ms would tell as `now`: the mark of an attempt. */
uint64_t worker_told_hlc(const struct worker *w, uint64_t wall_ms);
/* An hlc: no slot of a bucket's own partition that this worker has ever had has taken a strong
 * record with a later stamp, or promised a later term. */
uint64_t worker_own_high(const struct worker *w);
/* The epoch that this worker has reached: that of its ring, but below that of a pause while a
 * request which that would refuse is still under way. 0: it has no ring. */
uint64_t worker_reached_epoch(const struct worker *w);
/* The time by which records expire (../value/clock.h); 0: there is none. *ret_is_steady: the clock
 * may destroy values by it. */
uint64_t worker_agreed_ms(const struct worker *w, uint64_t now_ms, bool *ret_is_steady);
/* Nothing is in flight (used to stop). */
bool worker_idle(const struct worker *w);
/* True if the request is a put with a time, and the level of the ring is too low for that. */
static inline bool worker_lacks_level(const struct ring *ring, const struct wire_request *req)
{
    if (req->op == OP_PUT)
        return req->type ? ring_wire(ring)->level < LEVEL_TYPES
                         : (req->u.life.ttl_ms || req->u.life.expires_ms) &&
                               ring_wire(ring)->level < LEVEL_BUCKETS;
    if (req->op == OP_UPDATE && update_reads_fields(&req->u.update))
        return ring_wire(ring)->level < LEVEL_PATCHES;
    if (req->is_watch || (req->op == OP_UPDATE && update_needs_types(&req->u.update)))
        return ring_wire(ring)->level < LEVEL_TYPES;
    if (req->op == OP_SCAN)
        return req->u.scan.question &&
               ring_wire(ring)->level < program_level(req->u.scan.question->program);
    return (req->op == OP_TXN ||
            (req->op == OP_UPDATE && req->u.update.condition == IF_AT_LEAST)) &&
           ring_wire(ring)->level < LEVEL_TXN;
}

/* How long the client waits for the reply: the request's deadline or the default, at most
 * LIMIT_DEADLINE_MAX_MS. */
static inline uint64_t worker_patience_ms(const struct wire_request *req)
{
    uint32_t ms = req->deadline_ms ? req->deadline_ms : LIMIT_DEADLINE_DEFAULT_MS;

    return ms < LIMIT_DEADLINE_MAX_MS ? ms : LIMIT_DEADLINE_MAX_MS;
}

#endif
