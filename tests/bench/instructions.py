#!/usr/bin/python3
"""instructions: how many a request takes, in all nodes together.

Times depend on the machine and on who else uses it; instructions hardly do. So this is the figure
that is kept (instructions.json), and a change that makes one of them grow by more than a tenth is
refused. What the kernel does is not in it.

One node, and a cluster of three, are filled and then started again under callgrind, with one worker
each and a fixed seed. A client sends requests for a few dozen keys, alone or sixteen in one
write, and waits for all answers before the next.

A ping makes a node's callgrind write down its count and begin anew, so a round is counted from one
ping to the next. The count must not depend on the machine's speed:
- Work that goes by the clock is not counted: gossip, upkeep, statistics, writing the data file.
- Lateness can only add work to a round, such as a hedged read. So the cheapest round counts.
- Puts wait for all replicas. A third replica that lags would do several puts in one wake-up.

Then the same requests go to a range bucket, and to nodes with WORKERS workers. There the client is
connected to the first worker. Its keys belong to all workers in turn (forwarded), or all to the
first (routed). The forwarded cases are the worst that a node meets: no other client shares a
wake-up, and of sixteen requests each worker gets two.

--beside OTHER counts gets, puts and adds in a strong bucket instead, of this build and of another,
and fails if this one takes over BESIDE_GROWTH_MAX more.

With --setups it counts gets and puts at depth 16 in each of SETUPS, or in those named, and prints
the ratios to OTHER. There SETUP_CLIENTS clients send at once, as on a busy node.

    tests/bench/instructions.py [--build build] [--record]     --record: writes instructions.json
    tests/bench/instructions.py [--build build] --beside ../old/build [--setups [NAME...]]
"""
import argparse
import contextlib
import dataclasses
import itertools
import json
import pathlib
import re
import shutil
import signal
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "e2e/common"))

import client                                        # noqa: E402
import rig                                           # noqa: E402
from harness import check, comes_true, n_accepted, wait_until    # noqa: E402

RECORDED = HERE / "instructions.json"
GROWTH_MAX = 0.10
RANGE = "range "  # what the name of a case in the range bucket begins with
STRONG = "strong "  # likewise, in the strong bucket
FORWARDED, ROUTED = "forwarded ", "routed "  # likewise, with WORKERS workers
WORKERS = 8
# Kinds that are not recorded, and their bounds against the plain case. Range puts take about 1.15,
# and may grow as far as other requests may.
FACTORS_MAX = {RANGE: 1.25, ROUTED: 1.2}
BESIDE_GROWTH_MAX = 0.01
RANGE_BOUNDS = [b"key-2", b"key-3", b"key-4"]
VALUE = b"v" * 100
DEPTHS = (1, 16)
REQUESTS = 48  # of a round: each for a key of its own; a multiple of each depth
ROUNDS = 12
DEADLINE_MS = 60_000  # a node takes fifty times as long as it does without callgrind
PING_FUNCTION = "quoit__ping_request__init"  # called once for each ping, and for nothing else
# What goes by the clock. Callgrind toggles at each of these, so none may call another.
UNCOUNTED = ("main", "apply_main", "scrubber_main", "pair_next", "store_log_leaves", "purge_go_on",
             "take_look", "request_counts_turn", "slot_load_turn", "on_usage_timer")


@dataclasses.dataclass(frozen=True)
class Setup:
    n: int = 3
    workers: int = 1
    has_tenant: bool = False     # TLS, a user with rights for one key prefix, and a limit
    has_feed: bool = False
    is_list: bool = False
    has_sort_keys: bool = False  # and a time to live
    has_runs: bool = False
    has_dead_node: bool = False


SETUPS = {"plain": Setup(), "tenant": Setup(has_tenant=True), "feed": Setup(has_feed=True),
          "list": Setup(is_list=True), "sort-keys": Setup(has_sort_keys=True),
          "workers": Setup(workers=4), "runs": Setup(has_runs=True),
          "dead-node": Setup(has_dead_node=True),
          "all": Setup(3, 4, True, True, True, True, True, True), "five-nodes": Setup(n=5)}
SETUP_ROUNDS = 6
SETUP_CLIENTS = 24  # each sends 16 requests in a round
TENANT = "acme"
METRICS_S = 3  # the workers' figures reach the metrics once a second


class Nodes(rig.Cluster):
    extra_options = ()

    def __init__(self, build, n, partitions, workers, more=(), **options):
        build = build.resolve()
        super().__init__(n, programs=(build / "server/quoitd", build / "client/quoit"),
                         partitions=partitions, workers=workers, slow_request="1h",
                         more=(*self.extra_options, *more), **options)
        self.counts, self.wrap = rig.scratch(), []

    def program(self, i):
        return [*self.wrap, *super().program(i)]

    def restart_under_callgrind(self):
        """A clean stop brings all records into the data file."""
        self.stop()
        self.wrap = ["valgrind", "--tool=callgrind", f"--callgrind-out-file={self.counts}/%p",
                     f"--dump-before={PING_FUNCTION}", "--dump-line=no", "--fair-sched=yes",
                     *(f"--toggle-collect={name}" for name in UNCOUNTED), "--collect-atstart=yes"]
        self.start()
        self.wait_healthy()

    def counted(self, clients):
        """Instructions of all nodes since the last call."""
        for c in clients:
            c.ping()
        totals, pids = [], set()
        for path in self.counts.glob("*.*"):  # the library's pings make further ones
            totals += re.findall(r"^totals: (\d+)", path.read_text(encoding="utf-8"), re.MULTILINE)
            pids.add(path.stem)
            path.unlink()
        check(len(pids) == len(clients), f"{len(pids)} of {len(clients)} nodes were counted")
        return sum(int(total) for total in totals)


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


def keys_of(c, kind):
    names = (b"key-%d" % i for i in itertools.count())
    if kind not in (FORWARDED, ROUTED):
        return list(itertools.islice(names, REQUESTS))
    ring = c.ring()
    workers = [i % WORKERS if kind == FORWARDED else 0 for i in range(REQUESTS)]
    return [next(key for key in names if client.worker_of(ring, key, WORKERS) == worker)
            for worker in workers]


def request(c, bucket, operation, name):
    key = c.key(name.replace(b"key", b"sum") if operation == "add" else name, bucket=bucket)
    if operation == "add":
        return c.request(update=c.pb.UpdateRequest(key=key, kind="UPDATE_ADD", amount=1))
    if operation == "get":
        return c.request(get=c.pb.GetRequest(key=key))
    return c.request(put=c.pb.PutRequest(key=key, value=VALUE, level=c.pb.LEVEL_ALL))


def frames_of(c: client.Client, requests: list) -> bytes:
    for made in requests:
        made.deadline_ms, made.hlc = DEADLINE_MS, c.hlc
    return b"".join(client.frame(made.SerializeToString()) for made in requests)


def send_all(c: client.Client, requests: list, depth: int) -> int:
    """Sends `depth` requests at a time. Returns how many were refused."""
    refused = 0
    for first in range(0, len(requests), depth):
        together = requests[first:][:depth]
        c.send_bytes(frames_of(c, together))
        refused += sum(c.receive().HasField("error") for _ in together)
    return refused


def load(c, bucket, keys, operation, depth):
    """One request for each key. Returns how many were refused."""
    return send_all(c, [request(c, bucket, operation, key) for key in keys], depth)


def per_request(nodes, clients, buckets, cases):
    """The cases take turns, so that a spell of background work spoils few rounds of each."""
    counts = {case: [] for case in cases}
    nodes.counted(clients)
    for _ in range(ROUNDS):
        for case, (kind, operation, depth) in cases.items():
            refused = load(clients[0], *buckets[kind], operation, depth)
            count = nodes.counted(clients)
            counts[case] += [] if refused else [count]  # a busy machine may refuse, which is cheap
    check(all(counts.values()), f"a case had refusals in each round: {counts}")
    return {case: round(min(rounds) / REQUESTS) for case, rounds in counts.items()}


def cases_of(n, kinds=("", RANGE), operations=("get", "put")):
    return {f"{kind}{operation}, {n} node{'s' * (n > 1)}, depth {depth}": (kind, operation, depth)
            for kind in kinds for operation in operations for depth in DEPTHS}


def fill(c, kind):
    """Returns the id of a bucket of that kind, and the keys that it now has."""
    create = {RANGE: create_range_bucket, STRONG: create_strong_bucket}.get(kind)
    bucket, keys = create(c) if create else 0, keys_of(c, kind)
    for operation in ("put", "add") if kind == STRONG else ("put",):
        wait_until("all keys are stored", lambda: load(c, bucket, keys, operation, 16) == 0)
    return bucket, keys


def measure(build, n, cases, partitions=None, workers=1):
    """{case: instructions per request} of n nodes."""
    with Nodes(build, n, partitions, workers) as nodes, contextlib.ExitStack() as stack:
        nodes.wait_healthy()
        with nodes.client() as c:
            buckets = {kind: fill(c, kind) for kind in sorted({k for k, _, _ in cases.values()})}
        nodes.restart_under_callgrind()
        # Until each worker has a link to every other one, requests take a further step.
        wait_until("all links are up", lambda: all(
            n_accepted(nodes.peers[i]) >= (n - 1) * workers * workers for i in range(n)))
        clients = [stack.enter_context(nodes.client(i)) for i in range(n)]
        clients[0].hello(worker=1)
        found = {}
        for reads in True, False:  # gets first, while their records are in the data file
            found |= per_request(nodes, clients, buckets, {
                case: what for case, what in cases.items() if (what[1] == "get") == reads})
        return found


def compare(found):
    """Prints all; returns those that have grown too much."""
    recorded = json.loads(RECORDED.read_text(encoding="utf-8"))
    grown = []
    for case, n in found.items():
        kind = next((k for k in (RANGE, FORWARDED, ROUTED) if case.startswith(k)), "")
        plain = case.removeprefix(kind)
        factor = n / found[plain]
        line = f"{case:34} {n:>8,}" + (f"   {factor:.3f} times as many" if kind else "")
        if kind in FACTORS_MAX:
            print(line)
            grown += [plain, case] if factor > FACTORS_MAX[kind] else []
            continue
        growth = n / recorded[case] - 1
        advice = "   fewer: keep that, with --record" if growth < -GROWTH_MAX else ""
        print(f"{line}   recorded {recorded[case]:>8,}   {growth:+.1%}{advice}")
        if growth > GROWTH_MAX:
            grown.append(case)
    return grown


def compare_builds(build, other):
    is_grown = False
    for n in 1, 3:
        cases = cases_of(n, [STRONG], ("get", "put", "add"))
        ours, theirs = (measure(b, n, cases) for b in (build, other))
        for case in cases:
            growth = ours[case] / theirs[case] - 1
            print(f"{case:30} {ours[case]:>8,}   beside {theirs[case]:>8,}   {growth:+.2%}",
                  flush=True)
            is_grown |= growth > BESIDE_GROWTH_MAX
    if is_grown:
        sys.exit(f"instructions: over {BESIDE_GROWTH_MAX:.0%} more than in {other}")


def prepare(nodes: Nodes, setup: Setup) -> int:
    """Returns the id of the bucket."""
    nodes.run("admin bucket create shop",
              *(["--feed", "1h"] if setup.has_feed else []),
              *(["--ttl", "1d"] if setup.has_sort_keys else []),
              *(["--by", "list", "--listed", TENANT, "--parts", "16"] if setup.is_list else []))
    with nodes.client() as c:
        bucket = c.bucket("LIST")[b"shop"]
    if setup.has_tenant:
        nodes.run("admin limit set shop", *([TENANT] if setup.is_list else []),
                  "--rate", "1000000", "--quota", "10GiB")
        nodes.run(f"admin role add {TENANT}")
        nodes.run(f"admin role grant {TENANT} read,write --bucket shop --prefix {TENANT}:")
        nodes.add_user(TENANT, roles=[TENANT])
    return bucket


def setup_keys(c: client.Client, setup: Setup, bucket: int) -> list:
    """The keys of each client. The first node has a replica of each."""
    ring = c.ring()
    names = (f"{TENANT}:key-{i}".encode() for i in itertools.count())
    if setup.n > ring.n_slots:
        names = (name for name in names if any(member.name == b"n0" for member in client.owners_of(
            ring, client.partition_of(ring, name, bucket))))
    return [[c.key(name, b"2027-01-31" * setup.has_sort_keys, bucket)
             for name in itertools.islice(names, 16)] for _ in range(SETUP_CLIENTS)]


def load_setup(clients: list[client.Client], level: str, keys: list, operation: str) -> int:
    """All clients send at once. Returns how many requests were refused."""
    fields = {"value": VALUE, "level": level} if operation == "put" else {}
    writes = [frames_of(c, [c.request(**{operation: {"key": key, **fields}}) for key in its])
              for c, its in zip(clients, keys)]
    for c, frames in zip(clients, writes):
        c.send_bytes(frames)
    return sum(c.receive().HasField("error") for c, its in zip(clients, keys) for _ in its)


def measure_setup(build: pathlib.Path, setup: Setup) -> dict[str, int]:
    """Instructions per get and put, and the percentage of requests that ended in a batch."""
    runs = ("--sorted-runs", "always") if setup.has_runs else ()
    user = TENANT if setup.has_tenant else "root"
    living = range(setup.n - setup.has_dead_node)
    with Nodes(build, setup.n, 64, setup.workers, runs, tls=setup.has_tenant,
               monitors=True) as nodes, contextlib.ExitStack() as stack:
        nodes.wait_healthy()
        bucket = prepare(nodes, setup)
        with nodes.client() as c:
            keys = setup_keys(c, setup, bucket)
            wait_until("all keys are stored",
                       lambda: not load_setup([c] * SETUP_CLIENTS, "LEVEL_ALL", keys, "put"))
        nodes.restart_under_callgrind()
        if setup.has_dead_node:
            logged = len(nodes.log(0))
            nodes.stop([setup.n - 1], signal.SIGKILL)
            wait_until("the node is down", lambda: "member is down" in nodes.log(0)[logged:])
        clients = [stack.enter_context(nodes.client(i, user)) for i in living]
        loaders = [stack.enter_context(nodes.client(0, user)) for _ in keys]
        for i, c in enumerate(loaders):
            c.hello(worker=1 + i % setup.workers)
        nodes.counted(clients)
        level = "LEVEL_QUORUM" if setup.has_dead_node else "LEVEL_ALL"
        found, n_round = {}, sum(map(len, keys))
        for operation in "get", "put":
            counts = [(load_setup(loaders, level, keys, operation), nodes.counted(clients))
                      for _ in range(SETUP_ROUNDS)]
            check(not all(refused for refused, _ in counts), "each round had refusals")
            found[operation] = round(min(n for refused, n in counts if not refused) / n_round)
        n_sent, batched = 2 * SETUP_ROUNDS * n_round, "quoit_batched_requests_total"
        if batched in nodes.scrape(0):
            comes_true(lambda: nodes.total(batched, [0]) >= n_sent, METRICS_S)
            n_ended = nodes.total(batched, [0]) - nodes.total("quoit_batch_handovers_total", [0])
            found["batched"] = round(100 * n_ended / n_sent)
        return found


def compare_setups(build: pathlib.Path, other: pathlib.Path, names: list[str]) -> None:
    for name in names:
        ours, theirs = (measure_setup(b, SETUPS[name]) for b in (build, other))
        ratios = "".join(f"   {op} {ours[op]:>6,} / {theirs[op]:>6,} = {ours[op] / theirs[op]:.2f}"
                         for op in ("get", "put"))
        print(f"{name:10}{ratios}   in batches {ours.get('batched', 0)} %", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default="build", type=pathlib.Path)
    parser.add_argument("--record", action="store_true", help="write down what is found")
    parser.add_argument("--beside", type=pathlib.Path, metavar="OTHER",
                        help="compare strong requests with those of this other build")
    parser.add_argument("--setups", nargs="*", choices=SETUPS, metavar="NAME",
                        help=f"with --beside: compare gets and puts in {', '.join(SETUPS)}")
    parser.add_argument("--sorted-runs", metavar="MODE", help="as for quoitd")
    args = parser.parse_args()
    if args.sorted_runs:
        Nodes.extra_options = ("--sorted-runs", args.sorted_runs)
    if not shutil.which("valgrind"):
        sys.exit("instructions: valgrind is missing: scripts/setup check installs it")
    if args.setups is not None:
        if not args.beside:
            parser.error("--setups needs --beside")
        return compare_setups(args.build, args.beside, args.setups or list(SETUPS))
    if args.beside:
        return compare_builds(args.build, args.beside)
    # Three nodes get few partitions, since they compare all of them after a start.
    found = measure(args.build, 1, cases_of(1)) | measure(args.build, 3, cases_of(3), 64)
    for n in 1, 3:
        found |= measure(args.build, n, cases_of(n, (FORWARDED, ROUTED)), 64, WORKERS)
    if args.record:
        kept = {case: n for case, n in found.items() if not case.startswith(tuple(FACTORS_MAX))}
        RECORDED.write_text(json.dumps(kept, indent=1) + "\n", encoding="utf-8")
    if grown := compare(found):
        sys.exit(f"instructions: far above what is recorded, or above the plain case: "
                 f"{'; '.join(grown)}. If growth is worth that, "
                 "say why and run this with --record. Recorded is what `meson setup build` makes.")


if __name__ == "__main__":
    main()
