#!/usr/bin/python3
"""Strict mode, truncated results and SQL that is not UTF-8, in every front end.

    test_sql_strict.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE [NAME...]        prints TAP
"""

import contextlib
import json
import logging.handlers
import subprocess
import sys

import rig
from gateway import Gateway
from harness import START_S, check, chosen, equal, has, run_all
from python_clients import connect_aio, load, raises
from terminal import CLEAN, PROMPT, Terminal

load(sys.argv[3])
import quoit  # noqa: E402
from quoit import dbapi  # noqa: E402

USAGE, REFUSED = 2, 9
N = 1300  # more than two batches of Python
NDJSON = {"Accept": "application/x-ndjson"}
SKIPPED = "skipped 1 record"
MIXED = ["SELECT n FROM t WHERE n >= 0", "SELECT n FROM t WHERE n >= 0 ORDER BY n LIMIT 1",
         "SELECT sum(n) FROM t", "SELECT n + 1 FROM t WHERE n >= 0",
         f"SELECT n FROM t WHERE n >= 0 LIMIT {N}"]


def command(c, *args, ok=0, stdin=b""):
    p = subprocess.run([sys.argv[2], "-e", c.endpoints, "-t", "30s", *args], capture_output=True,
                       env=CLEAN, input=stdin, timeout=START_S)
    equal(p.returncode, ok, f"exit code of {args}, which says {p.stderr!r}")
    return p.stdout.decode(), " ".join(p.stderr.decode().split())


@contextlib.contextmanager
def logged(words):
    handler, logger = logging.handlers.BufferingHandler(100), logging.getLogger("quoit")
    logger.addHandler(handler)
    yield
    logger.removeHandler(handler)
    has(" ".join(record.getMessage() for record in handler.buffer), words)


def a_warning_fails_a_strict_query(c, db, g):
    with connect_aio(c.endpoints, timeout=30) as other, dbapi.connect(db, strict=True) as strict:
        for text in MIXED:
            has(command(c, "query", text, "--strict", ok=REFUSED)[1], SKIPPED)
            for client in db, other:
                raises(quoit.Invalid, SKIPPED, list, client.query(text, strict=True))
            raises(dbapi.ProgrammingError, SKIPPED,
                   lambda: strict.cursor().execute(text).fetchall())
            has(g.post("/v1/query", json={"sql": text, "strict": True}, expect=409).json["detail"],
                SKIPPED)
    for text in "SELECT m FROM t", "SELECT m + 1 FROM t", f"SELECT m FROM t LIMIT {N}":
        equal(len(list(db.query(text, strict=True))), N if "LIMIT" in text else N + 1)
    out, _ = command(c, "query", "SELECT typo FROM t", "--strict", "-o", "json", ok=REFUSED)
    equal(json.loads(out)["complete"], False)
    has(command(c, "import", "-", "--strict", ok=USAGE)[1], "does not take --strict")


def a_strict_stream_ends_with_the_error(c, db, g):
    body = {"sql": "SELECT printf('%100d', m), typo FROM t", "strict": True}
    with g.post("/v1/query", json=body, headers=NDJSON, stream=True, expect=200) as response:
        last = json.loads(next(line for line in response.raw if b'"complete"' in line))
    equal((last["complete"], last["error"]["status"]), (False, 409))


def neither_limit_nor_tokens_escape_strict_mode(c, db, g):
    for limit in 1, 512, 1024:
        raises(quoit.Invalid, "typo", list, db.query(f"SELECT typo FROM t LIMIT {limit}",
                                                     strict=True))

    def page_through(text):
        page = None
        while True:
            query = db.query(text, page=page, strict=True)
            for _ in zip(range(200), query):
                pass
            if not (page := query.page):
                return
    for text in MIXED[0], MIXED[0] + " LIMIT 100":
        raises(quoit.Invalid, "skipped", page_through, text)


def a_strict_write_changes_nothing(c, db, g):
    with connect_aio(c.endpoints, timeout=30) as other:
        for text in "DELETE FROM t WHERE n >= 0", "UPDATE t SET m = -1 WHERE n + 0 < 9 AND n >= 0":
            has(command(c, "query", text, "--strict", "--yes", ok=REFUSED)[1], SKIPPED)
            for client in db, other:
                raises(quoit.Invalid, SKIPPED, client.execute, text, strict=True)
            g.post("/v1/execute", json={"sql": text, "strict": True}, expect=409)
    equal(list(db.query("SELECT count(*), min(m) FROM t")), [(N + 1, 0)])
    equal(db.execute("UPDATE t SET m = 1 WHERE m = 1", strict=True).changed, 1)


def a_shell_can_be_strict(c, db, g):
    with Terminal([sys.argv[2], "-e", c.endpoints, "--strict"]) as t:
        t.until(PROMPT)
        has(t.enter(MIXED[2]), "refused by --strict")
        has(t.enter("get -b t k0001"), '"n"')


def other_warnings_reach_the_logger(c, db, g):
    with logged(SKIPPED):
        dbapi.connect(db).cursor().execute(MIXED[0]).fetchall()
    with logged(SKIPPED):
        has(db.execute("DELETE FROM t WHERE n < 0").remarks[0], SKIPPED)
    for limit in 1, 512, 1024:
        query = db.query(f"SELECT typo FROM t LIMIT {limit}")
        with logged("typo"):
            equal(len(list(query)), limit)
        has(query.remarks[0], "typo")


def remarks_count_the_records_before_a_batch_too(c, db, g):
    """The rows are few, so a batch ends long after its last row."""
    db.create_bucket("sparse")
    db.bucket("sparse", codec="json").put_many(
        {f"k{m}": {"n": m if m < 20 else "text"} for m in range(320)})
    for m in range(20):
        query = db.query("SELECT _key FROM sparse WHERE n = ?", m)
        equal(len(list(query)), 1)
        has(" ".join(query.remarks), "skipped 300 records")


def remarks_outlast_the_loss_of_the_connection_to_another_call(c, db, g):
    db.create_bucket("early", by="range")
    db.bucket("early", codec="json").put_many(
        {f"k{m:05}": {"n": m or "text"} for m in range(5 * N)})
    with quoit.connect(c.endpoints, timeout=30, pool_size=1) as narrow, logged(SKIPPED):
        query = narrow.query("SELECT n FROM early WHERE n >= 0")
        for i, _ in enumerate(query):
            if i % 500 == 0:
                narrow.bucket("early").get("k00000")
        equal([SKIPPED in remark for remark in query.remarks], [True])


def a_result_without_pages_says_that_it_is_truncated(c, db, g):
    for text, truncated in [
            ("m FROM t ORDER BY m LIMIT 2", True), ("m FROM t GROUP BY m LIMIT 2", True),
            ("m + 1 FROM t LIMIT 2 OFFSET 5", True), ("m + 1 FROM t LIMIT 5, 2", True),
            ("m + 1 FROM t LIMIT 1 + 1", True), ("m FROM t LIMIT 0", True),
            ("m FROM t LIMIT 2", False), ("count(*) FROM t LIMIT 1", False),
            ("m FROM t WHERE m < 2 ORDER BY m LIMIT 3", False),
            ("m + 1 FROM t WHERE m < 2 LIMIT 3", False), ("m + 1 FROM t WHERE m < 2", False)]:
        body = {"sql": "SELECT " + text}
        list(query := db.query(body["sql"]))
        equal([query.truncated, g.post("/v1/query", json=body).json["truncated"],
               list(g.post("/v1/query", json=body, headers=NDJSON).lines())[-1]["truncated"],
               json.loads(command(c, "query", body["sql"], "-o", "json")[0])["truncated"],
               "no page token" in command(c, "query", body["sql"])[1]], [truncated] * 5, text)
    next(query := db.query("SELECT m FROM t ORDER BY m"))
    check(query.page is None and query.truncated, "rows are left")


def text_in_another_encoding_changes_nothing(c, db, g):
    text = b"DELETE FROM t WHERE city != 'M\xfcnchen'"
    has(command(c, "query", "-", "--yes", stdin=text, ok=USAGE)[1], "Windows-1252")
    has(command(c, "query", "-", stdin="SELECT 1".encode("utf-16-le"), ok=USAGE)[1], "UTF-16")
    has(command(c, "del", "-b", "t", "k0001", "--where", b"n != '\xfc'", ok=USAGE)[1], "1252")
    raises(quoit.Invalid, "character 31", db.execute, text.decode(errors="surrogateescape"))
    raises(quoit.Invalid, "comment", db.execute, "DELETE FROM t -- old\u2028WHERE m < 0")
    has(g.post("/v1/execute", b'{"sql":"%s"}' % text, expect=400).json["detail"], "byte 31 is 0xfc")
    db.bucket("other").put(b"\xfc", "[1]")
    for args in [b"SELECT count(*) FROM other WHERE _key = '\xfc' -- \xfc"], [
            "SELECT count(*) + 0 FROM other WHERE NOT _key != ?", b"\xfc"]:
        equal(command(c, "query", *args)[0], "1\n")


def a_key_in_another_encoding_gets_a_warning(c, db, g):
    db.bucket("other").put("München", "[1]")
    for head in b"SELECT *", b"SELECT upper(_key)", b"DELETE":
        text = head + b" FROM other WHERE _key = 'M\xfcnchen'"
        has(command(c, "query", "-", "--yes", stdin=text)[1], "Windows-1252")
        has(command(c, "query", "-", "--yes", "--strict", stdin=text, ok=REFUSED)[1], "1252")
    for args in [b"SELECT * FROM other WHERE _key < 'M\xff' -- \xfc"], [
            "SELECT * FROM other WHERE _key = ?", b"M\xfcnchen"]:
        command(c, "query", "--strict", *args)
    db.bucket("other").delete("München")


def mistakes_say_what_to_write(c, db, g):
    db.bucket("other").put("list", "[1]")
    raises(quoit.Invalid, "not a JSON object", db.execute, "UPDATE other SET a = 1")
    for route in "/v1/query", "/v1/execute":
        has(g.post(route, json={"sql": "INSERT INTO t VALUES (1)"}, expect=400).json["detail"],
            "quoit put")


if __name__ == "__main__":
    with rig.cluster(1) as one, quoit.connect(one.endpoints, timeout=30) as opened, \
            Gateway(one) as gateway:
        opened.create_bucket("other", kind="strong", by="range")
        opened.create_bucket("t", kind="strong", by="range")
        opened.bucket("t", codec="json").put_many(
            {f"k{m:04}": {"m": m, "n": "text" if m == N - 50 else m} for m in range(N + 1)})
        sys.exit(run_all(chosen([
            a_warning_fails_a_strict_query, a_strict_stream_ends_with_the_error,
            neither_limit_nor_tokens_escape_strict_mode, a_strict_write_changes_nothing,
            a_shell_can_be_strict, other_warnings_reach_the_logger,
            remarks_count_the_records_before_a_batch_too,
            remarks_outlast_the_loss_of_the_connection_to_another_call,
            a_result_without_pages_says_that_it_is_truncated,
            a_key_in_another_encoding_gets_a_warning,
            text_in_another_encoding_changes_nothing, mistakes_say_what_to_write],
            sys.argv[4:]), one, opened, gateway))
