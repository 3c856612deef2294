#!/usr/bin/python3
"""beside: this build of quoitd beside another one, in one run.

For each case both are started and loaded, and take turns of a second under the same `quoit bench`.
Then all is started anew (--starts): two starts of one program differ by up to a tenth in CPU,
depending on where their memory lies. Printed are medians of all turns:

    ops/s, CPU/op    at the peak: each client sends the next request when an answer comes
    p99              at half of the other build's peak: requests start on schedule
    idle             CPU of each node of three that nobody asks for anything

    tests/bench/beside.py OTHER_BUILD [--build build] [--only get] [--starts 3] [--rounds 3]
"""
import argparse
import contextlib
import json
import os
import random
import shutil
import statistics
import tempfile
import time

import servers
import stores

IDLE_S = 90  # two rounds in which all replicas are compared
CASES = [{"op": "get", "clients": 50, "depth": 1}, {"op": "get", "clients": 50, "depth": 16},
         {"op": "set", "clients": 64, "depth": 1}, {"op": "set", "clients": 50, "depth": 16}]


@contextlib.contextmanager
def both_started(args, case, nodes):
    """{"other": arm, "this": arm}, with their keys loaded."""
    directory = tempfile.mkdtemp(prefix="quoit-beside-", dir=args.directory or args.build)
    arms = {}
    try:
        for name, build in (("other", args.other), ("this", args.build)):
            os.mkdir(os.path.join(directory, name))
            arms[name] = stores.Quoit(nodes)
            arms[name].start(build, case, os.path.join(directory, name))
            arms[name].aim(case)
            arms[name].command[0] = os.path.join(args.build, "client/quoit")
        time.sleep(servers.SETTLE_S)
        yield arms
    finally:
        servers.stop_all()
        shutil.rmtree(directory, ignore_errors=True)


def in_turns(arms, rounds):
    for _ in range(rounds):
        yield from random.sample(list(arms.items()), len(arms))


def p99_us(arm, rate):
    text = servers.run(arm.command + ["--warmup", "200ms", "--duration", "1s", "--rate", str(rate)])
    result = json.loads(text)
    if result["errors"]:
        raise SystemExit(f"beside: requests failed: {text}")
    return result["p99_us"]


def run_case(args, case, nodes):
    peaks, p99s = {"other": [], "this": []}, {"other": [], "this": []}
    for _ in range(args.starts):
        with both_started(args, case, nodes) as arms:
            for name, arm in in_turns(arms, args.rounds):
                peaks[name].append(arm.measure(1))
            rate = int(statistics.median(turn["ops_per_s"] for turn in peaks["other"]) / 2)
            for name, arm in in_turns(arms, args.rounds):
                p99s[name].append(p99_us(arm, rate))
    for name, turns in peaks.items():
        ops_per_s = statistics.median(turn["ops_per_s"] for turn in turns)
        cpu_us = statistics.median(turn["cpu_s"] / turn["ops"] for turn in turns) * 1e6
        print(f"{case['op']} clients {case['clients']} depth {case['depth']:<2} nodes {nodes} "
              f"{name:5} {ops_per_s:>9,.0f} ops/s {cpu_us:>6.2f} us CPU   "
              f"p99 {statistics.median(p99s[name]) / 1000:>6.2f} ms at {rate:,}/s", flush=True)


def run_idle(args):
    def cpu_of_each(arm):
        return [servers.cpu_seconds([pid]) for pid in arm.server.pids()]

    with both_started(args, CASES[0], 3) as arms:
        before = {name: cpu_of_each(arm) for name, arm in arms.items()}
        time.sleep(IDLE_S)
        for name, arm in arms.items():
            shares = (f"{(b - a) / IDLE_S:.2%}" for a, b in zip(before[name], cpu_of_each(arm)))
            print(f"idle, nodes 3 {name:5} of a core: {', '.join(shares)}", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("other", type=os.path.abspath, help="a build directory")
    parser.add_argument("--build", default="build", type=os.path.abspath)
    parser.add_argument("--only", choices=["get", "set", "idle"])
    parser.add_argument("--depth", type=int, choices=[1, 16])
    parser.add_argument("--directory", help="where data lives [the build directory]")
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=3)
    parser.add_argument("--starts", type=int, default=3)
    parser.add_argument("--rounds", type=int, default=3, help="of each start")
    args = parser.parse_args()
    for case in CASES:
        if args.only in (None, case["op"]) and args.depth in (None, case["depth"]):
            run_case(args, case, args.nodes)
    if args.only in (None, "idle"):
        run_idle(args)


if __name__ == "__main__":
    main()
