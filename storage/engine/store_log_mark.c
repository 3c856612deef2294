/* store_log_mark: the format for which a directory is marked.
 *
 * The mark is kept in two places, so that a copy without one of them is refused as well: the file
 * STORE, which is looked at before anything is opened, and the fact s:format in the data file.
 *
 *   raise    STORE := N   ->   s:format := N          each durable before the next
 *   crash between the two: the next open finds them different and raises the lower one
 *   no room for s:format:  STORE := what it was       in the room that STORE.tmp keeps
 *
 * The mark counts as raised when both say so. The caller's thread writes to the data file itself,
 * between two transactions of the apply thread, because a whole pass may take minutes. On a full
 * disk the reserve file (space.c) is given up.
 */
#include "proto/base/number.h"
#include "storage/engine/store_log_impl.h"

#include <stdio.h>

#include "storage/disk/fault_guard.h"
#include "storage/disk/store_dir.h"

static int put_dir(struct store_log *s, uint32_t format, char why[STORE_DIR_WHY_BYTES])
{
    int r = store_dir_mark(s->dir, format, why);

    if (r == -ERR_NO_SPACE && space_release_reserve(&s->space))
        r = store_dir_mark(s->dir, format, why);
    return r;
}

static int try_fact(struct store_log *s, uint32_t format, char why[COMMIT_WHY_BYTES])
{
    int rc;

    fault_guard_enter();
    rc = lmdb_env_number_put(&s->env, META_NAME_FORMAT, format);
    fault_guard_leave();
    return lmdb_txn_result(rc, true, why);
}

static int put_fact(struct store_log *s, uint32_t format, char why[COMMIT_WHY_BYTES])
{
    int r = try_fact(s, format, why);

    if (r == COMMIT_FULL) { /* the retry also detects a failing disk: store_lmdb_txn.c */
        space_release_reserve(&s->space);
        r = try_fact(s, format, why);
    }
    return r == COMMIT_FULL ? -ERR_NO_SPACE : r == COMMIT_NO_MEMORY ? -ERR_NO_MEMORY : r;
}

/* After any other error the disk's content is unknown. */
static bool may_be_repeated(int r)
{
    return r == 0 || r == -ERR_NO_SPACE || r == -ERR_NO_MEMORY;
}

static int raise_dir(struct store_log *s, uint32_t format, char why[COMMIT_WHY_BYTES])
{
    int r = s->env.dir_format < format ? put_dir(s, format, why) : 0;

    if (r == 0 && s->env.dir_format < format)
        s->env.dir_format = format;
    return r;
}

static int raise_fact(struct store_log *s, uint32_t format, char why[COMMIT_WHY_BYTES])
{
    int r = s->env.fact_format < format ? put_fact(s, format, why) : 0;

    if (r == 0 && s->env.fact_format < format)
        s->env.fact_format = format;
    return r;
}

/* Under the lock. */
static int raise_both(struct store_log *s, uint32_t format, char why[COMMIT_WHY_BYTES])
{
    uint32_t before = s->env.dir_format;
    int r = raise_dir(s, format, why), undone;

    if (r < 0)
        return r;
    r = raise_fact(s, format, why);
    if (r == 0 || !may_be_repeated(r) || s->env.dir_format == before)
        return r;
    undone = store_dir_mark(s->dir, before, why);
    if (undone == 0)
        s->env.dir_format = before;
    return may_be_repeated(undone) ? r : undone;
}

int store_log_mark(struct store *store, uint32_t format, char *why)
{
    struct store_log *s = log_of(store);
    char what[COMMIT_WHY_BYTES] = "the store has failed before";
    int r = -ERR_IO;

    if (format > store_format_max()) {
        snprintf(why, STORE_WHY_BYTES, "store %.200s: this version does not know format %u", s->dir,
                 format);
        return -ERR_FORMAT;
    }
    pthread_mutex_lock(&s->mark_lock);
    if (!atomic_load(&s->failed)) {
        r = raise_both(s, format, what);
        if (!may_be_repeated(r))
            store_log_fail_disk(s, what);
    }
    atomic_store(&s->format, min_u32(s->env.dir_format, s->env.fact_format));
    pthread_mutex_unlock(&s->mark_lock);
    if (r < 0)
        snprintf(why, STORE_WHY_BYTES, "store %.150s cannot be marked for format %u: %.256s",
                 s->dir, format, what);
    return may_be_repeated(r) ? r : -ERR_IO;
}

uint32_t store_log_format(struct store *store)
{
    return atomic_load_explicit(&log_of(store)->format, memory_order_relaxed);
}

int store_log_mend_mark(struct store_log *s, char *why)
{
    uint32_t a = s->env.dir_format, b = s->env.fact_format;
    int r = store_log_mark(&s->store, a > b ? a : b, why);

    return r == -ERR_NO_SPACE ? 0 : r;
}
