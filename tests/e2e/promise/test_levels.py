#!/usr/bin/python3
"""Versions side by side: daemons of today and of a version that knows one level more.

quoitd-next is today's program with one file compiled anew, so it does all that a next version would
do about levels, and nothing else.

    test_levels.py QUOITD QUOITD_NEXT QUOIT SOURCE [NAME...]       prints TAP
"""

import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from types import SimpleNamespace

import rig
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from promise_upgrade import Users

QUOITD, NEXT, QUOIT, SOURCE = (Path(a).resolve() for a in sys.argv[1:5])
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-levels-")
LIBRARY = QUOIT.parent / "libquoit.so"
KEYS = 200
NOW, NEW = 7, 8  # the highest levels of quoitd and of quoitd-next


class Cluster(rig.Cluster):
    def __init__(self, n=3, quoitd=QUOITD):
        super().__init__(n, programs=(quoitd, QUOIT))

    def restart(self, i, quoitd):
        """As another version, and waits until the cluster does not need it any less than before."""
        self.stop([i])
        self.quoitd = quoitd
        self.start([i])
        wait_until(f"n{i} says HEALTHY", lambda: self.status(i).get("verdict") == "HEALTHY")

    def levels(self, i=0):
        """(the cluster's level, the highest possible one, {node: levels})."""
        p = self.quoit(i, "admin", "upgrade", "-o", "json")
        equal(p.returncode, 0, p.stderr)
        told = json.loads(p.stdout)
        return told["level"], told["possible"], {n["node"]: (n["least"], n["most"])
                                                 for n in told["nodes"]}

    def wait_levels(self, wanted):
        for i in self.nodes(None):
            wait_until(f"n{i} knows of {wanted}", lambda i=i: self.levels(i) == wanted)

    def fill(self):
        for k in range(0, KEYS, 50):
            lines = "".join(f"k{n}\tv{n}\n" for n in range(k, k + 50))
            p = subprocess.run([str(QUOIT), "-q", "-e", f"127.0.0.1:{self.clients[0]}", "import",
                                "-"], input=lines, capture_output=True, text=True, check=False)
            equal(p.returncode, 0, p.stderr)

    def has_all(self, i):
        p = self.quoit(i, "export")
        equal(p.returncode, 0, p.stderr)
        found = {line for line in p.stdout.splitlines() if line.startswith("k")}
        equal(found, {f"k{n}\tv{n}" for n in range(KEYS)}, f"what n{i} has")


class Mixed(Cluster):
    """The first node is of today's version, the others of the next."""

    def form(self):
        self.start([0])
        self.quoitd = NEXT
        self.start(self.nodes(None)[1:])
        self.all_have(1)


def a_user():
    """A program that puts and gets, linked with today's library."""
    program = Path(SCRATCH.name) / "user"
    if not program.exists():
        subprocess.run(["cc", "-std=gnu11", "-D_GNU_SOURCE", f"-I{SOURCE}/client",
                        str(SOURCE / "tests/e2e/promise/promise.c"), "-o", str(program),
                        str(LIBRARY)], check=True, timeout=START_S)
    return SimpleNamespace(program=program, old=SimpleNamespace(libquoit=LIBRARY))


def a_cluster_is_upgraded_taken_back_and_raised_under_load():
    with Cluster() as c, Users(a_user(), [("127.0.0.1", port) for port in c.clients]) as users:
        c.fill()
        c.wait_levels((NOW, NOW, {"n0": (1, NOW), "n1": (1, NOW), "n2": (1, NOW)}))
        began = time.monotonic()
        for version in (NEXT, QUOITD, NEXT):  # up, back, and up again
            for i in c.nodes(None):
                c.restart(i, version)
        took = time.monotonic() - began
        c.wait_levels((NOW, NEW, {"n0": (1, NEW), "n1": (1, NEW), "n2": (1, NEW)}))
        has(c.quoit(0, "admin", "status").stdout,
            f"UPGRADE every node knows level {NEW}, and the cluster has level {NOW}: "
            "see quoit admin upgrade")
        p = c.quoit(1, "admin", "upgrade", str(NEW), "--yes")
        equal(p.returncode, 0, p.stderr)
        c.wait_levels((NEW, NEW, {"n0": (1, NEW), "n1": (1, NEW), "n2": (1, NEW)}))
        for i in c.nodes(None):
            c.restart(i, NEXT)
            equal(c.levels(i)[0], NEW)
        check("UPGRADE" not in c.quoit(0, "admin", "status").stdout, "there is nothing to do")
        users.end()
        print(f"# {users.n_requests} requests during nine restarts in {took:.1f} s and the raise: "
              f"{users.n_failed} failed; the slowest took {users.slowest_ms} ms", flush=True)
        equal(users.errors, [], "errors")
        c.has_all(0)


def refuses_to_start(c, i, quoitd, *parts):
    """Ends with 1 and a sentence, and changes nothing."""
    c.quoitd = quoitd
    before = c.log(i)
    c.start([i])
    equal(c.processes[i].wait(START_S), 1, "exit code")
    for part in parts:
        has(c.log(i)[len(before):], part)


def after_the_raise_no_older_version_starts_on_the_directories():
    with Cluster(quoitd=NEXT) as c:
        equal(c.levels()[0], NEW, "level of a cluster whose first nodes all know it")
        c.fill()
        c.stop([2])
        refuses_to_start(c, 2, QUOITD, "another version")
        c.quoitd = NEXT
        c.start([2])
        c.all_have(1)
        c.has_all(2)


def an_older_version_cannot_join_a_cluster_of_a_higher_level():
    with Cluster(2, quoitd=NEXT) as c:
        new = c.add()
        c.quoitd = QUOITD
        c.join(new, 0)
        equal(c.processes[new].wait(START_S), 1, "exit code")
        has(c.log(new), f"the cluster has level {NEW}")
        has(c.log(new), "Start a newer quoitd on")


def who_was_removed_hears_that_in_an_older_version_too():
    with Cluster(4) as c:
        c.stop([3])
        wait_until("n3 is removed", lambda: c.quoit(0, "admin", "remove", "n3",
                                                    "--yes").returncode == 0)
        for i in range(3):
            c.restart(i, NEXT)
        wait_until("the raise goes through", lambda: c.quoit(
            0, "admin", "upgrade", str(NEW), "--yes").returncode == 0)
        refuses_to_start(c, 3, QUOITD, "this node was removed from cluster")


def first_nodes_of_two_versions_form_a_cluster_that_both_know():
    with Mixed() as c:
        c.wait_levels((NOW, NOW, {"n0": (1, NOW), "n1": (1, NEW), "n2": (1, NEW)}))
        c.restart(1, QUOITD)  # nothing has kept it from going back


def a_raise_names_those_that_keep_it_from_being_done():
    with Cluster() as c:
        for i in (0, 1):
            c.restart(i, NEXT)
        p = c.quoit(0, "admin", "upgrade", str(NEW), "--yes")
        equal(p.returncode, 9, p.stderr)
        has(p.stderr, "n2")
        equal(c.levels(0)[0], NOW)
        c.restart(0, QUOITD)  # nothing was marked
        c.restart(0, NEXT)
        c.restart(2, NEXT)
        c.wait_levels((NOW, NEW, {"n0": (1, NEW), "n1": (1, NEW), "n2": (1, NEW)}))
        c.stop([2])
        wait_until("n0 knows that n2 has stopped", lambda: "n2 was stopped" in c.quoit(
            0, "admin", "status").stdout)
        p = c.quoit(0, "admin", "upgrade", str(NEW), "--yes")
        equal(p.returncode, 9, p.stderr)
        has(p.stderr, "n2 is not up, and every node has to mark its directory")
        c.start([2])
        c.restart(0, QUOITD)  # nothing was marked
        c.restart(0, NEXT)
        wait_until("the raise goes through", lambda: c.quoit(
            0, "admin", "upgrade", str(NEW), "--yes").returncode == 0)
        c.wait_levels((NEW, NEW, {"n0": (1, NEW), "n1": (1, NEW), "n2": (1, NEW)}))


TESTS = [a_cluster_is_upgraded_taken_back_and_raised_under_load,
         after_the_raise_no_older_version_starts_on_the_directories,
         an_older_version_cannot_join_a_cluster_of_a_higher_level,
         who_was_removed_hears_that_in_an_older_version_too,
         first_nodes_of_two_versions_form_a_cluster_that_both_know,
         a_raise_names_those_that_keep_it_from_being_done]

if __name__ == "__main__":
    sys.exit(run_all(chosen(TESTS, sys.argv[5:])))
