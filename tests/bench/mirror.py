#!/usr/bin/python3
"""mirror: the lag of a standby cluster 80 ms away, and the write pause of a switchover. Needs root.

    lag      from the acknowledgement of a probe's write until the standby returns it, at --rate
    redis    the same for a Redis replica, which also syncs each write
    switch   the longest time in which neither cluster accepts a write, with 20 buckets

The probes reach both sites without delay. The mirror runs at the site that --at names.

    tests/bench/mirror.py [--build build] [--only lag] [--seconds 8]
"""

import argparse
import contextlib
import itertools
import json
import random
import statistics
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import servers
from samples import record

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e/common"))
import rig  # noqa: E402
from client import QuoitError  # noqa: E402
from harness import equal, wait_until  # noqa: E402
from rig.regions import DistantCluster, Regions  # noqa: E402
from rig.resp import Resp  # noqa: E402

SITES = ("source", "standby")
ROUND_TRIP_MS, SWITCHED_BUCKETS = 80, 20
KEYS, VALUE_BYTES = 100_000, 100
POLL_S, WAIT_S_MAX = 0.005, 300
REDIS_PORT, REDIS_BATCH = 6379, 25


class Site(DistantCluster):
    """A cluster in one region of a network that outlives it."""

    __exit__ = rig.Cluster.__exit__

    def __init__(self, network, region, args):
        self.zones, self.network = [region] * args.nodes, network
        rig.Cluster.__init__(self, args.nodes, partitions=None, on_disk=True, workers=1,
                             programs=(args.build / "server/quoitd", args.build / "client/quoit"))

    def argv(self, region, line):
        return [*self.network.wrapper(region), self.command, "-e", self.endpoints, *line.split()]


@contextlib.contextmanager
def started(argv, **options):
    with subprocess.Popen(argv, env=rig.ENV, stdout=subprocess.DEVNULL, **options) as process:
        try:
            yield
        finally:
            process.terminate()


@contextlib.contextmanager
def mirrored(network, args, n_buckets):
    """Yields both clusters once the mirror has caught up."""
    with Site(network, "source", args) as a, Site(network, "standby", args) as b:
        for i in range(1, n_buckets):
            a.run(f"admin bucket create b{i} --feed 1d")
        a.run("admin bucket set default --feed 1d")
        a.settle()
        b.settle()
        with started(a.argv(args.at, f"mirror -q --to {b.endpoints}")):
            wait_until("the mirror has caught up", lambda: n_buckets == sum(
                s["state"] == "following" for s in b.status(0)["standbys"]), WAIT_S_MAX)
            yield a, b


def probe_lag(name, load, put, get):
    """load() writes for a while, and returns the rate that it has reached."""
    lags = []
    with ThreadPoolExecutor() as pool:
        rate = pool.submit(load)
        while not rate.done():
            key = b"probe%d" % len(lags)
            put(key)
            began = time.monotonic()
            while not get(key):
                if time.monotonic() - began > WAIT_S_MAX:
                    sys.exit(f"mirror: a write has not reached the standby of {name}")
                time.sleep(POLL_S)
            lags.append(time.monotonic() - began)
            time.sleep(random.uniform(0, 0.1))  # so that probes do not fall in step with batches
    record("writes_per_s", name, rate.result())
    record("lag_ms", name, 1e3 * statistics.median(lags))
    record("lag_max_ms", name, 1e3 * max(lags))


def lag(network, args):
    def load():
        return json.loads(subprocess.check_output(a.argv(
            "source", f"bench -q -o json --reads 0 --no-load --warmup 0 --distribution uniform "
            f"--keys {KEYS} --value-size {VALUE_BYTES} --rate {args.rate} --depth 16 "
            f"--duration {args.seconds}s --assert errors=0"), env=rig.ENV))["ops_per_s"]

    with mirrored(network, args, 1) as (a, b), a.client() as writer, b.client() as reader:
        probe_lag("quoit", load, lambda key: writer.put(key, b"1"),
                  lambda key: reader.get(key).value)


def redis(network, args):
    def connect(site):
        with contextlib.suppress(ConnectionError):
            return stack.enter_context(Resp(REDIS_PORT, host=network.host(site, 0)))

    def load():
        with network.inside("source"):
            client = connect("source")
        began, n = time.monotonic(), 0
        while (passed := time.monotonic() - began) < args.seconds:
            due = max(REDIS_BATCH, int(passed * args.rate) - n)
            n += client.pipeline([("SET", random.randrange(KEYS), random.randbytes(VALUE_BYTES))
                                  for _ in range(due)]).count("OK")
            time.sleep(max(0, began + n / args.rate - time.monotonic()))
        return n / passed

    with contextlib.ExitStack() as stack:
        for site in SITES:
            with network.inside(site):
                stack.enter_context(started(
                    [*servers.resp_argv("redis", True), "--bind", network.host(site, 0),
                     "--protected-mode", "no", "--dir", rig.scratch(on_disk=True)],
                    executable=servers.program("redis")))
            wait_until("Redis listens", lambda: connect(site))
        writer, reader = map(connect, SITES)
        equal(reader("REPLICAOF", network.host("source", 0), REDIS_PORT), "OK")
        wait_until("the replica follows", lambda: writer("SET", "k", 1) and writer("WAIT", 1, 500))
        probe_lag("redis", load, lambda key: writer("SET", key, 1),
                  lambda key: reader("GET", key) == b"1")


def longest_pause(a, b, name, has_ended):
    """Writes to both clusters in turn, until the standby accepts."""
    with a.client(deadline_ms=100) as old, b.client(deadline_ms=100) as new:
        times = [time.monotonic()]
        for client, bucket in itertools.cycle([(c, c.bucket("LIST")[name]) for c in (old, new)]):
            with contextlib.suppress(QuoitError):
                client.put(b"probe", b"1", bucket=bucket)
                times.append(time.monotonic())
                if client is new:
                    return max(later - earlier for earlier, later in itertools.pairwise(times))
            if has_ended.wait(POLL_S):
                return None


def switch(network, args):
    has_ended = threading.Event()
    with mirrored(network, args, SWITCHED_BUCKETS) as (a, b), ThreadPoolExecutor() as pool:
        with a.client() as client:
            names = list(client.bucket("LIST"))
        pauses = [pool.submit(longest_pause, a, b, name, has_ended)
                  for name in (names[0], names[-1])]
        try:
            subprocess.run(a.argv(args.at, f"mirror -q --to {b.endpoints} --switch --yes"),
                           env=rig.ENV, check=True, timeout=WAIT_S_MAX)
            record("switch_s", "quoit", max(p.result(WAIT_S_MAX) for p in pauses))
        finally:
            has_ended.set()


def main():
    cases = {case.__name__: case for case in (lag, redis, switch)}
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=Path("build"))
    parser.add_argument("--only", choices=cases)
    parser.add_argument("--at", choices=SITES, default="source")
    parser.add_argument("--nodes", type=int, default=3, help="of each cluster")
    parser.add_argument("--rate", type=int, default=5000)
    parser.add_argument("--seconds", type=int, default=8)
    args = parser.parse_args()
    with Regions({SITES: ROUND_TRIP_MS}) as network:
        for name in [args.only] if args.only else cases:
            cases[name](network, args)


if __name__ == "__main__":
    main()
