#!/usr/bin/python3
"""The guide's four programs, and a client that is generated from the OpenAPI file, count each view
once while a node and the gateway are killed and responses are lost.

    test_languages.py QUOITD QUOIT [CASE...]        prints TAP

A relay between program and gateway injects each fault at a fixed request, so none is left to
chance. It passes on the bytes of each request as the program has sent them.
"""

import http.client
import json
import os
import re
import shutil
import socket
import socketserver
import subprocess
import sys
import threading
import time
from pathlib import Path

import rig
from gateway import HOST, Gateway
from harness import START_S, check, equal, has, main
from manual import TOOLS, block, tool

PAGE = "docs/develop/http.md"
KEYS = ["home", "docs/a b+c", "100%?#é"]
N_VIEWS = 10  # of each key
RETRY_AFTER_S = 2  # longer than the programs' own delay
# By the number of the request. 429 and 503 replace the write; the others follow it.
FAULTS = {2: "lose", 5: "truncate", 8: 504, 9: 503, 12: "kill node", 20: 502, 23: 429,
          26: "kill gateway"}
TSC = "tsc --strict --module nodenext --skipLibCheck"


class Exchange(socketserver.StreamRequestHandler):
    def handle(self):
        request, relay = b"", self.server
        while not request.endswith(b"\r\n\r\n"):
            if not (line := self.rfile.readline()):
                return
            request += line
        if length := re.search(rb"(?im)^content-length: (\d+)", request):
            request += self.rfile.read(int(length[1]))
        fault = FAULTS.get(len(relay.arrivals))
        relay.arrivals.append(time.monotonic())
        if fault in (429, 503):
            self.reply(fault, b"later", f"Retry-After: {RETRY_AFTER_S}\r\n")
        else:
            self.forward(request, fault, relay.gateway)

    def forward(self, request, fault, g):
        with socket.create_connection((HOST, g.port), 2 * START_S) as upstream:
            upstream.sendall(request)
            if fault == "kill gateway":
                g.kill()
                g.start()
                return
            if fault == "kill node":
                g.cluster.members[0].kill()
            response = http.client.HTTPResponse(upstream)
            response.begin()
            body = response.read()
        if fault in (502, 504):
            self.reply(fault, b"<html>")
        elif fault != "lose":
            self.reply(response.status, body, n_missing=int(fault == "truncate"))

    def reply(self, status, body, headers="", n_missing=0):
        self.wfile.write(f"HTTP/1.1 {status} -\r\nContent-Length: {len(body) + n_missing}\r\n"
                         f"Connection: close\r\n{headers}\r\n".encode() + body)


class Relay(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, gateway):
        super().__init__((HOST, 0), Exchange)
        self.gateway, self.arrivals = gateway, []
        self.url = f"http://{HOST}:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


def counts_each_view_once(language, file, *commands):
    """language: of the guide's block, or None for a file of this folder. The last command runs the
    program, and the others build it."""
    def run(command, *pages, code=0):
        name, *words = command.split()
        p = subprocess.run([tool(name), *words, *pages], cwd=c.root, capture_output=True, text=True,
                           timeout=10 * START_S,
                           env={**os.environ, "LC_ALL": "C.UTF-8", "GATEWAY": relay.url})
        equal(p.returncode, code, f"`{command}` printed:\n{p.stdout}{p.stderr}\nexit code")
        return p.stderr if code else p.stdout

    with rig.cluster(3) as c, Gateway(c, idempotency_bucket="requests") as g, Relay(g) as relay:
        for bucket in "site", "requests", "other":
            c.create(f"{bucket} --kind strong")
        (c.root / "node_modules").symlink_to(TOOLS / "typescript/node_modules")
        if language:
            (c.root / file).write_text(block(PAGE, language, relay.url))
        else:
            shutil.copy(Path(__file__).with_name(file), c.root)
        for command in commands[:-1]:
            run(command.replace("$API", f"{g.url}/v1"))

        result = json.loads(run(commands[-1], *KEYS * N_VIEWS))
        equal(result["rows"], [{"total": len(KEYS) * N_VIEWS}])
        equal(c.running(), [1, 2], "nodes")
        c.asked = 1
        for key in KEYS:
            equal(json.loads(c.run("get -b site", key)), {"views": N_VIEWS}, key)
        for i, fault in FAULTS.items():
            waited_s = relay.arrivals[i + 1] - relay.arrivals[i]
            check(fault not in (429, 503) or waited_s > RETRY_AFTER_S - 0.1,
                  f"the retry came {waited_s:.1f} s after the {fault}")

        c.run("put -b site text words")
        has(run(commands[-1], "text", code=1), "NOT_JSON")
        equal(g.total('quoit_gateway_requests_total{route="patch",status="409"}'), 1,
              "attempts with a permanent error")


def curl_counts_each_view_once():
    counts_each_view_once("sh", "views.sh", "sh views.sh")


def go_counts_each_view_once():
    counts_each_view_once("go", "views.go", "go run views.go")


def java_counts_each_view_once():
    counts_each_view_once("java", "Views.java", "java Views.java")


def typescript_counts_each_view_once():
    counts_each_view_once("typescript", "views.mts", f"{TSC} views.mts", "node views.mjs")


def a_generated_client_counts_each_view_once():
    # Not quoit.d.ts, which --skipLibCheck would leave unchecked.
    counts_each_view_once(None, "generated.mts", "openapi-typescript $API/openapi.json -o quoit.ts",
                          f"{TSC} generated.mts", "node generated.mjs")


if __name__ == "__main__":
    main([curl_counts_each_view_once, go_counts_each_view_once, java_counts_each_view_once,
          typescript_counts_each_view_once, a_generated_client_counts_each_view_once], sys.argv[3:])
