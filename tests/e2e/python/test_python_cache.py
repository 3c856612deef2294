#!/usr/bin/python3
"""Caches of the Python package. Their clock stands still unless a case moves it.

    test_python_cache.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE [NAME...]        prints TAP
"""

import asyncio
import contextlib
import functools
import logging
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import rig  # noqa: F401
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from python_clients import Cluster, connect_aio, load, raises

load(sys.argv[3])
import quoit  # noqa: E402

CLOCK = [0.0]
quoit._cache.now_s = lambda: CLOCK[0]
WARNINGS = []
logging.getLogger("quoit").addFilter(lambda record: WARNINGS.append(record.getMessage()))
TESTS = []


def case(test, clients=(quoit.connect,)):
    """Gives it the cluster, a client, a new bucket, and that bucket of another client."""
    @functools.wraps(test)
    def run(c):
        for i, connect in enumerate(clients):
            with (connect(c.endpoints, timeout=60) as db,
                  quoit.connect(c.endpoints, timeout=60) as other):
                name = db.create_bucket(f"b{TESTS.index(run)}-{i}", kind="strong", by="list",
                                        listed=["k"], feed=86400).name
                test(c, db, db.bucket(name, codec="json"), other.bucket(name, codec="json"))
    TESTS.append(run)


both = functools.partial(case, clients=(quoit.connect, connect_aio))


@contextlib.contextmanager
def before_the_next_answer(bucket, action):
    """Calls `action` when the node has answered a request, and the cache has not seen that yet."""
    def call(request):
        del bucket._call
        answer = bucket._call(request)
        action()
        return answer
    bucket._call = call
    yield
    check("_call" not in vars(bucket), "a request was sent")


def advance(seconds):
    CLOCK[0] += seconds


def watching(bucket):
    cache = bucket.cached(3600, watch=True)
    cache.get("k")
    wait_until("the watch runs", lambda: cache.is_watching)
    return cache


def n_threads():
    return sum(thread.name == "quoit cache" for thread in threading.enumerate())


@both
def a_hot_key_costs_one_get_for_each_max_age(_, db, bucket, other):
    cache = bucket.cached(10)
    seen = []
    for n in range(30):
        seen.append(cache.get("k"))
        other.put("k", n)
        advance(1)
    equal((seen, cache.misses, cache.hits), ([None] * 10 + [9] * 10 + [19] * 10, 3, 27))
    equal((cache.get("k"), cache.get("k", sort="s")), (29, None))
    db.close()
    raises(quoit.Refused, "closed", cache.get, "k")


@case
def age_and_ttl_count_from_when_the_get_was_sent(_, db, bucket, other):
    for max_age, ttl in (600, None), (3600, 600):
        cache = bucket.cached(max_age)
        other.put("k", 1, ttl=ttl)
        with before_the_next_answer(bucket, lambda: advance(400)):
            cache.get("k")
        other.put("k", 2)
        equal(cache.get("k"), 1)
        advance(200)
        equal(cache.get("k"), 2)


@case
def the_least_recently_used_go_and_values_are_not_shared(_, db, bucket, other):
    other.put_many({"a": [1], "b": [2], "c": [3], "large": "x" * 1000})
    cache = bucket.cached(max_bytes=1000)
    cache.get("a").append("changed")
    for key in "b", "a", "c", "large":
        cache.get(key)
    equal((cache.get("a"), cache.get("c"), cache.misses, cache.size), ([1], [3], 4, 808))
    equal((cache.get("b"), cache.misses), ([2], 5))
    cache.clear()
    equal(cache.size, 0)
    raises(quoit.Invalid, "max_age", bucket.cached, 0)


@both
def each_write_of_the_client_evicts(_, db, bucket, other):
    cache, same = bucket.cached(), db.bucket(bucket.name, codec="json")
    txn = same.transaction()
    txn.put("k", 5)
    equal(cache.get("k"), None)
    for write, value in [
            (lambda: same.put("k", 1), 1), (lambda: same.add("k"), 2),
            (lambda: same.delete("k"), None), (lambda: same.put_many({"k": 3}), 3),
            (lambda: same.delete_many(["k"]), None), (txn.commit, 5),
            (lambda: same.delete_range("k"), None),
            (lambda: same.patch("k", {"a": 1}, upsert=True), {"a": 1}),
            (lambda: db.execute(f'UPDATE "{bucket.name}" SET a = 2'), {"a": 2})]:
        write()
        equal(cache.get("k"), value)
    n_misses = cache.misses
    same.get_record("k"), same.get_many(["k"]), same.count(), same.put("x", 1), db.put("k", "v")
    equal((cache.get("k"), cache.misses), (value, n_misses))
    db.drop_bucket(bucket.name)
    raises(quoit.NoSuchBucket, "", cache.get, "k")


@case
def a_write_or_an_event_spoils_a_get_in_flight(_, db, bucket, other):
    def write_elsewhere():
        other.put("k:2", 2)
        wait_until("the event has come", lambda: not cache._store().in_flight)

    cache = bucket.cached()
    with before_the_next_answer(bucket, lambda: bucket.put("k:1", 1)):
        equal((cache.get("k:1"), cache.get("k:1")), (None, 1))
    cache = watching(bucket)
    with before_the_next_answer(bucket, write_elsewhere):
        equal((cache.get("k:2"), cache.get("k:2")), (None, 2))


@case
def threads_share_a_get_but_not_one_that_is_too_old(c, db, bucket, other):
    other.put("k", 1)
    cache = bucket.cached(10)
    with ThreadPoolExecutor(9) as threads:
        with c.frozen():
            calls = [threads.submit(cache.get, "k") for _ in range(8)]
            wait_until("all wait", lambda: cache.misses == 1 and len(
                cache._store().in_flight[b"k", b""]._followers) == 7)
            advance(10)
            calls.append(threads.submit(cache.get, "k"))
            wait_until("the last one asks itself", lambda: cache.misses == 2)
        equal(([call.result() for call in calls], cache.misses), ([1] * 9, 2))


@case
def tasks_share_a_get_and_its_failure_but_not_its_cancellation(c, db, bucket, other):
    async def main():
        async with quoit.aio.connect(c.endpoints, timeout=60) as client:
            cache = client.bucket(bucket.name).cached(10)
            with c.frozen():
                first, *rest = (asyncio.create_task(cache.get("k")) for _ in range(50))
                hasty = asyncio.create_task(cache.get("k", timeout=0.01))
                await asyncio.sleep(0)
                advance(1)
                await asyncio.wait([hasty])
                raises(quoit.Unavailable, "in time", hasty.result)
                first.cancel()
            equal((await asyncio.gather(*rest), cache.misses), ([b"1"] * 49, 2))
            cache = client.bucket("none").cached()
            errors = await asyncio.gather(*map(cache.get, "kkk"), return_exceptions=True)
            equal(([e.code for e in errors], cache.misses), (["UNKNOWN_BUCKET"] * 3, 1))

    other.put("k", 1)
    asyncio.run(asyncio.wait_for(main(), START_S))


@both
def a_watch_evicts_what_others_change_or_drop(c, db, bucket, other):
    cache = watching(bucket)
    for write, value in [
            (lambda: other.put("k", 1), 1), (lambda: other.delete("k"), None),
            (lambda: other.put("k", 2), 2),
            (lambda: c.run("admin", "partitions", "drop", bucket.name, "k", "--yes"), None)]:
        cache.get("k")
        write()
        wait_until(f"the cache shows {value}", lambda: cache.get("k") == value)


@case
def a_failed_watch_empties_the_cache_and_comes_back(_, db, bucket, other):
    cache = watching(bucket)
    cache.get("k")
    with mock.patch.object(quoit._cache, "time", mock.Mock()) as paused:
        may_retry = threading.Event()
        paused.sleep.side_effect = lambda _: may_retry.wait()
        db.set_feed(bucket.name, None)
        wait_until("a warning", lambda: bucket.name in "".join(WARNINGS))
        has(WARNINGS[-1], "at most 1 s")
        equal((cache.is_watching, cache.size, cache.get("k")), (False, 0, None))
        other.put("k", 1)
        advance(1)
        equal(cache.get("k"), 1)
        other.put("k", 2)
        db.set_feed(bucket.name, 86400)
    may_retry.set()
    wait_until("the watch is back", lambda: cache.is_watching)
    equal(cache.get("k"), 2)


@case
def a_forked_child_starts_empty_with_its_own_watch(_, db, bucket, other):
    def child():
        bucket.put("x", 1)
        equal((cache.size, cache.is_watching, cache.get("k"), cache.misses), (0, False, None, 1))
        wait_until("the child watches", lambda: cache.is_watching)
        cache.get("k")
        other.put("k", 1)
        wait_until("the child sees the write", lambda: cache.get("k") == 1)
        os._exit(0)

    cache = watching(bucket)
    cache.get("k")
    with ThreadPoolExecutor(1) as thread:  # holds the lock across the fork
        thread.submit(cache._store().lock.acquire).result()
        if (pid := os.fork()) == 0:
            try:
                child()
            finally:
                os._exit(1)
        thread.submit(cache._store().lock.release)
    equal(os.waitpid(pid, 0)[1], 0, "the child's status")
    wait_until("the parent sees the write", lambda: cache.get("k") == 1)


@case
def closing_or_dropping_a_cache_ends_its_thread(_, db, bucket, other):
    closed, dropped = watching(bucket), watching(bucket)
    check(n_threads() >= 2, "each has a thread")
    closed.close()
    del dropped
    raises(quoit.Refused, "the cache is closed", closed.get, "k")
    wait_until("the threads end", lambda: n_threads() == 0)


if __name__ == "__main__":
    with Cluster(1) as shared:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), shared))
