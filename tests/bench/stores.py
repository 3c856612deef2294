"""stores: those that are compared, each with its servers, its keys and its load generator.

All get the same keys (key:000000000000 and so on) with random values of the same size. Every key
is stored before anything is measured, and a get that finds nothing ends the benchmark.

A case is a dict: op (get, set or mix), clients, depth, durable, and perhaps keys and value
(bytes). A mix also has reads: the percentage of gets among its gets and puts.
"""
import json
import os
import random
import re
import subprocess
import sys

import servers
from servers import CLIENTS, KEYS, VALUE, run

PREFIX = "key:"  # redis-benchmark knows no other
PROBE_S = 0.1  # a run of redis-benchmark that takes this long tells its rate
REWRITE_S = 120  # the longest wait for a rewrite of the AOF
LOADING_BYTES = 8 << 20  # of values in flight at most while keys are stored: no node refuses that


class Arm:
    """One of those compared. Arms with the same setup() can take each other's place."""

    def data(self, case):
        return case.get("keys", KEYS), case.get("value", VALUE)

    def setup(self, case):
        return *self.data(case), case["durable"]

    def start(self, build, case, directory):
        """Starts self.server, and stores the keys."""
        raise NotImplementedError

    def aim(self, case):
        """Chooses the load of the turns that follow."""
        raise NotImplementedError

    def generate(self, seconds):
        """Returns ops and ops_per_s, as the load generator reports them."""
        raise NotImplementedError

    def cpu_s(self):
        return servers.cpu_seconds(self.server.pids())

    def measure(self, seconds, before=None):
        """One turn. before: its CPU time counts from this earlier cpu_s()."""
        before = before or self.cpu_s()
        return {**self.generate(seconds), "cpu_s": self.cpu_s() - before}


def lone_bench(build):
    return os.path.join(build, "tests/bench/lone_bench")


def resp_bench(build):
    return os.path.join(build, "tests/bench/resp_bench")


class Resp(Arm):
    """Redis, Valkey or Kvrocks, under redis-benchmark; for a mix, under resp_bench."""

    def __init__(self, store):
        self.store = store

    def start(self, build, case, directory):
        self.build = build
        self.server, self.port = servers.start_resp(directory, self.store, case["durable"])
        self.store_keys(*self.data(case))
        if case.get("op") == "mix" and self.store != "kvrocks":
            self.rewrite_log()

    def rewrite_log(self):
        """Otherwise the first turns might pay for a rewrite that loading has made due."""
        def has_ended():
            return self.info("aof_rewrite_in_progress") == "0"

        servers.wait_until("Redis's rewritten AOF", has_ended, REWRITE_S)
        run(["redis-cli", "-p", self.port, "bgrewriteaof"])
        servers.wait_until("Redis's rewritten AOF", has_ended, REWRITE_S)

    def info(self, name):
        return re.search(rf"^{name}:(\S+)", run(["redis-cli", "-p", self.port, "info"]), re.M)[1]

    def store_keys(self, keys, value, most=1000):
        """redis-benchmark would choose them at random, and leave out a third. Many keys share a
        command, because Kvrocks syncs each command by itself."""
        at_once = max(1, min(most, LOADING_BYTES // value))
        with subprocess.Popen(["redis-cli", "-p", self.port, "--pipe"], stdin=subprocess.PIPE,
                              stdout=subprocess.DEVNULL) as cli:
            for first in range(0, keys, at_once):
                words = [b"MSET"]
                for i in range(first, min(first + at_once, keys)):
                    words += b"%s%012d" % (PREFIX.encode(), i), random.randbytes(value)
                cli.stdin.write(b"*%d\r\n" % len(words) +
                                b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words))
        if cli.returncode:
            sys.exit(f"bench: {self.store} did not store its keys")

    def aim(self, case, words=()):
        """words: a command, in place of the one that redis-benchmark knows as case["op"]."""
        self.case = case
        if case["op"] == "mix":
            return
        keys, value = self.data(case)
        self.command = ["redis-benchmark", "-p", self.port, "-d", str(value), "-r", str(keys),
                        "-c", str(case["clients"]), "-t", case["op"], "-P", str(case["depth"]),
                        "--csv"]
        self.words = words
        self.n_least = n = case["clients"] * case["depth"]
        while n / self.load_n(n) < PROBE_S:
            n *= 4

    def load_n(self, n):
        """Returns the rate. The generator's clock counts milliseconds, so that may be infinite."""
        text = run([*self.command, "-n", str(n), *self.words])
        self.ops_per_s = float(text.splitlines()[-1].split(",")[1].strip('"'))
        return self.ops_per_s

    def generate(self, seconds):
        if self.case.get("blocking"):
            return json.loads(run([lone_bench(self.build), "resp", self.port, str(seconds),
                                   *map(str, self.data(self.case))]))
        if self.case["op"] == "mix":
            numbers = (seconds, *self.data(self.case), self.case["clients"], self.case["depth"],
                       self.case["reads"])
            return json.loads(run([resp_bench(self.build), self.port, *map(str, numbers)]))
        # It wants a number of operations: those that took as long the last time.
        n = max(self.n_least, int(self.ops_per_s * seconds))
        return {"ops": n, "ops_per_s": self.load_n(n)}

    def measure(self, seconds, before=None):
        turn = super().measure(seconds, before)
        if self.store != "quoit" and self.info("keyspace_misses") != "0":
            sys.exit(f"bench: {self.store} was asked for keys that it does not have")
        return turn


class Quoit(Arm):
    def __init__(self, nodes):
        self.nodes = nodes

    def start(self, build, case, directory):
        self.build = build
        self.server, self.endpoints = servers.start_quoit(directory, build, self.nodes)
        quoit = [os.path.join(build, "client/quoit"), "--endpoints", self.endpoints]
        keys, value = self.data(case)
        self.bench = quoit + ["bench", "--keys", str(keys), "--value-size", str(value),
                              "--prefix", PREFIX, "--warmup", "0s", "-o", "json"]
        clients, depth = (CLIENTS, 16) if CLIENTS * 16 * value < LOADING_BYTES else (4, 1)
        run(self.bench + ["--clients", str(clients), "--depth", str(depth), "--reads", "100",
                          "--duration", "100ms", "--timeout", "60s"])

    def aim(self, case):
        self.case = case
        reads = case.get("reads", 100 if case["op"] == "get" else 0)
        self.command = self.bench + ["--clients", str(case["clients"]), "--depth",
                                     str(case["depth"]), "--no-load", "--reads", str(reads)]

    def generate(self, seconds):
        if self.case.get("blocking"):
            return json.loads(run([lone_bench(self.build), "quoit", self.endpoints, str(seconds),
                                   *map(str, self.data(self.case))]))
        text = run(self.command + ["--duration", f"{round(seconds * 1000)}ms"])
        result = json.loads(text)
        if result["errors"] or result["not_found"]:
            sys.exit(f"bench: errors or missing keys in {text}")
        return {"ops": result["ops"], "ops_per_s": result["ops_per_s"]}


class Etcd(Arm):
    """Three members, under etcd_bench. It has no pipelining, and its gets are linearizable."""

    def start(self, build, case, directory):
        self.server, self.ports = servers.start_etcd(directory)
        self.program = os.path.join(build, "tests/bench/etcd_bench")
        servers.wait_until("etcd", lambda: subprocess.run(self.load("load", 1, 1, 1),
                                                          capture_output=True).returncode == 0)
        self.keys = self.data(case)[0]
        run(self.load("load", 256, 1, self.keys))

    def load(self, what, clients, seconds, keys):
        return [self.program, self.ports, what, str(clients), str(seconds), str(keys), str(VALUE)]

    def aim(self, case):
        self.op, self.clients = "get" if case["op"] == "get" else "put", case["clients"]

    def generate(self, seconds):
        return json.loads(run(self.load(self.op, self.clients, seconds, self.keys)))
