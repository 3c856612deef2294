/* cluster_workers: posts cluster events to the worker threads, and checks whether the workers can
 * reach a node. See cluster.h. */
#include "server/edge/control/cluster/cluster.h"
#include "server/edge/worker/worker_loop.h"

bool cluster_feed(struct cluster *c, uint32_t worker, const struct event *event, struct blob *owner)
{
    struct letter *letter = letter_new(LETTER_EVENT, c->loop->index);

    if (!letter) {
        blob_unref(owner);
        return false;
    }
    letter->u.event.event = *event;
    letter->u.event.owner = owner;
    loop_post_one(&c->node->workers[worker]->loop, letter);
    return true;
}

bool cluster_feed_all(struct cluster *c, const struct event *event)
{
    for (uint32_t i = 0; i < c->node->n_workers; i++)
        if (!cluster_feed(c, i, event, NULL))
            return false;
    return true;
}

void cluster_nudge(struct cluster *c, uint32_t node)
{
    for (uint32_t i = 0; i < c->node->n_workers; i++) {
        struct letter *letter = letter_new(LETTER_DIAL, c->loop->index);
        if (!letter)
            return; /* the workers dial by themselves, a little later */
        letter->u.dial.node = node;
        loop_post_one(&c->node->workers[i]->loop, letter);
    }
}

/* One worker without a link is enough: every worker has requests for that node. */
bool cluster_reaches(const struct cluster *c, uint32_t node)
{
    uint64_t now_ms = loop_now_ms(c->loop);

    for (uint32_t i = 0; i < c->node->n_workers && node < DIRECTORY_NODES_MAX; i++) {
        uint64_t since_ms = meter_get(&c->node->workers[i]->peers.missed_ms[node]);

        if (since_ms && now_ms > since_ms + CONTROL_MISSED_MS)
            return false;
    }
    return true;
}
