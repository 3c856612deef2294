/* store_log_local_index_build: builds and drops local indexes on the apply thread, so that the data
 * file matches the definitions.
 *
 *   defined --> mark, with a new serial --> build: the mark moves along the ring --> built
 *                     ^                                   |                            |
 *                     '--- if still defined --- mark deleted <-------------------------'
 *                                                    '--> sweep: entries without a mark go
 *
 * Each slice is one transaction, and does the first of these that is needed: delete marks, sweep,
 * create a mark, build. All its state is in the data file, so a crash loses one slice. Slices run
 * between all other work, even between those of a pass, when the scheduler allows.
 *
 * Records have priority. A build stops while there is still space for puts. If records cannot be
 * written together with their entries, for lack of space or because of damage, all marks are
 * deleted, which takes a few pages. The records then need no entries, and the sweep frees space.
 */
#include "storage/engine/store_log_impl.h"

#include <stdio.h>

#include "proto/base/number.h"
#include "proto/os/clocks.h"
#include "storage/disk/fault_guard.h"
#include "storage/record_counts.h"

/* Most pages that a slice dirties: 1 MB, behind which a sync of the log may wait. */
#define BUILD_PAGES_MAX 256u
/* Cost of reading one zone's summary, counted as this many records. */
#define BUILD_ZONE_RECORDS 64u
/* A large value counts as one more record for each of these bytes, since it is parsed. */
#define BUILD_RECORD_BYTES 256u
/* Records per slice after a full-sized slice found no space. */
#define BUILD_RECORDS_FEW 64u
/* Pause of a build that has no room, or no memory. */
#define BUILD_RETRY_MS 1000u
/* Pause after a damaged page. The next attempt may well meet it again, and warns each time. */
#define BUILD_DAMAGE_MS 60000u

#define FORMAT_DERIVED (STORE_FORMAT_RELEASED + LEVEL_QUERIES)

enum step {
    DOES_NOTHING, /* nothing is left to do */
    DOES_GIVE_UP,
    DOES_DROP,
    DOES_SWEEP,
    DOES_PAUSE, /* there is no room to build */
    DOES_BEGIN,
    DOES_BUILD
};

/* One slice. */
struct build {
    struct store_log *s;
    struct index_set *set; /* the definitions */
    bool gives_up;
    struct layers_txn txn;
    struct local_index_writer *writer;
    struct local_index_marks *marks;
    size_t n, n_max, pages_max;
    enum step step;
    uint32_t sweep_from; /* becomes that of the store when the transaction commits */
};

static bool is_full(const struct build *b)
{
    return b->n >= b->n_max || b->txn.tree.n_pages >= b->pages_max || b->writer->rc != 0;
}

static void count_work(struct build *b, size_t n_records)
{
    schedule_note_records(b->s, WORK_INDEX, n_records);
    b->n += n_records;
}

/* ---- marks (all return LMDB codes) --------------------------------------------------------- */

static bool is_defined(const struct build *b, const struct local_index_mark *mark)
{
    struct store_index index = {mark->bucket, mark->id, path_slice(&mark->path)};

    return index_set_find_same(b->set, &index) != NULL;
}

static int drop_marks(struct build *b)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < b->marks->n; i++) {
        const struct local_index_mark *mark = &b->marks->list[i];

        if (!b->gives_up && is_defined(b, mark))
            continue;
        b->step = b->gives_up ? DOES_GIVE_UP : DOES_DROP;
        b->sweep_from = b->sweep_from ? min_u32(b->sweep_from, mark->serial) : mark->serial;
        rc = lmdb_txn_mark_delete(&b->txn.tree, mark);
        if (rc == 0)
            rc = layers_txn_drop_entries(&b->txn, mark->serial);
    }
    return rc;
}

static bool has_mark(const struct build *b, uint32_t serial)
{
    size_t i = 0;

    while (i < b->marks->n && b->marks->list[i].serial != serial)
        i++;
    return i < b->marks->n;
}

/* The first definition without a mark, or NULL. All marks are defined, and both lists ascend. */
static const struct store_index *first_unmarked(const struct build *b)
{
    for (size_t i = 0; b->set && i < b->set->n; i++) {
        const struct store_index *index = &b->set->list[i].index;

        if (i == b->marks->n || b->marks->list[i].bucket != index->bucket ||
            b->marks->list[i].id != index->id)
            return index;
    }
    return NULL;
}

/* The transaction's number serves as the serial, so a transaction makes only one mark. */
static int make_mark(struct build *b, const struct store_index *index)
{
    struct local_index_mark mark = {.bucket = index->bucket,
                                    .id = index->id,
                                    .serial = (uint32_t)lmdb_txn_number(&b->txn.tree),
                                    .path.len = (uint16_t)index->path.len};

    while (mark.serial == 0 || has_mark(b, mark.serial))
        mark.serial++;
    slice_put(mark.path.bytes, index->path);
    return lmdb_txn_mark_put(&b->txn.tree, &mark);
}

static int sweep(struct build *b)
{
    uint32_t found, dropped = 0;

    b->step = DOES_SWEEP;
    while (b->sweep_from != 0 && !is_full(b)) {
        int rc = lmdb_txn_entry_first(&b->txn.tree, b->sweep_from, &found);

        if (rc != 0)
            return rc;
        b->sweep_from = found;
        if (found != dropped && has_mark(b, found)) {
            b->sweep_from++;
        } else if (found != 0) {
            dropped = found;
            count_work(b, 1);
            rc = lmdb_txn_entry_delete_found(&b->txn.tree);
            if (rc != 0)
                return rc;
        }
    }
    return 0;
}

/* ---- building ------------------------------------------------------------------------------ */

/* The mark that is least far, or NULL if all are built. It leads: the walk begins at its place. */
static const struct local_index_mark *least_built(const struct local_index_marks *marks)
{
    const struct local_index_mark *least = NULL;

    for (size_t i = 0; i < marks->n; i++) {
        const struct local_index_mark *mark = &marks->list[i];

        if (!mark->is_built && (!least || slice_compare(store_bound_slice(&mark->built),
                                                        store_bound_slice(&least->built)) < 0))
            least = mark;
    }
    return least;
}

/* True if the mark's records are among those that a walk for this bucket reads. */
static bool is_walked(const struct local_index_mark *mark, uint32_t bucket)
{
    return !mark->is_built &&
           (bucket_is_own(bucket) ? mark->bucket == bucket : !bucket_is_own(mark->bucket));
}

/* A walk for this bucket has come to this key; empty: to the end of the ring. */
static void move_marks(struct build *b, uint32_t bucket, struct slice key)
{
    for (size_t i = 0; i < b->marks->n; i++) {
        struct local_index_mark *mark = &b->marks->list[i];

        if (!is_walked(mark, bucket) || (key.len > 0 && local_index_mark_covers(mark, key)))
            continue;
        store_bound_set(&mark->built, key);
        mark->is_built = key.len == 0;
        mark->is_changed = true;
    }
}

static void add_entries(struct build *b, const struct lmdb_record *rec)
{
    uint64_t token;
    struct key key = rec->key;

    if (rec->error < 0 && (store_key_decode(rec->store_key, &token, &key) < 0 ||
                           lmdb_env_is_stray(&b->s->env, rec->store_key)))
        return;
    for (size_t i = local_index_marks_from(b->marks, key.bucket);
         i < b->marks->n && b->marks->list[i].bucket == key.bucket; i++)
        if (!local_index_mark_covers(&b->marks->list[i], rec->store_key))
            local_index_writer_add(b->writer, &b->marks->list[i], rec->store_key,
                                   rec->error < 0 ? NULL : &rec->state);
}

/* Walks a range from the leading mark on. LMDB_SIFT_END: to its end; 0: the slice is full. */
static int walk(struct build *b, const struct local_index_mark *lead, struct store_range range)
{
    struct lmdb_record rec;
    struct layers_sift sift;
    size_t n = 0;
    int rc;

    layers_txn_sift(&b->txn, range, store_bound_slice(&lead->built), &sift);
    while ((rc = layers_sift_next(&sift, &rec)) == 0) {
        if (n++ % APPLY_AHEAD_RECORDS == 0)
            read_ahead_of_walk(b->s, range, rec.store_key);
        add_entries(b, &rec);
        if (rec.error < 0 || rec.order != LMDB_IN_ORDER)
            continue; /* no search would find this place again */
        count_work(b, 1 + rec.state.value.len / BUILD_RECORD_BYTES);
        if (is_full(b)) {
            move_marks(b, lead->bucket, rec.store_key);
            break;
        }
    }
    return rc;
}

/* False if the zone's summary shows no record of any bucket that is being built. */
static bool zone_is_needed(struct build *b, uint32_t number)
{
    struct zone *z = b->s->apply.zone;
    struct slice bytes;

    if (lmdb_txn_zone_get(&b->txn.tree, number, &bytes) != 0 || !bytes.data)
        return true;
    b->n += BUILD_ZONE_RECORDS;
    if (zone_decode(bytes, number, z) < 0)
        return true;
    for (size_t i = 0; i < b->marks->n; i++) {
        const struct local_index_mark *mark = &b->marks->list[i];
        const uint32_t ids[] = {mark->bucket, mark->bucket};

        if (is_walked(mark, BUCKET_DEFAULT) &&
            (mark->bucket == BUCKET_DEFAULT ||
             record_counts_has_any(&z->buckets, (struct bucket_ids){ids, 1})))
            return true;
    }
    return false;
}

/* Goes on in the zone of the leading mark, or in its bucket's records of one band. */
static int build_piece(struct build *b, const struct local_index_mark *lead)
{
    uint64_t token = store_cursor_token(store_bound_slice(&lead->built));
    uint8_t low[STORE_CURSOR_BYTES_MAX], high[STORE_CURSOR_BYTES_MAX], next[8];
    struct store_range range = zone_range(zone_of(token));
    uint32_t band = order_band(token), bucket = lead->bucket;
    int rc = LMDB_SIFT_END;

    if (bucket_is_own(bucket)) {
        range.first = range.last = order_band_last(band);
        range.low = store_bound_encode(band, bucket, 0, (struct slice){0}, low);
        range.high =
            store_bound_encode(band, bucket, 1u << ORDER_AREA_BITS, (struct slice){0}, high);
    }
    if (bucket_is_own(bucket) || zone_is_needed(b, zone_of(token)))
        rc = walk(b, lead, range);
    if (rc != LMDB_SIFT_END)
        return rc;
    bytes_put_token(next, range.last + 1);
    move_marks(b, bucket, slice_of(next, range.last == UINT64_MAX ? 0 : sizeof(next)));
    return 0;
}

static int build_on(struct build *b)
{
    const struct local_index_mark *lead;
    int rc = 0;

    while (rc == 0 && !is_full(b) && (lead = least_built(b->marks)))
        rc = build_piece(b, lead);
    return rc;
}

/* ---- a slice ------------------------------------------------------------------------------- */

/* Does the first step that is needed, and sets b->step. */
static int take_step(struct build *b)
{
    const struct store_index *unmarked;
    int rc = drop_marks(b);

    if (rc != 0 || b->step != DOES_NOTHING || b->gives_up)
        return rc;
    if (b->sweep_from != 0)
        return sweep(b);
    unmarked = first_unmarked(b);
    if (!unmarked && !least_built(b->marks))
        return 0;
    b->step = !store_log_has_room_to_build(b->s) ? DOES_PAUSE : unmarked ? DOES_BEGIN : DOES_BUILD;
    if (b->step == DOES_PAUSE || !lmdb_has_derived(&b->s->env))
        return 0;
    return unmarked ? make_mark(b, unmarked) : build_on(b);
}

static int fill_and_commit(struct build *b, char why[COMMIT_WHY_BYTES])
{
    int rc;

    local_index_writer_open(b->writer, &b->txn);
    rc = local_index_writer_close(b->writer, b->writer->rc == 0 ? take_step(b) : 0);
    if (rc != 0 || b->step == DOES_NOTHING || b->step == DOES_PAUSE) {
        layers_txn_abort(&b->txn);
        return lmdb_txn_result(rc, false, why);
    }
    rc = lmdb_has_derived(&b->s->env) ? layers_txn_commit(&b->txn)
                                      : lmdb_txn_commit_derived(&b->txn.tree);
    return lmdb_txn_result(rc, true, why);
}

/* Returns as apply_try_slice. But -ERR_CORRUPT does not fail the store: no record waits for it. */
static int try_slice(struct build *b, size_t records_max)
{
    struct store_log *s = b->s;
    char why[COMMIT_WHY_BYTES] = "";
    int r, rc;

    b->writer = &s->indexes.writer;
    b->marks = &b->writer->marks;
    b->n = 0;
    b->n_max = records_max;
    b->pages_max = schedule_pages(s, BUILD_PAGES_MAX);
    b->step = DOES_NOTHING;
    b->sweep_from = s->indexes.sweep_from;
    fault_guard_enter();
    rc = layers_txn_begin(&s->layers, &b->txn);
    r = rc == 0 ? fill_and_commit(b, why) : lmdb_txn_result(rc, false, why);
    fault_guard_leave();
    if (r == COMMIT_OK)
        s->indexes.sweep_from = b->sweep_from;
    else if (r == -ERR_CORRUPT && b->step == DOES_SWEEP)
        s->indexes.sweep_from = 0; /* no search gets past the damage: those entries stay */
    else if (r < 0 && r != -ERR_CORRUPT)
        store_log_fail_disk(s, why);
    return r;
}

bool build_give_up(struct store_log *s, const char *cause)
{
    struct build b = {.s = s, .gives_up = true};
    char sentence[STORE_WHY_BYTES];

    if (!lmdb_has_derived(&s->env) || try_slice(&b, 0) != COMMIT_OK)
        return false;
    atomic_store(&s->indexes.is_damaged, false);
    atomic_store(&s->indexes.has_work, true);
    if (b.step != DOES_GIVE_UP)
        return false;
    snprintf(sentence, sizeof(sentence),
             "store %.200s: %s. Its indexes are removed and rebuilt; queries scan until then",
             s->dir, cause);
    if (s->config.warn)
        s->config.warn(s->config.ctx, sentence);
    return true;
}

bool build_has_work(const struct store_log *s)
{
    return atomic_load(&s->indexes.has_work) && atomic_load(&s->format) >= FORMAT_DERIVED &&
           !atomic_load(&s->indexes.is_paused);
}

bool build_is_due(struct store_log *s, uint64_t *ret_wait_ms)
{
    uint64_t now_ms;

    if (!atomic_load(&s->indexes.has_work) || atomic_load(&s->format) < FORMAT_DERIVED)
        return false;
    now_ms = clock_ms();
    if (now_ms >= s->indexes.next_ms) /* puts may wait for the space that a sweep frees */
        return (s->indexes.sweep_from != 0 && atomic_load(&s->space.low)) ||
               schedule_allows(s, WORK_INDEX, ret_wait_ms);
    *ret_wait_ms = min_u64(*ret_wait_ms, s->indexes.next_ms - now_ms);
    return false;
}

/* The pause after a slice with the result r, if it has met trouble. */
static uint64_t rest_ms(const struct build *b, int r)
{
    if (r == -ERR_CORRUPT && b->step != DOES_SWEEP)
        return BUILD_DAMAGE_MS;
    if (r != COMMIT_OK || b->step == DOES_PAUSE || atomic_load(&b->s->indexes.is_damaged))
        return BUILD_RETRY_MS;
    return 0;
}

int build_run(struct store_log *s)
{
    struct indexes *x = &s->indexes;
    uint64_t wait_ms = 0, begin_ns;
    struct build b = {.s = s};
    int r;

    if (!build_is_due(s, &wait_ms))
        return 0;
    begin_ns = clock_ns();
    atomic_store(&x->has_work, false); /* before all that may have raised it is read */
    if (atomic_load(&x->is_damaged))
        build_give_up(s, "an entry of an index is missing or damaged");
    b.set = indexes_defined(x);
    r = atomic_load(&s->failed) ? -ERR_IO : try_slice(&b, schedule_records(s));
    if (r == COMMIT_FULL && s->slice_records > BUILD_RECORDS_FEW)
        r = try_slice(&b, BUILD_RECORDS_FEW);
    index_set_unref(b.set);
    if (r < 0 && r != -ERR_CORRUPT)
        return r;
    if (r == -ERR_CORRUPT && b.step == DOES_BUILD && x->writer.rc != 0)
        atomic_store(&x->is_damaged, true);
    space_measure(s);
    atomic_store(&x->is_paused, r == COMMIT_FULL || b.step == DOES_PAUSE);
    if (r != COMMIT_OK || b.step != DOES_NOTHING || atomic_load(&x->is_damaged))
        atomic_store(&x->has_work, true);
    schedule_charge(s, WORK_INDEX, begin_ns);
    x->next_ms = clock_ms() + rest_ms(&b, r);
    return 0;
}
