#!/usr/bin/python3
"""balance: what one `quoit admin balance --by load` does for a node with three times the mean.

Five nodes have one replica of each key, and their default settings otherwise. Clients read keys of
the shared ring, of which three fifths lie on n0. Printed is what the slots of each node serve
before and after the plan, as the nodes have counted it, and what the plan had expected.

    tests/bench/balance.py [--build build] [--keys 1000] [--seconds 15]
"""
import argparse
import collections
import itertools
import json
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Any

import servers

NODES, GOAL = 5, 1.25
BATCH = 500  # keys of one command


def choose_keys(quoit: list[str], n: int) -> list[str]:
    """Six keys of n0 for each key of every other node, in turns."""
    names = (f"key{i}" for i in itertools.count())
    by_node: dict[str, list[str]] = collections.defaultdict(list)
    keys = []
    for node in (f"n{max(i % 10 - 5, 0)}" for i in range(n)):
        while not by_node[node]:
            name = next(names)
            place = json.loads(servers.run([*quoit, "where", name, "-o", "json"]))
            by_node[place["owners"][0]["node"]].append(name)
        keys.append(by_node[node].pop())
    return keys


def read(quoit: list[str], keys: list[str], ending: threading.Event, failures: list[str]) -> None:
    while not ending.is_set():
        for first in range(0, len(keys), BATCH):
            done = subprocess.run([*quoit, "get", *keys[first:first + BATCH]], capture_output=True,
                                  text=True)
            if done.returncode:
                failures.append(done.stderr)


def show(what: str, balance: Any, when: str) -> None:
    nodes = sorted(balance["nodes"], key=lambda node: node["node"])
    print(f"{what:9} {balance['permille_' + when] / 1000:.2f} x the mean on the busiest node; "
          "requests a second: " + ", ".join(f"{node['requests_' + when]:,}" for node in nodes),
          flush=True)


def measure(quoit: list[str], seconds: float) -> float:
    balance = [*quoit, "admin", "balance", "--by", "load", "-o", "json"]
    time.sleep(seconds)
    began = time.monotonic()
    plan = json.loads(servers.run([*balance, "--yes"]))
    took_s = time.monotonic() - began
    show("before", plan["balance"], "before")
    show("expected", plan["balance"], "after")
    time.sleep(seconds)
    after = json.loads(servers.run([*balance, "--dry-run"]))["balance"]
    show("after", after, "before")
    print(f"{len(plan['steps'])} slots moved in {took_s:.1f} s")
    return float(after["permille_before"] / 1000)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--keys", type=int, default=1000, help="keys that are read [1000]")
    parser.add_argument("--seconds", type=float, default=15, help="of load before, and after [15]")
    options = parser.parse_args()
    ending = threading.Event()
    failures: list[str] = []
    with tempfile.TemporaryDirectory(prefix="quoit-balance-", dir=options.build) as directory:
        try:
            _, endpoints = servers.start_quoit(directory, str(options.build), NODES,
                                               options=("--replicas", "1"))
            quoit = [str(options.build / "client/quoit"), "-q", "-e", endpoints]
            keys = choose_keys(quoit, options.keys)
            subprocess.run([*quoit, "put", "-"], text=True, check=True,
                           input="".join(f"{key}\t{'v' * servers.VALUE}\n" for key in keys))
            reader = threading.Thread(target=read, args=(quoit, keys, ending, failures))
            reader.start()
            try:
                most = measure(quoit, options.seconds)
            finally:
                ending.set()
                reader.join()
        finally:
            servers.stop_all()
    if failures:
        sys.exit(f"balance: {len(failures)} commands have failed, the first with {failures[0]}")
    print(f"goal: at most {GOAL} x after one plan: {'met' if most <= GOAL else 'NOT met'}")


if __name__ == "__main__":
    main()
