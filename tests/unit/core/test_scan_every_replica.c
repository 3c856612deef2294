/* The scan of a range delete: it finds what any slot holds, and names the nodes that it has not
 * heard (scan_scene.h). */
#include "tests/unit/core/scan_scene.h"

#define HALF_MS (SCENE_DEADLINE_MS / 2)

/* Each node alone holds one record: n0 "a", n1 "b", n2 "c". */
static struct scene *begin(void **state)
{
    struct scene *s = *state;

    s->request.level = LEVEL_QUORUM;
    s->scan->every_replica = true;
    s->scan->gives = GIVES_KEYS;
    scene_write_each(s, N0, "a", 1, false);
    scene_write_each(s, N1, "b", 1, false);
    scene_write_each(s, N2, "c", 1, false);
    return s;
}

/* Asserts that the reply comes after exactly this time, and that no timer spins meanwhile. */
static void assert_replies_after(struct scene *s, uint64_t ms, const char *text)
{
    uint32_t n_wakes = 0;

    for (uint64_t i = 0; i < ms; i++) {
        assert_string_equal(s->text, "waits");
        n_wakes += worker_deadline_ms(s->c->workers[0]) <= s->c->now_ms + 1;
        cluster_pass(s->c, 1);
    }
    assert_string_equal(s->text, text);
    assert_in_range(n_wakes, 1, ms / 4);
}

/* ---- what is given ------------------------------------------------------------------------- */

static void a_value_that_one_slot_alone_holds_is_given_at_every_level(void **state)
{
    struct scene *s = begin(state);

    for (int level = LEVEL_DEFAULT; level <= LEVEL_ALL; level++) {
        s->request.level = (enum wire_level)level;
        assert_string_equal(scene_page(s), "a@1 b@1 c@1");
    }
    scene_want_partition(s);
    assert_string_equal(scene_page(s), "k/a@1 k/b@1 k/c@1");
    assert_int_equal(s->value_bytes, 0);
}

/* The newer record may be on its slot alone, and be lost with it. */
static void the_oldest_value_is_given_whatever_is_newer_on_other_slots(void **state)
{
    struct scene *s = begin(state);

    scene_write(s, N1 | N2, "a", 2, NULL);
    scene_write(s, N0, "b", 3, "newer");
    scene_write(s, N2, "b", 2, "newer");
    scene_write(s, N2, "c", 3, "newer");
    scene_write(s, N0, "c", 2, NULL);
    assert_string_equal(scene_page(s), "a@1 b@1 c@3");
}

static void what_is_deleted_or_expired_on_all_slots_is_not_given(void **state)
{
    struct scene *s = begin(state);
    struct state expired = scene_state(s, 2, "v");

    expired.expires_ms = s->c->wall_ms;
    scene_write(s, N0, "a", 2, NULL);
    scene_write_state(s, N1, "b", expired);
    assert_string_equal(scene_page(s), "c@1");
}

/* A range delete is the way to be rid of it. */
static void a_value_missing_below_a_floor_is_given(void **state)
{
    struct scene *s = begin(state);

    scene_close_floor(s, 1, (struct purge_floor){scene_state(s, 2, NULL).version.hlc});
    assert_string_equal(scene_page(s), "a@1 b@1 c@1");
}

/* The stamp of a range delete is taken from it. */
static uint64_t told_now;

static void note_now(struct cluster *c, const struct wire_response *res)
{
    told_now = res->now;
}

static void the_reply_tells_a_time_above_the_clock_of_every_slot(void **state)
{
    struct scene *s = begin(state);
    struct wire_peer any = {.type = PEER_SCAN, .hlc = version_hlc_from_ms(s->c->wall_ms + 400)};

    cluster_ask(s->c, s->partition, scene_slot_of(s, 2), &any);
    s->c->on_reply = note_now;
    scene_page(s);
    assert_true(told_now > any.hlc);
}

/* ---- slots that do not answer -------------------------------------------------------------- */

static void a_node_that_is_down_is_named_at_once(void **state)
{
    struct scene *s = begin(state);

    cluster_tell_links(s->c, 2, false);
    assert_string_equal(scene_page(s), "a@1 b@1 (n2)");
    s->scan->every_replica = false;
    assert_string_equal(scene_page(s), "a b");
}

static void the_slots_that_the_level_needs_must_answer(void **state)
{
    struct scene *s = begin(state);

    cluster_tell_links(s->c, 2, false);
    s->request.level = LEVEL_ALL;
    assert_string_equal(scene_page(s), "NO_QUORUM");
    cluster_tell_links(s->c, 1, false);
    s->request.level = LEVEL_QUORUM;
    assert_string_equal(scene_page(s), "NO_QUORUM");
    s->request.level = LEVEL_ONE;
    assert_string_equal(scene_page(s), scene_slot_of(s, 1) < scene_slot_of(s, 2) ? "a@1 (n1, n2)"
                                                                                 : "a@1 (n2, n1)");
}

static void a_silent_slot_is_waited_for_until_half_of_the_deadline(void **state)
{
    struct scene *s = begin(state);

    s->silent = N2;
    scene_page(s);
    assert_replies_after(s, HALF_MS, "a@1 b@1 (n2)");
    assert_int_equal(s->c->n_sent[PEER_SCAN], 3); /* n2 was asked twice */
}

static void a_slow_slot_ends_the_wait_with_its_page(void **state)
{
    struct scene *s = begin(state);

    s->late = N2;
    scene_page(s);
    cluster_pass(s->c, HALF_MS - 1);
    assert_string_equal(s->text, "waits");
    scene_release(s);
    assert_string_equal(s->text, "a@1 b@1 c@1");
}

static void a_silent_slot_that_goes_down_ends_the_wait(void **state)
{
    struct scene *s = begin(state);

    s->silent = N2;
    assert_string_equal(scene_page(s), "waits");
    cluster_tell_links(s->c, 2, false);
    assert_string_equal(s->text, "a@1 b@1 (n2)");
}

static void a_slot_that_comes_up_during_the_wait_is_asked(void **state)
{
    struct scene *s = begin(state);

    cluster_tell_links(s->c, 2, false);
    s->late = N1;
    assert_string_equal(scene_page(s), "waits");
    cluster_tell_links(s->c, 2, true);
    scene_release(s);
    assert_string_equal(s->text, "a@1 b@1 c@1");
}

static void a_slot_that_the_level_needs_is_waited_for_until_the_deadline(void **state)
{
    struct scene *s = begin(state);

    s->silent = N1 | N2;
    scene_page(s);
    assert_replies_after(s, SCENE_DEADLINE_MS, "DEADLINE");
    s->silent = N2;
    s->late = N1;
    scene_page(s);
    cluster_pass(s->c, HALF_MS + 100);
    scene_release(s);
    assert_string_equal(s->text, "a@1 b@1 (n2)");
}

static void a_slot_that_refuses_for_good_is_named_at_once(void **state)
{
    struct scene *s = begin(state);
    struct event stop = {.type = EVENT_STOP};

    cluster_step(s->c, 2, &stop);
    s->late = N2; /* its refusal is the last answer */
    assert_string_equal(scene_page(s), "waits");
    scene_release(s);
    assert_string_equal(s->text, "a@1 b@1 (n2)");
    s->late = N1;
    assert_string_equal(scene_page(s), "waits");
    scene_release(s);
    assert_string_equal(s->text, "a@1 b@1 (n2)");
}

/* Node 2 gets the ring with the new fence version late, and answers NOT_YET until then. */
static void a_slot_that_is_not_ready_is_asked_again_until_half_of_the_deadline(void **state)
{
    struct scene *s = begin(state);
    struct ring_entry entry;

    ring_lookup(s->c->ring, s->partition, &entry);
    cluster_change_slot(s->c, s->partition, 0, SLOT_READY, entry.slots[0].incarnation,
                        entry.fence + 1);
    cluster_publish(s->c, 0);
    cluster_publish(s->c, 1);
    scene_page(s);
    assert_replies_after(s, HALF_MS, "a@1 b@1 (n2)");
    assert_string_equal(scene_page(s), "waits");
    cluster_publish(s->c, 2);
    cluster_await_answer(s->c);
    assert_string_equal(s->text, "a@1 b@1 c@1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        scene_test(a_value_that_one_slot_alone_holds_is_given_at_every_level),
        scene_test(the_oldest_value_is_given_whatever_is_newer_on_other_slots),
        scene_test(what_is_deleted_or_expired_on_all_slots_is_not_given),
        scene_test(a_value_missing_below_a_floor_is_given),
        scene_test(the_reply_tells_a_time_above_the_clock_of_every_slot),
        scene_test(a_node_that_is_down_is_named_at_once),
        scene_test(the_slots_that_the_level_needs_must_answer),
        scene_test(a_silent_slot_is_waited_for_until_half_of_the_deadline),
        scene_test(a_slow_slot_ends_the_wait_with_its_page),
        scene_test(a_silent_slot_that_goes_down_ends_the_wait),
        scene_test(a_slot_that_comes_up_during_the_wait_is_asked),
        scene_test(a_slot_that_the_level_needs_is_waited_for_until_the_deadline),
        scene_test(a_slot_that_refuses_for_good_is_named_at_once),
        scene_test(a_slot_that_is_not_ready_is_asked_again_until_half_of_the_deadline),
    };

    return cmocka_run_group_tests_name("scan_every_replica", tests, NULL, NULL);
}
