/* The turns of background work: which read runs when, for how long, and what it is charged. */
#include "tests/unit/core/cluster.h"

#include "server/core/seam/core.h"
#include "server/core/seam/kept_read.h"

/* Owners of reads that need no state, by their class. */
#define CLEANUP OWNER_TIDY
#define STREAMING OWNER_COMPARISON

static void pass_with_clients(struct worker *w, uint64_t ms)
{
    w->now_ms += ms;
    scheduler_note_clients(&w->scheduler, w->now_ms, SCHEDULER_WINDOW_MS);
}

static int begin(void **state)
{
    struct cluster *c = *state = cluster_new(NULL);

    cluster_start(c);
    turns_charge(c->workers[0], 0);
    turns_end(c->workers[0], 0);
    pass_with_clients(c->workers[0], 1);
    return 0;
}

static int end(void **state)
{
    cluster_free(*state);
    return 0;
}

static struct worker *worker_of(void **state)
{
    return ((struct cluster *)*state)->workers[0];
}

static struct effect scan_of(enum id_owner owner)
{
    return (struct effect){.type = EFFECT_SCAN, .u.scan.cookie = id_make(owner, 0)};
}

static bool admits(struct worker *w, enum id_owner owner, uint64_t running_us)
{
    struct effect e = scan_of(owner);

    return turns_admit(w, &e, running_us);
}

static void finish(struct worker *w, enum id_owner owner, uint64_t took_us)
{
    turns_note_read(w, id_make(owner, 0), true);
    assert_true(turns_charge(w, took_us));
}

/* Runs the next queued read for a whole turn. OWNER_NONE: none may run. */
static enum id_owner take(struct worker *w)
{
    struct blob *kept = turns_take(w);
    enum id_owner owner = kept ? id_owner(kept_read_in(kept)->effect.u.scan.cookie) : OWNER_NONE;

    blob_unref(kept);
    if (owner)
        finish(w, owner, SCHEDULER_TURN_MIN_US);
    return owner;
}

static void all_classes_share_one_turn_between_two_polls(void **state)
{
    struct worker *w = worker_of(state);

    assert_true(admits(w, CLEANUP, 0));
    assert_false(admits(w, STREAMING, SCHEDULER_TURN_MIN_US));
    finish(w, CLEANUP, SCHEDULER_TURN_MIN_US);
    assert_false(admits(w, STREAMING, 0));
    assert_false(admits(w, CLEANUP, 0));
    assert_int_equal(take(w), OWNER_NONE);
    turns_end(w, 0);
    assert_int_equal(worker_deadline_ms(w), w->now_ms);
    assert_int_equal(take(w), STREAMING);
    assert_int_equal(take(w), OWNER_NONE);
    turns_end(w, 0);
    assert_int_equal(take(w), CLEANUP);
    turns_end(w, 0);
    assert_int_equal(take(w), STREAMING);
}

static void a_class_waits_for_its_share_but_not_beyond_its_patience(void **state)
{
    struct worker *w = worker_of(state);
    uint64_t begun_ms = w->now_ms;

    finish(w, CLEANUP, 6000);
    turns_end(w, 0);
    assert_false(admits(w, CLEANUP, 0));
    assert_int_equal(turns_deadline_ms(w), begun_ms + 100 - SCHEDULER_CREDIT_MS); /* at 6 % */
    assert_true(admits(w, STREAMING, 0));
    assert_true(admits(w, OWNER_HEAL, 0));
    while (take(w) == OWNER_NONE) {
        assert_true(w->now_ms < begun_ms + TURNS_PATIENCE_MS);
        pass_with_clients(w, 1);
        scheduler_charge(&w->scheduler, WORK_CLEANUP, w->now_ms, 1000);
    }
    assert_int_equal(w->now_ms, begun_ms + TURNS_PATIENCE_MS);
}

static void a_scan_leaves_time_for_what_follows_it(void **state)
{
    struct worker *w = worker_of(state);
    struct effect e;

    for (int i = 0; i < 100; i++) {
        e = scan_of(CLEANUP);
        assert_true(turns_admit(w, &e, 0));
        finish(w, CLEANUP, 4 * e.u.scan.what.time_max_ns / 1000);
        turns_end(w, 0);
        pass_with_clients(w, 10);
    }
    assert_in_range(4 * e.u.scan.what.time_max_ns / 1000, SCHEDULER_TURN_MIN_US * 4 / 5,
                    SCHEDULER_TURN_MIN_US * 11 / 10);
    w->now_ms += SCHEDULER_WINDOW_MS;
    e = scan_of(CLEANUP);
    assert_true(turns_admit(w, &e, 0));
    assert_int_equal(e.u.scan.what.time_max_ns, 0);
}

static void a_stretch_without_clients_is_charged_whole(void **state)
{
    struct worker *w = worker_of(state);

    finish(w, STREAMING, 40);
    turns_end(w, 100);
    assert_int_equal(w->scheduler.used_us[WORK_STREAMING], 100);
    finish(w, STREAMING, 40);
    scheduler_note_request(&w->scheduler, w->now_ms, 1);
    turns_end(w, 100);
    assert_int_equal(w->scheduler.used_us[WORK_STREAMING], 140);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(all_classes_share_one_turn_between_two_polls),
        TEST(a_class_waits_for_its_share_but_not_beyond_its_patience),
        TEST(a_scan_leaves_time_for_what_follows_it),
        TEST(a_stretch_without_clients_is_charged_whole),
    };

    return cmocka_run_group_tests_name("turns", tests, NULL, NULL);
}
