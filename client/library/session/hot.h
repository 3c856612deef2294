/* hot: which keys a handle reads most, and whose turn it is among their owners. Pure.
 *
 * Gets of a hot key (proto/heat.h) go to its owners in turn, so that the primary does not serve
 * them alone. Other keys stay with their primary, whose memory has them.
 *
 * The primary is the first to have the handle's own writes, and leads a strong key. So the handle's
 * writes of a hot key are noted too: shortly after one, a get at `one` would find the old value
 * elsewhere, and a get of a strong key would be handed to the leader.
 */
#ifndef QUOIT_CLIENT_HOT_H
#define QUOIT_CLIENT_HOT_H

#include "proto/heat.h"

/* Gets in a row that go to one owner. Those that a program sends together then stay in one write,
 * and can share their question at the node. */
#define HOT_TURN_GETS 64u
/* Time for which a key counts as just written: many times what a write takes to reach all. */
#define HOT_WRITTEN_MS 100u

struct hot_cell {
    struct heat heat;
    uint32_t n_gets;     /* that were given a turn */
    uint64_t written_ms; /* the key's last write was sent then, or earlier */
};

/* Zeroed at first. */
struct hot {
    struct hot_cell cells[HEAT_CELLS];
};

/* Counts a get. True if its key is hot. */
bool hot_note_read(struct hot *h, uint64_t token, uint64_t now_ms);
void hot_note_write(struct hot *h, uint64_t token, uint64_t now_ms);
/* True if the handle may have written this hot key within HOT_WRITTEN_MS. */
bool hot_is_written(const struct hot *h, uint64_t token, uint64_t now_ms);
/* The index of the owner that takes this get. seed: random per handle, so that handles differ. */
uint32_t hot_turn(struct hot *h, uint64_t token, uint64_t seed, uint32_t n_owners);

#endif
