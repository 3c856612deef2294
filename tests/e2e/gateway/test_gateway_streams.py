"""The gateway's scans, SQL and watches, on three nodes with TLS and passwords.

    test_gateway_streams.py QUOITD QUOIT [NAME...]
"""

import contextlib
import http.client
import json
import os
import re
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import rig
from doors import READ, WRITE, grant
from gateway import Gateway, authorization, key_path
from harness import check, chosen, equal, run_all, wait_until

ADA = ("ada", "ada's own secret")
NDJSON = {"Accept": "application/x-ndjson"}
NUMBERS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "
ENDLESS = NUMBERS + "SELECT count(*) FROM n"


def load(c, bucket, n, prefix="k"):
    c.run(f"put -b {bucket} -", stdin="".join(f'{prefix}{i:04}\t{{"n":{i}}}\n' for i in range(n)))


def query(g, sql, *params, expect=200, **options):
    return g.post("/v1/query", json={"sql": sql, "params": params}, expect=expect, **options)


def execute(g, sql, expect=200, auth=None, **members):
    return g.post("/v1/execute", json={"sql": sql, **members}, expect=expect, auth=auth).json


def begin(g, method, target, sql=None):
    """A connection whose response is not read."""
    connection = g.connect()
    connection.request(method, target, sql and json.dumps({"sql": sql}), {
        "Content-Type": "application/json", "Authorization": authorization(g.auth)})
    return contextlib.closing(connection)


def proc(pid, name):
    """Empty if the process has ended, or hides the file from its own user."""
    try:
        return Path(f"/proc/{pid}/{name}").read_text()
    except OSError:
        return ""


def threads(g, name):
    pid = g.process.pid
    return [t for t in os.listdir(f"/proc/{pid}/task")
            if proc(pid, f"task/{t}/comm") == name + "\n"]


def children(g):
    """Those that have set their limits."""
    return [int(pid) for pid in os.listdir("/proc")
            if re.match(rf"\d+ \(quoit-sql\) . {g.process.pid} ", proc(pid, "stat"))]


def child(g):
    wait_until("a child runs", lambda: children(g))
    return children(g)[0]


def last_line_of_broken(response):
    try:
        response.raw.read()
    except http.client.IncompleteRead as cut:
        last = json.loads(cut.partial.splitlines()[-1])
        equal((last["complete"], cut.partial.count(b'"complete"')), (False, 1))
        return last["error"]
    raise AssertionError("the response has ended as a complete one does")


def pages(g, bucket, **how):
    token = ""
    while token is not None:
        page = g.get(f"/v1/buckets/{bucket}/keys", query={**how, "page": token}, expect=200).json
        token = page["page"]
        yield page["records"]


def scanned(g, bucket, member="key", **how):
    return [record.get(member) for page in pages(g, bucket, **how) for record in page]


def pages_give_each_record_once(c, g):
    c.create("paged --by range --at k0050")
    keys = [f"k{i:04}" for i in range(120)]
    for bucket in "default", "paged":
        load(c, bucket, len(keys))
        equal(sorted(scanned(g, bucket, limit=50)), keys)
    equal([len(page) for page in pages(g, "paged")], [100, 20])
    equal(scanned(g, "paged", start="k0045", end="k0055", reverse="true", limit=3), keys[54:44:-1])
    equal(scanned(g, "paged", "value", prefix="k0007"), [{"n": 7}])
    equal(scanned(g, "paged", "value", prefix="k0007", keys_only="true"), [None])
    for sort in "abc":
        g.put(key_path("paged", b"\xff"), b"text", query={"sort": sort, "ttl": "1h"}, expect=200)
    [[record]] = pages(g, "paged", key=b"\xff", start="b", end="c")
    check(record.pop("version") and record.pop("expires_ms"), record)
    equal(record, {"key_b64": "/w==", "sort_key": "b", "value_b64": "dGV4dA=="})
    for wrong in "key=", "limit=0", "limit=10001", "page=x", "prefx=a", "reverse=true":
        g.get(f"/v1/buckets/default/keys?{wrong}", expect=400)
    g.get("/v1/buckets/none/keys", expect=404)


def both_engines_answer_in_both_formats(c, g):
    c.create("docs --by range")
    g.put(key_path("docs", "a"), b'{"n": 123456789012345678901234,\r\n"o": [1,\n2]}', expect=200)
    g.put(key_path("docs", b"\xff"), b"text", expect=200)
    params = [None, True, -5, 0.5, "", "a\n\"é", 2 ** 63 - 1]
    for sql, given, rows in [
        ('SELECT n, o AS "\\""" FROM docs WHERE _key = ?', ["a"],
         [{"n": 123456789012345678901234, '\\"': [1, 2]}]),
        ("SELECT * FROM docs WHERE n IS NULL", [],
         [{"_key_b64": "/w==", "_sort": "", "_value_b64": "dGV4dA=="}]),
        ("SELECT n FROM docs WHERE n = 0", [], []),
        ("SELECT upper(_key) AS a, 2 AS a FROM docs WHERE n > 0", [], [{"a": "A", "a:2": 2}]),
        ("SELECT " + ", ".join(f"? AS {name}" for name in "abcdefg"), params,
         [dict(zip("abcdefg", params))]),
        (NUMBERS + "SELECT i FROM n LIMIT 8000", [], [{"i": i + 1} for i in range(8000)]),
    ]:
        whole = query(g, sql, *given).json
        equal((whole["rows"], whole["complete"]), (rows, True), sql)
        first, *lines, last = query(g, sql, *given, headers=NDJSON).lines()
        equal({**first, "rows": [line["row"] for line in lines], **last}, whole, sql)
    sql = "SELECT _key FROM docs LIMIT 1"
    rest = g.post("/v1/query", json={"sql": sql, "page": query(g, sql).json["page"]}, expect=200)
    equal(rest.json["rows"], [{"_key_b64": "/w=="}])
    check("libsqlite3" not in proc(g.process.pid, "maps"), "the gateway has loaded SQLite")


def a_failed_query_never_looks_complete(c, g):
    for headers in {}, NDJSON:
        equal(query(g, "SELECT a FROM default )", expect=400, headers=headers).json["offset"], 22)
        query(g, "SELECT a FROM none", expect=404, headers=headers)
        late = query(g, ENDLESS, expect=503, headers=headers, query={"deadline": "50ms"})
        equal(late.json["code"], "DEADLINE")
    g.post("/v1/query", json={}, expect=400)
    query(g, "DELETE FROM default", expect=400)
    query(g, "SELECT 1", expect=400, query={"deadline": "0s"})
    fails_late = NUMBERS + "SELECT json(CASE WHEN i < 9000 THEN '1' ELSE '{' END) AS j FROM n"
    query(g, fails_late, expect=400)
    equal(last_line_of_broken(query(g, fails_late, headers=NDJSON, stream=True))["status"], 400)
    with query(g, NUMBERS + "SELECT i FROM n", headers=NDJSON, stream=True) as rows:
        os.kill(child(g), signal.SIGKILL)
        equal(last_line_of_broken(rows)["status"], 500)


def a_child_is_confined_and_ends_with_its_client_or_gateway(c, g):
    with Gateway(c, auth=ADA, env={"QUOIT_PASSWORD": "another secret"}) as g:
        with begin(g, "POST", "/v1/query", ENDLESS):
            pid = child(g)
            equal(proc(pid, "cmdline"), "quoit\0__sql\0")
            check("secret" not in proc(pid, "environ"), "a secret is in the environment")
            check(re.search(r"Max cpu time +60 +60", proc(pid, "limits")), "no limit")
            os.kill(pid, signal.SIGSTOP)  # so that it cannot end by itself
        wait_until("the child ends", lambda: not children(g), 20)
        with begin(g, "POST", "/v1/query", ENDLESS):
            pid = child(g)
            wait_until("SQLite runs", lambda: len(os.listdir(f"/proc/{pid}/task")) > 1)
            g.kill()
            wait_until("the child dies", lambda: not proc(pid, "cmdline"), 20)


def execute_counts_its_rows(c, g):
    c.create("stock --kind strong --by range")
    load(c, "stock", 10)
    sql = "UPDATE stock SET n = n + ? WHERE n < 4"
    counts = dict(matched=4, changed=0, skipped=0, failed=0, unknown=0, remaining=0, complete=True,
                  remarks=[])
    equal(execute(g, sql, params=[100], dry_run=True), {**counts, "remaining": 4})
    execute(g, sql, 400, params=[100], dryrun=True)
    execute(g, "SELECT 1", 400)
    execute(g, "UPDATE default SET n = 1", 409)
    g.post("/v1/execute", json={"sql": "DELETE FROM stock"}, headers={"Idempotency-Key": "a"},
           expect=400)
    equal(execute(g, sql, params=[100]), {**counts, "changed": 4})
    equal(execute(g, "DELETE FROM stock WHERE n < 8"), {**counts, "changed": 4})
    equal([v["n"] for v in scanned(g, "stock", "value")], [100, 101, 102, 103, 8, 9])
    bob = ("bob", "bob's own secret")
    c.add_user("bob", grant(READ), grant(WRITE, prefix=b"k0000"), password=bob[1])
    for sql in "UPDATE stock SET n = n + 1", "DELETE FROM stock":
        execute(g, sql + " WHERE n < 10", 403, bob)  # Ada's idle handle would be allowed
        progress = execute(g, sql, 504, bob)["progress"]
        equal((progress["changed"], progress["complete"]), (1, False))
    c.run("admin user drop bob --yes")
    wait_until("Bob's idle handle is refused",
               lambda: g.get("/v1/buckets/stock/keys", auth=bob).status == 401)


def changes(events):
    return {e.data["key"]: e.data.get("value") for e in events if e.name in ("put", "delete")}


def a_watch_reports_changes_and_resumes(c, g):
    c.create("fed --by list --listed eu --feed 1d")
    path = "/v1/buckets/fed/watch"
    g.put(key_path("fed", "old"), b"0", expect=200)
    with g.get(path, expect=200) as watch:
        equal(watch.headers["X-Accel-Buffering"], "no")
        first_id = next(watch.events(heartbeats=True)).id
        equal(changes(watch.until("ready")), {})
        g.put(key_path("fed", "a\n\nid: x"), b"[1,\r\n\n2]", expect=200)
        equal(changes(watch.until("put")), {"a\n\nid: x": [1, 2]})
        g.delete(key_path("fed", "old"), expect=200)
        equal(changes(watch.until("delete")), {"old": None})
        c.run("admin partitions drop fed eu --yes")
        equal(watch.until("drop")[-1].data["start"], "eu")
    header = {"Last-Event-ID": first_id}
    for watch in (g.get(path + "?initial=true", headers=header, expect=200),
                  g.post(path, json={"token": first_id}, expect=200),
                  g.post(path, json={"token": "stale"}, headers=header, expect=200)):
        with watch:
            equal(changes(watch.until("ready")), {"a\n\nid: x": [1, 2], "old": None})
    wait_until("the closed watches end", lambda: not threads(g, "watch"), 10)
    with begin(g, "HEAD", path) as connection:
        equal(connection.getresponse().status, 200)
    g.get(path, headers={"Last-Event-ID": "damaged"}, expect=400)
    g.get("/v1/buckets/default/watch", expect=409)
    g.get("/v1/buckets/none/watch", expect=404)
    with g.get(path + "?initial=true&keys_only=true&prefix=a", expect=200) as watch:
        equal(changes(watch.until("ready")), {"a\n\nid: x": None})
        c.run("admin bucket set fed --feed off")
        equal(list(watch.events())[-1].name, "error")
    c.settle()
    g.get(path, headers=header, expect=410)


def term_ends_a_watch_with_its_token(c, g):
    c.create("termed --by range --feed 1d")
    path = "/v1/buckets/termed/watch"
    with Gateway(c, auth=ADA) as other, other.get(path, expect=200) as watch:
        watch.until("ready")
        other.stop()
        token = re.search(r"^id: (.*)\n\n\Z", watch.raw.read().decode(), re.M)[1]
    load(c, "termed", 1)
    with g.post(path, json={"token": token}, expect=200) as watch:
        equal(changes(watch.until("ready")), {"k0000": {"n": 0}})


def a_dead_node_gives_the_whole_result_or_a_failure(c, g):
    for bucket, replicas in ("safe", 3), ("lossy", 1):
        c.create(f"{bucket} --by hash --parts 6 --replicas {replicas} --feed 1d")
        load(c, bucket, 60)
    sums = ["SELECT sum(n) AS s FROM ", "SELECT sum(abs(n)) AS s FROM "]
    soon = {"timeout": "500ms"}
    c.stop([2], signal.SIGKILL)
    equal(len(scanned(g, "safe")), 60)
    for sql in sums:
        equal(query(g, sql + "safe").json["rows"], [{"s": 1770}])
    with ThreadPoolExecutor(8) as pool:
        calls = [pool.submit(query, g, sql + "lossy", expect=503, query=soon, headers=headers)
                 for sql in sums for headers in ({}, NDJSON)]
        calls += [pool.submit(query, g, "SELECT n FROM lossy", expect=503, query=soon),
                  pool.submit(g.get, "/v1/buckets/lossy/keys", expect=503, query=soon),
                  pool.submit(g.post, "/v1/execute", json={"sql": "DELETE FROM lossy"}, expect=503,
                              query=soon)]
        rows = query(g, "SELECT n FROM lossy", expect=None, query=soon, headers=NDJSON, stream=True)
        equal((rows.json if rows.body else last_line_of_broken(rows))["status"], 503)
        for call in calls:
            call.result()
    with g.get("/v1/buckets/safe/watch?initial=true", expect=200) as watch:
        equal(len(changes(watch.until("ready"))), 60)
    c.start([2])
    c.wait_healthy()
    equal(len(scanned(g, "lossy")), 60)


def main(tests):
    with rig.cluster(3, tls=True, monitors=True) as c:
        c.add_user(ADA[0], grant(READ | WRITE), password=ADA[1])
        with Gateway(c, auth=ADA) as g:
            code = run_all(chosen(tests, sys.argv[3:]), c, g)
    sys.exit(code)


if __name__ == "__main__":
    main([pages_give_each_record_once, both_engines_answer_in_both_formats,
          a_failed_query_never_looks_complete,
          a_child_is_confined_and_ends_with_its_client_or_gateway, execute_counts_its_rows,
          a_watch_reports_changes_and_resumes, term_ends_a_watch_with_its_token,
          a_dead_node_gives_the_whole_result_or_a_failure])
