/* chunk_summary: updates a chunk when a record changes, and encodes it.
 *
 * On disk a chunk is a fact (record.h) whose name is the chunk's key, so a chunk under a damaged
 * key is corrupt too. The fact's value is ten u64, little-endian:
 *
 *   digest | records | tombstones | bytes | max_version.hlc | max_version.actor
 *   | expiring records | first_end_ms | due_ms | n_unseen
 */
#include "storage/chunk_summary.h"

#include "storage/merge.h"
#include "storage/record.h"
#include "storage/record_counts.h"

#define CHUNK_FIELDS(X)                                                                            \
    X(digest)                                                                                      \
    X(info.n_records)                                                                              \
    X(info.n_tombstones)                                                                           \
    X(info.n_bytes)                                                                                \
    X(info.max_version.hlc)                                                                        \
    X(info.max_version.actor)                                                                      \
    X(info.n_expiring)                                                                             \
    X(info.first_end_ms)                                                                           \
    X(info.due_ms)                                                                                 \
    X(n_unseen)
#define VALUE_BYTES (CHUNK_ENCODED_BYTES - FACT_HEADER_BYTES)

void chunk_change(struct chunk_summary *c, const struct key *key, const struct state *old,
                  const struct state *new)
{
    record_counts_change(&c->info, NULL, &c->n_unseen, key, old, new);
    c->digest ^= merge_digest(key, old) ^ merge_digest(key, new);
}

void chunk_join(struct chunk_summary *c, const struct chunk_summary *more)
{
    record_counts_join(&c->info, &more->info);
    c->n_unseen += more->n_unseen;
    c->digest ^= more->digest;
}

bool chunk_exceeds(const struct chunk_summary *c, uint32_t records_max, unsigned eighths)
{
    return c->info.n_records > 1 && (c->info.n_records > (uint64_t)records_max * eighths / 8 ||
                                     c->info.n_bytes > (uint64_t)CHUNK_BYTES_MAX * eighths / 8);
}

bool chunk_agrees(const struct chunk_summary *told, const struct chunk_summary *counted)
{
    return told->digest == counted->digest && record_counts_agrees(&told->info, &counted->info);
}

bool chunk_may_be_forgotten(const struct chunk_summary *c, struct purge_floor floor)
{
    return (c->info.n_tombstones > 0 && floor.hlc > 0) ||
           (c->info.n_expiring > 0 && c->info.first_end_ms <= floor.expiry_ms);
}

void chunk_encode(const struct chunk_summary *c, struct slice low, uint8_t out[CHUNK_ENCODED_BYTES])
{
    uint8_t *at = out + FACT_HEADER_BYTES;

#define PUT(field)                                                                                 \
    bytes_put_le(at, c->field, 8);                                                                 \
    at += 8;
    CHUNK_FIELDS(PUT)
    fact_header_encode(low, slice_of(at - VALUE_BYTES, VALUE_BYTES), out);
}

int chunk_decode(struct slice bytes, struct slice low, struct chunk_summary *ret)
{
    struct slice value;
    int r = store_key_is_own(low) && low.len >= STORE_AREA_BYTES && low.len <= STORE_KEY_BYTES_MAX
                ? fact_decode(low, bytes, &value)
                : -ERR_CORRUPT;

    if (r != 0)
        return r;
    if (value.len != VALUE_BYTES)
        return -ERR_CORRUPT;
    *ret = (struct chunk_summary){0};
#define GET(field)                                                                                 \
    ret->field = bytes_get_le(value.data, 8);                                                      \
    value = slice_from(value, 8);
    CHUNK_FIELDS(GET)
    return 0;
}

void chunk_end_with_area(struct slice key, struct store_bound *high)
{
    if (chunk_same_area(key, store_bound_slice(high)))
        return;
    store_bound_set(high, slice_of(key.data, STORE_AREA_BYTES));
    bytes_put_be(high->bytes + 8, bytes_get_be(high->bytes + 8, 8) + 1, 8); /* bucket and area */
}
