#!/usr/bin/python3
"""`mirror --switch`, `admin promote`, and the way back.

    test_switchover.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE [NAME...]       prints TAP
"""

import contextlib
import functools
import importlib
import itertools
import json
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

import rig
from doors import MONITOR, READ, grant
from harness import START_S, check, comes_true, equal, has, main, wait_until
from json_reference import documented
from partition_nodes import NOT_FOUND, REFUSED, USAGE, Repeating
from proxy import Proxy, held_at_put
from python_clients import load
from two_clusters import (Mirror, bucket_names, mirror_line, records, run_mirror, two_clusters,
                          wait_equal)

load(sys.argv[3])
import quoit  # noqa: E402

SET = 1
NONE, FOLLOWING, DRAINING, DIVERGED, PROMOTED = range(5)
DENIED, PARTIAL, INTERRUPTED = 7, 10, 130
SOURCE, TARGET = 0, 1


def sets(side, state, has_mirror):
    return lambda to, request: to == side and (
        request.standby.order, request.standby.state, bool(request.standby.mirror)) == (
            SET, state, has_mirror)


CLAIM, STOP = sets(TARGET, FOLLOWING, True), sets(SOURCE, DRAINING, True)
SEAL, COMMIT = sets(TARGET, FOLLOWING, False), sets(SOURCE, FOLLOWING, True)
PROMOTE, TIDY = sets(TARGET, PROMOTED, False), sets(SOURCE, FOLLOWING, False)


class Lossy(rig.Cluster):
    """Until `heals` is set, only reads replicate the puts of keys with "lonely", and their intents
    are not applied. The layouts are in proto/wire/wire_replica.c and wire_forward.c."""
    PUT, STRONG_PUT, LEAD, FIRST_HAND, INTENT, KIND_AT, APPLY = 3, 9, 11, 2, 128, 56, 11

    def __init__(self):
        super().__init__(3)
        subprocess.run(["protoc", f"--proto_path={rig.nodes.SOURCE / 'proto'}", "peer.proto",
                        f"--python_out={Path(self.pb.__file__).parent}"], check=True)
        importlib.invalidate_caches()
        self.message, self.heals = importlib.import_module("peer_pb2").Message, False
        self.proxies = [Proxy(self.host, port, self.passes) for port in self.peers]

    def __exit__(self, *how):
        for proxy in self.proxies:
            proxy.close()
        super().__exit__(*how)

    def peer_address(self, i):
        return self.proxies[i].address

    def options(self, i):
        return ["--peer-listen", super().peer_address(i), "--peer-advertise", self.peer_address(i)]

    def passes(self, _, body):
        return body if self.heals or b"lonely" not in body or not self.spreads(body) else None

    def spreads(self, body):
        if body[0]:
            return self.message.FromString(body).HasField("pull_reply")
        if body[1] == self.LEAD:
            return body[self.KIND_AT] == self.APPLY
        if body[1] == self.STRONG_PUT:
            return body.endswith(b"applied") and not body[2] & self.INTENT
        return body[1] == self.PUT and body[2] & self.FIRST_HAND


class Held:
    """Runs `quoit mirror` through proxies, and holds the requests of one step back."""

    def __init__(self, a, b, step, *args, rewrites=bytes):
        self.clusters, self.step, self.held, self.goes_on = (a, b), step, [], threading.Event()
        self.pb, self.rewrites = a.pb, rewrites
        self.proxies = [Proxy(c.host, c.clients[0], functools.partial(self.passes, side))
                        for side, c in enumerate(self.clusters)]
        source, target = (proxy.address for proxy in self.proxies)
        self.command = subprocess.Popen(
            [a.command, "--direct", "-e", source, "mirror", "--to", target, *args], env=rig.ENV,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def passes(self, side, is_request, body):
        if not is_request:
            return self.rewrites(body)
        if self.step(side, request := self.pb.Request.FromString(body)):
            self.held.append((self.clusters[side], request))
            self.goes_on.wait()
            if self.command.returncode is not None:
                raise ConnectionAbortedError
        return body

    def __enter__(self):
        comes_true(lambda: self.held or self.command.poll() is not None, START_S)
        if not self.held:
            self.__exit__()
            check(False, f"it has not come to the step: {self.command.communicate()[0]}")
        return self

    def __exit__(self, *_):
        self.command.kill()
        self.command.wait()
        self.goes_on.set()
        for proxy in self.proxies:
            proxy.close()

    def ends(self, code, goes_on=True):
        if goes_on:
            self.goes_on.set()
        said = self.command.communicate(timeout=START_S)[0]
        equal(self.command.returncode, code, f"it said {said!r}; exit code")
        return said

    def arrives_late(self):
        c, request = self.held[0]
        with c.client() as client:
            client.send(request)
            client.receive()


def connect(c):
    return quoit.connect(c.endpoints, timeout=rig.TIMEOUT_S)


def writable(*clusters, bucket="default", key="probe"):
    for c in clusters:
        c.all_reach(max(map(c.epoch, c.running())))
    codes = [c.quoit(0, "put", "-b", bucket, key, "1").returncode for c in clusters]
    check(set(codes) <= {0, REFUSED}, f"exit codes {codes}")
    return [code == 0 for code in codes]


@contextlib.contextmanager
def trying(c, work):
    """Repeats work(db, n), also on a standby. Yields (n, result) of those that succeeded."""
    def attempt(n):
        with contextlib.suppress(quoit.Refused, quoit.OutcomeUnknown):
            done.append((n, work(db, n)))
        time.sleep(0.005)  # limits the load
    done = []
    with connect(c) as db, Repeating(attempt):
        yield done


def goes_on(*lists):
    for done in lists:
        n = len(done)
        wait_until("writes succeed", lambda: len(done) > n)


def put_at_one(name):
    return lambda db, n: db.put(f"{name}{n}", "v", consistency="one")


def has_all(c, name, done):
    keys = set(c.run("ls --consistency all").split())
    equal([n for n, _ in done if f"{name}{n}" not in keys], [], "lost writes")


def transfer(db, n):
    txn = db.bucket("bank").transaction()
    txn.add("count", 1)
    txn.add(f"account{n % 7}", -n)
    txn.add(f"account{(n + 3) % 7}", n)
    return txn.commit()[0]


def token(c):
    with connect(c) as db, db.bucket("bank").lock("lock", wait=START_S) as lease:
        return lease.token


def a_switchover_under_load_loses_nothing():
    with two_clusters() as (a, b):
        a.create("bank --kind strong")
        with Mirror(a, b) as m:
            m.says("Caught up")
            with trying(a, transfer) as old, trying(b, transfer) as new, \
                    trying(a, put_at_one("a")) as puts, trying(b, put_at_one("b")) as later:
                goes_on(old, puts)
                equal(new + later, [])
                has(run_mirror(a, b, "--switch"), "Writes were stopped for")
                goes_on(new, later)
            equal(m.wait(), REFUSED, "the service's exit code")
        has_all(b, "a", puts)
        check(old[-1][1] < new[0][1], "no count was given twice")
        equal(new[0][1], int(a.run("get -b bank count")) + 1)
        with connect(b) as db:
            equal(sum(db.bucket("bank").add(f"account{i}", 0) for i in range(7)), 0)
        has(run_mirror(a, b, ok=REFUSED), "standby itself")
        has(run_mirror(a, b, "--switch"), "already")
        equal(writable(a, b), [False, True])


def the_drain_carries_every_kind_of_change():
    with two_clusters(1, redis=True) as (a, b), a.resp() as redis:
        a.wait_bucket()
        a.run("put gone 1")
        with Held(a, b, STOP, "--switch") as held:
            a.run("del gone")
            a.run("put timed 1 --sort s --ttl 1h")
            a.run("put -", stdin="".join(f"k{i % 1100}\t{i}\n" for i in range(1500)))
            equal([redis("HSET", "h", "f", "v"), redis("SADD", "s", "m")], [1, 1])
            held.ends(0)
        wait_equal(a, b)


def the_drain_carries_writes_that_one_replica_has():
    keys = [f"lonely{n}" for n in range(30)]
    with Lossy() as a, rig.Cluster(1) as b, Held(a, b, STOP, "--switch") as held:
        for n, key in enumerate(keys):
            with a.client(n % 3) as client:
                client.put(key.encode(), b"v", level="LEVEL_ONE")
        held.ends(0)
        equal(sorted(b.run("ls").split()), sorted(keys))


def the_drain_carries_a_commit_whose_intents_are_unresolved():
    keys = [f"lonely{n}" for n in range(12)]
    with Lossy() as a, rig.Cluster(1) as b:
        a.create("bank --kind strong")
        with Held(a, b, STOP, "--switch") as held, a.client(0) as other, a.client(2) as client:
            bank = client.bucket("LIST")[b"bank"]
            done = client.txn(*({"key": client.key(key.encode(), bucket=bank), "value": b"applied"}
                                for key in keys))
            equal(done.outcome, a.pb.TXN_DONE)
            a.stop([2], signal.SIGKILL)
            a.start([2])
            held.goes_on.set()
            wait_until("the writes have stopped",
                       lambda: any(s.is_confirmed for s in other.call(status={}).standbys))
            a.heals = True
            held.ends(0)
        equal(sorted(b.run("ls -b bank").split()), sorted(keys))


def writes_stop_only_after_the_index_builds():
    def as_building(body):
        response = a.pb.Response.FromString(body)
        if not (looks and any(index.state for index in response.index.indexes)):
            return body
        looks.pop()
        response.index.indexes[0].state = a.pb.INDEX_BUILDING
        return response.SerializeToString()
    looks = [1, 2, 3]
    with two_clusters(1) as (a, b):
        a.run('put found {"n":1}')
        a.run("admin index create by_n n --global")
        with Held(a, b, STOP, "--switch", rewrites=as_building) as held:
            equal(looks, [])
            has(b.run("query", 'SELECT _key FROM "default" USE INDEX (by_n) WHERE n = 1'), "found")
            held.ends(0)


def draining_waits_for_every_member_and_keeps_the_fence_versions():
    def is_confirmed(name, state):
        told = client.call(standby={"order": SET, "state": state,
                                    "targets": [{"bucket": ids[name]}]})
        return all(s.is_confirmed for s in told.standbys if s.bucket == ids[name])
    with rig.cluster(3) as c, c.client() as client:
        c.create("other")
        c.stop([2], signal.SIGKILL)
        ids, versions = {b.name: b.id for b in client.call(bucket={}).buckets}, client.ring().fence
        is_confirmed(b"default", DRAINING)
        c.all_reach(max(map(c.epoch, c.running())))
        equal(list(client.ring().fence), list(versions))
        wait_until("a later fence is confirmed", lambda: is_confirmed(b"other", DIVERGED))
        check(client.ring().fence != versions, "that one has new versions")
        check(not is_confirmed(b"default", DRAINING), "a majority was enough")
        c.start([2])
        wait_until("all have confirmed", lambda: is_confirmed(b"default", DRAINING))


def the_way_back_rewrites_nothing():
    with two_clusters(1, tls=True) as (a, b):
        a.add_user("ann", grant(READ | MONITOR))
        has(run_mirror(a, b, "--switch", "--no-users", user="ann", ok=DENIED), "not stopped")
        a.run("put kept 1")
        version = a.told("get kept")["version"]
        has(run_mirror(a, b, "--switch"), f"-e {b.endpoints} mirror --to {a.endpoints}")
        equal([s["state"] for s in a.status(0)["standbys"]], ["detached"])
        b.run("put early 1")  # before the reverse mirror starts
        has(a.run("admin promote --dry-run"), "Nothing is missing up to")
        has(run_mirror(b, a, "--once"), "after 1 change")
        run_mirror(b, a, "--switch")
        equal((a.told("get kept")["version"], a.run("get early").strip()), (version, "1"))
        equal(writable(a, b), [True, False])


def a_rerun_finishes_after_a_kill_at_each_step():
    with two_clusters() as (a, b):
        a.create("bank --kind strong")
        run_mirror(a, b, "--once")
        for i, step in enumerate([CLAIM, STOP, SEAL, COMMIT, PROMOTE, TIDY]):
            with trying(a, put_at_one(f"a{i}-")) as old, trying(b, put_at_one(f"b{i}-")) as new:
                goes_on(old)
                with Held(a, b, step, "--switch") as killed:
                    pass
                for bucket in "default", "bank":
                    equal(writable(a, b, bucket=bucket), [step in (CLAIM, STOP), step is TIDY])
                if step not in (CLAIM, STOP):
                    run_mirror(a, b, ok=REFUSED)  # the service restarts
                if step is not TIDY:
                    run_mirror(b, a, ok=REFUSED)
                run_mirror(a, b, "--switch")
                killed.arrives_late()
                goes_on(new)
            equal(writable(a, b), [False, True])
            has_all(b, f"a{i}-", old)
            a, b = b, a


def a_killed_switchover_lasts_in_the_source_until_the_rerun():
    def lasts():
        with a.client() as client:
            return any(s.stopped_ms for s in client.call(standby={}).standbys)

    with two_clusters(1) as (a, b):
        for step in COMMIT, PROMOTE, TIDY:
            with Held(a, b, step, "--switch"):
                pass
            check(lasts(), "the source has forgotten it")
            run_mirror(a, b, "--switch")
            check(not lasts(), "the rerun has not ended it")
            has(a.run("put k v", ok=REFUSED), b.endpoints)
            has(a.quoit(0, "admin", "promote", "--dry-run").stderr, b.endpoints)
            a, b = b, a


def a_switchover_that_fails_resumes_the_source():
    with two_clusters(1) as (a, b):
        with Held(a, b, SEAL, "--switch") as held:
            held.command.send_signal(signal.SIGINT)
            has(held.ends(INTERRUPTED), "the source accepts writes again")
        equal(writable(a, b), [True, False])
        with Held(a, b, SEAL, "--switch", "--timeout", "5s") as held:
            has(held.ends(REFUSED, goes_on=False), "the source accepts writes again")
        equal(writable(a, b), [True, False])
        with Held(a, b, STOP, "--switch") as held:
            run_mirror(a, b, "--once")  # takes the target over
            has(held.ends(REFUSED), "the source accepts writes again")
        with Held(a, b, STOP, "--switch") as held:
            a.create("late")
            has(held.ends(REFUSED), "the source accepts writes again")
        with Held(a, b, COMMIT, "--switch") as held:
            has(a.run("admin promote --yes"), "loses nothing")
            held.ends(REFUSED)
        equal(writable(a, b), [True, False])


def of_two_switchovers_one_wins():
    with two_clusters(1) as (a, b):
        with Held(a, b, PROMOTE, "--switch") as held:
            has(a.run("admin promote --dry-run"), "Nothing is missing up to")
            run_mirror(b, a, "--switch")
            held.ends(REFUSED)
        equal(writable(a, b), [True, False])
        with Held(a, b, SEAL, "--switch") as held:
            has(run_mirror(a, b, "--switch"), "Resumed")
            has(held.ends(REFUSED), "another command")
        equal(writable(a, b), [False, True])


def a_promotion_during_a_switchover_keeps_the_source_read_only():
    with two_clusters(1) as (a, b):
        with Held(a, b, STOP, "--switch") as held:
            a.run("put last 1")
            b.run("admin promote --yes")
            held.ends(REFUSED)
        has(run_mirror(a, b, "--switch", ok=REFUSED), "--overwrite")
        run_mirror(b, a, ok=REFUSED)
        equal(writable(a, b), [False, True])
        has(run_mirror(b, a, "--once", "--overwrite", rig.scratch()), "1 differing record")


def a_dead_node_matters_only_in_the_source():
    with two_clusters() as (a, b):
        a.run("put k 1")
        run_mirror(a, b, "--once")
        b.stop([2], signal.SIGKILL)
        a.run("put k 2")
        run_mirror(a, b, "--switch")
        equal(b.run("get k").strip(), "2")
        for i in 0, 1:
            wait_until("it is down", lambda: "down" in [n["state"] for n in b.status(i)["nodes"]])
        said = run_mirror(b, a, "--switch", ok=REFUSED)
        has(said, "n2 of the source is down")
        has(said, "writes were not stopped")
        equal(writable(a, b), [False, True])


def changes_are_followed_during_a_long_comparison():
    """Watches that waited for its end could be too old by then, and need the next comparison."""
    def has_arrived():
        return [b.quoit(0, "get", "-b", name, "new").stdout.strip()
                for name in ("default", "s")] == ["1", "2"]

    with rig.Cluster(3, tls=True) as a, rig.Cluster(1, tls=True) as b:
        a.create("s --by range")
        a.run("put -b s gone v")
        run_mirror(a, b, "--once")
        a.run("admin bucket set s --feed off")
        a.run("del -b s gone")
        a.fill("s", "k", 60000)
        a.run("admin bucket set s --feed 1h")
        a.run("admin user add slow --role admin")
        a.run("admin limit set --of-user slow --rate 300")  # for over three minutes
        with Mirror(a, b, "--switch", user="slow") as m:
            m.says("Comparing s")
            a.run("put new 1")
            a.run("put -b s new 2")
            wait_until("both puts arrive", has_arrived)
            equal(b.run("get -b s gone").strip(), "v", "what only the comparison deletes")
            a.run("admin limit remove --of-user slow")
            equal(m.wait(), 0, m.said())
            equal([m.said().count(words) for words in ("Comparing", "Caught up")], [1, 1])
        wait_equal(a, b)
        equal(writable(a, b), [False, True])


def a_target_that_must_be_compared_needs_all_its_nodes():
    with rig.Cluster(1) as a, rig.Cluster(3) as b:
        a.create("t --by list --listed acme,bolt")
        a.run("put -b t -", stdin="acme:1\tv\nbolt:1\tv\n")
        run_mirror(a, b, "-b", "t", "--once")
        a.run("put k 1")
        a.run("admin partitions drop t acme --yes")
        b.stop([2], signal.SIGKILL)
        for i in 0, 1:
            wait_until("it is down", lambda: "down" in [n["state"] for n in b.status(i)["nodes"]])
        said = run_mirror(a, b, "--switch", "-t", "3s", ok=REFUSED)
        equal((b.run("ls"), [s["bucket"] for s in b.status(0)["standbys"]]), ("", ["t"]))
        has(said, "default must be compared, which needs all nodes, and n2 of the target is down")
        has(run_mirror(a, b, "-b", "t", "--switch", "-t", "3s", ok=PARTIAL), "must be compared")
        equal(writable(a, b, bucket="t", key="bolt:1"), [True, False])


def a_tenant_moves_while_others_write():
    tenant = "-b", "users", "--prefix", "acme:"
    with two_clusters() as (a, b), connect(a) as db:
        for c in a, b:
            c.create("users --by list")
        a.run("put -b users acme bare")
        with trying(a, lambda db, n: db.bucket("users").put(f"acme:{n}", "v")) as done, \
                Repeating(lambda n: db.bucket("users").put("acme2:k", str(n))):
            goes_on(done)
            run_mirror(a, b, *tenant, "--switch")
        moved = set(b.run("ls -b users").split())
        check({"acme", *(f"acme:{n}" for n, _ in done)} <= moved, "a write is lost")
        equal(moved, set(a.run("ls -b users").split()) - {"acme2:k"})
        has(a.run("admin promote --yes", ok=NOT_FOUND), "--prefix acme")
        equal(writable(a, b, bucket="users", key="acme:x"), [False, True])
        equal(writable(a, b, bucket="users", key="other:x"), [True, True])
        a.run("admin promote --yes " + " ".join(tenant))
        equal(writable(a, bucket="users", key="acme:x"), [True])


def a_moved_tenant_is_dropped_without_becoming_writable():
    tenant, drop = ("-b", "users", "--prefix", "acme:"), "admin partitions drop users acme --yes"
    with two_clusters(1) as (a, b):
        a.create("users --by list")
        a.run("put -b users acme:1 v")
        with Held(a, b, PROMOTE, *tenant, "--switch") as held:
            for c in a, b:
                has(c.run(drop, ok=REFUSED), "standby")
            held.ends(0)
        a.run(drop)
        equal((a.run("ls -b users"), a.status(0)["standbys"]), ("", []))
        run_mirror(a, b, *tenant, "--switch", ok=REFUSED)
        equal(writable(a, b, bucket="users", key="acme:2"), [False, True])
        run_mirror(b, a, *tenant, "--switch")
        equal(sorted(a.run("ls -b users").split()), ["acme:1", "acme:2"])


ACME = "-b", "users", "--prefix", "acme:"


def move_acme(a, c):
    a.create("users --by list --listed acme,bolt --feed 1h")
    a.run("put -b users -", stdin="acme:1\told\nbolt:1\tv\n")
    run_mirror(a, c, *ACME, "--switch")


def writable_tenants(c, bucket="users"):
    return [name for name in ("acme", "bolt") if writable(c, bucket=bucket, key=f"{name}:1")[0]]


def a_moved_tenant_stays_read_only_through_switchover_promotion_and_failback():
    with two_clusters(1) as (a, b), rig.Cluster(1) as c:
        move_acme(a, c)
        with Held(a, b, SEAL, "--switch") as held:
            has(a.run("admin promote --yes", *ACME, ok=REFUSED), "whole bucket")
            held.ends(0)
        equal((writable_tenants(a), writable_tenants(b)), ([], ["bolt"]))
        has(b.run("put -b users acme:1 v", ok=REFUSED), c.endpoints)
        equal(b.run("get -b users acme:1").strip(), "old")
        run_mirror(b, a, "--once")
        a.run("admin promote --yes")
        equal(writable_tenants(a), ["bolt"])
        run_mirror(a, b, "--overwrite", rig.scratch() / "lost", "--once")
        c.run("put -b users acme:2 new")
        run_mirror(c, a, *ACME, "--switch")
        run_mirror(a, b, "--switch")
        equal(writable_tenants(b), ["acme", "bolt"])
        equal(b.run("get -b users acme:2").strip(), "new")
        with Held(b, c, SEAL, "-b", "users", "--prefix", "bolt:", "--switch", "--timeout", "60s"):
            has(" ".join(run_mirror(b, a, "--switch", ok=REFUSED).split()), "tenant bolt")


def a_moved_tenant_returns_from_the_trash_read_only():
    drop, undrop = "admin partitions drop users acme --yes", "admin partitions undrop users acme"
    with two_clusters(1) as (a, b), rig.Cluster(1) as c:
        a.run("admin trash --grace 1d")
        move_acme(a, c)
        for lines in (drop, undrop), ("admin bucket drop users --yes", "admin bucket undrop users"):
            for line in lines:
                a.run(line)
            equal((writable_tenants(a), a.run("get -b users acme:1").strip()), (["bolt"], "old"))
        run_mirror(a, b, "--once")
        a.run(drop + " --now")
        run_mirror(a, b, "--switch")  # the standby's trash keeps it
        has(a.run("admin partitions open users acme --yes", ok=REFUSED), "standby")
        b.run(undrop)
        equal(writable_tenants(b), ["bolt"])
        b.run(drop)
        run_mirror(c, b, *ACME, "--switch")
        equal(b.run("get -b users acme:1").strip(), "old")
        equal(writable_tenants(b), ["acme", "bolt"])
        for line in drop, "admin bucket copy users twin --kind strong --switch --yes":
            c.run("admin trash --grace 1d")
            c.run(line)


def a_bucket_that_a_move_creates_has_only_that_tenant():
    with two_clusters(1) as (a, c):
        for name, layout in ("shared", "list"), ("own", "list --listed acme"), ("range", "range"):
            a.create(f"{name} --by {layout} --feed 1h")
            a.run(f"put -b {name} -", stdin="acme:1\tv\nbolt:1\tv\n")
            run_mirror(a, c, "-b", name, "--prefix", "acme:", "--switch")
            equal(c.run(f"ls -b {name}").split(), ["acme:1"])
            equal((writable_tenants(a, name), writable_tenants(c, name)), (["bolt"], ["acme"]))


def after_a_switchover_a_tenant_moves_from_the_new_primary():
    with two_clusters(1) as (a, b), rig.Cluster(1) as c:
        a.create("users --by list --feed 1h")
        a.run("put -b users -", stdin="acme:1\tv\nbolt:1\tv\n")
        run_mirror(a, c, *ACME, "--once")
        run_mirror(a, b, "--switch")
        epoch = c.epoch(0)
        has(run_mirror(a, c, *ACME, "--switch", ok=REFUSED), b.endpoints)
        has(run_mirror(b, c, *ACME, "--switch", ok=REFUSED), "--overwrite")
        equal(c.epoch(0), epoch, "the target's epoch")
        run_mirror(b, c, *ACME, "--overwrite", rig.scratch() / "lost", "--once")
        for tenant in "acme:", "bolt:":
            run_mirror(b, c, "-b", "users", "--prefix", tenant, "--switch")
        equal([writable_tenants(x) for x in (a, b, c)], [[], [], ["acme", "bolt"]])


def a_moved_tenant_stays_read_only_in_a_restore_and_a_copy():
    folder = rig.scratch() / "runs"
    with two_clusters(1) as (a, b), rig.Cluster(1) as c:
        move_acme(a, c)
        a.run("backup -b users", folder)
        has(b.quoit(0, "restore", folder).stderr, "tenant acme")
        equal(writable_tenants(b), ["bolt"])
        c.run("restore --missing", folder, *ACME)  # its home
        equal(writable(c, bucket="users", key="acme:1"), [True])
        for options in "--kind lww", "--overwrite":
            a.run(f"admin bucket copy users twin --yes {options}")
            equal(writable_tenants(a, "twin"), ["bolt"])
        a.run("admin bucket drop twin --yes")
        for options in "--kind lww --switch", "--by hash":
            has(a.run(f"admin bucket copy users twin --yes {options}", ok=REFUSED), "tenant acme")


def a_moved_tenant_is_read_only_before_its_records_arrive():
    folder = rig.scratch() / "runs"
    with two_clusters(1) as (a, c):
        move_acme(a, c)
        a.run("backup -b users", folder)
        for name, line in (("back", f"restore {folder} -b users --as back"),
                           ("twin", "admin bucket copy users twin --yes --kind strong")):
            with held_at_put(a, *line.split()) as command:
                equal(writable_tenants(a, name), ["bolt"], line)
                command.kill()
            equal(writable_tenants(a, name), ["bolt"], line)
            equal([s["state"] for s in a.status(0)["standbys"] if s["bucket"] == name],
                  ["detached"])
            a.run(line.replace("--kind strong", ""), "--overwrite")
            equal((records(a, name), writable_tenants(a, name)), (records(a, "users"), ["bolt"]))
            with a.client() as client:
                equal([s.mirror for s in client.call(standby={}).standbys if s.mirror], [])


def a_restore_that_is_killed_after_any_order_leaves_a_moved_tenant_read_only():
    def passes(is_request, body):
        request = a.pb.Request.FromString(body) if is_request else None
        if request and request.standby.order == SET:
            orders.add(request.standby.SerializeToString())
            if len(orders) == n:
                command.kill()
                raise ConnectionAbortedError
        return body
    folder = rig.scratch() / "runs"
    with two_clusters(1) as (a, c):
        move_acme(a, c)
        a.run("backup -b users", folder)
        for n in itertools.count(1):
            orders, name = set(), f"back{n}"
            line = f"restore {folder} -b users --as {name}"
            with contextlib.closing(Proxy(a.host, a.clients[0], passes)) as proxy, \
                    subprocess.Popen([a.command, "--direct", "-e", proxy.address, "-q",
                                      *line.split()], env=rig.ENV) as command:
                if command.wait(START_S) == 0:
                    break
            equal(writable(a, bucket=name, key="acme:1"), [False], f"before order {n}")
            a.run(line, "--overwrite")
            equal((records(a, name), writable_tenants(a, name)), (records(a, "users"), ["bolt"]))
        with a.client() as client:
            equal({(s.prefix, s.mirror) for s in client.call(standby={}).standbys}, {(b"acme", 0)})


def a_restore_of_other_keys_creates_a_moved_tenant_read_only():
    folder = rig.scratch() / "runs"
    with two_clusters(1) as (a, b), rig.Cluster(1) as c:
        move_acme(a, c)
        a.run("backup -b users", folder)
        for prefix, found in ("bolt:", ["bolt:1"]), ("acme:", ["acme:1", "bolt:1"]):
            b.run(f"restore -b users --prefix {prefix}", folder)
            equal((sorted(b.run("ls -b users").split()), writable_tenants(b)), (found, ["bolt"]))


def a_moved_tenant_that_was_dropped_comes_back_read_only():
    folder = rig.scratch() / "runs"
    with two_clusters(1) as (a, c):
        move_acme(a, c)
        a.run("backup -b users", folder)
        for keys in "--prefix acme:1", "--start a --end c":
            a.run("admin partitions drop users acme --yes")
            a.run(f"restore -b users --missing {keys}", folder)
            equal((a.run("get -b users acme:1").strip(), writable_tenants(a)), ("old", ["bolt"]))
        a.run("admin promote -b users --prefix acme --yes")  # as the restore advises
        equal(writable_tenants(a), ["acme", "bolt"])


def a_restore_that_would_change_a_moved_tenant_changes_nothing():
    folder = rig.scratch() / "runs"
    with two_clusters(1) as (a, c):
        a.create("users --by list")
        for value in "older", "old":
            a.run("put -b users -", stdin=f"acme:1\t{value}\nacmes:1\t{value}\n")
            a.run("backup -b users", folder)
        run_mirror(a, c, *ACME, "--switch")
        for mode in "--overwrite", "--replace":
            a.run("put -b users acmes:1 new")
            has(a.run(f"restore --run 1 {mode}", folder, ok=REFUSED), "the tenant acme of users")
            equal(a.run("get -b users acmes:1").strip(), "new")
            a.run(f"restore {mode}", folder)
            equal(a.run("get -b users acmes:1").strip(), "old")


def after_a_promotion_the_old_source_is_exported_first():
    folder = rig.scratch() / "lost"
    with two_clusters(1) as (a, b):
        a.run("put -", stdin="same\t1\nboth\t1\n")
        with Mirror(a, b) as m:
            m.says("Caught up")
            b.run("admin promote", ok=USAGE)
            has(b.run("admin promote --dry-run"), "last caught up at")
            equal(writable(b), [False])
            told = b.told("admin promote --yes")
            equal(m.wait(), REFUSED, "the service's exit code")
        row, = told["promoted"]
        check(0 < row["complete_ms"] <= row["caught_up_ms"], row)
        equal({*told, *(f"promoted[].{name}" for name in row)},
              set(documented(Path(__file__).resolve().parents[3], "Promotion")))
        has(b.run("admin promote --yes"), "already")
        a.run("put both a --ttl 1h")
        a.run("put only a --sort s")
        b.run("put -", stdin="both\tb\nnew\tb\n")
        before, lost = records(a, "default"), records(a, "default") - records(b, "default")
        for pair in (a, b), (b, a):
            has(run_mirror(*pair, ok=REFUSED), "--overwrite")
        run_mirror(b, a, "--overwrite", ok=USAGE)
        has(run_mirror(b, a, "--overwrite", folder / "no" / "such", ok=1), "cannot write")
        a.run("put same 1")
        for step in (lambda _, request: request.HasField("get")), SEAL:
            with Held(b, a, step, "--overwrite", folder):
                pass
            run_mirror(b, a, ok=REFUSED)
            equal((writable(a), records(a, "default")), ([False], before))
        for _ in range(2):
            run_mirror(b, a, "--overwrite", folder, "--once")
        wait_equal(a, b)
        files = list(folder.glob("*.jsonl"))
        equal([sorted(file.read_text().splitlines()) for file in files], [sorted(lost)] * 2)
        b.create("rescued")
        b.run(f"import -b rescued --jsonl {files[0]}")
        equal(records(b, "rescued"), lost)


def a_failback_exports_and_drops_the_buckets_that_only_the_old_source_has():
    folder = rig.scratch() / "lost"
    with two_clusters(1) as (a, b):
        a.create("dropped --feed 1h")
        run_mirror(a, b, "--once")
        a.create("unsent --by range --kind strong")
        b.run("admin promote --yes")
        b.run("admin bucket drop dropped --yes")
        for name in "dropped", "unsent":
            a.run(f"put -b {name} k v --sort s --ttl 1h")
        lost = {name: records(a, name) for name in ("dropped", "unsent")}
        run_mirror(b, a, "-b", "default", "--overwrite", folder, "--once")
        equal(records(a, "unsent"), lost["unsent"])
        has(run_mirror(b, a, "--overwrite", folder, "--once"), "has the bucket unsent")
        equal({file.name.split(".")[0]: set(file.read_text().splitlines())
               for file in folder.iterdir()}, lost)
        equal(bucket_names(a), ["default"])


def the_environment_does_not_narrow_a_change_of_roles_to_one_bucket():
    def run(line, ok):
        p = subprocess.run(line, env={**rig.ENV, "QUOIT_BUCKET": "users"}, capture_output=True,
                           text=True, stdin=subprocess.DEVNULL)
        equal(p.returncode, ok, p.stderr)
        has(p.stderr, "QUOIT_BUCKET")

    with two_clusters(1) as (a, b):
        a.create("users")
        for options in ["--switch"], ["--overwrite", rig.scratch() / "lost", "--once"]:
            run(mirror_line(a, b, *options), REFUSED)
        equal(bucket_names(b), ["default"])
        run(mirror_line(a, b, "--once"), 0)
        run(mirror_line(a, b, "--switch"), 0)  # the target has no other standby
        run(mirror_line(b, a, "--switch"), 0)
        run_mirror(a, b, "--once")
        run(mirror_line(a, b, "--switch"), REFUSED)
        run([b.command, "-e", b.endpoints, "admin", "promote", "--yes"], REFUSED)
        equal(writable(a, b, bucket="users"), [True, False])
        b.run("admin promote --yes")
        run(mirror_line(b, a, "--overwrite", rig.scratch() / "lost", "--once"), REFUSED)
        equal(writable(a, bucket="users"), [True])


def a_tenant_that_has_moved_away_tears_no_backup():
    with two_clusters(1) as (a, c):
        a.create("users --by list --kind strong --feed 1h")
        a.run("put -b users acme:1 v")
        run_mirror(a, c, *ACME, "--switch")
        has(a.run("backup --consistent", rig.scratch() / "runs"), "complete and consistent")


def a_promotion_warns_of_an_unfinished_first_copy():
    with two_clusters(1) as (a, b):
        a.run("put unsent 1")
        with Held(a, b, lambda _, request: b"unsent" in request.SerializeToString()) as held:
            has(b.run("admin promote --dry-run"), "NEVER COMPLETED")
            p = b.quoit(0, "admin", "promote", "--yes", "-o", "json")
            has(p.stderr, "NEVER COMPLETED")
            equal(json.loads(p.stdout)["promoted"][0]["caught_up_ms"], None)
            held.ends(REFUSED)
        b.run("get unsent", ok=NOT_FOUND)


def fencing_tokens_grow_although_the_source_is_ahead():
    with rig.Cluster(1, clocks={0: 10}) as a, rig.Cluster(1) as b:
        a.create("bank --kind strong")
        has(run_mirror(a, b, "--switch", ok=REFUSED), "--reset-fencing-tokens")
        old = token(a)
        run_mirror(a, b, "--once")
        p = subprocess.run([b.command, "-e", b.endpoints, "admin", "promote", "-q", "--yes"],
                           env=rig.ENV, capture_output=True, text=True, check=True)
        has(p.stderr, "waiting until")
        check(token(b) > old, "the token fell")
    with rig.Cluster(1, clocks={0: 1.5}) as a, rig.Cluster(1) as b:
        a.create("bank --kind strong")
        with Held(a, b, STOP, "--switch") as held:
            old = token(a)
            held.ends(0)
        check(token(b) > old, "the token fell")
    with rig.Cluster(1, clocks={0: 3600}) as a, rig.Cluster(1) as b:
        run_mirror(a, b, "--once")
        has(b.run("admin promote --yes", ok=REFUSED), "--reset-fencing-tokens")
        b.run("admin promote --dry-run --reset-fencing-tokens")
        run_mirror(a, b, "--switch", "--reset-fencing-tokens")


if __name__ == "__main__":
    main([a_switchover_under_load_loses_nothing, the_way_back_rewrites_nothing,
          the_drain_carries_every_kind_of_change, the_drain_carries_writes_that_one_replica_has,
          the_drain_carries_a_commit_whose_intents_are_unresolved,
          writes_stop_only_after_the_index_builds,
          a_moved_tenant_is_dropped_without_becoming_writable,
          a_moved_tenant_stays_read_only_through_switchover_promotion_and_failback,
          a_moved_tenant_returns_from_the_trash_read_only,
          a_bucket_that_a_move_creates_has_only_that_tenant,
          after_a_switchover_a_tenant_moves_from_the_new_primary,
          a_moved_tenant_stays_read_only_in_a_restore_and_a_copy,
          a_moved_tenant_is_read_only_before_its_records_arrive,
          a_restore_that_is_killed_after_any_order_leaves_a_moved_tenant_read_only,
          a_restore_of_other_keys_creates_a_moved_tenant_read_only,
          a_moved_tenant_that_was_dropped_comes_back_read_only,
          a_restore_that_would_change_a_moved_tenant_changes_nothing,
          draining_waits_for_every_member_and_keeps_the_fence_versions,
          a_rerun_finishes_after_a_kill_at_each_step, a_switchover_that_fails_resumes_the_source,
          a_killed_switchover_lasts_in_the_source_until_the_rerun,
          of_two_switchovers_one_wins, a_promotion_during_a_switchover_keeps_the_source_read_only,
          changes_are_followed_during_a_long_comparison,
          a_target_that_must_be_compared_needs_all_its_nodes,
          a_dead_node_matters_only_in_the_source, a_tenant_moves_while_others_write,
          after_a_promotion_the_old_source_is_exported_first,
          a_failback_exports_and_drops_the_buckets_that_only_the_old_source_has,
          the_environment_does_not_narrow_a_change_of_roles_to_one_bucket,
          a_tenant_that_has_moved_away_tears_no_backup,
          a_promotion_warns_of_an_unfinished_first_copy,
          fencing_tokens_grow_although_the_source_is_ahead], sys.argv[4:])
