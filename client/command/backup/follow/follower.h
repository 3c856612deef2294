/* follower: the state and steps of `quoit backup --follow`.
 *
 * Once a second it begins a *round*: it reads the keys of transactions, looks for changed buckets,
 * and asks the watches to catch up. When one has, the log holds what its followed replicas had
 * stored as the round began. A bucket that takes long is *behind*: restore points go on without it.
 *
 * Functions return CLI_OK, or an exit code after printing a message. Transient failures, such as
 * an outage of the cluster or the place, end nothing: they are retried, and show as lag.
 */
#ifndef QUOIT_CLIENT_FOLLOW_FOLLOWER_H
#define QUOIT_CLIENT_FOLLOW_FOLLOWER_H

#include "client/command/backup/follow/log_writer.h"
#include "client/command/shared/backups/manifest.h"
#include "client/command/shared/cli/progress.h"
#include "client/command/shared/transfer/feed_loop.h"

#define FOLLOW_AGAIN (-1) /* an outcome: the next round tries again */

/* A run on which restore points can build. */
struct base {
    uint32_t run, nonce; /* as in struct run_id; run 0: none */
    struct checksum sum;
    uint32_t from;     /* the folder that was being written when the run began */
    uint64_t round_ms; /* the first round after its end */
};

/* How far the commit barrier accounts for the transactions of a strong bucket. */
enum cover {
    COVER_NONE,
    COVER_READING, /* it lists them, and the earlier changes are being read */
    COVER_DONE
};

struct followed {
    struct followed *next; /* in the order in which they appeared */
    struct follower *follower;
    uint64_t feed;
    uint32_t request_id;
    json_t *definition;
    struct part part; /* name and id; counts and drops of the present block */
    struct buf lines;
    bool is_new, is_redefined, is_gone; /* since the last block */
    bool is_strong, is_broken, is_feed_refused;

    struct feed_loop watch;
    bool is_polled; /* the watch may have read something */
    uint64_t n_syncs;
    uint64_t round_ms;     /* the round with which it is catching up; 0: none */
    uint64_t caught_up_ms; /* the last one with which it has; 0: its keys are being listed */

    /* Sets of keys: those to read at quorum; those that were, each with its struct reading. */
    json_t *due, *got;
    enum cover cover;
    bool owes; /* the barrier has listed one of the keys that are due */
};

struct whole {
    struct quoit_barrier *barrier; /* NULL: it is broken, or not needed */
    uint64_t point_ms;             /* the last whole point */
    bool can_confirm;              /* the nodes confirm a point without a hold */
    bool has_fetched;              /* keys, or a barrier, since the buckets were last listed */
    bool is_reading;               /* keys that are due */
    bool is_resting;     /* after a hold, the strong buckets read nothing until the block ends */
    struct text why;     /* the last failure since the last whole point */
    struct text refusal; /* why the present ring allows no whole points; or "" */
    bool has_warned;
};

/* Times are on the wall clock, unless they say otherwise. */
struct session {
    struct followed *buckets;
    bool has_buckets; /* the first list of them is being followed */
    bool is_stale;    /* they must be looked at again, even if the ring is the same */
    bool is_changing; /* a bucket is gone, and its successor may not have been added yet */
    struct whole whole;

    struct segment_folder folder;
    uint64_t n_blocks;
    uint64_t block_ms;   /* the end of the second whose changes are being collected */
    size_t n_line_bytes; /* collected so far */
    uint64_t point_ms, point_caught_up_ms; /* of the last restore point */
    json_t *lacks, *gaps;                  /* of that point and its window, as in segment.h */
    uint64_t window_ms;                    /* the window's first point */
    bool is_window_over, has_stopped;

    uint64_t round_ms, next_round_ms; /* when the last round began, and when the next does */
    bool is_in_round;                 /* some watch is catching up */
    uint64_t yield_ms;                /* on clock_ms. Until then that watch delays the next round */

    /* A run passes through these in turn. Between the last three lie a round's start and end. */
    struct base running, ended, awaited, base;
};

struct follower {
    struct cli *cli;
    const char *path;
    struct progress progress;
    struct log_writer writer;
    struct session session;
    uint64_t clock_offset_ms; /* the wall clock less clock_ms, modulo 2^64 */

    struct text cluster; /* its id; "": not known */
    uint64_t level;      /* of the cluster; 0: not known */
    uint64_t epoch;      /* of the ring whose buckets are being followed */
    struct checksum users;
    struct text trouble; /* the last failure in the cluster since the last complete round */
    bool is_round_open;

    struct background run;
    uint64_t every_ms;      /* between two runs */
    uint64_t run_ended_ms;  /* on clock_ms */
    uint64_t first_run_ms;  /* the same, of the first run */
    uint32_t n_failed_runs; /* in a row */
    bool is_consistent, wants_run, has_run;
    bool has_ended_whole; /* the last session has ended with a whole point, or could make none */

    uint64_t n_changes, said_point_ms;
    uint64_t said_ms, warned_ms; /* on clock_ms. warned_ms 0: all is well */
    uint64_t reported_ms;        /* as in last_backup_report_point */
};

/* ---- follower.c ---- */

/* Ends the block if its second is over or it is full. Call it between reading anything from the
 * cluster and adding that to a block. */
int follower_tick(struct follower *f);
/* Prints a line on stdout, at once, unless JSON or --quiet is asked for. */
void follower_say(struct follower *f, struct text text);
int follower_out_of_memory(void);

/* ---- buckets.c ---- */

/* Adjusts the watches to the cluster's buckets. May return FOLLOW_AGAIN. */
int buckets_refresh(struct follower *f);
/* Asks the watches to catch up with this round, unless they are still at an earlier one. */
void buckets_sync(struct session *s, uint64_t round_ms);
/* Takes the events that have arrived, and counts them in *ret_n. */
int buckets_take(struct session *s, size_t *ret_n);
int buckets_add_event(struct followed *b, const struct quoit_event *e);
/* Makes the watch give all that was acknowledged until now, even if the followed replicas have
 * missed it. May return FOLLOW_AGAIN. */
int buckets_reopen(struct followed *b);
/* True if a restore point at the end of the present block would lack the bucket. */
bool buckets_is_behind(const struct followed *b);
/* Moves what was collected into the entries and frames of a block. False: no memory. */
bool buckets_pack(struct session *s, bool names_all, json_t *entries, struct buf *frames);
void buckets_deinit(struct session *s);

/* ---- whole.c ---- */

/* The first step of a round: reads the keys of transactions, under a hold if one is due. */
int whole_read(struct follower *f);
/* After buckets_refresh: extends the barrier to all strong buckets, or replaces a broken one. */
int whole_cover(struct follower *f);
/* Adds an event of the bucket's watch to the block, unless the log may have a later state. */
int whole_take(struct followed *b, const struct quoit_event *e);
/* The bucket's watch has caught up. FOLLOW_AGAIN: the bucket has not, since a key is unreadable. */
int whole_note_ready(struct followed *b);
/* At the end of a block: are the strong buckets whole, apart from those that are behind? */
int whole_confirm(struct follower *f, bool *ret_is_whole);
/* True if no whole points are attempted. */
bool whole_is_torn(const struct follower *f);
/* Closes the barrier. */
void whole_break(struct session *s);

/* ---- gaps.c ---- */

/* Call it before point_ms moves to the present block. False: no memory. */
bool gaps_note_point(struct session *s, bool begins_window, bool is_whole);

/* ---- runs.c ---- */

bool runs_is_due(const struct follower *f);
/* True once a run of this session is complete. */
bool runs_has_ended(const struct session *s);
int runs_start(struct follower *f);
/* Notes the end of a run. If the very first one fails, so does the command. */
int runs_poll(struct follower *f);

#endif
