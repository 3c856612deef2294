#!/usr/bin/python3
"""moves: what it takes to add a node, and what clients feel of it, with real nodes on this machine.

Three nodes on loopback, one replica of each key on one of them, so that what is measured is the
copying and not the machine's one disk taking everything three times. A fourth joins and gets its
share.

    alone      nobody asks for anything: MB of keys and values per second into the new node
    loaded     clients read and write at half of the rate that they reach alone (--percent), in an
               open loop, before and while the node is filled: their 99th percentile, and the
               MB per second that are left. Before there are three nodes on this machine's
               processors, then four

Also measured is the 99th percentile of the time for which a slot on its way was served by nobody.

    tests/bench/moves.py [--build build] [--keys 500000] [--value-size 1000] [--replicas 1]
                         [--only alone] [--percent 50] [--directory DIR]
"""
import argparse
import json
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "e2e/common"))
from harness import START_S, free_ports, wait_until  # noqa: E402
from samples import record  # noqa: E402

KEY_BYTES = 18  # of `quoit bench`: "bench:" and a number
BEFORE_S = 4
WARMUP_S = 2  # whoever connects waits for it, and so do the requests that were due meanwhile
LOOK_S = 1  # a look is a process of its own, which takes milliseconds from those that are measured
DEPTH = 16  # requests under way per connection: in an open loop none waits for one before it


class Nodes:
    def __init__(self, build, directory, replicas, n=3):
        self.build, self.directory, self.replicas = build, Path(directory), replicas
        ports = free_ports(12)
        self.clients, self.peers, self.http = ports[:4], ports[4:8], ports[8:]
        self.first = range(n)
        self.processes, self.loads = [], []

    def __enter__(self):
        peers = ",".join(f"127.0.0.1:{self.peers[i]}" for i in self.first)
        for i in self.first:
            self.start(i, ["--cluster", peers])
        wait_until("they serve", lambda: all(
            self.quoit("put", "probe", "1", nodes=[i], check=False).returncode == 0
            for i in self.first), START_S)
        return self

    def __exit__(self, *_):
        for p in self.loads + self.processes:
            p.kill()
            p.wait()

    def start(self, i, how):
        with open(self.directory / f"n{i + 1}.log", "wb") as log:
            self.processes.append(subprocess.Popen(
                [str(self.build / "server/quoitd"), "--data", str(self.directory / f"n{i + 1}"),
                 "--name", f"n{i + 1}", "--listen", f"127.0.0.1:{self.clients[i]}", "--peer-listen",
                 f"127.0.0.1:{self.peers[i]}", "--http-listen",
                 f"127.0.0.1:{self.http[i]}", "--replicas",
                 str(self.replicas), *how], stdout=log, stderr=log, stdin=subprocess.DEVNULL))

    def quoit(self, *args, nodes=(0, 1, 2), check=True):
        ends = ",".join(f"127.0.0.1:{self.clients[i]}" for i in nodes)
        return subprocess.run([str(self.build / "client/quoit"), "-q", "-e", ends, *map(str, args)],
                              check=check, stdout=subprocess.PIPE, text=True,
                              stderr=None if check else subprocess.DEVNULL)

    def json(self, *args):
        return json.loads(self.quoit("-o", "json", *args).stdout)

    def settle(self):
        """What was loaded is in the data files: else the disk would be busy with it."""
        def in_memory(i):
            with urllib.request.urlopen(f"http://127.0.0.1:{self.http[i]}/metrics") as page:
                lines = page.read().decode().splitlines()
            return sum(float(line.split()[-1]) for line in lines
                       if line.startswith("quoit_store_memory_records"))
        wait_until("nothing is in memory only", lambda: sum(map(in_memory, self.first)) == 0, 60)

    def join(self):
        self.start(3, ["--join", f"127.0.0.1:{self.peers[0]}"])
        wait_until("it is seen", lambda: any(c["state"] == "up" for c in
                                             self.json("admin", "status")["candidates"]), START_S)

    def fill(self, *how):
        """The fourth gets its share: (the plan, the job when it is done)."""
        plan = self.json("admin", *how, "--yes", "--detach")
        while True:
            job = self.json("admin", "job", plan["job"])
            if job["state"] == "done":
                return plan, job
            time.sleep(LOOK_S)

    def pause_us(self, plan):
        """What 99 % of the slots' pauses did not exceed, of the last minute, which is all of it."""
        time.sleep(2)  # what nodes say of themselves is some seconds old
        return self.json("admin", "job", plan["job"])["pause_us"]


def load(c, options, *more):
    return c.json("bench", "--keys", options.keys, "--value-size", options.value_size, *more)


def load_beside(c, options, rate, *more):
    """Starts an open loop, which runs until stop_load."""
    ends = ",".join(f"127.0.0.1:{p}" for p in c.clients[:3])
    beside = subprocess.Popen([str(c.build / "client/quoit"), "-q", "-e", ends, "-o", "json",
                               "bench", "--no-load", "--keys", str(options.keys), "--value-size",
                               str(options.value_size), "--rate", str(rate),
                               "--warmup", f"{WARMUP_S}s", "--duration", "600s",
                               "--depth", str(DEPTH), *map(str, more)],
                              stdout=subprocess.PIPE, text=True)
    c.loads.append(beside)
    time.sleep(WARMUP_S)
    return beside


def stop_load(beside):
    beside.send_signal(2)
    return json.loads(beside.communicate()[0])


def tell(c, options, arm, plan, job):
    seconds = (job["ended_ms"] - job["begun_ms"]) / 1000
    slots = len(plan["steps"])
    share = slots / (1024 * options.replicas)
    moved = share * options.replicas * options.keys * (options.value_size + KEY_BYTES) / 1e6
    record("mb_per_s", arm, moved / seconds)
    record("pause_ms", arm, c.pause_us(plan) / 1000)


def alone(c, options):
    load(c, options, "--duration", "0.1s", "--warmup", "0s", "--reads", 100, "--clients", 16,
         "--depth", 16, "--timeout", "60s")
    c.settle()
    c.join()
    tell(c, options, "alone", *c.fill("add", "n4"))


def loaded(c, options):
    mix = ("--reads", 50, "--clients", 64)
    peak = load(c, options, "--duration", "3s", "--timeout", "60s", *mix)["ops_per_s"]
    rate = int(peak * options.percent / 100)
    before = load(c, options, "--no-load", "--rate", rate, "--duration", f"{BEFORE_S}s",
                  "--depth", DEPTH, *mix)
    c.join()
    beside = load_beside(c, options, rate, *mix)
    told = c.fill("add", "n4")
    during = stop_load(beside)
    if during["errors"]:
        sys.exit(f"moves: requests have failed during the move: {during['error_codes']}")
    tell(c, options, "loaded", *told)
    record("p99_ms", "before", before["p99_us"] / 1000)
    record("p99_ms", "during", during["p99_us"] / 1000)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default="build", type=Path)
    parser.add_argument("--keys", default=500000, type=int)
    parser.add_argument("--value-size", default=1000, type=int)
    parser.add_argument("--replicas", default=1, type=int)
    parser.add_argument("--only", default="alone,loaded")
    parser.add_argument("--percent", default=50, type=int, help="of the peak that clients ask for")
    parser.add_argument("--directory", type=Path,
                        help="where the nodes have their data; in memory (/dev/shm) they do not "
                             "wait for one and the same disk")
    options = parser.parse_args()
    options.directory = options.directory or options.build
    for case in (alone, loaded):
        if case.__name__ not in options.only.split(","):
            continue
        with tempfile.TemporaryDirectory(prefix="quoit-moves-", dir=options.directory) as own, \
                Nodes(options.build, own, options.replicas) as c:
            case(c, options)


if __name__ == "__main__":
    main()
