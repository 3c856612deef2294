#!/usr/bin/python3
"""The examples of docs/concepts/partitioning.md work, and print what the page says. They add nodes
whose names and ports other pages use too, so they have a session of their own beside test_docs.py.

    test_partitioning_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import sys
import tempfile
from pathlib import Path

import rig
from harness import equal, run_all
from pages import blocks
from test_docs import SOURCE, Reader

PAGE = "docs/concepts/partitioning.md"


def the_tour_makes_three_nodes(reader):
    reader.follow("README.md", "First commands")
    reader.follow("README.md", "Tour")


def orders_are_listed_in_order(reader):
    reader.follow(PAGE, "Orders by customer")


def partitions_are_split_and_merged_by_hand_or_not(reader):
    reader.follow(PAGE, "Split and merge")
    reader.follow(PAGE, "The steward")


def the_records_of_a_region_are_pinned_to_its_nodes(reader):
    reader.follow(PAGE, "Residency")
    equal(reader.output("quoit ls -b orders --consistency all").split(),
          ["ada:1", "hal:1", "hal:2", "olga:1", "zoe:1"], "orders after nodes were added")


def a_partition_is_dropped_and_opened(reader):
    reader.follow(PAGE, "Drop and open")


def a_tenant_gets_its_nodes(reader):
    reader.follow(PAGE, "One tenant moves")


def a_time_bucket_takes_the_writes_of_today(reader):
    reader.follow(PAGE, "Time series")


def a_bucket_gets_another_scheme(reader):
    reader.follow(PAGE, "Another scheme")


def no_example_was_left_out(reader):
    equal({heading for page, heading in reader.followed if page == PAGE},
          set(blocks(SOURCE / PAGE, "console")), "sections with examples")


def main():
    tests = [the_tour_makes_three_nodes, orders_are_listed_in_order,
             partitions_are_split_and_merged_by_hand_or_not,
             the_records_of_a_region_are_pinned_to_its_nodes, a_partition_is_dropped_and_opened,
             a_tenant_gets_its_nodes, a_time_bucket_takes_the_writes_of_today,
             a_bucket_gets_another_scheme, no_example_was_left_out]
    with tempfile.TemporaryDirectory(dir=rig.scratch()) as scratch:
        reader = Reader(Path(scratch))
        try:
            return run_all(tests, reader)
        finally:
            reader.close()


if __name__ == "__main__":
    sys.exit(main())
