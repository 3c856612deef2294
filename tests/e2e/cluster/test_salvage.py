#!/usr/bin/python3
"""A node alone acknowledges writes at `one`, and returns after its replicas have been rebuilt.
`sim --salvage` has the races with restarts, fills and splits.

    test_salvage.py QUOITD QUOIT [NAME...]       prints TAP
"""

import datetime
import json
import signal
import sys

import rig
from harness import check, equal, has, main, wait_until

OTHERS, LAST = [0, 1, 2], 3


def keys_of_last(c, bucket, prefixes):
    """For each prefix, a key that has a replica on the last node."""
    def is_there(key):
        return f"n{LAST}" in c.run(f"where -b {bucket} {key}")
    return [next(filter(is_there, (f"{prefix}{i}" for i in range(99)))) for prefix in prefixes]


def write_alone_and_heal(c, lines):
    c.stop(OTHERS, signal.SIGKILL)
    c.asked = LAST
    for line in lines:
        c.run(f"{line} -c one --direct")
    c.stop([LAST], signal.SIGKILL)
    c.asked = 0
    c.start(OTHERS)
    wait_until("the delay is set", lambda: not c.quoit(0, "admin", "heal", "--after=2s").returncode)
    wait_until("the replicas are rebuilt", lambda: c.status(0).get("verdict") == "HEALTHY")
    c.run("admin heal --after 1h")


def bring_back(c):
    """It takes its share back, so its old records are wiped."""
    c.start([LAST])
    wait_until("it is up", lambda: all(n["state"] == "up" for n in c.status(0)["nodes"]))
    c.run("admin heal --after 2s")
    wait_until("it has its share", lambda: not any(n["parked"] for n in c.status(0)["nodes"]))
    c.run("admin heal --after 1h")
    c.run("admin job watch")
    c.settle()
    wait_until("all is salvaged", lambda: c.total("quoit_salvage_partitions_left") == 0)


def records(c, bucket):
    lines = map(json.loads, c.run(f"export --jsonl -c all -b {bucket}").splitlines())
    return {(r["key"], r.get("sort_key")): r["value"] for r in lines}


def saved(c):
    lines = map(json.loads, (c.data(LAST) / "salvaged.jsonl").read_text().splitlines())
    return {(r["bucket"], r["key"], r.get("sort_key")): r.get("value", r.get("deleted"))
            for r in lines}


def writes_return_under_their_own_versions():
    with rig.cluster(4, monitors=True) as c:
        c.create("own --by hash --parts 8")
        keys = {bucket: keys_of_last(c, bucket, "abc") for bucket in ("default", "own")}
        for bucket, (_, deleted, _) in keys.items():
            c.run(f"put -c all -b {bucket} {deleted} old")
        write_alone_and_heal(c, [
            f"{line} -b {bucket}" for bucket, (new, deleted, overwritten) in keys.items()
            for line in (f"put {new} alone", f"del {deleted}", f"put {overwritten} alone")])
        for bucket, (_, deleted, overwritten) in keys.items():
            c.run(f"put -b {bucket} {overwritten} later")
            equal(records(c, bucket), {(deleted, None): "old", (overwritten, None): "later"})
        bring_back(c)
        for bucket, (new, _, overwritten) in keys.items():
            equal(records(c, bucket), {(new, None): "alone", (overwritten, None): "later"})
        equal((c.problems("salvaged"), (c.data(LAST) / "salvaged.jsonl").exists()), ([], False))


def after_a_purge_they_go_to_a_file_that_status_names():
    with rig.cluster(4, monitors=True, purge_age="1s") as c:
        key, = keys_of_last(c, "default", "k")
        for sort in "same", "deleted", "purged":
            c.run(f"put -c all {key} --sort {sort} old")
        write_alone_and_heal(c, [f"put {key} --sort new alone", f"del {key} --sort deleted"])
        c.run(f"del -c all {key} --sort purged")
        wait_until("the tombstone is purged",
                   lambda: c.total("quoit_purge_rounds_total", OTHERS) > 0)
        bring_back(c)
        equal(records(c, "default"), {(key, "same"): "old", (key, "deleted"): "old"})
        found = saved(c)
        found.pop(("default", key, "purged"), None)  # unless a replica still had the tombstone
        equal(found, {("default", key, "new"): "alone", ("default", key, "deleted"): True})
        file = c.data(LAST) / "salvaged.jsonl"
        equal(file.stat().st_mode & 0o777, 0o600)

        c.stop([LAST])
        c.start([LAST])
        c.settle()
        c.problem("salvaged", f"n{LAST} has saved records for review in {file.name}")
        has(c.run("admin status --check"), f"NOTE    n{LAST} has saved")
        equal(c.total("quoit_salvage_file_bytes"), file.stat().st_size)
        c.run("import --jsonl -", stdin="".join(
            line for line in file.read_text().splitlines(True) if '"new"' in line))
        equal(records(c, "default")[key, "new"], "alone")
        file.unlink()
        wait_until("the note ends", lambda: not c.problems("salvaged"))


def nothing_is_offered_where_clients_may_not_write():
    with rig.cluster(4, monitors=True) as c:
        buckets = "fenced", "trashed", "dropped"
        c.run("admin trash --grace 1h")
        keys = {}
        for bucket in buckets:
            c.create(f"{bucket} --by hash --parts 8")
            keys[bucket], = keys_of_last(c, bucket, "k")
            c.run(f"put -c all -b {bucket} {keys[bucket]} --sort same old")
        write_alone_and_heal(c, [f"put -b {b} {key} --sort new alone" for b, key in keys.items()])
        with c.client(0) as client:
            number, = (b.id for b in client.call(bucket={}).buckets if b.name == b"fenced")
            wait_until("the fence is confirmed", lambda: client.call(
                fence={"order": "FENCE_SET", "keys": {"bucket": number}}).is_confirmed)
        c.run("admin bucket drop trashed --yes")
        c.run("admin bucket drop dropped --now --yes")
        bring_back(c)
        c.run("admin bucket undrop trashed")
        c.settle()
        for bucket in buckets[:2]:
            equal(records(c, bucket), {(keys[bucket], "same"): "old"})
        equal(saved(c), {(b, keys[b], "new"): "alone" for b in buckets[:2]})
        check(c.total("quoit_salvage_offers_total") == 0, "no offer")


def a_period_that_is_archived_meanwhile_waits_in_the_trash():
    with rig.cluster(4, monitors=True) as c:
        day = datetime.date.today() - datetime.timedelta(days=9)
        c.create("days --by time --every day --parts 8")
        c.run(f"put -b days {day}:first 1")
        c.settle()
        key, = keys_of_last(c, "days", [f"{day}:k"])
        write_alone_and_heal(c, [f"put -b days {key} alone"])
        c.run(f"archive -b days --older-than 3d {c.root / 'archive'}")
        equal(len(c.told("admin trash")["trash"]), 1)
        bring_back(c)
        equal(saved(c), {("days", key, None): "alone"})


if __name__ == "__main__":
    main([writes_return_under_their_own_versions,
          after_a_purge_they_go_to_a_file_that_status_names,
          nothing_is_offered_where_clients_may_not_write,
          a_period_that_is_archived_meanwhile_waits_in_the_trash], sys.argv[3:])
