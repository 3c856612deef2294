/* split_handoff: see split_handoff.h. */
#include "server/core/upkeep/split_handoff.h"

#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"
#include "server/core/upkeep/purge.h"

static uint64_t band_bit(const struct worker *w, uint32_t partition)
{
    const struct wire_row *row =
        partition < ring_wire(w->ring)->n_partitions ? ring_row(w->ring, partition) : NULL;

    return row ? (uint64_t)1 << row->band : 0;
}

uint64_t split_handoff_ended_bit(const struct worker *w, uint32_t partition, uint64_t incarnation)
{
    const struct floor *f = floor_of(w, partition);

    return f && f->incarnation == incarnation ? 0 : floor_row_bands(w, partition);
}

/* ---- rings --------------------------------------------------------------------------------- */

/* Of our slot in the held ring, or of the one that we filled; 0: neither. */
static uint64_t held_incarnation(const struct worker *w, const struct ring *held,
                                 uint32_t partition)
{
    if (!held || partition >= ring_wire(held)->n_partitions ||
        ring_owner(held, partition, w->n_workers) != w->index)
        return 0;
    return ring_home(held, partition, w->node).incarnation;
}

void split_handoff_recv_ring(struct worker *w, const struct ring *held)
{
    uint32_t first = wire_ring_n_shared(ring_wire(w->ring)), n = ring_wire(w->ring)->n_partitions;
    uint64_t ended = 0, behind = 0; /* bands */

    for (uint32_t p = first; p < n; p++) {
        uint64_t before = held_incarnation(w, held, p);
        uint64_t bit = before ? split_handoff_ended_bit(w, p, before) : 0;

        if (!bit)
            continue;
        ended |= bit;
        behind |= antientropy_slot_ended(w, p) ? bit : 0;
        heal_slot_ended(w, p);
    }
    for (uint32_t p = first; p < n; p++) {
        const struct floor *f = floor_of(w, p);

        if (f && f->handoff != SPLIT_HANDOFF_OVER && f->incarnation != held_incarnation(w, held, p))
            antientropy_slot_born(w, p, (behind & band_bit(w, p)) != 0);
    }
    w->floors->bands_landing |= ended;
    if (ended)
        purge_room_changed(w); /* a row that is used again may lie on a full node */
}

/* ---- the wait ------------------------------------------------------------------------------ */

bool split_handoff_is_landing(struct worker *w, uint32_t partition)
{
    uint64_t *bands = &w->floors->bands_landing, bit = band_bit(w, partition);

    if (*bands & bit)
        *bands &= replica_bands_landing(w) | antientropy_bands_landing(w) | heal_bands_landing(w) |
                  fill_bands_landing(w);
    return (*bands & bit) != 0;
}

static void look_again(struct worker *w)
{
    if (w->floors->look_ms > w->now_ms + SPLIT_HANDOFF_AGAIN_MS)
        w->floors->look_ms = w->now_ms + SPLIT_HANDOFF_AGAIN_MS;
}

static void end_if_landed(struct worker *w, uint32_t partition, struct floor *f)
{
    if (split_handoff_is_landing(w, partition)) {
        look_again(w);
        return;
    }
    f->handoff = SPLIT_HANDOFF_OVER;
    w->floors->n_due--;
}

void split_handoff_go_on(struct worker *w, uint32_t partition, uint64_t cookie, struct effects *out)
{
    struct floor *f = floor_of(w, partition);

    assert(f);
    if (f->handoff == SPLIT_HANDOFF_LANDING)
        end_if_landed(w, partition, f);
    else if (f->handoff == SPLIT_HANDOFF_TO_NOTE && floor_note(w, partition, cookie, out))
        f->handoff = SPLIT_HANDOFF_NOTING;
    else if (f->handoff == SPLIT_HANDOFF_TO_NOTE)
        look_again(w);
}

void split_handoff_recv_noted(struct worker *w, uint32_t partition, int error)
{
    struct floor *f = floor_of(w, partition);

    assert(f);
    if (error && error != -ERR_NO_SPACE) {
        f->handoff = SPLIT_HANDOFF_TO_NOTE;
        look_again(w);
        return;
    }
    f->noted = !error;
    f->handoff = SPLIT_HANDOFF_LANDING;
    end_if_landed(w, partition, f);
}
