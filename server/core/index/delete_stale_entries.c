/* delete_stale_entries: see delete_stale_entries.h. */
#include "server/core/index/delete_stale_entries.h"

#include "proto/base/number.h"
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
/* A pass hurries while more than one entry in this many is stale, and so keeps up with writes. */
#define HURRY_PARTS 4u
/* Tries of one page, and the pause between two. Then the pass leaves the rest of its partition,
 * which may be millions of entries, to the next. */
#define PAGE_TRIES 3u
#define RETRY_MS 1000u

struct cleaning {
    uint64_t due_ms;    /* UINT64_MAX: a page is being read */
    uint64_t day;       /* in which the last pass began */
    uint64_t n_stored;  /* worker_stats.n_entries_stored at that time */
    uint64_t n_cleaned; /* and its n_entries_cleaned */
    uint64_t n_read;    /* entries, by that pass */
    /* Where the pass stands: */
    uint32_t bucket; /* 0: none is under way */
    uint32_t at;     /* a partition of the shared ring, or an index into the ring's bounds */
    struct store_bound cursor;
    uint32_t n_failures; /* of the page at the cursor */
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

/* The hidden bucket with the lowest id above `after`; 0: there is none. */
static uint32_t next_bucket(const struct worker *w, uint32_t after)
{
    const struct wire_ring *ring = ring_wire(w->ring);

    for (size_t i = 0; i < ring->n_buckets; i++)
        if (ring->buckets[i] > after && ring_hides(w->ring, ring->buckets[i]))
            return ring->buckets[i];
    return 0;
}

void stale_entries_recv_ring(struct worker *w)
{
    if (w->cleaning || !next_bucket(w, 0))
        return;
    w->cleaning = malloc(sizeof *w->cleaning); /* no memory: with the next ring */
    if (w->cleaning)
        *w->cleaning = (struct cleaning){.due_ms = look_ms(w), .day = day_of(w)};
}

uint64_t stale_entries_deadline_ms(const struct worker *w)
{
    return w->cleaning && !w->stopping ? w->cleaning->due_ms : UINT64_MAX;
}

void stale_entries_deinit(struct worker *w)
{
    free(w->cleaning);
}

/* New entries of the partitions that we drive, which are one in n_replicas of those we hold. */
static uint64_t n_new(const struct worker *w)
{
    uint32_t n_replicas = ring_wire(w->ring)->n_replicas;

    return (w->stats.n_entries_stored - w->cleaning->n_stored + n_replicas - 1) / n_replicas;
}

static bool hurries(const struct worker *w)
{
    return w->cleaning->n_read <
           HURRY_PARTS * (w->stats.n_entries_cleaned - w->cleaning->n_cleaned);
}

static void recv_page(struct worker *w, uint64_t cookie, const struct wire_response *res,
                      struct effects *out)
{
    struct cleaning *c = w->cleaning;
    const struct wire_tally *tally = res->error.code ? NULL : res->u.scan.tally;

    (void)cookie;
    (void)out;
    if (!tally && ++c->n_failures < PAGE_TRIES) {
        c->due_ms = w->now_ms + RETRY_MS;
        return;
    }
    c->n_failures = 0;
    c->n_read += tally ? tally->n_read : 0;
    store_bound_set(&c->cursor, tally ? res->u.scan.cursor : (struct slice){0});
    c->at += c->cursor.len == 0;
    c->due_ms = max_u64(w->now_ms + (tally && hurries(w) ? 0 : REST_MS),
                        worker_next_turn_ms(w, WORK_CLEANUP));
}

/* Moves `at` to the first partition of the bucket that we drive, and names it in the request.
 * False: there is none. */
static bool aim(const struct worker *w, struct wire_request *req, struct wire_selection *keys)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    struct cleaning *c = w->cleaning;
    bool is_own = bucket_is_own(c->bucket);
    size_t end = is_own ? ring->n_bounds : wire_ring_n_shared(ring);

    for (; c->at < end; c->at++, c->cursor.len = 0) {
        const struct wire_bound *bound = is_own ? &ring->bounds[c->at] : NULL;

        if (!bound && purge_drives(w, c->at, false)) {
            req->u.scan.partition = c->at;
            req->u.scan.n_partitions = (uint32_t)end;
            return true;
        }
        if (bound && bound->bucket == c->bucket && bound->partition &&
            purge_drives(w, bound->partition, false)) {
            *keys = (struct wire_selection){.low = bound->low,
                                            .high = wire_bounds_high(ring->bounds, end, c->at)};
            req->u.scan.select = keys;
            return true;
        }
    }
    return false;
}

static void read_page(struct worker *w)
{
    struct cleaning *c = w->cleaning;
    struct wire_question question = {.entries = c->bucket};
    struct wire_request req = {.op = OP_SCAN,
                               .level = LEVEL_QUORUM,
                               .key.bucket = c->bucket,
                               .u.scan = {.is_range = true, .question = &question}};
    struct wire_selection keys;

    c->due_ms = w->now_ms + REST_MS;
    if (!ring_hides(w->ring, c->bucket) || !aim(w, &req, &keys)) {
        c->bucket = next_bucket(w, c->bucket);
        c->at = 0;
        c->cursor.len = 0;
        c->due_ms = c->bucket ? c->due_ms : look_ms(w);
        return;
    }
    req.u.scan.limit =
        turns_batch(w, WORK_CLEANUP, hurries(w) ? LIMIT_SCAN_PAGE_RECORDS : PAGE_ENTRIES);
    req.u.scan.cursor = store_bound_slice(&c->cursor);
    switch (internal_request_begin(w, &req, recv_page, 0, NULL)) {
    case 0:
        c->due_ms = UINT64_MAX;
        break;
    case ERR_OVERLOADED:
        break;
    default:
        c->at++;
        c->cursor.len = 0;
    }
}

void stale_entries_go_on(struct worker *w)
{
    struct cleaning *c = w->cleaning;

    if (c->bucket) {
        read_page(w);
    } else if (n_new(w) > c->n_read / 4 || day_of(w) != c->day) {
        *c = (struct cleaning){.due_ms = w->now_ms + REST_MS,
                               .day = day_of(w),
                               .n_stored = w->stats.n_entries_stored,
                               .n_cleaned = w->stats.n_entries_cleaned,
                               .bucket = next_bucket(w, 0)};
    } else {
        c->due_ms = look_ms(w);
    }
}
