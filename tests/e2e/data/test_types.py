#!/usr/bin/python3
"""Hashes and sets keep their type on every path of the command, the library and Python that reads
records. test_bucket_copy.py has what a copy mends.

    test_types.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE LIBRARY_TYPES        prints TAP
"""

import json
import subprocess
import sys

import rig
import backup_folder
from harness import START_S, check, chosen, equal, has, run_all
from partition_nodes import ERROR, NOT_FOUND
from python_clients import connect_aio, load, raises

load(sys.argv[3])
import quoit  # noqa: E402

CONFLICT, PARTIAL = 4, 10
LATER_MS = 4_000_000_000_000
# `text` and `team` have the bytes of `user`: only the type tells them apart.
LINES = [r'{"key":"blob","type":"hash","value_b64":"MDosMDosMjr/ACwzOg0KLCw=",'
         f'"expires_ms":{LATER_MS}}}',
         r'{"key":"tags","type":"set","value":"0:,2:\u0000\u0009,",' f'"expires_ms":{LATER_MS}}}',
         r'{"key":"team","type":"set","value":"3:age,3:old,"}',
         r'{"key":"text","value":"3:age,3:old,"}',
         r'{"key":"user","type":"hash","value":"3:age,3:old,"}']
VALUES = {b"blob": quoit.Hash({b"": b"", b"\xff\0": b"\r\n,"}), b"tags": quoit.Set({b"", b"\0\t"}),
          b"team": quoit.Set({b"age", b"old"}), b"text": b"3:age,3:old,",
          b"user": quoit.Hash({b"age": b"old"})}
TYPES = {b"blob": "hash", b"tags": "set", b"team": "set", b"text": "string", b"user": "hash"}


class Site(rig.Cluster):
    def options(self, _):
        return ["--replicas", "1"]

    def connect(self, connect=quoit.connect):
        return connect(f"{self.host}:{self.clients[0]}", timeout=60)

    def shop(self, name, how="--by range"):
        self.run(f"admin bucket create {name} --kind strong {how}")
        self.run(f"import -b {name} --jsonl -", stdin="\n".join(LINES))

    def records(self, name):
        return sorted(self.run(f"export -b {name} --jsonl").splitlines())

    def ends(self, code, line, stdin=None):
        """Returns stdout, and stderr on one line."""
        p = self.quoit(0, "-t", "60s", *line.split(), stdin=stdin)
        equal(p.returncode, code, f"`{line}` said {p.stderr!r}; exit code")
        return p.stdout, " ".join(p.stderr.split())


def json_keeps_the_type_and_a_raw_export_leaves_it_out(c):
    for name in "shared", "ranged":
        equal(c.records(name), LINES)
        out, said = c.ends(PARTIAL, f"export -b {name}")
        equal(out, "text\t3:age,3:old,\n")
        has(said, "4 records are hashes or sets and were left out; --jsonl has them")


def a_type_of_another_program_is_left_out_and_its_value_is_a_string(c):
    c.run("admin bucket create mixed --kind strong --by range")
    lines = [("a", "set", "1:a,"), ("b", "hash", "1:a,"), ("c", "set", "1:b,1:a,"),
             ("d", "set", ""), ("e", "string", "1:a,"), ("f", "user", "Ada")]
    text = "".join(json.dumps({"key": k, "type": t, "value": v}) + "\n" for k, t, v in lines)
    said = c.ends(0, "import -b mixed --jsonl -", text)[1]
    has(said, "4 records")
    has(said, "type")
    equal(c.run("ls -b mixed --values"),
          "a\t\t1:a,\tset\nb\t\t1:a,\nc\t\t1:b,1:a,\nd\t\t\ne\t\t1:a,\nf\t\tAda\n")


def listings_and_watches_show_the_type(c):
    equal(c.run("scan -b ranged user"), "\t3:age,3:old,\thash\n")
    has(c.run("ls -b ranged team --values -o table"), "(set) 3:age,3:old,")
    equal(c.run("ls -b ranged te -o jsonl"), '{"key":"team","type":"set"}\n{"key":"text"}\n')
    watch = "watch -b ranged --initial --once"
    equal(c.run(watch + " --prefix te"),
          "put\tteam\t\t3:age,3:old,\tset\nput\ttext\t\t3:age,3:old,\n")
    events = [json.loads(line) for line in c.run(watch + " -o jsonl").splitlines()]
    equal([{name: e[name] for name in e.keys() - {"kind", "version"}} for e in events],
          [json.loads(line) for line in LINES])
    has(c.quoit(0, "-t", "60s", "query", "SELECT _value FROM ranged", "-o", "jsonl").stderr,
        "5 records read (4 are hashes or sets, read as text)")


def what_needs_a_string_is_refused_and_the_rest_works(c):
    c.shop("verbs")
    for line in "get user", "add team 1", "put user v --if-value 3:age,3:old,", "del user --get":
        out, said = c.ends(ERROR, line + " -b verbs")
        equal(out, "")
        has(said, "holds a")
    has(c.ends(ERROR, "txn -b verbs -", "put new v\nget user\n")[1], "holds a")
    out, said = c.ends(PARTIAL, "get -b verbs text user")
    equal(out, "text\t3:age,3:old,\n")
    has(said, "holds a")
    told = json.loads(c.ends(CONFLICT, "put -b verbs user v --if-absent -o json")[0])
    equal((told["type"], told.get("value")), ("hash", None))
    has(c.ends(CONFLICT, "put -b verbs team v --if-absent")[1], "value a set")
    has(c.ends(CONFLICT, "lock -b verbs user --no-wait -- true")[1], "held by a hash")
    equal(c.told("ttl -b verbs tags")["expires_ms"], LATER_MS)
    equal(c.records("verbs"), LINES)
    c.run("persist -b verbs tags")
    c.run("put -b verbs team 3:age,3:old,")
    c.run("del -b verbs user")
    c.run("del -b verbs --prefix bl --yes")
    c.run("ttl -b verbs blob", ok=NOT_FOUND)
    equal(c.run("ls -b verbs -o jsonl").split(),
          ['{"key":"tags","type":"set"}', '{"key":"team"}', '{"key":"text"}'])


def a_backup_with_a_hash_has_a_later_format_and_restores_it(c):
    folder = c.root / "backup"
    c.run("admin bucket create saved --kind strong --by range --feed 1d")
    c.run("put -b saved user 3:age,3:old,")
    c.run(f"backup {folder} -b saved")
    c.run("import -b saved --jsonl -", stdin="\n".join(LINES))
    c.run(f"backup {folder} -b saved")
    c.run("put -b saved team 3:age,3:old,")
    c.run(f"backup {folder} -b saved --exact")
    c.run(f"backup {folder} -b shared --exact")  # it has no feed
    runs = [backup_folder.manifest(folder, run) for run in (1, 2, 3, 4)]
    equal([(m["format"], m["buckets"][0]["parent"]) for m in runs],
          [(1, 0), (2, 1), (1, 2), (2, 0)])
    for name, wanted in ("saved", c.records("saved")), ("shared", LINES):
        c.run(f"restore {folder} -b {name} --as {name}2")
        equal(c.records(name + "2"), wanted)
    # What a reader of the first format meets: a run that it knows, on top of one that it does not.
    backup_folder.rewrite_manifest(folder, 2, lambda m: m.update(format=4))
    has(c.run(f"restore {folder} -b saved --as saved3", ok=ERROR), "format of a later version")


def python_gives_and_takes_hashes_and_sets(c):
    for name, connect in ("blocking", quoit.connect), ("aio", connect_aio):
        c.run(f"admin bucket create {name} --kind strong --by hash --parts 2")
        with c.connect(connect) as db:
            source, copy = db.bucket("ranged"), db.bucket(name)
            with source.watch(initial=True, once=True) as watch:
                events = list(watch)
            for told in list(source.scan()), events:
                equal({r.key: (r.type, r.value) for r in told},
                      {key: (TYPES[key], value) for key, value in VALUES.items()})
            equal({r.key: (r.type, r.value) for r in source.scan_keys()},
                  {key: (kind, None) for key, kind in TYPES.items()})
            for record in source.scan():
                copy.put(record.key, record.value, ttl=record.expires)
            equal(c.records(name), LINES)

            coded = db.bucket(name, codec="json")
            for sort, value in enumerate([quoit.Set({"b", "a", b"a"}), 1, quoit.Hash({"f": "v"})]):
                coded.put("wall", value, sort=str(sort), spread=3)
            equal([(r.type, r.value) for r in coded.scan("wall", spread=3)],
                  [("set", {b"a", b"b"}), ("string", 1), ("hash", {b"f": b"v"})])
            equal(raises(quoit.WrongType, "holds a", copy.get, "user").code, "WRONG_TYPE")
            met = raises(quoit.Conflict, "version", coded.put, "user", 1, if_absent=True).record
            equal((met.type, met.value), ("hash", None))
            raises(TypeError, "without a condition", coded.put, "k", quoit.Hash({"f": "v"}),
                   if_absent=True)
            raises(TypeError, "put of one key", coded.put_many, {"k": quoit.Hash({"f": "v"})})
            raises(quoit.Invalid, "", copy.put, "k", quoit.Set())
            check(copy.delete("user"), "a hash is deleted as any key")


def the_library_tells_types_and_refuses_the_flags_elsewhere(c):
    p = subprocess.run([sys.argv[4], f"{c.host}:{c.clients[0]}"], capture_output=True, text=True,
                       timeout=START_S)
    equal((p.returncode, p.stderr), (0, ""))


TESTS = [json_keeps_the_type_and_a_raw_export_leaves_it_out,
         a_type_of_another_program_is_left_out_and_its_value_is_a_string,
         listings_and_watches_show_the_type,
         what_needs_a_string_is_refused_and_the_rest_works,
         a_backup_with_a_hash_has_a_later_format_and_restores_it,
         python_gives_and_takes_hashes_and_sets,
         the_library_tells_types_and_refuses_the_flags_elsewhere]

if __name__ == "__main__":
    with Site(1) as site:
        site.shop("shared", "")
        site.shop("ranged", "--by range --feed 1d")
        site.run("admin bucket create bank --kind strong")
        sys.exit(run_all(chosen(TESTS, sys.argv[5:]), site))
