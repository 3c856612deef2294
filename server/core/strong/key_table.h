/* key_table: the leader's per-key state: the queue of waiting requests, and a cached copy of the
 * chosen record.
 *
 * A key has an entry while requests wait for it. Afterwards the entry stays only if a write had to
 * read the key, as for a counter or a lock: the next such write then needs one round instead of
 * two. These entries share a memory budget, and the least recently used is evicted first.
 */
#ifndef QUOIT_CORE_KEY_TABLE_H
#define QUOIT_CORE_KEY_TABLE_H

#include "server/base/spares.h"
#include "server/core/seam/core.h"

/* Largest copy that a resting entry keeps. To read a larger one costs less than to write it. */
#define KEY_TABLE_VALUE_BYTES_MAX (64u << 10)

struct batched_write;

struct strong_key {
    struct strong_key *next; /* in its chain of the table */
    struct list queue;       /* of operations; only the first is worked on */
    /* Stands in for the first operation, until a second request arrives; or NULL. */
    struct batched_write *batched;
    struct list resting; /* in keys.resting while there is neither */
    uint64_t hash;
    struct blob *known; /* a copy of the chosen record, or NULL */
    uint64_t term;      /* `known` and `confirmed` hold only in this term */
    /* Requests whose op_strong.arrival is at most this may be answered from `known`: a round that
     * began after they came has shown that we still lead. */
    uint64_t confirmed;
    uint64_t held;        /* the stamp of the intent for which resolve_ms was set */
    uint64_t resolve_ms;  /* a request that still waits then has its transaction barred */
    uint64_t reservation; /* 0: none. Until reserved_ms, only its transaction may write */
    uint64_t reserved_ms;
    bool stays;        /* a write has looked at the key, so the entry outlives its queue */
    bool hides_intent; /* the key is locked, but the intent was too large to keep in `known` */
    uint32_t n_queued;
    uint32_t bucket;
    uint16_t partition_len, sort_len;
    uint8_t bytes[]; /* partition key, then sort key */
};

struct key_table {
    struct strong_key **chains; /* [n_chains], a power of two */
    size_t n_chains, n;
    struct list resting; /* entries without requests, the oldest first */
    size_t resting_bytes, resting_bytes_max;
    struct spares spares; /* entries for short keys */
};

void key_table_init(struct key_table *keys, size_t resting_bytes_max);
void key_table_deinit(struct key_table *keys);
/* The key's entry, or NULL. */
struct strong_key *key_table_find(const struct key_table *keys, uint64_t token,
                                  const struct key *key);
/* Ends the rest of the entry that was found, or makes one; the caller then queues a request there.
 * NULL: no memory. */
struct strong_key *key_table_enter(struct key_table *keys, struct strong_key *found, uint64_t token,
                                   const struct key *key);
/* Call when the entry's queue has become empty. The entry may be freed. */
void key_table_rest(struct worker *w, struct key_table *keys, struct strong_key *key);
/* Sets the chosen record of an entry that does not rest. Takes over `copy`; NULL: not known. */
void key_table_know(struct worker *w, struct strong_key *key, uint64_t term, struct blob *copy);
/* The same for a record, which it copies. */
void key_table_learn(struct worker *w, struct strong_key *key, uint64_t term,
                     const struct state *record);

/* A copy of a record: a blob that holds the state and its value. NULL: no memory. */
struct blob *key_table_copy_new(const struct state *state);

static inline const struct state *copy_state(const struct blob *copy)
{
    return (const struct state *)(const void *)copy->data;
}

#endif
