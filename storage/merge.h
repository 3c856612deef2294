/* merge: given two versions of a record, decides which one to keep: the newer one.
 *
 * This is the only place where that is decided. A `struct state` is one version of a record: its
 * value or its deletion, and its version number. Equal version numbers mean the same write
 * (proto/version.h), so the merge changes nothing. Merging is pure, idempotent, commutative and
 * associative; tests/unit/storage/test_merge.c tries all orders.
 *
 * Replicas compare records by the digest that is defined here. The hash of a key range is the XOR
 * of its records' digests, so a merge updates it in O(1), by merge_digest(old) ^ merge_digest(new).
 */
#ifndef QUOIT_STORAGE_MERGE_H
#define QUOIT_STORAGE_MERGE_H

#include "proto/state.h"
#include "proto/wire/wire.h"

/* Compares the incoming state `new` with the stored state `old`. Either may be STATE_NONE (absent).
 * Returns OUTCOME_STORED: keep new; OUTCOME_DUPLICATE: same version, or new is absent, keep old;
 * OUTCOME_SUPERSEDED: old is newer, keep old. */
enum wire_outcome merge_states(const struct state *old, const struct state *new);

/* merge_states with a purge floor (NULL: none), the clock up to which tombstones may have been
 * removed. If `new` would be stored but its clock is at or below the floor, the outcome is
 * OUTCOME_SUPERSEDED_FLOOR. *ret is the version to report in store_done: that of the state that is
 * kept, or {*floor, 0}. */
enum wire_outcome merge_above(const struct state *old, const struct state *new,
                              const uint64_t *floor, struct version *ret);

/* Hash of a record's key, kind, type, deleted flag, version, moment and value. 0 for STATE_NONE,
 * never 0 otherwise. A hollow record has the digest that it had with its value.
 * Equal digests are taken to mean equal states. The hash is not keyed: it is no defence
 * against a dishonest replica. */
uint64_t merge_digest(const struct key *key, const struct state *state);

/* The state of an expired record without its value, which is replaced by the value's hash. The
 * result borrows `hash`. The record has a moment and is not hollow yet. */
struct state merge_hollow(const struct state *state, uint8_t hash[STATE_HASH_BYTES]);

/* Hash of a key alone, which stands for the key in the lists that replicas exchange. Equal hashes
 * within one leaf of the hash tree are taken to mean the same key. */
uint64_t merge_key_hash(const struct key *key);

#endif
