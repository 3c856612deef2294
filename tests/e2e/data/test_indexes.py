#!/usr/bin/python3
"""`quoit admin index`; indexes that are built during writes, kills and a move; backups and copies.

    test_indexes.py QUOITD QUOIT SOURCE LIBRARY_INDEXES [N/4 | NAME...]       prints TAP
"""

import json
import random
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import rig
from backup_folder import manifest, part, rewrite_manifest
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from json_reference import documented
from partition_nodes import NOT_FOUND, OK, REFUSED, USAGE, Repeating, row
from terminal import CLEAN, CTRL_C, Terminal

QUOITD, QUOIT, SOURCE, LIBRARY = (Path(a).resolve() for a in sys.argv[1:5])
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-indexes-")
PARTIAL, INTERRUPTED = 10, 130
CITIES = [f"c{i}" for i in range(30)]
REPAIR_LOOK_S = 2  # a repair may take 45 s, and each look reads a whole bucket
SMALL = "--by hash --parts 2"  # a query asks each partition, and the shared ring has many


def person(rng):
    return json.dumps({"age": rng.randrange(100), "city": rng.choice(CITIES)})


class Site(rig.Cluster):
    def __init__(self, n=3):
        super().__init__(n, monitors=True)

    def people(self, bucket, n):
        rng = random.Random(n)
        self.run(f"put -c all -b {bucket} -",
                 stdin="".join(f"{'amz'[i % 3]}:{i}\t{person(rng)}\n" for i in range(n)))

    def index_both(self, bucket, more=""):
        self.run(f"admin index create by_age -b {bucket} .age {more}")
        self.run(f"admin index create by_city -b {bucket} .city --global {more}")

    def indexes(self, bucket):
        return {x["index"]: (x["path"], x["kind"], x["index_on"])
                for x in self.told(f"admin index list -b {bucket}")["indexes"]}

    def index(self, bucket, name):
        return self.told(f"admin index show {name} -b {bucket}")

    def wait_ready(self, bucket):
        wait_until(f"the indexes of {bucket} are ready", lambda: all(
            x["state"] == "ready" for x in self.told(f"admin index list -b {bucket}")["indexes"]))

    def rows(self, sql, *more, node=0):
        p = self.quoit(node, "-t", "60s", "query", sql, *more)
        equal(p.returncode, OK, f"`{sql}` said {p.stderr!r}; exit code")
        return sorted(p.stdout.splitlines())

    def stored(self, bucket):
        """Key, age and city of each record, read without a query."""
        lines = map(json.loads, self.run(f"export -q --jsonl -c all -b {bucket}").splitlines())
        return sorted("{}\t{age}\t{city}".format(line["key"], **json.loads(line["value"]))
                      for line in lines)

    def by_global(self, bucket, name="by_city", cities=CITIES):
        return self.rows(f"SELECT _key, age, city FROM {bucket} USE INDEX ({name}) "
                         f"WHERE city IN ({','.join('?' * len(cities))})", *cities)

    def at_one(self, node, bucket, condition):
        return self.rows(f"SELECT _key, age, city FROM {bucket} WHERE {condition}",
                         "-c", "one", "--direct", node=node)

    def pages(self):
        """Those that an index has served, and those that were scanned for want of one."""
        return [self.total(f"quoit_store_index_{kind}_total") for kind in ("pages", "fallbacks")]

    def check_local(self, bucket, name="by_age"):
        """Each replica finds each record through the index. NOT keeps a query from using it."""
        def is_repaired(i):
            if self.at_one(i, bucket, "NOT age < 0") == stored:
                return True
            time.sleep(REPAIR_LOOK_S)
            return False

        def is_served():
            before = self.pages()
            for i in self.nodes(None):
                equal(self.at_one(i, bucket, "age >= 0"), stored, f"rows of {bucket} at n{i}")
            served, scanned = (now - then for now, then in zip(self.pages(), before))
            return served >= len(self.processes) and scanned == 0

        has(self.run("query --explain", f"SELECT * FROM {bucket} WHERE age >= 0"), name)
        stored = self.stored(bucket)
        check(stored, "there are records")
        for i in self.nodes(None):
            wait_until(f"n{i} is repaired", lambda: is_repaired(i))
        wait_until("the index alone serves the queries", is_served)

    def check_global(self, bucket, name="by_city"):
        stored = self.stored(bucket)
        wait_until(f"{name} finds all of {bucket}", lambda: self.by_global(bucket, name) == stored)

    def check_both(self, bucket):
        self.wait_ready(bucket)
        self.check_local(bucket)
        self.check_global(bucket)

    def tag(self, verb, tag, nodes=range(3)):
        self.run("admin " + " ".join(f"{verb} n{i} {tag}" for i in nodes) + " --yes")
        self.settle()


BOTH = {"by_age": (".age", "local", None), "by_city": (".city", "global", None)}

# ---- the commands ----


def an_index_is_made_listed_rebuilt_and_dropped(c):
    c.create(f"users {SMALL}")
    c.people("users", 60)
    equal(c.run("admin index list -b users"), "")
    has(c.run("admin index create by_age -b users age"), "Index by_age is ready.")
    made = c.told("admin index create by_city -b users .city --global")
    equal(set(made), {*documented(SOURCE, "Indexes"), "unheard"})
    equal((made["state"], made["percent"], made["bucket"]), ("ready", 100, "users"))
    equal(c.by_global("users"), c.stored("users"), "rows right after the create")
    equal(c.told("admin index create by_city -b users .city --global")["id"], made["id"])
    equal(c.indexes("users"), BOTH)
    for line in "admin index", "admin bucket show users":
        row(c.run(line), "by_age", "users", r"\.age", "local", "ready", "-")
        row(c.run(line), "by_city", "users", r"\.city", "global", "ready", r"[\d.]+ s")
    has(c.run("admin index show by_age -b users"), "about 60 entries")
    equal({b["bucket"]: b["indexes"] for b in c.told("admin bucket list")["buckets"]
           if b["bucket"].startswith("users")}, {"users": list(BOTH)}, "no hidden bucket")
    has(c.run("admin bucket drop users --dry-run"), "It also drops the indexes by_age, by_city.")
    c.check_local("users")

    equal(c.told("admin index rebuild by_city -b users --dry-run")["id"], made["id"])
    anew = c.told("admin index rebuild by_city -b users --yes")
    check(anew["id"] > made["id"] and anew["state"] == "ready", anew)
    equal(c.by_global("users"), c.stored("users"), "rows right after the rebuild")
    equal(c.told("admin index rebuild by_age -b users --no-wait")["state"], None)

    has(c.asks("admin index drop by_city -b users", "Drop it?", "n"), "queries that name it fail")
    equal(c.told("admin index drop by_city -b users --dry-run")["dropped"], False)
    equal(c.indexes("users"), BOTH)
    equal(c.told("admin index drop by_city -b users --yes")["dropped"], True)
    equal(list(c.indexes("users")), ["by_age"])
    c.run("query", "SELECT * FROM users USE INDEX (by_city) WHERE city = 'c1'", ok=REFUSED)


def wrong_lines_change_nothing(c):
    c.create(f"wrong {SMALL}")
    c.index_both("wrong", "--no-wait")
    c.refuses([("admin index " + line, code, sentence) for line, code, sentence in [
        ("make x", USAGE, "choose list, create"),
        ("create x", USAGE, "takes a NAME and a PATH"),
        ("list wrong", USAGE, "-b names a bucket"),
        ("create .age by_age", USAGE, ".age is no NAME"),
        ("create x age,city", USAGE, "wrong at byte 4: an index has one field"),
        ("create x tags[", USAGE, "the path is wrong at byte 6"),
        ("create x _key", REFUSED, "a field of the value"),
        ("create x .a --index-on eu", USAGE, "--index-on needs --global"),
        ("create x .a --global --index-on eu", REFUSED, "partitions of its own"),
        ("create x .a -b wrong --global --index-on nobody", REFUSED, "tag nobody"),
        ("create x .a -b wrnog", NOT_FOUND, "did you mean wrong?"),
        ("create by_age .city -b wrong", REFUSED, "of another field"),
        ("create by_age .age -b wrong --global", REFUSED, "which is local"),
        ("show by_aeg -b wrong", NOT_FOUND, "did you mean by_age?"),
        ("show by_city", NOT_FOUND, "needs -b wrong"),
        ("show by_age --global", USAGE, "--global"),
        ("drop by_age -b wrong", USAGE, "--yes drops the index"),
        ("rebuild by_city -b wrong", USAGE, "--yes rebuilds the index"),
        ("drop none -b wrong --yes", NOT_FOUND, "has no such index")]])
    has(c.run("get -b wrong.by_city k", ok=REFUSED), "only the nodes use it")
    c.run("admin bucket drop wrong --yes")
    check("wrong" not in c.run("admin index list"), "the indexes go with their bucket")


def a_stale_entry_gives_no_row_and_is_cleaned(c):
    def put(city):
        c.run("put -b stale moves", json.dumps({"age": 1, "city": city}))
        wait_until(f"it is in {city}", lambda: c.by_global("stale", cities=[city]))

    def wait_entries(n):
        wait_until(f"{n} entries", lambda: c.index("stale", "by_city")["entries"] == n)

    c.create(f"stale {SMALL}")
    c.people("stale", 60)
    c.run("admin index create by_city -b stale .city --global")
    put("old")
    put("new")
    equal(c.by_global("stale", cities=["old"]), [])
    wait_entries(61)
    put("old")  # the delete of its first entry does not hide the second
    c.run("del -b stale moves")
    equal(c.by_global("stale", cities=["old", "new"]), [])
    wait_entries(60)


def the_library_does_as_its_header_says(c):
    c.create(f"lib {SMALL}")
    subprocess.run([LIBRARY, ",".join(f"{c.host}:{port}" for port in c.clients)], check=True,
                   timeout=START_S)


# ---- pins, backups and copies ----


def entries_lie_only_where_they_may(c):
    c.tag("tag", "eu")
    c.create("mixed --by list --listed eu,us")
    c.people("mixed", 30)
    c.run("admin index create by_city -b mixed .city --global")
    p = c.quoit(0, "-t", "60s", *"admin partitions pin mixed eu --on eu --yes".split())
    equal(p.returncode, REFUSED)
    has(p.stdout + p.stderr, "--index-on")
    c.run("admin partitions pin mixed eu --on eu --index-on any --yes")
    equal(c.index("mixed", "by_city")["index_on"], "any")
    has(c.run("admin index create second -b mixed .age --global", ok=REFUSED), "--index-on")
    c.run("admin partitions pin mixed --index-on eu --yes")
    has(c.run("admin index show by_city -b mixed"), "nodes with the tag eu")
    c.check_global("mixed")

    c.run("admin bucket copy mixed mixed2 --by range --on any --yes")
    equal(c.index("mixed2", "by_city")["index_on"], "eu")
    c.run("admin bucket copy mixed mixed3 --by range --on any --index-on any --yes")
    equal(c.index("mixed3", "by_city")["index_on"], "any")
    for bucket in "mixed", "mixed2", "mixed3":
        c.run(f"admin bucket drop {bucket} --yes")


def a_restore_makes_the_indexes(c):
    def restore(words, ok=OK):
        p = c.quoit(0, "-t", "60s", "restore", folder, "-b", "kept", *words.split())
        equal(p.returncode, ok, f"it said {p.stderr!r}; exit code")
        return p.stderr

    def set_indexes(change):
        rewrite_manifest(folder, 1, lambda m: change(next(
            b for b in m["buckets"] if b["name"] == "kept")["definition"]))

    folder = Path(SCRATCH.name, "backup")
    c.create(f"kept {SMALL} --kind strong")
    c.people("kept", 90)
    c.index_both("kept")
    c.run(f"backup -q {folder}")
    equal({b["name"] for b in manifest(folder, 1)["buckets"]},
          {b["bucket"] for b in c.told("admin bucket list")["buckets"]}, "no hidden bucket")
    equal(part(folder, 1, "kept")["definition"]["indexes"],
          [{"name": "by_age", "path": ".age", "global": False},
           {"name": "by_city", "path": ".city", "global": True}])
    has(restore("--as back"), "indexes of the bucket back are still being built: by_city.")
    equal(c.index("back", "by_age")["state"], "ready")
    equal(c.indexes("back"), BOTH)
    c.check_both("back")

    c.run("admin index drop by_city -b back --yes")
    c.run("admin index drop by_age -b back --yes")
    c.run("admin index create by_age -b back .years --no-wait")
    has(restore("--as back --overwrite"), "keeps its own index by_age, a local one on .years")
    equal(c.indexes("back"), {**BOTH, "by_age": (".years", "local", None)})

    set_indexes(lambda d: d["indexes"][1].update(tag="mars"))
    has(restore("--as never", REFUSED),
        "by_city of the bucket never needs 3 nodes with the tag mars")
    c.run("admin bucket show never", ok=NOT_FOUND)
    set_indexes(lambda d: d["indexes"][1].update(tag="any", path="_key"))
    has(restore("--as half", PARTIAL), "the bucket half has not got its index by_city")
    equal(list(c.indexes("half")), ["by_age"])
    set_indexes(lambda d: d.pop("indexes"))
    check("index" not in restore("--as older"), "a backup without indexes")
    equal((c.indexes("older"), c.stored("older")), ({}, c.stored("kept")))


def the_indexes_of_a_copy_are_whole_at_its_switch(c):
    c.create(f"carts {SMALL}")
    c.people("carts", 15000)  # enough for the entries to lag behind the copy
    c.index_both("carts")
    stored = c.stored("carts")
    said = c.run("admin bucket copy carts carts2 --by range --at n --switch --yes")
    equal(c.by_global("carts"), stored, "rows right after the switch")
    check(re.search("^Built +the indexes by_age, by_city\nPausing", said, re.M), said)
    equal((c.indexes("carts"), c.indexes("carts2")), (BOTH, BOTH))
    equal(c.rows("SELECT _key, age, city FROM carts WHERE age = 7"),
          [line for line in stored if "\t7\t" in line])
    c.run("put -b carts late", person(random))
    c.run("admin index create by_name -b carts .name --no-wait")
    stored = c.stored("carts")
    c.run("admin bucket copy carts carts2 --switch --back --yes")
    equal(c.by_global("carts"), stored, "rows right after the switch back")
    equal(list(c.indexes("carts")), [*BOTH, "by_name"])


def a_dead_node_ends_the_waiting_and_not_the_build(c):
    def create(*more):
        return [QUOIT, "-e", f"{c.host}:{c.clients[0]}", "admin", "index", "create", "by_city",
                "-b", "lone", ".city", "--global", *more]

    def gives_up():
        p = subprocess.run(create("-t", "2s"), capture_output=True, text=True, env=CLEAN,
                           timeout=START_S)
        check(p.returncode != OK, p.stdout)
        return p.returncode == PARTIAL and "resumes automatically" in " ".join(p.stderr.split())

    c.create("lone --by hash --parts 6 --replicas 1")
    c.people("lone", 60)
    c.stop([2], signal.SIGKILL)
    try:
        p = c.quoit(0, "-t", "60s", *"admin index create by_age -b lone .age".split())
        equal(p.returncode, OK, p.stderr)
        has(p.stdout, "Index by_age is ready.")
        has(p.stderr, "no answer from n2")
        with Terminal(create("-t", "60s")) as terminal:
            terminal.until(rb"\] +\d+ %  building by_city")
            terminal.type(CTRL_C)
            terminal.until(b"the build continues")
            terminal.ends(INTERRUPTED)
        wait_until("the command gives up", gives_up)  # on a busy machine a request may fail first
    finally:
        c.start([2])
    c.settle()
    c.check_both("lone")


# ---- builds under faults ----


def build_under_faults(c, buckets, meanwhile=None):
    """The first two indexes are built while nodes die, and the third while slots move."""
    rng = random.Random(1)

    def write(n):
        bucket = buckets[n % len(buckets)]
        keys = [f"{'amz'[i % 3]}:{i}" for i in rng.sample(range(2400), 40)]
        # Writes may fail while nodes are down. What counts is what is stored in the end.
        c.quoit(0, "-t", "1s", "put", "-b", bucket, "-",
                stdin="".join(f"{key}\t{person(rng)}\n" for key in keys[:32]))
        c.quoit(0, "-t", "1s", "del", "-q", "-b", bucket, *keys[32:])

    def crash(i):
        c.stop([i], signal.SIGKILL)
        writer.wait_round()
        c.join(i, 0)

    for bucket in buckets:
        c.people(bucket, 2000)
    c.candidates(1)
    with Repeating(write) as writer:
        writer.wait_round()
        for bucket in buckets:
            c.index_both(bucket, "--no-wait")
        crash(1)
        crash(2)
        wait_until("all are back", lambda: all(
            n["state"] == "up" for n in c.status(0).get("nodes", [{"state": ""}])))
        c.run("admin add n3 --yes --detach")
        for bucket in buckets:
            c.run(f"admin index create in_move -b {bucket} .city --global --no-wait")
        crash(3)
        c.run("admin job watch")
        if meanwhile:
            meanwhile()
        for bucket in buckets:
            c.wait_ready(bucket)
        writer.wait_round()
    c.settle()
    for bucket in buckets:
        c.check_both(bucket)
        c.check_global(bucket, "in_move")


def indexes_of_own_partitions_end_complete(c):
    def split():
        for bucket in "ranged", "strong":
            c.run(f"admin partitions split {bucket} --at a:5,z --yes")

    c.create("ranged --by range --at b,n")
    c.create("strong --by range --at b,n --kind strong")
    build_under_faults(c, ["ranged", "strong"], split)


def indexes_of_the_shared_ring_end_complete(c):
    build_under_faults(c, ["default"])


# Each part has a cluster of its own. Only the first runs in scripts/test.
PARTS = [[an_index_is_made_listed_rebuilt_and_dropped, wrong_lines_change_nothing,
          a_stale_entry_gives_no_row_and_is_cleaned, the_library_does_as_its_header_says],
         [entries_lie_only_where_they_may,
          a_restore_makes_the_indexes, the_indexes_of_a_copy_are_whole_at_its_switch,
          a_dead_node_ends_the_waiting_and_not_the_build],
         [indexes_of_own_partitions_end_complete],
         [indexes_of_the_shared_ring_end_complete]]


def main():
    names, failed = sys.argv[5:], 0
    parts = chosen(PARTS, names) if names and "/" in names[0] else [
        [test for test in part if test in chosen(sum(PARTS, []), names)] for part in PARTS]
    for tests in filter(None, parts):
        with Site() as c:
            failed |= run_all(tests, c)
    return failed


if __name__ == "__main__":
    sys.exit(main())
