/* kinds: which buckets a handle knows to be strong. Pure.
 *
 * Rings and the answers to bucket orders both list all buckets; the list of the highest epoch is
 * kept. A bucket's kind never changes and its id is never used again, so an old list may lack a
 * bucket, but is never wrong.
 */
#ifndef QUOIT_CLIENT_KINDS_H
#define QUOIT_CLIENT_KINDS_H

#include "proto/wire.h"

enum kinds_answer {
    KINDS_NOT_KNOWN,
    KINDS_OTHER,
    KINDS_STRONG
};

/* Zeroed at first. */
struct kinds {
    uint64_t epoch;
    uint32_t n;
    uint32_t ids[LIMIT_BUCKETS_MAX]; /* ascending */
    bool is_strong[LIMIT_BUCKETS_MAX];
};

void kinds_note_ring(struct kinds *k, const struct wire_ring *ring);
void kinds_note_list(struct kinds *k, const struct wire_bucket_result *list);
enum kinds_answer kinds_find(const struct kinds *k, uint32_t bucket);

#endif
