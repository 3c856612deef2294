/* barrier: the commit barriers of one worker. See README.md.
 *
 *     LISTS --HOLD--> HOLDS --RELEASE, in time--> RELEASED        any of them --> BROKEN
 *
 * A position counts the bytes of the list, from a random start. So a barrier that a late OPEN has
 * made again after a restart does not pass for the old one.
 */
#include "server/core/barrier/barrier.h"

#include "proto/base/number.h"
#include "proto/order_key.h"
#include "server/core/ring/bucket_cutover.h"
#include "server/core/ring/trash.h"
#include "storage/merge.h"

#include <stdlib.h>

/* Keys that are remembered, so that a hot one is listed once between two passes. */
#define RECENT_CELLS 4096u
/* A pause is over once transactions have run for this part of its length. */
#define REST_PARTS 4u

enum barrier_stage {
    STAGE_LISTS,
    STAGE_HOLDS,
    STAGE_RELEASED,
    STAGE_BROKEN
};

/* In the list, before the bytes of each key. */
struct listed {
    uint32_t bucket;
    uint16_t key_len, sort_len;
};

struct barrier {
    uint64_t id;
    enum barrier_stage stage;
    uint64_t used_ms;
    uint64_t until_ms; /* HOLDS */
    uint64_t epoch;    /* RELEASED: the ring that it has to see before it confirms */
    struct buf list;
    uint64_t first, sent; /* positions: of the list's first byte; up to which it was handed over */
    uint64_t recent[RECENT_CELLS]; /* positions, by the hash of their key */
    uint32_t buckets[LIMIT_BUCKETS_MAX];
    size_t n_buckets, n_nodes;
    struct wire_id nodes[];
};

void barrier_free(struct barrier *b)
{
    if (b)
        buf_deinit(&b->list);
    free(b);
}

static bool holds(const struct worker *w, const struct barrier *b)
{
    return b->stage == STAGE_HOLDS && w->now_ms < b->until_ms;
}

static void end(struct worker *w, struct barrier *b, enum barrier_stage stage)
{
    if (b->stage == STAGE_HOLDS)
        w->barriers->ended_ms = max_u64(w->barriers->ended_ms, min_u64(w->now_ms, b->until_ms));
    b->stage = stage;
    buf_deinit(&b->list);
}

static bool has_bucket(const struct barrier *b, uint32_t bucket)
{
    for (size_t i = 0; i < b->n_buckets; i++)
        if (b->buckets[i] == bucket)
            return true;
    return false;
}

/* ---- the list ------------------------------------------------------------------------------ */

/* False at the end, and where a client's position is not that of a key. */
static bool take_key(struct slice *rest, struct key *ret)
{
    struct listed head;
    struct slice bytes;

    if (!slice_take(rest, sizeof head, &bytes))
        return false;
    memcpy(&head, bytes.data, sizeof head);
    ret->bucket = head.bucket;
    return slice_take(rest, head.key_len, &ret->partition) &&
           slice_take(rest, head.sort_len, &ret->sort) && key_check(ret) == 0;
}

static bool is_unsent(const struct barrier *b, uint64_t position, const struct key *key)
{
    struct slice rest;
    struct key listed;

    if (position < b->sent)
        return false;
    rest = slice_from(buf_slice(&b->list), position - b->first);
    return take_key(&rest, &listed) && listed.bucket == key->bucket &&
           slice_equal(listed.partition, key->partition) && slice_equal(listed.sort, key->sort);
}

static void list_key(struct worker *w, struct barrier *b, const struct key *key)
{
    struct listed head = {key->bucket, (uint16_t)key->partition.len, (uint16_t)key->sort.len};
    uint64_t *cell = &b->recent[merge_key_hash(key) % RECENT_CELLS];

    if (is_unsent(b, *cell, key))
        return;
    *cell = b->first + b->list.len;
    if (b->list.len >= BARRIER_LIST_BYTES || buf_append(&b->list, &head, sizeof head) < 0 ||
        buf_append_slice(&b->list, key->partition) < 0 || buf_append_slice(&b->list, key->sort) < 0)
        end(w, b, STAGE_BROKEN);
}

bool barrier_meet(struct worker *w, const struct key *key)
{
    bool waits = false;

    for (uint32_t i = 0; i < BARRIERS_MAX; i++) {
        struct barrier *b = w->barriers->table[i];

        if (b && b->stage == STAGE_LISTS && has_bucket(b, key->bucket))
            list_key(w, b, key);
        else if (b && holds(w, b) && has_bucket(b, key->bucket))
            waits = true;
    }
    return waits;
}

static int hand_over(struct worker *w, struct barrier *b, uint64_t position,
                     struct wire_barrier_result *ret)
{
    struct blob *room = blob_new(LIMIT_BARRIER_KEYS * sizeof(struct key));
    struct slice rest = {0};
    struct key *keys;

    if (!room)
        return ERR_NO_MEMORY;
    worker_bury(w, room);
    ret->keys = keys = (struct key *)(void *)room->data;
    if (position - b->first > b->list.len / 2) { /* so that a byte is moved once on average */
        buf_consume(&b->list, position - b->first);
        b->first = position;
    }
    ret->end = b->first + b->list.len;
    if (position < ret->end)
        rest = slice_from(buf_slice(&b->list), position - b->first);
    while (rest.len > 0 && ret->n_keys < LIMIT_BARRIER_KEYS)
        if (!take_key(&rest, &keys[ret->n_keys++]))
            return ERR_BAD_REQUEST;
    ret->position = ret->end - rest.len;
    b->sent = max_u64(b->sent, ret->position);
    return 0;
}

/* ---- the members that are left out (B4) ---------------------------------------------------- */

/* True if they could commit a transaction, or decide a ring, by themselves. */
static bool can_be_bypassed(const struct ring *ring, const struct barrier *b)
{
    const struct wire_ring *wire = ring_wire(ring);
    bool is_left_out[LIMIT_MEMBERS_MAX], has_shared = false;
    size_t n_voters = 0;

    memset(is_left_out, true, sizeof is_left_out);
    for (size_t i = 0; i < b->n_nodes; i++) {
        int member = ring_member_of(ring, &b->nodes[i]);

        if (member >= 0)
            is_left_out[member] = false;
    }
    for (size_t i = 0; i < b->n_buckets; i++)
        has_shared |= !bucket_is_own(b->buckets[i]);
    for (uint32_t p = 0; has_shared && p < wire_ring_n_shared(wire); p++)
        if (cutover_has_quorum(wire, p, is_left_out))
            return true;
    for (size_t i = 0; i < wire->n_bounds; i++)
        if (wire->bounds[i].partition &&
            cutover_has_quorum(wire, wire->bounds[i].partition, is_left_out) &&
            has_bucket(b, wire->bounds[i].bucket))
            return true;
    for (size_t i = 0; i < wire->n_voters; i++)
        n_voters += is_left_out[wire->voters[i]];
    return 2 * n_voters > wire->n_voters;
}

/* After a cutover, transactions write a bucket whose keys are not listed. */
static bool is_cut_over(const struct worker *w, const struct ring *held, const struct barrier *b)
{
    for (size_t i = 0; w->has_switch && i < b->n_buckets; i++)
        if (cutover_is_retired(ring_wire(w->ring), b->buckets[i]) &&
            !cutover_is_retired(ring_wire(held), b->buckets[i]))
            return true;
    return false;
}

static bool is_open_at(const struct wire_ring *ring, const struct wire_bound *at)
{
    size_t i = wire_bounds_find(ring->bounds, ring->n_bounds, at->bucket, at->low);

    return i < ring->n_bounds && ring->bounds[i].bucket == at->bucket &&
           ring->bounds[i].partition && !trash_of_row(ring, ring->bounds[i].partition);
}

/* Keys vanish or come back unlisted. A worker may skip the drop's ring, and see only a new area. */
static bool drops_or_opens(const struct wire_ring *ring, const struct wire_ring *held,
                           const struct barrier *b)
{
    for (size_t i = 0; i < ring->n_bounds + held->n_bounds; i++) {
        bool is_new = i < ring->n_bounds;
        const struct wire_bound *at = is_new ? &ring->bounds[i] : &held->bounds[i - ring->n_bounds];
        const struct wire_row *row = is_new ? wire_ring_row(ring, at->partition) : NULL;

        if (((row && max_u64(row->area, row->feed_area) >= held->next_area) ||
             (is_open_at(held, at) && !is_open_at(ring, at))) &&
            has_bucket(b, at->bucket))
            return true;
    }
    return false;
}

void barrier_recv_ring(struct worker *w, const struct ring *held)
{
    for (uint32_t i = 0; i < BARRIERS_MAX; i++) {
        struct barrier *b = w->barriers->table[i];

        if (!b || b->stage == STAGE_BROKEN ||
            (b->stage == STAGE_RELEASED && b->epoch <= ring_epoch(held)))
            continue;
        if (can_be_bypassed(w->ring, b) || is_cut_over(w, held, b) ||
            drops_or_opens(ring_wire(w->ring), ring_wire(held), b))
            end(w, b, STAGE_BROKEN);
    }
}

/* ---- steps --------------------------------------------------------------------------------- */

/* The barrier with the lowest worth gives way to a new one. */
static uint64_t worth_of(const struct barrier *b)
{
    return !b ? 0 : b->used_ms + (b->stage < STAGE_RELEASED ? UINT64_MAX / 2 : 1);
}

static int open_barrier(struct worker *w, const struct wire_barrier_request *req,
                        struct wire_barrier_result *ret)
{
    struct barrier **table = w->barriers->table, **place = table;
    struct barrier *b = calloc(1, sizeof *b + req->nodes.len);

    if (!b)
        return ERR_NO_MEMORY;
    b->id = req->id;
    b->used_ms = w->now_ms;
    b->first = b->sent = ret->position = prng_next(&w->prng) / 2 + 1;
    for (; b->n_buckets < req->n_buckets; b->n_buckets++)
        b->buckets[b->n_buckets] = req->buckets[b->n_buckets];
    b->n_nodes = req->nodes.len / WIRE_ID_BYTES;
    slice_put((uint8_t *)b->nodes, req->nodes);
    if (can_be_bypassed(w->ring, b)) {
        free(b);
        return ERR_NO_QUORUM;
    }
    for (uint32_t i = 1; i < BARRIERS_MAX; i++)
        place = worth_of(table[i]) < worth_of(*place) ? &table[i] : place;
    if (*place)
        end(w, *place, STAGE_BROKEN);
    barrier_free(*place);
    *place = b;
    return 0;
}

static void hold(struct worker *w, struct barrier *b)
{
    struct barriers *all = w->barriers;
    uint64_t end_ms = all->ended_ms;

    for (uint32_t i = 0; i < BARRIERS_MAX; i++)
        if (all->table[i] && all->table[i]->stage == STAGE_HOLDS)
            end_ms = max_u64(end_ms, all->table[i]->until_ms);
    if (w->now_ms >= end_ms + (end_ms - all->pause_ms) / REST_PARTS)
        all->pause_ms = w->now_ms;
    b->stage = STAGE_HOLDS;
    b->until_ms = all->pause_ms + BARRIER_HOLD_MS;
}

static uint64_t voted_epoch(const struct worker *w)
{
    return w->voted_epoch ? atomic_load(w->voted_epoch) : 0;
}

static int release(struct worker *w, struct barrier *b, uint64_t position)
{
    if (b->stage < STAGE_RELEASED) {
        bool is_whole = holds(w, b) && position == b->first + b->list.len;

        end(w, b, is_whole ? STAGE_RELEASED : STAGE_BROKEN);
        b->epoch = voted_epoch(w);
    }
    if (b->stage == STAGE_BROKEN)
        return ERR_TOO_OLD;
    return b->epoch > ring_epoch(w->ring) ? ERR_NOT_YET : 0;
}

int barrier_step(struct worker *w, const struct wire_barrier_request *req,
                 struct wire_barrier_result *ret)
{
    struct barrier *b = NULL;

    *ret = (struct wire_barrier_result){.n_workers = w->n_workers};
    if (req->step == BARRIER_LOOK)
        return 0;
    for (uint32_t i = 0; i < BARRIERS_MAX; i++)
        if (w->barriers->table[i] && w->barriers->table[i]->id == req->id)
            b = w->barriers->table[i];
    if (!b)
        return req->step == BARRIER_OPEN ? open_barrier(w, req, ret) : ERR_TOO_OLD;
    b->used_ms = w->now_ms;
    ret->position = b->first;
    if (req->step == BARRIER_OPEN)
        return 0;
    if (req->step == BARRIER_RELEASE)
        return release(w, b, req->position);
    if (req->position < b->first || req->position > b->sent)
        return ERR_TOO_OLD;
    if (req->step == BARRIER_HOLD && b->stage == STAGE_LISTS)
        hold(w, b);
    if (req->step == BARRIER_READ && b->stage == STAGE_LISTS &&
        voted_epoch(w) > ring_epoch(w->ring))
        return ERR_NOT_YET; /* an empty list confirms too (B4) */
    return b->stage == STAGE_LISTS || holds(w, b) ? hand_over(w, b, req->position, ret)
                                                  : ERR_TOO_OLD;
}
