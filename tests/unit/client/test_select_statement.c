/* test_select_statement: what the parser makes of a text, and what it says about a wrong one.
 *
 * A program is written as its condition in postfix, then `|`, its items, groups and orders.
 */
#include "client/select/pushdown.h"
#include "client/select/statement.h"
#include "proto/base/err.h"
#include "proto/query/scalar.h"
#include "tests/unit/test.h"

#define TEXT_BYTES 40000u

static struct statement st;
static struct quoit_mistake mistake;
static long left = -1; /* allocations that succeed */

void *__real_malloc(size_t n);
void *__real_realloc(void *p, size_t n);
void *__real_calloc(size_t n, size_t size);
void *__wrap_malloc(size_t n);
void *__wrap_realloc(void *p, size_t n);
void *__wrap_calloc(size_t n, size_t size);

void *__wrap_malloc(size_t n)
{
    return left-- == 0 ? NULL : __real_malloc(n);
}

void *__wrap_realloc(void *p, size_t n)
{
    return left-- == 0 ? NULL : __real_realloc(p, n);
}

void *__wrap_calloc(size_t n, size_t size)
{
    return left-- == 0 ? NULL : __real_calloc(n, size);
}

static int parse(const char *text, const struct quoit_value *parameters, size_t n)
{
    statement_deinit(&st);
    return statement_parse(&st, slice_str(text), parameters, n, &mistake);
}

static void write_condition(const struct program *p, char *out)
{
    static const char *const ops[] = {
        "", "=", "!=", "<", "<=", ">", ">=", "between", "in", "prefix", "null", "and", "or", "not"};
    char path[PATH_TEXT_BYTES];

    for (const struct program_instruction *in = p->instructions;
         in < p->instructions + p->n_instructions; in++) {
        if (in->op < PROGRAM_AND)
            test_note(out, TEXT_BYTES, "%s ", path_print(p->paths[in->path], false, path));
        test_note(out, TEXT_BYTES, "%s ", ops[in->op]);
        for (size_t i = 0; in->op < PROGRAM_AND && i < in->n_constants; i++) {
            struct datum constant = program_constant(p, in, i);
            struct buf json = {0};

            assert_int_equal(datum_print(&constant, &json), 0);
            test_note(out, TEXT_BYTES, "%.*s ", (int)json.len, (const char *)json.data);
            buf_deinit(&json);
        }
    }
}

static const char *written(const struct program *p)
{
    static const char *const kinds[] = {
        "", "", "stored", "count", "count:", "sum:", "avg:", "min:", "max:"};
    static char out[TEXT_BYTES];
    char path[PATH_TEXT_BYTES];

    out[0] = '\0';
    write_condition(p, out);
    test_note(out, TEXT_BYTES, "|");
    for (const struct program_item *item = p->items; item < p->items + p->n_items; item++) {
        bool has_path = item->kind != ITEM_STORED && item->kind != ITEM_COUNT_ALL;

        test_note(out, TEXT_BYTES, " %s%s", kinds[item->kind],
                  has_path ? path_print(p->paths[item->path], false, path) : "");
    }
    for (size_t i = 0; i < p->n_groups; i++)
        test_note(out, TEXT_BYTES, " group:%s", path_print(p->paths[p->groups[i]], false, path));
    for (size_t i = 0; i < p->n_orders; i++)
        test_note(out, TEXT_BYTES, " %c%u", "+-"[p->orders[i].is_descending], p -> orders[i].item);
    return out;
}

static void means(const char *text, const char *program)
{
    if (parse(text, NULL, 0) != 0)
        fail_msg("%s: %s", text, mistake.text);
    assert_string_equal(written(&st.program), program);
}

static void condition_means(const char *condition, const char *postfix)
{
    char text[256], program[256];

    snprintf(text, sizeof(text), "SELECT * FROM b WHERE %s", condition);
    snprintf(program, sizeof(program), "%s |", postfix);
    means(text, program);
}

/* `marked` has the place of the mistake between { and }. */
static void is_refused(const char *marked, const char *words)
{
    static char text[TEXT_BYTES];
    const char *open = strchr(marked, '{'), *close = strchr(marked, '}');
    size_t n = 0;

    for (const char *c = marked; *c; c++) {
        if (c != open && c != close)
            text[n++] = *c;
    }
    text[n] = '\0';
    if (parse(text, NULL, 0) != -ERR_BAD_REQUEST || !strstr(mistake.text, words) ||
        (open && (!mistake.has_place || mistake.offset != (size_t)(open - marked) ||
                  mistake.len != (size_t)(close - open - 1))))
        fail_msg("%.200s: at %zu+%zu: %s", marked, mistake.offset, mistake.len, mistake.text);
}

static void not_binds_closer_than_and_and_that_closer_than_or(void **state)
{
    condition_means("a = 1 OR b = 2 AND NOT c = 3", "a = 1 b = 2 c = 3 not and or");
    condition_means("NOT a = 1 AND b = 2 OR c = 3", "a = 1 not b = 2 and c = 3 or");
    condition_means("NOT ((a = 1 OR b = 2)) AND c = 3", "a = 1 b = 2 or not c = 3 and");
    condition_means("a BETWEEN 1 AND 2 AND NOT NOT b < 3", "a between 1 2 b < 3 not not and");
}

static void each_test_has_its_instruction(void **state)
{
    condition_means("a<>-1 or a!=.5 or a==1e3", "a != -1 a != 0.5 or a = 1000.0 or");
    condition_means("3 < a and 'x' >= b and TRUE = c", "a > 3 b <= \"x\" and c = true and");
    condition_means("a not in ('b', 2, null, 2)", "a in null 2 \"b\" not");
    condition_means("a is not null and b IS NULL", "a null not b null and");
    condition_means("a NOT BETWEEN false AND true", "a between false true not");
    condition_means("a = 'it''s' AND b = ''", "a = \"it's\" b = \"\" and");
    condition_means("a NOT LIKE 'x%%' OR a LIKE 'x'", "a prefix \"x\" not a = \"x\" or");
    condition_means("a LIKE 'x!_!%!!%' ESCAPE '!'", "a prefix \"x_%!\"");
    condition_means("a.b[2].\"c d\" = 18446744073709551615",
                    "a.b[2].\"c d\" = 18446744073709551615");
}

static void no_word_is_reserved(void **state)
{
    means("select from, count, distinct, select as as from b where not = 1 and not order > 2 "
          "order by desc desc, limit limit 1",
          "not = 1 order > 2 not and | from count distinct select desc limit -4 +5");
    means("SELECT .null, \"true\", case, top FROM b WHERE where.in IS NULL",
          "where.in null | null true case top");
}

static void comments_names_and_a_semicolon_are_taken(void **state)
{
    means("/* a */ SELECT a -- b\nFROM 2024-logs.v1 USE INDEX (by-a) ; -- c", "| a");
    assert_string_equal(st.bucket, "2024-logs.v1");
    assert_string_equal(st.index, "by-a");
    means("SELECT*FROM\"order\"use index()LIMIT 0", "|");
    assert_true(!strcmp(st.bucket, "order") && st.names_index && !st.index[0] && st.limit == 0);
}

static void orders_and_groups_find_their_items(void **state)
{
    means("SELECT a AS b, b AS a FROM t ORDER BY a, 1 DESC, .a, c ASC", "| a b c +1 -0 +0 +2");
    means("SELECT a AS x, COUNT(1), sum(b) FROM t GROUP BY x, 1 ORDER BY count(*) DESC, max(c)",
          "| a count sum:b max:c group:a -1 +3");
    assert_int_equal(st.n_columns, 3);
    assert_true(!strcmp(st.names[0], "x") && !strcmp(st.names[1], "COUNT(1)"));
    means("SELECT * FROM t ORDER BY a, 3 LIMIT 5", "| _key _sort stored a _value +3 +4");
    assert_true(st.n_columns == 3 && st.columns[2].is_stored && st.program.limit == 5);
}

static void a_column_of_one_quoted_name_has_no_quotes(void **state)
{
    assert_int_equal(parse("SELECT \"a b\", \"5\"\" disk\", \"a b\".\"c\" FROM t", NULL, 0), 0);
    assert_string_equal(st.names[0], "a b");
    assert_string_equal(st.names[1], "5\" disk");
    assert_string_equal(st.names[2], "\"a b\".\"c\"");
}

static void a_join_divides_the_columns(void **state)
{
    means("SELECT u.name, o.id, .u.x, u.* FROM orders o LEFT OUTER JOIN users AS u "
          "ON user = u._key WHERE o._key > 'a'",
          "_key > \"a\" | id u.x user");
    assert_string_equal(written(&st.joined), "| name _key _sort stored");
    assert_string_equal(st.other, "users");
    assert_string_equal(st.names[5], "u._value");
    assert_true(st.join_item == 2 && st.columns[0].is_joined && st.columns[2].item == 1);
    means("SELECT users.name, count(*) FROM orders LEFT JOIN users ON users._key = orders.user "
          "GROUP BY user",
          "| count user group:user");
}

static void the_name_of_the_bucket_may_qualify_paths(void **state)
{
    static const struct {
        const char *text;
        uint32_t qualified;
    } cases[] = {
        {"SELECT b.c, c, \"b\".d FROM b WHERE b.a = 1", 11},
        {"SELECT b.a, .b.c FROM b", 0},
        {"SELECT b.a, b[0] FROM b", 0},
        {"SELECT b.a FROM b x", 0},
        {"SELECT b.b.a FROM b LEFT JOIN c ON c._key = a", 0},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(parse(cases[i].text, NULL, 0), 0);
        assert_int_equal(st.program.qualified_paths, cases[i].qualified);
    }
    means("SELECT b.* FROM b", "|");
    means("SELECT b.a, c FROM b GROUP BY a, b.c", "| a b.c group:a group:b.c");
}

static void long_integers_give_an_exact_and_a_rounded_program(void **state)
{
    const struct quoit_value big = {
        .kind = QUOIT_VALUE_BIG, .text = "89000000001234567801", .text_len = 20};
    struct program rounded;

    assert_int_equal(parse("SELECT a FROM b WHERE a IN (?, 89000000001234567802)", &big, 1), 0);
    assert_string_equal(written(&st.program), "a in 89000000001234567801 89000000001234567802 | a");
    assert_true(program_read(st.rounded_program, &rounded) && st.n_columns == 1);
    assert_string_equal(written(&rounded), "a in 8.900000000123457e+19 | a");
    condition_means("a = 1e40", "a = 1e+40");
    assert_true(st.rounded_program.len == 0 && !st.has_inexact_integer);
    condition_means("a = 10000000000000000000000000000000000000000", "a = 1e+40");
    assert_true(st.has_inexact_integer);
}

static void parameters_are_constants_and_text_beside_keys(void **state)
{
    const struct quoit_value typed = {
        .kind = QUOIT_VALUE_INTEGER, .integer = 42, .text = "42", .text_len = 2};
    const struct quoit_value all[] = {
        typed, typed, typed, {.kind = QUOIT_VALUE_STRING, .text = "' OR \0", .text_len = 6},
        {0},   typed};
    const char *text =
        "SELECT * FROM b WHERE a = ? AND ? = _key AND a LIKE ? AND b IN (?, ?) LIMIT ?";

    assert_int_equal(parse(text, all, 6), 0);
    assert_string_equal(written(&st.program),
                        "a = 42 _key = \"42\" and a = \"42\" and b in null \"' OR \\u0000\" and |");
    assert_int_equal(st.limit, 42);
    assert_int_equal(parse(text, all, 5), -ERR_BAD_REQUEST);
    assert_string_equal(mistake.text, "this ? is parameter 6, but 5 were given");
    assert_int_equal(parse("SELECT * FROM b", all, 1), -ERR_BAD_REQUEST);
    assert_string_equal(mistake.text, "1 parameter was given, but the query has 0 ?");
    assert_false(mistake.has_place);
    assert_int_equal(
        parse("SELECT * FROM b WHERE a = ?", &(struct quoit_value){.kind = QUOIT_VALUE_JSON}, 1),
        -ERR_BAD_REQUEST);
}

static void a_syntax_error_has_its_place_and_what_may_stand_there(void **state)
{
    static const char *const cases[][2] = {
        {"{}", "expected SELECT, but the query ends here"},
        {"SELECT {FROM} b", "expected `*`, an aggregate or a field, but found `FROM`"},
        {"SELECT a {b} t", "expected AS, `,` or FROM, but found `b`"},
        {"SELECT * FROM t {WHER} a = 1",
         "expected USE INDEX, LEFT JOIN, WHERE, GROUP BY, ORDER BY, LIMIT or the end, but"},
        {"SELECT * FROM t WHERE {}", "expected NOT, `(` or a field, but"},
        {"SELECT * FROM t WHERE a {}", ">=), IS, NOT, BETWEEN, IN or LIKE, but"},
        {"SELECT * FROM t WHERE a = {AND} b", "expected a number, a 'string', TRUE"},
        {"SELECT * FROM t WHERE (a = 1{}", "expected `)`, AND or OR"},
        {"SELECT * FROM t WHERE a = 1{)}", "expected AND, OR, GROUP BY"},
        {"SELECT * FROM t WHERE a = {'x}", "no closing quote"},
        {"SELECT * FROM t WHERE a = {\u2018}x\u2019", "typographic"},
        {"SELECT * FROM t WHERE a = {2f}", "not a number"},
        {"SELECT {\033}", "found the byte 0x1b"},
        {"SELECT tags[{x}] FROM t", "expected an array index"},
        {"SELECT * FROM t {/*} a", "no closing */"},
        {"SELECT * FROM {_t}", "the name of a bucket has 1 to 64"},
        {"SELECT * FROM t ORDER BY {4}", "there is no column 4: the query has 3"},
        {"SELECT * FROM t LIMIT {-1}", "a whole number"},
        {"SELECT * FROM t; {SELECT} 1", "one query at a time"},
        {"SELECT {a}, count(*) FROM t", "name it after GROUP BY"},
        {"SELECT {*} FROM t GROUP BY a", "name fields after GROUP BY"},
        {"SELECT count(*) FROM t GROUP BY {1}", "not aggregates"},
        {"SELECT sum({*}) FROM t", "only count"},
        {"SELECT {a.*} FROM t", "no alias"},
        {"SELECT * FROM t LEFT JOIN {t} ON t._key = a", "both buckets are called t"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        is_refused(cases[i][0], cases[i][1]);
}

static void other_sql_is_refused_at_its_place(void **state)
{
#define JOIN "FROM t LEFT JOIN u ON u._key = a "
    static const char *const cases[][2] = {
        {"SELECT a FROM t GROUP BY a {HAVING} count(*) > 1", "expected"},
        {"SELECT DISTINCT {a} FROM t", "expected"},
        {"SELECT count(distinct {a}) FROM t", "expected"},
        {"SELECT a FROM t x {JOIN} u ON a = b", "expected"},
        {"SELECT a FROM t{,} u", "expected"},
        {"SELECT a " JOIN "{LEFT} JOIN v", "expected"},
        {"SELECT a FROM t LEFT JOIN u ON {u.id = a}", "ON u._key = field"},
        {"SELECT a " JOIN "WHERE {u.b} = 1", "only among the items, not after WHERE"},
        {"SELECT u.b " JOIN "ORDER BY {1}", "not after ORDER BY"},
        {"SELECT {sum(u.b)} " JOIN, "an aggregate of a joined field"},
        {"SELECT a FROM {(}SELECT a FROM t)", "expected"},
        {"SELECT a FROM t WHERE a IN ({SELECT} b FROM u)", "expected"},
        {"SELECT a FROM t WHERE a = {(}SELECT b FROM u)", "expected"},
        {"SELECT a FROM t WHERE (SELECT {b} FROM u) = 1", "expected"},
        {"SELECT a FROM t WHERE NOT {EXISTS} (SELECT 1)", "expected"},
        {"SELECT a {*} 2 FROM t", "expected"},
        {"SELECT a FROM t WHERE a{+1} > 2", "expected"},
        {"SELECT e{-}mail FROM t", "a hyphen goes in double quotes"},
        {"SELECT a FROM t WHERE a > 2024{-01}-10", "a date in single ones"},
        {"SELECT a FROM t WHERE a = {%}s", "a parameter is written ?"},
        {"SELECT {lower}(a) FROM t", "the function lower"},
        {"SELECT a FROM t WHERE {count}(*) > 1", "the function count"},
        {"SELECT CASE {WHEN} a THEN 1 END FROM t", "expected"},
        {"SELECT {1} FROM t", "expected"},
        {"SELECT a FROM t WHERE a LIKE {'%x'}", "the only pattern"},
        {"SELECT a FROM t WHERE a LIKE {'x_%'}", "ESCAPE '!'"},
        {"SELECT a FROM t WHERE a {ILIKE} 'x%'", "expected"},
        {"SELECT a FROM t WHERE a = {\"Ann\"}", "a string goes in single quotes"},
        {"SELECT a FROM t WHERE {1} = 1", "a test needs a field"},
        {"SELECT a FROM t WHERE a IS {TRUE}", "only with NULL"},
        {"SELECT a FROM t WHERE a = {$}1", "a parameter is written ?"},
        {"SELECT a FROM t ORDER BY a {NULLS} LAST", "expected"},
        {"SELECT a FROM t {UNION} SELECT a FROM u", "expected"},
        {"{INSERT} INTO t VALUES (1)", "quoit put"},
        {" {update} t SET a = 1", "execute"},
        {"{DELETE} FROM t", "execute"},
        {"{CREATE} INDEX i ON t (a)", "quoit admin index"},
        {"{CREATE} TABLE t (a)", "quoit admin bucket"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        is_refused(cases[i][0], cases[i][1]);
}

/* The head, n times the part with its number in the place of a #, and the tail. */
static const char *repeated(const char *head, const char *part, unsigned n, const char *tail)
{
    static char text[TEXT_BYTES];
    int before = (int)strcspn(part, "#");

    snprintf(text, sizeof(text), "%s", head);
    for (unsigned i = 0; i < n; i++) {
        test_note(text, sizeof(text), "%.*s", before, part);
        if (part[before])
            test_note(text, sizeof(text), "%u%s", i, part + before + 1);
    }
    test_note(text, sizeof(text), "%s", tail);
    return text;
}

static void each_limit_has_its_sentence(void **state)
{
    static const struct {
        const char *head, *part;
        unsigned most;
        const char *tail, *words;
    } limits[] = {
        {"SELECT a", ", a", 31, " FROM t", "at most 32 columns"},
        {"SELECT a", ", a#", 15, " FROM t", "16"},
        {"SELECT a FROM t WHERE a = 1", " OR a = #", 31, "", "64"},
        {"SELECT a FROM t WHERE a IN (1", ",1", 16383, ")", "at most 16384 values"},
        {"SELECT a FROM t ORDER BY a", ", a#", 7, "", "at most 8 items"},
        {"SELECT a FROM t GROUP BY a", ", a", 15, "", "at most 16 fields"},
    };

    for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
        const char *head = limits[i].head, *part = limits[i].part, *tail = limits[i].tail;

        assert_int_equal(parse(repeated(head, part, limits[i].most, tail), NULL, 0), 0);
        is_refused(repeated(head, part, limits[i].most + 1, tail), limits[i].words);
    }
    is_refused(repeated("SELECT a FROM t WHERE ", "(", 10000, ""), "at most 128 deep");
    is_refused(repeated("SELECT a FROM t WHERE a = '", "x", 4097, "'"), "4 KiB");
}

/* Each takes 10 bytes, and 9 as a double. */
static void long_integers_that_fit_only_as_doubles_are_rounded(void **state)
{
    char text[TEXT_BYTES], *end = stpcpy(text, "SELECT a FROM b WHERE a IN (0");

    for (int i = 200; i < 650; i++)
        end += sprintf(end, ",%d00000000000000001", i);
    stpcpy(end, ")");
    assert_int_equal(parse(text, NULL, 0), 0);
    assert_true(!st.has_inexact_integer && st.program.lists); /* a list need not fit */
    assert_int_equal(st.program.instructions[0].n_constants, 451);
    assert_int_equal(
        parse(repeated("SELECT a FROM b WHERE a = 20000000000000000001 OR a = '", "x", 4084, "'"),
              NULL, 0),
        0);
    assert_true(st.has_inexact_integer && st.rounded_program.len == 0 && st.n_columns == 1);
}

static void offset_keeps_the_top_n(void **state)
{
    means("SELECT a FROM t ORDER BY a LIMIT 3 OFFSET 20", "| a +0");
    assert_true(st.limit == 3 && st.offset == 20 && st.program.limit == 23);
    means("SELECT a FROM t LIMIT 20, 3", "| a");
    assert_true(st.limit == 3 && st.offset == 20 && st.program.limit == PROGRAM_NO_LIMIT);
    is_refused("SELECT a FROM t LIMIT 1 OFFSET {-1}", "OFFSET takes a whole number");
}

static void two_names_are_an_item_and_its_alias_unless_they_are_other_sql(void **state)
{
    static const char *const others[] = {"DISTINCT x", "all x",    "NOT x",
                                         "a, not x",   "x ISNULL", "x notnull",
                                         "x NOT NULL", "x'00'",    "date '2026-01-01'",
                                         "a b.c",      "* a",      "count(*) OVER w"};

    means("SELECT a b, count(*) \"n n\" FROM t GROUP BY b ORDER BY \"n n\"",
          "| a count group:a +1");
    assert_true(!strcmp(st.names[0], "b") && !strcmp(st.names[1], "n n"));
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        is_refused(repeated("SELECT ", others[i], 1, " FROM t"), "");
}

static void functions_are_taken_only_as_groups(void **state)
{
    uint8_t bytes[64];
    struct program p;

    means("SELECT date_trunc('Week', a) w, min(a) FROM t GROUP BY w, substr(a, 1, 128), 1 ORDER BY "
          "substring(a, 1, 128)",
          "| a min:a a group:a group:a +2");
    assert_true(st.program.group_functions[0] == SCALAR_WEEK &&
                st.program.group_functions[1] == SCALAR_PREFIX + 128);
    assert_int_equal(program_group_of(&st.program, &st.program.items[2]), 1);
    assert_int_equal(pushdown_choose(&st.program, NULL, false, 5).output, PUSHDOWN_FIELDS);
    assert_int_equal(pushdown_choose(&st.program, NULL, false, 6).output, PUSHDOWN_RESULT);
    means("SELECT count(*) FROM t GROUP BY date_trunc('year', a)", "| count group:a");
    slice_put(bytes, st.program.bytes)[-10]++; /* its function is now unknown */
    assert_false(program_read(slice_of(bytes, st.program.bytes.len), &p));
    is_refused("SELECT {substr(a, 1, 2)} FROM t", "only to group");
    is_refused("SELECT {a} FROM t GROUP BY substr(a, 1, 2)", "many values");
    is_refused("SELECT {substr(a, 1, 3)} FROM t GROUP BY substr(a, 1, 2)", "many values");
    is_refused("SELECT substr(a, {2, 2}) FROM t GROUP BY 1", "the first");
    is_refused("SELECT substr(a, {1, 129}) FROM t GROUP BY 1", "the first");
    is_refused("SELECT a b FROM t GROUP BY a, substr({b}, 1, 1)", "of a field");
    is_refused("SELECT date_trunc('day', {current_date}) FROM t GROUP BY 1", "of a field");
    is_refused("SELECT date_trunc({'days'}, a) FROM t GROUP BY 1", "quarter or year");
}

/* The program that nodes get for the parsed statement. */
static const char *pushed(const struct program_instruction *keys)
{
    struct pushdown d = pushdown_choose(&st.program, keys, false, LEVEL_QUERIES);
    struct program sent;
    struct slice bytes;

    assert_int_equal(pushdown_write(&d, false, &st.arena, &bytes), 0);
    assert_true(program_read(bytes, &sent));
    return written(&sent);
}

static void nodes_get_a_weaker_test_than_a_long_list(void **state)
{
    static const char *const cases[][3] = {
        {"SELECT sum(b) FROM t WHERE a IN (NULL", ")", "a between 0 1099 | a b"},
        {"SELECT * FROM t WHERE a IN ('x'", ") OR b IN (1, 2)", "a null not b in 1 2 or |"},
        {"SELECT a FROM t WHERE NOT (b = 1 OR a IN (1", "))", "b = 1 a null or not | b a"},
        {"SELECT _value FROM t WHERE NOT a NOT IN (1", ")", "a between 0 1099 not not |"},
    };
    char head[512];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(parse(repeated(cases[i][0], ",#", 1100, cases[i][1]), NULL, 0), 0);
        assert_string_equal(pushed(NULL), cases[i][2]);
    }
    assert_int_equal(
        parse(repeated("SELECT sum(b) FROM t WHERE _key IN (1", ",'#'", 1100, ")"), NULL, 0), 0);
    assert_string_equal(pushed(st.program.instructions), "_key >= \"\" | sum:b");
    /* With 64 instructions, there is no room for IS NOT NULL. */
    snprintf(head, sizeof(head), "%.500s",
             repeated("SELECT b FROM t WHERE NOT", " b = # OR", 31, " a IN ('x'"));
    assert_int_equal(parse(repeated(head, ",#", 1100, ")"), NULL, 0), 0);
    assert_string_equal(pushed(NULL), "| b a");
}

static void a_bare_condition_compiles(void **state)
{
    const struct quoit_value one = {.kind = QUOIT_VALUE_INTEGER, .integer = 1};
    const struct datum data[] = {datum_integer(1099), datum_string(slice_str("1")),
                                 datum_real(0.5)};
    struct slice list = slice_str(repeated("a NOT IN (1", ",#", 1100, ")"));
    struct buf bytes = {0};
    struct program p;

    assert_int_equal(statement_compile_condition(slice_str("a >= ? OR b = 89000000001234567801"),
                                                 &one, 1, &bytes, &mistake),
                     0);
    assert_true(program_read(buf_slice(&bytes), &p));
    assert_string_equal(written(&p), "a >= 1 b = 89000000001234567801 or |");
    assert_int_equal(
        statement_compile_condition(slice_str("a = 1 LIMIT 1"), NULL, 0, &bytes, &mistake),
        -ERR_BAD_REQUEST);
    assert_int_equal(mistake.offset, 6);
    assert_int_equal(statement_compile_condition(list, NULL, 0, &bytes, &mistake),
                     -ERR_BAD_REQUEST);
    buf_deinit(&bytes);
    statement_deinit(&st);
    assert_int_equal(statement_parse_condition(&st, list, NULL, 0, &mistake), 0);
    for (int truth = TRUTH_FALSE; truth <= TRUTH_TRUE; truth++)
        assert_int_equal(program_truth(&st.program, &data[truth], NULL), truth);
}

static void a_lack_of_memory_is_no_mistake_in_the_text(void **state)
{
    const char *text =
        repeated("SELECT *, u.b AS \"c\" " JOIN "WHERE a LIKE 'x%' OR a IN (1", ",#", 1100, ")");
    long n = 0;
    int e;

    do {
        left = n++;
        e = parse(text, NULL, 0);
        assert_true(e == 0 || (e == -ERR_NO_MEMORY && !mistake.has_place));
    } while (e < 0);
    left = -1;
    assert_true(n > 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(not_binds_closer_than_and_and_that_closer_than_or),
        cmocka_unit_test(each_test_has_its_instruction),
        cmocka_unit_test(no_word_is_reserved),
        cmocka_unit_test(comments_names_and_a_semicolon_are_taken),
        cmocka_unit_test(orders_and_groups_find_their_items),
        cmocka_unit_test(a_column_of_one_quoted_name_has_no_quotes),
        cmocka_unit_test(a_join_divides_the_columns),
        cmocka_unit_test(the_name_of_the_bucket_may_qualify_paths),
        cmocka_unit_test(long_integers_give_an_exact_and_a_rounded_program),
        cmocka_unit_test(parameters_are_constants_and_text_beside_keys),
        cmocka_unit_test(a_syntax_error_has_its_place_and_what_may_stand_there),
        cmocka_unit_test(other_sql_is_refused_at_its_place),
        cmocka_unit_test(each_limit_has_its_sentence),
        cmocka_unit_test(long_integers_that_fit_only_as_doubles_are_rounded),
        cmocka_unit_test(offset_keeps_the_top_n),
        cmocka_unit_test(two_names_are_an_item_and_its_alias_unless_they_are_other_sql),
        cmocka_unit_test(functions_are_taken_only_as_groups),
        cmocka_unit_test(nodes_get_a_weaker_test_than_a_long_list),
        cmocka_unit_test(a_bare_condition_compiles),
        cmocka_unit_test(a_lack_of_memory_is_no_mistake_in_the_text),
    };
    int n_failed = cmocka_run_group_tests_name("select_statement", tests, NULL, NULL);

    statement_deinit(&st);
    return n_failed;
}
