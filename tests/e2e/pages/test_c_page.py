#!/usr/bin/python3
"""The programs of the guide to the C library compile, and print what the page says.

    test_c_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import rig  # noqa: F401
from harness import equal
from reader import main, no_example_was_left_out

PAGE = "docs/develop/c.md"


def the_cluster_of_the_tour_starts(reader):
    reader.start_tour_cluster()


def the_program_of_the_library_compiles_and_runs(reader):
    reader.save(PAGE, "c", "A program to copy", "hello.c")
    # In the place of an installed library.
    (reader.root / "libquoit.pc").write_text(
        "Name: libquoit\nDescription: not installed\nVersion: 0\n"
        "Cflags: -Iclient -Wall -Wextra -Werror\n"
        "Libs: -Lbuild/client -lquoit -Wl,-rpath,build/client\n")
    reader.output("export PKG_CONFIG_PATH=$PWD")
    reader.follow(PAGE, "A program to copy")
    equal(reader.output("build/client/quoit get greeting").strip(), "hello, world")


def the_iterator_of_the_library_goes_on_from_its_token(reader):
    reader.save(PAGE, "c", "Scans and range deletes", "last.c")
    reader.follow(PAGE, "Scans and range deletes")


def the_select_of_the_library_counts(reader):
    reader.save(PAGE, "c", "Selects", "cities.c")
    reader.follow(PAGE, "Selects")


def the_watch_of_the_library_goes_on_from_its_token(reader):
    reader.save(PAGE, "c", "Watches", "news.c")
    reader.follow(PAGE, "Watches")


def the_loop_of_the_library_loses_no_word(reader):
    reader.save(PAGE, "c", "Strong buckets", "append.c")
    reader.follow(PAGE, "Strong buckets")


def the_lock_of_the_library_is_taken(reader):
    reader.save(PAGE, "c", "Locks", "nightly.c")
    reader.follow(PAGE, "Locks")


def the_transfer_of_the_library_is_paid_once(reader):
    reader.save(PAGE, "c", "Transactions", "pay.c")
    reader.follow(PAGE, "Transactions")


if __name__ == "__main__":
    main([the_cluster_of_the_tour_starts, the_program_of_the_library_compiles_and_runs,
          the_iterator_of_the_library_goes_on_from_its_token, the_select_of_the_library_counts,
          the_watch_of_the_library_goes_on_from_its_token, the_loop_of_the_library_loses_no_word,
          the_lock_of_the_library_is_taken, the_transfer_of_the_library_is_paid_once,
          no_example_was_left_out])
