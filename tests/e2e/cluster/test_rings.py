#!/usr/bin/python3
"""A newer ring reaches everybody, and a node that no ring names waits for one.

Real nodes, one of which has a newer ring on its disk.

Nothing decides about rings in a running cluster yet, so ring_tamper writes a later epoch into the
store of a node that is stopped. What is checked: all nodes come to serve that epoch, also when the
one that brought it is killed on the way; it is on their disks; keys can be read and written; and a
ring in which something goes backward is taken by nobody.

    test_rings.py QUOITD QUOIT RING_TAMPER        prints TAP
"""

import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import rig
from harness import START_S, check, chosen, equal, free_ports, has, run_all, wait_until

TAMPER = Path(sys.argv[3]).resolve()


class Cluster(rig.Cluster):
    def __init__(self, n=3):
        super().__init__(n)

    def tamper(self, i, *args):
        """Writes a ring of a later epoch into the store of a node that is stopped."""
        subprocess.run([str(TAMPER), str(self.data(i) / "store"), *map(str, args)], check=True,
                       timeout=START_S)


def primary(c, i, key):
    p = c.quoit(i, "where", key, "-o", "json")
    equal(p.returncode, 0, p.stderr)
    return p.stdout


def works(c):
    works_at(c, c.nodes(None))


def works_at(c, nodes):
    for i in nodes:
        wait_until(f"n{i} takes writes for all replicas",
                   lambda: c.quoit(i, "put", "-c", "all", f"k{i}", f"v{i}").returncode == 0)
        for j in nodes:
            equal(c.quoit(j, "get", f"k{i}").stdout.strip(), f"v{i}", f"k{i} at n{j}")


def all_come_to_serve_it():
    with Cluster() as c:
        before = primary(c, 0, "k0")
        c.stop()
        c.tamper(1, 2)
        c.start()
        c.all_have(2)
        works(c)
        for i in (0, 2):
            has(c.log(i), "a member has a newer ring")
        after = primary(c, 0, "k0")
        check(before != after, "the ring has changed: " + after)
        equal([primary(c, i, "k0") for i in (1, 2)], [after] * 2, "where k0 lies")
        c.stop()  # it is on every disk
        for i in c.nodes(None):
            c.start([i])
            c.all_have(2, [i])
            c.stop([i])


def a_member_that_was_down_is_brought_it():
    with Cluster() as c:
        c.stop([2])
        c.stop([0])
        c.tamper(0, 5)
        c.start([0])
        c.all_have(5, [0, 1])
        c.start([2])
        c.all_have(5)
        works(c)


def who_has_heard_of_it_tells_on():
    """The one that brought it is gone before the third comes."""
    with Cluster() as c:
        c.stop()
        c.tamper(0, 3)
        c.start([0, 1])
        c.all_have(3, [1])
        c.stop([0], signal.SIGKILL)
        c.start([2])
        c.all_have(3, [1, 2])
        c.start([0])
        c.all_have(3)
        works(c)


def it_is_killed_on_the_way_and_comes_back():
    """As soon as it listens, says hello, is asked, or later: wherever that hits."""
    with Cluster() as c:
        for epoch, words in enumerate(("listening", "serving", "member is up", "epoch="), 2):
            c.stop()
            c.tamper(0, epoch)
            seen = c.log(0).count(words)
            c.start()
            wait_until(f"n0 says {words}", lambda: c.log(0).count(words) > seen)
            c.stop([0], signal.SIGKILL)
            c.start([0])
            c.all_have(epoch)
        works(c)


def a_ring_that_goes_backward_is_taken_by_nobody():
    with Cluster() as c:
        c.stop()
        c.tamper(0, 2, 10)  # some incarnations have been given out
        c.start()
        c.all_have(2)
        c.stop()
        c.tamper(1, 4, -10)  # decided without them
        c.start()
        for i in (0, 2):
            wait_until(f"n{i} refuses it", lambda: "was rejected" in c.log(i))
            has(c.log(i), "its next incarnation number goes backward")
            equal(c.epoch(i), 2, f"epoch of n{i}")
        c.stop([1])
        c.tamper(1, 5, 10)
        c.start([1])
        c.all_have(5)
        equal([c.log(i).count("was rejected") for i in (0, 2)], [1, 1], "times that it is told")


def voters_that_have_forgotten_it_are_told_of():
    """None of them has accepted the ring that they serve: as if their disks had been set back."""
    with Cluster() as c:
        c.stop()
        c.tamper(0, 2)
        c.start()
        c.all_have(2)
        check(c.quoit(0, "admin", "weight", "n0", "2", "--yes").returncode != 0, "no decision")
        wait_until("the log says so", lambda: "voters do not know the ring" in
                   "".join(c.log(i) for i in c.nodes(None)))


def a_member_moves_to_other_ports():
    """The ring has the old ones, and so has the list that it is started with."""
    with Cluster() as c:
        c.stop([2])
        first = ",".join(f"127.0.0.1:{p}" for p in c.peers)
        c.clients[2], c.peers[2] = free_ports(2)
        c.start([2], ["--cluster", first])
        works(c)
        c.stop([0])  # who starts now has only the ring to go by, and is called
        c.start([0])
        works(c)


def all_members_move_one_after_the_other():
    """Nobody is given a list: in the end no address of the first ring is anybody's."""
    with Cluster() as c:
        for epoch, i in enumerate((2, 1, 0, 2), 2):
            c.stop([i])
            c.clients[i], c.peers[i] = free_ports(2)
            c.start([i], ["--workers", "1"])
            c.all_have(epoch)
        works(c)


def all_members_move_at_once():
    """They find each other by the list that they are started with."""
    with Cluster() as c:
        c.stop()
        c.clients, c.peers = free_ports(3), free_ports(3)
        c.start()
        c.all_have(4)  # each has told where it is
        works(c)
        c.stop()
        c.start(how=["--workers", "1"])  # the ring is enough now
        works(c)


def all_members_move_and_the_one_that_is_named_starts_last():
    """Long after the others, at first without its disk; and nobody is named to it."""
    with Cluster() as c:
        c.stop()
        c.clients, c.peers = free_ports(3), free_ports(3)
        c.start([1, 2], ["--join", f"127.0.0.1:{c.peers[0]}"])
        time.sleep(4)
        disk = c.data(0).rename(c.root / "disk")
        c.start([0], ["--workers", "1"])
        for i in (1, 2):
            wait_until(f"n{i} finds a stranger", lambda i=i: "of another cluster" in c.log(i))
        c.stop([0])
        shutil.rmtree(c.data(0))
        disk.rename(c.data(0))
        c.start([0], ["--workers", "1"])
        c.all_have(4)
        works(c)


def a_node_that_joins_is_seen_and_holds_nothing():
    with Cluster() as c:
        new = c.add()
        c.join(new, 1)
        c.wait_candidates(["n3"])
        check("cannot join yet" not in c.log(new), "it could at once")
        equal([c.status(i)["verdict"] for i in c.nodes(None)], ["HEALTHY"] * 4)
        equal([m["slots"] for m in c.status(0)["candidates"]], [0])
        equal(sorted(m["node"] for m in c.status(new)["nodes"]), ["n0", "n1", "n2"])
        check(re.search(r"^n3 +candidate ", c.quoit(0, "admin", "status").stdout, re.M), "a row")
        wait_until("it serves, and has no quorum", lambda: c.quoit(
            new, "--direct", "put", "-t", "300ms", "k", "v").returncode == 5)
        equal(c.quoit(new, "put", "k", "v").returncode, 0)  # by those whom it names
        has(c.quoit(new, "admin", "add", "n3", "--dry-run").stdout, "Plan: add n3")
        both = ",".join(f"127.0.0.1:{c.clients[i]}" for i in (0, new))
        for _ in range(3):  # a client that knows it as well is served by the other
            equal(c.quoit(0, "-e", both, "put", "k", "v").returncode, 0)
        equal(c.quoit(0, "put", "-c", "all", "k", "v").returncode, 0)
        identity = c.identity(new)
        equal(identity["candidate"], True)
        c.stop([new])
        c.wait_candidates([], [0, 1, 2])
        c.start([new], ["--workers", "1"])  # it knows where it belongs
        c.wait_candidates(["n3"])
        equal(c.identity(new)["node_id"], identity["node_id"])
        c.stop([1])
        c.tamper(1, 2)
        c.start([1])
        c.all_have(2)
        works_at(c, [0, 1, 2])


def a_node_whose_disk_is_empty_is_another_node():
    with Cluster() as c:
        ids = {m["node"]: m["id"] for m in c.status(0)["nodes"]}
        c.stop([2], signal.SIGKILL)
        c.data(2).rename(c.root / "lost")
        c.start([2])  # as ever, with the list of its cluster
        c.wait_candidates(["n2"])
        told = c.status(0)
        check(told["candidates"][0]["id"] != ids["n2"], "the new node has an id of its own")
        equal([m["id"] for m in told["nodes"]], [ids[m["node"]] for m in told["nodes"]])
        wait_until("the member of that name is down", lambda: [
            m["state"] for m in c.status(0)["nodes"] if m["node"] == "n2"] == ["down"])
        equal(c.status(0)["verdict"], "DEGRADED")
        screen = c.quoit(0, "admin", "status").stdout
        has(screen, "quoit admin replace n2 n2")
        check("admin add" not in screen, "it is not one more")
        equal(c.quoit(0, "put", "k", "v").returncode, 0)
        equal(c.quoit(0, "put", "-c", "all", "k", "v").returncode, 8)
        c.stop([2])
        c.data(2).rename(c.root / "empty")
        (c.root / "lost").rename(c.data(2))
        c.start([2])
        c.wait_candidates([])
        works(c)


def it_is_a_member_once_a_ring_names_it():
    with Cluster() as c:
        new = c.add()
        c.join(new, 0, 2)
        c.wait_candidates(["n3"])
        c.stop([0])
        c.tamper(0, 2, 0, c.identity(new)["node_id"], "n3", f"127.0.0.1:{c.clients[new]}",
                 f"127.0.0.1:{c.peers[new]}")
        c.start([0])
        c.all_have(2)
        works(c)  # through the new one as well
        c.wait_candidates([])
        equal([sorted((m["node"], m["state"]) for m in c.status(i)["nodes"])
               for i in c.nodes(None)], [[(f"n{i}", "up") for i in range(4)]] * 4)
        check("candidate" not in c.identity(new), c.identity(new))
        c.stop([new])
        c.start([new])
        c.all_have(2)
        works(c)


def who_joins_waits_for_a_cluster():
    c = Cluster()
    try:
        new = c.add()
        c.join(new, 0)
        wait_until("it looks", lambda: "looking for a cluster to join" in c.log(new))
        c.start([0], ["--cluster", f"127.0.0.1:{c.peers[0]}"])
        c.wait_candidates(["n3"], [0, new])
        c.start([1], ["--cluster", f"127.0.0.1:{c.peers[1]}"])
        c.all_have(1, [1])
        mixed = c.add()
        both = ",".join(f"127.0.0.1:{c.peers[k]}" for k in (0, 1))
        status = c.status(0)["cluster"], c.status(1)["cluster"]
        check(status[0] != status[1], "two clusters")
        for how in (["--join", both], ["--cluster", f"{both},127.0.0.1:{c.peers[mixed]}"]):
            c.start([mixed], how)
            equal(c.processes[mixed].wait(START_S), 1)
            has(c.log(mixed), "--join and --cluster must list peers of one cluster")
            shutil.rmtree(c.data(mixed))
            (c.root / f"n{mixed}.log").unlink()
    finally:
        c.__exit__()


TESTS = [all_come_to_serve_it, a_member_that_was_down_is_brought_it, who_has_heard_of_it_tells_on,
         it_is_killed_on_the_way_and_comes_back, a_ring_that_goes_backward_is_taken_by_nobody,
         voters_that_have_forgotten_it_are_told_of,
         a_member_moves_to_other_ports, all_members_move_one_after_the_other,
         all_members_move_at_once, all_members_move_and_the_one_that_is_named_starts_last,
         a_node_that_joins_is_seen_and_holds_nothing,
         a_node_whose_disk_is_empty_is_another_node, it_is_a_member_once_a_ring_names_it,
         who_joins_waits_for_a_cluster]


if __name__ == "__main__":
    sys.exit(run_all(chosen(TESTS, sys.argv[4:])))
