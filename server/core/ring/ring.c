/* ring: an immutable placement, copied once and looked up millions of times.
 *
 * ring_new takes a ring from a peer, a disk or ring_form, and trusts none of it (ring_check.h).
 *
 * One allocation holds everything:
 *
 *   struct ring | entries packed for ring_lookup | the generated copy of ring_wire | store keys
 *
 * The wire form has flat arrays, and is kept because clients and peers ask for it. A lookup reads
 * the packed entries, in which the slots of a partition are adjacent and already carry the node
 * handle. A request thus touches one or two cache lines and searches nothing.
 *
 * The reference count is atomic, and nothing else ever changes: all threads may share a ring.
 */
#include "server/core/ring/ring.h"

#include "proto/level.h"
#include "proto/wire/wire_copy.h"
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

static size_t count_moves(const struct wire_ring *w)
{
    size_t n = 0;

    for (size_t i = 0; i < w->n_steps; i++)
        n += w->steps[i].kind == STEP_MOVE && w->steps[i].incarnation != 0;
    return n;
}

/* One walk of deep_copy.h: room for the derived tables, and the copy of the wire struct. Returns
 * the room for the rows' store keys. A row has two, and a bound stands in two of them. */
static uint8_t *lay_out(struct deep_copy *c, struct ring *ring)
{
    const struct wire_ring *w = &ring->wire;
    size_t key_bytes = w->n_rows * 2 * (size_t)STORE_AREA_BYTES;

    ring->slots = deep_copy_room(c, sizeof(*ring->slots) * w->n_partitions * w->n_slots);
    ring->heads = deep_copy_room(c, sizeof(*ring->heads) * w->n_partitions);
    ring->nodes = deep_copy_room(c, sizeof(*ring->nodes) * w->n_members);
    ring->by_id = deep_copy_room(c, sizeof(const struct wire_member *) * w->n_members);
    ring->moves = deep_copy_room(c, sizeof(*ring->moves) * count_moves(w));
    ring->own = deep_copy_room(c, sizeof(*ring->own) * w->n_rows);
    wire_ring_copy_fields(c, &ring->wire);
    for (size_t i = 0; i < w->n_bounds; i++)
        key_bytes += 2 * w->bounds[i].low.len;
    return deep_copy_room(c, key_bytes);
}

static struct slice keep_store_key(uint8_t **text, uint32_t band, uint32_t bucket, uint32_t area,
                                   struct slice order_key)
{
    struct slice key = store_bound_encode(band, bucket, area, order_key, *text);

    *text += key.len;
    return key;
}

static void index_rows(struct ring *ring, uint8_t *text)
{
    const struct wire_ring *w = &ring->wire;

    for (size_t i = 0; i < w->n_rows; i++) {
        uint64_t last = order_band_last(w->rows[i].band);

        ring->own[i] = (struct ring_own){.range = {last, last}};
        if (w->rows[i].area == 0)
            ring->own[i].range.low = ring->own[i].range.high =
                keep_store_key(&text, w->rows[i].band, BUCKET_OWN, 0, (struct slice){0});
    }
    for (size_t i = 0; i < w->n_bounds; i++) {
        struct slice high = wire_bounds_high(w->bounds, w->n_bounds, i);
        const struct wire_bound *b = &w->bounds[i];
        const struct wire_row *row;
        struct ring_own *own;

        if (b->partition == 0)
            continue;
        row = wire_own_row(w, b->partition);
        own = &ring->own[b->partition - ring->n_shared];
        own->bound = b;
        own->range.low = keep_store_key(&text, row->band, b->bucket, row->area, b->low);
        own->range.high = keep_store_key(&text, row->band, b->bucket, row->area + !high.len, high);
    }
}

/* Allocates the ring and copies the wire struct with all its arrays. The caller has checked the
 * counts. No slice or list of the copy is NULL, so that memcpy and bsearch accept an empty one. */
static struct ring *ring_copy(const struct wire_ring *w)
{
    struct ring first = {.refs = 1, .wire = *w, .n_shared = wire_ring_n_shared(w)}, *ring;
    struct deep_copy c = {.len = sizeof(first)};

    lay_out(&c, &first);
    ring = malloc(c.len);
    if (!ring)
        return NULL;
    *ring = first;
    c = (struct deep_copy){.at = (uint8_t *)ring, .len = sizeof(first), .empty = ring};
    index_rows(ring, lay_out(&c, ring));
    ring->wire.level = w->level ? w->level : LEVEL_FIRST;
    for (size_t i = 0; w->definitions && i < w->n_buckets; i++)
        ring->has_hidden |= w->definitions[i].base != 0;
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

const struct ring_slot *ring_slots(const struct ring *ring, uint32_t partition)
{
    return &ring->slots[(size_t)partition * ring->wire.n_slots];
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
    const struct ring_move *move;

    for (uint32_t s = 0; s < ring->wire.n_slots; s++)
        if (slots[s].state != SLOT_NONE && slots[s].node == node)
            return (struct ring_home){.stay = ring_slot_fills(&slots[s]) ? STAY_JOINS : STAY_READY,
                                      .slot = s,
                                      .incarnation = slots[s].incarnation};
    move = ring_move(ring, partition);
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
