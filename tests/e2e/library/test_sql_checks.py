#!/usr/bin/python3
"""Each type check has its warning, its refusal, and forms that say that the user means it. The
checks change no answer.

    test_sql_checks.py QUOITD QUOIT LIBRARY_SQL       prints TAP
"""

import json
import re
import sys
from pathlib import Path

import rig  # noqa: F401
from harness import check, equal, has, main
from sql_site import Handle, Site, report

LIBRARY = Path(sys.argv[3]).resolve()
SANDBOX = Path(__file__).resolve().parents[3] / "client/sql/sandbox.c"
REFUSED = 9  # the exit code
RECORDS = {"a": {"n": 1, "id": 1, "price": 5, "at": "2024-03-14T10:00:00", "o": {"p": 1},
                 "tags": ["x"], "body": "{}", "kind": "number"},
           "b": {"n": 2, "id": "2", "price": "1,299.00", "at": "24.12.1990", "o": {"p": 2},
                 "tags": [1], "body": "{", "kind": "text"},
           "c": {"n": 2.5, "id": 3, "price": [7], "at": "2024-03-14 11:00:00", "kind": "number"}}
# For each rule: an expression, its warning, the record that a write names, and what "means it".
RULES = [
    ("id > n", '`id > n` compares 1 string in id ("2") with a number in n: different types are '
     "never equal, and sort by their type. Write CAST(id AS NUMERIC) to compare numbers, or choose "
     "a type with typeof(id)", "b",
     ["CAST(id AS NUMERIC) > n", "iif(id > n AND typeof(id) = 'integer', 1, 0)"]),
    ("kind > n", "Write CAST(n AS TEXT) to compare strings", "a", ["kind > CAST(n AS TEXT)"]),
    ("CASE WHEN id > 1 THEN 1 END", '`id > 1` skips 1 string in id ("2")', "b",
     ["CASE WHEN id IN (2, '2') THEN 1 END", "CASE WHEN id = 2 OR id = '2' THEN 1 END"]),
    ("NOT id IN (2, '2')", "skips 3 values in id", "a", []),
    ("n IN (SELECT u.id FROM t u)", "compares 3 numbers in n with 1 string in u.id", "a",
     ["n IN (SELECT CAST(u.id AS NUMERIC) FROM t u)",
      "n IN (SELECT u.id FROM t u WHERE typeof(u.id) = 'integer')"]),
    ("(SELECT max(coalesce(u.id, 0)) FROM t u)", "compares 1 string in coalesce(u.id, 0) with 2 "
     "numbers", "a", ["(SELECT max(coalesce(u.id, 0)) FROM t u GROUP BY u.kind)"]),
    ("(SELECT sum(coalesce(u.id, 0)) FROM t u)", "sum and avg take only numbers", "a",
     ["(SELECT sum(CAST(u.id AS NUMERIC)) FROM t u)"]),
    ("price * 2", '`price * 2` cannot convert 2 values in price (such as "1,299.00") to a number '
     "without loss", "b",
     ["id * 2", "CAST(price AS NUMERIC) * 2", "iif(typeof(price) = 'integer', price * 2, NULL)"]),
    ("n % 2", "1 number in n (2.5) to an integer without loss", "c", ["CAST(n AS INTEGER) % 2"]),
    ("iif(kind, 1, 0)", "to true or false. Compare kind with a value", "a", ["iif(n, 1, 0)"]),
    ("_key = n", "only a string or an integer stands for a key", "c", ["_key = id"]),
    ("date(at)", '`date(at)` gives NULL for 1 string in at ("24.12.1990")', "b",
     ["date(nullif(at, '24.12.1990'))"]),
    ("at > '2024-03-14T10:30:00'", "with times that are spelt differently", "b",
     ["nullif(at, '24.12.1990') > '2024-03-14'"]),
    ("nullif(at, '24.12.1990') > '2024-03-14T10:30:00'", "are spelt differently", "c", []),
    ("'x' IN tags", "Give the arrays and their elements one type", "b", [])]
# A write, and what its refusal says.
REFUSALS = [
    ("UPDATE t SET id = n + missing", "no record of t has a value for missing"),
    ("UPDATE t SET n = nn + 1", "no record of t has a value for nn"),
    ("UPDATE t SET n = '15E2621' + n", "to a number without loss"),
    ("UPDATE t SET n = 1 + id * 4611686018427387904", 'record "b": the statement rounds a number'),
    ("DELETE FROM t WHERE at < '2024/01/01'", 'record "a"'),
    ("DELETE FROM t WHERE at || '' < 'Jan 1, 2020'", 'record "a"'),
    ("UPDATE t SET tags = tags || 'x'", 'record "a": `tags || \'x\'` cannot convert an array'),
    ("DELETE FROM t WHERE CASE id WHEN 2 THEN 0 ELSE 1 END", 'record "b"'),
    ("DELETE FROM t WHERE n = (SELECT u.price FROM t u WHERE u._key = 'b') * 2", "1,299.00"),
    ("DELETE FROM t WHERE _key = char(96 + (SELECT u.price FROM t u WHERE u._key = 'b'))", "1,299"),
    ("DELETE FROM t WHERE (SELECT u.n > 2 FROM t u WHERE u.id > 1 ORDER BY u.n)", "id"),
    ("DELETE FROM t WHERE date(at) IS NULL", 'record "b"'),
    ("WITH w AS (SELECT n FROM t WHERE id > 1) DELETE FROM t WHERE n NOT IN (SELECT n FROM w)",
     "id")]
# A write that only skips records, and how many it selects.
SKIPS = [
    ("WITH v AS (SELECT n FROM t WHERE id > 1), w AS (SELECT n FROM v) "
     "DELETE FROM t WHERE n IN (SELECT n FROM w)", 1),
    ("DELETE FROM t WHERE n IN (SELECT n FROM (SELECT n FROM t WHERE id > 1))", 1),
    ("DELETE FROM t WHERE n IN (SELECT u.n FROM t u WHERE u.id > 1 UNION SELECT 1)", 2),
    ("DELETE FROM t WHERE n IN (SELECT u.n FROM t u WHERE unixepoch(u.at) + 1 > 0)", 2),
    ("DELETE FROM t WHERE (SELECT sum(u.id) FROM t u WHERE u._key = t._key) = 3", 1),
    ("DELETE FROM t WHERE date(at) < '2000-01-01' OR n = 2", 1)]
# Queries whose answer or success a probe could change.
ANSWERS = [
    ("SELECT max(id) FROM t GROUP BY kind HAVING count(upper(kind)) = 1", [["2"]]),
    ("SELECT n FROM (SELECT CAST(n AS INTEGER) n FROM t WHERE _key = 'a' UNION ALL "
     "SELECT CAST(7 AS INTEGER)) WHERE n = '1'", [[1]]),
    ("SELECT '1' IN (SELECT u.n FROM t u WHERE u.n > 9 UNION SELECT CAST(1 AS INTEGER))", [[1]]),
    ("SELECT _key FROM t WHERE length(body) = 2 AND json_type(body) = 'object'", [["a"]]),
    (f"SELECT {' | '.join(['id'] * 50)} FROM t WHERE _key = 'a'", [[1]]),
    ("SELECT count(*) FROM (SELECT kind COLLATE NOCASE k FROM t) WHERE k > 'TEA' AND k < 'U'",
     [[1]]),
    ("SELECT _key FROM t WHERE (n, kind) IN (SELECT u.n, u.kind FROM t u WHERE u.n = 2)", [["b"]]),
    ("SELECT sum(n) OVER (ORDER BY n RANGE 1 PRECEDING) FROM t ORDER BY n", [[1], [3], [4.5]]),
    ("WITH RECURSIVE r(i) AS (SELECT n FROM t WHERE _key = 'a' UNION ALL SELECT i + 1 FROM r "
     "WHERE i < 3) SELECT max(i) FROM r", [[3]])]


def each_rule_has_its_message():
    def tried(sql):
        done = c.quoit(0, "query", sql, "--dry-run", "-o", "json")
        return done.returncode, " ".join(done.stderr.split()), json.loads(done.stdout or "{}")

    def refused(sql, says):
        code, text, _ = tried(sql)
        if code != REFUSED or says not in text:
            failures.append(f"{sql} exits with {code}, and says {text!r}")

    def warns(sql, says):
        warnings = handle.ends("END", sql)["remarks"]
        if says not in " ".join(warnings) or len(warnings) != bool(says):
            failures.append(f"{sql} warns: {warnings}")

    failures = []
    with Site(1) as c, Handle(LIBRARY, c.clients) as handle:
        c.load("t", [(key, None, record) for key, record in RECORDS.items()],
               "--kind strong --by range")
        for expression, warning, key, meant in RULES:
            warns(f"SELECT {expression} FROM t", warning)
            refused(f"UPDATE t SET v = {expression}", f'record "{key}": ')
            for other in meant:
                warns(f"SELECT {other} FROM t", "")
                if (done := tried(f"UPDATE t SET v = {other}"))[0]:
                    failures.append(f"SET v = {other} fails: {done}")
        join = "SELECT 1 FROM t JOIN t u ON u.id = t.n WHERE typeof({}) = 'integer'"
        warns(join.format("t.n"), "compares 1 string in u.id with")
        warns(join.format("u.id"), "")
        warns("SELECT 1 FROM t JOIN t u ON u.at || 'Z' = t.at WHERE u.n = 1 AND t.n = 1",
              "with times that are spelt differently")
        refused("UPDATE t SET v = printf('%s: 5%% of %-*.2f', kind, 8, price)", 'record "b": ')
        warns("SELECT printf('%d%% %s', n, price) FROM t", "")
        for exact in "CAST(id AS REAL) * 4611686018427387904", "id * 1e19", "n / 2 + id", "-id":
            equal(tried(f"UPDATE t SET v = {exact}")[2].get("remarks"), [], exact)
        for sql, says in REFUSALS:
            refused(sql, says)
        for sql, n in SKIPS:
            code, text, told = tried(sql)
            if code or told["matched"] != n or not told["remarks"]:
                failures.append(f"{sql} exits with {code}, and says {text!r} {told}")
        for sql, rows in ANSWERS:
            answer = handle.ask(sql)
            if answer["rows"] != rows or answer.get("remarks"):
                failures.append(f"{sql} gives {answer}")
        report(failures)
        deep = "date(" * 24 + "'2024-03-0' || length(_key)" + ")" * 24
        equal(handle.rows(f"SELECT {deep} FROM t LIMIT 1"), [["2024-03-01"]])
        if handle.ask(f"SELECT {deep} FROM t")["remarks"]:  # SQLite is older than 3.46
            refused(f"UPDATE t SET v = {deep}", "nested too deeply")
        has(str(tried("UPDATE t SET o = '{}'")), "stores a string in 2 records where o was an")
        for value in "json('{}')", "NULL":
            equal(tried(f"UPDATE t SET o = {value}")[2]["remarks"], [])


def no_function_cuts_a_string_short_in_silence():
    """An argument is converted with a loss if the digit before its comma matters, and the one
    after it does not. Every function that the sandbox allows is tried in every position."""
    def calls(name):
        for n in 1, 2, 3:
            for at in range(n):
                for other in "3", "'abcdef'", "_key":
                    call = f"{name}({', '.join('p' if i == at else other for i in range(n))})"
                    yield from (call, call + " OVER ()")

    def answer(call, field):
        return handle.ask(f"SELECT hex({re.sub(r'(?<=[( ])p(?=[,)])', field, call)}) FROM t")

    allowed = re.search(r"functions\[\] =(.*?);", SANDBOX.read_text(), re.S)[1]
    lossy, silent = [], []
    with Site(1) as c, Handle(LIBRARY, c.clients) as handle:
        c.load("t", [(key, None, {"p": "01,2", "q": "01,3", "r": "03,2"}) for key in "abcd"],
               "--by range")
        for call in sorted({x for name in re.findall(r"\w+", allowed) for x in calls(name)}):
            if (told := answer(call, "p"))["code"] != "END":
                continue
            if answer(call, "q")["rows"] == told["rows"] != answer(call, "r")["rows"]:
                lossy.append(call)
                silent += [call] * (not told["remarks"])
    check({"abs(p)", "round(p, 3)", "lag(3, p) OVER ()"} <= set(lossy), f"only {lossy} convert")
    equal(silent, [])


def a_selected_field_of_a_lookup_join_sorts_by_its_name():
    join = "FROM o LEFT JOIN c ON c._key = o.customer"
    with Site(1) as c, Handle(LIBRARY, c.clients) as handle:
        c.load("o", [(name, None, {"customer": i, "name": name}) for i, name in enumerate("ab")])
        c.load("c", [(str(i), None, {"name": name}) for i, name in enumerate("zy")])
        for sql, rows in ((f"c.name {join} ORDER BY name", [["y"], ["z"]]),
                          (f"c.name, total {join} WHERE total IS NULL ORDER BY name LIMIT 1",
                           [["y", None]]),
                          (f"c.name, count(*) {join} GROUP BY name ORDER BY 1",
                           [["y", 1], ["z", 1]]),
                          (f"c.name {join} ORDER BY o.name", [["z"], ["y"]]),
                          (f"c.name AS who {join} ORDER BY name", [["z"], ["y"]]),
                          (f"c._key {join} ORDER BY _key DESC", [["1"], ["0"]]),
                          (f"c.name, name {join} ORDER BY name", [["z", "a"], ["y", "b"]])):
            equal(handle.rows("SELECT " + sql), rows, sql)


def an_update_stores_no_null_for_an_undefined_result():
    with Site(1) as c:
        c.load("t", [("a", None, {"v": 1, "n": 4, "d": 2}), ("b", None, {"v": 1, "n": -4, "d": 0}),
                     ("c", None, {"v": 1, "d": 0})], "--kind strong")
        for value in ("n / 0", "n / d", "n % d", "round(1 + n / d)", "sqrt(n)", "ln(n) || ''",
                      "CAST(n / d AS TEXT)", "CASE WHEN n < 9 THEN n / d END", "mod(n, d)",
                      "coalesce(.other, n / d)", "iif(n < 9, n / d, 0)"):
            has(c.run("query --yes", f"UPDATE t SET v = {value}", ok=REFUSED), "gives NULL for")
        equal(c.run("query -q", "SELECT DISTINCT v FROM t"), "1\n")
        for value in ("n / nullif(d, 0)", "coalesce(n / d, 0)", "iif(d = 0, 0, n / d)", "n / 2",
                      "n / d IS NULL", "CASE WHEN n / d > 1 THEN 1 ELSE 0 END", "sqrt(abs(n))"):
            equal(c.told("query --yes", f"UPDATE t SET v = {value}")["remarks"], [], value)


def a_tie_by_rounding_is_reported():
    long = "0.10000000000000000001"
    with Site(1) as c, Handle(LIBRARY, c.clients) as handle:
        c.load("t", [("short", None, {"e": 0.1})], "--kind strong")
        c.run("put -b t long", f'{{"d": {long}, "w": {10**22 + 1}}}')
        for where, is_tie in (("d = 0.1", True), ("d > 0.1", True), ("d IN (0, 0.1, 7)", True),
                              ("d BETWEEN 0 AND 0.1", True), ("w = 1e22", True),
                              (f"e < {long}", True), ("d > 0.05", False), ("e = 0.1", False),
                              (f"w = {10**22}", False)):
            for column in "_key", "count(*)", "upper(_key)":
                remarks = handle.ends("END", f"SELECT {column} FROM t WHERE {where}")["remarks"]
                equal(["a double" in text for text in remarks], [True] * is_tie, where)
        has(c.run("query --yes", "DELETE FROM t WHERE _key IN (SELECT _key FROM t WHERE d = 0.1)",
                  ok=REFUSED), "same double")


def an_index_hides_neither_arrays_nor_fractions():
    def warnings(sql):
        return " ".join(handle.ends("END", sql)["remarks"])

    with Site(1) as c, Handle(LIBRARY, c.clients) as handle:
        c.load("t", [("a", None, {"tag": ["x"], "v": 1.5}), ("b", None, {"tag": "y", "v": 2})])
        c.load("versions", [("1.5", None, {}), ("2", None, {})])
        c.index("t", {"by_tag": "tag", "by_v": "v"})
        c.wait_for_indexes()
        c.stop([0])  # records that are still in memory are read without the index
        c.start([0])
        for column in "_key", "count(*)", "upper(_key)":
            has(warnings(f"SELECT {column} FROM t WHERE tag = 'x'"),
                "skipped at least 1 record where tag is an array")
        for where in "tag = 'y'", "tag = 'y' AND length(_key) = 1":
            has(c.told("query --dry-run", f"DELETE FROM t WHERE {where}")["remarks"][0], "an array")
        equal(warnings("SELECT _key FROM t WHERE v = 3"), "")
        has(warnings("SELECT 1 FROM versions k CROSS JOIN t ON t.v = k._key"), "t.v (1.5)")


main([each_rule_has_its_message, no_function_cuts_a_string_short_in_silence,
      a_selected_field_of_a_lookup_join_sorts_by_its_name, a_tie_by_rounding_is_reported,
      an_update_stores_no_null_for_an_undefined_result,
      an_index_hides_neither_arrays_nor_fractions], sys.argv[4:])
