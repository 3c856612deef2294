#!/usr/bin/python3
"""python_cache: the gets that a cached hot key costs, and how soon a watch shows a change.

    tests/bench/python_cache.py build/server/quoitd build/client/quoit build/client/python
"""
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path[:0] = str(Path(__file__).resolve().parents[1] / "e2e/common"), sys.argv[3]
import quoit  # noqa: E402
import rig  # noqa: E402
from harness import wait_until  # noqa: E402

SECONDS, THREADS, CHANGES = 5, 8, 500


def hot_key(bucket):
    def read(_):
        while time.monotonic() < end:
            cache.get("k")

    cache, end = bucket.cached(max_age=1), time.monotonic() + SECONDS
    with ThreadPoolExecutor(THREADS) as threads:
        list(threads.map(read, range(THREADS)))
    print(f"{THREADS} threads, {SECONDS} s, max_age=1: {cache.hits:,} hits, {cache.misses} gets")


def changes(bucket, writer):
    cache, delays_ms = bucket.cached(max_age=60, watch=True), []
    cache.get("k")
    wait_until("the watch runs", lambda: cache.is_watching)
    for n in range(CHANGES):
        key, value = f"k{n % 20}", b"%d" % n
        time.sleep(random.uniform(0, 0.01))
        cache.get(key)
        writer.put(key, value)
        written = time.monotonic()
        while cache.get(key) != value:
            time.sleep(0.0002)
        delays_ms.append((time.monotonic() - written) * 1000)
    delays_ms.sort()
    print(f"{bucket.name}: a change shows after {delays_ms[CHANGES // 2]:.1f} ms (median), "
          f"{delays_ms[CHANGES * 99 // 100]:.1f} ms (p99)")


if __name__ == "__main__":
    with rig.cluster(3, partitions=None) as c, quoit.connect(c.endpoints) as db, \
            quoit.connect(c.endpoints) as other:
        c.wait_healthy()
        db.put("k", "v" * 100)
        hot_key(db)
        for kind in "lww", "strong":
            c.create(f"{kind} --kind {kind} --feed 1d")
            changes(db.bucket(kind), other.bucket(kind))
