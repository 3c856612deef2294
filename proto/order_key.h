/* order_key: how a bucket with its own partitions is partitioned, and where its records are stored.
 * Pure.
 *
 * The id of such a bucket encodes its scheme, so a key alone determines how it is stored:
 *
 *     id      1 | scheme (2 bits) | number (29)
 *
 * The bucket is split at bounds, which are compared with each record's *order key*:
 *
 *     range   the key
 *     list    key prefix | 0 | hash (3 bytes)     the key prefix ends at the first ':'
 *     hash    0 | hash (3 bytes)
 *
 * Each partition belongs to an *area*, a number that is never reused, and each area to a *band*,
 * one 64th of the ring's token space. A record's ring token contains both:
 *
 *     token   band (6 bits) | 1111 | area (30) | hash (24)
 *
 * So token and key identify a record just as on the shared ring, and the token determines the
 * worker that owns it. But such a token reveals neither the partition nor the order of records. The
 * hash is the low 24 bits of token_of (token.h).
 */
#ifndef QUOIT_PROTO_ORDER_KEY_H
#define QUOIT_PROTO_ORDER_KEY_H

#include "proto/base/limits.h"
#include "proto/state.h"
#include "proto/token.h"

enum scheme {
    SCHEME_SHARED, /* the bucket lies on the shared ring */
    SCHEME_RANGE,
    SCHEME_LIST,
    SCHEME_HASH
};

#define BUCKET_OWN 0x80000000u
#define BUCKET_NUMBER_BITS 29u

#define ORDER_BANDS (1u << TOKEN_WORKER_BITS)
#define ORDER_AREA_BITS 30u
#define ORDER_HASH_BYTES 3u
#define ORDER_HASH_BITS (8u * ORDER_HASH_BYTES)
#define ORDER_PART_END ':'
/* The longest order key of a list or hash bucket. */
#define ORDER_KEY_BYTES (LIMIT_FIRST_PART_BYTES + 1u + ORDER_HASH_BYTES)

static inline bool bucket_is_own(uint32_t id)
{
    return id >= BUCKET_OWN;
}

static inline enum scheme bucket_scheme(uint32_t id)
{
    return bucket_is_own(id) ? (enum scheme)(id >> BUCKET_NUMBER_BITS & 3) : SCHEME_SHARED;
}

/* What the bucket has drawn from the ring's next_bucket. */
static inline uint32_t bucket_number(uint32_t id)
{
    return bucket_is_own(id) ? id & ((1u << BUCKET_NUMBER_BITS) - 1) : id;
}

/* With a scheme of its own, number < 2^BUCKET_NUMBER_BITS. */
static inline uint32_t bucket_id(enum scheme scheme, uint32_t number)
{
    return scheme == SCHEME_SHARED ? number
                                   : BUCKET_OWN | (uint32_t)scheme << BUCKET_NUMBER_BITS | number;
}

/* True for a tenant's name: what comes before the first ':' of its keys in a list bucket. */
static inline bool order_is_first_part(struct slice part)
{
    return part.len > 0 && part.len <= LIMIT_FIRST_PART_BYTES &&
           !memchr(part.data, ORDER_PART_END, part.len) && !memchr(part.data, 0, part.len);
}

/* "range", "list", "hash"; "shared" for the shared ring. */
const char *order_scheme_name(enum scheme scheme);

static inline uint32_t order_band(uint64_t token)
{
    return (uint32_t)(token >> (64 - TOKEN_WORKER_BITS));
}

static inline uint64_t order_band_last(uint32_t band)
{
    return (uint64_t)band << (64 - TOKEN_WORKER_BITS) | UINT64_MAX >> TOKEN_WORKER_BITS;
}

static inline uint32_t order_area(uint64_t token)
{
    return (uint32_t)(token >> ORDER_HASH_BITS) & ((1u << ORDER_AREA_BITS) - 1);
}

static inline uint32_t order_hash(uint64_t token)
{
    return (uint32_t)token & ((1u << ORDER_HASH_BITS) - 1);
}

/* hash: token_of the key, or any token of it; only its low bits count. */
static inline uint64_t order_token(uint32_t band, uint32_t area, uint64_t hash)
{
    const unsigned int low_bits = ORDER_AREA_BITS + ORDER_HASH_BITS;

    return order_band_last(band) >> low_bits << low_bits | (uint64_t)area << ORDER_HASH_BITS |
           order_hash(hash);
}

/* What stands before the hash in the order key of a list or hash bucket. */
struct slice order_first_part(uint32_t bucket, struct slice partition_key);

/* NULL if the key, which has passed key_check, may be stored in its own bucket. Otherwise a static
 * sentence that says why not. */
const char *order_key_fault(const struct key *key);

/* The order key: in a range bucket the key itself, else bytes in out[ORDER_KEY_BYTES]. A first part
 * that is too long is cut, so that any key has a place. hash: as for order_token. */
struct slice order_key(uint32_t bucket, struct slice partition_key, uint64_t hash, uint8_t *out);

#endif
