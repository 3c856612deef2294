/* quorum: how many slots a consistency level needs, and what a set of read answers means. Pure.
 *
 * Quorums count slots, never nodes, and each slot once.
 */
#ifndef QUOIT_CORE_QUORUM_H
#define QUOIT_CORE_QUORUM_H

#include "proto/wire/wire.h"

/* Slots that a level needs: 1, n/2 + 1 or n. n counts the READY and the REPLACING slots. */
static inline uint32_t quorum_need(enum wire_level level, uint32_t n)
{
    return level == LEVEL_ONE ? 1 : level == LEVEL_ALL ? n : n / 2 + 1;
}

/* One slot's answer to a read, without the value. */
struct quorum_answer {
    bool answered;
    bool absent;
    bool deleted, hollow;
    struct version version;   /* of the value or tombstone; unset when absent */
    uint64_t expires_ms;      /* the moment of the value; 0: none */
    struct purge_floor floor; /* absent: all versions up to it are deleted or expired */
};

struct quorum_view {
    uint32_t n_answered;
    int newest;               /* index of an answer that holds the newest state; -1: all absent */
    bool agree;               /* all answers say the same */
    struct purge_floor floor; /* highest floor of the absent answers */
    bool dead;                /* the newest state is at or below `floor`: it counts as deleted */
};

/* Merges those of the n answers that have `answered` set. */
struct quorum_view quorum_merge(const struct quorum_answer *answers, uint32_t n);

/* The state that a majority of the slots holds. */
struct quorum_held {
    int answer;         /* index of an answer with that state; an absent one means "not found" */
    uint32_t n_holding; /* slots that hold that state */
};

/* Finds a state that `need` slots hold, provided that no newer write can have been acknowledged at
 * quorum. Returns false if no state is held by `need` slots, if a newer state might have reached
 * `need` slots (counting those that have not answered), or if a live value lies at or below a
 * floor. n_counted: the number of slots of which `need` is a majority. */
bool quorum_held(const struct quorum_answer *answers, uint32_t n, uint32_t n_counted, uint32_t need,
                 struct quorum_held *ret);

/* True if the answer's record is known to hold no value for any reader, whatever the time: it is a
 * tombstone, hollow, or forgotten under the floor. */
bool quorum_is_gone(const struct quorum_answer *answer, struct purge_floor floor);

/* True if the slot that gave `answer` needs no write-back of the state in `newest`. */
bool quorum_holds(const struct quorum_answer *answer, const struct quorum_answer *newest);

#endif
