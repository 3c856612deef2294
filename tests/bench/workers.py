#!/usr/bin/python3
"""workers: the CPU that a node uses per get and per put with 1, 2 and 8 workers, in one run.

Three nodes run side by side, and get each load in turns, in random order. The clients are

    lanes     50 connections, spread evenly over the workers: `quoit bench` as it runs by default
    one       10 handles with one connection each
    default   10 handles with default settings, which connect to each worker where that pays
    redis     50 connections of redis-benchmark to the Redis port

    tests/bench/workers.py
    tests/bench/workers.py --only get --depth 4 --depth 128 --clients one default
"""
import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from functools import partial

import servers
from samples import in_turns
from stores import PREFIX, Resp

HANDLES = 10
WARMUP_S = 0.2
OPENING_S = 0.15  # more for each worker, while default handles open their connections
CLIENTS = ["lanes", "one", "default", "redis"]


class Node:
    def __init__(self, build, directory, workers, has_redis):
        self.workers = workers
        self.redis = Resp("quoit")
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
        """Returns the node's CPU time per request in microseconds, without the warm-up."""
        if not self.command:
            done = self.redis.measure(seconds)
            return 1e6 * done["cpu_s"] / done["ops"]
        with subprocess.Popen([*self.command, "--warmup", f"{round(self.warmup_s * 1000)}ms",
                               "--duration", f"{round(seconds * 1000)}ms"],
                              stdout=subprocess.PIPE, text=True) as bench:
            time.sleep(self.warmup_s)
            before = servers.cpu_seconds(self.server.pids())
            text = bench.stdout.read()
            cpu_s = servers.cpu_seconds(self.server.pids()) - before
        if bench.returncode or json.loads(text)["errors"] or json.loads(text)["not_found"]:
            sys.exit(f"bench: errors or missing keys in {text}")
        return 1e6 * cpu_s / json.loads(text)["ops"]


def compare(args, nodes, op, depth, clients):
    for node in nodes:
        node.server.read_files()
        node.aim(op, depth, clients)
    in_turns(f"{clients}_{op}{depth}_cpu_us",
             {f"w{node.workers}": partial(node.turn, args.seconds) for node in nodes}, args.rounds)


def run(args, directory):
    nodes = [Node(args.build, tempfile.mkdtemp(dir=directory), workers, "redis" in args.clients)
             for workers in sorted({1, *(args.workers or (2, 8))})]
    time.sleep(servers.SETTLE_S)
    for op in [args.only] if args.only else ["get", "put"]:
        for depth in args.depth or (1, 16):
            for clients in args.clients:
                if clients != "redis" or depth > 1 or args.depth:
                    compare(args, nodes, op, depth, clients)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default="build", type=os.path.abspath)
    parser.add_argument("--directory", help="where data lives [the build directory]")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=0.5, help="of one turn")
    parser.add_argument("--only", choices=["get", "put"])
    parser.add_argument("--depth", type=int, action="append", help="repeatable [1 and 16]")
    parser.add_argument("--workers", type=int, action="append",
                        help="beside one worker; repeatable [2 and 8]")
    parser.add_argument("--clients", choices=CLIENTS, nargs="+", default=["default", "redis"])
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="quoit-workers-",
                                     dir=os.path.abspath(args.directory or args.build)) as scratch:
        try:
            run(args, scratch)
        finally:
            servers.stop_all()


if __name__ == "__main__":
    main()
