#!/usr/bin/python3
"""listings: pages of one tenant's open orders, newest first, from an ordered index on three nodes.

    pages    the first and a deep page: records read, and time beside a get of 20 keys in turns
    lag      from a write's acknowledgement until a listing has it, beside a steady rate of writes
    stale    after all but the oldest orders have passed through three states: the first read, and
             the time until a page is cheap again. No listing is read in between

    tests/bench/listings.py [--build build] [--orders 1000000]
"""
import argparse
import json
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

import servers

PAGE_ROWS, DEEP_PAGE = 20, 1000
LISTING = ("SELECT _sort, total FROM orders USE INDEX (open_orders) WHERE _key = ? "
           f"AND status = 'open' ORDER BY created DESC LIMIT {PAGE_ROWS}")
WRITES_PER_S, WRITE_BATCH, LAG_S = 2000, 20, 20
LOOK_S, STALE_S = 1, 1800


def order(number: int, status: str = "open") -> tuple[tuple[str, str], str]:
    return ("acme", f"{number:09}"), json.dumps({"status": status, "created": number, "total": 9})


class Shop:
    def __init__(self, build: Path, server: Any, endpoints: str) -> None:
        import quoit
        self.build, self.server, self.endpoints = build, server, endpoints
        self.db = quoit.connect(endpoints, timeout=60)
        self.orders = self.db.create_bucket("orders")

    def store(self, numbers: range, status: str) -> None:
        for at in range(0, len(numbers), 5000):
            self.orders.put_many([order(i, status) for i in numbers[at:at + 5000]])

    def told(self, *args: str) -> Any:
        return json.loads(subprocess.run(
            [str(self.build / "client/quoit"), *args, "-e", self.endpoints, "-o", "json"],
            capture_output=True, check=False).stdout)

    def page(self, token: str | None) -> Any:
        return self.told("query", LISTING, "acme", *(["--page", token] if token else []))

    def wait_indexed(self) -> None:
        while (index := self.db.indexes()[0]).state != "ready" or index.lag.total_seconds() > 1:
            time.sleep(LOOK_S)

    def n_cleaned(self) -> int:
        texts = (urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics").read().decode()
                 for port in self.server.http_ports)
        return sum(int(line.split()[1]) for text in texts for line in text.splitlines()
                   if line.startswith("quoit_index_entries_cleaned_total"))


def seconds(call: Callable[[], object]) -> float:
    began = time.perf_counter()
    call()
    return time.perf_counter() - began


def time_page(shop: Shop, name: str, token: str | None) -> None:
    keys = [order(i)[0] for i in range(PAGE_ROWS)]
    pairs = [(seconds(lambda: list(shop.db.query(LISTING, "acme", page=token))),
              seconds(lambda: shop.orders.get_many(keys))) for _ in range(300)]
    page_s, get_s = (statistics.median(column) for column in zip(*pairs))
    print(f"{name}: {shop.page(token)['read']} records read, {page_s * 1e6:.0f} µs, "
          f"{page_s / get_s:.1f} x a get of {PAGE_ROWS} keys ({get_s * 1e6:.0f} µs)", flush=True)


def pages(shop: Shop, n_orders: int) -> None:
    token, n_pages = None, min(DEEP_PAGE, n_orders // PAGE_ROWS)
    for _ in range(n_pages - 1):
        query = shop.db.query(LISTING, "acme", page=token)
        list(query)
        token = query.page
    time_page(shop, "page 1", None)
    time_page(shop, f"page {n_pages}", token)


def lag(shop: Shop, n_orders: int) -> None:
    """The steady writes rewrite the oldest orders. The probes are orders of another key."""
    began, lags = time.monotonic(), list[float]()

    def write() -> None:
        for n in range(0, WRITES_PER_S * LAG_S, WRITE_BATCH):
            time.sleep(max(0.0, began + n / WRITES_PER_S - time.monotonic()))
            shop.orders.put_many([order((n + i) % n_orders) for i in range(WRITE_BATCH)])

    def await_probe(sort: str) -> None:
        while [row[0] for row in shop.db.query(LISTING, "probe")][:1] != [sort]:
            time.sleep(0.001)

    writer = threading.Thread(target=write)
    writer.start()
    while writer.is_alive():
        (_, sort), value = order(len(lags))
        shop.orders.put_many([(("probe", sort), value)])
        lags.append(seconds(lambda: await_probe(sort)))
        time.sleep(0.01)
    print(f"lag at {WRITES_PER_S * LAG_S / (time.monotonic() - began):,.0f} writes/s: median "
          f"{statistics.median(lags) * 1e3:.1f} ms, p99 "
          f"{statistics.quantiles(lags, n=100)[98] * 1e3:.1f} ms, of {len(lags)}", flush=True)


def stale(shop: Shop, n_orders: int) -> None:
    changed = range(DEEP_PAGE, n_orders)
    for status in "paid", "sent":
        shop.store(changed, status)
        shop.wait_indexed()
    began = time.monotonic()
    first = shop.page(None)
    print(f"first read: {first['read']:,} records read, {len(first['rows'])} rows and "
          f"{'a' if first['page'] else 'no'} token in {time.monotonic() - began:.3f} s; "
          f"{shop.n_cleaned():,} entries are deleted by now", flush=True)
    while shop.n_cleaned() < 2 * len(changed) and time.monotonic() < began + STALE_S:
        time.sleep(LOOK_S)
    print(f"{shop.n_cleaned():,} entries are deleted after {time.monotonic() - began:.0f} s",
          flush=True)
    while len((page := shop.page(None))["rows"]) < PAGE_ROWS and time.monotonic() < began + STALE_S:
        time.sleep(10 * LOOK_S)
    print(f"a page has {len(page['rows'])} rows after {time.monotonic() - began:.0f} s")
    time_page(shop, "page 1", None)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--orders", type=int, default=1_000_000, help="[1000000]")
    parser.add_argument("--purge-age", default="10m", help="of the nodes [10m]")
    options = parser.parse_args()
    sys.path.insert(0, str(options.build / "client/python"))
    with tempfile.TemporaryDirectory(prefix="quoit-listings-") as directory:
        server, endpoints = servers.start_quoit(directory, str(options.build), 3, with_http=True,
                                                options=["--purge-age", options.purge_age])
        try:
            shop = Shop(options.build, server, endpoints)
            shop.store(range(options.orders), "open")
            shop.db.create_index("orders", "open_orders", ["_key", "status"], kind="global",
                                 order_by="created")
            shop.wait_indexed()
            for measure in pages, lag, stale:
                measure(shop, options.orders)
        finally:
            server.stop()


if __name__ == "__main__":
    main()
