#!/usr/bin/python3
"""Strong buckets through the library, on real nodes: updates, transactions, and lost answers.

    test_updates.py QUOITD QUOIT LIBRARY_STRONG LIBRARY_TXN        prints TAP

The last two are library_strong.c and library_txn.c, which have the checks. This file stops and
starts their nodes.
"""

import contextlib
import random
import select
import signal
import socket
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import rig
from harness import START_S, check, chosen, equal, run_all, wait_until
from processes import suspend

PROGRAM, TXN = (Path(a).resolve() for a in sys.argv[3:5])
# A third of the program's timeout: then the library leaves a silent node in any bucket.
SHARE_MS = 20000


def wait_all(c):
    """Until every node reaches all replicas."""
    for i in c.nodes(None):
        wait_until(f"n{i} writes to all", lambda: c.quoit(
            i, "--direct", "put", "--consistency", "all", "up", "1").returncode == 0)


def command(ports, case, program=PROGRAM):
    return [program, ",".join(f"127.0.0.1:{p}" for p in ports), case]


def run(ports, case, program=PROGRAM):
    p = subprocess.run(command(ports, case, program), capture_output=True, text=True,
                       timeout=START_S)
    equal(p.returncode, 0, p.stderr)


def conditions_hold_or_tell_what_is_there(c):
    run(c.clients, "conditions")


def counters_add_up(c):
    """Through one node: adds that left a stalled node together could not be told apart."""
    run(c.clients[:1], "counters")


def updates_tell_and_keep_moments(c):
    run(c.clients, "lives")


def many_keys_and_ranges_work(c):
    run(c.clients, "ranges")


class Relay:
    """Passes requests on to a node, and ends the connection in place of every fourth answer."""

    def __init__(self, port):
        self.node, self.n_lost = ("127.0.0.1", port), 0
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.dice = random.Random(1)
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            client = self.listener.accept()[0]
            with client, socket.create_connection(self.node) as node, contextlib.suppress(OSError):
                self.relay(client, node)

    def relay(self, client, node):
        greeted = False
        while True:
            source = select.select([client, node], [], [])[0][0]
            data = source.recv(65536)
            if not data:
                return
            if source is node and greeted and self.dice.randrange(4) == 0:
                self.n_lost += 1
                return
            greeted |= source is node
            (client if source is node else node).sendall(data)


def a_write_whose_answer_is_lost_is_done_once(c):
    relay = Relay(c.clients[0])
    run([relay.port], "lost_answers")
    check(relay.n_lost >= 10, f"{relay.n_lost} answers were lost")


def a_transaction_does_all_its_items_or_none(c):
    run(c.clients, "items", TXN)


def the_largest_transaction_passes(c):
    run(c.clients, "limits", TXN)


def a_transaction_whose_answer_is_lost_is_done_once(c):
    run([Relay(c.clients[0]).port], "lost_answers", TXN)


def a_ticket_tells_what_was_done(c):
    run(c.clients, "tickets", TXN)


def a_body_runs_again_until_its_reads_fit(c):
    run(c.clients, "bodies", TXN)


def bodies_that_race_lose_no_write(c):
    n_programs, n_runs_each = 4, 15
    with ThreadPoolExecutor(n_programs) as pool:
        list(pool.map(lambda _: run(c.clients, "races", TXN), range(n_programs)))
    equal(int(c.quoit(0, "get", "-b", "bank", "y").stdout), n_programs * n_runs_each, "the count")


def outage(c, begin, end):
    def go_on():
        p.stdin.write("\n")
        p.stdin.flush()
    with subprocess.Popen(command(c.clients, "outage"), text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as p:
        try:
            leader = c.clients.index(int(p.stdout.readline().split(":")[1]))
            begin(leader)
            try:
                go_on()
                took_ms = int(p.stdout.readline())
            finally:
                end(leader)
            print(f"# writes went on after {took_ms} ms")
            check(took_ms < SHARE_MS / 2, f"the write took {took_ms} ms")
            wait_all(c)
            go_on()
            equal(p.wait(START_S), 0, "exit code")
        finally:
            p.kill()


def writes_go_on_without_a_stopped_leader_and_are_done_once(c):
    outage(c, lambda i: suspend(c.processes[i].pid, wait_until),
           lambda i: c.processes[i].send_signal(signal.SIGCONT))


def writes_go_on_without_a_killed_leader(c):
    outage(c, lambda i: c.stop([i], signal.SIGKILL), lambda i: c.start([i]))


TESTS = [conditions_hold_or_tell_what_is_there, counters_add_up, updates_tell_and_keep_moments,
         many_keys_and_ranges_work, a_write_whose_answer_is_lost_is_done_once,
         a_transaction_does_all_its_items_or_none, the_largest_transaction_passes,
         a_transaction_whose_answer_is_lost_is_done_once, a_ticket_tells_what_was_done,
         a_body_runs_again_until_its_reads_fit, bodies_that_race_lose_no_write,
         writes_go_on_without_a_stopped_leader_and_are_done_once,
         writes_go_on_without_a_killed_leader]

if __name__ == "__main__":
    with rig.cluster(3) as shared:
        wait_all(shared)
        run(shared.clients, "create")
        run(shared.clients, "create", TXN)
        sys.exit(run_all(chosen(TESTS, sys.argv[5:]), shared))
