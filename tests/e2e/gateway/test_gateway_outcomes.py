#!/usr/bin/python3
"""What the gateway says about a write while nodes are down or limits are reached.

Usage: test_gateway_outcomes.py QUOITD QUOIT [CASE...]
"""

import random
import signal
import sys
from pathlib import Path

import rig
from gateway import Gateway, key_path
from harness import equal, main, wait_until

COUNTER, SHORT = key_path("bank", "n"), {"timeout": "200ms"}


def gateway(c):
    c.run("admin bucket create bank --kind strong")
    c.create("once --kind strong")
    return Gateway(c, idempotency_bucket="once", threads=1)


def increment(g, key, at=COUNTER, **options):
    return g.post(at + "/increment", headers={"Idempotency-Key": key} if key else {}, **options)


def a_lost_answer_is_504_and_can_be_resolved():
    add = {"items": [{"op": "increment", "bucket": "bank", "key": "n"}]}
    with rig.cluster(1) as c, gateway(c) as g:
        def unanswered(send):
            """A request that has to look up its bucket first is never sent."""
            for _ in range(20):
                g.get(COUNTER, expect=200)
                c.processes[0].send_signal(signal.SIGSTOP)
                wait_until("n0 has stopped", lambda: is_stopped(c.processes[0].pid))
                r = send()
                c.processes[0].send_signal(signal.SIGCONT)
                if r.status != 503:
                    return r.json
            raise AssertionError(f"always {r}")

        g.put(COUNTER, "0", expect=200)
        lost = unanswered(lambda: g.post("/v1/transactions", json=add, query=SHORT))
        equal((lost["status"], lost["code"]), (504, "UNKNOWN_OUTCOME"), "the transaction")
        outcome = "/v1/transactions/" + lost["ticket"]
        n = ["not_done", "done"].index(g.get(outcome, expect=200).json["outcome"])
        lost = unanswered(lambda: increment(g, "a", query=SHORT))
        equal((lost["status"], lost.get("ticket")), (504, None), "with an idempotency key")
        increment(g, "a", expect=200)
        equal(g.get(COUNTER).json, n + 1, "the counter")
        items = [{"op": op, "bucket": "default", "key": op} for op in ("get", "delete")]
        lost = unanswered(lambda: g.post("/v1/batch", json={"items": items}, query=SHORT))
        equal([r["status"] for r in lost["items"]], [503, 504], "the batch")
        c.stop()
        g.get(outcome, query=SHORT, expect=504)


def is_stopped(pid):
    return all(stat.read_text().rpartition(") ")[2][0] == "T"
               for stat in Path(f"/proc/{pid}/task").glob("*/stat"))


def dead_nodes_never_hide_an_earlier_attempt():
    with rig.cluster(3) as c, gateway(c) as g:
        a = increment(g, "a", expect=200).json
        c.stop([2], signal.SIGKILL)
        b = increment(g, "b", expect=200).json
        equal(increment(g, "a", expect=200).json, {"replayed": True, **a}, "with a dead node")
        g.get(key_path("default", "k"), query={"consistency": "all", **SHORT}, expect=503)
        c.stop([1], signal.SIGKILL)
        increment(g, "a", query=SHORT, expect=504)
        c.stop([0], signal.SIGKILL)
        g.get(COUNTER, query=SHORT, expect=503)
        equal(increment(g, None, query=SHORT, expect=503).headers["Retry-After"], "1", "pause")
        increment(g, "a", query=SHORT, expect=504)
        with Gateway(c, idempotency_bucket="once", **SHORT) as fresh:
            increment(fresh, None, expect=503)
            increment(fresh, "a", expect=504)
        c.start()
        c.wait_healthy()
        equal(increment(g, "b", expect=200).json, {"replayed": True, **b}, "after the restart")
        equal(g.get(COUNTER).json, 2, "the counter")


def limits_never_hide_an_earlier_attempt():
    with rig.cluster(1) as c, gateway(c) as g:
        def put(key, **options):
            return g.put(key_path("bank", key), random.Random(1).randbytes(2 << 20),
                         headers={"Idempotency-Key": key}, **options)

        first = put("a", expect=200).json
        c.run("admin limit set bank --quota 1MiB")
        wait_until("the quota is full", lambda: g.put(COUNTER, "1").status == 507)
        equal(put("b", expect=507).json["code"], "NO_SPACE", "code")
        g.get(key_path("bank", "b"), expect=404)
        equal(put("a", expect=200).json, {"replayed": True, **first}, "the retry")
        c.run("admin limit set default --rate 1")
        wait_until("the rate limit is reached",
                   lambda: g.put(key_path("default", "k"), "1", query=SHORT).status == 429)


def users_have_their_own_idempotency_keys():
    with rig.cluster(1, tls=True) as c, gateway(c) as g:
        ids = {b["bucket"]: b["id"] for b in c.told("admin bucket list")["buckets"]}
        for user, prefix, status in ("ann", b"ann:", 200), ("bob", b"bob:", 200), ("cy", b"x", 403):
            g.auth = user, "a long password"
            c.add_user(user, {"rights": 3, "bucket": ids["bank"]},
                       {"rights": 3, "bucket": ids["once"], "prefix": prefix}, password=g.auth[1])
            increment(g, "same", expect=status)
        equal(g.get(COUNTER).json, 2, "the counter")
        who = g.get("/v1/whoami", expect=200).json
        equal((who["user"], [grant["bucket"] for grant in who["roles"][0]["grants"]]),
              ("cy", ["bank", "once"]), "whoami")


if __name__ == "__main__":
    main([a_lost_answer_is_504_and_can_be_resolved, dead_nodes_never_hide_an_earlier_attempt,
          limits_never_hide_an_earlier_attempt, users_have_their_own_idempotency_keys],
         sys.argv[3:])
