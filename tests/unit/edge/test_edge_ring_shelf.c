/* What has changed from one ring to the next: made, carried, and put together again. */
#include <zstd.h>

#include "server/edge/control/cluster/ring_shelf.h"
#include "tests/unit/proto/wire_sample.h"
#include "tests/unit/test.h"

#define N_PARTITIONS 16384u
#define N_MEMBERS 1000u

struct scene {
    struct ring_shelf shelf;
    struct wire_ring *ring;
    struct buf old, new, patch;
};

/* A slot changes hands. */
static void set_up(struct scene *s)
{
    *s = (struct scene){.ring = sample_ring(N_PARTITIONS, 3, N_MEMBERS)};
    s->ring->epoch = 7;
    assert_int_equal(wire_ring_pack(s->ring, &s->old), 0);
    s->ring->epoch = 8;
    ((uint32_t *)s->ring->slot_member)[3 * 5000] ^= 1;
    ((uint64_t *)s->ring->slot_incarnation)[3 * 5000] = s->ring->next_incarnation++;
    assert_int_equal(wire_ring_pack(s->ring, &s->new), 0);
    ring_shelf_put(&s->shelf, 7, buf_slice(&s->old));
}

static void tear_down(struct scene *s)
{
    ring_shelf_deinit(&s->shelf);
    sample_ring_free(s->ring);
    buf_deinit(&s->old);
    buf_deinit(&s->new);
    buf_deinit(&s->patch);
}

static void diff(struct scene *s, struct wire_ring_patch *ret)
{
    assert_int_equal(
        ring_shelf_diff(ring_shelf_find(&s->shelf, 7), buf_slice(&s->new), &s->patch, ret), 0);
}

static void a_change_is_small_and_makes_the_same_ring(void **state)
{
    struct wire_ring_patch patch;
    struct buf made = {0};
    struct scene s;

    set_up(&s);
    diff(&s, &patch);
    print_message("# a slot of %u changes hands: %zu bytes instead of %zu\n", N_PARTITIONS,
                  patch.bytes.len, s.new.len);
    assert_true(patch.bytes.len < s.new.len / 100);
    assert_int_equal(patch.from, 7);
    assert_int_equal(ring_shelf_patch(&s.shelf, &patch, &made), 0);
    assert_true(slice_equal(buf_slice(&made), buf_slice(&s.new)));
    buf_deinit(&made);
    tear_down(&s);
}

static void who_has_another_ring_makes_none(void **state)
{
    struct wire_ring_patch patch;
    struct buf made = {0};
    struct scene s;

    set_up(&s);
    diff(&s, &patch);
    patch.from_hash ^= 1;
    assert_int_equal(ring_shelf_patch(&s.shelf, &patch, &made), -ERR_NOT_YET);
    patch.from_hash ^= 1;
    patch.from = 6;
    assert_int_equal(ring_shelf_patch(&s.shelf, &patch, &made), -ERR_NOT_YET);
    patch.from = 8; /* 7 is not 8, though the latest until then */
    assert_int_equal(ring_shelf_patch(&s.shelf, &patch, &made), -ERR_NOT_YET);
    assert_int_equal(made.len, 0);
    tear_down(&s);
}

static void what_is_damaged_makes_none(void **state)
{
    struct wire_ring_patch patch;
    struct buf made = {0};
    struct scene s;

    set_up(&s);
    diff(&s, &patch);
    for (size_t i = 0; i < patch.bytes.len; i++) {
        s.patch.data[i] ^= 0x10;
        made.len = 0;
        if (ring_shelf_patch(&s.shelf, &patch, &made) == 0) /* a bit without a meaning */
            assert_true(slice_equal(buf_slice(&made), buf_slice(&s.new)));
        else
            assert_int_equal(made.len, 0);
        s.patch.data[i] ^= 0x10;
    }
    for (size_t len = patch.bytes.len; len-- > 0;) {
        patch.bytes.len = len;
        assert_int_equal(ring_shelf_patch(&s.shelf, &patch, &made), -ERR_CORRUPT);
    }
    buf_deinit(&made);
    tear_down(&s);
}

static void no_more_is_unpacked_than_a_ring_may_have(void **state)
{
    size_t n = LIMIT_REGISTER_RING_BYTES + 1;
    uint8_t *zeros = calloc(1, n), packed[4096];
    struct wire_ring_patch patch = {.from = 7};
    struct buf made = {0};
    struct scene s;

    set_up(&s);
    patch.from_hash = ring_shelf_find(&s.shelf, 7)->hash;
    patch.bytes = slice_of(packed, ZSTD_compress(packed, sizeof(packed), zeros, n, 1));
    assert_true(patch.bytes.len < sizeof(packed));
    assert_int_equal(ring_shelf_patch(&s.shelf, &patch, &made), -ERR_CORRUPT);
    free(zeros);
    tear_down(&s);
}

static void the_last_rings_are_kept(void **state)
{
    struct ring_shelf shelf = {0};

    assert_null(ring_shelf_find(&shelf, UINT64_MAX));
    for (uint64_t epoch = 10; epoch < 20; epoch++)
        ring_shelf_put(&shelf, epoch, slice_of(&epoch, sizeof(epoch)));
    ring_shelf_put(&shelf, 3, slice_str("older"));
    ring_shelf_put(&shelf, 15, slice_str("known"));
    assert_int_equal(ring_shelf_find(&shelf, UINT64_MAX)->epoch, 19);
    assert_int_equal(ring_shelf_find(&shelf, 15)->bytes.len, 8);
    assert_int_equal(ring_shelf_find(&shelf, 12)->epoch, 12);
    assert_null(ring_shelf_find(&shelf, 11));
    ring_shelf_deinit(&shelf);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_is_small_and_makes_the_same_ring),
        cmocka_unit_test(who_has_another_ring_makes_none),
        cmocka_unit_test(what_is_damaged_makes_none),
        cmocka_unit_test(no_more_is_unpacked_than_a_ring_may_have),
        cmocka_unit_test(the_last_rings_are_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
