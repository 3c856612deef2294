#!/usr/bin/python3
"""Times in SQL's date functions and in `quoit import`, on one node. Their forms are in
tests/unit/proto/test_time_text.c.

    test_times.py QUOITD QUOIT [NAME...]       prints TAP
"""

import json
import os
import sqlite3
import sys
import time

import rig
from harness import chosen, equal, has, run_all

OK, USAGE, REFUSED, PARTIAL = 0, 2, 9, 10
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


def imported(c, name, times, options, ok=OK):
    """Returns what the import says, and the keys and times in the order of the times."""
    table = c.root / "times.csv"
    table.write_text("id,t\n" + "".join(f"{key},{at}\n" for key, at in enumerate(times)))
    c.create(name)
    p = c.quoit(0, "--timeout", "60s", "import", "-q", "-b", name, table, *options.split())
    equal(p.returncode, ok, f"{options} said {p.stderr!r}; exit code")
    return " ".join(p.stderr.split()), ask(c, f"SELECT _key, t FROM {name} ORDER BY t")[0]


def fractions_that_sort_wrongly_are_reported_and_can_be_padded(c):
    times = [f"2024-03-14 07:30:{seconds}+00" for seconds in ("00", "00.5", "00.55", "01")]
    said, rows = imported(c, "trimmed", times, "--key id --types t=date")
    has(said, "give t=date:2 in --types")
    equal(dict(rows)["1"], "2024-03-14T07:30:00.5Z")
    said, rows = imported(c, "padded", times, "--key id --types t=date:2")
    equal((said, [key for key, _ in rows]), ("", list("0123")))
    has(imported(c, "mixed", [times[0], "2024-03-14 07:30"], "--key id --types t=date")[0],
        "Give their --time-zone")


def a_time_zone_converts_local_times_and_rejects_unclear_ones(c):
    times = ["2024-01-15 12:00", "2024-03-31 03:00", "2024-07-01", "2024-10-27 02:30+01:00",
             "2099-07-01 12:00", "2024-03-31 02:30", "2024-10-27 02:30"]
    utc = ["2024-01-15T11:00:00Z", "2024-03-31T01:00:00Z", "2024-07-01", "2024-10-27T01:30:00Z",
           "2099-07-01T10:00:00Z"]
    for name, options, column, expected in [
            ("typed", "--key id --types t=date", 1, utc),
            ("styled", "--key id --types date-dmy", 1, utc),
            ("keyed", "--key-template {t:hour}", 0, [(at + "T00")[:13] for at in utc])]:
        said, rows = imported(c, name, times, options + " --time-zone Europe/Berlin", PARTIAL)
        equal([row[column] for row in rows], expected)
        has(said, "skip")
        has(said, "occurs twice")
    equal(imported(c, "fixed", times[:1], "--key t --types t=date --time-zone -05:30"),
          ("", [("2024-01-15T17:30:00.000000000Z", "2024-01-15T17:30:00Z")]))
    for i, (options, advice) in enumerate([
            ("--types t=date --time-zone Europe/Berln", "no such zone"),
            ("--types t=date --time-zone Europe", "no such zone"),
            ("--types auto --time-zone UTC", "times that are converted")]):
        said, rows = imported(c, f"refused{i}", times, "--key id " + options, USAGE)
        has(said, advice)
        equal(rows, [])


TESTS = [date_functions_read_every_spelling, what_sqlite_reads_keeps_its_answer,
         a_time_that_cannot_be_read_is_reported,
         fractions_that_sort_wrongly_are_reported_and_can_be_padded,
         a_time_zone_converts_local_times_and_rejects_unclear_ones]

if __name__ == "__main__":
    os.environ["TZ"] = rig.ENV["TZ"] = "EST5EDT"  # so that 'utc' and 'localtime' do something
    time.tzset()
    with rig.Cluster(1) as cluster:
        sys.exit(run_all(chosen(TESTS, sys.argv[3:]), cluster))
