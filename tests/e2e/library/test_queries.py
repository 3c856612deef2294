#!/usr/bin/python3
"""Iterators, page tokens, counts and range deletes of the library, on real nodes.
The cases are one story: they run in their order.

    test_queries.py QUOITD QUOIT LIBRARY_ORDER        prints TAP

LIBRARY_ORDER is library_order.c, which has the checks. This file stops and starts its nodes.
"""

import contextlib
import signal
import subprocess
import sys
from pathlib import Path

import rig
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from processes import suspend

PROGRAM = Path(sys.argv[3]).resolve()
N_USERS, NO_QUORUM = 600, 8


class Cluster(rig.Cluster):
    def wait_all(self):
        """Until every node reaches all replicas."""
        for i in self.nodes(None):
            wait_until(f"n{i} writes to all", lambda: self.quoit(
                i, "--direct", "put", "--consistency", "all", "up", "1").returncode == 0)


def command(c, *args):
    return [PROGRAM, ",".join(f"127.0.0.1:{p}" for p in c.clients), *args]


def run(c, *args):
    p = subprocess.run(command(c, *args), capture_output=True, text=True, timeout=START_S)
    equal(p.returncode, 0, p.stderr)
    return p.stdout.splitlines()


@contextlib.contextmanager
def paused(c, case):
    """Runs the case up to its pause. Yields what lets it go on, and waits for its end."""
    def go_on():
        p.stdin.write("\n")
        p.stdin.flush()
    with subprocess.Popen(command(c, case), text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as p:
        try:
            equal(p.stdout.readline(), "now\n")
            yield go_on
            equal(p.wait(START_S), 0, "exit code")
        finally:
            p.kill()


def the_records_of_a_key_come_in_order(c):
    run(c, "one_key")


def moments_are_told_and_bad_queries_refused(c):
    run(c, "moments_and_refusals")


def iterators_leave_room_on_a_narrow_handle(c):
    run(c, "narrow_handle")


def a_token_goes_on_in_another_process_of_the_same_cluster(c):
    *first, token = run(c, "first_process")
    check(len(token) < 64, f"{token} is short")
    *second, end = run(c, "second_process", token)
    equal(end, "END: ")
    equal(sorted(map(int, first + second)), list(range(N_USERS)))
    with Cluster(1) as other:
        end, = run(other, "second_process", token)
        has(end, "BAD_REQUEST: the page token belongs to another cluster")


def ranges_are_deleted(c):
    run(c, "range_deletes")


def silent_nodes_hold_no_query_for_long(c):
    try:
        with paused(c, "silence") as go_on:
            for p in c.processes:
                suspend(p.pid, wait_until)
            go_on()
    finally:
        for p in c.processes:
            p.send_signal(signal.SIGCONT)
    c.wait_all()


def a_scan_at_level_all_outlasts_a_restart(c):
    with paused(c, "restart") as go_on:
        c.stop([2])
        go_on()
        # takes as long as the session's own retries
        equal(c.quoit(0, "get", "--consistency", "all", "up").returncode, NO_QUORUM)
        c.start([2])
    c.wait_all()


def a_scan_outlasts_a_restart_of_the_only_node(_):
    with Cluster(1) as c:
        run(c, "fill_users")
        with paused(c, "restart") as go_on:
            c.stop()
            go_on()
            c.start()


def what_is_missing_is_named_and_fetched_later(c):
    """The last test: n2 stays down."""
    c.stop([2])
    run(c, "gaps")


TESTS = [the_records_of_a_key_come_in_order, moments_are_told_and_bad_queries_refused,
         iterators_leave_room_on_a_narrow_handle,
         a_token_goes_on_in_another_process_of_the_same_cluster, ranges_are_deleted,
         silent_nodes_hold_no_query_for_long, a_scan_at_level_all_outlasts_a_restart,
         a_scan_outlasts_a_restart_of_the_only_node, what_is_missing_is_named_and_fetched_later]

if __name__ == "__main__":
    with Cluster(3) as shared:
        shared.wait_all()
        run(shared, "fill_users")
        run(shared, "fill_room")
        sys.exit(run_all(chosen(TESTS, sys.argv[4:], is_story=True), shared))
