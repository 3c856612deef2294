/* refusals: what the Redis port refuses although Redis would serve it, by number. Pure.
 *
 * Libraries often hide such an error, so nodes count them for status and metrics. All names come
 * from a fixed list. What a client has sent is never shown: it may be a mistyped password.
 *
 * Nodes gossip these numbers, so a number never changes its meaning.
 */
#ifndef QUOIT_CORE_REDIS_REFUSALS_H
#define QUOIT_CORE_REDIS_REFUSALS_H

#include "proto/base/slice.h"

enum redis_refusal {
    REDIS_REFUSED_OTHER = 0,      /* a name that is not in the list */
    REDIS_REFUSED_DATABASE,       /* a SELECT that an operator can make work */
    REDIS_REFUSED_BATCH,          /* an MSET or MULTI that is too large */
    REDIS_REFUSED_SCRIPT_KEY,     /* a script has used a key that it did not declare */
    REDIS_REFUSED_SCRIPT_LIBRARY, /* or a library, function or command that quoit lacks */
    REDIS_REFUSED_SCRIPT_LIMIT,
    REDIS_REFUSED_SCRIPT_OFF, /* by --redis-scripts, the build, or the cluster's level */
    REDIS_REFUSED_NAMED       /* the first of the commands */
};

/* All numbers are below this. */
#define REDIS_REFUSALS_MAX 256u

/* The number of a command's name, in any case. A subcommand counts as its command. */
uint32_t redis_refusal_of(struct slice name);
/* In lower case, and safe in a metric's label. An unknown number gives "other". */
const char *redis_refusal_name(uint32_t refusal);
/* Load.redis_refused, given the counts of the recent refusals: REDIS_REFUSED_DATABASE, then the
 * most frequent. It omits typing errors, and what clients send to probe a server. */
uint32_t redis_refusals_pack(const uint64_t counts[REDIS_REFUSALS_MAX]);

#endif
