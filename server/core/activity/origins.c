/* origins: see origins.h.
 *
 * The table has a row for each pair of partition and region, and one with region 0 for the
 * partition's total. A row's reads are the requests, and n_timed the samples. In a total, `bucket`
 * is the region with most requests.
 */
#include "server/core/activity/origins.h"

#include "proto/base/number.h"
#include "proto/region.h"
#include "server/core/ring/lead.h"

#include <stdlib.h>

static uint64_t id_of(uint32_t partition, uint32_t region)
{
    return (uint64_t)partition << 32 | region;
}

static uint64_t requests_of(const struct origins *o, uint32_t partition, uint32_t region)
{
    return usage_table_search(&o->table, id_of(partition, region))->usage.n[USAGE_READS];
}

uint32_t origins_region(struct slice zone)
{
    struct slice region = region_of_zone(zone);
    uint64_t hash = 0;

    for (size_t i = 0; i < region.len; i++)
        hash = mix_u64(hash + NUMBER_GOLDEN + region.data[i]);
    return zone.len ? (uint32_t)hash | 1 : 0;
}

struct slice origins_region_name(const struct wire_ring *ring, uint32_t region)
{
    for (size_t i = 0; i < ring->n_members; i++)
        if (origins_region(ring->members[i].zone) == region)
            return region_of_zone(ring->members[i].zone);
    return (struct slice){0};
}

bool origins_name_is_tag(struct slice name)
{
    return wire_tag_is_valid(name) && !slice_equal(name, slice_str(LEAD_ANY)) &&
           !slice_equal(name, slice_str(LEAD_AUTO));
}

size_t origins_find_member(const struct wire_ring *ring, const uint32_t *members, size_t n,
                           uint32_t region)
{
    size_t i = 0;

    while (i < n && origins_region(ring->members[members[i]].zone) != region)
        i++;
    return i;
}

void origins_deinit(struct origins *o)
{
    usage_table_deinit(&o->table);
    *o = (struct origins){0};
}

static struct usage_row *count(struct origins *o, const struct wire_origin *e, uint32_t region)
{
    struct usage_row *row = usage_table_take(&o->table, id_of(e->partition, region));

    if (row) {
        row->usage.n[USAGE_READS] += e->requests;
        row->usage.n_timed += e->n_samples;
    }
    return row;
}

void origins_add(struct origins *o, const struct wire_origin *list, size_t n)
{
    if (n > 0 && !o->table.rows &&
        usage_table_init(&o->table, LIMIT_ORIGINS_MAX, NUMBER_GOLDEN) < 0) {
        origins_deinit(o);
        return;
    }
    for (size_t i = 0; i < n; i++) {
        const struct wire_origin *e = &list[i];
        struct usage_row *total = count(o, e, 0), *row = total ? count(o, e, e->region) : NULL;

        if (row && (!total->bucket ||
                    row->usage.n[USAGE_READS] > requests_of(o, e->partition, total->bucket)))
            total->bucket = e->region;
    }
}

struct wire_origin *origins_list(const struct origins *o, uint64_t ms, size_t *ret_n)
{
    struct wire_origin *list = o->table.n ? malloc(o->table.n * sizeof(*list)) : NULL;

    *ret_n = 0;
    for (uint32_t i = 0; list && i < o->table.n; i++) {
        const struct usage_row *row = &o->table.rows[i];
        uint64_t requests = usage_per_minute(&row->usage, ms).n[USAGE_READS];

        if ((uint32_t)row->id != 0)
            list[(*ret_n)++] =
                (struct wire_origin){.partition = (uint32_t)(row->id >> 32),
                                     .region = (uint32_t)row->id,
                                     .requests = (uint32_t)min_u64(requests, UINT32_MAX),
                                     .n_samples = (uint32_t)row->usage.n_timed};
    }
    return list;
}

struct origin_share origins_dominant(const struct origins *o, uint32_t partition)
{
    const struct usage_row *total =
        o->table.n ? usage_table_search(&o->table, id_of(partition, 0)) : NULL;

    if (!total || !total->bucket || total->usage.n_timed < ORIGINS_SAMPLES_MIN)
        return (struct origin_share){0};
    uint64_t requests = requests_of(o, partition, total->bucket);
    uint32_t percent = (uint32_t)(requests * 100 / max_u64(total->usage.n[USAGE_READS], 1));

    if (percent < ORIGINS_DOMINANT_PERCENT)
        return (struct origin_share){0};
    return (struct origin_share){total->bucket, percent, requests};
}
