#!/usr/bin/python3
"""Backup and restore against an S3 server that is killed, or refuses writes, meanwhile.

    test_backup.py QUOITD QUOIT        prints TAP
"""

import signal
import socket
import sys

import rig  # noqa: F401
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from remote_site import Site, ended, held_at
from rig.object_store import BUCKET, HOST, SECRET, ObjectStore

ERROR = 1
DEFAULT_RETRIES = {"RCLONE_LOW_LEVEL_RETRIES": "10"}  # the rig's rclone gives up sooner


def fails_at(c, store, pattern, fault, *line):
    """The fault comes just before that call of rclone, and is repaired after the command."""
    p = c.begin(*line, hook=held_at(pattern))
    wait_until(f"rclone {pattern} is called", (c.home / "held").exists)
    fault()
    (c.home / "go").touch()
    said = ended(p, ERROR)
    has(said, "rclone says")
    check(not any(word in said for word in (SECRET, "no backup", "DAMAGED")), said)
    for name in "held", "go":
        (c.home / name).unlink()
    store.refuse_writes(False)
    return said


def objects(store, folder):
    return store.rclone("lsf", "-R", "--files-only", f"s3:{BUCKET}/{folder}").stdout.split()


def a_failed_backup_harms_no_earlier_one(c, store):
    c.use(store.env, store.place("failed"))
    c.backup()
    c.fill_noise(5)
    for fault in store.kill, store.refuse_writes:
        for pattern in "lsf*", "move*", "*complete":
            fails_at(c, store, pattern, fault, "backup")
            has(c.backup("--verify"), "intact: 1 run,")
    has(c.backup(), "80 changes")
    store.refuse_writes()
    c.restores()
    store.refuse_writes(False)


def a_backup_outlasts_a_restart_between_its_pieces(c, store):
    c.use(store.env, store.place("pieces"))
    c.fill_noise(70)
    p = c.begin("backup", RCLONE_RETRIES="100", RCLONE_RETRIES_SLEEP="1s", RCLONE_BWLIMIT="16M",
                **DEFAULT_RETRIES)
    wait_until("a piece has arrived", lambda: objects(store, "pieces"))
    store.kill()
    store.start()
    ended(p)
    has(fails_at(c, store, "cat*", store.kill, "restore", "--as", "new"), "Nothing was changed")
    has(fails_at(c, store, "cat*", store.kill, "backup", "--verify"), "INCOMPLETE")
    c.restores()
    c.run(f"admin bucket drop {c.bucket} --yes")


def a_call_that_begins_in_an_outage_waits_for_its_end(c, store):
    c.use(store.env, store.place("waited"))
    for pattern in "lsf*", "move*", "*complete":
        c.fill(c.bucket, pattern.strip("*"), 10)
        p = c.begin("backup", hook=held_at(pattern), **DEFAULT_RETRIES)
        wait_until(f"rclone {pattern} is called", (c.home / "held").exists)
        store.kill()
        with socket.create_server((HOST, store.ports["s3.port"])) as broken:
            broken.settimeout(START_S)
            (c.home / "go").touch()
            broken.accept()[0].close()
        store.start()
        ended(p)
        for name in "held", "go":
            (c.home / name).unlink()
    c.restores()


def retain_finishes_what_a_failure_has_left(c, store):
    c.use(store.env, store.place("retained"))
    c.backup()
    c.backup()
    for pattern, fault in ("*000001*deleted", store.kill), ("delete*", store.refuse_writes):
        has(fails_at(c, store, pattern, fault, "backup", "--retain", "1ms"), "the run is complete")
        c.backup("--verify")
    c.backup("--retain", "1ms")
    equal({name[:10] for name in objects(store, "retained")}, {b"run-000005"})
    c.restores()


def a_follower_outlasts_outages(c, store):
    def has_caught_up():
        name = f"check{c.epoch(0)}"
        p = c.begin("restore", "--as", name)
        said = p.communicate()[0]
        equal((follower.poll(), p.returncode), (None, 0), said)
        is_equal = c.exported(name) == c.exported(c.bucket)
        c.run(f"admin bucket drop {name} --yes")
        return is_equal

    c.use(store.env, store.place("followed"))
    failed = c.home / "failed"
    follower = c.begin("backup", "--follow",
                       hook='"$REAL" "$@" && exit; code=$?; touch failed; exit $code')
    try:
        wait_until("the first run is complete", lambda: any(
            name.endswith(b"/complete") for name in objects(store, "followed")))
        for fault in store.kill, store.refuse_writes:
            fault()
            failed.unlink(missing_ok=True)
            c.fill(c.bucket, fault.__name__, 100)
            wait_until("the follower has met the fault", failed.exists)
            store.refuse_writes(False)
            wait_until("a restore has the writes of the outage", has_caught_up)
    finally:
        follower.send_signal(signal.SIGTERM)
        ended(follower)
    c.backup("--verify")


TESTS = [a_failed_backup_harms_no_earlier_one, a_backup_outlasts_a_restart_between_its_pieces,
         a_call_that_begins_in_an_outage_waits_for_its_end,
         retain_finishes_what_a_failure_has_left, a_follower_outlasts_outages]

if __name__ == "__main__":
    with Site(1) as site, ObjectStore() as server:
        sys.exit(run_all(chosen(TESTS, sys.argv[3:]), site, server))
