/* ring: an immutable placement, copied once and looked up millions of times.
 *
 * ring_new takes a ring from a peer, a disk or ring_form, and trusts none of it (ring_check.h).
 *
 * One allocation holds everything:
 *
 *   struct ring | entries packed for ring_lookup | flat arrays of ring_wire | members | strings
 *
 * The flat arrays exist for ring_wire: clients and peers ask for the ring in its wire form. A
 * lookup reads the packed copy, in which the slots of a partition are adjacent and already carry
 * the node handle. A request thus touches one or two cache lines and searches nothing.
 *
 * The reference count is atomic, and nothing else ever changes: all threads may share a ring.
 */
#include "server/core/ring/ring.h"

#include "proto/level.h"
#include "proto/wire/steward_policy.h"
#include "server/core/ring/archive_marks.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/indexes.h"
#include "server/core/ring/ring_check.h"
#include "server/core/ring/txn_homes.h"
#include "server/core/value/tree.h"

#include <assert.h>
#include <stdlib.h>

struct ring {
    atomic_uint refs;
    struct wire_ring wire;
    uint64_t access_changes;
    uint32_t n_shared;
    bool has_hidden;                  /* a bucket holds a global index */
    struct ring_own *own;             /* [n_rows] */
    struct ring_slot *slots;          /* [n_partitions * n_slots] */
    struct ring_head *heads;          /* [n_partitions] */
    struct ring_move *moves;          /* [number of MOVEs that have begun] */
    uint32_t *nodes;                  /* [n_members]: handle of each member */
    const struct wire_member **by_id; /* [n_members], ascending by id */
};

/* What follows from a row's place in the map. */
struct ring_own {
    const struct wire_bound *bound;
    struct store_range range;
};

struct ring_head {
    uint32_t fence;
    uint8_t primary, n_ready, n_counted;
    bool begun;    /* a step of this partition has begun */
    uint32_t move; /* 1 + index into moves; 0: none */
};

/* ---- building ---------------------------------------------------------------------------- */

/* 0, -ERR_BAD_REQUEST or -ERR_NO_MEMORY. */
static int check_access(const struct wire_ring *w, uint64_t *ret_changes)
{
    struct wire_access access;
    struct arena arena;
    int r;

    if (w->access.len > 0 && w->level < LEVEL_ACCESS)
        return -ERR_BAD_REQUEST;
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    r = w->access.len > 0 ? wire_access_unpack(w->access, &arena, &access) : 0;
    *ret_changes = r == 0 && w->access.len > 0 ? access.n_changes : 0;
    arena_deinit(&arena);
    return r;
}

struct layout {
    size_t at;
};

static size_t reserve(struct layout *l, size_t n, size_t size)
{
    size_t at = (l->at + 15) & ~(size_t)15;

    l->at = at + n * size;
    return at;
}

static size_t strings_bytes(const struct wire_ring *w)
{
    size_t n = 0;

    for (size_t i = 0; i < w->n_members; i++)
        n += w->members[i].name.len + w->members[i].client_address.len +
             w->members[i].peer_address.len + w->members[i].zone.len + w->members[i].tags.len +
             w->members[i].extra.len;
    for (size_t i = 0; i < w->n_jobs; i++)
        n +=
            w->jobs[i].text.len + w->jobs[i].by.len + w->jobs[i].weights.len + w->jobs[i].extra.len;
    for (size_t i = 0; w->definitions && i < w->n_buckets; i++)
        n += w->definitions[i].name.len + w->definitions[i].extra.len +
             policy_of(&w->definitions[i])->tag.len + policy_of(&w->definitions[i])->cold.len +
             policy_of(&w->definitions[i])->lead.len + policy_of(&w->definitions[i])->extra.len;
    for (size_t i = 0; w->definitions && i < w->n_buckets; i++)
        for (size_t k = 0; k < w->definitions[i].n_indexes; k++) {
            const struct bucket_index *x = &w->definitions[i].indexes[k];

            n += x->name.len + x->path.len + x->on.len + x->extra.len;
        }
    for (const struct wire_deed *d = w->deeds; d < w->deeds + w->n_deeds; d++)
        n += d->verb.len + d->bucket.len + d->what.len + d->why.len + d->extra.len;
    for (size_t i = 0; i < w->n_limits; i++)
        n += w->limits[i].first_part.len + w->limits[i].user.len + w->limits[i].extra.len;
    for (size_t i = 0; i < w->n_placed; i++)
        n += w->placed[i].extra.len;
    n += w->auto_balance.extra.len;
    for (size_t i = 0; i < w->n_write_fences; i++)
        n += w->write_fences[i].low.len + w->write_fences[i].high.len +
             w->write_fences[i].prefix.len + w->write_fences[i].primary.len +
             w->write_fences[i].extra.len;
    for (size_t i = 0; w->definitions && i < w->n_buckets; i++)
        for (size_t k = 0; k < policy_of(&w->definitions[i])->n_archived; k++)
            n += w->definitions[i].policy->archived[k].extra.len;
    for (size_t i = 0; i < w->n_trash; i++)
        n += w->trash[i].name.len + w->trash[i].by.len + w->trash[i].extra.len;
    for (size_t i = 0; i < w->n_drops; i++)
        n += w->drops[i].low.len + w->drops[i].high.len + w->drops[i].name.len +
             w->drops[i].nodes.len + w->drops[i].extra.len;
    /* A row has two store keys, and a bound stands in two of them. */
    for (size_t i = 0; i < w->n_rows; i++)
        n += w->rows[i].tag.len + w->rows[i].lead.len + w->rows[i].extra.len +
             2 * (size_t)STORE_AREA_BYTES;
    for (size_t i = 0; i < w->n_bounds; i++)
        n += 3 * w->bounds[i].low.len + w->bounds[i].extra.len;
    return n + w->access.len + w->lead.len + w->extra.len;
}

static size_t count_moves(const struct wire_ring *w)
{
    size_t n = 0;

    for (size_t i = 0; i < w->n_steps; i++)
        n += w->steps[i].kind == STEP_MOVE && w->steps[i].incarnation != 0;
    return n;
}

static void copy_jobs(struct wire_job *to, const struct wire_ring *w, uint8_t **text)
{
    for (size_t i = 0; i < w->n_jobs; i++) {
        to[i] = w->jobs[i];
        to[i].text = slice_keep(text, w->jobs[i].text);
        to[i].by = slice_keep(text, w->jobs[i].by);
        to[i].weights = slice_keep(text, w->jobs[i].weights);
        to[i].extra = slice_keep(text, w->jobs[i].extra);
    }
}

static void copy_balance(struct wire_ring *w, struct wire_placed *to, uint8_t **text)
{
    for (size_t i = 0; i < w->n_placed; i++) {
        to[i] = w->placed[i];
        to[i].extra = slice_keep(text, to[i].extra);
    }
    w->placed = to;
    w->auto_balance.extra = slice_keep(text, w->auto_balance.extra);
}

static void copy_deeds(struct wire_ring *w, struct wire_deed *to, uint8_t **text)
{
    for (size_t i = 0; i < w->n_deeds; i++) {
        to[i] = w->deeds[i];
        to[i].verb = slice_keep(text, to[i].verb);
        to[i].bucket = slice_keep(text, to[i].bucket);
        to[i].what = slice_keep(text, to[i].what);
        to[i].why = slice_keep(text, to[i].why);
        to[i].extra = slice_keep(text, to[i].extra);
    }
    w->deeds = to;
}

static void copy_trash(struct wire_ring *w, struct wire_trashed *to, uint8_t **text)
{
    for (size_t i = 0; i < w->n_trash; i++) {
        to[i] = w->trash[i];
        to[i].name = slice_keep(text, to[i].name);
        to[i].by = slice_keep(text, to[i].by);
        to[i].extra = slice_keep(text, to[i].extra);
    }
    w->trash = to;
}

static void copy_fences(struct wire_ring *w, struct wire_write_fence *to, uint8_t **text)
{
    for (size_t i = 0; i < w->n_write_fences; i++) {
        to[i] = w->write_fences[i];
        to[i].prefix = slice_keep(text, to[i].prefix);
        to[i].primary = slice_keep(text, to[i].primary);
        to[i].low = slice_keep(text, to[i].low);
        to[i].high = slice_keep(text, to[i].high);
        to[i].extra = slice_keep(text, to[i].extra);
    }
    w->write_fences = to;
}

/* After copy_buckets. */
static void copy_marks(const struct wire_ring *w, struct wire_policy *policies,
                       struct wire_archive_mark *to, uint8_t **text)
{
    for (size_t i = 0; w->definitions && i < w->n_buckets; i++) {
        size_t n = policy_of(&w->definitions[i])->n_archived;

        for (size_t k = 0; k < n; k++) {
            to[k] = policies[i].archived[k];
            to[k].extra = slice_keep(text, to[k].extra);
        }
        policies[i].archived = to;
        to += n;
    }
}

static void copy_limits(struct wire_ring *w, struct wire_limit *to, uint8_t **text)
{
    for (size_t i = 0; i < w->n_limits; i++) {
        to[i] = w->limits[i];
        to[i].first_part = slice_keep(text, to[i].first_part);
        to[i].user = slice_keep(text, to[i].user);
        to[i].extra = slice_keep(text, to[i].extra);
    }
    w->limits = to;
}

static size_t count_quorums(const struct wire_ring *w)
{
    size_t n = 0;

    for (size_t i = 0; i < w->n_drops; i++)
        n += w->drops[i].n_quorums;
    return n;
}

static void copy_drops(struct wire_ring *w, struct wire_drop *to, uint32_t *quorums, uint8_t **text)
{
    for (size_t i = 0; i < w->n_drops; i++) {
        to[i] = w->drops[i];
        to[i].low = slice_keep(text, to[i].low);
        to[i].high = slice_keep(text, to[i].high);
        to[i].name = slice_keep(text, to[i].name);
        to[i].nodes = slice_keep(text, to[i].nodes);
        to[i].extra = slice_keep(text, to[i].extra);
        to[i].quorums = quorums;
        for (size_t k = 0; k < to[i].n_quorums; k++)
            *quorums++ = w->drops[i].quorums[k];
    }
    w->drops = to;
}

static void copy_members(struct wire_member *to, const struct wire_ring *w, uint8_t **text)
{
    for (size_t i = 0; i < w->n_members; i++) {
        const struct wire_member *m = &w->members[i];

        to[i] = *m;
        to[i].name = slice_keep(text, m->name);
        to[i].client_address = slice_keep(text, m->client_address);
        to[i].peer_address = slice_keep(text, m->peer_address);
        to[i].zone = slice_keep(text, m->zone);
        to[i].tags = slice_keep(text, m->tags);
        to[i].extra = slice_keep(text, m->extra);
    }
}

static void copy_buckets(struct wire_ring *to, struct bucket *definitions,
                         struct wire_policy *policies, uint32_t *dropped, uint8_t **text)
{
    if (to->dropped.n > 0)
        memcpy(dropped, to->dropped.ranges, 2 * to->dropped.n * sizeof(*dropped));
    to->dropped.ranges = dropped;
    if (!to->definitions)
        return;
    for (size_t i = 0; i < to->n_buckets; i++) {
        definitions[i] = to->definitions[i];
        definitions[i].name = slice_keep(text, definitions[i].name);
        definitions[i].extra = slice_keep(text, definitions[i].extra);
        if (!definitions[i].policy)
            continue;
        policies[i] = *definitions[i].policy;
        policies[i].tag = slice_keep(text, policies[i].tag);
        policies[i].lead = slice_keep(text, policies[i].lead);
        policies[i].cold = slice_keep(text, policies[i].cold);
        policies[i].extra = slice_keep(text, policies[i].extra);
        definitions[i].policy = &policies[i];
    }
    to->definitions = definitions;
}

static void copy_indexes(struct ring *ring, struct bucket *definitions, struct bucket_index *to,
                         uint8_t **text)
{
    ring->has_hidden = false;
    for (size_t i = 0; ring->wire.definitions && i < ring->wire.n_buckets; i++) {
        const struct bucket_index *from = definitions[i].indexes;

        ring->has_hidden |= definitions[i].base != 0;
        definitions[i].indexes = to;
        for (size_t k = 0; k < definitions[i].n_indexes; k++, to++) {
            *to = from[k];
            to->name = slice_keep(text, to->name);
            to->path = slice_keep(text, to->path);
            to->on = slice_keep(text, to->on);
            to->extra = slice_keep(text, to->extra);
        }
    }
}

static struct slice keep_store_key(uint8_t **text, uint32_t band, uint32_t bucket, uint32_t area,
                                   struct slice order_key)
{
    struct slice key = store_bound_encode(band, bucket, area, order_key, *text);

    *text += key.len;
    return key;
}

static void copy_rows(struct ring *ring, struct wire_row *rows, struct wire_bound *bounds,
                      uint8_t **text)
{
    struct wire_ring *w = &ring->wire;

    for (size_t i = 0; i < w->n_rows; i++) {
        uint64_t last = order_band_last(w->rows[i].band);

        rows[i] = w->rows[i];
        rows[i].tag = slice_keep(text, rows[i].tag);
        rows[i].lead = slice_keep(text, rows[i].lead);
        rows[i].extra = slice_keep(text, rows[i].extra);
        ring->own[i] = (struct ring_own){.range = {last, last}};
        if (rows[i].area == 0)
            ring->own[i].range.low = ring->own[i].range.high =
                keep_store_key(text, rows[i].band, BUCKET_OWN, 0, (struct slice){0});
    }
    for (size_t i = 0; i < w->n_bounds; i++) {
        struct slice high = wire_bounds_high(w->bounds, w->n_bounds, i);
        struct wire_bound *b = &bounds[i];
        const struct wire_row *row;
        struct ring_own *own;

        *b = w->bounds[i];
        b->low = slice_keep(text, b->low);
        b->extra = slice_keep(text, b->extra);
        if (b->partition == 0)
            continue;
        row = wire_own_row(w, b->partition);
        own = &ring->own[b->partition - ring->n_shared];
        own->bound = b;
        own->range.low = keep_store_key(text, row->band, b->bucket, row->area, b->low);
        own->range.high = keep_store_key(text, row->band, b->bucket, row->area + !high.len, high);
    }
    w->rows = rows;
    w->bounds = bounds;
}

/* Allocates the ring and copies the wire struct with all its arrays. The caller has checked the
 * counts. */
static struct ring *ring_copy(const struct wire_ring *w)
{
    size_t n_flat = (size_t)w->n_partitions * w->n_slots;
    struct layout l = {sizeof(struct ring)};
    size_t slots = reserve(&l, n_flat, sizeof(struct ring_slot));
    size_t heads = reserve(&l, w->n_partitions, sizeof(struct ring_head));
    size_t nodes = reserve(&l, w->n_members, sizeof(uint32_t));
    size_t by_id = reserve(&l, w->n_members, sizeof(struct wire_member *));
    size_t incarnation = reserve(&l, n_flat, sizeof(uint64_t));
    size_t member = reserve(&l, n_flat, sizeof(uint32_t));
    size_t state = reserve(&l, n_flat, sizeof(uint32_t));
    size_t fence = reserve(&l, w->n_partitions, sizeof(uint32_t));
    size_t primary = reserve(&l, w->n_partitions, sizeof(uint32_t));
    size_t voters = reserve(&l, w->n_voters, sizeof(uint32_t));
    size_t buckets = reserve(&l, w->n_buckets, sizeof(uint32_t));
    size_t definitions = reserve(&l, w->n_buckets, sizeof(struct bucket));
    size_t policies = reserve(&l, w->n_buckets, sizeof(struct wire_policy));
    size_t indexes = reserve(&l, indexes_count(w), sizeof(struct bucket_index));
    size_t deeds = reserve(&l, w->n_deeds, sizeof(struct wire_deed));
    size_t trash = reserve(&l, w->n_trash, sizeof(struct wire_trashed));
    size_t limits = reserve(&l, w->n_limits, sizeof(struct wire_limit));
    size_t write_fences = reserve(&l, w->n_write_fences, sizeof(struct wire_write_fence));
    size_t marks = reserve(&l, archive_marks_count(w), sizeof(struct wire_archive_mark));
    size_t placed = reserve(&l, w->n_placed, sizeof(struct wire_placed));
    size_t dropped = reserve(&l, 2 * w->dropped.n, sizeof(uint32_t));
    size_t members = reserve(&l, w->n_members, sizeof(struct wire_member));
    size_t steps = reserve(&l, w->n_steps, sizeof(struct wire_step));
    size_t moves = reserve(&l, count_moves(w), sizeof(struct ring_move));
    size_t jobs = reserve(&l, w->n_jobs, sizeof(struct wire_job));
    size_t rows = reserve(&l, w->n_rows, sizeof(struct wire_row));
    size_t own = reserve(&l, w->n_rows, sizeof(struct ring_own));
    size_t bounds = reserve(&l, w->n_bounds, sizeof(struct wire_bound));
    size_t drops = reserve(&l, w->n_drops, sizeof(struct wire_drop));
    size_t quorums = reserve(&l, count_quorums(w), sizeof(uint32_t));
    size_t text = reserve(&l, strings_bytes(w), 1);
    uint8_t *base = malloc(l.at);
    struct ring *ring = (struct ring *)base;
    uint8_t *strings = base + text;

    if (!ring)
        return NULL;
    atomic_init(&ring->refs, 1);
    ring->wire = *w;
    ring->n_shared = wire_ring_n_shared(w);
    ring->own = (struct ring_own *)(base + own);
    copy_rows(ring, (struct wire_row *)(base + rows), (struct wire_bound *)(base + bounds),
              &strings);
    ring->slots = (struct ring_slot *)(base + slots);
    ring->heads = (struct ring_head *)(base + heads);
    ring->nodes = (uint32_t *)(base + nodes);
    ring->by_id = (const struct wire_member **)(base + by_id);
    ring->wire.slot_incarnation =
        memcpy(base + incarnation, w->slot_incarnation, n_flat * sizeof(uint64_t));
    ring->wire.slot_member = memcpy(base + member, w->slot_member, n_flat * sizeof(uint32_t));
    ring->wire.slot_state = memcpy(base + state, w->slot_state, n_flat * sizeof(uint32_t));
    ring->wire.fence = memcpy(base + fence, w->fence, w->n_partitions * sizeof(uint32_t));
    ring->wire.primary = memcpy(base + primary, w->primary, w->n_partitions * sizeof(uint32_t));
    ring->wire.voters = memcpy(base + voters, w->voters, w->n_voters * sizeof(uint32_t));
    ring->wire.buckets = memcpy(base + buckets, w->buckets, w->n_buckets * sizeof(uint32_t));
    copy_buckets(&ring->wire, (struct bucket *)(base + definitions),
                 (struct wire_policy *)(base + policies), (uint32_t *)(base + dropped), &strings);
    copy_marks(&ring->wire, (struct wire_policy *)(base + policies),
               (struct wire_archive_mark *)(base + marks), &strings);
    copy_fences(&ring->wire, (struct wire_write_fence *)(base + write_fences), &strings);
    copy_indexes(ring, (struct bucket *)(base + definitions),
                 (struct bucket_index *)(base + indexes), &strings);
    copy_deeds(&ring->wire, (struct wire_deed *)(base + deeds), &strings);
    copy_trash(&ring->wire, (struct wire_trashed *)(base + trash), &strings);
    copy_limits(&ring->wire, (struct wire_limit *)(base + limits), &strings);
    copy_balance(&ring->wire, (struct wire_placed *)(base + placed), &strings);
    copy_drops(&ring->wire, (struct wire_drop *)(base + drops), (uint32_t *)(base + quorums),
               &strings);
    copy_members((struct wire_member *)(base + members), w, &strings);
    ring->wire.members = (const struct wire_member *)(base + members);
    copy_jobs((struct wire_job *)(base + jobs), w, &strings);
    ring->wire.jobs = (const struct wire_job *)(base + jobs);
    ring->wire.access = slice_keep(&strings, w->access);
    ring->wire.lead = slice_keep(&strings, w->lead);
    ring->wire.extra = slice_keep(&strings, w->extra);
    ring->wire.level = w->level ? w->level : LEVEL_FIRST;
    if (w->n_steps > 0)
        memcpy(base + steps, w->steps, w->n_steps * sizeof(struct wire_step));
    ring->wire.steps = (const struct wire_step *)(base + steps);
    ring->moves = (struct ring_move *)(base + moves);
    return ring;
}

static int compare_ids(const void *a, const void *b)
{
    const struct wire_member *const *x = a, *const *y = b;

    return memcmp((*x)->id.b, (*y)->id.b, WIRE_ID_BYTES);
}

static int compare_names(const void *a, const void *b)
{
    const struct wire_member *const *x = a, *const *y = b;

    return slice_compare((*x)->name, (*y)->name);
}

/* Checks that names and ids are distinct, by sorting by_id by each. Leaves by_id sorted by id. */
static bool index_members(struct ring *ring)
{
    size_t n = ring->wire.n_members;

    for (size_t i = 0; i < n; i++)
        ring->by_id[i] = &ring->wire.members[i];
    qsort(ring->by_id, n, sizeof(ring->by_id[0]), compare_names);
    for (size_t i = 1; i < n; i++)
        if (compare_names(&ring->by_id[i - 1], &ring->by_id[i]) == 0)
            return false;
    qsort(ring->by_id, n, sizeof(ring->by_id[0]), compare_ids);
    for (size_t i = 1; i < n; i++)
        if (compare_ids(&ring->by_id[i - 1], &ring->by_id[i]) == 0)
            return false;
    return true;
}

/* Checks all steps, and records those that have begun in the heads of their partitions. */
static bool pack_steps(struct ring *ring)
{
    const struct wire_ring *w = &ring->wire;
    uint32_t n_moves = 0;

    for (size_t i = 0; i < w->n_steps; i++) {
        const struct wire_step *step = &w->steps[i];
        struct ring_head *head;

        if (!ring_check_step(w, step))
            return false;
        head = &ring->heads[step->partition];
        if (step->incarnation == 0)
            continue;
        if (head->begun || !ring_check_begun(w, step))
            return false;
        head->begun = true;
        if (step->kind != STEP_MOVE)
            continue;
        ring->moves[n_moves++] = (struct ring_move){.slot = step->slot,
                                                    .member = step->member,
                                                    .node = ring->nodes[step->member],
                                                    .incarnation = step->incarnation};
        head->move = n_moves;
    }
    return true;
}

static bool pack_entries(struct ring *ring)
{
    const struct wire_ring *w = &ring->wire;

    for (uint32_t p = 0; p < w->n_partitions; p++) {
        uint32_t n_ready = ring_count_slots(w, p, SLOT_READY);

        if (!ring_check_entry(w, p))
            return false;
        ring->heads[p] = (struct ring_head){
            .fence = w->fence[p],
            .primary = (uint8_t)w->primary[p],
            .n_ready = (uint8_t)n_ready,
            .n_counted = (uint8_t)(n_ready + ring_count_slots(w, p, SLOT_REPLACING))};
        for (uint32_t s = 0; s < w->n_slots; s++) {
            size_t at = (size_t)p * w->n_slots + s;
            struct ring_slot *slot = &ring->slots[at];

            if (w->slot_state[at] == SLOT_NONE)
                *slot = (struct ring_slot){.state = SLOT_NONE};
            else
                *slot = (struct ring_slot){.member = w->slot_member[at],
                                           .node = ring->nodes[w->slot_member[at]],
                                           .incarnation = w->slot_incarnation[at],
                                           .state = (enum wire_slot_state)w->slot_state[at]};
        }
    }
    return true;
}

int ring_new(const struct wire_ring *wire, uint32_t (*intern)(void *, const struct wire_id *),
             void *ctx, struct ring **ret)
{
    uint64_t access_changes;
    struct ring *ring;
    int r;

    if (wire->level > level_max())
        return -ERR_LEVEL;
    if (!ring_check_whole(wire))
        return -ERR_BAD_REQUEST;
    r = check_access(wire, &access_changes);
    if (r < 0)
        return r;
    ring = ring_copy(wire);
    if (!ring)
        return -ERR_NO_MEMORY;
    ring->access_changes = access_changes;
    if (!index_members(ring)) {
        ring_unref(ring);
        return -ERR_BAD_REQUEST;
    }
    for (uint32_t i = 0; i < ring->wire.n_members; i++)
        ring->nodes[i] = intern ? intern(ctx, &ring->wire.members[i].id) : i;
    if (!pack_entries(ring) || !pack_steps(ring)) {
        ring_unref(ring);
        return -ERR_BAD_REQUEST;
    }
    *ret = ring;
    return 0;
}

struct ring *ring_ref(struct ring *ring)
{
    if (ring)
        atomic_fetch_add_explicit(&ring->refs, 1, memory_order_relaxed);
    return ring;
}

void ring_unref(struct ring *ring)
{
    if (ring && atomic_fetch_sub_explicit(&ring->refs, 1, memory_order_acq_rel) == 1)
        free(ring);
}

/* ---- questions --------------------------------------------------------------------------- */

const struct wire_ring *ring_wire(const struct ring *ring)
{
    return &ring->wire;
}

uint64_t ring_epoch(const struct ring *ring)
{
    return ring->wire.epoch;
}

uint64_t ring_access_changes(const struct ring *ring)
{
    return ring->access_changes;
}

static struct ring_place locate_own(const struct ring *ring, const struct key *key, uint64_t hash)
{
    const struct wire_ring *w = &ring->wire;
    uint8_t bytes[ORDER_KEY_BYTES];
    size_t at = wire_bounds_find(w->bounds, w->n_bounds, key->bucket,
                                 order_key(key->bucket, key->partition, hash, bytes));
    const struct wire_row *row;

    if (at == w->n_bounds || w->bounds[at].bucket != key->bucket || w->bounds[at].partition == 0 ||
        order_key_fault(key))
        return (struct ring_place){order_token(0, 0, hash), RING_CLOSED};
    row = &w->rows[w->bounds[at].partition - ring->n_shared];
    return (struct ring_place){order_token(row->band, row->area, hash), w->bounds[at].partition};
}

uint64_t ring_token(const struct ring *ring, const struct key *key)
{
    if (bucket_is_own(key->bucket))
        return ring_locate(ring, key).token;
    return token_of(&ring->wire.space, key->bucket, key->partition);
}

uint32_t ring_partition(const struct ring *ring, uint64_t token)
{
    return token_partition(token, ring->n_shared);
}

uint32_t ring_partition_of(const struct ring *ring, uint64_t token, const struct key *key)
{
    struct ring_place place;

    if (!bucket_is_own(key->bucket))
        return ring_partition(ring, token);
    place = locate_own(ring, key, token);
    return place.token == token ? place.partition : RING_CLOSED;
}

struct ring_place ring_locate(const struct ring *ring, const struct key *key)
{
    uint64_t token = token_of(&ring->wire.space, key->bucket, key->partition);

    if (bucket_is_own(key->bucket))
        return locate_own(ring, key, token);
    return (struct ring_place){token, ring_partition(ring, token)};
}

const struct wire_row *ring_row(const struct ring *ring, uint32_t partition)
{
    return wire_ring_row(&ring->wire, partition);
}

bool ring_row_waits(const struct ring *ring, uint32_t partition)
{
    return partition >= ring->n_shared && wire_own_row(&ring->wire, partition)->waits_for;
}

uint64_t ring_born_hlc(const struct ring *ring, uint32_t partition)
{
    return partition < ring->n_shared ? 0 : wire_own_row(&ring->wire, partition)->born_hlc;
}

const struct wire_bound *ring_bound(const struct ring *ring, uint32_t partition)
{
    return partition < ring->n_shared ? NULL : ring->own[partition - ring->n_shared].bound;
}

struct store_range ring_range(const struct ring *ring, uint32_t partition)
{
    return ring_leaf_range(ring, partition, 0, ring_n_leaves(ring) - 1);
}

struct store_range ring_leaf_range(const struct ring *ring, uint32_t partition, uint32_t first,
                                   uint32_t last)
{
    uint64_t begin = token_partition_first(partition, ring->n_shared);
    uint64_t leaf_tokens = 1ull << (64 - TREE_LEAF_BITS);

    if (partition >= ring->n_shared)
        return ring->own[partition - ring->n_shared].range;
    return (struct store_range){begin + first * leaf_tokens,
                                begin + last * leaf_tokens + (leaf_tokens - 1)};
}

uint32_t ring_tree_bits(const struct ring *ring)
{
    return (uint32_t)__builtin_ctz(ring->n_shared);
}

uint32_t ring_n_leaves(const struct ring *ring)
{
    return tree_n_leaves(ring_tree_bits(ring));
}

uint32_t ring_owner(const struct ring *ring, uint32_t partition, uint32_t n_workers)
{
    if (partition >= ring->n_shared)
        return token_worker(ring->own[partition - ring->n_shared].range.first, n_workers);
    return token_worker(token_partition_first(partition, ring->n_shared), n_workers);
}

bool ring_has_bucket(const struct ring *ring, uint32_t bucket)
{
    return buckets_find(&ring->wire, bucket) >= 0;
}

bool ring_hides(const struct ring *ring, uint32_t bucket)
{
    return ring->has_hidden && indexes_base_of(&ring->wire, bucket) != 0;
}

bool ring_hides_any(const struct ring *ring)
{
    return ring->has_hidden;
}

bool ring_has_dropped(const struct ring *ring, uint32_t bucket)
{
    return bucket != BUCKET_DEFAULT && buckets_has_dropped(&ring->wire, bucket);
}

bool ring_bucket_is_strong(const struct ring *ring, uint32_t bucket)
{
    int at = ring->wire.definitions ? buckets_find(&ring->wire, bucket) : -1;

    return at >= 0 ? ring->wire.definitions[at].kind == BUCKET_STRONG
                   : bucket_holds_decisions(bucket);
}

bool ring_has_strong_bucket(const struct ring *ring)
{
    for (size_t i = 0; ring->wire.definitions && i < ring->wire.n_buckets; i++)
        if (ring->wire.definitions[i].kind == BUCKET_STRONG)
            return true;
    return false;
}

bool ring_may_have_decisions(const struct ring *ring)
{
    return ring->wire.level >= LEVEL_TXN &&
           (ring->wire.dropped.n > 0 || ring_has_strong_bucket(ring));
}

uint64_t ring_bucket_ttl_ms(const struct ring *ring, uint32_t bucket)
{
    int at = ring->wire.definitions ? buckets_find(&ring->wire, bucket) : -1;

    return at < 0 ? 0 : ring->wire.definitions[at].ttl_ms;
}

uint64_t ring_bucket_feed(const struct ring *ring, uint32_t bucket)
{
    int at = ring->wire.definitions ? buckets_find(&ring->wire, bucket) : -1;

    return at < 0 ? 0 : ring->wire.definitions[at].feed;
}

bool ring_bucket_has_stamps(const struct ring *ring, uint32_t bucket)
{
    int at = ring->wire.definitions ? buckets_find(&ring->wire, bucket) : -1;

    return at >= 0 && bucket_has_stamps(&ring->wire.definitions[at]);
}

int ring_member_of(const struct ring *ring, const struct wire_id *id)
{
    size_t low = 0, high = ring->wire.n_members;

    while (low < high) {
        size_t mid = low + (high - low) / 2;
        int order = memcmp(ring->by_id[mid]->id.b, id->b, WIRE_ID_BYTES);

        if (order == 0)
            return (int)(ring->by_id[mid] - ring->wire.members);
        if (order < 0)
            low = mid + 1;
        else
            high = mid;
    }
    return -1;
}

uint32_t ring_member_node(const struct ring *ring, uint32_t member)
{
    assert(member < ring->wire.n_members);
    return ring->nodes[member];
}

void ring_lookup(const struct ring *ring, uint32_t partition, struct ring_entry *ret)
{
    const struct ring_head *head = &ring->heads[partition];
    uint32_t n_slots = ring->wire.n_slots;

    assert(partition < ring->wire.n_partitions);
    ret->fence = head->fence;
    ret->primary = head->primary;
    ret->n_slots = n_slots;
    ret->n_ready = head->n_ready;
    ret->n_counted = head->n_counted;
    memcpy(ret->slots, &ring->slots[(size_t)partition * n_slots], n_slots * sizeof(ret->slots[0]));
}

const struct ring_move *ring_move(const struct ring *ring, uint32_t partition)
{
    uint32_t move = ring->heads[partition].move;

    return move ? &ring->moves[move - 1] : NULL;
}

struct ring_home ring_home(const struct ring *ring, uint32_t partition, uint32_t node)
{
    const struct ring_slot *slots = &ring->slots[(size_t)partition * ring->wire.n_slots];
    const struct ring_move *move = ring_move(ring, partition);

    for (uint32_t s = 0; s < ring->wire.n_slots; s++)
        if (slots[s].state != SLOT_NONE && slots[s].node == node)
            return (struct ring_home){.stay = ring_slot_fills(&slots[s]) ? STAY_JOINS : STAY_READY,
                                      .slot = s,
                                      .incarnation = slots[s].incarnation};
    if (move && move->node == node)
        return (struct ring_home){STAY_FOLLOWS, move->slot, move->incarnation};
    return (struct ring_home){0};
}

const struct wire_job *ring_job(const struct ring *ring)
{
    const struct wire_ring *w = &ring->wire;

    if (w->n_jobs == 0 || wire_job_has_ended(&w->jobs[w->n_jobs - 1]))
        return NULL;
    return &w->jobs[w->n_jobs - 1];
}

int ring_entry_slot(const struct ring_entry *entry, uint32_t node)
{
    for (uint32_t i = 0; i < entry->n_slots; i++)
        if (entry->slots[i].state != SLOT_NONE && entry->slots[i].node == node)
            return (int)i;
    return -1;
}
