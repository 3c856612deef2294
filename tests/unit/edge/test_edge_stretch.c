/* The time that a worker spends in stretches of each length, by a made-up CPU clock. */
#include "tests/unit/test.h"

#include "server/edge/worker/stretch.h"

struct thread {
    struct stretches stretches;
    uint64_t cpu_ns, n_clock_reads;
};

static void work(struct thread *t, uint32_t n_stretches, uint64_t us)
{
    for (uint32_t i = 0; i < n_stretches; i++) {
        t->cpu_ns += us * 1000;
        if (!stretch_is_wanted(&t->stretches))
            continue;
        t->n_clock_reads++;
        stretch_note(&t->stretches, t->cpu_ns);
    }
}

static uint64_t us_in(const struct thread *t, uint32_t bucket)
{
    return meter_get(&t->stretches.ns[bucket]) / 1000;
}

static void a_sample_stands_for_all_stretches(void **state)
{
    struct thread t = {0};

    work(&t, 100 * STRETCH_SAMPLE, 10);
    assert_int_equal(us_in(&t, 0), 100 * STRETCH_SAMPLE * 10);
    assert_int_equal(t.n_clock_reads, 2 * 100);
}

static void beside_background_work_each_counts_once(void **state)
{
    struct thread t = {0};

    stretch_watch(&t.stretches);
    work(&t, 1, 5000); /* it had begun before */
    work(&t, 2, 256);
    work(&t, 1, 257);
    work(&t, 1, 1000000);
    assert_int_equal(us_in(&t, 2), 2 * 256);
    assert_int_equal(us_in(&t, 3), 257);
    assert_int_equal(us_in(&t, 7), 0);
    assert_int_equal(us_in(&t, STRETCH_BUCKETS - 1), 1000000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sample_stands_for_all_stretches),
        cmocka_unit_test(beside_background_work_each_counts_once),
    };

    return cmocka_run_group_tests_name("edge_stretch", tests, NULL, NULL);
}
