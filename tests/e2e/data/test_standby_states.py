#!/usr/bin/python3
"""What nodes allow and refuse in a standby. The test plays the mirror.

    test_standby_states.py QUOITD QUOIT [NAME...]       prints TAP
"""

import signal
import subprocess
import sys

import rig
from client import QuoitError
from gateway import Gateway
from harness import check, chosen, equal, has, run_all, wait_until
from partition_nodes import REFUSED
from python_clients import raises


def call(c, epoch=0, **request):
    """Repeats what a node that is behind puts off."""
    def attempt():
        try:
            results.append(client.call(**request))
        except QuoitError as error:
            if not error.retryable:
                raise
        return results

    results = []
    with c.client(c.asked) as client:
        client.ring_epoch = epoch
        wait_until("it is answered", attempt)
    return results[0]


def id_of(c, name):
    return next(b.id for b in call(c, bucket={}).buckets if b.name.decode() == name)


def listed(c, name):
    number = id_of(c, name)
    return next((s for s in call(c, standby={}).standbys if s.bucket == number), None)


def become(c, state, names, mirror=0, **target):
    targets = [{"bucket": id_of(c, name), "generation": getattr(listed(c, name), "generation", 0),
                **target} for name in names.split()]
    order = {"order": "STANDBY_SET", "state": "STANDBY_" + state, "mirror": mirror,
             "targets": targets}
    wait_until("it is confirmed",
               lambda: all(s.is_confirmed for s in call(c, standby=order).standbys))


def put(c, name, key, mirror):
    call(c, put={"key": {"bucket": id_of(c, name), "partition_key": key}, "value": b'{"n":1}'},
         mirror=mirror, epoch=call(c, standby={}).epoch)


def a_standby_serves_reads_and_refuses_other_writers(c):
    c.create("s --kind strong --by range --feed 1h")
    c.run("admin limit set s --quota 1")
    become(c, "FOLLOWING", "s default", 1)
    c.settle()
    for name in "s", "default":
        put(c, name, b"k", 1)
    c.run("admin limit set s --quota 1GiB")
    c.settle()
    for line in ("put k 1", "del k", "put -b s k 1", "add -b s n 1", "expire -b s k 1s",
                 "lock -b s l -- true", "admin bucket drop s --yes",
                 "admin partitions drop s --all --yes", "admin partitions unfence s",
                 "admin bucket copy s s2 --kind strong --switch --yes"):
        has(c.run(line, ok=REFUSED), "standby")
    for name in "s", "default":
        has(c.run(f"del -b {name} --prefix k --yes", ok=REFUSED), "standby")
        c.run(f"get -b {name} k")
    has(c.run("txn -b s", stdin="del k\n", ok=REFUSED), "standby")
    for statement in "UPDATE s SET n = 2", "DELETE FROM s":
        has(c.run("query --yes", statement, ok=REFUSED), "standby")
    with Gateway(c) as http:
        has(str(http.request("DELETE", "/v1/buckets/s/keys/k", expect=409)), "STANDBY")
    c.run("txn -b s", stdin="get k\nget absent\n")
    for line in ("admin partitions split s --at m --yes", "watch -b s --initial --once",
                 "admin index create by_n n -b s --global", f"backup -b s {c.root / 'backup'}"):
        c.run(line)
    has(c.run("query", "SELECT _key FROM s USE INDEX (by_n) WHERE n = 1"), "k")
    has(c.run(f"restore {c.root / 'backup'} -b s --overwrite", ok=REFUSED), "its source")
    equal(c.problems("fence"), [])


def redis_clients_get_readonly(c):
    with c.resp() as r:
        become(c, "FOLLOWING", "default", 1)
        c.settle()
        has(str(r("SET", "k", "v")), "READONLY database 0 does not exist")
        c.create("redis --kind strong --redis-database on")
        wait_until("the port serves", lambda: r("HSET", "h", "f", "v") in (0, 1))
        r("SET", "brief", "v", "PX", "300")
        equal(r("ROLE")[0], b"master")
        become(c, "FOLLOWING", "redis", 1)
        c.settle()
        equal((r("ROLE")[0], b"role:slave" in r("INFO"), b"replica" in r("HELLO", "2")),
              (b"slave", True, True))
        for line in ("SET k v", "HSET h f w", "MSET a 1 b 2", "DEL h", "FLUSHDB", "EXPIRE h 1",
                     "EVAL return(redis.call('del',KEYS[1])) 1 h"):
            has(str(r(*line.split())), "READONLY")
        equal((r("HGET", "h", "f"), r("MGET", "a", "b")), (b"v", [None, None]))
        script = r("SCRIPT", "LOAD", "return redis.call('hget', KEYS[1], 'f')")
        equal(r("EVALSHA_RO", script, "1", "h"), b"v")
        wait_until("a key expires", lambda: r("GET", "brief") is None)
        r("SELECT", "1")
        has(str(r("SET", "k", "v")), "READONLY database 1 does not exist")


def a_mirror_creates_and_drops_only_its_own(c):
    def change(kind, prefix, mirror):
        keys = {"bucket": id_of(c, "t"), "prefix": prefix}
        call(c, plan={"changes": [{"kind": "CHANGE_" + kind, "keys": keys}],
                      "commit_epoch": call(c, standby={}).epoch}, mirror=mirror)

    c.create("t --by list")
    c.run("admin trash --grace 1h")
    become(c, "FOLLOWING", "t", 1, prefix=b"acme")
    for tenant in b"acme", b"acme2":
        change("OPEN", tenant, 1)
    put(c, "t", b"acme:a", 1)
    put(c, "t", b"acme2:a", 0)
    raises(QuoitError, "standby", put, c, "t", b"acme:a", 0)
    raises(QuoitError, "do not follow", put, c, "t", b"acme2:a", 1)
    for prefix, mirror in (b"acme", 2), (b"acme2", 1), (b"", 1):
        raises(QuoitError, "do not follow", change, "DROP", prefix, mirror)
    change("DROP", b"acme", 1)
    has(c.run("admin partitions undrop t acme", ok=REFUSED), "standby")
    c.run("admin trash empty t --yes")

    call(c, bucket={"order": "BUCKET_CREATE", "bucket": {"name": b"new"}}, mirror=1)
    raises(QuoitError, "standby", put, c, "new", b"k", 0)
    put(c, "new", b"k", 1)
    number = id_of(c, "new")
    call(c, bucket={"order": "BUCKET_DROP", "bucket": {"name": b"new"}}, mirror=1)
    check(all(s.bucket != number for s in call(c, standby={}).standbys), "its standby has ended")


def tenants_can_move_in_for_ever(c):
    def tenants():
        return {s.prefix: s.generation for s in call(c, standby={}).standbys if s.bucket == number}

    def change(state, first):
        known = tenants()
        order = {"order": "STANDBY_SET", "state": state, "targets": [
            {"bucket": number, "prefix": name, "generation": known.get(name, 0)}
            for name in (b"t%d" % n for n in range(first, first + 200))]}
        wait_until("it is confirmed",
                   lambda: all(s.is_confirmed for s in call(c, standby=order).standbys))

    c.create("many --by list --listed t399")
    number = id_of(c, "many")
    for first in 0, 200:
        change("STANDBY_FOLLOWING", first)
    raises(QuoitError, "too many", change, "STANDBY_FOLLOWING", 400)
    change("STANDBY_PROMOTED", 200)
    change("STANDBY_FOLLOWING", 400)
    equal([name in tenants() for name in (b"t0", b"t200", b"t399")], [True, False, True])
    before = set(tenants())
    c.run("admin partitions drop many t399 --yes")
    equal(before - set(tenants()), {b"t399"}, "a dropped tenant may move in again")


def only_a_promotion_makes_it_writable_as_nodes_die(c):
    c.create("p")
    become(c, "FOLLOWING", "p", 1)
    note = {"order": "STANDBY_NOTE", "mirror": 1,
            "targets": [{"bucket": id_of(c, "p"), "caught_up_age_ms": 70}]}
    c.settle()
    epoch = call(c, standby=note).epoch
    c.settle()
    check(all(f"epoch={epoch} " not in c.log(i) for i in range(3)), "a report is not logged")
    first = listed(c, "p")
    c.stop([2], signal.SIGKILL)
    become(c, "FOLLOWING", "p", 2)
    equal((listed(c, "p").since, listed(c, "p").caught_up_ms),
          (first.since, first.reported_ms - 70))
    put(c, "p", b"k", 2)
    raises(QuoitError, "meanwhile", call, c, standby=note)
    raises(QuoitError, "promote", become, c, "NONE", "p")

    c.stop([0, 1], signal.SIGKILL)
    subprocess.run([sys.argv[1], "recover", "--data", c.data(0), "--yes"], check=True,
                   capture_output=True)
    c.start([0, 1])
    wait_until("it serves reads", lambda: c.quoit(0, "get", "-b", "p", "k").returncode == 0)
    for mirror, text in (0, "read-only standby"), (2, "do not follow"):
        raises(QuoitError, text, put, c, "p", b"k", mirror)
    last = listed(c, "p")
    become(c, "PROMOTED", "p")
    for generation in 0, last.generation:
        raises(QuoitError, "meanwhile", become, c, "FOLLOWING", "p", 3, generation=generation)
    put(c, "p", b"k", 0)
    c.run("admin bucket drop p --now --yes")


def main():
    tests = [a_standby_serves_reads_and_refuses_other_writers, redis_clients_get_readonly,
             a_mirror_creates_and_drops_only_its_own, tenants_can_move_in_for_ever,
             only_a_promotion_makes_it_writable_as_nodes_die]
    with rig.cluster(3, redis=True) as c:
        return run_all(chosen(tests, sys.argv[3:]), c)


if __name__ == "__main__":
    sys.exit(main())
