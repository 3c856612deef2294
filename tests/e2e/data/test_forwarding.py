#!/usr/bin/python3
"""Nodes with four workers, which forward most requests of a connection to each other.
tests/unit/edge/test_edge_forward.c has the cases in which one worker is late.

    test_forwarding.py QUOITD QUOIT PROTO_DIR        prints TAP
"""

import contextlib
import secrets
import signal
import sys
import time

import rig
from client import frame, worker_of
from doors import DENIED, READ, grant, refused
from harness import check, equal, main, wait_until
from pipelining import answers
from processes import suspend

PB = rig.schemas()
WORKERS = 4
HELD_S = 0.4  # for which a node is stopped: the fault itself, and no wait for a condition
KEYS = [b"key-%d" % i for i in range(32)]
FORWARDED = "quoit_forwarded_requests_total"


def cluster(n, **options):
    return rig.cluster(n, workers=WORKERS, monitors=True, **options)


def foreign_key(k):
    """A key of another worker than that of the connection."""
    ring, own = k.ring(), k.hello().worker
    return next(key for key in KEYS if worker_of(ring, key, WORKERS) != own)


def the_last_pipelined_put_wins_on_three_nodes():
    with cluster(3) as c, c.client() as k:
        c.wait_healthy()
        answers(k, [{"put": {"key": k.key(key), "level": PB.LEVEL_ALL}} for key in KEYS])
        before = c.total(FORWARDED, [0])
        puts = [k.request(put={"key": k.key(key), "value": b"%d" % i * size}, deadline_ms=30_000)
                for i, size in enumerate((1, 100_000, 5000, 1)) for key in KEYS]
        k.send_bytes(b"".join(frame(put.SerializeToString()) for put in puts))
        check(not any([k.receive().HasField("error") for _ in puts]), "a put has failed")
        got = answers(k, [{"get": {"key": k.key(key)}} for key in KEYS])
        equal({result.value for result in got}, {b"3"}, "values")
        check(c.total(FORWARDED, [0]) - before >= len(KEYS), "nothing was forwarded")


def a_full_pipeline_on_each_worker_may_write_one_key():
    depth = 1000  # just under a worker's first admission limit
    with cluster(1) as c, contextlib.ExitStack() as stack:
        c.wait_healthy()
        clients = [stack.enter_context(c.client()) for _ in range(WORKERS)]
        for worker, k in enumerate(clients):
            k.hello(worker + 1)
        puts = [[k.request(put={"key": k.key(b"hot")}, deadline_ms=30_000) for _ in range(depth)]
                for k in clients]
        sent = [b"".join(frame(put.SerializeToString()) for put in its) for its in puts]
        for k, data in zip(clients, sent):
            k.send_bytes(data)
        equal({k.receive().error.code for k in clients for _ in range(depth)}, {0}, "errors")
        equal(c.total(FORWARDED), (WORKERS - 1) * depth, "forwarded")


def a_put_does_not_overtake_a_transaction_on_its_key():
    """The get opens a batch for the owner before the transaction's message is sent."""
    with cluster(1) as c, c.client() as k:
        c.wait_healthy()
        bank = k.bucket("CREATE", b"bank", kind="BUCKET_KIND_STRONG")[b"bank"]
        keys = [k.key(key, bucket=bank) for key in KEYS]
        answers(k, [{"put": {"key": key}} for key in keys])
        for key in keys:
            item = {"key": key, "kind": "UPDATE_PUT", "value": b"first"}
            requests = [k.request(get={"key": key}),
                        k.request(txn={"id": secrets.token_bytes(16), "items": [item]},
                                  attempt={"id": 1, "mark": k.mark()}),
                        k.request(put={"key": key, "value": b"second"})]
            k.send_bytes(b"".join(frame(request.SerializeToString()) for request in requests))
            equal([k.receive().error.text for _ in requests], [b""] * len(requests), "errors")
        got = answers(k, [{"get": {"key": key}} for key in keys])
        equal({result.value for result in got}, {b"second"}, "values")


def redis_replies_keep_their_order():
    with cluster(1, redis=True) as c:
        c.wait_bucket()
        with c.resp() as r:
            r.pipeline([("SET", key, i) for i, key in enumerate(KEYS)])
            equal(r.pipeline([("INCR", key) for key in KEYS] * 2),
                  [i + n for n in (1, 2) for i in range(len(KEYS))])
            equal(r.pipeline([("GET", key) for key in KEYS]),
                  [b"%d" % (i + 2) for i in range(len(KEYS))])
            equal(r.pipeline([("DEL", key) for key in KEYS] * 2), [1] * len(KEYS) + [0] * len(KEYS))
        check(c.total(FORWARDED) >= len(KEYS), "nothing was forwarded")


def permissions_apply_and_a_slow_request_is_reported_once_with_its_user():
    with cluster(1, tls=True, slow_request="100ms") as c:
        c.add_user("ann", grant(READ, 0))
        with c.client(user="ann") as k, c.client() as root:
            key, trace = foreign_key(k), secrets.token_bytes(16)
            refused(DENIED, k.put, key, b"v")
            suspend(c.processes[0].pid, wait_until)
            k.send(k.request(get={"key": k.key(key, b"sort")}, trace_id=trace))
            time.sleep(HELD_S)
            c.processes[0].send_signal(signal.SIGCONT)
            check(not k.receive().HasField("error"), "the get has failed")
            slow = root.call(activity={"parts": PB.ACTIVITY_SLOW, "limit": 100}).slow
            equal([(e.user, e.key, e.sort_key) for e in slow if e.trace_id == trace],
                  [(b"ann", key, b"sort")])
            check(c.total(FORWARDED) > 0, "nothing was forwarded")


if __name__ == "__main__":
    main([the_last_pipelined_put_wins_on_three_nodes,
          a_full_pipeline_on_each_worker_may_write_one_key,
          a_put_does_not_overtake_a_transaction_on_its_key, redis_replies_keep_their_order,
          permissions_apply_and_a_slow_request_is_reported_once_with_its_user], sys.argv[4:])
