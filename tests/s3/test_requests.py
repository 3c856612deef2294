#!/usr/bin/python3
"""The LIST requests of `--follow --retain 14d` on an S3 server that holds its 14 days of runs.

    test_requests.py QUOITD QUOIT        prints TAP
"""

import re
import signal
import subprocess
import sys

import rig
from harness import check, chosen, equal, run_all, wait_until
from remote_site import LISTS_MAX, RUNS, Site, ended, follower_files
from rig.object_store import BUCKET, ObjectStore

CHAIN = 288
SLOW_S = 600
# Each rclone logs its requests in a file, which is named after the process that has started it.
LOGS_REQUESTS = 'set -- "$@" --dump=headers --log-level=DEBUG --log-file="requests-$PPID"'


def upload_history(c, store):
    """The oldest chain has just left the window."""
    c.backup(place=store.place("one"))
    one, history = rig.scratch(), rig.scratch()
    store.rclone("copy", f"s3:{BUCKET}/one", one)
    files = {file.name: file.read_bytes() for file in one.glob("*/*")}
    for name, content in follower_files(files, RUNS + CHAIN + 2, CHAIN):
        (history / name).parent.mkdir(parents=True, exist_ok=True)
        (history / name).write_bytes(content)
    subprocess.run(["rclone", "move", "--no-check-dest", "--s3-no-head", "--s3-no-check-bucket",
                    "--transfers=16", history, f"s3:{BUCKET}/shop"], env=store.env, check=True)


def a_follower_lists_little_even_when_it_deletes_a_chain(c, store):
    def logs_of_runs():
        return sorted((log for log in c.home.glob("requests-*") if b"/complete HTTP" in
                       log.read_bytes() and b"PUT " in log.read_bytes()),
                      key=lambda log: log.stat().st_mtime)

    c.use(store.env, store.place("shop"))
    upload_history(c, store)
    follower = c.begin("backup", "--follow", "--retain", "14d", "--consistent-every", "1s",
                       hook=LOGS_REQUESTS)
    try:
        wait_until("a third run has ended",
                   lambda: sum(call[1] == "move" for call in c.calls()) > 3, SLOW_S)
    finally:
        follower.send_signal(signal.SIGTERM)
        ended(follower)
    n_lists = []
    for log in logs_of_runs()[:3]:
        requests = re.findall(r"DEBUG : (?:\S+: )?([A-Z]+) (/\S*) HTTP/", log.read_text())
        n_lists.append(sum(op == "GET" and "prefix=" in url for op, url in requests))
        print(f"# a run made {n_lists[-1]} LIST and {len(requests) - n_lists[-1]} other requests")
    left = store.rclone("lsf", "--include=run-*/", "--dirs-only", f"s3:{BUCKET}/shop").stdout
    equal(min(left.split())[:10], b"run-%06d" % (CHAIN + 1))
    check(len(n_lists) == 3 and 0 < min(n_lists) and max(n_lists) <= LISTS_MAX, n_lists)


TESTS = [a_follower_lists_little_even_when_it_deletes_a_chain]

if __name__ == "__main__":
    with Site(1) as site, ObjectStore() as server:
        sys.exit(run_all(chosen(TESTS, sys.argv[3:]), site, server))
