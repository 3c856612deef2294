#!/usr/bin/python3
"""purge: how long what deletions leave behind stays, and what its removal costs others.

Three nodes on loopback, each key on all three. Half of the keys are deleted at once, while a
steady load of reads and writes of other keys goes on. A deletion leaves a tombstone, which may go
when it is older than `--purge-age` and all replicas agree (server/core/upkeep/purge.h).

Printed: seconds from the last deletion until 99 % of the tombstones are gone from all nodes, rounds
made meanwhile, and the p99 of the other requests in windows of some seconds, before and during. The
last few may stay longer: a partition is gone through once one record in PURGE_SHARE is a tombstone.
In the end all that was not deleted is read again, and nothing else may be there.

    tests/bench/purge.py [--build build] [--keys 20000] [--purge-age 5] [--rate 2000]
                         [--limit 240] (seconds, then it has failed)
"""
import argparse
import json
import re
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from pathlib import Path

import repair

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "e2e/common"))
from client import Client, load_schemas  # noqa: E402
from harness import free_ports  # noqa: E402

WINDOW_S = 4
OTHERS = 2000  # keys of the steady load: few, or a round would not be worth it (PURGE_SHARE)
IN_FLIGHT = 256


class Cluster(repair.Cluster):
    def __init__(self, build, directory, options):
        super().__init__(build, directory)
        self.http_ports = free_ports(3)
        self.options = options

    def start(self, i):
        common = self.options
        self.options = common + ["--http-listen", f"127.0.0.1:{self.http_ports[i]}"]
        super().start(i)
        self.options = common

    def metric(self, name):
        """The sum of all nodes."""
        total = 0
        for port in self.http_ports:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=10) as page:
                text = page.read().decode()
            total += sum(float(n) for n in re.findall(rf"^{name}(?:{{.*}})? (\S+)$", text, re.M))
        return int(total)


class Others(threading.Thread):
    """The steady load: a window after the other, until it is told to stop."""

    def __init__(self, cluster, rate):
        super().__init__()
        self.cluster, self.rate = cluster, rate
        self.p99_ms, self.errors, self.ended = [], 0, False

    def window(self, *more):
        done = self.cluster.quoit("bench", "--keys", OTHERS, "--prefix", "other:", "--rate",
                                  self.rate, "--duration", f"{WINDOW_S}s", "--warmup", "0s",
                                  "--clients", 8, "--depth", 16, "-o", "json", *more,
                                  capture_output=True)
        told = json.loads(done.stdout)
        self.errors += told["errors"]
        return told["p99_us"] / 1000

    def run(self):
        while not self.ended:
            self.p99_ms.append(self.window("--no-load"))


def delete(pb, port, keys):
    """All of them, many at a time."""
    with Client(pb, ("127.0.0.1", port)) as client:
        client.hello()
        for at in range(0, len(keys), IN_FLIGHT):
            some = keys[at:at + IN_FLIGHT]
            for key in some:
                client.send(client.request(**{"del": pb.DeleteRequest(key=client.key(key))}))
            for _ in some:
                answer = client.receive()
                if answer.HasField("error"):
                    repair.fail(f"a deletion failed: {answer.error}")


def tombstones(pb, ports):
    """Of all nodes, whether in memory or on disk."""
    n = 0
    for port in ports:
        with Client(pb, ("127.0.0.1", port)) as client:
            client.hello()
            told = client.call(status=pb.StatusRequest(ring=True))
            n += sum(t - 1 for t in told.vnode_tombstones if t > 0)
    return n


def wait_until_gone(options, pb, cluster, n_deleted, since):
    """Seconds, and how many tombstones are left on all nodes."""
    while True:
        n = tombstones(pb, cluster.client_ports)
        after_s = time.monotonic() - since
        if options.verbose:
            print(f"  {after_s:6.1f} s: {n:,} tombstones, "
                  f"{cluster.metric('quoit_purge_rounds_total'):,} rounds, "
                  f"{cluster.metric('quoit_purge_rounds_abandoned_total'):,} given up, "
                  f"{cluster.metric('quoit_store_purged_total'):,} purged, "
                  f"{cluster.metric('quoit_store_tombstones'):,} on disk", flush=True)
        if n <= 3 * n_deleted // 100:
            return after_s, n
        if after_s > options.limit:
            repair.fail(f"{n} tombstones are left after {after_s:.0f} s")
        time.sleep(1)


def run(options, pb, cluster):
    others = Others(cluster, options.rate)
    others.window()  # loads its keys
    before = sorted(others.window("--no-load") for _ in range(3))
    cluster.load(options.keys, 100, prefix="bench:")
    names = [line.split(b"\t")[0] for line in cluster.quoit("export", capture_output=True).stdout
             .splitlines()]
    own = sorted(name for name in names if name.startswith(b"bench:"))
    gone = own[::2]
    others.start()
    try:
        delete(pb, cluster.client_ports[0], gone)
        seconds, n_left = wait_until_gone(options, pb, cluster, len(gone), time.monotonic())
    finally:
        others.ended = True
        others.join()
    left = cluster.quoit("export", "-c", "all", capture_output=True).stdout.splitlines()
    if sorted(line.split(b"\t")[0] for line in left if line.startswith(b"bench:")) != own[1::2]:
        repair.fail("what is left is not what was not deleted")
    during = sorted(others.p99_ms)
    print(f"{len(gone):,} of {len(own):,} keys gone from all nodes after {seconds:.0f} s "
          f"(but {n_left:,} of {3 * len(gone):,} records), "
          f"{cluster.metric('quoit_purge_rounds_total'):,} rounds; "
          f"p99 of others {before[1]:.1f} ms before, {during[len(during) // 2]:.1f} ms during "
          f"(worst window {during[-1]:.1f} ms), {others.errors} errors", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=Path("build"))
    parser.add_argument("--keys", type=int, default=20_000)
    parser.add_argument("--purge-age", type=int, default=5)
    parser.add_argument("--rate", type=int, default=2000)
    parser.add_argument("--limit", type=int, default=240)
    parser.add_argument("-v", "--verbose", action="store_true")
    options = parser.parse_args()
    options.build = options.build.resolve()
    schemas = Path(__file__).resolve().parent.parent.parent / "proto"
    with tempfile.TemporaryDirectory(prefix="quoit-purge-", dir=options.build) as directory:
        pb = load_schemas(schemas, directory)
        more = ["--purge-age", f"{options.purge_age}s"]
        try:
            with Cluster(options.build, directory, more) as cluster:
                run(options, pb, cluster)
        except (AssertionError, subprocess.CalledProcessError) as error:
            sys.exit(f"purge: {error}")


if __name__ == "__main__":
    main()
