/* backpressure: makes connections wait for room, so that a busy worker need not refuse requests.
 *
 * A refused client backs off, and enough of them leave the worker idle. So the edge asks before it
 * passes a request on. If the answer is to wait, the edge keeps the request, takes no other from
 * that connection, and asks again in the connection's turn, or when its time is up.
 *
 * Reads and writes have separate queues, as they have separate limits (../value/admission.c).
 * Connections wait once their kind has filled three quarters of its limit. The rest is for the
 * requests that cannot wait here: those of other nodes, of transactions and of background work.
 *
 * The queues are served round robin. A new request of a connection with few in flight goes ahead of
 * its queue, but such requests get only a quarter of the room that becomes free. So a quiet client
 * does not wait behind the busy ones, and many quiet ones starve nobody.
 *
 * A request that has waited for a quarter of its timeout is refused. Nothing waits once no request
 * of its kind has ended in time for BACKPRESSURE_STALL_MS: it is admitted or refused at once. So
 * writes that hang do not keep delaying the reads behind them on their connection.
 */
#ifndef QUOIT_CORE_BACKPRESSURE_H
#define QUOIT_CORE_BACKPRESSURE_H

#include "server/base/list.h"
#include "server/core/seam/worker.h"

/* Requests in one turn of a connection: enough for their replies to share a write. */
#define BACKPRESSURE_QUANTUM 64u
/* A connection with fewer requests in flight is quiet. */
#define BACKPRESSURE_QUIET 16u
/* Longer than a slow sync or a round trip between continents, and shorter than the silence after
 * which the library leaves a node. */
#define BACKPRESSURE_STALL_MS 500u

struct backpressure_ask {
    struct list *link; /* part of the connection, which removes it from its list when it ends */
    struct wire_request *request; /* its is_overdue is set */
    uint32_t n_in_flight;         /* of the connection */
    uint64_t now_ms, since_ms;    /* since_ms: when the request arrived */
};

/* 0: pass the request on now. Otherwise the connection is queued, and must ask again at that time
 * at the latest. Not inside a step. */
uint64_t backpressure_hold(struct worker *w, const struct backpressure_ask *ask);
/* False: backpressure_hold would return 0, whatever the request. */
bool backpressure_may_hold(const struct worker *w);

/* The link of the connection whose turn begins; it lasts until the next call. Call until NULL. */
struct list *backpressure_next(struct worker *w);
/* False: backpressure_next is not needed until a connection is queued. */
bool backpressure_has_queued(const struct worker *w);

#endif
