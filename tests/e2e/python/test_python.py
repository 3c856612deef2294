#!/usr/bin/python3
"""What the Python package does with data. Each case runs with the blocking and the asyncio client.

    test_python.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE        prints TAP
"""

import array
import functools
import inspect
import itertools
import pickle
import signal
import sys
import uuid
from datetime import datetime, timedelta, timezone

import rig
from harness import check, chosen, equal, free_port, has, run_all, wait_until
from python_clients import Cluster, connect_aio, load, raises

load(sys.argv[3])
import quoit  # noqa: E402

CONNECTS = (quoit.connect, connect_aio)
HOUR = timedelta(hours=1)
TESTS = []


def case(test):
    TESTS.append(test)
    return test


def both(test):
    """The test gets the cluster, a client, and a key that no other has."""
    @functools.wraps(test)
    def run(c):
        for connect in CONNECTS:
            with connect(c.endpoints, timeout=30) as db:
                test(c, db, uuid.uuid4().hex)
    return case(run)


@both
def values_come_back_as_bytes_and_an_absent_key_is_none(c, db, k):
    equal(db.get(k), None)
    equal(db.get_record(k), None)
    for value, stored in [("Zoë", "Zoë".encode()), (b"\0\xff", b"\0\xff"), (b"", b""),
                          (bytearray(b"a"), b"a"), (memoryview(b"abcd")[::2], b"ac"),
                          (array.array("B", [1]), b"\1"), (bytes(8 << 20), bytes(8 << 20))]:
        db.put(k, value)
        check(db.get(k.encode(), consistency="all", timeout=HOUR / 60) == stored, type(value))
    db.put(k, "sorted", sort="é", repeat=True)
    equal(db.delete(k), None, "whether it existed")
    equal((db.get(k), db.get(k, sort="é".encode())), (None, b"sorted"))
    equal(c.run("get", k, "--sort", "é").strip(), "sorted")


@both
def wrong_arguments_are_refused_in_a_sentence(c, db, k):
    for wrong in (5, None, 1.5, ["a"], {"a": 1}, True):
        raises(TypeError, "a key must be str or bytes-like", db.get, wrong)
        raises(TypeError, "without a codec such as 'json', a value", db.put, k, wrong)
    raises(quoit.Invalid, "the key is empty", db.get, "")
    raises(quoit.Invalid, "limit of 400 bytes: it has 401", db.put, "k" * 400, "v", sort="s")
    raises(quoit.Invalid, "limit of 8 MiB: it has 8388609", db.put, k, bytes((8 << 20) + 1))
    raises(quoit.Invalid, "'most'", db.get, k, consistency="most")
    for wrong in (0, -1, 61, float("nan"), float("inf")):
        raises(quoit.Invalid, "timeout must be above 0", db.get, k, timeout=wrong)
    for wrong in (0, -HOUR, float("nan"), 10**400):
        raises(quoit.Invalid, "ttl must be above 0", db.put, k, "v", ttl=wrong)
    raises(TypeError, "seconds or a timedelta", db.put, k, "v", ttl="10m")
    raises(quoit.Invalid, "timestamp", db.put, k, "v", ttl=datetime.now().timestamp() + 60)
    raises(quoit.Invalid, "time zone", db.put, k, "v", ttl=datetime.now())
    has(str(raises(quoit.Invalid, "'default' is of the kind lww", db.add, k)), "create_bucket")
    raises(quoit.Invalid, "cannot be dropped", db.drop_bucket, "default")
    raises(TypeError, "list of keys", db.get_many, k)
    raises(TypeError, "pairs", db.put_many, ["ab"])
    raises(quoit.Invalid, "at most 65536 keys", db.get_many, [k] * 65537)
    raises(quoit.Invalid, "limit", db.scan, k, limit=0)
    raises(quoit.Invalid, "reverse needs a key", list, db.scan(reverse=True))
    raises(quoit.Invalid, "name", db.bucket("no good").get, k)
    raises(quoit.Invalid, "name", db.drop_bucket, "bank\0")
    equal(db.get(k), None)


@both
def values_expire_and_tell_when(c, db, k):
    for ttl in (3600, 3600.0, HOUR, datetime.now(timezone(-5 * HOUR)) + HOUR):
        version = db.put(k, "v", ttl=ttl)
        for record in (db.get_record(k), db.get_records([k])[0], next(db.scan(k))):
            equal((record.key, record.sort, record.value, record.version),
                  (k.encode(), b"", b"v", version))
            check(HOUR / 2 < record.ttl < HOUR * 1.5, record)
            check(abs(record.expires - datetime.now(timezone.utc) - HOUR) < HOUR / 2, record)
    equal(c.run("get", k, "--with-version").split()[0], version)
    db.put(k, "v", ttl=datetime.max.replace(tzinfo=timezone.utc))
    equal(db.get_record(k).expires.year, 9999)
    db.put(k, "v", ttl=datetime(1970, 1, 1, tzinfo=timezone.utc))
    equal(db.get(k), None)
    db.put(k, "v", ttl=0.0001)
    wait_until("the value expires", lambda: db.get(k) is None)


@both
def codecs_turn_values_into_objects(c, db, k):
    as_json, as_text = db.bucket("bank", codec="json"), db.bucket("bank", codec="text")
    as_json.put(k, {"é": [1, None]})
    equal((as_json.get(k), as_text.get(k)), ({"é": [1, None]}, '{"é":[1,null]}'))
    equal(as_json.swap(k, 0), {"é": [1, None]})
    as_json.put(k, None, if_value=0)
    equal((as_json.get(k), as_json.get_record(k).value), (None, None))
    raises(TypeError, "takes str", as_text.put, k, b"x")
    raises(ValueError, "JSON", as_json.put, k, float("nan"))
    pickled = db.bucket("default", codec=pickle)
    pickled.put_many({(k, "a"): {1}, (k, "b"): (2,)})
    equal(pickled.get_many([(k, "a"), (k, "b"), k]), [{1}, (2,), None])
    equal([r.value for r in pickled.scan(k)], [{1}, (2,)])
    equal([(r.sort, r.value) for r in pickled.scan_keys(k)], [(b"a", None), (b"b", None)])
    raises(quoit.Invalid, "'yaml'", db.bucket, "default", codec="yaml")


@both
def a_condition_that_fails_tells_the_present_record(c, db, k):
    bank = db.bucket("bank")
    equal(raises(quoit.Conflict, "absent", bank.put, k, "a", if_present=True).record, None)
    first = bank.put(k, "", if_absent=True)
    for condition in ({"if_absent": True}, {"if_version": None}, {"if_value": None},
                      {"if_value": "b"}, {"if_version": 1}):
        record = raises(quoit.Conflict, first, bank.put, k, "x", **condition).record
        equal((record.value, record.version), (b"", first))
    second = bank.put(k, "b", if_value="")
    check(second > first, "versions grow")
    raises(quoit.Conflict, second, bank.delete, k, if_version=first)
    bank.put(k, "c", if_version=int(second[:16], 16))
    raises(quoit.Invalid, "one of", bank.put, k, "x", if_absent=True, if_value="c")
    raises(TypeError, "a record's `version`", bank.put, k, "x", if_version=bank.get_record(k))
    raises(quoit.Invalid, "not the version", bank.put, k, "x", if_version="7")
    equal([bank.swap(k, ""), bank.pop(k), bank.pop(k), bank.swap(k, "d")], [b"c", b"", None, None])
    equal([bank.delete(k, if_value="d"), bank.delete(k)], [True, False])


@both
def counters_count_and_keep_their_expiry(c, db, k):
    bank = db.bucket("bank")
    equal(bank.expire(k, HOUR), False)
    equal([bank.add(k, ttl=HOUR, keep_ttl=True), bank.add(k, -5, ttl=1, keep_ttl=True)], [1, -4])
    bank.put(k, "7", keep_ttl=True)
    equal(bank.add(k, 0), 7)
    check(bank.get_record(k).ttl > HOUR / 2, "the first time to live stays")
    equal((bank.expire(k, quoit.FOREVER), bank.get_record(k).expires), (True, None))
    raises(quoit.Conflict, "version", bank.expire, k, HOUR, if_value="8")
    equal(raises(quoit.Invalid, "64 bits", bank.add, k, 2**63 - 1).code, "OVERFLOW")
    raises(quoit.Invalid, "amount", bank.add, k, 2**63)
    raises(TypeError, "amount", bank.add, k, 0.5)
    bank.put(k, "seven")
    equal(raises(quoit.Invalid, "number", bank.add, k).code, "NOT_NUMBER")


@both
def each_of_many_keys_has_its_own_fate(c, db, k):
    keys = [f"{k}:{i}" for i in range(300)]
    db.put_many(((key, key) for key in keys), ttl=HOUR)
    equal(db.get_many(iter([*keys, k])), [key.encode() for key in keys] + [None])
    db.delete_many(keys[1:])
    equal((db.get_many(keys[:2]), db.get_many([]), db.put_many({})),
          ([keys[0].encode(), None], [], None))
    error = raises(quoit.Incomplete, "1 of 2 keys failed", db.put_many, {"": "a", k: "b"})
    equal([type(r) for r in error.results], [quoit.Invalid, type(None)])
    error = raises(quoit.Incomplete, "1 of 3", db.get_many, [k, "x" * 401, keys[1]])
    equal((error.results[0], error.results[1].code, error.results[2]),
          (b"b", "KEY_TOO_LARGE", None))
    raises(quoit.Invalid, "empty", db.delete_many, ["", "x" * 401])
    db.put(k, bytes(5 << 20), consistency="all")  # the library holds 32 MiB of values in one call
    equal([len(value) for value in db.get_many([k] * 8, consistency="one")], [5 << 20] * 8)


@both
def scans_go_on_from_any_record(c, db, k):
    sorts = [b"%04d" % i for i in range(1300)]  # more than two batches
    db.put_many({(k, sort): sort for sort in sorts})

    def read(scan, n=None):
        return [record.value for record in itertools.islice(scan, n)]

    scan = db.scan(k)
    equal((read(scan), scan.page, read(scan)), (sorts, None, []))
    equal(read(db.scan(k, sort_from="0010", sort_to="0013", reverse=True)), sorts[12:9:-1])
    equal(read(db.scan(k, prefix="001")), sorts[10:20])
    for n in (1, 511, 512, 513, 1024):
        for scan, taken in ((db.scan(k), n), (db.scan(k, limit=n), None)):
            equal(read(scan, taken) + read(db.scan(k, page=scan.page)), sorts, f"cut at {n}")
    raises(quoit.Invalid, "another query", list, db.scan(k, reverse=True, page=scan.page))
    for page in ("x", "a\0b", "\udc80"):
        raises(quoit.Invalid, "damaged", lambda: list(db.scan(k, page=page)))
        raises(quoit.Invalid, "damaged", db.count, k, page=page)
    equal((db.count(k), db.count(k, page=scan.page), db.count(prefix=k)), (1300, 276, 1300))
    equal(read(db.scan(prefix=k)), sorts)
    for nothing in ({}, {"key": ""}, {"key": k, "sort_to": ""}, {"sort_from": "0"}, {"start": ""},
                    {"end": ""}, {"key": k, "start": "0"}):
        raises(quoit.Invalid, "", db.delete_range, **nothing)
    equal((db.delete_range(k, sort_from="0100"), db.delete_range(prefix=k), db.count(k)),
          (1200, 100, 0))


@case
def more_scans_than_handles_repeat_and_skip_nothing(c):
    sorts = [b"%04d" % i for i in range(1100)]
    for connect in CONNECTS:
        with connect(c.endpoints, pool_size=1, timeout=30) as db:
            db.put_many({("open", sort): "" for sort in sorts})
            scans = [db.scan("open"), db.scan("open", limit=1050), db.scan(prefix="open")]
            equal([[r and r.sort for r in row] for row in itertools.zip_longest(*scans)],
                  [[s, s if i < 1050 else None, s] for i, s in enumerate(sorts)])


@both
def a_bucket_object_follows_its_name(c, db, k):
    def spread():
        c.all_reach(max(map(c.epoch, range(3))))

    bucket = db.bucket(k)
    calls = [lambda: bucket.get("a"), lambda: bucket.get_many("a b".split()), bucket.count,
             lambda: list(bucket.scan("a")), lambda: list(bucket.scan()),
             lambda: bucket.delete_range("b")]
    for call in calls:
        raises(quoit.NoSuchBucket, f"no bucket '{k}'", call)
    raises(quoit.NoSuchBucket, "bucket", db.drop_bucket, k)
    db.create_bucket(k, ttl=HOUR).put("a", "1")
    spread()
    check(quoit.BucketInfo(k, "lww", HOUR) in db.buckets(), "listed")
    check(bucket.get_record("a").ttl, "the bucket's time to live")
    raises(quoit.Invalid, "is not strong", db.create_bucket, k, kind="strong")
    db.set_bucket(k, ttl=None)
    spread()
    check(quoit.BucketInfo(k, "lww", None) in db.buckets(), "changed")
    for call, result in zip(calls, [None, [None, None], 0, [], [], 0]):
        call()
        c.run("admin", "bucket", "drop", k, "--yes")
        c.run("admin", "bucket", "create", k)
        spread()
        equal(call(), result)
    db.drop_bucket(k)
    spread()
    raises(quoit.NoSuchBucket, k, bucket.put, "a", "1")


@case
def without_a_node_calls_are_refused(c):
    address = f"127.0.0.1:{free_port()}"
    for connect in CONNECTS:
        raises(quoit.Invalid, "host:port", connect, "redis://localhost:6379/0")
        raises(TypeError, "endpoints must be", connect, None)
        raises(TypeError, "timeout must be seconds", connect, address, timeout=None)
        raises(TypeError, "password must be str", connect, address, user="shop", password=b"x")
        with connect([address], timeout=0.05) as db:
            for call in (db.ping, lambda: db.put("k", "v"), lambda: db.get_many(["a", "b"]),
                         db.count, lambda: list(db.scan("k")), lambda: db.bucket("b").add("k")):
                equal(raises(quoit.Unavailable, address, call).code, "UNREACHABLE")
            db.close()
            for call in (db.ping, db.count, lambda: list(db.scan("k"))):
                raises(quoit.Refused, "closed", call)


@case
def a_write_without_an_answer_is_not_refused(c):
    with Cluster(1) as one:
        for connect, put in itertools.product(CONNECTS, ("put", "put_many")):
            with connect(one.endpoints, timeout=30) as db:
                arguments = ("k", "v") if put == "put" else ({"a": "1", "b": "2"},)
                getattr(db, put)(*arguments)
                with one.frozen():
                    raises(quoit.OutcomeUnknown, "", getattr(db, put), *arguments, timeout=0.3)


@case
def a_gap_never_looks_like_the_end(_):
    with Cluster(3) as c, quoit.connect(c.endpoints) as blocking, \
            connect_aio(c.endpoints) as aio:
        sorts = [b"%04d" % i for i in range(1500)]
        blocking.put_many({("k", sort): bytes(2000) for sort in sorts}, timeout=30)
        scans = [db.scan("k", consistency="all", timeout=2) for db in (blocking, aio)]
        given = [[next(scan).sort] for scan in scans]
        equal([(n.name, n.state) for n in sorted(aio.status().nodes, key=repr)],
              [(f"n{i}", "up") for i in range(3)])
        c.stop([2], signal.SIGKILL)
        for db, scan, seen in zip((blocking, aio), scans, given):
            error = raises(quoit.Incomplete, "", lambda: [seen.append(r.sort) for r in scan])
            equal((error.count, error.page), (len(seen), scan.page))
            raises(quoit.Incomplete, "", next, scan)
            equal(seen + [r.sort for r in db.scan("k", page=error.page)], sorts)
        for db in (blocking, aio):
            wait_until("a problem", lambda: [p.node for p in db.status().problems] == ["n2"])
            equal(db.status().verdict, "DEGRADED")
            equal(db.status().heal_after, timedelta(minutes=15))
            equal(db.status().round_trips, (), "without zones")
            equal([(n.name, n.parked, n.healing.state, n.healing.guard)
                   for n in db.status().nodes if n.healing], [("n2", None, "held", "few_nodes")])
            raises(quoit.Unavailable, "", db.put, "k", "v", consistency="all")
            db.put("gone", "v")
            equal(raises(quoit.Incomplete, "n2", db.delete_range, "gone").count, 1)


@case
def activity_names_a_key_and_a_connection(_):
    with Cluster(1) as c, quoit.connect(c.endpoints) as blocking, \
            connect_aio(c.endpoints) as aio:
        for db, key in (blocking, b"\xff1"), (aio, b"\xff2"):
            def is_first():
                db.put(key, "v")
                told[:] = [db.activity(by="writes", limit=1)]
                return [(k.bucket, k.key) for k in told[0].keys] == [("default", key)]
            told = []
            wait_until("the key is the first", is_first)
            a = told[0]
            check(a.keys[0].traffic.writes > 0 and a.nodes["n0"].share == 1, a)
            equal((a.partitions[0].nodes, a.buckets[0].name, list(a.users), a.clients[0].node),
                  (("n0",), "default", [None], "n0"))
            equal(db.get(key), b"v")
            raises(quoit.Invalid, "by is 'requests'", db.activity, by="size")
            raises(quoit.Invalid, "limit", db.activity, limit=0)


@case
def certificates_and_passwords_log_in(_):
    with rig.cluster(1, tls=True) as c:
        def run(line):
            done = c.quoit(0, *line.split())
            equal(done.returncode, 0, done.stderr)

        (c.root / "password").write_text("open-sesame")
        run("admin bucket create orders")
        run("admin role add shop read,write --bucket orders --prefix eu:")
        run(f"admin user add shop --role shop --new-password-file {c.root}/password")
        address, nobody = f"{c.host}:{c.clients[0]}", c.folder_of(None)
        for connect in CONNECTS:
            with connect(address, tls=nobody, user="shop", password="open-sesame") as db:
                db.bucket("orders").put("eu:1", "paid")
                check("sesame" not in repr(getattr(db, "inner", db)._pool.config), "password")
            with connect(address, tls=str(c.folder_of("shop"))) as db:
                orders = db.bucket("orders")
                raises(quoit.Denied, "shop", orders.get, "us:1")
                raises(quoit.Denied, "shop", orders.count, "us:1")
                results = raises(quoit.Incomplete, "", orders.get_many, ["eu:1", "us:1"]).results
                equal((results[0], type(results[1])), (b"paid", quoit.Denied))
                run("admin bucket drop orders --yes")
                run("admin bucket create orders")
                run("admin role grant shop read,write --bucket orders --prefix eu:")
                equal((orders.get("eu:1"), orders.get_many(["eu:1"])), (None, [None]))
            for wrong in ({}, {"tls": nobody}, {"tls": nobody, "user": "shop", "password": "no"}):
                with connect(address, **wrong) as db:
                    raises(quoit.Denied, "", db.get, "k")
            raises(quoit.Invalid, "no such folder", connect, address, tls=c.root / "no such folder")
            raises(quoit.Invalid, "password", connect, address, user="shop")


@case
def exceptions_keep_apart_and_can_be_pickled(c):
    for kind in (quoit.OutcomeUnknown, quoit.Incomplete):
        check(not issubclass(kind, (quoit.Refused, OSError, ValueError)), kind)
    with quoit.connect(c.endpoints) as db:
        db.bucket("bank").put("pickled", "v")
        conflict = raises(quoit.Conflict, "", db.bucket("bank").put, "pickled", "", if_absent=True)
        some = raises(quoit.Incomplete, "", db.get_many, ["", "pickled"])
        raises(TypeError, "cannot be pickled", pickle.dumps, db)
    for error in (conflict, some, some.results[0]):
        copy = pickle.loads(pickle.dumps(error))
        equal((type(copy), str(copy), repr(vars(copy))),
              (type(error), str(error), repr(vars(error))))
        has(repr(type(copy)), f"'quoit.{type(copy).__name__}'")


@case
def both_clients_have_the_same_methods(_):
    def described(function):
        check(function.__doc__, f"{function} has a docstring")
        return function.__doc__, repr(list(inspect.signature(function).parameters.values()))

    def methods(module, name):
        found = inspect.getmembers(getattr(module, name), inspect.isfunction)
        return {method: described(f) for method, f in found if not method.startswith("_")}

    equal(described(quoit.aio.connect), described(quoit.connect))
    for name in "Client", "Barrier", "Query", "Transaction", "Tx", "Watch":
        equal(methods(quoit.aio, name), methods(quoit, name))


if __name__ == "__main__":
    with Cluster(3) as shared:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), shared))
