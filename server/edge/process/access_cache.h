/* access_cache: the users and roles that currently apply on this node. The control thread updates
 * them with each ring, and any thread can take a reference. */
#ifndef QUOIT_EDGE_ACCESS_CACHE_H
#define QUOIT_EDGE_ACCESS_CACHE_H

#include "server/core/access/access.h"
#include <pthread.h>
#include <stdatomic.h>

struct access_cache {
    pthread_mutex_t lock;
    struct access *access;
    atomic_uint_fast64_t generation;
    /* Control sets it while this node has been without a majority of the voters for longer than
     * cut-off-time. What is cached may then be out of date. */
    atomic_bool is_cut_off;
};

void access_cache_init(struct access_cache *s);
void access_cache_deinit(struct access_cache *s);
/* Makes the value of these bytes the present one, unless it is already. Control thread. 0, or an
 * error of access_new. */
int access_cache_put(struct access_cache *s, struct slice packed);
/* A reference to the present value, and its generation. NULL: the node has not read its ring yet.
 */
struct access *access_cache_take(struct access_cache *s, uint64_t *ret_generation);

/* Grows with each new value; 0 before the first. */
static inline uint64_t access_cache_generation(const struct access_cache *s)
{
    return atomic_load_explicit(&s->generation, memory_order_acquire);
}

#endif
