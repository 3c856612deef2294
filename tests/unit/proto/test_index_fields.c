/* test_index_fields: the definitions of composite indexes, and the positions of their entries. */
#include "tests/unit/proto/query_rig.h"

#include "proto/query/index_position.h"

#define N_PAIRS 20000u
#define HEAD "0123456789012345678901234567890123456789012345678901234567890123"

static struct path packed;

static const char *parse(const char *paths, const char *order, struct index_fields *ret)
{
    struct slice rest;
    const char *why = index_fields_parse(slice_str(paths), slice_str(order), &packed, &rest);

    *ret = (struct index_fields){0};
    assert_true(why || index_fields_read(path_slice(&packed), ret));
    return why;
}

static void fields_are_printed_as_they_are_parsed(void **state)
{
    static const char *const cases[][3] = {{"a", "", ".a"},
                                           {"_tenant", "", "._tenant"}, /* as in released scripts */
                                           {"a,_key", "", "_key, .a"},
                                           {"_tenant, ._tenant", "", "_tenant, ._tenant"},
                                           {"\"a, b\"[1]", "_sort", ".\"a, b\"[1]"},
                                           {"", "a", ""}};
    char text[PATH_TEXT_BYTES];
    struct index_fields f;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_null(parse(cases[i][0], cases[i][1], &f));
        assert_string_equal(index_fields_print(&f, text), cases[i][2]);
        assert_int_equal(f.is_composite, i >= 2);
        assert_int_equal(path_is_sound(path_slice(&packed)), i < 2);
    }
    assert_non_null(parse("", "", &f));
    assert_non_null(parse("a,", "", &f));
    assert_non_null(parse("a b", "", &f));
}

static void damaged_fields_are_not_read(void **state)
{
    struct index_fields f;

    assert_null(parse("_key, a, b", "", &f));
    for (size_t len = 0; len < packed.len; len++)
        assert_false(index_fields_read(slice_of(packed.bytes, len), &f));
    packed.bytes[1] = INDEX_SCOPE_TENANT + 1;
    assert_false(index_fields_read(path_slice(&packed), &f));
}

static void a_scope_cannot_be_reached_from_another(void **state)
{
    const struct token_space space = {.secret = "sixteen bytes .."};
    uint8_t own[INDEX_ENTRY_KEY_BYTES], other[INDEX_ENTRY_KEY_BYTES];

    index_entry_key(slice_str("hash"), slice_str("acme:"), &space, own);
    index_entry_key(slice_str("hashac"), slice_str("me:"), &space, other);
    assert_memory_not_equal(own, other, sizeof(own));
}

static struct index_position position_of(const char *json, struct slice key, struct slice sort)
{
    struct datum d = rig_datum(json);
    struct index_position p;

    index_position_of(&(struct index_fields){0}, &d, &(struct key){1, key, sort}, &p);
    return p;
}

/* The order of positions may be coarser than that of values, but only where they say so. */
static void assert_same_order(const char *a, const char *b)
{
    struct datum x = rig_datum(a), y = rig_datum(b);
    struct index_position p = position_of(a, slice_str("k"), slice_str(""));
    struct index_position q = position_of(b, slice_str("k"), slice_str(""));
    int order = slice_compare(index_position_slice(&p), index_position_slice(&q));

    if (order == 0 && !p.is_exact && !q.is_exact)
        return;
    if (datum_is_long(&x) != datum_is_long(&y) && datum_compare(&x, &y) == 0) /* by rounding */
        return;
    if ((order > 0) - (order < 0) != datum_compare(&x, &y))
        fail_msg("%s and %s", a, b);
}

static void positions_sort_as_their_values(void **state)
{
    static const char *const odd[] = {"null",
                                      "[]",
                                      "[ 1 ]",
                                      "{\"a\":1}",
                                      "\"a\"",
                                      "\"a\\u0000\"",
                                      "\"a\\u0001\"",
                                      ("\"" HEAD "\""),
                                      ("\"" HEAD "0\""),
                                      "9007199254740992",
                                      "9007199254740992.0",
                                      "9007199254740993",
                                      "-9007199254740993",
                                      "170141183460469231731687303715884105726",
                                      "170141183460469231731687303715884105727",
                                      "1e999",
                                      "-1e300"};
    struct test_random r = {1};

    for (size_t i = 0; i < ARRAY_LEN(odd) * ARRAY_LEN(odd); i++)
        assert_same_order(odd[i / ARRAY_LEN(odd)], odd[i % ARRAY_LEN(odd)]);
    for (size_t i = 0; i < N_PAIRS; i++) {
        const char *a = rig_scalar(&r);

        assert_same_order(a, i % 4 ? rig_scalar(&r) : odd[i / 4 % ARRAY_LEN(odd)]);
    }
}

static void ties_sort_by_their_keys(void **state)
{
    const struct slice ascending[][2] = {
        {slice_str("a"), slice_str("")},     {slice_str("a"), slice_of("\0", 1)},
        {slice_str("a"), slice_str("\xff")}, {slice_of("a\0", 2), slice_str("")},
        {slice_str("a\1"), slice_str("")},   {slice_str("a\2"), slice_str("")},
        {slice_str("b" HEAD HEAD HEAD), {0}}};
    struct index_position before = {0};

    for (size_t i = 0; i < ARRAY_LEN(ascending); i++) {
        struct index_position p = position_of("7", ascending[i][0], ascending[i][1]);

        assert_true(slice_compare(index_position_slice(&before), index_position_slice(&p)) < 0);
        assert_int_equal(p.is_unique, i + 1 < ARRAY_LEN(ascending));
        before = p;
    }
}

/* They are on disk. */
static void the_bytes_of_a_position_never_change(void **state)
{
    struct index_position p = position_of("\"ab\"", slice_str("k\1"), slice_str("s"));

    assert_int_equal(p.len, 11);
    assert_memory_equal(p.bytes, "\3ab\0\0k\1\2\0s", 11);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fields_are_printed_as_they_are_parsed),
        cmocka_unit_test(damaged_fields_are_not_read),
        cmocka_unit_test(a_scope_cannot_be_reached_from_another),
        cmocka_unit_test(positions_sort_as_their_values),
        cmocka_unit_test(ties_sort_by_their_keys),
        cmocka_unit_test(the_bytes_of_a_position_never_change),
    };

    return cmocka_run_group_tests_name("index_fields", tests, NULL, NULL);
}
