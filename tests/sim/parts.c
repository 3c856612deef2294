/* parts: where the keys of a run with --partitions lie, and their eras. See parts.h. */
#include "tests/sim/parts.h"

#include "tests/sim/edits.h"

#include <stdlib.h>

/* ---- the beginning ----------------------------------------------------------------------- */

void parts_choose(struct world *w)
{
    if (!w->options.partitions)
        return;
    w->options.moves |= w->options.seed % 5 != 0;
    w->options.timelines |= w->options.majority && (w->options.feed || w->options.queries);
    w->parts = calloc(1, sizeof(*w->parts));
    if (!w->parts)
        abort();
}

uint32_t parts_bucket(const struct world *w, uint32_t bucket)
{
    return w->parts && bucket != BUCKET_DEFAULT ? w->parts->buckets[bucket] : bucket;
}

static struct ring_place place_of(const struct world *w, uint32_t key)
{
    char text[16];
    struct key k = client_key(w, key, text);

    return ring_locate(rings_newest(w), &k);
}

/* A bit for each node that holds a slot of the partition, or is being given one. */
static uint32_t nodes_of(const struct world *w, uint32_t partition)
{
    uint32_t nodes = 0;

    for (uint32_t i = 0; i < w->n_nodes; i++)
        nodes |= (uint32_t)(ring_home(rings_newest(w), partition, i).stay != STAY_NONE) << i;
    return nodes;
}

static void note_row(struct world *w, uint32_t key)
{
    struct parts *all = w->parts;
    struct ring_entry e;

    all->homes[key].holders |= nodes_of(w, all->homes[key].partition);
    ring_lookup(rings_newest(w), all->homes[key].partition, &e);
    if (strong_has(w, key) && e.n_counted < all->least_strong)
        all->least_strong = e.n_counted;
}

void parts_init(struct world *w)
{
    struct parts *all = w->parts;

    if (!all)
        return;
    all->least_strong = LIMIT_SLOTS_MAX;
    for (uint32_t key = 0; key < w->n_keys; key++) {
        struct ring_place place = place_of(w, key);
        bool is_closed = place.partition == RING_CLOSED;

        all->homes[key] = (struct home){.era = is_closed,
                                        .partition = is_closed ? 0 : place.partition,
                                        .n_tokens = 1,
                                        .tokens = {place.token},
                                        .partitions = {place.partition}};
        if (!is_closed)
            note_row(w, key);
    }
    all->n_homes = w->n_keys;
    if (w->options.week) /* its steward is the real one, and it has no operator */
        return;
    all->pause_us = (sim_chance(w, 500) ? 1 : 4) * SECOND;
    all->pause_us /= w->options.homes ? 2 : 1;
    all->dropping = w->is_calm || w->options.trash || sim_chance(w, 250)
                        ? 0
                        : 100 + (uint32_t)sim_below(w, 400);
    all->leaves_closed = sim_chance(w, 400);
    sim_push(w, SECOND + sim_below(w, SECOND), (struct item){.type = ITEM_OPERATOR});
    sim_push(w, SECOND, (struct item){.type = ITEM_REACH});
    if (!(w->options.homes && w->is_duel)) /* there a node with an old ring is to go on leading */
        parts_cuts_init(w);
}

/* ---- keys -------------------------------------------------------------------------------- */

bool parts_has(const struct world *w, uint32_t key)
{
    return bucket_is_own(expiry_bucket(w, key));
}

uint32_t parts_partition(const struct world *w, uint32_t key)
{
    return w->parts->homes[key].partition;
}

uint32_t parts_some_key(struct world *w)
{
    uint32_t n = w->strong && sim_chance(w, 700) ? w->n_strong_keys : w->n_keys;

    return w->n_keys - 1 - (uint32_t)sim_below(w, n);
}

int parts_bound_of(const struct world *w, uint32_t key)
{
    const struct wire_ring *ring = ring_wire(rings_newest(w));
    uint8_t bytes[ORDER_KEY_BYTES];
    char text[16];
    struct key k = client_key(w, key, text);

    if (!parts_has(w, key) || expiry_is_dropped(w, key))
        return -1;
    return (int)wire_bounds_find(ring->bounds, ring->n_bounds, k.bucket,
                                 order_key(k.bucket, k.partition, parts_token(w, key), bytes));
}

uint32_t parts_partition_in(const struct world *w, const struct ring *ring, uint32_t key)
{
    return w->parts->homes[key].partitions[ring_epoch(ring) - ring_epoch(w->rings[0])];
}

const struct ring *parts_ring_of(const struct world *w, const struct wire_replica *slot)
{
    uint32_t i = w->n_rings - 1;

    while (i > 0 && slot->partition < ring_wire(w->rings[i - 1])->n_partitions &&
           ring_wire(w->rings[i])->fence[slot->partition] > slot->fence)
        i--;
    return w->rings[i];
}

uint64_t parts_token(const struct world *w, uint32_t key)
{
    const struct home *home = &w->parts->homes[key];

    return home->tokens[home->n_tokens - 1];
}

uint32_t parts_era(const struct world *w, uint32_t key)
{
    return w->parts ? w->parts->homes[key].era : 0;
}

bool parts_is_closed(const struct world *w, uint32_t key)
{
    return parts_era(w, key) % 2 == 1;
}

uint32_t parts_least_strong(const struct world *w)
{
    return w->parts->least_strong;
}

/* A node that was removed is not asked whether it knows of an open. */
bool parts_is_void(const struct world *w, uint32_t key, uint32_t era, uint32_t node)
{
    return era % 2 == 1 || era != parts_era(w, key) ||
           (era > 0 && !members_has(w, w->n_rings - 1, &w->nodes[node]));
}

/* ---- rings ------------------------------------------------------------------------------- */

static void begin_anew(struct world *w, uint32_t key, uint64_t token)
{
    struct home *home = &w->parts->homes[key];

    if (home->n_tokens == PARTS_AREAS_MAX) {
        sim_fail(w, "there is no room for more areas of key %u", key);
        return;
    }
    sim_trace(w, "key %u begins anew, in partition %u", key, home->partition);
    w->stats.covers[COVER_KEY_OPENED]++;
    strong_forget(w, key);
    scans_forget(w, key);
    check_forget(w, key);
    for (uint32_t i = 0; i < w->n_nodes; i++)
        disk_forget(&w->nodes[i], key);
    home->tokens[home->n_tokens++] = token;
    home->closed = (struct purge_floor){0};
    home->era++;
}

static bool has_area(const struct world *w, uint32_t area)
{
    const struct wire_ring *ring = ring_wire(rings_newest(w));

    for (size_t i = 0; i < ring->n_rows; i++)
        if (ring->rows[i].area == area)
            return true;
    return false;
}

/* A merge may give the key's nodes other slot numbers. */
static void renumber(struct world *w, uint32_t key, uint32_t from, uint32_t to)
{
    const struct ring *before = w->rings[w->n_rings - 2];
    struct former was[LIMIT_SLOTS_MAX];
    struct ring_entry e;

    if (ring_row(before, from)->cut_epoch == ring_row(rings_newest(w), to)->cut_epoch)
        return;
    memcpy(was, w->formers[key], sizeof(was));
    ring_lookup(before, from, &e);
    for (uint32_t s = 0; s < e.n_slots; s++) {
        struct ring_home home = ring_home(rings_newest(w), to, e.slots[s].node);

        if (home.stay == STAY_NONE && ring_move(before, from)) /* which ends with this ring */
            home = ring_home(rings_newest(w), to, ring_move(before, from)->node);
        if (e.slots[s].state != SLOT_NONE && home.stay != STAY_NONE)
            w->formers[key][home.slot] = was[s];
    }
}

static void follow(struct world *w, uint32_t key)
{
    struct home *home = &w->parts->homes[key];
    struct ring_place place = place_of(w, key);

    home->partitions[w->n_rings - 1] = place.partition;
    if (place.partition == RING_CLOSED) {
        if (!parts_is_closed(w, key)) {
            sim_trace(w, "key %u is dropped", key);
            w->stats.covers[COVER_KEY_DROPPED]++;
            w->stats.covers[COVER_HALF_DROPPED] += has_area(w, order_area(parts_token(w, key)));
            home->era++;
        }
        home->partition = 0;
        return;
    }
    if (parts_has(w, key) && !parts_is_closed(w, key))
        renumber(w, key, home->partition, place.partition);
    if (home->partition != place.partition)
        sim_trace(w, "key %u lies in partition %u", key, place.partition);
    home->partition = place.partition;
    if (parts_is_closed(w, key) && !ring_row(rings_newest(w), place.partition)->waits_for) {
        begin_anew(w, key, place.token);
        home->holders = 0;
    }
    if (!parts_is_closed(w, key))
        note_row(w, key);
}

void parts_decided(struct world *w)
{
    if (!w->parts || w->parts->n_homes == 0)
        return;
    parts_check_ring(w);
    parts_count_cuts(w);
    for (uint32_t key = 0; key < w->n_keys; key++)
        follow(w, key);
    majority_decided(w);
    trash_decided(w);
}

bool parts_have_room(const struct world *w, const struct wire_member *members, size_t n)
{
    const struct wire_ring *ring = ring_wire(rings_newest(w));

    for (uint32_t p = 0; w->parts && p < ring->n_partitions; p++) {
        uint32_t n_fit = 0;

        for (size_t i = 0; i < n; i++)
            n_fit += members[i].weight > 0 && edits_allow(ring, p, &members[i]);
        if (n_fit < wire_ring_replicas(ring, p))
            return false;
    }
    return true;
}
