/* Addresses as people and rings write them. */
#include "tests/unit/test.h"

#include "proto/base/address.h"
#include "proto/base/err.h"

static void what_is_read_is_written_back(void **state)
{
    static const char *const good[] = {"127.0.0.1:7400", "[::1]:0", "db-1.example:65535",
                                       "[fe80::1]:80", "[fe80::1%eth0]:80"};
    char text[ADDRESS_TEXT_BYTES];
    struct address a;

    for (size_t i = 0; i < ARRAY_LEN(good); i++) {
        assert_int_equal(address_parse(slice_str(good[i]), 0, &a), 0);
        address_text(&a, text);
        assert_string_equal(text, good[i]);
    }
}

static void what_could_mean_two_things_is_refused(void **state)
{
    static const char *const bad[] = {
        "",          ":1",       "a:",    "a:65536", "a:-1",   "::1",       "[::1",    "::1:7400",
        "[::1]7400", "[x]:1",    "a b:1", "a:1:2",   "a:0x10", "[::1:7400", "a\x7f:1", "[]:1",
        "[::1]x",    "[::1%]:1", "a,b:1", "a]:1",    "[::1]:", "[",         "[]",      "a:1 "};
    struct address a = {.port = 9};

    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        assert_int_equal(address_parse(slice_str(bad[i]), 0, &a), -ERR_CONFIG);
        assert_int_equal(address_parse(slice_str(bad[i]), 7400, &a), -ERR_CONFIG);
    }
    assert_int_equal(a.port, 9); /* untouched */
}

static void a_port_may_be_left_out_where_there_is_a_default(void **state)
{
    static const struct {
        const char *text, *host;
        uint16_t port;
    } cases[] = {{"n1", "n1", 7400}, {"[::1]", "::1", 7400}, {"n1:7401", "n1", 7401}};
    struct address a;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(address_parse(slice_str(cases[i].text), 7400, &a), 0);
        assert_string_equal(a.host, cases[i].host);
        assert_int_equal(a.port, cases[i].port);
    }
    assert_int_equal(address_parse(slice_str("n1"), 0, &a), -ERR_CONFIG);
    assert_int_equal(address_parse(slice_str("[::1]"), 0, &a), -ERR_CONFIG);
}

static void the_longest_host_fits_into_a_ring_with_its_port(void **state)
{
    char host[LIMIT_ADDRESS_BYTES + 1], text[ADDRESS_TEXT_BYTES];
    size_t longest = LIMIT_ADDRESS_BYTES - 10;
    struct address a;

    memset(host, 'a', sizeof(host));
    assert_int_equal(address_parse(slice_of(host, longest), 65535, &a), 0);
    address_text(&a, text);
    assert_true(strlen(text) <= LIMIT_ADDRESS_BYTES);
    assert_int_equal(address_parse(slice_of(host, longest + 1), 65535, &a), -ERR_CONFIG);
    assert_int_equal(address_parse(slice_of(host, sizeof(host)), 65535, &a), -ERR_CONFIG);
}

static void lists_are_cut_at_commas(void **state)
{
    const char *cursor = "a:1, b:2 ,c";
    struct slice entry;

    assert_int_equal(address_next(&cursor, &entry), 1);
    assert_true(slice_equal(entry, slice_str("a:1")));
    assert_int_equal(address_next(&cursor, &entry), 1);
    assert_true(slice_equal(entry, slice_str("b:2")));
    assert_int_equal(address_next(&cursor, &entry), 1);
    assert_true(slice_equal(entry, slice_str("c")));
    assert_int_equal(address_next(&cursor, &entry), 0);
}

static void an_empty_entry_is_an_error(void **state)
{
    const char *cursor = "a:1,,b", *empty = "", *blank = " ";
    struct slice entry;

    assert_int_equal(address_next(&cursor, &entry), 1);
    assert_int_equal(address_next(&cursor, &entry), -ERR_CONFIG);
    assert_int_equal(address_next(&empty, &entry), -ERR_CONFIG);
    assert_int_equal(address_next(&blank, &entry), -ERR_CONFIG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_read_is_written_back),
        cmocka_unit_test(what_could_mean_two_things_is_refused),
        cmocka_unit_test(a_port_may_be_left_out_where_there_is_a_default),
        cmocka_unit_test(the_longest_host_fits_into_a_ring_with_its_port),
        cmocka_unit_test(lists_are_cut_at_commas),
        cmocka_unit_test(an_empty_entry_is_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
