/* test_strong_scan: pages of a strong bucket, whose keys the leader reads where the slots differ.
 *
 * The front is z, which lags, and b's pages are lost, so that the pages are those of a and z.
 * A page is written as "0=one 2=two ...": numbers of keys, values, and dots for a cursor.
 */
#include "proto/level.h"
#include "server/core/request/scan_merge.h"
#include "server/core/upkeep/floor.h"
#include "tests/unit/core/strong_scene.h"

struct pages {
    struct wire_request request;
    char text[2048];
    uint8_t cursor[LIMIT_CURSOR_BYTES];
    struct wire_record last; /* without its bytes */
};

static uint32_t number_of(const struct strong_scene *s, struct slice sort)
{
    uint32_t number = 0;

    while (!slice_equal(strong_key_of(s, number).sort, sort))
        number++;
    return number;
}

static void note_page(struct cluster *c, const struct wire_response *res)
{
    struct strong_scene *s = c->ctx;
    struct pages *p = s->ctx;
    const struct wire_scan_result *page = &res->u.scan;

    if (res->error.code)
        return;
    for (size_t i = 0; i < page->n_records; i++) {
        const struct wire_record *r = &page->records[i];

        test_note(p->text, sizeof(p->text), "%s%u=%.*s", p->text[0] ? " " : "",
                  number_of(s, r->key.sort), (int)r->state.value.len,
                  r->state.value.len ? (const char *)r->state.value.data : "");
        p->last = *r;
    }
    if (page->count)
        test_note(p->text, sizeof(p->text), "count %u", page->count);
    if (page->cursor.len) {
        test_note(p->text, sizeof(p->text), "%s...", p->text[0] ? " " : "");
        memcpy(p->cursor, page->cursor.data, page->cursor.len);
    }
    p->request.u.scan.cursor = slice_of(p->cursor, page->cursor.len);
}

/* Call after the writes. */
static void pages_init(struct strong_scene *s, struct pages *p)
{
    *p = (struct pages){.request = {.op = OP_SCAN, .key.bucket = s->bucket, .deadline_ms = 1000}};
    p->request.u.scan =
        (struct wire_scan_request){.is_range = true, .range.key = strong_key_of(s, 0).partition};
    s->ctx = p;
    s->c->on_reply = note_page;
    strong_lose(s, PEER_SCAN, ANY, s->b);
    strong_count(s);
}

static const char *next_page(struct strong_scene *s)
{
    struct pages *p = s->ctx;

    p->text[0] = 0;
    strong_do(s, s->z, p->request);
    return p->text;
}

static struct version write_without_z(struct strong_scene *s, uint32_t number, const char *value)
{
    strong_lose(s, PEER_PUT, ANY, s->z);
    strong_do(s, s->a, strong_put(s, number, value));
    strong_mend(s);
    return s->c->answer.version;
}

/* Keys 0 to 4: z has 0 and 4; it lacks a change of 1, the deletion of 2, and 3. */
static void write_five(struct strong_scene *s)
{
    for (uint32_t i = 0; i < 5; i++)
        if (i != 3)
            strong_do(s, s->a, strong_put(s, i, "old"));
    write_without_z(s, 1, "new");
    write_without_z(s, 2, NULL);
    write_without_z(s, 3, "added");
}

static void pages_that_agree_need_no_leader(void **state)
{
    struct strong_scene *s = *state;
    struct pages p;

    for (uint32_t i = 0; i < 3; i++)
        strong_do(s, s->a, strong_put(s, i, "one"));
    strong_do(s, s->a, strong_put(s, 1, NULL));
    pages_init(s, &p);
    assert_string_equal(next_page(s), "0=one 2=one");
    assert_string_equal(strong_cost(s), "");
}

static void only_the_keys_that_differ_are_read_through_the_leader(void **state)
{
    struct strong_scene *s = *state;
    struct pages p;

    write_five(s);
    pages_init(s, &p);
    assert_string_equal(next_page(s), "0=old 1=new 3=added 4=old");
    assert_string_equal(strong_cost(s), "lead 3 question 6");
}

static void a_patched_record_has_the_version_and_moment_of_its_write(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request put = strong_put(s, 0, "one");
    struct cluster_answer written;
    struct pages p;

    put.u.life.ttl_ms = 60000;
    strong_lose(s, PEER_PUT, ANY, s->z);
    written = strong_do(s, s->a, put);
    pages_init(s, &p);
    assert_string_equal(next_page(s), "0=one");
    assert_int_equal(version_compare(state_shown_version(&p.last.state), written.version), 0);
    assert_int_equal(p.last.state.expires_ms, written.expires_ms);
}

static void a_write_of_a_minority_is_listed_only_once_it_is_chosen(void **state)
{
    struct strong_scene *s = *state;
    struct pages p;

    strong_do(s, s->a, strong_put(s, 0, "old"));
    strong_strand(s, s->a, strong_put(s, 0, "open"));
    pages_init(s, &p);
    assert_string_equal(next_page(s), "0=old");
    strong_lose(s, PEER_NONE, s->a, s->b);
    assert_string_equal(next_page(s), "0=open");
    assert_string_equal(strong_held(s, 0), "open old open");
}

static void a_reverse_page_is_patched_in_its_order(void **state)
{
    struct strong_scene *s = *state;
    struct pages p;

    write_five(s);
    pages_init(s, &p);
    p.request.u.scan.range.reverse = true;
    p.request.u.scan.limit = 2;
    assert_string_equal(next_page(s), "4=old 3=added ...");
    assert_string_equal(next_page(s), "1=new ...");
    assert_string_equal(next_page(s), "0=old");
}

static void a_count_and_a_list_of_keys_are_patched_too(void **state)
{
    struct strong_scene *s = *state;
    struct pages p;

    write_five(s);
    pages_init(s, &p);
    p.request.u.scan.gives = GIVES_COUNT;
    assert_string_equal(next_page(s), "count 4");
    p.request.u.scan.gives = GIVES_KEYS;
    assert_string_equal(next_page(s), "0= 1= 3= 4=");
}

static void a_scan_of_the_partition_is_patched_too(void **state)
{
    struct strong_scene *s = *state;
    struct pages p;

    write_five(s);
    pages_init(s, &p);
    p.request.u.scan = (struct wire_scan_request){.n_partitions = s->c->options.n_partitions};
    assert_string_equal(next_page(s), "0=old 1=new 3=added 4=old");
}

static void a_page_ends_at_its_last_place_and_the_next_goes_on_there(void **state)
{
    struct strong_scene *s = *state;
    struct pages p;

    for (uint32_t i = 0; i < SCAN_PLACES_MAX + 2; i++)
        write_without_z(s, i, "v");
    pages_init(s, &p);
    assert_non_null(strstr(next_page(s), " 30=v 31=v ..."));
    assert_int_equal(s->c->answer.n_records, SCAN_PLACES_MAX);
    assert_string_equal(next_page(s), "32=v 33=v");
}

static void a_page_of_deletions_is_empty_and_has_a_cursor(void **state)
{
    struct strong_scene *s = *state;
    struct pages p;

    for (uint32_t i = 0; i <= SCAN_PLACES_MAX; i++)
        strong_do(s, s->a, strong_put(s, i, "v"));
    for (uint32_t i = 0; i < SCAN_PLACES_MAX; i++)
        write_without_z(s, i, NULL);
    pages_init(s, &p);
    assert_string_equal(next_page(s), "...");
    assert_string_equal(next_page(s), "32=v");
}

/* The pages have small values; the leader finds the large ones that were written since. */
static void a_page_ends_where_the_patched_values_outgrow_it(void **state)
{
    struct strong_scene *s = *state;
    static char value[700];
    struct pages p;

    memset(value, 'v', sizeof(value) - 1);
    for (uint32_t i = 0; i < 3; i++)
        write_without_z(s, i, "v");
    pages_init(s, &p);
    p.request.u.scan.page_bytes = 1000;
    strong_hold(s, PEER_LEAD, ANY, ANY);
    cluster_request_beside(s->c, s->z, 0, &p.request);
    cluster_pass(s->c, 100);
    assert_int_equal(s->c->n_held, 3);
    s->c->on_reply = NULL;
    for (uint32_t i = 0; i < 3; i++)
        write_without_z(s, i, value);
    s->c->on_reply = note_page;
    cluster_release(s->c);
    assert_int_equal(s->c->beside[0].n_records, 2);
    assert_memory_equal(next_page(s), "2=vv", 4);
}

static void an_expired_value_is_deleted_before_it_is_left_out(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request put = strong_put(s, 0, "brief");
    struct pages p;

    put.u.life.ttl_ms = 100;
    strong_do(s, s->a, put);
    strong_do(s, s->a, strong_put(s, 1, "stays"));
    cluster_pass(s->c, 100);
    pages_init(s, &p);
    assert_string_equal(next_page(s), "1=stays");
    assert_string_equal(strong_held(s, 0), "x x x");
}

static void a_page_ends_before_a_key_that_cannot_be_read_and_the_next_fails(void **state)
{
    struct strong_scene *s = *state;
    struct pages p;

    write_five(s);
    pages_init(s, &p);
    strong_lose(s, PEER_GET, ANY, ANY);
    assert_string_equal(next_page(s), "0=old ...");
    assert_int_equal(strong_ask(s, s->z, p.request).error, ERR_DEADLINE);
    s->n_faults--;
    assert_string_equal(next_page(s), "1=new 3=added 4=old");
}

static void answers_after_the_scans_deadline_are_dropped(void **state)
{
    struct strong_scene *s = *state;
    struct worker_stats stats;
    struct pages p;

    write_five(s);
    pages_init(s, &p);
    strong_hold(s, PEER_LEAD_REPLY, ANY, ANY);
    assert_int_equal(strong_ask(s, s->z, p.request).error, ERR_DEADLINE);
    s->n_faults--;
    cluster_release(s->c);
    worker_stats(s->c->workers[s->z], &stats);
    assert_true(stats.n_ops == 0 && stats.inflight_bytes == 0);
}

static void a_scan_at_one_asks_no_leader(void **state)
{
    struct strong_scene *s = *state;
    struct pages p;

    write_five(s);
    pages_init(s, &p);
    p.request.level = LEVEL_ONE;
    assert_string_equal(next_page(s), "0=old 1=old 2=old 4=old");
    assert_string_equal(strong_cost(s), "");
}

/* ---- range deletes ------------------------------------------------------------------------- */

static void note_now(struct cluster *c, const struct wire_response *res)
{
    const struct strong_scene *s = c->ctx;

    *(uint64_t *)s->ctx = res->now;
}

/* The stamp that a range delete takes from its probe. */
static uint64_t probe(struct strong_scene *s)
{
    struct wire_request r = {.op = OP_SCAN, .key.bucket = s->bucket, .deadline_ms = 1000};
    uint64_t now = 0;

    r.u.scan = (struct wire_scan_request){.is_range = true,
                                          .range.key = strong_key_of(s, 0).partition,
                                          .every_replica = true,
                                          .page_bytes = 1,
                                          .gives = GIVES_COUNT};
    s->ctx = &now;
    s->c->on_reply = note_now;
    strong_do(s, s->z, r);
    s->c->on_reply = NULL;
    s->ctx = NULL;
    return now - 1;
}

/* Key 0 is written ahead of the clocks, and key 1 after the probe. */
static void assert_stamp_separates(struct strong_scene *s, struct wire_request put)
{
    struct version before = strong_do(s, s->a, put).version;
    uint64_t stamp;

    assert_true(version_wall_ms(before.hlc) > s->c->wall_ms);
    stamp = probe(s);
    assert_true(version_wall_ms(stamp) <= s->c->wall_ms); /* for all other partitions */
    strong_do(s, s->a, strong_put(s, 1, "after"));
    for (uint32_t number = 0; number < 2; number++) {
        struct wire_request delete = strong_put(s, number, NULL);

        delete.u.stamp = stamp;
        strong_do(s, s->z, delete);
    }
    assert_string_equal(strong_read(s, s->z, 0), "-");
    assert_string_equal(strong_read(s, s->z, 1), "after");
}

static void raise_level(struct strong_scene *s)
{
    cluster_set_level(s->c, LEVEL_SCAN_HIGH);
    cluster_publish_all(s->c);
}

static void a_range_delete_covers_a_write_whose_mark_was_ahead(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request put = strong_put(s, 0, "before");

    raise_level(s);
    put.attempt = (struct wire_attempt){.id = 1, .mark = strong_now(s) + version_hlc_from_ms(30)};
    assert_stamp_separates(s, put);
}

static void a_range_delete_covers_a_write_after_a_restart(void **state)
{
    struct strong_scene *s = *state;

    raise_level(s);
    strong_do(s, s->a, strong_put(s, 0, "old"));
    cluster_restart(s->c, s->a);
    cluster_confirm_clock(s->c, s->a, CLOCK_BY_MOST);
    assert_stamp_separates(s, strong_put(s, 0, "before"));
}

static void a_probe_does_not_wait_for_the_stamp_of_a_wrong_clock(void **state)
{
    struct strong_scene *s = *state;
    uint64_t begun_ms = s->c->now_ms;

    raise_level(s);
    floor_of(s->c->workers[s->a], 0)->promised.high = strong_now(s) + version_hlc_from_ms(60000);
    probe(s);
    assert_int_equal(s->c->now_ms, begun_ms);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STRONG_TEST(pages_that_agree_need_no_leader),
        STRONG_TEST(only_the_keys_that_differ_are_read_through_the_leader),
        STRONG_TEST(a_patched_record_has_the_version_and_moment_of_its_write),
        STRONG_TEST(a_write_of_a_minority_is_listed_only_once_it_is_chosen),
        STRONG_TEST(a_reverse_page_is_patched_in_its_order),
        STRONG_TEST(a_count_and_a_list_of_keys_are_patched_too),
        STRONG_TEST(a_scan_of_the_partition_is_patched_too),
        STRONG_TEST(a_page_ends_at_its_last_place_and_the_next_goes_on_there),
        STRONG_TEST(a_page_of_deletions_is_empty_and_has_a_cursor),
        STRONG_TEST(a_page_ends_where_the_patched_values_outgrow_it),
        STRONG_TEST(an_expired_value_is_deleted_before_it_is_left_out),
        STRONG_TEST(a_page_ends_before_a_key_that_cannot_be_read_and_the_next_fails),
        STRONG_TEST(answers_after_the_scans_deadline_are_dropped),
        STRONG_TEST(a_scan_at_one_asks_no_leader),
        STRONG_TEST(a_range_delete_covers_a_write_whose_mark_was_ahead),
        STRONG_TEST(a_range_delete_covers_a_write_after_a_restart),
        STRONG_TEST(a_probe_does_not_wait_for_the_stamp_of_a_wrong_clock),
    };

    return cmocka_run_group_tests_name("strong_scan", tests, NULL, NULL);
}
