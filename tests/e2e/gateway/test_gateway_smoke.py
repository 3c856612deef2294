#!/usr/bin/python3
"""Runs every kind of thread of the gateway, and its SQL child process, at the same time. It is
short enough for the sanitizers, whose findings fail Gateway.stop.

    test_gateway_smoke.py QUOITD QUOIT       prints TAP
"""

import contextlib
import functools
import signal
import sys
from concurrent.futures import ThreadPoolExecutor

import rig
from doors import READ, WRITE, grant
from gateway import Gateway, key_path
from harness import equal, main, wait_until
from openapi import NDJSON

ADA, TOKEN = ("ada", "a long password"), "t" * 32
WATCH = "/v1/buckets/docs/watch"


def use_each_route(g, name, auth):
    path, item = key_path("docs", name), {"op": "get", "bucket": "docs", "key": name}
    with contextlib.closing(g.connect()) as connection:
        send = functools.partial(g.request, auth=auth, connection=connection, expect=200)

        def sql(route, text, **options):
            return send("POST", route, json={"sql": text, "params": [name]}, **options)
        with g.get(WATCH, query={"key": name}, auth=auth, expect=200) as abandoned:
            send("PUT", path, json={"n": 1})
            equal(abandoned.until("put")[-1].data["value"], {"n": 1})
        for _ in range(2):
            send("PATCH", path, json={"increment": {"n": 1}}, headers={"Idempotency-Key": name})
        equal(sql("/v1/execute", "UPDATE docs SET n = n * 2 WHERE _key = ?").json["changed"], 1)
        equal(send("GET", path).json, {"n": 4})
        for route in "/v1/batch", "/v1/transactions":
            equal(send("POST", route, json={"items": [item]}).json["items"][0]["value"], {"n": 4})
        equal(len(send("GET", "/v1/buckets/docs/keys", query={"key": name}).json["records"]), 1)
        equal(sql("/v1/query", "SELECT n FROM docs WHERE _key = ?").json["rows"], [{"n": 4}])
        on_sqlite = sql("/v1/query", "SELECT sum(n) OVER () AS n FROM docs WHERE _key = ?",
                        headers={"Accept": NDJSON})
        equal([line["row"] for line in on_sqlite.lines() if "row" in line], [{"n": 4}])
        sql("/v1/query", "SELECT FROM", expect=400)
        send("DELETE", path)
        for route in "buckets", "whoami", "metrics":
            send("GET", "/v1/" + route)


def all_threads_work_together_and_end_cleanly():
    with rig.cluster(1, tls=True) as c:
        c.run("admin bucket create docs --kind strong --by range --feed 1h")
        c.run("admin bucket create once --kind strong")
        c.add_user(ADA[0], grant(READ | WRITE), password=ADA[1])
        with Gateway(c, https=True, certificate="root", token=TOKEN, idempotency_bucket="once",
                     threads=2) as g, g.get(WATCH, expect=200) as open_at_term:
            with ThreadPoolExecutor() as pool:
                clients = [pool.submit(use_each_route, g, f"k{i}", auth)
                           for i, auth in enumerate([ADA, ADA, TOKEN])]
                g.get("/v1/whoami", auth=(ADA[0], "a wrong password"), expect=401)
                g.process.send_signal(signal.SIGHUP)
                for client in clients:
                    client.result()
            wait_until("the gateway is ready", lambda: g.get("/v1/readyz").status == 200)
            open_at_term.until("delete")
            g.stop()


if __name__ == "__main__":
    main([all_threads_work_together_and_end_cleanly], sys.argv[3:])
