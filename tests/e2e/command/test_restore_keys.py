#!/usr/bin/python3
"""Backup and restore of some keys, the modes of a restore, and --at. Three nodes with TLS.

    test_restore_keys.py QUOITD QUOIT [NAME...]       prints TAP
"""

import contextlib
import datetime
import itertools
import json
import os
import signal
import subprocess
import sys
import time

import rig
from backup_folder import file_of, manifest, part
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from partition_nodes import Repeating
from processes import need_strace

ERROR, USAGE, DENIED, REFUSED = 1, 2, 7, 9
LATER_MS = 4000000000000


class Shop(rig.Cluster):
    def line(self, words, *more, user="root"):
        return [str(word) for word in (self.command, "-e", self.endpoints, "-t", "60s", "--tls",
                                       self.folder_of(user), *words.split(), *more)]

    def says(self, words, *more, ok=0, user="root", **env):
        p = subprocess.run(self.line(words, *more, user=user), capture_output=True, text=True,
                           env={**rig.ENV, **env}, timeout=START_S)
        equal(p.returncode, ok, f"`{words}` {more} said {p.stdout + p.stderr!r}; exit code")
        return p.stdout + p.stderr

    def records(self, bucket, prefix=""):
        lines = map(json.loads, self.run(f"export --jsonl -q -b {bucket}").splitlines())
        return {(r["key"], r.get("sort_key")): r for r in lines if r["key"].startswith(prefix)}

    def store(self, bucket, lines):
        self.run(f"import --jsonl -q -b {bucket} -",
                 stdin="".join(json.dumps(line) + "\n" for line in lines))

    def pins(self, bucket):
        return {keys: p["tag"] for keys, p in self.partitions(bucket).items() if not p["closed"]}


@contextlib.contextmanager
def before_its_writes(c, words, file, code=0):
    """Stops a partial restore as it opens the file for the second time. Yields its group."""
    need_strace()
    with subprocess.Popen(["strace", "-P", file, "-e", "trace=openat", "-e",
                           "inject=openat:signal=STOP:when=2", *c.line(words)], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True,
                          env={**os.environ, **rig.ENV, "ASAN_OPTIONS": "detect_leaks=0"}) as p:
        check(any("stopped by SIGSTOP" in line for line in p.stdout), "it was not stopped")
        try:
            yield p.pid
        finally:
            os.killpg(p.pid, signal.SIGCONT)
        said = p.stdout.read()
    equal(p.returncode, code, said)


def every_history_of_a_key_ends_right_in_every_mode(c):
    """A key's name is its history: what three runs hold, and what happens after them."""
    histories = ["".join(h) for h in itertools.product("-pd", repeat=4)]

    def write(step):
        for tenant in "acme:", "acme2:":
            c.store(b, [{"key": tenant + h, "value": str(step)} for h in histories
                        if h[step] == "p"])
            c.run(f"del -b {b} -", stdin="".join(f"{tenant}{h}\n" for h in histories
                                                 if h[step] == "d"))
    for b, layout, keys in (("missing", "--by list --kind strong", "--prefix acme:"),
                            ("overwrite", "--by hash --parts 2", "--start acme: --end b"),
                            ("replace", "--by range", "--prefix acme:")):
        folder = rig.scratch() / "shop"
        c.create(f"{b} {layout} --feed 1h")
        for step in range(3):
            write(step)
            c.run(f"backup {folder} -b {b}")
        saved = c.records(b, "acme:")
        write(3)
        live, others = c.records(b, "acme:"), c.records(b, "acme2:")
        unknown = {k: v for k, v in live.items() if k[0] == "acme:---p"}
        wanted = {**saved, **{"missing": live, "overwrite": unknown, "replace": {}}[b]}
        same = sum(live.get(k) == v for k, v in saved.items())
        delta = {"missing": len(saved.keys() - live), "unchanged": same,
                 "changed": len(saved.keys() & live) - same, "extra": len(live.keys() - saved),
                 "puts": sum(live.get(k) != v for k, v in wanted.items()),
                 "deletes": len(live.keys() - wanted)}
        restore = f"restore {folder} -b {b} --{b}"
        equal(c.told(f"{restore} {keys} --dry-run")["buckets"][0]["delta"], delta)
        has(c.run(f"{restore} --dry-run"), f"would write {2 * delta['puts']} records")
        done = c.told(f"{restore} {keys}")["buckets"][0]
        equal((done["puts"], done["deletes"]), (delta["puts"], delta["deletes"]))
        equal(c.records(b), {**wanted, **others})
        c.run(restore)
        equal({(k.replace("2", ""), s): r["value"] for (k, s), r in c.records(b, "acme2").items()},
              {k: r["value"] for k, r in wanted.items()})


def types_sort_keys_and_expiry_come_back_and_a_racing_write_wins(c):
    lines = [{"key": "a:hash", "type": "hash", "value": "1:a,1:b,", "expires_ms": LATER_MS},
             {"key": "a:set", "type": "set", "value": "1:a,1:b,"}, {"key": "a:raced", "value": ""},
             {"key": "a:k", "value": "1"}, {"key": "a:k", "sort_key": "s", "value": "2"},
             {"key": "a:ks", "value": "3", "expires_ms": LATER_MS}]
    for b in "lww", "strong":
        folder, own = rig.scratch() / "shop", lines if b == "strong" else lines[2:]
        restore = f"restore {folder} -b {b} --prefix a:"
        c.create(f"{b} --kind {b}")
        c.store(b, own)
        saved = c.records(b)
        c.run(f"backup {folder} -b {b}")
        c.run(f"del -b {b} --prefix a: --yes")
        raced = [{"key": key, "value": "1:a,1:b,"} for key in ("a:set", "a:raced")]
        with before_its_writes(c, restore + " --missing", file_of(folder, 1, b)):
            c.store(b, raced)
        equal(c.records(b), {**saved, **{(r["key"], None): r for r in raced}})
        c.store(b, [{"key": "a:ks", "value": "3"}, {"key": "a:k", "sort_key": "t", "value": ""}])
        c.run(f"admin bucket set {b} --ttl 1h")
        c.run(restore + " --replace")
        equal(c.records(b), saved)


def a_partial_run_is_never_taken_for_the_bucket(c):
    folder = rig.scratch() / "shop"
    backup, restore = f"backup {folder} -b p", f"restore {folder} -b p"
    c.create("p --feed 1h")
    c.store("p", [{"key": key, "value": "1"} for key in ("a:1", "b:1", "c:1")])
    saved = c.records("p")
    has(c.run(backup + " --prefix a:"), "only the keys with --prefix a:")
    c.run("put -b p a:2 1")
    has(c.run(f"restore {folder} --replace"), "restored: only the keys with --prefix a:")
    equal(c.records("p"), saved)
    c.run(backup + " --start b --end c:")
    c.refuses([(restore + " --replace", ERROR, "run 2 holds only those with --start b --end c:"),
               (f"restore {folder} --replace", ERROR, "no run holds all these keys"),
               (restore + " --prefix a --replace", ERROR, "no run holds all these keys"),
               (restore + " --prefix a:", REFUSED, "--missing writes only absent records"),
               (restore + " --prefix a:x --replace", REFUSED, "has no record with --prefix a:x"),
               (restore + " --prefix= --replace", USAGE, "an unset variable"),
               (restore + " --prefix a --prefix b", USAGE, "takes one value"),
               (restore + " --start b --end b", USAGE, "no key can be in this range"),
               (restore + " --missing --replace", USAGE, "excludes"),
               (restore + " --run 1 --at @1", USAGE, "excludes"),
               (restore + " --at @1", REFUSED, "holds no continuous backup"),
               (f"backup {folder} --prefix a", USAGE, "say which")])
    for keys in "", " --prefix a:", "", " --start b --end c:":
        c.run(backup + keys)
    equal([(manifest(folder, n)["format"], part(folder, n, "p")["parent"]) for n in range(1, 7)],
          [(3, 0), (3, 0), (1, 0), (3, 1), (1, 3), (3, 2)])
    equal(part(folder, 2, "p")["puts"], 1)
    listed = c.told(f"backup {folder} --list")["runs"]
    equal((listed[1]["keys"], listed[1]["needed"]), ({"start": "b", "end": "c:"}, True))
    c.run("del -b p a:1 b:1 c:1")
    has(c.says(restore), "run 6 is not used")
    equal(c.records("p"), saved)


def permissions_on_the_keys_suffice(c):
    folder = rig.scratch() / "shop"
    c.create("t --by list --listed acme,bolt --feed 1h")
    c.run("admin partitions pin t acme --on eu --yes")
    c.fill("t", "acme:", 3)
    c.fill("t", "bolt:", 3)
    c.run("admin role add acme")
    c.run("admin role grant acme read,write --bucket t --prefix acme:")
    c.run("admin user add ann --role acme")
    c.settle()
    saved, restore = c.records("t"), f"restore {folder} -b t --replace"
    c.says(f"backup {folder} -b t --prefix acme", user="ann", ok=DENIED)
    c.run(f"backup {folder} -b t")
    c.says(f"backup {folder} -b t --start acme:1 --end acme:2", user="ann")
    c.says(f"backup {folder} -b t --prefix acme:", user="ann")
    c.run("del -b t acme:1")
    c.says(restore + " --start acme:", user="ann", ok=DENIED)
    has(c.says(restore + " --prefix acme", ok=USAGE), "tenants with longer names")
    c.says(restore + " --prefix acme:", user="ann")
    equal(c.records("t"), saved)
    c.run(f"restore {folder} -b t --prefix acme: --as t2")
    equal((c.records("t2"), c.pins("t2")), (c.records("t", "acme:"), {"acme": "eu"}))
    c.run("admin trash --grace 1h")
    c.run("admin partitions drop t acme --yes")
    c.run("admin trash --grace off")
    has(c.says(restore + " --prefix acme:", ok=REFUSED), "undrop")
    has(c.says(restore + " --prefix acme:", user="ann", ok=DENIED),
        "must run `quoit admin partitions open t acme --on eu")


def an_archived_period_is_unreadable_until_all_of_it_is_back(c):
    place, before, after = (rig.scratch() / name for name in ("archive", "before", "after"))
    c.create("old --by time --every month")
    c.fill("old", "2020-03:", 5)
    c.run(f"backup {before} -b old")
    c.run("put -b old 2020-03 bare")
    saved, restore = c.records("old"), f"restore {place}/2020-03 -b old --prefix 2020-03"
    c.run(f"archive {place} -b old --older-than 90d")
    c.run(f"backup {after} -b old")
    has(c.says(f"restore {before} -b old --prefix 2020-03", ok=REFUSED), "is not its archive")
    said = c.says(f"restore {before} -b old --replace", ok=REFUSED)
    check("is not its archive" in said and "partitions open" not in said, said)
    has(c.says(f"restore {after} -b old --prefix 2020-03", ok=REFUSED), "from their archive")
    has(c.says(restore + ":1", ok=REFUSED), "only as a whole")
    with before_its_writes(c, restore, file_of(place / "2020-03", 1, "old"), -9) as group:
        os.killpg(group, signal.SIGKILL)
    check("2020-03" in c.pins("old"), "the period is not open")
    has(c.quoit(0, "count", "-b", "old", "2020-03").stderr, "archived")
    c.run(restore)
    equal(c.records("old"), saved)
    c.run(f"restore {after} -b old --replace")
    equal(c.records("old"), saved, "after a backup that lacks the period")
    c.run(f"restore {before} -b old --replace")
    equal(len(c.records("old")), len(saved) - 1)


@contextlib.contextmanager
def following(c, folder):
    """Yields a function that waits until the follower has caught up with a time in seconds."""
    with subprocess.Popen(c.line(f"backup {folder} -b users --follow -o jsonl"), env=rig.ENV,
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as p:
        try:
            yield lambda s: next(told["point_ms"] for told in map(json.loads, p.stdout)
                                 if told["caught_up_ms"] > s * 1000)
        finally:
            p.kill()


def moment(ms, hours=0):
    zone = datetime.timezone(datetime.timedelta(hours=hours))
    return datetime.datetime.fromtimestamp(ms / 1000, zone).isoformat(
        timespec="milliseconds").replace("+00:00", "Z")


def the_second_before_a_range_delete_comes_back_and_no_other_tenant_is_touched(c):
    def neighbours():
        return [c.told(f"get -b users {key}") for key in ("acme", "acme2:0", "acm:new")]
    folder = rig.scratch() / "shop"
    restore = f"restore {folder} -b users --prefix acme:"
    c.create("users --by list --kind strong --feed 1h")
    c.fill("users", "acme:", 200)
    c.fill("users", "acme2:", 2)
    with following(c, folder) as reach, \
            Repeating(lambda n: c.run(f"put -b users busy:{n} v")) as busy:
        reach(time.time())
        c.fill("users", "acme:1", 200, 2)
        c.run("del -b users acme:7 acme:8")
        c.run("put -b users acme:8 again")
        saved, point_ms = c.records("users", "acme:"), reach(time.time())
        second = point_ms // 1000 + 1
        wait_until("the next second", lambda: time.time() > second)
        c.run("del -b users --prefix acme: --yes")
        c.run("del -b users acme2:1")
        c.run("put -b users -", stdin="acme\tnew\nacme2:0\tnew\nacm:new\tnew\n")
        others = neighbours()
        reach(time.time())
        told = c.told(restore + " --missing --per-key --at", moment(second * 1000, 9))
    at_ms = told["buckets"][0]["at_ms"]
    check(point_ms <= at_ms <= second * 1000, told)
    equal(c.records("users", "acme:"), saved)
    equal((neighbours(), len(c.records("users", "acme2:")), len(c.records("users", "busy:"))),
          (others, 1, busy.n))
    said = c.says(restore + " --replace --per-key --at", moment(at_ms), TZ="KST-9")
    has(said, f"0 puts, as of {moment(at_ms)}. The state of {moment(at_ms)} is restored")
    has(c.says(f"{restore} --as whole --at @{second}"), f"The state of {moment(at_ms)} is restored")
    equal(c.records("whole"), saved)
    in_gap = time.time()
    with following(c, folder) as reach:
        reach(time.time())
    first, last = c.told(f"backup {folder} --list")["windows"]
    c.refuses([(f"{restore} --at @{in_gap}", REFUSED,
                f"{moment(first['to_ms'])} and {moment(last['from_ms'])}"),
               (f"{restore} --at @{second + 3600}", USAGE, "in the future"),
               (f"{restore} --at {moment(at_ms)[:-1]}", USAGE, "lacks a zone")])


def dropped_keys_are_opened_with_their_pins_also_with_a_node_dead(c):
    """Kills a node of the shared cluster."""
    cases = [("list", "--listed acme,bolt --parts 3", "acme", "acme:", "bolt"),
             ("range", "", "acme", "acme", "bolt"),
             ("time", "--every month", "2020-03", "2020-03", "2020-04")]
    folder, saved = rig.scratch() / "shop", {}
    for b, layout, name, _, other in cases:
        c.create(f"{b} --by {b} {layout} --feed 1h")
        c.fill(b, name + ":", 9)
        c.fill(b, other + ":", 9)
        c.run(f"admin partitions pin {b} {name} --on eu --yes")
        run = c.told(f"backup {folder} -b {b}")["run"]
        c.run(f"admin partitions drop {b} {other} --yes")
        saved[b] = run, c.records(b), c.pins(b)
        c.run(f"admin partitions drop {b} {name} --yes")
        c.run(f"backup {folder} -b {b}")
    c.stop([2], signal.SIGKILL)
    for b, _, _, prefix, _ in cases:
        run, records, pins = saved[b]
        restore = f"restore {folder} -b {b} --prefix {prefix}"
        has(c.says(restore, ok=REFUSED), "choose an earlier point")
        has(c.says(f"{restore} --run {run} --dry-run"), f"`quoit admin partitions open {b} ")
        c.run(f"{restore} --run {run}")
        equal((c.records(b), c.pins(b)), (records, pins))
        c.run(f"{restore} --run {run} --as {b}2")
        equal((c.records(b + "2"), set(c.pins(b + "2").values()) - {None}), (records, {"eu"}))


TESTS = [every_history_of_a_key_ends_right_in_every_mode,
         types_sort_keys_and_expiry_come_back_and_a_racing_write_wins,
         a_partial_run_is_never_taken_for_the_bucket, permissions_on_the_keys_suffice,
         an_archived_period_is_unreadable_until_all_of_it_is_back,
         the_second_before_a_range_delete_comes_back_and_no_other_tenant_is_touched,
         dropped_keys_are_opened_with_their_pins_also_with_a_node_dead]


def main():
    with Shop(3, tls=True) as c:
        for i in range(3):
            c.run(f"admin tag n{i} eu --yes")
        return run_all(chosen(TESTS, sys.argv[3:]), c)


if __name__ == "__main__":
    sys.exit(main())
