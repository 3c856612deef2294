#!/usr/bin/python3
"""limits: what a tenant beyond its rate costs another, and how well a rate holds.

    neighbour    on one node, a tenant is limited to 2 % of the peak of gets. It offers that, and
                 then ten times as much. Another tenant reads as fast as it can meanwhile
    mixes        on five nodes, a tenant offers ten times its rate for ten seconds: through one
                 node, through all, and jumping between them

The limited tenant is an open loop that ignores the pause: each millisecond it sends the gets that
are due. The single node gets one set of CPUs and its clients another.

    tests/bench/limits.py [--build build] [--seconds 4] [--server-cpus 0] [--client-cpus 1]
"""
import argparse
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import servers

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/e2e/common"))
from client import frame, load_schemas  # noqa: E402

MARK = "\x7f"  # the values end with it, and no refusal has it in its text
VALUE = "v" * (servers.VALUE - 8) + MARK * 8
N_IDS = 16000  # of requests, all of one length; far more than are ever unanswered
WINDOW_S = 10
N_PAIRS = 3


class Tenant:
    """A bucket with one key, and a connection to each node."""

    def __init__(self, pb, quoit: list[str], endpoints: str, name: str, limit: str):
        made = servers.run([*quoit, "admin", "bucket", "create", name, "-o", "json"])
        servers.run([*quoit, "put", "-c", "all", "-b", name, "k", VALUE])
        servers.run([*quoit, "admin", "limit", "set", name, *limit.split()])
        get = {"key": {"bucket": json.loads(made)["id"], "partition_key": b"k"}}
        self.frames = [frame(pb.Request(id=128 + i, get=get).SerializeToString())
                       for i in range(N_IDS)] * 2
        self.links = [socket.create_connection(("127.0.0.1", int(e.split(":")[1])))
                      for e in endpoints.split(",")]
        for link in self.links:
            link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.tails = [b""] * len(self.links)
        for at in endpoints.split(","):
            servers.wait_until("the limit", lambda: f'"{name}"' in servers.run(
                [quoit[0], "--endpoints", at, "admin", "limit", "list", "-o", "json"]))

    def collect(self) -> int:
        """The values that have come."""
        n, end = 0, VALUE[-9:].encode()
        for i, link in enumerate(self.links):
            try:
                data = self.tails[i] + link.recv(1 << 18, socket.MSG_DONTWAIT)
            except BlockingIOError:
                continue
            n += data.count(end)
            self.tails[i] = data[1 - len(end):]
        return n

    def offer(self, per_s: float, goes_on: Callable[[float], bool],
              node_at: Callable[[float, int], int] = lambda *_: 0) -> float:
        """Returns the gets that have passed in a second. node_at: of the seconds and the turn."""
        began, n_sent, n_passed, turn = time.monotonic(), 0, 0, 0
        while goes_on(now := time.monotonic() - began):
            n, at = min(int(now * per_s) - n_sent, 1000), n_sent % N_IDS
            if n:
                turn += 1
                self.links[node_at(now, turn) % len(self.links)].sendall(
                    b"".join(self.frames[at:at + n]))
            n_sent += n
            n_passed += self.collect()
            time.sleep(0.001)
        time.sleep(0.1)
        return (n_passed + self.collect()) / now


def neighbour(args: argparse.Namespace, pb, directory: str) -> None:
    os.sched_setaffinity(0, args.server_cpus)
    server, endpoints = servers.start_quoit(directory, args.build, 1)
    os.sched_setaffinity(0, args.client_cpus)
    quoit = [os.path.join(args.build, "client/quoit"), "--endpoints", endpoints]
    bench = [*quoit, "bench", "--keys", "10000", "--value-size", str(servers.VALUE), "--reads",
             "100", "--clients", "32", "--depth", "16", "--duration", f"{args.seconds}s",
             "-o", "json"]
    peak = json.loads(servers.run(bench))["ops_per_s"]
    rate = int(peak / 50)
    tenant = Tenant(pb, quoit, endpoints, "tenant", f"--rate {rate}")
    print(f"peak {peak:,.0f} gets a second; the tenant's rate is {rate:,}")
    others: dict[int, list[float]] = {1: [], 10: []}
    for factor in [1, 10] * N_PAIRS:
        with subprocess.Popen([*bench, "--no-load"], stdout=subprocess.PIPE) as other:
            passed = tenant.offer(factor * rate, lambda _: other.poll() is None)
            others[factor].append(json.load(other.stdout)["ops_per_s"])
        print(f"  it offers {factor:2} x and gets {passed / rate:4.0%};"
              f" the other gets {others[factor][-1]:,.0f}", flush=True)
    print(f"the other keeps {sum(others[10]) / sum(others[1]):.0%} (goal: at least 90 %)")
    server.stop()


def mixes(args: argparse.Namespace, pb, directory: str) -> None:
    server, endpoints = servers.start_quoit(directory, args.build, 5)
    quoit = [os.path.join(args.build, "client/quoit"), "--endpoints", endpoints]
    cases = (("one node", "--rate 1000", 1000, lambda *_: 1),
             ("all nodes", "--rate 1000", 1000, lambda _, turn: turn),
             ("the next node every 0.3 s", "--rate 1000", 1000, lambda s, _: int(s / 0.3)),
             ("all nodes", "--byte-rate 101000", 101000 / (1 + len(VALUE)), lambda _, turn: turn),
             ("all nodes", "--rate 1", 1, lambda _, turn: turn))
    for i, (mix, limit, rate, node_at) in enumerate(cases):
        tenant = Tenant(pb, quoit, endpoints, f"tenant{i}", limit)
        passed = tenant.offer(10 * rate, lambda s: s < WINDOW_S, node_at)
        print(f"{limit} through {mix}: {passed / rate - 1:+.1%} (goal: within 15 %)", flush=True)
    server.stop()


def cpus(text: str) -> set[int]:
    return {int(c) for c in text.split(",")}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", type=os.path.abspath, default="build")
    parser.add_argument("--seconds", type=int, default=4, help="of each run of the neighbour")
    parser.add_argument("--server-cpus", type=cpus, default="0")
    parser.add_argument("--client-cpus", type=cpus, default="1")
    args = parser.parse_args()
    directory = tempfile.mkdtemp(prefix="quoit-limits-", dir=args.build)
    try:
        pb = load_schemas(ROOT / "proto", directory)
        for part in mixes, neighbour:
            part(args, pb, tempfile.mkdtemp(dir=directory))
    finally:
        servers.stop_all()
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    main()
