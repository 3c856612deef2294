#!/usr/bin/python3
"""The commands of a Redis connection: their order, MULTI and WATCH, their limits, and the errors
with which they end.

    test_redis_queue.py QUOITD QUOIT 1/2|2/2 [CASE...]        prints TAP

The first part has one node. The second has three, moves much data, and ends nodes.
"""

import itertools
import json
import os
import signal
import socket
import struct
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import redis

import rig
from client import partition_of
from harness import START_S, check, chosen, equal, has, run_all, sanitizer_of, skip_if, wait_until
from rig.resp import Error, encode

MIB = 1 << 20
ADVICE = "transaction=False"


def admin(c, words):
    p = c.quoit(0, "admin", *words.split())
    equal(p.returncode, 0, f"status of {words}: {p.stderr}")
    return p.stdout


def refused(reply, prefix, part):
    check(isinstance(reply, Error), f"{reply!r:.200} is no error")
    equal(reply.prefix, prefix, f"the prefix of {reply!r}")
    has(reply, part)


def multi(r, *commands):
    """The reply of EXEC."""
    replies = r.pipeline([("MULTI",), *commands, ("EXEC",)])
    equal(replies[:-1], ["OK"] + ["QUEUED"] * len(commands))
    return replies[-1]


def with_requests(c, r, commands):
    """The replies of a pipeline, and the number of requests that it became."""
    def count():
        clients = json.loads(admin(c, "clients -o json"))["clients"]
        address = "%s:%d" % r.socket.getsockname()
        return sum(client["requests"] for client in clients if client["address"] == address)

    before = count()
    return r.pipeline(commands), count() - before


# ---- order ---------------------------------------------------------------------------------------

def a_pipeline_is_answered_in_order_and_each_key_sees_its_commands_in_order(c):
    commands, expected, keys = [], [], [f"order{k}" for k in range(40)]
    for n in range(1, 6):
        for key in keys:
            commands += [("INCR", key), ("NOSUCH",), ("GET", key)]
            expected += [n, "ERR", b"%d" % n]
        if n % 3 == 0:
            commands += [("MGET", *keys), ("ECHO", n)]
            expected += [[b"%d" % n] * len(keys), b"%d" % n]
    with c.resp() as r:
        equal([x.prefix if isinstance(x, Error) else x for x in r.pipeline(commands)], expected)


def a_read_waits_for_the_writes_before_it(c):
    """Each client raises its flag and looks at the other's: at least one must see it."""
    with c.resp() as a, c.resp() as b:
        for n in range(40):
            write = [("SET", 1), ("INCR",)][n % 2]
            reads = 1 + n // 2 % 2  # one read is looked at as it arrives, several in a wake-up
            for r, mine, other in ((a, "a", "b"), (b, "b", "a")):
                r.send(encode(write[0], f"flag{n}{mine}", *write[1:]) +
                       encode("EXISTS", f"flag{n}{other}") * reads)
            seen = [[r.read() for _ in range(1 + reads)][1] for r in (a, b)]
            check(1 in seen, f"in round {n} they saw {seen}")


def reads_that_are_sent_together_see_no_later_write_and_are_one_request_each(c):
    keys = [f"together{k}" for k in range(3)]
    reads = [("GET", key) for key in keys] * 8
    with c.resp() as r:
        for n in range(40):  # the first reads of a connection expect large values
            equal(r.pipeline(reads + [("INCR", key) for key in keys]),
                  [b"%d" % n if n else None] * len(reads) + [n + 1] * len(keys))
        equal(with_requests(c, r, reads), ([b"40"] * len(reads), len(reads)))


def a_read_is_not_older_than_the_repeated_read_before_it(c):
    """The replies before the GET leave it no room, so it reads again, after the second SET."""
    with c.resp() as r, c.resp() as other:
        equal([other("SET", key, b"x" * 8 * MIB) for key in ("filler", "shrinks")], ["OK"] * 2)
        for _ in range(40):  # now the connection expects small values
            r("GET", "none")
        r.send(encode("GET", "filler") * 24 + encode("GET", "shrinks") +
               encode("STRLEN", "shrinks"))
        equal(len(r.read()), 8 * MIB)
        equal(other("SET", "shrinks", "x"), "OK")
        equal([len(r.read()) for _ in range(24)] + [r.read()], [8 * MIB] * 23 + [1, 1])
        equal(other("DEL", "filler"), 1)


def writes_on_one_key_share_requests_and_each_gets_its_own_reply(c):
    wrong = "WRONGTYPE Operation against a key holding the wrong kind of value"
    story = [(("INCR", "j"), n) for n in range(1, 251)] + [
        (("HSET", "j", "f", 1), wrong), (("APPEND", "j", 0), 4), (("GET", "j"), b"2500"),
        (("DECR", "j"), 2499), (("GETDEL", "j"), b"2499"), (("SETNX", "j", 7), 1),
        (("SET", "j", 8, "NX"), None), (("SET", "j", 9), "OK"), (("INCR", "j"), 10),
        (("EXPIRE", "j", -1), 1), (("SADD", "j", "a", "b"), 2), (("SADD", "j", "a"), 0),
        (("SREM", "j", "a", "b"), 2),
        *[(("HSET", "j", n, "v" * 100000), 1) for n in range(6)], (("HLEN", "j"), 6)]
    with c.resp() as r:
        replies, n_requests = with_requests(c, r, [command for command, _ in story])
        equal(replies, [reply for _, reply in story])
        check(3 < n_requests < len(story) / 2, f"{n_requests} requests")
        blind = [("SET", "j", 1), ("DEL", "j"), ("DEL", "j")] * 50
        replies, n_requests = with_requests(c, r, blind)
        equal(replies, ["OK", 1, 0] * 50)
        check(n_requests < 75, f"{n_requests} requests for blind writes")


def under_a_rate_each_command_is_a_request(c):
    for rate in ("--rate", "--byte-rate"):
        admin(c, f"limit set redis {rate} 1000000")
        try:
            with c.resp() as r:
                wait_until("none has joined",
                           lambda: with_requests(c, r, [("INCR", "rated")] * 20)[1] >= 20)
        finally:
            admin(c, f"limit set redis {rate} none")


def what_has_arrived_is_carried_out_after_the_client_has_gone(c):
    """More than the queue holds, and on few keys: most wait when the first replies meet a reset."""
    with c.resp() as r:
        equal(r("PING"), "PONG")
        r.send(b"".join(encode("INCR", f"gone{i % 20}") for i in range(700)))
        r.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    with c.resp() as r:
        keys = [f"gone{k}" for k in range(20)]
        wait_until("all have counted", lambda: r("MGET", *keys) == [b"35"] * 20)


def quit_answers_what_came_before_and_runs_nothing_behind_it(c):
    with c.resp() as r:
        r.send(encode("SET", "quit", 1) + encode("QUIT") + encode("SET", "quit", 2))
        equal(r.ended(), b"+OK\r\n+OK\r\n")
    with c.resp() as r:
        equal(r("GET", "quit"), b"1")


def commands_on_many_keys_take_any_number_and_count_twins_as_redis_does(c):
    keys = [f"many{k}" for k in range(130)]
    with c.resp() as r:
        refused(r("MSET", *range(2002)), "ERR", "up to 1,000 keys")
        equal(r("MSET", *[w for key in keys[40:] for w in (key, key)], "many129", "last"), "OK")
        equal(r("HSET", "many0", "f", "v"), 1)
        equal(r("MGET", *keys), [None] * 40 + [k.encode() for k in keys[40:-1]] + [b"last"])
        equal(r("EXISTS", "many0", *keys, "many0"), 93)
        equal(r.pipeline([("MSETNX", "many1", 1, "many40", 1), ("RENAME", "many0", "many2"),
                          ("HGET", "many2", "f")]), [0, "OK", b"v"])
        equal(r("DEL", "many2", *keys, "many40"), 91)
        equal(r("EXISTS", *keys), 0)


def flushdb_deletes_nothing_after_a_refused_select(c):
    selects = [["SELECT 16"], ["SELECT x"], ["SELECT 1 2"], ["MULTI", "SELECT 1", "EXEC"]]
    ways_back = ["SELECT 0", "RESET"] * 2
    with c.resp() as r:
        for lines, way_back in zip(selects, ways_back):
            r.pipeline([line.split() for line in ["SET kept 1", *lines]])
            refused(r("FLUSHDB"), "ERR", "SELECT 0")
            equal(r("GET", "kept"), b"1", f"the key after {lines}")
            equal(r.pipeline([way_back.split(), ("FLUSHDB",), ("GET", "kept")])[1:], ["OK", None])


# ---- MULTI and WATCH -----------------------------------------------------------------------------

def multi_follows_the_rules_of_redis(c):
    aborted = "EXECABORT Transaction discarded because of"
    story = [
        ("EXEC", "ERR EXEC without MULTI"), ("DISCARD", "ERR DISCARD without MULTI"),
        ("MULTI", "OK"), ("EXEC", []),
        ("MULTI", "OK"), ("MULTI", "ERR MULTI calls can not be nested"),
        ("WATCH m", "ERR WATCH inside MULTI is not allowed"), ("SET m x", "QUEUED"),
        ("PING", "QUEUED"), ("INCR m", "QUEUED"), ("UNWATCH", "QUEUED"), ("MGET m m2", "QUEUED"),
        ("EXEC", ["OK", "PONG", "ERR value is not an integer or out of range", "OK", [b"x", None]]),
        ("MULTI", "OK"), ("SET m y", "QUEUED"),
        ("GET", "ERR wrong number of arguments for 'get' command"), ("SET m z", "QUEUED"),
        ("EXEC", aborted + " previous errors."),
        ("MULTI", "OK"), ("DBSIZE", "ERR Command not allowed inside a transaction"),
        ("EXEC", aborted + " previous errors."),
        ("MULTI", "OK"), ("SET m y", "QUEUED"),
        ("EXEC now", aborted + ": wrong number of arguments for 'exec' command"),
        ("MULTI", "OK"), ("SET m y", "QUEUED"), ("DISCARD", "OK"),
        ("MULTI", "OK"), ("SET m y", "QUEUED"), ("RESET", "RESET"),
        ("MULTI", "OK"), ("GET m", "QUEUED"), ("TTL m", "QUEUED"), ("EXEC", [b"x", -1])]
    with c.resp() as r:
        equal(r.pipeline([words.split() for words, _ in story]), [reply for _, reply in story])


def a_watch_breaks_every_kind_of_exec_and_ends_with_it(c):
    kinds = [[], [("PING",)], [("GET", "w")], [("INCR", "w")], [("INCR", "w2"), ("GET", "w3")]]
    with c.resp() as r, c.resp() as other:
        for commands in kinds:
            other("DEL", "w")
            equal(r("WATCH", "w"), "OK")
            equal(other.pipeline([("SET", "w", 1), ("DEL", "w")]), ["OK", 1])
            equal(r("WATCH", "w", "w"), "OK")  # the first one holds
            equal(multi(r, *commands), None, f"EXEC of {commands}")
            equal(bytes(r.raw), b"*-1\r\n")
            equal(len(multi(r, *commands)), len(commands))
            equal(r("WATCH", "w"), "OK")
            equal(len(multi(r, *commands)), len(commands))
        for end in (["UNWATCH"], ["RESET"], ["MULTI", "DISCARD"]):
            r.pipeline([("WATCH", "w"), ("SET", "w", 1), *[(word,) for word in end]])
            equal(multi(r, ("GET", "w")), [b"1"], f"EXEC after {end}")


def an_exec_that_was_sent_behind_a_failed_watch_does_not_run(c):
    rest = [("MULTI",), ("INCR", "unguarded"), ("EXEC",), ("GETDEL", "unguarded")]
    with c.resp() as r:
        for keys, why in ((range(1001), "up to 1,000 keys"), (("a", "k" * 401), "401 bytes")):
            watch = ("WATCH", *keys)
            for before in ([], [("SET", "slow", 1)]):  # it fails at once, or when its turn comes
                refused(r.pipeline([*before, watch])[-1], "ERR", why)
                equal(r.pipeline(rest)[-2:], [[1], b"1"])
                equal(r.pipeline([*before, watch, *rest])[-2:], [None, None], f"{why}, {before}")
        equal(r.pipeline([("WATCH",), *rest])[-2:], [[1], b"1"])


def a_multi_beyond_the_limits_tells_python_what_to_do(c):
    with redis.Redis(c.host, c.redis[0]) as client:
        for n, value in ((1001, "v"), (2, "v" * 2 * MIB)):
            pipeline = client.pipeline()
            for i in range(n):
                pipeline.set(f"py{i}", value)
            try:
                check(False, f"it gave {pipeline.execute()}")
            except redis.ResponseError as error:
                has(str(error), ADVICE)
        equal(client.exists("py0"), 0)
    with c.resp() as r:
        equal(multi(r, *[("INCR", "hundred")] * 100), list(range(1, 101)))
        refused(r.pipeline([("MULTI",), ("MGET", *range(1001)), ("EXEC",)])[2], "EXECABORT", ADVICE)
        equal(r("WATCH", "one more"), "OK")
        refused(multi(r, ("MGET", *range(1000))), "EXECABORT", ADVICE)


def a_watch_is_broken_by_a_bucket_that_was_made_anew(c):
    with c.resp() as r:
        equal(r.pipeline([("SET", "anew", 1), ("WATCH", "anew", "never")]), ["OK", "OK"])
        admin(c, "bucket drop redis --yes")
        wait_until("the key has gone", lambda: r("GET", "anew") is None)
        equal(multi(r, ("INCR", "anew")), None)
        equal(multi(r, ("INCR", "anew")), [1])


# ---- long ----------------------------------------------------------------------------------------

def incr_with_expire_on_one_key_from_64_clients_always_ends(c):
    def count(i):
        with c.resp(i % 3) as r:
            return [multi(r, ("INCR", "hot"), ("EXPIRE", "hot", 1000)) for _ in range(10)]

    with ThreadPoolExecutor(64) as pool:
        replies = [reply for some in pool.map(count, range(64)) for reply in some]
    equal(sorted(replies), [[n, 1] for n in range(1, 641)])


def needs_quick_replication():
    skip_if(sanitizer_of(sys.argv[1]) == "tsan",
            "TSan may need a command's whole five seconds to replicate 8 MiB")


def large_values_pass_in_pipelines_and_in_commands_on_many_keys(c):
    needs_quick_replication()
    values = {f"large{k}": bytes([65 + k]) * 8 * MIB for k in range(6)}
    keys = list(values)
    with c.resp() as r:
        for key, value in values.items():
            equal(r("SET", key, value), "OK")
        check(r("MGET", "none", *keys[:3]) == [None, *[values[k] for k in keys[:3]]], "MGET")
        refused(r("MGET", *keys, *keys), "ERR", "fewer keys")
        equal(r("EXISTS", *keys), 6)
        refused(multi(r, ("GET", keys[0]), ("GET", keys[1])), "ERR", ADVICE)
        check(multi(r, ("GET", keys[0])) == [values[keys[0]]], "a MULTI on one key")
        commands = [("GET", key) for key in keys * 4] + [("GETDEL", key) for key in keys[2:]]
        r.send(b"".join(encode(*command) for command in commands))
        for command in commands:
            check(r.read() == values[command[1]], f"{command} gave {bytes(r.raw[:200])!r}")
        equal(r("DEL", *keys), 2)


def a_client_that_reads_nothing_gets_no_more_run_than_its_replies_have_room(c):
    """The write behind the reads shows how far the queue has come."""
    needs_quick_replication()
    with c.resp() as r, c.resp() as other:
        equal(r("SET", "unread", b"x" * 8 * MIB), "OK")
        r.send(encode("GET", "unread") * 40 + encode("DEL", "unread"))
        for _ in range(16):  # 192 MiB remain: more than all bounds and the kernel hold
            equal(len(r.read()), 8 * MIB)
            equal(other("EXISTS", "unread", "none"), 1)
        equal([len(r.read()) for _ in range(24)] + [r.read()], [8 * MIB] * 24 + [1])


def a_rate_slows_a_pipeline_down_and_fails_nothing(c):
    def n_limited():
        told = json.loads(admin(c, "limit list -o json"))
        return sum(limit["use"]["over_rate"] for limit in told["limits"])

    admin(c, "limit set redis --rate 30")
    try:
        with c.resp() as r:
            commands = [("INCR", f"rate{k}") for k in range(120)]
            n = 0
            while n == 0 or not n_limited():
                n += 1
                equal(r.pipeline(commands), [n] * len(commands))
    finally:
        admin(c, "limit set redis --rate none")


def the_commands_and_the_replies_of_a_transaction_pay_their_bytes(c):
    """Either leaves a debt of many minutes."""
    for large in (("APPEND", "paid", b"x" * MIB), ("GETDEL", "paid")):
        admin(c, "limit set redis --byte-rate 1000")
        try:
            with c.resp() as r:
                equal(len(multi(r, large, ("INCR", "payer"))), 2)
            has(c.quoit(0, "get", "-b", "redis", "--timeout", "60s", "payer").stderr, "has reached")
        finally:
            admin(c, "limit set redis --byte-rate none")


def a_full_quota_refuses_writes_with_oom_and_lets_deletes_pass(c):
    with c.resp() as r:
        equal(r.pipeline([("SET", "fill", b"x" * 2 * MIB), ("SET", "spare", 1)]), ["OK", "OK"])
        equal(r("SADD", "shrinks", *range(20)), 20)
        admin(c, "limit set redis --quota 1MiB")
        try:
            wait_until("the quota is full", lambda: r("SET", "more", 1).startswith("OOM"))
            for reply in (r("INCR", "more"), r("MSET", "more", 1, "most", 2),
                          multi(r, ("INCR", "more"), ("INCR", "most"))):
                refused(reply, "OOM", "quota of bucket redis is full")
            replies = r.pipeline([(name, "shrinks", n) for n in range(20)
                                  for name in ("SREM", "SADD")])
            equal([x.prefix if isinstance(x, Error) else x for x in replies], [1, "OOM"] * 20)
            equal(r("GETDEL", "spare"), b"1")
            equal(r("DEL", "fill", "most"), 1)
        finally:
            admin(c, "limit set redis --quota none")
        wait_until("the quota has gone", lambda: r("SET", "more", 1) == "OK")


def a_switch_of_the_bucket_under_load_loses_and_doubles_no_write(c):
    """Each client has counters of its own, so it knows every reply beforehand."""
    def count(i):
        a, b, n = f"switch{i}a", f"switch{i}b", 0
        with c.resp(i % 3) as r:
            while not ends.is_set():
                equal(r.pipeline([("INCR", a)] * 10), list(range(n + 1, n + 11)))
                equal(multi(r, ("INCR", a), ("EXPIRE", a, 1000)), [n + 11, 1])
                equal(multi(r, ("INCR", a), ("INCRBY", b, 12)), [n + 12] * 2)
                n = counts[i] = n + 12
            equal(r("MGET", a, b), [b"%d" % n] * 2)

    def all_go_on():
        before = list(counts)
        wait_until("all count", lambda: any(client.done() for client in clients) or
                   all(now > then for now, then in zip(counts, before)))

    counts, ends = [0] * 3, threading.Event()
    with ThreadPoolExecutor(len(counts)) as pool:
        clients = [pool.submit(count, i) for i in range(len(counts))]
        try:
            all_go_on()
            admin(c, "bucket copy redis former --kind strong --switch --yes")
            all_go_on()
        finally:
            ends.set()
    for client in clients:
        client.result()
    admin(c, "bucket drop former --yes")


def keys_of_one_partition(c, n):
    with c.client() as native:
        ring, bucket = native.ring(), native.bucket("LIST")[b"redis"]
    names = (b"near%d" % i for i in itertools.count())
    return list(itertools.islice((k for k in names if partition_of(ring, k, bucket) == 0), n))


def a_multi_within_one_partition_is_the_same_through_any_node(c):
    """Two of the nodes forward it to the leader."""
    a, b, h, absent = keys_of_one_partition(c, 4)
    for node in range(3):
        with c.resp(node) as r, c.resp((node + 1) % 3) as other:
            r("DEL", a, b, h)
            replies = multi(r, ("INCR", a), ("HSET", h, "f", 1), ("INCR", h), ("GET", a))
            refused(replies.pop(2), "WRONGTYPE", "wrong kind")
            equal(replies, [1, 1, b"1"])
            equal([r("WATCH", a), other("INCR", a), multi(r, ("INCR", a), ("INCR", b))],
                  ["OK", 2, None])
            equal([r("WATCH", a, absent), multi(r, ("INCR", a), ("INCR", b))], ["OK", [3, 1]])


def a_node_that_has_met_no_other_refuses_a_transaction(c):
    keys = keys_of_one_partition(c, 2)
    c.stop()
    c.start([0])
    c.wait_node(0, "serves", lambda: c.epoch(0))
    with c.resp() as r:
        refused(r("MSET", keys[0], 1, keys[1], 2), "ERR", "nothing was written")
    c.start([1, 2])
    c.wait_healthy()


def without_a_majority_errors_say_what_is_known_and_are_true(c):
    keys = [f"lost{k}" for k in range(20)]
    with c.resp() as r:
        equal(r.pipeline([("INCR", key) for key in keys]), [1] * len(keys))
        for i in (1, 2):  # they hang, so that writes are sent and not answered
            c.processes[i].send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, c.processes[i].pid, os.WSTOPPED)
        errors = r.pipeline([("INCR", key) for key in keys])
        c.stop([1, 2], signal.SIGKILL)
        wait_until("it is certain", lambda: "nothing was written" in r("INCR", "certain"))
        refused(r("INCR", "never"), "ERR", "nothing was written")
        refused(r("GET", "never"), "ERR", "")
        c.start([1, 2])
        wait_until("it serves again", lambda: r("GET", "never") is None)
        for key, error in zip(keys, errors):
            is_unknown = error.startswith("UNKNOWN ")
            refused(error, *(("UNKNOWN", "may or may not") if is_unknown else ("ERR", "nothing")))
            check(not is_unknown or "nothing was" not in error, error)
            wait_until(f"{key} is read", lambda: isinstance(r("GET", key), bytes))
            check(r("GET", key) in ([b"1", b"2"] if is_unknown else [b"1"]), f"{key} after {error}")


def a_node_that_stops_tells_the_truth_about_each_command_that_it_answers(c):
    """The last command overtakes the others, and shows that the node has read them all."""
    with c.resp(2) as r, c.resp(0) as other:
        wait_until("it serves", lambda: r("SET", "stop", 0) == "OK")
        r.send(encode("INCR", "stop") * 500 + encode("SET", "stop read", 1))
        wait_until("all are read", lambda: other("GET", "stop read") == b"1")
        c.stop([2])
        lines = r.ended().splitlines()
        equal(len(lines), 501, "replies")
        n_done = sum(line.startswith(b":") for line in lines[:-1])
        n_unknown = sum(line.startswith(b"-UNKNOWN") for line in lines[:-1])
        check(n_done <= other("INCRBY", "stop", 0) <= n_done + n_unknown, f"after {lines}")


def a_node_that_stops_ends_a_connection_rather_than_refuse_its_next_commands(c):
    with c.resp() as r:
        equal(r("PING"), "PONG")
        c.processes[0].terminate()
        errors = []
        with suppress(ConnectionError):
            while len(errors) < 2:  # the command that is under way may fail
                errors += [reply for reply in [r("GET", "absent")] if reply is not None]
    equal(c.processes[0].wait(START_S), 0, "the exit status")
    check(len(errors) < 2, errors)


PARTS = {
    "1/2": (1, [a_pipeline_is_answered_in_order_and_each_key_sees_its_commands_in_order,
                a_read_waits_for_the_writes_before_it,
                a_read_is_not_older_than_the_repeated_read_before_it,
                reads_that_are_sent_together_see_no_later_write_and_are_one_request_each,
                writes_on_one_key_share_requests_and_each_gets_its_own_reply,
                what_has_arrived_is_carried_out_after_the_client_has_gone,
                quit_answers_what_came_before_and_runs_nothing_behind_it,
                commands_on_many_keys_take_any_number_and_count_twins_as_redis_does,
                flushdb_deletes_nothing_after_a_refused_select,
                multi_follows_the_rules_of_redis,
                a_watch_breaks_every_kind_of_exec_and_ends_with_it,
                an_exec_that_was_sent_behind_a_failed_watch_does_not_run,
                a_multi_beyond_the_limits_tells_python_what_to_do,
                the_commands_and_the_replies_of_a_transaction_pay_their_bytes,
                a_watch_is_broken_by_a_bucket_that_was_made_anew,
                a_node_that_stops_ends_a_connection_rather_than_refuse_its_next_commands]),
    "2/2": (3, [incr_with_expire_on_one_key_from_64_clients_always_ends,
                a_rate_slows_a_pipeline_down_and_fails_nothing,
                under_a_rate_each_command_is_a_request,
                a_full_quota_refuses_writes_with_oom_and_lets_deletes_pass,
                a_switch_of_the_bucket_under_load_loses_and_doubles_no_write,
                large_values_pass_in_pipelines_and_in_commands_on_many_keys,
                a_client_that_reads_nothing_gets_no_more_run_than_its_replies_have_room,
                a_multi_within_one_partition_is_the_same_through_any_node,
                a_node_that_has_met_no_other_refuses_a_transaction,
                without_a_majority_errors_say_what_is_known_and_are_true,
                a_node_that_stops_tells_the_truth_about_each_command_that_it_answers])}

if __name__ == "__main__":
    n_nodes, tests = PARTS[sys.argv[3]]
    with rig.cluster(n_nodes, redis=True, replicas=n_nodes) as nodes:
        for node in range(n_nodes):
            with nodes.resp(node) as first:
                wait_until("the bucket serves", lambda: first("SET", "first", 1) == "OK")
        sys.exit(run_all(chosen(tests, sys.argv[4:]), nodes))
