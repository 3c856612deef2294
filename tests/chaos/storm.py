"""storm: strong keys under all faults, one after the other, while the clients never rest.

A cluster grows in *stages*, for instance to 1, 3 and 5 nodes. Each stage has its own keys and its
own history, which begins before the cluster grows and is checked at the stage's end. After each
fault every lane of clients must write again. A light load of `lww` keys shares the partitions.

    kill      kill -9 of one node, of several or of all; they start again at once, or later
    restart   SIGTERM, and a new start
    stop      SIGSTOP of one node and then of another: old leaders wake up with old requests
    cut       one of the cuts of partitions.py, or two in a row
    clock     a wall clock jumps ahead or back, by less than a second or by hours
    move      a new node is added and an old one drained, while members are killed
    replace   a node dies or hangs, and a new one is made from the others, while members are killed.
              One that hung wakes up afterwards
"""

import collections
import contextlib
import time

import clocks
from cluster import wait_until
from faked_clock import FILE_READ_S
from load import Failed
from moves import Killer, Moving
from network import Network
from partitions import CUTS, SPLIT_NODES_MIN
from strong_checks import WORKLOADS, shortfalls, violations
from strong_load import ANY_NODE, BUCKET, FIRST_NODE, ROUTED, Library, StrongLoad
from trial import HEALED_S, Skip, Violated

BUCKET_STRONG, CHANGE_REPLACE = 1, 5
JUMPS_S = (0.4, -0.4, 5, -5, clocks.JUMP, -clocks.JUMP)
WRITES_MIN = 20  # of each workload in a stage
TIMEOUT_MS = 2500  # of a call; some faults last longer


class Storm(Moving):
    """n counts a spare node too. `lacks` says which faults cannot be made here, and why."""

    OFF_LOOPBACK = ("--insecure",)  # options that let a node listen there
    WORKERS = (2, 1, 3)  # so that requests also pass between workers

    def __init__(self, tools, directory, n, seed, strong_rate, no_network=None, no_clocks=None,
                 options=(), timeouts_ms=(TIMEOUT_MS,), **more):
        self.lacks = {name: why for name, why in (("cut", no_network), ("clock", no_clocks)) if why}
        self.network = None if no_network else Network(n)
        super().__init__(tools, directory, n, seed, hosts=self.network and self.network.hosts,
                         options=[*self.OFF_LOOPBACK, *options] if self.network else options,
                         **more)
        self.strong_rate, self.timeouts_ms = strong_rate, timeouts_ms
        self.libquoit = self.strong = None
        self.faults = FAULTS
        for node in self.nodes:
            node.wrap = self.network.inside(node.index) if self.network else []
        try:
            if not no_clocks:
                clocks.give_clocks(self)
        except Skip as why:
            self.lacks["clock"] = str(why)

    def __exit__(self, *_):
        if self.strong is not None:
            self.strong.ending.set()
        if self.libquoit is not None:
            self.libquoit.kill()
        super().__exit__()
        if self.network is not None:
            self.network.close()

    def begin(self):
        super().begin()
        self.load.purges = "--purge-age" in self.cluster.options
        self.libquoit = self.open_library(self.create_bucket())
        self._learn(ROUTED)
        self._learn(ANY_NODE)

    def create_bucket(self):
        return self.ask("bucket", "CREATE", BUCKET.encode(), kind=BUCKET_STRONG)[BUCKET.encode()]

    def open_library(self, bucket):
        return Library(self.tools.strong_client, bucket, self.cluster.addresses)

    def open_load(self, *arguments):
        return StrongLoad(*arguments)

    def violations(self, history):
        return violations(history)

    def shortfalls(self, history):
        return shortfalls(history, WRITES_MIN)

    def _learn(self, handle):
        wait_until("the library finds the bucket", lambda: self.libquoit.learn(handle, TIMEOUT_MS))

    def end(self, converge=None):
        self.libquoit.close()
        super().end()

    def begin_stage(self, n):
        self.strong = self.open_load(self.libquoit, lambda: [m for m in self.members if m.runs()],
                                     n, self.seed, self.strong_rate, self.timeouts_ms)
        self.wait_writes("at first")
        if new := self.spares[:n - len(self.members)]:
            with self.fault_named("grow"):
                self.join(new)
                self.change(adds=new)

    def wait_writes(self, when):
        """Until each lane has written once more, with all members running."""
        before, until = self.strong.n_written.copy(), time.monotonic() + HEALED_S
        while True:
            for node in self.members:
                node.check_runs()
            if not (behind := self.strong.lanes_behind(before)):
                return
            if time.monotonic() > until:
                raise Violated(f"{when}, no write within {HEALED_S:.0f} s in {', '.join(behind)}")
            self.run_for(0.02)

    @contextlib.contextmanager
    def fault_named(self, name):
        fault = self.strong.begin_fault(name)
        try:
            yield fault
        finally:
            fault.ended_ns = self.strong.now_ns()
        for node in self.members:
            node.wait_stores(level=3)
            self._learn(FIRST_NODE + node.index)
        self.wait_writes(f"after the fault {name}")

    def can(self, name):
        return name not in self.lacks and (len(self.members) > 1 or name in ALONE)

    def strike(self, name, rng, seconds):
        """Makes a fault of about this length, and ends it."""
        with self.fault_named(name) as fault:
            fault.value = self.faults[name](self, rng, seconds)
        self.tell(f"{len(self.members)} nodes, {name}: {fault.value}")

    def end_stage(self, converge):
        """Checks the stage's history, and returns it."""
        history, until = self.strong.history, time.monotonic() + HEALED_S
        while self.shortfalls(history) and time.monotonic() < until:
            self.wait_writes("at the end")
        self.strong.end(HEALED_S)
        if found := self.violations(history):
            first = "\n".join(f"  key {key}: {sentence}" for key, sentence in found[:10])
            raise Violated(f"{len(found)} answers cannot be true:\n{first}")
        if short := self.shortfalls(history):
            raise Failed("too little was done: " + "; ".join(short))
        if converge:
            self.load.pause()
            self.cluster.wait_equal(HEALED_S, self.members)
            self.load.start()
        return history


def names(nodes):
    return ", ".join(node.name for node in nodes)


def kill(t, rng, seconds):
    victims = rng.sample(t.members, rng.choice([1, rng.randint(1, len(t.members))]))
    for node in victims:
        node.check_runs()
        node.process.kill()
    for node in victims:
        node.kill()
    t.run_for(down_s := rng.choice([0.0, seconds, seconds]))
    for node in victims:
        t.restart(node)
    return f"{names(victims)} for {down_s:.1f} s"


def restart(t, rng, _seconds):
    node = rng.choice(t.members)
    node.terminate()
    t.restart(node)
    return node.name


def stop(t, rng, seconds):
    victims = rng.sample(t.members, min(2, len(t.members)))
    for node in victims:
        node.suspend()
        t.run_for(seconds)
        node.resume()
    return f"{names(victims)} for {seconds:.1f} s each"


class AmongMembers:
    """The network, with the members numbered from 0, as the cuts expect it."""

    def __init__(self, t):
        self.network, self.members = t.network, t.members

    def drop(self, sender, receiver):
        self.network.drop(self.members[sender].index, self.members[receiver].index)

    def cut(self, a, b):
        self.drop(a, b)
        self.drop(b, a)


def cut(t, rng, seconds):
    kinds, made = [k for k in CUTS if k != "split" or len(t.members) >= SPLIT_NODES_MIN], []
    for kind in rng.choices(kinds, k=rng.randint(1, 2)):
        hit = CUTS[kind](AmongMembers(t), rng, len(t.members))
        t.run_for(seconds)
        t.network.heal()
        made.append(f"{kind} {names(t.members[i] for i in hit)} for {seconds:.1f} s")
    return ", then ".join(made)


def clock(t, rng, seconds):
    node, jump_s = rng.choice(t.members), rng.choice(JUMPS_S)
    if len(t.members) == 1:  # a single node would believe a jump ahead, and keep that time
        jump_s = -abs(jump_s)
    clocks.set_clock(node, jump_s)
    t.run_for(FILE_READ_S + seconds)
    clocks.set_clock(node, 0)
    t.run_for(FILE_READ_S)
    return f"{node.name} {jump_s:+} s for {FILE_READ_S + seconds:.1f} s"


def move(t, rng, seconds):
    new, old = t.spares[0], rng.choice(t.members)
    t.join([new])
    killer = Killer(t, rng, rng.randint(0, int(seconds)))
    t.change(adds=[new], drains=[old], meanwhile=killer, afterwards=killer.finish)
    return f"{new.name} for {old.name}, {len(killer.gaps)} kills meanwhile"


def replace(t, rng, seconds, old=None, more=()):
    """more: changes of the same plan."""
    new, old, hangs = t.spares[0], old or rng.choice(t.members), rng.random() < 0.5
    t.join([new])
    if hangs:
        old.suspend()
    else:
        old.kill()
    t.members.remove(old)
    t.members.append(new)
    killer = Killer(t, rng, rng.randint(0, int(seconds)))
    t.change(others=[{"kind": CHANGE_REPLACE, "node": old.name.encode(), "by": new.name.encode()},
                     *more], meanwhile=killer, afterwards=killer.finish)
    if hangs:
        old.resume()
        t.run_for(seconds)
        old.kill()
    return f"{new.name} for {old.name}, which {'hung' if hangs else 'died'}, " \
           f"{len(killer.gaps)} kills meanwhile"


FAULTS = {f.__name__: f for f in (kill, restart, stop, cut, clock, move, replace)}
ALONE = ("kill", "restart", "stop", "clock")  # what can be done to a single node


class Storms:
    """The part of scripts/chaos. keep(name, history) gets each stage's history, also a bad one."""
    name = "strong"

    def __init__(self, sizes, n_replicas, keep):
        self.sizes, self.n_replicas, self.keep, self.lines = sizes, n_replicas, keep, []

    def what_holds(self, history):
        return f"{', '.join(w + 's' for w in WORKLOADS)} hold on {len(history.by_key()):,} keys"

    def _stage(self, t, rng, n, until):
        t.begin_stage(n)
        while True:
            for name in filter(t.can, rng.sample(list(t.faults), len(t.faults))):
                t.strike(name, rng, rng.choice([rng.uniform(0.1, 1.5), rng.uniform(1.5, 4.0)]))
            if time.monotonic() >= until:
                break
        history = t.end_stage(converge=True)
        faults = collections.Counter(fault.f for fault in history.faults)
        self.lines += [f"{n} nodes, {min(n, self.n_replicas)} replicas: {self.what_holds(history)};"
                       f" {', '.join(f'{k} {name}' for name, k in sorted(faults.items()))}",
                       *("  " + line for line in history.figures())]

    def run(self, t, rng, until):
        for i, n in enumerate(self.sizes):
            now = time.monotonic()
            try:
                self._stage(t, rng, n, now + (until - now) / (len(self.sizes) - i))
            finally:
                if t.strong is not None:
                    self.keep(f"{self.name}-{n}-nodes-{min(n, self.n_replicas)}-replicas.jsonl",
                              t.strong.history)

    def summary(self):
        return self.lines
