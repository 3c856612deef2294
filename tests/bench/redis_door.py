#!/usr/bin/env python3
"""redis_door: redis-benchmark on one node of quoit and on redis-server, in one run.

Both sync a write before they answer it. They take turns in random order. CPU is the server's own,
of all its threads.

    tests/bench/redis_door.py [--build build] [--rounds 5] [--seconds 0.8] [--only get scan]
"""
import argparse
import os
import random
import shutil
import sys
import tempfile
import time
from pathlib import Path

import servers
from samples import record
from stores import Resp

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e/common"))
from rig import resp  # noqa: E402

CLIENTS = 64
# The load and its depth.
CASES = [("get", 1), ("get", 16), ("set", 1), ("set", 16), ("incr", 1), ("incr", 16),
         ("limiter", 1)]
SCAN_COUNTS = 10, 1000
# A fixed window, as rate limiters count it.
LIMITER = """local hits = redis.call('incrby', KEYS[1], ARGV[1])
if hits == tonumber(ARGV[1]) then redis.call('expire', KEYS[1], ARGV[2]) end
return {hits, redis.call('pttl', KEYS[1])}"""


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
            sys.exit(f"bench: a SCAN of {self.store} found {len(found)} keys")
        return {"ops": len(found), "ops_per_s": len(found) / (time.monotonic() - began)}


class Door(Server):
    """One node of quoit. It has one worker, as Redis has one thread."""

    def __init__(self):
        super().__init__("quoit")

    def start(self, build, case, directory):
        self.port = str(servers.free_ports(1)[0])
        self.server, _ = servers.start_quoit(
            directory, build, 1,
            options=["--workers", "1", "--redis-listen", f"127.0.0.1:{self.port}"])
        self.store_keys(*self.data(case), most=100)  # an MSET is one transaction


def compare(arms, args, title, case):
    for arm in arms:
        arm.aim(case)
    for _ in range(args.rounds):
        for arm in random.sample(arms, len(arms)):
            done = arm.measure(args.seconds)
            record(f"{title}_per_s", arm.store, done["ops_per_s"])
            record(f"{title}_cpu_us", arm.store, done["cpu_s"] / done["ops"] * 1e6)


def run(args, directory):
    arms = [Server("redis"), Door()]
    for arm in arms:
        os.mkdir(f"{directory}/{arm.store}")
        arm.start(args.build, {"durable": True, "keys": args.keys}, f"{directory}/{arm.store}")
        if servers.run(["redis-cli", "-p", arm.port, "dbsize"]).strip() != str(args.keys):
            sys.exit(f"bench: {arm.store} did not store its keys")
    time.sleep(servers.SETTLE_S)
    if "scan" in args.only:  # before other loads add keys
        for count in SCAN_COUNTS:
            compare(arms, args, f"scan{count}", {"op": "scan", "count": count, "keys": args.keys})
    for op, depth in CASES:
        if op in args.only:
            compare(arms, args, f"{op}{depth}",
                    {"op": op, "clients": CLIENTS, "depth": depth, "keys": args.keys})


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default="build", type=os.path.abspath)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=0.8, help="of one turn")
    parser.add_argument("--keys", type=int, default=servers.KEYS)
    loads = sorted({"scan", *(case[0] for case in CASES)})
    parser.add_argument("--only", nargs="+", choices=loads, default=loads)
    args = parser.parse_args()
    directory = tempfile.mkdtemp(prefix="quoit-redis-", dir=args.build)
    try:
        run(args, directory)
    finally:
        servers.stop_all()
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    main()
