"""sql_site: a cluster with buckets of JSON, and one handle of the library that queries it."""

import contextlib
import json
import os
import random
import subprocess
from collections import Counter
from unittest import mock

import rig
from harness import START_S, check, comes_true, equal, wait_until
from sql_queries import GLOBAL, LOCAL, OTHER, Query

ONE = 1  # the consistency level
# How the buckets of the comparison are made.
LAYOUTS = {"shared": "", "range": "--by range --at L:2,M,N:8,S",
           "list": "--by list --listed L,N --parts 2", "hash": "--by hash --parts 3"}
MODES = "", "sqlite", "filters", "nothing"  # of QUOIT_TEST_SQL
FAILURES_SHOWN = 8


def limit_clause(limit, offset):
    return f" LIMIT {limit}" + (f" OFFSET {offset}" if offset else "")


class Handle:
    """library_sql.c, which says what an order and an answer have."""

    def __init__(self, program, ports, *more):
        endpoints = ",".join(f"127.0.0.1:{port}" for port in ports)
        self.process = subprocess.Popen([program, endpoints, *more], text=True, encoding="utf-8",
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def __enter__(self):
        return self

    def __exit__(self, *failure):
        if failure[0]:
            self.process.kill()
        self.process.communicate(timeout=START_S)
        check(failure[0] or self.process.returncode == 0, "library_sql has failed")

    def ask(self, sql=None, *parameters, **order):
        print(json.dumps({"sql": sql, "parameters": parameters, **order}), file=self.process.stdin,
              flush=True)
        line = self.process.stdout.readline()
        check(line, f"library_sql has ended at `{sql}`")
        return json.loads(line)

    def ends(self, code, sql=None, *parameters, **order):
        answer = self.ask(sql, *parameters, **order)
        equal(answer["code"], code, f"`{sql}` said {answer['text']!r}; its code")
        return answer

    def rows(self, sql, *parameters, **order):
        return self.ends("END", sql, *parameters, **order)["rows"]

    def pages(self, sql, limit, *parameters, page=None, offset=0):
        """All rows, by tokens."""
        rows, sql = [], sql + limit_clause(limit, offset)
        while True:
            answer = self.ends("END", sql, *parameters, page=page)
            rows, page = rows + answer["rows"], answer["page"]
            if not page:
                return rows
            equal(len(answer["rows"]), limit, "rows before a token")


@contextlib.contextmanager
def handles(program, c, *modes):
    """One for each value of QUOIT_TEST_SQL, which says how much may be pushed down."""
    with contextlib.ExitStack() as stack:
        opened = {}
        for mode in modes:
            with mock.patch.dict(os.environ, QUOIT_TEST_SQL=mode):
                opened[mode] = stack.enter_context(Handle(program, c.clients))
        yield opened


def report(failures):
    check(not failures, f"{len(failures)} differ; the shortest:\n"
          + "\n".join(sorted(failures, key=len)[:FAILURES_SHOWN]))


class Site(rig.Cluster):
    def load(self, bucket, records, layout=""):
        """records: key, sort key and value."""
        self.run(f"admin bucket create {bucket} {layout}")
        self.run(f"import -q -c all -b {bucket} --format json -", stdin="".join(
            json.dumps({"key": key, "value": value} | ({"sort_key": sort} if sort else {})) + "\n"
            for key, sort, value in records))

    def index(self, bucket, local=None, across=None):
        for indexes, more in (local, ""), (across, "--global"):
            for name, path in (indexes or {}).items():
                self.run(f"admin index create {name} -b {bucket} .{path} --no-wait {more}")

    def wait_for_indexes(self):
        wait_until("the indexes are ready", lambda: all(
            x["state"] == "ready" for x in self.told("admin index list")["indexes"]))

    def load_twin(self, twin, buckets):
        """buckets: names such as range-strong."""
        self.load(OTHER, twin.partners)
        for bucket in buckets:
            scheme, kind = bucket.split("-")
            self.load(bucket, twin.records, f"{LAYOUTS[scheme]} --kind {kind}")
            self.index(bucket, LOCAL, GLOBAL)
        self.wait_for_indexes()


def fits(query, rows):
    try:
        query.check(rows, query.limit, query.offset)
    except AssertionError:
        return False
    return True


def compare_one(handle, query, rng, seen, is_lookup):
    limit = query.limit
    if query.streams and limit and len(query.expected()) < 8 * limit and rng.random() < 0.5:
        seen["paged"] += 1
        rows = handle.pages(query.sql, limit, *query.parameters, offset=query.offset)
        return query.check(rows, None, query.offset)
    sql, answer = query.sql + ("" if limit is None else limit_clause(limit, query.offset)), {}
    options = {"polls": rng.random() < 0.2, "explain": rng.random() < 0.2,
               "parallel": rng.choice([0, 0, 0, 2, 64]), "level": rng.choice([0, 0, ONE, 3])}

    def ask():
        answer.update(handle.ends("END", sql, *query.parameters, **options))
        return answer["rows"]

    # A global index is written at quorum. A node that learns of it late refuses the first entries,
    # and lacks them until its next repair.
    if is_lookup and options["level"] == ONE:
        comes_true(lambda: fits(query, ask()), START_S)
    else:
        ask()
    seen["sifted"] += answer["n_read"] > 0 and "through the index by_" in answer["summary"]
    return query.check(answer["rows"], limit, query.offset)


def compare(handle, twin, buckets, n, seed):
    """Runs n generated queries, and fails at the first whose rows are not SQLite's."""
    rng, seen = random.Random(seed), Counter()
    for i in range(n):
        index = rng.choice(["", None, None, rng.choice(list(GLOBAL))])
        query = Query(rng, twin, buckets[i % len(buckets)], index)
        try:
            n_rows = compare_one(handle, query, rng, seen, bool(index))
        except AssertionError as e:
            raise AssertionError(f"query {i} of seed {seed}, limit {query.limit}:\n  {query.sql}\n"
                                 f"  {query.parameters}\n  {query.twin_sql}\n{e}") from None
        seen.update(rows=n_rows, answered=n_rows > 0, joined=n_rows > 0 and bool(query.joined_by),
                    looked_up=n_rows > 0 and bool(index))
    print(f"# {n} queries of seed {seed} over {len(twin.records)} records: {dict(seen)}")
    check(seen["answered"] > n / 2 and all(seen[k] for k in ("sifted", "joined", "looked_up")),
          f"the queries have tried too little: {seen}")
