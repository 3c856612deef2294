/* Paths, numbers, the order of data, rows, and the values of indexes. */
#include "tests/unit/proto/query_rig.h"

#include "proto/base/c_string.h"
#include "proto/query/decimal_text.h"
#include "proto/query/index_fields.h"
#include "proto/query/siphash.h"

#include <inttypes.h>
#include <openssl/evp.h>

static const char *hex(const uint8_t *bytes, size_t n)
{
    static char text[512];

    c_string_hex(bytes, n, text);
    return text;
}

/* ---- paths --------------------------------------------------------------------------------- */

static void a_path_prints_as_text_that_gives_it_again(void **state)
{
    static const char *const cases[][3] = {
        {"age", ".age", "age"},
        {".\"age\"", ".age", "age"},
        {"_value.a.b_1[10]", ".a.b_1[10]", "a.b_1[10]"},
        {"[4294967295]", ".[4294967295]", "[4294967295]"},
        {"\"a \"\"b\"\".\".\"\".\"1\"", ".\"a \"\"b\"\".\".\"\".\"1\"",
         "\"a \"\"b\"\".\".\"\".\"1\""},
        {"gr\xc3\xb6\xc3\x9f"
         "e",
         ".gr\xc3\xb6\xc3\x9f"
         "e",
         "gr\xc3\xb6\xc3\x9f"
         "e"},
        {"_key", "_key", "_key"},
        {"_sort", "_sort", "_sort"},
        {"_value", "_value", "_value"},
        {"\"_key\"", "._key", "._key"},
        {"_keys", "._keys", "_keys"},
    };
    char text[PATH_TEXT_BYTES];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct slice path = rig_path(cases[i][0]);

        assert_true(path_is_sound(path));
        for (int has_dot = 0; has_dot <= 1; has_dot++) {
            assert_string_equal(path_print(path, has_dot, text), cases[i][2 - has_dot]);
            assert_true(slice_equal(rig_path(text), path));
        }
    }
}

static void a_mistake_in_a_path_has_its_place(void **state)
{
    static const struct {
        const char *text, *why;
        size_t at;
    } cases[] = {
        {"", "field name", 0},
        {"a..b", "field name", 2},
        {"a.0", "[0]", 2},
        {"a.\"b", "never closed", 2},
        {"a[-1]", "array index", 2},
        {"a[1", "]", 3},
        {"a[4294967296]", "index is too large", 11},
        {"_key.a", "no fields", 4},
        {"a.\xe9", "UTF-8", 2},
    };
    char name[300];
    struct path path;
    size_t at;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *why = path_parse(slice_str(cases[i].text), &path, &at);

        assert_true(why && strstr(why, cases[i].why));
        assert_int_equal(at, cases[i].at);
    }
    assert_null(path_parse(slice_str("a.b>3"), &path, &at));
    assert_int_equal(at, 3);
    memset(name, 'n', sizeof(name));
    assert_null(path_parse(slice_of(name, LIMIT_PATH_BYTES - 3), &path, &at));
    assert_true(path.len == LIMIT_PATH_BYTES && path_is_sound(path_slice(&path)));
    assert_non_null(path_parse(slice_of(name, LIMIT_PATH_BYTES - 2), &path, &at));
}

static void a_malformed_path_is_refused(void **state)
{
    const struct slice bad[] = {{0},
                                slice_of("\3", 1),
                                slice_of("\1\1\1a", 4),
                                slice_of("\0\1", 2),
                                slice_of("\0\1\2a", 4),
                                slice_of("\0\1\1\0", 4),
                                slice_of("\0\1\1\xff", 4),
                                slice_of("\0\2\0\0\0", 5),
                                slice_of("\0\3\0\0\0\0", 6)};

    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_false(path_is_sound(bad[i]));
}

/* ---- numbers ------------------------------------------------------------------------------- */

static void numbers_are_read_and_printed(void **state)
{
    /* clang-format off */
    static const char *const cases[][2] = {
        {"-0", "0"}, {"+007", "7"}, {".5", "0.5"}, {"5.", "5.0"}, {"-0.0", "-0.0"},
        {"1e2", "100.0"},
        {"47.10", "47.1"}, {"0.30000000000000004", "0.30000000000000004"}, {"1e-6", "0.000001"},
        {"1e-7", "1e-7"}, {"1e15", "1000000000000000.0"}, {"1.5e16", "1.5e+16"},
        {"-9223372036854775808", "-9223372036854775808"},
        {"-9223372036854775809", "-9223372036854775809"},
        {"18446744073709551615", "18446744073709551615"},
        {"18446744073709551616", "18446744073709551616"},
        {"-170141183460469231731687303715884105727", "-170141183460469231731687303715884105727"},
        {"170141183460469231731687303715884105728", "1.7014118346046923e+38"},
        {"-1e99999999999999999999999", "-1e999"}, {"1e-99999999999999999999999", "0.0"},
        {"0e999", "0.0"}};
    /* clang-format on */
    char text[DECIMAL_TEXT_BYTES];
    struct datum d;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(decimal_read(slice_str(cases[i][0]), &d), strlen(cases[i][0]));
        assert_int_equal(decimal_print(&d, text), strlen(cases[i][1]));
        assert_string_equal(text, cases[i][1]);
    }
    assert_int_equal(decimal_read(slice_str("12e+x"), &d), 2);
    assert_int_equal(decimal_read(slice_str("-.e1"), &d), 0);
    d = datum_integer((__int128)((unsigned __int128)1 << 127));
    assert_string_equal(rig_printed(&d), "-170141183460469231731687303715884105728");
}

static void assert_rounds_as_strtod(const char *text)
{
    double expected = strtod(text, NULL);
    struct datum d;

    assert_int_equal(decimal_read(slice_str(text), &d), strlen(text));
    if (d.type != DATUM_REAL || d.real != expected)
        fail_msg("%s is %a, not %a", text, expected, d.real);
}

static void reals_are_rounded_correctly(void **state)
{
    struct test_random r = {2};
    char text[2000];

    for (size_t i = 0; i < 30000; i++) {
        uint64_t digits = test_random_u64(&r) >> test_random_below(&r, 30);
        /* In the middle of two doubles, or next to it. */
        uint64_t middle = (digits >> 10 | 1ull << 53 | 1) * 125 + test_random_below(&r, 3) - 1;

        snprintf(text, sizeof(text), "%" PRIu64 "e%d", digits,
                 (int)test_random_below(&r, 44) - 22 + (i % 9 ? 0 : (int)(i % 680) - 350));
        assert_rounds_as_strtod(text);
        snprintf(text, sizeof(text), "%" PRIu64 ".%03" PRIu64, middle / 1000, middle % 1000);
        assert_rounds_as_strtod(text);
    }
    /* The digit that decides is far behind those that are kept. */
    for (int last = 0; last <= 1; last++) {
        snprintf(text, sizeof(text), "9007199254740993.%01500d", last);
        assert_rounds_as_strtod(text);
        snprintf(text, sizeof(text), "0.%01500de1501", last);
        assert_rounds_as_strtod(text);
    }
}

static void a_printed_real_reads_as_the_same(void **state)
{
    struct test_random r = {3};
    char text[DECIMAL_TEXT_BYTES];

    for (size_t i = 0; i < 10000; i++) {
        uint64_t bits = test_random_u64(&r);
        double real = (double)(bits >> i % 64) / 1e12;
        struct datum d;

        if (i % 2)
            memcpy(&real, &bits, sizeof(real));
        d = datum_real(real);
        if (d.type == DATUM_NULL)
            continue;
        decimal_print(&d, text);
        d = rig_datum(text);
        assert_true(d.type == DATUM_REAL && d.real == real && strtod(text, NULL) == real);
    }
}

/* ---- order, and rows ----------------------------------------------------------------------- */

/* Ascending; those of one line are equal. */
static const char *const ascending[][3] = {
    {"null"},
    {"false"},
    {"true"},
    {"-1e999"},
    {"-9223372036854777856"},
    {"-9223372036854775808", "-9223372036854775808.0"},
    {"-9223372036854775807"},
    {"-129"},
    {"-1.5"},
    {"0", "-0.0", "0.0"},
    {"5e-324"},
    {"1", "1.0"},
    {"128"},
    {"9007199254740992", "9007199254740992.0", "9007199254740993.0"},
    {"9007199254740993"},
    {"9223372036854775807"},
    {"9223372036854775808", "9223372036854775807.0"},
    {"18446744073709551615"},
    {"18446744073709551616"},
    {"1e999"},
    {"\"\""},
    {"\"\\u0000\""},
    {"\"1\""},
    {"\"a/\"", "\"\\u0061\\/\"", "\"a\\u002F\""},
    {"\"a/b\"", "\"\\u0061/b\""},
    {"\"\\ufffd\"", "\"\\udc00\""},
    {"\"\\ud83d\\ude00\"", "\"\xf0\x9f\x98\x80\""},
    {"[\" \"]"},
    {"[1,2]", "[ 1 ,\n2 ]"},
    {"{}", "{ }"},
};

static const char *packed_hex(struct datum d)
{
    uint8_t bytes[64];
    size_t len = (size_t)(row_put(bytes, &d) - bytes);
    struct datum again;

    assert_int_equal(len, row_datum_bytes(&d));
    assert_true(row_unpack(slice_of(bytes, len), 1, &again));
    assert_true(again.type == d.type && !again.is_raw && datum_compare(&again, &d) == 0);
    for (size_t cut = 0; cut < len; cut++)
        assert_false(row_unpack(slice_of(bytes, cut), 1, &again));
    return hex(bytes, len);
}

static void data_have_one_order_and_equal_ones_pack_and_hash_alike(void **state)
{
    for (size_t i = 0; i < 3 * ARRAY_LEN(ascending); i++) {
        for (size_t j = 0; j < 3 * ARRAY_LEN(ascending); j++) {
            if (!ascending[i / 3][i % 3] || !ascending[j / 3][j % 3])
                continue;

            struct datum a = rig_datum(ascending[i / 3][i % 3]);
            struct datum b = rig_datum(ascending[j / 3][j % 3]);
            uint8_t x[INDEX_HASH_BYTES], y[INDEX_HASH_BYTES];
            char packed[128];

            assert_int_equal(datum_compare(&a, &b), (i / 3 > j / 3) - (i / 3 < j / 3));
            c_string_copy(packed, sizeof(packed), slice_str(packed_hex(datum_canonical(&a))));
            assert_int_equal(!strcmp(packed, packed_hex(datum_canonical(&b))), i / 3 == j / 3);
            if (index_hash_of_datum(&a, x) && index_hash_of_datum(&b, y))
                assert_int_equal(!memcmp(x, y, sizeof(x)), i / 3 == j / 3);
        }
    }
}

static void rows_have_the_bytes_of_the_readme(void **state)
{
    static const char *const cases[][2] = {
        {"null", "00"},        {"false", "01"},
        {"true", "02"},        {"-128", "1080"},
        {"128", "110080"},     {"1.5", "273ff8000000000000"},
        {"\"\\n\"", "30010a"}, {"[ ]", "40025b5d"},
        {"{}", "50027b7d"},    {"18446744073709551615", "1800ffffffffffffffff"},
    };
    const struct slice bad[] = {slice_str("\3"),        slice_str("\x20\1"),
                                slice_str("\x60\1a"),   slice_str("\x40\1["),
                                slice_str("\x40\2{}"),  slice_str("\x40\3[\n]"),
                                slice_str("\x40\3 []"), slice_of("\x34\0\0\0\0\0", 6),
                                slice_str("\1\1"),      slice_str("\x27\x7f\xff\1\1\1\1\1\1")};
    struct datum d;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(packed_hex(rig_datum(cases[i][0])), cases[i][1]);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_false(row_unpack(bad[i], 1, &d));
    d = datum_string(slice_str("\"\x1b\xff"));
    assert_string_equal(rig_printed(&d), "\"\\\"\\u001B\xef\xbf\xbd\"");
}

static void a_character_prints_alike_at_every_offset_of_a_string(void **state)
{
    static const char *const cases[][2] = {{"\"", "\\\""},           {"\\", "\\\\"},
                                           {"\x1f", "\\u001F"},      {" \x7f", " \x7f"},
                                           {"\xc3\xa9", "\xc3\xa9"}, {"\xc3", "\xef\xbf\xbd"}};
    static const char plain[] = "more than two words";
    char text[64], json[64];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        for (int at = 0; at < (int)sizeof(plain); at++) {
            struct datum d;

            snprintf(text, sizeof(text), "%.*s%s%s", at, plain, cases[i][0], plain + at);
            snprintf(json, sizeof(json), "\"%.*s%s%s\"", at, plain, cases[i][1], plain + at);
            d = datum_string(slice_str(text));
            assert_string_equal(rig_printed(&d), json);
        }
    }
}

/* ---- the values of indexes ----------------------------------------------------------------- */

static void an_encoded_value_never_reverses_an_order(void **state)
{
    struct test_random r = {4};

    for (size_t i = 0; i < 20000; i++) {
        uint8_t bytes[2][INDEX_VALUE_BYTES_MAX + 1] = {0};
        struct slice encoded[2];
        struct datum d[2];

        for (size_t j = 0; j < 2; j++) {
            uint64_t bits = test_random_u64(&r);
            double real;

            memcpy(&real, &bits, sizeof(real));
            d[j] = bits % 8 == 0   ? datum_real(real)
                   : bits % 8 == 1 ? datum_integer((int64_t)bits >> i % 64)
                                   : rig_datum(rig_scalar(&r));
            encoded[j] = slice_of(bytes[j], index_value_of_datum(&d[j], bytes[j]));
            assert_int_equal(encoded[j].len == 0, d[j].type == DATUM_NULL);
            assert_int_equal(index_value_len(slice_of(bytes[j], sizeof(bytes[j]))), encoded[j].len);
            if (encoded[j].len > 0)
                assert_int_equal(index_value_len(slice_of(bytes[j], encoded[j].len - 1)), 0);
        }

        int order = slice_compare(encoded[0], encoded[1]);

        assert_true(order == 0 || order == datum_compare(&d[0], &d[1]));
        if (order == 0 && datum_class(&d[0]) == DATUM_REAL)
            assert_true(datum_double(&d[0]) == datum_double(&d[1]));
    }
}

/* Version 0.3 read them as doubles, and its entries stay in use. */
static void a_long_integer_has_the_entries_of_its_double(void **state)
{
    static const char *const longs[] = {"18446744073709551616", "89000000001234567802",
                                        "-9223372036854775809",
                                        "99999999999999999999999999999999999999"};
    uint8_t x[INDEX_VALUE_BYTES_MAX], y[INDEX_VALUE_BYTES_MAX];

    for (size_t i = 0; i < ARRAY_LEN(longs); i++) {
        struct datum exact = rig_datum(longs[i]), real = datum_real(strtod(longs[i], NULL));

        assert_true(datum_is_long(&exact));
        assert_true(slice_equal(slice_of(x, index_value_of_datum(&exact, x)),
                                slice_of(y, index_value_of_datum(&real, y))));
        assert_true(slice_equal(slice_of(x, index_hash_of_datum(&exact, x)),
                                slice_of(y, index_hash_of_datum(&real, y))));
    }
}

/* Disks hold these bytes. */
static void the_values_of_indexes_never_change(void **state)
{
    static const char *const cases[][2] = {
        {"{\"a\":true}", "0101"},
        {"{\"a\":-0.0}", "028000000000000000"},
        {"{\"a\":30}", "02c03e000000000000"},
        {"{\"a\":-30}", "023fc1ffffffffffff"},
        {"{\"a\":\"b\\u0000c\"}", "036200"},
        {"{\"a\":[1]}", ""},
        {"{\"a\":1", ""},
    };
    uint8_t bytes[INDEX_VALUE_BYTES_MAX];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(
            hex(bytes, index_value_of(slice_str(cases[i][0]), rig_path("a"), bytes)), cases[i][1]);
    assert_string_equal(hex(bytes, index_value_of_stamp(0x102, bytes)), "040000000000000102");
    assert_int_equal(index_value_of(slice_str("1"), rig_path("_key"), bytes), 0);
}

static void assert_is_siphash(const uint8_t *hash, const uint8_t *key, struct slice input)
{
    uint8_t expected[SIPHASH_BYTES];

    assert_non_null(EVP_Q_mac(NULL, "SIPHASH", NULL, NULL, NULL, key, SIPHASH_BYTES, input.data,
                              input.len, expected, sizeof(expected), NULL));
    assert_memory_equal(hash, expected, sizeof(expected));
}

static size_t hash_at(const char *json, const char *path, uint8_t ret[INDEX_HASH_BYTES])
{
    struct datum d = index_fields_find(rig_path(path), &(struct key){0}, slice_str(json));

    return index_hash_of_datum(&d, ret);
}

static void hashed_values_are_the_siphash_of_openssl(void **state)
{
    const uint8_t of_numbers[SIPHASH_BYTES] = {2}, of_strings[SIPHASH_BYTES] = {3};
    const struct token_space space = {.secret = "sixteen bytes .."};
    uint8_t hash[INDEX_HASH_BYTES], key[INDEX_ENTRY_KEY_BYTES];
    char plain[100] = "", json[120];

    for (size_t len = 1; len < sizeof(plain); len++) {
        plain[len - 1] = 'a';
        snprintf(json, sizeof(json), "\"%.*s\\u0061%s\"", (int)(len / 3), plain,
                 plain + len / 3 + 1);
        assert_int_equal(hash_at(json, "_value", hash), sizeof(hash));
        assert_is_siphash(hash, of_strings, slice_str(plain));
    }
    assert_int_equal(hash_at("[30.0]", "[0]", hash), sizeof(hash));
    assert_is_siphash(hash, of_numbers, slice_str("\x10\x1e"));
    index_entry_key(slice_of(hash, sizeof(hash)), (struct slice){0}, &space, key);
    assert_is_siphash(key, space.secret, slice_of(hash, sizeof(hash)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_path_prints_as_text_that_gives_it_again),
        cmocka_unit_test(a_mistake_in_a_path_has_its_place),
        cmocka_unit_test(a_malformed_path_is_refused),
        cmocka_unit_test(numbers_are_read_and_printed),
        cmocka_unit_test(reals_are_rounded_correctly),
        cmocka_unit_test(a_printed_real_reads_as_the_same),
        cmocka_unit_test(data_have_one_order_and_equal_ones_pack_and_hash_alike),
        cmocka_unit_test(rows_have_the_bytes_of_the_readme),
        cmocka_unit_test(a_character_prints_alike_at_every_offset_of_a_string),
        cmocka_unit_test(an_encoded_value_never_reverses_an_order),
        cmocka_unit_test(a_long_integer_has_the_entries_of_its_double),
        cmocka_unit_test(the_values_of_indexes_never_change),
        cmocka_unit_test(hashed_values_are_the_siphash_of_openssl),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
