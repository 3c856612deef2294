#!/usr/bin/python3
"""The examples of the guides to queries, indexes and listings print what the pages say.

    test_query_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import rig  # noqa: F401
from pages import Example
from reader import main, no_example_was_left_out

QUERIES = "docs/develop/queries.md"
INDEXES = "docs/develop/indexes.md"
LISTINGS = "docs/develop/listings.md"


def a_node_starts(reader):
    reader.start_node()


def indexes_are_created_used_and_dropped(reader):
    reader.follow(INDEXES)
    reader.run(Example("quoit admin index drop by_age -b people --yes -q", []))
    reader.run(Example("quoit admin bucket drop people --yes -q", []))


def orders_are_listed(reader):
    reader.follow(LISTINGS)


def questions_are_asked_of_a_table(reader):
    reader.follow(QUERIES)


def what_the_guide_says_in_words_holds(reader):
    mistake = "SELECT name FROM users WHERE age >> 30"
    reader.run(Example(f'quoit query "{mistake}" || echo "exit $?"',
                       ["quoit: query: ...", "...", mistake, "^", "exit 2"]))
    reader.run(Example('quoit query -q "SELECT name FROM users WHERE age > 30 OR NOT age > 30 '
                       'ORDER BY name"', ["Ann", "Bo", "Cy", "Dee"]))
    reader.run(Example("quoit query \"SELECT count(*) FROM users WHERE age != '31' OR "
                       'age >= -1e999"', ["4", "quoit: query: 5 records read."]))
    reader.run(Example("quoit put -b users 6 '{\"tags\":[\"blue\",\"red\"]}'", []))
    for condition, count in [("CAST(age AS INTEGER) > 30", "4"), ("'red' IN tags", "1"),
                             ("coalesce(age, 0) > 99", "1"), ("name LIKE '%E'", "0"),
                             ("name ILIKE '%E'", "2")]:
        reader.run(Example(f'quoit query -q "SELECT count(*) FROM users WHERE {condition}"',
                           [count]))


if __name__ == "__main__":
    main([a_node_starts, indexes_are_created_used_and_dropped, orders_are_listed,
          questions_are_asked_of_a_table, what_the_guide_says_in_words_holds,
          no_example_was_left_out])
