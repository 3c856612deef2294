#!/usr/bin/python3
"""Watches of the Python package: events, tokens, failures, signals, tasks and forks.

    test_python_watch.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE [NAME...]        prints TAP
"""

import asyncio
import functools
import gc
import json
import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import timedelta
from unittest import mock

import rig  # noqa: F401
from harness import START_S, check, chosen, equal, run_all, wait_until
from python_clients import Cluster, connect_aio, load, n_descriptors, raises

load(sys.argv[3])
import quoit  # noqa: E402

DAY = timedelta(days=1)
TESTS = []


def case(test):
    """Gives it the cluster, and the name of a new bucket with a feed."""
    @functools.wraps(test)
    def run(c):
        name = f"b{TESTS.index(run)}"
        with quoit.connect(c.endpoints, timeout=60) as db:
            db.create_bucket(name, by="hash", parts=2, feed=DAY)
        if asyncio.iscoroutinefunction(test):
            return asyncio.run(asyncio.wait_for(test(c, name), START_S))
        return test(c, name)
    TESTS.append(run)


def both(test):
    """Gives it the cluster, each of the two clients, and a name for a bucket."""
    @functools.wraps(test)
    def run(c):
        for i, connect in enumerate((quoit.connect, connect_aio)):
            with connect(c.endpoints, timeout=60) as db:
                test(c, db, f"b{TESTS.index(run)}-{i}")
    TESTS.append(run)


def until(watch, is_last):
    """The events up to that one, without those that say that nothing has come."""
    events, end = [], time.monotonic() + START_S
    for event in watch:
        check(time.monotonic() < end, f"the event does not come, only {events}")
        events += [event] * (event != quoit.Idle())
        if is_last(event):
            return events
    raise AssertionError(f"the watch has ended after {events}")


def ready(watch):
    return until(watch, lambda event: event == quoit.Ready())[:-1]


def key_is(key):
    return lambda event: getattr(event, "key", None) == key


def places(events):
    return sorted((event.key, event.sort) for event in events)


@both
def puts_and_deletes_come_with_their_fields(_, db, name):
    db.create_bucket(name, feed=DAY)
    bucket = db.bucket(name, codec="json")
    bucket.put("old", [1], sort="s", ttl=600)
    record = bucket.get_record("old", sort="s")
    with bucket.watch(initial=True, idle=1) as watch:
        put, = ready(watch)
        equal((put.key, put.sort, put.value, put.data, put.version, put.expires),
              (b"old", b"s", [1], b"[1]", record.version, record.expires))
        version = db.bucket(name).put("bad", "{")
        bad, = until(watch, key_is(b"bad"))
        equal(bad, quoit.Put(b"bad", b"", b"{", version, None))
        raises(json.JSONDecodeError, "", getattr, bad, "value")
        bucket.delete("old", sort="s")
        gone, = until(watch, key_is(b"old"))
        check(type(gone) is quoit.Delete and gone.sort == b"s" and gone.version > version, gone)
    equal(list(watch), [], "after the block")


@both
def a_watch_selects_as_a_scan_does(_, db, name):
    bucket = db.create_bucket(name, by="range", at=["b"], feed=DAY)
    bucket.put_many({(key, sort): "v" for key in ("a1", "a2", "b1", "c") for sort in "xyz"})
    for asked in ({}, {"key": "a2"}, {"key": "c", "prefix": "y"}, {"prefix": "a"},
                  {"start": "a2", "end": "c"}, {"key": "b1", "sort_from": "y", "sort_to": "z"}):
        equal(places(bucket.watch(**asked, initial=True, once=True)), places(bucket.scan(**asked)),
              asked)
    equal({(put.value, put.data) for put in bucket.watch_keys(initial=True, once=True)},
          {(None, b"")})


@both
def a_token_leads_to_what_was_not_given(_, db, name):
    bucket = db.create_bucket(name, kind="strong", by="hash", parts=2, feed=DAY)
    bucket.put_many({f"k{i}": "v" for i in range(40)})
    with bucket.watch(initial=True) as watch:
        first = [next(watch) for _ in range(15)]
    bucket.delete(first[0].key)
    copy = {event.key for event in first}
    for event in bucket.watch(token=watch.token + "\n", initial=True, once=True):
        (copy.add if isinstance(event, quoit.Put) else copy.discard)(event.key)
    equal(copy, {record.key for record in bucket.scan_keys()})


@both
def an_idle_watch_says_so_and_its_token_moves(_, db, name):
    with db.create_bucket(name, by="range", feed=DAY).watch("k", idle=0.02) as watch:
        ready(watch)
        began, token = time.monotonic(), watch.token
        equal(next(watch), quoit.Idle())
        check(time.monotonic() - began >= 0.02, "it has waited")
        db.bucket(name).put("other", "v")
        equal(until(watch, lambda _: watch.token != token), [])


@both
def what_cannot_be_watched_is_refused(_, db, name):
    def begin(**how):
        with db.bucket(name).watch(**how) as watch:
            return watch.token

    raises(quoit.NoSuchBucket, name, begin)
    raises(quoit.Invalid, "feed must be", db.create_bucket, name, feed=0.5)
    raises(quoit.NoSuchBucket, name, begin)
    db.create_bucket(name, ttl=60, by="range")
    raises(quoit.Invalid, "feed", begin)
    db.set_feed(name, 3600)
    wait_until("it is listed", lambda: quoit.BucketInfo(
        name, "lww", timedelta(minutes=1), "range", feed=timedelta(hours=1)) in db.buckets())
    token = begin(prefix="a")
    raises(quoit.Invalid, "token", begin, prefix="b", token=token)
    for damaged in "", "\0", token[:-3], "é":
        raises(quoit.Invalid, "token", begin, prefix="a", token=damaged)
    raises(TypeError, "token must be", begin, token=token.encode())
    raises(quoit.Invalid, "idle", begin, idle=0)
    with db.bucket(name).watch(idle=1) as watch:
        db.set_feed(name, None)
        raises(quoit.TooOld, "", until, watch, lambda _: False)
        raises(quoit.TooOld, "", next, watch)
    db.set_feed(name, DAY)
    raises(quoit.TooOld, "", begin, prefix="a", token=token)


@case
def a_drop_tells_which_keys_to_forget(c, name):
    with quoit.connect(c.endpoints, timeout=60) as db:
        bucket = db.create_bucket(f"{name}-list", by="list", listed=["eu", "us"], feed=DAY)
        bucket.put_many({"eu:1": "v", "us:1": "v"})
        with bucket.watch(initial=True, idle=1) as watch:
            ready(watch)
            c.run("admin", "partitions", "drop", bucket.name, "eu", "--yes")
            drop = until(watch, lambda event: isinstance(event, quoit.Drop))[-1]
    equal([drop.covers(key) for key in ("eu:1", b"eu", "us:1", "eu2:1")], [1, 1, 0, 0], drop)


@case
def a_switch_ends_a_watch_and_the_bucket_goes_on(c, name):
    with quoit.connect(c.endpoints, timeout=60) as db:
        bucket = db.bucket(name)
        bucket.put_many({("k", "a"): "v", ("k", "b"): "v"})
        db.create_bucket(f"{name}-new", by="range", feed=DAY)
        scan = bucket.scan(limit=1)
        equal(len(list(scan)), 1)
        with bucket.watch(idle=1) as watch:
            c.run("admin", "bucket", "copy", name, f"{name}-new", "--switch", "--yes")
            raises(quoit.TooOld, "cop", until, watch, lambda _: False)
        raises(quoit.Switched, "", list, bucket.scan(page=scan.page))
        bucket.put("l", "v")
        equal(places(bucket.watch(initial=True, once=True)),
              [(b"k", b"a"), (b"k", b"b"), (b"l", b"")])
        equal(db.bucket(f"{name}-new").count(), 2, "the old bucket")


@case
def a_watch_outlives_an_outage_that_it_tells_of(c, name):
    with quoit.connect(c.endpoints, timeout=60) as db, \
            db.bucket(name).watch("k", idle=1, timeout=2) as watch:
        ready(watch)
        epoch = c.epoch(0)
        c.stop(number=signal.SIGKILL)
        try:
            raises(quoit.Unavailable, "", until, watch, lambda _: False)
        finally:
            c.start()
            c.all_have(epoch)
        db.bucket(name).put("k", "v")

        def has_it():
            with suppress(quoit.Unavailable):
                return key_is(b"k")(next(watch))
        wait_until("the event comes", has_it)


@case
def exceptions_of_a_signal_handler_at_any_point_lose_no_event(c, name):
    class Ring(BaseException):
        pass

    def ring(_, frame):
        while frame and frame.f_code is not quoit.Watch.__next__.__code__:
            frame = frame.f_back
        if frame:
            signal.setitimer(signal.ITIMER_REAL, 0)
            raise Ring

    def watch_all(bucket):
        """True once enough signals have come, which can take several passes."""
        nonlocal n_rings
        events = []
        with bucket.watch(initial=True, once=True) as watch:
            while True:
                signal.setitimer(signal.ITIMER_REAL, 1e-5 * (1 + n_rings % 17), 0.001)
                with suppress(Ring):
                    for event in watch:
                        events.append(event.key)
                    break
                n_rings += 1
            signal.setitimer(signal.ITIMER_REAL, 0)
        equal(sorted(events), sorted(keys))
        return n_rings > 20

    keys, n_rings = {b"k%d" % i for i in range(3000)}, 0
    with quoit.connect(c.endpoints, timeout=60) as db:
        db.bucket(name).put_many(dict.fromkeys(keys, "v"))
        before = signal.signal(signal.SIGALRM, ring)
        try:
            wait_until("more than 20 signals have come", lambda: watch_all(db.bucket(name)))
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)
            signal.signal(signal.SIGALRM, before)


@case
def the_token_does_not_cover_an_event_that_ctrl_c_has_held_back(c, name):
    with quoit.connect(c.endpoints, timeout=60) as db:
        db.bucket(name).put("k", "v")
        with db.bucket(name).watch("k", initial=True) as watch, \
                mock.patch("quoit._watch.event", side_effect=KeyboardInterrupt):
            raises(KeyboardInterrupt, "", next, watch)
        equal(places(db.bucket(name).watch("k", token=watch.token, once=True)), [(b"k", b"")])


@case
def waiting_watches_leave_the_pool_free_and_end_with_close(c, name):
    gc.collect()
    before = n_descriptors()
    with ThreadPoolExecutor(8) as threads, \
            quoit.connect(c.endpoints, timeout=60, pool_size=1) as db:
        bucket = db.bucket(name)
        watches = [bucket.watch(f"k{i}") for i in range(8)]
        events = threads.map(lambda i: until(watches[i], key_is(b"k%d" % i))[-1].value, range(8))
        bucket.put_many({f"k{i}": f"v{i}" for i in range(8)})
        equal(list(events), [b"v%d" % i for i in range(8)])
        loops = [threads.submit(list, watch) for watch in watches[:2]]
        wait_until("both wait", lambda: all(watch._is_waiting for watch in watches[:2]))
        raises(RuntimeError, "another thread or task", next, watches[0])
        watches[0].close()
        loops[0].result(START_S)
        del watches[-1]  # and never closed
        db.close()
        raises(quoit.Refused, "the client is closed", loops[1].result, START_S)
        raises(quoit.Refused, "the client is closed", next, watches[2])
        raises(quoit.Refused, "the client is closed", bucket.watch)
        check(watches[2].token, "the token is still there")
    equal(n_descriptors(), before, "descriptors")


@case
def a_forked_child_goes_on_from_the_token_and_the_parent_too(c, name):
    with quoit.connect(c.endpoints, timeout=60) as db, db.bucket(name).watch(idle=1) as watch:
        ready(watch)
        db.bucket(name).put("before", "v")
        if (pid := os.fork()) == 0:
            try:
                until(watch, key_is(b"before"))
                db.bucket(name).put("child", "v")
                watch.close()
                os._exit(0)
            finally:
                os._exit(1)
        equal(os.waitpid(pid, 0)[1], 0, "status of the child")
        equal(places([until(watch, lambda e: e != quoit.Idle())[-1] for _ in range(2)]),
              [(b"before", b""), (b"child", b"")])


@case
async def cancelled_waits_lose_no_event_and_leave_no_thread(c, name):
    keys, got, n_cancelled = {b"k%d" % i for i in range(100)}, set(), 0
    async with quoit.aio.connect(c.endpoints, timeout=60) as db, db.bucket(name).watch() as watch:
        async def write():
            for key in keys:
                await db.bucket(name).put(key, "v")

        writing = asyncio.create_task(write())
        while got != keys:
            try:
                async with asyncio.timeout(0.001 * (n_cancelled % 3)):
                    async for event in watch:
                        got |= {event.key} if isinstance(event, quoit.Put) else set()
            except TimeoutError:
                n_cancelled += 1
        await writing
        equal(threading.active_count(), 1, "threads")


@case
async def a_watch_that_is_cancelled_while_it_begins_leaves_nothing(c, name):
    async with quoit.aio.connect(c.endpoints, timeout=60) as db:
        gc.collect()
        before, watch = n_descriptors(), db.bucket(name).watch()
        raises(RuntimeError, "no resume token", getattr, watch, "token")
        with c.frozen():
            n_unread, task = c.n_unread(), asyncio.create_task(watch.__aenter__())
            while c.n_unread() == n_unread:
                await asyncio.sleep(0.01)
            task.cancel()
            await asyncio.wait([task])
        check(task.cancelled(), task)
        equal(n_descriptors(), before, "descriptors")
        wait_until("its thread has ended", lambda: threading.active_count() == 1)


@case
async def many_watches_keep_no_task_waiting(c, name):
    async with quoit.aio.connect(c.endpoints, timeout=60, pool_size=1) as db:
        bucket, n_turns = db.bucket(name), 0

        async def first_value(watch):
            async with watch:
                return await anext(e.value async for e in watch if isinstance(e, quoit.Put))

        async def count_turns():
            nonlocal n_turns
            while True:
                await asyncio.sleep(0)
                n_turns += 1

        tasks = [asyncio.create_task(first_value(bucket.watch(f"k{i}", initial=True)))
                 for i in range(24)]
        equal(await bucket.count(), 0)
        await bucket.put_many({f"k{i}": f"v{i}" for i in range(24)})
        equal(await asyncio.gather(*tasks), [b"v%d" % i for i in range(24)])
        await bucket.put_many({("long", f"{i:03}"): "" for i in range(500)})
        counter = asyncio.create_task(count_turns())
        turns = [n_turns async for _ in bucket.watch("long", initial=True, once=True)]
        counter.cancel()
        check(max(map(turns.count, set(turns))) <= 100, "other tasks run within a long page")


if __name__ == "__main__":
    with Cluster(1, purge_age="1s") as shared:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), shared))
