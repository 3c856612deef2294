/* instant: the state of a continuous backup at a point in time.
 *
 * It is a run, the *base*, plus the blocks of the log (segment.h) from before that run began up to
 * the time. A bucket's changes in these blocks are presented as one more incremental part, so its
 * chain is resolved, checked and replayed like any other.
 *
 * The log is cut by the time at which the follower read a change, not by versions, which may lie
 * ahead. Strong buckets come from the last whole point, or else from a consistent run.
 */
#ifndef QUOIT_CLIENT_BACKUP_INSTANT_H
#define QUOIT_CLIENT_BACKUP_INSTANT_H

#include "client/command/shared/backups/catalog.h"

#define INSTANT_LATEST UINT64_MAX

/* Times are in ms since 1970. */
struct instant {
    const struct manifest *run; /* the base */
    struct links lasts;         /* the last part of each bucket */
    uint64_t ms; /* it holds all that was read before this time; 0: it is just `run`, with no log */
    uint64_t caught_up_ms;          /* when the follower had last caught up by then */
    uint64_t strong_ms;             /* the time of the strong buckets, if it is not `ms`; or 0 */
    const struct manifest *barrier; /* the run to which they go back; NULL: none does */
    /* A sentence, if buckets are further back than the time between two points, or the strong ones
     * have no whole point; else "". With is_only_strong it concerns only those. */
    struct text shortfall;
    bool is_only_strong;
    bool may_split;  /* a strong bucket comes from the log, and may hold part of a transaction */
    bool is_refused; /* after a failure: the backup does not cover the time; nothing is damaged */
    struct text without_feed; /* names of buckets that are only as new as `run`, or absent; or "" */
    struct text open_end;     /* for INSTANT_LATEST: as log_open_end */
    struct instant_log *log;  /* private */
};

/* Fills the zeroed *ret, which is to be ended also after a failure, for one bucket or with NULL for
 * all. INSTANT_LATEST is the end of the log or the newest run, whichever is later. With `per_key`,
 * strong buckets are treated like the others. False leaves a message in a->why. */
bool instant_find(struct catalog *a, uint64_t at_ms, bool per_key, const char *bucket,
                  struct instant *ret);
void instant_deinit(struct instant *instant);

#endif
