/* bucket_definition: see bucket_definition.h. */
#include "proto/bucket_definition.h"

static bool is_letter_or_digit(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool bucket_name_is_valid(struct slice name)
{
    if (name.len == 0 || name.len > LIMIT_NAME_BYTES || !is_letter_or_digit(name.data[0]))
        return false;
    for (size_t i = 1; i < name.len; i++) {
        uint8_t c = name.data[i];

        if (!is_letter_or_digit(c) && c != '-' && c != '_' && c != '.')
            return false;
    }
    return true;
}

const struct bucket *bucket_successor(const struct bucket *list, size_t n, uint32_t id)
{
    for (size_t i = 0; list && i < n; i++)
        for (size_t k = 0; k < list[i].n_formers; k++)
            if (list[i].formers[k] == id)
                return &list[i];
    return NULL;
}

/* Index of the first range that ends at or after the id; ids.n if there is none. */
static size_t find_range(struct bucket_ids ids, uint32_t id)
{
    size_t low = 0, high = ids.n;

    while (low < high) {
        size_t mid = low + (high - low) / 2;

        if (ids.ranges[2 * mid + 1] < id)
            low = mid + 1;
        else
            high = mid;
    }
    return low;
}

bool bucket_has_global_index(const struct bucket *b)
{
    for (size_t i = 0; i < b->n_indexes; i++)
        if (b->indexes[i].entries)
            return true;
    return false;
}

bool bucket_has_stamps(const struct bucket *b)
{
    return b->feed || (b->kind == BUCKET_STRONG ? b->n_indexes > 0 : bucket_has_global_index(b));
}

bool bucket_ids_have(struct bucket_ids ids, uint32_t id)
{
    size_t at = find_range(ids, id);

    return at < ids.n && ids.ranges[2 * at] <= id;
}

bool bucket_ids_cover(struct bucket_ids ids, struct bucket_ids part)
{
    for (size_t i = 0; i < part.n; i++) {
        size_t at = find_range(ids, part.ranges[2 * i + 1]);

        if (at == ids.n || ids.ranges[2 * at] > part.ranges[2 * i])
            return false;
    }
    return true;
}

uint64_t bucket_ids_count(struct bucket_ids ids)
{
    uint64_t n = 0;

    for (size_t i = 0; i < ids.n; i++)
        n += ids.ranges[2 * i + 1] - ids.ranges[2 * i] + 1ull;
    return n;
}

/* Appends a range to the n ranges of out. Returns their new number. */
static size_t append_range(uint32_t *out, size_t n, uint32_t first, uint32_t last)
{
    if (n > 0 && out[2 * n - 1] + 1 == first) {
        out[2 * n - 1] = last;
        return n;
    }
    out[2 * n] = first;
    out[2 * n + 1] = last;
    return n + 1;
}

struct bucket_ids bucket_ids_add(struct bucket_ids ids, uint32_t id, uint32_t *out)
{
    size_t at = find_range(ids, id), n = 0;

    for (size_t i = 0; i <= ids.n; i++) {
        if (i == at)
            n = append_range(out, n, id, id);
        if (i < ids.n)
            n = append_range(out, n, ids.ranges[2 * i], ids.ranges[2 * i + 1]);
    }
    return (struct bucket_ids){out, n};
}
