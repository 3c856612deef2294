/* voters: which members vote on rings (register.h). Pure functions of a ring. voters.c explains
 * the choice. */
#ifndef QUOIT_CORE_VOTERS_H
#define QUOIT_CORE_VOTERS_H

#include "proto/wire/wire.h"

/* Numbers of usable members from which a cluster has three, five and seven voters. A majority of 1,
 * 3, 5 or 7 voters survives the loss of 0, 1, 2 or 3. With two members, a second voter would only
 * be one more node that must not fail. Seven voters cost seven syncs per change; they are for
 * clusters in which three machines down at once are ordinary. */
#define VOTERS_THREE_FROM 3u
#define VOTERS_FIVE_FROM 5u
#define VOTERS_SEVEN_FROM 50u

enum voters_move {
    VOTERS_STAY = 0,
    VOTERS_ADD,
    VOTERS_REMOVE
};

struct voters_step {
    enum voters_move move;
    uint32_t member; /* index into members */
};

/* The number of voters for n_usable members with a weight above 0. */
uint32_t voters_count(size_t n_usable);
/* Lowers n, a result of voters_count, if only fewer voters would survive the loss of any region. */
uint32_t voters_fit_regions(const struct wire_ring *ring, uint32_t n);
/* Writes the member indices of the wanted voters to out, ascending. Returns their number. */
uint32_t voters_wanted(const struct wire_ring *ring, uint32_t out[LIMIT_VOTERS_MAX]);
/* The next single change towards the wanted voters. Members that can vote now are added first and
 * removed last. can_vote: one flag per member; NULL: all can. */
struct voters_step voters_next(const struct wire_ring *ring, const bool *can_vote);

#endif
