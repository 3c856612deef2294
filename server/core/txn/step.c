/* step: see step.h. To the rest of the worker a step is a get of a strong key, which ../strong/
 * takes to the leader and may send again. */
#include "server/core/txn/step.h"
#include "server/core/ring/trash.h"

bool step_begin(struct worker *w, const struct wire_lead *step, struct blob *bytes,
                uint64_t deadline_ms, struct op_internal *asker, uint32_t number)
{
    bool lacks_room = step->update.waits && op_only_reserve_is_left(w);
    struct op *op = lacks_room ? NULL : op_new_get(w, number, deadline_ms);
    struct ring_place place;

    if (!op)
        return false;
    place = ring_locate(w->ring, &step->key);
    op->bytes = blob_ref(bytes);
    op->key = step->key;
    op->token = place.token;
    op->partition = place.partition;
    op->strong.asker = ASKER_TXN;
    op->strong.internal = asker;
    op->strong.home = asker ? blob_ref(asker->home) : NULL;
    op->strong.update = step->update;
    op->strong.value = step->value;
    op->strong.attempt = step->attempt;
    if (step->update.kind == UPDATE_LOOK && !step->attempt.id &&
        !(w->has_switch && trash_of_key(w->ring, &step->key)))
        list_append(&w->runnable,
                    &op->strong.link); /* the slots may agree: ../request/txn_quorum_read.h */
    else
        op_to_leader(w, op);
    return true;
}
