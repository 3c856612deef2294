/* test_core_values: the small pure parts: clock, quorum, wheel. */
#include "proto/base/err.h"
#include "proto/base/limits.h"
#include "server/base/wheel.h"
#include "server/core/seam/worker.h"
#include "server/core/value/clock.h"
#include "server/core/value/quorum.h"
#include "tests/unit/test.h"

#include <stdlib.h>

/* ---- clock --------------------------------------------------------------------------------- */

#define WALL 1700000000000u

static struct clock leased(uint64_t until_ms)
{
    struct clock c;

    clock_init(&c, 77, 0);
    c.bound_ms = until_ms;
    return c;
}

static void test_stamps_grow_while_time_stands(void **state)
{
    struct clock c = leased(WALL + 1000);
    struct version a, b;

    assert_int_equal(clock_stamp(&c, WALL, &a), CLOCK_OK);
    assert_int_equal(clock_stamp(&c, WALL, &b), CLOCK_OK);
    assert_true(version_compare(b, a) > 0);
    assert_int_equal(b.actor, 77);
    assert_int_equal(version_wall_ms(a.hlc), WALL);
}

static void test_stamps_grow_when_time_goes_back(void **state)
{
    struct clock c = leased(WALL + 1000);
    struct version a, b;

    clock_stamp(&c, WALL, &a);
    assert_int_equal(clock_stamp(&c, WALL - 400, &b), CLOCK_OK);
    assert_true(version_compare(b, a) > 0);
}

/* Monotonic time when the wall clock shows WALL. */
#define NOW 5000u
#define OFFSET ((int64_t)(WALL - NOW))

/* The clock shows wall_ms, after `ms` in which it may have been set. */
static void show(struct clock *c, uint64_t ms, uint64_t wall_ms)
{
    clock_look(c, NOW + ms, wall_ms);
}

static uint64_t stamp(struct clock *c, uint64_t wall_ms)
{
    struct version v;

    assert_int_equal(clock_stamp(c, wall_ms, &v), CLOCK_OK);
    return v.hlc;
}

#define HOUR_MS 3600000u

/* It was ahead; nobody could be asked whether that was right. */
static void test_a_clock_that_is_set_right_stamps_the_right_time(void **state)
{
    struct clock c = leased(WALL + 3 * HOUR_MS);
    uint64_t early, late;

    show(&c, 0, WALL);
    stamp(&c, WALL);
    show(&c, 1, WALL + 2 * HOUR_MS);
    stamp(&c, WALL + 2 * HOUR_MS);
    show(&c, 2, WALL + 2);
    assert_false(clock_is_off(&c, WALL + 2));
    early = stamp(&c, WALL + 2);
    assert_int_equal(version_wall_ms(early), WALL + 2);
    late = stamp(&c, WALL + 2);
    assert_true(late > early);
    assert_int_equal(version_wall_ms(late), WALL + 2);
}

/* The time that it was ahead comes a second time. */
static void test_no_stamp_is_made_twice_however_often_the_clock_is_set(void **state)
{
    static uint64_t made[4 * 6 * 20];
    struct clock c = leased(WALL + HOUR_MS);
    size_t n = 0;

    for (uint64_t lap = 0; lap < 6; lap++)
        for (uint64_t ms = 0; ms < 20; ms++) {
            uint64_t wall_ms = WALL + (lap % 2 ? 700 : 0) + ms;

            show(&c, 20 * lap + ms, wall_ms);
            for (int i = 0; i < 4; i++)
                made[n++] = stamp(&c, wall_ms);
        }
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < i; k++)
            assert_true(made[i] != made[k]);
}

static void test_a_clock_that_jumps_without_end_is_off_until_an_era_is_over(void **state)
{
    struct clock c = leased(WALL + HOUR_MS);

    for (uint64_t i = 0; i < CLOCK_ERAS; i++) {
        uint64_t wall_ms = WALL + (CLOCK_ERAS - i) * 1000;

        show(&c, i, wall_ms);
        assert_false(clock_is_off(&c, wall_ms));
        stamp(&c, wall_ms);
    }
    show(&c, CLOCK_ERAS, WALL);
    assert_true(clock_is_off(&c, WALL));
    show(&c, CLOCK_ERAS + 500, WALL + 500);
    assert_false(clock_is_off(&c, WALL + 500));
    stamp(&c, WALL + 500);
}

/* Whether it was right to set it back, the others know. */
static void test_a_clock_that_was_set_back_waits_to_be_judged(void **state)
{
    struct clock c = leased(WALL + HOUR_MS);
    struct version v;

    clock_be_watched(&c);
    clock_judged(&c, true, OFFSET, 0);
    show(&c, 0, WALL);
    stamp(&c, WALL);
    show(&c, 1, WALL - 600000);
    assert_int_equal(clock_stamp(&c, WALL - 600000, &v), CLOCK_WAIT_START);
    assert_false(clock_is_off(&c, WALL - 600000));
    clock_judged(&c, true, OFFSET - 600001, 0);
    assert_int_equal(version_wall_ms(stamp(&c, WALL - 600000)), WALL - 600000);
}

/* Its wall clock is wrong, and it knows by how much. */
static void test_a_clock_that_is_behind_goes_by_the_time_of_the_others(void **state)
{
    struct clock c = leased(WALL + HOUR_MS);
    uint64_t before, wall_ms = WALL - 600000;

    clock_be_watched(&c);
    clock_judged(&c, true, OFFSET, 0);
    show(&c, 0, WALL);
    before = stamp(&c, WALL);
    show(&c, 1, wall_ms);
    clock_judged(&c, true, OFFSET - 600001, 600000);
    assert_true(stamp(&c, wall_ms) > before);
    assert_true(clock_adopt(&c, wall_ms, version_hlc_from_ms(WALL + 300)));
    assert_int_equal(version_wall_ms(stamp(&c, wall_ms)), WALL + 300);
    assert_false(clock_adopt(&c, wall_ms, version_hlc_from_ms(WALL + 501)));
}

static void test_a_watched_clock_stamps_once_it_is_judged(void **state)
{
    struct clock c = leased(WALL + 1000);
    struct version v;

    clock_be_watched(&c);
    clock_look(&c, NOW, WALL);
    assert_int_equal(clock_stamp(&c, WALL, &v), CLOCK_WAIT_START);
    clock_judged(&c, true, OFFSET, 0);
    assert_int_equal(clock_stamp(&c, WALL, &v), CLOCK_OK);
    clock_judged(&c, false, OFFSET, 0);
    assert_int_equal(clock_stamp(&c, WALL, &v), -ERR_CLOCK);
    clock_judged(&c, true, OFFSET, 0);
    assert_int_equal(clock_stamp(&c, WALL, &v), CLOCK_OK);
}

static void test_a_step_ahead_neither_stamps_nor_renews(void **state)
{
    const uint64_t jump_ms = 3600000;
    struct clock c = leased(WALL + 1000);
    struct version v;

    clock_be_watched(&c);
    clock_judged(&c, true, OFFSET, 0);
    clock_look(&c, NOW, WALL + LIMIT_CLOCK_AHEAD_MS); /* a small one passes */
    assert_int_equal(clock_stamp(&c, WALL + LIMIT_CLOCK_AHEAD_MS, &v), CLOCK_OK);
    clock_look(&c, NOW + 1, WALL + jump_ms);
    assert_int_equal(clock_stamp(&c, WALL + jump_ms, &v), CLOCK_WAIT_START);
    assert_int_equal(clock_renewal(&c, WALL + jump_ms), 0);
    assert_int_equal(c.bound_ms, WALL + 1000);
    clock_look(&c, NOW + 2, WALL + LIMIT_CLOCK_AHEAD_MS + 2); /* and back: it was right before */
    assert_int_equal(clock_stamp(&c, WALL + LIMIT_CLOCK_AHEAD_MS + 2, &v), CLOCK_OK);
    clock_look(&c, NOW + 3, WALL + jump_ms);
    clock_judged(&c, true, (int64_t)(WALL + jump_ms - NOW - 3), 0); /* it was right to step */
    assert_int_equal(clock_stamp(&c, WALL + jump_ms, &v), CLOCK_WAIT_LEASE);
    assert_int_not_equal(clock_renewal(&c, WALL + jump_ms), 0);
}

/* Of an idle worker; membership may have seen two small steps. It says so all the same. */
static void test_a_step_is_over_when_the_new_time_is_judged(void **state)
{
    const uint64_t ahead_ms = LIMIT_CLOCK_AHEAD_MS + 100;
    struct clock c = leased(WALL + 1000);
    struct version v;

    clock_be_watched(&c);
    clock_judged(&c, true, OFFSET, 0);
    for (uint64_t ms = 0; ms < 10000; ms += 1000) { /* by itself it does not end */
        clock_look(&c, NOW + ms, WALL + ahead_ms + ms);
        assert_int_equal(clock_stamp(&c, WALL + ahead_ms + ms, &v), CLOCK_WAIT_START);
    }
    clock_judged(&c, true, OFFSET + (int64_t)ahead_ms, 0);
    clock_look(&c, NOW, WALL + ahead_ms);
    assert_int_equal(clock_stamp(&c, WALL + ahead_ms, &v), CLOCK_OK);
}

/* Clients that reckoned with the wrong time send it back: the clock would be off for as long as it
 * was ahead, though it is right again. */
static void test_a_wrong_clock_adopts_nothing_and_tells_the_right_time(void **state)
{
    const uint64_t ahead_ms = WALL + 10800000;
    struct clock c = leased(WALL + 1000);
    struct version v;

    clock_be_watched(&c);
    clock_judged(&c, true, OFFSET, 0);
    clock_look(&c, NOW, ahead_ms);
    assert_true(clock_adopt(&c, ahead_ms, version_hlc_from_ms(ahead_ms)));
    assert_int_equal(clock_told(&c, ahead_ms), version_hlc_from_ms(WALL));
    clock_judged(&c, false, (int64_t)(ahead_ms - NOW), 0);
    assert_true(clock_adopt(&c, ahead_ms, version_hlc_from_ms(ahead_ms)));
    assert_int_equal(clock_told(&c, ahead_ms), version_hlc_from_ms(WALL));
    clock_look(&c, NOW, WALL);
    clock_judged(&c, true, OFFSET, 0);
    assert_int_equal(clock_stamp(&c, WALL, &v), CLOCK_OK);
    assert_int_equal(clock_told(&c, WALL), v.hlc + CLOCK_ERAS);
}

/* Not none: a write that is sent without a limit could be stamped long after it was given up. */
static void test_a_clock_that_never_was_right_tells_a_time_long_past(void **state)
{
    const uint64_t ahead_ms = WALL + 10800000;
    struct clock c = leased(WALL + 1000);

    clock_be_watched(&c);
    clock_look(&c, NOW, ahead_ms);
    clock_judged(&c, false, (int64_t)(ahead_ms - NOW), 0);
    assert_in_range(clock_told(&c, ahead_ms), 1, version_hlc_from_ms(WALL) - 1);
}

static void test_no_stamp_beyond_the_lease(void **state)
{
    struct clock c = leased(WALL + 10);
    struct version v;

    assert_int_equal(clock_stamp(&c, WALL + 10, &v), CLOCK_OK);
    assert_int_equal(clock_stamp(&c, WALL + 11, &v), CLOCK_WAIT_LEASE);
    assert_int_equal(clock_renewal(&c, WALL + 11), WALL + 11 + CLOCK_LEASE_MS);
    assert_int_equal(clock_renewal(&c, WALL + 11), 0); /* asked for once */
    assert_int_equal(clock_stamp(&c, WALL + 11, &v), CLOCK_WAIT_LEASE);
    clock_renewed(&c, WALL + 12, 0);
    assert_int_equal(clock_stamp(&c, WALL + 11, &v), CLOCK_OK);
}

static void test_a_failed_renewal_gives_nothing(void **state)
{
    struct clock c = leased(WALL);
    struct version v;

    clock_renewal(&c, WALL + 5);
    clock_renewed(&c, WALL + 6, -ERR_NO_SPACE);
    assert_int_equal(clock_stamp(&c, WALL + 6, &v), CLOCK_WAIT_LEASE);
    assert_int_equal(clock_renewal(&c, WALL + 6), 0); /* a full disk would be asked without end */
    assert_int_not_equal(clock_renewal(&c, WALL + 6 + CLOCK_AGAIN_MS), 0);
}

/* A disk whose syncs take longer than a lease must not keep a node from stamping for ever. */
static void test_the_lease_outgrows_a_slow_disk(void **state)
{
    struct clock c = leased(WALL);
    struct version v;
    uint64_t now = WALL;
    int stamped = 0;

    for (int i = 0; i < 20; i++) {
        clock_renewal(&c, now);
        now += 3000; /* one sync */
        clock_renewed(&c, now, 0);
        stamped += clock_stamp(&c, now, &v) == CLOCK_OK;
    }
    assert_true(stamped >= 17);
    assert_true(c.lease_ms <= CLOCK_LEASE_MAX_MS);
    for (int i = 0; i < 20; i++) { /* quick again: a restart waits a second, not sixteen */
        now += 20000;
        clock_renewal(&c, now);
        clock_renewed(&c, now + 1, 0);
    }
    assert_int_equal(c.lease_ms, CLOCK_LEASE_MS);
}

static void test_start_waits_for_the_old_bound(void **state)
{
    struct clock c;
    struct version v;

    clock_init(&c, 1, WALL);
    assert_int_equal(clock_stamp(&c, WALL - 900, &v), CLOCK_WAIT_START);
    assert_int_equal(clock_stamp(&c, WALL, &v), CLOCK_WAIT_START);
    assert_int_equal(clock_stamp(&c, WALL + 1, &v), CLOCK_WAIT_LEASE);
}

/* The process before had a clock that was ahead, and is right now. */
static void test_start_does_not_wait_for_a_bound_of_a_wrong_clock(void **state)
{
    struct clock c;

    clock_init(&c, 1, WALL + 2 * HOUR_MS);
    show(&c, 0, WALL);
    assert_false(clock_is_off(&c, WALL));
    assert_int_equal(version_wall_ms(stamp(&c, WALL)), WALL);
    assert_int_equal(clock_renewal(&c, WALL), 0); /* it is leased already */
}

/* An hour later the time comes near that bound: nothing is waited for any more. */
static void test_the_bound_of_before_is_looked_at_once(void **state)
{
    struct clock c;

    clock_init(&c, 1, WALL + HOUR_MS);
    show(&c, 0, WALL);
    stamp(&c, WALL);
    show(&c, HOUR_MS - 1000, WALL + HOUR_MS - 1000);
    assert_int_equal(version_wall_ms(stamp(&c, WALL + HOUR_MS - 1000)), WALL + HOUR_MS - 1000);
}

static void test_remote_time_is_adopted_within_the_guard(void **state)
{
    struct clock c = leased(WALL + 2000);
    struct version v;

    assert_true(clock_adopt(&c, WALL, version_hlc_from_ms(WALL + 500)));
    assert_false(clock_adopt(&c, WALL, version_hlc_from_ms(WALL + 501)));
    assert_int_equal(clock_stamp(&c, WALL, &v), CLOCK_OK);
    assert_true(v.hlc > version_hlc_from_ms(WALL + 500));
    assert_true(v.hlc < version_hlc_from_ms(WALL + 501));
}

/* ---- quorum -------------------------------------------------------------------------------- */

static void test_levels(void **state)
{
    static const uint32_t quorum[] = {0, 1, 2, 2, 3, 3, 4, 4};

    for (uint32_t n = 1; n <= 7; n++) {
        assert_int_equal(quorum_need(LEVEL_ONE, n), 1);
        assert_int_equal(quorum_need(LEVEL_ALL, n), n);
        assert_int_equal(quorum_need(LEVEL_QUORUM, n), quorum[n]);
        assert_int_equal(quorum_need(LEVEL_DEFAULT, n), quorum[n]);
    }
}

static struct quorum_answer value_of(uint64_t hlc)
{
    return (struct quorum_answer){.answered = true, .version = {hlc, 1}};
}

static void test_merge_of_answers(void **state)
{
    struct quorum_answer a[3] = {value_of(5), value_of(7), {0}};
    struct quorum_view v = quorum_merge(a, 3);

    assert_int_equal(v.n_answered, 2);
    assert_int_equal(v.newest, 1);
    assert_false(v.agree);
    a[0] = value_of(7);
    v = quorum_merge(a, 3);
    assert_true(v.agree);
    a[2] = (struct quorum_answer){.answered = true, .absent = true};
    v = quorum_merge(a, 3);
    assert_int_equal(v.n_answered, 3);
    assert_false(v.agree);
    assert_false(v.dead);
}

static void test_a_floor_deletes_what_lies_below(void **state)
{
    struct quorum_answer a[2] = {value_of(5), {.answered = true, .absent = true, .floor.hlc = 5}};
    struct quorum_view v = quorum_merge(a, 2);

    assert_true(v.dead);
    assert_int_equal(v.floor.hlc, 5);
    a[1].floor.hlc = 4;
    v = quorum_merge(a, 2);
    assert_false(v.dead);
    assert_false(v.agree);
    a[0].deleted = true; /* a tombstone at or below the floor is held by the absence itself */
    a[1].floor.hlc = 5;
    assert_true(quorum_holds(&a[1], &a[0]));
    assert_true(quorum_merge(a, 2).agree);
}

static void test_merge_of_nothing(void **state)
{
    struct quorum_answer a[2] = {{.answered = true, .absent = true},
                                 {.answered = true, .absent = true}};
    struct quorum_view v = quorum_merge(a, 2);

    assert_int_equal(v.newest, -1);
    assert_true(v.agree);
}

static uint32_t count(const uint32_t *versions, uint32_t n, uint32_t version)
{
    uint32_t found = 0;

    for (uint32_t i = 0; i < n; i++)
        found += versions[i] == version;
    return found;
}

/* Versions of up to five slots, 0: absent, and n - n_answered of them silent. Whatever those hold,
 * the answer is what `need` slots hold, and no newer one is held by so many. */
static void check_held(const uint32_t *versions, uint32_t n, uint32_t n_answered, bool *ret_known)
{
    struct quorum_answer a[5] = {0};
    uint32_t need = quorum_need(LEVEL_QUORUM, n), n_newer = 0, got;
    struct quorum_held held;

    for (uint32_t i = 0; i < n_answered; i++)
        a[i] = versions[i] ? value_of(versions[i])
                           : (struct quorum_answer){.answered = true, .absent = true};
    *ret_known = quorum_held(a, n, n, need, &held);
    if (!*ret_known)
        return;
    got = versions[held.answer];
    for (uint32_t i = 0; i < n_answered; i++)
        n_newer += versions[i] > got;
    assert_int_equal(held.n_holding, count(versions, n_answered, got));
    assert_true(held.n_holding >= need);            /* they hold it, */
    assert_true(n_newer + (n - n_answered) < need); /* and nothing newer, if the others all do */
}

static bool has_majority(const uint32_t *versions, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        if (count(versions, n, versions[i]) >= quorum_need(LEVEL_QUORUM, n))
            return true;
    return false;
}

static void test_what_a_majority_holds_does_not_depend_on_silent_slots(void **state)
{
    static const uint32_t sizes[] = {2, 3, 5};
    bool known;

    for (size_t s = 0; s < 3; s++)
        for (uint32_t code = 0; code < 4 * 4 * 4 * 4 * 4; code++)
            for (uint32_t n_answered = 0; n_answered <= sizes[s]; n_answered++) {
                uint32_t versions[5];

                for (uint32_t i = 0; i < 5; i++)
                    versions[i] = code >> 2 * i & 3;
                check_held(versions, sizes[s], n_answered, &known);
                if (n_answered == sizes[s])
                    assert_int_equal(known, has_majority(versions, sizes[s]));
                assert_false(known && n_answered < quorum_need(LEVEL_QUORUM, sizes[s]));
            }
}

static void test_a_live_state_below_a_floor_is_held_by_nobody(void **state)
{
    struct quorum_answer a[3] = {
        value_of(7), value_of(5), {.answered = true, .absent = true, .floor.hlc = 5}};
    struct quorum_held held;

    assert_false(quorum_held(a, 3, 3, 2, &held));
    a[1].deleted = true; /* the floor stands for the tombstone */
    assert_true(quorum_held(a, 3, 3, 2, &held));
    assert_int_equal(held.answer, 2);
}

/* It may never have had what the other holds. */
static void test_a_slot_that_has_gone_beyond_a_state_does_not_hold_it(void **state)
{
    struct quorum_answer a[3] = {value_of(2), {.answered = true, .absent = true}, value_of(3)};
    struct quorum_held held;

    assert_false(quorum_held(a, 3, 3, 2, &held));
    a[1] = value_of(2);
    assert_true(quorum_held(a, 3, 3, 2, &held));
    assert_int_equal(held.answer, 0);
}

/* ---- wheel --------------------------------------------------------------------------------- */

#define TIMERS 500

/* Against a plain array: the same timers expire at the same calls, and next is never late. */
static void test_wheel_against_a_list(void **state)
{
    static struct wheel w;
    static struct wheel_timer t[TIMERS];
    static uint64_t due[TIMERS]; /* 0 = not armed */
    struct test_random r = {.s = 11};
    uint64_t now = 123456;

    wheel_init(&w, now);
    for (int i = 0; i < TIMERS; i++)
        wheel_timer_init(&t[i]);
    for (int round = 0; round < 20000; round++) {
        struct list expired;
        uint64_t earliest = UINT64_MAX;
        size_t i = test_random_below(&r, TIMERS);

        if (test_random_below(&r, 4)) {
            due[i] = now + 1 + test_random_below(&r, test_random_below(&r, 3) ? 300 : 20000);
            wheel_set(&w, &t[i], due[i]);
        } else {
            due[i] = 0;
            wheel_cancel(&t[i]);
        }
        for (i = 0; i < TIMERS; i++)
            if (due[i] && due[i] < earliest)
                earliest = due[i];
        assert_true(wheel_next_ms(&w) <= earliest);
        assert_true(wheel_next_ms(&w) > now);
        if (test_random_below(&r, 3))
            continue;
        now += test_random_below(&r, test_random_below(&r, 50) ? 20 : 30000);
        list_init(&expired);
        wheel_expire(&w, now, &expired);
        while (!list_empty(&expired)) {
            struct wheel_timer *x = list_entry(expired.next, struct wheel_timer, link);

            i = (size_t)(x - t);
            assert_true(due[i] && due[i] <= now);
            due[i] = 0;
            list_remove(&x->link);
        }
        for (i = 0; i < TIMERS; i++)
            assert_true(!due[i] || due[i] > now);
    }
}

static void test_wheel_takes_times_already_past(void **state)
{
    static struct wheel w;
    struct wheel_timer t;
    struct list expired;

    wheel_init(&w, 1000);
    wheel_timer_init(&t);
    list_init(&expired);
    assert_true(wheel_next_ms(&w) == WHEEL_NEVER);
    wheel_set(&w, &t, 5);
    assert_int_equal(wheel_next_ms(&w), 1001);
    wheel_expire(&w, 1001, &expired);
    assert_false(list_empty(&expired));
}

static void test_wheel_wakes_nobody_for_what_was_cancelled(void **state)
{
    static struct wheel w;
    struct wheel_timer t[3];

    wheel_init(&w, 1000);
    for (int i = 0; i < 3; i++) {
        wheel_timer_init(&t[i]);
        wheel_set(&w, &t[i], 1100 + (uint64_t)i);
    }
    wheel_cancel(&t[0]);
    wheel_cancel(&t[1]);
    assert_int_equal(wheel_next_ms(&w), 1102);
    wheel_cancel(&t[2]);
    assert_true(wheel_next_ms(&w) == WHEEL_NEVER);
}

static void test_nobody_is_worked_for_longer_than_a_minute(void **state)
{
    static const uint32_t asked_ms[] = {0, 1, LIMIT_DEADLINE_MAX_MS, UINT32_MAX};
    static const uint64_t given_ms[] = {LIMIT_DEADLINE_DEFAULT_MS, 1, 60000, 60000};

    for (size_t i = 0; i < ARRAY_LEN(asked_ms); i++) {
        struct wire_request req = {.deadline_ms = asked_ms[i]};

        assert_int_equal(worker_patience_ms(&req), given_ms[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stamps_grow_while_time_stands),
        cmocka_unit_test(test_a_clock_that_is_set_right_stamps_the_right_time),
        cmocka_unit_test(test_no_stamp_is_made_twice_however_often_the_clock_is_set),
        cmocka_unit_test(test_a_clock_that_jumps_without_end_is_off_until_an_era_is_over),
        cmocka_unit_test(test_a_clock_that_was_set_back_waits_to_be_judged),
        cmocka_unit_test(test_a_clock_that_is_behind_goes_by_the_time_of_the_others),
        cmocka_unit_test(test_stamps_grow_when_time_goes_back),
        cmocka_unit_test(test_a_watched_clock_stamps_once_it_is_judged),
        cmocka_unit_test(test_a_step_ahead_neither_stamps_nor_renews),
        cmocka_unit_test(test_a_step_is_over_when_the_new_time_is_judged),
        cmocka_unit_test(test_a_wrong_clock_adopts_nothing_and_tells_the_right_time),
        cmocka_unit_test(test_a_clock_that_never_was_right_tells_a_time_long_past),
        cmocka_unit_test(test_no_stamp_beyond_the_lease),
        cmocka_unit_test(test_a_failed_renewal_gives_nothing),
        cmocka_unit_test(test_the_lease_outgrows_a_slow_disk),
        cmocka_unit_test(test_start_waits_for_the_old_bound),
        cmocka_unit_test(test_start_does_not_wait_for_a_bound_of_a_wrong_clock),
        cmocka_unit_test(test_the_bound_of_before_is_looked_at_once),
        cmocka_unit_test(test_remote_time_is_adopted_within_the_guard),
        cmocka_unit_test(test_levels),
        cmocka_unit_test(test_merge_of_answers),
        cmocka_unit_test(test_a_floor_deletes_what_lies_below),
        cmocka_unit_test(test_merge_of_nothing),
        cmocka_unit_test(test_what_a_majority_holds_does_not_depend_on_silent_slots),
        cmocka_unit_test(test_a_live_state_below_a_floor_is_held_by_nobody),
        cmocka_unit_test(test_a_slot_that_has_gone_beyond_a_state_does_not_hold_it),
        cmocka_unit_test(test_wheel_against_a_list),
        cmocka_unit_test(test_wheel_takes_times_already_past),
        cmocka_unit_test(test_wheel_wakes_nobody_for_what_was_cancelled),
        cmocka_unit_test(test_nobody_is_worked_for_longer_than_a_minute),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
