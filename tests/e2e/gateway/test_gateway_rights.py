#!/usr/bin/python3
"""The permissions of rights_table.py hold through every route of the gateway, and one caller's
wrong passwords or rate limit affect no other.

    test_gateway_rights.py QUOITD QUOIT [NAME...]       prints TAP
"""

import collections
import contextlib
import sys

import rig
import openapi
import rights_table as table
from doors import READ, WRITE, grant
from gateway import Gateway, key_path
from harness import check, equal, has, main, wait_until
from rig.users import add_user, hashed
from rights_table import INSIDE, OTHER, PASSWORD, STRONG

GUESSES_MAX = 10
WHO = {row.name: row.who for row in table.TABLE}
# Only the first has a user's prefix, so the second must never be shown to that user.
VALUES = {"in/key": b'{"n":1}', "out/key": b'{"n":1,"s":"hidden"}', "in/count": b"1"}
KEY, COUNTER = key_path("strong", "in/key"), key_path("strong", "in/count")
SCAN, WATCH = "/v1/buckets/strong/keys", "/v1/buckets/strong/watch"
JOIN = "SELECT a._key, b.s FROM strong a JOIN strong b ON a.n = b.n"  # runs in SQLite
ONE_KEY = " WHERE _key = 'in/key'"
ANN, BOB = ("ann", PASSWORD), ("bob", PASSWORD)

# like: the row of the table whose users may do it. gives: the status that they get.
Route = collections.namedtuple("Route", "like method path how gives", defaults=[{}, 200])


def item(op, key="in/key", **more):
    return {"op": op, "bucket": "strong", "key": key, **more}


def items(*listed):
    return {"json": {"items": listed}}


def sql(text):
    return {"json": {"sql": text}}


PUT = item("put", value=2)
ROUTES = [
    Route("get", "GET", KEY),
    Route("get", "HEAD", KEY),
    Route("get", "GET", KEY, {"headers": {"If-None-Match": "*"}}, 304),
    Route("get, of another bucket", "GET", key_path("other", "in/key"), {}, 404),
    Route("put", "PUT", KEY, {"body": "2"}),
    Route("timed_put, ttl_ms", "PUT", key_path("default", "in/key"), {"query": {"ttl": "1h"}}),
    Route("del", "DELETE", KEY),
    Route("update, if absent", "PUT", KEY, {"headers": {"If-None-Match": "*"}}, 412),
    Route("update, if matches", "DELETE", KEY, {"query": {"where": "n = 1"}}),
    Route("update, patch", "PATCH", KEY, {"json": {"merge": {"n": 2}}}),
    Route("update, add", "POST", COUNTER + "/increment", {"json": {}}),
    Route("update, expire", "POST", KEY + "/expire", {"json": {"ttl": "1h"}}),
    Route("get", "POST", "/v1/batch", items(item("get"))),
    Route("put", "POST", "/v1/batch", items(PUT)),
    Route("del", "POST", "/v1/batch", items(item("delete"))),
    *(Route(like, "POST", "/v1/transactions", items(*listed)) for like, *listed in (
        ("txn, check", item("check", where="n = 1")),
        ("txn, put and del", PUT, item("delete")),
        ("txn, put and get", PUT, item("get")),
        ("txn, put, and put elsewhere", PUT, {**PUT, "key": "out/key"}))),
    Route("bucket_scan", "GET", SCAN),
    Route("range of a key", "GET", SCAN, {"query": {"key": "in/key"}}),
    Route("match of a key", "POST", "/v1/query", sql("SELECT n FROM strong" + ONE_KEY)),
    Route("match of a partition", "POST", "/v1/query", sql(JOIN)),
    Route("update, patch", "POST", "/v1/execute", sql("UPDATE strong SET n = 2" + ONE_KEY)),
    Route("update, delete", "POST", "/v1/execute", sql("DELETE FROM strong" + ONE_KEY)),
    Route("changes", "GET", WATCH),
    Route("changes of a key", "POST", WATCH, {"query": {"key": "in/key"}, "json": {}}),
    Route("txn, its outcome", "GET", "/v1/transactions/malformed", {}, 400),
    Route("txn, its outcome", "POST", "/v1/cancel", {"json": {}}, 400),
    Route("bucket, list", "GET", "/v1/buckets"),
    Route("who is logged in", "GET", "/v1/whoami"),
]


def fill(root):
    for key, value in VALUES.items():
        root.put(key.encode(), value, bucket=STRONG)


def versions(root):
    return [root.call(get={"key": {"bucket": bucket, "partition_key": key.encode()}}).version
            for bucket, key in [(0, "in/key"), *((STRONG, key) for key in VALUES)]]


@contextlib.contextmanager
def served(**settings):
    """The gateway has root's certificate, which must never serve a caller without the token."""
    with rig.cluster(1, tls=True, more=["--trusted-proxy", "127.0.0.1"]) as c, c.client() as root:
        for name in b"strong", b"other":
            root.bucket("CREATE", name, kind="BUCKET_KIND_STRONG")
        table.since(root)
        for name in "ann", "bob":
            c.add_user(name, grant(READ | WRITE, STRONG, INSIDE),
                       grant(READ | WRITE, OTHER, f"{name}:".encode()), password=PASSWORD)
        fill(root)
        with Gateway(c, certificate="root", token="t" * 32, idempotency_bucket="other",
                     **settings) as g:
            yield c, root, g


def status_of(g, route, auth):
    with g.request(route.method, route.path, auth=auth, **route.how) as response:
        if response.type == openapi.EVENTS:
            response.until("ready")
        if (route.path, response.status) == ("/v1/batch", 200):
            return response.json["items"][0]["status"]
        return response.status


def every_route_follows_the_table():
    tried = [(r.method, openapi.operation_of(r.method, r.path)["path"]) for r in ROUTES]
    equal([name for name, o in openapi.OPERATIONS.items()
           if (o["method"], o["path"]) not in tried and o.get("security") != []
           and "Tenant" not in name], [], "routes without a row")  # test_gateway_tenants.py
    with served() as (c, root, g):
        for name, grants in table.GRANTS.items():
            add_user(root, name, *grants, password=PASSWORD)
        for name, role in table.BUILT_IN.items():
            c.add_user(name, roles=[role], password=PASSWORD)
        logins = {**{user: (user, PASSWORD) for user in sorted(table.LOGGED_IN)}, "root": g.auth,
                  "nobody": False, "unknown": ("unknown", PASSWORD), "wrong token": "u" * 32}
        wrong = []
        for route in ROUTES:
            def send(user, expected):
                if (status := status_of(g, route, logins[user])) != expected:
                    wrong.append(f"{route} as {user}: {status}, not {expected}")
            before = versions(root)
            for user in sorted(logins.keys() - WHO[route.like]):
                send(user, 403 if user in table.LOGGED_IN else 401)
            equal(versions(root), before, f"the keys after refusals of {route}")
            for user in sorted(WHO[route.like]):
                send(user, route.gives)
                fill(root)
        check(not wrong, "\n".join(wrong))


def a_prefix_grant_hides_the_other_keys():
    with served() as (c, root, g):
        for auth, sees in (g.auth, True), (ANN, False):
            with g.get(WATCH, query={"initial": "true"}, auth=auth, expect=200) as watch:
                shown = [watch.until("ready"), g.get(SCAN, auth=auth, expect=200).json]
            shown += [g.post("/v1/query", **sql(text), auth=auth, expect=200).json
                      for text in ("SELECT _key, s FROM strong", JOIN)]
            for text in map(str, shown):
                equal([word in text for word in ("in/key", "out/key", "hidden")],
                      [True, sees, sees], text)
        batch = g.post("/v1/batch", **items(item("get"), item("delete", "out/key")), auth=ANN)
        equal([one["status"] for one in batch.json["items"]], [200, 403])
        deleted = g.post("/v1/execute", **sql("DELETE FROM strong WHERE n = 1"), auth=ANN)
        equal(deleted.json["changed"], 1)
        g.get(key_path("strong", "out/key"), expect=200)


def a_delete_does_not_say_whether_an_unreadable_key_existed():
    with served() as (c, root, g):
        c.add_user("blind", grant(WRITE, STRONG), password=PASSWORD)
        deletes = items(item("delete"), item("delete", "in/none"))
        for auth, wanted in (("blind", PASSWORD), [None, None]), (ANN, [True, False]):
            fill(root)
            told = g.post("/v1/transactions", **deletes, auth=auth, expect=200).json
            equal([one.get("existed") for one in told["items"]], wanted, auth[0])


def a_replay_does_not_say_so_either():
    with served() as (c, root, g):
        c.add_user("blind", grant(WRITE, STRONG), grant(READ | WRITE, OTHER), password=PASSWORD)
        for expected in {}, {"replayed": True}:
            equal(g.delete(KEY, auth=("blind", PASSWORD), headers={"Idempotency-Key": "k"},
                           expect=200).json, expected)
        equal(g.get("/v1/buckets/other/keys", expect=200).json["records"][1]["value_b64"], "")


def idempotency_markers_belong_to_their_user():
    with served() as (c, root, g):
        def increment(auth, status):
            return g.post(COUNTER + "/increment", json={}, headers={"Idempotency-Key": "same"},
                          auth=auth, expect=status).json.get("replayed", False)
        equal([increment(auth, 200) for auth in (ANN, BOB, ANN)], [False, False, True])
        marker, _ = g.get("/v1/buckets/other/keys", auth=ANN, expect=200).json["records"]
        g.delete(key_path("other", marker["key"]), auth=BOB, expect=403)
        for name, bucket in ("no_markers", STRONG), ("only_markers", OTHER):
            c.add_user(name, grant(READ | WRITE, bucket), password=PASSWORD)
            increment((name, PASSWORD), 403)
        equal(g.get(COUNTER).body, b"3")


def cached_logins_and_watches_lose_what_is_revoked():
    with served() as (c, root, g):
        for auth, order, change, status in (
                (ANN, "USER_REVOKE", {"roles": [b"ann"]}, 403),
                (BOB, "USER_PASSWORD", {"password": hashed("another")}, 401)):
            for route in ROUTES:
                status_of(g, route, auth)
            with g.get(WATCH, auth=auth, expect=200) as watch:
                watch.until("ready")
                c.all_reach(root.access(order, user={"name": auth[0].encode(), **change}).epoch)
                equal(watch.until("error")[-1].data["status"], status)
            for route in ROUTES:
                if WHO[route.like] != table.LOGGED_IN:
                    equal(status_of(g, route, auth), status, route)
        g.get("/v1/whoami", auth=("bob", "another"), expect=200)


def wrong_passwords_block_only_their_caller():
    guesser, proxy = "127.0.0.2", "127.0.0.3"
    with served(trusted_proxy=proxy) as (c, root, g):
        def get(source, claimed, auth, status):
            with contextlib.closing(g.connect(source_address=(source, 0))) as connection:
                g.get(KEY, headers={"X-Forwarded-For": claimed}, auth=auth, expect=status,
                      connection=connection)
        get(proxy, "2001:db8::7", ANN, 200)
        for i in range(GUESSES_MAX):
            get(guesser, f"192.0.2.{i}", ("ann", f"guess {i}"), 401)
        get(guesser, "2001:db8::7", ("ann", "one more"), 429)
        get(guesser, "2001:db8::7", ANN, 429)  # or the cached login would confirm a guess
        get(proxy, f"2001:db8::7, {guesser}", BOB, 429)
        get(proxy, f"{guesser}, 2001:db8::7", BOB, 200)
        wait_until("the audit log names the caller",
                   lambda: "who=bob from=[2001:db8::7]:0 via=127.0.0.1:" in c.log(0))
        has(c.log(0), f"from={guesser}:0 via=127.0.0.1:")
        check(c.log(0).count("outcome=OVERLOADED") < GUESSES_MAX, "blocked logins were retried")


def a_rate_limit_throttles_only_its_user():
    with served() as (c, root, g):
        c.all_reach(root.call(**table.limit("SET", 7, user=b"ann", rate=1)).epoch)
        for path in KEY, SCAN + "?key=in/key":
            hurried = f"{path}{'&' if '?' in path else '?'}timeout=200ms"
            wait_until("ann is throttled", lambda: g.get(hurried, auth=ANN).status == 429)
            g.get(path, auth=BOB, expect=200)


if __name__ == "__main__":
    main([every_route_follows_the_table, a_prefix_grant_hides_the_other_keys,
          a_delete_does_not_say_whether_an_unreadable_key_existed,
          a_replay_does_not_say_so_either,
          idempotency_markers_belong_to_their_user, cached_logins_and_watches_lose_what_is_revoked,
          wrong_passwords_block_only_their_caller, a_rate_limit_throttles_only_its_user],
         sys.argv[3:])
