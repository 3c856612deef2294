/* delete_stale_entries: see delete_stale_entries.h. */
#include "server/core/index/delete_stale_entries.h"

#include "proto/base/number.h"
#include "proto/query/index_fields.h"
#include "server/core/index/indexer.h"
#include "server/core/request/internal_request.h"
#include "server/core/ring/indexes.h"
#include "server/core/upkeep/purge.h"

#include <stdlib.h>

/* Time between two looks whether a pass is due, unless --purge-age is less. */
#define LOOK_MS 60000u
#define DAY_MS (24ull * 3600 * 1000)
/* Pause between two pages, and the entries of one: some hundred gets a second. */
#define REST_MS 10u
#define PAGE_ENTRIES 8u
/* A pass hurries while more than one entry in this many is stale, and so keeps up with writes. One
 * over ordered indexes that finds fewer is followed by this many times its duration of rest. */
#define HURRY_PARTS 4u
/* Tries of one page, and the pause between two. Then the pass leaves the rest of its partition,
 * which may be millions of entries, to the next. */
#define PAGE_TRIES 3u
#define RETRY_MS 1000u
/* Changes that are worth a change mark. A listing passes fewer stale entries in one request. */
#define MARK_CHANGES 32u

struct pass {
    bool is_ordered;    /* it reads the indexes with an order; else the others */
    uint64_t due_ms;    /* UINT64_MAX: a request is under way */
    uint64_t day;       /* in which the last pass began */
    uint64_t n_stored;  /* worker_stats.n_entries_stored at that time */
    uint64_t n_cleaned; /* and its n_entries_cleaned */
    uint64_t n_read;    /* entries, by that pass */
    /* Wall times: of its start; and from which on a change mark counts, or 0 if none is needed. */
    uint64_t begun_ms, since_ms;
    uint64_t driven; /* digest of the partitions that we drove at its start; 0: it has left one */
    /* Where the pass stands: */
    uint32_t bucket; /* 0: none is under way */
    bool needs_mark; /* it has not read the bucket's change mark yet */
    uint32_t at;     /* a partition of the shared ring, or an index into the ring's bounds */
    struct store_bound cursor;
    uint32_t n_failures; /* of the page at the cursor */
};

struct cleaning {
    struct pass passes[2]; /* by is_ordered */
    uint64_t marks_ms;     /* change marks are put at this time; 0 before the first ordered index */
};

static uint64_t look_ms(const struct worker *w)
{
    return w->now_ms + (w->purge->age_ms ? min_u64(w->purge->age_ms, LOOK_MS) : LOOK_MS);
}

/* Each node's day begins at another hour. */
static uint64_t day_of(const struct worker *w)
{
    return (w->wall_ms + wire_id_half(&w->node_id) % DAY_MS) / DAY_MS;
}

/* The hidden bucket of that kind with the lowest id above `after`; 0: there is none. */
static uint32_t next_bucket(const struct worker *w, bool is_ordered, uint32_t after)
{
    const struct wire_ring *ring = ring_wire(w->ring);

    for (size_t i = 0; i < ring->n_buckets; i++) {
        const struct bucket *base;

        if (ring->buckets[i] > after && ring_hides(w->ring, ring->buckets[i]) &&
            index_fields_have_order(indexes_held_by(ring, ring->buckets[i], &base)->path) ==
                is_ordered)
            return ring->buckets[i];
    }
    return 0;
}

void stale_entries_recv_ring(struct worker *w)
{
    if (!w->cleaning && ring_hides_any(w->ring)) /* no memory: with the next ring */
        w->cleaning = calloc(1, sizeof *w->cleaning);
    for (uint32_t i = 0; w->cleaning && i < 2; i++) {
        if (w->cleaning->passes[i].due_ms == 0 && next_bucket(w, i, 0))
            w->cleaning->passes[i] =
                (struct pass){.is_ordered = i, .due_ms = look_ms(w), .day = day_of(w)};
    }
    if (w->cleaning && !w->cleaning->marks_ms && w->cleaning->passes[true].due_ms)
        w->cleaning->marks_ms = look_ms(w);
}

/* A time of 0 is none: there has been no such index. */
static uint64_t or_never(uint64_t due_ms)
{
    return due_ms ? due_ms : UINT64_MAX;
}

uint64_t stale_entries_deadline_ms(const struct worker *w)
{
    const struct cleaning *c = w->cleaning;

    if (!c || w->stopping)
        return UINT64_MAX;
    return min_u64(or_never(c->marks_ms),
                   min_u64(or_never(c->passes[false].due_ms), or_never(c->passes[true].due_ms)));
}

void stale_entries_deinit(struct worker *w)
{
    free(w->cleaning);
}

/* ---- pages --------------------------------------------------------------------------------- */

static bool finds_many(const struct worker *w, const struct pass *p)
{
    return p->n_read < HURRY_PARTS * (w->stats.n_entries_cleaned - p->n_cleaned);
}

static bool hurries(const struct worker *w, const struct pass *p)
{
    return p->is_ordered || finds_many(w, p);
}

static void leave_bucket(struct worker *w, struct pass *p)
{
    p->bucket = next_bucket(w, p->is_ordered, p->bucket);
    p->needs_mark = p->since_ms != 0;
    p->at = 0;
    p->cursor.len = 0;
    p->due_ms = p->bucket ? w->now_ms + REST_MS : look_ms(w);
    if (!p->bucket && p->is_ordered && !finds_many(w, p))
        p->due_ms +=
            HURRY_PARTS * min_u64(minus_u64(w->wall_ms, p->begun_ms), DAY_MS / HURRY_PARTS);
}

static void recv_page(struct worker *w, uint64_t cookie, const struct wire_response *res,
                      struct effects *out)
{
    struct pass *p = &w->cleaning->passes[cookie];
    const struct wire_tally *tally = res->error.code ? NULL : res->u.scan.tally;

    (void)out;
    if (!tally && ++p->n_failures < PAGE_TRIES) {
        p->due_ms = w->now_ms + RETRY_MS;
        return;
    }
    p->n_failures = 0;
    p->driven = tally ? p->driven : 0;
    p->n_read += tally ? tally->n_read : 0;
    store_bound_set(&p->cursor, tally ? res->u.scan.cursor : (struct slice){0});
    p->at += p->cursor.len == 0;
    p->due_ms = max_u64(w->now_ms + (tally && hurries(w, p) ? 0 : REST_MS),
                        worker_next_turn_ms(w, WORK_CLEANUP));
}

/* Moves `at` to the first partition of the bucket that we drive, and names it in the request.
 * False: there is none. */
static bool aim(const struct worker *w, struct pass *p, struct wire_request *req,
                struct wire_selection *keys)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    bool is_own = bucket_is_own(p->bucket);
    size_t end = is_own ? ring->n_bounds : wire_ring_n_shared(ring);

    for (; p->at < end; p->at++, p->cursor.len = 0) {
        const struct wire_bound *bound = is_own ? &ring->bounds[p->at] : NULL;

        if (!bound && purge_drives(w, p->at, false)) {
            req->u.scan.partition = p->at;
            req->u.scan.n_partitions = (uint32_t)end;
            return true;
        }
        if (bound && bound->bucket == p->bucket && bound->partition &&
            purge_drives(w, bound->partition, false)) {
            *keys = (struct wire_selection){.low = bound->low,
                                            .high = wire_bounds_high(ring->bounds, end, p->at)};
            req->u.scan.select = keys;
            return true;
        }
    }
    return false;
}

/* ---- change marks -------------------------------------------------------------------------- */

static struct wire_request mark_request(enum wire_op op, uint32_t bucket)
{
    return (struct wire_request){
        .op = op, .level = LEVEL_QUORUM, .key = {bucket, slice_str(CHANGE_MARK_KEY)}};
}

static void recv_mark_put(struct worker *w, uint64_t id, const struct wire_response *res,
                          struct effects *out)
{
    struct indexer *indexer = indexer_of(w, (uint32_t)id);

    (void)out;
    if (indexer && res->error.code)
        indexer->n_changes += MARK_CHANGES;
}

static void put_marks(struct worker *w)
{
    w->cleaning->marks_ms = look_ms(w);
    for (uint32_t i = 0; w->indexers && i < w->indexers->n; i++) {
        struct indexer *indexer = w->indexers->list[i];
        struct wire_request req = mark_request(OP_PUT, indexer->index->entries);

        if (indexer->n_changes >= MARK_CHANGES && index_fields_have_order(indexer->index->path) &&
            internal_request_begin(w, &req, recv_mark_put, indexer->id, NULL) == 0)
            indexer->n_changes = 0;
    }
}

/* A mark that cannot be read counts as new. Its stamp is from another node's clock. */
static void recv_mark(struct worker *w, uint64_t cookie, const struct wire_response *res,
                      struct effects *out)
{
    struct pass *p = &w->cleaning->passes[cookie];

    (void)out;
    p->needs_mark = false;
    p->due_ms = w->now_ms + REST_MS;
    if (!res->error.code &&
        (!res->u.get.found ||
         version_wall_ms(res->u.get.version.hlc) + LIMIT_CLOCK_AHEAD_MS < p->since_ms))
        leave_bucket(w, p);
}

/* ---- passes -------------------------------------------------------------------------------- */

static void read_on(struct worker *w, struct pass *p)
{
    struct wire_question question = {.entries = p->bucket};
    struct wire_request req = {.op = OP_SCAN,
                               .level = LEVEL_QUORUM,
                               .key.bucket = p->bucket,
                               .u.scan = {.is_range = true, .question = &question}};
    struct wire_selection keys;

    if (!ring_hides(w->ring, p->bucket) || !aim(w, p, &req, &keys)) {
        leave_bucket(w, p);
        return;
    }
    req.u.scan.limit =
        turns_batch(w, WORK_CLEANUP, hurries(w, p) ? LIMIT_SCAN_PAGE_RECORDS : PAGE_ENTRIES);
    req.u.scan.cursor = store_bound_slice(&p->cursor);
    if (p->needs_mark)
        req = mark_request(OP_GET, p->bucket);
    p->due_ms = w->now_ms + REST_MS;
    switch (internal_request_begin(w, &req, p->needs_mark ? recv_mark : recv_page, p->is_ordered,
                                   NULL)) {
    case 0:
        p->due_ms = UINT64_MAX;
        break;
    case ERR_OVERLOADED:
        break;
    default:
        p->driven = 0;
        p->at++;
        p->cursor.len = 0;
    }
}

/* New entries of the partitions that we drive, which are one in n_replicas of those we hold. */
static uint64_t n_new(const struct worker *w, const struct pass *p)
{
    uint32_t n_replicas = ring_wire(w->ring)->n_replicas;

    return (w->stats.n_entries_stored - p->n_stored + n_replicas - 1) / n_replicas;
}

static uint64_t digest_driven(const struct worker *w)
{
    uint64_t digest = 1;

    for (uint32_t i = 0; i < ring_wire(w->ring)->n_partitions; i++)
        digest = purge_drives(w, i, false) ? mix_u64(digest + i) : digest;
    return digest;
}

/* The last pass has answered the older marks only if it has read all that we drive now. */
static void begin_pass(struct worker *w, struct pass *p)
{
    uint64_t driven = p->is_ordered ? digest_driven(w) : 0;
    uint64_t since_ms = !p->is_ordered || day_of(w) != p->day ? 0
                        : driven == p->driven                 ? p->begun_ms
                                                              : 1;

    *p = (struct pass){.is_ordered = p->is_ordered,
                       .day = day_of(w),
                       .n_stored = w->stats.n_entries_stored,
                       .n_cleaned = w->stats.n_entries_cleaned,
                       .begun_ms = w->wall_ms,
                       .since_ms = since_ms,
                       .driven = driven};
    leave_bucket(w, p);
}

void stale_entries_go_on(struct worker *w)
{
    struct pass *p = &w->cleaning->passes[or_never(w->cleaning->passes[false].due_ms) > w->now_ms];

    if (or_never(w->cleaning->marks_ms) <= w->now_ms)
        put_marks(w);
    else if (p->bucket)
        read_on(w, p);
    else if (p->is_ordered || n_new(w, p) > p->n_read / 4 || day_of(w) != p->day)
        begin_pass(w, p);
    else
        p->due_ms = look_ms(w);
}
