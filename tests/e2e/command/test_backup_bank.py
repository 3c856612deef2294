#!/usr/bin/python3
"""A bank in three strong buckets is backed up while nodes are killed and partitions split. Each
run is restored into another cluster, where the balances must add up.

    test_backup_bank.py QUOITD QUOIT [N_BACKUPS]        prints TAP
"""

import contextlib
import json
import os
import random
import shutil
import signal
import statistics
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import rig
from client import QuoitError
from harness import SEED, START_S, Skip, check, equal, run_all, wait_until

N_DEFAULT = 8 if os.environ.get("QUOIT_TEST_QUICK") else 50
N_BACKUPS = int(sys.argv[3]) if sys.argv[3:] and sys.argv[3].isdigit() else N_DEFAULT
BUCKETS = {"giro": "--by range --feed 1h", "savings": "--by range", "loans": "--feed 1h"}
N_ACCOUNTS, BALANCE, N_TELLERS, TORN_MAX = 1000, 1000, 6, 2
TOTAL = len(BUCKETS) * N_ACCOUNTS * BALANCE


class Bank:
    def __init__(self, c, other):
        self.c, self.other, self.ends = c, other, threading.Event()
        self.n_transfers = self.n_kills = self.n_splits = 0
        self.env = {**rig.ENV, "PATH": os.environ["PATH"], "RCLONE_CONFIG": os.devnull,
                    "RCLONE_CONFIG_FAR_TYPE": "alias", "RCLONE_CONFIG_FAR_REMOTE": str(c.root)}
        for name, options in BUCKETS.items():
            c.create(f"{name} --kind strong {options}")
            c.run(f"put -b {name} -",
                  stdin="".join(f"{i:04}\t{BALANCE}\n" for i in range(N_ACCOUNTS)))
        self.ids = [c.client().bucket("LIST")[name.encode()] for name in BUCKETS]

    def quoit(self, cluster, *args):
        p = subprocess.run([cluster.command, "-e", cluster.endpoints, *map(str, args)],
                           capture_output=True, text=True, env=self.env, timeout=2 * START_S)
        is_torn = args[0] == "backup" and p.stdout and json.loads(p.stdout)["torn"]
        equal(p.returncode, 10 if is_torn else 0, f"{args} said {p.stderr}; exit code")
        print(p.stderr, end="", file=sys.stderr)
        return p.stdout

    def transfer(self, rng):
        """The sum stays the same whatever becomes of a transfer."""
        while not self.ends.wait(0.05):
            with contextlib.suppress(OSError, EOFError, QuoitError):
                client = self.c.client(rng.randrange(3))
                while not self.ends.is_set():
                    amount = rng.randrange(1, 10**6)
                    client.txn(*({"kind": "UPDATE_ADD", "amount": n, "key": {
                        "bucket": rng.choice(self.ids),
                        "partition_key": b"%04d" % rng.randrange(N_ACCOUNTS)}}
                        for n in (amount, -amount)))
                    self.n_transfers += 1

    def kill(self, node):
        self.c.stop([node], signal.SIGKILL)
        self.n_kills += 1

    def split(self, rng):
        while not self.ends.wait(rng.uniform(0, 1)):
            self.n_splits += self.c.quoit(
                rng.randrange(3), "admin", "partitions", "split", rng.choice(["giro", "savings"]),
                "--at", f"{rng.randrange(N_ACCOUNTS):04}", "--yes").returncode == 0

    @contextlib.contextmanager
    def running(self, *faults):
        self.ends.clear()
        with ThreadPoolExecutor(N_TELLERS + len(faults)) as pool:
            jobs = [pool.submit(work, random.Random(f"{SEED} {i}"))
                    for i, work in enumerate([self.transfer] * N_TELLERS + list(faults))]
            try:
                self.wait_for_transfers()
                yield
            finally:
                self.ends.set()
            for job in jobs:
                job.result()

    def wait_for_transfers(self):
        before = self.n_transfers
        wait_until("transfers go on", lambda: self.n_transfers > before + 50)

    def backup(self, place, *args):
        return json.loads(self.quoit(self.c, "backup", place, "-o", "json", *args))

    def restored_sum(self, place, run):
        self.quoit(self.other, "restore", place, "--run", run["run"], "-q")
        balances = [int(json.loads(line)["value"]) for name in BUCKETS
                    for line in self.other.run(f"export -b {name} --jsonl").splitlines()]
        for name in BUCKETS:
            self.other.run(f"admin bucket drop {name} --yes")
        equal(len(balances), len(BUCKETS) * N_ACCOUNTS, "accounts")
        return sum(balances)

    def check_runs(self, place, runs):
        whole = [run for run in runs if not run["torn"]]
        pauses = [run["pause_ms"] for run in runs]
        print(f"# {len(whole)} of {len(runs)} whole; pause: median {statistics.median(pauses)} ms, "
              f"longest {max(pauses)} ms; so far {self.n_transfers} transfers, "
              f"{self.n_kills} kills, {self.n_splits} splits")
        check(len(runs) - len(whole) <= TORN_MAX, "too many runs are torn")
        for run in whole:
            equal(self.restored_sum(place, run), TOTAL, f"the sum of run {run['run']}")


def a_plain_backup_has_a_wrong_sum(bank):
    place = bank.c.root / "plain"
    with bank.running():
        wait_until("a wrong sum", lambda: bank.restored_sum(place, bank.backup(place)) != TOTAL)


def consistent_backups_to_a_remote_have_the_right_sum(bank):
    if not shutil.which("rclone"):
        raise Skip("there is no rclone")
    with bank.running():
        runs = [bank.backup("rclone:far/bank", "--consistent") for _ in range(TORN_MAX + 1)]
    bank.check_runs("rclone:far/bank", runs)


def consistent_backups_have_the_right_sum_under_kills_and_splits(bank):
    """In turn: all nodes are up; one is killed during the backup; it is dead; it comes back."""
    place, runs, rng = bank.c.root / "consistent", [], random.Random(SEED)
    with bank.running(bank.split), ThreadPoolExecutor(1) as pool:
        for i in range(N_BACKUPS):
            node = i // 4 % 3
            if i % 4 == 0:
                bank.c.wait_healthy()
                wait_until("splits go on", lambda: bank.n_splits > i // 4)
            bank.wait_for_transfers()
            backup = pool.submit(bank.backup, place, "--consistent", *["--full"] * (i % 7 == 0))
            if i % 4 == 1:
                time.sleep(rng.uniform(0, runs[-1]["ended_ms"] - runs[-1]["began_ms"]) / 1000)
                bank.kill(node)
            elif i % 4 == 3:
                bank.c.start([node])
            runs.append(backup.result())
    bank.check_runs(place, runs)


if __name__ == "__main__":
    with rig.cluster(3) as source, rig.cluster(1) as target:
        sys.exit(run_all([a_plain_backup_has_a_wrong_sum,
                          consistent_backups_to_a_remote_have_the_right_sum,
                          consistent_backups_have_the_right_sum_under_kills_and_splits],
                         Bank(source, target)))
