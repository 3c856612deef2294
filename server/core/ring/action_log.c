/* action_log: see action_log.h. */
#include "server/core/ring/action_log.h"

#include "proto/level.h"

#define VERB_OF_CHANGE "operator"

static bool is_change(const struct wire_deed *d)
{
    return slice_equal(d->verb, slice_str(VERB_OF_CHANGE));
}

static size_t count_changes(const struct wire_ring *ring)
{
    size_t n = 0;

    for (size_t i = 0; i < ring->n_deeds; i++)
        n += is_change(&ring->deeds[i]);
    return n;
}

int action_log_add(struct wire_ring *ring, struct wire_deed deed, struct arena *arena)
{
    struct wire_deed *list = arena_alloc(arena, (ring->n_deeds + 1) * sizeof(*list));
    bool is_full = ring->n_deeds == LIMIT_DEEDS_MAX;
    bool loses_change = count_changes(ring) + is_change(&deed) > LIMIT_DEEDS_MAX / 2;
    size_t n = 0;

    if (!list)
        return -ERR_NO_MEMORY;
    deed.number = (ring->n_deeds ? ring->deeds[ring->n_deeds - 1].number : 0) + !is_change(&deed);
    for (size_t i = 0; i < ring->n_deeds; i++) {
        if (is_full && is_change(&ring->deeds[i]) == loses_change)
            is_full = false;
        else
            list[n++] = ring->deeds[i];
    }
    list[n++] = deed;
    ring->deeds = list;
    ring->n_deeds = n;
    return 0;
}

int action_log_add_change(struct wire_ring *ring, struct slice text, struct slice by,
                          uint64_t wall_ms, struct arena *arena)
{
    struct wire_deed deed = {
        .at_ms = wall_ms, .verb = slice_str(VERB_OF_CHANGE), .what = text, .why = by};

    return text.len && ring->level >= LEVEL_PARTITIONS ? action_log_add(ring, deed, arena) : 0;
}

int action_log_tell(const struct wire_ring *ring, struct arena *arena, struct wire_job_result *ret)
{
    struct wire_deed *changes = arena_alloc(arena, (ring->n_deeds + 1) * sizeof(*changes));
    struct wire_deed *steward = changes ? changes + count_changes(ring) : NULL;

    if (!changes)
        return -ERR_NO_MEMORY;
    ret->changes = changes;
    ret->steward = steward;
    ret->n_changes = ret->n_steward = 0;
    for (const struct wire_deed *d = ring->deeds; d < ring->deeds + ring->n_deeds; d++) {
        if (is_change(d))
            changes[ret->n_changes++] = *d;
        else
            steward[ret->n_steward++] = *d;
    }
    return 0;
}
