/* cluster_load: see cluster_load.h. */
#include "server/core/value/cluster_load.h"

#include "proto/base/number.h"

#include <stdlib.h>

/* Rates from other nodes are capped, so that no sum of them overflows. */
#define RATE_MAX ((uint64_t)1 << 36)

struct loads *loads_new(const struct wire_ring *ring)
{
    struct loads *l = calloc(1, sizeof(*l) + ring->n_partitions * sizeof(l->partitions[0]));

    if (!l)
        return NULL;
    l->window_ms = UINT64_MAX;
    l->n_partitions = ring->n_partitions;
    for (uint32_t p = 0; p < l->n_partitions; p++)
        l->partitions[p].fence = ring->fence[p];
    return l;
}

void loads_add(struct loads *l, const struct wire_sizes_reply *reply)
{
    for (size_t i = 0; i < reply->n_served; i++) {
        const struct wire_served *s = &reply->served[i];
        struct partition_load *p;

        if (s->partition >= l->n_partitions || l->partitions[s->partition].fence != s->fence)
            continue;
        p = &l->partitions[s->partition];
        p->asked += min_u64(s->asked, RATE_MAX);
        p->key_asked += min_u64(s->key_asked, RATE_MAX);
        p->is_weighed |= s->is_weighed;
        p->n_bytes = max_u64(p->n_bytes, s->n_bytes);
        if (!s->has_slot || s->slot >= LIMIT_SLOTS_MAX)
            continue;
        p->told |= 1u << s->slot;
        p->requests[s->slot] = min_u64(s->requests, RATE_MAX);
        l->window_ms = min_u64(l->window_ms, reply->window_ms);
    }
}

bool loads_suffice(const struct loads *l, const struct wire_ring *ring, bool by_size)
{
    if (!l || l->n_partitions != ring->n_partitions ||
        (!by_size && l->window_ms < LOADS_WINDOW_MIN_MS))
        return false;
    for (size_t i = 0; i < (size_t)ring->n_partitions * ring->n_slots; i++) {
        const struct partition_load *p = &l->partitions[i / ring->n_slots];

        if (ring->slot_state[i] == SLOT_READY &&
            (p->fence != ring->fence[i / ring->n_slots] ||
             !(by_size ? p->is_weighed : p->told >> (i % ring->n_slots) & 1)))
            return false;
    }
    return true;
}
