/* ring_transfer: distributes the ring: sends it to other nodes, whole or as a patch, and requests
 * theirs. server/core/membership/membership_ring.c decides whom to ask and whom to answer. Control
 * thread. */
#ifndef QUOIT_EDGE_RING_TRANSFER_H
#define QUOIT_EDGE_RING_TRANSFER_H

#include "proto/wire/wire.h"

struct cluster;
struct conn;

/* Bytes that pushing one ring to all members may take: a whole ring of 1024 partitions to 50
 * members, or a patch of a few slots to a thousand. */
#define RING_TRANSFER_PUSH_BYTES_MAX (1u << 20)

/* A node's request for our ring. */
struct ring_request {
    struct conn *conn; /* the reply goes here */
    struct wire_id from;
    uint64_t epoch, hash; /* of the ring that the node has; hash 0: it wants no patch */
};

/* Sends a packed ring that this node has decided to every member that is up. Called before the ring
 * is durable here, so that all sync it at the same time. Sends a patch against the previous ring if
 * it can, else the whole ring. Beyond RING_TRANSFER_PUSH_BYTES_MAX it sends nothing: members ask
 * for the ring when they see its epoch. */
void ring_transfer_push(struct cluster *c, uint64_t epoch, struct slice ring);
/* Sends our ring's epoch to every member and candidate that is up. One with an older ring asks. */
void ring_transfer_announce(struct cluster *c);
/* Asks a node for its ring. whole: a patch is not accepted. */
void ring_transfer_ask(struct cluster *c, uint32_t node, bool whole);
/* Replies with a patch, with the ring, or with `error` if that is not 0. A node that the ring does
 * not name is not told the users: see server/core/access/non_member_access.h. */
void ring_transfer_reply(struct cluster *c, const struct ring_request *request, int error);

#endif
