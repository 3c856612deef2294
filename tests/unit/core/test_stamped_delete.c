/* A delete with a stamp covers what was written up to the stamp, and nothing else. The first cases
 * are told by one coordinator's effects (story.h), the others by what three stores hold
 * (round.h). */
#include "server/core/request/global_index_entry.h"
#include "tests/unit/core/round.h"
#include "tests/unit/core/story.h"

#define YEAR_MS (UINT64_C(365) * 24 * 3600 * 1000)
#define SENT_TO_ALL "send n1 put state deleted\nsend n2 put state deleted\n"

static struct story story, *const s = &story;

/* The stamp is a minute old. */
static void begin(void)
{
    story_start(s, &(struct story_options){0});
    s->stamp = version_hlc_from_ms(s->wall_ms - 60000);
}

/* Begins a delete, and forgets its lines. */
static void del(enum wire_level level)
{
    story_del(s, 7, level);
    s->lines[0] = '\0';
}

static void answer_version(uint32_t node, enum wire_outcome outcome, struct version version)
{
    if (node == 0)
        story_stored(s, s->n_stores, 0, outcome, version);
    else
        story_answer_put(s, node, 0, outcome, version);
}

static void stores(uint32_t node)
{
    answer_version(node, OUTCOME_STORED, s->last_version);
}

/* For these two, `above` is the distance from the stamp, in steps of the clock. */
static void has_newer(uint32_t node, uint64_t above)
{
    answer_version(node, OUTCOME_SUPERSEDED, (struct version){s->stamp + above, 9});
}

static void has_floor(uint32_t node, uint64_t above)
{
    answer_version(node, OUTCOME_SUPERSEDED_FLOOR, (struct version){s->stamp + above, 0});
}

static void assert_sent_above(uint64_t above)
{
    assert_int_equal(s->last_version.hlc, s->stamp + above);
    assert_int_equal(s->last_version.actor, UINT64_MAX);
}

/* ---- the stamp ----------------------------------------------------------------------------- */

static void it_is_sent_as_state_with_the_highest_version_of_its_stamp(void **state)
{
    begin();
    s->quiet_clock = false; /* it needs no lease */
    story_del(s, 7, LEVEL_QUORUM);
    story_expect(s, SENT_TO_ALL "store put 1\n");
    assert_sent_above(0);
    stores(0);
    story_expect(s, "");
    stores(2);
    story_expect(s, "reply 7 ok\n");
    story_end(s);
}

static void a_newer_record_is_an_ack(void **state)
{
    begin();
    del(LEVEL_QUORUM);
    has_newer(0, 1);
    has_newer(1, 1);
    story_expect(s, "reply 7 ok\n");
    del(LEVEL_ONE);
    has_newer(0, 1);
    story_expect(s, "reply 7 ok\n");
    story_end(s);
}

/* It takes the place of the stamped one in the table of operations. */
static void the_next_delete_without_a_stamp_is_an_ordinary_one(void **state)
{
    begin();
    del(LEVEL_ONE);
    stores(0);
    story_expect(s, "reply 7 ok\n");
    s->stamp = 0;
    story_del(s, 8, LEVEL_ONE);
    story_expect(
        s, "trace CLOCK_WAIT\nsend n1 put first deleted\nsend n2 put first deleted\nstore put 2\n");
    story_end(s);
}

static void a_stamp_more_than_half_a_second_ahead_is_refused(void **state)
{
    begin();
    s->stamp = version_hlc_from_ms(s->wall_ms + LIMIT_CLOCK_AHEAD_MS + 1);
    story_del(s, 7, LEVEL_QUORUM);
    s->stamp = UINT64_MAX;
    story_del(s, 8, LEVEL_QUORUM);
    story_expect(s, "reply 7 CLOCK\nreply 8 CLOCK\n");
    s->stamp = version_hlc_from_ms(s->wall_ms + LIMIT_CLOCK_AHEAD_MS + 1) - 1;
    story_del(s, 9, LEVEL_QUORUM);
    story_expect(s, SENT_TO_ALL "store put 1\n");
    story_end(s);
}

static void a_node_that_knows_its_clock_to_be_behind_allows_for_that(void **state)
{
    begin();
    story_judge_clock(s, true, 2000);
    s->stamp = version_hlc_from_ms(s->wall_ms + 2000);
    story_del(s, 7, LEVEL_QUORUM);
    story_expect(s, SENT_TO_ALL "store put 1\n");
    story_end(s);
}

static void a_time_that_the_node_has_reached_passes_after_its_clock_was_set_back(void **state)
{
    begin();
    story_judge_clock(s, true, 0);
    story_put(s, 1, LEVEL_ONE, "v");
    s->stamp = s->last_version.hlc + 1;
    s->wall_ms -= 2000;
    s->lines[0] = '\0';
    story_del(s, 7, LEVEL_QUORUM);
    story_expect(s, "reply 7 CLOCK\n");
    s->stamp--;
    story_del(s, 8, LEVEL_QUORUM);
    story_expect(s, SENT_TO_ALL "store put 2\n");
    story_end(s);
}

/* It would let a stamp of next year pass, which then hides a year of writes. */
static void a_clock_that_is_not_trusted_judges_no_stamp(void **state)
{
    begin();
    story_judge_clock(s, true, 0);
    s->wall_ms += YEAR_MS;
    s->stamp += version_hlc_from_ms(YEAR_MS);
    story_del(s, 7, LEVEL_QUORUM);
    story_judge_clock(s, false, 0);
    story_del(s, 8, LEVEL_QUORUM);
    story_expect(s, "reply 7 CLOCK\nreply 8 CLOCK\n");
    story_end(s);
}

static void nothing_is_sent_without_a_quorum(void **state)
{
    begin();
    story_down(s, 1);
    story_down(s, 2);
    story_del(s, 7, LEVEL_QUORUM);
    story_expect(s, "reply 7 NO_QUORUM\n");
    story_end(s);
}

/* ---- purge floors -------------------------------------------------------------------------- */

static void it_rises_to_just_above_the_highest_floor(void **state)
{
    begin();
    del(LEVEL_QUORUM);
    has_floor(0, 100);
    has_floor(1, 0);
    story_expect(s, "trace RESTAMP\n" SENT_TO_ALL "store put 2\n");
    assert_sent_above(101);
    has_floor(0, 150);
    has_floor(1, 200);
    story_expect(s, "trace RESTAMP\n" SENT_TO_ALL "store put 3\n");
    assert_sent_above(201);
    stores(0);
    stores(1);
    story_expect(s, "reply 7 ok\n");
    story_end(s);
}

/* A later put of the entry may lie below a floor that only one slot has. */
static void that_of_an_entry_rises_above_the_floor_that_meets_each_majority(void **state)
{
    const struct key entry = {.bucket = BUCKET_DEFAULT, .partition = slice_str("k")};

    begin();
    entry_delete(s->worker, &entry, (struct version){s->stamp, 2});
    story_pass(s, 1);
    assert_int_equal(s->last_version.actor, 3);
    has_floor(0, 200);
    has_floor(1, 100);
    assert_int_equal(s->last_version.hlc, s->stamp + 101);
    assert_int_equal(s->last_version.actor, ENTRY_RISEN_ACTOR);
    has_floor(0, 200);
    stores(1);
    assert_int_equal(s->last_version.hlc, s->stamp + 101);
    stores(2);
    assert_int_equal(worker_counters(s->worker)->n_entries_cleaned, 1);
    s->lines[0] = '\0';
    story_end(s);
}

static void a_record_above_the_floor_does_not_make_it_rise_further(void **state)
{
    begin();
    del(LEVEL_QUORUM);
    has_floor(0, 100);
    has_newer(1, 102);
    has_floor(2, 100);
    assert_sent_above(101);
    s->lines[0] = '\0';
    stores(0);
    has_newer(1, 102);
    story_expect(s, "reply 7 ok\n");
    story_end(s);
}

/* n1 and n2 have acknowledged a value. On n1 alone, a newer one has replaced it. */
static void a_record_above_the_floor_may_hide_one_below_it(void **state)
{
    begin();
    del(LEVEL_QUORUM);
    has_floor(0, 100);
    has_newer(1, 102);
    story_pass(s, 200);
    story_expect(s, "");
    has_newer(2, 50);
    story_expect(s, "reply 7 ok\n");
    assert_sent_above(0);
    story_end(s);
}

/* No majority is clear, but no slot is left that could hold something in between. */
static void it_rises_when_all_slots_have_answered(void **state)
{
    begin();
    del(LEVEL_ALL);
    has_floor(0, 100);
    has_newer(1, 102);
    has_newer(2, 102);
    assert_sent_above(101);
    s->lines[0] = '\0';
    stores(0);
    has_newer(1, 102);
    has_newer(2, 102);
    story_expect(s, "reply 7 ok\n");
    story_end(s);
}

static void it_never_rises_over_a_newer_record(void **state)
{
    for (uint64_t above = 1; above <= 101; above += 100) {
        begin();
        del(LEVEL_QUORUM);
        has_floor(0, 100);
        has_newer(1, above);
        story_pass(s, 200);
        story_expect(s, "");
        has_newer(2, above);
        story_expect(s, "reply 7 ok\n");

        del(LEVEL_QUORUM);
        has_floor(0, 100);
        has_newer(1, above);
        has_floor(2, 100);
        story_expect(s, "reply 7 NO_QUORUM\n");
        assert_sent_above(0);
        story_end(s);
    }
}

/* One slot may have missed a newer write that a quorum has acknowledged. */
static void at_level_one_it_rises_only_after_a_majority_has_answered(void **state)
{
    begin();
    del(LEVEL_ONE);
    has_floor(0, 100);
    story_expect(s, "");
    has_newer(1, 50);
    story_expect(s, "reply 7 ok\n");
    assert_sent_above(0);

    del(LEVEL_ONE);
    has_floor(0, 100);
    has_floor(1, 100);
    story_expect(s, "trace RESTAMP\n" SENT_TO_ALL "store put 3\n");
    stores(2);
    story_expect(s, "reply 7 ok\n");
    story_end(s);
}

static void at_level_one_a_slot_that_is_alone_never_lets_it_rise(void **state)
{
    begin();
    story_down(s, 1);
    story_down(s, 2);
    del(LEVEL_ONE);
    has_floor(0, 100);
    story_pass(s, 999);
    story_expect(s, "");
    assert_true(worker_deadline_ms(s->worker) > s->now_ms);
    story_pass(s, 1);
    story_expect(s, "reply 7 DEADLINE\n");
    story_end(s);
}

/* The first attempt had risen, and reached n1 alone. */
static void a_repetition_rises_to_its_own_tombstone(void **state)
{
    begin();
    story_down(s, 2);
    del(LEVEL_QUORUM);
    has_floor(0, 100);
    answer_version(1, OUTCOME_SUPERSEDED, (struct version){s->stamp + 101, UINT64_MAX});
    assert_sent_above(101);
    s->lines[0] = '\0';
    stores(0);
    answer_version(1, OUTCOME_DUPLICATE, s->last_version);
    story_expect(s, "reply 7 ok\n");
    story_end(s);
}

/* ---- what the stores hold ------------------------------------------------------------------ */

static struct key key_with(struct round *r, const char *sort)
{
    static char text[32];
    struct key key = round_key(r, 0, text);

    key.sort = slice_str(sort);
    return key;
}

static void write_value(struct round *r, uint32_t slot, const char *sort, struct version version)
{
    struct state value = {.kind = STATE_LWW, .version = version, .value = slice_str("v")};

    cluster_write_state(r->c, round_node(r, slot), key_with(r, sort), value);
}

static int ask_to_delete(struct round *r, const char *sort, uint64_t stamp)
{
    struct wire_request req = {.op = OP_DELETE, .key = key_with(r, sort), .u.stamp = stamp};

    cluster_request(r->c, 0, &req);
    assert_true(r->c->answer.done);
    return r->c->answer.error;
}

static void delete_up_to(struct round *r, const char *sort, uint64_t stamp)
{
    assert_int_equal(ask_to_delete(r, sort, stamp), 0);
}

static bool is_deleted(struct round *r, uint32_t slot, const char *sort)
{
    return cluster_state(r->c, round_node(r, slot), key_with(r, sort)).deleted;
}

static void it_covers_its_own_time_and_spares_the_next_however_often_it_is_sent(void **state)
{
    struct round r;
    uint64_t stamp;

    round_init(&r, 0);
    round_start(&r);
    stamp = round_hlc(&r, OLD_MS);
    for (uint32_t slot = 0; slot < N_NODES; slot++) {
        write_value(&r, slot, "old", (struct version){stamp, UINT64_MAX - 1});
        write_value(&r, slot, "new", (struct version){stamp + 1, 0});
    }
    for (int n = 0; n < 2; n++) {
        delete_up_to(&r, "old", stamp);
        delete_up_to(&r, "new", stamp);
        for (uint32_t slot = 0; slot < N_NODES; slot++)
            assert_true(is_deleted(&r, slot, "old") && !is_deleted(&r, slot, "new"));
    }
    round_deinit(&r);
}

static void a_put_after_it_wins_although_the_stamp_was_ahead(void **state)
{
    struct wire_request put = {.op = OP_PUT, .value = slice_str("later")};
    struct round r;

    round_init(&r, 0);
    round_start(&r);
    delete_up_to(&r, "a", version_hlc_from_ms(r.c->wall_ms + 400));
    put.key = key_with(&r, "a");
    cluster_request(r.c, 1, &put);
    cluster_await_answer(r.c);
    for (uint32_t node = 0; node < N_NODES; node++)
        cluster_assert_holds(r.c, node, put.key, "later");
    /* Its version is one that clocks know of, so the stamp of the next range delete covers it. */
    assert_true(version_wall_ms(r.c->answer.version.hlc) <= r.c->wall_ms + 400);
    round_deinit(&r);
}

/* The tombstones of one range delete have one version, and those of one partition key one token.
 * A slot that has stored one of them must not answer "duplicate" for the next (recent_writes.h):
 * that would hide the newer record which slot 0 has missed. */
static void a_floor_that_passes_a_range_delete_takes_no_newer_record(void **state)
{
    struct round r;
    uint64_t stamp;

    round_init(&r, 0);
    round_start(&r);
    stamp = round_hlc(&r, OLD_MS);
    for (uint32_t slot = 0; slot < N_NODES; slot++) {
        write_value(&r, slot, "b", (struct version){slot ? stamp + 1 : stamp - 1, 1});
        write_value(&r, slot, "c", (struct version){stamp - 1, 1});
    }
    delete_up_to(&r, "a", stamp);
    round_ask_all(&r, PURGE_OPEN, stamp + 100);
    cluster_tell_links(r.c, round_node(&r, 2), false);
    assert_int_equal(ask_to_delete(&r, "b", stamp), ERR_NO_QUORUM);
    delete_up_to(&r, "c", stamp);
    assert_int_equal(r.c->answer.version.hlc, stamp + 101);
    for (uint32_t slot = 0; slot < 2; slot++)
        assert_true(!is_deleted(&r, slot, "b") && is_deleted(&r, slot, "c"));
    round_deinit(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_sent_as_state_with_the_highest_version_of_its_stamp),
        cmocka_unit_test(a_newer_record_is_an_ack),
        cmocka_unit_test(the_next_delete_without_a_stamp_is_an_ordinary_one),
        cmocka_unit_test(a_stamp_more_than_half_a_second_ahead_is_refused),
        cmocka_unit_test(a_node_that_knows_its_clock_to_be_behind_allows_for_that),
        cmocka_unit_test(a_time_that_the_node_has_reached_passes_after_its_clock_was_set_back),
        cmocka_unit_test(a_clock_that_is_not_trusted_judges_no_stamp),
        cmocka_unit_test(nothing_is_sent_without_a_quorum),
        cmocka_unit_test(it_rises_to_just_above_the_highest_floor),
        cmocka_unit_test(that_of_an_entry_rises_above_the_floor_that_meets_each_majority),
        cmocka_unit_test(a_record_above_the_floor_does_not_make_it_rise_further),
        cmocka_unit_test(a_record_above_the_floor_may_hide_one_below_it),
        cmocka_unit_test(it_rises_when_all_slots_have_answered),
        cmocka_unit_test(it_never_rises_over_a_newer_record),
        cmocka_unit_test(at_level_one_it_rises_only_after_a_majority_has_answered),
        cmocka_unit_test(at_level_one_a_slot_that_is_alone_never_lets_it_rise),
        cmocka_unit_test(a_repetition_rises_to_its_own_tombstone),
        cmocka_unit_test(it_covers_its_own_time_and_spares_the_next_however_often_it_is_sent),
        cmocka_unit_test(a_put_after_it_wins_although_the_stamp_was_ahead),
        cmocka_unit_test(a_floor_that_passes_a_range_delete_takes_no_newer_record),
    };

    return cmocka_run_group_tests_name("stamped_delete", tests, NULL, NULL);
}
