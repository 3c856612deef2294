"""soak_ledger: one client whose every write goes through the model of the operator test.

It works through all faults, so the model knows each state that its two buckets have had, and what
a restore to any time or a switchover must give.

    accounts   a strong bucket, changed by transactions of the Go client, up to the largest size.
               The client resends them, so each must end with a known outcome
    notes      an `lww` bucket, changed by batches through the gateway. A key whose write has an
               unknown outcome keeps both values in the model, and is never written again
"""

import contextlib
import http.client
import itertools
import json
import random
import subprocess
import sys
import threading
import time
from pathlib import Path

from cluster import die_with_parent
from soak_site import PATIENCE_S
from trial import Violated

sys.path += [str(Path(__file__).resolve().parents[1] / name) for name in ("operator", "gateway")]
import checks  # noqa: E402
import drivers  # noqa: E402
import model  # noqa: E402
from state import ACCOUNT, Bucket, Cluster, Fact, World, image_of  # noqa: E402

BUCKETS = {"accounts": "--kind strong", "notes": ""}
SOURCE, STANDBY = "source", "standby"  # the model's names of the clusters
COPY = "past"  # the bucket into which it restores
N_ACCOUNTS, N_NOTES, PAUSE_S = 1000, 64, 0.25
HISTORY_MS = 240_000  # within the backup's retention


def now_ms():
    return time.time() * 1000


class Ledger:
    def __init__(self, site):
        self.site, self.rng = site, random.Random(f"{site.seed}/ledger")
        self.world = World({SOURCE: Cluster(1, {"default": Bucket(), "accounts": Bucket(True),
                                                "notes": Bucket()}), STANDBY: Cluster(2)})
        self.timeline, self.lock = model.Timeline(), threading.Lock()
        self.numbers = itertools.count(1)
        self.notes = [f"note:{next(self.numbers)}" for _ in range(N_NOTES)]
        self.n_transactions = self.n_large = self.n_batches = self.n_unknown = 0
        self.ending, self.failure = threading.Event(), None
        process = subprocess.Popen(drivers.command_of("go"), stdin=subprocess.PIPE, text=True,
                                   stdout=subprocess.PIPE, preexec_fn=die_with_parent)
        site.cleanups.callback(process.kill)
        site.cleanups.callback(self.ending.set)
        self.go = drivers.Driver(process)
        self.go(do="connect", gateways=[f"http://{site.http.address}"], token=site.token,
                timeout_ms=PATIENCE_S * 1000)
        threading.Thread(target=self._work, daemon=True).start()

    def check(self):
        if self.failure:
            raise self.failure

    def _work(self):
        try:
            while not self.ending.wait(self.rng.uniform(0, 2 * PAUSE_S)):
                with self.lock:
                    self.rng.choice([self._transfer, self._write_notes])()
        except Exception as failure:  # raised by check
            self.failure = failure

    @contextlib.contextmanager
    def resting(self):
        self.site.wait("the ledger's client rests", lambda: self.lock.acquire(timeout=1))
        try:
            yield
        finally:
            self.lock.release()

    def _bucket(self, name):
        return self.world.clusters[SOURCE].buckets[name]

    def _note(self, began_ms, promise):
        self.timeline.add(began_ms, now_ms(), promise, image_of(self.world, SOURCE))
        changes = self.timeline.changes
        while changes[1:] and changes[1].ended_ms < now_ms() - 2 * HISTORY_MS:
            del changes[0]

    def _promise(self, promise, *args):
        (outcome, *_) = model.outcomes(self.world, promise, *args)
        self.world = outcome.world

    # ---- writes

    def _transfer(self):
        is_large = self.rng.random() < 0.2
        size = self.rng.randint(3, self.site.items_max) if is_large else 2
        amounts = [self.rng.randint(1, 99) for _ in range(size - 1)]
        amounts = dict(zip((f"a{i}" for i in self.rng.sample(range(N_ACCOUNTS), size)),
                           [*amounts, -sum(amounts)]))
        began_ms = now_ms()
        result = self.go(do="commit", ops=[{"do": "increment", "in": "accounts", "by": amount,
                                            "key": f"{tenant}:{ACCOUNT}"}
                                           for tenant, amount in amounts.items()])
        self._promise(model.transfer, SOURCE, {("accounts", t): n for t, n in amounts.items()})
        self._note(began_ms, model.transfer)
        sums = [int(self._bucket("accounts").records[f"{t}:{ACCOUNT}"]) for t in amounts]
        returned = [each["value"] for each in result.get("results", ())]
        if result.get("error") != "lost" and returned != sums:  # lost: done, without its results
            raise Violated(f"a transaction of {size} keys returns {result!r:.500}, "
                           f"and not the sums {sums!r:.200}")
        self.n_transactions += 1
        self.n_large += size > 100

    def _write_notes(self):
        changes = {key: str(next(self.numbers)) if self.rng.random() < 0.8 else None
                   for key in self.rng.sample(self.notes, self.rng.randint(1, N_NOTES // 2))}
        items = [{"op": "put", "bucket": "notes", "key": key, "value": int(value)} if value else
                 {"op": "delete", "bucket": "notes", "key": key} for key, value in changes.items()]
        began_ms, notes = now_ms(), self._bucket("notes")
        try:
            reply = self.site.http.request("POST", "/v1/batch", json={"items": items})
            statuses = [item["status"] for item in reply.json.get("items", ())] or \
                [reply.status] * len(items)
        except ConnectionRefusedError:
            return
        except (OSError, http.client.HTTPException):
            statuses = [504] * len(items)
        for (key, value), status in zip(changes.items(), statuses, strict=True):
            if status == 504:
                notes.set(key, notes.records.get(key), value)
                self.notes[self.notes.index(key)] = f"note:{next(self.numbers)}"
                self.n_unknown += 1
            elif status < 300:
                notes.set(key, value)
            elif status != 503:
                raise Violated(f"no fault explains the status {status} of {key} in {reply}")
        self._note(began_ms, model.write)
        self.n_batches += 1

    # ---- checks

    def _records(self, name, bucket):
        cluster = self.site.cluster if name == SOURCE else self.site.standby
        lines = self.site.must(f"export -b {bucket} -q -t 60s", on=cluster).splitlines()
        return {Fact(name, "record", key, bucket): value
                for key, _, value in (line.partition("\t") for line in lines)}

    def _demand(self, what, outcomes, seen, buckets):
        """One of the outcomes has the records that were seen in these buckets."""
        def differences(outcome):
            return [line for name, facts in seen.items() for line in checks.differences(
                name, Cluster(0, {title: outcome[name].buckets[title] for title in buckets}),
                facts, "record")]
        if lines := min(map(differences, outcomes), key=len):
            raise Violated("\n  ".join([f"{what}, {len(lines)} records are wrong:", *lines[:10]]))

    def check_records(self, what, names=(SOURCE,)):
        """While the client rests."""
        seen = {name: {fact: value for bucket in BUCKETS
                       for fact, value in self._records(name, bucket).items()} for name in names}
        self._demand(what, model.outcomes(self.world, model.nothing), seen, BUCKETS)

    def check_restore(self, folder, points, rng):
        """Restores each bucket, in the source, to one of the points that the backup has printed.
        Returns how many restores it has compared."""
        site, n_compared = self.site, 0
        with self.resting():  # so that the timeline has every write that a point may hold
            known = [(row["point_ms"], images) for row in points
                     if row["point_ms"] > now_ms() - HISTORY_MS
                     and (images := self.timeline.images(**row))]
        for name in BUCKETS if known else ():
            at_ms, images = rng.choice(known)
            windows = [w for w in json.loads(site.must("backup --list -o json", folder))["windows"]
                       if w["from_ms"] <= at_ms <= w["to_ms"]]
            gaps = [gap["bucket"] for w in windows for gap in w.get("gaps", [])
                    if gap["from_ms"] <= at_ms <= gap["to_ms"]]
            line = f"restore -b {name} --as {COPY} -t 60s --at @{at_ms / 1000:.3f}" + \
                " --per-key" * (None in gaps)
            outcomes = model.outcomes(World({SOURCE: Cluster(1)}), model.restore, SOURCE,
                                      images if windows else [], name=name, new_name=COPY,
                                      is_per_key=None in gaps, gaps=gaps)
            done = site.quoit(line, folder)
            if complaints := checks.exit_code(outcomes, done.returncode):
                raise Violated(f"`quoit {line}`: {complaints[0]}\n{done.stderr}")
            if done.returncode == 0:
                self._demand(f"after `quoit {line}`", [o for o in outcomes if o.end == model.DONE],
                             {SOURCE: self._records(SOURCE, COPY)}, [COPY])
                site.must(f"admin bucket drop {COPY} --yes")
                n_compared += 1
        return n_compared

    def check_switch(self, source, target):
        """After a switchover, while the client rests: both sides have every write, and only the
        target takes the next one."""
        self._promise(model.switch, source, target)
        self.check_records("after the switchover", (source, target))
        key, value = f"switch:{ACCOUNT}", str(next(self.numbers))
        for name, bucket in itertools.product((source, target), BUCKETS):
            outcomes = model.outcomes(self.world, model.write, name, bucket, {key: value})
            done = self.site.quoit(f"put -b {bucket} {key} {value} -t 60s",
                                   on=self.site.cluster if name == SOURCE else self.site.standby)
            if complaints := checks.exit_code(outcomes, done.returncode):
                raise Violated(f"a put to the {name} after the switchover: {complaints[0]}")
            self.world = outcomes[0].world

    @contextlib.contextmanager
    def switching(self):
        with self.resting():
            began_ms = now_ms()
            yield
            self._note(began_ms, model.switch)
