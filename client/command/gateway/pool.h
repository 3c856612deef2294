/* pool: threads and handles for the routes that block: scans, SQL and watches.
 *
 * Each such request gets a thread from its user's share, and waits there for a handle or a process.
 * These are separate resources, so that heavy SQL cannot hold up scans, nor watches either of them.
 * Handles are kept between requests for a minute, which saves the connections and the login.
 */
#ifndef QUOIT_COMMAND_GATEWAY_POOL_H
#define QUOIT_COMMAND_GATEWAY_POOL_H

#include "client/command/gateway/share.h"

#define POOL_TICK_MS 100             /* between two checks whether the client is still there */
#define POOL_CHUNK_BYTES (64u << 10) /* of a stream, collected before they are sent */

struct pool *pool_new(void);
/* Waits for the threads, so all exchanges must be finished. Accepts NULL. */
void pool_free(struct pool *pool);

/* Closes the idle handles that are too old, or beyond a budget of descriptors. */
void pool_trim(struct pool *pool, unsigned descriptors_max);

/* Calls `run` in a thread, or answers 503. `resource` is SHARE_THREAD or SHARE_WATCH. */
void pool_run(struct exchange *x, enum share_resource resource, void (*run)(struct exchange *x));

/* Waits for a unit for up to timeout_ms; 0: the gateway's timeout. False sets *ret_problem. */
bool pool_acquire(struct exchange *x, enum share_resource resource, uint32_t timeout_ms,
                  struct problem *ret_problem);

/* Acquires a SHARE_READER and a handle with the caller's login. Its blocking calls stop when
 * the client leaves. NULL sets *ret_problem. */
struct quoit *pool_borrow(struct exchange *x, uint32_t timeout_ms, struct problem *ret_problem);
/* Gives both back, before the exchange is finished. `code` is the outcome of the work. */
void pool_return(struct exchange *x, struct quoit *q, int code);

#endif
