/* pool: threads and handles for the routes that block: scans, SQL and watches.
 *
 * Each such request gets a thread, up to a limit, and waits there for a slot. Every kind of work
 * has its own slots, so that heavy SQL cannot hold up scans, nor watches either of them. Handles
 * are kept between requests, which saves the connections and the login.
 */
#ifndef QUOIT_COMMAND_GATEWAY_POOL_H
#define QUOIT_COMMAND_GATEWAY_POOL_H

#include "client/command/gateway/problem.h"

#define POOL_TICK_MS 100             /* between two checks whether the client is still there */
#define POOL_CHUNK_BYTES (64u << 10) /* of a stream, collected before they are sent */

enum pool_slot {
    POOL_REQUEST, /* the thread of a scan or statement */
    POOL_WATCH,   /* the thread of a watch */
    POOL_READER,  /* a kept handle */
    POOL_CHILD,   /* a process for SQLite */
    POOL_N_SLOTS
};

struct pool *pool_new(void);
/* Waits for the threads, so all exchanges must be finished. Accepts NULL. */
void pool_free(struct pool *pool);

/* Calls `run` in a thread, or answers 503. `slot` is POOL_REQUEST or POOL_WATCH. */
void pool_run(struct exchange *x, enum pool_slot slot, void (*run)(struct exchange *x));

/* Waits for a slot for up to timeout_ms; 0: the gateway's timeout. False sets *ret_problem. */
bool pool_acquire(struct exchange *x, enum pool_slot slot, uint32_t timeout_ms,
                  struct problem *ret_problem);
void pool_release(struct pool *pool, enum pool_slot slot);

/* Acquires a POOL_READER slot and a handle with the caller's login. Its blocking calls stop when
 * the client leaves. NULL sets *ret_problem. */
struct quoit *pool_borrow(struct exchange *x, uint32_t timeout_ms, struct problem *ret_problem);
/* Gives both back, before the exchange is finished. `code` is the outcome of the work. */
void pool_return(struct exchange *x, struct quoit *q, int code);

#endif
