/* admin: carries out operators' requests: plans, orders to jobs, upgrades, buckets.
 *
 *     OP_PLAN, dry run       --> planner.c --> answered at once
 *     OP_JOB, to look        --> job_list.c --> answered at once
 *     OP_UPGRADE, to look    --> levels_survey.c --> answered at once
 *     OP_BUCKET, to look     --> bucket_requests.c --> answered at once if the name is known here
 *     OP_MAP                 --> partition_list.c --> answered at once
 *     OP_INDEX, to look      --> index_list.c --> answered at once
 *     OP_TRASH, to look      --> trash_list.c --> answered at once
 *     OP_LIMITS, to look     --> limit_list.c --> answered at once
 *     OP_HEAL, to look       --> answered at once
 *     OP_COMPACT             --> ../usage/store_upkeep.c --> answered at once
 *     OP_ACCESS, OP_JOIN     --> access_requests.c
 *     OP_PLAN, to commit     --> planner.c --+
 *     any other change of the schema --------+
 *     pause, cancel ..., raise the level ----+--> the rebalancer --> the register --> admin_ordered
 *
 * A plan is made again when it is committed. A balance by load or size measures anew, within the
 * bounds of the plan that was shown. Any other equals what the operator saw unless another plan was
 * committed in between; then it is refused as stale. Steps of a running job do not make it stale:
 * they go on while the operator reads, and the plan replaces the job's remaining steps. If such a
 * step reaches the register first, the job's driver is asked to yield, and the plan is made again
 * from the newer ring, until the deadline.
 *
 * If buckets have partitions of their own, a plan, and a map with details, first wait for their
 * sizes (partition_stats.c). So does a list of indexes with details.
 *
 * A plan that adds a node which is not known here yet waits up to ADMIN_NEWCOMER_MS for it:
 * operators add a node right after starting it.
 *
 * An order is answered once this node serves the ring that holds its change, so that the next
 * request sees the change.
 */
#include "server/edge/control/admin/admin_impl.h"

#include "proto/base/err.h"
#include "proto/level.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/ring.h"
#include "server/core/ring/write_fence.h"
#include "server/core/schema/index_edit.h"
#include "server/core/schema/partitions.h"
#include "server/core/seam/worker.h"
#include "server/edge/control/admin/answers.h"
#include "server/edge/control/admin/change_audit.h"
#include "server/edge/control/admin/index_list.h"
#include "server/edge/control/admin/job_list.h"
#include "server/edge/control/admin/levels_survey.h"
#include "server/edge/control/admin/limit_list.h"
#include "server/edge/control/admin/partition_list.h"
#include "server/edge/control/admin/planner.h"
#include "server/edge/control/admin/trash_list.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct admin_order {
    struct admin_order *next;
    uint64_t id, until_ms;
    struct letter *letter;
    struct planned *planned; /* OP_PLAN */
    admin_answer answer;     /* any other */
    uint32_t level;          /* ORDER_SCHEMA: the level that the order needs */
    bool done;               /* the next three fields are set */
    int error;
    char why[LIMIT_ERROR_TEXT_BYTES];
    uint32_t job;
};

/* A plan that waits for a newcomer. */
struct admin_wait {
    struct admin_wait *next;
    struct letter *letter;
    uint64_t until_ms, newcomer_ms;
};

/* ---- outcomes ------------------------------------------------------------------------------ */

static void answer_plan(struct cluster *c, struct letter *letter, const struct planned *planned)
{
    struct wire_response res = {.type = RESULT_PLAN, .u.plan = &planned->told};

    answers_send(c, letter, &res);
}

static void answer_levels(struct admin *a, struct letter *letter)
{
    levels_answer(a->cluster, letter);
}

static void answer_fence(struct admin *a, struct letter *letter, const struct wire_keys *keys)
{
    struct wire_response res = {.type = RESULT_FENCE};

    if (fence_edit_result(ring_wire(a->cluster->decided), keys, &res.u.fence) < 0)
        answers_refuse(a->cluster, letter, ERR_UNKNOWN_OUTCOME, (struct slice){0});
    else
        answers_send(a->cluster, letter, &res);
}

static void answer_standbys(struct admin *a, struct letter *letter)
{
    const struct wire_ring *ring = ring_wire(a->cluster->decided);
    struct wire_response res = {.type = RESULT_STANDBY, .u.standby.epoch = ring->epoch};
    struct arena arena;

    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    res.u.standby.standbys = write_fence_standbys(ring, &arena, &res.u.standby.n_standbys);
    if (res.u.standby.standbys)
        answers_send(a->cluster, letter, &res);
    else
        answers_refuse(a->cluster, letter, ERR_UNKNOWN_OUTCOME, (struct slice){0});
    arena_deinit(&arena);
}

static void answer_list(struct admin *a, struct letter *letter)
{
    struct slice body = blob_slice(letter->u.question.request);
    struct wire_request req;
    struct arena arena;

    arena_init(&arena, WIRE_ARENA_BUDGET(body.len));
    if (wire_request_unpack(body, &arena, &req) < 0)
        answers_refuse(a->cluster, letter, ERR_UNKNOWN_OUTCOME, (struct slice){0});
    else if (req.op == OP_FENCE)
        answer_fence(a, letter, &req.u.fence->keys);
    else if (req.op == OP_LIMITS)
        limit_list_answer(a->usage, letter, &req);
    else
        index_list_answer(a->cluster, letter, &req, NULL);
    arena_deinit(&arena);
}

static void answer(struct admin *a, struct admin_order *o)
{
    if (o->error == -ERR_NO_QUORUM && !*o->why) {
        answers_refuse(a->cluster, o->letter, o->error, slice_str(QUESTION_NO_VOTERS));
    } else if (o->error == -ERR_LEVEL_LOW) {
        levels_refuse_low(a->cluster, o->letter, o->level);
    } else if (o->error) {
        answers_refuse(a->cluster, o->letter, o->error, slice_str(o->why));
    } else if (o->planned) {
        o->planned->told.job = o->job;
        answer_plan(a->cluster, o->letter, o->planned);
    } else {
        o->answer(a, o->letter);
    }
    planned_free(o->planned);
    free(o);
}

/* True if another ring was decided before the plan's ring. */
static bool is_beaten(const struct admin_order *o)
{
    return o->done && o->planned && o->error == -ERR_STALE_PLAN;
}

static void answer_done(struct admin *a)
{
    struct admin_order **at = &a->orders;

    while (*at) {
        struct admin_order *o = *at;

        if (!o->done || is_beaten(o) || (!o->error && !ring_keeper_is_idle(&a->cluster->keeper))) {
            at = &o->next;
            continue;
        }
        *at = o->next;
        answer(a, o);
    }
}

void admin_ordered(struct admin *a, const struct rebalancer_effect *done)
{
    for (struct admin_order *o = a->orders; o; o = o->next)
        if (o->id == done->id) {
            o->done = true;
            o->error = done->error;
            snprintf(o->why, sizeof(o->why), "%s", done->why ? done->why : "");
            o->job = done->job;
        }
    answer_done(a);
}

/* ---- orders -------------------------------------------------------------------------------- */

static struct slice host_of(const struct asker *asker)
{
    const char *port = strrchr(asker->from, ':');

    return slice_of(asker->from, port ? (size_t)(port - asker->from) : strlen(asker->from));
}

/* The requester of a change: "user@host" as this node has seen it, or `said` if nobody is logged
 * in. */
static struct slice requester(const struct asker *asker, struct slice said,
                              char text[LIMIT_JOB_BY_BYTES + 1])
{
    int host_len = (int)host_of(asker).len;

    if (!asker->user[0])
        return said;
    if (snprintf(text, LIMIT_JOB_BY_BYTES + 1, "%s@%.*s", asker->user, host_len, asker->from) < 0)
        return slice_str(asker->user);
    return slice_str(text);
}

struct slice admin_requester(const struct asked *asked, char text[LIMIT_JOB_BY_BYTES + 1])
{
    const struct asker *asker = &asked->letter->u.question.asker;

    return requester(asker, host_of(asker), text);
}

static uint32_t level_needed(const struct wire_request *req)
{
    if (req->op == OP_BUCKET)
        return buckets_order_level(req->u.bucket);
    return req->op == OP_INDEX ? index_edit_level(req->u.index) : op_table[req->op].since;
}

/* Orders a change, and takes the letter. A plan, which is taken too, is its own answer. */
static void submit(struct admin *a, const struct asked *asked, struct rebalancer_event event,
                   struct planned *planned, admin_answer then)
{
    struct admin_order *o = calloc(1, sizeof(*o));
    char text[LIMIT_JOB_TEXT_BYTES + 1], by[LIMIT_JOB_BY_BYTES + 1];
    int rc;

    if (!o) {
        answers_refuse(a->cluster, asked->letter, ERR_NO_MEMORY, (struct slice){0});
        planned_free(planned);
        return;
    }
    *o = (struct admin_order){.next = a->orders,
                              .id = ++a->last_id,
                              .until_ms = asked->until_ms,
                              .letter = asked->letter,
                              .planned = planned,
                              .answer = then,
                              .level = level_needed(&asked->req)};
    a->orders = o;
    if (!planned) {
        change_audit_words(a->cluster, asked->letter, text, sizeof(text));
        event.u.order.text = slice_str(text);
        event.u.order.by = admin_requester(asked, by);
    }
    event.u.order.id = o->id;
    event.u.order.until_ms = asked->until_ms;
    rc = rebalancer_driver_order(&a->rebalancer, &event);
    if (rc < 0) {
        struct rebalancer_effect refused = {.id = a->last_id, .error = rc};

        admin_ordered(a, &refused);
    }
}

void admin_change_schema(struct admin *a, const struct asked *asked, admin_answer then)
{
    struct rebalancer_event event = {.u.order = {.order = ORDER_SCHEMA, .request = &asked->req}};

    submit(a, asked, event, NULL, then);
}

/* The job that was committed after the plan was made, or NULL. */
static const struct wire_job *find_rival(const struct ring *ring, uint64_t made)
{
    const struct wire_ring *w = ring_wire(ring);
    const struct wire_job *last = w->n_jobs ? &w->jobs[w->n_jobs - 1] : NULL;

    return last && last->epoch > made ? last : NULL;
}

static void refuse_stale(struct cluster *c, struct letter *letter, uint64_t made,
                         const struct wire_job *rival)
{
    char text[LIMIT_ERROR_TEXT_BYTES];

    snprintf(text, sizeof(text),
             "this plan was made at epoch %" PRIu64 ", and job %u (%.*s) was committed at %" PRIu64
             ". Nothing was changed. Ask for a new plan",
             made, rival->number, (int)rival->text.len, (const char *)rival->text.data,
             rival->epoch);
    answers_refuse(c, letter, ERR_STALE_PLAN, slice_str(text));
}

/* An open, split or merge makes no job. But a drop might now destroy records that its plan has not
 * shown, and the number of a partition might mean other keys. */
static bool touches_unseen(const struct planned *planned, const struct wire_plan_request *request)
{
    const struct wire_ring *ring = ring_wire(planned->ring), *shown = &planned->plan.shown;
    uint64_t made = request->commit_epoch;

    for (size_t i = 0; made && i < request->n_changes; i++) {
        const struct wire_change *change = &request->changes[i];
        uint32_t named = change->keys.partition;

        if (named < ring->n_partitions && wire_ring_row(ring, named) &&
            wire_own_row(ring, named)->cut_epoch > made)
            return true;
        for (uint32_t p = 0;
             change->kind == CHANGE_DROP && planned->plan.is_named && p < shown->n_partitions; p++)
            if (planned->plan.is_named[p] && wire_own_row(shown, p)->open_epoch > made)
                return true;
    }
    return false;
}

/* False: out of memory. */
static bool await_newcomer(struct admin *a, const struct asked *asked)
{
    struct admin_wait *wait = malloc(sizeof(*wait));

    if (!wait)
        return false;
    *wait = (struct admin_wait){.next = a->waits,
                                .letter = asked->letter,
                                .until_ms = asked->until_ms,
                                .newcomer_ms = asked->newcomer_ms};
    a->waits = wait;
    return true;
}

/* Takes the letter. */
static void await_sizes(struct admin *a, const struct asked *asked, struct wire_sizes question)
{
    if (!partition_stats_ask(a->usage, asked->letter, &question, asked->until_ms,
                             asked->newcomer_ms))
        answers_refuse(a->cluster, asked->letter, ERR_NO_MEMORY, (struct slice){0});
}

static void make_plan(struct admin *a, const struct asked *asked)
{
    const struct wire_plan_request *plan = &asked->req.u.plan;
    struct letter *letter = asked->letter;
    uint64_t commit = plan->commit_epoch;
    struct rebalancer_event event = {.u.order.order = ORDER_COMMIT};
    struct planned *planned = NULL;
    char by[LIMIT_JOB_BY_BYTES + 1];
    struct slice who = requester(&letter->u.question.asker, plan->by, by);
    int rc = planner_make(a, plan, who, asked->req.mirror, asked->sizes, &planned);
    const struct wire_job *rival =
        rc == 0 && commit && !planned->plan.at_once ? find_rival(planned->ring, commit) : NULL;

    if (rc < 0) {
        answers_refuse(a->cluster, letter, rc, (struct slice){0});
    } else if (commit > planned->told.epoch || /* the client knows of a newer ring */
               (planned->plan.why && asked->req.ring_epoch > planned->told.epoch)) {
        answers_refuse(a->cluster, letter, ERR_NOT_YET, (struct slice){0});
    } else if (rival) {
        refuse_stale(a->cluster, letter, commit, rival);
    } else if (planned->plan.why && planned->plan.is_early) {
        answers_refuse(a->cluster, letter, ERR_NOT_YET, slice_str(planned->plan.why));
    } else if (touches_unseen(planned, plan)) {
        answers_refuse(
            a->cluster, letter, ERR_STALE_PLAN,
            slice_str(
                "these partitions were opened, split or merged after this plan was made. Nothing "
                "was changed. Ask for a new plan"));
    } else if (planned->n_missing > 0 && planned->n_missing == planned->told.n_refusals &&
               loop_now_ms(a->loop) < asked->newcomer_ms && await_newcomer(a, asked)) {
        /* admin_look retries it */
    } else if (commit && planned->told.n_refusals > 0) {
        answers_refuse(a->cluster, letter, ERR_REFUSED, planned->told.refusals[0]);
    } else if (commit && admin_lacks_clock(a, planned->told.trash_ms)) {
        answers_refuse(a->cluster, letter, ERR_CLOCK, (struct slice){0});
    } else if (commit) {
        event.u.order.plan = &planned->plan;
        event.u.order.text = planned->text;
        event.u.order.by = who;
        submit(a, asked, event, planned, NULL);
        return;
    } else {
        answer_plan(a->cluster, letter, planned);
    }
    planned_free(planned);
}

static void take_plan(struct admin *a, const struct asked *asked)
{
    struct wire_sizes question;
    struct arena arena;

    if (!a->cluster->serving || asked->sizes) {
        make_plan(a, asked);
        return;
    }
    arena_init(&arena, PLANNER_ARENA_BYTES);
    question = planner_question(ring_wire(a->cluster->decided), &asked->req.u.plan, &arena);
    if (question.loads || ring_wire(a->cluster->decided)->n_bounds > 0)
        await_sizes(a, asked, question);
    else
        make_plan(a, asked);
    arena_deinit(&arena);
}

static void take_map(struct admin *a, const struct asked *asked)
{
    if (!asked->sizes && partition_list_needs_sizes(a->cluster, asked->letter, &asked->req))
        await_sizes(a, asked, (struct wire_sizes){.bucket = asked->req.u.map.bucket});
    else
        partition_list_answer(a->cluster, asked->letter, &asked->req, asked->sizes);
}

static void take_activity(struct admin *a, const struct asked *asked)
{
    activity_answer(a, asked->letter, &asked->req);
}

static void take_job(struct admin *a, const struct asked *asked)
{
    static const enum rebalancer_order orders[] = {
        [JOB_PAUSE] = ORDER_PAUSE, [JOB_RESUME] = ORDER_RESUME, [JOB_CANCEL] = ORDER_CANCEL,
        [JOB_LIMIT] = ORDER_LIMIT, [JOB_LEAST] = ORDER_LEAST,   [JOB_SLOTS] = ORDER_SLOTS};
    struct rebalancer_event event = {
        .u.order = {.number = asked->req.u.job.number, .value = asked->req.u.job.value}};

    if (asked->req.u.job.order == JOB_LOOK) {
        job_list_answer(a, asked->letter);
    } else {
        event.u.order.order = orders[asked->req.u.job.order];
        submit(a, asked, event, NULL, job_list_answer);
    }
}

/* Members that are too old or down are reported before any directory is marked, because a mark
 * cannot be undone. */
static void take_upgrade(struct admin *a, const struct asked *asked)
{
    uint32_t level = asked->req.u.upgrade_level;
    struct rebalancer_event event = {.u.order = {.order = ORDER_LEVEL, .value = level}};
    char text[LIMIT_ERROR_TEXT_BYTES];

    if (level == 0)
        levels_answer(a->cluster, asked->letter);
    else if (!a->cluster->serving)
        answers_refuse(a->cluster, asked->letter, ERR_NOT_READY, (struct slice){0});
    else if (!levels_allow(a->cluster, level, text) || !levels_all_there(a->cluster, text))
        answers_refuse(a->cluster, asked->letter, ERR_REFUSED, slice_str(text));
    else
        submit(a, asked, event, NULL, answer_levels);
}

static void take_index(struct admin *a, const struct asked *asked)
{
    if (asked->req.u.index->order != INDEX_LIST)
        admin_change_schema(a, asked, answer_list);
    else if (!asked->sizes && index_list_needs_sizes(a->cluster, asked->letter, &asked->req))
        await_sizes(a, asked, (struct wire_sizes){.indexes = true});
    else
        index_list_answer(a->cluster, asked->letter, &asked->req, asked->sizes);
}

static void answer_trash(struct admin *a, struct letter *letter)
{
    trash_list_answer(a, letter, NULL);
}

static void take_trash(struct admin *a, const struct asked *asked)
{
    if (asked->req.u.trash->order != TRASH_LIST)
        admin_change_schema(a, asked, answer_trash);
    else if (!asked->sizes && ring_wire(a->cluster->decided)->n_trash > 0)
        await_sizes(a, asked, (struct wire_sizes){0});
    else
        trash_list_answer(a, asked->letter, asked->sizes);
}

static void take_limits(struct admin *a, const struct asked *asked)
{
    if (asked->req.u.limits->order != LIMITS_LIST)
        admin_change_schema(a, asked, answer_list);
    else
        limit_list_answer(a->usage, asked->letter, &asked->req);
}

static void take_fence(struct admin *a, const struct asked *asked)
{
    admin_change_schema(a, asked, answer_list);
}

static void take_standby(struct admin *a, const struct asked *asked)
{
    admin_change_schema(a, asked, answer_standbys);
}

static void answer_healing(struct admin *a, struct letter *letter)
{
    const struct wire_ring *ring = ring_wire(a->cluster->decided);
    struct wire_response res = {.type = RESULT_HEAL,
                                .u.heal = {.epoch = ring->epoch,
                                           .heal_after_ms = ring->heal_after_ms,
                                           .now_ms = loop_wall_ms(a->loop),
                                           .members = ring->members,
                                           .n_members = ring->n_members}};

    answers_send(a->cluster, letter, &res);
}

/* The end of a maintenance is computed from this node's wall clock, so that must be right. */
static void take_heal(struct admin *a, const struct asked *asked)
{
    const struct wire_heal_request *req = asked->req.u.heal;

    if (req->order == HEAL_LOOK)
        answer_healing(a, asked->letter);
    else if (req->order == HEAL_MAINTENANCE && (a->usage->load.now.flags & LOAD_CLOCK))
        answers_refuse(a->cluster, asked->letter, ERR_CLOCK, (struct slice){0});
    else
        admin_change_schema(a, asked, answer_healing);
}

static void take_compact(struct admin *a, const struct asked *asked)
{
    struct wire_response res = {.type = RESULT_COMPACT};

    res.u.compact = store_upkeep_compact(a->usage, &asked->req.u.compact);
    answers_send(a->cluster, asked->letter, &res);
}

static void take_access(struct admin *a, const struct asked *asked)
{
    access_requests_take(&a->access_requests, a, asked->letter, asked->until_ms);
}

/* A write that the level of a worker's ring forbids. Our ring or the client's may be newer. */
static void refuse_write(struct admin *a, const struct asked *asked)
{
    bool has_fields = asked->req.op == OP_UPDATE && update_reads_fields(&asked->req.u.update);

    if (asked->req.ring_epoch > ring_epoch(a->cluster->decided) ||
        !worker_lacks_level(a->cluster->decided, &asked->req))
        answers_refuse(a->cluster, asked->letter, ERR_NOT_YET, (struct slice){0});
    else
        levels_refuse_low(a->cluster, asked->letter,
                          asked->req.op == OP_PUT ? LEVEL_BUCKETS
                          : has_fields            ? LEVEL_PATCHES
                                                  : LEVEL_TXN);
}

/* Each operation with OP_BY_ADMIN has one. */
static const struct handler {
    void (*take)(struct admin *a, const struct asked *asked);
    bool takes_early; /* it is also called before this node serves a ring */
} handlers[OP_TABLE_LINES] = {
    [OP_PUT] = {refuse_write, .takes_early = true},
    [OP_UPDATE] = {refuse_write, .takes_early = true},
    [OP_TXN] = {refuse_write, .takes_early = true},
    [OP_PLAN] = {take_plan, .takes_early = true},
    [OP_JOB] = {take_job},
    [OP_UPGRADE] = {take_upgrade, .takes_early = true},
    [OP_BUCKET] = {bucket_requests_take},
    [OP_ACCESS] = {take_access, .takes_early = true},
    [OP_JOIN] = {take_access, .takes_early = true},
    [OP_MAP] = {take_map},
    [OP_ACTIVITY] = {take_activity, .takes_early = true},
    [OP_INDEX] = {take_index},
    [OP_LIMITS] = {take_limits},
    [OP_HEAL] = {take_heal},
    [OP_COMPACT] = {take_compact},
    [OP_FENCE] = {take_fence},
    [OP_TRASH] = {take_trash},
    [OP_STANDBY] = {take_standby},
};

/* Waits at most half of the request's time-out, because the plan needs time too. */
static uint64_t newcomer_until_ms(uint64_t now_ms, uint64_t until_ms)
{
    uint64_t half_ms = (until_ms - now_ms) / 2;

    return now_ms + (half_ms < ADMIN_NEWCOMER_MS ? half_ms : ADMIN_NEWCOMER_MS);
}

/* until_ms 0: the deadline is the request's time-out from now. */
static void take(struct admin *a, struct letter *letter, uint64_t until_ms, uint64_t newcomer_ms,
                 const struct partition_stats *sizes)
{
    struct asked asked = {
        .letter = letter, .until_ms = until_ms, .newcomer_ms = newcomer_ms, .sizes = sizes};
    struct slice body = blob_slice(letter->u.question.request);
    struct arena arena;
    int rc;

    arena_init(&arena, WIRE_ARENA_BUDGET(body.len));
    rc = wire_request_unpack(body, &arena, &asked.req);
    if (until_ms == 0) {
        asked.until_ms = loop_now_ms(a->loop) + worker_patience_ms(&asked.req);
        asked.newcomer_ms = newcomer_until_ms(loop_now_ms(a->loop), asked.until_ms);
    }
    if (rc < 0 || !handlers[asked.req.op].take)
        answers_refuse(a->cluster, letter, rc < 0 ? rc : ERR_UNSUPPORTED, (struct slice){0});
    else if (!a->cluster->serving && !handlers[asked.req.op].takes_early)
        answers_refuse(a->cluster, letter, ERR_NOT_READY, (struct slice){0});
    else
        handlers[asked.req.op].take(a, &asked);
    arena_deinit(&arena);
}

void admin_take(struct admin *a, struct letter *letter)
{
    take(a, letter, 0, 0, NULL);
}

void admin_sized(struct admin *a, const struct partition_stats *sizes)
{
    take(a, sizes->letter, sizes->until_ms, sizes->newcomer_ms, sizes);
}

void admin_look(struct admin *a)
{
    struct admin_wait *wait = a->waits, *next;

    a->waits = NULL; /* plans that must wait longer are added again */
    for (; wait; wait = next) {
        next = wait->next;
        take(a, wait->letter, wait->until_ms, wait->newcomer_ms, NULL);
        free(wait);
    }
    if (ring_keeper_is_idle(&a->cluster->keeper))
        admin_ring_kept(a); /* a plan may learn of its loss after the last ring was written */
}

/* ---- once more ----------------------------------------------------------------------------- */

/* Unlinks and returns the orders whose plans were made from an outdated ring. They are collected
 * first, because a retried order may be beaten again at once. */
static struct admin_order *take_beaten(struct admin *a)
{
    struct admin_order **at = &a->orders, *beaten = NULL;

    while (*at) {
        struct admin_order *o = *at;

        if (!is_beaten(o) || o->planned->told.epoch == ring_epoch(a->cluster->decided)) {
            at = &o->next;
            continue;
        }
        *at = o->next;
        o->next = beaten;
        beaten = o;
    }
    return beaten;
}

void admin_ring_kept(struct admin *a)
{
    struct admin_order *o, *next;

    answer_done(a);
    for (o = take_beaten(a); o; o = next) {
        next = o->next;
        if (loop_now_ms(a->loop) < o->until_ms)
            take(a, o->letter, o->until_ms, 0, NULL);
        else
            answers_refuse(a->cluster, o->letter, ERR_DEADLINE, (struct slice){0});
        planned_free(o->planned);
        free(o);
    }
}

void admin_deinit(struct admin *a)
{
    while (a->waits) {
        struct admin_wait *wait = a->waits;

        a->waits = wait->next;
        change_audit_unanswered(a->cluster, wait->letter);
        letter_free(wait->letter);
        free(wait);
    }
    while (a->orders) {
        struct admin_order *o = a->orders;

        a->orders = o->next;
        change_audit_unanswered(a->cluster, o->letter);
        letter_free(o->letter);
        planned_free(o->planned);
        free(o);
    }
    for (const struct partition_stats *s = a->usage->sizes.asked; s; s = s->next)
        if (s->letter) /* partition_stats_deinit frees it */
            change_audit_unanswered(a->cluster, s->letter);
}
