/* standby_edit: computes the next ring when standbys (../ring/write_fence.h) change. Pure.
 *
 * SET is a compare-and-set on the generations of all its targets. One ring replaces their fences,
 * so they are never writable in between. A promoted standby stays listed, so that a mirror which
 * starts later can tell it from a bucket that it may fill.
 *
 * See partitions.h.
 */
#include "server/core/schema/partitions.h"

#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/standby_progress.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/write_fence.h"

/* The ring's arrays, while one order changes them. */
struct draft {
    struct partitions_edit *e;
    const struct wire_standby_request *order;
    struct wire_write_fence *list;
    uint32_t *versions; /* replaces the ring's fence versions at the end */
};

static struct wire_write_fence *find(const struct draft *d, struct cut cut)
{
    for (struct wire_write_fence *f = d->list; f < d->list + d->e->ring->n_write_fences; f++)
        if (f->state && f->bucket == cut.bucket && slice_equal(f->low, cut.low) &&
            slice_equal(f->high, cut.high))
            return f;
    return NULL;
}

static int refuse_changed(struct partitions_edit *e)
{
    (void)key_bounds_refuse(
        e->why, "a mirror, a switchover or a promotion has changed the standby meanwhile");
    return -ERR_STANDBY;
}

static int note(const struct draft *d, struct wire_write_fence *f,
                const struct wire_standby_target *t)
{
    if (!f || !write_fence_follows(f, d->order->mirror))
        return refuse_changed(d->e);
    f->reported_ms = d->e->wall_ms;
    if (t->caught_up_age_ms)
        f->caught_up_ms = minus_u64(f->reported_ms, t->caught_up_age_ms);
    if (t->complete_age_ms)
        f->complete_ms = minus_u64(f->reported_ms, t->complete_age_ms);
    return BUCKETS_TO_CHANGE;
}

/* True if the change shuts out no writer, and so needs no confirmation. */
static bool is_immediate(const struct wire_write_fence *old, const struct wire_write_fence *next)
{
    if (old->state == STANDBY_DRAINING)
        return (!next->state || next->state == STANDBY_PROMOTED) && !old->ends_mirror;
    if (!old->is_confirmed)
        return false;
    if (old->state == STANDBY_PROMOTED)
        return !next->state || next->state == STANDBY_PROMOTED;
    return next->state &&
           (!write_fence_follows(old, old->mirror) || write_fence_follows(next, old->mirror));
}

/* A mirror that starts, or the switchover's last order, ends the switchover. */
static void take_switchover(const struct draft *d, const struct wire_write_fence *old,
                            struct wire_write_fence *f)
{
    if (d->order->primary.len || f->state != old->state || f->peer != old->peer)
        f->primary = d->order->primary;
    if (f->state == STANDBY_DRAINING && !f->stopped_ms)
        f->stopped_ms = d->e->wall_ms;
    else if (f->state != STANDBY_DRAINING && !(f->mirror && d->order->primary.len))
        f->stopped_ms = 0;
}

static struct wire_write_fence successor(const struct draft *d, const struct wire_write_fence *old)
{
    struct wire_write_fence f = *old;

    f.generation = d->e->ring->epoch;
    f.state = d->order->state;
    f.peer = d->order->peer;
    f.mirror = d->order->mirror;
    f.is_confirmed = is_immediate(old, &f);
    f.ends_mirror = !f.is_confirmed && (old->ends_mirror || write_fence_follows(old, old->mirror));
    if (d->e->ring->level >= LEVEL_STANDBY_ROLES)
        take_switchover(d, old, &f);
    if (f.state == old->state && f.peer == old->peer)
        return f;
    f.since = f.generation;
    if (f.state == STANDBY_FOLLOWING) {
        f.reported_ms = d->e->wall_ms;
        f.caught_up_ms = f.complete_ms = 0;
    }
    return f;
}

static void take_out(const struct draft *d, struct wire_write_fence *f)
{
    memmove(f, f + 1, (--d->e->ring->n_write_fences - (size_t)(f - d->list)) * sizeof(*f));
}

/* N8: adds or removes a tenant's fence below that of its whole bucket. A restore goes on to fill
 * the tenant after the bucket's fence has ended, which a mirror does not. */
static int carry_tenant(const struct draft *d, const struct wire_write_fence *whole, struct cut cut,
                        struct slice prefix)
{
    const struct wire_standby_request *order = d->order;
    struct wire_write_fence *held = find(d, cut);
    uint64_t loader = order->mirror == STANDBY_LOADER ? STANDBY_LOADER : 0;
    struct wire_ring *w = d->e->ring;
    const char *fault;

    if (w->level < LEVEL_STANDBY_ROLES || !write_fence_follows(whole, order->mirror) ||
        order->state > STANDBY_FOLLOWING)
        return key_bounds_refuse(d->e->why, "the tenant's whole bucket is a read-only standby, so "
                                            "the tenant cannot change its role here");
    if (!order->state ? !held || write_fence_is_dormant(w, held)
                      : held && held->state == order->state && !held->peer &&
                            slice_equal(held->primary, order->primary))
        return 0;
    if (held)
        take_out(d, held);
    if (!order->state)
        return BUCKETS_TO_CHANGE;
    if ((fault = fence_edit_make_room(w, d->list, cut, true)))
        return key_bounds_refuse(d->e->why, "%s", fault);
    d->list[w->n_write_fences++] = (struct wire_write_fence){.generation = w->epoch,
                                                             .bucket = cut.bucket,
                                                             .low = cut.low,
                                                             .high = cut.high,
                                                             .is_confirmed = true,
                                                             .state = STANDBY_FOLLOWING,
                                                             .prefix = prefix,
                                                             .mirror = loader,
                                                             .since = w->epoch,
                                                             .reported_ms = d->e->wall_ms,
                                                             .primary = order->primary};
    return BUCKETS_TO_CHANGE;
}

static bool is_following_tenant(const struct wire_write_fence *f)
{
    return f->prefix.len && f->state == STANDBY_FOLLOWING && !f->stopped_ms;
}

/* For keys that have been writable. 0 or -ERR_REFUSED. */
static int make_room(const struct draft *d, struct cut cut, bool is_whole)
{
    struct wire_ring *w = d->e->ring;
    bool nests = is_whole && w->level >= LEVEL_STANDBY_ROLES;
    const struct wire_write_fence *f =
        nests ? write_fence_find_other(w, cut.bucket, is_following_tenant)
              : write_fence_find(w, cut.bucket, (struct order_span){cut.low, cut.high});
    const char *fault;

    if (f && f->prefix.len)
        return key_bounds_refuse(
            d->e->why, "the tenant %s of the bucket %s is a standby of its own: %s",
            key_bounds_show(f->prefix).s,
            key_bounds_show(wire_ring_bucket(w, (size_t)buckets_find(w, f->bucket)).name).s,
            !is_following_tenant(f) ? "first let its switchover or promotion finish"
            : is_whole ? "if it has moved away, drop its partitions; or run `quoit admin upgrade 7`"
                       : "if it has moved away, drop its partitions with --now");
    fault = fence_edit_make_room(w, d->list, cut, !f);
    return fault ? key_bounds_refuse(d->e->why, "%s", fault) : 0;
}

static int set(const struct draft *d, struct cut cut, const struct wire_standby_target *t)
{
    const struct wire_write_fence none = {
        .bucket = cut.bucket, .low = cut.low, .high = cut.high, .prefix = t->prefix};
    struct wire_write_fence *held = find(d, cut);
    const struct wire_write_fence *old = held ? held : &none;
    struct wire_write_fence f = successor(d, old);
    bool was_writable = !held || !write_fence_holds(held);
    bool raises = !f.is_confirmed && !(was_writable && write_fence_awaits_quiet(&f)); /* N7 */
    struct wire_ring *w = d->e->ring;
    const struct wire_write_fence *whole = write_fence_find(w, cut.bucket, (struct order_span){0});
    uint32_t partition;

    if (t->prefix.len && whole && write_fence_is_whole_standby(whole))
        return carry_tenant(d, whole, cut, t->prefix);
    if (f.state == old->state && (!f.state || (f.peer == old->peer && f.mirror == old->mirror)))
        return 0;
    if (old->generation != t->generation)
        return refuse_changed(d->e);
    if (!held && f.state == STANDBY_PROMOTED)
        return key_bounds_refuse(d->e->why, "these keys are not a standby");
    if (!f.state && !f.is_confirmed)
        return key_bounds_refuse(d->e->why, WRITE_FENCE_STANDBY);
    if (held)
        take_out(d, held);
    if (was_writable && !f.is_confirmed && make_room(d, cut, !t->prefix.len) < 0)
        return -ERR_REFUSED;
    for (size_t at = 0; raises && write_fence_next_partition(w, &f, &at, &partition);)
        d->versions[partition] = w->fence[partition] + 1; /* N1 */
    if (f.state)
        d->list[w->n_write_fences++] = f;
    return BUCKETS_TO_CHANGE;
}

int standby_edit_change(struct partitions_edit *e, const struct wire_standby_request *order)
{
    size_t n_bytes = e->ring->n_partitions * sizeof(uint32_t);
    struct draft d = {e, order, write_fence_copy(e->ring, order->n_targets, e->arena),
                      arena_alloc(e->arena, n_bytes)};
    int outcome = 0;

    if (order->order == STANDBY_LIST)
        return 0;
    if (e->ring->level < LEVEL_FENCES)
        return -ERR_LEVEL_LOW;
    if (!d.list || !d.versions)
        return -ERR_NO_MEMORY;
    memcpy(d.versions, e->ring->fence, n_bytes);
    for (size_t i = 0; i < order->n_targets; i++) {
        const struct wire_standby_target *t = &order->targets[i];
        struct wire_keys keys = {.bucket = t->bucket, .prefix = t->prefix};
        struct cut cut;
        int r = fence_edit_read_keys(e->ring, &keys, e->arena, &cut, e->why);

        if (r >= 0)
            r = order->order == STANDBY_SET ? set(&d, cut, t) : note(&d, find(&d, cut), t);
        if (r < 0)
            return r;
        outcome |= r;
    }
    e->ring->fence = d.versions;
    return outcome;
}

int standby_edit_create(struct partitions_edit *e, uint32_t bucket, uint64_t mirror)
{
    struct wire_ring *w = e->ring;
    struct wire_write_fence *list = write_fence_copy(w, 1, e->arena);
    const char *fault =
        list ? fence_edit_make_room(w, list, (struct cut){.bucket = bucket}, false) : NULL;

    if (!list || fault)
        return fault ? key_bounds_refuse(e->why, "%s", fault) : -ERR_NO_MEMORY;
    list[w->n_write_fences++] = (struct wire_write_fence){.generation = w->epoch,
                                                          .bucket = bucket,
                                                          .is_confirmed = true,
                                                          .state = STANDBY_FOLLOWING,
                                                          .since = w->epoch,
                                                          .mirror = mirror,
                                                          .reported_ms = e->wall_ms};
    return 0;
}

/* A tenant that has moved away needs no fence once its keys are erased. */
static bool is_moved_tenant_in(const struct wire_write_fence *f, struct cut cut)
{
    struct order_span common =
        order_span_common(write_fence_keys(f), (struct order_span){cut.low, cut.high});

    return f->prefix.len && (!write_fence_holds(f) || write_fence_is_left_behind(f)) &&
           slice_equal(common.low, f->low) && slice_equal(common.high, f->high);
}

int standby_edit_drop(struct partitions_edit *e, struct cut cut, bool is_bucket, bool is_final)
{
    struct wire_write_fence *list = write_fence_copy(e->ring, 0, e->arena);
    bool keeps_tenants = !is_final && e->ring->level >= LEVEL_STANDBY_ROLES;
    size_t n = 0;

    if (!list)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < e->ring->n_write_fences; i++) {
        struct wire_write_fence f = list[i];

        if (f.bucket == cut.bucket && f.state && (is_bucket || is_moved_tenant_in(&f, cut))) {
            if (!keeps_tenants || !f.prefix.len || !write_fence_holds(&f))
                continue;
            f.peer = 0; /* the tenant may return from any cluster, as after a final drop */
        }
        list[n++] = f;
    }
    e->ring->n_write_fences = n;
    return 0;
}

int standby_edit_check(struct partitions_edit *e, struct cut cut)
{
    const char *fault =
        write_fence_fault(e->ring, cut.bucket, (struct order_span){cut.low, cut.high}, e->mirror);

    return fault ? key_bounds_refuse(e->why, "%s", fault) : 0;
}
