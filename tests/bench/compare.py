#!/usr/bin/python3
"""compare: quoit beside redis-server and etcd, in one run, on this machine.

For each case it starts all servers on loopback with data under a directory of their own and loads
them. Then load is put on one after the other in short turns (`quoit bench` or `redis-benchmark`,
same clients, depth, key count and value size), and measured are

    ops/s      as the load generator reports it
    CPU/op     user + system time of all server processes (/proc/PID/stat) divided by operations

Printed is the median of the turns, and the median of the ratio to Redis's turn beside each. Three
members of etcd take part where puts are synced and come one by one, if it is installed. Three
nodes with a strong bucket take part in the case of 64 clients.
Absolute figures belong to the machine and its disk; ratios are what to quote.

    tests/bench/compare.py [--build build] [--rounds 15] [--seconds 1] [--only set] [--depth 1]
                           [--quick] [-o json]
"""
import argparse
import json
import os
import random
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time

TICKS = os.sysconf("SC_CLK_TCK")
KEYS = 100_000
VALUE = 100
CLIENTS = 50
STRONG_CLIENTS = 64  # only this case has a strong bucket too: strong.py measures its other loads
PROBE = 400  # operations of each client, one after the other
SETTLE_S = 8  # what was loaded is moved to its place once nothing has come for five seconds


def free_ports(n):
    """Ports that are free now; the sockets are held until all are known."""
    socks = [socket.socket() for _ in range(n)]
    for s in socks:
        s.bind(("127.0.0.1", 0))
    ports = [s.getsockname()[1] for s in socks]
    for s in socks:
        s.close()
    return ports


def cpu_seconds(pids):
    total = 0
    for pid in pids:
        with open(f"/proc/{pid}/stat") as f:
            fields = f.read().rsplit(")", 1)[1].split()
        total += int(fields[11]) + int(fields[12])
    return total / TICKS


def wait_until(what, check, seconds=20):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if check():
            return
        time.sleep(0.02)
    sys.exit(f"compare: {what} did not come up in {seconds} s")


class Server:
    """Processes started for one case; stopped and removed with it."""

    running = []

    def __init__(self, directory):
        Server.running.append(self)
        self.directory = directory
        self.processes = []

    def start(self, argv, executable=None):
        log = open(os.path.join(self.directory, f"log{len(self.processes)}"), "w")
        self.processes.append(subprocess.Popen(argv, executable=executable, stdout=log, stderr=log,
                                               cwd=self.directory))

    def pids(self):
        return [p.pid for p in self.processes]

    def stop(self):
        for p in self.processes:
            p.send_signal(signal.SIGTERM)
        for p in self.processes:
            try:
                p.wait(10)
            except subprocess.TimeoutExpired:
                p.kill()
                p.wait()


# One program under two names; the second is in redis-tools, which starts no service.
REDIS_PROGRAM = shutil.which("redis-server") or shutil.which("redis-check-rdb")


def start_redis(directory, durable):
    port = free_ports(1)[0]
    server = Server(directory)
    server.start(["redis-server", "--port", str(port), "--save", "", "--dir", directory,
                  "--appendonly", "yes" if durable else "no", "--appendfsync", "always"],
                 executable=REDIS_PROGRAM)
    wait_until("redis-server", lambda: subprocess.run(
        ["redis-cli", "-p", str(port), "ping"], capture_output=True).stdout == b"PONG\n")
    return server, port


def find_etcd(build):
    """With what puts load on it: `scripts/setup bench`, then build anew."""
    return (os.path.exists(f"{build}/tests/bench/etcd_bench") and
            shutil.which("etcd", path=f"{build}/tools:{os.environ['PATH']}"))


def start_etcd(directory, build):
    ports = free_ports(6)
    urls = [f"http://127.0.0.1:{port}" for port in ports]
    members = ",".join(f"e{i}={urls[3 + i]}" for i in range(3))
    server = Server(directory)
    for i in range(3):
        server.start([find_etcd(build), "--name", f"e{i}", "--data-dir", f"{directory}/e{i}",
                      "--listen-client-urls", urls[i], "--advertise-client-urls", urls[i],
                      "--listen-peer-urls", urls[3 + i], "--initial-cluster", members,
                      "--initial-advertise-peer-urls", urls[3 + i], "--log-level", "error"])
    return server, ",".join(str(port) for port in ports[:3])


def start_quoit(directory, build, n, with_http=False):
    ports = free_ports(3 * n)
    peers = ",".join(f"127.0.0.1:{p}" for p in ports[n:2 * n])
    server = Server(directory)
    server.http_ports = ports[2 * n:] if with_http else []
    for i in range(n):
        argv = [os.path.join(build, "server/quoitd"), "--data", os.path.join(directory, f"n{i}"),
                "--name", f"n{i}", "--listen", f"127.0.0.1:{ports[i]}",
                "--peer-listen", f"127.0.0.1:{ports[n + i]}", "--map-size", "4GiB",
                "--http-listen", f"127.0.0.1:{ports[2 * n + i]}" if with_http else "off"]
        if n > 1:
            argv += ["--cluster", peers]
        server.start(argv)
    endpoints = ",".join(f"127.0.0.1:{p}" for p in ports[:n])
    quoit = os.path.join(build, "client/quoit")
    for p in ports[:n]:
        wait_until("quoitd", lambda: subprocess.run(
            [quoit, "--endpoints", f"127.0.0.1:{p}", "--timeout", "1s", "put", "ready", "1"],
            capture_output=True).returncode == 0)
    return server, endpoints


def run(argv):
    done = subprocess.run(argv, capture_output=True, text=True)
    if done.returncode:
        sys.exit(f"compare: {' '.join(argv)} failed:\n{done.stdout}{done.stderr}")
    return done.stdout


class Arm:
    """One of those compared: its servers, with their keys loaded, and how to put load on them."""

    def start(self, args, case, directory):
        raise NotImplementedError

    def load_for(self, seconds):
        """Returns (ops/s, operations)."""
        raise NotImplementedError

    def measure(self, seconds):
        before = cpu_seconds(self.server.pids())
        ops_per_s, ops = self.load_for(seconds)
        after = cpu_seconds(self.server.pids())
        return {"ops_per_s": ops_per_s, "ops": ops, "cpu_s": after - before}


class Redis(Arm):
    def start(self, args, case, directory):
        self.server, port = start_redis(directory, case["durable"])
        self.command = ["redis-benchmark", "-p", str(port), "-d", str(VALUE), "-r", str(KEYS),
                        "--csv"]
        run(self.command + ["-c", str(CLIENTS), "-t", "set", "-n", str(KEYS), "-P", "16"])
        self.command += ["-c", str(case["clients"]), "-t", case["op"], "-P", str(case["depth"])]
        self.n_least = PROBE * case["clients"] * case["depth"]
        self.ops_per_s, _ = self.load_n(self.n_least)

    def load_n(self, n):
        text = run(self.command + ["-n", str(n)])
        return float(text.splitlines()[-1].split(",")[1].strip('"')), n

    def load_for(self, seconds):
        """It wants a number of operations: those that took as long the last time."""
        result = self.load_n(max(self.n_least, int(self.ops_per_s * seconds)))
        self.ops_per_s = result[0]
        return result


class Quoit(Arm):
    def __init__(self, nodes, strong=False):
        self.nodes = nodes
        self.strong = strong

    def start(self, args, case, directory):
        self.server, endpoints = start_quoit(directory, args.build, self.nodes)
        quoit = [os.path.join(args.build, "client/quoit"), "--endpoints", endpoints]
        self.command = quoit + ["bench", "--keys", str(KEYS), "--value-size", str(VALUE),
                                "--warmup", "0s", "-o", "json"]
        if self.strong:
            run(quoit + ["admin", "bucket", "create", "strong", "--kind", "strong"])
            self.command += ["--bucket", "strong"]
        run(self.command + ["--clients", str(CLIENTS), "--depth", "16", "--duration", "1s"])
        self.command += ["--clients", str(case["clients"]), "--depth", str(case["depth"]),
                         "--reads", "100" if case["op"] == "get" else "0", "--no-load"]

    def load_for(self, seconds):
        text = run(self.command + ["--duration", f"{seconds}s"])
        result = json.loads(text)
        if result["errors"] or result["not_found"]:
            sys.exit(f"compare: errors or missing keys in {text}")
        return result["ops_per_s"], result["ops"]


class Etcd(Arm):
    def start(self, args, case, directory):
        self.server, self.ports = start_etcd(directory, args.build)
        self.program = os.path.join(args.build, "tests/bench/etcd_bench")
        self.clients = str(case["clients"])
        wait_until("etcd", lambda: subprocess.run(self.load("load", 1, 1, 1), capture_output=True
                                                  ).returncode == 0)
        run(self.load("load", 64, 1, KEYS))

    def load(self, what, clients, seconds, keys):
        return [self.program, self.ports, what, str(clients), str(seconds), str(keys),
                str(VALUE)]

    def load_for(self, seconds):
        result = json.loads(run(self.load("put", self.clients, seconds, KEYS)))
        return result["ops_per_s"], result["ops"]


def cases():
    out = []
    for op in ("get", "set"):
        for depth in (1, 16):
            out.append({"op": op, "depth": depth, "clients": CLIENTS, "durable": op == "set"})
    for clients in (1, 16, STRONG_CLIENTS):
        out.append({"op": "set", "depth": 1, "clients": clients, "durable": True})
    return out


def compare_case(args, case):
    """All servers at once, and load on one after the other: of what a machine does from minute to
    minute each gets its share. Those that wait use next to nothing."""
    arms = {"redis": Redis()}
    arms.update({name: Quoit(n) for n, name in ((1, "quoit"), (3, "quoit x3"))
                 if args.nodes in (None, n)})
    if case["clients"] == STRONG_CLIENTS and args.nodes != 1:
        arms["strong x3"] = Quoit(3, strong=True)
    if case["durable"] and case["depth"] == 1 and args.nodes != 1 and find_etcd(args.build):
        arms["etcd x3"] = Etcd()
    results = {name: [] for name in arms}
    directory = tempfile.mkdtemp(prefix="quoit-compare-", dir=args.directory)
    try:
        for name, arm in arms.items():
            os.mkdir(os.path.join(directory, name))
            arm.start(args, case, os.path.join(directory, name))
        time.sleep(SETTLE_S)
        for _ in range(args.rounds):
            for name in random.sample(list(arms), len(arms)):
                results[name].append(arms[name].measure(args.seconds))
    finally:
        while Server.running:
            Server.running.pop().stop()
        shutil.rmtree(directory, ignore_errors=True)
    return {name: summary(r, results["redis"]) for name, r in results.items()}


def summary(rounds, redis):
    return {"ops_per_s": statistics.median(r["ops_per_s"] for r in rounds),
            "ops_ratio": statistics.median(r["ops_per_s"] / x["ops_per_s"]
                                           for r, x in zip(rounds, redis)),
            "cpu_us": sum(r["cpu_s"] for r in rounds) * 1e6 / sum(r["ops"] for r in rounds)}


def print_case(case, result):
    redis = result["redis"]
    what = f"{case['op']} clients {case['clients']} depth {case['depth']}"
    if case["durable"]:
        what += " (synced)"
    for name, r in result.items():
        print(f"{what:36} {name:9} {r['ops_per_s']:>10,.0f} ops/s {r['cpu_us']:>8.2f} us CPU"
              f"   {r['ops_ratio']:5.2f} x ops"
              f"   {r['cpu_us'] / redis['cpu_us']:5.2f} x CPU", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default="build")
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--seconds", type=int, default=1)
    parser.add_argument("--only", choices=["get", "set"], help="only these cases")
    parser.add_argument("--depth", type=int, choices=[1, 16], help="only these cases")
    parser.add_argument("--clients", type=int, choices=[1, 16, 50, 64], help="only these cases")
    parser.add_argument("--nodes", type=int, choices=[1, 3], help="only quoit with so many nodes")
    parser.add_argument("--quick", action="store_true", help="one round")
    parser.add_argument("--directory", help="where data lives [the build directory]")
    parser.add_argument("-o", "--output", choices=["table", "json"], default="table")
    args = parser.parse_args()
    args.build = os.path.abspath(args.build)
    args.directory = args.directory or args.build
    if args.quick:
        args.rounds = 1
    everything = []
    for case in (c for c in cases()
                 if args.only in (None, c["op"]) and args.depth in (None, c["depth"])
                 and args.clients in (None, c["clients"])):
        result = compare_case(args, case)
        everything.append({"case": case, "result": result})
        if args.output == "table":
            print_case(case, result)
    if args.output == "json":
        print(json.dumps(everything, indent=1))


if __name__ == "__main__":
    main()
