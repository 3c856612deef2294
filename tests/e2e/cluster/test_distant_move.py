#!/usr/bin/python3
"""A partition moves to another region in parallel parts, under writes, deletes and crashes. It has
one replica, so no repair can make up for a record that the move has missed.

    test_distant_move.py QUOITD QUOIT [NAME...]        prints TAP
"""

import json
import random
import signal
import sys

import rig  # noqa: F401
from harness import equal, main, wait_until
from rig.regions import DistantCluster

SOURCE, TARGET = 0, 2
N_KEYS, VALUE_BYTES = 12_000, 2000
BYTES_BEFORE_KILL = 2_000_000


class Records:
    """The bucket r, and what it must hold."""

    def __init__(self, c):
        self.c, self.random, self.values = c, random.Random(1), {}
        self.unchanged = [f"k{i}" for i in self.random.sample(range(N_KEYS), N_KEYS)]
        self.put(self.unchanged)

    def send(self, verb, lines):
        """Repeats the command until its outcome is known."""
        wait_until(f"{verb} succeeds", lambda: self.c.quoit(
            SOURCE, verb, "-b", "r", "-", stdin="\n".join(lines) + "\n").returncode == 0)

    def put(self, keys):
        self.values.update((key, self.random.randbytes(VALUE_BYTES // 2).hex()) for key in keys)
        self.send("put", [f"{key}\t{self.values[key]}" for key in keys])

    def change_until(self, what, condition):
        """Each key changes at most once, so that a late attempt cannot undo a later change."""
        def change():
            keys, self.unchanged = self.unchanged[:10], self.unchanged[10:]
            if keys:
                self.put([*keys[:5], keys[0] + "-new"])
                self.send("del", keys[5:])
            for key in keys[5:]:
                del self.values[key]
            return condition()
        wait_until(what, change)

    def check(self):
        rows = [json.loads(line) for line in self.c.run("export -b r --jsonl").splitlines()]
        differing = {(row["key"], row["value"]) for row in rows} ^ self.values.items()
        equal(sorted(key for key, _ in differing)[:20], [], "keys that differ")
        equal(len(rows), len(self.values), "records")


def a_move_loses_nothing_when_its_source_and_its_target_are_killed():
    def fetched():
        return c.total("quoit_repair_fetched_bytes_total", [TARGET])

    def holders():
        return [p["nodes"] for p in c.partitions("r").values()]

    with DistantCluster(["eu", "us", "ap"], monitors=True, workers=3) as c:
        c.settle()
        c.run("admin tag n0 eu tag n2 ap --yes")
        c.create("r --by range --replicas 1 --on eu")
        records = Records(c)
        c.stop([TARGET])  # so that the copy begins under the limit
        c.run("admin partitions pin r --all --on ap --yes --detach")
        c.run("admin job limit 1")
        c.start([TARGET])
        c.all_reach(1)
        for victim in SOURCE, TARGET:
            goal = fetched() + BYTES_BEFORE_KILL
            records.change_until("the copy advances", lambda: fetched() >= goal)
            equal(holders(), [["n0"]], "holders before the kill")
            c.stop([victim], signal.SIGKILL)
            c.start([victim])
            c.all_reach(1)
        c.run("admin job limit 0")
        records.change_until("the partition has moved", lambda: holders() == [["n2"]])
        c.settle()
        c.stop([SOURCE])
        c.asked = TARGET
        records.check()


if __name__ == "__main__":
    main([a_move_loses_nothing_when_its_source_and_its_target_are_killed], sys.argv[3:])
