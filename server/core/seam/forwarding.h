/* forwarding: the core's rules for requests that one worker forwards to another of its node.
 *
 * Any worker can coordinate any request, so the choice of a worker affects only the cost. The edge
 * moves the requests and replies (edge/worker/forward.c).
 *
 * A request counts against the admission limits of the worker that read it, wherever it is
 * coordinated. So a hot key can use the limits of all workers, and its owner's own clients keep
 * theirs. The owner refuses a forwarded request only if its table is full (WORKER_OPS_TABLE_MAX).
 *
 * Workers share the clock's lease. That keeps the rule "no stamp exceeds a bound that is on disk"
 * (value/clock.h), by induction over the changes of any worker's bound_ms. Let D be the node's
 * durable bound. The store keeps one, as the maximum of all that were written, so D never falls.
 * bound_ms is D at a start; or a bound that this worker has written, once it is durable; or an
 * earlier bound_ms of another worker in this process. Each is at most D. After a restart every
 * worker waits for D, whoever wrote it. The time in a batch passes the guard, like a peer's. */
#ifndef QUOIT_CORE_FORWARDING_H
#define QUOIT_CORE_FORWARDING_H

#include "server/core/ring/ring.h"
#include "server/core/seam/worker.h"

/* What workers tell each other of their clocks with each batch. */
struct forwarding_clock {
    uint64_t hlc;      /* so that a write gets a higher version than those acknowledged before */
    uint64_t bound_ms; /* of the lease, so that one renewal serves all workers */
};

/* Where a key lies. It goes along with the request, so that the key is hashed once. */
struct forwarding_place {
    struct ring_place in_ring;
    uint64_t ring_epoch;
};

/* What a request that another worker coordinates takes of its sender's limits. */
struct forwarding_charge {
    uint64_t begun_ms;
    uint32_t patience_ms, bytes;
    bool is_write;
};

/* The worker that should coordinate a request for one key: the owner of the key's partition, if
 * this node has a replica that the request needs. Otherwise w itself, and also if w is overloaded
 * and is to refuse it. For a given ring, all other writes of a key get the same answer. */
uint32_t forwarding_target(struct worker *w, const struct ring *ring,
                           const struct wire_request *req, struct forwarding_place *ret_place);
/* Counts a request that goes to its target as in flight, until forwarding_release. patience_ms:
 * what is left of its time-out. */
void forwarding_charge(struct worker *w, const struct wire_request *req, uint64_t now_ms,
                       uint64_t patience_ms, struct forwarding_charge *ret);
void forwarding_release(struct worker *w, const struct forwarding_charge *charge, uint64_t now_ms);
/* True if writes wait for their versions. Another worker could give a later write a lower one. */
bool forwarding_has_unstamped(const struct worker *w);

/* True if the target usually answers the request from memory, without waiting for anything. */
static inline bool forwarding_is_immediate(const struct ring *ring, const struct wire_request *req)
{
    return req->op == OP_GET && (req->level == LEVEL_ONE || ring_wire(ring)->n_slots == 1);
}

/* Changes a new transaction id so that the coordinator is the primary of its decision, if it soon
 * finds a way. That is this worker, or the leader of the partition that has all keys. */
void forwarding_place_decision(const struct worker *w, struct wire_txn_request *txn);

struct forwarding_clock forwarding_clock_of(const struct worker *w);
/* Takes the clock of another worker of this node. Not inside a step. */
void forwarding_clock_adopt(struct worker *w, struct forwarding_clock theirs, uint64_t now_ms,
                            uint64_t wall_ms);

/* Suspends or resumes the effect of EVENT_STOP on new requests. Those that another worker has
 * accepted before its own EVENT_STOP are already in flight, and must not be refused. */
void forwarding_set_stopping(struct worker *w, bool is_stopping);

#endif
