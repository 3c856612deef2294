#!/usr/bin/python3
"""Counters, MULTI and locks through the Redis door stay right on three nodes under kill -9.

    test_redis_kills.py QUOITD QUOIT [CASE...]        prints TAP

A write is DONE if it got its answer. It is UNKNOWN after an error with that prefix, or if the
connection broke. After any other error, and after an EXEC that answers nil, it is NOT_DONE. In the
end each DONE write must be there once, each UNKNOWN one at most once, and no NOT_DONE one.
"""

import contextlib
import itertools
import os
import random
import signal
import sys
import threading
import time
import traceback
from collections import Counter

import redis

import rig
from harness import check, equal, main, wait_until
from redis_script_draws import sha
from rig.resp import HOST, Error, encode

SEED = int(os.environ.get("QUOIT_TEST_SEED", 1))
N_KILLS = 3 if os.environ.get("QUOIT_TEST_QUICK") else 6
N_BETWEEN = 5  # rounds that each client completes between two faults
PAUSE_S = 0.02  # after a round, to leave processor time to others
N_LOGS = 24  # keys of one pipeline: each node leads some of them
DONE, UNKNOWN, NOT_DONE = "done", "unknown", "not done"
ACCOUNTS = [f"account:{i}" for i in range(16)]
BALANCE = 1000
COUNT = "local n = (redis.call('get', KEYS[1]) or 0) + 1 redis.call('set', KEYS[1], n) return n"
TRANSFER = """redis.call('decrby', KEYS[1], ARGV[1]) redis.call('incrby', KEYS[2], ARGV[1])
    return redis.call('append', KEYS[3], ARGV[2])"""


def outcome_of(reply):
    if isinstance(reply, Error):
        check(reply.prefix in ("ERR", "UNKNOWN"), f"a client may act on the prefix of {reply!r}")
        return UNKNOWN if reply.prefix == "UNKNOWN" else NOT_DONE
    return NOT_DONE if reply is None else DONE


def multi(*commands):
    return [["MULTI"], *commands, ["EXEC"]]


class Client(threading.Thread):
    """Repeats `work(client)`, which says whether it succeeded, through any node that listens."""

    def __init__(self, c, number, work):
        super().__init__(name=f"{work.__name__} {number}", daemon=True)
        self.c, self.work, self.random = c, work, random.Random(f"{SEED} {number}")
        self.tags = (f"{number}.{i}" for i in itertools.count())
        self.resp, self.failure, self.stops, self.hurries = None, None, False, False
        self.n_rounds = self.n_errors = 0

    def connect(self):
        try:
            self.resp = self.c.resp(self.random.randrange(3))
        except ConnectionError:
            pass
        return self.resp

    def ask(self, *commands):
        """The replies; UNKNOWN errors for those that a broken connection has cut off."""
        replies = []
        try:
            self.resp.send(b"".join(encode(*command) for command in commands))
            for _ in commands:
                replies.append(self.resp.read())
        except ConnectionError:
            self.resp.close()
            self.resp = None
        self.n_errors += any(isinstance(reply, Error) for reply in replies)
        return replies + [Error("UNKNOWN the connection broke")] * (len(commands) - len(replies))

    def run(self):
        try:
            while not self.stops:
                if self.resp or self.connect():
                    self.n_rounds += self.work(self)
                time.sleep(0 if self.hurries else PAUSE_S)
        except Exception:
            self.failure = f"{self.name}: {traceback.format_exc()}"


def under_kills(c, works):
    """Kills each node in turn, then two at once, and in the end all three."""
    clients = [Client(c, number, work) for number, work in enumerate(works)]

    def wait(what, condition):
        def holds():
            check(not any(k.failure for k in clients), "".join(k.failure or "" for k in clients))
            return condition()
        wait_until(what, holds)

    def all_go_on(when):
        for k, n in [(k, k.n_rounds) for k in clients]:
            wait(f"{k.name} goes on {when}", lambda: k.n_rounds >= n + N_BETWEEN)

    def kill(nodes):
        for k in clients:
            k.hurries = True  # so that the kill cuts writes short
        all_go_on("with all nodes")
        c.stop(nodes, signal.SIGKILL)
        for k in clients:
            k.hurries = False
        for i in c.nodes(nodes):
            check(c.processes[i].returncode == -signal.SIGKILL, f"n{i} had ended:\n{c.log(i)}")

    def restart(nodes):
        c.start(nodes)
        for i in c.nodes(nodes):
            wait(f"n{i} serves", lambda: c.epoch(i) > 0)

    print(f"# QUOIT_TEST_SEED={SEED}", flush=True)
    for k in clients:
        k.start()
    try:
        for i in range(SEED, SEED + N_KILLS):
            kill([i % 3])
            all_go_on(f"without n{i % 3}")
            restart([i % 3])
        kill([0, 1])
        n_errors = sum(k.n_errors for k in clients)
        wait("errors without a majority",
             lambda: sum(k.n_errors for k in clients) >= n_errors + len(clients) // 2)
        restart([0, 1])
        kill(None)
    finally:
        for k in clients:
            k.stops = True
    wait("the clients end", lambda: not any(k.is_alive() for k in clients))
    restart(None)


def read(c, *command):
    """Tries again while nodes that have just started look for each other."""
    replies = []
    with c.resp() as r:
        wait_until(f"an answer to {command[:2]}", lambda: replies.append(r(*command)) or
                   not isinstance(replies[-1], Error))
    return replies[-1]


class Count:
    """What the clients of one counter were told."""

    def __init__(self, name):
        self.name, self.numbers, self.outcomes = name, [], []

    def highest(self):
        return max(self.numbers[-100:], default=0)

    def note(self, reply, above=0):
        self.outcomes.append(outcome := outcome_of(reply))
        if outcome == DONE:
            check(reply > above, f"{self.name} gives {reply} after it has given {above}")
            self.numbers.append(reply)
        return outcome == DONE

    def holds(self, final):
        n = Counter(self.outcomes)
        print(f"# {self.name}: {dict(n)}, in the end {final}", flush=True)
        check(n[DONE] <= final <= n[DONE] + n[UNKNOWN], f"{self.name} is {final} after {dict(n)}")

    def is_unique(self, final):
        self.holds(final)
        equal([n for n, times in Counter(self.numbers).items() if times > 1 or n > final], [],
              f"numbers that {self.name} has given twice, or has lost")


def tags_hold(outcomes, found):
    """Each write has left its tag, or has not."""
    print(f"# tags: {dict(Counter(outcomes.values()))}, in the end {len(found)}", flush=True)
    times = Counter(tag.decode() for tag in found)
    allowed = {DONE: [1], UNKNOWN: [0, 1], NOT_DONE: [0]}
    equal([(tag, outcomes.get(tag), times[tag]) for tag in {*outcomes, *times}
           if times[tag] not in allowed[outcomes.get(tag, NOT_DONE)]], [], "tag, outcome, times")


def counters_count_each_acknowledged_write_once():
    plain, field, window, moving = map(Count, ("INCR", "HINCRBY", "INCR with EXPIRE", "renamed"))
    logs, appended, renamed = [f"log:{i}" for i in range(N_LOGS)], {}, {}
    scripted = Count("EVALSHA")

    def by_script(k):
        above = scripted.highest()
        return scripted.note(*k.ask(["EVALSHA", sha(COUNT), 1, "scripted"]), above)

    def incr(k):
        above, good = plain.highest(), False
        for reply in k.ask(*[["INCR", "plain"]] * 3):
            if good := plain.note(reply, above):
                above = reply
        return good

    def hincrby(k):
        above = field.highest()
        return field.note(*k.ask(["HINCRBY", "hash", "n", 1]), above)

    def incr_with_expire(k):
        above = window.highest()
        reply = k.ask(*multi(["INCR", "window"], ["EXPIRE", "window", 86400]))[-1]
        check(reply is not None, "EXEC without WATCH has answered nil")
        return window.note(reply if isinstance(reply, Error) else reply[0], above)

    def append(k):
        tags = [next(k.tags) for _ in logs]
        replies = k.ask(*(["APPEND", log, tag + " "] for log, tag in zip(logs, tags)))
        appended.update(zip(tags, map(outcome_of, replies)))
        return all(appended[tag] == DONE for tag in tags)

    def incr_what_moves(k):
        return moving.note(*k.ask(["INCR", "hits"]))

    def rename(k):
        tag = next(k.tags)
        renamed[tag] = outcome_of(*k.ask(["RENAME", "hits", tag]))
        return renamed[tag] == DONE

    with rig.cluster(3, redis=True) as c:
        read(c, "SCRIPT", "LOAD", COUNT)
        under_kills(c, [incr, hincrby, incr_with_expire, append, incr_what_moves, by_script] * 2 +
                    [rename])
        scripted.is_unique(int(read(c, "GET", "scripted")))
        plain.is_unique(int(read(c, "GET", "plain")))
        field.is_unique(int(read(c, "HGET", "hash", "n")))
        window.is_unique(int(read(c, "GET", "window")))
        check(0 < read(c, "TTL", "window") <= 86400, "the counter has its time to live")
        tags_hold(appended, b"".join(read(c, "MGET", *logs)).split())
        rest, *parts = read(c, "MGET", "hits", *renamed)
        tags_hold(renamed, [tag.encode() for tag, part in zip(renamed, parts) if part])
        moving.holds(sum(int(part or 0) for part in (rest, *parts)))


def transfers_are_whole_and_readers_see_the_same_sum():
    outcomes, transfers = {}, {}

    def transfer(k, source, target, amount, *writes):
        tag = next(k.tags)
        transfers[tag] = source, target, amount
        log = "log:" + tag.split(".")[0]
        reply = k.ask(*multi(*writes, ["APPEND", log, tag + " "]))[-1]
        outcomes[tag] = outcome_of(reply)
        return reply

    def without_watch(k):
        source, target, amount = *k.random.sample(ACCOUNTS, 2), k.random.randrange(1, 100)
        reply = transfer(k, source, target, amount,
                         ["DECRBY", source, amount], ["INCRBY", target, amount])
        check(reply is not None, "EXEC without WATCH has answered nil")
        return outcome_of(reply) == DONE

    def with_watch(k):
        source, target, amount = *k.random.sample(ACCOUNTS, 2), k.random.randrange(1, 100)
        replies = k.ask(["UNWATCH"], ["WATCH", source, target], ["MGET", source, target])
        if any(outcome_of(reply) != DONE for reply in replies):
            return False
        has, other = map(int, replies[-1])
        return outcome_of(transfer(k, source, target, amount, ["SET", source, has - amount],
                                   ["SET", target, other + amount])) == DONE

    def by_script(k):
        tag = next(k.tags)
        transfers[tag] = *k.random.sample(ACCOUNTS, 2), 7
        outcomes[tag] = outcome_of(
            *k.ask(["EVAL", TRANSFER, 3, *transfers[tag][:2], "log:0", 7, tag + " "]))
        return outcomes[tag] == DONE

    def has_the_sum(reply):
        if outcome_of(reply) == DONE:
            equal(sum(map(int, reply)), BALANCE * len(ACCOUNTS), f"the sum of {reply}")
        return outcome_of(reply) == DONE

    def sum_by_mget(k):
        return has_the_sum(*k.ask(["MGET", *ACCOUNTS]))

    def sum_by_multi(k):
        return has_the_sum(k.ask(*multi(*(["GET", account] for account in ACCOUNTS)))[-1])

    works = [without_watch, with_watch] * 2 + [sum_by_mget, sum_by_multi, by_script]
    with rig.cluster(3, redis=True) as c:
        read(c, "MSET", *(w for account in ACCOUNTS for w in (account, BALANCE)))
        under_kills(c, works)
        found = b"".join(read(c, "MGET", *(f"log:{i}" for i in range(4)))).split()
        tags_hold(outcomes, found)
        expected = dict.fromkeys(ACCOUNTS, BALANCE)
        for source, target, amount in (transfers[tag.decode()] for tag in found):
            expected[source] -= amount
            expected[target] += amount
        equal([*map(int, read(c, "MGET", *ACCOUNTS))], [*expected.values()], "balances")


class Contest:
    """Clients compete for one lock of redis-py. Its TTL outlasts the test, so no clock matters."""

    def __init__(self, name):
        self.name, self.holders, self.n_taken = name, {}, 0
        self.given_up = set()  # tokens that the key may still have, or get, after an error

    def acquire(self, k, lock):
        if (found := lock.redis.get(self.name)) in self.given_up:
            with contextlib.suppress(redis.exceptions.LockNotOwnedError):
                lock.do_release(found)
        token = next(k.tags).encode()
        try:
            if lock.acquire(blocking=False, token=token):
                self.holders[k] = token
                equal([*self.holders.values()], [token], f"holders of {self.name}")
                self.n_taken += 1
        except redis.RedisError:
            self.given_up.add(token)
            raise

    def hold(self, k, lock):
        lock.local.token = token = self.holders[k]
        lock.extend(1)
        if k.random.randrange(4) == 0:
            del self.holders[k]
            try:
                lock.release()
            except redis.RedisError:
                self.given_up.add(token)
                raise

    def compete(self, k):
        try:
            with redis.Redis(HOST, k.c.redis[k.random.randrange(3)]) as r:
                step = self.hold if k in self.holders else self.acquire
                step(k, r.lock(self.name, timeout=86400))
            return True
        except redis.ResponseError:  # LockNotOwnedError is none, and fails the test
            k.n_errors += 1
        except redis.ConnectionError:
            pass
        return False


def a_lock_of_redis_py_never_has_two_holders():
    contests = [Contest(f"lock:{i}") for i in range(4)]
    with rig.cluster(3, redis=True) as c:
        under_kills(c, [contest.compete for contest in contests] * 3)
        for each in contests:
            print(f"# {each.name}: taken {each.n_taken} times, {len(each.given_up)} in doubt")
            check(each.n_taken > 1, f"{each.name} has changed hands")
            check(read(c, "GET", each.name) in (each.holders.values() or {None, *each.given_up}),
                  f"{each.name} has the same holder after all nodes were killed")


def incr_with_expire_from_64_clients_always_ends():
    n_clients, n_rounds = 64, 20
    request = b"".join(encode(*c) for c in multi(["INCR", "rate"], ["EXPIRE", "rate", 86400]))
    with rig.cluster(3, redis=True) as c:
        read(c, "SET", "rate", 0)
        clients, answers = [c.resp(i % 3) for i in range(n_clients)], []
        for r in clients:
            r.send(request)
        for left in reversed(range(n_rounds)):
            for r in clients:
                answers.append([r.read() for _ in range(4)][-1])
                check(type(answers[-1]) is list, f"EXEC answers {answers[-1]!r}")
                r.send(request if left else b"")
        equal(sorted(answers), [[n + 1, 1] for n in range(n_clients * n_rounds)], "answers")


if __name__ == "__main__":
    main([counters_count_each_acknowledged_write_once,
          transfers_are_whole_and_readers_see_the_same_sum,
          a_lock_of_redis_py_never_has_two_holders,
          incr_with_expire_from_64_clients_always_ends], sys.argv[3:])
