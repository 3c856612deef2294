/* Programs: their bytes and bounds, three-valued logic, tallies, rows, terms and ranges. */
#include "tests/unit/proto/query_rig.h"

#include "proto/query/program_terms.h"
#include "proto/wire/wire.h"
#include "tests/unit/readme.h"

static const struct key key = {1, {(const uint8_t *)"ann", 3}, {(const uint8_t *)"2024", 4}};

/* 't', 'f', or 'u' if neither the condition nor its negation matches. */
static char truth(const char *condition, const char *value)
{
    char negation[4096];
    struct program p, not_p;

    snprintf(negation, sizeof(negation), "%s; not", condition);
    rig_program(condition, &p);
    rig_program(negation, &not_p);

    bool is_true = program_matches(&p, &key, slice_str(value), NULL);
    bool is_false = program_matches(&not_p, &key, slice_str(value), NULL);

    assert_false(is_true && is_false);
    return is_true ? 't' : is_false ? 'f' : 'u';
}

static void tests_are_true_false_or_unknown(void **state)
{
    static const char *const values[] = {"[29]",   "[30.0]", "[31]", "[\"31\"]", "[\"\\u0033\"]",
                                         "[true]", "[null]", "[]",   "[[30]]",   "[30"};
    static const char *const cases[][2] = {
        {"= [0] 30", "ftfuuuuuuu"},
        {"!= [0] 30", "tftuuuuuuu"},
        {"< [0] 30", "tffuuuuuuu"},
        {"<= [0] 30", "ttfuuuuuuu"},
        {"> [0] 30", "fftuuuuuuu"},
        {">= [0] 30", "fttuuuuuuu"},
        {"> [0] \"3\"", "uuutfuuuuu"},
        {"> [0] false", "uuuuutuuuu"},
        {"= [0] null", "uuuuuuuuuu"},
        {"null [0]", "ffffffttft"},
        {"between [0] 30|31", "fttuuuuuuu"},
        {"between [0] 30|null", "fuuuuuuuuu"},
        {"in [0] 31|29|31.0", "tftuuuuuuu"},
        {"in [0] 31|null", "uutuuuuuuu"},
        {"in [0] \"3\"|30", "utuutuuuuu"},
        {"prefix [0] \"31\"", "uuutfuuuuu"},
        {"prefix [0] \"\"", "uuuttuuuuu"},
        {"prefix [0] 30", "uuuuuuuuuu"},
        {"= _key \"ann\"; prefix _sort \"20\"; and", "tttttttttt"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char truths[ARRAY_LEN(values) + 1] = "";

        for (size_t j = 0; j < ARRAY_LEN(values); j++)
            truths[j] = truth(cases[i][0], values[j]);
        if (strcmp(truths, cases[i][1]) != 0)
            fail_msg("%s gives %s", cases[i][0], truths);
    }
}

static void and_and_or_are_those_of_sql(void **state)
{
    static const char *const operands[] = {"0", "null", "1"};
    char value[32], deep[1024] = "= [0] 1;";

    for (size_t i = 0; i < 9; i++) {
        snprintf(value, sizeof(value), "[%s,%s]", operands[i / 3], operands[i % 3]);
        assert_int_equal(truth("= [0] 1; = [1] 1; and", value), "ffffuufut"[i]);
        assert_int_equal(truth("= [0] 1; = [1] 1; or", value), "futuutttt"[i]);
    }
    /* The deepest stack, with what decides at its bottom. */
    for (size_t i = 0; i < 62; i++)
        test_note(deep, sizeof(deep), i < 31 ? "= [1] 1;" : "and;");
    assert_int_equal(truth(deep, "[1,1]"), 't');
    assert_int_equal(truth(deep, "[0,1]"), 'f');
    assert_int_equal(truth(deep, "[null,1]"), 'u');
}

static int build_in(struct datum *constants, size_t n, struct buf *out)
{
    struct program_builder b;

    out->len = 0;
    program_build_init(&b);
    program_build_test(&b, PROGRAM_IN, rig_path("_value"), constants, n);
    return program_build_finish(&b, out);
}

static void a_list_may_have_1024_constants_and_4_kib(void **state)
{
    static struct datum constants[PROGRAM_CONSTANTS_MAX + 1];
    static const uint8_t zeros[PROGRAM_CONSTANT_BYTES_MAX];
    struct buf bytes = {0};
    struct program p;
    char value[16];

    for (int i = 0; i <= (int)PROGRAM_CONSTANTS_MAX; i++)
        constants[i] = datum_integer(i * 7 % 1025 * 2);
    assert_int_equal(build_in(constants, PROGRAM_CONSTANTS_MAX + 1, &bytes), -ERR_BAD_REQUEST);
    assert_int_equal(build_in(constants, PROGRAM_CONSTANTS_MAX, &bytes), 0);
    assert_true(program_read(buf_slice(&bytes), &p));
    for (int i = -1; i < 2050; i++) {
        snprintf(value, sizeof(value), "%d", i);
        assert_int_equal(program_matches(&p, &key, slice_str(value), NULL), i % 2 == 0 && i < 2048);
    }
    constants[0] = datum_string(slice_of(zeros, sizeof(zeros) - 2));
    assert_int_equal(build_in(constants, 1, &bytes), -ERR_BAD_REQUEST);
    constants[0].bytes.len--;
    assert_int_equal(build_in(constants, 1, &bytes), 0);

    /* One byte more, from another builder. */
    assert_int_equal(buf_append(&bytes, "", 1), 0);
    memmove(bytes.data + 14, bytes.data + 13, bytes.len - 14);
    bytes.data[12]++;
    assert_false(program_read(buf_slice(&bytes), &p));
    buf_deinit(&bytes);
}

static void the_builder_names_what_is_too_much(void **state)
{
    static const struct {
        const char *first, *repeated;
        size_t n;
        const char *why;
    } cases[] = {
        {"null a", "not", 63, "64 parts"},
        {"", "item a", 32, "32 columns"},
        {"item a", "asc 0", 8, "8 columns"},
        {"count*; group a", "item b", 0, "GROUP BY"},
        {"count*", "stored", 0, "GROUP BY"},
        {"", "group a", 0, "GROUP BY"},
        {"null a", "and", 0, "do not fit"},
        {"", "= a [1]", 0, "array"},
        {"item a;item b;item c;item d;item e;item f;item g;item h;item i;item j;item k;item l;"
         "item m;item n;item o;item p;item a",
         "item q", 0, "16 different"},
    };
    struct program_builder b;
    struct buf bytes = {0};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        program_build_init(&b);
        rig_build(&b, cases[i].first);
        for (size_t j = 0; j < cases[i].n; j++)
            rig_build(&b, cases[i].repeated);
        assert_int_equal(program_build_finish(&b, &bytes), 0);
        rig_build(&b, cases[i].repeated);
        assert_int_equal(program_build_finish(&b, &bytes), -ERR_BAD_REQUEST);
        assert_non_null(strstr(b.why, cases[i].why));
    }
    buf_deinit(&bytes);
}

static void malformed_programs_are_refused(void **state)
{
    /* Offsets: 2 and 8 the paths, 14 the condition, 29 items, 34 groups, 36 orders. */
    static const uint8_t changes[][2] = {{0, 2},           {1, 17},          {4, 3},
                                         {13, 'a'},        {14, 65},         {15, 0},
                                         {15, 14},         {15, PROGRAM_EQ}, {16, 2},
                                         {20, 2},          {21, 0x40},       {23, PROGRAM_NOT},
                                         {24, 2},          {23, PROGRAM_LT}, {27, PROGRAM_NOT},
                                         {28, PROGRAM_OR}, {30, 0},          {30, ITEM_STORED},
                                         {31, 0},          {32, 9},          {33, 1},
                                         {35, 2},          {37, 2},          {38, 2}};
    uint8_t bytes[48] = {0};
    struct program p, read;

    rig_program("in a 1|2; null b; and; not; item b; count*; group b; desc 1", &p);
    assert_int_equal(p.bytes.len, 47);
    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        slice_put(bytes, p.bytes);
        bytes[changes[i][0]] = changes[i][1];
        if (program_read(slice_of(bytes, p.bytes.len), &read))
            fail_msg("byte %u may be %u", changes[i][0], changes[i][1]);
    }
    slice_put(bytes, p.bytes);
    for (size_t len = 0; len <= sizeof(bytes); len++)
        assert_int_equal(program_read(slice_of(bytes, len), &read), len == p.bytes.len);
}

static void the_example_of_the_readme_is_what_the_builder_writes(void **state)
{
    struct program p;

    rig_program("item city; count*; > age 30; group city", &p);
    assert_in_readme("proto/query/README.md", p.bytes.data, p.bytes.len);
}

static const char *tally_of(const char *program)
{
    static const char *const values[] = {"{\"a\":1,\"b\":\"x\"}", "{\"a\":\"1\"}", "{\"a\":null}",
                                         "7", "plain"};
    static char text[100];
    struct wire_tally t = {0};
    struct program p;

    rig_program(program, &p);
    for (size_t i = 0; i < ARRAY_LEN(values); i++)
        program_matches(&p, &key, slice_str(values[i]), &t);
    snprintf(text, sizeof(text), "%d read, %d bad", (int)t.n_read, (int)t.n_not_json);
    assert_true(t.n_lacking == p.n_paths && t.n_numbers == p.n_paths && t.n_texts == p.n_paths);
    for (size_t i = 0; i < p.n_paths; i++)
        test_note(text, sizeof(text), ", %d %d %d", (int)t.lacking[i], (int)t.numbers[i],
                  (int)t.texts[i]);
    return text;
}

static void a_tally_counts_what_was_parsed(void **state)
{
    assert_string_equal(tally_of("> a 5; item b"), "5 read, 1 bad, 2 1 1, 3 0 1");
    assert_string_equal(tally_of("sum a"), "5 read, 1 bad, 2 1 1");
    assert_string_equal(tally_of("count*"), "5 read, 0 bad");
    assert_string_equal(tally_of("= _key \"bob\"; sum a"), "5 read, 0 bad, 0 0 5, 0 0 0");
}

static void a_tally_counts_records_that_are_skipped_for_their_type(void **state)
{
    static const char *const values[] = {"[4]",  "[6]",    "[\"x\"]", "[[4]]",
                                         "[{}]", "[true]", "[null]",  "["};
    /* For each value: s if the condition skips it, u if a sum does. */
    static const char *const cases[][2] = {
        {"!= [0] \"x\"", "ss.sss.."},
        {"= [0] 4; not", "..ssss.."},
        {"> [0] 5; != [0] \"x\"; and", ".s.sss.."},
        {"between [0] 5|\"z\"", ".sssss.."},
        {"> [0] 5; = _key \"bob\"; and", "........"},
        {"> [0] 5; = _key \"ann\"; or", "........"},
        {"= [0] 4; = [0] \"4\"; or", "...sss.."},
        {"in [0] 4|\"4\"", "...sss.."},
        {"in [0] 4|\"4\"; not", ".sssss.."},
        {"!= [0] \"x\"; >= [0] -1e999; or", "...sss.."},
        {"= [0] null; null [0]; or", "........"},
        {"avg [0]", "..uuuu.."},
        {"= [0] \"x\"; sum [0]", "ssusss.."},
        {"max [0]; count [0]", "........"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char marks[ARRAY_LEN(values) + 1] = "";
        struct program p;

        rig_program(cases[i][0], &p);
        for (size_t j = 0; j < ARRAY_LEN(values); j++) {
            struct wire_tally t = {0};
            struct datum d;

            program_matches(&p, &key, slice_str(values[j]), &t);
            json_parser_get(slice_str(values[j]), p.paths[0], &d);
            assert_int_equal(t.skipped_types[0], t.skipped[0] << datum_class(&d));
            marks[j] = ".su?"[t.skipped[0] + 2 * t.unsummed[0]];
        }
        if (strcmp(marks, cases[i][1]) != 0)
            fail_msg("%s gives %s", cases[i][0], marks);
    }
}

static void long_integers_compare_exactly_except_with_reals(void **state)
{
    assert_int_equal(truth("= _value 89000000001234567802", "89000000001234567802"), 't');
    assert_int_equal(truth("= _value 89000000001234567802", "89000000001234567801"), 'f');
    assert_int_equal(truth("> _value -89000000001234567802", "-89000000001234567801"), 't');
    assert_int_equal(
        truth("in _value 1|89000000001234567801|89000000001234567803", "89000000001234567802"),
        'f');
    assert_int_equal(truth("in _value 1|89000000001234567802.0|1e30", "89000000001234567802"), 't');
    assert_int_equal(truth("= _value 100000000000000000000000", "1e23"), 't');
}

static void a_qualifier_is_dropped_where_the_record_has_no_such_member(void **state)
{
    static const char *const cases[][2] = {
        {"{\"a\":1}", "1,\"ann\",1"},
        {"{\"a\":1,\"b\":{\"a\":2,\"_key\":3}}", "2,3,null"},
        {"{\"a\":1,\"b\":null}", "null,null,null"},
        {"plain", "null,\"ann\",null"},
    };
    struct program plain, p;

    rig_program("item b.a; item b._key; item b._value.a", &plain);
    assert_true(program_read_question(plain.bytes, (struct slice){0}, UINT32_MAX, &p));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct buf row = {0};

        assert_int_equal(program_project(&p, &key, slice_str(cases[i][0]), &row), 0);
        assert_string_equal(rig_row(buf_slice(&row)), cases[i][1]);
        buf_deinit(&row);
    }
    rig_program("item b.a; item c.a; item b; item b[0]; item _key", &plain);
    for (uint32_t bit = 2; bit <= 16; bit *= 2)
        assert_false(program_read_question(plain.bytes, (struct slice){0}, 1 | bit, &p));
}

static void only_some_programs_need_values(void **state)
{
    static const char *const programs[] = {"count*", "item _key; > _sort \"a\"", "",
                                           "stored", "count*; null a",           "max _value"};
    struct program p;

    for (size_t i = 0; i < ARRAY_LEN(programs); i++) {
        rig_program(programs[i], &p);
        assert_int_equal(program_needs_values(&p), i >= 2);
    }
}

static void a_row_has_the_items_and_is_bounded(void **state)
{
    uint8_t *large = calloc(1, LIMIT_VALUE_BYTES / 2);
    struct buf row = {0};
    struct program p;

    rig_program("item _sort; item a[0]; item b; item a; stored", &p);
    assert_int_equal(program_project(&p, &key, slice_str("{\"a\": [ 1.50 ]}"), &row), 0);
    assert_string_equal(rig_row(buf_slice(&row)),
                        "\"2024\",1.5,null,[1.50],\"{\\\"a\\\": [ 1.50 ]}\"");
    row.len = 1;
    rig_program("item _value; stored", &p);
    assert_int_equal(program_project(&p, &key, slice_of(large, LIMIT_VALUE_BYTES / 2), &row),
                     -ERR_VALUE_TOO_LARGE);
    assert_int_equal(row.len, 1);
    buf_deinit(&row);
    free(large);
}

/* ---- terms and ranges ---------------------------------------------------------------------- */

static void only_what_and_joins_is_a_term(void **state)
{
    char terms[32] = "";
    const struct program_instruction *term;
    struct program p;

    rig_program("= a 1; = a 2; = a 3; or; and; = a 4; not; = b 5; = a 6; and; and; and;"
                "= a 7; = a 8; and; not; and",
                &p);
    for (size_t at = 0; (term = program_next_term(&p, rig_path("a"), &at));)
        test_note(terms, sizeof(terms), "%d", (int)program_constant(&p, term, 0).integer);
    assert_string_equal(terms, "16");
}

static bool is_within(struct slice value, const struct index_bound *low,
                      const struct index_bound *high)
{
    struct index_bound entry;

    entry.len = (uint8_t)index_value_of(value, rig_path("[0]"), entry.bytes);
    return slice_compare(index_bound_slice(low), index_bound_slice(&entry)) <= 0 &&
           slice_compare(index_bound_slice(&entry), index_bound_slice(high)) <= 0;
}

static void a_range_is_as_narrow_as_its_terms(void **state)
{
    static const char *const values[] = {"[true]",  "[1]",      "[2]",    "[3]",
                                         "[\"a\"]", "[\"ab\"]", "[\"b\"]"};
    static const char *const cases[][2] = {
        {"= [0] 2", "..x....="},
        {"> [0] 2", "..xx..."},
        {"<= [0] \"ab\"", "....xx."},
        {"prefix [0] \"a\"", "....xx."},
        {"in [0] 2|null|1", ".xx...."},
        {">= [0] 2; < [0] 2.5; and", "..x...."},
        {"between [0] 3|3", "...x...="},
        {"> [0] 3; < [0] 1; and", "...x...="},
        {"!= [0] 2", ""},
        {"= [1] 2", ""},
    };
    struct index_bound low, high;
    struct program p;
    bool is_equality;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char within[16] = "";

        rig_program(cases[i][0], &p);
        if (program_range(&p, rig_path("[0]"), &low, &high, &is_equality)) {
            for (size_t j = 0; j < ARRAY_LEN(values); j++)
                within[j] = is_within(slice_str(values[j]), &low, &high) ? 'x' : '.';
            within[ARRAY_LEN(values)] = is_equality ? '=' : 0;
        }
        assert_string_equal(within, cases[i][1]);
    }
    rig_program("= _key \"a\"", &p);
    assert_true(program_range(&p, rig_path("_key"), &low, &high, &is_equality) && is_equality);
}

static void generate(struct test_random *r, char *text, size_t size, unsigned depth)
{
    static const char *const ops[] = {"=",  "!=",   "<",   "<=", ">",   ">=",  "prefix", "between",
                                      "in", "null", "not", "or", "and", "and", "and"};
    static const size_t n_constants[] = {1, 1, 1, 1, 1, 1, 1, 2, 3, 0};
    size_t op = test_random_below(r, depth > 0 ? ARRAY_LEN(ops) : ARRAY_LEN(n_constants));

    if (op >= ARRAY_LEN(n_constants)) {
        for (size_t i = 0; i < (strcmp(ops[op], "not") ? 2u : 1u); i++)
            generate(r, text, size, depth - 1);
        test_note(text, size, "%s;", ops[op]);
        return;
    }
    test_note(text, size, "%s [%d]", ops[op], test_random_below(r, 4) == 0);
    for (size_t i = 0; i < n_constants[op]; i++)
        test_note(text, size, "%c%s", i ? '|' : ' ', rig_scalar(r));
    test_note(text, size, ";");
}

static void a_range_never_excludes_a_match(void **state)
{
    struct test_random r = {5};
    size_t n_checked = 0;

    for (size_t i = 0; i < 4000; i++) {
        char text[4096] = "", value[256];
        struct index_bound low, high;
        struct program p;
        bool is_equality;

        generate(&r, text, sizeof(text), 3);
        rig_program(text, &p);
        if (!program_range(&p, rig_path("[0]"), &low, &high, &is_equality))
            continue;
        for (size_t j = 0; j < 50; j++) {
            const char *first = rig_scalar(&r);

            snprintf(value, sizeof(value), "[%s,%s]", first, rig_scalar(&r));
            if (!program_matches(&p, &key, slice_str(value), NULL))
                continue;
            if (!is_within(slice_str(value), &low, &high))
                fail_msg("%s excludes %s", text, value);
            n_checked++;
        }
    }
    assert_true(n_checked > 5000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tests_are_true_false_or_unknown),
        cmocka_unit_test(and_and_or_are_those_of_sql),
        cmocka_unit_test(a_list_may_have_1024_constants_and_4_kib),
        cmocka_unit_test(the_builder_names_what_is_too_much),
        cmocka_unit_test(malformed_programs_are_refused),
        cmocka_unit_test(the_example_of_the_readme_is_what_the_builder_writes),
        cmocka_unit_test(a_tally_counts_what_was_parsed),
        cmocka_unit_test(a_tally_counts_records_that_are_skipped_for_their_type),
        cmocka_unit_test(long_integers_compare_exactly_except_with_reals),
        cmocka_unit_test(a_qualifier_is_dropped_where_the_record_has_no_such_member),
        cmocka_unit_test(only_some_programs_need_values),
        cmocka_unit_test(a_row_has_the_items_and_is_bounded),
        cmocka_unit_test(only_what_and_joins_is_a_term),
        cmocka_unit_test(a_range_is_as_narrow_as_its_terms),
        cmocka_unit_test(a_range_never_excludes_a_match),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
