/* test_store_chunks: records of buckets with their own partitions, and their chunks, when the data
 * file is damaged, the disk is full or the directory is not marked for them. A healthy store is
 * test_store_twin's, and power cuts are test_store_log_power's.
 *
 *   test_store_chunks [SEEDS]      for each kind of damage
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "storage/merge.h"
#include "storage/zone.h"
#include "tests/model/log_disk.h"
#include "tests/model/scrub_rig.h"

#define N_KEYS 600u
#define N_AREAS 3u /* one of each scheme, all in one band */
#define BAND 5u
#define N_TAMPERED 4u

static unsigned n_seeds = 2;
static const struct token_space space = {0};
static struct store_band_bytes band_bytes;

static struct store_range band(void)
{
    return store_band_range(BAND, &band_bytes);
}

static struct rig_area area_of(unsigned i)
{
    return (struct rig_area){BAND, bucket_id(SCHEME_RANGE + i % N_AREAS, 2), 1 + i % N_AREAS};
}

static struct store_op op_of(unsigned i, uint64_t hlc, char name[16], char value[32])
{
    struct store_op op = scrub_put_op(i, hlc, name, value);

    op.key.bucket = area_of(i).bucket;
    op.token =
        order_token(BAND, area_of(i).area, token_of(&space, op.key.bucket, op.key.partition));
    return op;
}

static struct store_done put(struct rig *rig, unsigned i, uint64_t hlc)
{
    char name[16], value[32];
    struct store_op op = op_of(i, hlc, name, value);

    return rig_do(rig, &op);
}

static void put_all(struct rig *rig, uint64_t hlc)
{
    static char names[N_KEYS][16], values[N_KEYS][32];
    static struct store_op ops[N_KEYS];
    static struct store_done dones[N_KEYS];
    uint64_t lsn;

    for (unsigned i = 0; i < N_KEYS; i++) {
        ops[i] = op_of(i, hlc, names[i], values[i]);
        ops[i].heal = true;
    }
    assert_int_equal(rig_submit(rig, 0, ops, N_KEYS, &lsn), 0);
    rig_reap(rig, 0, dones, N_KEYS);
    for (unsigned i = 0; i < N_KEYS; i++)
        assert_int_equal(dones[i].error, 0);
}

/* A restart brings all into the data file. */
static void reopen(struct rig *rig)
{
    rig->s->ops->read_end(rig->s, 0);
    rig_reopen(rig);
    rig->s->ops->know_tokens(rig->s, &space);
}

static void set_up(struct rig *rig)
{
    rig_open(rig, RIG_LOG, RIG_MAP_BYTES);
    rig_mark_own(rig->s);
    put_all(rig, 10);
    reopen(rig);
}

static void tamper(struct rig *rig, enum fault_tampering what, size_t n, uint64_t seed,
                   struct fault_tampered *out)
{
    scrub_tamper(rig, what, n, seed, out);
    rig->s->ops->know_tokens(rig->s, &space);
}

static unsigned number_at(const struct fault_tampered *at)
{
    struct key key;
    uint64_t token;

    assert_int_equal(store_cursor_decode(slice_of(at->bytes, at->len), &token, &key), 0);
    return scrub_number(&key);
}

/* The band's sum is that of the records which gets find intact. Returns their number. */
static uint64_t assert_sum_is_true(struct rig *rig)
{
    struct store_sum sum = rig_sum(rig, band(), NULL, STORE_SUM_BUDGET);
    uint64_t digest = 0, n = 0, lsn;
    char name[16], value[32];

    for (unsigned i = 0; i < N_KEYS; i++) {
        struct store_op op = op_of(i, 1, name, value);

        if (rig->s->ops->get(rig->s, 0, op.token, &op.key, &op.state, &lsn) < 0)
            continue;
        digest ^= merge_digest(&op.key, &op.state);
        n += op.state.kind != STATE_NONE;
    }
    rig->s->ops->read_end(rig->s, 0);
    assert_int_equal(sum.n_records, n);
    assert_int_equal(sum.digest, digest);
    return n;
}

struct found {
    uint64_t n_records, n_bad, n_remade, n_errors;
};

static struct found scrub_band(struct rig *rig, size_t bytes_max)
{
    const uint32_t zone = zone_of(order_band_last(BAND));
    struct store_scrub_place at = {.zone = zone};
    struct found found = {0};

    for (unsigned n = 0; at.zone == zone; n++) {
        struct store_scrub out = rig_scrub(rig, SCRUB_QUEUE, &at, bytes_max);

        assert_true(n < 2 * N_KEYS);
        found.n_records += out.n_records;
        found.n_bad += out.n_bad;
        found.n_remade += out.remade;
        found.n_errors += out.error != 0;
        at = out.next;
    }
    return found;
}

static void assert_is_healthy(struct rig *rig, uint64_t n_records)
{
    struct found found;

    reopen(rig);
    found = scrub_band(rig, SCRUB_SLICE_BYTES);
    assert_int_equal(found.n_bad, 0);
    assert_int_equal(found.n_errors, 0);
    assert_int_equal(found.n_remade, 0);
    assert_int_equal(found.n_records, n_records);
    assert_int_equal(assert_sum_is_true(rig), n_records);
}

/* ---- damage -------------------------------------------------------------------------------- */

static void for_each_damage(void (*check)(struct rig *rig, enum fault_tampering what))
{
    static const enum fault_tampering kinds[] = {
        TAMPER_REMOVE,     TAMPER_SET_BACK, TAMPER_RECORD,    TAMPER_KEY,        TAMPER_KEY_AWAY,
        TAMPER_KEY_END_UP, TAMPER_CHUNK,    TAMPER_CHUNK_KEY, TAMPER_CHUNK_AWAY, TAMPER_SUMMARY};
    struct fault_tampered which[N_TAMPERED];
    struct rig rig;

    for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
        for (unsigned seed = 1; seed <= n_seeds; seed++) {
            print_message("# damage %d, seed %u\n", kinds[k], seed);
            set_up(&rig);
            tamper(&rig, kinds[k], seed % 2 ? 1 : N_TAMPERED, seed, which);
            check(&rig, kinds[k]);
            rig_close(&rig);
        }
    }
}

static void scrub_and_sum(struct rig *rig, enum fault_tampering what)
{
    struct found found;

    rig_sum(rig, band(), NULL, STORE_SUM_BUDGET); /* which the store remembers */
    rig->s->ops->read_end(rig->s, 0);
    found = scrub_band(rig, SCRUB_SLICE_BYTES);
    assert_true(found.n_remade > 0);
    assert_in_range(assert_sum_is_true(rig), N_KEYS - N_TAMPERED, N_KEYS);
    assert_int_equal(scrub_band(rig, SIZE_MAX).n_remade, 0);
}

static void after_a_scrub_the_sums_are_those_of_the_intact_records(void **state)
{
    for_each_damage(scrub_and_sum);
}

/* Such a key may stop walks and hide its neighbours, until it is removed. */
static bool is_of_a_key(enum fault_tampering what)
{
    return what == TAMPER_KEY || what == TAMPER_KEY_AWAY || what == TAMPER_KEY_END_UP;
}

static void wipe_and_fill(struct rig *rig, enum fault_tampering what)
{
    struct rig_bounds bytes;

    if (what == TAMPER_SUMMARY)
        scrub_band(rig, SIZE_MAX);
    for (unsigned i = 0; i < N_AREAS; i++)
        rig_wipe_range(rig, rig_area_range(area_of(i), &bytes));
    if (!is_of_a_key(what))
        assert_int_equal(assert_sum_is_true(rig), 0);
    reopen(rig);
    assert_int_equal(assert_sum_is_true(rig), 0);
    put_all(rig, 5);
    reopen(rig);
    assert_int_equal(assert_sum_is_true(rig), N_KEYS);
}

static void a_wipe_leaves_nothing_of_damaged_areas(void **state)
{
    for_each_damage(wipe_and_fill);
}

static void write_all_again(struct rig *rig, enum fault_tampering what)
{
    if (is_of_a_key(what))
        scrub_band(rig, SIZE_MAX);
    put_all(rig, 20);
    reopen(rig);
    if (what == TAMPER_REMOVE || what == TAMPER_SET_BACK || what == TAMPER_CHUNK_KEY ||
        what == TAMPER_CHUNK_AWAY)
        scrub_band(rig, SIZE_MAX); /* nothing else is sure to notice */
    assert_int_equal(assert_sum_is_true(rig), N_KEYS);
}

static void puts_go_over_damage(void **state)
{
    for_each_damage(write_all_again);
}

static int scan_band(struct rig *rig)
{
    static struct wire_record items[N_KEYS];
    struct store_page page = {.items = items, .cap = N_KEYS};
    struct store_scan what = {.range = band(), .bytes_max = SIZE_MAX};
    int r;

    do {
        what.cursor = slice_of(page.cursor, page.cursor_len);
        r = rig->s->ops->scan(rig->s, 0, &what, &page);
    } while (r == 0 && page.more);
    rig->s->ops->read_end(rig->s, 0);
    return r;
}

static void a_key_of_another_band_is_removed_once_it_has_stopped_a_scan(void **state)
{
    struct fault_tampered one;
    struct rig rig;

    set_up(&rig);
    tamper(&rig, TAMPER_KEY_AWAY, 1, 1, &one);
    assert_int_equal(scan_band(&rig), -ERR_CORRUPT);
    for (unsigned n = 0; scan_band(&rig) < 0; n++) {
        assert_true(n < RIG_WAIT_S * 100);
        usleep(10000);
    }
    assert_is_healthy(&rig, N_KEYS - 1);
    rig_close(&rig);
}

/* ---- late puts ----------------------------------------------------------------------------- */

static void assert_late_put_loses(struct rig *rig, unsigned i, uint64_t hlc, uint64_t winner)
{
    struct store_done done = put(rig, i, hlc);

    assert_int_equal(done.outcome, OUTCOME_SUPERSEDED);
    assert_int_equal(done.version.hlc, winner);
}

static void a_late_put_loses_also_when_the_summary_was_lost(void **state)
{
    struct fault_tampered one;
    struct rig rig;

    set_up(&rig);
    assert_late_put_loses(&rig, 1, 9, 10);
    tamper(&rig, TAMPER_SUMMARY, 1, 1, &one);
    assert_late_put_loses(&rig, 2, 9, 10);
    assert_int_equal(scrub_band(&rig, SIZE_MAX).n_remade, 1);
    assert_is_healthy(&rig, N_KEYS);
    assert_late_put_loses(&rig, 3, 9, 10);
    rig_close(&rig);
}

static void a_put_is_not_blind_to_what_came_from_elsewhere(void **state)
{
    struct fault_tampered one;
    struct rig rig;

    set_up(&rig);
    tamper(&rig, TAMPER_SET_ON, 1, 1, &one);
    assert_true(scrub_band(&rig, SCRUB_SLICE_BYTES).n_remade > 0);
    assert_late_put_loses(&rig, number_at(&one), 20, 10 + TAMPER_ON);
    assert_is_healthy(&rig, N_KEYS);
    assert_late_put_loses(&rig, number_at(&one), 20, 10 + TAMPER_ON);
    rig_close(&rig);
}

/* ---- limits -------------------------------------------------------------------------------- */

static void without_room_cells_wait_for_the_next_time(void **state)
{
    struct fault_tampered one;
    struct found found;
    struct rig rig;

    set_up(&rig);
    tamper(&rig, TAMPER_REMOVE, 1, 1, &one);
    log_shim_fail(LOG_SHIM_DATA, 1, ENOSPC, false);
    found = scrub_band(&rig, SCRUB_SLICE_BYTES); /* which repeats the slice */
    assert_true(log_shim_has_failed());
    log_shim_heal();
    assert_int_equal(found.n_errors, 1);
    assert_int_equal(found.n_remade, 1);
    assert_is_healthy(&rig, N_KEYS - 1);
    rig_close(&rig);
}

/* Each write of the pass fails in turn. The transaction is repeated, and counts nothing twice. */
static void a_pass_that_finds_the_disk_full_keeps_the_cells_right(void **state)
{
    struct rig_bounds bytes;
    struct rig rig;

    set_up(&rig);
    for (unsigned n = 1; n <= 12; n++) {
        rig_wipe_range(&rig, rig_area_range(area_of(n), &bytes));
        put_all(&rig, 10 + n);
        log_shim_fail(LOG_SHIM_DATA, n, ENOSPC, false);
        assert_is_healthy(&rig, N_KEYS);
        assert_true(log_shim_has_failed());
        log_shim_heal();
    }
    rig_close(&rig);
}

static void a_sum_keeps_to_its_budget(void **state)
{
    struct store_sum sum;
    struct rig rig;

    set_up(&rig);
    for (int in_table = 0; in_table < 2; in_table++) {
        size_t budget = 10;

        assert_int_equal(rig.s->ops->sum(rig.s, 0, band(), NULL, &budget, &sum), 0);
        assert_true(budget == 0 && sum.rest.len > 0);
        assert_in_range(sum.n_records, 1, 10 * rig_chunk_records);
        put_all(&rig, 20);
    }
    rig_close(&rig);
}

/* An earlier version would open the directory, and take such records for damage. */
static void an_unmarked_store_takes_no_own_record(void **state)
{
    char name[16], value[32];
    struct store_op op = op_of(1, 10, name, value);
    struct store_item item = {.token = op.token, .key = op.key, .state = op.state};
    struct rig rig;

    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    assert_int_equal(rig_do(&rig, &op).error, -ERR_FORMAT);
    assert_int_equal(rig.s->ops->load(rig.s, 0, 1, &item, 1), -ERR_FORMAT);
    assert_is_healthy(&rig, 0);
    rig_close(&rig);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(after_a_scrub_the_sums_are_those_of_the_intact_records),
        cmocka_unit_test(a_wipe_leaves_nothing_of_damaged_areas),
        cmocka_unit_test(puts_go_over_damage),
        cmocka_unit_test(a_key_of_another_band_is_removed_once_it_has_stopped_a_scan),
        cmocka_unit_test(a_late_put_loses_also_when_the_summary_was_lost),
        cmocka_unit_test(a_put_is_not_blind_to_what_came_from_elsewhere),
        cmocka_unit_test(without_room_cells_wait_for_the_next_time),
        cmocka_unit_test(a_pass_that_finds_the_disk_full_keeps_the_cells_right),
        cmocka_unit_test(a_sum_keeps_to_its_budget),
        cmocka_unit_test(an_unmarked_store_takes_no_own_record),
    };

    rig_segment_bytes = SCRUB_SEGMENT_BYTES;
    rig_chunk_records = 8;
    rig_slice_records = 150;
    if (argc > 1)
        n_seeds = (unsigned)strtoul(argv[1], NULL, 10);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
