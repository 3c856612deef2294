#!/usr/bin/python3
"""Time buckets under clocks that are set: periods are opened, go cold and are dropped, and no wrong
clock drops one. Each cluster has four nodes; n0 to n2 have the tag ssd, n1 to n3 the tag hdd.

    test_periods.py QUOITD QUOIT 1/2|2/2       prints TAP

The cases of 1/2 are one story. 2/2 lives through 120 days.
"""

import datetime
import re
import shlex
import sys
import time

import rig
from harness import Skip, check, equal, has, run_all, wait_until
from partition_nodes import NOT_FOUND, REFUSED

# Far from midnight, and the 120 days have a new year and a 29th of February.
BEGIN = datetime.datetime(2031, 12, 29, 6, tzinfo=datetime.timezone.utc)
DAY_S = 24 * 3600
SSD, HDD = ["n0", "n1", "n2"], ["n1", "n2", "n3"]


def day(n):
    return f"{BEGIN + datetime.timedelta(days=n):%Y-%m-%d}"


class Site(rig.Cluster):
    def __init__(self, trust_s):
        super().__init__(4, clocks=dict.fromkeys(range(4), 0), steward_every="100ms",
                         clock_trust=f"{trust_s}s")
        self.trust_s, self.begin_s = trust_s, int(BEGIN.timestamp() - time.time())
        self.today, self.jumped_ms = 0, 0
        self.go_to(0)

    def set_day(self, i, n):
        self.set_clock(i, self.begin_s + n * DAY_S)

    def go_to(self, n):
        """All clocks jump to that day. jumped_ms is what they show just before they have."""
        self.today, self.jumped_ms = n, (time.time() + self.begin_s + n * DAY_S) * 1000
        for i in self.nodes(None):
            self.set_day(i, n)

    def periods(self, bucket):
        """{name: its partitions}, of those that take writes."""
        found = {}
        for keys, p in self.partitions(bucket).items():
            if not p["closed"] and not p["opening"]:
                found.setdefault(keys.split()[0], []).append(p)
        return found

    def wait_periods(self, bucket, days):
        wanted = [day(n) for n in days]
        wait_until(f"{bucket} has {wanted}", lambda: list(self.periods(bucket)) == wanted)

    def put(self, bucket, n):
        """A node takes no write for a moment after its clock has jumped."""
        wait_until(f"a put on {day(n)}", lambda: self.quoit(
            self.asked, "put", "-b", bucket, f"{day(n)}:device", str(n)).returncode == 0)


def live(c, days, keep, cold):
    """Jumps to each of the days but the last, and writes to the periods up to the next one. On day
    n, the period p has been over for n - p - 1 days and hours."""
    def is_placed():
        return {name: [sorted(p["nodes"]) for p in parts]
                for name, parts in c.periods("events").items()} == \
            {day(p): [HDD if c.today - p > cold else SSD] * 2 for p in kept}
    c.create(f"events --by time --every day --parts 2 --on ssd --keep {keep}d --cold hdd "
             f"--cold-after {cold}d")
    for n, end in zip(days, days[1:]):
        c.go_to(n)
        kept = range(max(0, n - keep), n + 3)
        wait_until(f"on {day(n)} the periods {kept} lie where they should", is_placed)
        for p in range(n, end):
            c.put("events", p)
        if kept[0] > 0:
            dropped = c.deeds("events", "drop")[-1]
            has(dropped["what"], day(kept[0] - 1))
            check(dropped["at_ms"] >= c.jumped_ms + c.trust_s * 1000,
                  f"{dropped} came within --clock-trust of the jump at {c.jumped_ms}")
    equal(sorted(c.run("ls -b events").split()),
          [f"{day(p)}:device" for p in range(kept[0], end)])
    c.run(f"get -b events {day(0)}:device", ok=NOT_FOUND)
    has(c.run(f"put -b events {day(0)}:device late", ok=REFUSED), "--keep")
    equal(c.told("admin history")["jobs"], [])


def a_time_bucket_lives_through_120_days(c):
    """Three periods are open at a time, and the steward drops at most two at once."""
    live(c, [*range(0, 90, 3), *range(90, 123, 2)], 90, 7)


def periods_open_go_cold_and_are_dropped_but_not_within_the_trust_after_a_jump(c):
    live(c, [0, 2, 4, 6], 3, 1)
    c.run("admin bucket drop events --yes")


def one_clock_that_is_a_year_ahead_drops_nothing(c):
    """With only two periods, since more would be spared for their number. The steward runs on the
    voter with the lowest id."""
    voters = sorted((n["id"], int(n["node"][1:])) for n in c.status(0)["nodes"] if n["voter"])
    c.create("two --by time --every day --ahead 1 --keep 1d")
    c.put("two", c.today)
    for _, wrong in voters[0], voters[-1]:
        c.asked = voters[1][1]
        c.set_day(wrong, c.today + 365)
        c.problem("clock")
        time.sleep(c.trust_s)  # that time alone must not make the clock trusted
        c.let_the_steward_work()
        equal(list(c.periods("two")), [day(c.today), day(c.today + 1)], f"with n{wrong} ahead")
        c.set_day(wrong, c.today)
        c.settle()
    equal(c.run(f"get -b two {day(c.today)}:device").strip(), str(c.today))
    c.run("admin bucket drop two --yes")


def typed(advice):
    """The first command that an advice names, without `quoit`."""
    return shlex.split(re.search(r"quoit (admin [^`,;]*)", advice)[1])


def three_periods_that_fall_due_at_once_are_left_to_the_operator(c):
    first = c.today
    c.create("three --by time --every day --keep 1d")
    c.create("pair --by time --every day --keep 1d --ahead 1")
    c.put("three", first)
    c.go_to(first + 4)
    wait_until("the steward trusts its clock again", lambda: c.deeds("pair", "drop"))
    c.let_the_steward_work()
    c.wait_periods("three", [*range(first, first + 3), *range(first + 4, first + 7)])
    advice = typed(c.problem("overdue", "three")["advice"])
    equal(advice[:4], ["admin", "partitions", "drop", "three"])
    c.run("--yes", *advice)
    c.wait_periods("three", range(first + 4, first + 7))
    wait_until("the note is gone", lambda: not c.problems("overdue"))
    for name in "three", "pair":
        c.run(f"admin bucket drop {name} --yes")


def status_warns_before_a_period_is_missing_and_when_it_is(c):
    first = c.today
    c.create("late --by time --every day --ahead 1 --keep 1d")
    c.run("admin bucket set late --steward off")
    c.go_to(first + 1)
    has(c.problem("next_period", "late")["text"], day(first + 2))
    c.go_to(first + 2)
    problem = c.problem("no_period", "late")
    has(c.run("admin status"), "DEGRADED")
    equal(list(c.periods("late")), [day(first), day(first + 1)])
    c.run("--yes", *typed(problem["advice"]))
    c.put("late", first + 2)
    c.settle()


def past_periods_are_opened_by_hand_and_status_misses_their_cold_nodes(c):
    c.create("old --by time --every day --parts 2 --on ssd --cold tape --cold-after 1d")
    c.run(f"admin partitions open old --start {day(-3)} --end {day(-1)} --yes")
    for p in -3, -2:
        equal([part["tag"] for part in c.periods("old")[day(p)]], ["ssd"] * 2)
        c.put("old", p)
    has(c.problem("no_cold", "old")["advice"], "quoit admin tag NODE tape")
    c.run("admin tag n1 tape tag n2 tape tag n3 tape")
    wait_until("they lie on tape", lambda: all(
        sorted(part["nodes"]) == HDD for p in (-3, -2) for part in c.periods("old")[day(p)]))
    equal(c.problems("no_cold"), [])


def main():
    is_long = sys.argv[3:] == ["2/2"]
    tests = [a_time_bucket_lives_through_120_days] if is_long else [
        periods_open_go_cold_and_are_dropped_but_not_within_the_trust_after_a_jump,
        one_clock_that_is_a_year_ahead_drops_nothing,
        three_periods_that_fall_due_at_once_are_left_to_the_operator,
        status_warns_before_a_period_is_missing_and_when_it_is,
        past_periods_are_opened_by_hand_and_status_misses_their_cold_nodes]
    try:
        with Site(1 if is_long else 4) as c:
            c.run("admin " + " ".join([*(f"tag {n} ssd" for n in SSD),
                                       *(f"tag {n} hdd" for n in HDD)]))
            return run_all(tests, c)
    except Skip as reason:
        print(f"1..0 # SKIP {reason}")
        return 0


if __name__ == "__main__":
    sys.exit(main())
