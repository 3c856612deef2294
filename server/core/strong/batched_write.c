/* batched_write: see batched_write.h. The checks are those of route_choose and leader_step, but
 * only their good outcome is known here. */
#include "server/core/strong/batched_write.h"

#include "server/core/strong/evaluate.h"
#include "server/core/strong/redis_commands.h"
#include "server/core/strong/strong_impl.h"

/* ---- beginning ----------------------------------------------------------------------------- */

/* True if routing leads here, and no slot is known to refuse a write. */
static bool is_ready_leader(const struct worker *w, const struct own_slot *slot)
{
    const struct node_state *self = &w->nodes[w->node];

    for (uint32_t left = slot->up; left; left &= left - 1) {
        const struct node_state *node = &w->nodes[slot->slots[__builtin_ctz(left)].node];

        if (node->full || node->was_suspect)
            return false;
    }
    return slot->is_first && !self->suspect && !self->clock_off && !self->slow;
}

/* 0 unless the request may be carried out in this worker's present term. */
static uint64_t term_for(const struct worker *w, const struct wire_request *req, uint32_t partition)
{
    const struct own_slot *slot = &w->own_slots[partition];
    uint64_t term;

    if (!w->strong->terms || !is_ready_leader(w, slot) || req->attempt.doubt_last ||
        (req->until && req->until < election_now(w)))
        return 0;
    term = election_term_held(w, partition, slot->fence);
    return election_fits_mark(w, term, req->attempt.mark) ? term : 0;
}

static bool is_key_free(const struct strong_key *key, const struct blob *known)
{
    return list_empty(&key->queue) && !key->batched && !key->reservation && !key->hides_intent &&
           !(known && copy_state(known)->intent);
}

static bool keep_bytes(struct batched_write_room *room, struct slice *bytes)
{
    if (bytes->len > (size_t)(room->end - room->at))
        return false;
    if (bytes->len > 0)
        *bytes = slice_keep(&room->at, *bytes);
    return true;
}

/* A request that is not taken is evaluated again, which a script or a long value would double. */
static bool is_cheap(const struct batched_write *write, const struct blob *known,
                     const struct batched_write_room *room)
{
    return (!known || copy_state(known)->value.len <= (size_t)(room->end - room->at)) &&
           (write->update.kind != UPDATE_COMMANDS || !commands_have_script(write->value));
}

static bool keep_verdict(const struct evaluation *verdict, struct batched_write_room *room,
                         struct batched_write *write, struct state *ret_record)
{
    *ret_record = verdict->ruling.next;
    write->result = verdict->ruling.result;
    write->is_spared = !verdict->adds_data;
    write->is_needed = strong_needs_reserve(&write->update, write->is_spared);
    return (ret_record->value.data == write->value.data || keep_bytes(room, &ret_record->value)) &&
           keep_bytes(room, &write->result.value);
}

bool batched_write_begin(struct worker *w, const struct wire_request *req, struct ring_place place,
                         struct batched_write_room *room, struct batched_write *ret,
                         struct state *ret_record)
{
    uint64_t term = term_for(w, req, place.partition);
    struct strong_key *key = term ? key_table_find(&w->strong->keys, place.token, &req->key) : NULL;
    const struct blob *known = key && key->term == term ? key->known : NULL;
    struct evaluation verdict;
    bool looks, writes;

    if (!term || (key && !is_key_free(key, known)))
        return false;
    ret->update = op_update_of(req);
    ret->value = req->value;
    looks = update_rule_looks(&ret->update);
    if (!update_kind_writes(ret->update.kind) ||
        (looks && !(known && is_cheap(ret, known, room))) || !keep_bytes(room, &ret->value) ||
        !keep_bytes(room, &ret->update.if_value))
        return false;
    if (!evaluate_request(w,
                          &(struct evaluate_input){&ret->update, ret->value, &req->key,
                                                   place.partition,
                                                   w->own_slots[place.partition].n_counted == 1},
                          known, &verdict))
        return false;
    writes = verdict.ruling.writes && keep_verdict(&verdict, room, ret, ret_record);
    blob_unref(verdict.made);
    if (!writes || !(ret->key = key_table_enter(&w->strong->keys, key, place.token, &req->key)))
        return false;
    ret->key->batched = ret;
    ret->key->stays |= looks;
    ret->op = req->op;
    ret->attempt = req->attempt;
    ret->result.version = evaluate_stamp(w, place.partition, &req->attempt, known, ret_record);
    return true;
}

bool batched_write_has_term(const struct worker *w, uint32_t partition, const struct state *record)
{
    return election_term_held(w, partition, w->own_slots[partition].fence) == record->version.hlc;
}

/* ---- ending -------------------------------------------------------------------------------- */

void batched_write_end(struct worker *w, struct batched_write *write, const struct state *record,
                       uint32_t n_replicas, struct wire_response *ret)
{
    struct strong_key *key = write->key;

    key->batched = NULL;
    key_table_learn(w, key, record->version.hlc, key->stays ? record : NULL);
    key_table_rest(w, &w->strong->keys, key);
    w->stats.n_patches += write->update.kind == UPDATE_PATCH;
    write->result.replicas = n_replicas;
    ret->stored_bytes = write->result.stored_bytes;
    answer_fill_response(write->op, &write->result, ret);
}

void batched_write_to_op(struct worker *w, const struct batched_write *write, struct op *op)
{
    struct op_strong *s = &op->strong;

    s->update = write->update;
    s->value = write->value;
    s->attempt = write->attempt;
    s->result = write->result;
    s->is_spared = write->is_spared;
    s->changes = true;
    s->epoch = w->ring_epoch;
    op->holder = w->own_slots[op->partition].own;
    op_move(op, STAGE_ROUTE);
    write->key->batched = NULL;
    leader_join_queue(w, write->key, op);
    round_begin(w, op, STAGE_ACCEPT, op->state.version.hlc, op->need);
}
