#!/usr/bin/python3
"""Slow requests on real nodes: a replica, a leader, the node itself or its disk is held up, and the
entry must blame that. Trace ids from the protocol, the command and Python.

    test_slow.py QUOITD QUOIT PROTO_DIR [PYTHON_FOLDER]        prints TAP

A process is stopped for HELD_MS, which is the fault itself and no wait for a condition. A loaded
machine adds time to any part, so a part is checked only from below. Cases that stop another node
are timed: it must run again before the failure detector gives it up.
"""

import asyncio
import functools
import os
import secrets
import signal
import socket
import struct
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

import rig
from client import owners_of, partition_of
from doors import refused
from harness import START_S, check, chosen, equal, has, run_all, skip_if, timed, wait_until
from processes import held_before_poll, suspend, with_slow_writes
from python_clients import load, raises

PYTHON = [a for a in sys.argv[4:] if Path(a).is_dir()]
PB = rig.schemas()
BAD_REQUEST, DEADLINE, USAGE = 2, 11, 2
ONE, ALL = PB.LEVEL_ONE, PB.LEVEL_ALL
HELD_MS = 400
PARTS = ("queue", "disk", "replica", "leader")


class Cluster(rig.Cluster):
    def __init__(self, n, threshold):
        super().__init__(n, tls=True, monitors=True, workers=1, slow_request=threshold)

    def slow(self, i=0, limit=1000, **more):
        with self.client(i) as root:
            return root.call(activity={"parts": PB.ACTIVITY_SLOW, "limit": limit, **more})

    def entries(self, trace, i=0):
        """Of one trace id, once there is any."""
        def look():
            return [e for e in self.slow(i).slow if e.trace_id == trace]
        wait_until(f"a slow request with the trace id {trace.hex()}", look)
        return look()

    @contextmanager
    def holding(self, i, then_ms=HELD_MS):
        """Node i stands still during the block, and for some time more."""
        suspend(self.processes[i].pid, wait_until)
        try:
            yield
            time.sleep(then_ms / 1000)
        finally:
            self.processes[i].send_signal(signal.SIGCONT)


class SlowDisk(Cluster):
    """One node, each of whose writes takes HELD_MS."""

    wrap = ()

    def form(self):
        super().form()  # its files are made while the disk is fast
        self.stop()
        self.wrap = with_slow_writes(HELD_MS)
        super().form()
        wait_until("it takes writes", lambda: self.quoit(0, "put", "a", "b").returncode == 0)

    def program(self, i):
        return [*self.wrap, *super().program(i)]


def begin(client, **op):
    """Sends a request with a new trace id, and returns that when the node has begun with it."""
    trace = send(client, **op)
    ping = client.send(client.request(ping={}))
    equal(client.receive().id, ping, "the first answer")
    return trace


def send(client, **op):
    trace = secrets.token_bytes(16)
    client.send(client.request(trace_id=trace, **{"deadline_ms": 30000, **op}))
    return trace


def blames(entry, part, node="", least_ms=HELD_MS * 3 // 4):
    equal(sum(getattr(entry, p + "_us") for p in PARTS), entry.took_us, "sum of the parts")
    check(getattr(entry, part + "_us") >= least_ms * 1000, f"not the {part}:\n{entry}")
    if node:
        equal(entry.waited_for.decode(), node, f"who is blamed in\n{entry}")


def key_led_by(client, name, bucket):
    ring = client.ring()
    return next(key for key in (b"k%d" % n for n in range(1000))
                if owners_of(ring, partition_of(ring, key, bucket))[0].name == name)


# ---- where the time went ---------------------------------------------------------------------

@timed
def a_stopped_replica_is_named(c):
    c.wait_healthy()
    key = {"partition_key": b"secret-key", "sort_key": b"secret-sort"}
    with c.client(0) as k:
        ring = k.ring()
        partition = partition_of(ring, b"secret-key")
        k.put(b"secret-key", b"12345", b"secret-sort", level=ALL)
        with c.holding(2):
            traces = {"put": begin(k, put={"key": key, "value": b"12345", "level": ALL}),
                      "get": begin(k, get={"key": key, "level": ALL}),
                      "scan": begin(k, scan={"partition": partition, "level": ALL,
                                             "n_partitions": ring.n_partitions})}
        for op, trace in traces.items():
            (e,) = c.entries(trace, 1)
            blames(e, "replica", "n2")
            equal((e.node, e.op.decode(), e.bucket, e.partition, e.error, e.n_bytes, e.user),
                  (b"n0", op, 1, partition, 0, 5, b"root"))
            equal(e.client.decode(), "127.0.0.1:%d" % k.socket.getsockname()[1])
            equal((e.key, e.sort_key), (b"", b"") if op == "scan" else tuple(key.values()))
            line = next(x for x in c.log(0).splitlines() if trace.hex() in x)
            for field in (f"op={op} bucket=default outcome=OK", "waited_for=n2 user=root"):
                has(line, field)
    check("secret" not in c.log(0), "the log has a key")


@timed
def a_request_that_times_out_after_its_client_has_gone_is_kept(c):
    c.wait_healthy()
    with c.holding(2, 0):
        with c.client(0) as k:
            trace = begin(k, get={"key": k.key(b"gone"), "level": ALL}, deadline_ms=HELD_MS)
            address = "127.0.0.1:%d" % k.socket.getsockname()[1]
            k.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        wait_until("it is logged", lambda: trace.hex() in c.log(0))
    (e,) = c.entries(trace)
    equal((e.error, e.key, e.user, e.client.decode()), (DEADLINE, b"gone", b"root", address))


@timed
def a_stopped_leader_is_named(c):
    c.wait_healthy()
    with c.client(0) as k:
        bucket = k.bucket("CREATE", b"counters", kind="BUCKET_KIND_STRONG")[b"counters"]
        c.all_reach(k.ring_epoch)
        key = key_led_by(k, b"n1", bucket)
        with c.holding(1):
            trace = begin(k, update={"key": k.key(key, bucket=bucket), "kind": "UPDATE_ADD",
                                     "amount": 1})
        (e,) = c.entries(trace)
    blames(e, "leader", "n1")
    equal((e.op, e.bucket, e.key), (b"update", bucket, key))
    equal({e.bucket for e in c.slow(bucket=bucket).slow}, {bucket}, "buckets when one is asked for")


def a_node_that_stands_still_blames_its_queue(c):
    c.wait_healthy()
    with c.client(0) as k:
        k.ping()
        with c.holding(0):
            traces = [send(k, get={"key": k.key(b"a"), "level": ONE}),  # the short way
                      send(k, put={"key": k.key(b"b"), "value": b"v"}),
                      send(k, get={"key": k.key(b"c", bucket=99)})]  # refused at once
        for trace, key, error in zip(traces, [b"a", b"b", b"c"], [0, 0, 8]):
            (e,) = c.entries(trace)
            blames(e, "queue")
            equal((e.key, e.error), (key, error))


@timed
def a_reply_that_lay_unread_is_not_the_replicas_fault(c):
    c.wait_healthy()
    with c.client(0) as k:
        suspend(c.processes[2].pid, wait_until)
        try:
            trace = begin(k, get={"key": k.key(b"a"), "level": ALL})
            k.ping()  # the first ping may be answered before the get is written to n2
            with c.holding(0, 2 * HELD_MS):
                c.processes[2].send_signal(signal.SIGCONT)
                with c.client(2) as other:  # its only worker has replied to n0 before this
                    other.ping()
        finally:
            c.processes[2].send_signal(signal.SIGCONT)
        blames(c.entries(trace)[0], "queue")


@timed
def a_fresh_reply_does_not_hide_that_the_worker_was_held(c):
    """Nor does another request that it takes first, and with which it resends the get."""
    for scans_first in False, True:
        c.wait_healthy()
        with c.client(0) as k:
            suspend(c.processes[2].pid, wait_until)
            try:
                trace = begin(k, get={"key": k.key(b"a"), "level": ALL})
                k.ping()
                with held_before_poll(c.processes[0].pid, "worker-0"):
                    if scans_first:
                        send(k, scan={"partition": 0, "n_partitions": 64, "level": ONE})
                    time.sleep(2 * HELD_MS / 1000)
                    c.processes[2].send_signal(signal.SIGCONT)
                    with c.client(2) as other:
                        other.ping()
            finally:
                c.processes[2].send_signal(signal.SIGCONT)
            blames(c.entries(trace)[0], "queue")


def a_slow_disk_is_blamed(c):
    with c.client(0) as k:
        (e,) = c.entries(send(k, put={"key": k.key(b"a"), "value": b"v"}))
    blames(e, "disk")
    equal((e.replica_us, e.leader_us, e.waited_for), (0, 0, b""))


# ---- the threshold, the metric and the log ---------------------------------------------------

def below_the_threshold_nothing_is_kept(_):
    for threshold, ms in [("off", 0), ("1h", 3600000)]:
        with Cluster(1, threshold) as c, c.client(0) as k:
            k.ping()
            with c.holding(0, 150):
                send(k, get={"key": k.key(b"a")})
            k.receive()
            told = c.slow()
            equal((len(told.slow), told.nodes[0].slow_ms), (0, ms), f"with {threshold}")
            check("slow" not in c.log(0).replace(str(c.root), ""), c.log(0))


def a_flood_is_counted_and_bounded_and_hides_no_trace(c):
    c.wait_healthy()
    before = c.total("quoit_slow_requests_total", [0])
    with c.client(0) as k:
        k.ping()
        with c.holding(0):
            for _ in range(100):
                k.send(k.request(get={"key": k.key(b"flood"), "level": ONE}))
            traces = [send(k, get={"key": k.key(b"flood"), "level": ONE}) for _ in range(30)]
        for _ in range(130):
            k.receive()
    check(c.total("quoit_slow_requests_total", [0]) - before >= 130, "not all are counted")
    check(c.log(0).count("a request was slow") < 100, "each has a line")
    check(all(trace.hex() in c.log(0) for trace in traces), "a trace id is not in the log")
    times = [e.at_ms for e in c.slow(limit=7).slow]
    equal(times, sorted(times, reverse=True)[:7], "the newest seven")


# ---- trace ids -------------------------------------------------------------------------------

def a_trace_id_of_another_length_is_refused(c):
    with c.client(0) as k:
        has(refused(BAD_REQUEST, k.call, trace_id=b"short", get={"key": k.key(b"a")}), "trace_id")
        check(k.ping().serving, "the connection goes on")


def parent_of(trace):
    return f"00-{trace.hex()}-00f067aa0ba902b7-01"


def the_command_sends_the_flag_or_the_variable(c):
    def run(*args, **variables):
        return subprocess.run(
            [c.command, "--tls", c.folder_of("root"), "-e", c.address(0), "-t", "30s", *args],
            env={**os.environ, **variables}, text=True, capture_output=True,
            stdin=subprocess.DEVNULL, timeout=START_S)

    flag, variable, unused = (secrets.token_bytes(16) for _ in range(3))
    equal(run("put", "k", "v", "--trace", flag.hex(), TRACEPARENT=unused.hex()).returncode, 0)
    equal(run("del", "k", "--all", "--yes", TRACEPARENT=parent_of(variable)).returncode, 0)
    equal((c.entries(flag)[0].op, c.entries(variable)[0].op), (b"put", b"del"))
    p = run("get", "a", TRACEPARENT="nonsense")
    equal((p.stderr, p.returncode), ("", 0), "with a malformed variable")
    equal(run("get", "a", "--trace", "01" + parent_of(flag)[2:] + "-later").returncode, 0)
    for text in ["abc", flag.hex() + "0", parent_of(flag) + "-", "ff" + parent_of(flag)[2:]]:
        p = run("get", "a", "--trace", text)
        has(p.stderr, "32 hexadecimal digits")
        equal(p.returncode, USAGE, f"exit code with {text}")


def python_tasks_and_threads_keep_their_own(c):
    skip_if(not PYTHON, "this build has no Python package")
    load(PYTHON[0])
    import quoit.aio
    how = {"endpoints": f"127.0.0.1:{c.clients[0]}", "tls": c.folder_of("root"), "timeout": 30}
    traces = {key: secrets.token_bytes(16) for key in ["t1", "t2", "a1", "a2", "a3"]}

    def blocking(db, key):
        with quoit.trace(parent_of(traces[key])):
            db.put(key, "v")
        db.put("untraced", "v")

    async def task(call, key):
        with quoit.trace(traces[key].hex()):
            await asyncio.sleep(0)
            await call(key)

    async def tasks():
        async with quoit.aio.connect(**how) as db:
            await asyncio.gather(task(db.delete, "a1"), task(db.delete, "a2"),
                                 db.delete("untraced"),
                                 task(lambda key: db.delete_many([key]), "a3"))

    with quoit.connect(**how) as db, ThreadPoolExecutor() as threads:
        running = [threads.submit(blocking, db, key) for key in ["t1", "t2"]]
        asyncio.run(tasks())
        for thread in running:
            thread.result()
    for key, trace in traces.items():
        equal({e.key.decode() for e in c.entries(trace)}, {key})
    equal({e.trace_id for e in c.slow().slow if e.key == b"untraced"}, {b""})
    raises(quoit.Invalid, "32 hexadecimal digits", quoit.trace("abc").__enter__)


ON_THREE = [a_stopped_replica_is_named, a_request_that_times_out_after_its_client_has_gone_is_kept,
            a_stopped_leader_is_named, a_node_that_stands_still_blames_its_queue,
            a_reply_that_lay_unread_is_not_the_replicas_fault,
            a_fresh_reply_does_not_hide_that_the_worker_was_held,
            below_the_threshold_nothing_is_kept,
            a_flood_is_counted_and_bounded_and_hides_no_trace,
            a_trace_id_of_another_length_is_refused]
ON_SLOW_DISK = [a_slow_disk_is_blamed, the_command_sends_the_flag_or_the_variable,
                python_tasks_and_threads_keep_their_own]

if __name__ == "__main__":
    tests = chosen(ON_THREE + ON_SLOW_DISK, sys.argv[4 + len(PYTHON):])
    with ExitStack() as stack:
        @functools.cache
        def cluster_of(on_three):
            return stack.enter_context(Cluster(3, "100ms") if on_three else SlowDisk(1, "100ms"))

        sys.exit(run_all([functools.wraps(test)(lambda t=test: t(cluster_of(t in ON_THREE)))
                          for test in tests]))
