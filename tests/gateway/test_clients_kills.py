#!/usr/bin/python3
"""With each client, increments and transfers add up exactly, while gateways and nodes are killed
and replies are lost. No call fails, each increment returns a sum of its own, and a watch misses no
key's last state.

    test_clients_kills.py QUOITD QUOIT go|typescript        prints TAP
"""

import collections
import random
import sys
from concurrent.futures import ThreadPoolExecutor

import rig
from drivers import driver
from gateway import Gateway
from harness import check, equal, run_all, wait_until
from relay import Relay

N_CALLS, N_WORKERS = 10000, 7
LOSSES = ["lose", "truncate", "drop", 502] + [None] * 196
PATIENCE_MS = 600_000


def expected_keys():
    """The i-th call adds 1 to a counter if i is even, and otherwise transfers i."""
    keys = collections.Counter()
    for i in range(0, N_CALLS, 2):
        keys[f"counter:{i % 8}"] += 1
        keys[f"account:{(i + 1) % 7}"] -= i + 1
        keys[f"account:{7 + (i + 1) % 5}"] += i + 1
    return dict(keys)


def kill_until(is_over, victims, relays):
    def let_requests_pass(n):
        goal = n + sum(len(relay.arrivals) for relay in relays)
        wait_until("requests arrive",
                   lambda: is_over() or sum(len(relay.arrivals) for relay in relays) >= goal)

    draw, kills = random.Random(1), collections.Counter()
    while not is_over():
        let_requests_pass(draw.randrange(500, 1500))
        victim = draw.choice(victims)
        victim.kill()
        kills[type(victim).__name__] += 1
        let_requests_pass(200)
        victim.start()
    return kills


def everything_adds_up(language):
    draw, wanted = random.Random(2), expected_keys()
    with rig.cluster(3) as c, Gateway(c, idempotency_bucket="once") as a, \
            Gateway(c, idempotency_bucket="once") as b, \
            Relay(a, lambda _: draw.choice(LOSSES)) as one, Relay(b, one.fault_of) as two, \
            ThreadPoolExecutor(2) as pool, driver(language) as writer, driver(language) as watcher:
        c.run("admin bucket create once --kind strong")
        c.create("s --kind strong --feed 1h")
        for call in writer, watcher:
            call(do="connect", gateways=[one.url, two.url], timeout_ms=PATIENCE_MS)
        equal(watcher(**{"do": "watch", "in": "s"}), {})
        watched = pool.submit(watcher, do="events", until="counter:0", value=wanted["counter:0"])
        load = pool.submit(writer, do="load", size=N_CALLS, workers=N_WORKERS)
        kills = kill_until(load.done, [a, b, *c.members], [one, two])
        print(f"# kills: {dict(kills)}; requests: {len(one.arrivals) + len(two.arrivals)}")
        check("sums" in load.result() and len(kills) == 2, f"{load.result()!r:.500} after {kills}")

        for counter in range(0, 8, 2):
            equal(sorted(load.result()["sums"][counter::8]), [*range(1, N_CALLS // 8 + 1)], "sums")
        c.wait_healthy()
        equal({key: int(c.run("get -b s", key)) for key in wanted}, wanted, "the keys")
        check("keys" in watched.result(), watched.result())
        for key, value in wanted.items():
            seen = watcher(do="events", until=key, value=value)
        equal(seen["keys"], wanted, "what the watch has seen")


if __name__ == "__main__":
    sys.exit(run_all([everything_adds_up], sys.argv[3]))
