/* bucket_definition: named key spaces, as plain values.
 *
 * A key names its bucket by id. The ring holds the definitions, the next id and the ids of dropped
 * buckets. An id is never used twice, so records of a dropped bucket cannot appear in a later one.
 */
#ifndef QUOIT_PROTO_BUCKET_DEFINITION_H
#define QUOIT_PROTO_BUCKET_DEFINITION_H

#include "proto/enums.wire.h"
#include "proto/state.h"

#define BUCKET_DEFAULT_NAME "default"
#define BUCKET_REDIS_NAME "redis"  /* of Redis clients, unless quoitd has --redis-bucket */
#define BUCKET_REDIS_DATABASES 16u /* as Redis has by default: NAME, and NAME-1 to NAME-15 */

/* Set in the id by which the library's programs name a retired bucket itself, since its plain id
 * leads to its successor. No bucket's number has this bit, and no message. */
#define BUCKET_ITSELF (1u << 28)

struct wire_policy;

struct bucket_pause {
    uint64_t epoch; /* 0: there is none */
    uint32_t copy;  /* 0: the names have been exchanged */
    bool is_reached;
    uint64_t since_ms;
    uint32_t limit_ms; /* it ends by itself after this time; 0: never */
};

/* As Index in ring.proto. Its slices are borrowed. */
struct bucket_index {
    uint32_t id, entries;
    struct slice name, path, on, extra;
};

struct bucket {
    uint32_t id;
    uint32_t kind;                    /* enum bucket_kind, or one of a later version */
    struct slice name;                /* borrowed */
    uint64_t ttl_ms;                  /* time to live of a put that names none; 0: for ever */
    struct slice extra;               /* packed fields that this version does not know */
    const struct wire_policy *policy; /* borrowed; may be NULL: use policy_of (steward_policy.h) */
    uint64_t feed, feed_ms;           /* id of its feed, and its keep time; 0: it has none */
    struct bucket_pause pause;        /* these as in ring.proto */
    uint32_t formers[LIMIT_FORMERS_MAX];
    size_t n_formers;
    uint64_t switched;
    const struct bucket_index *indexes; /* borrowed */
    uint32_t n_indexes;
    uint32_t base;
    uint64_t dropped_hlc;
    uint64_t backup_ms, restore_point_ms;
    uint64_t trashed;
    bool is_redis;
    bool is_restoring;
};

/* A set of ids. */
struct bucket_ids {
    const uint32_t *ranges; /* [2 * n]: first and last id of each range; ascending */
    size_t n;
};

/* True if the name has 1 to LIMIT_NAME_BYTES letters, digits, '-', '_' and '.', and begins with a
 * letter or a digit. Such a name is safe in a shell, a URL and a metric's label. */
bool bucket_name_is_valid(struct slice name);

static inline uint32_t bucket_plain_id(uint32_t id)
{
    return id & ~BUCKET_ITSELF;
}

/* The bucket of list[n] that has this id among its formers, or NULL. */
const struct bucket *bucket_successor(const struct bucket *list, size_t n, uint32_t id);

bool bucket_has_global_index(const struct bucket *b);
/* True if its records are looked up by their stamps, above a settled floor: for a feed, for the
 * indexers of a global index, or to find the strong records that a local index must not hide. */
bool bucket_has_stamps(const struct bucket *b);

bool bucket_ids_have(struct bucket_ids ids, uint32_t id);
/* True if `ids` has every id of `part`. In both, ranges must not touch each other. */
bool bucket_ids_cover(struct bucket_ids ids, struct bucket_ids part);
uint64_t bucket_ids_count(struct bucket_ids ids);
/* Writes the set with one more id, which it must lack, to out[2 * (ids.n + 1)]. Ranges that touch
 * are joined. */
struct bucket_ids bucket_ids_add(struct bucket_ids ids, uint32_t id, uint32_t *out);

#endif
