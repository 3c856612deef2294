#!/usr/bin/python3
"""feed: what a change feed costs, and how fast backups and restores are, on three nodes.

    puts      puts to a bucket with a feed, in turns with puts to a cluster without one
    backup    a full backup, one after 1 % of the records have changed, and a restore of both
    lag       how far `backup --follow` is behind at most, at --rate writes a second
    points    the time until its first restore point, with --buckets buckets and steady transfers

    tests/bench/feed.py [--build build] [--only backup] [--records 10000000]
"""
import argparse
import contextlib
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import servers
from samples import in_turns, record

BUCKET = "data"
PUTTING_CLIENTS = 64
CHANGED_EVERY = 100  # of the records, before an incremental backup
# The first run's token must have passed the load, as it has two minutes later by default.
SOON_SETTLED = ["--purge-age", "2s"]
BYTES_PER_RECORD = 1024  # of a node's map: two buckets, and what is not yet freed of a third
LAG_S = 6
TRANSFERS_PER_S = 1000


class Took(NamedTuple):
    seconds: float
    peak_mib: float  # never less than that of this script, from which the command is forked


class Nodes:
    """Three nodes with the bucket BUCKET."""

    def __init__(self, args: argparse.Namespace, directory: Path, feed: bool,
                 options: list[str] | None = None) -> None:
        self.args, self.directory = args, Path(tempfile.mkdtemp(dir=directory))
        map_gib = max(4, args.records * BYTES_PER_RECORD >> 30)
        _, self.endpoints = servers.start_quoit(
            str(self.directory), str(args.build), 3,
            options=["--map-size", f"{map_gib}GiB", *(options or [])])
        self.quoit = [str(args.build / "client/quoit"), "-e", self.endpoints, "-t", "60s", "-q"]
        self.run("admin", "bucket", "create", BUCKET)
        if feed:
            self.run("admin", "bucket", "set", BUCKET, "--feed", "1d")

    def run(self, *words: str | Path) -> Took:
        began = time.monotonic()
        with subprocess.Popen([*self.quoit, *words], stdout=subprocess.DEVNULL) as process:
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


def puts(args: argparse.Namespace, directory: Path) -> None:
    """Each arm has nodes of its own, since a feed's rounds touch all buckets."""
    arms = {"plain": Nodes(args, directory, False).puts_per_s,
            "feed": Nodes(args, directory, True).puts_per_s}
    for arm in arms.values():
        arm()  # makes the keys
    in_turns("put_per_s", arms, 3 * args.rounds)


def backup(args: argparse.Namespace, directory: Path) -> None:
    def measure(arm: str, *words: str | Path) -> None:
        took = nodes.run(*words, "-b", BUCKET)
        record("took_s", arm, took.seconds)
        record("memory_mib", arm, took.peak_mib)

    nodes = Nodes(args, directory, True, SOON_SETTLED)
    nodes.load()
    for _ in range(args.rounds):
        measure("full", "backup", folder := nodes.fresh("backup"))
        nodes.load(CHANGED_EVERY)
        measure("incremental", "backup", folder)
    for _ in range(args.rounds):
        measure("restore", "restore", folder, "--as", "restored")
        nodes.run("admin", "bucket", "drop", "restored", "--yes")
        time.sleep(args.records / 500_000)  # while the nodes remove the dropped records


def lag(args: argparse.Namespace, directory: Path) -> None:
    """The lag peaks just before a restore point is stored, so that is when it is measured."""
    nodes = Nodes(args, directory, True)
    writes = [*nodes.quoit, "bench", "-b", BUCKET, "--reads", "0", "--no-load", "--distribution",
              "uniform", "--keys", str(args.records), "--rate", str(args.rate), "--warmup", "0",
              "--duration", "1h"]
    with beside([*nodes.quoit, "backup", str(nodes.fresh("backup")), "--follow", "-o", "jsonl"],
                subprocess.PIPE) as follower:
        assert follower.stdout
        points = map(json.loads, follower.stdout)
        last = next(points)
        with beside(writes, subprocess.DEVNULL) as writer:
            for _ in range(args.rounds):
                until, peak_s = time.monotonic() + LAG_S, 0.0
                while time.monotonic() < until:
                    point = next(points)
                    peak_s, last = max(peak_s, time.time() - last["caught_up_ms"] / 1000), point
                record("lag_s", "follow", peak_s)
            if writer.poll() is not None:
                sys.exit("feed: the writes have ended")


def points(args: argparse.Namespace, directory: Path) -> None:
    """The transfers leave commit records, which make each round slower than the one before."""
    nodes = Nodes(args, directory, True)
    for i in range(args.buckets - 2):
        nodes.run("admin", "bucket", "create", f"b{i}", "--kind", "strong", "--feed", "1d")
        nodes.run("put", "-b", f"b{i}", "key", "value")
    with beside([*nodes.quoit, "bench", "-b", "b0", "--write", "transfer", "--reads", "0", "--keys",
                 "10000", "--rate", str(TRANSFERS_PER_S), "--duration", "1h"],
                subprocess.DEVNULL) as transfers:
        for i in range(args.rounds):
            began = time.monotonic()
            with beside([*nodes.quoit, "backup", str(nodes.directory / f"backup{i}"), "--follow",
                         "-o", "jsonl"], subprocess.PIPE) as follower:
                assert follower.stdout
                next(point for point in map(json.loads, follower.stdout) if point["whole_ms"])
                record("first_point_s", "follow", time.monotonic() - began)
        if transfers.poll() is not None:
            sys.exit("feed: the transfers have ended")


CASES = {case.__name__: case for case in (puts, backup, lag, points)}


def main() -> None:
    def path(text: str) -> Path:
        return Path(text).resolve()

    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=path, default="build")
    parser.add_argument("--rate", type=int, default=5000, help="[5000]")
    parser.add_argument("--buckets", type=int, default=250, help="[250]")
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
