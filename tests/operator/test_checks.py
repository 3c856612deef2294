#!/usr/bin/python3
"""The model and its checks, without a cluster: they accept what is promised, and find each planted
wrong result.

    test_checks.py [NAME...]        prints TAP
"""

import sys
from copy import deepcopy

import rig  # noqa: F401
import checks
import model
from harness import check, equal, has, main
from state import WRITABLE, Cluster, Fact, World, image_of


def after(world, promise, *args, **options):
    """The world after a command that must be done."""
    [outcome] = model.outcomes(world, promise, *args, **options)
    equal(outcome.end, model.DONE, promise.__name__)
    return outcome.world


def bank():
    world = World({"A": Cluster(1), "B": Cluster(2)})
    world = after(world, model.create_bucket, "A", "bank", True, True)
    return after(world, model.write, "A", "bank", {"acme:1": "old"})


def pay(world):
    return after(world, model.transfer, "A", {("bank", "acme"): -5, ("bank", "kiwi"): 5})


def showing(world, **records):
    """The facts of the world, with other values in A's bank. acme_1 is the key acme:1."""
    seen = checks.promised_facts(world)
    seen["A"] |= {Fact("A", "record", key.replace("_", ":"), "bank"): value
                  for key, value in records.items()}
    return seen


def a_refusal_must_change_nothing():
    world = bank()
    found = model.outcomes(world, model.restore, "A", [image_of(world, "A")])
    has(checks.exit_code(found, 0)[0], "must be refused (bank has records)")
    equal(checks.exit_code(found, 9), [])
    check(checks.exit_code(found, 6), "an unknown outcome has passed for a refusal")
    equal(checks.closest(found, showing(world))[1], [])
    equal(checks.closest(found, showing(world, acme_1="new"))[1],
          ["A: record acme:1 in bank is new, but must be old"])


def a_restore_point_has_whole_transfers():
    first = pay(bank())
    second = after(pay(first), model.write, "A", "bank", {"acme:1": "new"})
    images = [image_of(first, "A"), image_of(second, "A")]
    for is_per_key in False, True:
        found = model.outcomes(second, model.restore, "A", images, "replace", is_per_key=is_per_key)
        equal(checks.closest(found, showing(first, acme_1="new"))[1], [])
        equal(not checks.closest(found, showing(first, acme_account="-10"))[1], is_per_key)


def a_restore_point_may_lag_only_a_little():
    timeline = model.Timeline()
    for ms, promise in (0, model.nothing), (20_000, model.write), (40_000, model.transfer):
        timeline.add(ms, ms, promise, ms)
    for at_ms, whole_ms, images in (
            (1000, 1000, None), (21_000, 21_000, [0, 20_000]), (23_000, 23_000, [20_000]),
            (44_000, 41_000, [20_000, 40_000]), (48_000, 1000, [40_000])):
        equal(timeline.images(at_ms, at_ms, whole_ms), images, f"at {at_ms} ms")


def a_killed_switchover_leaves_one_side_writable_or_says_so():
    before = after(bank(), model.mirror, "A", "B")
    switched = after(before, model.switch, "A", "B")
    both = checks.promised_facts(before)
    equal(checks.one_side_is_writable(before, switched, both), [])
    both["B"][Fact("B", "tenant", "acme", "bank")] = WRITABLE
    equal(checks.one_side_is_writable(before, switched, both),
          ["acme in bank is writable in A and B"])
    stranded = deepcopy(before)
    stranded.clusters["A"] = switched.clusters["A"]
    for verdict in "HEALTHY", "DEGRADED":
        equal(bool(checks.healthy_serves(before, switched, {"A": verdict, "B": "HEALTHY"},
                                         checks.promised_facts(stranded))), verdict == "HEALTHY")


def a_failback_must_export_what_it_overwrites():
    world = after(after(bank(), model.mirror, "A", "B"), model.promote, "B")
    world = after(world, model.write, "A", "bank", {"acme:2": "lost"})
    [outcome] = model.outcomes(world, model.fail_back, "B", "A")
    equal(checks.output(outcome, "", {("bank", "acme:2", "lost")}), [])
    has(checks.output(outcome, "", set())[0], "was not exported")


def a_stranded_write_is_in_the_cluster_or_in_a_file():
    cluster = bank().clusters["A"]
    for value, file, is_kept in ("old", "", True), ("new", "acme:1 new", True), ("new", "", False):
        lost = checks.stranded_writes_survive({("bank", "acme:1"): value}, cluster, file)
        equal(not lost, is_kept)


if __name__ == "__main__":
    main([a_refusal_must_change_nothing, a_restore_point_has_whole_transfers,
          a_restore_point_may_lag_only_a_little,
          a_killed_switchover_leaves_one_side_writable_or_says_so,
          a_failback_must_export_what_it_overwrites,
          a_stranded_write_is_in_the_cluster_or_in_a_file], sys.argv[1:])
