/* test_client_unread_key_ranges: what the library does with a bucket's map: subranges, their
 * tokens, and routing.
 *
 * The map is that of a range bucket: `.. g` is on node a, `g .. n` closed, `n .. t` on b, `t ..` on
 * c. Subranges are written as "low-high", with a star if they are begun.
 */
#include "client/library/scan/page_token.h"
#include "proto/query/index_value.h"
#include "proto/scan_cursor.h"
#include "tests/unit/client/session_story.h"

#define BUCKET bucket_id(SCHEME_RANGE, 4)

static struct wire_map_result map_at(uint64_t epoch)
{
    static const uint32_t holders[] = {2, 1, 0};
    static const struct wire_member members[] = {{.id.b = {'c'}}, {.id.b = {'b'}}, {.id.b = {'a'}}};
    static const char *const bounds[] = {"", "g", "n", "t", ""};
    static struct wire_interval intervals[4];

    for (uint32_t i = 0; i < ARRAY_LEN(intervals); i++)
        intervals[i] = (struct wire_interval){.low = slice_str(bounds[i]),
                                              .high = slice_str(bounds[i + 1]),
                                              .partition = i == 1 ? 0 : Q + i,
                                              .holders = &holders[i ? i - 1 : 0],
                                              .n_holders = i != 1};
    return (struct wire_map_result){.epoch = epoch,
                                    .members = members,
                                    .n_members = ARRAY_LEN(members),
                                    .intervals = intervals,
                                    .n_intervals = ARRAY_LEN(intervals)};
}

/* ---- subranges ----------------------------------------------------------------------------- */

/* Frees them. */
static const char *text_of(struct unread_ranges *p)
{
    static char text[128];

    text[0] = '\0';
    for (size_t i = 0; i < p->n; i++) {
        struct order_span span = p->list[i].span;

        test_note(text, sizeof(text), "%s%.*s-%.*s%s", i ? " " : "", (int)span.low.len,
                  (const char *)span.low.data, (int)span.high.len, (const char *)span.high.data,
                  p->list[i].at.len ? "*" : "");
    }
    unread_ranges_deinit(p);
    return text;
}

static struct unread_ranges *cut(const char *low, const char *high, const struct position *at,
                                 bool reverse)
{
    static struct unread_ranges parts;
    struct wire_map_result result = map_at(1);
    struct unread_ranges whole = {0};
    struct map_cache maps = {0};

    map_cache_note(&maps, BUCKET, &result, NULL);
    assert_int_equal(
        unread_ranges_add(&whole, (struct order_span){slice_str(low), slice_str(high)}, at), 0);
    assert_int_equal(unread_ranges_cut(&whole, map_cache_find(&maps, BUCKET), reverse, &parts), 0);
    unread_ranges_deinit(&whole);
    map_cache_deinit(&maps);
    return &parts;
}

static void pieces_cover_the_query_closed_intervals_included(void **state)
{
    assert_string_equal(text_of(cut("", "", NULL, false)), "-n n-t t-");
    assert_string_equal(text_of(cut("", "", NULL, true)), "t- g-t -g");
    assert_string_equal(text_of(cut("h", "t", NULL, false)), "h-t");
    assert_string_equal(text_of(cut("h", "i", NULL, false)), "h-i");
    assert_string_equal(text_of(cut("b", "u", NULL, false)), "b-n n-t t-u");
}

static void a_piece_that_is_begun_is_not_cut(void **state)
{
    struct position at;

    spans_position_after(&at, slice_str("p"), slice_str(""));
    assert_string_equal(text_of(cut("", "", &at, false)), "-*");
}

static const char *through_token(uint32_t first, uint32_t last, const struct position *at,
                                 bool reverse)
{
    struct unread_ranges *parts = cut("", "", NULL, reverse);
    struct page_token token = {.n_done = 7}, back;
    struct spans left = {0};
    struct buf text = {0};

    assert_int_equal(spans_add(&left, 5 + first, 5 + last, at), 0);
    assert_int_equal(unread_ranges_left(parts, 5, &left, reverse, &token.subranges), 0);
    assert_int_equal(page_token_write(&token, &text), 0);
    assert_int_equal(page_token_read((const char *)text.data, &back), 0);
    assert_true(text.data[0] == 'A' && back.n_done == 7 && back.n_partitions == 0);
    unread_ranges_deinit(parts);
    page_token_deinit(&token);
    spans_deinit(&left);
    buf_deinit(&text);
    return text_of(&back.subranges);
}

static void a_token_joins_the_pieces_that_are_not_begun(void **state)
{
    struct position at;

    spans_position_after(&at, slice_str("b"), slice_str("s"));
    assert_string_equal(through_token(0, 2, &at, false), "-n* n-");
    assert_string_equal(through_token(1, 2, NULL, true), "-t");
    assert_string_equal(through_token(0, 1, NULL, false), "-t");
}

/* ---- routing ------------------------------------------------------------------------------- */

static void give_map(struct story *t, uint64_t epoch)
{
    struct wire_map_result map = map_at(epoch);
    const struct sent *sent = sent_of(t, "");

    assert_int_equal(sent->op, OP_MAP);
    deliver(t, sent->conn,
            &(struct wire_response){.id = sent->id, .type = RESULT_MAP, .u.map = &map});
}

/* The node that the request goes to. */
static char node_for(struct story *t, struct wire_request wire)
{
    struct session_request req = {.wire = wire, .timeout_ms = 60000};
    int n_sent = t->n_sent;

    req.wire.key.bucket = BUCKET;
    assert_int_equal(session_submit(&t->s, t->now, &req), 0);
    run(t);
    assert_true(t->n_sent > n_sent);
    return letter(t, t->sent[n_sent].conn);
}

static char node_for_key(struct story *t, const char *key)
{
    return node_for(t, (struct wire_request){.op = OP_PUT, .key.partition = slice_str(key)});
}

static char node_for_select(struct story *t, const char *bound, bool reverse, struct slice cursor)
{
    struct wire_selection keys = {0};

    *(reverse ? &keys.high : &keys.low) = slice_str(bound);
    return node_for(t, (struct wire_request){.op = OP_SCAN,
                                             .u.scan = {.is_range = true,
                                                        .select = &keys,
                                                        .cursor = cursor,
                                                        .range.reverse = reverse}});
}

/* The handle has the ring and the map, and all nodes are connected. */
static void begin_with_map(struct story *t)
{
    begin(t, "a", false, 64);
    t->own_bucket = BUCKET;
    assert_int_equal(submit(t, OP_RING, "ring", 0), 0);
    run(t);
    up(t, 'a');
    run(t);
    give_ring(t, 1);
    assert_int_equal(node_for_key(t, "u"), 'a'); /* it does not wait for the map */
    give_map(t, 1);
    assert_int_equal(node_for_key(t, "u"), 'a');
    assert_int_equal(node_for_key(t, "o"), 'a');
    up(t, 'b');
    up(t, 'c');
}

static void a_lookup_goes_to_the_holder_of_its_entries(void **state)
{
    struct story story, *t = &story;

    begin_with_map(t);
    for (uint8_t i = 0; i < 16; i++) {
        const uint8_t sought[INDEX_HASH_BYTES] = {i};
        const struct wire_question question = {.entries = BUCKET_DEFAULT,
                                               .sought = {sought, sizeof(sought)}};
        uint8_t entry[INDEX_ENTRY_KEY_BYTES];
        const struct key key = {.partition = {entry, sizeof(entry)}};
        const struct route *route = t->s.route;
        uint32_t member;

        index_entry_key(question.sought, (struct slice){0}, &route_ring(route)->space, entry);
        member = route_primary(route, route_partition(route, route_token(route, &key)));
        assert_int_equal(
            node_for(t, (struct wire_request){.op = OP_SCAN,
                                              .u.scan = {.is_range = true, .question = &question}}),
            route_ring(route)->members[member].id.b[0]);
    }
    end(t);
}

static void requests_go_to_the_holder_of_their_keys(void **state)
{
    struct cursor at = {CURSOR_RECORD, {.bucket = BUCKET, .partition = slice_str("u")}};
    uint8_t bytes[LIMIT_OPEN_CURSOR_BYTES];
    const struct slice none = {0};
    static struct story t;

    begin_with_map(&t);
    assert_int_equal(node_for_key(&t, "n"), 'b');
    assert_int_equal(node_for_key(&t, "t"), 'c');
    assert_int_equal(node_for_select(&t, "h", false, none), 'b');
    assert_int_equal(node_for_select(&t, "t", true, none), 'b');
    assert_int_equal(node_for_select(&t, "", true, none), 'c');
    assert_int_equal(node_for_select(&t, "", false, cursor_write(&at, bytes)), 'c');
    end(&t);
}

static void a_stale_map_serves_until_the_next_has_come(void **state)
{
    static struct story t;

    begin_with_map(&t);
    session_ring_want(&t.s, t.now);
    run(&t);
    give_ring(&t, 2);
    assert_int_equal(node_for_key(&t, "u"), 'c');
    assert_false(t.s.ring_fetching);
    t.now += MAP_CACHE_PAUSE_MS;
    assert_int_equal(node_for_key(&t, "u"), 'c');
    give_map(&t, 2);
    assert_int_equal(map_cache_find(&t.s.maps, BUCKET)->epoch, 2);

    t.own_bucket = 0;
    session_ring_want(&t.s, t.now);
    run(&t);
    give_ring(&t, 3);
    assert_null(map_cache_find(&t.s.maps, BUCKET));
    end(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pieces_cover_the_query_closed_intervals_included),
        cmocka_unit_test(a_piece_that_is_begun_is_not_cut),
        cmocka_unit_test(a_token_joins_the_pieces_that_are_not_begun),
        cmocka_unit_test(requests_go_to_the_holder_of_their_keys),
        cmocka_unit_test(a_lookup_goes_to_the_holder_of_its_entries),
        cmocka_unit_test(a_stale_map_serves_until_the_next_has_come)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
