/* stock: see stock.h.
 *
 * A count goes through the zones of the shared ring, and then through the rows, with the ring that
 * it began with. It reads summaries, and hardly any records, so its figures are exact on a node
 * that few writes reach, and estimates on a busy one. Partitions that are smaller than a zone get
 * equal parts of it.
 *
 * The store knows when the first record of a zone expires, but not that record's bucket. It is
 * taken for a decision, or for one of the buckets with a time to live, if those have enough records
 * there; else for any of the zone's.
 */
#include "server/edge/worker/stock.h"

#include "proto/base/number.h"
#include "proto/os/clocks.h"
#include "server/core/report/weighing.h"
#include "server/core/ring/ring.h"
#include "server/edge/worker/worker_loop.h"

#include <stdlib.h>

struct stock_count {
    struct ring *ring; /* a reference */
    struct letter *letter;
    struct stock *stock; /* in the letter */
    uint32_t zone, row;  /* the next ones */
    bool is_weighing;    /* that row */
    uint64_t work_ns;
    struct store_buckets buckets; /* of one zone */
    struct weighing weighing;
};

/* ---- the result ---------------------------------------------------------------------------- */

static void add_bucket(struct stock *s, struct stock_bucket more)
{
    struct stock_bucket *b = s->buckets, *end = b + s->n_buckets;

    while (b < end && b->id != more.id)
        b++;
    if (b == s->buckets + STORE_BUCKETS_MAX + 1) {
        s->is_partial = true;
        return;
    }
    s->n_buckets += b == end;
    b->id = more.id;
    b->n_records += more.n_records;
    b->n_tombstones += more.n_tombstones;
    b->n_bytes += more.n_bytes;
    b->first_end_ms = store_earlier_end(b->first_end_ms, more.first_end_ms);
}

/* The partitions of a zone follow each other, and so do the zones of a partition. */
static void add_partition(struct stock_count *c, uint32_t partition, uint64_t n_records,
                          uint64_t n_bytes)
{
    struct stock *s = c->stock;
    struct stock_partition *p;

    s->n_partitions +=
        s->n_partitions == 0 || s->partitions[s->n_partitions - 1].partition != partition;
    p = &s->partitions[s->n_partitions - 1];
    p->partition = partition;
    p->fence = ring_wire(c->ring)->fence[partition];
    p->n_records += n_records;
    p->n_bytes += n_bytes;
}

static bool is_ours(const struct worker_loop *wl, const struct ring *ring, uint32_t partition)
{
    return ring_owner(ring, partition, wl->node->n_workers) == wl->index &&
           ring_home(ring, partition, 0).stay == STAY_READY;
}

/* ---- zones --------------------------------------------------------------------------------- */

static void add_zone_buckets(struct stock_count *c, const struct store_info *info)
{
    uint64_t end_ms = store_first_end_ms(info), n_with_life = 0;
    struct store_bucket rest = {BUCKET_DEFAULT, info->n_records, info->n_tombstones, info->n_bytes};
    const struct store_buckets *all = &c->buckets;

    for (const struct store_bucket *b = all->list; b < all->list + all->n; b++) {
        rest.n_records = minus_u64(rest.n_records, b->n_records);
        rest.n_tombstones = minus_u64(rest.n_tombstones, b->n_tombstones);
        rest.n_bytes = minus_u64(rest.n_bytes, b->n_bytes);
    }
    for (uint32_t i = 0; end_ms && i <= all->n; i++) {
        const struct store_bucket *b = i < all->n ? &all->list[i] : &rest;

        if (ring_bucket_ttl_ms(c->ring, b->id) || !ring_has_bucket(c->ring, b->id))
            n_with_life += minus_u64(b->n_records, b->n_tombstones);
    }
    for (uint32_t i = 0; i <= all->n; i++) {
        const struct store_bucket *b = i < all->n ? &all->list[i] : &rest;
        uint64_t n = minus_u64(b->n_records, b->n_tombstones);
        bool may_end =
            end_ms && n && (n_with_life < info->n_expiring || ring_bucket_ttl_ms(c->ring, b->id));

        add_bucket(c->stock, (struct stock_bucket){b->id, n, b->n_bytes, b->n_tombstones,
                                                   may_end ? end_ms : 0});
    }
    c->stock->is_partial |= all->is_partial;
}

static void count_zone(struct worker_loop *wl, struct stock_count *c, uint32_t zone)
{
    uint32_t n_shared = wire_ring_n_shared(ring_wire(c->ring)), n_ours = 0;
    uint32_t first = zone * n_shared / STORE_ZONES,
             last = ((zone + 1) * n_shared - 1) / STORE_ZONES;
    struct store *s = wl->node->store;
    struct store_info info;

    for (uint32_t p = first; p <= last; p++)
        n_ours += is_ours(wl, c->ring, p);
    if (n_ours == 0)
        return;
    if (s->ops->estimate(s, wl->index, zone, &info, &c->buckets) < 0) {
        c->stock->is_partial = true;
        return;
    }
    add_zone_buckets(c, &info);
    for (uint32_t p = first, i = 0; p <= last; p++) {
        if (!is_ours(wl, c->ring, p))
            continue;
        add_partition(c, p, (minus_u64(info.n_records, info.n_tombstones) + i) / n_ours,
                      (info.n_bytes + i) / n_ours);
        i++;
    }
}

/* ---- rows ---------------------------------------------------------------------------------- */

/* Takes one turn. True: the row is done. */
static bool count_row(struct worker_loop *wl, struct stock_count *c, uint32_t partition)
{
    struct store *s = wl->node->store;
    struct weighing *g = &c->weighing;
    int rc;

    if (!c->is_weighing && !is_ours(wl, c->ring, partition))
        return true;
    if (!c->is_weighing)
        weighing_begin(g, ring_range(c->ring, partition),
                       s->ops->is_cold(s, wl->index) ? 0 : WEIGHING_ROUGH_WORK, UINT64_MAX);
    rc = weighing_go_on(g, s, wl->index);
    c->is_weighing = rc > 0;
    c->stock->is_partial |= rc < 0;
    if (rc == 0) {
        add_partition(c, partition, g->n_records, g->n_bytes);
        add_bucket(c->stock,
                   (struct stock_bucket){g->bucket, g->n_records, g->n_bytes, 0, g->first_end_ms});
    }
    return rc <= 0;
}

/* ---- a count ------------------------------------------------------------------------------- */

/* False: nothing is left. */
static bool count_some(struct worker_loop *wl, struct stock_count *c)
{
    const struct wire_ring *ring = ring_wire(c->ring);

    if (c->zone < STORE_ZONES)
        count_zone(wl, c, c->zone++);
    else if (c->row < ring->n_rows)
        c->row += count_row(wl, c, wire_ring_n_shared(ring) + c->row);
    else
        return false;
    return true;
}

void stock_deinit(struct stocktaker *t)
{
    if (!t->count)
        return;
    ring_unref(t->count->ring);
    letter_free(t->count->letter);
    free(t->count);
    t->count = NULL;
}

static void on_stock_timer(uv_timer_t *timer)
{
    struct worker_loop *wl = timer->data;
    struct stocktaker *t = &wl->stocktaker;
    struct stock_count *c = t->count;
    uint64_t began_ns = clock_thread_ns(); /* time in which the thread does not run is no work */
    uint64_t until_ns = uv_hrtime() + STOCK_SLICE_US * 1000ull, rest_ms;
    bool goes_on;

    wl->read = true;
    do
        goes_on = count_some(wl, c);
    while (goes_on && uv_hrtime() < until_ns);
    c->work_ns += clock_thread_ns() - began_ns;
    if (goes_on) {
        uv_timer_start(timer, on_stock_timer, STOCK_PAUSE_MS, 0);
        return;
    }
    rest_ms = max_u64(c->work_ns * STOCK_REST_FACTOR / 1000000, STOCK_REST_MIN_MS);
    t->rest_until_ms = loop_now_ms(&wl->loop) + min_u64(rest_ms, STOCK_REST_MAX_MS);
    if (c->stock->is_partial)
        t->signature = 0; /* the next count may succeed, also without a change */
    loop_post_one(wl->node->control_loop, c->letter);
    c->letter = NULL;
    stock_deinit(t);
}

/* False: no memory. */
static bool begin(struct worker_loop *wl)
{
    struct stock_count *c = calloc(1, sizeof(*c));
    size_t bytes = sizeof(struct stock);

    if (!c)
        return false;
    for (uint32_t p = 0; p < ring_wire(wl->ring)->n_partitions; p++)
        bytes += is_ours(wl, wl->ring, p) ? sizeof(struct stock_partition) : 0;
    wl->stocktaker.count = c;
    c->ring = ring_ref(wl->ring);
    c->letter = letter_new(LETTER_STOCK, wl->index);
    if (!c->letter || !(c->letter->u.stock = blob_new(bytes))) {
        stock_deinit(&wl->stocktaker);
        return false;
    }
    c->stock = memset(c->letter->u.stock->data, 0, bytes);
    uv_timer_start(&wl->stocktaker.timer, on_stock_timer, 0, 0);
    return true;
}

uint64_t stock_signature(const struct worker_loop *wl, const struct store_stats *s)
{
    const uint64_t figures[] = {ring_epoch(wl->ring), wl->given,   s->n_records,
                                s->n_tombstones,      s->n_purged, s->used_bytes};
    uint64_t signature = 0;

    for (size_t i = 0; i < sizeof(figures) / sizeof(figures[0]); i++)
        signature = mix_u64(signature ^ figures[i]);
    return signature;
}

void stock_look(struct worker_loop *wl)
{
    struct stocktaker *t = &wl->stocktaker;
    struct store *s = wl->node->store;
    struct store_stats stats;

    if (!wl->ring || wl->closing || t->count || loop_now_ms(&wl->loop) < t->rest_until_ms ||
        s->ops->stats(s, wl->index, &stats) < 0)
        return;
    if (stock_signature(wl, &stats) != t->signature && begin(wl))
        t->signature = stock_signature(wl, &stats);
}

void stock_start(struct worker_loop *wl)
{
    uv_timer_init(&wl->loop.uv, &wl->stocktaker.timer);
    wl->stocktaker.timer.data = wl;
}
