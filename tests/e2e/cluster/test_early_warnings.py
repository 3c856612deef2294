#!/usr/bin/python3
"""Forecasts, replication lag, skewed sizes, full scans and growing partitions reach status,
`admin hot` and the metrics of real nodes. unit/core/test_growth.c and test_trends.c have the rules.

    test_early_warnings.py QUOITD QUOIT [NAME...]       prints TAP
"""

import struct
import sys
import time

import rig
from harness import check, equal, has, main, wait_until
from partition_nodes import Repeating

HOUR, DAY, MIB = 3600, 86400, 1 << 20
SERIES = struct.Struct("=4Q168Q")  # struct forecast_series


def findings(c, kind):
    return [f for f in c.told("admin hot")["findings"] if f["kind"] == kind]


def samples_outlive_a_restart_and_give_forecasts():
    start = 60 - int(time.time()) % HOUR
    with rig.cluster(2, monitors=True, clocks={0: start, 1: start}) as c:
        c.run("admin limit set default --quota 51MiB")
        c.fill("default", "k", 1, MIB)
        wait_until("the quota is counted", lambda: c.total("quoit_limit_used_bytes", [1]) >= MIB)
        file, room = c.data(1) / "growth", int(c.total("quoit_store_room_bytes", [1]))
        for i in 0, 1:
            c.set_clock(i, start + HOUR)
        wait_until("the new hour is sampled", file.exists)
        c.stop([1])
        disk, quota = SERIES.iter_unpack(file.read_bytes())
        check(disk[4] > 0 and MIB < quota[4] < 2 * MIB, (disk[:5], quota[:5]))
        file.write_bytes(b"".join(  # as after a week of growth
            SERIES.pack(*series[:4], *(per_day * hour // 24 for hour in range(168, 0, -1)))
            for series, per_day in ((disk, room // 9), (quota, 10 * MIB))))
        c.start([1])
        equal(c.problem("disk_forecast", "n1 will be full in about 9 days")["node"], None)
        c.wait_healthy()
        has(c.run("admin status"), "NOTE    n1 will be full")
        c.asked = 1
        c.problem("quota_forecast", "the quota of bucket default will be full in about 5 days")
        equal([round(c.total(f"quoit_{of}_full_in_seconds") / DAY) for of in ("store", "limit")],
              [9, 5])
        c.run("admin limit set default --quota 1GiB")
        wait_until("a larger quota ends the note", lambda: not c.problems("quota_forecast"))
        c.stop([1])
        file.write_bytes(b"damaged" * 1000)
        c.start([1])
        c.wait_healthy()
        equal(c.problems("disk_forecast"), [])


def the_lag_of_a_replica_lasts_until_it_has_caught_up():
    lag = 'quoit_replication_lag_seconds{node="n2"}'
    with rig.cluster(3, monitors=True) as c:
        c.stop([2])
        c.run("put k v")
        wait_until("the lag grows", lambda: c.total(lag, [0]) >= 2)
        c.start([2])
        c.wait_healthy()
        wait_until("no replica lags", lambda: c.total("quoit_replication_lag_seconds") == 0)


def a_large_partition_is_noted_until_it_is_split():
    with rig.cluster(3, monitors=True, steward_every="100ms", replicas=1) as c:
        c.create("files --by list --listed a,b,c --steward off")
        for tenant, n in ("a", 10), ("b", 10), ("c", 70):
            c.fill("files", f"{tenant}:", n, MIB)
        c.asked = 2
        note = c.problem("size_skew", "of files has 7.0 x the bytes")
        equal(round(c.total("quoit_partition_size_skew_ratio")), 7)
        c.wait_healthy()
        c.run(note["advice"].partition("quoit ")[2], "--yes")
        wait_until("the note goes", lambda: not c.problems("size_skew"))


def each_scan_counts_once_and_frequent_full_ones_are_found():
    with rig.cluster(3, monitors=True, steward_every="1s") as c:
        c.create("ranged --by range --at g,n")
        c.create("listed --by list --listed a,b")
        c.create("hashed --by hash --parts 4")
        for bucket, n_full in ("default", 3), ("hashed", 3), ("ranged", 2), ("listed", 2):
            c.fill(bucket, "b:", 5)
            for line in "count", "count b:", "scan b:1":
                c.run(f"{line} -b {bucket}")
            c.run("query", f'SELECT count(*) FROM "{bucket}" WHERE x = 1')
            wait_until(f"the scans of {bucket} are counted", lambda: [4, n_full] == [
                c.total(f'quoit_bucket_{name}_total{{bucket="{bucket}"}}')
                for name in ("scans", "full_scans")])
        with Repeating(lambda _: c.run("count -b ranged")):
            wait_until("they are found", lambda: "full scans: 100 % of the scans and queries of "
                       "ranged" in c.run("admin hot"))


def a_partition_that_takes_over_the_load_is_growing():
    def run_in(minute):
        c.set_clock(0, 60 * minute)
        for _ in range(3):  # the first counts may be of the minute before
            n = c.total("quoit_bucket_requests_total")
            wait_until("a second is counted", lambda: c.total("quoit_bucket_requests_total") > n)

    key = b"a"
    with rig.cluster(1, monitors=True, steward_every="100ms", clocks={0: 0}) as c:
        bucket = c.told("admin bucket create b --by range --at n --steward off")["id"]
        c.settle()
        with c.client() as client, Repeating(lambda n: client.get(key + b"%d" % n, bucket=bucket)):
            for minute in range(5):
                run_in(minute)
            key = b"z"
            run_in(40)
            run_in(41)
            wait_until("the metric has it", lambda: c.total('quoit_hot_findings{kind="growing"}'))
            found, = findings(c, "growing")
            has(found["text"], f"partition {found['partition']} of b has grown from")


if __name__ == "__main__":
    main([samples_outlive_a_restart_and_give_forecasts,
          the_lag_of_a_replica_lasts_until_it_has_caught_up,
          a_large_partition_is_noted_until_it_is_split,
          each_scan_counts_once_and_frequent_full_ones_are_found,
          a_partition_that_takes_over_the_load_is_growing], sys.argv[3:])
