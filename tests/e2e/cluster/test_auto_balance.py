#!/usr/bin/python3
"""The steward balances by load when it is told to. The cases are one story on three nodes with one
replica, whose steward has ten rounds a second. The exact rules are in test_steward_balance.c.

    test_auto_balance.py QUOITD QUOIT       prints TAP
"""

import signal
import sys

import rig
from harness import check, equal, has, run_all, wait_until
from partition_nodes import Repeating

N_KEYS = 60


class Site(rig.Cluster):
    hot: list = []  # the keys that n1 held at first

    def on_n1(self, keys):
        return [k for k in keys if self.told("where", k)["owners"][0]["node"] == "n1"]

    def read_hot(self, times):
        told = self.run("get", *self.hot * times)
        equal(told.count("\n"), len(self.hot) * times, "lines")


def a_busy_node_is_relieved_and_the_history_says_why(c):
    c.fill("default", "k", N_KEYS, 100)
    c.hot = c.on_n1(f"k{i}" for i in range(N_KEYS))
    equal(c.status(0)["auto_balance"], None)
    c.run("admin balance --auto on")
    with Repeating(lambda _: c.read_hot(100)) as load:
        wait_until("the steward has balanced", lambda: c.deeds("", "balance") or load.failure)
        wait_until("slots have left n1", lambda: len(c.on_n1(c.hot)) < len(c.hot))
    deed = c.deeds("", "balance")[0]
    has(deed["what"], "by load, ")
    check(deed["why"].startswith("n1 had ") and "x its share" in deed["why"], deed["why"])
    has(" ".join(c.run("admin history").split()), f"balance {deed['what']}: {deed['why']}")
    equal(c.told("admin history")["jobs"], [])
    c.read_hot(1)
    equal(c.count("default", "k"), N_KEYS)


def what_it_has_done_outlasts_a_restart_of_all(c):
    deeds = c.deeds("", "balance")
    c.stop(None, signal.SIGKILL)
    c.start()
    c.settle()
    equal(c.deeds("", "balance")[:len(deeds)], deeds)
    c.read_hot(1)
    equal(c.status(0)["auto_balance"]["by"], "load")


if __name__ == "__main__":
    with Site(steward_every="100ms", replicas=1) as cluster:
        sys.exit(run_all([a_busy_node_is_relieved_and_the_history_says_why,
                          what_it_has_done_outlasts_a_restart_of_all], cluster))
