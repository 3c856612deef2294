#!/usr/bin/python3
"""The examples of the tutorial print what the page says.

    test_tutorial_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import rig  # noqa: F401
from reader import main, no_example_was_left_out

PAGE = "docs/start/multi-tenant-service.md"


def the_cluster_of_the_tour_starts(reader):
    reader.start_tour_cluster()


def the_service_is_built(reader):
    reader.follow(PAGE)


if __name__ == "__main__":
    main([the_cluster_of_the_tour_starts, the_service_is_built, no_example_was_left_out])
