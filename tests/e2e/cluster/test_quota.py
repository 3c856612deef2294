#!/usr/bin/python3
"""Quotas of bytes on real nodes. The cases share a cluster with users.

    test_quota.py QUOITD QUOIT PROTO_DIR [CASE...]       prints TAP
"""

import base64
import json
import re
import signal
import sys
import time
import urllib.request

import rig
from client import QuoitError
from doors import MONITOR, READ, WRITE, grant
from harness import START_S, check, chosen, equal, has, run_all, wait_until

PB = rig.schemas()
NO_SPACE, JOB_DONE = 14, 3
ALL = PB.LEVEL_ALL
KIB, MIB = 1 << 10, 1 << 20


class Cluster(rig.Cluster):
    def __init__(self):
        super().__init__(3, tls=True, monitors=True)

    def do(self, line, i=0):
        p = self.quoit(i, "--timeout", "60s", *line.split())
        equal(p.returncode, 0, f"`{line}` said {p.stdout + p.stderr!r}; exit code")
        return p.stdout

    def create(self, line):
        self.do("admin bucket create " + line)
        with self.client(0) as root:
            return root.bucket("LIST")[line.split()[0].encode()]

    def set_quota(self, n_bytes, **subject):
        with self.client(0) as root:
            self.all_reach(root.call(limits={
                "order": "LIMITS_SET", "sets": PB.SETS_QUOTA,
                "limit": {**subject, "quota_bytes": n_bytes}}).epoch)
        return subject

    def use(self, client, subject):
        return client.call(limits={"limit": subject, "details": True}).limits[0].use

    def all_count(self, subject, n_bytes):
        for i in self.running():
            with self.client(i) as root:
                def counts():
                    use = self.use(root, subject)
                    return use.has_bytes and use.n_bytes == n_bytes
                wait_until(f"n{i} counts {n_bytes} bytes for {subject}", counts)

    def fetch(self, path, login=None):
        asked = urllib.request.Request(f"http://{self.host}:{self.monitors[0]}{path}")
        if login:
            asked.add_header("Authorization", "Basic " + base64.b64encode(login).decode())
        with urllib.request.urlopen(asked, timeout=START_S) as answer:
            return answer.read().decode()


def outcome(call, *args, **options):
    """None, or the error that is not to be tried again."""
    deadline = time.monotonic() + START_S
    while True:
        try:
            call(*args, **options)
            return None
        except QuoitError as error:
            if error.code == NO_SPACE or not error.retryable:
                return error
            check(time.monotonic() < deadline, f"still `{error}`")
            time.sleep(0.05)


def done(call, *args, **options):
    equal(outcome(call, *args, **options), None, "error")


def full(call, *args, **options):
    error = outcome(call, *args, **options)
    equal(error and error.code, NO_SPACE, f"code of `{error}`")
    return error


def store(client, bucket, key, n_bytes, level=ALL):
    """A record whose key and value have n_bytes together."""
    done(client.put, key, b"v" * (n_bytes - len(key)), bucket=bucket, level=level)


def a_full_bucket_refuses_puts_and_says_so_until_something_is_deleted(c):
    bucket = c.create("photos")
    photos = c.set_quota(10 * KIB, bucket=bucket)
    with c.client(0) as root:
        store(root, bucket, b"a", 6 * KIB)
        store(root, bucket, b"a", 4 * KIB)
        store(root, bucket, b"b", 8 * KIB)
        c.all_count(photos, 12 * KIB)
        for i in c.running():
            with c.client(i) as other:
                error = full(other.put, b"c", b"", bucket=bucket)
        equal((error.limit, error.actual), (10 * KIB, 12 * KIB))
        has(error.text, "bucket photos is full (12.0 KiB of 10.0 KiB)")
        has(error.text, "quoit admin limit set photos --quota")
        wait_until("all refusals are shown", lambda: c.use(root, photos).n_over_quota == 3)
        refused = c.quoit(0, "put", "-v", "-b", "photos", "c", "v")
        equal(refused.returncode, 1, refused.stderr)
        has(refused.stderr, "NO_SPACE, sent 1 time")
        check(root.get(b"a", bucket=bucket).found, "a read")
        done(root.put, b"c", b"another bucket")

        wait_until("a note leaves the verdict", lambda: c.status(0).get("verdict") == "HEALTHY")
        has(c.do("admin status"), "NOTE the quota of bucket photos is full")
        labels = r'\{limit="\d+",bucket="photos",first_part="",user=""\}'
        for name, value in ("used_bytes", 12 * KIB), ("quota_bytes", 10 * KIB):
            check(re.search(f"^quoit_limit_{name}{labels} {value}$", c.fetch("/metrics"), re.M),
                  name)

        c.do("del -b photos b")
        c.all_count(photos, 4 * KIB)
        store(root, bucket, b"c", 6 * KIB)
        c.all_count(photos, 10 * KIB)
        full(root.put, b"d", b"", bucket=bucket)
        c.set_quota(20 * KIB, bucket=bucket)
        store(root, bucket, b"d", KIB)
    check("quota" not in c.do("admin status"), "the note stays")


def a_full_strong_bucket_takes_deletes_renewals_and_repeats(c):
    bucket = c.create("locks --kind strong")
    with c.client(0) as root:
        def item(key, kind, **more):
            return {"key": root.key(key, bucket=bucket), "kind": kind, **more}
        for key in b"a", b"b", b"c":
            store(root, bucket, key, 100)
        locks = c.set_quota(100, bucket=bucket)
        c.all_count(locks, 300)
        full(root.update, b"n", bucket, kind=PB.UPDATE_ADD, amount=1)
        full(root.update, b"n", bucket, condition=PB.IF_ABSENT)
        equal(full(root.txn, item(b"a", PB.UPDATE_DELETE), item(b"n", PB.UPDATE_PUT)).item, 2)
        ours = {"condition": PB.IF_VALUE, "if_value": b"v" * 99}
        done(root.update, b"a", bucket, kind=PB.UPDATE_EXPIRE, ttl_ms=3600000, **ours)
        done(root.update, b"a", bucket, kind=PB.UPDATE_DELETE, **ours)
        done(root.txn, item(b"b", PB.UPDATE_DELETE), item(b"c", PB.UPDATE_GET))
        done(root.txn, item(b"n", PB.UPDATE_PUT), doubts=(root.mark(),) * 2)
        done(root.update, b"c", bucket, kind=PB.UPDATE_EXPIRE, ttl_ms=1000)
        c.all_count(locks, 1)
        store(root, bucket, b"a", 10)


def a_full_quota_takes_patches_that_do_not_lengthen_their_documents(c):
    bucket = c.create("items --kind strong")
    with c.client(0) as root:
        def patch(key, merge):  # an upsert
            return {"key": root.key(key, bucket=bucket), "kind": "UPDATE_PATCH",
                    "value": b"\1\0" + merge}
        keys = [b"%d" % n for n in range(8)]  # with several leaders
        for key in keys:
            done(root.call, update=patch(key, b'{"a":1,"b":2}'))
        items = c.set_quota(10, bucket=bucket)
        c.all_count(items, 14 * len(keys))
        for key in keys:
            done(root.call, update=patch(key, b'{"a":2}'))
            error = full(root.call, update=patch(key, b'{"c":{"d":null}}'))
            equal(error.limit, 10)
            has(error.text, "quota is full")
        full(root.call, update=patch(b"new", b"{}"))
        shorter = patch(b"0", b'{"b":null}')
        equal(full(root.txn, shorter, patch(b"1", b'{"a":10}')).item, 2)
        equal(full(root.txn, shorter, {"key": shorter["key"]}).item, 2)
        done(root.txn, shorter)
        equal(root.call(get={"key": shorter["key"]}).value, b'{"a":2}')
        wait_until("all refusals are shown",
                   lambda: c.use(root, items).n_over_quota == len(keys) + 3)


def first_parts_and_users_have_quotas_of_their_own(c):
    bucket = c.create("tenants --by list --listed eu --steward off")
    c.add_user("ann", grant(READ | WRITE, bucket, b"us:"), grant(WRITE, 1, b"ann-"))
    eu = c.set_quota(KIB, bucket=bucket, first_part=b"eu")
    private = c.set_quota(KIB, bucket=bucket, first_part=b"private")
    of_ann = c.set_quota(100, user=b"ann")
    with c.client(0) as root, c.client(1, "ann") as ann:
        store(root, bucket, b"eu:1", KIB)
        store(root, bucket, b"private:1", 20)
        store(ann, bucket, b"us:1", 100)
        for subject, n_bytes in (eu, KIB), (private, 20), (of_ann, 100):
            c.all_count(subject, n_bytes)
        has(full(root.put, b"eu:2", b"", bucket=bucket).text, "key prefix eu in bucket tenants")
        has(full(ann.put, b"us:2", b"", bucket=bucket).text, "limit set --of-user ann --quota")
        has(c.use(ann, of_ann).why, "left out")
        store(root, bucket, b"us:2", 100)
        for path in "/metrics", "/api/status":
            shown = c.fetch(path)
            has(shown, '"tenants"')
            check(not re.search(r"private|\bann\b|\beu\b", shown), f"{path} has names:\n{shown}")
        check(json.loads(shown)["limits"]["list"][0]["full"], "full quotas come first")
        c.add_user("max", grant(MONITOR), password="password 2")
        has(c.fetch("/api/status", b"max:password 2"), '"first_part":"private"')

        c.set_quota(0, user=b"ann")
        c.all_count(c.set_quota(KIB, bucket=bucket), KIB + 220)
        error = full(ann.put, b"us:3", b"", bucket=bucket)
        has(error.text, "bucket tenants is full: ")
        equal(error.actual, 0, "what others store")
        c.do("admin partitions drop tenants eu --yes")
        c.all_count(eu, 0)
        c.all_count({"bucket": bucket}, 220)
        store(ann, bucket, b"us:3", 10)


def a_fast_writer_overshoots_by_the_slack_at_most(c):
    bucket = c.create("flood")
    flood = c.set_quota(4 * MIB, bucket=bucket)
    stored = 0
    with c.client(0) as a, c.client(1) as b, c.client(2) as d:
        while not outcome((a, b, d)[stored % 3].put, b"%04d" % stored, b"v" * (64 * KIB - 4),
                          bucket=bucket, level=ALL):
            stored += 1
            check(stored * 64 * KIB <= 5 * MIB + 3 * 64 * KIB, "beyond the ceiling")
    check(stored * 64 * KIB >= 4 * MIB, f"full after {stored} records")
    c.all_count(flood, stored * 64 * KIB)


def unheard(c, i):
    with c.client(i) as root:
        return [name.decode() for name in root.call(limits={"details": True}).unheard]


def has_job(c):
    with c.client(0) as root:
        return root.job().jobs[-1].state != JOB_DONE


def splits_moves_and_restarts_do_not_open_a_quota(c):
    def stays_full(*nodes):
        for i in nodes:
            with c.client(i) as root:
                equal(full(root.put, b"k", b"", bucket=bucket).actual, 2 * KIB, f"use on n{i}")
    for i in 1, 2:
        c.do(f"admin tag n{i} t{i} --yes")
    bucket = c.create("lone --by range --on t1 --replicas 1 --steward off")
    with c.client(0) as root:
        store(root, bucket, b"a", KIB)
        store(root, bucket, b"z", KIB)
    lone = c.set_quota(2 * KIB, bucket=bucket)
    c.all_count(lone, 2 * KIB)
    c.do("admin partitions split lone --at m --yes")
    stays_full(0, 1, 2)
    c.do("admin partitions pin lone --start m --on t2 --yes")
    stays_full(0, 1, 2)
    wait_until("the move is over", lambda: stays_full(0, 1, 2) or not has_job(c))

    c.stop([2], signal.SIGKILL)
    wait_until("n2 is missed", lambda: stays_full(0, 1) or "n2" in unheard(c, 1))
    c.stop([0], signal.SIGKILL)
    c.start([0])
    c.all_reach(1)
    stays_full(0, 1)  # n0 can only know from n1 what n2 has
    c.start([2])
    c.all_reach(1)
    stays_full(2, 0, 1)


def a_replica_that_missed_writes_does_not_open_a_quota(c):
    bucket, other = c.create("missed"), c.create("probe")
    with c.client(0) as root:
        store(root, other, b"a", 30)
        probe = c.set_quota(MIB, bucket=other)
        c.all_count(c.set_quota(KIB, bucket=bucket), 0)
        c.stop([2])
        store(root, bucket, b"a", KIB, level=0)
        # Of two replicas the higher counts. So both have counted when the probe has fallen twice.
        for n_bytes in 20, 10:
            store(root, other, b"a", n_bytes, level=0)
            c.all_count(probe, n_bytes)
    c.start([2])
    c.all_reach(1)
    for i in 2, 0, 1:
        with c.client(i) as root:
            full(root.put, b"k", b"", bucket=bucket)


TESTS = [  # scripts/test runs every other one
    a_full_bucket_refuses_puts_and_says_so_until_something_is_deleted,
    a_fast_writer_overshoots_by_the_slack_at_most,
    a_full_strong_bucket_takes_deletes_renewals_and_repeats,
    splits_moves_and_restarts_do_not_open_a_quota,
    first_parts_and_users_have_quotas_of_their_own,
    a_replica_that_missed_writes_does_not_open_a_quota,
    a_full_quota_takes_patches_that_do_not_lengthen_their_documents,
]

if __name__ == "__main__":
    with Cluster() as cluster:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), cluster))
