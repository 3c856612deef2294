/* findings: says why the load is uneven, and what would cure it. Pure.
 *
 * A *node's share* is all requests, divided by the members that were heard. In this order:
 *
 *     one key     it has FINDING_KEY_PERMILLE of the requests, or half a node's share if that is
 *                 less; or FINDING_BYTES_PERMILLE of the bytes
 *     many keys   without such keys, a bucket's partition has more than one and a half shares, so
 *                 that it would overload whichever node had it
 *     movable     a node holds a quarter more requests than its weight gives it, and one of its
 *                 partitions would fit a quieter node
 *     one node    clients send it far more than its share, for partitions that others lead
 *     one user    among FINDING_USERS_MIN users or more, one sends two thirds of the requests
 *
 * Keys, bounds and users stand in no sentence, because not every viewer may see them.
 */
#ifndef QUOIT_CORE_FINDINGS_H
#define QUOIT_CORE_FINDINGS_H

#include "server/core/activity/sum.h"

/* Requests per minute below which nothing is hot: 50 a second trouble no node, and fewer in two
 * seconds are chance. */
#define FINDING_RATE_MIN 3000u
/* Requests per minute from which a quarter too many on one node is no chance, in two seconds. */
#define FINDING_CROWD_MIN 30000u
/* Bytes per minute below which nothing is hot: a tenth of a gigabit link. */
#define FINDING_BYTES_MIN 750000000u
/* Twenty keys that are used evenly stay below it; the first of a Zipf load lies above it. */
#define FINDING_KEY_PERMILLE 60u
#define FINDING_BYTES_PERMILLE 250u
/* Keys that get a finding each; the list of keys has the rest. */
#define FINDING_KEYS_MAX 3u
/* The least N that is proposed for a key that spreads: N never changes, and the load may grow. */
#define FINDING_SPREAD_MIN 8u
/* With fewer users, a program and its helpers are more likely than tenants. */
#define FINDING_USERS_MIN 4u

/* Sets r->findings from r's keys, users and described partitions, which may be in any order. */
void findings_make(struct sum *s, struct wire_activity_result *r);

#endif
