#!/usr/bin/python3
"""Scans and range deletes through the command while nodes are down, restart, fill up or hand their
slots over, and while others write.

    test_order_faults.py QUOITD QUOIT SCHEMAS [NAME...]       prints TAP
"""

import contextlib
import signal
import socket
import struct
import subprocess
import sys
import threading

import rig  # noqa: F401
from client import frame, partition_of
from expiry_nodes import NO_SPACE, code_of
from harness import START_S, check, equal, has, main
from order_model import (CLEAN, INTERRUPTED, NO_QUORUM, PARTIAL, TIMED_OUT, TOOLS, cluster, command,
                         numbered, page, parsed, printed, quoit, same, select, spread, store,
                         token_on_stderr, told)

# For requests that must run out of time. Others in the same command must not, on any machine.
TIMEOUT = "8s"
BRIEFLY = "--timeout", TIMEOUT  # a query waits for one timeout for replicas that are away

# ---- nodes that are down ---------------------------------------------------------------------


def only(c, nodes):
    """Stops and starts nodes, until exactly these are up."""
    runs = [i for i in c.nodes(None) if c.processes[i].poll() is None]
    c.stop([i for i in runs if i not in nodes])
    c.start([i for i in nodes if i not in runs])
    c.wait_all_up(nodes)


def partitions(missing):
    return {p for gap in missing for p in range(gap["first"], gap["last"] + 1)}


def a_partial_answer_names_what_is_missing_and_its_token_fetches_it():
    """Of four nodes, so that some partitions have all their replicas while a node is down."""
    records = spread(b"k", 200)
    with cluster(4) as c:
        store(c, records)
        with c.client(0) as client:
            ring = client.ring()
        answers = []
        for up, level, down in ([0, 1, 2], "all", ["n3"]), ([0, 1], "quorum", ["n2", "n3"]):
            only(c, up)
            got, rest = page(c, "ls", "--values", "-c", level, *BRIEFLY, ok=PARTIAL)
            missing = partitions(rest["missing"])
            same(sorted(got), [r for r in select(records)
                               if partition_of(ring, r[0][0]) not in missing], "the others")
            check(0 < len(got) < len(records), f"{len(got)} records at {level}")
            for gap in rest["missing"]:
                check(gap["error"] == "NO_QUORUM" and all(n in gap["text"] for n in down), gap)
            answers.append((got, rest["page"]))
        p = quoit(c, "count", *BRIEFLY, ok=PARTIAL)
        equal(int(p.stdout), len(got), "the count of the others")
        for words in (f"INCOMPLETE: {len(missing)} of {c.n_partitions} partitions",
                      f"{min(missing)}", *down):
            has(p.said, words)
        only(c, [0, 1, 2, 3])
        for got, token in answers:
            later = printed(c, "ls", "--values", "--page", token)
            same(sorted(got + later), select(records), "both parts")
        later = told(c, "count", "--page", token_on_stderr(p))
        equal(int(p.stdout) + later["records"], len(records))


def one_of_three_is_away_and_brings_nothing_back():
    records = {**numbered(b"room", 60), **spread(b"k", 60)}
    with cluster(3) as c:
        store(c, records)
        only(c, [0, 1])
        for level in "one", "quorum":
            same(sorted(printed(c, "ls", "--values", "-c", level)), select(records), level)
        p = quoit(c, "scan", "room", "-c", "all", ok=NO_QUORUM)  # nothing at all could be read
        equal(p.stdout, b"")
        for words in "INCOMPLETE", f"partition {told(c, 'where', 'room')['partition']}:", "n2":
            has(p.said, words)
        equal(quoit(c, "count", "-c", "all", ok=NO_QUORUM).stdout, b"")
        for args in [], ["--dry-run"]:
            said = quoit(c, "del", "room", "--all", "-c", "all", *args, ok=NO_QUORUM).said
            has(said, "n2")
            has(said, "when all nodes are up")

        equal(told(c, "del", "room", "--to", "00050", ok=PARTIAL)["deleted"], 50)
        equal(told(c, "del", "--prefix", "k", "--yes", ok=PARTIAL)["deleted"], 60)
        left = select(records, b"room", start=b"00050")
        c.stop([0])
        c.start([2])
        back = f"127.0.0.1:{c.clients[2]}"
        c.wait_all_up([1, 2])
        equal(printed(back, "scan", "room", "--limit", "3"), left[:3])
        equal(printed(back, "scan", "room", "--page", token_on_stderr(p)), left)
        equal(printed(back, "ls", "--values"), left)


def a_range_delete_says_who_was_away_and_is_repeated():
    with cluster(3) as c:
        store(c, numbered(b"tmp:1", 20))
        only(c, [2])
        store(c, {(b"tmp:2", b"on n2 alone"): b""}, "-c", "one")
        only(c, [0, 1])
        p = quoit(c, "del", "--prefix", "tmp:", "--yes", ok=PARTIAL)
        equal(p.stdout, b"Deleted 20 records.\n")
        for words in "the replicas on n2 were not read", "run the command again":
            has(p.said, words)
        done = told(c, "del", "tmp:2", "--all", ok=PARTIAL)
        equal((done["deleted"], done["unheard"], done["complete"]), (0, "n2", False))
        only(c, [0, 1, 2])
        equal(quoit(c, "scan", "tmp:2", "--count", "-c", "all").stdout, b"1\n", "it came back")
        check(told(c, "del", "--prefix", "tmp:", "--yes", "-c", "one")["complete"], "the repeat")
        equal(quoit(c, "ls", "-c", "all").stdout, b"")


def a_full_disk_takes_a_range_delete():
    with cluster(1, map_size="8MiB") as c, c.client(0) as client:
        n = 0
        while not (code := code_of(client.put, b"fill", bytes(64 << 10), b"%04d" % n)):
            n += 1
            check(n < 1000, "the disk does not fill")
        equal(code, NO_SPACE)
        equal(told(c, "del", "fill", "--from", "0010")["deleted"], n - 10)
        equal(told(c, "del", "--prefix", "fi", "--yes")["deleted"], 10)
        equal(quoit(c, "ls").stdout, b"")


# ---- in the middle of a query ----------------------------------------------------------------


class Relay:
    """Stands between the command and a node. before(request) is called before each request is
    passed on; if it returns True, the request is dropped."""

    def __init__(self, c, before):
        self.node, self.before, self.answered = ("127.0.0.1", c.clients[0]), before, bytearray()
        self.server = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.server.getsockname()[1]}"
        self.thread = threading.Thread(target=self._accept, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.server.shutdown(socket.SHUT_RDWR)
        self.thread.join()
        self.server.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                ends = self.server.accept()[0], socket.create_connection(self.node)
                for end in ends:
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                for way in self._requests, self._answers:
                    threading.Thread(target=way, args=ends, daemon=True).start()

    def _requests(self, client, node):
        with contextlib.suppress(OSError), client.makefile("rb") as stream:
            while header := stream.read(4):
                body = stream.read(struct.unpack(">I", header)[0])
                if not self.before(TOOLS.pb.Request.FromString(body)):
                    node.sendall(frame(body))

    def _answers(self, client, node):
        with contextlib.suppress(OSError):
            while data := node.recv(1 << 16):
                self.answered += data
                client.sendall(data)


def a_record_written_after_the_start_of_a_delete_stays():
    """Two are written before the keys are read, and one while its own delete is on the way."""
    unread = {(b"race", b"00019"): b"new", (b"race", b"x"): b"new"}
    doomed = {(b"race", b"00000"): b"new"}

    def before(request):
        if request.range.gives == TOOLS.pb.GIVES_KEYS and len(writes) == 2 or \
                request.HasField("stamped_delete") and writes:
            store(c, writes.pop())
    for n in 1, 3:
        with cluster(n) as c, Relay(c, before) as relay:
            writes = [doomed, unread]
            store(c, numbered(b"race", 20))
            has(quoit(relay.address, "del", "race", "--all").stdout, "Kept 2 records")
            equal(printed(c, "scan", "race"), select({**unread, **doomed}))


def a_delete_without_an_answer_is_not_called_done():
    def before(request):
        return request.stamped_delete.key.sort_key == b"00003"
    with cluster(1) as c, Relay(c, before) as relay:
        store(c, numbered(b"lost", 5))
        p = quoit(relay.address, "del", "lost", "--all", *BRIEFLY, ok=PARTIAL)
        equal(p.stdout, b"Deleted 4 records.\n")
        has(p.said, "the delete of 1 record failed, or may have")
        equal(quoit(c, "scan", "lost", "--keys-only").stdout, b"00003\n")


def a_query_that_waits_ends_at_its_deadline_or_with_ctrl_c():
    records, waits = spread(b"k", 100), threading.Event()

    def before(request):
        if request.HasField("range") and request.range.partition == 3:
            waits.set()
            return True
        return False
    with cluster(1) as c, Relay(c, before) as relay:
        store(c, records)
        for args in ["ls", "none"], ["count"], ["del", "--prefix", "none", "--yes"]:
            waits.clear()
            with subprocess.Popen(command(relay.address, *args), env=CLEAN, stdout=subprocess.PIPE,
                                  stderr=subprocess.PIPE) as p:
                check(waits.wait(START_S), f"{args} asks for partition 3")
                p.send_signal(signal.SIGINT)
                equal(p.wait(20), INTERRUPTED, args)  # before the request's timeout
        p = subprocess.run(command(relay.address, "ls", "--values", "--deadline", TIMEOUT, "-o",
                                   "jsonl"), env=CLEAN, capture_output=True, timeout=START_S)
        check(p.returncode in (PARTIAL, TIMED_OUT), f"exit code {p.returncode}: {p.stderr}")
        has(p.stderr, "INCOMPLETE")
        rest = printed(c, "ls", "--values", "--page", token_on_stderr(p))
        same(sorted(parsed(p.stdout.splitlines()) + rest), select(records), "both parts")


def a_listing_fetches_no_values():
    with cluster(1) as c, Relay(c, lambda _: False) as relay:
        store(c, {(b"key", b"sort"): b"the value"})
        for args in ["ls"], ["count"], ["scan", "key", "--keys-only"]:
            quoit(relay.address, *args)
        check(b"sort" in relay.answered and b"the value" not in relay.answered, "keys alone")
        quoit(relay.address, "scan", "key")
        check(b"the value" in relay.answered, "the relay sees values")


# ---- a long scan -----------------------------------------------------------------------------


def key_that_moves(c):
    """A key of a partition that n3 gets when it is added."""
    moving = {step["partition"] for step in told(c, "admin", "add", "n3", "--dry-run")["steps"]}
    with c.client(0) as client:
        ring = client.ring()
    return next(key for key in (b"long%d" % i for i in range(10_000))
                if partition_of(ring, key) in moving)


def a_long_scan_neither_loses_nor_repeats_while_the_cluster_changes():
    """The readers take a share of their output after each change. A share is several pages, and a
    command that waits for its reader asks for none. n3 is light, so that few slots have to move."""
    def read_on():
        for p, lines, (_, wanted) in zip(readers, outputs, queries):
            lines += [p.stdout.readline() for _ in range(len(wanted) // 9)]
            check(lines[-1], f"{p.args} has ended early")

    with cluster(3, weight=16) as c, contextlib.ExitStack() as stack:
        c.settings["weight"] = 1
        c.join(c.add(), 0)
        c.wait_candidates(["n3"], [0, 1, 2])
        key = key_that_moves(c)
        records = {**numbered(key, 400, 16_000), **spread(b"k", 1600, 8000)}
        store(c, records)
        queries = [(["scan", key], select(records, key)),
                   (["scan", key, "--reverse"], select(records, key, reverse=True)),
                   (["ls", "--values"], select(records))]
        readers = [stack.enter_context(subprocess.Popen(command(c, *args, "-o", "jsonl"), env=CLEAN,
                                                        stdout=subprocess.PIPE))
                   for args, _ in queries]
        outputs = [[] for _ in queries]
        read_on()
        for change in "add", "drain":
            quoit(c, "admin", change, "n3", "--yes", "--detach")
            read_on()
            quoit(c, "admin", "job", "watch")
            equal("n3" in [o["node"] for o in told(c, "where", key)["owners"]], change == "add")
            read_on()
        equal(c.processes[3].wait(), 0, "exit code of n3")
        c.stop([0], signal.SIGKILL)
        read_on()
        c.stop([1, 2])
        c.start([0, 1, 2])
        for p, lines, (args, wanted) in zip(readers, outputs, queries):
            got = parsed(lines + p.stdout.readlines())
            equal(p.wait(START_S), 0, f"exit code of {args}")
            same(sorted(got) if args[0] == "ls" else got, wanted, args)


TESTS = [a_long_scan_neither_loses_nor_repeats_while_the_cluster_changes,
         a_partial_answer_names_what_is_missing_and_its_token_fetches_it,
         one_of_three_is_away_and_brings_nothing_back,
         a_range_delete_says_who_was_away_and_is_repeated, a_full_disk_takes_a_range_delete,
         a_record_written_after_the_start_of_a_delete_stays,
         a_delete_without_an_answer_is_not_called_done,
         a_query_that_waits_ends_at_its_deadline_or_with_ctrl_c, a_listing_fetches_no_values]

if __name__ == "__main__":
    main(TESTS, sys.argv[4:])
