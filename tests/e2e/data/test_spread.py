#!/usr/bin/python3
"""Keys that spread, through the command, the shell, both Python clients and the C library.

    test_spread.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE LIBRARY_SPREAD        prints TAP
"""

import json
import signal
import subprocess
import sys
from pathlib import Path

import rig
import murmur3
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from partition_nodes import ERROR, NOT_FOUND, USAGE, Repeating
from python_clients import connect_aio, load, raises
from terminal import PROMPT, Terminal

load(sys.argv[3])
import quoit  # noqa: E402

LONG_S = 60  # a timeout that no case reaches
MOST = 2**63 - 1


class Site(rig.Cluster):
    def connect(self, connect=quoit.connect, **options):
        return connect([f"{self.host}:{port}" for port in self.clients], timeout=LONG_S, **options)

    def says(self, line):
        """The stderr of a command that succeeds, on one line."""
        p = self.quoit(0, "-t", "60s", *line.split())
        equal(p.returncode, 0, p.stderr)
        return " ".join(p.stderr.split())


def derived(key, sort, n):
    """The rule of docs/reference/partitions.md."""
    return b"%s:~%02dof%d" % (key, murmur3.x64_128(sort, 0)[0] % n, n)


def sorts(scan):
    return [record.sort for record in scan]


def records_lie_where_the_manual_says_and_come_back_in_order(c):
    model = sorted([b"\0", b"\xff", b"1", b"1\0"] + [b"%03d" % i for i in range(0, 200, 5)])
    for connect, key, n in (quoit.connect, b"ann", 7), (connect_aio, b"bob", 100):
        with c.connect(connect) as db:
            for sort in model:
                db.put(key, sort + b"!", sort=sort, spread=n, ttl=3600 if sort == b"1" else None)
            equal(sorted((r.key, r.sort) for r in db.scan(prefix=key)),
                  sorted((derived(key, sort, n), sort) for sort in model))
            equal([(r.key, r.sort, r.value, bool(r.expires)) for r in db.scan(key, spread=n)],
                  [(key, sort, sort + b"!", sort == b"1") for sort in model])
            equal([db.get(key, sort="005", spread=other) for other in (n, n - 1, None)],
                  [b"005!", None, None])
    with c.connect() as db:
        for bounds, wanted in (({}, model), ({"prefix": "1"}, [s for s in model if s[:1] == b"1"]),
                               ({"sort_from": "050", "sort_to": "100"}, model[11:23])):
            equal(db.count("ann", spread=7, **bounds), len(wanted))
            for reverse in False, True:
                got, page = [], ""
                while page is not None:
                    scan = db.scan_keys("ann", spread=7, reverse=reverse, limit=9, page=page,
                                        **bounds)
                    some, page = sorts(scan), scan.page
                    check(len(some) == 9 or page is None, f"a short page has a token: {some}")
                    got += some
                equal(got, wanted[::-1] if reverse else wanted)
        scan = db.scan("ann", spread=7, limit=1)
        list(scan)
        for other in 8, None:
            raises(quoit.Invalid, "another query", list,
                   db.scan("ann", spread=other, page=scan.page))
        db.delete("ann", sort="005", spread=7)
        equal(db.delete_range("ann", sort_from="050", spread=7), len(model) - 11)
        equal(sorts(db.scan("ann", spread=7)), [s for s in model[:11] if s != b"005"])


def a_counter_has_shares_and_one_sum(c):
    for connect, key in (quoit.connect, "a"), (connect_aio, "b"):
        with c.connect(connect) as db:
            bank = db.bucket("bank")
            equal((bank.sum(key, spread=4), bank.get(key, spread=4)), (0, None))
            equal({bank.add(key, 2, spread=4) for _ in range(25)}, {None})
            check(len(list(bank.scan(prefix=key + ":~"))) > 1, "all adds went to one share")
            equal([bank.add(key, 5, sort="s", spread=4) for _ in range(2)], [5, 10])
            raises(quoit.Conflict, "", bank.add, key, sort="s", spread=4, if_at_least=11)
            equal((bank.sum(key, spread=4), sorts(bank.scan(key, spread=4))), (50, [b"s"]))
            raises(quoit.Invalid, "no condition", bank.add, key, -1, spread=4, if_at_least=1)
            raises(quoit.Invalid, "sort key", bank.put, key, "1", spread=4)
            raises(quoit.Invalid, "strong bucket", db.sum, key, spread=4)
            raises(quoit.Invalid, "from 2 to 100", bank.sum, key, spread=101)
            raises(quoit.Invalid, "one key", list, bank.scan(spread=4))
            raises(quoit.Invalid, "without --by range", db.bucket("ordered").add, key, spread=4)
            bank.delete(key, spread=4)
            equal(sorts(bank.scan(prefix=key + ":~")), [b"s"])
    with c.connect() as db:
        bank = db.bucket("bank")
        for shares, total in ((MOST, MOST, -MOST), MOST), ((-MOST, -MOST, MOST - 1), -MOST - 1):
            bank.put_many({f"big:~0{i}of3": str(share) for i, share in enumerate(shares)})
            equal(bank.sum("big", spread=3), total)
        bank.put("big:~02of3", "0")
        equal(raises(quoit.Invalid, "64 bits", bank.sum, "big", spread=3).code, "OVERFLOW")
        bank.put("big:~01of3", "many")
        equal(raises(quoit.Invalid, ":~01of3", bank.sum, "big", spread=3).code, "NOT_NUMBER")
        has(" ".join(c.run("get -b bank big --spread 3", ok=ERROR).split()), ":~01of3 holds no")


def the_command_and_the_shell_take_spread(c):
    lines = [f"put room --sort {i} v{i} --spread 8" for i in range(6)]
    lines += ["del room --sort 2 --spread 8", "use bank", "add likes 5 --spread 100",
              "add likes -2 --spread 100", "get likes --spread 100"]
    with Terminal([c.command, "-e", f"{c.host}:{c.clients[0]}", "-t", "60s"],
                  XDG_STATE_HOME=str(c.root)) as shell:
        shell.until(PROMPT)
        equal([shell.enter(line) for line in lines][-1], "3")
    equal(c.run("get room --sort 4 --spread 8"), "v4")
    *first, rest = map(json.loads,
                       c.run("scan room --spread 8 --reverse --limit 2 -o json").splitlines())
    equal([(r["key"], r["sort_key"]) for r in first], [("room", "5"), ("room", "4")])
    equal(c.run("scan room --spread 8 --reverse --page", rest["page"]), "3\tv3\n1\tv1\n0\tv0\n")
    equal(c.told("del room --all --spread 8")["deleted"], 5)
    equal(c.told("get -b bank likes --spread 100"), {"key": "likes", "found": True, "value": "3"})
    equal(c.told("del -b bank likes --spread 100"), {"key": "likes", "done": True})
    has(c.run("get -b bank likes --spread 100", ok=NOT_FOUND), "likes --spread 100: not found")


def what_has_no_meaning_is_refused(c):
    c.refuses([("put k v --spread 8", USAGE, "needs --sort"),
               ("expire -b bank k 1m --spread 8", USAGE, "needs --sort"),
               ("put k v --sort s --spread 1", USAGE, "from 2 to 100"),
               ("add -b bank k -1 --spread 8 --if-at-least 1", USAGE, "takes no --if-at-least"),
               ("del -b bank k --spread 8 --if-value 1", USAGE, "takes no --if-value"),
               ("get a b --sort s --spread 8", USAGE, "for one key"),
               ("del --prefix k --spread 8 --yes", USAGE, "one KEY"),
               ("ls --spread 8", USAGE, "quoit scan KEY --spread N"),
               ("get k --spread 8", ERROR, "records are named by --sort"),
               ("put -b ordered k v --sort s --spread 8", ERROR, "without --by range"),
               ("scan -b ordered k --spread 8", ERROR, "without --by range"),
               (f"put {'k' * 392} v --sort s --spread 10", ERROR, "--spread appends, is 401"),
               (f"scan {'k' * 392} --spread 10", ERROR, "--spread appends")])
    c.run(f"put {'k' * 391} v --sort s --spread 10")
    equal(c.run(f"scan {'k' * 391} --spread 10"), "s\tv\n")


def the_library_reads_small_pages_and_refuses_the_flag_elsewhere(c):
    done = subprocess.run([Path(sys.argv[4]).resolve(), f"{c.host}:{c.clients[0]}"],
                          capture_output=True, text=True, timeout=4 * START_S)
    equal(done.returncode, 0, done.stderr)


def pins_hold_and_one_partition_is_told_to_be_split(c):
    c.run("admin tag n2 eu")
    c.create("users --by list --listed eu,us --kind strong --replicas 1")
    c.run("admin partitions pin users eu --on eu --yes")
    advice = "quoit admin partitions split users eu --parts 8"
    has(c.says("add -b users eu 1 --spread 16"), advice)  # a key that is its own first part
    has(c.says("put -b users eu:ada v --sort 1 --spread 16"), advice)
    c.run(advice.removeprefix("quoit "), "--yes")
    c.settle()
    equal(c.says("put -b users eu:ada v --sort 2 --spread 16"), "")
    with c.connect() as db:
        users = db.bucket("users")
        for _ in range(40):
            users.add("eu", spread=16)
        homes = [users.explain(r.key).partitions[0] for r in users.scan(prefix="eu")]
        equal((users.sum("eu", spread=16), {tuple(p.nodes) for p in homes}), (41, {("n2",)}))
        check(len({p.number for p in homes}) > 1, "the shares lie in one partition")


def rights_hold(c):
    (c.root / "password").write_text("open-sesame")
    c.run("admin role add fans read,write --bucket bank --prefix star")
    c.run("admin role add guests read --bucket bank --prefix star")
    for user, role in ("fan", "fans"), ("guest", "guests"):
        c.run(f"admin user add {user} --role {role} --new-password-file {c.root}/password")
    c.settle()
    with c.connect(user="fan", password="open-sesame") as fan, \
            c.connect(user="guest", password="open-sesame") as guest:
        bank, seen = fan.bucket("bank"), guest.bucket("bank")
        bank.put("star", "hi", sort="1", spread=8)
        raises(quoit.Denied, "fan", bank.add, "moon", spread=8)
        raises(quoit.Denied, "fan", bank.sum, "moon", spread=8)
        raises(quoit.Denied, "fan", list, bank.scan("moon", spread=8))
        raises(quoit.Denied, "guest", seen.add, "star", spread=8)
        bank.add("star", 3, spread=8)
        equal((seen.sum("star", spread=8), sorts(seen.scan("star", spread=8))), (3, [b"1"]))


def no_add_is_lost_or_doubled_when_a_node_is_killed(c):
    done, unknown, sums = [], [], [0]
    with c.connect() as db:
        bank = db.bucket("bank")

        def add(_):
            try:
                done.append(bank.add("votes", spread=8))
            except quoit.OutcomeUnknown:
                unknown.append(None)

        def add_up(_):
            least = len(done)
            sums.append(bank.sum("votes", spread=8))
            check(sums[-1] >= max(least, sums[-2]), f"{sums[-2:]} after {least} adds")

        def goes_on():
            n_adds, n_sums = len(done) + 100, len(sums) + 2
            wait_until("adds and sums go on", lambda: len(done) > n_adds and len(sums) > n_sums)

        with Repeating(add), Repeating(add), Repeating(add), Repeating(add_up):
            goes_on()
            c.stop([1], signal.SIGKILL)
            goes_on()
            c.start([1])
        total = bank.sum("votes", spread=8)
        check(len(done) <= total <= len(done) + len(unknown), f"{total}, {len(done)}, {unknown}")
    c.settle()


def a_scan_ends_where_a_key_cannot_be_read_and_goes_on_later(c):
    c.create("lone --by hash --parts 6 --replicas 1")
    model = [b"%03d" % i for i in range(120)]
    with c.connect() as db:
        lone = db.bucket("lone")
        lone.put_many({(derived(b"k", sort, 60), sort): "" for sort in model})
        scan = lone.scan("k", spread=60, limit=50)
        equal(sorts(scan), model[:50])
        c.stop([2], signal.SIGKILL)
        p = c.quoit(0, "-t", "3s", "scan", "-b", "lone", "k", "--spread", "60", "--page", scan.page)
        equal(p.stdout, "", "what follows a gap")
        check(p.returncode != 0, "the gap is not told")
        has(p.stderr, scan.page)
        c.start([2])
        c.settle()
        equal(sorts(lone.scan("k", spread=60, page=scan.page)), model[50:])


def a_scan_follows_a_switch(c):
    c.create("old")
    with c.connect() as db:
        old = db.bucket("old")
        for sort in "abc":
            old.put("k", "", sort=sort, spread=5)
        c.run("admin bucket copy old new --by hash --parts 2 --switch --yes")
        c.run("put -b old k v --sort d --spread 5")
        equal(sorts(old.scan("k", spread=5)), [b"a", b"b", b"c", b"d"])


# scripts/test runs every other one.
TESTS = [records_lie_where_the_manual_says_and_come_back_in_order,
         no_add_is_lost_or_doubled_when_a_node_is_killed,
         a_counter_has_shares_and_one_sum,
         a_scan_ends_where_a_key_cannot_be_read_and_goes_on_later,
         the_command_and_the_shell_take_spread,
         pins_hold_and_one_partition_is_told_to_be_split,
         what_has_no_meaning_is_refused,
         a_scan_follows_a_switch,
         the_library_reads_small_pages_and_refuses_the_flag_elsewhere,
         rights_hold]

if __name__ == "__main__":
    with Site(3) as site:
        site.settle()
        site.run("admin bucket create ordered --by range --kind strong")
        site.create("bank --kind strong")
        sys.exit(run_all(chosen(TESTS, sys.argv[5:]), site))
