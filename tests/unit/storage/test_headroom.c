/* headroom: what a store may still be given, on disks of any size, full and emptied again. */
#include "tests/unit/test.h"

#include "storage/disk/headroom.h"

#define MIB (1ull << 20)
#define GIB (1ull << 30)

static const uint64_t disks[] = {256 * MIB, GIB, 2 * GIB, 8 * GIB, 1024 * GIB};

static struct headroom_look empty_disk(uint64_t fs_bytes)
{
    return (struct headroom_look){.map_bytes = 64 * 1024 * GIB,
                                  .fs_bytes = fs_bytes,
                                  .fs_free_bytes = fs_bytes,
                                  .has_reserve = true};
}

/* So much of the file system is the data file's. */
static void grow_file(struct headroom_look *look, uint64_t bytes)
{
    look->used_bytes += bytes;
    look->fs_free_bytes -= bytes;
}

static void puts_fill_a_disk_up_to_what_deletes_keep(void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(disks); i++) {
        struct headroom_look look = empty_disk(disks[i]);
        struct room room = headroom_of(&look);

        assert_int_equal(room.missing, 0);
        assert_false(room.of_map);
        assert_true(room.puts >= disks[i] / 100 * 84);
        grow_file(&look, room.puts);
        room = headroom_of(&look);
        assert_int_equal(room.puts, 0);
        assert_true(room.needed > 0);
        assert_true(look.fs_free_bytes >=
                    (disks[i] < 20 * GIB ? disks[i] / 100 * 14 : 4 * GIB - 1));
    }
}

/* The file has kept its size: all that was deleted is free inside of it. */
static void what_was_deleted_is_room(void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(disks); i++) {
        struct headroom_look look = empty_disk(disks[i]);
        uint64_t full = headroom_of(&look).puts;

        grow_file(&look, full);
        look.reusable_bytes = look.used_bytes;
        look.used_bytes = 0;
        assert_true(headroom_of(&look).puts > 0);
        assert_int_equal(headroom_of(&look).missing, 0);
    }
}

/* The file is asked for as much as makes puts possible again. */
static void where_others_have_filled_the_disk_the_file_gives_back(void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(disks); i++) {
        struct headroom_look look = empty_disk(disks[i]);
        struct room room;

        look.reusable_bytes = disks[i] / 2;
        look.fs_free_bytes = disks[i] / 4;
        assert_int_equal(headroom_of(&look).file_gives, 0);
        look.fs_free_bytes = 0;
        room = headroom_of(&look);
        assert_int_equal(room.puts, 0);
        assert_true(room.missing > 0 && room.file_gives > room.missing);
        look.reusable_bytes -= room.file_gives;
        look.fs_free_bytes += room.file_gives;
        room = headroom_of(&look);
        assert_true(room.puts > 0);
        assert_int_equal(room.file_gives, 0);
        look.reusable_bytes = look.fs_free_bytes = 0; /* then nothing helps but deletes */
        assert_int_equal(headroom_of(&look).file_gives, 0);
    }
}

static void what_is_missing_is_enough_when_it_is_free(void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(disks); i++) {
        struct headroom_look look = empty_disk(disks[i]);
        uint64_t missing;

        grow_file(&look, disks[i] - MIB);
        look.has_reserve = false;
        missing = headroom_of(&look).missing;
        assert_int_equal(headroom_of(&look).puts, 0);
        look.fs_free_bytes += missing - 1;
        assert_int_equal(headroom_of(&look).puts, 0);
        look.fs_free_bytes++;
        assert_true(headroom_of(&look).puts > 0);
        assert_int_equal(headroom_of(&look).missing, 0);
    }
}

/* What it has beyond its need goes back long before puts are refused for it. */
static void the_log_shrinks_while_the_disk_fills(void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(disks); i++) {
        struct headroom_look look = empty_disk(disks[i]);
        int64_t may = headroom_of(&look).log_spare;

        assert_in_range(may, disks[i] / 5, disks[i] / 4);
        look.fs_free_bytes -= (uint64_t)may;
        look.log_surplus_bytes = (uint64_t)may;
        assert_int_equal(headroom_of(&look).log_spare, 0);
        grow_file(&look, headroom_of(&look).puts / 2);
        assert_true(headroom_of(&look).log_spare <= -may / 3);
        assert_true(headroom_of(&look).puts > (uint64_t)may);
        grow_file(&look, headroom_of(&look).puts);
        assert_in_range(-headroom_of(&look).log_spare, may / 8 * 5, may);
    }
}

static void a_small_map_is_full_before_the_disk(void **state)
{
    struct headroom_look look = empty_disk(GIB);
    struct room room;

    look.map_bytes = 100 * MIB;
    room = headroom_of(&look);
    assert_true(room.of_map);
    grow_file(&look, 90 * MIB);
    room = headroom_of(&look);
    assert_int_equal(room.puts, 0);
    assert_true(room.needed > 0);
    assert_true(room.of_map);
    assert_in_range(room.missing, 5 * MIB, 5 * MIB + 100);
}

static void a_disk_that_cannot_be_asked_refuses_nothing(void **state)
{
    struct headroom_look look = {.map_bytes = GIB};

    assert_true(headroom_of(&look).puts > GIB / 100 * 84);
    assert_int_equal(headroom_of(&look).missing, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(puts_fill_a_disk_up_to_what_deletes_keep),
        cmocka_unit_test(what_was_deleted_is_room),
        cmocka_unit_test(where_others_have_filled_the_disk_the_file_gives_back),
        cmocka_unit_test(what_is_missing_is_enough_when_it_is_free),
        cmocka_unit_test(the_log_shrinks_while_the_disk_fills),
        cmocka_unit_test(a_small_map_is_full_before_the_disk),
        cmocka_unit_test(a_disk_that_cannot_be_asked_refuses_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
