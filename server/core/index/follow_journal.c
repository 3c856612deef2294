/* follow_journal: adds the keys in this worker's journal to the global indexes of their buckets.
 *
 * Each key is a *job*: a get that includes our slot (F3 in ../feed/README.md), then a put for each
 * index. Jobs finish in any order, so one that hangs blocks no other. A watermark in the journal
 * advances a span's time once that span's earlier jobs have finished (F1). A failed job leaves a
 * gap.
 */
#include "server/core/index/indexer.h"
#include "server/core/request/feed_read.h"
#include "server/core/request/global_index_entry.h"
#include "server/core/upkeep/feed_journal.h"
#include "storage/merge.h"

#include <stdlib.h>

/* Jobs at a time: enough to share a sync with what clients write meanwhile. */
#define FOLLOW_JOBS 256u
/* Bytes of the values that they read, unless there is only one. */
#define FOLLOW_BYTES (1u << 20)
/* Age at which a key is read. The other slots have it by then, so the get writes nothing back. */
#define FOLLOW_DELAY_MS 3u
/* Time-out of a get, and of a job that finds no room. */
#define FOLLOW_PATIENCE_MS 2000u
/* Keys that are remembered, so that one get stands for many writes of a hot key. */
#define FOLLOW_SEEN 256u

struct job {
    struct list link; /* in follow.idle, follow.busy or follow.crowded */
    uint64_t at;      /* of its entry */
    uint64_t give_up_ms;
    uint32_t value_len, n_spans, n_puts;
    bool is_crowded;
    struct span *spans[LIMIT_INDEXES_MAX];
    struct key key;
    uint8_t bytes[LIMIT_KEY_BYTES];
};

/* The job of the entry at `from` has begun its get after all entries up to `to`. */
struct seen {
    uint64_t token, hash, from, to;
};

struct follow {
    uint64_t next;    /* the number of the first entry that was not taken */
    uint64_t done_ms; /* no entry that was not taken is older */
    uint32_t weight;  /* the puts that the jobs may make */
    size_t bytes;
    bool is_full; /* the next entry waits for a job to end */
    struct list idle, busy, crowded;
    uint64_t crowded_ms; /* the jobs of `crowded` are tried again then */
    struct job jobs[FOLLOW_JOBS];
    struct seen seen[FOLLOW_SEEN];
};

static uint64_t ms_of(uint64_t position)
{
    return position >> VERSION_COUNTER_BITS;
}

struct follow *follow_new(const struct worker *w)
{
    struct follow *f = calloc(1, sizeof *f);

    if (!f)
        return NULL;
    f->next = w->journal->end;
    f->done_ms = w->now_ms;
    list_init(&f->idle);
    list_init(&f->busy);
    list_init(&f->crowded);
    for (uint32_t i = 0; i < FOLLOW_JOBS; i++)
        list_append(&f->idle, &f->jobs[i].link);
    return f;
}

void follow_free(struct follow *f)
{
    for (uint32_t i = 0; f && i < FOLLOW_JOBS; i++)
        for (uint32_t k = 0; k < f->jobs[i].n_spans; k++)
            indexer_span_release(f->jobs[i].spans[k]);
    free(f);
}

/* ---- floors -------------------------------------------------------------------------------- */

/* All keys before the floor are fed, unless there was a gap. */
void follow_rise(struct worker *w, struct span *s)
{
    if (s->owes_pass || s->n_before > 0)
        return;
    if (s->is_passing) {
        s->floor = max_u64(s->floor, s->rise);
        s->floor_timeline = timeline_later(s->floor_timeline, s->rise_timeline);
    } else {
        s->time = max_u64(s->time, s->rise);
        s->timeline = timeline_later(s->timeline, s->rise_timeline);
    }
    backfill_want(w, s);
}

static void take_floor(struct worker *w, struct span *s, const struct journal_entry *e)
{
    s->rise = max_u64(s->rise, journal_settled(e));
    s->rise_timeline = journal_timeline(w->journal, e);
    s->rise_at = e->at;
    s->n_before = s->n_keys;
    follow_rise(w, s);
}

/* ---- a job --------------------------------------------------------------------------------- */

static void end_job(struct worker *w, struct job *job)
{
    struct follow *f = w->indexers->follow;

    for (uint32_t i = 0; i < job->n_spans; i++) {
        struct span *s = job->spans[i];

        if (!indexer_span_release(s))
            continue;
        s->n_keys--;
        if (job->at < s->rise_at && --s->n_before == 0)
            follow_rise(w, s);
    }
    f->weight -= job->n_spans;
    f->bytes -= job->value_len;
    f->is_full = false;
    job->n_spans = 0;
    list_remove(&job->link);
    list_append(&f->idle, &job->link);
}

static void note_error(struct worker *w, struct job *job, struct span *s, int err)
{
    if (!err || !s->indexer)
        return;
    if (err == ERR_OVERLOADED && w->now_ms < job->give_up_ms) {
        job->is_crowded = true;
        return;
    }
    s->is_held = true;
    indexer_span_note_gap(w, s, ms_of(job->at));
}

/* Call after each step of the job. */
static void review_job(struct worker *w, struct job *job)
{
    struct follow *f = w->indexers->follow;

    if (job->n_puts > 0)
        return;
    if (!job->is_crowded) {
        end_job(w, job);
        return;
    }
    if (list_empty(&f->crowded))
        f->crowded_ms = w->now_ms + INDEXER_CROWDED_MS;
    list_remove(&job->link);
    list_append(&f->crowded, &job->link);
}

static void recv_put(struct worker *w, uint64_t cookie, const struct wire_response *res,
                     struct effects *out)
{
    struct job *job = &w->indexers->follow->jobs[cookie / LIMIT_INDEXES_MAX];

    (void)out;
    note_error(w, job, job->spans[cookie % LIMIT_INDEXES_MAX], res->error.code);
    job->n_puts--;
    review_job(w, job);
}

static void recv_got(struct worker *w, uint64_t cookie, const struct wire_response *res,
                     struct effects *out)
{
    struct job *job = &w->indexers->follow->jobs[cookie];

    (void)out;
    for (uint32_t i = 0; i < job->n_spans; i++) {
        struct span *s = job->spans[i];
        int err = res->error.code;

        if (!err && s->indexer)
            s->indexer->n_changes++;
        if (!err && s->indexer && res->u.get.found) {
            indexer_span_note_fed(w, s, res->u.get.version);
            err = entry_put(w, s->indexer->index, &job->key, res->u.get.value, recv_put,
                            cookie * LIMIT_INDEXES_MAX + i);
            job->n_puts += !err;
        }
        note_error(w, job, s, err == ENTRY_NONE ? 0 : err);
    }
    review_job(w, job);
}

/* The job's spans have one partition and slot. */
static void begin_get(struct worker *w, struct job *job)
{
    struct follow *f = w->indexers->follow;
    struct feed_read read = {.key = job->key,
                             .incarnation = job->spans[0]->incarnation,
                             .level = LEVEL_QUORUM,
                             .deadline_ms = w->now_ms + FOLLOW_PATIENCE_MS,
                             .cookie = (uint64_t)(job - f->jobs),
                             .tell = recv_got};
    int err = feed_read_begin(w, &read);

    job->is_crowded = false;
    list_remove(&job->link);
    list_append(&f->busy, &job->link);
    if (err)
        recv_got(w, read.cookie, &(struct wire_response){.error.code = err}, NULL);
}

/* ---- the journal --------------------------------------------------------------------------- */

/* The span to which the entry is news, or NULL. */
static struct span *span_of(const struct indexer *indexer, const struct journal_entry *e)
{
    struct span *s = e->partition < indexer->n_partitions ? indexer->spans[e->partition] : NULL;

    return s && e->at > s->position && (!e->bucket || e->bucket == indexer->bucket) ? s : NULL;
}

static bool has_room(const struct worker *w, const struct journal_entry *e, uint32_t n_spans)
{
    const struct follow *f = w->indexers->follow;

    return f->weight == 0 ||
           (!list_empty(&f->idle) && list_empty(&f->crowded) &&
            f->weight + n_spans <= indexer_window(w) && f->bytes + e->value_len <= FOLLOW_BYTES);
}

static void begin_job(struct worker *w, const struct journal_entry *e, struct span **spans,
                      uint32_t n)
{
    struct follow *f = w->indexers->follow;
    struct job *job = list_entry(f->idle.next, struct job, link);
    uint8_t *at = job->bytes;

    job->at = e->at;
    job->give_up_ms = w->now_ms + FOLLOW_PATIENCE_MS;
    job->value_len = e->value_len;
    job->key = journal_key(w->journal, e);
    job->key.partition = slice_keep(&at, job->key.partition);
    job->key.sort = slice_keep(&at, job->key.sort);
    for (job->n_spans = 0; job->n_spans < n; job->n_spans++) {
        job->spans[job->n_spans] = spans[job->n_spans];
        spans[job->n_spans]->n_users++;
        spans[job->n_spans]->n_keys++;
    }
    f->weight += n;
    f->bytes += e->value_len;
    begin_get(w, job);
}

/* False: it needs a job, and there is no room. An earlier job stands for the entry only in spans
 * that followed the journal then. */
static bool take_key(struct worker *w, const struct journal_entry *e, struct span **spans,
                     uint32_t n)
{
    struct key key = journal_key(w->journal, e);
    uint64_t hash = merge_key_hash(&key);
    struct seen *seen = &w->indexers->follow->seen[hash % FOLLOW_SEEN];
    bool is_seen = seen->hash == hash && seen->token == e->number && e->at <= seen->to;

    for (uint32_t i = 0; i < n; i++)
        is_seen = is_seen && spans[i]->position < seen->from;
    if (is_seen)
        return true;
    if (!has_room(w, e, n))
        return false;
    *seen = (struct seen){e->number, hash, e->at, w->journal->last};
    begin_job(w, e, spans, n);
    return true;
}

static bool take_entry(struct worker *w, const struct journal_entry *e)
{
    const struct indexers *all = w->indexers;
    struct span *spans[LIMIT_INDEXES_MAX];
    uint32_t n = 0;

    for (uint32_t i = 0; i < all->n; i++) {
        struct span *s = span_of(all->list[i], e);

        if (!s)
            continue;
        if (!e->bucket)
            take_floor(w, s, e);
        else if (s->is_held)
            indexer_span_note_gap(w, s, ms_of(e->at));
        else
            spans[n++] = s;
    }
    return n == 0 || take_key(w, e, spans, n);
}

/* Entries were overwritten before we took them. The passes will cover the rest too, and only the
 * end is out of the writers' way. */
static void lose_journal(struct worker *w)
{
    const struct indexers *all = w->indexers;
    struct follow *f = all->follow;

    for (uint32_t i = 0; i < all->n; i++)
        for (uint32_t p = 0; p < all->list[i]->n_partitions; p++) {
            struct span *s = all->list[i]->spans[p];

            if (s && s->position < w->journal->last)
                indexer_span_note_gap(w, s, max_u64(f->done_ms, ms_of(s->position)));
        }
    f->next = w->journal->end;
    f->done_ms = w->now_ms;
    f->is_full = false;
}

static uint64_t entry_due_ms(const struct worker *w)
{
    const struct follow *f = w->indexers->follow;

    if (f->next < w->journal->first)
        return 0;
    if (f->next == w->journal->end || f->is_full)
        return UINT64_MAX;
    return ms_of(journal_entry(w->journal, f->next)->at) + FOLLOW_DELAY_MS;
}

uint64_t follow_deadline_ms(const struct worker *w)
{
    const struct follow *f = w->indexers->follow;

    return min_u64(entry_due_ms(w), list_empty(&f->crowded) ? UINT64_MAX : f->crowded_ms);
}

static void try_again(struct worker *w)
{
    struct follow *f = w->indexers->follow;
    struct job *job = list_entry(f->crowded.next, struct job, link);

    begin_get(w, job);
    if (job->is_crowded)
        f->crowded_ms = w->now_ms + INDEXER_CROWDED_MS;
}

void follow_go_on(struct worker *w)
{
    struct follow *f = w->indexers->follow;

    if (f->next < w->journal->first)
        lose_journal(w);
    else if (!list_empty(&f->crowded) && f->crowded_ms <= w->now_ms)
        try_again(w);
    while (entry_due_ms(w) <= w->now_ms) {
        const struct journal_entry *e = journal_entry(w->journal, f->next);

        f->done_ms = ms_of(e->at);
        if (take_entry(w, e))
            f->next++;
        else
            f->is_full = true;
    }
}

uint64_t follow_oldest_ms(const struct worker *w, const struct indexer *indexer)
{
    const struct follow *f = w->indexers->follow;
    uint64_t oldest_ms = f->is_full && indexer->n_spans > 0 ? f->done_ms : UINT64_MAX;

    for (uint32_t i = 0; i < FOLLOW_JOBS; i++)
        for (uint32_t k = 0; k < f->jobs[i].n_spans; k++)
            if (f->jobs[i].spans[k]->indexer == indexer)
                oldest_ms = min_u64(oldest_ms, ms_of(f->jobs[i].at));
    return oldest_ms;
}
