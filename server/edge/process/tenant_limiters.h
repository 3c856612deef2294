/* tenant_limiters: this node's rate and quota state for each tenant limit. Shared by all threads.
 *
 * Each limit has one *limiter*, which lives as long as the limit. With each ring, the control
 * thread builds a table of the limiters and publishes it in the node's limiter_cache, where the
 * workers' connections pick it up.
 */
#ifndef QUOIT_EDGE_TENANT_LIMITERS_H
#define QUOIT_EDGE_TENANT_LIMITERS_H

#include "server/core/limits/quota.h"
#include "server/core/limits/rate.h"
#include "server/core/ring/ring.h"
#include <pthread.h>
#include <stdatomic.h>

/* More than a cluster has buckets, so that few of them share a mark. */
#define LIMITERS_MARKS 4096u

/* The use of a limit through this node. The counts are since its start. */
struct limiter_use {
    uint64_t n_requests, n_bytes; /* that have passed */
    uint64_t n_refused;           /* for a rate */
    uint64_t n_over_quota;        /* refused for a full quota */
};

struct limiter {
    uint64_t id; /* of its limit */
    atomic_uint n_tables;
    struct limiter_use shown; /* control's: when it has last told the others of the use */
    pthread_mutex_t lock;     /* for all below */
    struct rate rate;
    struct quota quota;
    uint64_t n_over_quota, n_empty_pages;
    struct limiter_use
        told; /* by limiter_use, whose counts never fall, though tokens are given back */
};

/* Immutable. */
struct limiters {
    atomic_uint n_refs;
    struct ring *ring;
    size_t n;               /* at least 1 */
    struct limiter **list;  /* [n] in the order of the ring's limits */
    struct limiter **by_id; /* [n] ascending */
    bool has_rates;         /* some limit has more than a quota */
    bool has_users;         /* some user has a limit */
    bool marks
        [LIMITERS_MARKS]; /* by bucket % LIMITERS_MARKS: it, or a first part, may have a limit */
    /* By a bucket's index in the ring: the limit of its Redis database 0, or NULL. */
    const struct wire_limit *inherited[];
};

struct limiter_cache {
    pthread_mutex_t lock;
    struct limiters *limiters; /* NULL: the ring has no limits. Control reads it without the lock */
    atomic_bool is_urgent; /* a limiter wants the keeper asked at once; control has been woken */
};

void limiter_cache_init(struct limiter_cache *s);
void limiter_cache_deinit(struct limiter_cache *s);
/* Makes the table for this ring the present one. Control thread. 0 or -ERR_NO_MEMORY. */
int limiter_cache_put(struct limiter_cache *s, struct ring *ring);
/* A reference to the present table, or NULL. */
struct limiters *limiter_cache_take(struct limiter_cache *s);
void limiters_unref(struct limiters *g); /* accepts NULL */

/* The limiter of the limit with this id, or NULL. g may be NULL. */
struct limiter *limiters_find(const struct limiters *g, uint64_t id);
struct limiter_use limiter_use(struct limiter *limiter);

#endif
