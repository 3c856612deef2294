/* kinds: see kinds.h. */
#include "client/library/session/kinds.h"

#include "proto/base/array.h"

/* Empties the list for one of this epoch. False: ours is newer. */
static bool begin(struct kinds *k, uint64_t epoch)
{
    if (epoch < k->epoch)
        return false;
    k->epoch = epoch;
    k->n = k->n_leads = 0;
    return true;
}

static void add(struct kinds *k, struct bucket bucket)
{
    uint32_t at = k->n;

    for (size_t i = 0; i < bucket.n_formers && k->n_leads < LIMIT_BUCKETS_MAX; i++)
        k->leads[k->n_leads++] = (struct kinds_lead){bucket.formers[i], bucket.id};
    if (k->n == LIMIT_BUCKETS_MAX)
        return;
    for (k->n++; at > 0 && k->ids[at - 1] > bucket.id; at--) {
        k->ids[at] = k->ids[at - 1];
        k->is_strong[at] = k->is_strong[at - 1];
    }
    k->ids[at] = bucket.id;
    k->is_strong[at] = bucket.kind == BUCKET_STRONG;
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
    int at = array_search_u32(k->ids, k->n, bucket_plain_id(bucket));

    return at < 0 ? KINDS_NOT_KNOWN : k->is_strong[at] ? KINDS_STRONG : KINDS_OTHER;
}

void kinds_note_switch(struct kinds *k, uint64_t epoch, uint32_t from, struct bucket to)
{
    uint32_t n = 0;

    if (epoch < k->epoch)
        return;
    k->epoch = epoch;
    for (uint32_t i = 0; i < k->n_leads; i++) {
        struct kinds_lead lead = k->leads[i];

        if (lead.from != from && lead.from != to.id && n + 1 < LIMIT_BUCKETS_MAX)
            k->leads[n++] = (struct kinds_lead){lead.from, lead.to == from ? to.id : lead.to};
    }
    k->leads[n] = (struct kinds_lead){from, to.id};
    k->n_leads = n + 1;
    if (kinds_find(k, to.id) == KINDS_NOT_KNOWN)
        add(k, to);
}
