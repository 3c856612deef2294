#!/usr/bin/env python3
"""redis_door: redis-benchmark on one node of quoit and on redis-server, in one run.

Both sync a write before they answer it. They take turns in random order, and a ratio is the median
of the rounds. CPU is the server's own, of all its threads.

    tests/bench/redis_door.py [--build build] [--rounds 7] [--seconds 1] [--only get scan]
"""
import argparse
import os
import random
import shutil
import statistics
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import servers
from stores import PREFIX, Resp

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e/common"))
from rig import resp  # noqa: E402

CLIENTS = 64
# The load, the depth, and the goal: quoit's CPU per request divided by that of Redis.
CASES = [("get", 1, 1.0), ("get", 16, 1.2), ("set", 1, 1.15), ("set", 16, 1.15),
         ("incr", 1, 1.15), ("incr", 16, 1.15), ("limiter", 1, 3.0)]
SCAN_COUNTS, SCAN_GOAL = (10, 100, 1000), 2.0
DELAY_GOAL_MS, DELAY_SAMPLES = 10, 100
# A fixed window, as rate limiters count it.
LIMITER = """local hits = redis.call('incrby', KEYS[1], ARGV[1])
if hits == tonumber(ARGV[1]) then redis.call('expire', KEYS[1], ARGV[2]) end
return {hits, redis.call('pttl', KEYS[1])}"""
ENDLESS = {"loops": "while true do end",
           "allocates": "local n = 0 while true do n = n + 1 local t = {'a' .. n} end",
           "calls": "while true do redis.call('incr', KEYS[1]) end"}


class Server(Resp):
    """Adds the loads that redis-benchmark has no name for."""

    def connect(self):
        return resp.Resp(int(self.port))

    def aim(self, case):
        self.case = case
        if case["op"] == "limiter":
            with self.connect() as r:
                sha = r("SCRIPT", "LOAD", LIMITER).decode()
            super().aim(case, ["evalsha", sha, "1", "rate:__rand_int__", "1", "3600"])
        elif case["op"] != "scan":
            super().aim(case)

    def generate(self, seconds):
        return self.scan() if self.case["op"] == "scan" else super().generate(seconds)

    def scan(self):
        """One whole SCAN. Each key counts as an operation."""
        began, cursor, found = time.monotonic(), None, set()
        with self.connect() as r:
            while cursor != b"0":
                cursor, keys = r("SCAN", cursor or 0, "COUNT", self.case["count"])
                found.update(keys)
        if len(found) != self.case["keys"]:
            sys.exit(f"bench: a SCAN of {self.label} found {len(found)} keys")
        return {"ops": len(found), "ops_per_s": len(found) / (time.monotonic() - began)}


class Door(Server):
    """One node of quoit. It has one worker, as Redis has one thread."""

    def __init__(self):
        super().__init__("quoit")

    def start(self, build, case, directory):
        self.label = "quoit"
        self.port = str(servers.free_ports(1)[0])
        self.server, _ = servers.start_quoit(
            directory, build, 1,
            options=["--workers", "1", "--redis-listen", f"127.0.0.1:{self.port}"])
        self.store_keys(*self.data(case), most=100)  # an MSET is one transaction


def turn(arm, seconds):
    done = arm.measure(seconds)
    return {"rate": done["ops_per_s"], "CPU": done["cpu_s"] / done["ops"] * 1e6}


def compare(arms, args, title, case, goal):
    turns = {arm: [] for arm in arms}
    for arm in arms:
        arm.aim(case)
    for _ in range(args.rounds):
        for arm in random.sample(arms, len(arms)):
            turns[arm].append(turn(arm, args.seconds))
    print(f"{title:31}", end="")
    for arm in arms:
        rate, cpu_us = (statistics.median(t[name] for t in turns[arm]) for name in ("rate", "CPU"))
        print(f"{arm.label} {rate:>9,.0f}/s {cpu_us:>5.2f} us  ", end="")
    ratios = [ours["CPU"] / theirs["CPU"] for theirs, ours in zip(*turns.values())]
    ratio = statistics.median(ratios)
    print(f"CPU {ratio:.2f} x ({min(ratios):.2f} to {max(ratios):.2f}), goal {goal} x: "
          f"{'met' if ratio <= goal else 'NOT met'}", flush=True)


def longest_get_ms(r, until):
    """Sends one GET after another until that future is done."""
    waits_ms = []
    while not waits_ms or not until.done():
        began = time.monotonic()
        if not isinstance(value := r("GET", f"{PREFIX}{0:012}"), bytes):
            sys.exit(f"bench: a GET got {value!r}")
        waits_ms.append((time.monotonic() - began) * 1e3)
    return max(waits_ms)


def delay(door, name, script):
    waits_ms = []
    with door.connect() as runner, door.connect() as other, ThreadPoolExecutor(1) as thread:
        for _ in range(DELAY_SAMPLES):
            end = thread.submit(runner, "EVAL", script, 1, "endless")
            waits_ms.append(longest_get_ms(other, end))
            if "limit" not in str(end.result()):
                sys.exit(f"bench: an endless script got {end.result()!r}")
    print(f"an endless script that {name:9} delays a GET by {statistics.median(waits_ms):.1f} ms, "
          f"at most {max(waits_ms):.1f}, goal {DELAY_GOAL_MS} ms: "
          f"{'met' if max(waits_ms) <= DELAY_GOAL_MS else 'NOT met'}", flush=True)


def run(args, directory):
    arms = [Server("redis"), Door()]
    for arm in arms:
        os.mkdir(f"{directory}/{arm.store}")
        arm.start(args.build, {"durable": True, "keys": args.keys}, f"{directory}/{arm.store}")
        if servers.run(["redis-cli", "-p", arm.port, "dbsize"]).strip() != str(args.keys):
            sys.exit(f"bench: {arm.label} did not store its keys")
    time.sleep(servers.SETTLE_S)
    if "scan" in args.only:  # before other loads add keys
        for count in SCAN_COUNTS:
            compare(arms, args, f"SCAN    COUNT {count}, per key",
                    {"op": "scan", "count": count, "keys": args.keys}, SCAN_GOAL)
    if "endless" in args.only:
        for name, script in ENDLESS.items():
            delay(arms[1], name, script)
    for op, depth, goal in CASES:
        if op in args.only:
            for keys in (args.keys, 1):
                compare(arms, args, f"{op.upper():7} depth {depth:<2} {keys:>7,} keys",
                        {"op": op, "clients": CLIENTS, "depth": depth, "keys": keys}, goal)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default="build", type=os.path.abspath)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=1, help="of one turn")
    parser.add_argument("--keys", type=int, default=servers.KEYS)
    loads = sorted({"scan", "endless", *(case[0] for case in CASES)})
    parser.add_argument("--only", nargs="+", choices=loads, default=loads)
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
