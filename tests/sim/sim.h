/* sim: a cluster in one process, in virtual time, from one seed. README.md explains the model.
 *
 *   main     seeds, options, summary            client   requests, answers, histories
 *   world    time, dispatch, the run's phases   check    what must hold
 *   heap     events by time                     fault    what goes wrong, and heals
 *   node     the real workers and their edge    net      links between nodes
 *   rings    what was decided; slots move       stages   what was seen of those
 *   orders   jobs are paused, cancelled         ambush   faults at a stage of those
 *   members  nodes join, and leave for good     linear   values of a key come and go once
 *   expiry   moments and buckets                verdict  what nodes are told of their clocks
 *   scans    sort keys, and scanners (scans.h)  strong   a strong bucket (strong.h)
 *   copies   a disk goes back to an earlier state   txn      transactions (txn.h)
 *   parts    buckets with partitions of their own (parts.h)       feed     readers (feed.h)
 *   queries  queries and indexes (queries.h)        rests    keys rest, and disks refuse them
 *   balance  balances by load, beside any mode or as a story on twelve nodes
 *   cutover  the strong bucket is switched to a copy, while nodes are cut off
 *   healing  two of five nodes die, and the cluster heals itself
 *   salvage  no wipe destroys what only a replaced slot has
 *   majority drops and opens at level 6             week     one node is dead for seven days
 *   background   the time of background work, of which none may starve
 *   disk     store_mem behind delays, and a shadow of what is durable
 *
 * Everything that happens is an item on one heap, ordered by (time, sequence number); everything
 * random comes from one generator. So the seed is the run. Times are microseconds since its start.
 */
#ifndef QUOIT_SIM_H
#define QUOIT_SIM_H

#include "server/base/prng.h"
#include "server/core/ring/floor_facts.h"
#include "server/core/ring/ring.h"
#include "server/core/seam/worker.h"
#include "server/core/value/clock.h"
#include "storage/model/store_mem.h"
#include "tests/sim/heap.h"

#define SIM_NODES_MAX 12u
#define SIM_WORKERS_MAX 3u
#define SIM_CLIENTS_MAX 6u
#define SIM_CLIENT_SCANS SIM_CLIENTS_MAX         /* one more client sends all that scanners ask */
#define SIM_CLIENT_STRONG (SIM_CLIENTS_MAX + 1)  /* and one all requests for strong keys */
#define SIM_CLIENT_FEED (SIM_CLIENTS_MAX + 2)    /* and one those of the readers of feeds */
#define SIM_CLIENT_QUERIES (SIM_CLIENTS_MAX + 3) /* and one the pages of queries */
#define SIM_DEPTH_MAX 4u                         /* requests of one client under way */
#define SIM_KEYS_MAX 48u
#define SIM_PLAIN_KEYS_MAX 8u /* in runs without scans */
#define SIM_PAGE_MAX 16u      /* records in one read of a store */
/* The buckets beside the default one, in runs with expiry, scans or strong keys. With
 * --partitions these numbers stand for ids: parts_bucket. With --txn the first two are strong, and
 * the second has no time to live and lies on the shared ring. */
#define SIM_BUCKET_DOOMED 2u
#define SIM_BUCKET_SESSIONS 3u
#define SIM_BUCKET_STRONG 4u
#define SIM_BUCKET_PLAIN 5u /* only with --partitions */
#define SIM_PARTITIONS 64u  /* of the shared ring */
#define SIM_ROWS_MAX 192u   /* those, and the partitions of buckets */
#define SIM_VALUE_MAX 600u
#define SIM_NEVER UINT64_MAX
/* The cluster's clocks start here; the year does not matter. */
#define WALL_BASE_MS 1700000000000ull
/* --clock-trust in runs with expiry. */
#define SIM_TRUST_MS 2000u
#define SIM_SESSION_TTL_MS 900u
/* Time in which a ring reaches all nodes when nothing goes wrong. */
#define SIM_SPREAD_US (100 * MS)
/* By then all nodes of a run without faults serve. */
#define SIM_STARTED_US (4 * SECOND)
#define FILL_TURNS_MAX 48u
#define SIM_RINGS_MAX 512u

#define MS 1000ull
#define SECOND (1000ull * MS)

/* What can go wrong. Each run draws a subset, so that faults do not drown each other. */
#define FAULT_TABLE(X)                                                                             \
    X(CRASH, "crash and restart")                                                                  \
    X(STOP, "orderly stop and restart")                                                            \
    X(LINK, "link broken, in-flight messages lost")                                                \
    X(PARTITION, "partition, both ways")                                                           \
    X(ONE_WAY, "partition, one way")                                                               \
    X(LOSS, "messages lost")                                                                       \
    X(DUPLICATE, "messages repeated")                                                              \
    X(REORDER, "messages overtake each other")                                                     \
    X(SLOW_NODE, "slow node")                                                                      \
    X(PAUSE, "paused node")                                                                        \
    X(SLOW_DISK, "slow syncs")                                                                     \
    X(SLOW_READ, "slow reads")                                                                     \
    X(ROT, "records that fail their checksum")                                                     \
    X(FULL, "full disk")                                                                           \
    X(SKEW, "clocks apart within the guard")                                                       \
    X(BAD_CLOCK, "clocks apart beyond the guard, jumps")                                           \
    X(RING, "new rings, known to some workers first")                                              \
    X(MOVE, "slots that change hands")                                                             \
    X(AMBUSH, "strikes at a slot just as it reaches a stage")                                      \
    X(LOST, "disks lost for good")                                                                 \
    X(MEMBERS, "nodes that join, and leave for good")                                              \
    X(RUMOUR, "wrong rumours of who is there")                                                     \
    X(GONE, "clients that hang up")                                                                \
    X(TIGHT, "room for few requests")                                                              \
    X(MISROUTE, "requests through the wrong worker's link")

enum fault {
#define FAULT_ENUM(name, text) FAULT_##name,
    FAULT_TABLE(FAULT_ENUM)
#undef FAULT_ENUM
    N_FAULTS
};

/* What a run has seen; summed over runs. */
enum cover {
    COVER_ACKED,
    COVER_UNKNOWN,
    COVER_REFUSED,
    COVER_NO_QUORUM,
    COVER_DEADLINE,
    COVER_NO_SPACE,
    COVER_CLOCK,
    COVER_OVERLOADED,
    COVER_FOUND,
    COVER_NOT_FOUND,
    COVER_SCANNED,
    COVER_GATED,
    COVER_BATCH_READ,
    COVER_BATCH_SENT,
    COVER_BATCH_FULL,
    COVER_BATCH_WIDE,
    COVER_RUN_OF_MESSAGES,
    COVER_RUN_OF_COMPLETIONS,
    COVER_HANDED_OVER,
    COVER_SHARED,
    COVER_LOST_UNSYNCED,
    COVER_HEALED,
    COVER_LOADED,
    COVER_PURGED,
    COVER_BELOW_FLOOR,
    COVER_ABSENT_BELOW,
    COVER_DROPPED,
    COVER_MOVE, /* as enum wire_step_kind */
    COVER_REPLACE,
    COVER_GROW,
    COVER_FINISHED,
    COVER_GIVEN_UP,
    COVER_PAUSED, /* jobs */
    COVER_CANCELLED,
    COVER_REPLACED,
    COVER_LOST_DISK,
    COVER_JOINED,
    COVER_LEFT,
    COVER_TIDY,
    COVER_EXPIRED, /* from here on only in runs with expiry */
    COVER_EXPIRING,
    COVER_HOLLOW_COPIED,
    COVER_JUDGED_OFF,
    COVER_UNJUDGED,
    COVER_MISLED,
    COVER_BUCKET_DROPPED,
    COVER_AWAY,
    COVER_PAGE, /* from here on only in runs with scans */
    COVER_EMPTY_PAGE,
    COVER_AFTER,
    COVER_UNHEARD,
    COVER_BRIEF,
    COVER_LONG_SCAN,
    COVER_SETTLED_SCAN,
    COVER_RANGE_DELETED,
    COVER_SPARED,
    COVER_STAMPED,
    COVER_RAISED,
    COVER_LATE,
    COVER_STRONG_WROTE, /* from here on only in runs with strong keys */
    COVER_STRONG_CONFLICT,
    COVER_STRONG_NO_SUM,
    COVER_STRONG_SCANNED,
    COVER_STRONG_REFUSED,
    COVER_STRONG_UNKNOWN,
    COVER_STRONG_RESOLVED,
    COVER_STRONG_MARK,
    COVER_STRONG_TERM,
    COVER_STRONG_OUTDATED,
    COVER_STRONG_RESTAMPED,
    COVER_STRONG_REPAIRED,
    COVER_STRONG_BATCH_WRITE,
    COVER_STRONG_BATCH_LOOK,
    COVER_STRONG_ITEMS,
    COVER_STRONG_STRUCK,
    COVER_STRONG_PURGED,
    COVER_COPY_ON_DISK, /* from here on only in runs with copies */
    COVER_COPY_ASKED,
    COVER_COPY_EARLIER,
    COVER_COPY_MEMORY,
    COVER_COPY_UNSEEN,
    COVER_TXN_DONE, /* from here on only in runs with transactions */
    COVER_TXN_READ,
    COVER_TXN_REFUSED,
    COVER_TXN_DONE_BEFORE,
    COVER_TXN_NOT_DONE,
    COVER_TXN_FORGOTTEN,
    COVER_TXN_FORWARDED,
    COVER_TXN_LINGERED,
    COVER_TXN_HELD,
    COVER_TXN_BARRED,
    COVER_TXN_VOID,
    COVER_TXN_TIDY,
    COVER_PINNED, /* from here on only in runs with --partitions */
    COVER_TAGGED,
    COVER_ORDER_REFUSED,
    COVER_KEY_DROPPED,
    COVER_KEY_OPENED,
    COVER_ROW_FILLED,
    COVER_ROW_WIPED,
    COVER_ROW_PURGED,
    COVER_ROW_TIDY,
    COVER_PIN_KEPT,
    COVER_VOID,
    COVER_CLOSED,
    COVER_SPLIT,
    COVER_MERGED,
    COVER_BORN_AWAY,
    COVER_CUT_GIVEN_UP,
    COVER_CUT_SKIPPED,
    COVER_ROW_REUSED,
    COVER_HALF_DROPPED,
    COVER_INHERITED,
    COVER_LATE_PULL,
    COVER_BOUND, /* these two only with scans */
    COVER_BOUND_REVERSE,
    COVER_FEED_CAUGHT_UP, /* from here on only in runs with --feed */
    COVER_FEED_FOLLOWED,
    COVER_FEED_RISEN,
    COVER_FEED_LOST,
    COVER_FEED_RESUMED,
    COVER_FEED_CRASHED,
    COVER_FEED_NAP,
    COVER_FEED_READY,
    COVER_FEED_ONCE,
    COVER_FEED_TOO_OLD,
    COVER_FEED_TIMELESS,
    COVER_FEED_OTHER,
    COVER_FEED_ON,
    COVER_FEED_EQUAL,
    COVER_FEED_PURGED,
    COVER_FEED_QUIET, /* these two are sure to happen only with --partitions */
    COVER_FEED_DROP,
    COVER_QUERY_ROW, /* from here on only in runs with --queries */
    COVER_QUERY_FOLD,
    COVER_QUERY_TOP,
    COVER_QUERY_LONG,
    COVER_QUERY_PRUNED,
    COVER_QUERY_SCREENED,
    COVER_QUERY_EXACT,
    COVER_QUERY_DIFFERS,
    COVER_QUERY_SIFTED,
    COVER_QUERY_LOOKED_UP,
    COVER_INDEX_DROPPED,
    COVER_INDEX_REBUILT,
    COVER_INDEX_CLEANED,
    COVER_INDEX_COMPLETE,
    COVER_STORY_ENTRY,
    COVER_STORY_TOKEN,
    COVER_QUERY_STRONG, /* these two only with strong keys */
    COVER_STORY_UNCHOSEN,
    COVER_BALANCE_PRIMARY, /* these two only in runs with --balance */
    COVER_BALANCE_MOVE,
    COVER_DROP_EARLY, /* only in runs with --majority */
    COVER_HOME,       /* only in runs with --homes */
    COVER_BACKUP,     /* these two only in runs with --barrier */
    COVER_BACKUP_WITHOUT,
    COVER_CUTOVER_EARLY,    /* only in runs with --cutover */
    COVER_TIMELINE_ADVANCE, /* these four only in runs with --timelines and --feed */
    COVER_TIMELINE_USED,
    COVER_TIMELINE_FALLBACK,
    COVER_TIMELINE_OUTAGE,
    COVER_FAR_ROOT, /* these three only in runs with --regions */
    COVER_FAR_PAGE,
    COVER_FAR_CUT,
    COVER_SALVAGE_OFFERED, /* these two only in runs with --salvage */
    COVER_SALVAGE_SAVED,
    COVER_TRACE, /* + enum trace_type */
    N_COVERS = COVER_TRACE + TRACE_NO_ROOM + 1
};

struct stats {
    uint64_t faults[N_FAULTS], covers[N_COVERS];
    uint64_t n_items, n_messages, n_requests;
    uint64_t turns[FILL_TURNS_MAX]; /* of a slot that is filled, from one stage to another */
};

/* ---- what happens ------------------------------------------------------------------------- */

enum item_type {
    ITEM_NONE,
    /* of a node's process: dropped if it has been restarted since, held while it is paused */
    ITEM_TICK,
    ITEM_MAIL,    /* a = sending worker, b = when it was sent, monotonic ms; bytes */
    ITEM_MESSAGE, /* a = link id, b = sending node << 8 | 1 if it is a request; bytes */
    ITEM_NODE_UP, /* a = node */
    ITEM_NODE_DOWN,
    ITEM_NODE_SEEN, /* a = node, b = enum wire_member_state */
    ITEM_NODE_FULL, /* a = node; b: bit 0 whether it is, bit 1 whether its clock is off */
    ITEM_PERMIT,    /* a = until when slots may be sealed, monotonic ms */
    ITEM_RING,      /* a = index in world.rings */
    ITEM_READ,      /* read */
    ITEM_GOT,       /* read */
    ITEM_SYNC,      /* a = lsn */
    ITEM_REAP,
    ITEM_REFUSED,  /* submit failed: a = cookie, b = error */
    ITEM_REQUEST,  /* a = call; bytes */
    ITEM_LOOK,     /* control judges the wall clock */
    ITEM_VERDICT,  /* a = offset, b = see verdict.c */
    ITEM_LINEAGE,  /* control's timer for the rollback state: see copies.c */
    ITEM_ASK,      /* a = the witness that is dialled */
    ITEM_POSITION, /* a = count, b = link id << 8 | sending node */
    ITEM_STOPPED,  /* look whether it has become idle */
    /* of the rest of the world */
    ITEM_START,    /* node */
    ITEM_CONNECT,  /* node -> a */
    ITEM_TIMEOUT,  /* link node -> a with id b: break if still blocked or paused */
    ITEM_ANSWER,   /* a = call; bytes */
    ITEM_CLOSED,   /* a = call: its connection broke */
    ITEM_LATE,     /* a = call: must have been answered */
    ITEM_CLIENT,   /* a = client */
    ITEM_PUBLISH,  /* node learns of ring a */
    ITEM_DRIVE,    /* steps begin and end */
    ITEM_HEARD,    /* the driver hears: a = incarnation, b = enum wire_fill_phase */
    ITEM_AMBUSH,   /* see ambush.c */
    ITEM_MISLEAD,  /* all clocks are off by a milliseconds */
    ITEM_DROP,     /* a bucket is dropped */
    ITEM_FAULT,    /* a = enum fault, b = 0 begin, 1 end; node: which, at the end */
    ITEM_SCANNER,  /* a = scanner */
    ITEM_OVERDUE,  /* a = key */
    ITEM_TASK,     /* clients of strong keys begin tasks */
    ITEM_ATTEMPT,  /* a = task */
    ITEM_STRIKE,   /* node: see strong_ambush.c */
    ITEM_OPERATOR, /* gives an order for partitions */
    ITEM_CUT,      /* partitions are split or merged: see parts_cuts.c */
    ITEM_REACH,    /* members are asked whether they have the ring that rows wait for */
    ITEM_PAUSE,    /* a bucket is paused or resumed: see feed_pause.c */
    ITEM_READER,   /* a = reader */
    ITEM_FEED,     /* a = key: the feed of its bucket is turned on or off */
    ITEM_QUERIER,  /* a = querier */
    ITEM_BALANCE,  /* see balance.c */
    ITEM_INDEXER,  /* an index is created, dropped or rebuilt */
    ITEM_CUTOVER,  /* see cutover.c */
    ITEM_BACKUP    /* a = backup */
};

/* ---- nodes ------------------------------------------------------------------------------- */

/* What of a write a node's store must know; kept beside the store, by the plain rules of versions.
 */
struct shadow {
    struct version current[SIM_KEYS_MAX], durable[SIM_KEYS_MAX];
    struct shadow_op {
        uint64_t lsn;
        uint64_t keys;          /* a bit for each */
        struct version version; /* none: they are wiped */
    } * ops;                    /* not durable yet, in LSN order */
    size_t n_ops, cap_ops;
};

/* The highest fact under which a node has answered: see parts_slots.c. */
struct legacy {
    struct purge_floor opened;
    struct promise promise;
    uint32_t number; /* of a row: floor_fact_number */
};

struct disk {
    struct store *store;
    struct shadow shadow;
    bool syncing, near_full, full;
    bool rotten[SIM_KEYS_MAX]; /* the record of this key is corrupt */
    struct lost {              /* what was durable, until the record went bad and was healed */
        struct version version;
        uint64_t healed_us;
    } lost[SIM_KEYS_MAX];
    uint64_t purged[SIM_KEYS_MAX]; /* floor up to which tombstones may be gone */
    uint64_t sync_us, read_us;     /* extra delay at most */
    uint64_t refuses_us;           /* it takes nothing until then */
    struct legacy owed[SIM_KEYS_MAX], owed_of_row[SIM_ROWS_MAX];
    uint64_t fetched_lsn[SIM_KEYS_MAX]; /* of the last record that repair or a fill has brought */
};

struct node {
    uint32_t index;
    struct wire_id id;
    char name[8];
    bool alive, stopping;
    uint32_t generation;
    uint64_t boot;
    uint32_t n_workers;
    struct worker *workers[SIM_WORKERS_MAX];
    uint64_t tick_us[SIM_WORKERS_MAX];
    uint64_t owed_us[SIM_WORKERS_MAX]; /* when the last step of a batch comes; 0: none is owed */
    uint64_t mail_us[SIM_WORKERS_MAX + 1][SIM_WORKERS_MAX]; /* last arrival; [0]: of control */
    bool reaping[SIM_WORKERS_MAX];
    struct class_seen {            /* a class of background work */
        uint64_t used_us, used_ms; /* its time so far, and when that last rose */
        uint64_t waits_ms;         /* its queue has not been served since; 0: it is empty */
        uint32_t n_passed;         /* ticks at which that was due in vain */
    } classes_seen[SIM_WORKERS_MAX][WORK_CLASSES];
    uint64_t started_us, paused_us, slow_us;
    uint64_t disturbed_us;             /* when something last excused late answers */
    uint64_t wall_most_ms;             /* highest seen by this process */
    uint64_t stamp_most, stamp_before; /* highest hlc stamped; and by earlier processes */
    bool set_back;                     /* the clock, since this process or the one before began */
    int64_t skew_ms;
    int32_t drift_ppm;
    struct verdicts { /* of this process: verdict.c */
        uint64_t told, told_offset, behind_most_ms;
        bool is_agreed[SIM_WORKERS_MAX];
        int64_t error_ms[SIM_WORKERS_MAX]; /* of the time that a worker was last told to be right */
    } verdicts;
    uint32_t ring;                 /* newest known: index in world.rings */
    _Atomic uint64_t voted_epoch;  /* as in worker_config */
    _Atomic bool awaits_witnesses; /* likewise */
    struct stage {                 /* of the slots that it fills, as last seen */
        uint64_t incarnation;
        uint8_t stage;
    } stages[SIM_WORKERS_MAX][SIM_ROWS_MAX];
    struct disk disk;
};

struct link {
    bool up, connecting;
    uint64_t id;
    uint64_t latency_us;
    uint64_t arrival_us[2][SIM_WORKERS_MAX][SIM_WORKERS_MAX]; /* last; [1]: of answers */
    uint64_t sent_us[2][SIM_WORKERS_MAX][SIM_WORKERS_MAX];    /* likewise */
    struct item *held[2];                                     /* sent into a partition */
    size_t n_held[2];
};

/* ---- clients and their histories --------------------------------------------------------- */

enum call_status {
    CALL_PENDING,
    CALL_DONE,
    CALL_REFUSED,
    CALL_UNKNOWN
};

struct call {
    enum wire_op op;
    enum wire_level level;
    enum call_status status;
    uint32_t client, node, key;
    uint32_t generation; /* of the node */
    uint64_t start_us, deadline_us;
    uint64_t until;        /* write: it is to get no version above this hlc; 0: any */
    uint64_t stamp;        /* delete: versions above this hlc stay; 0: an ordinary one */
    uint32_t scanner;      /* 1 + the scanner that waits for it; 0: none */
    uint32_t task;         /* 1 + the task of which it is an attempt; 0: none */
    uint32_t reader;       /* 1 + the reader of a feed that waits for it; 0: none */
    uint32_t backup;       /* 1 + the backup that waits for it; 0: none */
    uint32_t querier;      /* 1 + the querier that waits for it; 0: none */
    uint32_t kind;         /* put: of its value (queries_values.h) */
    uint64_t late_us;      /* it reaches its node this much later than others */
    struct version floor;  /* newest version known to be at a quorum when it started */
    struct wire_life life; /* put */
    uint64_t judged_ms;    /* read: the time that its node may go by, as it answers; 0: none */
    uint32_t n_stored;     /* stores that took its value */
    uint32_t partition;    /* scan */
    uint32_t span;         /* write: its place in linear.spans, once it was seen */
    uint32_t era;          /* of its key when it started: see parts.h */
    uint32_t stored_era;   /* put: the even era of the area that it is stored in */
    uint8_t type;          /* put: enum value_type */
    bool is_stored;        /* put: some store was asked to keep it */
    bool whole;            /* scan: one page for the partition */
    bool must_succeed;
};

struct client {
    uint64_t hlc;
    bool echoes, active;
    uint32_t n_open, depth;
    uint64_t pause_us;
};

/* A write, as some store was asked to keep it. */
struct written {
    struct version version;
    uint32_t key;
    bool deleted;
    bool is_kept;   /* lww: a disk has taken it as the key's newest record */
    uint64_t value; /* the call that wrote it, 0 for a deletion */
    uint64_t expires_ms;
    uint64_t since_us;     /* when the first store was asked */
    uint64_t stamp;        /* state_stamp */
    uint32_t nodes;        /* a bit for each that was asked (strong) or has synced it (feeds) */
    struct version intent; /* its origin, if it is one */
};

struct history {
    struct call *calls;
    size_t n_calls, cap_calls;
    struct written *written; /* open addressing by version and key */
    size_t n_written, cap_written;
    struct version floor[SIM_KEYS_MAX];     /* newest acknowledged or read at quorum */
    struct version tombstone[SIM_KEYS_MAX]; /* newest written */
    uint64_t expired_ms; /* the highest moment of a floor by which a disk has purged */
};

/* When a write was seen, see linear.c. */
struct sighting {
    uint32_t key, number;
    uint64_t known_us, asked_us;
    bool blind; /* it has a stamp that was given blindly */
};

/* A version of a deletion, and who has sent it. */
struct tombstone {
    uint32_t key, span;
    struct version version;
};

struct linear {
    struct sighting *spans; /* from 1 on */
    size_t n_spans, cap_spans;
    struct tombstone *tombstones;
    size_t n_tombstones, cap_tombstones;
    uint64_t *blind; /* stamps */
    size_t n_blind, cap_blind;
    uint32_t first[SIM_KEYS_MAX]; /* the spans of what no write has changed yet */
};

/* ---- the world --------------------------------------------------------------------------- */

/* What the driver was told of a step that has begun. */
struct heard {
    uint64_t incarnation;
    uint8_t phase;
};

/* Who has answered for a slot. */
struct tenure {
    uint32_t fence;
    uint64_t incarnation; /* the newest that has answered under this fence */
};

/* Those who had a key in a slot, and were replaced. */
struct former {
    uint32_t nodes;       /* a bit for each */
    struct version known; /* to those of them that have forgotten */
};

struct sim_options {
    uint64_t seed;
    uint32_t n_nodes; /* 0 = drawn */
    bool trace;
    bool purge;      /* tombstones go in every run, not only in some */
    bool moves;      /* the same of slots that change hands */
    bool expiry;     /* records expire, buckets are dropped, and clocks are judged */
    bool scans;      /* keys have sort keys, and ranges of them are read and deleted */
    bool strong;     /* some keys lie in a strong bucket */
    bool copies;     /* the same, and a node's disk goes back to an earlier state */
    bool txn;        /* as strong, with transactions */
    bool partitions; /* most keys lie in buckets with partitions of their own */
    bool feed;       /* buckets have feeds, and readers keep copies */
    bool queries;    /* values have fields, and buckets have indexes and are queried */
    bool ordered;    /* with queries: global indexes have an order */
    bool timelines;  /* with either: they advance with a majority, and nodes stay down for long */
    bool balance;    /* balances by load change primaries and move slots */
    bool skew;       /* the run begins with the story of a skewed cluster */
    bool healing;    /* the run is the story of two nodes that die */
    bool salvage;    /* as moves and purge, at level 7: old copies are salvaged */
    bool cutover;    /* as strong, and that bucket is switched to a copy and back */
    bool barrier;    /* as majority and txn, with backups under commit barriers */
    bool homes;      /* as majority and txn: transactions are decided in homes */
    bool majority;   /* as partitions, at level 6 */
    bool patches;    /* as majority and strong: updates are patches of documents */
    bool trash;      /* as majority: drops go into the trash, and are undone */
    bool regions;    /* nodes lie in three distant regions */
    bool busy;       /* clients leave no time for background work */
    bool week;       /* as majority and feed: the story of a node that is dead for a week */
};

/* See rests.c. */
struct rests {
    bool is_on;
    uint32_t jamming; /* per mille of the requests just before a rest: they begin a jam */
    struct rest {
        uint64_t until_us, next_us;
        uint32_t jammed;    /* a bit for each node whose disk refuses the key */
        uint64_t jammed_us; /* until this time */
        bool is_staged;     /* by a story, so also when all is healed */
    } keys[SIM_KEYS_MAX];
};

struct world {
    struct sim_options options;
    struct prng prng;
    uint64_t now_us, hash;
    uint64_t spin_us, spin_items; /* some moment, and how much had happened by then */
    struct heap heap;
    struct stats stats;

    uint32_t n_nodes, replicas, n_clients, n_keys;
    uint64_t sync_us;      /* a healthy disk's sync takes this at most */
    uint32_t purge_age_ms; /* 0: tombstones stay */
    uint32_t compare_ms;   /* 0: replicas do not compare what they hold */
    struct node nodes[SIM_NODES_MAX];
    struct link links[SIM_NODES_MAX][SIM_NODES_MAX]; /* [from][to] */
    bool blocked[SIM_NODES_MAX][SIM_NODES_MAX];      /* bytes from -> to do not pass */
    uint64_t link_ids;
    struct ring *rings[SIM_RINGS_MAX]; /* decided */
    uint32_t n_rings;
    bool moves;      /* slots change hands */
    bool was_silent; /* a node, for longer than a sealed slot is waited for */
    struct heard heard[SIM_ROWS_MAX];
    struct tenure tenures[SIM_ROWS_MAX][LIMIT_SLOTS_MAX];
    struct former formers[SIM_KEYS_MAX][LIMIT_SLOTS_MAX];
    struct client clients[SIM_CLIENT_QUERIES + 1];
    struct scans *scans;       /* NULL in other runs */
    struct strong_run *strong; /* the same */
    struct backups *backups;   /* the same */
    struct copies *copies;     /* the same */
    struct txn_run *txn;       /* the same */
    struct parts *parts;       /* the same */
    struct feed_run *feed;     /* the same */
    struct queries *queries;   /* the same */
    struct cutover *cutover;   /* the same */
    struct rests rests;
    struct version excused[SIM_KEYS_MAX]; /* the newest that was saved to a file, or destroyed */
    struct version counted[SIM_KEYS_MAX]; /* the newest that reached more than a joining slot */
    uint64_t file_full_us;                /* until then nothing can be saved to a file */
    uint32_t salts[SIM_KEYS_MAX];         /* with --skew: they put each key into its partition */
    uint32_t n_strong_keys;               /* the last of n_keys */
    bool is_calm;                         /* the run has no fault */
    bool is_dense; /* it has few faults but those of strong_ambush.c, and many tasks */
    bool is_duel;  /* it has hardly any fault but slow steps: see txn.c */
    struct history history;
    struct linear linear;
    bool one_clock;     /* all nodes have the same time */
    bool lurks;         /* the ambush is the only fault (ambush.c) */
    uint64_t misled_ms; /* by which all clocks are ahead now */
    bool has_dropped;   /* the ring that drops a bucket is decided */

    bool enabled[N_FAULTS], healed, demanding, storm;
    uint32_t loss, duplicate, reorder; /* per mille, now */
    uint64_t late_us;                  /* of the message that is being sent; 0: as any other */
    uint64_t pipeline_us;              /* when the calls being made arrive; 0: each on its own */
    bool is_single;                    /* that message is never repeated */
    bool rotten[SIM_KEYS_MAX];         /* some node has a corrupt record of the key */

    struct effects effects;
    struct arena arena;
    struct buf scratch;
    bool failed;
    char why[512];
};

/* 0 .. n - 1; true once in n; a time that is mostly short and sometimes close to most. */
uint64_t sim_below(struct world *w, uint64_t n);
bool sim_chance(struct world *w, uint32_t per_mille);
uint64_t sim_delay(struct world *w, uint64_t most);

void sim_fail(struct world *w, const char *format, ...) __attribute__((format(printf, 2, 3)));
void sim_trace(struct world *w, const char *format, ...) __attribute__((format(printf, 2, 3)));
void sim_push(struct world *w, uint64_t at_us, struct item item);

/* One run. False: something that must hold did not; why is filled. */
bool sim_run(const struct sim_options *options, struct stats *stats, uint64_t *ret_hash,
             uint64_t *ret_us, char why[512]);

void node_init(struct world *w, uint32_t index);
void node_deinit(struct world *w, struct node *n);
void node_start(struct world *w, struct node *n);
void node_crash(struct world *w, struct node *n);
void node_stop(struct world *w, struct node *n);
void node_item(struct world *w, struct node *n, struct item *item);
void node_step(struct world *w, struct node *n, uint32_t worker, struct event *in);
/* The same for events that batch_step_run takes. */
void node_step_run(struct world *w, struct node *n, uint32_t worker, struct event *events,
                   size_t n_events);
bool node_makes_batches(const struct world *w);
uint64_t node_mono_ms(const struct world *w, const struct node *n);
uint64_t node_wall_ms(const struct world *w, const struct node *n);
/* Control tells a worker something, in order. */
void node_tell(struct world *w, struct node *n, uint32_t worker, uint64_t delay_us,
               struct item item);
/* False for a worker that only passes on what the partition's owner has said. */
bool node_is_owner(const struct world *w, const struct node *n, uint32_t worker,
                   const struct wire_replica *slot);
/* As floor_fact_read, under the name that the fact had in its incarnation. */
int node_read_fact(const struct world *w, const struct node *n, struct floor_fact *fact);
void node_publish(struct world *w, struct node *n, uint32_t ring);
/* Its workers get the newest ring before anybody else. */
void node_publish_first(struct world *w, struct node *n);
/* True if it would answer a PEER_REACH for this epoch now. */
bool node_has_reached(const struct world *w, const struct node *n, uint64_t epoch);

void disk_init(struct world *w, struct node *n);
void disk_deinit(struct node *n);
/* Unless a sync is under way, or nothing waits for one. */
void disk_begin_sync(struct world *w, struct node *n);
void disk_crash(struct world *w, struct node *n, uint32_t n_workers);
void disk_submit(struct world *w, struct node *n, uint32_t worker, const struct store_op *ops,
                 size_t n_ops);
void disk_purge(struct world *w, struct node *n, uint32_t worker, const struct effect *e);
void disk_load(struct world *w, struct node *n, uint32_t worker, const struct effect *e);
void disk_wipe(struct world *w, struct node *n, uint32_t worker, const struct effect *e);
/* kept: the blob in which the effect lies, whose reference it takes over; or NULL. */
void disk_read(struct world *w, struct node *n, uint32_t worker, const struct effect *e,
               struct blob *kept);
/* Takes the node down; its disk is empty from now on. */
void disk_lose(struct world *w, struct node *n);
/* Damages the record of a key, if there is one and it is on the disk. */
bool disk_rot(struct world *w, struct node *n, uint32_t key);
/* The header of the key's record in a READY slot of the node. STATE_NONE: no slot, no record, or a
 * damaged one. */
struct state disk_stored(const struct world *w, const struct node *n, uint32_t key);
/* The store's get of the key's record under this token, without its value. */
int disk_get(const struct world *w, const struct node *n, uint32_t key, uint64_t token,
             struct state *ret);
/* The key has a new area, of which the disk has nothing. */
void disk_forget(struct node *n, uint32_t key);
void disk_item(struct world *w, struct node *n, struct item *item);
void read_free(struct read *r);
void item_free(struct item *item);

void net_init(struct world *w);
void net_deinit(struct world *w);
void net_send(struct world *w, struct node *n, uint32_t worker, const struct addr *to,
              const struct wire_peer *msg);
void net_arrive(struct world *w, struct node *n, struct item *item);
/* Connects both ways with all others that are alive, and begins to try. */
void net_node_up(struct world *w, uint32_t node);
void net_node_down(struct world *w, uint32_t node);
void net_break(struct world *w, uint32_t from, uint32_t to, uint64_t detect_us);
void net_connect(struct world *w, uint32_t from, uint32_t to);
void net_timeout(struct world *w, uint32_t from, uint32_t to, uint64_t id);
void net_watch(struct world *w, uint32_t a, uint32_t b);
void net_block(struct world *w, uint32_t from, uint32_t to, bool blocked);

void client_init(struct world *w);
void client_act(struct world *w, uint32_t index);
/* A put gets a kind of value, unless it has one. */
void client_call(struct world *w, uint32_t client, struct call call);
enum wire_level client_draw_level(struct world *w);
/* Sets the call's deadline, and whether it must succeed. */
void client_draw_deadline(struct world *w, struct call *call);
void client_answer(struct world *w, struct item *item);
void client_closed(struct world *w, uint64_t id);
void client_late(struct world *w, uint64_t id);
/* Tells the clients of a node that has gone down. */
void client_lost_node(struct world *w, uint32_t node);
struct key client_key(const struct world *w, uint32_t key, char text[16]);
int client_key_index(const struct world *w, const struct key *key);

/* The keys' partitions. */
uint32_t check_partition(const struct world *w, uint32_t key);
/* The same by an earlier ring. RING_CLOSED: the key has none there. */
uint32_t check_partition_in(const struct world *w, const struct ring *ring, uint32_t key);
/* The slots of the key by that ring; none if it has no partition there. */
void check_lookup(const struct world *w, const struct ring *ring, uint32_t key,
                  struct ring_entry *ret);
uint64_t check_token(const struct world *w, uint32_t key);
/* True if the key's bucket or its partition is dropped. */
bool check_is_dropped(const struct world *w, uint32_t key);
/* The key has a new area, in which nothing was written. */
void check_forget(struct world *w, uint32_t key);
void check_started(struct world *w, struct call *c);
void check_stored(struct world *w, uint32_t node, const struct store_op *op, bool kept);
/* A node says something to another: its clock, its stamps. */
void check_message(struct world *w, const struct node *n, const struct wire_peer *msg);
/* A worker answers, perhaps for a slot of its own. */
void check_tenure(struct world *w, const struct node *n, uint32_t worker,
                  const struct wire_peer *msg);
/* A slot is given from one node to another; a slot is replaced; a new ring is decided. */
void check_switched(struct world *w, uint32_t partition, uint32_t from, uint32_t to);
void check_replaced(struct world *w, uint32_t partition, uint32_t slot, uint32_t node);
void check_owners(struct world *w);
/* True if the node has the version durably, or it is deleted there for good. */
bool check_has(const struct world *w, uint32_t node, uint32_t key, struct version v);
/* The node forgets what it has of a key. */
void check_forgotten(struct world *w, const struct node *n, uint32_t key);
/* Checks a message that has waited in a mailbox against the number of requests dropped for it. */
void check_waited(struct world *w, const struct node *n, const struct wire_peer *msg,
                  uint64_t waited_ms, uint64_t n_dropped);
/* A node is about to answer. */
void check_reply(struct world *w, const struct node *n, uint32_t worker, uint64_t id,
                 const struct wire_response *res);
/* The client has the answer. */
void check_answer(struct world *w, uint64_t id, const struct wire_response *res);
/* Slots of the call's key that hold the version, or a newer one, durably. */
uint32_t check_holders(const struct world *w, const struct call *c, struct version v);
/* The highest purge floor that is closed somewhere, of the key's partition. */
struct purge_floor check_closed(const struct world *w, uint32_t key);
/* A client knows that the version is at a quorum. */
void check_raise_floor(struct world *w, uint32_t key, struct version v);
void check_idle(struct world *w);
void check_converged(struct world *w);
/* No node has records of partitions of which it has no slot. */
void check_tidy(struct world *w);

/* A worker says something to another, or to a sibling. */
void linear_sent(struct world *w, const struct node *n, uint32_t worker,
                 const struct wire_peer *msg);
/* A call at quorum or all has shown the write of that version, just now. value: the call that wrote
 * it; 0: a deletion. */
void linear_seen(struct world *w, const struct call *c, struct version v, uint64_t value);
/* A write was stamped anew although a silent slot might have it under its old stamp. */
void linear_blind(struct world *w, uint64_t hlc);
void linear_check(struct world *w);
void linear_free(struct world *w);

/* The write of that version, or NULL. */
const struct written *check_written(const struct world *w, struct version v, uint32_t key);

/* The call that a value names, or UINT64_MAX. */
uint64_t check_call_of_value(struct slice value);

/* Every function of expiry.c and verdict.c does nothing, and draws nothing, in other runs. Runs
 * with scans have the buckets too. */
uint32_t expiry_bucket(const struct world *w, uint32_t key);
bool expiry_is_dropped(const struct world *w, uint32_t key);
/* Adds the buckets to the first ring, and plans the run's drop. */
void expiry_init(struct world *w, struct wire_ring *first, struct arena *arena);
void expiry_drop(struct world *w);
struct wire_life expiry_draw_life(struct world *w);
void expiry_check_stored(struct world *w, const struct call *c, const struct state *state);
void expiry_check_purge(struct world *w, const struct node *n, const struct store_purge *what);
/* A node is about to answer with success. n_needed: the slots that the call's level needs. */
void expiry_check_reply(struct world *w, const struct node *n, uint32_t worker, uint64_t id,
                        uint32_t n_needed, const struct wire_response *res);
/* Whether a node that goes by the time judged_ms (0: it has none) may take a value with this moment
 * for expired, or for live. */
bool expiry_may_have_expired(const struct world *w, uint64_t judged_ms, uint64_t expires_ms);
bool expiry_may_be_live(uint64_t judged_ms, uint64_t expires_ms);
/* True if a write at or above the call's floor had expired for the node that answered it. */
bool expiry_explains_absence(const struct world *w, const struct call *c);
/* After some seconds of silence: what has expired or was dropped is on no disk. */
void expiry_check_gone(struct world *w);
/* A last story: values expire while a node is away, which returns with a full disk. */
void expiry_tell_absence(struct world *w);
void sim_run_for(struct world *w, uint64_t us);

/* Only for runs with scans. */
struct key scans_key(const struct world *w, uint32_t key);
int scans_key_index(const struct world *w, const struct key *key);
uint32_t scans_partition(const struct world *w, uint32_t key);
void scans_act(struct world *w, uint32_t index);
void scans_fill_request(const struct world *w, const struct call *c, struct wire_request *req);
/* Sends a delete whose stamp lies below what the key holds. */
void scans_delete_late(struct world *w, uint32_t key);
/* A stamp of the past, often just below what the key holds. */
uint64_t scans_draw_stamp(struct world *w, uint32_t key);

/* These do nothing, and draw nothing, in other runs. scans_choose adds expiry or purges to the
 * options of some seeds; scans_init needs the first ring. */
void scans_choose(struct world *w);
void scans_init(struct world *w);
void scans_free(struct world *w);
void scans_forget(struct world *w, uint32_t key);
void scans_note_written(struct world *w, const struct written *x);
void scans_note_stored(struct world *w, uint32_t node, uint32_t key, const struct store_op *op,
                       bool kept);
void scans_note_acked(struct world *w, const struct call *c, struct version v);
void scans_check_sent(struct world *w, const struct node *n, const struct wire_peer *msg);
/* A worker is about to answer with success. */
void scans_check_reply(struct world *w, const struct worker *worker, uint64_t id,
                       const struct wire_response *res);
/* A call has shown the value of that version. */
void scans_check_read(struct world *w, uint64_t id, uint32_t key, struct version v);
/* A call has ended. res NULL: without an answer. */
void scans_answer(struct world *w, uint64_t id, const struct wire_response *res);
/* After each key was read at all: scans must show exactly what these reads did. */
void scans_settle(struct world *w);

/* Only for runs with strong keys. */
struct key strong_key(const struct world *w, uint32_t key);
int strong_key_index(const struct world *w, const struct key *key);
uint64_t strong_ttl_ms(const struct world *w);
void strong_act(struct world *w);
void strong_attempt(struct world *w, uint64_t name);
void strong_strike(struct world *w, struct node *n);
void strong_fill_request(const struct world *w, const struct call *c, struct wire_request *req);
/* Turns the request of this call into a command of Redis, if its task is one. */
void strong_word_command(const struct world *w, uint64_t id, struct wire_request *req);
/* A disk is asked to keep the record. Returns a number that stands for its write. */
uint64_t strong_note_stored(struct world *w, uint32_t key, const struct state *state);
/* A node is about to answer. */
void strong_check_reply(struct world *w, const struct node *n, uint64_t id,
                        const struct wire_response *res);
/* A call of a task has ended. res NULL: without an answer. */
void strong_answer(struct world *w, uint64_t id, const struct wire_response *answer);

/* These do nothing, and draw nothing, in other runs. The first four are in the order of a start. */
void strong_choose(struct world *w);
void strong_draw_cluster(struct world *w);
void strong_add_bucket(struct world *w, struct wire_ring *first, struct arena *arena);
void strong_draw_keys(struct world *w);
void strong_free(struct world *w);
/* The key's history is checked, and begins anew. */
void strong_forget(struct world *w, uint32_t key);
bool strong_has(const struct world *w, uint32_t key);
/* True if a disk refuses this promise, and takes the operations that come with it. */
bool strong_refuses_fact(struct world *w, const struct store_op *op);
/* True for a message that the network must not repeat. */
bool strong_is_single(const struct wire_peer *msg);
/* The node is about to become the holder of a slot that it has filled. */
void strong_check_filled(struct world *w, uint32_t node, const struct wire_step *step);
/* How much later than others the message comes. */
uint64_t strong_delays(struct world *w, const struct wire_peer *msg);
void strong_check_sent(struct world *w, const struct node *n, uint32_t worker,
                       const struct addr *to, const struct wire_peer *msg);
/* A worker has taken a step, whose effects are in world.effects. */
void strong_check_step(struct world *w, const struct node *n, uint32_t worker,
                       const struct event *in);
/* When all is healed: reads, deletes and writes each strong key once more. */
void strong_finish(struct world *w);
void strong_check_histories(struct world *w);

/* These do nothing, and draw nothing, in runs without --txn. */
void txn_configure(const struct world *w, struct worker_config *config);
/* How much later than others the message comes. */
uint64_t txn_delays(struct world *w, const struct node *sender, const struct wire_peer *msg);
/* True if the disk refuses these operations. */
bool txn_jams(const struct world *w, const struct store_op *ops, size_t n_ops);
/* The node's disk is asked to keep a record of a strong key. */
void txn_note_stored(struct world *w, uint32_t node, uint32_t key, const struct state *state);
/* A disk is asked to keep a decision. */
void txn_note_decision(struct world *w, const struct store_op *op);

/* These do nothing, and draw nothing, in runs without --copies. */
void copies_init(struct world *w);
void copies_start(struct world *w, struct node *n);
void copies_item(struct world *w, struct node *n, struct item *item);
void copies_synced(struct world *w, struct node *n);
/* Exchanges the hellos of a link for data. False: it stays down, and a node may have ended. */
bool copies_admit(struct world *w, struct node *from, struct node *to);
void copies_link_up(struct world *w, const struct node *from, const struct node *to);
/* A node that has lost its disk keeps its id here, where a real one gets a new id. */
void copies_accept_loss(struct world *w, const struct node *n);
void copies_tell(struct world *w);
/* True while the node runs on an image of its disk. */
bool copies_is_old(const struct world *w, const struct node *n);

/* Only for runs with --cutover. */
void cutover_act(struct world *w);

/* These do nothing, and draw nothing, in other runs. */
void cutover_init(struct world *w);
/* True if it has put this ITEM_PUBLISH off. */
bool cutover_delays_ring(struct world *w, const struct item *item);
/* A node is about to answer. */
void cutover_check_reply(struct world *w, const struct node *n, uint64_t id,
                         const struct wire_response *res);
/* When all is healed: waits until the bucket is back in its place. */
void cutover_finish(struct world *w);

/* homes.c. These do nothing, and draw nothing, without --homes. */
void homes_draw_cluster(struct world *w);
struct slice homes_tags(size_t member);
void homes_form(struct world *w, struct wire_ring *first, struct arena *arena);
bool homes_delay_ring(struct world *w, const struct item *item);
bool homes_hold_step(const struct world *w, const struct wire_lead *step);
void homes_follow(const struct world *w, struct wire_ring *next, struct arena *arena);
/* False: the operator gives one of its usual orders. */
bool homes_draw_order(struct world *w, struct wire_change *ret);

/* trash.c. Judges the answer of a worker with this ring, and turns "dropped" into NOT_YET. */
void trash_screen_reply(struct world *w, const struct ring *ring, uint64_t id,
                        struct wire_response *res);

/* majority.c. These do nothing, and draw nothing, below level 6 or without partitions. */
void majority_init(struct world *w);
bool majority_is_on(const struct world *w);
/* The level that a client uses in place of this one. */
enum wire_level majority_level(const struct world *w, enum wire_level level);
/* The node has accepted this ring, or knows it to be decided. */
void majority_raise_vote(struct node *n, const struct ring *ring);
/* True if it has put this ITEM_PUBLISH off. */
bool majority_delays_ring(struct world *w, const struct item *item);
/* True if the node has lost a ring that it had accepted. */
bool majority_is_suspect(const struct world *w, const struct node *n);
/* Restarts that node, which has no vote until then, so another may go down. False: no such node. */
bool majority_restore_vote(struct world *w);
/* A worker is about to answer. */
void majority_check_reply(struct world *w, const struct node *n, uint32_t worker, uint64_t id,
                          const struct wire_response *res);

/* week.c. The first three do nothing in other runs. */
void week_choose(struct world *w);
void week_draw_cluster(struct world *w);
bool week_withholds_ring(const struct world *w, const struct node *n);
/* Adds the time bucket to the first ring, and returns its id. */
uint32_t week_create(struct world *w, struct wire_ring *first, struct arena *arena);
struct key week_key(const struct world *w, uint32_t key, char text[16]);
int week_key_index(const struct world *w, const struct key *key);
void week_run(struct world *w);

/* Only for runs with --partitions. */
uint32_t parts_partition(const struct world *w, uint32_t key);
uint32_t parts_partition_in(const struct world *w, const struct ring *ring, uint32_t key);
/* The newest ring in which the slot's partition has that fence version. */
const struct ring *parts_ring_of(const struct world *w, const struct wire_replica *slot);
/* The highest closed floor of the key: in any slot that has ended, and on that node now. */
struct purge_floor parts_closed(const struct world *w, uint32_t node, uint32_t key);
uint64_t parts_token(const struct world *w, uint32_t key);
void parts_cut(struct world *w, const struct item *item);
/* Splits or merges the key's partition, if it can. */
bool parts_cut_at(struct world *w, uint32_t key);
void parts_act(struct world *w);
void parts_reach(struct world *w);
/* A call that began in this era of the key is shown a value of it. */
void parts_check_shown(struct world *w, uint64_t id, uint32_t key, uint32_t era,
                       struct slice value);
/* A void call has succeeded. */
void parts_check_void(struct world *w, uint64_t id, const struct wire_response *res);

/* These do nothing, and draw nothing, in other runs. parts_init needs the keys. */
void parts_choose(struct world *w);
void parts_create(struct world *w);
void parts_init(struct world *w);
uint32_t parts_bucket(const struct world *w, uint32_t bucket);
uint32_t parts_era(const struct world *w, uint32_t key);
/* True also while its new row waits. */
bool parts_is_closed(const struct world *w, uint32_t key);
/* True for a call through the node that began in this era of the key. */
bool parts_is_void(const struct world *w, uint32_t key, uint32_t era, uint32_t node);
/* The fewest replicas that a strong key's row has had. */
uint32_t parts_least_strong(const struct world *w);
/* True if each partition has enough nodes among these members. */
bool parts_have_room(const struct world *w, const struct wire_member *members, size_t n);
/* Rows that wait, keys that are yet to be opened, and slots that lie against the tags. */
uint32_t parts_unfinished(const struct world *w);
void parts_decided(struct world *w);
/* True if some worker may have taken a split or merge after that time, in a run without faults. */
bool parts_was_cut(const struct world *w, uint64_t since_us);
/* Now and then drops the key's partition and opens it again, and returns true. */
bool parts_strike(struct world *w, uint32_t key);
/* False: the record is of an area that the key has had before. */
bool parts_check_stored(struct world *w, const struct node *n, uint32_t key,
                        const struct store_op *op);
/* A store is asked to keep the value of this call. */
void parts_check_put(struct world *w, uint64_t id);
/* keys: a bit for each that the range covers. */
void parts_check_wipe(struct world *w, const struct node *n, uint32_t worker, uint64_t keys);
void parts_check_purge(struct world *w, const struct node *n, uint32_t worker, uint64_t keys);
/* A hash of what the node's store holds of all other keys. */
uint64_t parts_hash_others(const struct world *w, const struct node *n, uint64_t keys);
void parts_check_tidy(struct world *w);
/* A worker sends a message; has taken a step, whose effects are in world.effects. */
void parts_check_sent(struct world *w, struct node *n, uint32_t worker,
                      const struct wire_peer *msg);
void parts_check_step(struct world *w, const struct node *n, uint32_t worker,
                      const struct event *in);
/* A worker is about to take a ring, or to end; it has taken a ring. */
void parts_note_closed(struct world *w, const struct node *n, uint32_t worker);
void parts_check_taken(struct world *w, const struct node *n, uint32_t worker);
/* A store has taken a record; is about to wipe these keys. */
void parts_note_merge(struct world *w, struct node *n, uint32_t key, const struct store_op *op,
                      uint64_t lsn);
void parts_check_landed(struct world *w, const struct node *n, uint64_t cookie, uint64_t keys);
/* How much later than others the message comes to node `to`. Its row is cut meanwhile. */
uint64_t parts_delays(struct world *w, uint32_t to, const struct wire_peer *msg);
/* A worker is about to go from one ring to another. held: may be NULL. */
void parts_check_skip(struct world *w, const struct ring *held, const struct ring *next);

/* Only for runs with --skew; the last for those with --balance. */
struct key balance_key(const struct world *w, uint32_t key, char text[16]);
int balance_key_index(const struct world *w, const struct key *key);
void balance_tell_skew(struct world *w);
void balance_act(struct world *w);
/* These do nothing, and draw nothing, in other runs. They are in the order of a start. */
void balance_choose(struct world *w);
void balance_draw_cluster(struct world *w);
void balance_form(const struct world *w, struct wire_ring *first);
void balance_init(struct world *w);

/* Only for runs with --healing: the whole run. */
void healing_tell(struct world *w);
/* These do nothing, and draw nothing, in other runs. They are in the order of a start. */
void healing_choose(struct world *w);
void healing_draw_cluster(struct world *w);
void healing_form(const struct world *w, struct wire_ring *first);

/* salvage.c. These draw nothing in runs without --salvage. */
void salvage_raise_level(struct world *w);
void salvage_tell(struct world *w);
void salvage_save(struct world *w, struct node *n, uint32_t worker, const struct effect *e);
/* True, and the slot: it alone has the newest version of a key, and is to be replaced. */
bool salvage_aim(struct world *w, uint32_t partition, uint32_t *ret_slot);
/* A fault destroys the node's record of the key; the node is about to wipe it. */
void salvage_note_loss(struct world *w, const struct node *n, uint32_t key);
void salvage_note_merge(struct world *w, const struct node *n, uint32_t key,
                        const struct store_op *op);
void salvage_check_wipe(struct world *w, const struct node *n, uint32_t key);

/* Draws whether keys rest and disks jam. Without this call they do not. */
void rests_init(struct world *w);
/* True while clients leave the key alone. */
bool rests_spare(struct world *w, uint32_t key);
/* True if the node's disk refuses these operations. */
bool rests_jam(const struct world *w, const struct node *n, const struct store_op *ops,
               size_t n_ops);

/* The true time, which no node knows. */
uint64_t verdict_true_ms(const struct world *w);
void verdict_init(struct world *w);
void verdict_start(struct world *w, struct node *n);
void verdict_item(struct world *w, struct node *n, const struct item *item);
/* Sets the time by which the worker may judge expiry. False: it has none. */
bool verdict_time_ms(const struct world *w, const struct node *n, uint32_t worker, bool alone,
                     uint64_t *ret_ms);

/* Which faults the run has. */
void fault_draw(struct world *w);
void fault_init(struct world *w);
void fault_item(struct world *w, struct item *item);
void fault_heal(struct world *w);
const char *fault_text(enum fault fault);
void fault_crash(struct world *w, struct node *n);
void fault_pause(struct world *w, struct node *n, uint64_t last_us);

struct job_edit;
enum wire_job_state orders_state(struct job_edit *e); /* JOB_DONE: no job is under way */
/* First in an edit: somebody says something of the job, or begins one. */
void orders_act(struct world *w, struct job_edit *e);
/* The same: steps are to begin at once, whatever was said of the job. */
void orders_press(struct world *w, struct job_edit *e);
/* Whatever state it is in. */
void orders_cancel(struct world *w, struct job_edit *e);
/* Last: a job without steps may end. */
void orders_end(struct world *w, struct job_edit *e);

struct plan;
/* ring_new's intern: a node's handle is its index in world.nodes. ctx: the world. */
uint32_t members_intern(void *ctx, const struct wire_id *id);
/* The node that is the edit's member of that number. */
uint32_t members_node(const struct world *w, const struct job_edit *e, uint32_t member);
/* By that ring, an index in world.rings. */
bool members_has(const struct world *w, uint32_t ring, const struct node *n);
/* Members of the first ring, `least` or more; the others wait to be added. Returns their number. */
uint32_t members_first(struct world *w, uint32_t least, struct wire_member *out);
/* A new job: some of those that wait are to join, somebody is to leave. */
void members_change(struct world *w, struct plan *plan, struct wire_member *members);
/* Last in an edit: members get other numbers. */
void members_drop(struct world *w, struct job_edit *e);
bool members_are_leaving(const struct world *w);

void rings_init(struct world *w);
struct ring *rings_newest(const struct world *w);
/* False once the rest of SIM_RINGS_MAX is needed for finishing what has begun. */
bool rings_have_room(const struct world *w);
/* Begins an edit of the newest ring; decides it if it was edited. */
void rings_open_edit(struct world *w, struct job_edit *e, struct arena *arena);
void rings_close_edit(struct world *w, struct job_edit *e, struct arena *arena);
void rings_fence(struct world *w);
/* Decides a ring with this change of its buckets. */
void rings_change_bucket(struct world *w, const struct wire_bucket_request *order);
/* Ends and begins steps, and does so again. */
void rings_act(struct world *w);
void rings_heard(struct world *w, uint64_t incarnation, uint32_t phase);
void rings_publish(struct world *w, uint64_t delay_us);
uint32_t rings_unfinished(const struct world *w);
/* True if a record of the partition was damaged during the run. */
bool rings_has_rot(const struct world *w, uint32_t partition);
/* False: too much would be lost. */
bool rings_lose_disk(struct world *w, struct node *n);
/* The step of the partition, if one has begun. */
void rings_give_up(struct world *w, uint32_t partition);
void rings_cancel(struct world *w);
/* Begins to rebuild the slot on another node, if there is one and the others suffice. */
void rings_replace(struct world *w, uint32_t partition, uint32_t slot);
/* The node's slot of the partition. Returns where it goes, or -1. */
int rings_move_away(struct world *w, uint32_t partition, uint32_t node);

struct fill;
/* Decides whether this run has an ambush, and whether that lurks. After the other faults' draw. */
void ambush_draw(struct world *w);
/* One has reached a stage. */
void ambush_look(struct world *w, const struct node *n, const struct fill *f);
/* How much later than others the message comes to node `to`. */
uint64_t ambush_delays(struct world *w, uint32_t to, const struct wire_peer *msg);
void ambush_item(struct world *w, const struct item *item);

/* background.c. These draw nothing from the run's generator. */
void background_before_step(struct world *w, struct node *n, uint32_t worker);
void background_read(struct world *w, struct node *n, uint32_t worker, const struct effect *e);
void background_after_step(struct world *w, struct node *n, uint32_t worker, bool was_tick);

/* ---- regions.c */
/* In b of ITEM_NODE_SEEN: the rest is a distance in ms << 1 | whether the node is slow. A type of
 * its own would renumber the items, which enter the run's hash. */
#define SEEN_PACE (1ull << 32)
uint32_t regions_round_trip_ms(const struct world *w, uint32_t node, uint32_t other);
struct slice regions_zone(const struct world *w, const struct node *n);
/* Counts a message, and returns it as it is to be sent: itself, or *copy. */
const struct wire_peer *regions_send(struct world *w, const struct wire_peer *msg,
                                     struct wire_peer *copy);
void regions_tell_truth(struct world *w, struct node *n);
void regions_mislead(struct world *w, struct node *n);

/* timelines.c. These do nothing, and draw nothing, in runs without --timelines. */
void timelines_draw_cluster(struct world *w);
/* Raises the level of the first ring. */
void timelines_init(struct world *w);
/* The worker has made a step. */
void timelines_look(struct world *w, const struct node *n, uint32_t worker);
/* True if the node's slot of the key is on that timeline, at least as far. */
bool timelines_vouches(const struct world *w, const struct node *n, uint32_t key,
                       struct wire_timeline timeline);

void stages_look(struct world *w, struct node *n, uint32_t worker);
void stages_ended(struct world *w, struct node *n, uint64_t incarnation);
/* The turns that there are, by number: "copy -> wait"; NULL: no more. */
const char *stages_text(uint32_t turn);

#endif
