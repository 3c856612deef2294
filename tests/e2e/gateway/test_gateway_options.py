#!/usr/bin/python3
"""Each data operation and option of the library has its route in the gateway, or a reason. A new
one fails this test until it has a row. The other cases try the options that no other test does.

    test_gateway_options.py QUOITD QUOIT [CASE...]       prints TAP
"""

import json
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import rig
import openapi
from gateway import Gateway, key_path
from harness import check, chosen, equal, free_port, has, run_all

HEADERS = "requests buckets transactions leases many scans spread select execute patches watch"
STRUCTS = "options life update query select_how watch_how"
ENUMS = "flag update_kind condition"

# Names of quoit.h without their prefix: an operation of the OpenAPI file, and the parameter, field
# or word that it has for them.
ROUTES = """
get                                                                 getKey
put                                                                 putKey
put_timed life.ttl_ms life.forever update.life                      putKey ttl
life.expires_ms                                                     putKey expires_ms
del                                                                 deleteKey
expiry                                                              getKey Quoit-Expires-Ms
existed                                                             deleteKey existed
types iter_type                                                     scan type
ping                                                                readyz
buckets bucket_id                                                   listBuckets
options.level                                                       getKey consistency
options.timeout_ms                                                  getKey timeout
options.bucket                                                      getKey bucket
options.sort_key                                                    getKey sort
options.flags LIVE_ONLY                                             scan live
spread_sum                                                          getKey spread
update update.kind update.condition update.value UPDATE_PUT IF_ANY  putKey
UPDATE_DEL                                                          deleteKey
add UPDATE_ADD update.amount                                        incrementKey by
UPDATE_EXPIRE                                                       expireKey ttl
UPDATE_PATCH                                                        patchKey merge
update.increments                                                   patchKey increment
update.upsert                                                       patchKey upsert
update.gives_new                                                    patchKey returning
update.gives_old                                                    putKey return_old
update.keeps_life                                                   incrementKey keep_ttl
IF_ABSENT                                                           putKey If-None-Match
IF_PRESENT IF_VERSION update.if_version                             putKey If-Match
IF_VALUE update.if_value                                            putKey if_value
IF_AT_LEAST update.at_least                                         putKey if_at_least
IF_MATCHES update.where                                             putKey where
update.parameters                                                   putKey params
get_many put_many del_many                                          batch
put_many_timed                                                      batch ttl
txn UPDATE_GET                                                      transact
UPDATE_CHECK                                                        transact check
txn_reserved                                                        transact reservation
txn_outcome                                                         getOutcome
iter_new iter_next iter_free                                        scan
iter_expires_ms                                                     scan expires_ms
iter_progress query.page                                            scan page
query.key                                                           scan key
query.prefix                                                        scan prefix
query.start query.from                                              scan start
query.end query.to                                                  scan end
query.reverse                                                       scan reverse
query.keys_only                                                     scan keys_only
query.limit                                                         scan limit
query.spread                                                        scan spread
select_open select_next select_columns select_progress select_close query
select_how.parameters                                               query params
select_how.deadline_ms                                              query deadline
select_how.page                                                     query page
select_how.strict                                                   query strict
select_how.max_partitions                                           query max_partitions
execute_open execute_write execute_progress execute_close           execute
execute_count                                                       execute dry_run
watch_open watch_next watch_close watch_has_failed                  watch
watch_token watch_how.token                                         watch Last-Event-ID
watch_how.initial                                                   watch initial
"""
REASONS = {
    "count del_range": "SQL has count(*) and DELETE, with conditions on _key",
    "transact tx_get tx_update": "a loop around the caller's code; the Go and TypeScript clients "
                                 "build it from gets, `if_version` and `reservation`",
    "lease_new lease_take lease_keep lease_renew lease_is_held lease_state lease_release "
    "lease_free": "the holder must renew by its own clock: If-None-Match with a ttl takes a lock, "
                  "and If-Match renews and releases it",
    "ANY_TYPE AS_HASH AS_SET": "hashes and sets belong to the Redis port; scans return them",
    "REPEAT FAIL_FAST BULK options.lane": "they govern a handle's retries and connections; an "
                                          "HTTP client has its own",
    "scan ring": "they address partitions by number, which `page` tokens hide",
    "explain select_explain execute_explain": "plans are for people: `quoit query --explain`",
    "select_how.parallel select_how.max_temp_bytes select_how.process_heap_bytes "
    "watch_how.n_remembered": "the gateway's own resources, which it limits for all callers",
    "query.deadline_ms": "a page is bounded by `limit` and `timeout`, and is never partial",
    "select_stop execute_stop": "closing the connection stops a query; `deadline` stops both",
    "watch_how.once watch_sync watch_progress watch_complete_ms": "the event `ready` says that the "
                                                                  "watch has caught up",
    "watch_how.replica watch_how.lazy note_backup note_restore_point": "for backups and mirrors",
    "bucket_set_feed bucket_switch": "operators change buckets, with a schema file",
    "query_fault update_validate patch_apply sql_writes event_drops": "they send no request",
}


def names_of_the_library():
    text = "".join((openapi.ROOT / f"proto/api/quoit_api/{name}.h").read_text()
                   for name in HEADERS.split())
    text = re.sub(r"/\*.*?\*/", "", text, flags=re.S)
    names = {name.removesuffix("_async")
             for name in re.findall(r"QUOIT_API[^(]*quoit_(\w+)\(", text)}
    for name in ENUMS.split():
        names |= set(re.findall(r"QUOIT_(\w+) =", re.search(f"enum quoit_{name} {{(.*?)}}", text,
                                                            re.S)[1]))
    for name in STRUCTS.split():
        body = re.search(f"struct quoit_{name} {{(.*?)}}", text, re.S)[1]
        fields = re.findall(r"(\w+)[;,]", body)
        names |= {f"{name}.{field}" for field in fields if field != "size"
                  and not field.endswith("_len") and field.removeprefix("n_") not in
                  set(fields) - {field}}
    return names


def each_operation_and_option_has_a_route_or_a_reason(_):
    listed = " ".join(REASONS).split()
    for row in ROUTES.strip().splitlines():
        operation, *word = row[68:].split()
        described = json.dumps(openapi.OPERATIONS[operation], default=str)
        check(all(f'"{w}"' in described for w in word), f"{operation} has no {word}")
        listed += row[:68].split()
    equal(sorted(names_of_the_library() ^ set(listed)), [], "names in only one of the two lists")
    equal(len(listed), len(set(listed)), "rows")


def once(key):
    return {"Idempotency-Key": key}


def a_counter_can_keep_its_window(g):
    at, window = key_path("s", "window") + "/increment", {"ttl": "1m", "keep_ttl": "true"}
    first = g.post(at, query=window, expect=200).json
    equal(g.post(at, query={**window, "ttl": "1h"}, expect=200).json["expires_ms"],
          first["expires_ms"])
    equal(g.put(key_path("s", "window"), "9", query={"keep_ttl": "true"}).json["expires_ms"],
          first["expires_ms"], "after a put")
    check(g.post(at, query={"ttl": "1h"}).json["expires_ms"] > first["expires_ms"], "without it")
    equal(g.put(key_path("default", "k"), "1", query=window, expect=409).json["code"], "NOT_STRONG")


def conditions_and_old_values_work_in_the_url(g):
    at, later = key_path("s", "k"), int(time.time() + 3600) * 1000
    equal(g.put(at, "", query={"expires_ms": later, "return_old": "true"}).json.get("value"), None)
    old = g.put(at, '{"n":5}', query={"if_value": "", "return_old": "true"}, expect=200).json
    equal((old["existed"], old["value_b64"]), (True, ""), "an empty old value")
    g.put(at, "7", query={"where": "n > ? AND n < ?", "params": "[5, 9]"}, expect=412)
    g.put(at, "7", query={"where": "n > ? AND n < ?", "params": "[4, 9]"}, expect=200)
    equal(g.post(at + "/expire", json={"expires_ms": later}).json["expires_ms"], later)
    for query, status in (({"if_at_least": 8}, 412), ({"if_value": "8"}, 412),
                          ({"params": "[1]"}, 400),
                          ({"if_value": "7", "if_at_least": 7}, 400), ({"keep_ttl": "true"}, 400)):
        g.delete(at, query=query, expect=status)
    g.put(at, "1", query={"ttl": "1h", "expires_ms": later}, expect=400)
    equal(g.delete(at, query={"if_at_least": 7, "return_old": "true"}).json["value"], 7)


def a_key_can_be_spread(g):
    at, spread = key_path("s", "likes"), {"spread": 8}
    for i in range(20):
        check("value" not in g.post(at + "/increment", query=spread, expect=200).json, "no sum")
        g.put(at, str(i), query={**spread, "sort": f"{i:02}"}, expect=200)
    equal((g.get(at, query=spread).json, g.cluster.run("get -b s likes --spread 8")), (20, "20"))
    page = g.get("/v1/buckets/s/keys", query={**spread, "key": "likes"}, expect=200).json
    equal([record["value"] for record in page["records"]], [*range(20)])
    has(g.post(at + "/increment", query=spread, headers=once("s"), expect=400).json["detail"],
        "spread")
    has(g.put(at, "1", query=spread, expect=400).json["detail"], "by their sort keys")


def a_spread_key_can_be_the_first_to_name_its_bucket(g):
    g.cluster.run("admin bucket create new")
    g.put(key_path("new", "wall"), "1", query={"spread": 2, "sort": "s"}, expect=200)
    equal(g.cluster.run("get -b new wall --sort s --spread 2"), "1")


def a_statement_can_bound_its_partitions(g):
    for sql in "SELECT * FROM s", "SELECT * FROM s a, s b WHERE a.n < b.n":
        g.post("/v1/query", json={"sql": sql, "max_partitions": 1}, expect=409)


def a_reservation_makes_other_writers_wait(g):
    def send(op, **query):
        item = {"op": op, "bucket": "s", "key": "turn",
                **({"if_absent": True} if op == "check" else {})}
        return g.post("/v1/transactions", json={"items": [item]}, query=query, expect=200).json

    def holder_goes_first(n):
        equal(send("check", reservation=n, lease_ms=1000), {"outcome": "done"})
        with ThreadPoolExecutor(1) as pool:
            other = pool.submit(send, "increment")
            g.total("quoit_gateway_ready")  # a round trip, in which it would have been done
            own = send("increment", reservation=n)["items"][0]["value"]
            return own < other.result()["items"][0]["value"]
    check(sum(map(holder_goes_first, range(1, 11))) >= 9, "the holder's writes go first")


def a_replay_has_the_first_results(g):
    def twice(send, key):
        first, again = (send(headers=once(key), expect=200) for _ in range(2))
        equal((again.json, again.headers["ETag"]),
              ({"replayed": True, **first.json}, first.headers["ETag"]), key)

    def transaction(items, **options):
        return g.post("/v1/transactions", json={"items": [{"bucket": "s", **i} for i in items]},
                      **options)
    at = key_path("s", "doc")
    twice(lambda **o: g.put(at, '{"n":1}', query={"ttl": "1h"}, **o), "put")
    twice(lambda **o: g.patch(at, json={"increment": {"n": 1}, "returning": True}, **o), "patch")
    twice(lambda **o: transaction([{"op": "increment", "key": "z"}, {"op": "get", "key": "doc"},
                                   {"op": "increment", "key": "z"}, {"op": "get", "key": "no"}],
                                  **o), "items")
    twice(lambda **o: g.delete(at, query={"return_old": "true"}, **o), "delete")
    for n in 99, 998:
        twice(lambda **o: transaction([{"op": "increment", "key": f"n{i}"} for i in range(n)], **o),
              f"{n} items")
    g.put(at, "x" * (128 << 10), expect=200)
    for expected in {"outcome", "items"}, {"outcome", "replayed"}:
        equal(transaction([{"op": "delete", "key": "doc", "return_old": True}],
                          headers=once("large"), expect=200).json.keys(), expected)
    g.put(at, "1", query={"ttl": "1h", "keep_ttl": "true"}, headers=once("options"), expect=200)
    g.put(at, "1", query={"ttl": "1h"}, headers=once("options"), expect=422)


def a_cancelled_write_never_commits(g):
    def cancel(key):
        return g.post("/v1/cancel", headers=once(key), expect=200).json["outcome"]
    at = key_path("s", "cancelled")
    g.post(at + "/increment", headers=once("early"), expect=200)
    equal([cancel(key) for key in ("early", "late") * 2], ["done", "not_done"] * 2)
    has(g.post(at + "/increment", headers=once("late"), expect=422).json["detail"], "cancelled")
    equal(g.post(at + "/increment", headers=once("early"), expect=200).json["value"], 1)
    equal(g.get(at).json, 1)


def a_gateway_can_require_idempotency_keys(g):
    at = key_path("s", "required")
    with Gateway(g.cluster, "--require-idempotency-key", idempotency_bucket="once") as strict:
        strict.post(at + "/increment", expect=428)
        strict.put(at, "1", headers={"If-None-Match": "*"}, expect=428)
        strict.get(at, expect=404)
        strict.put(at, "1", expect=200)
        strict.post(at + "/increment", headers=once("required"), expect=200)


def an_event_source_is_told_to_reconnect(g):
    """It would give up after any status but 200."""
    watch = "/v1/buckets/s/watch"
    with Gateway(g.cluster, endpoints=f"127.0.0.1:{free_port()}", timeout="100ms") as lonely:
        lonely.get(watch, expect=503)
        with lonely.get(watch, headers={"Accept": openapi.EVENTS}, expect=200) as stream:
            equal([(event.name, event.data["status"]) for event in stream.events()],
                  [("error", 503)])
    g.get("/v1/buckets/none/watch", headers={"Accept": openapi.EVENTS}, expect=404)


CASES = [each_operation_and_option_has_a_route_or_a_reason, a_counter_can_keep_its_window,
         conditions_and_old_values_work_in_the_url, a_key_can_be_spread,
         a_spread_key_can_be_the_first_to_name_its_bucket,
         a_statement_can_bound_its_partitions, a_reservation_makes_other_writers_wait,
         a_replay_has_the_first_results, a_cancelled_write_never_commits,
         a_gateway_can_require_idempotency_keys, an_event_source_is_told_to_reconnect]


def main():
    with rig.cluster(1) as c:
        for line in "s --kind strong --feed 1h", "once --kind strong":
            c.run("admin bucket create " + line)
        with Gateway(c, idempotency_bucket="once") as g:
            return run_all(chosen(CASES, sys.argv[3:]), g)


if __name__ == "__main__":
    sys.exit(main())
