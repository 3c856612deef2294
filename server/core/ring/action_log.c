/* action_log: see action_log.h. */
#include "server/core/ring/action_log.h"

#include "proto/level.h"
#include "server/core/ring/buckets.h"

#define VERB_OF_CHANGE "operator"
#define VERB_OF_BULK "bulk"
#define MINUTE_MS 60000ull

static bool is_bulk(const struct wire_deed *d)
{
    return slice_equal(d->verb, slice_str(VERB_OF_BULK));
}

static bool is_change(const struct wire_deed *d)
{
    return slice_equal(d->verb, slice_str(VERB_OF_CHANGE)) || is_bulk(d);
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

/* Of one requester, or with NULL of all. An entry from the future is not recent. */
static size_t count_bulk(const struct wire_ring *ring, const struct slice *by, uint64_t wall_ms,
                         uint64_t within_ms)
{
    size_t n = 0;

    for (const struct wire_deed *d = ring->deeds; d < ring->deeds + ring->n_deeds; d++)
        n += is_bulk(d) && (!by || slice_equal(d->why, *by)) && wall_ms - d->at_ms <= within_ms;
    return n;
}

int action_log_judge_bulk(const struct wire_ring *ring, struct slice by, uint64_t wall_ms)
{
    if (ring->level < LEVEL_BULK_HISTORY)
        return -ERR_LEVEL_LOW;
    return count_bulk(ring, &by, wall_ms, 10 * MINUTE_MS) < ACTION_LOG_BULK_PER_REQUESTER &&
                   count_bulk(ring, NULL, wall_ms, MINUTE_MS) < ACTION_LOG_BULK_PER_MINUTE
               ? BUCKETS_TO_CHANGE
               : 0;
}

static int evict_bulk(struct wire_ring *ring, struct arena *arena)
{
    struct wire_deed *list = arena_alloc(arena, ring->n_deeds * sizeof(*list));
    size_t victim = 0, n_most = 0, n = 0;

    if (!list)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < ring->n_deeds; i++) {
        size_t n_same = count_bulk(ring, &ring->deeds[i].why, 0, UINT64_MAX);

        if (is_bulk(&ring->deeds[i]) && n_same > n_most) {
            victim = i;
            n_most = n_same;
        }
    }
    for (size_t i = 0; i < ring->n_deeds; i++) {
        if (i != victim)
            list[n++] = ring->deeds[i];
    }
    ring->deeds = list;
    ring->n_deeds = n;
    return 0;
}

int action_log_add_bulk(struct wire_ring *ring, struct slice text, struct slice by,
                        uint64_t wall_ms, struct arena *arena)
{
    struct wire_deed deed = {
        .at_ms = wall_ms, .verb = slice_str(VERB_OF_BULK), .what = text, .why = by};
    int r =
        count_bulk(ring, NULL, 0, UINT64_MAX) < ACTION_LOG_BULK_MAX ? 0 : evict_bulk(ring, arena);

    return r < 0 ? r : action_log_add(ring, deed, arena);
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
