/* index: see index.h. It passes each call on to the parts of this room. */
#include "server/core/index/index.h"

#include "server/core/index/feeder.h"

void index_recv_ring(struct worker *w)
{
    feeders_review(w);
}

void index_stir(struct worker *w)
{
    if (w->ring)
        feeders_review(w);
}

uint64_t index_deadline_ms(const struct worker *w)
{
    return feeders_deadline_ms(w);
}

void index_go_on(struct worker *w, struct effects *out)
{
    feeders_go_on(w, out);
}

void index_deinit(struct worker *w)
{
    feeders_deinit(w);
}
