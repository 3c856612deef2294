/* What a coordinator and a slot do with moments and buckets, told by effects (story.h). Node n2 is
 * down, so each request goes to n0 itself and to n1. */
#include "proto/level.h"
#include "tests/unit/core/story.h"
#include "tests/unit/test.h"

#define YEAR_MS (UINT64_C(365) * 24 * 3600 * 1000)

static struct story story, *const s = &story;

static void begin_at(uint32_t level, enum clock_witnesses witnesses)
{
    story_start(s, &(struct story_options){.level = level});
    story_down(s, 2);
    story_confirm_clock(s, witnesses);
}

static void begin(void)
{
    begin_at(LEVEL_BUCKETS, CLOCK_BY_MOST);
}

static void skip_lines(void)
{
    s->lines[0] = '\0';
}

static void acknowledge(void)
{
    story_stored(s, s->n_stores, 0, OUTCOME_STORED, s->last_version);
    story_answer_put(s, 1, 0, OUTCOME_STORED, s->last_version);
}

/* A put that both slots store. Returns its moment. */
static uint64_t put(struct wire_life life)
{
    s->life = life;
    story_put(s, 7, LEVEL_QUORUM, "v");
    skip_lines();
    acknowledge();
    story_expect(s, "reply 7 ok\n");
    assert_int_equal(s->told_expires_ms, s->moment);
    return s->moment;
}

/* Written a minute ago. */
static struct state timed(uint64_t expires_ms)
{
    struct state state = story_state(version_hlc_from_ms(s->wall_ms - 60000), "v");

    state.expires_ms = expires_ms;
    return state;
}

static struct state hollowed(struct state state)
{
    state.hollow = true;
    state.value = slice_str("its hash");
    return state;
}

/* A get, and the answers of both slots. NULL: absent. */
static void get(const struct state *ours, const struct state *theirs)
{
    story_get(s, 7, LEVEL_QUORUM);
    skip_lines();
    story_got(s, s->n_gets, 0, ours, 0);
    story_answer_get(s, 1, 0, theirs);
}

/* ---- puts ---------------------------------------------------------------------------------- */

static void a_put_has_the_time_that_it_names_or_that_of_its_bucket(void **state)
{
    begin();
    assert_int_equal(put((struct wire_life){0}), 0);
    assert_int_equal(put((struct wire_life){.ttl_ms = 300}), s->wall_ms + 300);
    s->bucket = story_order_bucket(s, BUCKET_CREATE, "a", 9000);
    assert_int_equal(put((struct wire_life){0}), s->wall_ms + 9000);
    assert_int_equal(put((struct wire_life){.ttl_ms = 300}), s->wall_ms + 300);
    assert_int_equal(put((struct wire_life){.expires_ms = 5}), 5);
    assert_int_equal(put((struct wire_life){.forever = true}), 0);
    s->bucket = BUCKET_DEFAULT;
    assert_int_equal(put((struct wire_life){0}), 0);
    story_end(s);
}

/* It takes the place of a put in the table of operations. */
static void a_delete_has_no_moment(void **state)
{
    begin();
    story_order_bucket(s, BUCKET_SET, "default", 9000);
    assert_int_equal(put((struct wire_life){0}), s->wall_ms + 9000);
    story_del(s, 7, LEVEL_QUORUM);
    story_expect(s, "send n1 put first deleted\nstore put 2\n");
    assert_int_equal(s->moment, 0);
    story_end(s);
}

static void a_put_that_is_stamped_anew_keeps_its_moment(void **state)
{
    struct version newer;
    uint64_t moment;

    begin();
    s->life.ttl_ms = 5000;
    story_put(s, 7, LEVEL_QUORUM, "v");
    moment = s->wall_ms + 5000;
    newer = (struct version){version_hlc_from_ms(s->wall_ms + YEAR_MS), 9};
    story_pass(s, 20);
    skip_lines();
    story_stored(s, 1, 0, OUTCOME_SUPERSEDED, newer);
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, newer);
    story_expect(s, "trace RESTAMP\nsend n1 put state \"v\"\nstore put 2\n");
    assert_int_equal(s->moment, moment);
    acknowledge();
    story_expect(s, "reply 7 ok\n");
    assert_int_equal(s->told_expires_ms, moment);
    story_end(s);
}

static void only_a_time_to_live_needs_a_confirmed_clock(void **state)
{
    begin_at(LEVEL_BUCKETS, CLOCK_BY_NOBODY);
    assert_int_equal(put((struct wire_life){0}), 0);
    assert_int_equal(put((struct wire_life){.expires_ms = 5}), 5);
    s->life = (struct wire_life){.ttl_ms = 300};
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_expect(s, "reply 7 CLOCK\n");
    assert_true(s->effects.list[0].u.reply.response.error.retryable);
    story_confirm_clock(s, CLOCK_BY_SOME);
    assert_int_equal(put(s->life), s->wall_ms + 300);
    story_end(s);
}

/* ---- refusals by the ring ------------------------------------------------------------------ */

static void no_moment_is_sent_at_level_one(void **state)
{
    begin_at(1, CLOCK_BY_MOST);
    assert_int_equal(put((struct wire_life){.forever = true}), 0);
    s->life = (struct wire_life){.ttl_ms = 300};
    story_put(s, 7, LEVEL_QUORUM, "v");
    s->life = (struct wire_life){.expires_ms = 5};
    story_put(s, 8, LEVEL_QUORUM, "v");
    s->ring_epoch = ring_epoch(s->ring) + 1;
    story_put(s, 9, LEVEL_QUORUM, "v");
    story_expect(s, "reply 7 LEVEL_LOW\nreply 8 LEVEL_LOW\nreply 9 NOT_YET\n");
    story_end(s);
}

static void a_bucket_is_not_denied_to_a_client_with_a_newer_ring(void **state)
{
    begin();
    s->bucket = 2;
    s->ring_epoch = ring_epoch(s->ring);
    story_get(s, 7, LEVEL_QUORUM);
    s->ring_epoch++;
    story_get(s, 8, LEVEL_QUORUM);
    story_expect(s, "reply 7 UNKNOWN_BUCKET\nreply 8 NOT_YET\n");
    story_end(s);
}

static void a_dropped_bucket_is_refused_whatever_the_client_knows(void **state)
{
    begin();
    s->bucket = story_order_bucket(s, BUCKET_CREATE, "a", 0);
    story_order_bucket(s, BUCKET_DROP, "a", 0);
    s->ring_epoch = ring_epoch(s->ring) + 1;
    story_get(s, 7, LEVEL_QUORUM);
    story_put(s, 8, LEVEL_QUORUM, "v");
    story_del(s, 9, LEVEL_QUORUM);
    story_expect(s, "reply 7 UNKNOWN_BUCKET\nreply 8 UNKNOWN_BUCKET\nreply 9 UNKNOWN_BUCKET\n");
    story_end(s);
}

/* The record may have been purged before the store read it. */
static void a_slot_refuses_a_bucket_that_was_dropped_during_its_read(void **state)
{
    begin();
    s->bucket = story_order_bucket(s, BUCKET_CREATE, "a", 0);
    story_get(s, 7, LEVEL_ONE);
    story_expect(s, "get 1\n");
    story_down(s, 1);
    story_order_bucket(s, BUCKET_DROP, "a", 0);
    story_got(s, 1, 0, NULL, 0);
    story_expect(s, "reply 7 UNKNOWN_BUCKET\n");
    story_end(s);
}

/* ---- gets ---------------------------------------------------------------------------------- */

static void a_value_is_found_until_its_moment(void **state)
{
    struct state v;

    begin();
    v = timed(s->wall_ms + 100);
    story_pass(s, 99);
    get(&v, &v);
    story_expect(s, "reply 7 found \"v\"\n");
    assert_true(s->told_expires_ms == v.expires_ms && s->told_ttl_ms == 1);
    story_pass(s, 1);
    get(&v, &v);
    story_expect(s, "reply 7 absent\n");
    assert_true(s->told_expires_ms == 0 && s->told_ttl_ms == 0);
    story_end(s);
}

static void a_clock_that_jumps_ahead_hides_no_value(void **state)
{
    struct state v;

    begin();
    v = timed(s->wall_ms + 100);
    s->wall_ms += YEAR_MS;
    story_judge_clock(s, false, 0);
    get(&v, &v);
    story_expect(s, "reply 7 found \"v\"\n");
    assert_int_equal(s->told_ttl_ms, 100);
    story_end(s);
}

/* Otherwise the next get might meet two slots with the older value. */
static void an_expired_record_is_written_back_before_the_answer(void **state)
{
    struct state v, older = story_state(5, "older");

    begin();
    v = timed(s->wall_ms - 1);
    get(&v, &older);
    story_expect(s, "send n1 put state \"v\"\ntrace REPAIR\n");
    assert_int_equal(s->moment, v.expires_ms);
    story_answer_put(s, 1, 0, OUTCOME_STORED, v.version);
    story_expect(s, "reply 7 absent\n");
    story_end(s);
}

static void the_clock_is_read_after_the_write_back(void **state)
{
    struct state v;

    begin();
    v = timed(s->wall_ms + 10);
    get(&v, NULL);
    story_pass(s, 10);
    skip_lines();
    story_answer_put(s, 1, 0, OUTCOME_STORED, v.version);
    story_expect(s, "reply 7 absent\n");
    story_end(s);
}

static void only_a_record_with_a_moment_needs_a_confirmed_clock(void **state)
{
    struct state v;

    begin_at(LEVEL_BUCKETS, CLOCK_BY_NOBODY);
    v = timed(0);
    get(&v, &v);
    story_expect(s, "reply 7 found \"v\"\n");
    v = timed(s->wall_ms + YEAR_MS);
    get(&v, &v);
    story_expect(s, "reply 7 CLOCK\n");
    story_end(s);
}

static void the_floor_is_asked_before_the_clock(void **state)
{
    for (int witnesses = CLOCK_BY_NOBODY; witnesses <= CLOCK_BY_SOME; witnesses++) {
        struct state v;

        begin_at(LEVEL_BUCKETS, (enum clock_witnesses)witnesses);
        v = timed(s->wall_ms + 100); /* by our clock, which is behind */
        s->floor = (struct purge_floor){version_hlc_from_ms(v.expires_ms), v.expires_ms};
        get(&v, NULL);
        story_expect(s, "reply 7 absent\n");
        story_end(s);
    }
}

/* Two slots have no room for the write-back, so all are read again. n2 answers before the purge
 * round and n1 after it: the floor of n1 counts as holding the record, and says that it is gone. */
static void the_floor_is_also_asked_when_a_get_goes_without_its_write_back(void **state)
{
    for (int witnesses = CLOCK_BY_NOBODY; witnesses <= CLOCK_BY_SOME; witnesses++) {
        struct state v, deleted = story_state(5, NULL);

        begin_at(LEVEL_BUCKETS, (enum clock_witnesses)witnesses);
        v = timed(s->wall_ms + 100); /* by our clock, which is behind */
        get(&v, &deleted);
        story_up(s, 2);
        story_answer_put(s, 1, ERR_NO_SPACE, OUTCOME_NONE, (struct version){0});
        skip_lines();
        story_answer_put(s, 2, ERR_NO_SPACE, OUTCOME_NONE, (struct version){0});
        assert_non_null(strstr(s->lines, "trace NO_ROOM\n"));
        skip_lines();
        story_got(s, s->n_gets, 0, &v, 0);
        story_answer_get(s, 2, 0, &deleted);
        story_expect(s, "");
        s->floor = (struct purge_floor){version_hlc_from_ms(v.expires_ms), v.expires_ms};
        story_answer_get(s, 1, 0, NULL);
        story_expect(s, "reply 7 absent\n");
        story_end(s);
    }
}

static void a_floor_forgets_nothing_that_was_written_after_it(void **state)
{
    struct state v;

    begin();
    v = timed(5);
    s->floor = (struct purge_floor){v.version.hlc - 1, 1000};
    get(&v, NULL);
    story_expect(s, "send n1 put state \"v\"\ntrace REPAIR\n");
    story_end(s);
}

static void a_record_missing_below_a_floor_is_damage_only_while_it_lives(void **state)
{
    struct state v;

    begin();
    v = timed(s->wall_ms + 100);
    s->floor = (struct purge_floor){.hlc = v.version.hlc};
    get(&v, NULL);
    skip_lines();
    story_got(s, s->n_gets, 0, &v, 0);
    story_answer_get(s, 1, 0, NULL);
    story_expect(s, "trace CONTRADICTION\nreply 7 CORRUPT\n");
    story_pass(s, 100);
    get(&v, NULL);
    story_expect(s, "reply 7 absent\n");
    story_end(s);
}

static void a_hollow_record_is_expired_whatever_the_clock_says(void **state)
{
    for (int witnesses = CLOCK_BY_NOBODY; witnesses <= CLOCK_BY_SOME; witnesses++) {
        struct state v, hollow;

        begin_at(LEVEL_BUCKETS, (enum clock_witnesses)witnesses);
        v = timed(s->wall_ms + 100);
        hollow = hollowed(v);
        get(&hollow, &hollow);
        story_expect(s, "reply 7 absent\n");
        get(&hollow, &v);
        story_expect(s, "reply 7 absent\n");
        get(&v, &hollow);
        story_expect(s, "reply 7 absent\n");
        story_end(s);
    }
}

static void a_hollow_record_is_written_back_as_it_is(void **state)
{
    struct state hollow, older = story_state(5, "older");

    begin();
    hollow = hollowed(timed(s->wall_ms - 1));
    get(&hollow, &older);
    story_expect(s, "send n1 put state hollow\ntrace REPAIR\n");
    story_answer_put(s, 1, 0, OUTCOME_STORED, hollow.version);
    story_expect(s, "reply 7 absent\n");
    story_end(s);
}

static void a_hollow_record_hides_no_later_value(void **state)
{
    struct state hollow, v;

    begin();
    v = timed(s->wall_ms + 100);
    hollow = hollowed(timed(5));
    hollow.version.hlc--;
    get(&v, &hollow);
    skip_lines();
    story_answer_put(s, 1, 0, OUTCOME_STORED, v.version);
    story_expect(s, "reply 7 found \"v\"\n");
    story_end(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_put_has_the_time_that_it_names_or_that_of_its_bucket),
        cmocka_unit_test(a_delete_has_no_moment),
        cmocka_unit_test(a_put_that_is_stamped_anew_keeps_its_moment),
        cmocka_unit_test(only_a_time_to_live_needs_a_confirmed_clock),
        cmocka_unit_test(no_moment_is_sent_at_level_one),
        cmocka_unit_test(a_bucket_is_not_denied_to_a_client_with_a_newer_ring),
        cmocka_unit_test(a_dropped_bucket_is_refused_whatever_the_client_knows),
        cmocka_unit_test(a_slot_refuses_a_bucket_that_was_dropped_during_its_read),
        cmocka_unit_test(a_value_is_found_until_its_moment),
        cmocka_unit_test(a_clock_that_jumps_ahead_hides_no_value),
        cmocka_unit_test(an_expired_record_is_written_back_before_the_answer),
        cmocka_unit_test(the_clock_is_read_after_the_write_back),
        cmocka_unit_test(only_a_record_with_a_moment_needs_a_confirmed_clock),
        cmocka_unit_test(the_floor_is_asked_before_the_clock),
        cmocka_unit_test(the_floor_is_also_asked_when_a_get_goes_without_its_write_back),
        cmocka_unit_test(a_floor_forgets_nothing_that_was_written_after_it),
        cmocka_unit_test(a_record_missing_below_a_floor_is_damage_only_while_it_lives),
        cmocka_unit_test(a_hollow_record_is_expired_whatever_the_clock_says),
        cmocka_unit_test(a_hollow_record_is_written_back_as_it_is),
        cmocka_unit_test(a_hollow_record_hides_no_later_value),
    };

    return cmocka_run_group_tests_name("coordinator_expiry", tests, NULL, NULL);
}
