/* share: how much of each limited resource a user holds, and may take.
 *
 * A user who is alone can take a resource up to its *limit*. Beyond that the gateway has a
 * *reserve*. The more a user holds, the more it must leave free:
 *
 *     what the user holds already / limit  <=  what stays free / reserve
 *
 * So nobody is refused while all users together are within the limit, the last unit goes only to a
 * user who holds none, and busy users converge on equal shares as their requests end. Nothing is
 * taken away from a user. All callers without a login count as one user. Any thread may call.
 */
#ifndef QUOIT_COMMAND_GATEWAY_SHARE_H
#define QUOIT_COMMAND_GATEWAY_SHARE_H

#include "client/command/gateway/problem.h"

#define SHARE_READERS_MAX 32u /* each reads up to 16 MiB ahead, and holds up to 64 MiB of groups */

enum share_resource {
    SHARE_CONNECTION, /* with an unanswered request */
    SHARE_MEMORY,     /* bytes of bodies and responses */
    SHARE_THREAD,     /* of a scan or statement, which may be waiting for the next two */
    SHARE_READER,     /* a handle for a scan or statement */
    SHARE_CHILD,      /* a process for SQLite */
    SHARE_WATCH,      /* the thread and handle of a watch */
    SHARE_N_RESOURCES
};

struct share_usage {
    const char *name; /* of the resource, for metrics */
    uint64_t used, n_refused;
};

struct shares *shares_new(unsigned connections_max);
/* Every share must be closed and empty. Accepts NULL. */
void shares_free(struct shares *all);
struct share_usage shares_usage(struct shares *all, enum share_resource resource);

/* Takes a reference to the user's share. NULL: there is no memory. */
struct share *share_open(struct shares *all, const char *user);
/* The share lasts until all that it holds is released, too. Accepts NULL. */
void share_close(struct share *s);

bool share_take(struct share *s, enum share_resource resource, size_t amount);
/* Takes one unit for the exchange's user, and waits for it until until_ms or until the client has
 * left. A free unit goes to the waiting user who holds the least, then to the oldest request. */
bool share_wait(const struct exchange *x, enum share_resource resource, uint64_t until_ms);
void share_release(struct share *s, enum share_resource resource, size_t amount);
/* The 503 for a user who could not take the resource. */
struct problem share_problem(const struct share *s, enum share_resource resource);

#endif
