/* trash: see trash.h. */
#include "server/core/ring/trash.h"

#include "proto/base/number.h"
#include "proto/level.h"
#include "server/core/ring/bucket_cutover.h"

const struct wire_trashed *trash_find(const struct wire_ring *ring, uint32_t bucket, uint64_t epoch)
{
    for (size_t i = 0; i < ring->n_trash; i++)
        if (ring->trash[i].bucket == bucket && ring->trash[i].epoch == epoch)
            return &ring->trash[i];
    return NULL;
}

bool trash_is_sound(const struct wire_ring *ring)
{
    for (size_t i = 0; i < ring->n_trash; i++) {
        const struct wire_trashed *t = &ring->trash[i];
        const struct bucket *b = cutover_bucket(ring, t->bucket);

        if (!b || b->id == BUCKET_DEFAULT || b->base || t->epoch == 0 || t->epoch > ring->epoch ||
            (t->name.len > 0) != (b->trashed == t->epoch))
            return false;
    }
    for (size_t i = 0; ring->definitions && i < ring->n_buckets; i++)
        if (ring->definitions[i].trashed &&
            !trash_find(ring, ring->buckets[i], ring->definitions[i].trashed))
            return false;
    for (size_t i = 0; i < ring->n_bounds; i++) {
        const struct wire_row *row = wire_ring_row(ring, ring->bounds[i].partition);

        if (row && row->trashed && !trash_find(ring, ring->bounds[i].bucket, row->trashed))
            return false;
    }
    return ring->level >= LEVEL_TRASH ? ring->n_trash <= LIMIT_TRASH_MAX
                                      : !ring->n_trash && !ring->trash_ms;
}

uint64_t trash_of_bucket(const struct wire_ring *ring, uint32_t bucket)
{
    const struct bucket *b = ring->n_trash ? cutover_bucket(ring, bucket) : NULL;

    if (b && b->base)
        b = cutover_bucket(ring, b->base);
    return b ? b->trashed : 0;
}

uint64_t trash_of_key(const struct ring *ring, const struct key *key)
{
    const struct wire_ring *w = ring_wire(ring);
    uint64_t epoch = trash_of_bucket(w, key->bucket);

    if (epoch || !w->n_trash || !bucket_is_own(key->bucket))
        return epoch;
    return trash_of_row(w, ring_locate(ring, key).partition);
}

uint64_t trash_last_of(const struct wire_ring *ring, uint32_t bucket)
{
    for (size_t i = ring->n_trash; i-- > 0;)
        if (ring->trash[i].bucket == bucket)
            return ring->trash[i].epoch;
    return trash_of_bucket(ring, bucket);
}

static bool holds(const struct wire_ring *ring, const struct wire_trashed *drop, size_t at)
{
    return ring->bounds[at].bucket == drop->bucket &&
           trash_of_row(ring, ring->bounds[at].partition) == drop->epoch;
}

/* Closed keys do not end a run: some lie between any two periods. */
size_t trash_next_run(const struct wire_ring *ring, const struct wire_trashed *drop, size_t *at)
{
    size_t end = 0;

    while (*at < ring->n_bounds && !holds(ring, drop, *at))
        ++*at;
    for (size_t i = *at; i < ring->n_bounds && (holds(ring, drop, i) || !ring->bounds[i].partition);
         i++)
        end = ring->bounds[i].partition ? i + 1 : end;
    return end;
}

int trash_prune(struct wire_ring *ring, struct arena *arena)
{
    struct wire_trashed *left;
    size_t n = 0;

    if (ring->n_trash == 0)
        return 0;
    left = arena_alloc(arena, ring->n_trash * sizeof(*left));
    if (!left)
        return -ERR_NO_MEMORY;
    for (const struct wire_trashed *t = ring->trash; t < ring->trash + ring->n_trash; t++)
        if (trash_of_bucket(ring, t->bucket) == t->epoch || trash_next_run(ring, t, &(size_t){0}))
            left[n++] = *t;
    ring->trash = left;
    ring->n_trash = n;
    return 0;
}

int trash_renew(struct wire_ring *ring, uint64_t wall_ms, struct arena *arena)
{
    struct wire_trashed *list = arena_alloc(arena, (ring->n_trash + 1) * sizeof(*list));

    if (!list)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < ring->n_trash; i++) {
        list[i] = ring->trash[i];
        list[i].until_ms += minus_u64(wall_ms, list[i].at_ms);
    }
    ring->trash = list;
    return 0;
}
