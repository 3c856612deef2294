/* slow_log: see slow_log.h. */
#include "server/edge/control/admin/slow_log.h"

#include "server/edge/control/cluster/cluster.h"

int slow_look(struct cluster *c, const struct wire_activity_request *req, struct arena *arena,
              struct wire_activity_result *ret)
{
    ((struct wire_node_activity *)ret->nodes)->slow_ms = c->node->config.slow_ms;
    if (!(req->parts & ACTIVITY_SLOW))
        return 0;
    return slow_history_read(&c->node->slow, req->bucket,
                             req->limit ? req->limit : SLOW_HISTORY_MAX, arena, &ret->slow,
                             &ret->n_slow);
}
