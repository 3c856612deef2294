/* guards: the guards that hold all replicas of a member. See self_healing.h for A1 to A8. */
#include "server/core/self_healing/self_healing_impl.h"

#include "proto/base/number.h"
#include "proto/region.h"

/* More than one in this many members down is an outage, and not the death of a machine. */
#define MANY_DOWN_DIVISOR 5u

static bool lacks_voters(const struct wire_ring *w, const struct healing_member *seen)
{
    size_t n_up = 0;

    for (size_t i = 0; i < w->n_voters; i++)
        n_up += seen[w->voters[i]].is_up;
    return w->n_voters < VOTERS_THREE_FROM || n_up <= w->n_voters / 2;
}

/* True for a spare, and for a member whose replicas a spare has taken. */
static bool is_surplus(const struct wire_ring *w, uint32_t member)
{
    const struct wire_member *m = &w->members[member];

    return m->parked == PARKED_SPARE ||
           (m->parked == PARKED_OUT && m->comeback == COMEBACK_SPARE && parked_is_idle(w, member));
}

/* A spare that is up shows that its zone is reachable. One that is down is not missed. */
static bool is_zone_down(const struct wire_ring *w, const struct healing_member *seen,
                         struct slice zone, bool is_region)
{
    uint32_t n_down = 0;

    for (uint32_t i = 0; i < w->n_members; i++) {
        if (!slice_equal(is_region ? region_of_zone(w->members[i].zone) : w->members[i].zone, zone))
            continue;
        if (seen[i].is_up)
            return false;
        n_down += !is_surplus(w, i);
    }
    return n_down >= 2;
}

static bool has_zone_down(const struct wire_ring *w, const struct healing_member *seen)
{
    for (size_t i = 0; i < w->n_members; i++)
        if (!seen[i].is_up &&
            (is_zone_down(w, seen, w->members[i].zone, false) ||
             (w->has_regions && is_zone_down(w, seen, region_of_zone(w->members[i].zone), true))))
            return true;
    return false;
}

/* A member whose share the others carry counts, because a further share might overload them. A
 * spare adds nothing to their load, so one that waits or is being filled offsets such a member. */
static bool has_many_down(const struct wire_ring *w, const struct healing_member *seen)
{
    uint32_t n = 0, n_down = 0, n_healed = 0, n_spares = 0;

    for (uint32_t i = 0; i < w->n_members; i++) {
        const struct wire_member *m = &w->members[i];

        n_spares += m->parked == PARKED_SPARE && seen[i].is_up;
        if (is_surplus(w, i))
            continue;
        n++;
        n_down += !seen[i].is_up;
        if (m->parked == PARKED_OUT && parked_is_idle(w, i))
            n_healed += !seen[i].is_up;
        else if (m->parked == PARKED_OUT)
            n_spares += !healing_keeps_share(m);
    }
    n_down -= min_u32(n_healed, n_spares);
    return n_down > 1 && n_down * MANY_DOWN_DIVISOR > n;
}

uint32_t healing_count_others(const struct wire_member *members, size_t n, uint32_t member)
{
    uint32_t n_others = 0;

    for (size_t i = 0; i < n; i++)
        n_others += i != member && members[i].weight > 0;
    return n_others;
}

static enum wire_heal_guard guard_of_cluster(const struct ring *ring,
                                             const struct healing_view *view)
{
    const struct wire_ring *w = ring_wire(ring);
    const struct wire_job *job = ring_job(ring);

    if (w->heal_after_ms == 0)
        return GUARD_OFF;
    if (lacks_voters(w, view->members))
        return GUARD_VOTERS;
    if (has_zone_down(w, view->members))
        return GUARD_ZONE_DOWN;
    if (has_many_down(w, view->members))
        return GUARD_MANY_DOWN;
    return job && job->state != JOB_RUNNING ? GUARD_JOB_PAUSED : GUARD_NONE;
}

struct healing_survey healing_survey(const struct ring *ring, const struct healing_view *view)
{
    const struct wire_ring *w = ring_wire(ring);
    struct healing_survey s = {.guard = guard_of_cluster(ring, view), .wall_ms = view->wall_ms};

    for (uint32_t i = 0; i < w->n_members; i++) {
        s.n_in_use += w->members[i].weight > 0;
        s.has_spare |= healing_can_stand_in(w, view, i) && view->members[i].is_up;
    }
    return s;
}

enum wire_heal_guard healing_guard(const struct healing_survey *s, const struct wire_member *m)
{
    if (parked_in_maintenance(m, s->wall_ms))
        return GUARD_MAINTENANCE;
    /* With fewer than three members in use there would be a single voter. */
    if (s->n_in_use - (m->weight > 0) + s->has_spare < VOTERS_THREE_FROM)
        return GUARD_FEW_NODES;
    return s->guard;
}
