/* census: see census.h. */
#include "client/command/simulate/census.h"

#include <stdlib.h>

#include "client/command/import/repeats.h"
#include "proto/err.h"

int census_init(struct census *c, uint32_t n_max)
{
    *c = (struct census){.entries = malloc(n_max * sizeof(*c->entries)),
                         .n_max = n_max,
                         .cells = calloc(2 * (size_t)n_max, sizeof(*c->cells)),
                         .names = malloc((size_t)n_max * CENSUS_NAME_BYTES)};
    prng_init(&c->prng, n_max);
    return c->entries && c->cells && c->names ? 0 : -ERR_NO_MEMORY;
}

void census_deinit(struct census *c)
{
    free(c->entries);
    free(c->cells);
    free(c->names);
}

/* The cell of the name, or the free one that it would get. */
static uint32_t *cell_of(const struct census *c, struct slice name, uint32_t hash)
{
    for (uint32_t at = hash;; at++) {
        uint32_t *cell = &c->cells[at & (2 * c->n_max - 1)];

        if (!*cell ||
            (c->entries[*cell - 1].hash == hash && slice_equal(c->entries[*cell - 1].name, name)))
            return cell;
    }
}

/* The name may lie in c->names already, behind those that are kept. */
static struct census_entry *append(struct census *c, struct census_entry e, uint32_t *cell)
{
    e.name.data = memmove(c->names + c->names_len, e.name.data, e.name.len);
    c->names_len += e.name.len;
    c->entries[c->n] = e;
    *cell = ++c->n;
    return &c->entries[c->n - 1];
}

/* Keeps half of the entries at most, on average: a quarter for their bytes, and a quarter for their
 * requests. */
static void thin(struct census *c)
{
    double n_bytes = 0, n_requests = 0;
    uint32_t n = c->n;

    for (uint32_t i = 0; i < n; i++) {
        n_bytes += c->entries[i].n_bytes;
        n_requests += census_requests(&c->entries[i]);
    }
    memset(c->cells, 0, 2 * (size_t)c->n_max * sizeof(*c->cells));
    c->names_len = c->n = 0;
    c->is_thinned = true;
    for (uint32_t i = 0; i < n; i++) {
        struct census_entry e = c->entries[i];
        double chance = ((n_bytes > 0 ? e.n_bytes / n_bytes : 0) +
                         (n_requests > 0 ? census_requests(&e) / n_requests : 0)) *
                        n / 4;

        if (chance < 1) {
            if ((double)(prng_next(&c->prng) >> 11) * 0x1p-53 >= chance)
                continue;
            e.n_bytes /= chance;
            e.n_reads /= chance;
            e.n_writes /= chance;
        }
        append(c, e, cell_of(c, e.name, e.hash));
    }
}

struct census_entry *census_take(struct census *c, struct slice name)
{
    uint32_t hash = (uint32_t)repeats_hash(&(struct line_record){.key = name});
    uint32_t *cell = cell_of(c, name, hash);

    if (*cell)
        return &c->entries[*cell - 1];
    while (c->n == c->n_max || c->names_len + name.len > (size_t)c->n_max * CENSUS_NAME_BYTES) {
        thin(c);
        cell = cell_of(c, name, hash);
    }
    return append(c, (struct census_entry){.name = name, .hash = hash}, cell);
}
