"""soak_copies: the standby and the continuous backup must equal their source.

They are compared by `quoit export`, with values, types and expiry times, while the clients rest.
"""

import json
import shutil
import subprocess
import time

from rig.process import watched
from rig.regions import OBSERVER
from soak_checks import differences
from soak_loads import BUCKETS
from soak_site import STANDBY
from trial import Violated

BACKUP = ["--follow", "--consistent-every", "1m", "--retain", "5m", "-t", "30s", "-o", "jsonl"]
TAKEN_OVER = 9  # exit code
TAIL_BYTES = 4096


class Copies:
    def __init__(self, site, loads):
        self.site, self.loads, self.folder = site, loads, site.directory / "backup/runs"
        self.n_standby = self.n_restores = 0  # comparisons
        site.standby = site.single(STANDBY, STANDBY)
        self.target = ["--to", site.endpoints(site.standby), "--to-tls", site.standby.root]
        site.serve("backup", self.folder, *BACKUP)
        site.serve("mirror", *self.target)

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
        if not source or bucket == "cold" and set(source) != set(self.loads.lww["cold"].keys):
            raise Violated(f"the export of {bucket} from the source fails, or lacks records")
        return ["cannot be exported"] if copy is None else differences(source, copy)

    def _demand_equal(self, what, cluster):
        for bucket in BUCKETS:
            if found := self._differences(cluster, bucket):
                raise Violated(f"{what}, {bucket} {'; '.join(found)}")

    def check_standby(self, with_cold):
        for bucket in BUCKETS:
            if with_cold or bucket != "cold":
                self.site.wait_none(f"{bucket} on the standby equals its source",
                                    lambda: self._differences(self.site.standby, bucket))
        self.n_standby += 1

    def _caught_up_ms(self):
        backup = self.site.services["backup"]
        lines = backup.log(max(0, backup.log_path.stat().st_size - TAIL_BYTES)).split("\n")[1:-1]
        return max((json.loads(line).get("caught_up_ms") or 0
                    for line in lines if line.startswith("{")), default=0)

    def check_restore(self):
        """It has one attempt: a later run of the backup would cover up a fault of its log."""
        site = self.site
        site.wait_none("the replicas are equal", site.cluster.differing)
        now_ms = time.time() * 1000
        site.wait("the backup catches up", lambda: self._caught_up_ms() > now_ms)
        restored = site.single("restored", OBSERVER)
        site.must("restore --per-key", self.folder, on=restored)
        self._demand_equal("after a restore", restored)
        restored.nodes[0].terminate()
        watched.remove(restored.nodes[0].process)  # its log goes too
        shutil.rmtree(restored.directory)
        self.n_restores += 1

    def switch(self):
        """While the `lww` clients write. Nothing is waited for afterwards."""
        site = self.site
        for load in self.loads.lww.values():
            load.start()
        site.run_for(2)
        mirror = site.services["mirror"]
        mirror.process.may_end = True
        site.must("mirror --switch --yes", *self.target)
        self.loads.settle()
        self._demand_equal("after the switchover", site.standby)
        if mirror.ended() != TAKEN_OVER:
            raise Violated(f"the mirror does not yield to the switchover:\n{mirror.tail()}")
        for bucket in BUCKETS:
            put = f"put -b {bucket} {time.strftime('%F', time.gmtime())}:last 1"
            site.must(put, on=site.standby)
            if site.quoit(put).returncode == 0:
                raise Violated(f"after the switchover, both sides take writes in {bucket}")
