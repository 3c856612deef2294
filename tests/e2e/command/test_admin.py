#!/usr/bin/python3
"""What operators see and do when they change a cluster: plans, questions, jobs, and every way out.

A node that is played by the test (fake_node.py) answers, so that each refusal, loss and delay can
be had at will; real nodes that change hands are tried by others.

    test_admin.py QUOIT ROOT        prints TAP
"""

import json
import os
import pty
import re
import select
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import rig  # noqa: F401
from client import load_schemas
from fake_node import CUT, NODE_ID, FakeNode
from harness import START_S, check, equal, has, main
from json_reference import documented

QUOIT, ROOT = (Path(a).resolve() for a in sys.argv[1:3])
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-admin-")
PB = load_schemas(ROOT / "proto", SCRATCH.name)
OK, ERROR, USAGE, NOT_FOUND, UNKNOWN, NO_QUORUM, SAFETY = 0, 1, 2, 3, 6, 8, 9
PARTIAL, INTERRUPTED = 10, 130
GIB = 1 << 30
STALE_PLAN, REFUSED, NO_JOB, LEVEL, UNSUPPORTED = 33, 34, 35, 36, 3
DEADLINE, UNKNOWN_OUTCOME, NO_SUCH_QUORUM = 11, 12, 13


def error(code, text):
    return PB.Error(code=code, text=text)


class Cluster:
    """Three members and a candidate n4. A job that is committed moves a slot at each look, if it is
    not held."""

    def __init__(self, n_steps=12, epoch=41):
        self.epoch, self.n_steps, self.left = epoch, n_steps, 0
        self.jobs, self.held, self.refusals, self.why = [], False, [], b""
        self.replaces, self.pace = [], 1
        self.commits, self.more = [], {}

    def share(self, i, n_in):
        new = i == 4
        member = PB.PlanShare().member.__class__(
            id=bytes([i] * 16), name=f"n{i}".encode(), client_address=f"c{i}:7400".encode(),
            peer_address=f"c{i}:7401".encode(), zone=b"abc"[(i - 1) % 3:][:1], weight=1)
        return PB.PlanShare(
            member=member, joins=new, up=True, slots_before=0 if new else 1024,
            slots_after=768, n_in=n_in if new else 0, n_out=0 if new else n_in // 3,
            bytes_before=0 if new else 48 * GIB, bytes_after=36 * GIB, disk_bytes=200 * GIB,
            disk_used_bytes=0 if new else 50 * GIB, disk_peak_bytes=(38 if new else 50) * GIB)

    def plan(self, request):
        n = self.n_steps
        result = PB.PlanResult(
            epoch=self.epoch, shares=[self.share(i, n) for i in (1, 2, 3, 4)],
            refusals=self.refusals, n_bytes=36 * GIB, lower_bound=n, n_replicas_before=3,
            n_replicas_after=3, rate=100 << 20, step_kind=[1] * n, step_partition=range(n),
            step_slot=[0] * n, step_from=[i % 3 for i in range(n)], step_to=[3] * n,
            replaces=self.replaces, replaces_moved=212 if self.replaces else 0, **self.more)
        if request.commit_epoch:
            self.commits.append(request.commit_epoch)
            if request.commit_epoch != self.epoch:
                return error(STALE_PLAN, b"the cluster has changed since this plan was made")
            self.begin(b"add n4")
            result.job = self.jobs[-1].number
        return result

    def begin(self, text):
        self.epoch += 1
        self.left = self.n_steps
        kind = PB.JobResult().jobs.add().__class__
        self.jobs.append(kind(number=12 + len(self.jobs), state=1, text=text,
                              begun_ms=1_700_000_000_000, n_steps=self.n_steps, n_bytes=36 * GIB))

    def job(self, request):
        job = self.jobs[-1] if self.jobs else None
        if request.order:
            if not job or job.state > 2 or request.number not in (0, job.number):
                return error(NO_JOB, b"there is no such job under way")
            if request.order == 6 and request.value > 32:
                return error(REFUSED, b"the limit can be at most 32 slots at a time")
            if request.order >= 4:
                setattr(job, {4: "limit", 5: "least", 6: "slots"}[request.order], request.value)
            else:
                job.state = {1: 2, 2: 1, 3: 5}[request.order]
            self.left = min(self.left, 2) if job.state == 5 else self.left
        elif job and job.state in (1, 5) and not self.held:
            self.left -= min(self.left, self.pace)
            job.state = job.state if self.left else {1: 3, 5: 4}[job.state]
        if job and job.state in (3, 4):
            job.ended_ms = job.begun_ms + 200_000
            self.left = 0
        result = PB.JobResult(epoch=self.epoch, jobs=self.jobs, n_left=self.left,
                              n_begun=0 if self.held else min(2, self.left), pause_us=3100)
        result.steward.add(number=1, at_ms=1_700_000_000_000, verb=b"split", bucket=b"orders",
                           what=b"all keys at k", why=b"it has 530 MiB")
        result.changes.add(at_ms=1_700_000_000_000, what=b"bucket drop ledger", why=b"ann@desk")
        for i in range(min(2, self.left)):
            result.steps.add(kind=1, partition=i, slot=0, to=b"n4", begun=i == 0 and not self.held,
                             why=self.why if i else b"", **{"from": b"n1"})
        return result

    def node(self):
        return FakeNode(PB, {"plan": self.plan, "job": self.job})


ENVIRONMENT = {k: v for k, v in os.environ.items() if not k.startswith("QUOIT_")}


def quoit(node, *args, ok=OK):
    """Without a terminal."""
    p = subprocess.run([str(QUOIT), "-e", node.address, "admin", *map(str, args)], text=True,
                       capture_output=True, timeout=START_S, env=ENVIRONMENT,
                       stdin=subprocess.DEVNULL)
    equal(p.returncode, ok, f"exit of {args}:\n{p.stdout}\n{p.stderr}\n")
    return p


class Terminal:
    """The command on a terminal."""

    def __init__(self, node, *args):
        self.seen = ""
        self.master, slave = pty.openpty()
        self.process = subprocess.Popen([str(QUOIT), "-e", node.address, "admin", *args],
                                        stdin=slave, stdout=slave, stderr=slave, env=ENVIRONMENT,
                                        start_new_session=True)
        os.close(slave)

    def read(self):
        check(select.select([self.master], [], [], START_S)[0], f"says no more:\n{self.seen}")
        try:
            part = os.read(self.master, 65536).decode()
        except OSError:  # the other end is closed
            part = ""
        self.seen += part
        return part

    def until(self, text):
        while text not in self.seen:
            check(self.read(), f"ended without {text!r}:\n{self.seen}")

    def type(self, text):
        os.write(self.master, text.encode())

    def end(self, code):
        while self.read():
            pass
        equal(self.process.wait(START_S), code, f"exit:\n{self.seen}\n")
        os.close(self.master)
        return self.seen.replace("\r\n", "\n")


# ---- plans -----------------------------------------------------------------------------------


def a_plan_is_shown_and_changes_nothing():
    cluster = Cluster()
    with cluster.node() as node:
        screen = quoit(node, "add", "n4", "--dry-run").stdout
    equal(cluster.commits, [])
    check(all(len(line) <= 80 for line in screen.splitlines()), screen)
    has(screen, "Plan: add n4")
    has(screen, "made at epoch 41")
    check(re.search(r"^n1 +a +1024 -> 768 +48.0 -> 36.0 GiB +0 +4 +25 % > 25 %$", screen, re.M),
          screen)
    check(re.search(r"^n4 +a +0 -> 768 +0 -> 36.0 GiB +12 +0 +0 % > 19 %$", screen, re.M), screen)
    has(screen, "12 slots, 36 GiB: the fewest that balance the ring")
    has(screen, "about 7 min at 100 MiB/s per node")
    has(screen, "one replica in each of a, b, c; costs nothing extra")


def a_plan_says_which_job_it_replaces():
    cluster = Cluster()
    cluster.begin(b"drain n1")
    cluster.replaces = cluster.jobs[-1:]
    cluster.replaces[0].n_steps = 500
    with cluster.node() as node:
        screen = " ".join(quoit(node, "replace", "n3", "n4", "--dry-run").stdout.split())
        told = json.loads(quoit(node, "replace", "n3", "n4", "--dry-run", "-o", "json").stdout)
        has(screen, "Replaces job 12 (drain n1), which continues until you confirm: 212 of its 500 "
                    "slots have moved or are moving; the other 288 stay where they are unless this "
                    "plan moves them")
        equal(told["replaces"], {"job": 12, "asked": "drain n1", "slots": 500, "slots_moved": 212})
        cluster.jobs[-1].state, cluster.jobs[-1].replaced_by = 4, 13
        cluster.jobs[-1].by = b"ann@desk"
        cluster.begin(b"replace n3 by n4")
        has(quoit(node, "history").stdout, "drain n1 (ann@desk), replaced by job 13")
        has(quoit(node, "job", "12", "watch", ok=PARTIAL).stdout, "replaced after 0 s by job 13")


def what_is_asked_for_is_a_sentence():
    kinds = {1: "add", 2: "drain", 3: "remove", 4: "weight", 5: "replace"}
    cases = [
        (["add", "n4", "n5"], ["add n4", "add n5"]),
        (["add", "n4", "drain", "n1", "n2"], ["add n4", "drain n1", "drain n2"]),
        (["remove", "n3"], ["remove n3"]),
        (["replace", "n3", "n4", "add", "n5"], ["replace n3 n4", "add n5"]),
        (["weight", "n1", "2", "n2", "3"], ["weight n1 2", "weight n2 3"]),
        (["add", "add", "n4"], ["add add", "add n4"]),
        (["balance"], []),
    ]
    with Cluster().node() as node:
        for args, expected in cases:
            quoit(node, *args, "--dry-run")
            name, request = node.asked[-1]
            equal((name, request.commit_epoch), ("plan", 0))
            told = [" ".join([kinds[c.kind], c.node.decode()] + ([c.by.decode()] if c.by else [])
                             + ([str(c.weight)] if c.weight else [])) for c in request.changes]
            equal(told, expected, args)


def a_plan_has_the_words_of_its_job():
    with Cluster().node() as node:
        run = quoit(node, "add", "n4", "n5", "drain", "n1", "replace", "n2", "n6", "weight", "n3",
                    "2", "--dry-run")
        has(run.stdout, "Plan: add n4 n5, drain n1, replace n2 by n6, weight n3 to 2")


def wrong_lines_change_nothing():
    cases = [
        (["add"], "needs NODE..."),
        (["replace", "n3"], "needs DEAD NEW"),
        (["add", "n4", "drain", "--yes"], "drain needs NODE..."),
        (["weight", "n4", "0", "--yes"], "a number from 1 to 65535"),
        (["weight", "n4", "much", "--yes"], "a number from 1 to 65535"),
        (["balance", "n4"], "too many arguments"),
        (["add", "n4"], "there is no terminal to ask for confirmation: --yes"),
        (["add", "n4", "-o", "json"], "there is no terminal to ask for confirmation: --yes"),
        (["add", "n4", "-o", "raw"], "no format raw"),
        (["job", "stop"], "it is watch, pause, resume, cancel, limit, least or slots"),
        (["job", "12", "limit"], "limit needs MB/s"),
        (["job", "limit", "fast"], "MB/s into each node"),
        (["job", "least"], "least needs MB/s"),
        (["job", "slots"], "slots needs how many"),
        (["job", "slots", "few"], "how many slots each node receives at a time"),
        (["job", "slots", "4", "5"], "too many arguments"),
        (["job", "12", "pause", "now"], "too many arguments"),
        (["jobs", "12"], "too many arguments"),
        (["status", "--yes"], "does not take --yes"),
        (["upgrade", "2"], "there is no terminal to ask for confirmation: --yes raises the level"),
        (["upgrade", "--yes"], "--yes needs the LEVEL"),
        (["upgrade", "0", "--yes"], "a level is a number, from 1"),
        (["upgrade", "all", "--yes"], "a level is a number, from 1"),
        (["upgrade", "2", "3"], "too many arguments"),
    ]
    with Cluster().node() as node:
        for args, text in cases:
            run = quoit(node, *args, ok=USAGE)
            equal(run.stdout, "", f"{args} on stdout")
            has(run.stderr, text)
        equal(node.asked, [])


def a_refusal_tells_all_reasons():
    cluster = Cluster()
    cluster.refusals = [b"zone b would have only n5", b"n4 is down: 512 partitions need it"]
    with cluster.node() as node:
        run = quoit(node, "drain", "n2", "--yes", ok=SAFETY)
        equal(run.stdout, "")
        has(run.stderr, "Refused: drain n2. Nothing was changed.")
        for reason in cluster.refusals:
            has(run.stderr, reason.decode())
        told = json.loads(quoit(node, "drain", "n2", "--dry-run", "-o", "json", ok=SAFETY).stdout)
        equal(told["refusals"], [r.decode() for r in cluster.refusals])
    equal(cluster.commits, [])


def yes_agrees_to_the_nodes_that_are_named_and_to_no_others():
    cluster = Cluster()

    def plan(request):
        result = cluster.plan(request)
        if not request.commit_epoch:
            share = result.shares[1]
            share.leaving, share.slots_after, share.member.weight = True, 0, 0
        return result
    with FakeNode(PB, {"plan": plan, "job": cluster.job}) as node:
        run = quoit(node, "add", "n4", "--yes", ok=SAFETY)
        has(run.stderr, "this plan would also remove n2")
        has(run.stderr, "add `drain n2` to the command, or keep the node with `weight n2 1`")
        equal(cluster.commits, [])
        terminal = Terminal(node, "add", "n4", "--detach")  # who reads it may agree
        terminal.until("n2 was to leave, and still does")
        terminal.until("[y/N]")
        terminal.type("y\n")
        terminal.end(OK)
    equal(cluster.commits, [41])


def a_plan_that_is_out_of_date_is_refused():
    cluster = Cluster()

    def plan(request):
        if request.commit_epoch:
            cluster.begin(b"add n9")  # somebody else was faster
        return cluster.plan(request)
    with FakeNode(PB, {"plan": plan, "job": cluster.job}) as node:
        run = quoit(node, "add", "n4", "--yes", ok=SAFETY)
    equal(cluster.commits, [41])
    has(run.stderr, "this plan was created at epoch 41; job 12 (add n9) was committed")
    has(run.stderr, "Nothing was changed. Run the command again for a new plan.")


def a_commitment_is_never_sent_twice():
    cluster, commits = Cluster(), []

    def plan(request):
        if not request.commit_epoch:
            return cluster.plan(request) if len(node.asked) > 1 else CUT
        commits.append(request)
        return CUT
    with FakeNode(PB, {"plan": plan, "job": cluster.job}) as node:
        run = quoit(node, "add", "n4", "--yes", ok=UNKNOWN)
        equal(len(commits), 1, "commitments")
        equal(len(node.asked), 3, "the plan is asked for again, the commitment is not")
    has(run.stderr, "OUTCOME UNKNOWN")
    has(run.stderr, "quoit admin jobs")


def an_order_is_never_sent_twice():
    orders = []
    with FakeNode(PB, {"job": lambda request: orders.append(request) or CUT}) as node:
        has(quoit(node, "job", "12", "pause", ok=UNKNOWN).stderr, "OUTCOME UNKNOWN")
    equal([(o.order, o.number) for o in orders], [(1, 12)])


def other_refusals_are_told():
    cases = [(13, b"n1 and n2 do not answer", NO_QUORUM, "refused, nothing was changed"),
             (REFUSED, b"a job is under way", SAFETY, "refused, nothing was changed: a job is"),
             (UNSUPPORTED, b"what?", ERROR, "runs an older quoitd")]
    for code, text, exit_code, said in cases:
        def plan(request, code=code, text=text):
            return error(code, text) if request.commit_epoch else Cluster().plan(request)
        with FakeNode(PB, {"plan": plan}) as node:
            has(quoit(node, "add", "n4", "--yes", ok=exit_code).stderr, said)


# ---- jobs ------------------------------------------------------------------------------------


def a_script_commits_and_waits_for_the_end():
    cluster = Cluster(n_steps=3)
    with cluster.node() as node:
        run = quoit(node, "add", "n4", "--yes")
    equal((cluster.commits, cluster.jobs[-1].state), ([41], 3))
    has(run.stdout, "Job 12 is committed.")
    has(run.stdout, "Job 12 is done: 3 slots, 36 GiB, in 3 min 20 s.")
    equal(run.stderr, "", "stderr: it took no ten seconds")


def a_script_may_leave_at_once():
    cluster = Cluster()
    with cluster.node() as node:
        told = json.loads(quoit(node, "add", "n4", "--yes", "--detach", "-o", "json").stdout)
        equal([name for name, _ in node.asked], ["plan", "plan"])
    equal((told["job"], told["asked"], told["lower_bound"]), (12, "add n4", 12))
    equal(told["steps"][1], {"kind": "move", "partition": 1, "slot": 0, "from": "n2", "to": "n4"})


def an_operator_is_asked_and_follows():
    cluster = Cluster(n_steps=4)
    with cluster.node() as node:
        terminal = Terminal(node, "add", "n4")
        terminal.until("Commit this plan? [y/N] ")
        equal(cluster.commits, [])
        terminal.type("y\n")
        terminal.until("] ")
        screen = terminal.end(OK)
    has(screen, "Job 12 is committed. Ctrl-C leaves it running.")
    has(screen, "[#####---------------]  25 %  9.0/36.0 GiB")
    has(screen, "Job 12 is done")


def anything_but_yes_is_no():
    cluster = Cluster()
    with cluster.node() as node:
        for answer in ("\n", "n\n", "yesterday\n", "\x04"):
            terminal = Terminal(node, "add", "n4")
            terminal.until("[y/N] ")
            terminal.type(answer)
            has(terminal.end(ERROR), "nothing was changed")
        terminal = Terminal(node, "add", "n4")
        terminal.until("[y/N] ")
        terminal.process.send_signal(signal.SIGINT)
        has(terminal.end(INTERRUPTED), "nothing was changed")
    equal(cluster.commits, [])


def ctrl_c_leaves_the_job_running():
    cluster = Cluster()
    cluster.held = True
    cluster.why = b"n4 is down"
    with cluster.node() as node:
        terminal = Terminal(node, "add", "n4", "--yes")
        terminal.until("waits: n4 is down")
        terminal.process.send_signal(signal.SIGINT)
        has(terminal.end(INTERRUPTED), "job 12 continues. To follow it: quoit admin job 12 watch")
        equal(cluster.jobs[-1].state, 1)
        cluster.held = False
        has(quoit(node, "job", "12", "watch").stdout, "Job 12 is done")


def a_job_is_shown_and_ordered():
    cluster = Cluster(n_steps=48)
    cluster.pace = 4
    with cluster.node() as node:
        has(quoit(node, "jobs").stderr, "no job yet")
        has(quoit(node, "job", ok=NOT_FOUND).stderr, "no job yet")
        cluster.begin(b"add n4")
        cluster.why = b"n9 is down"
        screen = quoit(node, "job").stdout
        has(screen, "Job 12 add n4 running, 17 %")
        has(screen, "6.0/36.0 GiB")
        check(re.search(r"[0-9.]+ GiB/s  \d+ s left", screen), f"a rate from two looks:\n{screen}")
        has(screen, "8 of 48 have moved, 2 are under way")
        has(screen, "3.1 ms (p99)")
        has(screen, "Waiting 1 n9 is down Under way 1 move n1 -> n4")
        cluster.pace = 1
        has(quoit(node, "job", "limit", "50").stdout, "Job 12 has its new limit")
        screen = quoit(node, "job").stdout
        check("Least" not in screen and "At once" not in screen, f"only what is set:\n{screen}")
        has(quoit(node, "job", "least", "5").stdout, "Job 12 has its new minimum rate")
        has(quoit(node, "job", "slots", "4").stdout,
            "Job 12 has its new number of concurrent slots")
        has(quoit(node, "job", "slots", "33", ok=SAFETY).stderr, "at most 32 slots at a time")
        has(quoit(node, "job", "12", "pause").stdout, "Job 12 pauses")
        screen = quoit(node, "job", "12").stdout
        has(screen, "paused")
        has(screen, "50 MB/s into each node")
        has(screen, "5 MB/s into each node, however long requests wait")
        has(screen, "4 slots into each node")
        quoit(node, "job", "13", "resume", ok=NOT_FOUND)
        has(quoit(node, "job", "resume").stdout, "Job 12 continues")
        has(quoit(node, "job", "cancel").stdout, "Job 12 ends early")
        has(quoit(node, "job").stdout, "cancelled: 1 slot is finished first")
        has(quoit(node, "job", "watch", ok=PARTIAL).stdout, "was cancelled after 3 min 20 s")
        has(quoit(node, "job", "pause", ok=NOT_FOUND).stderr, "no such job under way")
        quoit(node, "job", "99", ok=NOT_FOUND)
        check(re.search(r"^ +12 +cancelled +2023-11-1\d \d\d:\d\d +3 min 20 s +48 +36 GiB +add n4$",
                        quoit(node, "jobs").stdout, re.M), "a line")


def the_status_tells_of_the_job_and_of_new_nodes():
    cluster = Cluster(n_steps=48)
    cluster.pace = 4

    def member(i, weight=1, **fields):
        share = cluster.share(i, 0).member
        share.weight = weight
        return PB.MemberStatus(member=share, state=1, state_ms=5000, heard_ms=1, **fields)

    def status(_):
        return PB.StatusResult(
            verdict=1, text=b"4 of 4 nodes up", node_id=bytes([1] * 16), cluster_id=NODE_ID,
            epoch=42, n_partitions=1024, n_replicas=3, n_up=4, n_by_live=[0, 0, 0, 1024],
            members=[member(1, voter=True), member(2, weight=0), member(3, n_joining=1), member(4)],
            candidates=[member(5), member(6)])
    with FakeNode(PB, {"status": status, "job": cluster.job}) as node:
        screen = quoit(node, "status").stdout
        check("JOB" not in screen, screen)
        has(screen, "NEW in no ring yet, so without data: n5 n6. To use: quoit admin add n5 n6")
        cluster.begin(b"add n4")
        screen = quoit(node, "status").stdout
    has(screen, "HEALTHY 4 of 4 nodes up; 1 job running")
    check(re.search(r"^JOB 12  add n4 +17 % +6.0/36.0 GiB .* left$", screen, re.M), screen)
    has(screen, "2 slots under way, 40 to go; slot pause p99 3.1 ms")
    states = dict(re.findall(r"^(n\d) +(?:v +)?(\w+) ", screen, re.M))
    equal(states, {"n1": "up", "n2": "leaving", "n3": "filling", "n4": "filling",
                   "n5": "candidate", "n6": "candidate"})


def the_status_says_when_requests_at_all_fail():
    def screen(n_live, *slots, **fields):
        """Of 64 partitions that could have two replicas, on a node with 64 and another."""
        members = [PB.MemberStatus(member=Cluster().share(i, 0).member, state=1, n_slots=n,
                                   n_joining=n_joining)
                   for i, (n, n_joining) in enumerate([(64, 0), slots], 1)]
        status = PB.StatusResult(verdict=2, text=b"so it is", node_id=bytes([1] * 16), epoch=1,
                                 cluster_id=NODE_ID, n_partitions=64, n_replicas=2,
                                 n_by_live=[0, 128 - n_live, n_live - 64], members=members,
                                 **fields)
        with FakeNode(PB, {"status": lambda _: status}) as node:
            return quoit(node, "status").stdout
    fails = "`all` fails there"
    has(screen(74, 11, 1, n_up=2), fails)  # a replica is being filled
    has(screen(64, 10, 0, n_up=1), fails)
    check(fails not in screen(74, 10, 0, n_up=2), "it needs only the replicas that there are")
    check(fails not in screen(64, 0, 0, n_up=1), "who is away has none")


def the_status_tells_who_leads_and_what_waits():
    def member(i, state=1, **strong):
        return PB.MemberStatus(member=Cluster().share(i, 0).member, state=state,
                               load={"number": 1, "strong": strong})
    n2 = int.from_bytes(member(2).member.id[:8], "big")
    status = PB.StatusResult(
        verdict=2, text=b"so it is", node_id=bytes([1] * 16), cluster_id=NODE_ID, epoch=1,
        n_partitions=64, n_replicas=3, n_up=3, n_by_live=[0, 0, 0, 64], candidates=[member(5)],
        buckets=[{"bucket": {"id": 1, "name": b"default"}}],
        members=[member(1, n_led=21, n_terms=22, n_settled=23, n_conflicts=2400, n_waiting=4,
                        longest_ms=2500, longest_for=PB.WAIT_LEADER, longest_node=n2),
                 member(2, state=3, n_led=9, longest_ms=9000, longest_for=PB.WAIT_TERM),
                 member(3, n_waiting=1, longest_ms=999, longest_for=PB.WAIT_REPLICAS),
                 member(4, n_waiting=2, longest_ms=1000, longest_for=PB.WAIT_KEY)])
    with FakeNode(PB, {"status": lambda _: status}) as node:
        before = quoit(node, "status").stdout + quoit(node, "status", "n1").stdout
        status.buckets.add(bucket={"id": 2, "name": b"locks", "kind": 1})
        screen, alone = quoit(node, "status").stdout, quoit(node, "status", "n1").stdout
        check("strong" not in quoit(node, "status", "n5").stdout, "a candidate leads nothing")
        told = json.loads(quoit(node, "status", "-o", "json").stdout)
        status.members[0].load.strong.longest_for = PB.WAIT_TRANSACTION
        has(quoit(node, "status").stdout, "a request at n1 has waited 2 s for a transaction that "
                                          "holds its key: n2 has not answered")
        has(quoit(node, "status", "-o", "json").stdout, '"transaction"')
    check(not re.search("strong|wait", before, re.I), before)
    has(screen, "STRONG LEADS TERMS SETTLED CONFLICTS WAITING n2 - - - - - n1 21 22 23 2.4k 4 "
                "n3 0 0 0 0 1 n4 0 0 0 0 2 "
                "WAITS a request at n1 has waited 2 s for the leader: n2 has not answered "
                "a request at n4 has waited 1 s for earlier requests for its key TO DO")
    check(max(map(len, (screen + alone).splitlines())) <= 80, screen + alone)
    has(alone, "strong partitions led 21, terms 22, settled reads 23, conflicts 2400, waiting 4 "
               "waits a request at n1 has waited 2 s")
    equal(told["nodes"][0]["load"]["strong"],
          {"leads": 21, "terms": 22, "settled_reads": 23, "conflicts": 2400, "waiting": 4,
           "longest_wait_ms": 2500, "longest_wait_for": "leader", "longest_wait_node": "n2"})
    equal(told["candidates"][0]["load"]["strong"]["longest_wait_for"], None)


def without_any_member_there_is_something_to_recover():
    """A node that waits to be added answers."""
    def member(i, state, **fields):
        return PB.MemberStatus(member=Cluster().share(i, 0).member, state=state, **fields)

    def status(_):
        return PB.StatusResult(
            verdict=3, text=b"0 of 3 nodes up", node_id=bytes([4] * 16), cluster_id=NODE_ID,
            epoch=1, n_partitions=1024, n_replicas=3, n_by_live=[1024, 0, 0, 0], n_no_quorum=1024,
            members=[member(i, 3, voter=True) for i in (1, 2, 3)], candidates=[member(4, 1)])
    with FakeNode(PB, {"status": status}) as node:
        told = quoit(node, "recover").stdout
    has(told, "No member of the cluster is up. The voters are n1 n2 n3;")
    check("nothing to recover" not in told, told)


def nobody_recovers_a_cluster_that_is_being_upgraded():
    """Nodes of 0.1.0 and later ones take each other for down."""
    members = [PB.MemberStatus(member=Cluster().share(i, 0).member, state=1 if i == 1 else 3,
                               voter=True) for i in (1, 2, 3)]
    status = PB.StatusResult(
        verdict=3, text=b"1 of 3 nodes up", node_id=bytes([1] * 16), cluster_id=NODE_ID, epoch=1,
        n_partitions=64, n_replicas=3, n_by_live=[0, 64, 0, 0], n_no_quorum=64, members=members)

    def told(answers, *older):
        nodes = [PB.NodeLevels(id=m.member.id, name=m.member.name, software=b"quoitd 0.1.0",
                               least=i not in older, most=i not in older)
                 for i, m in enumerate(members, 1)]
        upgrade = PB.UpgradeResult(level=1, possible=1, nodes=nodes)
        known = {"status": lambda _: status}
        if answers:
            known["upgrade"] = lambda _: upgrade
        with FakeNode(PB, known) as node:
            return quoit(node, "recover").stdout
    for older in (2, 3), (3,):
        screen = told(True, *older)
        has(screen, "There is nothing to recover: the cluster is being upgraded.")
        has(screen, f"does not talk to: {' '.join(f'n{i}' for i in older)}.")
        check("quoitd recover" not in screen, screen)
    has(told(True), "quoitd recover --data DIR")  # they are down
    has(told(False), "If the others run a newer version, this is an upgrade, and nothing is lost")


def the_cluster_may_be_away_while_a_job_is_watched():
    cluster, lost = Cluster(n_steps=3), []

    def job(request):
        if len(lost) < 3 and cluster.left == 2:
            lost.append(request)
            return CUT
        return cluster.job(request)
    with FakeNode(PB, {"plan": cluster.plan, "job": job}) as node:
        has(quoit(node, "add", "n4", "--yes").stdout, "Job 12 is done")
    equal(len(lost), 3)


# ---- levels ----------------------------------------------------------------------------------


class Levels:
    """A cluster at level 1. nodes: name -> (least, most, software); least 0: it has not told."""

    def __init__(self, level=1, **nodes):
        self.level, self.raises = level, []
        self.nodes = nodes or {"n1": (1, 2, "quoitd 0.3.0"), "n2": (1, 2, "quoitd 0.3.0"),
                               "n10": (1, 2, "quoitd 0.3.0")}

    def upgrade(self, request):
        if request.level:
            self.raises.append(request.level)
            self.level = request.level
        result = PB.UpgradeResult(
            level=self.level, possible=min(most for least, most, _ in self.nodes.values() if least))
        for i, (name, (least, most, software)) in enumerate(reversed(self.nodes.items())):
            result.nodes.add(id=bytes([i] * 16), name=name.encode(), least=least, most=most,
                             software=software.encode())
        return result

    def node(self):
        return FakeNode(PB, {"upgrade": self.upgrade})


def the_levels_are_told_with_what_to_do_next():
    new, old, silent = (1, 2, "quoitd 0.3.0"), (1, 1, "quoitd 0.2.0"), (0, 0, "")
    first = (0, 0, "quoitd 0.1.0")
    many = {f"m{i}": old for i in range(1, 13)}
    cases = [
        ({"n1": old, "n2": old}, "nothing"),
        ({"n1": old, "n2": silent}, "nothing"),
        ({"n1": old, "n2": first}, "upgrade quoitd on n2 first: level 1 is not known there"),
        ({"n1": new, "n2": old, "n3": old},
         "upgrade quoitd on n2 and n3 first: level 2 is not known there"),
        ({"n1": new, "n2": old, "n3": silent},
         "upgrade quoitd on n2 first: level 2 is not known there"),
        ({"n1": new, **many},
         "upgrade quoitd on m1, m2, m3, m4, m5, m6, m7, m8 and 4 others first: level 2 is not "
         "known there"),
        ({"n1": new, "n2": silent}, "find out why the levels of n2 are not known: `quoit admin "
                                    "status` shows which nodes are not up"),
        ({"n1": new, "n2": (1, 4, "")}, "every node knows level 2: `quoit admin upgrade 2` raises "
                                        "the cluster"),
    ]
    for nodes, advice in cases:
        levels = Levels(**nodes)
        with levels.node() as node:
            screen = quoit(node, "upgrade").stdout
            told = json.loads(quoit(node, "upgrade", "-o", "json").stdout)
        equal(" ".join(screen.split("TO DO")[1].split()), advice)
        equal(told["advice"], "" if advice == "nothing" else advice)
        check(all(len(line) <= 80 for line in screen.splitlines()), screen)
        equal(levels.raises, [])
    with Levels(n1=new, n10=old, n2=silent, n3=first).node() as node:
        equal(quoit(node, "upgrade").stdout.split("TO DO")[0],
              "The cluster is at level 1.\n\n"
              "NODE  SOFTWARE      LEVELS\n"
              "n1    quoitd 0.3.0  1 to 2\n"
              "n2    -             not known\n"
              "n3    quoitd 0.1.0  none\n"
              "n10   quoitd 0.2.0  1\n\n")


def a_level_is_raised_after_a_yes():
    levels = Levels()
    with levels.node() as node:
        terminal = Terminal(node, "upgrade", "2")
        terminal.until("Raise the level to 2? [y/N] ")
        has(terminal.seen, "from level 1 to level 2. Nothing has been changed yet.")
        has(terminal.seen,
            "Rollback only from a backup: once the level is raised, no older version of "
            "quoitd starts on the data directories of these nodes")
        equal(levels.raises, [])
        terminal.type("n\n")
        has(terminal.end(ERROR), "nothing was changed")
        equal(levels.raises, [])
        terminal = Terminal(node, "upgrade", "2")
        terminal.until("[y/N] ")
        terminal.type("y\n")
        has(terminal.end(OK), "The cluster is at level 2 now.")
        equal(levels.raises, [2])


def a_script_raises_a_level_once():
    levels = Levels()
    with levels.node() as node:
        has(quoit(node, "upgrade", "2", "--dry-run").stdout, "Rollback only from a backup")
        told = json.loads(quoit(node, "upgrade", "2", "--dry-run", "-o", "json").stdout)
        equal((told["level"], told["raised"], levels.raises), (1, False, []))
        told = json.loads(quoit(node, "upgrade", "2", "--yes", "-o", "json").stdout)
        equal((told["level"], told["raised"], told["advice"]), (2, True, ""))
        equal(quoit(node, "upgrade", "2", "--yes").stdout, "The cluster is at level 2 already.\n")
        told = json.loads(quoit(node, "upgrade", "2", "--yes", "-o", "json").stdout)
        equal((told["level"], told["raised"]), (2, False))
    equal(levels.raises, [2])


def a_level_that_cannot_be_had_is_refused_before_the_question():
    levels = Levels(level=2, n1=(1, 3, ""), n2=(1, 2, ""), n3=(1, 2, ""), n4=(0, 0, ""))
    with levels.node() as node:
        for more in ("--yes",), ("--dry-run",), ("--yes", "-o", "json"):
            has(quoit(node, "upgrade", "3", *more, ok=SAFETY).stderr,
                "refused, nothing was changed: level 3 is not known on n2 and n3. Upgrade quoitd "
                "there first.")
        has(quoit(node, "upgrade", "1", "--yes", ok=SAFETY).stderr,
            "the cluster is at level 2, and a level is never lowered.")
    equal(levels.raises, [])


def a_script_that_asks_for_level_5_works_on_a_newer_cluster():
    levels = Levels(level=6, n1=(1, 6, ""))
    with levels.node() as node:
        equal(quoit(node, "upgrade", "5", "--yes").stdout, "The cluster is at level 6 already.\n")
        has(quoit(node, "upgrade", "4", "--yes", ok=SAFETY).stderr, "never lowered")
    equal(levels.raises, [])


def a_raise_that_fails_says_how_things_are():
    cases = [
        (REFUSED, b"n3 has not answered: start it, or remove it first", SAFETY,
         "the level was not raised: n3 has not answered: start it, or remove it first. Other nodes "
         "may be prepared for level 2 already. These cannot go back to an older version."),
        (REFUSED, b"n" * 240, SAFETY, "n" * 240),
        (LEVEL, b"this node knows the levels up to 1", SAFETY,
         "refused, nothing was changed: this node knows"),
        (NO_SUCH_QUORUM, b"1 of 3 voters is up", NO_QUORUM, "not raised: 1 of 3 voters is up."),
        (DEADLINE, b"n3 has not answered", ERROR, "the level was not raised: n3 has not answered."),
        (UNKNOWN_OUTCOME, b"no majority has answered", UNKNOWN, "OUTCOME UNKNOWN"),
    ]
    for code, text, exit_code, said in cases:
        levels = Levels()

        def upgrade(request, levels=levels, code=code, text=text):
            return error(code, text) if request.level else levels.upgrade(request)
        with FakeNode(PB, {"upgrade": upgrade}) as node:
            run = quoit(node, "-t", "3s", "upgrade", "2", "--yes", ok=exit_code)
        has(run.stderr, said)
        check("level 2 now" not in run.stdout, run.stdout)


def a_raise_is_never_sent_twice():
    levels, raises = Levels(), []

    def upgrade(request):
        if not request.level:
            return levels.upgrade(request) if len(node.asked) > 1 else CUT
        raises.append(request.level)
        return CUT
    with FakeNode(PB, {"upgrade": upgrade}) as node:
        run = quoit(node, "upgrade", "2", "--yes", ok=UNKNOWN)
    equal(raises, [2])
    has(run.stderr, "OUTCOME UNKNOWN: the level may have been raised, or may still be. `quoit "
                    "admin upgrade` shows the current level")


def a_node_of_the_first_version_has_no_levels():
    with FakeNode(PB, {}) as node:
        for args in ["upgrade"], ["upgrade", "2", "--yes"]:
            run = quoit(node, *args, ok=ERROR)
            equal(run.stdout, "")
            has(run.stderr, f"{node.address} runs an older quoitd, which has no levels. Start the "
                            "new quoitd on every node first")


def names_of_nodes_stay_text():
    odd = {"%s%n": (1, 1, "100 %d"), "$(reboot) `x`; \\n": (1, 1, ""), "a" * 64: (1, 1, "b" * 64)}
    levels = Levels(n1=(1, 2, ""), **odd)
    with levels.node() as node:
        screen = quoit(node, "upgrade").stdout
        told = json.loads(quoit(node, "upgrade", "-o", "json").stdout)
    check(all(len(line) <= 80 for line in screen.split("TO DO")[0].splitlines()), screen)
    equal({n["node"]: n["software"] for n in told["nodes"] if n["node"] != "n1"},
          {name: software for name, (_, _, software) in odd.items()})
    for name in "%s%n", "$(reboot) `x`; \\n", "100 %d":
        check(name in screen, screen)
    with Levels(**{"n1": (1, 1, ""), "\x1b[31mn2": (1, 1, "")}).node() as node:
        run = quoit(node, "-t", "3s", "upgrade", ok=UNKNOWN)
    check("\x1b" not in run.stdout + run.stderr, "an escape reached the terminal")


# ---- JSON ------------------------------------------------------------------------------------


def the_json_is_what_the_page_says():
    kinds = {str: "string", bool: "boolean", int: "integer", list: "array", dict: "object"}

    def walk(rows, seen, value, path):
        if isinstance(value, dict):
            walk_item(rows, seen, value, path)
        check(path in rows, f"{path} is not on the page")
        seen.add(path)
        if value is None:
            check(rows[path].endswith("?"), f"{path} is null")
        else:
            equal(kinds[type(value)], rows[path].rstrip("?"), path)
        for item in value if isinstance(value, list) else []:
            walk_item(rows, seen, item, path + "[]")

    def walk_item(rows, seen, item, path):
        if isinstance(item, dict):
            for name, field in item.items():
                walk(rows, seen, field, f"{path}.{name}")
        else:
            walk(rows, seen, item, path)

    cluster = Cluster()
    cluster.refusals = [b"no"]
    cluster.more = {"balance": {"by": 1, "end": 2, "partition": 7}, "auto_balance": {"by": 2}}
    with cluster.node() as node:
        cluster.begin(b"add n4")
        cluster.replaces = cluster.jobs[-1:]
        plan = quoit(node, "add", "n4", "--dry-run", "-o", "json", ok=SAFETY).stdout
        told = {"plan": plan, "job": quoit(node, "job", "-o", "json").stdout,
                "jobs": quoit(node, "jobs", "-o", "json").stdout}
    with Levels(n1=(1, 2, ""), n2=(0, 0, "")).node() as node:
        told["Levels"] = quoit(node, "upgrade", "-o", "json").stdout
    for name, text in told.items():
        rows, seen = documented(ROOT, name), set()
        check(len(rows) > 5, f"{len(rows)} rows of {name}")
        for field, value in json.loads(text).items():
            walk(rows, seen, value, field)
        equal(set(rows) - seen, set(), f"{name}: on the page only")


TESTS = [a_plan_is_shown_and_changes_nothing, a_plan_says_which_job_it_replaces,
         what_is_asked_for_is_a_sentence,
         a_plan_has_the_words_of_its_job, the_status_tells_of_the_job_and_of_new_nodes,
         the_status_says_when_requests_at_all_fail, the_status_tells_who_leads_and_what_waits,
         without_any_member_there_is_something_to_recover,
         nobody_recovers_a_cluster_that_is_being_upgraded,
         wrong_lines_change_nothing, a_refusal_tells_all_reasons,
         yes_agrees_to_the_nodes_that_are_named_and_to_no_others,
         a_plan_that_is_out_of_date_is_refused, a_commitment_is_never_sent_twice,
         an_order_is_never_sent_twice, other_refusals_are_told,
         a_script_commits_and_waits_for_the_end, a_script_may_leave_at_once,
         an_operator_is_asked_and_follows, anything_but_yes_is_no, ctrl_c_leaves_the_job_running,
         a_job_is_shown_and_ordered, the_cluster_may_be_away_while_a_job_is_watched,
         the_levels_are_told_with_what_to_do_next, a_level_is_raised_after_a_yes,
         a_script_raises_a_level_once, a_level_that_cannot_be_had_is_refused_before_the_question,
         a_script_that_asks_for_level_5_works_on_a_newer_cluster,
         a_raise_that_fails_says_how_things_are, a_raise_is_never_sent_twice,
         a_node_of_the_first_version_has_no_levels, names_of_nodes_stay_text,
         the_json_is_what_the_page_says]


if __name__ == "__main__":
    main(TESTS, sys.argv[3:])
