#!/usr/bin/python3
"""`quoit backup --consistent`, stopped between its buckets; and the age of the last backup.

    test_backup_consistent.py QUOITD QUOIT [NAME...]        prints TAP
"""

import signal
import subprocess
import sys

import rig
from backup_folder import manifest, part, records, stepped
from doors import READ, WRITE, grant
from harness import check, equal, has, main, wait_until

TORN = "may hold part of a transaction"
USAGE, DENIED, REFUSED, PARTIAL = 2, 7, 9, 10
DAY_S = 86400


class Bank(rig.Cluster):
    """Bucket a has a feed, and b has none."""

    def form(self):
        super().form()
        self.create("a --kind strong --by range --feed 1h")
        self.create("b --kind strong --by range")
        self.run("put -b a ann 100")
        self.run("put -b b bob 100")
        self.dir = self.root / "backup"

    def pay(self, to="-b b bob"):
        self.run("txn", stdin=f"add -b a ann -1\nadd {to} 1\n")

    def backup(self, *args, between=(), ok=0):
        """Each time that it has read bucket a, calls the next function of `between`."""
        left = list(between)

        def at_sync(name):
            if name.endswith("-a.token") and left:
                left.pop(0)()
        p = stepped([self.command, "-e", self.address(0), "-t", "60s", "backup", self.dir, *args],
                    at_sync)
        equal((p.returncode, left), (ok, []), p.stdout + p.stderr)
        return p

    def money(self, run, buckets="ab"):
        return sum(int(value) for b in buckets for value, _ in records(self.dir, run, b).values())

    def restore_says(self, *args):
        p = self.quoit(0, "restore", self.dir, "--overwrite", *args)
        equal(p.returncode, 0, p.stderr)
        return " ".join((p.stdout + p.stderr).split())


def a_transfer_between_two_buckets_is_whole_also_with_a_dead_node():
    with Bank() as c:
        has(c.backup(between=[c.pay]).stdout, "--consistent prevents that")
        equal(c.money(1), 201, "money without the barrier")
        p = c.backup("--consistent", between=[c.pay])
        has(p.stdout, "Run 2 is complete and consistent")
        has(p.stdout, f"Transactions were paused for {manifest(c.dir, 2)['pause_ms']} ms")
        equal((c.money(2), part(c.dir, 2, "a")["parent"]), (200, 1))
        c.stop([2], signal.SIGKILL)
        c.problem("down")
        c.backup("--consistent", "--full", between=[lambda: c.run(
            "txn", stdin="del -b a ann\nput -b a amy --sort s 90 --ttl 1h\nadd -b b bob 8\n")])
        (key, (_, expires_ms)), = records(c.dir, 3, "a").items()
        equal((key, bool(expires_ms), c.money(3)), ((b"amy", b"s"), True, 200))
        equal([r["consistent"] for r in c.told(f"backup {c.dir} --list")["runs"]],
              [False, True, True])
        check(TORN not in c.restore_says(), "a warning")
        c.backup("--consistent", "-b", "b")
        has(c.restore_says(), TORN)
        c.run(f"backup {c.dir} --consistent --exact", ok=USAGE)


def a_bucket_or_tenant_that_appears_meanwhile_is_included():
    with Bank(1) as c:
        def new_bucket():
            c.create("c --kind strong --by list --listed eu --only-listed --feed 1h")
            c.pay("-b c eu:1")

        def new_tenant():
            c.run("admin partitions open c us --yes")
            c.pay("-b c us:1")
        p = c.backup("--consistent", between=[new_bucket, new_tenant])
        has(p.stdout, "complete and consistent")
        equal((c.money(1, "c"), c.money(1, "abc"), p.stderr.count("again")), (2, 200, 2))


def keys_that_are_erased_and_reopened_meanwhile_are_read_again():
    with Bank(1) as c:
        def reopen():
            c.run("admin partitions drop a an --now --yes")
            c.run("admin partitions open a an --yes")
            c.pay()
        c.run("put -b a andy 7")
        has(c.backup("--consistent", between=[reopen]).stdout, "complete and consistent")
        c.run(f"restore {c.dir} -b a --as back")
        equal(c.run("export -b back -q"), c.run("export -b a -q"))


def after_five_failures_the_run_is_kept_and_marked():
    with Bank(1) as c:
        def restart():
            c.stop([0], signal.SIGKILL)
            c.start([0])
            c.wait_healthy()
        p = c.backup("--consistent", between=[restart] * 5, ok=PARTIAL)
        for said in (p.stdout, p.stderr, manifest(c.dir, 1)["torn"], c.restore_says("-q"),
                     c.run(f"backup {c.dir} --list")):
            has(said, TORN)
        equal(c.money(1), 200)


def a_torn_run_replaces_live_records_only_with_per_key():
    with Bank(1, tls=True) as c:
        c.add_user("rita", grant(READ))
        equal(c.quoit(0, "backup", c.dir, "--consistent", user="rita").returncode, PARTIAL)
        c.run("put k new")
        c.pay()
        for options in "--overwrite", "--replace --run 1", "--replace --dry-run":
            has(" ".join(c.run(f"restore {c.dir} {options}", ok=REFUSED).split()), TORN)
        equal((c.run("get k").strip(), c.run("get -b a ann").strip()), ("new", "99"))
        for options in "--missing", "-b a --as old", "-b default --replace":
            c.run(f"restore {c.dir} {options}")
        has(c.restore_says("--run", "1", "--per-key"), TORN)
        equal(c.run("get -b a ann").strip(), "100")


def large_values_are_copied_again_in_parts():
    with Bank(1) as c:
        def write():
            client = c.client()
            number = client.bucket("LIST")[b"a"]
            for i in range(48):
                client.txn(*({"kind": "UPDATE_PUT", "value": b"v" * 2**20,
                              "key": {"bucket": number, "partition_key": b"%d" % k}}
                             for k in (2 * i, 2 * i + 1)))
        has(c.backup("--consistent", between=[write]).stdout, "complete and consistent")
        equal(sum(value == b"v" * 2**20 for value, _ in records(c.dir, 1, "a").values()), 96)


def a_retired_bucket_is_covered_too():
    with Bank(1) as c:
        c.run("admin bucket copy b old --by hash --switch --yes")
        has(c.backup("--consistent", between=[c.pay]).stdout, "complete and consistent")
        equal((c.money(1), c.money(1, ["old"])), (200, 100))


def a_time_from_a_fast_clock_is_replaced():
    with rig.cluster(1, clocks={0: 30 * DAY_S}) as c:
        def note():
            c.client().call(bucket={"order": "BUCKET_NOTE_BACKUP", "ids": [1]})
            return c.status(0)["backup_ms"]
        ahead_ms = note()
        c.set_clock(0, 0)
        wait_until("the time goes back", lambda: note() < ahead_ms - 29_000 * DAY_S)


def a_range_of_keys_gets_no_other_keys():
    with Bank(1) as c:
        c.backup("--consistent", "-b", "a", "--prefix", "an", between=[lambda: c.pay("-b a zoe")])
        equal(records(c.dir, 1, "a"), {(b"ann", b""): (b"99", None)})
        equal(c.status(0)["backup_ms"], None, "the last backup of a whole bucket")


def a_reader_gets_a_plain_backup_and_a_warning():
    with Bank(1, tls=True) as c:
        c.add_user("rita", grant(READ))
        p = c.quoit(0, "backup", c.dir, "--consistent", "-q", user="rita")
        has(p.stderr, TORN)
        has(p.stderr, "`admin`")
        equal((p.returncode, c.money(1)), (PARTIAL, 200))
        check(c.status(0)["backup_ms"], "the backup is not recorded")
        equal(c.quoit(0, "backup", "--unmonitor", user="rita").returncode, DENIED)


def status_and_metrics_have_the_age_of_each_buckets_backup():
    with Bank(1, monitors=True) as c:
        def days():
            return {line.split('"')[1]: int(line.split()[1]) // DAY_S
                    for line in c.scrape(0).splitlines() if line.startswith("quoit_backup_age")}
        equal((days(), c.status(0)["backup_ms"]), ({}, None))
        history = c.told("admin history")
        c.client().call(bucket={"order": "BUCKET_NOTE_BACKUP", "backup_age_ms": 3000 * DAY_S,
                                "ids": [*c.client().bucket("LIST").values(), 99]})
        c.run(f"backup {c.dir} -b a")
        epoch = c.epoch(0)
        c.run(f"backup {c.dir} -b a")
        equal((c.epoch(0), c.told("admin history")["changes"]), (epoch, history["changes"]))
        c.run("admin bucket copy b b2 --by hash --switch --yes")
        c.stop()
        c.start()
        c.wait_healthy()
        equal(days(), {"default": 3, "a": 0, "b": 3})
        c.problem("backup_old", "was last backed up 3 days ago (and 1 more like it)")
        has(c.run("admin status"), "last backup: 3 d ago")
        c.run("admin status --check")
        c.run("backup --unmonitor -b default")
        c.run("admin bucket drop b --yes")
        wait_until("the note goes", lambda: not c.problems("backup_old"))
        equal(days(), {"a": 0})
        c.run("backup --unmonitor")
        equal(days(), {})


def a_dead_continuous_backup_shows_within_minutes():
    with Bank(1, monitors=True, clocks={0: 0}) as c:
        def minutes():
            return {line.split('"')[1]: int(line.split()[1]) // 60 for line in
                    c.scrape(0).splitlines() if line.startswith("quoit_restore_point_age")}

        def note(**fields):
            c.client().call(bucket={"order": "BUCKET_NOTE_RESTORE_POINT", **fields})
        equal((minutes(), c.status(0)["restore_point_ms"]), ({}, None))
        with subprocess.Popen([c.command, "-e", c.address(0), "backup", c.dir, "--follow", "-q",
                               "-b", "a"], env=rig.ENV) as follower:
            try:
                wait_until("the restore point is known", lambda: minutes() == {"a": 0})
            finally:
                follower.kill()
        has(c.run("admin status"), "last restore point: at most")
        epoch, history = c.epoch(0), c.told("admin history")["changes"]
        note()
        equal((c.epoch(0), minutes()), (epoch, {"a": 0}), "an early report, and b has no feed")
        c.set_clock(0, 360)
        wait_until("status warns", lambda: c.problems("backup_old"))
        c.problem("backup_old", "the last restore point of bucket a is 6 minutes old")
        equal(minutes(), {"a": 6})
        note()
        equal((minutes(), c.told("admin history")["changes"]), ({"a": 0}, history))
        c.run("backup --unmonitor")
        equal(minutes(), {})


def the_history_has_bulk_writes_and_bounds_them():
    with Bank(1, tls=True) as c:
        def asked():
            return [(change["asked"], change["by"].split("@")[0])
                    for change in c.told("admin history")["changes"]][n_before:]
        c.add_user("wes", grant(READ | WRITE, c.client().bucket("LIST")[b"a"], b"k"))
        n_before = len(c.told("admin history")["changes"])
        for key in "k1", "k2", "k3":
            c.run(f"put -b a {key} 1")
        for sql in "UPDATE a SET _value = '2' WHERE _key = 'k1'", "DELETE FROM a WHERE _key = 'no'":
            c.run("query --yes", sql)
        c.run("query --dry-run", "DELETE FROM a")
        c.run("del -b a --prefix no --yes")
        equal(asked(), [])
        c.run("query --yes", "DELETE FROM a WHERE _key IN ('ann', 'k3')")
        equal(c.quoit(0, "del", "-b", "a", "--prefix", "k2", "--yes", user="wes").returncode, 0)
        c.run("put -b a k2 1")
        for n in range(12):
            c.run("query --yes", f"UPDATE a SET _value = '{n + 3}'")
        equal(asked(), [("DELETE of 2 records in a", "root"), ("range delete in a", "wes"),
                        *[("UPDATE of 2 records in a", "root")] * 9])


main([a_transfer_between_two_buckets_is_whole_also_with_a_dead_node,
      after_five_failures_the_run_is_kept_and_marked,
      a_torn_run_replaces_live_records_only_with_per_key,
      status_and_metrics_have_the_age_of_each_buckets_backup,
      a_bucket_or_tenant_that_appears_meanwhile_is_included,
      a_retired_bucket_is_covered_too, large_values_are_copied_again_in_parts,
      a_range_of_keys_gets_no_other_keys, a_reader_gets_a_plain_backup_and_a_warning,
      a_time_from_a_fast_clock_is_replaced,
      keys_that_are_erased_and_reopened_meanwhile_are_read_again,
      the_history_has_bulk_writes_and_bounds_them,
      a_dead_continuous_backup_shows_within_minutes], sys.argv[3:])
