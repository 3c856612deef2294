/* frame_budget: memory budgets for the large frames that clients have started to send. See
 * frame_budget.c. */
#ifndef QUOIT_EDGE_FRAME_BUDGET_H
#define QUOIT_EDGE_FRAME_BUDGET_H

#include "server/base/list.h"
#include <stdbool.h>
#include <stddef.h>

#define FRAME_BUDGETS 3u

struct frame_budget {
    size_t frame_bytes_max; /* largest frame that this room takes */
    size_t bytes_max;
    size_t bytes;        /* sum of the announced lengths of its frames */
    struct list waiting; /* connections whose frame did not fit, oldest first */
};

/* Bytes of all rooms together, unless memory is short. */
#define FRAME_BUDGETS_BYTES (96u << 20)

/* percent: share of FRAME_BUDGETS_BYTES; at least 25, so that two frames of each size fit. */
void frame_budgets_init(struct frame_budget *rooms, unsigned percent);
/* The room for a frame of this length, which is at most LIMIT_FRAME_BYTES. */
struct frame_budget *frame_budget_of(struct frame_budget *rooms, size_t frame_len);
bool frame_budget_fits(const struct frame_budget *room, size_t frame_len);

#endif
