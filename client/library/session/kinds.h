/* kinds: which buckets a handle knows to be strong, and which to be switched. Pure.
 *
 * Rings and the answers to bucket orders both list all buckets; the list of the highest epoch is
 * kept. A bucket's kind never changes and its id is never used again, so an old list may lack a
 * bucket, but is never wrong. Where an id leads may be out of date; nodes then answer SWITCHED.
 */
#ifndef QUOIT_CLIENT_KINDS_H
#define QUOIT_CLIENT_KINDS_H

#include "proto/wire/wire.h"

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
    /* Ids that lead to another bucket. One that finds no room costs a refusal. */
    struct kinds_lead {
        uint32_t from, to;
    } leads[LIMIT_BUCKETS_MAX];
    uint32_t n_leads;
};

void kinds_note_ring(struct kinds *k, const struct wire_ring *ring);
void kinds_note_list(struct kinds *k, const struct wire_bucket_result *list);
enum kinds_answer kinds_find(const struct kinds *k, uint32_t bucket);
/* A node with a ring of this epoch has said that `from` leads to `to`. */
void kinds_note_switch(struct kinds *k, uint64_t epoch, uint32_t from, struct bucket to);

/* The id that a program's id stands for now: that of the successor, or else the same. */
static inline uint32_t kinds_follow(const struct kinds *k, uint32_t bucket)
{
    for (uint32_t i = 0; i < k->n_leads; i++)
        if (k->leads[i].from == bucket)
            return k->leads[i].to;
    return bucket;
}

#endif
