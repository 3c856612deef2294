/* store_log_runs: decides when a store uses sorted runs, and converts it.
 *
 *   tree alone --- marked for LEVEL_RUNS, and the data outgrows memory ---> flushing
 *
 * From then on all small records are written to runs, and a *conversion* moves those that are in
 * the tree, in slices between all other work. It changes no record and no summary, so it needs no
 * position on disk: after a restart it begins again, and finds only what is left. The tree's pages
 * return to the file system meanwhile, so it needs little extra space. With STORE_RUNS_NEVER it
 * moves the records back.
 */
#include <errno.h>

#include "proto/base/number.h"
#include "proto/os/clocks.h"
#include "storage/disk/fault_guard.h"
#include "storage/engine/store_log_slice.h"

#define FORMAT_RUNS (STORE_FORMAT_RELEASED + LEVEL_RUNS)
/* A compaction needs room for a key range. So that is at most this part of the disk, and less than
 * what a disk keeps free for deletes (headroom.h). */
#define RANGE_PART_OF_DISK 16u
#define RANGE_BYTES_MAX (2ull << 30)
#define RANGE_BYTES_MIN (1u << 20)
/* A file of less would be mostly LMDB's own pages, and cost a sync. */
#define SHARED_BYTES_MAX (256u << 10)
#define SHARED_PART_OF_RANGE 16u
/* A flush may take this part of the tables' budget beside them: two of their sixteenths. */
#define FLUSH_PART_OF_TABLES 8u
/* The record caches take at most this part of the node's memory. The rest of it caches the runs,
 * which hold more records in the same space. */
#define CACHE_PART_OF_MEMORY 8u
/* Most pages that a conversion back to the tree dirties: as a load. */
#define CONVERSION_PAGES_MAX 2000u
#define RETRY_MS 1000u

/* ---- opening ------------------------------------------------------------------------------- */

static uint64_t choose_range_bytes(const struct store_log *s)
{
    uint64_t disk = UINT64_MAX, free_bytes;

    if (space_of_fs(&s->space, &disk, &free_bytes) < 0 || disk == 0)
        disk = UINT64_MAX;
    if (s->runs.map_is_limit)
        disk = min_u64(disk, s->env.map_bytes);
    return max_u64(min_u64(disk / RANGE_PART_OF_DISK, RANGE_BYTES_MAX), RANGE_BYTES_MIN);
}

static void begin_flushing(struct store_log *s)
{
    s->layers.flushes = true;
    atomic_store(&s->runs.flushes, true);
    runs_convert_again(s);
}

int runs_open(struct store_log *s, const struct store_log_options *o, char *why)
{
    struct runs *x = &s->runs;
    struct layers *l = &s->layers;
    int r;

    x->mode = o->runs;
    x->map_is_limit = o->lmdb.map_bytes > 0;
    x->small_map_bytes = max_u64(STORE_LMDB_MAP_DEFAULT, atomic_load(&s->env.file_bytes) / 8 * 9);
    x->range_bytes = o->range_bytes ? o->range_bytes : choose_range_bytes(s);
    r = layers_open(l, &s->env, (size_t)min_u64(DICTIONARY_SAMPLE_BYTES, x->range_bytes / 4), why);
    if (r < 0)
        return r;
    l->shared_bytes = min_u64(x->range_bytes / SHARED_PART_OF_RANGE, SHARED_BYTES_MAX);
    l->drains = x->mode == STORE_RUNS_NEVER;
    layers_cache_reads(l, s->n_owners,
                       max_u64(s->memory_bytes / CACHE_PART_OF_MEMORY,
                               (uint64_t)s->n_owners * RECORD_CACHE_BYTES_MIN));
    if (l->current->n_runs > 0 && !l->drains)
        begin_flushing(s);
    runs_convert_again(s);
    return 0;
}

size_t runs_flush_bytes(const struct store_log *s)
{
    uint64_t tables = atomic_load_explicit(&s->part_bytes_max, memory_order_relaxed) * s->n_owners;

    return (size_t)max_u64(tables / FLUSH_PART_OF_TABLES, STORE_LOG_TABLES_BYTES_MIN / 8);
}

void runs_look(struct store_log *s)
{
    const struct run_set *set = s->layers.current;

    if (set->generation == 0)
        return;
    atomic_store(&s->runs.file_bytes, set->file_bytes);
    atomic_store(&s->runs.logical_bytes, set->n_runs > 0 ? set->logical_bytes : 0);
    atomic_store(&s->runs.n_records, set->n_runs > 0 ? set->n_records : 0);
    atomic_store(&s->counts.flushed_bytes, s->layers.flushed_bytes);
    compactor_look(s);
}

/* ---- transactions -------------------------------------------------------------------------- */

struct job {
    int (*fill)(struct slice_run *run, struct job *job);
    struct layers_conversion at; /* out, of a conversion */
    struct store_gap healed;
};

static int job_slice(struct store_log *s, void *what, size_t records_max,
                     char why[COMMIT_WHY_BYTES])
{
    struct slice_run run = {.s = s, .n_max = records_max, .pages_max = CONVERSION_PAGES_MAX};
    struct job *job = what;
    int r, rc;

    fault_guard_enter();
    rc = layers_txn_begin(&s->layers, &run.txn);
    r = rc == 0 ? slice_end(&run, job->fill(&run, job), why) : lmdb_txn_result(rc, false, why);
    fault_guard_leave();
    return r;
}

/* Returns as apply_try_slice. */
static int run_job(struct store_log *s, struct job *job)
{
    int r = apply_try_slice(s, job_slice, job, s->slice_records);

    if (r > 0)
        s->runs.retry_ms = clock_ms() + RETRY_MS;
    if (r >= 0)
        apply_look_at_space(s);
    return r;
}

static int write_manifest(struct slice_run *run, struct job *job)
{
    return layers_txn_draft(&run->txn) ? 0 : ENOMEM;
}

/* ---- turning on ---------------------------------------------------------------------------- */

/* With the default map, half of it counts as memory: only a flushing store has no such limit. */
static bool should_flush(const struct store_log *s)
{
    uint64_t most = s->memory_bytes / 4 * 3;

    if (s->layers.flushes || s->runs.mode == STORE_RUNS_NEVER ||
        atomic_load(&s->format) < FORMAT_RUNS || !lmdb_file_is_supported())
        return false;
    if (!s->runs.map_is_limit)
        most = min_u64(most, STORE_LMDB_MAP_DEFAULT / 2);
    return s->runs.mode == STORE_RUNS_ALWAYS || atomic_load(&s->env.used_bytes) > most;
}

static bool wants_manifest(const struct store_log *s)
{
    return should_flush(s) || atomic_load(&s->layers.rewrites_manifest);
}

static int commit_manifest(struct store_log *s)
{
    int r = run_job(s, &(struct job){write_manifest});

    if (r != COMMIT_OK)
        return r;
    if (should_flush(s)) {
        begin_flushing(s);
        store_log_resize(s);
    }
    return r;
}

/* ---- conversion ---------------------------------------------------------------------------- */

void runs_convert_again(struct store_log *s)
{
    const struct layers *l = &s->layers;

    s->runs.conversion = (struct layers_conversion){0};
    atomic_store(&s->runs.is_converting, l->flushes || (l->drains && l->current->n_runs > 0));
}

static int convert(struct slice_run *run, struct job *job)
{
    const struct store_range all = {.low = slice_of("", 1), .high = slice_str(RUN_FILTER_KEY)};
    struct layers_conversion *at = &job->at;
    int rc = 0;

    *at = run->s->runs.conversion;
    at->goes_on = false;
    for (; rc == 0 && at->space < RUN_SPACES && !slice_is_full(run); run->n++) {
        if (at->space == RUN_RECORDS && run->s->layers.flushes && slice_reads_ahead(run))
            read_ahead_of_walk(run->s, all, block_bound_slice(&at->after));
        rc = layers_txn_convert_next(&run->txn, at);
    }
    return rc;
}

/* The way back takes more space than it frees, so it stops where an index build would. */
static bool conversion_is_due(struct store_log *s, uint64_t *ret_wait_ms)
{
    return atomic_load(&s->runs.is_converting) &&
           (s->layers.flushes || store_log_has_room_to_build(s)) &&
           schedule_allows(s, WORK_COMPACTION, ret_wait_ms);
}

static int convert_some(struct store_log *s)
{
    struct job job = {convert};
    uint64_t begin_ns = clock_ns();
    int r = run_job(s, &job);

    schedule_charge(s, WORK_COMPACTION, begin_ns);
    if (r != COMMIT_OK)
        return r;
    s->runs.conversion = job.at;
    if (job.at.space < RUN_SPACES)
        return r;
    atomic_store(&s->runs.is_converting, false);
    if (s->layers.drains) { /* entries of dropped indexes may have come along */
        s->indexes.sweep_from = lmdb_has_derived(&s->env);
        atomic_store(&s->indexes.has_work, true);
    }
    return r;
}

/* ---- gaps ---------------------------------------------------------------------------------- */

size_t store_log_gaps(struct store *store, struct store_gap out[STORE_GAPS_MAX])
{
    struct run_set *set = layers_current(&log_of(store)->layers);
    size_t n = set->n_gaps;

    for (size_t i = 0; i < n; i++)
        out[i] = set->gaps[i];
    run_set_unref(set);
    return n;
}

void store_log_close_gap(struct store *store, uint64_t serial, struct slice below)
{
    struct apply *a = &log_of(store)->apply;

    pthread_mutex_lock(&a->lock);
    log_of(store)->runs.healed.serial = serial;
    store_bound_set(&log_of(store)->runs.healed.high, below);
    pthread_cond_signal(&a->more);
    pthread_mutex_unlock(&a->lock);
}

static int close_gap(struct slice_run *run, struct job *job)
{
    struct run_set *draft = layers_txn_draft(&run->txn);

    if (draft)
        run_set_close_gap(draft, job->healed.serial, store_bound_slice(&job->healed.high));
    return draft ? 0 : ENOMEM;
}

/* Cuts the gap down to its first zone, or the own records of its first band, and returns what
 * counts those. */
static struct remake first_part(struct store_gap *gap)
{
    struct slice low = store_bound_slice(&gap->low), end;
    struct remake what = {.zone = zone_of(store_cursor_token(low))};
    struct store_range zone = zone_range(what.zone);
    struct scan_span_tokens bytes;

    end = scan_span_of(&zone, &bytes).high;
    if (store_key_is_own(low)) {
        bytes_put_token(bytes.first, zone.last + 1);
        end = zone.last == UINT64_MAX ? slice_str(RUN_FILTER_KEY) : slice_of(bytes.first, 8);
    }
    if (slice_compare(end, store_bound_slice(&gap->high)) < 0)
        store_bound_set(&gap->high, end);
    if (store_key_is_own(low)) {
        struct store_band_bytes band_bytes;
        struct slice last = store_band_range(order_band(zone.last), &band_bytes).high;

        what.first = gap->low;
        what.last = gap->high;
        if (slice_compare(store_bound_slice(&what.last), last) > 0)
            store_bound_set(&what.last, last);
    }
    return what;
}

/* Sets gap->low to where the gap begins now. False: nothing below gap->high is left of it. */
static bool find_rest(const struct run_set *set, struct store_gap *gap)
{
    for (size_t i = 0; i < set->n_gaps; i++) {
        const struct store_gap *open = &set->gaps[i];

        if (open->serial != gap->serial)
            continue;
        gap->low = open->low;
        if (slice_compare(store_bound_slice(&open->high), store_bound_slice(&gap->high)) < 0)
            gap->high = open->high;
        return slice_compare(store_bound_slice(&gap->low), store_bound_slice(&gap->high)) < 0;
    }
    return false;
}

/* The summaries still count the lost records, and the healed ones again. */
static int close_some(struct store_log *s, const struct store_gap *healed)
{
    struct job job = {close_gap, .healed = *healed};
    int r = COMMIT_FULL;

    if (find_rest(s->layers.current, &job.healed)) {
        struct remake what = first_part(&job.healed);

        r = remake_now(s, &what);
    }
    if (r == COMMIT_OK)
        r = run_job(s, &job);
    pthread_mutex_lock(&s->apply.lock);
    if (r != COMMIT_OK && s->runs.healed.serial == healed->serial &&
        slice_equal(store_bound_slice(&s->runs.healed.high), store_bound_slice(&healed->high)))
        s->runs.healed.serial = 0;
    pthread_mutex_unlock(&s->apply.lock);
    return r;
}

/* ---- the apply thread ---------------------------------------------------------------------- */

bool runs_are_due(struct store_log *s, uint64_t *ret_wait_ms)
{
    if (atomic_load(&s->compactor.has_finished) || s->runs.healed.serial != 0)
        return true;
    return (wants_manifest(s) || conversion_is_due(s, ret_wait_ms)) &&
           clock_ms() >= s->runs.retry_ms;
}

int runs_work(struct store_log *s)
{
    struct store_gap healed;
    uint64_t wait_ms = 0;
    int r = compactor_install(s);

    pthread_mutex_lock(&s->apply.lock);
    healed = s->runs.healed;
    pthread_mutex_unlock(&s->apply.lock);
    if (r >= 0 && healed.serial != 0)
        r = close_some(s, &healed);
    if (r >= 0 && wants_manifest(s) && clock_ms() >= s->runs.retry_ms)
        r = commit_manifest(s);
    if (r >= 0 && conversion_is_due(s, &wait_ms) && clock_ms() >= s->runs.retry_ms)
        r = convert_some(s);
    return r < 0 ? r : 0;
}
