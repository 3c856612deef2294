/* run: see run.h.
 *
 * A walk keeps the bound up to which intact blocks have *covered* the keys. It takes the next
 * intact block that reaches beyond that bound. If this block begins later, the keys between are
 * lost:
 *
 *     [ intact )[ damaged )[ damaged )[ intact )
 *               ^ covered             ^ its low bound
 *
 * So it needs no trust in LMDB's pages: whatever they hide or repeat is a loss, or is skipped.
 */
#include "storage/runs/run.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/number.h"
#include "storage/runs/bloom.h"

/* A walk reads ahead from this block on, by this multiple of what it has read, up to the most. */
#define AHEAD_FROM_BLOCKS 4u
#define AHEAD_FACTOR 4u
#define AHEAD_BYTES_MAX (256u << 10)

int run_path(const char *dir, uint64_t id, char ret[FILE_PATH_BYTES])
{
    char name[32];

    snprintf(name, sizeof(name), RUN_NAME_PREFIX "%06" PRIu64, id);
    return file_path(dir, name, ret);
}

struct run *run_new(const char *dir, uint64_t id)
{
    struct run *run = malloc(sizeof(*run));

    if (run)
        *run = (struct run){.refs = 1, .id = id, .dir = dir};
    return run;
}

int run_open(struct run *run)
{
    char path[FILE_PATH_BYTES];

    return run_path(run->dir, run->id, path) < 0 ? -ERR_IO : lmdb_file_open(&run->file, path);
}

struct run *run_ref(struct run *run)
{
    atomic_fetch_add_explicit(&run->refs, 1, memory_order_relaxed);
    return run;
}

void run_unref(struct run *run)
{
    char path[FILE_PATH_BYTES];

    if (!run || atomic_fetch_sub(&run->refs, 1) > 1)
        return;
    lmdb_file_close(&run->file);
    if (!run->is_listed && run_path(run->dir, run->id, path) == 0)
        (void)unlink(path); /* or the next start does */
    dictionary_list_deinit(&run->dictionaries);
    free(run);
}

/* ---- blocks -------------------------------------------------------------------------------- */

/* Opens the cursor's block. r: the result of its last move. Returns as lmdb_file_step. */
static int open_block(const struct run *run, const struct lmdb_file_cursor *at, int r,
                      struct block *ret)
{
    if (r != 0)
        return r;
    if (at->value.len > BLOCK_BYTES_MAX || slice_equal(at->key, slice_str(RUN_FILTER_KEY)))
        return -ERR_CORRUPT;
    if (!lmdb_may_touch(at->check, at->value))
        return -ERR_NOT_YET;
    return block_open(at->value, run->id, at->key, ret) ? 0 : -ERR_CORRUPT;
}

static bool read_entry(const struct run *run, const struct block *block, size_t i,
                       struct block_scratch *scratch, struct block_entry *ret)
{
    if (!block_read(block, i, scratch, ret) ||
        ret->codec >= BLOCK_CODEC_DICTIONARY + run->dictionaries.n)
        return false;
    ret->dictionary = ret->codec < BLOCK_CODEC_DICTIONARY
                          ? NULL
                          : run->dictionaries.list[ret->codec - BLOCK_CODEC_DICTIONARY];
    return true;
}

/* ---- one key ------------------------------------------------------------------------------- */

static struct slice filter_of(const struct run *run)
{
    return slice_of(run->file.map + run->filter_at, run->filter_len);
}

static bool is_within(const struct run *run, struct slice key)
{
    return scan_key_compare(key, block_bound_slice(&run->low)) >= 0 &&
           scan_key_compare(key, block_bound_slice(&run->high)) < 0;
}

bool run_may_have(const struct run *run, struct slice key, uint64_t hash)
{
    return is_within(run, key) && bloom_may_have(filter_of(run), run->id, hash);
}

void run_prefetch(const struct run *run, uint64_t hash)
{
    __builtin_prefetch(bloom_line(filter_of(run), hash).data);
}

void run_read_ahead(const struct run *run, struct slice key)
{
    struct lmdb_file_cursor at = {.file = &run->file, .check = &(struct lmdb_page_check){0}};

    if (lmdb_file_seek(&at, key) == 0 && at.value.len <= BLOCK_BYTES_MAX)
        lmdb_file_read_ahead(at.value);
}

static int note_damage(struct run *run)
{
    atomic_store(&run->is_damaged, true);
    return -ERR_CORRUPT;
}

int run_find(struct run *run, const struct lmdb_page_check *check, struct slice key, uint64_t hash,
             struct block_scratch *scratch, struct block_entry *ret)
{
    struct lmdb_file_cursor at;
    struct block block;
    size_t i;
    int r;

    if (!is_within(run, key))
        return RUN_NONE;
    if (!lmdb_may_touch(check, bloom_line(filter_of(run), hash)))
        return -ERR_NOT_YET;
    if (!bloom_may_have(filter_of(run), run->id, hash))
        return RUN_NONE;
    at.file = &run->file;
    at.check = check;
    r = open_block(run, &at, lmdb_file_seek(&at, key), &block);
    if (r == -ERR_NOT_YET)
        return r;
    if (r != 0 || scan_key_compare(key, block.low) < 0 || scan_key_compare(key, block.high) >= 0)
        return note_damage(run);
    i = block_count_below(&block, key);
    if (i == block.n)
        return RUN_NONE;
    if (!read_entry(run, &block, i, scratch, ret))
        return note_damage(run);
    return slice_equal(ret->key, key) ? RUN_FOUND : RUN_NONE;
}

/* ---- walks --------------------------------------------------------------------------------- */

/* The bounds of a block or a run as a span in the walk's direction. */
static struct scan_span extent(const struct scan_span *walk, struct slice low, struct slice high)
{
    return (struct scan_span){low, high, walk->reverse};
}

static struct scan_span extent_of_run(const struct run *run, const struct scan_span *walk)
{
    return extent(walk, block_bound_slice(&run->low), block_bound_slice(&run->high));
}

static bool comes_before(const struct scan_span *walk, struct slice a, struct slice b)
{
    return scan_span_order(walk, a, b) < 0;
}

static void note_loss(struct run_cursor *c, const struct scan_span *walk, struct slice from,
                      struct slice to)
{
    if (c->has_new_loss) /* there was no entry since */
        from = scan_span_start(&c->lost);
    c->lost = walk->reverse ? extent(walk, to, from) : extent(walk, from, to);
    c->has_new_loss = true;
    (void)note_damage(c->run);
}

struct slice run_cursor_ahead(const struct run_cursor *c, bool reverse, size_t len)
{
    const uint8_t *map = c->run->file.map;
    size_t at = c->at.value.data ? (size_t)(c->at.value.data - map) : 0;

    if (at == 0 || at >= c->run->filter_at)
        return (struct slice){0};
    len = min_u64(len, reverse ? at : c->run->filter_at - at);
    return slice_of(map + at - (reverse ? len : 0), len);
}

/* The map has no read-ahead of its own, because a get wants one page. */
static void read_ahead(struct run_cursor *c, bool reverse)
{
    size_t page_bytes = c->run->file.shape.page_bytes;
    size_t window = min_u64(++c->n_blocks * page_bytes * AHEAD_FACTOR, AHEAD_BYTES_MAX);

    c->ahead_bytes = minus_u64(c->ahead_bytes, max_u64(c->block.values.len, page_bytes));
    if (c->n_blocks < AHEAD_FROM_BLOCKS || c->ahead_bytes > window / 2)
        return;
    lmdb_file_read_ahead(run_cursor_ahead(c, reverse, window));
    c->ahead_bytes = window;
}

/* Goes on to the first intact block that reaches beyond `covered`. r: what open_block has said of
 * the cursor's. */
static int find_block(struct run_cursor *c, const struct scan_span *span, struct slice covered,
                      int r)
{
    struct scan_span all = extent_of_run(c->run, span);

    for (; r != LMDB_FILE_END && r != -ERR_NOT_YET;
         r = open_block(c->run, &c->at, lmdb_file_step(&c->at, span->reverse), &c->block)) {
        struct scan_span block = extent(span, c->block.low, c->block.high);

        if (r != 0 || !comes_before(span, covered, scan_span_end(&block)))
            continue;
        if (comes_before(span, covered, scan_span_start(&block)))
            note_loss(c, span, covered, scan_span_start(&block));
        c->index = span->reverse ? (int)c->block.n - 1 : 0;
        return RUN_FOUND;
    }
    if (r == -ERR_NOT_YET)
        return r;
    note_loss(c, span, covered, scan_span_end(&all));
    return RUN_NONE;
}

/* True if the walk needs keys of the run from this bound on. */
static bool goes_on(const struct run *run, const struct scan_span *span, struct slice covered)
{
    struct scan_span all = extent_of_run(run, span);

    return comes_before(span, covered, scan_span_end(span)) &&
           comes_before(span, covered, scan_span_end(&all));
}

/* Takes the entry at c->index, or the first one of the blocks that follow. */
static int settle(struct run_cursor *c, const struct scan_span *span)
{
    for (;;) {
        struct scan_span block = extent(span, c->block.low, c->block.high);
        int r;

        if (c->index >= 0 && c->index < (int)c->block.n) {
            if (read_entry(c->run, &c->block, (size_t)c->index, &c->scratch, &c->entry))
                return scan_span_is_past_end(span, c->entry.key) ? RUN_NONE : RUN_FOUND;
            note_loss(c, span, scan_span_start(&block), scan_span_end(&block));
        }
        if (!goes_on(c->run, span, scan_span_end(&block)))
            return RUN_NONE;
        read_ahead(c, span->reverse);
        r = find_block(c, span, scan_span_end(&block), -ERR_CORRUPT);
        if (r != RUN_FOUND)
            return r;
    }
}

/* Seeks, and steps back to an intact block that does not begin after the bound. */
static int back_up(struct run_cursor *c, const struct scan_span *span, struct slice bound)
{
    int r = open_block(c->run, &c->at, lmdb_file_seek(&c->at, bound), &c->block);

    while (r != -ERR_NOT_YET) {
        struct scan_span block = extent(span, c->block.low, c->block.high);

        if (r == 0 && !comes_before(span, bound, scan_span_start(&block)))
            return 0;
        r = open_block(c->run, &c->at, lmdb_file_step(&c->at, !span->reverse), &c->block);
        if (r == LMDB_FILE_END)
            return -ERR_CORRUPT; /* the next step leads to the outermost block */
    }
    return r;
}

int run_cursor_start(struct run_cursor *c, struct run *run, const struct lmdb_page_check *check,
                     const struct scan_span *span)
{
    struct scan_span all = extent_of_run(run, span);
    struct slice from = scan_span_start(span);
    int r;

    memset(c, 0, offsetof(struct run_cursor, scratch));
    c->run = run;
    c->at.file = &run->file;
    c->at.check = check;
    if (comes_before(span, from, scan_span_start(&all)))
        from = scan_span_start(&all);
    if (!goes_on(run, span, from))
        return RUN_NONE;
    r = find_block(c, span, from, back_up(c, span, from));
    if (r != RUN_FOUND)
        return r;
    c->index = (int)block_count_below(&c->block, from) - span->reverse;
    return settle(c, span);
}

int run_cursor_next(struct run_cursor *c, const struct scan_span *span)
{
    c->index += span->reverse ? -1 : 1;
    return settle(c, span);
}
