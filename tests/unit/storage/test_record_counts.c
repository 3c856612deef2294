/* test_record_counts: counts by bucket, against an array; a list that overflows; joins of
 * ranges. */
#include "storage/record_counts.h"
#include "tests/unit/test.h"

#define N_BUCKETS 12u

struct counts {
    struct store_info info;
    struct store_buckets buckets;
};

/* A record of 1 byte of key, and 4 of value unless it is deleted. */
static void count(struct counts *c, bool adds, uint32_t bucket, bool deleted)
{
    struct key key = {.bucket = bucket, .partition = slice_str("k")};
    struct state s = {
        .kind = STATE_LWW, .deleted = deleted, .value = slice_str(deleted ? "" : "four")};

    (adds ? record_counts_add : record_counts_remove)(&c->info, &c->buckets, &key, &s);
}

static void the_list_has_the_other_buckets_that_have_records(void **state)
{
    uint64_t n[N_BUCKETS + 1][2] = {0}; /* by bucket: values, tombstones */
    struct test_random r = {.s = 1};
    static struct counts c;

    for (int step = 0; step < 3000; step++) {
        uint32_t bucket = 1 + (uint32_t)test_random_below(&r, N_BUCKETS), at = 0;
        bool deleted = test_random_below(&r, 2);
        bool adds = n[bucket][deleted] == 0 || test_random_below(&r, 3) == 0;

        count(&c, adds, bucket, deleted);
        n[bucket][deleted] = adds ? n[bucket][deleted] + 1 : n[bucket][deleted] - 1;
        for (uint32_t id = BUCKET_DEFAULT + 1; id <= N_BUCKETS; id++) {
            const struct store_bucket *b = &c.buckets.list[at];
            const uint32_t range[] = {id, id};
            uint64_t n_records = n[id][0] + n[id][1];

            assert_int_equal(record_counts_has_any(&c.buckets, (struct bucket_ids){range, 1}),
                             n_records > 0);
            if (n_records == 0)
                continue;
            assert_int_equal(b->id, id);
            assert_int_equal(b->n_records, n_records);
            assert_int_equal(b->n_tombstones, n[id][1]);
            assert_int_equal(b->n_bytes, n_records + 4 * n[id][0]);
            at++;
        }
        assert_int_equal(c.buckets.n, at);
    }
}

static void a_list_that_overflowed_may_have_any_bucket(void **state)
{
    const uint32_t late = 5000, range[] = {late, late};
    const struct bucket_ids ids = {range, 1};
    static struct counts c, joined;

    for (uint32_t i = 0; i < STORE_BUCKETS_MAX; i++)
        count(&c, true, 2 + i, false);
    assert_false(c.buckets.is_partial || record_counts_has_any(&c.buckets, ids));
    count(&c, true, late, false);
    assert_int_equal(c.info.n_records, STORE_BUCKETS_MAX + 1);
    assert_int_equal(c.buckets.n, STORE_BUCKETS_MAX);
    assert_true(record_counts_has_any(&c.buckets, ids));
    assert_false(record_counts_has_any(&c.buckets, (struct bucket_ids){0}));
    /* It gets a place later. Removing the record that was not counted must not wrap a count. */
    count(&c, false, 2, false);
    count(&c, true, late, true);
    count(&c, true, late, true);
    count(&c, false, late, false);
    assert_int_equal(c.buckets.list[STORE_BUCKETS_MAX - 1].n_bytes, 0);
    count(&c, false, late, true);
    assert_true(record_counts_has_any(&c.buckets, ids));
    record_counts_join_buckets(&joined.buckets, &c.buckets);
    assert_true(joined.buckets.is_partial);
}

static void joined_lists_add_up_in_order(void **state)
{
    static struct counts a, b;

    count(&a, true, 3, false);
    count(&b, true, 3, true);
    count(&b, true, 2, false);
    record_counts_join_buckets(&a.buckets, &b.buckets);
    assert_int_equal(a.buckets.n, 2);
    assert_int_equal(a.buckets.list[0].id, 2);
    assert_int_equal(a.buckets.list[1].n_records, 2);
    assert_int_equal(a.buckets.list[1].n_tombstones, 1);
    assert_int_equal(a.buckets.list[1].n_bytes, 6);
}

static void only_ranges_with_expiring_records_give_moments(void **state)
{
    struct store_info info = {0};

    record_counts_join(&info,
                       &(struct store_info){.n_expiring = 1, .first_end_ms = 50, .due_ms = 60});
    record_counts_join(&info, &(struct store_info){.n_records = 1, .first_end_ms = 1, .due_ms = 1});
    record_counts_join(&info,
                       &(struct store_info){.n_expiring = 2, .first_end_ms = 40, .due_ms = 70});
    assert_int_equal(info.n_expiring, 3);
    assert_int_equal(info.first_end_ms, 40);
    assert_int_equal(info.due_ms, 60);
}

static void the_first_moment_is_that_of_the_earliest_record(void **state)
{
    const uint64_t moments[] = {50, 0, 70, 40, 60}, firsts[] = {50, 50, 50, 40, 40};
    struct key key = {.bucket = BUCKET_DEFAULT, .partition = slice_str("k")};
    struct store_info info = {0};

    for (size_t i = 0; i < sizeof moments / sizeof *moments; i++) {
        record_counts_add(&info, NULL, &key,
                          &(struct state){.kind = STATE_LWW, .expires_ms = moments[i]});
        assert_int_equal(info.first_end_ms, firsts[i]);
    }
    assert_int_equal(info.n_expiring, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_list_has_the_other_buckets_that_have_records),
        cmocka_unit_test(a_list_that_overflowed_may_have_any_bucket),
        cmocka_unit_test(joined_lists_add_up_in_order),
        cmocka_unit_test(only_ranges_with_expiring_records_give_moments),
        cmocka_unit_test(the_first_moment_is_that_of_the_earliest_record),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
