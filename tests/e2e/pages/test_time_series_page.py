#!/usr/bin/python3
"""The examples of the time series tutorial print what the page says, and its claims hold.

    test_time_series_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import re

import rig  # noqa: F401
from harness import check, equal
from pages import examples
from reader import SOURCE, main, no_example_was_left_out

PAGE = "docs/start/time-series.md"
IMPORT, QUERY = "Import the readings", "Query the last 24 hours"
REFUSED = 9
# Yesterday, today, the two days ahead, and one more if midnight passes meanwhile.
FEW = " --max-partitions 5"


def last_command(heading):
    return examples(SOURCE / PAGE, heading)[-1].command


def the_cluster_of_the_tour_starts(reader):
    reader.start_tour_cluster()
    reader.output("export TZ=EAST-13")  # the file's dates are not those of UTC


def a_week_is_imported_and_a_second_import_adds_nothing(reader):
    reader.follow(PAGE, IMPORT)
    reader.output(last_command(IMPORT))
    equal(int(reader.output("quoit count -q -b readings")), 2 * 7 * 24)


def a_reading_gets_the_keys_that_the_page_names(reader):
    time, key, sort = re.search(r"`(20\S+)` gets the key `(\S+)`.*?`(\S+Z)`",
                                (SOURCE / PAGE).read_text(), re.S).groups()
    (reader.root / "one.csv").write_text(f"time,sensor,temp\n{time},north,1\n")
    shown = reader.output(last_command(IMPORT).replace("/tmp/readings.csv", "one.csv --dry-run"))
    equal(shown.split()[:3], [key, "--sort", sort])


def the_query_reads_only_recent_days(reader):
    reader.follow(PAGE, QUERY)
    reader.output(last_command(QUERY) + FEW)
    equal(reader.type("quoit query 'SELECT count(*) FROM readings'" + FEW)[0], REFUSED)


def a_reading_from_python_is_in_the_next_result(reader):
    reader.save(PAGE, "python", "Add live readings", "live.py")
    reader.python("live.py")
    equal(reader.output(last_command(QUERY)).splitlines()[1].split(), ["north", "25", "11.0"])


def archived_days_are_read_only_with_the_option(reader):
    reader.follow(PAGE, "Archive old days")
    equal(int(reader.output("quoit count -q -b readings $(date -u -d '-5 days' +%F)")), 2 * 24)
    check(reader.type("quoit count -b readings")[0] != 0, "archived days read as empty")


if __name__ == "__main__":
    main([the_cluster_of_the_tour_starts, a_week_is_imported_and_a_second_import_adds_nothing,
          a_reading_gets_the_keys_that_the_page_names, the_query_reads_only_recent_days,
          a_reading_from_python_is_in_the_next_result, archived_days_are_read_only_with_the_option,
          no_example_was_left_out],
         needing_python=[a_reading_from_python_is_in_the_next_result])
