#!/usr/bin/python3
"""scale: what a node costs when idle, and what a change costs, as a cluster of real nodes grows.

    scale.py [--build build] [--nodes 3,10,20,30] [--workers 1] [--idle 20]

The nodes are in three zones, with default settings. They store a bucket with a feed, a quota and
both kinds of index, a strong bucket and a range bucket.

The figures are means per node, except the time of a ring change. At each size every record must be
readable from all its replicas, and every node must call the cluster healthy.
"""

import argparse
import contextlib
import datetime
import os
import re
import statistics
import subprocess
import sys
import time
from pathlib import Path

import servers
from samples import record

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e/common"))
import rig  # noqa: E402
from harness import equal, wait_until  # noqa: E402

ZONES, GROUPS, RING_CHANGES = 3, 10, 5
LOG_WINDOW_S = 10  # in which a node logs ten lines with the same message, and drops the rest
JOB_S_MAX = 600
BUCKETS = {"fed": "--feed 1h", "strong": "--kind strong", "ranged": "--by range --at k3,k6"}
SENT = "quoit_zone_sent_bytes_total"


class Growing(rig.Cluster):
    def options(self, i):
        return ["--zone", f"z{i % ZONES}"]

    def pids(self):
        return [p.pid for p in self.processes]

    def epoch(self, i):
        """Without a status, which would make the node ask all others."""
        try:
            return int(self.total("quoit_ring_epoch", [i]))
        except OSError:
            return 0

    def load(self, n_keys):
        self.records = sorted(f'k{i}\t{{"group":{i % GROUPS},"id":{i}}}' for i in range(n_keys))
        for name, options in BUCKETS.items():
            self.create(f"{name} {options}")
            self.run(f"put -b {name} -", stdin="\n".join(self.records) + "\n")
        self.run("admin index create by_group -b fed .group")
        self.run("admin index create by_id -b fed .id --global")
        self.run("admin limit set fed --quota 100GiB --rate 1000000")

    def grow(self, n):
        """To n nodes, in one job."""
        new = [self.add() for _ in range(n - len(self.processes))]
        names = sorted(map(self.node_name, new))
        for i in new:
            self.join(i, 0)
        self.wait_candidates(names, [0])
        subprocess.run([self.command, "-e", self.address(0), "admin", "add", "-q", "--yes", *names],
                       check=True, stdout=subprocess.DEVNULL, env=rig.ENV, timeout=JOB_S_MAX)

    def verify(self):
        self.wait_healthy()
        self.asked = len(self.processes) - 1
        equal(len(self.status(self.asked)["nodes"]), len(self.processes), "members")
        for name in BUCKETS:
            read = self.run(f"ls --values -c all -b {name}")
            equal(sorted(read.replace("\t\t", "\t").splitlines()), self.records, name)
        for query, n in [("WHERE \"group\" = 0", len(self.records[::GROUPS])),
                         ("USE INDEX (by_id) WHERE id = 7", 1)]:
            rows = self.run("query -o jsonl", f"SELECT id FROM fed {query}").splitlines()
            equal(len(rows), n, query)
        self.asked = 0


def proc_figure(path, name):
    return int(re.search(rf"^{name}:\s*(\d+)", Path(path).read_text(), re.M)[1])


def n_sockets(pid):
    n = 0
    for fd in Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            n += os.readlink(fd).startswith("socket:")
    return n


def idle(c, seconds):
    began, sent, cpu = time.monotonic(), c.total(SENT), servers.cpu_seconds(c.pids())
    time.sleep(seconds)
    cpu, node_s = servers.cpu_seconds(c.pids()) - cpu, (time.monotonic() - began) * len(c.pids())
    yield "cpu_percent", 100 * cpu / node_s
    yield "sent_kb", (c.total(SENT) - sent) / 1000 / node_s
    yield "memory_mib", statistics.mean(
        proc_figure(f"/proc/{pid}/status", "RssAnon") for pid in c.pids()) / 1024
    yield "sockets", statistics.mean(map(n_sockets, c.pids()))


def served_at(c, i, epoch, which=min):
    """By the node's log, because asking 30 nodes takes longer than the change; None: not yet."""
    lines = re.findall(r'^time=(\S+) .*serving" .* epoch=(\d+) ', c.log(i), re.M)
    return which((datetime.datetime.fromisoformat(at).timestamp()
                  for at, served in lines if int(served) >= epoch), default=None)


def ring_changes(c):
    """From the start of the command until the last node serves the new ring."""
    wait_until("the logs have room for the changes", lambda: all(
        served_at(c, i, 0, max) + LOG_WINDOW_S < time.time() for i in c.running()))
    times = []
    for k in range(RING_CHANGES):
        epoch, began = c.epoch(0) + 1, time.time()
        c.run(f"admin bucket set ranged --ttl {k + 1}d")
        time.sleep(1)
        wait_until("the ring has spread", lambda: all(served_at(c, i, epoch) for i in c.running()))
        times.append(max(served_at(c, i, epoch) for i in c.running()) - began)
    yield "ring_ms", 1000 * statistics.median(times)


def measure(c, n, idle_s):
    if n > len(c.processes) + 1:
        c.grow(n - 1)
    if n > len(c.processes):
        c.grow(n)
    c.verify()
    time.sleep(idle_s / 2)  # moved replicas are compared and wiped
    yield from idle(c, idle_s)
    yield from ring_changes(c)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--nodes", type=lambda text: sorted(set(map(int, text.split(",")))),
                        default="3,10,20,30")
    parser.add_argument("--workers", type=int, default=1)
    parser.add_argument("--keys", type=int, default=10_000, help="in each bucket [10000]")
    parser.add_argument("--idle", type=float, default=20, help="seconds to measure for [20]")
    options = parser.parse_args()
    programs = options.build / "server/quoitd", options.build / "client/quoit"
    with Growing(options.nodes[0], monitors=True, partitions=None, programs=programs,
                 workers=options.workers) as c:
        c.load(options.keys)
        for n in options.nodes:
            for figure, value in measure(c, n, options.idle):
                record(figure, n, value)


if __name__ == "__main__":
    main()
