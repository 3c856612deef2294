#!/usr/bin/python3
"""compare: quoit beside Redis, Valkey, Kvrocks and etcd, in one run, and which goals it meets.

The servers of a case run side by side on loopback, each with all its keys. Load is put on one after
the other in short turns, with the same clients, depth, keys and size of values. Measured are

    ops/s      as the load generator reports it: the median of the turns
    CPU/op     user + system time of all server processes, divided by operations. For writes,
               what a store does between its turns counts too

Factors are relative to a case's first line. valkey-server and kvrocks take part where they are on
the PATH, etcd where `scripts/setup bench` has put it. Absolute figures belong to the machine and
its disk; ratios are what to quote. The table of goals comes last, as Markdown.

    tests/bench/compare.py                      every case: 13 minutes; with --rounds 4, 7 minutes
    tests/bench/compare.py get-deep set-64      these cases
    tests/bench/compare.py --only mix           gets beside puts: under 3 minutes
    tests/bench/compare.py get-deep --beside ../old/build     with its nodes too, as other1
    tests/bench/compare.py -o json >run.json
    tests/bench/compare.py --from run.json --svg speed.svg
"""
import argparse
import contextlib
import json
import os
import pathlib
import random
import shutil
import statistics
import sys
import tempfile
import time

import drawing
import goals
import servers
from servers import CLIENTS
from stores import Etcd, Quoit, Resp, lone_bench, resp_bench

MANY_KEYS = 30 * servers.KEYS
MIXED_KEYS = 20 * servers.KEYS
QUIET_SHARE = 0.1  # of a core: servers that use less have put away what was loaded
QUIET_S = 60  # the longest wait for that


def make_case(name, op, clients, depth=1, **more):
    return {"name": name, "op": op, "depth": depth, "clients": clients, "durable": op != "get",
            **more}


# Neighbours have the same data, so that their servers are started and loaded once.
CASES = [
    make_case("instructions", "get", 1, 16),
    make_case("get", "get", CLIENTS),
    make_case("get-deep", "get", CLIENTS, 16),
    make_case("get-lone", "get", 1, blocking=True),
    make_case("get-many-keys", "get", CLIENTS, 16, warm_s=3),
    make_case("get-large", "get", 8, keys=100, value=1_000_000),
    make_case("get-hot", "get", CLIENTS, keys=1),
    make_case("set-deep", "set", CLIENTS, 16),
    make_case("set-1", "set", 1),
    make_case("set-16", "set", 16),
    make_case("set", "set", CLIENTS),
    make_case("set-64", "set", 64),
    # These have so many times the rounds, so that memtables fill and are flushed.
    make_case("mix-95", "mix", CLIENTS, 16, keys=MIXED_KEYS, reads=95, warm_s=3, times=5),
    make_case("mix-50", "mix", CLIENTS, 16, keys=MIXED_KEYS, reads=50, warm_s=3, times=2),
    make_case("add-hot", "add", 64, keys=10_000),
]
# What tells an arm from another of the same store.
LABELS = {"quoit x3": "{}, 3 nodes", "strong x3": "{}, strong", "etcd x3": "{}, 3 nodes",
          "quoit 3M": "{}, 3 M keys", "redis 3M": "{}, 3 M keys", "one key": "quoit, one key",
          "spread": "quoit, 10,000 keys", "quorum": "{}, 3 nodes",
          "one": "{}, 3 nodes"}


def arms_of(args, case):
    name = case["name"]
    if name == "get-many-keys":
        return {"redis": Resp("redis"), "redis 3M": Resp("redis", MANY_KEYS),
                "quoit": Quoit(1), "quoit 3M": Quoit(1, keys=MANY_KEYS)}
    if case["op"] == "mix":
        return {"redis": Resp("redis"), "quoit": Quoit(1)}
    if name == "get-hot":
        return {level: Quoit(3, level=level) for level in ("quorum", "one")}
    if name == "add-hot":
        return {"spread": Quoit(3, strong=True), "one key": Quoit(3, strong=True, keys=1)}
    arms = {store: Resp(store) for store, program in servers.RESP_PROGRAMS.items() if program}
    arms["quoit"] = Quoit(1)
    if name != "get-large":
        arms["quoit x3"] = Quoit(3)
    for i, other in enumerate(args.beside, 1):
        arms |= {f"other{i}": Quoit(1, other_build=other),
                 f"other{i} x3": Quoit(3, other_build=other)}
    if name == "set-64":  # strong.py measures the other loads of a strong bucket
        arms["strong x3"] = Quoit(3, strong=True)
    if case["durable"] and case["depth"] == 1 and args.nodes != 1 and servers.find_etcd(args.build):
        arms["etcd x3"] = Etcd()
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


def take_turns(args, case, arms):
    """All servers at once, and load on one after the other: of what a machine does from minute to
    minute each gets its share. Those that wait use next to nothing."""
    for arm in arms.values():
        arm.server.read_files()
        if case["op"] == "mix":  # it needs a real disk, so --read-directory cannot help
            arm.server.lock_data_files()
        arm.aim(case)
        arm.generate(case.get("warm_s", args.seconds / 2))  # to warm up
    turns = {name: [] for name in arms}
    since = {name: arm.cpu_of_each() for name, arm in arms.items()}
    for _ in range(args.rounds * case.get("times", 1)):
        for name, arm in random.sample(list(arms.items()), len(arms)):
            turns[name].append(arm.measure(args.seconds, since[name] if case["durable"] else None))
            since[name] = arm.cpu_of_each()
    return turns


def summary(turns):
    cpu_s = sum(turn["cpu_s"] for turn in turns)
    medians = {figure: statistics.median(turn[figure] for turn in turns)
               for figure in ("ops_per_s", "p50_us") if figure in turns[0]}
    return {**medians, "cpu_us": cpu_s * 1e6 / sum(turn["ops"] for turn in turns),
            "busiest": max(map(sum, zip(*(turn["cpu_s_each"] for turn in turns)))) / cpu_s,
            "turns": turns}


def count_instructions(args):
    if args.nodes == 3 or not shutil.which("valgrind"):
        return {}
    import instructions  # it needs python3-protobuf, which the other cases do without
    found = instructions.measure(pathlib.Path(args.build), 1, {"get": ("", "get", 16)})["get"]
    return {"quoit": {"label": "quoit", "instructions": found}}


def compare_case(args, case, stage):
    """{arm: its figures}; empty if the case cannot run."""
    if case["name"] == "instructions":
        return count_instructions(args)
    if case.get("blocking") and not os.path.exists(lone_bench(args.build)):
        return {}
    if case["op"] == "mix" and not os.path.exists(resp_bench(args.build)):
        return {}
    arms = {name: arm for name, arm in arms_of(args, case).items()
            if not args.nodes or arm.nodes in (0, args.nodes)}
    if not any(arm.nodes for arm in arms.values()):
        return {}
    arms = stage.set_up(case, arms)
    result = {name: {"label": LABELS.get(name, "{}").format(arms[name].label), **summary(turns)}
              for name, turns in take_turns(args, case, arms).items()}
    for figures in result.values():
        figures["ops_ratio"] = goals.ratio("ops_per_s", figures, next(iter(result.values())))
    return result


def print_case(case, result, file):
    what = f"{case['name']}: clients {case['clients']} depth {case['depth']}"
    first = next(iter(result.values()))
    for name, r in result.items():
        if "instructions" in r:
            figures = f"{r['instructions']:>10,} instructions"
        else:
            figures = (f"{r['ops_per_s']:>10,.0f} ops/s {r['cpu_us']:>8.2f} us CPU"
                       f"   {r['ops_ratio']:5.2f} x ops"
                       f"   {goals.ratio('cpu_us', r, first):5.2f} x CPU")
        if "p50_us" in r:
            figures += f"   median {r['p50_us']:.1f} us"
        if case.get("keys") == 1:
            figures += f"   busiest node {r['busiest']:.0%}"
        print(f"{what:36} {name:9} {figures}", file=file, flush=True)


def run_cases(args):
    """Yields each case with its result."""
    with contextlib.ExitStack() as stack:
        stage = Stage(args.build, *(
            stack.enter_context(tempfile.TemporaryDirectory(prefix="quoit-compare-", dir=parent))
            for parent in (args.directory, args.read_directory)))
        try:
            for case in CASES:
                if (case["name"] not in (args.cases or [case["name"]]) or
                        args.only not in (None, case["op"]) or
                        args.depth not in (None, case["depth"]) or
                        args.clients not in (None, case["clients"])):
                    continue
                if result := compare_case(args, case, stage):
                    yield {"case": case, "result": result}
                elif not args.nodes:
                    print(f"compare: {case['name']} is left out. It needs `scripts/setup check` "
                          "and `ninja all tests`", file=sys.stderr)
        finally:
            servers.stop_all()


def parse_args():
    names = [case["name"] for case in CASES]
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"{', '.join(names)} [all]")
    parser.add_argument("--build", default="build", type=os.path.abspath)
    parser.add_argument("--beside", type=os.path.abspath, action="append", default=[],
                        metavar="BUILD", help="also run the nodes of this build; repeatable")
    parser.add_argument("--rounds", type=int, default=9, help="turns of each store in a case [9]")
    parser.add_argument("--seconds", type=float, default=0.8, help="of a turn [0.8]")
    parser.add_argument("--only", choices=["get", "set", "mix", "add"], help="only these cases")
    parser.add_argument("--depth", type=int, choices=[1, 16], help="only these cases")
    parser.add_argument("--clients", type=int, help="only these cases",
                        choices=sorted({case["clients"] for case in CASES}))
    parser.add_argument("--nodes", type=int, choices=[1, 3], help="only quoit with so many nodes")
    parser.add_argument("--quick", action="store_true", help="one round")
    parser.add_argument("--directory", help="where data lives [the build directory]")
    parser.add_argument("--read-directory", type=os.path.abspath, metavar="DIRECTORY",
                        help="the same for the cases that only read: /dev/shm, if the machine "
                             "drops the pages of files while they are in use")
    parser.add_argument("-o", "--output", choices=["table", "json"], default="table")
    parser.add_argument("--svg", metavar="FILE", type=pathlib.Path, help="draw the comparisons")
    parser.add_argument("--from", dest="saved", metavar="FILE", type=pathlib.Path,
                        help="measure nothing: show the run that -o json wrote")
    args = parser.parse_args()
    if unknown := set(args.cases) - set(names):
        parser.error(f"no case {', '.join(sorted(unknown))}; there are {', '.join(names)}")
    if args.rounds < 1 or args.seconds < 0.1:
        parser.error("at least one round of 0.1 seconds")
    if not args.saved and not servers.RESP_PROGRAMS["redis"]:
        parser.error("Redis is missing: scripts/setup bench installs it")
    args.directory = os.path.abspath(args.directory or args.build)
    args.read_directory = args.read_directory or args.directory
    if args.quick:
        args.rounds = 1
    return args


def main():
    args = parse_args()
    run = []
    for entry in json.loads(args.saved.read_text()) if args.saved else run_cases(args):
        run.append(entry)
        print_case(**entry, file=sys.stdout if args.output == "table" else sys.stderr)
    print("\n" + goals.markdown(run) if args.output == "table" else json.dumps(run, indent=1))
    if args.svg:
        args.svg.write_text(drawing.svg(run), encoding="utf-8")


if __name__ == "__main__":
    main()
