/* core: the state that the parts of a worker share. Private to server/core.
 *
 *               client request          peer message (request)
 *                     |                        |
 *             coordinator.c  --- self --->  replica.c ---> store effects
 *              (op table)    <-- queue ---  (pending table) <--- done events
 *                     |                        |
 *                  reply                 reply on the link
 *
 * A step handles its event and then runs the work that has become runnable: messages to itself,
 * expired timers, replies that waited for the disk, operations that waited for a version, sweeps
 * over all operations. This work is cut into units. A unit makes at most WORKER_UNIT_EFFECTS
 * effects, and starts only when the list has room for that many; the remaining units wait for
 * EVENT_MORE. A message to the worker itself borrows bytes of the unit that sent it, so it is
 * always handled within that unit.
 */
#ifndef QUOIT_CORE_CORE_H
#define QUOIT_CORE_CORE_H

#include "proto/hot_key_detector.h"
#include "server/base/list.h"
#include "server/base/prng.h"
#include "server/base/wheel.h"
#include "server/core/ring/ring.h"
#include "server/core/seam/own_slots.h"
#include "server/core/seam/reply_id.h"
#include "server/core/seam/turns_state.h"
#include "server/core/seam/worker.h"
#include "server/core/value/admission.h"
#include "server/core/value/clock.h"
#include "server/core/value/latency.h"
#include "server/core/value/quorum.h"

#include <assert.h>

#define WORKER_UNIT_EFFECTS 32u
#define WORKER_UNIT_GRAVES 64u
#define WORKER_SELF_MAX 96u /* the puts of a batch, their refusals, and what follows from those */
#define WORKER_NODES_MAX LIMIT_NODES_MAX
#define WORKER_GRAVES_MAX 1024u

/* Limits of one worker on write-backs in flight that no client waits for: their number and their
 * bytes (background_read_repair.c). Both are small beside the limits on clients' requests. */
#define WRITE_BACKS_MAX 32u
#define WRITE_BACK_BYTES_MAX (4u << 20)

/* End of a free list. */
#define OP_NONE_INDEX UINT32_MAX

struct op;
struct batches;
struct pending;
struct antientropy;
struct gap_heal;
struct heals;
struct floors;
struct purge;
struct fills;
struct tidy;
struct salvage;
struct gauges;
struct recent_writes;
struct strong_repair_queue;
struct strong;
struct sweeper;
struct journal;
struct barriers;
struct feed;
struct indexers;

/* How fast a node has replied to reads (hedge.c). */
struct hedge_node {
    struct latency latency;
    uint32_t n_late;          /* late replies in a row */
    uint64_t late_since_ms;   /* when the first of those reads was sent */
    uint64_t slow_until_ms;   /* until then the node is asked after the others */
    uint64_t silent_until_ms; /* until then a timely reply does not reset n_late */
    uint64_t answered_ms;     /* of its last reply to a read */
    uint64_t lot, lot_ms;     /* random tie-breaker (highest wins), and when it was drawn */
};

struct node_state {
    struct latency writes; /* of its replies to puts */
    bool up;               /* there is a link */
    bool met;              /* there has been a link since this node started */
    bool gone;             /* membership says down or stopped, whatever the link says */
    bool full;             /* it refuses puts for lack of space */
    bool clock_off;        /* its clock is off: it drives no purge round */
    bool missed;           /* puts that this worker coordinates may not have reached it */
    bool suspect;          /* asked last */
    bool near;             /* in our zone, by the ring */
    bool slow;             /* it counts as slow in the whole cluster */
    /* Its store was accepted as suspect, so its slots do not count for strong buckets. Of another
     * node this is learnt from a refusal, and forgotten with the link. */
    bool was_suspect;
    uint32_t n_workers;
    uint32_t distance_ms; /* see worker_distance_ms */
    uint64_t mute_ms;     /* a comparison with it timed out: begin no other before this time */
    struct hedge_node reads;
    uint64_t voted_round, voted_epoch; /* its last report to an epoch_read */
};

struct write_back {
    uint32_t number; /* generation: counts the uses of this entry */
    bool busy;
    uint64_t sent_ms;
    size_t bytes;
};

/* A hot key, and the gets of it that were gathered last (coalesce.c). */
struct share_cell {
    struct hot_detector heat;
    struct op *asker;    /* NULL: none yet */
    uint32_t generation; /* of the asker */
    uint32_t n_gets;     /* that share its question, itself included */
};

/* The rounds in which the voters confirm that the ring is current (../request/epoch_read.h). */
struct epoch_read {
    struct list waiting;       /* operations, oldest first */
    uint64_t round, confirmed; /* the last that has begun, from 1; the last that has succeeded */
    uint64_t ask_ms;           /* when the voters are asked again */
    uint64_t asked_epoch;      /* of the ring whose voters were asked */
};

/* Periods that a worker remembers having asked for (../request/period_demand.h). */
#define WORKER_DEMANDED 16u

struct demanded {
    uint64_t period, again_ms;
};

/* Connections that wait for room, of reads or of writes (backpressure.h). */
struct held_queue {
    struct list conns;
    uint64_t n_ends_spent; /* of its admission's n_ended, on requests that went ahead */
    uint64_t n_ended_min;  /* no turn begins before this many requests of both kinds have ended */
};

struct held_turn {
    struct list *link; /* NULL: no connection has its turn */
    uint32_t n_sent;
    bool is_write; /* the queue that it came from */
};

struct self_message {
    struct wire_peer msg;
    struct blob *owner;
};

/* A walk over all operations, after a node came or went or a ring was published. */
struct sweep {
    bool active;
    uint32_t next; /* operation index */
};

struct worker {
    struct wire_id node_id;
    uint32_t node, index, n_workers;
    struct blob *name, *software;
    struct prng prng;
    struct clock clock;
    uint64_t forced_actor; /* actor of versions that are stamped ahead of the clock */
    uint64_t forced_n;     /* number of such versions */
    struct ring *ring;
    uint64_t ring_epoch; /* of that; 0: there is none */
    bool stopping;
    const _Atomic bool *awaits_witnesses; /* as in worker_config */
    bool uprooted;            /* the data directory is gone: new writes would not last */
    uint64_t now_ms, wall_ms; /* of the step under way */
    uint64_t tag;             /* the edge's tag of the request being taken or answered */
    uint64_t queued_ms;       /* of the request being taken */
    bool is_forwarded;        /* likewise */
    uint64_t durable_lsn;
    uint64_t meet_until_ms; /* until then requests wait for first links: COORDINATOR_MEET_MS */

    uint64_t slow_ms, watch_ms;             /* ages of a request: ../request/slow_trace.h */
    uint64_t still_from_ms, still_until_ms; /* of the last worker_stood_still */
    uint32_t unit_effects;                  /* WORKER_UNIT_EFFECTS, and room for EFFECT_SLOW */

    struct op *ops;
    uint32_t ops_free, ops_high;
    uint32_t ops_used, ops_max; /* admitted here, even if another worker coordinates them */
    uint32_t n_forwarded, forwarded_max; /* operations that other workers have admitted */
    uint32_t n_large_txn_keys; /* that unanswered large transactions may hold (txn/admit.c) */
    struct list large_txns;    /* operations of those that wait for their turn */
    size_t inflight_bytes, inflight_bytes_max;
    struct wheel wheel;
    struct list expired;
    struct list stamping;
    uint64_t stamping_patience_ms; /* longest time-out in `stamping` since it was last empty */
    struct sweep sweep;
    uint32_t hedge_credit; /* hundredths of a hedge that may be made now */
    struct demanded demanded[WORKER_DEMANDED];
    struct share_cell shares[HOT_DETECTOR_CELLS];
    struct list gathered; /* askers that wait for the last step of the batch */
    struct epoch_read epoch_read;
    const _Atomic uint64_t *voted_epoch; /* as in worker_config */

    struct batches *batches;
    struct pending *pendings;
    uint32_t pendings_free, pendings_used, pendings_high;
    struct list gate;
    size_t gated_bytes; /* of gated replies; at most inflight_bytes_max, or one reply */

    struct scheduler scheduler;
    struct turns turns;

    struct self_message self[WORKER_SELF_MAX];
    uint32_t self_n, self_at;
    /* Blob references that are dropped at the start of the next step, because effects of this step
     * may point into the blobs. */
    struct blob *graves[WORKER_GRAVES_MAX];
    uint32_t graves_n;

    struct {
        struct write_back all[WRITE_BACKS_MAX];
        size_t bytes;
    } write_backs;
    struct admission reads, writes;
    struct held_queue held[2]; /* of reads, and of writes */
    struct held_turn turn;
    uint32_t n_writes;        /* of ops_used */
    size_t write_bytes;       /* of inflight_bytes */
    struct latency front;     /* of replies to clients */
    uint64_t refused_told_ms; /* time of the last TRACE_OVERLOADED; 0: never */
    uint64_t n_refused;       /* requests refused since that trace */

    struct node_state nodes[WORKER_NODES_MAX];
    struct antientropy *antientropy;
    struct heals *heals;
    struct gap_heal *gap; /* NULL: the store has had no gap */
    struct floors *floors;
    struct purge *purge;
    uint64_t keeps_expired_ms; /* monotonic: worker_keeps_expired holds until then */
    uint64_t long_script_ms;   /* no long script runs before this time */
    uint64_t large_edit_ms;    /* nor does an edit of a large value before this one */
    bool refuses_scripts;
    struct fills *fills;
    struct tidy *tidy;
    struct salvage *salvage;
    uint64_t offer_epoch; /* of the oldest ring by which salvage has offers in flight; 0: none */
    struct gauges *gauges;
    struct usage_cache *usage;
    struct recent_writes *recent_writes;
    struct strong_repair_queue *settles;
    struct strong *strong;
    struct sweeper *sweeper;
    struct barriers *barriers; /* NULL until the first request for one */
    struct indexers *indexers; /* NULL until a ring has a global index */
    struct cleaning *cleaning; /* likewise */
    struct journal *journal;   /* NULL until its first reader comes */
    size_t journal_bytes;
    struct feed *feed;    /* NULL until the first `changes` comes */
    bool has_news;        /* waiting readers are to look at the journal again */
    bool has_upheaval;    /* and at their spans: a ring, a node or a tenure has changed */
    struct list runnable; /* operations for strong/, which takes each one step further */
    bool has_strong;      /* the ring has a strong bucket */
    bool has_feed;        /* the ring has a bucket with a feed, or one that indexes treat alike */
    bool has_switch;      /* the ring has a paused or retired bucket, trash, a fence or a mark */
    bool has_fence;       /* the ring has a write fence */
    bool has_marks;       /* the ring has an archive mark */
    uint32_t outcome_ms;  /* for which a transaction's outcome is kept */
    struct worker_stats stats;
    /* By partition: requests that have reached its slot since slot_load_turn
     * (../report/slot_load.h). */
    uint32_t n_served[LIMIT_PARTITIONS_MAX];
    uint32_t n_own_slots;
    struct own_slot own_slots[LIMIT_PARTITIONS_MAX];
    uint8_t coordinators[LIMIT_PARTITIONS_MAX]; /* own_slots_coordinator of each */
};

/* ---- emit.c ------------------------------------------------------------------------------ */

/* True if one more unit of work fits: its effects, and the blobs that it buries. */
static inline bool worker_room(const struct worker *w, const struct effects *out)
{
    return EFFECTS_MAX - out->n >= w->unit_effects &&
           WORKER_GRAVES_MAX - w->graves_n >= WORKER_UNIT_GRAVES;
}

/* Begins a step: empties the list of effects and the graves, and takes the event's times. */
void worker_begin_step(struct worker *w, const struct event *in, struct effects *out);
/* Takes the event's times, between steps. */
static inline void worker_take_times(struct worker *w, const struct event *in)
{
    if (in->now_ms == w->now_ms && in->wall_ms == w->wall_ms)
        return;
    w->now_ms = in->now_ms;
    w->wall_ms = in->wall_ms;
    clock_look(&w->clock, in->now_ms, in->wall_ms);
}

/* Drops the references that worker_bury has kept. */
void worker_empty_graves(struct worker *w);
/* Adopts a peer's or client's time, unless the clock's guard refuses it. */
void worker_adopt_time(struct worker *w, uint64_t hlc, struct effects *out);

static inline struct effect *worker_emit(struct effects *out, enum effect_type type)
{
    struct effect *e = &out->list[out->n];

    assert(out->n < EFFECTS_MAX); /* units are bounded: see WORKER_UNIT_EFFECTS */
    out->n++;
    e->type = type;
    return e;
}

/* Emits the read of a full page, forward from the cursor. The caller sets its range. */
struct effect *worker_emit_scan(struct effects *out, uint64_t cookie, struct slice cursor);
void worker_trace(struct effects *out, enum trace_type type, uint64_t a, uint64_t b);
/* Sends a message to any address, to this worker through the self queue. owner: the blob that holds
 * the message's bytes, or NULL. */
void worker_send(struct worker *w, struct addr to, const struct wire_peer *msg, struct blob *owner,
                 struct effects *out);
/* As worker_send, for a message that the caller fills in afterwards. */
static inline struct wire_peer *worker_emit_send(struct worker *w, struct addr to,
                                                 struct blob *owner, struct effects *out)
{
    struct effect *e;

    if (to.kind == ADDR_SELF) {
        assert(w->self_n < WORKER_SELF_MAX);
        w->self[w->self_n].owner = owner;
        return &w->self[w->self_n++].msg;
    }
    e = worker_emit(out, EFFECT_SEND);
    e->u.send.to = to;
    e->u.send.owner = owner;
    return &e->u.send.msg;
}

/* Drops a reference after this step's effects have been carried out. Accepts NULL. */
static inline void worker_bury(struct worker *w, struct blob *blob)
{
    if (!blob)
        return;
    assert(w->graves_n < WORKER_GRAVES_MAX); /* a step frees at most what its effects allow */
    w->graves[w->graves_n++] = blob;
}

/* When background work of this class may take its next step. Never at once: clients are served in
 * between. */
static inline uint64_t worker_next_turn_ms(const struct worker *w, enum work_class work)
{
    uint64_t ms = scheduler_next_ms(&w->scheduler, work, w->now_ms);

    return ms > w->now_ms ? ms : w->now_ms + 1;
}

static inline bool worker_node_up(const struct worker *w, uint32_t node)
{
    return node == w->node ||
           (node < WORKER_NODES_MAX && w->nodes[node].up && !w->nodes[node].gone);
}

/* NULL unless the partition is a plain one of this worker (own_slots.h). Takes any number. */
static inline const struct own_slot *worker_own_slot(const struct worker *w, uint32_t partition)
{
    return partition < w->n_own_slots && w->own_slots[partition].slots ? &w->own_slots[partition]
                                                                       : NULL;
}

/* True if the partition is a plain one that this worker leads, unless its node is unwell. */
static inline bool worker_is_first_slot(const struct worker *w, uint32_t partition)
{
    return worker_own_slot(w, partition) && w->own_slots[partition].is_first;
}

/* The round trip to a node, rounded down; 0 if it is not known. It only chooses whom to ask and how
 * long to wait, and never counts in a quorum. */
static inline uint32_t worker_distance_ms(const struct worker *w, uint32_t node)
{
    return node < WORKER_NODES_MAX ? w->nodes[node].distance_ms : 0;
}

/* True if a node is clearly nearer than another. Distances within 1 ms and a quarter are equal, so
 * that jitter changes no choice. */
static inline bool distance_is_nearer(uint32_t ms, uint32_t other_ms)
{
    return ms + ms / 4 + 1 < other_ms;
}

/* True if enough READY slots of the partition are up for a quorum. */
static inline bool worker_reaches_majority(const struct worker *w, uint32_t partition)
{
    struct ring_entry entry;
    uint32_t n_up = 0;

    ring_lookup(w->ring, partition, &entry);
    for (uint32_t i = 0; i < entry.n_slots; i++)
        n_up += entry.slots[i].state == SLOT_READY && worker_node_up(w, entry.slots[i].node);
    return n_up >= quorum_need(LEVEL_QUORUM, entry.n_counted);
}

/* The worker of a node that owns the partition. */
static inline struct addr worker_owner_addr(const struct worker *w, uint32_t node,
                                            uint32_t partition)
{
    struct addr to = {.node = node};

    if (node == w->node) {
        to.worker = ring_owner(w->ring, partition, w->n_workers);
        to.kind = to.worker == w->index ? ADDR_SELF : ADDR_WORKER;
    } else {
        to.worker = ring_owner(w->ring, partition, w->nodes[node].n_workers);
        to.kind = ADDR_NODE;
    }
    return to;
}

/* True if the node's slot of this partition is known not to count for strong buckets. */
static inline bool worker_node_barred(const struct worker *w, uint32_t node,
                                      const struct ring_entry *entry)
{
    return node < WORKER_NODES_MAX && w->nodes[node].was_suspect && ring_entry_has_spare(entry);
}

/* In place of a feed's id, in a catch-up that a worker makes for itself. Clients are refused. */
#define FEED_OF_WORKER UINT64_MAX

/* 0, or why this worker's ring does not serve that feed to one who has seen the ring of `epoch`. */
static inline int worker_feed_refusal(const struct worker *w, uint32_t bucket, uint64_t feed,
                                      uint64_t epoch)
{
    if (ring_has_dropped(w->ring, bucket))
        return ERR_UNKNOWN_BUCKET;
    if (feed == FEED_OF_WORKER || ring_bucket_feed(w->ring, bucket) == feed)
        return 0;
    return epoch > ring_epoch(w->ring) ? ERR_NOT_YET : ERR_TOO_OLD;
}

/* Replies to a client with an error and its standard text. */
void worker_reply_error(struct worker *w, uint64_t conn, uint64_t id, int err, struct effects *out);
/* The same with another text, which must be static. */
void worker_reply_refusal(struct worker *w, uint64_t conn, uint64_t id, int err, const char *text,
                          struct effects *out);
/* Returns the effect's copy of the response. */
struct wire_response *worker_reply(struct worker *w, uint64_t conn, struct wire_response *res,
                                   struct effects *out);
/* The subject beside the response of an effect. There is none until the caller sets it. */
static inline struct subject *worker_reply_subject(struct wire_response *emitted)
{
    return &list_entry(emitted, struct effect, u.reply.response)->u.reply.subject;
}
/* Emits a reply without an error. The caller fills in its result. */
static inline struct wire_response *worker_emit_reply(struct worker *w, uint64_t conn, uint64_t id,
                                                      enum wire_result type, struct effects *out)
{
    struct effect *e = worker_emit(out, EFFECT_REPLY);
    struct wire_response *res = &e->u.reply.response;

    e->u.reply.conn = conn;
    e->u.reply.tag = w->tag;
    e->u.reply.subject.bucket = 0;
    res->id = id;
    res->type = type;
    res->error = (struct wire_error){0};
    res->stored_bytes = 0;
    res->ring_epoch = w->ring_epoch;
    res->hlc = w->clock.last;
    res->now = clock_told(&w->clock, w->wall_ms);
    return res;
}

#endif
