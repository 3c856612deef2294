/* The reader of Redis requests: the same words however the bytes are cut, and each flaw. */
#include "tests/unit/test.h"

#include "server/core/redis/request_parser.h"

#define TEXT_BYTES 256u

/* Reads all requests as a connection does whose bytes arrive `step` at a time. drop_from: an
 * incomplete request of this length is dropped. Tells "[word|word]" for each, and "flaw N". */
static const char *read_all(struct slice bytes, size_t step, size_t drop_from, char *told)
{
    struct request_reader r = {0};
    size_t begin = 0, arrived = 0, len;
    uint8_t copy[TEXT_BYTES];
    struct slice words[TEXT_BYTES];

    told[0] = 0;
    slice_put(copy, bytes);
    while (!r.flaw) {
        if (begin < arrived &&
            request_find_end(&r, slice_of(copy + begin, arrived - begin), &len)) {
            size_t n = r.flaw || r.is_dropped ? 0 : request_split(&r, copy + begin, len, words);

            assert_true(n <= r.n_words);
            if (r.flaw)
                break;
            test_note(told, TEXT_BYTES, "[%s", r.is_dropped ? "dropped" : "");
            for (size_t i = 0; i < n; i++)
                test_note(told, TEXT_BYTES, "%s%.*s", i ? "|" : "", (int)words[i].len,
                          words[i].data);
            test_note(told, TEXT_BYTES, "]");
            begin += len;
            r = (struct request_reader){0};
        } else if (arrived == bytes.len) {
            return told;
        } else {
            if (begin < arrived && len >= drop_from) {
                request_drop(&r, len);
                begin += len;
            }
            arrived = arrived + step < bytes.len ? arrived + step : bytes.len;
        }
    }
    test_note(told, TEXT_BYTES, "flaw %d", r.flaw);
    return told;
}

static void reads_as(const char *bytes, const char *expected)
{
    char told[TEXT_BYTES];

    for (size_t step = 1; step <= strlen(bytes); step++)
        assert_string_equal(read_all(slice_str(bytes), step, SIZE_MAX, told), expected);
}

static void has_flaw(const char *bytes, enum request_flaw flaw)
{
    char expected[TEXT_BYTES] = "";

    test_note(expected, sizeof(expected), "flaw %d", flaw);
    reads_as(bytes, expected);
}

static void arrays_give_their_strings(void **state)
{
    reads_as("*2\r\n$3\r\nGET\r\n$1\r\na\r\n*1\r\n$4\r\nPING\r\n", "[GET|a][PING]");
    reads_as("*3\r\n$0\r\n\r\n$10\r\n*1\r\n$1\r\n\r\n\r\n$0\r\n\r\n", "[|*1\r\n$1\r\n\r\n|]");
    reads_as("*0\r\n*-1\r\n\r\n\nPING\n", "[][][][][PING]");
    reads_as("*1\r\n$1\r\na\r", "");
}

static void inline_words_have_the_quotes_of_redis(void **state)
{
    reads_as(" SET\ta  b \r\na b c\n", "[SET|a|b][a|b|c]");
    reads_as("\"a b\" '' \"\" a\"b c\"\r\n", "[a b|||ab c]");
    reads_as("\"\\x4g\\x41\\q\\a\\n\\\"\\\\\"\r\n", "[x4gAq\a\n\"\\]");
    reads_as("'a\\'\\n\"' a\\n\r\n", "[a'\\n\"|a\\n]");
    reads_as("\va\vb\r\n", "[a\vb]");
    has_flaw("\"a\r\n", REQUEST_BAD_QUOTES);
    has_flaw("'a'b\r\n", REQUEST_BAD_QUOTES);
    has_flaw("\"a\\\n", REQUEST_BAD_QUOTES);
}

static void numbers_are_refused_at_their_first_wrong_byte(void **state)
{
    static const char *const counts[] = {"*x", "*\r",  "*01",   "*--",     "*1-",
                                         "*+", "*1\n", "*1\r1", "*1048577"};
    static const char *const lengths[] = {"*1\r\n$-", "*1\r\n$00", "*1\r\n$\r", "*1\r\n$536870913",
                                          "*1\r\n$4294967297"};

    for (size_t i = 0; i < ARRAY_LEN(counts); i++)
        has_flaw(counts[i], REQUEST_BAD_COUNT);
    for (size_t i = 0; i < ARRAY_LEN(lengths); i++)
        has_flaw(lengths[i], REQUEST_BAD_LENGTH);
    reads_as("*1048576\r\n$536870912\r\n", "");
    has_flaw("*01\r\n$1\r\na\r\n", REQUEST_BAD_COUNT); /* also where the whole line is there */
    has_flaw("*1\r\n$01\r\na\r\n", REQUEST_BAD_LENGTH);
    has_flaw("*1\r\n$\r\nabc\r\n", REQUEST_BAD_LENGTH);
    has_flaw("*1\r\n$1\r\ra\r\n", REQUEST_BAD_LENGTH);
    has_flaw("*1\r\n:1\r\na\r\n", REQUEST_NO_STRING);
}

static void other_bytes_have_their_own_flaws(void **state)
{
    char told[TEXT_BYTES], expected[TEXT_BYTES] = "";

    has_flaw("*1\r\n*", REQUEST_NO_STRING);
    has_flaw("*1\r\n$1\r\nab\r\n", REQUEST_NO_LINE_END);
    has_flaw("\x16", REQUEST_IS_TLS);
    test_note(expected, sizeof(expected), "flaw %d", REQUEST_IS_FRAME);
    assert_string_equal(read_all(slice_of("", 1), 1, SIZE_MAX, told), expected);
}

static void a_line_has_a_limit_and_is_searched_once(void **state)
{
    static uint8_t line[REQUEST_INLINE_BYTES_MAX + 1];
    struct request_reader r = {0};
    size_t len;

    memset(line, 'a', sizeof(line));
    line[sizeof(line) - 1] = '\n';
    assert_true(request_find_end(&r, slice_of(line + 1, sizeof(line) - 1), &len));
    assert_int_equal(r.flaw, REQUEST_SOUND);
    r = (struct request_reader){0};
    assert_false(request_find_end(&r, slice_of(line, 100), &len));
    line[50] = '\n'; /* would be found by a second search */
    assert_true(request_find_end(&r, slice_of(line, sizeof(line)), &len));
    assert_int_equal(r.flaw, REQUEST_LONG_LINE);
}

/* Its end must be told without a byte of the next request, which may never come. */
static void a_dropped_request_ends_where_it_would_have(void **state)
{
    static const char big[] = "*3\r\n$1\r\na\r\n$12\r\nxxxxxxxxxxxx\r\n$10\r\nyyyyyyyyyy\r\n";
    char bytes[TEXT_BYTES] = "", told[TEXT_BYTES];

    test_note(bytes, sizeof(bytes), "%s*0\r\n", big);
    for (size_t step = 1; step <= 4; step++)
        for (size_t from = 4; from < strlen(big); from++) {
            assert_string_equal(read_all(slice_str(big), step, from, told), "[dropped]");
            assert_string_equal(read_all(slice_str(bytes), step, from, told), "[dropped][]");
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(arrays_give_their_strings),
        cmocka_unit_test(inline_words_have_the_quotes_of_redis),
        cmocka_unit_test(numbers_are_refused_at_their_first_wrong_byte),
        cmocka_unit_test(other_bytes_have_their_own_flaws),
        cmocka_unit_test(a_line_has_a_limit_and_is_searched_once),
        cmocka_unit_test(a_dropped_request_ends_where_it_would_have),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
