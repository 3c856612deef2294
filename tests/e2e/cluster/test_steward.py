#!/usr/bin/python3
"""The steward splits, spreads and merges by itself, says what it did, and warns of what it cannot
split. The cases share a cluster of four, whose steward has ten rounds a second. A case that
builds on another one calls it; that one runs only once.

    test_steward.py QUOITD QUOIT [NAME...]       prints TAP
"""

import collections
import contextlib
import functools
import sys
import time

import rig
from harness import check, chosen, equal, has, run_all, wait_until
from partition_nodes import NOT_FOUND, Repeating, row

SPLIT_BYTES = 64 << 10
SPLIT_RATE = 10  # requests a second, which the slowest machine exceeds
PAUSE_S = 0.005  # between two requests of a load


@contextlib.contextmanager
def load(c, bucket, key_of):
    """Puts key_of(0), key_of(1), ... A steady stream: any gap resets the steward's count."""
    number = c.told(f"admin bucket create {bucket} --by range --split-rate {SPLIT_RATE}")["id"]
    c.settle()
    with c.client() as client, Repeating(lambda n: (
            client.put(b"%08d" % key_of(n), b"v", bucket=number), time.sleep(PAUSE_S))):
        yield


@functools.cache
def nothing_is_split_while_the_steward_is_off(c):
    c.create("orders --by range --split-size 64KiB --steward off")
    c.fill("orders", "k", 2000, 200)
    c.let_the_steward_work()
    equal((list(c.partitions("orders")), c.deeds("orders")), (["all keys"], []))


@functools.cache
def a_large_partition_is_split_and_spread_over_all_nodes(c):
    def is_split_and_spread():
        told = c.partitions("orders").values()
        slots = collections.Counter(node for p in told for node in p["nodes"])
        return all(p["bytes"] and p["bytes"] <= SPLIT_BYTES and not p["targets"] for p in told) \
            and len(slots) == 4 and max(slots.values()) - min(slots.values()) <= 3
    nothing_is_split_while_the_steward_is_off(c)
    c.run("admin bucket set orders --steward on")
    wait_until("the bucket is split and spread", is_split_and_spread)
    equal({p["bound_by"] for p in c.partitions("orders").values()}, {None, "steward"})
    row(c.run("admin partitions orders"), r"\*\d+", r"k\d* \.\.", ".*")
    equal(c.count("orders", "k"), 2000)


def the_history_has_its_deeds_with_reasons_and_they_are_no_jobs(c):
    a_large_partition_is_split_and_spread_over_all_nodes(c)
    equal({d["did"] for d in c.deeds("orders")}, {"split", "move"})
    first = c.deeds("orders", "split")[0]
    has(first["why"], "the limit is 64")
    has(c.run("admin history"), f"split orders {first['what']}: {first['why']}")
    equal(c.told("admin history")["jobs"], [])
    c.run("admin job", ok=NOT_FOUND)


@functools.cache
def small_neighbours_are_merged_but_not_over_an_operators_bound(c):
    a_large_partition_is_split_and_spread_over_all_nodes(c)
    c.run("admin partitions split orders --at k5x --yes")
    c.run("admin bucket set orders --split-size 1GiB")
    wait_until("two partitions are left", lambda: len(c.partitions("orders")) == 2)
    equal(list(c.partitions("orders")), [".. k5x", "k5x .."])
    check(c.deeds("orders", "merge"), "no merge in the history")
    equal(c.count("orders", "k"), 2000)


def metrics_count_the_partitions_and_the_deeds(c):
    def has_the_last_deed():
        last = max(d["number"] for d in c.told("admin history")["steward"])
        return c.total("quoit_steward_deeds_total", [0]) == last
    small_neighbours_are_merged_but_not_over_an_operators_bound(c)
    equal(c.total('quoit_bucket_partitions{bucket="orders"}', [0]), 2)
    equal(c.total("quoit_partitions_unsplittable", [0]), 0)
    equal([c.total(f'quoit_capacity_{x}{{resource="nodes"}}', [0]) for x in ("used", "limit")],
          [len(c.told("admin status")["nodes"]), 1024])
    wait_until("the deeds are counted", has_the_last_deed)


def a_busy_partition_is_split_and_one_half_moves(c):
    def has_halves_apart():
        told = list(c.partitions("busy").values())
        return len({p["nodes"][0] for p in told}) > 1 and \
            len({frozenset(p["nodes"]) for p in told}) > 1
    with load(c, "busy", lambda n: n * 191 % 500):
        wait_until("its requests are shown",
                   lambda: any(p["requests_per_s"] for p in c.partitions("busy").values()))
        wait_until("the halves have other primaries and nodes", has_halves_apart)
    has(c.deeds("busy", "split")[0]["why"], "requests")
    c.run("admin bucket drop busy --yes")


def obstacle(c, bucket, word):
    """Returns what status advises."""
    wait_until(f"{bucket} has a {word}",
               lambda: word in [p["obstacle"] for p in c.partitions(bucket).values()])
    has(c.run(f"admin partitions {bucket}"), "cannot be split")
    return c.problem("unsplit", bucket)["advice"]


def status_tells_of_one_large_key_until_the_limit_is_raised(c):
    c.create("large --by range --split-size 64KiB")
    for sort in "abc":
        c.run(f"put -b large key --sort {sort}", "v" * 40000)
    has(obstacle(c, "large", "large_key"), "several keys")
    c.settle()
    has(c.run("admin status"), "NOTE")
    equal(c.total("quoit_partitions_unsplittable", [0]), 1)
    c.run("admin bucket set large --split-size 1GiB")
    wait_until("the note is gone", lambda: not c.problems("unsplit", "large"))


def status_tells_of_one_busy_key(c):
    with load(c, "single", lambda _: 0):
        has(obstacle(c, "single", "hot_key"), "client-side")
    equal(list(c.partitions("single")), ["all keys"])
    wait_until("the note is gone with the load", lambda: not c.problems("unsplit"))


def status_tells_of_a_growing_end_and_names_time_buckets(c):
    with load(c, "log", lambda n: n):
        has(obstacle(c, "log", "growing_end"), "--by time")


def main():
    tests = [nothing_is_split_while_the_steward_is_off,
             a_large_partition_is_split_and_spread_over_all_nodes,
             the_history_has_its_deeds_with_reasons_and_they_are_no_jobs,
             small_neighbours_are_merged_but_not_over_an_operators_bound,
             metrics_count_the_partitions_and_the_deeds,
             a_busy_partition_is_split_and_one_half_moves,
             status_tells_of_one_large_key_until_the_limit_is_raised, status_tells_of_one_busy_key,
             status_tells_of_a_growing_end_and_names_time_buckets]
    with rig.cluster(4, monitors=True, steward_every="100ms", purge_age="1s") as c:
        return run_all(chosen(tests, sys.argv[3:]), c)


if __name__ == "__main__":
    sys.exit(main())
