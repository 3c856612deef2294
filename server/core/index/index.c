/* index: see index.h. It passes each call on to the parts of this room. */
#include "server/core/index/index.h"

void index_recv_ring(struct worker *w)
{
    (void)w;
}

void index_stir(struct worker *w)
{
    (void)w;
}

uint64_t index_deadline_ms(const struct worker *w)
{
    (void)w;
    return UINT64_MAX;
}

void index_go_on(struct worker *w, struct effects *out)
{
    (void)w;
    (void)out;
}

void index_deinit(struct worker *w)
{
    (void)w;
}
