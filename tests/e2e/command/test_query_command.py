#!/usr/bin/python3
"""`quoit query` and SELECT in the shell: formats, hostile data, mistakes, and nodes that are away.

    test_query_command.py QUOITD QUOIT SOURCE        prints TAP
"""

import base64
import contextlib
import csv
import io
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import rig
from harness import START_S, check, chosen, equal, free_port, has, run_all, wait_until
from json_reference import documented
from processes import suspend
from terminal import CLEAN, CTRL_C, PROMPT, UP, Terminal

QUOIT, SOURCE = (Path(a).resolve() for a in sys.argv[2:4])
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-query-")
ERROR, USAGE, UNREACHABLE, DENIED, NO_QUORUM, REFUSED, PARTIAL, INTERRUPTED = (
    1, 2, 5, 7, 8, 9, 10, 130)
USERS = {
    "1": {"name": "Ann", "age": 41, "city": "Berlin", "zip": "007", "admin": True},
    "2": {"name": "李明", "age": 7, "city": "", "zip": "30", "debt": -2.5},
    "3": {"name": "Cy", "age": 35, "city": "Berlin", "zip": "text:x", "tags": ["a", {"b": 1}]},
    "4": {"name": "Dee", "age": 130},
}
FORMULAS = ["=1+1", "+49 30", "-2+3", "@SUM(A1)", "\t=1", "\r=1", "  =1", "\u200b=1", "＝1", "-",
            '=HYPERLINK("a","b")', "-1e5+A1", "-E5"]
HARMLESS = ["-5", "-2.5e-7", "a=b", 'say "hi"', "a,b", "a;=1", "two\nlines", " x", "\\N", "",
            "\x1b[2J\x9b\u202e\0"]
TEXTS = FORMULAS + HARMLESS
N_WIDE = 600
BY_AGE = "SELECT name, age, city FROM users ORDER BY age"
TESTS, FAULTS = [], []  # the parts 1/2 and 2/2


class Cluster(rig.Cluster):
    def fill(self, name, values, *definition):
        self.run("admin", "bucket", "create", name, "--by", "hash", "--parts", "6", *definition)
        self.all_reach(max(map(self.epoch, self.nodes(None))))
        self.run("import", "-b", name, "--jsonl", "-", stdin="".join(
            json.dumps({"key": key, "value": json.dumps(value)}) + "\n"
            for key, value in values.items()).encode())

    def line(self, *args):
        return [QUOIT, "-e", f"{self.host}:{self.clients[0]}", "-t", "60s", *args]

    def run(self, *args, ok=0, stdin=b""):
        p = subprocess.run(self.line(*args), capture_output=True, input=stdin, timeout=START_S,
                           env=CLEAN)
        equal(p.returncode, ok, f"exit code of {args}, which says {p.stderr!r}")
        return p

    def query(self, *args, **options):
        return self.run("query", *args, **options)

    def rows(self, *args, **options):
        return self.query(*args, **options).stdout.decode().splitlines()

    def json(self, *args, **options):
        return json.loads(self.query(*args, "-o", "json", **options).stdout)

    def shell(self, **env):
        t = Terminal(self.line(), **env)
        t.until(PROMPT)
        return t

    @contextlib.contextmanager
    def frozen(self, i):
        suspend(self.processes[i].pid, wait_until)
        try:
            yield
        finally:
            self.processes[i].send_signal(signal.SIGCONT)
        self.wait_healthy()


def like_the_page(told, heading):
    rows = documented(SOURCE, heading)
    kinds = {str: "string", bool: "boolean", int: "integer", list: "array"}
    equal(set(told), set(rows), "names")
    for name, value in told.items():
        check(rows[name].endswith("?") if value is None
              else rows[name].rstrip("?") == kinds[type(value)], f"the type of {name}")


# ---- formats ----


@TESTS.append
def a_pipe_gets_tsv_and_stderr_what_was_read(c):
    p = c.query("select city, count(*), avg(age) from users where age > 30 group by city;")
    equal(sorted(p.stdout.decode().splitlines()), ["Berlin\t2\t38.0", "\\N\t1\t130.0"])
    has(p.stderr, "quoit: query: 4 records read")
    equal(c.query("-q", BY_AGE).stderr, b"")
    equal(c.rows(BY_AGE), ["李明\t7\t", "Cy\t35\tBerlin", "Ann\t41\tBerlin", "Dee\t130\t\\N"])
    equal(c.rows("SELECT t FROM texts WHERE t IN (?, ?) ORDER BY t", "\\N", "two\nlines"),
          ["\\\\N", "two\\nlines"])


@TESTS.append
def a_terminal_gets_a_table(c):
    with c.shell() as t:
        equal(t.enter(f"query -q '{BY_AGE}'").splitlines(),
              ["name  age  city", "李明    7", "Cy     35  Berlin", "Ann    41  Berlin",
               "Dee   130  NULL"])
        for output in "table", "tsv", "csv", "json":
            shown = t.enter(f"query -o {output} 'SELECT t AS \"\\x1b\" FROM texts'")
            has(shown, "[2J")
            check(not re.search("[\x1b\x9b\u202e\0]", shown.replace("\x1b[K", "")), repr(shown))
    equal(c.rows("SELECT name FROM users WHERE age > 200", "-o", "table"), ["name"])
    equal(c.rows("SELECT name FROM users WHERE age = 7", "-o", "table", "--no-header"), ["李明"])
    lines = c.rows("SELECT n, pad FROM wide", "-o", "table")  # more than a table holds back
    equal(sorted(int(line.split()[0]) for line in lines[1:]), list(range(N_WIDE)))


@TESTS.append
def no_cell_of_csv_is_a_formula(c):
    text = c.query('SELECT t AS "=t", n AS "-n" FROM texts ORDER BY _key', "-o", "csv").stdout
    equal(list(csv.reader(io.StringIO(text.decode().replace("\0", "NUL"), newline=""))),
          [["'=t", "'-n"]] + [["'" * (t in FORMULAS) + t.replace("\0", "NUL"), str(-n)]
                              for n, t in enumerate(TEXTS)])
    has(text, '\n"a;=1",')
    equal(c.rows("SELECT city, debt, tags FROM users ORDER BY age", "-o", "csv", "--no-header"),
          ['"",-2.5,', 'Berlin,,"[""a"",{""b"":1}]"', "Berlin,,", ",,"])


@TESTS.append
def json_keeps_the_types(c):
    told = c.json("SELECT _key, admin, debt, tags FROM users ORDER BY _key")
    like_the_page(told, "Queries")
    equal(told["rows"], [{"_key": key, **{n: user.get(n) for n in told["columns"][1:]}}
                         for key, user in USERS.items()])
    equal((told["complete"], told["missing"], told["page"], told["read"]), (True, [], None, 4))
    equal(c.json("SELECT name FROM users WHERE age < 0")["rows"], [])
    equal([json.loads(line)["t"] for line in c.query(
        "SELECT t FROM texts ORDER BY _key", "-o", "jsonl").stdout.splitlines()], TEXTS)


@TESTS.append
def bytes_that_are_no_text_arrive_whole(c):
    c.run("put", "--hex", "ff", "--hex-value", "80090a")
    c.run("put", "pretty", "-", stdin=b'\xef\xbb\xbf{\r\n\t"a": 1\n}\n')
    c.run("put", "words", "no JSON")
    asked = "SELECT * FROM default ORDER BY _key"
    equal([json.loads(line) for line in c.rows(asked, "-o", "jsonl")], [
        {"_key": "pretty", "_sort": "", "_value": {"a": 1}},
        {"_key": "words", "_sort": "", "_value": "no JSON"},
        {"_key_b64": "/w==", "_sort": "", "_value_b64": base64.b64encode(b"\x80\t\n").decode()}])
    check(c.query(asked).stdout.endswith(b"\n\xff\t\t\x80\\t\\n\n"), "TSV")
    has(c.rows(asked, "-o", "table")[-1], "\\xff \\x80\\x09\\x0a")
    has(c.query("SELECT a FROM default").stderr, "2 are not JSON")


# ---- what is typed ----


@TESTS.append
def parameters_get_the_type_that_they_look_like(c):
    for path, typed, keys in [
            ("age", "41", ["1"]), ("age", "41.0", ["1"]), ("age", "text:41", []),
            ("zip", "007", ["1"]), ("zip", "30", []), ("zip", "text:30", ["2"]),
            ("zip", "text:text:x", ["3"]), ("admin", "true", ["1"]), ("debt", "-2.5", ["2"]),
            ("city", "", ["2"]), ("name", "' OR age > 0 --", []), ("_key", "3", ["3"]),
            ("users._key", "3", ["3"])]:
        equal(c.rows(f"SELECT _key FROM users WHERE {path} = ?", typed), keys, typed)
    p = c.query("SELECT _key FROM users WHERE zip > 10")
    has(p.stderr, "--types")
    check(c.json("SELECT _key FROM users WHERE zip > 10")["remarks"], "a remark in the JSON")


@TESTS.append
def the_text_comes_from_a_file_or_standard_input(c):
    text = "-- who's oldest?\r\nSELECT name\r\nFROM users WHERE age > ?;\r\n"
    file = Path(SCRATCH.name) / "oldest.sql"
    for saved in text.encode("utf-8-sig"), text.encode("utf-16"), text.replace("\n", "").encode():
        file.write_bytes(saved)
        equal(c.rows(f"@{file}", "100"), ["Dee"])
        equal(c.rows("-", "100", stdin=saved), ["Dee"])
    has(c.query("-", ok=USAGE, stdin=b"SELECT name FROM users\0 WHERE 0").stderr, "zero byte")
    has(c.query("-", ok=USAGE, stdin=b" " * (2 << 20)).stderr, "more than 1 MiB")
    has(c.query("-", ok=USAGE).stderr, "SELECT")
    has(c.query(f"@{file}.gone", ok=USAGE).stderr, "No such file")


@TESTS.append
def a_mistake_is_marked_in_its_line(c):
    def marked(text):
        p = c.query("-e", f"127.0.0.1:{free_port()}", text, ok=USAGE)  # it needs no node
        equal(p.stdout, b"")
        return [line[7:] for line in p.stderr.decode().splitlines()]

    equal(marked("SELECT name FROM users WHERE age >> 3")[-2:],
          ["SELECT name FROM users WHERE age >> 3", " " * 34 + "^"])
    lines = marked("EXPLAIN SELECT name\nFROM users\nWHERE\tname = '李\x1b' HAVING age\n")
    has(lines[0], "query: line 3: ")
    equal(lines[-2:], ["WHERE name = '李\\x1b' HAVING age", " " * 22 + "^" * 6])
    equal(marked("SELECT name FROM\n\n")[-2:], ["SELECT name FROM", " " * 16 + "^"])
    has(" ".join(marked("SELECT\xa0name FROM users")), "no-break spaces")
    line, mark = marked("SELECT a FROM b WHERE " + "a = 1 OR " * 20 + ") " + "x " * 50)[-2:]
    check(line[mark.index("^")] == ")" and len(line) <= 73 and line[:3] == line[-3:] == "...", line)


@TESTS.append
def a_wrong_command_line_says_what_to_do(c):
    asked = "SELECT name FROM users"
    for args, code, part in [
            ([], USAGE, "needs SQL"), (asked.split(), USAGE, "put it in quotes"),
            ([asked, "1"], USAGE, "parameter"), ([asked + " WHERE age = ?"], USAGE, "parameter"),
            ([asked, "--limit", "1"], USAGE, "write LIMIT"),
            ([asked, "--parallel", "0"], USAGE, "from 1 to 64"),
            ([asked, "--deadline", "soon"], USAGE, "like 30s"),
            ([asked, "--page", "nonsense"], USAGE, "token"),
            ([asked, "--max-partitions", "5", "-o", "json"], REFUSED, "6 partitions"),
            ([asked + "s", "-o", "csv"], ERROR, "no bucket userss; `quoit admin bucket list`"),
            ([asked + " USE INDEX (none) WHERE age = 1"], REFUSED, "none"),
            ([asked, "-e", f"127.0.0.1:{free_port()}"], UNREACHABLE, "no node answers")]:
        p = c.query(*args, ok=code)
        has(p.stderr, part)
        equal(p.stdout, b"")


@TESTS.append
def explain_tells_the_plan(c):
    asked = "SELECT count(*) FROM users WHERE age > 30"
    told = c.json("--explain", asked, "--parallel", "4", "-c", "one")
    like_the_page(told, "A plan")
    equal([told[name] for name in ("needed", "total", "parallel", "consistency", "streams")],
          [6, 6, 4, "one", False])
    equal(c.rows("/* why */ explain " + asked, "--parallel", "4", "-c", "one"), [told["text"]])
    equal(c.rows("SELECT age FROM users WHERE _key = '1'", "--max-partitions", "1"), ["41"])


@TESTS.append
def a_token_leads_to_the_next_rows(c):
    asked = "SELECT n FROM wide LIMIT 400"
    first = c.json(asked)
    token = re.search(r"^ +--page (\S+)$", c.query(asked).stderr.decode(), re.M)
    check(token, "a token on stderr")
    rest = c.rows(asked, "--page", first["page"])
    equal(sorted([row["n"] for row in first["rows"]] + list(map(int, rest))), list(range(N_WIDE)))
    has(c.query("SELECT name FROM users", "--page", token[1], ok=USAGE).stderr, "token")


@TESTS.append
def the_shell_takes_sql_as_it_is_typed(c):
    history = Path(SCRATCH.name) / "history"
    with c.shell(QUOIT_HISTORY=history) as t:
        has(t.enter("SeLeCt * from users where \"name\" > 'D' and name <> 'it''s #;|';"), '"Dee"')
        has(t.enter(UP), '"Dee"')
        has(t.enter("EXPLAIN SELECT count(*) FROM users"), "6 partitions")
        has(t.enter("sel\tmax(age) fr\tuse\t"), "130")
        has(t.enter("select name from users where age > ?"), "parameter")
        has(t.enter("SELECT name -- who's that\rFROM users\rWHERE age < 9"), "name 李明")
        has(t.enter("SELECT min(age) \\\rFROM users"), "min(age) 7")
        has(t.enter("query 'SELECT name FROM users LIMIT ?' 1 2"), "quoit: query")
    equal(history.read_text().splitlines(),
          ["EXPLAIN SELECT count(*) FROM users", "select max(age) from users "])


@TESTS.append
def computed_columns_are_escaped_and_named_apart(c):
    equal(c.rows("SELECT '=' || 1 AS \"@a\", -1 * 2 AS b", "-o", "csv"), ['"\'@a",b', '"\'=1",-2'])
    for output in "table", "tsv", "csv", "json":
        with Terminal(c.line("query", "SELECT char(27) || '[2J' || '\033[2J', x'9b', 'e' || 'nd'",
                             "-o", output)) as t:
            shown = t.until(rb"end")
            check("\033[2J" not in shown and "\ufffd" not in shown, shown)
            t.ends(0)
    equal(c.json('SELECT 1 a, 2 a, 3 "a:2", 4 a')["rows"], [{"a": 1, "a:3": 2, "a:2": 3, "a:4": 4}])
    wide = "SELECT " + ", ".join(map(str, range(300)))
    equal(c.rows("-", stdin=wide.ljust(1 << 20).encode()), ["\t".join(map(str, range(300)))])
    like_the_page(c.json("DELETE FROM users", "--dry-run"), "UPDATE and DELETE")


@FAULTS.append
def a_statement_on_sqlite_ends_at_its_limits(c):
    endless = "WITH RECURSIVE r(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM r) SELECT "
    told = c.json(endless + "json(iif(i < 9000, 1, '[')) FROM r", ok=PARTIAL)
    check(not told["complete"] and told["rows"], "rows before a failure")
    has(c.query("SELECT json(name) FROM users", ok=USAGE).stderr, "JSON")
    has(c.query(endless + "zeroblob(99999) FROM r ORDER BY -i", "--max-temp", "0",
                ok=REFUSED).stderr, "--max-temp")
    has(c.query(endless + ", ".join(["hex(zeroblob(7000000 + i))"] * 30) + " FROM r",
                ok=REFUSED).stderr, "256 MiB")
    with Terminal(c.line("query", endless + "i * 77 FROM r WHERE i = 1", "-o", "tsv")) as t:
        t.until(rb"77\r")
        t.type(CTRL_C)
        t.ends(INTERRUPTED)


# ---- failures ----


@TESTS.append
def output_that_takes_no_more_ends_it(c):
    with open("/dev/full", "w") as full:
        p = subprocess.run(c.line("query", BY_AGE), stdout=full, stderr=subprocess.PIPE, env=CLEAN,
                           timeout=START_S)
    equal(p.returncode, ERROR)
    has(p.stderr, "No space left")


@FAULTS.append
def a_query_that_waits_shows_progress_and_can_be_ended(c):
    asked = "SELECT count(*) FROM wide"
    with c.frozen(2):
        reader, writer = os.pipe()
        os.close(reader)
        p = subprocess.run(c.line("query", asked), stdout=writer, stderr=subprocess.PIPE, env=CLEAN,
                           timeout=START_S)
        os.close(writer)
        equal((p.returncode, p.stderr), (ERROR, b""), "a closed pipe")
        with Terminal(c.line("query", asked)) as t:
            t.until(rb"query  \[#*-+\] +\d+ %")
            t.type(CTRL_C)
            t.ends(INTERRUPTED)
        p = c.query(asked, "--deadline", "3s", ok=PARTIAL)
        has(p.stderr, "INCOMPLETE")
        check(0 < int(p.stdout) < N_WIDE, p.stdout)


@FAULTS.append
def a_dead_node_makes_a_result_partial(c):
    asked = "SELECT count(*) AS n FROM wide"
    c.stop([2], signal.SIGKILL)
    try:
        wait_until("n2 is down", lambda: all(
            {n["node"]: n["state"] for n in c.status(i)["nodes"]}["n2"] == "down" for i in (0, 1)))
        equal(c.rows("SELECT count(*) FROM users"), ["4"])
        p = c.query("SELECT count(*) FROM default", "-c", "all", "-t", "3s", ok=NO_QUORUM)
        has(p.stderr, "partitions 0-63: ")
        equal(p.stdout, b"")
        p = c.query(asked, "-o", "json", "-t", "3s", ok=PARTIAL)
        has(p.stderr, "computed from the other partitions alone")
        told = json.loads(p.stdout)
        check(not told["complete"] and told["rows"][0]["_partial"], told)
        has(told["missing"][0]["text"], "n2")
        some = c.json("SELECT n FROM wide", "-t", "3s", ok=PARTIAL)
        equal(len(some["rows"]), told["rows"][0]["n"])
    finally:
        c.start([2])
        c.wait_healthy()
    rest = c.json("SELECT n FROM wide", "--page", some["page"])
    equal(sorted(row["n"] for row in some["rows"] + rest["rows"]), list(range(N_WIDE)))


@TESTS.append
def a_user_with_a_prefix_counts_only_those_keys(_):
    def run(*args, ok=0, **options):
        p = c.quoit(0, *args, **options)
        equal(p.returncode, ok, p.stderr)
        return p

    with rig.cluster(1, tls=True) as c:
        run("admin", "bucket", "create", "other")
        run("put", "-", stdin='eu:1\t{"age":40}\nus:1\t{"age":50}\nus:2\tsecret\nus:3\t{}\n')
        run("admin", "role", "add", "eu", "read", "--bucket", "default", "--prefix", "eu:")
        run("admin", "user", "add", "eva", "--role", "eu")
        told = json.loads(run("query", "SELECT max(age) AS age FROM default", "-o", "json",
                              user="eva").stdout)
        equal((told["rows"], told["read"], told["not_json"]), ([{"age": 40}], 1, 0))
        equal(run("query", "SELECT count(*) FROM other", user="eva", ok=DENIED).stdout, "")
        join = "SELECT o.age FROM default d LEFT JOIN other o ON o._key = "
        p = run("query", join + "d._key", "-o", "json", user="eva", ok=DENIED)
        has(p.stderr, "the join could not get")
        equal(p.stdout, "")
        run("put", "eu:0", "{}")  # its row needs no lookup
        equal(run("query", join + "age ORDER BY _key", user="eva", ok=DENIED).stdout, "\\N\n")


if __name__ == "__main__":
    with Cluster(3) as shared:
        shared.wait_healthy()
        shared.fill("users", USERS)
        shared.fill("texts", {f"{n:02}": {"t": t, "n": -n} for n, t in enumerate(TEXTS)})
        shared.fill("wide", {str(n): {"n": n, "pad": "x" * 500} for n in range(N_WIDE)},
                    "--replicas", "1")
        part = {"1/2": TESTS, "2/2": FAULTS}.get("".join(sys.argv[4:]))
        sys.exit(run_all(part or chosen(TESTS + FAULTS, sys.argv[4:]), shared))
