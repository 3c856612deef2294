/* backoff: when to retry. The pause doubles from `min_ms` to `max_ms`, with a jitter of +-50 %, so
 * that all who lost a node do not dial it again at the same moment. */
#ifndef QUOIT_EDGE_BACKOFF_H
#define QUOIT_EDGE_BACKOFF_H

#include "proto/base/backoff.h"
#include "server/base/prng.h"

struct backoff {
    uint64_t retry_ms; /* earliest time of the next attempt; 0: at once */
    uint32_t ms;       /* the next pause; 0: min_ms */
};

/* Records a failed attempt and sets retry_ms. */
static inline void backoff_failed(struct backoff *b, uint64_t now_ms, struct prng *prng,
                                  uint32_t min_ms, uint32_t max_ms)
{
    uint32_t pause = b->ms ? b->ms : min_ms;

    b->retry_ms = now_ms + pause / 2 + prng_below(prng, pause);
    b->ms = backoff_ms(pause, max_ms, 1);
}

#endif
