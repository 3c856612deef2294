/* kept: see kept.h. A direct-mapped table of fingerprints: a later write replaces an earlier one
 * with the same index. */
#include "server/core/replica/kept.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "server/core/upkeep/floor.h"
#include <stdlib.h>

struct kept {
    uint64_t prints[KEPT_MAX];
};

int kept_init(struct worker *w)
{
    w->kept = calloc(1, sizeof *w->kept);
    return w->kept ? 0 : -ERR_NO_MEMORY;
}

void kept_deinit(struct worker *w)
{
    free(w->kept);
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

void kept_note(struct worker *w, const struct wire_replica *slot, uint64_t token,
               struct version version)
{
    uint64_t print = print_of(w, slot, token, version);

    if (version.actor != VERSION_ACTOR_STAMPED)
        w->kept->prints[print % KEPT_MAX] = print;
}

bool kept_has(const struct worker *w, const struct wire_replica *slot, uint64_t token,
              struct version version)
{
    uint64_t print = print_of(w, slot, token, version);

    return w->kept->prints[print % KEPT_MAX] == print;
}
