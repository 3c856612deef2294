#!/usr/bin/python3
"""Scripts on a cluster: their bodies, permissions, quotas and the switch. test_redis_twin.py
compares their answers with Redis.

    test_redis_scripts.py QUOITD QUOIT [CASE...]        prints TAP
"""

import sys

import rig
from doors import READ, WRITE, code_of, grant
from harness import check, equal, has, main, wait_until
from redis_script_draws import sha
from rig.resp import Error, encode

COUNT = "local n = 0 for _, key in ipairs(KEYS) do n = redis.call('incr', key) end return n"
GET = "return redis.call('get', KEYS[1])"
RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', unpack(KEYS)) end"
ENDLESS = "for _, key in ipairs(KEYS) do redis.pcall('incr', key) end while true do end"
LONG = "for i = 1, 30000 do end return #KEYS"  # within the limit, but a pause follows it
PLACES = [("EVAL", []), ("EVAL", ["a"]), ("EVAL", ["a", "b"]), ("EVAL_RO", ["a"])]


def multi(r, *commands):
    return r.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


def run(c, words):
    told = c.quoit(0, *words.split())
    equal(told.returncode, 0, told.stderr)
    return told.stdout


def a_loaded_script_is_known_everywhere_and_is_no_data():
    with rig.cluster(3, redis=True, workers=2) as c:
        c.wait_bucket()
        with c.resp(0) as a, c.resp(1) as b, c.resp(2) as d:
            equal(b("EVALSHA", sha(COUNT), 1, "a").prefix, "NOSCRIPT")
            for script in COUNT, GET:
                equal(a("SCRIPT", "LOAD", script), sha(script).encode())
            equal([a("DBSIZE"), a("KEYS", "*"), a("SCAN", 0)[1], a("FLUSHALL")], [0, [], [], "OK"])
            equal(run(c, "export -b redis"), "")
            run(c, f"backup {c.root}/backup")
            equal(b.pipeline([("EVALSHA", sha(COUNT).upper(), 1, "a"), ("INCR", "a")] * 3),
                  [1, 2, 3, 4, 5, 6])
            equal(multi(d, ("EVALSHA", sha(COUNT), 2, "b", "a"), ("INCR", "c"),
                        ("EVALSHA_RO", sha(GET), 1, "c")), [7, 1, b"1"])
            equal([b("SELECT", 3), b("EVALSHA", sha(COUNT), 1, "a")], ["OK", 1])
        c.stop()
        c.start()
        c.wait_healthy()
        with c.resp(0) as a, c.resp(1) as b:
            equal(a("SCRIPT", "EXISTS", sha(COUNT), sha(""), "x", sha(COUNT)), [1, 0, 0, 1])
            equal([a("EVALSHA_RO", sha(GET), 1, "a"), a("SCRIPT", "FLUSH")], [b"7", "OK"])
            for r in a, b:
                equal(r("SCRIPT", "EXISTS", sha(COUNT), sha(GET)), [0, 0])


def eval_caches_its_script_and_both_cache_and_store_are_bounded():
    with rig.cluster(1, redis=True, workers=2) as c, c.resp() as r:
        # ioredis sends the body once, and counts on it even if that EVAL waits or is discarded.
        equal(r.pipeline([("INCR", "a"), ("EVAL", COUNT, 1, "a"), ("EVALSHA", sha(COUNT), 1, "b")]),
              [1, 2, 1])
        r.pipeline([("MULTI",), ("EVAL", GET, 1, "a"), ("DISCARD",)])
        equal(multi(r, ("EVALSHA", sha(GET), 1, "a")), [b"2"])
        has(r("EVAL", "(", 0), "Error compiling")
        equal(r("SCRIPT", "EXISTS", sha("(")), [0])
        has(r("SCRIPT", "EXISTS", *range(257)), "up to 256")

        # These share a shard of the store, and have more than it takes.
        large = [s for i in range(800) if sha(s := f"return {i}" + " " * 30000)[0] == "0"][:40]
        equal(r.pipeline([("SCRIPT", "LOAD", s) for s in large]), [sha(s).encode() for s in large])
        equal(r.pipeline([("EVAL", f"return {i}", 0) for i in range(1500)]), [*range(1500)])
        equal(r("SCRIPT", "EXISTS", sha(GET), sha(large[0]), sha(large[-1])), [0, 0, 1])


def long_scripts_take_turns_and_endless_ones_write_nothing():
    with rig.cluster(1, redis=True, workers=1) as c:
        c.wait_bucket()
        clients = [(c.resp(), name, keys) for name, keys in PLACES * 2]
        for r, name, keys in clients:
            r.send(b"".join(encode(name, s, len(keys), *keys) for s in (ENDLESS, LONG) * 2))
        for r, name, keys in clients * 2:
            has(r.read(), "limit")
            equal(r.read(), len(keys))
        equal(r("EXISTS", "a", "b"), 0)
        equal(multi(r, *[("EVAL", COUNT, 1, "a")] * 40), [*range(1, 41)])
        has(r("EVAL", COUNT, 1001, *range(1001)), "up to 1,000 keys")
        equal(r("EVAL", COUNT, 1000, *range(1000)), 1)
        equal(r("EVAL", "return redis.call('incr', KEYS[1000])", 1000, *range(1000)), 2)
        keys = [f"app:session:{i:020}" for i in range(1000)]
        for script in ("for i, k in ipairs(KEYS) do redis.call('set', k, k, 'ex', '600') end",
                       "for i = #KEYS, 1, -1 do redis.call('get', KEYS[i]) end"):
            equal(r("EVAL", script, 1000, *keys), None)
        equal(r("EVAL", "return redis.call('del', unpack(KEYS))", 1000, *keys), 1000)
        for name, keys in PLACES:
            before, now = r("TIME"), r(name, "return redis.call('time')", len(keys), *keys)
            check(int(before[0]) - 1 <= int(now[0]) <= int(r("TIME")[0]) + 1, f"TIME is {now}")


def a_script_has_the_permissions_of_its_user():
    with rig.cluster(1, tls=True, redis=True) as c:
        c.add_user("ann", grant(READ | WRITE, prefix=b"own"), grant(READ, prefix=b"read"),
                   grant(WRITE, prefix=b"write"))
        with c.resp(0, None) as stranger:
            for command in ("SCRIPT", "LOAD", COUNT), ("EVAL", COUNT, 0):
                equal(stranger(*command).prefix, "NOAUTH")
        c.add_user("wes", grant(WRITE))
        with c.resp(0, "wes") as r, c.resp() as root:
            equal(r("SCRIPT", "LOAD", GET).prefix, "NOPERM")
            equal(root("SCRIPT", "LOAD", GET), sha(GET).encode())
        with c.resp(0, "ann") as r:
            equal(r("EVALSHA", r("SCRIPT", "LOAD", COUNT), 2, "own", "own2"), 1)
            for keys in ["other"], ["read"], ["write"], ["own", "read"]:
                equal(r("EVAL", COUNT, len(keys), *keys).prefix, "NOPERM")
                equal(multi(r, ("EVALSHA", sha(COUNT), len(keys), *keys)).prefix, "EXECABORT")
            equal(r("EVAL_RO", GET, 1, "read"), None)
            equal(r("EVAL_RO", GET, 1, "write").prefix, "NOPERM")
            has(r("EVAL_RO", COUNT, 1, "read"), "not allowed from read-only")
            has(multi(r, ("GET", "read"), ("EVAL", "redis.call('incr', 'read')", 1, "own"))[1],
                "the key 'read', which is not among its KEYS")
            equal([r("SCRIPT", "FLUSH").prefix, r("MGET", "own", "read")], ["NOPERM", [b"1", None]])
        with c.client() as root:  # the native protocol reaches neither the store nor Lua
            unknown_bucket, bad_request, unsupported = 8, 2, 3
            store = root.key(b"scripts", b"0", 0x7fffffff)
            equal(code_of(root.call, put={"key": store, "value": b"x"}), unknown_bucket)
            commands = 7
            check(code_of(root.update, b"a", 2, kind=commands) in (bad_request, unsupported),
                  "a client has sent Redis commands as an update")


def the_rate_of_database_0_holds_back_scripts_without_keys_and_other_databases():
    with rig.cluster(1, redis=True, monitors=True) as c, c.resp() as r:
        def n_refused():
            return sum(int(line.split()[-1]) for line in c.scrape(0).splitlines()
                       if line.startswith("quoit_limit_over_rate_total"))
        c.wait_bucket(1)
        run(c, "admin limit set redis --rate 100")
        for database, command, reply in ((0, ("EVAL", "return 1", 0), 1),
                                         (0, ("SCRIPT", "LOAD", GET), sha(GET).encode()),
                                         (0, ("SCRIPT", "EXISTS", sha(GET)), [1]),
                                         (1, ("GET", "k"), None)):
            def is_held_back():
                equal(r.pipeline([("SELECT", database)] + [command] * 20)[1:], [reply] * 20)
                return n_refused() > before
            before = n_refused()
            check(any(is_held_back() for _ in range(200)), f"{command} is never held back")


def a_quota_judges_a_script_by_what_it_stores():
    grow = "for _, key in ipairs(KEYS) do redis.call('setrange', key, 400000, 'x') end return 1"
    swap = "redis.call('del', KEYS[1]) redis.call('set', KEYS[#KEYS], 'longer')"
    with rig.cluster(1, redis=True) as c, c.resp() as r:
        equal(r("MSET", "a", "me", "b", "me", "c", "me"), "OK")
        run(c, "admin limit set redis --quota 1MiB")
        equal(r("EVAL", grow, 2, "x", "y"), 1)
        replies = [r("EVAL", grow, 1, i) for i in range(8)]
        equal(replies[0], 1)
        has(replies[-1], "OOM the quota of bucket redis is full")
        for keys in ["a"], ["a", "new"]:
            equal(r("EVAL", swap, len(keys), *keys).prefix, "OOM")
        equal(r("EVAL", "return redis.call('pexpire', KEYS[1], 1e7)", 1, "a"), 1)
        equal(r("EVALSHA", r("SCRIPT", "LOAD", RELEASE), 1, "a", "me"), 1)
        equal(r("EVAL", RELEASE, 2, "b", "c", "me"), 2)


class OneWithout(rig.Cluster):
    def options(self, i):
        return ["--redis-scripts", "off" if i == 0 else "on"]


def a_node_with_scripts_off_runs_none_even_for_other_nodes():
    with OneWithout(3, redis=True) as c:
        c.wait_bucket()
        with c.resp(0) as off, c.resp(1) as on:
            for command in ("EVAL", COUNT, 0), ("SCRIPT", "LOAD", COUNT), ("EVALSHA", sha(GET), 0):
                has(off(*command), "switched off on this node")
            equal(multi(off, ("INCR", "a"), ("EVAL", COUNT, 1, "a")).prefix, "EXECABORT")
            keys = iter(range(10**6))
            wait_until("it refuses as a leader",
                       lambda: isinstance(on("EVAL", COUNT, 1, next(keys)), Error))
            has(on.raw.decode(), "switched off on the key's leader")


if __name__ == "__main__":
    main([a_loaded_script_is_known_everywhere_and_is_no_data,
          eval_caches_its_script_and_both_cache_and_store_are_bounded,
          long_scripts_take_turns_and_endless_ones_write_nothing,
          a_script_has_the_permissions_of_its_user,
          a_quota_judges_a_script_by_what_it_stores,
          a_node_with_scripts_off_runs_none_even_for_other_nodes,
          the_rate_of_database_0_holds_back_scripts_without_keys_and_other_databases], sys.argv[3:])
