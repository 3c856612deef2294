#!/usr/bin/python3
"""Increments that are retried with their idempotency keys add up, whatever is killed.

Usage: test_gateway_retries.py QUOITD QUOIT
"""

import collections
import http.client
import random
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import rig
from gateway import key_path
from harness import check, equal, main, wait_until
from test_gateway_outcomes import gateway, increment

INCREMENTS, WRITERS = 10000, 8


def retried_increments_add_up_under_kills():
    counters = [key_path("bank", f"n{i}") for i in range(4)]
    answers, done, is_over = [], [], threading.Event()

    def write(first):
        draw = random.Random(first)
        for i in range(first, INCREMENTS, WRITERS):
            while not is_over.is_set():
                try:
                    r = increment(draw.choice(gateways), f"key{i}", counters[i % len(counters)],
                                  query={"timeout": draw.choice(["20ms", "2s", "2s"])})
                except (OSError, http.client.HTTPException) as error:
                    answers.append(type(error).__name__)
                    continue
                check(r.status in (200, 503, 504), r)
                answers.append("replayed" if "replayed" in r.json else r.status)
                if r.status == 200:
                    done.append((i % len(counters), r.json["value"]))
                    break

    def let_them_write(n):
        goal = min(len(done) + n, INCREMENTS)
        wait_until("increments succeed",
                   lambda: any(w.done() and w.result() for w in writers) or len(done) >= goal)

    with rig.cluster(3) as c, gateway(c) as a, gateway(c) as b, ThreadPoolExecutor(WRITERS) as pool:
        gateways, faults, kills = [a, b], random.Random(1), collections.Counter()
        writers = [pool.submit(write, i) for i in range(WRITERS)]
        try:
            while len(done) < INCREMENTS:
                victims = faults.sample(gateways + c.members, faults.choice([1, 1, 2]))
                for victim in victims:
                    victim.kill()
                    kills[type(victim).__name__] += 1
                let_them_write(50 if len(victims) == 1 else 0)
                for victim in victims:
                    victim.start()
                let_them_write(faults.randrange(100, 300))
        finally:
            is_over.set()
        c.wait_healthy()
        print(f"# kills: {dict(kills)}; answers: {dict(collections.Counter(answers))}")
        equal([a.get(at, expect=200).json for at in counters],
              [INCREMENTS // len(counters)] * len(counters), "the counters")
        equal(len(set(done)), INCREMENTS, "different sums")
        check("replayed" in answers, "no answer was lost after its commit")


if __name__ == "__main__":
    main([retried_increments_add_up_under_kills], sys.argv[3:])
