/* Queries and their page tokens: what is accepted, and what is refused. */
#include "tests/unit/test.h"

#include "client/library/scan/query_args.h"
#include "proto/base/err.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)
#define HEAD "\1hashhash"

static void assert_slice(struct slice got, const char *expected)
{
    assert_true(slice_equal(got, slice_str(expected)));
}

static struct page_token sample(void)
{
    struct page_token token = {.query_hash = 0x01020304, .cluster_hash = 5, .n_partitions = 1024};
    struct position at;

    spans_position_at_cursor(&at, slice_str("cursor"));
    assert_int_equal(spans_add(&token.spans, 3, 4, &at), 0);
    spans_position_after(&at, slice_str("key"), slice_str("so"));
    assert_int_equal(spans_add(&token.spans, 5, 5, &at), 0);
    assert_int_equal(spans_add(&token.spans, 6, 1023, NULL), 0);
    return token;
}

/* Tokens do not expire, so this text must be read by every later version. */
static void a_token_keeps_its_text_and_meaning(void **state)
{
    static const char kept[] = "AQECAwQAAAAFBAAAAwAEAAYAAGN1cnNvcgAFA_8ABQADa2V5c29SnmZm";
    struct page_token token = sample(), read;
    struct buf text = {0};

    assert_int_equal(page_token_write(&token, &text), 0);
    assert_string_equal(text.data, kept);
    assert_int_equal(page_token_read(kept, &read), 0);
    assert_true(read.query_hash == 0x01020304 && read.cluster_hash == 5);
    assert_true(read.n_partitions == 1024 && read.spans.n == 2);
    for (size_t i = 0; i < 2; i++) {
        const struct span *a = &token.spans.list[i], *b = &read.spans.list[i];

        assert_true(a->first == b->first && a->last == b->last);
        assert_true(a->position.len == b->position.len);
        assert_true(a->position.key_len == b->position.key_len);
        assert_memory_equal(a->position.bytes, b->position.bytes, a->position.len);
    }
    spans_deinit(&token.spans);
    spans_deinit(&read.spans);
    buf_deinit(&text);
}

static void each_changed_missing_or_added_character_is_refused(void **state)
{
    struct page_token token = sample(), read;
    struct buf text = {0};
    char damaged[128];

    assert_int_equal(page_token_write(&token, &text), 0);
    for (size_t at = 0; at < text.len; at++) {
        for (int c = 0; c < 256; c++) {
            memset(damaged, 0, sizeof(damaged));
            memcpy(damaged, text.data, text.len);
            damaged[at] = (char)c;
            if (c != text.data[at])
                assert_int_equal(page_token_read(damaged, &read), -ERR_BAD_REQUEST);
        }
    }
    spans_deinit(&token.spans);
    buf_deinit(&text);
}

/* Reads these bytes and n_more others, with a right checksum. */
static int read_forged(struct slice bytes, size_t n_more)
{
    struct buf forged = {0}, text = {0};
    struct page_token read = {0};
    int r;

    buf_append_slice(&forged, bytes);
    for (size_t i = 0; i < n_more; i++)
        buf_append(&forged, "x", 1);
    assert_int_equal(page_token_seal(&forged, &text), 0);
    r = page_token_read((const char *)text.data, &read);
    page_token_deinit(&read);
    buf_deinit(&forged);
    buf_deinit(&text);
    return r;
}

static void a_right_checksum_excuses_no_wrong_span(void **state)
{
    const struct slice wrong[] = {
        BYTES(HEAD),                                  /* cut */
        BYTES(HEAD "\0\100"),                         /* no span */
        BYTES(HEAD "\0\0\0\0\0\0\0\0"),               /* a span without partitions */
        BYTES(HEAD "\200\0\0\0\0\0\0\0"),             /* too many partitions */
        BYTES(HEAD "\0\100\0\2\0\1\0\0"),             /* backwards */
        BYTES(HEAD "\0\100\0\0\0\100\0\0"),           /* beyond the ring */
        BYTES(HEAD "\0\100\0\0\0\1\0\0\0\1\0\2\0\0"), /* overlap */
        BYTES(HEAD "\0\100\0\0\0\1\0"),               /* a cut span */
        BYTES(HEAD "\0\100\0\0\0\1\0\3\0\0xy"),       /* a cut position */
        BYTES(HEAD "\0\100\0\0\0\1\0\2\0\3xy"),       /* a key longer than its position */
    };

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_int_equal(read_forged(wrong[i], 0), -ERR_BAD_REQUEST);
    assert_int_equal(read_forged(BYTES(HEAD "\0\0"), 0), 0);
    assert_int_equal(read_forged(BYTES("\4hashhash\0\0"), 0), -ERR_FORMAT);
    assert_int_equal(read_forged(BYTES("\2hashhash\0\0"), 0), -ERR_BAD_REQUEST); /* no subrange */
    assert_int_equal(read_forged(BYTES("\2hashhash\0\0\0\1g\0\1n\0\0"), 0), 0);
    assert_int_equal(read_forged(BYTES("\2hashhash\0\0\0\1n\0\1g\0\0"), 0), -ERR_BAD_REQUEST);
    assert_int_equal(read_forged(BYTES("\2hashhash\0\0\1\221"), 405), -ERR_BAD_REQUEST);
    assert_int_equal(read_forged(BYTES(HEAD "\0\1\0\0\0\0\1\276\0\0"), 446), 0);
    assert_int_equal(read_forged(BYTES(HEAD "\0\1\0\0\0\0\1\277\0\0"), 447), -ERR_BAD_REQUEST);
    assert_int_equal(read_forged(BYTES(HEAD "\0\1\0\0\0\0\1\220\0\1"), 400), 0);
    assert_int_equal(read_forged(BYTES(HEAD "\0\1\0\0\0\0\1\221\0\1"), 401), -ERR_BAD_REQUEST);
}

static void the_longest_token_is_read(void **state)
{
    struct page_token token = {.n_partitions = LIMIT_PARTITIONS_MAX}, read;
    struct position at = {.len = LIMIT_CURSOR_BYTES};
    struct buf text = {0};

    for (uint32_t i = 0; i < LIMIT_PARTITIONS_MAX; i++)
        assert_int_equal(spans_add(&token.spans, i, i, &at), 0);
    assert_int_equal(page_token_write(&token, &text), 0);
    assert_int_equal(page_token_read((const char *)text.data, &read), 0);
    assert_int_equal(read.spans.n, LIMIT_PARTITIONS_MAX);
    spans_deinit(&token.spans);
    spans_deinit(&read.spans);
    buf_deinit(&text);
}

/* ---- queries ------------------------------------------------------------------------------- */

static struct quoit_query asking(const char *key, const char *prefix, const char *from,
                                 const char *to)
{
    return (struct quoit_query){.size = sizeof(struct quoit_query),
                                .key = key,
                                .key_len = strlen(key),
                                .prefix = prefix,
                                .prefix_len = strlen(prefix),
                                .from = from,
                                .from_len = strlen(from),
                                .to = to,
                                .to_len = strlen(to)};
}

static int check(struct quoit_query asked, uint32_t bucket)
{
    struct query query;
    const char *why = NULL;
    int r = query_init(&query, &asked, bucket, &why);

    assert_true(r == 0 || why);
    query_deinit(&query);
    return r;
}

static void a_prefix_of_sort_keys_narrows_the_bounds(void **state)
{
    static const struct {
        const char *prefix, *from, *to, *got_from, *got_to;
        bool is_empty;
    } cases[] = {{"", "", "", "", "", false},
                 {"b", "", "", "b", "c", false},
                 {"b", "a", "d", "b", "c", false},
                 {"b", "b1", "b5", "b1", "b5", false},
                 {"b\xff", "", "", "b\xff", "c", false},
                 {"\xff", "", "", "\xff", "", false},
                 {"b", "c", "", "c", "c", true},
                 {"b", "", "a", "b", "a", true}};
    struct query query;
    const char *why;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct quoit_query asked = asking("k", cases[i].prefix, cases[i].from, cases[i].to);

        assert_int_equal(query_init(&query, &asked, 0, &why), 0);
        assert_slice(query.range.prefix, "");
        assert_slice(query.range.from, cases[i].got_from);
        assert_slice(query.range.to, cases[i].got_to);
        assert_int_equal(query.is_empty, cases[i].is_empty);
    }
}

static void wrong_queries_are_refused(void **state)
{
    struct quoit_query asked = asking("", "p", "", "");
    char longest[LIMIT_KEY_BYTES + 1] = "";

    memset(longest, 'x', LIMIT_KEY_BYTES);
    assert_int_equal(check(asking("", "", longest, longest), 0), 0);
    assert_int_equal(check(asking("k", longest + 1, "", ""), 0), 0);
    assert_int_equal(check(asking("k", longest, "", ""), 0), -ERR_KEY_TOO_LARGE);
    assert_int_equal(check(asking("", "p", "", longest), 0), -ERR_KEY_TOO_LARGE);
    asked.reverse = true;
    assert_int_equal(check(asked, 0), -ERR_BAD_REQUEST);
    asked.reverse = false;
    asked.from_len = SIZE_MAX;
    assert_int_equal(check(asked, 0), -ERR_KEY_TOO_LARGE);
    asked.size = 0;
    assert_int_equal(check(asked, 0), -ERR_BAD_REQUEST);
}

static void a_token_fits_its_own_records_only(void **state)
{
    struct quoit_query own = asking("k", "", "a", "b");
    struct quoit_query others[] = {asking("j", "", "a", "b"), asking("", "k", "a", "b"),
                                   asking("k", "", "", "b"),  asking("k", "", "a", "c"),
                                   asking("k", "", "ab", ""), own};
    struct buf text = {0};
    struct query query;
    const char *why;

    others[5].reverse = true;
    assert_int_equal(query_init(&query, &own, 0, &why), 0);
    assert_int_equal(query.token.query_hash, 0x3650d89f); /* part of the format */
    query.token.n_partitions = 1;
    assert_int_equal(spans_add(&query.token.spans, 0, 0, NULL), 0);
    assert_int_equal(page_token_write(&query.token, &text), 0);
    own.page = (const char *)text.data;
    own.limit = 7;
    own.keys_only = true;
    assert_int_equal(check(own, BUCKET_DEFAULT), 0);
    assert_int_equal(check(own, 2), -ERR_BAD_REQUEST);
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        others[i].page = own.page;
        assert_int_equal(check(others[i], 0), -ERR_BAD_REQUEST);
    }
    query_deinit(&query);
    buf_deinit(&text);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_token_keeps_its_text_and_meaning),
        cmocka_unit_test(each_changed_missing_or_added_character_is_refused),
        cmocka_unit_test(a_right_checksum_excuses_no_wrong_span),
        cmocka_unit_test(the_longest_token_is_read),
        cmocka_unit_test(a_prefix_of_sort_keys_narrows_the_bounds),
        cmocka_unit_test(wrong_queries_are_refused),
        cmocka_unit_test(a_token_fits_its_own_records_only),
    };
    return cmocka_run_group_tests_name("client_token", tests, NULL, NULL);
}
