/* expiry: records that expire and buckets that are dropped (sim --expiry), and what must hold of
 * them beside all that check.c lists. To check.c an expired record is a write like any other, so
 * "fresh" and "linear" say that no older value comes back from behind it.
 *
 *   moment     a put is stored with the moment that its call or its bucket asks for, or with none
 *   judged     a read shows a record until its moment and not after it, by the time that its node
 *              was last told to be right; a node that was never told does not show it at all
 *   kept       no floor's moment lies in the true future: no live value is destroyed
 *   gone       after some quiet seconds no disk holds an expired record, or one of a dropped bucket
 *   away       while a node is away, the others drop expired values; its full disk then takes the
 *              hollow records, and all of them go
 */
#include "tests/sim/feed.h"
#include "tests/sim/queries.h"

#include "proto/level.h"
#include "server/core/ring/buckets.h"

#include <stdlib.h>

#define LONG_TTL_MS 3600000u

/* Drift between a verdict and a read, and the grain of clocks. */
#define JUDGED_SLACK_MS 100u
/* By which a clock may be ahead before a verdict says so: the guard, and two steps below it. */
#define AHEAD_SLACK_MS (3u * LIMIT_CLOCK_AHEAD_MS)
/* Time in which rounds remove what has expired, when nothing goes wrong. */
#define GONE_MS 6000u

/* ---- buckets ----------------------------------------------------------------------------- */

uint32_t expiry_bucket(const struct world *w, uint32_t key)
{
    static const uint32_t buckets[] = {BUCKET_DEFAULT, SIM_BUCKET_DOOMED, SIM_BUCKET_SESSIONS,
                                       BUCKET_DEFAULT};
    uint32_t bucket = w->options.expiry ? buckets[key % 4] : BUCKET_DEFAULT;

    if (w->options.week)
        return parts_bucket(w, SIM_BUCKET_PLAIN);
    if (w->scans)
        return scans_key(w, key).bucket;
    if (strong_has(w, key))
        return strong_key(w, key).bucket;
    if (w->parts && bucket == BUCKET_DEFAULT && key != 3)
        bucket = key == 5 ? SIM_BUCKET_DOOMED : SIM_BUCKET_PLAIN;
    return parts_bucket(w, bucket);
}

bool expiry_is_dropped(const struct world *w, uint32_t key)
{
    return w->has_dropped && expiry_bucket(w, key) == parts_bucket(w, SIM_BUCKET_DOOMED);
}

void expiry_init(struct world *w, struct wire_ring *first, struct arena *arena)
{
    enum bucket_kind kind = w->txn ? BUCKET_STRONG : BUCKET_LWW;
    const struct wire_bucket_request orders[] = {
        {BUCKET_CREATE, {.name = slice_str("doomed"), .kind = kind}},
        {BUCKET_CREATE,
         {.name = slice_str("sessions"), .kind = kind, .ttl_ms = w->txn ? 0 : SIM_SESSION_TTL_MS}}};
    uint32_t id;

    if (!w->options.expiry && !w->options.scans && !w->options.strong)
        return;
    first->level = w->txn ? LEVEL_TXN : LEVEL_BUCKETS;
    for (size_t i = 0; i < 2 && !w->parts; i++)
        if (buckets_change(first, &orders[i], arena, &id) < 0)
            abort();
    if (w->options.expiry && sim_chance(w, 500))
        sim_push(w, 2 * SECOND + sim_below(w, 3 * SECOND), (struct item){.type = ITEM_DROP});
}

void expiry_drop(struct world *w)
{
    sim_trace(w, "bucket %u is dropped", SIM_BUCKET_DOOMED);
    w->has_dropped = true;
    w->stats.covers[COVER_BUCKET_DROPPED]++;
    rings_change_bucket(w, &(struct wire_bucket_request){.order = BUCKET_DROP,
                                                         .bucket = {.name = slice_str("doomed")}});
}

/* ---- moments ----------------------------------------------------------------------------- */

struct wire_life expiry_draw_life(struct world *w)
{
    uint64_t r = w->options.expiry ? sim_below(w, 100) : 0;

    if (r < 25)
        return (struct wire_life){0};
    if (r < 30)
        return (struct wire_life){.forever = true};
    if (r < 45)
        return (struct wire_life){.ttl_ms = LONG_TTL_MS};
    if (r < 65) /* as an import does; half of them have passed */
        return (struct wire_life){.expires_ms = verdict_true_ms(w) - 3000 + sim_below(w, 6000)};
    return (struct wire_life){.ttl_ms = 1 + sim_delay(w, 3000)};
}

static uint64_t ttl_of(const struct world *w, const struct call *c)
{
    if (wire_life_is_set(&c->life))
        return c->life.ttl_ms;
    return expiry_bucket(w, c->key) == parts_bucket(w, SIM_BUCKET_SESSIONS) ? SIM_SESSION_TTL_MS
                                                                            : 0;
}

void expiry_check_stored(struct world *w, const struct call *c, const struct state *state)
{
    uint64_t ttl_ms = ttl_of(w, c), from_ms = WALL_BASE_MS + c->start_us / MS + ttl_ms;
    bool is_exact = !w->enabled[FAULT_BAD_CLOCK] && !w->stats.covers[COVER_MISLED];

    if (ttl_ms == 0 ? state->expires_ms == c->life.expires_ms
        : is_exact  ? state->expires_ms + LIMIT_CLOCK_AHEAD_MS >= from_ms &&
                         state->expires_ms <= verdict_true_ms(w) + ttl_ms + LIMIT_CLOCK_AHEAD_MS
                   : state->expires_ms != 0)
        return;
    sim_fail(w, "a put of key %u is stored with a moment that it did not ask for", c->key);
}

void expiry_check_purge(struct world *w, const struct node *n, const struct store_purge *what)
{
    struct purge_floor floor = purge_floor_max(what->opened, what->closed);

    if (floor.expiry_ms > w->history.expired_ms)
        w->history.expired_ms = floor.expiry_ms;
    if (w->options.expiry && floor.expiry_ms > verdict_true_ms(w) + AHEAD_SLACK_MS)
        sim_fail(w, "%s destroys values that have %llu ms to live", n->name,
                 (unsigned long long)(floor.expiry_ms - verdict_true_ms(w)));
}

/* ---- reads ------------------------------------------------------------------------------- */

static void check_shown(struct world *w, const struct node *n, const struct call *c,
                        uint64_t expires_ms)
{
    if (!expires_ms)
        return;
    w->stats.covers[COVER_EXPIRING]++;
    w->stats.covers[COVER_JUDGED_OFF] += llabs(n->skew_ms) > 2 * LIMIT_CLOCK_AHEAD_MS;
    if (!c->judged_ms)
        sim_fail(w, "%s judges expiry by a clock that nobody has confirmed", n->name);
    else if (!expiry_may_be_live(c->judged_ms, expires_ms))
        sim_fail(w, "%s shows a value that expired %llu ms ago", n->name,
                 (unsigned long long)(c->judged_ms - expires_ms));
}

/* By the node's time, or by a floor. */
bool expiry_may_have_expired(const struct world *w, uint64_t judged_ms, uint64_t expires_ms)
{
    return expires_ms &&
           (expires_ms <= judged_ms + JUDGED_SLACK_MS || expires_ms <= w->history.expired_ms);
}

bool expiry_may_be_live(uint64_t judged_ms, uint64_t expires_ms)
{
    return !expires_ms || expires_ms + JUDGED_SLACK_MS >= judged_ms;
}

void expiry_check_reply(struct world *w, const struct node *n, uint32_t worker, uint64_t id,
                        uint32_t n_needed, const struct wire_response *res)
{
    struct call *c = &w->history.calls[id];
    const struct written *x = c->op == OP_GET ? check_written(w, res->u.get.version, c->key) : NULL;

    if (!w->options.expiry)
        return;
    if (!verdict_time_ms(w, n, worker, n_needed == 1, &c->judged_ms))
        c->judged_ms = 0;
    for (size_t i = 0; c->op == OP_SCAN && i < res->u.scan.n_records; i++)
        check_shown(w, n, c, res->u.scan.records[i].state.expires_ms);
    if (!x || !x->expires_ms)
        return;
    if (res->u.get.found && res->u.get.expires_ms != x->expires_ms)
        sim_fail(w, "%s tells another moment than the value has", n->name);
    else if (res->u.get.found)
        check_shown(w, n, c, x->expires_ms);
    else if (expiry_may_have_expired(w, c->judged_ms, x->expires_ms))
        w->stats.covers[COVER_EXPIRED]++;
    else
        sim_fail(w, "%s says to call %llu that a live value has expired", n->name,
                 (unsigned long long)id);
}

bool expiry_explains_absence(const struct world *w, const struct call *c)
{
    const struct history *h = &w->history;

    for (size_t i = 0; w->options.expiry && i < h->cap_written; i++)
        if (h->written[i].key == c->key &&
            expiry_may_have_expired(w, c->judged_ms, h->written[i].expires_ms) &&
            version_compare(h->written[i].version, c->floor) >= 0)
            return true;
    return false;
}

/* ---- disks ------------------------------------------------------------------------------- */

/* A damaged record stops the rounds of its partition, and a version from a clock that was ahead
 * lies above every floor. */
static bool is_overdue(const struct world *w, uint32_t key, const struct state *state)
{
    uint64_t long_ago_ms =
        verdict_true_ms(w) - GONE_MS - (state->hollow ? feed_keeps_ms(w, key) : 0);

    for (uint32_t other = 0; other < w->n_keys; other++)
        if (w->rotten[other] && check_partition(w, other) == check_partition(w, key))
            return false;
    return state->expires_ms && state->expires_ms < long_ago_ms &&
           !queries_crowd(w, check_partition(w, key)) &&
           version_wall_ms(state_stamp(state)) < long_ago_ms;
}

static void check_disks(struct world *w, bool hollow_may_stay)
{
    for (uint32_t key = 0; key < w->n_keys; key++)
        for (const struct node *n = w->nodes; n < w->nodes + w->n_nodes; n++) {
            struct state state = disk_stored(w, n, key);

            if (!n->alive || state.kind == STATE_NONE)
                continue;
            if (expiry_is_dropped(w, key))
                sim_fail(w, "%s still has key %u of the dropped bucket", n->name, key);
            else if (is_overdue(w, key, &state) && !(state.hollow && hollow_may_stay))
                sim_fail(w, "%s still has key %u%s, which expired %llu ms ago", n->name, key,
                         state.hollow ? " without its value" : "",
                         (unsigned long long)(verdict_true_ms(w) - state.expires_ms));
        }
}

void expiry_check_gone(struct world *w)
{
    if (w->options.expiry && !w->failed)
        check_disks(w, false);
}

/* ---- a node is away ---------------------------------------------------------------------- */

static void call_all(struct world *w, uint32_t node, enum wire_op op, struct wire_life life)
{
    for (uint32_t key = 0; key < w->n_keys - w->n_strong_keys; key++)
        client_call(w, 0,
                    (struct call){.op = op,
                                  .level = LEVEL_QUORUM,
                                  .node = node,
                                  .key = key,
                                  .life = life,
                                  .deadline_us = SECOND});
}

void expiry_tell_absence(struct world *w)
{
    const struct ring *ring = rings_newest(w);
    struct ring_entry e;
    struct node *away;
    uint32_t there;

    ring_lookup(ring, check_partition(w, 0), &e);
    if (!w->options.expiry || w->failed || e.n_ready < 3 || !sim_chance(w, 300))
        return;
    away = &w->nodes[e.slots[(e.primary + sim_below(w, 2)) % e.n_slots].node];
    there = ring_member_node(ring, 0) == away->index ? ring_member_node(ring, 1)
                                                     : ring_member_node(ring, 0);
    if (!away->alive)
        return;
    w->stats.covers[COVER_AWAY]++;
    call_all(w, there, OP_PUT, (struct wire_life){.forever = true});
    sim_run_for(w, SECOND);
    node_crash(w, away);
    sim_run_for(w, SECOND);
    call_all(w, there, OP_PUT, (struct wire_life){.ttl_ms = 100});
    sim_run_for(w, SECOND + GONE_MS * MS);
    check_disks(w, true);
    away->disk.full = true;
    store_mem_set_full(away->disk.store, true);
    node_start(w, away);
    sim_run_for(w, 15 * SECOND);
    expiry_check_gone(w);
    call_all(w, away->index, OP_GET, (struct wire_life){0});
    sim_run_for(w, 2 * SECOND);
}
