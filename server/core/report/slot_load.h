/* slot_load: the request rate of each of a worker's slots, including those of the shared ring.
 *
 * A request costs one increment of w->n_served. About once a second these counts are added to
 * decaying averages. That avoids windows, whose boundaries would differ between nodes, so a load
 * that has just started has the same weight everywhere.
 *
 * The averages are reset when any partition changes its holders, primary or key range. All nodes
 * see that ring, so a slot that has moved is never compared with one that has a longer history.
 */
#ifndef QUOIT_CORE_SLOT_LOAD_H
#define QUOIT_CORE_SLOT_LOAD_H

#include "server/core/seam/worker.h"

/* A request fades to a third in this many rounds of the steward, within these limits: many
 * requests even of a quiet partition, and a load that has ended is soon forgotten. */
#define SLOT_LOAD_FADE_ROUNDS 3u
#define SLOT_LOAD_FADE_MIN_MS 3000u
#define SLOT_LOAD_FADE_MAX_MS 30000u

struct slot_load {
    uint64_t fade_ms, turned_ms;
    double ms;        /* the time that the sums cover, faded like them */
    double *requests; /* [n_partitions]; NULL: the next turn makes it */
};

void slot_load_init(struct slot_load *s, uint32_t round_ms);
void slot_load_deinit(struct slot_load *s);
/* Call when the worker has a new ring. held: the one before, or NULL. */
void slot_load_recv_ring(struct worker *w, const struct ring *held);
/* Adds what was counted since the last turn to the averages. now_ms: as in the worker's events. */
void slot_load_turn(struct worker *w, uint64_t now_ms);
/* Fills in all[p] for each partition p below n of which the worker has a READY slot. Returns the
 * time that these figures cover. */
uint64_t slot_load_tell(struct worker *w, uint64_t now_ms, struct wire_served *all, uint32_t n);

#endif
