#!/usr/bin/python3
"""The gateway and its OpenAPI file agree. A new route, status, parameter or request field fails
this test until it has an example here.

    test_gateway_openapi.py QUOITD QUOIT [NAME...]       prints TAP
"""

import base64
import contextlib
import itertools
import re
import socket
import struct
import sys
import threading

import rig
import openapi
from client import frame
from fake_node import FakeNode
from gateway import Gateway, key_path
from harness import check, chosen, equal, has, run_all, wait_until
from openapi import OPERATIONS

PB = rig.schemas()
OVERLOADED, UNKNOWN_OUTCOME, NO_QUORUM, NO_SPACE, CORRUPT, LEVEL_LOW = 9, 12, 13, 14, 18, 37
METHODS = "GET", "HEAD", "PUT", "POST", "PATCH", "DELETE"
OTHER_VERSION = "0000000000000001-0000000000000001"
numbers = itertools.count()


class FaultyNode(FakeNode):
    """Relays to a real node, but can answer some kinds of requests with an error."""

    def __init__(self, port):
        self.port = port
        super().__init__(PB, {})

    @contextlib.contextmanager
    def failing(self, *ops, **error):
        self.answers = dict.fromkeys(ops, PB.Error(text=b"injected", **error))
        try:
            yield
        finally:
            self.answers = {}

    @staticmethod
    def _frames(source):
        with source.makefile("rb") as stream:
            while header := stream.read(4):
                yield stream.read(struct.unpack(">I", header)[0])

    def _serve(self, client):
        def reply(bodies):
            with contextlib.suppress(OSError):
                for body in bodies:
                    with lock:
                        client.sendall(frame(body))
        lock = threading.Lock()
        with contextlib.suppress(OSError), client, \
                socket.create_connection(("127.0.0.1", self.port)) as node:
            threading.Thread(target=reply, args=[self._frames(node)], daemon=True).start()
            for body in self._frames(client):
                request = PB.Request.FromString(body)
                if error := self.answers.get(request.WhichOneof("op")):
                    reply([PB.Response(id=request.id, error=error).SerializeToString()])
                else:
                    node.sendall(frame(body))
            node.shutdown(socket.SHUT_RDWR)


def new_key(g, value="1"):
    key = f"k{next(numbers)}"
    g.put(key_path("docs", key), value, expect=200)
    return key


def example_body(name, bucket, key):
    items = {"items": [{"op": "put", "bucket": bucket, "key": key, "value": 1}]}
    return {"putKey": 1, "patchKey": {"merge": {"a": 1}}, "incrementKey": {},
            "expireKey": {"ttl": "1h"}, "resumeWatch": {}, "batch": items, "transact": items,
            "openTenant": {}, "pinTenant": {"replicas": 1}, "limitTenant": {"rate": 1000000},
            "query": {"sql": f"SELECT _key FROM {bucket} LIMIT 1"},
            "execute": {"sql": f"UPDATE {bucket} SET a = 1 WHERE _key = 'object'"}}.get(name)


def call(g, name, bucket="docs", key=None, ticket=None, **options):
    """A request that succeeds, unless the arguments spoil it."""
    operation, key = OPERATIONS[name], key or g.key
    if name == "patchKey" and key == g.key:
        key = "object"
    if "body" not in options:
        options.setdefault("json", example_body(name, bucket, key))
    if options.get("json") is not None:
        openapi.validate(options["json"], body_schema(name))
    if "Tenant" in name and bucket == "docs":
        bucket = "tenants"
    if name == "cancel":
        options["headers"] = {"Idempotency-Key": "cancelled", **options.get("headers", {})}
    path = operation["path"].format(bucket=bucket, key=key, tenant="acme",
                                    ticket=ticket or g.ticket)
    with g.request(operation["method"], path, **options) as response:
        return response


def body_schema(name):
    return OPERATIONS[name]["requestBody"]["content"][openapi.JSON]["schema"]


def at_timeout(g, name, status, **options):
    """On a busy machine the short timeout can expire before the node is asked: then try again."""
    seen = []

    def has_status():
        seen.append(call(g, name, query={"timeout": f"{50 * (len(seen) + 1)}ms"}, **options))
        check(seen[-1].status in (status, 503), f"{name} gave {seen[-1]}")
        return seen[-1].status == status
    wait_until(f"{name} gives {status}", has_status)
    return seen[-1]


def resume_token(g, bucket):
    with g.get(f"/v1/buckets/{bucket}/watch", expect=200) as watch:
        return next(event.id for event in watch.events(heartbeats=True) if event.id)


def unknown_outcome(g, name):
    change = {"pinTenant": {"json": {"on": "tag"}}, "openTenant": {"bucket": "closed"}}
    with g.node.failing("put", "timed_put", "del", "update", "txn", "plan", "limits",
                        code=UNKNOWN_OUTCOME):
        return at_timeout(g, name, 504, **change.get(name, {}))


def not_modified(g, name):
    return call(g, name, headers={"If-None-Match": call(g, name).headers["ETag"]})


def conflict(g, name):
    if name in ("getKey", "headKey"):
        return call(g, name, bucket="redis", key="hash")
    if name == "query":
        return call(g, name, json={"sql": "SELECT a FROM docs USE INDEX (none) WHERE a = 1"})
    if name == "scan":
        g.cluster.run("admin bucket create events --by time --every month")
        g.put(key_path("events", "2020-01:k"), "1", expect=200)
        g.cluster.run(f"archive {g.cluster.root / 'archive'} -b events --older-than 1d")
        call(g, name, bucket="events", query={"live": "true"}, expect=200)
        return call(g, name, bucket="events")
    has_key = "{key}" in OPERATIONS[name]["path"]
    return call(g, name, bucket="plain", headers={"If-Match": "*"} if has_key else {})


def gone(g, name):
    token = resume_token(g, "renewed")
    g.cluster.run("admin bucket set renewed --feed off")
    g.cluster.run("admin bucket set renewed --feed 1h")
    return call(g, name, bucket="renewed", headers={"Last-Event-ID": token})


def condition_failed(g, name):
    if name == "transact":
        return call(g, name, json={"items": [
            {"op": "check", "bucket": "docs", "key": g.key, "if_version": OTHER_VERSION}]})
    return call(g, name, headers={"If-Match": f'"{OTHER_VERSION}"'})


def key_reused(g, name):
    headers = {"Idempotency-Key": g.key}
    call(g, name, headers=headers, expect=200)
    equal(call(g, name, headers=headers, expect=200).json["replayed"], True)
    return call(g, name, key="other", headers=headers)


PROVOKE = {
    "200": call, "304": not_modified, "404": lambda g, name: call(g, name, bucket="absent"),
    "409": conflict, "410": gone, "412": condition_failed, "422": key_reused,
    "504": unknown_outcome,
    "default": lambda g, name: call(g, name, headers={"Origin": "https://other.example"})}


def the_file_is_served_and_has_no_unused_part(g):
    text = openapi.FILE.read_text()
    equal(call(g, "openapi").body.decode(), text)
    equal(text.count('"operationId"'), len(OPERATIONS), "distinct operations")
    equal([name for kind, names in openapi.SOURCE["components"].items() for name in names
           if kind != "securitySchemes" and f'"#/components/{kind}/{name}"' not in text], [])


def the_gateway_has_the_routes_of_the_file_and_no_others(g):
    declared = {(o["method"], o["path"]) for o in OPERATIONS.values()}
    table = re.findall(r'X\(\w+, "(\w+)", "(.*?)"', openapi.FILE.with_name("target.h").read_text())
    equal({(method, "/v1" + path) for method, path in table},
          {route for route in declared if route[0] != "HEAD"})
    for path in openapi.API["paths"]:
        target = path.format(bucket="tenants" if "{tenant}" in path else "docs", key="object",
                             tenant="acme", ticket=g.ticket)
        allowed = {method for method in METHODS if openapi.operation_of(method, target)}
        for method in set(METHODS) - allowed:
            equal(set(g.request(method, target, expect=405).headers["Allow"].split(", "))
                  - {"OPTIONS"}, allowed)
        if "HEAD" in allowed:
            g.head(target, expect=200)
        g.get(target + "/no/route", expect=404)


def each_operation_gives_each_status_that_it_declares(g):
    for name, operation in OPERATIONS.items():
        for status in operation["responses"]:
            g.key = new_key(g)
            response = PROVOKE[status](g, name)
            check(str(response.status) == status.replace("default", "403"),
                  f"{name} gave {response} instead of {status}")


def each_common_failure_occurs(g):
    seen = [call(g, "getKey", query={"unknown": 1}), call(g, "getKey", auth=False),
            PROVOKE["default"](g, "getKey"), g.delete("/v1/batch"),
            call(g, "putKey", body=None, headers={"Content-Length": str(1 << 30)}),
            call(g, "query", headers={"Content-Type": "text/plain"}),
            call(g, "getKey", headers={"Padding": "x" * (33 << 10)})]
    for status, error in {429: {"code": OVERLOADED, "retryable": True, "limit": 1,
                                "retry_after_ms": 2000},
                          500: {"code": CORRUPT}, 501: {"code": LEVEL_LOW},
                          503: {"code": NO_QUORUM}, 507: {"code": NO_SPACE}}.items():
        with g.node.failing("get", **error):
            seen.append(at_timeout(g, "getKey", status))

    def times_out():
        with contextlib.suppress(ConnectionError):  # even the request line came too late
            seen.append(impatient.put(key_path("docs", "k"), headers={"Content-Length": "1"}))
            return True
        return False
    with Gateway(g.cluster, read_timeout="100ms") as impatient:
        wait_until("a request without its body times out", times_out)
    with Gateway(g.cluster, "--require-idempotency-key", idempotency_bucket="once") as strict:
        seen.append(strict.post(key_path("docs", "k") + "/increment"))
    equal(sorted(response.status for response in seen), openapi.FAILURE["x-statuses"])


def only_the_operations_without_security_need_no_login(g):
    for name, operation in OPERATIONS.items():
        call(g, name, auth=False, expect=200 if operation.get("security") == [] else 401)


def each_parameter_is_accepted(g):
    examples = {
        "sort": "s", "encoding": "base64url", "consistency": "quorum", "timeout": "30s",
        "ttl": "1h", "where": "none IS NULL", "key": "k", "prefix": "k", "start": "a", "end": "z",
        "keys_only": "true", "reverse": "true", "limit": 10000, "initial": "true", "live": "true",
        "page": call(g, "scan", query={"limit": 1}).json["page"], "If-Match": "*",
        "deadline": "30s", "If-None-Match": "*", "Last-Event-ID": resume_token(g, "docs"),
        "writable": "", "params": "[1]", "if_value": "1", "if_at_least": 1, "keep_ttl": "true",
        "expires_ms": 1 << 42, "return_old": "true", "spread": 2, "reservation": 7, "lease_ms": 1}
    needs = {"params": {"where": "none IS NULL OR a = ?"}, "lease_ms": {"reservation": 7}}
    for name, operation in OPERATIONS.items():
        for parameter in (p for p in operation["parameters"] if p["in"] != "path"):
            key = examples["Idempotency-Key"] = new_key(g)
            given, status = {parameter["name"]: examples[parameter["name"]]}, 200
            given |= needs.get(parameter["name"], {})
            if "spread" in given:
                given |= {"key": key} if name == "scan" else {"sort": "s"}
            bucket = "hashed" if "spread" in given else "docs"
            if "sort" in given:
                call(g, "putKey", bucket, key, query=given, expect=200)
            if "encoding" in given:
                key = base64.urlsafe_b64encode(key.encode()).decode().rstrip("=")
            if "If-None-Match" in given:
                status = 304 if "304" in operation["responses"] else 412
            call(g, name, bucket, key, expect=status,
                 **{"query" if parameter["in"] == "query" else "headers": given})


def unused_fields(schema, values):
    if "items" in schema:
        return unused_fields(schema["items"], sum(values, []))
    unused = []
    for name, field in schema.get("properties", {}).items():
        found = [value[name] for value in values if name in value]
        unused += unused_fields(field, found) if found else [name]
    return unused + [choice for choice in schema.get("enum", []) if choice not in values]


def each_request_field_is_accepted(g):
    def item(op, **fields):
        return {"op": op, "bucket": "docs", "key": "item", **fields}
    g.key = new_key(g)
    version = call(g, "putKey", key="checked").json["version"]
    patch = {"merge": {"b": 1}, "increment": {"n": 0.5}, "upsert": True, "returning": True,
             "where": "a = ?", "params": [1]}
    plain = [item("put", value={"a": 1}, expires_ms=1 << 42),
             item("put", value={"a": 1}, ttl="1h", keep_ttl=True), item("get"),
             item("delete", sort_key="s"),
             {"op": "put", "bucket": "docs", "key_b64": "/w==", "sort_key_b64": "/w==",
              "value_b64": "/w=="}]
    select = {"sql": "SELECT * FROM docs WHERE _key > ? LIMIT 1", "params": ["a"]}
    bodies = {
        "patchKey": patch, "incrementKey": {"by": -1, "if_at_least": 1},
        "resumeWatch": {"token": resume_token(g, "docs")}, "batch": {"items": plain},
        "transact": {"items": plain + [
            item("patch", **patch), item("expire", ttl="never", if_present=True),
            item("check", key="none", if_absent=True),
            item("check", key="checked", if_version=version),
            item("put", key="checked", value=2, if_value=1, return_old=True),
            item("check", key="checked", if_value_b64="Mg=="),
            item("increment", key="counter", by=2, if_at_least=0)]},
        "openTenant": {"on": "any", "lead": "any", "replicas": 1, "parts": 1},
        "pinTenant": {"on": "any", "lead": "any", "replicas": 1, "index_on": "any"},
        "limitTenant": {"quota_bytes": 1 << 30, "rate": None, "byte_rate": None},
        "query": {**select, "page": call(g, "query", json=select).json["page"], "strict": True,
                  "max_partitions": 100},
        "execute": {"sql": "DELETE FROM docs WHERE _key = ?", "params": ["item"], "dry_run": True,
                    "strict": True, "max_partitions": 100}}
    for name in (name for name, o in OPERATIONS.items() if "requestBody" in o):
        body = bodies.get(name, example_body(name, "docs", g.key))
        equal(unused_fields(body_schema(name), [body]), [], f"fields of {name} without an example")
        call(g, name, json=body, expect=200)


def each_media_type_and_event_occurs(g):
    for name, operation in OPERATIONS.items():
        for kind in operation.get("requestBody", {}).get("content", ()):
            call(g, name, key=new_key(g), headers={"Content-Type": kind}, expect=200)
        for kind in operation["responses"]["200"]["content"]:
            key = new_key(g, "1" if kind == openapi.JSON else b"\xff")
            equal(call(g, name, key=key, headers={"Accept": kind}, expect=200).type, kind)
    g.cluster.run("admin bucket create brief --by range --feed 1h")
    with g.get("/v1/buckets/brief/watch", expect=200) as watch:
        causes = {"ready": "ping", "put": "put -b brief k v --ttl 1h", "delete": "del -b brief k",
                  "drop": "admin partitions drop brief --start m --yes",
                  "error": "admin bucket drop brief --yes"}
        for event in ["ready", *(e for e in watch.content["x-events"] if e != "ready")]:
            g.cluster.run(causes[event])
            watch.until(event)


def the_reference_page_has_each_route_status_and_metric(g):
    page = (openapi.ROOT / "docs/reference/http.md").read_text()
    statuses = {int(s) for o in OPERATIONS.values() for s in o["responses"] if s[0] in "45"}
    equal({int(s) for row in re.findall(r"^\| (\d[\d, ]+)", page, re.M) for s in row.split(",")},
          statuses | set(openapi.FAILURE["x-statuses"]))
    for path in openapi.API["paths"]:
        has(page, path[path.rindex("/"):] + "`")
    for metric in re.findall(r"# TYPE (\w+)", call(g, "metrics").body.decode()):
        has(page, f"`{metric.removeprefix('quoit_gateway_')}`")


def the_checker_refuses_what_the_file_lacks(_):
    def passes(status=200, body=b'{"records":[],"page":null}', **more):
        headers = {**openapi.SAFETY_HEADERS, "Content-Type": openapi.JSON, **more}
        with contextlib.suppress(AssertionError, openapi.jsonschema.ValidationError):
            content = openapi.check_head("GET", "/v1/buckets/b/keys", status, headers)
            openapi.check_body(content, status, headers, body)
            return True
        return False
    check(passes(), "a correct response passes")
    for fault in ({"status": 201}, {"body": b"{}"}, {"body": b'{"records":[{"other":1}]}'},
                  {"body": b'{"records":[{"version":1}]}'}, {"Content-Type": "text/html"},
                  {"Cache-Control": "public"}, {"ETag": '"1"'}, {"Retry-After": "1"}):
        check(not passes(**fault), f"{fault} passes")


TESTS = [the_file_is_served_and_has_no_unused_part,
         the_gateway_has_the_routes_of_the_file_and_no_others,
         each_operation_gives_each_status_that_it_declares, each_common_failure_occurs,
         only_the_operations_without_security_need_no_login, each_parameter_is_accepted,
         each_request_field_is_accepted, each_media_type_and_event_occurs,
         the_reference_page_has_each_route_status_and_metric,
         the_checker_refuses_what_the_file_lacks]


def main():
    with rig.cluster(1, redis=True) as c, FaultyNode(c.clients[0]) as node:
        for line in ("docs --kind strong --by range --feed 1h", "once --kind strong", "plain",
                     "renewed --feed 1h", "hashed --kind strong", "tenants --by list --listed acme",
                     "closed --by list --listed other --only-listed"):
            c.run("admin bucket create " + line)
        c.run("admin index create by_a -b tenants --global .a")
        c.run('put -b docs object {"a":1}')
        c.wait_bucket()
        with c.resp() as redis:
            redis("HSET", "hash", "a", "1")
        with Gateway(c, "--direct", endpoints=node.address, token="t" * 32,
                     idempotency_bucket="once") as g:
            g.node, g.key, g.ticket = node, new_key(g), None
            g.ticket = unknown_outcome(g, "transact").json["ticket"]
            wait_until("the gateway is ready", lambda: call(g, "readyz").status == 200)
            return run_all(chosen(TESTS, sys.argv[3:]), g)


if __name__ == "__main__":
    sys.exit(main())
