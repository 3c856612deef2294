#!/usr/bin/python3
"""Write fences, and the marks of archived periods.

    test_fences.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE [NAME...]       prints TAP
"""

import itertools
import json
import signal
import sys
from concurrent.futures import ThreadPoolExecutor

import rig
from client import QuoitError
from gateway import Gateway
from harness import check, chosen, equal, has, run_all, wait_until
from partition_nodes import NOT_FOUND, REFUSED, USAGE
from python_clients import load, raises

load(sys.argv[3])
import quoit  # noqa: E402

KEYS = [f"2020-0{month}:a" for month in (1, 2, 3, 4)]
LIVE = [KEYS[0], KEYS[3]]
INCOMPLETE = 10


def create(c, bucket, more=""):
    c.create(f"{bucket} --by time --every month {more}")
    c.run(f"put -b {bucket} -", stdin="".join(f'{key}\t{{"n":1}}\n' for key in KEYS))


def order(c, what, bucket, period, **more):
    with c.client(c.asked) as client:
        number, = (b.id for b in client.call(bucket={}).buckets if b.name.decode() == bucket)
        return client.call(fence={"order": "FENCE_" + what,
                                  "keys": {"bucket": number, "prefix": period.encode()}, **more})


def fence(c, bucket, period):
    wait_until("the fence is confirmed", lambda: order(c, "SET", bucket, period).is_confirmed)
    return order(c, "SET", bucket, period).generation


def archive(c, bucket, periods=("2020-02", "2020-03")):
    for period in periods:
        order(c, "ARCHIVE", bucket, period, generation=fence(c, bucket, period), archive_id=7)
    c.settle()


def marks(c, bucket):
    return [(p["first"], p["last"], int(p["id"], 16))
            for b in c.told(f"admin partitions {bucket}")["archived"] for p in b["periods"]]


def a_fence_refuses_writes_and_drops_until_it_is_lifted(c):
    create(c, "held", "--kind strong")
    first = fence(c, "held", "2020-02")
    c.run("admin partitions split held 2020-02 --parts 3 --yes")
    c.refuses([(line, REFUSED, "write fence") for line in (
        "put -b held 2020-02:b 1", "del -b held 2020-02:a", "put -b held 2020-02 1",
        "admin partitions drop held --all --yes")])
    has(c.run("admin bucket drop held --yes", ok=REFUSED), "write fence")
    wait_until("refusals are counted", lambda: c.total("quoit_fenced_writes_total") >= 3)
    c.run("admin partitions merge held 2020-02 --yes")
    has(c.run("txn -b held", stdin="del 2020-01:a\ndel 2020-02:a\n", ok=REFUSED), "write fence")
    has(c.run("admin bucket copy held held2 --kind strong --switch --yes", ok=REFUSED), "fence")
    equal(c.run("ls -b held").split(), KEYS)
    c.run("put -b held 2020-03 1")
    has(str(c.problem("fence", "held 2020-02")), "partitions unfence held")
    c.run("admin partitions unfence held")
    c.settle()
    c.run("put -b held 2020-02:b 1")
    second = fence(c, "held", "2020-02")
    raises(QuoitError, "fence has ended", order, c, "ARCHIVE", "held", "2020-02", generation=first)
    equal(order(c, "LIFT", "held", "2020-02", generation=first).generation, second)
    for _ in range(2):
        order(c, "ARCHIVE", "held", "2020-02", generation=second)
    c.settle()
    equal(c.problems("fence"), [])
    raises(QuoitError, "have ended", order, c, "MARK", "held", "2999-01")
    raises(QuoitError, "has partitions", order, c, "MARK", "held", "2020-01")


def an_archived_period_never_reads_as_empty(c):
    create(c, "old", "--kind strong --feed 1h")
    c.run("admin index create by_n n -b old --global")
    archive(c, "old")
    has(c.run("admin partitions old"), "2020-02 through 2020-03")
    c.refuses([(f"{line} -b old", REFUSED, "archived") for line in (
        "get 2020-02:a", "get -c one 2020-02:a", "put 2020-02:a 1", "del 2020-03", "scan 2020-02:a",
        "ls 2020-02:", "count 2020-03")])
    has(c.run("del -b old --prefix 2020-02 --yes", ok=REFUSED), "archived")
    has(c.run("txn -b old", stdin="get 2020-01:a\nget 2020-02:a\n", ok=REFUSED), "archived")
    has(c.run("get -b old 2020-01:a 2020-02:a", ok=INCOMPLETE), "archived")
    lines = [f"{line} -b old".split() for line in (
        "ls", "count", "export", "watch --initial --once", "del --prefix 2020 --dry-run")]
    lines += [["query", "--yes", sql] for sql in (
        "SELECT count(*) FROM old", "SELECT * FROM old WHERE _key IN ('2020-01:a', '2020-02:a')",
        "SELECT * FROM old USE INDEX (by_n) WHERE n = 1", "SELECT n FROM old UNION SELECT 2",
        "SELECT count(*) FROM old a JOIN old b ON a.n = b.n", "DELETE FROM old WHERE n = 2")]
    for line in lines:
        done = c.quoit(0, *line)
        check(done.returncode in (REFUSED, INCOMPLETE) and "archived" in done.stderr, done)
        c.run("", *line, "--live")
    for parallel in "1", "8":
        done = c.quoit(0, "query", "SELECT count(*) FROM old", "--parallel", parallel)
        equal((done.returncode, done.stdout), (REFUSED, ""), done.stderr)
    equal(c.run("ls -b old --live").split(), LIVE)
    equal((c.run("ls -b old --end 2020-02") + c.run("ls -b old --start 2020-04")).split(), LIVE)
    has(c.run("watch -b old --initial --once --start 2020-04"), KEYS[3])

    with quoit.connect(c.address(0)) as db, quoit.connect(c.address(0), live_only=True) as live:
        raises(quoit.Archived, "archived", db.bucket("old").get, KEYS[1])
        raises(quoit.Incomplete, "2020-02 through 2020-03", db.bucket("old").count)
        equal((live.bucket("old").get(KEYS[1]), live.bucket("old").count()), (None, 2))
        raises(quoit.Archived, "archived", live.bucket("old").put, KEYS[1], "1")
    with Gateway(c) as http:
        for path, status in ("keys/2020-02:a?", 404), ("keys?prefix=2020-02&", 200):
            has(str(http.request("GET", f"/v1/buckets/old/{path}"[:-1], expect=409)), "ARCHIVED")
            http.request("GET", f"/v1/buckets/old/{path}live=true", expect=status)


def a_mark_stays_until_it_is_forgotten(c):
    create(c, "back")
    archive(c, "back")
    c.run("admin partitions open back 2020-02 --yes")
    with quoit.connect(c.address(0), live_only=True) as live:
        live.bucket("back").put(KEYS[1], "1")
    c.refuses([("get -b back 2020-02:a", REFUSED, "archived"),
               ("ls -b back 2020-02:", REFUSED, "the period 2020-02 is archived"),
               ("admin partitions forget back --yes", USAGE, "--all")])
    c.asks("admin partitions forget back 2020-02", "Go on?", "y")
    c.settle()
    c.run("get -b back 2020-02:a")
    equal(marks(c, "back"), [("2020-03", "2020-03", 7)])
    c.run("admin partitions forget back --all --yes")
    c.settle()
    c.run("get -b back 2020-03:a", ok=NOT_FOUND)
    has(c.run("put -b back 2020-03:a 1", ok=REFUSED), "partitions open")


def a_follower_sees_a_drop_and_goes_on(c):
    create(c, "followed", "--feed 1h --parts 2")
    watch = f"watch -b followed --once -o jsonl --state {c.root / 'state'}"
    c.run(watch, "--initial")
    archive(c, "followed")
    has(c.run(watch), '"drop"')
    c.run("put -b followed 2020-04:b 1")
    has(c.run(watch), "2020-04:b")


def backups_and_copies_carry_the_marks(c):
    folder = c.root / "backup"
    create(c, "source", "--feed 1h")
    c.run(f"backup -b source {folder}")
    archive(c, "source")
    c.run(f"backup -b source {folder}")
    equal([json.loads(m.read_text())["format"] for m in sorted(folder.glob("*/manifest*"))], [1, 3])
    for bucket in "into1", "into2":
        c.create(f"{bucket} --by time --every month")
    c.run(f"restore -b source --as restored {folder}")
    c.run(f"restore -b source --as into1 {folder}")
    c.run("admin bucket copy source into2 --yes")
    has(c.run("admin bucket copy source flat --by range --yes", ok=REFUSED), "archived periods")
    c.run("admin bucket copy source next --kind strong --switch --yes")
    c.settle()
    for bucket in "restored", "into1", "into2", "source":
        equal(marks(c, bucket), [("2020-02", "2020-03", 7)], bucket)
        equal(c.run(f"ls --live -b {bucket}").split(), LIVE)


def fence_under_writes(c, bucket):
    """A scan behind the fence has every write that is ever acknowledged."""
    acknowledged, numbers = [], itertools.count()

    def write():
        with quoit.connect(c.address(c.asked), timeout=30) as db:
            for key in (f"2020-02:{n}" for n in numbers):
                try:
                    db.bucket(bucket).put(key, "1")
                    acknowledged.append(key)
                except quoit.OutcomeUnknown:
                    pass
                except quoit.Invalid as error:
                    return has(str(error), "write fence")

    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(write) for _ in range(4)]
        wait_until("writes flow", lambda: len(acknowledged) > 40)
        generation = fence(c, bucket, "2020-02")
        read = set(c.run(f"ls -b {bucket} 2020-02:").split())
        for writer in writers:
            writer.result()
    equal(set(acknowledged) - read, set())
    return generation


def a_fence_is_set_during_a_move(c):
    c.run("admin tag n0 a tag n1 b --yes")
    create(c, "moved", "--replicas 1 --on a")
    c.fill("moved", "2020-02:large", 30, 100_000)
    c.stop([1], signal.SIGKILL)
    c.quoit(0, *"admin partitions pin moved 2020-02 --on b --yes --detach".split())
    c.run("admin job limit 1")
    c.start([1])
    with c.client(0) as client:
        wait_until("the move begins", lambda: any(s.begun for s in client.job().steps))
    fence_under_writes(c, "moved")
    n_records = c.count("moved", "2020-02:")
    wait_until("the move ends", lambda: c.holders("moved", "2020-02") == ["n1"])
    equal(c.count("moved", "2020-02:"), n_records)
    has(c.run("put -b moved 2020-02:a 1", ok=REFUSED), "write fence")


def a_period_is_fenced_and_archived_while_the_driver_is_dead(c):
    for kind in "lww", "strong":
        create(c, kind, f"--kind {kind} --parts 2")
    driver = int(min((n["id"], n["node"]) for n in c.status(0)["nodes"])[1][1:])
    c.asked = (driver + 1) % 3
    c.stop([driver], signal.SIGKILL)
    for kind in "lww", "strong":
        order(c, "ARCHIVE", kind, "2020-02", generation=fence_under_writes(c, kind))
    c.start([driver])
    c.wait_healthy()
    c.asked = driver
    has(c.run("get --direct -b lww 2020-02:a", ok=REFUSED), "archived")


def main():
    tests = [a_fence_refuses_writes_and_drops_until_it_is_lifted,
             an_archived_period_never_reads_as_empty, a_mark_stays_until_it_is_forgotten,
             a_follower_sees_a_drop_and_goes_on, backups_and_copies_carry_the_marks,
             a_fence_is_set_during_a_move, a_period_is_fenced_and_archived_while_the_driver_is_dead]
    with rig.cluster(3, monitors=True) as c:
        return run_all(chosen(tests, sys.argv[4:]), c)


if __name__ == "__main__":
    sys.exit(main())
