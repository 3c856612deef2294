#!/usr/bin/python3
"""Every subcommand and data operation, while one node of three is dead.

The tables below have a row for each, and docs/reference/failures.md must list exactly those that
are refused. A new subcommand, or a new action of one, fails this test until it has a row.
test_redis_twin.py has the case that sends every Redis command.

    test_dead_node.py QUOITD QUOIT QUOITD_OF_LEVEL_4 SOURCE [NAME...]        prints TAP
"""

import datetime
import json
import re
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import rig
from gateway import Gateway, key_path
from harness import check, equal, has, main, wait_until
from terminal import Terminal

QUOITD, QUOIT, QUOITD_4, SOURCE = (Path(a).resolve() for a in sys.argv[1:5])
DEAD = 2
NOW = datetime.datetime.now(datetime.timezone.utc)
TODAY, EARLIER = (str((NOW - datetime.timedelta(days)).date()) for days in (0, 5))
FILES = {"schema.yaml": "buckets:\n  declared: {by: hash, parts: 2, feed: 1h, limits: [rate: 9]}\n"
                        "roles:\n  declared: [{allow: read, bucket: declared}]\n",
         "table.csv": "id,name\n1,one\n2,two\n", "password": "open sesame\n",
         "transfer": "add eu:ann -1\nadd eu:bob 1\nget eu:bob\n"}

# A row is `[EXIT CODE] WORDS [-> a part of the output]`. The rows of a table run in order.
SETUP = """
admin tag n0 eu first tag n1 eu tag n2 eu last --yes
admin bucket create shared --feed 1h
admin bucket create locks --kind strong
admin bucket create ranged --by range --at m --feed 1h
admin bucket create listed --by list --listed eu --only-listed --kind strong --feed 1h
admin bucket create hashed --by hash --parts 2 --feed 1h
admin bucket create daily --by time --every day --keep 30d --feed 1h
admin bucket create single --by range --replicas 1 --on first
admin bucket create lost --by range --replicas 1 --on last
"""
# Run on each kind of bucket, with a key prefix {p} that it accepts.
KINDS = {"shared": "eu:", "ranged": "eu:", "listed": "eu:", "hashed": "eu:", "daily": TODAY + ":"}
DATA = """
put {p}a '{{"n":1}}' --ttl 1h
put {p}b --sort 1 first
get {p}a -> {{"n":1}}
get {p}a -c one
ttl {p}a
scan {p}b -> first
ls {p} -> {p}a
count {p} -> 2
query "SELECT _key FROM {b} WHERE n = 1" -> {p}a
watch --initial --once --state {root}/{b}.token -> {p}a
put {p}c new
watch --once --state {root}/{b}.token -> {p}c
export --jsonl -> first
put {p}d '{{"n":2}}'
query "DELETE FROM {b} WHERE n = 2" --yes -> Deleted 1 row
10 del {p}b --all -> the replicas on n2 were not read
10 del --prefix {p}c --yes -> Deleted 1 record
del {p}a
3 get {p}a
"""
STRONG = """
put -b listed eu:ann 10 --if-absent
4 put -b listed eu:ann 10 --if-absent
add -b listed eu:ann 5 -> 15
add -b listed eu:hits 1 --spread 4
expire -b listed eu:ann 1h
persist -b listed eu:ann
patch -b listed eu:doc --increment n=7 --upsert --returning -> :7
4 patch -b listed eu:doc --increment n=1 --where n=8
del -b listed eu:doc --where n=7
txn -b listed {root}/transfer
get -b listed eu:ann -> 14
lock -b locks l -- echo held -> held
"""
PARTITIONS = """
3 get -b listed us:a
admin partitions open listed us --on eu --yes
put -b listed us:a v
admin partitions show listed -> us
admin partitions drop listed us --yes
admin partitions open listed us --yes
3 get -b listed us:a
put -b daily {earlier}:late overdue
admin partitions split ranged --at t --yes
admin partitions merge ranged --start m --yes
admin partitions unfence ranged
admin partitions forget daily --all --yes
admin partitions pin ranged --all --on eu --yes
10 admin partitions pin single --all --on last --yes -> is pending
admin status -> cannot move yet
admin job -> n2 is down
admin job pause
admin job resume
admin job limit 10
admin job least 1
admin job slots 2
admin job cancel
10 admin job watch -> cancelled
admin partitions pin single --all --on first --yes
"""
DEFINITIONS = """
admin bucket create new --by hash --parts 2 --on eu
admin bucket set new --ttl 1d --feed 1h
import -b new {root}/table.csv --key id --types auto
admin bucket show new
admin bucket list -> new
admin index create by_id -b new .id
admin index create by_name -b new .name --global
admin index rebuild by_id -b new
admin index show by_id -b new -> ready
admin index list -> by_name
query "SELECT id FROM new WHERE name = 'two'" -> 2
admin index drop by_name -b new --yes
admin limit set new --quota 1GiB --rate 9000
admin limit list -> new
admin limit remove new
admin bucket copy new copied --by range --yes
admin bucket resume new
backup {root}/backup -b new
backup {root}/backup -b new --exact
backup {root}/backup -b new --consistent
backup --unmonitor
admin bucket drop new --yes
archive -b daily --older-than 20d {root}/archive -c quorum -> No period is due
restore {root}/backup -b new
count -b new -> 2
admin trash --grace 1h
admin partitions drop new --all --yes
admin partitions undrop new --all
admin bucket drop new --yes
admin trash list -> new
admin bucket undrop new
count -b new -> 2
admin bucket create trashed
admin bucket drop trashed --yes
admin trash empty trashed --yes
admin trash --grace off
admin schema export -> buckets:
admin schema apply {root}/schema.yaml -> Done: 4 changes
2 dev -- true -> starts its own node
"""
TO_ANOTHER_CLUSTER = "mirror -b locks --once"
ACCESS = """
admin role add app read --bucket shared
admin role grant app write --bucket shared
admin role revoke app write --bucket shared
admin role list -> app
admin user add ann
admin user grant ann app
admin user password ann --new-password-file {root}/password
admin user limit ann 100
admin user list -> ann
admin user revoke ann app
whoami -> root
cert user ann --dir {certs}
cert revoke user ann --yes --dir {certs}
cert node n8 127.0.0.1 --dir {certs}
cert revoke node n8 --yes --dir {certs}
cert token n9 127.0.0.1 --file {root}/token --dir {certs}
cert crl --dir {certs}
cert show --dir {certs}
cert init n0 127.0.0.1 --dir {root}/other
cert node n1 127.0.0.1 --dir {root}/other
cert authority --next --dir {root}/other
admin user drop ann --yes
admin role drop app --yes
"""
TOOLS = """
ping
where eu:a -> n2
bench --keys 10 --clients 1 --duration 100ms --warmup 0s --assert errors=0
simulate {root}/table.csv --key id --nodes 3
admin status -> PENDING purging in
admin hot keys
admin hot partitions
admin hot buckets
admin hot users
admin slow
admin clients
admin jobs
admin history -> listed
admin upgrade
admin recover -> nothing to recover
3 admin promote --yes -> no such standby
admin heal -> fewer than three nodes
10 admin compact -> n2 was not compacted
admin heal off
admin heal --after 1h
admin maintenance n2 --for 1h -> n2 is in maintenance
admin maintenance n2 off -> No node
"""
# On three nodes with three replicas, `weight` and `balance` move nothing. The last row ends the
# outage.
MEMBERS = """
admin tag n1 ssd --yes
admin untag n1 ssd --yes
admin weight n0 2 --yes
admin balance --yes
admin remove n2 add n3 tag n3 eu last --dry-run
admin add n4 --spare --yes
admin replace n2 n3 tag n3 eu last --yes
"""
# By the words in the manual's table. The last two need other clusters.
REFUSED = {
    "--consistency all": """8 get eu:a --consistency all -> Down: n2
                            8 put -b locks a v --consistency all -> Down: n2""",
    "admin bucket copy --switch":
        "9 admin bucket copy hashed other --by range --switch --yes -> n2 is down",
    "admin add": "9 admin add n3 --yes -> n2 is down",
    "admin balance --by": "9 admin balance --by size --yes -> n2 is down",
    "admin partitions open": """admin partitions drop lost --all --yes -> n2 is down
                                9 admin partitions open lost --all --yes -> n2 is down""",
    "admin remove": "9 admin remove n2 --yes -> replicas",
    "admin drain": "9 admin drain n1 add n3 tag n3 eu --yes -> n2 is down",
    "mirror --switch": "9 mirror -b locks --switch --to {to} -> n2 of the source is down",
    "admin weight": "9 admin weight n0 2 --yes -> n2 is down",
    "admin upgrade": "9 admin upgrade 6 --yes -> n2 is not up",
}
ON_A_TERMINAL, PROMPT = "top", b"> "
AS_A_SERVER = "gateway"
REDIS = [(("SET", "k", "v"), "OK"), (("GET", "k"), b"v"), (("INCR", "n"), 1),
         (("HSET", "h", "f", "v"), 1), (("SADD", "s", "m"), 1), (("DEL", "k", "n"), 2),
         (("DBSIZE",), 2)]


class Secure(rig.Cluster):
    """Its certificates come from `quoit cert`, whose subcommands need that directory."""

    def __init__(self):
        super().__init__(3, redis=True, programs=(QUOITD, QUOIT))
        self.certs = self.root / "certs"
        for i in range(5):
            self.run(f"cert {'node' if i else 'init'} n{i} {self.host} --dir", self.certs)
        self.authority = self.certs

    def folder(self, i):
        return self.certs / f"nodes/n{i}"

    def folder_of(self, user):
        return self.certs / "users" / user


def parse(table):
    """Yields (exit code, command line, part of the output)."""
    for row in table.strip().splitlines():
        code, line, says = re.fullmatch(r"\s*(?:(\d+) )?(.*?)(?: -> (.*))?", row).groups()
        yield int(code or 0), line, says or ""


def failures_of(c, table, bucket=None):
    """Runs all rows, so that one run shows every failure."""
    places = {"root": c.root, "certs": c.root / "certs", "earlier": EARLIER, "b": bucket,
              "p": KINDS.get(bucket)}
    failures = []
    for code, line, says in parse(table):
        words = shlex.split(line.format(**places))
        words += ["-b", bucket] if bucket and words[0] != "query" else []
        try:
            done = c.quoit(0, *words)
            equal(done.returncode, code, f"it said {done.stdout + done.stderr!r}; exit code")
            has(done.stdout + done.stderr, says.format(**places))
        except (AssertionError, subprocess.TimeoutExpired) as error:
            failures.append(f"quoit {shlex.join(words)}: {error}")
    return failures


def kill_a_node(c, n_up=2):
    c.stop([DEAD], signal.SIGKILL)
    for i in range(DEAD):
        wait_until(f"n{i} sees it down", lambda i=i: c.status(i).get("nodes_up") == n_up)


def everything_works_or_is_refused_as_listed():
    with Secure() as c:
        for name, content in FILES.items():
            (c.root / name).write_text(content)
        c.settle()
        equal(failures_of(c, SETUP), [], "the setup")
        c.settle()
        c.candidates(2)
        kill_a_node(c)
        failures = [f for bucket in KINDS for f in failures_of(c, DATA, bucket)]
        for table in STRONG, *list(REFUSED.values())[:-3], PARTITIONS, DEFINITIONS, ACCESS, TOOLS:
            failures += failures_of(c, table)
        check(not failures, "\n".join(failures))
        with rig.cluster(1, programs=(QUOITD, QUOIT)) as standby:
            has(c.run(TO_ANOTHER_CLUSTER, "--to", standby.endpoints), "Caught up")
            equal(failures_of(c, REFUSED["mirror --switch"].format(to=standby.endpoints)), [])
        with c.resp() as redis:
            equal([redis(*words) for words, _ in REDIS], [reply for _, reply in REDIS])
        with Gateway(c, certificate="root", token="t" * 32, endpoints=c.address(0)) as g:
            for bucket in "default", "locks":
                g.put(key_path(bucket, "http"), b"v", expect=200)
                equal(g.get(key_path(bucket, "http")).body, b"v")
        with Terminal([QUOIT, ON_A_TERMINAL, "-e", c.address(0), "--tls",
                       c.folder_of("root")]) as terminal:
            terminal.until(b"DEGRADED")
            terminal.type("q")
            terminal.ends(0)
        with Terminal([QUOIT, "-e", c.address(0), "--tls", c.folder_of("root")]) as shell:
            shell.until(PROMPT)
            shell.type("get -b daily " + EARLIER + ":late\r")
            shell.until(b"overdue")
            shell.until(PROMPT)
            shell.type("exit\r")
            shell.ends(0)
        wait_until("status counts the tombstones", lambda: re.search(
            r"stores [1-9]\d* tombstones, at least [1-9]", c.status(0)["pending"][0]))
        equal(failures_of(c, MEMBERS), [])
        wait_until("nothing is pending", lambda: c.status(0).get("pending") == [])


def four_nodes_are_not_rebalanced():
    with rig.cluster(4, programs=(QUOITD, QUOIT)) as c:
        kill_a_node(c, n_up=3)
        equal(failures_of(c, REFUSED["admin weight"]), [])


def the_level_is_not_raised():
    with rig.cluster(3, programs=(QUOITD_4, QUOIT)) as c:
        c.stop()
        c.quoitd = QUOITD
        c.start()
        wait_until("all know level 6", lambda: c.status(0).get("level_possible", 0) >= 6)
        kill_a_node(c)
        equal(failures_of(c, REFUSED["admin upgrade"]), [])


def every_subcommand_has_a_row():
    tables = [DATA, STRONG, PARTITIONS, DEFINITIONS, ACCESS, TOOLS, MEMBERS, ON_A_TERMINAL,
              AS_A_SERVER, TO_ANOTHER_CLUSTER, *REFUSED.values()]
    lines = [line + " " for table in tables for _, line, _ in parse(table)]
    verbs = json.loads(subprocess.check_output([QUOIT, "__tables"]))["verbs"]
    names = []
    for verb in verbs:
        actions = re.search(r"\[([a-z][a-z N]*(?:\|[a-z N]+)+)\]", verb["usage"])
        names += [f"{verb['name']} {action.split()[0]}" for action in actions[1].split("|")] \
            if actions else [verb["name"]]
    check("admin job cancel" in names and "get" in names, f"the subcommands are {names}")
    equal([name for name in names if not any(line.startswith(name + " ") for line in lines)], [],
          "subcommands without a row")


def the_manual_lists_exactly_what_is_refused():
    page = (SOURCE / "docs/reference/failures.md").read_text()
    table = page.split("\n| Refused |")[1].split("\n\n")[0]
    listed = [words for row in table.splitlines()[2:]
              for words in re.findall("`([^`]+)`", row.split("|")[1])]
    equal(sorted(listed), sorted(REFUSED))
    for table in DATA, STRONG, PARTITIONS, DEFINITIONS, ACCESS, TOOLS, MEMBERS:
        equal([line for code, line, _ in parse(table) if code in (8, 9)], [], "refused elsewhere")


if __name__ == "__main__":
    main([every_subcommand_has_a_row, the_manual_lists_exactly_what_is_refused,
          everything_works_or_is_refused_as_listed, four_nodes_are_not_rebalanced,
          the_level_is_not_raised], sys.argv[5:])
