/* kinds: see kinds.h. */
#include "client/library/kinds.h"

#include "proto/array.h"

/* Empties the list for one of this epoch. False: ours is newer. */
static bool begin(struct kinds *k, uint64_t epoch)
{
    if (epoch < k->epoch)
        return false;
    k->epoch = epoch;
    k->n = 0;
    return true;
}

static void add(struct kinds *k, struct bucket bucket)
{
    if (k->n == LIMIT_BUCKETS_MAX)
        return;
    k->ids[k->n] = bucket.id;
    k->is_strong[k->n++] = bucket.kind == BUCKET_STRONG;
}

void kinds_note_ring(struct kinds *k, const struct wire_ring *ring)
{
    if (!begin(k, ring->epoch))
        return;
    for (size_t i = 0; i < ring->n_buckets; i++)
        add(k, wire_ring_bucket(ring, i));
}

void kinds_note_list(struct kinds *k, const struct wire_bucket_result *list)
{
    if (!begin(k, list->epoch))
        return;
    for (size_t i = 0; i < list->n_buckets; i++)
        add(k, list->buckets[i]);
}

enum kinds_answer kinds_find(const struct kinds *k, uint32_t bucket)
{
    if (bucket <= BUCKET_DEFAULT)
        return KINDS_OTHER;
    int at = array_search_u32(k->ids, k->n, bucket);

    return at < 0 ? KINDS_NOT_KNOWN : k->is_strong[at] ? KINDS_STRONG : KINDS_OTHER;
}
