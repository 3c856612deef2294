/* test_select_plan: what a plan reads, which index it takes, and that it leaves out no match. */
#include "client/select/select_plan.h"
#include "tests/unit/test.h"

#define TEXT_BYTES 8192u
#define HIDDEN 9u

static struct statement st;
static struct select_plan plan;
static struct bucket bucket;

static int make(const char *rest, bool is_served)
{
    struct quoit_mistake mistake;
    char text[TEXT_BYTES + 32];

    select_plan_deinit(&plan);
    statement_deinit(&st);
    snprintf(text, sizeof(text), "SELECT count(*) FROM b %s", rest);
    if (statement_parse(&st, slice_str(text), NULL, 0, &mistake) < 0)
        fail_msg("%s: %s", text, mistake.text);
    return select_plan_make(
        &plan, &st, &bucket,
        (struct select_plan_setting){.level = LEVEL_QUERIES, .is_denied = !is_served});
}

static void note(char *out, const char *name, const void *bytes, size_t len)
{
    if (len > 0)
        test_note(out, TEXT_BYTES, " %s %.*s%s", name, (int)len, (const char *)bytes,
                  ((const char *)bytes)[len - 1] ? "" : "\\0");
}

static void reads(enum scheme scheme, const char *rest, const char *expected)
{
    const struct quoit_query *q = &plan.query;
    char out[TEXT_BYTES] = "";

    bucket = (struct bucket){.id = bucket_id(scheme, 2)};
    assert_int_equal(make(rest, true), 0);
    for (uint32_t i = 0; i < plan.match.n_points; i++)
        note(out, "key", plan.match.points[i].data, plan.match.points[i].len);
    note(out, "prefix", q->prefix, q->prefix_len);
    note(out, "start", q->start, q->start_len);
    note(out, "end", q->end, q->end_len);
    note(out, "from", q->from, q->from_len);
    note(out, "to", q->to, q->to_len);
    assert_string_equal(plan.is_empty ? "none" : out[0] ? out + 1 : "all", expected);
}

static void terms_of_keys_prune(void **state)
{
    reads(SCHEME_SHARED, "WHERE a = 1 AND _key IN ('b', 5, 'a', '', 'b')", "key a key b");
    reads(SCHEME_HASH, "WHERE _key IN ('a', 'b') AND _key = 'b' AND _sort LIKE 's%'",
          "key b from s to t");
    reads(SCHEME_LIST, "WHERE _key LIKE 'eu%' AND _key LIKE 'eu:%'", "prefix eu:");
    reads(SCHEME_RANGE, "WHERE _key > 'a' AND _key BETWEEN 'c' AND 'x' AND _key < 'z'",
          "start c end x\\0");
    reads(SCHEME_LIST, "WHERE _key > 'a' AND _sort < 'm'", "to m");
    /* These have key ranges, but no bounds: those are part of a page token's hash. */
    reads(SCHEME_RANGE, "WHERE _key = 'a' OR _key = 'b'", "all");
    reads(SCHEME_RANGE, "WHERE NOT _key < 'a' AND _key != 'b'", "all");
    reads(SCHEME_SHARED, "WHERE _key = 5", "none");
    reads(SCHEME_SHARED, "WHERE _sort > 'b' AND _sort < 'a'", "none");
    reads(SCHEME_SHARED, "LIMIT 0", "none");
}

static void allows(const char *where, const char *expected)
{
    char out[TEXT_BYTES] = "";

    bucket = (struct bucket){.id = bucket_id(SCHEME_LIST, 2)};
    assert_int_equal(make(where, true), 0);
    for (size_t i = 0; i < plan.match.n_ranges; i++) {
        struct order_span range = plan.match.ranges[i];

        test_note(out, TEXT_BYTES, "[");
        note(out, "from", range.low.data, range.low.len);
        note(out, "to", range.high.data, range.high.len);
        test_note(out, TEXT_BYTES, " ]");
    }
    assert_string_equal(out, expected);
}

static void key_ranges_follow_and_or_and_not(void **state)
{
    allows("WHERE _key LIKE 'x:%' OR _key LIKE 'a:%'", "[ from a: to a; ][ from x: to x; ]");
    allows("WHERE _key BETWEEN 'a' AND 'c' OR _key > 'b' AND _key < 'e'", "[ from a to e ]");
    allows("WHERE (_key < 'b' AND n = 1) OR (_key >= 'x' AND n IS NULL)", "[ to b ][ from x ]");
    allows("WHERE NOT (_key < 'b' OR n = 1) AND _key NOT LIKE 'c%'", "[ from b to c ][ from d ]");
    allows("WHERE _key IN ('a', 'c') OR _key = 'c'", "[ from a to a\\0 ][ from c to c\\0 ]");
    allows("WHERE _key NOT IN ('a', 'c')", "[ ]");
    allows("WHERE _key < 'b' OR n IS NOT NULL", "[ ]");
    allows("WHERE _key < 'b' OR _sort = 'x'", "[ ]");
    allows("WHERE _key LIKE 'a%' AND _key LIKE 'b%'", "");
}

static void define_indexes(void)
{
    static const char *const names[] = {"age", "city", "mail"};
    static struct bucket_index indexes[ARRAY_LEN(names)];
    static struct path paths[ARRAY_LEN(names)];
    size_t at;

    for (uint32_t i = 0; i < ARRAY_LEN(names); i++) {
        assert_null(path_parse(slice_str(names[i]), &paths[i], &at));
        indexes[i] = (struct bucket_index){.id = i + 1,
                                           .entries = i == 2 ? HIDDEN : 0,
                                           .name = slice_str(names[i]),
                                           .path = path_slice(&paths[i])};
    }
    bucket = (struct bucket){.id = 2, .indexes = indexes, .n_indexes = ARRAY_LEN(names)};
}

static void uses(const char *rest, uint32_t id, const char *why)
{
    assert_int_equal(make(rest, true), 0);
    assert_int_equal(plan.match.question.index, id);
    assert_int_equal(plan.match.question.entries, 0);
    assert_true(why ? strstr(plan.why, why) && !plan.index[0] : !plan.why[0] && plan.index[0]);
}

static void an_equality_goes_before_a_range_and_a_name_before_both(void **state)
{
    define_indexes();
    uses("WHERE age > 3 AND city = 'x'", 2, NULL);
    uses("WHERE city LIKE 'x%' AND age > 3 AND mail = 'm'", 1, NULL);
    uses("USE INDEX (age) WHERE age > 3 AND city = 'x'", 1, NULL);
    uses("USE INDEX () WHERE age = 3", 0, "USE INDEX ()");
    uses("WHERE age = 3 OR a = 1", 0, "on age, outside of OR and NOT");
    uses("WHERE a = 1", 0, "no field that has an index");
    uses("WHERE age = 3 AND _key = 'k'", 0, "names the keys");
    uses("WHERE mail = 'm'", 0, "only with USE INDEX (mail)");
}

static void only_an_index_on_the_member_serves_a_path_with_the_name_of_the_bucket(void **state)
{
    struct bucket_index nested = {
        .id = 7, .name = slice_str("nested"), .path = slice_of("\0\1\1b\1\3age", 9)};

    define_indexes();
    uses("WHERE b.age = 3", 0, "needs age without the bucket's name");
    assert_int_equal(plan.match.question.qualified, 1);
    bucket = (struct bucket){.id = 2, .indexes = &nested, .n_indexes = 1};
    uses("WHERE b.age = 3", 7, NULL);
    assert_int_equal(plan.match.question.qualified, 0);
}

static void a_global_index_looks_up_each_value_once(void **state)
{
    define_indexes();
    assert_int_equal(
        make("USE INDEX (mail) WHERE mail IN (1, 1.0, NULL, '1') AND _key > 'a'", true), 0);
    assert_true(plan.match.question.entries == HIDDEN && plan.match.n_points == 2);
    assert_true(plan.may_repeat && plan.pushdown.output == PUSHDOWN_RECORDS);
    assert_int_equal(make("USE INDEX (mail) WHERE mail = 'm'", true), 0);
    assert_true(!plan.may_repeat && slice_equal(plan.match.question.program, st.program.bytes));
    assert_true(make("USE INDEX (mail) WHERE mail = NULL", true) == 0 && plan.is_empty);
    assert_int_equal(make("USE INDEX (mail) WHERE mail = 'm'", false), 0);
    assert_true(!plan.match.question.entries && strstr(plan.why, "the whole bucket"));
}

static void a_named_index_must_exist_and_fit(void **state)
{
    define_indexes();
    assert_int_equal(make("USE INDEX (mail) WHERE mail > 'm'", true), -ERR_REFUSED);
    assert_non_null(strstr(plan.why, "the global index mail needs = or IN"));
    assert_int_equal(make("USE INDEX (age) WHERE age != 1", true), -ERR_REFUSED);
    assert_int_equal(make("USE INDEX (other) WHERE age = 1", true), -ERR_REFUSED);
    assert_non_null(strstr(plan.why, "the bucket b has no index other"));
}

/* ---- generated ----------------------------------------------------------------------------- */

/* First parts sort otherwise than keys around ':'. A last `*` is filled up to a long string. */
static const char *const words[] = {
    "",   "a",    "a0",   "a0:b",     "a:",  "a:b",  "a:~03of16", "a;",
    "ab", "ab:c", "\xff", "\xff\xff", "a:*", "a:**", "a:***"};

static struct slice word(size_t i, char room[LIMIT_KEY_BYTES + 2])
{
    static const size_t lengths[] = {0, LIMIT_KEY_BYTES - 1, LIMIT_KEY_BYTES, LIMIT_KEY_BYTES + 1};
    size_t head = strcspn(words[i], "*"), len = lengths[strlen(words[i]) - head];

    memset(room, 'z', LIMIT_KEY_BYTES + 2);
    memcpy(room, words[i], head);
    return slice_of(room, len ? len : head);
}

static void add_constant(struct test_random *r, char *text, const char *end)
{
    char room[LIMIT_KEY_BYTES + 2];
    struct slice s = word(test_random_below(r, ARRAY_LEN(words)), room);

    if (!end[0] && test_random_below(r, 16) == 0)
        test_note(text, TEXT_BYTES, test_random_below(r, 2) ? "7" : "NULL");
    else
        test_note(text, TEXT_BYTES, "'%.*s%s'", (int)s.len, (const char *)s.data, end);
}

static void add_test(struct test_random *r, char *text)
{
    static const char *const ops[] = {"=", "!=", "<", "<=", ">", ">=", "LIKE", "BETWEEN", "IN ("};
    size_t op = test_random_below(r, ARRAY_LEN(ops));

    test_note(text, TEXT_BYTES, "%s%s %s ", test_random_below(r, 6) ? "" : "NOT ",
              test_random_below(r, 3) ? "_key" : "_sort", ops[op]);
    add_constant(r, text, op == 6 ? "%" : "");
    if (op < 7)
        return;
    test_note(text, TEXT_BYTES, op == 7 ? " AND " : ", ");
    add_constant(r, text, "");
    test_note(text, TEXT_BYTES, op == 7 ? " " : ")");
}

/* Whether the walk of the plan's query reaches the record. Its requests must be sound. */
static bool is_read(const struct query *query, const struct key *key)
{
    struct range range = query->range;
    uint8_t room[ORDER_KEY_BYTES];
    bool is_named = false, is_asked = !bucket_is_own(key->bucket);

    for (uint32_t i = 0; i < plan.match.n_points; i++) {
        range.key = plan.match.points[i];
        assert_int_equal(scan_range_check(&range), 0);
        is_named |= scan_range_has(&range, key);
    }
    if (query->is_empty || plan.match.n_points > 0)
        return !query->is_empty && is_named;
    for (size_t i = 0; i < query->spans.n; i++)
        is_asked |= order_span_has(query->spans.list[i].span,
                                   order_key(key->bucket, key->partition, 0, room));
    return is_asked && scan_range_has(&range, key) && order_span_has(query->keys, key->partition);
}

/* Returns the number of records that the plan spares. */
static size_t check_all_records(const char *text)
{
    char key_room[LIMIT_KEY_BYTES + 2], sort_room[LIMIT_KEY_BYTES + 2];
    struct query query = {.is_empty = true};
    size_t n_spared = 0;
    const char *why;

    if (!plan.is_empty && query_init_match(&query, &plan.query, bucket.id, &plan.match, &why) < 0)
        fail_msg("%s: %s", text, why);
    for (size_t i = 0; i < ARRAY_LEN(words) * ARRAY_LEN(words); i++) {
        struct key key = {.bucket = bucket.id,
                          .partition = word(i / ARRAY_LEN(words), key_room),
                          .sort = word(i % ARRAY_LEN(words), sort_room)};

        if (key_check(&key) < 0 || (bucket_is_own(bucket.id) && order_key_fault(&key)) ||
            (!plan.is_empty && is_read(&query, &key)))
            continue;
        n_spared++;
        if (program_matches(&st.program, &key, (struct slice){0}, NULL))
            fail_msg("scheme %d, %s: loses record %zu", bucket_scheme(bucket.id), text, i);
    }
    query_deinit(&query);
    return n_spared;
}

static void pruning_changes_no_answer(void **state)
{
    struct test_random r = {1};
    size_t n_pruned = 0, n = test_is_quick() ? 1000 : 6000;

    for (size_t i = 0; i < n; i++) {
        char text[TEXT_BYTES] = "WHERE ";
        size_t n_open = 0;

        add_test(&r, text);
        for (size_t k = test_random_below(&r, 4); k > 0; k--) {
            test_note(text, TEXT_BYTES, test_random_below(&r, 3) ? " AND " : " OR ");
            if (test_random_below(&r, 3) == 0) {
                test_note(text, TEXT_BYTES, test_random_below(&r, 2) ? "(" : "NOT (");
                n_open++;
            }
            add_test(&r, text);
        }
        test_note(text, TEXT_BYTES, "%.*s", (int)n_open, ")))");
        bucket = (struct bucket){.id = bucket_id((enum scheme)(i % 4), 2)};
        assert_int_equal(make(text, true), 0);
        n_pruned += check_all_records(text) > 0 && !plan.is_empty;
    }
    assert_true(n_pruned > n / 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(terms_of_keys_prune),
        cmocka_unit_test(key_ranges_follow_and_or_and_not),
        cmocka_unit_test(an_equality_goes_before_a_range_and_a_name_before_both),
        cmocka_unit_test(only_an_index_on_the_member_serves_a_path_with_the_name_of_the_bucket),
        cmocka_unit_test(a_global_index_looks_up_each_value_once),
        cmocka_unit_test(a_named_index_must_exist_and_fit),
        cmocka_unit_test(pruning_changes_no_answer),
    };
    int n_failed = cmocka_run_group_tests_name("select_plan", tests, NULL, NULL);

    select_plan_deinit(&plan);
    statement_deinit(&st);
    return n_failed;
}
