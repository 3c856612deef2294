#!/usr/bin/python3
"""Status has a note for one key that stays hot, on real nodes. It takes a minute and a half; what
is no skew is in tests/unit/core/test_skew_note.c.

    test_skew.py QUOITD QUOIT       prints TAP
"""

import sys

import rig
from harness import START_S, check, equal, has, run_all, wait_until
from partition_nodes import Repeating


def every_node_notes_a_hot_key_stays_healthy_and_forgets_it(c):
    with Repeating(lambda _: c.run("bench --keys 1 --reads 100 -c one --rate 1000 --clients 1 "
                                   "--depth 32 --duration 10s --warmup 0s")):
        wait_until("all nodes note it", lambda: c.total("quoit_cluster_skewed") == 3, 5 * START_S)
        note, screen = c.problems("skew")[0], c.run("admin status --check")
    has(note["text"], "one key in partition")
    has(note["advice"], "quoit admin hot")
    equal(note["node"], None)
    check("NOTE" in screen and "WRONG" not in screen and "bench:" not in screen, screen)
    wait_until("the note is gone", lambda: not c.problems("skew"), 2 * START_S)


if __name__ == "__main__":
    with rig.cluster(monitors=True) as cluster:
        sys.exit(run_all([every_node_notes_a_hot_key_stays_healthy_and_forgets_it], cluster))
