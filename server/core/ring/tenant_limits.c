/* tenant_limits: see tenant_limits.h. */
#include "server/core/ring/tenant_limits.h"

#include "proto/level.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/indexes.h"
#include "server/core/ring/trash.h"

#include <stdio.h>
#include <stdlib.h>

static int compare_subjects(const void *a, const void *b)
{
    const struct wire_limit *x = a, *y = b;

    if (x->bucket != y->bucket)
        return x->bucket < y->bucket ? -1 : 1;
    return x->bucket ? slice_compare(x->first_part, y->first_part)
                     : slice_compare(x->user, y->user);
}

const struct wire_limit *tenant_limits_find(const struct wire_ring *ring,
                                            const struct wire_limit *subject)
{
    if (ring->n_limits == 0)
        return NULL;
    return bsearch(subject, ring->limits, ring->n_limits, sizeof(*subject), compare_subjects);
}

struct slice tenant_limits_bucket_name(const struct wire_ring *ring, const struct wire_limit *limit)
{
    int at = buckets_find(ring, limit->bucket);

    return at < 0 ? slice_of(NULL, 0) : wire_ring_bucket(ring, (size_t)at).name;
}

bool tenant_limits_are_sound(const struct wire_ring *ring)
{
    if (ring->n_limits > (ring->level < LEVEL_LIMITS ? 0 : LIMIT_LIMITS_MAX))
        return false;
    for (size_t i = 0; i < ring->n_limits; i++) {
        const struct wire_limit *l = &ring->limits[i];

        if (l->id == 0 || wire_limit_fault(l) || (i > 0 && compare_subjects(l - 1, l) >= 0) ||
            (l->bucket && buckets_find(ring, l->bucket) < 0))
            return false;
    }
    return true;
}

/* ---- orders -------------------------------------------------------------------------------- */

static bool has_figures(const struct wire_limit *l)
{
    return l->quota_bytes || l->rate || l->byte_rate;
}

/* What the order makes of the subject's limit. held: may be NULL. */
static struct wire_limit ordered(const struct wire_limit *held,
                                 const struct wire_limits_request *order)
{
    const struct wire_limit *to = &order->limit;
    struct wire_limit l = {.bucket = to->bucket, .first_part = to->first_part, .user = to->user};

    if (held)
        l = *held;
    if (order->sets & SETS_QUOTA)
        l.quota_bytes = to->quota_bytes;
    if (order->sets & SETS_RATE)
        l.rate = to->rate;
    if (order->sets & SETS_BYTE_RATE)
        l.byte_rate = to->byte_rate;
    return l;
}

static int judge_user(const struct wire_ring *ring, struct slice name, struct arena *arena,
                      char why[LIMIT_ERROR_TEXT_BYTES])
{
    struct wire_access access;
    int rc = wire_access_unpack(ring->access, arena, &access);

    if (rc < 0)
        return rc;
    for (size_t i = 0; i < access.n_users; i++)
        if (slice_equal(access.users[i].name, name))
            return 0;
    if (slice_equal(name, slice_str(ACCESS_ROOT)))
        snprintf(why, LIMIT_ERROR_TEXT_BYTES,
                 "user " ACCESS_ROOT " is built in and has no limit: add a user for the tenant");
    else
        snprintf(why, LIMIT_ERROR_TEXT_BYTES,
                 "there is no user %.*s: `quoit admin user list` shows the users", (int)name.len,
                 (const char *)name.data);
    return -ERR_REFUSED;
}

int tenant_limits_judge(const struct wire_ring *ring, const struct wire_limits_request *order,
                        struct arena *arena, char why[LIMIT_ERROR_TEXT_BYTES])
{
    const struct wire_limit *held = tenant_limits_find(ring, &order->limit);
    struct wire_limit next = ordered(held, order);
    int rc;

    if (ring->level < LEVEL_LIMITS)
        return -ERR_LEVEL_LOW;
    if (next.bucket && (buckets_find(ring, next.bucket) < 0 || indexes_base_of(ring, next.bucket) ||
                        trash_of_bucket(ring, next.bucket)))
        return -ERR_UNKNOWN_BUCKET;
    rc = next.bucket ? 0 : judge_user(ring, next.user, arena, why);
    if (rc < 0)
        return rc;
    if (held)
        return held->quota_bytes == next.quota_bytes && held->rate == next.rate &&
                       held->byte_rate == next.byte_rate
                   ? 0
                   : BUCKETS_TO_CHANGE;
    if (!has_figures(&next))
        return 0;
    if (ring->n_limits < LIMIT_LIMITS_MAX)
        return BUCKETS_TO_CHANGE;
    snprintf(why, LIMIT_ERROR_TEXT_BYTES,
             "a cluster has at most %u limits: remove one with `quoit admin limit remove`",
             LIMIT_LIMITS_MAX);
    return -ERR_REFUSED;
}

/* Gives the ring a copy of its limits, with room for one more. NULL: no memory. */
static struct wire_limit *open_list(struct wire_ring *ring, struct arena *arena)
{
    struct wire_limit *list = arena_alloc(arena, (ring->n_limits + 1) * sizeof(*list));

    if (!list)
        return NULL;
    if (ring->n_limits > 0)
        memcpy(list, ring->limits, ring->n_limits * sizeof(*list));
    ring->limits = list;
    return list;
}

int tenant_limits_change(struct wire_ring *ring, const struct wire_limits_request *order,
                         struct arena *arena)
{
    const struct wire_limit *held = tenant_limits_find(ring, &order->limit);
    size_t at = held ? (size_t)(held - ring->limits) : ring->n_limits;
    struct wire_limit next = ordered(held, order), *list = open_list(ring, arena);

    if (!list)
        return -ERR_NO_MEMORY;
    if (!held) {
        next.id = ring->epoch;
        ring->n_limits++;
    }
    list[at] = next;
    if (!has_figures(&next))
        list[at] = list[--ring->n_limits];
    qsort(list, ring->n_limits, sizeof(*list), compare_subjects);
    return 0;
}

/* ---- following their subjects -------------------------------------------------------------- */

int tenant_limits_end(struct wire_ring *ring, uint32_t bucket, struct slice user,
                      struct arena *arena)
{
    struct wire_limit *list;
    size_t n = 0;

    if (ring->n_limits == 0)
        return 0;
    list = open_list(ring, arena);
    if (!list)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < ring->n_limits; i++)
        if (list[i].bucket != bucket || !slice_equal(list[i].user, user))
            list[n++] = list[i];
    ring->n_limits = n;
    return 0;
}

bool tenant_limits_can_exchange(const struct wire_ring *ring, uint32_t a, uint32_t b)
{
    if (bucket_scheme(a) == bucket_scheme(b))
        return true;
    for (size_t i = 0; i < ring->n_limits; i++)
        if (ring->limits[i].first_part.len > 0 &&
            (ring->limits[i].bucket == a || ring->limits[i].bucket == b))
            return false;
    return true;
}

int tenant_limits_exchange(struct wire_ring *ring, uint32_t a, uint32_t b, struct arena *arena)
{
    struct wire_limit *list = open_list(ring, arena);

    if (!list)
        return -ERR_NO_MEMORY;
    for (struct wire_limit *l = list; l < list + ring->n_limits; l++)
        if (l->bucket == a || l->bucket == b)
            l->bucket = l->bucket == a ? b : a;
    qsort(list, ring->n_limits, sizeof(*list), compare_subjects);
    return 0;
}
