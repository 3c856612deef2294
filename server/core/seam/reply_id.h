/* reply_id: the ids that route a peer's reply, or a store completion, to the right part of a
 * worker.
 *
 * A worker gives each request to a peer an id, and each effect on the store a cookie. Both come
 * back unchanged, and both have one form:
 *
 *     bits 63..59   the owner: the part of the worker that waits for the answer
 *     bits 58..0    the owner's own number, as a rule a generation and an index into its table
 *
 * worker.c switches on the owner. An owner with a table then compares the whole id with the one
 * that it waits for, so a late answer matches nothing. Other nodes only echo ids: the form may
 * change freely.
 */
#ifndef QUOIT_CORE_REPLY_ID_H
#define QUOIT_CORE_REPLY_ID_H

#include <stdint.h>

enum id_owner {
    OWNER_NONE,
    OWNER_OP,         /* request/op.c: a client's request */
    OWNER_WRITE_BACK, /* request/background_read_repair.c */
    OWNER_CLOCK,      /* the store effect that raises the durable bound of the clock */
    OWNER_PENDING,    /* replica/replica.c: a peer's request that waits for the store */
    OWNER_RELAY,      /* replica/replica.c: a peer's request that waits for a sibling worker */
    OWNER_COMPARISON, /* upkeep/antientropy.c */
    OWNER_HEAL,       /* upkeep/heal.c */
    OWNER_GAP,        /* upkeep/heal_gap.c */
    OWNER_FLOOR,      /* upkeep/floor.c */
    OWNER_PURGE,      /* upkeep/purge.c */
    OWNER_FILL,       /* upkeep/fill.c */
    OWNER_SALVAGE,    /* upkeep/salvage.c */
    OWNER_TIDY,       /* upkeep/tidy.c */
    OWNER_SWEEPER,    /* txn/sweeper.c */
    OWNER_CHANGES,    /* feed/changes.c */
    OWNER_BATCH       /* batch/batch_send.c */
};

#define ID_NUMBER_BITS 59

/* Bits of `number` beyond ID_NUMBER_BITS are cut off: a generation in the highest bits wraps. */
static inline uint64_t id_make(enum id_owner owner, uint64_t number)
{
    return (uint64_t)owner << ID_NUMBER_BITS | (number & (((uint64_t)1 << ID_NUMBER_BITS) - 1));
}

/* An id from the network may yield a value that the enum does not name. */
static inline enum id_owner id_owner(uint64_t id)
{
    return (enum id_owner)(id >> ID_NUMBER_BITS);
}

#endif
