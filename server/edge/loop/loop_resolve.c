/* loop_resolve: an address becomes a socket address without blocking the loop.
 *
 * os/lookup.h asks the system's resolver in a thread, once for all who want the same name. An
 * async handle brings the answers to the loop, and exists only while somebody waits. The loops have
 * no other async handles, so uv_walk finds it. A requester may be gone when its answer comes, so it
 * is identified by two numbers, not by a pointer.
 */
#include "server/edge/loop/loop_resolve.h"
#include "proto/base/err.h"
#include "proto/os/lookup.h"
#include <stdlib.h>

struct requester {
    struct lookup *lookup;
    loop_resolve_done *done;
    void *ctx;
    uint32_t a, b;
    unsigned attempt;
};

struct resolver {
    uv_async_t async; /* first */
    struct lookups lookups;
    unsigned n_waiting;
    struct requester waiting[LOOP_RESOLVES_MAX];
};

static void on_resolver_closed(uv_handle_t *handle)
{
    free(handle);
}

/* The memory stays until the loop's next turn. */
static void resolver_close(struct resolver *r)
{
    while (r->n_waiting > 0)
        lookup_leave(&r->lookups, r->waiting[--r->n_waiting].lookup);
    lookups_tidy(&r->lookups, true);
    if (!uv_is_closing((uv_handle_t *)&r->async))
        uv_close((uv_handle_t *)&r->async, on_resolver_closed);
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

/* A requester's `done` may start another lookup, or cancel all. */
static void on_resolver_answer(uv_async_t *async)
{
    struct resolver *r = (struct resolver *)async;

    for (unsigned i = r->n_waiting; i > 0 && i <= r->n_waiting; i--) {
        struct requester one = r->waiting[i - 1];
        const struct addrinfo *list;
        int status;

        if (!lookup_answer(one.lookup, &status, &list))
            continue;
        r->waiting[i - 1] = r->waiting[--r->n_waiting];
        one.done(one.ctx, one.a, one.b, nth(list, one.attempt));
        lookup_leave(&r->lookups, one.lookup);
    }
    if (r->n_waiting == 0)
        resolver_close(r);
}

/* Runs on the resolver's thread. */
static void wake(void *async)
{
    uv_async_send(async);
}

static void note_resolver(uv_handle_t *handle, void *ret)
{
    if (handle->type == UV_ASYNC && !uv_is_closing(handle))
        *(struct resolver **)ret = (struct resolver *)handle;
}

/* NULL if nobody on the loop waits for a name. */
static struct resolver *resolver_find(uv_loop_t *uv)
{
    struct resolver *r = NULL;

    uv_walk(uv, note_resolver, &r);
    return r;
}

static struct resolver *resolver_new(uv_loop_t *uv)
{
    struct resolver *r = calloc(1, sizeof(*r));

    if (!r || uv_async_init(uv, &r->async, on_resolver_answer) < 0) {
        free(r);
        return NULL;
    }
    r->lookups = (struct lookups){.wake = wake, .ctx = &r->async};
    return r;
}

void loop_resolve_cancel(uv_loop_t *uv)
{
    struct resolver *r = resolver_find(uv);

    if (r)
        resolver_close(r);
}

int loop_resolve_start(uv_loop_t *uv, const struct address *address, unsigned attempt,
                       loop_resolve_done *done, void *ctx, uint32_t a, uint32_t b)
{
    struct sockaddr_storage ss;
    struct resolver *r;
    struct lookup *lookup;
    socklen_t len;

    if (address_numeric(address, &ss, &len) == 0) {
        done(ctx, a, b, (const struct sockaddr *)&ss);
        return 0;
    }
    r = resolver_find(uv);
    if (!r)
        r = resolver_new(uv);
    if (!r)
        return -ERR_NO_MEMORY;
    if (r->n_waiting == LOOP_RESOLVES_MAX)
        return -ERR_OVERLOADED;
    lookup = lookup_join(&r->lookups, address, uv_now(uv));
    if (!lookup) {
        if (r->n_waiting == 0)
            resolver_close(r);
        return -ERR_NO_MEMORY;
    }
    r->waiting[r->n_waiting++] = (struct requester){lookup, done, ctx, a, b, attempt};
    return 0;
}
