/* heal_gap: repairs a key range whose records were lost with a damaged block (struct store_gap).
 * See heal_gap.c. Private to server/core. */
#ifndef QUOIT_CORE_HEAL_GAP_H
#define QUOIT_CORE_HEAL_GAP_H

#include "server/core/seam/core.h"

/* Keys of one piece of a gap: about those of a block. */
#define GAP_KEYS_MAX 64u
/* Bytes of records that each other slot is asked for. */
#define GAP_PAGE_BYTES (64u << 10)
/* Pause between two looks at the keys that are being healed, and the time after which the piece is
 * given up. Control then reports the gap again. */
#define GAP_LOOK_MS 10u
#define GAP_PIECE_MS 30000u

/* Begins to repair the gap, unless another repair is under way. */
void heal_gap_begin(struct worker *w, const struct store_gap *gap);
void heal_gap_recv_reply(struct worker *w, const struct wire_peer *msg);
void heal_gap_recv_got(struct worker *w, const struct event *in);
/* False: the effect list is full. */
bool heal_gap_go_on(struct worker *w, struct effects *out);
uint64_t heal_gap_next_ms(const struct worker *w);

static inline bool heal_gap_drain(struct worker *w, struct effects *out)
{
    return !w->gap || heal_gap_go_on(w, out);
}

static inline uint64_t heal_gap_deadline_ms(const struct worker *w)
{
    return w->gap ? heal_gap_next_ms(w) : UINT64_MAX;
}

#endif
