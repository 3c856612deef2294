/* store_lmdb_walk: iterates over the records of a key span, forwards or in reverse.
 *
 * Even if pages are corrupt, the returned keys are inside the span and strictly monotonic, so no
 * caller can loop forever. A key with flipped bits can have any value, but is still found at its
 * original position. It must not cause intact records to be skipped without an error:
 *
 *   at the start   It may mislead the seek. So the walk steps back until two consecutive keys are
 *                  before the start, and then advances to the first key of the span.
 *   at the end     A key past the end stops the walk only if its hash token or its checksum
 *                  confirms it. A corrupt one is skipped.
 *   in between     A corrupt record is reported with its key if that key is in order with both
 *                  neighbours.
 *
 * An out-of-order key inside the span, or directly before it, yields -ERR_CORRUPT without a key,
 * because a caller that resumed after that key would skip records. A *stray*, a corrupt record
 * whose key is invalid or does not match its hash token, is skipped wherever it is.
 *
 * Keys are fetched separately from their values. Reading a value whose overflow pages do not exist
 * makes the snapshot unusable, and a record outside the span must not fail the walk in that way.
 */
#include "storage/lmdb/store_lmdb_impl.h"

#include "storage/disk/fault_guard.h"

/* Most entries outside the span that a walk passes at one of its ends: some pages. */
#define WALK_RUN_MAX 4096u

/* Results of a look at an entry, besides those of lmdb_walk_first. */
#define WALK_END 1
#define WALK_PASS 2
#define WALK_STRAY 3

/* ---- the cursor ---------------------------------------------------------------------------- */

/* Moves the cursor and returns LMDB's code. *key is the new entry's key, or empty; MDB_SET_RANGE
 * searches for it. */
static int move(struct lmdb_walk *w, MDB_cursor_op op, struct slice *key)
{
    MDB_val k = lmdb_val(*key);
    int rc = w->broken ? MDB_BAD_TXN : mdb_cursor_get(w->cursor, &k, NULL, op);

    *key = rc == 0 ? lmdb_slice(k) : (struct slice){0};
    w->broken |= rc != 0 && rc != MDB_NOTFOUND;
    return rc;
}

static int move_on(struct lmdb_walk *w, struct slice *key)
{
    return move(w, w->span.reverse ? MDB_PREV : MDB_NEXT, key);
}

static int move_back(struct lmdb_walk *w, struct slice *key)
{
    return move(w, w->span.reverse ? MDB_NEXT : MDB_PREV, key);
}

/* The key of the entry after the cursor's. Empty if there is none, or if it may be a stray. */
static struct slice peek(struct lmdb_walk *w)
{
    struct slice next = {0}, here = {0};

    if (move_on(w, &next) == 0)
        move_back(w, &here);
    if (lmdb_env_is_stray(w->env, next))
        return (struct slice){0};
    return next;
}

/* Decodes the cursor's entry into w. 0 or negative; w->broken if the record cannot be reached. */
static int read_entry(struct lmdb_walk *w, struct slice key)
{
    MDB_val k, v;
    int r, rc = mdb_cursor_get(w->cursor, &k, &v, MDB_GET_CURRENT);

    if (rc != 0) {
        w->broken = true;
        return lmdb_err(rc);
    }
    r = store_key_decode(key, &w->at.token, &w->at.key);
    return r < 0 ? r : lmdb_record_decode(key, lmdb_slice(v), &w->at.state);
}

/* ---- one entry ----------------------------------------------------------------------------- */

static bool is_damaged(struct lmdb_walk *w, struct slice key)
{
    return read_entry(w, key) == -ERR_CORRUPT && !w->broken;
}

static bool is_stray(struct lmdb_walk *w, struct slice key)
{
    return lmdb_env_is_stray(w->env, key) && is_damaged(w, key);
}

/* For an entry that is no stray: true if it is damaged, and its true key may lie on the other side
 * of the bound. A token that matches its key is true, which saves reading the record. Nothing
 * vouches for the band and area of an own key. */
static bool may_be_across(struct lmdb_walk *w, struct slice key, struct slice bound)
{
    bool vouched = atomic_load_explicit(&w->env->knows_tokens, memory_order_relaxed) &&
                   store_cursor_token(key) != store_cursor_token(bound) && !store_key_is_own(key);

    return !vouched && is_damaged(w, key);
}

static int look_past_end(struct lmdb_walk *w, struct slice key)
{
    struct slice next;

    if (is_stray(w, key))
        return WALK_STRAY;
    if (!may_be_across(w, key, scan_span_end(&w->span)))
        return WALK_END;
    next = peek(w);
    if (w->broken)
        return WALK_END;
    if (next.len == 0 || scan_span_is_past_end(&w->span, next) ||
        scan_span_is_before_start(&w->span, next))
        return WALK_PASS;
    return -ERR_CORRUPT;
}

/* An entry before the start, when the walk has returned none yet. */
static int look_before_start(struct lmdb_walk *w, struct slice key)
{
    struct slice next;

    if (w->previous.len == 0 || scan_span_order(&w->span, w->previous, key) < 0) {
        w->previous = key;
        return WALK_PASS;
    }
    if (is_stray(w, key))
        return WALK_STRAY;
    if (!may_be_across(w, key, scan_span_start(&w->span))) {
        w->previous = key;
        return WALK_PASS;
    }
    next = peek(w);
    return next.len > 0 && scan_span_is_before_start(&w->span, next) ? WALK_PASS : -ERR_CORRUPT;
}

/* An entry of the span that follows the previous one. */
static int look_inside(struct lmdb_walk *w, struct slice key)
{
    int r = read_entry(w, key);

    if (w->broken)
        return r;
    if (r == -ERR_CORRUPT) {
        struct slice next;

        if (lmdb_env_is_stray(w->env, key))
            return WALK_STRAY;
        next = peek(w);
        if (next.len > 0 && scan_span_order(&w->span, key, next) >= 0)
            return !w->begun && scan_span_is_before_start(&w->span, next) ? WALK_PASS : r;
    }
    w->begun = true;
    w->previous = w->at.store_key = key;
    return r;
}

static int look(struct lmdb_walk *w, struct slice key)
{
    if (scan_span_is_past_end(&w->span, key))
        return look_past_end(w, key);
    if (!w->begun && scan_span_is_before_start(&w->span, key))
        return look_before_start(w, key);
    if (w->begun && scan_span_order(&w->span, w->previous, key) >= 0)
        return is_stray(w, key) ? WALK_STRAY : -ERR_CORRUPT;
    return look_inside(w, key);
}

/* ---- the walk ------------------------------------------------------------------------------ */

/* A sift reports a stray to the zone of its key if it is in order, else to the zone of the entry
 * below it. next: the key that the walk has met after the stray, or empty. */
static void note_stray(struct lmdb_walk *w, struct slice stray, struct slice next)
{
    struct slice before = w->previous.len ? w->previous : scan_span_start(&w->span);
    struct slice below = w->span.reverse ? next : before, above = w->span.reverse ? before : next;
    bool in_order =
        slice_compare(below, stray) < 0 && (above.len == 0 || slice_compare(stray, above) < 0);

    w->met_stray = true;
    w->stray = in_order ? stray : below;
}

/* An own key with a flipped band, bucket or area still matches its hash, so it is no stray. But it
 * stops walks, and a sift of its chunk removes it just the same. */
static void note_disorder(struct lmdb_walk *w)
{
    if (w->broken || w->at.store_key.len > 0 || !store_key_is_own(w->span.low))
        return;
    w->met_stray = true;
    w->stray = w->previous.len ? w->previous : scan_span_start(&w->span);
}

/* Goes on from the cursor's entry to the first one that is not to be passed. rc and key: what the
 * last move gave. */
static int settle(struct lmdb_walk *w, int rc, struct slice key)
{
    unsigned n_passed = 0;

    w->at.store_key = (struct slice){0};
    while (rc == 0) {
        struct slice passed = key;
        int r = look(w, key);

        if (r == -ERR_CORRUPT)
            note_disorder(w);
        if (r <= WALK_END)
            return r;
        if (r == WALK_PASS && ++n_passed > WALK_RUN_MAX)
            return scan_span_is_past_end(&w->span, key) ? WALK_END : -ERR_CORRUPT;
        rc = move_on(w, &key);
        if (r == WALK_STRAY)
            note_stray(w, passed, key);
    }
    return rc == MDB_NOTFOUND ? WALK_END : lmdb_err(rc);
}

/* Puts the cursor on the outer of two entries in a row that lie before the start, or on the
 * outermost of all entries. Returns LMDB's code. */
static int back_up(struct lmdb_walk *w, struct slice *key)
{
    unsigned n_before = 0;
    int rc;

    *key = scan_span_start(&w->span);
    rc = move(w, MDB_SET_RANGE, key);
    if (rc == MDB_NOTFOUND)
        rc = move(w, MDB_LAST, key);
    for (unsigned n = 0; rc == 0; n++) {
        n_before = scan_span_is_before_start(&w->span, *key) ? n_before + 1 : 0;
        if (n_before == 2)
            return 0;
        rc = n < WALK_RUN_MAX ? move_back(w, key) : MDB_CORRUPTED;
    }
    return rc == MDB_NOTFOUND ? move(w, w->span.reverse ? MDB_LAST : MDB_FIRST, key) : rc;
}

/* Counts a step after w->previous, or the first one. False: a try misses its pages. */
static inline bool may_step(struct lmdb_walk *w)
{
    if (w->n_cached == 0)
        w->n_cached =
            lmdb_try_walk(w->env, w->queue, &w->span, w->begun ? w->previous : (struct slice){0});
    if (w->n_cached == 0)
        return false;
    w->n_cached--;
    return true;
}

static int walk_start(struct lmdb_walk *w)
{
    struct slice key;
    int rc, r;

    w->begun = false;
    w->previous = (struct slice){0};
    w->n_cached = lmdb_is_trying(w->env, w->queue) ? 0 : SIZE_MAX;
    if (!may_step(w))
        return WALK_END;
    fault_guard_enter();
    rc = back_up(w, &key);
    r = settle(w, rc, key);
    fault_guard_leave();
    return r;
}

int lmdb_walk_first(struct lmdb_env *e, uint32_t queue, const struct scan_span *span,
                    struct lmdb_walk *w)
{
    int rc;

    *w = (struct lmdb_walk){.env = e, .queue = queue, .span = *span};
    if (scan_span_is_empty(span))
        return WALK_END;
    rc = mdb_cursor_open(lmdb_snapshot_txn(e, queue), e->kv, &w->cursor);
    return rc == 0 ? walk_start(w) : lmdb_err(rc);
}

int lmdb_walk_next(struct lmdb_walk *w)
{
    struct slice key = {0};
    int rc, r;

    if (!may_step(w))
        return WALK_END;
    fault_guard_enter();
    rc = move_on(w, &key);
    r = settle(w, rc, key);
    fault_guard_leave();
    return r;
}

int lmdb_walk_skip(struct lmdb_walk *w, const struct scan_span *passed)
{
    return scan_span_skip(&w->span, passed) ? walk_start(w) : WALK_END;
}

void lmdb_walk_end(struct lmdb_env *e, uint32_t queue, struct lmdb_walk *w, int r)
{
    if (w->cursor)
        mdb_cursor_close(w->cursor);
    if (r < 0 || w->broken)
        e->readers[queue].broken = true;
}
