/* register_proposer: reads and changes the ring: one operation at a time, one attempt at a time.
 *
 *   IDLE --CHANGE, while leading (register.h)--> as if the decided ring had just been read
 *   IDLE --CHANGE, READ--> PREPARING --a majority has promised--> the ring read is ...
 *
 *     a ring whose voters were not the ones asked (V2)         --> PREPARING, with other voters
 *     the predecessor of the caller's ring, which adds a voter --> SEEDING the caller's ring (V4)
 *     the predecessor of the caller's ring, which adds none    --> ACCEPTING the caller's ring
 *     any other ring known to be decided                       --> settled
 *     the decided epoch with other bytes (register.h)          --> settled; these bytes are served
 *     a ring not known to be decided (V7)                      --> ACCEPTING that ring, unchanged
 *
 *   SEEDING --the new voter has accepted--> ACCEPTING --both majorities (V5)--> decided: settled
 *
 *   refused, or no majority in time: --> RESTING --> PREPARING, asking the decided ring's voters
 *
 * "Settled" means that the operation gets its outcome from the decided ring. An unknown outcome is
 * never guessed. Once the caller's ring has been sent to any voter, only a decided ring of the same
 * epoch shows whether it won. A later ring does not: the caller's may be among its predecessors.
 */
#include "server/core/register/register_impl.h"

#include "proto/level.h"

#include <assert.h>

#define TO(phase) (1u << PROPOSER_##phase)

/* An operation can end in any phase, when its time is over. */
static const unsigned allowed_moves[] = {
    [PROPOSER_IDLE] = TO(PREPARING) | TO(SEEDING) | TO(ACCEPTING),
    [PROPOSER_PREPARING] = TO(IDLE) | TO(PREPARING) | TO(SEEDING) | TO(ACCEPTING) | TO(RESTING),
    [PROPOSER_SEEDING] = TO(IDLE) | TO(PREPARING) | TO(ACCEPTING) | TO(RESTING),
    [PROPOSER_ACCEPTING] = TO(IDLE) | TO(PREPARING) | TO(RESTING),
    [PROPOSER_RESTING] = TO(IDLE) | TO(PREPARING),
};

static void proposer_move(struct register_proposer *p, enum proposer_phase to)
{
    assert(allowed_moves[p->phase] & 1u << to);
    p->phase = to;
}

/* Records `value` as decided: a majority of its voters has confirmed it under our ballot, and
 * accepts no lower ballot. This node then leads, unless its decided ring is a different one. */
static void learn(struct ring_register *r, struct register_value *value)
{
    struct register_proposer *p = &r->proposer;

    register_learn(r, value);
    if (!value_same(value, r->decided))
        return;
    p->lead = p->ballot;
    p->lead_epoch = value->epoch;
}

static void end_attempt(struct register_proposer *p)
{
    value_unref(p->base);
    value_unref(p->read);
    value_unref(p->offered);
    p->base = p->read = p->offered = NULL;
    p->best = (struct wire_ballot){0};
    p->answered.n = 0;
}

/* True if this node is a voter, and has accepted a ring that it does not know to be decided. */
static bool has_undecided(const struct ring_register *r)
{
    return register_voted_epoch(r) > r->decided->epoch && r->decided->level >= LEVEL_DROP_FENCE &&
           set_has(&r->decided->voters, &r->self);
}

/* ---- outcomes ------------------------------------------------------------------------------ */

static struct register_effect *done(struct ring_register *r, uint64_t id,
                                    enum register_outcome outcome, struct register_value *value)
{
    struct register_effect *e = register_emit(r, REGISTER_DONE);

    e->id = id;
    e->outcome = outcome;
    if (value) {
        register_keep(r, value);
        e->epoch = value->epoch;
        e->ring = blob_slice(value->bytes);
    }
    return e;
}

static void finish(struct ring_register *r, enum register_outcome outcome,
                   struct register_value *value)
{
    struct register_proposer *p = &r->proposer;

    if (!p->is_own)
        done(r, p->id, outcome, value);
    p->is_own = false;
    end_attempt(p);
    value_unref(p->wanted);
    p->wanted = NULL;
    proposer_move(p, PROPOSER_IDLE);
}

/* Ends the operation, given that `value` is the current decided ring. */
static void settle(struct ring_register *r, struct register_value *value)
{
    const struct register_proposer *p = &r->proposer;

    if (!p->wanted)
        finish(r, REGISTER_DECIDED, value);
    else if (value->epoch == p->wanted->epoch)
        finish(r, value_same(value, p->wanted) ? REGISTER_DECIDED : REGISTER_CONFLICT, value);
    else
        finish(r, p->sent ? REGISTER_UNKNOWN : REGISTER_CONFLICT, value);
}

/* ---- attempts ------------------------------------------------------------------------------ */

/* Sets `known` to the newer of two rings: the one that our own acceptor has, and the one read
 * last. */
static void choose_known(struct ring_register *r)
{
    struct register_proposer *p = &r->proposer;

    if (ballot_compare(&r->acceptor.accepted, &p->known) <= 0)
        return;
    value_unref(p->known_value);
    p->known = r->acceptor.accepted;
    p->known_value = value_ref(r->acceptor.value);
}

static void begin(struct ring_register *r)
{
    struct register_proposer *p = &r->proposer;
    struct wire_register reg;

    choose_known(r);
    p->ballot = (struct wire_ballot){
        .counter = ++r->counter, .node = r->self, .attempt = r->boot << REGISTER_LED_BITS};
    p->lead.counter = 0;
    p->is_led = false;
    proposer_move(p, PROPOSER_PREPARING);
    p->asked = p->next;
    p->base = value_ref(r->decided);
    p->due_ms = r->now_ms + REGISTER_ROUND_MS;
    r->stats.n_rounds++;
    reg = (struct wire_register){.ballot = p->ballot, .known = p->known};
    for (uint32_t i = 0; i < p->asked.n; i++)
        register_say(r, &p->asked.ids[i], PEER_REGISTER_PREPARE, reg, NULL);
}

static void rest(struct ring_register *r)
{
    struct register_proposer *p = &r->proposer;
    uint64_t ms = REGISTER_REST_MAX_MS;

    if (p->n_failed < 8 && (uint64_t)REGISTER_REST_MS << p->n_failed < ms)
        ms = (uint64_t)REGISTER_REST_MS << p->n_failed;
    p->n_failed++;
    p->n_hops = 0;
    end_attempt(p);
    proposer_move(p, PROPOSER_RESTING);
    p->due_ms = r->now_ms + ms / 2 + prng_below(&r->prng, ms);
}

static void fail(struct ring_register *r)
{
    r->stats.n_failed++;
    r->proposer.next = r->decided->voters;
    rest(r);
}

/* A voter has promised a higher ballot. The first refusal may stem from an old promise (our counter
 * was too low, or we no longer led), so the retry is immediate. Further refusals, and a refused
 * ACCEPT after a PREPARE, mean a competing proposer: pause. */
static void refused(struct ring_register *r)
{
    struct register_proposer *p = &r->proposer;

    if ((p->phase != PROPOSER_PREPARING && !p->is_led) || p->n_failed > 0) {
        fail(r);
        return;
    }
    r->stats.n_failed++;
    p->n_failed++;
    p->next = r->decided->voters;
    end_attempt(p);
    begin(r);
}

/* V2: the voters asked do not fit the ring read, so ask `voters` instead. For an undecided ring
 * these are its predecessor's voters. They know that ring and all its rivals, so the proposer does
 * not chase two rivals in turn. */
static void hop(struct ring_register *r, const struct voter_set *voters)
{
    struct register_proposer *p = &r->proposer;

    r->stats.n_hops++;
    p->next = *voters;
    if (++p->n_hops > REGISTER_HOPS) {
        rest(r);
        return;
    }
    end_attempt(p);
    begin(r);
}

/* ---- the second phase ---------------------------------------------------------------------- */

/* The voter that this ring adds, or NULL. */
static const struct wire_id *added(const struct register_value *v)
{
    for (uint32_t i = 0; i < v->voters.n; i++)
        if (!set_has(&v->before, &v->voters.ids[i]))
            return &v->voters.ids[i];
    return NULL;
}

static void send_accept(struct ring_register *r, const struct wire_id *to)
{
    const struct register_proposer *p = &r->proposer;

    register_say(r, to, PEER_REGISTER_ACCEPT, (struct wire_register){.ballot = p->ballot},
                 p->offered);
}

/* Sends ACCEPT to all voters of the offered ring and of its predecessor that have not replied
 * yet. */
static void send_accepts(struct ring_register *r)
{
    struct register_proposer *p = &r->proposer;

    proposer_move(p, PROPOSER_ACCEPTING);
    p->asked = p->offered->before;
    for (uint32_t i = 0; i < p->offered->voters.n; i++)
        set_add(&p->asked, &p->offered->voters.ids[i]);
    for (uint32_t i = 0; i < p->asked.n; i++)
        if (!set_has(&p->answered, &p->asked.ids[i]))
            send_accept(r, &p->asked.ids[i]);
}

/* Proposes the ring read again, unchanged and without seeding: some voters may already have it, and
 * the others must be able to decide it without them. */
static void offer_again(struct ring_register *r)
{
    struct register_proposer *p = &r->proposer;

    p->offered = value_ref(p->read);
    p->answered.n = 0;
    p->due_ms = r->now_ms + REGISTER_ROUND_MS;
    send_accepts(r);
}

/* Proposes the caller's ring. If it adds a voter, that voter must accept it before the others get
 * it (V4): with two voters, for example, an absent newcomer would block every majority. */
static void offer_wanted(struct ring_register *r)
{
    struct register_proposer *p = &r->proposer;
    const struct wire_id *newcomer = added(p->wanted);

    p->offered = value_ref(p->wanted);
    p->answered.n = 0;
    p->due_ms = r->now_ms + REGISTER_ROUND_MS;
    p->sent = true;
    if (!newcomer) {
        send_accepts(r);
        return;
    }
    proposer_move(p, PROPOSER_SEEDING);
    p->asked = (struct voter_set){.n = 1, .ids = {*newcomer}};
    send_accept(r, newcomer);
}

static void decided(struct ring_register *r)
{
    struct register_proposer *p = &r->proposer;
    struct register_value *value = value_ref(p->offered);

    learn(r, value);
    settle(r, value);
    value_unref(value);
}

void proposer_accepted(struct ring_register *r, const struct wire_id *from,
                       const struct wire_register *reg)
{
    struct register_proposer *p = &r->proposer;

    if ((p->phase != PROPOSER_SEEDING && p->phase != PROPOSER_ACCEPTING) ||
        ballot_compare(&reg->ballot, &p->ballot) != 0 || !set_has(&p->asked, from))
        return;
    if (reg->promised.counter) {
        refused(r);
        return;
    }
    set_add(&p->answered, from);
    if (p->phase == PROPOSER_SEEDING)
        send_accepts(r);
    else if (set_majority(&p->offered->before, &p->answered) &&
             set_majority(&p->offered->voters, &p->answered))
        decided(r);
}

/* ---- the first phase ----------------------------------------------------------------------- */

/* True if the caller's ring was computed from `read`, not from an older ring or from other bytes of
 * the same epoch. */
static bool is_computed_from(const struct register_proposer *p, const struct register_value *read)
{
    return p->wanted && p->wanted->epoch == read->epoch + 1 && !p->is_misled &&
           value_same(read, p->base);
}

/* A majority has promised: acts on the ring read. */
static void judge(struct ring_register *r)
{
    struct register_proposer *p = &r->proposer;
    struct register_value *read = p->read;

    if (!read && p->base->epoch == 1)
        read = p->base; /* nothing was ever accepted */
    if (read && read->epoch == p->base->epoch && !value_same_known(read, p->base)) {
        /* The ring read was never decided: voters have lost the decided ring that they had
         * accepted. */
        r->stats.n_forgotten += set_equal(&p->asked, &p->base->voters);
        read = p->base;
    }
    if (!read || read->epoch < p->base->epoch) {
        /* Normal only if outdated voters were asked, because the decided ring arrived meanwhile. */
        r->stats.n_forgotten += set_equal(&p->asked, &p->base->voters);
        fail(r);
    } else if (read->epoch > p->base->epoch) {
        if (set_equal(&read->voters, &p->asked) || set_equal(&read->before, &p->asked))
            offer_again(r);
        else
            hop(r, &read->before);
    } else if (!set_equal(&read->voters, &p->asked)) {
        hop(r, &read->voters);
    } else if (is_computed_from(p, read)) {
        offer_wanted(r);
    } else if (p->is_own && read == p->read && has_undecided(r)) {
        offer_again(r); /* our acceptor's later ring has lost, and this one replaces it there */
    } else {
        /* An epoch has one decided ring, and its voters have accepted these bytes. If this node had
         * other bytes for the epoch, those were wrong. */
        learn(r, read);
        settle(r, read);
    }
}

/* Makes the reply's ring, which has the highest ballot yet, the ring read. Returns false if the
 * reply is unusable. */
static bool read_better(struct ring_register *r, const struct wire_register *reg,
                        struct register_value *value)
{
    struct register_proposer *p = &r->proposer;
    struct register_value *read = NULL;

    if (value)
        read = value_ref(value);
    else if (reg->ring.len == 0 && ballot_compare(&reg->accepted, &p->known) == 0)
        read = value_ref(p->known_value);
    else if (value_new(reg->ring, reg->before, reg->n_before, &r->cluster, &read) < 0)
        return false;
    value_unref(p->read);
    p->read = read;
    p->best = reg->accepted;
    if (ballot_compare(&p->best, &p->known) > 0) {
        value_unref(p->known_value);
        p->known_value = value_ref(read);
        p->known = p->best;
    }
    return true;
}

void proposer_promised(struct ring_register *r, const struct wire_id *from,
                       const struct wire_register *reg, struct register_value *value)
{
    struct register_proposer *p = &r->proposer;

    if (p->phase != PROPOSER_PREPARING || ballot_compare(&reg->ballot, &p->ballot) != 0 ||
        !set_has(&p->asked, from))
        return;
    if (reg->promised.counter) {
        refused(r);
        return;
    }
    if (ballot_compare(&reg->accepted, &p->best) > 0 && !read_better(r, reg, value)) {
        r->stats.n_dropped++;
        return;
    }
    set_add(&p->answered, from);
    if (set_majority(&p->asked, &p->answered))
        judge(r);
}

/* ---- operations ---------------------------------------------------------------------------- */

/* True if this node read or decided the predecessor of the caller's ring, and has seen no higher
 * ballot counter since. */
static bool leads(const struct ring_register *r)
{
    const struct register_proposer *p = &r->proposer;

    return p->wanted && !p->is_misled && p->lead.counter > 0 && p->lead.counter == r->counter &&
           p->lead_epoch == r->decided->epoch && p->wanted->epoch == r->decided->epoch + 1 &&
           (p->lead.attempt + 1) >> REGISTER_LED_BITS == r->boot;
}

static void lead(struct ring_register *r)
{
    struct register_proposer *p = &r->proposer;

    p->ballot = p->lead;
    p->ballot.attempt++;
    p->lead.counter = 0;
    p->is_led = true;
    p->base = value_ref(r->decided);
    r->stats.n_rounds++;
    r->stats.n_led++;
    offer_wanted(r);
}

static void start(struct ring_register *r, uint64_t id, uint64_t until_ms)
{
    struct register_proposer *p = &r->proposer;

    p->id = id;
    p->until_ms = until_ms;
    p->sent = false;
    p->n_hops = p->n_failed = 0;
    p->next = r->decided->voters;
    if (leads(r))
        lead(r);
    else
        begin(r);
}

/* A caller's operation does the work of our own read too. */
static void yield_own(struct ring_register *r)
{
    if (r->proposer.is_own)
        finish(r, REGISTER_NOTHING, NULL);
}

void proposer_read(struct ring_register *r, uint64_t id, uint64_t until_ms)
{
    yield_own(r);
    if (r->proposer.phase != PROPOSER_IDLE)
        done(r, id, REGISTER_BUSY, NULL);
    else
        start(r, id, until_ms);
}

/* Returns the caller's ring if it may follow the decided ring. Otherwise emits the outcome and
 * returns NULL. */
static struct register_value *take_wanted(struct ring_register *r, uint64_t id, struct slice ring)
{
    struct register_value *wanted, *held = r->decided;
    const char *why = "it is not a ring of this cluster";

    if (value_new(ring, NULL, 0, &r->cluster, &wanted) < 0) {
        done(r, id, REGISTER_REFUSED, NULL)->why = why;
        return NULL;
    }
    if (wanted->epoch <= held->epoch) { /* that epoch is already decided */
        done(r, id, value_same(wanted, held) ? REGISTER_DECIDED : REGISTER_CONFLICT, held);
    } else {
        why = value_next_fault(held, wanted);
        wanted->before = held->voters;
        if (!why)
            return wanted;
        done(r, id, REGISTER_REFUSED, NULL)->why = why;
    }
    value_unref(wanted);
    return NULL;
}

void proposer_change(struct ring_register *r, uint64_t id, uint64_t until_ms, struct slice ring)
{
    struct register_proposer *p = &r->proposer;
    struct register_value *wanted;

    yield_own(r);
    if (p->phase != PROPOSER_IDLE) {
        done(r, id, REGISTER_BUSY, NULL);
        return;
    }
    wanted = take_wanted(r, id, ring);
    if (!wanted)
        return;
    p->wanted = wanted;
    p->is_misled = register_is_misled(r);
    start(r, id, until_ms);
}

/* ---- time ---------------------------------------------------------------------------------- */

/* Begins our own read once the same ring has stayed undecided for a while. */
static void watch_undecided(struct ring_register *r)
{
    struct register_proposer *p = &r->proposer;

    if (p->phase != PROPOSER_IDLE || !has_undecided(r)) {
        p->own_ms = 0;
    } else if (p->own_ms == 0 || p->own_epoch != register_voted_epoch(r)) {
        p->own_ms = r->now_ms + REGISTER_FINISH_MS + prng_below(&r->prng, REGISTER_FINISH_MS);
        p->own_epoch = register_voted_epoch(r);
    } else if (r->now_ms >= p->own_ms) {
        p->own_ms = 0;
        p->is_own = true;
        start(r, 0, r->now_ms + 2 * (uint64_t)REGISTER_ROUND_MS);
    }
}

static void check_time(struct ring_register *r)
{
    struct register_proposer *p = &r->proposer;

    if (r->now_ms >= p->until_ms)
        finish(r, p->sent ? REGISTER_UNKNOWN : REGISTER_NOTHING, NULL);
    else if (r->now_ms >= p->due_ms && p->phase == PROPOSER_RESTING)
        begin(r);
    else if (r->now_ms >= p->due_ms)
        fail(r);
}

void proposer_tick(struct ring_register *r)
{
    if (r->proposer.phase != PROPOSER_IDLE)
        check_time(r);
    watch_undecided(r);
}

uint64_t proposer_deadline_ms(const struct ring_register *r)
{
    const struct register_proposer *p = &r->proposer;

    if (p->phase == PROPOSER_IDLE && has_undecided(r))
        return p->own_ms ? p->own_ms : r->now_ms;
    if (p->phase == PROPOSER_IDLE)
        return UINT64_MAX;
    return p->due_ms < p->until_ms ? p->due_ms : p->until_ms;
}

void proposer_deinit(struct ring_register *r)
{
    struct register_proposer *p = &r->proposer;

    end_attempt(p);
    value_unref(p->wanted);
    value_unref(p->known_value);
}
