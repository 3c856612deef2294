/* barrier_driver: see barrier_driver.h. */
#include "client/library/barrier_driver.h"

#include <stdlib.h>

int barrier_driver_init(struct barrier_driver *d, const struct wire_ring *ring)
{
    d->workers = calloc(ring->n_members, sizeof(*d->workers));
    if (!d->workers)
        return -ERR_NO_MEMORY;
    for (; d->n_workers < ring->n_members; d->n_workers++)
        d->workers[d->n_workers].node = ring->members[d->n_workers].id;
    barrier_driver_begin(d, BARRIER_LOOK);
    return 0;
}

void barrier_driver_deinit(struct barrier_driver *d)
{
    free(d->workers);
    buf_deinit(&d->nodes);
}

int barrier_driver_open(struct barrier_driver *d)
{
    const struct barrier_worker *end = d->workers + d->n_workers;
    struct barrier_worker *all;
    size_t n = 0;

    for (const struct barrier_worker *m = d->workers; m < end; m++) {
        n += m->n_workers;
        if (m->n_workers > 0 && buf_append(&d->nodes, &m->node, WIRE_ID_BYTES) < 0)
            return -ERR_NO_MEMORY;
    }
    all = n > 0 ? calloc(n, sizeof(*all)) : NULL;
    if (!all)
        return n > 0 ? -ERR_NO_MEMORY : -ERR_NO_QUORUM;
    d->n_workers = 0;
    for (const struct barrier_worker *m = d->workers; m < end; m++) {
        for (uint32_t i = 0; i < m->n_workers; i++) {
            all[d->n_workers] = *m;
            all[d->n_workers++].index = i;
        }
    }
    free(d->workers);
    d->workers = all;
    barrier_driver_begin(d, BARRIER_OPEN);
    return 0;
}

void barrier_driver_begin(struct barrier_driver *d, enum wire_barrier_step step)
{
    d->step = step;
    for (size_t i = 0; i < d->n_workers; i++) {
        d->workers[i].end = 0;
        d->workers[i].is_due = true;
    }
}

struct barrier_worker *barrier_driver_ask(struct barrier_driver *d,
                                          struct wire_barrier_request *ret)
{
    for (size_t i = 0; i < d->n_workers; i++) {
        struct barrier_worker *worker = &d->workers[d->turn++ % d->n_workers];

        if (!worker->is_due)
            continue;
        worker->is_due = false;
        *ret = (struct wire_barrier_request){.step = d->step,
                                             .id = d->id,
                                             .node = worker->node,
                                             .worker = worker->index,
                                             .position = worker->position};
        if (d->step == BARRIER_OPEN) {
            ret->buckets = d->buckets;
            ret->n_buckets = d->n_buckets;
            ret->nodes = buf_slice(&d->nodes);
        }
        return worker;
    }
    return NULL;
}

int barrier_driver_answer(const struct barrier_driver *d, struct barrier_worker *worker,
                          const struct wire_barrier_result *result)
{
    if (d->step != BARRIER_LOOK && result->n_workers != worker->n_workers)
        return -ERR_TOO_OLD;
    worker->n_workers = result->n_workers;
    worker->position = result->position;
    worker->end = worker->end ? worker->end : result->end;
    worker->is_due = worker->position < worker->end;
    return 0;
}
