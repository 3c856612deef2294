"""promise_upgrade: a cluster of three goes from a release to today's version under load, node by
node.

Two kinds of clients watch. Those of tests/chaos talk to one node each, know of every write what
came of it, and find whatever was acknowledged and is gone. Users are programs that were linked with
the library of the release and know all three nodes: what they notice is what an upgrade costs.
"""

import functools
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

from harness import START_S, check, equal, timed, wait_until

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "chaos"))
from trial import Tools, Trial  # noqa: E402

FAILING_S = 5.0  # requests of users may fail for this long, all stretches together
N_USERS = 3
STOP_S = 1.0  # a node that has not stopped by then is told again
CALM_S = 1.0  # before the first node and after the last


class Users:
    """`promise steady`, some of them, each with a key of its own. how: the program's verb, and the
    arguments that follow the key."""

    def __init__(self, p, addresses, how=("steady",)):
        endpoints = ",".join(f"{host}:{port}" for host, port in addresses)
        env = {**os.environ, "LD_LIBRARY_PATH": str(p.old.libquoit.parent)}
        self.processes = [
            subprocess.Popen([p.program, how[0], endpoints, f"user {i}", *how[1:]], env=env,
                             text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                             stderr=subprocess.PIPE)
            for i in range(N_USERS)]
        self.stretches, self.errors = [], []  # (from, until) in seconds; what was told
        self.n_requests = self.n_failed = self.slowest_ms = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.communicate()

    def end(self):
        """They end when all is well with them, and tell."""
        for process in self.processes:
            out, err = process.communicate("\n", timeout=START_S)
            check(process.returncode == 0, f"a user ends with {process.returncode}: {err}")
            for line in out.splitlines():
                self.hear(*line.split(maxsplit=4))

    def hear(self, what, *words):
        if what == "failed":
            self.stretches.append((int(words[0]) / 1000, int(words[1]) / 1000))
            self.n_failed += int(words[2])
            self.errors.append(words[3])
        else:
            self.n_requests += int(words[0])
            self.slowest_ms = max(self.slowest_ms, int(words[1]))

    def failing_s(self):
        """In which requests of any of them failed."""
        total = end = 0.0
        for began, ended in sorted(self.stretches):
            total += max(0.0, ended - max(began, end))
            end = max(end, ended)
        return total


@timed
def a_cluster_is_upgraded_node_by_node_under_load(p):
    with Trial(Tools(p.old.quoitd, p.old.quoit, p.pb), Path(p.scratch) / "upgrade", 3, "upgrade",
               rate=600, keys=300, clients=48) as t:
        t.begin()
        with Users(p, t.cluster.addresses) as users:
            t.run_for(CALM_S)
            began = time.monotonic()
            t.cluster.quoitd = p.new.quoitd  # what is started from here on
            for node in t.nodes:
                upgrade(p, t, node)
            raise_level(functools.partial(ask, p, t.nodes[0]))
            took = time.monotonic() - began
            t.run_for(CALM_S)
            users.end()
        t.end(converge=True)
        print(f"# {users.n_requests} requests of users of {p.release.version} while all nodes were "
              f"upgraded, in {took:.1f} s: {users.n_failed} failed, in {users.failing_s():.2f} s; "
              f"the slowest took {users.slowest_ms} ms; {t.history.n_acknowledged} acknowledged "
              "writes are there", flush=True)
        for error in sorted(set(users.errors)):
            print(f"# {error}", flush=True)
        check(users.failing_s() < FAILING_S, f"requests fail for {users.failing_s():.1f} s")


def upgrade(p, t, node):
    """What docs/operate/upgrades.md tells operators."""
    node.process.terminate()
    if node.ended(STOP_S) is None:
        node.process.terminate()  # the second signal waits for no clients that ask on and on
        check(node.ended() in (0, -signal.SIGTERM), f"{node.name} does not stop:\n{node.tail()}")
    node.start()
    wait_until(f"{node.name} knows the others", lambda: knows_the_others(p, node))


def ask(p, node, *words):
    """What `quoit admin` of today says, or {} while nobody answers."""
    done = subprocess.run([str(p.new.quoit), "-e", f"{node.host}:{node.client_port}", "admin",
                           *words, "-o", "json"], capture_output=True, check=False)
    return json.loads(done.stdout or "{}")


def knows_the_others(p, node):
    """It says HEALTHY, or that those of the older version are down."""
    status = ask(p, node, "status")
    states = {member["state"] for member in status.get("nodes", [])}
    return status.get("verdict") == "HEALTHY" or "down" in states and states <= {"up", "down"}


def raise_level(admin):
    """To the highest that all nodes know, which ends the upgrade. admin: words -> JSON."""
    highest = admin("upgrade")["possible"]
    check(highest >= 3, f"one raise from level 1 to {highest} skips no level")
    admin("upgrade", str(highest), "--yes")
    equal(admin("upgrade")["level"], highest, "level of the cluster")
