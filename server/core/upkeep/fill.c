/* fill: the stages of filling a slot. fill.h says what they are for, and why they are safe.
 *
 * After a restart, a fill whose fact is on disk goes on with COPY: its range was clean when it
 * began, and only the fill has written there since. A MOVE goes on with FLOORS instead, to learn
 * whether its source is sealed already. If it is, SEAL follows, and the time limit applies as
 * before.
 *
 * Replies are only noted when they arrive. fill_drain acts on them, where there is room for
 * effects.
 */
#include "server/core/upkeep/fill.h"

#include "proto/base/array.h"
#include "proto/base/number.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"
#include "server/core/upkeep/salvage.h"

#include <assert.h>
#include <stdlib.h>

/* ---- the table ----------------------------------------------------------------------------- */

static struct fill *fill_of(const struct worker *w, uint32_t partition)
{
    struct fills *fs = w->fills;

    for (uint32_t i = 0; i < fs->n; i++)
        if (fs->list[i].partition == partition && fs->list[i].stage != FILL_STAGE_ENDED)
            return &fs->list[i];
    return NULL;
}

/* A fill may become STUCK in any stage before READY, and ENDED in any stage.
 *
 *   NEW --> WIPE --> FLOORS --> NOTE --> COPY -- joins --> [TAKE] -------> READY
 *    |                 ^         |       ^ ^                                 ^
 *    '-- restart ------+---------|-------' | MOVE                            |
 *                                |         v                                 |
 *               the source is    |        WAIT <--> SEAL --> FINAL --> [TAKE]
 *               sealed already   '-------------------^
 *
 * WAIT returns to COPY while no slot may be sealed. SEAL returns to WAIT if the source refuses.
 */
#define STUCK_OR_ENDED (1u << FILL_STAGE_STUCK | 1u << FILL_STAGE_ENDED)

static const uint16_t moves[] = {
    [FILL_STAGE_NEW] = 1u << FILL_STAGE_WIPE | 1u << FILL_STAGE_FLOORS | 1u << FILL_STAGE_COPY,
    [FILL_STAGE_WIPE] = 1u << FILL_STAGE_FLOORS | STUCK_OR_ENDED,
    [FILL_STAGE_FLOORS] = 1u << FILL_STAGE_NOTE | STUCK_OR_ENDED,
    [FILL_STAGE_NOTE] = 1u << FILL_STAGE_COPY | 1u << FILL_STAGE_SEAL | STUCK_OR_ENDED,
    [FILL_STAGE_COPY] =
        1u << FILL_STAGE_WAIT | 1u << FILL_STAGE_TAKE | 1u << FILL_STAGE_READY | STUCK_OR_ENDED,
    [FILL_STAGE_WAIT] = 1u << FILL_STAGE_COPY | 1u << FILL_STAGE_SEAL | STUCK_OR_ENDED,
    [FILL_STAGE_SEAL] = 1u << FILL_STAGE_WAIT | 1u << FILL_STAGE_FINAL | STUCK_OR_ENDED,
    [FILL_STAGE_FINAL] = 1u << FILL_STAGE_TAKE | 1u << FILL_STAGE_READY | STUCK_OR_ENDED,
    [FILL_STAGE_TAKE] = 1u << FILL_STAGE_READY | STUCK_OR_ENDED,
    [FILL_STAGE_READY] = 1u << FILL_STAGE_ENDED,
    [FILL_STAGE_STUCK] = 1u << FILL_STAGE_ENDED,
    [FILL_STAGE_ENDED] = 0,
};

void fill_enter(struct worker *w, struct fill *f, enum fill_stage stage)
{
    assert(moves[f->stage] & 1u << stage);
    f->stage = (uint8_t)stage;
    f->asked = false;
    f->due_ms = w->now_ms;
    if (stage == FILL_STAGE_READY && f->moves)
        heal_note_unseen_replies(w);
}

/* When the job is being cancelled, or the step is the steward's, a fill that cannot finish gives up
 * instead of waiting. */
static bool is_cancelled(const struct worker *w)
{
    const struct wire_job *job = ring_job(w->ring);

    return !job || job->state == JOB_CANCELLING;
}

static void later(struct worker *w, struct fill *f, uint64_t ms)
{
    f->asked = false;
    f->due_ms = w->now_ms + ms;
}

static bool has_fill(const struct worker *w, uint32_t partition, uint64_t incarnation)
{
    const struct fill *f = fill_of(w, partition);

    return f && f->incarnation == incarnation;
}

static int add(struct worker *w, uint32_t partition, const struct ring_home *home)
{
    struct fills *fs = w->fills;
    const struct floor *floor = floor_of(w, partition);
    struct fill *f = array_grow(fs->list, &fs->cap, fs->n + 1, sizeof *f);

    if (!f)
        return -ERR_NO_MEMORY;
    fs->list = f;
    if (fs->n == 0) /* the links may have changed since the last job */
        fs->windows = (struct fill_windows){0};
    f = &fs->list[fs->n++];
    *f = (struct fill){.partition = partition,
                       .stage = FILL_STAGE_NEW,
                       .slot = home->slot,
                       .incarnation = home->incarnation,
                       .moves = home->stay == STAY_FOLLOWS,
                       .was_resumed = floor && floor->noted};
    if (!f->was_resumed) {
        fill_enter(w, f, FILL_STAGE_WIPE);
    } else if (f->moves) {
        f->sealed_ms = w->now_ms; /* the source may be sealed */
        fill_enter(w, f, FILL_STAGE_FLOORS);
    } else {
        fill_enter(w, f, FILL_STAGE_COPY);
    }
    return 0;
}

static bool may_have_strong_records(const struct worker *w)
{
    return w->has_strong || ring_may_have_decisions(w->ring);
}

/* A fill that was resumed after a restart may still be copying when the ring makes its slot READY.
 * From then on no strong record may enter but by its leader's word. */
static void stop_copying(struct worker *w, uint32_t partition)
{
    struct floor *floor = floor_of(w, partition);

    if (!floor || !may_have_strong_records(w))
        return;
    antientropy_freeze(w, partition);
    floor->has_copies_landing = antientropy_is_merging(w, partition);
}

/* A slot that has joined lacks the strong writes since its last comparison. */
static void catch_up(struct worker *w, const struct fill *f)
{
    struct ring_entry e;

    ring_lookup(w->ring, f->partition, &e);
    for (uint32_t i = 0; i < e.n_slots; i++)
        if (e.slots[i].state == SLOT_READY && i != f->slot)
            antientropy_heard(w, f->partition, i, false);
}

/* Ends the fills that the ring has decided: the slot is READY here, or no longer to be filled
 * here. */
static void end_decided(struct worker *w)
{
    struct fills *fs = w->fills;

    for (uint32_t i = 0; i < fs->n; i++) {
        struct fill *f = &fs->list[i];
        struct ring_home home = {0};

        if (f->stage == FILL_STAGE_ENDED)
            continue;
        if (f->partition < ring_wire(w->ring)->n_partitions)
            home = ring_home(w->ring, f->partition, w->node);
        if (home.incarnation == f->incarnation && home.stay != STAY_READY)
            continue;
        if (home.incarnation == f->incarnation && f->sealed_ms)
            f->pause_us = (w->now_ms - f->sealed_ms) * 1000 + 500; /* a clock of milliseconds */
        if (home.incarnation == f->incarnation)
            floor_purge(w, f->partition);
        fill_enter(w, f, FILL_STAGE_ENDED);
        if (home.incarnation == f->incarnation)
            stop_copying(w, f->partition);
        if (home.incarnation == f->incarnation && !f->moves && may_have_strong_records(w))
            catch_up(w, f);
    }
}

int fill_recv_ring(struct worker *w)
{
    uint32_t n = ring_wire(w->ring)->n_partitions;

    end_decided(w);
    for (uint32_t p = 0; p < n; p++) {
        struct ring_home home;

        if (ring_owner(w->ring, p, w->n_workers) != w->index)
            continue;
        home = ring_home(w->ring, p, w->node);
        if ((home.stay == STAY_JOINS || home.stay == STAY_FOLLOWS) &&
            !has_fill(w, p, home.incarnation) && add(w, p, &home) < 0)
            return -ERR_NO_MEMORY;
    }
    return 0;
}

void fill_recv_permit(struct worker *w, const struct event *in)
{
    struct fill_permit before = w->fills->permit;

    w->fills->permit = in->u.permit;
    if (before.limit_per_s != in->u.permit.limit_per_s ||
        before.least_per_s != in->u.permit.least_per_s)
        antientropy_share_anew(w);
    for (uint32_t i = 0; i < w->fills->n; i++)
        if (w->fills->list[i].stage == FILL_STAGE_WAIT)
            w->fills->list[i].due_ms = w->now_ms;
}

/* ---- what others may do with our slots ----------------------------------------------------- */

bool fill_is_under_way(const struct worker *w, uint32_t partition)
{
    return fill_of(w, partition) != NULL;
}

bool fill_abandon(struct worker *w, uint32_t partition)
{
    struct fill *f = fill_of(w, partition);

    if (f && f->stage < FILL_STAGE_READY)
        fill_enter(w, f, FILL_STAGE_STUCK);
    return f && f->stage == FILL_STAGE_STUCK && !f->was_resumed;
}

bool fill_is_sealed(const struct worker *w, uint32_t partition)
{
    const struct floor *f = floor_of(w, partition);
    const struct ring_move *move;

    if (!f || !f->sealed_for)
        return false;
    move = ring_move(w->ring, partition);
    return move && move->incarnation == f->sealed_for;
}

bool fill_takes_puts(const struct worker *w, uint32_t partition)
{
    const struct fill *f = fill_of(w, partition);

    return f && !f->moves && f->stage >= FILL_STAGE_COPY;
}

bool fill_takes_passed(const struct worker *w, uint32_t partition, uint64_t incarnation)
{
    const struct fill *f = fill_of(w, partition);

    return f && f->moves && f->incarnation == incarnation && f->stage >= FILL_STAGE_COPY &&
           f->stage <= FILL_STAGE_FINAL;
}

/* ---- asking -------------------------------------------------------------------------------- */

static bool may_ask(const struct worker *w, const struct ring_entry *e, uint32_t slot)
{
    const struct ring_slot *s = &e->slots[slot];

    return s->state == SLOT_READY && s->node != w->node && worker_node_up(w, s->node);
}

/* A source in our zone comes first, even if others are as near: traffic between zones is billed. */
static bool is_nearer(const struct worker *w, uint32_t node, uint32_t other)
{
    if (w->nodes[node].slow != w->nodes[other].slow)
        return w->nodes[other].slow;
    if (w->nodes[node].near != w->nodes[other].near)
        return w->nodes[node].near;
    return distance_is_nearer(worker_distance_ms(w, node), worker_distance_ms(w, other));
}

/* A MOVE has one source. A joining slot takes the nearest source that it has not copied completely,
 * so that the others have little left to send. The search starts at a slot that depends on the
 * partition, to spread the many concurrent fills over the sources. */
static bool choose_source(const struct worker *w, const struct fill *f, const struct ring_entry *e,
                          uint32_t *ret_slot)
{
    bool is_found = false;

    *ret_slot = f->slot;
    if (f->moves)
        return may_ask(w, e, f->slot);
    for (uint32_t i = 0; i < e->n_slots; i++) {
        uint32_t slot = (f->partition + i) % e->n_slots;

        if (f->n_whole[slot] >= FILL_WHOLE || !may_ask(w, e, slot))
            continue;
        if (!is_found || is_nearer(w, e->slots[slot].node, e->slots[*ret_slot].node))
            *ret_slot = slot;
        is_found = true;
    }
    return is_found;
}

static void ask(struct worker *w, struct fill *f, enum wire_fill_step step, struct effects *out)
{
    struct wire_peer msg = {.type = PEER_FILL, .deadline_ms = FILL_ANSWER_MS};
    struct ring_entry e;
    struct addr to = {.kind = ADDR_NODE};
    uint32_t slot;

    ring_lookup(w->ring, f->partition, &e);
    if (!choose_source(w, f, &e, &slot)) {
        later(w, f, FILL_AGAIN_MS);
        return;
    }
    to.node = e.slots[slot].node;
    to.worker = ring_owner(w->ring, f->partition, w->nodes[to.node].n_workers);
    f->question = id_make(OWNER_FILL, ++w->fills->n_questions);
    msg.id = f->question;
    msg.hlc = w->clock.last;
    msg.ring_epoch = ring_epoch(w->ring);
    msg.replica = (struct wire_replica){.partition = f->partition,
                                        .slot = slot,
                                        .incarnation = e.slots[slot].incarnation,
                                        .fence = e.fence};
    msg.u.fill.step = step;
    msg.u.fill.incarnation = f->incarnation;
    f->asked = true;
    f->due_ms = w->now_ms + FILL_ANSWER_MS;
    worker_send(w, to, &msg, NULL, out);
}

static bool take_floors(struct worker *w, const struct fill *f, const struct wire_peer *msg)
{
    struct floor *floor = floor_of(w, f->partition);
    struct purge_floor opened = msg->u.fill_reply.opened, closed = msg->u.fill_reply.closed;
    bool news = floor && !(purge_floor_covers(floor->opened, opened) &&
                           purge_floor_covers(floor->closed, closed) &&
                           kept_floor_covers(floor->feed, msg->u.fill_reply.kept));

    if (news) {
        floor->opened = purge_floor_max(floor->opened, opened);
        floor->closed = purge_floor_max(floor->closed, closed);
        floor->feed = kept_floor_max(floor->feed, msg->u.fill_reply.kept);
    }
    floor_settle(w, f->partition, msg->u.fill_reply.settled);
    return news;
}

void fill_take_promise(struct worker *w, uint32_t partition, struct promise promise)
{
    struct floor *floor = floor_of(w, partition);
    struct fill *f;

    if (!floor || promise_covers(floor->promised, promise))
        return;
    floor->promised = promise_max(floor->promised, promise);
    f = fill_of(w, partition);
    if (f)
        f->floors_changed = true;
}

void fill_recv_reply(struct worker *w, const struct wire_peer *msg)
{
    struct fill *f = fill_of(w, msg->replica.partition);

    if (!f || !f->asked || f->question != msg->id)
        return;
    if (msg->error) { /* most likely the source does not have the ring yet */
        f->damaged = msg->error == ERR_CORRUPT;
        if (f->stage == FILL_STAGE_SEAL && (f->damaged || msg->error == ERR_NOT_YET)) {
            fill_enter(w, f, FILL_STAGE_WAIT);
            /* A sealed source says NOT_YET too, while it lacks our fence version. */
            if (f->damaged || !f->repeats_seal)
                f->sealed_ms = 0; /* the source still serves: no time limit applies */
            w->fills->was_refused = true;
        }
        later(w, f, f->damaged ? FILL_TELL_MS : FILL_AGAIN_MS);
        return;
    }
    if (floor_is_early(w, f->partition, msg->u.fill_reply.closed, msg)) {
        later(w, f, FILL_AGAIN_MS);
    } else if (f->stage == FILL_STAGE_FLOORS) {
        f->sealed_ms = msg->u.fill_reply.sealed ? w->now_ms : 0;
        take_floors(w, f, msg);
        fill_enter(w, f, FILL_STAGE_NOTE);
    } else if (f->stage == FILL_STAGE_SEAL) {
        f->damaged = false;
        f->floors_changed |= take_floors(w, f, msg);
        memset(f->n_whole, 0, sizeof f->n_whole);
        fill_enter(w, f, FILL_STAGE_FINAL);
    }
}

/* ---- the store ----------------------------------------------------------------------------- */

/* Names the incarnation: what was stored for one says nothing about the next. */
static uint64_t cookie_of(uint32_t partition, uint64_t incarnation)
{
    return id_make(OWNER_FILL, incarnation << 32 | partition);
}

static void wipe(struct worker *w, struct fill *f, struct effects *out)
{
    struct effect *e = worker_emit(out, EFFECT_WIPE);

    f->asked = true;
    f->due_ms = FILL_NEVER_MS;
    e->u.wipe.cookie = cookie_of(f->partition, f->incarnation);
    e->u.wipe.range = ring_range(w->ring, f->partition);
}

static void note(struct worker *w, struct fill *f, struct effects *out)
{
    if (!floor_note(w, f->partition, cookie_of(f->partition, f->incarnation), out)) {
        later(w, f, FILL_AGAIN_MS);
        return;
    }
    f->asked = true; /* a disk may hang */
    f->due_ms = f->sealed_ms ? f->sealed_ms + FILL_FINAL_MS : FILL_NEVER_MS;
}

void fill_recv_stored(struct worker *w, const struct event *in)
{
    uint32_t partition = (uint32_t)in->u.stored.cookie;
    struct floor *floor = floor_of(w, partition);
    struct fill *f = fill_of(w, partition);
    int error = in->u.stored.error;

    if (partition & FILL_COOKIE_PASSED)
        w->fills->n_landing[partition & ~FILL_COOKIE_PASSED]--;
    if (!f || !f->asked || !floor ||
        in->u.stored.cookie != cookie_of(partition, floor->incarnation))
        return;
    if (error && is_cancelled(w)) {
        fill_enter(w, f, FILL_STAGE_STUCK);
        return;
    }
    if (error) {
        later(w, f, FILL_TELL_MS); /* no space, most likely */
        return;
    }
    switch ((enum fill_stage)f->stage) {
    case FILL_STAGE_WIPE:
        fill_enter(w, f, FILL_STAGE_FLOORS);
        break;
    case FILL_STAGE_NOTE:
        floor->noted = true;
        fill_enter(w, f, f->sealed_ms ? FILL_STAGE_SEAL : FILL_STAGE_COPY);
        break;
    case FILL_STAGE_TAKE:
        fill_enter(w, f, FILL_STAGE_READY);
        break;
    default:
        break;
    }
}

/* ---- comparisons --------------------------------------------------------------------------- */

static bool compares(const struct fill *f)
{
    return f->stage == FILL_STAGE_COPY || f->stage == FILL_STAGE_FINAL;
}

/* Number of slots that a joining slot has to copy. An added slot needs all READY slots. A
 * replacement needs a majority of the counted slots, which include the lost one. */
static uint32_t n_sources(const struct fill *f, const struct ring_entry *e)
{
    return e->slots[f->slot].state == SLOT_JOINING ? e->n_ready : e->n_counted / 2 + 1;
}

/* True if a comparison may begin now. Then fills *s in. */
static bool may_compare(struct worker *w, const struct fill *f, struct comparison *s)
{
    struct ring_entry e;
    uint32_t slot;

    if (!compares(f) || f->compare_ms > w->now_ms || antientropy_has_comparison(w, f->partition) ||
        !floor_takes_in(w, f->partition))
        return false;
    ring_lookup(w->ring, f->partition, &e);
    if (!choose_source(w, f, &e, &slot) ||
        !antientropy_may_fill_from(w, e.slots[slot].node, f->stage == FILL_STAGE_FINAL))
        return false;
    s->partition = f->partition;
    s->own_slot = f->slot;
    s->slot = slot;
    s->node = e.slots[slot].node;
    s->fence = e.fence;
    s->own_incarnation = s->filling = f->incarnation;
    s->incarnation = e.slots[slot].incarnation;
    s->closed = floor_closed(w, f->partition);
    s->sealed = f->stage == FILL_STAGE_FINAL;
    s->urgent = true;
    s->skips_sources = !f->moves && n_sources(f, &e) + 1 < e.n_counted;
    s->n_read = f->n_read[slot];
    /* A fill whose source is sealed has read all leaves already, perhaps before a restart. */
    s->reads = f->stage == FILL_STAGE_COPY &&
               s->n_read < (ring_row(w->ring, f->partition) ? 1 : ring_n_leaves(w->ring));
    if (s->reads && slot == f->read_slot)
        s->pull.after = f->read_up_to;
    return true;
}

bool fill_next(struct worker *w, struct comparison *s)
{
    struct fills *fs = w->fills;

    for (uint32_t i = 0; i < fs->n; i++) {
        fs->cursor = fs->cursor + 1 < fs->n ? fs->cursor + 1 : 0;
        if (may_compare(w, &fs->list[fs->cursor], s))
            return true;
    }
    return false;
}

/* Number of READY slots that have been copied completely. */
static uint32_t count_whole(const struct fill *f, const struct ring_entry *e)
{
    uint32_t n = 0;

    for (uint32_t s = 0; s < e->n_slots; s++)
        n += e->slots[s].state == SLOT_READY && f->n_whole[s] >= FILL_WHOLE;
    return n;
}

/* True if a joining slot has copied enough. */
static bool has_joined(const struct worker *w, const struct fill *f)
{
    struct ring_entry e;

    ring_lookup(w->ring, f->partition, &e);
    return count_whole(f, &e) >= n_sources(f, &e);
}

/* True if a complete comparison leaves no doubt that the source has nothing more. */
static bool is_proof(const struct fill *f, const struct comparison *s)
{
    return s->row && !s->reads && (s->sealed || !f->moves);
}

/* True if a MOVE may seal its source after this complete comparison. A row that further comparisons
 * bring no closer is sealed too: the alternative is a MOVE without end. */
static bool has_caught_up(const struct worker *w, const struct fill *f, const struct comparison *s)
{
    uint64_t quick_ms = FILL_QUICK_MS + (uint64_t)FILL_QUICK_TRIPS * worker_distance_ms(w, s->node);

    if (s->row && s->reads) /* the first sums of a row are slow: not in the pause */
        return false;
    if (fill_lags(w, f->partition) && !fill_is_limited(w)) /* a sealed fetch ignores the limit */
        quick_ms = max_u64(quick_ms, FILL_LAGGING_MS);
    return s->n_pulled <= FILL_FEW_RECORDS || w->now_ms - s->begun_ms <= quick_ms ||
           (s->row && f->n_whole[s->slot] >= FILL_WHOLE);
}

void fill_compared(struct worker *w, const struct comparison *s, bool equal, bool whole)
{
    struct fill *f = fill_of(w, s->partition);
    uint32_t again_ms;

    if (!f || f->incarnation != s->filling || !compares(f))
        return;
    f->damaged = s->damaged;
    if ((s->damaged || s->failed) && is_cancelled(w)) {
        fill_enter(w, f, FILL_STAGE_STUCK);
        return;
    }
    if (s->reads && !s->young) /* nothing was left out */
        f->n_read[s->slot] = s->n_read + s->pull.at;
    if (s->reads && !s->young && s->row) {
        f->read_slot = s->slot;
        f->read_up_to = s->pull.after;
    }
    if (s->reads && !s->young &&
        antientropy_row_cut_progress(s)) { /* s->pull is about one part only */
        f->n_read[s->slot] = s->whole;
        f->read_up_to = *antientropy_row_cut_progress(s);
    }
    if (equal || (whole && is_proof(f, s)))
        f->n_whole[s->slot] = FILL_WHOLE;
    else if (whole && f->n_whole[s->slot] < FILL_WHOLE)
        f->n_whole[s->slot]++;
    /* Records were left out: the source is healing them. */
    again_ms = s->young ? FILL_TELL_MS : FILL_AGAIN_MS;
    f->compare_ms = f->due_ms = equal || whole ? w->now_ms : w->now_ms + again_ms;
    if (f->moves ? f->stage == FILL_STAGE_FINAL && f->n_whole[f->slot] >= FILL_WHOLE
                 : has_joined(w, f))
        fill_enter(w, f, f->floors_changed ? FILL_STAGE_TAKE : FILL_STAGE_READY);
    else if (f->moves && f->stage == FILL_STAGE_COPY &&
             (equal || (whole && has_caught_up(w, f, s))))
        fill_enter(w, f, FILL_STAGE_WAIT);
}

/* ---- telling ------------------------------------------------------------------------------- */

static enum wire_fill_phase phase_of(const struct fill *f)
{
    switch ((enum fill_stage)f->stage) {
    case FILL_STAGE_WIPE:
    case FILL_STAGE_FLOORS:
    case FILL_STAGE_NOTE:
    case FILL_STAGE_COPY:
        return f->sealed_ms ? FILL_SEALED : FILL_COPYING;
    case FILL_STAGE_WAIT:
        return FILL_CAUGHT_UP;
    case FILL_STAGE_SEAL: /* sealed already, or about to be */
    case FILL_STAGE_FINAL:
    case FILL_STAGE_TAKE:
        return f->moves ? FILL_SEALED : FILL_COPYING;
    case FILL_STAGE_READY:
        return FILL_READY;
    case FILL_STAGE_STUCK:
        return FILL_STUCK;
    case FILL_STAGE_NEW:
    case FILL_STAGE_ENDED:
        break;
    }
    return FILL_PHASE_NONE;
}

static bool wants_to_tell(const struct worker *w, const struct fill *f)
{
    return f->stage == FILL_STAGE_ENDED || f->told != phase_of(f) ||
           f->told_ms + FILL_TELL_MS <= w->now_ms;
}

static void tell(struct worker *w, struct fill *f, struct effects *out)
{
    struct effect *e = worker_emit(out, EFFECT_FILLING);

    f->told = (uint8_t)phase_of(f);
    f->told_ms = w->now_ms;
    e->u.filling.pause_us = f->pause_us;
    e->u.filling.damaged = f->damaged && f->stage != FILL_STAGE_ENDED;
    e->u.filling.filling = (struct wire_filling){.incarnation = f->incarnation,
                                                 .phase = (enum wire_fill_phase)f->told};
}

/* ---- what becomes runnable ----------------------------------------------------------------- */

/* The fill has caught up, and waits for its turn to seal (fill_pace.c). While sealing is not
 * permitted, it returns to COPY from time to time. */
static void wait_to_seal(struct worker *w, struct fill *f)
{
    if (f->asked && w->fills->permit.seal_until_ms <= w->now_ms) { /* it has waited in vain */
        memset(f->n_whole, 0, sizeof f->n_whole);
        fill_enter(w, f, FILL_STAGE_COPY);
        return;
    }
    f->asked = true;
    f->due_ms = w->now_ms + FILL_TELL_MS;
}

/* True if the source has been sealed, or may have been, for FILL_FINAL_MS. In FLOORS the fill has
 * not heard from its source yet, and cannot tell. */
static bool is_stuck(const struct worker *w, const struct fill *f)
{
    return f->stage > FILL_STAGE_FLOORS && f->stage < FILL_STAGE_READY && f->sealed_ms &&
           f->sealed_ms + FILL_FINAL_MS <= w->now_ms;
}

/* A fill that is past its wipe has waited for what was passed on to earlier ones. */
uint64_t fill_bands_landing(const struct worker *w)
{
    uint64_t bands = 0;

    for (uint32_t p = w->floors->n_shared; p < w->floors->n; p++) {
        const struct fill *f = w->fills->n_landing[p] > 0 ? fill_of(w, p) : NULL;

        if (w->fills->n_landing[p] > 0 && (!f || f->stage == FILL_STAGE_WIPE))
            bands |= floor_row_bands(w, p);
    }
    return bands;
}

/* True if records of an earlier incarnation are under way, or of an ended slot in another row that
 * may have had these keys. They would land in the range after the wipe. */
static bool is_something_on_its_way(struct worker *w, uint32_t partition)
{
    return antientropy_has_comparison(w, partition) || heal_is_merging(w, partition) ||
           w->fills->n_landing[partition] > 0 || split_handoff_is_landing(w, partition);
}

static void go_on(struct worker *w, struct fill *f, struct effects *out)
{
    struct comparison s;

    if (f->asked && f->stage != FILL_STAGE_WAIT) /* timed out */
        f->asked = false;
    if (is_stuck(w, f))
        fill_enter(w, f, FILL_STAGE_STUCK);
    switch ((enum fill_stage)f->stage) {
    case FILL_STAGE_WIPE:
        if (salvage_delays_fill(w, f->partition) || is_something_on_its_way(w, f->partition))
            later(w, f, FILL_AGAIN_MS);
        else
            wipe(w, f, out);
        break;
    case FILL_STAGE_FLOORS:
        ask(w, f, FILL_FLOORS, out);
        break;
    case FILL_STAGE_NOTE:
    case FILL_STAGE_TAKE:
        note(w, f, out);
        break;
    case FILL_STAGE_COPY:
    case FILL_STAGE_FINAL:
        if (may_compare(w, f, &s))
            antientropy_look(w);
        later(w, f, FILL_AGAIN_MS); /* the comparison may find no room, or end unreported */
        break;
    case FILL_STAGE_WAIT:
        wait_to_seal(w, f);
        break;
    case FILL_STAGE_SEAL:
        f->repeats_seal = f->sealed_ms != 0;
        f->sealed_ms = f->sealed_ms ? f->sealed_ms : w->now_ms;
        memset(f->n_whole, 0, sizeof f->n_whole);
        ask(w, f, FILL_SEAL, out);
        break;
    case FILL_STAGE_NEW:
    case FILL_STAGE_READY:
    case FILL_STAGE_STUCK:
    case FILL_STAGE_ENDED:
        f->due_ms = FILL_NEVER_MS;
        break;
    }
}

bool fill_drain(struct worker *w, struct effects *out)
{
    struct fills *fs = w->fills;

    if (fs->n > 0)
        fill_take_turns(w);
    for (uint32_t i = 0; i < fs->n && !w->stopping;) {
        struct fill *f = &fs->list[i];

        if (f->due_ms <= w->now_ms) {
            if (!worker_room(w, out))
                return false;
            go_on(w, f, out);
        }
        if (wants_to_tell(w, f)) {
            if (!worker_room(w, out))
                return false;
            tell(w, f, out);
        }
        if (f->stage == FILL_STAGE_ENDED)
            *f = fs->list[--fs->n];
        else
            i++;
    }
    return true;
}

uint64_t fill_deadline_ms(const struct worker *w)
{
    const struct fills *fs = w->fills;
    uint64_t at_ms = fs->n > 0 ? fs->turn_ms : FILL_NEVER_MS;

    for (uint32_t i = 0; i < fs->n && !w->stopping; i++) {
        const struct fill *f = &fs->list[i];
        uint64_t tell_ms = f->told_ms + FILL_TELL_MS;

        at_ms = f->due_ms < at_ms ? f->due_ms : at_ms;
        at_ms = tell_ms < at_ms ? tell_ms : at_ms;
    }
    return at_ms;
}

/* ---- life ---------------------------------------------------------------------------------- */

int fill_init(struct worker *w)
{
    w->fills = calloc(1, sizeof *w->fills);
    return w->fills ? 0 : -ERR_NO_MEMORY;
}

void fill_deinit(struct worker *w)
{
    if (w->fills)
        free(w->fills->list);
    free(w->fills);
}
