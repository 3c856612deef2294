#!/usr/bin/python3
"""strong: what a strong bucket costs, beside an lww bucket and beside etcd.

Three nodes and three members of etcd, if that is installed, run side by side on loopback.

    rates    each kind of load in turn, in rounds of random order. Printed is the median of the
             rounds, and the median of the ratios within a round, beside the goal
    syncs    one client, one write at a time: syncs and messages between nodes, per write
    pause    a node that leads a third of the partitions is killed or stopped: the slowest write
    frozen   a node is stopped: the slowest get of a running handle, and of a new `quoit get`
    txn      transactions of two keys, as in rates; for ten hot accounts, whether a client starves
    held     the coordinator of many transfers is killed: the time until all accounts are free
    patch    patches of one document of 1 KB, beside adds to one key

    tests/bench/strong.py [--build build] [--only PART] [--rounds 15]
"""
import argparse
import json
import random
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from functools import partial
from pathlib import Path
from typing import Any, Callable, Iterable

import servers

NODES = 3
# Name -> bucket, and the options of `quoit bench`. Each has keys of its own.
LOADS = {
    "lww put": ("lww", "--reads 0"),
    "lww get": ("lww", "--reads 100"),
    "strong put": ("strong", "--reads 0"),
    "strong cas": ("strong", "--reads 0 --write cas"),
    "strong add": ("strong", "--reads 0 --write add"),
    "strong get": ("strong", "--reads 100"),
    "strong add, one key": ("strong", "--reads 0 --write add"),
}
TXN_LOADS = {
    "two written keys": ("strong", "--reads 0 --write transfer"),
    "two read keys": ("strong", "--reads 100 --write transfer"),
    "ten hot accounts": ("strong", "--reads 0 --write transfer"),
}
ALL_LOADS = LOADS | TXN_LOADS
# Name -> what etcd_bench does, the bytes of a value, and the longest pause before a retry, in ms.
# A balance has four digits.
ETCD_LOADS = {"etcd put": ("put", servers.VALUE, 0), "etcd get": ("get", servers.VALUE, 0)}
ETCD_HOT_LOADS = {"etcd, ten hot accounts": ("transfer", 4, 0),
                  "etcd, ten hot accounts, backoff": ("transfer", 4, 128)}
ETCD_TXN_LOADS = {"etcd, two written keys": ("put2", 4, 0),
                  "etcd, two read keys": ("get2", 4, 0)} | ETCD_HOT_LOADS
FEW_KEYS = {"strong add, one key": 1, "ten hot accounts": 10} | dict.fromkeys(ETCD_HOT_LOADS, 10)
GOALS = [("strong put", "lww put", 0.85), ("strong cas", "lww put", 0.85),
         ("strong add", "lww put", 0.85), ("strong get", "lww get", 0.9),
         ("strong add, one key", "strong add", 1.0),
         ("strong put", "etcd put", 3.0), ("strong get", "etcd get", 4.0),
         ("two written keys", "etcd, two written keys", 4.0),
         ("two read keys", "etcd, two read keys", 3.0),
         *(("ten hot accounts", name, 2.0) for name in ETCD_HOT_LOADS)]
PATCH_GOAL = 0.5
HELD_GOAL_S = 2
HELD_ACCOUNTS = 1000, 10  # most transfers hold their keys; most wait for them
PAUSE_GOAL_S = 1.5
FROZEN_GOAL_MS = 100
FAULT_S = 4  # of load after a fault


class Nodes:
    def __init__(self, options: argparse.Namespace, directory: str) -> None:
        self.options = options
        self.results: dict[str, list[Any]] = {name: [] for name in ALL_LOADS}  # of `rate`
        self.server, self.endpoints = servers.start_quoit(directory, str(options.build), NODES,
                                                          with_http=True)
        for kind in "lww", "strong":
            servers.run(self.command("admin", "bucket", "create", kind, "--kind", kind))

    def command(self, *args: object) -> list[str]:
        return [str(self.options.build / "client/quoit"), *map(str, args), "-q", "-e",
                self.endpoints]

    def bench(self, name: str, seconds: float, clients: int, loads: bool) -> list[str]:
        bucket, how = ALL_LOADS[name]
        return self.command(
            "bench", "-b", bucket, *how.split(), "--prefix", f"{list(ALL_LOADS).index(name)}:",
            "--keys", FEW_KEYS.get(name, self.options.keys), "--distribution",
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
        self.results[name].append(self.load(name, self.options.seconds, self.options.clients,
                                            loads=name == "strong cas"))
        return float(self.results[name][-1]["ops_per_s"])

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

    def metric(self, name: str) -> float:
        """The sum of all nodes."""
        total = 0.0
        for port in self.server.http_ports:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(f"http://127.0.0.1:{port}/metrics", timeout=10) as page:
                found = re.findall(rf"^{name}(?:{{.*}})? (\S+)$", page.read().decode(), re.M)
            if not found:
                sys.exit(f"strong: there is no metric {name}")
            total += sum(map(float, found))
        return total


def etcd_loads(options: argparse.Namespace, nodes: Nodes,
               wanted: dict[str, tuple[str, int, int]]) -> dict[str, Callable[[], float]]:
    if not servers.find_etcd(options.build):
        print("without etcd: run scripts/setup bench, and build anew")
        return {}
    _, ports = servers.start_etcd(nodes.server.directory, options.build)

    def command(what: str, value_bytes: int, n_keys: int) -> list[str]:
        return list(map(str, [options.build / "tests/bench/etcd_bench", ports, what,
                              options.clients, options.seconds, n_keys, value_bytes]))

    def rate(name: str) -> float:
        what, value_bytes, pause_ms = wanted[name]
        argv = [*command(what, value_bytes, FEW_KEYS.get(name, options.keys)), str(pause_ms)]
        nodes.results.setdefault(name, []).append(json.loads(servers.run(argv)))
        return float(nodes.results[name][-1]["ops_per_s"])
    load = partial(command, "load", max(value_bytes for _, value_bytes, _ in wanted.values()))
    servers.wait_until("etcd", lambda: subprocess.run(load(options.clients),
                                                      capture_output=True).returncode == 0)
    servers.run(load(options.keys))
    return {name: partial(rate, name) for name in wanted}


def run_rates(options: argparse.Namespace, nodes: Nodes, ours: Iterable[str] = LOADS,
              theirs: dict[str, tuple[str, int, int]] = ETCD_LOADS) -> None:
    loads: dict[str, Callable[[], float]] = {name: partial(nodes.rate, name) for name in ours}
    loads |= etcd_loads(options, nodes, theirs)
    for name in ours:
        nodes.fill(name)
    time.sleep(servers.SETTLE_S)
    rounds = [{name: loads[name]() for name in random.sample(list(loads), len(loads))}
              for _ in range(options.rounds)]
    for name in loads:
        print(f"{name:42} {statistics.median(r[name] for r in rounds):10,.0f} ops/s")
    for name, beside, goal in GOALS:
        if beside in loads:
            ratios = [r[name] / r[beside] for r in rounds]
            ratio = statistics.median(ratios)
            print(f"{name + ' / ' + beside:42} {ratio:5.2f} x ({min(ratios):.2f} to "
                  f"{max(ratios):.2f}), goal {goal:g}: {'met' if ratio >= goal else 'NOT met'}")


def least_even(results: list[Any]) -> str:
    worst = min(results, key=lambda r: r["client_ops_min"] / r["client_ops_max"])
    return (f"in the least even round each client finished {worst['client_ops_min']:,} to "
            f"{worst['client_ops_max']:,}")


def run_txn(options: argparse.Namespace, nodes: Nodes) -> None:
    """A round with an error, or in which the sum has changed, ends the run."""
    run_rates(options, nodes, TXN_LOADS, ETCD_TXN_LOADS)
    for name in TXN_LOADS:
        results = nodes.results[name]
        print(f"{name:24} longest wait {max(r['wait_max_us'] for r in results) / 1e3:,.0f} ms, "
              f"{sum(r['refused'] for r in results):,} refused; {least_even(results)}")
    for name in ETCD_HOT_LOADS:
        if name in nodes.results:
            print(f"{name}: {least_even(nodes.results[name])}")


def run_syncs(options: argparse.Namespace, nodes: Nodes) -> None:
    """One round trip and one sync: a strong write needs what an lww write needs."""
    for name in "lww put", "strong put", "strong add":
        nodes.fill(name)
        time.sleep(servers.SETTLE_S)  # comparisons of replicas send messages too
        metrics = "quoit_store_syncs_total", "quoit_peer_messages_total"
        before = [nodes.metric(metric) for metric in metrics]
        result = nodes.load(name, 3 * options.seconds, 1)
        syncs, messages = ((nodes.metric(metric) - n) / result["ops"]
                           for metric, n in zip(metrics, before))
        print(f"{name + ', one client':24} {syncs / NODES:5.2f} syncs per write and node (goal 1), "
              f"{messages:.2f} messages per write, median {result['p50_us']:.0f} us")


def pause_after(options: argparse.Namespace, nodes: Nodes, fault: signal.Signals) -> Any:
    """What `quoit bench` reports of a run in which one node gets this signal."""
    i = random.randrange(NODES)
    victim = nodes.server.processes[i]
    nodes.fill("strong put")
    with subprocess.Popen(nodes.bench("strong put", 1 + FAULT_S, options.clients, loads=False),
                          stdout=subprocess.PIPE) as bench:
        time.sleep(1)
        victim.send_signal(fault)
        result = json.loads(bench.communicate()[0])
    if fault == signal.SIGKILL:
        victim.wait()
    nodes.recover(i)
    return result


def run_pause(options: argparse.Namespace, nodes: Nodes) -> None:
    for fault in signal.SIGKILL, signal.SIGSTOP:
        results = [pause_after(options, nodes, fault) for _ in range(options.faults)]
        pauses_s = [result["max_us"] / 1e6 for result in results]
        n_failed = sum(result["errors"] for result in results)
        codes = ", ".join(sorted({code for result in results for code in result["error_codes"]}))
        # A write that has failed is not among the slowest, so it may hide a longer pause.
        met = max(pauses_s) <= PAUSE_GOAL_S and n_failed == 0
        print(f"{fault.name + ' of a leader':24} {statistics.median(pauses_s):5.2f} s, at most "
              f"{max(pauses_s):.2f} s, {n_failed} writes failed{codes and f' ({codes})'}; "
              f"goal {PAUSE_GOAL_S} s: {'met' if met else 'NOT met'}")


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


def frozen_command_ms(nodes: Nodes, i: int, name: str) -> float:
    """From the start of the process, just after node i has stopped, to its end."""
    bucket = LOADS[name][0]
    servers.run(nodes.command("put", "-b", bucket, "-c", "all", "frozen", 1))
    nodes.server.processes[i].send_signal(signal.SIGSTOP)
    begun_s = time.monotonic()
    servers.run(nodes.command("get", "-b", bucket, "frozen"))
    return (time.monotonic() - begun_s) * 1e3


def run_frozen(options: argparse.Namespace, nodes: Nodes) -> None:
    for name in "lww get", "strong get":
        nodes.fill(name)
        ways: dict[str, Callable[..., float]] = {
            "one client": partial(frozen_gets_ms, clients=1),
            f"{options.clients} clients": partial(frozen_gets_ms, clients=options.clients),
            "new command": frozen_command_ms}
        for way, measure in ways.items():
            times_ms = []
            for i in range(NODES):
                times_ms.append(measure(nodes, i, name))
                nodes.recover(i)
                time.sleep(1)  # until the other nodes ask it again
            print(f"{name + ', ' + way:24} {', '.join(f'{ms:.0f}' for ms in times_ms)} ms; goal "
                  f"{FROZEN_GOAL_MS} ms: {'met' if max(times_ms) <= FROZEN_GOAL_MS else 'NOT met'}")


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
    lines = servers.run(nodes.command("get", "-b", "strong", "--timeout", "30s", "-o", "jsonl",
                                      *(f"held:{n:012}" for n in range(n_accounts))))
    held_s = time.monotonic() - killed_s
    after = sum(int(json.loads(line)["value"]) for line in lines.splitlines())
    if after != before:
        sys.exit(f"strong: the sum of the accounts was {before}, and is {after}")
    nodes.recover(i)
    return held_s


def run_held(options: argparse.Namespace, nodes: Nodes) -> None:
    for n_accounts in HELD_ACCOUNTS:
        times_s = [held_after_kill(options, nodes, n_accounts) for _ in range(options.faults)]
        print(f"{n_accounts:,} accounts are free {statistics.median(times_s):.2f} s after SIGKILL "
              f"of their coordinator, at most {max(times_s):.2f} s; goal {HELD_GOAL_S} s: "
              f"{'met' if max(times_s) <= HELD_GOAL_S else 'NOT met'}")


def run_patch(options: argparse.Namespace, nodes: Nodes) -> None:
    rates: dict[str, list[float]] = {"add": [], "increment": [], "all": []}
    for _ in range(options.rounds):
        for load in random.sample(list(rates), len(rates)):
            rates[load].append(float(servers.run([
                str(options.build / "tests/bench/patch_bench"), nodes.endpoints, "strong", load,
                str(options.clients), str(options.seconds)])))
    print(f"adds to one key: {statistics.median(rates['add']):,.0f}/s")
    for load, name in ("increment", "an increment"), ("all", "merge, increment and condition"):
        ratio = statistics.median(a / b for a, b in zip(rates[load], rates["add"]))
        print(f"patches with {name}: {statistics.median(rates[load]):,.0f}/s, {ratio:.2f} of adds; "
              f"goal {PATCH_GOAL}: {'met' if ratio >= PATCH_GOAL else 'NOT met'}")


def main() -> None:
    parts: dict[str, Callable[[argparse.Namespace, Nodes], None]] = {
        "rates": run_rates, "syncs": run_syncs, "pause": run_pause, "frozen": run_frozen,
        "txn": run_txn, "held": run_held, "patch": run_patch}
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--only", choices=list(parts))
    parser.add_argument("--rounds", type=int, default=15, help="rates, txn, patch [15]")
    parser.add_argument("--seconds", type=int, default=1, help="of each load in a round [1]")
    parser.add_argument("--faults", type=int, default=5, help="pause, held: of each kind [5]")
    parser.add_argument("--clients", type=int, default=64, help="[64]")
    parser.add_argument("--keys", type=int, default=10_000, help="of each load [10000]")
    options = parser.parse_args()
    for name in [options.only] if options.only else parts:
        with tempfile.TemporaryDirectory(prefix="quoit-strong-", dir=options.build) as directory:
            try:
                parts[name](options, Nodes(options, directory))
                sys.stdout.flush()
            finally:
                servers.stop_all()


if __name__ == "__main__":
    main()
