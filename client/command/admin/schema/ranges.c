/* ranges: see ranges.h. In a list bucket, the tenant t has the order keys from "t\0" to "t\1". */
#include "client/command/admin/schema/ranges.h"

#include "proto/base/bytes.h"
#include "proto/order_key.h"

#define N_HASHES (UINT64_C(1) << 8 * ORDER_HASH_BYTES)

bool ranges_placement_equal(const struct placement *a, const struct placement *b)
{
    if (a->is_closed || b->is_closed)
        return a->is_closed == b->is_closed;
    return !strcmp(a->tag, b->tag) && !strcmp(a->lead, b->lead) && a->n_replicas == b->n_replicas;
}

struct slice range_key(const struct definition *d, struct slice low)
{
    if (d->scheme != QUOIT_SCHEME_RANGE && low.len > 0)
        low.len = strnlen((const char *)low.data, low.len);
    return low;
}

bool range_splits_hashes(const struct definition *d, struct slice low)
{
    return range_key(d, low).len + 1 < low.len;
}

/* ---- from intervals ------------------------------------------------------------------------ */

static bool ends_tenant(struct slice bound, struct slice tenant)
{
    return bound.len == tenant.len + 1 && slice_begins(bound, tenant) &&
           bound.data[tenant.len] == 1;
}

/* The number of ranges from r[0] on that divide one tenant or hash bucket alike; else 0. */
static uint32_t count_parts(const struct definition *d, const struct schema_range *r, size_t n_left)
{
    struct slice name = range_key(d, r->low);
    uint32_t n = 1;

    if (d->scheme == QUOIT_SCHEME_RANGE ||
        r->low.len != (d->scheme == QUOIT_SCHEME_LIST ? name.len + 1 : 0))
        return 0;
    while (n < n_left && range_splits_hashes(d, r[n].low) &&
           slice_equal(range_key(d, r[n].low), name) &&
           ranges_placement_equal(&r->placement, &r[n].placement))
        n++;
    if (d->scheme == QUOIT_SCHEME_HASH)
        return n == n_left ? n : 0;
    return n < n_left && ends_tenant(r[n].low, name) ? n : 0;
}

bool ranges_of(const struct definition *d, struct arena *arena, struct ranges *ret)
{
    struct schema_range *list = arena_alloc(arena, (d->n_intervals + 1) * sizeof(*list));
    size_t n = 0;

    *ret = (struct ranges){list};
    for (size_t i = 0; list && i < d->n_intervals && !d->policy.every; i++) {
        const struct quoit_interval *v = d->intervals[i];
        struct schema_range r = {.low = slice_of(v->low.data, v->low.len),
                                 .placement = {v->tag, v->lead, v->n_replicas, v->is_closed}};

        if (n == 0 || !(v->is_auto || v->is_closed) ||
            !ranges_placement_equal(&r.placement, &list[n - 1].placement))
            list[n++] = r;
    }
    for (size_t i = 0; i < n;) {
        struct schema_range r = list[i];

        r.n_parts = count_parts(d, &list[i], n - i);
        r.is_tenant = r.n_parts > 0 && d->scheme == QUOIT_SCHEME_LIST;
        i += r.n_parts ? r.n_parts : 1;
        list[ret->n++] = r;
    }
    return list != NULL;
}

/* ---- to intervals -------------------------------------------------------------------------- */

/* It replaces an interval with the same bound, and closed neighbours are joined. */
static bool add_interval(struct definition *d, struct arena *arena, struct slice low,
                         const struct placement *p)
{
    struct quoit_interval *v = arena_alloc(arena, sizeof(*v));

    if (!v || (low.len > 0 && !low.data))
        return false;
    if (d->n_intervals > 0 && slice_equal(definition_span(d, d->n_intervals - 1).low, low))
        d->n_intervals--;
    if (d->n_intervals > 0 && p->is_closed && d->intervals[d->n_intervals - 1]->is_closed)
        return true;
    *v = (struct quoit_interval){.low = {low.data, low.len},
                                 .is_closed = p->is_closed,
                                 .tag = p->is_closed ? "" : p->tag,
                                 .lead = p->is_closed ? "" : p->lead,
                                 .n_replicas = p->is_closed ? 0 : p->n_replicas};
    d->intervals[d->n_intervals++] = v;
    return true;
}

/* The name, and after it the n low bytes of `tail`. Without memory its `data` is NULL. */
static struct slice bound_of(struct slice name, uint64_t tail, unsigned n, struct arena *arena)
{
    uint8_t *bytes = arena_alloc(arena, name.len + n);

    if (bytes)
        bytes_put_be(slice_put(bytes, name), tail, n);
    return (struct slice){bytes, name.len + n};
}

bool ranges_lay_out(struct ranges entries, struct arena *arena, struct definition *d)
{
    const struct placement *around = &entries.list->placement;
    size_t n_max = 0;
    bool is_done;

    for (size_t i = 0; i < entries.n; i++)
        n_max += entries.list[i].n_parts + 2;
    d->intervals = arena_alloc(arena, n_max * sizeof(struct quoit_interval *));
    is_done = d->intervals != NULL;
    for (const struct schema_range *r = entries.list; is_done && r < entries.list + entries.n;
         r++) {
        struct slice name = range_key(d, r->low);

        is_done = add_interval(d, arena, r->low, &r->placement);
        for (uint32_t i = 1; is_done && i < r->n_parts; i++)
            is_done = add_interval(
                d, arena, bound_of(name, i * N_HASHES / r->n_parts, 1 + ORDER_HASH_BYTES, arena),
                &r->placement);
        if (r->is_tenant)
            is_done = is_done && add_interval(d, arena, bound_of(name, 1, 1, arena), around);
        else
            around = &r->placement;
    }
    return is_done;
}
