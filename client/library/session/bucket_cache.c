/* bucket_cache: see bucket_cache.h. */
#include "client/library/session/bucket_cache.h"

#include "proto/base/array.h"

/* Empties the list for one of this epoch. False: ours is newer. */
static bool begin(struct bucket_cache *k, uint64_t epoch)
{
    if (epoch < k->epoch)
        return false;
    k->epoch = epoch;
    k->n = k->n_redirects = 0;
    return true;
}

static void add(struct bucket_cache *k, struct bucket bucket)
{
    uint32_t at = k->n;

    for (size_t i = 0; i < bucket.n_formers && k->n_redirects < LIMIT_BUCKETS_MAX; i++)
        k->redirects[k->n_redirects++] =
            (struct bucket_cache_redirect){bucket.formers[i], bucket.id};
    if (k->n == LIMIT_BUCKETS_MAX)
        return;
    for (k->n++; at > 0 && k->ids[at - 1] > bucket.id; at--) {
        k->ids[at] = k->ids[at - 1];
        k->is_strong[at] = k->is_strong[at - 1];
    }
    k->ids[at] = bucket.id;
    k->is_strong[at] = bucket.kind == BUCKET_STRONG;
}

void bucket_cache_note_ring(struct bucket_cache *k, const struct wire_ring *ring)
{
    if (!begin(k, ring->epoch))
        return;
    for (size_t i = 0; i < ring->n_buckets; i++)
        add(k, wire_ring_bucket(ring, i));
}

void bucket_cache_note_list(struct bucket_cache *k, const struct wire_bucket_result *list)
{
    if (!begin(k, list->epoch))
        return;
    for (size_t i = 0; i < list->n_buckets; i++)
        add(k, list->buckets[i]);
}

enum bucket_cache_kind bucket_cache_find(const struct bucket_cache *k, uint32_t bucket)
{
    if (bucket <= BUCKET_DEFAULT)
        return BUCKET_CACHE_OTHER;
    int at = array_search_u32(k->ids, k->n, bucket_plain_id(bucket));

    return at < 0             ? BUCKET_CACHE_NOT_KNOWN
           : k->is_strong[at] ? BUCKET_CACHE_STRONG
                              : BUCKET_CACHE_OTHER;
}

void bucket_cache_note_cutover(struct bucket_cache *k, uint64_t epoch, uint32_t from,
                               struct bucket to)
{
    uint32_t n = 0;

    if (epoch < k->epoch)
        return;
    k->epoch = epoch;
    for (uint32_t i = 0; i < k->n_redirects; i++) {
        struct bucket_cache_redirect lead = k->redirects[i];

        if (lead.from != from && lead.from != to.id && n + 1 < LIMIT_BUCKETS_MAX)
            k->redirects[n++] =
                (struct bucket_cache_redirect){lead.from, lead.to == from ? to.id : lead.to};
    }
    k->redirects[n] = (struct bucket_cache_redirect){from, to.id};
    k->n_redirects = n + 1;
    if (bucket_cache_find(k, to.id) == BUCKET_CACHE_NOT_KNOWN)
        add(k, to);
}
