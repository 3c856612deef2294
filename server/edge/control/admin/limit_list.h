/* limit_list: answers a client's request for the list of rate limits and quotas. What the list
 * shows depends on the user's permissions. Control thread.
 *
 *     the user                                          the limit   its use
 *     has monitor, or is the limit's user               yes         yes
 *     is the bucket's admin                             yes         yes
 *     may read or write all keys that the limit is for  yes         yes
 *     may read or write some of them                    yes         no
 */
#ifndef QUOIT_EDGE_LIMIT_LIST_H
#define QUOIT_EDGE_LIMIT_LIST_H

#include "proto/wire/wire.h"

struct letter;
struct usage_tracker;

/* Room for the most limits, each with its use and a sentence. */
#define LIMIT_LIST_ARENA_BYTES (8u << 20)

/* Answers an OP_LIMITS: a list, or a change that has been made. Takes the letter. */
void limit_list_answer(struct usage_tracker *u, struct letter *letter,
                       const struct wire_request *req);

#endif
