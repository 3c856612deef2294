#!/usr/bin/python3
"""Sorted listings, by the order of keys and by ordered indexes: their pages equal SQLite's rows,
and cost the same at any depth.

    test_listings.py QUOITD QUOIT LIBRARY_SQL [N/3 | NAME...]       prints TAP

QUOIT_TEST_SEED=N draws other records and listings.
"""

import contextlib
import json
import os
import random
import signal
import sys
import time
from collections import Counter
from pathlib import Path

import rig  # noqa: F401
from gateway import Gateway
from harness import check, equal, has, main, wait_until
from listing_twin import INDEXES, KEYS, Listing, Twin, draw_value
from proxy import Proxy
from sql_site import Handle, Site, limit_clause

LIBRARY = Path(sys.argv[3]).resolve()
SEED = int(os.environ.get("QUOIT_TEST_SEED", 0))
IS_QUICK = os.environ.get("QUOIT_TEST_QUICK", "0") not in ("", "0")
USAGE, REFUSED, PARTIAL = 2, 9, 10
LAYOUTS = {"shared": "", "range": "--by range --at acme:2,b --kind strong",
           "list": "--by list --listed acme,bolt,solo"}
OPEN = "SELECT id FROM o USE INDEX (open) WHERE _key = ? AND status = 'open' ORDER BY created DESC"
READ_MAX = 100


class Shop(Site):
    def ordered(self, bucket, name, fields, by, *more):
        self.run(f"admin index create {name} -b {bucket} --global {fields} --order-by {by}", *more)

    def store(self, bucket, records):
        self.run(f"import -q -c all -b {bucket} --format json -", stdin="".join(
            json.dumps({"key": key, "sort_key": sort, "value": value}) + "\n"
            for key, sort, value in records))

    def orders(self, n, created=lambda i: i, layout="--by hash", key="acme:1"):
        self.load("o", [order(key, i, created(i)) for i in range(n)], layout)
        self.ordered("o", "open", "_key .status", ".created")


def order(key, number, created, status="open"):
    return key, f"{number:06}", {"id": number, "status": status, "created": created}


def answers(handle, sql, *parameters):
    page = None
    while True:
        answer = handle.ends("END", sql, *parameters, page=page)
        yield answer
        if not (page := answer["page"]):
            return


def joined(handle, sql, *parameters):
    return [row for answer in answers(handle, sql, *parameters) for row in answer["rows"]]


# ---- beside SQLite ----

def wait_indexed(handle, twin, bucket):
    """By each entry key, so that no generated listing meets a lagging index."""
    lookups = [("of_all", "", [])] + [
        (name, f"WHERE {term} AND status IN ('open', 'paid', 7)", [value])
        for name, term, values in (("of_key", "_key = ?", KEYS), ("by_sort", "flag = ?", [0, 1]),
                                   ("of_tenant", "_key = ?", KEYS))
        for value in (map(bool, values) if name == "by_sort" else values)]
    for name, where, parameters in lookups:
        expected = sorted(handle.rows(f"SELECT id FROM {bucket} {where}", *parameters))
        wait_until(f"{name} has caught up", lambda: expected == sorted(handle.rows(
            f"SELECT id FROM {bucket} USE INDEX ({name}) {where}", *parameters)))
    equal(len(handle.rows(f"SELECT id FROM {bucket}")), len(twin.records), "records")


def compare_one(handle, rng, twin, bucket, seen, between):
    listing = Listing(rng, rng.choice([None, *INDEXES]), bucket == "range")
    expected, sql = listing.expected(twin), listing.sql(bucket)
    limit = max(rng.choice([1, 2, 7, 20, 50]), len(expected) // 12)
    offset = rng.choice([0, 0, 0, 5, 40])
    paged = limit_clause(limit, offset)
    if rng.random() < 0.15:  # only SQLite runs this, and its pages have no OFFSET
        sql, listing.streams = sql.replace("id", "id + 0", 1), listing.streams and not offset
        seen["on SQLite"] += listing.streams
    try:
        if listing.streams:
            rows = []
            for answer in answers(handle, sql + paged, *listing.parameters):
                rows += answer["rows"]
                check(not answer["page"] or len(answer["rows"]) == limit, "a page is short")
                seen["pages"] += 1
                between()
            equal(rows, expected[offset:], "the joined pages")
        equal(handle.rows(listing.sql(bucket), *listing.parameters), expected, "all rows")
        equal(handle.rows(listing.sql(bucket, False) + paged, *listing.parameters),
              expected[offset:offset + limit], "the rows without the index")
    except AssertionError as e:
        raise AssertionError(f"{sql}{paged} {listing.parameters}: {e}") from None
    seen["answered"] += bool(expected)


def compare(handle, rng, twin, buckets, n, between=lambda: None):
    seen = Counter()
    for i in range(n):
        compare_one(handle, rng, twin, buckets[i % len(buckets)], seen, between)
    print(f"# {n} listings of seed {SEED}: {dict(seen)}")
    check(seen["answered"] > n / 2 and seen["pages"] > 2 * n and seen["on SQLite"],
          f"they have tried too little: {seen}")


def prepare(c, handle, rng, buckets):
    """A third of the records change after the build, and so leave stale entries."""
    twin = Twin(rng, 500)
    for bucket in buckets:
        c.load(bucket, twin.all(), LAYOUTS[bucket])
        for name, (fields, path) in INDEXES.items():
            c.ordered(bucket, name, fields, path, "--no-wait")
    c.wait_for_indexes()
    changed = [(key, sort, draw_value(rng, value["id"]))
               for key, sort, value in rng.sample(twin.all(), len(twin.records) // 3)]
    for record in changed:
        twin.put(*record)
    for bucket in buckets:
        c.store(bucket, changed)
        wait_indexed(handle, twin, bucket)
    return twin


def some_listings_equal_sqlites():
    rng, buckets = random.Random(SEED), ["range"]
    with Shop() as c, Handle(LIBRARY, c.clients) as handle:
        compare(handle, rng, prepare(c, handle, rng, buckets), buckets, 100)


def many_listings_equal_sqlites_with_a_node_dead():
    rng, buckets, n = random.Random(SEED + 1), list(LAYOUTS), 100 if IS_QUICK else 1000
    with Shop() as c, Handle(LIBRARY, c.clients) as handle:
        twin = prepare(c, handle, rng, buckets)
        compare(handle, rng, twin, buckets, n)
        c.stop([2], signal.SIGKILL)
        compare(handle, rng, twin, buckets, n)


def listings_equal_sqlites_across_splits():
    rng, buckets = random.Random(SEED + 2), ["range"]
    with Shop() as c, Handle(LIBRARY, c.clients) as handle:
        twin, splits = prepare(c, handle, rng, buckets), ["acme:1", "acme:k", "bolt:1", "s"]

        def split():
            if splits and rng.random() < 0.02:
                c.run("admin partitions split range --yes --at", splits.pop())
        compare(handle, rng, twin, buckets, 100 if IS_QUICK else 500, split)
        equal(splits, [], "splits that are left")


# ---- cost ----

def a_page_reads_as_much_at_any_depth():
    """Two thirds of the orders have one of two times."""
    def created(i):
        return i if i % 3 == 0 else 700 * (i % 3)

    with Shop() as c, Handle(LIBRARY, c.clients) as handle:
        c.orders(2100, created)
        for sql, key in ((OPEN, lambda i: (-created(i), i)),
                         (OPEN.removesuffix(" DESC"), lambda i: (created(i), i)),
                         ("SELECT id FROM o WHERE _key = ? ORDER BY _sort DESC", lambda i: -i)):
            pages = list(answers(handle, sql + " LIMIT 20", "acme:1"))
            equal([row for page in pages for row in page["rows"]],
                  [[i] for i in sorted(range(2100), key=key)], sql)
            check(max(page["n_read"] for page in pages) <= READ_MAX, f"`{sql}` reads too much")


def a_filter_that_only_sqlite_runs_stops_at_the_limit_too():
    with Shop(1) as c, Handle(LIBRARY, c.clients) as handle:
        c.orders(20000)
        for sql in OPEN, "SELECT id FROM o WHERE _key = ? ORDER BY _sort DESC":
            sql = sql.replace("WHERE", "WHERE id % 2 = 0 AND") + " LIMIT 2"
            first = handle.ends("END", sql, "acme:1")
            equal(first["rows"] + handle.rows(sql, "acme:1", page=first["page"]),
                  [[19998], [19996], [19994], [19992]])
            check(first["n_read"] < 10000, f"`{sql}` has read {first['n_read']} records")
        sql = "SELECT (SELECT 1 FROM o p WHERE p._key = o.status) FROM o WHERE _key = 'acme:1' " \
            "ORDER BY _sort LIMIT 2"
        told = c.told("query", sql)
        equal((told["page"], told["truncated"]), (None, True), "lookups read the rows ahead")


def a_token_belongs_to_the_filter_that_only_sqlite_runs():
    with Shop(1) as c, Handle(LIBRARY, c.clients) as handle:
        c.orders(9)
        for sql in OPEN, "SELECT id FROM o WHERE _key = ? ORDER BY _sort DESC":
            sql = sql.replace("WHERE", "WHERE id % 2 = ? AND") + " LIMIT ?"
            page = handle.ends("END", sql, 0, "acme:1", 1)["page"]
            equal(handle.rows(sql.replace(" ", "  "), 0, "acme:1", 2, page=page), [[6], [4]])
            for text, rest in (sql, 1), (sql.replace("% 2", "% 3"), 0):
                has(handle.ends("BAD_REQUEST", text, rest, "acme:1", 1, page=page)["text"],
                    "belongs to another query")


def a_token_outlives_its_record():
    with Shop() as c, Handle(LIBRARY, c.clients) as handle:
        c.orders(9, lambda i: "y" * 70 + str(i))
        first = handle.ends("END", OPEN + " LIMIT 3", "acme:1")
        c.store("o", [order("acme:1", 6, 0, "paid"), order("acme:1", 7, 0, "paid")])
        equal(first["rows"] + handle.rows(OPEN + " LIMIT 9", "acme:1", page=first["page"]),
              [[i] for i in reversed(range(9))])
        for sql, key, page, words in (
                (OPEN, "acme:2", first["page"], "belongs to another query"),
                (OPEN.removesuffix(" DESC"), "acme:1", first["page"], "belongs to another query"),
                (OPEN, "acme:1", first["page"][:-2], "is damaged"),
                (OPEN + ", id", "acme:1", first["page"], "takes no page token")):
            has(handle.ends("BAD_REQUEST", sql + " LIMIT 3", key, page=page)["text"], words)


def a_stopped_listing_goes_on_from_its_token():
    with Shop() as c, Handle(LIBRARY, c.clients) as handle:
        c.orders(12, lambda i: i // 6)
        first = handle.ask(OPEN + " LIMIT 20", "acme:1", rows=8)
        stopped = handle.ends("CLOSED", stop=True)
        equal(first["rows"] + stopped["rows"] + handle.rows(OPEN, "acme:1", page=stopped["page"]),
              [[i] for i in (*range(6, 12), *range(6))])


def stale_entries_end_a_page_only_near_its_timeout():
    """So many that it still does if nodes, which look after a minute, have deleted them."""
    def with_latency(is_request, body):
        time.sleep(0.025 * is_request)
        return body

    n, sql, hurried = 80000, OPEN + " LIMIT 20", ["--direct", "-t", "2s"]
    with Shop(1) as c, Handle(LIBRARY, c.clients) as handle, \
            contextlib.closing(Proxy(c.host, c.clients[0], with_latency)) as far:
        c.orders(n)
        c.store("o", [order("acme:1", i, i, "paid") for i in range(3, n)])
        p = c.quoit(0, "query", "-q", sql, "acme:1", "-e", far.address, *hurried)
        equal((p.returncode, p.stdout), (PARTIAL, ""), p.stderr)
        has(p.stderr, "--page ")
        with Gateway(c, *hurried, endpoints=far.address) as g:
            page = g.post("/v1/query", json={"sql": sql, "params": ["acme:1"]}, expect=200).json
        equal((page["rows"], page["complete"], bool(page["page"])), ([], False, True))
        has(" ".join(page["remarks"]), "continue with the page token")
        for token in page["page"], None:  # past stale entries, and then past their tombstones
            whole = handle.ends("END", sql, "acme:1", page=token)
            equal((whole["rows"], whole["page"], whole["remarks"]), ([[2], [1], [0]], None, []))
        equal(c.run("query --strict", OPEN + " LIMIT 2", "acme:1", "-e", far.address, *hurried),
              "2\n1\n")


def stale_entries_go_without_a_reader():
    """Also those of deleted records. The workers that hold them store no new entry."""
    n, paid = 2000, OPEN.replace("'open'", "'paid'")
    with Shop(purge_age="2s", monitors=True, workers="3") as c, \
            Handle(LIBRARY, c.clients) as handle:
        c.orders(n, layout="--kind strong")
        c.store("o", [order("acme:1", i, i, "paid") for i in range(3, n)])
        wait_until("the index has caught up", lambda: len(handle.rows(paid, "acme:1")) == n - 3)
        c.run("query --yes", "DELETE FROM o WHERE status = 'paid'")
        wait_until("nodes have deleted the entries",
                   lambda: c.total("quoit_index_entries_cleaned_total") >= 2 * (n - 3))
        for sql in OPEN, paid:
            check(handle.ends("END", sql + " LIMIT 20", "acme:1")["n_read"] <= READ_MAX,
                  "the bound holds again")


# ---- users and operators ----

def an_index_serves_whoever_may_read_its_key_or_tenant():
    with Shop(tls=True) as c:
        c.orders(30)
        c.store("o", [order("acme:2", 30, 30), order("bolt:1", 31, 31)])
        c.ordered("o", "tenant", "_tenant .status", ".created")
        c.ordered("o", "all", "", ".created")
        c.run("admin role add key")
        c.run("admin role add tenant")
        for name, prefix in ("key", "acme:1"), ("tenant", "acme:"):
            c.run(f"admin role grant {name} read -b o --prefix {prefix}")
            c.run(f"admin user add {name} --role {name}")
        c.settle()

        def first(user, index, where):
            sql = f"SELECT id FROM o USE INDEX ({index}) WHERE status = 'open' AND {where} " \
                "ORDER BY created DESC LIMIT 2"
            told, plan = (json.loads(c.quoit(0, "query", sql, *more, user=user).stdout)
                          for more in (["-o", "json"], ["-o", "json", "--explain"]))
            equal(plan["index"] == index, bool(told["page"]), f"the plan of {user}: {plan}")
            return [row["id"] for row in told["rows"]], bool(told["page"])

        equal(first("key", "open", "_key = 'acme:1'"), ([29, 28], True))
        equal(first("tenant", "tenant", "_key LIKE 'acme:%'"), ([30, 29], True))
        equal(first("key", "tenant", "_key LIKE 'acme:%'"), ([29, 28], False))
        equal(first("tenant", "all", "id >= 0"), ([30, 29], False))
        check("31" not in c.quoit(0, "query", OPEN, "bolt:1", user="tenant").stdout, "it is hidden")


def any_other_sort_says_what_would_help():
    with Shop(1) as c:
        c.orders(30, layout="--by range")
        for condition, words in (
                ("_key = 'acme:1' AND status = 'open' ORDER BY created", "With USE INDEX (open)"),
                ("_key LIKE 'acme:%' AND status = 'open' ORDER BY id DESC",
                 "`quoit admin index create NAME -b o --global _tenant .status --order-by .id`"),
                ("id >= 0 ORDER BY _key DESC", "Write ORDER BY _key DESC, _sort DESC"),
                ("id >= 0 ORDER BY _key, _sort DESC", "Write ORDER BY _key, _sort"),
                ("id >= 0 ORDER BY created DESC, _key DESC", "Add _sort DESC after _key DESC"),
                ("id % 2 = 0 ORDER BY created DESC, _key DESC, _sort DESC", "--order-by .created`"),
                ("id >= 0 ORDER BY id % 2", "can serve one field"),
                ("id >= 0 ORDER BY status, id", "can serve one field")):
            sql = f"SELECT id FROM o WHERE {condition} LIMIT 3"
            for said in c.run("query --explain", sql), c.quoit(0, "query", sql).stderr:
                has(" ".join(said.split()), "ORDER BY reads every match before the LIMIT applies")
                has(" ".join(said.split()), words)
        has(c.run("query --explain", OPEN + " LIMIT 3", "acme:1"), "reading stops at the LIMIT")
        several = OPEN.replace("= 'open'", "IN ('open', 'paid')")
        for sql in several, several.removesuffix(" ORDER BY created DESC"):
            has(c.run("query --page x", sql + " LIMIT 3", "acme:1", ok=USAGE),
                "one query for each value")
        has(c.run("query --explain", several + " LIMIT 3", "acme:1"), "one query for each value")
        has(c.run("query --page x", "SELECT id FROM o ORDER BY _key DESC LIMIT 3", ok=USAGE),
            "_key DESC, _sort DESC")


def wrong_definitions_and_conditions_are_refused():
    with Shop() as c:
        c.orders(1, layout="--by list --listed acme,bolt")
        c.run("admin tag n0 eu tag n1 eu tag n2 eu --yes")
        c.run("admin bucket create pinned --by range --at m")
        c.run("admin partitions pin pinned --end m --on eu --yes")
        create = "admin index create x -b o "
        c.refuses([
            (create + ".a .b", USAGE, "add --global"),
            (create + ".a --order-by .b", USAGE, "add --global"),
            (create + "--global", USAGE, "takes a NAME and a PATH"),
            (create + "--global _key .a .b .c .d", USAGE, "at most four fields"),
            (create + "--global _key _tenant", USAGE, "either _key or _tenant"),
            (create + "--global _sort .a", USAGE, "only be the order"),
            (create + "--global .a --order-by .b,.c", USAGE, "one field for its order"),
            (create + f"--global .{'a' * 200} .{'b' * 200}", USAGE, "too long together"),
            ("admin index create open -b o --global _key .status --order-by .id", REFUSED,
             "of another field"),
            ("admin index create x -b pinned --global _key --order-by .a", REFUSED,
             "hold keys and order values")])
        has(c.run("query", "SELECT id FROM o USE INDEX (open) WHERE status = 'open'", ok=REFUSED),
            "needs = on each of _key, .status")


def backups_and_copies_carry_the_definition():
    with Shop() as c:
        c.orders(30)
        c.run(f"backup {c.root}/backup")
        c.run("admin bucket copy o copied --by range --yes")
        c.run("admin bucket drop o --yes --now")
        c.run(f"restore {c.root}/backup")
        c.wait_for_indexes()
        for bucket in "o", "copied":
            index = c.told(f"admin index show open -b {bucket}")
            equal((index["path"], index["order_by"]), ("_key, .status", ".created"), bucket)
            has(c.run("admin history -o json"), "global path _key,.status order by .created")
            equal(c.run("query", OPEN.replace(" o ", f" {bucket} ") + " LIMIT 2", "acme:1"),
                  "29\n28\n")


main([some_listings_equal_sqlites, many_listings_equal_sqlites_with_a_node_dead,
      listings_equal_sqlites_across_splits, a_page_reads_as_much_at_any_depth,
      stale_entries_end_a_page_only_near_its_timeout, backups_and_copies_carry_the_definition,
      a_token_outlives_its_record, wrong_definitions_and_conditions_are_refused,
      an_index_serves_whoever_may_read_its_key_or_tenant, a_stopped_listing_goes_on_from_its_token,
      stale_entries_go_without_a_reader, any_other_sort_says_what_would_help,
      a_filter_that_only_sqlite_runs_stops_at_the_limit_too,
      a_token_belongs_to_the_filter_that_only_sqlite_runs], sys.argv[4:])
