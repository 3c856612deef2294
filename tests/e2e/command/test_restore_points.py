#!/usr/bin/python3
"""A bank is backed up continuously while nodes and the follower are killed, tenants are opened and
partitions split. It is then restored to random times.

    test_restore_points.py QUOITD QUOIT [N_RESTORES]        prints TAP

With N_RESTORES the bank runs for longer, and a gap of over 30 s fails it. That needs a machine that
is not overloaded.
"""

import contextlib
import itertools
import json
import random
import sys

import rig
from client import QuoitError
from harness import SEED, check, equal, run_all, wait_until
from test_backup_bank import BUCKETS, N_ACCOUNTS, TOTAL, Bank
from test_backup_follow import Follower, Shop, at, now_ms

IS_THOROUGH = bool(sys.argv[3:]) and sys.argv[3].isdigit()
N_RESTORES = int(sys.argv[3]) if IS_THOROUGH else 8
N_CYCLES = 1 + N_RESTORES // 40
WHOLE_MS, ACKNOWLEDGED_MS, GAP_MS = 5000, 10_000, 30_000


class BankWithReceipts(Bank):
    """Each transfer also writes a receipt, under the newest tenant."""

    def __init__(self, c, other):
        super().__init__(c, other)
        c.create("receipts --kind strong --by list --listed t0 --only-listed")
        self.receipts, self.tenant = c.client().bucket("LIST")[b"receipts"], 0
        self.numbers, self.begun_ms, self.acknowledged_ms = itertools.count(), {}, {}

    def transfer(self, rng):
        while not self.ends.wait(0.05):
            with contextlib.suppress(OSError, EOFError, QuoitError):
                client = self.c.client(rng.randrange(3))
                while not self.ends.wait(rng.uniform(0, 0.2)):
                    amount = rng.randrange(1, 10**6)
                    receipt = f"t{self.tenant}:{next(self.numbers)}"
                    self.begun_ms[receipt] = now_ms() - 1
                    client.txn(*({"kind": "UPDATE_ADD", "amount": n, "key": {
                        "bucket": rng.choice(self.ids),
                        "partition_key": b"%04d" % rng.randrange(N_ACCOUNTS)}}
                        for n in (amount, -amount)),
                        {"kind": "UPDATE_PUT", "value": b"paid",
                         "key": {"bucket": self.receipts, "partition_key": receipt.encode()}})
                    self.acknowledged_ms[receipt] = now_ms()
                    self.n_transfers += 1

    def open_tenant(self):
        self.c.run(f"admin partitions open receipts t{self.tenant + 1} --yes")
        self.tenant += 1

    def check_restore(self, ms, is_in_gap):
        told = json.loads(self.quoit(self.other, "restore", self.c.place, at(ms), "-o", "json"))
        records = {name: [json.loads(line) for line in
                          self.other.run(f"export -b {name} --jsonl").splitlines()]
                   for name in [*BUCKETS, "receipts"]}
        for name in records:
            self.other.run(f"admin bucket drop {name} --yes")
        receipts = {record["key"] for record in records.pop("receipts")}
        balances = [int(record["value"]) for bucket in records.values() for record in bucket]
        equal((len(balances), sum(balances)), (len(BUCKETS) * N_ACCOUNTS, TOTAL), f"at {ms}")
        restored_ms, = {b["at_ms"] for b in told["buckets"] if b["bucket"] != "default"}
        equal([r for r in receipts if self.begun_ms[r] > restored_ms], [], f"later than {ms}")
        if not is_in_gap:
            check(0 <= ms - restored_ms <= WHOLE_MS, f"{ms} is restored as of {restored_ms}")
            equal([r for r, acknowledged_ms in self.acknowledged_ms.items()
                   if acknowledged_ms < ms - ACKNOWLEDGED_MS and r not in receipts], [],
                  f"transfers that {ms} lacks")


def follow_under_faults(bank, rng):
    def start():
        return Follower(c, "--consistent-every", "20s")

    def whole_points(n):
        for _ in range(n):
            since = f.point()
            wait_until("a whole point", lambda: f.last()["whole_ms"] >= since)
    c = bank.c
    f = start()
    whole_points(1)
    for _ in range(N_CYCLES):
        node = rng.randrange(3)
        bank.kill(node)
        whole_points(2)
        c.start([node])
        c.wait_healthy()
        bank.open_tenant()
        whole_points(2)
        c.quoit(0, "admin", "partitions", "split", "giro", "--at",
                f"{rng.randrange(N_ACCOUNTS):04}", "--yes")
        whole_points(1)
        f.end()
        f = start()
        whole_points(2)
    f.stop()


def any_time_has_the_right_sum_and_the_earlier_transfers(bank):
    rng = random.Random(SEED)
    with bank.running():
        follow_under_faults(bank, rng)
    windows = bank.c.listed()["windows"]
    inner = [gap for window in windows for gap in window["gaps"]]
    lengths = [gap["to_ms"] - gap["from_ms"] for gap in inner] + [
        after["from_ms"] - before["to_ms"] for before, after in zip(windows, windows[1:])]
    print(f"# {bank.n_transfers} transfers; gaps in ms: {lengths}")
    check(not IS_THOROUGH or max(lengths) <= GAP_MS, "a gap is too long")

    def in_gaps(ms, among):
        return any(gap["from_ms"] <= ms <= gap["to_ms"] for gap in among)
    times = [ms for w in windows for ms in range(w["from_ms"], w["to_ms"] + 1, 1000)
             if not in_gaps(ms, [gap for gap in inner if gap["bucket"]])]
    rng.shuffle(times)
    for ms in itertools.islice(itertools.cycle([windows[-1]["to_ms"], *times]), N_RESTORES):
        bank.check_restore(ms, in_gaps(ms, inner))


if __name__ == "__main__":
    with Shop(3) as source, rig.cluster(1) as target:
        source.place, source.env, source.followers = source.root / "bank", rig.ENV, []
        try:
            sys.exit(run_all([any_time_has_the_right_sum_and_the_earlier_transfers],
                             BankWithReceipts(source, target)))
        finally:
            for follower in source.followers:
                follower.end()
