#!/usr/bin/python3
"""instructions: how many a request takes, in all nodes together.

Times depend on the machine and on who else uses it; instructions hardly do. So this is the figure
that is kept (instructions.json), and a change that makes one of them grow by more than a tenth is
refused. What the kernel does is not in it.

One node, and a cluster of three, run under callgrind with one worker each. A client sends requests
for a few hundred keys, alone or sixteen in one write, and waits for all answers before the next.

A ping makes a node's callgrind write down its count and begin anew, so a round is counted from one
ping to the next. Rounds are short and the median counts: what nodes do now and then anyway
(comparing replicas, writing the data file, asking a late replica again) is in few of them.

Then the same requests go to a range bucket, where they may take RANGE_FACTOR_MAX times as many.

--beside OTHER counts gets, puts and adds in a strong bucket instead, of this build and of another,
and fails if this one takes over BESIDE_GROWTH_MAX more. There the lower quartile of the rounds
counts, since on a busy machine the median moves by more than that bound.

    tests/bench/instructions.py [--build build] [--record]     --record: writes instructions.json
    tests/bench/instructions.py [--build build] --beside ../old/build
"""
import argparse
import json
import pathlib
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "e2e"))

import client                                        # noqa: E402
from harness import free_ports, wait_until           # noqa: E402

RECORDED = HERE / "instructions.json"
GROWTH_MAX = 0.10
RANGE_FACTOR_MAX = 1.25  # puts take about 1.15, and may grow as far as other requests may
RANGE = "range "  # what the name of a case in the range bucket begins with
STRONG = "strong "  # likewise, in the strong bucket
BESIDE_GROWTH_MAX = 0.01
RANGE_BOUNDS = [b"key-2", b"key-3", b"key-4"]
REPEATS = 2
KEYS = 480
VALUE = b"v" * 100
DEPTHS = (1, 16)
REQUESTS = 48  # of a round: a multiple of each depth
ROUNDS = 41
SETTLE_S = 6  # what was loaded is in the data file then
STOP_S = 60
DEADLINE_MS = 60_000  # a node takes fifty times as long as it does without callgrind
START_S = 120
PING_FUNCTION = "quoit__ping_request__init"  # called once for each ping, and for nothing else
# What goes by the clock, and so would count more on a slower machine: the thread of control, and a
# worker's search for replicas to compare, and its count of what it holds.
UNCOUNTED = ("main", "pair_next", "store_log_leaves", "antientropy_n_behind", "on_stock_timer",
             "on_census_timer")


class Nodes:
    """quoitd under callgrind, n of them, as one cluster."""

    def __init__(self, directory):
        self.directory = pathlib.Path(directory)
        self.ports = []
        self.processes = []
        self.clients = []

    def start(self, build, n):
        directory = self.directory
        self.ports = free_ports(2 * n)
        peers = [f"127.0.0.1:{port}" for port in self.ports[n:]]
        for i, peer in enumerate(peers):
            argv = ["valgrind", "--tool=callgrind", f"--callgrind-out-file={directory}/out{i}",
                    f"--dump-before={PING_FUNCTION}",
                    *(f"--toggle-collect={name}" for name in UNCOUNTED), "--collect-atstart=yes",
                    str(build / "server/quoitd"), "--data", f"{directory}/n{i}",
                    "--name", f"n{i}", "--workers", "1", "--map-size", "256MiB",
                    "--listen", f"127.0.0.1:{self.ports[i]}", "--peer-listen", peer,
                    "--http-listen", "off"]
            argv += ["--cluster", ",".join(peers)] if n > 1 else []
            with open(self.directory / f"log{i}", "w", encoding="utf-8") as log:
                self.processes.append(subprocess.Popen(argv, stdout=log, stderr=log))

    def connect(self, pb):
        self.clients = [connect(pb, port) for port in self.ports[:len(self.processes)]]
        return self.clients[0]

    def counted(self):
        """Instructions of all nodes since the last call."""
        for c in self.clients:
            c.ping()
        totals = []
        for path in self.directory.glob("out*.*"):
            totals += re.findall(r"^totals: (\d+)", path.read_text(encoding="utf-8"), re.MULTILINE)
            path.unlink()
        if len(totals) != len(self.processes):
            sys.exit(f"instructions: {len(totals)} of {len(self.processes)} nodes were counted")
        return sum(int(total) for total in totals)

    def stop(self):
        for c in self.clients:
            c.close()
        for process in self.processes:
            process.send_signal(signal.SIGTERM)
        for process in self.processes:
            try:
                process.wait(STOP_S)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


def connect(pb, port):
    connected = []

    def serves():
        try:
            c = client.Client(pb, ("127.0.0.1", port))
            c.put(b"ready", b"1", deadline_ms=DEADLINE_MS)
        except (OSError, client.QuoitError):
            return False
        connected.append(c)
        return True
    wait_until("a quorum answers", serves, START_S)
    return connected[0]


def create_range_bucket(c):
    """Returns its id."""
    made = c.call(bucket={"order": "BUCKET_CREATE_OWN", "bucket": {"name": b"range"},
                          "layout": {"scheme": 1, "at": RANGE_BOUNDS}}, deadline_ms=DEADLINE_MS)
    return next(bucket.id for bucket in made.buckets if bucket.name == b"range")


def create_strong_bucket(c):
    """Returns its id."""
    made = c.call(bucket={"order": "BUCKET_CREATE", "bucket": {"name": b"strong", "kind": 1}},
                  deadline_ms=DEADLINE_MS)
    return next(bucket.id for bucket in made.buckets if bucket.name == b"strong")


def request(c, bucket, operation, number):
    key = c.key(b"%s-%d" % (b"sum" if operation == "add" else b"key", number % KEYS), bucket=bucket)
    if operation == "add":
        made = c.request(update=c.pb.UpdateRequest(key=key, kind="UPDATE_ADD", amount=1))
    elif operation == "get":
        made = c.request(get=c.pb.GetRequest(key=key))
    else:
        made = c.request(put=c.pb.PutRequest(key=key, value=VALUE))
    made.deadline_ms = DEADLINE_MS
    return client.frame(made.SerializeToString())


def load(c, bucket, operation, depth, numbers):
    """One request for each number, `depth` of them at a time. Returns how many were refused."""
    refused = 0
    for first in numbers[::depth]:
        c.send_bytes(b"".join(request(c, bucket, operation, first + i) for i in range(depth)))
        answers = [c.receive() for _ in range(depth)]
        refused += sum(answer.HasField("error") for answer in answers)
    return refused


def lower_quartile(counts):
    return sorted(counts)[len(counts) // 4]


def per_request(nodes, c, bucket, operation, depth, typical):
    counts, refused = [], 0
    nodes.counted()
    for first in range(0, ROUNDS * REQUESTS, REQUESTS):
        refused += load(c, bucket, operation, depth, range(first, first + REQUESTS))
        counts.append(nodes.counted())
    if refused > ROUNDS * REQUESTS // 50:  # some may be, if the machine is busy
        sys.exit(f"instructions: {refused} of {ROUNDS * REQUESTS} requests were refused")
    return round(typical(counts) / REQUESTS)


def cases_of(n, kinds=("", RANGE), operations=("get", "put")):
    return {f"{kind}{operation}, {n} node{'s' * (n > 1)}, depth {depth}": (kind, operation, depth)
            for kind in kinds for operation in operations for depth in DEPTHS}


def fill(c, kind):
    """Returns the id of a bucket of that kind, which has all keys."""
    bucket = {RANGE: create_range_bucket, STRONG: create_strong_bucket}[kind](c) if kind else 0
    for operation in ("put", "add") if kind == STRONG else ("put",):
        wait_until("all keys are stored", lambda: load(c, bucket, operation, 16, range(KEYS)) == 0,
                   START_S)
    time.sleep(SETTLE_S)
    return bucket


def measure(build, pb, n, cases, typical=statistics.median):
    """{case: instructions per request} of n nodes."""
    if not cases:
        return {}
    directory = tempfile.mkdtemp(prefix="quoit-instructions-")
    nodes = Nodes(directory)
    found = {}
    try:
        nodes.start(build, n)
        c = nodes.connect(pb)
        buckets = {}
        for case, (kind, operation, depth) in cases.items():
            if kind not in buckets:
                buckets[kind] = fill(c, kind)
            found[case] = per_request(nodes, c, buckets[kind], operation, depth, typical)
    finally:
        nodes.stop()
        shutil.rmtree(directory)
    return found


def compare(found):
    """Prints all; returns those that have grown too much."""
    recorded = json.loads(RECORDED.read_text(encoding="utf-8"))
    grown = []
    for case, n in found.items():
        if case.startswith(RANGE):
            hashed = case.removeprefix(RANGE)
            factor = n / found[hashed]
            print(f"{case:30} {n:>8,}   {factor:.3f} times as many")
            grown += [hashed, case] if factor > RANGE_FACTOR_MAX else []
            continue
        growth = n / recorded[case] - 1
        advice = "   fewer: keep that, with --record" if growth < -GROWTH_MAX else ""
        print(f"{case:30} {n:>8,}   recorded {recorded[case]:>8,}   {growth:+.1%}{advice}")
        if growth > GROWTH_MAX:
            grown.append(case)
    return grown


def compare_builds(build, other, pb):
    is_grown = False
    for n in 1, 3:
        cases = cases_of(n, [STRONG], ("get", "put", "add"))
        ours, theirs = (measure(b, pb, n, cases, lower_quartile) for b in (build, other))
        for case in cases:
            growth = ours[case] / theirs[case] - 1
            print(f"{case:30} {ours[case]:>8,}   beside {theirs[case]:>8,}   {growth:+.2%}",
                  flush=True)
            is_grown |= growth > BESIDE_GROWTH_MAX
    if is_grown:
        sys.exit(f"instructions: over {BESIDE_GROWTH_MAX:.0%} more than in {other}")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default="build", type=pathlib.Path)
    parser.add_argument("--record", action="store_true", help="write down what is found")
    parser.add_argument("--beside", type=pathlib.Path, metavar="OTHER",
                        help="compare strong requests with those of this other build")
    args = parser.parse_args()
    if not shutil.which("valgrind"):
        sys.exit("instructions: valgrind is missing: scripts/setup check installs it")
    with tempfile.TemporaryDirectory() as scratch:
        pb = client.load_schemas(HERE.parents[1] / "proto", scratch)
    if args.beside:
        return compare_builds(args.build, args.beside, pb)
    wanted = [*cases_of(1), *cases_of(3)]
    for _ in range(1 + REPEATS):  # on a busy machine nodes ask each other more than once
        found = {}
        for n in 1, 3:
            found |= measure(args.build, pb, n,
                             {case: what for case, what in cases_of(n).items() if case in wanted})
        if args.record:
            kept = {case: n for case, n in found.items() if not case.startswith(RANGE)}
            RECORDED.write_text(json.dumps(kept, indent=1) + "\n", encoding="utf-8")
        wanted = compare(found)
        if not wanted:
            return
    sys.exit(f"instructions: far above what is recorded, or in a range bucket above "
             f"{RANGE_FACTOR_MAX} times as many: {'; '.join(wanted)}. If growth is worth that, "
             "say why and run this with --record. Recorded is what `meson setup build` makes.")


if __name__ == "__main__":
    main()
