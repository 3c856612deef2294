/* Which records a scan of a range gives, and where it goes on, while all slots hold the same
 * (scan_scene.h). */
#include "tests/unit/core/scan_scene.h"

/* Reads the range between the bounds in both directions. */
static void assert_between(struct scene *s, const char *from, const char *to, const char *forward,
                           const char *reverse)
{
    s->scan->range.from = slice_str(from);
    s->scan->range.to = slice_str(to);
    s->scan->range.reverse = false;
    assert_string_equal(scene_pages(s), forward);
    s->scan->range.reverse = true;
    assert_string_equal(scene_pages(s), reverse);
}

static void use_key(struct scene *s, struct slice key)
{
    s->key.partition = s->scan->range.key = key;
}

/* ---- one key ------------------------------------------------------------------------------- */

static void from_is_given_and_to_is_not_in_either_direction(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, EVERY, "dbac", 1, false);
    assert_between(s, "", "", "a=a b=b c=c d=d", "d=d c=c b=b a=a");
    assert_between(s, "b", "d", "b=b c=c", "c=c b=b");
    assert_between(s, "bb", "", "c=c d=d", "d=d c=c");
    assert_between(s, "", "bb", "a=a b=b", "b=b a=a");
    assert_between(s, "b", "b", "", "");
    assert_between(s, "c", "b", "", "");
    assert_between(s, "e", "", "", "");
}

static void a_record_without_a_sort_key_comes_first_and_bytes_are_unsigned(void **state)
{
    struct scene *s = *state;

    scene_write(s, EVERY, "\xff\xff", 1, "4");
    scene_write(s, EVERY, "\xff", 1, "3");
    scene_write(s, EVERY, "a", 1, "2");
    scene_write(s, EVERY, "", 1, "1");
    s->scan->limit = 1;
    assert_between(s, "", "", "=1 | a=2 | <ff>=3 | <ff><ff>=4", "<ff><ff>=4 | <ff>=3 | a=2 | =1");
    assert_between(s, "", "\1", "=1", "=1");
    assert_between(s, "\xff", "\xff\xff", "<ff>=3", "<ff>=3");
}

/* The end of their records is found by a carry into the bytes before the key. */
static void keys_that_end_in_0xff_have_all_their_records(void **state)
{
    static const size_t lens[] = {1, 2, 255, 256, LIMIT_KEY_BYTES - 1};
    struct scene *s = *state;
    uint8_t key[LIMIT_KEY_BYTES];

    memset(key, 0xff, sizeof(key));
    for (size_t i = 0; i < ARRAY_LEN(lens); i++) {
        key[0] = lens[i] == 2 ? 'a' : 0xff;
        use_key(s, slice_of(key, lens[i]));
        scene_write(s, EVERY, "", 1, "1");
        scene_write(s, EVERY, "\xff", 1, "2");
        assert_between(s, "", "", "=1 <ff>=2", "<ff>=2 =1");
    }
}

static void the_longest_keys_are_bounds_and_cursors(void **state)
{
    struct scene *s = *state;
    char sorts[3][LIMIT_KEY_BYTES] = {0}, key[LIMIT_KEY_BYTES];

    for (size_t i = 0; i < 3; i++) {
        memset(sorts[i], 0xff, LIMIT_KEY_BYTES - 2);
        sorts[i][LIMIT_KEY_BYTES - 2] = (char)('a' + i);
        scene_write(s, EVERY, sorts[i], 1, &sorts[i][LIMIT_KEY_BYTES - 2]);
    }
    s->scan->limit = 1;
    assert_between(s, sorts[0], sorts[2], "<399 bytes>=a | <399 bytes>=b",
                   "<399 bytes>=b | <399 bytes>=a");
    memset(key, 0xff, sizeof(key));
    use_key(s, slice_of(key, sizeof(key)));
    scene_write(s, EVERY, "", 1, "1");
    assert_between(s, "", "", "=1", "=1");
}

/* A slot is given the neighbours under the token of "k", as if their hashes collided. */
static void keys_with_the_same_token_stay_apart(void **state)
{
    struct scene *s = *state;
    const struct key others[] = {{1, slice_str("j"), slice_str("z")},
                                 {1, slice_str("l")},
                                 {1, slice_str("ka")},
                                 {2, slice_str("k"), slice_str("b")}};
    struct store *store = s->c->stores[0];

    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        struct store_op op = {.type = STORE_OP_MERGE,
                              .token = ring_token(s->c->ring, &s->key),
                              .key = others[i],
                              .state = scene_state(s, 1, "other")};
        uint64_t lsn;

        assert_int_equal(store->ops->submit(store, 0, &op, 1, &lsn), 0);
    }
    scene_write_each(s, EVERY, "a", 1, false);
    s->scan->limit = 1;
    assert_between(s, "", "", "a=a", "a=a");
}

static void a_slot_sends_only_the_range_and_no_more_than_the_limit(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, EVERY, "abcdefgh", 1, false);
    s->scan->range.from = slice_str("c");
    s->scan->limit = 2;
    assert_string_equal(scene_page(s), "c=c d=d ...");
    assert_int_equal(s->n_sent, 2 * 2);
    assert_string_equal(scene_pages(s), "e=e f=f | g=g h=h");
    assert_int_equal(s->n_sent, 2 * 6);
}

static void a_page_ends_at_its_bytes_and_has_at_least_one_record(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, EVERY, "abc", 1, false); /* three bytes each */
    s->scan->page_bytes = 6;
    assert_between(s, "", "", "a=a b=b | c=c", "c=c b=b | a=a");
    s->scan->page_bytes = 1;
    assert_string_equal(scene_pages(s), "c=c | b=b | a=a |");
}

static void no_limit_makes_a_page_longer_than_the_protocol_allows(void **state)
{
    struct scene *s = *state;

    for (uint32_t i = 0; i <= LIMIT_SCAN_PAGE_RECORDS; i++) {
        char sort[8];

        snprintf(sort, sizeof(sort), "%04x", i);
        scene_write(s, i % 2 ? N1 : N2, sort, 1, "v");
    }
    s->scan->gives = GIVES_COUNT;
    s->scan->limit = s->scan->page_bytes = UINT32_MAX;
    assert_string_equal(scene_pages(s), "#4096 | #1");
}

/* ---- one partition ------------------------------------------------------------------------- */

static void slots_filter_a_partition_by_bucket_prefix_and_sort_key(void **state)
{
    struct scene *s = *state;
    char text[32], want[80];

    s->key.partition = scene_key_beside(s, "other", 0, text);
    scene_write_each(s, EVERY, "b", 1, false);
    s->key.bucket = cluster_order_bucket(s->c, BUCKET_CREATE, "second", 0);
    cluster_publish_all(s->c);
    s->key.partition = scene_key_beside(s, "user", 0, text);
    scene_write_each(s, EVERY, "b", 1, false);
    s->key.bucket = BUCKET_DEFAULT;
    s->key.partition = scene_key_beside(s, "user", 0, text);
    scene_write_each(s, EVERY, "abc", 1, false);
    scene_want_partition(s);
    s->scan->range =
        (struct range){.prefix = slice_str("user"), .from = slice_str("b"), .to = slice_str("c")};
    snprintf(want, sizeof(want), "%s/b=b", text);
    assert_string_equal(scene_pages(s), want);
    assert_int_equal(s->n_sent, 2);
}

static void a_page_that_the_filter_has_emptied_goes_on(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, EVERY, "abcde", 1, false);
    scene_want_partition(s);
    s->scan->range.from = slice_str("e");
    s->scan->page_bytes = 6;
    assert_string_equal(scene_pages(s), "| | k/e=e");
}

static void the_limit_of_a_partition_counts_only_what_is_given(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, EVERY, "abdfg", 1, false);
    scene_write_each(s, EVERY, "ce", 1, true);
    scene_want_partition(s);
    s->scan->range.from = slice_str("b");
    s->scan->limit = 3;
    assert_string_equal(scene_pages(s), "k/b=b k/d=d k/f=f | k/g=g");
}

/* ---- without values ------------------------------------------------------------------------ */

static void keys_and_counts_put_no_value_on_any_message(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, EVERY, "ab", 1, false);
    s->scan->gives = GIVES_KEYS;
    assert_between(s, "", "", "a b", "b a");
    s->scan->gives = GIVES_COUNT;
    assert_between(s, "", "", "#2", "#2");
    s->scan->range.reverse = false;
    scene_want_partition(s);
    assert_string_equal(scene_pages(s), "#2");
    s->scan->gives = GIVES_KEYS;
    assert_string_equal(scene_pages(s), "k/a k/b");
    assert_int_equal(s->n_sent, 6 * 2 * 2);
    assert_int_equal(s->value_bytes, 0);
}

/* Without its hash it would be refused as unsound, and the page with it. */
static void a_hollow_record_travels_with_its_hash_and_is_not_given(void **state)
{
    struct scene *s = *state;
    struct state whole = scene_state(s, 1, "value"), hollow;

    whole.expires_ms = s->c->wall_ms + 100; /* by the clock of node 0, which is behind */
    hollow = whole;
    hollow.hollow = true;
    hollow.value = slice_str("its hash");
    scene_write_state(s, N0 | N2, "a", whole);
    scene_write_state(s, N1, "a", hollow);
    scene_write_state(s, EVERY, "b", whole);
    s->scan->gives = GIVES_KEYS;
    assert_string_equal(scene_pages(s), "b");
    assert_int_equal(s->value_bytes, STATE_HASH_BYTES);
}

/* ---- where a scan goes on ------------------------------------------------------------------ */

static const char *pages_after(struct scene *s, const char *key, const char *sort)
{
    s->scan->after_key = slice_str(key);
    s->scan->after_sort = slice_str(sort);
    return scene_page(s);
}

static void a_scan_goes_on_after_a_record_whether_it_exists_or_not(void **state)
{
    struct scene *s = *state;

    scene_write(s, EVERY, "", 1, "0");
    scene_write_each(s, EVERY, "abc", 1, false);
    assert_string_equal(pages_after(s, "k", ""), "a=a b=b c=c");
    assert_string_equal(pages_after(s, "k", "a"), "b=b c=c");
    assert_string_equal(pages_after(s, "k", "bb"), "c=c");
    assert_string_equal(pages_after(s, "k", "c"), "");
    s->scan->range.reverse = true;
    assert_string_equal(pages_after(s, "k", "b"), "a=a =0");
    assert_string_equal(pages_after(s, "k", ""), "");
    s->scan->range.reverse = false;
    scene_want_partition(s);
    assert_string_equal(pages_after(s, "k", "b"), "k/c=c");
}

static void a_place_outside_the_bounds_does_not_widen_them(void **state)
{
    struct scene *s = *state;

    scene_write_each(s, EVERY, "abcde", 1, false);
    s->scan->range.from = slice_str("c");
    s->scan->range.to = slice_str("d");
    assert_string_equal(pages_after(s, "k", "a"), "c=c");
    assert_string_equal(pages_after(s, "k", "e"), "");
    s->scan->range.reverse = true;
    assert_string_equal(pages_after(s, "k", "e"), "c=c");
    assert_string_equal(pages_after(s, "k", "a"), "");
}

static void assert_wrong(const struct scene *s, const char *text, const char *word)
{
    assert_string_equal(text, "BAD_REQUEST");
    assert_non_null(strstr(s->why, word));
}

/* From there it would find nothing, or all again, and say that the range is done. */
static void a_cursor_of_another_key_or_bucket_is_refused(void **state)
{
    struct scene *s = *state;
    char text[32];

    scene_write_each(s, EVERY, "ab", 1, false);
    s->scan->limit = 1;
    assert_string_equal(scene_page(s), "a=a ...");
    s->scan->range.key = scene_key_beside(s, "k", 0, text);
    assert_wrong(s, scene_page(s), "cursor");
    s->scan->range.key = s->key.partition;
    s->request.key.bucket = cluster_order_bucket(s->c, BUCKET_CREATE, "second", 0);
    cluster_publish_all(s->c);
    assert_wrong(s, scene_page(s), "cursor");
    s->request.key.bucket = BUCKET_DEFAULT;
    s->cursor[7] ^= 1; /* "k" has another token */
    assert_wrong(s, scene_page(s), "cursor");
    s->cursor[7] ^= 1;
    assert_string_equal(scene_page(s), "b=b");
    s->scan->cursor = slice_str("anything");
    assert_wrong(s, scene_page(s), "cursor");
}

static void after_must_lie_in_the_key_or_the_partition(void **state)
{
    struct scene *s = *state;
    char text[32];

    scene_key_beside(s, "k", 0, text);
    assert_wrong(s, pages_after(s, text, ""), "after");
    scene_want_partition(s);
    assert_string_equal(pages_after(s, text, ""), "");
    s->scan->partition ^= 1;
    assert_wrong(s, pages_after(s, text, ""), "after");
}

static void a_slot_refuses_a_key_of_another_partition(void **state)
{
    struct scene *s = *state;
    struct wire_peer msg = {
        .type = PEER_SCAN,
        .u.scan = {.bucket = BUCKET_DEFAULT, .is_range = true, .range.key = s->key.partition}};

    cluster_ask(s->c, s->partition ^ 1, 0, &msg);
    assert_int_equal(s->c->hand.error, ERR_BAD_REQUEST);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        scene_test(from_is_given_and_to_is_not_in_either_direction),
        scene_test(a_record_without_a_sort_key_comes_first_and_bytes_are_unsigned),
        scene_test(keys_that_end_in_0xff_have_all_their_records),
        scene_test(the_longest_keys_are_bounds_and_cursors),
        scene_test(keys_with_the_same_token_stay_apart),
        scene_test(a_slot_sends_only_the_range_and_no_more_than_the_limit),
        scene_test(a_page_ends_at_its_bytes_and_has_at_least_one_record),
        scene_test(no_limit_makes_a_page_longer_than_the_protocol_allows),
        scene_test(slots_filter_a_partition_by_bucket_prefix_and_sort_key),
        scene_test(a_page_that_the_filter_has_emptied_goes_on),
        scene_test(the_limit_of_a_partition_counts_only_what_is_given),
        scene_test(keys_and_counts_put_no_value_on_any_message),
        scene_test(a_hollow_record_travels_with_its_hash_and_is_not_given),
        scene_test(a_scan_goes_on_after_a_record_whether_it_exists_or_not),
        scene_test(a_place_outside_the_bounds_does_not_widen_them),
        scene_test(a_cursor_of_another_key_or_bucket_is_refused),
        scene_test(after_must_lie_in_the_key_or_the_partition),
        scene_test(a_slot_refuses_a_key_of_another_partition),
    };

    return cmocka_run_group_tests_name("scan_range", tests, NULL, NULL);
}
