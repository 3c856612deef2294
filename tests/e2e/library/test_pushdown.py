#!/usr/bin/python3
"""Long IN lists and groups by functions give the same rows in clusters of level 5 and 6. Also
OFFSET with page tokens, the pruning of time buckets, and the warnings about released differences.

    test_pushdown.py QUOITD QUOIT LIBRARY_SQL SCHEMAS QUOITD_OF_LEVEL_4       prints TAP
"""

import datetime
import json
import random
import sys
import uuid
from pathlib import Path

import rig  # noqa: F401
from client import QuoitError
from harness import check, equal, has, run_all
from sql_site import Handle, Site

QUOITD, QUOIT, LIBRARY, _, QUOITD_4 = (Path(path).resolve() for path in sys.argv[1:6])
LEVEL_LOW = 37
RNG = random.Random(1)
IDS = [str(uuid.UUID(int=RNG.getrandbits(128))) for _ in range(10100)]
STORED, LISTED = IDS[:300], IDS[100:]
LITERALS, MARKS = ", ".join(f"'{x}'" for x in LISTED), ", ".join("?" * len(LISTED))
TIMES = ["2026-08-13T14:15:16Z", "2026-08-13 23:00", "2026-08-14", 86401, 86402.5, True, [1], None]
# SELECT count(*) GROUP BY date_trunc('day', _key), as proto/query/README.md has the format.
BY_DAY = bytes.fromhex("02 01000101 00 01030000 010004 00" + "ff" * 8)


def numbers(rows):
    return sorted(row[0] for row in rows)


def a_list_has_ten_thousand_values(_, h):
    for path in "_key", "plain", "near":
        equal(numbers(h.rows(f"SELECT n FROM ids WHERE {path} IN ({LITERALS})")),
              list(range(100, 300)))
        equal(h.rows(f"SELECT count(*), max(n) FROM ids WHERE {path} NOT IN ({MARKS})", *LISTED),
              [[100, 99]])
    equal(h.rows(f"SELECT count(*) FROM ids USE INDEX (far) WHERE near IN ({MARKS})", *LISTED),
          [[200]])
    for rest in "", "OR n + 1 < 0":  # on SQLite, pushed down and not
        equal(h.rows(f"SELECT count(n + 1) FROM ids WHERE plain IN ({MARKS}) {rest}", *LISTED),
              [[200]])
    answer = h.ends("END", f"SELECT n FROM ids WHERE n NOT IN ({LITERALS})", explain=True)
    has(answer["plan"]["text"], "the client checks the long IN list")
    has(" ".join(answer["remarks"]), "300 records skipped")
    equal(answer["rows"], [])


def a_token_belongs_to_its_list(_, h):
    for path in "_key", "plain":
        sql = f"SELECT n FROM ids WHERE {path} IN ({MARKS}) LIMIT "
        first = h.ends("END", sql + "3", *LISTED)
        equal(first["rows"] + h.rows(sql + "2", *LISTED, page=first["page"]),
              h.rows(sql + "5", *LISTED))
        other = h.ends("BAD_REQUEST", sql + "2", IDS[0], *LISTED[1:], page=first["page"])
        has(other["text"], "another query")


def check_groups(h, who):
    answer = h.ends("END", "SELECT date_trunc('day', t) d, count(*) FROM times GROUP BY d",
                    explain=True)
    has(answer["plan"]["text"], who)
    equal(answer["rows"],
          [[None, 3], [86400, 2], ["2026-08-13T00:00:00", 2], ["2026-08-14T00:00:00", 1]])
    equal(h.rows("SELECT substr(t, 1, ?), count(t) FROM times GROUP BY 1", 2),
          [[None, 0], ["1", 1], ["20", 3], ["86", 2], ["[1", 1]])


def nodes_group_by_functions_from_level_6_on(c, h):
    def code():
        with c.client(0) as client:
            try:
                client.call(match={"range": {"partition_key": b"k"},
                                   "question": {"program": BY_DAY}})
            except QuoitError as e:
                return e.code
        return 0

    c.load("times", [(str(i), "", json.dumps({"t": t})) for i, t in enumerate(TIMES)], "--by range")
    check_groups(h, "the client groups")
    equal(code(), LEVEL_LOW)
    c.run("admin upgrade 6 --yes")
    c.settle()
    check_groups(h, "Nodes group")
    equal(code(), 0)


def an_ordered_index_asks_for_level_7(c, _):
    refused = c.quoit(0, "admin", "index", "create", "i", "--global", ".a", "--order-by", ".b")
    has(" ".join(refused.stderr.split()), "`quoit admin upgrade 7`")


def sqlite_computes_the_same_groups(c, h):
    values = [*TIMES, False, {"a": "ä"}, "", "ä李\0x", -1.0, 1e21, 2**64 - 1, 10**30, 0.1 + 0.2]
    c.load("mixed", [(str(i), "", json.dumps({"t": t})) for i, t in enumerate(values)],
           "--by range")
    for call in ["substr({}, 1, 1)", "substr({}, 1, 30)", "date_trunc('second', {})",
                 "date_trunc('week', {})", "date_trunc('quarter', {})"]:
        sql = f"SELECT {call}, count(*) FROM mixed GROUP BY 1 ORDER BY 1"
        equal(h.rows(sql.format("t")), h.rows(sql.format("coalesce(t, NULL)")), call)


def offset_skips_its_rows_once(c, h):
    sql = "SELECT n FROM ids"
    rows = h.rows(sql)
    equal(h.pages(sql, 70, offset=120), rows[120:])
    equal(h.rows(sql + " ORDER BY n DESC LIMIT 3, 2"), [[296], [295]])
    equal(h.rows("SELECT count(*) FROM ids LIMIT 1 OFFSET 1"), [])
    token = h.ends("END", sql + " LIMIT 1 OFFSET 1")["page"]
    has(h.ends("BAD_REQUEST", sql + " LIMIT 1 OFFSET 2", page=token)["text"], "another query")
    sql += " LIMIT 2 OFFSET 5"
    c.stop([0])
    late = h.ask(sql, deadline_ms=200)
    c.start([0])
    equal(late["rows"], [])
    equal(h.rows(sql, page=late["page"]), rows[5:7])


def a_range_of_keys_prunes_a_time_bucket(c, h):
    today = datetime.datetime.now(datetime.timezone.utc).date()
    days = [str(today - datetime.timedelta(n)) for n in range(5)]
    c.load("daily", [(f"{day}:a", "", "{}") for day in days],
           "--by time --every day --keep 30d --parts 1")
    sql = "SELECT count(*) FROM daily WHERE _key >= ?"
    equal(h.rows(sql + " AND _key < ?", days[3], days[1], max_partitions=3), [[2]])
    h.ends("REFUSED", sql, days[4], max_partitions=4)
    for bound, day in ("?", days[1]), ("date(?, '-1 day')", days[0]):
        answer = h.ends("END", sql.replace("?", bound), day)
        equal((answer["rows"], answer["n_read"]), ([[2]], 2))


def differences_from_sql_have_warnings(c, h):
    def remarks(sql):
        return " ".join(h.ends("END", sql)["remarks"])

    c.load("lines", [(key, "1", "{}") for key in STORED], "--by range")
    join = "SELECT b._key FROM ids LEFT JOIN {} b ON b._key = plain {}".format
    for rest in "", "LIMIT 1", "ORDER BY n":
        has(remarks(join("lines", rest)), "keys of lines have only records with one")
    equal(remarks(join("ids", "")) + remarks(join("default", "")), "")
    check("date('now')" in remarks("SELECT CURRENT_DATE FROM ids"), "the clock is not named")


def main():
    with Site(1, programs=(QUOITD_4, QUOIT)) as c:
        c.stop([0])
        c.quoitd = QUOITD
        c.start([0])
        c.run("admin upgrade 5 --yes")
        c.load("ids", [(x, "", json.dumps({"n": n, "plain": x, "near": x}))
                       for n, x in enumerate(STORED)], "--by range --at 5,a")
        c.index("ids", {"near": "near"}, {"far": "near"})
        c.wait_for_indexes()
        with Handle(LIBRARY, c.clients) as h:
            return run_all([a_list_has_ten_thousand_values, a_token_belongs_to_its_list,
                            nodes_group_by_functions_from_level_6_on,
                            an_ordered_index_asks_for_level_7,
                            sqlite_computes_the_same_groups, a_range_of_keys_prunes_a_time_bucket,
                            differences_from_sql_have_warnings, offset_skips_its_rows_once], c, h)


sys.exit(main())
