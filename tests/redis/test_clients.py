#!/usr/bin/python3
"""Real clients of Redis, and libraries on top of them, work unchanged with three nodes.

    PYTHONPATH=tests/e2e/common test_clients.py QUOITD QUOIT [CASE...]        prints TAP

`scripts/setup redis` installs the clients. Each case begins without data, and uses two nodes.
"""

import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import redis

import rig
from harness import START_S, check, chosen, equal, has, run_all
from redis_nodes import TOOLS
from rig.resp import HOST, encode

HERE = Path(__file__).resolve().parent
DAY_S = 86400


def output(*argv, stdin=b"", code=0, **environment):
    p = subprocess.run([*map(str, argv)], input=stdin, capture_output=True, timeout=5 * START_S,
                       env={**os.environ, **environment})
    text = (p.stdout + p.stderr).decode(errors="replace")
    equal(p.returncode, code, f"{argv[:2]} printed:\n{text}\nexit code")
    return text


def cli(port, *args, **how):
    return output("redis-cli", "-h", HOST, "-p", port, *args, **how)


def emptied(c):
    """The ports of two nodes."""
    with c.resp() as r:
        equal(r("FLUSHALL"), "OK")
    return [c.redis[0], c.redis[1]]


def program(c, interpreter, name):
    output(interpreter, HERE / name, *emptied(c), NODE_PATH=str(TOOLS / "npm/node_modules"))


def python_clients(c):
    return [redis.Redis.from_url(f"redis://{HOST}:{port}/0", client_name="app",
                                 health_check_interval=1) for port in emptied(c)]


def raised(kind, call, *args):
    try:
        call(*args)
    except kind as error:
        return str(error)
    raise AssertionError(f"no {kind.__name__}")


def redis_cli_runs_commands_in_both_protocols(c):
    one, two = emptied(c)
    equal(cli(one, "-x", "set", "a", stdin=b"two\nlines"), "OK\n")
    equal(cli(two, "--no-raw", "get", "a"), '"two\\nlines"\n')
    equal(cli(one, stdin=b"multi\nhset h f v\nincr n\nexec\n").split(),
          ["OK", "QUEUED", "QUEUED", "1", "1"])
    equal(cli(two, "-3", "--no-raw", "hgetall", "h"), '1# "f" => "v"\n')
    equal(json.loads(cli(two, "--json", "hgetall", "h")), {"f": "v"})
    has(cli(one, "-e", "lpush", "list", "x", code=1), "lists")


def redis_cli_pipes_and_scans(c):
    one, two = emptied(c)
    keys = [f"item:{i}" for i in range(5000)]
    told = cli(one, "--pipe", stdin=b"".join(encode("SET", key, "v") for key in keys)
               + b'SADD inline "a b" c\r\n')
    has(told, "errors: 0, replies: 5001")
    equal(set(cli(two, "--scan").split()), {*keys, "inline"})
    equal(set(cli(two, "--scan", "--pattern", "item:49?").split()), set(keys[490:500]))
    has(cli(two, "--bigkeys"), "Biggest set found '\"inline\"' has 2 members")


def clients_use_tls_with_a_certificate_or_a_password(_):
    with rig.cluster(1, tls=True, redis=True) as c:
        (c.root / "password").touch(0o600)
        (c.root / "password").write_text("a long secret\n")
        p = c.quoit(0, "admin", "user", "add", "ann", "--role", "writer",
                    "--new-password-file", str(c.root / "password"))
        equal(p.returncode, 0, p.stderr)
        port, folder = c.redis[0], c.folder_of("ann")
        tls = "--tls", "--cacert", folder / "ca.crt"
        equal(cli(port, *tls, "--cert", folder / "tls.crt", "--key", folder / "tls.key",
                  "set", "a", "1"), "OK\n")
        equal(cli(port, *tls, "-3", "--user", "ann", "get", "a", REDISCLI_AUTH="a long secret"),
              "1\n")
        has(cli(port, *tls, "-e", "get", "a", code=1), "NOAUTH")
        url = f"rediss://%s{HOST}:{port}?ssl_ca_certs={folder}/ca.crt"
        equal(redis.from_url(url % "ann:a%20long%20secret@").incr("a"), 2)
        has(raised(redis.RedisError, redis.from_url(url % "ann:wrong@").ping), "WRONGPASS")
        raised(redis.AuthenticationError, redis.from_url(url % "").get, "a")


def python_keeps_strings_hashes_and_sets(c):
    r, other = python_clients(c)
    equal(r.client_info()["name"], "app")
    equal((r.info()["loading"], r.client_getname(), r.role()[0]), (0, "app", b"master"))
    equal([k.set("page", b"\0\xff", nx=True, ex=DAY_S) for k in (r, other)], [True, None])
    equal(other.getex("page", persist=True), b"\0\xff")
    equal(r.ttl("page"), -1)
    equal(r.hset("user", mapping={"name": "Ada", "score": 1}), 2)
    equal(other.hincrbyfloat("user", "score", 0.5), 1.5)
    equal(dict(r.hscan_iter("user")), {b"name": b"Ada", b"score": b"1.5"})
    equal((r.sadd("tags", "a", "b"), other.smembers("tags")), (2, {b"a", b"b"}))
    equal(set(other.scan_iter(_type="hash")), {b"user"})
    equal(other.command()["mset"]["step_count"], 2)
    has(raised(redis.ResponseError, r.incr, "user"), "WRONGTYPE")


def pythons_pipeline_is_a_transaction_unless_told(c):
    r, other = python_clients(c)

    def pipeline(n, **how):
        p = r.pipeline(**how)
        for i in range(n):
            p.set(f"item:{i}", "v" * 2000).get(f"item:{i}")
        return p.execute()
    has(raised(redis.ResponseError, pipeline, 1001), "--redis-split-batches")
    equal(other.dbsize(), 0)
    check(pipeline(1000) == [True, b"v" * 2000] * 1000, "the largest transaction")
    check(pipeline(5000, transaction=False) == [True, b"v" * 2000] * 5000, "the long pipeline")
    equal(other.delete(*other.keys("item:*")), 5000)


def pythons_transactions_lose_no_update(c):
    def move(p):
        left, right = (int(n or 0) for n in p.mget("left", "right"))
        p.multi()
        p.mset({"left": left - 1, "right": right + 1})
    clients = python_clients(c)
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(lambda r: r.transaction(move, "left", "right"), clients * 30))
    equal(clients[0].mget("left", "right"), [b"-60", b"60"])


def ioredis_works(c):
    program(c, "node", "ioredis.js")


def node_redis_works(c):
    program(c, "node", "node_redis.js")


def phpredis_and_phps_sessions_work(c):
    program(c, "php", "phpredis.php")


def rubys_client_works(c):
    program(c, "ruby", "redis_rb.rb")


def connect_redis_keeps_the_sessions_of_express(c):
    program(c, "node", "sessions.js")


def keyv_works(c):
    program(c, "node", "keyv.js")


TESTS = [redis_cli_runs_commands_in_both_protocols, redis_cli_pipes_and_scans,
         clients_use_tls_with_a_certificate_or_a_password, python_keeps_strings_hashes_and_sets,
         pythons_pipeline_is_a_transaction_unless_told, pythons_transactions_lose_no_update,
         ioredis_works, node_redis_works, phpredis_and_phps_sessions_work, rubys_client_works,
         connect_redis_keeps_the_sessions_of_express, keyv_works]

if __name__ == "__main__":
    with rig.cluster(3, redis=True) as shared:
        shared.wait_bucket()
        sys.exit(run_all(chosen(TESTS, sys.argv[3:]), shared))
