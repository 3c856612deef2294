/* evaluate: see evaluate.h. update_rule.h decides; this file supplies the time and assigns the
 * version. */
#include "server/core/strong/evaluate.h"

#include "proto/base/number.h"
#include "server/core/record/patch_rule.h"
#include "server/core/strong/redis_commands.h"
#include "server/core/strong/strong_impl.h"
#include "server/core/upkeep/floor.h"

#include <assert.h>

#define TEXT_REPLIES_TOO_LARGE                                                                     \
    "the replies have more than 8 MiB together; nothing was written. Send fewer commands at once"

bool evaluate_has_expired(const struct worker *w, uint32_t partition, const struct state *state,
                          uint64_t time_ms)
{
    return state->expires_ms && (state->hollow || state->expires_ms <= time_ms ||
                                 state->expires_ms <= floor_of(w, partition)->opened.expiry_ms);
}

static bool has_full_slot(const struct worker *w, const struct op *op)
{
    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (w->nodes[op->entry.slots[i].node].full)
            return true;
    return false;
}

bool evaluate_request(struct worker *w, const struct evaluate_input *request,
                      const struct blob *before, struct evaluation *ret)
{
    const struct wire_update *update = request->update;
    const struct state *old = before && update_rule_looks(update) ? copy_state(before) : NULL;
    struct update_rule_input in = {.update = update,
                                   .value = request->value,
                                   .record = old,
                                   .key = request->key,
                                   .bucket_ttl_ms =
                                       ring_bucket_ttl_ms(w->ring, request->key->bucket)};
    bool has_commands = update->kind == UPDATE_COMMANDS, needs_time;

    assert(update->kind != UPDATE_GET || !old || !old->intent); /* X2 */
    ret->made = NULL;
    ret->has_script = false;
    ret->adds_data = update_rule_adds_data(update);
    needs_time =
        has_commands ? commands_survey(&in, ret) : update_rule_needs_time(update, in.bucket_ttl_ms);
    if (((old && old->expires_ms) || needs_time) &&
        !clock_expiry_ms(&w->clock, w->now_ms, request->is_alone, &in.time_ms))
        return false;
    ret->has_expired = old && evaluate_has_expired(w, request->partition, old, in.time_ms);
    in.present = old && !old->deleted && !ret->has_expired ? old : NULL;
    if (old && strong_update_is_watch(update)) {
        ret->error = 0;
        ret->ruling = (struct ruling){.result = update_rule_watch(&in)};
        ret->ruling.result.stored_bytes = (uint32_t)old->value.len;
        return true;
    }
    ret->error = -update_rule_apply(&in, &ret->ruling);
    ret->made = ret->ruling.made;
    if (has_commands && ret->ruling.result.done)
        ret->error = -commands_run(w, &in, request->key, ret);
    ret->ruling.writes = ret->ruling.writes && !ret->error;
    if (ret->ruling.writes || in.present)
        ret->ruling.result.stored_bytes =
            (uint32_t)(ret->ruling.writes ? &ret->ruling.next : in.present)->value.len;
    if (!ret->ruling.writes && old && old->deleted && !version_is_none(old->version))
        ret->ruling.result.version = state_shown_version(old);
    return true;
}

bool evaluate_find(struct worker *w, const struct op *op, const struct blob *before,
                   struct evaluation *ret)
{
    struct evaluate_input request = {&op->strong.update, op->strong.value, &op->key, op->partition,
                                     strong_majority(op) == 1};

    if (!evaluate_request(w, &request, before, ret))
        return false;
    /* Only where it matters, since a write that adds no data takes few others into its batch. */
    if (ret->ruling.shrinks)
        ret->adds_data = !has_full_slot(w, op);
    return true;
}

struct version evaluate_stamp(struct worker *w, uint32_t partition,
                              const struct wire_attempt *attempt, const struct blob *before,
                              struct state *record)
{
    uint64_t above = before ? copy_state(before)->version.actor : 0;

    record->version = election_stamp(w, partition, max_u64(above, attempt->mark));
    assert(record->version.hlc > attempt->doubt_last);              /* T11 */
    assert(!attempt->mark || record->version.hlc <= attempt->mark); /* T11 */
    record->origin = record->version;
    record->request_id = attempt->id;
    return state_shown_version(record);
}

int evaluate_keep(struct worker *w, struct op *op, const struct evaluation *verdict,
                  struct blob *before)
{
    const struct ruling *ruling = &verdict->ruling;
    struct op_strong *s = &op->strong;
    bool is_sum = ruling->writes && s->update.kind == UPDATE_ADD;

    assert(!strong_is_carried(op));                  /* T7 */
    assert(ruling->writes || !verdict->has_expired); /* T12 */
    /* A short command or patch may make a long value. */
    if (ruling->writes && verdict->made && !op_charge(w, op, verdict->made->len))
        return ERR_OVERLOADED;
    blob_unref(s->shown); /* an effect that points there has a holder of its own: op.value */
    s->shown =
        is_sum ? blob_copy(ruling->next.value) : blob_ref(verdict->made ? verdict->made : before);
    if (is_sum && !s->shown)
        return ERR_NO_MEMORY;
    s->has_verdict = false;
    s->is_spared = !verdict->adds_data;
    s->changes = ruling->writes;
    s->error = verdict->error;
    s->result = ruling->result;
    if (!ruling->writes)
        return 0;
    op->state = ruling->next;
    if (is_sum)
        op->state.value = s->result.value = blob_slice(s->shown);
    s->result.version = evaluate_stamp(w, op->partition, &s->attempt, before, &op->state);
    return 0;
}

static void answer_refusal(struct worker *w, struct op *op, struct effects *out)
{
    const struct op_strong *s = &op->strong;
    struct wire_lead_reply reply = {.result.stored_bytes = s->result.stored_bytes};

    if (s->error == ERR_FRAME_TOO_LARGE) {
        reply.error = (struct wire_error){.code = ERR_VALUE_TOO_LARGE,
                                          .text = slice_str(TEXT_REPLIES_TOO_LARGE)};
    } else if (update_reads_fields(&s->update)) {
        reply.error = patch_rule_error(&s->update, s->value, s->error);
    } else if (strong_is_open(op)) {
        answer_unknown(w, op, NULL, out);
        return;
    } else {
        reply.error = op_error(w, op, s->error);
    }
    answer_with(w, op, &reply, out);
}

void evaluate_answer(struct worker *w, struct op *op, struct effects *out)
{
    const struct op_strong *s = &op->strong;

    /* T8, X11: only a TAKE that has failed is answered from memory. */
    assert(s->is_chosen || s->arrival <= s->key->confirmed ||
           (s->update.kind == UPDATE_TAKE && !s->result.done));
    if (s->error) {
        answer_refusal(w, op, out);
        return;
    }
    w->stats.n_settled += s->update.kind == UPDATE_GET;
    if (s->update.kind == UPDATE_PATCH)
        w->stats.n_patches += s->result.done;
    w->stats.n_conflicts += !s->result.done && s->update.condition != IF_ANY &&
                            s->update.condition != IF_NOT_AFTER &&
                            s->update.condition != IF_INTEGER;
    answer_result(w, op, &s->result, out);
}
