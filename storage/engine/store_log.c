/* store_log: the store of a node: a log in front of LMDB.
 *
 *   submit --+--> active table --- freeze ---> frozen table --- apply (slices) ---> LMDB
 *            |    (owner's thread)                                                   |
 *            +--> log list --> log thread: group, sync --> durable --> reap          |
 *                              ^                                                     |
 *                              +------ released up to what LMDB holds <--------------+
 *   get, scan, sums: active, frozen, snapshot of LMDB (owner's thread)
 *
 * The log makes an operation durable, with one sync for all that arrive together. LMDB is written
 * later and in key order, so that each page is dirtied once for many records. A crash leaves LMDB
 * as of some finished slice, and the log since the last finished pass; merging by version makes the
 * replay idempotent.
 *
 * Closing brings everything to disk, so that the next start has nothing to replay.
 */
#include "storage/engine/store_log.h"

#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/os/file.h"
#include "storage/disk/fault_guard.h"
#include "storage/disk/suspect.h"
#include "storage/engine/store_log_impl.h"
#include "storage/log/clean_mark.h"

#define LOG_DIR_NAME "log"
/* A pass of random keys rewrites nearly every page of the data file, however many records it has.
 * With a quarter instead of a half, a put writes 1,100 bytes instead of 700. */
#define TABLES_PART_OF_FILE 2u
#define TABLES_PART_OF_MEMORY 16u
/* The address caches of all owners take at most this part of the node's memory, and at most this
 * many bytes: enough for 16 million records. */
#define INDEX_PART_OF_MEMORY 64u
#define INDEX_BYTES_MAX (256ull << 20)

void store_log_fail(struct store_log *s, const char *sentence)
{
    char told[COMMIT_WHY_BYTES + SUSPECT_SENTENCE_BYTES + 512];

    if (atomic_exchange(&s->failed, true))
        return;
    suspect_mark_told(s->dir, sentence, told, sizeof(told));
    s->config.fatal(s->config.ctx, told);
}

/* ---- what the parts below say -------------------------------------------------------------- */

static void on_damaged(void *ctx, const char *sentence)
{
    store_log_fail(ctx, sentence);
}

static void on_log_fatal(void *ctx, const char *sentence)
{
    store_log_fail(ctx, sentence);
}

static void on_log_short(void *ctx, const char *sentence)
{
    struct store_log *s = ctx;

    if (s->config.warn)
        s->config.warn(s->config.ctx, sentence);
}

static void on_durable(void *ctx, uint64_t lsn, const bool *touched)
{
    struct store_log *s = ctx;

    for (uint32_t q = 0; q < s->n_parts; q++)
        if (touched[q])
            s->config.notify(s->config.ctx, q);
    apply_durable(s, lsn);
}

static void on_room(void *ctx)
{
    notify_held_up(ctx);
}

/* ---- the rest of the table ----------------------------------------------------------------- */

static uint64_t log_store_durable(struct store *store)
{
    return log_durable(log_of(store)->log);
}

static uint64_t records_in_tables(const struct part *p)
{
    return table_count(p->active) + (p->frozen ? table_count(p->frozen) : 0);
}

static uint64_t count_tombstones(const struct store_log *s)
{
    uint64_t n = 0;

    for (uint32_t z = 0; z < ZONES; z++)
        n += atomic_load_explicit(&s->zone_tombstones[z], memory_order_relaxed);
    return n;
}

#define COPY(field, ...) stats.field = atomic_load_explicit(&s->counts.field, memory_order_relaxed);

static int log_store_stats(struct store *store, uint32_t queue, struct store_stats *ret)
{
    struct store_log *s = log_of(store);
    struct store_stats stats = {
        .used_bytes = atomic_load_explicit(&s->env.used_bytes, memory_order_relaxed),
        .n_records = atomic_load_explicit(&s->env.n_records, memory_order_relaxed) +
                     atomic_load(&s->runs.n_records) + records_in_tables(&s->parts[queue]),
        .n_in_memory = records_in_tables(&s->parts[queue]),
        .n_tombstones = count_tombstones(s),
        .durable = log_durable(s->log),
    };
    int r = space_of_fs(&s->space, &stats.fs_bytes, &stats.fs_free_bytes);

    STORE_FIGURES(COPY)
    stats.n_syncs = log_n_syncs(s->log); /* the log counts them itself */
    for (size_t i = 0; i < WORK_CLASSES; i++)
        stats.work_us[i] = atomic_load(&s->apply.schedule.work_us[i]) +
                           atomic_load(&s->compactor.schedule.work_us[i]) +
                           atomic_load(&s->scrubber.schedule.work_us[i]);
    store_log_space_stats(s, &stats);
    lmdb_file_stats(&s->env, &stats);
    store_log_size_stats(s, &stats);
    (void)compactor_stats(s, &stats.runs);
    pthread_mutex_lock(&s->apply.lock);
    stats.compact = s->eraser.told;
    pthread_mutex_unlock(&s->apply.lock);
    if (r == 0)
        *ret = stats;
    return r;
}

/* ---- close --------------------------------------------------------------------------------- */

static void part_deinit(struct part *p)
{
    table_free(p->active);
    p->active = NULL;
    table_free(p->frozen);
    part_free_retired(p);
    free(p->dones);
    free(p->done_bytes);
    free(p->made);
    loads_free(p->loaded);
    digest_cache_clear(&p->known);
    index_set_unref(p->indexes);
    pthread_mutex_destroy(&p->lock);
}

/* The threads have ended, or never began. */
static void store_free(struct store_log *s)
{
    reader_pool_deinit(&s->get_pool);
    reader_pool_deinit(&s->try_pool);
    compactor_deinit(&s->compactor);
    log_free(s->log);
    layers_close(&s->layers);
    lmdb_env_close(&s->env);
    for (uint32_t q = 0; s->parts && q < s->n_parts; q++)
        part_deinit(&s->parts[q]);
    free(s->parts);
    facts_deinit(&s->facts);
    apply_deinit(s);
    space_deinit(&s->space);
    scrubber_deinit(s);
    indexes_deinit(&s->indexes);
    pthread_mutex_destroy(&s->mark_lock);
    free(s->zone_max);
    free(s->spot_max);
    free(s->zone_loading);
    free(s->zone_unsettled);
    free(s->zone_raised);
    free(s->zone_wiped);
    free(s->zone_tombstones);
    free(s->dir);
    free(s);
}

/* Writes the CLEAN mark if the whole log is applied, so that the next start need not search it. */
static void say_clean(struct store_log *s)
{
    struct log_place last = log_last(s->log);

    if (last.seq == s->apply.seq_applied && !atomic_load(&s->failed))
        clean_mark_write(s->dir, s->log_id, &last);
}

static void log_store_close(struct store *store)
{
    struct store_log *s = log_of(store);

    reader_pool_deinit(&s->get_pool);
    reader_pool_deinit(&s->try_pool);
    scrubber_stop(s);
    compactor_ask_to_stop(s);
    apply_stop(s);
    log_stop(s->log);
    if (!atomic_load(&s->failed) && apply_rest(s) == 0)
        say_clean(s);
    store_free(s);
}

static void log_store_know_tokens(struct store *store, const struct token_space *space)
{
    lmdb_env_know_tokens(&log_of(store)->env, space);
}

static const struct store_ops log_ops = {
    .submit = store_log_submit,
    .reap = store_log_reap,
    .durable = log_store_durable,
    .get = store_log_get,
    .get_many = store_log_get_many,
    .scan = store_log_scan,
    .read_end = store_log_read_end,
    .fetch = store_log_fetch,
    .try_begin = store_log_try_begin,
    .try_end = store_log_try_end,
    .fetched = store_log_fetched,
    .is_cold = store_log_is_cold,
    .meta_get = store_log_meta_get,
    .clock_bound = store_log_clock_bound,
    .load = store_log_load,
    .wipe = store_log_wipe,
    .purge = store_log_purge,
    .vnode_info = store_log_vnode_info,
    .leaves = store_log_leaves,
    .bucket_info = store_log_bucket_info,
    .cut = store_log_cut,
    .weigh = store_log_weigh,
    .estimate = store_log_estimate,
    .sum = store_log_sum,
    .scrub = store_log_scrub,
    .scrubbed = store_log_scrubbed,
    .know_tokens = log_store_know_tokens,
    .define = store_log_define,
    .index_info = store_log_index_info,
    .mark = store_log_mark,
    .format = store_log_format,
    .compact = store_log_compact,
    .gaps = store_log_gaps,
    .close_gap = store_log_close_gap,
    .stats = log_store_stats,
    .close = log_store_close,
};

void store_log_guard_faults(struct store *store)
{
    lmdb_env_guard_faults(&log_of(store)->env);
}

/* ---- open ---------------------------------------------------------------------------------- */

static int explain(char *why, int error, const char *dir, const char *what)
{
    snprintf(why, STORE_WHY_BYTES, "store %.200s: %.256s", dir, what);
    return error;
}

static int part_init(struct part *p)
{
    memset(p, 0, sizeof(*p));
    atomic_store(&p->active_first, LSN_NONE);
    atomic_store(&p->frozen_first, LSN_NONE);
    pthread_mutex_init(&p->lock, NULL);
    p->loaded_tail = &p->loaded;
    p->active = table_new();
    return p->active ? 0 : -ERR_NO_MEMORY;
}

static int parts_init(struct store_log *s)
{
    int r = 0;

    s->zone_max = calloc(BUCKET_GROUPS, sizeof(*s->zone_max));
    s->spot_max = calloc(ORDER_BANDS, sizeof(*s->spot_max));
    s->zone_loading = calloc(ZONES, sizeof(*s->zone_loading));
    s->zone_unsettled = calloc(ZONES, sizeof(*s->zone_unsettled));
    s->zone_raised = calloc(ZONES, sizeof(*s->zone_raised));
    s->zone_wiped = calloc(ZONES, sizeof(*s->zone_wiped));
    s->zone_tombstones = calloc(ZONES, sizeof(*s->zone_tombstones));
    s->parts = aligned_alloc(64, s->n_parts * sizeof(*s->parts));
    if (!s->zone_max || !s->spot_max || !s->zone_raised || !s->zone_loading || !s->zone_unsettled ||
        !s->zone_wiped || !s->zone_tombstones || !s->parts) {
        free(s->parts);
        s->parts = NULL;
        return -ERR_NO_MEMORY;
    }
    for (uint32_t q = 0; q < s->n_parts; q++) {
        int e = part_init(&s->parts[q]);

        r = r < 0 ? r : e;
    }
    return r;
}

static uint64_t clamp(uint64_t n, uint64_t min, uint64_t max)
{
    return n < min ? min : n > max ? max : n;
}

static uint64_t machine_bytes(void)
{
    return (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
}

static uint64_t tables_bytes_max(const struct store_log *s, bool flushes)
{
    uint64_t least = flushes ? clamp(s->memory_bytes / 4, STORE_LOG_TABLES_BYTES_MIN,
                                     STORE_LOG_TABLES_BYTES_RUNS)
                             : STORE_LOG_TABLES_BYTES_MIN;

    return clamp(s->memory_bytes / TABLES_PART_OF_MEMORY, least, STORE_LOG_TABLES_BYTES_MAX);
}

static uint64_t log_bytes_for(uint64_t tables)
{
    uint64_t bytes = tables * STORE_LOG_BYTES_FACTOR;

    return bytes < STORE_LOG_BYTES_MIN ? STORE_LOG_BYTES_MIN : bytes;
}

void store_log_resize(struct store_log *s)
{
    uint64_t tables = s->tables_bytes;

    if (!tables && s->layers.flushes)
        tables = tables_bytes_max(s, true);
    else if (!tables)
        tables = clamp(atomic_load(&s->env.used_bytes) / TABLES_PART_OF_FILE,
                       STORE_LOG_TABLES_BYTES_MIN, tables_bytes_max(s, false));
    atomic_store(&s->part_bytes_max, tables / s->n_owners);
    if (!s->log_bytes_fixed)
        atomic_store(&s->log_bytes_max, log_bytes_for(tables));
}

/* Returns the most that the log may ever hold. */
static uint64_t choose_sizes(struct store_log *s, const struct store_log_options *o)
{
    s->slice_records = o->slice_records ? o->slice_records : SLICE_RECORDS_MAX;
    s->chunk_records = o->chunk_records ? o->chunk_records : CHUNK_RECORDS_MAX;
    s->tables_bytes = o->tables_bytes;
    s->log_bytes_fixed = o->log_bytes_max > 0;
    atomic_store(&s->log_bytes_max, o->log_bytes_max);
    store_log_resize(s);
    return o->log_bytes_max
               ? o->log_bytes_max
               : log_bytes_for(o->tables_bytes ? o->tables_bytes : tables_bytes_max(s, true));
}

static int choose_log_dir(const struct store_log_options *o, char *out, size_t size, char *why)
{
    int n = o->log_dir ? snprintf(out, size, "%s", o->log_dir)
                       : snprintf(out, size, "%s/" LOG_DIR_NAME, o->lmdb.dir);

    if (n < 0 || (size_t)n >= size)
        return explain(why, -ERR_IO, o->lmdb.dir, "the name of its log's directory is too long");
    if (mkdir(out, 0700) != 0 && errno != EEXIST)
        return explain(why, errno == ENOSPC ? -ERR_NO_SPACE : -ERR_IO, o->lmdb.dir,
                       "cannot create the directory of its log");
    if (file_sync_above(out) < 0)
        return explain(why, -ERR_IO, o->lmdb.dir, "cannot sync the directory of its log");
    return 0;
}

static bool share_disk(const char *a, const char *b)
{
    struct stat x, y;

    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev;
}

static int start(struct store_log *s, const struct store_log_options *o, char *why)
{
    char log_dir[4096];
    struct log_options log = {.dir = log_dir,
                              .segment_bytes = o->segment_bytes,
                              .n_queues = s->n_parts,
                              .needs_old = o->needs_log,
                              .on_durable = on_durable,
                              .on_room = on_room,
                              .on_short = on_log_short,
                              .on_fatal = on_log_fatal,
                              .ctx = s};
    int r = choose_log_dir(o, log_dir, sizeof(log_dir), why);

    if (r < 0)
        return r;
    s->log_shares_disk = share_disk(s->dir, log_dir);
    log.bytes_max = choose_sizes(s, o);
    lmdb_index_reads(&s->env, s->n_owners,
                     clamp(s->memory_bytes / INDEX_PART_OF_MEMORY, 0, INDEX_BYTES_MAX));
    r = store_log_recover(s, &log, why);
    if (r < 0)
        return r;
    r = log_start(s->log);
    if (r == 0)
        r = apply_start(s);
    if (r < 0) {
        compactor_ask_to_stop(s);
        log_stop(s->log);
    }
    return r < 0
               ? explain(why, r, s->dir,
                         "cannot start its threads (check the limit of tasks: TasksMax, ulimit -u)")
               : 0;
}

static void warn_of_disk(struct store_log *s)
{
    char why[FS_KIND_WHY_BYTES];

    if (s->config.warn && lmdb_env_warning(&s->env, why))
        s->config.warn(s->config.ctx, why);
    if (s->config.warn && lmdb_layout_warning(why))
        s->config.warn(s->config.ctx, why);
}

static int store_open(struct store_log *s, const struct store_log_options *o, char *why)
{
    struct store_lmdb_options lmdb = o->lmdb;
    int r = parts_init(s);

    if (r == 0)
        r = space_init(&s->space, o->lmdb.dir, 0);
    s->space.skips_reserve = o->skips_reserve;
    if (r < 0 || !s->dir)
        return explain(why, -ERR_NO_MEMORY, o->lmdb.dir, "out of memory");
    s->env.dir = s->dir;
    s->memory_bytes = o->memory_bytes ? o->memory_bytes : machine_bytes();
    lmdb.maps_all = o->runs != STORE_RUNS_NEVER;
    r = lmdb_env_open(&s->env, &lmdb, why);
    if (r < 0)
        return r;
    warn_of_disk(s);
    lmdb_env_guard_faults(&s->env); /* until opened */
    r = store_log_mend_mark(s, why);
    if (r == 0)
        r = runs_open(s, o, why);
    if (r == 0)
        r = start(s, o, why);
    fault_guard_remove();
    return r;
}

int store_log_open(const struct store_config *config, const struct store_log_options *options,
                   struct store **ret, char *why)
{
    struct store_log *s = calloc(1, sizeof(*s));
    int r;

    if (!s)
        return explain(why, -ERR_NO_MEMORY, options->lmdb.dir, "out of memory");
    /* Workers call this later. Under another allocator, such as ASan's, the first call sets up
     * glibc's own heap, and two threads that do so at once crash. */
    malloc_trim(0);
    s->store.ops = &log_ops;
    s->config = *config;
    s->n_parts = config->n_workers + 1;
    s->n_owners = config->n_owners ? config->n_owners : s->n_parts > 1 ? s->n_parts - 1 : 1;
    s->dir = strdup(options->lmdb.dir);
    s->env = (struct lmdb_env){
        .n_queues = s->n_parts + READERS_BESIDE_PARTS, .damaged = on_damaged, .ctx = s};
    pthread_mutex_init(&s->mark_lock, NULL);
    scrubber_init(s);
    indexes_init(&s->indexes);
    compactor_init(&s->compactor);
    r = facts_init(&s->facts);
    if (r == 0)
        r = store_log_cold_init(s);
    if (r == 0)
        r = apply_init(s);
    if (r == 0)
        r = store_open(s, options, why);
    if (r < 0) {
        store_free(s);
        return r;
    }
    *ret = &s->store;
    return 0;
}
