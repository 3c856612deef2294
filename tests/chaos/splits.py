"""splits: the storm of schemes.py, while partitions are split and merged all the time.

Two threads work beside the clients, with the command, and go on through the faults:

    cutter    splits and merges at random keys. It rests while the storm has a job of its own,
              which its plans would replace. The steward never rests, and has tiny limits
    lister    writes some keys, deletes them as a range, and lists a bucket a few keys at a time,
              each page by the token of the last. *Steady* keys, which are written once, must come
              exactly once; no key may come twice, out of order, or after its range was deleted
"""

import collections
import itertools
import json
import random
import subprocess
import threading

import schemes
import storm
from cluster import QuoitError, die_with_parent, wait_until
from load import Failed
from strong_checks import WORKLOADS
from strong_load import BUCKET
from trial import HEALED_S, Violated

OPTIONS = ["--steward-every", "100ms"]
POLICY = {"split_bytes": 64 << 10, "split_rate": 40}
POLICY_FIELDS = ("POLICY_SPLIT_BYTES", "POLICY_SPLIT_RATE")
STEADY_KEYS, STEADY_VALUE = 200, b"s" * 4000  # of each bucket: twelve times its split size
PASSING_KEYS = 12  # of one range delete
# Name of a bucket -> how its keys begin, up to a number.
STEMS = {"ranges": [f"r{i}:" for i in range(10)], "lists": [f"l{i}:" for i in range(10)],
         "hashes": [f"h{i}:" for i in range(10)], BUCKET: [f"{w}/" for w in WORKLOADS]}
ORDERED = ("ranges", BUCKET)
OURS = "~"  # in the lister's keys, of which the checkers know nothing
WITH_JOBS = ("move", "replace")


def steady_keys(bucket):
    stems = itertools.cycle(STEMS[bucket])
    return [f"{next(stems)}{i * 10:06}{OURS}" for i in range(STEADY_KEYS)]


def fault_of_listing(listed, steady, gone, reverse):
    """What is wrong with the keys that the pages gave, or None. reverse None: in any order."""
    if twice := [key for key, n in collections.Counter(listed).items() if n > 1]:
        return f"gives {twice[:5]} twice"
    if missing := sorted(set(steady) - set(listed)):
        return f"lacks {missing[:5]}"
    if back := sorted(gone.intersection(listed)):
        return f"gives {back[:5]}, which were deleted"
    if reverse is not None and listed != sorted(listed, reverse=reverse):
        return "is out of order"
    return None


class Beside(threading.Thread):
    """Calls turn() again and again, with the lock held."""

    PAUSE_S = (0.01, 0.1)

    def __init__(self, t):
        super().__init__(daemon=True)
        self.t, self.rng = t, random.Random(f"{t.seed}/{type(self).__name__}")
        self.lock, self.ending, self.failure = threading.Lock(), threading.Event(), None
        self.done = collections.Counter()

    def run(self):
        try:
            while not self.ending.wait(self.rng.uniform(*self.PAUSE_S)):
                with self.lock:
                    self.turn()
        except Exception as failure:  # raised by the storm
            self.failure = failure

    def quoit(self, *words):
        """Its output, or None if it fails."""
        ends = [f"{node.host}:{node.client_port}" for node in list(self.t.members)]
        self.rng.shuffle(ends)
        with subprocess.Popen([self.t.tools.quoit, "-e", ",".join(ends), "-q", "-t", "2s", "-o",
                               "json", *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              preexec_fn=die_with_parent) as process:
            try:
                out, err = process.communicate(timeout=HEALED_S)
            except subprocess.TimeoutExpired:
                process.kill()
                raise Failed(f"`quoit {' '.join(words)}` does not end") from None
        if process.returncode < 0 or process.returncode == 2:
            raise Failed(f"`quoit {' '.join(words)}` ends with {process.returncode}: {err}")
        return None if process.returncode else out

    def client(self):
        return self.rng.choice(list(self.t.members)).client(timeout_s=2.0)


class Cutter(Beside):
    BUCKETS = (BUCKET, *STEMS)  # strong keys are cut twice as often as the others

    def __init__(self, t):
        super().__init__(t)
        self.epoch, self.bounds = 0, set()

    def _count(self):
        """Bounds that have come or gone since the last look, also those of the steward."""
        try:
            with self.client() as c:
                told = c.call(map={})
        except (OSError, QuoitError):
            return
        if told.epoch <= self.epoch:
            return
        bounds = {(interval.bucket, interval.low) for interval in told.intervals}
        if self.epoch:
            self.done.update(split=len(bounds - self.bounds), merge=len(self.bounds - bounds))
        self.epoch, self.bounds = told.epoch, bounds

    def _key(self, bucket):
        stem = self.rng.choice(STEMS[bucket])
        if bucket == BUCKET:  # among the lanes of strong_load.py
            return f"{stem}{len(self.t.members)}-{self.rng.randrange(4)}/{self.rng.randrange(10)}"
        return stem + self.rng.choice([f"{self.rng.randrange(2000):06}", OURS])

    def turn(self):
        bucket = self.rng.choice(self.BUCKETS)
        verb, chance = self.rng.choice(["split", "merge"]), self.rng.random()
        if bucket in ORDERED:
            low, high = sorted([self._key(bucket), self._key(bucket)])
            some = ["--at", f"{low},{high}~"] if verb == "split" else \
                ["--start", low[:2], "--end", high + "~"]
        else:
            some = [self.rng.choice(STEMS[bucket])[:-1]] if bucket == "lists" else ["--all"]
            some += ["--parts", "2"] * (verb == "split")
        if verb == "merge" and chance < 0.5:
            some = ["--all"]
        self.quoit("admin", "partitions", verb, bucket, *some, "--yes",
                   *["--detach"] * (verb == "merge"))
        self._count()


class Lister(Beside):
    def __init__(self, t):
        super().__init__(t)
        self.numbers, self.gone = itertools.count(), collections.defaultdict(set)
        self.purged = set()

    def _delete_range(self, bucket):
        """A put with an unknown outcome may come at any later time, so its key is not watched."""
        number, written = next(self.numbers), set()
        try:
            with self.client() as c:
                for stem in self.rng.choices(STEMS[bucket], k=PASSING_KEYS):
                    key = f"{stem}{OURS}{number}/{len(written)}"
                    c.put(key.encode(), b"passing", bucket=self.t.ids[bucket.encode()])
                    written.add(key)
        except (OSError, QuoitError):
            pass
        for prefix in sorted({key.rpartition("/")[0] + "/" for key in written})[:2]:
            if self.quoit("del", "-b", bucket, "--prefix", prefix, "--yes") is not None:
                self.gone[bucket] |= {key for key in written if key.startswith(prefix)}
                self.done["range"] += 1

    def _list(self, bucket):
        reverse = self.rng.random() < 0.5 if bucket in ORDERED else None
        listed, token = [], ""
        while token is not None:
            out = self.quoit("ls", "-b", bucket, *["--reverse"] * bool(reverse), "--limit",
                             str(self.rng.choice([3, 30, 100, 200])), "--page", token)
            if self.ending.wait(0.01):
                return
            if out is None:
                continue
            lines = [json.loads(line) for line in out.splitlines()]
            listed += [line["key"] for line in lines if "key" in line]
            token = lines[-1].get("page") if lines else None
            self.done["page"] += 1
        if fault := fault_of_listing(listed, steady_keys(bucket), self.gone[bucket], reverse):
            raise Violated(f"`ls -b {bucket}{' --reverse' * bool(reverse)}`, continued by its "
                           f"tokens, {fault}")
        self.done["listing"] += 1

    def _count_purged(self, bucket):
        """A key that has neither a value nor a version shows that purge rounds do end."""
        try:
            with self.client() as c:
                for key in sorted(self.gone[bucket] - self.purged)[:PASSING_KEYS]:
                    if not c.get(key.encode(), bucket=self.t.ids[bucket.encode()]).version.hlc:
                        self.purged.add(key)
        except (OSError, QuoitError):
            pass

    def turn(self):
        bucket = list(STEMS)[self.done["listing"] % len(STEMS)]
        self._delete_range(bucket)
        self._list(bucket)
        self._count_purged(bucket)


class SplitStorm(schemes.OwnStorm):
    def __init__(self, *arguments, options=(), **more):
        super().__init__(*arguments, options=[*OPTIONS, *options], **more)
        self.faults = {name: storm.FAULTS[name] for name in ("kill", "stop", "cut", *WITH_JOBS)}
        self.faults.update({"second kill": storm.kill, "third kill": storm.kill})
        self.cutter, self.lister = Cutter(self), Lister(self)

    def __exit__(self, *_):
        self.cutter.ending.set()
        self.lister.ending.set()
        super().__exit__()

    def begin(self):
        super().begin()
        sets = sum(map(self.tools.pb.PolicyField.Value, POLICY_FIELDS))
        with self.members[0].client() as c:
            for bucket in STEMS:
                for key in steady_keys(bucket):
                    c.put(key.encode(), STEADY_VALUE, bucket=self.ids[bucket.encode()])
                c.call(bucket={"order": "BUCKET_SET_POLICY", "sets": sets,
                               "bucket": {"name": bucket.encode(), "policy": POLICY}})
        self.cutter.start()
        self.lister.start()

    def run_for(self, seconds):
        super().run_for(seconds)
        if failure := self.cutter.failure or self.lister.failure:
            raise failure

    def _listed(self, node, *words):
        listed = super()._listed(node, *words)
        return listed and [key for key in listed if OURS.encode() not in key]

    def begin_stage(self, n):
        with self.cutter.lock:
            super().begin_stage(n)

    def strike(self, name, rng, seconds):
        if name not in WITH_JOBS:
            super().strike(name, rng, seconds)
            return
        with self.cutter.lock:
            super().strike(name, rng, seconds)

    def n_deeds(self):
        deeds = self.ask("job").steward
        return deeds[-1].number if deeds else 0

    def end_stage(self, converge):
        """Until the threads have shown something. They rest while the replicas are compared."""
        def has_worked():
            self.run_for(0.02)
            return (self.lister.done["listing"] >= len(STEMS) and self.cutter.done["merge"] > 0
                    and self.n_deeds() > 0 and (self.lister.purged or not self.load.purges))
        wait_until("all buckets are listed, partitions are merged, the steward acts, and deleted "
                   "keys are purged", has_worked, 4 * HEALED_S)
        with self.cutter.lock, self.lister.lock:
            return super().end_stage(converge)

    def figures(self):
        n = self.cutter.done + self.lister.done
        return (f"{n['split']} splits and {n['merge']} merges at least, {self.n_deeds()} deeds of "
                f"the steward; {n['listing']} listings in {n['page']} pages, {n['range']} ranges "
                f"deleted, {len(self.lister.purged)} of their keys seen purged")

    def end(self, converge=None):
        for thread in self.cutter, self.lister:
            thread.ending.set()
            thread.join()
        self.run_for(0)
        super().end()


class SplitStorms(storm.Storms):
    name = "splits"

    def run(self, t, rng, until):
        super().run(t, rng, until)
        self.lines.append(t.figures())
