/* Which freed memory goes back to the kernel, as the kernel counts it. */
#include "tests/unit/test.h"

#include "server/edge/heap.h"
#include <malloc.h>

#define MIB ((uint64_t)1 << 20)
#define N_BLOCKS 12u /* of 1 MiB: less than a large node keeps at the end of an arena */

/* Blocks stay reachable here, so that the compiler keeps their writes. */
static void *volatile blocks[N_BLOCKS + 1];

enum place {
    AT_THE_END,
    IN_THE_MIDDLE
};

static bool is_returned(enum place place, uint64_t memory_bytes, uint64_t busy_ms)
{
    uint64_t before, after;
    struct heap heap;
    uv_loop_t loop;

    if (mallinfo2().arena == 0)
        test_skip("a sanitizer has replaced malloc");
    assert_int_equal(uv_loop_init(&loop), 0);
    heap_start(&heap, &loop, memory_bytes);
    for (size_t i = 0; i <= N_BLOCKS; i++) {
        blocks[i] = malloc(MIB);
        assert_non_null(blocks[i]);
        memset(blocks[i], 1, MIB);
    }
    before = heap_anonymous_bytes();
    for (size_t i = 0; i < N_BLOCKS; i++)
        free(blocks[i + (place == AT_THE_END)]);
    heap_check(&heap, busy_ms);
    after = heap_anonymous_bytes();
    free(blocks[place == AT_THE_END ? 0 : N_BLOCKS]);
    uv_close((uv_handle_t *)&heap.timer, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    return after + N_BLOCKS / 2 * MIB < before;
}

static void a_busy_large_node_keeps_freed_memory(void **state)
{
    assert_false(is_returned(IN_THE_MIDDLE, 1024 * MIB, HEAP_CHECK_MS));
    assert_false(is_returned(AT_THE_END, 1024 * MIB, HEAP_CHECK_MS));
}

static void a_small_node_keeps_little_at_the_end_of_an_arena(void **state)
{
    assert_true(is_returned(AT_THE_END, 128 * MIB, HEAP_CHECK_MS));
}

static void a_node_under_light_load_is_trimmed(void **state)
{
    assert_true(is_returned(IN_THE_MIDDLE, 1024 * MIB, HEAP_CHECK_MS / 10));
}

static void a_busy_node_is_trimmed_if_memory_is_short(void **state)
{
    assert_true(is_returned(IN_THE_MIDDLE, N_BLOCKS * MIB, HEAP_CHECK_MS));
}

static void run_group(void *n_failed)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_busy_large_node_keeps_freed_memory),
        cmocka_unit_test(a_small_node_keeps_little_at_the_end_of_an_arena),
        cmocka_unit_test(a_node_under_light_load_is_trimmed),
        cmocka_unit_test(a_busy_node_is_trimmed_if_memory_is_short),
    };
    *(int *)n_failed = cmocka_run_group_tests(tests, NULL, NULL);
}

/* A thread has an arena like a worker's. The main arena uses brk, which qemu-user never shrinks. */
int main(void)
{
    uv_thread_t thread;
    int n_failed = 1;

    return uv_thread_create(&thread, run_group, &n_failed) || uv_thread_join(&thread) || n_failed;
}
