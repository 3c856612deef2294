#!/usr/bin/python3
"""The port for Redis clients: its bytes, what clients say first, logins, and limits.
The cases are one story: they run in their order.

    test_redis_port.py QUOITD QUOIT SCHEMAS [NAME...]        prints TAP
"""

import json
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from contextlib import ExitStack
from pathlib import Path

import rig
from client import load_schemas
from doors import READ, WRITE, grant
from harness import START_S, check, chosen, equal, free_port, has, run_all, wait_until
from rig.certificates import context
from rig.resp import Map, Resp, encode

PROGRAMS = [Path(a).resolve() for a in sys.argv[1:3]]
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-redis-port-")
PB = load_schemas(sys.argv[3], SCRATCH.name)
AUDIT = Path(SCRATCH.name) / "audit"
HTTP = free_port()
MIB = 1 << 20
NOAUTH = "NOAUTH Authentication required."


def last_words(r, data):
    with r:
        r.send(data)
        return r.ended()


def metric(name):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://127.0.0.1:{HTTP}/metrics", timeout=START_S) as page:
        return next(int(x.split()[1]) for x in page.read().decode().splitlines()
                    if x.startswith(name + " "))


def audited(what):
    return [e for e in map(json.loads, AUDIT.read_text().splitlines()) if what in e["what"]]


# ---- without TLS ------------------------------------------------------------------------------

def commands_come_as_arrays_or_lines_in_any_pieces(c, _):
    has(c.log(0), f"for=redis address=127.0.0.1:{c.redis[0]}")
    with c.resp() as r:
        for byte in encode("SET", "a", "1\r\n") + b'\r\n*0\r\nECHO "a b\\x21"\nget a\r\n':
            r.send(bytes([byte]))
        equal([r.read() for _ in range(3)], ["OK", b"a b!", b"1\r\n"])
        equal(r("EXISTS", *["a"] * 70), 70)
    equal(c.quoit(0, "get", "a", "-b", "mine").stdout.strip(), "1")


def a_client_that_half_closes_gets_its_replies(c, _):
    with c.resp() as r:
        r.send(encode("INCR", "half") * 20 + b"PING\r\n*1\r\n$4\r\nPI")
        r.socket.shutdown(socket.SHUT_WR)
        equal(r.ended(), b"".join(b":%d\r\n" % n for n in range(1, 21)) + b"+PONG\r\n")


def bytes_that_are_no_command_end_it_after_the_replies_before_them(c, _):
    before = metric("quoit_redis_protocol_errors_total")
    flaws = {b"*1048577\r\n": b"invalid multibulk length",
             b"*1\r\n$536870913\r\n": b"invalid bulk length",
             b"*1\r\n*1\r\n": b"expected '$', got '*'",
             b'ECHO "a\r\n': b"unbalanced quotes in request",
             b"a" * 70000: b"too big inline request"}
    for data, text in flaws.items():
        equal(last_words(c.resp(), b"SET a 1\r\n" + data + b"SET a 2\r\n"),
              b"+OK\r\n-ERR Protocol error: " + text + b"\r\n")
    equal(last_words(c.resp(), b"POST / HTTP/1.1\r\n\r\nSET a 2\r\n"), b"")
    equal(last_words(c.resp(), b"GET / HTTP/1.1\r\nhost: x\r\n\r\nSET a 2\r\n").count(b"\n"), 1)
    equal(last_words(c.resp(), b"QUIT\r\nSET a 2\r\n"), b"+OK\r\n")
    wait_until("the log tells of HTTP", lambda: "speaks HTTP" in c.log(0))
    with c.resp() as r:
        equal(r("GET", "a"), b"1")
    equal(metric("quoit_redis_protocol_errors_total") - before, len(flaws) + 2)
    wait_until("all are counted out", lambda: metric("quoit_redis_connections") == 0)


def a_client_at_the_wrong_port_is_told_the_right_one(c, _):
    with Resp(c.clients[0]) as r:
        has(r("PING"), "--redis-listen")
    told = subprocess.run([PROGRAMS[1], "-e", f"127.0.0.1:{c.redis[0]}", "-t", "1s", "get", "a"],
                          capture_output=True, text=True, timeout=START_S)
    check(told.returncode != 0, told)
    has(last_words(c.resp(), b"\0\0\0\2\x08\x01").decode(errors="replace"), "quoitd --listen")
    has(last_words(c.resp(), b"\x16\3\1").decode(), "has no TLS")


def large_commands_are_taken_or_read_past(c, _):
    value = bytes(range(256)) * 1200
    with c.resp() as r:
        pairs = [w for i in range(6) for w in (f"large{i}", value)]  # through all three rooms
        equal(r.pipeline([("MSET", *pairs), ("SET", "b", value, "EX", 100), ("PING",)]),
              ["OK", "OK", "PONG"])
        check(r("GET", "large5") == r("GET", "b") == value, "the values have changed")
        has(r("SET", "b", bytes(8 * MIB + 1)), "8 MiB")
        has(r("SET", "b", bytes(10 * MIB)), "8 MiB")
        told = r.pipeline([("MULTI",), ("MSET", "a", bytes(5 * MIB), "b", bytes(5 * MIB), "c", 1),
                           ("EXEC",), ("STRLEN", "b")])
        equal([told[1].prefix, told[2].prefix, told[3]], ["ERR", "EXECABORT", len(value)])


def a_long_pipeline_may_be_written_before_anything_is_read(c, _):
    word = bytes(50000)
    with c.resp() as r:
        check(r.pipeline([("ECHO", word)] * 500) == [word] * 500, "the replies differ")


def the_replies_before_a_quit_wait_for_a_late_reader(c, _):
    word = bytes(8 * MIB)
    with c.resp() as r, c.resp() as witness:
        r.send(encode("ECHO", word) * 2 + encode("QUIT"))
        equal(witness("QUIT"), "OK")
        wait_until("the node has closed the witness", lambda: metric("quoit_redis_connections") < 2)
        check([r.read() for _ in range(3)] == [word, word, "OK"], "the replies differ")


def a_client_names_itself_and_its_protocol(c, _):
    with c.resp() as r, c.resp() as other:
        equal([r("HELLO", 4).prefix, r("HELLO", 3, "SETNAME", "a b").prefix], ["NOPROTO", "ERR"])
        equal([r("CLIENT", "GETNAME"), bytes(r.raw)], [None, b"$-1\r\n"])
        hello = r("HELLO", 3, "SETNAME", "shop")
        check(isinstance(hello, Map), hello)
        equal(dict(hello), {b"server": b"redis", b"version": b"7.2.0", b"proto": 3,
                            b"id": r("CLIENT", "ID"), b"mode": b"standalone", b"role": b"master",
                            b"modules": []})
        check(other("CLIENT", "ID") != r("CLIENT", "ID"), "two connections have one id")
        equal(r.pipeline([("CLIENT", "SETINFO", "LIB-NAME", "lib"), ("CLIENT", "GETNAME"),
                          ("CLIENT", "SETINFO", "lib-ver", "1.2"), ("SELECT", 0)]),
              ["OK", b"shop", "OK", "OK"])
        has(r("CLIENT", "INFO").decode(), "resp=3 lib-name=lib lib-ver=1.2\n")
        has(c.quoit(0, "admin", "clients", "-o", "json").stdout, "Redis client lib 1.2 shop")
        has(r("CLIENT", "KILL", "x"), "unknown subcommand 'KILL'")
        has(r("CLIENT", "SETNAME"), "'client|setname'")
        has(r("SELECT", 16), "out of range")
        has(r("AUTH", "secret"), "without any password configured")
        equal([r("RESET"), r("CLIENT", "GETNAME"), bytes(r.raw)], ["RESET", None, b"$-1\r\n"])


def the_node_describes_itself(c, _):
    with c.resp() as r:
        for line in ("redis_version:7.2.0", "loading:0", "role:master", "quoit_version:"):
            has(r("INFO").decode(), "\r\n" + line)
        equal([r("INFO", "CLUSTER"), r("INFO", "x")], [b"# Cluster\r\ncluster_enabled:0\r\n", b""])
        equal(r("CONFIG", "GET", "SAVE", "append*ly", "x"), [b"appendonly", b"yes", b"save", b""])
        equal(r("CONFIG", "SET", "save", "").prefix, "ERR")
        equal([r("ROLE"), r("WAIT", 1, 0)], [[b"master", 0, []], 0])
        before, told, after = time.time(), r("TIME"), time.time()
        check(before - 0.001 <= int(told[0]) + int(told[1]) / 1e6 <= after, told)
        table = {row[0]: row[1:6] for row in r("COMMAND")}
        equal([table[b"get"], table[b"mset"], table[b"rename"][2:], table[b"ping"]],
              [[2, ["readonly"], 1, 1, 1], [-3, ["write", "denyoom"], 1, -1, 2], [1, 2, 1],
               [-1, [], 0, 0, 0]])
        equal([r("COMMAND", "LIST"), r("COMMAND", "DOCS")[::2]], [list(table)] * 2)
        equal([r("COMMAND", "COUNT"), r("COMMAND", "INFO", "lpush")], [len(table), [None]])
        equal(r("COMMAND", "GETKEYS", "MSET", "a", 1, "b", 2), [b"a", b"b"])


def a_taken_port_is_a_sentence(c, _):
    own = f"127.0.0.1:{free_port()}"
    for taken in (f"127.0.0.1:{c.redis[0]}", own):
        told = subprocess.run([PROGRAMS[0], "--data", c.root / "other", "--listen", own,
                               "--redis-listen", taken], capture_output=True, text=True,
                              timeout=START_S)
        equal(told.returncode, 1)
        has(told.stderr, f"cannot listen for Redis clients on {taken}: Address already in use")


def both_ports_share_the_limits_of_connections(*_):
    config = Path(SCRATCH.name) / "limits.yaml"
    config.write_text("max-connections: 2\nframe-timeout: 300ms\n")
    with rig.cluster(1, redis=True, more=["--config", str(config)]) as c:
        kept = []

        def is_full():
            kept.append(c.resp())
            told = kept[-1]("PING")
            if told != "PONG":
                equal(told, "ERR max number of clients reached")
                kept.pop().close()
            return told != "PONG" and len(kept) >= 2
        wait_until("the node is full", is_full)
        has(last_words(Resp(c.clients[0]), b"").decode(errors="replace"), "connections")
        has(last_words(kept.pop(), b"*1\r\n$4\r\nPI").decode(), "too slowly")
        c.stop()
        equal(last_words(kept.pop(), b""), b"", "what an idle client gets at a stop")


def open_multis_leave_memory_for_the_other_commands(*_):
    """They ask for more than the 64 MiB that the smallest worker has for commands."""
    value = bytes(4 * MIB - 100)
    with rig.cluster(1, redis=True, more=["--workers", "1", "--memory", "256MiB"]) as c, \
            ExitStack() as stack:
        c.wait_bucket()
        small, other, *large = [stack.enter_context(c.resp()) for _ in range(20)]
        equal(small.pipeline([("MULTI",), ("INCR", "n")]), ["OK", "QUEUED"])
        for r in large:
            equal(r.pipeline([("MULTI",), ("SET", "large", value)]), ["OK", "QUEUED"])
        equal([other("SET", "other", value), small("EXEC")], ["OK", [1]])
        has(large[0]("EXEC"), "EXECABORT Transaction discarded because of: the node was short")
        equal([other("EXISTS", "large"), large[-1]("EXEC")], [0, ["OK"]])


def watches_share_the_memory_of_open_multis(*_):
    with rig.cluster(1, redis=True, more=["--workers", "1", "--memory", "256MiB"]) as c, \
            ExitStack() as stack:
        c.wait_bucket()
        small, *large = [stack.enter_context(c.resp()) for _ in range(100)]
        equal(small("WATCH", "w"), "OK")
        for r in large:
            equal(r("WATCH", *range(1000)), "OK")
        replies = [r.pipeline([("MULTI",), ("PING",), ("EXEC",)])[-1] for r in large]
        check(replies[-1] == ["PONG"] and 0 < replies.count(None) < 50, replies)
        equal(small.pipeline([("MULTI",), ("INCR", "w"), ("EXEC",)])[-1], [1])


# ---- with TLS ---------------------------------------------------------------------------------

def plain_text_is_told_to_use_tls(_, c):
    with Resp(c.redis[0]) as r:
        has(r("PING"), "takes only TLS")


def a_stranger_may_only_log_in(_, c):
    with c.resp(0, None) as r:
        for command in ("PING",), ("INFO",), ("GET", "a"), ("MULTI",), ("HELLO", 3), \
                       ("SET", "a", bytes(MIB)):
            equal(r(*command), NOAUTH, command[0])
    with Resp(c.redis[0], tls=context(c.folder_of("nobody"))) as r:
        has(r("PING"), "NOAUTH the certificate is valid, but there is no user nobody")


def a_select_before_the_login_bars_only_the_flush_of_another_database(_, c):
    c.add_user("early", grant(READ), password="early secret")
    for database, error in (0, "NOPERM"), (1, "ERR"):
        with c.resp(0, None) as r:
            told = r.pipeline([("SELECT", database), ("AUTH", "early", "early secret"),
                               ("FLUSHDB",)])
            equal([*told[:2], told[2].prefix], [NOAUTH, "OK", error])


def passwords_and_certificates_give_the_rights_of_their_users(_, c):
    c.add_user("ann", grant(READ | WRITE), password="ann's secret")
    c.add_user("default", grant(READ), password="default secret")
    with c.resp(0, None) as r:
        told = r.pipeline([("HELLO", 3, "AUTH", "ann", "ann's secret", "SETNAME", "x"),
                           ("SET", "a", bytes(MIB)), ("AUTH", "default secret"), ("STRLEN", "a"),
                           ("SET", "a", 1), ("CLIENT", "INFO"), ("RESET",), ("PING",)])
        equal([dict(told[0])[b"proto"], *told[1:4], told[4].prefix, *told[6:]],
              [3, "OK", "OK", MIB, "NOPERM", "RESET", NOAUTH])
        has(told[5].decode(), "user=default")
    with c.resp(0, "ann") as r:
        equal(r("SET", "a", 1), "OK")
        equal([r("AUTH", "ann", "wrong secret").prefix, r("GET", "a")], ["WRONGPASS", NOAUTH])
        equal([r("RESET"), r("GET", "a")], ["RESET", b"1"])
    wait_until("the refusal is audited", lambda: audited("login by password as ann"))
    check({"ann", "default"} <= {e["who"] for e in audited("login by password")}, audited("login"))
    check(" secret" not in AUDIT.read_text() + c.log(0), "a password was written down")


def a_user_who_may_only_write_learns_nothing_of_a_key(_, c):
    c.add_user("wes", grant(WRITE), grant(READ, prefix=b"own"))
    looking = ["GET x", "EXISTS x y", "MGET own x", "TTL x", "WATCH x", "GETSET x 1", "GETDEL x",
               "SET x 1 GET", "SET x 1 NX", "SET x 1 KEEPTTL", "APPEND x 1", "HSET x f 1",
               "EXPIRE x 9", "DELIFEQ x 1", "RENAME x own", "MSETNX own 1 x 1"]
    with c.resp(0, "wes") as r:
        equal(r("MSET", "x", 1, "y", 1, "own", 1), "OK")
        for words in looking:
            has(r(*words.split()), "NOPERM")
        for words in ("GET x", "INCR x"):
            replies = r.pipeline([("MULTI",), ("INCR", "own"), words.split(), ("EXEC",)])
            equal([reply.split()[0] for reply in replies], ["OK", "QUEUED", "NOPERM", "EXECABORT"])
        replies = r.pipeline([("INCR", "x"), ("INCR", "x"), ("SET", "x", 2), ("SET", "x", 3)] * 3)
        equal([reply.split()[0] for reply in replies], ["NOPERM", "NOPERM", "OK", "OK"] * 3)
        equal([r("DEL", "x"), r("DEL", "y", "own")], [0, 1])
    with c.resp() as r:
        equal(r("EXISTS", "x", "y", "own"), 0)


def a_multi_of_blind_writes_needs_no_right_to_read(_, c):
    def multi(*lines):
        return r.pipeline([line.split() for line in ("MULTI", *lines, "EXEC")])[-1]

    with c.resp(0, "wes") as r, c.resp() as root:
        equal(multi("SET x 1"), ["OK"])
        equal(r("WATCH", "own"), "OK")
        equal(multi("MSET y 2 own 3", "PING", "DEL x own own", "SETEX z 1000 4", "SET own 5"),
              ["OK", "PONG", 1, "OK", "OK"])
        equal([r("WATCH", "own"), root("INCR", "own"), multi("DEL y")], ["OK", 6, None])
        equal(multi("SET x 1", "GET own").prefix, "NOPERM")
        equal(root("MGET", "x", "y", "z", "own"), [None, b"2", b"4", b"6"])
        check(root("TTL", "z") > 0, "SETEX has lost its time")


def the_watch_of_a_reader_writes_nothing_and_misses_nothing(_, c):
    def events():
        told = c.quoit(0, "watch", "-b", "redis", "--state", c.root / "token", "--once")
        equal(told.returncode, 0, told.stderr)
        return told.stdout

    rest = [("MULTI",), ("GET", "unseen"), ("EXEC",)]
    c.add_user("rita", grant(READ))
    equal(c.quoit(0, "admin", "bucket", "set", "redis", "--feed", "1h").returncode, 0)
    events()
    with c.resp(0, "rita") as r, c.resp() as root:
        equal(r.pipeline([("WATCH", "never", "unseen", "a"), *rest])[-1], [None])
        equal(r("WATCH", "unseen"), "OK")
        equal(root.pipeline([("SET", "unseen", 1), ("DEL", "unseen")]), ["OK", 1])
        equal(r.pipeline(rest)[-1], None)
    told = events()
    check("unseen" in told and "never" not in told, told)


def a_long_del_that_fails_half_way_tells_how_far_it_came(_, c):
    c.add_user("del", grant(READ), grant(WRITE, prefix=b"mine"))
    keys = [f"mine{k}" if k != 150 else "other" for k in range(1050)]
    with c.resp() as root, c.resp(0, "del") as r:
        for at in range(0, 1050, 350):
            equal(root("MSET", *[w for key in keys[at:at + 350] for w in (key, 1)]), "OK")
        has(r("DEL", *keys), "NOPERM only the first 100 of 1050 keys are known to be deleted: ")
        equal(r("MGET", *keys), [None] * 100 + [b"1"] * 950)
        equal(root("DEL", *keys), 950)


def a_user_has_its_limit_of_connections(_, c):
    c.add_user("bob", grant(READ))
    equal(c.quoit(0, "admin", "user", "limit", "bob", "1").returncode, 0)
    with c.resp(0, "bob") as first:
        equal(first("PING"), "PONG")

        def second_is_refused():
            with c.resp(0, "bob") as second:
                return second("PING").startswith("ERR max number of clients reached: user bob")
        wait_until("a second connection is refused", second_is_refused)


def guesses_are_cut_off(_, c):
    with c.resp(0, None) as r:
        guesses = [("AUTH", "", ""), ("AUTH", "ann", "x" * 2000)]
        told = r.pipeline(guesses + [("AUTH", "ann", f"guess {i}") for i in range(11)])
        equal([e.prefix for e in told[:2]], ["WRONGPASS"] * 2)
        n = iter(range(1000))
        wait_until("it is blocked", lambda: "too many wrong" in r("AUTH", "ann", next(n)))


TESTS = [commands_come_as_arrays_or_lines_in_any_pieces, a_client_that_half_closes_gets_its_replies,
         bytes_that_are_no_command_end_it_after_the_replies_before_them,
         a_client_at_the_wrong_port_is_told_the_right_one, large_commands_are_taken_or_read_past,
         a_long_pipeline_may_be_written_before_anything_is_read,
         the_replies_before_a_quit_wait_for_a_late_reader,
         a_client_names_itself_and_its_protocol, the_node_describes_itself,
         a_taken_port_is_a_sentence, both_ports_share_the_limits_of_connections,
         open_multis_leave_memory_for_the_other_commands,
         watches_share_the_memory_of_open_multis,
         plain_text_is_told_to_use_tls, a_stranger_may_only_log_in,
         a_select_before_the_login_bars_only_the_flush_of_another_database,
         passwords_and_certificates_give_the_rights_of_their_users,
         a_user_who_may_only_write_learns_nothing_of_a_key,
         a_multi_of_blind_writes_needs_no_right_to_read,
         the_watch_of_a_reader_writes_nothing_and_misses_nothing,
         a_long_del_that_fails_half_way_tells_how_far_it_came,
         a_user_has_its_limit_of_connections, guesses_are_cut_off]

if __name__ == "__main__":
    with rig.cluster(1, redis=True, redis_bucket="mine", workers=2,
                     http_listen=f"127.0.0.1:{HTTP}") as plain, \
            rig.cluster(1, tls=True, redis=True, more=["--audit-log", str(AUDIT)]) as tls:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:], is_story=True), plain, tls))
