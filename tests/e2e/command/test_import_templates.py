#!/usr/bin/python3
"""`quoit import` with --key-template and --sort-template, on one node. The rules for cells and
times are in tests/unit/client/test_import_key_template.c.

    test_import_templates.py QUOITD QUOIT [NAME...]       prints TAP
"""

import json
import sys
from datetime import datetime, timedelta, timezone

import rig
from harness import check, chosen, equal, has, run_all

OK, ERROR, USAGE, REFUSED, PARTIAL = 0, 1, 2, 9, 10
# Tomorrow is open, even if midnight passes meanwhile.
NOON = datetime.now(timezone.utc).replace(hour=12, minute=0, second=0, microsecond=0) \
    + timedelta(days=1)
DAY = NOON.strftime("%Y-%m-%d")


def imported(c, name, text, options, ok=OK, encoding="utf-8"):
    """Returns what the import says."""
    (c.root / name).write_bytes(text.encode(encoding))
    p = c.quoit(0, "--timeout", "60s", "import", c.root / name, *options.split())
    equal(p.returncode, ok, f"{options} said {p.stderr!r}; exit code")
    return " ".join(p.stderr.split())


def records(c, line):
    lines = map(json.loads, c.run(f"{line} -o jsonl").splitlines())
    return [(r["sort_key"], r["value"]) for r in lines]


def timestamps_and_values_enter_a_time_bucket_and_sort_by_time(c):
    c.run("admin bucket create days --by time --every day")
    table = f"timestamp,value\n{DAY}T12:00:00.5Z,c\n{DAY}T14:00:00+02:00,b\n{DAY}T11:59:59Z,a\n"
    advice = "--key-template '{COLUMN:day}:NAME' --sort-template '{COLUMN:utc}'"
    has(imported(c, "t.csv", table, "-b days", ok=ERROR), advice)
    has(imported(c, "t.csv", table, "-b days --key timestamp", ok=REFUSED), advice)
    has(imported(c, "t.csv", table, "-b days --key-template {timestamp:hour}:x", ok=REFUSED),
        advice)
    options = "-b days --key-template {timestamp:day}:x --sort-template {timestamp:utc} " \
              "--value value -q"
    equal(imported(c, "t.csv", table, options), "")
    objects = json.dumps({"data": [{"timestamp": int(NOON.timestamp()) * 1000 + 7, "value": "j"}]})
    has(imported(c, "t.json", objects, options, ok=ERROR), "give --time-format unix-ms.")
    imported(c, "t.json", objects, options + " --time-format unix-ms")
    sheet = f"Boiler;\r\n\r\nTimestamp;Value\r\n{NOON:%d.%m.%Y} 13:00;1,5\r\n"
    has(imported(c, "s.csv", sheet, options, ok=ERROR, encoding="utf-16"), "--time-format dmy")
    has(imported(c, "s.csv", sheet, options.replace("-q", "--time-format dmy"), encoding="utf-16"),
        "a time without an offset is taken as UTC (1 row, in line 4)")
    equal(records(c, f"scan -b days {DAY}:x"),
          [(f"{DAY}T{time}Z", value) for time, value in [
              ("11:59:59.000", "a"), ("12:00:00.000", "b"), ("12:00:00.007", "j"),
              ("12:00:00.500", "c"), ("13:00:00.000", "1,5")]])


def rows_that_collide_are_reported_and_the_advice_keeps_them(c):
    table = "t,v\n2024-03-14T09:30:00Z,a\n2024-03-14T10:30:00+01:00,b\n"
    options = "--key-template same --value v -q --sort-template {t:utc}"
    said = imported(c, "c.csv", table, options + " --dry-run")
    has(said, "1 row has the same key as an earlier one")
    has(said, "/{:row}")
    equal(imported(c, "c.csv", table, options + "/{:row}"), "")
    equal(records(c, "scan same"), [("2024-03-14T09:30:00.000Z/0000000001", "a"),
                                    ("2024-03-14T09:30:00.000Z/0000000002", "b")])


def a_corrected_file_fills_the_gap_in_its_row_numbers(c):
    options = f"--key-template rows --sort-template {{:row}} --value v --rejects {c.root}/bad.csv"
    said = imported(c, "r.csv", "k,v\nx,a\nx,b,b\nx,c\n", options, ok=PARTIAL)
    has(said, "row numbers begin at 1 in each file")
    has(said, "import the whole file again")
    check("what --rejects has written" not in said, said)
    imported(c, "r.csv", "k,v\nx,a\nx,b\nx,c\n", options)
    equal(records(c, "scan rows"), [("0000000001", "a"), ("0000000002", "b"), ("0000000003", "c")])


def braces_in_key_still_name_a_column(c):
    imported(c, "b.csv", "{id},id,v\nbraces,plain,1\n", "--key {id} --value v")
    equal(c.run("get braces"), "1")


def mistakes_name_the_option(c):
    for options, code, sentence in [
            ("", ERROR, "--key-template builds a key"),
            ("--key {a}:{b}", ERROR, "A template goes in --key-template"),
            ("--key-template {a:week}", ERROR, "with the form hour, day, month, year, utc"),
            ("--key-template {row}", ERROR, "{:row}"),
            ("--key-template {a} --format export", ERROR, "--format tsv"),
            ("--key-template {a", USAGE, "a brace has no partner"),
            ("--key-template {a} --key a", USAGE, "either --key or --key-template"),
            ("--sort-template {a}", USAGE, "needs --key or --key-template"),
            ("--key-template {a:day} --time-format epoch", USAGE, "unix-ms"),
            ("--key-template {a} --time-format unix", USAGE, "is for a time in a template")]:
        has(imported(c, "m.csv", "a,b,c\tx\n1,2,3\n", options, ok=code), sentence)


TESTS = [timestamps_and_values_enter_a_time_bucket_and_sort_by_time,
         rows_that_collide_are_reported_and_the_advice_keeps_them,
         a_corrected_file_fills_the_gap_in_its_row_numbers, braces_in_key_still_name_a_column,
         mistakes_name_the_option]

if __name__ == "__main__":
    with rig.Cluster(1) as cluster:
        sys.exit(run_all(chosen(TESTS, sys.argv[3:]), cluster))
