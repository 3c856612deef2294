/* usage_walk: see usage_walk.h. */
#include "server/edge/worker/usage_walk.h"

#include "proto/base/number.h"
#include "proto/os/clocks.h"
#include "server/core/limits/census.h"
#include "server/core/seam/turns.h"
#include "server/edge/worker/counts.h"
#include "server/edge/worker/tour.h"
#include "server/edge/worker/worker_loop.h"

#include <stdlib.h>

/* Partitions that a walk passes between two looks at the clock, if none needs counting. */
#define STEP_PARTITIONS 64u

struct usage_walk {
    struct usage_cache *cache; /* the core's */
    uv_timer_t timer;

    struct list questions; /* the first is under way */
    uint32_t n_questions;
    uint64_t until_ms; /* of the first */
    struct counts counts;
    bool is_behind; /* the last tour may have left something undone */

    struct letter *census_letter; /* NULL: no census is under way */
    struct census census;

    bool is_walking;          /* through all partitions */
    uint32_t next;            /* of those */
    uint64_t epoch;           /* under which `next` was 0 */
    uint64_t work_ns, due_ms; /* so far; of the next walk */
    struct usage_pass pass;
    bool has_walked;   /* the last turn has reached the end, so the next may send the snapshot */
    bool has_new_ring; /* which the cache has not seen */
};

static void update_cache(struct worker_loop *wl)
{
    if (wl->ring)
        usage_cache_look(wl->usage->cache, wl->ring, loop_wall_ms(&wl->loop),
                         meter_get(&wl->meters.records_in_memory));
}

static void look_at_store(struct worker_loop *wl)
{
    struct store *s = wl->node->store;
    struct store_stats stats = {0};

    if (s->ops->stats(s, wl->index, &stats) == 0)
        meter_set(&wl->meters.records_in_memory, stats.n_in_memory);
    update_cache(wl);
}

/* ---- questions ----------------------------------------------------------------------------- */

static struct letter *first_question(const struct usage_walk *u)
{
    return list_entry(u->questions.next, struct letter, link);
}

static void pass_on(struct worker_loop *wl, struct letter *letter)
{
    struct node *n = wl->node;

    if (tour_of(letter))
        tour_visit(wl, tour_of(letter));
    loop_post_one(wl->index + 1 < n->n_workers ? &n->workers[wl->index + 1]->loop : n->control_loop,
                  letter);
}

/* The rows of one area have one owner, so a tour may spend most of its time at one worker. It
 * leaves each later one half of an equal share. */
static void begin_question(struct worker_loop *wl)
{
    struct usage_walk *u = wl->usage;
    const struct tour *tour = tour_of(first_question(u));
    uint64_t share_ms = USAGE_QUESTION_MS / wl->node->n_workers;
    uint64_t later_ms = (wl->node->n_workers - 1 - wl->index) * share_ms / 2;

    look_at_store(wl);
    u->until_ms = loop_now_ms(&wl->loop) + share_ms;
    if (!tour) {
        counts_begin(&u->counts, u->cache);
        return;
    }
    u->until_ms = max_u64(u->until_ms - share_ms / 2, minus_u64(tour->until_ms, later_ms));
    u->is_behind = true;
    report_begin(tour->report, wl->core);
}

static bool answer_some(struct worker_loop *wl)
{
    struct usage_walk *u = wl->usage;
    struct letter *letter = first_question(u);
    uint64_t now_ms = loop_now_ms(&wl->loop);
    struct store *s = wl->node->store;

    return now_ms < u->until_ms &&
           (tour_of(letter) ? report_weigh(tour_of(letter)->report, wl->core, s, now_ms)
                            : counts_go_on(&u->counts, letter, u->cache, s));
}

static void end_question(struct worker_loop *wl)
{
    pass_on(wl, letters_pop(&wl->usage->questions));
    if (--wl->usage->n_questions > 0)
        begin_question(wl);
}

/* ---- a census ------------------------------------------------------------------------------ */

static void begin_census(struct worker_loop *wl, struct letter *letter)
{
    const struct quota_map *map = letter->u.census.map;
    struct usage_walk *u = wl->usage;

    look_at_store(wl);
    if (wl->ring && !wl->closing && census_is_due(&u->census, map, u->cache))
        letter->u.census.figures = blob_new(map->n_pieces * sizeof(struct wire_figure));
    if (!letter->u.census.figures) {
        loop_post_one(wl->node->control_loop, letter);
        return;
    }
    u->census_letter = letter;
    census_begin(&u->census, map, u->cache,
                 (struct wire_figure *)(void *)letter->u.census.figures->data);
}

static bool count_census(struct worker_loop *wl)
{
    return census_go_on(&wl->usage->census, wl->usage->cache, wl->node->store);
}

static void end_census(struct worker_loop *wl)
{
    struct usage_walk *u = wl->usage;

    u->census_letter->u.census.figures->len = u->census.n_figures * sizeof(struct wire_figure);
    loop_post_one(wl->node->control_loop, u->census_letter);
    u->census_letter = NULL;
}

/* ---- all partitions ------------------------------------------------------------------------ */

static uint32_t count_held(const struct usage_cache *t)
{
    uint32_t n = 0;

    for (uint32_t p = 0; p < ring_wire(t->ring)->n_partitions; p++)
        n += usage_cache_holds(t, p);
    return n;
}

/* False: no memory. */
static bool send_snapshot(struct worker_loop *wl)
{
    const struct usage_cache *t = wl->usage->cache;
    const struct wire_ring *ring = ring_wire(t->ring);
    struct blob *blob =
        blob_new(sizeof(struct usage_snapshot) + count_held(t) * sizeof(struct usage_partition));
    struct letter *letter = blob ? letter_new(LETTER_USAGE, wl->index) : NULL;
    struct usage_snapshot *s;

    if (!letter) {
        blob_unref(blob);
        return false;
    }
    s = memset(blob->data, 0, sizeof(*s));
    for (uint32_t p = 0; p < ring->n_partitions; p++) {
        struct data_usage all;

        if (!usage_cache_holds(t, p))
            continue;
        usage_cache_add_to(t, p, &s->buckets);
        all = usage_cache_total(t, p);
        if (usage_cache_entry(t, p))
            s->partitions[s->n_partitions++] =
                (struct usage_partition){p, ring->fence[p], all.n_records, all.n_bytes};
    }
    letter->u.usage = blob;
    loop_post_one(wl->node->control_loop, letter);
    return true;
}

/* A new ring may have partitions that the walk has passed, so it starts over. What it has counted
 * stays good enough. */
static bool walk_some(struct worker_loop *wl)
{
    struct usage_walk *u = wl->usage;
    struct usage_cache *t = u->cache;

    if (u->epoch != ring_epoch(t->ring))
        u->next = 0;
    u->epoch = ring_epoch(t->ring);
    for (uint32_t n = 0; u->next < ring_wire(t->ring)->n_partitions; u->next++)
        if (n++ == STEP_PARTITIONS || (usage_cache_holds(t, u->next) &&
                                       usage_cache_update(t, &u->pass, u->next, wl->node->store)))
            return true;
    return false;
}

/* ---- turns --------------------------------------------------------------------------------- */

static bool catch_up(struct worker_loop *wl)
{
    return report_catch_up(wl->core, wl->node->store, loop_now_ms(&wl->loop));
}

static bool is_urgent(const struct usage_walk *u)
{
    const struct tour *tour = u->n_questions > 0 ? tour_of(first_question(u)) : NULL;

    return tour ? !tour->report->question.is_round : u->n_questions > 0;
}

/* Takes steps for one turn, and adds their CPU time to *work_ns. False: the reader has finished. */
static bool take_turn(struct worker_loop *wl, bool (*step)(struct worker_loop *), uint64_t *work_ns)
{
    uint64_t cpu_ns = clock_thread_ns(), begun_ns = uv_hrtime();
    uint64_t turn_us = max_u64(turns_left_us(wl->core, loop_now_ms(&wl->loop)),
                               is_urgent(wl->usage) ? USAGE_URGENT_TURN_US : 0);
    struct polled_read *read = &wl->usage->cache->read;
    bool goes_on;

    wl->read = true;
    read->is_deferred = false;
    do
        goes_on = step(wl);
    while (goes_on && !read->is_deferred && uv_hrtime() < begun_ns + turn_us * 1000);
    cpu_ns = clock_thread_ns() - cpu_ns;
    turns_charge_class(wl->core, WORK_COUNTING, loop_now_ms(&wl->loop), cpu_ns / 1000);
    stretch_watch(&wl->stretches);
    if (work_ns)
        *work_ns += cpu_ns;
    return goes_on;
}

static void on_usage_timer(uv_timer_t *timer);

static void set_timer(struct worker_loop *wl, uint64_t soonest_ms)
{
    struct usage_walk *u = wl->usage;
    uint64_t due_ms = is_urgent(u) ? 0
                                   : scheduler_next_ms(worker_scheduler(wl->core), WORK_COUNTING,
                                                       loop_now_ms(&wl->loop));

    if (!wl->closing && (u->n_questions > 0 || u->census_letter || u->is_behind || u->is_walking))
        loop_set_timer(&u->timer, on_usage_timer, max_u64(due_ms, soonest_ms));
}

static void on_usage_timer(uv_timer_t *timer)
{
    struct worker_loop *wl = timer->data;
    struct usage_walk *u = wl->usage;
    struct letter *census = u->census_letter;
    uint64_t now_ms = loop_now_ms(&wl->loop);

    if (u->has_new_ring) {
        usage_walk_look(wl);
    } else if (u->n_questions > 0) {
        if (!take_turn(wl, answer_some, NULL))
            end_question(wl);
    } else if (census) {
        if (!take_turn(wl, count_census, &census->u.census.work_ns))
            end_census(wl);
    } else if (u->is_behind) {
        u->is_behind = take_turn(wl, catch_up, NULL);
    } else if (u->is_walking && (!u->has_walked || u->epoch != ring_epoch(u->cache->ring))) {
        u->has_walked = !take_turn(wl, walk_some, &u->work_ns);
    } else if (u->is_walking) {
        u->is_walking = u->has_walked = false;
        u->due_ms = now_ms + min_u64(u->work_ns * USAGE_AGE_FACTOR / 1000000, USAGE_AGE_MAX_MS);
        if (!send_snapshot(wl))
            u->pass.since = 0;
    }
    set_timer(wl, now_ms + 1); /* a timer that is due at once would keep the loop from polling */
}

void usage_walk_look(struct worker_loop *wl)
{
    struct usage_walk *u = wl->usage;

    u->has_new_ring = false;
    update_cache(wl);
    if (u->is_walking || u->cache->version == u->pass.since || loop_now_ms(&wl->loop) < u->due_ms)
        return;
    u->is_walking = true;
    u->work_ns = u->next = 0;
    u->pass = usage_cache_begin(u->cache, count_held(u->cache), false);
    set_timer(wl, 0);
}

/* Taking a ring is a long stretch already. */
void usage_walk_note_ring(struct worker_loop *wl)
{
    wl->usage->has_new_ring = true;
    if (!wl->closing)
        loop_set_timer(&wl->usage->timer, on_usage_timer, loop_now_ms(&wl->loop) + 1);
}

void usage_walk_take(struct worker_loop *wl, struct letter *letter)
{
    struct usage_walk *u = wl->usage;

    if (letter->type == LETTER_CENSUS) {
        begin_census(wl, letter);
    } else if (wl->closing || !wl->ring || u->n_questions == USAGE_QUESTIONS_MAX ||
               (tour_of(letter) && !tour_of(letter)->report)) {
        pass_on(wl, letter);
    } else {
        list_append(&u->questions, &letter->link);
        if (++u->n_questions == 1)
            begin_question(wl);
    }
    set_timer(wl, 0);
}

/* ---- life ---------------------------------------------------------------------------------- */

int usage_walk_new(struct worker_loop *wl)
{
    struct usage_walk *u = wl->usage = calloc(1, sizeof(*u));

    if (!u)
        return -ERR_NO_MEMORY;
    u->cache = worker_usage(wl->core);
    list_init(&u->questions);
    uv_timer_init(&wl->loop.uv, &u->timer);
    u->timer.data = wl;
    return 0;
}

void usage_walk_free(struct worker_loop *wl)
{
    struct usage_walk *u = wl->usage;

    if (!u)
        return;
    letters_free(&u->questions);
    letter_free(u->census_letter);
    census_deinit(&u->census);
    free(u);
}
