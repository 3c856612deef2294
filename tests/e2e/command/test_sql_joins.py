#!/usr/bin/python3
"""The join methods of `quoit query`, told apart by the requests and records that they read.

    test_sql_joins.py QUOITD QUOIT        prints TAP
"""

import json
import sys

import rig
from harness import check, chosen, equal, has, run_all

USAGE, REFUSED = 2, 9
N_PARTS, N_ORDERS, N_CUSTOMERS, N_EVENTS = 4, 3000, 2000, 30000
PAGES = 'quoit_requests_total{verb="scan",outcome="ok"}'
SCAN_MAX = 30  # requests of one scan here, whose pages vary in size
JOIN = "SELECT count(*) FROM orders o JOIN "


class Cluster(rig.Cluster):
    def load(self, name, values):
        self.create(f"{name} --by hash --parts {N_PARTS}")
        self.run(f"import -b {name} -",
                 stdin="".join(f"{key}\t{json.dumps(value)}\n" for key, value in enumerate(values)))

    def measure(self, text, expected):
        """Returns the requests for pages, and the records read."""
        before, told = self.total(PAGES), self.told("query", text)
        equal([list(row.values()) for row in told["rows"]], [[expected]], text)
        return self.total(PAGES) - before, told["read"]

    def plan(self, text):
        return " ".join(self.run("query --explain", text).split())

    def warnings(self, text):
        return "\n".join(self.told("query", text)["remarks"])


def each_key_is_looked_up_once(c):
    """Without batches, 64 lookups would make it a broadcast."""
    join = JOIN + "customers c ON c._key = o.few"
    has(c.plan(join), "batched lookups by _key")
    for text, n, n_keys in [
            (join, N_ORDERS, 200),
            ("SELECT count(*) FROM orders o WHERE EXISTS "
             "(SELECT 1 FROM customers c WHERE c._key = o.few)", N_ORDERS, 200),
            ("SELECT count(*) FROM customers WHERE _key IN (SELECT few FROM orders)", 200, 200),
            (JOIN + "events e ON e._key = o.few JOIN customers c ON c._key = e.next",
             N_ORDERS, 400)]:
        n_requests, n_read = c.measure(text, n)
        equal(n_read, N_ORDERS + n_keys, text)
        check(n_keys < n_requests < n_keys + SCAN_MAX, f"{n_requests} requests for {text}")


def many_lookups_give_way_to_a_broadcast(c):
    n_requests, _ = c.measure(JOIN + "customers c ON c._key = o.n", N_CUSTOMERS)
    check(1024 < n_requests < N_CUSTOMERS, f"{n_requests} requests")
    n_requests, _ = c.measure(JOIN + "customers c ON c._key = (o.n + 5000) || ''", 0)
    check(64 < n_requests < 64 + 3 * SCAN_MAX, f"{n_requests} requests for computed keys")


def a_large_bucket_is_not_broadcast(c):
    n_requests, _ = c.measure(JOIN + "events e ON e._key = o.n", N_ORDERS)
    check(n_requests > N_ORDERS, f"{n_requests} requests")


def a_local_index_serves_a_batch(c):
    text = JOIN + "customers c ON c.indexed = o.n WHERE o.n < 50"
    n_requests, n_read = c.measure(text, 50)
    equal(n_read, N_ORDERS + 50)
    check(0 < n_requests < 2 * SCAN_MAX, f"{n_requests} requests")
    has(c.plan(text), "Filter: n < 50")
    has(c.plan(text), "lookups by the local index on indexed")
    text = JOIN + "customers c ON c.indexed = o._key WHERE o._key IN ('7', '8')"
    equal(c.measure(text, 2)[1], 4)
    equal(c.warnings(text), "")


def other_joins_read_each_side_once(c):
    text = JOIN + "customers c ON c.n = o.n"
    equal(c.measure(text, N_CUSTOMERS)[1], N_ORDERS + N_CUSTOMERS)
    has(c.plan(text), "broadcast to the client, matched by n")
    text = "SELECT count(*) FROM orders o CROSS JOIN customers c WHERE c.n < o.n AND o.n < 10"
    equal(c.measure(text, 45)[1], N_ORDERS + 2 * N_CUSTOMERS)


def a_join_on_expressions_uses_an_index(c):
    """Pair by pair, each of these would take ten minutes."""
    for source in ["events a JOIN events b ON a.next + 1 = 1 + b.next",
                   "events a LEFT JOIN events b ON a._key = trim(b._key) WHERE b.next > 0",
                   "events a, events b WHERE CAST(a.next AS TEXT) = b.next || ''",
                   "events a JOIN events b ON a._key || 'x' = (b._key || 'X') COLLATE NOCASE",
                   "events a JOIN (SELECT -next n FROM events) b ON b.n = -a.next",
                   "events a WHERE EXISTS (SELECT 1 FROM events b WHERE -b.next = -a.next)"]:
        c.measure(f"SELECT count(*) FROM {source}", N_EVENTS)


def an_index_on_an_expression_changes_no_answer(c):
    """SQLite evaluates a condition under NOT NOT for each pair."""
    c.load("mixed", [{"v": v} for v in (1, "1", 1.0, "1.5", 1.5, "01", "x", "X", "x ", True, None,
                                        "[1]", [1])])
    sides = ["a.v", "coalesce(a.v, 1)", "CAST(a.v AS TEXT)", "CAST(a.v AS INTEGER)",
             "CAST(a.v AS NUMERIC)", "a.v COLLATE NOCASE", "a.v COLLATE RTRIM"]
    conditions = [f"{x} = {y.replace('a.v', 'b.v')}" for x in sides for y in sides]
    for on in conditions + ["json_valid(b.v) AND json_extract(b.v, '$[0]') = a.v"]:
        pairs = "SELECT a._key, b._key FROM mixed a LEFT JOIN mixed b ON {} ORDER BY 1, 2".format
        equal(c.told("query", pairs(on))["rows"], c.told("query", pairs(f"NOT NOT ({on})"))["rows"],
              on)


def a_broadcast_spills_to_disk(c):
    """Each level of a value is a column, so that 4 MB of records make 40 MB of rows."""
    value = "x" * 100_000
    for _ in range(10):
        value = [value]
    c.load("large", [{"n": n, "v": value} for n in range(40)])
    lengths = " + ".join(f"length(l.v{'[0]' * depth})" for depth in range(1, 11))
    text = f"SELECT count({lengths}) FROM orders o LEFT JOIN large l ON l.n = o.n"
    equal(c.measure(text, 40)[1], N_ORDERS + 40)
    has(c.run("query --max-temp 0", text, ok=REFUSED), "temporary")


def a_table_has_more_columns_than_nodes_project(c):
    c.load("wide", [{f"f{i}": i for i in range(40)}])
    total = " + ".join(f"w.f{i}" for i in range(40))
    c.measure(f"SELECT {total} FROM orders o JOIN wide w ON w._key = o.n AND o.n = 0", 780)


def likely_mistakes_get_a_warning(c):
    c.load("odd", [{"v": 1, "id": 2 ** 64 - 1}, {"v": "1"}])
    c.run("put -b odd 7 --sort s {}")
    equal(c.warnings("SELECT upper(v) FROM odd"), "")
    has(c.warnings("SELECT 1 FROM odd WHERE coalesce(v, 0) > 5"), "with a number")
    has(c.warnings("SELECT *, upper(V) FROM odd"), "V is a field that none")
    has(c.warnings("SELECT id, upper(v) FROM odd"), "rounded to a double")
    has(c.warnings("SELECT DISTINCT date_trunc('day', v || 'x') FROM odd"), "gives NULL for")
    has(c.warnings("SELECT date_trunc('day', id) d, count(*) FROM odd GROUP BY d"),
        "date_trunc gave NULL for")
    equal(c.warnings("SELECT date_trunc('day', NULL), date_trunc('day', 1)"), "")
    has(c.warnings("SELECT upper(d.v) FROM orders o LEFT JOIN odd d ON d._key = o.n WHERE o.n = 7"),
        "without a sort key")


def a_name_that_is_no_field_is_refused(c):
    c.load("sparse", [{"n": 0}, {"n": 1, "ok": True}])
    c.create("empty")
    exists = "SELECT o.n FROM orders o WHERE NOT EXISTS (SELECT 1 FROM customers c WHERE {})".format
    lookup = ("SELECT n FROM sparse LEFT JOIN orders o ON o._key = n WHERE n = 1 GROUP BY n "
              "HAVING {} > 0").format
    for text, advice in [
            ("SELECT few FROM sparse s JOIN orders o ON o._key = s.n", "write s.few or o.few"),
            (exists("c.n = few AND c.n < 3"), "qualify it"), (exists("few = 1"), "write c.few"),
            (exists("indexed = 5 AND few = 1"), "qualify it"), (lookup("max(few)"), "qualify it"),
            ("SELECT (SELECT max(few) FROM sparse) FROM orders", "qualify it"),
            ("SELECT n + 1 AS m FROM sparse WHERE m > 1", "column alias"),
            ("SELECT * FROM sparse WHERE n = germany", "single quotes"),
            ("SELECT * FROM sparse WHERE _key IN ('0', germany)", "write .germany")]:
        has(c.run("query", text, ok=USAGE), advice)
    c.measure(lookup("count(*)"), 1)
    for condition, n in [("n IN (SELECT n FROM sparse WHERE ok IS NULL AND _key = '0')", 1),
                         ("n IN (SELECT n FROM customers WHERE indexed = -1)", 0),
                         ("n IN (SELECT n FROM sparse s WHERE s.gone IS NULL)", 2),
                         ("n NOT IN (SELECT n FROM empty)", 2), ("n = .germany", 0)]:
        c.measure(f"SELECT count(*) FROM sparse WHERE {condition}", n)
    equal(c.measure("SELECT count(*) FROM sparse WHERE n < (SELECT avg(n) FROM sparse)", 1)[1], 4)


TESTS = [each_key_is_looked_up_once, many_lookups_give_way_to_a_broadcast,
         a_large_bucket_is_not_broadcast, a_local_index_serves_a_batch,
         other_joins_read_each_side_once, a_join_on_expressions_uses_an_index,
         an_index_on_an_expression_changes_no_answer, a_broadcast_spills_to_disk,
         a_table_has_more_columns_than_nodes_project, likely_mistakes_get_a_warning,
         a_name_that_is_no_field_is_refused]

if __name__ == "__main__":
    with Cluster(1, monitors=True) as shared:
        shared.load("orders", ({"n": n, "few": n % 200} for n in range(N_ORDERS)))
        shared.load("customers", ({"n": n, "indexed": n} for n in range(N_CUSTOMERS)))
        shared.load("events", ({"next": n + 1000} for n in range(N_EVENTS)))
        shared.run("admin index create by_indexed -b customers indexed")
        sys.exit(run_all(chosen(TESTS, sys.argv[3:]), shared))
