/* salvage: saves the writes that only a replaced replica has, before its records are wiped.
 *
 * A replacement copies from a majority, so it misses a write that the old slot alone acknowledged
 * at `one`. If that node returns, it goes through the records that it has left, a page at a time:
 *
 *   READ    keeps the records of users' buckets above the old slot's settled floor
 *   ASK     asks one READY slot for their versions. It has most of them, or newer ones
 *   OFFER   puts the others to all READY slots that are up, under their own versions
 *   SAVE    has the edge append those that no slot would take to a file, for an operator to review
 *
 * Neither tidying nor a fill wipes the range before that (tests/spin/salvage.pml).
 *
 * An offer is a late put like any other. Below a slot's opened floor it is refused, because the key
 * may have been deleted and purged since. It never gets a new version, which would overwrite later
 * writes. Where clients may not write, as behind a fence, OFFER only asks all slots.
 *
 * The same goes for strong records, which only their leader may write. A majority had each that was
 * acknowledged, but an operator may have accepted its loss since. Index entries follow from the
 * offers. Keys that were dropped permanently are erased here as on any replica, since that is what
 * the drop was for. Archived periods wait in the trash for this node (../steward/steward_trash.c).
 *
 * Nothing of this is on disk. A worker that sees a slot move away knows that it leaves nothing of
 * its own. After a start it knows neither that nor the old floors, and examines all that it finds.
 * So a restart can only add records to the file.
 *
 * From LEVEL_SALVAGE on. Private to server/core.
 */
#ifndef QUOIT_CORE_SALVAGE_H
#define QUOIT_CORE_SALVAGE_H

#include "server/core/seam/core.h"

/* Records of a page, and so requests in flight to one node: few beside those of clients. */
#define SALVAGE_RECORDS 128u
/* Time-out of a stage's requests. */
#define SALVAGE_ANSWER_MS 2000u
/* Pause before a page is read again after a failure. */
#define SALVAGE_AGAIN_MS 500u
/* Failed reads of a page after which damage that names no record ends the partition. A gap in the
 * store is closed sooner (heal_gap.h), and a fill must not wait for ever. */
#define SALVAGE_READ_TRIES 20u

int salvage_init(struct worker *w); /* 0 or -ERR_NO_MEMORY */
void salvage_deinit(struct worker *w);
/* Notes what our slots would leave behind under the next ring. Call before the floors take it. */
void salvage_note_slots(struct worker *w, const struct ring *next);
/* The new ring is w->ring; held: the one before, or NULL. */
void salvage_recv_ring(struct worker *w, const struct ring *held);
void salvage_recv_scanned(struct worker *w, const struct event *in, struct effects *out);
void salvage_recv_reply(struct worker *w, const struct wire_peer *msg);
void salvage_recv_saved(struct worker *w, int error);

/* True if the partition's range must not be wiped yet. */
bool salvage_is_pending(const struct worker *w, uint32_t partition);
/* The same for a fill, whose partition is then taken next. */
bool salvage_delays_fill(struct worker *w, uint32_t partition);
uint32_t salvage_n_pending(const struct worker *w);

uint64_t salvage_deadline_ms(const struct worker *w);
/* Does one unit of work, once salvage_deadline_ms has come. More may be due. */
void salvage_go_on(struct worker *w, struct effects *out);

#endif
