#!/usr/bin/python3
"""Who is in the cluster changes while it runs: real nodes, asked by a small client.

What is checked: a plan says what would happen and changes nothing; one that is committed is carried
out, and the ring that comes of it is everywhere, on all disks, and decided by a majority of voters,
whoever is killed; what makes no sense is refused with a sentence that says what to do.

    test_jobs.py QUOITD QUOIT SCHEMAS        prints TAP
"""

import json
import shutil
import signal
import subprocess
import sys
import time

import rig
from client import QuoitError
from harness import START_S, check, equal, flip_where, has, main, wait_until

NOT_YET, STALE_PLAN, REFUSED, NO_JOB = 17, 33, 34, 35
JOB_PAUSED, JOB_DONE, JOB_CANCELLED = 2, 3, 4
WEIGHT, REPLACE = 4, 5
LONG_JOBS = {"partitions": None}  # dozens of rings, for cases that act in the middle of a job


class Cluster(rig.Cluster):
    def ask(self, i, what, *args, **options):
        """One question to a node."""
        with self.client(i) as client:
            return getattr(client, what)(*args, **options)

    def ring(self, i):
        return self.ask(i, "ring")

    def join_all(self, n, by=0):
        """So many new nodes, as candidates."""
        new = [self.add() for _ in range(n)]
        for i in new:
            self.join(i, by)

        def seen():
            return {m["node"] for m in self.status(by).get("candidates", []) if m["state"] == "up"}
        wait_until("they are seen", lambda: {f"n{i}" for i in new} <= seen())
        return new

    def commit(self, i, *changes):
        """A plan is refused until it is known who is up."""
        until = time.monotonic() + START_S
        while (plan := self.ask(i, "plan", *changes)).refusals and time.monotonic() < until:
            time.sleep(0.05)
        equal([r.decode() for r in plan.refusals], [], "refusals")
        done = self.ask(i, "plan", *changes, commit_epoch=plan.epoch, deadline_ms=60000)
        check(done.job > 0, "it has a number")
        return done.job

    def commit_paused(self, *changes):
        """Through the voter that drives jobs, which puts an order before its next step. An order
        through another node may lose against the begun steps, which can be the last ones."""
        ring = self.ring(0)
        driver = int(min((ring.members[v].id, ring.members[v].name) for v in ring.voters)[1][1:])
        number = self.commit(driver, *changes)
        self.ask(driver, "job", "PAUSE")
        return number

    def commit_now(self, i, *changes):
        """Whether it could be: perhaps it is not noticed yet who is gone."""
        try:
            self.wait_job(i, self.commit(i, *changes))
            return True
        except QuoitError:
            return False

    def wait_down(self, i, name):
        wait_until(f"{name} is missed", lambda: "down" in [
            m["state"] for m in self.status(i).get("nodes", []) if m["node"] == name])

    def wait_job(self, i, number):
        def ended():
            jobs = [j for j in self.ask(i, "job").jobs if j.number == number]
            return jobs and jobs[0].state in (JOB_DONE, JOB_CANCELLED)
        wait_until(f"job {number} has ended", ended)


def members(ring):
    return sorted(m.name.decode() for m in ring.members)


def voters(ring):
    return sorted(ring.members[v].name.decode() for v in ring.voters)


def agree(c, nodes=None):
    """All serve the same ring; returns it."""
    rings = []

    def served(i):
        try:
            return c.ring(i)
        except (QuoitError, OSError):  # it has none yet, or does not listen
            return None

    def same():
        rings[:] = [served(i) for i in c.nodes(nodes)]
        return rings[0] and all(r == rings[0] for r in rings)
    wait_until("all serve the same ring", same)
    return rings[0]


def works(c, nodes=None):
    for i in c.nodes(nodes):
        wait_until(f"n{i} takes writes for all replicas",
                   lambda: c.quoit(i, "put", "-c", "all", f"k{i}", f"v{i}").returncode == 0)
        for j in c.nodes(nodes):
            equal(c.quoit(j, "get", f"k{i}").stdout.strip(), f"v{i}", f"k{i} at n{j}")


def a_plan_changes_nothing():
    with Cluster(1) as c:
        c.join_all(1)
        plan = c.ask(0, "plan", ("add", "n1"))
        equal((plan.epoch, plan.job, plan.n_replicas_before, plan.n_replicas_after), (1, 0, 1, 2))
        equal(sorted((s.member.name, s.joins, s.up, s.slots_after) for s in plan.shares),
              [(b"n0", False, True, c.n_partitions), (b"n1", True, True, c.n_partitions)])
        equal(len(plan.step_kind), c.n_partitions)
        equal((c.epoch(0), members(c.ring(0))), (1, ["n0"]))
        equal(len(c.ask(0, "job").jobs), 0)


def what_makes_no_sense_is_refused():
    with Cluster(1) as c:
        def refused(*changes):
            plan = c.ask(0, "plan", *changes)
            equal(len(plan.refusals), 1, "refusals")
            try:
                c.ask(0, "plan", *changes, commit_epoch=plan.epoch)
            except QuoitError as e:
                equal((e.code, e.text), (REFUSED, plan.refusals[0].decode()))
                return e.text
            check(False, "it is refused")
        has(refused(("add", "nobody")), "nobody is not there: start it with --join")
        has(refused(("add", "n0")), "n0 is a member already")
        has(refused(("drain", "n7")), "n7 is no member of the cluster")
        has(refused(("drain", "n0")), "only 0 nodes would be left")
        has(refused(("weight", "n0")), "n0 would have the weight 0")
        try:
            c.ask(0, "plan", commit_epoch=7)
        except QuoitError as e:
            equal(e.code, NOT_YET, "of a node that is ahead")
        try:
            c.ask(0, "job", "PAUSE")
        except QuoitError as e:
            equal(e.code, NO_JOB)
        equal(c.epoch(0), 1)


def a_node_without_room_is_not_filled():
    """Its map is empty, and smaller than what it would get."""
    with Cluster(1) as c:
        with c.client(0) as client:
            for i in range(60):
                client.put(b"large%d" % i, b"x" * (1 << 20))
        new = c.add()
        c.start([new], ["--join", f"127.0.0.1:{c.peers[0]}", "--map-size", "32MiB"])
        c.wait_candidates(["n1"], [0])
        refusals = [r.decode() for r in c.ask(0, "plan", ("add", "n1")).refusals]
        equal(len(refusals), 1, "refusals of the first plan since it was seen")
        has(refusals[0], "n1")
        has(refusals[0], "95 %")


def a_plan_knows_what_was_stored_a_moment_ago():
    with Cluster(1) as c:
        c.join_all(1)
        with c.client(0) as client:
            for n in range(1, 9):
                client.put(b"large%d" % n, b"x" * (1 << 20))
                [share] = [s for s in client.plan(("add", "n1")).shares if s.joins]
                check(share.bytes_after >= n << 20, f"n1 would get all {n} MiB")
                check(share.disk_bytes > 0, "how large its disk is is known")


def what_a_lost_node_had_is_known_after_a_power_cut():
    """Nobody that is there has ever heard of it."""
    with Cluster() as c:
        with c.client(0) as client:
            for n in range(12):
                client.put(b"large%d" % n, b"x" * (1 << 20))
        c.stop(number=signal.SIGKILL)
        c.start([0, 1])
        c.join_all(1)

        def would_get():
            plan = c.ask(0, "plan", {"kind": REPLACE, "node": b"n2", "by": b"n3"})
            return [s.bytes_after for s in plan.shares if s.joins]
        wait_until("n3 would get all 12 MiB", lambda: would_get() >= [12 << 20])


def a_job_survives_everybody():
    """It is in the ring: no node and no voter in particular is needed."""
    with Cluster() as c:
        job = c.commit(0)
        c.wait_job(1, job)
        c.stop([0], signal.SIGKILL)
        wait_until("a majority decides", lambda: c.commit_now(1))
        c.stop([1, 2], signal.SIGKILL)
        c.start()
        ring = agree(c)
        equal([(j.number, j.text, j.state) for j in ring.jobs],
              [(1, b"balance", JOB_DONE), (2, b"balance", JOB_DONE)])
        equal(voters(ring), ["n0", "n1", "n2"])
        c.wait_job(2, c.commit(2))
        equal(agree(c).jobs[-1].number, 3)


def fill(c, i, n, prefix="r"):
    """So many records; returns them."""
    records = {f"{prefix}{k}".encode(): f"{prefix}{k}:{'x' * (k % 300)}".encode()
               for k in range(n)}
    with c.client(i) as client:
        for key, value in records.items():
            client.put(key, value)
    return records


def holds(c, i, records):
    with c.client(i) as client:
        lost = [k for k, v in records.items() if client.get(k).value != v]
    equal(lost, [], f"records that n{i} does not have right")


def replicas_agree(c):
    """All copies of each partition have the same hash tree."""
    def differ():
        seen = {}
        for i in c.nodes(None):
            for p, digest in c.ask(i, "digests").items():
                seen.setdefault(p, set()).add(digest)
        return [p for p, digests in seen.items() if len(digests) > 1]
    wait_until("all replicas agree", lambda: not differ())


def how_hard_a_job_works_is_in_the_ring():
    """So any node can be told, and all may be killed."""
    with Cluster(**LONG_JOBS) as c:
        c.join_all(1)
        number = c.commit_paused(("add", "n3"))
        for i, (order, value) in enumerate([("LIMIT", 50), ("LEAST", 5), ("SLOTS", 2)]):
            c.ask(i, "job", order, value=value)
        c.stop(number=signal.SIGKILL)
        c.start()
        job = agree(c).jobs[-1]
        equal((job.state, job.limit, job.least, job.slots), (JOB_PAUSED, 50, 5, 2))

        def look():
            return c.ask(2, "job")
        wait_until("what had begun is finished", lambda: look().n_begun == 0)
        looks = [c.ask(2, "job", "RESUME")]
        check(looks[0].n_left > 100, f"{looks[0].n_left} slots are left")
        wait_until("it goes on", lambda: looks.append(look())
                   or looks[-1].n_left < looks[0].n_left - 10)
        seen = {told.n_begun for told in looks}
        check(0 < max(seen) <= 2, f"slots at a time: {seen}")
        try:
            c.ask(1, "job", "SLOTS", value=33)
            check(False, "it is refused")
        except QuoitError as e:
            equal((e.code, e.text), (REFUSED, "the limit can be at most 32 slots at a time"))
        c.ask(1, "job", "SLOTS", value=0)
        c.wait_job(0, number)


def a_node_alone_gets_two_more():
    with Cluster(1) as c:
        records = fill(c, 0, 3000)
        c.join_all(2)
        everywhere = ",".join(f"127.0.0.1:{port}" for port in c.clients)
        equal(c.quoit(0, "-e", everywhere, "put", "r0", records[b"r0"].decode()).returncode, 0,
              "exit code of a put through all three, of which two hold nothing yet")
        c.wait_job(0, c.commit(0, ("add", "n1"), ("add", "n2")))
        ring = agree(c)
        equal(members(ring), ["n0", "n1", "n2"])
        equal(voters(ring), ["n0", "n1", "n2"])
        equal([j.text for j in ring.jobs], [b"add n1 n2"])
        equal(set(ring.slot_state), {1}, "all slots are READY")
        equal(len(ring.slot_state), 3 * ring.n_partitions)
        works(c)
        for i in c.nodes(None):
            holds(c, i, records)
        replicas_agree(c)
        c.stop()
        c.start()
        equal(agree(c), ring, "the ring after a restart")


def a_cluster_that_stopped_growing_half_way_says_how_it_goes_on():
    with Cluster(1, **LONG_JOBS) as c:
        c.join_all(2)
        has(c.quoit(0, "admin", "add", "n1", "n2", "--dry-run").stdout,
            "unpinned keys get 3 instead of 1; while one has 2, it needs both nodes")
        number = c.commit(0, ("add", "n1"), ("add", "n2"))
        c.ask(0, "job", "CANCEL")
        c.wait_job(0, number)
        agree(c)
        works(c)  # at `all`, which is all that there are
        told = c.status(0)
        equal(told["verdict"], "DEGRADED")
        equal([p["kind"] for p in told["problems"] if p["advice"] == "quoit admin balance"],
              ["unfinished"])
        check("`all` fails" not in c.quoit(0, "admin", "status").stdout, "it works")
        c.wait_job(0, c.commit(0))
        wait_until("all is well", lambda: c.status(0)["verdict"] == "HEALTHY")


def rings_are_told_as_what_has_changed():
    with Cluster(monitors=True, **LONG_JOBS) as c:
        new = c.add()
        c.join(new, 0)
        c.wait_candidates(["n3"])
        before = c.epoch(0)
        c.wait_job(0, c.commit(0, ("add", "n3")))
        agree(c)
        told = dict(line.split() for line in c.scrape(new).splitlines()
                    if line.startswith("quoit_gossip_ring"))
        n, n_patches = (float(told[f"quoit_gossip_{k}_total"]) for k in ("rings", "ring_patches"))
        check(n_patches > 10, f"{told} of {c.epoch(0) - before}")
        check(n_patches >= 0.8 * n, f"{told}: whole when it joins, or has fallen far behind")


def a_voter_is_killed_and_others_decide():
    with Cluster(**LONG_JOBS) as c:
        new, = c.join_all(1)
        c.stop([1], signal.SIGKILL)
        c.wait_down(0, "n1")
        plan = c.ask(0, "plan", ("add", "n3"))
        check(len(plan.refusals) > 0, "nothing is moved without a replica to spare")
        has(plan.refusals[0], "n1 is down")
        c.start([1])
        wait_until("it is back", lambda: "HEALTHY" == c.status(0).get("verdict"))
        job = c.commit(2, ("add", f"n{new}"))
        c.stop([0], signal.SIGKILL)
        c.start([0])
        c.wait_job(1, job)
        equal(members(agree(c)), ["n0", "n1", "n2", "n3"])
        works(c)


def a_node_leaves_and_is_not_started_again():
    with Cluster() as c:
        new, = c.join_all(1)
        records = fill(c, 1, 1000)
        c.wait_job(1, c.commit(0, ("add", "n3"), ("drain", "n0")))
        equal(c.processes[0].wait(), 0, "it stops by itself")
        has(c.log(0), "removed from the cluster; this node can be switched off")
        left = [1, 2, new]
        ring = agree(c, left)
        equal((members(ring), voters(ring)), (["n1", "n2", "n3"],) * 2)
        works(c, left)
        for i in left:
            holds(c, i, records)
        c.start([0])
        equal(c.processes[0].wait(), 1)
        has(c.log(0), "its data is not needed any more: remove it to use this machine again")


def a_node_that_was_off_until_all_others_had_left_hears_of_it():
    """From whom its list names, or from whoever is now where it looks for a member."""
    with Cluster(2) as c:
        c.stop([0])
        shutil.copytree(c.data(0), c.root / "off")
        c.start([0])
        new, = c.join_all(1)
        c.wait_job(0, c.commit(0, ("add", "n2"), ("drain", "n1")))
        equal(c.processes[1].wait(), 0, "n1 has left")
        shutil.rmtree(c.data(1))
        c.join(1, new)
        c.wait_candidates(["n1"], [new])
        c.wait_job(new, c.commit(new, ("add", "n1"), ("drain", "n0")))
        equal(c.processes[0].wait(), 0, "n0 has left")
        c.stop([1])

        def ends(times, *how):
            shutil.rmtree(c.data(0))
            shutil.copytree(c.root / "off", c.data(0))
            c.start([0], how)
            equal(c.processes[0].wait(), 0, f"with {how}")
            equal(c.log(0).count("removed from the cluster"), times, f"times it was told: {how}")
        ends(2, "--join", f"127.0.0.1:{c.peers[new]}")
        c.start([1], ["--workers", "1"])
        ends(3, "--workers", "1")


def whoever_leaves_ends_what_it_was_asked_for():
    """By the ring without it: what waited for a slot on its way would wait until its deadline."""
    with Cluster(**LONG_JOBS) as c:
        c.join_all(1)
        bench = subprocess.Popen(
            [c.command, "-q", "-o", "json", "bench", "--direct", "-e", f"127.0.0.1:{c.clients[0]}",
             "-c", "all", "--reads", "0", "--clients", "64", "--depth", "8", "--keys", "20000",
             "--warmup", "0s", "--duration", "600s", "--timeout", "30s"],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        try:
            wait_until("the last key is there and others are written",
                       lambda: c.ask(1, "get", b"bench:%012d" % 19999).found, START_S)
            c.commit(1, ("add", "n3"), ("drain", "n0"))
            # Under TSan, a tenth of a saturated worker's time needs two minutes for this job.
            equal(c.quoit(1, "admin", "job", "least", "100").returncode, 0)
            left = c.ask(1, "job").n_left
            while left > 0:  # how long the whole job takes depends on the machine
                wait_until("the job moves a slot", lambda: c.ask(1, "job").n_left < left)
                left = c.ask(1, "job").n_left
            equal(c.processes[0].wait(START_S), 0, "it stops by itself")
        finally:
            bench.send_signal(signal.SIGINT)
            told = json.loads(bench.communicate()[0])
        check(told["ops"] > 0, "it wrote")
        equal(sorted(told["error_codes"].keys() - {"SHUTTING_DOWN", "UNREACHABLE"}), [],
              f"of {told['error_codes']}")


def a_damaged_record_that_nobody_else_has_is_in_the_way_and_named():
    """The slot may not lose it without a word; who writes the key anew clears the way."""
    value = b"the value that the disk will spoil"
    with Cluster(1) as c:
        records = fill(c, 0, 300)
        with c.client(0) as client:
            client.put(b"spoilt", value)
        c.stop([0])
        check(flip_where(c.data(0) / "store" / "data.mdb", value) > 0, "it is in the data file")
        c.start([0])
        c.all_have(1)
        c.join_all(1)
        job = c.commit(0, ("add", "n1"))

        def told(i):
            return [s["why"] for s in json.loads(c.quoit(i, "admin", "job", "-o", "json").stdout)
                    ["steps"]]
        for i in (0, 1):
            wait_until(f"n{i} says what is left, and why", lambda: told(i) == [
                "a record is damaged on n0, and no other replica can repair it: put or delete the "
                "key that the log of that node names"])
        has(c.log(0), "a stored record fails its checksum")
        has(c.log(0), "key=spoilt ")
        has(c.quoit(0, "admin", "status").stdout, "waits: a record is damaged on n0")
        equal(c.quoit(1, "del", "spoilt").returncode, 0)
        c.wait_job(1, job)
        holds(c, 1, records)
        replicas_agree(c)


def a_lost_node_is_replaced():
    with Cluster() as c:
        records = fill(c, 0, 1000)
        c.wait_job(0, c.commit(0, {"kind": WEIGHT, "node": b"n2", "weight": 2}))
        c.stop([2], signal.SIGKILL)
        new, = c.join_all(1)
        c.wait_down(0, "n2")
        c.wait_job(0, c.commit(0, {"kind": 5, "node": b"n2", "by": b"n3"}))
        left = [0, 1, new]
        ring = agree(c, left)
        equal({m.name: m.weight for m in ring.members}, {b"n0": 1, b"n1": 1, b"n3": 2})
        works(c, left)
        for i in left:
            holds(c, i, records)
        c.start([2])  # it comes back, and learns that it is needed no more
        equal(c.processes[2].wait(), 0)
        has(c.log(2), "removed from the cluster")


def a_node_that_dies_during_a_drain_is_replaced_at_once():
    with Cluster(4, **LONG_JOBS) as c:
        records = fill(c, 1, 1000)
        new, = c.join_all(1, by=1)
        drain = c.commit_paused(("drain", "n0"))
        c.stop([2], signal.SIGKILL)
        c.wait_down(1, "n2")
        replace = {"kind": REPLACE, "node": b"n2", "by": b"n4"}
        plan = c.ask(3, "plan", replace)
        equal([(j.number, j.text) for j in plan.replaces], [(drain, b"drain n0")])
        equal([s.member.name for s in plan.shares if s.leaving], [b"n0"])
        refused = c.ask(3, "plan", ("remove", "n2")).refusals
        has(refused[0], "or keep a node that is leaving: `weight n0 1`")
        equal(list(c.ask(3, "plan", ("remove", "n2"), {"kind": WEIGHT, "node": b"n0",
                                                       "weight": 1}).refusals), [])
        job = c.commit(3, replace)
        c.wait_job(1, job)
        left = [0, 1, 3, new]
        ring = agree(c, left)
        equal([(j.number, j.state, j.replaced_by) for j in ring.jobs],
              [(drain, JOB_CANCELLED, job), (job, JOB_DONE, 0)])
        equal(members(ring), ["n0", "n1", "n3", "n4"])
        wait_until("only what is left of the drain is wrong", lambda: [
            p["kind"] for p in c.status(1)["problems"]] == ["leaving"])
        equal(c.status(1)["verdict"], "DEGRADED")
        equal(c.quoit(1, "admin", "status", "--check", "-q").returncode, 11, "--check")
        c.wait_job(1, c.commit(1))  # balance: the drain goes on
        equal(c.processes[0].wait(), 0, "it stops by itself")
        left = [1, 3, new]
        equal(members(agree(c, left)), ["n1", "n3", "n4"])
        works(c, left)
        for i in left:
            holds(c, i, records)


def a_plan_is_good_while_the_job_goes_on_and_until_another_is_committed():
    with Cluster(**LONG_JOBS) as c:
        fill(c, 0, 3000)
        c.join_all(2)
        c.wait_candidates(["n3", "n4"], [0, 1, 2])
        first = c.commit_paused(("add", "n3"))
        c.ask(0, "job", "SLOTS", value=1)
        for i in (1, 2):
            wait_until(f"n{i} knows of it", lambda i=i: c.ask(i, "job").jobs)
        mine, theirs = (("add", "n4"),), ({"kind": WEIGHT, "node": b"n1", "weight": 2},)
        plan = c.ask(1, "plan", *mine)
        other = c.ask(2, "plan", *theirs)
        n_left = c.ask(1, "job", "RESUME").n_left
        wait_until("the ring changes by steps", lambda: c.ask(1, "job").n_left < n_left)
        done = c.ask(1, "plan", *mine, commit_epoch=plan.epoch, deadline_ms=60000)
        equal(done.job, first + 1)
        try:
            c.ask(1, "plan", *theirs, commit_epoch=other.epoch, deadline_ms=30000)
            check(False, "it is refused")
        except QuoitError as e:
            equal(e.code, STALE_PLAN)
            has(e.text, f"job {done.job} (add n4) was committed at")
        c.ask(1, "job", "SLOTS", value=0)
        c.wait_job(2, done.job)
        ring = agree(c)
        equal(members(ring), ["n0", "n1", "n2", "n3", "n4"])
        held = [list(ring.slot_member).count(m) for m in range(5)]
        check(max(held) - min(held) <= 1, f"all have the same: {held}")
        replicas_agree(c)


TESTS = [a_plan_changes_nothing, what_makes_no_sense_is_refused,
         a_node_without_room_is_not_filled, a_plan_knows_what_was_stored_a_moment_ago,
         what_a_lost_node_had_is_known_after_a_power_cut,
         a_job_survives_everybody, how_hard_a_job_works_is_in_the_ring,
         a_node_alone_gets_two_more,
         a_cluster_that_stopped_growing_half_way_says_how_it_goes_on,
         rings_are_told_as_what_has_changed,
         a_voter_is_killed_and_others_decide,
         a_node_leaves_and_is_not_started_again,
         a_node_that_was_off_until_all_others_had_left_hears_of_it,
         a_damaged_record_that_nobody_else_has_is_in_the_way_and_named, a_lost_node_is_replaced,
         a_node_that_dies_during_a_drain_is_replaced_at_once,
         whoever_leaves_ends_what_it_was_asked_for,
         a_plan_is_good_while_the_job_goes_on_and_until_another_is_committed]


if __name__ == "__main__":
    main(TESTS, sys.argv[4:])
