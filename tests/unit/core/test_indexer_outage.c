/* test_indexer_outage: global indexes while node 2 is down, on the stage of index_scene.h. */
#include "proto/level.h"
#include "server/core/index/indexer.h"
#include "server/core/upkeep/feed_journal.h"
#include "tests/unit/core/index_scene.h"

#define DOWN 2u

static const struct span *span_of(uint32_t id)
{
    return indexer_of(s.c->workers[0], id)->spans[s.row];
}

/* Builds an index, and feeds it the records 1 to 5 during the outage. Returns its id. */
static uint32_t begin_outage(void)
{
    uint32_t id;

    begin();
    id = build("a");
    let_settle();
    cluster_set_level(s.c, LEVEL_TIMELINES);
    publish();
    cluster_tell_links(s.c, DOWN, false);
    for (uint32_t n = 1; n < 6; n++)
        put(n, n);
    let_settle();
    assert_entries(id, 1, 6);
    s.n_entry_puts = s.n_token_puts = 0;
    return id;
}

static void a_checkpoint_advances_and_then_rests(void **state)
{
    const struct span *span = span_of(begin_outage());

    assert_true(span->stored < span->high && span->high <= span->stored_timeline.watermark);
    let_settle();
    assert_int_equal(s.n_token_puts, 0);
}

static void neither_a_gap_nor_a_new_indexer_repeats_the_outage(void **state)
{
    uint32_t id = begin_outage();

    journal_note_gap(s.c->workers[0], s.row);
    let_settle();
    assert_false(span_of(id)->owes_pass);
    indexers_deinit(s.c->workers[0]);
    indexers_review(s.c->workers[0]);
    let_settle();
    assert_true(span_of(id)->has_passed);
    assert_int_equal(s.n_entry_puts, 0);
}

static void a_pass_repeats_the_outage_once_the_timeline_has_ended(void **state)
{
    uint32_t id = begin_outage();

    cluster_restart(s.c, 1);
    cluster_tell_links(s.c, DOWN, false);
    journal_note_gap(s.c->workers[0], s.row);
    AWAIT(s.n_entry_puts >= 5);
    await_fed(id);
}

static void a_watermark_does_not_pass_an_entry_that_cannot_be_put(void **state)
{
    uint32_t id = begin_outage();
    uint64_t written = version_hlc_from_ms(s.c->wall_ms);

    s.lost_entries = ANY;
    put(6, 6);
    let_settle();
    assert_true(span_of(id)->timeline.watermark < written);
    s.lost_entries = 0;
    AWAIT(span_of(id)->stored_timeline.watermark > written);
    assert_true(has_entry(id, 6, 6));
}

static void a_checkpoint_keeps_its_timeline_and_its_bounds(void **state)
{
    uint8_t sort[CHECKPOINT_SORT_BYTES], value[CHECKPOINT_VALUE_BYTES_MAX];
    struct extent extent = {.area = 1, .bounds = {slice_str("low"), slice_str("the high")}};

    for (uint64_t id = 0; id < 2; id++) {
        struct slice bytes =
            checkpoint_value(&extent, 7, (struct wire_timeline){id, 9 * id}, value);
        struct checkpoint *t = NULL;

        assert_int_equal(bytes.len, 25 + 16 * id); /* without a timeline, as version 0.3 has it */
        assert_int_equal(checkpoint_add(&t, checkpoint_sort_key(1, &extent, sort), bytes), 0);
        assert_true(t->time == 7 && t->timeline.id == id && t->timeline.watermark == 9 * id);
        assert_true(slice_equal(t->extent.bounds.low, extent.bounds.low));
        assert_true(slice_equal(t->extent.bounds.high, extent.bounds.high));
        checkpoint_free_all(t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_checkpoint_advances_and_then_rests, end),
        cmocka_unit_test_teardown(neither_a_gap_nor_a_new_indexer_repeats_the_outage, end),
        cmocka_unit_test_teardown(a_pass_repeats_the_outage_once_the_timeline_has_ended, end),
        cmocka_unit_test_teardown(a_watermark_does_not_pass_an_entry_that_cannot_be_put, end),
        cmocka_unit_test(a_checkpoint_keeps_its_timeline_and_its_bounds),
    };

    return cmocka_run_group_tests_name("indexer_outage", tests, NULL, NULL);
}
