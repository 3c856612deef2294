#!/usr/bin/python3
"""feed: what a feed costs, and how fast watch, backup, restore and a switch are, on three nodes.

What is compared takes turns in random order. A ratio is the median of the rounds' ratios.

    plain         puts while no bucket has a feed, beside the build that --beside names
    puts          puts to a bucket with a feed, and with one reader too, beside those without
    delay         median time from a put's acknowledgement to its event, beside that of a get
    backup        a full backup beside `export --jsonl`; its peak memory
    restore       a restore beside `import`; its peak memory
    incremental   a backup after 1 % of the records have changed, beside the full one
    switch        the longest put of one client during `admin bucket copy --switch`

    tests/bench/feed.py [--build build] [--beside OTHER_BUILD] [--only delay] [--records 10000000]
"""
import argparse
import contextlib
import json
import os
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

import servers

BUCKET = "data"
PUTTING_CLIENTS = 64
CHANGED_EVERY = 100  # of the records, before an incremental backup
# The first run's token must have passed the load, as it has two minutes later by default.
SOON_SETTLED = ["--purge-age", "2s"]
BYTES_PER_RECORD = 1024  # of a node's map: two buckets, and what is not yet freed of a third
MEMORY_GOAL_MIB = 256
WAIT_GOAL_S = 3
QUIET_S = 0.3  # a reader that has printed nothing for this long has caught up

Arms = dict[str, Callable[[], float]]
Turns = dict[str, list[float]]


class Took(NamedTuple):
    seconds: float
    peak_mib: float


class Nodes:
    """Three nodes with the bucket BUCKET."""

    def __init__(self, args: argparse.Namespace, directory: Path, build: Path | None = None,
                 feed: bool = False, options: list[str] | None = None) -> None:
        self.args, self.directory = args, Path(tempfile.mkdtemp(dir=directory))
        map_gib = max(4, args.records * BYTES_PER_RECORD >> 30)
        _, self.endpoints = servers.start_quoit(
            str(self.directory), str(build or args.build), 3,
            options=["--map-size", f"{map_gib}GiB", *(options or [])])
        self.quoit = [str(args.build / "client/quoit"), "-e", self.endpoints, "-t", "60s", "-q"]
        self.run("admin", "bucket", "create", BUCKET)
        if feed:
            self.run("admin", "bucket", "set", BUCKET, "--feed", "1d")

    def run(self, *words: str | Path, into: Path | str = os.devnull) -> Took:
        began = time.monotonic()
        with open(into, "wb") as output, subprocess.Popen([*self.quoit, *words],
                                                          stdout=output) as process:
            _, status, usage = os.wait4(process.pid, 0)
        if status != 0:
            sys.exit(f"feed: `quoit {' '.join(map(str, words))}` has failed")
        return Took(time.monotonic() - began, usage.ru_maxrss / 1024)

    def load(self, every: int = 1) -> None:
        """Values are random hexadecimal digits, which pack to a half."""
        with subprocess.Popen([*self.quoit, "import", "-b", BUCKET, "-"], stdin=subprocess.PIPE,
                              stdout=subprocess.DEVNULL, text=True) as process:
            assert process.stdin
            process.stdin.writelines(f"key:{i:012}\t{random.randbytes(servers.VALUE // 2).hex()}\n"
                                     for i in range(0, self.args.records, every))
        if process.returncode != 0:
            sys.exit("feed: the records could not be loaded")
        time.sleep(servers.SETTLE_S)

    def puts_per_s(self) -> float:
        told = json.loads(servers.run([
            *self.quoit, "bench", "-b", BUCKET, "-o", "json", "--no-load", "--reads", "0", "--keys",
            str(servers.KEYS), "--value-size", str(servers.VALUE), "--clients",
            str(PUTTING_CLIENTS), "--warmup", "200ms", "--duration", "1s"]))
        if told["errors"]:
            sys.exit(f"feed: puts have failed: {told}")
        return float(told["ops_per_s"])

    def feed_bench(self, what: str, *more: str) -> list[str]:
        program = self.args.build / "tests/bench/feed_bench"
        return [str(program), what, self.endpoints, BUCKET, *more]

    def fresh(self, name: str) -> Path:
        shutil.rmtree(self.directory / name, ignore_errors=True)
        return self.directory / name


@contextlib.contextmanager
def beside(argv: list[str], stdout: int) -> Iterator["subprocess.Popen[bytes]"]:
    with subprocess.Popen(argv, stdout=stdout) as process:
        try:
            yield process
        finally:
            process.kill()


def in_turns(arms: Arms, n_rounds: int) -> Turns:
    turns: Turns = {name: [] for name in arms}
    for _ in range(n_rounds):
        for name in random.sample(list(arms), len(arms)):
            turns[name].append(arms[name]())
    return turns


def verdict(is_met: bool) -> str:
    return "met" if is_met else "NOT MET"


def compare(turns: Turns, ours: str, theirs: str, unit: str, least: float = 0,
            most: float = 0) -> None:
    ratios = [a / b for a, b in zip(turns[ours], turns[theirs])]
    ratio = statistics.median(ratios)
    print(f"{ours}: {statistics.median(turns[ours]):,.0f} {unit}; {theirs}: "
          f"{statistics.median(turns[theirs]):,.0f}; {ratio:.2f} x ({min(ratios):.2f} to "
          f"{max(ratios):.2f}); goal: at {'most' if most else 'least'} {most or least:g} x, "
          f"{verdict(ratio <= most if most else ratio >= least)}", flush=True)


def tell_memory(what: str, runs: list[Took], n_records: int) -> None:
    peak = max(run.peak_mib for run in runs)
    print(f"{what} of {n_records:,} records: {peak:.0f} MiB at most; goal: under {MEMORY_GOAL_MIB} "
          f"with ten million, {verdict(peak < MEMORY_GOAL_MIB)}", flush=True)


def plain(args: argparse.Namespace, directory: Path) -> None:
    """The nodes start anew for each round: two starts of one program differ by up to a tenth."""
    if not args.beside:
        print("plain: left out, since --beside names no other build")
        return
    turns: Turns = {"puts without any feed": [], "the other build": []}
    for _ in range(args.rounds):
        arms = {name: Nodes(args, directory, build).puts_per_s
                for name, build in zip(turns, (args.build, args.beside))}
        for name, rates in in_turns(arms, args.rounds + 1).items():
            turns[name] += rates[1:]  # the first has made the keys
        servers.stop_all()
    compare(turns, "puts without any feed", "the other build", "/s", least=0.98)


def puts(args: argparse.Namespace, directory: Path) -> None:
    """Each arm has nodes of its own, since a feed's rounds touch all buckets."""
    without, fed, read = (Nodes(args, directory, feed=feed) for feed in (False, True, True))
    with open(directory / "events", "wb") as events, \
            beside([*read.quoit, "watch", "-b", BUCKET], events.fileno()) as reader:
        def with_reader() -> float:
            """Ends when the reader has caught up, so that it takes no time from the next arm."""
            size = before = os.fstat(events.fileno()).st_size
            rate, is_quiet = read.puts_per_s(), False
            while not is_quiet:
                time.sleep(QUIET_S)
                is_quiet = size == (size := os.fstat(events.fileno()).st_size)
            if reader.poll() is not None or size == before:
                sys.exit("feed: the reader gives no events")
            return rate

        arms: Arms = {"without": without.puts_per_s, "puts with a feed": fed.puts_per_s,
                      "puts with one reader": with_reader}
        in_turns(arms, 1)  # makes the keys
        turns = in_turns(arms, 3 * args.rounds)
    compare(turns, "puts with a feed", "without", "/s", least=0.8)
    compare(turns, "puts with one reader", "without", "/s", least=0.5)


def delay(args: argparse.Namespace, directory: Path) -> None:
    nodes = Nodes(args, directory, feed=True)
    told = [json.loads(servers.run(nodes.feed_bench("delay", "2"))) for _ in range(args.rounds)]
    compare({"acknowledgement to event": [t["event_us"] for t in told],
             "a get": [t["get_us"] for t in told]}, "acknowledgement to event", "a get", "us",
            most=3)


def backup(args: argparse.Namespace, directory: Path) -> None:
    nodes, runs = Nodes(args, directory, feed=True, options=SOON_SETTLED), []
    nodes.load()

    def full() -> float:
        runs.append(nodes.run("backup", nodes.fresh("backup"), "-b", BUCKET))
        return float(args.records / runs[-1].seconds)

    def export() -> float:
        took = nodes.run("export", "--jsonl", "-b", BUCKET, into=directory / "export.jsonl")
        return float(args.records / took.seconds)

    turns = in_turns({"full backup": full, "export --jsonl": export}, args.rounds)
    compare(turns, "full backup", "export --jsonl", "records/s", least=0.9)
    tell_memory("backup", runs, args.records)


def restore(args: argparse.Namespace, directory: Path) -> None:
    nodes, runs = Nodes(args, directory), []
    nodes.load()
    nodes.run("backup", directory / "backup", "-b", BUCKET)
    nodes.run("export", "--jsonl", "-b", BUCKET, into=directory / "export.jsonl")

    def into_new_bucket(*words: str | Path) -> Took:
        nodes.run("admin", "bucket", "drop", BUCKET, "--yes")
        nodes.run("admin", "bucket", "create", BUCKET)
        time.sleep(args.records / 500_000)  # while the nodes remove the dropped records
        return nodes.run(*words, "-b", BUCKET)

    def restored() -> float:
        runs.append(into_new_bucket("restore", directory / "backup"))
        return float(args.records / runs[-1].seconds)

    def imported() -> float:
        return float(args.records / into_new_bucket("import", directory / "export.jsonl").seconds)

    turns = in_turns({"restore": restored, "import": imported}, args.rounds)
    compare(turns, "restore", "import", "records/s", least=0.9)
    tell_memory("restore", runs, args.records)


def incremental(args: argparse.Namespace, directory: Path) -> None:
    nodes = Nodes(args, directory, feed=True, options=SOON_SETTLED)
    nodes.load()
    turns: Turns = {"backup after 1 %": [], "the full one": []}
    for _ in range(args.rounds):
        words = "backup", nodes.fresh("backup"), "-b", BUCKET
        turns["the full one"].append(nodes.run(*words).seconds * 1000)
        nodes.load(CHANGED_EVERY)
        turns["backup after 1 %"].append(nodes.run(*words).seconds * 1000)
    compare(turns, "backup after 1 %", "the full one", "ms", most=0.2)


def switch(args: argparse.Namespace, directory: Path) -> None:
    nodes, waits_s = Nodes(args, directory, feed=True), []
    nodes.load()
    for _ in range(args.rounds):
        nodes.run("admin", "bucket", "create", "other", "--by", "range")
        with beside(nodes.feed_bench("wait"), subprocess.PIPE) as writer:
            assert writer.stdout
            writer.stdout.readline()
            nodes.run("admin", "bucket", "copy", BUCKET, "other", "--switch", "--yes")
            writer.terminate()
            if writer.wait() != 0:
                sys.exit("feed: a put has failed during the switch")
            waits_s.append(json.load(writer.stdout)["longest_s"])
        nodes.run("admin", "bucket", "drop", "other", "--yes")
        nodes.run("admin", "bucket", "set", BUCKET, "--feed", "1d")
    print(f"longest put during a switch of {args.records:,} records: "
          f"{', '.join(f'{wait:.2f}' for wait in waits_s)} s; goal: at most {WAIT_GOAL_S}, "
          f"{verdict(max(waits_s) <= WAIT_GOAL_S)}", flush=True)


CASES = {case.__name__: case for case in (plain, puts, delay, backup, restore, incremental, switch)}


def main() -> None:
    def path(text: str) -> Path:
        return Path(text).resolve()

    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=path, default="build")
    parser.add_argument("--beside", type=path, help="the build directory of an older version")
    parser.add_argument("--only", choices=list(CASES))
    parser.add_argument("--records", type=int, default=1_000_000, help="[1000000]")
    parser.add_argument("--rounds", type=int, default=3, help="[3]")
    parser.add_argument("--directory", help="where data lives [the build directory]")
    args = parser.parse_args()
    if args.records < 1 or args.rounds < 1:
        parser.error("--records and --rounds are positive numbers")
    for name in [args.only] if args.only else CASES:
        with tempfile.TemporaryDirectory(prefix="quoit-feed-",
                                         dir=args.directory or args.build) as directory:
            try:
                CASES[name](args, Path(directory).resolve())
            finally:
                servers.stop_all()


if __name__ == "__main__":
    main()
