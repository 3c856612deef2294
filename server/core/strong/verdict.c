/* verdict: see verdict.h. rule.h decides; this file brings it the time, and adds the version. */
#include "server/core/strong/verdict.h"

#include "proto/number.h"
#include "server/core/strong/strong_impl.h"
#include "server/core/upkeep/floor.h"

bool verdict_has_expired(const struct worker *w, const struct op *op, const struct state *state,
                         uint64_t time_ms)
{
    return state->expires_ms && (state->hollow || state->expires_ms <= time_ms ||
                                 state->expires_ms <= floor_of(w, op->partition)->opened.expiry_ms);
}

bool verdict_find(struct worker *w, const struct op *op, const struct blob *before,
                  struct verdict *ret)
{
    const struct op_strong *s = &op->strong;
    const struct state *old = before && rule_looks(&s->update) ? copy_state(before) : NULL;
    struct rule_input in = {.update = &s->update,
                            .value = s->value,
                            .bucket_ttl_ms = ring_bucket_ttl_ms(w->ring, op->key.bucket)};

    if (((old && old->expires_ms) || rule_needs_time(&s->update, in.bucket_ttl_ms)) &&
        !clock_expiry_ms(&w->clock, w->now_ms, strong_majority(op) == 1, &in.time_ms))
        return false;
    ret->has_expired = old && verdict_has_expired(w, op, old, in.time_ms);
    in.present = old && !old->deleted && !ret->has_expired ? old : NULL;
    ret->error = -rule_apply(&in, &ret->ruling);
    ret->ruling.writes = ret->ruling.writes && !ret->error;
    if (!ret->ruling.writes && old && old->deleted && !version_is_none(old->version))
        ret->ruling.result.version = state_shown_version(old);
    return true;
}

bool verdict_keep(struct worker *w, struct op *op, const struct verdict *verdict,
                  struct blob *before)
{
    const struct ruling *ruling = &verdict->ruling;
    struct op_strong *s = &op->strong;
    bool is_sum = ruling->writes && s->update.kind == UPDATE_ADD;
    uint64_t above = before ? copy_state(before)->version.actor : 0;

    blob_unref(s->shown); /* an effect that points there has a holder of its own: op.value */
    s->shown = is_sum ? blob_copy(ruling->next.value) : blob_ref(before);
    if (is_sum && !s->shown)
        return false;
    s->changes = ruling->writes;
    s->error = verdict->error;
    s->result = ruling->result;
    if (!ruling->writes)
        return true;
    op->state = ruling->next;
    if (is_sum)
        op->state.value = s->result.value = blob_slice(s->shown);
    op->state.version = term_stamp(w, op->partition, max_u64(above, s->attempt.mark));
    op->state.origin = op->state.version;
    op->state.request_id = s->attempt.id;
    s->result.version = state_shown_version(&op->state);
    return true;
}

void verdict_answer(struct worker *w, struct op *op, struct effects *out)
{
    const struct op_strong *s = &op->strong;

    if (s->error) {
        answer_error(w, op, s->error, out);
        return;
    }
    w->stats.n_settled += s->update.kind == UPDATE_GET;
    w->stats.n_conflicts +=
        !s->result.done && s->update.condition != IF_ANY && s->update.condition != IF_NOT_AFTER;
    answer_result(w, op, &s->result, out);
}
