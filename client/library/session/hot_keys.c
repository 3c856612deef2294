/* hot_keys: see hot_keys.h. Writes are tracked only for the key that occupies a cell, so a key
 * counts as just written when it takes over a cell. */
#include "client/library/session/hot_keys.h"

bool hot_keys_note_read(struct hot_keys *h, uint64_t token, uint64_t now_ms)
{
    struct hot_keys_cell *cell = &h->cells[hot_detector_cell(token)];

    if (cell->heat.lead == 0)
        cell->written_ms = now_ms;
    return hot_detector_add(&cell->heat, token);
}

void hot_keys_note_write(struct hot_keys *h, uint64_t token, uint64_t now_ms)
{
    struct hot_keys_cell *cell = &h->cells[hot_detector_cell(token)];

    if (cell->heat.token == token)
        cell->written_ms = now_ms;
}

bool hot_keys_is_written(const struct hot_keys *h, uint64_t token, uint64_t now_ms)
{
    return now_ms < h->cells[hot_detector_cell(token)].written_ms + HOT_KEYS_WRITTEN_MS;
}

uint32_t hot_keys_turn(struct hot_keys *h, uint64_t token, uint64_t seed, uint32_t n_owners)
{
    return (uint32_t)((seed + h->cells[hot_detector_cell(token)].n_gets++ / HOT_KEYS_TURN_GETS) %
                      n_owners);
}
