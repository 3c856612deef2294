/* follower: the state and steps of `quoit backup --follow`.
 *
 * Once a second it begins a *round*: it looks for changed buckets, and asks all watches to catch
 * up. When they have, the log holds what the followed replicas had stored as the round began.
 *
 * Functions return CLI_OK, or an exit code after printing a message. Transient failures, such as
 * an outage of the cluster or the place, end nothing: they are retried, and show as lag.
 */
#ifndef QUOIT_CLIENT_FOLLOW_FOLLOWER_H
#define QUOIT_CLIENT_FOLLOW_FOLLOWER_H

#include "client/command/backup/checksum.h"
#include "client/command/follow/log_writer.h"
#include "client/command/progress.h"
#include "client/command/transfer/feed_loop.h"

#define FOLLOW_AGAIN (-1) /* an outcome: the next round tries again */

/* A run on which restore points can build. */
struct base {
    uint32_t run, nonce; /* as in struct run_id; run 0: none */
    struct checksum sum;
    uint32_t from; /* the folder that was being written when the run began */
};

/* Times are on the wall clock, unless they say otherwise. */
struct session {
    struct feed_loop feeds;
    struct followed *buckets;
    bool has_buckets; /* the first list of them is being followed */
    bool is_stale;    /* they must be looked at again, even if the ring is the same */

    struct log_folder folder;
    uint64_t n_blocks;
    uint64_t block_ms;   /* the end of the second whose changes are being collected */
    size_t n_line_bytes; /* collected so far */
    uint64_t point_ms, point_caught_up_ms; /* of the last restore point */
    bool is_window_over, has_stopped;

    uint64_t round_ms, next_round_ms; /* round_ms 0: none is under way */
    uint64_t caught_up_ms;            /* when the last complete round began */
    /* Keys are being listed, as after a drop, and the log lacks them until a later round ends. */
    bool is_listing, round_ends_listing;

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
    uint64_t epoch;      /* of the ring whose buckets are being followed */
    struct checksum users;
    struct text trouble; /* the last failure in the cluster since the last complete round */

    struct background run;
    uint64_t every_ms;      /* between two runs */
    uint64_t run_ended_ms;  /* on clock_ms */
    uint64_t first_run_ms;  /* the same, of the first run */
    uint32_t n_failed_runs; /* in a row */
    bool is_consistent, wants_run, has_run;

    uint64_t n_changes, said_point_ms;
    uint64_t said_ms, warned_ms; /* on clock_ms. warned_ms 0: all is well */
};

/* ---- follower.c ---- */

/* Ends the block if its second is over or it is full. Call it between reading anything from the
 * cluster and adding that to a block. */
int follower_tick(struct follower *f);
/* Prints a line on stdout, at once, unless JSON or --quiet is asked for. */
void follower_say(struct follower *f, struct text text);
int follower_out_of_memory(void);

/* ---- buckets.c ---- */

extern const struct feed_sink buckets_sink;
/* Adjusts the watches to the cluster's buckets. May return FOLLOW_AGAIN. */
int buckets_refresh(struct follower *f);
/* Moves what was collected into the entries and frames of a block. False: no memory. */
bool buckets_pack(struct session *s, bool names_all, json_t *entries, struct buf *frames);
void buckets_deinit(struct session *s);

/* ---- runs.c ---- */

bool runs_is_due(const struct follower *f);

int runs_start(struct follower *f);
/* Notes the end of a run. If the very first one fails, so does the command. */
int runs_poll(struct follower *f);

#endif
