/* store_log_apply: the apply thread, which brings tables and loads to disk.
 *
 *   owner --apply_give-----> frozen[part] --+
 *   owner --apply_give_load> loads ---------+--> pass: slices in key order, over all tables given
 *   scrub --apply_give_remake> remake ------+
 *   anyone --store_log_purge-> purge -------+    (a slice at a time, between the others)
 *   define ------> store_log_local_index_build.c -------+    (likewise)
 *   tick (1 s): idle tables, a full log ----+         |
 *                                                     +--> last slice: facts, "applied up to"
 *   log_release <-- owner told: may drop the table <--+
 *
 * It is the only writer of the environment, but for store_log_mark.c. A table is applied only when
 * the log holds all of it durably: what is on disk can never be ahead of the log. The log is
 * released up to a sequence number that the last transaction of a pass has made durable together
 * with the records.
 *
 * A pass leaves the choice of pages to LMDB. Keeping freed pages back, so that a pass writes them
 * in runs, doubles the data file and is no faster.
 *
 * A full disk stops a pass, not the store. Puts are refused, the slice is retried with fewer
 * records, then the reserve file and the indexes are given up, and then the pass waits for space.
 * Meanwhile the log holds everything that was acknowledged.
 *
 * A pass is never restarted. If the store is closed in the middle of one, closing continues it. A
 * restart would repeat wipes over records that came after them, and those records may exist on disk
 * only, once their owner has freed the memory.
 */
#include "proto/os/clocks.h"
#include "proto/os/thread.h"
#include "storage/engine/store_log_impl.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define APPLY_TICK_MS 1000u
/* Ticks without a write after which a table goes to disk, so that reads need not search it. */
#define APPLY_IDLE_TICKS 5u
/* Interval at which a pausing pass checks whether it may still pause. */
#define PASS_LOOK_MS 10u
/* Records per slice on a nearly full disk, so that fewer pages must find space at once. */
#define SLICE_RECORDS_FEW 64u

/* ---- handing over -------------------------------------------------------------------------- */

int apply_init(struct store_log *s)
{
    struct apply *a = &s->apply;

    *a = (struct apply){.wait_lsn = LSN_NONE, .remake.zone = ZONES, .stray.zone = ZONES};
    schedule_init(&a->schedule);
    a->loads_tail = &a->loads;
    a->frozen = calloc(s->n_parts, sizeof(struct table *));
    a->taken = calloc(s->n_parts, sizeof(struct table *));
    a->lsn_applied = calloc(s->n_parts, sizeof(*a->lsn_applied));
    a->lsn_seen = calloc(s->n_parts, sizeof(*a->lsn_seen));
    a->ticks_unchanged = calloc(s->n_parts, sizeof(*a->ticks_unchanged));
    a->zone = calloc(1, sizeof(*a->zone));
    pthread_mutex_init(&a->lock, NULL);
    thread_cond_init(&a->more);
    return a->frozen && a->taken && a->lsn_applied && a->lsn_seen && a->ticks_unchanged && a->zone
               ? 0
               : -ERR_NO_MEMORY;
}

void apply_deinit(struct store_log *s)
{
    struct apply *a = &s->apply;

    loads_free(a->loads);
    loads_free(a->loading);
    free(a->frozen);
    free(a->taken);
    free(a->lsn_applied);
    free(a->lsn_seen);
    free(a->ticks_unchanged);
    free(a->zone);
    pthread_cond_destroy(&a->more);
    pthread_mutex_destroy(&a->lock);
}

void apply_give(struct store_log *s, uint32_t queue, struct table *frozen)
{
    pthread_mutex_lock(&s->apply.lock);
    s->apply.frozen[queue] = frozen;
    pthread_cond_signal(&s->apply.more);
    pthread_mutex_unlock(&s->apply.lock);
}

void apply_give_load(struct store_log *s, struct load *load)
{
    pthread_mutex_lock(&s->apply.lock);
    *s->apply.loads_tail = load;
    s->apply.loads_tail = &load->next;
    pthread_cond_signal(&s->apply.more);
    pthread_mutex_unlock(&s->apply.lock);
}

void apply_give_remake(struct store_log *s, const struct remake *what)
{
    pthread_mutex_lock(&s->apply.lock);
    s->apply.remake = *what;
    pthread_cond_signal(&s->apply.more);
    pthread_mutex_unlock(&s->apply.lock);
}

/* Only the last place is remembered; reads will meet the strays of other places again. */
void apply_give_stray(struct store_log *s, struct slice key)
{
    struct remake *stray = &s->apply.stray;
    struct store_band_bytes bytes;
    uint64_t token = store_cursor_token(key);
    bool is_own = store_key_is_own(key) &&
                  slice_compare(key, store_band_range(order_band(token), &bytes).high) < 0;

    pthread_mutex_lock(&s->apply.lock);
    stray->zone = zone_of(token);
    store_bound_set(&stray->first, is_own ? key : (struct slice){0});
    stray->last = stray->first;
    pthread_mutex_unlock(&s->apply.lock);
}

void apply_kick(struct store_log *s)
{
    pthread_mutex_lock(&s->apply.lock);
    s->apply.kicked = true;
    pthread_cond_signal(&s->apply.more);
    pthread_mutex_unlock(&s->apply.lock);
}

void apply_durable(struct store_log *s, uint64_t lsn)
{
    if (lsn >= atomic_load(&s->apply.wait_lsn))
        apply_kick(s);
}

void notify_held_up(struct store_log *s)
{
    for (uint32_t q = 0; q < s->n_parts; q++)
        if (atomic_load(&s->parts[q].held_up))
            s->config.notify(s->config.ctx, q);
}

/* ---- waiting ------------------------------------------------------------------------------- */

/* Under the lock: waits until signalled, at most `ms`. */
static void wait_ms(struct apply *a, uint64_t ms)
{
    thread_cond_wait(&a->more, &a->lock, clock_ms() + ms);
}

static void wait_tick(struct apply *a)
{
    wait_ms(a, APPLY_TICK_MS);
}

/* 0, or -ERR_IO: the store has failed meanwhile. */
static int wait_durable(struct store_log *s, uint64_t lsn)
{
    struct apply *a = &s->apply;

    atomic_store(&a->wait_lsn, lsn);
    pthread_mutex_lock(&a->lock);
    while (log_durable(s->log) < lsn && !atomic_load(&s->failed))
        wait_tick(a);
    pthread_mutex_unlock(&a->lock);
    atomic_store(&a->wait_lsn, LSN_NONE);
    return atomic_load(&s->failed) ? -ERR_IO : 0;
}

/* ---- transactions on a disk that may be full ----------------------------------------------- */

void store_log_fail_disk(struct store_log *s, const char *why)
{
    char sentence[COMMIT_WHY_BYTES + 512];

    snprintf(
        sentence, sizeof(sentence),
        "store %.256s: %s. The disk's content is now unknown, so no more writes are acknowledged",
        s->dir, why);
    store_log_fail(s, sentence);
}

int apply_try_slice(struct store_log *s, slice_fn *slice, void *what, size_t records_max)
{
    char why[COMMIT_WHY_BYTES] = "";
    int r = slice(s, what, records_max, why);

    if (r == COMMIT_FULL && space_make_room(s))
        r = slice(s, what, records_max, why);
    if (r == -ERR_CORRUPT && build_give_up(s, "a transaction has met a damaged page"))
        r = slice(s, what, records_max, why);
    if (r < 0)
        store_log_fail_disk(s, why);
    return r;
}

/* ---- loads --------------------------------------------------------------------------------- */

static int load_slice(struct store_log *s, void *what, size_t records_max,
                      char why[COMMIT_WHY_BYTES])
{
    return slice_load(s, what, records_max, why);
}

static void load_finish(struct store_log *s, struct load *load)
{
    struct part *p = &s->parts[load->queue];
    uint32_t queue = load->queue;

    pthread_mutex_lock(&p->lock);
    load->next = NULL;
    *p->loaded_tail = load;
    p->loaded_tail = &load->next;
    atomic_store_explicit(&p->has_loaded, true, memory_order_release);
    pthread_mutex_unlock(&p->lock);
    s->config.notify(s->config.ctx, queue);
}

static bool load_is_due(const struct store_log *s, const struct load *load)
{
    return load->after_lsn <= s->apply.lsn_applied[load->queue];
}

/* Moves all loads that are due to apply.loading. Under the lock. */
static void loads_take(struct store_log *s)
{
    struct apply *a = &s->apply;
    struct load **at = &a->loads, **end = &a->loading, *load;

    while (*end)
        end = &(*end)->next;
    while ((load = *at)) {
        if (!load_is_due(s, load)) {
            at = &load->next;
            continue;
        }
        *at = load->next;
        load->next = NULL;
        *end = load;
        end = &load->next;
    }
    a->loads_tail = at;
}

/* Hands finished loads back to their queues. */
static void loads_finish(struct store_log *s)
{
    struct load **at = &s->apply.loading, *load;

    while ((load = *at)) {
        if (load->next_item < load->n) {
            at = &load->next;
            continue;
        }
        *at = load->next;
        load_finish(s, load);
    }
}

/* Runs one transaction of the current loads, so that many small ones share a sync. On a full disk
 * the first load fails: its caller may retry, and it must not take the space kept for deletes.
 * Negative: the store has failed. */
static int run_loads(struct store_log *s)
{
    struct load *first = s->apply.loading;
    int r = atomic_load(&s->space.low) ? COMMIT_FULL : 0;

    if (r == 0)
        r = apply_try_slice(s, load_slice, first, s->slice_records);
    if (r < 0)
        return r;
    space_measure(s);
    if (r > 0) {
        first->error = r == COMMIT_NO_MEMORY ? -ERR_NO_MEMORY : -ERR_NO_SPACE;
        first->next_item = first->n;
    }
    loads_finish(s);
    return 0;
}

/* Runs loads and builds between two transactions of a pass, so that they need not wait for a whole
 * table. Loads that must follow a wipe of this pass are not due until the pass ends. */
static int work_between(struct store_log *s)
{
    bool stopping;
    int r;

    pthread_mutex_lock(&s->apply.lock);
    loads_take(s);
    stopping = s->apply.stopping;
    pthread_mutex_unlock(&s->apply.lock);
    r = s->apply.loading ? run_loads(s) : 0;
    if (r == 0 && !stopping)
        r = runs_work(s);
    if (r == 0 && !stopping)
        r = erase_run(s);
    if (r == 0 && !stopping)
        space_holes_run(s);
    return r == 0 && !stopping ? build_run(s) : r;
}

/* Writes the remaining loads at close. All tables are on disk, so no load waits for a wipe. */
static void rest_of_loads(struct store_log *s)
{
    struct apply *a = &s->apply;
    struct load **end = &a->loading;
    int r = 0;

    while (*end)
        end = &(*end)->next;
    *end = a->loads;
    a->loads = NULL;
    a->loads_tail = &a->loads;
    while (r == 0 && a->loading)
        r = run_loads(s);
}

/* Fails loads with -ERR_NO_SPACE while a pass waits for space, so that they do not wait too. */
static void loads_refuse(struct store_log *s)
{
    pthread_mutex_lock(&s->apply.lock);
    loads_take(s);
    pthread_mutex_unlock(&s->apply.lock);
    for (struct load *load = s->apply.loading; load; load = load->next) {
        load->error = -ERR_NO_SPACE;
        load->next_item = load->n;
    }
    loads_finish(s);
}

/* ---- passes -------------------------------------------------------------------------------- */

/* Waits until there may be room. false: there is no time to wait, the store is being closed. */
static bool wait_for_room(struct store_log *s)
{
    struct apply *a = &s->apply;
    bool stopping;

    loads_refuse(s);
    pthread_mutex_lock(&a->lock);
    if (!a->stopping)
        wait_tick(a);
    stopping = a->stopping;
    pthread_mutex_unlock(&a->lock);
    if (compactor_install(s) < 0 || build_run(s) < 0) /* both may free space */
        return false;
    space_measure(s);         /* makes the reserve again */
    space_ran_out(&s->space); /* a quota is invisible: only a successful write proves space */
    return !stopping && !atomic_load(&s->failed);
}

static bool make_room(struct store_log *s)
{
    return space_release_reserve(&s->space) || build_give_up(s, "there is no room for its records");
}

/* 0; COMMIT_FULL: given up, the store is being closed; negative: it has failed. */
static int run_slice(struct store_log *s, slice_fn *slice, void *what)
{
    size_t max = s->slice_records;
    int r;

    for (;;) {
        r = apply_try_slice(s, slice, what, max);
        if (r <= 0)
            break;
        atomic_store(&s->starved_ms, r == COMMIT_NO_MEMORY ? clock_ms() : 0);
        space_ran_out(&s->space);
        notify_held_up(s); /* so that they get -ERR_NO_SPACE */
        if (max > SLICE_RECORDS_FEW)
            max = SLICE_RECORDS_FEW;
        else if ((r != COMMIT_FULL || !make_room(s)) && !wait_for_room(s))
            return COMMIT_FULL;
    }
    space_measure(s);
    return r;
}

static int pass_slice(struct store_log *s, void *what, size_t records_max,
                      char why[COMMIT_WHY_BYTES])
{
    return slice_apply(s, what, records_max, why);
}

/* The share of the tables' memory that is freed, 0 .. PACE_WHOLE. Progress in the current range
 * counts in advance, so that puts need not wait for the range's end. That advance is capped at an
 * average range's size, because all entries may lie in one range. */
static uint32_t pass_progress(const struct pass *pass)
{
    uint32_t at = pass->zone / TABLE_RANGE_ZONES;
    uint64_t total = 0, done = 0, ahead = 0;

    for (uint32_t i = 0; i < TABLE_RANGES; i++) {
        total += pass->ranges[i].bytes;
        done += i < at ? pass->ranges[i].bytes : 0;
    }
    if (total == 0)
        return PACE_WHOLE;
    if (at < TABLE_RANGES && pass->ranges[at].n_entries)
        ahead = pass->ranges[at].bytes / pass->ranges[at].n_entries * pass->n_applied;
    if (ahead > total / TABLE_RANGES)
        ahead = total / TABLE_RANGES;
    return (uint32_t)((done + ahead) * PACE_WHOLE / total);
}

void pass_publish_progress(struct store_log *s, const struct pass *pass)
{
    uint32_t progress = pass_progress(pass);

    for (uint32_t q = 0; q < s->n_parts; q++)
        if (pass->tables[q])
            atomic_store(&s->parts[q].progress, progress);
    notify_held_up(s);
}

/* After a commit. */
static void publish_ranges(struct store_log *s, const struct pass *pass)
{
    uint32_t n_ranges = pass->zone / TABLE_RANGE_ZONES;

    for (uint32_t q = 0; q < s->n_parts; q++)
        if (pass->tables[q] && atomic_exchange(&s->parts[q].n_ranges_applied, n_ranges) < n_ranges)
            s->config.notify(s->config.ctx, q); /* so that even an idle owner frees them */
    pass_publish_progress(s, pass);
}

/* Ends a finished pass: releases the log, and lets the owners drop their tables. */
static void pass_end(struct store_log *s, struct pass *pass)
{
    store_log_resize(s);
    facts_written(s, pass->durable);
    s->apply.facts_ticks = 0;
    log_release(s->log, pass->seq);
    s->apply.seq_applied = pass->seq;
    s->apply.passing = false;
    for (uint32_t q = 0; q < s->n_parts; q++) {
        if (!pass->tables[q])
            continue;
        s->apply.lsn_applied[q] = pass->tables[q]->lsn_last;
        pass->tables[q] = NULL;
        atomic_store(&s->parts[q].frozen_first, LSN_NONE);
        atomic_store(&s->parts[q].applied, true);
        s->config.notify(s->config.ctx, q);
    }
}

bool log_is_filling(const struct store_log *s)
{
    return log_used_bytes(s->log) >= s->log_bytes_max / 4 * 3 || log_is_short(s->log);
}

static bool room_is_filling(const struct store_log *s)
{
    return atomic_load(&s->space.low) || store_log_fills_room(s);
}

/* True if a frozen table is handed over and not taken yet. Under the lock. */
static bool has_tables(const struct store_log *s)
{
    for (uint32_t q = 0; q < s->n_parts; q++)
        if (s->apply.frozen[q])
            return true;
    return false;
}

/* True if a load waits for a wipe of this pass or a later one. Under the lock. */
static bool has_load_behind(const struct store_log *s)
{
    const struct load *load = s->apply.loads;

    while (load && load_is_due(s, load))
        load = load->next;
    return load != NULL;
}

/* True if something waits for the pass to end. That includes the puts of a part whose frozen table
 * is not taken yet, because it gets no memory back before. Loads that are due do not count, or
 * filling a slot would make every pass hurry. */
static bool pass_is_awaited(struct store_log *s)
{
    struct apply *a = &s->apply;
    bool awaited;

    pthread_mutex_lock(&a->lock);
    awaited = a->stopping || a->remake.zone < ZONES || has_load_behind(s) || has_tables(s);
    pthread_mutex_unlock(&a->lock);
    return awaited || purge_awaits_pass(s) || log_is_filling(s) || room_is_filling(s);
}

/* How far the pass is ahead of the puts: the ease of pace.h. */
static uint32_t pass_ease(struct store_log *s)
{
    uint64_t part_max = atomic_load(&s->part_bytes_max);
    uint32_t ease = pass_is_awaited(s) ? 0 : PACE_EASE_MAX;

    for (uint32_t q = 0; q < s->n_parts && ease > 0; q++) {
        const struct part *p = &s->parts[q];
        const struct table *t = s->apply.pass.tables[q];
        uint32_t e;

        if (!t)
            continue;
        e = pace_ease(part_max,
                      pace_active_bytes(part_max, t->frozen_bytes, atomic_load(&p->progress)),
                      atomic_load_explicit(&p->active_bytes, memory_order_relaxed));
        ease = e < ease ? e : ease;
    }
    return ease;
}

/* True if any queue has written since the last call, or waits for the log now. */
static bool anybody_writes(struct store_log *s)
{
    struct apply *a = &s->apply;
    uint64_t durable = log_durable(s->log), sum = 0;
    bool waits = false;

    for (uint32_t q = 0; q < s->n_parts; q++) {
        uint64_t last = atomic_load_explicit(&s->parts[q].active_last, memory_order_relaxed);

        sum += last;
        waits = waits || last > durable;
    }
    waits = waits || sum != a->rest_seen;
    a->rest_seen = sum;
    return waits;
}

/* Pauses the pass for up to `ms` to leave the disk to the log, but only while there are writers. */
static int pass_rest(struct store_log *s, uint64_t ms)
{
    struct apply *a = &s->apply;
    uint64_t now_ms = clock_ms(), until_ms = now_ms + ms;
    int r = work_between(s);

    while (r == 0 && now_ms < until_ms && anybody_writes(s) && pass_ease(s) > 0) {
        pthread_mutex_lock(&a->lock);
        wait_ms(a, until_ms - now_ms < PASS_LOOK_MS ? until_ms - now_ms : PASS_LOOK_MS);
        pthread_mutex_unlock(&a->lock);
        r = work_between(s);
        now_ms = clock_ms();
    }
    return r;
}

static void pass_begin(struct store_log *s)
{
    struct apply *a = &s->apply;
    struct pass *pass = &a->pass;

    assert(!a->passing);
    a->passing = true;
    *pass = (struct pass){.tables = a->taken,
                          .zone = ZONES,
                          .place = pass->place,
                          .written = pass->written,
                          .written_at_end = pass->written};
    for (uint32_t q = 0; q < s->n_parts; q++) {
        if (!a->taken[q])
            continue;
        pass->zone = 0;
        pass->written_at_end += a->taken[q]->disk_bytes;
        for (uint32_t i = 0; i < TABLE_RANGES; i++) {
            pass->ranges[i].bytes +=
                table_range_bytes(a->taken[q], zone_range(i * TABLE_RANGE_ZONES).first);
            pass->ranges[i].n_entries += memtable_count(a->taken[q]->ranges[i]);
        }
        if (q < s->n_owners)
            pass->seq_of[q] = log_seq_of(s->log, a->taken[q]->lsn_last);
    }
}

/* Continues the pass. 0: finished; COMMIT_FULL: the store is closing and there is no space;
 * negative: the store has failed. */
static int pass_run(struct store_log *s)
{
    struct pass *pass = &s->apply.pass;
    int r = 0;

    while (r == 0 && !pass->finished) {
        uint32_t ease = pass_ease(s);
        uint64_t begin_ms = clock_ms();

        pass->pages_max = pace_pages(ease);
        r = run_slice(s, pass_slice, pass);
        publish_ranges(s, pass);
        if (r == 0 && !pass->finished)
            r = pass_rest(s, pace_rest_ms(ease, clock_ms() - begin_ms));
    }
    if (r == 0)
        pass_end(s, pass);
    return r;
}

/* Runs a pass over the tables taken and the facts. Returns as pass_run. */
static int apply_taken(struct store_log *s)
{
    struct apply *a = &s->apply;
    uint64_t lsn = 0;
    int r;

    for (uint32_t q = 0; q < s->n_parts; q++)
        if (a->taken[q] && a->taken[q]->lsn_last > lsn)
            lsn = a->taken[q]->lsn_last;
    r = wait_durable(s, lsn);
    if (r < 0)
        return r;
    pass_begin(s);
    return pass_run(s);
}

int apply_nothing(struct store_log *s)
{
    return s->apply.passing ? 0 : apply_taken(s);
}

bool apply_reaches(struct store_log *s, uint64_t lsn)
{
    bool has = true;

    for (uint32_t q = 0; q < s->n_parts; q++) {
        if (part_applied(s, &s->parts[q]) >= lsn)
            continue;
        has = false;
        if (atomic_load(&s->parts[q].active_first) <= lsn)
            atomic_store(&s->parts[q].wants_freeze, true);
        s->config.notify(s->config.ctx, q);
    }
    return has;
}

static void take_rest(struct store_log *s, bool frozen)
{
    for (uint32_t q = 0; q < s->n_parts; q++) {
        struct part *p = &s->parts[q];

        if (frozen)
            s->apply.taken[q] = atomic_load(&p->applied) ? NULL : p->frozen;
        else
            s->apply.taken[q] = table_is_empty(p->active) ? NULL : p->active;
        if (!frozen && s->apply.taken[q])
            atomic_store(&p->active_first, LSN_NONE);
    }
}

int apply_rest(struct store_log *s)
{
    int r = s->apply.passing ? pass_run(s) : 0;

    for (int frozen = 1; r == 0 && frozen >= 0; frozen--) {
        take_rest(s, frozen);
        r = apply_taken(s);
    }
    if (r == 0)
        rest_of_loads(s);
    return r;
}

/* ---- the thread ---------------------------------------------------------------------------- */

/* Asks owners to freeze their tables: idle ones, or all when the log or the disk is filling. */
static void look_at_parts(struct store_log *s)
{
    struct apply *a = &s->apply;
    bool filling = log_is_filling(s) || room_is_filling(s);

    for (uint32_t q = 0; q < s->n_parts; q++) {
        struct part *p = &s->parts[q];
        uint64_t last = atomic_load_explicit(&p->active_last, memory_order_relaxed);

        a->ticks_unchanged[q] = last == a->lsn_seen[q] ? a->ticks_unchanged[q] + 1 : 0;
        a->lsn_seen[q] = last;
        if (atomic_load(&p->active_first) == LSN_NONE ||
            (!filling && a->ticks_unchanged[q] < APPLY_IDLE_TICKS))
            continue;
        atomic_store(&p->wants_freeze, true);
        s->config.notify(s->config.ctx, q);
    }
}

/* True if facts need a pass of their own: they have waited APPLY_IDLE_TICKS, or the log fills. */
static bool facts_are_due(struct store_log *s)
{
    struct apply *a = &s->apply;

    if (atomic_load(&s->facts.first) > log_durable(s->log)) {
        a->facts_ticks = 0;
        return false;
    }
    return ++a->facts_ticks >= APPLY_IDLE_TICKS || log_is_filling(s);
}

static bool take_tables(struct store_log *s)
{
    struct apply *a = &s->apply;
    bool any = false;

    for (uint32_t q = 0; q < s->n_parts; q++) {
        a->taken[q] = a->frozen[q];
        a->frozen[q] = NULL;
        any = any || a->taken[q];
    }
    return any;
}

static bool has_load(const struct store_log *s)
{
    const struct load *load = s->apply.loads;

    while (load && !load_is_due(s, load))
        load = load->next;
    return load || s->apply.loading;
}

/* A rebuild is dropped at close, because the scrub no longer waits for it. */
static bool has_remake(const struct apply *a)
{
    return a->remake.zone < ZONES && !a->stopping;
}

/* Under the lock, which is given up meanwhile. Negative: the store has failed. */
static int work(struct store_log *s, bool tick, bool purge)
{
    struct apply *a = &s->apply;
    struct remake remake = a->remake;
    bool remakes = has_remake(a), stopping = a->stopping, load, tables;
    int r = 0;

    loads_take(s);
    /* Purges, tables and loads take turns. A summary rebuild, which is rare, goes first. */
    purge = purge && !remakes && (!a->purged_last || !(has_tables(s) || a->loading));
    tables =
        !remakes && !purge && has_tables(s) && (!a->loading || a->loaded_last) && take_tables(s);
    load = !remakes && !purge && a->loading && !tables;
    a->remake.zone = ZONES;
    a->loaded_last = load || (purge && a->loaded_last);
    a->purged_last = purge;
    pthread_mutex_unlock(&a->lock);
    if (tick) {
        space_measure(s);
        look_at_parts(s);
        purge_ask_owners(s);
        layers_rest(&s->layers, clock_ms());
    }
    if (remakes)
        r = remake_run(s, remake);
    else if (purge)
        r = purge_run(s);
    else if (load)
        r = run_loads(s);
    else if (tables || (tick && facts_are_due(s)))
        r = apply_taken(s);
    if (r == 0 && tick)
        r = remake_stray(s);
    if (r == 0)
        r = build_run(s);
    if (r == 0 && !stopping)
        r = runs_work(s);
    if (r == 0 && !stopping)
        r = erase_run(s);
    if (r == 0)
        space_holes_run(s);
    pthread_mutex_lock(&a->lock);
    return r;
}

static void *apply_main(void *arg)
{
    struct store_log *s = arg;
    struct apply *a = &s->apply;
    uint64_t tick_ms = clock_ms() + APPLY_TICK_MS;
    int r = 0;

    /* Threads that answer clients or decide about rings must not be preempted for milliseconds. */
    thread_is_bulk();
    pthread_mutex_lock(&a->lock);
    while (r >= 0) {
        bool tick = clock_ms() >= tick_ms;
        uint64_t ms = APPLY_TICK_MS;
        bool purge = !a->stopping && purge_is_due(s, &ms);
        bool busy = has_tables(s) || has_load(s) || has_remake(a) || purge ||
                    (!a->stopping && (build_is_due(s, &ms) || space_holes_are_due(s, &ms) ||
                                      runs_are_due(s, &ms) || erase_is_due(s, &ms)));

        if (!busy && a->stopping)
            break;
        if (!busy && !tick && !a->kicked) {
            wait_ms(a, ms);
            continue;
        }
        if (tick)
            tick_ms = clock_ms() + APPLY_TICK_MS;
        a->kicked = false;
        r = work(s, tick, purge);
        if (r > 0)
            break; /* closing, and no room: the log has it all */
    }
    pthread_mutex_unlock(&a->lock);
    return NULL;
}

int apply_start(struct store_log *s)
{
    int r;

    space_measure(s);
    r = thread_start(&s->apply.thread, "apply", apply_main, s);
    s->apply.started = r == 0;
    return r;
}

void apply_stop(struct store_log *s)
{
    struct apply *a = &s->apply;

    if (!a->started)
        return;
    pthread_mutex_lock(&a->lock);
    a->stopping = true;
    pthread_cond_signal(&a->more);
    pthread_mutex_unlock(&a->lock);
    pthread_join(a->thread, NULL);
    a->started = false;
}
