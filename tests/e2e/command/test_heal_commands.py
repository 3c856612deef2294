#!/usr/bin/python3
"""What operators see of self-healing: `admin heal`, `admin maintenance` and `admin add --spare`,
and the status, plans and metrics. cluster/test_healing.py tests the healing itself, under load.

    test_heal_commands.py QUOITD QUOIT QUOITD_OF_LEVEL_4 SOURCE [NAME...]        prints TAP
"""

import re
import signal
import subprocess
import sys
from pathlib import Path

import rig
from fake_node import FakeNode
from harness import START_S, check, equal, has, main, wait_until
from json_reference import documented

QUOITD, QUOIT, QUOITD_4, SOURCE = (Path(a).resolve() for a in sys.argv[1:5])
USAGE, REFUSED = 2, 9
HOUR_MS = 3600_000


class Cluster(rig.Cluster):
    def __init__(self, n, quoitd=QUOITD, zones=None):
        super().__init__(n, monitors=True, programs=(quoitd, QUOIT))
        self.zones = zones

    def options(self, i):
        return ["--zone", self.zones[i]] if self.zones else []

    def row(self, name):
        return self.told(f"admin status {name}")["nodes"][0]

    def in_maintenance(self, line=""):
        return sorted(m["node"] for m in self.told(f"admin maintenance {line}")["maintenance"])

    def wait_metric(self, name, state, guard=""):
        series = f'quoit_heal_state{{node="{name}",state="{state}",guard="{guard}"}} 1'
        wait_until(series, lambda: series in self.scrape(0))


def the_delay_is_shown_and_set():
    with Cluster(1) as c:
        has(c.run("admin heal"), "a node that is down for 15 min")
        has(c.run("admin heal"), "This cluster cannot heal")
        check("self-healing" not in c.run("admin status"), "the default needs no line")
        has(c.run("admin heal --after 2h"), "down for 2 h")
        equal((c.status(0)["heal_after_ms"], c.total("quoit_heal_after_seconds")),
              (2 * HOUR_MS, 7200))
        epoch = c.epoch(0)
        equal(c.told("admin heal --after 120m"),
              {"epoch": epoch, "heal_after_ms": 2 * HOUR_MS, "maintenance": []})
        has(c.run("admin heal off"), "Self-healing is off")
        has(c.run("admin status"), "self-healing is off")
        equal((c.told("admin heal")["heal_after_ms"], c.run("admin heal -q")), (None, ""))
        equal([change["asked"] for change in c.told("admin history")["changes"][-2:]],
              ["heal after 2 hours", "heal off"])


def a_maintenance_is_for_nodes_a_zone_or_all():
    with Cluster(3, zones="aab") as c:
        c.settle()
        equal(c.run("admin maintenance"), "No node is in maintenance.\n")
        has(c.run("admin maintenance n2 --for 4h"), "n2 is in maintenance for another ")
        status = c.run("admin status --check")
        has(status, "HEALING n2 is in maintenance for another ")
        has(status, "quoit admin maintenance n2 off")
        check("HEALING" not in c.run("admin status n0"), "n0 is not in maintenance")
        c.wait_metric("n2", "maintenance", "maintenance")
        told = c.told("admin maintenance")
        check(3 * HOUR_MS < told["maintenance"][0]["left_ms"] <= 4 * HOUR_MS, told)
        equal(list(documented(SOURCE, "Self-healing")),
              [*told, *(f"maintenance[].{name}" for name in told["maintenance"][0])])

        equal(c.in_maintenance("--zone a --for 1h"), ["n0", "n1", "n2"])
        equal(c.in_maintenance("n0 n2 off"), ["n1"])
        equal(c.in_maintenance("--all off"), [])
        c.run("admin maintenance --all --for 1s")
        wait_until("it has expired", lambda: not c.in_maintenance())


def wrong_lines_change_nothing():
    with Cluster(1) as c:
        c.refuses([
            ("admin heal n0", USAGE, "use `quoit admin remove`"),
            ("admin heal on", USAGE, "--after 15m, which turns it on"),
            ("admin heal off --after 1h", USAGE, "not both"),
            *((f"admin heal --after {time}", USAGE, "from 1s to 30d")
              for time in ("15", "0s", "999ms", "31d", "off")),
            ("admin maintenance n0", USAGE, "needs --for TIME"),
            ("admin maintenance n0 --for 8d", USAGE, "always expires"),
            *((f"admin maintenance {words}", USAGE, "one of NODE..., --zone ZONE and --all")
              for words in ("off", "--for 1h", "n0 --all off", "--zone a --zone b --for 1h")),
            ("admin maintenance n0 n7 --for 1h", REFUSED, "n7 is no member"),
            ("admin maintenance --zone x --for 1h", REFUSED, "no member is in the zone x"),
            ("admin drain n0 --spare --yes", USAGE, "--spare goes with add"),
            ("admin add n0 --spare --yes", REFUSED, "n0 is a member already")])


def a_spare_stays_empty_until_it_gets_a_weight():
    with Cluster(3) as c:
        c.settle()
        c.candidates(1)
        plan = c.run("admin add n3 --spare --dry-run")
        has(plan, "Plan: add n3 as a spare.")
        has(plan, "Spare n3 gets no data")
        has(c.run("admin add n3 tag n3 eu --spare --yes"), "Done: add n3 as a spare, tag n3 eu.")
        c.settle()
        row = c.row("n3")
        equal((row["parked"], row["slots"], row["voter"], row["tags"]),
              ("spare", 0, False, ["eu"]))
        check(re.search(r"^n3 +spare ", c.run("admin status"), re.M), "it is not leaving")
        equal([(n["parked"], n["leaving"], n["slots_after"])
               for n in c.told("admin balance --dry-run")["nodes"] if n["node"] == "n3"],
              [("spare", False, 0)])
        c.run("admin weight n3 1 --yes")
        c.settle()
        row = c.row("n3")
        equal((row["parked"], row["healing"], row["slots"]), (None, None, c.n_partitions * 3 // 4))


def three_nodes_heal_once_they_get_a_spare():
    buckets = {"locks": "--kind strong", "ranged": "--by range --at k:3",
               "tenants": "--by list --listed k --kind strong"}
    with Cluster(3) as c:
        for name, options in buckets.items():
            c.create(f"{name} {options}")
            c.fill(name, "k:", 50)
        c.candidates(1)
        c.stop([2], signal.SIGKILL)
        c.wait_metric("n2", "held", "few_nodes")
        for line in "admin status", "admin heal":
            has(c.run(line), "because fewer than three nodes would be left")
            has(c.run(line), "quoit admin add NEW --spare")

        c.run("admin add n3 --spare --yes")
        c.wait_metric("n2", "countdown")
        check("cannot heal" not in c.run("admin heal"), "three nodes and a spare can")
        equal(" ".join(c.run("admin status").split()).count("n2 will be rebuilt on other nodes"), 1)
        c.run("admin heal --after 3s")
        c.wait_metric("n2", "out")
        c.wait_healthy([0, 1, 3])
        wait_until("the job is done", lambda: c.told("admin job")["state"] == "done")
        has(c.run("admin status --check"), "NOTE n2 is down and marked out")
        has(c.run("admin history"), "heal n2 is marked out: it has been down for 3 seconds")
        has(c.run("admin history"), "SELF-HEALING DID")
        has(c.run("admin balance --dry-run"), "Out n2 was marked out")
        equal([c.count(name, "k:") for name in buckets], [50] * len(buckets))
        equal({tuple(c.holders(name, keys)) for name in ("ranged", "tenants")
               for keys in c.partitions(name)}, {("n0", "n1", "n3")})
        c.run("admin remove n2 --yes")
        equal(sorted(n["node"] for n in c.status(0)["nodes"]), ["n0", "n1", "n3"])


def a_spare_replaces_a_dead_node_on_request():
    """With three nodes, neither `remove` nor `weight` could do that."""
    with Cluster(3) as c:
        c.fill("default", "k:", 50)
        c.candidates(1)
        c.run("admin add n3 --spare --yes")
        has(c.run("admin replace n2 n3 --yes", ok=REFUSED), "n2 is up")
        c.stop([2], signal.SIGKILL)
        c.wait_metric("n2", "countdown")
        wait_until("all miss it", lambda: {c.status(i)["nodes_up"] for i in (0, 1, 3)} == {3})
        has(c.run("admin replace n2 n3 --yes"), "replace n2 by n3")
        c.wait_healthy([0, 1, 3])
        equal({n["node"]: (n["slots"], n["parked"]) for n in c.status(0)["nodes"]},
              {name: (c.n_partitions, None) for name in ("n0", "n1", "n3")})
        equal(c.count("default", "k:"), 50)


def an_upgraded_cluster_says_that_it_does_not_heal():
    with Cluster(1, QUOITD_4) as c:
        c.stop()
        c.quoitd = QUOITD
        c.start()
        wait_until("it knows level 6", lambda: c.status(0).get("level_possible", 0) >= 6)
        for line in "heal --after 15m", "maintenance n0 --for 1h", "add n1 --spare --yes":
            has(c.run(f"admin {line}", ok=REFUSED), "quoit admin upgrade 6")
        c.run("admin upgrade 6 --yes")
        has(c.run("admin status"), "self-healing is off: see quoit admin heal")
        has(c.run("admin heal"), "To turn it on: quoit admin heal --after 15m")


def an_older_node_is_named():
    with FakeNode(rig.schemas(), {}) as old:
        done = subprocess.run([QUOIT, "-e", old.address, "admin", "heal", "off"], env=rig.ENV,
                              capture_output=True, text=True, timeout=START_S)
    equal(done.returncode, REFUSED, done.stderr)
    has(done.stderr, f"{old.address} runs an older quoitd")


if __name__ == "__main__":
    main([the_delay_is_shown_and_set, a_maintenance_is_for_nodes_a_zone_or_all,
          wrong_lines_change_nothing, a_spare_stays_empty_until_it_gets_a_weight,
          three_nodes_heal_once_they_get_a_spare, a_spare_replaces_a_dead_node_on_request,
          an_upgraded_cluster_says_that_it_does_not_heal, an_older_node_is_named], sys.argv[5:])
