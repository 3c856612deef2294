#!/usr/bin/python3
"""Self-healing on real nodes under load. The checker of tests/chaos judges every answer, so a case
fails if an acknowledged write is lost or a deleted key comes back.

A cluster keeps the default delay until a case has set up its fault. Otherwise a busy machine could
get a node marked out that the case has not touched. No case races a job or a delay: times are
checked only against lower bounds.

    test_healing.py QUOITD QUOIT [NAME...]       prints TAP
"""

import json
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "chaos"))
import rig  # noqa: E402
import moves  # noqa: E402
import network  # noqa: E402
import partitions  # noqa: E402
from harness import START_S, check, equal, has, main, wait_until  # noqa: E402
from trial import HEALED_S, Skip, Tools  # noqa: E402

# Why there is no namespace; if there can be one, this program starts anew in it.
NO_NETWORK = network.enter([sys.executable, "-B", *sys.argv])
QUOITD, QUOIT = (Path(a).resolve() for a in sys.argv[1:3])
SCRATCH = rig.scratch()
DELAY_S = 3


class Healing(moves.Moving):
    """`members` are the nodes that are in the ring and run."""

    def __init__(self, name, n, options=(), **more):
        # With a small map, the disk guard does not depend on how full this machine is.
        super().__init__(Tools(QUOITD, QUOIT, rig.schemas(), n_partitions=64),
                         SCRATCH / name, n, name, rate=300, keys=300, clients=24,
                         options=["--map-size", "256MiB", *options], **more)

    def form(self, n):
        self.begin()
        self.join(self.nodes[1:n])
        self.change(adds=self.nodes[1:n])
        self.wait_healthy()

    def admin(self, line, at=None):
        at = at or self.members[0]
        done = subprocess.run([QUOIT, "-e", f"{at.host}:{at.client_port}", "--direct", "admin",
                               *line.split()], capture_output=True, text=True, timeout=START_S,
                              env=rig.ENV)
        equal(done.returncode, 0, f"`{line}` said {done.stdout + done.stderr!r}; exit code")
        return done.stdout

    def told(self, line, at=None):
        return json.loads(self.admin(line + " -o json", at))

    def row(self, node):
        return self.told(f"status {node.name}")["nodes"][0]

    def slots(self):
        return {row["node"]: row["slots"] for row in self.told("status")["nodes"]}

    def placement(self):
        return [[(slot["node"], slot["incarnation"]) for slot in vnode["slots"]]
                for vnode in self.told("status --vnodes")["vnodes"]]

    def jobs(self):
        return [(job["asked"], job["state"]) for job in self.told("jobs")["jobs"]]

    def marked_out(self):
        """When each node was marked out, by its name."""
        return {action["what"].split()[0]: action["at_ms"]
                for action in self.told("history")["steward"] if "marked out" in action["what"]}

    def driver(self):
        """The voter that drives jobs: of those that run, the one with the lowest id."""
        ring, running = self.ask("ring"), {node.name.encode(): node for node in self.members}
        voters = sorted((ring.members[v].id, ring.members[v].name) for v in ring.voters)
        return next(running[name] for _, name in voters if name in running)

    def lose(self, node):
        self.members.remove(node)
        node.kill()

    def bring_back(self, node):
        self.restart(node)
        node.wait_stores()
        self.members.append(node)

    def wait_down_for(self, node, seconds):
        def is_due():
            row = self.row(node)
            return row["state"] != "up" and row["state_ms"] > seconds * 1000
        wait_until(f"{node.name} has been down for {seconds} s", is_due)

    def wait_state(self, node, state, guard=None):
        def has_it():
            healing = self.row(node)["healing"]
            return healing and (healing["state"], healing["guard"]) == (state, guard)
        wait_until(f"{node.name} is in the state {state}, with the guard {guard}", has_it)
        return self.row(node)["healing"]

    def wait_held(self, node, guard):
        """The problem appears once the delay is over, and a round has recorded the guard."""
        wait_until(f"{node.name} is held after its delay", lambda: "healing" in [
            problem["kind"] for problem in self.told(f"status {node.name}")["problems"]])
        return self.wait_state(node, "held", guard)

    def wait_writes(self):
        n_acknowledged = self.history.n_acknowledged
        wait_until("writes go on", lambda: self.history.n_acknowledged > n_acknowledged + 100)

    def wait_healthy(self):
        def is_healthy():
            seen = [self.told("status", node) for node in self.members]
            return {(s["verdict"], s["epoch"]) for s in seen} == {("HEALTHY", seen[0]["epoch"])} \
                and self.jobs()[-1][1] == "done"
        wait_until("all members are healthy, and no job runs", is_healthy)

    def wait_healed(self, node):
        wait_until(f"{node.name} has no replica", lambda: self.row(node)["slots"] == 0)
        self.wait_healthy()
        equal((self.row(node)["parked"], self.row(node)["voter"]), ("out", False))
        self.check_replicas()

    def check_replicas(self):
        """Equal hash trees show that the new replicas are whole, which no read at quorum can."""
        self.load.pause()
        self.cluster.wait_equal(HEALED_S, self.members)
        self.check_members()


def two_of_five_die_one_after_the_other():
    """The second is not healed, but all keys have a quorum because the first was. Each is the node
    that drives jobs at that time."""
    with Healing("two", 5) as t:
        t.form(5)
        first, before = t.driver(), t.placement()
        t.lose(first)
        check(0 < t.wait_state(first, "countdown")["left_ms"] <= 900_000, "the default delay")
        equal(t.placement(), before, "placement during the countdown")
        t.admin(f"heal --after {DELAY_S}s")
        t.wait_healed(first)
        equal(t.jobs()[-1], (f"heal {first.name}", "done"))
        healed = t.placement()
        equal([old for was, now in zip(before, healed) for old in was
               if old not in now and old[0] != first.name], [], "other replicas that have moved")

        second = t.driver()
        t.lose(second)
        has(t.wait_held(second, "many_down")["advice"], f"quoit admin remove {second.name}")
        status = t.told("status")
        equal((status["verdict"], status["partitions_no_write"]), ("DEGRADED", 0))
        t.wait_writes()
        t.check_living()
        equal(t.placement(), healed, "placement while the guard holds")

        t.admin(f"remove {second.name} --yes")
        t.wait_healthy()
        t.check_replicas()
        t.end()


def a_spare_takes_all_replicas_and_the_node_returns_as_the_spare():
    with Healing("spare", 5) as t:
        t.form(4)
        victim, spare = t.nodes[3:]
        t.join([spare])
        t.admin(f"add {spare.name} --spare --yes")
        t.members.append(spare)
        t.wait_healthy()
        before = t.slots()
        equal(before[spare.name], 0)
        t.lose(victim)
        t.admin(f"heal --after {DELAY_S}s")
        t.wait_healed(victim)
        after = {**before, victim.name: 0, spare.name: before[victim.name]}
        equal(t.slots(), after)

        t.bring_back(victim)
        t.wait_state(victim, "spare")
        t.admin("heal --after 1h")
        t.wait_healthy()
        equal(t.slots(), after)
        t.end()


def in_namespaces(name, n):
    if NO_NETWORK:
        raise Skip(NO_NETWORK)
    return partitions.trial_with_network(Healing, name, n)


def a_node_that_returns_half_way_keeps_the_rest():
    """A rebuild reads both other replicas. So while two of the three survivors cannot reach each
    other, the job stops half way: only the rebuilds on the third can finish."""
    net, t = in_namespaces("return", 4)
    with net, t:
        t.form(4)
        driver = t.driver()
        one, other, victim = (node for node in t.nodes if node is not driver)
        t.members = [driver, one, other, victim]
        before = t.slots()
        share, n_partitions = before[victim.name], sum(before.values()) // 3
        t.lose(victim)
        net.cut(one.index, other.index)
        t.admin(f"heal --after {DELAY_S}s")
        wait_until("the driver has every replica", lambda: t.slots()[driver.name] == n_partitions)
        n_stuck = share - (n_partitions - before[driver.name])
        wait_until("the driver's rebuilds have ended", lambda: t.ask("job").n_left == n_stuck)
        t.wait_writes()
        t.wait_state(victim, "rebuilding")
        t.admin("heal --after 1h")
        t.admin("job pause")
        t.wait_state(victim, "held", "job_paused")
        job = t.ask("job")
        rest = job.n_left - job.n_begun
        check(0 < rest < job.n_left < share, f"of {share} rebuilds, {rest} have not begun")

        t.bring_back(victim)
        t.wait_state(victim, "returning")
        t.admin("job resume")
        wait_until("only the begun rebuilds are left", lambda: t.ask("job").n_left == job.n_begun)
        net.heal()
        t.wait_healthy()
        equal(t.slots()[victim.name], rest, "its replicas after the job")
        t.check_replicas()

        t.admin(f"heal --after {DELAY_S}s")
        wait_until("it is in use again", lambda: t.row(victim)["parked"] is None)
        t.admin("heal --after 1h")
        t.wait_healthy()
        equal((t.slots(), t.row(victim)["healing"]), (before, None))
        t.check_replicas()
        t.end()


def a_network_partition_of_a_zone_moves_nothing():
    """If one node of the zone then fails to return, it gets a whole delay from that moment."""
    net, t = in_namespaces("zone", 6)
    for node, zone in zip(t.nodes, "aabbcc"):
        node.options = ["--zone", zone]
    early, late = t.nodes[4:]

    def cut_off_zone():
        partitions.isolate(net, [early.index, late.index], range(4))
        t.wait_state(late, "held", "zone_down")
        t.admin(f"heal --after {DELAY_S}s")
        for node in early, late:
            has(t.wait_held(node, "zone_down")["text"], "may be a network partition")

    with net, t:
        t.form(6)
        before = t.placement(), t.jobs()
        cut_off_zone()
        t.wait_down_for(late, 3 * DELAY_S)
        t.wait_writes()
        t.admin("heal --after 1h")
        net.heal()
        t.wait_healthy()
        equal((t.placement(), t.jobs(), t.marked_out()), (*before, {}))
        t.check_replicas()

        cut_off_zone()
        t.lose(late)
        ended_ms = time.time() * 1000
        net.heal()
        t.wait_healed(late)
        equal(list(t.marked_out()), [late.name])
        waited_ms = t.marked_out()[late.name] - ended_ms
        check(waited_ms > DELAY_S * 1000 - 100, f"it was marked out after {waited_ms:.0f} ms")
        equal(t.slots()[early.name], len(before[0]), "replicas on the zone's other node")
        t.end()


def the_delay_starts_when_a_maintenance_expires():
    with Healing("maintenance", 4) as t:
        t.form(4)
        victim, before = t.nodes[3], t.placement()
        t.admin(f"maintenance {victim.name} --for 1h")
        t.members.remove(victim)
        victim.terminate()
        t.admin(f"heal --after {DELAY_S}s")
        t.wait_down_for(victim, 3 * DELAY_S)
        t.wait_state(victim, "maintenance", "maintenance")
        equal((t.placement(), t.marked_out()), (before, {}))

        asked_ms = time.time() * 1000
        t.admin(f"maintenance {victim.name} --for 2s")
        t.wait_healed(victim)
        waited_ms = t.told("jobs")["jobs"][-1]["begun_ms"] - asked_ms
        check(waited_ms > (2 + DELAY_S) * 1000 - 100, f"the job began after {waited_ms:.0f} ms")
        t.end()


if __name__ == "__main__":
    main([two_of_five_die_one_after_the_other,
          a_spare_takes_all_replicas_and_the_node_returns_as_the_spare,
          a_node_that_returns_half_way_keeps_the_rest, a_network_partition_of_a_zone_moves_nothing,
          the_delay_starts_when_a_maintenance_expires], sys.argv[3:])
