"""soak_loads: the buckets of the soak, and all its clients.

They work in *rounds*. At the end of one the clients rest, its histories are checked and forgotten,
and its strong keys are deleted. So neither the live data nor this process grows.
"""

import collections
import hashlib
import json
import re
import time

import bank_checks
import soak_checks
import soak_ledger
import strong_checks
from bank_load import KINDS, BankLoad
from history import History
from load import QUORUM, SWEEPERS, Failed, Load
from soak_apps import AppLoad
from soak_site import FEED, ONCE, PATIENCE_S
from storm import TIMEOUT_MS, WRITES_MIN
from strong_history import CONFLICT, INFO, OK
from strong_load import BUCKET, FIRST_NODE, Library, StrongLoad
from trial import Violated

LWW = {"shared": "", "ranges": "--by range --at t3,t6", "hashes": "--by hash --parts 4",
       "lists": "--by list --listed t0,t1 --parts 2", "days": "--by time --every day --parts 2"}
OF_A_ROUND = {BUCKET: "--kind strong", "redis": "--kind strong",
              "bank-range": "--kind strong --by range --at range/4",
              "bank-hash": "--kind strong --by hash --parts 4",
              "index-lww": "--by range", "index-strong": "--kind strong --by hash --parts 4"}
# Cold data comes first, or 0.3.0 gives all of it to one worker of each node. The other's record
# cache would then take over an hour to fill, which looks like a leak.
BUCKETS = {"cold": "--by hash --parts 16", **LWW, **OF_A_ROUND, **soak_ledger.BUCKETS}
FLOODED = {"flood-lww": "--by hash --parts 4", "flood-strong": "--kind strong --by hash --parts 4"}
INDEXED = ("index-lww", "index-strong")
COLD_BYTES = 12_000  # of a value; sorted runs take up to 16 KiB
TIMEOUTS_MS = (TIMEOUT_MS, 4 * TIMEOUT_MS)  # shorter and longer than most faults
# Shares of --rate.
RATES = {"lww": 1 / 15, "many": 1 / 60, "cold": 1 / 100, "strong": 1 / 50, "bank": 1 / 200,
         "apps": 1 / 100}
WRITES = ("write", "swap", "delete", "cas", "add", "acquire", "renew", "release", "transfer")


class ColdLoad(Load):
    """Each value is followed by incompressible bytes that depend on it."""

    DELETE_SHARE = 0

    @staticmethod
    def pack(value):
        return value + hashlib.shake_128(value).digest(COLD_BYTES)

    @staticmethod
    def unpack(stored):
        value = stored[:-COLD_BYTES]
        return value if stored == ColdLoad.pack(value) else b"damaged: " + stored[:16]

    def fill(self):
        def filler(node):
            for key in left:
                while (yield from self.write(node, key, False, deadline_ms=20_000))[0] != 0:
                    yield 0.5
        left = iter(self.keys)
        return self.engine.run_tasks(filler(i % len(self.names)) for i in range(SWEEPERS))


class Loads:
    def __init__(self, site, rate, megabytes, n_buckets):
        self.site, self.rates = site, {name: rate * share for name, share in RATES.items()}
        self.round, self.strong, self.n_keys = 0, {}, 0
        self.counts = collections.defaultdict(collections.Counter)  # by workload
        # With `default` and the gateway's, they make n_buckets.
        self.many = [f"many-{i}" for i in range(n_buckets - len(BUCKETS) - len(FLOODED) - 2)]
        self.ids = self._create_buckets()
        today, names = time.strftime("%F", time.gmtime()), list(LWW)

        def key_of(i):
            name = names[i % len(names)]
            return f"{today if name == 'days' else f't{i % 9}'}:{i:04}/{name}".encode()
        self.lww = {"lww": self._open(Load, "lww", 1000, key_of),
                    "many": self._open(Load, "many", 8 * len(self.many), lambda i: (
                        f"{i}/{self.many[i % len(self.many)]}".encode())),
                    "cold": self._open(ColdLoad, "cold", megabytes * 10**6 // COLD_BYTES,
                                       lambda i: b"%07d/cold" % i)}
        self.clients = Library(site.tools.strong_client, self.ids[BUCKET], site.cluster.addresses, {
            "STRONG_TLS": str(site.cluster.root), "LD_LIBRARY_PATH": str(site.tools.quoit.parent)})
        site.cleanups.callback(self.clients.kill)
        site.cleanups.callback(self._abandon)
        site.wait("the library finds the buckets", lambda: all(
            self.clients.learn(handle, TIMEOUT_MS, name)
            for handle in range(FIRST_NODE + len(site.nodes)) for name in OF_A_ROUND))
        self.ledger = soak_ledger.Ledger(site)
        site.watchers.append(self.check)
        filling = self.lww["cold"].fill()
        site.wait("the cold data is written", filling.done.is_set, PATIENCE_S + megabytes)
        filling.wait()

    def _create_buckets(self):
        # The mirror would give it a day, and the longest retention holds back every purge.
        self.site.must(f"admin bucket set default --feed {FEED}")
        many = {name: "--kind strong" * (i % 4 == 0) for i, name in enumerate(self.many)}
        for name, layout in (BUCKETS | FLOODED | many).items():
            self.site.must(f"admin bucket create {name} {layout} --feed {FEED}")
        for name in INDEXED:
            self.site.must(f"admin index create near -b {name} .near")
            self.site.must(f"admin index create far -b {name} .far --global")
        return {name.decode(): number for name, number in self.site.ask("bucket", "LIST").items()}

    def use_new_features(self):
        """Between two rounds, once the level is raised."""
        for name in INDEXED:
            self.site.must(f"admin index create listed -b {name} .far --global --order-by .n")
        self.site.is_upgraded = True

    def _open(self, kind, name, n_keys, key_of):
        cluster = self.site.cluster
        load = kind(cluster.pb, cluster.names, cluster.addresses, History(), self.site.seed, n_keys,
                    n_clients=16, rate=self.rates[name], tls=cluster.tls, key_of=key_of,
                    bucket_of=lambda key: self.ids[key.partition(b"/")[2].decode()])
        load.purges = True
        self.site.cleanups.callback(load.stop)
        return load

    def _abandon(self):
        """Leaves the histories of the last round beside the logs."""
        for name, load in self.strong.items():
            load.ending.set()
            with open(self.site.directory / f"{name}.jsonl", "w", encoding="utf-8") as file:
                file.writelines(load.history.lines())

    def _scan(self, kind, prefix, consistency):
        done = self.site.quoit(f"ls -b bank-{kind} {prefix} --values -t 3s -o json -c", consistency)
        return None if done.returncode else {
            record["key"]: record.get("value", str(record))
            for record in map(json.loads, done.stdout.splitlines())}

    def _demand_none(self, found):
        if found:
            raise Violated(f"{len(found)} answers of round {self.round} cannot be true:\n" +
                           "\n".join(f"  key {key}: {sentence}" for key, sentence in found[:10]))

    def check(self):
        for load in [*self.lww.values(), *self.strong.values(), self.ledger]:
            load.check()
        self._demand_none([v for load in self.lww.values() for v in load.history.violations])

    def begin_round(self):
        site = self.site
        for load in self.lww.values():
            load.start()
        for name in OF_A_ROUND if self.round else ():
            site.must(f"del -b {name} --start a --yes")
        self.round += 1
        common = self.clients, lambda: [n for n in site.nodes if n.runs()], self.round, site.seed
        self.strong["bank"] = BankLoad(*common, self.rates["bank"], TIMEOUTS_MS, scan=self._scan,
                                       buckets={kind: self.ids[f"bank-{kind}"] for kind in KINDS})
        self.strong["strong"] = StrongLoad(*common, self.rates["strong"], TIMEOUTS_MS)
        self.strong["apps"] = AppLoad(site, self.round, self.rates["apps"])

    def _progress(self):
        """Successes by workload, and by role of the bank."""
        done = {name: load.history.n_acknowledged for name, load in self.lww.items()}
        for load in self.strong.values():
            for lane in load.lanes:
                name = re.split("[ /]", lane.name)[0]
                done[name] = done.get(name, 0) + load.n_written[lane.name]
        del done["scanner"]  # too rare to wait for; shortfalls() covers it
        return done | {"Go": self.ledger.n_transactions}

    def wait_writes(self):
        before = self._progress()
        self.site.wait_none("every workload succeeds again", lambda: [
            name for name, n in self._progress().items() if n == before[name]])

    def settle(self):
        """Rests the `lww` clients, and reads what they have written from all replicas."""
        for load in self.lww.values():
            load.pause()
        for name, load in self.lww.items():
            keys = [key.name for key in load.history.keys.values()
                    if name != "cold" or len(key.writes) > 1]
            load.settle([self.round % len(load.names)], PATIENCE_S, keys)
        self.check()

    def end_round(self):
        for load in self.strong.values():
            load.ending.set()
        for load in self.strong.values():
            load.end(PATIENCE_S)
        self.settle()
        with self.ledger.resting():
            self.ledger.check_records(f"after round {self.round}")
            self.site.must(f"del -b {ONCE} --hex --start 00 --yes")  # they would stay for a day
        for load in self.strong.values():
            soak_checks.excuse_switchovers(load.history)
        self._demand_none([*strong_checks.violations(self.strong["strong"].history),
                           *bank_checks.violations(self.strong["bank"].history, forgets=True),
                           *soak_checks.violations(self.strong["apps"].history)])
        for name, load in self.strong.items():
            self.n_keys += len(load.history.by_key())
            for call in load.history.calls:
                count = self.counts["bank" if name == "bank" else call.workload]
                is_answered = call.outcome == OK or call.error == CONFLICT
                count[call.f] += is_answered
                count["replies"] += is_answered
                count["acknowledged"] += call.f in WRITES and call.wrote
                count["unknown"] += call.f in WRITES and call.outcome == INFO

    def total(self):
        for name, load in self.lww.items():
            h = load.history
            self.counts[name] = collections.Counter(
                replies=h.n_reads + h.n_acknowledged, acknowledged=h.n_acknowledged,
                unknown=h.n_unknown, keys=len(h.keys))
        return sum(self.counts.values(), collections.Counter(keys=self.n_keys))

    def shortfalls(self):
        total = self.total()
        return [*(name for name, count in self.counts.items()
                  if count["acknowledged"] < WRITES_MIN * self.round / 2),
                *(f for f in ("sum", "get", "local", "global") if total[f] < self.round),
                *["listing"] * (total["listing"] < self.round - 1),
                *["scan"] * (total["scan"] + total["skim"] == 0)]

    def end(self):
        self.lww["cold"].sweep(0, QUORUM, patience_s=PATIENCE_S)
        self.check()
        self.clients.close()
        if short := self.shortfalls():
            raise Failed(f"too little was done of: {', '.join(short)}")
