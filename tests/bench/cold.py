#!/usr/bin/python3
"""cold: what data that is not in memory costs, with documents of 1,000 bytes.

Before each measurement the node is restarted, and its data file is evicted from the page cache.
Then a small bucket is read, whose gets are the cached ones.

    query    the rate of a cold query, beside the same query on cached data
    gets     the p99 of cached gets, alone and beside gets of cold keys at each of --rates

    tests/bench/cold.py [--build build] [--only gets] [--records 400000] [--sorted-runs always]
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
from moves import Nodes  # noqa: E402
from samples import record  # noqa: E402

VALUE_BYTES = 1000
CACHED = ("-b", "cached", "--keys", "1000", "--reads", "100")
GETS_PER_S = 1000
SECONDS = 2


class ColdNode(Nodes):
    sorted_runs = "auto"

    def start(self, i: int, how: list[str]) -> None:
        super().start(i, [*how, "--sorted-runs", self.sorted_runs])

    def load(self, n_records: int) -> None:
        self.n_records = n_records
        self.quoit("admin", "bucket", "create", "cached", nodes=[0])
        once = ("--warmup", "0s", "--duration", "200ms", "--depth", 16, "--timeout", "60s")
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

    def begin_cached_gets(self) -> "subprocess.Popen[str]":
        return self.begin("bench", *CACHED, "--no-load", "--rate", GETS_PER_S, "--warmup", "100ms",
                          "--depth", 16, "--duration", f"{SECONDS}s")


def result(command: "subprocess.Popen[str]") -> dict[str, float]:
    told = command.communicate()[0]
    if not told:
        sys.exit(f"cold: `{' '.join(map(str, command.args))}` has failed")
    return json.loads(told)


def query(node: ColdNode, _: argparse.Namespace) -> None:
    def mb_per_s() -> float:
        began = time.monotonic()
        result(node.begin("query", "SELECT count(*) FROM default WHERE age > 80"))
        return node.n_records * VALUE_BYTES / 1e6 / (time.monotonic() - began)

    node.restart_cold()
    record("query_mb_per_s", "cold", mb_per_s())
    record("query_mb_per_s", "cached", mb_per_s())


def gets(node: ColdNode, args: argparse.Namespace) -> None:
    for i, rate in enumerate(args.rates):
        node.restart_cold()
        if i == 0:
            record("cached_p99_ms", "alone", result(node.begin_cached_gets())["p99_us"] / 1000)
        cold = node.begin("bench", "--no-load", "--keys", node.n_records, "--value-size",
                          VALUE_BYTES, "--reads", 100, "--rate", rate, "--depth", 16,
                          "--warmup", "100ms", "--duration", f"{SECONDS}s")
        record("cached_p99_ms", f"at{rate}", result(node.begin_cached_gets())["p99_us"] / 1000)
        record("cold_p50_ms", f"at{rate}", result(cold)["p50_us"] / 1000)


CASES = {"query": query, "gets": gets}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--only", choices=list(CASES))
    parser.add_argument("--records", type=int, default=400_000, help="[400000]")
    parser.add_argument("--rates", type=int, nargs="+", default=[10_000, 30_000],
                        help="cold gets per second [10000 30000]")
    parser.add_argument("--rounds", type=int, default=5, help="[5]")
    parser.add_argument("--directory", help="where data lives, on a disk [the build directory]")
    parser.add_argument("--sorted-runs", default="auto", help="as for quoitd [auto]")
    args = parser.parse_args()
    ColdNode.sorted_runs = args.sorted_runs
    with tempfile.TemporaryDirectory(prefix="quoit-cold-", dir=args.directory or args.build) as d, \
            ColdNode(args.build, d, replicas=1, n=1) as node:
        node.load(args.records)
        for name in ([args.only] if args.only else list(CASES)) * args.rounds:
            CASES[name](node, args)


if __name__ == "__main__":
    main()
