#!/usr/bin/python3
"""Partitions are opened and dropped, and bucket names reused, while a node is down.

    test_open_quorum.py QUOITD QUOIT [NAME...]       prints TAP
"""

import signal
import sys
import tempfile

import rig
from harness import chosen, equal, has, run_all, wait_until
from partition_nodes import NOT_FOUND, REFUSED

LOST = 3
TENANTS = "--by list --listed eu --only-listed"
KINDS = "lww", "strong"


def kill(c):
    c.stop([LOST], signal.SIGKILL)
    for i in range(LOST):
        wait_until(f"n{i} sees it down", lambda i=i: c.status(i).get("nodes_up") == LOST)


def warnings(c, line):
    return " ".join(c.told(line + " --dry-run")["warnings"])


def create_with_a_record(c, name):
    """Returns a bucket of each kind. The node that fails is a replica of their only tenant."""
    buckets = [f"{name}_{kind}" for kind in KINDS]
    for bucket, kind in zip(buckets, KINDS):
        c.create(f"{bucket} {TENANTS} --kind {kind} --on old")
        c.run(f"put -b {bucket} eu:old 1")
    return buckets


def reopen(c, bucket):
    c.run(f"admin partitions drop {bucket} eu --yes")
    c.run(f"get -b {bucket} eu:old", ok=NOT_FOUND)
    c.run(f"admin partitions open {bucket} eu --on old --yes")
    c.run(f"put -b {bucket} eu:new 2")


def check_has_only_the_new_record(c, bucket):
    c.run(f"get -b {bucket} eu:old", ok=NOT_FOUND)
    equal(c.run(f"get -b {bucket} eu:new").strip(), "2")
    equal(c.run(f"ls -b {bucket} eu:").split(), ["eu:new"])


def check_through_the_node_that_failed(c, buckets):
    c.asked = LOST
    try:
        for bucket in buckets:
            check_has_only_the_new_record(c, bucket)
    finally:
        c.asked = 0
    c.settle()


def a_dead_replica_stops_no_drop_or_open(c):
    buckets = create_with_a_record(c, "dead")
    kill(c)
    for bucket in buckets:
        reopen(c, bucket)
        check_has_only_the_new_record(c, bucket)
    equal(c.problems("opening"), [])
    c.start([LOST])
    c.wait_node(LOST, "answers", lambda: c.status(LOST))
    check_through_the_node_that_failed(c, buckets)


def a_hung_replica_stops_none_and_wakes_with_an_old_ring(c):
    buckets = create_with_a_record(c, "hung")
    c.processes[LOST].send_signal(signal.SIGSTOP)
    try:
        wait_until("n0 sees it down", lambda: c.status(0).get("nodes_up") == LOST)
        for bucket in buckets:
            reopen(c, bucket)
    finally:
        c.processes[LOST].send_signal(signal.SIGCONT)
    check_through_the_node_that_failed(c, buckets)


def a_name_is_reused_while_a_replica_is_dead(c):
    buckets = create_with_a_record(c, "reused")
    kill(c)
    for bucket in buckets:
        c.run(f"admin bucket drop {bucket} --yes")
        c.run(f"admin bucket create {bucket} {TENANTS}")
        c.run(f"put -b {bucket} eu:new 2")
        check_has_only_the_new_record(c, bucket)
    c.start([LOST])
    c.settle()


def only_closed_keys_cost_a_round_trip_to_the_voters(c):
    c.create(f"counted {TENANTS}")
    before = c.total("quoit_epoch_reads_total")
    c.run("put -b counted eu:a 1")
    c.run("get -b counted eu:absent", ok=NOT_FOUND)
    c.run("get -b counted us:a", ok=NOT_FOUND)
    wait_until("the voters are asked", lambda: c.total("quoit_epoch_reads_total") > before)
    equal(c.total("quoit_epoch_reads_total"), before + 1)


def a_drop_without_a_majority_closes_its_keys_and_only_an_open_waits(c):
    """The last case: the node does not return."""
    for bucket in "single", "gone":
        c.create(f"{bucket} {TENANTS} --replicas 1 --on last")
        c.run(f"put -b {bucket} eu:old 1")
    c.run("admin partitions open single kept --on first --replicas 1 --yes")
    c.run("put -b single kept:a 1")
    for bucket in c.told("admin bucket list")["buckets"]:  # their pins would forbid the removal
        if bucket["bucket"].endswith(KINDS):
            c.run(f"admin bucket drop {bucket['bucket']} --yes")
    kill(c)
    has(warnings(c, "admin partitions drop single eu"), "too few replicas can confirm")
    c.run("admin partitions drop single eu --yes")
    c.run("admin bucket drop gone --yes")
    has(c.problem("opening", "cannot be opened again until n3")["advice"], "remove n3")
    c.run("get -b single eu:old", ok=NOT_FOUND)
    c.run("put -b single eu:new 2", ok=REFUSED)
    equal(c.run("ls -b single").split(), ["kept:a"])
    with tempfile.TemporaryDirectory() as work:
        c.run(f"backup {work}/backup -b single")
    has(c.run("admin partitions open single eu --on any --yes", ok=REFUSED), "n3 is down")
    c.run("admin bucket create gone")
    has(warnings(c, "admin remove n3"), "make sure that it is off")
    c.run("admin remove n3 --yes")
    c.settle()
    c.run("admin partitions open single eu --on any --yes")
    c.run("put -b single eu:new 2")
    check_has_only_the_new_record(c, "single")


def main():
    tests = [only_closed_keys_cost_a_round_trip_to_the_voters,
             a_dead_replica_stops_no_drop_or_open,
             a_hung_replica_stops_none_and_wakes_with_an_old_ring,
             a_name_is_reused_while_a_replica_is_dead,
             a_drop_without_a_majority_closes_its_keys_and_only_an_open_waits]
    with rig.cluster(4, monitors=True, steward_every="1h") as c:
        c.settle()
        c.run("admin tag n1 old first tag n2 old tag n3 old last --yes")
        return run_all(chosen(tests, sys.argv[3:]), c)


if __name__ == "__main__":
    sys.exit(main())
