/* dones: outcomes of effects, queued until the whole effect list is carried out. See dones.c. */
#ifndef QUOIT_EDGE_DONES_H
#define QUOIT_EDGE_DONES_H

#include "server/core/seam/event.h"
#include "server/core/seam/worker.h"

/* Capacity of the queue. Each entry belongs to an operation or a pending reply of the core, so
 * their limits bound it. Memory is touched only as far as it is used. */
#define DONES_MAX                                                                                  \
    (WORKER_PENDING_MAX + 2u * WORKER_OPS_TABLE_MAX + 2u * EFFECTS_MAX + DONES_REFUSALS_MAX)

/* Queued refusals of requests that could not be sent. Further ones are dropped like lost
 * messages. */
#define DONES_REFUSALS_MAX 8192u

struct scan_page {
    struct store_page page;
    struct wire_record items[LIMIT_SCAN_PAGE_RECORDS];
};

/* The fields needed to build the reply to a request that was refused locally. */
struct refusal {
    enum wire_peer_type type; /* of the reply */
    uint64_t id, hlc, ring_epoch;
    struct wire_replica replica;
    int error;
};

struct done {
    struct event event;
    struct scan_page *page; /* SCANNED: what the event points at, or NULL */
    void *digests;          /* LEAVES, SUMMED: what the event points at, or NULL */
    struct refusal refusal; /* PEER: the source of the event's message */
};

struct dones {
    struct done *ring; /* [DONES_MAX] */
    uint32_t head, n, n_refusals;
    struct scan_page *spare; /* half a megabyte: one is kept for the next scan */
};

int dones_init(struct dones *d); /* 0 or -ERR_NO_MEMORY */
void dones_deinit(struct dones *d);
/* Appends an entry. Its type is set, page and digests are NULL, the rest is undefined. */
struct done *dones_add(struct dones *d, enum event_type type);
/* Queues an OVERLOADED reply to our own request, as if `from` on that node had sent it. */
void dones_refuse(struct dones *d, const struct addr *from, uint32_t node,
                  const struct wire_peer *request);
/* Bytes of their keys and values. */
size_t records_payload(const struct wire_record *records, size_t n);
/* Bytes of records in a message: the bytes saved by sending a refusal instead. */
size_t peer_payload(const struct wire_peer *msg);
/* True for a reply that OVERLOADED may replace: its request has only read. A refusal tells the
 * requester that nothing was begun, which is false after a leader's write, and after its errors. */
bool peer_reply_is_refusable(const struct wire_peer *msg);
/* Builds the reply to `request` that carries only the error. */
void peer_refusal(const struct wire_peer *request, int error, struct wire_peer *ret);
/* Builds the reply message of a queued refusal. */
void refusal_message(const struct refusal *r, struct wire_peer *ret);
/* Removes the first entry; call dones_release after using it. False: the queue is empty. */
bool dones_take(struct dones *d, struct done *ret);
void dones_release(struct dones *d, struct done *done);
/* An empty page, or NULL. */
struct scan_page *dones_page(struct dones *d);

#endif
