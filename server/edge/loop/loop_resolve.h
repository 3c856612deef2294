/* loop_resolve: an address becomes a socket address without blocking the loop. See
 * loop_resolve.c. */
#ifndef QUOIT_EDGE_LOOP_RESOLVE_H
#define QUOIT_EDGE_LOOP_RESOLVE_H

#include "server/edge/process/sockaddr.h"
#include <uv.h>

/* Requesters of one loop that wait for a name; each distinct name occupies a thread. */
#define LOOP_RESOLVES_MAX 16u

/* Calls done(ctx, a, b, to); `to` is NULL if there is no such host. If the name has several
 * addresses, attempt 0, 1, ... picks them in turn, so that retries try them all. For a numeric
 * address done runs before this returns, for a name later. Returns 0, or -ERR_OVERLOADED or
 * -ERR_NO_MEMORY without calling done. */
typedef void loop_resolve_done(void *ctx, uint32_t a, uint32_t b, const struct sockaddr *to);
int loop_resolve_start(uv_loop_t *uv, const struct address *address, unsigned attempt,
                       loop_resolve_done *done, void *ctx, uint32_t a, uint32_t b);
/* Cancels all lookups of the loop: they neither call back nor keep the loop running. Call before
 * closing the loop's handles. */
void loop_resolve_cancel(uv_loop_t *uv);

#endif
