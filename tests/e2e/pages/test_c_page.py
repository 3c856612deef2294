#!/usr/bin/python3
"""The programs of the C guide and of client/examples compile, and print what their pages say.

    test_c_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import rig  # noqa: F401
from harness import equal
from pages import blocks
from reader import SOURCE, main, no_example_was_left_out

PAGE = "docs/develop/c.md"
EXAMPLES = "client/examples/README.md"


def run_example(reader, name):
    """Compiles and runs a program of client/examples, as its README says."""
    reader.output(f"cp client/examples/{name} .")
    heading, = (h for h in blocks(SOURCE / EXAMPLES, "console") if h.startswith(name))
    reader.follow(EXAMPLES, heading)


def the_cluster_of_the_tour_starts(reader):
    reader.start_tour_cluster()


def the_program_of_the_library_compiles_and_runs(reader):
    reader.save(PAGE, "c", "Your first program", "hello.c")
    # In the place of an installed library.
    (reader.root / "libquoit.pc").write_text(
        "Name: libquoit\nDescription: not installed\nVersion: 0\n"
        "Cflags: -Iclient -Wall -Wextra -Werror\n"
        "Libs: -Lbuild/client -lquoit -Wl,-rpath,build/client\n")
    reader.output("export PKG_CONFIG_PATH=$PWD")
    reader.follow(PAGE, "Your first program")
    equal(reader.output("build/client/quoit get greeting").strip(), "hello, world")


def the_iterator_of_the_library_goes_on_from_its_token(reader):
    run_example(reader, "reverse_scan.c")


def the_select_of_the_library_counts(reader):
    run_example(reader, "sql_group_by.c")


def the_watch_of_the_library_goes_on_from_its_token(reader):
    run_example(reader, "follow_changes.c")


def the_loop_of_the_library_loses_no_word(reader):
    run_example(reader, "compare_and_set.c")


def the_lock_of_the_library_is_taken(reader):
    run_example(reader, "lease_lock.c")


def the_transfer_of_the_library_is_paid_once(reader):
    run_example(reader, "pay.c")


if __name__ == "__main__":
    main([the_cluster_of_the_tour_starts, the_program_of_the_library_compiles_and_runs,
          the_iterator_of_the_library_goes_on_from_its_token, the_select_of_the_library_counts,
          the_watch_of_the_library_goes_on_from_its_token, the_loop_of_the_library_loses_no_word,
          the_lock_of_the_library_is_taken, the_transfer_of_the_library_is_paid_once,
          no_example_was_left_out])
