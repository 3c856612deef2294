"""promise_gateway: the HTTP API of a release in later versions: its OpenAPI file, its responses,
its tokens, and its idempotency markers.

The requests are sent without the checks of gateway.py, which hold a response to today's file.
"""

import contextlib
import dataclasses
import json
import re
import shlex
from collections.abc import Iterator
from typing import Any

from gateway import Gateway, authorization
from harness import check, equal, wait_until
from promise_level5 import command_of, restart_all
from promise_names import lost_in_json, nothing_lost
from promise_secure import Secure

TOKEN, ANN = "t" * 32, ("ann", "open sesame")
OPTIONS = """--idempotency-bucket once --threads 1 --zone any --read-timeout 1m --insecure
    --allow-origin https://app.example --allow-host api.example --trusted-proxy 127.0.0.1"""
SCHEMA = """
admin bucket create docs --kind strong --by range --feed 1d --steward off
admin bucket create once --kind strong
admin bucket create plain
admin user add ann --role writer --new-password-file {root}/password
"""
DOCS = "/v1/buckets/docs"
# A line has the status, the method and the target, and then headers and a body in any order.
WRITES = f"""
200 PUT {DOCS}/keys/a '{{"n":1}}' If-None-Match:*
200 PUT {DOCS}/keys/a%2Fb?sort=s&ttl=1h '{{"n":2}}'
200 PUT {DOCS}/keys/_w?encoding=base64url 'no JSON'
200 PUT {DOCS}/keys/a?where=n%3D1 '{{"n":2}}'
200 PUT {DOCS}/keys/a '{{"n":3}}' If-Match:*
200 PATCH {DOCS}/keys/a '{{"m":1}}' Content-Type:application/merge-patch+json
200 PATCH {DOCS}/keys/a '{{"increment":{{"n":0.5}},"where":"m = ?","params":[1],"returning":true}}'
200 PATCH {DOCS}/keys/b '{{"merge":{{"n":7}},"upsert":true}}'
200 POST {DOCS}/keys/count/increment '{{"by":5}}'
200 POST {DOCS}/keys/count/expire '{{"ttl":"1d"}}'
200 DELETE {DOCS}/keys/b
200 POST /v1/transactions '{{"items":[{{"op":"put","bucket":"docs","key":"c","value":[],\
"if_absent":true}},{{"op":"increment","bucket":"docs","key":"count","if_at_least":5}}]}}'
"""
OTHERS = f"""
200 GET {DOCS}/keys/a?consistency=all&timeout=30s&live=true Origin:https://app.example
200 GET {DOCS}/keys/_w?encoding=base64url Host:api.example
200 HEAD {DOCS}/keys/a%2Fb?sort=s
304 GET {DOCS}/keys/a If-None-Match:*
404 GET {DOCS}/keys/b
404 GET /v1/buckets/nothing/keys/a
404 GET /v1/nothing
400 GET {DOCS}/keys/a?nonsense=1
401 GET {DOCS}/keys/a 'Authorization:Bearer wrong'
403 GET {DOCS}/keys/a Origin:https://other.example
405 DELETE /v1/batch
409 POST /v1/buckets/plain/keys/a/increment {{}}
412 PUT {DOCS}/keys/a 1 If-None-Match:*
415 POST /v1/query {{}} Content-Type:text/plain
200 GET {DOCS}/keys?limit=3
200 GET {DOCS}/keys?start=a&end=d&reverse=true&keys_only=true
200 GET {DOCS}/keys?prefix=co
200 GET {DOCS}/keys?key=a/b
200 GET {DOCS}/watch?initial=true
200 POST {DOCS}/watch {{}}
200 POST /v1/batch '{{"items":[{{"op":"put","bucket":"plain","key_b64":"/w==","value":1}},\
{{"op":"get","bucket":"docs","key":"a"}},{{"op":"get","bucket":"docs","key":"b"}},\
{{"op":"delete","bucket":"plain","key":"b"}}]}}'
412 POST /v1/transactions '{{"items":[{{"op":"check","bucket":"docs","key":"a",\
"if_absent":true}}]}}'
200 GET /v1/transactions/TICKET
200 POST /v1/query '{{"sql":"SELECT _key, n FROM docs WHERE n > ? LIMIT 1","params":[1]}}'
200 POST /v1/query '{{"sql":"SELECT sum(n) OVER () AS n FROM docs"}}' Accept:application/x-ndjson
400 POST /v1/query '{{"sql":"SELECT FROM"}}'
200 POST /v1/execute?deadline=1m '{{"sql":"UPDATE docs SET n = n * 2 WHERE n > 1"}}'
200 POST /v1/execute '{{"sql":"DELETE FROM docs","dry_run":true}}'
200 GET /v1/buckets
200 GET /v1/whoami
200 GET /v1/healthz
200 GET /readyz
200 GET /v1/readyz
200 GET /v1/metrics
200 GET /v1/openapi.json
"""
# Only the types of these are compared: prose, measurements, and what differs between two clusters.
VARYING = {"title", "detail", "remarks", "read", "version", "expires_ms", "page", "key_id", "ETag",
           "Quoit-Expires-Ms", "Date", "Content-Length"}

# A fact that obliges the client; the group is the schema or operation that has it.
REQUIRED = re.compile(r"(.*?)(?: parameters \w+:\S+| requestBody)? required (?!False)\S+")


@dataclasses.dataclass
class Reply:
    headers: dict[str, str]
    body: Any  # JSON; a list for NDJSON or events; else text


def read_events(raw: Any) -> list[dict[str, Any]]:
    """Up to `ready`."""
    events: list[dict[str, Any]] = [{}]
    while events[-1].get("event") != "ready":
        events.append({})
        while (line := raw.readline().decode()) != "\n":
            check(line, f"the stream ends after {events}")
            name, _, value = line.rstrip("\n").partition(": ")
            events[-1][name] = json.loads(value) if name == "data" else value
    return [event for event in events if "event" in event]


def send(gateway: Gateway, line: str, auth: Any = TOKEN) -> Reply:
    status, method, target, *words = shlex.split(line)
    headers, body = {"Authorization": authorization(auth)}, None
    for word in words:
        if header := re.fullmatch(r"([A-Z][\w-]+):(.*)", word):
            headers[header[1]] = header[2]
        else:
            body = word
            headers.setdefault("Content-Type", "application/json")
    with contextlib.closing(gateway.connect()) as connection:
        connection.request(method, target, body, headers)
        with connection.getresponse() as raw:
            kind = raw.headers.get("Content-Type", "")
            got = read_events(raw) if "event-stream" in kind else raw.read().decode()
    if "ndjson" in kind:
        got = [json.loads(row) for row in got.splitlines()]
    elif "json" in kind and got:
        got = json.loads(got)
    equal(raw.status, int(status), f"{line} gave {got!r:.300}; status")
    return Reply(dict(raw.headers), got)


@contextlib.contextmanager
def gateway_of(programs: Any, cluster: Secure) -> Iterator[Gateway]:
    with command_of(programs, cluster):
        gateway = Gateway(cluster, *OPTIONS.split(), certificate="root", token=TOKEN)
    with gateway:
        wait_until("the gateway is ready", lambda: gateway.get("/readyz").status == 200)
        yield gateway


# ---- the OpenAPI file ------------------------------------------------------------------------


def facts(node: Any, file: dict[str, Any], path: str = "") -> Iterator[str]:
    """One line for each leaf, with references resolved. A file that only adds keeps them all."""
    if isinstance(node, list):
        for item in node:
            yield from facts(item, file, path)
    elif not isinstance(node, dict):
        yield f"{path} {node}"
    elif "$ref" in node:
        kind, name = node["$ref"].split("/")[-2:]
        yield from facts(file["components"][kind][name], file, path)
    else:
        path += f" {node['in']}:{node['name']}" if "in" in node else ""
        yield path
        for name, value in node.items():
            if name not in ("summary", "description", "example") or path.endswith("properties"):
                yield from facts(value, file, f"{path} {name}")


def takes_more_items(fact: str, now: set[str]) -> bool:
    """True if the fact limits an array in a request, and that limit has risen."""
    path, _, limit = fact.rpartition(" ")
    return " requestBody " in path and path.endswith(" maxItems") and any(
        int(later.rpartition(" ")[2]) > int(limit) for later in now if later.startswith(path + " "))


def lost_in_openapi(old: dict[str, Any], new: dict[str, Any]) -> Iterator[str]:
    before, now = (set(facts(file["paths"], file)) for file in (old, new))
    check(len(before) > 1000, "the file was not understood")
    yield from sorted(fact for fact in before - now if not takes_more_items(fact, now))
    # Generated clients name their classes after these.
    yield from sorted({*old["components"]["schemas"]} - {*new["components"]["schemas"]})
    for fact in sorted(now - before):
        required = REQUIRED.fullmatch(fact)
        if required and required[1] in before and " responses " not in fact:
            yield f"new: {fact}"


# ---- responses -------------------------------------------------------------------------------


def masked(value: Any) -> Any:
    if isinstance(value, list):
        return [masked(item) for item in value]
    if not isinstance(value, dict):
        return value
    return {name: type(item).__name__ if name in VARYING or name == "id" and "event" in value
            else masked(item) for name, item in value.items()}


def replies_of(p: Any, programs: Any, node: Any) -> dict[str, Reply]:
    """By line, of a gateway and a node of these versions."""
    with Secure(p, node.quoitd, 1) as cluster:
        cluster.administer(SCHEMA)
        ticket = cluster.ticket("once")
        with gateway_of(programs, cluster) as gateway:
            return {line: send(gateway, line.replace("TICKET", ticket))
                    for line in filter(None, (WRITES + OTHERS).splitlines())}


def metrics(page: str) -> set[str]:
    """Types, and the names of labels."""
    return {*re.findall(r"^# TYPE .*", page, re.M),
            *(f"{name} {label}" for name, labels in re.findall(r"^(\w+){(.*)}", page, re.M)
              for label in re.findall(r'(\w+)="', labels))}


def the_http_api_keeps_its_routes_and_responses(p: Any) -> None:
    old, new, mixed = (replies_of(p, *versions)
                       for versions in ((p.old, p.old), (p.new, p.new), (p.old, p.new)))
    files, pages = ([replies.pop(f"200 GET /v1/{name}").body for replies in (old, new)]
                    for name in ("openapi.json", "metrics"))
    routes = [f"200 {method.upper()} {re.sub('{.*?}', '[^/ ]+', path)}[?\\s]"
              for path, item in files[0]["paths"].items() for method in {*item} - {"parameters"}]
    equal([route for route in routes if not re.search(route, WRITES + OTHERS)], [], "not tried")
    nothing_lost(lost_in_openapi(*files), "openapi.json")
    nothing_lost(sorted(metrics(pages[0]) - metrics(pages[1])), "/v1/metrics")
    for what, later in ("responses", new), ("the release's responses with today's node", mixed):
        nothing_lost((f"{line:.60}: {lost}" for line in old for lost in lost_in_json(
            masked(vars(old[line])), masked(vars(later[line])), exact=True)), what)


# ---- what outlives a gateway -----------------------------------------------------------------


def with_keys(generation: str) -> list[tuple[str, Any]]:
    """Each write with an idempotency key, and its user. The two users have the same keys."""
    return [(f"{line} Idempotency-Key:{generation}-{i // 2}", (TOKEN, ANN)[i % 2])
            for i, line in enumerate(WRITES.strip().splitlines())]


def write(gateway: Gateway, generation: str) -> None:
    for line, auth in with_keys(generation):
        check("replayed" not in send(gateway, line, auth).body, f"{line} has not written")


def retry(gateway: Gateway, generation: str) -> None:
    before = send(gateway, f"200 GET {DOCS}/keys").body
    for line, auth in with_keys(generation):
        equal(send(gateway, line, auth).body.get("replayed"), True, f"{line}: replayed")
    send(gateway, f"422 PUT {DOCS}/keys/other 1 Idempotency-Key:{generation}-0")
    equal(send(gateway, f"200 GET {DOCS}/keys").body, before, "records and versions")


def idempotency_keys_apply_once_across_versions(p: Any) -> None:
    """In both directions, since gateways of two versions run side by side during an upgrade."""
    with Secure(p, p.old.quoitd, 1) as cluster:
        cluster.administer(SCHEMA)
        for generation, (first, second) in enumerate(((p.old, p.new), (p.new, p.old))):
            with gateway_of(first, cluster) as gateway:
                write(gateway, str(generation))
            for node in first, second:
                restart_all(cluster, node)
                with gateway_of(second, cluster) as gateway:
                    retry(gateway, str(generation))
            cluster.run("del -b docs a c")


def http_tokens_and_etags_outlive_the_upgrade(p: Any) -> None:
    def query(gateway: Gateway) -> Any:
        return send(gateway, f"200 POST /v1/query '{json.dumps(select)}'").body
    select = {"sql": "SELECT _key FROM docs LIMIT 2"}
    with Secure(p, p.old.quoitd, 1) as cluster:
        cluster.administer(SCHEMA)
        cluster.run("put -b docs -", stdin="a\t1\nb\t2\nc\t3\n")
        with gateway_of(p.old, cluster) as gateway:
            etag = send(gateway, f"200 GET {DOCS}/keys/a").headers["ETag"]
            page = send(gateway, f"200 GET {DOCS}/keys?limit=2").body["page"]
            select["page"] = query(gateway)["page"]
            token = send(gateway, f"200 GET {DOCS}/watch").body[-1]["id"]
        restart_all(cluster, p.new)
        with gateway_of(p.new, cluster) as gateway:
            rest = send(gateway, f"200 GET {DOCS}/keys?page={page}").body["records"]
            equal([record["key"] for record in rest], ["c"], "the second page")
            equal(query(gateway)["rows"], [{"_key": "c"}], "the second page of the query")
            for status in 200, 412:
                send(gateway, f"{status} DELETE {DOCS}/keys/a 'If-Match:{etag}'")
            events = send(gateway, f"200 GET {DOCS}/watch Last-Event-ID:{token}").body
            equal([event["data"]["key"] for event in events if event["event"] == "delete"], ["a"])
