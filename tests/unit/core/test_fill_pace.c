/* test_fill_pace: slots are filled as fast as the operator allows, whatever they hold: over any few
 * seconds, and from the moment at which it is said. And not at all while slots change hands.
 */
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/fill.h"
#include "tests/unit/core/fill_scene.h"

#define N_PARTITIONS 1024u
#define LIMIT 1000000u
#define WINDOW_MS 3000u

static uint8_t value[256u << 10];

/* Node 2 is to take in many slots of node 0, each of about so many records. */
static struct cluster *rig_new(uint32_t n_each, size_t value_bytes)
{
    struct cluster *c =
        cluster_new(&(struct cluster_options){.n_partitions = N_PARTITIONS, .replicas = 2});
    char text[32];

    cluster_start(c);
    begin_moves(c, 0, 2);
    for (uint32_t i = 0; i < N_PARTITIONS * n_each; i++) {
        struct key key = cluster_key(i, text);

        for (uint32_t node = 0; node < 2; node++)
            if (ring_move(c->ring, ring_partition(c->ring, ring_token(c->ring, &key))))
                cluster_write_record(c, node, key, 1000, slice_of(value, value_bytes), false);
    }
    return c;
}

static void set_limit(struct cluster *c, uint64_t bytes_per_s)
{
    struct event e = {.type = EVENT_PERMIT, .u.permit = {.limit_per_s = bytes_per_s}};

    cluster_step(c, 2, &e);
    cluster_settle(c);
}

static uint64_t taken_in(const struct cluster *c)
{
    return c->workers[2]->stats.n_pulled_bytes;
}

/* But for those that have been held: they come first. */
static enum cluster_fate hold_records(struct cluster *c, uint32_t from, uint32_t to,
                                      const struct wire_peer *msg)
{
    uint32_t *n_held = c->ctx;

    if (msg->type != PEER_PULL_REPLY)
        return CLUSTER_CARRY;
    return *n_held > 0 && (*n_held)-- > 0 ? CLUSTER_CARRY : CLUSTER_HOLD;
}

/* Bytes that came within the time. Each answer takes a tick: others are asked for meanwhile. */
static uint64_t pass(struct cluster *c, uint64_t ms)
{
    uint64_t before = taken_in(c);
    uint32_t n_held = 0;

    c->fate = hold_records;
    c->ctx = &n_held;
    for (uint64_t at = 0; at < ms; at += CLUSTER_TICK_MS) {
        cluster_pass(c, CLUSTER_TICK_MS);
        n_held = c->n_held;
        cluster_release(c);
    }
    c->fate = NULL;
    return taken_in(c) - before;
}

static void no_few_seconds_bring_more_than_the_limit(void **state)
{
    struct cluster *c = rig_new(24, 32u << 10);

    set_limit(c, LIMIT);
    cluster_publish_all(c);
    for (uint32_t i = 0; i < 4; i++)
        assert_in_range(pass(c, WINDOW_MS), WINDOW_MS / 1000 * LIMIT * 8 / 10,
                        WINDOW_MS / 1000 * LIMIT * 11 / 10);
    cluster_free(c);
}

/* Each is more than two seconds may bring, and cannot be cut. */
static void long_values_come_one_at_a_time(void **state)
{
    struct cluster *c = rig_new(2, sizeof(value));

    set_limit(c, LIMIT / 10);
    cluster_publish_all(c);
    for (uint32_t i = 0; i < 4; i++)
        assert_in_range(pass(c, 10000), LIMIT - sizeof(value), LIMIT + sizeof(value));
    cluster_free(c);
}

static void a_higher_limit_holds_at_once(void **state)
{
    struct cluster *c = rig_new(24, 32u << 10);

    set_limit(c, LIMIT / 100);
    cluster_publish_all(c);
    pass(c, WINDOW_MS);
    set_limit(c, LIMIT);
    assert_in_range(pass(c, 1000), LIMIT / 2, LIMIT * 12 / 10);
    cluster_free(c);
}

static void a_lower_limit_holds_at_once(void **state)
{
    struct cluster *c = rig_new(24, 32u << 10);

    set_limit(c, 5 * LIMIT);
    cluster_publish_all(c);
    pass(c, 1000);
    set_limit(c, LIMIT);
    assert_in_range(pass(c, 1000), LIMIT / 2, LIMIT * 12 / 10);
    cluster_free(c);
}

/* What clients have written since it was copied waits for nothing while the source is sealed. */
static void slots_are_sealed_within_the_limit(void **state)
{
    struct cluster *c = rig_new(24, 4u << 10);
    struct event e = {.type = EVENT_PERMIT, .u.permit = {.limit_per_s = LIMIT}};
    char text[32];

    cluster_publish_all(c);
    pass(c, WINDOW_MS);
    for (uint32_t i = 0; i < N_PARTITIONS * 24; i++) {
        struct key key = cluster_key(i, text);

        if (ring_move(c->ring, ring_partition(c->ring, ring_token(c->ring, &key))))
            cluster_write_record(c, 0, key, 0, slice_of(value, 24u << 10), false);
    }
    e.u.permit.seal_until_ms = UINT64_MAX;
    cluster_step(c, 2, &e);
    for (uint32_t i = 0; i < 2; i++) /* then FILL_SEALED_MAX wait for the ring */
        assert_in_range(pass(c, WINDOW_MS), WINDOW_MS / 1000 * LIMIT * 7 / 10,
                        WINDOW_MS / 1000 * LIMIT * 12 / 10);
    cluster_free(c);
}

/* ---- turns --------------------------------------------------------------------------------- */

struct pace_turns {
    uint32_t n_held;             /* for hold_records */
    uint32_t n_copied, n_sealed; /* questions; slots that were told to be */
    uint32_t n_beside;           /* questions that were asked while a slot was sealed */
    uint32_t n_hurried;          /* turns that left others no time after one that was in vain */
};

static bool is_any_sealed(const struct cluster *c)
{
    const struct fills *fs = c->workers[2]->fills;

    for (uint32_t i = 0; i < fs->n; i++)
        if (fs->list[i].stage >= FILL_STAGE_SEAL && fs->list[i].stage <= FILL_STAGE_TAKE)
            return true;
    return false;
}

static bool is_hurried(const struct worker *w)
{
    const struct fills *fs = w->fills;

    return fs->hush_until_ms && fs->was_vain && fs->hush_ms < fs->copy_until_ms &&
           antientropy_has_copies(w);
}

static enum cluster_fate note_question(struct cluster *c, uint32_t from, uint32_t to,
                                       const struct wire_peer *msg)
{
    struct pace_turns *t = c->ctx;

    if (msg->type == PEER_FILL && msg->u.fill.step == FILL_SEAL)
        t->n_sealed++;
    if (msg->type == PEER_PULL && msg->u.pull.bytes_max > 0) {
        t->n_copied++;
        t->n_beside += is_any_sealed(c);
    }
    return hold_records(c, from, to, msg);
}

static void nothing_is_copied_while_slots_change_hands(void **state)
{
    struct cluster *c = rig_new(24, 32u << 10);
    struct event e = {.type = EVENT_PERMIT, .u.permit = {.seal_until_ms = UINT64_MAX}};
    struct pace_turns turns = {0};

    (void)state;
    c->fate = note_question;
    c->ctx = &turns;
    cluster_step(c, 2, &e);
    cluster_publish_all(c);
    for (uint64_t at = 0; at < 5000; at += CLUSTER_TICK_MS) {
        cluster_pass(c, CLUSTER_TICK_MS);
        turns.n_held = c->n_held;
        turns.n_hurried += is_hurried(c->workers[2]);
        cluster_release(c);
    }
    assert_int_equal(turns.n_hurried, 0);
    assert_true(turns.n_copied > 100);
    assert_int_equal(turns.n_beside, 0);
    /* No ring is decided: the source refuses to seal more, and is not asked at once again. */
    assert_in_range(turns.n_sealed, FILL_SEALED_MAX, 5000 / FILL_AGAIN_MS * FILL_FINALS_MAX);
    cluster_free(c);
}

/* ---- lagging ------------------------------------------------------------------------------- */

struct pace_pulls {
    bool is_comparing; /* no pull has followed the last held request */
    uint32_t n_usual, n_lagging;
};

/* Holds the first request of each comparison. */
static enum cluster_fate count_pulls(struct cluster *c, uint32_t from, uint32_t to,
                                     const struct wire_peer *msg)
{
    struct pace_pulls *pulls = c->ctx;

    if (msg->type == PEER_PULL && msg->u.pull.filling) {
        pulls->n_usual += !msg->u.pull.lags;
        pulls->n_lagging += msg->u.pull.lags;
        pulls->is_comparing = false;
    }
    if (msg->type != PEER_COMPARE || !msg->u.compare.filling || pulls->is_comparing)
        return CLUSTER_CARRY;
    pulls->is_comparing = true;
    return CLUSTER_HOLD;
}

/* Each comparison takes took_ms, and meanwhile clients overwrite every key. */
static enum wire_fill_phase outrun(uint32_t took_ms, struct pace_pulls *pulls)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    enum wire_fill_phase phase;

    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    c->fate = count_pulls;
    c->ctx = pulls;
    cluster_publish_all(c);
    for (uint32_t n = 0; n < 10 && c->filling[s.to].phase != FILL_CAUGHT_UP; n++) {
        cluster_pass(c, took_ms);
        for (uint32_t i = 0; i < N_KEYS; i++)
            cluster_write_record(c, s.from, key_of(c, i), 0, slice_of(value, 8), false);
        cluster_release(c);
    }
    phase = c->filling[s.to].phase;
    cluster_free(c);
    return phase;
}

static void a_move_that_clients_outrun_ends(void **state)
{
    struct pace_pulls pulls = {0};

    assert_int_equal(outrun(FILL_LAGGING_MS / 2, &pulls), FILL_CAUGHT_UP);
    assert_true(pulls.n_usual >= FILL_LAGGING);
}

static void a_slow_move_gets_more_time_but_no_long_pause(void **state)
{
    struct pace_pulls pulls = {0};

    assert_int_not_equal(outrun(FILL_LAGGING_MS * 3 / 2, &pulls), FILL_CAUGHT_UP);
    assert_true(pulls.n_lagging > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_few_seconds_bring_more_than_the_limit),
        cmocka_unit_test(long_values_come_one_at_a_time),
        cmocka_unit_test(a_higher_limit_holds_at_once),
        cmocka_unit_test(a_lower_limit_holds_at_once),
        cmocka_unit_test(slots_are_sealed_within_the_limit),
        cmocka_unit_test(nothing_is_copied_while_slots_change_hands),
        cmocka_unit_test(a_move_that_clients_outrun_ends),
        cmocka_unit_test(a_slow_move_gets_more_time_but_no_long_pause),
    };

    return cmocka_run_group_tests_name("fill_pace", tests, NULL, NULL);
}
