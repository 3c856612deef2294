"""soak_copies: the standby and the continuous backup must equal their source.

They are compared by `quoit export`, with values, types and expiry times, while the clients rest or
a switchover refuses their writes. The ledger's buckets are judged by its model instead.
"""

import json
import shutil
import subprocess
import time

import soak_ledger
from rig.process import watched
from rig.regions import OBSERVER
from soak_checks import differences
from soak_loads import BUCKETS, FLOODED
from soak_site import STANDBY
from trial import Violated

BACKUP = ["--follow", "--consistent-every", "1m", "--retain", "5min", "-t", "30s", "-o", "jsonl"]
TAKEN_OVER = 9  # exit code
TAIL_BYTES = 1 << 18  # of the backup's output: some minutes
SAMPLED = 8  # of the many small buckets, in a round that is not thorough


class Copies:
    def __init__(self, site, loads):
        self.site, self.loads, self.folder = site, loads, site.directory / "backup/runs"
        self.n_standby = self.n_restores = self.n_points = self.n_switches = 0  # comparisons
        site.standby = site.single(STANDBY, STANDBY)
        site.serve("backup", self.folder, *BACKUP)
        site.serve("mirror", *self._to(site.standby))

    def _to(self, cluster):
        return ["--to", self.site.endpoints(cluster), "--to-tls", cluster.root]

    def _buckets(self, is_thorough):
        many = self.loads.many
        if is_thorough:
            return [*BUCKETS, *FLOODED, *many]
        return [*BUCKETS.keys() - {"cold"}, *self.site.rng.sample(many, min(SAMPLED, len(many)))]

    def _export(self, cluster, bucket):
        """{key: the hash of its record}, or None if that fails."""
        command = self.site.command(cluster, "export", "-b", bucket, "--jsonl", "-q", "-t", "60s")
        with open(self.site.directory / "export.log", "ab") as log, \
                subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log) as export:
            records = {line.split(b'"', 4)[3]: hash(line) for line in export.stdout}
        if export.returncode < 0:
            raise Violated(f"the export of {bucket} dies of signal {-export.returncode}")
        return None if export.returncode else records

    def _differences(self, cluster, bucket):
        source, copy = self._export(self.site.cluster, bucket), self._export(cluster, bucket)
        if source is None or not source and bucket in BUCKETS or \
                bucket == "cold" and set(source) != set(self.loads.lww["cold"].keys):
            raise Violated(f"the export of {bucket} from the source fails, or lacks records")
        return ["cannot be exported"] if copy is None else differences(source, copy)

    def _demand_equal(self, what, cluster, is_thorough=True):
        for bucket in self._buckets(is_thorough):
            if bucket not in soak_ledger.BUCKETS or cluster != self.site.standby:
                if found := self._differences(cluster, bucket):
                    raise Violated(f"{what}, {bucket} {'; '.join(found)}")

    def check_standby(self, is_thorough):
        for bucket in self._buckets(is_thorough):
            self.site.wait_none(f"{bucket} on the standby equals its source",
                                lambda: self._differences(self.site.standby, bucket))
        self.n_standby += 1

    def _points(self):
        """The latest restore points, as the backup has printed them."""
        backup = self.site.services["backup"]
        lines = backup.log(max(0, backup.log_path.stat().st_size - TAIL_BYTES)).split("\n")[1:-1]
        return [row for line in lines
                if line.startswith("{") and (row := json.loads(line)).get("caught_up_ms")]

    def _wait_for_point(self):
        now_ms = time.time() * 1000
        self.site.wait("the backup catches up",
                       lambda: any(row["caught_up_ms"] > now_ms for row in self._points()))

    def check_random_point(self):
        """While the clients write."""
        self._wait_for_point()
        self.n_points += self.loads.ledger.check_restore(self.folder, self._points(), self.site.rng)

    def check_restore(self):
        """It has one attempt: a later run of the backup would cover up a fault of its log."""
        site = self.site
        site.wait_none("the replicas are equal", site.cluster.differing)
        self._wait_for_point()
        restored = site.single("restored", OBSERVER)
        site.must("restore --per-key", self.folder, on=restored)
        self._demand_equal("after a restore", restored)
        restored.nodes[0].terminate()
        watched.remove(restored.nodes[0].process)  # its log goes too
        shutil.rmtree(restored.directory)
        self.n_restores += 1

    def _switch(self, source, target):
        site, names = self.site, {self.site.cluster: soak_ledger.SOURCE}
        site.must("mirror --switch --yes -t 60s", *self._to(target), on=source)
        self.loads.ledger.check_switch(*(names.get(cluster, soak_ledger.STANDBY)
                                         for cluster in (source, target)))
        self.n_switches += 1

    def _switch_to_standby(self):
        mirror = self.site.services["mirror"]
        mirror.process.may_end = True
        self._switch(self.site.cluster, self.site.standby)
        if mirror.ended() != TAKEN_OVER:
            raise Violated(f"the mirror does not yield to the switchover:\n{mirror.tail()}")

    def switch_and_back(self, seconds):
        """While all clients but the ledger's write."""
        site = self.site
        with self.loads.ledger.switching():
            self._switch_to_standby()
            site.run_for(seconds)
            self._demand_equal("after the switchover", site.standby, is_thorough=False)
            self._switch(site.standby, site.cluster)
        site.services["mirror"].start()
        return f"for {seconds:.1f} s"

    def switch(self):
        """While the `lww` clients write. Nothing is waited for afterwards."""
        site = self.site
        for load in self.loads.lww.values():
            load.start()
        site.run_for(2)
        self.loads.ledger.ending.set()
        with self.loads.ledger.switching():
            self._switch_to_standby()
        self.loads.settle()
        self._demand_equal("after the switchover", site.standby)
        for bucket in BUCKETS:
            put = f"put -b {bucket} {time.strftime('%F', time.gmtime())}:last 1"
            site.must(put, on=site.standby)
            if site.quoit(put).returncode == 0:
                raise Violated(f"after the switchover, both sides take writes in {bucket}")
