#!/usr/bin/python3
"""The Python package in buckets of every scheme, against a model. Each case runs with the blocking
and the asyncio client.

    test_python_ranges.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE        prints TAP
"""

import dataclasses
import datetime
import functools
import itertools
import os
import random
import signal
import sys
import uuid
import warnings
from pathlib import Path

import rig  # noqa: F401
from harness import check, chosen, equal, run_all, wait_until
from python_clients import Cluster, connect_aio, load, raises

QUOITD, QUOIT = (Path(a).resolve() for a in sys.argv[1:3])
load(sys.argv[3])
import quoit  # noqa: E402
import quoit.testing  # noqa: E402

RANGE = {"by": "range", "at": ["g", b"n", bytearray(b"t")]}
LISTED = {"by": "list", "listed": ["eu", "us"]}
LAYOUTS = [RANGE, {"by": "range", "at": [b"\x01", "eu:,", b"\xff"]}, LISTED, {**LISTED, "parts": 3},
           {"by": "hash", "parts": 4}]
FIRSTS = [b"\x01", b"e", b"eu", b"eu:", b"eu:,", b"eux:", b"g", b"n\n", b"us:", b"\xff"]
WORDS = {word: word for word in b"ant gnu hare heron newt otter tern zebra".split()}
TESTS = []


def both(test):
    @functools.wraps(test)
    def run(c):
        for connect in quoit.connect, connect_aio:
            with connect(c.endpoints, timeout=30) as db:
                test(c, db)
    TESTS.append(run)
    return test


def made(c, db, **definition):
    bucket = db.create_bucket(uuid.uuid4().hex, **definition)
    c.all_reach(max(map(c.epoch, range(3))))
    return bucket


def keys(scan):
    return [record.key for record in scan]


def selected(model, prefix=b"", start=b"", end=None, sort_from=b"", sort_to=None):
    return [(key, sort, value) for (key, sort), value in sorted(model.items())
            if key.startswith(prefix) and key >= start and (end is None or key < end)
            and sort >= sort_from and (sort_to is None or sort < sort_to)]


def agrees_with_the_model(bucket, is_ordered, rng):
    def any_key():
        return rng.choice(FIRSTS) + bytes(rng.choices(b"\x01a\xff", k=rng.randrange(3)))

    def any_sort():
        return bytes(rng.choices(b"\0a\xff", k=rng.randrange(3)))

    def read(**asked):
        got = [(r.key, r.sort, r.value) for r in bucket.scan(**asked)]
        return got if is_ordered else sorted(got)

    model = {}
    for step in range(24):
        if step % 8 == 0:
            more = {(any_key(), any_sort()): rng.randbytes(4) for _ in range(60)}
            bucket.put_many(more)
            model.update(more)
        parts = {"prefix": rng.choice(FIRSTS), "start": any_key() + any_sort(), "end": any_key(),
                 "sort_from": any_sort(), "sort_to": any_sort() + b"b"}
        asked = dict(rng.sample(list(parts.items()), rng.randint(1, 2)))
        wanted = selected(model, **asked)
        equal((read(**asked), bucket.count(**asked)), (wanted, len(wanted)), asked)
        if is_ordered:
            equal(read(**asked, reverse=True, limit=9), wanted[::-1][:9], asked)
        if step % 4 == 3 and asked.keys() - {"sort_from", "sort_to"}:
            equal(bucket.delete_range(**asked), len(wanted), asked)
            for key, sort, _ in wanted:
                del model[key, sort]
    equal(read(), selected(model))


@both
def scans_counts_and_deletes_agree_with_the_model(c, db):
    rng = random.Random(type(db).__name__)
    for layout in LAYOUTS:
        for kind in "lww", "strong":
            agrees_with_the_model(made(c, db, kind=kind, **layout), layout["by"] == "range", rng)


@both
def a_scan_of_keys_goes_on_from_any_record(c, db):
    bucket = made(c, db, by="range", at=["0300", "0512", "0513"])
    ascending = [b"%04d" % i for i in range(1100)]  # more than two batches
    bucket.put_many(dict.fromkeys(ascending, ""))
    for reverse, n in itertools.product((False, True), (1, 300, 512, 513, 587)):
        scan = bucket.scan_keys(reverse=reverse)
        first = keys(itertools.islice(scan, n))
        equal(first + keys(bucket.scan_keys(reverse=reverse, page=scan.page)),
              sorted(ascending, reverse=reverse), f"cut at {n}")
    raises(quoit.Invalid, "another query", keys, bucket.scan(start="1", page=scan.page))


@both
def explain_tells_bounds_nodes_and_sizes(c, db):
    bucket = made(c, db, **RANGE)
    bucket.put_many(WORDS, consistency="all")
    told = bucket.explain(start="h", end="p")
    equal((told.needed, told.total, told.ordered), (2, 4, True))
    equal([(p.start, p.end, p.tag, sorted(p.nodes), p.records) for p in told.partitions],
          [(b"g", b"n", None, ["n0", "n1", "n2"], 3), (b"n", b"t", None, ["n0", "n1", "n2"], 2)])
    equal([(p.start, p.end) for p in bucket.explain("zebra").partitions], [(b"t", None)])
    told = made(c, db, **LISTED).explain(start="eu:5", end="us")
    equal((told.needed, told.total, len(told.partitions)), (2, 5, 2))
    told = db.explain(prefix="a")
    equal((told.needed, told.ordered, told.partitions), (told.total, False, ()))
    equal({b.by for b in db.buckets() if b.name in (bucket.name, "default")}, {"range", None})
    raises(quoit.NoSuchBucket, "nowhere", db.bucket("nowhere").explain)


@both
def a_key_that_the_bucket_refuses_fails_alone(c, db):
    bucket = made(c, db, **LISTED, only_listed=True)
    raises(quoit.Invalid, "quoit admin partitions open", bucket.put, "asia:1", "v")
    raises(quoit.Invalid, "at most 64 bytes", bucket.put, "x" * 65, "v")
    some = raises(quoit.Incomplete, "2 of 3", bucket.put_many,
                  {"asia:1": "v", "eu:1": "v", "e\0:1": "v"})
    equal([type(result) for result in some.results], [quoit.Invalid, type(None), quoit.Invalid])
    equal((bucket.get("asia:1"), keys(bucket.scan())), (None, [b"eu:1"]))
    equal([p.number for p in bucket.explain("asia:1").partitions], [None])


@both
def wrong_arguments_are_refused_in_a_sentence(c, db):
    for part, definition in [("not 'ranges'", {"by": "ranges"}), ("need a scheme", {"at": ["g"]}),
                             ("parts must be", {"by": "hash", "parts": 0}),
                             ("on must be", {"by": "hash", "on": ""}),
                             ("on must be", {"by": "hash", "on": "a\0"}),
                             ("nowhere", {"by": "hash", "on": "nowhere"}),
                             ("go together", {"by": "time"}),
                             ("need a scheme", {"policy": quoit.Policy(steward=False)}),
                             ("not 'week'", {"by": "time", "policy": quoit.Policy(every="week")}),
                             ("time", {"by": "range", "policy": quoit.Policy(keep=9000)}),
                             ("zero byte", {"by": "range", "at": ["a\0"]})]:
        raises(quoit.Invalid, part, db.create_bucket, "wrong", **definition)
    raises(TypeError, "at must be a list", db.create_bucket, "wrong", by="range", at="g,n")
    raises(TypeError, "an item of listed", db.create_bucket, "wrong", by="list", listed=[1])
    check("wrong" not in [b.name for b in db.buckets()], "nothing was made")
    raises(quoit.Invalid, "sort_from", db.scan, "room", start="09:00")
    raises(quoit.Invalid, "end is empty", db.count, end="")
    raises(quoit.Invalid, "range bucket", keys, db.scan(reverse=True))


@both
def a_policy_is_told_as_it_was_given_and_set_without_the_time_to_live(c, db):
    def info():
        c.all_reach(max(map(c.epoch, range(3))))
        return next(b for b in db.buckets() if b.name == name)
    day = datetime.timedelta(days=1)
    policy = quoit.Policy(steward=False, split_size=1 << 20, split_rate=7, every="year", ahead=1,
                          keep=9 * day, cold="hdd", cold_after=2 * day, parts=4, replicas=3)
    name = made(c, db, by="time", ttl=day, policy=policy).name
    equal((info().by, info().policy), ("time", policy))
    policy = dataclasses.replace(policy, keep=None, cold=None, cold_after=None, split_rate=8)
    db.set_policy(name, policy)
    raises(TypeError, "quoit.Policy", db.set_policy, name, None)
    equal((info().policy, info().ttl), (policy, day))


@TESTS.append
def a_keep_of_a_few_seconds_gives_a_warning(_):
    for keep, n in (90, 1), (90 * 86400, 0), (datetime.timedelta(seconds=90), 0):
        with warnings.catch_warnings(record=True) as seen:
            warnings.simplefilter("always")
            quoit.Policy(every="day", keep=keep)
        equal([w.filename for w in seen], [__file__] * n, keep)


@both
def locks_and_expiry_work_in_a_range_bucket(c, db):
    bucket = made(c, db, kind="strong", ttl=3600, **RANGE)
    bucket.put("brief", "v", ttl=0.001)
    equal(bucket.add("n", 2), 2)
    with bucket.lock("lock"):
        wait_until("it has expired", lambda: keys(bucket.scan()) == [b"lock", b"n"])
    equal([(r.key, bool(r.expires)) for r in bucket.scan()], [(b"n", True)])


@TESTS.append
def a_temporary_node_takes_every_scheme(_):
    os.environ["PATH"] = f"{QUOITD.parent}{os.pathsep}{os.environ['PATH']}"
    with quoit.testing.TemporaryNode() as node, quoit.connect(node.endpoints, timeout=30) as db:
        for i, layout in enumerate(LAYOUTS):
            bucket = db.create_bucket(f"b{i}", **layout)
            bucket.put_many(WORDS)
            equal(sorted(keys(bucket.scan(start="h", end="n"))), [b"hare", b"heron"])


@TESTS.append
def a_scan_without_its_node_is_incomplete_and_goes_on_later(c):
    with quoit.connect(c.endpoints, timeout=30) as db:
        bucket = made(c, db, replicas=1, **RANGE)
        bucket.put_many(WORDS)
        (name,) = bucket.explain("hare").partitions[0].nodes
        dead, got = int(name[1:]), []
        c.stop([dead], signal.SIGKILL)
        wait_until("it is down", lambda: {n.name: n.state for n in db.status().nodes}[name]
                   == "down")
        error = raises(quoit.Incomplete, "", lambda: [got.append(r.key)
                                                      for r in bucket.scan(timeout=1)])
        c.start([dead])
        c.wait_healthy()
        equal(sorted(got + keys(bucket.scan(page=error.page))), sorted(WORDS))


if __name__ == "__main__":
    with Cluster(3) as shared:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), shared))
