/* census_taker: runs a worker's count of quota usage (core/limits/census.h) in the background when
 * the control thread asks for one, in the same time slices as stock.h. It reads nothing if nothing
 * has changed or expired. */
#ifndef QUOIT_EDGE_CENSUS_TAKER_H
#define QUOIT_EDGE_CENSUS_TAKER_H

#include "server/edge/loop/mailbox.h"
#include <uv.h>

struct worker_loop;

struct census_taker {
    struct census *census; /* under way; or NULL */
    struct letter *letter; /* that has asked for it */
    uint64_t signature;    /* of map and store when the last one began */
    uint64_t next_end_ms;  /* as it has found */
    uv_timer_t timer;
};

/* Call census_taker_start once the loop exists. */
void census_taker_start(struct worker_loop *wl);
void census_taker_deinit(struct census_taker *t);
/* Takes a LETTER_CENSUS, and sends it back to control with the figures. */
void census_taker_begin(struct worker_loop *wl, struct letter *letter);

#endif
