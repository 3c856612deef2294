/* groups: see groups.h. */
#include "proto/query/groups.h"

#include "proto/base/bytes.h"
#include "proto/query/siphash.h"

#include <stdlib.h>

#define SLOTS_FIRST 16u
/* Up to four slots, and what malloc takes besides the bytes. */
#define GROUP_OVERHEAD_BYTES (4 * sizeof(struct group *) + 16u)

static uint64_t hash_of(const struct groups *g, struct slice values)
{
    uint8_t key[SIPHASH_BYTES] = {0}, hash[8];
    struct siphash h;

    bytes_put_le(key, g->seed, 8);
    siphash_init(&h, key);
    siphash_add(&h, values);
    siphash_finish(&h, hash, sizeof(hash));
    return bytes_get_le(hash, 8);
}

/* The slot that has the group, or the free one where it belongs. */
static struct group **slot_of(const struct groups *g, uint64_t hash, struct slice values)
{
    for (uint64_t i = hash;; i++) {
        struct group **slot = &g->slots[i & (g->n_slots - 1)];

        if (!*slot || ((*slot)->hash == hash && slice_equal((*slot)->values, values)))
            return slot;
    }
}

static bool grow(struct groups *g)
{
    size_t n_slots = g->n_slots ? 2 * g->n_slots : SLOTS_FIRST;
    struct group **slots = calloc(n_slots, sizeof(*slots));

    if (!slots)
        return false;
    free(g->slots);
    g->slots = slots;
    g->n_slots = n_slots;
    for (struct group *group = g->newest; group; group = group->older)
        *slot_of(g, group->hash, group->values) = group;
    return true;
}

struct group *groups_get(struct groups *g, struct slice values)
{
    size_t head_bytes = sizeof(struct group) + g->n_aggregates * sizeof(union aggregate);
    struct group **slot, *group;
    uint64_t hash;

    if (g->newest && slice_equal(g->newest->values, values)) /* always so without GROUP BY */
        return g->newest;
    if (2 * g->n >= g->n_slots && !grow(g))
        return NULL;
    hash = hash_of(g, values);
    slot = slot_of(g, hash, values);
    if (*slot != NULL)
        return *slot;
    group = calloc(1, head_bytes + values.len);
    if (!group)
        return NULL;

    uint8_t *behind = (uint8_t *)group + head_bytes;

    group->older = g->newest;
    group->hash = hash;
    group->values = slice_keep(&behind, values);
    g->newest = *slot = group;
    g->n++;
    g->bytes += GROUP_OVERHEAD_BYTES + head_bytes + values.len;
    return group;
}

struct group *groups_take(struct groups *g)
{
    struct group *group = g->newest;

    free(g->slots);
    g->slots = NULL;
    if (group)
        g->newest = group->older;
    return group;
}
