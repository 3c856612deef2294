/* token_history: detects a resume token from a history that the cluster has abandoned, because all
 * its nodes were put back to a snapshot. Pure.
 *
 * No node can tell that from a restart, and times prove nothing, since the restored cluster writes
 * on past them. So the consumer is a witness (disk_rollback.h): its token has the positions of
 * three members. The node that gets one of its requests checks them against its own earlier starts
 * and those in the others' hellos, and answers with the present positions.
 *
 *   the cluster   start A ---- stop, snapshot ---- start B ----        the token has B
 *                                    '------------ start C ----        "A, then C": refused
 *
 * Whatever follows the snapshot of a stopped node belongs to another start, so the check is exact.
 * For a snapshot of a running node, the token must be a DISK_ROLLBACK_TICK_MS newer than a write.
 *
 * A position that this node cannot check stays in the token, for a later request. The members are
 * the ring's first, which a snapshot is the most likely to have.
 */
#ifndef QUOIT_CORE_TOKEN_HISTORY_H
#define QUOIT_CORE_TOKEN_HISTORY_H

#include "server/core/membership/disk_rollback.h"

#define TOKEN_HISTORY_ROLLED_BACK                                                                  \
    "the resume token is from a history that was undone: the cluster has been put back to a "      \
    "snapshot"

struct token_history_checker {
    const struct wire_ring *ring;
    const struct wire_id *self;
    const struct disk_rollback *rollback;
    uint64_t started_ms, now_ms; /* wall clock: this process's start, and the present */
    /* Gives the boot, start and earlier starts in another node's last hello. False: none came. */
    bool (*find_hello)(void *ctx, const struct wire_id *id, struct wire_position *ret_at,
                       struct slice *ret_past);
    void *ctx;
};

/* Replaces a consumer's history, which may be zero, with the present one. False, and it stays as it
 * is: a disk has been rolled back since. */
bool token_history_renew(const struct token_history_checker *c, struct wire_feed_history *history);

#endif
