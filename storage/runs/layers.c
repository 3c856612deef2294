/* layers: see layers.h.
 *
 * A reader needs the run set of exactly its snapshot, or records and summaries would disagree. So
 * it reads the set's generation in that snapshot, and takes the current or the pending set. If both
 * are later ones by then, it takes another snapshot.
 *
 * Nothing is lent from a run: keys are rebuilt and values expanded. So only a queue's newest set is
 * held, and no bytes of a run are touched outside the fault guard.
 */
#include "storage/runs/layers.h"

#include <stdio.h>
#include <stdlib.h>

#include "storage/disk/fault_guard.h"
#include "storage/lmdb/store_lmdb_local_index.h"
#include "storage/runs/manifest.h"

/* Snapshots in a row that a commit may overtake within microseconds. More mean that the data file
 * shows a generation that is not its own. */
#define SNAPSHOT_TRIES_MAX 64u

/* ---- opening ------------------------------------------------------------------------------- */

static int read_manifest(struct layers *l, char *why)
{
    uint64_t next_id = 0;
    int r = lmdb_snapshot_next(l->env, 0);

    if (r == 0)
        r = manifest_read(l->env, 0, &l->current, &next_id, why);
    if (r == 0 && l->current->generation > 0) {
        atomic_store(&l->has_manifest, true);
        atomic_store(&l->rewrites_manifest, !manifest_is_intact(l->env, 0, l->current));
    }
    lmdb_snapshots_end(l->env, 0);
    atomic_store(&l->next_run_id, next_id);
    return r;
}

int layers_open(struct layers *l, struct lmdb_env *env, size_t sample_bytes, char *why)
{
    int r;

    l->env = env;
    pthread_mutex_init(&l->lock, NULL);
    dictionary_trainer_init(&l->trainer, sample_bytes);
    l->readers = calloc(env->n_queues + 1, sizeof(*l->readers));
    l->changes = calloc(1, sizeof(*l->changes));
    l->aside = calloc(1, sizeof(*l->aside));
    snprintf(why, STORE_WHY_BYTES, "store %.200s: out of memory", env->dir);
    r = l->readers && l->changes && l->aside ? read_manifest(l, why) : -ERR_NO_MEMORY;
    for (size_t i = 0; r == 0 && i < l->current->dictionaries.n; i++)
        dictionary_trainer_adopt(&l->trainer, l->current->dictionaries.list[i]);
    for (uint32_t q = 0; r == 0 && q < env->n_queues; q++)
        arena_init(&l->readers[q].lent, SIZE_MAX);
    return r;
}

void layers_close(struct layers *l)
{
    if (!l->env)
        return;
    for (uint32_t q = 0; l->readers && q <= l->env->n_queues; q++) {
        struct layers_reader *r = &l->readers[q];

        run_set_unref(r->set);
        record_cache_deinit(&r->cache);
        arena_deinit(&r->lent);
        dictionary_codec_deinit(&r->codec);
        run_merge_deinit(&r->walk.merge);
    }
    for (size_t i = 0; l->failed && i < l->failed->n_runs; i++)
        l->failed->runs[i]->is_listed = true; /* the next start knows */
    run_set_unref(l->failed);
    run_set_unref(l->current);
    (void)layers_remove_retired(l);
    if (l->aside)
        run_merge_deinit(&l->aside->merge);
    dictionary_trainer_deinit(&l->trainer);
    pthread_mutex_destroy(&l->lock);
    free(l->aside);
    free(l->changes);
    free(l->readers);
}

void layers_cache_reads(struct layers *l, uint32_t n, uint64_t bytes)
{
    for (uint32_t q = 0; q < n; q++)
        l->readers[q].cache = (struct record_cache){(size_t)(bytes / n), l->changes};
}

void layers_rest(struct layers *l, uint64_t now_ms)
{
    dictionary_trainer_tick(&l->trainer, now_ms);
    dictionary_codec_rest(&l->readers[l->env->n_queues].codec);
}

struct run_set *layers_current(struct layers *l)
{
    struct run_set *set;

    pthread_mutex_lock(&l->lock);
    set = run_set_ref(l->current);
    pthread_mutex_unlock(&l->lock);
    return set;
}

bool layers_remove_retired(struct layers *l)
{
    for (;;) {
        struct run **at = &l->retired, *run;
        bool has_any;

        pthread_mutex_lock(&l->lock);
        while (*at && atomic_load(&(*at)->refs) > 1)
            at = &(*at)->next_retired;
        run = *at;
        if (run)
            *at = run->next_retired;
        has_any = l->retired != NULL;
        l->is_removing = run != NULL;
        pthread_mutex_unlock(&l->lock);
        if (!run)
            return has_any;
        run_unref(run);
    }
}

bool layers_has_retired(struct layers *l)
{
    bool has;

    pthread_mutex_lock(&l->lock);
    has = l->retired || l->is_removing;
    pthread_mutex_unlock(&l->lock);
    return has;
}

/* ---- snapshots ----------------------------------------------------------------------------- */

/* 0; 1: the set of this snapshot is gone; negative. */
static int take_set(struct layers *l, uint32_t queue)
{
    struct run_set *set;
    uint64_t generation;
    int r = manifest_generation(l->env, queue, &generation);

    if (r < 0)
        return r;
    pthread_mutex_lock(&l->lock);
    set = l->pending && l->pending->generation == generation ? l->pending : l->current;
    r = set->generation != generation;
    if (r == 0 && generation > 0)
        l->readers[queue].set = run_set_ref(set);
    pthread_mutex_unlock(&l->lock);
    return r;
}

int layers_snapshot_next(struct layers *l, uint32_t queue)
{
    struct layers_reader *reader = &l->readers[queue];

    for (unsigned n = 0; n < SNAPSHOT_TRIES_MAX; n++) {
        int r = lmdb_snapshot_next(l->env, queue);
        struct run_set *before = reader->set;

        if (r < 0 || !atomic_load(&l->has_manifest))
            return r;
        reader->set = NULL;
        r = take_set(l, queue);
        if (r == 0) {
            run_set_unref(before);
            return 0;
        }
        reader->set = before;
        lmdb_snapshot_undo(l->env, queue);
        if (r < 0)
            return r;
    }
    return -ERR_CORRUPT;
}

void layers_snapshots_end(struct layers *l, uint32_t queue)
{
    struct layers_reader *reader = &l->readers[queue];

    lmdb_snapshots_end(l->env, queue);
    record_cache_release(&reader->cache);
    if (!reader->set)
        return;
    run_set_unref(reader->set);
    reader->set = NULL;
    arena_reset(&reader->lent, SIZE_MAX);
}

void layers_check_manifest(struct layers *l, uint32_t queue)
{
    const struct run_set *set = l->readers[queue].set;

    if (set && !manifest_is_intact(l->env, queue, set))
        atomic_store(&l->rewrites_manifest, true);
}

/* ---- single reads -------------------------------------------------------------------------- */

int layers_decode(struct layers *l, struct codec *codec, const struct block_entry *entry,
                  uint8_t *out, struct state *ret)
{
    uint8_t *value = slice_put(out, entry->header);
    int r = entry->kind == BLOCK_RECORD ? (int)entry->value.len : -ERR_CORRUPT;

    if (r >= 0 && entry->dictionary)
        r = dictionary_expand(codec, entry->dictionary, entry->value, value);
    else if (r >= 0)
        slice_put(value, entry->value);
    if (r >= 0)
        r = record_decode(entry->key, slice_of(out, entry->header.len + (size_t)r), ret);
    /* An intact copy would have the heal look needless. */
    if (r == -ERR_CORRUPT)
        record_changes_note(l->changes, entry->key, atomic_load(&l->env->newest) + 1);
    return r;
}

/* Moves the value out of the reader's scratch. */
static int keep(struct layers *l, uint32_t queue, struct slice store_key, enum layers_use use,
                struct state *state)
{
    struct layers_reader *reader = &l->readers[queue];
    struct slice record = slice_of(reader->record, record_header_bytes(state) + state->value.len);
    uint8_t *copy;

    if (use == LAYERS_PEEK ||
        (use == LAYERS_CACHE && record_cache_add(&reader->cache, store_key, record,
                                                 lmdb_snapshot_commit(l->env, queue), state)))
        return 0;
    copy = arena_alloc(&reader->lent, state->value.len);
    if (!copy)
        return -ERR_NO_MEMORY;
    state->value = slice_keep(&copy, state->value);
    return 0;
}

/* As run_set_find, but a marker is RUN_NONE. The caller has entered the fault guard. */
static int find(struct layers_reader *reader, enum run_space space, struct lmdb_page_check check,
                struct slice key, struct block_entry *ret)
{
    int r = run_set_find(reader->set, space, &check, key, &reader->head, ret);

    return r == RUN_FOUND && ret->kind == BLOCK_MARKER ? RUN_NONE : r;
}

int layers_get_of_both(struct layers *l, uint32_t queue, struct slice store_key, uint64_t hash,
                       enum layers_use use, struct state *ret)
{
    struct layers_reader *reader = &l->readers[queue];
    struct block_entry entry;
    int r;

    *ret = (struct state){0};
    fault_guard_enter();
    r = find(reader, RUN_RECORDS, lmdb_try_check(l->env, queue), store_key, &entry);
    if (r == RUN_FOUND)
        r = layers_decode(l, &reader->codec, &entry, reader->record, ret);
    fault_guard_leave();
    if (r != RUN_NONE)
        return r == 0 ? keep(l, queue, store_key, use, ret) : r == -ERR_NOT_YET ? 0 : r;
    r = lmdb_env_get(l->env, queue, store_key, hash, ret);
    if (r == 0 && ret->kind == STATE_NONE && run_set_is_in_gap(reader->set, store_key))
        return -ERR_CORRUPT;
    return r;
}

void layers_prefetch_records(const struct layers *l, uint32_t queue, const uint64_t *hashes,
                             size_t n)
{
    if (l->readers[queue].cache.ring)
        record_cache_prefetch(&l->readers[queue].cache, hashes, n);
    else
        lmdb_env_prefetch_records(l->env, queue, hashes, n);
}

bool layers_get_would_wait(struct layers *l, uint32_t queue, struct slice store_key)
{
    struct layers_reader *reader = &l->readers[queue];
    struct block_entry entry;
    int r = RUN_NONE;

    fault_guard_enter();
    if (reader->set)
        r = find(reader, RUN_RECORDS, lmdb_memory_check(), store_key, &entry);
    fault_guard_leave();
    return lmdb_get_would_wait(l->env, queue, r == RUN_NONE ? store_key : (struct slice){0},
                               r == -ERR_NOT_YET);
}

int layers_find_entry(struct layers *l, uint32_t queue, struct slice entry)
{
    struct layers_reader *reader = &l->readers[queue];
    struct block_entry found;
    int r = reader->set ? find(reader, RUN_ENTRIES, (struct lmdb_page_check){0}, entry, &found)
                        : RUN_NONE;

    return r == RUN_NONE ? lmdb_env_find_entry(l->env, queue, entry) : r;
}
