#!/usr/bin/python3
"""A bucket's feed is turned on and off, and a copy takes a bucket's place: what programs, users
and operators see of it. The steps are given one by one; `bucket copy` has tests of its own.
The cases are one story: they run in their order.

    test_bucket_switch.py QUOITD QUOIT SCHEMAS LIBRARY_SWITCH [NAME...]        prints TAP
"""

import json
import signal
import subprocess
import sys
from pathlib import Path

import rig
from client import Client
from doors import DENIED, READ, WRITE, code_of, grant
from harness import START_S, check, chosen, equal, has, run_all, wait_until

LIBRARY = Path(sys.argv[4]).resolve()
PB = rig.schemas()
USAGE, REFUSED = 2, 9  # exit codes
BAD_REQUEST, REFUSED_CODE, SWITCHED = 2, 34, 46  # on the wire
DAY_MS = 86_400_000


def quoit(c, *args, ok=0):
    p = c.quoit(0, "--direct", "-t", "30s", *args)
    equal(p.returncode, ok, f"exit code of {args}, which said {p.stderr!r}")
    return p


def bucket(c, *args):
    return json.loads(quoit(c, "admin", "bucket", *args, "-o", "json").stdout)


def client(c):
    return Client(PB, (c.host, c.clients[0]))


def definition(root, number):
    return next(b for b in root.call(bucket={}).buckets if b.id == number)


def step(root, order, old, **fields):
    root.call(30000, bucket={"order": "BUCKET_" + order, "bucket": {"id": old, "name": b"old"},
                             **fields})


def pause(root, old, copy):
    step(root, "PAUSE", old, copy=copy)
    wait_until("the bucket is quiet", lambda: definition(root, old).pause.is_reached)
    return definition(root, old).pause.epoch


def switch(root, old, copy):
    step(root, "SWITCH", old, copy=copy, pause=pause(root, old, copy))
    wait_until("the copy takes writes", lambda: not definition(root, copy).pause.epoch)


def problems(c):
    return [p for p in c.status(0).get("problems", []) if p["kind"] == "paused"]


def a_feed_is_turned_on_changed_and_turned_off(c):
    check("FEED" not in quoit(c, "admin", "bucket", "list").stdout, "a column of no use")
    has(quoit(c, "admin", "bucket", "create", "fed", "--feed", "2d").stdout, "retained for 2 d.")
    equal(bucket(c, "create", "fed", "--feed", "2d")["feed_ms"], 2 * DAY_MS)
    has(quoit(c, "admin", "bucket", "create", "fed", "--feed", "1d", ok=REFUSED).stderr,
        "another change feed")
    equal(bucket(c, "set", "fed", "--ttl", "1h")["feed_ms"], 2 * DAY_MS)
    equal(bucket(c, "set", "fed", "--feed", "3d")["ttl_ms"], 3_600_000)
    table = quoit(c, "admin", "bucket", "list").stdout
    for part in "FEED", "off", "3 d":
        has(table, part)
    equal([b["feed_ms"] for b in c.status(0)["buckets"]], [None, 3 * DAY_MS])
    equal(bucket(c, "set", "fed", "--feed", "off")["feed_ms"], None)
    for line in "a bucket has a feed", "a bucket's feed was turned off":
        wait_until(f"the log has {line}", lambda line=line: line in c.log(0))


def a_wrong_keep_time_is_refused(c):
    for wrong in "5", "0s", "999ms", "367d", "never", "-1d", "":
        has(quoit(c, "admin", "bucket", "set", "default", "--feed=" + wrong, ok=USAGE).stderr,
            "from 1s to 366d")
    with client(c) as root:
        for ms in 999, 367 * DAY_MS, 1 << 63:
            equal(code_of(lambda ms=ms: root.bucket("SET_FEED", b"default", feed_ms=ms)),
                  BAD_REQUEST)


def run_library(c, case):
    p = subprocess.run([LIBRARY, ",".join(f"{c.host}:{p}" for p in c.clients), case],
                       capture_output=True, text=True, timeout=4 * START_S)
    equal(p.returncode, 0, p.stderr)
    print(p.stdout, end="", flush=True)


def an_id_follows_its_name_into_another_scheme_and_kind(c):
    run_library(c, "schemes")


def a_scan_does_not_go_on_in_the_copy(c):
    run_library(c, "scans")


def leases_transactions_and_many_keys_go_on_in_the_copy(c):
    run_library(c, "composed")


def no_acknowledged_add_is_lost_or_doubled_over_switches_back_and_forth(c):
    run_library(c, "counter")


def the_retired_bucket_is_used_by_its_new_name(c):
    old, copy = (bucket(c, "create", name, "--by", "range")["id"] for name in ("live", "aside"))
    quoit(c, "put", "-b", "live", "k", "old")
    with client(c) as root:
        switch(root, old, copy)
    quoit(c, "put", "-b", "aside", "more", "1")
    equal(quoit(c, "export", "-b", "aside").stdout, "k\told\nmore\t1\n")
    equal(quoit(c, "export", "-b", "live").stdout, "")
    for args in ["where", "-b", "aside", "k"], ["admin", "partitions", "aside"]:
        quoit(c, *args)
    equal(bucket(c, "show", "aside")["successor"], copy)
    has(quoit(c, "admin", "bucket", "list").stderr, "Bucket aside is retired: it was live")


def rights_go_with_the_name(_):
    with rig.cluster(1, tls=True) as c, c.client(0) as root:
        old, copy = (root.bucket("CREATE", name)[name] for name in (b"a", b"b"))
        c.add_user("app", grant(READ | WRITE, old))
        c.add_user("stranger", grant(READ, 1))
        switch(root, old, copy)
        with c.client(0, "app") as app, c.client(0, "stranger") as stranger:
            app.put(b"k", b"v", bucket=copy)
            app.send(app.request(get={"key": app.key(b"k", bucket=old)}))
            error = app.receive().error
            equal((error.code, error.limit), (SWITCHED, copy))
            equal(code_of(lambda: app.get(b"k", bucket=old, retired=old)), DENIED)
            equal(code_of(lambda: stranger.get(b"k", bucket=old)), DENIED)


def a_pause_that_lasts_is_told_and_ended_while_a_node_is_down(c):
    old, copy = (bucket(c, "create", name)["id"] for name in ("stuck", "stuck2"))
    with client(c) as root:
        number = pause(root, old, copy)
        waited = c.quoit(0, "put", "-b", "stuck", "-t", "1s", "k", "v")
        check(waited.returncode != 0, "a put in the pause")
        wait_until("status tells of the pause", lambda: problems(c))
        equal(problems(c)[0]["advice"], "quoit admin bucket resume stuck")
        equal(c.status(0)["verdict"], "DEGRADED")
        equal(bucket(c, "show", "stuck")["paused"], True)
        c.stop([2], signal.SIGKILL)
        wait_until("status names the node", lambda: "n2" in problems(c)[0]["text"])
        equal(code_of(lambda: step(root, "SWITCH", old, copy=copy, pause=number)), REFUSED_CODE)
        has(quoit(c, "admin", "bucket", "resume", "stuck").stdout, "accepts writes again")
        quoit(c, "put", "-b", "stuck", "k", "v")
        equal(problems(c), [])
        equal(code_of(lambda: step(root, "PAUSE", old, copy=copy)), REFUSED_CODE)


TESTS = [a_feed_is_turned_on_changed_and_turned_off, a_wrong_keep_time_is_refused,
         an_id_follows_its_name_into_another_scheme_and_kind, a_scan_does_not_go_on_in_the_copy,
         leases_transactions_and_many_keys_go_on_in_the_copy,
         no_acknowledged_add_is_lost_or_doubled_over_switches_back_and_forth,
         the_retired_bucket_is_used_by_its_new_name, rights_go_with_the_name,
         a_pause_that_lasts_is_told_and_ended_while_a_node_is_down]

if __name__ == "__main__":
    with rig.cluster(3) as cluster:
        for node in range(3):
            wait_until("all are up", lambda i=node: cluster.status(i).get("verdict") == "HEALTHY")
        sys.exit(run_all(chosen(TESTS, sys.argv[5:], is_story=True), cluster))
