/* floor_facts: see floor_facts.h.
 *
 *   name     floor/PPPPP   partition, in hexadecimal
 *            From level 6 on, for a row that has changed its band: NUMBERED + 64 * fact + band
 *   value    incarnation, opened, closed, sealed_for: 8 bytes each, most significant first
 *            From level 2 on, once a floor has a moment: the moments of opened and closed too
 *            From level 3 on, once it has promised a term: those, the term, and a bound of `high`
 *            From level 5 on, once it has a kept floor: those, that floor, its `next`, and the same
 *            two of the row's legacy
 *
 * A floor binds only the incarnation of the slot that it was written for, so a fact of another
 * incarnation counts as missing. The fact of the next incarnation overwrites it. This is safe
 * because a node holds at most one slot of a partition, and writes for a new incarnation only after
 * the ring that names it is on disk. A name per incarnation would add a fact for every slot that
 * the node ever held, and a store keeps each fact that it has written in memory.
 *
 * The fact of a row is read whatever its incarnation, also if the node has no slot there: it holds
 * a part of its band's legacy (upkeep/floor.h).
 */
#include "server/core/ring/floor_facts.h"
#include "proto/base/bytes.h"
#include "server/core/ring/ring.h"
#include <stdio.h>
#include <stdlib.h>

/* Above every partition that five digits can name. */
#define NUMBERED 0x100000u

static uint32_t number_in_band(uint32_t band, uint32_t fact)
{
    return NUMBERED + fact * ORDER_BANDS + band;
}

uint32_t floor_fact_number(const struct ring *ring, uint32_t partition)
{
    const struct wire_row *row = ring_row(ring, partition);

    return row && row->fact ? number_in_band(row->band, row->fact) : partition;
}

struct slice floor_fact_name(uint32_t number, char out[STORE_META_NAME_MAX + 1])
{
    int len = snprintf(out, STORE_META_NAME_MAX + 1, "floor/%05x", number);

    return slice_of(out, (size_t)len);
}

size_t floor_fact_pack(const struct floor_fact *fact, uint8_t out[FLOOR_FACT_BYTES_MAX])
{
    const uint64_t numbers[] = {fact->incarnation,  fact->opened.hlc,       fact->closed.hlc,
                                fact->sealed_for,   fact->opened.expiry_ms, fact->closed.expiry_ms,
                                fact->promise.term, fact->promise.high,     fact->feed.hlc,
                                fact->feed.next,    fact->legacy.hlc,       fact->legacy.next};
    bool keeps = fact->feed.hlc || fact->feed.next || fact->legacy.hlc || fact->legacy.next;
    size_t len = keeps                                              ? FLOOR_FACT_BYTES_MAX
                 : fact->promise.term                               ? FLOOR_FACT_BYTES_PROMISED
                 : fact->opened.expiry_ms || fact->closed.expiry_ms ? FLOOR_FACT_BYTES_TIMED
                                                                    : FLOOR_FACT_BYTES;

    for (size_t i = 0; i < len / 8; i++)
        bytes_put_be(out + 8 * i, numbers[i], 8);
    return len;
}

static struct floor_fact unpack(struct slice bytes, uint32_t partition)
{
    uint64_t numbers[FLOOR_FACT_BYTES_MAX / 8] = {0};

    for (size_t i = 0; i < bytes.len; i++)
        numbers[i / 8] = numbers[i / 8] << 8 | bytes.data[i];
    return (struct floor_fact){.partition = partition,
                               .incarnation = numbers[0],
                               .opened = {numbers[1], numbers[4]},
                               .closed = {numbers[2], numbers[5]},
                               .sealed_for = numbers[3],
                               .promise = {numbers[6], numbers[7]},
                               .feed = {numbers[8], numbers[9]},
                               .legacy = {numbers[10], numbers[11]}};
}

/* Reads a fact of any incarnation, and leaves ret->partition as it is. 1 if there is one, 0, or a
 * negative error. */
static int read_any(struct store *store, uint32_t queue, uint32_t number, struct floor_fact *ret)
{
    char name[STORE_META_NAME_MAX + 1];
    struct buf value;
    int r;

    buf_init(&value);
    r = store->ops->meta_get(store, queue, floor_fact_name(number, name), &value);
    if (r == 0 && value.len != FLOOR_FACT_BYTES && value.len != FLOOR_FACT_BYTES_TIMED &&
        value.len != FLOOR_FACT_BYTES_PROMISED && value.len != FLOOR_FACT_BYTES_MAX)
        r = -ERR_CORRUPT;
    if (r == 0)
        *ret = unpack(buf_slice(&value), ret->partition);
    buf_deinit(&value);
    return r < 0 ? r : r == 0;
}

int floor_fact_read(struct store *store, uint32_t queue, struct floor_fact *fact)
{
    struct floor_fact found = {.partition = fact->partition};
    int r = read_any(store, queue, fact->number ? fact->number : fact->partition, &found);

    if (r <= 0 || found.incarnation != fact->incarnation)
        return r < 0 ? r : 0;
    *fact = found;
    return 1;
}

/* A worker remembers the legacy of each row that it has seen, with a more exact `high`. */
static bool is_known(const struct ring *held, const struct ring *ring, uint32_t partition,
                     uint32_t node, uint64_t incarnation)
{
    return held && wire_ring_n_shared(ring_wire(held)) == wire_ring_n_shared(ring_wire(ring)) &&
           partition < ring_wire(held)->n_partitions &&
           (ring_row(held, partition) ||
            ring_home(held, partition, node).incarnation == incarnation);
}

static int add_to_band(struct store *store, uint32_t queue, uint32_t number,
                       struct floor_fact *band)
{
    struct floor_fact f = {0};
    int r = read_any(store, queue, number, &f);

    band->opened = purge_floor_max(band->opened, f.opened);
    band->promise = promise_max(band->promise, f.promise);
    band->legacy = kept_floor_max(band->legacy, kept_floor_max(f.feed, f.legacy));
    return r;
}

/* Adds all numbered facts of the band, and those that rows have left there when they first
 * moved. */
static int read_band(struct store *store, uint32_t queue, const struct wire_ring *ring,
                     struct floor_fact *band)
{
    int r = 0;

    for (uint32_t fact = 1; fact <= ring->last_fact && r >= 0; fact++)
        r = add_to_band(store, queue, number_in_band(band->band, fact), band);
    for (uint32_t i = 0; i < ring->n_rows && r >= 0; i++)
        if (ring->rows[i].fact && ring->rows[i].first_band == band->band)
            r = add_to_band(store, queue, wire_ring_n_shared(ring) + i, band);
    return r;
}

int floor_facts_read(struct store *store, uint32_t queue, const struct ring *ring,
                     const struct ring *held, uint32_t node, uint32_t worker, uint32_t n_workers,
                     struct floor_facts *ret)
{
    uint32_t n_partitions = ring_wire(ring)->n_partitions;

    *ret = (struct floor_facts){.list = malloc((n_partitions + ORDER_BANDS) * sizeof *ret->list)};
    if (!ret->list)
        return -ERR_NO_MEMORY;
    for (uint32_t p = 0; p < n_partitions; p++) {
        struct floor_fact fact = {.partition = p,
                                  .incarnation = ring_home(ring, p, node).incarnation};
        bool is_row = ring_row(ring, p) != NULL;
        int r;

        if ((!fact.incarnation && !is_row) || ring_owner(ring, p, n_workers) != worker ||
            is_known(held, ring, p, node, fact.incarnation))
            continue;
        r = is_row ? read_any(store, queue, floor_fact_number(ring, p), &fact)
                   : floor_fact_read(store, queue, &fact);
        if (r < 0)
            return r;
        if (r > 0)
            ret->list[ret->n++] = fact;
    }
    for (uint32_t band = 0; !held && ring_wire(ring)->last_fact && band < ORDER_BANDS; band++) {
        struct floor_fact fact = {.partition = FLOOR_FACT_OF_BAND, .band = band};
        int r;

        if (token_worker(order_band_last(band), n_workers) != worker)
            continue;
        r = read_band(store, queue, ring_wire(ring), &fact);
        if (r < 0)
            return r;
        ret->list[ret->n++] = fact;
    }
    return 0;
}

void floor_facts_free(struct floor_facts *facts)
{
    free(facts->list);
    *facts = (struct floor_facts){0};
}
