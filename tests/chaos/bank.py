"""bank: transactions under the faults of storm.py, while partitions are split and merged.

The clients are those of bank_load.py, the rules those of bank_checks.py. The cutter of splits.py
works on the range bucket. It rests while the storm has a job of its own.
"""

import contextlib
import json

import bank_checks
import storm
from bank_load import BRANCH_ACCOUNTS, BankLoad
from cluster import wait_until
from schemes import RANGE
from splits import WITH_JOBS, Cutter
from strong_load import BUCKET
from trial import HEALED_S

NAMES = {"range": BUCKET, "hash": "chaos-hashed"}  # of the buckets


class AccountCutter(Cutter):
    BUCKETS = (BUCKET,)
    PAUSE_S = (0.05, 0.5)  # each cut ends terms, and transfers must get through between them

    def _key(self, _bucket):
        return self.t.strong.key("range", self.rng.choice(
            [f"a{self.rng.randrange(BRANCH_ACCOUNTS)}", f"j{self.rng.randrange(100)}"]))


class BankStorm(storm.Storm):
    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.faults = {**storm.FAULTS, "second kill": storm.kill}
        self.buckets, self.cutter = {}, AccountCutter(self)

    def __exit__(self, *_):
        self.cutter.ending.set()
        super().__exit__()

    def create_bucket(self):
        self.ask("call", bucket={"order": "BUCKET_CREATE_OWN",
                                 "layout": {"scheme": RANGE, "at": [b"range/4"]},
                                 "bucket": {"name": BUCKET.encode(), "kind": storm.BUCKET_STRONG}})
        ids = self.ask("bucket", "CREATE", NAMES["hash"].encode(), kind=storm.BUCKET_STRONG)
        self.buckets = {kind: ids[name.encode()] for kind, name in NAMES.items()}
        return self.buckets["range"]

    def _learn(self, handle):
        wait_until("the library finds the buckets", lambda: all(
            self.libquoit.learn(handle, storm.TIMEOUT_MS, name) for name in NAMES.values()))

    def _scan(self, kind, prefix, consistency):
        out = self.cutter.quoit("ls", "-b", NAMES[kind], prefix, "--values", "--consistency",
                                consistency)
        return None if out is None else {
            record["key"]: record.get("value", str(record))
            for record in map(json.loads, out.splitlines())}

    def open_load(self, *arguments):
        return BankLoad(*arguments, buckets=self.buckets, scan=self._scan)

    def violations(self, history):
        return bank_checks.violations(history, forgets=self.load.purges)

    def shortfalls(self, history):
        return bank_checks.shortfalls(history, storm.WRITES_MIN)

    def run_for(self, seconds):
        super().run_for(seconds)
        if self.cutter.failure:
            raise self.cutter.failure

    def begin_stage(self, n):
        with self.cutter.lock:
            super().begin_stage(n)
        if self.cutter.ident is None:
            self.cutter.start()

    def strike(self, name, rng, seconds):
        with self.cutter.lock if name in WITH_JOBS else contextlib.nullcontext():
            super().strike(name, rng, seconds)

    def end_stage(self, converge):
        """The cutter rests while the accounts are read and the replicas compared."""
        def has_cut():
            self.run_for(0.02)
            return self.cutter.done["split"] and self.cutter.done["merge"]
        wait_until("partitions are split and merged", has_cut, HEALED_S)
        with self.cutter.lock:
            return super().end_stage(converge)

    def end(self, converge=None):
        self.cutter.ending.set()
        self.cutter.join()
        super().end()


class BankStorms(storm.Storms):
    name = "bank"

    def what_holds(self, _history):
        return "sums, balances, journal and tickets agree"

    def run(self, t, rng, until):
        super().run(t, rng, until)
        self.lines.append(f"{t.cutter.done['split']} splits and {t.cutter.done['merge']} merges "
                          "at least")
