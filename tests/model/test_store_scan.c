/* test_store_scan: scans with bounds, in both directions, beside damage. One partition key has
 * records on several pages, between two other keys. Each of its records is damaged in turn, because
 * what a search meets depends on where in its page a key stands, and is then scanned with bounds on
 * both sides of it. Scans of healthy stores are in test_store_twin.
 */
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "tests/model/scrub_rig.h"

#define N_KEYS 3u
#define N_SORTS 24
#define SORT_FIRST 0x40
#define VALUE_BYTES 400u /* nine records in a page */
#define NO_RECORD (-100)

static const struct token_space space = {.seed = 5};

struct world {
    struct rig rig;
    struct store_item items[N_KEYS * N_SORTS];
    uint8_t sorts[N_SORTS], value[VALUE_BYTES];
    const struct store_item *records; /* of the key in the middle */
    int bad;                          /* the damaged one among them */
    int bad_claims;                   /* the number that its sort key has now */
};

/* A scan of the records first .. end - 1. */
struct query {
    int first, end;
    bool reverse;
    size_t cap;
};

struct outcome {
    bool named;  /* an error named the damaged record, and the scan went on after it */
    bool failed; /* an error without a name ended the scan */
};

static int by_key(const void *a, const void *b)
{
    const struct store_item *x = a, *y = b;

    if (x->token != y->token)
        return x->token < y->token ? -1 : 1;
    return slice_compare(x->key.sort, y->key.sort);
}

static struct slice store_key_of(const struct world *w, int i, uint8_t *out)
{
    uint8_t sort = (uint8_t)(SORT_FIRST + i);
    struct key key = w->records->key;

    key.sort = slice_of(&sort, 1);
    return slice_of(out, store_cursor_encode(w->records->token, &key, out));
}

static void set_up(struct world *w, enum rig_engine engine, enum fault_tampering what, int bad)
{
    static const char *const names[N_KEYS] = {"a", "b", "c"};
    struct test_random random = {.s = (uint64_t)bad + 1};
    uint8_t bytes[STORE_CURSOR_BYTES_MAX];

    *w = (struct world){.records = &w->items[N_SORTS], .bad = bad, .bad_claims = bad};
    if (what == TAMPER_KEY_END_UP || what == TAMPER_KEY_END_DOWN)
        w->bad_claims = (what == TAMPER_KEY_END_UP ? 0xff : 0) - SORT_FIRST;
    for (unsigned i = 0; i < ARRAY_LEN(w->items); i++) {
        struct store_op op =
            rig_merge_op(slice_str(names[i / N_SORTS]), 1, slice_of(w->value, VALUE_BYTES));

        w->sorts[i % N_SORTS] = (uint8_t)(SORT_FIRST + i % N_SORTS);
        op.key.sort = slice_of(&w->sorts[i % N_SORTS], 1);
        op.token = token_of(&space, op.key.bucket, op.key.partition);
        w->items[i] = (struct store_item){op.token, op.key, op.state};
    }
    qsort(w->items, ARRAY_LEN(w->items), sizeof(*w->items), by_key);
    rig_open(&w->rig, engine, RIG_MAP_BYTES);
    assert_int_equal(rig_load(&w->rig, w->items, ARRAY_LEN(w->items)), 0);
    if (engine == RIG_MEM) {
        assert_int_equal(store_mem_corrupt(w->rig.s, w->records->token, &w->records[bad].key), 0);
        return;
    }
    rig_stop(&w->rig);
    fault_tamper_one(w->rig.dir, what, store_key_of(w, bad, bytes), &random);
    rig_start(&w->rig);
    w->rig.s->ops->know_tokens(w->rig.s, &space);
}

/* The intact record that the scan must give after record i, or NO_RECORD. */
static int record_after(const struct world *w, const struct query *q, int i)
{
    do
        i += q->reverse ? -1 : 1;
    while (i == w->bad);
    return i >= q->first && i < q->end ? i : NO_RECORD;
}

/* Page after page. Asserts that no intact record is left out before the scan ends or fails. */
static struct outcome scan(struct world *w, const struct query *q, struct store_scan what)
{
    uint8_t bad[STORE_CURSOR_BYTES_MAX];
    struct wire_record items[N_SORTS] = {0};
    struct store_page page = {.items = items, .cap = q->cap};
    int next = record_after(w, q, q->reverse ? q->end : q->first - 1), r;
    struct store *s = w->rig.s;
    struct outcome out = {0};

    what.reverse = q->reverse;
    what.bytes_max = SIZE_MAX;
    do {
        r = s->ops->scan(s, 0, &what, &page);
        what.cursor = slice_of(page.cursor, page.cursor_len);
        for (size_t i = 0; i < page.n; i++, next = record_after(w, q, next))
            assert_int_equal(items[i].key.sort.data[0] - SORT_FIRST, next);
        s->ops->read_end(s, 0);
        assert_true(r == 0 ? page.n > 0 || !page.more : r == -ERR_CORRUPT);
        out.failed = r < 0 && page.cursor_len == 0;
        if (r < 0 && !out.failed) {
            assert_false(out.named);
            assert_true(slice_equal(what.cursor, store_key_of(w, w->bad_claims, bad)));
            out.named = true;
        }
    } while (!out.failed && (r < 0 || page.more));
    assert_true(out.failed || next == NO_RECORD);
    return out;
}

static struct outcome scan_between(struct world *w, const struct query *q)
{
    uint8_t low[STORE_CURSOR_BYTES_MAX], high[STORE_CURSOR_BYTES_MAX];

    return scan(w, q,
                (struct store_scan){.range = scrub_all,
                                    .low = store_key_of(w, q->first, low),
                                    .high = store_key_of(w, q->end, high)});
}

static struct outcome scan_token(struct world *w, bool reverse, size_t cap)
{
    return scan(w, &(struct query){0, N_SORTS, reverse, cap},
                (struct store_scan){.range = {w->records->token, w->records->token}});
}

/* Judges the outcome of a scan with bounds. */
typedef void judge_fn(const struct query *q, int bad, struct outcome out);

static void scan_around_each(enum rig_engine engine, enum fault_tampering what, judge_fn *judge)
{
    static const int offsets[] = {-N_SORTS, -4, -2, -1, 0, 1, 2, 3, 5, N_SORTS};
    const unsigned n = ARRAY_LEN(offsets);
    struct world w;

    for (int bad = 0; bad < N_SORTS; bad++) {
        set_up(&w, engine, what, bad);
        for (unsigned i = 0; i < 4 * n * n; i++) {
            struct query q = {bad + offsets[i / 4 % n], bad + offsets[i / 4 / n], i & 1,
                              i & 2 ? 1 : N_SORTS};

            q.first = q.first < 0 ? 0 : q.first;
            q.end = q.end > N_SORTS ? N_SORTS : q.end;
            judge(&q, bad, scan_between(&w, &q));
        }
        for (unsigned i = 0; i < 4; i++)
            scan_token(&w, i & 1, i & 2 ? 1 : N_SORTS);
        rig_close(&w.rig);
    }
}

static bool has(const struct query *q, int i)
{
    return i >= q->first && i < q->end;
}

static void is_named_inside(const struct query *q, int bad, struct outcome out)
{
    assert_int_equal(out.named, has(q, bad));
    assert_false(out.failed);
}

static void fails_inside(const struct query *q, int bad, struct outcome out)
{
    assert_false(out.named);
    assert_int_equal(out.failed, has(q, bad));
}

static void is_passed(const struct query *q, int bad, struct outcome out)
{
    assert_false(out.named || out.failed);
}

/* At the edge of the bounds, nobody can tell on which side the true key was. */
static void fails_between_records(const struct query *q, int bad, struct outcome out)
{
    assert_false(out.named);
    if (has(q, bad - 1) && has(q, bad + 1))
        assert_true(out.failed);
    if (!has(q, bad - 1) && !has(q, bad) && !has(q, bad + 1))
        assert_false(out.failed);
}

static void a_damaged_record_is_named_only_inside_the_bounds(void **state)
{
    scan_around_each(RIG_MEM, TAMPER_RECORD, is_named_inside);
    scan_around_each(RIG_LOG, TAMPER_RECORD, is_named_inside);
}

static void a_record_without_its_pages_fails_only_inside_the_bounds(void **state)
{
    scan_around_each(RIG_LOG, TAMPER_PLACE, fails_inside);
}

static void a_stray_hides_no_record_from_a_scan(void **state)
{
    scan_around_each(RIG_LOG, TAMPER_KEY_AWAY, is_passed);
    scan_around_each(RIG_LOG, TAMPER_KEY_LENGTH, is_passed);
}

static void a_sort_key_out_of_order_fails_the_scans_that_cross_it(void **state)
{
    scan_around_each(RIG_LOG, TAMPER_KEY_END_UP, fails_between_records);
    scan_around_each(RIG_LOG, TAMPER_KEY_END_DOWN, fails_between_records);
}

/* The zone's summary counts the stray until the apply thread has removed it. */
static void a_stray_that_a_reverse_scan_meets_is_removed(void **state)
{
    time_t until = time(NULL) + RIG_WAIT_S;
    struct store_info info;
    struct world w;

    set_up(&w, RIG_LOG, TAMPER_KEY_AWAY, N_SORTS / 2);
    assert_false(scan_token(&w, true, N_SORTS).failed);
    do {
        assert_int_equal(w.rig.s->ops->vnode_info(w.rig.s, 0, scrub_all, &info), 0);
        w.rig.s->ops->read_end(w.rig.s, 0);
    } while (info.n_records == ARRAY_LEN(w.items) && time(NULL) < until && usleep(10000) == 0);
    assert_int_equal(info.n_records, ARRAY_LEN(w.items) - 1);
    rig_close(&w.rig);
}

static void a_bound_longer_than_any_key_is_refused(void **state)
{
    static const uint8_t bytes[STORE_CURSOR_BYTES_MAX + 1];
    struct wire_record item;
    struct store_page page = {.items = &item, .cap = 1};
    struct rig rig;

    for (enum rig_engine engine = 0; engine < RIG_ENGINES; engine++) {
        rig_open(&rig, engine, RIG_MAP_BYTES);
        for (unsigned i = 0; i < 3; i++) {
            struct store_scan what = {.range = scrub_all};
            struct slice *bounds[] = {&what.cursor, &what.low, &what.high};

            *bounds[i] = slice_of(bytes, STORE_CURSOR_BYTES_MAX);
            assert_int_equal(rig.s->ops->scan(rig.s, 0, &what, &page), 0);
            bounds[i]->len++;
            assert_int_equal(rig.s->ops->scan(rig.s, 0, &what, &page), -ERR_BAD_REQUEST);
        }
        rig.s->ops->read_end(rig.s, 0);
        rig_close(&rig);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_damaged_record_is_named_only_inside_the_bounds),
        cmocka_unit_test(a_record_without_its_pages_fails_only_inside_the_bounds),
        cmocka_unit_test(a_stray_hides_no_record_from_a_scan),
        cmocka_unit_test(a_sort_key_out_of_order_fails_the_scans_that_cross_it),
        cmocka_unit_test(a_stray_that_a_reverse_scan_meets_is_removed),
        cmocka_unit_test(a_bound_longer_than_any_key_is_refused),
    };

    /* Nothing here is about syncs. */
    rig_prefer_memory();
    rig_segment_bytes = SCRUB_SEGMENT_BYTES;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
