/* recent_writes: see recent_writes.h. A direct-mapped table of fingerprints: a later write replaces
 * an earlier one with the same index. */
#include "server/core/replica/recent_writes.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "server/core/upkeep/floor.h"
#include <stdlib.h>

struct recent_writes {
    uint64_t prints[RECENT_WRITES_MAX];
};

int recent_writes_init(struct worker *w)
{
    w->recent_writes = calloc(1, sizeof *w->recent_writes);
    return w->recent_writes ? 0 : -ERR_NO_MEMORY;
}

void recent_writes_deinit(struct worker *w)
{
    free(w->recent_writes);
}

static uint64_t mix(uint64_t hash, uint64_t with)
{
    hash = (hash ^ with) * 0x9e3779b97f4a7c15u;
    return hash ^ hash >> 32;
}

/* Never 0. The incarnation names the slot. In a row its number does, which outlives a split. */
static uint64_t print_of(const struct worker *w, const struct wire_replica *slot, uint64_t token,
                         struct version version)
{
    uint64_t name =
        slot->partition < w->floors->n_shared ? slot->incarnation : NUMBER_GOLDEN * slot->slot;

    return mix(mix(mix(token, name), version.hlc), version.actor) | 1u << 31;
}

void recent_writes_note(struct worker *w, const struct wire_replica *slot, uint64_t token,
                        struct version version)
{
    uint64_t print = print_of(w, slot, token, version);

    if (version.actor != VERSION_ACTOR_STAMPED)
        w->recent_writes->prints[print % RECENT_WRITES_MAX] = print;
}

bool recent_writes_has(const struct worker *w, const struct wire_replica *slot, uint64_t token,
                       struct version version)
{
    uint64_t print = print_of(w, slot, token, version);

    return w->recent_writes->prints[print % RECENT_WRITES_MAX] == print;
}
