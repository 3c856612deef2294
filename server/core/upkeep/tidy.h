/* tidy: removes the records of partitions in which this node no longer has a slot.
 *
 * Such records are left by a slot that moved away, by a move that was given up, and by a stop in
 * the middle of tidying. Nobody reads them; they only take space. They are kept for TIDY_GRACE_MS
 * after the ring took the slot away. That does not make a move back cheaper, but an operator who
 * has made a mistake is glad of every copy.
 *
 * Partitions are tidied slowly, one at a time. After a start, each partition that is not ours is
 * checked once. Slots that are to be filled are left alone: a fill wipes its own range (fill.h).
 * Private to server/core.
 */
#ifndef QUOIT_CORE_TIDY_H
#define QUOIT_CORE_TIDY_H

#include "server/core/seam/core.h"

#define TIDY_GRACE_MS 60000u
/* Pause between two partitions. */
#define TIDY_PAUSE_MS 20u
/* Pause before a retry after the store failed to wipe. */
#define TIDY_AGAIN_MS 5000u

enum tidy_stage {
    TIDY_IDLE,
    TIDY_COUNT, /* counts the partition's records */
    TIDY_WIPE
};

struct tidy {
    uint32_t n;
    uint64_t *due_ms; /* [n] by partition; 0: nothing to do */
    uint8_t stage;
    uint32_t partition; /* being counted or wiped */
    uint64_t look_ms;   /* when to look for the next; UINT64_MAX: with the next ring */
};

int tidy_init(struct worker *w); /* 0 or -ERR_NO_MEMORY */
void tidy_deinit(struct worker *w);
/* The new ring is w->ring; held: the one before, or NULL. */
void tidy_recv_ring(struct worker *w, const struct ring *held);
void tidy_recv_info(struct worker *w, const struct event *in);
void tidy_recv_stored(struct worker *w, int error);
/* False: no room. */
bool tidy_drain(struct worker *w, struct effects *out);
uint64_t tidy_deadline_ms(const struct worker *w);

#endif
