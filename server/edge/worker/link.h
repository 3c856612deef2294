/* link: a peer connection of a worker, dialled by it or handed over to it. See link.c. */
#ifndef QUOIT_EDGE_LINK_H
#define QUOIT_EDGE_LINK_H

#include "server/core/seam/forwarding.h"
#include "server/edge/loop/conn.h"
#include "storage/store.h"

struct worker_loop;
struct peer_slot;

/* Unsent bytes of one link. Above it, requests to the peer are refused locally, and its reads are
 * answered OVERLOADED. Small replies are always sent: they are bounded by the peer's requests,
 * which are not read while much is unsent. */
#define LINK_OUT_BYTES_MAX (32u << 20)

struct link {
    struct conn conn; /* first */
    struct worker_loop *wl;
    uint32_t node;
    struct peer_slot *slot; /* the slot that dialled; NULL if given up, or if handed over */
    bool greeted;           /* the hello has been answered */
    size_t n_fed;           /* messages at the front of the input that the core has had already */
};

/* Dials for a slot. NULL: the attempt could not be started. */
struct link *link_dial(struct worker_loop *wl, struct peer_slot *slot, uint32_t node,
                       const struct sockaddr *to);
/* Takes a socket whose hello control has accepted, and answers that hello. */
void link_accept(struct worker_loop *wl, struct letter *letter);
/* Appends one message. A read reply that does not fit is replaced by OVERLOADED. False: nothing was
 * sent; for a request, the caller must tell the core. */
bool link_send(struct link *link, const struct wire_peer *msg);
/* Appends up to BATCH_ITEMS_MAX gets, puts and replies to those, with one check of the link's room.
 * Returns how many of the first it has taken. The others are for link_send. */
size_t link_send_many(struct link *link, const struct wire_peer *const *msgs, size_t n);

#endif
