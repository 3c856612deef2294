#!/usr/bin/python3
"""ranges: a range bucket beside a hashed one, in one run.

Each bucket has a cluster of its own, so that work which a put leaves for later counts for the right
one. They are asked in turns. Printed is the median of the rounds, beside the goal.

    rates   gets and puts of many clients: operations per second, and CPU of all nodes for each
    scan    one blocking client: the time for 100 consecutive keys, beside that for one get
    drop    from the start of `admin partitions drop` until no node finds a record of the partition

    tests/bench/ranges.py [--build build] [--only rates|scan|drop] [--keys 10000000]
"""
import argparse
import contextlib
import json
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Iterator

import servers

BUCKET, PREFIX = "measured", "key:"  # the prefix is that of lone_bench
RUN_KEYS = 100
RATE_GOAL, CPU_GOAL, RUN_GOAL, DROP_GOAL_S = 0.9, 1.15, 3, 1


def key(number: int) -> str:
    """As `quoit bench` writes it."""
    return f"{PREFIX}{number:012}"


class Nodes:
    """A cluster with one bucket, which holds the keys 0 to n_keys - 1. With bounds it is a range
    bucket."""

    def __init__(self, options: argparse.Namespace, directory: str, n_keys: int,
                 bounds: list[int]) -> None:
        self.options, self.n_keys = options, n_keys
        self.server, self.endpoints = servers.start_quoit(directory, str(options.build),
                                                          options.nodes)
        layout = ["--by", "range", "--at", ",".join(map(key, bounds))] if bounds else []
        servers.run(self.command("admin", "bucket", "create", BUCKET, *layout))
        self.bench("--duration", "0.1s", "--reads", 100, "-c", "all", "--timeout", "60s")

    def command(self, *args: object, to: str = "") -> list[str]:
        return [str(self.options.build / "client/quoit"), *map(str, args), "-q", "-e",
                to or self.endpoints]

    def bench(self, *args: object) -> Any:
        result = json.loads(servers.run(self.command(
            "bench", "-b", BUCKET, "--prefix", PREFIX, "--keys", self.n_keys, "--value-size",
            servers.VALUE, "--clients", servers.CLIENTS, "--depth", self.options.depth, "--warmup",
            "0s", "-o", "json", *args)))
        if result["errors"] or result["not_found"]:
            sys.exit(f"ranges: errors or missing keys: {result}")
        return result

    def rate_and_cpu_us(self, percent_reads: int) -> tuple[float, float]:
        before_s = servers.cpu_seconds(self.server.pids())
        result = self.bench("--no-load", "--reads", percent_reads, "--duration",
                            f"{self.options.seconds}s")
        cpu_s = servers.cpu_seconds(self.server.pids()) - before_s
        return result["ops_per_s"], cpu_s / result["ops"] * 1e6

    def lone_us(self, *n_consecutive: int) -> float:
        return float(json.loads(servers.run(list(map(str, [
            self.options.build / "tests/bench/lone_bench", "quoit", self.endpoints,
            self.options.seconds, self.n_keys, servers.VALUE, BUCKET, *n_consecutive]))))["p50_us"])

    def finds(self, number: int, endpoint: str) -> bool:
        done = subprocess.run(self.command("get", "-b", BUCKET, key(number), "--direct",
                                           to=endpoint), capture_output=True, text=True)
        if done.returncode not in (0, 3):
            sys.exit(f"ranges: a get has failed: {done.stderr}")
        return done.returncode == 0


@contextlib.contextmanager
def started(options: argparse.Namespace, n_keys: int, *bounds: list[int]) -> Iterator[list[Nodes]]:
    """A cluster for each list of bounds."""
    with contextlib.ExitStack() as stack:
        directories = [stack.enter_context(tempfile.TemporaryDirectory(
            prefix="quoit-ranges-", dir=options.build)) for _ in bounds]
        stack.callback(servers.stop_all)
        clusters = [Nodes(options, d, n_keys, b) for d, b in zip(directories, bounds)]
        time.sleep(options.settle)
        yield clusters


def even_bounds(options: argparse.Namespace, n_keys: int) -> list[int]:
    return [n_keys * i // options.partitions for i in range(1, options.partitions)]


def ratio(ours: tuple[float, ...], theirs: tuple[float, ...]) -> float:
    return statistics.median(a / b for a, b in zip(ours, theirs))


def run_rates(options: argparse.Namespace) -> None:
    n_keys = min(options.keys, servers.KEYS)
    with started(options, n_keys, [], even_bounds(options, n_keys)) as clusters:
        for name, percent_reads in ("get", 100), ("put", 0):
            rounds: dict[Nodes, list[tuple[float, float]]] = {nodes: [] for nodes in clusters}
            for turn in range(options.rounds):
                for nodes in clusters[::-1 if turn % 2 else 1]:
                    rounds[nodes].append(nodes.rate_and_cpu_us(percent_reads))
            (hashed_rates, hashed_us), (rates, cpu_us) = (zip(*r) for r in rounds.values())
            print(f"{name}: hashed {statistics.median(hashed_rates):,.0f}/s, range "
                  f"{statistics.median(rates):,.0f}/s: {ratio(rates, hashed_rates):.2f} x (goal "
                  f"{RATE_GOAL} at least); CPU {statistics.median(hashed_us):.2f} and "
                  f"{statistics.median(cpu_us):.2f} us: {ratio(cpu_us, hashed_us):.2f} x (goal "
                  f"{CPU_GOAL} at most)", flush=True)


def run_scan(options: argparse.Namespace) -> None:
    with started(options, options.keys, [], even_bounds(options, options.keys)) as (hashed, ranged):
        for nodes in hashed, ranged:
            nodes.server.read_files()
        hashed_us, get_us, run_us = zip(*(
            (hashed.lone_us(), ranged.lone_us(), ranged.lone_us(RUN_KEYS))
            for _ in range(options.rounds)))
        print(f"{RUN_KEYS} consecutive keys of {options.keys:,}: {statistics.median(run_us):.0f} "
              f"us; a get {statistics.median(get_us):.0f} us: {ratio(run_us, get_us):.2f} x (goal "
              f"{RUN_GOAL} at most); a get in the hashed bucket "
              f"{statistics.median(hashed_us):.0f} us", flush=True)


def run_drop(options: argparse.Namespace) -> None:
    """The partition of the first keys goes. One key lies behind it, and must stay."""
    with started(options, options.dropped + 1, [options.dropped]) as (nodes,):
        began = time.monotonic()
        servers.run(nodes.command("admin", "partitions", "drop", BUCKET, "--end",
                                  key(options.dropped), "--yes"))
        command_s = time.monotonic() - began
        for endpoint in nodes.endpoints.split(","):
            servers.wait_until("the drop", lambda: not nodes.finds(0, endpoint))
        everywhere_s = time.monotonic() - began
        if (left := int(servers.run(nodes.command("count", "-b", BUCKET)))) != 1:
            sys.exit(f"ranges: {left:,} records are left after the drop, not 1")
        print(f"drop of {options.dropped:,} records: the command ends after {command_s:.3f} s, no "
              f"node finds one after {everywhere_s:.3f} s (goal {DROP_GOAL_S} s at most)")


def main() -> None:
    parts = {"rates": run_rates, "scan": run_scan, "drop": run_drop}
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--only", choices=parts)
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=3, help="[3]")
    parser.add_argument("--partitions", type=int, choices=range(2, 257), metavar="N", default=12,
                        help="rates, scan: of the range bucket [12]")
    parser.add_argument("--keys", type=int, default=10_000_000,
                        help=f"scan [10000000]; rates take at most {servers.KEYS}")
    parser.add_argument("--dropped", type=int, default=1_000_000, help="drop: records [1000000]")
    parser.add_argument("--depth", type=int, default=16, help="requests of each client [16]")
    parser.add_argument("--rounds", type=int, default=9, help="[9]")
    parser.add_argument("--seconds", type=float, default=1, help="of one turn [1]")
    parser.add_argument("--settle", type=float, default=servers.SETTLE_S,
                        help=f"seconds between loading and measuring [{servers.SETTLE_S}]")
    options = parser.parse_args()
    for name in [options.only] if options.only else parts:
        parts[name](options)


if __name__ == "__main__":
    main()
