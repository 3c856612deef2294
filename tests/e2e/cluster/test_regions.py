#!/usr/bin/python3
"""Placement over regions, and --lead.

    test_regions.py QUOITD QUOIT QUOITD_4 [NAME...]       prints TAP
"""

import signal
import sys
from pathlib import Path
import threading
from concurrent.futures import ThreadPoolExecutor

import rig
from harness import check, equal, has, main, wait_until
from json_reference import documented

QUOITD, QUOIT, QUOITD_4 = sys.argv[1:4]
ROOT = Path(__file__).resolve().parents[3]
USAGE, REFUSED = 2, 9


class Cluster(rig.Cluster):
    def __init__(self, zones, quoitd=QUOITD):
        self.zones = zones.split()
        super().__init__(len(self.zones), programs=(quoitd, QUOIT), steward_every="100ms")

    def options(self, i):
        return ["--zone", self.zones[i]]

    def says(self, line):
        return " ".join(self.run(line).split())

    def slots(self):
        return [[(s["node"], s["incarnation"]) for s in v["slots"]]
                for v in self.told("admin status --vnodes")["vnodes"]]

    def primaries(self, bucket=None):
        if bucket:
            return {p["nodes"][0] for p in self.partitions(bucket).values() if p["nodes"]}
        return {v["slots"][v["primary"]]["node"]
                for v in self.told("admin status --vnodes")["vnodes"]}

    def fatal(self, line="admin status"):
        return [loss["region"] for loss in self.told(line)["region_losses"] if loss["fatal"]]


def released_zones_with_slashes_move_nothing_until_a_plan_is_accepted():
    with Cluster("us/a ap/a eu/a eu/b", QUOITD_4) as c:
        c.settle()
        c.fill("default", "k", 100)
        before = c.slots()
        c.stop()
        c.quoitd = QUOITD
        c.start()
        wait_until("all know level 6", lambda: c.status(0).get("level_possible", 0) >= 6)
        c.settle()
        has(c.run("admin balance --lead eu --yes", ok=REFUSED), "quoit admin upgrade 6")
        c.run("admin upgrade 6 --yes")
        c.let_the_steward_work()
        c.settle()
        has(c.problem("regions")["advice"], "quoit admin balance")
        equal((c.fatal(), c.fatal("admin balance --dry-run")), (["eu"], []))
        equal(c.slots(), before)

        has(c.says("admin balance --yes"), "losing eu stops nothing")
        c.settle()
        equal((c.fatal(), c.problems("regions")), ([], []))
        c.stop([2, 3], signal.SIGKILL)
        equal(int(c.run("count k")), 100)
        c.run("admin bucket create needs-voters")


def of_two_regions_one_is_fatal():
    with Cluster("eu/a eu/b us/a us/b") as c:
        c.settle()
        for line in "admin status", "admin balance --dry-run":
            has(c.says(line), "losing eu is fatal: 64 partitions and the voters would have no "
                              "majority losing us stops nothing")
        equal(list(c.told("admin status")["region_losses"][0]),
              list(documented(ROOT, "Region losses")))
        has(c.says("admin balance --lead us --yes"), "`quoit admin balance` moves replicas")
        equal((c.fatal(), c.fatal("admin balance --dry-run")), (["eu"], ["us"]))


def plans_and_status_agree_that_a_large_region_stops_only_its_pins():
    with Cluster("eu/a eu/b eu/c us/a ap/a") as c:
        c.settle()
        equal((c.fatal(), c.problems("voters")), ([], []))
        for node in "n0", "n1", "n2":
            c.run(f"admin tag {node} eu --yes")
        c.create("users --kind strong --by list --listed de --only-listed")
        for change, stopped in (("pin users de", "1 pinned partition;"),
                                ("open users fr", "2 pinned partitions;")):
            for line in f"admin partitions {change} --on eu --yes", "admin status":
                has(c.says(line), "losing eu stops " + stopped)
                c.settle()
        has(c.says("admin status"), "buckets have 2 partitions of their own")
        c.stop([0, 1, 2], signal.SIGKILL)
        c.asked = 3
        c.run("admin bucket create needs-voters")


def a_change_of_the_lead_under_load_fails_no_request_and_copies_nothing():
    stop, n_rounds = threading.Event(), {"shared": 0, "own": 0}

    def write(bucket):
        while not stop.is_set():
            c.run(f"put -b {bucket} -", stdin="".join(f"k{i}\tv\n" for i in range(200)))
            n_rounds[bucket] += 1
            equal(int(c.run(f"add -b {bucket} n 1")), n_rounds[bucket])

    def await_writes():
        seen = dict(n_rounds)
        wait_until("writes go on", lambda: any(w.done() for w in writers) or
                   all(n_rounds[b] > seen[b] for b in seen))

    with Cluster("eu/a us/a ap/a") as c, ThreadPoolExecutor() as threads:
        c.create("shared --kind strong")
        c.create("own --kind strong --by hash --parts 6 --steward off --lead ap")
        equal(c.primaries("own"), {"n2"})
        before = c.slots()
        writers = [threads.submit(write, bucket) for bucket in n_rounds]
        try:
            for lead, nodes in ("eu", {"n0"}), ("any", {"n0", "n1", "n2"}), ("us", {"n1"}):
                for line, bucket in ("balance", None), ("partitions pin own", "own"):
                    check(c.told(f"admin {line} --lead {lead} --yes")["at_once"], "no job")
                    wait_until("the primaries follow", lambda: c.primaries(bucket) == nodes)
                await_writes()
        finally:
            stop.set()
        for writer in writers:
            writer.result()
        equal(c.slots(), before)
        has(c.run("admin status"), "the shared ring is led in us")
        has(c.run("admin partitions own"), "(lead us)")
        c.stop([1])
        c.run("put -b own k led-by-the-next-slot")


def new_periods_get_the_lead_and_wrong_leads_are_refused():
    with Cluster("eu/a us/a ap/a") as c:
        c.create("events --by time --every year --lead us")
        equal(c.primaries("events"), {"n1"})
        c.run("admin bucket set events --lead ap --ahead 4")
        wait_until("the steward opens periods", lambda: c.primaries("events") == {"n1", "n2"})
        has(c.quoit(0, *"admin bucket create h --by hash --lead mars".split()).stderr,
            "no node has the tag or region mars")
        c.refuses([
            ("admin bucket create s --lead eu", USAGE, "add --by hash"),
            ("admin bucket create s --by hash --lead \x1b", REFUSED, "not a valid tag"),
            ("admin bucket set h --lead eu", REFUSED, "partitions pin"),
            ("admin partitions pin h --lead ue -y", REFUSED, "no node has the tag or region ue"),
            ("admin partitions open h --lead eu -y", REFUSED, "open already"),
            ("admin balance --lead auto -y", REFUSED, "partitions of its own"),
            ("admin balance --lead eu --by load -y", USAGE, "run it alone")])


if __name__ == "__main__":
    main([released_zones_with_slashes_move_nothing_until_a_plan_is_accepted,
          of_two_regions_one_is_fatal,
          plans_and_status_agree_that_a_large_region_stops_only_its_pins,
          a_change_of_the_lead_under_load_fails_no_request_and_copies_nothing,
          new_periods_get_the_lead_and_wrong_leads_are_refused], sys.argv[4:])
