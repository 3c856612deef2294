#!/usr/bin/python3
"""Late and backfilled writes open their periods of a time bucket, and what no write may open.

    test_late_writes.py QUOITD QUOIT [NAME...]       prints TAP
"""

import datetime
import signal
import sys

import rig
from harness import check, chosen, equal, has, run_all
from partition_nodes import NOT_FOUND, REFUSED

TODAY = datetime.datetime.now(datetime.timezone.utc)
DAILY = "--by time --every day"


def ago(n):
    return f"{TODAY - datetime.timedelta(days=n):%Y-%m-%d}"


def past(c, bucket):
    """{name: a partition}, of the open periods before today."""
    return {keys.split()[0]: p for keys, p in c.partitions(bucket).items()
            if not p["closed"] and keys < ago(0)}


def every_kind_of_write_opens_its_period_and_nothing_else_does(c):
    c.create(f"plain {DAILY} --parts 2")
    c.create(f"strong {DAILY} --kind strong")
    for bucket in "plain", "strong":
        c.run(f"get -b {bucket} {ago(1)}:a", ok=NOT_FOUND)
        c.run(f"del -b {bucket} {ago(1)}:a")
        c.run(f"put -b {bucket} {ago(2)}:a 1")
        c.run(f"put -b {bucket} -", stdin=f"{ago(3)}:a\t1\n{ago(4)}:a\t1\n")
    c.run("txn -b strong", stdin=f"get {ago(1)}:a\n", ok=REFUSED)
    c.run("txn -b strong", stdin=f"add {ago(5)}:a 1\nadd {ago(6)}:a 1\n")
    c.run("txn -b strong", stdin=f"get {ago(7)}:0\nput {ago(7)}:a 1\n")
    for bucket, oldest in ("plain", 4), ("strong", 7):
        days = [ago(n) for n in range(oldest, 1, -1)]
        equal(list(past(c, bucket)), days)
        equal([c.run(f"get -b {bucket} {day}:a").strip() for day in days], ["1"] * len(days))
    check(c.total("quoit_late_writes_total") >= 9, "late writes are counted")
    has(c.deeds("plain", "open")[0]["why"], "writes were waiting")


def an_import_by_a_writer_opens_many_periods_with_few_rings(c):
    c.create(f"readings {DAILY}")
    c.run("admin user add sensor --role writer")
    c.settle()
    file, epoch = c.root / "old.tsv", c.epoch(0)
    file.write_text("".join(f"{ago(n)}:a\t{n}\n" for n in range(1, 61)))
    done = c.quoit(1, "import", "-b", "readings", str(file), user="sensor")
    equal(done.returncode, 0, done.stderr)
    equal(len(c.run("ls -b readings").split()), 60)
    check(c.epoch(0) - epoch < 20, f"60 days took {c.epoch(0) - epoch} rings")


def no_write_opens_what_is_dropped_expired_too_early_or_manual(c):
    c.create(f"kept {DAILY} --keep 30d")
    c.create(f"manual {DAILY} --steward off")
    c.create("tenants --by list --listed eu --only-listed")
    c.run(f"put -b kept {ago(5)}:a 1")
    c.run(f"admin partitions drop kept {ago(5)} --yes")
    c.settle()
    c.refuses([(f"put -b kept {ago(5)}:a 2", REFUSED, "it was dropped"),
               (f"put -b kept {ago(40)}:a 2", REFUSED, f"{ago(40)} is older than the bucket's"),
               (f"put -b kept {ago(-10)}:a 2", REFUSED, "--ahead"),
               (f"put -b manual {ago(5)}:a 2", REFUSED, f"partitions open manual {ago(5)}"),
               ("put -b tenants us:a 2", REFUSED, "partitions open tenants us")])
    c.run(f"put -b kept {ago(6)}:a 2")
    c.run(f"admin partitions open kept {ago(5)} --yes")
    c.run(f"put -b kept {ago(5)}:a 2")


def restores_and_copies_open_periods_and_remember_drops(c):
    folder = str(c.root / "backup")
    c.create(f"source {DAILY}")
    c.create(f"existing {DAILY}")
    c.run("put -b source -", stdin=f"{ago(3)}:a\t1\n{ago(5)}:a\t1\n")
    c.run(f"admin partitions drop source {ago(5)} --yes")
    c.run("backup -b source", folder)
    c.run("restore -b source --as existing", folder)
    equal(c.run("ls -b existing").split(), [f"{ago(3)}:a"])
    c.run("restore -b source --as restored", folder)
    c.run("admin bucket copy source copied --yes --kind lww")
    for bucket in "restored", "copied":
        has(c.run(f"put -b {bucket} {ago(5)}:a 2", ok=REFUSED), "partitions open")
        c.run(f"put -b {bucket} {ago(6)}:a 2")


def an_old_period_is_born_on_the_cold_nodes(c):
    c.run("admin tag n0 hdd tag n1 hdd tag n2 hdd --yes")
    c.create(f"tiered {DAILY} --cold hdd --cold-after 7d")
    c.run("put -b tiered -", stdin=f"{ago(2)}:a\t1\n{ago(20)}:a\t1\n")
    equal([p["tag"] for p in past(c, "tiered").values()], ["hdd", None])
    equal(c.deeds("tiered", "pin"), [])


def a_period_opens_while_the_driver_is_dead(c):
    c.create(f"outage {DAILY}")
    driver = int(min((n["id"], n["node"]) for n in c.status(0)["nodes"])[1][1:])
    c.asked = (driver + 1) % 3
    c.stop([driver], signal.SIGKILL)
    c.run(f"put -b outage {ago(3)}:a 1")
    equal(c.run(f"get -b outage {ago(3)}:a").strip(), "1")
    c.start([driver])
    c.wait_healthy()


def main():
    tests = [every_kind_of_write_opens_its_period_and_nothing_else_does,
             an_import_by_a_writer_opens_many_periods_with_few_rings,
             no_write_opens_what_is_dropped_expired_too_early_or_manual,
             restores_and_copies_open_periods_and_remember_drops,
             an_old_period_is_born_on_the_cold_nodes, a_period_opens_while_the_driver_is_dead]
    with rig.cluster(3, tls=True, monitors=True) as c:
        return run_all(chosen(tests, sys.argv[3:]), c)


if __name__ == "__main__":
    sys.exit(main())
