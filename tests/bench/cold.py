#!/usr/bin/python3
"""cold: what data that is not in memory costs, with documents of 1,000 bytes.

Before each measurement the node is restarted, and its data file is evicted from the page cache.
Then a small bucket is read, whose gets are the cached ones.

    query    the rate of a cold query, beside the same query on cached data
    gets     the median and p99 of cached gets beside gets of cold keys, against those without
    move     the same while half of the cold data moves to a second node

    tests/bench/cold.py [--build build] [--only move] [--records 400000] [--sorted-runs always]
"""
import argparse
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "e2e/common"))
import page_cache  # noqa: E402
from feed import compare  # noqa: E402
from harness import wait_until  # noqa: E402
from moves import Nodes  # noqa: E402

VALUE_BYTES = 1000
CACHED = ("-b", "cached", "--keys", "1000", "--reads", "100")
GETS_PER_S = 1000
SECONDS = 2
ROUNDS = 3


class ColdNode(Nodes):
    cold_gets_per_s = 0
    sorted_runs = "auto"

    def start(self, i: int, how: list[str]) -> None:
        super().start(i, [*how, "--sorted-runs", self.sorted_runs])

    def load(self, n_records: int) -> None:
        self.n_records = n_records
        self.quoit("admin", "bucket", "create", "cached", nodes=[0])
        once = ("--warmup", "0s", "--duration", "200ms", "--depth", 16)
        self.quoit("bench", *CACHED, *once, nodes=[0])
        self.quoit("bench", "--keys", n_records, "--value-size", VALUE_BYTES, *once, nodes=[0])

    def restart_cold(self) -> None:
        self.processes[0].terminate()
        self.processes.pop().wait()
        page_cache.evict(self.directory / "n1")
        self.__enter__()
        self.quoit("bench", *CACHED, "--no-load", "--warmup", "0s", "--duration", "500ms",
                   "--depth", 16, nodes=[0])

    def begin(self, *words: object) -> "subprocess.Popen[str]":
        self.loads.append(subprocess.Popen(
            [str(self.build / "client/quoit"), "-q", "-e", f"127.0.0.1:{self.clients[0]}", "-t",
             "60s", "-o", "json", *map(str, words)], stdout=subprocess.PIPE, text=True))
        return self.loads[-1]

    def begin_cached_gets(self, seconds: int) -> "subprocess.Popen[str]":
        return self.begin("bench", *CACHED, "--no-load", "--rate", GETS_PER_S, "--warmup", "100ms",
                          "--depth", 16, "--duration", f"{seconds}s")

    def counts(self) -> tuple[int, int]:
        pid = self.processes[0].pid
        return page_cache.waits_of_workers(pid), page_cache.pages_read(pid)

    def tell_waits(self, before: tuple[int, int]) -> None:
        waits, pages = (b - a for a, b in zip(before, self.counts()))
        print(f"  workers waited {waits:,} times for {pages:,} pages", flush=True)


def result(command: "subprocess.Popen[str]") -> dict[str, float]:
    told = command.communicate()[0]
    if not told:
        sys.exit(f"cold: `{' '.join(map(str, command.args))}` has failed")
    return json.loads(told)


def tell_gets(beside: str, during: list[dict[str, float]], alone: list[dict[str, float]]) -> None:
    for figure, field in ("median", "p50_us"), ("p99", "p99_us"):
        name = f"{figure} of cached gets {beside}"
        compare({name: [told[field] for told in during],
                 "without": [told[field] for told in alone]}, name, "without", "us", most=2)


def query(node: ColdNode) -> None:
    def mb_per_s() -> float:
        began = time.monotonic()
        result(node.begin("query", "SELECT count(*) FROM default WHERE age > 80"))
        return node.n_records * VALUE_BYTES / 1e6 / (time.monotonic() - began)

    before, cold = node.counts(), mb_per_s()
    print(f"a cold query: {cold:,.0f} MB/s; cached: {mb_per_s():,.0f}")
    node.tell_waits(before)


def gets(node: ColdNode) -> None:
    """In rounds, because one stall of the machine decides the p99 of a measurement."""
    alone: list[dict[str, float]] = []
    during: list[dict[str, float]] = []
    for i in range(ROUNDS):
        if i > 0:
            node.restart_cold()
        alone.append(result(node.begin_cached_gets(SECONDS)))
        before = node.counts()
        cold = node.begin("bench", "--no-load", "--keys", node.n_records, "--value-size",
                          VALUE_BYTES, "--reads", 100, "--rate", node.cold_gets_per_s,
                          "--depth", 16, "--warmup", "100ms", "--duration", f"{SECONDS}s")
        during.append(result(node.begin_cached_gets(SECONDS)))
        told = result(cold)
        print(f"  {told['ops_per_s']:,.0f} cold gets/s, with a median of {told['p50_us']:,.0f} us; "
              f"p99 of cached gets: {during[-1]['p99_us']:,.0f} us")
        node.tell_waits(before)
    tell_gets("beside cold gets", during, alone)


def move(node: ColdNode) -> None:
    node.join()
    alone, before = result(node.begin_cached_gets(SECONDS)), node.counts()
    began, adding = time.monotonic(), node.begin("admin", "add", "n4", "--yes")
    wait_until("the move has begun", lambda: node.counts()[1] > before[1] + 1000)
    cached = node.begin_cached_gets(600)
    result(adding)
    cached.send_signal(2)
    tell_gets("during a move", [result(cached)], [alone])
    print(f"  {node.n_records * VALUE_BYTES / 2e6 / (time.monotonic() - began):,.0f} MB/s moved")
    node.tell_waits(before)


CASES = {"query": query, "gets": gets, "move": move}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--only", choices=list(CASES))
    parser.add_argument("--records", type=int, default=400_000, help="[400000]")
    parser.add_argument("--rate", type=int, default=10_000, help="cold gets per second [10000]")
    parser.add_argument("--directory", help="where data lives, on a disk [the build directory]")
    parser.add_argument("--sorted-runs", default="auto", help="as for quoitd [auto]")
    args = parser.parse_args()
    ColdNode.sorted_runs = args.sorted_runs
    with tempfile.TemporaryDirectory(prefix="quoit-cold-", dir=args.directory or args.build) as d, \
            ColdNode(args.build, d, replicas=1, n=1) as node:
        node.cold_gets_per_s = args.rate
        node.load(args.records)
        for name in [args.only] if args.only else CASES:
            node.restart_cold()
            CASES[name](node)


if __name__ == "__main__":
    main()
