/* hot: see hot.h. Only the key that holds a cell has its writes noted. So a key that takes a cell
 * counts as written at that moment. */
#include "client/library/session/hot.h"

bool hot_note_read(struct hot *h, uint64_t token, uint64_t now_ms)
{
    struct hot_cell *cell = &h->cells[heat_cell(token)];

    if (cell->heat.lead == 0)
        cell->written_ms = now_ms;
    return heat_add(&cell->heat, token);
}

void hot_note_write(struct hot *h, uint64_t token, uint64_t now_ms)
{
    struct hot_cell *cell = &h->cells[heat_cell(token)];

    if (cell->heat.token == token)
        cell->written_ms = now_ms;
}

bool hot_is_written(const struct hot *h, uint64_t token, uint64_t now_ms)
{
    return now_ms < h->cells[heat_cell(token)].written_ms + HOT_WRITTEN_MS;
}

uint32_t hot_turn(struct hot *h, uint64_t token, uint64_t seed, uint32_t n_owners)
{
    return (uint32_t)((seed + h->cells[heat_cell(token)].n_gets++ / HOT_TURN_GETS) % n_owners);
}
