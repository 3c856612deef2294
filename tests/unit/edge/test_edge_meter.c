/* test_edge_meter: buckets and quantiles against the values themselves; what is counted when. */
#include "server/edge/monitor/prometheus.h"
#include "server/edge/worker/worker_loop.h"

#include "proto/base/err.h"
#include "server/edge/control/usage/load.h"
#include "tests/unit/test.h"

static void buckets_follow_each_other_without_gaps(void **state)
{
    for (uint32_t b = 0; b + 1 < METER_BUCKETS; b++) {
        uint64_t highest = meter_bucket_us(b);

        assert_int_equal(meter_bucket(highest), b);
        assert_int_equal(meter_bucket(highest + 1), b + 1);
    }
    assert_int_equal(meter_bucket(0), 0);
    assert_int_equal(meter_bucket_us(METER_BUCKETS - 1), (1u << METER_OCTAVES) - 1);
    assert_int_equal(meter_bucket(1u << METER_OCTAVES), METER_BUCKETS - 1);
    assert_int_equal(meter_bucket(UINT64_MAX), METER_BUCKETS - 1);
}

static int compare_u64(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

/* Never below the true one, and at most a quarter above. */
static void a_quantile_is_at_most_a_quarter_too_high(void **state)
{
    struct test_random random = {20261122};
    static const double shares[] = {0.01, 0.5, 0.9, 0.99, 0.999, 1};
    uint64_t values[1000];

    for (int round = 0; round < 50; round++) {
        uint64_t buckets[METER_BUCKETS] = {0};

        for (size_t i = 0; i < ARRAY_LEN(values); i++) {
            values[i] = test_random_below(&random, 1ull << test_random_below(&random, 27));
            buckets[meter_bucket(values[i])]++;
        }
        qsort(values, ARRAY_LEN(values), sizeof(values[0]), compare_u64);
        for (size_t i = 0; i < ARRAY_LEN(shares); i++) {
            size_t n = ARRAY_LEN(values), rank = (size_t)(shares[i] * (double)n + 0.9999);
            uint64_t true_us = values[rank - 1], got = meter_quantile_us(buckets, shares[i]);

            assert_true(got >= true_us);
            assert_true(got <= true_us + true_us / 4);
        }
    }
}

static void of_nothing_there_is_no_quantile(void **state)
{
    const uint64_t buckets[METER_BUCKETS] = {0};

    assert_int_equal(meter_quantile_us(buckets, 0.99), 0);
}

static uint64_t timed(const struct meters *m, enum wire_op op)
{
    uint64_t n = 0;

    for (uint32_t b = 0; b < METER_BUCKETS; b++)
        n += meter_get(&m->took[op][b]);
    return n;
}

static void an_answer_counts_at_once_and_its_time_when_it_is_written(void **state)
{
    struct meters *m = calloc(1, sizeof(*m));
    uint64_t get = meter_tag(m, OP_GET), put = meter_tag(m, OP_PUT);

    assert_true(get != 0 && put != 0 && get != put);
    meter_answered(m, get, METER_NOT_FOUND);
    meter_answered(m, put, METER_OK);
    meter_answered(m, 0, METER_OK); /* of nobody's request */
    assert_int_equal(meter_get(&m->answers[OP_GET][METER_NOT_FOUND]), 1);
    assert_int_equal(meter_get(&m->answers[OP_PUT][METER_OK]), 1);
    assert_int_equal(meter_get(&m->answers[OP_GET][METER_OK]), 0);
    assert_int_equal(timed(m, OP_GET), 0);
    meter_flush(m);
    assert_int_equal(timed(m, OP_GET), 1);
    assert_int_equal(timed(m, OP_PUT), 1);
    meter_flush(m);
    assert_int_equal(timed(m, OP_PUT), 1);
    meter_refused(m, OP_PUT, METER_BAD_REQUEST);
    meter_flush(m);
    assert_int_equal(meter_get(&m->answers[OP_PUT][METER_BAD_REQUEST]), 1);
    assert_int_equal(timed(m, OP_PUT), 1);
    free(m);
}

static void a_wake_up_with_many_answers_takes_their_times_earlier(void **state)
{
    struct meters *m = calloc(1, sizeof(*m));

    for (uint32_t i = 0; i < 3 * METER_PENDING_MAX + 7; i++)
        meter_answered(m, meter_tag(m, OP_SCAN), METER_OK);
    assert_int_equal(timed(m, OP_SCAN), 3 * METER_PENDING_MAX);
    meter_flush(m);
    assert_int_equal(timed(m, OP_SCAN), 3 * METER_PENDING_MAX + 7);
    free(m);
}

static void every_error_has_an_outcome(void **state)
{
    assert_int_equal(meter_outcome_of(0), METER_OK);
    for (int code = 1; err_known(code); code++) {
        enum meter_outcome outcome = meter_outcome_of(-code);

        assert_int_equal(outcome, meter_outcome_of(code));
        assert_true(outcome > METER_NOT_FOUND && outcome < METER_OUTCOMES);
    }
    assert_int_equal(meter_outcome_of(-ERR_UNKNOWN_OUTCOME), METER_UNKNOWN);
    assert_int_equal(meter_outcome_of(ERR_NO_QUORUM), METER_NO_QUORUM);
    assert_int_equal(meter_outcome_of(ERR_LOGIN), METER_DENIED);
    assert_int_equal(meter_outcome_of(ERR_DENIED), METER_DENIED);
    assert_int_equal(meter_outcome_of(ERR_VALUE_TOO_LARGE), METER_BAD_REQUEST);
    assert_int_equal(meter_outcome_of(ERR_TERM), METER_NEW_TERM);
    for (int code = ERR_NOT_STRONG; code <= ERR_OVERFLOW; code++)
        assert_int_equal(meter_outcome_of(code), METER_BAD_REQUEST);
    assert_int_equal(meter_outcome_of(12345), METER_ERROR);
}

#define NUMBER(field, ...) stats.field = ++n;
#define CHECK(field, ...) assert_int_equal(WORKERS_SUM(&node, field), 2 * ++n);

static void each_figure_of_the_core_is_summed_over_the_workers(void **state)
{
    static struct worker_loop workers[2];
    static struct node node = {.n_workers = 2, .workers = {&workers[0], &workers[1]}};
    struct worker_stats stats = {0};
    uint64_t n = 0;

    WORKER_FIGURES(NUMBER)
    meter_set_core(&workers[0].meters, &stats);
    meter_set_core(&workers[1].meters, &stats);
    n = 0;
    WORKER_FIGURES(CHECK)
}

static void add_worker(struct strong_waits *total, uint64_t longest_ms, enum strong_wait why,
                       uint32_t node)
{
    struct worker_stats stats = {.waits = {{8, 9, 10, 11}, longest_ms, why, node}};
    static struct meters m;

    meter_set_core(&m, &stats);
    meter_sum_waits(&m, total);
}

static void metrics_are_written_as_prometheus_reads_them(void **state)
{
    struct buf out;
    struct prometheus p = {.out = &out};

    buf_init(&out);
    prom_counter(&p, "a_total", "Help.", UINT64_MAX);
    prom_real(&p, METRIC_GAUGE, "b", "More.", 0.25);
    prom_labelled(&p, "user", "x\"\\", 7);
    assert_int_equal(p.rc, 0);
    assert_int_equal(buf_append(&out, "", 1), 0);
    assert_string_equal(out.data,
                        "# HELP a_total Help.\n# TYPE a_total counter\n"
                        "a_total 18446744073709551615\n"
                        "# HELP b More.\n# TYPE b gauge\nb 0.25\nb{user=\"x\\\"\\\\\"} 7\n");
    prom_series(&p, "%600s", "too long");
    assert_int_equal(p.rc, -ERR_NO_MEMORY);
    buf_deinit(&out);
}

static void strong_figures_add_up_and_the_longest_wait_stays_whole(void **state)
{
    struct strong_waits total = {.longest_node = UINT32_MAX};

    add_worker(&total, 2000, STRONG_WAIT_TERM, 0);
    add_worker(&total, 1999, STRONG_WAIT_REPLICAS, LIMIT_NODES_MAX - 1);
    assert_true(total.n_waiting[0] == 16 && total.n_waiting[3] == 22);
    assert_int_equal(total.longest_ms, 2000);
    assert_int_equal(total.longest_for, STRONG_WAIT_TERM);
    assert_int_equal(total.longest_node, 0);
    add_worker(&total, 1ull << 40, STRONG_WAIT_KEY, UINT32_MAX);
    assert_int_equal(total.longest_ms, UINT32_MAX);
    assert_int_equal(total.longest_for, STRONG_WAIT_KEY);
    assert_int_equal(total.longest_node, UINT32_MAX);
}

static void who_is_silent_for_long_hangs(void **state)
{
    static struct meters m;

    assert_false(load_worker_hangs(&m, 100000)); /* it was never asked */
    meter_set(&m.looked_ms, 1000);
    assert_false(load_worker_hangs(&m, 1000 + LOAD_SILENT_MS));
    assert_true(load_worker_hangs(&m, 1001 + LOAD_SILENT_MS));
    assert_false(load_worker_hangs(&m, 999));  /* its clock was read after ours */
    assert_false(load_disk_hangs(&m, 100000)); /* it has nothing to do */
    meter_set(&m.unsynced_ms, 1000);
    assert_false(load_disk_hangs(&m, 1000 + LOAD_SILENT_MS));
    assert_true(load_disk_hangs(&m, 1001 + LOAD_SILENT_MS));
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(buckets_follow_each_other_without_gaps),
        cmocka_unit_test(a_quantile_is_at_most_a_quarter_too_high),
        cmocka_unit_test(of_nothing_there_is_no_quantile),
        cmocka_unit_test(an_answer_counts_at_once_and_its_time_when_it_is_written),
        cmocka_unit_test(a_wake_up_with_many_answers_takes_their_times_earlier),
        cmocka_unit_test(every_error_has_an_outcome),
        cmocka_unit_test(each_figure_of_the_core_is_summed_over_the_workers),
        cmocka_unit_test(metrics_are_written_as_prometheus_reads_them),
        cmocka_unit_test(strong_figures_add_up_and_the_longest_wait_stays_whole),
        cmocka_unit_test(who_is_silent_for_long_hangs),
    };
    return cmocka_run_group_tests_name("edge_meter", tests, NULL, NULL);
}
