#!/usr/bin/python3
"""`quoit backup --follow` against three nodes with TLS, judged by what `quoit restore` brings back.

    test_backup_follow.py QUOITD QUOIT        prints TAP
"""

import base64
import contextlib
import datetime
import functools
import json
import os
import random
import resource
import shutil
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import rig
import faked_clock
from harness import START_S, Skip, check, chosen, equal, has, run_all, wait_until
from proxy import Proxy
from two_clusters import Mirror, run_mirror

TORN = "may hold part of a transaction"
ERROR, USAGE, CONFLICT, DENIED, REFUSED, PARTIAL = 1, 2, 4, 7, 9, 10


def now_ms():
    return time.time_ns() // 10**6 + 1


def at(ms):
    return "--at=" + datetime.datetime.fromtimestamp(
        ms // 1000, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


class Follower(rig.Process):
    def __init__(self, c, *args, user="root", env=None):
        self.out = rig.scratch() / "follower.out"
        with open(self.out, "w") as out:
            super().__init__(c.line("backup", "--follow", "-o", "jsonl", *args, user=user),
                             self.out.with_suffix(".log"), {**c.env, **(env or {})}, stdout=out)
        c.followers.append(self)

    def last(self):
        lines = self.out.read_text().split("\n")[:-1]
        return json.loads(lines[-1]) if lines else {"caught_up_ms": 0}

    def point(self, skew_s=0):
        """A stored restore point that has all writes until now, and no later ones."""
        since = now_ms() + skew_s * 1000
        wait_until("a restore point",
                   lambda: since <= self.last()["caught_up_ms"] <= now_ms() + skew_s * 1000)
        return self.last()["point_ms"]

    def says(self, words):
        wait_until(words, lambda: words in " ".join(self.log.read_text().split()))

    def stop(self, code=0):
        self.terminate()
        equal(self.wait(), code, "exit code")


class Shop(rig.Cluster):
    place = env = followers = None  # of the case

    def line(self, verb, *args, user="root"):
        tls = ["--tls", self.folder_of(user)] if self.authority else []
        return [str(word) for word in (self.command, "-e", self.endpoints, *tls, verb, self.place,
                                       *args)]

    def do(self, verb, *args, ok=0):
        p = subprocess.run(self.line(verb, "-t", "60s", *args), capture_output=True, text=True,
                           env=self.env, timeout=START_S)
        equal(p.returncode, ok, f"{verb} {args} said {p.stdout + p.stderr!r}; exit code")
        return p.stdout if "json" in args else p.stdout + p.stderr

    def listed(self):
        return json.loads(self.do("backup", "--list", "-o", "json"))

    def records(self, bucket="b"):
        return sorted(self.run(f"export --jsonl -q -b {bucket}").splitlines())

    def restores(self, expected, *args, bucket="b"):
        said = self.do("restore", "-b", bucket, "--as", "back", *args)
        check(self.records("back") == expected, f"{args} has restored other records: {said}")
        self.run("admin bucket drop back --yes")
        return said

    def use_remote(self, folder):
        if not shutil.which("rclone"):
            raise Skip("there is no rclone")
        self.place = "rclone:far/" + folder.name
        self.env = {**rig.ENV, "RCLONE_CONFIG": os.devnull, "RCLONE_RETRIES": "1",
                    "RCLONE_CONFIG_FAR_TYPE": "alias",
                    "RCLONE_CONFIG_FAR_REMOTE": str(folder.parent)}


def case(test):
    """Gives it the path of a folder, and a bucket b with some records and no change feed."""
    @functools.wraps(test)
    def run(c):
        c.place, c.env, c.followers = rig.scratch() / "shop", rig.ENV, []
        c.create("b --by range --at m")
        c.fill("b", "acme:", 20)
        try:
            test(c, c.place)
        finally:
            for follower in c.followers:
                follower.end()
            for bucket in c.told("admin bucket list")["buckets"][1:]:
                c.run("admin bucket drop --yes", bucket["bucket"])
    return run


@case
def each_restore_point_has_its_state_and_a_stop_loses_nothing(c, _):
    f = Follower(c)
    first, at_first = f.point(), c.records()
    has(c.do("backup", "--follow", ok=CONFLICT), "another backup is writing")
    c.run("put -b b zeta:1 --sort s --ttl 1d", 'a"\n')
    c.run("del -b b acme:3")
    second, at_second = f.point(), c.records()
    c.run("del -b b --prefix acme: --yes")
    f.stop()
    c.restores(at_first, at(first))
    c.restores(at_second, at(second))
    c.restores(c.records())
    has(c.do("restore", at(first - 60000), ok=REFUSED), "before the first restore point")
    late = f.last()["point_ms"] + 1000
    wait_until("that time has come", lambda: now_ms() > late)
    has(c.do("restore", at(late), ok=REFUSED), "after the last restore point")
    has(c.do("backup", "--verify"), "intact")
    c.run("put -b b later 1")
    c.do("backup", "-b", "b")
    latest = c.records()
    c.restores(latest)
    c.run("admin bucket drop b --yes")
    c.do("restore")
    equal(c.records(), latest)


@case
def mistakes_are_refused_before_anything_is_written(c, folder):
    for args in ("--consistent-every 1m", "--follow --exact", "--follow --list",
                 "--follow -b b --prefix a", "--follow --consistent-every 0s",
                 "--follow --retain soon"):
        c.do("backup", *args.split(), ok=USAGE)
    (folder / "log").mkdir(parents=True)
    has(c.do("backup", "--follow", ok=REFUSED), "and no backup")
    equal(list(folder.rglob("*")), [folder / "log"])


@case
def buckets_and_partitions_may_come_and_go(c, _):
    f, states = Follower(c), []

    def note(bucket):
        states.append((c.records(bucket), f.point(), bucket))
    f.point()
    c.create("t --by list --listed acme,zeta")
    note("t")
    c.fill("t", "acme:", 5)
    c.fill("t", "zeta:", 5)
    note("t")
    c.run("admin partitions drop t acme --yes")
    c.run("admin partitions open t acme --yes")
    c.run("admin partitions open t beta --yes")
    c.run("put -b t acme:new 1")
    c.run("put -b t beta:new 1")
    note("t")
    c.run("admin bucket drop t --yes")
    gone = f.point()
    c.create("t --by hash")
    c.fill("t", "other:", 3)
    note("t")
    c.run("admin bucket copy b b2 --by hash --switch --yes")
    c.run("del -b b acme:1")
    note("b")
    c.run("admin bucket set b --feed off")
    c.run("del -b b acme:2")
    note("b")
    f.stop()
    for records, point, bucket in states:
        c.restores(records, at(point), bucket=bucket)
    has(c.do("restore", "-b", "t", at(gone), ok=REFUSED), "has no bucket t")


@case
def what_is_undropped_returns_and_what_is_archived_does_not_read_as_empty(c, folder):
    c.run("admin trash --grace 1h")
    c.create("t --by list --listed acme,zeta")
    c.create("e --by time --every day --ahead 1")
    c.fill("t", "acme:", 5)
    c.fill("e", "2020-01-01:", 5)
    f, events = Follower(c), c.records("e")
    first = f.point()
    c.run("admin bucket drop b --yes")
    c.run("admin partitions drop t acme --yes")
    dropped = f.point()
    c.run("admin bucket undrop b")
    c.run("admin partitions undrop t acme")
    c.run("admin trash --grace off")
    c.run("archive -b e --older-than 30d", folder.parent / "archive")
    f.point()
    f.stop()
    c.restores([], at(dropped), bucket="t")
    c.restores(events, at(first), bucket="e")
    for bucket in "b", "t":
        c.restores(c.records(bucket), bucket=bucket)
    c.do("restore", "-b", "e", "--as", "back")
    has(c.quoit(0, "get", "-b", "back", "2020-01-01:1").stderr, "archive")


@case
def under_load_a_point_has_the_earlier_writes_and_no_later_one(c, _):
    f, writes = Follower(c, "--consistent-every", "1s"), []
    first = f.point()
    while f.last()["point_ms"] < first + 8000:
        began = now_ms()
        c.run(f"put -c all -b b w{len(writes)} 1")
        writes.append((began, now_ms()))
        if len(writes) == 10:
            c.run("admin partitions split b --at w2 --yes")
    f.stop()
    for told in map(json.loads, f.out.read_text().splitlines()):
        c.do("restore", "-b", "b", "--as", "back", at(told["point_ms"]))
        keys = {json.loads(line)["key"] for line in c.records("back")}
        for i, (began, ended) in enumerate(writes):
            check(began <= told["point_ms"] if f"w{i}" in keys else ended > told["caught_up_ms"],
                  f"write {i} from {began} to {ended}, at {told}")
        c.run("admin bucket drop back --yes")


def gaps_of(c):
    return [gap for window in c.listed()["windows"] for gap in window["gaps"]]


@case
def strong_buckets_are_restored_to_the_second_and_users_get_a_run(c, _):
    c.create("s --kind strong --by hash")
    f = Follower(c)
    f.point()
    c.run("put -b s k 1")
    point, before = f.point(), c.records("s")
    equal(f.last()["whole_ms"], f.last()["point_ms"], "the last whole point")
    c.run("txn -b s", stdin="put k 2\nput other 2\n")
    c.add_user("ann")
    wait_until("a second run", lambda: len(c.listed()["runs"]) > 1)
    c.run("txn -b s", stdin="del k\nput last --sort s 3 --ttl 1d\n")
    f.stop()
    c.restores(c.records("s"), bucket="s")
    told = json.loads(c.do("restore", "-b", "s", at(point), "--replace", "-o", "json"))
    equal((c.records("s"), told["buckets"][0]["at_ms"], told["notes"]), (before, point, []))
    equal(gaps_of(c), [])


@case
def in_a_gap_of_whole_points_nothing_is_overwritten(c, _):
    """Other barriers keep pushing that of the follower out."""
    def has_been_broken_for_long():
        for _ in range(20):
            client.call(barrier={"step": "BARRIER_OPEN", "id": random.getrandbits(63) + 1,
                                 "node": nodes[0], "nodes": b"".join(nodes), "buckets": [number]})
        return f.last()["point_ms"] > f.last()["whole_ms"] + 6000
    c.create("s --kind strong --by hash")
    c.run("put -b s k 1")
    f, client = Follower(c), c.client()
    nodes, number = [m.id for m in client.ring().members], client.bucket("LIST")[b"s"]
    f.point()
    wait_until("a gap", has_been_broken_for_long)
    during, whole = f.last()["point_ms"], f.last()["whole_ms"]
    c.run("put -b s good 1")
    f.stop()
    gap, = gaps_of(c)
    check(gap["bucket"] is None and gap["from_ms"] == whole < during < gap["to_ms"], f"{gap}")
    has(c.do("backup", "--list"), "whole transactions")
    latest = c.records("s")
    for args in ("--replace",), ("--overwrite", "-b", "s"):
        has(c.do("restore", at(during), *args, ok=REFUSED), "no point with whole transactions")
    equal(c.records("s"), latest)
    has(c.restores(latest[1:], at(during), bucket="s"), "strong buckets go back to")
    c.do("restore", "-b", "b", at(during), "--replace")
    c.do("restore", at(during), "--replace", "--per-key")
    equal(c.records("s"), latest[1:])


@case
def a_bucket_that_is_behind_makes_no_gap_for_the_others(c, _):
    c.create("s --kind strong --by hash")
    c.create("lone --by range --replicas 1 --feed 1h")
    lost = int(next(iter(c.partitions("lone").values()))["nodes"][0][1:])
    f = Follower(c)
    f.point()
    c.run("txn -b s", stdin="put k 1\nput other 1\n")
    expected = {bucket: c.records(bucket) for bucket in "bs"}
    c.stop([lost], signal.SIGKILL)
    during = now_ms() + 15000
    wait_until("a later point", lambda: c.listed()["windows"][-1]["to_ms"] >= during)
    c.start([lost])
    c.settle()
    f.stop()
    equal(len(c.listed()["windows"]), 1, "windows")
    equal([gap["bucket"] for gap in gaps_of(c) if gap["from_ms"] < during - 1000 < gap["to_ms"]],
          ["lone"])
    for bucket, records in expected.items():
        c.restores(records, at(during), bucket=bucket)
    for args in (), ("-b", "lone"):
        has(c.do("restore", at(during), "--overwrite", *args, ok=REFUSED), "gap of the bucket lone")
    c.do("restore", "--overwrite")


@case
def a_scratch_bucket_costs_the_others_no_restore_point(c, _):
    c.create("s --kind strong --feed 1h")
    c.fill("s", "k", 300)
    f = Follower(c)
    first = f.point()
    c.do("restore", "-b", "s", "--as", "old")
    last = f.point()
    f.stop()
    for point in range(first, last + 1, 1000):
        told = json.loads(c.do("restore", "-b", "s", at(point), "--missing", "--dry-run", "-o",
                               "json"))
        check(point - told["buckets"][0]["at_ms"] <= 5000, f"at {point}: {told}")
    equal([gap for gap in gaps_of(c) if gap["bucket"] != "old"], [])
    c.restores(c.records("s"), bucket="old")


@case
def a_reader_follows_the_buckets_that_have_a_feed(c, _):
    c.run("admin user add reading --role reader")
    c.run("admin bucket set default --feed 1d")
    c.settle()
    f, before = Follower(c, "--no-users", user="reading"), c.records()
    f.says("the bucket b has no change feed")
    f.point()
    c.run("put -b b k 1")
    point = f.point()
    c.run("admin bucket set b --feed 1d")
    c.settle()
    f.stop()
    has(c.restores(before, at(point)), "without a change feed")
    has(c.do("restore", "-b", "b", at(point), "--replace", ok=REFUSED), "had no change feed")
    c.restores(c.records())


@case
def a_kill_leaves_a_gap_and_a_torn_tail_is_no_damage(c, folder):
    f = Follower(c)
    f.point()
    c.run("put -b b k 1")
    point, before = f.point(), c.records()
    f.point()
    f.end()
    segment = max(folder.glob("log/*/0*"))
    os.truncate(segment, segment.stat().st_size - 7)
    c.restores(before)
    has(c.do("backup", "--verify"), "incomplete block")
    c.run("del -b b k")
    f = Follower(c)
    f.point()
    f.stop()
    window = c.listed()["windows"][0]
    has(c.do("backup", "--list"), "a gap of")
    has(c.do("restore", at(window["to_ms"] + 1000), ok=REFUSED), "is in a gap")
    c.restores(before, at(point))

    whole = segment.read_bytes()
    segment.write_bytes(whole.replace(b'"puts":1', b'"puts":2'))
    has(c.do("backup", "--verify", ok=ERROR), "does not match its checksum")
    segment.write_bytes(whole)
    min(folder.glob("log/*/0*")).unlink()
    has(c.do("backup", "--verify", ok=ERROR), "is missing")
    has(c.do("restore", at(point), ok=ERROR), "is missing")
    c.restores(c.records())


@case
def retention_leaves_all_that_the_listed_points_need(c, folder):
    f, states = Follower(c, "--consistent-every", "1s", "--retain", "4s"), []
    f.point()
    oldest = min(folder.glob("log/0*"))

    def is_pruned():
        c.run(f"put -b b k {len(states)}")
        states.append((c.records(), f.point()))
        return not oldest.exists()
    wait_until("the oldest log is deleted", is_pruned)
    f.stop()
    has(c.do("backup", "--verify"), "intact")
    start = c.listed()["windows"][0]["from_ms"]
    c.do("restore", at(start), "--overwrite", "--dry-run")
    has(c.do("restore", at(start - 1000), ok=REFUSED), "before the first restore point")
    for records, point in states:
        if point >= start:
            c.restores(records, at(point))


@case
def it_goes_on_with_a_node_down_and_outlasts_an_outage(c, _):
    f = Follower(c)
    f.point()
    c.stop([2], signal.SIGKILL)
    c.run("put -b b k 1")
    point, before = f.point(), c.records()
    c.stop([1], signal.SIGKILL)
    f.says("behind")
    during = now_ms()
    c.start([1, 2])
    c.settle()
    c.run("put -b b k 2")
    f.point()
    f.stop()
    has(c.do("restore", at(during), ok=REFUSED), "is in a gap")
    c.restores(before, at(point))
    c.restores(c.records())


@case
def it_outlasts_an_outage_during_its_first_run(c, _):
    """A reader cannot turn on the change feed, so only the run meets the outage."""
    c.run("admin user add early --role reader")
    c.run("admin bucket set default --feed off --yes")
    c.settle()
    c.stop([2], signal.SIGKILL)
    f = Follower(c, "--no-users", "-c", "all", "-t", "1s", user="early")
    f.says("nothing of this run is kept")
    c.start([2])
    c.settle()
    f.point()
    f.stop()
    c.restores(c.records())


@case
def the_successor_of_a_lost_cluster_is_not_followed(c, _):
    c.do("backup")
    with Shop(1, tls=True) as other:
        other.place, other.env = c.place, c.env
        has(other.do("backup", "--follow", ok=REFUSED), "another cluster")
    c.restores(c.records())


@case
def a_clock_that_steps_begins_a_window(c, _):
    clock, states = rig.scratch() / "clock", []
    faked_clock.set_offset(clock, -600)
    f = Follower(c, env=faked_clock.environment(clock))
    for skew_s in -600, 0, -1200:
        faked_clock.set_offset(clock, skew_s)
        c.run(f"put -b b k v{skew_s}")
        states.append((c.records(), f.point(skew_s)))
    f.says("clock has jumped")
    f.stop()
    for records, point in states:
        c.restores(records, at(point))
    has(c.do("restore", at(states[0][1] + 300000), ok=REFUSED), "is in a gap")
    c.restores(c.records())


@case
def a_full_disk_is_reported_and_outlasted(c, folder):
    def limit(n_bytes):
        resource.prlimit(f.pid, resource.RLIMIT_FSIZE, (n_bytes, resource.RLIM_INFINITY))

    def load(n):
        c.run("put -b b -", stdin="".join(
            f"k{i}\t{base64.b64encode(random.randbytes(500_000)).decode()}\n" for i in range(n)))
    f = Follower(c)
    f.point()
    limit(100_000)
    load(1)
    f.says("File too large")
    limit(resource.RLIM_INFINITY)
    point, before = f.point(), c.records()
    limit(100_000)
    wait_until("the queue is full", lambda: load(20) or "are waiting" in f.log.read_text())
    limit(resource.RLIM_INFINITY)
    f.point()
    f.stop()
    equal(len({p.name[:6] for p in folder.glob("log/0*")}), 2, "sessions")
    c.restores(before, at(point))
    c.restores(c.records())


@case
def a_remote_that_fails_for_a_while_loses_no_restore_point(c, folder):
    def refuse_writes():
        link.unlink()
        link.symlink_to(os.devnull)
    link = rig.scratch() / "link"
    link.symlink_to(folder.parent)
    c.use_remote(link / "shop")
    f = Follower(c)
    f.point()
    refuse_writes()
    c.run("put -b b k 1")
    f.says("Retrying")
    c.run("del -b b acme:1")
    (link.parent / "new").symlink_to(folder.parent)
    (link.parent / "new").replace(link)
    f.point()
    c.run("put -b b k 2")
    f.stop()
    equal(len({p.name[:6] for p in folder.glob("log/0*")}), 1, "sessions")
    has(c.do("backup", "--verify"), "intact")
    c.restores(c.records())
    f = Follower(c)
    f.point()
    refuse_writes()
    f.stop(PARTIAL)
    f.says("may be missing")


@case
def after_a_clean_stop_a_torn_tail_is_damage(c, folder):
    f = Follower(c)
    f.point()
    c.run("put -b b k 1")
    f.stop()
    segment = max(p for p in folder.glob("log/*/0*") if b'"point":true' in p.read_bytes())
    whole = segment.read_bytes()
    for damaged in whole[:-1] + bytes([whole[-1] ^ 1]), whole[:whole.rindex(b"quoit log\n")]:
        segment.write_bytes(damaged)
        has(c.do("backup", "--verify", ok=ERROR), "DAMAGED")
        has(c.do("restore", "-b", "b", "--as", "back", ok=ERROR), "damaged")


@case
def a_log_that_lacks_its_end_is_damaged_or_said_to_be_open(c, folder):
    f = Follower(c)
    point, before = f.point(), c.records()
    has(c.do("backup", "--verify"), "without a clean stop")
    has(c.restores(before), "without a clean stop")
    c.run("put -b b k 1")
    f.stop()
    check("clean stop" not in c.do("backup", "--verify") + c.restores(c.records()), "it is open")
    *_, segment, last = sorted(folder.glob("log/*/0*"))
    last.unlink()
    has(c.do("backup", "--verify", ok=ERROR), "the end of the log is missing")
    c.restores(c.records())
    whole = segment.read_bytes()
    segment.write_bytes(whole[:whole.rindex(b"quoit log\n")])
    c.restores(before, at(point))
    for _ in range(2):
        has(c.do("backup", "--verify", ok=ERROR), "the end of the log is missing")
        has(c.do("restore", "--replace", ok=ERROR), "the end of the log is missing")
        shutil.rmtree(segment.parent, ignore_errors=True)
    c.do("backup", "--full")
    c.restores(c.records())
    later = now_ms() + 1000
    wait_until("that run is old", lambda: now_ms() > later)
    c.do("backup", "--retain", "1s")
    has(c.do("backup", "--verify"), "intact")
    equal(list(folder.glob("log/end-*")), [])


@case
def followers_of_one_remote_do_not_hide_each_other(c, folder):
    c.use_remote(folder)
    Follower(c, "-b", "default").point()
    f = Follower(c)
    f.point()
    rival = Follower(c)
    rival.point()
    rival.stop()
    c.run("put -b b zeta:1 1")
    point, before = f.point(), c.records()
    c.run("del -b b --prefix acme: --yes")
    c.run("del -b b zeta:1")
    f.stop()
    c.restores([])
    c.do("restore", "-b", "b", "--prefix", "acme:", at(point))
    equal(c.records(), before[:-1])


@case
def a_rival_run_with_the_number_of_the_base_does_not_hide_the_log(c, folder):
    c.use_remote(folder)
    f = Follower(c)
    f.point()
    c.run("put -b b zeta:1 1")
    f.stop()
    c.use_remote(folder.with_name("rival"))
    c.do("backup", "-b", "default")
    shutil.copytree(folder.with_name("rival"), folder, dirs_exist_ok=True)
    c.use_remote(folder)
    c.restores(c.records())


@case
def the_retention_of_a_rival_leaves_what_a_follower_needs(c, folder):
    c.use_remote(folder)
    f = Follower(c)
    f.point()
    starting = folder / f"log/000001-00000000-000001-0-{now_ms()}-0"  # its first run goes on
    shutil.copytree(min(folder.glob("log/0*")), starting)
    c.do("backup", "--full")
    later = now_ms() + 1000
    wait_until("that run is old", lambda: now_ms() > later)
    c.do("backup", "--retain", "1s")
    c.run("put -b b zeta:1 1")
    f.stop()
    c.restores(c.records())
    check(starting.exists(), "the log of a follower without a run is deleted")


@case
def a_clock_that_is_far_ahead_deletes_no_run(c, _):
    c.do("backup")
    c.do("backup", "--full")
    clock = rig.scratch() / "clock"
    faked_clock.set_offset(clock, 7200)
    c.env = {**c.env, **faked_clock.environment(clock)}
    c.do("backup", "--retain", "1h")
    equal([run["run"] for run in c.listed()["runs"]], [1, 2, 3])


@case
def while_periods_are_archived_and_restored_each_is_whole_or_marked(c, folder):
    days, archive, plain = ["2020-01-01", "2020-01-02"], folder.parent / "a", folder.parent / "p"

    def move():
        c.run("archive -b e --older-than 30d", archive)
        f.point()
        for day in days:
            c.run(f"restore -b e --prefix {day}", archive)

    def check_periods(*args):
        c.run("restore -b e --as back", *args)
        for day in days:
            p = c.quoit(0, "ls", "-b", "back", f"{day}:")
            check("archive" in p.stderr if p.returncode else len(p.stdout.splitlines()) == 200,
                  f"{args} has restored a part of {day}: {p.stderr}")
        c.run("admin bucket drop back --yes")
    c.create("e --by time --every day --ahead 1")
    for day in days:
        c.fill("e", f"{day}:", 200)
    f, n_runs = Follower(c), 0
    f.point()
    with ThreadPoolExecutor() as pool:
        moving = pool.submit(move)
        while not moving.done() and n_runs < 40:
            c.run("backup -b e", plain, *["--full"] * (n_runs % 2))
            n_runs += 1
        moving.result()
    f.stop()
    for told in map(json.loads, f.out.read_text().splitlines()):
        check_periods(folder, at(told["point_ms"]))
    for run in range(1, n_runs + 1):
        check_periods(plain, f"--run={run}")
    c.restores(c.records("e"), bucket="e")


@case
def a_permission_that_is_narrowed_for_a_moment_costs_no_record(c, _):
    for line in ("bucket set b --feed 1h", "role add some", "role grant some read -b b --prefix a",
                 "user add eye --role reader,some"):
        c.run("admin " + line)
    f = Follower(c, "-b", "b", user="eye")
    f.point()
    for line in ("admin user revoke eye reader", "put -b b a1 v", "put -b b hidden v",
                 "put -b b a2 v", "admin user grant eye reader"):
        c.run(line)
    since = now_ms()
    wait_until("it ends or catches up", lambda: f.poll() or f.last()["caught_up_ms"] >= since)
    if f.poll():
        equal(f.wait(), DENIED)
    else:
        f.stop()
        c.restores(c.records())


@case
def a_standby_is_followed_and_its_points_are_marked(c, _):
    with rig.cluster(1) as primary:
        primary.create("s --kind strong --feed 1h")
        primary.run("put -b s k 1")
        run_mirror(primary, c, "-b", "s", "--once")
    has(c.do("backup", "--consistent", ok=PARTIAL), "standby")
    f = Follower(c)
    point = f.point()
    f.says("the restore points " + TORN)
    f.stop()
    equal(c.told("admin bucket show quoit-mirror")["feed_ms"], 1000, "it holds back no purge")
    equal([run["torn"] for run in c.listed()["runs"]], [True, True])
    equal([gap["bucket"] for gap in gaps_of(c)], [None])
    has(c.restores(c.records("s"), at(point), bucket="s"), TORN)
    c.run("admin promote --yes")
    c.run("put -b s k 2")
    has(c.do("restore", at(point), "-b", "s", "--replace", ok=REFUSED), "with --per-key")
    equal(c.run("get -b s k").strip(), "2")
    c.do("restore", at(point), "-b", "s", "--replace", "--per-key")
    has(c.do("backup", "--consistent"), "complete and consistent")


@case
def points_that_were_not_meant_to_be_whole_replace_records(c, _):
    c.create("s --kind strong --feed 1h")
    c.run("put -b s k 1")
    f = Follower(c, "--consistent-every", "off")
    point = f.point()
    f.stop()
    c.run("put -b s k 2")
    has(c.do("restore", at(point), "-b", "s", "--replace"), TORN)
    equal(c.run("get -b s k").strip(), "1")


def hundreds_of_buckets_are_followed_and_mirrored(_):
    """Each has a long poll at each worker, which is more than a connection takes."""
    with Shop(1, workers=8) as c, rig.cluster(1) as standby:
        c.place, c.env, c.followers = rig.scratch() / "many", rig.ENV, []
        for i in range(250):
            c.run(f"admin bucket create b{i} --kind {'lww' if i % 2 else 'strong'} --feed 1h")
        f = Follower(c)
        try:
            f.point()
            c.fill("b248", "k", 3000)
            f.stop()
        finally:
            f.end()
        c.restores(c.records("b248"), bucket="b248")
        with Mirror(c, standby) as m:
            m.says("Caught up")
            c.run("put -b b249 late 1")
            wait_until("it is mirrored", lambda: not standby.quoit(0, "get", "-b", "b249",
                                                                   "late").returncode)


def a_new_ring_costs_no_request_for_each_bucket(_):
    """A move brings many rings, and a round of over five seconds makes no restore point."""
    def passes(is_request, body):
        asked.extend([c.pb.Request.FromString(body).WhichOneof("op")] if is_request else [])
        return body
    asked, n_buckets = [], 20
    with Shop(1) as c, contextlib.closing(Proxy(c.host, c.clients[0], passes)) as proxy:
        c.place, c.env, c.followers = rig.scratch() / "rings", rig.ENV, []
        for i in range(n_buckets):
            c.create(f"b{i} --feed 1h")
        f = Follower(c, "--direct", "-e", proxy.address)
        try:
            f.point()
            asked.clear()
            c.run("admin bucket set b7 --ttl 1h")
            f.point()
            check(0 < asked.count("limits") < n_buckets, f"{asked.count('limits')} requests")
            f.stop()
        finally:
            f.end()


def slow_rounds_leave_the_watches_time_to_catch_up(_):
    """As during a rebuild, the list of buckets takes over a second, and a watch stays behind."""
    def passes(is_request, body):
        request = c.pb.Request.FromString(body if is_request and is_slow else b"")
        if request.WhichOneof("op") == "bucket" and not request.bucket.ByteSize():
            time.sleep(1.1)
            lists.append(time.monotonic())
        return None if request.WhichOneof("op") == "changes" else body
    is_slow, lists = False, []
    with Shop(1) as c, contextlib.closing(Proxy(c.host, c.clients[0], passes)) as proxy:
        c.place, c.env, c.followers = rig.scratch() / "slow", rig.ENV, []
        f = Follower(c, "--direct", "-e", proxy.address)
        try:
            f.point()
            is_slow = True
            wait_until("three rounds", lambda: len(lists) >= 3)
            check(lists[2] - lists[1] > 2, f"only {lists[2] - lists[1]:.1f} s between two rounds")
        finally:
            f.end()


def after_a_restart_the_watches_share_one_window_of_scans(_):
    """It loses the journals. No scan is answered, and each watch alone would send 16."""
    def passes(is_request, body):
        op = c.pb.Request.FromString(body).WhichOneof("op") if is_request else None
        asked.extend([op] if is_restarted else [])
        return None if is_restarted and op == "catch_up" else body
    is_restarted, asked, n_buckets, window = False, [], 60, 512
    with Shop(1) as c, contextlib.closing(Proxy(c.host, c.clients[0], passes)) as proxy:
        c.place, c.env, c.followers = rig.scratch() / "window", rig.ENV, []
        for i in range(n_buckets):
            c.create(f"b{i} --feed 1h")
        f = Follower(c, "--direct", "-e", proxy.address, "-t", "60s")
        try:
            f.point()
            c.stop([0])
            is_restarted = True
            c.start([0])
            wait_until("the window is full", lambda: asked.count("catch_up") >= window)
            asked_before = asked.count("bucket")
            wait_until("three more rounds", lambda: asked.count("bucket") >= asked_before + 3)
            n_scans = asked.count("catch_up")
            check(n_scans <= window + 2 * n_buckets, f"{n_scans} scans at once")
        finally:
            f.end()


TESTS = [each_restore_point_has_its_state_and_a_stop_loses_nothing,
         mistakes_are_refused_before_anything_is_written, buckets_and_partitions_may_come_and_go,
         what_is_undropped_returns_and_what_is_archived_does_not_read_as_empty,
         under_load_a_point_has_the_earlier_writes_and_no_later_one,
         strong_buckets_are_restored_to_the_second_and_users_get_a_run,
         in_a_gap_of_whole_points_nothing_is_overwritten,
         a_bucket_that_is_behind_makes_no_gap_for_the_others,
         a_scratch_bucket_costs_the_others_no_restore_point,
         a_reader_follows_the_buckets_that_have_a_feed,
         a_kill_leaves_a_gap_and_a_torn_tail_is_no_damage,
         retention_leaves_all_that_the_listed_points_need,
         it_goes_on_with_a_node_down_and_outlasts_an_outage,
         it_outlasts_an_outage_during_its_first_run,
         the_successor_of_a_lost_cluster_is_not_followed, a_clock_that_steps_begins_a_window,
         a_full_disk_is_reported_and_outlasted,
         a_remote_that_fails_for_a_while_loses_no_restore_point,
         after_a_clean_stop_a_torn_tail_is_damage, followers_of_one_remote_do_not_hide_each_other,
         a_rival_run_with_the_number_of_the_base_does_not_hide_the_log,
         the_retention_of_a_rival_leaves_what_a_follower_needs,
         a_clock_that_is_far_ahead_deletes_no_run,
         a_permission_that_is_narrowed_for_a_moment_costs_no_record,
         while_periods_are_archived_and_restored_each_is_whole_or_marked,
         a_standby_is_followed_and_its_points_are_marked,
         points_that_were_not_meant_to_be_whole_replace_records,
         hundreds_of_buckets_are_followed_and_mirrored, a_new_ring_costs_no_request_for_each_bucket,
         a_log_that_lacks_its_end_is_damaged_or_said_to_be_open,
         slow_rounds_leave_the_watches_time_to_catch_up,
         after_a_restart_the_watches_share_one_window_of_scans]


def main():
    with Shop(tls=True) as c:
        c.settle()
        return run_all(chosen(TESTS, sys.argv[3:]), c)


if __name__ == "__main__":
    sys.exit(main())
