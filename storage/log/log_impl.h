/* log_impl: what the files of the log share. See log.c for threads and locks.
 */
#ifndef QUOIT_STORAGE_LOG_IMPL_H
#define QUOIT_STORAGE_LOG_IMPL_H

#include <pthread.h>

#include "storage/log/log.h"
#include "storage/log/log_direct.h"
#include "storage/log/log_group.h"
#include "storage/log/log_room.h"
#include "storage/log/log_segment.h"

/* ---- lists (log_list.c) ---- */

/* Size of a chunk, the buffer for a list's copied bytes. */
#define LOG_CHUNK_BYTES (32u << 10)
/* Most iovecs in one write. A piece has fewer (log_list.c), leaving room for header and padding. */
#define LOG_GROUP_IOVS 1024u
/* Most lists kept for reuse. */
#define LOG_SPARES_MAX 64u

struct log_chunk {
    struct log_chunk *next;
    size_t cap, used;
    uint8_t data[];
};

/* Records that stay together in one group: an atom of log_room.c. */
struct log_piece {
    size_t iov_first, n_iov;
    uint32_t bytes, count;
};

struct log_list {
    struct log_list *next;
    size_t piece_bytes_max, record_bytes_max;
    struct log_chunk *chunks; /* the one being filled first */
    struct iovec *iov;
    size_t n_iov, cap_iov;
    struct blob **owners;
    size_t n_owners, cap_owners;
    struct log_piece *pieces;
    size_t n_pieces, cap_pieces;
    size_t bytes;
    uint8_t *last; /* the last record, if all of it was copied */
    uint8_t last_type;
    size_t admitted; /* bytes reserved by log_admit */
    /* set by log_append */
    uint32_t queue;
    uint64_t lsn_last;
    size_t n_placed; /* pieces that are in a group already */
};

struct log_list *log_list_make(const struct log_room *room);
/* Empties the list, drops its blob references and frees all but a little of its memory. */
void log_list_clear(struct log_list *list);
void log_list_destroy(struct log_list *list);

/* ---- the log ---- */

/* The group that is being built and written. Log thread only. */
struct log_round {
    struct log_group group;
    struct iovec iov[LOG_GROUP_IOVS];
    size_t n_iov; /* the first is for the header */
    uint8_t header[LOG_GROUP_HEADER_BYTES];
    struct log_segment *segment;
    uint64_t offset, disk_bytes;
    struct log_list *done; /* lists whose last piece is placed */
    struct log_list **done_tail;
    uint64_t lsn; /* durable after this round */
    /* Highest LSN of any list with a record in the group, even a partly placed list. */
    uint64_t lsn_max;
    bool touched[LOG_QUEUES_MAX];
};

struct log {
    struct log_options options;
    char *dir;
    int dir_fd;
    uint64_t log_id, generation;

    pthread_mutex_t lock; /* guards all down to `round` */
    pthread_cond_t more;  /* for the log thread */
    pthread_cond_t work;  /* for the keeper; monotonic clock */
    struct log_list *pending, **pending_tail;
    struct log_list *spares;
    size_t n_spares;
    uint64_t lsn_last; /* last LSN assigned */
    uint64_t seq_last; /* last group written, or being written */
    uint64_t seq_released;
    struct log_room room;
    struct log_segment **segments; /* by number, ascending */
    size_t n_segments;
    uint64_t segments_bytes;
    struct log_segment *head;
    uint64_t head_offset;  /* of the next group */
    struct log_place last; /* the last durable group */
    /* The end of the log at some earlier time (log_note_boundary). The groups up to seq have all
     * LSNs up to `durable`, and those that are not released have none above lsn_max. */
    struct log_boundary {
        uint64_t seq, lsn_max, durable;
    } boundary;
    _Atomic uint64_t used_bytes;
    struct log_segment *free; /* by number */
    /* The smallest request that log_admit refused, if any. */
    bool wanted, wanted_reserve;
    size_t wanted_bytes;
    int wanted_error;
    int64_t spare_bytes;   /* from log_share, adjusted for segments made or removed since */
    atomic_bool no_space;  /* the keeper's last attempt to make a segment found no space */
    atomic_bool no_memory; /* with no_space: what it lacked was memory or a descriptor */
    bool try_again;        /* log_release was called since that attempt */
    bool log_waits;        /* the log thread sleeps */
    bool keeper_waits;
    uint64_t unshare_s; /* keeper only: monotonic time of the next fs_kind_unshare round */
    bool started;

    struct log_round round;
    struct log_direct direct; /* the log thread's */

    atomic_bool stopping, failed;
    _Atomic uint64_t durable, n_syncs;
    pthread_t log_thread, keeper_thread;
};

/* True if a list of `bytes` can be admitted. The functions from here to log_wake_keeper need the
 * lock, unless no thread runs yet. */
bool log_fits(const struct log *l, size_t bytes, bool reserve);
/* Updates the value of log_used_bytes, which is cached because every wake-up reads it. */
void log_publish_used(struct log *l);
/* True if the keeper should make a segment and the log's limits allow one. */
bool log_wants_segment(const struct log *l);
/* True if the last segment is surplus and can be removed now. */
bool log_drops_segment(const struct log *l);
/* True if the head is the surplus last segment, or tainted, and all admitted lists fit without
 * it. */
bool log_leaves_head(const struct log *l);
/* Takes the last segment, which must be free, out of the log. The caller then owns it. */
struct log_segment *log_take_last(struct log *l);
/* A free segment that is tainted and not needed at the moment, or NULL. */
struct log_segment *log_finds_tainted(const struct log *l);
/* Takes a segment off the free list. */
void log_take_free(struct log *l, struct log_segment *s);
void log_free_segment(struct log *l, struct log_segment *s);
/* Adds a segment to the log as a free one. 0 or -ERR_NO_MEMORY. */
int log_add_segment(struct log *l, struct log_segment *s);
uint64_t log_segment_bytes_next(const struct log *l);
/* True if refused appenders should retry. The caller then calls on_room after unlocking. */
bool log_room_is_news(struct log *l);
void log_wake_keeper(struct log *l);

/* Stops making anything durable and calls on_fatal, once. Call without the lock. */
void log_fail(struct log *l, const char *why);

/* Keeps up to LOG_SPARES_MAX lists for reuse and frees the rest. Call without the lock. */
void log_recycle_lists(struct log *l, struct log_list *lists);

/* log_writer.c: the log thread. */
/* Makes the first free segment the head, so that the next group goes there. */
void log_move_head(struct log *l);
void *log_writer_main(void *arg);

/* log_keeper.c: the thread. */
void *log_keeper_main(void *arg);

/* log_replay.c: replays the segments on disk and sorts them into head, used and free. */
int log_replay_run(struct log *l, const struct log_replay *replay, char why[LOG_WHY_BYTES]);

#endif
