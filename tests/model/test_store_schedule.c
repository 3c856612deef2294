/* test_store_schedule: the store's threads give way to clients, and their work still ends.
 *
 * The schedulers are told that clients never pause and that no time is spare. So only its minimum
 * share lets a class go on, whatever the speed of the machine.
 */
#include <sched.h>
#include <stdlib.h>

#include "proto/base/number.h"
#include "proto/os/thread.h"
#include "storage/engine/reader_pool.h"
#include "tests/model/index_rig.h"
#include "tests/model/scrub_rig.h"

#define SLICE_RECORDS 100u

static _Thread_local bool is_allowed[WORK_CLASSES];
static _Atomic unsigned n_allowed[WORK_CLASSES], n_not_allowed[WORK_CLASSES]; /* slices */

uint64_t __real_scheduler_next_ms(const struct scheduler *s, enum work_class work, uint64_t now_ms);
uint64_t __wrap_scheduler_next_ms(struct scheduler *s, enum work_class work, uint64_t now_ms);
void __real_scheduler_charge(struct scheduler *s, enum work_class work, uint64_t begun_ms,
                             uint64_t took_us);
void __wrap_scheduler_charge(struct scheduler *s, enum work_class work, uint64_t begun_ms,
                             uint64_t took_us);

uint64_t __wrap_scheduler_next_ms(struct scheduler *s, enum work_class work, uint64_t now_ms)
{
    uint64_t next_ms;

    scheduler_note_clients(s, now_ms, SCHEDULER_WINDOW_MS);
    s->spare_us = (now_ms + s->policy->pause_max_ms) * 1000;
    next_ms = __real_scheduler_next_ms(s, work, now_ms);
    is_allowed[work] = next_ms <= now_ms;
    return next_ms;
}

void __wrap_scheduler_charge(struct scheduler *s, enum work_class work, uint64_t begun_ms,
                             uint64_t took_us)
{
    (is_allowed[work] ? n_allowed : n_not_allowed)[work]++;
    is_allowed[work] = false;
    __real_scheduler_charge(s, work, begun_ms, max_u64(took_us, SCHEDULER_TURN_MAX_US / 16));
}

struct writer {
    struct rig *rig;
    pthread_t thread;
    atomic_bool stops;
};

static void *keep_writing(void *arg)
{
    struct writer *w = arg;

    for (unsigned i = 0; !atomic_load(&w->stops); i++)
        scrub_put(w->rig, i % SCRUB_KEYS, 20 + i, false);
    return NULL;
}

static void assert_was_scheduled(struct rig *rig, enum work_class work)
{
    struct store_stats stats;

    assert_int_equal(rig->s->ops->stats(rig->s, 0, &stats), 0);
    assert_true(stats.work_us[work] > 0);
    assert_true(n_allowed[work] >= SCRUB_KEYS / SLICE_RECORDS);
    assert_int_equal(n_not_allowed[work], 0);
}

static void wait_built(struct rig *rig, const struct store_index *index)
{
    struct store_index_info info;
    time_t since = time(NULL);

    do {
        assert_true(time(NULL) - since < RIG_WAIT_S);
        sched_yield();
        rig->s->ops->index_info(rig->s, SCRUB_QUEUE, index->bucket, index->id, &info);
        rig->s->ops->read_end(rig->s, SCRUB_QUEUE);
    } while (!info.is_built);
}

static void a_scrub_and_an_index_build_end_under_constant_load(void **state)
{
    static const struct store_index stamps = {.bucket = BUCKET_DEFAULT};
    static struct rig rig;
    static struct writer writer = {.rig = &rig};
    struct scrub_round *round = scrub_round_new();
    char why[STORE_WHY_BYTES];

    scrub_set_up(&rig, RIG_LOG);
    assert_int_equal(rig.s->ops->mark(rig.s, store_format_max(), why), 0);
    assert_int_equal(thread_start(&writer.thread, "writer", keep_writing, &writer), 0);
    assert_int_equal(rig.s->ops->define(rig.s, &stamps, 1), 0);
    scrub_round_run(&rig, SIZE_MAX, round);
    wait_built(&rig, &stamps);
    atomic_store(&writer.stops, true);
    pthread_join(writer.thread, NULL);
    assert_int_equal(round->n_records, SCRUB_KEYS);
    assert_was_scheduled(&rig, WORK_SCRUB);
    assert_was_scheduled(&rig, WORK_INDEX);
    rig_close(&rig);
    free(round);
}

struct sample {
    sem_t is_taken;
    int policy;
};

static void note_policy(void *sample, uint32_t reader, struct slice what)
{
    ((struct sample *)sample)->policy = sched_getscheduler(0);
}

static void tell_taken(void *sample, uint32_t queue)
{
    sem_post(&((struct sample *)sample)->is_taken);
}

static void a_cold_read_does_not_preempt_a_worker(void **state)
{
    struct sample sample;
    struct reader_pool pool = {.notify = tell_taken, .ctx = &sample, .n_queues = 1};

    sem_init(&sample.is_taken, 0, 0);
    assert_int_equal(reader_pool_init(&pool), 0);
    assert_true(reader_pool_ask(&pool, 0, 1, note_policy, slice_str("key")));
    assert_int_equal(sem_wait(&sample.is_taken), 0);
    reader_pool_deinit(&pool);
    sem_destroy(&sample.is_taken);
    assert_int_equal(sample.policy, SCHED_BATCH);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cold_read_does_not_preempt_a_worker),
        cmocka_unit_test(a_scrub_and_an_index_build_end_under_constant_load),
    };

    rig_prefer_memory();
    rig_segment_bytes = SCRUB_SEGMENT_BYTES;
    rig_slice_records = SLICE_RECORDS;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
