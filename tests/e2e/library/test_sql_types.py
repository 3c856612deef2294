#!/usr/bin/python3
"""Over untidy records, a type error that affects a result gives a warning or a refusal, and a
statement without one gives the right answer and no warning. sql_judge.py draws and judges them.

    test_sql_types.py QUOITD QUOIT LIBRARY_SQL [N/3 | NAME...]       prints TAP

QUOIT_TEST_SEED=N draws other records and statements.
"""

import json
import os
import random
import sys
from collections import Counter
from pathlib import Path
from unittest import mock

import rig
import sql_judge
from harness import check, equal, main
from sql_judge import CLEAN, HARMLESS, WRONG
from sql_site import MODES, Site, handles, report
from sql_warnings import of_types

LIBRARY = Path(sys.argv[3]).resolve()
SEED = int(os.environ.get("QUOIT_TEST_SEED", 0))
IS_QUICK = os.environ.get("QUOIT_TEST_QUICK", "0") not in ("", "0")
LAYOUT = "--kind strong --by hash --parts 2"
REFUSED = 9  # the exit code
FEATURES = ["LEFT JOIN", "._key =", " IN (SELECT", "NOT IN (SELECT", "EXISTS", "FROM (SELECT",
            "CASE", "FILTER", "sum(", "max(", "ORDER BY", "date(", "typeof", "CAST", "UPDATE",
            "DELETE"]


def rows_of(answer):
    """library_sql gives an array as its kind and text."""
    return [[json.loads(v[1]) if isinstance(v, list) else v for v in row] for row in answer["rows"]]


def execute(c, sql, mode=""):
    with mock.patch.dict(rig.ENV, QUOIT_TEST_SQL=mode):
        return c.quoit(0, "query", sql, "--yes", "-o", "json")


def contents(handle, bucket):
    return dict(rows_of(handle.ends("END", f"SELECT _key, _value FROM {bucket}")))


def judge_warnings(verdict, warnings):
    check(verdict.kind != CLEAN or not warnings, f"it warns: {warnings}")
    check(verdict.kind != WRONG or warnings, "it does not warn")


def judge_query(handle, statement, verdict):
    answer = handle.ends("END", statement.sql)
    judge_warnings(verdict, of_types(answer["remarks"]))
    if not of_types(answer["remarks"]):
        equal(verdict.comparable(rows_of(answer)), verdict.expected, "rows")


def judge_write(c, handle, mode, statement, verdict, before):
    def comparable(records):
        return {(key, name, sql_judge.canonical(v))
                for key, record in records.items() for name, v in record.items()}

    done = execute(c, statement.sql, mode)
    after, expected = contents(handle, "orders"), dict(before)
    if after != before:
        c.run("put -b orders -", stdin="".join(f"{key}\t{json.dumps(record)}\n" for key, record
                                               in before.items() if after.get(key) != record))
    if done.returncode:
        check(done.returncode == REFUSED and after == before, f"it fails: {done.stderr!r}")
        return check(not verdict.only_skips, f"it is refused: {done.stderr!r}")
    check(not verdict.destroys, "it is not refused")
    judge_warnings(verdict, of_types(json.loads(done.stdout)["remarks"]))
    for key, value in verdict.rows:
        if statement.sql.startswith("DELETE"):
            del expected[key]
        else:
            expected[key] = before[key] | {"v": value}
    equal(comparable(after) ^ comparable(expected), set(), "fields that differ")


def statements(n, seed, has_indexes):
    """A query runs in every mode. A write costs processes, so the modes take turns."""
    rng, seen, failures = random.Random(seed + 100 * SEED), Counter(), []
    buckets = {"orders": sql_judge.records(rng, 12), "customers": sql_judge.records(rng, 7)}
    with Site(1) as c, handles(LIBRARY, c, *MODES) as opened:
        for name, records in buckets.items():
            c.load(name, [(key, None, record) for key, record in records.items()], LAYOUT)
            c.index(name, sql_judge.INDEXED if has_indexes else None)
        c.wait_for_indexes()
        for i in range(n):
            statement = sql_judge.Statement(rng)
            verdict = sql_judge.Verdict(statement, buckets)
            seen[verdict.kind] += 1
            seen.update((f, verdict.kind) for f in FEATURES if f in statement.sql)
            try:
                if statement.where:
                    mode = MODES[i % len(MODES)]
                    seen.update(destroys=int(verdict.destroys),
                                skips=int(verdict.kind == WRONG and verdict.only_skips))
                    judge_write(c, opened[""], mode, statement, verdict, buckets["orders"])
                else:
                    for mode, handle in opened.items():
                        judge_query(handle, statement, verdict)
            except AssertionError as e:
                failures.append(f"QUOIT_TEST_SQL={mode} {statement.sql}\n  {verdict.kind}, but {e}")
    print(f"# seed {seed}: { {k: v for k, v in seen.items() if isinstance(k, str)} }")
    report(failures)
    check(min(seen[CLEAN], seen[WRONG]) > n / 5 and seen[HARMLESS] > n / 25,
          f"a verdict is too rare: {seen}")
    return seen


def many_statements(seeds, has_indexes):
    seen = sum((statements(150 if IS_QUICK else 500, seed, has_indexes) for seed in seeds),
               Counter())
    check(seen["destroys"] and seen["skips"]
          and all(seen[feature, kind] for feature in FEATURES for kind in (CLEAN, WRONG)),
          f"the statements have tried too little: {seen}")


def a_few_statements():
    statements(100, 1, has_indexes=True)


def without_indexes():
    many_statements(range(2, 6), has_indexes=False)


def with_indexes():
    many_statements(range(6, 10), has_indexes=True)


main([a_few_statements, without_indexes, with_indexes], sys.argv[4:])
