#!/usr/bin/python3
"""Locks, rate limiters and the caches of frameworks work unchanged with three nodes.

    PYTHONPATH=tests/e2e/common test_libraries.py QUOITD QUOIT [CASE...]        prints TAP

Libraries hide errors, so each case checks an effect. With QUOIT_TEST_REDIS=1 the cases run against
redis-server, which shows whether a failure is quoit's.
"""

import itertools
import os
import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import flask
import flask_limiter
import redis
from django.conf import settings
from django.core.cache import CacheHandler

import rig
from harness import check, chosen, equal, run_all, wait_until
from redis_nodes import RedisServer
from rig.resp import HOST
from test_clients import DAY_S, emptied, program, python_clients, raised


def django_cache(port):
    return CacheHandler({"default": {"BACKEND": "django_redis.cache.RedisCache",
                                     "LOCATION": f"redis://{HOST}:{port}/1"}})["default"]


def django_caches(c):
    return [*map(django_cache, emptied(c))]


def items(n):
    return {f"item:{i}": {"number": i} for i in range(n)}


def lock_changes_hands(clients):
    mine, yours = (client.lock("job", timeout=DAY_S) for client in clients)
    equal([lock.acquire(blocking=False) for lock in (mine, yours)], [True, False])
    mine.extend(DAY_S)
    check(clients[1].ttl("job") > DAY_S, "the lock is extended")
    mine.reacquire()
    check(0 < clients[1].ttl("job") <= DAY_S, "the lock has its first TTL again")
    old_token = mine.local.token
    mine.release()
    check(yours.acquire(blocking=False), "the lock can be taken again")
    raised(redis.exceptions.LockNotOwnedError, mine.do_release, old_token)
    check(yours.owned(), "the former holder has not released it")


def redis_pys_lock_changes_hands(c):
    lock_changes_hands(python_clients(c))


def redis_py_reloads_a_flushed_script(c):
    r, other = python_clients(c)
    for _ in range(2):
        with r.lock("job", timeout=DAY_S, blocking_timeout=0):
            other.script_flush()
        equal(other.exists("job"), 0)


def redis_pys_pipeline_takes_many_keys(c):
    r, other = python_clients(c)
    pipeline = r.pipeline()
    for i in range(1000):
        pipeline.incrby(f"item:{i}", i)
    equal(pipeline.execute(), [*range(1000)])
    equal(other.dbsize(), 1000)


def djangos_lock_changes_hands(c):
    lock_changes_hands(django_caches(c))


def django_counts_800_increments(c):
    caches = django_caches(c)
    raised(ValueError, caches[0].incr, "views")
    caches[0].set("views", 0, DAY_S)
    with ThreadPoolExecutor(8) as threads:
        counts = sorted(threads.map(lambda cache: cache.incr("views"), caches * 400))
    equal((caches[1].get("views"), counts), (800, [*range(1, 801)]))


def django_raises_errors_of_the_cluster(_):
    """With a full quota, a fallback to GET and SET would show as the error of the SET."""
    with rig.cluster(1, redis=True) as c, c.resp() as r:
        c.wait_bucket(1)
        cache = django_cache(c.redis[0])
        cache.set("views", 9, DAY_S)
        c.run("admin limit set redis-1 --quota 1MiB")
        r("SELECT", 1)
        keys = itertools.count()
        wait_until("the quota is full", lambda: "OOM" in r("SET", next(keys), "x" * 400_000))
        for unchecked in False, True:
            raised(redis.BusyLoadingError, lambda: cache.incr("views", ignore_key_check=unchecked))
        equal(r("EVAL", "return redis.call('INCRBY', KEYS[1], ARGV[1])", 1, "n", 1).prefix, "OOM")


def django_counts_through_failovers(_):
    """An increment may raise, but no two return the same number, and none is lost or doubled."""
    counts, errors, ends = [], [], threading.Event()

    def count(key):
        while not ends.is_set():
            try:
                counts.append((key, cache.incr(key)))
            except redis.ConnectionError:
                errors.append(key)

    def goes_on():
        before = len(counts)
        wait_until("all keys count", lambda: len({k for k, _ in counts[before:]}) == len(keys))

    with rig.cluster(3, redis=True) as c, ThreadPoolExecutor(32) as threads:
        c.wait_bucket(1)
        cache, keys = django_cache(c.redis[0]), "abcd"
        cache.set_many(dict.fromkeys(keys, 0), DAY_S)
        jobs = [threads.submit(count, key) for key in keys * 8]
        try:
            for node in (1, 2) * 3:
                goes_on()
                c.stop([node], signal.SIGKILL)
                goes_on()
                c.start([node])
                c.wait_healthy()
        finally:
            ends.set()
        for job in jobs:
            job.result()
        total = sum(map(cache.get, keys))
        print(f"# {len(counts)} returned, {len(errors)} raised, {total} counted")
        equal(len(set(counts)), len(counts), "distinct numbers")
        check(len(counts) <= total <= len(counts) + len(errors), "the sum is wrong")


def django_counts_beyond_64_bits(c):
    """It relies on the script's error to do the sum itself."""
    cache, other = django_caches(c)
    cache.set("large", 2**63 - 1, DAY_S)
    equal((cache.incr("large"), other.get("large")), (2**63, 2**63))


def django_clears_only_its_database(c):
    cache, other = django_caches(c)
    with c.resp() as r:
        equal(r("SET", "session", "ada"), "OK")
        cache.set("page", "html")
        equal((other.get("page"), r("KEYS", "*")), ("html", [b"session"]))
        cache.clear()
        equal((other.get("page"), r("GET", "session")), (None, b"ada"))


def django_sets_and_deletes_many_keys(c):
    cache, other = django_caches(c)
    cache.set_many({**items(500), "page": "html"}, DAY_S)
    equal(dict(other.get_many(items(500))), items(500))
    check(other.ttl("item:499") > DAY_S / 2, "the keys have their TTL")
    equal((cache.delete_pattern("item:*"), other.keys("*")), (500, ["page"]))


def django_sets_500_keys_without_split_batches(_):
    with rig.cluster(3, redis=True) as c:
        cache, other = django_caches(c)
        cache.set_many(items(500), DAY_S)
        equal(dict(other.get_many(items(500))), items(500))


def flask_limiter_refuses_the_sixth_request(c):
    def site(port):
        app = flask.Flask("site")
        app.add_url_rule("/<user>", "page", lambda user: "welcome")
        app.limiter = flask_limiter.Limiter(
            key_func=lambda: flask.request.path, app=app, default_limits=["5 per day"],
            storage_uri=f"redis://{HOST}:{port}")
        return app.test_client()
    sites = [*map(site, emptied(c))]
    equal([each.get("/ada").status_code for each in sites * 10], [200] * 5 + [429] * 15)
    equal(sites[0].get("/bob").status_code, 200)


def laravel_caches_locks_and_limits(c):
    program(c, "php", "laravel.php")


def phps_sessions_are_locked_and_unlocked(c):
    program(c, "php", "session_lock.php")


def rails_caches(c):
    program(c, "ruby", "rails_cache.rb")


def locks_and_limiters_of_npm_work(c):
    program(c, "node", "locks_and_limiters.js")


TESTS = [redis_pys_lock_changes_hands, redis_py_reloads_a_flushed_script,
         redis_pys_pipeline_takes_many_keys, djangos_lock_changes_hands,
         django_counts_800_increments,
         django_raises_errors_of_the_cluster,
         django_counts_through_failovers,
         django_counts_beyond_64_bits,
         django_clears_only_its_database, django_sets_and_deletes_many_keys,
         django_sets_500_keys_without_split_batches,
         flask_limiter_refuses_the_sixth_request, laravel_caches_locks_and_limits,
         phps_sessions_are_locked_and_unlocked, rails_caches, locks_and_limiters_of_npm_work]


def main():
    settings.configure()
    tests = chosen(TESTS, sys.argv[3:])
    if os.environ.get("QUOIT_TEST_REDIS"):
        with RedisServer(rig.scratch()) as server:
            return run_all(tests, SimpleNamespace(resp=server.resp, redis=[server.port] * 2))
    with rig.cluster(3, redis=True, redis_split_batches="on") as c:
        c.wait_bucket()
        return run_all(tests, c)


if __name__ == "__main__":
    sys.exit(main())
