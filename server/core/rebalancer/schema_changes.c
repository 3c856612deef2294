/* schema_changes: the requests that change what a cluster defines, with one function for each
 * operation.
 *
 * All take the same path (rebalancer_orders.c). The request is kept, and tried on a copy of the
 * served ring. If it changes anything, it is applied to the next ring, which is proposed. Both
 * steps are repeated for each newer ring until one shows the result. So a change must recognize a
 * ring that already has it.
 */
#include "server/core/rebalancer/rebalancer_impl.h"

#include "proto/wire/wire_copy.h"
#include "server/core/ring/action_log.h"
#include "server/core/ring/backup_times.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/indexes.h"
#include "server/core/ring/tenant_limits.h"
#include "server/core/schema/index_edit.h"
#include "server/core/schema/partitions.h"

#include <assert.h>
#include <stdio.h>

/* Changes e->ring, whose old arrays are shared and must stay as they are. If it `is_trial`, that
 * ring is thrown away, and the result counts: BUCKETS_TO_CHANGE, 0 if all is as asked, or an error
 * with a sentence in e->why or r->order.why. A trial draws no random number. */
typedef int schema_change(struct rebalancer *r, struct partitions_edit *e, bool is_trial);

/* After a proposal that may have won, the request is tied to the bucket of that proposal: a later
 * bucket of the same name is another one. */
static int change_bucket(struct rebalancer *r, struct partitions_edit *e, bool is_trial)
{
    struct wire_bucket_request *order = (struct wire_bucket_request *)r->order.request.u.bucket;
    int rc;

    if (order->order == BUCKET_NOTE_BULK_WRITE) /* it changes only the history */
        return is_trial ? action_log_judge_bulk(e->ring, slice_str(r->order.by), r->wall_ms) : 0;
    if (backup_times_is_order(order))
        return backup_times_change(e->ring, order, r->wall_ms, e->arena);
    assert(bucket_name_is_valid(order->bucket.name));
    if (is_trial) {
        if (r->order.is_unknown)
            order->bucket.id = r->order.target_id;
        rc = partitions_judge_bucket(e, order);
        return rc == BUCKETS_TO_CHANGE && rebalancer_cutover_lacks_member(r) ? -ERR_REFUSED : rc;
    }
    if (order->order == BUCKET_SET_FEED)
        order->bucket.feed = prng_next(&r->prng) | 1;
    if (order->order >= BUCKET_PAUSE && order->order <= BUCKET_RESUME)
        return rebalancer_cutover_edit(r, e->ring, e->arena);
    return partitions_change_bucket(e, order, &r->order.target_id);
}

/* The request is tied to an index in the same way. */
static int change_index(struct rebalancer *r, struct partitions_edit *e, bool is_trial)
{
    struct wire_index_request order = *r->order.request.u.index;
    const struct bucket_index *held;
    struct bucket b;

    assert(bucket_name_is_valid(order.name));
    if (r->order.is_unknown)
        order.id = r->order.target_id;
    if (is_trial)
        return index_edit_judge(e, &order);
    b = wire_ring_bucket(e->ring, (size_t)buckets_find(e->ring, order.bucket));
    held = indexes_named(&b, order.name);
    r->order.target_id = held ? held->id : 0;
    return index_edit_change(e, &order);
}

static int change_limit(struct rebalancer *r, struct partitions_edit *e, bool is_trial)
{
    const struct wire_limits_request *order = r->order.request.u.limits;

    return is_trial ? tenant_limits_judge(e->ring, order, e->arena, r->order.why)
                    : tenant_limits_change(e->ring, order, e->arena);
}

static int change_healing(struct rebalancer *r, struct partitions_edit *e, bool is_trial)
{
    struct rebalancer_order_held *o = &r->order;

    return self_healing_set(e->ring, o->request.u.heal, o->begun_ms, e->arena, o->why);
}

static int change_fence(struct rebalancer *r, struct partitions_edit *e, bool is_trial)
{
    return fence_edit_change(e, r->order.request.u.fence);
}

static int change_standby(struct rebalancer *r, struct partitions_edit *e, bool is_trial)
{
    return standby_edit_change(e, r->order.request.u.standby);
}

static int change_trash(struct rebalancer *r, struct partitions_edit *e, bool is_trial)
{
    return trash_edit_order(e, r->order.request.u.trash);
}

static schema_change *const changes[OP_TABLE_LINES] = {
    [OP_BUCKET] = change_bucket, [OP_INDEX] = change_index, [OP_LIMITS] = change_limit,
    [OP_HEAL] = change_healing,  [OP_FENCE] = change_fence, [OP_STANDBY] = change_standby,
    [OP_TRASH] = change_trash,
};

/* ---- the common path ----------------------------------------------------------------------- */

int schema_changes_begin(struct rebalancer *r, const struct wire_request *request)
{
    struct rebalancer_order_held *o = &r->order;
    struct deep_copy copier = {0};

    assert(changes[request->op]);
    o->request = *request;
    o->begun_ms = r->wall_ms;
    o->text.len = 0;
    wire_request_copy(&copier, &o->request);
    if (buf_reserve(&o->text, copier.len) < 0)
        return -ERR_NO_MEMORY;
    wire_request_copy(&(struct deep_copy){.at = o->text.data}, &o->request);
    return 0;
}

const struct wire_bucket_request *schema_changes_bucket(const struct rebalancer *r)
{
    const struct rebalancer_order_held *o = &r->order;

    return o->phase != ORDER_NONE && o->order == ORDER_SCHEMA && o->request.op == OP_BUCKET
               ? o->request.u.bucket
               : NULL;
}

int schema_changes_judge(struct rebalancer *r)
{
    struct rebalancer_order_held *o = &r->order;
    struct wire_ring ring = *ring_wire(r->ring);
    struct arena arena;
    struct partitions_edit e = {.ring = &ring, .arena = &arena, .wall_ms = r->wall_ms};
    int rc;

    arena_init(&arena, JOB_ARENA_BUDGET);
    o->why[0] = 0;
    rc = changes[o->request.op](r, &e, true);
    arena_deinit(&arena);
    if (!o->why[0])
        snprintf(o->why, sizeof(o->why), "%s", e.why);
    return rc;
}

/* Routine notes are left out of the history, where they would displace the operators' changes. */
static int record(const struct rebalancer *r, struct job_edit *edit)
{
    const struct rebalancer_order_held *o = &r->order;
    const struct wire_bucket_request *bucket = schema_changes_bucket(r);
    struct slice asked = slice_str(o->asked), by = slice_str(o->by);

    if ((bucket && bucket->order == BUCKET_NOTE_BACKUP) ||
        (o->request.op == OP_STANDBY && o->request.u.standby->order == STANDBY_NOTE))
        return 0;
    if (bucket && bucket->order == BUCKET_NOTE_BULK_WRITE)
        return action_log_add_bulk(&edit->next, asked, by, r->wall_ms, edit->arena);
    return action_log_add_change(&edit->next, asked, by, r->wall_ms, edit->arena);
}

int schema_changes_apply(struct rebalancer *r, struct job_edit *edit)
{
    struct wire_ring next = edit->next;
    struct partitions_edit e = {.ring = &next,
                                .arena = edit->arena,
                                .up = r->up,
                                .wall_ms = r->wall_ms,
                                .by = slice_str(r->order.by)};
    int rc = changes[r->order.request.op](r, &e, false);

    if (rc >= 0)
        rc = job_reopen(edit, &next);
    return rc < 0 ? rc : record(r, edit);
}
