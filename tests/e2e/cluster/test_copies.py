#!/usr/bin/python3
"""A node's data directory goes back to an earlier state (docs/reference/backup.md).

    test_copies.py QUOITD QUOIT PROTO_DIR        prints TAP

tests/unit/core/test_disk_rollback.c has the rules; here real nodes follow them.
"""

import importlib
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import rig
from client import frame, load_schemas
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from processes import suspend

QUOITD, QUOIT = tuple(Path(a).resolve() for a in sys.argv[1:3])
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-copies-")
load_schemas(sys.argv[3], SCRATCH.name)
subprocess.run(["protoc", f"--proto_path={sys.argv[3]}", f"--python_out={SCRATCH.name}",
                "peer.proto"], check=True)
PEER = importlib.import_module("peer_pb2")
STRONG = "-b", "s"
ASK_S = 1  # DISK_ROLLBACK_ASK_MS


def hello(c, to, sender, **fields):
    """Node `to`'s reply to a hello in the name of `sender`; None: it has closed the connection."""
    ids = c.identity(sender)
    said = PEER.Hello(protocol=2, link=PEER.LINK_CONTROL, node_id=bytes.fromhex(ids["node_id"]),
                      cluster_id=bytes.fromhex(ids["cluster_id"]), **fields)
    with socket.create_connection((c.host, c.peers[to]), START_S) as s, s.makefile("rb") as f:
        s.sendall(frame(PEER.Message(hello=said).SerializeToString()))
        head = f.read(4)
        if not head:
            return None
        return PEER.Message.FromString(f.read(struct.unpack(">I", head)[0])).hello_reply


def seen(c, witness, node):
    """The hello has boot 0 and is refused, so it changes nothing."""
    return hello(c, witness, node).seen


def add(c, i):
    """The counter's new value, through node i."""
    wait_until(f"n{i} is healthy", lambda: c.status(i).get("verdict") == "HEALTHY")
    done = c.quoit(i, *STRONG, "add", "n", "1")
    equal(done.returncode, 0, done.stderr)
    return int(done.stdout)


def begin(c):
    equal(c.quoit(0, "admin", "bucket", "create", "s", "--kind", "strong").returncode, 0, "create")
    add(c, 0)
    wait_until("n0 has seen the others",
               lambda: all(seen(c, 0, i).count for i in range(1, len(c.processes))))


def image(c, i):
    path = c.root / f"image{i}"
    subprocess.run(["cp", "-a", "--reflink=never", c.data(i), path], check=True)
    return path


def image_of_running(c, nodes):
    """Returns when n0 has seen each of the nodes go on beyond its image."""
    for i in nodes:
        suspend(c.processes[i].pid, wait_until)
    paths = [image(c, i) for i in nodes]
    counts = [seen(c, 0, i).count for i in nodes]
    for i in nodes:
        c.processes[i].send_signal(signal.SIGCONT)
    # The image may hold one count that was not told yet, and another may have been under way.
    wait_until("n0 sees them go on", lambda: add(c, 0) and all(
        seen(c, 0, i).count > count + 2 for i, count in zip(nodes, counts)))
    return paths


def put_back(c, i, path):
    shutil.rmtree(c.data(i))
    path.rename(c.data(i))


def ends_as_old_copy(c, i):
    equal(c.processes[i].wait(START_S), 1, f"status of n{i}")
    last = c.log(i).splitlines()[-1]
    has(last, "is an old copy")
    has(last, f"quoit admin replace n{i} n{i}")


def accept_loss(data, *args):
    return subprocess.run([QUOITD, "accept-loss", "--data", data, *args], capture_output=True,
                          text=True, timeout=START_S, check=False)


def a_majority_that_was_set_back_is_refused_until_the_loss_is_accepted():
    with rig.cluster(3) as c:
        begin(c)
        paths = image_of_running(c, [1, 2])
        last = add(c, 0)
        has(accept_loss(c.data(1), "--yes").stderr, "in use")
        c.stop([1, 2], signal.SIGKILL)
        c.stop([0])
        c.start([0])
        c.all_have(2, [0])
        for i, path in zip([1, 2], paths):
            put_back(c, i, path)
        c.start([1, 2])
        for i in 1, 2:
            ends_as_old_copy(c, i)
        has(accept_loss(c.data(1)).stdout, "Nothing has been changed")
        c.start([1])
        ends_as_old_copy(c, 1)
        for i in 1, 2:
            equal(accept_loss(c.data(i), "--yes").returncode, 0, "accept-loss")
        c.start([1, 2])
        check(1 < add(c, 1) <= last + 1, "the counter goes on from a value that it has had")
        c.stop(None, signal.SIGKILL)  # a power cut
        c.start()
        add(c, 2)
        equal(accept_loss(c.root, "--yes").returncode, 1, "no node's directory")
        equal(accept_loss(c.data(0), "--nonsense").returncode, 2, "a wrong option")


def a_copy_that_was_started_unseen_is_refused_and_the_true_disk_is_not():
    with rig.cluster(3) as c:
        begin(c)
        c.stop([2])
        path = image(c, 2)
        c.start([2])
        wait_until("n0 sees the next start", lambda: seen(c, 0, 2).boot == 2)
        c.stop()
        c.data(2).rename(c.root / "true")
        path.rename(c.data(2))
        for _ in range(2):
            c.start([2])
            c.all_have(2, [2])
            c.stop([2])
        c.start([0])
        c.all_have(2, [0])
        c.start([2])
        ends_as_old_copy(c, 2)
        put_back(c, 2, c.root / "true")
        c.start([1, 2])
        equal(add(c, 2), 2, "the counter")


def a_replica_serves_only_after_the_wait_for_silent_witnesses():
    with rig.cluster(3) as c:
        begin(c)
        equal(c.quoit(2, "put", "k", "v", "-c", "all").returncode, 0, "put")
        c.stop([2])
        for i in 0, 1:
            suspend(c.processes[i].pid, wait_until)
        began = time.monotonic()
        c.start([2])
        c.all_have(2, [2])
        got = c.quoit(2, "get", "k", "-c", "one")
        waited = time.monotonic() - began
        for i in 0, 1:
            c.processes[i].send_signal(signal.SIGCONT)
        equal(got.stdout.strip(), "v", got.stderr)
        check(waited >= ASK_S, f"it has answered after {waited:.2f} s")


def a_process_that_hears_of_a_count_it_never_had_ends():
    """As one does that was set back together with its memory."""
    with rig.cluster(3) as c:
        begin(c)
        position = seen(c, 0, 2)
        check(hello(c, 2, 0, seen=position), "no reply to a count that it has told")
        position.count += 1000
        equal(hello(c, 2, 0, seen=position), None, "the reply")
        ends_as_old_copy(c, 2)


def with_two_replicas_a_copy_serves_on():
    with rig.cluster(2) as c:
        begin(c)
        (path,) = image_of_running(c, [1])
        last = add(c, 0)
        c.stop([1], signal.SIGKILL)
        put_back(c, 1, path)
        c.start([1])
        equal(add(c, 1), last + 1, "the counter")
        has(c.log(0), "has gone back to an earlier state")


class WithLogDirs(rig.Cluster):
    def options(self, i):
        return ["--log-dir", str(self.root / f"log{i}")]


def a_snapshot_is_restored_without_its_logs():
    with WithLogDirs(3) as c:
        begin(c)
        c.stop()
        paths = [image(c, i) for i in range(3)]
        c.start()
        equal(add(c, 0), 2, "the counter")
        wait_until("n0 sees the next start", lambda: seen(c, 0, 1).boot == 2)
        c.stop()
        for i, path in enumerate(paths):
            put_back(c, i, path)
            shutil.rmtree(c.root / f"log{i}")
        c.start()
        equal(add(c, 1), 2, "the counter of the snapshot")


def a_node_that_its_operator_marks_stays_out_of_strong_buckets():
    with rig.cluster(3) as c:
        begin(c)
        c.stop([2])
        (c.data(2) / "store" / "WAS_SUSPECT").touch()
        c.start([2])
        wait_until("status names it", lambda: "marked as an old copy" in
                   c.quoit(0, "admin", "status").stdout)
        c.stop([1])
        check(c.quoit(0, *STRONG, "get", "n", "--timeout", "1s").returncode, "it counts")
        equal(c.quoit(0, "put", "k", "v").returncode, 0, "a put in another bucket")


if __name__ == "__main__":
    TESTS = [a_majority_that_was_set_back_is_refused_until_the_loss_is_accepted,
             a_copy_that_was_started_unseen_is_refused_and_the_true_disk_is_not,
             a_replica_serves_only_after_the_wait_for_silent_witnesses,
             a_process_that_hears_of_a_count_it_never_had_ends,
             with_two_replicas_a_copy_serves_on, a_snapshot_is_restored_without_its_logs,
             a_node_that_its_operator_marks_stays_out_of_strong_buckets]
    sys.exit(run_all(chosen(TESTS, sys.argv[4:])))
