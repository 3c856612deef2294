/* backfill: scans a partition and writes the global index entries for its records. This builds a
 * new index, or catches one up that has missed writes. It also saves the progress in checkpoints.
 *
 * The work is divided into *spans*, one for each pair of partition and index (indexer.h). Each has
 * a time up to which all writes are indexed, which is 0 for a new index. A scan (*pass*) first
 * notes the position in the journal of recent writes, and the time up to which our replica has all
 * writes (the settled watermark). It then reads the records newer than the span's time, page by
 * page, from our replica and a majority. Rules F1 to F3 in ../feed/README.md explain why.
 *
 * Spans take *turns*. A turn is one page with the puts of its entries, or the put of a checkpoint.
 * A span whose turn fails backs off, and keeps its cursor.
 *
 * Builds and other work have separate queues, which alternate. A build finishes one span before it
 * starts the next, so that a restart loses little. The worker's scheduler sets the size and the
 * pace of its pages. Catch-ups do not wait for it, because readers see their lag.
 */
#include "server/core/index/build_complete_check.h"
#include "server/core/index/indexer.h"
#include "server/core/request/global_index_entry.h"
#include "server/core/request/internal_request.h"
#include "server/core/request/scan_merge.h"
#include "server/core/upkeep/feed_journal.h"
#include "server/core/upkeep/floor.h"

#include <stdlib.h>

/* Turns at a time. They mostly wait, and one that hangs leaves the others to go on. */
#define PASS_TURNS 4u
/* Records of a page. Their puts begin together, and a client may have to wait for that. */
#define PASS_RECORDS 32u
/* Bytes that a slot reads for a page. They follow what is needed to fill it. */
#define PASS_BYTES_MIN (2u << 10)
#define PASS_BYTES_MAX (64u << 10)
/* The rest after a page of a catch-up is as long as the page took, up to this time. */
#define PASS_REST_MAX_MS 100u

struct turn {
    struct span *span;             /* NULL: the turn is free from `ms` on */
    uint64_t ms;                   /* otherwise: when it began */
    uint64_t time;                 /* of the checkpoint that it stores */
    struct wire_timeline timeline; /* the same */
    uint32_t limit;                /* of the records in its page */
    uint32_t n_puts;
    int error;
    size_t cursor_len; /* of the next page; 0: this is the last */
    uint8_t cursor[LIMIT_CURSOR_BYTES];
};

enum queue {
    QUEUE_BUILDS,
    QUEUE_OTHERS,
    QUEUES
};

struct backfill {
    struct turn list[PASS_TURNS];
    struct list queues[QUEUES], resting;
    bool is_builds_turn;
    uint64_t build_ms; /* under load: a build's page is being read until then, at most */
    uint64_t wake_ms;  /* no span of `resting` is due before */
};

struct backfill *backfill_new(void)
{
    struct backfill *t = calloc(1, sizeof *t);

    if (!t)
        return NULL;
    list_init(&t->queues[QUEUE_BUILDS]);
    list_init(&t->queues[QUEUE_OTHERS]);
    list_init(&t->resting);
    t->wake_ms = UINT64_MAX;
    return t;
}

void backfill_free(struct backfill *t)
{
    for (uint32_t i = 0; t && i < PASS_TURNS; i++)
        if (t->list[i].span)
            indexer_span_release(t->list[i].span);
    free(t);
}

/* ---- queues -------------------------------------------------------------------------------- */

/* A stored timeline that has been replaced by another no longer spares anything. */
static bool has_useful_timeline(const struct span *s)
{
    uint64_t spared = s->timeline.id == s->stored_timeline.id ? s->stored_timeline.watermark : 0;

    return s->timeline.watermark > max_u64(s->time, s->stored_timeline.watermark) &&
           s->high > max_u64(s->stored, spared);
}

/* A higher time is worth a write only if it spares the next indexer records, or a listing. */
static bool wants_storing(const struct span *s)
{
    return s->is_whole && (!s->is_stored || has_useful_timeline(s) ||
                           (s->time > s->stored && (s->high > s->stored || !s->stored)));
}

static bool wants_page(const struct span *s)
{
    return s->owes_pass || s->is_passing;
}

void backfill_want(struct worker *w, struct span *s)
{
    struct backfill *t = w->indexers->turns;
    struct list *builds = &t->queues[QUEUE_BUILDS];

    if (!s->is_read || s->has_turn || !list_empty(&s->link) || !(wants_page(s) || wants_storing(s)))
        return;
    if (s->due_ms > w->now_ms) {
        list_append(&t->resting, &s->link);
        t->wake_ms = min_u64(t->wake_ms, s->due_ms);
    } else if (s->is_whole) {
        list_append(&t->queues[QUEUE_OTHERS], &s->link);
    } else {
        list_append(s->is_passing && !s->is_held ? builds->next : builds, &s->link);
    }
}

static void wake(struct worker *w)
{
    struct backfill *t = w->indexers->turns;
    struct list all;

    list_init(&all);
    list_splice(&all, &t->resting);
    t->wake_ms = UINT64_MAX;
    while (!list_empty(&all)) {
        struct span *s = list_entry(all.next, struct span, link);

        list_remove(&s->link);
        backfill_want(w, s);
    }
}

static void end_turn(struct worker *w, struct turn *turn, uint64_t rest_ms)
{
    struct span *s = turn->span;

    turn->span = NULL;
    turn->ms = w->now_ms + (turn->error == ERR_OVERLOADED ? INDEXER_CROWDED_MS : rest_ms);
    if (!indexer_span_release(s))
        return;
    s->has_turn = false;
    if (!turn->error)
        s->n_failures = 0;
    else if (turn->error != ERR_OVERLOADED)
        s->due_ms = w->now_ms + indexer_pause_ms(s->n_failures++);
    backfill_want(w, s);
}

static uint64_t cookie_of(const struct worker *w, const struct turn *turn)
{
    return (uint64_t)(turn - w->indexers->turns->list);
}

/* ---- a checkpoint -------------------------------------------------------------------------- */

static void recv_stored(struct worker *w, uint64_t cookie, const struct wire_response *res,
                        struct effects *out)
{
    struct turn *turn = &w->indexers->turns->list[cookie];
    struct span *s = turn->span;

    (void)out;
    turn->error = res->error.code;
    if (!turn->error && s->indexer) {
        if (!s->is_stored && ++s->indexer->n_stored == s->indexer->n_spans)
            checkpoints_hurry(w, s->indexer);
        s->is_stored = true;
        s->stored = turn->time;
        s->stored_timeline = turn->timeline;
    }
    end_turn(w, turn, 0);
}

/* The span's time rises only after the puts below it are acknowledged (Q7). */
static int store_token(struct worker *w, struct turn *turn, const struct extent *extent)
{
    const struct indexer *f = turn->span->indexer;
    struct wire_timeline timeline = timeline_above(turn->span->timeline, turn->span->time);
    uint8_t sort[CHECKPOINT_SORT_BYTES], value[CHECKPOINT_VALUE_BYTES_MAX];
    struct wire_request req = {.op = OP_PUT,
                               .level = LEVEL_QUORUM,
                               .key = {f->index->entries, slice_str(CHECKPOINTS_KEY),
                                       checkpoint_sort_key(f->id, extent, sort)},
                               .value =
                                   checkpoint_value(extent, turn->span->time, timeline, value)};

    turn->time = turn->span->time;
    turn->timeline = timeline;
    return internal_request_begin(w, &req, recv_stored, cookie_of(w, turn), NULL);
}

/* ---- a page -------------------------------------------------------------------------------- */

static void set_stop(struct span *s, struct blob *stop)
{
    blob_unref(s->stop);
    s->stop = blob_ref(stop);
}

/* A pass that is to stop early leaves the later keys to the journal, and so keeps its position. */
static void begin_pass(struct worker *w, struct span *s)
{
    s->owes_pass = false;
    s->is_passing = true;
    s->begun_ms = w->now_ms;
    s->position = s->stop ? s->position : journal_position(w);
    s->floor = floor_settled(w, s->partition);
    s->floor_timeline = timeline_of(w, s->partition);
}

static void end_pass(struct worker *w, struct span *s, bool is_stopped)
{
    s->is_passing = false;
    s->is_whole = s->has_passed = true;
    s->owed_ms = s->owes_pass ? s->begun_ms : UINT64_MAX;
    if (!s->owes_pass)
        set_stop(s, NULL);
    if (is_stopped) { /* its own floor holds only for the keys that it has read (F1) */
        follow_rise(w, s);
        return;
    }
    s->time = max_u64(s->time, s->floor);
    s->timeline = timeline_later(s->timeline, s->floor_timeline);
}

/* All entries up to the turn's cursor are acknowledged. 0 or ERR_NO_MEMORY. */
static int move_on(struct worker *w, struct span *s, const struct turn *turn)
{
    struct slice next = slice_of(turn->cursor, turn->cursor_len);
    bool is_stopped = s->stop && !s->owes_pass &&
                      scan_cursor_has_reached(w, s->indexer->bucket, next, blob_slice(s->stop));
    struct blob *cursor = NULL;

    if (next.len > 0 && !is_stopped) {
        cursor = blob_copy(next);
        if (!cursor)
            return ERR_NO_MEMORY;
    }
    blob_unref(s->cursor);
    s->cursor = cursor;
    s->is_held = false;
    if (!cursor)
        end_pass(w, s, is_stopped);
    return 0;
}

static void end_page(struct worker *w, struct turn *turn)
{
    struct span *s = turn->span;
    uint64_t rest_ms = s->is_whole ? min_u64(w->now_ms - turn->ms, PASS_REST_MAX_MS) : 0;

    if (!turn->error && s->indexer)
        turn->error = move_on(w, s, turn);
    s->is_held |= turn->error && turn->error != ERR_OVERLOADED;
    end_turn(w, turn, rest_ms);
}

static void recv_put(struct worker *w, uint64_t cookie, const struct wire_response *res,
                     struct effects *out)
{
    struct turn *turn = &w->indexers->turns->list[cookie];

    (void)out;
    turns_charge_class(w, WORK_INDEX, w->now_ms, 0); /* with the rest of the stretch */
    if (res->error.code)
        turn->error = res->error.code;
    if (--turn->n_puts == 0)
        end_page(w, turn);
}

static void pace_page(struct worker *w, struct turn *turn)
{
    turn->limit = min_u32((indexer_window(w) + PASS_TURNS - 1) / PASS_TURNS, PASS_RECORDS);
    turn->limit = turns_batch(w, WORK_INDEX, turn->limit);
    if (!turn->span->is_whole && scheduler_load(&w->scheduler, w->now_ms) > 0)
        w->indexers->turns->build_ms = w->now_ms + PASS_REST_MAX_MS;
}

static void fit_page(struct worker *w, const struct turn *turn, const struct wire_scan_result *page)
{
    struct span *s = turn->span;

    if (page->n_records >= turn->limit)
        s->indexer->page_bytes /= 2;
    else if (page->cursor.len > 0 && 2 * page->n_records < turn->limit)
        s->indexer->page_bytes *= 2;
}

/* A page for whose puts there is no room ends early, so that a crowded worker still gets on. */
static void put_entries(struct worker *w, struct turn *turn, const struct wire_scan_result *page)
{
    struct span *s = turn->span;

    slice_put(turn->cursor, page->cursor);
    turn->cursor_len = page->cursor.len;
    for (size_t i = 0; i < page->n_records; i++) {
        const struct wire_record *r = &page->records[i];
        int err =
            entry_put(w, s->indexer->index, &r->key, r->state.value, recv_put, cookie_of(w, turn));

        indexer_span_note_fed(w, s, state_shown_version(&r->state));
        s->indexer->n_changes += s->indexer->is_built;
        turn->n_puts += !err;
        if (!err || err == ENTRY_NONE)
            continue;
        if (i > 0)
            turn->cursor_len = scan_cursor_after(w, &page->records[i - 1].key, turn->cursor);
        else
            turn->error = err;
        return;
    }
}

static void recv_page(struct worker *w, uint64_t cookie, const struct wire_response *res,
                      struct effects *out)
{
    struct turn *turn = &w->indexers->turns->list[cookie];
    const struct wire_scan_result *page = &res->u.scan;

    (void)out;
    turn->error = res->error.code;
    if (!turn->error && (!page->source || page->source->journal != w->journal->id))
        turn->error = ERR_NOT_YET; /* a new ring has given our slot another number */
    if (!turn->error && turn->span->indexer) {
        fit_page(w, turn, page);
        put_entries(w, turn, page);
    }
    if (!turn->span->is_whole)
        w->indexers->turns->build_ms = 0;
    if (turn->n_puts == 0)
        end_page(w, turn);
}

/* The number of our slot among the READY ones, from 1. */
static uint32_t replica_of(const struct worker *w, uint32_t partition)
{
    struct ring_entry entry;
    uint32_t n = 1;

    ring_lookup(w->ring, partition, &entry);
    for (int i = ring_entry_slot(&entry, w->node); i > 0; i--)
        n += entry.slots[i - 1].state == SLOT_READY;
    return n;
}

static int read_page(struct worker *w, struct turn *turn, const struct extent *extent)
{
    struct span *s = turn->span;
    struct indexer *f = s->indexer;
    struct wire_selection select = {.low = extent->bounds.low, .high = extent->bounds.high};
    struct wire_since since = {.feed = FEED_OF_WORKER,
                               .time = s->time,
                               .area = extent->area,
                               .replica = replica_of(w, s->partition),
                               .timeline = s->timeline};
    struct wire_request req = {.op = OP_SCAN, .level = LEVEL_QUORUM, .key.bucket = f->bucket};

    if (s->has_new_gap)
        set_stop(s, s->cursor);
    s->has_new_gap = false;
    if (!s->is_passing)
        begin_pass(w, s);
    pace_page(w, turn);
    f->page_bytes = (uint32_t)max_u64(min_u32(f->page_bytes, PASS_BYTES_MAX), PASS_BYTES_MIN);
    req.u.scan = (struct wire_scan_request){.cursor = blob_slice(s->cursor),
                                            .page_bytes = f->page_bytes,
                                            .is_range = true,
                                            .limit = turn->limit,
                                            .since = &since};
    if (bucket_is_own(f->bucket)) {
        req.u.scan.select = &select;
    } else {
        req.u.scan.partition = s->partition;
        req.u.scan.n_partitions = wire_ring_n_shared(ring_wire(w->ring));
    }
    return internal_request_begin(w, &req, recv_page, cookie_of(w, turn), NULL);
}

/* ---- what is due --------------------------------------------------------------------------- */

/* A span's checkpoint and pages alternate, so that neither waits for the other to succeed. */
static void begin_turn(struct worker *w, struct turn *turn, struct span *s)
{
    struct extent extent = {0};

    (void)checkpoint_extent_of(w->ring, s->indexer->bucket, s->partition,
                               &extent); /* or it had ended */
    list_remove(&s->link);
    s->has_turn = true;
    s->n_users++;
    s->has_just_stored = wants_storing(s) && !(s->has_just_stored && wants_page(s));
    turn->span = s;
    turn->ms = w->now_ms;
    turn->error = s->has_just_stored ? store_token(w, turn, &extent) : read_page(w, turn, &extent);
    if (turn->error)
        end_turn(w, turn, 0);
}

/* The turn that is free first; PASS_TURNS: none is, or no span wants one. */
static uint32_t next_turn(const struct backfill *t)
{
    uint32_t next = PASS_TURNS;

    if (list_empty(&t->queues[QUEUE_BUILDS]) && list_empty(&t->queues[QUEUE_OTHERS]))
        return next;
    for (uint32_t i = 0; i < PASS_TURNS; i++)
        if (!t->list[i].span && (next == PASS_TURNS || t->list[i].ms < t->list[next].ms))
            next = i;
    return next;
}

static uint64_t build_due_ms(const struct worker *w)
{
    return max_u64(w->indexers->turns->build_ms,
                   scheduler_next_ms(&w->scheduler, WORK_INDEX, w->now_ms));
}

uint64_t backfill_deadline_ms(const struct worker *w)
{
    const struct backfill *t = w->indexers->turns;
    uint32_t next = next_turn(t);

    if (next == PASS_TURNS)
        return t->wake_ms;
    return min_u64(t->wake_ms, max_u64(t->list[next].ms,
                                       list_empty(&t->queues[QUEUE_OTHERS]) ? build_due_ms(w) : 0));
}

void backfill_go_on(struct worker *w)
{
    struct backfill *t = w->indexers->turns;
    uint32_t next = next_turn(t);
    struct list *queue;

    if (t->wake_ms <= w->now_ms || next == PASS_TURNS) {
        wake(w);
        return;
    }
    t->is_builds_turn = list_empty(&t->queues[QUEUE_OTHERS]) ||
                        (!t->is_builds_turn && build_due_ms(w) <= w->now_ms &&
                         !list_empty(&t->queues[QUEUE_BUILDS]));
    queue = &t->queues[t->is_builds_turn ? QUEUE_BUILDS : QUEUE_OTHERS];
    begin_turn(w, &t->list[next], list_entry(queue->next, struct span, link));
}
