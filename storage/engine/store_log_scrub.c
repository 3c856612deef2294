/* store_log_scrub: the scrub thread, which re-reads the data file and checks it.
 *
 *   asker --scrub--> [asked] --> thread: snapshot, records of a zone against its summary
 *                                  |                 | the zone has ended and they disagree
 *   asker <--scrubbed-- [done] <---+<-- scrubber_remade <-- apply: rebuilds it, in a transaction
 *            notify
 *
 * The scrub has its own thread because it reads cold data, and neither an owner nor the apply
 * thread may wait for that. Each slice reads one snapshot and nothing else, so it needs no
 * coordination with owners: tables, half-done loads and unapplied wipes are either not in the
 * snapshot, or in it with a matching summary.
 *
 * Only the apply thread writes summaries. It recounts the zone's records in its own transaction;
 * the scrub's finding is only the trigger. The scrub has just read these records, so they are in
 * memory and the apply thread does not wait for the disk.
 *
 * The own records of a band follow the others of its last zone. A slice of them checks the chunks
 * that it has touched, and those are rebuilt at once: a band may hold all of a node's records.
 *
 * The thread begins with the first slice that is asked for, and sleeps between them. The caller
 * decides how much it wants read; beside clients a slice also waits for the scheduler.
 */
#include "proto/os/clocks.h"
#include "proto/os/thread.h"
#include "storage/engine/store_log_impl.h"

#include <assert.h>

#include "storage/disk/fault_guard.h"
#include "storage/scrub_fold.h"

void scrubber_init(struct store_log *s)
{
    pthread_mutex_init(&s->scrubber.lock, NULL);
    thread_cond_init(&s->scrubber.more);
    schedule_init(&s->scrubber.schedule);
}

void scrubber_deinit(struct store_log *s)
{
    pthread_cond_destroy(&s->scrubber.more);
    pthread_mutex_destroy(&s->scrubber.lock);
}

/* ---- the apply thread ---------------------------------------------------------------------- */

static void scrubber_remade(struct store_log *s, int error)
{
    struct scrubber *c = &s->scrubber;

    pthread_mutex_lock(&c->lock);
    c->remaking = false;
    c->remake_error = error;
    pthread_cond_broadcast(&c->more);
    pthread_mutex_unlock(&c->lock);
}

static int remake_slice(struct store_log *s, void *what, size_t records_max,
                        char why[COMMIT_WHY_BYTES])
{
    return slice_remake(s, what, why);
}

int remake_now(struct store_log *s, struct remake *what)
{
    return apply_try_slice(s, remake_slice, what, 0);
}

int remake_run(struct store_log *s, struct remake what)
{
    int r = remake_now(s, &what);

    if (r < 0)
        return r;
    if (r > 0)
        what.error = r == COMMIT_NO_MEMORY ? -ERR_NO_MEMORY : -ERR_NO_SPACE;
    scrubber_remade(s, what.error);
    return 0;
}

int remake_stray(struct store_log *s)
{
    struct remake m;
    int r;

    pthread_mutex_lock(&s->apply.lock);
    m = s->apply.stray;
    s->apply.stray.zone = ZONES;
    pthread_mutex_unlock(&s->apply.lock);
    r = m.zone < ZONES ? remake_now(s, &m) : 0;
    return r < 0 ? r : 0;
}

void zone_tell_owner(struct store_log *s, uint32_t number, struct version max)
{
    struct part *p = &s->parts[part_of(s, zone_range(number).first)];

    pthread_mutex_lock(&p->lock);
    s->zone_raised[number] = max;
    atomic_store_explicit(&p->has_raised, true, memory_order_release);
    pthread_mutex_unlock(&p->lock);
}

/* ---- the owner ----------------------------------------------------------------------------- */

void part_take_raised(struct store_log *s, uint32_t queue)
{
    struct part *p = &s->parts[queue];

    pthread_mutex_lock(&p->lock);
    atomic_store(&p->has_raised, false);
    for (uint32_t z = 0; z < ZONES; z++) {
        if (part_of(s, zone_range(z).first) == queue &&
            version_compare(s->zone_raised[z], (struct version){0}) > 0)
            zone_saw_in_any(s, z, s->zone_raised[z]);
    }
    pthread_mutex_unlock(&p->lock);
}

/* ---- a slice ------------------------------------------------------------------------------- */

/* Has the apply thread rebuild the summary, and waits. 0; an error; 1: the store is closing. */
static int have_remade(struct store_log *s, const struct remake *what)
{
    struct scrubber *c = &s->scrubber;
    int r;

    pthread_mutex_lock(&c->lock);
    c->remaking = true;
    pthread_mutex_unlock(&c->lock);
    apply_give_remake(s, what);
    pthread_mutex_lock(&c->lock);
    while (c->remaking && !c->stopping)
        pthread_cond_wait(&c->more, &c->lock);
    r = c->remaking ? 1 : c->remake_error;
    pthread_mutex_unlock(&c->lock);
    return r;
}

static uint32_t reader_of(const struct store_log *s)
{
    return s->n_parts + READER_SCRUB;
}

/* The zone's summary in the snapshot: 0; 1: it is damaged; negative. */
static int read_told(struct store_log *s, uint32_t zone)
{
    struct slice bytes;
    int r = lmdb_env_zone(&s->env, reader_of(s), zone, &bytes);

    zone_clear(&s->scrubber.told);
    if (r == 0)
        r = zone_decode(bytes, zone, &s->scrubber.told);
    else if (r == 1)
        r = 0; /* nothing was written there yet */
    return r == -ERR_CORRUPT ? 1 : r;
}

static void saw_record(void *ctx, uint32_t bucket, struct slice store_key,
                       const struct state *state)
{
    struct index_check *check = ctx;

    index_check_record(check, bucket, store_key, state);
    schedule_note_records(check->s, WORK_SCRUB, 1);
}

/* As layers_scrub_zone, and checks that the records have their entries in the indexes. */
static int fold_zone(struct store_log *s, struct scrub_fold *f)
{
    struct index_check check;
    int r;

    index_check_begin(&check, s, reader_of(s));
    f->saw = saw_record;
    f->ctx = &check;
    fault_guard_enter();
    r = layers_scrub_zone(&s->layers, reader_of(s), f);
    f->saw = NULL;
    f->ctx = NULL;
    return index_check_end(&check, r);
}

/* Runs one slice of hashed records. 0 or negative. *ret_disagrees: they have ended, and the zone's
 * summary must be rebuilt. */
static int run_hashed(struct store_log *s, const struct store_scrub_place *from, size_t bytes_max,
                      struct store_scrub *out, bool *ret_disagrees)
{
    struct scrub_fold f;
    int told = read_told(s, from->zone), r;

    scrub_fold_begin(&f, told == 0 ? &s->scrubber.told : NULL, from, bytes_max, out);
    if (told < 0)
        return told;
    f.at.differs = f.at.differs || told > 0;
    r = fold_zone(s, &f);
    if (r >= 0)
        *ret_disagrees = scrub_fold_end(&f, r == 1);
    return r < 0 ? r : 0;
}

/* Adds up the intact records of a range, until there are more than n_max. 0 or negative. */
static int count_records(struct store_log *s, struct store_range range, uint64_t n_max,
                         struct chunk_summary *ret)
{
    const struct state none = {0};
    struct lmdb_record rec;
    struct layers_sift sift;
    int rc = layers_sift_begin(&s->layers, reader_of(s), range, (struct slice){0}, &sift);

    *ret = (struct chunk_summary){0};
    while (rc == 0 && ret->info.n_records <= n_max && (rc = layers_sift_next(&sift, &rec)) == 0)
        if (rec.error == 0 && rec.order == LMDB_IN_ORDER)
            chunk_change(ret, &rec.key, &none, &rec.state);
    layers_sift_end(&sift);
    return rc == LMDB_SIFT_END ? 0 : lmdb_err(rc);
}

/* Checks the pieces that hold the keys of `keys`, and the zone's max_version. 0; 1: one is wrong;
 * negative. */
static int check_chunks(struct store_log *s, const struct remake *keys, struct slice end)
{
    uint64_t token = store_cursor_token(end);
    struct store_bound at = keys->first;
    struct lmdb_piece piece;
    struct chunk_summary counted;
    int r = read_told(s, keys->zone);

    while (r == 0 && slice_compare(store_bound_slice(&at), end) < 0 &&
           slice_compare(store_bound_slice(&at), store_bound_slice(&keys->last)) <= 0) {
        r = lmdb_env_piece(&s->env, reader_of(s), store_bound_slice(&at), &piece);
        if (r != 0 || piece.kind == LMDB_PIECE_DAMAGED)
            return r != 0 ? r : 1;
        r = count_records(s,
                          (struct store_range){token, token, store_bound_slice(&piece.low),
                                               store_bound_slice(&piece.high)},
                          piece.chunk.info.n_records, &counted);
        if (r == 0)
            r = !chunk_agrees(&piece.chunk, &counted) ||
                version_compare(counted.info.max_version, s->scrubber.told.info.max_version) > 0;
        at = piece.high;
    }
    return r;
}

/* Runs one slice of own records, and sets the keys of *what to theirs. 0 or negative.
 * *ret_disagrees: their chunks must be rebuilt. */
static int run_own(struct store_log *s, const struct store_scrub_place *from, size_t bytes_max,
                   struct store_scrub *out, struct remake *what, bool *ret_disagrees)
{
    struct store_band_bytes bytes;
    struct store_range band = store_band_range(order_band(zone_range(from->zone).last), &bytes);
    struct scrub_fold f;
    bool is_misplaced;
    int r;

    scrub_fold_begin(&f, NULL, from, bytes_max, out);
    r = fold_zone(s, &f);
    if (r < 0)
        return r;
    is_misplaced = f.at.differs;
    f.at.differs = false;
    scrub_fold_end(&f, r == 1);
    store_bound_set(&what->first, slice_of(from->after, from->after_len));
    store_bound_set(&what->last, r == 1 ? band.high : slice_of(f.at.after, f.at.after_len));
    r = is_misplaced ? 1 : check_chunks(s, what, band.high);
    *ret_disagrees = r == 1;
    return r < 0 ? r : 0;
}

/* True if the zone is followed by own records or their chunks; then *ret is their beginning. */
static bool find_own(struct store_log *s, uint32_t zone, struct store_scrub_place *ret)
{
    struct store_band_bytes bytes;
    struct store_range band = store_band_range(order_band(zone_range(zone).last), &bytes);
    struct lmdb_record rec;
    struct lmdb_piece piece;
    struct layers_sift sift;
    bool has_any;

    if (!zone_ends_band(zone) || atomic_load(&s->format) < FORMAT_OWN)
        return false;
    has_any = layers_sift_begin(&s->layers, reader_of(s), band, (struct slice){0}, &sift) != 0 ||
              layers_sift_next(&sift, &rec) != LMDB_SIFT_END;
    layers_sift_end(&sift);
    *ret = (struct store_scrub_place){.zone = zone, .after_len = band.low.len};
    slice_put(ret->after, band.low);
    return has_any || lmdb_env_piece(&s->env, reader_of(s), band.low, &piece) != 0 ||
           piece.kind != LMDB_PIECE_GAP || !slice_equal(store_bound_slice(&piece.high), band.high);
}

/* True for a place among the own records of its zone. It may come from a file. */
static bool is_own(const struct store_scrub_place *at)
{
    return scrub_place_is_own(at) &&
           store_cursor_token(slice_of(at->after, at->after_len)) == zone_range(at->zone).last;
}

static void scrub_slice(struct store_log *s, const struct store_scrub_place *from, size_t bytes_max,
                        struct store_scrub *out)
{
    struct remake what = {.zone = from->zone};
    struct store_scrub_place own;
    bool disagrees = false, own_follow = false;
    int r = layers_snapshot_next(&s->layers, reader_of(s));

    *out = (struct store_scrub){.zone = from->zone};
    if (r == 0) {
        if (from->zone == 0 && store_scrub_at_zone(from))
            layers_check_manifest(&s->layers, reader_of(s));
        fault_guard_enter();
        own_follow = !is_own(from) && find_own(s, from->zone, &own);
        r = is_own(from) ? run_own(s, from, bytes_max, out, &what, &disagrees)
                         : run_hashed(s, from, bytes_max, out, &disagrees);
        fault_guard_leave();
        layers_snapshots_end(&s->layers, reader_of(s));
    }
    if (r == 0 && disagrees) {
        r = have_remade(s, &what);
        out->remade = r == 0;
    }
    if (r == -ERR_CORRUPT && disagrees && is_own(from))
        out->error = r; /* records out of order: the chunks behind them are worth reading */
    else if (r < 0)
        scrub_fold_fail(out, from, r);
    if (own_follow && out->next.zone != from->zone)
        out->next = own;
}

/* ---- the thread ---------------------------------------------------------------------------- */

/* Under the lock: waits until a slice is asked for and may run. False: the store is closing. */
static bool wait_for_turn(struct store_log *s)
{
    struct scrubber *c = &s->scrubber;

    while (!c->stopping) {
        uint64_t ms = UINT64_MAX;

        if (c->state != SCRUB_ASKED)
            pthread_cond_wait(&c->more, &c->lock);
        else if (schedule_allows(s, WORK_SCRUB, &ms))
            return true;
        else
            thread_cond_wait(&c->more, &c->lock, clock_ms() + ms);
    }
    return false;
}

static void *scrubber_main(void *arg)
{
    struct store_log *s = arg;
    struct scrubber *c = &s->scrubber;

    thread_is_bulk();
    pthread_mutex_lock(&c->lock);
    while (wait_for_turn(s)) {
        uint64_t begin_ns = clock_ns();
        uint32_t queue = c->queue;

        pthread_mutex_unlock(&c->lock);
        scrub_slice(s, &c->from, c->bytes_max, &c->out);
        schedule_charge(s, WORK_SCRUB, begin_ns);
        pthread_mutex_lock(&c->lock);
        c->state = SCRUB_DONE;
        pthread_mutex_unlock(&c->lock);
        s->config.notify(s->config.ctx, queue);
        pthread_mutex_lock(&c->lock);
    }
    pthread_mutex_unlock(&c->lock);
    return NULL;
}

void scrubber_stop(struct store_log *s)
{
    struct scrubber *c = &s->scrubber;
    bool started;

    pthread_mutex_lock(&c->lock);
    c->stopping = true;
    started = c->started;
    c->started = false;
    pthread_cond_broadcast(&c->more);
    pthread_mutex_unlock(&c->lock);
    if (started)
        pthread_join(c->thread, NULL);
}

/* ---- callers ------------------------------------------------------------------------------- */

/* Starts the thread unless it runs. Under the lock. */
static int start(struct store_log *s)
{
    struct scrubber *c = &s->scrubber;
    int r = c->started ? 0 : thread_start(&c->thread, "scrubber", scrubber_main, s);

    c->started = r == 0;
    return r;
}

int store_log_scrub(struct store *store, uint32_t queue, const struct store_scrub_place *from,
                    size_t bytes_max)
{
    struct store_log *s = log_of(store);
    struct scrubber *c = &s->scrubber;
    int r;

    assert(from->zone < ZONES);
    if (atomic_load_explicit(&s->failed, memory_order_relaxed))
        return -ERR_IO;
    pthread_mutex_lock(&c->lock);
    r = c->state == SCRUB_IDLE ? start(s) : -ERR_FULL;
    if (r == 0) {
        c->queue = queue;
        c->from = *from;
        c->bytes_max = bytes_max;
        c->state = SCRUB_ASKED;
        pthread_cond_broadcast(&c->more);
    }
    pthread_mutex_unlock(&c->lock);
    return r;
}

bool store_log_scrubbed(struct store *store, uint32_t queue, struct store_scrub *ret)
{
    struct scrubber *c = &log_of(store)->scrubber;
    bool done;

    pthread_mutex_lock(&c->lock);
    done = c->state == SCRUB_DONE && c->queue == queue;
    if (done) {
        *ret = c->out;
        c->state = SCRUB_IDLE;
    }
    pthread_mutex_unlock(&c->lock);
    return done;
}
