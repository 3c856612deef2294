#!/usr/bin/python3
"""`quoit backup` against three nodes with TLS. backup_folder.py reads what it has written.

    test_backup.py QUOITD QUOIT SOURCE        prints TAP
"""

import base64
import functools
import json
import os
import random
import resource
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import rig
from backup_folder import (all_files, apply, file_of, lines, manifest, part, records,
                           rewrite_manifest, run_folder, stepped)
from harness import START_S, check, chosen, equal, free_port, has, run_all, wait_until
from json_reference import documented
from partition_nodes import row
from terminal import CLEAN, PROMPT, Terminal

SOURCE = Path(sys.argv[3]).resolve()
ERROR, USAGE, CONFLICT, UNREACHABLE, DENIED, REFUSED, PARTIAL = 1, 2, 4, 5, 7, 9, 10
INTERRUPTED = 130


class Shop(rig.Cluster):
    folder_now = None  # of the case's backup

    def line(self, *args, user="root"):
        return [str(self.command), "-e", f"{self.host}:{self.clients[0]}", "-t", "60s", "--tls",
                str(self.folder_of(user)), "backup", str(self.folder_now), *args]

    def backup(self, *args, ok=0, user="root", env=None, **options):
        return ended(subprocess.run(self.line(*args, user=user), capture_output=True, text=True,
                                    timeout=START_S, env={**CLEAN, **(env or {})}, **options), ok)

    def why_full(self, *args):
        """Makes a run. {bucket: why it is full, or None}"""
        told = json.loads(self.backup(*args, "-o", "json").stdout)
        return {b["name"]: b["why_full"] for b in told["buckets"]}

    def bucket(self, name, *options, feed="1h"):
        """Without options it has one partition, which is quickly read."""
        self.create(f"{name} --feed {feed}", *(options or ["--by", "hash"]))

    def holds(self, run, *buckets):
        """The backup as of this run equals the buckets."""
        for name in buckets:
            exported = self.run(f"export --jsonl -q -b {name}").split("\n")[:-1]
            equal(records(self.folder_now, run, name),
                  functools.reduce(apply, map(json.loads, exported), {}), f"records of {name}")

    def needed(self):
        runs = json.loads(self.backup("--list", "-o", "json").stdout)["runs"]
        return [r["run"] for r in runs if r["needed"]]


def ended(p, code):
    equal(p.returncode, code, f"{p.args[7:]} said {p.stdout + p.stderr!r}; exit code")
    return p


def case(test):
    """Gives it the path of a folder, and drops its buckets afterwards."""
    @functools.wraps(test)
    def run(c):
        c.folder_now = rig.scratch() / "shop"
        try:
            test(c, c.folder_now)
        finally:
            for bucket in c.told("admin bucket list")["buckets"][1:]:
                c.run("admin bucket drop --yes", bucket["bucket"])
    return run


def odd_lines(n):
    rng = random.Random(1)

    def b64(data):
        return base64.b64encode(data).decode()
    made = [{"key_b64": b64(b"%d" % i + b"\xfe" * (i % 5)),
             "sort_key_b64": b64(b"\xff" * (i % 3)),
             "value_b64": b64(rng.randbytes(i % 300))} for i in range(n)]
    made += [{"key": 'a"\n', "value": '\0,"deleted":true}\n', "expires_ms": 4000000000000},
             {"key": "large", "value_b64": b64(rng.randbytes(400_000))}]
    return "".join(json.dumps(line) + "\n" for line in made)


# ---- what a run holds ----


@case
def a_run_holds_every_kind_of_bucket_to_the_byte(c, folder):
    kinds = {"Plain": (["--kind", "lww"], "off"), "plain": (["--kind", "strong"], "1h"),
             "ranged": (["--by", "range", "--at", "3,6"], "1h"),
             "hashed": (["--by", "hash", "--parts", "3"], "off")}
    for name, (options, feed) in kinds.items():
        c.bucket(name, *options, feed=feed)
        c.run(f"import --jsonl -b {name} -", stdin=odd_lines(300))
    said = c.backup(umask=0).stdout
    has(said,
        "Run 1 is complete: default 0 records (full: it has no change feed) Plain 302 records")
    has(said, "ranged 302 records (full: it is the first run)")
    c.holds(1, "default", *kinds)
    equal(part(folder, 1, "ranged")["definition"]["scheme"], "range")
    names = list(all_files(folder))
    equal(len({name.lower() for name in names}), len(names), "names that differ without case")
    for path in folder, *folder.rglob("*"):
        equal(path.stat().st_mode & 0o777, 0o700 if path.is_dir() else 0o600, f"mode of {path}")
    has(c.backup("--verify").stdout, "The backup is intact: 1 run,")


@case
def the_json_has_the_names_of_its_page(c, _):
    of_run, of_verify = list(documented(SOURCE, "Backups")), list(documented(SOURCE, "verify"))
    told, listed, checked = (json.loads(c.backup(*args, "-o", "json").stdout)
                             for args in ([], ["--list"], ["--verify"]))
    equal([*told, *(f"buckets[].{name}" for name in told["buckets"][0])], of_run)
    equal(listed, {"runs": [{**told, "needed": True}]})
    equal(list(checked), of_verify)


@case
def later_runs_hold_changes_deletes_and_drops(c, folder):
    c.bucket("orders", "--kind", "lww")
    c.bucket("users", "--by", "list", "--listed", "eu,us", "--kind", "strong")
    c.fill("orders", "k", 500)
    for prefix in "eu:", "us:":
        c.fill("users", prefix, 20)
    c.backup()
    c.run("put -b orders k1 new --ttl 1h")
    c.run("del -b orders k2")
    c.run("admin partitions drop users us --yes")
    c.run("admin partitions open users us --yes")
    c.settle()
    c.run("put -b users us:new 1")
    said = c.backup().stdout
    has(said, "orders 2 changes users")
    has(said, "and 1 drop")
    check({"key": "k2", "deleted": True} in lines(folder, 2, "orders"), "the delete has its line")
    c.holds(2, "orders", "users")
    has(c.backup().stdout, "orders 0 changes")
    c.holds(3, "orders", "users")


@case
def a_full_run_says_why(c, folder):
    def why(*args):
        told = c.why_full("-b", "b", *args)["b"]
        c.holds(len(list(folder.glob("run-*"))), "b")
        return told
    c.backup()
    c.bucket("b", feed="off")
    c.fill("b", "k", 3)
    equal(why(), "it has no change feed")
    c.run("admin bucket set b --feed 1h")
    equal((why(), why(), why("--full")),
          ("it had no change feed in run 2", None, "--full was given"))
    c.run("admin bucket set b --feed off")
    c.run("del -b b k0")
    c.run("admin bucket set b --feed 1h")
    has(why(), "feed")
    c.run("admin bucket drop b --yes")
    c.bucket("b")
    equal(why(), "the name refers to a different bucket than in run 6")
    c.bucket("new")
    equal(c.why_full(),
          {"default": "it has no change feed", "b": None, "new": "it is new in the backup"})


@case
def a_token_that_is_too_old_makes_a_full_run(c, folder):
    c.bucket("b", feed="1s")
    c.fill("b", "k", 3)
    c.backup("-b", "b")
    c.run("del -b b k0")

    def is_full():
        shutil.rmtree(run_folder(folder, 2), ignore_errors=True)
        return c.why_full("-b", "b")["b"]
    wait_until("the token is too old", is_full)
    equal(part(folder, 2, "b")["why_full"],
          "the resume token is too old: deletes since then have been purged")
    c.holds(2, "b")


@case
def a_bucket_may_go_or_come_anew_during_a_run(c, folder):
    for name in "anew", "gone", "late":
        c.bucket(name)
        c.fill(name, "old", 2)
    waiting = {"002-anew.token", "003-gone.token"}

    def meddle(name):
        if name == "002-anew.token" and name in waiting:
            c.run("admin bucket drop anew --yes")
            c.bucket("anew", feed="off")
            c.fill("anew", "new", 1)
        elif name in waiting:
            c.run("admin bucket drop gone --yes")
            c.run("admin bucket drop late --yes")
        waiting.discard(name)
    has(ended(stepped(c.line(), meddle), 0).stderr, "the bucket gone was dropped meanwhile")
    equal([b["name"] for b in manifest(folder, 1)["buckets"]], ["default", "anew"])
    equal(sorted(p.name for p in run_folder(folder, 1).glob("0*")),
          ["001-default.jsonl.zst", "002-anew.jsonl.zst"])
    c.holds(1, "anew")


@case
def a_switch_during_a_run_begins_the_bucket_anew(c, folder):
    c.bucket("b")
    c.bucket("copy", "--by", "range")
    c.fill("b", "k", 3)
    waiting = {"001-b.token"}

    def switch(name):
        if name in waiting:
            waiting.clear()
            c.run("admin bucket copy b copy --switch --yes")
            c.run("del -b b k0")
    ended(stepped(c.line("-b", "b"), switch), 0)
    equal(part(folder, 1, "b")["definition"]["scheme"], "range")
    c.backup()
    c.holds(2, "b", "copy")
    equal([len(records(folder, 2, name)) for name in ("b", "copy")], [2, 3], "records")


@case
def exact_repeats_until_two_passes_agree(c, folder):
    for name in "from", "to":
        c.bucket(name, "--kind", "strong", "--by", "hash")
    c.bucket("plain", feed="off")
    c.fill("from", "k", 50)
    n_moves = 0

    def move(name):  # after `from` is read, and before `to` is
        nonlocal n_moves
        if name == "002-from.token" and n_moves < 3:
            n_moves += 1
            c.run("txn", stdin="add -b from sum -1\nadd -b to sum 1\n")
    has(ended(stepped(c.line("--exact"), move), 0).stdout, "Run 1 is complete and exact")
    equal(n_moves, 3, "transactions")
    c.holds(1, "from", "to", "plain")
    before = all_files(folder)

    def write(name):
        if name == "002-from.token":
            c.run("put -b plain k same")
    has(ended(stepped(c.line("--exact"), write), CONFLICT).stderr,
        "in each of 8 attempts, most recently in the bucket plain. Pause the writers")
    equal(all_files(folder), before)
    acts = [lambda: c.run("put -b plain brief 1 --ttl 1500ms"),
            lambda: wait_until("it has expired", lambda: c.count("plain", "brief") == 0)]
    p = stepped(c.line("--exact"), lambda name: name == "002-from.token" and acts.pop(0)() and None)
    equal(ended(p, 0).steps.count("002-from.token"), 2, "passes that write, with an expiry between")


@case
def rights_decide_what_a_run_may_hold(c, folder):
    c.bucket("b")
    c.run("admin user add looker --role reader")
    for name, *grant in ("part", "--prefix", "eu:"), ("whole",):
        c.run(f"admin role add {name} read -b b", *grant)
        c.run(f"admin user add {name} --role {name}")
    c.settle()
    has(c.backup("-b", "b", user="part", ok=DENIED).stderr, "may not read all keys of the bucket b")
    has(c.backup(user="whole", ok=DENIED).stderr, "bucket default. -b backs up one bucket")
    check(not folder.exists(), "a refused backup has made its folder")
    c.backup("-b", "b", user="whole")
    has(c.backup(user="looker").stderr, "users")
    c.backup("--no-users")
    c.backup("-b", "b")
    has(c.backup().stdout, "It also holds ")
    equal([bool(manifest(folder, run)["users"]) for run in range(1, 6)], [False] * 4 + [True])
    has((run_folder(folder, 5) / "users.json").read_text(), "looker")
    equal(part(folder, 5, "b")["parent"], 4, "parent")

    def narrow(name):
        if name.endswith(".token"):
            c.run("admin user revoke whole whole")
            c.settle()
    has(ended(stepped(c.line("-b", "b", user="whole"), narrow), DENIED).stderr, "may not read")


# ---- failures ----


@case
def files_and_folders_are_synced_before_the_run_counts(c, _):
    c.bucket("b")
    p = ended(stepped(c.line("-b", "b")), 0)
    equal(p.steps[1:], ["001-b.jsonl.zst", "001-b.token", "manifest.json", "run-000001.unfinished",
                        "rename", "shop"])
    equal(p.steps[0], c.folder_now.parent.name, "the first sync")


@case
def a_run_that_is_stopped_or_killed_never_counts(c, folder):
    c.bucket("b")
    c.backup("-b", "b")
    c.fill("b", "k", 3)
    before = all_files(folder)
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        p = stepped(c.line(), lambda name, n=number: n if "default" in name else None)
        has(ended(p, INTERRUPTED).stderr, "interrupted; nothing of this run is kept")
        equal(all_files(folder), before)
    for step in "002-b.jsonl.zst", "manifest.json", "run-000002.unfinished":
        p = stepped(c.line(), lambda name, s=step: signal.SIGKILL if name == s else None)
        equal((p.returncode, p.steps[-1]), (-signal.SIGKILL, step))
        check((folder / "run-000002.unfinished").exists(), "the unfinished run is left")
        equal(c.needed(), [1])
    has(c.backup("-b", "b").stdout, "Run 2 is complete: b 3 changes")
    equal(sorted(os.listdir(folder)), ["quoit-backup.lock", "run-000001", "run-000002"])
    equal(len(os.listdir(run_folder(folder, 2))), 3, "files of the run")


@case
def a_second_backup_is_refused_and_readers_are_not(c, _):
    c.backup()
    said = []

    def again(name):
        if name == "manifest.json":
            said.append(c.backup(ok=CONFLICT).stderr + c.backup("--verify").stdout)
    ended(stepped(c.line(), again), 0)
    has(said[0], "another backup is writing to")
    has(said[0], "intact: 1 run")
    has(c.backup("--verify").stdout, "intact: 2 runs")


@case
def a_full_or_failing_disk_leaves_the_earlier_runs_whole(c, folder):
    c.bucket("b")
    c.backup("-b", "b")
    c.run("import --jsonl -b b -", stdin=odd_lines(0))
    before = all_files(folder)
    p = c.backup("-b", "b", ok=ERROR,
                 preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (100_000, 100_000)))
    has(p.stderr, "File too large")
    has(p.stderr, "nothing of this run is kept, and the earlier runs are as they were")
    equal(all_files(folder), before)
    for n in range(1, 6):
        p = ended(stepped(c.line("-b", "b"), inject=f"fsync:error=ENOSPC:when={n}"), ERROR)
        has(p.stderr, "No space left on device. Free some space")
        equal(all_files(folder), before, f"files after sync {n} has failed")
    has(ended(stepped(c.line(), inject="/^mkdir:error=EROFS"), ERROR).stderr, "Read-only file")
    c.backup("-b", "b")
    c.holds(2, "b")


def flip(path):
    content = bytearray(path.read_bytes())
    content[len(content) // 2] ^= 1
    path.write_bytes(content)


@case
def damage_is_found_and_not_built_upon(c, folder):
    for name in "a", "b":
        c.bucket(name)
        c.fill(name, name, 5)
    sound, other = folder.with_name("sound"), folder.with_name("other")
    c.backup()
    folder.rename(other)
    c.backup()
    c.backup()
    first, a, b = run_folder(folder, 1), file_of(folder, 1, "a"), file_of(folder, 1, "b")
    token = file_of(folder, 2, "a", "token")
    folder.rename(sound)

    def outside(m):
        m["buckets"][1]["lines"]["file"] = "../run-000001/" + a.name
    for damage, sentence in [
            (lambda: os.truncate(a, a.stat().st_size - 1), "is cut off: it has"),
            (lambda: flip(a), "is changed: its checksum is wrong"),
            (lambda: flip(token), ".token is changed"),
            (a.unlink, a.name + " is missing"),
            (lambda: a.unlink() or os.mkfifo(a), "is not a regular file"),
            (lambda: shutil.copy(b, a), a.name + " is c"),
            (lambda: flip(first / "manifest.json"), "manifest.json is cut off or changed"),
            ((first / "manifest.json").unlink, "manifest.json is missing"),
            (lambda: shutil.rmtree(first), "has no run 1"),
            (lambda: shutil.copytree(run_folder(other, 1), first, dirs_exist_ok=True),
             "is another run with that number"),
            (lambda: shutil.copy(first / "manifest.json", run_folder(folder, 2)),
             "belongs to run 1"),
            (lambda: rewrite_manifest(folder, 2, outside), "manifest.json is cut off or changed"),
            (lambda: rewrite_manifest(folder, 2, lambda m: m["buckets"][1].update(parent=2)),
             "manifest.json is cut off or changed")]:
        shutil.copytree(sound, folder)
        damage()
        p = c.backup("--verify", "-o", "json", ok=ERROR)
        has(p.stderr, "is DAMAGED")
        has(" ".join(json.loads(p.stdout)["faults"]), sentence)
        has(c.backup("-b", "a", "-q").stderr, "The bucket is read in full")
        equal(len(records(folder, 3, "a")), 5, "records")
        equal(part(folder, 3, "a")["why_full"], "an earlier run is damaged or missing")
        shutil.rmtree(folder)
    shutil.copytree(sound, folder)
    for stray in folder / ".DS_Store", folder / "notes.txt", first / "._manifest.json":
        stray.write_text("x")
    equal(c.why_full("-b", "a"), {"a": None}, "a sound copy")
    flip(first / "users.json")
    has(c.backup("--verify", ok=ERROR).stderr, "users.json is changed")
    c.backup("--verify", "-b", "a")
    rewrite_manifest(folder, 3, lambda m: m.update(format=4))
    for args, code in [([], REFUSED), (["--full"], REFUSED), (["--verify"], ERROR),
                       (["--list"], ERROR)]:
        has(c.backup(*args, ok=code).stderr, "has the format of a later version of quoit")


@case
def a_partition_without_quorum_leaves_no_run(c, folder):
    c.bucket("b")
    c.backup()
    before = all_files(folder)
    c.stop([2], signal.SIGKILL)
    try:
        c.run("put -b b k 1")
        c.backup()
        c.holds(2, "b")
        shutil.rmtree(run_folder(folder, 2))
        c.stop([1], signal.SIGKILL)
        wait_until("n0 is alone", lambda: c.status(0)["nodes_up"] == 1)
        for args in [], ["-b", "b"]:
            has(c.backup(*args, "-t", "8s", ok=PARTIAL).stderr, "INCOMPLETE")
            equal(all_files(folder), before)
    finally:
        c.start([i for i in (1, 2) if c.processes[i].poll() is not None])
        c.settle()


# ---- the folder ----


@case
def the_list_tells_which_runs_may_be_deleted(c, folder):
    c.bucket("a")
    c.bucket("b")
    for args, needed in [([], [1]), ([], [1, 2]), (["--full", "--no-users"], [1, 2, 3]),
                         (["--full"], [4]), (["-b", "a"], [4, 5]), (["-b", "a", "--full"], [4, 6]),
                         ([], [4, 6, 7])]:
        c.backup(*args)
        equal(c.needed(), needed, f"needed after {args}")
    screen = c.backup("--list").stdout
    row(screen, "5", r"\S+Z", "a", "changes", "0", r"\d\S* \w+", "no")
    row(screen, "7", r"\S+Z", "3", "both", "0", r"\d\S* \w+", "yes")
    for run in 5, 3, 2, 1:
        shutil.rmtree(run_folder(folder, run))
        c.backup("--verify")
    equal(c.why_full("-b", "b"), {"b": None})
    runs = json.loads(c.backup("--list", "-b", "b", "-o", "json").stdout)["runs"]
    equal([r["run"] for r in runs], [4, 7, 8])


@case
def a_folder_of_something_else_is_refused(c, folder):
    folder.mkdir()
    (folder / "lost+found").mkdir()
    (folder / "thesis.txt").write_text("mine")
    has(c.backup(ok=REFUSED).stderr, "holds thesis.txt, and no backup")
    equal(all_files(folder), {"lost+found": None, "thesis.txt": b"mine"})
    has(c.backup("--verify", ok=ERROR).stderr, "holds no backup")
    (folder / "thesis.txt").rename(folder / ".hidden")
    c.backup()
    c.folder_now = run_folder(folder, 1)
    has(c.backup("--list", ok=ERROR).stderr, "name the folder above it")
    c.folder_now = folder / ".hidden"
    has(c.backup(ok=ERROR).stderr, "Not a directory")


@case
def another_cluster_begins_anew_in_the_folder(c, folder):
    c.bucket("b")
    c.backup("-b", "b")
    with rig.cluster(1) as other:
        ended(other.quoit(0, "admin", "bucket", "create", "b"), 0)
        ended(other.quoit(0, "admin", "bucket", "set", "b", "--feed", "1h"), 0)
        p = ended(other.quoit(0, "backup", str(folder), "-t", "60s"), 0)
        has(c.backup("--list").stderr, "run 1 is from another cluster than the newest. Keep it")
        restore = functools.partial(other.quoit, 0, "restore", str(folder), "-t", "60s")
        has(ended(restore(), 0).stderr, "for that cluster's records give --run 1")
        ended(other.quoit(0, "backup", str(folder), "-t", "60s", "-b", "b"), 0)
        has(ended(restore(), 0).stdout, "Bucket default: 0 puts, as of run 2 of ")
        equal(ended(restore("--run", "2"), 0).stderr, "")
        ended(other.quoit(0, "put", "k", "v"), 0)
        has(ended(restore(), REFUSED).stderr, "default has records: restore it under")
    has(p.stderr, "is from another cluster. From now on a restore takes this cluster's records")
    has(p.stdout, "b 0 records (full: the last run is from another cluster)")


@case
def mistakes_are_told_and_make_no_folder(c, folder):
    for args, code, sentence in [
            (["--verify", "--list"], USAGE, "--list"), (["--list", "--full"], USAGE, "--full"),
            (["-c", "one"], USAGE, "quorum or all"), (["-b", "../x"], USAGE, "name of a bucket"),
            (["-b", "nothing"], ERROR, "there is no bucket nothing"),
            (["-b", "a", "-b", "default"], USAGE, "-b takes one bucket"),
            (["--list"], ERROR, "No such file"),
            (["-e", f"{c.host}:{free_port()}"], UNREACHABLE, "no node answers")]:
        has(c.backup(*args, ok=code).stderr, sentence)
    for c.folder_now, sentence in ("s3://b/x", "no URL"), ("-", "or stream"), ("~/x", "whole path"):
        has(c.backup(ok=USAGE, cwd=folder.parent).stderr, sentence)
    for c.folder_now in "nas:/srv/x", "nas:", "nas:~/x", "ann@nas:x", "nas::x", "[fd00::1]:/x":
        has(c.backup(ok=USAGE, cwd=folder.parent).stderr, "names a host")
    c.folder_now = folder
    equal(list(folder.parent.iterdir()), [], "folders that were made")
    p = c.backup("-q", env={"QUOIT_BUCKET": "default", "QUOIT_CONSISTENCY": "one"})
    equal(p.stdout, "")
    has(p.stderr, "only the bucket default, which QUOIT_BUCKET names")
    has(c.backup("--verify", "-b", "x", ok=ERROR).stderr, "holds a bucket x")
    with Terminal(c.line("--verify")) as terminal:
        terminal.until(rb"verify +\[[#-]+\].*\x1b\[KThe backup is intact")
        terminal.ends(0)


@case
def a_folder_that_may_lie_elsewhere_than_meant_gets_a_warning(c, folder):
    def said(path, *args):
        c.folder_now = path
        return c.backup("-b", "b", "-q", *args, cwd=folder.parent).stderr
    c.bucket("b")
    has(said("./nas:/x"), "the parent folder ./nas: does not exist")
    for path in "nas:/x", "nas:x":
        has(said(path), f"{path} is a folder in the working directory")
    equal([said("nas:/x", "--verify"), said("./nas:/y/"), said("2026-12-30T03:00:00")], [""] * 3)


@case
def what_would_make_a_restore_refuse_is_reported(c, folder):
    def verified(change):
        rewrite_manifest(folder, 1, lambda m: change(m, m["buckets"][1]))
        p = c.backup("--verify", "-o", "json")
        told = json.loads(p.stdout)
        for warning in told["warnings"]:
            has(p.stderr, warning)
        return " ".join(told["warnings"]), told["needs"]

    def intervals(n, **more):
        return [{"low": f"{i:05}" if i else "", **more} for i in range(n)]
    c.bucket("b", "--by", "range", "--kind", "strong")
    p = c.backup("--no-users")
    equal((p.stderr, "A restore needs" in p.stdout), ("", False))
    equal(verified(lambda m, b: b["definition"].update(
        intervals=intervals(2, tag="eu"), indexes=[{"name": "i", "path": ".a", "tag": "ssd"}])),
        ("", ["nodes with the tags eu, ssd"]))
    for change, words in (
            (lambda m, b: b["definition"].update(intervals=intervals(15361)), "room for 15,360"),
            (lambda m, b: b["definition"].update(intervals=intervals(20001)), "more than 20,000"),
            (lambda m, b: b["definition"].update(scheme="spiral"), "b needs a later version"),
            (lambda m, b: m["buckets"].extend({**m["buckets"][0], "name": f"b{i}"}
                                              for i in range(256)), "257 buckets")):
        has(verified(change)[0], words)
    c.run("admin user add ann")
    has(c.backup().stdout, "A restore needs an administrator over TLS or loopback")
    c.run("admin user drop ann --yes")
    (run_folder(folder, 2) / "users.json").unlink()
    has(c.backup("--no-users", "-q").stderr, "a restore needs --no-users")


def versions_of_a_clock_that_was_ahead_need_a_reset_of_fencing_tokens(_):
    folder, reset = rig.scratch() / "shop", "--reset-fencing-tokens"

    def warned(line):
        return ended(c.quoit(0, "-t", "60s", "-q", *line.split()), 0).stderr
    with rig.cluster(1, clocks={0: 365 * 86400}) as c:
        c.create("locks --kind strong --by hash --feed 1h")
        c.run("put -b locks k 1")
        c.stop([0])
        c.set_clock(0, 0)
        c.start([0])
        c.wait_healthy()
        c.run("put -b locks k 2")
        for more in "", "", "--verify":  # the second run is incremental
            has(warned(f"backup {folder} -b locks {more}"), f"a restore needs {reset}")
        restore = f"restore {folder} -b locks --as restored"
        has(c.run(restore, ok=REFUSED), f"add {reset}")
        has(warned(f"{restore} {reset}"), "tokens are then lower")
        switch = "admin bucket copy --by range --switch --yes locks"
        with Terminal([str(c.command), "-e", f"{c.host}:{c.clients[0]}", *switch.split(),
                       "given-up"]) as t:
            t.until(reset.encode())
            t.type("\x03")
            t.ends(INTERRUPTED)
        has(warned(f"{switch} old {reset}"), "tokens are then lower")
        equal([c.run(f"get -b {name} k") for name in ("restored", "locks")], ["2", "2"])
        equal(warned(f"backup {folder} -b locks"), "", "warnings after the switch")


@case
def the_bucket_of_the_shell_does_not_pass_for_all(c, folder):
    c.bucket("b")
    c.backup("-b", "default")
    with Terminal(c.line()[:-2]) as terminal:
        terminal.until(PROMPT)
        terminal.enter("use b")
        has(terminal.enter(f"backup {folder}"), "only the bucket b, which the shell is in")
        has(terminal.enter(f"backup {folder} --verify"), "intact: 2 runs")
        has(terminal.enter(f"backup {folder} --verify -b b"), "intact: 1 run")
        has(terminal.enter(f"restore {folder} --dry-run"), "only the bucket b is restored")


TESTS = [a_run_holds_every_kind_of_bucket_to_the_byte, the_json_has_the_names_of_its_page,
         later_runs_hold_changes_deletes_and_drops,
         a_full_run_says_why, a_token_that_is_too_old_makes_a_full_run,
         a_bucket_may_go_or_come_anew_during_a_run, a_switch_during_a_run_begins_the_bucket_anew,
         exact_repeats_until_two_passes_agree,
         rights_decide_what_a_run_may_hold, files_and_folders_are_synced_before_the_run_counts,
         a_run_that_is_stopped_or_killed_never_counts,
         a_second_backup_is_refused_and_readers_are_not,
         a_full_or_failing_disk_leaves_the_earlier_runs_whole, damage_is_found_and_not_built_upon,
         the_list_tells_which_runs_may_be_deleted, a_folder_of_something_else_is_refused,
         another_cluster_begins_anew_in_the_folder, mistakes_are_told_and_make_no_folder,
         the_bucket_of_the_shell_does_not_pass_for_all,
         a_folder_that_may_lie_elsewhere_than_meant_gets_a_warning,
         what_would_make_a_restore_refuse_is_reported,
         versions_of_a_clock_that_was_ahead_need_a_reset_of_fencing_tokens,
         a_partition_without_quorum_leaves_no_run]


def main():
    with Shop(tls=True, purge_age="2s") as c:
        c.settle()
        return run_all(chosen(TESTS, sys.argv[4:]), c)


if __name__ == "__main__":
    sys.exit(main())
