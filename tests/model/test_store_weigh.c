/* test_store_weigh: weighings of a node's store that are too large to be exact, wherever the
 * records lie. Exact weights are test_store_twin's. */
#include "server/core/report/weighing.h"
#include "tests/model/store_rig.h"

#include <stdio.h>

/* The interval has the middle N_KEYS of an area's keys. */
#define N_KEYS 20000u
#define N_BESIDE 1000u
#define KEY_BYTES 7u
#define BATCH 1000u

static const struct rig_area area = {5, BUCKET_OWN | SCHEME_RANGE << BUCKET_NUMBER_BITS | 2, 1};
static struct weighing weighing;
static struct rig rig;

static struct slice name_of(unsigned number, char text[16])
{
    snprintf(text, 16, "k%06u", number);
    return slice_str(text);
}

static struct store_range interval(unsigned first, unsigned end, struct rig_bounds *bytes)
{
    struct store_range range = rig_area_range(area, bytes);
    char text[16];

    range.low =
        store_bound_encode(area.band, area.bucket, area.area, name_of(first, text), bytes->low);
    range.high =
        store_bound_encode(area.band, area.bucket, area.area, name_of(end, text), bytes->high);
    return range;
}

/* value_bytes 0: deletes. */
static void write_keys(unsigned first, unsigned end, uint64_t hlc, size_t value_bytes)
{
    static const uint8_t value[300];
    static char names[BATCH][16];
    static struct store_op ops[BATCH];
    static struct store_done dones[BATCH];
    uint64_t lsn;

    for (; first < end; first += BATCH) {
        for (unsigned i = 0; i < BATCH; i++) {
            ops[i] = rig_merge_op(name_of(first + i, names[i]), hlc, slice_of(value, value_bytes));
            ops[i].key.bucket = area.bucket;
            ops[i].token = rig_area_token(area, ops[i].key.partition);
            ops[i].state.deleted = value_bytes == 0;
        }
        assert_int_equal(rig_submit(&rig, 0, ops, BATCH, &lsn), 0);
        rig_reap(&rig, 0, dones, BATCH);
    }
}

static int setup(void **state)
{
    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    rig_mark_own(rig.s);
    write_keys(0, N_KEYS + 2 * N_BESIDE, 10, 100 - KEY_BYTES);
    return 0;
}

static int teardown(void **state)
{
    rig_close(&rig);
    return 0;
}

/* It waits for the disk, so that the number of turns does not depend on the page cache. */
static int take_turn(void)
{
    struct polled_read read = {.tries.n_failed = STORE_TRIES_MAX};

    return weighing_go_on(&weighing, rig.s, 0, &read);
}

/* Returns the number of turns. */
static unsigned weigh(uint64_t mark_above)
{
    struct rig_bounds bytes;
    unsigned n_turns = 1;
    int rc;

    weighing_begin(&weighing, interval(N_BESIDE, N_BESIDE + N_KEYS, &bytes), WEIGHING_ROUGH_WORK,
                   mark_above);
    for (; (rc = take_turn()) > 0; n_turns++)
        rig.s->ops->read_end(rig.s, 0);
    rig.s->ops->read_end(rig.s, 0);
    assert_int_equal(rc, 0);
    return n_turns;
}

/* Within a tenth of what was written first. */
static void assert_weight(uint64_t n_records, uint64_t n_bytes)
{
    assert_in_range(weighing.n_records + N_KEYS / 10, n_records, n_records + N_KEYS / 5);
    assert_in_range(weighing.n_bytes + N_KEYS * 10ull, n_bytes, n_bytes + N_KEYS * 20ull);
}

static void assert_middle_near(unsigned number)
{
    struct slice middle;
    char text[16];

    assert_int_equal(key_sample_cut(&weighing.marks, SCHEME_RANGE, 2, 1, &middle), 1);
    assert_true(slice_compare(middle, name_of(number - N_KEYS / 10, text)) > 0);
    assert_true(slice_compare(middle, name_of(number + N_KEYS / 10, text)) < 0);
}

static void new_records_are_weighed_in_short_turns_without_reading_all(void **state)
{
    assert_in_range(weigh(UINT64_MAX), 2, N_KEYS / WEIGHING_TURN_WORK / 2);
    assert_weight(N_KEYS, N_KEYS * 100ull);
    weigh(0);
    assert_middle_near(N_BESIDE + N_KEYS / 2);
}

static void records_in_the_data_file_are_weighed_by_their_cells(void **state)
{
    rig_reopen(&rig);
    assert_in_range(weigh(UINT64_MAX), 1, 8);
    assert_int_equal(weighing.n_records, N_KEYS);
    assert_int_equal(weighing.n_bytes, N_KEYS * 100);
}

static void records_that_replace_others_count_once(void **state)
{
    rig_reopen(&rig);
    write_keys(0, N_KEYS + 2 * N_BESIDE, 20, 100 - KEY_BYTES);
    weigh(0);
    assert_weight(N_KEYS, N_KEYS * 100ull);
    assert_middle_near(N_BESIDE + N_KEYS / 2);
}

static void deleted_records_weigh_only_their_keys(void **state)
{
    rig_reopen(&rig);
    write_keys(0, N_KEYS + 2 * N_BESIDE, 20, 0);
    weigh(UINT64_MAX);
    assert_weight(0, (uint64_t)N_KEYS * KEY_BYTES);
}

static void the_middle_is_that_of_the_bytes(void **state)
{
    write_keys(N_BESIDE + N_KEYS * 3 / 4, N_BESIDE + N_KEYS, 20, 300 - KEY_BYTES);
    rig_reopen(&rig);
    weigh(0);
    assert_middle_near(N_BESIDE + N_KEYS * 3 / 4);
}

static void a_wipe_of_the_neighbours_takes_nothing_of_the_interval(void **state)
{
    struct rig_bounds bytes;

    rig_reopen(&rig);
    rig_wipe_range(&rig, interval(0, N_BESIDE, &bytes));
    rig_wipe_range(&rig, interval(N_BESIDE + N_KEYS, 2 * N_KEYS, &bytes));
    for (int i = 0; i < 2; i++) {
        assert_in_range(weigh(UINT64_MAX), 1, 8);
        assert_int_equal(weighing.n_records, N_KEYS);
        rig_reopen(&rig);
    }
    assert_int_equal(rig_sum(&rig, rig_area_range(area, &bytes), NULL, SIZE_MAX).n_records, N_KEYS);
}

/* The last key lies beyond what is weighed exactly. */
static void the_first_moment_is_found_in_memory_and_in_cells(void **state)
{
    char text[16];
    struct store_op op = rig_merge_op(name_of(N_BESIDE + N_KEYS - 1, text), 20, slice_str("v"));

    weigh(UINT64_MAX);
    assert_int_equal(weighing.first_end_ms, 0);
    op.key.bucket = area.bucket;
    op.token = rig_area_token(area, op.key.partition);
    op.state.expires_ms = 5000;
    assert_int_equal(rig_do(&rig, &op).error, 0);
    for (int i = 0; i < 2; i++) {
        weigh(UINT64_MAX);
        assert_int_equal(weighing.first_end_ms, 5000);
        rig_reopen(&rig);
    }
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(new_records_are_weighed_in_short_turns_without_reading_all),
        TEST(records_in_the_data_file_are_weighed_by_their_cells),
        TEST(records_that_replace_others_count_once),
        TEST(deleted_records_weigh_only_their_keys),
        TEST(the_middle_is_that_of_the_bytes),
        TEST(the_first_moment_is_found_in_memory_and_in_cells),
        TEST(a_wipe_of_the_neighbours_takes_nothing_of_the_interval),
    };

    rig_segment_bytes = 4u << 20;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
