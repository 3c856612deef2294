#!/usr/bin/python3
"""Queries and indexes in the Python package, with the blocking and the asyncio client.

    test_python_queries.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE        prints TAP
"""

import asyncio
import functools
import itertools
import os
import pickle
import signal
import sqlite3
import sys
import unittest

import rig  # noqa: F401
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from python_clients import Cluster, connect_aio, load, raises

load(sys.argv[3])
import quoit  # noqa: E402

ANN = {"name": "Änn", "age": 41, "tall": 1.75, "admin": True, "tags": ["a", {"b": None}],
       "big": 2**63 - 1}
N_ROWS = 1500  # several batches
ENDLESS = "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) "
NUMBERS = itertools.count()
TESTS = []


def both(test):
    @functools.wraps(test)
    def run(c):
        for connect in quoit.connect, connect_aio:
            with connect(c.endpoints, timeout=30, pool_size=1) as db:
                test(c, db)
    TESTS.append(run)
    return test


@both
def rows_have_types_places_and_names(_, db):
    rows = db.query("SELECT name, age, tall, admin, tags, big, none FROM users WHERE age > ?", 30)
    row, = rows
    equal(repr(dict(row)), repr({**ANN, "none": None}))
    equal((row[1], row["age"], row[-2:], rows.columns),
          (41, 41, (ANN["big"], None), (*ANN, "none")))
    equal(pickle.loads(pickle.dumps(row))["name"], "Änn")
    raises(KeyError, "nobody", lambda: row["nobody"])
    equal(list(db.query("SELECT sum(big) FROM users")), [(2**64 - 2,)])
    equal(list(db.query("SELECT * FROM users WHERE _key IN ('ann', ?) ORDER BY _key", b"\xff")),
          [("ann", "", ANN), (b"\xff", "", b"no JSON")])


@both
def parameters_keep_their_types(_, db):
    for path, value, n in [("age", 41, 1), ("age", "41", 0), ("tall", 1.75, 1), ("admin", True, 1),
                           ("admin", 1, 0), ("name", "Änn", 1), ("name", None, 0)]:
        equal(next(db.query(f"SELECT count(*) FROM users WHERE {path} = ?", value)), (n,), value)
    rows = db.query("SELECT age FROM users WHERE name > 30")
    equal((list(rows), rows.columns, len(rows.remarks)), ([], ("age",), 1))


@both
def skipped_records_are_logged_once_and_long_integers_are_exact(_, db):
    name = f"mixed{next(NUMBERS)}"
    db.create_bucket(name, by="hash", parts=1)
    records = {"a": {"n": 2**70}, "b": {"n": 2**70 + 1}, "c": {"n": "none"}}
    db.bucket(name, codec="json").put_many(records, consistency="all")  # any one replica counts
    with unittest.TestCase().assertLogs("quoit", "WARNING") as log:
        for _ in range(2):
            equal(list(db.query(f"SELECT n FROM {name} WHERE n = ?", 2**70 + 1)), [(2**70 + 1,)])
    line, = log.output
    has(line, "skipped 1 record where n is a string")


@both
def mistakes_are_raised(_, db):
    def run(*args, **options):
        return list(db.query(*args, **options))

    asked = "SELECT age FROM users WHERE age = ?"
    raises(quoit.Invalid, "at character 23, 'HAVING x'", run, 'SELECT "ä" FROM users HAVING x')
    raises(quoit.Invalid, "at the end", run, "SELECT age FROM")
    raises(quoit.Invalid, "parameter", run, asked)
    raises(quoit.Invalid, "zero byte", run, "SELECT age FROM users\0")
    raises(quoit.Invalid, "finite", run, asked, float("nan"))
    raises(quoit.Invalid, "parameter", run, asked, 2**127)
    raises(TypeError, "one argument for each", run, asked, [1])
    raises(quoit.Invalid, "4 partitions", run, asked, 1, max_partitions=1)
    raises(quoit.Invalid, "token", run, asked, 1, page="nonsense")
    raises(quoit.NoSuchBucket, "nowhere", run, "SELECT age FROM nowhere")


@both
def a_query_that_loses_its_handle_repeats_and_skips_nothing(_, db):
    def interrupted(rows):
        for i, (n,) in enumerate(rows):
            if i % 200 == 0:
                db.get("takes the only handle")
            yield n

    asked = "SELECT n FROM numbers LIMIT 1100"
    rows = db.query(asked)
    first = list(interrupted(rows))
    equal(len(first), 1100, "rows")
    rows = db.query(asked, page=rows.page)
    some = [n for n, in itertools.islice(rows, 7)]
    rows = db.query(asked, page=rows.page)
    equal((sorted(first + some + list(interrupted(rows))), rows.page), (list(range(N_ROWS)), None))
    equal(list(interrupted(db.query("SELECT n FROM numbers ORDER BY n"))), list(range(N_ROWS)))
    equal(list(db.query("SELECT n FROM numbers LIMIT 0")), [])


@both
def indexes_are_created_used_listed_and_dropped(_, db):
    asked = "SELECT _key FROM users USE INDEX (by_name) WHERE name = ?"
    equal(db.create_index("users", "by_age", "age").kind, "local")
    equal(db.create_index("users", "by_name", "name", kind="global", wait=START_S).state, "ready")
    equal([(x.bucket, x.name, x.path, x.kind, x.lag is None) for x in db.indexes()],
          [("users", "by_age", ".age", "local", True),
           ("users", "by_name", ".name", "global", False)])
    equal(list(db.query(asked, "Änn")), [("ann",)])
    plan = db.explain_query("SELECT count(*) FROM users WHERE age > ?", 30)
    equal((plan.index, plan.is_global, plan.needed, plan.streams), ("by_age", False, 4, False))
    has(plan.text, "by_age")
    raises(quoit.Invalid, "another field", db.create_index, "users", "by_age", "tall")
    raises(quoit.Invalid, "kind", db.create_index, "users", "x", "tall", kind="unique")
    raises(quoit.NoSuchBucket, "nowhere", db.create_index, "nowhere", "x", "tall")
    newest = db.create_index("users", "newest", ["_key", "name"], kind="global", order_by="age",
                             wait=START_S)
    equal((newest.path, newest.order_by), ("_key, .name", ".age"))
    listing = db.query("SELECT _key FROM users USE INDEX (newest) WHERE name = ? AND _key = ? "
                       "ORDER BY age DESC LIMIT 1", "Änn", "ann")
    equal((list(listing), listing.page, listing.truncated), ([("ann",)], None, False))
    for name in "by_age", "by_name", "newest":
        db.drop_index("users", name)
    raises(quoit.Invalid, "no index", db.drop_index, "users", "by_age")
    raises(quoit.Invalid, "by_name", list, db.query(asked, "Änn"))


@both
def limits_are_set_listed_and_removed(_, db):
    db.create_bucket("tenants", by="list")
    db.set_limit("tenants", quota=1, byte_rate=2)
    db.set_limit("tenants", quota=2**40)
    db.set_limit("tenants", b"\xff", rate=500, byte_rate=7)
    equal([(x.bucket, x.first_part, x.user, x.quota, x.rate, x.byte_rate, x.use.refused)
           for x in db.limits()], [("tenants", None, None, 2**40, None, None, 0),
                                   ("tenants", b"\xff", None, None, 500, 7, 0)])
    raises(quoit.Invalid, "either", db.set_limit, "tenants", user="ann")
    raises(quoit.Invalid, "rate must be from 1", db.set_limit, "tenants", rate=0)
    raises(quoit.Invalid, "list bucket", db.set_limit, "users", "eu", rate=1)
    raises(quoit.Invalid, "no user ann", db.set_limit, user="ann", rate=1)
    raises(quoit.NoSuchBucket, "no such bucket", db.set_limit, "nowhere", rate=1)
    db.set_limit("tenants")
    db.set_limit("tenants", b"\xff")
    equal(db.limits(), [])


@both
def a_throttled_tenant_is_no_outage_and_learns_when_to_retry(_, db):
    """One value puts the rate into debt for hours, so no pause fits the timeout."""
    def is_throttled():
        try:
            slow.put("k", bytes(20_000))
        except quoit.Throttled as error:
            errors.append(error)
        return bool(errors)
    errors = []
    slow = db.create_bucket("slow")
    db.set_limit("slow", byte_rate=1)
    wait_until("the tenant is throttled", is_throttled)
    error, = errors
    db.drop_bucket("slow")
    check(isinstance(error, quoit.Unavailable) and "bytes, and" not in str(error), str(error))
    has(str(error), f"retry after {round(error.retry_after * 1000)} ms")
    equal(pickle.loads(pickle.dumps(error)).retry_after, error.retry_after)


@TESTS.append
def a_cancelled_query_goes_on(c):
    async def run():
        async with quoit.aio.connect(c.endpoints, timeout=30) as db:
            rows = db.query("SELECT count(*) FROM numbers")
            with c.frozen():
                waiting = asyncio.ensure_future(anext(rows))
                while not c.n_unread():
                    await asyncio.sleep(0.01)
                waiting.cancel()
                await asyncio.wait([waiting])
            equal([row async for row in rows], [(N_ROWS,)])
    asyncio.run(asyncio.wait_for(run(), START_S))


@both
def rows_of_sqlite_stream_and_leave_the_pool_free(_, db):
    rows, own = db.query(ENDLESS + "SELECT n FROM r"), sqlite3.connect(":memory:")
    for first in 1, 1 + N_ROWS:
        equal([n for n, in itertools.islice(rows, N_ROWS)], list(range(first, first + N_ROWS)))
        equal(list(db.query("SELECT n + 0 FROM numbers ORDER BY 1")), [*zip(range(N_ROWS))])
        equal(own.execute("SELECT 'a' LIKE 'A'").fetchall(), [(1,)], "the program's own SQLite")
    wide = "SELECT " + ", ".join(f"age + {i}" for i in range(100)) + " FROM users WHERE age = 7"
    equal((list(db.query(wide)), db.explain_query(wide).uses_sqlite),
          ([tuple(range(7, 107))], True))
    raises(quoit.Invalid, "temporary files", next, db.query(
        "SELECT count(DISTINCT n || hex(zeroblob(5000))) FROM numbers", max_temp=0))
    raises(quoit.Incomplete, "malformed JSON", list,
           db.query(ENDLESS + "SELECT json(iif(n < 9000, '1', 'x')) FROM r"))


@TESTS.append
def a_statement_of_sqlite_ends_at_a_signal_and_stays_with_the_parent(c):
    def interrupt(*_):
        raise InterruptedError("the timer")

    with quoit.connect(c.endpoints, timeout=30) as db:
        rows = db.query(ENDLESS + "SELECT n FROM r WHERE n <= 9000")
        next(rows)
        if (child := os.fork()) == 0:
            try:
                raises(quoit.Refused, "run it again", list, rows)
                del rows
                os._exit(next(db.query("SELECT max(age) + 1 FROM users"))[0])
            finally:
                os._exit(1)
        equal(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 42)
        equal(list(itertools.islice(rows, 8999))[-1], (9000,))
        signal.signal(signal.SIGVTALRM, interrupt)
        signal.setitimer(signal.ITIMER_VIRTUAL, 0.1)
        raises(InterruptedError, "the timer", next, rows)
        raises(quoit.Refused, "run it again", next, rows)


@TESTS.append
def a_partial_aggregate_is_never_given(c):
    with quoit.connect(c.endpoints, timeout=30) as db:
        got = []
        c.stop([2], signal.SIGKILL)
        try:
            wait_until("n2 is down", lambda: all(
                n["state"] == "down" for i in (0, 1) for n in c.status(i)["nodes"]
                if n["node"] == "n2"))
            counted = raises(quoit.Incomplete, "n2", next,
                             db.query("SELECT count(*) AS n FROM numbers", timeout=2))
            error = raises(quoit.Incomplete, "n2", got.extend,
                           db.query("SELECT n FROM numbers", timeout=2))
            raises(quoit.Unavailable, "", next,
                   db.query("SELECT count(*) FROM users", consistency="all", timeout=1))
        finally:
            c.start([2])
            c.wait_healthy()
        check(0 < len(got) == error.count == counted.results[0]["n"] < N_ROWS, f"{len(got)} rows")
        got += db.query("SELECT n FROM numbers", page=error.page)
        equal(sorted(n for n, in got), list(range(N_ROWS)))


def fill(c):
    with quoit.connect(c.endpoints, timeout=30) as db:
        db.create_bucket("users", by="hash", parts=4).put(b"\xff", "no JSON")
        db.create_bucket("numbers", by="hash", parts=6, replicas=1)
        c.all_reach(max(map(c.epoch, range(3))))
        db.bucket("users", codec="json").put_many({"ann": ANN, "bo": {"age": 7, "big": ANN["big"]}})
        db.bucket("numbers", codec="json").put_many({str(n): {"n": n} for n in range(N_ROWS)})


if __name__ == "__main__":
    with Cluster(3) as shared:
        fill(shared)
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), shared))
