/* compaction: see compaction.h.
 *
 * Values are copied as they are stored. Only those that have never met a dictionary, or whose
 * dictionary is retired, are compressed again.
 */
#include "storage/runs/compaction.h"

#include <assert.h>
#include <errno.h>

#include "proto/base/array.h"
#include "proto/base/number.h"
#include "storage/runs/run_writer.h"

/* Entries between two calls of goes_on; and what compressing one counts. */
#define STEPS_PER_CALL 256u
#define COMPRESS_STEPS 16u

struct merging {
    struct compaction *c;
    struct run_writer *writer; /* NULL: the next entry begins a run */
    struct run_amount each;    /* what an output should get */
    size_t n_parts;
    struct block_bound low; /* of the writer's range */
    uint8_t plain[BLOCK_VALUE_BYTES_MAX];
    struct codec_buffer packed;
};

static const struct key_range *range_of(const struct compaction *c)
{
    return c->set->ranges[c->range];
}

static bool take_step(void *compaction)
{
    struct compaction *c = compaction;

    if (++c->n_steps < STEPS_PER_CALL)
        return true;
    c->n_steps = 0;
    return c->goes_on(c->ctx);
}

/* ---- indexes and losses -------------------------------------------------------------------- */

static uint32_t serial_of(struct slice entry)
{
    uint8_t bytes[LOCAL_INDEX_SERIAL_BYTES] = {0};

    slice_put(bytes, slice_of(entry.data, min_u64(entry.len, sizeof(bytes))));
    return (uint32_t)bytes_get_be(bytes, sizeof(bytes));
}

static bool has_index_among(const struct compaction *c, uint32_t first, uint32_t last)
{
    for (size_t i = 0; i < c->marks->n; i++)
        if (c->marks->list[i].serial >= first && c->marks->list[i].serial <= last)
            return true;
    return false;
}

static bool accept_loss(void *compaction, const struct scan_span *lost)
{
    struct compaction *c = compaction;

    if (c->first_run > 0)
        return false;
    if (range_of(c)->space == RUN_ENTRIES)
        return !has_index_among(c, serial_of(lost->low), serial_of(lost->high));
    if (!c->losses)
        c->losses = run_set_new();
    return c->losses && run_set_add_gap(c->losses, lost->low, lost->high);
}

/* ---- writing ------------------------------------------------------------------------------- */

static int end_output(struct merging *m)
{
    struct compaction *c = m->c;
    struct compaction_output *list =
        array_grow(c->outputs, &c->cap_outputs, c->n_outputs + 1, sizeof(*list));
    int rc;

    if (!list)
        return ENOMEM;
    c->outputs = list;
    list += c->n_outputs;
    list->share.amount = (struct run_amount){m->writer->n_entries, m->writer->bytes};
    list->low = m->low;
    rc = run_writer_finish(m->writer, &list->share.run);
    c->n_outputs += rc == 0;
    run_writer_free(m->writer);
    m->writer = NULL;
    return rc;
}

static int write_entry(struct merging *m, const struct block_entry *entry)
{
    struct compaction *c = m->c;
    int rc = 0;

    if (m->writer && m->writer->bytes >= m->each.bytes && c->n_outputs + 1 < m->n_parts) {
        struct slice low = block_separator(block_bound_slice(&m->writer->block.last), entry->key);

        rc = end_output(m);
        block_bound_set(&m->low, low);
    }
    if (rc == 0 && !m->writer)
        rc = run_writer_new(c->dir, atomic_fetch_add(c->next_id, 1), m->each.n, &m->writer);
    return rc == 0 ? run_writer_add(m->writer, entry) : rc;
}

static bool is_to_be_compressed(const struct compaction *c, const struct block_entry *e)
{
    if (e->kind != BLOCK_RECORD)
        return false;
    return e->dictionary ? e->dictionary->id < atomic_load(&c->trainer->retired_below)
                         : e->codec == BLOCK_CODEC_PLAIN;
}

static int compress_and_write(struct merging *m, struct block_entry e)
{
    int len = e.dictionary ? dictionary_expand(m->c->codec, e.dictionary, e.value, m->plain) : 0,
        rc;

    if (len < 0)
        return len == -ERR_CORRUPT ? write_entry(m, &(struct block_entry){BLOCK_LOST, e.key})
                                   : ENOMEM;
    if (e.dictionary)
        e.value = slice_of(m->plain, (size_t)len);
    dictionary_compress(m->c->codec, m->c->trainer, &e, &m->packed);
    m->c->n_steps += COMPRESS_STEPS;
    rc = write_entry(m, &e);
    dictionary_unref(e.dictionary);
    return rc;
}

static int take_entry(struct merging *m, const struct block_entry *e)
{
    const struct compaction *c = m->c;

    if (range_of(c)->space == RUN_ENTRIES && c->first_run == 0 &&
        !has_index_among(c, serial_of(e->key), serial_of(e->key)))
        return 0;
    return is_to_be_compressed(c, e) ? compress_and_write(m, *e) : write_entry(m, e);
}

static void choose_parts(struct merging *m)
{
    const struct compaction *c = m->c;
    const struct key_range *range = range_of(c);
    struct run_amount all = run_set_range_amount(range, c->first_run), live = all;

    m->n_parts = 1;
    if (c->first_run == 0) {
        live.n = minus_u64(all.n, range->dead.n);
        live.bytes = minus_u64(all.bytes, range->dead.bytes);
        /* Near the limit it splits too, or it would soon be due again. */
        m->n_parts += live.bytes / (c->range_bytes - c->range_bytes / 4);
    }
    m->each = (struct run_amount){live.n / m->n_parts, live.bytes / m->n_parts};
}

static int merge_all(struct merging *m, struct run_merge *merge)
{
    struct compaction *c = m->c;
    const struct lmdb_page_check all = {0};
    struct scan_span span = run_set_span(c->set, c->range);
    struct run_merge_source from = {.set = c->set,
                                    .space = range_of(c)->space,
                                    .check = &all,
                                    .first_run = c->first_run,
                                    .on_loss = accept_loss,
                                    .on_dead = take_step,
                                    .ctx = c};
    int r, rc;

    for (r = run_merge_start(merge, &from, &span); r == RUN_FOUND; r = run_merge_next(merge)) {
        rc = take_step(c) ? take_entry(m, &merge->entry) : COMPACTION_STOPPED;
        if (rc != 0)
            return rc;
    }
    c->dropped = merge->dropped;
    if (r == RUN_NONE)
        return m->writer ? end_output(m) : 0;
    if (r == -ERR_NO_MEMORY)
        return ENOMEM;
    return r == -ERR_CORRUPT ? COMPACTION_MET_DAMAGE : COMPACTION_STOPPED;
}

int compaction_run(struct compaction *c)
{
    struct run_merge merge = {0};
    struct merging m = {.c = c};
    int rc;

    choose_parts(&m);
    rc = merge_all(&m, &merge);
    run_writer_free(m.writer);
    run_merge_deinit(&merge);
    dictionary_codec_rest(c->codec);
    return rc;
}

void compaction_deinit(struct compaction *c)
{
    for (size_t i = 0; i < c->n_outputs; i++)
        run_unref(c->outputs[i].share.run);
    free(c->outputs);
    run_set_unref(c->losses);
}

/* ---- installing ---------------------------------------------------------------------------- */

static struct run_amount part_of(struct run_amount all, struct run_amount less, size_t n_parts)
{
    return (struct run_amount){minus_u64(all.n, less.n) / n_parts,
                               minus_u64(all.bytes, less.bytes) / n_parts};
}

static bool reaches(const struct compaction *c, const struct run *run, size_t part)
{
    return (part == 0 || slice_compare(block_bound_slice(&run->high),
                                       block_bound_slice(&c->outputs[part].low)) > 0) &&
           (part + 1 >= c->n_outputs ||
            slice_compare(block_bound_slice(&run->low),
                          block_bound_slice(&c->outputs[part + 1].low)) < 0);
}

/* Lists a run that was flushed meanwhile, if it has keys of this part. */
static void append_newer(const struct compaction *c, struct key_range *range, size_t part,
                         struct run_share share)
{
    size_t n_reached = 0;

    for (size_t i = 0; i < c->n_outputs; i++)
        n_reached += reaches(c, share.run, i);
    share.amount = part_of(share.amount, (struct run_amount){0}, max_u64(n_reached, 1));
    if (reaches(c, share.run, part))
        run_set_range_append(range, share);
}

/* now: the range as it is in the draft. */
static struct key_range *make_part(const struct compaction *c, const struct key_range *now,
                                   size_t part)
{
    const struct key_range *old = range_of(c);
    struct key_range *range = run_set_range_new(
        now->space, block_bound_slice(part == 0 ? &now->low : &c->outputs[part].low), now->n + 1);

    if (!range)
        return NULL;
    range->dead =
        part_of(now->dead, c->first_run == 0 ? old->dead : c->dropped, max_u64(c->n_outputs, 1));
    if (c->first_run > 0 || now->stale_since > c->set->generation)
        range->stale_since = now->stale_since;
    for (size_t i = 0; i < c->first_run; i++)
        run_set_range_append(range, now->runs[i]);
    if (part < c->n_outputs)
        run_set_range_append(range, c->outputs[part].share);
    for (size_t i = old->n; i < now->n; i++)
        append_newer(c, range, part, now->runs[i]);
    return range;
}

/* Only between two empty ranges: a run may have old keys beyond the range that lists it. Those that
 * a store begins with stay. */
static void join_if_empty(struct run_set *draft, size_t i)
{
    if (i < draft->n && draft->ranges[i]->low.len > 1 && draft->ranges[i]->n == 0 &&
        draft->ranges[i - 1]->n == 0)
        run_set_remove(draft, i);
}

/* Takes the lost records out of the counts, as well as the range's own figures allow. */
static void count_losses(const struct compaction *c, struct run_set *draft)
{
    uint64_t n = minus_u64(run_set_range_amount(range_of(c), 0).n, range_of(c)->dead.n);

    for (size_t i = 0; i < c->n_outputs; i++)
        n = minus_u64(n, c->outputs[i].share.amount.n);
    n = min_u64(n, draft->n_records);
    draft->logical_bytes -= draft->logical_bytes / max_u64(draft->n_records, 1) * n;
    draft->n_records -= n;
}

bool compaction_install(const struct compaction *c, struct run_set *draft)
{
    const struct key_range *old = range_of(c);
    size_t at = run_set_locate(draft, old->space, block_bound_slice(&old->low));

    /* Runs that were flushed meanwhile follow those that were merged. */
    assert(old->n > 0 && draft->ranges[at]->n >= old->n);
    assert(draft->ranges[at]->runs[old->n - 1].run == old->runs[old->n - 1].run);
    /* Only a merge of all runs splits the range, or gives up keys. */
    assert(c->first_run == 0 || (c->n_outputs <= 1 && !c->losses));
    for (size_t part = max_u64(c->n_outputs, 1); part-- > 0;)
        if (!run_set_insert(draft, at + 1, make_part(c, draft->ranges[at], part)))
            return false;
    run_set_remove(draft, at);
    join_if_empty(draft, at + 1);
    join_if_empty(draft, at);
    if (c->losses)
        count_losses(c, draft);
    for (size_t i = 0; c->losses && i < c->losses->n_gaps; i++)
        if (!run_set_add_gap(draft, store_bound_slice(&c->losses->gaps[i].low),
                             store_bound_slice(&c->losses->gaps[i].high)))
            return false;
    return true;
}
