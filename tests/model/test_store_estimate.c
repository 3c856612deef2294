/* test_store_estimate: an estimate at a zone is exact while few of its records are in memory, and
 * near the truth when many are. */
#include "tests/model/store_rig.h"

#include <stdio.h>

#define ZONE 15u /* own records lie behind it */
#define BUCKET 7u
#define BATCH_MAX 3000u

static struct store_buckets buckets;
static struct store_info info;
static struct rig rig;

/* Keys of 6 bytes, of which every third lies in BUCKET. value_bytes 0: deletes. */
static void write_keys(uint32_t zone, unsigned first, unsigned n, uint64_t hlc, size_t value_bytes)
{
    static const uint8_t value[100];
    static char names[BATCH_MAX][16];
    static struct store_op ops[BATCH_MAX];
    static struct store_done dones[BATCH_MAX];
    uint64_t lsn;

    for (unsigned i = 0; i < n; i++) {
        snprintf(names[i], sizeof(names[i]), "k%05u", first + i);
        ops[i] = rig_merge_op(slice_str(names[i]), hlc, slice_of(value, value_bytes));
        ops[i].token = (uint64_t)zone << 54 | ops[i].token >> 10;
        ops[i].key.bucket = (first + i) % 3 ? BUCKET_DEFAULT : BUCKET;
        ops[i].state.deleted = value_bytes == 0;
    }
    assert_int_equal(rig_submit(&rig, 0, ops, n, &lsn), 0);
    rig_reap(&rig, 0, dones, n);
}

static bool is_estimate;

/* Returns the records that are not deleted. */
static uint64_t estimate(void)
{
    int rc = rig.s->ops->estimate(rig.s, 0, ZONE, &info, &buckets);

    assert_in_range(rc, 0, 1);
    is_estimate = rc;
    rig.s->ops->read_end(rig.s, 0);
    assert_true(info.n_tombstones <= info.n_records);
    return info.n_records - info.n_tombstones;
}

static int setup(void **state)
{
    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    rig_mark_own(rig.s);
    return 0;
}

static int teardown(void **state)
{
    rig_close(&rig);
    return 0;
}

static void few_changes_over_the_data_file_are_counted_exactly(void **state)
{
    assert_int_equal(estimate(), 0);
    write_keys(ZONE, 0, 300, 10, 4);
    rig_reopen(&rig);
    write_keys(ZONE, 0, 9, 20, 0);
    write_keys(ZONE, 9, 9, 20, 14);
    write_keys(ZONE, 300, 12, 20, 4);
    assert_int_equal(estimate(), 303);
    assert_false(is_estimate);
    assert_int_equal(info.n_tombstones, 9);
    assert_int_equal(info.n_bytes, 9 * 6 + 9 * 20 + 294 * 10);
    assert_int_equal(buckets.n, 1);
    assert_int_equal(buckets.list[0].n_records, 104);
    assert_int_equal(buckets.list[0].n_bytes, info.n_bytes / 3);
}

static void neighbours_and_own_records_are_left_out(void **state)
{
    const struct rig_area area = {0, BUCKET_OWN | SCHEME_RANGE << BUCKET_NUMBER_BITS | 2, 1};
    struct store_op op = rig_merge_op(slice_str("own"), 10, slice_str("v"));

    op.key.bucket = area.bucket;
    op.token = rig_area_token(area, op.key.partition);
    assert_int_equal(rig_do(&rig, &op).error, 0);
    assert_int_equal(order_band_last(area.band) >> 54, ZONE);
    for (uint32_t zone = ZONE - 1; zone <= ZONE + 1; zone++)
        write_keys(zone, 0, 5, 10, 4);
    assert_int_equal(estimate(), 5);
}

static void many_new_records_are_estimated(void **state)
{
    write_keys(ZONE, 0, BATCH_MAX, 10, 4);
    assert_in_range(estimate(), BATCH_MAX - 100, BATCH_MAX + 100);
    assert_true(is_estimate);
    assert_in_range(buckets.list[0].n_records, BATCH_MAX / 9, BATCH_MAX * 2 / 3); /* of 32 */
}

static void the_walk_over_a_crowded_zone_ends_early(void **state)
{
    for (unsigned first = 0; first < STORE_LOG_ESTIMATE_ENTRIES + 500; first += BATCH_MAX)
        write_keys(ZONE, first, BATCH_MAX, 10, 4);
    assert_int_equal(estimate(), STORE_LOG_ESTIMATE_ENTRIES);
}

static void many_overwrites_add_no_record(void **state)
{
    write_keys(ZONE, 0, BATCH_MAX, 10, 4);
    rig_reopen(&rig);
    write_keys(ZONE, 0, BATCH_MAX, 20, 4);
    assert_int_equal(estimate(), BATCH_MAX);
}

static void no_estimate_takes_more_away_than_there_is(void **state)
{
    for (unsigned n = 33; n < 40; n++) {
        write_keys(ZONE, 0, n, 2ull * n, 100);
        rig_reopen(&rig);
        write_keys(ZONE, 0, n, 2ull * n + 1, 0);
        assert_in_range(estimate(), 0, 1);
        assert_in_range(info.n_bytes, 0, n * 6 + 100);
    }
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(few_changes_over_the_data_file_are_counted_exactly),
        CASE(neighbours_and_own_records_are_left_out),
        CASE(many_new_records_are_estimated),
        CASE(the_walk_over_a_crowded_zone_ends_early),
        CASE(many_overwrites_add_no_record),
        CASE(no_estimate_takes_more_away_than_there_is),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
