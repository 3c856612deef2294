#!/usr/bin/python3
"""compare: one node and three nodes of quoit beside Redis, Valkey, Kvrocks and etcd.

The servers of a case run side by side on loopback, each with all its keys. Load is put on one after
the other in short turns, with the same clients, depth, keys and size of values. A round has several
turns of each store, because a store does some of its work only now and then. Measured are

    per_s     requests per second, as the load generator reports them
    cpu_us    user and system time of all server processes, divided by the requests. For writes,
              what a store does between its turns counts too

    tests/bench/compare.py [--only get_deep put_64] [--rounds 5]
"""
import argparse
import os
import random
import shutil
import statistics
import tempfile
import time

import servers
from samples import record
from servers import CLIENTS
from stores import Etcd, Quoit, Resp

MIXED_KEYS_FACTOR = 20
QUIET_SHARE = 0.1  # of a core: servers that use less have put away what was loaded
QUIET_S = 60  # the longest wait for that


def make_case(op, clients, depth=1, **more):
    return {"op": op, "depth": depth, "clients": clients, "durable": op != "get", "turns": 2,
            **more}


def cases(n_keys):
    """Neighbours have the same data, so that their servers are started and loaded once."""
    return {"get_1": make_case("get", 1, keys=n_keys, blocking=True),
            "get_50": make_case("get", CLIENTS, keys=n_keys),
            "get_deep": make_case("get", CLIENTS, 16, keys=n_keys),
            "get_large": make_case("get", 8, keys=100, value=1_000_000),
            "put_1": make_case("set", 1, keys=n_keys),
            "put_64": make_case("set", 64, keys=n_keys),
            "put_deep": make_case("set", CLIENTS, 16, keys=n_keys),
            # It has more turns, so that memtables fill and are flushed.
            "mix": make_case("mix", CLIENTS, 16, keys=MIXED_KEYS_FACTOR * n_keys, reads=50,
                             turns=3)}


def arms_of(case):
    arms = {"quoit3": Quoit(3), "quoit1": Quoit(1),
            **{store: Resp(store) for store in ("redis", "valkey", "kvrocks")}}
    if case["depth"] == 1 and "value" not in case:
        arms["etcd"] = Etcd()
    return arms


class Stage:
    """The arms that run. Those that the next case needs too stay."""

    def __init__(self, build, directory, read_directory):
        self.build = build
        self.directories = {True: directory, False: read_directory}  # by whether a case writes
        self.running = {}

    def set_up(self, case, arms):
        wanted = {(name, arm.setup(case)): arm for name, arm in arms.items()}
        for key in self.running.keys() - wanted.keys():
            server = self.running.pop(key).server
            server.stop()
            shutil.rmtree(server.directory)
        missing = {key: arm for key, arm in wanted.items() if key not in self.running}
        for key, arm in missing.items():
            arm.start(self.build, case, tempfile.mkdtemp(dir=self.directories[case["durable"]]))
            self.running[key] = arm
        if missing:
            self.settle()
        return {name: self.running[name, setup] for name, setup in wanted}

    def settle(self):
        time.sleep(servers.SETTLE_S - 1)
        pids = [pid for arm in self.running.values() for pid in arm.server.pids()]
        for _ in range(QUIET_S):
            before = servers.cpu_seconds(pids)
            time.sleep(1)
            if servers.cpu_seconds(pids) - before < QUIET_SHARE:
                return


def take_turns(args, title, case, arms):
    """All servers at once, and load on one after the other: of what a machine does from minute to
    minute each gets its share. Those that wait use next to nothing."""
    for arm in arms.values():
        arm.server.read_files()
        if case["op"] == "mix":  # it needs a real disk, so its files are not in /dev/shm
            arm.server.lock_data_files()
        arm.aim(case)
        arm.generate(args.seconds * (3 if case["op"] == "mix" else 0.5))  # to warm up
    since = {name: arm.cpu_s() for name, arm in arms.items()}
    for _ in range(args.rounds):
        done = {name: [] for name in arms}
        for _ in range(case["turns"]):
            for name, arm in random.sample(list(arms.items()), len(arms)):
                done[name].append(arm.measure(args.seconds, case["durable"] and since[name]))
                since[name] = arm.cpu_s()
        for name, turns in done.items():
            record(f"{title}_per_s", name, statistics.mean(turn["ops_per_s"] for turn in turns))
            record(f"{title}_cpu_us", name, 1e6 * sum(turn["cpu_s"] for turn in turns) /
                   sum(turn["ops"] for turn in turns))


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default="build", type=os.path.abspath)
    parser.add_argument("--only", nargs="+", choices=cases(0), default=list(cases(0)))
    parser.add_argument("--rounds", type=int, default=5, help="[5]")
    parser.add_argument("--seconds", type=float, default=0.8, help="of a turn [0.8]")
    parser.add_argument("--keys", type=int, default=servers.KEYS, help=f"[{servers.KEYS}]")
    args = parser.parse_args()
    # Some virtual machines evict the pages of files that are in use, but never Redis's memory.
    with tempfile.TemporaryDirectory(prefix="quoit-compare-", dir=args.build) as on_disk, \
            tempfile.TemporaryDirectory(prefix="quoit-compare-", dir="/dev/shm") as in_memory:
        stage = Stage(args.build, on_disk, in_memory)
        try:
            for title, case in cases(args.keys).items():
                if title in args.only:
                    take_turns(args, title, case, stage.set_up(case, arms_of(case)))
        finally:
            servers.stop_all()


if __name__ == "__main__":
    main()
