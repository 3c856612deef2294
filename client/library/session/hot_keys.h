/* hot_keys: detects the keys that a handle reads most, and balances those reads across replicas.
 * Pure.
 *
 * Gets of a hot key (proto/hot_key_detector.h) go to its replicas round-robin, so that the primary
 * does not serve them alone. Other keys stay on their primary, which has them cached.
 *
 * The primary is the first to receive the handle's own writes, and is the leader of a strong key.
 * So the handle's writes to a hot key are tracked too: shortly after one, a get at consistency
 * `one` would find the old value on another replica, and a get of a strong key would be forwarded
 * to the leader.
 */
#ifndef QUOIT_CLIENT_HOT_KEYS_H
#define QUOIT_CLIENT_HOT_KEYS_H

#include "proto/hot_key_detector.h"

/* Gets in a row that go to one owner. Those that a program sends together then stay in one write,
 * and can share their question at the node. */
#define HOT_KEYS_TURN_GETS 64u
/* Time for which a key counts as just written: many times what a write takes to reach all. */
#define HOT_KEYS_WRITTEN_MS 100u

struct hot_keys_cell {
    struct hot_detector heat;
    uint32_t n_gets;     /* that were given a turn */
    uint64_t written_ms; /* the key's last write was sent then, or earlier */
};

/* Zeroed at first. */
struct hot_keys {
    struct hot_keys_cell cells[HOT_DETECTOR_CELLS];
};

/* Counts a get. True if its key is hot. */
bool hot_keys_note_read(struct hot_keys *h, uint64_t token, uint64_t now_ms);
void hot_keys_note_write(struct hot_keys *h, uint64_t token, uint64_t now_ms);
/* True if the handle may have written this hot key within HOT_KEYS_WRITTEN_MS. */
bool hot_keys_is_written(const struct hot_keys *h, uint64_t token, uint64_t now_ms);
/* The index of the owner that takes this get. seed: random per handle, so that handles differ. */
uint32_t hot_keys_turn(struct hot_keys *h, uint64_t token, uint64_t seed, uint32_t n_owners);

#endif
