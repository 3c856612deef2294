/* store_lmdb_sift: a walk that trusts nothing but checksums, for finding damage.
 *
 * Other walks follow the order of keys and stop where it is broken. A sift goes from entry to entry
 * as they stand in the pages, which one damaged key among them does not disturb:
 *
 *   a  b  [x]  c  d        x was a key between b and c, and a bit of it has flipped
 *
 * x may now be above d, below a or beyond the range. It fails its checksum, which covers the key,
 * so it is reported as damaged; c and d are reported as usual. Only an intact entry can prove that
 * the range has ended, or has not begun yet. So after its first search the sift steps back to an
 * intact entry below the range.
 *
 * A damaged key that keeps the order hides no other record. One that breaks it (x above c, or not
 * above b) misleads searches, so that intact neighbours read as absent and may be put a second
 * time. So each entry is reported with its order, judged by the intact entries on both sides; for
 * that the sift looks ahead past damaged entries.
 *
 *   MISPLACED   one damaged entry, out of order, between two intact ones that are in order: its
 *               key is not the one it was put under, so removing it loses nothing. Also any stray
 *               (key and token do not match), wherever it is, once the token function is known
 *   UNSURE      several damaged entries in a row, or intact ones out of order: the faulty entry
 *               cannot be identified
 *
 * A damaged entry between two ranges is reported to one of them: the range of its key if it is in
 * order, else the range of the intact entry before it.
 *
 * A sift cannot find entries in pages that no index page leads to.
 */
#include "proto/base/bytes.h"
#include "storage/lmdb/store_lmdb_impl.h"

#include "storage/record.h"

/* Most damaged entries in a row that the look-ahead passes to find an intact one: a few pages. */
#define SIFT_RUN_MAX 1024u
/* The page number that stands in for an overflow value in LMDB 0.9 (store_lmdb_page_layout.c). */
#define PAGE_NUMBER_BYTES 8u

static void sift_init(struct lmdb_sift *w, struct store_range range, struct slice after)
{
    struct scan_span_tokens bytes;
    struct scan_span span = scan_span_of(&range, &bytes);
    bool goes_on = after.len <= sizeof(w->from) && slice_compare(after, span.low) > 0;
    struct slice from = goes_on ? after : span.low;

    *w = (struct lmdb_sift){.is_first = range.first == 0,
                            .has_from = !goes_on && store_range_is_interval(&range),
                            .from_len = from.len,
                            .first_entry = true};
    slice_put(w->from, from);
    store_bound_set(&w->beyond, span.high);
}

int lmdb_sift_begin(struct lmdb_env *e, uint32_t queue, struct store_range range,
                    struct slice after, struct lmdb_sift *w)
{
    sift_init(w, range, after);
    w->env = e;
    return mdb_cursor_open(lmdb_snapshot_txn(e, queue), e->kv, &w->cursor);
}

void lmdb_sift_end(struct lmdb_sift *w)
{
    if (w->cursor)
        mdb_cursor_close(w->cursor);
    w->cursor = NULL;
}

void lmdb_txn_sift_after(struct lmdb_txn *t, struct store_range range, struct slice after,
                         struct lmdb_sift *w)
{
    sift_init(w, range, after);
    w->env = t->e;
    w->cursor = t->kv;
}

void lmdb_txn_sift(struct lmdb_txn *t, struct store_range range, struct lmdb_sift *w)
{
    lmdb_txn_sift_after(t, range, (struct slice){0}, w);
}

int lmdb_txn_sift_aside(struct lmdb_txn *t, struct store_range range, struct lmdb_sift *w)
{
    sift_init(w, range, (struct slice){0});
    w->env = t->e;
    return mdb_cursor_open(t->txn, t->e->kv, &w->cursor);
}

/* ---- entries ------------------------------------------------------------------------------- */

static void decode(MDB_val k, MDB_val v, struct lmdb_record *ret)
{
    *ret = (struct lmdb_record){.store_key = lmdb_slice(k)};
    ret->error = store_key_decode(ret->store_key, &ret->token, &ret->key);
    if (ret->error == 0)
        ret->error = lmdb_record_decode(ret->store_key, lmdb_slice(v), &ret->state);
}

/* True if the checksum is valid, which includes records of a newer format. */
static bool is_whole(const struct lmdb_record *rec)
{
    return rec->error != -ERR_CORRUPT;
}

static bool is_below(const struct lmdb_sift *w, struct slice store_key)
{
    return slice_compare(store_key, slice_of(w->from, w->from_len)) < (w->has_from ? 0 : 1);
}

static bool is_beyond(const struct lmdb_sift *w, struct slice store_key)
{
    return slice_compare(store_key, store_bound_slice(&w->beyond)) >= 0;
}

static struct slice top_of(const struct lmdb_sift *w)
{
    return slice_of(w->top, w->top_len);
}

/* ---- where it begins ----------------------------------------------------------------------- */

/* A search may land too far: steps back to an intact entry at or below the start. */
static int step_back(struct lmdb_sift *w, MDB_val *k, MDB_val *v)
{
    struct lmdb_record rec;
    int rc = 0;

    for (unsigned n = 0; rc == 0 && n < SIFT_RUN_MAX; n++) {
        decode(*k, *v, &rec);
        if (is_whole(&rec) && is_below(w, rec.store_key))
            return 0;
        rc = mdb_cursor_get(w->cursor, k, v, MDB_PREV);
    }
    return rc == MDB_NOTFOUND ? mdb_cursor_get(w->cursor, k, v, MDB_FIRST) : rc;
}

/* The entry to look at next, in the order of the pages. */
static int step(struct lmdb_sift *w, MDB_val *k, MDB_val *v)
{
    int rc;

    if (!w->first_entry)
        return mdb_cursor_get(w->cursor, k, v, MDB_NEXT);
    w->first_entry = false;
    *k = lmdb_val(slice_of(w->from, w->from_len));
    rc = mdb_cursor_get(w->cursor, k, v, MDB_SET_RANGE);
    if (rc == MDB_NOTFOUND)
        rc = mdb_cursor_get(w->cursor, k, v, MDB_LAST);
    return rc == 0 ? step_back(w, k, v) : rc;
}

/* ---- damaged ones -------------------------------------------------------------------------- */

/* Counts the run of damaged entries from here, notes the intact key after it, and moves back. */
static int look_ahead(struct lmdb_sift *w)
{
    struct lmdb_record rec;
    MDB_val k, v;
    int rc = 0;

    w->n_run = 0;
    w->next_len = 0;
    do {
        rc = mdb_cursor_get(w->cursor, &k, &v, MDB_NEXT);
        if (rc == 0)
            decode(k, v, &rec);
        w->n_run++;
    } while (rc == 0 && !is_whole(&rec) && w->n_run < SIFT_RUN_MAX);
    w->run_ends = rc == MDB_NOTFOUND || (rc == 0 && is_whole(&rec));
    if (rc == 0 && is_whole(&rec)) {
        w->next_len = rec.store_key.len;
        memcpy(w->next, rec.store_key.data, w->next_len);
    }
    /* At the end LMDB stays at the last entry. */
    for (unsigned n = rc == MDB_NOTFOUND ? w->n_run - 1 : w->n_run; n > 0; n--) {
        int back = mdb_cursor_get(w->cursor, &k, &v, MDB_PREV);

        if (back != 0)
            return back;
    }
    return rc == MDB_NOTFOUND ? 0 : rc;
}

/* True if the key lies between its intact neighbours and above the previous damaged key. */
static bool is_between(const struct lmdb_sift *w, struct slice store_key)
{
    struct slice next = slice_of(w->next, w->next_len);

    return store_key.len > 0 && slice_compare(store_key, top_of(w)) > 0 &&
           slice_compare(store_key, w->before) > 0 &&
           (next.len == 0 || slice_compare(store_key, next) < 0);
}

/* True if an out-of-order entry at this position is reported to this range. */
static bool is_told_of_strays(const struct lmdb_sift *w)
{
    if (w->top_len == 0)
        return w->is_first || (w->strays && store_key_is_own(slice_of(w->from, w->from_len)));
    return w->strays || slice_compare(top_of(w), slice_of(w->from, w->from_len)) >= 0;
}

/* Sets rec->order. True if the entry is reported to this range. */
static bool judge(struct lmdb_sift *w, struct lmdb_record *rec)
{
    struct slice next = slice_of(w->next, w->next_len);
    bool stray = lmdb_env_is_stray(w->env, rec->store_key);
    bool sure = !w->astray && w->run_ends && w->n_run == 1 &&
                (next.len == 0 || slice_compare(next, top_of(w)) > 0);

    if (!w->astray && is_between(w, rec->store_key)) {
        rec->order = stray ? LMDB_MISPLACED : LMDB_IN_ORDER;
        return !is_below(w, rec->store_key) && !is_beyond(w, rec->store_key);
    }
    rec->order = stray || sure ? LMDB_MISPLACED : LMDB_UNSURE;
    return is_told_of_strays(w);
}

/* Handles a damaged entry. *ret_tell: report it. *ret_end: treat it as the end of the range. */
static int meet_damaged(struct lmdb_sift *w, struct lmdb_record *rec, bool *ret_tell, bool *ret_end)
{
    MDB_val k, v;
    int rc;

    if (w->run_left == 0) {
        rc = look_ahead(w);
        if (rc == 0) /* the look-ahead has invalidated the borrowed slices */
            rc = mdb_cursor_get(w->cursor, &k, &v, MDB_GET_CURRENT);
        if (rc != 0)
            return rc;
        decode(k, v, rec);
        w->run_left = w->n_run;
        w->before = (struct slice){0};
    }
    w->run_left--;
    *ret_tell = judge(w, rec);
    w->before = rec->store_key;
    *ret_end = !w->run_ends && is_beyond(w, rec->store_key);
    return 0;
}

/* ---- the walk ------------------------------------------------------------------------------ */

/* Handles an intact entry. True: report it. */
static bool meet_whole(struct lmdb_sift *w, struct lmdb_record *rec, bool *ret_end)
{
    w->run_left = 0;
    w->astray = w->top_len > 0 && slice_compare(rec->store_key, top_of(w)) <= 0;
    if (w->astray) {
        rec->order = LMDB_UNSURE;
        return is_told_of_strays(w);
    }
    *ret_end = is_beyond(w, rec->store_key);
    w->top_len = rec->store_key.len;
    memcpy(w->top, rec->store_key.data, w->top_len);
    return !is_below(w, rec->store_key);
}

int lmdb_sift_next(struct lmdb_sift *w, struct lmdb_record *ret)
{
    bool tell = false, end = false;
    MDB_val k, v;
    int rc;

    while (!tell) {
        rc = step(w, &k, &v);
        if (rc != 0)
            return rc == MDB_NOTFOUND ? LMDB_SIFT_END : rc;
        decode(k, v, ret);
        if (is_whole(ret))
            tell = meet_whole(w, ret, &end);
        else
            rc = meet_damaged(w, ret, &tell, &end);
        if (rc != 0 || end)
            return rc != 0 ? rc : LMDB_SIFT_END;
    }
    return 0;
}

/* ---- removal ------------------------------------------------------------------------------- */

/* The bytes of an entry in its page. */
struct spot {
    const uint8_t *start, *end;
    ptrdiff_t page_bytes;
    bool clear; /* overlaps no neighbour */
    bool below; /* lies below a neighbour, so it is not the last in its page */
};

static void look_at_neighbour(struct spot *s, const MDB_val *key)
{
    const uint8_t *other = (const uint8_t *)key->mv_data - LMDB_ENTRY_HEADER_BYTES;

    s->below = s->below || other >= s->end;
    s->clear = s->clear && (other < s->start || other >= s->end);
}

/* Checks all neighbours on one side that may share the entry's page, then moves back. Returns an
 * LMDB code. */
static int look_aside(MDB_cursor *cursor, MDB_cursor_op there, MDB_cursor_op back, struct spot *s)
{
    unsigned n = 0;
    MDB_val k, v;
    int rc = mdb_cursor_get(cursor, &k, &v, there);

    for (; rc == 0; n++) {
        ptrdiff_t distance = (const uint8_t *)k.mv_data - s->start;

        if (distance >= s->page_bytes || -distance >= s->page_bytes)
            break;
        look_at_neighbour(s, &k);
        rc = mdb_cursor_get(cursor, &k, &v, there);
    }
    n += rc == 0; /* that one is too far away */
    for (rc = rc == MDB_NOTFOUND ? 0 : rc; rc == 0 && n > 0; n--)
        rc = mdb_cursor_get(cursor, &k, &v, back);
    return rc;
}

/* *ret: whether the current entry can be deleted safely. LMDB closes the gap by the length in the
 * entry's header, and frees the overflow pages that the header names. So a damaged entry must lie
 * within its page and overlap no other, and its overflow pages must be valid. */
static int is_sound(struct lmdb_txn *t, bool *ret)
{
    struct spot s = {.clear = true};
    MDB_val k, v;
    MDB_stat st;
    int rc = mdb_stat(t->txn, t->e->kv, &st);

    if (rc == 0)
        rc = mdb_cursor_get(t->kv, &k, &v, MDB_GET_CURRENT);
    if (rc != 0)
        return rc;
    s.page_bytes = (ptrdiff_t)st.ms_psize;
    s.start = (const uint8_t *)k.mv_data - LMDB_ENTRY_HEADER_BYTES;
    s.end = (const uint8_t *)k.mv_data + k.mv_size;
    *ret = v.mv_data == s.end || lmdb_value_has_pages(&v, st.ms_psize);
    s.end += v.mv_data == s.end ? v.mv_size : PAGE_NUMBER_BYTES;
    rc = look_aside(t->kv, MDB_NEXT, MDB_PREV, &s);
    if (rc == 0)
        rc = look_aside(t->kv, MDB_PREV, MDB_NEXT, &s);
    /* The end of the page is known only while the page is in the map, not a dirty copy. */
    if (!s.below)
        s.clear = s.clear && !t->touched &&
                  (uintptr_t)s.start / st.ms_psize == (uintptr_t)(s.end - 1) / st.ms_psize;
    *ret = *ret && s.clear;
    return rc;
}

int lmdb_txn_remove(struct lmdb_txn *t, bool *ret_removed)
{
    *ret_removed = false;
    int rc = lmdb_layout_is_known() ? is_sound(t, ret_removed) : 0;

    return rc == 0 && *ret_removed ? lmdb_txn_delete(t) : rc;
}
