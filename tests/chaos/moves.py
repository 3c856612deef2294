"""moves: nodes join and leave under load, and are killed in the middle of it.

    grow      one node, then three, then all of them
    shrink    back to three, by draining those that have been there longest
    minds     operators change theirs: each plan takes the place of the one before it, in the middle
    kills     in the second half of the rounds: kill -9 of whoever is at hand while slots change
              hands: the node that gives, the one that takes, those who decide; each is started
              again soon
    return    who was drained ends by itself; with an empty disk it joins again
    few keys  forty clients on ten keys, while two nodes join five, and one of the first leaves:
              what lost acknowledged writes in a known store (github.com/basho/riak_kv, issue 1754)

While nothing is killed no request may fail. Whatever is killed, nothing that was acknowledged may
be missing, and the job must come to its end.
"""

import shutil
import time

from cluster import QuoitError, wait_until
from kills import gap_text, gaps_text
from load import QUORUM, Failed, Load
from trial import HEALED_S, Trial, Violated

JOB_S = 180.0  # a job that takes longer, with all nodes up in the end, hangs
JOB_DONE, JOB_CANCELLED = 3, 4
STALE_PLAN, REFUSED = 33, 34
WEIGHT = 4


class Moving(Trial):
    """A trial whose cluster changes: `members` are in the ring, the others wait or are gone."""

    def begin(self):
        """Begins with one node, filled."""
        self.members = [self.nodes[0]]
        self.answered_by = self.committed_by = None  # nodes: of the last answer, the last job
        self._start(self.nodes[0])
        self.nodes[0].wait_stores()
        self.prepare()
        self.load = Load(self.tools.pb, self.cluster.names, self.cluster.addresses, self.history,
                         self.seed, tls=self.cluster.tls, **self.load_options)
        wait_until("the clients reach it", lambda: self.load.engine.connections[0].up)
        self.load.start()
        self.run_for(1.0)

    def prepare(self):
        """What the clients need before they begin."""

    @property
    def spares(self):
        return [node for node in self.nodes if node not in self.members]

    def _start(self, node):
        peers = [n for n in self.members if n is not node]
        join = ["--join", ",".join(f"{n.host}:{n.peer_port}" for n in peers)] if peers else []
        node.start_command(node.command(*join))

    def restart(self, node):
        self._start(node)

    def ask(self, what, *args, **options):
        """Of any member that runs and answers."""
        until, failure = time.monotonic() + HEALED_S, None
        while time.monotonic() < until:
            for node in self.members:
                if not node.runs():
                    continue
                try:
                    with node.client(timeout_s=10.0) as c:
                        answer = getattr(c, what)(*args, **options)
                        self.answered_by = node
                        return answer
                except (OSError, QuoitError) as error:
                    if getattr(error, "code", None) in (REFUSED, STALE_PLAN):
                        raise error from failure
                    failure = error
            time.sleep(0.05)
        raise failure

    def join(self, nodes):
        for node in nodes:
            shutil.rmtree(node.data, ignore_errors=True)
            self._start(node)
        names = {node.name.encode() for node in nodes}

        def seen():
            for node in nodes:
                node.check_runs()
            status = self.ask("call", status=self.tools.pb.StatusRequest())
            return names <= {c.member.name for c in status.candidates if c.state == 1}
        wait_until(f"{len(names)} nodes join", seen, HEALED_S)

    def commit(self, changes):
        """Returns its plan as it was committed."""
        until = time.monotonic() + HEALED_S
        while True:  # until all see all as they are: a plan is refused while somebody seems down
            plan = self.ask("plan", *changes)
            planned_by = self.answered_by
            if not plan.refusals:
                try:
                    done = self.ask("plan", *changes, commit_epoch=plan.epoch, deadline_ms=9000)
                    self.committed_by = self.answered_by
                    return done
                except QuoitError as error:
                    if error.code == REFUSED and " is down" in str(error):  # since the plan
                        plan.refusals.append(str(error).encode())
                    # Committed by the node that was asked first, which could not say so in time; or
                    # made by another than committed the last job, which may not know of it yet.
                    elif error.code != STALE_PLAN or (error.__cause__ is None and
                                                      planned_by is self.committed_by):
                        raise
            if time.monotonic() > until:
                raise Violated(f"{changes} is refused: {[r.decode() for r in plan.refusals]}")
            self.run_for(0.2)

    def change(self, adds=(), drains=(), others=(), meanwhile=None, afterwards=lambda: None):
        """Commits it, and returns (slots, seconds) when the job is done. meanwhile() is called
        again and again until then; it says whether it is done with it. afterwards() is called
        before the drained nodes have to end."""
        changes = [("add", n.name) for n in adds] + [("drain", n.name) for n in drains]
        plan = self.commit([*changes, *others])
        if plan.at_once:
            afterwards()
            return 0, 0.0
        job = plan.job
        self.members += [n for n in adds if n not in self.members]
        began, busy = time.monotonic(), True

        def ended():
            told = [j for j in self.ask("job").jobs if j.number == job]
            return told and told[0].state in (JOB_DONE, JOB_CANCELLED) and told[0]
        while not (done := ended()):
            busy = meanwhile is not None and busy and meanwhile(drains) is not False
            self.run_for(0.02)
            if time.monotonic() - began > JOB_S:
                for node in self.members:
                    node.check_runs()  # its log says more than the job does
                raise Violated(f"job {job} has not ended after {JOB_S:.0f} s: "
                               f"{[s.why.decode() for s in self.ask('job').steps[:5]]}")
        if done.state != JOB_DONE:
            raise Violated(f"job {job} was cancelled by nobody")
        afterwards()
        for node in drains:
            if node.ended(HEALED_S) != 0:
                raise Violated(f"{node.name} was drained and does not end with 0:\n{node.tail()}")
            self.members.remove(node)
        return len(plan.step_kind), time.monotonic() - began

    def check_members(self):
        """Every key at quorum and then at all, through each member; all of them run."""
        self.load.pause()
        for node in self.members:
            wait_until(f"{node.name} reaches all replicas", lambda n=node: n.stores(level=3),
                       HEALED_S)
        for node in self.members:
            self.load.sweep(node.index, QUORUM)
        self.load.settle([node.index for node in self.members])
        self.demand_truth()
        self.load.start()

    def end(self, converge=None):
        self.check_members()
        self.load.pause()
        self.longest_lag_s = self.load.engine.longest_lag_s
        self._stop_load()
        for node in self.members:
            node.terminate()


class Killer:
    """Kills members while a job is under way, one at a time, and starts them again."""

    def __init__(self, t, rng, most):
        self.t, self.rng, self.left, self.dead = t, rng, most, None
        self.next_s = time.monotonic() + rng.uniform(0.0, 0.5)
        self.watch, self.struck, self.gaps = None, None, []  # one per kill
        self.leaving = []

    def __call__(self, leaving):
        self.leaving, now = leaving, time.monotonic()
        if self.dead:
            if now >= self.next_s:
                self.t.restart(self.dead)
                self._wait_back(self.dead)
                self.dead, self.next_s = None, now + self.rng.uniform(0.0, 1.0)
            return True
        if self.left == 0:
            return False
        if now < self.next_s:
            return True
        node = self.rng.choice([n for n in self.t.members if n.runs()])
        self._note()
        self.watch, self.struck = self.t.load.watch(), (time.monotonic(), node)
        node.kill()
        self.dead, self.left = node, self.left - 1
        self.next_s = now + self.rng.choice([0.0, self.rng.uniform(0.0, 2.0)])
        return True

    def _wait_back(self, node):
        """A node that leaves may hear that it is drained, and end, before it stores anything."""
        try:
            node.wait_stores()
        except Failed:
            if node not in self.leaving or node.ended(0) != 0:
                raise

    def _note(self):
        """What clients of those that stay have noticed of the last kill until now."""
        if self.watch:
            gone = [n for n in self.t.nodes if n not in self.t.members or n in self.leaving]
            self.gaps.append(self.t.gap(self.watch, [self.struck[1], *gone], self.struck[0], None))
        self.watch = None

    def finish(self):
        """A node may have been drained while it was dead; then it hears of it now."""
        self._note()
        if self.dead:
            self.t.restart(self.dead)
            self.dead = None


class Moves:
    name = "move"

    def __init__(self):
        self.jobs, self.gaps, self.n_failed, self.n_ok = [], [], 0, 0

    def _quiet(self, t, before=lambda: None, **change):
        """Nothing is killed: nobody may notice."""
        watch = t.load.watch()
        before()
        slots, seconds = t.change(**change)
        members = {m.index for m in t.members}
        failed = {k: n for k, n in watch.n_failed.items() if k[0] in members}
        self.n_ok += sum(watch.ok.values())
        self.n_failed += sum(failed.values())
        self.jobs.append((slots, seconds))
        if failed:
            raise Violated(f"requests fail while slots move, and nothing is broken: {failed}")
        return slots, seconds

    def _hurt(self, t, rng, **change):
        killer = Killer(t, rng, rng.randrange(1, 5))
        slots, seconds = t.change(meanwhile=killer, afterwards=killer.finish, **change)
        self.gaps += killer.gaps
        self.jobs.append((slots, seconds))
        return slots, seconds, killer.gaps

    def grow(self, t):
        """1 -> 3 -> all."""
        for new in (t.nodes[1:3], t.nodes[3:]):
            t.join(new)
            slots, seconds = self._quiet(t, adds=new)
            t.tell(f"{len(t.members)} nodes: {slots} slots in {seconds:.1f} s, 0 requests failed")
            t.check_members()

    def shrink(self, t):
        old = t.members[:len(t.members) - 3]
        slots, seconds = self._quiet(t, drains=old)
        t.tell(f"{len(t.members)} nodes: {slots} slots in {seconds:.1f} s, 0 requests failed")
        t.check_members()

    def change_minds(self, t, rng):
        """A new node is added, all weights change again and again, and it has to leave after
        all."""
        new = next(n for n in t.nodes if n not in t.members)
        old, replaced = list(t.members), []

        def weight(node, value):
            return {"kind": WEIGHT, "node": node.name.encode(), "weight": value}

        def hesitate():
            t.commit([("add", new.name)])
            t.members.append(new)
            for _ in range(6):
                t.run_for(rng.uniform(0.0, 0.5))
                weights = [weight(n, rng.randint(1, 4)) for n in t.members]
                replaced.extend(t.commit(weights).replaces)
        t.join([new])
        slots, seconds = self._quiet(t, before=hesitate, drains=[new],
                                     others=[weight(n, 1) for n in old])
        t.tell(f"{len(replaced)} of 7 jobs are replaced under way: {slots} slots are left, "
               f"{seconds:.1f} s, 0 requests failed")
        t.check_members()

    def exchange(self, t, rng):
        """As many new ones for as many old ones, with kills."""
        new = [n for n in t.nodes if n not in t.members]
        old = rng.sample(t.members, min(len(new), len(t.members)))
        t.join(new)
        slots, seconds, gaps = self._hurt(t, rng, adds=new, drains=old)
        t.tell(f"{len(new)} nodes for {len(old)} others: {slots} slots in {seconds:.1f} s, "
               f"{len(gaps)} kills")
        for gap in gaps:
            t.tell(f"  {gap_text(gap)}")
        t.check_members()

    def run(self, t, rng, until):
        self.grow(t)
        self.shrink(t)
        while True:
            self.change_minds(t, rng)
            self.exchange(t, rng)
            if time.monotonic() >= until:
                return

    def summary(self):
        slots, seconds = sum(j[0] for j in self.jobs), sum(j[1] for j in self.jobs)
        return [f"{len(self.jobs)} changes of the cluster, {slots:,} slots in {seconds:.0f} s; "
                f"{len(self.gaps)} kills meanwhile", *(gaps_text(self.gaps) if self.gaps else []),
                f"while nothing was killed: {self.n_failed} of {self.n_ok + self.n_failed:,} "
                "operations failed"]


class FewKeys(Moves):
    name = "few keys"

    def run(self, t, _rng, _until):
        for new in (t.nodes[1:5], t.nodes[5:7]):
            t.join(new)
            slots, seconds = self._quiet(t, adds=new)
        t.tell(f"2 nodes join 5, 40 clients on 10 keys: {slots} slots in {seconds:.1f} s")
        slots, seconds = self._quiet(t, drains=t.nodes[:1])
        t.tell(f"and 1 leaves: {slots} slots in {seconds:.1f} s, 0 requests failed")
        t.check_members()
