#!/usr/bin/python3
"""Status, `bucket show`, `partitions`, limits and metrics give one bucket the same size.

    test_sizes.py QUOITD QUOIT [CASE...]       prints TAP
"""

import sys
from typing import NamedTuple

import rig
from harness import chosen, equal, has, run_all, wait_until

KEY_BYTES, RECORD_BYTES = 10, 100
LAYOUTS = {"shared": "", "ranged": "--by range --at key-001000"}


class Size(NamedTuple):
    records: int
    bytes: int
    live_bytes: int


def keys(first, end):
    return [f"key-{i:06}" for i in range(first, end)]


def put(c, bucket, names, options="-c all", record_bytes=RECORD_BYTES):
    c.run(f"put {options} -b {bucket} -",
          stdin="".join(f"{key}\t{'v' * (record_bytes - KEY_BYTES)}\n" for key in names))


def delete(c, bucket, names):
    c.run(f"del -c all -b {bucket} -", stdin="".join(f"{key}\n" for key in names))


def create(c, prefix):
    names = [f"{prefix}-{layout}" for layout in LAYOUTS]
    for name, options in zip(names, LAYOUTS.values()):
        c.run(f"admin bucket create {name} {options}")
        c.run(f"admin limit set {name} --quota 1GiB")
    c.settle()
    return names


def size_in(told):
    return Size(told["records"], told["bytes"], told["live_bytes"])


def metrics_show(c, bucket, size):
    """Every node has every record."""
    def of(i):
        records, live, dead = (c.total(f'quoit_bucket_{name}{{bucket="{bucket}"}}', [i])
                               for name in ("records", "live_bytes", "dead_bytes"))
        return Size(records, live + dead, live)
    for i in c.running():
        wait_until(f"the metrics of n{i} have {size} for {bucket}", lambda: of(i) == size)


def all_show(c, bucket, size):
    """The commands count when they are asked, so nothing waits for them."""
    shown = c.told(f"admin bucket show {bucket}")
    equal(size_in(shown), size, "bucket show")
    equal([size_in(b) for b in c.told("admin status")["buckets"] if b["bucket"] == bucket], [size])
    if shown["scheme"] != "shared":
        parts = [size_in(p) for p in c.partitions(bucket).values() if not p["closed"]]
        equal(Size(*map(sum, zip(*parts))), size, "partitions")
    wait_until(f"the quota of {bucket} has {size}", lambda: size.live_bytes == c.told(
        f"admin bucket show {bucket}")["limits"][0]["use"]["bytes"])
    metrics_show(c, bucket, size)


def all_agree_after_overwrites_and_deletes(c):
    buckets = create(c, "orders")
    for bucket in buckets:
        put(c, bucket, keys(0, 4000), record_bytes=2 * RECORD_BYTES)
        put(c, bucket, keys(0, 4000))
    for bucket in buckets:
        all_show(c, bucket, Size(4000, 400000, 400000))
        equal(c.quoit(0, "admin", "bucket", "show", bucket).stderr, "")
        delete(c, bucket, keys(0, 3000))
    for bucket in buckets:
        metrics_show(c, bucket, Size(1000, 130000, 100000))  # before any command has counted
        all_show(c, bucket, Size(1000, 130000, 100000))
    for line in "bucket show orders-shared", "partitions orders-ranged":
        said = c.quoit(0, "admin", *line.split()).stderr
        has(said, "SIZE includes 29.3 KiB of tombstones and expired records")
        has(said, "Quotas count only the other 97.7 KiB")


def expired_records_become_dead_without_any_write(c):
    buckets = create(c, "sessions")
    for bucket in buckets:
        put(c, bucket, keys(0, 100))
        put(c, bucket, keys(900, 1100), "-c all --ttl 2s")
    for bucket in buckets:
        metrics_show(c, bucket, Size(300, 30000, 10000))
        all_show(c, bucket, Size(300, 30000, 10000))


def purged_tombstones_leave_the_size(_):
    with rig.cluster(3, monitors=True, purge_age="2s") as c:
        buckets = create(c, "mail")
        for bucket in buckets:
            put(c, bucket, keys(900, 1100))
            delete(c, bucket, keys(950, 1100))
        for bucket in buckets:
            metrics_show(c, bucket, Size(50, 5000, 5000))


TESTS = [
    all_agree_after_overwrites_and_deletes,
    expired_records_become_dead_without_any_write,
    purged_tombstones_leave_the_size,
]

if __name__ == "__main__":
    with rig.cluster(3, monitors=True) as cluster:
        sys.exit(run_all(chosen(TESTS, sys.argv[3:]), cluster))
