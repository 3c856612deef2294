/* bucket_lookup: finds or creates the bucket in which Redis clients keep their data.
 *
 * It is looked up by the name in --redis-bucket, once per connection and ring, so connections
 * follow a `bucket copy` that passes the name on. If no bucket has the name, even after a drop, the
 * node creates one, regardless of the permissions of the user who came first. The bucket of another
 * database (server/core/redis/databases.h) is created only by a permitted write.
 *
 * Several workers and nodes may request it at once, and a node may request it because it does not
 * have the latest ring yet. The register creates only one bucket for all these requests.
 */
#ifndef QUOIT_EDGE_REDIS_BUCKET_LOOKUP_H
#define QUOIT_EDGE_REDIS_BUCKET_LOOKUP_H

#include "server/edge/worker/worker_loop.h"

/* What a connection knows of the bucket. Zeroed: nothing, of database 0. */
struct redis_bucket {
    uint64_t epoch; /* of the ring that gave the rest */
    uint32_t id;
    uint32_t database; /* the one to look up; to change it, zero the rest */
    uint32_t payer;    /* the bucket whose limits apply: `id`, or without one that of database 0 */
    uint64_t ttl_ms;   /* time to live of a write that names none; 0: for ever */
    bool is_standby;   /* it refuses writes, and not just for the moment of a change of roles */
};

/* Brings *bucket up to date with the worker's ring. auth: of the connection that wants data.
 *
 * 0, or the negative code of *ret, whose sentence holds until the next call of any auth function.
 * If ret->retryable, as while the bucket is created, call again after a pause, and tell the
 * sentence only at the deadline. Call again too after UNKNOWN_BUCKET and SWITCHED.
 * -ERR_UNKNOWN_BUCKET: in this ring, a database other than 0 has no bucket; the id is then 0. */
int redis_bucket_find(struct redis_bucket *bucket, struct worker_loop *wl, struct auth *auth,
                      struct wire_error *ret);
/* After UNKNOWN_BUCKET: 0 if the user has one of these rights (enum access_right) for the bucket
 * that the database would get. Otherwise as above. */
int redis_bucket_admit(const struct redis_bucket *bucket, struct worker_loop *wl, struct auth *auth,
                       uint32_t rights, struct wire_error *ret);
/* After that: has the bucket created. Returns as redis_bucket_find, but never 0. */
int redis_bucket_create(const struct redis_bucket *bucket, struct worker_loop *wl,
                        struct wire_error *ret);
/* True if database 0 is a standby; while that is missing, if the default bucket is one. */
bool redis_bucket_is_standby(const struct worker_loop *wl);

#endif
