#!/usr/bin/python3
"""Selects through the library: a sample of the comparison with SQLite (test_sqlite.py has the
thousands), and what SQLite cannot judge: plans, tokens, gaps, limits and rights.

    test_sql.py QUOITD QUOIT LIBRARY_SQL SCHEMAS [N/2 | NAME...]       prints TAP
"""

import json
import sys
import time
from pathlib import Path

import rig
from client import Client
from fake_node import CUT, FakeNode
from harness import check, chosen, equal, has, run_all, wait_until
from sql_queries import Twin, characters
from sql_site import Handle, Site, compare

LIBRARY = Path(sys.argv[3]).resolve()
JSON, BYTES, BIG = 5, 6, 7
ALL = 3
UNSUPPORTED, OVERLOADED = 3, 9
PB = rig.schemas()


def records(docs):
    return [(key, "", doc if isinstance(doc, str) else json.dumps(doc))
            for key, doc in docs.items()]


PEOPLE = records({f"{'amz'[i % 3]}{i:02}": {"age": i, "zip": f"{i:05}", "city": f"c{i % 4}"}
                  for i in range(30)} | {"m-text": "no JSON", "z-empty": {}})


def a_sample_of_queries_gives_the_rows_of_sqlite(c, h):
    twin, buckets = Twin(characters(200)), ["range-lww", "list-strong"]
    c.load_twin(twin, buckets)
    compare(h, twin, buckets, 120, 0)


def values_have_their_types(c, h):
    doc = '{"i": 9223372036854775807, "d": 1.50, "s": "\\u00e4\\n", "o": {"a": [1, 2]}, "b": true}'
    c.load("typed", [("a", "", doc), ("b", "s", "\ufeff" + doc), ("c", "", "text")], "--by range")
    answer = h.ends("END", "SELECT i, d, s AS text, o, b, x FROM typed WHERE _key = 'a'")
    equal(answer["columns"], ["i", "d", "text", "o", "b", "x"])
    equal(answer["rows"], [[2**63 - 1, 1.5, "ä\n", [JSON, '{"a":[1,2]}'], True, None]])
    equal(h.rows("SELECT sum(i) FROM typed"), [[[BIG, str(2**64 - 2)]]])
    stars = [["a", "", [JSON, doc]], ["b", "s", [JSON, doc]], ["c", "", [BYTES, "text"]]]
    equal(h.rows("SELECT * FROM typed"), stars)
    equal(h.rows("SELECT * FROM typed ORDER BY _key DESC"), stars[::-1])
    equal(h.rows("SELECT t._key, b.* FROM typed t LEFT JOIN typed b ON b._key = t._key"),
          [["a", *stars[0]], ["b", None, None, None], ["c", *stars[2]]])
    mistake = h.ends("BAD_REQUEST", "SELECT a FROM typed HAVING a")
    equal((mistake["offset"], mistake["len"]), (20, 6), "the place")


def what_was_read_is_told_and_likely_mistakes_are_named(_, h):
    def remarks(condition, items="count(*)"):
        return " ".join(h.ends("END", f"SELECT {items} FROM people WHERE {condition}")["remarks"])

    answer = h.ends("END", "SELECT count(*) FROM people WHERE age > 9")
    equal((answer["rows"], answer["summary"], answer["remarks"]),
          ([[20]], "32 records read; 1 is not JSON, 1 lacks age", []))
    has(remarks("zip > 5"), "zip was compared with a number, but the records have only strings")
    has(remarks("zip = TRUE"), "import --types")
    has(remarks("age > 1", "avg(zip)"), "zip was summed")
    equal(remarks("age < -1 AND zip IS NOT NULL", "avg(zip)"), "")
    has(remarks("age = '5'"), "age was compared with a string, but the records have only numbers")
    has(remarks("Age = 5"), "Age is a field that none of the records read has. Case")
    has(remarks("_key > 'a'", '"c1"'), "c1 is a field that none of the records read has. Double")
    has(remarks("_key = 5"), "_key is a string")
    has(remarks("age != NULL"), "IS NOT NULL")
    equal(remarks("zip IN (5, '00005') AND age IS NOT NULL", "city, _value"), "")


def mixed_types_qualifiers_and_long_integers_work_through_indexes(c, h):
    def remarks(text):
        return " ".join(h.ends("END", text)["remarks"])

    sim = 89000000001234567801
    c.load("cards", records({str(i): {"sim": sim + i, "stars": stars, "tags": ["a"]}
                             for i, stars in enumerate([4, "unrated", 5])}), "--by hash --parts 2")
    c.index("cards", {"near": "sim"}, {"far": "sim"})
    c.wait_for_indexes()
    for index in "", "near", "far":
        cards = f"FROM cards USE INDEX ({index}) WHERE sim"
        equal(h.rows(f"SELECT cards._key, sim {cards} = {sim + 1}"), [["1", [BIG, str(sim + 1)]]])
        equal(h.rows(f"SELECT count(*) {cards} IN ({sim}, {sim + 2}) GROUP BY sim"), [[1], [1]])
        has(remarks(f"SELECT _key {cards} = {sim + 1} AND stars > 3"), "1 record")
        for values in sim + 1, f"1, {sim + 1}":
            has(remarks(f"SELECT avg(cards.stars) {cards} IN ({values})"), "1 record")
    equal(h.rows("SELECT count(*) FROM cards WHERE cards.stars > 3"), [[2]])
    for condition, words in [("stars != 'unrated'", "skipped 2 records where stars is a number"),
                             ("stars != 'unrated'", "OR stars >= -1e999"),
                             ("tags = 'a'", "as in tags[0]"), (f"sim = {2**127}", "38 digits"),
                             ("cards.Stars = 1", "meant as the bucket")]:
        has(remarks(f"SELECT count(*) FROM cards WHERE {condition}"), words)
    has(remarks("SELECT avg(stars) FROM cards"), "skipped 1 record where stars is not a number")
    equal(remarks("SELECT _key FROM cards WHERE stars != 'unrated' OR stars >= -1e999"), "")


def a_plan_is_explained_and_may_be_too_wide(_, h):
    def plan(rest, **order):
        return h.ends("END", f"SELECT count(*) FROM {rest}", explain=True, **order)["plan"]["text"]

    equal(plan("default"), "Asks 64 partitions, 16 at a time, at quorum. Nodes count.")
    equal(plan("people WHERE _key >= 'n'", parallel=1, level=ALL),
          "Asks 2 of 3 partitions, 1 at a time, at all. Nodes filter and count.")
    has(plan("people WHERE _key IN ('a00', 'z02', '')"), "Reads 2 keys at quorum.")
    has(plan("people WHERE _key > 'b' AND _key < 'a'"), "Asks no partition")
    has(h.ends("REFUSED", "SELECT * FROM people", max_partitions=2)["text"], "ask 3 partitions")
    has(h.ends("REFUSED", "SELECT * FROM default", max_partitions=63)["text"], "ask 64")
    equal(len(h.rows("SELECT * FROM people WHERE _key LIKE 'a%'", max_partitions=1)), 10)
    for text in "nothing", "people LEFT JOIN nothing b ON b._key = city":
        has(h.ends("UNKNOWN_BUCKET", f"SELECT * FROM {text}")["text"], "no bucket nothing;")


def a_token_belongs_to_its_query(_, h):
    sql = "SELECT age FROM people WHERE age > ?"
    first = h.ends("END", sql + " LIMIT 4", 9)
    equal(sorted(first["rows"] + h.pages(sql, 7, 9, page=first["page"])),
          [[age] for age in range(10, 30)])
    for other, age in (sql, 8), (sql.replace("age F", "zip F"), 9):
        has(h.ends("BAD_REQUEST", other, age, page=first["page"])["text"], "another query")
    has(h.ends("BAD_REQUEST", sql + " AND _key = 1", 9, page=first["page"])["text"], "another")
    has(h.ends("BAD_REQUEST", sql + " ORDER BY 1", 9, page=first["page"])["text"], "no page token")
    has(h.ends("BAD_REQUEST", sql, 9, page=first["page"][:-2])["text"], "damaged")


def a_stopped_select_goes_on_from_its_token(_, h):
    sql = "SELECT p._key, b.age FROM people p LEFT JOIN people b ON b._key = p._key"
    first = h.ends("MORE", sql, rows=3)
    stopped = h.ends("CLOSED", stop=True)
    equal((stopped["rows"], stopped["n_gaps"] > 0), ([], True))
    equal(first["rows"] + h.rows(sql, page=stopped["page"]), h.rows(sql))
    equal(h.ends("CLOSED", "SELECT count(*) FROM people", stop=True)["rows"], [])


def a_handle_sees_indexes_and_buckets_come_and_go(c, h):
    named = "SELECT age FROM fresh USE INDEX (by_city) WHERE city = 'c1' AND age < 6 ORDER BY 1"
    c.load("fresh", PEOPLE, "--by hash --parts 2")
    has(h.ends("REFUSED", named)["text"], "has no index by_city")
    c.index("fresh", {"by_age": "age"}, {"by_city": "city"})
    c.wait_for_indexes()
    equal(h.rows(named), [[1], [5]])
    has(h.ends("END", "SELECT * FROM fresh WHERE age = 3")["summary"], "through the index by_age")
    has(h.ends("END", "SELECT * FROM fresh WHERE age = -3")["summary"], "wrong name or type")
    has(h.ends("END", "SELECT * FROM fresh WHERE age = '3'")["remarks"][0], "age is a number")
    c.run("admin index drop by_city -b fresh --yes")
    c.settle()
    has(h.ends("REFUSED", named)["text"], "has no index by_city")
    c.run("admin bucket drop fresh --yes")
    c.load("fresh", PEOPLE[:2], "--by range")
    equal(h.rows("SELECT count(*) FROM fresh"), [[2]])


def a_record_that_moves_between_two_lookups_is_given_once(c, h):
    sql = "SELECT _key FROM moving USE INDEX (by_city) WHERE city IN ('a', 'b')"
    movers = {f"x{i}": {"city": "a"} for i in range(20)}
    c.load("moving", records(movers | {"y": {"city": "b"}}), "--by hash --parts 1")
    c.index("moving", across={"by_city": "city"})
    c.wait_for_indexes()
    first = h.ends("MORE", sql + " LIMIT 21", parallel=1, rows=20)["rows"]
    equal(sorted(key for key, in first), sorted(movers))
    c.run("put -c all -b moving -", stdin="".join(key + '\t{"city": "b"}\n' for key in movers))
    with Handle(LIBRARY, c.clients) as other:
        wait_until("the index has the move",
                   lambda: len(other.rows(sql.replace("'a', ", ""))) == 21)
    equal(h.rows(None), [["y"]])


def a_warm_handle_asks_once_and_an_old_node_is_named(c, _):
    """A fake node passes each page on to a real one, and loses or spoils some."""
    def match(request):
        page = real.call(match=request)
        return script.pop(0) if script else page

    sql, script = "SELECT count(*) FROM people WHERE _key IN ('a00', 'm01')", []
    with Client(PB, (c.host, c.clients[0])) as real:
        ring = real.call(ring={})
        with FakeNode(PB, {"ring": lambda _: ring, "match": match}, real.hlc or 1) as node:
            for member in ring.ring.members:
                member.client_address = node.address.encode()
            with Handle(LIBRARY, [node.address.split(":")[1]]) as h:
                ring.ring.level = 4
                has(h.ends("LEVEL_LOW", sql)["text"], "quoit admin upgrade 5")
                ring.ring.level = 5
                script[:] = CUT, PB.Error(code=OVERLOADED), CUT
                equal(h.rows(sql), [[2]])

                def asks_only_for_pages():  # it does unless it was idle for two seconds
                    node.asked.clear()
                    return h.rows(sql) and [n for n, _ in node.asked if n != "map"] == ["match"] * 2
                wait_until("a select asks for its pages alone", asks_only_for_pages, 20)
                script[:] = [PB.ScanResult(count=1, folded=b"\xff")]
                has(h.ends("INTERNAL", sql, parallel=1)["text"], "no answer to this query")
                script[:] = [PB.Error(code=UNSUPPORTED)]
                has(h.ends("UNSUPPORTED", sql, parallel=1)["text"], "upgrade every node")
                # A node of 0.3 refuses the newer fields, and any node may answer the retry. As a
                # replica it ignores them, and counts nothing skipped.
                sql = f"SELECT * FROM people WHERE people.age = {2**70} AND _key = 'a00'"
                for first, asked in ((PB.Error(code=UNSUPPORTED), [(True, 1), (False, 0)]),
                                     (PB.ScanResult(tally={"lacking": [1, 0]}), [(True, 1)])):
                    node.asked.clear()
                    script[:] = [first]
                    remarks = h.ends("END", sql)["remarks"]
                    equal([(bool(r.question.exact), r.question.qualified) for name, r in node.asked
                           if name == "match"], asked)
                    equal(["version 0.3" in remark for remark in remarks], [True, True])


def large_results_are_limited_and_large_partners_joined(*_):
    big = "v" * (1 << 20)
    with Site(1) as c, Handle(LIBRARY, c.clients) as h:
        c.load("big", records({f"{i:02}": {"v": f"{i:02}{big}", "next": f"{(i + 1) % 66:02}"}
                               for i in range(66)}), "--by hash --parts 2")
        answer = h.ends("REFUSED", "SELECT v FROM big GROUP BY v", max_temp_bytes=1 << 20)
        equal((answer["rows"], answer["n_gaps"]), ([], 0))
        has(answer["text"], "more than 1 MiB of temporary files")
        rows = h.rows("SELECT next, b.v FROM big LEFT JOIN big b ON b._key = next "
                      "WHERE _key < '40'")  # more than the cache holds
        equal(sorted((key, v == key + big) for key, v in rows),
              [(f"{i + 1:02}", True) for i in range(40)])


def a_partial_result_names_what_is_missing(*_):
    with Site(3) as c, Handle(LIBRARY, c.clients) as h:
        c.load("single", PEOPLE, "--by range --at m,z --replicas 1")
        c.load("people", PEOPLE, "--by range --at m,z")
        lost = int(c.holders("single", next(k for k in c.partitions("single") if "m" in k
                                            and "z" in k))[0][1:])
        c.stop([lost])
        short = {"timeout_ms": 8000}  # a query waits that long for a node
        count = h.ends("NO_QUORUM", "SELECT count(*) FROM single", **short)
        equal((count["rows"], count["n_gaps"], count["page"]), ([[21]], 1, None))
        has(count["text"], "1 of 3 partitions was not read completely")
        keys = "SELECT age FROM single WHERE _key IN ('a00', 'm01', 'm04', 'z02')"
        some = h.ends("NO_QUORUM", keys, **short)
        equal(some["rows"], [[0], [2]])
        has(some["text"], '2 of 4 keys were not read completely ("m01", "m04")')
        join = "SELECT p._key, b.age FROM people p LEFT JOIN single b ON b._key = p._key"
        joined = h.ends("NO_QUORUM", join)
        equal(joined["rows"], [[f"a{i:02}", i] for i in range(0, 30, 3)])
        has(joined["text"], 'the join could not get "m-text" of single')
        began = time.monotonic()
        late = h.ask("SELECT count(*) FROM single", deadline_ms=1000)
        check(late["code"] in ("NO_QUORUM", "DEADLINE") and time.monotonic() - began < 50,
              f"the deadline has not cut short its timeout of 60 s: {late}")
        c.start([lost])
        wait_until("the node is back", lambda: h.ask("SELECT * FROM single")["code"] == "END")
        equal(h.rows(keys, page=some["page"]), [[1], [4]])
        equal(joined["rows"] + h.rows(join, page=joined["page"]), h.rows(join))


def a_user_with_a_part_of_the_bucket_scans(*_):
    def run(line, stdin=None):
        p = c.quoit(0, "-t", "60s", *line.split(), stdin=stdin)
        equal(p.returncode, 0, f"`{line}` said {p.stderr!r}; exit code")

    sql = "SELECT age FROM people USE INDEX (by_city) WHERE city = 'c0'"
    with rig.cluster(1, tls=True) as c:
        run("admin bucket create people --by range")
        run("put -b people -", "".join(f"{key}\t{value}\n" for key, _, value in PEOPLE))
        run("admin index create by_city -b people .city --global")
        run("admin bucket create closed --by range")
        run("admin role add part read -b people --prefix a")
        run("admin user add ann --role part")
        with Handle(LIBRARY, c.clients, c.folder_of("ann")) as h:
            equal(h.pages(sql, 2), [[0], [12], [24]])
            answer = h.ends("END", sql, explain=True)
            equal((answer["plan"]["index"], answer["n_read"]), ("", 10))
            has(answer["plan"]["why_no_index"], "only users who may read the whole bucket")
            has(h.ends("DENIED", "SELECT b.age FROM people LEFT JOIN people b ON b._key = city")[
                "text"], 'could not get "c0"')
            has(h.ends("DENIED", "SELECT * FROM closed", explain=True)["plan"]["text"],
                "you may not read")
        with Handle(LIBRARY, c.clients, c.folder_of("root")) as h:
            equal(h.ends("END", sql, explain=True)["plan"]["index"], "by_city")


def main():
    shared = [values_have_their_types, what_was_read_is_told_and_likely_mistakes_are_named,
              mixed_types_qualifiers_and_long_integers_work_through_indexes,
              a_plan_is_explained_and_may_be_too_wide, a_token_belongs_to_its_query,
              a_stopped_select_goes_on_from_its_token,
              a_handle_sees_indexes_and_buckets_come_and_go,
              a_record_that_moves_between_two_lookups_is_given_once,
              a_warm_handle_asks_once_and_an_old_node_is_named,
              a_sample_of_queries_gives_the_rows_of_sqlite]
    # These have clusters of their own, and are the second part, which scripts/test leaves out.
    alone = [large_results_are_limited_and_large_partners_joined,
             a_partial_result_names_what_is_missing, a_user_with_a_part_of_the_bucket_scans]
    names = sys.argv[5:]
    tests = {"1/2": shared, "2/2": alone}.get(" ".join(names)) or chosen(shared + alone, names)
    if not set(tests) & set(shared):
        return run_all(tests)
    with Site(3) as c, Handle(LIBRARY, c.clients) as h:
        c.load("people", PEOPLE, "--by range --at m,z")
        return run_all(tests, c, h)


sys.exit(main())
