#!/usr/bin/python3
"""Which nodes the Python package and the command ask, in three distant regions.

    test_nearest.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE        prints TAP
"""

import subprocess
import sys
import unittest.mock

import rig.nodes
from harness import equal, has, main, wait_until
from python_clients import load, raises
from rig.regions import OBSERVER, DistantCluster

load(sys.argv[3])
import quoit  # noqa: E402

USAGE = 2  # exit code
EU, US, AP = range(3)
KEYS = [f"k{i}" for i in range(100)]
N_PINGS = 5  # they take about half a second
N_PUTS = 30  # of random keys, so each node is the primary of some


def totals(c, series):
    with c.network.inside(OBSERVER):
        return [c.total(series, [i]) for i in (EU, US, AP)]


def counter(c, series):
    """A function that returns by how much the series has risen on each node since now."""
    before = totals(c, series)
    return lambda: [now - then for now, then in zip(totals(c, series), before)]


def answers(c, op):
    return counter(c, f'quoit_requests_total{{verb="{op}",outcome="ok"}}')


def busy(counts):
    return [i for i, n in enumerate(counts) if n > 0]


def await_round_trips(pings, work=lambda: None):
    """A handle pings only together with a request. It goes by a node's quickest round trip, so one
    of N_PINGS has to get through a busy machine without delay."""
    def are_measured():
        work()
        return min(pings()) >= N_PINGS
    wait_until("the client has timed each node", are_measured)


def await_distances(c, db):
    """A get at `all` lasts until the pings are back, and makes no node count as late."""
    await_round_trips(answers(c, "ping"), lambda: db.get(KEYS[0], consistency="all"))


def await_connections(c, db):
    """For a handle that does not ping."""
    puts = answers(c, "put")

    def are_up():
        db.put_many({f"other-{key}": "v" for key in KEYS})
        return min(puts()) > 0
    wait_until("the client has reached each node", are_up)


def check_the_package(c):
    for zone, nodes in (None, [EU]), ("us", [US]), ("any", [EU, US, AP]):
        with c.network.inside("eu"), quoit.connect(c.address(AP), zone=zone, timeout=30,
                                                   consistency="one") as db:
            (await_connections if zone == "any" else await_distances)(c, db)
            for op, call in ("get", lambda: db.get_many(KEYS)), ("scan", db.count):
                counts = answers(c, op)
                call()
                equal(busy(counts()), nodes, f"with zone {zone}, the nodes that a {op} asks")
    raises(quoit.Invalid, "at most 64", quoit.connect, zone="z" * 65)
    raises(TypeError, "zone", quoit.connect, zone=1)


def check_own_writes(c):
    """The handle changes over from ap to eu meanwhile."""
    with c.network.inside("eu"), quoit.connect(c.address(AP), timeout=30, consistency="one") as db:
        for key in KEYS:
            db.put(key, "new")
            equal(db.get(key), b"new", key)


def check_a_watch(c):
    """A watch keeps the replicas that it has begun with."""
    with c.network.inside("eu"), quoit.connect(c.address(EU), timeout=30) as db:
        bucket = db.create_bucket("fed", feed=3600)
        c.settle()
        await_distances(c, db)
        events = counter(c, "quoit_feed_events_total")
        with bucket.watch() as watch:
            next(event for event in watch if event == quoit.Ready())
            bucket.put_many(dict.fromkeys(KEYS, "new"))
            unseen = {key.encode() for key in KEYS}
            while unseen:
                unseen.discard(getattr(next(watch), "key", None))
        wait_until("the metric has the events", lambda: sum(events()) >= len(KEYS))
        equal(busy(events()), [EU], "the nodes that a watch follows")


def asked_by_the_command(c):
    """The nodes that get the puts of a command in eu, once it has timed them."""
    line = "bench --no-load --clients 1 --reads 0 -c one --warmup 0s --duration 10m"
    pings = answers(c, "ping")
    with c.network.inside("eu"), subprocess.Popen([c.command, "-e", c.address(EU), *line.split()],
                                                  env=rig.nodes.ENV,
                                                  stdout=subprocess.DEVNULL) as bench:
        try:
            await_round_trips(pings)
            puts = answers(c, "put")
            wait_until("the command writes", lambda: sum(puts()) >= N_PUTS)
            return busy(puts())
        finally:
            bench.kill()


def check_the_command(c):
    equal(asked_by_the_command(c), [EU], "the nodes that the command asks")
    with unittest.mock.patch.dict(rig.nodes.ENV, QUOIT_ZONE="us"):
        equal(asked_by_the_command(c), [US], "the nodes that it asks with QUOIT_ZONE")
        has(c.run("admin maintenance --for 1h", ok=USAGE), "needs one of")
    has(c.run("get k --zone", "a\nb", ok=USAGE), "printable ASCII")


def requests_go_to_the_nearest_zone_or_the_named_one():
    with DistantCluster(["eu", "us", "ap"], monitors=True) as c:
        c.settle()
        c.run("import -c all -", stdin="".join(f"{key}\told\n" for key in KEYS))
        check_the_package(c)
        check_own_writes(c)
        check_the_command(c)
        check_a_watch(c)


if __name__ == "__main__":
    main([requests_go_to_the_nearest_zone_or_the_named_one], sys.argv[4:])
