/* indexer: keeps a span for each global index and each partition that this worker drives, and
 * reports their progress. See indexer.h.
 *
 * The spans are reviewed immediately after each new ring, so no span outlives its partition or
 * slot, and no indexer outlives its definition. If memory is short, additions wait for the next
 * review.
 */
#include "server/core/index/indexer.h"

#include "server/core/ring/indexes.h"
#include "server/core/seam/index_progress.h"
#include "server/core/upkeep/feed_journal.h"
#include "server/core/upkeep/purge.h"

#include <stdlib.h>

/* ---- spans --------------------------------------------------------------------------------- */

bool indexer_span_release(struct span *s)
{
    bool lives = s->indexer != NULL;

    if (--s->n_users == 0) {
        blob_unref(s->cursor);
        blob_unref(s->stop);
        free(s);
    }
    return lives;
}

void indexer_span_note_gap(struct worker *w, struct span *s, uint64_t since_ms)
{
    s->owes_pass = s->has_new_gap = true;
    s->owed_ms = min_u64(s->owed_ms, since_ms);
    backfill_want(w, s);
}

/* A strong record's stamp may lie above the version that it shows, but not above the present. */
void indexer_span_note_fed(const struct worker *w, struct span *s, struct version shown)
{
    s->high = max_u64(s->high, max_u64(shown.hlc, version_hlc_from_ms(w->wall_ms)));
}

static void add_span(struct worker *w, struct indexer *f, const struct extent *extent)
{
    struct span *s = malloc(sizeof *s);

    if (!s)
        return;
    *s = (struct span){.indexer = f,
                       .partition = extent->partition,
                       .n_users = 1,
                       .cut = extent->cut,
                       .incarnation = ring_home(w->ring, extent->partition, w->node).incarnation,
                       .owed_ms = w->now_ms,
                       .position = UINT64_MAX,
                       .owes_pass = true};
    list_init(&s->link);
    f->spans[s->partition] = s;
    f->n_spans++;
    f->n_unread++;
    checkpoints_hurry(w, f);
}

static void end_span(struct indexer *f, uint32_t partition)
{
    struct span *s = f->spans[partition];

    f->spans[partition] = NULL;
    f->n_spans--;
    f->n_unread -= !s->is_read;
    f->n_stored -= s->is_stored;
    list_remove(&s->link);
    s->indexer = NULL;
    indexer_span_release(s);
}

/* F2: the journal holds for a span only within its slot's tenure. Overwritten entries are
 * follow_journal.c's concern. */
static void review_tenure(struct worker *w, struct span *s)
{
    uint64_t tenure;

    (void)journal_tenure(w, s->partition);
    tenure = w->journal->slots[s->partition].tenure;
    if (s->tenure != tenure)
        indexer_span_note_gap(w, s, w->now_ms);
    s->tenure = tenure;
}

/* extent NULL: the partition is not ours to feed. */
static void review_span(struct worker *w, struct indexer *f, uint32_t p,
                        const struct extent *extent)
{
    const struct span *s = f->spans[p];

    if (s && (!extent || s->cut != extent->cut ||
              s->incarnation != ring_home(w->ring, p, w->node).incarnation))
        end_span(f, p);
    if (extent && !f->spans[p])
        add_span(w, f, extent);
    if (f->spans[p])
        review_tenure(w, f->spans[p]);
}

/* ---- indexers ------------------------------------------------------------------------------ */

struct indexer *indexer_of(const struct worker *w, uint32_t id)
{
    for (uint32_t i = 0; w->indexers && i < w->indexers->n; i++)
        if (w->indexers->list[i]->id == id)
            return w->indexers->list[i];
    return NULL;
}

static void grow_spans(struct indexer *f, uint32_t n)
{
    struct span **spans = n > f->n_partitions ? realloc(f->spans, n * sizeof(struct span *)) : NULL;

    if (!spans)
        return;
    f->spans = spans;
    while (f->n_partitions < n)
        spans[f->n_partitions++] = NULL;
}

static void review_indexer(struct worker *w, struct indexer *f)
{
    bool is_strong = ring_bucket_is_strong(w->ring, f->bucket);
    uint64_t shape = 1;

    grow_spans(f, ring_wire(w->ring)->n_partitions);
    for (uint32_t p = 0; p < f->n_partitions; p++) {
        struct extent extent;
        bool is_there = checkpoint_extent_of(w->ring, f->bucket, p, &extent);

        shape = is_there ? mix_u64(shape + p) ^ extent.cut : shape;
        review_span(w, f, p, is_there && purge_drives(w, p, is_strong) ? &extent : NULL);
    }
    if (f->shape != shape) {
        f->shape = shape;
        f->is_untidy = true;
        checkpoints_hurry(w, f);
    }
}

static void indexer_free(struct indexers *all, struct indexer *f)
{
    for (uint32_t p = 0; p < f->n_partitions; p++)
        if (f->spans[p])
            end_span(f, p);
    checkpoints_end(all, f);
    free(f->spans);
    free(f);
}

/* False: no memory. */
static bool open_indexers(struct worker *w)
{
    struct indexers *all = w->indexers;

    if (all)
        return true;
    all = journal_open(w) ? calloc(1, sizeof *all) : NULL;
    if (!all)
        return false;
    list_init(&all->told);
    all->follow = follow_new(w);
    all->turns = backfill_new();
    w->indexers = all;
    if (!all->follow || !all->turns)
        indexers_deinit(w);
    return w->indexers != NULL;
}

static void add_indexer(struct worker *w, uint32_t bucket, const struct bucket_index *index)
{
    struct indexer *f;

    if (!open_indexers(w) || w->indexers->n == LIMIT_BUCKETS_MAX)
        return;
    f = calloc(1, sizeof *f);
    if (!f)
        return;
    f->id = index->id;
    f->bucket = bucket;
    f->index = index;
    list_init(&f->askers);
    list_init(&f->next_askers);
    w->indexers->list[w->indexers->n++] = f;
}

static void take_definitions(struct worker *w)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    struct indexers *all = w->indexers;

    for (uint32_t i = all ? all->n : 0; i > 0; i--) {
        struct indexer *f = all->list[i - 1];
        const struct bucket *base;

        f->index = indexes_find(ring, f->id, &base);
        if (f->index)
            continue;
        all->list[i - 1] = all->list[--all->n];
        indexer_free(all, f);
    }
    for (size_t i = 0; ring->definitions && i < ring->n_buckets; i++) {
        const struct bucket *b = &ring->definitions[i];

        for (size_t k = 0; k < b->n_indexes; k++)
            if (b->indexes[k].entries && !indexer_of(w, b->indexes[k].id))
                add_indexer(w, ring->buckets[i], &b->indexes[k]);
    }
}

void indexers_review(struct worker *w)
{
    struct indexers *all;

    take_definitions(w);
    all = w->indexers;
    if (!all)
        return;
    for (uint32_t i = 0; i < all->n; i++)
        review_indexer(w, all->list[i]);
    all->review_ms = w->now_ms + INDEXER_REVIEW_MS;
    all->n_gaps = w->journal->n_gaps;
    all->read_ms = 0;
}

void indexers_deinit(struct worker *w)
{
    struct indexers *all = w->indexers;

    if (!all)
        return;
    for (uint32_t i = 0; i < all->n; i++)
        indexer_free(all, all->list[i]);
    follow_free(all->follow);
    backfill_free(all->turns);
    checkpoints_deinit(all);
    free(all);
    w->indexers = NULL;
}

/* ---- what is due --------------------------------------------------------------------------- */

static uint64_t review_due_ms(const struct worker *w)
{
    return w->indexers->n_gaps == w->journal->n_gaps ? w->indexers->review_ms : 0;
}

uint64_t indexers_deadline_ms(const struct worker *w)
{
    if (!w->indexers)
        return UINT64_MAX;
    if (w->stopping || w->indexers->n == 0)
        return checkpoints_deadline_ms(w);
    return min_u64(min_u64(review_due_ms(w), checkpoints_deadline_ms(w)),
                   min_u64(follow_deadline_ms(w), backfill_deadline_ms(w)));
}

/* A gap is noted before any floor behind it is taken. */
void indexers_go_on(struct worker *w, struct effects *out)
{
    if (checkpoints_deadline_ms(w) <= w->now_ms)
        checkpoints_go_on(w, out);
    else if (review_due_ms(w) <= w->now_ms)
        indexers_review(w);
    else if (follow_deadline_ms(w) <= w->now_ms)
        follow_go_on(w);
    else
        backfill_go_on(w);
}

/* ---- figures ------------------------------------------------------------------------------- */

static uint64_t span_lag_ms(const struct worker *w, const struct span *s, uint64_t now_ms)
{
    uint64_t lag_ms = minus_u64(now_ms, s->owed_ms), time = max_u64(s->time, s->timeline.watermark);

    if (s->has_passed || !time || lag_ms < INDEXER_GRACE_MS)
        return lag_ms;
    return max_u64(lag_ms,
                   minus_u64(w->wall_ms + minus_u64(now_ms, w->now_ms), version_wall_ms(time)));
}

static void add_feeding(const struct worker *w, const struct indexer *f, uint64_t now_ms,
                        struct index_progress *sum)
{
    sum->n_fed += f->n_spans;
    sum->n_built += f->n_stored;
    sum->is_built |= f->is_built;
    sum->lag_ms = max_u64(sum->lag_ms, minus_u64(now_ms, follow_oldest_ms(w, f)));
    for (uint32_t p = 0; p < f->n_partitions; p++)
        if (f->spans[p])
            sum->lag_ms = max_u64(sum->lag_ms, span_lag_ms(w, f->spans[p], now_ms));
}

void indexer_add_feedings(const struct worker *w, uint64_t now_ms, struct feedings *sum)
{
    for (uint32_t i = 0; w->indexers && i < w->indexers->n; i++) {
        const struct indexer *f = w->indexers->list[i];
        uint32_t at = 0;

        while (at < sum->n && sum->list[at].index != f->id)
            at++;
        if (at == LIMIT_BUCKETS_MAX) /* workers with different rings have added to it */
            continue;
        if (at == sum->n)
            sum->list[sum->n++] = (struct index_progress){.index = f->id};
        add_feeding(w, f, now_ms, &sum->list[at]);
    }
}
