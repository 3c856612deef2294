/* address_cache: a hash table whose buckets are cache lines, so that a lookup waits for memory
 * once.
 *
 *   hash   | tag, 16 bits | ...                  | number of the line |
 *   line   | edition | way | way | way | way | way | way | way |
 *   way    | tag, 16 bits | address, 48 bits |           0: free
 *
 * A line of another edition counts as empty, and is cleared when it is next written. So a new
 * edition costs nothing, however large the index is.
 *
 * Growing forgets all addresses, because their hashes are not kept. So the index grows in large
 * steps, chosen so that the last one reaches the final size from a 32nd of it.
 */
#include "storage/lmdb/address_cache.h"

#include <sys/mman.h>

#define WAYS 7u
#define ADDRESS_BITS 48u
#define ADDRESS_MASK ((UINT64_C(1) << ADDRESS_BITS) - 1)
/* Addresses per line, on average, at which the index is full: 2 in 100 then find no free way. */
#define LINE_LOAD 4u
#define GROWTH 32u
#define LINES_MIN 64u /* a page */
/* Neighbours are added once searches have found this part of all records. Those searches took
 * about as long as it takes to add all the rest. */
#define NEIGHBOURS_FROM_PART 32u

struct address_cache_line {
    uint64_t edition;
    uint64_t way[WAYS];
};

size_t address_cache_bytes(const struct address_cache *x)
{
    return x->n_lines * sizeof(*x->lines);
}

void address_cache_deinit(struct address_cache *x)
{
    if (x->lines)
        munmap(x->lines, address_cache_bytes(x));
    x->lines = NULL;
    x->n_lines = x->n_added = x->n_neighbours = 0;
}

void address_cache_turn(struct address_cache *x, uint64_t edition)
{
    if (edition != x->edition)
        x->n_added = x->n_neighbours = 0;
    x->edition = edition;
}

const void *address_cache_find(const struct address_cache *x, uint64_t hash)
{
    const struct address_cache_line *line;

    if (x->n_lines == 0)
        return NULL;
    line = &x->lines[hash & (x->n_lines - 1)];
    if (line->edition != x->edition)
        return NULL;
    for (unsigned i = 0; i < WAYS; i++)
        if ((line->way[i] ^ hash) <= ADDRESS_MASK)
            return (const void *)(uintptr_t)(line->way[i] & ADDRESS_MASK);
    return NULL;
}

/* The next size in lines; not above the present one if the index has its final size. */
static size_t lines_next(const struct address_cache *x, uint64_t n_records)
{
    size_t most = x->bytes_max / sizeof(*x->lines), n = LINES_MIN;

    if (most < n)
        return 0;
    while (n * LINE_LOAD < n_records && n * 2 <= most)
        n *= 2;
    while (n / GROWTH > x->n_lines && n / GROWTH >= LINES_MIN)
        n /= GROWTH;
    return n;
}

/* The memory comes from mmap, which clears it page by page as it is used. With malloc the thread
 * would stand still while all of it is cleared. */
static void grow(struct address_cache *x, uint64_t n_records)
{
    size_t n = lines_next(x, n_records), bytes = n * sizeof(*x->lines);
    void *lines;

    x->n_added = 0;
    if (n <= x->n_lines)
        return;
    lines = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (lines == MAP_FAILED)
        return;
    address_cache_deinit(x);
    x->lines = lines;
    x->n_lines = n;
}

static void put(struct address_cache *x, uint64_t hash, const void *at)
{
    struct address_cache_line *line = &x->lines[hash & (x->n_lines - 1)];
    unsigned i = 0;

    if ((uint64_t)(uintptr_t)at > ADDRESS_MASK)
        return;
    if (line->edition != x->edition)
        *line = (struct address_cache_line){.edition = x->edition};
    while (i < WAYS && line->way[i] && (line->way[i] ^ hash) > ADDRESS_MASK)
        i++;
    line->way[i < WAYS ? i : x->n_added % WAYS] = (hash & ~ADDRESS_MASK) | (uintptr_t)at;
}

void address_cache_add(struct address_cache *x, uint64_t hash, const void *at, uint64_t n_records)
{
    if (x->n_added >= x->n_lines * LINE_LOAD)
        grow(x, n_records);
    if (x->n_lines == 0)
        return;
    put(x, hash, at);
    x->n_added++;
}

bool address_cache_wants_neighbours(const struct address_cache *x, uint64_t n_records)
{
    return x->n_lines * LINE_LOAD >= n_records && x->n_neighbours < n_records &&
           x->n_added > n_records / NEIGHBOURS_FROM_PART;
}

void address_cache_add_neighbours(struct address_cache *x, const uint64_t *hashes,
                                  const void *const *at, size_t n)
{
    for (size_t i = 0; i < n; i++)
        __builtin_prefetch(&x->lines[hashes[i] & (x->n_lines - 1)], 1);
    for (size_t i = 0; i < n; i++)
        put(x, hashes[i], at[i]);
    x->n_neighbours += n;
}
