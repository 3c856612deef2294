/* split_handoff: what a worker does when a ring ends its slots in rows, and others are born in
 * their place.
 *
 * A split or merge ends the slots of its partitions. The new ones are READY at once, on the same
 * nodes and with the same records. A node may skip rings, or crash at any point, so a born slot
 * never asks which slots it comes from. It looks at its band, which it shares with all of them:
 *
 *   - It starts from the band's legacy, and has no closed floor (floor.h).
 *   - The comparisons and heals of an ended slot stop with the ring. Its purge rounds and the
 *     requests that it has taken fail their next check.
 *   - What an ended slot has given to the store may still be on its way there. It must not land
 *     behind the back of a purge round or a leader of the born slot. So that slot answers NOT_YET
 *     until its first fact is durable, and all of those records have landed. The fact takes one
 *     sync, and keeps parked puts from waiting any longer. A fill's wipe waits for them too.
 *   - It compares itself with the other slots soon, because each has missed the writes of a moment.
 *
 *   TO_NOTE --fact--> NOTING --durable, or no space--> LANDING --> OVER
 *      ^---- error -----'
 *
 * A slot that finds no space for its fact serves without it, so that a full node can still be read
 * and emptied. The band's older facts hold the legacy, and the slot's first OPEN or promise is a
 * fact of its own. A slot that is born empty, in a new area, serves at once.
 *
 * Private to server/core.
 */
#ifndef QUOIT_CORE_SPLIT_HANDOFF_H
#define QUOIT_CORE_SPLIT_HANDOFF_H

#include "server/core/seam/core.h"

/* Pause before a born slot repeats a fact that failed, or looks again for records on their way. */
#define SPLIT_HANDOFF_AGAIN_MS 5u

enum split_handoff_stage {
    SPLIT_HANDOFF_OVER, /* the slot serves, or was not born with records */
    SPLIT_HANDOFF_TO_NOTE,
    SPLIT_HANDOFF_NOTING,
    SPLIT_HANDOFF_LANDING
};

/* The new ring is w->ring, and all other parts have it. held: the one before, or NULL. */
void split_handoff_recv_ring(struct worker *w, const struct ring *held);
/* True if the partition is a row, and records of a slot that has ended in its band may still be on
 * their way into the store. */
bool split_handoff_is_landing(struct worker *w, uint32_t partition);
/* Takes a born slot that does not serve yet one stage further. cookie: for its fact. */
void split_handoff_go_on(struct worker *w, uint32_t partition, uint64_t cookie,
                         struct effects *out);
/* Takes the outcome of that fact. */
void split_handoff_recv_noted(struct worker *w, uint32_t partition, int error);

/* The bands in which an ended slot has records on their way into the store, a bit for each: by
 * puts, by comparisons, by heals, and passed on by the source of a MOVE. */
uint64_t replica_bands_landing(const struct worker *w);
uint64_t antientropy_bands_landing(const struct worker *w);
uint64_t heal_bands_landing(const struct worker *w);
uint64_t fill_bands_landing(const struct worker *w);
/* The bit of the partition's band; 0 on the shared ring. */
uint64_t split_handoff_band_bit(const struct worker *w, uint32_t partition);
/* The same, but 0 if that incarnation is still our slot, or the one that we fill. */
uint64_t split_handoff_ended_bit(const struct worker *w, uint32_t partition, uint64_t incarnation);

#endif
