#!/usr/bin/python3
"""What frameworks need of the Redis port: databases and large batches; and what operators learn of
refused commands.

    test_redis_databases.py QUOITD QUOIT QUOITD_OF_LEVEL_4 [NAME...]        prints TAP
"""

import contextlib
import signal
import sys
from pathlib import Path

import rig
from harness import check, chosen, equal, has, run_all, wait_until
from redis_nodes import RedisServer

QUOITD, QUOIT, QUOITD_4 = [Path(a).absolute() for a in sys.argv[1:4]]
REFUSED = 'quoit_redis_refused_commands_total{command="%s"}'


def alone(**options):
    return rig.cluster(1, redis=True, replicas=1, **options)


def say(r, text):
    return r.pipeline([line.split() for line in text.split(";")])


def multi(r, *commands):
    return r.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


def marks(c):
    return {b["bucket"]: b["redis_database"] for b in c.told("admin bucket list")["buckets"]
            if b["bucket"] != "default"}


def enter(r, database):
    """Creating a bucket may outlast a command, and a worker may get a ring late."""
    wait_until("the database serves", lambda: say(r, f"SELECT {database};DEL -") == ["OK", 0])


def mset(keys):
    return "MSET", *(word for key in keys for word in (key, key))


def set_many(keys):
    """As Django sends it."""
    return mset(keys), *(("EXPIRE", key, 300) for key in keys)


def databases_keep_their_keys_apart():
    with alone() as c, c.resp() as r:
        for database in 15, 1, 0:
            enter(r, database)
            equal(say(r, f"GET k;SET k {database}"), [None, "OK"])
        equal(say(r, "SELECT 2;SELECT 1;GET k;FLUSHDB;GET k;SELECT 15;GET k;RESET;GET k")[2::2],
              [b"1", None, b"15", b"0"])
        equal(marks(c), {"redis": True, "redis-1": True, "redis-15": True})
        equal(say(r, "SELECT 15;MULTI;GET k;SELECT 15;EXEC")[-1], [b"15", "OK"])
        equal(say(r, "MULTI;SELECT 1;SET k x;EXEC")[-1].prefix, "EXECABORT")
        has(r("FLUSHDB"), "send SELECT 15 first")
        equal(say(r, "SELECT 16;GET k"), ["ERR DB index is out of range", b"15"])
        has(say(r, "WATCH k;SELECT 0;MULTI;SET k x;EXEC")[-1], "another database")
        equal(say(r, "WATCH k;SELECT 1;SET k 1;SELECT 0;MULTI;GET k;EXEC")[-1], [b"0"])
        equal(say(r, "SELECT 1;FLUSHALL"), ["OK", "OK"])
        has(r("CLIENT", "INFO").decode(), " db=1 ")
        equal(say(r, "DBSIZE;SELECT 0;DBSIZE;SELECT 15;DBSIZE")[::2], [0, 0, 0])


def an_upgraded_cluster_keeps_database_0_and_its_buckets_until_the_operator_decides():
    with alone(programs=(QUOITD_4, QUOIT)) as c:
        c.stop()
        c.quoitd = QUOITD
        c.start()
        wait_until("level 5", lambda: c.quoit(0, "admin", "upgrade", "5", "--yes").returncode == 0)
        c.run("admin bucket create redis-2 --kind strong")
        c.run("put -b redis-2 k unrelated")
        with c.resp() as r:
            has(r("SELECT", 1), "quoit admin upgrade 6")
            enter(r, 0)
            equal(multi(r, *[("INCR", "k")] * 101).prefix, "EXECABORT")  # old leaders cannot
            c.run("admin upgrade 6 --yes")
            for reply in (r(*mset(range(101))), multi(r, *set_many(range(101))),
                          r("WATCH", *range(101)), r("EVAL", "return 1", 101, *range(101))):
                has(reply, "quoit admin upgrade 7")
            equal([r(*mset(range(100))), r("DEL", *range(250))], ["OK", 100])
            has(r("SELECT", 1), "only database 0")
            equal(say(r, "SET k old;CONFIG GET databases"), ["OK", [b"databases", b"1"]])
            c.run(c.problem("redis_databases", "database 0")["advice"].split("quoit ")[1])
            enter(r, 1)
            equal(say(r, "GET k;SELECT 0;GET k;FLUSHALL"), [None, "OK", b"old", "OK"])
            for reply in say(r, "SELECT 2;GET k;SET k x;FLUSHDB")[1:]:
                has(reply, "database 2 is not enabled")
            c.run(c.problem("redis_databases", "redis-2")["advice"].split("quoit ")[1])
            enter(r, 2)
            equal([r("GET", "k"), c.problems("redis_databases")], [b"unrelated", []])


def the_mark_stays_with_the_name_through_import_copy_trash_and_restore():
    with alone() as c, c.resp() as r, RedisServer(c.root) as s, s.resp() as source:
        say(source, "SELECT 1;SET k 1")
        enter(r, 0)
        url = f"redis://127.0.0.1:{s.port}/1"
        has(c.quoit(0, "import", url, "--dry-run").stderr, "add -b redis-1")
        has(c.run("admin bucket create redis-1 --redis-database on", ok=2), "--kind strong")
        has(c.run("admin bucket set default --redis-database on", ok=9), "must be a strong")
        c.run("admin bucket create redis-1 --kind strong --redis-database on")
        c.run("import -b redis-1", url)
        has(c.run("admin bucket copy redis-1 x --kind lww --switch --yes", ok=9), "Redis clients")
        c.run("admin bucket copy redis-1 redis-2 --kind strong --switch --yes")
        equal(marks(c), {"redis": True, "redis-1": True, "redis-2": False})
        c.run("admin bucket drop redis-2 --yes")
        c.run("admin bucket create redis-3 --kind strong")
        backup = str(c.root / "backup")
        c.run("backup", backup)
        with alone() as new, new.resp() as restored:
            new.run("restore", backup)
            new.run("restore -b redis-1 --as redis-4", backup)
            equal(marks(new), {"redis": True, "redis-1": True, "redis-3": False, "redis-4": False})
            enter(restored, 1)
            equal(restored("GET", "k"), b"1")
        c.run("admin trash --grace 1h")
        for name in "redis-1", "redis-5":
            c.run("admin bucket drop redis-1 --yes")
            c.run("admin bucket undrop redis-1 --as", name)
            equal(marks(c)[name], name == "redis-1")
        c.run("admin bucket set redis --redis-database off")
        wait_until("SELECT is refused", lambda: r("SELECT", 6) != "OK")


def the_quota_of_database_0_covers_all_databases():
    with alone() as c, c.resp() as r:
        enter(r, 0)
        c.run("admin limit set redis --quota 1MiB")
        c.run("admin bucket create redis-2 --kind strong")
        enter(r, 1)
        replies = [r("SET", i, "x" * 400_000) for i in range(8)]
        equal(replies[0], "OK")
        has(replies[-1], "OOM the quota of bucket redis is full")
        for database in 0, 15:
            enter(r, database)
            has(r("SET", "k", 1), "OOM")
        c.run("put -b redis-2 k unrelated")
        r("FLUSHALL")
        wait_until("there is room again", lambda: r("SET", "k", 1) == "OK")


def a_bucket_that_is_named_like_a_database_is_not_marked():
    with alone(redis_bucket="cache-1") as c, c.resp() as r:
        has(r("SELECT", 1), "bucket set cache-1 ")
        enter(r, 0)
        equal(marks(c), {"cache-1": False})


def a_user_of_one_database_neither_creates_nor_flushes_another():
    with alone(tls=True, redis_split_batches="on") as c, c.resp() as root:
        enter(root, 1)
        c.run("admin role add own read,write --bucket redis")
        c.run("admin role add blind write --bucket redis")
        c.run("admin user add ann --role own")
        c.run("admin user add bob --role blind")
        with c.resp(0, "ann") as ann, c.resp(0, "bob") as bob:
            told = say(ann, "SET k 0;FLUSHALL;SELECT 1;SET k 1;SELECT 2;SET k 2;SELECT 0;GET k")
            equal([reply.prefix for reply in told[1:6:2]], ["NOPERM"] * 3)
            equal([told[-1], sorted(marks(c))], [b"0", ["redis", "redis-1"]])
            equal([ann("FLUSHDB"), root("FLUSHALL")], ["OK", "OK"])
            equal([(change["asked"], change["by"].split("@")[0])
                   for change in c.told("admin history")["changes"] if "FLUSH" in change["asked"]],
                  [("FLUSHDB in redis", "ann"), ("FLUSHDB in redis", "root"),
                   ("FLUSHDB in redis-1", "root")])
            equal(multi(bob, *(("SET", i // 2, i) for i in range(300))), ["OK"] * 300)
            equal(ann("GET", 149), b"299")


def a_read_creates_no_database_and_finds_it_empty():
    reads = ("SELECT 3;GET k;TTL k;TYPE k;HGETALL k;MGET k j;EXISTS k j;SCAN 0;KEYS *;DBSIZE;"
             "MULTI;GET k;SCARD j;EXEC;EVAL return(1) 0;EVAL_RO return(redis.call('GET','k')) 1 k")
    with alone(tls=True) as c, c.resp() as root, RedisServer(c.root) as s, s.resp() as model:
        enter(root, 0)
        c.run("admin user add ann --role reader")
        equal(say(root, reads + ";FLUSHDB;FLUSHALL"), say(model, reads) + ["OK", "OK"])
        with c.resp(0, "ann") as ann:
            equal(say(ann, reads), say(model, reads))
            equal(say(ann, "WATCH k;MULTI;GET k;EXEC;WATCH k")[3], [None])
            equal([ann("SET", "k", 1).prefix, ann("FLUSHDB").prefix], ["NOPERM"] * 2)
            equal(marks(c), {"redis": True})
            equal(root("SET", "k", 1), "OK")
            equal(say(ann, "MULTI;GET k;EXEC;GET k")[2:], [None, b"1"])


def a_node_that_has_not_heard_of_a_database_does_not_call_it_empty():
    with rig.cluster(3, redis=True) as c, c.resp(0) as r, c.resp(2) as late:
        enter(r, 0)
        enter(late, 0)
        equal(say(late, "SELECT 1;GET k"), ["OK", None])
        c.processes[2].send_signal(signal.SIGSTOP)
        enter(r, 1)
        wait_until("it is written", lambda: r("SET", "k", 1) == "OK")
        late.send(b"GET k\r\n")
        c.processes[2].send_signal(signal.SIGCONT)
        check(late.read() is not None, "an acknowledged write is missing")


def a_multi_or_mset_takes_1000_keys():
    with alone() as c, c.resp() as r:
        enter(r, 0)
        equal(multi(r, *set_many(range(1000))), ["OK"] + [1] * 1000)
        equal([r(*mset(range(1000))), r("WATCH", *range(1000))], ["OK", "OK"])
        equal(multi(r, *[("SET", i, -i) for i in range(1000)]), ["OK"] * 1000)
        equal(r("MGET", *range(1000)), [b"%d" % -i for i in range(1000)])
        equal(multi(r, *[("INCR", "n")] * 2000), list(range(1, 2001)))
        for reply in (multi(r, *[("INCR", "n")] * 2001), multi(r, *set_many(range(1001))),
                      multi(r, *[("SET", i, 1) for i in range(1001)]), r(*mset(range(1001)))):
            has(reply, "--redis-split-batches")
        r("SET", "large", "v" * 2**20)
        has(multi(r, *[("APPEND", "large", "v")] * 200), "nothing was written")
        equal(say(r, "GET n;GET 1000;STRLEN large"), [b"2000", None, 2**20])


def split_batches_answer_as_redis_does():
    mixed = [("PING",), ("MGET", *range(50, 351)), ("EXISTS", *range(200)), ("HGET", 1, "f"),
             ("DEL", *range(150), *range(100, 201)), ("EXISTS", *[220] * 150), ("ECHO", "end")]
    batches = [set_many(range(550)), mixed, [("INCR", "n")] * 2100, [("PING",)] * 1100,
               [("SET", i, "v" * 2**20) for i in "abcde"], [("DEL", i) for i in range(5, 1200)],
               [("SET", i, "v" * 2**15) for i in range(150)], [("GET", i) for i in range(150)]]
    with alone(redis_split_batches="on") as c, RedisServer(c.root) as s:
        for version in 2, 3:
            with c.resp(version=version) as r, s.resp(version=version) as model:
                enter(r, 0)
                for i, batch in enumerate(batches):
                    equal(multi(r, *batch), multi(model, *batch), f"batch {i}")
                for words in ("MGET", *range(150)), mset(range(1101)), ("MGET", *range(1102)):
                    equal(r(*words), model(*words))


def a_split_batch_that_fails_says_whether_it_has_written():
    with alone(tls=True, redis_split_batches="on") as c, c.resp() as r:
        enter(r, 0)
        r("WATCH", "w")
        equal(multi(r, *set_many(range(1001))).prefix, "EXECABORT")
        msetnx = "MSETNX", *mset(range(1001))[1:]
        equal([r(*msetnx).prefix, multi(r, msetnx).prefix], ["ERR", "EXECABORT"])
        large = "a", "b"  # no MULTI can read both, and ann may not write them
        r.pipeline([("SET", key, "v" * 3 * 2**20) for key in large])
        c.run("admin role add own write --bucket redis --prefix k")
        c.run("admin user add ann --role own")
        own = [f"k{i}" for i in range(1050)]
        with c.resp(0, "ann") as ann:
            for prefix, send in (("NOPERM", lambda keys: ann(*mset(keys))),
                                 ("ERR", lambda keys: multi(r, mset(keys)))):
                equal([send([*large, *own]).prefix, r("EXISTS", *own)], [prefix, 0])
                reply = send([*own[:100], *large, *own[100:]])
                equal([reply.prefix, r("DEL", *own)], ["UNKNOWN", 100])
                check("nothing was" not in reply, reply)


def status_on_any_node_names_refused_commands_but_no_probe_or_secret():
    with rig.cluster(2, redis=True, replicas=1, monitors=True) as c, c.resp(1) as r:
        say(r, ";".join(["hunter2;CLIENT MAINT_NOTIFICATIONS on;CLUSTER SLOTS;SENTINEL MASTERS;"
                         "CONFIG SET a b;READONLY;COMMAND DOCS;GET"] * 3))
        say(r, f"LPush q 1;lpush q 2;GET {'k' * 401};MULTI;DBSIZE;DISCARD")
        r(*mset(range(1001)))
        has(c.problem("redis_refused", "large_batch")["advice"], "--redis-split-batches")
        equal(c.problem("redis_refused", "large_batch")["text"],
              "Redis commands were refused in the last hour: large_batch, multi, long_key, lpush")
        c.wait_healthy()
        equal([c.total(REFUSED % name) for name in ("lpush", "other", "cluster", "client")],
              [2, 3, 3, 3])
        check("hunter2" not in c.scrape(1) + c.log(1), "a mistyped password is shown")


def listens(c):
    with contextlib.suppress(ConnectionRefusedError), c.resp():
        return True


def a_node_without_a_ring_closes_rather_than_stay_in_database_0():
    with contextlib.closing(rig.Cluster(3, redis=True)) as c:
        c.start([0])
        wait_until("it listens", lambda: listens(c))
        with c.resp() as r:
            equal([r("SELECT", 0), r("SELECT", 1).prefix, r.ended()], ["OK", "ERR", b""])


# Of two parts the first is the shorter.
TESTS = [databases_keep_their_keys_apart,
         the_mark_stays_with_the_name_through_import_copy_trash_and_restore,
         an_upgraded_cluster_keeps_database_0_and_its_buckets_until_the_operator_decides,
         a_node_without_a_ring_closes_rather_than_stay_in_database_0,
         a_multi_or_mset_takes_1000_keys,
         a_read_creates_no_database_and_finds_it_empty,
         a_node_that_has_not_heard_of_a_database_does_not_call_it_empty,
         a_bucket_that_is_named_like_a_database_is_not_marked,
         split_batches_answer_as_redis_does,
         a_split_batch_that_fails_says_whether_it_has_written,
         status_on_any_node_names_refused_commands_but_no_probe_or_secret,
         a_user_of_one_database_neither_creates_nor_flushes_another,
         the_quota_of_database_0_covers_all_databases]

if __name__ == "__main__":
    sys.exit(run_all(chosen(TESTS, sys.argv[4:])))
