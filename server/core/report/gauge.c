/* gauge: see gauge.h. */
#include "server/core/report/gauge.h"

#include "proto/base/number.h"
#include "proto/wire/steward_policy.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/txn_homes.h"

#include <stdlib.h>

/* ---- life ---------------------------------------------------------------------------------- */

int gauges_init(struct worker *w, uint32_t round_ms)
{
    w->gauges = calloc(1, sizeof(*w->gauges));
    if (!w->gauges)
        return -ERR_NO_MEMORY;
    w->gauges->window_ms = round_ms ? (uint32_t)min_u64(max_u64(round_ms / 2, GAUGE_WINDOW_MIN_MS),
                                                        GAUGE_WINDOW_MAX_MS)
                                    : GAUGE_WINDOW_MAX_MS;
    slot_load_init(&w->gauges->served, round_ms);
    return 0;
}

static void end_sample(struct gauges *all, struct gauge *g)
{
    all->n_samples -= g->sample != NULL;
    free(g->sample);
    g->sample = NULL;
}

static void end_gauge(struct gauges *all, uint32_t row)
{
    struct gauge *g = all->rows[row];

    if (!g)
        return;
    if (all->weighed == g)
        all->weighed = NULL;
    end_sample(all, g);
    blob_unref(g->middle);
    free(g);
    all->rows[row] = NULL;
}

void gauges_deinit(struct worker *w)
{
    struct gauges *all = w->gauges;

    if (!all)
        return;
    for (uint32_t i = 0; i < all->n_rows; i++)
        end_gauge(all, i);
    slot_load_deinit(&all->served);
    free(all->rows);
    free(all->weighing);
    free(all);
}

static bool goes_on(const struct worker *w, uint32_t row, const struct gauge *g)
{
    const struct wire_ring *ring = ring_wire(w->ring);

    return row < ring->n_rows && ring->rows[row].area == g->area &&
           ring->rows[row].cut_epoch == g->cut_epoch &&
           ring_home(w->ring, wire_ring_n_shared(ring) + row, w->node).stay != STAY_NONE;
}

void gauges_recv_ring(struct worker *w)
{
    size_t n_rows = ring_wire(w->ring)->n_rows;
    struct gauges *all = w->gauges;
    struct gauge **rows;

    for (uint32_t i = 0; i < all->n_rows; i++)
        if (all->rows[i] && !goes_on(w, i, all->rows[i]))
            end_gauge(all, i);
    rows = n_rows > all->n_rows ? realloc(all->rows, n_rows * sizeof(struct gauge *)) : NULL;
    if (!rows)
        return;
    all->rows = rows;
    while (all->n_rows < n_rows)
        rows[all->n_rows++] = NULL;
}

struct gauge *gauge_of(struct worker *w, uint32_t partition, uint64_t now_ms)
{
    uint32_t i = partition - wire_ring_n_shared(ring_wire(w->ring));
    struct gauges *all = w->gauges;

    if (i >= all->n_rows)
        return NULL;
    if (!all->rows[i] && (all->rows[i] = malloc(sizeof(struct gauge))))
        *all->rows[i] = (struct gauge){.area = ring_row(w->ring, partition)->area,
                                       .cut_epoch = ring_row(w->ring, partition)->cut_epoch,
                                       .before_ms = now_ms,
                                       .since_ms = now_ms};
    return all->rows[i];
}

const struct wire_policy *gauge_policy(const struct worker *w, uint32_t partition)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    int index = buckets_find(ring, ring_bound(w->ring, partition)->bucket);

    return index < 0 ? &txn_homes_policy : policy_of(&ring->definitions[index]);
}

/* ---- requests ------------------------------------------------------------------------------ */

/* Begins the next window if it is time, and decides by the last one whether to keep a sample. */
static void roll(struct worker *w, uint32_t partition, struct gauge *g, uint64_t now_ms)
{
    struct gauges *all = w->gauges;
    const struct wire_policy *policy;
    uint64_t rate;

    if (now_ms < g->since_ms + all->window_ms)
        return;
    policy = gauge_policy(w, partition);
    rate = g->n_since * 1000 / max_u64(now_ms - g->since_ms, 1);
    g->before_ms = g->since_ms;
    g->n_before = g->n_since;
    g->since_ms = now_ms;
    g->n_since = 0;
    g->stride = rate * all->window_ms / 1000 / KEY_SAMPLE_KEYS;
    g->n_to_skip = 0;
    if (policy->is_manual || 2 * rate < policy_split_rate(policy)) {
        end_sample(all, g);
    } else if (!g->sample && all->n_samples < GAUGE_SAMPLES_MAX &&
               (g->sample = malloc(sizeof(*g->sample)))) {
        g->sample->n_added = 0;
        all->n_samples++;
    }
}

uint32_t gauge_rate(struct worker *w, uint32_t partition, struct gauge *g, uint64_t now_ms)
{
    roll(w, partition, g, now_ms);
    return (uint32_t)min_u64((g->n_before + g->n_since) * 1000 /
                                 max_u64(minus_u64(now_ms, g->before_ms), w->gauges->window_ms),
                             UINT32_MAX);
}

/* True if the request is to be sampled. A fixed stride could meet the same key of a loop. */
static bool count(struct worker *w, uint32_t partition, struct gauge *g)
{
    roll(w, partition, g, w->now_ms);
    g->n_since++;
    if (!g->sample || g->n_to_skip-- > 0)
        return false;
    g->n_to_skip = prng_below(&w->prng, 2 * g->stride + 1);
    return true;
}

void gauge_note(struct worker *w, uint32_t partition, uint64_t token, const struct key *key)
{
    struct gauge *g = gauge_of(w, partition, w->now_ms);
    uint8_t bytes[ORDER_KEY_BYTES];

    if (g && count(w, partition, g))
        key_sample_add(g->sample, order_key(key->bucket, key->partition, token, bytes));
}

/* A scan may begin anywhere, also outside the row. */
void gauge_note_scan(struct worker *w, uint32_t partition, struct slice first_store_key)
{
    struct gauge *g = gauge_of(w, partition, w->now_ms);
    uint8_t bytes[ORDER_KEY_BYTES], store_bytes[STORE_CURSOR_BYTES_MAX];
    struct store_range range;
    struct slice key, at;
    uint32_t bucket;

    if (!g || !count(w, partition, g) || first_store_key.len <= STORE_AREA_BYTES)
        return;
    bucket = ring_bound(w->ring, partition)->bucket;
    range = ring_range(w->ring, partition);
    key = key_sample_order_key(bucket, first_store_key, bytes);
    at = store_bound_encode(order_band(range.first), bucket, g->area, key, store_bytes);
    if (slice_compare(at, range.low) >= 0 && slice_compare(at, range.high) < 0)
        key_sample_add(g->sample, key);
}
