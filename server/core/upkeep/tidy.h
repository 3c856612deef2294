/* tidy: removes the records of partitions in which this node no longer has a slot.
 *
 * Such records are left by a slot that moved away, by a move that was given up, and by a stop in
 * the middle of tidying. Nobody reads them; they only take space. They are kept for TIDY_GRACE_MS
 * after the ring took the slot away. That does not make a move back cheaper, but an operator who
 * has made a mistake is glad of every copy.
 *
 * Partitions are tidied one at a time. After a start, each partition that is not ours is
 * checked once. Slots that are to be filled are left alone: a fill wipes its own range (fill.h).
 *
 * Rows (proto/order_key.h) leave records behind in the same ways, and when they or their bucket are
 * dropped. A later ring does not say where those lie. So their band is *swept*: the worker looks up
 * the next record, skips its row if the present ring gives that to this node, and else wipes up to
 * the next row or the end of the area. That needs no memory of earlier rings. Dropped records have
 * no grace, but a second sweep follows after it, for writes that were under way. A split or merge
 * by itself leaves nothing behind, and causes no sweep.
 *
 * Private to server/core.
 */
#ifndef QUOIT_CORE_TIDY_H
#define QUOIT_CORE_TIDY_H

#include "server/core/seam/core.h"

#define TIDY_GRACE_MS 60000u
/* Pause before a retry after the store failed to wipe. */
#define TIDY_AGAIN_MS 5000u

enum tidy_stage {
    TIDY_IDLE,
    TIDY_COUNT, /* counts the partition's records */
    TIDY_WIPE,
    TIDY_SEEK,  /* looks up the next record of a band */
    TIDY_FOUND, /* has to judge that record */
    TIDY_CLEAR  /* wipes from that record on */
};

struct tidy {
    uint32_t n, n_shared; /* partitions: all, and those of the shared ring */
    uint64_t *due_ms;     /* [n] by partition; 0: nothing to do */
    uint8_t stage;
    uint32_t partition;          /* being counted or wiped */
    uint64_t look_ms;            /* when to look for the next; UINT64_MAX: with the next ring */
    uint64_t bands_due;          /* a bit for each band that is to be swept */
    uint64_t bands_unseen;       /* and for each that has not been swept since the start */
    uint64_t sweep_ms;           /* after a failure: no sweep begins before this time */
    uint32_t band;               /* being swept, or swept last */
    struct store_bound from, to; /* the sweep has come to `from`; CLEAR: it goes on at `to` */
};

int tidy_init(struct worker *w); /* 0 or -ERR_NO_MEMORY */
void tidy_deinit(struct worker *w);
/* The new ring is w->ring; held: the one before, or NULL. */
void tidy_recv_ring(struct worker *w, const struct ring *held);
void tidy_recv_info(struct worker *w, const struct event *in);
void tidy_recv_scanned(struct worker *w, const struct event *in);
/* Rows and bands in which records may be left that the ring does not give to this node. */
uint32_t tidy_n_left(const struct worker *w);
/* The same for all partitions. */
bool tidy_has_work(const struct worker *w);
void tidy_recv_stored(struct worker *w, int error);
/* False: no room. */
bool tidy_drain(struct worker *w, struct effects *out);
static inline uint64_t tidy_deadline_ms(const struct worker *w)
{
    return w->stopping ? UINT64_MAX : w->tidy->look_ms;
}

/* ---- between tidy.c and tidy_partitions.c, which sweeps bands
 * ------------------------------------ */

/* Changes the stage. Asserts that the table in tidy.c allows the move. */
void tidy_move(struct tidy *t, enum tidy_stage to);
/* True if this node is out, and a replica of the partition is still being rebuilt. Its old copy
 * serves nothing, but is kept until the partition is whole. Also true until it is salvaged. */
bool tidy_must_wait(const struct worker *w, uint32_t partition);
/* Notes what a new ring means for a row of this worker. held: the ring before, or NULL. */
void tidy_note_row(struct worker *w, const struct ring *held, uint32_t partition);
/* After a start: all bands of this worker are due, since one may have records but no row left. */
void tidy_note_bands(struct worker *w);
/* Begins the sweep of the next band that is due. There is one. */
void tidy_sweep(struct worker *w, struct effects *out);
/* Goes on in the stages SEEK and FOUND. */
void tidy_sweep_on(struct worker *w, struct effects *out);
void tidy_cleared(struct worker *w, int error);

#endif
