/* bucket_cache: a handle's cache of which buckets are strong, and which have been replaced in a
 * cutover. Pure.
 *
 * Rings and responses to bucket requests both list all buckets; the list with the highest epoch is
 * kept. A bucket's kind never changes and its id is never reused, so an old list may be missing a
 * bucket, but is never wrong. A cached redirect may be stale; nodes then respond with SWITCHED.
 */
#ifndef QUOIT_CLIENT_BUCKET_CACHE_H
#define QUOIT_CLIENT_BUCKET_CACHE_H

#include "proto/wire/wire.h"

enum bucket_cache_kind {
    BUCKET_CACHE_NOT_KNOWN,
    BUCKET_CACHE_OTHER,
    BUCKET_CACHE_STRONG
};

/* Zeroed at first. */
struct bucket_cache {
    uint64_t epoch;
    uint32_t n;
    uint32_t ids[LIMIT_BUCKETS_MAX]; /* ascending */
    bool is_strong[LIMIT_BUCKETS_MAX];
    /* Ids that lead to another bucket. One that finds no room costs a refusal. */
    struct bucket_cache_redirect {
        uint32_t from, to;
    } redirects[LIMIT_BUCKETS_MAX];
    uint32_t n_redirects;
};

void bucket_cache_note_ring(struct bucket_cache *k, const struct wire_ring *ring);
void bucket_cache_note_list(struct bucket_cache *k, const struct wire_bucket_result *list);
enum bucket_cache_kind bucket_cache_find(const struct bucket_cache *k, uint32_t bucket);
/* A node with a ring of this epoch has said that `from` leads to `to`. */
void bucket_cache_note_cutover(struct bucket_cache *k, uint64_t epoch, uint32_t from,
                               struct bucket to);

/* The id that a program's id stands for now: that of the successor, or else the same. */
static inline uint32_t bucket_cache_follow(const struct bucket_cache *k, uint32_t bucket)
{
    for (uint32_t i = 0; i < k->n_redirects; i++)
        if (k->redirects[i].from == bucket)
            return k->redirects[i].to;
    return bucket;
}

#endif
