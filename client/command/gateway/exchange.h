/* exchange: one HTTP request and its response, as a route's handler sees them.
 *
 * A handler is called in an event loop, after the whole body has arrived and the caller has logged
 * in. It must not block. It owns the exchange until it *finishes* it, exactly once and even if the
 * client is gone: by exchange_reply, or by exchange_stream and then exchange_end. It may do so at
 * once, in a callback of `q`, or in another thread. It must not touch the exchange afterwards.
 *
 * Fields and functions may be used by any one thread at a time, unless they say "loop only".
 */
#ifndef QUOIT_COMMAND_GATEWAY_EXCHANGE_H
#define QUOIT_COMMAND_GATEWAY_EXCHANGE_H

#include "client/command/gateway/config.h"
#include "client/command/gateway/target.h"

struct exchange {
    const struct gateway_config *config;
    struct target target;
    bool is_head;      /* reply as to a GET: the body is dropped */
    struct slice body; /* followed by a NUL */

    struct quoit_security security; /* the caller's login, for a handle in another thread */
    const char *user;               /* as the nodes know the caller; "" without a login */
    struct share *share;            /* that user's */
    const char *address;            /* the caller's IP address */
    const char *trace;              /* a valid traceparent, or NULL */

    /* Loop only. The user's handle, which other requests share, so a callback sets the trace id
     * again before it queues more. The loop polls it. */
    struct quoit *q;
    struct buf *bucket_cache; /* loop only: starts empty, and lasts as long as `q` */

    /* The handler may set these. Both functions run in the loop, outside the callbacks of `q`. */
    void *state;
    void (*on_gone)(struct exchange *x); /* the client has left: cancel reads, and still finish */
    void (*on_free)(struct exchange *x); /* some time after the finish */
};

#define ROUTE_HANDLER(name, ...) void route_##name(struct exchange *x);
ROUTES(ROUTE_HANDLER)

/* A request header, or NULL. Repeated headers are joined with commas. */
const char *exchange_header(const struct exchange *x, const char *name);
/* True if Content-Type is this media type, whatever its parameters. */
bool exchange_has_type(const struct exchange *x, const char *type);
/* Zeroed memory that is charged and freed with the exchange. NULL: answer 503. */
void *exchange_alloc(struct exchange *x, size_t len);
/* Counts bytes against the user's share until the exchange is freed. False: answer 503. */
bool exchange_charge(struct exchange *x, size_t len);

bool exchange_is_gone(const struct exchange *x);
/* True after SIGTERM: a response that has no end of its own should end now. */
bool exchange_is_stopping(const struct exchange *x);

/* Adds a response header. Copies both strings. */
void exchange_add_header(struct exchange *x, const char *name, const char *value);
/* Loop only. Holds the reply back for up to 100 ms, so that a client which retries a refused
 * request at once cannot keep the loop busy. */
void exchange_delay_reply(struct exchange *x);
/* Finishes with a copy of `body`. `type` may be NULL if that is empty. Without memory for it, a GET
 * or query gets 503, and any other request loses its connection, which claims no outcome. */
void exchange_reply(struct exchange *x, unsigned status, const char *type, struct slice body);

/* Starts a chunked response with status 200. */
void exchange_stream(struct exchange *x, const char *type);
/* Sends a copy of the bytes. Blocks while the client is behind, so never call it in the loop.
 * False: the client is gone, or has read nothing for a minute. */
bool exchange_write(struct exchange *x, struct slice bytes);
/* Finishes a stream. Unless it is complete, the connection closes without the final chunk. */
void exchange_end(struct exchange *x, bool is_complete);

#endif
