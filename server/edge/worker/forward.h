/* forward: forwards a client's request to the worker that owns its key. See forward.c. */
#ifndef QUOIT_EDGE_FORWARD_H
#define QUOIT_EDGE_FORWARD_H

#include "server/edge/worker/forward_batch.h"
#include <uv.h>

/* Requests that one worker may have forwarded at a time: as many as it could coordinate itself. */
#define FORWARD_REQUESTS_MAX WORKER_OPS_MAX
/* Time after a deadline in which the owner's own answer is waited for. That one is more exact: it
 * may say that nothing was written. */
#define FORWARD_GRACE_MS 100u
/* Requests that an owner leaves in its mailbox for this long are taken back. Longer than a thread
 * waits for a busy CPU, and a twentieth of the default deadline. */
#define FORWARD_RECALL_MS 250u
/* Bytes of values in letters to one worker above which a read's large reply becomes OVERLOADED.
 * From MAILBOX_PAYLOAD_MAX on no read starts, so this is for those that are under way. */
#define FORWARD_PAYLOAD_MAX (2 * MAILBOX_PAYLOAD_MAX)
/* The same for a write that must follow another to its owner: what all workers may admit. Only a
 * stalled owner lets that much pile up. */
#define FORWARD_ORDERED_PAYLOAD_MAX(n_workers)                                                     \
    ((size_t)WORKER_INFLIGHT_BYTES(n_workers) * (n_workers))

/* A connection's share. */
struct forward_route {
    uint64_t awaited_tag; /* of the requests in conn.n_awaited, which came in one wake-up */
    struct ring *ring;  /* a reference to the ring that chooses the worker; NULL: the present one */
    struct list writes; /* that are forwarded and not answered yet, the oldest first */
};

struct forward {
    struct forward_batches batches;
    struct forwarded *requests;       /* [FORWARD_REQUESTS_MAX]; NULL on a node with one worker */
    uint32_t n_used;                  /* requests beyond these have never been used */
    uint32_t first_free;              /* of the used ones; n_used if none is free */
    uint32_t n_owed;                  /* forwarded, and not answered yet */
    bool has_kept_writes;             /* for other owners; they may wait for the clock */
    struct forward_reply *last_reply; /* written as an owner; valid until the step ends */
    uv_timer_t timer;
    uint64_t due_ms; /* of the timer; UINT64_MAX: not set */
};

struct client;

int forward_init(struct worker_loop *wl); /* 0 or -ERR_NO_MEMORY */
void forward_deinit(struct forward *f);   /* accepts one that is all zero */
void forward_route_init(struct forward_route *route);
void forward_route_deinit(struct forward_route *route);

/* Takes an EVENT_REQUEST that has passed the auth layer, and whose answer is counted as owed.
 * False: the caller is to feed it to its own core; it may then point to *place. Only on a node with
 * several workers. */
bool forward_request(struct client *cl, struct event *event, struct forwarding_place *place);
/* Takes a LETTER_FORWARD. It is read at once, unless it has to wait for a newer ring. Not inside a
 * step of the core. */
void forward_receive(struct worker_loop *wl, struct letter *letter);
/* Call when the core has got a new wl->ring. */
void forward_follow_ring(struct worker_loop *wl);
/* Call for each client before wl->ring is replaced. */
void forward_keep_route(struct client *cl);

/* forward_owner.c: an EFFECT_REPLY and an EFFECT_SLOW whose connection is another worker's. */
void forward_reply(struct worker_loop *wl, const struct effect *e);
void forward_slow(struct worker_loop *wl, const struct slow *slow);
/* Tells the senders of a batch's gets which of those have to wait for the disk. */
void forward_tell_waiting(struct worker_loop *wl, const struct store_reads *reads);

#endif
