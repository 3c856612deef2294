#!/usr/bin/python3
"""`quoit import redis://`, from a redis-server, and from a script for what no test can time.

    test_redis_import.py QUOITD QUOIT [NAME...]        prints TAP
"""

import json
import os
import signal
import socket
import subprocess
import sys
import threading
from contextlib import contextmanager
from pathlib import Path

import rig
from harness import START_S, check, chosen, equal, free_port, has, run_all
from redis_nodes import RedisServer
from rig.certificates import Authority
from rig.resp import HOST

QUOIT = Path(sys.argv[2]).resolve()
ERROR, USAGE, PARTIAL, INTERRUPTED = 1, 2, 10, 130
SECRET = "s3cr@t/:%"
SECRET_IN_URL = "s3cr%40t%2F%3A%25"
LATER_MS = 4_000_000_000_000


def start(c, *args, **variables):
    clean = {k: v for k, v in os.environ.items() if not k.startswith(("QUOIT_", "REDISCLI_"))}
    return subprocess.Popen(
        [QUOIT, "-e", f"{c.host}:{c.clients[0]}", "--timeout", "60s", *args], text=True, cwd=c.root,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        env={**clean, **variables})


def ended(p, code):
    """Returns stdout, and stderr in one line."""
    out, err = p.communicate(timeout=START_S)
    equal(p.returncode, code, f"it said {out + err!r}; exit code")
    check("s3cr" not in out + err, f"the password is shown: {out + err}")
    return out, " ".join(err.split())


def run(c, *args, code=0, **variables):
    return ended(start(c, *args, **variables), code)


def url(port, login="", database=""):
    return f"redis://{login}{HOST}:{port}{database}"


def counts(out):
    return {name: n for name, n in json.loads(out)["redis"].items() if n}


@contextmanager
def scripted(answer):
    """The port of a server that gives answer(words) to each command; None ends the connection."""
    def serve():
        connection, _ = listener.accept()
        with connection, connection.makefile("rb") as lines:
            try:
                while head := lines.readline():
                    words = [lines.read(int(lines.readline()[1:]) + 2)[:-2].decode()
                             for _ in range(int(head[1:]))]
                    if (reply := answer(words)) is None:
                        return
                    connection.sendall(reply.replace("\n", "\r\n").encode())
            except ConnectionError:
                pass
    with socket.create_server((HOST, 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield listener.getsockname()[1]


def page(cursor, *keys):
    return f"*2\n$1\n{cursor}\n*{len(keys)}\n" + "".join(f"${len(k)}\n{k}\n" for k in keys)


def info(*lines):
    text = "".join(f"{line}\n" for line in ("#", *lines))
    return f"${len(text) + len(lines) + 1}\n{text}\n"  # scripted() adds a CR to each line


def values_types_and_times_arrive_and_the_rest_is_counted(c):
    with RedisServer(c.root) as s, s.resp() as source, c.resp() as r:
        pairs = [word for i in range(600) for word in (f"f{i}", i)]
        source.pipeline([("SET", f"k{i}", i) for i in range(1200)] + [
            ("SET", b"\0\xff", b"\r\n\0"), ("SET", "empty", ""), ("SET", "k" * 400, 1),
            ("SET", "timed", 1, "PXAT", LATER_MS), ("HSET", "hash", "", "", *pairs),
            ("SADD", "set", 10, 9, b"\0"), ("PEXPIREAT", "set", LATER_MS),
            ("SET", "late", 1, "PXAT", 2 ** 60), ("RPUSH", "list", 1), ("ZADD", "zset", 1, "m"),
            ("XADD", "stream", "*", "f", "v"), ("SET", "", 1), ("SET", "k" * 401, 1),
            ("SETRANGE", "huge", 8 << 20, "x"), ("HSET", "wide", "f", "v" * (6 << 20)),
            ("SADD", "over", "v" * (1 << 20)), ("SELECT", 3), ("SET", "third", 3), ("SELECT", 0),
            ("CONFIG", "RESETSTAT")])
        _, said = run(c, "import", url(s.port), code=ERROR)
        has(said, "`quoit admin bucket create redis --kind strong`")
        out, said = run(c, "import", url(s.port), "--dry-run", code=PARTIAL)
        equal(len(out.splitlines()), 10)
        has(said, "1,207 records can be stored, 8 cannot; nothing was stored")
        equal(r("DBSIZE"), 0)

        out, said = run(c, "import", url(s.port), "-o", "json", code=PARTIAL)
        equal(counts(out), {"string": 1205, "hash": 1, "set": 1, "list": 1, "zset": 1, "stream": 1,
                            "empty_key": 1, "key_too_long": 1, "string_too_large": 1,
                            "hash_too_large": 1, "set_too_large": 1})
        equal([json.loads(out)[name] for name in ("records", "errors")], [1207, 8])
        for words in "sorted set: 1", 'key "wide": hash over 1 MiB', "/3 (1 key)", "not a snapshot":
            has(said, words)
        sent = source("INFO", "stats").split(b"total_net_output_bytes:")[1].split()[0]
        check(int(sent) < 4 << 20, f"huge values were loaded: {sent} bytes")
        equal(r("DBSIZE"), 1207)
        reads = [("GET", key) for key in ("k0", "k1199", b"\0\xff", "empty", "k" * 400, "late")]
        equal(r.pipeline(reads + [("TTL", "hash")]), source.pipeline(reads) + [-1])
        equal(sorted(r("SMEMBERS", "set")), [b"\0", b"10", b"9"])
        equal(r("HMGET", "hash", "", *pairs[::2]), source("HMGET", "hash", "", *pairs[::2]))
        for key in "timed", "set":
            check(0 <= LATER_MS + 1 - r("PEXPIRETIME", key) < START_S * 1000, f"the time of {key}")

        run(c, "admin", "bucket", "create", "third", "--kind", "strong")
        has(run(c, "import", url(s.port, database="/3"), "-b", "third", "-q")[1], "/0 (1,215 keys)")
        equal(run(c, "export", "-b", "third")[0], "third\t3\n")
        has(run(c, "import", url(s.port, database="/99"), code=ERROR)[1], "out of range")
        has(run(c, "import", url(s.port), "--stop-after", "8", code=PARTIAL)[1], "Ended at key")
        run(c, "admin", "bucket", "create", "ranged", "--kind", "strong", "--by", "range")
        for bucket in "default", "ranged":
            has(run(c, "import", url(s.port), "-b", bucket, code=ERROR)[1], "need a strong bucket")


def logins_come_from_the_url_or_the_environment_and_are_never_shown(c):
    with RedisServer(c.root) as s, s.resp() as source:
        source.pipeline([("SET", "a:1", 1), ("HSET", "a:2", "f", "v"), ("SET", "b", 1),
                         ("ACL", "SETUSER", "ann", "on", ">" + SECRET, "~a:*", "+@read", "-memory"),
                         ("CONFIG", "SET", "requirepass", SECRET)])

        def trial(login, code=0, **variables):
            return run(c, "import", url(s.port, login), "--dry-run", code=code, **variables)[1]
        has(trial("", ERROR), "asks for a password")
        has(trial(":s3cr-wrong@", ERROR, REDISCLI_AUTH=SECRET), "refuses the login")
        for said in trial(f":{SECRET_IN_URL}@"), trial(f"{SECRET_IN_URL}@"), \
                trial("", REDISCLI_AUTH=SECRET):
            has(said, "3 records can be stored")
        for said in trial(f"ann:{SECRET}@", PARTIAL), trial("ann@", PARTIAL, REDISCLI_AUTH=SECRET):
            for words in "2 records can be stored", "denied by Redis: 1", "refuses INFO":
                has(said, words)
    with scripted(lambda words: f"-ERR unknown command, with args: {words[1]}\n") as port:
        has(run(c, "import", url(port, ":s3cr@"), code=ERROR)[1], "refuses the login")


def wrong_urls_options_and_servers_get_a_sentence_and_a_file_keeps_its_name(c):
    nobody = url(free_port(), ":s3cr@")
    for wrong in f"redis://{HOST}:s3cr", f"{nobody}/x", f"{nobody}?password=s3cr", "redis://", \
            nobody.replace("//", "/"), nobody.replace("redis", "other"):
        has(run(c, "import", wrong, code=USAGE)[1], "a Redis is named as")
    for source in nobody, "-":
        has(run(c, "import", source, "--redis-tls", ".", code=USAGE)[1], "begins with rediss://")
    for option in "--jsonl", "--key=id", "--format=csv", "--rejects=r", "--types=auto":
        has(run(c, "import", nobody, option, code=USAGE)[1], option.split("=")[0])
    for scheme in "redis", "rediss", "valkey":
        has(run(c, "import", nobody.replace("redis", scheme), code=ERROR)[1], "Connection refused")
    for reply, words in [("", "has not answered"), ("HTTP/1.1 400\n", "does not speak"),
                         (None, "cannot be reached"), (":1\n", "wrong type"),
                         ("$21\n# \ncluster_enabled:1\n", "Redis Cluster")]:
        with scripted(lambda _: reply) as port:
            patience = ["--timeout", "200ms"] if reply == "" else []
            has(run(c, "import", url(port), *patience, code=ERROR)[1], words)
    (c.root / "redis:").mkdir()
    (c.root / "redis:/file").write_text("from\tfile\n")
    run(c, "import", "redis://file")
    equal(run(c, "get", "from")[0], "file")


def keys_may_vanish_or_change_their_type_meanwhile(c):
    run(c, "admin", "bucket", "create", "moving", "--kind", "strong")
    wrong = "-WRONGTYPE no\n"
    script = {"INFO": ["$0\n\n"] * 2, "SCAN 0": [page(0, "a", "b", "c", "d", "e", "f")],
              "TYPE a": ["+none\n"],
              "TYPE b": ["+string\n"], "STRLEN b": [":1\n"], "PTTL b": [":0\n"], "GET b": ["$-1\n"],
              "TYPE c": ["+set\n"], "SCARD c": [":1\n"], "MEMORY USAGE": [":9\n", ":9\n"],
              "PTTL c": [":-2\n"], "SMEMBERS c": ["*0\n"],
              "TYPE d": ["+string\n", "+hash\n"], "STRLEN d": [":1\n"], "GET d": [wrong],
              "HLEN d": [":1\n"], "PTTL d": [":-1\n"] * 2, "HGETALL d": ["*2\n$1\nf\n$1\nv\n"],
              "TYPE e": ["+set\n"] * 3, "SCARD e": [wrong] * 3, "TYPE f": ["+ReJSON-RL\n"]}
    with scripted(lambda words: script[" ".join(words[:2])].pop(0)) as port:
        out, _ = run(c, "import", url(port), "-b", "moving", "-o", "json", code=PARTIAL)
    equal(counts(out), {"hash": 1, "gone": 3, "changing_type": 1, "other_type": 1})
    equal(run(c, "export", "-b", "moving", "--jsonl")[0],
          '{"key":"d","type":"hash","value":"1:f,1:v,"}\n')


def a_lost_server_or_a_signal_ends_the_import_with_a_summary(c):
    run(c, "admin", "bucket", "create", "cut", "--kind", "strong")
    script = {"INFO": "$0\n\n", "SCAN 0": page(7, "a"), "TYPE a": "+string\n", "STRLEN a": ":1\n",
              "PTTL a": ":-1\n", "GET a": "$1\nv\n"}
    for more in [], ["--dry-run"]:
        with scripted(lambda words: script.get(" ".join(words[:2]))) as port:
            has(run(c, "import", url(port), "-b", "cut", *more, code=PARTIAL)[1],
                "From key 2 on nothing was read")
    equal(run(c, "get", "-b", "cut", "a")[0], "v")
    waits = threading.Event()
    with scripted(lambda words: script.get(" ".join(words[:2])) or waits.set() or "") as port:
        p = start(c, "import", url(port), "-b", "cut")
        check(waits.wait(START_S), "the import asks for the second page")
        p.send_signal(signal.SIGINT)
        has(ended(p, INTERRUPTED)[1], "interrupted at key 1")


def a_full_cache_keeps_its_keys(c):
    with RedisServer(c.root, "--maxmemory-policy", "allkeys-lru") as s, s.resp() as source:
        source.pipeline([("SETRANGE", f"k{i}", 19999, "x") for i in range(1000)])
        used = source("INFO", "memory").split(b"used_memory:")[1].split()[0]
        source("CONFIG", "SET", "maxmemory", used)
        run(c, "import", url(s.port), "--dry-run")
        check(source("DBSIZE") >= 980, f"{source('DBSIZE')} of 1000 keys are left")


def evictions_stale_replicas_and_hyperloglogs_are_told(c):
    def told(*infos, code=0):
        script = {"INFO": list(infos), "SCAN": [page(0)]}
        with scripted(lambda words: script[words[0]].pop(0)) as port:
            return run(c, "import", url(port), "--dry-run", "-q", code=code)[1]
    up, down = (info("role:slave", f"master_link_status:{state}") for state in ("up", "down"))
    equal(told(up, up) + told(info("evicted_keys:5"), info("evicted_keys:5")), "")
    has(told(info("evicted_keys:5"), info("evicted_keys:8")), "evicted 3 keys")
    has(told(down, up), "link to its master was down")
    has(told(up, info("role:slave", "master_sync_in_progress:1"), code=ERROR), "full sync")
    with RedisServer(c.root) as s, s.resp() as source:
        source.pipeline([("PFADD", "seen", 1), ("SET", "word", "HYLL is no HyperLogLog")])
        has(run(c, "import", url(s.port), "--dry-run", "-q")[1], "1 HyperLogLog was")


def a_hash_with_fields_that_expire_is_refused(c):
    run(c, "admin", "bucket", "create", "fields", "--kind", "strong")
    same = {"SCAN": page(0, "a", "b", "c"), "TYPE": "+hash\n", "HLEN": ":2\n", "MEMORY": ":9\n",
            "PTTL": ":-1\n", "HGETALL": "*4\n$1\nf\n$1\nv\n$1\ng\n$1\nw\n"}
    for answer in (info("db0:keys=3,subexpiry=2"), info("db0:keys=3,keys_with_volatile_items=2"),
                   "-NOPERM no\n"):
        same["INFO"] = answer
        times = {"a FIELDS 2 f g": [-1], "b FIELDS 2 f g": [5000], "c FIELDS 2 f g": [-2, 0]}
        with scripted(lambda words: same.get(words[0]) or
                      f"*2\n:-1\n:{times[' '.join(words[1:])].pop(0)}\n") as port:
            out, said = run(c, "import", url(port), "-b", "fields", "-o", "json", code=PARTIAL)
        equal(counts(out), {"hash": 1, "hash_with_field_ttl": 2})
        has(said, 'key "b": hash with fields that expire')


def tls_checks_the_authority_and_the_host(c):
    authority, port = Authority(c.root), free_port()
    own = authority.issue([], [HOST], "serverAuth")
    client = authority.user("ann")

    def trial(*args, code=ERROR, host=HOST, **variables):
        return run(c, "import", f"rediss://{host}:{port}", "--dry-run", *args, code=code,
                   **variables)[1]
    with RedisServer(c.root, "--tls-port", port, "--tls-ca-cert-file", own / "ca.crt",
                     "--tls-cert-file", own / "tls.crt", "--tls-key-file", own / "tls.key") as s, \
            s.resp() as source:
        source.pipeline([("SETRANGE", f"k{i}", 1 << 20, "x") for i in range(3)])
        has(trial("--redis-tls", client, code=0), "3 records can be stored")
        has(trial(), "certificate that is refused")
        has(trial("--redis-tls", client, host="localhost"), "hostname mismatch")
        has(trial("--redis-tls", authority.anonymous()), "wants a client certificate")
        has(trial("--redis-tls", "missing"), "neither ca.crt nor tls.crt")
        has(run(c, "import", url(port), code=ERROR)[1], "write rediss://")
        source("CONFIG", "SET", "tls-auth-clients", "no")
        has(trial(code=0, SSL_CERT_FILE=str(own / "ca.crt")), "3 records can be stored")


TESTS = [values_types_and_times_arrive_and_the_rest_is_counted,
         logins_come_from_the_url_or_the_environment_and_are_never_shown,
         wrong_urls_options_and_servers_get_a_sentence_and_a_file_keeps_its_name,
         keys_may_vanish_or_change_their_type_meanwhile,
         a_lost_server_or_a_signal_ends_the_import_with_a_summary, a_full_cache_keeps_its_keys,
         evictions_stale_replicas_and_hyperloglogs_are_told,
         a_hash_with_fields_that_expire_is_refused, tls_checks_the_authority_and_the_host]

if __name__ == "__main__":
    with rig.cluster(1, redis=True, replicas=1) as site:
        sys.exit(run_all(chosen(TESTS, sys.argv[3:]), site))
