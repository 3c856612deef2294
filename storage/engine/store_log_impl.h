/* store_log_impl: the types and functions that the engine's files share.
 *
 *   store_log.c          open, close, stats, the table of functions
 *   store_log_submit.c   submit, reap, wipe, load; freezing and dropping tables (owner's thread)
 *   store_log_load.c     copies the items of a load
 *   store_log_read.c     get, scan, sums (owner's thread)
 *   store_log_range_stats.c counts, sums and cuts of intervals of own records (owner's thread)
 *   store_log_cold.c     reads that would wait for the disk
 *   store_log_read_ahead.c  reads pages ahead of the apply thread
 *   store_log_facts.c    small facts and the clock bound (any thread)
 *   store_log_apply.c    the apply thread: tables and loads into LMDB
 *   store_log_slice.h    one transaction of the apply thread: four more files
 *   store_log_runs.h     sorted runs, compaction and erasure: three more files
 *   store_log_purge.c    removes what a floor forgets, and dropped buckets
 *   store_log_scrub.c    the scrub thread: records on disk against their summaries
 *   store_log_local_index.h    indexes: three more files
 *   store_log_mark.c     the format for which the directory is marked (any thread)
 *   store_log_recover.c  replays the log of the previous process
 *
 * A *part* is the tables of one worker, its *owner*. Only the owner's queue writes and reads them,
 * except that the apply thread also reads a frozen table, which is immutable. A *pass* writes
 * frozen tables to LMDB; a *slice* is one transaction. "On disk" means in the data file.
 */
#ifndef QUOIT_STORAGE_STORE_LOG_IMPL_H
#define QUOIT_STORAGE_STORE_LOG_IMPL_H

#include <pthread.h>

#include "storage/disk/space.h"
#include "storage/engine/digest_cache.h"
#include "storage/engine/pace.h"
#include "storage/engine/pass_place.h"
#include "storage/engine/reader_pool.h"
#include "storage/engine/store_log.h"
#include "storage/engine/store_log_local_index.h"
#include "storage/engine/store_log_runs.h"
#include "storage/engine/store_log_schedule.h"
#include "storage/key_filter.h"
#include "storage/log/log.h"
#include "storage/log/log_record.h"
#include "storage/memtable.h"
#include "storage/runs/layers.h"
#include "storage/zone.h"

#define META_NAME_LOG_ID "s:log"
#define META_NAME_APPLIED "s:applied"
#define META_NAME_PLACE "s:place"

/* In zone_wiped: the zone's summary was damaged when the store was opened. */
#define WIPE_UNKNOWN UINT64_MAX

/* "No record": above every LSN. */
#define LSN_NONE UINT64_MAX

/* The data file's readers that follow those of the parts; get_pool's threads come first. */
enum {
    READER_SCRUB = READER_POOL_THREADS,
    READER_APPLY,
    READER_COMPACTION,
    READERS_BESIDE_PARTS
};

/* Gets from the data file that share one look at the thread's page faults, which is a system call.
 * Each may wait unnoticed. */
#define GETS_PER_LOOK 16u

/* Most wipes in one table; further wipes wait until the table is frozen. */
#define TABLE_WIPES_MAX 4096u
/* A table is split into TABLE_RANGES token ranges, whose memory is freed one by one. Each range is
 * a whole number of zones. */
#define TABLE_RANGE_BITS 4u
#define TABLE_RANGES (1u << TABLE_RANGE_BITS)
#define TABLE_RANGE_ZONES (ZONES / TABLE_RANGES)
/* Most distinct facts. A node has one per partition and some dozens more, never one per key. A
 * partition that moves to another band may add one there, and leaves its old one behind. */
#define FACTS_MAX (LIMIT_PARTITIONS_MAX * (1 + ORDER_BANDS) + 1024u)
/* Lists in the hash table of facts. */
#define FACTS_CHAINS 2048u
/* The highest version of a zone is kept for each group of buckets, by id modulo this number. The
 * clock of a strong version is its leader's term, which lies below the clock of any recent put to
 * another bucket: with one version per zone, strong puts would never be blind. */
#define BUCKET_GROUPS 8u
/* All own records of a band lie in one zone, where puts of two coordinators would overtake each
 * other all the time. So their highest version is kept for this many spots, by the key's hash. */
#define BAND_SPOTS 256u
/* The format of a directory that may hold own records. */
#define FORMAT_OWN (STORE_FORMAT_RELEASED + LEVEL_PARTITIONS)
/* Likewise, of one whose log may hold LOG_STATES. */
#define FORMAT_LOG_BATCHES (STORE_FORMAT_RELEASED + LEVEL_LOG_BATCHES)

/* A wiped range within one zone. It hides the table's entries with a lower LSN. */
struct table_wipe {
    struct store_range range;
    struct store_bound *bounds; /* of an interval: its two, which the table frees */
    uint64_t lsn;
    uint64_t number; /* of the wipe; a zone's summary records the highest one done */
    /* Links between the zone's wipes, as index in table.wipes + 1; 0: none. Wipes that a newer one
     * covers are unlinked. */
    uint32_t older, newer;
    /* Applied on disk already (only after a restart), so it does not hide the data file. */
    bool done;
};

struct table {
    struct table *next; /* next in the list of retired tables */
    /* One memtable per token range; NULL: freed. The apply thread reads a frozen table's ranges
     * too, but only from its position on. */
    struct memtable *ranges[TABLE_RANGES];
    struct key_filter filter; /* of the keys of all ranges; allocated by the first table_reserve */
    /* The entries of indexes for each range's records; NULL: none. They are complete for the
     * definitions with a number below lacks_from, or if that is 0. */
    struct memtable *derived[TABLE_RANGES];
    uint32_t lacks_from;
    /* Owner only: the first n_given_back ranges are on disk and no longer looked up here. */
    uint32_t n_given_back;
    size_t n_bytes;           /* memory in use, without freed ranges */
    size_t range_bytes;       /* each range's share of the budget, at the first table_reserve */
    size_t frozen_bytes;      /* n_bytes when the table was frozen */
    struct table_wipe *wipes; /* in the order of their LSNs */
    size_t n_wipes, cap_wipes;
    struct store_bound *spare_bounds; /* reserved for the next wipe of an interval */
    struct {
        uint32_t oldest, newest; /* as in table_wipe */
    } wipes_of[ZONES];
    uint64_t lsn_last;
    uint64_t disk_bytes;       /* estimate of the entries' size on disk */
    uint64_t oldest_tombstone; /* stamp of the oldest tombstone put in; UINT64_MAX: none */
    /* The lowest stamp and the earliest moment among entries with a moment; UINT64_MAX: none. */
    uint64_t oldest_expiring, first_end_ms;
};

/* A walk over a table in key order or its reverse; entry NULL: past the end. */
struct table_iter {
    const struct memtable_entry *entry;
    const struct table *table;
    uint32_t range;
    struct memtable_iter it;
};

struct load_item {
    struct slice key; /* a store key */
    struct state state;
};

/* A load: sorted items, possibly none, that the apply thread writes without the log. One
 * allocation; release it with free. */
struct load {
    struct load *next;
    struct load *next_open;   /* the owner's: in part.loads */
    struct slice first, last; /* the lowest and the highest of its keys */
    uint32_t queue;
    uint64_t cookie;
    size_t bytes; /* memory that the load takes */
    size_t next_item;
    size_t tried_item;  /* becomes next_item when the current transaction commits */
    bool met_damage;    /* the current transaction met a damaged record */
    uint64_t after_lsn; /* wipes up to here must be on disk first */
    int error;
    size_t n;
    struct load_item items[];
};

enum purge_state {
    PURGE_FREE,
    PURGE_ASKED, /* owned by the apply thread */
    PURGE_DONE   /* to be reaped */
};

/* Position of a purge. */
struct purge_place {
    uint32_t zone;
    bool begun;               /* the zone's summary has shown work, and the walk is set up */
    bool reads_all;           /* the walk goes on after the last tombstone */
    bool dates;               /* the walk covers the whole zone, and renews the summary's moments */
    struct lmdb_purge walk;   /* of the zone, or of a chunk */
    struct store_bound chunk; /* of an interval: the chunk is that of this key */
};

/* A purge that a queue has asked for. */
struct purge {
    _Atomic uint32_t state; /* enum purge_state; decides which thread owns the other fields */
    uint64_t cookie;
    struct store_range range;
    struct store_bound low, high; /* the bytes of its bounds */
    struct store_purge what;
    uint32_t dropped[2 * LIMIT_DROPPED_MAX]; /* the ranges of what.dropped */
    uint32_t feeds[2 * LIMIT_BUCKETS_MAX];   /* and of what.feeds */
    uint64_t after_lsn; /* the requester's entries up to this LSN must be on disk first */
    int error;
    struct purge_place at;
};

struct part {
    /* the owner's thread only */
    struct table *active, *frozen; /* frozen may be NULL */
    struct table *retired; /* list of tables that are on disk, but whose bytes may be lent out */
    uint64_t loaded_lsn;   /* entries up to this LSN may be older than loaded records */
    uint32_t n_loading;
    struct load *loads; /* list of those that are not reaped */
    struct digest_cache known;
    struct index_set *indexes; /* the definitions that its puts follow */
    uint64_t n_cells_remade;   /* the store's count that `known` has followed */
    /* The number of dropped buckets that purges have named, and the last LSN before it rose. */
    uint64_t n_dropped, dropped_lsn;
    bool read;             /* a read is open: slices may be lent out */
    uint32_t n_disk_reads; /* gets from the data file since lmdb_note_gets */
    uint32_t n_deferred_gets, n_deferred_tries;
    bool is_polled; /* one of those tries has STORE_COOKIE_NONE */
    /* Ring buffer of outcomes in LSN order, and the bytes that each counts in bytes_out. */
    struct store_done *dones;
    size_t *done_bytes;
    size_t cap_dones, dones_at, n_dones;
    size_t bytes_out;             /* bytes submitted and not reaped, loads included */
    struct memtable_entry **made; /* scratch: the entries that one submit has made */
    /* shared */
    /* Lower bound of each table's first unapplied LSN. */
    _Atomic uint64_t active_first, frozen_first;
    _Atomic uint64_t active_last; /* LSN of the newest entry; shows whether the part is idle */
    _Atomic uint64_t bytes; /* estimated size on disk of everything ever put into its tables */
    _Atomic uint64_t n_read_ends;  /* wake-ups in which the owner has read */
    _Atomic uint64_t active_bytes; /* of the active table, in memory */
    _Atomic uint32_t progress;     /* 0 .. PACE_WHOLE: as pass_progress */
    /* Ranges of the frozen table that are on disk and may be freed. */
    _Atomic uint32_t n_ranges_applied;
    atomic_bool applied;                /* the frozen table is on disk: may be dropped */
    atomic_bool wants_freeze;           /* the owner should freeze its active table */
    atomic_bool held_up;                /* the queue was refused as FULL and must be notified */
    pthread_mutex_t lock;               /* guards `loaded`, and zone_raised for the part's zones */
    struct load *loaded, **loaded_tail; /* finished loads, to be reaped */
    atomic_bool has_loaded;
    atomic_bool has_raised;      /* zone_raised has changed for one of its zones; set under lock */
    atomic_bool has_definitions; /* the store has newer ones */
    /* The highest index number up to which both tables have all entries, for other threads. */
    _Atomic uint32_t indexed_up_to;
    struct purge purge;
} __attribute__((aligned(64)));

struct fact_value {
    struct fact_value *next;
    uint64_t lsn;
    struct blob *bytes;
};

struct fact {
    uint8_t name[META_NAME_BYTES_MAX];
    size_t name_len;
    /* List by LSN: the newest durable value, then those not yet durable. */
    struct fact_value *value;
    bool dirty;                         /* has a value that is not in the data file */
    uint32_t next_in_chain, next_dirty; /* a fact's index + 1, or 0 */
};

struct facts {
    pthread_mutex_t lock;
    struct fact *fact; /* [n], in no order */
    size_t n, cap;
    /* Heads of lists (a fact's index + 1, or 0): by the hash of the name, and the dirty facts. */
    uint32_t chains[FACTS_CHAINS], dirty;
    _Atomic uint64_t first; /* lower bound of the first LSN that is not in the data file */
};

/* Position of a pass: what is on disk after its last transaction. */
struct pass {
    struct table **tables; /* [n_parts], NULL where there is none */
    uint32_t zone;
    uint32_t wipe;                      /* the zone's last applied wipe: its index + 1, or 0 */
    uint8_t after[STORE_KEY_BYTES_MAX]; /* entries of the zone up to this key are applied */
    size_t after_len;
    struct {
        uint64_t bytes, n_entries;
    } ranges[TABLE_RANGES];             /* totals over all tables, as frozen */
    uint64_t n_applied;                 /* entries applied in the current range */
    struct store_bound wiped;           /* the next wipe has removed the runs' records below this */
    uint64_t seq_of[LIMIT_WORKERS_MAX]; /* per owner: the last log group that its table covers */
    struct pass_place place;            /* of all passes: kept from one to the next */
    /* Share of the parts' `bytes` that this and all earlier passes have written. */
    uint64_t written;
    uint64_t written_at_end; /* `written` when this pass has finished */
    size_t pages_max;        /* page limit of the next transaction */
    bool finished;           /* tables, facts and applied_seq are on disk */
    uint64_t durable;        /* if finished: the durable LSN at the last transaction */
    uint64_t seq;            /* the log is applied up to this group */
};

/* What is to be counted anew. */
struct remake {
    uint32_t zone; /* ZONES: nothing */
    /* The chunks from that of `first` to that of `last`; without them the zone's summary. */
    struct store_bound first, last;
    int error; /* out: as of slice_remake */
};

/* The sweeps that return unused pages to a file system that is not full. */
struct holes {
    uint64_t at;         /* as for lmdb_give_back */
    uint64_t given;      /* bytes, in this sweep */
    uint64_t used_bytes; /* of the data file, at the last look */
    uint64_t put_bytes;  /* store_log_put_bytes, at the last look */
    uint64_t look_ms;    /* earliest time of the next look */
};

struct apply {
    pthread_t thread;
    bool started;
    pthread_mutex_t lock;
    pthread_cond_t more;
    /* under lock */
    struct table **frozen; /* [n_parts]: tables handed over and not taken yet */
    struct load *loads, **loads_tail;
    struct load *loading; /* list of the loads being written; apply thread only */
    bool loaded_last;     /* the last work was a slice of loads */
    bool purged_last;     /* the last work was a slice of a purge */
    uint32_t purge_queue; /* whose purge comes next */
    uint64_t others_ms;   /* earliest time of the next lmdb_look_at_others */
    uint64_t give_ms;     /* earliest time at which a full disk gets pages back again */
    bool stopping, kicked;
    struct remake remake;      /* what a scrub has asked for */
    struct remake stray;       /* where a read has met a stray */
    _Atomic uint64_t wait_lsn; /* wake the thread when this LSN is durable */
    /* the thread's own */
    struct table **taken;      /* [n_parts]: the tables of the current pass */
    struct pass pass;          /* the current or last pass */
    bool passing;              /* a pass is under way */
    uint64_t *lsn_applied;     /* [n_parts]: last LSN of the last table written to disk */
    uint64_t *lsn_seen;        /* [n_parts]: active_last at the last tick */
    uint32_t *ticks_unchanged; /* [n_parts] */
    uint32_t facts_ticks;      /* ticks since the last pass at which facts were dirty */
    uint64_t rest_seen;        /* sum of all parts' active_last when a pass last paused */
    uint64_t seq_applied;      /* the last pass's `seq`, as on disk */
    struct zone *zone;         /* scratch */
    struct holes holes;
    struct schedule schedule;
};

enum scrub_state {
    SCRUB_IDLE,
    SCRUB_ASKED, /* owned by the scrub thread */
    SCRUB_DONE   /* to be taken by `scrubbed` */
};

struct scrubber {
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t more;
    /* under lock */
    bool started, stopping;
    enum scrub_state state;
    uint32_t queue; /* the requesting queue */
    struct store_scrub_place from;
    size_t bytes_max;
    bool remaking; /* waits for the apply thread to rebuild a summary */
    int remake_error;
    struct store_scrub out; /* the result, in SCRUB_DONE; before that the thread's own */
    /* the thread's own */
    struct zone told;
    struct schedule schedule;
};

#define STORE_LOG_COUNTER(field, ...) _Atomic uint64_t field;
struct store_log_counts {
    STORE_FIGURES(STORE_LOG_COUNTER)
};

/* The highest versions of a band's own records. */
struct band_max {
    struct version highest; /* of all */
    struct version base;    /* a bound for those that are not counted in their spots */
};

struct store_log {
    struct store store;
    struct store_config config;
    struct lmdb_env env;
    struct layers layers;
    struct log *log;
    struct space space;
    struct facts facts;
    struct apply apply;
    struct scrubber scrubber;
    struct indexes indexes;
    struct runs runs;
    struct compactor compactor;
    struct eraser eraser;
    struct reader_pool get_pool, try_pool;
    struct part *parts; /* [n_parts], one per queue */
    uint32_t n_parts, n_owners;
    /* [BUCKET_GROUPS][ZONES], owner only: highest version seen (zone_saw); never falls. */
    struct version (*zone_max)[ZONES];
    /* The same for own records. */
    struct band_max band_max[ORDER_BANDS];
    struct version (*spot_max)[BUCKET_GROUPS][BAND_SPOTS]; /* [ORDER_BANDS] */
    _Atomic uint64_t n_cells_remade; /* rebuilds of chunks that are committed */
    struct version *zone_raised;     /* [ZONES], under the part's lock: raise zone_max to this */
    uint32_t *zone_loading;          /* [ZONES], owner only: records in loads not yet reaped */
    uint64_t *zone_wiped; /* [ZONES], apply thread only: each summary's `wiped`, or WIPE_UNKNOWN */
    _Atomic uint64_t *zone_tombstones; /* [ZONES], any thread: deleted records in the data file */
    /* [ZONES], written by the owner. The zone's log records up to this LSN may be older than the
     * data file's, so no tombstone is purged until they can no longer be applied or replayed.
     * LSN_NONE: a load is under way. */
    _Atomic uint64_t *zone_unsettled;
    _Atomic uint64_t wipe_number; /* number of the last wipe */
    bool log_bytes_fixed;
    bool log_shares_disk;            /* the log is on the same file system as the data file */
    uint64_t memory_bytes;           /* memory that the node may use */
    uint64_t tables_bytes;           /* from the options; 0: follows the size of the data */
    _Atomic uint64_t part_bytes_max; /* memory budget for one part's tables */
    _Atomic uint64_t log_bytes_max;  /* at three quarters of this, tables are written early */
    size_t slice_records;
    uint32_t chunk_records;
    uint64_t log_id, applied_seq; /* as read from the data file at open */
    char *dir;
    atomic_bool failed;
    pthread_mutex_t mark_lock; /* guards env.dir_format and env.fact_format */
    _Atomic uint32_t format;   /* the lower of those two formats */
    struct store_log_counts counts;
    _Atomic uint64_t refused_ms; /* when a put was last refused for lack of space; 0: never */
    _Atomic uint64_t starved_ms; /* when memory, a mapping or a descriptor was last lacking */
};

static inline struct store_log *log_of(struct store *s)
{
    return (struct store_log *)s;
}

/* Raises *max to this version, and in any case above {0, 0}. So {0, 0} means that there has never
 * been a record, in tables, on disk or on the way there. */
static inline void max_raise(struct version *max, struct version version)
{
    struct version least = {0, 1};

    if (version_compare(version, least) < 0)
        version = least;
    if (version_compare(version, *max) > 0)
        *max = version;
}

/* Owner: where the highest version of a key's zone or spot is kept. */
static inline struct version *max_of(const struct store_log *s, uint64_t token, uint32_t bucket)
{
    if (bucket_is_own(bucket))
        return &s->spot_max[order_band(token)][bucket % BUCKET_GROUPS][token % BAND_SPOTS];
    return &s->zone_max[bucket % BUCKET_GROUPS][zone_of(token)];
}

/* Owner: notes the version of a record. */
static inline void zone_saw(struct store_log *s, uint64_t token, uint32_t bucket,
                            struct version version)
{
    max_raise(max_of(s, token, bucket), version);
    if (bucket_is_own(bucket))
        max_raise(&s->band_max[order_band(token)].highest, version);
}

/* Like zone_saw, for a version from a summary, which does not name the bucket. */
static inline void zone_saw_in_any(struct store_log *s, uint32_t zone, struct version version)
{
    struct band_max *band = &s->band_max[order_band(zone_range(zone).last)];

    for (uint32_t group = 0; group < BUCKET_GROUPS; group++)
        max_raise(&s->zone_max[group][zone], version);
    if (zone_ends_band(zone)) {
        max_raise(&band->highest, version);
        max_raise(&band->base, version);
    }
}

/* Owner: the highest version that the zone has seen in any bucket. */
static inline struct version zone_highest(const struct store_log *s, uint32_t zone)
{
    struct version max = {0};

    for (uint32_t group = 0; group < BUCKET_GROUPS; group++)
        if (version_compare(s->zone_max[group][zone], max) > 0)
            max = s->zone_max[group][zone];
    return max;
}

/* Owner: true if the version is above any that the key can have, so that a put needs no lookup. */
static inline bool put_is_blind(const struct store_log *s, uint64_t token, const struct key *key,
                                struct version version)
{
    return version_compare(version, *max_of(s, token, key->bucket)) > 0 &&
           (!bucket_is_own(key->bucket) ||
            version_compare(version, s->band_max[order_band(token)].base) > 0);
}

/* The part that owns a token. */
static inline uint32_t part_of(const struct store_log *s, uint64_t token)
{
    return token_worker(token, s->n_owners);
}

/* ---- store_log.c */
/* Fails the store: marks it SUSPECT and calls config.fatal, once. Any thread. */
void store_log_fail(struct store_log *s, const char *sentence);
/* store_log_fail for a failed write or sync, which `why` describes. (store_log_apply.c) */
void store_log_fail_disk(struct store_log *s, const char *why);
/* Sets the budgets of tables and log from the size of the data: at open, and as the data grows. */
void store_log_resize(struct store_log *s);

/* ---- store_log_space.c: any thread */
/* Sets map_bytes and used_bytes. */
void store_log_size_stats(const struct store_log *s, struct store_stats *ret);
/* Estimated size on disk of all puts since the start, written or not. space.room is its limit. */
uint64_t store_log_put_bytes(const struct store_log *s);
/* The share of store_log_put_bytes that is not written yet. */
uint64_t store_log_waiting(const struct store_log *s);
/* True if unwritten puts may take half of the room left. Many may only replace records, but that
 * shows only when they are written. */
bool store_log_fills_room(const struct store_log *s);
/* True if a put of `bytes` is accepted now. needed: as in store_op. */
bool store_log_has_room(const struct store_log *s, size_t bytes, bool needed);
/* For a log that cannot grow: true if a pass will free log space, because the log can cycle and the
 * data file has room. For operations that add no data (!grows), the data file has room unless a
 * write has just run out of space. */
bool store_log_pass_makes_room(struct store_log *s, bool grows);
/* True if an index may be built on, and leave room for puts. */
bool store_log_has_room_to_build(const struct store_log *s);
/* Bytes that must become free before a put of `bytes` fits, counting all that waits in tables. */
uint64_t store_log_missing(const struct store_log *s, size_t bytes);
/* Sets in_memory_bytes, room_bytes, missing_bytes, space_low, map_low and lacks_memory. */
void store_log_space_stats(const struct store_log *s, struct store_stats *ret);
/* Apply thread: measures map and file system, and tells the log its share of the disk. */
void space_measure(struct store_log *s);
/* Apply thread: as purge_is_due, for a sweep that is under way. */
bool space_holes_are_due(struct store_log *s, uint64_t *ret_wait_ms);
/* Apply thread: begins a sweep or takes its next step, if that is due. */
void space_holes_run(struct store_log *s);
/* Apply thread, after a transaction found no room: true if it is worth another try at once. */
bool space_make_room(struct store_log *s);

/* ---- tables: store_log_table.c */
struct table *table_new(void); /* or NULL */
void table_free(struct table *t);
/* Estimated size of a record on disk, allowing for partly filled pages and overflow pages. */
uint64_t table_disk_bytes(size_t key_len, const struct state *state);
/* Owner: accounts for a record that was put into the active table, and adds it to the indexes. */
void part_note_put(struct part *p, uint32_t bucket, struct slice store_key,
                   const struct state *state);
/* Adds an entry of an index for the record with this key. 0, -ERR_NO_MEMORY. */
int table_put_derived(struct table *t, struct slice store_key, struct slice entry);
/* The entries of indexes in the range of a key, or NULL. */
const struct memtable *table_derived(const struct table *t, struct slice store_key);
static inline bool table_is_empty(const struct table *t)
{
    return t->n_bytes == 0 && t->n_wipes == 0;
}
size_t table_count(const struct table *t);
/* Memory to reserve with table_reserve (0 or -ERR_NO_MEMORY): n[i] puts with bytes[i] of keys and
 * values in range i. budget: the memory of the part's tables, which sizes the filter. */
struct table_need {
    size_t n[TABLE_RANGES], bytes[TABLE_RANGES];
    uint64_t ranges; /* a bit for each i with n[i] > 0 */
};
_Static_assert(TABLE_RANGES <= 64, "table_need.ranges has a bit for each");
void table_need_add(struct table_need *need, uint64_t token, size_t bytes);
int table_reserve(struct table *t, const struct table_need *need, uint64_t budget);
/* Like memtable_put; the memory must have been reserved. */
const struct memtable_entry *table_put(struct table *t, struct slice store_key,
                                       const struct state *state, uint64_t lsn, struct blob *owner);
/* As memtable_put_newer: wipes are not looked at. */
bool table_put_newer(struct table *t, struct slice store_key, const struct state *state,
                     uint64_t lsn);
const struct memtable_entry *table_get(const struct table *t, struct slice store_key);
void table_seek(const struct table *t, struct slice from, struct table_iter *ret);
void table_next(struct table_iter *it);
/* As memtable_skip, but it may stop early, at the first entry of another band. */
void table_skip(struct table_iter *it, uint32_t n);
/* As memtable_seek_below and memtable_prev. */
void table_seek_below(const struct table *t, struct slice below, struct table_iter *ret);
void table_prev(struct table_iter *it);
/* Memory in use by the token's range. */
size_t table_range_bytes(const struct table *t, uint64_t token);
/* Owner: frees the first n ranges of a frozen table. Their entries and wipes must be on disk, and
 * no bytes of the table may be lent out. */
void table_give_back(struct table *t, uint32_t n);
/* Owner: true if the token's range was freed. Its entries and wipes are in the data file. */
static inline bool table_is_behind(const struct table *t, uint64_t token)
{
    return token >> (64 - TABLE_RANGE_BITS) < t->n_given_back;
}
/* The newest wipe that covers the key, or NULL. Unless it is `done`, it hides older tables and the
 * data file. */
const struct table_wipe *table_wiped(const struct table *t, struct slice store_key);
/* The result of table_find for a key whose entry is known already: e, or NULL if it has none. */
int table_judge(const struct table *t, struct slice store_key, const struct memtable_entry *e);
/* Looks up a key. 1: *ret is its entry. 0: not in this table, look further. 2: wiped, so older
 * tables and the data file do not count. hash: its store_key_hash. */
static inline int table_find(const struct table *t, struct slice store_key, uint64_t hash,
                             const struct memtable_entry **ret)
{
    const struct memtable_entry *e =
        key_filter_may_have(&t->filter, hash) ? table_get(t, store_key) : NULL;
    int found = t->n_wipes ? table_judge(t, store_key, e) : e != NULL;

    *ret = found == 1 ? e : NULL;
    return found;
}
/* Reserves memory, so that the next table_wipe of the range cannot fail. 0, -ERR_NO_MEMORY. */
int table_reserve_wipe(struct table *t, struct store_range range);
/* Adds a wipe, split by zones. -ERR_NO_MEMORY: nothing was added. */
int table_wipe(struct table *t, struct store_range range, uint64_t lsn, uint64_t number, bool done);
/* The zone's oldest unapplied wipe after `place` (an index + 1; 0: from the start), or NULL. */
const struct table_wipe *table_next_wipe(const struct table *t, uint32_t zone, uint32_t place);
/* The LSN of the newest wipe that overlaps an interval, or of the newest wipe of tokens in the
 * zones of a token range; 0: there is none. */
uint64_t table_last_wipe(const struct table *t, struct store_range range);

/* ---- store_log_submit.c */
int store_log_submit(struct store *store, uint32_t queue, const struct store_op *ops, size_t n,
                     uint64_t *ret_lsn);
size_t store_log_reap(struct store *store, uint32_t queue, struct store_done *out, size_t max);
int store_log_load(struct store *store, uint32_t queue, uint64_t cookie,
                   const struct store_item *items, size_t n);
int store_log_wipe(struct store *store, uint32_t queue, uint64_t cookie, struct store_range range);
/* Owner: frees applied tables and ranges, and freezes the active table if that is due. */
void part_chores(struct store_log *s, uint32_t queue);
void part_free_retired(struct part *p);
/* Makes later reads see all that the apply thread has reported as on disk, by replacing an open
 * snapshot with a new one. The old one stays open for borrowed bytes. False: that failed. */
bool part_renew_snapshot(struct store_log *s, uint32_t queue);
/* Owner: true if a load that is not reaped may have keys in the range. */
bool part_is_loading(const struct part *p, struct store_range range);

/* ---- store_log_load.c */
/* Copies the items into a new load. 0, -ERR_NO_MEMORY, -ERR_BAD_REQUEST if the load is too large,
 * or an error of store_check_record. */
int load_new(const struct store_item *items, size_t n, struct load **ret);
void loads_free(struct load *list);

/* ---- store_log_read.c */
/* Opens a read: slices may be lent out, and no table is freed before part_end. */
void part_begin(struct store_log *s, uint32_t queue);
void part_end(struct store_log *s, uint32_t queue);
/* part_begin, and opens a snapshot unless the queue has one. */
int part_look(struct store_log *s, uint32_t queue);
/* `lsn`, or 0 if it is durable already. */
static inline uint64_t store_log_lsn_to_wait_for(const struct store_log *s, uint64_t lsn)
{
    return lsn && lsn > log_durable(s->log) ? lsn : 0;
}
/* The LSN of the newest wipe in the tables that overlaps the range and is not durable; 0: none. */
uint64_t part_wipe_to_wait_for(const struct store_log *s, const struct part *p,
                               struct store_range range);
/* True if a wipe in the tables makes the range's summaries or chunks useless. */
bool part_is_wiped(const struct part *p, struct store_range range);
struct part_visit {
    struct slice store_key;
    const struct state *state; /* NULL: the record is damaged, and the rest is not valid */
    const struct key *key;
    uint64_t token, lsn;
};
/* Calls `visit` for each record of the range, in order, until it returns false. The record is valid
 * only during the call. 0 or negative. */
int part_walk(struct store_log *s, uint32_t queue, struct store_range range,
              bool (*visit)(void *ctx, const struct part_visit *v), void *ctx);
/* The merged state of a key as its owner sees it. *ret_lsn: the table entry's LSN, 0 if the state
 * is from disk. -ERR_CORRUPT if the record on disk is needed and damaged; *ret is then the state in
 * the tables. */
int part_find(struct store_log *s, uint32_t queue, uint64_t token, struct slice store_key,
              struct state *ret, uint64_t *ret_lsn);
/* Whether a read of the key looks into the data file. */
bool part_needs_disk(struct store_log *s, uint32_t queue, uint64_t token, struct slice store_key);
int store_log_get(struct store *store, uint32_t queue, uint64_t token, const struct key *key,
                  struct state *ret, uint64_t *ret_lsn);
void store_log_get_many(struct store *store, uint32_t queue, struct store_reads *reads);
int store_log_scan(struct store *store, uint32_t queue, const struct store_scan *what,
                   struct store_page *page);
void store_log_read_end(struct store *store, uint32_t queue);
int store_log_vnode_info(struct store *store, uint32_t queue, struct store_range range,
                         struct store_info *ret);
int store_log_bucket_info(struct store *store, uint32_t queue, struct store_range range,
                          struct store_info *ret, struct store_buckets *buckets);
int store_log_meta_get(struct store *store, uint32_t queue, struct slice name, struct buf *out);
int store_log_leaves(struct store *store, uint32_t queue, struct store_range range, uint64_t *ret,
                     uint64_t *ret_lsn);

/* ---- store_log_estimate.c */
int store_log_estimate(struct store *store, uint32_t queue, uint32_t zone, struct store_info *ret,
                       struct store_buckets *ret_buckets);

/* ---- store_log_range_stats.c */
int store_log_weigh(struct store *store, uint32_t queue, struct store_range range, size_t *budget,
                    struct store_weight *weight);
int store_log_cut(struct store *store, uint32_t queue, struct store_range range,
                  struct store_cut *ret);
int store_log_sum(struct store *store, uint32_t queue, struct store_range range,
                  const struct store_filter *filter, size_t *budget, struct store_sum *ret);
/* bucket_info and leaves of an interval. */
int range_stats_info(struct store *store, uint32_t queue, struct store_range range,
                     struct store_info *ret, struct store_buckets *buckets);
int range_stats_digest(struct store *store, uint32_t queue, struct store_range range, uint64_t *ret,
                       uint64_t *ret_lsn);

/* ---- store_log_cold.c */
int store_log_cold_init(struct store_log *s); /* undone by reader_pool_deinit */
/* True if gets are probed, and part_find would wait for the disk. May open a read. */
bool part_would_wait(struct store_log *s, uint32_t queue, uint64_t token, struct slice store_key);
void store_log_try_begin(struct store *store, uint32_t queue, const struct store_try *t);
enum store_fetch store_log_try_end(struct store *store, uint32_t queue, struct store_try *t);
enum store_fetch store_log_fetch(struct store *store, uint32_t queue, uint64_t cookie,
                                 uint64_t token, const struct key *key, const struct version *put);
bool store_log_is_cold(struct store *store, uint32_t queue);
size_t store_log_fetched(struct store *store, uint32_t queue, uint64_t *cookies, size_t max);

/* ---- store_log_read_ahead.c: apply thread, inside a transaction */
/* Records that are read ahead at a time: a disk's queue holds no more requests. */
#define APPLY_AHEAD_RECORDS 256u
void read_ahead_of_pass(struct store_log *s, const struct pass *pass);
void read_ahead_of_load(struct store_log *s, const struct load *load);
/* from: a key of the range, or empty. */
void read_ahead_of_walk(struct store_log *s, struct store_range range, struct slice from);

/* ---- store_log_facts.c */
int facts_init(struct facts *f);
void facts_deinit(struct facts *f);
/* A fact's or the clock's name as it is in the meta database. */
struct slice facts_name(const struct store_op *op, uint8_t out[META_NAME_BYTES_MAX]);
/* Allocates a fact's value and its entry, for facts_append. 0, -ERR_NO_MEMORY. */
int facts_prepare(struct store_log *s, const struct store_op *op, struct fact_value **ret);
/* Calls log_append and sets the facts among the operations. values[i] is the value for ops[i], or
 * NULL; the function takes ownership of the values. */
uint64_t facts_append(struct store_log *s, struct log_list *list, uint32_t queue,
                      const struct store_op *ops, size_t n, struct fact_value **values);
void fact_value_free(struct fact_value *v);
/* Sets a fact that was replayed from the log, and so is durable. */
int facts_replay(struct store_log *s, struct slice name, struct slice value, uint64_t lsn);
/* Appends the fact's durable value from memory to out. 0; 1: not in memory, look on disk. */
int facts_get(struct store_log *s, struct slice name, struct buf *out);
uint64_t store_log_clock_bound(struct store *store);
/* Writes to the transaction all facts up to the LSN `durable` that are not on disk. Returns an LMDB
 * code. */
int facts_write(struct store_log *s, struct lmdb_txn *t, uint64_t durable);
/* Call when the transaction of facts_write has committed. */
void facts_written(struct store_log *s, uint64_t durable);

/* ---- store_log_apply.c */
/* Most records of one transaction. */
#define SLICE_RECORDS_MAX 20000u
int apply_init(struct store_log *s);
void apply_deinit(struct store_log *s);
int apply_start(struct store_log *s);
/* Ends the apply thread; apply_rest then writes what is left. Queues must not be used any more. */
void apply_stop(struct store_log *s);
/* Wakes the thread. */
void apply_kick(struct store_log *s);
/* Wakes the thread if it waits for an LSN up to `lsn`, which has become durable. */
void apply_durable(struct store_log *s, uint64_t lsn);
/* At close, after the threads have ended: writes all remaining tables, then the loads. 0;
 * COMMIT_FULL: no space; negative: the store has failed. */
int apply_rest(struct store_log *s);
/* Owner: hands the part's frozen table over. */
void apply_give(struct store_log *s, uint32_t queue, struct table *frozen);
void apply_give_load(struct store_log *s, struct load *load);
/* Asks for a rebuild; remake_run reports the result. One at a time. */
void apply_give_remake(struct store_log *s, const struct remake *what);
/* Reports a stray in the zone or chunk of a key, for the apply thread to remove soon. Any
 * thread. */
void apply_give_stray(struct store_log *s, struct slice key);
/* apply_try_slice runs one transaction on the apply thread. Returns COMMIT_OK, COMMIT_FULL or
 * COMMIT_NO_MEMORY; on any other error it fails the store and returns a negative code. */
typedef int slice_fn(struct store_log *s, void *what, size_t records_max,
                     char why[COMMIT_WHY_BYTES]);
int apply_try_slice(struct store_log *s, slice_fn *slice, void *what, size_t records_max);
/* True if tables should be written soon to free log space. Any thread. */
bool log_is_filling(const struct store_log *s);
/* Apply thread, inside a slice of a pass: lets puts use the memory that it is about to free. */
void pass_publish_progress(struct store_log *s, const struct pass *pass);
/* Apply thread: true if all parts are on disk up to the LSN. Otherwise asks for that. */
bool apply_reaches(struct store_log *s, uint64_t lsn);
/* Apply thread: commits the facts and releases the log, by a pass without tables unless one is
 * under way. Returns as apply_rest. */
int apply_nothing(struct store_log *s);
/* Notifies the queues that were refused as FULL. Any thread. */
void notify_held_up(struct store_log *s);

/* ---- store_log_slice*.c: transactions of the apply thread. All return enum commit_result, or a
 * negative error with a message in why if the store cannot continue. */

/* Runs the next transaction of a pass, synced. */
int slice_apply(struct store_log *s, struct pass *pass, size_t records_max,
                char why[COMMIT_WHY_BYTES]);
/* Writes as much of a list of loads as fits one transaction. */
int slice_load(struct store_log *s, struct load *loads, size_t records_max,
               char why[COMMIT_WHY_BYTES]);
/* Runs one transaction of a purge. Stops before a zone that is not settled (purge_is_settled). */
int slice_purge(struct store_log *s, struct purge *purge, size_t records_max,
                char why[COMMIT_WHY_BYTES]);
/* Rebuilds a summary or chunks from their records. what->error is -ERR_CORRUPT if the records
 * cannot be walked (then nothing is changed) or stay out of order. */
int slice_remake(struct store_log *s, struct remake *what, char why[COMMIT_WHY_BYTES]);

/* ---- store_log_purge.c */
int store_log_purge(struct store *store, uint32_t queue, uint64_t cookie, struct store_range range,
                    const struct store_purge *what);
/* Owner: takes the outcome of a finished purge, if max allows. Returns 0 or 1. */
size_t part_reap_purge(struct store_log *s, uint32_t queue, struct store_done *out, size_t max);
/* Owner: true if a purge has finished and its outcome is not reaped yet. */
bool part_has_purged(const struct part *p);
/* Owner: true if its purge is not reaped, and overlaps the interval. */
bool part_is_purging(const struct part *p, struct store_range range);
/* An LSN up to which all of the part's operations are durable and on disk. */
uint64_t part_applied(struct store_log *s, const struct part *p);
/* True if the zone's tombstones may be purged. The zone's records are then on disk up to the log
 * group *ret_seq, and the purge's transaction must record that; 0: nothing to record. */
bool purge_is_settled(struct store_log *s, uint32_t zone, uint64_t *ret_seq);
/* Apply thread: n expiring records were written to the zone, perhaps behind the walk of a purge.
 * None of them expires before first_end_ms. */
void purge_note_moments(struct store_log *s, uint32_t zone, uint64_t first_end_ms, uint64_t n);
/* Apply thread, at each tick: asks owners to freeze the tables that a purge waits for. */
void purge_ask_owners(struct store_log *s);
/* Apply thread: true if a purge slice is due now. Otherwise lowers *ret_wait_ms if one is due
 * sooner than that. */
bool purge_is_due(struct store_log *s, uint64_t *ret_wait_ms);
/* Apply thread: true if a purge may be waiting for the current pass. A purge that also waits for a
 * load does not count, because finishing the pass would not help it. */
bool purge_awaits_pass(struct store_log *s);
/* Apply thread: runs one purge slice. Negative: the store has failed. */
int purge_run(struct store_log *s);

/* ---- store_log_scrub.c */
void scrubber_init(struct store_log *s);
/* Ends the scrub thread. Call before apply_stop. */
void scrubber_stop(struct store_log *s);
void scrubber_deinit(struct store_log *s);
/* Apply thread: tells the owner that a rebuilt summary has a higher max_version than the old one,
 * so that the owner does not store an older version without a lookup. */
void zone_tell_owner(struct store_log *s, uint32_t number, struct version max);
/* Owner: raises zone_max to what it was told, if p->has_raised. */
void part_take_raised(struct store_log *s, uint32_t queue);
/* Apply thread: rebuilds a summary or chunks, and tells the scrub. On a full disk it gives up, and
 * the scrub asks again later. Negative: the store has failed. */
int remake_run(struct store_log *s, struct remake what);
/* Apply thread: the same for others than the scrub. Returns as apply_try_slice. */
int remake_now(struct store_log *s, struct remake *what);
/* Apply thread: removes a reported stray. Call it only at ticks, because reads report a stray that
 * cannot be removed again and again. Negative: the store has failed. */
int remake_stray(struct store_log *s);
int store_log_scrub(struct store *store, uint32_t queue, const struct store_scrub_place *from,
                    size_t bytes_max);
bool store_log_scrubbed(struct store *store, uint32_t queue, struct store_scrub *ret);

/* ---- store_log_mark.c */
int store_log_mark(struct store *store, uint32_t format, char *why);
uint32_t store_log_format(struct store *store);
/* After the data file is opened: if STORE and s:format differ, raises the lower one. On a full disk
 * both stay as they are until the next store_log_mark. */
int store_log_mend_mark(struct store_log *s, char *why);

/* ---- store_log_recover.c */
/* Opens the log and fills the tables. Single thread. */
int store_log_recover(struct store_log *s, const struct log_options *options, char *why);

#endif
