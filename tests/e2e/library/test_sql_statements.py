#!/usr/bin/python3
"""Generated statements that run on SQLite give the rows that SQLite gives from ordinary tables,
with and without pushdown and indexes, and no warning about types. Those that the nodes can run
alone have the same answer on SQLite, also over mixed types.

    test_sql_statements.py QUOITD QUOIT LIBRARY_SQL [N/4 | NAME...]       prints TAP

QUOIT_TEST_SEED=N draws other statements.
"""

import os
import random
import sys
from collections import Counter
from pathlib import Path

import rig  # noqa: F401
import sql_queries
import sql_statements
from harness import check, equal, main
from sql_site import LAYOUTS, MODES, Site, handles, report
from sql_warnings import of_types

LIBRARY = Path(sys.argv[3]).resolve()
SEED = int(os.environ.get("QUOIT_TEST_SEED", 0))
IS_QUICK = os.environ.get("QUOIT_TEST_QUICK", "0") not in ("", "0")
FEATURES = ["LEFT", "FULL", "INNER", "EXISTS", "IN (SELECT", "OVER", "HAVING", "WITH", "UNION"]


def failure(opened, sql, parameters, judge, is_clean=False):
    """A list with the first one, if a handle has one."""
    for mode, handle in opened.items():
        try:
            answer = handle.ends("END", sql, *parameters)
            judge(answer["rows"])
            check(not (is_clean and of_types(answer["remarks"])), f"it warns: {answer['remarks']}")
        except AssertionError as e:
            return [f"QUOIT_TEST_SQL={mode} {sql} {parameters}\n  {str(e).replace(sql, '')}"]
    return []


def statements(n, seed, has_indexes):
    twin, rng = sql_statements.Twin(200), random.Random(seed + 10 * SEED)
    seen, failures = Counter(), []
    with Site(3) as c, handles(LIBRARY, c, "", "nothing") as opened:
        for bucket, layout in (("chars", LAYOUTS["range"]), ("cats", LAYOUTS["hash"]),
                               ("points", LAYOUTS["hash"] + " --kind strong")):
            c.load(bucket, twin.records[bucket], layout)
            c.index(bucket, sql_statements.INDEXED if has_indexes else None)
        c.wait_for_indexes()
        while seen["statements"] < (min(n, 150) if IS_QUICK else n):
            statement = sql_statements.Statement(rng, twin)
            expected = twin.rows(statement)
            if expected is None or (not expected and rng.random() < 0.6):  # those show little
                continue
            failures += failure(opened, statement.sql, statement.parameters,
                                lambda rows: statement.check(rows, expected), is_clean=True)
            seen.update([word for word in FEATURES if expected and word in statement.sql],
                        statements=1, answered=bool(expected),
                        nulls=any(None in row for row in expected))
    print(f"# {dict(seen)}")
    report(failures)
    check(seen["answered"] > seen["statements"] / 2 and all(map(seen.get, FEATURES + ["nulls"])),
          "the statements have tried too little")


def mixed_types(n, seed):
    """sql_queries knows the answers of the nodes. SQLite leaves the order of ties open."""
    twin, rng = sql_queries.Twin(sql_queries.characters(200)), random.Random(seed + 10 * SEED)
    failures, n_grouped = [], 0
    with Site(1) as c, handles(LIBRARY, c, *MODES) as opened:
        c.load_twin(twin, ["range-lww"])
        for _ in range(min(n, 60) if IS_QUICK else n):
            query = sql_queries.Query(rng, twin, "range-lww", rng.choice(["", None]))
            query.is_ordered = False
            failures += failure(opened, query.sql, query.parameters,
                                lambda rows: query.check(rows, None))
            if query.groups:
                n_grouped += 1
                expected = sorted(map(repr, opened[""].rows(query.sql, *query.parameters)))
                sql = "{} HAVING count(*) > 0{}{}".format(*query.sql.partition(" ORDER BY "))
                failures += failure(opened, sql, query.parameters,
                                    lambda rows: equal(sorted(map(repr, rows)), expected, "rows"))
    print(f"# {n_grouped} grouped queries were repeated with HAVING")
    report(failures)
    check(n_grouped, "no query had groups")


def a_few_of_each_kind():
    statements(150, 1, has_indexes=True)
    mixed_types(60, 1)


def without_indexes():
    statements(1500, 2, has_indexes=False)


def with_indexes():
    statements(1500, 3, has_indexes=True)


def having_changes_no_answer_over_mixed_types():
    mixed_types(1200, 4)


main([a_few_of_each_kind, without_indexes, with_indexes, having_changes_no_answer_over_mixed_types],
     sys.argv[4:])
