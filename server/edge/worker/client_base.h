/* client_base: the protocol-independent part of a client connection. See client.c.
 *
 * A protocol embeds struct client, parses requests and encodes responses. Everything in between is
 * here: the connection limit, authentication and admission, and dispatch to the core or the control
 * thread.
 */
#ifndef QUOIT_EDGE_CLIENT_BASE_H
#define QUOIT_EDGE_CLIENT_BASE_H

#include "server/core/seam/backpressure.h"
#include "server/edge/worker/client.h"
#include "server/edge/worker/worker_loop.h"

struct client;

struct client_protocol {
    struct conn_handler handler; /* first; its on_closed is client_closed */
    size_t bytes;                /* of the struct that begins with struct client */
    /* Of the rest of that struct, which begins as zero. Both may be NULL. */
    void (*init)(struct client *cl);
    void (*deinit)(struct client *cl);
    /* The time of client_wake has come, or the turn after client_must_wait. Never inside a step of
     * the core. */
    void (*on_wake)(struct client *cl);
};

struct client {
    struct conn conn; /* first */
    struct request_counts_tab tab;
    struct worker_loop *wl;
    struct auth auth;
    struct forward_route route;
    struct list held;      /* in a queue of the core: client_must_wait */
    struct list waking;    /* in a list of wl->wakes */
    struct list optional;  /* in wl->optional */
    struct list postponed; /* gets whose replies have found no room: client_postpone.c */
    uint64_t wake_ms;
    uint64_t begun_ms;
    uint64_t n_requests;                            /* that have been admitted */
    uint32_t region;                                /* see client_region */
    uint32_t move_to;                               /* with CONN_MOVE_WITH: the worker asked for */
    bool counted;                                   /* in node.n_clients */
    bool refused;                                   /* in wl->n_refused */
    bool known;                                     /* the core has seen a request of it */
    uint8_t n_software, software[LIMIT_NAME_BYTES]; /* as the client has named it */
};
_Static_assert(offsetof(struct client, tab) == sizeof(struct conn), "client_tab finds it there");

/* A new connection, which is counted against the limit here. */
void client_accept(struct worker_loop *wl, const struct client_protocol *protocol, int fd);
/* As client_accept, for one that another worker has counted and handed over. */
void client_move_in(struct worker_loop *wl, const struct client_protocol *protocol,
                    struct letter *letter);
void client_closed(struct conn *c);

/* Passes a request through the auth layer, and on to whoever answers it. Exactly one response with
 * its id follows, perhaps inside this call, unless the connection closes first. The request is
 * borrowed for the call, may be changed, and must be one that wire_request_unpack would accept.
 * body: the packed request, or empty. Not from inside a step of the core. False: the auth layer has
 * refused it. */
bool client_ask(struct client *cl, struct wire_request *req, struct slice body);
/* The same without the auth layer, for a get or write that the node has composed itself. */
void client_ask_unchecked(struct client *cl, const struct wire_request *req);

/* As auth_settle and auth_redact, for an EFFECT_REPLY. */
const struct wire_response *client_screen(struct client *cl, const struct effect *e, size_t bytes,
                                          struct wire_response *room);

static inline bool client_needs_screen(const struct client *cl, const struct effect *e)
{
    return cl->auth.n_bills > 0 || e->u.reply.tag & CLIENT_TAG_BLIND ||
           e->u.reply.response.type == RESULT_SCAN;
}

/* As client_send_error, with a whole error or a sentence. The code may have either sign. */
void client_refuse(struct conn *c, uint64_t id, struct wire_error error);
void client_send_refusal(struct conn *c, uint64_t id, int error, const char *text, uint64_t limit,
                         uint64_t actual);

/* Has on_wake called at due_ms, by loop_now_ms. 0: in this wake-up, before the store gets its
 * operations. Of several times the earliest holds, and the others are forgotten. */
void client_wake(struct client *cl, uint64_t due_ms);

bool client_is_held(struct client *cl, struct wire_request *req, uint64_t since_ms);

/* True if the request has to wait for room in the worker, and so have those behind it. Ask again
 * within on_wake. since_ms: when it arrived. */
static inline bool client_must_wait(struct client *cl, struct wire_request *req, uint64_t since_ms)
{
    return backpressure_may_hold(cl->wl->core) && client_is_held(cl, req, since_ms);
}

/* ---- client_postpone.c ---- */

/* Part of on_wake. True: gets still wait, so HOLD_QUEUE must stay. */
bool client_postponed_wake(struct client *cl);
void client_postponed_free(struct client *cl);

/* ---- client_optional.c ---- */

/* The hello calls the connection optional. False: it was refused for lack of room. */
bool client_optional_admit(struct client *cl, uint64_t hello_id);
/* True if the auth layer's refusal rc ends an optional connection. Its request gets no answer. */
bool client_optional_refused(struct client *cl, int rc);
/* Part of the on_wake of a protocol with optional connections. */
void client_optional_wake(struct client *cl);

#endif
