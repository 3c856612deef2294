/* wire_admin: requests and results of plans and jobs.
 *
 * Requests come from clients, so they get a specific error where that helps (an unknown kind of
 * change: UNSUPPORTED). Results are read by clients and are valid or BAD_REQUEST. Texts must be
 * printable, because they go to a terminal; indices of shares must be in range.
 */
#include "proto/wire_pb.h"

#include <stdlib.h>

void pb_free_admin(struct pb_admin *parts)
{
    free(parts->block);
    free(parts->jobs);
}

/* ---- requests ------------------------------------------------------------------------------ */

int pb_write_plan_request(const struct wire_plan_request *from, struct pb_admin *parts)
{
    size_t n = from->n_changes;
    Quoit__Change *changes = calloc(n + 1, sizeof(*changes) + sizeof(Quoit__Change *));
    Quoit__PlanRequest *ret = &parts->body.plan_request;

    if (!changes)
        return -ERR_NO_MEMORY;
    parts->block = changes;
    Quoit__Change **pointers = (Quoit__Change **)(changes + n);
    for (size_t i = 0; i < n; i++) {
        quoit__change__init(&changes[i]);
        changes[i].kind = (Quoit__ChangeKind)from->changes[i].kind;
        changes[i].node = pb_bytes(from->changes[i].node);
        changes[i].by = pb_bytes(from->changes[i].by);
        changes[i].weight = from->changes[i].weight;
        pointers[i] = &changes[i];
    }
    quoit__plan_request__init(ret);
    ret->n_changes = n;
    ret->changes = pointers;
    ret->commit_epoch = from->commit_epoch;
    ret->by = pb_bytes(from->by);
    return 0;
}

static int wrong(const char **ret_why, const char *why)
{
    *ret_why = why;
    return -ERR_BAD_REQUEST;
}

static int read_change(const Quoit__Change *pb, struct wire_change *ret, const char **ret_why)
{
    if ((unsigned int)pb->kind > CHANGE_REPLACE)
        return -ERR_UNSUPPORTED;
    *ret = (struct wire_change){.kind = (enum wire_change_kind)pb->kind, .weight = pb->weight};
    if (pb->kind == QUOIT__CHANGE_KIND__CHANGE_NONE)
        return wrong(ret_why, WIRE_MALFORMED "a change has no kind");
    if (pb->node.len == 0 || pb_read_text(pb->node, LIMIT_NAME_BYTES, &ret->node) < 0 ||
        pb_read_text(pb->by, LIMIT_NAME_BYTES, &ret->by) < 0)
        return wrong(ret_why,
                     WIRE_MALFORMED "the node of a change is not printable ASCII of 1 to 64 bytes");
    if ((pb->by.len > 0) != (ret->kind == CHANGE_REPLACE))
        return wrong(ret_why, WIRE_MALFORMED
                     "by must be set for a change of kind REPLACE, and for no other kind");
    return 0;
}

int pb_read_plan_request(const Quoit__PlanRequest *pb, struct arena *arena,
                         struct wire_plan_request *ret, const char **ret_why)
{
    size_t n = pb->n_changes;

    if (n > LIMIT_CHANGES_MAX)
        return wrong(ret_why, WIRE_MALFORMED "more than 256 changes");
    struct wire_change *changes = n ? arena_alloc(arena, n * sizeof(*changes)) : NULL;
    if (n && !changes)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < n; i++) {
        int r = read_change(pb->changes[i], &changes[i], ret_why);
        if (r < 0)
            return r;
    }
    *ret = (struct wire_plan_request){
        .changes = changes, .n_changes = n, .commit_epoch = pb->commit_epoch};
    if (pb_read_text(pb->by, LIMIT_JOB_BY_BYTES, &ret->by) < 0)
        return wrong(ret_why, WIRE_MALFORMED "by is not printable ASCII of at most 64 bytes");
    return 0;
}

/* ---- plans --------------------------------------------------------------------------------- */

struct share_parts {
    Quoit__PlanShare share;
    Quoit__Member member;
};

static void write_share(const struct wire_plan_share *from, struct share_parts *parts)
{
    Quoit__PlanShare *ret = &parts->share;

    quoit__plan_share__init(ret);
    pb_write_member(&from->member, &parts->member, NULL);
    ret->member = &parts->member;
    ret->joins = from->joins;
    ret->up = from->up;
    ret->leaving = from->leaving;
    ret->slots_before = from->slots_before;
    ret->slots_after = from->slots_after;
    ret->bytes_before = from->bytes_before;
    ret->bytes_after = from->bytes_after;
    ret->n_in = from->n_in;
    ret->n_out = from->n_out;
    ret->disk_bytes = from->disk_bytes;
    ret->disk_used_bytes = from->disk_used_bytes;
    ret->disk_peak_bytes = from->disk_peak_bytes;
}

/* Column by column. */
static void write_steps(const struct wire_plan_result *from, uint32_t *column,
                        Quoit__PlanResult *ret)
{
    size_t n = from->n_steps;

    for (size_t i = 0; i < n; i++) {
        column[i] = (uint32_t)from->steps[i].kind;
        column[n + i] = from->steps[i].partition;
        column[2 * n + i] = from->steps[i].slot;
        column[3 * n + i] = from->steps[i].from;
        column[4 * n + i] = from->steps[i].to;
    }
    ret->n_step_kind = ret->n_step_partition = ret->n_step_slot = n;
    ret->n_step_from = ret->n_step_to = n;
    ret->step_kind = column;
    ret->step_partition = column + n;
    ret->step_slot = column + 2 * n;
    ret->step_from = column + 3 * n;
    ret->step_to = column + 4 * n;
}

static void write_figures(const struct wire_plan_result *from, Quoit__PlanResult *ret)
{
    ret->epoch = from->epoch;
    ret->n_bytes = from->n_bytes;
    ret->lower_bound = from->lower_bound;
    ret->n_replicas_before = from->n_replicas_before;
    ret->n_replicas_after = from->n_replicas_after;
    ret->zone_member = from->zone_member;
    ret->zone_permille = from->zone_permille;
    ret->rate = from->rate;
    ret->job = from->job;
    ret->replaces_moved = from->replaces_moved;
    ret->left_moves = from->left_moves;
}

int pb_write_plan_result(const struct wire_plan_result *from, struct pb_admin *parts)
{
    size_t n = from->n_shares, m = from->n_refusals;
    Quoit__PlanResult *ret = &parts->body.plan;
    /* One block: shares, refusals, pointers to the shares, steps. */
    struct share_parts *shares =
        calloc(1, n * (sizeof(*shares) + sizeof(void *)) + m * sizeof(ProtobufCBinaryData) +
                      from->n_steps * 5 * sizeof(uint32_t) + 1);

    if (!shares)
        return -ERR_NO_MEMORY;
    parts->block = shares;
    ProtobufCBinaryData *refusals = (ProtobufCBinaryData *)(shares + n);
    Quoit__PlanShare **pointers = (Quoit__PlanShare **)(refusals + m);
    quoit__plan_result__init(ret);
    for (size_t i = 0; i < n; i++) {
        write_share(&from->shares[i], &shares[i]);
        pointers[i] = &shares[i].share;
    }
    for (size_t i = 0; i < m; i++)
        refusals[i] = pb_bytes(from->refusals[i]);
    write_figures(from, ret);
    write_steps(from, (uint32_t *)(pointers + n), ret);
    ret->n_shares = n;
    ret->shares = pointers;
    ret->n_refusals = m;
    ret->refusals = refusals;
    ret->n_replaces = from->replaces != NULL;
    return pb_write_jobs(from->replaces, ret->n_replaces, &ret->replaces, &parts->jobs);
}

static int read_share(const Quoit__PlanShare *pb, struct wire_plan_share *ret)
{
    *ret = (struct wire_plan_share){.joins = pb->joins,
                                    .up = pb->up,
                                    .leaving = pb->leaving,
                                    .slots_before = pb->slots_before,
                                    .slots_after = pb->slots_after,
                                    .bytes_before = pb->bytes_before,
                                    .bytes_after = pb->bytes_after,
                                    .n_in = pb->n_in,
                                    .n_out = pb->n_out,
                                    .disk_bytes = pb->disk_bytes,
                                    .disk_used_bytes = pb->disk_used_bytes,
                                    .disk_peak_bytes = pb->disk_peak_bytes};
    return pb->member ? pb_read_member(pb->member, NULL, &ret->member) : -ERR_BAD_REQUEST;
}

static int read_steps(const Quoit__PlanResult *pb, struct arena *arena,
                      struct wire_plan_result *ret)
{
    size_t n = pb->n_step_kind;

    if (n > LIMIT_STEPS_MAX || pb->n_step_partition != n || pb->n_step_slot != n ||
        pb->n_step_from != n || pb->n_step_to != n)
        return -ERR_BAD_REQUEST;
    struct wire_plan_step *steps = n ? arena_alloc(arena, n * sizeof(*steps)) : NULL;
    if (n && !steps)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < n; i++) {
        steps[i] = (struct wire_plan_step){.kind = (enum wire_step_kind)pb->step_kind[i],
                                           .partition = pb->step_partition[i],
                                           .slot = pb->step_slot[i],
                                           .from = pb->step_from[i],
                                           .to = pb->step_to[i]};
        if (pb->step_kind[i] < STEP_MOVE || pb->step_kind[i] > STEP_GROW ||
            steps[i].from >= pb->n_shares || steps[i].to >= pb->n_shares)
            return -ERR_BAD_REQUEST;
    }
    ret->steps = steps;
    ret->n_steps = n;
    return 0;
}

int pb_read_plan_result(const Quoit__PlanResult *pb, struct arena *arena,
                        const struct wire_plan_result **ret)
{
    struct wire_plan_result *plan = arena_alloc(arena, sizeof(*plan));

    if (pb->n_shares > LIMIT_MEMBERS_MAX || pb->n_refusals > LIMIT_REFUSALS_MAX ||
        pb->zone_member > pb->n_shares || pb->n_replaces > 1)
        return -ERR_BAD_REQUEST;
    struct wire_plan_share *shares = arena_alloc(arena, (pb->n_shares + 1) * sizeof(*shares));
    struct slice *refusals = arena_alloc(arena, (pb->n_refusals + 1) * sizeof(*refusals));
    if (!plan || !shares || !refusals)
        return -ERR_NO_MEMORY;
    *plan = (struct wire_plan_result){.epoch = pb->epoch,
                                      .shares = shares,
                                      .n_shares = pb->n_shares,
                                      .refusals = refusals,
                                      .n_refusals = pb->n_refusals,
                                      .n_bytes = pb->n_bytes,
                                      .lower_bound = pb->lower_bound,
                                      .n_replicas_before = pb->n_replicas_before,
                                      .n_replicas_after = pb->n_replicas_after,
                                      .zone_member = pb->zone_member,
                                      .zone_permille = pb->zone_permille,
                                      .rate = pb->rate,
                                      .job = pb->job,
                                      .replaces_moved = pb->replaces_moved,
                                      .left_moves = pb->left_moves};
    for (size_t i = 0; i < pb->n_shares; i++)
        if (read_share(pb->shares[i], &shares[i]) < 0)
            return -ERR_BAD_REQUEST;
    for (size_t i = 0; i < pb->n_refusals; i++)
        if (pb_read_text(pb->refusals[i], LIMIT_ERROR_TEXT_BYTES, &refusals[i]) < 0)
            return -ERR_BAD_REQUEST;
    *ret = plan;
    int r = pb_read_jobs(pb->replaces, pb->n_replaces, arena, &plan->replaces);
    return r < 0 ? r : read_steps(pb, arena, plan);
}

/* ---- jobs ---------------------------------------------------------------------------------- */

int pb_write_job_result(const struct wire_job_result *from, struct pb_admin *parts)
{
    size_t n = from->n_steps;
    Quoit__JobResult *ret = &parts->body.job;
    Quoit__JobStep *steps = calloc(n + 1, sizeof(*steps) + sizeof(Quoit__JobStep *));

    if (!steps)
        return -ERR_NO_MEMORY;
    parts->block = steps;
    Quoit__JobStep **pointers = (Quoit__JobStep **)(steps + n);
    for (size_t i = 0; i < n; i++) {
        quoit__job_step__init(&steps[i]);
        steps[i].kind = (Quoit__StepKind)from->steps[i].kind;
        steps[i].partition = from->steps[i].partition;
        steps[i].slot = from->steps[i].slot;
        steps[i].from = pb_bytes(from->steps[i].from);
        steps[i].to = pb_bytes(from->steps[i].to);
        steps[i].begun = from->steps[i].begun;
        steps[i].why = pb_bytes(from->steps[i].why);
        pointers[i] = &steps[i];
    }
    quoit__job_result__init(ret);
    ret->epoch = from->epoch;
    ret->n_left = from->n_left;
    ret->n_begun = from->n_begun;
    ret->pause_us = from->pause_us;
    ret->why = pb_bytes(from->why);
    ret->n_left_most = from->n_left_most;
    ret->n_steps = n;
    ret->steps = pointers;
    ret->n_jobs = from->n_jobs;
    return pb_write_jobs(from->jobs, from->n_jobs, &ret->jobs, &parts->jobs);
}

static int read_job_step(const Quoit__JobStep *pb, struct wire_job_step *ret)
{
    *ret = (struct wire_job_step){.kind = (enum wire_step_kind)pb->kind,
                                  .partition = pb->partition,
                                  .slot = pb->slot,
                                  .begun = pb->begun};
    if ((unsigned int)pb->kind < STEP_MOVE || (unsigned int)pb->kind > STEP_GROW ||
        pb_read_text(pb->from, LIMIT_NAME_BYTES, &ret->from) < 0 ||
        pb_read_text(pb->to, LIMIT_NAME_BYTES, &ret->to) < 0)
        return -ERR_BAD_REQUEST;
    return pb_read_text(pb->why, LIMIT_ERROR_TEXT_BYTES, &ret->why);
}

int pb_read_job_result(const Quoit__JobResult *pb, struct arena *arena,
                       const struct wire_job_result **ret)
{
    struct wire_job_result *job = arena_alloc(arena, sizeof(*job));

    if (pb->n_steps > LIMIT_JOB_STEPS_MAX)
        return -ERR_BAD_REQUEST;
    struct wire_job_step *steps = arena_alloc(arena, (pb->n_steps + 1) * sizeof(*steps));
    if (!job || !steps)
        return -ERR_NO_MEMORY;
    *job = (struct wire_job_result){.epoch = pb->epoch,
                                    .n_jobs = pb->n_jobs,
                                    .n_left = pb->n_left,
                                    .n_begun = pb->n_begun,
                                    .steps = steps,
                                    .n_steps = pb->n_steps,
                                    .pause_us = pb->pause_us,
                                    .n_left_most = pb->n_left_most};
    if (pb_read_text(pb->why, LIMIT_ERROR_TEXT_BYTES, &job->why) < 0)
        return -ERR_BAD_REQUEST;
    for (size_t i = 0; i < pb->n_steps; i++)
        if (read_job_step(pb->steps[i], &steps[i]) < 0)
            return -ERR_BAD_REQUEST;
    *ret = job;
    return pb_read_jobs(pb->jobs, pb->n_jobs, arena, &job->jobs);
}

/* ---- levels -------------------------------------------------------------------------------- */

int pb_write_upgrade_result(const struct wire_upgrade_result *from, struct pb_admin *parts)
{
    size_t n = from->n_nodes;
    Quoit__NodeLevels *nodes = calloc(n + 1, sizeof(*nodes) + sizeof(Quoit__NodeLevels *));
    Quoit__UpgradeResult *ret = &parts->body.upgrade;

    if (!nodes)
        return -ERR_NO_MEMORY;
    parts->block = nodes;
    Quoit__NodeLevels **pointers = (Quoit__NodeLevels **)(nodes + n);
    for (size_t i = 0; i < n; i++) {
        quoit__node_levels__init(&nodes[i]);
        nodes[i].id = pb_id(&from->nodes[i].id);
        nodes[i].name = pb_bytes(from->nodes[i].name);
        nodes[i].least = from->nodes[i].least;
        nodes[i].most = from->nodes[i].most;
        nodes[i].software = pb_bytes(from->nodes[i].software);
        pointers[i] = &nodes[i];
    }
    quoit__upgrade_result__init(ret);
    ret->level = from->level;
    ret->possible = from->possible;
    ret->n_nodes = n;
    ret->nodes = pointers;
    return 0;
}

int pb_read_upgrade_result(const Quoit__UpgradeResult *pb, struct arena *arena,
                           const struct wire_upgrade_result **ret)
{
    size_t n = pb->n_nodes;

    if (n > LIMIT_MEMBERS_MAX || pb->level == 0)
        return -ERR_BAD_REQUEST;
    struct wire_upgrade_result *result = arena_alloc(arena, sizeof(*result));
    struct wire_node_levels *nodes = arena_alloc(arena, (n + 1) * sizeof(*nodes)); /* never 0 */
    if (!result || !nodes)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < n; i++) {
        const Quoit__NodeLevels *from = pb->nodes[i];

        nodes[i] = (struct wire_node_levels){.least = from->least, .most = from->most};
        if (pb_read_id(from->id, &nodes[i].id) < 0 ||
            pb_read_text(from->name, LIMIT_NAME_BYTES, &nodes[i].name) < 0 ||
            pb_read_text(from->software, LIMIT_NAME_BYTES, &nodes[i].software) < 0)
            return -ERR_BAD_REQUEST;
    }
    *result = (struct wire_upgrade_result){
        .level = pb->level, .possible = pb->possible, .nodes = nodes, .n_nodes = n};
    *ret = result;
    return 0;
}
