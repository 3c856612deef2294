/* levels: which formats and messages this node, the others and the cluster support. Control thread.
 * See levels.c. */
#ifndef QUOIT_EDGE_LEVELS_H
#define QUOIT_EDGE_LEVELS_H

#include "proto/wire.h"

struct control;
struct letter;

/* Records the levels in a node's hello, from a link of either side. The hello has passed all other
 * checks. 0, or ERR_LEVEL: the node does not support the cluster's level. */
int levels_meet(struct control *c, uint32_t node, const struct wire_hello *hello);
/* Ends the process if another node's ring has a level that this version does not support. */
void levels_check_ring(struct control *c, const struct wire_ring *ring);
/* A hello has another protocol. If it is a member's, the log and the status report that. */
void levels_foreign(struct control *c, const struct wire_hello *hello);
/* True if the member runs a version that this one does not talk to. *ret: "quoitd 0.1.0". */
bool levels_is_foreign(const struct control *c, uint32_t node, char ret[LIMIT_NAME_BYTES + 1]);
/* The highest level that all members have reported to support; at least the present level. */
uint32_t levels_possible(struct control *c);
/* Answers an OP_UPGRADE that only asks: the levels of each member. Takes the letter. */
void levels_answer(struct control *c, struct letter *letter);
/* Marks the directory so that no version without this level starts on it. Call before anything of
 * that level is stored. Blocks on the disk only if the mark is lower, which happens when this node
 * joins or forms a cluster. Ends the process on failure. */
void levels_mark(struct control *c, uint32_t level);
/* True if no member is known to be too old for the level. Otherwise text names those members. */
bool levels_allow(struct control *c, uint32_t level, char text[LIMIT_ERROR_TEXT_BYTES]);
/* Refuses a request that needs a level from LEVEL_BUCKETS to LEVEL_ACCESS, and names the members
 * that are too old. Takes the letter. */
void levels_refuse_low(struct control *c, struct letter *letter, uint32_t level);
/* True if all members are up, as raising the level requires. Otherwise text names the others. */
bool levels_all_there(struct control *c, char text[LIMIT_ERROR_TEXT_BYTES]);
/* Ends the process: this version does not support the cluster's level. 0: the level is not
 * known. */
__attribute__((noreturn)) void levels_die(struct control *c, uint32_t level);

#endif
