"""openapi: checks the gateway's responses against its OpenAPI file.

The check is stricter than the file. An object may have only its declared fields, although clients
must accept new ones, and `default` stands only for the statuses in its `x-statuses`.
"""

import json
import re
from pathlib import Path

import jsonschema

from harness import check, equal

ROOT = Path(__file__).resolve().parents[3]
FILE = ROOT / "client/command/gateway/openapi.json"
SOURCE = json.loads(FILE.read_text())
JSON, PROBLEM = "application/json", "application/problem+json"
NDJSON, EVENTS = "application/x-ndjson", "text/event-stream"
SAFETY_HEADERS = {"X-Content-Type-Options": "nosniff", "Content-Security-Policy": "sandbox",
                  "Cache-Control": "no-store"}


def expanded(node):
    """With references resolved, and schemas in the dialect of JSON Schema."""
    if isinstance(node, list):
        return [expanded(item) for item in node]
    if not isinstance(node, dict):
        return node
    if "$ref" in node:
        kind, name = node["$ref"].removeprefix("#/components/").split("/")
        return expanded(SOURCE["components"][kind][name])
    node = {name: expanded(value) for name, value in node.items()}
    if "properties" in node:
        node.setdefault("additionalProperties", False)
    if node.get("nullable") and "type" in node:
        node["type"] = [node["type"], "null"]
    return node


API = expanded(SOURCE)
FAILURE = API["components"]["responses"]["Failure"]
OPERATIONS = {
    operation["operationId"]: {
        **operation, "method": method.upper(), "path": path,
        "pattern": re.compile(re.sub(r"{\w+}", "[^/]*", path)),
        "parameters": item.get("parameters", []) + operation.get("parameters", [])}
    for path, item in API["paths"].items()
    for method, operation in item.items() if method != "parameters"}


def operation_of(method, target):
    """None if the file has no such route. Those without a login also exist outside /v1."""
    path, method = target.partition("?")[0], "GET" if method == "HEAD" else method
    return next((o for o in OPERATIONS.values() if o["method"] == method and (
        o["pattern"].fullmatch(path) or o.get("security") == [] and o["path"] == "/v1" + path)),
        None)


def validate(value, schema):
    jsonschema.Draft4Validator(schema).validate(value)


def media_type(headers):
    return headers.get("Content-Type", "").partition(";")[0]


def declared_response(method, target, status):
    operation = operation_of(method, target)
    if operation and str(status) in operation["responses"]:
        return operation["responses"][str(status)]
    if (method, status) == ("OPTIONS", 204):  # a CORS preflight
        return {}
    check(status in FAILURE["x-statuses"] or status == 404 and not operation,
          "the status is not declared")
    return FAILURE


def check_head(method, target, status, headers):
    """Returns the declaration of the body, or None if there must be none."""
    response = declared_response(method, target, status)
    declared = response.get("headers", {})
    for name, value in SAFETY_HEADERS.items():
        check(value in headers.get(name, ""), f"{name} lacks {value}")
    for name in headers:
        check(name in declared or not re.match("ETag|Quoit-", name), f"{name} is not declared")
    for name, header in declared.items():
        check(name in headers or not header.get("required"), f"{name} is missing")
        if name in headers:
            parse = int if header["schema"]["type"] == "integer" else str
            validate(parse(headers[name]), header["schema"])
    equal("Retry-After" in headers, status in (429, 503), "presence of Retry-After")
    if "content" not in response:
        return None
    check(media_type(headers) in response["content"], f"{media_type(headers)!r} is not declared")
    return None if method == "HEAD" else response["content"][media_type(headers)]


def check_body(content, status, headers, body):
    if content is None:
        equal(body, b"", "body")
    elif media_type(headers) in (JSON, PROBLEM):
        value = json.loads(body.decode())
        validate(value, content["schema"])
        if media_type(headers) == PROBLEM:
            equal(value["status"], status, "status in the problem")
    elif media_type(headers) == NDJSON:
        lines = [json.loads(line.decode()) for line in body.splitlines()]
        for line in lines:
            validate(line, content["x-lines"])
        equal([i for i, line in enumerate(lines) if "complete" in line], [len(lines) - 1],
              "lines with `complete`")
