#!/usr/bin/python3
"""UPDATE and DELETE, through the Python package, the command and the shell.

    test_sql_writes.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE        prints TAP

Races are made while the command asks its question, which is between its two passes.
"""

import contextlib
import itertools
import json
import os
import random
import signal
import sqlite3
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone

import rig
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from python_clients import Cluster, connect_aio, load, raises
from sql_warnings import of_types
from terminal import CLEAN, CTRL_C, PROMPT, Terminal

load(sys.argv[3])
import quoit  # noqa: E402

ERROR, USAGE, NO_QUORUM, PARTIAL, INTERRUPTED = 1, 2, 8, 10, 130
NUMBERS = itertools.count()
TESTS, FAULTS = [], []  # the parts 1/2 and 2/2


def numbered(n):
    return {f"k:{i}": {"n": i} for i in range(n)}


def make(c, records, kind="strong", **layout):
    name = f"b-{next(NUMBERS)}"
    c.db.create_bucket(name, kind=kind, **(layout or {"by": "hash", "parts": 2}))
    c.all_reach(max(map(c.epoch, range(3))))
    bucket = c.db.bucket(name, codec="json")
    bucket.put_many(records)
    return name, bucket


def contents(bucket):
    return {r.key.decode(): r.value for r in bucket.scan()}


def line(c, *args):
    return [sys.argv[2], "-e", f"{c.host}:{c.clients[0]}", "-t", "30s", *args]


def query(c, *args, ok=0):
    p = subprocess.run(line(c, "query", *args), capture_output=True, text=True, env=CLEAN,
                       stdin=subprocess.DEVNULL, timeout=START_S)
    equal(p.returncode, ok, f"exit code of {args}, which says {p.stderr!r}")
    return p


@contextlib.contextmanager
def counted(c, text, *options, says, ok=0):
    """The block runs between the count and the writes."""
    with Terminal(line(c, "query", text, *options)) as t:
        t.until(rb"\[y/N\] ")
        yield
        t.type("y\r")
        t.until(says.replace(" ", r"\s+").encode())
        t.ends(ok)


@TESTS.append
def set_keeps_other_bytes_types_and_the_expiry(c):
    name, _ = make(c, {})
    raw = c.db.bucket(name)
    for connect in quoit.connect, connect_aio:
        raw.put("k", '{"a": 1, "b":"é", "long":1.00000000000000000001,"t":[0]}', ttl=3600)
        expires = raw.get_record("k").expires
        text = f"UPDATE {name} r SET a = b, r.b = a, t[0] = ?, o.p = t, z = NULL WHERE a = ?"
        with connect(c.endpoints, timeout=30) as db:
            equal(db.execute(text, True, 1, dry_run=True), quoit.RowCounts(1, 0, 0, 0, 0, 1, []))
            equal(db.execute(text, True, 1), quoit.RowCounts(1, 1, 0, 0, 0, 0, []))
        equal(raw.get("k").decode(),
              '{"a": "é", "b":1, "long":1.00000000000000000001,"t":[true],"o":{"p":[0]},"z":null}')
        equal(raw.get_record("k").expires, expires)
    for old, expression, new in [('{"a":1,"b":2}', "json_remove(_value, '$.a')", '{"b":2}'),
                                 ("41", "_value + 1", "42"), ("ada", "upper(_value)", "ADA"),
                                 ('"5"', "_value", '"5"'), ("", "'{}'", "{}"), ("x", "''", ""),
                                 ("a", "_value || 1 || 'b'", "a1b"),
                                 ("[1]", "replace(_value, '1', '2')", "[2]")]:
        raw.put("k", old)
        c.db.execute(f"UPDATE {name} SET _value = {expression}")
        equal(raw.get("k").decode(), new)


@TESTS.append
def set_stores_booleans_and_the_clock_and_warns_of_nulls(c):
    name, bucket = make(c, {"k": {"ok": False, "n": 1}})
    for expression, value in [("NOT ok", True), ("n > 1", False), ("1 = 1", True),
                              (".z > 1", None), ("EXISTS (SELECT 1)", True), ("ok IS FALSE", True),
                              ("(SELECT 2 > 1)", True), ("(n > 0) + 1", 2),
                              ("coalesce(z, n IN (1, 2))", True), ("iif(n = 1, n, n = 2)", 1),
                              ("CASE WHEN n = 1 THEN n < 0 END", False),
                              ("json_array(n = 1, n)", [True, 1]), ("length(current_date)", 10),
                              ("json_insert(json_array(1), '$[#]', n || 'x')", [1, "1x"]),
                              ("CAST(x AS TEXT) || ''", '[1,"1x"]'), (".Oslo", None)]:
        told = json.loads(query(c, f"UPDATE {name} SET x = {expression}", "-yojson").stdout)
        equal(repr(bucket.get("k")["x"]), repr(value), expression)
        equal("NULL in every row" in str(told["remarks"]), value is None, told)
    c.db.execute(f"UPDATE {name} SET x = current_timestamp")
    equal(len(bucket.get("k")["x"]), 19)
    raises(quoit.Invalid, "round", c.db.execute, f"UPDATE {name} SET x = ?", 2**70)


@TESTS.append
def refused_statements_write_nothing(c):
    name, bucket = make(c, records := {**numbered(9), "list": [1],
                                       "b": {"n": 1, "big": 2**70, "tags": ["a"]}})
    for text, says in [
            ("UPDATE {} SET n = 0", 'record "list": its value is not a JSON object'),
            ("UPDATE {} SET n.a = 0 WHERE n > 0", "a path of SET"),
            ("UPDATE {} SET n = count(*) WHERE n > 0", "aggregate"),
            ("UPDATE {} SET n = row_number() OVER () WHERE n > 0", "window"),
            ("UPDATE {} t SET n = (SELECT sum(t.n)) WHERE n > 0", "aggregate"),
            ("UPDATE {} SET n = big WHERE n > 0", "big"),
            ("UPDATE {} SET _value = _value || 'x'", "json_insert"),
            ("UPDATE {} SET n = x'ff' WHERE n > 0", "binary"),
            ("UPDATE {} SET n = 2025-01-01 WHERE n > 0", "quotes"),
            ("UPDATE {} SET n = json(iif(n = 5, '[', 1)) WHERE n > 0", "JSON"),
            ("UPDATE {} SET n = ? WHERE n > 0", "parameter"),
            ("UPDATE {} SET n = 1 + WHERE n > 0", "incomplete"),
            ("UPDATE {} SET n = 1 WHER n > 0", "WHER"),
            ("UPDATE default SET n = 1", "default is of the kind lww"),
            ("DELETE FROM {0} WHERE n = 1 UNION SELECT * FROM {0}", "UNION"),
            ("DELETE FROM {0} WHERE NOT EXISTS (SELECT 1 FROM {0} o WHERE o.n = typo)", "typo"),
            ("DELETE FROM {0} WHERE NOT EXISTS (SELECT 1 FROM {0} WHERE typo = 1)", "qualify"),
            ("DELETE FROM {} WHERE n IS NOT germany", "single quotes"),
            ("UPDATE {} SET n = 0 WHERE n = germany", "single quotes"),
            ("UPDATE {} SET n = Oslo WHERE n > 0", "single quotes"),
            ("UPDATE {} SET tags = tags || 'x' WHERE n > 0", "json_insert"),
            ("UPDATE {} SET tags = coalesce(tags, 0) - 1 WHERE n > 0", "json_insert"),
            ("UPDATE {} SET tags = replace(tags, 'a', 'b') WHERE n > 0", "json_insert"),
            ("UPDATE {} SET n = 1 AND m = 2 WHERE n > 0", "commas"),
            ('WITH "{0}" AS (SELECT \'k:1\', \'\', 1) DELETE FROM "{0}"', "not a table of WITH"),
            ("INSERT INTO {} VALUES (1)", "quoit put"), ("DROP TABLE {}", "quoit admin bucket"),
            ("SELECT * FROM {}", "as a query")]:
        raises(quoit.Invalid, says, c.db.execute, text.format(name))
    for text in "DELETE FROM {}", "UPDATE {} SET n = 0", "WITH a AS (SELECT 1) DELETE FROM {}":
        raises(quoit.Invalid, "execute", list, c.db.query(text.format(name)))
    raises(quoit.NoSuchBucket, "no bucket none", c.db.execute, "DELETE FROM none")
    endless = "WITH RECURSIVE r(i) AS (VALUES (1) UNION ALL SELECT i FROM r) SELECT max(i) FROM r"
    raises(quoit.Unavailable, "deadline", c.db.execute,
           f"DELETE FROM {name} WHERE n < ({endless})", deadline=0.05)
    equal(contents(bucket), records)


@TESTS.append
def eight_clients_leave_exactly_70(c):
    name, bucket = make(c, numbered(1))
    text = f"UPDATE {name} SET n = n + 1 WHERE _key = 'k:0' AND n < 70"
    with ThreadPoolExecutor(8) as threads:
        changed = sum(threads.map(lambda _: c.db.execute(text).changed, range(80)))
    equal((changed, bucket.get("k:0")), (70, {"n": 70}))


def draw_statement(r):
    def value(depth=2):
        return r.choice(["t.a", "t.b", str(r.randrange(9)), *([
            f"({value(depth - 1)} {r.choice('+-*')} {value(depth - 1)}) % 9",
            f"coalesce({value(depth - 1)}, 3)", f"CASE WHEN {test(0)} THEN {value(0)} END",
            "(SELECT max(s.a) FROM {t} s)", "(SELECT count(*) FROM {t} s WHERE s.a < t.a)",
            "(SELECT o.b FROM {u} o WHERE o._key = t._key)"] if depth else [])])

    def test(depth=2):
        return r.choice([f"{value(depth)} {r.choice(['=', '<', '>=', '<>'])} {value(0)}",
                         "t.b IS NULL", "t.a IN (1, 2, 5)", "t._key LIKE 'k1%'", *([
                             f"({test(depth - 1)} {r.choice(['AND', 'OR'])} NOT {test(depth - 1)})",
                             "t.a IN (SELECT s.b FROM {t} s WHERE s.a > 5)",
                             "NOT EXISTS (SELECT 1 FROM {u} o WHERE o.a = t.b)"] if depth else [])])

    sets = ", ".join(f"{field} = {value()}" for field in r.sample("ab", r.randint(1, 2)))
    head = f"UPDATE {{w}} AS t SET {sets}" if r.randrange(3) else "DELETE FROM {w} AS t"
    return f"{head} WHERE {test()}"


@TESTS.append
def generated_statements_agree_with_sqlite(c):
    """SQLite's subqueries read a copy, since its correlated ones see the statement's writes."""
    seed, n_changed = int(os.environ.get("SEED", 1)), 0
    r, twin = random.Random(seed), sqlite3.connect(":memory:")

    def fill(bucket, n, *tables):
        rows = [(f"k{i}", *r.choices([None, *range(9)], k=2)) for i in range(n)]
        bucket.put_many({key: {"a": a, "b": b} for key, a, b in rows})
        for table in tables:
            twin.executescript(f"DROP TABLE IF EXISTS {table}; CREATE TABLE {table}(_key, a, b)")
            twin.executemany(f"INSERT INTO {table} VALUES (?, ?, ?)", rows)

    (name, bucket), (other, joined) = make(c, {}), make(c, {}, "lww")
    fill(joined, 8, "u")
    for _ in range(int(os.environ.get("ROUNDS", 60))):
        fill(bucket, 16, "w", "copy")
        text = draw_statement(r)
        n = twin.execute(text.format(w="w", t="copy", u="u")).rowcount
        counts = c.db.execute(text.format(w=name, t=name, u=other))
        equal(of_types(counts.remarks), [], f"SEED={seed}: {text}: warnings")
        equal((counts.changed, contents(bucket)),
              (n, {key: {"a": a, "b": b} for key, a, b in twin.execute("SELECT * FROM w")}),
              f"SEED={seed}: {text}")
        n_changed += n
    check(n_changed > 100, n_changed)


@TESTS.append
def changed_records_are_evaluated_again(c):
    other, _ = make(c, {"step": {"by": 100}}, "lww")
    for kind, head, left in [
            ("strong", f"UPDATE {{}} SET n = n + (SELECT o.by FROM {other} o)",
             {"k:0": {"n": 105, "new": 1}, "k:3": {"n": 103}}),
            ("strong", "DELETE FROM {}", {}), ("lww", "DELETE FROM {}", {})]:
        name, bucket = make(c, numbered(4), kind)
        with counted(c, head.format(name) + " WHERE n < 9", says="2 rows. Skipped 2 rows"):
            bucket.put_many({"k:0": {"n": 5, "new": 1}, "k:1": {"n": 9}, "late": {"n": 0}})
            bucket.delete("k:2")
        equal(contents(bucket), {"k:1": {"n": 9}, "late": {"n": 0}, **left})
    name, bucket = make(c, numbered(2))
    with counted(c, f"UPDATE {name} SET n = strftime('%f', 'now')", says="Updated 2 rows"):
        bucket.put("k:0", {})
    equal(bucket.get("k:0"), bucket.get("k:1"), "one `now`")


@TESTS.append
def a_subquery_never_sees_the_statements_writes(c):
    name, bucket = make(c, numbered(300))  # two batches
    text = f"UPDATE {name} SET n = 1 + (SELECT max(s.n) FROM {name} s)"
    c.db.execute(text)
    equal([v["n"] for v in contents(bucket).values()], [300] * 300)
    with counted(c, text, says="256 changed, 44 failed(?s:.*)own writes", ok=PARTIAL):
        bucket.put_many(dict.fromkeys(numbered(300), {"n": 0}))
    equal(sorted(v["n"] for v in contents(bucket).values()), [0] * 44 + [1] * 256)


@TESTS.append
def the_command_counts_and_asks(c):
    name, bucket = make(c, numbered(3))
    text = f"DELETE FROM {name} WHERE n > 0"
    has(query(c, text, ok=USAGE).stderr, "--yes changes the rows")
    has(query(c, text, "--dry-run", "--yes").stdout, f"would delete 2 rows of bucket {name}")
    has(query(c, "EXPLAIN " + text, "--yes").stdout, "2 partitions")
    has(query(c, text + " LIMIT 1", "--yes", ok=USAGE).stderr, "LIMIT 1 ^^^^^")
    for keys, code in ("\r", ERROR), (CTRL_C, INTERRUPTED):
        with Terminal(line(c, "query", text)) as t:
            has(t.until(rb"\[y/N\] "), "2 rows")
            t.type(keys)
            t.ends(code)
    equal(contents(bucket), numbered(3))
    equal(query(c, f"UPDATE {name} SET n = ? WHERE n = ?", "-1", "2", "-y").stdout,
          "Updated 1 row.\n")
    equal(query(c, text, "-yq").stdout, "")
    equal(contents(bucket), {"k:0": {"n": 0}, "k:2": {"n": -1}})


@TESTS.append
def the_shell_asks_too_and_keeps_sql_out_of_transactions(c):
    name, bucket = make(c, {**numbered(3), "from": {}, "to": {}})
    with Terminal(line(c, "-b", name)) as t:
        t.until(PROMPT)
        has(t.enter("delete from to"), "deletes the keys that it lists")
        for keys in f"upd\t{name}\rSET n = 7\rWHERE n = 1", f"delete from {name}\rwhere n > 6":
            t.type(keys + "\r")
            has(t.until(rb"\[y/N\] "), "1 row of")
            has(t.enter("y"), "ed 1 row.")
        t.type(f"txn\rDELETE FROM {name};\rcommit\r")
        has(t.until(rb"nothing was sent"), "SQL is not part of a transaction")
        t.until(PROMPT)
        has(t.enter("WITH a(n) AS (\rVALUES (6)\r)\rSELECT n * 7 AS x FROM a"), "x 42")
        has(t.enter("insert into t values (1);"), "quoit put")
    equal(contents(bucket), {"k:0": {"n": 0}, "k:2": {"n": 2}})


@FAULTS.append
def every_scheme_takes_binary_keys_and_sort_keys(c):
    day = quoit.period(datetime.now(timezone.utc), "day")
    key = day.encode() + b":\xff'\1"
    for layout, kind in itertools.product(
            [{"by": None}, {"by": "range", "at": ["m"]}, {"by": "list", "listed": [day]},
             {"by": "hash", "parts": 2}, {"by": "time", "policy": quoit.Policy(every="day")}],
            ["strong", "lww"]):
        name, bucket = make(c, {}, kind, **layout)
        for n, sort in enumerate([b"", b"\0", b"\0\xfe"]):
            bucket.put(key, {"n": n}, sort=sort)
        if kind == "strong":
            equal(c.db.execute(f"UPDATE {name} SET n = -n WHERE _key = ?", key).changed, 3)
        equal(c.db.execute(f"DELETE FROM {name} WHERE abs(n) = 1").changed, 1)
        equal([(r.sort, r.value["n"]) for r in bucket.scan(key)],
              [(b"", 0), (b"\0\xfe", -2 if kind == "strong" else 2)], layout)


@FAULTS.append
def hashes_are_deleted_but_not_updated(c):
    name, _ = make(c, {})
    c.db.bucket(name).put("h", quoit.Hash({b"a": b"1"}))
    raises(quoit.WrongType, 'record "h"', c.db.execute, f"UPDATE {name} SET _value = 1")
    equal((c.db.execute(f"DELETE FROM {name}").changed, c.db.bucket(name).count()), (1, 0))


@FAULTS.append
def a_feed_has_the_deletes_of_older_lww_records(c):
    name, bucket = make(c, numbered(3), "lww")
    c.run("admin", "bucket", "set", name, "--feed", "1h")
    watch = ["watch", "-b", name, "--once", "--state", str(c.root / name), "-o", "jsonl"]
    c.run(*watch, "--initial")
    c.db.execute(f"DELETE FROM {name} WHERE n = 1")
    events = [json.loads(text) for text in c.run(*watch).splitlines()]
    equal([e["key"] for e in events if "del" in e.values()], ["k:1"], events)
    bucket.put("k:1", {"n": 1})
    equal(contents(bucket), numbered(3))


@FAULTS.append
def many_rows_spill_unless_that_is_forbidden(c):
    name, bucket = make(c, numbered(20))
    text = f"UPDATE {name} SET pad = n || hex(zeroblob(500000))"
    for limit in 0, 10 << 20:
        raises(quoit.Invalid, "temporary files", c.db.execute, text, max_temp=limit)
    equal(contents(bucket), numbered(20))
    c.db.execute(text)
    equal([v["pad"] == f"{v['n']}{'0' * 10**6}" for v in contents(bucket).values()], [True] * 20)


@FAULTS.append
def a_quota_refuses_the_rows_of_its_tenant(c):
    name, bucket = make(c, {"a:1": {"pad": "x" * 9000}, "b:1": {}}, by="list", listed=["a", "b"])
    c.db.set_limit(name, "a", quota=1000)
    text = f"UPDATE {name} SET more = coalesce(more, '') || 'x'"
    errors = []

    def is_refused():
        try:
            c.db.execute(text)
        except quoit.Incomplete as error:
            errors.append(error)
        return errors
    wait_until("the quota is reached", is_refused)
    has(str(errors[0]), "quota")
    equal((errors[0].count, errors[0].rows.failed), (1, 1))
    equal(c.db.execute(f"DELETE FROM {name}").changed, 2)


@FAULTS.append
def ctrl_c_and_the_deadline_leave_true_counts(c):
    for options, code in ([], INTERRUPTED), (["--deadline", "3s"], PARTIAL):
        name, bucket = make(c, dict.fromkeys(numbered(2000), {"n": 0}))
        c.db.set_limit(name, rate=400)
        args = line(c, "query", f"UPDATE {name} SET n = n + 1", "-y", "-o", "json", *options)
        with subprocess.Popen(args, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=CLEAN) as p:
            if not options:
                wait_until("a row is written", lambda name=name: list(
                    c.db.query(f"SELECT n FROM {name} WHERE n = 1 LIMIT 1")))
                p.send_signal(signal.SIGINT)
            out, err = p.communicate(timeout=START_S)
        c.db.set_limit(name, rate=10**6)
        values = [v["n"] for v in contents(bucket).values()]
        if not out:  # on a slow machine, the deadline may come before the first write
            equal((p.returncode, sum(values), bool(options)), (ERROR, 0, True), err)
            continue
        told = json.loads(out)
        equal((p.returncode, told["complete"], told["failed"]), (code, False, 0), err)
        check(told["changed"] <= sum(values) <= told["changed"] + told["unknown"] < 2000, told)
        check(max(values) <= 1, "no row is written twice")


@FAULTS.append
def a_dead_node_fails_only_rows_without_a_quorum(c):
    lone, _ = make(c, numbered(60), by="hash", parts=6, replicas=1)
    name, bucket = make(c, dict.fromkeys(numbered(3000), {"n": 0}), by="hash", parts=6)
    try:
        with counted(c, f"UPDATE {lone} SET n = -1", "-t", "2s", says="INCOMPLETE: of 60 rows",
                     ok=PARTIAL), ThreadPoolExecutor(1) as thread:
            rows = thread.submit(c.db.execute, f"UPDATE {name} SET n = n + 1")
            wait_until("a row is written", lambda: list(
                c.db.query(f"SELECT n FROM {name} WHERE n = 1 LIMIT 1")))
            c.stop([2], signal.SIGKILL)
            equal(rows.result().changed, 3000)
            wait_until("it is seen to be down", lambda: c.status(0).get("nodes_up") == 2)
        has(query(c, f"DELETE FROM {lone}", "-y", "-t", "1s", ok=NO_QUORUM).stderr,
            "Nothing was changed")
    finally:
        c.start([2])
        c.wait_healthy()
    equal([v["n"] for v in contents(bucket).values()], [1] * 3000)
    equal(c.db.bucket(lone).count(), 60)


@FAULTS.append
def a_user_changes_only_what_it_may_read_and_write(_):
    with rig.cluster(1, tls=True) as c:
        for words in ["admin bucket create t --kind strong", "put -b t eu:1 {}", "put -b t us:1 {}",
                      "admin role add eu read,write --bucket t --prefix eu:",
                      "admin role add r read --bucket t", "admin role add w write --bucket t",
                      *(f"admin user add {role} --role {role}" for role in ("eu", "r", "w"))]:
            equal(c.quoit(0, *words.split()).returncode, 0, words)

        def execute(user, text):
            with quoit.connect(f"{c.host}:{c.clients[0]}", tls=str(c.folder_of(user))) as db:
                return db.execute(text)
        for user, text in [*itertools.product("rw", ["DELETE FROM t", "UPDATE t SET n = 5"]),
                           ("eu", "UPDATE t SET n = (SELECT count(*) FROM default)")]:
            raises(quoit.Denied, "", execute, user, text)
        equal(execute("eu", "UPDATE t SET n = (SELECT count(*) FROM t)").matched, 1)
        equal(c.quoit(0, "query", "SELECT n FROM t ORDER BY _key").stdout, "1\n\\N\n")


if __name__ == "__main__":
    with Cluster(3) as shared, quoit.connect(shared.endpoints, timeout=30) as shared.db:
        part = {"1/2": TESTS, "2/2": FAULTS}.get("".join(sys.argv[4:]))
        sys.exit(run_all(part or chosen(TESTS + FAULTS, sys.argv[4:]), shared))
