/* split_handoff: starts a worker's slots of the new partitions after a split or merge.
 *
 * A split or merge ends the slots of its partitions. The new (*born*) slots are READY at once, on
 * the same nodes and with the same records. A node may skip rings or crash at any point, so a new
 * slot never asks which slots it replaces. It relies on its band (worker shard), which it shares
 * with all of them:
 *
 *   - It inherits the band's highest watermarks and Paxos promise (the *legacy*), and has no closed
 *     watermark (floor.h).
 *   - The anti-entropy and healing of an old slot stop with the new ring. Its purge rounds, and the
 *     requests that it has accepted, fail their next check.
 *   - Writes that an old slot submitted to the store may still be in flight. They must not land
 *     unnoticed by a purge round or a leader of the new slot. So the new slot answers NOT_YET until
 *     its first fact is durable and all those writes have landed. The fact takes one sync, and
 *     stops parked puts from waiting any longer. The wipe before a fill waits for them too.
 *   - It runs anti-entropy soon, because each slot has missed the writes of a short interval.
 *
 *   TO_NOTE --fact--> NOTING --durable, or no space--> LANDING --> OVER
 *      ^---- error -----'
 *
 * A slot that has no disk space for its fact serves without it, so that a full node can still be
 * read and emptied. The band's older facts hold the legacy, and the slot's first OPEN or promise
 * writes a fact of its own. A slot that starts empty, in a new area, serves at once.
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
/* floor_row_bands, but 0 if that incarnation is still our slot, or the one that we fill. */
uint64_t split_handoff_ended_bit(const struct worker *w, uint32_t partition, uint64_t incarnation);

#endif
