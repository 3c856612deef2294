/* partition_list: tells clients where the keys of buckets with their own partitions lie. Control thread.
 *
 * Bounds are pieces of keys. A monitor of the cluster gets the whole map, and so does the
 * administrator of a hash or time bucket. Any other user gets it cut to the prefixes that it may
 * read, and gets sizes only if it may read the whole bucket.
 */
#ifndef QUOIT_EDGE_PARTITION_LIST_H
#define QUOIT_EDGE_PARTITION_LIST_H

#include "server/edge/control/usage/sizes.h"

struct cluster;

/* Room for the largest map. */
#define PARTITION_LIST_ARENA_BYTES (32u << 20)

/* True if the answer to the request has sizes, so that the members must be asked first. */
bool partition_list_needs_sizes(struct cluster *c, const struct letter *letter,
                                const struct wire_request *req);
/* Answers an OP_MAP. Takes the letter. sizes: may be NULL. */
void partition_list_answer(struct cluster *c, struct letter *letter, const struct wire_request *req,
                           const struct sizes *sizes);
/* The interval of ring->bounds[index] with its details, but without its members. */
struct wire_interval partition_list_interval(const struct wire_ring *ring, size_t index,
                                             const struct sizes *sizes);

#endif
