#!/usr/bin/env python3
"""redis_door: redis-benchmark on one node of quoit and on redis-server, in one run.

Both sync a write before they answer it. They take turns in random order, and a ratio is the median
of the rounds. CPU is the server's own, of all its threads.

    tests/bench/redis_door.py [--build build] [--rounds 7] [--seconds 1] [--only get]
"""
import argparse
import os
import random
import shutil
import statistics
import sys
import tempfile
import time

import servers
from stores import Resp

CLIENTS = 64
# The command, the depth, and the goal: quoit's figure divided by that of Redis.
CASES = [("get", 1, "CPU", 1.0), ("get", 16, "CPU", 1.2),
         ("set", 1, "rate", 1.2), ("incr", 1, "rate", 1.2)]


class Door(Resp):
    """One node of quoit, under redis-benchmark."""

    def __init__(self):
        super().__init__("quoit")

    def start(self, build, case, directory):
        self.label = "quoit"
        self.port = str(servers.free_ports(1)[0])
        self.server, _ = servers.start_quoit(
            directory, build, 1, options=["--redis-listen", f"127.0.0.1:{self.port}"])
        self.store_keys(*self.data(case), most=100)  # an MSET is one transaction


def turn(arm, seconds):
    done = arm.measure(seconds)
    return {"rate": done["ops_per_s"], "CPU": done["cpu_s"] / done["ops"] * 1e6}


def compare(arms, args, op, depth, measure, goal, keys):
    """With one key, every request names the same one, as without -r."""
    turns = {arm: [] for arm in arms}
    for arm in arms:
        arm.aim({"op": op, "clients": CLIENTS, "depth": depth, "keys": keys})
    for _ in range(args.rounds):
        for arm in random.sample(arms, len(arms)):
            turns[arm].append(turn(arm, args.seconds))
    print(f"{op.upper():4} depth {depth:<2} {keys:>7,} keys  ", end="")
    for arm in arms:
        rate, cpu_us = (statistics.median(t[name] for t in turns[arm]) for name in ("rate", "CPU"))
        print(f"{arm.label} {rate:>9,.0f}/s {cpu_us:>5.2f} us  ", end="")
    ratios = [ours[measure] / theirs[measure] for theirs, ours in zip(*turns.values())]
    ratio = statistics.median(ratios)
    is_met = ratio >= goal if measure == "rate" else ratio <= goal
    print(f"{measure} {ratio:.2f} x ({min(ratios):.2f} to {max(ratios):.2f}), goal {goal} x: "
          f"{'met' if is_met else 'NOT met'}", flush=True)


def run(args, directory):
    arms = [Resp("redis"), Door()]
    for arm in arms:
        os.mkdir(f"{directory}/{arm.store}")
        arm.start(args.build, {"durable": True}, f"{directory}/{arm.store}")
        if servers.run(["redis-cli", "-p", arm.port, "dbsize"]).strip() != str(servers.KEYS):
            sys.exit(f"bench: {arm.label} did not store its keys")
    time.sleep(servers.SETTLE_S)
    for case in CASES:
        if args.only in (None, case[0]):
            for keys in (servers.KEYS, 1):
                compare(arms, args, *case, keys)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default="build", type=os.path.abspath)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=1, help="of one turn")
    parser.add_argument("--only", choices=sorted({case[0] for case in CASES}))
    args = parser.parse_args()
    if not servers.RESP_PROGRAMS["redis"]:
        sys.exit("bench: Redis is not installed: run `scripts/setup bench`")
    directory = tempfile.mkdtemp(prefix="quoit-redis-", dir=args.build)
    try:
        run(args, directory)
    finally:
        servers.stop_all()
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    main()
