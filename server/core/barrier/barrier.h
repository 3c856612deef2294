/* barrier: the worker's interface to commit barriers (README.md). Private to server/core. */
#ifndef QUOIT_CORE_BARRIER_H
#define QUOIT_CORE_BARRIER_H

#include "server/core/seam/core.h"

/* Longest pause of transactions: well within the default time-out. */
#define BARRIER_HOLD_MS 3000u
/* Backups at a time. One more ends the barrier that was used least recently. */
#define BARRIERS_MAX 8u
/* Keys of one barrier that wait to be fetched. More end it: its backup has probably died. */
#define BARRIER_LIST_BYTES (16u << 20)

struct barrier;

struct barriers {
    struct barrier *table[BARRIERS_MAX];
    uint64_t pause_ms;  /* when the last pause of transactions began */
    uint64_t ended_ms;  /* when the last hold ended that is no longer in a barrier */
    struct list relays; /* requests that wait for another worker, by deadline */
    uint32_t n_relays;
    uint64_t due_ms; /* of the first of them */
};

/* barrier.c. These need worker.barriers. */

/* A transaction is about to commit with this key. True: it must wait. Else the key is listed. */
bool barrier_meet(struct worker *w, const struct key *key);
/* held: the ring before. */
void barrier_recv_ring(struct worker *w, const struct ring *held);
/* Carries out a step: 0 or ERR_x. *ret is valid until the next call, within this step. */
int barrier_step(struct worker *w, const struct wire_barrier_request *req,
                 struct wire_barrier_result *ret);
void barrier_free(struct barrier *b);

/* relay.c */

void barrier_recv_request(struct worker *w, uint64_t conn, const struct wire_request *req,
                          struct effects *out);
void barrier_recv_peer(struct worker *w, struct addr from, const struct wire_peer *msg,
                       struct effects *out);
/* Gives up one request, once barrier_deadline_ms has come. */
void barrier_go_on(struct worker *w, struct effects *out);
void barrier_deinit(struct worker *w);

static inline uint64_t barrier_deadline_ms(const struct worker *w)
{
    return w->barriers ? w->barriers->due_ms : UINT64_MAX;
}

#endif
