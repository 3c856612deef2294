"""test_access_orders: changes of users and tokens on real daemons: many at once, during a job,
after a recovery, and what the audit log says of them.

    test_access_orders.py QUOITD QUOIT PROTO_DIR [names of tests]
"""

import hashlib
import json
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import rig
from client import load_schemas
from doors import LOGIN, READ, WRITE, code_of, grant, refused
from harness import START_S, check, equal, has, main, wait_until
from rig.certificates import Authority
from rig.users import add_user, hashed

PROGRAMS = Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-orders-")
PB = load_schemas(sys.argv[3], SCRATCH.name)
AUTHORITY = Authority(SCRATCH.name)
OVERLOADED = 9
NOT_YET, NOT_READY = 17, 19
REFUSED = 34
PATIENCE_MS = 60000
GUESSES_MAX = 10


class Cluster(rig.Cluster):
    def __init__(self, n):
        super().__init__(n, tls=AUTHORITY)

    def options(self, i):
        return [*super().options(i), "--audit-log", str(self.root / f"audit{i}")]

    def changes(self, i):
        """The entries of the node's audit log for changes."""
        lines = (self.root / f"audit{i}").read_text().split("\n")[:-1]
        return [entry for entry in map(json.loads, lines) if entry["kind"] == "change"]

    def lets_in(self, i, user):
        with self.client(i, user) as client:
            return code_of(client.login) == 0

    def candidate(self):
        i = self.add()
        self.join(i, 0)
        self.wait_candidates([f"n{i}"], [0])
        return i


def at_once(work):
    """work: (client, request) pairs. Sends all, then returns the responses in the same order."""
    ids = []
    for client, op in work:
        request = client.request(**op)
        request.deadline_ms = PATIENCE_MS
        ids.append((client, client.send(request)))
    answers = {}
    for client, _ in work:
        response = client.receive()
        answers[client, response.id] = response
    return [answers[key] for key in ids]


def adding(name):
    return {"access": {"order": "ACCESS_USER_ADD", "user": {"name": name.encode()}}}


def users(client):
    return [user.name.decode() for user in client.access("LIST").list.users]


def add_token(root, name):
    """Returns the proof."""
    proof = secrets.token_bytes(32)
    root.access("TOKEN_ADD", token={"lock": hashlib.sha256(proof).digest(), "name": name,
                                    "parcel": b"parcel of " + name})
    return proof


def administrators_and_machines_at_once_are_all_served():
    with Cluster(3) as c, c.client(0) as a, c.client(1) as b, c.client(2) as d:
        roots = [a, b, d]
        names = [f"u{n:02}" for n in range(18)]
        answers = at_once([(roots[n % 3], adding(name)) for n, name in enumerate(names)])
        equal([r.error.text for r in answers if r.error.code], [])
        proofs = [add_token(a, b"m%d" % n) for n in range(3)]
        c.all_reach(a.ring().epoch)
        equal([users(root) for root in roots], [names] * 3)

        # Each token is tried by three machines, through three nodes.
        with c.client(0, None) as a, c.client(1, None) as b, c.client(2, None) as d:
            work = [(machine, {"join": {"proof": proof, "by": secrets.token_bytes(16)}})
                    for proof in proofs for machine in (a, b, d)]
            answers = at_once(work)
            equal(sorted(r.error.code for r in answers), [0] * 3 + [LOGIN] * 6)
            won = [(op, r.join.parcel) for (_, op), r in zip(work, answers) if not r.error.code]
            equal([parcel for _, parcel in won], [b"parcel of m%d" % n for n in range(3)])
            equal([b.call(**op).parcel for op, _ in won], [parcel for _, parcel in won], "again")


def changes_are_made_during_a_job_and_reach_a_new_member():
    with Cluster(3) as c, c.client(0) as root, c.client(1) as other:
        c.candidate()
        add_user(root, "ann", roles=["admin"])
        with c.client(0, "ann") as ann:
            plan = {"changes": [{"kind": "CHANGE_ADD", "node": b"n3"}], "by": b"somebody@else"}
            ann.call(plan={**plan, "commit_epoch": ann.call(plan=plan).epoch})
        root.job("SLOTS", 1)
        for n in range(6):
            epoch = (root, other)[n % 2].call(PATIENCE_MS, **adding(f"u{n}")).epoch
        job = root.job()
        check(job.n_left > 0, "the job ended before the changes were made")
        equal(job.jobs[-1].by, b"ann@127.0.0.1")
        c.all_reach(epoch)
        for i in range(4):
            with c.client(i) as client:
                equal(len(users(client)), 7, f"users on n{i}")


def no_list_is_older_than_what_its_client_knows():
    with Cluster(1) as c, c.client(0) as root:
        add_user(root, "ann")
        root.ring_epoch = c.epoch(0)
        equal(users(root), ["ann"])
        root.ring_epoch = c.epoch(0) + 1  # as after a change through a node that is ahead
        refused(NOT_YET, users, root)


def each_change_is_audited_with_its_outcome_and_without_secrets():
    with Cluster(1) as c, c.client(0) as root:
        password = hashed("tulip")
        odd = grant(READ | WRITE, 1, b"a b\0")
        root.access("ROLE_ADD", role={"name": b"shop", "grants": [odd]})
        root.access("USER_ADD", user={"name": b"ann", "roles": [b"shop"], "password": password})
        refused(REFUSED, root.access, "ROLE_DROP", role={"name": b"shop"})
        root.access("LIST")
        root.job()
        root.call(bucket={"order": "BUCKET_CREATE", "bucket": {"name": b"b", "ttl_ms": 5}})
        code_of(root.job, "PAUSE")
        root.call(upgrade={"level": 5})
        proof = add_token(root, b"n1")
        with c.client(0, None) as machine:
            machine.call(join={"proof": proof, "by": b"x" * 16})
        c.stop()
        equal([(e["who"], e["what"], e["outcome"].lower()) for e in c.changes(0)],
              [("root", "role add shop read,write bucket 1 prefix a%20b%00", "ok"),
               ("root", "user add ann shop (with a password)", "ok"),
               ("root", "role drop shop", "refused"), ("root", "bucket create b ttl 5ms", "ok"),
               ("root", "job pause", "no_job"), ("root", "upgrade 5", "ok"),
               ("root", "token add n1", "ok"), ("", "join n1", "ok")])
        has(c.changes(0)[2]["why"], "user ann has role shop")


def policies_splits_and_merges_are_audited_as_they_were_typed():
    with Cluster(1) as c, c.client(0) as root:
        def commit(kind, **fields):
            change = {"kind": "CHANGE_" + kind, "keys": {"bucket": number}, **fields}
            root.plan(change, commit_epoch=root.plan(change).epoch)
        number = root.call(bucket={"order": "BUCKET_CREATE_OWN", "bucket": {"name": b"r"},
                                   "layout": {"scheme": 1}}).buckets[-1].id
        commit("SPLIT", at=[b"g", b"n"])
        commit("MERGE")
        root.call(bucket={"order": "BUCKET_CREATE_OWN", "layout": {"scheme": 2}, "bucket": {
            "name": b"t", "policy": {"every": "PERIOD_DAY", "keep_ms": 5}}})
        root.call(bucket={"order": "BUCKET_SET_POLICY", "bucket": {"name": b"t"},
                          "sets": root.pb.POLICY_IS_MANUAL | root.pb.POLICY_KEEP})
        c.stop()
        equal([e["what"] for e in c.changes(0)],
              ["bucket create r by range", "commit partitions split r --at g,n",
               "commit partitions merge r", "bucket create t by time every day keep 5ms",
               "bucket set t steward on keep 0ms"])


def a_used_token_cannot_fill_the_audit_log():
    with Cluster(1) as c, c.client(0) as root, c.client(0, None) as machine:
        proof = add_token(root, b"n1")
        wait_until("it has joined", lambda: not code_of(
            machine.call, join={"proof": proof, "by": b"x" * 16}))
        told = [refused(LOGIN if i < GUESSES_MAX else OVERLOADED, machine.call,
                        join={"proof": proof, "by": b"y" * 16}) for i in range(30)]
        machine.call(join={"proof": proof, "by": b"x" * 16})  # a good token is never blocked
        has(told[0], "has been used")
        has(told[-1], "too many")
        c.stop()
        check(len(c.changes(0)) <= 3 + GUESSES_MAX, f"{len(c.changes(0))} changes are recorded")


def a_node_knows_the_users_only_as_a_member():
    def has_on_disk(i, text):
        return any(text in path.read_bytes() for path in c.data(i).rglob("*") if path.is_file())

    def change(*words):
        done = c.quoit(0, "admin", *words, "--yes")
        equal(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    with rig.cluster(1, tls=AUTHORITY, replicas=1) as c:
        c.add_user("annabelle", grant(READ), password="secret")
        new = c.add()
        for _ in range(2):  # the second time with the key of a node that has left
            c.join(new, 0)
            c.wait_candidates(["n1"], [0])
            check(has_on_disk(0, b"annabelle") and not has_on_disk(new, b"annabelle"), "on disk")
            refused(NOT_READY, c.client, new, "annabelle", password="secret")
            with c.client(new, "annabelle") as ann:
                refused(NOT_READY, ann.get, b"k")
            change("add", "n1", "weight", "n0", "100")  # so that few slots move
            c.all_reach(c.epoch(0))
            c.client(new, "annabelle", password="secret").close()
            has(change("drain", "n1"), "quoit cert revoke node n1\n")
            equal(c.processes[new].wait(START_S), 0)
            shutil.rmtree(c.data(new))


def a_recovery_from_an_older_ring_brings_no_dropped_user_back():
    def recover(i):
        c.stop([i])
        subprocess.run([PROGRAMS[0], "recover", "--data", c.data(i), "--yes"], check=True,
                       capture_output=True, timeout=START_S)
        c.start([i])

    with Cluster(3) as c:
        c.add_user("ann", roles=["admin"])
        c.stop([0])
        with c.client(1) as root:
            root.access("USER_DROP", user={"name": b"ann"})
        c.stop([1, 2], signal.SIGKILL)
        c.start([0])
        c.all_reach(2)
        recover(0)
        c.start([1])
        wait_until("n1 refuses the ring", lambda: "lacks changes of users" in c.log(1))
        check(c.lets_in(0, "ann") and not c.lets_in(1, "ann"), "only n0 lets ann in")
        recover(1)
        wait_until("n0 follows n1", lambda: not c.lets_in(0, "ann"))


TESTS = [administrators_and_machines_at_once_are_all_served,
         changes_are_made_during_a_job_and_reach_a_new_member,
         no_list_is_older_than_what_its_client_knows,
         each_change_is_audited_with_its_outcome_and_without_secrets,
         policies_splits_and_merges_are_audited_as_they_were_typed,
         a_used_token_cannot_fill_the_audit_log,
         a_node_knows_the_users_only_as_a_member,
         a_recovery_from_an_older_ring_brings_no_dropped_user_back]

if __name__ == "__main__":
    main(TESTS, sys.argv[4:])
