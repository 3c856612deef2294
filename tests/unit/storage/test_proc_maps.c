/* proc_maps: whose mapping is it? Lines as the kernel writes them. */
#include "tests/unit/test.h"

#include "storage/disk/proc_maps.h"

#define DATA "7f1000000000-7f2000000000 r--s 00000000 00:2f 257                        "

static struct proc_maps_line parsed(const char *line)
{
    struct proc_maps_line m;

    assert_true(proc_maps_parse(line, &m));
    return m;
}

static void a_mapping_is_known_by_the_path_of_its_file(void **state)
{
    struct proc_maps_line m = parsed(DATA "/var/lib/quoit/store/data.mdb\n");

    assert_true(m.first == 0x7f1000000000 && m.last == 0x7f2000000000);
    assert_true(proc_maps_is_of(&m, "/var/lib/quoit/store/data.mdb"));
    assert_false(proc_maps_is_of(&m, "/var/lib/quoit/store/lock.mdb"));
    assert_false(proc_maps_is_of(&m, "/var/lib/quoit/store/data.mdb2"));
    assert_false(proc_maps_is_of(&m, "/var/lib/quoit/store/data"));
}

static void a_path_may_hold_anything(void **state)
{
    struct proc_maps_line m = parsed(DATA "/a b/two\\012lines/data.mdb (deleted)\n");

    assert_true(proc_maps_is_of(&m, "/a b/two\nlines/data.mdb (deleted)"));
    assert_false(proc_maps_is_of(&m, "/a b/two"));
    m = parsed(DATA "/a\\012b\n");
    assert_true(proc_maps_is_of(&m, "/a\\012b")); /* a name with a backslash is written as it is */
}

static void memory_without_a_file_is_nobodys(void **state)
{
    struct proc_maps_line m = parsed("7ffc00000000-7ffc00001000 rw-p 00000000 00:00 0 \n");

    assert_false(proc_maps_is_of(&m, "/var/lib/quoit/store/data.mdb"));
    assert_false(proc_maps_is_of(&m, ""));
    assert_false(proc_maps_parse("VmFlags: rd mr mw me ms\n", &m));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_mapping_is_known_by_the_path_of_its_file),
        cmocka_unit_test(a_path_may_hold_anything),
        cmocka_unit_test(memory_without_a_file_is_nobodys),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
