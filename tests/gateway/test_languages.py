#!/usr/bin/python3
"""The guide's programs, and a client that is generated from the OpenAPI file, count each view
once while a node and the gateway are killed and responses are lost.

    test_languages.py QUOITD QUOIT [CASE...]        prints TAP

A relay between program and gateway injects each fault at a fixed request, so none is left to
chance.
"""

import json
import shutil
import sys
from pathlib import Path

import drivers
import rig
from gateway import Gateway
from harness import check, equal, has, main
from manual import TOOLS, block
from relay import Relay

PAGE = "docs/develop/http.md"
KEYS = ["home", "docs/a b+c", "100%?#é"]
N_VIEWS = 10  # of each key
RETRY_AFTER_S = 2  # longer than the programs' own delay
# By the number of the request. 429 and 503 replace the write; the others follow it.
FAULTS = {2: "lose", 5: "truncate", 8: 504, 9: 503, 12: "kill node", 20: 502, 23: 429,
          26: "kill gateway"}


def fault_of(n, g):
    def kill_gateway():
        g.kill()
        g.start()
        return True

    kills = {"kill gateway": kill_gateway, "kill node": g.cluster.members[0].kill}
    return kills.get(FAULTS.get(n), FAULTS.get(n))


def counts_each_view_once(language, file, *commands):
    """language: of the guide's block, or None for a file of this folder. The last command runs the
    program, and the others build it."""
    def run(command, *pages, code=0):
        return drivers.run(command, *pages, cwd=c.root, code=code, GATEWAY=relay.url)

    with rig.cluster(3) as c, Gateway(c, idempotency_bucket="requests") as g, \
            Relay(g, lambda n: fault_of(n, g), RETRY_AFTER_S) as relay:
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


def java_counts_each_view_once():
    counts_each_view_once("java", "Views.java", "java Views.java")


def a_generated_client_counts_each_view_once():
    # Not quoit.d.ts, which --skipLibCheck would leave unchecked.
    counts_each_view_once(None, "generated.mts", "openapi-typescript $API/openapi.json -o quoit.ts",
                          f"{drivers.TSC} generated.mts", "node generated.mjs")


if __name__ == "__main__":
    main([curl_counts_each_view_once, java_counts_each_view_once,
          a_generated_client_counts_each_view_once], sys.argv[3:])
