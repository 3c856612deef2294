#!/usr/bin/python3
"""Leases of the library, and calls that are stopped, on a real node.

    test_leases.py QUOITD QUOIT LIBRARY_LEASE LIBRARY_STOP        prints TAP

The two programs have the checks. test_strong.py tests leases through `quoit lock`.
"""

import signal
import subprocess
import sys
from pathlib import Path

import rig
from harness import START_S, chosen, equal, run_all, wait_until
from processes import suspend

LEASE, STOP = (Path(a).resolve() for a in sys.argv[3:5])


def run(c, case):
    p = subprocess.run([LEASE, f"{c.host}:{c.clients[0]}", case], capture_output=True, text=True,
                       timeout=START_S)
    equal(p.returncode, 0, p.stderr)


def holders_take_turns_with_growing_tokens(c):
    run(c, "turns")


def mistakes_are_refused(c):
    run(c, "mistakes")


def a_broken_lease_is_lost_and_spares_the_next_holder(c):
    run(c, "broken")


def a_thread_renews_and_a_child_does_not(c):
    run(c, "kept")


def every_blocking_call_can_be_stopped_and_the_handle_goes_on(c):
    def act(action):
        equal(p.stdout.readline(), "now\n")
        action()
        print(file=p.stdin, flush=True)
    node = c.processes[0]
    with subprocess.Popen([STOP, f"{c.host}:{c.clients[0]}"], text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as p:
        try:
            act(lambda: suspend(node.pid, wait_until))
            act(lambda: node.send_signal(signal.SIGCONT))
            equal(p.wait(START_S), 0, "exit code")
        finally:
            node.send_signal(signal.SIGCONT)
            p.kill()


TESTS = [holders_take_turns_with_growing_tokens, mistakes_are_refused,
         a_broken_lease_is_lost_and_spares_the_next_holder, a_thread_renews_and_a_child_does_not,
         every_blocking_call_can_be_stopped_and_the_handle_goes_on]

if __name__ == "__main__":
    with rig.cluster(1) as shared:
        made = shared.quoit(0, "admin", "bucket", "create", "locks", "--kind", "strong")
        equal(made.returncode, 0, made.stderr)
        sys.exit(run_all(chosen(TESTS, sys.argv[5:]), shared))
