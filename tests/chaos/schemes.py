"""schemes: the storm of strong keys, in buckets with partitions of their own.

The strong keys lie in a range bucket. The `lww` keys lie in a range, a list and a hash bucket. Two
faults come to those of storm.py:

    pin       three members get a tag, and partitions are pinned to it while members are killed.
              Then one of the three is replaced. Only tagged nodes may hold those partitions
    reopen    a partition is filled, dropped while a member hangs, and opened again. No node may
              show a dropped record, or miss one that was written afterwards

After each fault the range bucket is listed in both directions, and must have exactly the keys that
gets find.
"""

import json
import subprocess
import time

import storm
from cluster import QuoitError, wait_until
from load import ALL
from moves import Killer
from strong_load import BUCKET
from trial import HEALED_S, Violated

RANGE, LIST, HASH = 1, 2, 3
PINNED_NODES = 3
SPARE_KEYS = [b"spare:%d" % i for i in range(20)]  # of the list bucket; the checker knows none
# First byte of a key -> name and layout of its bucket.
LAYOUTS = {
    b"r": (b"ranges", {"scheme": RANGE, "at": [b"r2", b"r5", b"r7"]}),
    b"l": (b"lists", {"scheme": LIST, "listed": [b"l0", b"l1", b"spare"], "parts": 2}),
    b"h": (b"hashes", {"scheme": HASH, "parts": 4}),
}


def key_of(number):
    return b"%c%d:%06d" % (b"rlh"[number % 3], number % 10, number)


class OwnStorm(storm.Storm):
    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.faults = {**storm.FAULTS, "pin": pin, "reopen": reopen}
        self.ids = {}  # of the buckets, by name

    def _create(self, name, layout, kind=0):
        told = self.ask("call", bucket={"order": "BUCKET_CREATE_OWN", "layout": layout,
                                        "bucket": {"name": name, "kind": kind}})
        self.ids = {bucket.name: bucket.id for bucket in told.buckets}
        return self.ids[name]

    def prepare(self):
        ids = {first: self._create(*bucket) for first, bucket in LAYOUTS.items()}
        self.load_options.update(key_of=key_of, bucket_of=lambda key: ids[key[:1]])

    def create_bucket(self):
        return self._create(BUCKET.encode(), {"scheme": RANGE, "at": [b"co", b"l", b"r"]},
                            storm.BUCKET_STRONG)

    def keys(self, bucket, **which):
        return {"bucket": self.ids[bucket], **which}

    def intervals(self):
        """(interval, names of its holders) of all buckets."""
        told = self.ask("call", map={"details": True})
        return [(i, {told.members[m].name.decode() for m in i.holders}) for i in told.intervals]

    def _listed(self, node, *words):
        """The keys of the range bucket, or None if the command fails."""
        done = subprocess.run([self.tools.quoit, "-e", f"{node.host}:{node.client_port}", "ls",
                               "-b", "ranges", "-o", "json", *words], capture_output=True,
                              timeout=HEALED_S, check=False)
        lines = done.stdout.splitlines()
        return None if done.returncode else [json.loads(line)["key"].encode() for line in lines]

    def strike(self, name, rng, seconds):
        super().strike(name, rng, seconds)
        node, reverse = rng.choice(self.members), rng.random() < 0.5
        self.load.pause()
        found = self.load.sweep(node.index, ALL, [k for k in self.load.keys if k[:1] == b"r"])
        wanted, listed = sorted((key for key in found if found[key][0]), reverse=reverse), []

        def lists():
            listed[:] = [self._listed(node, *["--reverse"] * reverse)]
            return listed[0] is not None
        wait_until("the range bucket is listed", lists, HEALED_S)
        if listed[0] != wanted:
            raise Violated(f"ls through {node.name} is out of order, or differs from gets in "
                           f"{sorted(set(listed[0]) ^ set(wanted))}")
        self.load.start()

    def end_stage(self, converge):
        history = super().end_stage(converge)
        if converge:
            self.load.pause()
            self.load.converge([node.index for node in self.members], HEALED_S)
            self.load.start()
        return history


def tag(node, kind="CHANGE_TAG"):
    return {"kind": kind, "node": node.name.encode(), "tags": [b"eu"]}


def demand_pins(t, tagged, n_partitions):
    names = {node.name for node in tagged}

    def hold():
        pinned = [holders for interval, holders in t.intervals() if interval.tag == b"eu"]
        return pinned == [names] * n_partitions
    wait_until(f"the pinned partitions lie on {storm.names(tagged)}", hold, HEALED_S)


def pin(t, rng, seconds):
    tagged = rng.sample(t.members, PINNED_NODES)
    pinned = [t.keys(b"lists", prefix=b"l0"), t.keys(b"ranges", start=b"r2", end=b"r7"),
              t.keys(BUCKET.encode(), start=b"co", end=b"l")]
    t.change(others=[tag(node) for node in tagged])
    killer = Killer(t, rng, rng.randint(0, int(seconds)))
    t.change(others=[{"kind": "CHANGE_PIN", "keys": keys, "tag": b"eu"} for keys in pinned],
             meanwhile=killer, afterwards=killer.finish)
    demand_pins(t, tagged, 5)
    old, new = tagged[0], t.spares[0]
    told = storm.replace(t, rng, seconds, old, [tag(new)])
    demand_pins(t, [new, *tagged[1:]], 5)
    t.change(others=[{"kind": "CHANGE_PIN", "keys": keys, "tag": b"any"} for keys in pinned])
    t.change(others=[tag(node, "CHANGE_UNTAG") for node in [new, *tagged[1:]]])
    return f"on {storm.names(tagged)}, {len(killer.gaps)} kills meanwhile; then {told}"


def persist(t, node, what, *arguments):
    """A request for a spare key through this node, until it is answered."""
    until = time.monotonic() + HEALED_S
    while True:
        try:
            with node.client() as c:
                return getattr(c, what)(*arguments, bucket=t.ids[b"lists"])
        except (OSError, QuoitError):
            if time.monotonic() > until:
                raise
            t.run_for(0.05)


def reopen(t, rng, seconds):
    spare, hung = t.keys(b"lists", prefix=b"spare"), rng.choice(t.members)
    others = [node for node in t.members if node is not hung]
    for key in SPARE_KEYS:
        persist(t, rng.choice(t.members), "put", key, b"dropped")
    hung.suspend()
    t.members.remove(hung)
    t.change(others=[{"kind": "CHANGE_DROP", "keys": spare}])
    t.run_for(seconds)
    t.members.append(hung)
    hung.resume()
    t.change(others=[{"kind": "CHANGE_OPEN", "keys": spare, "parts": 2}])
    wait_until("the opened partitions take writes", lambda: all(
        i.partition and not i.waits for i, _ in t.intervals()), HEALED_S)
    written = rng.sample(SPARE_KEYS, len(SPARE_KEYS) // 2)
    for key in written:
        persist(t, rng.choice(others), "put", key, b"new")
    for node in t.members:
        for key in SPARE_KEYS:
            if (value := persist(t, node, "get", key).value) != (b"new" if key in written else b""):
                raise Violated(f"after a drop and an open {node.name} reads {key} as {value}")
    return f"{hung.name} hung for {seconds:.1f} s"


class OwnStorms(storm.Storms):
    name = "schemes"
