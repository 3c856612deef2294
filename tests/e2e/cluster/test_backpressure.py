#!/usr/bin/python3
"""A worker that is full makes connections wait before it refuses their requests.

    test_backpressure.py QUOITD QUOIT SCHEMAS [CASE...]        prints TAP

The node has TLS, and its log is slowed down so that writes pile up. A busy machine may slow it so
much that requests are refused after all, so the cases only demand that none is refused early.
"""

import contextlib
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import rig
from client import frame
from harness import check, chosen, equal, run_all, wait_until
from processes import with_slow_writes

OVERLOADED, CLOCK = 9, 15
DEADLINE_MS = 60_000
STALL_S = 0.48  # BACKPRESSURE_STALL_MS, less the lag of the node's clock
WAITS = "quoit_backpressure_waits_total"


@contextlib.contextmanager
def slow_node(write_ms, **options):
    with rig.cluster(1, tls=True, monitors=True, workers=1, **options) as c:
        if c.has_redis:
            with c.resp() as r:
                wait_until("the bucket serves", lambda: r("SET", "first", 1) == "OK")
        c.stop()
        c.program = lambda _: [*with_slow_writes(write_ms), c.quoitd]
        c.start()
        c.members[0].wait_serving()
        yield c


def put_all(client, values, sent_at):
    """Pipelines the puts, and a get behind them. Returns the keys that were stored. A stall is
    the worker's, so it counts from the earliest of sent_at, which the connections share."""
    puts = {key: client.request(put={"key": client.key(key), "value": value},
                                deadline_ms=DEADLINE_MS) for key, value in values.items()}
    get = client.request(get={"key": client.key(b"absent")}, deadline_ms=DEADLINE_MS)
    frames, codes = b"".join(frame(r.SerializeToString()) for r in [*puts.values(), get]), {}
    sent_at.append(time.monotonic())
    client.send_bytes(frames)
    for _ in range(len(puts) + 1):
        response = client.receive()
        codes[response.id] = response.error.code
        check(response.error.code != OVERLOADED or time.monotonic() - min(sent_at) >= STALL_S,
              "a request was refused at once")
    equal(codes.pop(get.id), 0, "the get")
    check(set(codes.values()) <= {0, OVERLOADED, CLOCK}, f"codes {set(codes.values())}")
    return [key for key, put in puts.items() if codes[put.id] == 0]


def until_they_have_waited(c, n_connections, burst):
    """Runs burst(i, sent_at) for all connections at once."""
    def have_waited():
        sent_at = []
        with ThreadPoolExecutor(n_connections) as pool:
            list(pool.map(lambda i: burst(i, sent_at), range(n_connections)))
        return c.total(WAITS) > 0

    wait_until("connections have had to wait", have_waited)


def puts_wait(n_connections, n_puts, n_bytes):
    with slow_node(60) as c:
        def burst(i, sent_at):
            values = {b"%d %d" % (i, k): (b"%7d " % (i * n_puts + k)) * (n_bytes // 8)
                      for k in range(n_puts)}
            with c.client(timeout_s=120) as client:
                stored = put_all(client, values, sent_at)
                for key in stored[::max(1, n_puts // 10)]:
                    check(client.get(key).value == values[key], f"the value of {key}")

        until_they_have_waited(c, n_connections, burst)


def a_burst_of_puts_waits_for_room():
    puts_wait(6, 900, 64)


def large_puts_wait_for_memory():
    puts_wait(4, 5, 6 << 20)


def redis_pipelines_wait_and_keep_their_order():
    with slow_node(60, redis=True, replicas=1) as c:
        def burst(i, _):
            keys = [f"{i} {k}" for k in range(400)]
            with c.resp() as r:
                replies = r.pipeline([("SET", key, 1) for key in keys] +
                                     [("INCR", key) for key in keys] + [("GET", keys[-1])])
            equal(replies, ["OK"] * len(keys) + [2] * len(keys) + [b"2"])

        until_they_have_waited(c, 8, burst)


def writes_that_hang_hold_up_no_reads():
    with slow_node(700) as c, c.client(timeout_s=120) as client:
        def burst(i, sent_at):
            with c.client(timeout_s=120) as other:
                put_all(other, {b"%d %d" % (i, k): b"v" for k in range(900)}, sent_at)

        with ThreadPoolExecutor(1) as pool:
            bursts = pool.submit(until_they_have_waited, c, 3, burst)
            while not bursts.done():
                check(not client.get(b"absent").found, "another connection is answered")
            bursts.result()


TESTS = [a_burst_of_puts_waits_for_room, large_puts_wait_for_memory,
         redis_pipelines_wait_and_keep_their_order, writes_that_hang_hold_up_no_reads]

if __name__ == "__main__":
    sys.exit(run_all(chosen(TESTS, sys.argv[4:])))
