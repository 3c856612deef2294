#!/usr/bin/python3
"""Makes the picture of the page that the README shows, from a real cluster. It takes six minutes.

    PYTHONPATH=tests/e2e/common tests/browser/screenshot.py build docs/drawings/page.png

The load is a shop's. In the bucket `orders` a batch job walks through the customers, a sale heats
some neighbours for a while, and one customer grows hot. Near the end a node is added.
"""

import math
import random
import sys
import tempfile
import threading
import time
from pathlib import Path

from browser import Browser
from client import Client, load_schemas
from harness import wait_until
from served import Served

HISTORY_S = 300  # what the heat map shows
JOB_PERCENT = 35
TICK_S = 0.02
N_CUSTOMERS, N_PARTITIONS = 9600, 48
STAR = 6817  # the customer who grows hot


def bell(x, middle, width):
    return math.exp(-((x - middle) / width) ** 2)


def order(customer):
    return b"c%04d" % (int(customer) % N_CUSTOMERS)


def streams(t):
    """At the share t of the time: (requests a second, share of writes, bucket, key)."""
    return [
        (150 + 40 * math.sin(9 * t), 0.2, b"orders", lambda: order(random.gauss(4800, 2900))),
        (110, 0.9, b"orders", lambda: order(random.gauss(200 + 8300 * t, 190))),
        (330 * bell(t, 0.64, 0.13), 0.3, b"orders", lambda: order(random.gauss(1900, 420))),
        (170 / (1 + math.exp((0.86 - t) * 25)) + 170 * bell(t, 0.24, 0.06), 0.05, b"orders",
         lambda: order(STAR)),
        (260, 0.3, b"default", lambda: b"session:%d" % (120 ** random.random())),
        (50, 0.5, b"carts", lambda: b"cart:%d" % (300 ** random.random())),
    ]


def load(cluster, pb, ended):
    clients = [Client(pb, (cluster.host, port)) for port in cluster.clients]
    ids = [client.bucket("LIST") for client in clients][0]
    began = time.monotonic()
    due = 0
    while not ended.wait(max(0, began + due - time.monotonic())):
        due += TICK_S
        sent = []
        for rate, writes, bucket, key in streams(due / HISTORY_S):
            for _ in range(int(rate * TICK_S + random.random())):
                client = random.choice(clients)
                fields = {"key": client.key(key(), bucket=ids[bucket])}
                is_write = random.random() < writes
                client.send(client.request(put={**fields, "value": random.randbytes(400)})
                            if is_write else client.request(get=fields))
                sent.append(client)
        for client in sent:
            client.receive()


def open_shop(cluster):
    bounds = (order(i * N_CUSTOMERS / N_PARTITIONS).decode() for i in range(1, N_PARTITIONS))
    create = ("admin", "bucket", "create")
    cluster.do(*create, "orders", "--by", "range", "--at", ",".join(bounds), "--steward", "off")
    cluster.do(*create, "carts", "--by", "hash", "--parts", "16", "--steward", "off")


def progress(b):
    return int(b.run("return document.querySelector('[role=progressbar]')?.ariaValueNow") or 0)


def main(build, target):
    programs = (Path(build, "server/quoitd").resolve(), Path(build, "client/quoit").resolve())
    ended = threading.Event()
    with tempfile.TemporaryDirectory() as scratch, Served(programs, 4) as cluster:
        pb = load_schemas(Path(__file__).resolve().parents[2] / "proto", scratch)
        open_shop(cluster)
        loader = threading.Thread(target=load, args=(cluster, pb, ended), daemon=True)
        loader.start()
        time.sleep(HISTORY_S)
        with Browser() as b:
            b.open(cluster.page(0))
            cluster.do("admin", "add", f"n{cluster.candidate()}", "--yes", "--detach")
            cluster.do("admin", "job", "limit", "1")
            wait_until("the job is well under way", lambda: progress(b) >= JOB_PERCENT)
            Path(target).write_bytes(b.picture("#charts", dark=True))
        ended.set()
        loader.join()


if __name__ == "__main__":
    main(*sys.argv[1:])
