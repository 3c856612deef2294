#!/usr/bin/python3
"""The examples of the guides to queries and indexes print what the pages say.

    test_query_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import rig  # noqa: F401
from reader import main, no_example_was_left_out

QUERIES = "docs/develop/queries.md"
INDEXES = "docs/develop/indexes.md"


def a_node_starts(reader):
    reader.start_node()


def indexes_are_created_used_and_dropped(reader):
    reader.follow(INDEXES)


def questions_are_asked_of_a_table(reader):
    reader.follow(QUERIES)


if __name__ == "__main__":
    main([a_node_starts, indexes_are_created_used_and_dropped, questions_are_asked_of_a_table,
          no_example_was_left_out])
