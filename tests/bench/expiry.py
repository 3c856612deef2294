#!/usr/bin/python3
"""expiry: what a time to live costs a put, and how long expired records stay on disk.

    put     Two clusters run side by side and are loaded in turns: one with plain puts, one with
            `--ttl 1h`. Each has its own processes, so work that a put leaves for later counts for
            the right one. Printed: CPU of all nodes per put, and the ratio of each start.
    purge   Three nodes, each key on all three, are filled with records that expire at once. No
            clock is trusted yet, so all of them stay. The nodes are started again with a short
            `--clock-trust`; its end is the moment from which the floor may rise. A steady load of
            other keys runs before and after that moment. Printed: seconds until no node has an
            expired record, and the p99 of that load in windows of some seconds.

    tests/bench/expiry.py [--build build] [--only put|purge] [--keys 10000000] [-v]
"""
import argparse
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import beside
import purge
import repair
import servers

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "e2e/common"))
from client import Client, load_schemas  # noqa: E402

PUTS = {"op": "set", "clients": 50, "depth": 16}  # the cheapest puts: a surcharge shows most
TRUST_MORE_S = 5  # than the purge age, so that all records are old enough when the trust begins


# ---- put -------------------------------------------------------------------------------------


def cpu_per_put_us(options, nodes):
    """Of one start: (plain, with a time to live)."""
    builds = argparse.Namespace(build=options.build, other=options.build, directory=None)
    with beside.both_started(builds, PUTS, nodes) as arms:
        arms["this"].command += ["--ttl", "1h"]
        for _, arm in beside.in_turns(arms, 2):  # until most keys have their new form
            arm.load_for(1)
        before = {name: servers.cpu_seconds(arm.server.pids()) for name, arm in arms.items()}
        n_puts = dict.fromkeys(arms, 0)
        for name, arm in beside.in_turns(arms, options.rounds):
            n_puts[name] += arm.load_for(1)[1]
        return [(servers.cpu_seconds(arms[name].server.pids()) - before[name]) / n_puts[name] * 1e6
                for name in ("other", "this")]


def run_put(options, nodes):
    starts = [cpu_per_put_us(options, nodes) for _ in range(options.starts)]
    plain_us, timed_us = (statistics.median(arm) for arm in zip(*starts))
    ratios = sorted(timed / plain for plain, timed in starts)
    print(f"put, nodes {nodes}: {plain_us:.2f} us of CPU, {timed_us:.2f} us with a time to live: "
          f"{statistics.median(ratios):.3f} x (starts: {', '.join(f'{r:.3f}' for r in ratios)}); "
          "goal 1.05 x at most", flush=True)


# ---- purge -----------------------------------------------------------------------------------


def n_held(pb, cluster):
    """Records of all nodes, hollow ones included, but for those of the steady load."""
    n = 0
    for port in cluster.client_ports:
        with Client(pb, ("127.0.0.1", port)) as client:
            counts = client.call(status=pb.StatusRequest(ring=True)).vnode_records
        if not counts or 0 in counts:
            repair.fail("a node has not counted all partitions")
        n += sum(counts) - len(counts) - purge.OTHERS
    return n


def fill(options, cluster, others):
    began = time.monotonic()
    others.window("-c", "all")  # loads its keys
    cluster.quoit("bench", "--keys", options.keys, "--ttl", "1s", "--duration", "0.1s", "--warmup",
                  "0s", "--reads", 100, "--clients", 32, "--depth", 16, "-c", "all", "--timeout",
                  "60s", stdout=subprocess.DEVNULL)
    print(f"{options.keys:,} records written in {time.monotonic() - began:.0f} s", flush=True)


def restart(cluster, trust_s):
    """Returns a time before which no floor can rise."""
    for i in range(3):
        cluster.stop(i)
    cluster.options += ["--clock-trust", f"{trust_s}s"]
    began = time.monotonic()
    for i in range(3):
        cluster.start(i)
    for i in range(3):
        cluster.wait_serving(i)
    return began + trust_s


def wait_until_gone(options, pb, cluster, since):
    """Seconds until 99 % were gone, and until all were. A status makes the workers count, which the
    steady load would feel; so the metric is watched until it says that all are gone."""
    most_s = None
    while True:
        n_left = 3 * options.keys - cluster.metric("quoit_store_purged_total")
        after_s = time.monotonic() - since
        if options.verbose:
            print(f"  {after_s:6.1f} s: {n_left:,} left, "
                  f"{cluster.metric('quoit_store_tombstones'):,} hollow, "
                  f"{cluster.metric('quoit_purge_rounds_total'):,} rounds, "
                  f"{cluster.metric('quoit_purge_rounds_abandoned_total'):,} given up", flush=True)
        if most_s is None and n_left <= 3 * options.keys // 100:
            most_s = after_s
        if n_left <= 0 and n_held(pb, cluster) == 0:
            return most_s, after_s
        if after_s > options.limit:
            repair.fail(f"{n_held(pb, cluster):,} records are left after {after_s:.0f} s")
        time.sleep(1)


def measure_purge(options, pb, cluster):
    others = purge.Others(cluster, options.rate)
    fill(options, cluster, others)
    may_rise = restart(cluster, options.purge_age + TRUST_MORE_S)
    if (n := n_held(pb, cluster)) != 3 * options.keys:
        repair.fail(f"the nodes hold {n:,} expired records, not {3 * options.keys:,}")
    others.start()
    try:
        time.sleep(max(0, may_rise - time.monotonic()))
        n_before = len(others.p99_ms)
        most_s, all_s = wait_until_gone(options, pb, cluster, may_rise)
    finally:
        others.ended = True
        others.join()
    # The first half of the windows may feel the start of the nodes.
    before, during = others.p99_ms[n_before // 2:n_before], others.p99_ms[n_before:]
    if not before or not during:
        repair.fail("too few windows of the steady load: choose a longer --purge-age")
    before_ms, during_ms = statistics.median(before), statistics.median(during)
    print(f"{options.keys:,} expired records gone from all nodes after {all_s:.0f} s "
          f"(99 % after {most_s:.0f} s); goal 600 s at most for 10,000,000\n"
          f"p99 of others {before_ms:.1f} ms before ({len(before)} windows, worst "
          f"{max(before):.1f}), {during_ms:.1f} ms during ({len(during)}, worst "
          f"{max(during):.1f}): "
          f"{during_ms / before_ms:.2f} x, {others.errors} errors; goal 1.2 x at most", flush=True)


def run_purge(options):
    with tempfile.TemporaryDirectory(prefix="quoit-expiry-", dir=options.build) as directory:
        pb = load_schemas(Path(__file__).resolve().parents[2] / "proto", directory)
        more = ["--purge-age", f"{options.purge_age}s", "--clock-trust", "24h"]
        with purge.Cluster(options.build, directory, more) as cluster:
            measure_purge(options, pb, cluster)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--only", choices=["put", "purge"])
    parser.add_argument("--nodes", type=int, choices=[1, 3], help="put [both]")
    parser.add_argument("--starts", type=int, default=3, help="put [3]")
    parser.add_argument("--rounds", type=int, default=6, help="put: seconds of each, a start [6]")
    parser.add_argument("--keys", type=int, default=10_000_000, help="purge [10000000]")
    parser.add_argument("--purge-age", type=int, default=60, help="purge: seconds [60]")
    parser.add_argument("--rate", type=int, default=2000, help="purge: of the steady load [2000]")
    parser.add_argument("--limit", type=int, default=1200,
                        help="purge: seconds after which it has failed [1200]")
    parser.add_argument("-v", "--verbose", action="store_true")
    options = parser.parse_args()
    try:
        if options.only != "purge":
            for nodes in [options.nodes] if options.nodes else [1, 3]:
                run_put(options, nodes)
        if options.only != "put":
            run_purge(options)
    except (AssertionError, subprocess.CalledProcessError) as error:
        sys.exit(f"expiry: {error}")


if __name__ == "__main__":
    main()
