/* key_sample: see key_sample.h.
 *
 * The keys are sorted, and *gap* i is the one below key i. A gap between equal keys has no bound.
 * Among the gaps near the ideal one, the one with the simplest bound wins, because people read and
 * type bounds.
 */
#include "server/core/report/key_sample.h"

#include "proto/base/number.h"
#include "storage/store.h"

#include <assert.h>
#include <stdlib.h>

/* A gap is near the wanted one within this fraction of a part. */
#define NEAR_PARTS 16u
/* Most bytes of a UTF-8 character behind its first. */
#define UTF8_TAIL_BYTES 3u

void key_sample_add(struct key_sample *s, struct slice order_key)
{
    struct key_sample_key *key = &s->keys[s->n_added++ % KEY_SAMPLE_KEYS];

    assert(order_key.len <= sizeof(key->bytes));
    key->len = (uint16_t)order_key.len;
    slice_put(key->bytes, order_key);
}

struct slice key_sample_order_key(uint32_t bucket, struct slice store_key, uint8_t *out)
{
    size_t end = STORE_AREA_BYTES;
    uint64_t hash = 0;

    if (store_key.len <= end)
        return order_key(bucket, (struct slice){0}, 0, out);
    while (end < store_key.len && end < STORE_AREA_BYTES + LIMIT_KEY_BYTES && store_key.data[end])
        end++;
    for (size_t i = end + 1; i <= end + ORDER_HASH_BYTES; i++)
        hash = hash << 8 | (i < store_key.len ? store_key.data[i] : 0);
    return order_key(bucket, slice_of(store_key.data + STORE_AREA_BYTES, end - STORE_AREA_BYTES),
                     hash, out);
}

/* ---- gaps ---------------------------------------------------------------------------------- */

struct sorted {
    enum scheme scheme;
    uint32_t n;
    struct sorted_key {
        struct slice key;
        bool is_new; /* of the newest quarter */
    } list[KEY_SAMPLE_KEYS];
};

static int compare_keys(const void *a, const void *b)
{
    return slice_compare(((const struct sorted_key *)a)->key, ((const struct sorted_key *)b)->key);
}

static void sort(const struct key_sample *s, enum scheme scheme, struct sorted *ret)
{
    ret->scheme = scheme;
    ret->n = (uint32_t)min_u64(s->n_added, KEY_SAMPLE_KEYS);
    for (uint32_t age = 0; age < ret->n; age++) {
        const struct key_sample_key *key = &s->keys[(s->n_added - 1 - age) % KEY_SAMPLE_KEYS];

        ret->list[age] = (struct sorted_key){slice_of(key->bytes, key->len), age < ret->n / 4};
    }
    qsort(ret->list, ret->n, sizeof(ret->list[0]), compare_keys);
}

/* Empty if the keys on both sides are equal. */
static struct slice bound_at(const struct sorted *s, uint32_t gap)
{
    struct slice below = s->list[gap - 1].key, key = s->list[gap].key;
    size_t len = 0;

    while (len < below.len && len < key.len && below.data[len] == key.data[len])
        len++;
    if (len++ == key.len)
        return (struct slice){0};
    if (s->scheme != SCHEME_RANGE)
        return len + ORDER_HASH_BYTES <= key.len ? slice_of(key.data, key.len - ORDER_HASH_BYTES)
                                                 : key;
    for (size_t end = min_u64(key.len, len + UTF8_TAIL_BYTES);
         len < end && (key.data[len] & 0xc0) == 0x80;)
        len++;
    return slice_of(key.data, len);
}

/* The lower the better; UINT32_MAX: the gap has no bound. */
static uint32_t rank_of(const struct sorted *s, uint32_t gap, uint32_t wanted, uint32_t n_parts)
{
    struct slice bound = bound_at(s, gap);
    uint32_t away = gap > wanted ? gap - wanted : wanted - gap;
    size_t length = s->scheme == SCHEME_RANGE ? bound.len : bound.len == s->list[gap].key.len;

    if (bound.len == 0)
        return UINT32_MAX;
    if (away > s->n / n_parts / NEAR_PARTS)
        length = LIMIT_KEY_BYTES + 1;
    return (uint32_t)length * KEY_SAMPLE_KEYS + away;
}

/* ---- bounds -------------------------------------------------------------------------------- */

uint32_t key_sample_cut(const struct key_sample *s, enum scheme scheme, uint32_t n_parts,
                        uint32_t n_least, struct slice *ret)
{
    bool is_taken[KEY_SAMPLE_KEYS] = {false};
    struct sorted sorted;
    uint32_t n = 0;

    sort(s, scheme, &sorted);
    for (uint32_t part = 1; part < n_parts; part++) {
        uint32_t best = 0, best_rank = UINT32_MAX;

        for (uint32_t gap = n_least; gap + n_least <= sorted.n; gap++) {
            uint32_t rank = rank_of(&sorted, gap, part * sorted.n / n_parts, n_parts);

            if (!is_taken[gap] && rank < best_rank) {
                best = gap;
                best_rank = rank;
            }
        }
        is_taken[best] = true;
    }
    for (uint32_t gap = 1; gap < sorted.n; gap++)
        if (is_taken[gap])
            ret[n++] = bound_at(&sorted, gap);
    return n;
}

static bool leaves_quarters(uint32_t n_below, uint32_t n)
{
    return 4 * n_below >= n && 4 * (n - n_below) >= n;
}

/* If all keys can be shared but the newest cannot, the requests move: a bound would soon lie behind
 * them. */
enum wire_obstacle key_sample_share(const struct key_sample *s, enum scheme scheme,
                                    struct slice *ret)
{
    enum wire_obstacle obstacle = OBSTACLE_HOT_KEY;
    uint32_t best_rank = UINT32_MAX, n_new_below = 0;
    struct sorted sorted;

    *ret = (struct slice){0};
    if (s->n_added < KEY_SAMPLE_KEYS_MIN)
        return OBSTACLE_NONE;
    sort(s, scheme, &sorted);
    for (uint32_t gap = 1; gap < sorted.n; gap++) {
        uint32_t rank = rank_of(&sorted, gap, sorted.n / 2, 2);

        n_new_below += sorted.list[gap - 1].is_new;
        if (rank >= best_rank || !leaves_quarters(gap, sorted.n))
            continue;
        obstacle = OBSTACLE_GROWING_END;
        if (leaves_quarters(n_new_below, sorted.n / 4)) {
            best_rank = rank;
            *ret = bound_at(&sorted, gap);
        }
    }
    return ret->len > 0 ? OBSTACLE_NONE : obstacle;
}
