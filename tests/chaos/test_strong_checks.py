#!/usr/bin/python3
"""The checks of strong keys, checked: histories that are right, and planted wrong ones. TAP."""

import itertools
import json
import random
import sys
from pathlib import Path

from linear import IMPOSSIBLE, after, check_linearizable
from strong_checks import shortfalls, violations
from strong_history import CONFLICT, FAIL, INFO, NEMESIS, OK, Call, StrongHistory

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "e2e/common"))
from harness import check, equal, has, main  # noqa: E402

MS = 1_000_000
UNKNOWN = {"outcome": INFO, "error": "UNKNOWN_OUTCOME"}
REFUSED = {"outcome": FAIL, "error": "NO_QUORUM"}
LEASE_MS = 1000


def conflict(found):
    return {"outcome": FAIL, "error": CONFLICT, "found": found}


class Story:
    """Calls of one key, each after the one before unless `at` gives its times in milliseconds.
    A call that names no version has a new one, or that of the value which it has found."""

    def __init__(self, workload):
        self.history, self.key, self.now_ms, self.versions = StrongHistory(), workload + "/0", 0, {}

    def do(self, f, value=None, at=None, outcome=OK, **more):
        began_ms, ended_ms = at or (self.now_ms + 1, self.now_ms + 2)
        self.now_ms = max(self.now_ms, ended_ms)
        call = self.history.begin(Call(0, f, self.key, value, outcome=outcome, **more),
                                  began_ms * MS)
        call.ended_ns = ended_ms * MS
        call.ttl_ms = LEASE_MS if f in ("acquire", "renew") else 0
        if f == "add" or (f == "read" and self.key.startswith("counter")):
            call.version = call.version or int(call.found or 0)
        elif call.looked:
            call.version = call.version or self.versions.get(call.found, 0)
        else:
            self.versions[value] = call.version = call.version or len(self.history.calls)
        return self

    def read(self, found, **more):
        return self.do("read", found=found, **more)

    def add(self, total=None, **more):
        return self.do("add", 1, found=total and str(total), **more)

    def cas(self, expected, value, **more):
        return self.do("cas", value, expected=expected, **more)

    def clock_fault(self, began_ms, ended_ms):
        self.history.begin(Call(NEMESIS, "clock"), began_ms * MS).ended_ns = ended_ms * MS
        return self

    def is_right(self):
        equal(violations(self.history), [], "violations")

    def is_wrong(self, words):
        found = violations(self.history)
        check(any(key == self.key and words in text for key, text in found), f"{words}: {found}")


def a_counter_lies_between_done_and_possible():
    for last in "1", "2":
        Story("counter").read(None).add(1).add(**UNKNOWN).add(**REFUSED).read(last).is_right()
    Story("counter").add(2, at=(1, 5)).add(1, at=(2, 6)).is_right()
    Story("counter").add(1).add(2).read("1").is_wrong("an add was lost")
    Story("counter").add(1).read(None).is_wrong("an add was lost")
    Story("counter").add(1).add(**UNKNOWN).read("3").is_wrong("counts twice")
    Story("counter").add(**REFUSED).read("1").is_wrong("although refused")
    Story("counter").read("1").add(**UNKNOWN).is_wrong("counts twice")


def a_counter_answers_no_sum_twice_and_never_falls():
    Story("counter").add(1, at=(1, 5)).add(1, at=(2, 6)).is_wrong("answered twice")
    Story("counter").add(**UNKNOWN).read("1").read(None).is_wrong("went back")
    Story("counter").add(**UNKNOWN).read("1").add(1).is_wrong("went back")
    Story("counter").read("x", version=1).is_wrong("no number")


def held():
    return Story("lock").do("acquire", "a", at=(100, 200))


def a_lock_passes_on_after_its_release_or_lease():
    held().do("acquire", "b", **conflict("a")).do("release", "a").do("acquire", "c").is_right()
    held().do("release", "a", **UNKNOWN).do("acquire", "b").is_right()
    held().do("acquire", "b", at=(1000, 1100)).do("renew", "a", **conflict("b")).is_right()
    held().do("renew", "a", at=(900, 910), **UNKNOWN).do("acquire", "b", at=(1100, 1110)).is_right()


def a_lock_has_one_holder_inside_a_lease():
    held().do("acquire", "b", at=(1000, 1050)).is_wrong("two holders")
    held().do("acquire", "b").do("release", "a", **UNKNOWN).is_wrong("two holders")
    held().do("release", "a", **REFUSED).do("acquire", "b").is_wrong("two holders")
    held().do("renew", "a", at=(900, 910)).do("acquire", "b", at=(1500, 1510)).is_wrong("two hold")
    held().do("renew", "a", **conflict(None)).is_wrong("lost inside its lease")
    held().do("release", "a", **conflict(None)).is_wrong("lost inside its lease")
    held().do("acquire", "b", at=(3000, 3001)).do("renew", "a").is_wrong("after the lock had gone")
    Story("lock").do("acquire", "a", **REFUSED).do("acquire", "b", **conflict("a")) \
        .is_wrong("holds the lock")


def a_clock_fault_excuses_a_lease_but_not_its_token():
    held().clock_fault(500, 600).do("acquire", "b", at=(700, 710)).is_right()
    held().clock_fault(-6000, -4000).do("acquire", "b").is_right()
    held().clock_fault(-6000, -5000).clock_fault(1200, 1300).do("acquire", "b").is_wrong("two hold")
    Story("lock").clock_fault(0, 900).do("acquire", "a", version=9).do("acquire", "b", version=8) \
        .is_wrong("version 8")


def a_chain_has_no_fork():
    def begun():
        return Story("chain").cas(None, "a")
    begun().cas("a", "b", **UNKNOWN).cas("a", "c").cas("a", "d", **conflict("c")).is_right()
    begun().cas("a", "b", at=(5, 9)).cas("a", "c", at=(6, 9)).is_wrong("forks")
    begun().cas("a", "b", **UNKNOWN).cas("a", "c").cas("b", "d").is_wrong("forks")
    begun().cas("a", "b", **REFUSED).read("b").is_wrong("was refused")
    begun().read("z").is_wrong("never written")
    begun().cas("a", "b", **conflict("a")).is_wrong("not linearizable")


def written():
    return Story("register").do("write", "a")


def a_register_may_show_an_unknown_write_late_or_never():
    written().do("write", "b", **UNKNOWN).read("a").is_right()
    written().do("write", "b", version=9, **UNKNOWN).do("write", "c").read("b").is_right()
    written().do("write", "b", at=(5, 20)).read("a", at=(6, 7)).read("b", at=(8, 9)).is_right()
    written().do("swap", "b", found="a").do("delete", existed=True).do("delete", existed=False) \
        .read(None).is_right()


def a_register_that_is_not_linearizable_is_found():
    for story in (written().do("write", "b").read("a"),
                  written().do("write", "b", at=(5, 20)).read("b", at=(6, 7)).read("a", at=(8, 9)),
                  written().do("write", "b", **UNKNOWN).read("b").do("write", "c").read("b"),
                  written().do("write", "b", **REFUSED).read("b"),
                  written().read("b").do("write", "b", **UNKNOWN),
                  written().do("delete", existed=True).read("a"),
                  written().do("delete", existed=False),
                  written().do("swap", "b", found=None),
                  written().cas(None, "b")):
        story.is_wrong("not linearizable")


def some_order_fits(calls):
    known = [c for c in calls if c.outcome == OK]
    for n in range(len(known), len(calls) + 1):
        for order in itertools.permutations(calls, n):
            value = None
            for call in order:
                value = value if value is IMPOSSIBLE else after(value, call)
            if value is not IMPOSSIBLE and all(c in order for c in known) and not any(
                    b.outcome == OK and b.ended_ns < a.began_ns
                    for a, b in itertools.combinations(order, 2)):
                return True
    return False


def the_search_agrees_with_trying_all_orders():
    rng, verdicts = random.Random(1), []
    for _ in range(300):
        story = Story("register")
        for f in rng.choices(["read", "write", "cas"], k=5):
            began_ms, old = rng.randrange(12), rng.choice([None, "a", "b"])
            story.do(f, rng.choice("ab"), at=(began_ms, began_ms + rng.randrange(6)), found=old,
                     expected=old, **UNKNOWN if f != "read" and rng.random() < 0.3 else {})
        verdicts.append(some_order_fits(story.history.calls))
        equal(not list(check_linearizable(story.history.calls)), verdicts[-1],
              " ".join(map(str, story.history.calls)))
    check(30 < sum(verdicts) < 270, f"{sum(verdicts)} of 300 histories are right")


def a_search_that_gives_up_is_a_failure():
    calls = written().do("write", "b").do("write", "c").history.calls
    has("".join(check_linearizable(calls, states_max=1)), "no order of its 3 calls was found")


def versions_grow_and_name_one_value():
    written().do("write", "b", version=1).is_wrong("version 1 of")
    written().read("a", version=5).do("write", "b", version=4).is_wrong("version 4 of")
    written().do("write", "b", at=(1, 9), version=1).is_wrong("is that of both")
    written().do("write", "b", at=(1, 9), **UNKNOWN).read("b", version=1).is_wrong("that of both")


def an_error_that_no_fault_explains_is_found():
    written().do("read", outcome=FAIL, error="CORRUPT").is_wrong("no fault explains")


def rights_are_kept_both_ways():
    denied = {"outcome": FAIL, "error": "DENIED"}
    for permitted in False, None:
        written().do("write", "b", permitted=permitted, **denied).read("a").is_right()
    written().do("write", "b", **denied).is_wrong("no fault explains")
    written().do("write", "b", permitted=False).is_wrong("has no right")
    written().read("a", permitted=False).is_wrong("has no right")
    written().cas("x", "b", permitted=False, **conflict("a")).is_wrong("has no right")
    Story("counter").add(1).add(permitted=None, **denied).read("2").is_wrong("although refused")


def too_few_writes_are_told():
    history = Story("counter").add(1).add(2).add(**UNKNOWN).read("2").history
    equal(len(shortfalls(history, 2)), 3, "workloads that did nothing")
    has(shortfalls(history, 3)[0], "only 2 writes of counters")


def the_report_tells_unknown_outcomes_and_the_longest_pause():
    story = Story("counter").add(1, at=(0, 100)).add(at=(100, 900), **UNKNOWN) \
        .read("1").add(at=(950, 1000), **REFUSED).add(2, at=(1000, 1600))
    told = "\n".join(story.history.figures())
    has(told, "4 writes: 1 unknown (25.00%), 1 refused")
    has(told, "without a strong write: 1.50 s")


def a_history_is_written_as_json_lines():
    story = written().cas("b", "c", at=(3, 8), **conflict("a")).do("write", "d", at=(4, 5),
                                                                   **UNKNOWN)
    lines = [json.loads(line) for line in story.read("a").clock_fault(6, 7).history.lines()]
    equal([(e["index"], e["type"], e["f"], e["value"]) for e in lines],
          [(0, "invoke", "write", "a"), (1, "ok", "write", "a"), (2, "invoke", "cas", ["b", "c"]),
           (3, "invoke", "write", "d"), (4, "info", "write", "d"), (5, "info", "start-clock", None),
           (6, "info", "stop-clock", None), (7, "fail", "cas", ["b", "c"]),
           (8, "invoke", "read", None), (9, "ok", "read", "a")], "events")
    equal([lines[7][name] for name in ("time", "key", "error", "found", "version")],
          [8 * MS, "register/0", "CONFLICT", "a", "1"], "the conflict")


TESTS = [a_counter_lies_between_done_and_possible, a_counter_answers_no_sum_twice_and_never_falls,
         a_lock_passes_on_after_its_release_or_lease, a_lock_has_one_holder_inside_a_lease,
         a_clock_fault_excuses_a_lease_but_not_its_token, a_chain_has_no_fork,
         a_register_may_show_an_unknown_write_late_or_never,
         a_register_that_is_not_linearizable_is_found, the_search_agrees_with_trying_all_orders,
         a_search_that_gives_up_is_a_failure, versions_grow_and_name_one_value,
         an_error_that_no_fault_explains_is_found, rights_are_kept_both_ways,
         too_few_writes_are_told,
         the_report_tells_unknown_outcomes_and_the_longest_pause,
         a_history_is_written_as_json_lines]

if __name__ == "__main__":
    main(TESTS, sys.argv[1:])
