#!/usr/bin/python3
"""`quoit archive`, and `--archive` of query and export. The cases share a cluster of three.

    test_archive.py QUOITD QUOIT [NAME...]       prints TAP
"""

import itertools
import json
import shutil
import signal
import sys
import time

import rig
from harness import check, chosen, equal, has, run_all, wait_until
from rclone_gate import READ_BACK, UPLOAD, Held, call_number
from rig.object_store import remote
from terminal import PROMPT, Terminal

ERROR, USAGE, DENIED, REFUSED, PARTIAL, INTERRUPTED = 1, 2, 7, 9, 10, 130
DAYS = ["2020-01-09", "2020-01-10", "2020-01-12"]
FIRST, SECOND, LAST = DAYS
TODAY = time.strftime("%F", time.gmtime())
QUERIES = f"""
SELECT * FROM e
SELECT _key, n FROM e WHERE n > 50 AND tag = 't1'
SELECT _key, _sort FROM e LIMIT 70 OFFSET 40
SELECT tag, count(*), avg(n), min(_key) FROM e GROUP BY tag
SELECT _key, _sort FROM e ORDER BY n DESC LIMIT 9
SELECT count(*) FROM e WHERE _key >= '{FIRST}:k3' AND _key < '{LAST}:k2'
SELECT count(*) FROM e WHERE _key >= '{SECOND}'
SELECT count(*) FROM e WHERE _key LIKE '2020-01-1%'
SELECT n FROM e WHERE _key = '{SECOND}:long' AND _sort >= '0100'
SELECT * FROM e WHERE _key IN ('{LAST}:k1', '{FIRST}:k2', '{FIRST}:no', '{TODAY}:k3', '{FIRST}')
SELECT count(*) FROM e WHERE n IN ({", ".join(map(str, range(0, 4000, 3)))})
SELECT a._key, b.n FROM e a LEFT JOIN e b ON a.next = b._key WHERE a.tag = 't0'
SELECT a._key, b.n + 1 FROM e a JOIN e b ON a.next = b._key ORDER BY 1
SELECT count(*), sum(a.n * b.n) FROM e a JOIN e b ON a.tag = b.tag
SELECT substr(_key, 1, 10), count(DISTINCT n) FROM e GROUP BY 1 HAVING count(*) > 1
SELECT _key FROM e WHERE next = '{LAST}:k5' ORDER BY _key
""".strip().splitlines()


class Bucket:
    def __init__(self, c, name, days, options="", is_remote=False):
        self.c, self.name, self.folder = c, name, c.root / f"archive-{name}"
        self.place = f"rclone:far/{self.folder.name}" if is_remote else str(self.folder)
        self.line = f"archive -b {name} --older-than 30d {self.place}"
        c.run(f"admin bucket create {name} --by time --every day --ahead 1 {options}")
        for day in days:
            c.fill(name, f"{day}:k", 5)

    def archive(self, *more, ok=0):
        return self.c.run(self.line, *more, ok=ok)

    def held(self, condition):
        return Held([self.c.command, "-e", self.c.address(0), *self.line.split()],
                    rig.ENV, condition)

    def count(self, where="", place=None):
        return int(self.c.run(f"query --archive {place or self.place}",
                              f"SELECT count(*) FROM {self.name} {where}"))

    def is_unreadable(self, words, place=None):
        for line in (["export", "-b", self.name], ["query", f"SELECT * FROM {self.name}"],
                     ["query", f"SELECT count(*) + 1 FROM {self.name}"]):
            p = self.c.quoit(0, *line, "--archive", place or self.place)
            check(p.returncode == PARTIAL and FIRST not in p.stdout, f"{line}: {p}")
            has(" ".join(p.stderr.split()), words)

    def takes_write(self, key="new"):
        return self.c.quoit(0, "put", "-b", self.name, f"{FIRST}:{key}", "1").returncode == 0

    def damage(self):
        """Changes a bit of the newest copy of the first day."""
        file = max(self.folder.glob(f"{FIRST}/*/*.zst"))
        data = bytearray(file.read_bytes())
        data[len(data) // 2] ^= 1
        file.write_bytes(data)

    def ids(self):
        return [json.loads(f.read_text())["archive_id"]
                for f in sorted(self.folder.glob("*/*/manifest.json"))]


def records():
    days = [*DAYS, TODAY]
    for day, i in itertools.product(days, range(60)):
        yield {"key": f"{day}:k{i}", "value": json.dumps(
            {"n": i, "tag": f"t{i % 3}", "next": f"{days[i % 4]}:k{i + 3}"})}
    for i in range(4300):  # more than a page
        yield {"key": f"{SECOND}:long", "sort_key": f"{i:04}", "value": f'{{"n":{i}}}'}
    yield {"key": FIRST, "value": 'not "JSON"\n\\', "expires_ms": 4_000_000_000_000}
    yield {"key": f"{FIRST}:bytes", "value_b64": "/wD+"}
    yield {"key": f"{LAST}:empty", "value": ""}


def pages(c, options):
    rows, token = [], ""
    while token is not None:
        told = c.told(f"query {options}", "SELECT _key, _sort FROM e LIMIT 1500", "--page", token)
        rows, token = rows + told["rows"], told["page"]
    return rows


def a_scan_that_meets_an_archived_period_is_refused_whatever_it_has_read(c):
    Bucket(c, "scanned", [FIRST, TODAY]).archive()
    for line in ["count", "ls", "export"] * 5:
        p = c.quoit(0, *line.split(), "-b", "scanned")
        equal(p.returncode, REFUSED, f"{line} said {p.stderr}; exit code")
        has(p.stderr, "archive")
        check(line != "count" or not p.stdout, "it prints a number")


def queries_and_exports_give_the_same_rows_before_and_after(c):
    b = Bucket(c, "e", [], "--parts 2 --feed 1h")
    c.run("admin index create -b e by_tag .tag")
    c.run("admin index create -b e by_next .next --global")
    file = c.root / "e.jsonl"
    file.write_text("".join(json.dumps(r) + "\n" for r in records()))
    c.run(f"import -b e {file}")
    lines = [["query", "-o", "jsonl", q] for q in QUERIES] + [
        f"export -b e --jsonl {more}".split() for more in ("", f"--start {FIRST}:k3 --end {LAST}")]
    before, paged = [c.run(*line) for line in lines], pages(c, "")
    equal([p["period"] for p in c.told(b.line, "--dry-run")["periods"]], DAYS)
    check(not b.folder.exists(), "the dry run has written")
    equal([p["records"] for p in c.told(b.line)["periods"]], [62, 4360, 61])
    for line, rows in zip(lines, before):
        check(rows and c.run(*line, "--archive", b.place) == rows, f"{line} has other rows")
    check(pages(c, f"--archive {b.place}") == paged, "the pages differ")
    check(c.quoit(0, "query", QUERIES[0]).returncode > 0, "it reads without the archive")
    indexed = QUERIES[-1].replace("WHERE", "USE INDEX (by_next) WHERE")
    has(c.run(f"query --archive {b.place}", indexed, ok=REFUSED), "global indexes")
    equal(b.archive(), "No period is due.\n")
    with Terminal([c.command, "-e", c.address(0), "--archive", b.place]) as shell:
        shell.until(PROMPT)
        has(shell.enter("SELECT count(*) FROM e;"), str(len(paged)))
        shell.type("exit\r")
        shell.ends(0)


def a_missing_foreign_or_damaged_copy_fails_only_who_needs_it(c):
    b, other = Bucket(c, "lost", DAYS, "--kind strong"), Bucket(c, "other", [FIRST])
    b.archive()
    other.archive()
    b.is_unreadable("one of another bucket", other.place)
    has(c.quoit(0, "query", "--archive", b.place, "--max-temp", "0", "SELECT * FROM lost").stderr,
        "--max-temp")
    b.damage()
    b.is_unreadable(".jsonl.zst is")
    shutil.rmtree(b.folder / FIRST / "run-000001")
    b.is_unreadable("holds no copy")
    shutil.rmtree(b.folder / FIRST)
    b.is_unreadable(f"cannot read the archived period {FIRST}")
    equal(b.count(f"WHERE _key >= '{SECOND}'"), 10)


def a_period_is_restored_changed_and_archived_again(c):
    b, old = Bucket(c, "again", ["2020-01-08"]), c.root / "old"
    b.archive()
    c.fill("again", f"{FIRST}:k", 5)
    b.archive()
    equal(len(set(b.ids())), 1, "marks in the ring")
    shutil.copytree(b.folder, old)
    for n in (1, 2):
        c.run(f"restore {b.place} -b again --prefix {FIRST}")
        check(b.takes_write(n), "the restored period is read-only")
        equal(b.count(), 10 + n)
        if n == 1:
            shutil.rmtree(b.folder / FIRST)
        b.archive()
        equal(b.count(), 10 + n)
        b.is_unreadable("only an older copy", old)
        c.run(f"restore {old} -b again --prefix {FIRST}", ok=REFUSED)


def what_would_lose_or_leak_records_is_refused(c):
    c.run("admin tag n0 eu tag n1 eu tag n2 eu --yes")
    b, kept = Bucket(c, "pinned", [FIRST], "--on eu"), Bucket(c, "kept", [], "--keep 30d")
    c.refuses([(b.line, REFUSED, "is pinned to eu"), (b.line + " --on e,u", REFUSED, "pinned"),
               (kept.line, REFUSED, "retention of 30 d drops periods"),
               (b.line.replace("-b pinned", "-b default"), REFUSED, "has no periods"),
               (b.line.replace("30d", "30"), USAGE, "with its unit"),
               (b.line + " -c one", USAGE, "may lack writes"),
               (f"archive -b kept {b.place}", USAGE, "needs -b"),
               (b.line.replace(b.place, "/dev/null/x") + " --on eu", ERROR, "Not a directory")])
    has(b.archive("--on", "us,eu"), f"Archived {FIRST}: 5 records")
    has(c.run(f"query --yes --archive {b.place}", "DELETE FROM pinned", ok=USAGE), "read-only")


def a_rerun_goes_on_after_a_kill_at_each_step(c):
    b, n_records = Bucket(c, "killed", [FIRST], is_remote=True), 5
    for n in itertools.count(1):
        held = b.held(call_number(n))
        held.process.kill()
        code, said = held.finish()
        if code == 0:
            break
        equal(code, -signal.SIGKILL, said)
        equal(c.count("killed", FIRST), n_records)
        if n % 2:  # the copies so far become stale
            c.run(f"admin partitions unfence killed {FIRST}")
            wait_until("it takes writes", lambda: b.takes_write(n))
            n_records += 1
    check(len(b.ids()) > 1, "no kill came after the backup")
    equal(b.count(), n_records)


def nothing_is_erased_after_damage_ctrl_c_or_a_lifted_fence(c):
    b = Bucket(c, "failed", [FIRST], is_remote=True)
    faults = [(b.damage, ERROR), (lambda: held.process.send_signal(signal.SIGINT), INTERRUPTED),
              (lambda: c.run(f"admin partitions unfence failed {FIRST}"), REFUSED)]
    for fault, expected in faults:
        held = b.held(READ_BACK)
        check(not b.takes_write(), "there is no fence")
        fault()
        code, said = held.finish()
        equal(code, expected, said)
        has(said, "nothing of it was erased")
        wait_until("it takes writes", lambda: b.takes_write(expected))
    b.archive()
    equal(b.count(), 8)


def a_slow_rival_does_not_replace_the_copy_that_counts(c):
    b = Bucket(c, "rivals", ["2020-01-08"], is_remote=True)
    b.archive()
    c.fill("rivals", f"{FIRST}:k", 5)
    stale = b.held(UPLOAD)
    c.run(f"admin partitions unfence rivals {FIRST}")
    wait_until("it takes writes", b.takes_write)
    twin = b.held(UPLOAD)
    b.archive()
    for held in (twin, stale):
        code, said = held.finish()
        equal(code, 0, said)
    equal(b.count(), 11)
    c.run(f"restore {b.place} -b rivals --prefix {FIRST}")
    equal(c.count("rivals", FIRST), 6)


def a_period_on_a_remote_stays_in_the_trash_for_a_while(c):
    def n_trashed():
        return sum(item["bucket"] == "unsynced" for item in c.told("admin trash")["trash"])

    b = Bucket(c, "unsynced", [FIRST, SECOND], "--parts 2", is_remote=True)
    b.archive()
    equal((n_trashed(), b.count(), b.takes_write()), (2, 10, False))
    c.run(f"restore {b.place} -b unsynced --prefix {SECOND}")
    equal((n_trashed(), c.count("unsynced", SECOND)), (1, 5))
    shutil.rmtree(b.folder)
    c.run(f"admin partitions undrop unsynced {FIRST}")
    check(b.takes_write(), "the period is still marked")
    equal(c.count("unsynced", FIRST), 6)
    b.archive("--now")
    equal((n_trashed(), b.count()), (0, 11))


def a_dead_node_needs_quorum_and_a_user_needs_all_keys(_):
    with rig.cluster(3, tls=True) as c:
        b = Bucket(c, "down", [FIRST])
        c.run("admin role add some admin -b down")
        c.run(f"admin role grant some read -b down --prefix {FIRST}:k1")
        c.run("admin user add ann --role some")
        equal(c.quoit(0, *b.line.split(), user="ann").returncode, DENIED)
        c.stop([2], signal.SIGKILL)
        has(" ".join(b.archive("-t", "5s", ok=PARTIAL).split()), "`-c quorum` works")
        wait_until("it takes writes", b.takes_write)
        c.run(f"put -b down {FIRST}:brief 1 --ttl 5s")
        b.archive("-c", "quorum")
        wait_until("a record has expired in the archive", lambda: b.count() == 6)


# The odd ones are quick.
TESTS = [queries_and_exports_give_the_same_rows_before_and_after,
         a_rerun_goes_on_after_a_kill_at_each_step,
         a_missing_foreign_or_damaged_copy_fails_only_who_needs_it,
         nothing_is_erased_after_damage_ctrl_c_or_a_lifted_fence,
         a_period_is_restored_changed_and_archived_again,
         a_slow_rival_does_not_replace_the_copy_that_counts,
         what_would_lose_or_leak_records_is_refused,
         a_dead_node_needs_quorum_and_a_user_needs_all_keys,
         a_scan_that_meets_an_archived_period_is_refused_whatever_it_has_read,
         a_period_on_a_remote_stays_in_the_trash_for_a_while]


def main():
    with rig.cluster(3) as c:
        rig.ENV.update(remote("far", type="alias", remote=c.root), TMPDIR=str(c.root))
        return run_all(chosen(TESTS, sys.argv[3:]), c)


if __name__ == "__main__":
    sys.exit(main())
