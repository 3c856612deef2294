/* hot_key_detector: detects frequently read keys, for the library and for coordinators. Pure.
 *
 * The caller keeps HOT_DETECTOR_CELLS cells, and a key's hash (its ring token) selects one. A cell
 * holds one key and its lead in votes: a read of that key adds one, a read of another subtracts
 * one, and at zero the next key takes over the cell. (Boyer and Moore, "MJRTY: a fast majority vote
 * algorithm", 1981.) So a key becomes hot if it has the majority of its cell's reads: about one in
 * HOT_DETECTOR_CELLS of all reads, or more. Time plays no part, because many slow readers also make
 * a key hot.
 */
#ifndef QUOIT_PROTO_HOT_KEY_DETECTOR_H
#define QUOIT_PROTO_HOT_KEY_DETECTOR_H

#include <stdbool.h>
#include <stdint.h>

/* A key with a smaller share of the reads adds little to the load of its primary. */
#define HOT_DETECTOR_CELLS 64u
/* Lead from which a key is hot. Keys that are read evenly do not reach it by chance. */
#define HOT_DETECTOR_THRESHOLD 16u
/* Highest lead: a key that is no longer read gives its cell up after this many other reads. */
#define HOT_DETECTOR_MAX 32u

/* Zeroed at first. */
struct hot_detector {
    uint64_t token;
    uint32_t lead;
};

/* By the token's low bits, which take no part in choosing partition and worker. */
static inline uint32_t hot_detector_cell(uint64_t token)
{
    return (uint32_t)(token % HOT_DETECTOR_CELLS);
}

/* Counts a read in the key's cell. True if the key is hot. */
static inline bool hot_detector_add(struct hot_detector *h, uint64_t token)
{
    if (h->lead == 0)
        h->token = token;
    if (h->token != token) {
        h->lead--;
        return false;
    }
    h->lead += h->lead < HOT_DETECTOR_MAX;
    return h->lead >= HOT_DETECTOR_THRESHOLD;
}

#endif
