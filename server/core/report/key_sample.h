/* key_sample: a sample of one partition's order keys (proto/order_key.h), from which split points
 * are chosen. Pure.
 *
 * Each key represents an equal share of the partition's bytes, or of its recent requests. A bound
 * is the shortest well-formed order key between two neighbours in the sorted sample:
 *
 *     range   a prefix of the higher key that does not end inside a UTF-8 character
 *     list    `prefix 0` if their key prefixes differ, otherwise `prefix 0 hash`
 *     hash    `0 hash`
 *
 * So a bound is strictly inside the partition, and never separates the records of one key. Bounds
 * borrow their bytes from the sample.
 */
#ifndef QUOIT_CORE_KEY_SAMPLE_H
#define QUOIT_CORE_KEY_SAMPLE_H

#include "proto/order_key.h"
#include "proto/wire/wire.h"

/* Four keys for each part of the finest split. The middle of random ones is off by some 4 %. */
#define KEY_SAMPLE_KEYS (4u * LIMIT_SPLIT_PARTS_MAX)
/* The steward splits by size only if each half gets this many of the keys. Cutting less off a large
 * key would use up rows, and leave it as large as it was. */
#define KEY_SAMPLE_KEYS_OF_HALF (KEY_SAMPLE_KEYS / 8)
/* Fewer requests than this suggest nothing. */
#define KEY_SAMPLE_KEYS_MIN 32u

/* Empty if n_added is 0. */
struct key_sample {
    uint64_t n_added;
    struct key_sample_key {
        uint16_t len;
        uint8_t bytes[LIMIT_KEY_BYTES];
    } keys[KEY_SAMPLE_KEYS]; /* a new one takes the place of the oldest */
};

void key_sample_add(struct key_sample *s, struct slice order_key);
/* The order key at which a store key, or a bound among store keys, lies. It borrows from the store
 * key, or from out[ORDER_KEY_BYTES]. */
struct slice key_sample_order_key(uint32_t bucket, struct slice store_key, uint8_t *out);

/* Writes ascending bounds that cut the sample into n_parts of about equal size, and returns their
 * number: fewer than n_parts - 1 if too few keys differ. The first and the last part get at least
 * n_least keys, which is 1 or more. */
uint32_t key_sample_cut(const struct key_sample *s, enum scheme scheme, uint32_t n_parts,
                        uint32_t n_least, struct slice *ret);
/* Finds a bound with at least a quarter of the keys on each side, also of the newest quarter alone.
 * Otherwise *ret is empty, and the result says why; OBSTACLE_NONE: there are too few keys. */
enum wire_obstacle key_sample_share(const struct key_sample *s, enum scheme scheme,
                                    struct slice *ret);

#endif
