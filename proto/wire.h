/* wire: messages as plain structs, and their way into and out of frames.
 *
 * wire*.c are the only files that include generated protobuf code. Unpacking copies into an arena
 * with a budget, so the structs' slices live until the arena is reset. Packing appends one whole
 * frame, header included, to a buf. Nothing from the network is trusted: unpacking checks lengths
 * (keys, ids, arrays) and the range of enums, and promises nothing else.
 *
 * Ownership: every slice is borrowed. To keep bytes past the step, copy them (blob_copy).
 */
#ifndef QUOIT_PROTO_WIRE_H
#define QUOIT_PROTO_WIRE_H

#include "proto/bucket.h"
#include "proto/err.h"
#include "proto/limits.h"
#include "proto/op_table.h"
#include "proto/peer_table.h"
#include "proto/range.h"
#include "proto/slice.h"
#include "proto/state.h"
#include "proto/token.h"
#include "proto/update.h"
#include "proto/version.h"
#include "proto/wire_access.h"
#include "proto/wire_ring.h"
#include "proto/wire_strong_load.h"

#define WIRE_PROTOCOL 1u
/* Version of the peer protocol. Nodes with different numbers do not talk to each other; compatible
 * changes use levels (level.h) instead. */
#define WIRE_PEER_PROTOCOL 2u

/* Arena budget for unpacking a frame of n bytes: a copy of the bytes, plus the structs of its
 * messages. A full page of the smallest records needs the most structs (1.5 MiB). Exceeding the
 * budget is -ERR_NO_MEMORY. An arena allocates only what it hands out. */
#define WIRE_ARENA_BUDGET(n) (2 * (size_t)(n) + (4u << 20))
/* A ring of 16384 partitions x 8 slots unpacks into 4 MiB; with a step for each slot, 11 MiB. */
#define WIRE_ARENA_BUDGET_RING (16u << 20)

/* ---- client protocol --------------------------------------------------------------------- */

enum wire_level {
    LEVEL_DEFAULT = 0,
    LEVEL_ONE = 1,
    LEVEL_QUORUM = 2,
    LEVEL_ALL = 3
};

enum wire_change_kind {
    CHANGE_NONE = 0, /* never in a message */
    CHANGE_ADD = 1,
    CHANGE_DRAIN = 2,
    CHANGE_REMOVE = 3,
    CHANGE_WEIGHT = 4,
    CHANGE_REPLACE = 5
};

struct wire_change {
    enum wire_change_kind kind;
    struct slice node, by; /* names or ids in hexadecimal; by: REPLACE, else empty */
    uint32_t weight;
};

struct wire_plan_request {
    const struct wire_change *changes; /* at most LIMIT_CHANGES_MAX */
    size_t n_changes;
    uint64_t commit_epoch; /* 0: only return the plan */
    struct slice by;       /* the requester */
};

enum wire_job_order {
    JOB_LOOK = 0,
    JOB_PAUSE = 1,
    JOB_RESUME = 2,
    JOB_CANCEL = 3,
    JOB_LIMIT = 4,
    JOB_LEAST = 5,
    JOB_SLOTS = 6
};

struct wire_hello_request {
    uint32_t protocol;
    struct slice client;
    uint32_t worker; /* 1 + worker wanted, 0 = any */
};

enum wire_gives {
    GIVES_VALUES = 0,
    GIVES_KEYS = 1,
    GIVES_COUNT = 2
};

struct wire_scan_request {
    uint32_t partition, n_partitions; /* unless range.key is set */
    struct slice cursor;
    uint32_t page_bytes;
    bool is_range; /* a RangeRequest; otherwise the fields below are zero */
    bool every_replica;
    enum wire_gives gives;
    uint32_t limit; /* of records in the page; 0: LIMIT_SCAN_PAGE_RECORDS */
    struct range range;
    struct slice after_key, after_sort; /* instead of a cursor, if after_key is not empty */
    /* These two are not sent. */
    bool is_screened;  /* the partition may hold records that the client must not learn of */
    struct slice only; /* prefixes (range.h) of the keys that may be given; empty: all */
};

enum wire_bucket_order {
    BUCKET_LIST = 0,
    BUCKET_FIND = 1,
    BUCKET_CREATE = 2,
    BUCKET_SET = 3,
    BUCKET_DROP = 4
};

struct wire_bucket_request {
    enum wire_bucket_order order;
    struct bucket bucket; /* not for LIST. SET, DROP: id 0 means the bucket that has the name */
};

/* Prefix of a BAD_REQUEST's text; the rest names the wrong field. */
#define WIRE_MALFORMED "the request is malformed: "

struct wire_request {
    uint64_t id;
    uint32_t deadline_ms; /* as sent: 0 = default */
    uint64_t ring_epoch;
    uint64_t hlc;
    uint64_t until;              /* put, delete: no version above it; 0 = any */
    struct wire_attempt attempt; /* put, delete, update in a strong bucket */
    enum wire_op op;
    enum wire_level level; /* get, put, delete, update, scan */
    struct key key;        /* of a scan its bucket alone. Bucket 0 is the default */
    struct slice value;    /* put, update */
    union {
        struct wire_hello_request hello;
        struct wire_scan_request scan;
        struct {
            bool ring;
        } status;
        struct wire_plan_request plan;
        struct {
            enum wire_job_order order;
            uint32_t number; /* 0: the one under way */
            uint32_t value;  /* LIMIT, LEAST, SLOTS */
        } job;
        uint32_t upgrade_level; /* 0: only report */
        struct wire_life life;  /* put */
        uint64_t stamp;         /* delete: versions above it stay; 0: an ordinary delete */
        struct wire_bucket_request bucket;
        struct wire_update update;
        struct wire_login_request login;
        const struct wire_access_request *access;
        struct wire_join_request join;
    } u;
    const char *wrong; /* after a BAD_REQUEST from unpack: the reason; a static string */
};

/* Bytes of the request that count towards LIMIT_VALUE_BYTES. */
static inline size_t wire_request_value_bytes(const struct wire_request *req)
{
    return req->value.len + (req->op == OP_UPDATE ? req->u.update.if_value.len : 0);
}

struct wire_error {
    int code; /* positive err number, 0 = success */
    struct slice text;
    bool retryable;
    uint64_t limit, actual;
};

struct wire_record {
    struct key key;
    struct state state;
};

struct wire_hello_result {
    uint32_t protocol;
    struct wire_id node_id, cluster_id; /* cluster zero: none yet */
    struct slice software;
    uint32_t n_workers, worker;
    uint32_t ring_seed; /* space.seed of its ring; 0: not told */
};

struct wire_ping_result {
    struct wire_id node_id;
    struct slice name, software;
    bool serving;
};

struct wire_get_result {
    bool found;
    struct slice value;
    struct version version;
    uint32_t replicas;
    uint64_t expires_ms, ttl_ms; /* the value's moment, and the time left; 0: it never expires */
};

enum wire_existed {
    EXISTED_NOT_KNOWN = 0,
    EXISTED_NO = 1,
    EXISTED_YES = 2
};

struct wire_write_result {
    struct version version;
    uint32_t replicas;
    enum wire_existed existed; /* delete in a strong bucket: whether the key had a value */
    uint64_t expires_ms;       /* the value's moment; 0: it never expires */
};

struct wire_scan_result {
    const struct wire_record *records;
    size_t n_records;
    struct slice cursor;
    uint32_t count;       /* GIVES_COUNT: records in the page, which are not sent */
    struct slice unheard; /* every_replica: names of the nodes that did not answer */
};

enum wire_load_flag {
    LOAD_NO_SPACE = 1,      /* refuses writes */
    LOAD_CLOCK = 2,         /* its clock is off: it stamps nothing */
    LOAD_BEHIND = 4,        /* it was away, or full, and may lack what was written meanwhile */
    LOAD_HANGS = 8,         /* a worker or the disk does not answer */
    LOAD_MAP = 16,          /* with NO_SPACE, LOW_SPACE: the limit is the map, not the disk */
    LOAD_UNREACHED = 32,    /* in a status only: up, but the answering node has no link to it */
    LOAD_LOW_SPACE = 64,    /* little room is left for writes, or none */
    LOAD_UPROOTED = 128,    /* its data directory was moved or replaced: it refuses writes */
    LOAD_WAS_SUSPECT = 256, /* its store was accepted as suspect: it is out of strong buckets */
    LOAD_EXPIRES = 512,     /* its certificate expires within LOAD_EXPIRES_MS, or has expired */
    LOAD_AUTHORITY = 1024,  /* with EXPIRES: because its authority does */
    LOAD_TLS_FILES = 2048   /* it cannot use its files for TLS, and keeps the earlier ones */
};

/* Notice that is given of a certificate's end: time enough for a holiday. */
#define LOAD_EXPIRES_MS (30ull * 24 * 3600 * 1000)

#define LOAD_DAMAGED_MAX 4u
/* Of a user's name in a load: it must fit LIMIT_LOAD_EXTRA_BYTES beside other new fields. */
#define LOAD_USER_BYTES 32u

/* What a node holds and does; quoit.proto says what each figure counts. */
struct wire_load {
    uint32_t number; /* 0: none */
    uint64_t n_keys, n_bytes, ops_per_s;
    uint32_t disk_percent;
    uint64_t p99_us;
    uint32_t flags; /* enum wire_load_flag, and those of later versions */
    uint64_t disk_bytes, disk_used_bytes;
    uint64_t disk_missing_bytes, disk_left_ms;
    uint64_t pause_us;
    uint64_t damaged[LOAD_DAMAGED_MAX]; /* fillings, by incarnation; the first n_damaged */
    size_t n_damaged;
    uint32_t n_behind;
    struct wire_strong_load strong;
    uint32_t certificate_left_s, plain_left_s, n_plain;
    uint32_t user_left_s;
    char user[LOAD_USER_BYTES + 1];
    uint8_t extra[LIMIT_LOAD_EXTRA_BYTES]; /* unknown fields, as above, but kept by value */
    size_t n_extra;
};

/* Cuts a long name, and replaces what is not printable ASCII by '?'. */
void wire_load_set_user(struct wire_load *load, struct slice name);

enum wire_member_state {
    MEMBER_UNKNOWN = 0, /* never heard of; never in a rumour */
    MEMBER_ALIVE = 1,
    MEMBER_SUSPECT = 2,
    MEMBER_DOWN = 3,
    MEMBER_STOPPED = 4 /* it announced its shutdown */
};

enum wire_verdict {
    VERDICT_NONE = 0, /* never in a message */
    VERDICT_HEALTHY = 1,
    VERDICT_DEGRADED = 2,
    VERDICT_UNAVAILABLE = 3
};

enum wire_problem_kind {
    PROBLEM_NONE = 0, /* one of a later version */
    PROBLEM_DOWN = 1,
    PROBLEM_STOPPED = 2,
    PROBLEM_NEVER_CAME = 3,
    PROBLEM_NO_SPACE = 4,
    PROBLEM_CLOCK = 5,
    PROBLEM_MORE = 6,   /* there are more than LIMIT_PROBLEMS_MAX */
    PROBLEM_VOTERS = 7, /* no majority of voters is up, or they are too few */
    PROBLEM_BEHIND = 8,
    PROBLEM_HANGS = 9,
    PROBLEM_LEAVING = 10,
    PROBLEM_UNFINISHED = 11,
    PROBLEM_UNREACHED = 12,
    PROBLEM_LOW_SPACE = 13,
    PROBLEM_UPROOTED = 14,
    PROBLEM_WAS_SUSPECT = 15,
    PROBLEM_EXPIRED = 16,
    PROBLEM_TLS_FILES = 17,
    PROBLEM_EXPIRES = 18, /* a note, as is the next: see trouble_count_faults */
    PROBLEM_PLAIN_TEXT = 19,
    PROBLEM_USER_EXPIRES = 20,
    PROBLEM_LAST = PROBLEM_USER_EXPIRES
};

struct wire_problem {
    enum wire_problem_kind kind;
    uint32_t member; /* 1 + index in the members, 0: none of them */
    struct slice text, advice;
};

struct wire_member_status {
    struct wire_member member;
    enum wire_member_state state;
    uint64_t state_ms; /* time spent in this state */
    uint64_t heard_ms; /* 1 + time since it was last heard; 0: never */
    bool voter;
    uint32_t n_slots, n_joining;
    uint64_t boot;
    struct slice software; /* empty: not known */
    struct wire_load load; /* number 0: not known */
    /* Not sent; used only to word problems. */
    bool is_usurped; /* another cluster answers at its address */
    bool is_foreign; /* it runs an incompatible version, named in `software` */
};

struct wire_bucket_status {
    struct bucket bucket;
    uint64_t n_records, n_bytes; /* in the answering node's replicas; quoit.proto says which */
};

/* The cluster as one node sees it. */
struct wire_status_result {
    enum wire_verdict verdict;
    struct slice text;
    struct wire_id node_id, cluster_id;
    uint64_t epoch;
    uint32_t n_partitions, n_replicas, n_up;
    uint32_t n_by_live[LIMIT_SLOTS_MAX + 1]; /* [n]: partitions with n replicas up */
    uint32_t n_no_quorum, n_no_write;
    const struct wire_member_status *members; /* as in the ring; at most LIMIT_MEMBERS_MAX */
    size_t n_members;
    const struct wire_problem *problems; /* at most LIMIT_PROBLEMS_MAX */
    size_t n_problems;
    const struct wire_member_status *candidates; /* at most LIMIT_CANDIDATES_MAX */
    size_t n_candidates;
    const struct wire_ring *ring; /* NULL unless asked for; then with the same members */
    /* [ring->n_partitions] each, or all NULL. For the answering node's replica of each partition:
     * 1 + its records, 1 + its tombstones, and the root of its hash tree. A count of 0: no replica,
     * or not counted; the root is then meaningless. */
    const uint64_t *vnode_records, *vnode_tombstones, *vnode_digests;
    uint32_t level, level_possible;           /* of the cluster; as in wire_upgrade_result */
    const struct wire_bucket_status *buckets; /* at most LIMIT_BUCKETS_MAX; none from 0.1.0 */
    size_t n_buckets;
    uint32_t n_counted; /* partitions that the counts of `buckets` cover */
};

/* One node in a plan. */
struct wire_plan_share {
    struct wire_member member; /* with the requested weight; 0: it leaves */
    bool joins, up;
    bool leaving; /* an earlier plan made it leave, and this plan does not name it */
    uint32_t slots_before, slots_after, n_in, n_out;
    uint64_t bytes_before, bytes_after;
    uint64_t disk_bytes, disk_used_bytes, disk_peak_bytes;
};

/* A step of a plan; from and to are indices of shares. */
struct wire_plan_step {
    enum wire_step_kind kind;
    uint32_t partition, slot, from, to; /* GROW: from = to */
};

struct wire_plan_result {
    uint64_t epoch;
    const struct wire_plan_share *shares; /* at most LIMIT_MEMBERS_MAX */
    size_t n_shares;
    const struct slice *refusals; /* at most LIMIT_REFUSALS_MAX */
    size_t n_refusals;
    uint64_t n_bytes;
    uint32_t lower_bound, n_replicas_before, n_replicas_after;
    uint32_t zone_member, zone_permille; /* member: 1 + index of a share; 0: none */
    uint64_t rate;
    uint32_t job;                       /* 0: not committed */
    const struct wire_plan_step *steps; /* at most LIMIT_STEPS_MAX */
    size_t n_steps;
    const struct wire_job *replaces; /* the job under way, whose place it takes, or NULL */
    uint32_t replaces_moved;         /* slots of that job that have moved or will finish */
    uint32_t left_moves;             /* slots that balancing would move afterwards */
};

struct wire_job_step {
    enum wire_step_kind kind;
    uint32_t partition, slot;
    struct slice from, to;
    bool begun;
    struct slice why;
};

struct wire_job_result {
    uint64_t epoch;
    const struct wire_job *jobs; /* at most LIMIT_JOBS_MAX */
    size_t n_jobs;
    uint32_t n_left, n_begun;
    const struct wire_job_step *steps; /* at most LIMIT_JOB_STEPS_MAX */
    size_t n_steps;
    uint64_t pause_us;
    struct slice why;
    uint32_t n_left_most;
};

struct wire_node_levels {
    struct wire_id id;
    struct slice name, software;
    uint32_t least, most; /* 0: not known */
};

struct wire_upgrade_result {
    uint32_t level, possible;
    const struct wire_node_levels *nodes; /* at most LIMIT_MEMBERS_MAX */
    size_t n_nodes;
};

struct wire_bucket_result {
    uint64_t epoch;
    const struct bucket *buckets; /* at most LIMIT_BUCKETS_MAX */
    size_t n_buckets;
};

struct wire_response {
    uint64_t id;
    uint64_t ring_epoch;
    uint64_t hlc;
    uint64_t now; /* hlc that a write would get; 0 = not given */
    struct wire_error error;
    enum wire_result type;
    union {
        struct wire_hello_result hello;
        struct wire_ping_result ping;
        struct wire_get_result get;
        struct wire_write_result write;
        struct wire_scan_result scan;
        const struct wire_ring *ring;
        const struct wire_status_result *status;
        const struct wire_plan_result *plan;
        const struct wire_job_result *job;
        const struct wire_upgrade_result *upgrade;
        struct wire_bucket_result bucket;
        struct wire_update_result update;
        struct wire_login_result login;
        struct wire_access_result access;
        struct slice join_parcel;
    } u;
};

/* Append one frame. 0, -ERR_NO_MEMORY, -ERR_FRAME_TOO_LARGE, -ERR_BAD_REQUEST for a message with
 * nothing in it (out unchanged on failure). A response with an error carries no result. */
int wire_request_pack(const struct wire_request *req, struct buf *out);
int wire_response_pack(const struct wire_response *res, struct buf *out);

/* Unpack one frame body. 0, -ERR_BAD_REQUEST or -ERR_NO_MEMORY (budget exceeded).
 *
 * A request can also fail for its content: -ERR_KEY_TOO_LARGE, -ERR_KEY_EMPTY,
 * -ERR_VALUE_TOO_LARGE, or -ERR_UNSUPPORTED for an unknown op. Then ret->id is valid, so that the
 * request can be answered, and ret->key and wire_request_value_bytes tell the offending lengths.
 *
 * Every BAD_REQUEST of a request sets ret->wrong. If the request could be parsed (level or scan out
 * of range, no op), ret->id is valid too; otherwise the rest of *ret is zero.
 */
int wire_request_unpack(struct slice body, struct arena *arena, struct wire_request *ret);
int wire_response_unpack(struct slice body, struct arena *arena, struct wire_response *ret);
/* Reads id and deadline from the start of an incomplete request, so that it can be refused. False:
 * the id is not at the start, where every protobuf library writes it. */
bool wire_request_peek(struct slice head, struct wire_request *ret);

/* ---- peer protocol ----------------------------------------------------------------------- */

struct wire_replica {
    uint32_t partition, slot;
    uint64_t incarnation;
    uint32_t fence;
};

enum wire_link {
    LINK_NONE = 0,
    LINK_CONTROL = 1,
    LINK_WORKER = 2
};

struct wire_position {
    uint64_t boot, start, count; /* count 0: none */
};

struct wire_hello {
    uint32_t protocol;
    enum wire_link link;
    uint32_t worker_from, worker_to;
    struct wire_id node_id, cluster_id; /* cluster zero: none yet */
    uint64_t boot, start;               /* start: random, chosen at each start */
    bool candidate;                     /* no ring has ever named it */
    struct slice name, software;
    uint32_t n_workers;
    uint64_t ring_epoch;
    uint32_t level_least, level_most; /* cluster levels that the sender supports */
    uint32_t ring_level;              /* of its ring; 0: it has none */
    uint32_t ring_seed;               /* with TLS: space.seed of its ring; 0: not told */
    struct slice starts;              /* its earlier starts; empty: not told */
    struct wire_position seen;        /* the receiver's, as the sender last heard it */
};

enum wire_found {
    FOUND_ABSENT = 0,
    FOUND_STATE = 1,
    FOUND_BRIEF = 2 /* a state without its value */
};

enum wire_outcome {
    OUTCOME_NONE = 0,
    OUTCOME_STORED = 1,
    OUTCOME_DUPLICATE = 2,
    OUTCOME_SUPERSEDED = 3,      /* by a newer record: version says which */
    OUTCOME_SUPERSEDED_FLOOR = 4 /* by a purge floor: nothing was stored */
};

enum wire_form_phase {
    FORM_NONE = 0,
    FORM_EMPTY = 1,
    FORM_PROPOSE = 2,
    FORM_SYNCED = 3,
    FORM_DECIDED = 4,
    FORM_MEMBER = 5
};

struct wire_form {
    enum wire_form_phase phase;
    uint64_t list_hash;
    struct wire_member self;
    const struct wire_ring *ring; /* may be NULL */
    uint32_t replicas;
    uint32_t level; /* the highest that the sender knows */
};

struct wire_profile {
    uint32_t number;
    struct wire_member member;
    struct slice software;
    bool candidate; /* as in wire_hello */
    struct slice extra;
};

struct wire_rumour {
    struct wire_id id;
    uint64_t boot;
    uint32_t refutation;
    enum wire_member_state state;
    struct wire_id by;                  /* SUSPECT: the node that suspects it; else zero */
    const struct wire_profile *profile; /* may be NULL; its member has the rumour's id */
    struct wire_load load;
};

enum wire_gossip_kind {
    GOSSIP_NONE = 0,
    GOSSIP_PING = 1,
    GOSSIP_ACK = 2,
    GOSSIP_PING_REQUEST = 3,
    GOSSIP_NACK = 4,
    GOSSIP_SYNC = 5,
    GOSSIP_SYNC_REPLY = 6,
    GOSSIP_RUMOURS = 7
};

struct wire_gossip {
    enum wire_gossip_kind kind;
    uint64_t number;
    struct wire_id target; /* PING_REQUEST; else zero */
    uint64_t digest;
    uint64_t wall_ms; /* ACK: the sender's wall clock; 0: not given */
    struct wire_load load;
    const struct wire_rumour *rumours; /* at most LIMIT_RUMOURS_MAX */
    size_t n_rumours;
};

/* Orders the attempts of the register: by counter, then node, then boot. */
struct wire_ballot {
    uint64_t counter; /* 0: none */
    struct wire_id node;
    uint64_t attempt;
};

/* Body of all four register messages; peer.proto says which message uses which field. */
struct wire_register {
    struct wire_ballot ballot;
    struct wire_ballot known;    /* PREPARE */
    struct wire_ballot promised; /* replies: the higher ballot that caused a refusal */
    struct wire_ballot accepted; /* PREPARE_REPLY */
    struct slice ring;           /* PREPARE_REPLY, ACCEPT: packed and unchecked; or empty */
    size_t n_before;             /* at most LIMIT_VOTERS_MAX */
    struct wire_id before[LIMIT_VOTERS_MAX];
};

/* A newer ring, encoded as a difference from an older one that the receiver has. */
struct wire_ring_patch {
    uint64_t from, from_hash;
    struct slice bytes;
};

enum wire_fill_step {
    FILL_NONE = 0, /* never in a message */
    FILL_FLOORS = 1,
    FILL_SEAL = 2
};

enum wire_fill_phase {
    FILL_PHASE_NONE = 0, /* never in a message */
    FILL_COPYING = 1,
    FILL_CAUGHT_UP = 2,
    FILL_SEALED = 3,
    FILL_READY = 4,
    FILL_STUCK = 5
};

struct wire_filling {
    uint64_t incarnation;
    enum wire_fill_phase phase;
};

enum wire_purge_step {
    PURGE_NONE = 0, /* never in a message */
    PURGE_OPEN = 1,
    PURGE_LIST = 2,
    PURGE_FREEZE = 3,
    PURGE_CLOSE = 4
};

/* One record that the sender of a PULL already holds. On the wire three numbers, in this order. */
struct wire_known {
    uint64_t key_hash; /* merge_key_hash */
    struct version version;
};

/* A request that is handed to the leader of its partition. A write is never sent twice. */
struct wire_lead {
    struct key key;
    struct slice value;
    struct wire_update update;
    struct wire_attempt attempt;
    uint64_t until; /* as in wire_request */
    enum wire_level level;
};

/* The leader's answer for the client. An error in the envelope means instead that the node has not
 * begun the request, and that another may be asked. */
struct wire_lead_reply {
    struct wire_error error;
    struct wire_update_result result; /* GET: `existed` says that the key was found */
};

struct wire_peer {
    enum wire_peer_type type;
    uint64_t id;
    uint32_t deadline_ms;
    uint64_t hlc;
    uint64_t ring_epoch;
    struct wire_replica replica;
    int error; /* positive err number, 0 = none; replies only */
    /* GET: the asking leader's term; 0: a plain read. PROMISE and its granting reply: the term.
     * GET_REPLY, PUT_REPLY, PROMISE_REPLY with ERR_TERM: the lowest term that the slot serves.
     * Otherwise 0. */
    uint64_t term;
    union {
        struct wire_hello hello; /* PEER_HELLO and PEER_HELLO_REPLY */
        struct {
            struct key key;
            bool brief; /* answer without the value */
        } get;
        struct {
            enum wire_found found;
            struct state state;       /* FOUND_BRIEF: value empty */
            struct purge_floor floor; /* its moment is sent with FOUND_ABSENT only */
        } get_reply;
        struct {
            struct key key;
            struct state state;
            bool first_hand;
            uint32_t source; /* write-back: 1 + the slot that holds it; 0: none is named */
            bool needed;     /* write-back: a get fails without it, so it may use reserved space */
        } put;
        struct {
            enum wire_outcome outcome;
            struct version version;
            uint64_t missing_bytes; /* ERR_NO_SPACE: bytes that must be freed; 0: not known */
        } put_reply;
        struct {
            struct slice cursor; /* a store key, or empty */
            uint32_t page_bytes;
            uint32_t bucket; /* the one that the sender wants */
            bool is_range;   /* else the page holds all buckets, and the fields below are zero */
            bool brief;      /* answer without values */
            uint32_t limit;  /* of records; 0: LIMIT_SCAN_PAGE_RECORDS */
            struct range range;
        } scan;
        struct {
            const struct wire_record *records;
            size_t n_records;
            struct slice cursor; /* last store key looked at; empty: done */
            struct purge_floor floor;
            bool is_range; /* it answers a range, and so has the quicker form of wire_page.c */
        } scan_reply;
        const struct wire_form *form;
        const struct wire_gossip *gossip;
        struct {
            uint32_t slot;
            uint64_t digest;
            uint32_t bits;
            const uint32_t *arcs; /* ascending; at most LIMIT_COMPARE_ARCS */
            size_t n_arcs;
            uint64_t salt;
            struct purge_floor closed;
            uint64_t filling; /* the asker's incarnation, if it is being filled */
        } compare;
        struct {
            uint64_t digest;
            bool later;            /* no parts: ask again */
            const uint32_t *parts; /* pairs of them; at most LIMIT_COMPARE_PARTS */
            size_t n_parts;
            struct purge_floor closed;
            struct promise promise; /* to a slot that is being filled */
        } compare_reply;
        struct {
            uint32_t slot;
            uint32_t quiet_ms;
            const uint32_t *leaves; /* ascending; at most LIMIT_PULL_LEAVES */
            size_t n_leaves;
            struct slice after, until;      /* store keys, or empty */
            const struct wire_known *known; /* at most LIMIT_PULL_KNOWN */
            size_t n_known;
            uint64_t filling;   /* as in compare */
            uint32_t bytes_max; /* of records, but at least one is sent; 0: a full reply */
            bool deletions;     /* send only tombstones and hollow records */
        } pull;
        struct {
            const struct wire_record *records;
            size_t n_records;
            struct slice cursor; /* last store key looked at; empty: done */
            bool young, damaged;
            uint32_t client_ms;
        } pull_reply;
        struct {
            enum wire_purge_step step;
            struct purge_floor floor;
            const uint32_t *leaves; /* ascending; at most LIMIT_PULL_LEAVES */
            size_t n_leaves;
        } purge;
        struct {
            uint64_t entered;
            const uint64_t *digests; /* at most LIMIT_PURGE_DIGESTS */
            size_t n_digests;
        } purge_reply;
        uint64_t ring_ask_hash;             /* of the packed ring that the asker has; 0: none */
        const struct wire_ring *ring_reply; /* NULL: there is an error */
        struct wire_ring_patch ring_patch;
        const struct wire_register *reg; /* PEER_REGISTER_...; never NULL when unpacked */
        struct {
            enum wire_fill_step step;
            uint64_t incarnation; /* the asker's */
        } fill;
        struct {
            struct purge_floor opened, closed;
            bool sealed;
        } fill_reply;
        struct {
            const struct wire_filling *fillings; /* at most LIMIT_FILLINGS_MAX */
            size_t n_fillings;
        } report;
        uint64_t promise_reply_high; /* as in struct promise */
        struct wire_lead lead;
        struct wire_lead_reply lead_reply;
        uint32_t report_reply_seal_ms;
        uint32_t mark_level; /* PEER_MARK and PEER_MARK_REPLY */
        struct wire_position position;
    } u;
};

int wire_peer_pack(const struct wire_peer *msg, struct buf *out);
/* 0, -ERR_BAD_REQUEST, -ERR_NO_MEMORY, or -ERR_LEVEL: a ring in it is invalid for this version and
 * has a higher level than ours. A message of a later version yields PEER_NONE: ignore it. */
int wire_peer_unpack(struct slice body, struct arena *arena, struct wire_peer *ret);

/* The ring alone, for the disk. Pack appends the bare message (no frame header). */
int wire_ring_pack(const struct wire_ring *ring, struct buf *out);
int wire_ring_unpack(struct slice bytes, struct arena *arena, struct wire_ring *ret);

#endif
