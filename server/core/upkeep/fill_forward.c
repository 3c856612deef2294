/* fill_forward: while a bucket's own partition is being moved, the source forwards each write to
 * the target.
 *
 * Such a partition may be a thousand times larger than a shared one. While it is copied, random
 * writes change every part of it, and would do so again during each further pass. So the source
 * forwards each record that it stores, once that is durable, and the target merges it as state.
 *
 * This is best effort and nothing waits for it: a record may be lost, refused or late. It only
 * reduces the difference that the comparison after the seal has to find (fill.h). The target still
 * has nothing that its source lacks, so a record that arrives after that comparison changes
 * nothing.
 */
#include "server/core/record/intent.h"
#include "server/core/record/records.h"
#include "server/core/upkeep/fill.h"
#include "server/core/upkeep/floor.h"

/* ---- the source ---------------------------------------------------------------------------- */

struct blob *fill_keep_put(const struct wire_peer *put)
{
    struct wire_record record = {.key = put->u.put.key, .state = put->u.put.state};
    const struct wire_record *copy;

    return records_copy(&record, 1, NULL, &copy);
}

void fill_forward(struct worker *w, const struct wire_replica *slot, struct blob *kept,
                  struct effects *out)
{
    const struct ring_move *move = ring_move(w->ring, slot->partition);
    struct wire_peer msg = {.type = PEER_PASS, .hlc = w->clock.last, .replica = *slot};
    struct addr to = {.kind = ADDR_NODE};

    if (!move || move->slot != slot->slot || !worker_node_up(w, move->node))
        return;
    to.node = move->node;
    to.worker = ring_owner(w->ring, slot->partition, w->nodes[to.node].n_workers);
    msg.ring_epoch = ring_epoch(w->ring);
    msg.replica.incarnation = move->incarnation;
    msg.u.pass.record = *(const struct wire_record *)(const void *)kept->data;
    worker_send(w, to, &msg, kept, out);
}

/* ---- the target ---------------------------------------------------------------------------- */

static void merge(struct worker *w, uint32_t partition, const struct wire_record *r,
                  struct effects *out)
{
    struct ring_place place = ring_locate(w->ring, &r->key);
    struct floor *floor = floor_of(w, partition);

    if (!floor || place.partition != partition || intent_lacks_home(&r->state, w->ring) ||
        w->fills->n_landing[partition] == FILL_LANDING_MAX)
        return;
    if (r->state.kind == STATE_STRONG)
        fill_take_promise(w, partition, promise_of(&r->state));
    w->fills->n_landing[partition]++;
    worker_emit(out, EFFECT_STORE)->u.store =
        (struct store_op){.type = STORE_OP_MERGE,
                          .cookie = id_make(OWNER_FILL, FILL_COOKIE_PASSED | partition),
                          .token = place.token,
                          .key = r->key,
                          .state = r->state,
                          .floor = &floor->opened.hlc};
}

void fill_recv_pass(struct worker *w, struct addr from, const struct wire_peer *msg,
                    struct effects *out)
{
    uint32_t partition = msg->replica.partition;
    struct addr owner = {.kind = ADDR_WORKER, .node = w->node};

    if (!w->ring || w->stopping || partition >= ring_wire(w->ring)->n_partitions ||
        !ring_row(w->ring, partition))
        return;
    owner.worker = ring_owner(w->ring, partition, w->n_workers);
    if (owner.worker != w->index && from.kind == ADDR_LINK)
        worker_send(w, owner, msg, NULL, out);
    else if (fill_takes_passed(w, partition, msg->replica.incarnation))
        merge(w, partition, &msg->u.pass.record, out);
}
