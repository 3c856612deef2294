/* levels: which formats and messages this node, the others and the cluster support. Control thread.
 * See levels.c. */
#ifndef QUOIT_EDGE_LEVELS_H
#define QUOIT_EDGE_LEVELS_H

#include "proto/wire/wire.h"

struct cluster;

/* Records the levels in a node's hello, from a link of either side. The hello has passed all other
 * checks. 0, or ERR_LEVEL: the node does not support the cluster's level. */
int levels_meet(struct cluster *c, uint32_t node, const struct wire_hello *hello);
/* Ends the process if another node's ring has a level that this version does not support. */
void levels_check_ring(struct cluster *c, const struct wire_ring *ring);
/* A hello has another protocol. If it is a member's, the log and the status report that. */
void levels_foreign(struct cluster *c, const struct wire_hello *hello);
/* True if the member runs a version that this one does not talk to. *ret: "quoitd 0.1.0". */
bool levels_is_foreign(const struct cluster *c, uint32_t node, char ret[LIMIT_NAME_BYTES + 1]);
/* Marks the directory so that no version without this level starts on it. Call before anything of
 * that level is stored. Blocks on the disk only if the mark is lower, which happens when this node
 * joins or forms a cluster. Ends the process on failure. */
void levels_mark(struct cluster *c, uint32_t level);
/* Ends the process: this version does not support the cluster's level. 0: the level is not
 * known. */
__attribute__((noreturn)) void levels_die(struct cluster *c, uint32_t level);

#endif
