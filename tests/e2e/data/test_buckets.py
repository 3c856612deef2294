#!/usr/bin/python3
"""Buckets and expiry through the command, as a user meets them: on one node, on three, and on a
fake node for the refusals of clusters that are older.

    test_buckets.py QUOITD QUOIT ROOT        prints TAP
"""

import json
import os
import pty
import re
import select
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import rig
from client import load_schemas
from fake_node import CUT, FakeNode
from harness import START_S, check, chosen, equal, free_port, has, run_all, wait_until
from json_reference import documented

QUOIT, ROOT = (Path(a).resolve() for a in sys.argv[2:4])
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-buckets-")
pb = load_schemas(ROOT / "proto", Path(SCRATCH.name))
OK, ERROR, USAGE, NOT_FOUND, UNKNOWN, REFUSED, PARTIAL = 0, 1, 2, 3, 6, 9, 10
IO_CODE, LEVEL_LOW_CODE = 24, 37  # on the wire
HOUR_MS = 3600 * 1000
CLEAN = rig.ENV


def command(to, *args):
    """to: a cluster, a fake node or an address."""
    if isinstance(to, rig.Cluster):
        where = ["-e", ",".join(f"127.0.0.1:{p}" for p in to.clients), "--timeout", "30s"]
    else:
        where = ["--direct", "-e", getattr(to, "address", to)]
    return [QUOIT, *where, *args]


def quoit(to, *args, ok=OK, stdin="", env=None):
    p = subprocess.run(command(to, *args), capture_output=True, text=True, timeout=START_S,
                       env={**CLEAN, **(env or {})}, input=stdin)
    equal(p.returncode, ok, f"exit code of {args}, which said {p.stderr!r}")
    return p


def told(to, *args, **how):
    return json.loads(quoit(to, *args, "-o", "json", **how).stdout)


def bucket(to, *args, **how):
    return told(to, "admin", "bucket", *args, **how)


def objects(p):
    return [json.loads(line) for line in p.stdout.splitlines()]


def pairs(n):
    return "".join(f"k{i}\tv{i}\n" for i in range(n))


def agree(c):
    """Until every node has the newest ring."""
    c.all_reach(max(c.epoch(i) for i in c.nodes(None)))


def lives_about(c, name, key, ms):
    left = told(c, "ttl", "-b", name, key)["ttl_ms"]
    check(left and ms - START_S * 1000 < left <= ms + 1000, f"{key} has {left} ms left, not {ms}")


def on_both(test):
    def run(one, three):
        test(one)
        test(three)
    run.__name__ = test.__name__
    return run


@on_both
def buckets_are_separate_name_spaces(c):
    for name in "left", "right":
        has(quoit(c, "admin", "bucket", "create", name).stdout, "never expire")
        quoit(c, "put", "--bucket", name, "k", name)
    quoit(c, "get", "k", ok=NOT_FOUND)
    equal(quoit(c, "get", "k", env={"QUOIT_BUCKET": "left"}).stdout, "left")
    equal(quoit(c, "get", "k", "-b", "right", env={"QUOIT_BUCKET": "left"}).stdout, "right")
    equal(quoit(c, "export", "-b", "left").stdout, "k\tleft\n")
    has(" ".join(quoit(c, "export", "--jsonl", "-q").stderr.split()), "left, right")
    equal(quoit(c, "export", "--jsonl", "-b", "default").stderr, "")
    tokens = {told(c, "where", "-b", name, "k")["token"] for name in ("default", "left", "right")}
    equal(len(tokens), 3, "tokens of one key in three buckets")
    quoit(c, "del", "-b", "left", "k")
    quoit(c, "get", "-b", "left", "k", ok=NOT_FOUND)
    equal(quoit(c, "get", "-b", "right", "k").stdout, "right")


@on_both
def a_value_is_gone_after_its_time(c):
    written = told(c, "put", "--ttl", "1h", "long", "v")
    read = told(c, "get", "long")
    equal((read["expires_ms"], read["expires"]), (written["expires_ms"], written["expires"]))
    lives_about(c, "default", "long", HOUR_MS)
    check(re.fullmatch(r"(1 h|5\d min( \d+ s)?)\n", quoit(c, "ttl", "long").stdout), "time left")
    has(quoit(c, "get", "long", "-o", "table").stdout, written["expires"])
    quoit(c, "put", "long", "v")
    equal(quoit(c, "ttl", "long").stdout, "never\n")
    equal(told(c, "ttl", "long"),
          {"key": "long", "found": True, "expires_ms": None, "expires": None, "ttl_ms": None})
    check("expires_ms" not in told(c, "get", "long"), "a moment of a value that has none")
    quoit(c, "put", "--ttl", "100ms", "long", "v")
    wait_until("it expires", lambda: c.quoit(0, "get", "long").returncode == NOT_FOUND)
    equal(told(c, "ttl", "long", ok=NOT_FOUND), {"key": "long", "found": False})


@on_both
def the_time_of_a_bucket_is_for_later_puts_that_name_none(c):
    made = bucket(c, "create", "timed", "--ttl", "2h")
    equal(bucket(c, "create", "timed", "--ttl", "120m"), made, "the same again")
    quoit(c, "admin", "bucket", "create", "timed", ok=REFUSED)
    quoit(c, "put", "-b", "timed", "plain", "v")
    quoit(c, "put", "-b", "timed", "--ttl", "1d", "own", "v")
    quoit(c, "put", "-b", "timed", "--ttl", "never", "kept", "v")
    equal(bucket(c, "set", "timed", "--ttl", "never"), {**made, "ttl_ms": None})
    quoit(c, "put", "-b", "timed", "later", "v")
    lives_about(c, "timed", "plain", 2 * HOUR_MS)
    lives_about(c, "timed", "own", 24 * HOUR_MS)
    for key in "kept", "later":
        equal(quoit(c, "ttl", "-b", "timed", key).stdout, "never\n", key)


@on_both
def a_bucket_that_is_made_again_is_empty(c):
    first = bucket(c, "create", "again")
    quoit(c, "put", "-c", "all", "-b", "again", "-", stdin=pairs(50))
    wait_until("they are counted", lambda: bucket(c, "show", "again")["records"] == 50)
    has(quoit(c, "admin", "bucket", "drop", "again", ok=USAGE).stderr, "--yes")
    has(quoit(c, "admin", "bucket", "drop", "again", "--dry-run").stdout, "deletes 50 records")
    equal(bucket(c, "drop", "again", "--yes")["dropped"], True)
    agree(c)
    for i in c.nodes(None):
        wait_until(f"n{i} logs the drop", lambda i=i: re.search(
            f"bucket was dropped.* bucket=again id={first['id']} ", c.log(i)))
    for action in ["show"], ["set", "--ttl", "1h"], ["drop", "--yes"]:
        quoit(c, "admin", "bucket", *action, "again", ok=NOT_FOUND)
    check(bucket(c, "create", "again")["id"] > first["id"], "a new id")
    has(quoit(c, "get", "k1", env={"QUOIT_BUCKET": "again"}, ok=NOT_FOUND).stderr,
        "not found in bucket again")
    equal(quoit(c, "export", "-b", "again").stdout, "")
    quoit(c, "admin", "bucket", "drop", "default", "--yes", ok=REFUSED)


@on_both
def export_and_import_keep_each_moment(c):
    bucket(c, "create", "from")
    bucket(c, "create", "to", "--ttl", "1h")
    quoit(c, "put", "-b", "from", "--ttl", "3d", "-", stdin=pairs(20))
    quoit(c, "put", "-b", "from", "kept", "v")
    exported = quoit(c, "export", "-b", "from", "--jsonl")
    equal(sorted(len(o) for o in objects(exported)), [2] + [3] * 20, "names in each record")
    equal(exported.stderr, "")
    has(quoit(c, "export", "-b", "from").stderr, "20 records have")

    p = quoit(c, "import", "-q", "-b", "to", "-", stdin=exported.stdout)
    has(p.stderr, "1 record without an expiry time got the bucket's time to live")
    lives_about(c, "to", "kept", HOUR_MS)
    p = quoit(c, "import", "-q", "-b", "to", "--ttl", "never", "-", stdin=exported.stdout)
    equal(p.stderr, "")
    equal(sorted(quoit(c, "export", "-b", "to", "--jsonl").stdout.splitlines()),
          sorted(exported.stdout.splitlines()))


def a_past_moment_deletes_and_one_in_seconds_is_refused(one, _):
    now = int(time.time())
    quoit(one, "put", "-", stdin="past\told\nseconds\told\n")
    lines = "".join(json.dumps({"key": key, "value": "new", "expires_ms": moment}) + "\n"
                    for key, moment in (("past", now * 1000 - HOUR_MS), ("seconds", now + 3600)))
    p = quoit(one, "import", "-o", "json", "-", stdin=lines, ok=PARTIAL)
    equal(json.loads(p.stdout)["records_expired"], 1)
    has(p.stderr, "milliseconds since 1970")
    equal(quoit(one, "get", "past", "seconds", ok=NOT_FOUND).stdout, "seconds\told\n")
    has(quoit(one, "import", "--dry-run", "--key", "key", "-", stdin=lines).stderr,
        "sets no expiry time")
    tried = quoit(one, "import", "--dry-run", "-b", "typo", "-", stdin=lines.splitlines(True)[0])
    has(tried.stderr, "1 record has expired already")
    has(tried.stderr, "were not checked")


def many_keys_and_bench_take_bucket_and_time(_, c):
    bucket(c, "create", "many")
    written = objects(quoit(c, "put", "-b", "many", "--ttl", "1h", "-o", "jsonl", "-",
                            stdin=pairs(300)))
    keys = [o["key"] for o in written]
    read = objects(quoit(c, "get", "-b", "many", "-o", "jsonl", *keys))
    equal([o["expires_ms"] for o in read], [o["expires_ms"] for o in written])
    quoit(c, "get", "k1", "k2", ok=NOT_FOUND)
    quoit(c, "del", "-b", "many", "-", stdin="".join(f"{k}\n" for k in keys))
    measured = told(c, "bench", "-b", "many", "--ttl", "1h", "--keys", "20", "--clients", "2",
                    "--warmup", "0", "--duration", "300ms")
    equal((measured["errors"], measured["not_found"], measured["ttl_ms"]), (0, 0, HOUR_MS))
    left = objects(quoit(c, "export", "-b", "many", "--jsonl"))
    equal([(o["key"][:6], "expires_ms" in o) for o in left], [("bench:", True)] * 20)


def the_json_is_what_the_page_says(one, _):
    names = {path.split(".")[1] for path in documented(ROOT, "Status")
             if path.startswith("buckets[].")}
    more = set(documented(ROOT, "Buckets"))
    equal(set(bucket(one, "create", "listed", "--ttl", "30d")), names)
    quoit(one, "put", "-b", "listed", "key", "value")
    wait_until("it is counted", lambda: bucket(one, "show", "listed")["records"] == 1)
    shown, status = bucket(one, "show", "listed"), told(one, "admin", "status")
    equal((shown["ttl_ms"], shown["estimated"], set(shown)), (720 * HOUR_MS, False, names | more))
    wait_until("it is in the list",
               lambda: bucket(one, "show", "listed") in bucket(one, "list")["buckets"])
    check({name: shown[name] for name in names} in status["buckets"] and "vnodes" not in status,
          status)
    table = quoit(one, "admin", "bucket").stdout
    check(re.search(r"^listed +\d+ +lww +30 d +1 ", table, re.M), "row")


def an_unknown_bucket_is_said_once_with_what_to_do(one, _):
    for args in (["get", "k"], ["get", "k", "l"], ["put", "k", "v"], ["put", "-"], ["del", "k"],
                 ["ttl", "k"], ["where", "k"], ["import", "-"], ["export"], ["bench"]):
        p = quoit(one, *args, "-b", "typo", stdin=pairs(3), ok=ERROR)
        has(p.stderr, "`quoit admin bucket create typo`")
        has(" ".join(p.stderr.split()), "of the kind lww")
        equal((p.stdout, p.stderr.count("quoit: ")), ("", 1), args)
    env = {"QUOIT_BUCKET": "typo"}
    has(quoit(one, "get", "k", env=env, ok=ERROR).stderr, "QUOIT_BUCKET")
    quoit(one, "admin", "bucket", "list", env=env)


def wrong_lines_are_refused_before_anything_is_sent(*_):
    nobody = f"127.0.0.1:{free_port()}"
    for line, sentence in [
            ("put --ttl 0 k v", "at least 1ms"), ("put --ttl -5s k v", "at least 1ms"),
            ("put --ttl 60 k v", "needs a unit"), ("import --ttl 99999d -", "100 years"),
            ("bench --ttl soon", "like 10m"), ("get --ttl 1m k", "does not take --ttl"),
            ("get -b a/b k", "cannot be the name"), ("get --bucket= k", "cannot be the name"),
            ("admin bucket create", "needs the NAME"), ("admin bucket set b", "--ttl never"),
            ("admin bucket create _b", "cannot be the name"), ("admin bucket list b", "no NAME"),
            ("admin bucket create b --dry-run", "does not take --dry-run"),
            ("admin bucket drop b -b c --yes", "does not take --bucket"),
            ("admin bucket rm b", "set or drop"), ("bucket create b", "quoit admin bucket"),
            ("expire k 10", "put --ttl 10m"), ("ttl k 10m", "put --ttl 10m"),
            ("persist k 10m", "too many arguments")]:
        has(quoit(nobody, *line.split(), ok=USAGE).stderr, sentence)


def answer_drop(c, name, answer, meanwhile=lambda: None):
    """Runs drop at a terminal, and returns its exit code."""
    master, slave = pty.openpty()
    with subprocess.Popen(command(c, "admin", "bucket", "drop", name), stdin=slave, stdout=slave,
                          stderr=slave, env=CLEAN) as p:
        os.close(slave)
        try:
            seen = b""
            while b"[y/N]" not in seen:
                check(select.select([master], [], [], START_S)[0], f"no question in {seen!r}")
                seen += os.read(master, 4096)
            meanwhile()
            os.write(master, answer)
            return p.wait(START_S)
        finally:
            p.kill()
            os.close(master)


def a_yes_drops_only_the_bucket_that_was_asked_about(one, _):
    def make_anew():
        bucket(one, "drop", "asked", "--yes")
        bucket(one, "create", "asked")

    bucket(one, "create", "asked")
    equal(answer_drop(one, "asked", b"n\n"), ERROR)
    equal(answer_drop(one, "asked", b"y\n", make_anew), OK)
    bucket(one, "show", "asked")
    equal(answer_drop(one, "asked", b"y\n"), OK)
    quoit(one, "admin", "bucket", "show", "asked", ok=NOT_FOUND)


def older_clusters_say_what_to_do(*_):
    with FakeNode(pb, {}) as node:  # as 0.1.0, it knows none of the new requests
        for args in (["put", "--ttl", "1m", "k", "v"], ["get", "-b", "b", "k"],
                     ["admin", "bucket", "list"], ["admin", "bucket", "create", "b"]):
            has(quoit(node, *args, ok=ERROR).stderr, "older quoitd, which has no buckets")
    low = pb.Error(code=LEVEL_LOW_CODE, text=b"run `quoit admin upgrade 2`")
    with FakeNode(pb, {"timed_put": lambda _: low, "bucket": lambda _: low,
                       "ping": lambda _: pb.PingResult(node_id=bytes(16), serving=True)}) as node:
        for args in (["put", "--ttl", "1m", "k", "v"], ["put", "--ttl", "1m", "-"],
                     ["import", "--ttl", "1m", "-"], ["admin", "bucket", "create", "b"]):
            said = " ".join(quoit(node, *args, stdin=pairs(30), ok=REFUSED).stderr.split())
            equal(said.count("admin upgrade 2"), 1, said)


def counts_are_scaled_to_the_cluster_and_may_be_missing(*_):
    def status(request):
        if request.ring and not n_counted:
            return pb.Error(code=IO_CODE, text=b"counting failed")
        answer = pb.StatusResult(verdict=1, text=b"fine", node_id=bytes(16), cluster_id=bytes(16),
                                 epoch=1, n_partitions=64, n_replicas=1, n_by_live=[0, 64],
                                 n_counted=n_counted * request.ring)
        answer.buckets.add(bucket={"id": 1, "name": b"default"}, n_records=100 * request.ring)
        return answer

    for n_counted, expected in (48, (133, True)), (0, (None, False)):
        with FakeNode(pb, {"status": status}) as node:
            listed = told(node, "admin", "status")["buckets"]
        equal([(b["records"], b["estimated"]) for b in listed], [expected])


def an_order_without_an_answer_is_not_sent_again(*_):
    with FakeNode(pb, {"bucket": lambda _: CUT}) as node:
        has(quoit(node, "admin", "bucket", "create", "b", ok=UNKNOWN).stderr, "safe to run")
        equal(len(node.asked), 1, "requests")


def everything_works_with_a_dead_node_and_it_learns_afterwards(_, c):
    c.stop([2], signal.SIGKILL)
    bucket(c, "create", "meanwhile", "--ttl", "1h")
    written = told(c, "put", "-b", "meanwhile", "k", "v")
    equal(told(c, "ttl", "-b", "meanwhile", "k")["expires_ms"], written["expires_ms"])
    c.start([2])
    wait_until("n2 serves", lambda: c.epoch(2) > 0)
    read = told(f"127.0.0.1:{c.clients[2]}", "get", "-t", "30s", "-b", "meanwhile", "k")
    equal(read["expires_ms"], written["expires_ms"])


TESTS = [buckets_are_separate_name_spaces, a_value_is_gone_after_its_time,
         the_time_of_a_bucket_is_for_later_puts_that_name_none,
         a_bucket_that_is_made_again_is_empty, export_and_import_keep_each_moment,
         a_past_moment_deletes_and_one_in_seconds_is_refused,
         many_keys_and_bench_take_bucket_and_time, the_json_is_what_the_page_says,
         an_unknown_bucket_is_said_once_with_what_to_do,
         wrong_lines_are_refused_before_anything_is_sent,
         a_yes_drops_only_the_bucket_that_was_asked_about, older_clusters_say_what_to_do,
         counts_are_scaled_to_the_cluster_and_may_be_missing,
         an_order_without_an_answer_is_not_sent_again,
         everything_works_with_a_dead_node_and_it_learns_afterwards]

if __name__ == "__main__":
    with rig.cluster(1) as alone, \
            rig.cluster(3) as together:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), alone, together))
