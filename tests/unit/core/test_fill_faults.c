/* test_fill_faults: orders of events in which a slot that changes hands could lose something, or
 * stay dark. Each has been, or could have been, a way to do so.
 */
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/fill.h"
#include "tests/unit/core/fill_scene.h"

/* ---- being sealed is short ----------------------------------------------------------------- */

#define N_PARTITIONS 256u
#define N_EACH 50u /* records of a partition, about */

struct times {
    uint64_t sealed_ms[DRAFT_STEPS_MAX], ready_ms[DRAFT_STEPS_MAX];
};

static void note_times(struct cluster *c, uint32_t node, const struct wire_filling *filling)
{
    struct times *t = c->ctx;
    size_t i = filling->incarnation - MOVED;

    assert_int_not_equal(filling->phase, FILL_STUCK);
    if (filling->phase == FILL_SEALED && !t->sealed_ms[i])
        t->sealed_ms[i] = c->now_ms;
    if (filling->phase == FILL_READY && !t->ready_ms[i])
        t->ready_ms[i] = c->now_ms;
}

/* What the driver does with slots that are ready. */
static void end_moves(struct cluster *c, struct times *t)
{
    const struct wire_ring *now = ring_wire(c->ring);
    struct draft d;

    draft_begin(c, 0, &d);
    for (size_t i = 0; i < now->n_steps; i++) {
        const struct wire_step *step = &now->steps[i];

        if (t->ready_ms[step->incarnation - MOVED])
            set_slot(&d, step->partition, step->slot, step->member, SLOT_READY, step->incarnation);
        else
            d.steps[d.wire.n_steps++] = *step;
    }
    draft_decide(c, &d);
    cluster_publish_all(c);
}

/* Many are filled, slowly: those that copy leave the way free for the one that is sealed. */
static void a_sealed_slot_waits_for_no_other(void **state)
{
    struct cluster *c =
        cluster_new(&(struct cluster_options){.n_partitions = N_PARTITIONS, .replicas = 2});
    struct event e = {.type = EVENT_PERMIT};
    struct times times = {0};
    char text[32];
    uint32_t n;

    cluster_start(c);
    for (uint32_t i = 0; i < N_PARTITIONS * N_EACH; i++)
        for (uint32_t k = 0; k < 2; k++)
            cluster_write_record(c, k, cluster_key(i, text), 1000, slice_str("value"), false);
    c->on_filling = note_times;
    c->ctx = &times;
    n = begin_moves(c, 0, 2);
    assert_in_range(n, ANTIENTROPY_COPIES + ANTIENTROPY_FINALS + 1, DRAFT_STEPS_MAX);
    e.u.permit.seal_until_ms = UINT64_MAX;
    e.u.permit.limit_per_s = N_EACH * ANTIENTROPY_RECORD_BYTES_MIN; /* one in a second */
    cluster_step(c, 2, &e);
    cluster_publish_all(c);
    for (uint32_t i = 0; i < 2 * n && ring_wire(c->ring)->n_steps > 0; i++) {
        cluster_pass(c, 1000);
        end_moves(c, &times);
    }
    for (uint32_t i = 0; i < n; i++) {
        assert_true(times.ready_ms[i] > 0);
        assert_in_range(times.ready_ms[i] - times.sealed_ms[i], 0, 5 * CLUSTER_TICK_MS);
    }
    cluster_free(c);
}

/* ---- no room ------------------------------------------------------------------------------ */

static enum cluster_fate count_pulls(struct cluster *c, uint32_t from, uint32_t to,
                                     const struct wire_peer *msg)
{
    *(uint32_t *)c->ctx += msg->type == PEER_PULL;
    return CLUSTER_CARRY;
}

/* It must not fetch the same records again and again. */
static void a_full_node_is_filled_once_it_has_room(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    uint32_t n_questions = 0;

    c->fate = count_pulls;
    c->ctx = &n_questions;
    store_mem_set_full(c->stores[s.to], true);
    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    cluster_pass(c, 10 * ANTIENTROPY_FULL_MS);
    assert_in_range(n_questions, 2, 8);
    store_mem_set_full(c->stores[s.to], false);
    cluster_pass(c, 8 * ANTIENTROPY_FULL_MS);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    cluster_free(c);
}

/* ---- clients come first ------------------------------------------------------------------- */

/* Those of the node that gives: the one that takes has none yet. */
static void copying_rests_when_clients_of_the_source_wait(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    struct worker *from = c->workers[s.from], *to = c->workers[s.to];
    uint64_t rate;

    for (uint32_t i = 0; i < LATENCY_COUNT_MIN; i++)
        latency_add(&from->front, c->now_ms, 10);
    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    assert_in_range(to->fills->theirs_ms, 10, 12);
    to->fills->calm_ms = 1; /* as if they had not waited before */
    to->fills->pace_ms = c->now_ms - FILL_PACE_MS;
    to->fills->permit.least_per_s = 1;
    rate = to->fills->rate = FILL_BYTES_PER_S_BESIDE;
    assert_int_equal(fill_bytes_per_s(to), rate / 2);
    to->fills->theirs_ms = 0; /* they have gone, and those here */
    to->front = (struct latency){0};
    to->fills->pace_ms = c->now_ms - FILL_PACE_MS;
    assert_int_equal(fill_bytes_per_s(to), 2 * rate);
    cluster_free(c);
}

static uint64_t next_rate(struct worker *to, uint32_t clients_wait_ms)
{
    to->now_ms += FILL_PACE_MS;
    fill_heard_clients(to, clients_wait_ms);
    return fill_bytes_per_s(to);
}

/* What the first records cost clients must not count as calm. */
static void calm_is_what_clients_waited_for_before(void **state)
{
    struct scene s = scene_new();
    struct worker *to = s.c->workers[s.to];
    uint64_t first = fill_bytes_per_s(to);

    to->fills->permit.least_per_s = 1;
    fill_heard_clients(to, 40); /* they have come while much was copied */
    to->now_ms += FILL_CALM_AFTER_MS;
    assert_int_equal(fill_bytes_per_s(to), first);
    assert_int_equal(next_rate(to, 10), first);
    assert_int_equal(next_rate(to, 15), first);
    assert_int_equal(next_rate(to, 16), first / 2);
    assert_in_range(next_rate(to, 15), first / 2 + 1, first - 1);
    cluster_free(s.c);
}

/* It is paid for over seconds, and nobody asks for anything meanwhile. */
static void a_long_value_does_not_begin_it_all_anew(void **state)
{
    struct scene s = scene_new();
    struct worker *to = s.c->workers[s.to];
    uint64_t rate;

    to->fills->permit.least_per_s = 1;
    fill_bytes_per_s(to);
    next_rate(to, 10);
    next_rate(to, 100);
    rate = next_rate(to, 100);
    assert_in_range(rate, 1, FILL_BYTES_PER_S_BESIDE / 4);
    to->now_ms += 20 * FILL_PACE_MS;
    to->antientropy->fill_us = to->now_ms * 1000;
    assert_int_equal(next_rate(to, 100), rate / 2);
    to->now_ms += 20 * FILL_PACE_MS; /* nothing was to be had */
    assert_int_equal(next_rate(to, 100), FILL_BYTES_PER_S_BESIDE);
    cluster_free(s.c);
}

/* However fast they are answered: else copying grows until they are not. */
static void copying_is_moderate_while_there_are_clients(void **state)
{
    struct scene s = scene_new();
    struct worker *to = s.c->workers[s.to];

    to->now_ms += LATENCY_NOW_MS + 1; /* what has just been written is forgotten */
    fill_bytes_per_s(to);
    next_rate(to, 0);
    assert_int_equal(next_rate(to, 0), FILL_BYTES_PER_S);
    assert_int_equal(next_rate(to, 1), FILL_BYTES_PER_S_BESIDE);
    to->now_ms += FILL_PACE_MS; /* nothing has come, so nothing is known anew */
    assert_int_equal(fill_bytes_per_s(to), FILL_BYTES_PER_S_BESIDE);
    assert_int_equal(next_rate(to, 0), 4 * FILL_BYTES_PER_S_BESIDE);
    cluster_free(s.c);
}

/* What it fetches once clients have waited for very long. */
static uint64_t rate_in_need(struct cluster *c, struct worker *to, uint64_t least, uint64_t limit)
{
    struct event e = {.type = EVENT_PERMIT,
                      .u.permit = {.least_per_s = least, .limit_per_s = limit}};

    cluster_step(c, to->node, &e);
    for (uint32_t i = 0; i < 20; i++) {
        to->fills->calm_ms = 1;
        to->fills->theirs_ms = 1000;
        to->fills->pace_ms = c->now_ms - FILL_PACE_MS;
        fill_bytes_per_s(to);
    }
    return fill_bytes_per_s(to);
}

/* The same if the node had so many workers. */
static uint64_t least_of_one_in(struct worker *to, uint32_t n_workers)
{
    uint64_t rate = 0;

    to->n_workers = n_workers;
    for (uint32_t i = 0; i < 20; i++) {
        to->fills->calm_ms = 1;
        rate = next_rate(to, 1000);
    }
    to->n_workers = 1;
    return rate;
}

static void copying_never_rests_below_its_least(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    struct worker *to = c->workers[s.to];

    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    assert_int_equal(rate_in_need(c, to, 0, 0), FILL_NODE_BYTES_PER_S_MIN);
    assert_int_equal(least_of_one_in(to, 2), FILL_NODE_BYTES_PER_S_MIN / 2);
    assert_int_equal(least_of_one_in(to, 64), FILL_BYTES_PER_S_MIN);
    assert_int_equal(rate_in_need(c, to, 1000000, 0), 1000000);
    assert_false(fill_is_hurried(to));
    assert_int_equal(rate_in_need(c, to, 50000000, 0), 50000000);
    assert_true(fill_is_hurried(to));
    assert_int_equal(rate_in_need(c, to, 50000000, 2000000), 2000000); /* the limit wins */
    assert_int_equal(rate_in_need(c, to, UINT64_MAX, 0), FILL_BYTES_PER_S);
    cluster_free(c);
}

/* ---- being sealed has an end --------------------------------------------------------------- */

static enum cluster_fate lose_comparisons(struct cluster *c, uint32_t from, uint32_t to,
                                          const struct wire_peer *msg)
{
    return msg->type == PEER_COMPARE && msg->u.compare.filling &&
                   c->filling[from].phase != FILL_COPYING
               ? CLUSTER_LOSE
               : CLUSTER_CARRY;
}

/* The driver has the source serve again if its target is stuck, or if it is gone and was not
 * copying when it was last heard of. */
static void a_target_that_comes_back_knows_that_its_source_is_sealed(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    c->fate = lose_comparisons;
    permit(c, s.to, 60000);
    await_phase(c, s.to, FILL_SEALED);
    cluster_restart(c, s.to);
    for (uint32_t ms = 0; ms < FILL_FINAL_MS / 2; ms += CLUSTER_TICK_MS) {
        cluster_pass(c, CLUSTER_TICK_MS);
        assert_int_equal(c->filling[s.to].phase, FILL_SEALED);
    }
    cluster_pass(c, FILL_FINAL_MS);
    assert_int_equal(c->filling[s.to].phase, FILL_STUCK);
    cluster_restart(c, s.to);
    c->fate = NULL;
    await_phase(c, s.to, FILL_READY);
    assert_has(c, s.to, N_KEYS, "old");
    cluster_free(c);
}

static enum cluster_fate lose_fill_replies(struct cluster *c, uint32_t from, uint32_t to,
                                           const struct wire_peer *msg)
{
    return msg->type == PEER_FILL_REPLY ? CLUSTER_LOSE : CLUSTER_CARRY;
}

/* The source lacks the target's newest fence, and refuses the request to seal. Returns the phase of
 * the target once the time limit of a sealed slot is over. */
static uint32_t phase_after_a_refused_seal(bool is_sealed_before)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    struct draft d;
    uint32_t phase;

    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    if (is_sealed_before) {
        c->fate = lose_fill_replies;
        permit(c, s.to, 1000);
        await_phase(c, s.to, FILL_SEALED);
        c->fate = NULL;
    }
    draft_begin(c, 0, &d);
    d.steps[d.wire.n_steps++] = (struct wire_step){STEP_MOVE, 0, s.slot, s.to, MOVED};
    d.fence[0]++;
    draft_decide(c, &d);
    cluster_publish(c, s.to);
    permit(c, s.to, 1000);
    cluster_pass(c, FILL_FINAL_MS + 2 * FILL_TELL_MS);
    assert_int_equal(c->refusals[PEER_FILL_REPLY], ERR_NOT_YET);
    phase = c->filling[s.to].phase;
    cluster_free(c);
    return phase;
}

static void a_refused_seal_does_not_end_the_time_limit_of_an_earlier_one(void **state)
{
    assert_int_equal(phase_after_a_refused_seal(true), FILL_STUCK);
    assert_int_equal(phase_after_a_refused_seal(false), FILL_COPYING);
}

static void a_target_whose_disk_hangs_gives_up(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    c->fate = lose_comparisons;
    permit(c, s.to, 60000);
    await_phase(c, s.to, FILL_SEALED);
    c->fate = NULL;
    c->hung[s.to] = true; /* it cannot note the floors of the sealed slot */
    cluster_restart(c, s.to);
    cluster_pass(c, FILL_FINAL_MS / 2);
    assert_int_equal(c->filling[s.to].phase, FILL_SEALED);
    cluster_pass(c, FILL_FINAL_MS);
    assert_int_equal(c->filling[s.to].phase, FILL_STUCK);
    cluster_sync(c, s.to);
    assert_int_equal(c->filling[s.to].phase, FILL_STUCK);
    cluster_free(c);
}

/* ---- what is deleted stays deleted --------------------------------------------------------- */

/* The target has an old value; its source hears of the deletion, and forgets it with all others
 * before the target has asked again: nobody would know any more. */
static void no_floor_is_agreed_upon_while_a_slot_moves(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    struct wire_peer compare = {.type = PEER_COMPARE}, purge = {.type = PEER_PURGE};

    compare.u.compare.slot = s.slot;
    compare.u.compare.filling = MOVED;
    cluster_ask(c, 0, s.slot, &compare);
    assert_int_equal(c->hand.error, ERR_NOT_YET); /* it may still agree */
    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    cluster_ask(c, 0, s.slot, &compare);
    assert_int_equal(c->hand.error, 0);
    purge.u.purge.floor.hlc = version_hlc_from_ms(1);
    for (uint32_t slot = 0; slot < 2; slot++)
        for (enum wire_purge_step step = PURGE_OPEN; step <= PURGE_FREEZE; step++) {
            purge.u.purge.step = step;
            cluster_ask(c, 0, slot, &purge);
            assert_int_equal(c->hand.error, ERR_NOT_OWNER);
        }
    give_up(c);
    cluster_publish_all(c);
    purge.u.purge.step = PURGE_OPEN;
    cluster_ask(c, 0, s.slot, &purge);
    assert_int_equal(c->hand.error, 0);
    cluster_free(c);
}

static enum cluster_fate hold_pull_replies(struct cluster *c, uint32_t from, uint32_t to,
                                           const struct wire_peer *msg)
{
    return msg->type == PEER_PULL_REPLY ? CLUSTER_HOLD : CLUSTER_CARRY;
}

/* The move is given up and begun again while its first attempt is writing: what that brings comes
 * to lie in a range that was wiped. */
static void an_attempt_begins_when_the_one_before_has_written_all(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    c->fate = hold_pull_replies;
    cluster_publish_all(c);
    for (uint32_t i = 0; i < 100 && c->n_held == 0; i++)
        cluster_pass(c, CLUSTER_TICK_MS);
    assert_true(c->n_held > 0);
    c->fate = NULL;
    c->hung[s.to] = true; /* merges of the first attempt are with the store */
    cluster_release(c);
    give_up(c);
    cluster_publish_all(c);
    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED + 1);
    cluster_publish_all(c);
    cluster_pass(c, 1000);
    assert_int_equal(c->n_wipes[s.to], 1); /* the first one's */
    cluster_sync(c, s.to);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    assert_true(c->filling[s.to].incarnation == MOVED + 1);
    assert_int_equal(c->n_wipes[s.to], 2);
    assert_has(c, s.to, N_KEYS, "old");
    cluster_free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sealed_slot_waits_for_no_other),
        cmocka_unit_test(a_full_node_is_filled_once_it_has_room),
        cmocka_unit_test(copying_rests_when_clients_of_the_source_wait),
        cmocka_unit_test(calm_is_what_clients_waited_for_before),
        cmocka_unit_test(a_long_value_does_not_begin_it_all_anew),
        cmocka_unit_test(copying_is_moderate_while_there_are_clients),
        cmocka_unit_test(copying_never_rests_below_its_least),
        cmocka_unit_test(a_target_that_comes_back_knows_that_its_source_is_sealed),
        cmocka_unit_test(a_refused_seal_does_not_end_the_time_limit_of_an_earlier_one),
        cmocka_unit_test(a_target_whose_disk_hangs_gives_up),
        cmocka_unit_test(no_floor_is_agreed_upon_while_a_slot_moves),
        cmocka_unit_test(an_attempt_begins_when_the_one_before_has_written_all),
    };

    return cmocka_run_group_tests_name("fill_faults", tests, NULL, NULL);
}
