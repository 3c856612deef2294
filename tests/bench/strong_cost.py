#!/usr/bin/python3
"""strong_cost: the CPU time that strong writes and transactions take, beside another build.

Each build has one node for the Redis commands, and three for the rest. The builds take turns in
random order. CPU is that of all nodes and threads. The load generators are those of this build. For
`lone`, one client's transfers, the figure is the latency.

    tests/bench/strong_cost.py [--build build] [--beside ../old/build] [--only LOAD...] [--secure]
    tests/bench/strong_cost.py [--build build] [--beside ../old/build] --instructions

--secure adds TLS, a user with rights for one bucket, and a change feed. --instructions counts those
under callgrind instead, as instructions.py does.
"""
import argparse
import contextlib
import dataclasses
import functools
import json
import pathlib

import instructions
import servers
from samples import in_turns

USER = "acme"
CLIENTS = 64
DEPTH = 16
KEYS = 100_000
# Under callgrind the first write of each key takes long. As few keys are in flight as without it.
FEW_KEYS, FEW_CLIENTS = 2_000, 2
FEWER = 50  # times as many requests fit a turn without callgrind


@dataclasses.dataclass(frozen=True)
class Load:
    n_nodes: int
    n_requests: int  # of a turn
    how: str         # a Redis command; else "put", or where txn_bench has its keys
    n_keys: int = 1  # of a request
    n_clients: int = CLIENTS  # of transactions


LOADS = {"set": Load(1, 400_000, "SET"), "incr": Load(1, 400_000, "INCR"),
         "put": Load(3, 200_000, "put"), "across": Load(3, 20_000, "across", 2),
         "within": Load(3, 20_000, "within", 2), "ten": Load(3, 8_000, "within", 10),
         "lone": Load(3, 2_000, "within", 2, n_clients=1),
         "hundred": Load(3, 1_000, "across", 100, n_clients=4),
         "thousand": Load(3, 100, "across", 1_000, n_clients=4)}


class Arm:
    """The nodes of one build."""

    def __init__(self, stack: contextlib.ExitStack, options: argparse.Namespace,
                 build: pathlib.Path, n: int) -> None:
        self.options, self.bucket = options, "redis" if n == 1 else "bank"
        self.nodes = stack.enter_context(instructions.Nodes(
            build, n, 64 if options.instructions else None, 1, redis=n == 1, tls=options.secure,
            on_disk=not options.instructions))
        self.nodes.wait_healthy()
        self.create_bucket()
        self.counters = []
        if options.instructions:
            self.nodes.restart_under_callgrind()
            self.counters = [stack.enter_context(self.nodes.client(i)) for i in range(n)]

    def create_bucket(self) -> None:
        if self.nodes.has_redis:
            self.nodes.wait_bucket()
        else:
            self.nodes.run("admin bucket create", self.bucket, "--kind", "strong")
        if self.options.secure:
            self.nodes.run("admin bucket set", self.bucket, "--feed", "1h")
            self.nodes.run(f"admin role add {USER} read,write --bucket", self.bucket)
            self.nodes.add_user(USER, roles=[USER])

    def command(self, load: Load, n_requests: int) -> list[object]:
        nodes, build = self.nodes, self.options.build
        folder = nodes.folder_of(USER) if self.options.secure else None
        n_keys, n_clients = (FEW_KEYS, FEW_CLIENTS) if self.counters else (KEYS, CLIENTS)
        if nodes.has_redis:
            tls = ["--tls", "--cacert", f"{folder}/ca.crt", "--cert", f"{folder}/tls.crt", "--key",
                   f"{folder}/tls.key"] if folder else []
            return ["redis-benchmark", "-p", nodes.redis[0], *tls, "-t", load.how, "-n", n_requests,
                    "-c", n_clients, "-P", DEPTH, "-r", n_keys, "-d", servers.VALUE, "-q"]
        if load.how == "put":
            return [build / "client/quoit", "-e", nodes.endpoints, "bench", "-b", self.bucket,
                    *(["--tls", folder] if folder else []), "--reads", 0, "--keys", n_keys,
                    "--distribution", "uniform", "--value-size", servers.VALUE, "--no-load",
                    "--clients", n_clients, "--depth", DEPTH, "--warmup", "0s", "-t", "60s",
                    "--duration", "1s", "-o", "json"]
        return [build / "tests/bench/txn_bench", nodes.endpoints, self.bucket, load.how,
                load.n_keys, load.n_clients, n_requests, *([folder] if folder else [])]

    def spent(self) -> float:
        """Instructions since the last call, or microseconds since the start."""
        if self.counters:
            return float(self.nodes.counted(self.counters))
        return float(servers.cpu_seconds([p.pid for p in self.nodes.processes])) * 1e6

    def turn(self, load: Load) -> float:
        """The cost of one request; for a lone client its latency."""
        n_requests = load.n_requests // (FEWER if self.counters else 1)
        before = self.spent()
        told = servers.run([str(word) for word in self.command(load, n_requests)])
        cost = self.spent() - (0 if self.counters else before)
        if load.n_clients == 1 and not self.counters:
            return 1e6 / float(json.loads(told)["ops_per_s"])
        return cost / (n_requests if self.nodes.has_redis else int(json.loads(told)["ops"]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: pathlib.Path(text).resolve(), default="build")
    parser.add_argument("--beside", type=pathlib.Path, metavar="OTHER")
    parser.add_argument("--only", nargs="+", choices=LOADS, default=list(LOADS), metavar="LOAD",
                        help=", ".join(LOADS))
    parser.add_argument("--rounds", type=int, default=5, help="[5]")
    parser.add_argument("--secure", action="store_true")
    parser.add_argument("--instructions", action="store_true")
    options = parser.parse_args()
    builds = {"quoit": options.build} | ({"other": options.beside} if options.beside else {})
    for n in sorted({LOADS[name].n_nodes for name in options.only}):
        with contextlib.ExitStack() as stack:
            arms = {arm: Arm(stack, options, build, n) for arm, build in builds.items()}
            for name in (name for name in options.only if LOADS[name].n_nodes == n):
                turns = {arm: functools.partial(arms[arm].turn, LOADS[name]) for arm in arms}
                for turn in turns.values():  # so that the leaders have their terms, and the keys
                    turn()
                in_turns(f"{name}_{'instructions' if options.instructions else 'us'}", turns,
                         options.rounds)


if __name__ == "__main__":
    main()
