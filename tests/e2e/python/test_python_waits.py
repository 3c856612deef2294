#!/usr/bin/python3
"""What the library does to save time must not cost when things are slow: polling for a reply, and
the whole window for gets of many keys. Seen through the Python package.

    test_python_waits.py QUOITD QUOIT BUILD/client/python        prints TAP
"""

import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

import rig  # noqa: F401
from harness import check, chosen, equal, run_all, wait_until
from python_clients import Cluster, load, raises

load(sys.argv[3])
import quoit  # noqa: E402

KEYS = [f"key:{i:03}" for i in range(100)]


def a_get_sleeps_when_its_node_is_no_longer_quick(cluster):
    with quoit.connect(cluster.endpoints) as db:
        for _ in range(2000):
            db.get("small")
        with cluster.frozen():
            cpu, began = time.process_time(), time.monotonic()
            raises(quoit.Unavailable, "no answer in time", db.get, "small", timeout=0.5)
            share = (time.process_time() - cpu) / (time.monotonic() - began)
    check(share < 0.1, f"the wait took {share:.0%} of a core")


def n_bytes_sent_first(cluster, before, bucket):
    """Of a call for KEYS in this bucket, after a call for the key `before` in the default one."""
    with quoit.connect(cluster.endpoints, direct=True, timeout=60) as db:
        db.bucket(bucket).get("small")
        db.get_many([before])
        with ThreadPoolExecutor(1) as thread:
            with cluster.frozen():
                call = thread.submit(db.bucket(bucket).get_many, KEYS)
                wait_until("the gets are sent", cluster.n_unread)
                n_bytes = max(cluster.n_unread() for _ in range(3))  # a listing may miss a row
            equal(call.result(), [None] * len(KEYS))
    return n_bytes


def gets_begin_with_the_whole_window_only_after_small_values_of_their_bucket(cluster):
    careful = n_bytes_sent_first(cluster, "absent", "default")
    wait_until("all gets leave at once",  # not after a call that the machine has held up
               lambda: n_bytes_sent_first(cluster, "small", "default") > 2.5 * careful)
    for before, bucket in ("large", "default"), ("small", "bank"):
        check(n_bytes_sent_first(cluster, before, bucket) < 1.5 * careful, f"{before}, {bucket}")


TESTS = [a_get_sleeps_when_its_node_is_no_longer_quick,
         gets_begin_with_the_whole_window_only_after_small_values_of_their_bucket]

if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="quoit-waits-") as scratch:
        with Cluster(1) as shared:
            with quoit.connect(shared.endpoints) as client:
                client.put_many({"small": "v", "large": bytes(20_000)})
            sys.exit(run_all(chosen(TESTS, sys.argv[4:]), shared))
