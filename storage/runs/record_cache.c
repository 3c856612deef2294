/* record_cache: see record_cache.h.
 *
 *      | newest ... |  free  | oldest ...  old quarter | ...             |
 *                   ^ front  ^ freed_to
 *
 * A value is lent without a copy. That is safe because it lies outside the old quarter, or nothing
 * more can be added, and at most an eighth of the ring is added until it is released.
 */
#include "storage/runs/record_cache.h"

#include <sys/mman.h>

#include "storage/key_filter.h"
#include "storage/record.h"

#define PAGE_BYTES 4096u
#define ALIGN_BYTES 8u
#define OLD_PART 4u
#define ADDED_PART 8u
/* The index is sized for copies of this length, and takes up to this part of the ring's bytes. */
#define TYPICAL_BYTES 256u
#define INDEX_PART 8u
#define CACHE_LINE_BYTES 64u
#define PREFETCH_BYTES (4 * CACHE_LINE_BYTES)

struct copy {
    uint64_t commit;
    uint32_t record_len;
    uint32_t key_len; /* 0: dropped */
    uint8_t bytes[];  /* key, then record */
};

/* ---- changes ------------------------------------------------------------------------------- */

static void raise_to(_Atomic uint64_t *number, uint64_t least)
{
    uint64_t old = atomic_load(number);

    while (old < least && !atomic_compare_exchange_weak(number, &old, least))
        continue;
}

void record_changes_note(struct record_changes *changes, struct slice store_key, uint64_t commit)
{
    raise_to(&changes->of_key[store_key_hash(store_key) % RECORD_CHANGES_SLOTS], commit);
    raise_to(&changes->last, commit);
}

void record_changes_note_all(struct record_changes *changes, uint64_t commit)
{
    raise_to(&changes->all, commit);
    raise_to(&changes->last, commit);
}

static bool has_changed(const struct record_changes *changes, uint64_t hash, uint64_t commit)
{
    return atomic_load(&changes->last) > commit &&
           (atomic_load(&changes->all) > commit ||
            atomic_load(&changes->of_key[hash % RECORD_CHANGES_SLOTS]) > commit);
}

/* ---- the ring ------------------------------------------------------------------------------ */

void record_cache_deinit(struct record_cache *c)
{
    if (c->ring)
        munmap(c->ring, c->bytes);
    address_cache_deinit(&c->index);
    address_cache_freed_deinit(&c->freed);
    c->ring = NULL;
}

static bool make_ring(struct record_cache *c)
{
    void *ring;

    c->bytes -= c->bytes % PAGE_BYTES;
    if (c->bytes < RECORD_CACHE_BYTES_MIN ||
        !address_cache_freed_init(&c->freed, c->bytes / INDEX_PART))
        return false;
    ring = mmap(NULL, c->bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE,
                -1, 0);
    if (ring == MAP_FAILED) {
        address_cache_freed_deinit(&c->freed);
        return false;
    }
    c->ring = ring;
    c->index = (struct address_cache){.bytes_max = c->bytes / INDEX_PART, .freed = &c->freed};
    return true;
}

/* Room for a copy at the front, or NULL. */
static struct copy *take(struct record_cache *c, size_t len)
{
    struct copy *copy;

    len = (sizeof(*copy) + len + ALIGN_BYTES - 1) / ALIGN_BYTES * ALIGN_BYTES;
    if (c->added_bytes >= c->bytes / ADDED_PART)
        return NULL;
    if (c->front + len > c->bytes)
        c->front = c->freed_to = 0;
    for (; c->freed_to < c->front + len; c->freed_to += PAGE_BYTES)
        address_cache_freed_note(&c->freed, (uintptr_t)c->ring + c->freed_to, PAGE_BYTES,
                                 ++c->index.commit);
    copy = (struct copy *)(void *)(c->ring + c->front);
    c->front += len;
    c->added_bytes += len;
    return copy;
}

static void index_copy(struct record_cache *c, uint64_t hash, const struct copy *copy)
{
    (void)address_cache_add(&c->index, hash, copy, c->bytes / TYPICAL_BYTES);
}

static bool lend(const struct copy *copy, struct state *ret)
{
    struct slice record = slice_of(copy->bytes + copy->key_len, copy->record_len);

    if (!record_peek(record, ret))
        return false;
    ret->value = slice_from(record, record_header_bytes(ret));
    return true;
}

static struct copy *find(const struct record_cache *c, struct slice store_key, uint64_t hash)
{
    struct copy *copy = (struct copy *)(uintptr_t)address_cache_find(&c->index, hash);

    return copy && slice_equal(slice_of(copy->bytes, copy->key_len), store_key) ? copy : NULL;
}

static bool is_old(const struct record_cache *c, const struct copy *copy)
{
    size_t at = (size_t)((const uint8_t *)copy - c->ring);

    return (at >= c->front ? at : at + c->bytes) - c->front < c->bytes / OLD_PART;
}

bool record_cache_get(struct record_cache *c, struct slice store_key, uint64_t hash,
                      struct state *ret)
{
    struct copy *copy = find(c, store_key, hash), *fresh;
    size_t len;

    if (!copy || has_changed(c->changes, hash, copy->commit))
        return false;
    len = copy->key_len + (size_t)copy->record_len;
    fresh = is_old(c, copy) ? take(c, len) : NULL;
    if (fresh) {
        memmove(fresh, copy, sizeof(*copy) + len);
        index_copy(c, hash, fresh);
    }
    return lend(fresh ? fresh : copy, ret);
}

bool record_cache_add(struct record_cache *c, struct slice store_key, struct slice record,
                      uint64_t commit, struct state *ret)
{
    struct copy *copy = c->ring || make_ring(c) ? take(c, store_key.len + record.len) : NULL;

    if (!copy)
        return false;
    *copy = (struct copy){commit, (uint32_t)record.len, (uint32_t)store_key.len};
    slice_put(slice_put(copy->bytes, store_key), record);
    index_copy(c, store_key_hash(store_key), copy);
    return lend(copy, ret);
}

void record_cache_drop(struct record_cache *c, struct slice store_key)
{
    struct copy *copy = find(c, store_key, store_key_hash(store_key));

    if (copy)
        copy->key_len = 0;
}

void record_cache_prefetch(const struct record_cache *c, const uint64_t *hashes, size_t n)
{
    for (size_t i = 0; i < n; i++)
        address_cache_prefetch(&c->index, hashes[i]);
    for (size_t i = 0; i < n; i++) {
        const uint8_t *copy = address_cache_find(&c->index, hashes[i]);

        for (size_t at = CACHE_LINE_BYTES; copy && at < PREFETCH_BYTES; at += CACHE_LINE_BYTES)
            __builtin_prefetch(copy + at);
    }
}
