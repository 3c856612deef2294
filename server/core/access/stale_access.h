/* stale_access: detects that this node's copy of the users and permissions may be long out of date,
 * because it cannot reach the voters. Pure.
 *
 * Changes are decided by a majority of the voters. A voter *confirms* this node's ring by sending a
 * message that names no newer epoch. The node is *cut off* if no majority has confirmed its ring
 * within a timeout. So a node that hears from the voters again stays cut off until it has their
 * ring. A node that has just started gets the full timeout.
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
