/* dedup: remembers the most recent events that a watcher has delivered, so that it can drop
 * duplicates. Pure.
 *
 * An event is identified by a 128-bit hash. The oldest is evicted when the limit is reached or
 * memory is short, since forgetting one only lets a duplicate through.
 */
#ifndef QUOIT_CLIENT_DEDUP_H
#define QUOIT_CLIENT_DEDUP_H

#include "proto/api/quoit.h"
#include "proto/base/slice.h"

struct dedup_hash {
    uint64_t words[2];
};

struct dedup_event {
    struct dedup_hash hash;
    uint64_t hlc;  /* of its version; 0: it is from a token, and has not come again */
    uint32_t next; /* 1 + the index of the next event of its chain; 0: none */
};

/* Zeroed but for n_max at first. */
struct dedup {
    uint32_t n_max;
    struct dedup_event *events; /* a ring, once it is full */
    uint32_t *chains;           /* as dedup_event.next */
    uint32_t n, cap, oldest;
};

/* Forgets all events. */
void dedup_deinit(struct dedup *dedup);

/* Of a put's or delete's keys, version, kind and moment. It is part of the format of tokens. */
struct dedup_hash dedup_hash_of(const struct quoit_event *event);
/* NULL: it is not known. */
struct dedup_event *dedup_find(const struct dedup *dedup, struct dedup_hash hash);
void dedup_add(struct dedup *dedup, struct dedup_hash hash, uint64_t hlc);

/* i < n; 0 is the oldest. */
static inline const struct dedup_event *dedup_at(const struct dedup *dedup, uint32_t i)
{
    return &dedup->events[((uint64_t)dedup->oldest + i) % dedup->n];
}

#endif
