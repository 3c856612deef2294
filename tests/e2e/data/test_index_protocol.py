#!/usr/bin/python3
"""Indexes as a client of the protocol meets them: hidden buckets, what each user is told, and what
operators find in the logs and metrics. test_indexes.py has the command.

    test_index_protocol.py QUOITD QUOIT SCHEMAS [NAME...]        prints TAP
"""

import json
import re
import sys
import tempfile
import urllib.request
from pathlib import Path

import rig
from client import load_schemas, partition_of
from doors import ADMIN, DENIED, MONITOR, READ, grant, refused
from harness import START_S, check, chosen, equal, free_ports, has, run_all, wait_until
from rights_table import AGE, ALL_MATCH, PARTITIONS, index

SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-index-protocol-")
PB = load_schemas(sys.argv[3], SCRATCH.name)
AUDIT = Path(SCRATCH.name) / "audit"
MONITOR_PORT, = free_ports(1)
BAD_REQUEST, REFUSED, UNKNOWN_BUCKET = 2, 34, 8
N_RECORDS = 30
# WHERE age > 0, and the same with count(*).
CONDITION = b"\1\1\0\6" + AGE + b"\1\5\0\0\1\x10\0"
ROWS, COUNT = CONDITION + bytes(3) + b"\xff" * 8, CONDITION + b"\1\3\0\0\0" + b"\xff" * 8


class Site(rig.Cluster):
    """The bucket `people` has records under in/ and out/, and the indexes `near` and `far`."""

    def fill(self):
        with self.client(0) as root:
            self.people = root.bucket("CREATE", b"people")[b"people"]
            self.all_reach(root.ring_epoch)
            records = {b"%s/%d" % (b"out" if i % 3 else b"in", i): b'{"age":%d}' % (i + 1)
                       for i in range(N_RECORDS)} | {b"out/text": b"no JSON", b"out/none": b"{}"}
            for key, value in records.items():
                root.put(key, value, bucket=self.people)
            ring = root.ring()
            self.used = {partition_of(ring, key, self.people) for key in records}
            root.call(**index("CREATE", self.people, name=b"near", path=AGE))
            told = root.call(**index("CREATE", self.people, name=b"far", path=AGE, is_global=True))
            self.near, self.far = (s.index for s in told.indexes)
            wait_until("both are ready", lambda: all(
                s.state == PB.INDEX_READY for s in self.listed(root)))
            wait_until("`near` is counted", lambda: self.listed(root)[0].n_entries == N_RECORDS)
        for name, one in {"some": grant(READ, self.people, b"in/"), "all": grant(READ, self.people),
                          "keeper": grant(ADMIN, self.people), "watcher": grant(MONITOR),
                          "stranger": grant(READ, 1)}.items():
            self.add_user(name, one)

    def listed(self, client, details=True):
        return client.call(**index("LIST", 0, details=details)).indexes


def no_request_reaches_a_hidden_bucket(c):
    hidden = c.far.entries
    key = {"bucket": hidden, "partition_key": b"tokens"}
    page = {"bucket": hidden, "partition": 1, "n_partitions": PARTITIONS}
    with c.client(0) as root:
        for op in ({"get": {"key": key}}, {"get": {"key": key, "level": 1}}, {"put": {"key": key}},
                   {"timed_put": {"key": key, "ttl_ms": 9}}, {"del": {"key": key}},
                   {"stamped_delete": {"key": key, "stamp": 1}}, {"update": {"key": key}},
                   {"bucket_scan": {"bucket": hidden, "scan": {"n_partitions": PARTITIONS}}},
                   {"range": page}, {"range": key}, {"select": {"range": page}},
                   {"match": {"range": page, "question": {"program": ALL_MATCH}}},
                   {"catch_up": {"range": page, "since": {"feed": 1}}},
                   {"changes": {"bucket": hidden, "feed": 1, "node": b"n" * 16, "partitions": [1]}},
                   {"txn": {"id": b"t" * 16, "items": [{"key": {"partition_key": b"k"}},
                                                       {"key": key}]},
                    "attempt": {"id": 1, "mark": 1}},
                   {"access": {"order": "ACCESS_ROLE_ADD",
                               "role": {"name": b"r", "grants": [grant(READ, hidden)]}}}):
            has(refused(UNKNOWN_BUCKET, root.call, **op), "entries of a global index")
        for order in "FIND", "CREATE", "SET", "DROP":
            has(refused(REFUSED, root.bucket, order, b"people.far"), "global index")
        equal(list(root.bucket("LIST")), [b"default", b"people"], "buckets")
        equal([(b.bucket.name, b.n_records) for b in root.call(status={"ring": True}).buckets],
              [(b"default", 0), (b"people", N_RECORDS + 2)], "buckets in the status")
    has(c.quoit(0, "ls", "-b", "people.far").stderr, "global index")


def the_entries_of_own_partitions_have_a_map_for_their_readers(c):
    with c.client(0) as root:
        own, = (b.id for b in root.call(bucket={
            "order": "BUCKET_CREATE_OWN", "bucket": {"name": b"own"},
            "layout": {"scheme": 1}}).buckets if b.name == b"own")
        made, = root.call(**index("CREATE", own, name=b"far", path=AGE, is_global=True)).indexes
        c.add_user("of_own", grant(READ, own))
        for user, names in ("of_own", [b"own.far"]), ("all", []):
            with c.client(0, user) as client:
                told = client.call(map={"bucket": made.index.entries, "details": True})
                equal([i.name for i in told.intervals], names, f"the map of {user}")
        root.bucket("DROP", b"own")
        equal(list(root.call(map={}).intervals), [], "partitions after the drop")


def each_user_is_told_what_it_may_know(c):
    figures = PB.INDEX_READY, 1000, N_RECORDS, True
    for user, serves, wanted in (("all", True, figures), ("watcher", False, figures),
                                 ("keeper", False, (PB.INDEX_READY, 0, 0, False)),
                                 ("some", False, (PB.INDEX_NOT_TOLD, 0, 0, False))):
        with c.client(0, user) as client:
            near, far = c.listed(client)
            for s, name in (near, b"near"), (far, b"far"):
                equal((s.index.name, s.bucket_name, s.serves, s.state, s.permille),
                      (name, b"people", serves, *wanted[:2]), user)
            equal((near.n_entries, near.n_bytes > 0), wanted[2:], user)
            equal({s.state for s in c.listed(client, details=False)}, {PB.INDEX_NOT_TOLD}, user)
    with c.client(0, "stranger") as client:
        equal(list(c.listed(client)), [], "what a stranger is told")


def pages(c, client, program, **question):
    for partition in c.used:
        page = client.call(match={
            "range": {"bucket": c.people, "partition": partition, "n_partitions": PARTITIONS},
            "question": {"program": program, **question}})
        equal(page.cursor, b"", "cursor")
        yield page


def no_count_of_a_match_shows_a_hidden_record(c):
    def figures(client, program, **question):
        told = list(pages(c, client, program, **question))
        return [sum(map(of, told)) for of in (
            lambda p: p.count or len(p.records), lambda p: p.tally.n_read,
            lambda p: p.tally.n_not_json, lambda p: sum(p.tally.numbers))], any(
                p.tally.is_sifted for p in told)
    with c.client(0, "all") as whole, c.client(0, "some") as some:
        for program in ROWS, COUNT:
            equal(figures(whole, program), ([N_RECORDS, N_RECORDS + 2, 1, N_RECORDS], False))
            check(figures(whole, program, index=c.near.id)[1], "the index serves who reads all")
            for question in {}, {"index": c.near.id}:
                n = N_RECORDS // 3
                equal(figures(some, program, **question), ([n, n, 0, n], False), "her figures")
        refused(DENIED, some.call, match={"range": {"bucket": c.people}, "question": {
            "program": ROWS, "entries": c.far.entries, "sought": b"s" * 16}})


def what_is_hot_names_an_index_and_none_of_its_keys(c):
    seen = []
    with c.client(0) as root:
        def hot():
            for _ in range(50):
                root.call(match={"range": {"bucket": c.people}, "question": {
                    "program": ROWS, "entries": c.far.entries, "sought": b"s" * 16}})
            told = root.call(activity={"parts": PB.ACTIVITY_KEYS})
            seen.extend((k.key, k.hidden, b.name) for k in told.keys for b in told.names
                        if k.bucket == b.id == c.far.entries)
            return seen
        wait_until("the lookups are counted", hot)
        equal(seen, [(b"", True, b"people.far")])


def wrong_orders_are_refused_with_their_cause(c):
    with c.client(0) as root:
        for code, words, order in (
                (BAD_REQUEST, "bucket's id", index("DROP", 0, name=b"near")),
                (BAD_REQUEST, "an index's name", index("CREATE", c.people, name=b"a b", path=AGE)),
                (BAD_REQUEST, "path", index("CREATE", c.people, name=b"a", path=bytes(257))),
                (REFUSED, "path of a field", index("CREATE", c.people, name=b"a", path=AGE[:-1])),
                (UNKNOWN_BUCKET, "bucket", index("CREATE", 999, name=b"a", path=AGE)),
                (UNKNOWN_BUCKET, "bucket", index("LIST", 999))):
            has(refused(code, root.call, **order), words)


def logs_and_metrics_tell_of_indexes(c):
    with c.client(0, "keeper") as keeper:
        keeper.call(**index("CREATE", c.people, name=b"brief", path=AGE))
        for order in "REBUILD", "DROP":
            keeper.call(**index(order, c.people, name=b"brief"))
    wanted = [f"index {what}" for what in (
        "create brief of people path .age", "rebuild brief of people", "drop brief of people")]
    wait_until("the audit log has them", lambda: wanted == [
        e["what"] for e in map(json.loads, AUDIT.read_text().split("\n")[:-1])
        if (e.get("who"), e["kind"]) == ("keeper", "change")])
    for what in "was created", "is being rebuilt", "was dropped":
        wait_until(f"the log says that it {what}", lambda what=what: re.search(
            f"an index {what}.* index=brief bucket=people", c.log(0)))
    with urllib.request.urlopen(f"http://{c.host}:{MONITOR_PORT}/metrics", timeout=START_S) as page:
        metrics = page.read().decode()
    for name, of, value in (("built_ratio", "near", "1\n"), ("built_ratio", "far", "1\n"),
                            ("entries", "near", f"{N_RECORDS}\n"), ("paused", "near", "0\n"),
                            ("lag_seconds", "far", "")):
        has(metrics, f'quoit_index_{name}{{bucket="people",index="{of}"}} {value}')


TESTS = [no_request_reaches_a_hidden_bucket,
         the_entries_of_own_partitions_have_a_map_for_their_readers,
         each_user_is_told_what_it_may_know, no_count_of_a_match_shows_a_hidden_record,
         what_is_hot_names_an_index_and_none_of_its_keys,
         wrong_orders_are_refused_with_their_cause, logs_and_metrics_tell_of_indexes]

if __name__ == "__main__":
    with Site(1, tls=True, more=[
            "--audit-log", str(AUDIT), "--http-listen", f"127.0.0.1:{MONITOR_PORT}"]) as site:
        site.fill()
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), site))
