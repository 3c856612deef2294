#!/usr/bin/python3
"""Statements that run on SQLite: waiting, ending, limits, the sandbox, a dead node and permissions.

    test_sql_engine.py QUOITD QUOIT LIBRARY_SQL [N/3 | NAME...]       prints TAP
"""

import json
import os
import resource
import sys
import tempfile
import time
from pathlib import Path
from unittest import mock

import rig
from harness import check, chosen, equal, has, run_all, wait_until
from sql_site import Handle, Site

LIBRARY = Path(sys.argv[3]).resolve()
NO_TEMP = 1
PEOPLE = [(f"{'amz'[i % 3]}{i:02}", "", json.dumps(
    {"age": i, "city": f"c{i % 4}", "boss": f"{'amz'[i // 2 % 3]}{i // 2:02}"})) for i in range(30)]
ENDLESS = "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) "
# 30 MB, which is more than a sort keeps in memory.
SORT = "SELECT count(*) FROM (SELECT hex(zeroblob(500000)) || age AS v FROM people GROUP BY v)"


def handle(c, *more, **env):
    with mock.patch.dict(os.environ, env):
        return Handle(LIBRARY, c.clients, *more)


def files(h):
    return [os.readlink(fd) for fd in Path(f"/proc/{h.process.pid}/fd").iterdir()]


def a_statement_is_explained_counted_and_warned_about(_, h):
    join = "SELECT p.age, b.age AS boss FROM people p JOIN people b ON b._key = p.boss"
    for polls in False, True:
        answer = h.ends("END", f"{join} WHERE p._key >= ? AND p.age < 9 ORDER BY 1", "z",
                        explain=True, polls=polls)
        equal((answer["columns"], answer["rows"], answer["page"], answer["remarks"]),
              (["p.age", "boss"], [[2, 1], [5, 2], [8, 4]], None, []))
        equal([answer["plan"][k] for k in ("n_needed", "n_partitions", "streams")], [4, 6, False])
        for words in "SQLite", "age < 9", "1 of 3 partitions":
            has(answer["plan"]["text"], words)
    answer = h.ends("END", "SELECT age + 1 FROM people WHERE age = '5'")
    equal((answer["summary"], answer["n_done"], answer["n_partitions"]), ("30 records read", 3, 3))
    has(answer["remarks"][0], "age was compared with a string")
    has(h.ends("END", f"{join} WHERE b.city > 1")["remarks"][0], "in people, city was compared")
    has(h.ends("REFUSED", join, max_partitions=2)["text"], "at most 2 are allowed")
    has(h.ends("BAD_REQUEST", join, page="x")["text"], "no page token")
    has(h.ends("UNKNOWN_BUCKET", "SELECT 1 UNION ALL SELECT a FROM nowhere LIMIT 1")["text"],
        "no bucket nowhere")


def a_statement_ends_at_its_deadline_or_when_it_is_stopped_or_closed(_, h):
    for polls in False, True:
        answer = h.ends("DEADLINE", ENDLESS + "SELECT count(*) FROM r", deadline_ms=50, polls=polls)
        equal((answer["rows"], answer["n_idle"]), ([], 0), "rows, and sleeps of the event loop")
    h.ends("CLOSED", "SELECT 1 + 1", stop=True)
    equal(h.ends("MORE", ENDLESS + "SELECT n FROM r WHERE n < 3", rows=2)["rows"], [[1], [2]])
    equal(h.ends("CLOSED", stop=True)["rows"], [])
    h.ends("MORE", "SELECT a.age FROM " + ", ".join(f"people {t}" for t in "abcdefgh"), rows=1)
    equal(h.rows("SELECT count(*) FROM people"), [[30]])


def sql_reaches_nothing_but_buckets(_, h):
    with tempfile.TemporaryDirectory() as folder:
        for sql in (f"ATTACH '{folder}/a' AS a", f"VACUUM INTO '{folder}/b'", "PRAGMA page_size",
                    f"SELECT 1 + 1; ATTACH '{folder}/c' AS c", "CREATE TABLE t(a)",
                    f"SELECT load_extension('{folder}/d')", "SELECT fts3_tokenizer('simple')",
                    f"SELECT 1 FROM people WHERE age > load_extension('{folder}/e')",
                    "SELECT * FROM pragma_table_info('t0')", "SELECT quoit_test(9, 1)",
                    "WITH a AS (SELECT 1) DELETE FROM people"):
            h.ends("BAD_REQUEST", sql)
        equal(os.listdir(folder), [])
    h.ends("UNKNOWN_BUCKET", "SELECT upper(name) FROM sqlite_master")
    has(h.ends("REFUSED", "SELECT zeroblob(900000000 + age) FROM people")["text"], "16 MiB")
    doubled = "".join(f", a{i + 1} AS (SELECT p.x FROM a{i} p, a{i} q)" for i in range(18))
    has(h.ends("BAD_REQUEST", f"WITH a0(x) AS (SELECT 1){doubled} SELECT x FROM a18")["text"],
        "too large")
    has(h.ends("BAD_REQUEST", "SELECT json(city) FROM people")["text"], "malformed JSON")


def temporary_files_and_the_heap_are_limited(c, _):
    with tempfile.TemporaryDirectory() as folder, handle(c, TMPDIR=f"{folder}/t") as h:
        has(h.ends("IO", SORT)["text"], f"temporary files in {folder}/t")
        os.mkdir(f"{folder}/t")
        has(h.ends("REFUSED", SORT, max_temp_bytes=2 << 20)["text"], "more than 2 MiB of temp")
        has(h.ends("REFUSED", SORT, max_temp_bytes=NO_TEMP)["text"], "more than 0 bytes")
        equal(h.rows(SORT), [[30]])
        equal(os.listdir(f"{folder}/t") + [name for name in files(h) if folder in name], [])
        equal(h.rows("SELECT count(*) FROM people a JOIN people b ON a.age = b.age",
                     max_temp_bytes=NO_TEMP), [[30]])
        resource.prlimit(h.process.pid, resource.RLIMIT_FSIZE, (8 << 20, 8 << 20))  # a full disk
        has(h.ends("IO", SORT)["text"], "set TMPDIR to a directory with free space")
        has(h.ends("REFUSED", SORT, process_heap_bytes=4 << 20)["text"], "4 MiB of memory")


def a_blob_never_passes_for_a_json_value(_, h):
    for blob in "x'31'", "X'30' = FALSE", "x'5b5d'", "CAST(age AS BLOB) FROM people":
        has(h.ends("BAD_REQUEST", f"SELECT {blob}")["text"], "would be mistaken")
    equal(h.rows("SELECT hex(x'31'), length(CAST(1 AS BLOB)), CAST(x'30' AS TEXT), typeof(x'32')"),
          [["31", 1, "0", "blob"]])


def without_sqlite_only_its_statements_fail(c, _):
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "libsqlite3.so.0").write_text("no library")
        with handle(c, LD_LIBRARY_PATH=folder) as h:
            has(h.ends("BAD_REQUEST", "SELECT age + 1 FROM people")["text"], "libsqlite3-0")
            equal(h.rows("SELECT count(*) FROM people"), [[30]])


def an_unreadable_partition_fails_the_statement(*_):
    with Site(3) as c, handle(c) as h:
        c.load("single", PEOPLE, "--by range --at m,z --replicas 1")
        c.load("people", PEOPLE, "--by range --at m,z")
        middle = next(k for k in c.partitions("single") if "m" in k and "z" in k)
        c.stop([int(c.holders("single", middle)[0][1:])])
        both = "SELECT count(*) FROM people a JOIN people b ON a.age = b.age"
        wait_until("two replicas answer", lambda: h.ask(both)["rows"] == [[30]])
        said = ""
        for rest in ("EXCEPT SELECT age FROM single",
                     "WHERE NOT EXISTS (SELECT 1 FROM single s WHERE s._key = p._key)",
                     "LEFT JOIN single s ON s.age = p.age WHERE s.age IS NULL",
                     "WHERE age >= (SELECT count(*) FROM single)"):
            answer = h.ask(f"SELECT p.age FROM people p {rest}", timeout_ms=500)
            equal((answer["rows"], answer["n_gaps"]), ([], 0), rest)
            check(answer["code"] != "END", answer)
            said += answer["text"]  # on a busy machine, some other request may time out first
        has(said, "a partition of single cannot be read")


def no_statement_shows_what_its_user_may_not_read(*_):
    """Each answer must be that of a bucket with only the permitted records."""
    def run(line, records=()):
        p = c.quoit(0, "-t", "60s", *line.split(),
                    stdin="".join(f"{key}\t{value}\n" for key, _, value in records))
        equal(p.returncode, 0, f"`{line}` said {p.stderr!r}; exit code")

    scans = ["SELECT upper(_key) FROM @", "SELECT city, sum(age) + 0 FROM @ GROUP BY 1",
             "SELECT age + 0 FROM @ WHERE age > 3",
             "SELECT age + 0 FROM @ USE INDEX (by_city) WHERE city = 'c1'",
             "SELECT b._key FROM @ a JOIN @ b ON b.city = a.city",
             "SELECT b._key FROM @ a JOIN @ b ON b.age = a.age / 2",
             "SELECT (SELECT max(age) FROM @), 1 IN (SELECT age FROM @)"]
    lookups = ["SELECT b.age FROM @ a JOIN @ b ON b._key = a.boss",
               "SELECT (SELECT b.age FROM @ b WHERE b._key = a.boss) FROM @ a",
               "SELECT EXISTS (SELECT 1 FROM @ WHERE _key = 'm01')"]
    with rig.cluster(1, tls=True) as c:
        for bucket, records in ("people", PEOPLE), ("part", PEOPLE[::3]):
            run(f"admin bucket create {bucket} --by range")
            run(f"put -b {bucket} -", records)
            run(f"admin index create by_age -b {bucket} .age")
            run(f"admin index create by_city -b {bucket} .city --global")
        run("admin role add some read -b people --prefix a")
        run("admin user add ann --role some")
        with handle(c, c.folder_of("root")) as root, handle(c, c.folder_of("ann")) as ann:
            for sql in scans + lookups:
                whole, part = (sql.replace("@", name) for name in ("people", "part"))
                permitted, answer = sorted(root.rows(part), key=repr), ann.ask(whole)
                check(sorted(root.rows(whole), key=repr) != permitted, f"`{sql}` shows no secret")
                if sql in lookups and answer["code"] == "DENIED":  # as a get of that key is
                    check(all(row in permitted for row in answer["rows"]), answer)
                else:
                    equal((answer["code"], sorted(answer["rows"], key=repr)), ("END", permitted),
                          sql)
                equal(ann.ends("DENIED", part)["rows"], [])


def groups_and_sorts_beyond_the_memory_limit_start_over_and_spill(*_):
    with Site(1) as c, handle(c) as h:
        c.load("big", [(f"{i:02}", "", json.dumps({"v": f"{i:02}" + "v" * (1 << 20)}))
                       for i in range(66)], "--by hash --parts 2")
        for sql, rows in [
                ("SELECT _key FROM big WHERE _key != ? ORDER BY v DESC",
                 [[f"{i:02}"] for i in range(65, 0, -1)]),
                ("SELECT ? UNION ALL SELECT count(*) FROM big GROUP BY v", [["00"]] + [[1]] * 66)]:
            equal(h.rows(sql, "00", explain=True), rows)


def a_reader_may_pause_for_longer_than_the_timeout(*_):
    """The pauses fall between the batches of a join, whose next request is queued by then."""
    with Site(1) as c, handle(c) as h:
        c.load("t", [(str(i), "", json.dumps({"b": str(i)})) for i in range(9000)], "--by range")
        rows = h.ends("MORE", "SELECT y.b FROM t x CROSS JOIN t y ON y._key = x.b", rows=1,
                      timeout_ms=2500)["rows"]
        for _ in range(2):  # in the second round the ring is stale too
            rows += h.ends("NOT_FOUND", drains=True)["rows"]
            time.sleep(2.6)
            rows += h.ends("MORE", rows=1)["rows"]
        equal(len(rows + h.ends("END")["rows"]), 9000)


def main():
    shared = [a_blob_never_passes_for_a_json_value,
              a_statement_is_explained_counted_and_warned_about,
              a_statement_ends_at_its_deadline_or_when_it_is_stopped_or_closed,
              sql_reaches_nothing_but_buckets, temporary_files_and_the_heap_are_limited,
              without_sqlite_only_its_statements_fail]
    alone = [an_unreadable_partition_fails_the_statement,
             no_statement_shows_what_its_user_may_not_read]
    long = [groups_and_sorts_beyond_the_memory_limit_start_over_and_spill,
            a_reader_may_pause_for_longer_than_the_timeout]
    names = sys.argv[4:]
    tests = ({"1/3": shared, "2/3": alone, "3/3": long}.get(" ".join(names)) or
             chosen(shared + alone + long, names))
    if not set(tests) & set(shared):
        return run_all(tests)
    with Site(1) as c, handle(c) as h:
        c.load("people", PEOPLE, "--by range --at m,z")
        return run_all(tests, c, h)


sys.exit(main())
