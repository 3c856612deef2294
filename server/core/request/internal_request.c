/* internal_request: see internal_request.h. The operation waits in worker.gathered until the step
 * has room for it. */
#include "server/core/request/internal_request.h"
#include "server/core/request/coordinator.h"

int internal_request_begin(struct worker *w, const struct wire_request *req, op_tell_fn *tell,
                           uint64_t cookie, struct op **ret)
{
    struct wire_request own = *req;
    struct op *op = NULL;
    int err;

    own.id = cookie;
    own.is_inside = true;
    err = coordinator_admit(w, &own, 0, &op, NULL);
    if (err)
        return err;
    op->is_inside = true;
    op->tell = tell;
    op_arm(w, op, op->deadline_ms);
    list_append(&w->gathered, &op->sharing);
    if (ret)
        *ret = op;
    return 0;
}
