#!/usr/bin/python3
"""`quoit admin bucket copy`, while clients write, and when it or a node dies at any step.

    test_bucket_copy.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE SCHEMAS       prints TAP
"""

import contextlib
import datetime
import json
import random
import select
import signal
import socket
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path

import rig
from client import frame
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from partition_nodes import NOT_FOUND, OK, REFUSED, USAGE, Repeating
from python_clients import load, raises

QUOIT = Path(sys.argv[2]).resolve()
load(sys.argv[3])
import quoit  # noqa: E402

PB = rig.schemas()
SMALL = ["--purge-age", "2s"]
PREFIXES = "bpx"  # of the writers' keys
UNKNOWN, DENIED, INTERRUPTED = 6, 7, 130


class Small(rig.Cluster):
    def options(self, _):
        return SMALL

    def connect(self):
        return quoit.connect([f"{self.host}:{port}" for port in self.clients], timeout=60)

    def create_small(self, name):
        """With two partitions: a copy reads each many times, and the shared ring has many."""
        self.run(f"admin bucket create {name} --by hash --parts 2")

    def bucket(self, name):
        return self.told(f"admin bucket show {name}")

    def copy(self, line, ok=OK):
        """Returns its words, with single blanks."""
        return " ".join(self.run(f"admin bucket copy {line} --yes", ok=ok).split())

    def records(self, name):
        return sorted(self.run(f"export -b {name} --jsonl").splitlines())


class Relay:
    """Stands between a copy and n0. It holds back the first request that `is_held` is true of, and
    all behind it, until go_on(); or it swallows that one request and its repeats, if `loses`.
    With `is_old`, the copy does not name its target to the node, like that of version 0.3. Its
    pause has no time limit either, unless `has_limit`: a test may hold it for any time."""

    def __init__(self, c, line, is_held, *more, loses=False, is_old=False, has_limit=False):
        self.node, self.is_held, self.loses = (c.host, c.clients[0]), is_held, loses
        self.is_old, self.has_limit = is_old, has_limit
        self.has_held, self.goes_on, self.requests = threading.Event(), threading.Event(), []
        self.listener = socket.create_server((c.host, 0))
        self.is_ending = False
        threading.Thread(target=self.serve, daemon=True).start()
        self.command = subprocess.Popen(
            [QUOIT, "--direct", "-e", f"{c.host}:{self.listener.getsockname()[1]}", "admin",
             "bucket", "copy", *line.split(), "--yes", *more],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def serve(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.relay, args=self.listener.accept()[:1],
                                 daemon=True).start()

    def relay(self, client):
        with client, socket.create_connection(self.node) as node, contextlib.suppress(OSError):
            for end in client, node:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                source = select.select([client, node], [], [])[0][0]
                if not (header := source.recv(4, socket.MSG_WAITALL)):
                    return
                body = source.recv(struct.unpack(">I", header)[0], socket.MSG_WAITALL)
                if source is node:
                    client.sendall(frame(body))
                elif self.passes(request := PB.Request.FromString(body)):
                    if IS_PAUSE(request) and not self.has_limit:
                        request.bucket.pause_limit_ms = 0
                        body = request.SerializeToString()
                    node.sendall(frame(body.replace(b" copy ", b" .... ") if self.is_old else body))

    def passes(self, request):
        self.requests.append(request)
        if self.is_held(request):
            self.has_held.set()
            if self.loses:
                return False
        if self.has_held.is_set() and not self.loses:
            self.goes_on.wait()
        return not self.is_ending

    def __enter__(self):
        wait_until("the copy has come to its step",
                   lambda: self.has_held.is_set() or self.command.poll() is not None)
        if not self.has_held.is_set():
            raise AssertionError("it has ended:\n" + self.command.communicate()[0])
        return self

    def go_on(self):
        self.goes_on.set()

    def ends(self, code):
        self.go_on()
        said = self.command.communicate(timeout=START_S)[0]
        equal(self.command.returncode, code, f"it said {said!r}; exit code")
        return " ".join(said.split())

    def __exit__(self, *_):
        """Kills it, if it still runs. What was held back is lost."""
        self.command.kill()
        self.command.wait()
        self.is_ending = True
        self.go_on()
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def is_order(name):
    return lambda r: r.HasField("bucket") and r.bucket.order == PB.BucketOrder.Value(name)


def after(first, then, until=lambda _: False):
    """A request of the kind `then` behind one of the kind `first`, with no `until` between."""
    has_seen = False

    def is_it(request):
        nonlocal has_seen
        found = has_seen and then(request)
        has_seen = (has_seen or first(request)) and not until(request)
        return found
    return is_it


def in_pause(then):
    return after(IS_PAUSE, then, is_order("BUCKET_RESUME"))


def is_put(request):
    return request.HasField("timed_put")


def is_comparison(request):
    return request.HasField("select") or request.HasField("range")


def is_last_catch_up(request):
    return request.HasField("changes") and request.changes.wait_ms == 0


IS_PAUSE, IS_SWITCH = is_order("BUCKET_PAUSE"), is_order("BUCKET_SWITCH")


class Writer(Repeating):
    """Puts and deletes keys of its own, and knows what each must be. No write may fail."""

    def __init__(self, bucket, prefix):
        super().__init__(self.write)
        self.bucket, self.prefix, self.expected, self.longest_s = bucket, prefix, {}, 0

    def write(self, n):
        # Each key is written a few times and then never again, so no later write hides a loss.
        key = f"{self.prefix}:{n // 3 - random.randrange(4)}".encode()
        began = time.monotonic()
        if n % 4 == 3:
            self.bucket.delete(key)
            self.expected.pop(key, None)
        else:
            self.bucket.put(key, str(n))
            self.expected[key] = str(n).encode()
        self.longest_s = max(self.longest_s, time.monotonic() - began)
        time.sleep(0.002)  # paces the load

    def verify(self):
        found = {r.key: r.value for r in self.bucket.scan(prefix=self.prefix + ":")}
        equal(set(found.items()) ^ set(self.expected.items()), set(), "records that differ")


@contextlib.contextmanager
def writers(c, name):
    """They write before, in and after the block."""
    with c.connect() as db:
        all_ = [Writer(db.bucket(name), prefix) for prefix in PREFIXES]
        with contextlib.ExitStack() as stack:
            for w in all_:
                stack.enter_context(w).wait_round()
            yield
            for w in all_ * 2:
                w.wait_round()
        for w in all_:
            w.verify()
        print(f"# {sum(w.n for w in all_)} writes; the longest took "
              f"{max(w.longest_s for w in all_):.2f} s", flush=True)


def a_hashed_bucket_becomes_a_range_bucket_while_clients_write(c):
    c.create("orders --feed 1h")
    c.fill("orders", "old:", 2000, 20)
    old = c.bucket("orders")
    with writers(c, "orders"):
        told = c.told("admin bucket copy orders orders2 --by range --at g,n,t --switch --yes")
    check(told["switched"] and told["records"] >= 2000 and told["paused_ms"] > 0, told)
    new = c.bucket("orders")
    equal((new["scheme"], new["feed_ms"], new["paused"]), ("range", 3600000, False))
    equal((c.bucket("orders2")["id"], c.bucket("orders2")["feed_ms"]), (old["id"], 3600000))
    equal(c.run("ls -b orders old:").split(), sorted(f"old:{i}" for i in range(2000)))

    has(c.copy("orders orders2 --by range --at g,n,t --switch --overwrite", REFUSED), "is done")
    has(c.copy("orders2 orders --overwrite", REFUSED), "orders2 is retired")
    has(c.copy("orders2 orders --switch --overwrite", REFUSED), "orders2 is retired")
    for prefix in PREFIXES:
        c.run(f"del -b orders --prefix {prefix}: --yes")
    with writers(c, "orders"):
        c.copy("orders orders2 --switch --back")
    equal((c.bucket("orders")["id"], c.count("orders", "old:")), (old["id"], 2000))


def a_bucket_becomes_strong_and_lww_again_with_other_replicas(c):
    c.create("kinds --by hash --parts 2 --ttl 1d")
    with writers(c, "kinds"):
        has(c.copy("kinds kinds2 --kind strong --by list --switch"),
            "The change feed of kinds is turned on")
        equal(c.run("add -b kinds counter 5"), "5\n")
        equal([c.bucket("kinds")[name] for name in ("kind", "ttl_ms", "feed_ms")],
              ["strong", 86400000, None])
        equal(c.bucket("kinds2")["feed_ms"], None, "the feed that was turned on for the copy")
        p = c.quoit(0, *"admin bucket copy kinds kinds3 --kind lww --by hash --replicas 2 "
                        "--switch --yes".split())
        equal(p.returncode, OK, p.stderr)
        has(p.stderr, "kinds3 is not strong")
    equal([len(p["nodes"]) for p in c.partitions("kinds").values()], [2])
    equal((c.bucket("kinds")["kind"], c.run("get -b kinds counter").strip()), ("lww", "5"))


def a_bank_keeps_its_sum_and_a_lock_its_holder(c):
    c.create("bank --kind strong --by hash --parts 4")
    accounts = [f"{who}:{i}" for who in "az" for i in range(4)]
    with c.connect() as db:
        bank = db.bucket("bank")
        bank.put_many({a: "1000" for a in accounts})

        def transfer(_):
            payer, payee = random.sample(accounts, 2)
            txn = bank.transaction()
            txn.add(payer, -1)
            txn.add(payee, 1)
            txn.add("transfers", 1)
            txn.commit()

        def audit(_):
            txn = bank.transaction()
            for a in accounts:
                txn.get(a)
            equal(sum(map(int, txn.commit())), 8000, "the sum")
            time.sleep(0.02)  # paces the load

        with bank.lock("lock", ttl=30) as lease, Repeating(transfer) as t, Repeating(audit) as a:
            token = lease.token
            t.wait_round()
            c.copy("bank bank2 --by range --at m --switch")
            for load_ in t, t, a, a:
                load_.wait_round()
            raises(quoit.LockTimeout, "lock", bank.lock("lock", wait=0).__enter__)
        audit(0)
        equal(int(bank.get("transfers")), t.n, "transfers")
        with bank.lock("lock", wait=0) as lease:
            check(lease.token > token, "the next holder's token is higher")
    equal([c.bucket("bank")[name] for name in ("kind", "scheme")], ["strong", "range"])


def records_keep_their_bytes_and_moments_and_a_rerun_leaves_no_other(c):
    c.create_small("lives")
    c.create("lives2 --by list --ttl 1h")
    with c.connect() as db:
        lives = db.bucket("lives")
        lives.put("never", b"")
        lives.put("soon", b"\0\xff", sort=b"\0s", ttl=datetime.timedelta(days=2))
        lives.put_many({f"gone{i}": "x" for i in range(1500)})
        has(c.copy("lives lives2"), "both are equal")
        check(c.records("lives") == c.records("lives2"), "the copy is equal")
        has(c.copy("lives lives2", REFUSED), "quoit admin bucket copy lives lives2 --overwrite")
        lives.delete_range(prefix="gone")
        for i in range(5):  # more than one call can get
            db.bucket("lives2").put(f"large{i}", b"x" * (7 << 20))
        db.bucket("lives2").put("soon", "x", sort="other")
        equal(c.told("admin bucket copy lives lives2 --overwrite --yes")["changes"], 1506)
        check(c.records("lives") == c.records("lives2"), "the second copy is equal")
        equal(db.bucket("lives2").get_record("never").expires, None)
    for name in "lives", "lives2":
        c.run(f"admin bucket drop {name} --yes")


def the_comparison_mends_a_copy_that_is_wrong(c):
    c.create_small("right")
    c.fill("right", "k", 20)
    with Relay(c, "right right2 --by range --switch", after(is_put, is_comparison)) as copy:
        c.run("del -b right2 k1")
        c.run("put -b right2 k2 other")
        c.run("put -b right2 k3 v --ttl 1d")
        c.run("put -b right2 extra v")
        has(copy.ends(OK), "the differences are fixed")
    equal(c.records("right"), c.records("right2"))
    equal(c.count("right", ""), 20)


def hashes_and_sets_are_copied_compared_and_mended_with_their_type(c):
    """All values have the same bytes."""
    values = {"h": quoit.Hash({"a": "b"}), "s": quoit.Set({"a", "b"}), "t": "1:a,1:b,"}
    c.run("admin bucket create typed --kind strong --by hash --parts 2")
    with c.connect() as db:
        for key, value in values.items():
            db.bucket("typed").put(key, value, ttl=3600)
        c.copy("typed typed1 --by range")
        equal(c.records("typed1"), c.records("typed"))
        with Relay(c, "typed typed2 --by range --switch", after(is_put, is_comparison)) as copy:
            for record, other in zip(sorted(db.bucket("typed").scan(), key=lambda r: r.key), "sth"):
                db.bucket("typed2").put(record.key, values[other], ttl=record.expires)
            db.bucket("typed2").put("extra", values["h"])
            has(copy.ends(OK), "the differences are fixed")
        equal([(r.key, r.type) for r in sorted(db.bucket("typed").scan(), key=lambda r: r.key)],
              [(b"h", "hash"), (b"s", "set"), (b"t", "string")])
    equal(c.records("typed"), c.records("typed1"))


def the_pause_takes_the_last_writes_from_each_replica_and_reads_no_bucket(c):
    c.create_small("last")
    c.fill("last", "k", 20)
    with Relay(c, "last last2 --by range --switch", IS_PAUSE) as copy:
        c.run("put -b last -", stdin="k1\tlate\nnew\tlate\n")
        c.run("del -b last k2")
        copy.ends(OK)
    equal(c.records("last"), c.records("last2"))
    equal((c.run("get -b last new").strip(), c.count("last", "k")), ("late", 19))
    begin = max(i for i, r in enumerate(copy.requests) if IS_PAUSE(r))
    paused = copy.requests[begin:]
    equal({r.catch_up.since.replica for r in copy.requests if r.HasField("catch_up")}, {0, 1, 2, 3})
    equal(len({r.changes.node for r in paused if is_last_catch_up(r)}), 3, "nodes that were read")
    equal([r for r in paused if is_comparison(r) or r.HasField("catch_up")], [])


def partitions_that_are_dropped_meanwhile_leave_the_copy(c):
    c.create("cut --by range --at m")
    c.fill("cut", "a", 10)
    c.fill("cut", "z", 10)
    with Relay(c, "cut cut2 --by hash --switch", IS_PAUSE) as copy:
        c.run("admin partitions drop cut --start m --yes")
        has(copy.ends(OK), "Resumed")
    equal((c.bucket("cut")["scheme"], c.count("cut", "a"), c.count("cut", "z")), ("hash", 10, 0))


def a_key_that_the_scheme_cannot_take_stops_it_before_any_pause(c):
    c.create_small("odd")
    with c.connect() as db:
        for n, (key, scheme, words) in enumerate([
                (b"us:1", "list --listed eu --only-listed", "us:1: "),
                (b"x" * 65 + b":1", "list", "64"), (b"a\0b", "range", r"a\x00b: ")]):
            db.bucket("odd").put(key, "v")
            p = c.quoit(0, *f"admin bucket copy odd odd{n} --by {scheme} --switch --yes".split())
            said = " ".join(p.stderr.split())
            equal(p.returncode, REFUSED, said)
            for part in f"odd{n} rejects the key", words, f"odd{n} --switch --overwrite":
                has(said, part)
            check("Pausing" not in p.stdout, p.stdout)
            db.bucket("odd").delete(key)
    equal([c.bucket("odd")[name] for name in ("scheme", "feed_ms")], ["hash", None])


def mistakes_change_nothing(c):
    c.create("plain")
    copy = "admin bucket copy"
    c.refuses([(f"{copy} plain --yes", USAGE, "needs two names"),
               (f"{copy} plain plain --yes", USAGE, "a name of its own"),
               (f"{copy} plain a/b --yes", USAGE, "a/b"),
               (f"{copy} plain p2 --kind lww", USAGE, "--yes copies the bucket"),
               (f"{copy} plain p2 --at m --yes", USAGE, "add --by range"),
               (f"{copy} plain p2 --replicas 2 --yes", USAGE, "add --by hash"),
               (f"{copy} plain p2 --keep 9d --yes", USAGE, "need --by time"),
               (f"{copy} plain p2 --back --yes", USAGE, "--back goes with --switch"),
               ("admin bucket show plain p2", USAGE, "too many arguments"),
               (f"{copy} nothing p2 --kind lww --yes", NOT_FOUND, "there is no bucket nothing"),
               (f"{copy} plain p2 --yes", NOT_FOUND, "quoit admin bucket create p2"),
               (f"{copy} plain default --switch --yes", REFUSED, "cannot be cut over"),
               (f"{copy} default plain --switch --yes", REFUSED, "cannot be cut over"),
               (f"{copy} plain p2 --kind lww --switch --back --yes", REFUSED, "has replaced")])
    epoch = c.epoch(0)
    has(c.run(f"{copy} plain p2 --by range --switch --dry-run"), "Bucket p2 is created")
    c.asks(f"{copy} plain p2 --by range --switch", "Copy and cut over?", "n")
    equal(c.epoch(0), epoch, "epoch")
    c.run("put greeting hello")
    c.copy("default plain")
    equal(c.run("get -b plain greeting").strip(), "hello")


def options_change_only_what_they_name(c):
    """test_properties.py has the other properties."""
    c.create("mixed --by range --at m --split-rate 900")
    c.run("admin partitions pin mixed --start m --replicas 3 --yes")
    has(c.copy("mixed mixed2 --by hash", REFUSED), "Add --replicas N")
    told = c.told("admin bucket copy mixed mixed2 --replicas 2 --steward off --switch --yes")
    equal(told["differences"],
          [{"property": "replicas", "from": "m .. with 3", "to": "all keys with 2"},
           {"property": "--steward", "from": "on", "to": "off"}])
    equal({keys: len(p["nodes"]) for keys, p in c.partitions("mixed").items()},
          {".. m": 2, "m ..": 2})
    equal(c.bucket("mixed")["policy"], {**c.bucket("mixed2")["policy"], "steward": False})

    c.create("months --by time --every month")
    for scheme, period in ("", "month"), ("--by time --every day", "day"):
        p = c.quoit(0, *f"admin bucket copy months months2 {scheme} --keep 6m --dry-run".split())
        has(p.stderr, f"deletes each {period} only 6 min after its end")
        equal(p.stderr.count("deletes each"), 1, "warnings")

    c.create_small("holes")  # another bucket has other keys in the dropped half of the hashes
    c.run("admin partitions drop holes --yes --partition",
          str(c.partitions("holes")["1/2"]["partition"]))
    c.quoit(0, "put", "-b", "holes", "-", stdin="".join(f"{i}\tv\n" for i in range(60)))
    has(c.copy("holes holes2 --kind strong"), "closed keys 1/2 -> none")
    equal(c.records("holes2"), c.records("holes"))


def a_pin_that_is_set_during_the_copy_prevents_the_switch(c):
    c.run("admin tag n0 eu tag n1 eu tag n2 eu --yes")
    c.create("late --by list")
    c.fill("late", "eu:", 1)
    with Relay(c, "late late2 --kind strong --switch", is_put) as copy:
        c.run("admin partitions pin late eu --on eu --yes")
        has(copy.ends(REFUSED), "late was changed during the copy (pins: none -> eu on eu)")
    p = c.quoit(0, *"admin bucket copy late late2 --overwrite --dry-run -q".split())
    has(p.stderr, "late2 has other pins than late (eu on eu)")


def a_write_of_unknown_outcome_prevents_the_switch(c):
    c.create_small("doubt")
    c.fill("doubt", "k", 1)
    with Relay(c, "doubt doubt2 --kind strong --switch", is_put, "-t", "3s", loses=True) as copy:
        has(copy.ends(UNKNOWN), "quoit admin bucket drop doubt2")
    check(not any(map(IS_PAUSE, copy.requests)), "no pause was ordered")


def a_second_copy_into_a_bucket_is_refused_while_the_first_runs(c):
    for name in "one", "two":
        c.create_small(name)
        c.run(f"put -b {name} k {name}")
    with Relay(c, "one both --by range --switch", is_put, "--timeout", "60s") as first:
        has(c.copy("two both --overwrite", REFUSED), "another copy into both is running")
        c.copy("two other --by range")
        first.ends(OK)
    equal(c.run("get -b one k").strip(), "one")


def a_copy_that_has_ended_with_a_waiting_watch_is_no_rival(_):
    """The node lists the closed connection until it has answered the watch. In the shared cluster
    that takes less than the watch's whole wait."""
    with rig.cluster(1) as c:
        c.settle()
        c.run("admin bucket create again --by hash --parts 2")
        with Relay(c, "again again2 --by range --switch", IS_PAUSE) as killed:
            pass
        watch = [r for r in killed.requests if r.HasField("changes")][-1]
        watch.changes.wait_ms, watch.deadline_ms = 5000, 10000  # as the library's longest wait
        with socket.create_connection(killed.node) as node:
            node.sendall(frame(killed.requests[0].SerializeToString()))  # its hello
            node.recv(struct.unpack(">I", node.recv(4, socket.MSG_WAITALL))[0], socket.MSG_WAITALL)
            node.sendall(frame(watch.SerializeToString()))
        c.run("admin bucket copy again again2 --overwrite --yes")


def a_copy_that_another_has_overtaken_writes_nothing_into_the_bucket_in_use(c):
    c.create_small("twice")
    c.run("put -b twice k old")
    with Relay(c, "twice twice2 --by range", is_put, is_old=True) as late:
        c.copy("twice twice2 --switch")
        c.run("put -b twice k new")
        late.go_on()
        late.command.wait(START_S)
        equal(c.run("get -b twice k").strip(), "new")
        has(late.ends(REFUSED), "another copy has cut over")

    c.create_small("third")
    for name in "twice", "twice2":
        has(c.copy(f"third {name} --switch --overwrite", REFUSED), "copy into a new bucket")
        equal(c.count(name, ""), 1, f"records of {name}")
    c.run("put -b third k third")
    c.copy("third twice --overwrite")
    equal(c.run("get -b twice k").strip(), "third")


def a_node_may_restart_and_miss_writes_before_the_pause(c):
    c.create_small("missed")
    c.fill("missed", "k", 20)
    with Relay(c, "missed missed2 --kind strong --by hash --switch", IS_PAUSE) as copy:
        c.stop([2], signal.SIGKILL)
        c.run("put -b missed -", stdin="k1\tlate\nnew\tlate\n")
        c.run("del -b missed k2")
        c.start([2])
        c.settle()
        copy.ends(OK)
    equal(c.records("missed"), c.records("missed2"))
    equal((c.run("get -b missed new").strip(), c.count("missed", "k")), ("late", 19))


def is_paused(c, name):
    return c.bucket(name)["paused"]


def after_a_kill_at_any_step_one_command_mends_it(c):
    steps = [("put", is_put, False), ("compare", after(is_put, is_comparison), False),
             ("pause", IS_PAUSE, False),
             ("barrier", in_pause(is_order("BUCKET_LIST")), True),
             ("catch", in_pause(is_last_catch_up), True), ("switch", IS_SWITCH, True)]
    for name, is_step, pauses in steps:
        c.create_small(name)
        c.fill(name, "k", 5)
        line = f"{name} {name}2 --by range --switch"
        with Relay(c, line, is_step):
            pass
        equal(is_paused(c, name), pauses, f"killed at {name}: paused")
        if name == "catch":
            has(c.problem("paused", name)["advice"], f"quoit admin bucket resume {name}")
            c.run(f"admin bucket resume {name}")
        if name == "catch" or not pauses:
            c.run(f"del -b {name} k0")
        expected = c.records(name)
        said = c.copy(line + " --overwrite")
        equal("an earlier run had left" in said, pauses and name != "catch", said)
        equal((c.bucket(name)["scheme"], c.records(name)), ("range", expected))
        c.run(f"put -b {name} later v")

    c.create_small("done")
    with Relay(c, "done done2 --by range --switch", after(IS_SWITCH, lambda _: True)):
        pass
    c.run("put -b done later v")
    has(c.copy("done done2 --by range --switch --overwrite", REFUSED), "is done")
    equal((c.bucket("done")["scheme"], c.count("done", "")), ("range", 1))


def the_pause_of_a_killed_command_ends_by_itself(c):
    c.create_small("orphan")
    with Relay(c, "orphan orphan2 --by range --switch", in_pause(is_last_catch_up), has_limit=True):
        pass
    c.run("put -b orphan later v")
    equal(c.bucket("orphan")["scheme"], "hash")
    has(c.run("admin history"), "time limit")


def a_command_that_outlasts_its_pause_tries_again_and_loses_no_write(c):
    c.create_small("tardy")
    with Relay(c, "tardy tardy2 --by range --switch", IS_SWITCH, has_limit=True) as copy:
        c.run("put -b tardy late v")  # waits for the time limit
        has(copy.ends(OK), "Resumed")
    equal((c.bucket("tardy")["scheme"], c.run("get -b tardy late").strip()), ("range", "v"))


def a_signal_in_the_pause_resumes_the_bucket(c):
    c.create_small("calm")
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        with Relay(c, "calm calm2 --by range --switch", in_pause(is_last_catch_up)) as copy:
            copy.command.send_signal(number)
            copy.command.send_signal(number)  # as timeout(1) does
            said = copy.ends(INTERRUPTED)
        has(said, "calm is as it was")
        has(said, "calm2 is left behind as an incomplete copy: `quoit admin bucket drop calm2`"
            if number == signal.SIGINT else "calm2 is an incomplete copy")
        equal([c.bucket("calm")[name] for name in ("scheme", "paused", "feed_ms")],
              ["hash", False, None])


def a_pause_that_another_has_ended_switches_nothing(c):
    c.create_small("taken")
    with Relay(c, "taken taken2 --by range --switch", IS_SWITCH) as copy:
        c.run("admin bucket resume taken")
        c.run("put -b taken k v")
        has(copy.ends(REFUSED), "the pause has ended")
    equal((c.bucket("taken")["scheme"], c.count("taken", "")), ("hash", 1))


def a_node_that_dies_in_the_pause_ends_it_and_refuses_the_switch(c):
    c.create_small("frail")
    c.fill("frail", "k", 50)
    line = "frail frail2 --by range --switch"
    with Relay(c, line, in_pause(is_last_catch_up)) as copy:
        c.stop([2], signal.SIGKILL)
        said = copy.ends(REFUSED)
    for part in "Resumed", "n2 is down", "frail is as it was":
        has(said, part)
    c.run("del -b frail k0")
    epoch = c.epoch(0)
    has(c.copy(line + " --overwrite", REFUSED), "n2 is down")
    equal(c.epoch(0), epoch, "epoch")
    c.copy("frail frail3 --by hash")
    c.start([2])
    c.settle()
    with Relay(c, line + " --overwrite", IS_SWITCH) as copy:
        c.stop([1], signal.SIGKILL)
        copy.go_on()  # if the exchange fails by that, the next try is refused
        code = copy.command.wait(START_S)
    c.run("put -b frail later v")
    c.start([1])
    c.settle()
    equal((c.bucket("frail")["scheme"], c.count("frail", "")),
          ({OK: "range", REFUSED: "hash"}[code], 50))


def rights_follow_the_name_and_hidden_records_refuse_a_copy(_):
    with rig.cluster(1, tls=True, more=SMALL) as c:
        def run(line, user="root", ok=OK):
            p = c.quoit(0, *line.split(), user=user)
            equal(p.returncode, ok, f"`{line}` said {p.stdout + p.stderr!r}; exit code")
            return " ".join((p.stderr if ok else p.stdout).split())

        for line in ["admin bucket create shop --by hash",
                     "put -b shop eu:1 v", "put -b shop us:1 v",
                     "admin role add europe", "admin user add ada --role europe",
                     "admin role grant europe read,write --bucket shop --prefix eu:",
                     "admin role add boss", "admin role grant boss admin",
                     "admin user add bob --role boss,europe"]:
            run(line)
        copy = "admin bucket copy shop shop2 --by range --switch --yes"
        has(run(copy, "bob", DENIED), "you lack the read permission for all keys of shop")
        run(copy)
        equal(json.loads(run("admin bucket show shop -o json"))["scheme"], "range")
        run("put -b shop eu:2 v", "ada")
        equal(run("ls -b shop", "ada"), "eu:1 eu:2")
        run("get -b shop2 eu:1", "ada", DENIED)


def a_copy_reads_unfiltered_and_finds_a_first_partition_in_its_pause(c):
    c.create("closed --by list --listed gone --only-listed")
    c.run("admin partitions drop closed gone --yes")
    with Relay(c, "closed closed2 --by range --switch", IS_PAUSE) as copy:
        c.run("admin partitions open closed acme --yes")
        c.run("put -b closed acme:1 v")
        copy.ends(OK)
    equal(c.run("ls -b closed").split(), ["acme:1"])
    equal({r.mirror for r in copy.requests
           if r.WhichOneof("op") in ("select", "catch_up", "changes")}, {2**64 - 1})


TESTS = [a_hashed_bucket_becomes_a_range_bucket_while_clients_write,
         a_bucket_becomes_strong_and_lww_again_with_other_replicas,
         a_bank_keeps_its_sum_and_a_lock_its_holder,
         records_keep_their_bytes_and_moments_and_a_rerun_leaves_no_other,
         the_comparison_mends_a_copy_that_is_wrong,
         the_pause_takes_the_last_writes_from_each_replica_and_reads_no_bucket,
         partitions_that_are_dropped_meanwhile_leave_the_copy,
         a_key_that_the_scheme_cannot_take_stops_it_before_any_pause, mistakes_change_nothing,
         a_write_of_unknown_outcome_prevents_the_switch,
         a_second_copy_into_a_bucket_is_refused_while_the_first_runs,
         a_copy_that_has_ended_with_a_waiting_watch_is_no_rival,
         a_copy_that_another_has_overtaken_writes_nothing_into_the_bucket_in_use,
         a_node_may_restart_and_miss_writes_before_the_pause,
         after_a_kill_at_any_step_one_command_mends_it, a_signal_in_the_pause_resumes_the_bucket,
         the_pause_of_a_killed_command_ends_by_itself,
         a_command_that_outlasts_its_pause_tries_again_and_loses_no_write,
         a_pause_that_another_has_ended_switches_nothing,
         a_node_that_dies_in_the_pause_ends_it_and_refuses_the_switch,
         rights_follow_the_name_and_hidden_records_refuse_a_copy,
         hashes_and_sets_are_copied_compared_and_mended_with_their_type,
         options_change_only_what_they_name, a_pin_that_is_set_during_the_copy_prevents_the_switch,
         a_copy_reads_unfiltered_and_finds_a_first_partition_in_its_pause]

if __name__ == "__main__":
    with Small(3) as shared:
        shared.settle()
        sys.exit(run_all(chosen(TESTS, sys.argv[5:]), shared))
