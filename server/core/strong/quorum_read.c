/* quorum_read: the leader reads a key from all slots (a *question*), while no write to it is
 * outstanding.
 *
 * Only slots that have promised its term, and no higher one, reply. So replies from a majority
 * prove that it is still the leader, and that no write from an earlier term can become chosen
 * without its knowledge.
 *
 *   a majority has the same version   that record is chosen
 *   no majority agrees                the newest is rewritten in this term, and is then chosen
 *
 * Only our own slot is asked for the value. If that is not the version needed, a second read asks
 * all slots for theirs. The replies to two reads are never counted together.
 */
#include "server/core/strong/strong_impl.h"

#include "proto/base/number.h"
#include "server/core/request/partition_state.h"
#include "server/core/upkeep/floor.h"

#include <assert.h>

/* Time for which further slots are waited for after a majority has answered. They may make a
 * majority agree, or bring the value, which spares a round. */
#define QUORUM_READ_MORE_MS 20u

static void forget_records(struct worker *w, struct op *op)
{
    for (uint32_t i = 0; i < LIMIT_SLOTS_MAX; i++) {
        worker_bury(w, op->strong.found[i]);
        op->strong.found[i] = NULL;
    }
}

void quorum_read_start(struct worker *w, struct op *op, uint64_t term, bool is_known,
                       struct effects *out)
{
    forget_records(w, op);
    op->strong.confirms = is_known;
    round_begin(w, op, STAGE_QUESTION, term, strong_majority(op));
    quorum_read_review(w, op, out);
}

/* A copy of the record with this version, from any answer; or NULL. */
static struct blob *copy_of(const struct op *op, struct version version)
{
    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->strong.found[i] &&
            version_compare(copy_state(op->strong.found[i])->version, version) == 0)
            return op->strong.found[i];
    return NULL;
}

bool quorum_read_keep(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg)
{
    const struct state *state = &msg->u.get_reply.state;
    struct quorum_answer *a = &op->slots[slot].answer;

    *a = (struct quorum_answer){.answered = true, .absent = msg->u.get_reply.found == FOUND_ABSENT};
    if (a->absent) {
        a->floor = msg->u.get_reply.floor;
        return true;
    }
    a->version = state->version;
    a->deleted = state->deleted;
    a->hollow = state->hollow;
    a->expires_ms = state->expires_ms;
    if (op->strong.confirms || (msg->u.get_reply.found == FOUND_BRIEF && !state->deleted) ||
        copy_of(op, state->version))
        return true;
    worker_bury(w, op->strong.found[slot]); /* from before the slot moved */
    op->strong.found[slot] = op_charge(w, op, state->value.len) ? key_table_copy_new(state) : NULL;
    return op->strong.found[slot] != NULL;
}

/* ---- deciding ------------------------------------------------------------------------------ */

/* What the answers say. An absent key has the version none. */
struct finding {
    const struct quorum_answer *answer; /* the one of a majority, else the newest */
    bool is_chosen;
    struct purge_floor floor; /* the highest of the slots that lack the key */
};

static struct finding find(const struct op *op)
{
    struct finding f = {0};

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct quorum_answer *a = &op->slots[i].answer;
        uint32_t n_same = 0;

        if (op->slots[i].phase != PHASE_DONE)
            continue;
        if (a->absent)
            f.floor = purge_floor_max(f.floor, a->floor);
        for (uint32_t j = 0; j < op->entry.n_slots; j++)
            n_same += op->slots[j].phase == PHASE_DONE &&
                      version_compare(op->slots[j].answer.version, a->version) == 0;
        if (!f.is_chosen && (n_same >= op->need || !f.answer ||
                             version_compare(a->version, f.answer->version) > 0)) {
            f.answer = a;
            f.is_chosen = n_same >= op->need;
        }
    }
    return f;
}

/* True if the newest record lies at or below the floor of a slot that lacks it. All slots held the
 * same up to that floor, so the key was deleted or has expired since that answer was made. */
static bool is_below_floor(const struct finding *f)
{
    return !f->is_chosen && f->answer->version.hlc <= f->floor.hlc;
}

/* A copy that stands for an absent key. Its last write, if any, was stamped up to the closed floor.
 * A row's slots have none after a split or a merge, but their opened floor covers all that the
 * ended slots have removed. A write in a dropped row was stamped up to born_hlc. It is
 * synthetic only if a majority lacks the key (../feed/README.md, F7). */
static struct blob *absence_new(const struct worker *w, const struct op *op,
                                struct purge_floor closed, bool is_chosen)
{
    uint64_t hlc = max_u64(closed.hlc, 1);

    if (op_is_own(op)) {
        hlc = max_u64(hlc, floor_of(w, op->partition)->opened.hlc);
        hlc = max_u64(hlc, ring_born_hlc(w->ring, op->partition));
    }
    return key_table_copy_new(&(struct state){
        .kind = STATE_STRONG, .deleted = true, .origin = {is_chosen ? hlc : hlc - 1, hlc}});
}

static bool waits_for_more(struct worker *w, struct op *op)
{
    if (!op->split_ms)
        op->split_ms = w->now_ms;
    if (op_tally(op).asked == 0 || w->now_ms >= op->split_ms + QUORUM_READ_MORE_MS)
        return false;
    op_arm(w, op, op->split_ms + QUORUM_READ_MORE_MS);
    return true;
}

/* Handles a live value below another slot's floor. The key may have been purged between the two
 * answers, so the question is repeated once. If the value is still there, a slot has lost it or
 * brought it back: CORRUPT. False: the key counts as absent, and the caller goes on. */
static bool doubt_value(struct worker *w, struct op *op, const struct quorum_answer *a,
                        struct effects *out)
{
    if (a->deleted || a->hollow || (op->strong.has_doubted && a->expires_ms))
        return false;
    if (op->strong.has_doubted) {
        worker_trace(out, TRACE_CONTRADICTION, op->partition, op->token);
        answer_error(w, op, ERR_CORRUPT, out);
        return true;
    }
    op->strong.has_doubted = true;
    round_end(w, op);
    return true;
}

static void decide(struct worker *w, struct op *op, struct effects *out)
{
    struct finding f = find(op);
    bool is_absent;
    struct blob *copy;

    assert(f.answer);
    is_absent = f.answer->absent || is_below_floor(&f);
    copy = is_absent ? NULL : copy_of(op, f.answer->version);
    if ((!f.is_chosen || (!is_absent && !copy)) && waits_for_more(w, op))
        return;
    if (is_below_floor(&f) && doubt_value(w, op, f.answer, out))
        return;
    if (!is_absent && !copy) {
        op->strong.wants_values = true;
        round_end(w, op);
        return;
    }
    copy = is_absent ? absence_new(w, op, f.floor, f.is_chosen) : blob_ref(copy);
    if (!copy) {
        answer_error(w, op, ERR_NO_MEMORY, out);
    } else if (f.is_chosen) {
        key_table_know(w, op->strong.key, op->strong.term, copy);
        op->strong.key->confirmed = op->strong.covers;
        round_end(w, op);
    } else {
        op_move(op, STAGE_QUEUED);
        leader_restamp(w, op, op->strong.term, copy, false, out);
        worker_bury(w, copy);
    }
}

void quorum_read_review(struct worker *w, struct op *op, struct effects *out)
{
    enum round_state state = round_go_on(w, op, UINT64_MAX, out);

    op->strong.has_asked |= state == ROUND_WON;
    if (election_term_held(w, op->partition, op->entry.fence) != op->strong.term) {
        round_end(w, op);
    } else if (state == ROUND_LOST) {
        leader_give_up(w, op, round_refusal(w, op), out);
    } else if (state == ROUND_WON && op->strong.confirms) {
        op->strong.key->confirmed = op->strong.covers;
        round_end(w, op);
    } else if (state == ROUND_WON) {
        decide(w, op, out);
    }
}
