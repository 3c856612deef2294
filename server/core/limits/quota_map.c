/* quota_map: see quota_map.h. */
#include "server/core/limits/quota_map.h"

#include "proto/base/array.h"
#include "proto/base/number.h"
#include "proto/order_span.h"
#include "server/core/redis/databases.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/trash.h"

/* Ample for the largest map: LIMIT_PIECES_MAX pieces, and all grants of all users. */
#define MAP_ARENA_BYTES (512u << 20)

#define WHY_PREFIX                                                                                 \
    "keys that the user may write by a prefix count only in a range bucket, or if the prefix "     \
    "names whole key prefixes of a list bucket; the others are left out"
#define WHY_TOO_MANY "the quotas cover too many partitions, so this one is not measured in full"

/* A map while it is being made. */
struct work {
    struct quota_map *map;
    const struct wire_ring *ring;
    struct cut *cuts; /* of one quota after the other */
    size_t n_cuts, cap;
    bool has_failed;
};

static void *room_for(struct work *w, size_t n, size_t item_bytes)
{
    void *room = arena_alloc(&w->map->arena, (n + 1) * item_bytes);

    w->has_failed |= !room;
    return room;
}

/* ---- regions ------------------------------------------------------------------------------- */

static int compare_cuts(const void *a, const void *b)
{
    const struct cut *x = a, *y = b;

    if (x->bucket != y->bucket)
        return x->bucket < y->bucket ? -1 : 1;
    return slice_compare(x->low, y->low);
}

static void add_prefix(struct work *w, uint32_t bucket, struct slice prefix)
{
    struct order_room room;
    struct order_span span = order_span_of(bucket, prefix, (struct order_span){0}, &room);
    struct cut *cuts = array_grow(w->cuts, &w->cap, w->n_cuts + 1, sizeof(*cuts));
    uint8_t *bytes = room_for(w, span.low.len + span.high.len, 1);

    w->cuts = cuts ? cuts : w->cuts;
    w->has_failed |= !cuts;
    if (!cuts || !bytes || order_span_is_empty(span))
        return;
    span.low = slice_keep(&bytes, span.low);
    cuts[w->n_cuts++] = (struct cut){bucket, span.low, slice_keep(&bytes, span.high)};
}

/* True if the keys with this prefix lie side by side. */
static bool is_region(uint32_t bucket, struct slice prefix)
{
    return prefix.len == 0 || bucket_scheme(bucket) == SCHEME_RANGE ||
           (bucket_scheme(bucket) == SCHEME_LIST &&
            !memchr(prefix.data, ORDER_PART_END, prefix.len - 1));
}

/* False: some keys that the user may write in the bucket are left out. */
static bool add_grants(struct work *w, const struct access_user *u, uint32_t bucket)
{
    size_t first = w->n_cuts, n = first;
    bool is_whole = true;

    if (access_has(u, RIGHT_WRITE, bucket, (struct slice){0})) {
        add_prefix(w, bucket, (struct slice){0});
        return true;
    }
    for (const struct wire_role *r = u->roles; r < u->roles + u->n_roles; r++)
        for (const struct wire_grant *g = r->grants; g < r->grants + r->n_grants; g++) {
            if (!(g->rights & RIGHT_WRITE) || (g->bucket && g->bucket != bucket))
                continue;
            if (is_region(bucket, g->prefix))
                add_prefix(w, bucket, g->prefix);
            else
                is_whole = false;
        }
    if (w->n_cuts > first)
        qsort(w->cuts + first, w->n_cuts - first, sizeof(*w->cuts), compare_cuts);
    for (size_t i = first; i < w->n_cuts; i++) /* two are apart, or one lies in the other */
        if (n == first || !slice_begins(w->cuts[i].low, w->cuts[n - 1].low))
            w->cuts[n++] = w->cuts[i];
    w->n_cuts = n;
    return is_whole;
}

bool quota_map_covers(const struct wire_ring *ring, const struct wire_limit *limit, size_t index)
{
    struct bucket b = wire_ring_bucket(ring, index);
    int base = b.is_redis ? buckets_find(ring, limit->bucket) : -1;

    return b.id == limit->bucket ||
           (base >= 0 && database_belongs_to(b, wire_ring_bucket(ring, (size_t)base)));
}

static struct quota_cover cover_of(struct work *w, const struct wire_limit *limit,
                                   const struct access *access)
{
    const struct access_user *u =
        access && !limit->bucket ? access_find_user(access, limit->user) : NULL;
    struct quota_cover cover = {.first = (uint32_t)w->n_cuts};
    uint8_t prefix[LIMIT_FIRST_PART_BYTES + 1];
    size_t len = limit->first_part.len;

    *slice_put(prefix, limit->first_part) = ORDER_PART_END;
    if (len > 0 && !trash_of_bucket(w->ring, limit->bucket))
        add_prefix(w, limit->bucket, slice_of(prefix, len + 1));
    for (size_t i = 0; limit->bucket && len == 0 && i < w->ring->n_buckets; i++)
        if (quota_map_covers(w->ring, limit, i) && !trash_of_bucket(w->ring, w->ring->buckets[i]))
            add_prefix(w, w->ring->buckets[i], (struct slice){0});
    for (size_t i = 0; u && i < w->ring->n_buckets; i++)
        if (!ring_hides(w->map->ring, w->ring->buckets[i]) &&
            !trash_of_bucket(w->ring, w->ring->buckets[i]) &&
            !add_grants(w, u, w->ring->buckets[i]))
            cover.why = WHY_PREFIX;
    cover.n = (uint32_t)w->n_cuts - cover.first;
    return cover;
}

const struct quota_region *quota_map_region(const struct quota_map *m, struct cut cut)
{
    return bsearch(&cut, m->regions, m->n_regions, sizeof(*m->regions), compare_cuts);
}

/* Quotas that cover the same keys share a region. */
static void make_regions(struct work *w)
{
    struct quota_map *m = w->map;

    m->regions = room_for(w, w->n_cuts, sizeof(*m->regions));
    m->covered = room_for(w, w->n_cuts, sizeof(*m->covered));
    if (!m->regions || !m->covered)
        return;
    for (size_t i = 0; i < w->n_cuts; i++)
        m->regions[i] = (struct quota_region){.cut = w->cuts[i]};
    qsort(m->regions, w->n_cuts, sizeof(*m->regions), compare_cuts);
    for (size_t i = 0; i < w->n_cuts; i++)
        if (i == 0 || compare_cuts(&m->regions[i], &m->regions[m->n_regions - 1]) != 0)
            m->regions[m->n_regions++] = m->regions[i];
    for (size_t i = 0; i < w->n_cuts; i++)
        m->covered[i] = (uint32_t)(quota_map_region(m, w->cuts[i]) - m->regions);
}

/* ---- pieces -------------------------------------------------------------------------------- */

struct store_range quota_map_range(const struct quota_map *m, const struct quota_piece *piece,
                                   struct store_bound *low, struct store_bound *high)
{
    const struct wire_row *row = wire_own_row(ring_wire(m->ring), piece->partition);
    struct store_range range = ring_range(m->ring, piece->partition);
    struct cut cut = m->regions[piece->region].cut;

    low->len = store_bound_encode(row->band, cut.bucket, row->area, cut.low, low->bytes).len;
    high->len = store_bound_encode(row->band, cut.bucket, row->area, cut.high, high->bytes).len;
    if (slice_compare(store_bound_slice(low), range.low) < 0)
        store_bound_set(low, range.low);
    if (cut.high.len == 0 || slice_compare(store_bound_slice(high), range.high) > 0)
        store_bound_set(high, range.high);
    range.low = store_bound_slice(low);
    range.high = store_bound_slice(high);
    return range;
}

static uint64_t mix_bytes(uint64_t hash, struct slice bytes)
{
    for (size_t i = 0; i < bytes.len; i++)
        hash = mix_u64(hash + bytes.data[i] + NUMBER_GOLDEN);
    return mix_u64(hash + bytes.len);
}

static void add_piece(struct quota_map *m, uint32_t region, uint32_t partition)
{
    struct quota_piece *piece = &m->pieces[m->n_pieces];
    struct cut cut = m->regions[region].cut;
    struct store_bound low, high;

    *piece = (struct quota_piece){(uint64_t)cut.bucket << 32 | partition, partition, region};
    if (bucket_is_own(cut.bucket)) {
        struct store_range range = quota_map_range(m, piece, &low, &high);

        piece->id = mix_bytes(mix_bytes(mix_bytes(0, cut.low), range.low), range.high);
    }
    m->by_id[m->n_pieces++] = piece;
    m->regions[region].n++;
}

/* The partitions of a region of the shared ring, or the bounds of another: from *ret_first to below
 * the result. */
static size_t places_of(const struct work *w, struct cut cut, size_t *ret_first)
{
    *ret_first = 0;
    return bucket_is_own(cut.bucket) ? key_bounds_find(w->ring, cut, ret_first)
                                     : wire_ring_n_shared(w->ring);
}

static int compare_ids(const void *a, const void *b)
{
    uint64_t x = (*(const struct quota_piece *const *)a)->id;
    uint64_t y = (*(const struct quota_piece *const *)b)->id;

    return (x > y) - (x < y);
}

/* The regions for which there is no room are taken off the list. */
static void make_pieces(struct work *w)
{
    struct quota_map *m = w->map;
    size_t n = 0, at, end;

    for (uint32_t r = 0; r < m->n_regions; r++) {
        end = places_of(w, m->regions[r].cut, &at);
        if (n + end - at > LIMIT_PIECES_MAX)
            m->n_regions = r;
        else
            n += end - at;
    }
    m->pieces = room_for(w, n, sizeof(*m->pieces));
    m->by_id = (const struct quota_piece **)room_for(w, n, sizeof(struct quota_piece *));
    if (!m->pieces || !m->by_id)
        return;
    for (uint32_t r = 0; r < m->n_regions; r++) {
        bool is_own = bucket_is_own(m->regions[r].cut.bucket);

        m->regions[r].first = m->n_pieces;
        m->n_shared_regions += !is_own;
        for (end = places_of(w, m->regions[r].cut, &at); at < end; at++)
            if (!is_own || (w->ring->bounds[at].partition &&
                            !trash_of_row(w->ring, w->ring->bounds[at].partition)))
                add_piece(m, r, is_own ? w->ring->bounds[at].partition : (uint32_t)at);
    }
    qsort((void *)m->by_id, m->n_pieces, sizeof(struct quota_piece *), compare_ids);
}

int quota_map_find(const struct quota_map *m, uint64_t id)
{
    const struct quota_piece sought = {.id = id}, *key = &sought;
    const struct quota_piece *const *found = (const struct quota_piece *const *)bsearch(
        (const void *)&key, (const void *)m->by_id, m->n_pieces, sizeof(key), compare_ids);

    return found ? (int)(*found - m->pieces) : -1;
}

/* ---- the map ------------------------------------------------------------------------------- */

/* A quota's regions ascend, so those without pieces are its last. */
static void cut_cover(const struct quota_map *m, struct quota_cover *cover)
{
    for (; cover->n > 0 && m->covered[cover->first + cover->n - 1] >= m->n_regions; cover->n--)
        cover->why = WHY_TOO_MANY;
}

struct quota_map *quota_map_new(struct ring *ring, const struct access *access)
{
    struct quota_map *m = calloc(1, sizeof(*m));
    struct work w = {.map = m, .ring = ring_wire(ring)};

    if (!m)
        return NULL;
    atomic_init(&m->n_refs, 1);
    m->ring = ring_ref(ring);
    arena_init(&m->arena, MAP_ARENA_BYTES);
    m->covers = room_for(&w, w.ring->n_limits, sizeof(*m->covers));
    for (size_t i = 0; m->covers && i < w.ring->n_limits; i++) {
        m->covers[i] = (struct quota_cover){0};
        if (w.ring->limits[i].quota_bytes)
            m->covers[i] = cover_of(&w, &w.ring->limits[i], access);
    }
    make_regions(&w);
    make_pieces(&w);
    free(w.cuts);
    if (w.has_failed) {
        quota_map_unref(m);
        return NULL;
    }
    for (size_t i = 0; i < w.ring->n_limits; i++)
        cut_cover(m, &m->covers[i]);
    return m;
}

struct quota_map *quota_map_ref(struct quota_map *m)
{
    atomic_fetch_add(&m->n_refs, 1);
    return m;
}

void quota_map_unref(struct quota_map *m)
{
    if (!m || atomic_fetch_sub(&m->n_refs, 1) > 1)
        return;
    ring_unref(m->ring);
    arena_deinit(&m->arena);
    free(m);
}
