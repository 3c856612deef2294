"""promise_buckets: a cluster of a release gets buckets and expiry, and loses nothing by it."""

import functools
import json
import re
import signal
import subprocess

import promise_data as data
from client import QuoitError
from doors import refused
from expiry_nodes import HOUR_MS, LEVEL_LOW, Cluster, code_of, group
from harness import START_S, equal, has, wait_until

NOT_FOUND, REFUSED = 3, 9  # exit codes
LWW, STRONG = 0, 1  # kinds of buckets


def refuses_what_needs_the_level(c):
    for words in (["admin", "bucket", "create", "orders"], ["put", "--ttl", "1h", "k", "v"],
                  ["admin", "bucket", "set", "default", "--ttl", "1h"]):
        done = c.quoit(0, *words)
        equal(done.returncode, REFUSED, f"{words}: {done.stderr}: exit code")
        has(done.stderr, "buckets and expiry need level 2, and the cluster has level 1")
        has(done.stderr, "`quoit admin upgrade 2`")
    with c.client(1) as client:
        equal(code_of(client.timed_put, b"k", b"v", ttl_ms=HOUR_MS), LEVEL_LOW, "a timed put")
    c.run(2, "get", "k", code=NOT_FOUND)


def create_strong(c):
    """The kinds of all buckets afterwards, or the error."""
    with c.client(0) as client:
        try:
            result = client.call(bucket={
                "order": "BUCKET_CREATE", "bucket": {"name": b"locks", "kind": STRONG}})
        except QuoitError as error:
            return error.code, error.text
    return {bucket.name: bucket.kind for bucket in result.buckets}


def refuses_strong_buckets(c, level):
    equal(create_strong(c),
          (LEVEL_LOW, f"strong buckets need level 3, and the cluster has level {level}. The "
           "command `quoit admin upgrade 3` raises it"))


def refuses_transactions(c, level):
    key = {"partition_key": b"k"}
    with c.client(0) as client:
        for request in ({"txn": {"id": b"i" * 16, "items": [{"key": key}]}},
                        {"update": {"key": key, "condition": "IF_AT_LEAST"}}):
            equal(refused(LEVEL_LOW, client.call, **request, attempt={"id": 1, "mark": 1}),
                  "feeds, schemes, indexes, limits, transactions and the condition `at least` "
                  f"need level 5, and the cluster has level {level}. The command "
                  "`quoit admin upgrade 5` raises it")


def raise_level(c, level):
    wait_until(f"the level is raised to {level}", lambda: c.quoit(
        0, "admin", "upgrade", str(level), "--yes").returncode == 0)


def gets_strong_buckets_later(c):
    c.stop([1])
    c.start([1])  # on a directory of level 2
    c.wait_all_up()
    refuses_strong_buckets(c, 2)
    raise_level(c, 3)
    equal(create_strong(c), {b"default": LWW, b"orders": LWW, b"locks": STRONG})
    refuses_transactions(c, 3)
    copy = c.quoit(0, "admin", "bucket", "copy", "orders", "orders2", "--kind", "lww", "--yes")
    has(copy.stderr, "feeds, schemes, indexes")
    has(c.quoit(0, "query", "SELECT count(*) FROM default").stderr, "upgrade")
    has(c.quoit(0, "admin", "index", "create", "i", "-b", "default", ".a").stderr, "upgrade")
    equal(set(create_strong(c)), {b"default", b"orders", b"locks"}, "buckets after a refused copy")
    wait_until("the log names the kind", lambda: re.search(
        "bucket was created.* bucket=locks .* kind=strong", c.log(1)))


def upgrade_programs(p, c):
    c.quoitd, c.command = p.new.quoitd, p.new.quoit
    c.settings = {"purge_age": "1s", "clock_trust": "1s"}
    for i in c.nodes(None):
        c.stop([i], signal.SIGKILL if i == 1 else signal.SIGTERM)
        c.start([i])
    c.wait_all_up()


def use_both(c, n_values):
    """The records that expire replace values that the release has stored."""
    same = group(b"same:%d", value_bytes=20)
    c.run(0, "admin", "bucket", "create", "orders", "--ttl", "1h")
    c.run(1, "put", "-c", "all", "-b", "orders", "same:0", "of orders")
    c.run(2, "put", "-c", "all", "--ttl", "1h", "timed", "for an hour")
    c.put(0, same, ttl_ms=500)
    c.wait_held(n_values + 2)
    c.has_only({}, same)
    equal(c.run(2, "get", "-b", "orders", "same:0"), "of orders")


def released(p, c, *words, code=0):
    done = subprocess.run([p.old.quoit, "-q", "-e", f"127.0.0.1:{c.clients[0]}", *words],
                          capture_output=True, timeout=START_S, check=False)
    equal(done.returncode, code, f"{words}: {done.stderr}: exit code")
    return done.stdout


def released_export(p, c):
    return set(released(p, c, "export", "--jsonl").splitlines())


def released_command_works(p, c, exported):
    quoit = functools.partial(released, p, c)
    equal(quoit("get", "timed"), b"for an hour")
    quoit("get", "same:0", code=NOT_FOUND)
    changed = [json.loads(line) for line in released_export(p, c) ^ exported]
    equal([(r.get("key"), r.get("value")) for r in changed], [("timed", "for an hour")],
          "what its export has gained or lost")
    quoit("put", "timed", "for ever")
    equal(c.run(1, "ttl", "timed"), "never\n")
    quoit("del", "timed")
    wait_until("it says HEALTHY", lambda: json.loads(
        quoit("admin", "status", "-o", "json"))["verdict"] == "HEALTHY")


def an_upgraded_cluster_gets_buckets_and_expiry(p):
    # Among 16 other records of its partition, an expired one is worth no round for minutes.
    records = {key: value for key, value in data.shapes(5, 80).items()
               if len(value or b"") <= 1 << 20 and (key[0] != b"sorted" or len(key[1]) == 1)}
    live = {key: value for key, value in records.items() if value is not None}
    cluster = Cluster(programs=(p.old.quoitd, p.old.quoit), partitions=None)
    cluster.settings = {}  # the release does not know them
    with cluster as c:
        with c.client(0) as client:
            versions, who = data.write(client, records), data.identity(client)
        exported = released_export(p, c)
        c.put(0, group(b"same:%d"))
        upgrade_programs(p, c)
        refuses_what_needs_the_level(c)
        refuses_strong_buckets(c, 1)
        raise_level(c, 2)
        for i in c.nodes(None):
            with c.client(i) as client:
                equal(data.identity(client)[2:], who[2:], f"ring of n{i}")
        c.has_only(group(b"same:%d"), [])
        use_both(c, len(live))
        released_command_works(p, c, exported)
        gets_strong_buckets_later(c)
        for i in c.nodes(None):
            with c.client(i) as client:
                data.compare(client, live, versions)
