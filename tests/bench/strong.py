#!/usr/bin/python3
"""strong: what a strong bucket costs, beside an lww bucket and beside etcd, and its failover.

Three nodes and three members of etcd run side by side on loopback.

    rates    each kind of load in turn, in rounds of random order
    txn      the same for transactions of two keys
    pause    a node that leads a third of the partitions is killed or stopped: the slowest write
    frozen   a node is stopped: the slowest get
    held     the coordinator of many transfers is killed: the time until all accounts are free

    tests/bench/strong.py [--build build] [--only PART...] [--rounds 7]
"""
import argparse
import json
import random
import signal
import subprocess
import sys
import tempfile
import time
from functools import partial
from pathlib import Path
from typing import Any, Callable

import servers
from samples import record

NODES = 3
# "figure arm" -> bucket, and the options of `quoit bench`. Each has keys of its own.
LOADS = {
    "put_per_s lww": ("lww", "--reads 0"),
    "get_per_s lww": ("lww", "--reads 100"),
    "put_per_s strong": ("strong", "--reads 0"),
    "get_per_s strong": ("strong", "--reads 100"),
    "cas_per_s strong": ("strong", "--reads 0 --write cas"),
    "add_per_s strong": ("strong", "--reads 0 --write add"),
}
TXN_LOADS = {
    "write2_per_s strong": ("strong", "--reads 0 --write transfer"),
    "read2_per_s strong": ("strong", "--reads 100 --write transfer"),
    "contended_per_s strong": ("strong", "--reads 0 --write transfer"),
}
ALL_LOADS = LOADS | TXN_LOADS
# "figure arm" -> what etcd_bench does, the bytes of a value, and the longest pause before a retry,
# in ms. A balance has four digits.
ETCD_LOADS = {"put_per_s etcd": ("put", servers.VALUE, 0),
              "get_per_s etcd": ("get", servers.VALUE, 0)}
ETCD_TXN_LOADS = {"write2_per_s etcd": ("put2", 4, 0), "read2_per_s etcd": ("get2", 4, 0),
                  "contended_per_s etcd": ("transfer", 4, 0),
                  "contended_per_s backoff": ("transfer", 4, 128)}
CONTENDED_KEYS, HELD_ACCOUNTS = 10, 1000
FAULT_S = 4  # of load after a fault


class Nodes:
    def __init__(self, options: argparse.Namespace, directory: str) -> None:
        self.options = options
        self.server, self.endpoints = servers.start_quoit(directory, str(options.build), NODES)
        for kind in "lww", "strong":
            servers.run(self.command("admin", "bucket", "create", kind, "--kind", kind))

    def command(self, *args: object) -> list[str]:
        return [str(self.options.build / "client/quoit"), *map(str, args), "-q", "-e",
                self.endpoints]

    def n_keys(self, name: str) -> int:
        return CONTENDED_KEYS if name.startswith("contended") else self.options.keys

    def bench(self, name: str, seconds: float, clients: int, loads: bool) -> list[str]:
        bucket, how = ALL_LOADS[name]
        return self.command(
            "bench", "-b", bucket, *how.split(), "--prefix", f"{list(ALL_LOADS).index(name)}:",
            "--keys", self.n_keys(name), "--distribution",
            "uniform", "--value-size", servers.VALUE, "--clients", clients, "--depth", 1,
            "--warmup", "0s", "--duration", f"{seconds}s", "-o", "json",
            *([] if loads else ["--no-load"]))

    def load(self, name: str, seconds: float, clients: int, loads: bool = False) -> Any:
        result = json.loads(servers.run(self.bench(name, seconds, clients, loads)))
        if result["errors"] or result["not_found"]:
            sys.exit(f"strong: errors or missing keys in {name}: {result}")
        return result

    def fill(self, name: str) -> None:
        """Writes each key, so that its leader knows it."""
        self.load(name, 0.1, self.options.clients, loads=True)

    def rate(self, name: str) -> float:
        # A compare-and-set needs the versions, which the command learns by writing the keys.
        return float(self.load(name, self.options.seconds, self.options.clients,
                               loads=name.startswith("cas"))["ops_per_s"])

    def recover(self, i: int) -> None:
        """Lets node i go on after SIGSTOP, or starts it again after SIGKILL."""
        victim = self.server.processes[i]
        if victim.poll() is None:
            victim.send_signal(signal.SIGCONT)
        else:
            self.server.start(victim.args)
            self.server.processes[i] = self.server.processes.pop()
        for endpoint in self.endpoints.split(","):
            argv = [*self.command("put", "ready", 1, "-c", "all", "--direct")[:-1], endpoint]
            servers.wait_until("the node", lambda: subprocess.run(argv, capture_output=True
                                                                  ).returncode == 0, 60)


def etcd_loads(options: argparse.Namespace, nodes: Nodes,
               wanted: dict[str, tuple[str, int, int]]) -> dict[str, Callable[[], float]]:
    _, ports = servers.start_etcd(nodes.server.directory)

    def command(what: str, value_bytes: int, n_keys: int) -> list[str]:
        return list(map(str, [options.build / "tests/bench/etcd_bench", ports, what,
                              options.clients, options.seconds, n_keys, value_bytes]))

    def rate(name: str) -> float:
        what, value_bytes, pause_ms = wanted[name]
        argv = [*command(what, value_bytes, nodes.n_keys(name)), str(pause_ms)]
        return float(json.loads(servers.run(argv))["ops_per_s"])
    load = partial(command, "load", max(value_bytes for _, value_bytes, _ in wanted.values()))
    servers.wait_until("etcd", lambda: subprocess.run(load(options.clients),
                                                      capture_output=True).returncode == 0)
    servers.run(load(options.keys))
    return {name: partial(rate, name) for name in wanted}


def run_rates(options: argparse.Namespace, nodes: Nodes, ours: dict[str, Any] = LOADS,
              theirs: dict[str, tuple[str, int, int]] = ETCD_LOADS) -> None:
    loads: dict[str, Callable[[], float]] = {name: partial(nodes.rate, name) for name in ours}
    loads |= etcd_loads(options, nodes, theirs)
    for name in ours:
        nodes.fill(name)
    time.sleep(servers.SETTLE_S)
    for _ in range(options.rounds):
        rates = {name: loads[name]() for name in random.sample(list(loads), len(loads))}
        if backoff := rates.pop("contended_per_s backoff", None):  # etcd's better way counts
            rates["contended_per_s etcd"] = max(backoff, rates["contended_per_s etcd"])
        for name, rate in rates.items():
            record(*name.split(), rate)


def run_txn(options: argparse.Namespace, nodes: Nodes) -> None:
    """A round with an error, or in which the sum has changed, ends the run."""
    run_rates(options, nodes, TXN_LOADS, ETCD_TXN_LOADS)


def pause_after(options: argparse.Namespace, nodes: Nodes, fault: signal.Signals) -> Any:
    """What `quoit bench` reports of a run in which one node gets this signal."""
    i = random.randrange(NODES)
    victim, name = nodes.server.processes[i], "put_per_s strong"
    nodes.fill(name)
    with subprocess.Popen(nodes.bench(name, 1 + FAULT_S, options.clients, loads=False),
                          stdout=subprocess.PIPE) as bench:
        time.sleep(1)
        victim.send_signal(fault)
        result = json.loads(bench.communicate()[0])
    if fault == signal.SIGKILL:
        victim.wait()
    nodes.recover(i)
    return result


def run_pause(options: argparse.Namespace, nodes: Nodes) -> None:
    """A write that has failed is not among the slowest, so it may hide a longer pause."""
    for arm, fault in ("crash", signal.SIGKILL), ("hang", signal.SIGSTOP):
        for _ in range(options.faults):
            result = pause_after(options, nodes, fault)
            record("pause_ms", arm, result["max_us"] / 1e3)
            record("failed_writes", arm, result["errors"])


def frozen_gets_ms(nodes: Nodes, i: int, name: str, clients: int) -> float:
    """The slowest get of a run in whose middle node i stops."""
    with subprocess.Popen(nodes.bench(name, 1, clients, loads=False),
                          stdout=subprocess.PIPE) as bench:
        time.sleep(0.5)
        nodes.server.processes[i].send_signal(signal.SIGSTOP)
        result = json.loads(bench.communicate()[0])
    if result["errors"] or result["not_found"]:
        sys.exit(f"strong: errors or missing keys in {name}: {result}")
    return float(result["max_us"]) / 1e3


def run_frozen(options: argparse.Namespace, nodes: Nodes) -> None:
    for arm in "lww", "strong":
        nodes.fill(name := f"get_per_s {arm}")
        for i in range(options.faults):
            record("frozen_ms", arm, frozen_gets_ms(nodes, i % NODES, name, options.clients))
            nodes.recover(i % NODES)
            time.sleep(1)  # until the other nodes ask it again


def held_after_kill(options: argparse.Namespace, nodes: Nodes, n_accounts: int) -> float:
    """Seconds until each account has been read. One node coordinates all transfers, and their
    client dies with it, since its repeats would free the keys sooner."""
    i = random.randrange(NODES)
    victim = nodes.server.processes[i]
    bench = nodes.command("bench", "-b", "strong", "--write", "transfer", "--reads", 0, "--prefix",
                          "held:", "--keys", n_accounts, "--clients", options.clients,
                          "--warmup", "0s", "-o", "json")
    before = json.loads(servers.run([*bench, "--duration", "100ms"]))["sum_after"]
    with subprocess.Popen([*bench[:-1], nodes.endpoints.split(",")[i], "--direct", "--no-load",
                           "--duration", "1m"]) as client:
        time.sleep(1)
        killed_s = time.monotonic()
        victim.kill()
        client.kill()
    victim.wait()
    keys = [f"held:{n:012}" for n in range(n_accounts)]
    servers.run(nodes.command("get", "-b", "strong", "--timeout", "30s", *keys))
    held_s = time.monotonic() - killed_s
    # Those gets are no snapshot: a transfer that was forwarded to a leader may commit between them.
    lines = servers.run(nodes.command("txn", "-b", "strong"), f"get {' '.join(keys)}")
    after = sum(int(line.split("\t")[1]) for line in lines.splitlines())
    if after != before:
        sys.exit(f"strong: the sum of the accounts was {before}, and is {after}")
    nodes.recover(i)
    return held_s


def run_held(options: argparse.Namespace, nodes: Nodes) -> None:
    for _ in range(options.faults):
        record("held_ms", "quoit", 1e3 * held_after_kill(options, nodes, HELD_ACCOUNTS))


def main() -> None:
    parts: dict[str, Callable[[argparse.Namespace, Nodes], None]] = {
        "rates": run_rates, "txn": run_txn, "pause": run_pause, "frozen": run_frozen,
        "held": run_held}
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--only", nargs="+", choices=parts, default=list(parts))
    parser.add_argument("--rounds", type=int, default=7, help="rates, txn [7]")
    parser.add_argument("--seconds", type=int, default=1, help="of each load in a round [1]")
    parser.add_argument("--faults", type=int, default=5, help="the others: of each kind [5]")
    parser.add_argument("--clients", type=int, default=64, help="[64]")
    parser.add_argument("--keys", type=int, default=10_000, help="of each load [10000]")
    options = parser.parse_args()
    for name in options.only:
        with tempfile.TemporaryDirectory(prefix="quoit-strong-", dir=options.build) as directory:
            try:
                parts[name](options, Nodes(options, directory))
            finally:
                servers.stop_all()


if __name__ == "__main__":
    main()
