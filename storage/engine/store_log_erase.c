/* store_log_erase: a manual compaction. It returns space, and erases every value that was replaced,
 * purged or wiped before it began, wherever a file may still hold it:
 *
 *   TABLES      the tables are written, so that their deletes and wipes take effect
 *   RUNS        once the entries of dropped indexes are gone, all dictionaries are retired, and
 *               every key range is compacted fully
 *   PAGES       the unused bytes in the data file's pages are cleared
 *   READERS     the snapshots that may need older pages end
 *   FREE_PAGES  free pages become holes, or zeros
 *   LOG         each segment is left, released and filled with zeros
 *
 * The steps run between all other work. Nothing of it is durable: after a restart the caller asks
 * again.
 */
#include <errno.h>

#include "proto/base/number.h"
#include "proto/os/clocks.h"
#include "storage/engine/store_log_impl.h"

/* Interval of looks at what a step waits for. */
#define LOOK_MS 50u
/* The name of a log record that only makes the log write a group. */
#define NUDGE_NAME "s:erase"

/* Results of a step, beside negative errors. */
enum {
    STEP_ENDED,
    STEP_GOES_ON,
    STEP_WAITS
};

void store_log_compact(struct store *store)
{
    struct store_log *s = log_of(store);

    pthread_mutex_lock(&s->apply.lock);
    s->eraser.told.n_asked++;
    s->eraser.told.step = STORE_COMPACT_TABLES;
    s->eraser.told.percent = 0;
    pthread_cond_signal(&s->apply.more);
    pthread_mutex_unlock(&s->apply.lock);
}

bool erase_is_due(struct store_log *s, uint64_t *ret_wait_ms)
{
    const struct eraser *x = &s->eraser;
    uint64_t now_ms;

    if (x->told.n_asked == x->told.n_ended)
        return false;
    now_ms = clock_ms();
    if (now_ms >= x->look_ms)
        return schedule_allows(s, WORK_COMPACTION, ret_wait_ms);
    *ret_wait_ms = min_u64(*ret_wait_ms, x->look_ms - now_ms);
    return false;
}

/* ---- the steps. x->number is 0 when one begins --------------------------------------------- */

static int write_tables(struct store_log *s, struct eraser *x)
{
    if (x->number == 0)
        x->number = log_durable(s->log) + 1;
    if (!apply_reaches(s, x->number - 1))
        return atomic_load(&s->space.ran_out) ? -ERR_NO_SPACE : STEP_WAITS;
    return STEP_ENDED;
}

static int compact_runs(struct store_log *s, struct eraser *x)
{
    struct store_runs runs;
    struct compaction_plan plan;

    if (atomic_load(&s->runs.is_converting) && s->layers.flushes && x->number == 0)
        return clock_ms() < s->runs.retry_ms ? -ERR_NO_SPACE : STEP_WAITS;
    if (x->number == 0 && (build_has_work(s) || !compactor_force(s)))
        return STEP_WAITS;
    runs_look(s);
    plan = compactor_stats(s, &runs);
    x->number = max_u64(x->number, plan.forced_bytes + 1);
    x->percent = (uint32_t)(100 - (plan.forced_bytes + 1) * 100 / x->number);
    if (plan.forced_bytes > 0)
        return plan.is_due ? STEP_WAITS : -ERR_NO_SPACE;
    if (layers_has_retired(&s->layers))
        return STEP_WAITS;
    return file_sync_dir(s->dir) == 0 ? STEP_ENDED : lmdb_err(errno);
}

static int clear_pages(struct store_log *s, struct eraser *x)
{
    int r;

    if (x->number++ == 0)
        x->pages = (struct lmdb_erasure){0};
    r = lmdb_erase_slack(&s->env, &x->pages);
    x->percent =
        (uint32_t)min_u64(x->pages.bytes * 100 / (atomic_load(&s->env.used_bytes) + 1), 99);
    return r < 0 ? r : x->pages.has_ended ? STEP_ENDED : STEP_GOES_ON;
}

/* LMDB keeps the pages of the last two commits, so it takes commits too. */
static int wait_for_readers(struct store_log *s, struct eraser *x)
{
    uint64_t newest = atomic_load(&s->env.newest);

    if (x->number == 0)
        x->number = newest + 2;
    if (newest < x->number)
        return apply_nothing(s) == 0 ? STEP_GOES_ON : -ERR_NO_SPACE;
    return lmdb_oldest_snapshot(&s->env) - 1 >= x->number - 1 ? STEP_ENDED : STEP_WAITS;
}

static int clear_free_pages(struct store_log *s, struct eraser *x)
{
    uint64_t file_bytes = atomic_load(&s->env.file_bytes) + atomic_load(&s->env.hole_bytes);
    int r = lmdb_erase_free_pages(&s->env, &x->number);

    x->percent = (uint32_t)min_u64(x->number * s->env.page_bytes * 100 / (file_bytes + 1), 99);
    return r < 0 ? r : x->number == 0 ? STEP_ENDED : STEP_GOES_ON;
}

/* A segment is left only by a group in another one, and an idle store writes none. */
static int nudge_log(struct store_log *s)
{
    struct log_list *list = log_list_new(s->log);
    struct log_pieces pieces;
    int r = list ? 0 : -ERR_NO_MEMORY;

    log_record_fact(slice_str(NUDGE_NAME), (struct slice){0}, &pieces);
    if (r == 0)
        r = log_list_add(list, LOG_FACT, pieces.piece, pieces.n, NULL);
    if (r == 0)
        r = log_admit(s->log, list, log_list_bytes(list), true);
    if (r == 0)
        log_append(s->log, list, s->n_parts - 1, 0);
    else
        log_list_free(s->log, list);
    return r == -ERR_FULL ? 0 : r;
}

static int clear_log(struct store_log *s, struct eraser *x)
{
    struct log_erasure left;
    int r = 0;

    if (x->number++ == 0)
        log_erase(s->log);
    left = log_erasure(s->log);
    x->percent = left.percent;
    if (left.has_ended)
        return STEP_ENDED;
    if (!log_goes_round(s->log) && log_is_short(s->log))
        return -ERR_NO_SPACE;
    if (left.wants_group)
        r = nudge_log(s);
    if (r == 0 && left.wants_release && apply_reaches(s, left.release_lsn) && apply_nothing(s) != 0)
        r = -ERR_NO_SPACE;
    return r < 0 ? r : STEP_WAITS;
}

static int (*const steps[])(struct store_log *s, struct eraser *x) = {
    [STORE_COMPACT_TABLES] = write_tables,         [STORE_COMPACT_RUNS] = compact_runs,
    [STORE_COMPACT_PAGES] = clear_pages,           [STORE_COMPACT_READERS] = wait_for_readers,
    [STORE_COMPACT_FREE_PAGES] = clear_free_pages, [STORE_COMPACT_LOG] = clear_log};

/* ---- the apply thread ---------------------------------------------------------------------- */

static void begin_step(struct eraser *x, enum store_compact_step step)
{
    x->step = step;
    x->number = x->percent = 0;
}

static void tell(struct store_log *s, int r)
{
    struct eraser *x = &s->eraser;

    pthread_mutex_lock(&s->apply.lock);
    if (x->told.n_asked == x->n_begun) {
        x->told.step = x->step;
        x->told.percent = x->percent;
    }
    if (x->step == STORE_COMPACT_IDLE) {
        x->told.n_ended = x->n_begun;
        x->told.error = r < 0 ? r : 0;
    }
    pthread_mutex_unlock(&s->apply.lock);
}

int erase_run(struct store_log *s)
{
    struct eraser *x = &s->eraser;
    uint64_t wait_ms = 0, n_asked, begin_ns;
    bool is_due;
    int r;

    pthread_mutex_lock(&s->apply.lock);
    is_due = erase_is_due(s, &wait_ms);
    n_asked = x->told.n_asked;
    pthread_mutex_unlock(&s->apply.lock);
    if (!is_due)
        return 0;
    if (x->n_begun != n_asked) {
        compactor_relax(&s->compactor);
        begin_step(x, STORE_COMPACT_TABLES);
    }
    x->n_begun = n_asked;
    begin_ns = clock_ns();
    r = steps[x->step](s, x);
    schedule_charge(s, WORK_COMPACTION, begin_ns);
    if (r == -ERR_IO)
        store_log_fail_disk(s, "a write or sync failed while old values were erased");
    if (r == STEP_WAITS)
        x->look_ms = clock_ms() + LOOK_MS;
    else if (r != STEP_GOES_ON)
        begin_step(x, r < 0 || x->step == STORE_COMPACT_LOG ? STORE_COMPACT_IDLE : x->step + 1);
    if (r < 0)
        compactor_relax(&s->compactor);
    tell(s, r);
    return atomic_load(&s->failed) ? -ERR_IO : 0;
}
