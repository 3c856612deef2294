/* feed: the feeds of a run, and its end. See feed.h.
 *
 * A bucket has its feed from the start, or gets it during the faults, and may lose it for a while.
 * Some buckets never have one. Whenever nothing is written, the readers must *settle*: each copy
 * becomes equal, and each token rises.
 *
 * At the end of some runs all lww keys are deleted. Their tombstones go within two keep times where
 * there is a feed, and as soon as ever where there is none.
 */
#include "tests/sim/feed.h"

#include "proto/level.h"
#include "server/core/placement/job.h"
#include "server/core/ring/buckets.h"
#include "tests/sim/queries.h"

#include <stdlib.h>

/* Time for a reader's longest back-off, a comparison and a settling round. */
#define SETTLE_US (30 * SECOND)
/* Time in which rounds remove tombstones without a feed, when nothing goes wrong. */
#define PURGED_MS 8000u

/* ---- feeds ------------------------------------------------------------------------------- */

static struct wire_bucket_request order_of(struct world *w, const struct wire_ring *ring,
                                           uint32_t bucket, bool is_on)
{
    struct bucket held = wire_ring_bucket(ring, (size_t)buckets_find(ring, bucket));

    return (struct wire_bucket_request){.order = BUCKET_SET_FEED,
                                        .bucket = {.name = held.name,
                                                   .feed = is_on ? ++w->feed->n_ids : 0,
                                                   .feed_ms = is_on ? w->feed->keep_ms : 0}};
}

void feed_turn(struct world *w, uint32_t key)
{
    uint32_t bucket = expiry_bucket(w, key);
    bool is_on = !ring_bucket_feed(rings_newest(w), bucket);
    struct wire_bucket_request order;

    if (expiry_is_dropped(w, key) || (!is_on && !rings_have_room(w)))
        return;
    sim_trace(w, "the feed of key %u is turned %s", key, is_on ? "on" : "off");
    order = order_of(w, ring_wire(rings_newest(w)), bucket, is_on);
    rings_change_bucket(w, &order);
    w->stats.covers[COVER_FEED_ON] += is_on;
    w->feed->on_us = w->now_us;
    if (!is_on)
        sim_push(w, w->now_us + sim_below(w, 2 * SECOND),
                 (struct item){.type = ITEM_FEED, .a = key});
}

/* ---- the beginning ----------------------------------------------------------------------- */

void feed_choose(struct world *w)
{
    if (!w->options.feed)
        return;
    w->options.purge = true; /* without rounds no token rises */
    w->feed = calloc(1, sizeof(*w->feed));
    if (!w->feed)
        abort();
}

/* Gives the key's bucket a feed, now or later. No run is healed before five seconds. */
static void give_feed(struct world *w, struct wire_ring *first, struct arena *arena, uint32_t key)
{
    uint32_t bucket = expiry_bucket(w, key), id;
    struct wire_bucket_request order = order_of(w, first, bucket, true);
    uint64_t kind = sim_below(w, 100);

    for (uint32_t i = 0; i < w->n_keys; i++)
        w->feed->fed |= (uint64_t)(expiry_bucket(w, i) == bucket) << i;
    if (kind < 40)
        sim_push(w, 2 * SECOND + sim_below(w, 3 * SECOND),
                 (struct item){.type = ITEM_FEED, .a = key});
    if (kind >= 25 && buckets_change(first, &order, arena, &id) < 0)
        abort();
}

/* Readers share buckets, so that some bucket has no feed. */
static uint32_t draw_key(struct world *w)
{
    uint32_t n = w->strong && sim_chance(w, 800) ? w->n_strong_keys : w->n_keys;
    uint32_t key = w->n_keys - 1 - (uint32_t)sim_below(w, n);

    while (w->feed->fed && !(w->feed->fed >> key & 1) && sim_chance(w, 600))
        key = (uint32_t)sim_below(w, w->n_keys);
    return key;
}

void feed_init(struct world *w)
{
    struct feed_run *f = w->feed;
    struct ring *first = w->rings[0];
    struct wire_ring ring = *ring_wire(first);
    struct arena arena;

    if (!f)
        return;
    f->keep_ms = sim_chance(w, 300) ? FEED_LONG_MS : 2000 + sim_below(w, 6000);
    if (w->options.week)
        f->keep_ms = FEED_WEEK_MS;
    f->journal_bytes =
        sim_chance(w, 500) ? 4 * LIMIT_KEY_BYTES + (uint32_t)sim_below(w, 400) : 1u << 16;
    sim_trace(w, "feeds keep %llu ms", (unsigned long long)f->keep_ms);
    rests_init(w);
    arena_init(&arena, JOB_ARENA_BUDGET);
    ring.level = LEVEL_FEED;
    for (uint32_t i = 0; i < FEED_READERS; i++) {
        uint32_t key = draw_key(w);

        if (!(f->fed >> key & 1))
            give_feed(w, &ring, &arena, key);
        f->readers[i].index = i;
        feed_reader_init(w, &f->readers[i], key);
    }
    feed_pause_init(w, &ring, &arena);
    if (ring_new(&ring, members_intern, w, &w->rings[0]) < 0)
        abort();
    ring_unref(first);
    arena_deinit(&arena);
}

void feed_configure(const struct world *w, struct worker_config *config)
{
    config->journal_bytes = w->feed ? w->feed->journal_bytes : 0;
}

void feed_free(struct world *w)
{
    for (uint32_t i = 0; w->feed && i < FEED_READERS; i++) {
        watcher_free(w->feed->readers[i].watcher);
        buf_deinit(&w->feed->readers[i].token);
        free(w->feed->readers[i].questions);
    }
    free(w->feed);
}

/* ---- keys -------------------------------------------------------------------------------- */

uint64_t feed_keeps_ms(const struct world *w, uint32_t key)
{
    return w->feed && (w->feed->fed >> key & 1) ? FEED_STEPS_MS(w->feed->keep_ms) : 0;
}

/* ---- settling ---------------------------------------------------------------------------- */

bool feed_has_bucket(const struct world *w, const struct reader *r)
{
    return !ring_has_dropped(rings_newest(w), r->config.bucket);
}

bool feed_can_read(const struct world *w, const struct reader *r)
{
    return !w->feed->is_outage || (r->config.level != LEVEL_ALL && !r->config.replica);
}

/* What the reader still lacks, or NULL. *ret_key: of which key, or -1. */
static const char *lack_of(struct world *w, struct reader *r, uint64_t hlc, int *ret_key)
{
    *ret_key = -1;
    if (!feed_has_bucket(w, r) || !feed_can_read(w, r))
        return NULL;
    if (!r->is_ready)
        return "is not ready";
    *ret_key = feed_find_unequal(w, r);
    if (*ret_key >= 0)
        return "has another record than the disks";
    *ret_key = feed_find_unsettled(w, r, hlc);
    return *ret_key >= 0 ? "has a token that does not rise" : NULL;
}

/* With a short keep time, the tokens must also rise where nothing is written. */
void feed_await_readers(struct world *w)
{
    uint64_t limit_us = w->now_us + SETTLE_US;
    uint64_t hlc = w->feed->keep_ms == FEED_LONG_MS ? 0 : version_hlc_from_ms(verdict_true_ms(w));

    for (struct reader *r = w->feed->readers; r < w->feed->readers + FEED_READERS; r++) {
        const char *lack;
        int key;

        while (!w->failed && (lack = lack_of(w, r, hlc, &key))) {
            if (w->now_us > limit_us)
                sim_fail(w, "reader %u %s although %s: key %d", r->index, lack,
                         w->feed->is_outage ? "a majority is up" : "everything is healed", key);
            if (!r->watcher || (r->config.once && r->is_ready))
                feed_reader_stop(w, r, w->now_us);
            sim_run_for(w, 500 * MS);
        }
        w->stats.covers[COVER_FEED_EQUAL] += feed_has_bucket(w, r);
    }
}

void feed_settle(struct world *w)
{
    if (!w->feed || w->failed)
        return;
    sim_trace(w, "readers settle");
    w->feed->is_settling = true;
    feed_await_readers(w);
    for (struct reader *r = w->feed->readers; r < w->feed->readers + FEED_READERS; r++)
        if (r->life_us || r->config.once)
            feed_reader_stop(w, r, w->now_us + sim_delay(w, r->away_us));
    w->feed->is_settling = false;
}

/* ---- the end ----------------------------------------------------------------------------- */

/* A key whose tombstone should have gone after that time, or -1. A damaged record stops the rounds
 * of its partition, and a stamp from a clock that was ahead lies above every floor. */
static int overdue_key(const struct world *w, uint64_t waited_ms)
{
    for (uint32_t key = 0; key < w->n_keys - w->n_strong_keys; key++)
        for (uint32_t i = 0; i < w->n_nodes; i++) {
            struct state state = disk_stored(w, &w->nodes[i], key);

            if (w->nodes[i].alive && state.deleted && !rings_has_rot(w, check_partition(w, key)) &&
                !queries_crowd(w, check_partition(w, key)) &&
                version_wall_ms(state.version.hlc) < verdict_true_ms(w) + 5000 &&
                feed_keeps_ms(w, key) + PURGED_MS <= waited_ms)
                return (int)key;
        }
    return -1;
}

static void await_purge(struct world *w)
{
    uint64_t began_us = w->now_us;

    while (!w->failed && overdue_key(w, FEED_LONG_MS) >= 0) {
        int key = overdue_key(w, (w->now_us - began_us) / MS);

        if (key >= 0)
            sim_fail(w, "the tombstone of key %d is not purged", key);
        sim_run_for(w, 500 * MS);
    }
    w->stats.covers[COVER_FEED_PURGED] += w->feed->keep_ms != FEED_LONG_MS;
}

void feed_write_all(struct world *w, enum wire_op op, enum wire_level level, uint32_t node)
{
    for (uint32_t key = 0; key < w->n_keys - w->n_strong_keys; key++)
        if (!check_is_dropped(w, key))
            client_call(w, 0,
                        (struct call){.op = op,
                                      .level = majority_level(w, level),
                                      .node = node,
                                      .life.forever = op == OP_PUT,
                                      .key = key,
                                      .deadline_us = SECOND});
    sim_run_for(w, SECOND);
}

void feed_finish(struct world *w)
{
    if (!w->feed || w->failed)
        return;
    feed_settle(w);
    feed_stage_outages(w);
    if (sim_chance(w, 300)) { /* it takes as long as the faults */
        feed_write_all(w, OP_DELETE, LEVEL_QUORUM, ring_member_node(rings_newest(w), 0));
        await_purge(w);
        feed_settle(w);
    }
    for (struct reader *r = w->feed->readers; r < w->feed->readers + FEED_READERS; r++)
        feed_reader_stop(w, r, SIM_NEVER);
    while (!w->failed && w->clients[SIM_CLIENT_FEED].n_open > 0) /* each ends by its deadline */
        sim_run_for(w, 100 * MS);
}
