#!/usr/bin/python3
"""What watches, backups and mirrors do after all nodes were put back to a snapshot.

    test_snapshot.py QUOITD QUOIT [CASE...]        prints TAP
"""

import shutil
import signal
import sys

import rig
from harness import check, equal, has, main, wait_until
from two_clusters import Mirror, records, run_mirror, wait_equal

REFUSED = 9


def restart(c, meanwhile=lambda i: None, number=signal.SIGTERM):
    c.stop(number=number)
    for i in range(len(c.processes)):
        meanwhile(i)
    c.start()
    c.wait_healthy()


def take_snapshot(c):
    restart(c, lambda i: shutil.copytree(c.data(i), c.root / f"snapshot{i}"))


def put_back(c):
    def replace(i):
        shutil.rmtree(c.data(i))
        shutil.copytree(c.root / f"snapshot{i}", c.data(i))
    restart(c, replace)


def tokens_from_after_the_snapshot_are_refused_and_no_others():
    def watch(name, i=0):
        return a.quoit(i, "watch", "--direct", "--once", "--initial", "--state", folder / name)

    folder = rig.scratch()
    with rig.Cluster(4) as a, rig.Cluster(1) as b:
        a.run("admin bucket set default --feed 1h")
        a.run("put kept 1")
        equal(watch("before").returncode, 0)
        take_snapshot(a)
        restart(a)
        a.run("del kept")
        a.run("put undone 1")
        for _ in range(2):
            equal(watch("after").returncode, 0)
            a.run("backup", folder / "runs")
            check("Comparing" not in run_mirror(a, b, "--once"), "a restart has voided the token")
            restart(a, number=signal.SIGKILL)
        put_back(a)
        for n_restarts in range(4):  # until the restored nodes have made more starts and writes
            a.fill("default", f"new{n_restarts}-", 10)
            for i in range(4):
                equal((watched := watch("after", i)).returncode, REFUSED, watched.stderr)
                has(" ".join(watched.stderr.split()), "put back to a snapshot")
            restart(a)
        equal(watch("before").returncode, 0)
        has(run_mirror(a, b, "--once"), "Comparing default")
        equal(records(b, "default"), records(a, "default"))
        has(" ".join(a.run("backup", folder / "runs").split()), "snapshot")
        b.run("restore -b default --as restored", folder / "runs")
        equal(records(b, "restored"), records(a, "default"))


def a_mirror_that_was_killed_before_its_checkpoint_compares():
    with rig.Cluster(1) as a, rig.Cluster(1) as b:
        a.run("put kept 1")
        with Mirror(a, b) as m:
            m.says("Caught up")
            take_snapshot(a)
            a.run("put undone 1")
            wait_equal(a, b)
            m.kill()
        put_back(a)
        run_mirror(a, b, "--switch")
        equal(b.run("ls").split(), ["kept"])


def a_running_mirror_follows_the_source_back_to_an_older_ring():
    with rig.Cluster(1) as a, rig.Cluster(1) as b, Mirror(a, b) as m:
        a.run("put kept 1")
        m.says("Caught up")
        take_snapshot(a)
        for name in "undone", "too":
            a.create(f"{name} --feed 1h")
        a.run("del kept")
        wait_equal(a, b)
        put_back(a)
        wait_equal(a, b)
        a.run("put later 1")
        wait_until("it follows", lambda: b.run("ls").count("\n") == 2)
        m.stop()


def a_continuous_backup_follows_it_back_too():
    def has_restored(keys):
        b.quoit(0, "restore", "-b", "default", "--replace", folder)
        return sorted(b.run("ls").split()) == keys

    folder = rig.scratch() / "runs"
    with rig.Cluster(1) as a, rig.Cluster(1) as b:
        a.run("put kept 1")
        follower = rig.Process([a.command, "-e", a.endpoints, "backup", folder, "--follow"],
                               rig.scratch() / "follow.log", rig.ENV)
        try:
            wait_until("it has begun", lambda: has_restored(["kept"]))
            take_snapshot(a)
            a.create("undone --feed 1h")
            a.run("del kept")
            a.run("put undone 1")
            wait_until("it has the lost writes", lambda: has_restored(["undone"]))
            put_back(a)
            a.run("put later 1")
            wait_until("it has undone them", lambda: has_restored(["kept", "later"]))
        finally:
            follower.end()


if __name__ == "__main__":
    main([tokens_from_after_the_snapshot_are_refused_and_no_others,
          a_mirror_that_was_killed_before_its_checkpoint_compares,
          a_running_mirror_follows_the_source_back_to_an_older_ring,
          a_continuous_backup_follows_it_back_too], sys.argv[3:])
