#!/usr/bin/python3
"""Times in SQL's date functions, on one node. The forms are in tests/unit/proto/test_time_text.c.

    test_times.py QUOITD QUOIT [NAME...]       prints TAP
"""

import json
import os
import sqlite3
import sys
import time

import rig
from harness import chosen, equal, has, run_all

REFUSED = 9
SAME = ["2024-03-14T09:30:00+0000", "2024-03-14 10:30:00+01", "2024-03-14 09:30:00 UTC",
        "2024-03-14t09:30:00,0z", "2024-03-15T08:30+23:00", "2024-03-14T09:29:60Z",
        "20240314T0930Z", "Thu, 14 Mar 2024 9:30 AM GMT", 1710408600, 1710408600.25]


def load(c, name, times):
    c.create(name)
    c.run(f"import -b {name} -",
          stdin="".join(f"{key}\t{json.dumps({'at': at})}\n" for key, at in enumerate(times)))


def ask(c, text, *parameters):
    """Returns the rows and the warnings."""
    told = c.told("query", text, *parameters)
    return [tuple(row.values()) for row in told["rows"]], " ".join(told["remarks"])


def date_functions_read_every_spelling(c):
    load(c, "same", SAME)
    equal(ask(c, "SELECT date(at), time(at), unixepoch(at), strftime('%H', at, '+1 hour'), "
                 "round(julianday(at), 2), count(*) FROM same GROUP BY 1, 2, 3, 4, 5"),
          ([("2024-03-14", "09:30:00", 1710408600, "10", 2460383.9, len(SAME))], ""))
    equal(ask(c, "SELECT date('2024-03'), datetime(?), date(-1)", SAME[1]),
          ([("2024-03-01", "2024-03-14 09:30:00", "1969-12-31")], ""))


def what_sqlite_reads_keeps_its_answer(c):
    times = ["'12:30'", "2460383.5", "'2460383.5'", "0", "'2024-02-30'", "'2024-03-14 09:30'",
             "'2024-03-14  09:30 Z'", "'2024-03-14T09:30:59.9996-05:00'",
             "'0001-01-01 00:00+01:00'"]
    calls = [f"strftime('%Y-%m-%d %H:%M:%f', {at}{modifier})"
             for at in times for modifier in ("", ", 'utc'", ", 'localtime'", ", 'start of day'")]
    calls += [f"datetime({at}, {unit})" for at in (1710408600, 86400, -5)
              for unit in ("'unixepoch'", "'AUTO'", "'julianday'", "'unix' || 'epoch'")]
    text = "SELECT " + ", ".join(f"{call} AS c{i}" for i, call in enumerate(calls))
    equal(ask(c, text)[0], sqlite3.connect(":memory:").execute(text).fetchall())


def a_time_that_cannot_be_read_is_reported(c):
    load(c, "odd", ["2024-03-14", "3/4/2024", 1710408600250, True])
    rows, warnings = ask(c, "SELECT count(date(at)) FROM odd")
    equal(rows, [(1,)])
    has(warnings, "gives NULL for 3 ")
    for condition in "at > date('24.12.1990')", "_key > date(?)", "date(?) IS NOT NULL":
        parameters = ["24.12.1990"] * condition.count("?")
        rows, warnings = ask(c, f"SELECT _key FROM odd WHERE {condition}", *parameters)
        equal(rows, [])
        has(warnings, "24.12.1990")
    has(c.run("query --yes", "DELETE FROM odd WHERE _key > coalesce(date('24.12.1990'), '')",
              ok=REFUSED), "24.12.1990")
    equal(ask(c, "SELECT count(*) FROM odd WHERE date(NULL) IS NULL"), ([(4,)], ""))


TESTS = [date_functions_read_every_spelling, what_sqlite_reads_keeps_its_answer,
         a_time_that_cannot_be_read_is_reported]

if __name__ == "__main__":
    os.environ["TZ"] = rig.ENV["TZ"] = "EST5EDT"  # so that 'utc' and 'localtime' do something
    time.tzset()
    with rig.Cluster(1) as cluster:
        sys.exit(run_all(chosen(TESTS, sys.argv[3:]), cluster))
