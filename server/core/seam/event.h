/* event: what goes into the core and what comes out of it.
 *
 * Each machine of the core (worker, control) is a plain value with two functions:
 *
 *     int      worker_step(worker, event, effects)   0, or STEP_MORE
 *     uint64_t worker_deadline_ms(worker)            when it next wants an EVENT_TICK
 *
 * An event carries the time. An effect is a value. The caller (server/edge, or the simulator)
 * carries the effects out in order, then steps the machine again with their results.
 *
 * Ownership: an event's bytes are borrowed for the step. An effect's bytes live until the next step
 * of the same machine, so the caller sends or copies them at once. In both directions, bytes that
 * lie in `owner` may be kept by taking a reference (blob_ref).
 *
 * A full effect list is not an error. The step keeps the remaining work and returns STEP_MORE; the
 * caller carries the list out and calls again with EVENT_MORE. Lists are never cleared, only n = 0.
 *
 * Batches: a caller that has several events at hand marks them with is_in_batch. After those of
 * gets and puts the step then does not look for other work that is due. The caller owes one step
 * without the mark before it sleeps: EVENT_MORE will do. Queued reads begin after a tick (turns.h),
 * so the caller sends its replies before a tick, and reads its sockets between two.
 *
 * Deadlines: a message says how many milliseconds were left when it was sent. Its event says how
 * long it has waited on this node since, in a sibling worker's mailbox or on a connection that was
 * held. A message past its deadline is not worked on. An effect that is still queued at its
 * until_ms need not be carried out: its done event then says -ERR_DEADLINE.
 *
 * Reads are effects with done events too. The edge carries a read out inline, queues the done
 * event, and steps the worker with it after the effect list. The done event of a read that has to
 * wait for the disk comes later, in any order. The simulator delays and reorders all done events.
 */
#ifndef QUOIT_CORE_EVENT_H
#define QUOIT_CORE_EVENT_H

#include "proto/wire/wire.h"
#include "server/core/seam/digest_read.h"
#include "server/core/seam/slow_request.h"
#include "server/core/value/clock.h"
#include "storage/store.h"

struct ring;
struct floor_fact;
struct forwarding_place;

/* What control allows the filling of slots (fill.h). */
struct fill_permit {
    uint64_t seal_until_ms; /* sources may be sealed until this time */
    uint64_t limit_per_s;   /* most bytes fetched per second; 0: as clients' latency allows */
    uint64_t least_per_s;   /* least bytes per second, whatever clients' latency; 0: see fill.h */
};

/* Where a peer message comes from or goes to. */
enum addr_kind {
    ADDR_SELF = 1,   /* this worker: never leaves the step */
    ADDR_WORKER = 2, /* another worker of this node: worker */
    ADDR_LINK = 3,   /* back along the link that brought a request: link. Dropped if it is gone */
    ADDR_NODE = 4    /* a request to another node: node, worker (of that node; any of its links
                        will do, the receiver hands it on) */
};

struct addr {
    enum addr_kind kind;
    uint32_t node;   /* process-wide handle, see ring.h */
    uint32_t worker; /* ADDR_WORKER, ADDR_NODE */
    uint64_t link;   /* ADDR_LINK: never reused within a process */
};

enum event_type {
    EVENT_TICK = 1,  /* the deadline asked for has come (or may have) */
    EVENT_MORE,      /* go on after STEP_MORE */
    EVENT_REQUEST,   /* a client's request, checked by wire_request_unpack */
    EVENT_PEER,      /* a message of a peer or of a sibling worker */
    EVENT_NODE_UP,   /* a node has its first link up, or its number of workers changed */
    EVENT_NODE_DOWN, /* a node's last link is gone: requests sent to it may be lost */
    EVENT_NODE_SEEN, /* how the cluster sees a node: membership.h */
    EVENT_NODE_FULL, /* whether a node, this one too, lacks space, and whether its clock is off */
    EVENT_NODE_PACE, /* a node's distance, and whether it (this one too) is slow: membership.h */
    EVENT_CLOCK,     /* our wall clock has been judged: membership.h */
    EVENT_UPROOTED,  /* whether our data directory is gone from its path: refuse writes */
    EVENT_PERMIT,    /* slots that are being filled may go on: fill.h */
    EVENT_GOT,       /* done: EFFECT_GET */
    EVENT_SCANNED,   /* done: EFFECT_SCAN */
    EVENT_LEAVES,    /* done: EFFECT_LEAVES */
    EVENT_SUMMED,    /* done: EFFECT_SUM */
    EVENT_INFO,      /* done: EFFECT_INFO */
    EVENT_DAMAGED,   /* a record of ours fails its checksum: heal.h */
    EVENT_GAP,       /* records of ours are lost in a key range: heal_gap.h */
    EVENT_REMADE,    /* wrong leaves of our hash tree were rebuilt: antientropy.h */
    EVENT_STORED,    /* done and durable: EFFECT_STORE, _LOAD, _PURGE, _WIPE or _SAVE */
    EVENT_DURABLE,   /* store.durable has moved */
    EVENT_RING,      /* a ring was published; newer than the last */
    EVENT_STOP       /* the node is stopping: finish what is in flight, take nothing new */
};

struct event {
    enum event_type type;
    bool is_in_batch;
    uint64_t now_ms;  /* monotonic */
    uint64_t wall_ms; /* since 1970 */
    union {
        struct {
            uint64_t conn; /* never reused within a worker */
            const struct wire_request *request;
            struct blob *owner; /* holds the request's bytes, or NULL */
            uint64_t waited_ms; /* on this node */
            uint64_t queued_ms; /* the same with its time in the socket; counts for no deadline */
            uint64_t tag;       /* chosen by the edge; comes back with the reply */
            const struct forwarding_place *place; /* of its key; NULL: not looked up yet */
            bool is_forwarded;                    /* another worker has admitted it */
        } request;
        struct {
            struct addr from; /* ADDR_LINK or ADDR_WORKER; replies go there */
            uint32_t node;    /* the sender's node (this node for a sibling) */
            const struct wire_peer *msg;
            struct blob *owner;
            uint64_t waited_ms; /* on this node, since it arrived or a sibling sent it */
        } peer;
        struct {
            uint32_t node;
            uint32_t n_workers;
        } node_up;
        struct {
            uint32_t node;
        } node_down;
        struct {
            uint32_t node;
            enum wire_member_state state;
        } node_seen;
        struct {
            uint32_t node;
            bool full, clock_off;
        } node_full;
        struct {
            uint32_t node, distance_ms;
            bool is_slow;
        } node_pace;
        struct {
            bool right;
            int64_t offset_ms;
            uint64_t behind_ms;
            enum clock_witnesses witnesses;
        } clock;
        struct {
            bool is_so;
        } uprooted;
        struct fill_permit permit; /* shares of this worker */
        struct {
            uint64_t cookie;
            int error; /* 0 or negative */
            struct state state;
            uint64_t lsn;
        } got;
        struct {
            uint64_t cookie;
            int error;
            const struct store_page *page; /* the step may overwrite its items */
        } scanned;
        struct {
            uint64_t cookie;
            int error;
            const uint64_t *leaves; /* of the range, in order */
            uint32_t n;
            uint64_t lsn; /* highest log position that the leaves reveal */
        } leaves;
        struct {
            uint64_t cookie;
            int error;
            const struct digest_result *result; /* may be NULL with an error */
        } summed;
        struct {
            uint64_t cookie;
            int error;
            struct store_info info;
        } info;
        struct {
            struct slice store_key;
        } damaged;
        const struct store_gap *gap;
        struct {
            struct store_range range;
        } remade;
        struct store_done stored;
        struct {
            uint64_t lsn;
        } durable;
        struct {
            struct ring *ring; /* the worker takes its own reference */
            /* The stored purge floors of all slots of this worker: floor_facts.h. */
            const struct floor_fact *facts;
            size_t n_facts;
        } ring;
    } u;
};

enum effect_type {
    EFFECT_REPLY = 1, /* answer a client; dropped if the connection is gone */
    EFFECT_SEND,      /* a peer message; dropped if there is no link */
    EFFECT_GET,       /* read a key -> EVENT_GOT */
    EFFECT_SCAN,      /* read a page -> EVENT_SCANNED */
    EFFECT_LEAVES,    /* read leaves of the hash tree -> EVENT_LEAVES */
    EFFECT_SUM,       /* cut or sum an interval of a row -> EVENT_SUMMED */
    EFFECT_INFO,      /* count the records of a range -> EVENT_INFO */
    EFFECT_PURGE,     /* remove what is deleted, expired or dropped -> EVENT_STORED */
    EFFECT_WIPE,      /* remove all records of a range for good -> EVENT_STORED */
    EFFECT_SAVE,      /* append records to the file of salvage.h -> EVENT_STORED */
    EFFECT_FILLING,   /* report the progress of a slot's filling to control */
    EFFECT_DEMAND,    /* ask control to have a period opened; may be lost */
    EFFECT_CLOSE_GAP, /* tell the store how far a gap is repaired; may be lost */
    EFFECT_LOAD,      /* merge many records in one piece -> EVENT_STORED */
    EFFECT_STORE,     /* submit -> EVENT_STORED; all of one wake-up may go in one submit */
    EFFECT_SLOW,      /* the request of the reply before it was slow */
    EFFECT_TRACE      /* for the log and for tests; carries no meaning */
};

/* Traces: small fixed vocabulary, so that tests can expect them and logs can filter them. */
enum trace_type {
    TRACE_CLOCK_AHEAD = 1, /* a remote clock was not adopted; a = its ms, b = ours */
    TRACE_CLOCK_WAIT,      /* stamping waits for the lease; a = bound ms, b = wall ms */
    TRACE_RESTAMP,         /* a put was superseded and stamped anew; a = partition, b = hlc */
    TRACE_RESTAMP_BLIND,   /* the same, although a get may have returned it before */
    TRACE_READ_REPAIR,     /* a get wrote the merged state back; a = partition, b = slots */
    TRACE_CORRUPT,         /* a record failed its checksum; a = partition, b = token */
    TRACE_CONTRADICTION,   /* of replicas about a record; a = partition, b = token */
    TRACE_OVERLOADED,      /* requests were refused; a = in flight, b = how many, since the last */
    TRACE_HEDGE,           /* a slow slot was not waited for; a = partition, b = slot asked next */
    TRACE_NO_ROOM          /* a get ignores a state that too few slots can store; a = partition */
};

/* In place of a subject's bucket: the reply's `txn` tells what it was about. */
#define SUBJECT_TXN UINT32_MAX

/* What the request of a reply was about, so that the edge can count it. */
struct subject {
    uint32_t bucket;    /* 0: it touched no record or was not admitted, and the rest is not set */
    uint32_t partition; /* or RING_CLOSED */
    struct slice key;   /* the partition key; empty in a scan across keys */
    uint64_t token;     /* of that key */
    uint32_t n_written; /* bytes of its value */
    bool is_write;
};

struct effect {
    enum effect_type type;
    union {
        struct {
            uint64_t conn, tag;
            struct subject subject;
            /* With SUBJECT_TXN: the items with their keys, kinds and values; at least one. */
            const struct wire_txn_request *txn;
            struct wire_response response;
        } reply;
        struct {
            struct addr to; /* never ADDR_SELF */
            struct wire_peer msg;
            struct blob *owner; /* where the message's bytes lie, or NULL */
        } send;
        struct {
            uint64_t cookie, token;
            struct key key;
            uint64_t until_ms; /* monotonic; 0: never too late */
        } get;
        struct {
            uint64_t cookie;
            struct store_scan what;
            uint32_t n_max; /* records; 1 to LIMIT_SCAN_PAGE_RECORDS */
        } scan;
        struct {
            uint64_t cookie;
            struct store_range range; /* whole leaves */
        } leaves;
        struct sum_order sum;
        struct slow slow;
        struct {
            uint64_t cookie;
            struct store_range range;
            struct bucket_ids feeds; /* as for range_count_read */
        } info;
        struct {
            uint64_t cookie;
            struct store_range range;
            struct store_purge what;
        } purge;
        struct {
            uint64_t cookie;
            struct store_range range;
        } wipe;
        struct {
            uint64_t cookie;
            const struct wire_record *records;
            size_t n;
        } save;
        struct {
            /* FILL_PHASE_NONE: the fill has ended. The slot is READY, or is no longer to be filled
             * here. */
            struct wire_filling filling;
            uint64_t pause_us; /* after a completed MOVE: how long nobody served the slot */
            bool damaged;      /* the fill waits: a record is damaged at its source */
        } filling;
        struct {
            uint64_t period; /* on_demand_key */
        } demand;
        struct {
            uint64_t serial;
            struct slice below;
        } close_gap;
        struct {
            uint64_t cookie;
            const struct store_item *items; /* in key order */
            size_t n;
        } load;
        struct store_op store; /* with until_ms */
        struct {
            enum trace_type type;
            uint64_t a, b;
        } trace;
    } u;
};

#define EFFECTS_MAX 256u

struct effects {
    uint32_t n;
    struct effect list[EFFECTS_MAX];
};

#define STEP_MORE 1

#endif
