/* strong: the cluster and the keys of a run with a strong bucket, and its end. See strong.h.
 *
 *   each key is read through each node
 *   each key is deleted                  with purges: soon no disk has a record of it
 *   with --partitions, one is cut        a put from before the delete is not done by its repeat
 *   each key is written and read again   under versions above the purged ones
 */
#include "tests/sim/txn.h"

#include "proto/level.h"
#include "server/core/ring/buckets.h"
#include "tests/sim/feed.h"
#include "tests/sim/queries.h"

#include <stdio.h>
#include <stdlib.h>

/* One seed in this many has no fault. */
#define CALM_SEEDS 10u
/* One seed in this many has crowds. */
#define CROWDED_SEEDS 3u
/* One seed of --txn in this many is a duel. */
#define DUEL_SEEDS 4u
#define BUCKET_TTL_MS 1500u
/* Time in which rounds remove the tombstones, when nothing goes wrong. */
#define PURGED_US (20 * SECOND)

void *strong_grow(void *list, size_t n, size_t *cap, size_t size)
{
    if (n < *cap)
        return list;
    *cap = *cap ? *cap * 2 : 256;
    list = realloc(list, *cap * size);
    if (!list)
        abort();
    return list;
}

uint32_t strong_least_majority(const struct world *w)
{
    struct ring_entry first;

    if (w->parts)
        return parts_least_strong(w) / 2 + 1;
    ring_lookup(w->rings[0], 0, &first);
    return first.n_counted / 2 + 1;
}

uint64_t strong_now_us(const struct world *w)
{
    return WALL_BASE_MS * MS + w->now_us;
}

/* ---- keys -------------------------------------------------------------------------------- */

uint32_t strong_first_key(const struct world *w)
{
    return w->n_keys - w->n_strong_keys;
}

bool strong_has(const struct world *w, uint32_t key)
{
    return w->strong && key >= strong_first_key(w);
}

struct strong_past *strong_past_of(const struct world *w, uint32_t key)
{
    return &w->strong->keys[key - strong_first_key(w)];
}

static struct key key_of(const struct world *w, const struct strong_past *k)
{
    return (struct key){
        .bucket = parts_bucket(w, k->bucket), .partition = slice_str(k->name), .sort = k->sort};
}

struct key strong_key(const struct world *w, uint32_t key)
{
    return key_of(w, strong_past_of(w, key));
}

int strong_key_index(const struct world *w, const struct key *key)
{
    for (uint32_t i = strong_first_key(w); i < w->n_keys; i++) {
        struct key k = strong_key(w, i);

        if (k.bucket == key->bucket && slice_compare(k.partition, key->partition) == 0 &&
            slice_compare(k.sort, key->sort) == 0)
            return (int)i;
    }
    return -1;
}

/* Searches a partition key that begins with the letter and lies in the partition. */
static void place(const struct world *w, struct strong_past *k, char letter, uint32_t partition)
{
    for (uint32_t n = 0;; n++) {
        struct key key;

        snprintf(k->name, sizeof(k->name), "%c%u", letter, n);
        key = key_of(w, k);
        if (ring_partition(w->rings[0], ring_token(w->rings[0], &key)) == partition)
            return;
    }
}

/* ---- the beginning ----------------------------------------------------------------------- */

void strong_choose(struct world *w)
{
    if (!w->options.strong)
        return;
    w->options.expiry |= w->options.seed % 4 == 0;
    w->options.purge |= w->options.seed % 4 == 1;
    w->is_calm = !w->options.copies && w->options.seed % CALM_SEEDS == CALM_SEEDS / 2;
    w->is_duel = w->options.txn && !w->is_calm && w->options.seed % DUEL_SEEDS == DUEL_SEEDS - 1;
    w->is_dense = sim_chance(w, 600) && !w->is_duel;
    w->strong = calloc(1, sizeof(*w->strong));
    w->txn = w->options.txn ? calloc(1, sizeof(*w->txn)) : NULL;
    if (!w->strong || (w->options.txn && !w->txn))
        abort();
}

void strong_draw_cluster(struct world *w)
{
    static const uint32_t replicas[] = {1, 2, 3, 3, 3, 3, 3, 3, 4, 5, 5, 5};

    if (!w->strong)
        return;
    w->n_clients = 1;
    w->n_keys = w->txn ? 1 : w->n_keys > 2 ? 2 : w->n_keys;
    if (w->options.n_nodes)
        return;
    w->replicas = replicas[sim_below(w, sizeof(replicas) / sizeof(replicas[0]))];
    w->n_nodes = w->replicas + w->moves + (uint32_t)sim_below(w, 2);
}

void strong_add_bucket(struct world *w, struct wire_ring *first, struct arena *arena)
{
    struct wire_bucket_request order = {
        .order = BUCKET_CREATE, .bucket = {.name = slice_str("strong"), .kind = BUCKET_STRONG}};
    uint32_t id;

    if (!w->strong)
        return;
    order.bucket.ttl_ms = w->strong->bucket_ttl_ms = sim_chance(w, 100) ? BUCKET_TTL_MS : 0;
    first->level = w->txn ? LEVEL_TXN : LEVEL_STRONG;
    if (w->parts)
        return;
    if (w->txn && w->options.seed % 2)
        first->level = LEVEL_FORWARDED_TXN;
    if (buckets_change(first, &order, arena, &id) < 0 || id != SIM_BUCKET_STRONG)
        abort();
}

/* Three keys share a partition key. The last key may lie in a second partition. */
void strong_draw_keys(struct world *w)
{
    static const char letters[STRONG_KEYS_MAX] = {'a', 'a', 'b', 'a', 'c'};
    static const char *const sorts[STRONG_KEYS_MAX] = {"", "m", "", "z", ""};
    struct strong_run *s = w->strong;
    uint32_t n;

    if (!s)
        return;
    n = w->storm ? 1 : 1 + (uint32_t)sim_below(w, w->is_dense ? 3 : STRONG_KEYS_MAX);
    if (w->txn)
        n = txn_draw_keys(w);
    for (uint32_t i = 0; i < n && !w->txn; i++) {
        s->keys[i].bucket = SIM_BUCKET_STRONG;
        s->keys[i].sort = slice_str(sorts[i]);
        if (w->parts)
            snprintf(s->keys[i].name, STRONG_NAME_BYTES, "%c:s", "agn"[letters[i] - 'a']);
        else
            place(w, &s->keys[i], letters[i],
                  check_partition(w, letters[i] == 'c' ? w->n_keys - 1 : 0));
    }
    w->n_keys += n;
    w->n_strong_keys = n;
    s->n_open_max = w->storm || w->is_dense ? 16 : 1 + (uint32_t)sim_below(w, 10);
    s->pause_us = (w->storm || w->is_dense ? 60 : sim_chance(w, 500) ? 150 : 600) * MS;
    /* Among few writes, a minority's record or an expired value lasts until it is read twice. */
    s->reading = sim_chance(w, 450) ? 800 : 0;
    s->timed = w->options.expiry || sim_chance(w, 300) ? 300 + s->reading / 2 : 0;
    s->hasty = !w->is_calm && sim_chance(w, 600) ? 100 : 0;
    sim_push(w, w->is_calm ? SIM_STARTED_US : SECOND, (struct item){.type = ITEM_TASK});
    s->is_crowded = w->options.seed % CROWDED_SEEDS == 2;
    strong_ambush_init(w);
    strong_batches_init(w);
    strong_patches_init(w);
    if (w->txn)
        txn_init(w);
}

uint64_t strong_ttl_ms(const struct world *w)
{
    return w->strong->bucket_ttl_ms;
}

void strong_free(struct world *w)
{
    if (!w->strong)
        return;
    for (uint32_t i = 0; i < STRONG_KEYS_MAX; i++) {
        free(w->strong->keys[i].history.ops);
        free(w->strong->keys[i].history.writes);
    }
    for (size_t i = 0; i < w->strong->n_tasks; i++)
        free(w->strong->tasks[i].txn);
    if (w->txn) {
        free(w->txn->history.ops);
        free(w->txn->history.writes);
    }
    free(w->txn);
    free(w->strong->tasks);
    free(w->strong->reigns);
    free(w->strong);
}

/* ---- the end ----------------------------------------------------------------------------- */

static void await_tasks(struct world *w)
{
    uint64_t limit_us = w->now_us + 10 * SECOND;

    while (!w->failed && w->strong->n_open > 0 && w->now_us < limit_us)
        sim_run_for(w, 50 * MS);
    if (w->strong->n_open > 0)
        sim_fail(w, "%u tasks do not end although everything is healed", w->strong->n_open);
}

static void demand_of_all(struct world *w, enum wire_op op)
{
    const struct ring *ring = rings_newest(w);
    uint32_t n_members = (uint32_t)ring_wire(ring)->n_members;

    for (uint32_t key = strong_first_key(w); key < w->n_keys; key++)
        for (uint32_t m = 0; m < n_members; m++)
            if ((op == OP_GET || m == key % n_members) && !expiry_is_dropped(w, key))
                strong_demand(w, op, key, ring_member_node(ring, m));
    await_tasks(w);
}

/* A key whose record should have been purged by now, or -1. A damaged record stops the rounds of
 * its partition, and a stamp from a clock that was ahead lies above every floor. */
static int unpurged_key(const struct world *w)
{
    for (uint32_t key = strong_first_key(w); key < w->n_keys; key++)
        for (uint32_t i = 0; i < w->n_nodes && !rings_has_rot(w, check_partition(w, key)); i++) {
            struct state state = disk_stored(w, &w->nodes[i], key);

            if (w->nodes[i].alive && !expiry_is_dropped(w, key) && state.kind != STATE_NONE &&
                feed_keeps_ms(w, key) < FEED_LONG_MS &&
                !queries_crowd(w, check_partition(w, key)) &&
                version_wall_ms(state_stamp(&state)) < verdict_true_ms(w) + 5000)
                return (int)key;
        }
    return -1;
}

static void await_purge(struct world *w)
{
    uint64_t limit_us =
        w->now_us + PURGED_US + (w->feed ? FEED_STEPS_MS(w->feed->keep_ms) * MS : 0);

    while (!w->failed && unpurged_key(w) >= 0 && w->now_us < limit_us)
        sim_run_for(w, 200 * MS);
    if (unpurged_key(w) >= 0)
        sim_fail(w, "the tombstone of key %d is not purged", unpurged_key(w));
    w->stats.covers[COVER_STRONG_PURGED]++;
}

/* No slot has a record or a closed floor that tells of the put. */
static void repeat_over_cut(struct world *w, uint32_t key)
{
    uint64_t name = strong_put_unanswered(w, key, ring_member_node(rings_newest(w), 0));

    await_tasks(w);
    demand_of_all(w, OP_DELETE);
    await_purge(w);
    (void)parts_cut_at(w, key);
    sim_run_for(w, 2 * SIM_SPREAD_US);
    strong_repeat(w, name);
    await_tasks(w);
}

void strong_finish(struct world *w)
{
    if (!w->strong || w->failed)
        return;
    if (w->txn) {
        await_tasks(w);
        demand_of_all(w, OP_SCAN);
        txn_await_tidy(w);
    }
    demand_of_all(w, OP_GET);
    if (w->parts && w->purge_age_ms) {
        repeat_over_cut(w, strong_first_key(w));
    } else {
        demand_of_all(w, OP_DELETE);
        if (w->purge_age_ms)
            await_purge(w);
    }
    demand_of_all(w, OP_PUT);
    demand_of_all(w, OP_GET);
}
