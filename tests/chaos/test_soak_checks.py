#!/usr/bin/python3
"""The rules of the soak, on right histories and on planted faults. TAP; suite unit."""

import random
import sys

import cluster  # noqa: F401  puts the harness in reach
from harness import check, equal, has, main
from history import number_of, value_of
from rig.resp import Error
from soak_apps import as_one, name_of
from soak_checks import MIB, differences, excuse_switchovers, keeps_growing, violations
from soak_loads import ColdLoad
from strong_history import FAIL, INFO, NEMESIS, OK, Call, StrongHistory

RED, BLUE, DELETED = ["k", "red", 1], ["k", "blue", 2], ["k", None, 3]
SAMPLES = 720  # of an hour


def said(*calls):
    history = StrongHistory()
    for i, call in enumerate(calls):
        history.begin(call, i)
    return "; ".join(sentence for _, sentence in violations(history))


def write(row, outcome=OK):
    return Call(0, "write", "index-lww/1", row, outcome=outcome)


def lookup(f, colour, *rows):
    return Call(0, f, "index-lww/1", colour, outcome=OK, found=list(rows))


def only_a_global_index_may_lag():
    equal(said(write(RED), lookup("global", "red"), lookup("local", "red", RED),
               lookup("local", "blue")), "")
    for f in ("local", "last"):
        has(said(write(RED), lookup(f, "red")), "is missing")


def no_index_may_return_a_wrong_row():
    for f in ("local", "global", "listing"):
        has(said(write(RED), write(BLUE), lookup(f, "red", RED)), "out of date")
        has(said(write(RED), write(DELETED), lookup(f, "red", RED)), "out of date")
        has(said(write(RED, FAIL), lookup(f, "red", RED)), "is wrong")
        has(said(write(RED), lookup(f, "blue", RED)), "is wrong")
        has(said(write(RED), lookup(f, "red", RED, RED)), "twice")


def a_listing_is_in_order():
    later = ["other", "red", 2]
    equal(said(write(RED), write(later), lookup("listing", "red", later, RED)), "")
    has(said(write(RED), write(later), lookup("listing", "red", RED, later)), "out of order")


def only_a_switchover_excuses_a_standby():
    def refused_at(when_ns, fault):
        history = StrongHistory()
        history.begin(Call(NEMESIS, fault), 10).ended_ns = 20
        history.begin(Call(0, "add", "incr/1/0", 1, outcome=FAIL, error="STANDBY"), when_ns)
        excuse_switchovers(history)
        return len(violations(history))
    equal([refused_at(when_ns, "switch and back") for when_ns in (5, 15, 25)], [1, 0, 1])
    equal(refused_at(15, "kill"), 1)


def an_unknown_write_excuses_only_what_it_may_have_done():
    equal(said(write(RED), write(BLUE, INFO), lookup("local", "red", RED), lookup("local", "red"),
               lookup("local", "blue", BLUE)), "")
    has(said(write(RED), write(["k", "red", 2], INFO), lookup("local", "red")), "is missing")


def half_a_script_and_a_repeated_one_are_seen():
    def add(*sums):
        return Call(0, "add", "script/1/0", 1, outcome=OK, found=as_one(*sums))
    equal(said(add(1, 1), add(b"2", 2)), "")
    has(said(add(1, None)), "no number")
    has(said(add(2, 2)), "counts twice")


def a_redis_error_that_no_fault_explains_is_seen():
    def failed(text):
        return Call(0, "add", "incr/1/0", 1, outcome=FAIL, error=name_of(Error(text)))
    equal(said(failed("ERR too few replicas are up; nothing was written")), "")
    for text in ("OOM out of space", "ERR value is not an integer or out of range"):
        has(said(failed(text)), "no fault explains")


def damage_to_a_cold_value_is_seen():
    stored = ColdLoad.pack(value_of(7))
    equal(number_of(ColdLoad.unpack(stored)), 7)
    for damaged in (stored[:-1], stored[:5000] + b"xx" + stored[5002:], value_of(7)):
        equal(number_of(ColdLoad.unpack(damaged)), None)


def copies_differ_in_three_ways():
    equal(differences({"a": 1}, {"a": 1}), [])
    equal(differences({"a": 1, "b": 1}, {"b": 2, "c": 1}),
          ["lacks 1 records, such as ['a']", "has in excess 1 records, such as ['c']",
           "differs in 1 records, such as ['b']"])


def memory_grows(mebibytes):
    """mebibytes: a function of the share of the time that has passed. Faults add peaks."""
    rng = random.Random(1)
    return keeps_growing("memory", [(mebibytes(i / SAMPLES) + rng.choice([0, 0.5, 60])) * MIB
                                    for i in range(SAMPLES)])


def planted_leaks_are_seen():
    check(memory_grows(lambda t: 80 + 16 * t), "a steady leak")
    check(memory_grows(lambda t: 10 + int(t * 8)), "a leak at each fault")
    check(memory_grows(lambda t: 50 + 30 * t + t * 400 % 32), "a leak below a write buffer")
    check(memory_grows(lambda t: 20 + 900 * max(0, t - 0.75)), "a late leak")
    check(keeps_growing("descriptors", [90 + i // 60 for i in range(SAMPLES)]), "descriptors")
    check(keeps_growing("disk", [(600 + i) * MIB for i in range(SAMPLES)]), "no compaction")
    check(keeps_growing("records", [130_000 + 3000 * i for i in range(20)]), "no purge")


def what_levels_off_is_no_leak():
    check(not memory_grows(lambda t: 80), "constant")
    check(not memory_grows(lambda t: min(80, 10 + 200 * t)), "a cache that fills")
    check(not memory_grows(lambda t: 50 + 20 * (t > 0.7)), "one step")
    check(not memory_grows(lambda t: 50 + t * 400 % 32), "a write buffer")


TESTS = [only_a_global_index_may_lag, no_index_may_return_a_wrong_row, a_listing_is_in_order,
         only_a_switchover_excuses_a_standby,
         an_unknown_write_excuses_only_what_it_may_have_done,
         half_a_script_and_a_repeated_one_are_seen, a_redis_error_that_no_fault_explains_is_seen,
         damage_to_a_cold_value_is_seen, copies_differ_in_three_ways, planted_leaks_are_seen,
         what_levels_off_is_no_leak]

if __name__ == "__main__":
    main(TESTS, sys.argv[1:])
