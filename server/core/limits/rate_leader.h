/* rate_leader: chooses the node that holds the token buckets of all rate limits (rate.h). Pure.
 *
 * The rate leader, or *keeper*, is the first member of the ring that is up and responds. Nodes need
 * not agree on it, because any node can answer from its own pools. While they disagree, as in a
 * network partition, each leader hands out the full rate.
 */
#ifndef QUOIT_CORE_RATE_LEADER_H
#define QUOIT_CORE_RATE_LEADER_H

#include "server/core/limits/rate.h"

/* A keeper that leaves asks unanswered for this long is passed over. The full pool of the next one
 * makes up for that time. */
#define RATE_LEADER_SILENT_MS RATE_POOL_MS
/* It is tried again after this time, in which gossip finds out that it is down. */
#define RATE_LEADER_SHUNNED_MS 10000u

/* All zero at first. Nodes are handles, and 0 is this one. */
struct rate_leader {
    uint32_t node;
    uint64_t asked_ms;                    /* of its first unanswered ask; 0: there is none */
    uint64_t shunned_ms[LIMIT_NODES_MAX]; /* by node: until when it is passed over */
};

/* The node to send an ask to now. up: the members that are up, in the order of the ring. */
uint32_t rate_leader_choose(struct rate_leader *k, uint64_t now_ms, const uint32_t *up,
                            size_t n_up);
void rate_leader_heard(struct rate_leader *k, uint32_t node);
/* The length of the next round, from a random number. */
static inline uint32_t rate_leader_round_ms(uint64_t random)
{
    return RATE_ROUND_MS * 3 / 4 + (uint32_t)(random % (RATE_ROUND_MS / 2 + 1));
}

#endif
