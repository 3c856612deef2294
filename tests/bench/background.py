#!/usr/bin/python3
"""background: what background work costs clients.

Three nodes hold documents of 200 bytes. Clients send gets, and then puts, on a fixed schedule.
Their p99 beside each kind of work is compared with that of the idle cluster in the same round.

    query     a filtered count, again and again
    local     a local index is built and dropped, again and again
    global    a global index is built
    purge     as many records as there are documents have expired, and are purged
    move      a fourth node joins, and its weight is raised and lowered, again and again
    all       query, global, purge and move at once

Each measurement also prints the share of a thread that each class of work had on a node, and how
fast records were purged, indexed and copied: a low p99 is easy if the work stands still. And it
prints the share of a worker's time in stretches over 256 us between two polls, on the node where
that is highest. That figure is CPU time, and needs no quiet machine.

    tests/bench/background.py [--build build] [--only global] [--records 200000] [--rounds 3]
"""
import argparse
import contextlib
import itertools
import json
import random
import re
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import servers
from feed import BUCKET, beside
from queries import FILTERED, Nodes
from samples import record

RATES = {"gets": 2000, "puts": 500}
KEYS = 2000
WARMUP_S = 0.6
HEAD_START = 0.3  # of a global build, which costs more once the memtables are full of entries
PURGE_AGE_S = 12  # the partitions' purge rounds are spread over this time
OPTIONS = ["--purge-age", f"{PURGE_AGE_S}s", "--clock-trust", "1s"]
PURGED = "quoit_store_purged_total"
INDEXED = "quoit_index_entries_stored_total"
COPIED = "quoit_repair_fetched_records_total"
STRETCHES = "quoit_worker_stretch_seconds_total"
LONG_S = 256e-6
ARMS = {"query": {"query"}, "local": {"local"}, "global": {"global"}, "purge": {"purge"},
        "move": {"move"}, "all": {"query", "global", "purge", "move"}}


def mean(nodes: list[Counter[str]]) -> Counter[str]:
    return Counter({name: n // len(nodes) for name, n in sum(nodes, Counter()).items()})


def long_stretches_us(node: Counter[str]) -> int:
    return sum(n for name, n in node.items()
               if name.startswith(STRETCHES) and float(name.split('"')[1]) > LONG_S)


class Cluster(Nodes):
    def __init__(self, args: argparse.Namespace, directory: Path) -> None:
        super().__init__(args, directory, args.nodes, OPTIONS)
        self.numbers = itertools.count()
        self.spare, self.weights = "", []
        self.write_keys("--keys", str(KEYS))
        self.load()

    def write_keys(self, *options: str) -> None:
        self.ms("bench", "--reads", "100", "--clients", "16", "--depth", "16", "--warmup", "0s",
                "--duration", "200ms", *options)

    def metrics_by_node(self) -> list[Counter[str]]:
        """In millionths."""
        nodes = []
        for port in self.server.http_ports:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=30) as page:
                nodes.append(Counter({name: round(float(value) * 1e6) for name, value in re.findall(
                    r"^(quoit_\S+_total\S*) (\S+)$", page.read().decode(), re.M)}))
        return nodes

    def metrics(self) -> Counter[str]:
        return mean(self.metrics_by_node())

    def clients(self, kind: str, rate: int, seconds: float) -> list[str]:
        return [*self.quoit, "bench", "-o", "json", "--no-load", "--keys", str(KEYS),
                "--reads", "100" if kind == "gets" else "0", "--rate", str(rate),
                "--warmup", f"{WARMUP_S}s", "--duration", f"{seconds}s"]

    def await_records(self, metric: str, before: Counter[str], share: float) -> None:
        """Waits until a metric has risen by this share of the number of documents."""
        until = time.monotonic() + 20 * PURGE_AGE_S
        while self.metrics()[metric] - before[metric] < share * self.args.records * 1e6:
            if time.monotonic() > until:
                sys.exit(f"background: {metric} does not rise")
            time.sleep(0.2)

    @contextlib.contextmanager
    def purging(self) -> Iterator[None]:
        ripe = time.monotonic() + PURGE_AGE_S
        self.write_keys("--keys", str(self.args.records), "--ttl", "1s",
                        "--prefix", f"x{next(self.numbers)}:")
        time.sleep(max(0, ripe - time.monotonic()))  # until then only dropped indexes are purged
        before = self.metrics()
        self.await_records(PURGED, before, 0.02)
        yield
        while (n := self.metrics()[PURGED]) != before[PURGED]:  # until it has ended
            before[PURGED] = n
            time.sleep(2)

    @contextlib.contextmanager
    def repeating(self, *commands: list[str]) -> Iterator[None]:
        """Runs the commands in a circle. The last one that was begun is killed."""
        stop, failed = threading.Event(), []

        def repeat() -> None:
            for words in itertools.takewhile(lambda _: not stop.is_set(),
                                             itertools.cycle(commands)):
                with beside([*self.quoit, *words], subprocess.DEVNULL) as process:
                    while process.poll() is None and not stop.wait(0.05):
                        pass
                    if process.poll():
                        failed.append(words)
                        return

        thread = threading.Thread(target=repeat)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()
        if failed:
            sys.exit(f"background: `{' '.join(failed[0])}` has failed")

    @contextlib.contextmanager
    def building(self, *flags: str) -> Iterator[None]:
        name = f"index{next(self.numbers)}"
        drop = ["admin", "index", "drop", name, "-b", BUCKET, "--yes"]
        with self.repeating(["admin", "index", "create", name, "-b", BUCKET, "id", *flags], drop):
            yield
        subprocess.run([*self.quoit, *drop], capture_output=True)  # it may be gone already

    @contextlib.contextmanager
    def another_node(self) -> Iterator[None]:
        """A spare, which is drained and stopped afterwards."""
        name, first = f"spare{next(self.numbers)}", self.server.processes[0].args
        listen, peer, http = (f"127.0.0.1:{port}" for port in servers.free_ports(3))
        self.server.start([first[0], "--data", str(self.directory / name), "--name", name,
                           "--listen", listen, "--peer-listen", peer, "--http-listen", http,
                           "--join", first[first.index("--peer-listen") + 1], "--map-size", "4GiB",
                           *OPTIONS])
        servers.wait_until(name, lambda: not subprocess.run(
            [*self.quoit, "admin", "add", name, "--spare", "-y"], capture_output=True).returncode)
        self.server.http_ports.append(int(http.split(":")[1]))
        self.spare, self.weights = name, ["1", "2"]
        yield
        self.server.http_ports.pop()
        self.ms("admin", "drain", name, "--yes")
        self.server.processes[-1].terminate()
        self.server.processes.pop().wait()

    def moving(self) -> contextlib.AbstractContextManager[None]:
        """Its first plan replaces the job that an earlier call has left running."""
        self.weights.reverse()
        return self.repeating(*(["admin", "weight", self.spare, weight, "--yes"]
                                for weight in self.weights))

    def p99_ms(self, kind: str, arm: str) -> float:
        """Short work begins after the clients, for it would run at full speed without them."""
        work = ARMS.get(arm, set())
        with contextlib.ExitStack() as stack:
            clients = stack.enter_context(beside(
                self.clients(kind, RATES[kind], self.args.seconds), subprocess.PIPE))
            time.sleep(WARMUP_S / 3)
            before, began = self.metrics_by_node(), time.monotonic()
            if "query" in work:
                stack.enter_context(self.repeating(["query", FILTERED]))
            if "local" in work:
                stack.enter_context(self.building())
            if "move" in work:
                stack.enter_context(self.moving())
            told = json.loads(clients.communicate()[0])
            nodes = [now - then for now, then in zip(self.metrics_by_node(), before)]
            done, us = mean(nodes), (time.monotonic() - began) * 1e6
        long_share = max(map(long_stretches_us, nodes)) / us
        shares = [f"{name.split(chr(34))[1]} {n / us:.1%}" for name, n in done.items()
                  if name.startswith("quoit_background_") and n / us >= 0.0005]
        rates = [f"{done[name] / us:,.0f} {verb}/s"
                 for name, verb in ((PURGED, "purged"), (INDEXED, "indexed"), (COPIED, "copied"))
                 if done[name]]
        print(f"  {kind}, {arm}: p50 {told['p50_us']:,.0f} us, p99 {told['p99_us']:,.0f} us; "
              f"long stretches {long_share:.2%}; {', '.join(shares + rates)}", flush=True)
        if told["errors"]:
            sys.exit(f"background: {told['errors']} {kind} have failed")
        return float(told["p99_us"]) / 1000


def latencies(cluster: Cluster, arms: list[str]) -> None:
    for i in range(cluster.args.rounds):
        time.sleep(PURGE_AGE_S + servers.SETTLE_S if i else 0)  # a dropped index is purged
        for kind in RATES:
            record(f"{kind}_p99_ms", "idle", cluster.p99_ms(kind, "idle"))
        for arm in arms:
            with contextlib.ExitStack() as stack:
                if "move" in ARMS[arm]:
                    stack.enter_context(cluster.another_node())
                if "purge" in ARMS[arm]:
                    stack.enter_context(cluster.purging())
                if "global" in ARMS[arm]:
                    before = cluster.metrics()
                    stack.enter_context(cluster.building("--global"))
                    cluster.await_records(INDEXED, before, HEAD_START)
                for kind in random.sample(list(RATES), len(RATES)):
                    record(f"{kind}_p99_ms", arm, cluster.p99_ms(kind, arm))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--only", choices=ARMS, nargs="+", default=list(ARMS))
    parser.add_argument("--records", type=int, default=200_000, help="[200000]")
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=3, help="[3]")
    parser.add_argument("--rounds", type=int, default=3, help="[3]")
    parser.add_argument("--seconds", type=float, default=2, help="of one measurement [2]")
    parser.add_argument("--directory", help="where data lives [the build directory]")
    args = parser.parse_args()
    if args.records < 10 * KEYS or args.rounds < 1 or args.seconds <= 0:
        parser.error(f"--records is at least {10 * KEYS}; --rounds and --seconds are above 0")
    with tempfile.TemporaryDirectory(prefix="quoit-background-",
                                     dir=args.directory or args.build) as directory:
        try:
            latencies(Cluster(args, Path(directory).resolve()), args.only)
        finally:
            servers.stop_all()


if __name__ == "__main__":
    main()
