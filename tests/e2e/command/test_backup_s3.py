#!/usr/bin/python3
"""What backups ask of an S3 store, and how they bear its restrictions.

    test_backup_s3.py QUOITD QUOIT        prints TAP
"""

import signal
import sys
from contextlib import contextmanager

import rig  # noqa: F401
from fake_s3 import FakeS3
from harness import check, chosen, equal, has, run_all, wait_until
from remote_site import EVERY_MS, LISTS_MAX, RUNS, Site, ended, follower_files

ERROR = 1


def store_of(c):
    store = FakeS3()
    c.use(store.env, "rclone:s3/bucket/shop")
    return store


def folders(store):
    with store.lock:
        return sorted({key.split("/")[1] for key in store.objects if "/run-" in key})


def history(c, store, n_runs, chain, ago_ms=0):
    c.backup()
    files = {key.rsplit("/", 1)[1]: content for key, content in store.objects.items()}
    store.objects = {f"shop/{name}": content
                     for name, content in follower_files(files, n_runs, chain, ago_ms)}
    store.requests.clear()


def cost(requests):
    n_lists = sum(op == "LIST" for op, _ in requests)
    print(f"# {n_lists} LIST and {len(requests) - n_lists} other requests")
    return n_lists, len(requests) - n_lists


@contextmanager
def following(c, *options):
    follower = c.begin("backup", "--follow", *options)
    try:
        yield
    finally:
        follower.send_signal(signal.SIGTERM)
        ended(follower)


def the_requests_of_a_run_do_not_grow_with_the_runs_kept(c):
    others = []
    for n_runs in RUNS // 4, RUNS:
        store = store_of(c)
        history(c, store, n_runs, 24)
        has(c.backup("--retain", f"{n_runs * EVERY_MS}ms"), " changes")
        n_lists, n_others = cost(store.requests)
        check(n_lists <= LISTS_MAX, n_lists)
        others.append(n_others)
    equal(others[1], others[0])
    store.requests.clear()
    with following(c, "--retain", "14d", "--consistent-every", "1s"):
        def ends():
            return [i for i, (op, key) in enumerate(store.requests)
                    if op == "PUT" and key.endswith("/complete")]
        wait_until("three runs are complete", lambda: len(ends()) >= 3)
    n_lists, n_others = cost(store.requests[ends()[1]:ends()[2]])
    check(n_lists <= LISTS_MAX and n_others < 2 * others[0], (n_lists, n_others))


def retain_deletes_old_chains_and_their_log_without_reading_the_rest(c):
    store = store_of(c)
    history(c, store, RUNS + 30, 24)
    oldest = min(key for key in store.objects if "/log/" in key)[:-6]
    store.objects.update({f"{oldest}{n:06}": b"\n" for n in range(2, 61)})
    has(c.backup("--retain", "14d"), "Deleted 24 runs")
    check(cost(store.requests)[0] <= LISTS_MAX, "too many LIST requests")
    equal([int(name[4:10]) for name in folders(store)], list(range(25, RUNS + 32)))
    equal(sorted({int(key.split("-")[5]) for key in store.objects if "/log/" in key}),
          list(range(23, RUNS + 31)), "the log of the last two bases before a run stays")
    check(not any("run-002000" in key for _, key in store.requests), "the middle was examined")


def a_long_chain_is_checked_to_its_start(c):
    store = store_of(c)
    history(c, store, 40, 40)
    has(c.backup(), " changes")
    store.objects[next(key for key in store.objects if "000007" in key and ".zst" in key)] = b"x"
    has(c.backup(), "is cut off")


def a_key_for_one_bucket_is_enough_and_another_creates_the_bucket(c):
    store = store_of(c)
    store.has_bucket = False
    c.backup()
    store.may_create = False
    c.fill_noise(5)  # which is sent as a piece
    has(c.backup("--full", "--exact", "--retain", "1ms"), "Deleted 1 run")
    check(any(".zst." in key for key in store.objects), "no file has two pieces")
    has(c.backup("--full", "--retain", "1ms"), "Deleted 1 run")
    equal(len(folders(store)), 1)
    c.restores()
    check(not any("restoring" in key for key in store.objects), "a lease is left")
    store.may_write = False
    has(ended(c.begin("restore", "--as", "with-a-read-only-key")), "cannot know of this restore")


def a_lost_reply_of_a_write_once_store_stops_nothing(c):
    store = store_of(c)
    store.is_write_once = True
    for name in "manifest.json", "complete":
        store.loses = name
        c.backup(RCLONE_RETRIES="3")
    with following(c):
        store.loses = "/log/"
        wait_until("a reply is lost", lambda: not store.loses)
        n_stored = len(store.objects)
        wait_until("later files are stored", lambda: len(store.objects) > n_stored + 4)
        n_segments = sum("/log/" in key for key in list(store.objects))
        wait_until("the log goes on",
                   lambda: sum("/log/" in key for key in list(store.objects)) > n_segments)
    c.backup("--verify")


def a_cold_manifest_keeps_only_the_runs_up_to_it(c):
    store = store_of(c)
    history(c, store, 6, 1, ago_ms=3 * 86_400_000)
    store.cold.add(f"shop/{folders(store)[1]}/manifest.json")
    said = c.backup("--retain", "1d", ok=ERROR)
    has(said, "Deleted 3 runs")
    has(said, "So run 2 stays, and all runs before it")
    equal([int(name[4:10]) for name in folders(store)], [1, 2, 6, 7])


TESTS = [the_requests_of_a_run_do_not_grow_with_the_runs_kept,
         retain_deletes_old_chains_and_their_log_without_reading_the_rest,
         a_long_chain_is_checked_to_its_start,
         a_key_for_one_bucket_is_enough_and_another_creates_the_bucket,
         a_lost_reply_of_a_write_once_store_stops_nothing,
         a_cold_manifest_keeps_only_the_runs_up_to_it]

if __name__ == "__main__":
    with Site(1) as site:
        sys.exit(run_all(chosen(TESTS, sys.argv[3:]), site))
