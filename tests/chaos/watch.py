"""watch: `quoit watch --state` is killed and resumed, while nodes are killed and replaced.

The keys of the load lie in four buckets: `lww` and strong, on the shared ring and in ranges. Each
has a *watcher*, whose lines make a copy of the bucket. A watcher is killed with -9 at random times,
and started again with its state file; one run of it is a *life*.

    after each fault   the clients rest, and each copy must come to equal its bucket
    in each life       the versions of a key never fall
    always             no token is refused, and no keys are said to be dropped
"""

import base64
import collections
import json
import random
import subprocess
import time

import storm
from cluster import die_with_parent, wait_until
from load import ALL, Failed
from moves import Moving
from schemes import RANGE
from trial import HEALED_S, Violated

# First byte of a key -> name of its bucket, and how that is created.
BUCKETS = {b"a": ("lww-shared", 0, None),
           b"b": ("lww-range", 0, {"scheme": RANGE, "at": [b"b3", b"b7"]}),
           b"c": ("strong-shared", storm.BUCKET_STRONG, None),
           b"d": ("strong-range", storm.BUCKET_STRONG, {"scheme": RANGE, "at": [b"d3", b"d7"]})}
LIFE_S, DEATH_S = (0.2, 6.0), (0.0, 3.0)  # of a watcher
COPIED_S = 2 * HEALED_S  # a write that the followed replica has missed comes with its repair
NOT_NOW = (1, 5, 6, 8)  # exit codes of a watcher that finds too few nodes when it begins


def key_of(number):
    return b"%c%d:%06d" % (b"abcd"[number % 4], number // 4 % 10, number)


def member_of(line, name):
    return line[name].encode() if name in line else base64.b64decode(line[f"{name}_b64"])


class Watcher:
    def __init__(self, t, bucket):
        self.t, self.bucket, self.rng = t, bucket, random.Random(f"{t.seed}/{bucket}")
        self.state, self.output, self.log = (t.cluster.directory / f"watch-{bucket}.{end}"
                                             for end in ("token", "jsonl", "log"))
        self.copy = {}  # key -> value
        self.versions = {}  # key -> the last in this life
        self.process, self.n_read, self.turn_s = None, 0, 0.0
        self.done = collections.Counter()

    def start(self):
        resumes = self.state.exists()
        if not resumes:
            self.copy.clear()
        self.done["resumed"] += resumes
        self.versions.clear()
        ends = [f"{node.host}:{node.client_port}" for node in self.t.members]
        with open(self.output, "ab") as output, open(self.log, "ab") as log:
            output.truncate(self.n_read)  # a line that the kill has cut off
            self.process = subprocess.Popen(
                [self.t.tools.quoit, "-e", ",".join(self.rng.sample(ends, len(ends))), "watch",
                 "-b", self.bucket, "-o", "jsonl", "--state", self.state,
                 *["--initial"] * (not resumes)],
                stdin=subprocess.DEVNULL, stdout=output, stderr=log, preexec_fn=die_with_parent)
        self.turn_s = time.monotonic() + self.rng.uniform(*LIFE_S)

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        self.process, self.turn_s = None, time.monotonic() + self.rng.uniform(*DEATH_S)

    def _apply(self, line):
        if line["kind"] not in ("put", "del"):
            raise Violated(f"the watcher of {self.bucket} tells {line}, and nothing was dropped")
        key, version = member_of(line, "key"), line.get("version")
        if version and version < self.versions.get(key, ""):
            raise Violated(f"key {key.decode()}: the watcher of {self.bucket} gives {version} "
                           f"after {self.versions[key]}")
        if version:
            self.versions[key] = version
        if line["kind"] == "put":
            self.copy[key] = member_of(line, "value")
        else:
            self.copy.pop(key, None)
        self.done["events"] += 1

    def _read(self):
        if not self.output.exists():
            return
        with open(self.output, "rb") as output:
            output.seek(self.n_read)
            lines = output.read().split(b"\n")[:-1]
        for line in lines:
            self.n_read += len(line) + 1
            self._apply(json.loads(line))

    def tick(self, may_kill):
        """Reads its new lines, and kills or starts it if that is due."""
        if self.process and self.process.poll() is not None:
            if self.process.returncode not in NOT_NOW:
                raise Violated(f"the watcher of {self.bucket} ends with {self.process.returncode}: "
                               f"{self.log.read_text().splitlines()[-1:]}")
            self.done["gave up"] += 1
            self.kill()
        is_due = time.monotonic() >= self.turn_s
        self._read()
        if self.process is None and is_due:
            self.start()
        elif is_due and may_kill:
            self.done["killed"] += 1
            self.kill()


class Watched(Moving):
    WORKERS = storm.Storm.WORKERS

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.watchers, self.ids = {}, {}  # by the first byte of their keys
        self.kills_watchers = True

    def __exit__(self, *_):
        for watcher in self.watchers.values():
            watcher.kill()
        super().__exit__()

    def quoit(self, *words):
        """Until it succeeds."""
        ends = ",".join(f"{node.host}:{node.client_port}" for node in self.members)
        until = time.monotonic() + HEALED_S
        while (done := subprocess.run([self.tools.quoit, "-e", ends, *words], capture_output=True,
                                      text=True, check=False)).returncode != 0:
            if time.monotonic() > until:
                raise Failed(f"`quoit {' '.join(words)}` fails:\n{done.stdout}{done.stderr}")
            time.sleep(0.1)

    def prepare(self):
        for first, (name, kind, layout) in BUCKETS.items():
            order = {"order": "BUCKET_CREATE_OWN", "layout": layout} if layout else \
                {"order": "BUCKET_CREATE"}
            told = self.ask("call", bucket={**order,
                                            "bucket": {"name": name.encode(), "kind": kind}})
            self.ids[first] = next(b.id for b in told.buckets if b.name == name.encode())
            self.quoit("admin", "bucket", "set", name, "--feed", "1d")
        self.load_options.update(key_of=key_of, bucket_of=lambda key: self.ids[key[:1]])

    def begin(self):
        """With three members; the watchers are there while the cluster grows."""
        self.watchers = {first: Watcher(self, bucket[0]) for first, bucket in BUCKETS.items()}
        super().begin()
        self.load.purges = True
        self.join(new := self.spares[:2])
        self.change(adds=new)

    def run_for(self, seconds):
        until = time.monotonic() + seconds
        while True:
            super().run_for(min(0.05, seconds))
            for watcher in self.watchers.values():
                watcher.tick(self.kills_watchers)
            if time.monotonic() >= until:
                return

    def _differing(self, keys):
        """key -> sentence. Reads anew, since a write with an unknown outcome may still be done."""
        found = self.load.sweep(self.members[0].index, ALL, keys, HEALED_S)
        copied = {key: self.watchers[key[:1]].copy.get(key) for key in found}
        return {key: f"is {value[:16] if is_there else 'absent'}, and in the watcher's copy "
                     f"{copied[key] and copied[key][:16] or 'absent'}"
                for key, (is_there, value, _) in found.items()
                if copied[key] != (value if is_there else None)}

    def check_copies(self, seconds=COPIED_S):
        self.load.pause()
        self.kills_watchers, until = False, time.monotonic() + seconds
        wrong = self._differing(self.load.keys)
        while wrong and time.monotonic() < until:
            self.run_for(0.2)
            wrong = self._differing(list(wrong))
        if wrong:
            raise Violated(f"after {seconds:.0f} s watchers lack the last state of {len(wrong)} "
                           "keys:\n" + "\n".join(f"  key {key.decode()}: {sentence}"
                                                 for key, sentence in list(wrong.items())[:10]))
        self.demand_truth()
        self.kills_watchers = True
        self.load.start()

    def strike(self, name, rng, seconds):
        """One watcher at least is killed just before the fault, and comes back in or after it."""
        self.run_for(seconds)
        victim = rng.choice(list(self.watchers.values()))
        self.kills_watchers = False  # on a slow machine no life may last until the first token
        wait_until(f"the watcher of {victim.bucket} has a token",
                   lambda: self.run_for(0) or victim.state.exists(), HEALED_S)
        self.kills_watchers = True
        victim.done["killed"] += victim.process is not None
        victim.kill()
        told = FAULTS[name](self, rng, seconds)
        for node in self.members:
            node.wait_stores(level=3)
        self.check_copies()
        self.tell(f"{name}: {told}; the copies are equal")

    def figures(self):
        done = sum((watcher.done for watcher in self.watchers.values()), collections.Counter())
        if not done["resumed"]:
            raise Failed("too little was done: no watcher was resumed")
        return (f"{done['events']:,} events; watchers were killed {done['killed']} times, gave up "
                f"{done['gave up']} times at their start, and were resumed {done['resumed']} times")


def recut(t, rng, seconds):
    """The ranges are split, and merged again."""
    ranges = {first.decode(): name for first, (name, _, layout) in BUCKETS.items() if layout}
    for first, name in ranges.items():
        at = ",".join(f"{first}{i}:" for i in sorted(rng.sample(range(10), 3)))
        t.quoit("admin", "partitions", "split", name, "--at", at, "--yes")
    t.run_for(seconds)
    for name in ranges.values():
        t.quoit("admin", "partitions", "merge", name, "--all", "--yes")
    return f"the ranges were split for {seconds:.1f} s"


FAULTS = {f.__name__: f for f in (storm.kill, storm.restart, storm.stop, storm.move, storm.replace,
                                  recut)}


class Watches:
    """The part of scripts/chaos."""
    name = "watch"

    def __init__(self):
        self.faults, self.lines = collections.Counter(), []

    def run(self, t, rng, until):
        while not self.faults or time.monotonic() < until:
            for name in rng.sample(list(FAULTS), len(FAULTS)):
                t.strike(name, rng, rng.uniform(0.5, 4.0))
                self.faults[name] += 1
        self.lines = ["after each fault the watchers had each key's last state; "
                      + ", ".join(f"{n} {name}" for name, n in sorted(self.faults.items())),
                      t.figures()]

    def summary(self):
        return self.lines
