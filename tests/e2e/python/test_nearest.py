#!/usr/bin/python3
"""Which nodes the Python package and the command ask, in three distant regions.

    test_nearest.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE        prints TAP
"""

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


def asked(c, op, call):
    """The nodes whose clients have had an answer to `op` during the call."""
    def counts():
        with c.network.inside(OBSERVER):
            return [c.total(f'quoit_requests_total{{verb="{op}",outcome="ok"}}', [i])
                    for i in range(3)]
    before = counts()
    call()
    return [i for i, n in enumerate(counts()) if n > before[i]]


def check_the_package(c):
    for zone, nodes in (None, [EU]), ("us", [US]), ("any", [EU, US, AP]):
        with c.network.inside("eu"), quoit.connect(c.address(AP), zone=zone, timeout=30,
                                                   consistency="one") as db:
            for op, call in ("get", lambda: db.get_many(KEYS)), ("scan", db.count):
                wait_until(f"with zone {zone} a {op} asks {nodes}",
                           lambda: asked(c, op, call) == nodes)
    raises(quoit.Invalid, "at most 64", quoit.connect, zone="z" * 65)
    raises(TypeError, "zone", quoit.connect, zone=1)


def check_own_writes(c):
    """The handle changes over from ap to eu meanwhile."""
    with c.network.inside("eu"), quoit.connect(c.address(AP), timeout=30, consistency="one") as db:
        for key in KEYS:
            db.put(key, "new")
            equal(db.get(key), b"new", key)


def check_a_watch(c):
    """A watch keeps the replicas that it has begun with, so each try is a new one. The metric lags,
    so eu needs a clear lead."""
    def eu_leads():
        with bucket.watch() as watch:
            next(event for event in watch if event == quoit.Ready())
            bucket.put_many(dict.fromkeys(KEYS, "new"))
            unseen = {key.encode() for key in KEYS}
            while unseen:
                unseen.discard(getattr(next(watch), "key", None))
        with c.network.inside(OBSERVER):
            near, far = (c.total("quoit_feed_events_total", nodes) for nodes in ([EU], [US, AP]))
        return near >= far + 2 * len(KEYS)
    with c.network.inside("eu"), quoit.connect(c.address(EU), timeout=30) as db:
        bucket = db.create_bucket("fed", feed=3600)
        wait_until("a watch follows eu", eu_leads)


def check_the_command(c):
    def bench():
        c.run("bench --no-load --clients 1 --reads 0 -c one --warmup 0s --duration 300ms")
    wait_until("the command stays in eu", lambda: asked(c, "put", bench) == [EU])
    with unittest.mock.patch.dict(rig.nodes.ENV, QUOIT_ZONE="us"):
        wait_until("QUOIT_ZONE counts", lambda: US in asked(c, "put", bench))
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
