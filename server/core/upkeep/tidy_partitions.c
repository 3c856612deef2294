/* tidy_partitions: deletes the records that buckets' own partitions leave behind when they move
 * away or are dropped, by sweeping their bands. See tidy.h.
 *
 * A record is checked and its wipe is submitted in one step, against one ring. The store preserves
 * that order, so a wipe never removes what a later ring assigns to this node. A wipe never extends
 * beyond the area of its first record.
 */
#include "server/core/upkeep/tidy.h"

#include "server/core/ring/txn_homes.h"

static uint64_t bit_of(uint32_t band)
{
    return (uint64_t)1 << band;
}

/* Follows the keys of a row of the held ring into the present one, which may have cut them into
 * pieces. A piece that is on other nodes now is due at due_ms. One that is dropped is due at once,
 * and once more then. */
static void note_pieces(struct worker *w, const struct ring *held, uint32_t partition,
                        uint64_t due_ms)
{
    const struct wire_ring *old = ring_wire(held), *ring = ring_wire(w->ring);
    const struct wire_bound *bound = ring_bound(held, partition);
    const struct wire_row *row = ring_row(held, partition);
    struct slice high = wire_bounds_high(old->bounds, old->n_bounds, (size_t)(bound - old->bounds));
    bool is_dropped = bound->bucket != BUCKET_HOMES && !ring_has_bucket(w->ring, bound->bucket);
    struct tidy *t = w->tidy;

    for (size_t i = is_dropped
                        ? ring->n_bounds
                        : wire_bounds_find(ring->bounds, ring->n_bounds, bound->bucket, bound->low);
         i < ring->n_bounds && ring->bounds[i].bucket == bound->bucket &&
         (high.len == 0 || slice_compare(ring->bounds[i].low, high) < 0);
         i++) {
        uint32_t p = ring->bounds[i].partition;

        if (p == 0 || ring_row(w->ring, p)->area != row->area)
            is_dropped = true;
        else if (ring_home(w->ring, p, w->node).stay == STAY_NONE && t->due_ms[p] < due_ms)
            t->due_ms[p] = due_ms;
    }
    if (!is_dropped)
        return;
    t->bands_due |= bit_of(row->band);
    t->due_ms[partition] = w->now_ms + TIDY_GRACE_MS;
}

void tidy_note_row(struct worker *w, const struct ring *held, uint32_t partition)
{
    const struct wire_row *row = ring_row(w->ring, partition);
    struct tidy *t = w->tidy;

    if (held && (partition >= ring_wire(held)->n_partitions || !ring_bound(held, partition)))
        return;
    if (ring_owner(held ? held : w->ring, partition, w->n_workers) != w->index)
        return;
    if (!held) {
        t->bands_due |= bit_of(row->band);
        t->bands_unseen |= bit_of(row->band);
        return;
    }
    if (ring_home(held, partition, w->node).stay != STAY_NONE)
        note_pieces(w, held, partition, w->now_ms + TIDY_GRACE_MS);
    else if (t->due_ms[partition])
        note_pieces(w, held, partition, t->due_ms[partition]);
}

void tidy_note_bands(struct worker *w)
{
    for (uint32_t band = 0; band < ORDER_BANDS; band++)
        if (token_worker(order_band_last(band), w->n_workers) == w->index)
            w->tidy->bands_due |= bit_of(band);
}

uint32_t tidy_n_left(const struct worker *w)
{
    const struct tidy *t = w->tidy;
    uint32_t n = (uint32_t)__builtin_popcountll(t->bands_due) + (t->stage >= TIDY_SEEK);

    for (uint32_t p = t->n_shared; p < t->n; p++)
        n += t->due_ms[p] != 0;
    return n;
}

/* ---- the sweep ----------------------------------------------------------------------------- */

static void end(struct worker *w, bool has_failed)
{
    struct tidy *t = w->tidy;

    if (has_failed) {
        t->bands_due |= bit_of(t->band);
        t->sweep_ms = w->now_ms + TIDY_AGAIN_MS;
    } else {
        t->bands_unseen &= ~bit_of(t->band);
    }
    tidy_move(t, TIDY_IDLE);
    t->look_ms = w->now_ms;
}

/* The interval of the band from t->from on. */
static struct store_range rest_of_band(struct tidy *t)
{
    struct store_band_bytes bytes;
    struct store_range range = store_band_range(t->band, &bytes);

    if (t->from.len == 0)
        store_bound_set(&t->from, range.low);
    store_bound_set(&t->to, range.high);
    range.low = store_bound_slice(&t->from);
    range.high = store_bound_slice(&t->to);
    return range;
}

static void seek(struct worker *w, struct effects *out)
{
    struct effect *e = worker_emit_scan(out, id_make(OWNER_TIDY, 0), (struct slice){0});

    w->tidy->look_ms = UINT64_MAX;
    e->u.scan.what.range = rest_of_band(w->tidy);
    e->u.scan.n_max = 1;
}

void tidy_sweep(struct worker *w, struct effects *out)
{
    struct tidy *t = w->tidy;

    do
        t->band = (t->band + 1) % ORDER_BANDS;
    while (!(t->bands_due & bit_of(t->band)));
    t->bands_due &= ~bit_of(t->band);
    t->from.len = 0;
    tidy_move(t, TIDY_SEEK);
    seek(w, out);
}

/* A damaged record counts like any other, if its key lies where it was sought. */
void tidy_recv_scanned(struct worker *w, const struct event *in)
{
    const struct store_page *page = in->u.scanned.page;
    struct tidy *t = w->tidy;
    int error = in->u.scanned.error;
    struct slice key;

    if (t->stage != TIDY_SEEK)
        return;
    if (!page || (error ? error != -ERR_CORRUPT : page->n == 0)) {
        end(w, error != 0);
        return;
    }
    key = slice_of(page->cursor, page->cursor_len);
    if (key.len < STORE_AREA_BYTES || slice_compare(key, store_bound_slice(&t->from)) < 0 ||
        slice_compare(key, store_bound_slice(&t->to)) >= 0) {
        end(w, true);
        return;
    }
    store_bound_set(&t->from, key);
    tidy_move(t, TIDY_FOUND);
    t->look_ms = w->now_ms;
}

/* Sets t->to to where the record at t->from has its last neighbour of the same fate: the end of its
 * row, or else the next row or the end of its area. Returns that row, or RING_CLOSED. */
static uint32_t find_row(struct worker *w)
{
    struct tidy *t = w->tidy;
    struct slice key = store_bound_slice(&t->from);
    uint64_t area = bytes_get_be(key.data + STORE_AREA_BYTES - 8, 8); /* with its bucket */

    t->to.len = store_bound_encode(t->band, (uint32_t)((area + 1) >> 32), (uint32_t)(area + 1),
                                   (struct slice){0}, t->to.bytes)
                    .len;
    for (uint32_t p = wire_ring_n_shared(ring_wire(w->ring)); p < ring_wire(w->ring)->n_partitions;
         p++) {
        struct store_range range = ring_range(w->ring, p);

        if (ring_row(w->ring, p)->band != t->band || slice_compare(range.high, key) <= 0)
            continue;
        if (slice_compare(range.low, key) <= 0) {
            store_bound_set(&t->to, range.high);
            return p;
        }
        if (slice_compare(range.low, store_bound_slice(&t->to)) < 0)
            store_bound_set(&t->to, range.low);
    }
    return RING_CLOSED;
}

/* True if the row's records stay for now. Those found after a start get a new grace. */
static bool stays(struct worker *w, uint32_t partition)
{
    struct tidy *t = w->tidy;

    if (partition >= t->n || ring_home(w->ring, partition, w->node).stay != STAY_NONE)
        return true;
    if (!t->due_ms[partition] && t->bands_unseen & bit_of(t->band))
        t->due_ms[partition] = w->now_ms + TIDY_GRACE_MS;
    if (t->due_ms[partition] <= w->now_ms && tidy_must_wait(w, partition))
        t->due_ms[partition] = w->now_ms + TIDY_GRACE_MS;
    return t->due_ms[partition] > w->now_ms;
}

static void go_past(struct worker *w)
{
    w->tidy->from = w->tidy->to;
    tidy_move(w->tidy, TIDY_SEEK);
    w->tidy->look_ms = worker_next_turn_ms(w, WORK_CLEANUP);
}

static void judge(struct worker *w, struct effects *out)
{
    struct tidy *t = w->tidy;
    uint32_t partition = find_row(w);
    uint64_t last = order_band_last(t->band);
    struct effect *e;

    if (partition != RING_CLOSED && stays(w, partition)) {
        go_past(w);
        return;
    }
    tidy_move(t, TIDY_CLEAR);
    t->look_ms = UINT64_MAX;
    e = worker_emit(out, EFFECT_WIPE);
    e->u.wipe.cookie = id_make(OWNER_TIDY, 0);
    e->u.wipe.range =
        (struct store_range){last, last, store_bound_slice(&t->from), store_bound_slice(&t->to)};
}

void tidy_sweep_on(struct worker *w, struct effects *out)
{
    if (w->tidy->stage == TIDY_FOUND)
        judge(w, out);
    else
        seek(w, out);
}

void tidy_cleared(struct worker *w, int error)
{
    if (error)
        end(w, true);
    else
        go_past(w);
}
