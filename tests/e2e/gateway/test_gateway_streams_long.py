"""The gateway's scans, SQL and watches at their limits, and while processes are killed.

    test_gateway_streams_long.py QUOITD QUOIT [NAME...]
"""

import contextlib
import http.client
import json
import os
import random
import re
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import rig  # noqa: F401
from gateway import Gateway, key_path
from harness import check, equal, has, timed, wait_until
from test_gateway_streams import (ADA, ENDLESS, NDJSON, begin, changes, child, children, load, main,
                                  pages, proc, query, threads)


def wait_idle(g):
    def is_idle():
        before = proc(g.process.pid, "stat").split()[13:15]  # CPU time
        time.sleep(1)
        return before == proc(g.process.pid, "stat").split()[13:15]
    wait_until("the gateway waits for its reader", is_idle)


def a_million_rows_reach_a_slow_reader_in_bounded_memory(c, g):
    is_sanitized = re.search(b"__[at]san_init", Path(c.command).read_bytes())
    n = 100_000 if is_sanitized else 1_000_000
    c.create("million --by hash --parts 32 --replicas 1")
    for start in range(0, n, 50_000):
        c.run("put -b million -", stdin="".join(
            f'k{i}\t{{"n":{i},"text":"{i:080}"}}\n' for i in range(start, start + 50_000)))
    with Gateway(c, auth=ADA) as g:
        with query(g, "SELECT n, text FROM million", headers=NDJSON, stream=True) as rows:
            total = 0
            for i, line in enumerate(map(json.loads, rows.raw)):
                total += line["row"]["n"] if "row" in line else 0
                if i in (1, n // 2):
                    wait_idle(g)
        equal((i, total, line["complete"]), (n + 1, n * (n - 1) // 2, True))
        peak_mib = int(re.search(r"VmHWM:\s+(\d+)", proc(g.process.pid, "status"))[1]) / 1024
        print(f"# peak memory: {peak_mib:.1f} MiB")
        check(is_sanitized or peak_mib < 64, f"{peak_mib} MiB")


def large_results_are_paged_streamed_or_refused(c, g):
    c.create("large --by range --replicas 1 --feed 1d")
    for key in "ab":
        g.put(key_path("large", key), b"\xff" * (8 << 20), expect=200)
    equal([len(page) for page in pages(g, "large") if page], [1, 1])
    has(query(g, "SELECT * FROM large", expect=413).json["detail"], NDJSON["Accept"])
    equal(len(list(query(g, "SELECT * FROM large", headers=NDJSON).lines())), 4)
    with g.get("/v1/buckets/large/watch?initial=true", expect=200) as watch:
        equal(sorted(changes(watch.until("ready"))), ["a", "b"])


def pages_served(c):
    """A worker publishes its counters once a second. A put makes each node's next ones differ."""
    def messages():
        return [c.total("quoit_peer_messages_total", [node]) for node in range(3)]
    before = messages()
    c.run("put marker 1 -c all")
    wait_until("the counters are new", lambda: all(a != b for a, b in zip(before, messages())))
    return c.total("quoit_query_pages_total")


def a_sort_that_outgrows_memory_starts_over_in_a_child(c, g):
    c.create("wide --by hash --parts 6 --replicas 1")  # several workers share the scan
    c.run("put -b wide -", stdin="".join(f'k{i}\t{{"n":{i},"text":"{i:050000}"}}\n'
                                         for i in range(1500)))
    pages_before = pages_served(c)
    with query(g, "SELECT n, text FROM wide ORDER BY n", headers=NDJSON, stream=True) as rows:
        child(g)
        *lines, last = rows.lines()
        check(last.get("complete"), f"the stream ends with {str(last)[:300]}")
        equal([line["row"]["n"] for line in lines if "row" in line], list(range(1500)))
    passes = (pages_served(c) - pages_before) / 300  # 5 records fill a page
    check(1 < passes < 2.5, f"gateway and child have read the bucket {passes:.1f} times")
    check("libsqlite3" not in proc(g.process.pid, "maps"), "the gateway has loaded SQLite")


def node_sockets(g):
    """The gateway's sockets that are connected to a node."""
    nodes = {f"{port:04X}" for port in g.cluster.clients}
    rows = map(str.split, proc(g.process.pid, "net/tcp").splitlines()[1:])
    names = {f"socket:[{row[9]}]" for row in rows if row[2][-4:] in nodes}
    return names & {os.path.basename(os.path.realpath(fd))
                    for fd in Path(f"/proc/{g.process.pid}/fd").iterdir()}


def a_stalled_reader_is_closed_and_an_idle_one_gets_heartbeats(c, g):
    c.create("stalled --by range --replicas 1 --feed 1d")
    c.fill("stalled", "k", 300, 100_000)
    path = "/v1/buckets/stalled/watch"
    with Gateway(c, auth=ADA) as g, g.get(path + "?prefix=z") as idle:
        idle.until("ready")
        before = node_sockets(g)
        g.get("/v1/buckets/stalled/keys?prefix=z", expect=200)
        kept = node_sockets(g) - before
        check(kept, "the scan's handle is not kept")
        with g.get(path + "?initial=true", expect=200) as stalled:
            wait_until("one watch is closed", lambda: len(threads(g, "watch")) == 1, 200)
            with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
                stalled.raw.read()
                check(False, "the stream has ended as a complete one does")
        wait_until("the scan's idle handle is closed", lambda: kept - node_sockets(g), 200)
        g.stop()
        check(idle.raw.read().count(b": heartbeat\nid: ") >= 3, "too few heartbeats")


@timed  # 40 children must run within one request timeout
def full_slots_refuse_only_their_own_kind(c, g):
    c.create("full --by range --replicas 1 --feed 1d")
    with Gateway(c, auth=ADA) as g, contextlib.ExitStack() as held:
        for _ in range(256):
            held.enter_context(g.get("/v1/buckets/full/watch", expect=200))
        has(g.get("/v1/buckets/full/watch", expect=503).json["detail"], "256 watches")
        hung = [held.enter_context(begin(g, "POST", "/v1/query?deadline=10s", ENDLESS))
                for _ in range(4)]
        wait_until("four children run", lambda: len(children(g)) == 4)
        for pid in children(g):
            os.kill(pid, signal.SIGSTOP)
        refusal = query(g, "SELECT 1", expect=503, query={"timeout": "1ms"}).json
        has(refusal["detail"], "SQLite")
        check("offset" not in refusal, "the refusal points at a mistake in a valid statement")
        query(g, "SELECT n FROM default")
        with ThreadPoolExecutor(40) as pool:  # they wait for the slots of the hung children
            equal(list(pool.map(lambda i: query(g, "SELECT ? AS i", i).json["rows"], range(40))),
                  [[{"i": i}] for i in range(40)])
        equal({json.load(connection.getresponse())["code"] for connection in hung}, {"DEADLINE"})


def writes_outlive_their_client_and_a_lost_child_is_an_unknown_outcome(c, g):
    c.create("slow --kind strong --by range")
    load(c, "slow", 400)
    c.run("admin limit set slow --rate 100")
    c.settle()

    def count(field):
        return query(g, f"SELECT count({field}) AS n FROM slow").json["rows"][0]["n"]
    with begin(g, "POST", "/v1/execute", "UPDATE slow SET a = n + 1"):
        wait_until("it writes", lambda: count("a"))
    wait_until("it ends", lambda: not children(g))
    equal(count("a"), 400)
    load(c, "slow", 600, "more")
    with begin(g, "POST", "/v1/execute", "UPDATE slow SET b = n + 1") as connection:
        wait_until("it writes", lambda: count("b"))
        os.kill(child(g), signal.SIGKILL)
        equal(connection.getresponse().status, 504)


def a_hung_node_is_reported_and_reads_that_wait_for_it_are_cancelled(c, g):
    c.create("hung --by hash --parts 6 --replicas 1 --feed 1d")
    with g.get("/v1/buckets/hung/watch?timeout=3s", expect=200) as watch:
        watch.until("ready")
        c.processes[2].send_signal(signal.SIGSTOP)
        try:
            with begin(g, "GET", "/v1/buckets/hung/keys?timeout=60s"), \
                    begin(g, "POST", "/v1/query?timeout=60s", "SELECT n FROM hung"):
                equal(watch.until("error")[-1].data["status"], 503)
                equal(len(threads(g, "read")), 2)
            wait_until("the reads end", lambda: not threads(g, "read"), 20)
        finally:
            c.processes[2].send_signal(signal.SIGCONT)
        c.wait_healthy()
        load(c, "hung", 30)
        seen = {}
        while len(seen) < 30:
            seen.update(changes(watch.until("put")))


def a_resumed_watch_misses_no_last_state_while_processes_are_killed(c, g):
    c.create("chaos --feed 1d")
    load(c, "chaos", 500)
    seed = int(os.environ.get("QUOIT_RIG_SEED", 1))
    is_over, written, copy, token = threading.Event(), [], {}, ""

    def write():
        draw = random.Random(seed)
        while not is_over.wait(0.005):
            # Each key is soon left alone, so no later write hides a missed event.
            key = f"k{len(written) // 2 + draw.randrange(-5, 5):04}"
            value = draw.choice([None, draw.random(), draw.random()])
            written.append(key)
            wait_until("the write succeeds", lambda: 200 == g.request(
                "PUT" if value else "DELETE", key_path("chaos", key), value and str(value)).status)

    def follow(gateway, last=None):
        """Applies events only once an id covers them, so the others must come again."""
        nonlocal token
        events = []
        with contextlib.suppress(OSError, http.client.HTTPException), \
                gateway.post("/v1/buckets/chaos/watch?initial=true", json={"token": token}) as w:
            check(w.status in (200, 503), w)
            for event in w.events(heartbeats=True):
                events.append(event)
                if event.id:
                    copy.update(changes(events))
                    token, events = event.id, []
                if last and event.name == last:
                    return

    draw = random.Random(seed)
    with ThreadPoolExecutor(2) as pool:
        writer = pool.submit(write)
        try:
            for _ in range(20):
                node = draw.randrange(3)
                with Gateway(c, auth=ADA) as gateway:
                    reader = pool.submit(follow, gateway)
                    for kill in draw.sample([gateway.kill, c.members[node].kill], 2):
                        time.sleep(draw.uniform(0, 1.5))
                        kill()
                reader.result()
                c.start([node])
                c.members[node].wait_serving()
        finally:
            is_over.set()
        writer.result()
    c.wait_healthy()
    check(token and len(written) > 100, "too little has happened")
    follow(g, "ready")
    stored = {r["key"]: r["value"] for page in pages(g, "chaos", limit=10000) for r in page}
    print(f"# {len(written)} writes, {len(stored)} keys stored")
    equal({key for key in {*stored, *copy} if stored.get(key) != copy.get(key)}, set(), "missed")


if __name__ == "__main__":
    main([a_million_rows_reach_a_slow_reader_in_bounded_memory,
          a_stalled_reader_is_closed_and_an_idle_one_gets_heartbeats,
          large_results_are_paged_streamed_or_refused,
          a_sort_that_outgrows_memory_starts_over_in_a_child,
          full_slots_refuse_only_their_own_kind,
          a_resumed_watch_misses_no_last_state_while_processes_are_killed,
          writes_outlive_their_client_and_a_lost_child_is_an_unknown_outcome,
          a_hung_node_is_reported_and_reads_that_wait_for_it_are_cancelled])
