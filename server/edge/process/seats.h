/* seats: how many connections each user has to this node, over all workers. Thread-safe. */
#ifndef QUOIT_EDGE_SEATS_H
#define QUOIT_EDGE_SEATS_H

#include "proto/base/limits.h"
#include "server/base/list.h"
#include <pthread.h>
#include <stdint.h>

/* The connections of one user. Exists while there is one. */
struct seat;

struct seats {
    pthread_mutex_t lock;
    struct list taken;
};

void seats_init(struct seats *s);
/* All seats must have been left. */
void seats_deinit(struct seats *s);
/* Counts one more connection of the user. 0, -ERR_NO_MEMORY, or -ERR_TOO_MANY_CONNECTIONS: it has
 * `limit` already. */
int seats_take(struct seats *s, const char *user, uint32_t limit, struct seat **ret);
void seats_leave(struct seats *s, struct seat *seat); /* accepts NULL */

#endif
