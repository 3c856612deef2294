#!/usr/bin/python3
"""tls: the CPU time of three nodes per get and per put, with TLS and without.

The two clusters are loaded in turns, by 50 clients at depth 1 and 16. With TLS every hop is
encrypted, and the clients are the user root, by certificate.

    tests/bench/tls.py [--build build] [--rounds 5]
"""
import argparse
import json
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor, wait
from functools import partial
from pathlib import Path
from typing import Any

from samples import in_turns
from servers import cpu_seconds

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e/common"))
import rig  # noqa: E402

WARMUP_MS_PER_NODE = 400  # four times what its 50 handshakes take
SAMPLE_S = 0.02


class Cluster(rig.Cluster):
    def __init__(self, options: argparse.Namespace, has_tls: bool) -> None:
        programs = options.build / "server/quoitd", options.build / "client/quoit"
        super().__init__(3, programs=programs, tls=has_tls, partitions=None,
                         more=["--workers", "1"])
        self.root = Path(tempfile.mkdtemp(dir=options.scratch))  # on the disk that is measured
        self.has_tls = has_tls
        self.keys = ["--keys", options.keys, "--value-size", 100]
        self.name = "tls" if has_tls else "plain"

    def arguments(self, nodes: Any, *args: object) -> list[str]:
        ends = ",".join(f"{self.host}:{self.clients[i]}" for i in self.nodes(nodes))
        tls = ["--tls", self.folder_of("root")] if self.has_tls else []
        return list(map(str, [self.command, "-q", "-e", ends, *tls, *args]))

    def quoit(self, i: int, *args: object) -> Any:
        return subprocess.run(self.arguments([i], *args), capture_output=True, text=True)

    def json(self, *args: object, nodes: Any = None) -> Any:
        done = subprocess.run(self.arguments(nodes, "-o", "json", *args), capture_output=True,
                              text=True)
        if done.returncode != 0:
            sys.exit(f"tls: {args[0]} failed ({self.name}): {done.stderr}{done.stdout}")
        return json.loads(done.stdout)

    def fill(self, *keys: object) -> None:
        self.json("bench", *keys, "--duration", "0.1s", "--warmup", "0s", "--reads", 100,
                  "--clients", 16, "--depth", 16)

    def cpu_us(self, reads: int, depth: int, seconds: float) -> float:
        """Of the last `seconds` of a run: connecting is no part of a request."""
        pids, samples = [p.pid for p in self.processes], []
        with ThreadPoolExecutor(1) as pool:
            run = pool.submit(self.json, "bench", *self.keys, "--no-load", "--reads", reads,
                              "--clients", 50, "--depth", depth, "--warmup",
                              f"{WARMUP_MS_PER_NODE * len(pids)}ms",
                              "--duration", f"{seconds}s")
            while wait([run], SAMPLE_S).not_done:
                samples.append((time.monotonic(), cpu_seconds(pids)))
        ended, last = samples[-1]
        begun, first = min(samples, key=lambda sample: abs(ended - seconds - sample[0]))
        return float((last - first) / (ended - begun) / run.result()["ops_per_s"] * 1e6)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default="build", type=Path)
    parser.add_argument("--rounds", default=5, type=int)
    parser.add_argument("--seconds", default=0.8, type=float, help="of one load in a round")
    parser.add_argument("--keys", default=100000, type=int)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="quoit-tls-", dir=options.build) as scratch:
        options.scratch = Path(scratch).resolve()
        with Cluster(options, False) as plain, Cluster(options, True) as tls:
            for c in plain, tls:
                c.fill(*c.keys)
            for figure, reads, depth in ("get", 100, 1), ("get_deep", 100, 16), ("put", 0, 1):
                in_turns(f"{figure}_cpu_us",
                         {c.name: partial(c.cpu_us, reads, depth, options.seconds)
                          for c in (plain, tls)}, options.rounds)


if __name__ == "__main__":
    main()
