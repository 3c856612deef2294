/* recent_writes: see recent_writes.h. A hash may be in any cell of one set. Doubling the table
 * divides each set in two, so all entries find room again. */
#include "client/library/session/recent_writes.h"

#include <stdlib.h>

#include "client/library/session/hot_keys.h"
#include "proto/base/number.h"

#define SET_CELLS 8u
#define CELLS_MAX (1u << 17) /* 3 MiB: room for about 200,000 writes a second */

void recent_writes_deinit(struct recent_writes *w)
{
    free(w->cells);
    *w = (struct recent_writes){0};
}

/* The hash's cell, else a free one of its set, else NULL. */
static struct recent_write *cell_of(const struct recent_writes *w, uint64_t hash, uint64_t now_ms)
{
    struct recent_write *set, *expired = NULL;

    if (!w->cells)
        return NULL;
    set = &w->cells[mix_u64(hash) & (w->n_cells - SET_CELLS)];
    for (struct recent_write *cell = set; cell < set + SET_CELLS; cell++) {
        if (cell->until_ms <= now_ms)
            expired = cell;
        else if (cell->hash == hash)
            return cell;
    }
    return expired;
}

static bool grow(struct recent_writes *w, uint64_t now_ms)
{
    struct recent_writes grown = {.n_cells = max_u32(2 * w->n_cells, SET_CELLS)};

    if (grown.n_cells > CELLS_MAX || !(grown.cells = calloc(grown.n_cells, sizeof(*grown.cells))))
        return false;
    for (uint32_t i = 0; w->cells && i < w->n_cells; i++) {
        struct recent_write *cell = cell_of(&grown, w->cells[i].hash, now_ms);

        if (cell && now_ms < w->cells[i].until_ms)
            *cell = w->cells[i];
    }
    free(w->cells);
    *w = grown;
    return true;
}

void recent_writes_note(struct recent_writes *w, uint64_t hash, uint32_t target, uint64_t now_ms)
{
    struct recent_write *cell;

    while (!(cell = cell_of(w, hash, now_ms))) {
        if (!grow(w, now_ms))
            return;
    }
    *cell = (struct recent_write){hash, now_ms + HOT_KEYS_WRITTEN_MS, target};
}

uint32_t recent_writes_find(const struct recent_writes *w, uint64_t hash, uint64_t now_ms)
{
    const struct recent_write *cell = cell_of(w, hash, now_ms);

    return cell && now_ms < cell->until_ms ? cell->target : UINT32_MAX;
}
