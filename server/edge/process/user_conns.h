/* user_conns: how many connections each user has to this node, over all workers. Thread-safe. */
#ifndef QUOIT_EDGE_USER_CONNS_H
#define QUOIT_EDGE_USER_CONNS_H

#include "proto/base/limits.h"
#include "server/base/list.h"
#include <pthread.h>
#include <stdint.h>

/* The connections of one user. Exists while there is one. */
struct user_conn_count;

struct user_conns {
    pthread_mutex_t lock;
    struct list taken;
};

void user_conns_init(struct user_conns *s);
/* All seats must have been left. */
void user_conns_deinit(struct user_conns *s);
/* Counts one more connection of the user. 0, -ERR_NO_MEMORY, or -ERR_TOO_MANY_CONNECTIONS: it has
 * `limit` already. */
int user_conns_take(struct user_conns *s, const char *user, uint32_t limit,
                    struct user_conn_count **ret);
void user_conns_leave(struct user_conns *s, struct user_conn_count *seat); /* accepts NULL */

#endif
