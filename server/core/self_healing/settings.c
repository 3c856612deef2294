/* settings: an operator's request to set the delay of self-healing, or a maintenance.
 *
 * The ring holds the end of a maintenance by the wall clock, so it expires without a new ring. Each
 * voter reads it by its own clock, so one wrong clock neither ends it nor prolongs it.
 */
#include "server/core/self_healing/self_healing_impl.h"

#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/region.h"
#include "server/core/ring/buckets.h"

#include <stdio.h>

static bool is_meant(const struct wire_heal_request *request, const struct wire_member *m)
{
    for (size_t i = 0; i < request->n_nodes; i++)
        if (slice_equal(request->nodes[i], m->name))
            return true;
    return request->all ||
           (request->zone.len > 0 && (slice_equal(request->zone, m->zone) ||
                                      slice_equal(request->zone, region_of_zone(m->zone))));
}

static bool means_any(const struct wire_ring *ring, const struct wire_heal_request *request)
{
    for (size_t i = 0; i < ring->n_members; i++)
        if (is_meant(request, &ring->members[i]))
            return true;
    return false;
}

static int check_names(const struct wire_ring *ring, const struct wire_heal_request *request,
                       char why[LIMIT_ERROR_TEXT_BYTES])
{
    for (const struct slice *name = request->nodes; name < request->nodes + request->n_nodes;
         name++) {
        if (means_any(ring, &(struct wire_heal_request){.nodes = name, .n_nodes = 1}))
            continue;
        snprintf(why, LIMIT_ERROR_TEXT_BYTES,
                 "%.*s is no member of the cluster: `quoit admin status` lists the members",
                 (int)name->len, (const char *)name->data);
        return -ERR_REFUSED;
    }
    if (means_any(ring, request))
        return 0;
    snprintf(why, LIMIT_ERROR_TEXT_BYTES,
             "no member is in the zone %.*s: `quoit admin status` lists the zones",
             (int)request->zone.len, (const char *)request->zone.data);
    return -ERR_REFUSED;
}

/* A maintenance that is ended keeps its end, because the delay starts there. */
static int set_maintenance(struct wire_ring *ring, const struct wire_heal_request *request,
                           uint64_t asked_ms, struct arena *arena)
{
    struct wire_member *members = arena_alloc(arena, ring->n_members * sizeof(*members));
    bool is_changed = false;

    if (!members)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < ring->n_members; i++) {
        struct wire_member *m = &members[i];

        *m = ring->members[i];
        if (is_meant(request, m))
            m->maintenance_ms =
                request->ms ? asked_ms + request->ms : min_u64(m->maintenance_ms, asked_ms);
        is_changed |= m->maintenance_ms != ring->members[i].maintenance_ms;
    }
    ring->members = members;
    return is_changed ? BUCKETS_TO_CHANGE : 0;
}

int self_healing_set(struct wire_ring *ring, const struct wire_heal_request *request,
                     uint64_t asked_ms, struct arena *arena, char why[LIMIT_ERROR_TEXT_BYTES])
{
    bool is_changed = ring->heal_after_ms != request->ms;

    if (ring->level < LEVEL_HEALING)
        return -ERR_LEVEL_LOW;
    if (request->order == HEAL_SET_DELAY) {
        ring->heal_after_ms = request->ms;
        return is_changed ? BUCKETS_TO_CHANGE : 0;
    }
    return check_names(ring, request, why) < 0 ? -ERR_REFUSED
                                               : set_maintenance(ring, request, asked_ms, arena);
}
