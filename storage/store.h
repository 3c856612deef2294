/* store: the interface of a storage engine, as a struct of functions.
 *
 * A store holds records (one state per key, always merged by version) and a few small durable facts
 * (named values). Every accepted operation gets a log sequence number (LSN) from one growing
 * counter. `durable` is the LSN up to which all operations survive a power cut. A read *reveals* an
 * LSN if its result depends on that operation. Callers never see transactions.
 *
 *   submit(ops) ------> lsn             operations of one queue take effect in the order submitted
 *        ...            notify(queue)   something to reap, or durable has moved
 *   reap(queue) ------> dones           each operation's outcome, only once it is durable
 *   get/scan    ------> state + lsn     may show what is not durable yet: the caller must wait
 *                                       until durable >= lsn before it passes the result on
 *
 * Queues: one per worker, plus one for control (index n_workers). All calls of one queue come from
 * one thread; different queues need no locking by the caller. A queue's reads see everything that
 * the queue has reaped. Bytes that a read returns are borrowed until that queue's read_end, which
 * also releases the snapshot. Call read_end at the end of each wake-up: a pinned snapshot costs
 * disk.
 *
 * Failures: -ERR_NO_SPACE (see SPACE below), -ERR_CORRUPT for a record that fails its checksum (it
 * is never served and never treated as absent), -ERR_NO_MEMORY, -ERR_FULL (a queue limit is
 * reached: retry later). A failed write or sync that leaves the disk's content unknown is fatal:
 * the store marks its directory SUSPECT, calls config.fatal (which must not return to the store and
 * normally ends the process) and acknowledges nothing more.
 *
 * SPACE: puts are refused when more than STORE_SPACE_PERCENT of the map is used, or less than
 * min(15 %, 4 GiB) of the file system is free. Deletes, hollow records and facts may use the
 * rest. Puts marked `needed` may use half of the rest, though an engine may refuse them too.
 * Free pages of store_log's data file count as free space. A put that stores nothing (DUPLICATE,
 * SUPERSEDED) takes no space and is answered as usual.
 *
 * Engines: store_log (a node's), store_mem (the simulator's disk and the tests' oracle). In
 * store_log only the queue that owns a token may touch that token's records.
 */
#ifndef QUOIT_STORAGE_STORE_H
#define QUOIT_STORAGE_STORE_H

#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "proto/base/limits.h"
#include "proto/base/scheduler.h"
#include "proto/level.h"
#include "proto/order_key.h"
#include "proto/state.h"
#include "proto/wire/wire.h"

#define STORE_SPACE_PERCENT 85u

/* Token bits that select a leaf of the hash tree: the top 20, whatever the number of partitions. */
#define STORE_LEAF_BITS TREE_LEAF_BITS

/* Most operations, and most bytes, that one queue may have submitted and not reaped. */
#define STORE_QUEUE_OPS_MAX 65536u
#define STORE_QUEUE_BYTES_MAX (128u << 20)

/* Most operations in one submit. */
#define STORE_SUBMIT_MAX 4096u

/* A cursor is a store key (storage/record.h), opaque to callers. */
#define STORE_CURSOR_BYTES_MAX LIMIT_STORE_KEY_BYTES

/* Writes the cursor that continues after this record to out[STORE_CURSOR_BYTES_MAX] and returns its
 * length. For callers that cut a page short. (record.c) */
size_t store_cursor_encode(uint64_t token, const struct key *key, uint8_t *out);
/* Decodes the token and key that a cursor names; the key borrows from the cursor. 0, or
 * -ERR_CORRUPT: not a valid cursor. For a record on disk that means that the key itself is damaged
 * and the true key is unknown. (record.c) */
int store_cursor_decode(struct slice cursor, uint64_t *ret_token, struct key *ret);

/* The token of the key that a cursor names; arbitrary for an invalid cursor. Of an own record it
 * gives the last token of the band, which has the same owner and zone as the record's. */
uint64_t store_cursor_token(struct slice cursor);

/* Most deferred reads (fetch) that one queue may have outstanding: some tens of milliseconds of
 * disk time. They are served in order, and further reads are refused. A longer backlog would only
 * be read for clients that have retried meanwhile. */
#define STORE_FETCH_MAX 1024u
/* The same, with the reads that tries have deferred. Further tries wait for the disk. */
#define STORE_BACKLOG_MAX (2 * STORE_FETCH_MAX)

enum store_fetch {
    STORE_FETCH_NOW,   /* read now; the read may still wait for the disk */
    STORE_FETCH_LATER, /* the read would wait: `fetched` reports when it will not */
    STORE_FETCH_FULL   /* the read would wait and the backlog is full: refuse as overloaded */
};

/* Tries after which reads wait for the disk: memory may be too short to keep their pages. Each
 * level of the data file's trees can take a try, and so can some thousand scattered records. */
#define STORE_TRIES_MAX 32u
/* The cookie of a caller that retries by its own timer. A queue defers one such try at a time. */
#define STORE_COOKIE_NONE UINT64_MAX

/* The tries of some reads: see try_begin. */
struct store_try {
    uint64_t cookie;   /* the caller's; comes back from `fetched` */
    uint32_t n_failed; /* 0 at first; the store counts */
};

/* Formats of a store's directory. The released version, which knew no cluster levels, wrote format
 * 2. Level N has format 2 + N. */
#define STORE_FORMAT_RELEASED 2u
#define STORE_FORMAT_FIRST (STORE_FORMAT_RELEASED + LEVEL_FIRST)

/* The highest format that this build opens. */
static inline uint32_t store_format_max(void)
{
    return STORE_FORMAT_RELEASED + level_max();
}

/* Size of the buffer for a message that says why a store cannot be opened or marked. */
#define STORE_WHY_BYTES 512

/* Longest name of a fact, in bytes. */
#define STORE_META_NAME_MAX 32u

enum store_op_type {
    STORE_OP_MERGE = 1, /* merge state into key; `heal` says what to do with a damaged record */
    STORE_OP_CLOCK = 2, /* raise the clock bound (a maximum; never falls) */
    STORE_OP_META = 3   /* set the small fact `name` to `value` */
};

struct store_op {
    enum store_op_type type;
    uint64_t cookie;    /* the caller's; comes back in store_done */
    uint64_t until_ms;  /* the caller's deadline; 0: none. Engines ignore it */
    uint64_t token;     /* MERGE */
    struct key key;     /* MERGE */
    struct state state; /* MERGE */
    /* MERGE: the blob that holds key and value, which the store may reference; or NULL: the store
     * copies them during submit. */
    struct blob *owner;
    /* MERGE: if the stored record fails its checksum, replace it as if it were absent; an intact
     * record is merged as usual. Set this only for a state merged from a majority of the other
     * replicas, because the damaged record's content is lost. */
    bool heal;
    /* MERGE: a read fails unless this is stored. May use half of the space kept for deletes. */
    bool needed;
    /* MERGE: a purge floor (a version's clock), read during submit, or NULL. A state whose
     * version.hlc, of a strong one its term, is at or below the floor is not stored: the outcome is
     * SUPERSEDED_FLOOR with version {*floor, 0}. If the same or a newer version is stored already,
     * the outcome is DUPLICATE or SUPERSEDED as usual. */
    const uint64_t *floor;
    bool overtakes;     /* META: may be stored before earlier merges. Engines ignore it */
    uint64_t clock;     /* CLOCK: milliseconds since 1970 */
    struct slice name;  /* META */
    struct slice value; /* META: at most LIMIT_VALUE_BYTES */
};

struct store_done {
    uint64_t cookie;
    int error; /* 0, or negative: nothing was stored */
    /* MERGE: STORED, DUPLICATE, SUPERSEDED (`version` is the winner's) or SUPERSEDED_FLOOR. */
    enum wire_outcome outcome;
    struct version version;
    uint64_t missing_bytes; /* with -ERR_NO_SPACE: bytes that must become free; 0: unknown */
    uint64_t lsn;           /* the LSN that the outcome reveals; durable when reaped */
};

/* Without `low`: the records of the shared ring with tokens first .. last, both included.
 *
 * With `low` it is an *interval* of records of buckets with their own partitions: those with store
 * keys at or above low and below high. It lies in one band, whose last token is both first and
 * last. The bytes are borrowed for the call. */
struct store_range {
    uint64_t first, last;
    struct slice low, high;
};

static inline bool store_range_is_interval(const struct store_range *range)
{
    return range->low.len > 0;
}

/* True if both are intervals, and have keys in common. */
static inline bool store_intervals_overlap(const struct store_range *a, const struct store_range *b)
{
    return store_range_is_interval(a) && store_range_is_interval(b) &&
           slice_compare(a->low, b->high) < 0 && slice_compare(b->low, a->high) < 0;
}

/* Writes the store key at which an order key (proto/order_key.h) begins in an area to
 * out[STORE_CURSOR_BYTES_MAX]. With an empty order key that is the beginning of the area, and the
 * end of the area before it. In a range bucket the order key has no zero byte. (record.c) */
struct slice store_bound_encode(uint32_t band, uint32_t bucket, uint32_t area,
                                struct slice order_key, uint8_t *out);
/* Bytes of such a store key before its order key. */
#define STORE_AREA_BYTES 16u
/* Its bytes before the area: the band's last token and the bucket. */
#define STORE_BAND_BYTES 12u

/* True if a store key, or a bound, lies among the own records of a band: behind its hashed ones. */
static inline bool store_key_is_own(struct slice key)
{
    uint64_t token;

    if (key.len < STORE_BAND_BYTES || key.data[8] < BUCKET_OWN >> 24)
        return false;
    token = bytes_get_be(key.data, 8);
    return token == order_band_last(order_band(token));
}

struct store_band_bytes {
    uint8_t low[STORE_BAND_BYTES], high[STORE_AREA_BYTES];
};

/* The interval of all own records of a band, whatever their buckets and areas. It borrows from
 * `bytes`. (record.c) */
struct store_range store_band_range(uint32_t band, struct store_band_bytes *bytes);

/* A store key, or a bound between two, in bytes of its own. */
struct store_bound {
    size_t len;
    uint8_t bytes[STORE_CURSOR_BYTES_MAX];
};

static inline struct slice store_bound_slice(const struct store_bound *bound)
{
    return slice_of(bound->bytes, bound->len);
}

/* The key may lie in the bound itself. Bytes beyond STORE_CURSOR_BYTES_MAX are left out. */
static inline void store_bound_set(struct store_bound *bound, struct slice key)
{
    bound->len = key.len < sizeof(bound->bytes) ? key.len : sizeof(bound->bytes);
    if (bound->len > 0)
        memmove(bound->bytes, key.data, bound->len);
}

/* Most parts into which one step of a comparison cuts an interval. */
#define STORE_CUT_PARTS 32u

/* Ascending bounds inside an interval, which cut it into n + 1 parts. */
struct store_cut {
    uint32_t n;
    struct store_bound bounds[STORE_CUT_PARTS - 1];
};

/* The records that a purge round lists: those with a version.hlc at or below `floor` that `closed`
 * does not forget. */
struct store_filter {
    uint64_t floor;
    struct purge_floor closed;
};

/* Work of one turn of `sum`, in units of about a microsecond: other work waits meanwhile. */
#define STORE_SUM_BUDGET 4096u

struct store_sum {
    uint64_t digest; /* XOR of merge_digest */
    uint64_t n_records;
    uint64_t lsn;            /* as in store_info */
    struct store_bound rest; /* the interval from here on is not summed; empty: all of it is */
};

/* The counts of an interval, while `weigh` adds them up. */
struct store_weight {
    int64_t bytes_max; /* it stops before the record that would take n_bytes above this */
    /* It may take chunks wholly or not at all, and look up only some of the records that recent
     * writes replace. A count may then fall, and `rest` may be the key of a record that is gone. */
    bool estimates;
    int64_t n_records, n_bytes; /* as in store_info, but n_records is without tombstones */
    int64_t n_tombstones;
    uint64_t first_end_ms;   /* as in store_info; 0: no record expires */
    bool is_full;            /* out: it has stopped for bytes_max */
    struct store_bound rest; /* out: as in store_sum, but it may be range.low if is_full */
};

/* The earlier of two moments; 0 is never. */
static inline uint64_t store_earlier_end(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms && (!b_ms || a_ms < b_ms) ? a_ms : b_ms;
}

/* Most records that an `estimate` looks up on disk: some tens of microseconds. */
#define STORE_ESTIMATE_LOOKUPS 32u

/* Keys of one get_many. */
#define STORE_READS_MAX 32u

struct store_reads {
    uint32_t n;
    uint64_t tokens[STORE_READS_MAX];
    struct key keys[STORE_READS_MAX];
    /* Out: what `get` gives for each. */
    struct store_read {
        int error;
        uint64_t lsn;
        struct state state;
    } found[STORE_READS_MAX];
};

struct store_item {
    uint64_t token;
    struct key key;
    struct state state;
};

/* The definition of an index. A record of the bucket has at most one *entry* in it: the encoded
 * value of its field, or in the index of stamps that of state_stamp, which for an intent is the
 * highest number. Tombstones, hollow records and intents have no fields. */
struct store_index {
    uint32_t bucket;
    uint32_t id;       /* 0: the bucket's stamps */
    struct slice path; /* packed (proto/query/field_path.h); empty for stamps */
};

#define STORE_INDEXES_MAX (LIMIT_BUCKETS_MAX * (LIMIT_INDEXES_MAX + 1u))

/* An index in the data file, for all of a node's records. */
struct store_index_info {
    bool is_built;
    bool is_paused;    /* the build waits for space */
    bool awaits_flush; /* a memtable is older than the index, so scans cannot use it yet */
    uint32_t permille; /* the share of the ring that is built; 1000 only if is_built */
    uint64_t n_entries;
    uint64_t n_bytes; /* an estimate of their space on disk */
};

/* The entries of one index that have a value from low to high, both included. Values are encoded as
 * in proto/query/index_value.h. */
struct store_entries {
    uint32_t index; /* bucket_index.id; 0: the bucket's stamps */
    struct slice low, high;
    /* A sample is of the first range's index. Only its first STORE_WITNESSES_MAX entries need be
     * looked at, and of those only the ones count that pass time_order_is_witness with `time`. */
    bool is_sample;
    struct slice time;
};

/* Of a sample, for each page. Each may cost the read of a record that cannot match. */
#define STORE_WITNESSES_MAX 32u
#define STORE_RANGES_MAX 8u

/* Lets a scan leave out the records that have no entry in any of these ranges, and all records of
 * other buckets. It need not: an index may be unknown, or not built yet. */
struct store_index_scan {
    uint32_t bucket;
    size_t n;
    struct store_entries ranges[STORE_RANGES_MAX];
};

/* What a scan reads: the records that range, cursor, low and high all admit. */
struct store_scan {
    struct store_range range;
    /* Go on after this store key, in the direction of the scan; empty: from the start. */
    struct slice cursor;
    /* Store keys at or above low and below high; any bytes up to STORE_CURSOR_BYTES_MAX; empty: no
     * bound. */
    struct slice low, high;
    bool reverse;
    size_t bytes_max;
    uint64_t time_max_ns;               /* the page may end after about this time; 0: no limit */
    const struct store_index_scan *via; /* may be NULL */
};

/* One page of a scan. The caller provides items[cap]; slices are borrowed until read_end. */
struct store_page {
    struct wire_record *items;
    size_t cap;
    size_t n;       /* out */
    size_t bytes;   /* out: keys and values */
    uint64_t lsn;   /* out: highest that the page reveals */
    bool more;      /* out: the range may go on after the last item */
    bool is_sifted; /* out: `via` was used */
    uint8_t cursor[STORE_CURSOR_BYTES_MAX];
    size_t cursor_len; /* out: length of the last item's store key, in cursor; 0: none */
};

/* Share of a zone's records, one in this many, that is worth reading the whole zone to remove. */
#define STORE_PURGE_SHARE 16u

struct store_info {
    uint64_t n_records;    /* tombstones included */
    uint64_t n_tombstones; /* hollow records included */
    uint64_t n_expiring;   /* records with a moment that still have their value */
    /* Valid if n_expiring > 0. None of those records expires before first_end_ms. By due_ms, one
     * record in STORE_PURGE_SHARE may have expired: an estimate; UINT64_MAX: never. */
    uint64_t first_end_ms, due_ms;
    uint64_t n_bytes;           /* keys and values */
    struct version max_version; /* upper bound; may be that of a record that is gone */
    uint64_t lsn; /* must be durable before these figures are passed on; 0: they are durable */
};

/* 0: no record expires. */
static inline uint64_t store_first_end_ms(const struct store_info *info)
{
    return info->n_expiring ? info->first_end_ms : 0;
}

/* Buckets that can be counted at once: all that exist, and some that wait to be purged. */
#define STORE_BUCKETS_MAX (LIMIT_BUCKETS_MAX + 64u)

/* Counts by bucket. The default bucket is not listed: it has the rest of the totals. */
struct store_buckets {
    uint32_t n;
    bool is_partial; /* the list has overflowed: some records are missing from it */
    struct store_bucket {
        uint32_t id;
        uint64_t n_records, n_tombstones, n_bytes; /* as in store_info */
    } list[STORE_BUCKETS_MAX];                     /* ascending by id */
};

/* What a purge does to the records of its range (purge_rule.h). */
struct store_purge {
    struct purge_floor closed; /* records that it forgets are removed */
    struct purge_floor opened; /* other records that it forgets become hollow */
    struct bucket_ids dropped; /* records of these buckets are removed; copied during the call */
    struct bucket_ids feeds;   /* of these, none that was stamped above `kept`; copied too */
    uint64_t kept;
};

/* A store's counters since its start: X(field, kind, name of the metric, its help). A new counter
 * is its row, and the increment of `counts.field` in the engine. The two lists stand in different
 * places of /metrics. */
#define STORE_PURGE_FIGURES(X)                                                                     \
    X(n_purged, counter, "quoit_store_purged_total",                                               \
      "Records purged because they were deleted, expired, or in a dropped bucket.")
#define STORE_WORK_FIGURES(X)                                                                      \
    X(n_ops, counter, "quoit_store_operations_total", "Operations submitted to the store.")        \
    X(n_syncs, counter, "quoit_store_syncs_total", "Syncs of the write-ahead log.")                \
    X(n_fetched, counter, "quoit_store_deferred_reads_total",                                      \
      "Reads that missed memory and waited for the disk on another thread.")                       \
    X(n_sifted, counter, "quoit_store_index_pages_total",                                          \
      "Pages of queries and change feed catch-ups served from an index alone.")                    \
    X(n_unsifted, counter, "quoit_store_index_fallbacks_total",                                    \
      "Pages that fell back to a scan because the index was not built or not selective enough.")   \
    X(flushed_bytes, counter, "quoit_store_flushed_bytes_total",                                   \
      "Bytes of sorted runs written by flushes.")                                                  \
    X(compacted_bytes, counter, "quoit_store_compacted_bytes_total",                               \
      "Bytes of sorted runs written by compactions.")                                              \
    X(n_flush_pauses, counter, "quoit_store_flush_pauses_total",                                   \
      "Pauses of flushes, which slow writes, because compaction was behind.")
#define STORE_FIGURES(X) STORE_PURGE_FIGURES(X) STORE_WORK_FIGURES(X)
#define STORE_STATS_FIELD(field, ...) uint64_t field;

/* The steps of a manual compaction: X(name, what it does). */
#define STORE_COMPACT_STEPS(X)                                                                     \
    X(STORE_COMPACT_IDLE, "done")                                                                  \
    X(STORE_COMPACT_TABLES, "flushing memtables")                                                  \
    X(STORE_COMPACT_RUNS, "compacting sorted runs")                                                \
    X(STORE_COMPACT_PAGES, "clearing the data file")                                               \
    X(STORE_COMPACT_READERS, "waiting for older snapshots")                                        \
    X(STORE_COMPACT_FREE_PAGES, "returning free pages")                                            \
    X(STORE_COMPACT_LOG, "clearing the log")
#define STORE_COMPACT_STEP(name, text) name,

enum store_compact_step {
    STORE_COMPACT_STEPS(STORE_COMPACT_STEP)
};

struct store_compact {
    uint64_t n_asked, n_ended; /* calls of `compact`; those whose compaction has ended */
    int error;                 /* of the last one that has ended */
    enum store_compact_step step;
    uint32_t percent; /* of that step */
};

/* All zero in a store without sorted runs. */
struct store_runs {
    uint64_t n_runs, bytes; /* the files, which used_bytes includes */
    uint64_t logical_bytes; /* store keys and values of their live records */
    uint64_t dead_bytes;    /* of deleted and replaced records, which compaction will free */
    uint64_t debt_bytes;    /* the input of the compactions that are due */
    uint64_t lacks_bytes;   /* disk space without which one of those cannot run; 0: all can */
    uint64_t from_bytes;    /* used_bytes at which they turn on; 0: they are; UINT64_MAX: never */
    uint32_t n_gaps;
    bool slows_writes; /* compaction is behind */
    bool is_converting;
};

/* Gaps that are kept apart. A further one widens the last. */
#define STORE_GAPS_MAX 16u

/* Store keys among which records were lost with a damaged block: those at or above low, and below
 * high. Both have a token and a bucket. In a gap a get of an absent key, and any scan, is
 * -ERR_CORRUPT, until the caller has healed all keys that a majority of the other slots has. */
struct store_gap {
    uint64_t serial; /* changes if more is lost */
    struct store_bound low, high;
};

struct store_stats {
    /* The size limit; what counts towards it: the data file without its free pages, and runs. */
    uint64_t map_bytes, used_bytes;
    struct store_runs runs;
    struct store_compact compact;
    uint64_t free_bytes; /* pages of the data file that are free for reuse */
    /* Commits since the oldest open snapshot, which keeps the pages they replaced from being
     * reused; 0: no snapshot is behind. */
    uint64_t snapshot_age;
    uint64_t fs_free_bytes, fs_bytes;
    uint64_t room_bytes; /* space left for puts, in map and on disk; 0: puts are refused */
    /* Bytes that must become free, by deletes or on the disk, before puts are accepted again; 0:
     * puts are accepted, or the amount is unknown, as with a quota. */
    uint64_t missing_bytes;
    uint64_t n_records;       /* records on their way to disk may count twice */
    uint64_t n_in_memory;     /* of n_records: this queue's that are not in the data file yet */
    uint64_t in_memory_bytes; /* space that such records of all queues may take in the data file */
    uint64_t n_tombstones;    /* deleted and hollow records in the data file; of store_log only */
    STORE_FIGURES(STORE_STATS_FIELD)
    uint64_t work_us[WORK_CLASSES]; /* time of the store's own background work */
    uint64_t durable;
    bool space_low; /* puts are refused, or some were a moment ago */
    bool map_low;   /* the cause of space_low is the map, not a disk */
    /* The cause of space_low is memory, mappings or descriptors. room_bytes then means nothing. */
    bool lacks_memory;
};

/* ---- scrub: what lies on disk is read again, a slice at a time ---- */

/* Zones: equal parts of the ring, which a scrub goes through one after the other. */
#define STORE_ZONES 1024u
/* Most bytes that one slice may be asked to read, because a slice pins a snapshot. */
#define STORE_SCRUB_BYTES_MAX (8u << 20)
/* Most bad records in one slice. The slice ends at this count, so that each one is named. */
#define STORE_SCRUB_BAD_MAX 16u

/* Position of a scrub. Zeroed: the start of the ring. Only `zone` set: the start of that zone. The
 * own records of a band follow the others of its last zone; among them, `zone` and `after` alone
 * are a position too. The other fields are private to the engine. */
struct store_scrub_place {
    uint32_t zone;
    bool differs; /* a leaf of the zone before this position does not match its records */
    /* The partly counted leaf: its index in the zone, its digest in the summary, and the digest of
     * the records counted. */
    uint32_t leaf;
    uint64_t leaf_told, leaf_counted;
    size_t after_len;                      /* 0: at the beginning of the zone */
    uint8_t after[STORE_CURSOR_BYTES_MAX]; /* store key of the last intact record */
    uint32_t n_behind; /* damaged or misplaced entries passed directly after that record */
};

/* Result of one slice. */
struct store_scrub {
    struct store_scrub_place next; /* where the next slice begins */
    uint32_t zone;                 /* the zone that was read, wholly or in part */
    /* 0, or negative. -ERR_CORRUPT: pages of the zone are unreadable and the rest of the zone is
     * skipped, or its records are out of order, so that reads may miss them. -ERR_FORMAT: a newer
     * version wrote the zone. Others, such as -ERR_NO_SPACE: `next` is the start of the same zone;
     * retry later. */
    int error;
    uint64_t n_records, n_bytes; /* records read; bytes of their keys and values */
    bool remade;                 /* the zone's summary did not match its records and was rebuilt */
    /* Records that fail their checksum. `bad` holds the cursors of n_named of them: decode each and
     * heal its key, unless decoding gives -ERR_CORRUPT. The others lie where their key cannot
     * belong, so there is nothing to heal. */
    uint64_t n_bad;
    size_t n_named;
    struct store_scrub_bad {
        size_t len;
        uint8_t cursor[STORE_CURSOR_BYTES_MAX];
    } bad[STORE_SCRUB_BAD_MAX];
};

static inline bool store_scrub_at_zone(const struct store_scrub_place *at)
{
    return at->after_len == 0;
}

struct store_config {
    uint32_t n_workers; /* queues 0 .. n_workers - 1, and n_workers for control */
    /* Records belong to the queues of the first n_owners workers, by token_worker(token, n_owners);
     * 0: to all of them. See store_log.h: not every engine cares. */
    uint32_t n_owners;
    /* Called from the store's threads, or from inside a call of any queue, when this queue has
     * outcomes to reap, durable has moved, or a call that was refused as FULL may be retried. Must
     * do no more than wake the queue's thread. */
    void (*notify)(void *ctx, uint32_t queue);
    /* The disk's content is unknown, or the store is damaged. `sentence` says what happened and
     * what to do. */
    void (*fatal)(void *ctx, const char *sentence);
    /* A problem that the store survives but the operator should know of. Called from the store's
     * threads. May be NULL. */
    void (*warn)(void *ctx, const char *sentence);
    void *ctx;
};

struct store;

struct store_ops {
    /* Takes all n operations or none, 1 <= n <= STORE_SUBMIT_MAX. Returns 0 and the last
     * operation's LSN in *ret_lsn; -ERR_FULL; -ERR_NO_MEMORY; -ERR_IO after a fatal failure; or the
     * error for a key, name or value beyond its limit.
     *
     * Two errors are reported per operation, in its store_done: -ERR_NO_SPACE, and -ERR_CORRUPT if
     * the stored record fails its checksum and `heal` is not set. (An engine that knows the new
     * version to be higher may store it instead.)
     *
     * After -ERR_FULL, wait for notify (which may have come already, if outcomes are left to reap),
     * reap, then retry the same submit, or a smaller one if it has several operations. A single
     * operation of legal size is never refused for ever. */
    int (*submit)(struct store *s, uint32_t queue, const struct store_op *ops, size_t n,
                  uint64_t *ret_lsn);
    /* Takes up to max durable outcomes and returns their number. They come in LSN order, except
     * that a load's outcome comes whenever the load is done. */
    size_t (*reap)(struct store *s, uint32_t queue, struct store_done *out, size_t max);
    /* The LSN up to which all operations are durable. Any thread. */
    uint64_t (*durable)(struct store *s);

    /* Reads one key. 0 (ret->kind is STATE_NONE if the key is absent), -ERR_CORRUPT, -ERR_IO.
     * *ret_lsn must be durable before the result is passed on; 0: the result is durable. */
    int (*get)(struct store *s, uint32_t queue, uint64_t token, const struct key *key,
               struct state *ret, uint64_t *ret_lsn);
    /* A `get` of each key, whose CPU cache misses overlap. May be NULL: call store_get_many. */
    void (*get_many)(struct store *s, uint32_t queue, struct store_reads *reads);
    /* The records that `what` admits, tombstones included, in key order or its reverse, until
     * page->cap records or bytes_max bytes (at least one record). If it admits none, the page is
     * empty and has no `more`. The slices of `what` may point to page->cursor; one that is longer
     * than STORE_CURSOR_BYTES_MAX is -ERR_BAD_REQUEST.
     *
     * -ERR_CORRUPT for a bad record among those admitted: page->cursor then names that record, so
     * that the caller can skip it or have it healed. If cursor_len is 0 instead, the next key is
     * unknown.
     *
     * With `via` the page has every admitted record with an entry in its ranges, up to the cursor,
     * and may have any other. A reverse scan uses no index. */
    int (*scan)(struct store *s, uint32_t queue, const struct store_scan *what,
                struct store_page *page);
    void (*read_end)(struct store *s, uint32_t queue);

    /* Asks whether a get of the key, or a merge of version *put (if not NULL), would wait for the
     * disk. On STORE_FETCH_LATER another thread does the waiting, and `fetched` returns the cookie
     * after a notify; then do the get or merge without asking again. This and the next four
     * functions are NULL in an engine that never defers reads. */
    enum store_fetch (*fetch)(struct store *s, uint32_t queue, uint64_t cookie, uint64_t token,
                              const struct key *key, const struct version *put);
    /* The same for all other reads of records, counts and digests. Between try_begin and try_end,
     * reads do not wait for the disk; call nothing else there. try_end judges them:
     *
     *   STORE_FETCH_NOW    their results are valid
     *   STORE_FETCH_LATER  they have left data out: discard all their results, errors and outputs.
     *                      Another thread reads that data; try again when `fetched` has the cookie
     *   STORE_FETCH_FULL   discard them too, but no cookie comes. The next try blocks */
    void (*try_begin)(struct store *s, uint32_t queue, const struct store_try *t);
    enum store_fetch (*try_end)(struct store *s, uint32_t queue, struct store_try *t);
    /* Takes up to max cookies of finished fetches, in any order, and returns their number. */
    size_t (*fetched)(struct store *s, uint32_t queue, uint64_t *cookies, size_t max);
    /* False: fetch would answer STORE_FETCH_NOW for every key, and need not be asked. */
    bool (*is_cold)(struct store *s, uint32_t queue);

    /* Appends a fact's last durable value to out. 0, -ERR_IO, or 1 if the fact was never set. */
    int (*meta_get)(struct store *s, uint32_t queue, struct slice name, struct buf *out);
    /* The clock bound as last made durable; 0 if never set. */
    uint64_t (*clock_bound)(struct store *s);

    /* Bulk operations, each with one outcome for reap. load merges items, which are sorted by store
     * key, in few transactions. It copies the bytes; more than STORE_QUEUE_BYTES_MAX is
     * -ERR_BAD_REQUEST. If it meets a damaged record, that record stays and the load's outcome is
     * -ERR_CORRUPT. wipe deletes a range for good, without tombstones. */
    int (*load)(struct store *s, uint32_t queue, uint64_t cookie, const struct store_item *items,
                size_t n);
    int (*wipe)(struct store *s, uint32_t queue, uint64_t cookie, struct store_range range);

    /* Removes or hollows records of the range (whole leaves) on disk, as `what` says. Records that
     * other queues still hold in memory may stay until a later purge. So may records of a bucket
     * that the queue submits after one of its purges has named the bucket as dropped. Works in
     * slices, so that other operations do not wait. The outcome can be reaped when the purge is on
     * disk. One purge at a time per queue: -ERR_FULL while another is under way.
     *
     * Call this only when the closed floor and the dropped ids are durable. A purge is not logged,
     * so after a restart before the outcome the caller asks again. A crash may bring removed
     * records and dropped values back, but never the older values that they hid. */
    int (*purge)(struct store *s, uint32_t queue, uint64_t cookie, struct store_range range,
                 const struct store_purge *what);

    /* vnode_info returns the counts of a range. leaves returns its hash tree leaves (XOR of
     * merge_digest): one u64 for each leaf from that of range.first to that of range.last, and in
     * *ret_lsn an LSN as in store_info. Both may read the whole range. A record that fails its
     * checksum is left out, at the latest once a scrub has met it. So the leaves show that a record
     * is missing, and only a read shows why.
     *
     * An interval is one leaf, and reading it may take long: a node uses `sum`. The counts of an
     * interval are upper bounds if many thousands of its records are not in the data file yet. */
    int (*vnode_info)(struct store *s, uint32_t queue, struct store_range range,
                      struct store_info *ret);
    int (*leaves)(struct store *s, uint32_t queue, struct store_range range, uint64_t *ret,
                  uint64_t *ret_lsn);

    /* vnode_info, which also adds the range's counts by bucket to *buckets. */
    int (*bucket_info)(struct store *s, uint32_t queue, struct store_range range,
                       struct store_info *ret, struct store_buckets *buckets);

    /* The counts of one zone (STORE_ZONES), in total and by bucket, for a caller that asks often.
     * They are exact unless the zone has more than STORE_ESTIMATE_LOOKUPS records that are not in
     * the data file yet, of which the first thousands are then estimated, and it returns 1; or
     * a wipe is under way. NULL in the model. */
    int (*estimate)(struct store *s, uint32_t queue, uint32_t zone, struct store_info *ret,
                    struct store_buckets *ret_buckets);

    /* Cuts an interval into parts of about equal size, without reading records. ret->n is 0 if it
     * is too small for that: some hundreds of records. */
    int (*cut)(struct store *s, uint32_t queue, struct store_range range, struct store_cut *ret);
    /* Sums the records of an interval, or those that the filter (may be NULL) admits. Takes its
     * work off *budget. When that is used up, it stops at ret->rest, which lies above range.low;
     * range.low may point to it. Damaged records are left out, as from leaves. With a filter, one
     * that has to be read is -ERR_CORRUPT instead, and ret->rest names it, if its key is known. */
    int (*sum)(struct store *s, uint32_t queue, struct store_range range,
               const struct store_filter *filter, size_t *budget, struct store_sum *ret);
    /* Adds the counts of an interval to *weight, in turns like those of `sum`. They may include
     * writes that are not durable. */
    int (*weigh)(struct store *s, uint32_t queue, struct store_range range, size_t *budget,
                 struct store_weight *weight);

    /* Starts one slice of a scrub at `from`. It reads about bytes_max bytes of one zone's records
     * (at most STORE_SCRUB_BYTES_MAX, at least one record) and checks them against their checksums
     * and the zone's summary, all in one snapshot. A wrong summary is rebuilt before the result is
     * reported. Records that are not on disk yet are not checked.
     *
     * If reading may wait, a thread of the store does it; `scrubbed` has the result after a notify.
     * The caller sets the pace. Returns 0; -ERR_NO_MEMORY; -ERR_FULL while another slice is under
     * way or its result has not been taken. */
    int (*scrub)(struct store *s, uint32_t queue, const struct store_scrub_place *from,
                 size_t bytes_max);
    /* True: *ret is the outcome of the slice that this queue asked for. */
    bool (*scrubbed)(struct store *s, uint32_t queue, struct store_scrub *ret);

    /* Tells the store how the cluster computes tokens from keys; call it as soon as that is known.
     * It never changes. From then on, a record that fails its checksum and whose token does not
     * match its key is a *stray*. A stray cannot be healed, because its true key is unknown. Reads
     * skip it and the store removes it, so that the leaves show a missing record. One thread only.
     * NULL in an engine that reports strays like other damaged records. */
    void (*know_tokens)(struct store *s, const struct token_space *space);

    /* Sets all indexes: at most STORE_INDEXES_MAX, in any order, each once. Those that are new are
     * built in the background, once the directory is marked for LEVEL_QUERIES; the others are
     * removed. A restart keeps them. Copies the list, and does not block. One thread only.
     * 0, or -ERR_NO_MEMORY: nothing has changed. */
    int (*define)(struct store *s, const struct store_index *list, size_t n);
    /* All zero for an index that is not defined, or not begun. Any queue gets the same answer. It
     * is a read, of some microseconds: call read_end. */
    void (*index_info)(struct store *s, uint32_t queue, uint32_t bucket, uint32_t id,
                       struct store_index_info *ret);

    /* Marks the directory with a format: programs that do not know the format then refuse to open
     * it. Blocks until the mark is durable; any thread, until close. A format at or below the
     * present mark changes nothing. Errors, each with a message in why[STORE_WHY_BYTES]:
     * -ERR_FORMAT: this build does not know the format; -ERR_NO_SPACE, -ERR_NO_MEMORY: the mark is
     * unchanged, and the call may be retried; -ERR_IO: the store has failed. */
    int (*mark)(struct store *s, uint32_t format, char *why);
    /* The format that the directory is marked with. Any thread. */
    uint32_t (*format)(struct store *s);

    /* Begins a manual compaction, or begins it again. It returns unused space, and erases from the
     * store's files every value that was replaced, purged or wiped before the call. `stats` has
     * its progress. Any thread. This and the next two are NULL in the model. */
    void (*compact)(struct store *s);
    /* Returns their number. Any thread. */
    size_t (*gaps)(struct store *s, struct store_gap out[STORE_GAPS_MAX]);
    /* Declares the beginning of a gap healed: all below a bound. The heals must be durable. It
     * takes effect soon, or not at all if another call or a restart comes first. Any thread. */
    void (*close_gap)(struct store *s, uint64_t serial, struct slice below);

    int (*stats)(struct store *s, uint32_t queue, struct store_stats *ret);
    /* Finishes what was submitted, then frees. Queues must not be used any more. */
    void (*close)(struct store *s);
};

/* Engines embed this as their first member. */
struct store {
    const struct store_ops *ops;
};

/* get_many, for any engine. */
static inline void store_get_many(struct store *s, uint32_t queue, struct store_reads *r)
{
    if (s->ops->get_many) {
        s->ops->get_many(s, queue, r);
        return;
    }
    for (uint32_t i = 0; i < r->n; i++) {
        r->found[i].state = (struct state){0};
        r->found[i].error =
            s->ops->get(s, queue, r->tokens[i], &r->keys[i], &r->found[i].state, &r->found[i].lsn);
    }
}

/* is_cold, for any engine. */
static inline bool store_is_cold(struct store *s, uint32_t queue)
{
    return s->ops->is_cold && s->ops->is_cold(s, queue);
}

/* try_begin and try_end, for any engine. */
static inline void store_try_begin(struct store *s, uint32_t queue, const struct store_try *t)
{
    if (s->ops->try_begin)
        s->ops->try_begin(s, queue, t);
}

static inline enum store_fetch store_try_end(struct store *s, uint32_t queue, struct store_try *t)
{
    return s->ops->try_end ? s->ops->try_end(s, queue, t) : STORE_FETCH_NOW;
}

/* meta_get for a caller that reads nothing else. It ends the read, which would pin a snapshot. */
static inline int store_read_fact(struct store *s, uint32_t queue, const char *name,
                                  struct buf *ret)
{
    int rc = s->ops->meta_get(s, queue, slice_str(name), ret);

    s->ops->read_end(s, queue);
    return rc;
}

#endif
