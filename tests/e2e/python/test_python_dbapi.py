#!/usr/bin/python3
"""quoit.dbapi follows PEP 249, and serves pandas.

    test_python_dbapi.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE [NAME...]        prints TAP
"""

import sys
import warnings
from datetime import datetime, time, timedelta, timezone
from decimal import Decimal

import numpy
import pandas

import rig
from harness import check, chosen, equal, run_all
from python_clients import connect_aio, load, raises

load(sys.argv[3])
import quoit  # noqa: E402
from quoit import dbapi  # noqa: E402

warnings.filterwarnings("ignore", "pandas only supports")
N = 1200  # more than two batches


def fill(c, bucket="default"):
    with quoit.connect(c.endpoints, timeout=60) as db:
        db.bucket(bucket, codec="json").put_many(
            {f"k{n}": {"n": n, "odd": n % 2 == 1, "day": f"2026-01-{n % 28 + 1:02}", "tags": [n]}
             for n in range(N)})


def a_cursor_describes_and_fetches(_, connection):
    equal((dbapi.apilevel, dbapi.threadsafety, dbapi.paramstyle), ("2.0", 2, "qmark"))
    cursor = connection.cursor()
    equal((cursor.description, cursor.rowcount, cursor.arraysize), (None, -1, 1))
    cursor.setinputsizes([1]), cursor.setoutputsize(1), connection.commit(), connection.rollback()
    cursor.execute("SELECT n, _key, tags, nothing FROM default ORDER BY n")
    equal(cursor.description[:2], (("n", dbapi.NUMBER, *[None] * 5),
                                   ("_key", dbapi.STRING, *[None] * 5)))
    check(cursor.description[0][1] != dbapi.STRING, "a number is no string")
    equal((cursor.fetchone(), cursor.rowcount), ((0, "k0", [0], None), -1))
    cursor.arraysize = 2
    equal([[row[0] for row in rows] for rows in (
        cursor.fetchmany(), cursor.fetchmany(0), [next(cursor)], cursor.fetchall())],
        [[1, 2], [], [3], list(range(4, N))])
    equal((cursor.fetchone(), cursor.fetchmany(), list(cursor), cursor.rowcount), (None, [], [], N))


def parameters_of_other_libraries_are_converted(_, connection):
    cursor = connection.cursor().execute(
        "SELECT n FROM default WHERE n > ? AND n < ? AND odd = ? AND day = ? AND _key = ?",
        [numpy.int64(0), Decimal("1.5"), numpy.True_, dbapi.Date(2026, 1, 2), dbapi.Binary(b"k1")])
    equal(cursor.fetchall(), [(1,)])
    equal(dbapi.TimestampFromTicks(1e9),
          dbapi.Timestamp.combine(dbapi.DateFromTicks(1e9), dbapi.TimeFromTicks(1e9)))


def a_datetime_with_another_zone_does_not_mislead_in_silence(c, connection):
    local = datetime(2025, 7, 1, 11, 30, tzinfo=timezone(timedelta(hours=2)))
    texts = {local: "2025-07-01T11:30:00+02:00", local.replace(tzinfo=None): "2025-07-01T11:30:00",
             local.date(): "2025-07-01", time(9, 30): "09:30:00", pandas.NaT: None}
    later = "SELECT count(*) FROM times WHERE ts >= ?"
    c.create("times")
    for connect in quoit.connect, connect_aio:
        with connect(c.endpoints, timeout=60) as db:
            db.bucket("times", codec="json").put_many(
                {hour: {"ts": f"2025-07-01T{hour}:00:00Z"} for hour in ("09", "10", "11")})
            with dbapi.connect(c.endpoints, strict=True) as strict:
                raises(strict.ProgrammingError, "spelt differently",
                       lambda: strict.cursor().execute(later, [local]).fetchall())
                equal(strict.cursor().execute(later, [local.astimezone(timezone.utc)]).fetchall(),
                      [(2,)])
            for value, text in texts.items():
                equal([row["x"] for row in db.query("SELECT ? AS x", value)], [text])
            raises(quoit.Invalid, "ts", db.execute, "DELETE FROM times WHERE ts < ?", local)
            db.execute("DELETE FROM times WHERE julianday(ts) < julianday(?)", local)
            equal(sorted(row["_key"] for row in db.query("SELECT _key FROM times")), ["10", "11"])


def a_mistake_is_raised_by_execute_and_leaves_no_result(_, connection):
    cursor, one = connection.cursor(), "SELECT n FROM default WHERE n = ?"
    for arguments in [("SELECT n FROM",), ("SELECT n FROM none",), ("DELETE FROM default",), (one,),
                      (one, "1"), (one, {"n": 1}), (one, 1), (one, [[1]])]:
        equal(cursor.execute(one, [1]).rowcount, 1)
        raises(connection.ProgrammingError, "", cursor.execute, *arguments)
        raises(dbapi.ProgrammingError, "no result", cursor.fetchall)
        equal(cursor.description, None)
    raises(dbapi.NotSupportedError, "only reads", cursor.executemany, one, [[1]])


def closing_spares_a_client_that_was_passed_in(c, _):
    with quoit.connect(c.endpoints, timeout=60) as db:
        with dbapi.connect(db) as connection:
            with connection.cursor() as cursor:
                other = connection.cursor().execute("SELECT n FROM default")
            raises(dbapi.InterfaceError, "cursor is closed", cursor.fetchone)
        for call in connection.cursor, connection.commit, other.fetchone:
            raises(dbapi.InterfaceError, "connection is closed", call)
        db.ping()


def pandas_reads_frames_chunks_and_empty_results(_, connection):
    for text in ["SELECT n, odd FROM default WHERE n < ?",
                 "SELECT DISTINCT n + 0 AS n, odd FROM default WHERE n < ?"]:
        frame = pandas.read_sql(text, connection, params=[10])
        equal((list(map(str, frame.dtypes)), frame.n.sum()), (["int64", "bool"], 45))
        chunks = list(pandas.read_sql(text, connection, params=(N,), chunksize=500))
        equal((list(map(len, chunks)), sorted(pandas.concat(chunks).n)),
              ([500, 500, 200], list(range(N))))
        for empty in (pandas.read_sql(text, connection, params=[0]),
                      *pandas.read_sql(text, connection, params=[0], chunksize=5)):
            equal((list(empty.columns), len(empty)), (["n", "odd"], 0))
    raises(pandas.errors.DatabaseError, "none", pandas.read_sql, "SELECT n FROM none", connection)


def a_partial_result_raises(*_):
    with rig.cluster(2, replicas=1) as c:
        c.wait_healthy()
        c.create("halves --by hash --parts 2")
        fill(c, "halves")
        c.stop([1])
        with dbapi.connect(c.address(0), timeout=2) as connection:  # meant to expire
            cursor = connection.cursor().execute("SELECT n FROM halves")
            for fetch in cursor.fetchall, lambda: list(cursor):
                error = raises(dbapi.OperationalError, "incomplete", fetch)
                equal(type(error.__cause__), quoit.Incomplete)


if __name__ == "__main__":
    with rig.cluster(1) as shared, dbapi.connect(shared.endpoints, timeout=60) as opened:
        fill(shared)
        sys.exit(run_all(chosen([
            a_cursor_describes_and_fetches, parameters_of_other_libraries_are_converted,
            a_datetime_with_another_zone_does_not_mislead_in_silence,
            a_mistake_is_raised_by_execute_and_leaves_no_result,
            closing_spares_a_client_that_was_passed_in,
            pandas_reads_frames_chunks_and_empty_results, a_partial_result_raises],
            sys.argv[4:]), shared, opened))
