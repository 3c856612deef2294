/* quota: decides whether a node admits a write under one storage quota. Pure.
 *
 * Usage is measured periodically (census.h), so it is at least a second old, and a fast writer
 * could store any amount in between. So a node also adds up the bytes that it has admitted and that
 * no count has seen yet. These *pending* bytes may only take the node's share of the space left
 * below the *ceiling*:
 *
 *     use >= quota           FULL: the write is refused, and must not be retried
 *     pending >= the share   WAIT: the client should retry after the next count
 *
 * Pending bytes never make a quota full, because an overwrite looks the same as a new record. The
 * ceiling is the quota plus some *slack*, so that overwrites continue just below the quota.
 *
 * The shares of all nodes add up to half of the space left. The other half covers nodes that have
 * used the larger share from an earlier count: with less, nodes that take turns writing would
 * exceed the ceiling. So usage stays below the ceiling, apart from one request per worker.
 */
#ifndef QUOIT_CORE_QUOTA_H
#define QUOIT_CORE_QUOTA_H

#include "proto/wire/wire.h"

/* The slack is this part of the quota, and at least so large that small quotas take a few hundred
 * overwrites a second. */
#define QUOTA_SLACK_PARTS 20u
#define QUOTA_SLACK_MIN_BYTES (1u << 20)
/* When a write that waits is to come back: half the time between two counts that hurry. */
#define QUOTA_WAIT_MS 250u

enum quota_verdict {
    QUOTA_PASS,
    QUOTA_WAIT,
    QUOTA_FULL
};

/* What a node has of one quota. All zero at first: writes wait until the use is known. */
struct quota {
    bool is_known;
    uint32_t n_nodes; /* that are up, and share what is left */
    uint64_t used_bytes;
    uint64_t older_bytes, newer_bytes; /* pending: from before the last mark, and from after it */
};

/* What the counts say of one quota. */
struct quota_count {
    uint64_t n_bytes;
    bool is_whole; /* false: some pieces have no figure yet, so n_bytes may be too low */
};

/* Bytes by which an update may let the use grow; 0: it stores nothing. */
uint64_t quota_cost(const struct key *key, struct slice value, const struct wire_update *update);

static inline bool quota_is_full(const struct quota *q, uint64_t quota_bytes)
{
    return quota_bytes > 0 && q->used_bytes >= quota_bytes;
}

/* is_repeat: an earlier attempt is in doubt, and may be what has filled the quota. Only a repeat
 * that passes learns its outcome, so it is judged by a quota that is two slacks larger. */
enum quota_verdict quota_judge(const struct quota *q, uint64_t quota_bytes, bool is_repeat);
static inline void quota_charge(struct quota *q, uint64_t n_bytes)
{
    q->newer_bytes += n_bytes;
}

/* True if writes wait for a count, or soon will. */
bool quota_hurries(const struct quota *q, uint64_t quota_bytes);
/* marks: all members have counted since the last mark, and this is the next one. */
void quota_set(struct quota *q, struct quota_count count, uint32_t n_nodes, bool marks);

/* ---- quota_message.c */

/* "the quota of bucket users" */
void quota_tell_name(const struct wire_ring *ring, const struct wire_limit *limit, char *ret,
                     size_t size);
/* "the quota of first part eu in bucket users is full: it has 1.2 MiB of 1.0 MiB". shows_use false:
 * without the use. */
void quota_tell_full(const struct wire_ring *ring, const struct wire_limit *limit,
                     uint64_t used_bytes, bool shows_use, char *ret, size_t size);
/* Appends the command that raises the quota. */
void quota_tell_cure(const struct wire_ring *ring, const struct wire_limit *limit, char *ret,
                     size_t size);

#endif
