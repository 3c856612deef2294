/* How the pages of slots that differ become one page, and what happens to a scan meanwhile
 * (scan_scene.h). */
#include "proto/level.h"
#include "tests/unit/core/scan_scene.h"

static const char *pages_in_reverse(struct scene *s)
{
    s->scan->range.reverse = true;
    scene_pages(s);
    s->scan->range.reverse = false;
    return s->text;
}

/* ---- slots that differ --------------------------------------------------------------------- */

static void the_newest_version_of_each_key_is_given_and_nothing_is_written_back(void **state)
{
    struct scene *s = *state;

    scene_write(s, EVERY, "a", 1, "old");
    scene_write(s, N0, "a", 2, "0");
    scene_write(s, EVERY, "b", 1, "old");
    scene_write(s, N1, "b", 2, "1");
    scene_write(s, N0, "c", 1, NULL);
    scene_write(s, N2, "c", 2, "2");
    assert_string_equal(scene_pages(s), "a=0 b=1 c=2");
    assert_string_equal(pages_in_reverse(s), "c=2 b=1 a=0");
    assert_int_equal(s->c->n_sent[PEER_PUT], 0);
}

static void a_slot_that_missed_deletes_brings_nothing_back(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, EVERY, "abcd", 1, false);
    scene_write_each(s, N1 | N2, "acd", 2, true);
    s->request.level = LEVEL_QUORUM;
    assert_string_equal(scene_pages(s), "b=b");
    assert_string_equal(pages_in_reverse(s), "b=b");
    s->scan->gives = GIVES_COUNT;
    assert_string_equal(scene_pages(s), "#1");
    scene_want_partition(s);
    s->scan->range.prefix = slice_str("k");
    assert_string_equal(scene_pages(s), "#1");
}

static void an_expired_record_hides_the_older_value_of_another_slot(void **state)
{
    struct scene *s = *state;
    struct state timed = scene_state(s, 2, "new");

    timed.expires_ms = s->c->wall_ms + 20;
    scene_write(s, EVERY, "a", 1, "old");
    scene_write_state(s, N1, "a", timed);
    assert_string_equal(scene_pages(s), "a=new");
    cluster_pass(s->c, 20);
    assert_string_equal(scene_pages(s), "");
}

static void pages_of_tombstones_are_empty_and_go_on(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, EVERY, "abcd", 1, true);
    scene_write_each(s, EVERY, "e", 1, false);
    s->scan->limit = 2;
    assert_string_equal(scene_pages(s), "| | e=e");
    assert_string_equal(pages_in_reverse(s), "e=e | |");
}

/* The first page of n1 ends before its tombstone for "c", which the others have missed. */
static void nothing_is_given_beyond_where_all_slots_have_looked(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, N0 | N2, "cx", 1, false);
    scene_write_each(s, N1, "abcyz", 2, true);
    s->scan->limit = 2;
    assert_string_equal(scene_pages(s), "| x=x |");
    assert_string_equal(pages_in_reverse(s), "| x=x |");
}

static void the_nearest_of_several_horizons_counts(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, N0, "aeiz", 1, false);
    scene_write_each(s, N1, "bcdey", 2, true);
    scene_write_each(s, N2, "fghx", 1, false);
    s->scan->limit = 3;
    assert_string_equal(scene_pages(s), "a=a | f=f g=g h=h | i=i x=x z=z");
    assert_string_equal(pages_in_reverse(s), "z=z x=x i=i | h=h g=g f=f | | a=a");
}

static void limit_and_count_apply_after_the_merge(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, N0, "ad", 1, false);
    scene_write_each(s, N1, "ace", 1, false);
    scene_write_each(s, N2, "bf", 1, false);
    scene_write_each(s, N2, "c", 2, true);
    s->scan->limit = 3;
    assert_string_equal(scene_pages(s), "a=a b=b d=d | e=e f=f");
    assert_string_equal(pages_in_reverse(s), "f=f e=e d=d | b=b a=a");
    s->scan->gives = GIVES_COUNT;
    assert_string_equal(scene_pages(s), "#3 | #2");
}

static void the_largest_values_of_several_slots_never_share_a_frame(void **state)
{
    struct scene *s = *state;
    struct state large = scene_state(s, 1, "");
    uint8_t *bytes = calloc(1, LIMIT_VALUE_BYTES);

    assert_non_null(bytes);
    large.value = slice_of(bytes, LIMIT_VALUE_BYTES);
    scene_write_each(s, N0, "a", 1, false);
    scene_write_state(s, N1, "b", large);
    scene_write_state(s, N2, "c", large);
    free(bytes);
    assert_string_equal(scene_pages(s), "a=a b=<8388608 bytes> | c=<8388608 bytes> |");
}

/* ---- purge floors -------------------------------------------------------------------------- */

static void a_value_missing_below_a_floor_is_damage(void **state)
{
    struct scene *s = *state;

    scene_write(s, N0 | N2, "a", 2, "a");
    scene_close_floor(s, 1, (struct purge_floor){scene_state(s, 1, NULL).version.hlc});
    assert_string_equal(scene_pages(s), "a=a");
    scene_close_floor(s, 1, (struct purge_floor){scene_state(s, 2, NULL).version.hlc});
    s->c->n_sent[PEER_SCAN] = 0;
    assert_string_equal(scene_pages(s), "CORRUPT");
    assert_int_equal(s->c->n_sent[PEER_SCAN], 2 * 2); /* it has read twice */
}

static void a_value_beyond_the_page_of_a_slot_with_a_floor_is_no_damage(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, EVERY, "c", 1, false);
    scene_write_each(s, N1, "ab", 3, false);
    scene_close_floor(s, 1, (struct purge_floor){scene_state(s, 2, NULL).version.hlc});
    s->scan->limit = 2;
    assert_string_equal(scene_pages(s), "a=a b=b | c=c");
}

/* ---- while a page is under way ------------------------------------------------------------- */

/* Answers in the place of node 1, whose own page is held. */
static void answer_with_cursor(struct scene *s, struct slice cursor)
{
    struct cluster_message *m = &s->c->held[--s->c->n_held];
    struct event e = {.type = EVENT_PEER};
    struct wire_peer page;

    arena_reset(&s->c->hand_arena, WIRE_ARENA_BUDGET_RING);
    assert_int_equal(wire_peer_unpack(slice_of(m->bytes->data + LIMIT_FRAME_HEADER_BYTES,
                                               m->bytes->len - LIMIT_FRAME_HEADER_BYTES),
                                      &s->c->hand_arena, &page),
                     0);
    page.u.scan_reply.cursor = cursor;
    e.u.peer.from = (struct addr){.kind = ADDR_LINK, .node = 1, .link = 1};
    e.u.peer.node = 1;
    e.u.peer.msg = &page;
    cluster_step(s->c, 0, &e);
    blob_unref(m->bytes);
    cluster_settle(s->c);
}

static void a_page_whose_cursor_is_no_store_key_does_not_count(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, N1, "a", 1, false);
    scene_write_each(s, N2, "b", 1, false);
    s->late = N1;
    assert_string_equal(scene_page(s), "waits");
    answer_with_cursor(s, slice_str("anything"));
    assert_string_equal(s->text, "CORRUPT");

    s->request.level = LEVEL_QUORUM;
    cluster_tell_link(s->c, 0, 2, false);
    assert_string_equal(scene_page(s), "waits");
    cluster_tell_link(s->c, 0, 2, true);
    answer_with_cursor(s, slice_str("anything"));
    assert_string_equal(s->text, "b=b");
}

/* The request is gone by then, and is sent again from the operation's copy. */
static void a_lost_page_is_asked_for_again_with_the_same_range(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, N1, "abcde", 1, false);
    s->scan->range = (struct range){s->key.partition, {0}, slice_str("b"), slice_str("e"), true};
    s->scan->after_key = s->key.partition;
    s->scan->after_sort = slice_str("d");
    s->silent = N1;
    assert_string_equal(scene_page(s), "waits");
    s->silent = 0;
    cluster_await_answer(s->c);
    assert_string_equal(s->text, "c=c b=b");
}

static void a_page_of_a_range_waits_until_what_it_shows_is_durable(void **state)
{
    struct scene *s = *state;
    struct store *store = s->c->stores[1];
    struct store_op op = {.type = STORE_OP_MERGE,
                          .token = ring_token(s->c->ring, &s->key),
                          .key = {BUCKET_DEFAULT, s->key.partition, slice_str("a")},
                          .state = scene_state(s, 1, "v")};
    uint64_t lsn;

    scene_write_each(s, N1, "b", 1, false);
    s->c->hung[1] = true;
    assert_int_equal(store->ops->submit(store, 0, &op, 1, &lsn), 0);
    s->scan->gives = GIVES_KEYS;
    s->scan->limit = 1;
    assert_string_equal(scene_page(s), "waits");
    cluster_sync(s->c, 1);
    assert_string_equal(s->text, "a ...");
    assert_string_equal(scene_page(s), "b");
    assert_int_equal(s->value_bytes, 0);
}

static void a_new_fence_version_drops_the_pages_that_have_come(void **state)
{
    struct scene *s = *state;
    uint32_t slot = scene_slot_of(s, 1);
    struct ring_entry entry;

    scene_write(s, N2, "a", 1, "old");
    s->late = N1;
    assert_string_equal(scene_page(s), "waits");
    scene_write(s, N2, "a", 2, "new");
    ring_lookup(s->c->ring, s->partition, &entry);
    cluster_change_slot(s->c, s->partition, slot, SLOT_READY, entry.slots[slot].incarnation,
                        entry.fence + 1);
    cluster_publish_all(s->c);
    scene_release(s);
    cluster_await_answer(s->c);
    assert_string_equal(s->text, "a=new");
}

static void a_cursor_stays_good_when_the_nodes_restart(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, EVERY, "abc", 1, false);
    s->scan->range.reverse = true;
    s->scan->limit = 1;
    assert_string_equal(scene_page(s), "c=c ...");
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        cluster_restart(s->c, node);
    assert_string_equal(scene_pages(s), "b=b | a=a");
}

/* ---- across zones -------------------------------------------------------------------------- */

static struct scene *in_zones(void **state, uint32_t level)
{
    struct scene *s = *state;

    cluster_set_level(s->c, level);
    cluster_publish_zones(s->c, "abc");
    scene_write_each(s, EVERY, "abc", 1, false);
    return s;
}

static void equal_slots_in_other_zones_send_no_records(void **state)
{
    struct scene *s = in_zones(state, LEVEL_SCAN_DIGESTS);

    s->scan->limit = 2;
    assert_string_equal(scene_pages(s), "a=a b=b | c=c");
    s->request.level = LEVEL_QUORUM;
    assert_string_equal(pages_in_reverse(s), "c=c b=b | a=a");
    assert_int_equal(s->c->n_sent[PEER_SCAN_REPLY], 2 * 2 + 2);
    assert_int_equal(s->n_sent, 0);
}

static void a_slot_that_differs_sends_its_page_across_zones(void **state)
{
    struct scene *s = in_zones(state, LEVEL_SCAN_DIGESTS);

    scene_write(s, N2, "b", 2, "x");
    assert_string_equal(scene_pages(s), "a=a b=x c=c");
    assert_int_equal(s->n_sent, 3);
    scene_write(s, N1, "c", 2, NULL);
    assert_string_equal(scene_pages(s), "a=a b=x");
}

static void a_slot_that_confirms_keeps_its_own_horizon(void **state)
{
    struct scene *s = in_zones(state, LEVEL_SCAN_DIGESTS);

    scene_write(s, N2, "d", 1, "d");
    s->scan->limit = 3;
    assert_string_equal(scene_pages(s), "a=a b=b c=c | d=d");
    assert_int_equal(s->n_sent, 1);
}

static void no_digest_is_sent_while_nodes_may_not_know_it(void **state)
{
    struct scene *s = in_zones(state, LEVEL_SCAN_DIGESTS - 1);

    assert_string_equal(scene_pages(s), "a=a b=b c=c");
    assert_int_equal(s->n_sent, 2 * 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        scene_test(the_newest_version_of_each_key_is_given_and_nothing_is_written_back),
        scene_test(a_slot_that_missed_deletes_brings_nothing_back),
        scene_test(an_expired_record_hides_the_older_value_of_another_slot),
        scene_test(pages_of_tombstones_are_empty_and_go_on),
        scene_test(nothing_is_given_beyond_where_all_slots_have_looked),
        scene_test(the_nearest_of_several_horizons_counts),
        scene_test(limit_and_count_apply_after_the_merge),
        scene_test(the_largest_values_of_several_slots_never_share_a_frame),
        scene_test(a_value_missing_below_a_floor_is_damage),
        scene_test(a_value_beyond_the_page_of_a_slot_with_a_floor_is_no_damage),
        scene_test(a_page_whose_cursor_is_no_store_key_does_not_count),
        scene_test(a_lost_page_is_asked_for_again_with_the_same_range),
        scene_test(a_page_of_a_range_waits_until_what_it_shows_is_durable),
        scene_test(a_new_fence_version_drops_the_pages_that_have_come),
        scene_test(a_cursor_stays_good_when_the_nodes_restart),
        scene_test(equal_slots_in_other_zones_send_no_records),
        scene_test(a_slot_that_differs_sends_its_page_across_zones),
        scene_test(a_slot_that_confirms_keeps_its_own_horizon),
        scene_test(no_digest_is_sent_while_nodes_may_not_know_it),
    };

    return cmocka_run_group_tests_name("scan_merge", tests, NULL, NULL);
}
