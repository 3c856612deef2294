/* route: finds the nodes that own a key, by the ring that was fetched last.
 *
 * A route is an immutable copy of one ring, and only a hint: ownership may have changed since.
 * Every node coordinates any request, so a stale route costs one hop but never fails a request.
 * Owners are ordered: the primary, then the other READY slots. JOINING slots are not owners yet.
 * The ring comes from the network, so route_new refuses one with an index out of range.
 */
#ifndef QUOIT_CLIENT_ROUTE_H
#define QUOIT_CLIENT_ROUTE_H

#include "proto/wire/wire.h"

struct route;

/* Copies the ring. 0, -ERR_BAD_REQUEST (not a ring), -ERR_NO_MEMORY. */
int route_new(const struct wire_ring *ring, struct route **ret);
void route_free(struct route *route); /* accepts NULL */
/* Gives its ring the epoch 0, so that any other replaces it. */
void route_outdate(struct route *route);

const struct wire_ring *route_ring(const struct route *route);
uint64_t route_token(const struct route *route, const struct key *key);
uint32_t route_partition(const struct route *route, uint64_t token);

/* Member index of the primary's node, or of another READY slot if the primary is not READY.
 * UINT32_MAX if the partition has no READY slot. */
uint32_t route_primary(const struct route *route, uint32_t partition);

struct route_owner {
    uint32_t member, slot;
    bool primary;
};

/* READY owners, primary first. Returns how many. */
uint32_t route_owners(const struct route *route, uint32_t partition,
                      struct route_owner ret[LIMIT_SLOTS_MAX]);

/* Changes a new transaction id so that its decision has this node as its primary, and there the
 * worker of this token, if it soon finds a way. n_workers: of the node; 0: not known. */
void route_place_decision(const struct route *route, const struct wire_id *node, uint32_t n_workers,
                          uint64_t token, struct wire_id *id);

#endif
