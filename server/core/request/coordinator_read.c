/* coordinator_read: asks slots for a get or a scan until W of them have replied.
 *
 * A read asks W slots, in the order that hedge.c gives. A slot that goes down or refuses is
 * replaced by the next. A slow slot is hedged: the next one is asked as well, and either reply
 * counts. For a silent slot another is asked or, if there is none, the same again, because messages
 * can be lost without their node going down. When W replies can no longer come, the read ends with
 * NO_QUORUM or the most telling refusal. Reads have no effect, so they may be sent to any slot any
 * number of times.
 */
#include "server/core/request/feed_read.h"
#include "server/core/request/hedge.h"
#include <assert.h>

int read_pick(struct worker *w, const struct op *op)
{
    int best = -1;

    for (uint32_t s = 0; s < op->entry.n_slots; s++) {
        if (op->entry.slots[s].state != SLOT_READY || op->slots[s].phase != PHASE_IDLE ||
            !op_slot_reachable(w, op, s))
            continue;
        if (best < 0 || hedge_prefers(w, op, s, (uint32_t)best))
            best = (int)s;
    }
    return best;
}

/* Updates the phases of slots that went down or came up, or whose pause before a retry is over.
 * Returns when the next pause, or the wait for all slots, ends. */
static uint64_t read_refresh(struct worker *w, struct op *op)
{
    uint64_t next = op->all_until_ms > w->now_ms ? op->all_until_ms : op->deadline_ms;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        struct op_slot *s = &op->slots[i];
        uint64_t due = s->phase == PHASE_RETRY ? op_retry_ms(op, s) : 0;

        if (s->phase == PHASE_ASKED && !op_slot_reachable(w, op, i))
            s->phase = PHASE_DOWN;
        else if (s->phase == PHASE_DOWN && op_slot_reachable(w, op, i))
            s->phase = PHASE_IDLE;
        else if (s->phase == PHASE_RETRY && due <= w->now_ms)
            s->phase = PHASE_IDLE;
        else if (s->phase == PHASE_RETRY && due < next)
            next = due;
    }
    return next;
}

/* Asks the next slot, and returns it; -1 when there is none. */
static int read_ask_one(struct worker *w, struct op *op, read_ask_fn *ask, struct effects *out)
{
    int slot = read_pick(w, op);

    if (slot >= 0)
        ask(w, op, (uint32_t)slot, out);
    return slot;
}

/* When the slowest outstanding answer deserves a hedge; UINT64_MAX if none is outstanding, or
 * nobody is left to ask. */
static uint64_t read_hedge_ms(const struct worker *w, const struct op *op)
{
    uint32_t delay = hedge_delay_ms(w, op);
    uint64_t last = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->slots[i].phase == PHASE_ASKED && op->slots[i].asked_ms > last)
            last = op->slots[i].asked_ms;
    return last && delay != UINT32_MAX ? last + delay : UINT64_MAX;
}

/* Asks one more slot, if there is credit for it; returns when the next hedge is due. */
static uint64_t read_hedge(struct worker *w, struct op *op, read_ask_fn *ask, struct effects *out)
{
    int slot;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->slots[i].phase == PHASE_ASKED)
            hedge_late(w, op, i);
    if (!hedge_take(w)) {
        uint64_t stopped_ms = read_hedge_ms(w, op) + HEDGE_LATE_MS;

        if (op->kind == OP_GET && w->now_ms < stopped_ms)
            return stopped_ms;
        if (op->kind != OP_GET || !hedge_finds_stopped(w, op, (uint32_t)read_pick(w, op)))
            return UINT64_MAX; /* until a silent slot is asked again */
    }
    slot = read_ask_one(w, op, ask, out);
    assert(slot >= 0); /* else none would have been due */
    w->stats.n_hedges++;
    worker_trace(out, TRACE_HEDGE, op->partition, (uint64_t)slot);
    return read_hedge_ms(w, op);
}

uint64_t read_silent_ms(const struct worker *w, const struct op *op, uint32_t slot)
{
    uint64_t ms = op_resend_ms(w, op, slot);

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->entry.slots[i].state == SLOT_READY && op->slots[i].phase == PHASE_IDLE &&
            op_slot_reachable(w, op, i) && op_resend_ms(w, op, i) < ms)
            ms = op_resend_ms(w, op, i);
    return op->slots[slot].asked_ms + ms;
}

void read_ask_instead(struct worker *w, struct op *op, uint32_t slot, read_ask_fn *ask,
                      struct effects *out)
{
    struct op_slot *s = &op->slots[slot];
    int other = read_pick(w, op);

    if (other < 0) {
        ask(w, op, slot, out);
        return;
    }
    hedge_silent(w, op, slot);
    s->asked_ms = w->now_ms; /* it may still reply, and is timed afresh */
    if (s->tries < UINT8_MAX)
        s->tries++;
    ask(w, op, (uint32_t)other, out);
}

/* True if the slot was asked and counts as silent at at_ms. No slot does within
 * COORDINATOR_RESEND_MS, which is tested first to spare most reads the computation. */
static bool is_silent_by(const struct worker *w, const struct op *op, uint32_t slot, uint64_t at_ms)
{
    const struct op_slot *s = &op->slots[slot];

    return s->phase == PHASE_ASKED && s->asked_ms + COORDINATOR_RESEND_MS <= at_ms &&
           read_silent_ms(w, op, slot) <= at_ms;
}

/* Calls read_ask_instead for each silent slot. Returns when the next slot falls silent, or `next`
 * if that is sooner. */
static uint64_t read_resend(struct worker *w, struct op *op, uint64_t next, read_ask_fn *ask,
                            struct effects *out)
{
    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (is_silent_by(w, op, i, w->now_ms))
            read_ask_instead(w, op, i, ask, out);
    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (is_silent_by(w, op, i, next))
            next = read_silent_ms(w, op, i);
    return next;
}

/* Replies that the read needs before it can go on. */
static uint32_t read_need(const struct op *op)
{
    return op->stage == STAGE_SCAN && op->scan.asks_one ? 1 : op->need;
}

static struct op_tally read_ask_more(struct worker *w, struct op *op, read_ask_fn *ask,
                                     struct effects *out)
{
    struct op_tally t = op_tally(op);
    uint32_t wanted =
        op->held == HELD_ASKED || op->all_until_ms ? op->entry.n_slots : read_need(op);

    while (t.done + t.asked < wanted && read_ask_one(w, op, ask, out) >= 0) {
        t.idle--;
        t.asked++;
    }
    return t;
}

/* Asks the slot that a feed's read names, before all others. False: the read has ended. */
static bool read_ask_required(struct worker *w, struct op *op, read_ask_fn *ask,
                              struct effects *out)
{
    int slot = feed_read_slot(op), err = op->stage == STAGE_READ ? feed_read_refusal(w, op) : 0;

    if (err)
        op_reply_error(w, op, err, out);
    else if (op->stage != STAGE_BACK && slot >= 0 && op->slots[slot].phase == PHASE_IDLE &&
             op_slot_reachable(w, op, (uint32_t)slot))
        ask(w, op, (uint32_t)slot, out);
    return !err;
}

/* Lets a write-back ask slots that refused it with NO_SPACE once more, marked as needed. This is
 * the last resort: gets must not use up the space that a full node reserves for deletes. */
static bool read_insists(struct op *op)
{
    bool insists = false;

    for (uint32_t i = 0; op->stage == STAGE_BACK && i < op->entry.n_slots; i++) {
        struct op_slot *s = &op->slots[i];

        if (s->phase != PHASE_REFUSED || s->refusal != ERR_NO_SPACE || s->needed)
            continue;
        s->phase = PHASE_IDLE;
        s->needed = insists = true;
    }
    return insists;
}

void read_review(struct worker *w, struct op *op, read_ask_fn *ask, struct effects *out)
{
    uint64_t next = read_refresh(w, op), hedge;
    struct op_tally t;

    if (op->required && read_need(op) == op->need && !read_ask_required(w, op, ask, out))
        return;
    t = read_ask_more(w, op, ask, out);
    if (t.done + t.asked + t.retry < op->need && op->stage == STAGE_BACK &&
        get_goes_without(w, op, out))
        return;
    if (t.done + t.asked + t.retry < op->need && read_insists(op))
        t = read_ask_more(w, op, ask, out);
    if (t.done + t.asked + t.retry < op->need && t.done + t.asked + t.retry < read_need(op)) {
        op_reply_error(w, op,
                       t.refusal && !op_refusal_passes(t.refusal) ? t.refusal : ERR_NO_QUORUM, out);
        return;
    }
    hedge = t.done < op->need ? read_hedge_ms(w, op) : UINT64_MAX;
    if (hedge <= w->now_ms)
        hedge = read_hedge(w, op, ask, out);
    op_arm(w, op, read_resend(w, op, hedge < next ? hedge : next, ask, out));
}

void read_start(struct worker *w, struct op *op, read_ask_fn *ask, struct effects *out)
{
    for (uint32_t i = 0; op->level == LEVEL_ALL && i < op->entry.n_slots; i++) {
        if (op->entry.slots[i].state != SLOT_JOINING)
            continue;
        op_reply_error(w, op, ERR_NO_QUORUM, out); /* "all" cannot be had while one is filling */
        return;
    }
    hedge_earn(w);
    read_review(w, op, ask, out);
}

void read_note_refusal(const struct worker *w, struct op *op, uint32_t slot, int err)
{
    struct op_slot *s = &op->slots[slot];

    s->refusal = (uint16_t)err;
    s->phase = op_refusal_passes(err) ? PHASE_RETRY : PHASE_REFUSED;
    s->asked_ms = w->now_ms;
}

void read_refused(struct worker *w, struct op *op, uint32_t slot, int err, read_ask_fn *ask,
                  struct effects *out)
{
    read_note_refusal(w, op, slot, err);
    read_review(w, op, ask, out);
}
