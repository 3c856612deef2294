/* range_digest: the two tools with which replicas compare a bucket's own partition
 * (proto/order_key.h), which has no hash tree.
 *
 * The store computes the digest of any key range, and divides a range into parts of about equal
 * size. So replicas *descend*: they compare a range, subdivide it if it differs, and compare its
 * parts, until a part is too small to divide. Each digest is read on demand. A write in flight
 * makes a large range differ, but rarely the same small one a moment later. So under constant
 * writes a descent dies out, instead of reading the whole partition.
 *
 *   sums      the digests of adjacent parts, read in turns so that clients do not wait
 *   descent   the parts that are still to compare, lowest first
 *
 * Private to server/core.
 */
#ifndef QUOIT_CORE_RANGE_DIGEST_H
#define QUOIT_CORE_RANGE_DIGEST_H

#include "server/core/seam/core.h"

/* Least work of a turn. The store caches no digests of much shorter stretches. */
#define DIGEST_SUMS_TURN_MIN 256u
/* Parts that a descent holds: nine cuts deep, which is 8^9 of the store's smallest parts. */
#define DIGEST_DESCENT_PARTS_MAX 64u

/* The interval of a row that a peer names; both bounds empty: all of it. The result borrows from
 * the bounds and the ring. False: the partition is no row, or does not hold that interval. */
bool digest_interval_in(const struct worker *w, uint32_t partition, struct slice low,
                        struct slice high, struct store_range *ret);

/* True if the partition has the leaf that a peer names: by its number, and in a row by bounds. */
bool digest_interval_has_leaf(const struct worker *w, uint32_t partition, struct slice low,
                              struct slice high, uint32_t leaf);

/* Part i lies between bounds[i] and bounds[i + 1]. */
struct digest_sums {
    uint32_t n, at; /* parts, and the one being read */
    struct store_bound bounds[LIMIT_COMPARE_SUMS + 1];
    uint64_t digests[LIMIT_COMPARE_SUMS];
    uint64_t lsn;            /* highest log position that the digests reveal */
    struct store_bound from; /* where the part being read goes on */
    bool cuts;               /* the interval is still to be cut */
    bool filters;
    struct store_filter filter;
};

/* One part: the interval. The caller may then set `cuts` or the filter, or call
 * digest_sums_cut_at. */
void digest_sums_init(struct digest_sums *s, struct store_range interval);
/* Cuts the last part in two. False: the bound does not lie inside it, or there are too many. */
bool digest_sums_cut_at(struct digest_sums *s, struct slice bound);
/* Emits the next read, which borrows from *s. */
void digest_sums_emit(const struct digest_sums *s, uint64_t cookie, struct effects *out);
/* Takes the result of that read, which has not failed. False: call digest_sums_emit again. */
bool digest_sums_take(struct digest_sums *s, const struct digest_result *summed);

/* What a part of a descent needs. */
enum part_need {
    PART_NOTHING,
    PART_COMPARE,
    PART_PULL
};

struct digest_descent {
    struct store_bound low; /* of the present part */
    uint32_t n;
    struct descent_part {
        struct store_bound high;
        enum part_need need;
    } parts[DIGEST_DESCENT_PARTS_MAX]; /* the present one is the last */
};

void digest_descent_init(struct digest_descent *d, struct store_range interval);
/* The present part. It borrows from *d. */
struct store_range digest_descent_interval(const struct digest_descent *d);
/* Puts the parts of *s, with their needs, in the place of the present part. False, and nothing is
 * changed: *s has one part only, or there is no room. */
bool digest_descent_split(struct digest_descent *d, const struct digest_sums *s,
                          const enum part_need *needs);
/* Marks the present part as needing nothing more. */
void digest_descent_done(struct digest_descent *d);
/* Goes on to the first part that needs something, and returns that; PART_NOTHING: none is left. */
enum part_need digest_descent_next(struct digest_descent *d);
/* Number of parts behind the present one that need something. */
uint32_t digest_descent_n_waiting(const struct digest_descent *d);
/* Moves the highest of them, which must exist, into a new descent. */
void digest_descent_give_last(struct digest_descent *d, struct digest_descent *ret);

#endif
