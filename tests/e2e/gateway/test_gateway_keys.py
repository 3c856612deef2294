#!/usr/bin/python3
"""The gateway's routes for keys, batches and transactions, on a healthy cluster.

Usage: test_gateway_keys.py QUOITD QUOIT [CASE...]
"""

import base64
import contextlib
import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import rig
from gateway import Gateway, key_path
from harness import check, chosen, equal, run_all

SCHEMES = {"": "", "_hash": "--by hash --parts 2", "_range": "--by range --at m",
           "_list": "--by list --listed eu", "_time": "--by time --every day"}
STRONG, LWW = ([kind + name for name in SCHEMES] for kind in ("strong", "lww"))
TODAY = time.strftime("%Y-%m-%d:", time.gmtime())
OTHER = '"0123456789abcdef-0123456789abcdef"'
MERGE = {"Content-Type": "application/merge-patch+json"}
EXACT = rb'{ "n":123456789012345678901234567890123456789012345, "r":0.10, "s":"\u00e9\"],\\"}'


def path(bucket, key, action=""):
    return key_path(bucket, TODAY + key if "time" in bucket else key) + action


def item(op, key, bucket="strong", **more):
    return {"op": op, "bucket": bucket, "key": TODAY + key if "time" in bucket else key, **more}


def batch(g, *items):
    return g.post("/v1/batch", json={"items": items}, expect=200).json["items"]


def transact(g, *items, expect=200, **options):
    return g.post("/v1/transactions", json={"items": items}, expect=expect, **options).json


def put(g, at, value):
    return g.put(at, value, expect=200).headers["ETag"]


def holds(g, at, value):
    equal(g.get(at, expect=200).body, value, at)


def once(key):
    return {"Idempotency-Key": key}


def every_bucket_stores_values(_, g):
    for bucket in ["default"] + LWW + STRONG:
        at = path(bucket, "eu:a/b%") + "%FF?sort=%00"
        equal(g.get(at, expect=404).json["code"], "NOT_FOUND", "code")
        for value, media in (EXACT, "json"), (b"<html>", "octet-stream"), (b"", "octet-stream"):
            tag, got = put(g, at, value), g.get(at, expect=200)
            equal((got.body, got.type, got.headers["ETag"]),
                  (value, f"application/{media}", tag), at)
            equal(g.head(at, expect=200).headers["Content-Length"], str(len(value)), "length")
            same = g.get(at, headers={"If-None-Match": f"{OTHER}, W/{tag}"}, expect=304)
            check(same.headers["Content-Length"] in (None, str(len(value))), "the length in a 304")
        g.get(at, headers={"If-None-Match": OTHER, "If-Match": tag}, expect=200)
        g.get(at, headers={"If-None-Match": tag, "If-Match": OTHER}, expect=412)
        g.delete(at, expect=200)
        g.get(at, headers={"If-Match": "*"}, expect=404)
        results = batch(g, item("put", "b", bucket, value=None), item("get", "b", bucket))
        equal(results[1]["value"], None, "a null value")


def every_strong_bucket_takes_updates(_, g):
    for bucket in STRONG:
        at = path(bucket, "doc")
        tag = g.put(at, '{"a":1}', headers={"If-None-Match": "*"}, expect=200).headers["ETag"]
        g.patch(at, '{"b":2}', headers={**MERGE, "If-Match": f"{OTHER},{tag}"}, expect=200)
        g.delete(at, headers={"If-Match": tag}, expect=412)
        g.post(path(bucket, "doc", "/expire"), json={"ttl": "1h"}, expect=200)
        for _ in range(2):
            g.post(path(bucket, "n", "/increment"), json={"by": 5}, headers=once(bucket),
                   expect=200)
        results = transact(g, item("get", "doc", bucket), item("increment", "n", bucket))["items"]
        equal([r["value"] for r in results], [{"a": 1, "b": 2}, 6], bucket)


def lww_buckets_refuse_conditions(_, g):
    for bucket in ["default"] + LWW:
        at = path(bucket, "kept")
        tag = put(g, at, "1")
        for headers in ({"If-Match": tag}, {"If-Match": "*"}, {"If-Match": '"x", "y"'},
                        {"If-None-Match": OTHER}, once("lww")):
            equal(g.put(at, "2", headers=headers, expect=409).json["code"], "NOT_STRONG", "code")
            g.delete(at, headers=headers, expect=409)
        g.patch(at, "{}", headers=MERGE, expect=409)
        g.post(path(bucket, "kept", "/increment"), expect=409)
        told = transact(g, item("delete", "kept", bucket), expect=409)  # as the clients send it
        equal((told["item"], told["detail"]),
              (0, f"bucket {bucket}: this needs a strong bucket; nothing was written"))
        holds(g, at, b"1")


def writes_follow_their_preconditions(_, g):
    at = path("strong", "tags")
    # If-Match, If-None-Match, the status for a key that has the tag @, and for a missing key
    for n, (match, none_match, *statuses) in enumerate(2 * [
            ("@", None, 200, 412), ("W/@", None, 200, 412), (OTHER, None, 412, 412),
            (f'"a,b" , {OTHER},,@', None, 200, 412), ('"x"', None, 412, 412), ("*", None, 200, 412),
            (None, "*", 412, 200), (None, f"{OTHER}, W/@", 412, 200), (None, OTHER, 200, 200),
            ("@", "@", 412, 412), ("*", OTHER, 200, 412), ("*", "*", 412, 412),
            ("", None, 400, 400), (None, "*, @", 400, 400), (OTHER.strip('"'), None, 400, 400)]):
        for exists, status in zip((True, False), statuses):
            tag = put(g, at, "old")
            headers = {name: text.replace("@", tag) for name, text in
                       (("If-Match", match), ("If-None-Match", none_match)) if text is not None}
            if n % 2:  # the number of rows is odd, so each runs both ways
                headers |= once(tag)
            if not exists:
                g.delete(at, expect=200)
            r = g.put(at, "new", headers=headers)
            equal((r.status, g.get(at).body == b"new"), (status, status == 200), str(headers))
            if status == 412:
                equal(r.headers["ETag"], tag if exists else None, "the current version")
    g.put(at, "new", headers={"If-Match": put(g, at, "old")[:18] + '0' * 16 + '"'}, expect=412)
    for headers in {}, {"If-None-Match": OTHER}, once("missing"):
        g.patch(path("strong", "missing"), "{}", headers=MERGE | headers, expect=404)
    racing = {"If-Match": f"{OTHER}, {put(g, at, 'old')}"}
    with ThreadPoolExecutor(8) as pool:
        statuses = pool.map(lambda i: g.put(at, str(i), headers=racing).status, range(8))
    equal(sorted(statuses), [200] + [412] * 7, "racing writers")


def mistakes_write_nothing(_, g):
    at = path("strong", "safe")
    tag = put(g, at, "{}")
    for query in ("wher=a", "ttl=5", "ttl=", "timeout=2h", "consistency=most", "encoding=hex",
                  "where=", "where=a+%3D", "where=a+IS+NULL%00x", "encoding=base64url&sort=*"):
        g.put(f"{at}?{query}", "1", expect=400)
    for name, status in (("Content-Range", 400), ("If-Unmodified-Since", 400),
                         ("Content-Encoding", 415)):
        g.put(at, "1", headers={name: "x"}, expect=status)
    g.put(at + "?where=a+IS+NULL", "1", headers={"If-Match": tag}, expect=400)
    g.put(at, "1", headers=once(""), expect=400)
    g.put(at, bytes((8 << 20) + 1), expect=413)
    g.put(path("strong", "k" * 401), "1", expect=400)
    g.get(at + "?ttl=1h", expect=400)
    g.delete(at, json={"where": "a = 1"}, expect=400)
    g.patch(at, "{}", headers={"Content-Type": "application/json-patch+json"}, expect=415)
    for body in "", "[]", "{":
        g.patch(at, body, headers=MERGE, expect=400)
    for body in {}, {"a": 1}, {"merge": {}, "where": None}, {"increment": {"a": "1"}}:
        g.patch(at, json=body, expect=400)
    for body in {"by": 1.5}, {"by": 2**63}, {"amount": 1}:
        g.post(at + "/increment", json=body, expect=400)
    g.post(at + "/expire", json={}, expect=400)
    delete = item("delete", "safe")
    for route, n_max in ("/v1/batch", 1000), ("/v1/transactions", 1000):
        for wrong in (item("put", "safe"), item("get", "\ud800"), item("drop", "safe"), 7,
                      *(delete | more for more in (
                          {"if_versoin": 1}, {"if_version": None}, {"key_b64": "YQ=="},
                          {"value": 1}, {"if_absent": True, "if_present": True}))):
            r = g.post(route, json={"items": [delete, wrong]}, expect=400)
            equal(r.json["item"], 1, "item")
        g.post(route, json={"items": [item("delete", f"none{i}") for i in range(n_max)]})
        g.post(route, json={"items": [delete] * (n_max + 1)}, expect=400)
        g.post(route, json={"items": [delete] * 1000}, headers=once("many"), expect=400)
        g.post(route, json={"items": [delete]}, headers={"If-Match": OTHER}, expect=400)
        g.post(route, json={}, expect=400)
    g.post("/v1/batch", json={"items": [delete | {"if_absent": True}]}, expect=400)
    transact(g, expect=400)
    g.get("/v1/transactions/nonsense", expect=400)
    equal(g.get(at).headers["ETag"], tag, "version")


def envelopes_keep_every_byte(_, g):
    for route in "/v1/batch", "/v1/transactions":
        for value in EXACT, b"[" * 64 + b"]" * 64:
            r = g.post(route,
                       b'{"items":[{"op":"put","bucket":"strong","key":"e\\u0000","value":%s},'
                       b'{"op":"get","bucket":"strong","key_b64":"ZQA="}]}' % value, expect=200)
            check(b'"value":' + value + b"," in r.body, r)
            holds(g, path("strong", "e\0"), value)
    for value in b"", b"\xff", b"\xef\xbb\xbf{}", b'1,"status":500':
        text = base64.b64encode(value).decode()
        results = batch(g, item("put", "..", sort_key_b64="/w==", value_b64=text),
                        item("get", "..", sort_key_b64="/w=="))
        equal(results[1]["value_b64"], text, "value")
        holds(g, path("strong", "Li4") + "?encoding=base64url&sort=_w==", value)


def patches_counters_and_expiry(_, g):
    at, counter = path("strong", "p"), path("strong", "c", "/increment")
    document = {"id": 10**30 + 1, "s": "é", "t": True, "n": 0.1}
    g.patch(at + "?ttl=1h", json={"merge": document, "upsert": True}, expect=200)
    patch = {"increment": {"n": 0.2}, "returning": True, "params": list(document.values()),
             "where": "id = ? AND s = ? AND t = ? AND n = ?"}
    g.patch(at, json=patch | {"params": [10**30, "é", True, 0.1]}, expect=412)
    result = g.patch(at, json=patch, expect=200).json
    equal(result["value"], document | {"n": 0.3}, "document")
    equal(g.get(at).headers["Quoit-Expires-Ms"], str(result["expires_ms"]), "expiry")
    g.post(at + "/expire", json={"ttl": "never"}, expect=200)
    equal(g.get(at).headers["Quoit-Expires-Ms"], None, "expiry")
    equal(g.post(at + "/increment", expect=409).json["code"], "NOT_NUMBER", "code")
    g.delete(at, query={"where": "n > 1"}, expect=412)
    check(g.delete(at, query={"where": "n < 1"}, expect=200).json["existed"], "existed")
    g.post(at + "/expire", json={"ttl": "1h"}, expect=404)
    g.post(counter, json={"by": -1, "if_at_least": 1}, expect=412)
    equal(g.post(counter, json={"by": 2**63 - 1}, expect=200).json["value"], 2**63 - 1, "sum")
    equal(g.post(counter, expect=409).json["code"], "OVERFLOW", "code")
    check("expires_ms" in g.put(path("lww", "t") + "?ttl=1h", "1", expect=200).json, "expiry")


def batch_items_have_their_own_status(_, g):
    equal(batch(g), [], "an empty batch")
    results = batch(g, item("get", "none"), item("get", "k", "none"), item("get", "k", "no name"),
                    item("delete", ""), item("delete", "none"))
    equal([(r["status"], r.get("code")) for r in results],
          [(404, "NOT_FOUND"), (404, "UNKNOWN_BUCKET"), (404, "UNKNOWN_BUCKET"),
           (400, "KEY_EMPTY"), (200, None)], "results")
    results = batch(g, *(item("put", f"k{i % 100}", "lww", value=i) for i in range(900)),
                    *(item("get", f"k{i}", "lww") for i in range(100)))
    equal([r["value"] for r in results[900:]], list(range(800, 900)), "the last puts")
    put(g, path("lww", "big"), bytes(5 << 20))
    results = batch(g, *[item("get", "big", "lww")] * 3, item("delete", "big", "lww"))
    equal([r["status"] for r in results], [200, 503, 503, 200], "beyond the size of a response")


def clients_may_leave_at_once(_, g):
    items = json.dumps({"items": [item("get", f"k{i}") for i in range(100)]})
    for request in 10 * [("GET", path("strong", "left"), None), ("GET", "/v1/whoami", None),
                         ("PUT", path("strong", "left"), "1"), ("GET", path("none", "k"), None),
                         ("POST", "/v1/batch", items), ("POST", "/v1/transactions", items)]:
        with contextlib.closing(g.connect()) as connection:
            connection.request(*request, {"Content-Type": "application/json"})
    put(g, path("strong", "left"), "2")


def transactions_are_atomic(_, g):
    version = put(g, path("strong", "from"), "10").strip('"')
    move = (item("increment", "to", "strong_range", by=7),
            item("increment", "from", by=-7, if_at_least=7))
    results = transact(g, item("check", "from", if_version=version), item("get", "none"),
                       *move)["items"]
    equal((results[1], results[3]["value"]), ({"existed": False}, 3), "results")
    refused = transact(g, *move, expect=412)
    equal((refused["item"], refused["version"]), (1, results[3]["version"]), "the conflict")
    equal(transact(g, move[0], item("get", "k", "none"), expect=404)["item"], 1, "item")
    holds(g, path("strong_range", "to"), b"7")


def idempotency_keys_apply_once(c, g):
    at, created = path("strong", "i"), path("strong", "created")
    with Gateway(c, idempotency_bucket="once") as other, ThreadPoolExecutor(8) as pool:
        results = list(pool.map(lambda i: (g, other)[i % 2].post(
            at + "/increment", headers=once(f"i{i // 8}"), expect=200).json, range(80)))
    equal(sorted(r["value"] for r in results if "replayed" not in r), [*range(1, 11)], "sums")
    equal({r["value"] for r in results[:8]}, {results[0]["value"]}, "the sums of one key")
    g.post(at + "/increment?timeout=20s", headers=once("i0"), expect=200)
    for target, body in ("/increment", '{"by":2}'), ("2/increment", ""), ("/increment?ttl=1h", ""):
        g.post(at + target, body, headers=once("i0"), expect=422)
    g.delete(at, headers=once("i0"), expect=422)
    holds(g, at, b"10")
    for is_retry in False, True:  # the first attempt makes the condition false
        r = g.put(created, "1", headers={"If-None-Match": "*", **once("create")}, expect=200)
        t = transact(g, item("delete", "created", if_present=True), headers=once("delete"))
        equal(("replayed" in r.json, "replayed" in t), (is_retry, is_retry), "replayed")
        check("items" in transact(g, item("get", "i"), headers=once("read")), "a read is repeated")
    g.delete(created, headers={"If-Match": "*", **once("refused")}, expect=412)
    put(g, created, "1")
    g.delete(created, headers={"If-Match": "*", **once("refused")}, expect=200)
    for options in [], ["--idempotency-bucket=none"], ["--idempotency-bucket=lww"]:
        with Gateway(c, *options) as unfit:
            for _ in range(2):
                unfit.delete(at, headers=once("unfit"), expect=501)
            equal(unfit.log().count("is missing or not strong"), len(options), "warnings")
    holds(g, at, b"10")


def names_follow_their_buckets(c, g):
    at = path("again", "k")
    for kind, headers in ("lww", {}), ("strong", once("again")), ("lww", {}):
        c.run(f"admin bucket create again --kind {kind}")
        g.put(at, kind, headers=headers, expect=200)
        equal(c.run("get -b again k"), kind, "value")
        c.run("admin bucket drop again --yes")
    equal(g.get(at, expect=404).json["code"], "UNKNOWN_BUCKET", "code")
    c.run("admin bucket create again --ttl 1d --feed 1h")
    put(g, at, "1")
    c.run("admin bucket copy again copy --kind strong --switch --yes")
    equal(g.post(at + "/increment", expect=200).json["value"], 2, "after the cutover")
    listed = {b["bucket"]: b for b in g.get("/v1/buckets", expect=200).json["buckets"]}
    equal((listed["again"]["kind"], listed["again"]["ttl_ms"]), ("strong", 86400000), "bucket")
    equal(g.get("/v1/whoami", expect=200).json, {"user": None, "by": None, "roles": []}, "user")


CASES = [every_bucket_stores_values, every_strong_bucket_takes_updates,
         lww_buckets_refuse_conditions, writes_follow_their_preconditions, mistakes_write_nothing,
         envelopes_keep_every_byte, patches_counters_and_expiry, batch_items_have_their_own_status,
         clients_may_leave_at_once, transactions_are_atomic, idempotency_keys_apply_once,
         names_follow_their_buckets]


def main():
    with rig.cluster(1) as c:
        for kind in "strong", "lww":
            for name, scheme in SCHEMES.items():
                c.run(f"admin bucket create {kind}{name} --kind {kind} {scheme}")
        c.create("once --kind strong")
        with Gateway(c, idempotency_bucket="once", threads=1) as g:
            return run_all(chosen(CASES, sys.argv[3:]), c, g)


if __name__ == "__main__":
    sys.exit(main())
