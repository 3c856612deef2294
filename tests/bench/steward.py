#!/usr/bin/python3
"""steward: what six nodes make of a range bucket that begins as one partition, by themselves.

    grow    keys are imported in random order. When the cluster has come to rest, each node's bytes
            of the bucket are compared with the mean
    hot     gets and puts go to one interval: the time until it is split, and until its halves have
            different primaries and different sets of nodes

The nodes have their default settings. Printed is each figure beside its goal, and what the steward
has done.

    tests/bench/steward.py [--build build] [--only grow|hot] [--keys 10000000] [--split-size 32M]
"""
import argparse
import collections
import contextlib
import json
import random
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Iterator

import servers

NODES, BUCKET = 6, "measured"
SHARE_GOAL, HOT_GOAL_S = (0.75, 1.25), 180
REST_S = 35  # three rounds of the steward
PATIENCE_S = 1800
CHUNK_KEYS = 10_000


class Nodes:
    def __init__(self, options: argparse.Namespace, directory: str, *policy: str) -> None:
        self.quoit = str(options.build / "client/quoit")
        _, self.endpoints = servers.start_quoit(directory, str(options.build), NODES)
        self.began_ms = time.time() * 1000
        servers.run(self.command("admin", "bucket", "create", BUCKET, "--by", "range", *policy))

    def command(self, *args: object) -> list[str]:
        return [self.quoit, *map(str, args), "-q", "-e", self.endpoints]

    def admin(self, *args: object) -> Any:
        return json.loads(servers.run(self.command("admin", *args, "-o", "json")))

    def partitions(self) -> Any:
        return self.admin("partitions", BUCKET)["partitions"]

    def deeds(self) -> Any:
        return self.admin("history")["steward"]

    def print_deeds(self) -> None:
        for deed in self.deeds():
            print(f"  {(deed['at_ms'] - self.began_ms) / 1000:5.0f} s  {deed['did']} "
                  f"{deed['what']}: {deed['why']}")


@contextlib.contextmanager
def started(options: argparse.Namespace, *policy: str) -> Iterator[Nodes]:
    with tempfile.TemporaryDirectory(prefix="quoit-steward-", dir=options.build) as directory:
        try:
            nodes = Nodes(options, directory, *policy)
            yield nodes
            nodes.print_deeds()
        finally:
            servers.stop_all()


def import_keys(nodes: Nodes, n_keys: int) -> None:
    dice, value = random.Random(1), "v" * servers.VALUE
    with subprocess.Popen(nodes.command("import", "-", "-b", BUCKET, "--timeout", "60s"),
                          stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as importer:
        assert importer.stdin
        for first in range(0, n_keys, CHUNK_KEYS):
            importer.stdin.write("".join(f"{dice.getrandbits(64):016x}\t{value}\n"
                                         for _ in range(min(CHUNK_KEYS, n_keys - first))))
    if importer.returncode:
        sys.exit(f"steward: the import has ended with {importer.returncode}")


def wait_for_rest(nodes: Nodes) -> float:
    """Until the ring has not changed for REST_S, and nothing moves. Returns when it last did."""
    epoch, began = 0, time.monotonic()
    changed = began
    while time.monotonic() < changed + REST_S:
        told = nodes.admin("partitions", BUCKET)
        if told["epoch"] != epoch or any(p["targets"] for p in told["partitions"]):
            epoch, changed = told["epoch"], time.monotonic()
        if changed > began + PATIENCE_S:
            nodes.print_deeds()
            sys.exit(f"steward: the cluster has not come to rest in {PATIENCE_S} s")
        time.sleep(3)
    return changed


def run_grow(options: argparse.Namespace) -> None:
    with started(options, "--split-size", options.split_size) as nodes:
        began = time.monotonic()
        import_keys(nodes, options.keys)
        imported = time.monotonic()
        rested = wait_for_rest(nodes)
        partitions = nodes.partitions()
        held: collections.Counter[str] = collections.Counter()
        for partition in partitions:
            held.update(dict.fromkeys(partition["nodes"], partition["bytes"]))
        shares = [held[f"n{i}"] * NODES / held.total() for i in range(NODES)]
        sizes = [partition["bytes"] / 2**20 for partition in partitions]
        print(f"grow: {options.keys:,} keys in {imported - began:.0f} s; at rest "
              f"{rested - imported:.0f} s later, with {sum(p['records'] for p in partitions):,} "
              f"records in {len(sizes)} partitions of {min(sizes):.1f} to {max(sizes):.1f} MiB "
              f"(median {statistics.median(sizes):.1f}). The nodes hold "
              f"{', '.join(f'{share:.2f}' for share in shares)} x the mean (goal {SHARE_GOAL[0]} "
              f"to {SHARE_GOAL[1]})", flush=True)


def are_apart(partitions: Any) -> bool:
    """True if the two busiest have different primaries, and different sets of nodes."""
    a, b = (p["nodes"] for p in sorted(partitions, key=lambda p: p["requests_per_s"] or 0)[-2:])
    return bool(a[0] != b[0] and set(a) != set(b))


def run_hot(options: argparse.Namespace) -> None:
    with started(options) as nodes:
        bench = nodes.command("bench", "-b", BUCKET, "--keys", servers.KEYS // 10, "--reads", 90,
                              "--rate", options.rate, "--clients", 4, "--depth", 64, "--warmup",
                              "0s", "--duration", f"{2 * HOT_GOAL_S}s")
        began, split_s = time.monotonic(), 0.0
        with subprocess.Popen(bench, stdout=subprocess.DEVNULL) as load:
            try:
                while len(partitions := nodes.partitions()) == 1 or not are_apart(partitions):
                    if len(partitions) > 1:
                        split_s = split_s or time.monotonic() - began
                    if load.poll() is not None:
                        nodes.print_deeds()
                        sys.exit(f"steward: the load has ended, and left {partitions}")
                    time.sleep(1)
                apart_s = time.monotonic() - began
            finally:
                load.terminate()
        holders = "; ".join(" ".join(p["nodes"]) for p in partitions)
        print(f"hot: {options.rate:,} requests a second: split after {split_s or apart_s:.0f} s, "
              f"on different nodes after {apart_s:.0f} s (goal {HOT_GOAL_S} s at most): {holders}",
              flush=True)


def main() -> None:
    parts = {"grow": run_grow, "hot": run_hot}
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--only", choices=parts)
    parser.add_argument("--keys", type=int, default=10_000_000, help="grow [10000000]")
    parser.add_argument("--split-size", default="32M", help="grow [32M]")
    parser.add_argument("--rate", type=int, default=9000, help="hot: requests a second [9000]")
    options = parser.parse_args()
    for name in [options.only] if options.only else parts:
        parts[name](options)


if __name__ == "__main__":
    main()
