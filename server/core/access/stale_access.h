/* stale_access: may the users and rights that this node knows be long out of date? Pure.
 *
 * A change is decided by a majority of the voters. A voter *confirms* this node's ring by a message
 * that names no newer epoch. A node is cut off if no majority has confirmed its ring for a time. So
 * a node that hears the voters again stays cut off until it has their ring. A node that starts gets
 * the whole time.
 */
#ifndef QUOIT_CORE_STALE_ACCESS_H
#define QUOIT_CORE_STALE_ACCESS_H

#include "proto/wire/wire.h"

/* The last message of a voter. A node that votes itself has heard itself just now. */
struct stale_access_voter {
    uint64_t heard_ms; /* monotonic; 0: never */
    uint64_t epoch;    /* of its ring */
};

struct stale_access {
    uint64_t limit_ms;
    uint64_t confirmed_ms; /* by a majority; at first the time of the start */
};

/* Takes note of all voters of this node's ring, which has `epoch`. True: the node is cut off. */
bool stale_access_check(struct stale_access *c, uint64_t epoch,
                        const struct stale_access_voter *voters, size_t n_voters, uint64_t now_ms);

#endif
