/* rate_leader: see rate_leader.h. */
#include "server/core/limits/rate_leader.h"

uint32_t rate_leader_choose(struct rate_leader *k, uint64_t now_ms, const uint32_t *up, size_t n_up)
{
    uint32_t node = 0;
    size_t i = 0;

    if (k->node && k->asked_ms && now_ms >= k->asked_ms + RATE_LEADER_SILENT_MS)
        k->shunned_ms[k->node] = now_ms + RATE_LEADER_SHUNNED_MS;
    while (i < n_up && now_ms < k->shunned_ms[up[i]])
        i++;
    if (i < n_up)
        node = up[i];
    if (node != k->node || !k->asked_ms)
        k->asked_ms = now_ms;
    k->node = node;
    return node;
}

void rate_leader_heard(struct rate_leader *k, uint32_t node)
{
    k->shunned_ms[node] = 0;
    if (node == k->node)
        k->asked_ms = 0;
}
