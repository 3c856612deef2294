/* loop_resolve: an address becomes a socket address without blocking the loop.
 *
 * proto/resolve calls the system's resolver in a thread; one async handle per lookup brings the
 * result to the loop. The requester may be gone by then, so it is identified by two numbers, not by
 * a pointer. The loops have no other async handles, so uv_walk finds the lookups.
 */
#include "server/edge/loop/loop_resolve.h"
#include "proto/err.h"
#include "proto/resolve.h"
#include <stdlib.h>

struct loop_resolve {
    uv_async_t async; /* first */
    struct resolve *question;
    loop_resolve_done *done;
    void *ctx;
    uint32_t a, b;
    unsigned attempt;
};

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

static void let_go(struct loop_resolve *lookup)
{
    if (lookup->question)
        resolve_drop(lookup->question);
    uv_close((uv_handle_t *)&lookup->async, on_closed);
}

static const struct sockaddr *nth(const struct addrinfo *list, unsigned attempt)
{
    unsigned n = 0;
    for (const struct addrinfo *at = list; at; at = at->ai_next)
        n++;
    for (attempt = n ? attempt % n : 0; attempt > 0; attempt--)
        list = list->ai_next;
    return list ? list->ai_addr : NULL;
}

static void on_answer(uv_async_t *async)
{
    struct loop_resolve *lookup = (struct loop_resolve *)async;
    struct resolve *question = lookup->question;
    const struct addrinfo *list;
    int status;

    if (!resolve_answer(question, &status, &list))
        return;
    lookup->question = NULL; /* `done` may cancel all lookups of the loop */
    let_go(lookup);
    lookup->done(lookup->ctx, lookup->a, lookup->b, nth(list, lookup->attempt));
    resolve_drop(question);
}

/* Runs on the resolver's thread. */
static void wake(void *async)
{
    uv_async_send(async);
}

static void count_one(uv_handle_t *handle, void *n)
{
    *(unsigned *)n += handle->type == UV_ASYNC;
}

static void cancel_one(uv_handle_t *handle, void *unused)
{
    if (handle->type == UV_ASYNC && !uv_is_closing(handle))
        let_go((struct loop_resolve *)handle);
}

void loop_resolve_cancel(uv_loop_t *uv)
{
    uv_walk(uv, cancel_one, NULL);
}

/* ---- starting ------------------------------------------------------------------------------ */

int loop_resolve_start(uv_loop_t *uv, const struct address *address, unsigned attempt,
                       loop_resolve_done *done, void *ctx, uint32_t a, uint32_t b)
{
    struct sockaddr_storage ss;
    socklen_t len;
    unsigned n = 0;

    if (address_numeric(address, &ss, &len) == 0) {
        done(ctx, a, b, (const struct sockaddr *)&ss);
        return 0;
    }
    uv_walk(uv, count_one, &n);
    if (n >= LOOP_RESOLVES_MAX)
        return -ERR_OVERLOADED;
    struct loop_resolve *lookup = calloc(1, sizeof(*lookup));
    if (!lookup || uv_async_init(uv, &lookup->async, on_answer) < 0) {
        free(lookup);
        return -ERR_NO_MEMORY;
    }
    lookup->done = done;
    lookup->ctx = ctx;
    lookup->a = a;
    lookup->b = b;
    lookup->attempt = attempt;
    lookup->question = resolve_ask(address->host, address->port, wake, &lookup->async);
    if (lookup->question)
        return 0;
    let_go(lookup);
    return -ERR_NO_MEMORY;
}
