/* layers_walk: walks and sifts over the tree and the runs side by side. See layers.h.
 *
 * The two have no key in common, so this is a plain union, and each deals with its own damage. Only
 * a damaged key in the tree can hide a record there that is then written again to the runs. So if
 * both have a key, the runs' is the newer one.
 */
#include "storage/runs/layers.h"

#include <errno.h>

#include "storage/disk/fault_guard.h"
#include "storage/lmdb/store_lmdb_local_index.h"
#include "storage/scrub_fold.h"

#define WALK_END 1

int layers_cursor_record(struct layers *l, struct codec *codec, struct layers_cursor *c,
                         struct lmdb_record *ret)
{
    *ret = (struct lmdb_record){.store_key = c->merge.entry.key};
    ret->error = store_key_decode(ret->store_key, &ret->token, &ret->key);
    if (ret->error == 0)
        ret->error = layers_decode(l, codec, &c->merge.entry, c->record, &ret->state);
    return ret->error == -ERR_NO_MEMORY ? ENOMEM : 0;
}

/* ---- walks --------------------------------------------------------------------------------- */

/* In a try, missing pages end the walk. */
static int start_strictly(struct layers *l, uint32_t queue, enum run_space space,
                          const struct scan_span *span)
{
    struct layers_reader *reader = &l->readers[queue];
    struct run_merge_source from = {
        .set = reader->set, .space = space, .check = &reader->check, .is_strict = true};
    int r;

    reader->check = lmdb_try_check(l->env, queue);
    lmdb_try_expected(l->env, queue, &from.expected.n, &from.expected.bytes);
    fault_guard_enter();
    r = run_merge_start(&reader->walk.merge, &from, span);
    fault_guard_leave();
    return r;
}

static int step_runs(struct layers_reader *reader)
{
    int r;

    fault_guard_enter();
    r = run_merge_next(&reader->walk.merge);
    fault_guard_leave();
    return r;
}

/* Copies the bytes to where they last until the snapshots end. */
static bool lend(struct layers_reader *reader, struct slice *bytes)
{
    uint8_t *copy = arena_alloc(&reader->lent, bytes->len);

    if (copy)
        *bytes = slice_keep(&copy, *bytes);
    return copy != NULL;
}

/* Ends the walk with an error that names no record. */
static int fail(struct layers_walk *w, int r)
{
    w->in_runs.store_key = (struct slice){0};
    w->at = &w->in_runs;
    return r;
}

static int take_from_runs(struct layers_walk *w)
{
    struct layers_reader *reader = w->reader;
    struct lmdb_record *rec = &w->in_runs;
    bool lends = w->use != LAYERS_PEEK;
    int rc;

    if (lends && !lend(reader, &reader->walk.merge.entry.key))
        return fail(w, -ERR_NO_MEMORY);
    fault_guard_enter();
    rc = layers_cursor_record(w->layers, &reader->codec, &reader->walk, rec);
    fault_guard_leave();
    if (rc != 0 || (lends && rec->error == 0 && !lend(reader, &rec->state.value)))
        return fail(w, -ERR_NO_MEMORY);
    w->at = rec;
    return rec->error;
}

static int pick(struct layers_walk *w)
{
    int order = w->tree_r == WALK_END ? 1 : -1;

    w->at = &w->tree.at;
    if (w->tree_r < 0 && w->tree.at.store_key.len == 0)
        return w->tree_r;
    if (w->runs_r < 0)
        return fail(w, w->runs_r == -ERR_NOT_YET ? WALK_END : w->runs_r);
    if (w->runs_r == RUN_NONE)
        order = -1;
    else if (w->tree_r != WALK_END)
        order = scan_span_order(&w->span, w->tree.at.store_key, w->reader->walk.merge.entry.key);
    w->tree_is_spent = order <= 0;
    w->runs_are_spent = order >= 0;
    return order < 0 ? w->tree_r : take_from_runs(w);
}

int layers_walk_first(struct layers *l, uint32_t queue, const struct scan_span *span,
                      enum layers_use use, struct layers_walk *w)
{
    w->at = &w->tree.at;
    w->reader = l->readers[queue].set ? &l->readers[queue] : NULL;
    w->tree_r = lmdb_walk_first(l->env, queue, span, &w->tree);
    if (!w->reader)
        return w->tree_r;
    w->layers = l;
    w->use = use;
    w->span = *span;
    w->runs_r = start_strictly(l, queue, RUN_RECORDS, span);
    return pick(w);
}

int layers_walk_next_of_both(struct layers_walk *w)
{
    if (w->tree_is_spent)
        w->tree_r = lmdb_walk_next(&w->tree);
    if (w->runs_are_spent)
        w->runs_r = step_runs(w->reader);
    return pick(w);
}

int layers_walk_skip(struct layers_walk *w, const struct scan_span *passed)
{
    w->tree_r = lmdb_walk_skip(&w->tree, passed);
    if (!w->reader)
        return w->tree_r;
    (void)scan_span_skip(&w->span, passed);
    w->runs_r = start_strictly(w->layers, w->tree.queue, RUN_RECORDS, &w->span);
    return pick(w);
}

/* Only an error of the tree makes the snapshot unusable. */
void layers_walk_end(struct layers *l, uint32_t queue, struct layers_walk *w, int r)
{
    lmdb_walk_end(l->env, queue, &w->tree, w->reader ? w->tree_r : r);
}

int layers_entries(struct layers *l, uint32_t queue, struct slice from,
                   bool (*visit)(void *ctx, struct slice entry), void *ctx)
{
    struct layers_reader *reader = &l->readers[queue];
    uint8_t next[LOCAL_INDEX_REGION_BYTES], *area = next + sizeof(next) - 4;
    int r = lmdb_env_entries(l->env, queue, from, visit, ctx);

    if (r < 0 || !reader->set)
        return r;
    memcpy(next, from.data, sizeof(next));
    bytes_put_be(area, bytes_get_be(area, 4) + 1, 4);
    r = start_strictly(l, queue, RUN_ENTRIES,
                       &(struct scan_span){from, slice_of(next, sizeof(next))});
    for (; r == RUN_FOUND; r = step_runs(reader)) {
        struct slice entry = reader->walk.merge.entry.key;

        if (!lend(reader, &entry))
            return -ERR_NO_MEMORY;
        if (!visit(ctx, entry))
            break;
    }
    return r < 0 && r != -ERR_NOT_YET ? r : 0;
}

/* ---- sifts --------------------------------------------------------------------------------- */

void layers_sift_runs(struct layers_sift *w, struct layers *l, struct codec *codec,
                      struct layers_cursor *cursor, const struct run_merge_source *from)
{
    struct scan_span span = {.high = store_bound_slice(&w->tree.beyond)};

    w->runs = from->set ? cursor : NULL;
    if (!w->runs)
        return;
    w->layers = l;
    w->codec = codec;
    block_bound_set(&w->low, slice_of(w->tree.from, w->tree.from_len));
    if (!w->tree.has_from)
        w->low.bytes[w->low.len++] = 0; /* the least bytes above it */
    span.low = block_bound_slice(&w->low);
    w->runs_r = run_merge_start(&cursor->merge, from, &span);
    w->tree_is_spent = true;
    w->runs_are_spent = false;
}

int layers_sift_begin(struct layers *l, uint32_t queue, struct store_range range,
                      struct slice after, struct layers_sift *w)
{
    struct layers_reader *reader = &l->readers[queue];
    int rc = lmdb_sift_begin(l->env, queue, range, after, &w->tree);

    reader->check = (struct lmdb_page_check){0};
    layers_sift_runs(w, l, &reader->codec, &reader->walk,
                     &(struct run_merge_source){reader->set, RUN_RECORDS, .check = &reader->check});
    return rc;
}

/* An entry of the tree that is out of order has no place among the runs', and comes at once. */
int layers_sift_next(struct layers_sift *w, struct lmdb_record *ret)
{
    int order = -1;

    if (!w->runs)
        return lmdb_sift_next(&w->tree, ret);
    if (w->tree_is_spent)
        w->tree_rc = lmdb_sift_next(&w->tree, &w->in_tree);
    if (w->runs_are_spent)
        w->runs_r = run_merge_next(&w->runs->merge);
    if (w->runs_r < 0)
        return ENOMEM;
    if (w->runs_r == RUN_FOUND && w->tree_rc == LMDB_SIFT_END)
        order = 1;
    else if (w->runs_r == RUN_FOUND && w->tree_rc == 0 && w->in_tree.order == LMDB_IN_ORDER)
        order = scan_key_compare(w->in_tree.store_key, w->runs->merge.entry.key);
    w->tree_is_spent = order <= 0;
    w->runs_are_spent = order >= 0;
    if (order >= 0)
        return layers_cursor_record(w->layers, w->codec, w->runs, ret);
    *ret = w->in_tree;
    return w->tree_rc;
}

/* ---- a scrub ------------------------------------------------------------------------------- */

static int fold_records(struct scrub_fold *f, struct layers_sift *w)
{
    struct lmdb_record rec;

    while (!scrub_fold_is_full(f)) {
        int rc = layers_sift_next(w, &rec);

        if (rc != 0)
            return rc == LMDB_SIFT_END ? 1 : lmdb_err(rc);
        if (rec.error == -ERR_FORMAT)
            return rec.error;
        if (rec.order != LMDB_IN_ORDER)
            scrub_fold_misplaced(f, rec.store_key, rec.error < 0);
        else if (rec.error < 0)
            scrub_fold_bad(f, rec.store_key);
        else
            scrub_fold_record(f, rec.store_key, rec.token, &rec.key, &rec.state);
    }
    return 0;
}

int layers_scrub_zone(struct layers *l, uint32_t queue, struct scrub_fold *f)
{
    uint8_t after[STORE_CURSOR_BYTES_MAX]; /* the fold moves on */
    size_t len = f->at.after_len;
    struct store_range range = zone_range(f->at.zone);
    struct store_band_bytes bytes;
    struct layers_sift w;
    int r;

    memcpy(after, f->at.after, len);
    if (scrub_place_is_own(&f->at))
        range = store_band_range(order_band(range.last), &bytes);
    r = lmdb_err(layers_sift_begin(l, queue, range, slice_of(after, len), &w));
    if (r == 0)
        r = fold_records(f, &w);
    layers_sift_end(&w);
    return r;
}
