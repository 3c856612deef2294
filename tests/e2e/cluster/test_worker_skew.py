#!/usr/bin/python3
"""Status notes a bucket that one worker serves alone, and its advice, typed as it stands, spreads
that bucket over all workers. The note needs a minute, so the four schemes run side by side.

    test_worker_skew.py QUOITD QUOIT       prints TAP
"""

import contextlib
import datetime
import re
import subprocess
import sys

import rig
from harness import START_S, check, equal, has, run_all, wait_until

WORKERS = 4
KEYS = 2000
TODAY = datetime.datetime.now(datetime.timezone.utc).date()
# The options of `create`, and the prefix of the keys. The steward splits the range bucket.
SCHEMES = {"range": ("--by range --split-size 128KiB", "k"),
           "list": ("--by list --listed big,small", "big:"),
           "hash": ("--by hash --parts 1 --kind strong", "k"),
           "time": ("--by time --every day --parts 1", f"{TODAY}:")}


def start(stack, options, prefix):
    c = stack.enter_context(rig.cluster(1, workers=WORKERS, steward_every="1s"))
    c.create(f"b --split-rate 50 {options}")
    bench = stack.enter_context(subprocess.Popen(
        [c.command, "-e", c.address(0), "bench", "-b", "b", "--prefix", prefix, "--keys", str(KEYS),
         "--reads", "95", "--rate", "300", "--clients", "1", "--depth", "32", "--duration", "1h"],
        stdout=subprocess.DEVNULL, env=rig.ENV))
    stack.callback(bench.kill)
    return c


def workers_of(c, holds):
    with c.client() as client:
        told = client.call(map={"details": True})
    return {i.band % WORKERS for i in told.intervals if i.name == b"b" and i.partition and holds(i)}


def wait_noted(c, is_noted):
    """Through the protocol, since a minute of starting the command would cost much CPU."""
    with c.client() as client:
        wait_until(f"the note is there: {is_noted}", lambda: is_noted == any(
            p.kind == c.pb.PROBLEM_SKEW for p in client.call(status={}).problems), 60 + START_S)


def wait_advice(c):
    wait_noted(c, True)
    note, screen = c.problems("skew")[0], c.run("admin status --check")
    has(note["text"], f"b is limited by one worker: 1 of the {WORKERS} on n0")
    check("NOTE" in screen and "one worker" in screen, screen)
    equal(len(workers_of(c, lambda i: i.n_records)), 1)
    return re.findall(r"quoit ([^;,]+)", note["advice"])


def follow(c, commands, prefix):
    for line in commands:
        c.run(line, "--yes")
    equal(c.count("b", prefix), KEYS)
    wait_until("each worker has records",
               lambda: len(workers_of(c, lambda i: i.n_records)) == WORKERS)


def the_steward_has_split_a_range_bucket(clusters):
    c = clusters["range"]
    commands = wait_advice(c)
    check(c.deeds("b", "split"), "the steward has not split it")
    follow(c, commands, "k")


def a_list_bucket_has_one_busy_tenant(clusters):
    follow(clusters["list"], wait_advice(clusters["list"]), "big:")


def a_hash_bucket_has_one_part(clusters):
    follow(clusters["hash"], wait_advice(clusters["hash"]), "k")


def a_time_bucket_has_one_part(clusters):
    c, later = clusters["time"], str(TODAY + datetime.timedelta(days=9))
    command, = wait_advice(c)
    c.run(command)
    c.run("admin bucket set b --ahead 9")
    wait_until("a new period has all workers", lambda: len(workers_of(
        c, lambda i: i.low.startswith(later.encode()))) == WORKERS)
    follow(c, [f"admin partitions split b {TODAY} --parts {WORKERS}",
               "admin bucket copy b b-new --kind lww --switch"], f"{TODAY}:")


def the_notes_go_while_the_load_continues(clusters):
    for c in clusters.values():
        wait_noted(c, False)
        with c.client() as client:
            check(client.call(status={}).members[0].load.ops_per_s > 0, "the load has ended")


if __name__ == "__main__":
    with contextlib.ExitStack() as running:
        sys.exit(run_all(
            [the_steward_has_split_a_range_bucket, a_list_bucket_has_one_busy_tenant,
             a_hash_bucket_has_one_part, a_time_bucket_has_one_part,
             the_notes_go_while_the_load_continues],
            {name: start(running, *scheme) for name, scheme in SCHEMES.items()}))
