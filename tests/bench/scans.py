#!/usr/bin/python3
"""scans: what a scanned record costs the nodes, on one node and on three.

A single node and a cluster of three run side by side, with the same records of 100 bytes. They are
scanned in turns by the command. Printed is the median of the rounds, for all nodes together.

    key      the records of one key, forward and in reverse: records per second of the nodes' CPU
    bucket   all records of a bucket: CPU per record beside the single node's, bytes per record that
             the nodes write to sockets, and the most that a node's own memory grows meanwhile

    tests/bench/scans.py [--build build] [--only key|bucket] [--keys 10000000]
"""
import argparse
import contextlib
import json
import re
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Iterator, NamedTuple

import servers

VALUE_BYTES = 100
SAMPLE_S = 0.01  # between two looks at the nodes' memory


class Cost(NamedTuple):
    cpu_ns: float  # per record
    sent_bytes: float  # per record
    growth_mib: float
    wall_s: float


class Nodes:
    def __init__(self, build: Path, directory: str, n_nodes: int) -> None:
        self.build, self.n_nodes = build, n_nodes
        self.server, self.endpoints = servers.start_quoit(directory, str(build), n_nodes)

    def command(self, *args: object) -> list[str]:
        return [str(self.build / "client/quoit"), *map(str, args), "-q", "-e", self.endpoints]

    def figures(self, file: str, name: str) -> list[int]:
        """A number from /proc, for each node."""
        texts = (Path(f"/proc/{pid}/{file}").read_text() for pid in self.server.pids())
        return [int(re.findall(rf"^{name}:\s+(\d+)", text, re.M)[0]) for text in texts]

    def cpu_ns(self) -> int:
        return sum(int(task.read_text().split()[0]) for pid in self.server.pids()
                   for task in Path(f"/proc/{pid}/task").glob("*/schedstat"))

    def cost(self, args: list[str], n_records: int) -> Cost:
        least_kib = self.figures("status", "RssAnon")
        growth_kib, sent = 0, sum(self.figures("io", "wchar"))
        began, cpu_ns = time.monotonic(), self.cpu_ns()
        with subprocess.Popen(self.command(*args), stdout=subprocess.PIPE) as scan, \
                subprocess.Popen(["wc", "-l"], stdin=scan.stdout, stdout=subprocess.PIPE) as lines:
            while scan.poll() is None:
                now_kib = self.figures("status", "RssAnon")
                least_kib = [min(pair) for pair in zip(least_kib, now_kib)]
                growth_kib = max(growth_kib, *(a - b for a, b in zip(now_kib, least_kib)))
                time.sleep(SAMPLE_S)
            n_lines = int(lines.communicate()[0])
        if scan.returncode or n_lines != n_records:
            sys.exit(f"scans: {args} gave {n_lines:,} of {n_records:,}, exit {scan.returncode}")
        return Cost((self.cpu_ns() - cpu_ns) / n_records,
                    (sum(self.figures("io", "wchar")) - sent) / n_records, growth_kib / 1024,
                    time.monotonic() - began)


@contextlib.contextmanager
def one_and_three(build: Path) -> Iterator[tuple[Nodes, Nodes]]:
    with tempfile.TemporaryDirectory(prefix="quoit-scans-", dir=build) as one, \
            tempfile.TemporaryDirectory(prefix="quoit-scans-", dir=build) as three:
        try:
            yield Nodes(build, one, 1), Nodes(build, three, 3)
        finally:
            servers.stop_all()


def in_turns(cases: list[tuple[Nodes, str]], n_records: int, n_rounds: int) -> list[Cost]:
    """Medians; of the memory the most, since only the first round has to allocate it."""
    time.sleep(servers.SETTLE_S)
    rounds = [[nodes.cost(line.split(), n_records) for nodes, line in cases]
              for _ in range(n_rounds)]
    return [Cost(*map(statistics.median, zip(*costs)))._replace(
        growth_mib=max(cost.growth_mib for cost in costs)) for costs in zip(*rounds)]


def run_key(options: argparse.Namespace) -> None:
    lines = "".join(json.dumps({"key": "room", "sort_key": f"{n:012}", "value": "v" * VALUE_BYTES})
                    + "\n" for n in range(options.sort_keys))
    with one_and_three(options.build) as (one, three):
        for nodes in one, three:
            subprocess.run(nodes.command("import", "--jsonl", "-", "-c", "all", "--timeout", "60s"),
                           input=lines, text=True, check=True, stdout=subprocess.DEVNULL)
        cases = [(one, "scan room"), (one, "scan room --reverse"), (three, "scan room -c one"),
                 (three, "scan room"), (three, "scan room --reverse")]
        for (nodes, line), cost in zip(cases, in_turns(cases, options.sort_keys, options.rounds)):
            print(f"nodes {nodes.n_nodes}, {line:24} {1e3 / cost.cpu_ns:5.2f} M records/s of CPU, "
                  f"{options.sort_keys / cost.wall_s / 1e6:5.2f} M/s of time", flush=True)


def run_bucket(options: argparse.Namespace) -> None:
    with one_and_three(options.build) as (one, three):
        for nodes in one, three:
            subprocess.run(nodes.command("bench", "--keys", options.keys, "--value-size",
                                         VALUE_BYTES, "--duration", "0.1s", "--warmup", "0s",
                                         "--reads", 100, "--clients", 32, "--depth", 16, "-c",
                                         "all", "--timeout", "60s"),
                           check=True, stdout=subprocess.DEVNULL)
        cases = [(one, "ls bench: --values"), (three, "ls bench: --values -c one"),
                 (three, "ls bench: --values"), (three, "ls bench:")]
        costs = in_turns(cases, options.keys, options.rounds)
        for (nodes, line), cost in zip(cases, costs):
            print(f"nodes {nodes.n_nodes}, {line:26} {cost.cpu_ns:5.0f} ns of CPU per record "
                  f"({cost.cpu_ns / costs[0].cpu_ns:.2f} x), {cost.sent_bytes:4.0f} bytes sent, "
                  f"memory +{cost.growth_mib:.1f} MiB, {cost.wall_s:.1f} s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--only", choices=["key", "bucket"])
    parser.add_argument("--sort-keys", type=int, default=1_000_000, help="key [1000000]")
    parser.add_argument("--keys", type=int, default=10_000_000, help="bucket [10000000]")
    parser.add_argument("--rounds", type=int, default=5, help="[5]")
    options = parser.parse_args()
    if options.only != "bucket":
        run_key(options)
    if options.only != "key":
        run_bucket(options)


if __name__ == "__main__":
    main()
