#!/usr/bin/python3
"""workers: the CPU that a node uses per get and per put with 1, 2 and 8 workers, in one run.

Three nodes run side by side, and get each load in turns, in random order. The clients are

    lanes     50 connections, spread evenly over the workers: `quoit bench` as it runs by default
    one       10 handles with one connection each
    default   10 handles with default settings, which connect to each worker where that pays
    redis     50 connections of redis-benchmark to the Redis port

Ratios are relative to one worker under the same clients. The goals are for gets with two workers.
Eight workers are only reported, since they may have fewer cores.

--instructions counts instructions per get instead, at depth 16 with one and with eight workers,
under callgrind. The clients are 1 and 10 default handles.

    tests/bench/workers.py                                        under three minutes
    tests/bench/workers.py --only get --depth 4 --depth 128 --clients one --clients default
"""
import argparse
import json
import os
import random
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import instructions
import servers
from stores import PREFIX, Resp

HANDLES = 10
WARMUP_S = 0.2
OPENING_S = 0.15  # more for each worker, while default handles open their connections
GOAL_WORKERS = 2
# By protocol and depth.
GOALS = {("quoit", 1): 1.2, ("quoit", 16): 1.5, ("redis", 16): 1.8}
INSTRUCTIONS_GOAL = 1.5
DEFAULT_CLIENTS = ["lanes", "one", "default", "redis"]


class Node:
    def __init__(self, build, directory, workers, has_redis):
        self.workers = workers
        self.redis = Resp("quoit")
        self.redis.label = "quoit"
        self.redis.port = str(servers.free_ports(1)[0])
        self.server, endpoints = servers.start_quoit(directory, build, 1, options=[
            "--workers", str(workers), "--redis-listen", f"127.0.0.1:{self.redis.port}"])
        self.redis.server = self.server
        self.bench = [f"{build}/client/quoit", "--endpoints", endpoints, "bench", "-o", "json",
                      "--keys", str(servers.KEYS), "--prefix", PREFIX, "--timeout", "60s"]
        servers.run([*self.bench, "--depth", "16", "--reads", "100", "--warmup", "0s",
                     "--duration", "100ms"])
        if has_redis:
            self.redis.store_keys(servers.KEYS, servers.VALUE, most=100)

    def aim(self, op, depth, clients):
        self.command = None
        self.warmup_s = WARMUP_S + (OPENING_S * self.workers if clients == "default" else 0)
        if clients == "redis":
            self.redis.aim({"op": {"get": "get", "put": "set"}[op], "clients": servers.CLIENTS,
                            "depth": depth})
            return
        self.command = [*self.bench, "--no-load", "--reads", "100" if op == "get" else "0",
                        "--depth", str(depth)]
        if clients != "lanes":
            connections = {"one": 1, "default": "auto"}[clients]
            self.command += ["--connections", str(connections), "--clients", str(HANDLES),
                             "--threads", str(HANDLES)]

    def turn(self, seconds):
        """Returns the node's CPU time and the operations, both without the warm-up."""
        if not self.command:
            done = self.redis.measure(seconds)
            return done["cpu_s"], done["ops"]
        with subprocess.Popen([*self.command, "--warmup", f"{round(self.warmup_s * 1000)}ms",
                               "--duration", f"{round(seconds * 1000)}ms"],
                              stdout=subprocess.PIPE, text=True) as bench:
            time.sleep(self.warmup_s)
            before = servers.cpu_seconds(self.server.pids())
            text = bench.stdout.read()
            cpu_s = servers.cpu_seconds(self.server.pids()) - before
        if bench.returncode or json.loads(text)["errors"] or json.loads(text)["not_found"]:
            sys.exit(f"bench: errors or missing keys in {text}")
        return cpu_s, json.loads(text)["ops"]


def compare(args, nodes, op, depth, clients):
    turns = {node: [] for node in nodes}
    for node in nodes:
        node.server.read_files()
        node.aim(op, depth, clients)
    for _ in range(args.rounds):
        for node in random.sample(nodes, len(nodes)):
            turns[node].append(node.turn(args.seconds))
    cpu_us = {node.workers: 1e6 * sum(cpu_s for cpu_s, _ in done) / sum(ops for _, ops in done)
              for node, done in turns.items()}
    line = f"{op} depth {depth:<4} {clients:8}" + "".join(
        f"{us:>10.2f} us {us / cpu_us[1]:4.2f} x" for us in cpu_us.values())
    goal = op == "get" and GOALS.get(("redis" if clients == "redis" else "quoit", depth))
    if goal and GOAL_WORKERS in cpu_us:
        is_met = cpu_us[GOAL_WORKERS] / cpu_us[1] <= goal
        line += f"   goal {goal} x: {'met' if is_met else 'NOT met'}"
    print(line, flush=True)


def run(args, directory):
    nodes = [Node(args.build, tempfile.mkdtemp(dir=directory), workers, "redis" in args.clients)
             for workers in sorted({1, *(args.workers or (2, 8))})]
    time.sleep(servers.SETTLE_S)
    print(f"{'workers':23}" + "".join(f"{node.workers:>20}" for node in nodes), flush=True)
    for op in [args.only] if args.only else ["get", "put"]:
        for depth in args.depth or (1, 16):
            for clients in args.clients:
                if clients != "redis" or depth > 1 or args.depth:
                    compare(args, nodes, op, depth, clients)


def instructions_per_get(build: Path, workers: int) -> dict[int, float]:
    """By the number of handles."""
    bench = "bench -o json --keys 2000 --reads 100 --depth 16 --warmup 0s --timeout 60s"
    found = {}
    with instructions.Nodes(build, 1, 64, workers) as node:
        node.wait_healthy()
        node.run(f"{bench} --duration 10ms")
        node.restart_under_callgrind()
        with node.client() as c:
            for handles in 1, HANDLES:
                node.counted([c])
                done = node.quoit(0, *f"{bench} --no-load --duration 8s --connections auto "
                                      f"--clients {handles} --threads {handles}".split())
                found[handles] = node.counted([c]) / json.loads(done.stdout)["ops"]
    return found


def compare_instructions(build: Path) -> None:
    one, eight = (instructions_per_get(build, workers) for workers in (1, 8))
    for handles in one:
        ratio = eight[handles] / one[handles]
        print(f"handles {handles:<3} 1 worker {one[handles]:,.0f}   8 workers {eight[handles]:,.0f}"
              f"   {ratio:.2f} x, goal {INSTRUCTIONS_GOAL} x: "
              f"{'met' if ratio <= INSTRUCTIONS_GOAL else 'NOT met'}")


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default="build", type=os.path.abspath)
    parser.add_argument("--directory", help="where data lives [the build directory]")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=0.6, help="of one turn")
    parser.add_argument("--only", choices=["get", "put"])
    parser.add_argument("--depth", type=int, action="append", help="repeatable [1 and 16]")
    parser.add_argument("--workers", type=int, action="append",
                        help="beside one worker; repeatable [2 and 8]")
    parser.add_argument("--clients", choices=DEFAULT_CLIENTS, action="append",
                        help="repeatable")
    parser.add_argument("--instructions", action="store_true", help="count them, not the CPU time")
    args = parser.parse_args()
    if args.instructions:
        compare_instructions(Path(args.build))
        return
    args.clients = args.clients or DEFAULT_CLIENTS
    if "redis" in args.clients and not servers.RESP_PROGRAMS["redis"]:
        sys.exit("bench: Redis is not installed: run `scripts/setup bench`")
    with tempfile.TemporaryDirectory(prefix="quoit-workers-",
                                     dir=os.path.abspath(args.directory or args.build)) as scratch:
        try:
            run(args, scratch)
        finally:
            servers.stop_all()


if __name__ == "__main__":
    main()
