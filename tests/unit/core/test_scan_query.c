/* test_scan_query: match pages of one partition, asked by hand of three nodes.
 *
 * The records are the sort keys of one partition key, and the condition is `n > 4`. An answer is
 * written as "a c", the sort keys; then "..." if it has a cursor. Node 0 coordinates, and node 2 is
 * down, so nodes 0 and 1 are the slots that are read.
 */
#include "proto/query/partial_result.h"
#include "proto/query/program_build.h"
#include "proto/query/row_codec.h"
#include "server/core/seam/turns.h"
#include "tests/unit/core/cluster.h"
#include "tests/unit/core/own_ring.h"

#include <stdlib.h>

#define KEY "k"
#define HIGH "{\"n\": 5}"
#define LOW "{\"n\": 4}"

struct scene {
    struct cluster *c;
    uint32_t bucket;
    struct buf program, folded;
    struct wire_question question;
    struct wire_request request;
    struct wire_tally tally;
    struct store_bound cursor;
    size_t n_crossed; /* records in the replies of slots on other nodes */
    char text[8192];
};

static void on_reply(struct cluster *c, const struct wire_response *res)
{
    struct scene *s = c->ctx;
    const struct wire_scan_result *page = &res->u.scan;

    if (res->error.code)
        test_note(s->text, sizeof s->text, "%s", err_name(res->error.code));
    if (res->error.code || res->type != RESULT_SCAN)
        return;
    for (size_t i = 0; i < page->n_records; i++)
        test_note(s->text, sizeof s->text, "%s%.*s", i ? " " : "",
                  (int)page->records[i].key.sort.len, (const char *)page->records[i].key.sort.data);
    test_note(s->text, sizeof s->text, "%s", page->cursor.len > 0 ? "..." : "");
    store_bound_set(&s->cursor, page->cursor);
    s->tally = *page->tally;
    s->folded.len = 0;
    assert_int_equal(buf_append(&s->folded, page->folded.data, page->folded.len), 0);
}

static enum cluster_fate fate(struct cluster *c, uint32_t from, uint32_t to,
                              const struct wire_peer *msg)
{
    struct scene *s = c->ctx;

    if (msg->type == PEER_SCAN_REPLY)
        s->n_crossed += msg->u.scan_reply.n_records;
    return CLUSTER_CARRY;
}

/* With n_items items of this kind, all of the path n. */
static void set_program(struct scene *s, enum program_item_kind kind, size_t n_items)
{
    struct datum four = {.type = DATUM_INTEGER, .integer = 4};
    struct program_builder b;
    struct path n;
    size_t at;

    assert_null(path_parse(slice_str("n"), &n, &at));
    program_build_init(&b);
    program_build_test(&b, PROGRAM_GT, path_slice(&n), &four, 1);
    for (size_t i = 0; i < n_items; i++)
        program_build_item(&b, kind, path_slice(&n));
    s->program.len = 0;
    assert_int_equal(program_build_finish(&b, &s->program), 0);
    s->question.program = buf_slice(&s->program);
}

static const char *match(struct scene *s)
{
    struct wire_request r = s->request;

    s->text[0] = 0;
    s->n_crossed = 0;
    cluster_request(s->c, 0, &r);
    cluster_await_answer(s->c);
    return s->text;
}

static const char *next_page(struct scene *s)
{
    struct store_bound cursor = s->cursor;

    s->request.u.scan.cursor = store_bound_slice(&cursor);
    match(s);
    s->request.u.scan.cursor = (struct slice){0};
    return s->text;
}

/* The one aggregate of the last page. */
static int64_t folded_number(const struct scene *s)
{
    struct program program;
    struct partial_result *fold;
    struct datum d;
    size_t n_rows;

    assert_true(program_read(s->question.program, &program));
    fold = partial_result_new(&program, 1, SIZE_MAX);
    assert_int_equal(partial_result_merge(fold, buf_slice(&s->folded)), 0);
    assert_int_equal(partial_result_finish(fold, &n_rows), 0);
    assert_true(row_unpack(partial_result_row(fold, 0), 1, &d));
    partial_result_free(fold);
    return d.integer;
}

static struct key key_of(const struct scene *s, const char *sort)
{
    return (struct key){s->bucket, slice_str(KEY), slice_str(sort)};
}

static void put_for(struct scene *s, const char *sort, const char *value, uint64_t ttl_ms)
{
    struct wire_request r = {
        .op = OP_PUT, .key = key_of(s, sort), .value = slice_str(value), .u.life.ttl_ms = ttl_ms};

    cluster_request(s->c, 0, &r);
    cluster_await_answer(s->c);
    assert_int_equal(s->c->answer.error, 0);
}

static void put(struct scene *s, const char *sort, const char *value)
{
    put_for(s, sort, value, 0);
}

/* On one node only. value NULL: a delete. */
static void plant(struct scene *s, uint32_t node, const char *sort, uint64_t age_ms,
                  const char *value)
{
    cluster_write_record(s->c, node, key_of(s, sort), age_ms, slice_str(value ? value : ""),
                         !value);
}

static int start(void **state, enum bucket_kind kind, bool is_own)
{
    struct scene *s = calloc(1, sizeof *s);

    assert_non_null(s);
    s->c = cluster_new(&(struct cluster_options){.never_compares = true});
    s->c->ctx = s;
    s->c->fate = fate;
    s->c->on_reply = on_reply;
    s->bucket = own_ring_create(&s->c->ring, (struct own_bucket){.name = "own", .kind = kind});
    if (!is_own)
        s->bucket = cluster_order_bucket(s->c, BUCKET_CREATE, "shared", 0);
    cluster_start(s->c);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        cluster_confirm_clock(s->c, node, CLOCK_BY_MOST);
    cluster_pass(s->c, 3000); /* nobody waits for first links any more */
    cluster_tell_links(s->c, 2, false);
    s->request = (struct wire_request){
        .op = OP_SCAN,
        .key.bucket = s->bucket,
        .u.scan = {.is_range = true, .range.key = slice_str(KEY), .question = &s->question}};
    set_program(s, ITEM_PATH, 0);
    *state = s;
    return 0;
}

static int shared(void **state)
{
    return start(state, BUCKET_LWW, false);
}

static int own(void **state)
{
    return start(state, BUCKET_LWW, true);
}

static int strong(void **state)
{
    return start(state, BUCKET_STRONG, true);
}

static int teardown(void **state)
{
    struct scene *s = *state;

    cluster_free(s->c);
    buf_deinit(&s->program);
    buf_deinit(&s->folded);
    free(s);
    return 0;
}

static void slots_that_agree_send_no_record(void **state)
{
    struct scene *s = *state;

    put(s, "a", HIGH);
    put(s, "b", LOW);
    put(s, "c", "{\"n\": 70}");
    put(s, "d", "{\"n\": \"9\"}");
    put(s, "e", "{}");
    put(s, "f", "plain");
    assert_string_equal(match(s), "a c");
    assert_int_equal(s->n_crossed, 0);
    assert_int_equal(s->tally.n_read, 6);
    assert_int_equal(s->tally.n_not_json, 1);
    assert_int_equal(s->tally.lacking[0], 1);
    assert_int_equal(s->tally.texts[0], 1);
    set_program(s, ITEM_SUM, 1);
    assert_string_equal(match(s), "");
    assert_int_equal(folded_number(s), 75);
    set_program(s, ITEM_COUNT_ALL, 1);
    assert_string_equal(match(s), "");
    assert_int_equal(folded_number(s), 2);
}

static void a_get_decides_where_slots_differ(void **state)
{
    struct scene *s = *state;

    for (uint32_t node = 0; node < 2; node++) {
        plant(s, node, node ? "stale1" : "stale0", 2000, HIGH);
        plant(s, !node, node ? "stale1" : "stale0", 1000, LOW);
        plant(s, node, node ? "gone1" : "gone0", 2000, HIGH);
        plant(s, !node, node ? "gone1" : "gone0", 1000, NULL);
        plant(s, node, node ? "new1" : "new0", 2000, LOW);
        plant(s, !node, node ? "new1" : "new0", 1000, HIGH);
    }
    assert_string_equal(match(s), "new0 new1");
    assert_string_equal(match(s), "new0 new1");
    assert_int_equal(s->n_crossed, 0); /* the gets have written back */
}

static void the_newer_of_two_matches_counts(void **state)
{
    struct scene *s = *state;

    plant(s, 0, "a", 2000, HIGH);
    plant(s, 1, "a", 1000, "{\"n\": 8}");
    set_program(s, ITEM_SUM, 1);
    match(s);
    assert_int_equal(folded_number(s), 8);
}

static void expired_matches_are_left_out(void **state)
{
    struct scene *s = *state;

    put_for(s, "a", HIGH, 500);
    put(s, "b", HIGH);
    assert_string_equal(match(s), "a b");
    cluster_pass(s->c, 600);
    assert_string_equal(match(s), "b");
}

static void a_limit_counts_matches_and_no_record_is_counted_twice(void **state)
{
    struct scene *s = *state;

    for (char name[] = "a"; name[0] <= 'g'; name[0]++)
        put(s, name, name[0] % 2 ? HIGH : LOW);
    s->request.u.scan.limit = 3;
    assert_string_equal(match(s), "a c e...");
    assert_int_equal(s->tally.n_read, 5);
    assert_int_equal(s->n_crossed, 0);
    assert_string_equal(next_page(s), "g");
    assert_int_equal(s->tally.n_read, 2);
    s->request.u.scan.range.reverse = true;
    assert_string_equal(match(s), "g e c...");
    assert_int_equal(s->n_crossed, 0);
    assert_string_equal(next_page(s), "a");
}

static void many_differences_take_several_pages(void **state)
{
    struct scene *s = *state;
    int64_t n = 0, n_pages = 1;
    char name[16];

    for (int i = 0; i < 100; i++) {
        snprintf(name, sizeof name, "%03d", i);
        plant(s, (uint32_t)i % 2, name, 1000, HIGH);
    }
    set_program(s, ITEM_COUNT_ALL, 1);
    for (match(s); s->cursor.len > 0; next_page(s), n_pages++)
        n += folded_number(s);
    assert_int_equal(n + folded_number(s), 100);
    assert_int_equal(n_pages, 4);
}

static void rows_that_outgrow_the_page_end_it(void **state)
{
    struct scene *s = *state;
    struct datum null = {0};
    struct program_builder b;
    struct path whole;
    char *value = calloc(1, 20001);
    size_t at;

    assert_non_null(value);
    memset(value, '1', 20000);
    value[0] = value[19999] = '"';
    put(s, "a", value);
    put(s, "b", value);
    free(value);
    assert_null(path_parse(slice_str("_value"), &whole, &at));
    program_build_init(&b);
    program_build_test(&b, PROGRAM_IS_NULL, path_slice(&whole), &null, 0);
    program_build_logic(&b, PROGRAM_NOT);
    for (size_t i = 0; i < PROGRAM_ITEMS_MAX; i++)
        program_build_item(&b, ITEM_PATH, path_slice(&whole));
    s->program.len = 0;
    assert_int_equal(program_build_finish(&b, &s->program), 0);
    s->question.program = buf_slice(&s->program);
    assert_string_equal(match(s), "a...");
    assert_string_equal(next_page(s), "b");
}

static void only_a_short_last_page_uses_no_turn(void **state)
{
    struct scene *s = *state;
    struct worker *w = s->c->workers[0];
    char name[16], value[4096];

    snprintf(value, sizeof value, "%-4000s", LOW);
    put(s, "first", value);
    assert_string_equal(match(s), "");
    assert_false(turns_charge(w, SCHEDULER_TURN_FREE_US - 1));
    assert_string_equal(match(s), "");
    assert_true(turns_charge(w, SCHEDULER_TURN_FREE_US));
    for (int i = 0; i < 100; i++) {
        snprintf(name, sizeof name, "%03d", i);
        put(s, name, value);
    }
    assert_string_equal(match(s), "...");
    assert_true(turns_charge(w, 1));
    turns_end(w, 0);
    assert_int_equal(worker_scheduler(w)->used_us[WORK_QUERY], 2 * SCHEDULER_TURN_FREE_US);
}

static void what_cannot_be_answered_is_refused(void **state)
{
    struct scene *s = *state;

    s->question.entries = s->bucket;
    s->question.sought = slice_str("sixteen of bytes");
    s->request.u.scan.range.key = (struct slice){0};
    assert_string_equal(match(s), "REFUSED");
    s->request.u.scan.range.key = slice_str(KEY);
    s->question = (struct wire_question){.program = slice_str("no program")};
    assert_string_equal(match(s), "BAD_REQUEST");
    set_program(s, ITEM_PATH, 0);
    cluster_tell_links(s->c, 1, false);
    assert_string_equal(match(s), "NO_QUORUM");
    s->request.level = LEVEL_ONE;
    assert_string_equal(match(s), "");
}

#define TEST(name, setup)                                                                          \
    {                                                                                              \
#name " (" #setup ")", name, setup, teardown, NULL                                         \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(slots_that_agree_send_no_record, shared),
        TEST(slots_that_agree_send_no_record, strong),
        TEST(a_get_decides_where_slots_differ, shared),
        TEST(a_get_decides_where_slots_differ, own),
        TEST(the_newer_of_two_matches_counts, shared),
        TEST(expired_matches_are_left_out, own),
        TEST(expired_matches_are_left_out, strong),
        TEST(a_limit_counts_matches_and_no_record_is_counted_twice, shared),
        TEST(a_limit_counts_matches_and_no_record_is_counted_twice, strong),
        TEST(many_differences_take_several_pages, own),
        TEST(rows_that_outgrow_the_page_end_it, shared),
        TEST(only_a_short_last_page_uses_no_turn, shared),
        TEST(what_cannot_be_answered_is_refused, shared),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
