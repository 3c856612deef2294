/* scans_keys: the keys of a run with scans, and which of them a query wants.
 *
 * Five partition keys have many sort keys each. Four of them lie in one partition, in several
 * buckets, and two of these differ in their bucket alone. Keys are numbered in store order, so a
 * range of a scan is a range of numbers. Order and ranges are worked out here, and not by
 * proto/scan_bounds.c or the stores: mistakes are planted there.
 *
 * With --partitions there are a dozen partition keys with few sort keys each, at and around the
 * bounds. They are numbered by bucket, and then in the order of a select.
 */
#include "tests/sim/scans.h"

#include <stdlib.h>

#define BYTES(text)                                                                                \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }
#define N_OWN_NAMES (sizeof(own_names) / sizeof(own_names[0]))
#define N_SORTS (sizeof(sorts) / sizeof(sorts[0]))
/* Bytes in the middle of a partition key, which are searched until it lies where it should. */
#define SEARCH_BYTES 3u

static const struct slice sorts[] = {
    BYTES(""),     BYTES("\0"),        BYTES("\0\0"),     BYTES("\0\xff"),
    BYTES("a"),    BYTES("a\0"),       BYTES("aa"),       BYTES("a\xff"),
    BYTES("b"),    BYTES("a\xff\xff"), BYTES("\x7f"),     BYTES("\x80"),
    BYTES("\xff"), BYTES("\xff\0"),    BYTES("\xff\xff"), BYTES("m")};

static const struct slice own_names[] = {
    BYTES("a:1"), BYTES("a:1\xff"), BYTES("a:2"), BYTES("f\xff"), BYTES("g"),   BYTES("g:"),
    BYTES("g:k"), BYTES("ga"),      BYTES("n:1"), BYTES("n:2"),   BYTES("t:1"), BYTES("\xff")};
static const struct slice other_bounds[] = {BYTES("\0"), BYTES("a"), BYTES("g\0"), BYTES("g:k\0z"),
                                            BYTES("g;"), BYTES("n"), BYTES("n:"),  BYTES("u")};

struct slice scans_draw_bound(struct world *w)
{
    if (sim_chance(w, 500))
        return own_names[sim_below(w, N_OWN_NAMES)];
    return other_bounds[sim_below(w, sizeof(other_bounds) / sizeof(other_bounds[0]))];
}

struct slice scans_draw_sort(struct world *w)
{
    return sorts[sim_below(w, N_SORTS)];
}

/* ---- order ------------------------------------------------------------------------------- */

static int compare_bytes(struct slice a, struct slice b)
{
    for (size_t i = 0; i < a.len && i < b.len; i++)
        if (a.data[i] != b.data[i])
            return a.data[i] < b.data[i] ? -1 : 1;
    return a.len < b.len ? -1 : a.len > b.len;
}

static struct slice name_of(const struct scans_key *k)
{
    return slice_of(k->name, k->name_len);
}

/* Two partition keys have the same token once in 2^64 runs. */
static int in_store_order(const void *a, const void *b)
{
    const struct scans_key *x = a, *y = b;

    if (x->token != y->token)
        return x->token < y->token ? -1 : 1;
    return compare_bytes(x->sort, y->sort);
}

static struct slice order_of(const struct scans_key *k, uint8_t out[ORDER_KEY_BYTES])
{
    size_t n = 0;

    if (bucket_scheme(k->bucket) == SCHEME_RANGE)
        return name_of(k);
    for (; bucket_scheme(k->bucket) == SCHEME_LIST && n < k->name_len && k->name[n] != ':'; n++)
        out[n] = k->name[n];
    out[n++] = 0;
    for (int shift = 16; shift >= 0; shift -= 8)
        out[n++] = (uint8_t)(k->token >> shift);
    return slice_of(out, n);
}

static int in_select_order(const void *a, const void *b)
{
    const struct scans_key *x = a, *y = b;
    uint8_t of_x[ORDER_KEY_BYTES], of_y[ORDER_KEY_BYTES];
    int order = compare_bytes(order_of(x, of_x), order_of(y, of_y));

    if (x->bucket != y->bucket)
        return x->bucket < y->bucket ? -1 : 1;
    if (!bucket_is_own(x->bucket) || x->token == y->token)
        return in_store_order(x, y);
    if (order == 0 && x->name_len != y->name_len)
        return x->name_len < y->name_len ? -1 : 1;
    return order ? order : compare_bytes(name_of(x), name_of(y));
}

int scans_place_of_bound(const struct world *w, const struct scanner *s, struct slice bound)
{
    uint32_t bucket = w->scans->keys[s->key].bucket;
    int n_below = 0;

    for (const struct scans_key *k = w->scans->keys; k < w->scans->keys + w->n_keys; k++) {
        uint8_t bytes[ORDER_KEY_BYTES];

        n_below += k->bucket < bucket ||
                   (k->bucket == bucket && compare_bytes(order_of(k, bytes), bound) < 0);
    }
    return s->page.range.reverse ? (int)w->n_keys - n_below - 1 : n_below - 1;
}

int scans_place(const struct world *w, const struct scanner *s, int key)
{
    return s->page.range.reverse ? (int)w->n_keys - 1 - key : key;
}

/* ---- drawing ----------------------------------------------------------------------------- */

static struct scans_key in_bucket(const struct world *w, struct scans_key k, uint32_t bucket)
{
    struct key key = {.bucket = bucket, .partition = name_of(&k)};

    k.bucket = bucket;
    k.token = token_of(&ring_wire(w->rings[0])->space, bucket, key.partition);
    k.partition = ring_partition(w->rings[0], k.token);
    return k;
}

/* A partition key that lies in the partition, both in its own bucket and in twin_bucket. */
static struct scans_key search(const struct world *w, struct slice head, uint8_t tail,
                               uint32_t partition, uint32_t bucket, uint32_t twin_bucket)
{
    struct scans_key k = {.name_len = head.len + SEARCH_BYTES + 1};

    memcpy(k.name, head.data, head.len);
    k.name[k.name_len - 1] = tail;
    for (uint32_t n = 0; n < 1u << 8 * SEARCH_BYTES; n++) {
        for (uint32_t i = 0; i < SEARCH_BYTES; i++)
            k.name[head.len + i] = (uint8_t)(n >> 8 * i);
        k = in_bucket(w, k, bucket);
        if (k.partition == partition && in_bucket(w, k, twin_bucket).partition == partition)
            return k;
    }
    abort();
}

/* Gives the partition key about per_mille of the sort keys, and one at least. */
static void add_records(struct world *w, struct scans_key k, uint32_t per_mille)
{
    uint64_t certain = sim_below(w, N_SORTS);

    for (size_t i = 0; i < N_SORTS && w->n_keys < SIM_KEYS_MAX; i++) {
        k.sort = sorts[i];
        if (i == certain || sim_chance(w, per_mille))
            w->scans->keys[w->n_keys++] = k;
    }
}

static void add_own(struct world *w, uint32_t bucket, struct slice name, uint32_t per_mille)
{
    struct scans_key k = {.name_len = name.len};

    memcpy(k.name, name.data, name.len);
    add_records(w, in_bucket(w, k, parts_bucket(w, bucket)), per_mille);
}

void scans_draw_own_keys(struct world *w)
{
    uint32_t third = w->options.expiry ? SIM_BUCKET_SESSIONS : SIM_BUCKET_DOOMED;
    uint64_t wide = sim_below(w, N_OWN_NAMES);

    w->n_keys = 0;
    add_own(w, BUCKET_DEFAULT, own_names[wide], 100);
    add_own(w, SIM_BUCKET_DOOMED, own_names[wide], 100);
    for (size_t i = 0; i < N_OWN_NAMES; i++) {
        add_own(w, SIM_BUCKET_PLAIN, own_names[i], i == wide ? 500 : 50);
        if (i != wide && sim_chance(w, 300))
            add_own(w, third, own_names[i], 50);
    }
    qsort(w->scans->keys, w->n_keys, sizeof(w->scans->keys[0]), in_select_order);
}

void scans_draw_keys(struct world *w)
{
    uint32_t p = (uint32_t)sim_below(w, SIM_PARTITIONS), other = (p + 1) % SIM_PARTITIONS;
    uint32_t third = w->options.expiry ? SIM_BUCKET_SESSIONS : BUCKET_DEFAULT;
    uint32_t share = 100 + (uint32_t)sim_below(w, 300);
    struct scans_key wide = search(w, slice_str("a"), 0xff, p, BUCKET_DEFAULT, SIM_BUCKET_DOOMED);

    w->n_keys = 0;
    add_records(w, wide, 500 + share);
    add_records(w, in_bucket(w, wide, SIM_BUCKET_DOOMED), share);
    add_records(w, search(w, slice_str("a\xff"), 0, p, BUCKET_DEFAULT, BUCKET_DEFAULT), share);
    add_records(w, search(w, slice_str("\xff"), 'a', p, third, third), share);
    add_records(w, search(w, slice_of("\0", 1), 0, other, BUCKET_DEFAULT, BUCKET_DEFAULT), share);
    qsort(w->scans->keys, w->n_keys, sizeof(w->scans->keys[0]), in_store_order);
}

/* ---- looking up -------------------------------------------------------------------------- */

struct key scans_key(const struct world *w, uint32_t key)
{
    const struct scans_key *k = &w->scans->keys[key];

    return (struct key){k->bucket, name_of(k), k->sort};
}

int scans_key_index(const struct world *w, const struct key *key)
{
    for (uint32_t i = 0; i < w->n_keys; i++) {
        const struct scans_key *k = &w->scans->keys[i];

        if (k->bucket == key->bucket && slice_equal(k->sort, key->sort) &&
            slice_equal(name_of(k), key->partition))
            return (int)i;
    }
    return -1;
}

uint32_t scans_partition(const struct world *w, uint32_t key)
{
    return w->parts ? parts_partition(w, key) : w->scans->keys[key].partition;
}

bool scans_is_near(const struct world *w, const struct scanner *s, uint32_t key)
{
    const struct scans_key *k = &w->scans->keys[key], *own = &w->scans->keys[s->key];

    if (s->page.range.key.len > 0)
        return k->token == own->token;
    return k->bucket == own->bucket && (bucket_is_own(k->bucket) || k->partition == own->partition);
}

static bool lies_in(struct slice bytes, struct slice low, struct slice high)
{
    return compare_bytes(bytes, low) >= 0 && (high.len == 0 || compare_bytes(bytes, high) < 0);
}

bool scans_wants(const struct world *w, const struct scanner *s, uint32_t key)
{
    const struct scans_key *k = &w->scans->keys[key];
    const struct range *r = &s->page.range;
    uint8_t bytes[ORDER_KEY_BYTES];

    return scans_is_near(w, s, key) && k->name_len >= r->prefix.len &&
           compare_bytes(slice_of(k->name, r->prefix.len), r->prefix) == 0 &&
           lies_in(k->sort, r->from, r->to) &&
           lies_in(name_of(k), s->selection.key_start, s->selection.key_end) &&
           lies_in(order_of(k, bytes), s->selection.low, s->selection.high);
}
