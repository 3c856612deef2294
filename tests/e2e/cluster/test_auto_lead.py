#!/usr/bin/python3
"""Leaders follow their clients: by the advice of `admin hot`, and with --lead auto by the steward.

    test_auto_lead.py QUOITD QUOIT       prints TAP
"""

import contextlib
import subprocess
import sys

import rig
from harness import equal, has, run_all, wait_until

ZONES = {"n0": "eu/a", "n1": "us/a", "n2": "ap/a"}


class Regions(rig.Cluster):
    def options(self, i):
        return ["--zone", ZONES[f"n{i}"]]

    def replicas(self, bucket, tenant):
        """The primary first."""
        return self.partitions(bucket)[tenant]["nodes"]

    def far(self):
        return [f for f in self.told("admin hot")["findings"] if f["kind"] == "far"]

    @contextlib.contextmanager
    def writer(self, bucket, tenant, node):
        """It runs in the zone of that node, and sends its writes to the primary."""
        with subprocess.Popen(
                [self.command, "-e", self.address(0), "--zone", ZONES[node], "bench", "-b", bucket,
                 "--prefix", f"{tenant}:", "--keys", "500", "--reads", "0", "--rate", "600",
                 "--clients", "1", "--depth", "64", "--duration", "1h"],
                stdout=subprocess.DEVNULL, env=rig.ENV) as bench:
            try:
                yield
            finally:
                bench.kill()


def the_advice_for_a_far_partition_brings_its_leader_to_the_clients(c):
    c.create("bank --kind strong --by list --listed acme")
    node, found = c.replicas("bank", "acme")[1], []
    with c.writer("bank", "acme", node):
        wait_until("the metric has it", lambda: c.total('quoit_hot_findings{kind="far"}'))
        wait_until("it is found", lambda: found.extend(c.far()) or found)
        has(found[0]["text"], f"come from {ZONES[node][:2]}, which does not have its leader")
        c.run(found[0]["advice"].removeprefix("quoit "), "--yes")
        equal((c.replicas("bank", "acme")[0], c.far()), (node, []))


def each_automatic_lead_follows_its_own_clients(c):
    c.create("shop --kind strong --by list --listed ann,bob --lead auto")
    ann = c.replicas("shop", "ann")[1]
    bob = next(node for node in c.replicas("shop", "bob")[1:] if node != ann)
    with c.writer("shop", "ann", ann), c.writer("shop", "bob", bob):
        wait_until("the steward has moved both", lambda: len(c.deeds("shop", "lead")) == 2)
    equal([c.replicas("shop", tenant)[0] for tenant in ("ann", "bob")], [ann, bob])
    equal([deed["did"] for deed in c.deeds("shop")], ["lead", "lead"])


if __name__ == "__main__":
    with Regions(3, monitors=True, steward_every="100ms") as cluster:
        sys.exit(run_all([the_advice_for_a_far_partition_brings_its_leader_to_the_clients,
                          each_automatic_lead_follows_its_own_clients], cluster))
