/* test_sql_binder: the rows, tables and mistakes of statements. binder_rig.c has the records. */
#include "proto/base/err.h"
#include "tests/unit/client/binder_rig.h"
#include "tests/unit/test.h"

static struct binder_rig rig;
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

static void binds(const char *text, enum binder_pushdown pushdown)
{
    rig.options.pushdown = pushdown;
    if (binder_rig_bind(&rig, slice_str(text)) < 0)
        fail_msg("%.200s: %s", text, rig.mistake.text);
}

/* With each kind of pushdown. `rows` may have single quotes for double ones. */
static void gives(const char *text, const char *rows)
{
    char wanted[1024];

    snprintf(wanted, sizeof(wanted), "%s", rows);
    for (char *quote; (quote = strchr(wanted, '\''));)
        *quote = '"';
    for (int pushdown = BINDER_PUSH_ALL; pushdown <= BINDER_PUSH_NOTHING; pushdown++) {
        const char *got;

        binds(text, (enum binder_pushdown)pushdown);
        got = binder_rig_prepare(&rig);
        got = got ? got : binder_rig_rows(&rig);
        if (strcmp(got, wanted) != 0)
            fail_msg("%.200s\n%s\ngives %s", text, rig.bound.sql, got);
    }
}

static void is_as_native(const char *text)
{
    struct statement s;

    assert_int_equal(statement_parse(&s, slice_str(text), NULL, 0, &rig.mistake), 0);
    gives(text, binder_rig_native_rows(&rig, &s));
    statement_deinit(&s);
}

/* Of the last table. */
static void reads(const char *text, const char *select)
{
    const struct bound_table *t;

    binds(text, BINDER_PUSH_ALL);
    t = &rig.bound.tables[rig.bound.n_tables - 1];
    assert_string_equal(binder_rig_select(&rig, t), select);
    binds(text, BINDER_PUSH_FILTERS);
    assert_true(!t->is_grouped && !t->where[0] == !strstr(select, "WHERE"));
    binds(text, BINDER_PUSH_NOTHING);
    assert_true(!t->is_grouped && !t->where[0] && !strstr(t->from, "INDEX"));
}

/* `marked` has the place of the mistake between { and }. */
static void is_refused(const char *marked, const char *words)
{
    int offset = (int)strcspn(marked, "{"), len = (int)strcspn(marked, "}") - offset - 1;
    const struct quoit_mistake *m = &rig.mistake;
    char text[256];

    snprintf(text, sizeof(text), "%.*s%.*s%s", offset, marked, len, marked + offset + 1,
             marked + offset + len + 2);
    if (binder_rig_bind(&rig, slice_str(text)) != -ERR_BAD_REQUEST || !strstr(m->text, words) ||
        m->offset != (size_t)offset || m->len != (size_t)len)
        fail_msg("%s: at %zu+%zu: %s", marked, m->offset, m->len, m->text);
}

static void expressions_keep_the_precedence_of_sqlite(void **state)
{
    gives("SELECT 1+2*3, (1+2)*3, 7-2-1, 2 - -1, 1<<2|1, ~0, -0x10, 'a'||1, NOT 1=2",
          "7 9 4 3 5 -1 -16 'a1' 1;");
    gives("SELECT 2 IS NOT DISTINCT FROM NOT 0, 2 BETWEEN 1 AND 3 AND 0, 1 IN (), NULL ISNULL, 'a' "
          "= 'A' COLLATE nocase",
          "0 0 0 1 1;");
    gives("SELECT CASE age WHEN 30 THEN 'y' ELSE 'n' END, CAST(age AS double precision) FROM u",
          "'y' 30.0;'n' 31.0;'n' 45.0;");
    gives("SELECT name FROM u WHERE name ILIKE '%B' OR 'x' IN tags /* c */ OR name LIKE 'c_'; -- d",
          "'Ann';'Bob';");
    gives("SELECT name FROM u WHERE (name, age) IN (VALUES ('Cy', 45))", "'Cy';");
    gives("SELECT at->>'city', tags->'$', json_array(at, true) FROM u LIMIT 1",
          "'Oslo' ['x',2] [{'city':'Oslo'},true];");
    gives("SELECT sum(total) FILTER (WHERE total > 5) OVER (w ROWS BETWEEN 1 PRECEDING AND CURRENT "
          "ROW EXCLUDE TIES), rank() OVER w FROM o WINDOW w AS (ORDER BY _key, _sort)",
          "null 1;7 2;14 3;7 4;");
}

static void a_field_against_constants_compares_one_type(void **state)
{
    gives("SELECT name FROM u WHERE age > 30", "'Cy';");
    gives("SELECT age > 30, 10 * 3 < age, NOT age IN (30), +age > 30 FROM u",
          "0 0 0 0;null null null 1;1 1 1 1;");
    gives("SELECT n FROM (SELECT name n, age a FROM u) WHERE a > 30", "'Cy';");
    gives("SELECT age a FROM u GROUP BY a HAVING a > 30", "45;");
    gives("SELECT ok = true, ok IS TRUE, (age > 40) = true, false != coalesce(ok, false) FROM u",
          "null 0 0 0;1 1 null 1;0 0 1 0;");
}

static void two_forms_of_a_value_are_equal(void **state)
{
    gives("SELECT ok = (boss < 2), ok IS (boss > 1), CASE boss < 2 WHEN true THEN 'y' WHEN false "
          "THEN 'n' END FROM u",
          "null 1 null;1 0 'y';1 0 'n';");
    gives("SELECT count(*) FROM (SELECT ok, boss < 2 near FROM u) WHERE near = ok AND near IN "
          "(true, false)",
          "2;");
    gives("SELECT count(*) FROM o WHERE date_trunc('day', ts) = '2025-01-01' AND date(ts) = "
          "date_trunc('day', ts)",
          "2;");
    gives("SELECT date_trunc('hour', ts) h FROM o GROUP BY h HAVING h BETWEEN '2025-01' AND "
          "'2025-01-01 10:00'",
          "'2025-01-01T10:00:00';");
}

static void names_find_their_columns(void **state)
{
    gives("SELECT name || Name FROM u WHERE ok", "'BobB';");
    gives("SELECT from + 1, order * 2, case, not, current_date, length(current_date) FROM b WHERE "
          "order > from",
          "2 4 4 3 5 10;");
    gives("SELECT order o, from f FROM b WHERE order > from", "2 1;");
    gives("SELECT o._key, _key FROM u LEFT JOIN o ON o._key = _key GROUP BY _key HAVING _key < '3'",
          "null '1';'2' '2';");
    gives("SELECT count(*) FROM o WHERE ts < current_date", "3;");
    gives("SELECT \"x\".\"at\".city || '' FROM u x LIMIT 1", "'Oslo';");
    gives("SELECT at.city FROM (SELECT * FROM (SELECT * FROM u)) WHERE age = 45", "'Rome';");
    gives("SELECT s.p.city FROM (SELECT DISTINCT at p FROM u) s ORDER BY 1", "null;'Oslo';'Rome';");
    gives("SELECT count(name), count(total) FROM (SELECT * FROM u UNION ALL SELECT * FROM o)",
          "3 4;");
    gives("SELECT name, value FROM u, json_each(tags)", "'Ann' 'x';'Ann' 2;");
    gives("SELECT j.value.k[0] FROM "
          "json_each('[{\"k\":[true]},\"s\",{\"k\":[\"s\"]},{\"k\":[[2]]}]') j",
          "true;null;'s';[2];");
    gives("SELECT total / 5 total, count(*) FROM o GROUP BY total / 5", "0 1;1.0 3;");
    gives("SELECT sum(total) total FROM o GROUP BY _key HAVING total > 7 AND sum(total) < 20",
          "12.0;");
    gives("SELECT u.name FROM o JOIN u ON u._key = o.user ORDER BY name DESC LIMIT 1", "'Cy';");
    gives("SELECT name FROM u UNION SELECT 'Z' EXCEPT SELECT 'Cy' ORDER BY name DESC OFFSET 1",
          "'Bob';'Ann';");
    gives("WITH u AS (SELECT * FROM u WHERE age > 30) SELECT name FROM u", "'Cy';");
    gives("WITH n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 3) SELECT * FROM n",
          "1;2;3;");
}

static void beside_a_key_an_integer_is_its_digits(void **state)
{
    gives("SELECT u.name, sum(o.total) FROM (u LEFT JOIN o ON o.user = u._key) GROUP BY u._key",
          "'Ann' 12.0;'Bob' null;'Cy' 7;");
    gives("SELECT name FROM u WHERE NOT EXISTS (SELECT 1 FROM o WHERE user = u._key)", "'Bob';");
    gives("SELECT name FROM u WHERE _key IN (SELECT user FROM o GROUP BY 1)", "'Ann';'Cy';");
    gives("SELECT user FROM o WHERE user NOT IN (SELECT _key FROM u)", "9;");
    gives("SELECT name, n FROM u JOIN (SELECT user, count(*) n FROM o GROUP BY 1) t ON t.user = "
          "u._key ORDER BY 1",
          "'Ann' 1;'Ann' 1;'Cy' 1;");
    gives("WITH RECURSIVE r AS (SELECT * FROM u WHERE boss IS NULL UNION ALL SELECT u.* FROM u "
          "JOIN r ON u.boss = r._key) SELECT name FROM r",
          "'Ann';'Bob';'Cy';");
}

static void only_the_lookup_join_skips_sort_keys(void **state)
{
    gives("SELECT count(o.total) FROM u LEFT JOIN o ON o._key = u._key", "1;");
    gives("SELECT count(o.total) FROM u LEFT JOIN o ON o._key = u._key AND o._sort >= ''", "3;");
    gives("SELECT count(o.total) FROM u JOIN o ON o._key = u._key", "3;");
}

static void pushdown_changes_no_answer(void **state)
{
    gives("SELECT u.name FROM u LEFT JOIN o ON o.user = u._key WHERE o.total IS NULL", "'Bob';");
    gives("SELECT u.name FROM u LEFT JOIN o ON o.user = u._key WHERE o.total = 5", "'Ann';");
    gives("SELECT count(*), count(o._key) FROM u LEFT JOIN o ON o.user = u._key AND u.age = 30 AND "
          "o.total = 7",
          "3 1;");
    gives(
        "SELECT count(*), count(u.name) FROM u RIGHT JOIN o ON o.user = u._key AND u.age = 30 AND "
        "o.total = 7",
        "4 1;");
    gives("SELECT count(*) FROM u FULL JOIN o ON o.user = u._key AND u.age = 30 AND o.total = 7",
          "6;");
    gives("SELECT o.user FROM u RIGHT JOIN o ON o.user = u._key WHERE NOT u.name IS NOT NULL",
          "9;");
    gives("SELECT count(*) FROM (SELECT age FROM u LIMIT 1) WHERE age = 45", "0;");
    gives("SELECT n FROM (SELECT age, count(*) OVER () n FROM u) WHERE age = 45", "3;");
    gives("WITH w AS (SELECT age FROM u) SELECT count(*) FROM w, w x WHERE w.age = 45", "3;");
    gives("SELECT total / 2 FROM o GROUP BY total", "0;2.5;3;");
    gives("SELECT t / 2 FROM (SELECT DISTINCT total t FROM o) ORDER BY 1", "0;2.5;3;");
    gives("SELECT _key, count(DISTINCT total) FROM o GROUP BY 1", "'1' 2;'2' 1;'4' 1;");
    gives("SELECT total, sum(count(*)) OVER (ORDER BY total) FROM o GROUP BY 1 HAVING min(ts) "
          "NOTNULL",
          "5 1;7 3;");
    gives("SELECT (SELECT count(*) FROM u WHERE u.boss < o.total) FROM o GROUP BY total", "0;2;2;");
}

static void a_native_statement_keeps_its_answer(void **state)
{
    is_as_native("SELECT * FROM b ORDER BY 3 DESC");
    is_as_native("SELECT _key, a FROM b ORDER BY a DESC LIMIT 4 OFFSET 1");
    is_as_native("SELECT a, count(*), sum(c) FROM b GROUP BY a");
    is_as_native("SELECT c, min(a), max(a) FROM b GROUP BY 1 ORDER BY min(a)");
    is_as_native("SELECT b.a FROM b WHERE b._key < 'd'");
    is_as_native("SELECT b.a, b FROM b");
    is_as_native("SELECT substr(b.a, 1, 1), substr(a, 1, 1) FROM b GROUP BY 1, 2");
    is_as_native("SELECT a AS c, c AS a FROM b WHERE a = 2 ORDER BY a");
    is_as_native("select from, distinct, select as as from b where not = 3 and not order > 2 order "
                 "by desc desc, limit limit 1");
    is_as_native("SELECT date_trunc('hour', ts) h, avg(total) FROM o GROUP BY h");
}

static void the_nodes_filter_and_group(void **state)
{
    reads("SELECT upper(name) FROM u WHERE (age > 3 OR ok IS NULL) AND a < b AND name LIKE '%x'",
          "SELECT _key, _sort, name, a, b FROM u WHERE (age > 3 OR ok IS NULL)");
    reads("SELECT 1 FROM 2024-logs.v1 USE INDEX (by-a) WHERE date('2025-01-02', '-1 day') <= _key",
          "SELECT _key, _sort FROM 2024-logs.v1 USE INDEX (by-a) WHERE _key >= '2025-01-01'");
    reads("SELECT 1 FROM u WHERE a < random()", "SELECT _key, _sort, a FROM u");
    reads("WITH w AS (SELECT age a FROM u) SELECT 1 FROM w WHERE a = 1",
          "SELECT _key, _sort, age FROM u WHERE age = 1");
    reads("SELECT 1 FROM u LEFT JOIN o ON o.a = 1 WHERE o.b = 2 AND o.c IS NULL",
          "SELECT _key, _sort, b, c FROM o WHERE b = 2 AND a = 1");
    reads("SELECT date_trunc('hour', ts) h, round(avg(v), 1) FROM o WHERE v > 0 GROUP BY h HAVING "
          "count(*) > 10",
          "SELECT date_trunc('hour', ts), avg(v), count(*) FROM o WHERE v > 0 GROUP BY 1");
    reads("SELECT DISTINCT substr(ts, 1, 7), a FROM o ORDER BY a",
          "SELECT substr(ts, 1, 7), a FROM o GROUP BY 1, 2");
    reads("SELECT a, count(DISTINCT b) FROM o GROUP BY 1", "SELECT a, b FROM o GROUP BY 1, 2");
    reads("SELECT n FROM u JOIN (SELECT a, count(*) n FROM o GROUP BY a) t ON t.a = u._key",
          "SELECT a, count(*) FROM o GROUP BY 1");
}

static void a_mistake_has_its_place_and_advice(void **state)
{
    is_refused("SELECT a, {FROM} t", "an expression");
    is_refused("SELECT * FROM t {WHER} a = 1", "WHERE, GROUP BY");
    is_refused("SELECT a FROM t {HAVING} a", "needs GROUP BY");
    is_refused("SELECT a FROM t WHERE a >{>} 3", "shifts bits");
    is_refused("SELECT a FROM t WHERE d > 2025{-01}-01", "a date in single ones");
    is_refused("SELECT a FROM t WHERE tenant = {\"germany\"}", "single quotes");
    is_refused("SELECT a FROM t WHERE d > now() - {interval} '30 days'", "date('now', '-30 days')");
    is_refused("SELECT a FROM t WHERE d > {current_date - 30}", "a time is a string");
    is_refused("SELECT {now()}", "strftime('%Y-%m-%dT%H:%M:%S', 'now')");
    is_refused("SELECT a{:}:int FROM t", "CAST");
    is_refused("SELECT CAST(a AS {date}) FROM t", "date(x)");
    is_refused("SELECT {extract}(year FROM a) FROM t", "strftime");
    is_refused("SELECT DISTINCT {ON} (a) b FROM t", "row_number");
    is_refused("SELECT a FROM t WHERE a = {$}1", "a parameter is written ?");
    is_refused("SELECT a FROM t WHERE a = {?}", "parameter 1");
    is_refused("SELECT a FROM t WHERE a {REGEXP} 'x'", "GLOB");
    is_refused("SELECT a FROM t WHERE a = {nope(1)}", "no such function");
    is_refused("SELECT {quoit_test}(9, 1)", "no function");
    is_refused("SELECT 1 FROM t JOIN u {USING} (a)", "write ON");
    is_refused("SELECT 1 FROM t, {t}", "both buckets");
    is_refused("SELECT {a}, count(*) FROM t", "many values");
    is_refused("SELECT 1 FROM t WHERE {count(*)} > 1", "an aggregate may");
    is_refused("SELECT a FROM t ORDER BY {'a'}", "a constant");
    is_refused("SELECT a FROM t LIMIT {-1}", "whole number");
    is_refused("SELECT {A} FROM (SELECT a FROM t)", "no column A");
    is_refused("SELECT {a} FROM (SELECT 1 a), (SELECT 2 a)", "ambiguous");
    is_refused("SELECT {a} FROM t x JOIN u ON u._key = x.b", "write x.a or u.a");
    is_refused("SELECT {_key} FROM t, (SELECT * FROM u) s", "write t._key or s._key");
    is_refused("SELECT upper({a}) FROM t LEFT JOIN u ON u._key = t.b", "qualify");
    is_refused("SELECT {id} FROM t, json_each(tags)", "ambiguous");
    is_refused("SELECT {l.sku} FROM t o, json_each(o.lines) l", "write l.value.sku");
    is_refused("WITH a AS (SELECT 1) {INSERT} INTO t SELECT 1", "quoit put");
    is_refused("SELECT {[}odd name] FROM t", "not in brackets");
    is_refused("SELECT a FROM {[}t]", "not in brackets");
    is_refused("SELECT {`}odd name` FROM t", "not in backticks");
    is_refused("SELECT {a} FROM (SELECT * FROM t, u)", "several columns");
    is_refused("WITH v AS (SELECT 1 FROM {w}), w AS (SELECT 1) SELECT 1", "defined later");
    is_refused("WITH w AS (SELECT 1) SELECT 1 FROM t WHERE a IN {w}", "IN (SELECT");
    is_refused("WITH {w}(a, b) AS (SELECT 1) SELECT 1", "2 columns");
    is_refused("SELECT 1 UNION {SELECT} 1, 2", "2 columns");
    is_refused("SELECT 1; {SELECT} 2", "one query");
}

static void results_and_errors_refer_to_the_text(void **state)
{
    static const char *const names[] = {"nope( u.a )", "b c",    "n",     "_key",
                                        "_sort",       "_value", "o._key"};

    binds("SELECT nope( u.a ), \"b c\", u.d < o.d n, * FROM u, o, (SELECT 1 \"b c\")",
          BINDER_PUSH_ALL);
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        assert_string_equal(rig.bound.names[i], names[i]);
    assert_non_null(binder_rig_prepare(&rig));
    bound_locate(&rig.bound, (size_t)sqlite.error_offset(rig.db), &rig.mistake);
    assert_true(rig.mistake.has_place && rig.mistake.offset == 7 && rig.mistake.len == 11);
}

static void parameters_keep_their_values(void **state)
{
    static const struct quoit_value parameters[] = {
        {.kind = QUOIT_VALUE_DOUBLE, .number = -0.1},
        {.kind = QUOIT_VALUE_STRING, .text = "a\0b", .text_len = 3},
        {.kind = QUOIT_VALUE_INTEGER, .integer = 2, .text = "2", .text_len = 1},
        {.kind = QUOIT_VALUE_STRING, .text = "Bob\0' OR", .text_len = 8},
        {.kind = QUOIT_VALUE_STRING, .text = "' OR '", .text_len = 6}};

    rig.options.parameters = parameters;
    rig.options.n_parameters = ARRAY_LEN(parameters);
    gives("SELECT -?, ?, name FROM u WHERE _key = ? AND name < ? AND length(name || ?) = 9",
          "0.1 'a\\u0000b' 'Bob';");
    rig.options.n_parameters = 0;
}

/* Each `#` of `part` becomes its number. */
static const char *repeated(const char *head, const char *part, size_t n, const char *tail)
{
    static char text[2 * BINDER_TEXT_BYTES_MAX];
    char *end = stpcpy(text, head);

    for (size_t i = 0; i < n; i++) {
        for (const char *c = part; *c; c++) {
            if (*c == '#')
                end += sprintf(end, "%zu", i);
            else
                *end++ = *c;
        }
    }
    memcpy(end, tail, strlen(tail) + 1);
    return text;
}

static void long_conditions_bind(void **state)
{
    gives(repeated("SELECT upper(name) FROM u WHERE name IN (",
                   "'123e4567-e89b-12d3-a456-42661417#', ", 10000, "'Cy')"),
          "'CY';");
    gives(repeated("SELECT name FROM u WHERE ", "age != # AND ", 40, "1"), "'Cy';");
    gives(repeated("SELECT name FROM u WHERE ", "age = -# OR ", 300, "age = 45"), "'Cy';");
}

static void is_too_large(const char *text, const char *words)
{
    if (binder_rig_bind(&rig, slice_str(text)) != -ERR_BAD_REQUEST ||
        !strstr(rig.mistake.text, words))
        fail_msg("%.60s: %s", text, rig.mistake.text);
}

static void each_limit_is_a_mistake(void **state)
{
    is_too_large(repeated("SELECT ", "(", 5000, "1"), "nested");
    is_too_large(repeated("SELECT ", "1+", 5000, "1"), "nested");
    is_too_large(repeated("", "SELECT 1 FROM (", 5000, ""), "nested");
    is_too_large(repeated("SELECT ", "1, ", 500, "1"), "500 columns");
    is_too_large(repeated("SELECT 1 FROM u WHERE ", "a# OR ", 500, "1"), "500 fields");
    is_too_large(repeated("SELECT 1 FROM ", "u u#, ", 16, "u"), "16 times");
    is_too_large(repeated("SELECT 1", " ", BINDER_TEXT_BYTES_MAX, ""), "1 MiB");
}

static void a_lack_of_memory_is_no_mistake_in_the_text(void **state)
{
    const char *text =
        "SELECT abs(n), a > 1 FROM (SELECT a, count(*) n FROM u WHERE b = 1 GROUP BY a)";
    const struct binder_options options = {0};
    struct bound_statement bound;

    for (long n = 0, e = -1; e < 0; n++) {
        left = n;
        e = binder_bind(&bound, slice_str(text), &options, &rig.mistake);
        assert_int_equal(e, left < 0 ? -ERR_NO_MEMORY : 0);
        left = -1;
        bound_deinit(&bound);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(expressions_keep_the_precedence_of_sqlite),
        cmocka_unit_test(a_field_against_constants_compares_one_type),
        cmocka_unit_test(two_forms_of_a_value_are_equal),
        cmocka_unit_test(names_find_their_columns),
        cmocka_unit_test(beside_a_key_an_integer_is_its_digits),
        cmocka_unit_test(only_the_lookup_join_skips_sort_keys),
        cmocka_unit_test(pushdown_changes_no_answer),
        cmocka_unit_test(a_native_statement_keeps_its_answer),
        cmocka_unit_test(the_nodes_filter_and_group),
        cmocka_unit_test(a_mistake_has_its_place_and_advice),
        cmocka_unit_test(results_and_errors_refer_to_the_text),
        cmocka_unit_test(parameters_keep_their_values),
        cmocka_unit_test(long_conditions_bind),
        cmocka_unit_test(each_limit_is_a_mistake),
        cmocka_unit_test(a_lack_of_memory_is_no_mistake_in_the_text),
    };
    int n_failed = cmocka_run_group_tests_name("sql_binder", tests, NULL, NULL);

    binder_rig_deinit(&rig);
    return n_failed;
}
