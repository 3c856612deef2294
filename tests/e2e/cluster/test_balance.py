#!/usr/bin/python3
"""`quoit admin balance --by load|size` on real nodes. A load is a list of keys that is asked for
again and again, so its shares do not depend on the speed of the machine.

    test_balance.py QUOITD QUOIT PROTO [PART/4 | NAME...]       prints TAP
"""

import collections
import functools
import itertools
import json
import signal
import sys

import rig
from client import owners_of, partition_of
from harness import check, chosen, equal, has, run_all, wait_until
from partition_nodes import REFUSED, USAGE, Repeating, row

KEYS = [f"k{i}" for i in range(900)]
GOAL = 1250  # thousandths of a node's share
FAIR_ROUNDS = 15  # buckets and nodes get their work in turn, so few rounds skew the figures


class Site(rig.Cluster):
    """The figures of the cases need the 1,024 partitions of a real cluster."""

    def __init__(self, n=5, replicas=1):
        super().__init__(n, partitions=None, replicas=replicas)

    def keys_by_node(self, keys):
        """Keys of the shared ring, by their primary."""
        found = collections.defaultdict(list)
        with self.client() as client:
            ring = client.ring()
        for key in keys:
            found[owners_of(ring, partition_of(ring, key.encode()))[0].name.decode()].append(key)
        return found

    def store(self, keys, options="", value="v"):
        self.run(f"put {options} -", stdin="".join(f"{key}\t{value}{key}\n" for key in keys))

    def assert_stored(self, keys, options="", value="v"):
        equal(self.run(f"get {options}", *keys), "".join(f"{key}\t{value}{key}\n" for key in keys))

    def plan(self, by="load"):
        return self.told(f"admin balance --by {by} --dry-run")

    def await_plan(self, what, condition, by="load", work=lambda: None):
        """A round of work precedes each plan. So plans count whole rounds, on any machine."""
        plans = []

        def holds():
            work()
            plans.append(self.plan(by))
            return condition(plans[-1]["balance"])
        try:
            wait_until(what, holds)
        except AssertionError as error:
            raise AssertionError(f"{error}: {[p['balance'] for p in plans[-1:]]}") from error
        return plans[-1]

    def await_skew(self, permille, work):
        return self.await_plan("a node is far above its share",
                               lambda b: b["permille_before"] >= permille, work=work)

    def await_even(self, **how):
        """By what is measured, not by what a plan expects."""
        return self.await_plan("all nodes are near their shares",
                               lambda b: 0 < b["permille_before"] <= GOAL, **how)

    def n_jobs(self):
        return len(self.told("admin history")["jobs"])


class Zoned(Site):
    def __init__(self):
        super().__init__(6, replicas=3)

    def options(self, i):
        return ["--zone", "abc"[i % 3]]


# ---- the command -------------------------------------------------------------------------------


def wrong_lines_change_nothing(c):
    c.refuses([("admin balance " + line, USAGE, sentence) for line, sentence in [
        ("--by range --yes", "it is load or size"),
        ("--auto yes", "it is on or off"),
        ("--auto on --budget 0", "the bytes per hour"),
        ("--auto on --budget much", "the bytes per hour"),
        ("--by load --budget 1G --yes", "goes with --auto on"),
        ("--auto off --by load", "takes no --by"),
        ("--forget --by load --yes", "run it alone"),
        ("--by load", "--yes")]])


def an_idle_cluster_is_left_as_it_is(c):
    has(c.run("admin balance --by load --yes"), "too few requests")
    plan = c.told("admin balance --by size --yes")
    equal((plan["committed"], plan["steps"], plan["balance"]["end"]), (False, [], "idle"))
    equal(c.n_jobs(), 0)


def status_tells_whether_the_cluster_balances_itself(c):
    has(c.run("admin balance --auto on --dry-run"), "by load, and copies at most 1 GiB an hour")
    equal(c.status(0)["auto_balance"], None)
    c.run("admin balance --auto on --by size --budget 3MiB")
    wait_until("status has it", lambda: c.status(0)["auto_balance"])
    equal(c.status(0)["auto_balance"], {"by": "size", "budget_bytes": 3 << 20})
    has(c.run("admin status"), "rebalances itself by size, and copies at most 3 MiB an hour")
    c.run("admin balance --auto off")
    wait_until("status has it no more", lambda: "rebalances itself" not in c.run("admin status"))
    equal(c.told("admin balance --auto on")["auto_balance"],
          {"by": "load", "budget_bytes": 3 << 20})


# ---- the shared ring, with one replica ---------------------------------------------------------


def many_keys_on_one_node_are_spread_and_later_plans_respect_that(c):
    by_node = c.keys_by_node(KEYS)
    keys = [k for node, own in by_node.items() for k in own[:120 if node == "n1" else 20]]
    c.store(keys)
    read = functools.partial(c.assert_stored, keys)
    plan = c.await_skew(2800, read)
    equal({step["from"] for step in plan["steps"]}, {"n1"})
    check(plan["balance"]["permille_after"] <= GOAL, plan["balance"])
    equal(c.n_jobs(), 0)
    screen = c.run("admin balance --by load --yes")
    row(screen, "n1", r"[\d,]+ -> [\d,]+", r"[23]\.\d\d -> [01]\.\d\d x")
    has(screen, "Job 1 is committed")
    n_placed = c.await_even(work=read)["placed"]
    check(n_placed >= 40, f"{n_placed} partitions are placed")
    equal(c.told("admin balance --dry-run")["steps"], [])
    has(" ".join(c.told("admin drain n2 --dry-run")["warnings"]), "balance")
    has(c.run("admin balance --forget --yes"), f"has placed {n_placed} partitions")
    equal({step["to"] for step in c.told("admin balance --dry-run")["steps"]}, {"n1"})
    c.assert_stored(keys)


def one_key_is_named_as_the_cause_but_not_shown(c):
    with Repeating(lambda _: c.run("bench --prefix secret --keys 1 --reads 0 --rate 300 "
                                   "--clients 1 --duration 1s --warmup 0s")):
        plan = c.await_plan("one key is the cause", lambda b: b["end"] == "one_key")
    key, = c.run("ls secret").split()
    equal(plan["balance"]["partition"], c.told("where", key)["partition"])
    has(plan["balance"]["text"], "no move helps")
    check("secret" not in json.dumps(plan), plan)
    equal(plan["steps"], [])


def bytes_are_evened_out(c):
    keys, value = c.keys_by_node(KEYS[:400])["n3"], "v" * 20000
    c.store(keys, value=value)
    wait_until("all are counted", lambda: sum(
        n["bytes_before"] for n in c.plan("size")["nodes"]) >= len(keys) * len(value))
    check(c.told("admin balance --by size --yes")["committed"], "it was not committed")
    c.await_even(by="size")
    c.assert_stored(keys, value=value)


def a_dead_node_is_named_and_nothing_moves(c):
    n_jobs = c.n_jobs()
    c.stop([4], signal.SIGKILL)
    wait_until("n4 is down", lambda: c.status(0)["nodes_up"] == 4)
    has(c.run("admin balance --by load --yes", ok=REFUSED), "n4 is down")
    equal(c.n_jobs(), n_jobs)


# ---- three replicas in three zones -------------------------------------------------------------


def reads_at_one_are_evened_out_by_primaries_alone(c):
    def read():
        """As a program does that has its connections; a command would use the first."""
        for node, own in c.keys_by_node(keys).items():
            equal(c.quoit(int(node[1:]), "get", "--direct", "-c", "one", *own).returncode, 0)

    with c.client() as client:
        ring = client.ring()
    # One key per partition, so that the number of changes does not depend on the hash function.
    by_node = c.keys_by_node({partition_of(ring, b"k%d" % i): f"k{i}"
                              for i in range(3000)}.values())
    keys = [k for node, own in by_node.items() for k in own[:100 if node == "n1" else 20]]
    c.store(keys, "-c all")
    for _ in range(FAIR_ROUNDS):
        read()
    c.await_plan("the figures are true to 5 %", lambda b: all(
        abs(n["permille_before"] / (3000 if n["node"] == "n1" else 600) - 1) <= 0.05
        for n in b["nodes"]), work=read)
    plan = c.told("admin balance --by load --yes")
    equal(plan["steps"], [])
    check(plan["balance"]["primaries"] >= 56, plan["balance"])  # four nodes take 14 to 17 each
    c.await_even(work=read)


def own_partitions_move_within_zones_and_pins_and_lose_no_write(c):
    def on_n0(bucket):
        return [p["keys"].split()[0] for p in c.partitions(bucket).values()
                if "n0" in p["nodes"] and p["keys"][0] != "."]

    def write(_=None):
        n = next(rounds)
        for bucket, keys in busy.items():
            c.store(keys, f"-b {bucket}", f"{n}.")
            written[bucket] = f"{n}."

    bounds, written, rounds = ",".join("bcdefghijklmnop"), {}, itertools.count()
    c.run("admin tag n0 eu tag n1 eu tag n2 eu tag n4 eu")
    for line in ("plain", "locks --kind strong", "pinned --on eu"):
        c.create(f"{line} --by range --at {bounds} --steward off")
    busy = {bucket: [f"{low}{i}" for low in on_n0(bucket) for i in range(n)]
            for bucket, n in (("plain", 8), ("locks", 8), ("pinned", 1))}
    c.await_plan("only the writes count", lambda b: [
        n for n in b["nodes"] if n["node"] == "n0" and n["permille_before"] >= 1500 and
        n["permille_before"] == b["permille_before"]], work=write)
    for _ in range(FAIR_ROUNDS):
        write()
    with Repeating(write):
        plan = c.told("admin balance --by load --yes")
    check({p["bucket"] for p in plan["partitions"]} >= {"plain", "locks"}, plan["partitions"])
    c.await_even(work=write)
    for bucket, keys in busy.items():
        c.assert_stored(keys, f"-b {bucket}", written[bucket])
        for p in c.partitions(bucket).values():
            equal(sorted(int(node[1:]) % 3 for node in p["nodes"]), [0, 1, 2], f"zones of {p}")
            check(bucket != "pinned" or set(p["nodes"]) <= {"n0", "n1", "n2", "n4"}, p)


# Each part has a cluster of its own.
PARTS = [(lambda: Site(1), [wrong_lines_change_nothing, an_idle_cluster_is_left_as_it_is,
                            status_tells_whether_the_cluster_balances_itself]),
         (Site, [many_keys_on_one_node_are_spread_and_later_plans_respect_that]),
         (Site, [one_key_is_named_as_the_cause_but_not_shown, bytes_are_evened_out,
                 a_dead_node_is_named_and_nothing_moves]),
         (Zoned, [reads_at_one_are_evened_out_by_primaries_alone,
                  own_partitions_move_within_zones_and_pins_and_lose_no_write])]


def main():
    names, failed = sys.argv[4:], 0
    every = [test for _, tests in PARTS for test in tests]
    parts = chosen(PARTS, names) if names and "/" in names[0] else \
        [(site, [test for test in tests if test in chosen(every, names)]) for site, tests in PARTS]
    for site, tests in parts:
        if tests:
            with site() as c:
                c.settle()
                failed |= run_all(tests, c)
    return failed


if __name__ == "__main__":
    sys.exit(main())
