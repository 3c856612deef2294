"""soak: all features at once, for hours. This file is the schedule; see README.md.

    upgrade   the last release takes the cold data, and is upgraded node by node under load
    kills     rounds of faults, in which any node or service may be killed, with switchovers
    stretch   the same, but two nodes, the standby and the services are never restarted, so that
              their leaks show
    end       a last restore, and a switchover
"""

import collections
import json
import random
import sys
import time
from pathlib import Path

import soak_faults
from load import Failed
from soak_copies import Copies
from soak_loads import Loads
from soak_site import LIMIT_MIB, MEMORY_MIB, PATIENCE_S, Site
from soak_usage import Usage

sys.path.append(str(Path(__file__).resolve().parents[1] / "e2e/promise"))
from releases import RELEASES  # noqa: E402

OLD = RELEASES[-1]
MEGABYTES = 450  # of cold data. A node holds half of it or all, and either exceeds its memory limit
KILLS_SHARE = 0.35  # of the time, with the upgrade
HEAL_EVERY, RESTORE_EVERY = 3, 5  # rounds
FAULT_S = 12  # at most
RECOVERY_S = 120  # from the end of a fault until a node reaches all replicas; then until HEALTHY
N_BUCKETS = 200


class Soak(Site):
    name = "soak"

    def __init__(self, tools, directory, seed, tell, fault_s=FAULT_S):
        old = OLD.build(tools.quoitd.resolve().parents[1] / "releases")
        super().__init__(tools, old.quoitd, directory, seed, tell)
        self.rng, self.fault_s, self.faults = random.Random(seed), fault_s, collections.Counter()
        self.loads = self.copies = self.usage = None
        self.recovery_s = 0  # the longest time from the end of a fault until HEALTHY

    def _upgrade(self, megabytes):
        self.loads.begin_round()
        self.loads.wait_writes()
        self.cluster.quoitd = self.tools.quoitd
        if megabytes < 2 * MEMORY_MIB:  # too little for the nodes to convert by themselves
            self.cluster.options += ["--sorted-runs", "always"]
        for node in self.rng.sample(self.nodes, len(self.nodes)):
            node.terminate()
            self.restart(node)
            node.wait_stores()
            self.wait_healthy()
            self.loads.wait_writes()
            self.tell(f"{node.name} is upgraded")
        level = json.loads(self.must("admin upgrade -o json"))["possible"]
        self.must(f"admin upgrade {level} --yes")
        self.wait_none("all stores have sorted runs", lambda: [
            node.name for node in self.nodes if not any(node.data.glob("store/run.*"))])
        self.loads.end_round()
        self.loads.use_new_features()
        self.tell(f"the level is {level}, and the stores have sorted runs")

    def _strike(self, fault, mortal):
        name = fault.__name__.replace("_", " ")
        marks = [(load, load.begin_fault(name)) for load in self.loads.strong.values()]
        what = fault(self, self.rng, self.rng.uniform(0.1, self.fault_s), mortal)
        for load, mark in marks:
            mark.value, mark.ended_ns = what, load.now_ns()
        self.tell(f"{time.strftime('%T', time.gmtime())} {name}: {what}")
        self.faults[name] += 1
        ended = time.monotonic()
        self.cluster.wait_whole(RECOVERY_S)
        self.wait_healthy(PATIENCE_S if fault in soak_faults.HEALS else RECOVERY_S)
        self.recovery_s = max(self.recovery_s, time.monotonic() - ended)
        self.loads.wait_writes()
        self.run_for(self.rng.uniform(0, self.fault_s))

    def _round(self, faults, mortal):
        self.loads.begin_round()
        for fault in self.rng.sample(faults, len(faults)):
            self._strike(fault, mortal)
        self.copies.check_random_point()
        self.loads.end_round()
        is_thorough = self.loads.round % RESTORE_EVERY == 0
        with self.loads.ledger.resting():
            self.copies.check_standby(is_thorough)
            if is_thorough:
                self.copies.check_restore()
        if self.usage:
            self.usage.add("all nodes", "records",
                           sum(row["load"]["keys"] for row in self.status()["nodes"]))
        self.tell(f"round {self.loads.round}: the source equals the standby"
                  f"{' and a restore' * is_thorough}; {self.figure()}")

    def _rounds(self, until, faults, mortal):
        """One at least, and the first has a heal."""
        n = 0
        while n == 0 or time.monotonic() < until:
            heal = min(soak_faults.HEALS, key=lambda f: self.faults[f.__name__.replace("_", " ")])
            self._round([*faults, *[heal] * (n % HEAL_EVERY == 0)], mortal)
            n += 1

    def figure(self):
        total = self.loads.total()
        return f"{total['replies']:,} replies checked, of which {total['acknowledged']:,} " \
               "acknowledged writes"

    def run(self, seconds, rate, megabytes, faults=soak_faults.BRIEF, n_buckets=N_BUCKETS):
        """Returns lines for the report."""
        began = time.monotonic()
        self.begin()
        self.loads = Loads(self, rate, megabytes, n_buckets)
        self.tell(f"five nodes of {OLD.version} hold {megabytes} MB in {n_buckets} buckets")
        self._upgrade(megabytes)
        self.copies = Copies(self, self.loads)
        self._rounds(began + seconds * KILLS_SHARE, [*faults, *soak_faults.OF_SERVICES],
                     self.everybody())
        mortal = self.nodes[1:-1]
        self.usage = Usage(self, [each for each in self.everybody() if each not in mortal])
        self.watchers.append(self.usage.sample)
        self._rounds(began + seconds, faults, mortal)
        self.watchers.remove(self.usage.sample)
        with self.loads.ledger.resting():
            self.copies.check_restore()
        self.copies.switch()
        if not self.copies.n_points:
            raise Failed("no restore to a random time was compared")
        self.loads.end()
        self.check()
        for each in self.everybody():
            if each.runs():
                each.terminate()
        self.tell(f"the switchover has lost nothing; {self.figure()}")
        copies, ledger = self.copies, self.loads.ledger
        limit = f"NO memory limit ({self.no_limit})" if self.no_limit else \
            f"{LIMIT_MIB} MiB for each worker"
        return [f"{megabytes} MB of cold data, on nodes with {limit}",
                f"{self.faults.total()} faults: " +
                ", ".join(f"{n} {name}" for name, n in sorted(self.faults.items())),
                f"HEALTHY after each, within {self.recovery_s:.0f} s",
                f"equal to the source: the standby {copies.n_standby} times, and "
                f"{copies.n_restores} restores",
                f"as the model says: {copies.n_points} restores to random times, "
                f"{copies.n_switches} switchovers, {ledger.n_transactions:,} transactions of the "
                f"Go client ({ledger.n_large:,} above 100 keys), {ledger.n_batches:,} batches "
                f"({ledger.n_unknown:,} unknown items)",
                *(f"  {name}: {n['replies']:,} replies, {n['acknowledged']:,} writes, "
                  f"{n['unknown']:,} unknown" for name, n in self.loads.counts.items()),
                *self.usage.judge(), self.figure()]
