/* seen: the last events that a watcher has given, so that it can drop their repeats. Pure.
 *
 * An event is known by a hash of 128 bits. The oldest one makes room when the limit is reached or
 * memory is short, since forgetting only lets a repeat through.
 */
#ifndef QUOIT_CLIENT_SEEN_H
#define QUOIT_CLIENT_SEEN_H

#include "proto/api/quoit.h"
#include "proto/base/slice.h"

struct seen_hash {
    uint64_t words[2];
};

struct seen_event {
    struct seen_hash hash;
    uint64_t hlc;  /* of its version; 0: it is from a token, and has not come again */
    uint32_t next; /* 1 + the index of the next event of its chain; 0: none */
};

/* Zeroed but for n_max at first. */
struct seen {
    uint32_t n_max;
    struct seen_event *events; /* a ring, once it is full */
    uint32_t *chains;          /* as seen_event.next */
    uint32_t n, cap, oldest;
};

/* Forgets all events. */
void seen_deinit(struct seen *seen);

/* Of a put's or delete's keys, version, kind and moment. It is part of the format of tokens. */
struct seen_hash seen_hash_of(const struct quoit_event *event);
/* NULL: it is not known. */
struct seen_event *seen_find(const struct seen *seen, struct seen_hash hash);
void seen_add(struct seen *seen, struct seen_hash hash, uint64_t hlc);

/* i < n; 0 is the oldest. */
static inline const struct seen_event *seen_at(const struct seen *seen, uint32_t i)
{
    return &seen->events[((uint64_t)seen->oldest + i) % seen->n];
}

#endif
