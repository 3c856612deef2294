/* ring_shelf: keeps the last rings, and makes and applies patches between rings. */
#ifndef QUOIT_EDGE_RING_SHELF_H
#define QUOIT_EDGE_RING_SHELF_H

#include "proto/wire/wire.h"

/* Rings kept. A job decides some fifty rings a second; a node that lags by more than the time of a
 * sync gets a whole ring. */
#define RING_SHELF_MAX 8u

/* Packed rings. An unused entry is all zero. */
struct ring_shelf {
    struct shelved_ring {
        uint64_t epoch; /* 0: none */
        uint64_t hash;
        struct buf bytes;
    } rings[RING_SHELF_MAX];
};

/* Copies a decided ring, in the place of the oldest. Without memory the ring is not kept. */
void ring_shelf_put(struct ring_shelf *s, uint64_t epoch, struct slice ring);
/* The newest ring whose epoch is at most until_epoch; NULL: there is none. */
const struct shelved_ring *ring_shelf_find(const struct ring_shelf *s, uint64_t until_epoch);
/* Appends to `out` a patch that turns `from` into `ring`. *ret describes the patch and points into
 * `out`. 0 or -ERR_NO_MEMORY. */
int ring_shelf_diff(const struct shelved_ring *from, struct slice ring, struct buf *out,
                    struct wire_ring_patch *ret);
/* Appends the patched ring, packed. 0; -ERR_NOT_YET: the patch's base is not on the shelf;
 * -ERR_CORRUPT; -ERR_NO_MEMORY. */
int ring_shelf_patch(const struct ring_shelf *s, const struct wire_ring_patch *patch,
                     struct buf *out);
void ring_shelf_deinit(struct ring_shelf *s);

#endif
