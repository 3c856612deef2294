#!/usr/bin/python3
"""The bucket of Redis clients, and SCAN, KEYS, DBSIZE and FLUSHDB.

    test_redis_walk.py QUOITD QUOIT QUOITD_OF_LEVEL_4 [NAME...]        prints TAP
"""

import json
import signal
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

import rig
from harness import check, chosen, equal, has, run_all, wait_until
from redis_nodes import RedisServer
from rig.resp import encode

QUOITD, QUOIT = [Path(a).resolve() for a in sys.argv[1:3]]
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-redis-walk-")
ALONE = ["--replicas", "1"]


def run(c, line, *more, i=0, stdin=None):
    p = c.quoit(i, "--timeout", "60s", *line.split(), *more, stdin=stdin)
    equal(p.returncode, 0, f"`{line}` said {p.stdout + p.stderr!r}; exit code")
    return p.stdout


def settled(r, *words):
    """The reply, once a busy machine has let the node get its ring and its bucket."""
    wait_until("the bucket is there", lambda: r("EXISTS", "-") == 0)
    return r(*words)


def fill(r, n, prefix="k", value="v"):
    keys = [f"{prefix}{i}".encode() for i in range(n)]
    settled(r, "PING")
    equal(set(r.pipeline([("SET", key, value) for key in keys])), {"OK"})
    return keys


def scan(connections, *options, cursor=b"0", between=lambda: None):
    """The pages of a whole SCAN, asked of the connections by turns."""
    pages = []
    while True:
        reply = connections[len(pages) % len(connections)]("SCAN", cursor, *options)
        check(isinstance(reply, list), reply)
        cursor, page = reply
        check(int(cursor) < 2 ** 53, f"JavaScript would round {cursor}")
        pages.append(page)
        if cursor == b"0":
            return pages
        between()


def joined(pages):
    return sorted(key for page in pages for key in page)


def buckets(c):
    return {b["bucket"]: b for b in json.loads(run(c, "admin bucket list -o json"))["buckets"]}


def walks_answer_as_redis_does_and_pass_over_what_is_no_key():
    with rig.cluster(1, redis=True, partitions=None, more=ALONE) as c, c.resp() as r, \
            RedisServer(SCRATCH.name) as s, s.resp() as model:
        equal(settled(r, "SCAN", 0, "COUNT", 1000)[1], [])
        for words in [("SET", "a:1", 1), ("SET", "a:2", 2), ("HSET", "a:h", "f", "v"),
                      ("SADD", "s", "m"), ("SET", b"\xff\0*", ""), ("SET", "k" * 400, 1),
                      ("SET", "deleted", 1), ("DEL", "deleted"), ("SET", "old", 1, "PX", 1)]:
            equal(r(*words), model(*words))
        wait_until("a key has expired", lambda: r("GET", "old") is model("GET", "old") is None)
        run(c, "put -b redis a:1 x --sort 1")
        run(c, "put -b redis sorted x --sort 1")
        run(c, "put other x")
        for pattern in "*", "a:?", "a:[^1]", b"*\\*", "", "k*k":
            equal(sorted(r("KEYS", pattern)), sorted(model("KEYS", pattern)), f"KEYS {pattern}")
        for options in [(), ("COUNT", 1), ("match", "a*"), ("TYPE", "HASH"), ("TYPE", "list"),
                        ("TYPE", "string", "MATCH", "a*", "COUNT", 2 ** 62), ("TYPE", "set")]:
            equal(joined(scan([r], *options)), joined(scan([model], *options)), f"{options}")
        check(len(scan([r])) <= 20, "a few keys in 1,024 partitions take a few calls")
        for words in [("DBSIZE",), ("SCAN", "x"), ("SCAN", 2 ** 64), ("SCAN", 0, "COUNT", 0),
                      ("SCAN", 0, "COUNT", "x"), ("SCAN", 0, "MATCH"), ("SCAN", 0, "NO", 1),
                      ("FLUSHDB", "now"), ("FLUSHDB", "SYNC", "ASYNC"), ("DBSIZE",),
                      ("FLUSHDB", "async"), ("DBSIZE",), ("SET", "a", 1), ("FLUSHALL", "SYNC"),
                      ("KEYS", "*")]:
            equal(r(*words), model(*words), f"{words}")
        equal(joined(scan([r], cursor=2 ** 64 - 1)), [])
        equal([run(c, "count -b redis"), run(c, "get other")], ["2\n", "x"])


def a_scan_gives_each_key_once_on_any_node_while_keys_and_the_ring_change():
    with rig.cluster(3, redis=True) as c, ExitStack() as stack:
        rs = [stack.enter_context(c.resp(i)) for i in range(3)]
        keys = sorted(fill(rs[0], 1500) + fill(rs[1], 8, "large", "v" * 100_000))
        run(c, "import -b redis --jsonl -", stdin="".join(
            json.dumps({"key": "k7", "sort_key": str(i), "value": "v" * 500}) + "\n"
            for i in range(400)))
        for count in 1, 10, 5000:
            pages = scan(rs, "COUNT", count)
            equal(joined(pages), keys, f"keys with COUNT {count}")
            check(max(map(len, pages)) <= 17 * (count + 1), "COUNT bounds a page")
        equal([rs[2]("DBSIZE"), sorted(rs[1]("KEYS", "*"))], [len(keys), keys])

        new = c.add()
        c.join(new, 0)
        c.wait_candidates(["n3"], [0])
        with c.resp(new) as r:
            has(r("GET", "k1"), "no ring yet")
        first, page = rs[0]("SCAN", 0, "COUNT", 500)
        run(c, "admin add n3 --yes")
        rs.append(stack.enter_context(c.resp(new)))
        settled(rs[new], "PING")
        churn = iter(range(10 ** 6))

        def change():
            n = next(churn)
            rs[0].pipeline([("SET", f"new{n}", 1), ("DEL", f"new{n - 5}")])
        seen = joined([page] + scan(rs, "COUNT", 20, cursor=first, between=change))
        equal([key for key in seen if not key.startswith(b"new")], keys)

        c.stop([1], signal.SIGKILL)
        wait_until("FLUSHDB works without a node", lambda: rs[0]("FLUSHDB") == "OK")
        equal([rs[2]("DBSIZE"), run(c, "count -b redis")], [0, "400\n"])
        c.stop([2, 3], signal.SIGKILL)
        has(rs[0]("FLUSHDB"), "not all keys were deleted")


def first_uses_at_once_make_one_bucket_and_a_drop_or_switch_is_followed():
    with rig.cluster(3, redis=True, redis_bucket="cache") as c, \
            ExitStack() as stack:
        rs = [stack.enter_context(c.resp(i % 3)) for i in range(12)]
        equal([r("PING") for r in rs], ["PONG"] * 12)
        equal(list(buckets(c)), ["default"])
        for r in rs:
            r.send(encode("INCR", "n"))
        equal(sorted(r.read() for r in rs), list(range(1, 13)))
        made = buckets(c)
        equal([sorted(made), made["cache"]["kind"]], [["cache", "default"], "strong"])

        run(c, "admin bucket create other --kind strong")
        for names in "cache new --by range", "other cache --overwrite":
            has(c.run(f"admin bucket copy {names} --switch --yes", ok=9),
                "Redis clients use the bucket cache")

        keys = sorted(fill(rs[0], 300) + [b"n"])
        cursor, page = rs[0]("SCAN", 0, "COUNT", 150)
        run(c, "admin bucket copy cache old --kind strong --switch --yes")
        equal(sorted(set(joined([page] + scan(rs, "COUNT", 50, cursor=cursor)))), keys)
        equal([r("INCR", "n") for r in rs[:3]], [13, 14, 15])
        equal([run(c, "get -b cache n"), rs[1]("DBSIZE")], ["15", len(keys)])

        run(c, "admin bucket drop cache --yes")
        wait_until("all nodes know of the drop", lambda: [r("DBSIZE") for r in rs[:3]] == [0] * 3)
        equal([r("INCR", "n") for r in rs[:3]], [1, 2, 3])

        for how, fault in ("lww", "is not strong"), ("strong --by range", "partitions of its own"):
            run(c, "admin bucket drop cache --yes")
            run(c, f"admin bucket create cache --kind {how}")
            wait_until("n0 knows of the bucket", lambda: fault in str(rs[0]("GET", "n")))
            for words in ("GET", "n"), ("SET", "n", 1), ("SCAN", 0):
                has(rs[0](*words), "--redis-bucket")


def a_low_level_and_a_lost_majority_get_a_sentence():
    with rig.cluster(3, redis=True, programs=(sys.argv[3], QUOIT)) as c:
        with c.resp() as r:
            has(r("SET", "a", 1), "`quoit admin upgrade 5`")
        c.stop()
        c.quoitd = QUOITD
        c.start()
        wait_until("the level is raised",
                   lambda: c.quoit(0, "admin", "upgrade", "5", "--yes").returncode == 0)
        c.all_reach(max(c.epoch(i) for i in range(3)))
        equal(list(buckets(c)), ["default"])
        c.stop([1, 2], signal.SIGKILL)
        with c.resp() as r:
            reply = r("SET", "a", 1)
            equal(reply.prefix, "ERR")
            has(reply, "could not create the bucket `redis`")
            has(r("EVAL", "return 1", 1, "a"), "`quoit admin upgrade 6`")
            c.start([1])
            equal(settled(r, "GET", "a"), None)


def users_see_only_their_keys_and_none_needs_a_right_to_make_the_bucket():
    with rig.cluster(1, tls=True, redis=True, more=ALONE) as c:
        run(c, "admin user add ann")
        with c.resp(0, None) as stranger:
            equal(stranger("DBSIZE").prefix, "NOAUTH")
        equal(list(buckets(c)), ["default"])
        with c.resp(0, "ann") as ann, c.resp() as root:
            equal(ann("KEYS", "*").prefix, "NOPERM")
            equal(sorted(buckets(c)), ["default", "redis"])
            wait_until("the creation is audited", lambda: any(
                "(node)" in line and "bucket create redis" in line and "outcome=ok" in line
                for line in c.log(0).splitlines()))
            run(c, "admin role add own read,write --bucket redis --prefix ann:")
            run(c, "admin user grant ann own")
            own = sorted(fill(root, 40, "ann:"))
            fill(root, 200, "bob:", "v" * 100_000)  # pages end at these, with sealed cursors
            equal([joined(scan([ann], "COUNT", n)) for n in (1, 100)], [own, own])
            equal([ann("DBSIZE"), sorted(ann("KEYS", "*")), ann("KEYS", "bob:*")], [40, own, []])
            refusal = ann("FLUSHDB")
            equal([refusal.prefix, root("DBSIZE")], ["NOPERM", 240])
            has(refusal, "not all keys were deleted (0 were)")

            equal(root("DEL", *root("KEYS", "bob:*")), 200)
            run(c, "admin limit set --of-user ann --rate 10")  # so that the switch comes first
            ann.send(encode("KEYS", "*"))
            run(c, "admin bucket copy redis old --kind strong --switch --yes")
            run(c, "admin limit set --of-user ann --rate none")
            equal(sorted(ann.read()), own)


def walks_end_under_a_rate_and_keys_has_limits():
    with rig.cluster(1, redis=True, more=ALONE) as c, c.resp() as r:
        keys = sorted(fill(r, 300))
        run(c, "admin limit set redis --rate 500")
        equal([joined(scan([r], "COUNT", 1000)), r("FLUSHDB"), r("DBSIZE")], [keys, "OK", 0])
        run(c, "admin limit set redis --rate none")
        fill(r, 43_000, "a" * 394)
        has(r("KEYS", "*"), "use SCAN")
        has(r("KEYS", "*" + "[a-bc-de-f]" * 80 + "x"), "takes too long")
        equal([len(r("KEYS", "*999")), r("DBSIZE")], [43, 43_000])
        equal([r("FLUSHDB"), r("DBSIZE")], ["OK", 0])


# Of four parts the third, which is short, runs at every commit.
TESTS = [a_scan_gives_each_key_once_on_any_node_while_keys_and_the_ring_change,
         first_uses_at_once_make_one_bucket_and_a_drop_or_switch_is_followed,
         walks_answer_as_redis_does_and_pass_over_what_is_no_key,
         walks_end_under_a_rate_and_keys_has_limits,
         a_low_level_and_a_lost_majority_get_a_sentence,
         users_see_only_their_keys_and_none_needs_a_right_to_make_the_bucket]

if __name__ == "__main__":
    with SCRATCH:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:])))
