/* feeder: keeps a span for each global index and each partition that this worker drives, and tells
 * how far they are. See feeder.h.
 *
 * A review follows each ring at once, so no span outlives its partition or slot, and no feeder its
 * definition. Where memory is short it leaves out what it would have added, until the next review.
 */
#include "server/core/index/feeder.h"

#include "server/core/ring/indexes.h"
#include "server/core/seam/feeding.h"
#include "server/core/upkeep/journal.h"
#include "server/core/upkeep/purge.h"

#include <stdlib.h>

/* ---- spans --------------------------------------------------------------------------------- */

bool span_release(struct span *s)
{
    bool lives = s->feeder != NULL;

    if (--s->n_users == 0) {
        blob_unref(s->cursor);
        free(s);
    }
    return lives;
}

void span_note_gap(struct worker *w, struct span *s, uint64_t since_ms)
{
    s->owes_pass = true;
    s->owed_ms = min_u64(s->owed_ms, since_ms);
    turns_want(w, s);
}

/* A strong record's stamp may lie above the version that it shows, but not above the present. */
void span_note_fed(const struct worker *w, struct span *s, struct version shown)
{
    s->high = max_u64(s->high, max_u64(shown.hlc, version_hlc_from_ms(w->wall_ms)));
}

static void add_span(struct worker *w, struct feeder *f, const struct extent *extent)
{
    struct span *s = malloc(sizeof *s);

    if (!s)
        return;
    *s = (struct span){.feeder = f,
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
    tokens_hurry(w, f);
}

static void end_span(struct feeder *f, uint32_t partition)
{
    struct span *s = f->spans[partition];

    f->spans[partition] = NULL;
    f->n_spans--;
    f->n_unread -= !s->is_read;
    f->n_stored -= s->is_stored;
    list_remove(&s->link);
    s->feeder = NULL;
    span_release(s);
}

/* F2: the journal holds for a span only within its slot's tenure. Overwritten entries are
 * follow.c's concern. */
static void review_tenure(struct worker *w, struct span *s)
{
    uint64_t tenure;

    (void)journal_tenure(w, s->partition);
    tenure = w->journal->slots[s->partition].tenure;
    if (s->tenure != tenure)
        span_note_gap(w, s, w->now_ms);
    s->tenure = tenure;
}

/* extent NULL: the partition is not ours to feed. */
static void review_span(struct worker *w, struct feeder *f, uint32_t p, const struct extent *extent)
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

/* ---- feeders ------------------------------------------------------------------------------- */

struct feeder *feeder_of(const struct worker *w, uint32_t id)
{
    for (uint32_t i = 0; w->feeders && i < w->feeders->n; i++)
        if (w->feeders->list[i]->id == id)
            return w->feeders->list[i];
    return NULL;
}

static void grow_spans(struct feeder *f, uint32_t n)
{
    struct span **spans = n > f->n_partitions ? realloc(f->spans, n * sizeof(struct span *)) : NULL;

    if (!spans)
        return;
    f->spans = spans;
    while (f->n_partitions < n)
        spans[f->n_partitions++] = NULL;
}

static void review_feeder(struct worker *w, struct feeder *f)
{
    bool is_strong = ring_bucket_is_strong(w->ring, f->bucket);
    uint64_t shape = 1;

    grow_spans(f, ring_wire(w->ring)->n_partitions);
    for (uint32_t p = 0; p < f->n_partitions; p++) {
        struct extent extent;
        bool is_there = extent_of(w->ring, f->bucket, p, &extent);

        shape = is_there ? mix_u64(shape + p) ^ extent.cut : shape;
        review_span(w, f, p, is_there && purge_drives(w, p, is_strong) ? &extent : NULL);
    }
    if (f->shape != shape) {
        f->shape = shape;
        f->is_untidy = true;
        tokens_hurry(w, f);
    }
}

static void feeder_free(struct feeders *all, struct feeder *f)
{
    for (uint32_t p = 0; p < f->n_partitions; p++)
        if (f->spans[p])
            end_span(f, p);
    tokens_end(all, f);
    free(f->spans);
    free(f);
}

/* False: no memory. */
static bool open_feeders(struct worker *w)
{
    struct feeders *all = w->feeders;

    if (all)
        return true;
    all = journal_open(w) ? calloc(1, sizeof *all) : NULL;
    if (!all)
        return false;
    list_init(&all->told);
    all->follow = follow_new(w);
    all->turns = turns_new();
    w->feeders = all;
    if (!all->follow || !all->turns)
        feeders_deinit(w);
    return w->feeders != NULL;
}

static void add_feeder(struct worker *w, uint32_t bucket, const struct bucket_index *index)
{
    struct feeder *f;

    if (!open_feeders(w) || w->feeders->n == LIMIT_BUCKETS_MAX)
        return;
    f = calloc(1, sizeof *f);
    if (!f)
        return;
    f->id = index->id;
    f->bucket = bucket;
    f->index = index;
    list_init(&f->askers);
    list_init(&f->next_askers);
    w->feeders->list[w->feeders->n++] = f;
}

static void take_definitions(struct worker *w)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    struct feeders *all = w->feeders;

    for (uint32_t i = all ? all->n : 0; i > 0; i--) {
        struct feeder *f = all->list[i - 1];
        const struct bucket *base;

        f->index = indexes_find(ring, f->id, &base);
        if (f->index)
            continue;
        all->list[i - 1] = all->list[--all->n];
        feeder_free(all, f);
    }
    for (size_t i = 0; ring->definitions && i < ring->n_buckets; i++) {
        const struct bucket *b = &ring->definitions[i];

        for (size_t k = 0; k < b->n_indexes; k++)
            if (b->indexes[k].entries && !feeder_of(w, b->indexes[k].id))
                add_feeder(w, ring->buckets[i], &b->indexes[k]);
    }
}

void feeders_review(struct worker *w)
{
    struct feeders *all;

    take_definitions(w);
    all = w->feeders;
    if (!all)
        return;
    for (uint32_t i = 0; i < all->n; i++)
        review_feeder(w, all->list[i]);
    all->review_ms = w->now_ms + FEEDER_REVIEW_MS;
    all->n_gaps = w->journal->n_gaps;
    all->read_ms = 0;
}

void feeders_deinit(struct worker *w)
{
    struct feeders *all = w->feeders;

    if (!all)
        return;
    for (uint32_t i = 0; i < all->n; i++)
        feeder_free(all, all->list[i]);
    follow_free(all->follow);
    turns_free(all->turns);
    tokens_deinit(all);
    free(all);
    w->feeders = NULL;
}

/* ---- what is due --------------------------------------------------------------------------- */

static uint64_t review_due_ms(const struct worker *w)
{
    return w->feeders->n_gaps == w->journal->n_gaps ? w->feeders->review_ms : 0;
}

uint64_t feeders_deadline_ms(const struct worker *w)
{
    if (!w->feeders)
        return UINT64_MAX;
    if (w->stopping || w->feeders->n == 0)
        return tokens_deadline_ms(w);
    return min_u64(min_u64(review_due_ms(w), tokens_deadline_ms(w)),
                   min_u64(follow_deadline_ms(w), turns_deadline_ms(w)));
}

/* A gap is noted before any floor behind it is taken. */
void feeders_go_on(struct worker *w, struct effects *out)
{
    if (tokens_deadline_ms(w) <= w->now_ms)
        tokens_go_on(w, out);
    else if (review_due_ms(w) <= w->now_ms)
        feeders_review(w);
    else if (follow_deadline_ms(w) <= w->now_ms)
        follow_go_on(w);
    else
        turns_go_on(w);
}

/* ---- figures ------------------------------------------------------------------------------- */

static uint64_t span_lag_ms(const struct worker *w, const struct span *s, uint64_t now_ms)
{
    uint64_t lag_ms = minus_u64(now_ms, s->owed_ms);

    if (s->has_passed || !s->time || lag_ms < FEEDER_GRACE_MS)
        return lag_ms;
    return max_u64(lag_ms,
                   minus_u64(w->wall_ms + minus_u64(now_ms, w->now_ms), version_wall_ms(s->time)));
}

static void add_feeding(const struct worker *w, const struct feeder *f, uint64_t now_ms,
                        struct feeding *sum)
{
    sum->n_fed += f->n_spans;
    sum->n_built += f->n_stored;
    sum->is_built |= f->is_built;
    sum->lag_ms = max_u64(sum->lag_ms, minus_u64(now_ms, follow_oldest_ms(w, f)));
    for (uint32_t p = 0; p < f->n_partitions; p++)
        if (f->spans[p])
            sum->lag_ms = max_u64(sum->lag_ms, span_lag_ms(w, f->spans[p], now_ms));
}

void worker_add_feedings(const struct worker *w, uint64_t now_ms, struct feedings *sum)
{
    for (uint32_t i = 0; w->feeders && i < w->feeders->n; i++) {
        const struct feeder *f = w->feeders->list[i];
        uint32_t at = 0;

        while (at < sum->n && sum->list[at].index != f->id)
            at++;
        if (at == LIMIT_BUCKETS_MAX) /* workers with different rings have added to it */
            continue;
        if (at == sum->n)
            sum->list[sum->n++] = (struct feeding){.index = f->id};
        add_feeding(w, f, now_ms, &sum->list[at]);
    }
}
