#!/usr/bin/python3
"""Disks are lost. `quoitd recover` when the majority of the voters is, and an operator makes one
node decide; and a node that comes back empty under its name takes its own place.

    test_recover.py QUOITD QUOIT        prints TAP
"""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import rig
from harness import START_S, check, chosen, equal, has, run_all, wait_until

QUOITD, QUOIT = (Path(a).resolve() for a in sys.argv[1:3])
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-recover-")
JUMP = 1 << 20
NO_QUORUM = 8  # exit code: refused, whoever holds the key is down


def recover(data, *args):
    return subprocess.run([str(QUOITD), "recover", "--data", str(data), *args],
                          capture_output=True, text=True, timeout=START_S, check=False)


def voters(c, i):
    return sorted(m["node"] for m in c.status(i).get("nodes", []) if m["voter"])


def one_of_three_decides_and_the_others_follow():
    with rig.cluster(3) as c:
        equal(c.quoit(0, "put", "k", "v").returncode, 0, "put")
        wait_until("n0 has heard of all", lambda: "There is nothing to recover" in
                   c.quoit(0, "admin", "recover").stdout)
        c.stop([1, 2], signal.SIGKILL)
        wait_until("they are missed", lambda: "2 of 3 voters are not up" in
                   c.quoit(0, "admin", "recover").stdout)
        told = c.quoit(0, "admin", "recover").stdout
        has(told, "on n0, with its quoitd stopped")
        has(told, "Requests at quorum are refused")
        refused = c.quoit(0, "admin", "balance", "--yes")
        equal(refused.returncode, 9, refused.stderr)
        has(refused.stdout + refused.stderr, "only 1 of 3 voters is up, too few to commit the plan")
        busy = recover(c.data(0))
        equal(busy.returncode, 1, "while it runs")
        has(busy.stderr, "in use")
        c.stop([0])

        told = recover(c.data(0))
        equal(told.returncode, 0, told.stderr)
        has(told.stdout, "Nothing has been changed")
        has(told.stdout, f"from epoch {1 + JUMP} (it is 1 now)")
        c.start([0])
        c.all_have(1, [0])
        c.stop([0])

        done = recover(c.data(0), "--yes")
        equal(done.returncode, 0, done.stderr)
        has(done.stdout, "quoit admin status")
        c.start([0])
        c.all_have(1 + JUMP, [0])
        equal(voters(c, 0), ["n0"], "voters")

        c.start([1, 2])  # they were not lost for good, after all
        wait_until("all are well", lambda: c.status(0).get("verdict") == "HEALTHY")
        for i in c.nodes(None):
            wait_until(f"n{i} sees that three decide again",
                       lambda: voters(c, i) == ["n0", "n1", "n2"])
        equal(c.quoit(2, "get", "k").stdout.strip(), "v", "the value")


def those_who_were_lost_follow_whatever_they_had_decided():
    with rig.cluster(3) as c:
        c.stop([0], signal.SIGKILL)
        wait_until("n0 is missed", lambda: any(m["node"] == "n0" and m["state"] == "down"
                                               for m in c.status(1)["nodes"]))
        for weight in "2", "3":  # jobs of which n0 has not heard
            done = c.quoit(1, "admin", "weight", "n1", weight, "--yes")
            equal(done.returncode, 0, done.stdout + done.stderr)
        c.stop([1, 2], signal.SIGKILL)
        done = recover(c.data(0), "--yes")
        equal(done.returncode, 0, done.stderr)
        c.start([0])
        wait_until("n0 becomes the only voter", lambda: voters(c, 0) == ["n0"])
        has(c.quoit(0, "admin", "job").stdout, "recover")
        c.start([1, 2])
        for i in c.nodes(None):
            wait_until(f"n{i} sees that three decide", lambda: voters(c, i) == ["n0", "n1", "n2"])
        wait_until("the job is over", lambda: "done" in c.quoit(1, "admin", "jobs").stdout)
        equal(len({c.epoch(i) for i in c.nodes(None)}), 1, "rings that are served")


def a_recovery_that_was_cancelled_is_told_and_finished():
    with rig.cluster(3) as c:
        c.stop(None, signal.SIGKILL)
        equal(recover(c.data(0), "--yes").returncode, 0, "recover")
        c.start([0])
        wait_until("a job chooses voters", lambda: "recover" in c.quoit(0, "admin", "job").stdout)
        equal(c.quoit(0, "admin", "job", "cancel").returncode, 0, "cancel")
        c.start([1, 2])
        wait_until("only the voters are too few", lambda: [
            p["kind"] for p in c.status(0).get("problems", [])] == ["voters"])
        equal(c.status(0)["verdict"], "DEGRADED")
        has(c.quoit(0, "admin", "status").stdout, "quoit admin balance chooses more voters")
        equal(c.quoit(0, "admin", "balance", "--yes").returncode, 0, "balance")
        wait_until("three decide", lambda: len(voters(c, 0)) == 3)
        equal(c.status(0)["problems"], [], "problems")


def what_was_recovered_on_the_wrong_node_is_recovered_again():
    """n0 has not heard that slots have moved: whoever has keeps what it holds."""
    with rig.cluster(3, replicas=1) as c:
        def moves_without_n0():
            """Planned before n0 is missed: else it would be refused."""
            c.stop([0], signal.SIGKILL)
            if c.quoit(1, "admin", "weight", "n1", "4", "--yes", "--detach").returncode == 0:
                return True
            c.start([0])
            return wait_until("n0 is back", lambda: c.status(1).get("verdict") == "HEALTHY")
        wait_until("a job begins", moves_without_n0)
        wait_until("n1 has more than a third", lambda: any(m["node"] == "n1" and m["slots"] > 22
                                                           for m in c.status(2)["nodes"]))
        keys = [k for k in (f"k{n}" for n in range(30))
                if c.quoit(1, "put", k, "v").returncode == 0]
        check(len(keys) > 5, "n1 and n2 serve what they have")
        c.stop([1, 2], signal.SIGKILL)
        equal(recover(c.data(0), "--yes").returncode, 0, "recover on n0")
        c.start()
        for i in 1, 2:
            wait_until(f"n{i} refuses", lambda: "slots are with former holders" in c.log(i))
        c.stop([1])
        equal(recover(c.data(1), "--yes").returncode, 0, "recover on n1")
        c.start([1])
        for i in c.nodes(None):
            wait_until(f"n{i} follows n1, and three decide", lambda: len(voters(c, i)) == 3)
            wait_until(f"n{i} knows that all are up again", lambda: all(
                c.quoit(i, "get", k).returncode != NO_QUORUM for k in keys))
            equal([k for k in keys if c.quoit(i, "get", k).stdout.strip() != "v"], [],
                  f"what is missing at n{i}")


def a_node_with_an_empty_disk_takes_its_own_place():
    with rig.cluster(3) as c:
        for k in range(100):
            equal(c.quoit(0, "put", f"k{k}", "v").returncode, 0, "put")
        c.stop([2], signal.SIGKILL)
        shutil.rmtree(c.data(2))
        c.start([2])  # the same service file: it knows the cluster, not what was on the disk
        c.wait_candidates(["n2"], [0])
        wait_until("n2 is missed", lambda: any(m["node"] == "n2" and m["state"] == "down"
                                               for m in c.status(0)["nodes"]))
        has(c.quoit(0, "admin", "status").stdout, "quoit admin replace n2 n2")
        done = c.quoit(0, "admin", "replace", "n2", "n2", "--yes")
        equal(done.returncode, 0, done.stdout + done.stderr)
        wait_until("all are well", lambda: c.status(2).get("verdict") == "HEALTHY")
        equal(sorted(m["node"] for m in c.status(1)["nodes"]), ["n0", "n1", "n2"], "members")
        c.stop([0], signal.SIGKILL)
        for k in range(100):
            equal(c.quoit(2, "get", f"k{k}").stdout.strip(), "v", f"k{k}")


def what_cannot_be_recovered_is_left_alone():
    nowhere = Path(SCRATCH.name) / "nowhere"
    p = recover(nowhere, "--yes")
    equal(p.returncode, 1, "no directory")
    check(not nowhere.exists(), "nothing is made")
    equal(recover(nowhere, "--nonsense").returncode, 2, "a wrong option")
    if os.geteuid() == 0:  # who would leave files that the service cannot write
        others = Path(SCRATCH.name) / "others"
        others.mkdir()
        (others / "quoit.json").write_text("{}")
        os.chown(others / "quoit.json", 4321, 4321)
        p = recover(others)
        equal(p.returncode, 1, "root")
        has(p.stderr, "run this command as that user")
        equal([f.name for f in others.iterdir()], ["quoit.json"])
    has(recover(nowhere, "--help").stdout, "--yes")


if __name__ == "__main__":
    TESTS = [one_of_three_decides_and_the_others_follow,
             those_who_were_lost_follow_whatever_they_had_decided,
             a_recovery_that_was_cancelled_is_told_and_finished,
             what_was_recovered_on_the_wrong_node_is_recovered_again,
             a_node_with_an_empty_disk_takes_its_own_place, what_cannot_be_recovered_is_left_alone]
    sys.exit(run_all(chosen(TESTS, sys.argv[3:])))
