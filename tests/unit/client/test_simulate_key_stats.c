/* A key_stats table is exact while it has room, and fair when it has not. */
#include "tests/unit/test.h"

#include "client/command/simulate/key_stats.h"
#include "proto/text/text.h"

#define N_MAX 4096u

/* Every second key begins with "a", and has three times the bytes. "hot" gets every tenth write. */
static void fill(struct key_stats *c, uint32_t n, int width)
{
    assert_int_equal(key_stats_init(c, N_MAX), 0);
    for (uint32_t i = 0; i < n; i++) {
        struct key_stats_entry *e =
            key_stats_take(c, slice_str(text_format("%c%0*u", "ab"[i % 2], width, i).s));

        e->n_bytes += i % 2 ? 1 : 3;
        e->n_writes += 9;
        key_stats_take(c, slice_str("hot"))->n_writes++;
    }
}

static uint64_t bytes_of(const struct key_stats *c, const char *prefix)
{
    double sum = 0;

    for (uint32_t i = 0; i < c->n; i++)
        sum += slice_begins(c->entries[i].name, slice_str(prefix)) ? c->entries[i].n_bytes : 0;
    return (uint64_t)sum;
}

static void it_is_exact_while_it_has_room(void **state)
{
    struct key_stats c;

    fill(&c, 4000, 6);
    assert_false(c.is_thinned);
    assert_int_equal(c.n, 4001);
    assert_int_equal(bytes_of(&c, "a"), 6000);
    key_stats_deinit(&c);
}

static void sums_stay_near_and_heavy_keys_exact(void **state)
{
    for (int width = 6; width < 200; width += 150) { /* entries run out first; names do */
        struct key_stats c;

        fill(&c, 60000, width);
        assert_true(c.is_thinned);
        assert_in_range(bytes_of(&c, "a"), 81000, 99000);
        assert_in_range(bytes_of(&c, "b"), 25000, 35000);
        assert_int_equal((uint64_t)key_stats_take(&c, slice_str("hot"))->n_writes, 60000);
        key_stats_deinit(&c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_exact_while_it_has_room),
        cmocka_unit_test(sums_stay_near_and_heavy_keys_exact),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
