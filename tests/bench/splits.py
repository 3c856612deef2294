#!/usr/bin/python3
"""splits: what requests notice of splits and merges, on three nodes.

All keys lie in one partition of a range bucket. Clients get and put them in an open loop, so a
pause is not hidden. Meanwhile one command after the other splits the partition in the middle and
merges it again: each request begins during such a command, and each command ends the slots of all
keys. For comparison the same load runs beside commands with --dry-run, which take as much of this
machine's processors, and beside none.

    tests/bench/splits.py [--build build] [--keys 1000,2000000] [--kinds lww,strong] [--rate 2000]
"""
import argparse
import itertools
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import servers
from ranges import BUCKET, PREFIX, key

P99_GOAL_MS = 20
WARMUP_S = 1


class Nodes:
    def __init__(self, options: argparse.Namespace, directory: str, kind: str, n_keys: int) -> None:
        self.options, self.n_keys = options, n_keys
        _, self.endpoints = servers.start_quoit(directory, str(options.build), 3)
        servers.run(self.command("admin", "bucket", "create", BUCKET, "--by", "range",
                                 "--split-size", "100G", "--kind", kind))
        servers.run(self.bench("--duration", "0.1s", "--warmup", "0s", "--reads", 100, "--timeout",
                               "60s"))

    def command(self, *args: object) -> list[str]:
        return [str(self.options.build / "client/quoit"), *map(str, args), "-q", "-e",
                self.endpoints]

    def bench(self, *args: object) -> list[str]:
        return self.command("bench", "-b", BUCKET, "--prefix", PREFIX, "--keys", self.n_keys,
                            "--value-size", servers.VALUE, "--clients", 16, "--depth", 16, "-o",
                            "json", *args)

    def measure(self, commands: list[list[str]]) -> tuple[Any, int]:
        """The load's result, and the number of commands that ran beside it, in turns."""
        n_commands = 0
        with subprocess.Popen(self.bench("--no-load", "--rate", self.options.rate, "--warmup",
                                         f"{WARMUP_S}s", "--duration", f"{self.options.seconds}s"),
                              stdout=subprocess.PIPE) as load:
            time.sleep(WARMUP_S)
            while commands and load.poll() is None:
                for words in commands:
                    servers.run(self.command("admin", "partitions", *words))
                n_commands += len(commands)
            result = json.loads(load.communicate()[0])
        if result["not_found"]:
            sys.exit(f"splits: keys are missing: {result}")
        return result, n_commands


def run(options: argparse.Namespace, kind: str, n_keys: int) -> None:
    split, merge = ["split", BUCKET, "--at", key(n_keys // 2)], ["merge", BUCKET, "--all"]
    with tempfile.TemporaryDirectory(prefix="quoit-splits-", dir=options.build) as directory:
        try:
            nodes = Nodes(options, directory, kind, n_keys)
            time.sleep(options.settle)
            print(f"{kind}, {n_keys:,} keys, {options.rate:,} requests/s:")
            for name, commands in (("alone", []), ("dry runs", [[*split, "--dry-run"]]),
                                   ("splits and merges", [[*split, "--yes"], [*merge, "--yes"]])):
                result, n = nodes.measure(commands)
                why = "".join(f" {code}" for code in result["error_codes"])
                print(f"    {f'{n} {name}' if n else name:<24} p50 {result['p50_us'] / 1000:.1f} "
                      f"ms, p99 {result['p99_us'] / 1000:.1f} ms, longest "
                      f"{result['max_us'] / 1000:.1f} ms; {result['errors']} of "
                      f"{result['ops'] + result['errors']:,} failed{why}; load average "
                      f"{os.getloadavg()[0]:.1f}", flush=True)
        finally:
            servers.stop_all()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--keys", type=lambda text: [int(n) for n in text.split(",")],
                        default="1000,2000000", help="sizes of the partition [1000,2000000]")
    parser.add_argument("--kinds", choices=["lww", "strong", "lww,strong"], default="lww,strong")
    parser.add_argument("--rate", type=int, default=2000, help="requests per second [2000]")
    parser.add_argument("--seconds", type=int, default=10, help="of one measurement [10]")
    parser.add_argument("--settle", type=float, default=servers.SETTLE_S,
                        help=f"seconds between loading and measuring [{servers.SETTLE_S}]")
    options = parser.parse_args()
    for kind, n_keys in itertools.product(options.kinds.split(","), options.keys):
        run(options, kind, n_keys)
    print(f"goal: p99 at most {P99_GOAL_MS} ms; only writes that meet on one strong key may fail")


if __name__ == "__main__":
    main()
