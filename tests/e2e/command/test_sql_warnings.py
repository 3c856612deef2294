#!/usr/bin/python3
"""What the nodes and the native planner warn about, also where an index or a key range hides it.

    test_sql_warnings.py QUOITD QUOIT [CASE...]       prints TAP
"""

import json
import sys

import rig
from harness import chosen, equal, has, run_all, wait_until

REFUSED = 9
DAY = "BETWEEN '2024-03-14 00:00:00' AND '2024-03-14 23:59:59'"
TIMES = ["2024-03-13T09:30:00Z", "2024-03-14T09:30:00Z", "2024-03-14T10:30:00Z"]


class Cluster(rig.Cluster):
    def load(self, name, values, keys=None, index=None, kind="lww"):
        """A value that is a string is JSON already. The index has the bucket's name."""
        self.create(f"{name} --kind {kind} --by range")
        if index:
            self.run(f"admin index create {name} -b {name} {index}")
        self.run(f"import -b {name} -", stdin="".join(
            f"{key}\t{value if isinstance(value, str) else json.dumps(value)}\n"
            for key, value in zip(keys or range(len(values)), values)))
        nothing = f"SELECT * FROM {name} WHERE {index} = -1 AND {index} IN (-1, '', TRUE)"
        if index and "--global" not in index:
            wait_until("the index serves", lambda: self.told("query", nothing)["read"] == 0)

    def warnings(self, text):
        return "\n".join(self.told("query", text)["remarks"])

    def refusal(self, text):
        return " ".join(self.run("query --yes", text, ok=REFUSED).split())


def a_local_index_shows_other_types(c):
    c.load("ages", [{"age": 41}, {"age": "31"}, {"age": True}, {"age": 5}], index="age")
    told = c.told("query", "SELECT age FROM ages WHERE age > 30")
    equal(told["rows"], [{"age": 41}])
    has(told["remarks"][0], "at least 2 records where age is a string or a boolean")
    has(c.warnings("SELECT age FROM ages WHERE age = '31'"), "at least 3 records")
    for test in "> 30", "!= 41", "IN (5, '31')":
        find = f"SELECT _key FROM ages {{}} WHERE age {test}".format
        equal(*(c.told("query", find(use))["rows"] for use in ("", "USE INDEX ()")))
    c.load("many", [{"n": "x"}] * 500 + [{"n": 1}], index="n")
    equal(c.told("query", "SELECT n FROM many WHERE n = 1")["read"], 32 + 1)


def a_join_by_index_deletes_no_false_orphans(c):
    c.load("customers", [{"id": 1}, {"id": 2}], index="id")
    c.load("orders", [{"customer": "1"}, {"customer": "2"}])
    has(c.refusal("DELETE FROM orders AS o WHERE NOT EXISTS "
                  "(SELECT 1 FROM customers c WHERE c.id = o.customer)"), "is a number")
    equal(c.warnings("SELECT count(*) FROM orders o JOIN customers c ON c.id = o._key "
                     "WHERE o._key = '1'"), "")


def a_global_index_tries_the_other_type(c):
    c.load("ids", [{"id": "5"}, {"id": 6}], index="id --global")
    find = "SELECT id FROM ids USE INDEX (ids) WHERE id = {}".format
    wait_until("the entries", lambda: all(c.told("query", find(x))["rows"] for x in ("'5'", 6)))
    has(c.warnings(find(5)), "at least 1 record where id is a string")
    has(c.warnings(find("'6'")), "at least 1 record where id is a number")
    equal(c.warnings(find(6)) + c.warnings(find(7)), "")


def order_min_and_max_judge_their_matches(c):
    c.load("prices", [{"p": 1000, "g": 1}, {"p": 7, "g": 1}, {"p": "20", "g": 2}, {"g": 1}])
    for text in "max(p) FROM prices", "g FROM prices ORDER BY p LIMIT 1":
        has(c.warnings("SELECT " + text), "2 numbers and 1 string in p")
    for text in "max(p) FROM prices WHERE g = 1", "g, max(p) FROM prices GROUP BY g":
        equal(c.warnings("SELECT " + text), "")
    has(c.warnings("SELECT _sort, min(p) FROM prices GROUP BY _sort"), "min or max compares")
    has(c.refusal("DELETE FROM prices WHERE g < (SELECT min(p) FROM prices)"), "1 string in p")
    c.load("spelt", [{"at": at} for at in TIMES + ["2024-03-14 11:00:00"]])
    has(c.warnings("SELECT max(at) FROM spelt"), "4 strings in at with times that are spelt")
    equal(c.warnings("SELECT at FROM spelt WHERE _key < '3' ORDER BY at"), "")


def a_test_of_times_warns_if_its_truth_is_wrong(c):
    c.load("plain", [{"at": at} for at in TIMES])
    c.load("indexed", [{"at": at} for at in TIMES], index="at")
    c.load("keyed", [{}] * 3, keys=TIMES)
    c.load("sorted", [{}])
    for at in TIMES:
        c.run(f"put -b sorted k --sort {at} 1")
    for source in ("plain WHERE at", "indexed WHERE at", "keyed WHERE _key",
                   "sorted WHERE _key = 'k' AND _sort"):
        count = f"SELECT count(*) FROM {source} "
        has(c.warnings(count + DAY), "2 records where")
        for missed in "= '2024-03-14 09:30:00'", "> '2024-03-14T12:00:00+02:00'":
            has(c.warnings(count + missed), "1 record where")
        has(c.warnings(count + "> '2024-03-14 10:00:00'"), "wrongly selected 1 record")
        for right in DAY.replace(" 00", "T00").replace(" 23", "T23"), "> '2024-03-14 01:00:00'":
            equal(c.warnings(count + right), "", count + right)


def a_wrongly_selected_time_stops_a_write(c):
    c.load("old", [{"at": at} for at in TIMES])
    has(c.refusal("DELETE FROM old WHERE at > '2024-03-14 10:00:00'"), 'record "1" is selected')
    has(c.refusal("DELETE FROM old WHERE at > datetime('2024-03-14T10:00') AND length(at) > 1"),
        "wrongly selected 1 record")
    equal(c.run("count -b old").strip(), "3")
    has(c.run("query --yes", f"DELETE FROM old WHERE at {DAY}"), "Deleted 0 rows")
    c.load("audit", [{"at": "2024-03-14 23:00:00"}], index="at")
    has(c.refusal("DELETE FROM audit WHERE at < '2024-03-14T08:00:00.123456+00:00'"), "wrongly")


def date_trunc_reports_offsets_that_matter(c):
    c.load("zoned", [{"at": "2024-03-14T23:30:00-05:00"}, {"at": "2024-03-14T09:30:00+01:00"},
                     {"x": "soon"}, {"x": "later"}])
    for select in ("SELECT date_trunc('{}', at) d, count(*) FROM zoned GROUP BY d",
                   "SELECT date_trunc('{}', at) || '' FROM zoned"):
        has(c.warnings(select.format("day")), "has 1 ")
        has(c.warnings(select.format("hour")), "where at has a UTC offset")
        equal(c.warnings(select.format("month")), "")
    has(c.warnings("SELECT date_trunc('day', x) d FROM zoned GROUP BY d"), "2 records where x")


def a_lookup_join_counts_what_is_no_key(c):
    c.load("refs", [{"to": 0}, {"to": 5.0}, {"to": True}, {}])
    for order in "", " ORDER BY r._key":
        has(c.warnings("SELECT b.to FROM refs r LEFT JOIN refs b ON b._key = r.to" + order),
            "the join skipped 2 records where")


def long_decimals_are_not_rounded_in_silence(c):
    c.load("money", ['{"b":1234.123456789012345678,"k":0}', '{"b":0.1,"k":1}',
                     '{"b":0.30000000000000004,"k":1}', '{"b":1.50000000000000000000,"k":1}'],
           kind="strong")
    for text in ("b FROM money", "b + 0 FROM money", "*, b + 0 FROM money",
                 "o.b FROM money m LEFT JOIN money o ON o._key = m.k"):
        has(c.warnings("SELECT " + text), "in 1 record, b has more digits")
    for text in "b FROM money WHERE k = 1", "k FROM money WHERE b > 1 ORDER BY b", "* FROM money":
        equal(c.warnings("SELECT " + text), "")
    for value in "b", "b + 1", "(SELECT o.b FROM money o WHERE o._key = '0')":
        has(c.refusal(f"UPDATE money SET c = {value}"), "b has more digits")
    has(c.run("query --yes", "UPDATE money SET c = round(b, 2)"), "Updated 4 rows")


def json_functions_do_not_round_in_silence(c):
    c.load("docs", ['{"id":123456789012345678901,"k":0,"p":0.5,"l":[5,0.1234567890123456789],'
                    '"o":[{"n":1e0,"big":99999999999999999999}]}',
                    '{"id":7,"k":1,"p":0.25,"l":[1.5],"s":"\\\\"1.50000000000000000001"}'],
           kind="strong")
    for value in ("_value ->> 'id'", "json_extract(_value, '$.id')",
                  "CAST(_value ->> 'id' AS TEXT)",
                  "(SELECT j.atom FROM json_tree(d._value) j WHERE j.key = 'id')",
                  "(SELECT json_group_array(value) FROM json_each(d.l))",
                  "(SELECT j.value.big FROM json_each(d.o) j)"):
        has(c.warnings(f"SELECT {value} FROM docs d"), "the JSON has more digits")
        has(c.refusal(f"UPDATE docs AS d SET v = {value}"), 'record "0": the statement rounds')
        equal(c.warnings(f"SELECT {value} FROM docs d WHERE k = 1"), "")
    has(c.warnings("SELECT k, sum(j.value) FROM docs, json_each(l) j GROUP BY k"), "more digits")
    has(c.refusal("DELETE FROM docs WHERE _value ->> 'id' = 1.2345678901234568e20"), "rounds")
    for value in ("_value ->> 'p'", "_value -> 'id'", "CAST(_value ->> 'id' AS REAL)",
                  "_value ->> 'id' > 9", "(SELECT j.value.n FROM json_each(d.o) j)",
                  "(SELECT count(*) FROM json_each(d.l) WHERE value = 5)",
                  "(SELECT value FROM json_each(d.l) WHERE key = 0)"):
        equal(c.warnings(f"SELECT {value} FROM docs d"), "")
        equal(c.told("query --dry-run", f"UPDATE docs AS d SET v = {value}")["matched"], 2)


def elements_keep_their_types_in_json(c):
    elements = [True, 1, False, "true", {"a": [None]}, 0.1]
    c.load("flags", [{"l": elements}], kind="strong")
    for source in "json_each(f.l)", "(SELECT DISTINCT value, key FROM json_each(f.l) ORDER BY key)":
        c.run("query --yes", "UPDATE flags AS f SET b = (SELECT value FROM json_each(f.l)), "
              f"v = (SELECT json_group_array(value) FROM {source})")
        equal(json.dumps(c.told("query", "SELECT b, v FROM flags")["rows"]),
              json.dumps([{"b": True, "v": elements}]))
    equal(c.told("query", "SELECT count(*) n FROM flags, json_each(l) WHERE value = 1")["rows"],
          [{"n": 2}])


def a_write_tells_apart_numbers_that_round_alike(c):
    long = "0.12345678901234567"
    c.load("near", [f'{{"a":{long}88,"b":{long}89,"c":{long}880}}', '{"a":1.0000000000000000001}',
                    '{"a":2}', '{"a":10000000000000000000001}'], kind="strong")
    for also in "", " AND length(_key) = 1":
        for test, key in ((f"a = {long}89", 0), (f"a IN (3, {long}89)", 0),
                          ("a <= 1 AND a > 0.5", 1), ("a = 2.0000000000000000001", 2),
                          ("a = 1e22", 3)):
            has(c.refusal(f"DELETE FROM near WHERE {test}{also}"),
                f'record "{key}" may be selected wrongly: a is compared')
        for test, n in (f"a = {long}88", 1), (f"a IN ({long}89, {long}88)", 1), ("a < 1.5", 2):
            told = c.told("query --dry-run", f"DELETE FROM near WHERE {test}{also}")
            equal((told["matched"], told["remarks"]), (n, []), test)
    first = "DELETE FROM near WHERE _key = '0' AND {}".format
    has(c.refusal(first("a = b")), "rounds to the same double")
    for test in ("a - b = 0", "a IN (SELECT u.b FROM near u)",
                 "1 IN (SELECT u.a FROM near u WHERE u._key = '1')"):
        has(c.refusal(first(test)), "has more digits")
    for test in "a = c", "CAST(a AS REAL) = CAST(b AS REAL)", "a < length(_key)":
        equal(c.told("query --dry-run", first(test))["matched"], 1, test)


def a_write_is_refused_only_if_rounding_may_decide(c):
    c.load("wallets", ['{"b":100.000000000000000001,"fee":100}', '{"b":7.123456789012345678901}',
                       '{"b":0.30000000000000004,"fee":0.1}'], kind="strong")
    pi = "3.14159265358979323846"
    for test, n in (("b * 2 > 10", 2), ("b - fee < 1 AND _key = '2'", 1), ("abs(b) + 1 != 5", 3),
                    ("b / 2 BETWEEN 1 AND 10", 1), ("b >= (SELECT avg(u.b) FROM wallets u)", 1),
                    ("fee * 2 <= (SELECT u.b FROM wallets u WHERE u._key = '1')", 1),
                    ("b + 0 <= 0.30000000000000004", 1), (f"fee * 2 >= {pi}", 1),
                    ("b * 1 <= 100 AND _key != '0'", 2)):
        equal(c.told("query --dry-run", f"DELETE FROM wallets WHERE {test}")["matched"], n, test)
    for test in ("b * 2 <= 200", "b - fee < 1e-19", "(b - fee) * 1e20 < 5",
                 "b + 0 BETWEEN 9 AND 100", "b * 1e20 - fee * 1e20 < 5",
                 "CAST(b AS INTEGER) + 0 < 500",
                 "fee >= (SELECT u.b FROM wallets u WHERE u._key = '0')"):
        has(c.refusal(f"DELETE FROM wallets WHERE {test}"), "b has more digits")
    has(c.refusal("DELETE FROM wallets WHERE fee + 0 >= 100.000000000000000001"), "too close")


def a_write_stores_no_rounded_text_and_no_1_for_true(c):
    c.load("texts", ['{"b":1234.123456789012345678,"d":0.30000000000000004,'
                     '"o":{"t":true,"f":false,"s":"true","n":1}}'], kind="strong")
    for value in ("CAST(b AS TEXT)", "'$' || b", "CAST(b * 2 AS TEXT)", "json_array(b)",
                  "printf('%.18f', b)"):
        has(c.refusal(f"UPDATE texts SET v = {value}"), "b has more digits")
    for value, stored in (("printf('%.2f', b)", "1234.12"), ("iif(b > 5, 'high', 'low')", "high"),
                          ("_value -> 'b'", "1234.123456789012345678"),
                          ("json_array(d, b > 5 AND d > 5)", [0.30000000000000004, False]),
                          ("json_extract(o, '$.t')", True), ("o ->> 'f'", False),
                          ("coalesce(o ->> 'no', o ->> '$.t')", True), ("(o ->> 't') + 1", 2),
                          ("json_array(o ->> 't', o ->> 's', o ->> 'n')", [True, "true", 1])):
        c.run("query --yes", f"UPDATE texts SET v = {value}")
        equal(json.dumps(c.told("query", "SELECT v FROM texts")["rows"]),
              json.dumps([{"v": stored}]), value)


def a_lookup_of_keys_in_an_index_shows_booleans(c):
    c.load("buyers", [{"n": 1}], keys=["1"])
    c.load("sales", [{"price": 1}, {"price": True}], index="price")
    join = "SELECT o._key, c._key FROM sales o JOIN buyers c ON c._key = o.price WHERE {}".format
    has(c.warnings(join("c._key = '1'")), "stands for no key")
    has(c.warnings(join("o.price IN (SELECT s1.n FROM buyers s1)")), "where price is")
    c.load("refunds", [{"price": 1}, {"price": "1"}], index="price")
    has(c.warnings("SELECT c.n FROM refunds o LEFT JOIN buyers c ON c._key = o.price "
                   "WHERE o.price IN (SELECT s1.n FROM buyers s1)"), "where price is a string")


def checks_change_no_answer(c):
    c.load("lists", [{"l": [5], "s": "5", "v": 1}, {"v": "x"}])
    elements = "(SELECT j.value v, s FROM lists, json_each(l) j) x"
    for text in (f"count(*) n FROM {elements} WHERE x.v = CAST(x.s AS TEXT)",
                 f"count(json_array(x.v)) n FROM {elements} WHERE x.v = CAST(5 AS TEXT)",
                 *(f"count(*) n FROM lists t WHERE CAST(s AS TEXT) {op} "
                   "(SELECT value FROM json_each(t.l))" for op in ("IN", "=")),
                 "count(*) n FROM lists, json_each(l) j WHERE j.value IN (SELECT CAST(5 AS TEXT))",
                 *(f"count(*) n FROM (SELECT {v} v FROM lists t WHERE EXISTS (SELECT 1 FROM lists "
                   "u WHERE u.s = t.s)) d WHERE d.v = 2" for v in ("coalesce(t.v, 0)", "t.v * 7"))):
        told = c.told("query", "SELECT " + text)
        equal((told["rows"], told["remarks"]), ([{"n": 0}], []), text)


def zones_and_ambiguous_dates_are_not_compared_in_silence(c):
    at = "2024-03-14T09:30:00"
    c.load("zones", [{"a": at + "+00:00", "b": at + "+0000", "c": at + ".5+00:00",
                      "d": "01/02/2026"}])
    join = "SELECT x._key FROM zones x JOIN zones y ON y.a = x.{}".format
    has(c.warnings(join("b")), "spelt differently")
    equal(c.warnings(join("c")), "")
    for field in "d", "d || ''":
        has(c.refusal(f"DELETE FROM zones WHERE {field} < '2025-01-01'"), "spelt differently")
        has(c.warnings(f"SELECT a FROM zones WHERE {field} < '2026-01-15'"), "spelt differently")
        equal(c.warnings(f"SELECT a FROM zones WHERE {field} < '2027-01-01'"), "")


TESTS = [a_local_index_shows_other_types, a_join_by_index_deletes_no_false_orphans,
         a_global_index_tries_the_other_type, order_min_and_max_judge_their_matches,
         a_test_of_times_warns_if_its_truth_is_wrong, a_wrongly_selected_time_stops_a_write,
         date_trunc_reports_offsets_that_matter, a_lookup_join_counts_what_is_no_key,
         long_decimals_are_not_rounded_in_silence, json_functions_do_not_round_in_silence,
         elements_keep_their_types_in_json, a_write_tells_apart_numbers_that_round_alike,
         a_write_is_refused_only_if_rounding_may_decide,
         a_write_stores_no_rounded_text_and_no_1_for_true,
         a_lookup_of_keys_in_an_index_shows_booleans, checks_change_no_answer,
         zones_and_ambiguous_dates_are_not_compared_in_silence]

if __name__ == "__main__":
    with Cluster(1) as shared:
        sys.exit(run_all(chosen(TESTS, sys.argv[3:]), shared))
