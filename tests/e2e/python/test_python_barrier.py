#!/usr/bin/python3
"""Commit barriers on real nodes, through the Python package.

    test_python_barrier.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE        prints TAP
"""

import sys
from concurrent.futures import ThreadPoolExecutor

import rig  # noqa: F401
from gateway import Gateway
from harness import chosen, equal, run_all, wait_until
from python_clients import Cluster, connect_aio, load, raises

load(sys.argv[3])
import quoit  # noqa: E402

LONG_S = 60  # a timeout that no case reaches


def add(db, *keys):
    txn = db.bucket("bank").transaction()
    for key in keys:
        txn.add(key, 1)
    txn.commit()


def keys_of(*keys):
    return {("bank", key, b"") for key in keys}


def both_clients_get_the_keys_of_transactions(c):
    with quoit.connect(c.endpoints, timeout=LONG_S) as other:
        for connect, direct in (quoit.connect, False), (connect_aio, True):
            with connect(c.address(0), direct=direct) as db, db.barrier("bank") as barrier:
                add(other, "a", "b")
                other.bucket("bank").put("plain", "1")
                # A slow replica may list the keys of the transaction before, too.
                equal(barrier.changed() - keys_of(b"c", b"d"), keys_of(b"a", b"b"))
                add(other, "c", "d")
                equal(barrier.changed(hold=True) - keys_of(b"a", b"b"), keys_of(b"c", b"d"))
                barrier.release()


def a_pass_has_many_pages(c):
    keys = [b"%d" % i for i in range(3000)]
    with quoit.connect(c.endpoints, timeout=LONG_S) as db, db.barrier("bank") as barrier:
        for i in range(0, len(keys), 100):
            add(db, *keys[i:i + 100])
        equal(keys_of(*keys) - barrier.changed(), set())


def mistakes_are_refused(c):
    with quoit.connect(c.endpoints) as db:
        raises(quoit.Invalid, "1 to 256 buckets", db.barrier().__enter__)
        raises(quoit.Invalid, "only for strong", db.barrier("default").__enter__)
        raises(quoit.NoSuchBucket, "none", db.barrier("none").__enter__)
        with db.barrier("bank") as barrier:
            raises(quoit.Invalid, "hold, one whole pass", barrier.release)


def a_restart_ends_it_and_a_node_that_is_down_is_left_out(c):
    with quoit.connect(c.endpoints) as db, db.barrier("bank") as early:
        c.stop([2])
        both_clients_get_the_keys_of_transactions(c)
        c.start([2])
        c.wait_healthy()
        raises(quoit.TooOld, "restarted", early.changed)


def every_kind_of_client_outlasts_a_backup_that_hangs(c):
    multi = [("MULTI",), ("INCR", "r"), ("RENAME", "r", "s"), ("EXEC",)]
    items = [{"op": "put", "bucket": "bank", "key": key, "value": 1} for key in "gh"]
    with (quoit.connect(c.endpoints) as db, Gateway(c) as gateway, c.resp() as redis,
          ThreadPoolExecutor() as pool):
        c.wait_bucket()
        with db.barrier("bank", "redis") as barrier:
            barrier.changed(hold=True)
            calls = [pool.submit(redis.pipeline, multi), pool.submit(add, db, "x", "y"),
                     pool.submit(gateway.post, "/v1/transactions", json={"items": items},
                                 expect=200)]
            wait_until("they are paused", lambda: c.total("quoit_txn_paused_total") >= 3)
            equal([call.result() for call in calls][0][-1], [1, "OK"])
            raises(quoit.TooOld, "paused for 3 s", barrier.release)
        equal([db.bucket("bank").get(key) for key in "xygh"], [b"1"] * 4)


TESTS = [both_clients_get_the_keys_of_transactions, mistakes_are_refused,
         a_restart_ends_it_and_a_node_that_is_down_is_left_out, a_pass_has_many_pages,
         every_kind_of_client_outlasts_a_backup_that_hangs]

if __name__ == "__main__":
    with Cluster(3, monitors=True, redis=True, workers=2) as shared:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), shared))
