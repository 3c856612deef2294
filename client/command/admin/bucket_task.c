/* bucket_task: see bucket_task.h. */
#include "client/command/admin/bucket_task.h"

#include "client/command/shared/cli/login.h"
#include "proto/bucket_definition.h"

static int report_order(const struct bucket_task *t, enum wire_bucket_order order,
                        const struct quoit_result *r)
{
    if (r->code == -QUOIT_ERR_UNKNOWN_BUCKET) {
        const char *meant = t->name ? cli_bucket_meant(t->cli->q, t->name) : NULL;

        report("%s: there is no such bucket; %s%s%s`quoit admin bucket list` shows the buckets.",
               t->what, meant ? "did you mean " : "", meant ? meant : "", meant ? "? " : "");
        return CLI_NOT_FOUND;
    }
    if (r->code == -QUOIT_ERR_UNKNOWN_OUTCOME)
        return report_unknown_change(t->what, text_shown(slice_str(r->text), CLI_REASON_BYTES).s,
                                     NULL);
    if (r->code == -QUOIT_ERR_UNSUPPORTED && (t->layout.asked.scheme || order > BUCKET_DROP))
        return report_too_old(t->what, r);
    if (order <= BUCKET_FIND || r->code == -QUOIT_ERR_UNSUPPORTED)
        return report_request(t->cli, t->what, r);
    return report_change(t->cli, t->what, r);
}

int bucket_task_give(struct bucket_task *t, enum wire_bucket_order order, uint32_t id)
{
    struct quoit_bucket bucket = {
        .id = id, .kind = t->kind, .name = t->name, .ttl_ms = t->cli->life.ttl_ms};
    struct quoit_result r;

    if (order == BUCKET_CREATE)
        quoit_bucket_create(t->cli->q, &bucket, &t->layout.asked, &t->told, &cli_at_once, &r);
    else if (order == BUCKET_SET_POLICY)
        quoit_bucket_set_policy(t->cli->q, &bucket, &t->layout.policy, t->layout.fields, &t->told,
                                &cli_at_once, &r);
    else if (order == BUCKET_SET_FEED)
        quoit_bucket_set_feed(t->cli->q, &bucket, t->feed_ms, &t->told, &cli_at_once, &r);
    else if (order == BUCKET_SET_REDIS)
        quoit_buckets(t->cli->q, t->redis_is_off ? QUOIT_BUCKET_REDIS_OFF : QUOIT_BUCKET_REDIS_ON,
                      &bucket, &t->told, &cli_at_once, &r);
    else if (order == BUCKET_SET_RESTORING)
        quoit_buckets(t->cli->q, QUOIT_BUCKET_RESTORING_OFF, &bucket, &t->told, &cli_at_once, &r);
    else if (order == BUCKET_DROP && t->cli->opt.of[OPT_NOW])
        quoit_buckets(t->cli->q, QUOIT_BUCKET_DROP_NOW, &bucket, &t->told, &cli_at_once, &r);
    else if (order == BUCKET_RESUME)
        quoit_bucket_switch(t->cli->q, QUOIT_SWITCH_RESUME, &bucket, 0, 0, &t->told, &cli_at_once,
                            &r);
    else
        quoit_buckets(t->cli->q, (enum quoit_bucket_order)order, &bucket, &t->told, &cli_at_once,
                      &r);
    if (r.code < 0)
        return report_order(t, order, &r);
    if (*t->told.warning)
        report("warning: %s.", t->told.warning);
    return CLI_OK;
}

int bucket_task_give_and_find(struct bucket_task *t, enum wire_bucket_order order, uint32_t id,
                              struct quoit_bucket *ret)
{
    int code = bucket_task_give(t, order, id);

    if (code != CLI_OK)
        return code;
    for (size_t i = 0; i < t->told.n_buckets; i++) {
        if (!strcmp(t->told.buckets[i].name, t->name)) {
            *ret = t->told.buckets[i];
            ret->name = t->name; /* outlives the next order */
            t->policy = t->told.policies[i];
            t->state = t->told.states[i];
            return CLI_OK;
        }
    }
    return report_order(t, order, &(struct quoit_result){.code = -QUOIT_ERR_UNKNOWN_BUCKET});
}

size_t bucket_task_count_own(const struct quoit_bucket *buckets, size_t n)
{
    size_t n_own = 0;

    for (size_t i = 0; i < n; i++)
        n_own += bucket_is_own(buckets[i].id);
    return n_own;
}

void bucket_task_count(struct bucket_task *t, const struct quoit_bucket *buckets, size_t n)
{
    struct quoit_activity_query all = {
        .size = sizeof(all), .parts = QUOIT_ACTIVITY_BUCKETS, .limit = LIMIT_BUCKETS_MAX};
    struct quoit_result r;
    size_t n_own = bucket_task_count_own(buckets, n);

    if (login_reach(t->cli, QUOIT_RIGHT_MONITOR) == LOGIN_REACH_NONE)
        return;
    quoit_activity(t->cli->q, &all, &t->activity, &cli_at_once, &r);
    if (n_own > 0)
        quoit_map(t->cli->q, n == 1 ? buckets->id : 0, true, &t->map, &cli_at_once, &r);
    if (quoit_status(t->cli->q, n_own < n, &cli_at_once, &r) == 0)
        t->status = r.status;
}

void bucket_task_fetch_indexes(struct bucket_task *t, uint32_t bucket, bool details)
{
    quoit_index_list(t->cli->q, bucket, details, &t->indexes, &cli_at_once, NULL);
}

struct status_bucket_view bucket_task_view(const struct bucket_task *t,
                                           const struct quoit_bucket *bucket,
                                           const struct quoit_policy *policy,
                                           const struct quoit_bucket_state *state)
{
    return status_bucket_view(bucket, policy, state, t->status, &t->map);
}
