#!/usr/bin/python3
"""The trash, through the command. `sim --trash` has the races, and unit/core/test_trash.c the
steward's rules.

    test_trash.py QUOITD QUOIT QUOITD_OF_LEVEL_4 [NAME...]        prints TAP
"""

import shutil
import signal
import subprocess
import sys
from pathlib import Path

import rig
from client import QuoitError
from harness import check, equal, has, main, wait_until
from terminal import Terminal

QUOITD, QUOIT, QUOITD_4 = (Path(a).resolve() for a in sys.argv[1:4])
USAGE, NOT_FOUND, REFUSED = 2, 3, 9


class Cluster(rig.Cluster):
    def __init__(self, n=1, **options):
        super().__init__(n, monitors=True, programs=(QUOITD, QUOIT), **options)

    def form(self):
        super().form()
        self.admin("trash --grace 1h")

    def admin(self, line):
        """Returns when all nodes know of the change."""
        said = self.run("admin " + line)
        self.settle()
        return said

    def filled(self, name, options=""):
        self.admin(f"bucket create {name} {options}")
        for key in "eu:a", "us:b":
            self.run(f"put -b {name} {key}", '{"n":1}')

    def keys(self, bucket):
        return sorted(self.run(f"ls -b {bucket}").split())

    def trash(self):
        return self.told("admin trash")["trash"]

    def looked_up(self, bucket):
        return sorted(self.run("query -q", f"SELECT _key FROM {bucket} WHERE n = 1").split())


BOTH = ["eu:a", "us:b"]


def a_bucket_comes_back_with_its_indexes_and_limits():
    with Cluster() as c:
        for i, options in enumerate(["", "--kind strong", "--by range", "--by hash --kind strong"]):
            c.filled("b", options)
            c.admin("index create by_n -b b n --global")
            c.admin("limit set b --rate 9000")
            has(c.admin("bucket drop b --yes"), "to the trash")
            has(c.run("get -b b eu:a", ok=1), "no bucket b")
            for line in "bucket list", "index list", "limit list", "partitions", "status":
                check("b.trash" not in c.run(f"admin {line} -o json"), line)
            wait_until("it is counted", lambda: [t["records"] for t in c.trash()] == [2])
            c.admin("bucket create b")
            equal(c.keys("b"), [])
            has(c.run("admin bucket undrop b", ok=REFUSED), "--as")
            c.admin(f"bucket undrop b --as b{i}")
            equal(c.looked_up(f"b{i}"), BOTH)
            has(c.run(f"admin bucket show b{i}"), "by_n")
            has(c.run("admin limit list"), f"b{i}")
            has(c.admin("bucket drop b --now --yes"), "permanently")
            has(c.run("admin bucket undrop b", ok=NOT_FOUND), "not in the trash")


def drops_of_one_name_are_told_apart_after_a_restart():
    with Cluster() as c:
        for value in "123":
            c.admin("bucket create b")
            c.run("put -b b k", value)
            c.admin("bucket drop b --yes")
        before = [(t["id"], t["until_ms"]) for t in c.trash()]
        c.stop(number=signal.SIGKILL)
        c.start()
        c.wait_healthy()
        equal([(t["id"], t["until_ms"]) for t in c.trash()], before)
        has(c.run("admin status"), "3 drops can be undone")
        equal((c.total("quoit_trash_drops"), c.total("quoit_trash_grace_seconds")), (3, 3600))
        has(c.run("admin bucket undrop b", ok=REFUSED), "--id")
        c.admin(f"bucket undrop b --id {before[1][0]}")
        for line in "empty --yes", "empty b", "empty b --all --yes", "--grace 5", "--grace 400d":
            c.run(f"admin trash {line}", ok=USAGE)
        c.admin("trash empty b --dry-run")
        c.admin("trash --grace off")
        equal(len(c.trash()), 2)
        c.admin("trash empty b --yes")
        equal((c.trash(), c.run("get -b b k").strip()), ([], "2"))


def what_is_undropped_during_the_prompt_is_not_reported_as_erased():
    with Cluster() as c:
        c.filled("b")
        for code, words in (REFUSED, b"has changed"), (0, b"Erased"):
            c.admin("bucket drop b --yes")
            with Terminal([QUOIT, "admin", "trash", "empty", "b", "-e", c.address(0)]) as t:
                t.until(b"permanently")
                if code:
                    c.admin("bucket undrop b")
                t.type("yes\r")
                t.until(words)
                t.ends(code)
        equal(c.trash(), [])


def a_tenant_is_closed_until_it_comes_back():
    with Cluster(3) as c:
        for b in "lww", "strong":
            c.filled(b, f"--by list --kind {b}")
            c.admin(f"index create by_n -b {b} n --global")
            has(c.admin(f"partitions drop {b} us --yes"), "into the trash")
            equal((c.keys(b), c.looked_up(b)), (["eu:a"], ["eu:a"]))
            for level in "one", "quorum":
                c.run(f"get -b {b} us:b -c {level}", ok=NOT_FOUND)
            for line in f"put -b {b} us:b v", f"del -b {b} us:b":
                has(c.run(line, ok=REFUSED), "undrop")
            has(c.run(f"admin partitions open {b} us --yes", ok=REFUSED), "trash empty")
            equal([(t["keys"], t["records"]) for t in c.trash()], [("us", 1)])
            if b == "strong":
                c.admin(f"index rebuild by_n -b {b} --yes")
                has(c.run(f"txn -b {b} -", stdin="put eu:c 1\nput us:c 1\n", ok=REFUSED), "trash")
            for _ in range(2):
                c.admin(f"partitions undrop {b} us")
            equal((c.keys(b), c.looked_up(b)), (BOTH, BOTH))
            c.admin(f"partitions drop {b} us --yes")
            c.admin(f"partitions drop {b} us --now --yes")
            has(c.run(f"admin partitions undrop {b} us", ok=REFUSED), "not in the trash")
            c.admin(f"partitions open {b} us --yes")
            equal(c.keys(b), ["eu:a"])


def watchers_get_the_drop_and_then_the_keys_again():
    with Cluster() as c:
        c.filled("b", "--by list --listed us --feed 1h")
        token, old, out = (c.root / name for name in ("token", "old", "out"))

        def events(text):
            return [" ".join(line.split("\t")[:2]) for line in text.splitlines()]

        def resume(state):
            return events(c.run("watch -b b --prefix us: --once --state", state))

        resume(token)
        shutil.copy(token, old)
        with out.open("w") as file, subprocess.Popen(
                [QUOIT, "-e", c.endpoints, *"watch -b b --prefix us: --initial -q".split()],
                stdout=file, env=rig.ENV) as live:
            try:
                wait_until("it has listed", out.read_text)
                c.admin("partitions drop b us --yes")
                wait_until("the drop", lambda: events(out.read_text())[-1] == "drop us")
                equal(resume(token), ["drop us"])
                c.admin("partitions undrop b us")
                wait_until("the undrop", lambda: events(out.read_text())[-1] == "put us:b")
                equal((resume(token), resume(old)), (["put us:b"], ["drop us", "put us:b"]))
                c.admin("bucket drop b --yes")
                wait_until("it ends", live.poll)
            finally:
                live.kill()


def incremental_backups_follow_an_undrop():
    with Cluster() as c:
        c.filled("b", "--by list --feed 1h")
        c.run("backup", c.root / "backup")
        for i, (line, keys) in enumerate([
                ("partitions drop b us --yes", ["eu:a"]), ("partitions undrop b us", BOTH),
                ("bucket drop b --yes", None), ("bucket undrop b", BOTH)]):
            c.admin(line)
            c.run("backup", c.root / "backup")
            if keys:
                c.run(f"restore -b b --as r{i}", c.root / "backup")
                equal(c.keys(f"r{i}"), keys, line)


def either_side_of_a_cutover_comes_back():
    with Cluster() as c:
        c.filled("b")
        c.admin("bucket copy b old --by range --switch --yes")
        before = c.quoit(0, "admin", "bucket", "list").stderr
        has(before, "old is retired")
        for dropped, other in ("b", "old"), ("old", "b"):
            c.admin(f"bucket drop {dropped} --yes")
            equal(c.keys(other), BOTH)
            c.admin(f"bucket undrop {dropped}")
            equal((c.keys(dropped), c.quoit(0, "admin", "bucket", "list").stderr), (BOTH, before))


def the_trash_counts_for_no_quota():
    with Cluster() as c:
        c.filled("b", "--by list")
        c.run("put -b b us:large", "x" * 5000)
        c.admin("limit set b --quota 4KiB")

        def is_full():
            return c.quoit(0, "put", "-b", "b", "eu:c", "v").returncode != 0

        wait_until("it is full", is_full)
        c.admin("partitions drop b us --yes")
        wait_until("it has room", lambda: not is_full())


def the_steward_erases_what_is_due():
    with Cluster(steward_every="100ms", clock_trust="1s") as c:
        c.filled("b")
        c.admin("trash --grace 1s")
        c.admin("bucket drop b --yes")
        wait_until("it is erased", lambda: not c.trash())
        has(c.run("admin history"), "it has been in the trash for 1")


def a_role_names_its_bucket_in_the_trash():
    with Cluster(tls=True) as c:
        for line in ("bucket create orders", "role add clerk", "role grant clerk read -b orders",
                     "bucket drop orders --yes", "bucket create orders"):
            c.admin(line)
        for line in "role list", "role list -o json":
            has(c.admin(line), "orders (in the trash)")


def only_the_administrator_of_the_cluster_gets_around_it():
    with Cluster(tls=True) as c:
        c.admin("bucket create log --by time --every hour --keep 30d")
        c.admin("role add owner read,write,admin --bucket log")
        c.admin("user add ann --role owner")
        c.admin("trash --grace 1d")
        with c.client(0, "ann") as ann:
            log = c.told("admin bucket show log")["id"]
            keys = {"bucket": log, "prefix": b"2020-01-01T00:"}
            try:
                ann.call(fence={"order": "FENCE_ARCHIVE", "keys": keys, "generation": 1,
                                "archive_id": 1})
                check(False, "it has passed")
            except QuoitError as error:
                has(error.text, "bypasses the trash needs the permission `admin` for the")

        def as_ann(line):
            said = c.quoit(0, "admin", "bucket", *line.split(), "--yes", user="ann")
            return " ".join(said.stderr.split()) if said.returncode else "done"

        has(as_ann("drop log --now"), "bypasses the trash needs the permission `admin` for the")
        has(as_ann("set log --keep 2h"), "leave the trash before its grace period ends")
        equal([as_ann("set log --keep 31d"), as_ann("set log --steward off")], ["done"] * 2)
        has(as_ann("set log --steward on"), "leave the trash")
        c.admin("trash --grace 1h")
        equal([as_ann("set log --keep 2h --steward on"), as_ann("drop log")], ["done"] * 2)
        c.admin("bucket undrop log")
        c.admin("trash --grace off")
        equal([as_ann("drop log --now"), c.trash()], ["done", []])


def it_needs_level_6():
    with rig.Cluster(1, programs=(QUOITD_4, QUOIT)) as c:
        has(c.run("admin trash --grace 1h", ok=REFUSED), "level 6")


if __name__ == "__main__":
    main([a_bucket_comes_back_with_its_indexes_and_limits,
          drops_of_one_name_are_told_apart_after_a_restart, a_tenant_is_closed_until_it_comes_back,
          what_is_undropped_during_the_prompt_is_not_reported_as_erased,
          watchers_get_the_drop_and_then_the_keys_again, incremental_backups_follow_an_undrop,
          either_side_of_a_cutover_comes_back, the_trash_counts_for_no_quota,
          the_steward_erases_what_is_due,
          it_needs_level_6, only_the_administrator_of_the_cluster_gets_around_it,
          a_role_names_its_bucket_in_the_trash], sys.argv[4:])
