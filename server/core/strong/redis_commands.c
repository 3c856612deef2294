/* redis_commands: see redis_commands.h. */
#include "server/core/strong/redis_commands.h"

#include "server/core/redis/run.h"

bool commands_survey(const struct update_rule_input *in, struct evaluation *ret)
{
    struct redis_needs needs;

    if (!redis_run_survey(in->value, &needs))
        return false; /* the run refuses them */
    ret->adds_data = needs.space;
    ret->has_script = needs.script;
    return needs.time || (needs.space && in->bucket_ttl_ms);
}

bool commands_have_script(struct slice commands)
{
    struct redis_needs needs;

    return redis_run_survey(commands, &needs) && needs.script;
}

/* The new value may borrow from the record before it, so both go into a blob of their own. */
static int keep_run(const struct redis_key *key, struct slice replies, struct evaluation *ret)
{
    struct ruling *ruling = &ret->ruling;
    uint8_t *to;

    ret->made = blob_new(replies.len + (key->changed ? key->next.value.len : 0));
    if (!ret->made)
        return -ERR_NO_MEMORY;
    to = ret->made->data;
    ruling->result = (struct wire_update_result){
        .done = true, .existed = key->present != NULL, .value = slice_keep(&to, replies)};
    ruling->writes = key->changed;
    if (key->changed) {
        ruling->next = key->next;
        ruling->next.value = slice_keep(&to, key->next.value);
        ruling->result.expires_ms = key->next.expires_ms;
    }
    return 0;
}

/* False if the key was only deleted, renewed or made smaller. */
static bool adds_data(const struct redis_key *key)
{
    if (!key->changed || key->next.deleted)
        return false;
    return !key->present || (key->next.value.len >= key->present->value.len &&
                             !slice_equal(key->next.value, key->present->value));
}

int commands_run(struct worker *w, const struct update_rule_input *in, const struct key *key,
                 struct evaluation *ret)
{
    struct redis_key one = {.name = key->partition, .present = in->present};
    struct redis_input input = {
        .keys = &one,
        .n_keys = 1,
        .time_ms = in->time_ms,
        .bucket_ttl_ms = in->bucket_ttl_ms,
        .scripting = {w->refuses_scripts, w->now_ms, &w->long_script_ms, false}};
    struct buf replies;
    int r;

    buf_init(&replies);
    r = redis_run(in->value, &input, &replies);
    if (r == 0 && ret->has_script) {
        ret->adds_data = adds_data(&one);
        if (redis_exceeds_allowance(in->update->amount, in->value, redis_run_key_growth(&one)))
            r = -ERR_OVERFLOW;
    }
    if (r == 0)
        r = keep_run(&one, buf_slice(&replies), ret);
    blob_unref(one.owned);
    buf_deinit(&replies);
    return r;
}

struct blob *commands_recall(struct slice commands, const struct state *written)
{
    struct blob *kept = NULL;
    struct buf replies;

    buf_init(&replies);
    if (redis_run_recall(commands, written, &replies) == 0)
        kept = blob_copy(buf_slice(&replies));
    buf_deinit(&replies);
    return kept;
}
