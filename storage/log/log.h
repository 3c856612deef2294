/* log: the write-ahead log, which puts all durable changes of a node in one order.
 *
 *   worker 0 --log_append--> +---------+            +------------+ pwritev, fdatasync,
 *   worker 1 --log_append--> | pending | --group--> | log thread | one group in flight
 *   control  --log_append--> +---------+            +------------+
 *       ^                                                |
 *       +---- on_durable(lsn, queues of the group) ------+
 *
 * Records are opaque here (log_record.h): a type and bytes. Each appended list gets consecutive
 * LSNs from one counter of this process: one per operation, even if the operation needs no record.
 * LSNs do not survive a restart; a record's position (its group's sequence number and its index in
 * the group) does.
 *
 * The log's files, in options.dir, are segments of segment_bytes (the first and last ones may be
 * shorter). A segment is filled with zeroes and synced with its directory before use, so that
 * writing a group never allocates. Groups go to the *head* segment. A segment whose records are all
 * applied is reused in place, or removed if there are more than two and the disk is short of space
 * (log_share).
 *
 * A group is a header {magic, format, log id, generation, sequence, record count, length, CRC-32C},
 * its records, and zeroes up to the next multiple of 4 KiB; at most LOG_GROUP_BYTES_MAX, or one
 * record that is larger. The checksum covers header and records and is seeded with the log's random
 * id, so that no value a client sends can look like a group. Exactly one group is in flight: a
 * group is written only after the one before it is synced.
 *
 * Recovery walks the groups after `applied_seq` by sequence number. The first missing or invalid
 * group is the torn tail, unless any segment holds a valid group with a higher number: then the log
 * is damaged, and the error names file and offset. (A bit flip in the very last group looks like a
 * torn write, so that group is cut.) The last good group is rewritten and synced before open
 * returns, because the previous process may have died before its sync and left it in the page cache
 * only.
 */
#ifndef QUOIT_STORAGE_LOG_H
#define QUOIT_STORAGE_LOG_H

#include "proto/base/slice.h"

#define LOG_SEGMENT_BYTES_DEFAULT (64u << 20)
#define LOG_BLOCK_BYTES 4096u
#define LOG_GROUP_BYTES_MAX (1u << 20)
/* The longest record: a value of LIMIT_VALUE_BYTES, its key and headers. */
#define LOG_RECORD_BYTES_MAX ((8u << 20) + 4096u)
/* Least free space to keep ready ahead of the head; below it another segment is made. */
#define LOG_AHEAD_BYTES (16u << 20)
/* Size of the first segments, and least size of the last one. Small, for nodes that store little,
 * but above LOG_AHEAD_BYTES, or the log could not cycle through two segments. */
#define LOG_SEGMENT_BYTES_FIRST (24u << 20)
/* The smallest segment that takes the longest record beside its reserve. */
#define LOG_SEGMENT_BYTES_SMALL (12u << 20)
#define LOG_QUEUES_MAX 65u
#define LOG_WHY_BYTES 512

struct log;

struct log_pos {
    uint64_t seq;
    uint32_t index;
};

/* Location of a group; seq 0: none. */
struct log_place {
    uint64_t seq, offset;
    uint32_t segment;
};

struct log_options {
    const char *dir; /* must exist */
    /* 0: default. A multiple of LOG_BLOCK_BYTES, >= LOG_SEGMENT_BYTES_SMALL (tests with small
     * records may go down to 64 KiB). */
    uint32_t segment_bytes;
    uint64_t bytes_max; /* of all segments, >= 2 * segment_bytes: beyond it appends are FULL */
    uint32_t n_queues;
    bool needs_old; /* if the store had a log and it is gone: -ERR_CORRUPT, not a new log */
    /* Called from the log thread when durable has risen to lsn. touched[q]: queue q has operations
     * that just became durable. Must do no more than wake threads. */
    void (*on_durable)(void *ctx, uint64_t lsn, const bool *touched);
    /* Called from any thread after log_admit has refused, when there is room again or the reason
     * for the refusal has changed (no space on the disk). Must do no more than wake threads. */
    void (*on_room)(void *ctx);
    /* Called from a thread of the log when another segment cannot be made, with the reason. Called
     * once, until a segment is made again. May be NULL. */
    void (*on_short)(void *ctx, const char *sentence);
    /* A write or sync failed: the content of the disk is unknown. Nothing is made durable any more.
     */
    void (*on_fatal)(void *ctx, const char *sentence);
    void *ctx;
};

/* How log_open replays what the previous process left in the log. */
struct log_replay {
    /* Called for each record after the group applied_seq, in order, with the LSN that it gets in
     * this process (from 1 on, all durable). Returns 0 to continue, or an error for log_open to
     * return. The payload is valid only during the call. */
    int (*record)(void *ctx, struct log_pos pos, uint64_t lsn, uint8_t type, struct slice payload);
    void *ctx;
    uint64_t log_id;      /* as the store remembers it; 0: a new store, the directory must hold no
                             segment with groups */
    uint64_t applied_seq; /* groups up to here need no replay */
    uint64_t known_seq;   /* this group was durable: a log that ends before it is an older copy */
    /* The store was stopped cleanly after the group `last`, which is applied_seq, so the log is not
     * searched. A log that ends elsewhere is refused; if there is no log, a new one is begun. */
    bool stopped;
    struct log_place last;
};

/* Opens the log of a directory: replays it, cuts the torn tail, rewrites the last group and makes
 * the first segment. Starts no thread. The store must record *ret_log_id before it appends
 * anything; if that differs from replay->log_id, the log is new and none of it is applied. Returns
 * 0 and *ret, or an error with a message in why: -ERR_IO, -ERR_NO_SPACE, -ERR_NO_MEMORY,
 * -ERR_CORRUPT (names file and offset), -ERR_FORMAT, -ERR_IN_USE (by another process), -ERR_CONFIG
 * (bytes_max), or the error of replay->record. */
int log_open(const struct log_options *options, const struct log_replay *replay, struct log **ret,
             uint64_t *ret_log_id, char why[LOG_WHY_BYTES]);
int log_start(struct log *l);
/* Writes and syncs what was appended, unless the log has failed; ends the threads. */
void log_stop(struct log *l);
void log_free(struct log *l); /* accepts NULL */

/* ---- appending: any thread, each with its own list ---- */

/* A batch of records to append. The caller owns it until log_append takes it. */
struct log_list;

struct log_list *log_list_new(struct log *l); /* recycles used lists; NULL: no memory */
void log_list_free(struct log *l, struct log_list *list);
/* Least length at which a record's last piece is referenced instead of copied. A reference to a few
 * bytes would keep a whole receive buffer alive. */
#define LOG_REF_BYTES_MIN 4096u
/* Adds a record made of the pieces, which are copied. A last piece of at least LOG_REF_BYTES_MIN is
 * referenced instead if `owner`, the blob that holds it, is given. 0, or -ERR_NO_MEMORY with the
 * list unchanged. */
int log_list_add(struct log_list *list, uint8_t type, const struct slice *pieces, size_t n_pieces,
                 struct blob *owner);
/* Like log_list_add, for a record of head_len bytes and then `tail`. Returns the place of the head,
 * which the caller fills before it appends the list; or NULL. */
uint8_t *log_list_place(struct log_list *list, uint8_t type, size_t head_len, struct slice tail,
                        struct blob *owner);
/* Like log_list_place, but lengthens the last record instead, if that has the same type and was
 * copied, and the list has room behind it. */
uint8_t *log_list_extend(struct log_list *list, uint8_t type, size_t head_len, struct slice tail,
                         struct blob *owner);
size_t log_list_bytes(const struct log_list *list);

/* log_admit reserves log space for a list of up to `bytes`: its payloads plus
 * LOG_RECORD_OVERHEAD_BYTES per record. Call it at most once per list, before or after filling the
 * list. An admitted list always finds zero-written space, whatever the disk does; the space is
 * charged until log_append or log_list_free takes the list. With `reserve` (facts, deletes) the
 * list may also use the last LOG_RESERVE_BYTES.
 *
 * Returns 0; -ERR_FULL: retry after on_room; -ERR_NO_SPACE: the disk has no space for another
 * segment (on_room is called when it has, or when the reason changes); -ERR_IO: the log has failed.
 * Up to LOG_RECORD_BYTES_MAX plus overhead is never refused for ever, and 0 bytes are never
 * refused. */
#define LOG_RECORD_OVERHEAD_BYTES 8u
#define LOG_RESERVE_BYTES (4u << 20)
int log_admit(struct log *l, struct log_list *list, size_t bytes, bool reserve);
/* Takes the list (admitted, or empty), which stands for n_ops operations of the queue, and returns
 * the first one's LSN. For an empty list the queue is touched once all earlier lists are
 * durable. */
uint64_t log_append(struct log *l, struct log_list *list, uint32_t queue, uint64_t n_ops);

/* ---- any thread ---- */
uint64_t log_durable(const struct log *l);
/* True if the log has enough segments to cycle: applying tables then frees log space, even on a
 * full disk. */
bool log_goes_round(struct log *l);
/* Bytes of segments that hold unreleased groups, out of bytes_max. */
uint64_t log_used_bytes(const struct log *l);
/* True if the disk has no space for a needed segment: only log_release can make room. */
bool log_is_short(const struct log *l);
/* True if it is short for lack of memory or descriptors instead. */
bool log_lacks_memory(const struct log *l);
uint64_t log_n_syncs(const struct log *l);
/* The last durable group. Call only after the threads have ended. */
struct log_place log_last(const struct log *l);

/* Sets how many bytes of a shared disk the log may still take for segments beyond the minimum.
 * Negative: bytes of segments to remove as soon as they are released. The last call holds; before
 * the first call there is no limit. */
void log_share(struct log *l, int64_t spare_bytes);
/* Bytes of the segments beyond the LOG_SEGMENTS_MIN that the log needs to cycle. */
uint64_t log_surplus_bytes(struct log *l);

/* Has all groups that are written so far overwritten with zeroes, each segment once it is free. */
void log_erase(struct log *l);

struct log_erasure {
    bool has_ended;
    uint32_t percent;
    /* What it waits for: a group, with which the head moves on; a release up to this LSN. */
    bool wants_group, wants_release;
    uint64_t release_lsn;
};

struct log_erasure log_erasure(struct log *l);

/* ---- releasing: one thread ---- */
/* A sequence number that the store may record as applied: the highest known group up to which all
 * records have an LSN of at most `lsn`. `lsn` must be durable. */
uint64_t log_seq_of(struct log *l, uint64_t lsn);
/* True if all records up to the durable LSN `lsn` are in groups up to seq. */
bool log_is_behind(struct log *l, uint64_t lsn, uint64_t seq);
/* The two functions above know only the ends of segments, and one more *boundary* between groups.
 * If `lsn` is durable and lies beyond the boundary, this moves the boundary to the end of the log.
 * Any thread. */
void log_note_boundary(struct log *l, uint64_t lsn);
/* Frees the segments of groups up to seq for reuse. The store must have recorded durably that those
 * groups are applied. */
void log_release(struct log *l, uint64_t seq);

#endif
