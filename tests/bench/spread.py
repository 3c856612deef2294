#!/usr/bin/python3
"""spread: adds to one key of three nodes, beside adds to a key that spreads.

Each case runs once alone, and once beside a reader that asks for the sum five times a second. It
prints the adds per second, the busiest node's share of the nodes' CPU time, and the time of a sum.
On one machine the share tells more than the rate. Needs `ninja -C build python`.

    tests/bench/spread.py [--build build] [--spreads 8,32,100] [--seconds 5] [--tasks 256]
"""
import argparse
import asyncio
import statistics
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import servers

SUM_EVERY_S = 0.2


async def measure(bucket: Any, pids: list[int], n: int | None, is_read: bool,
                  options: argparse.Namespace) -> None:
    key, n_adds, sums_ms = f"likes-{is_read}", 0, []
    before, began = [servers.cpu_seconds([pid]) for pid in pids], time.monotonic()

    async def add() -> None:
        nonlocal n_adds
        while time.monotonic() < began + options.seconds:
            await bucket.add(key, spread=n)
            n_adds += 1

    async def read() -> None:
        while is_read and time.monotonic() < began + options.seconds:
            await asyncio.sleep(SUM_EVERY_S)
            asked = time.monotonic()
            await bucket.get(key, spread=n)
            sums_ms.append((time.monotonic() - asked) * 1000)

    await asyncio.gather(read(), *(add() for _ in range(options.tasks)))
    rate = n_adds / (time.monotonic() - began)
    used = [servers.cpu_seconds([pid]) - then for pid, then in zip(pids, before)]
    if int(await bucket.get(key, spread=n)) != n_adds:
        sys.exit(f"bench: the counter does not have its {n_adds} adds")
    sums = is_read and (f"; a sum takes {statistics.median(sums_ms):.0f} ms, at most "
                        f"{max(sums_ms):.0f}")
    print(f"{n or 1:>3} keys: {rate:>7,.0f} adds/s; {sum(used) / n_adds * 1e6:.0f} us of CPU each, "
          f"{max(used) / sum(used):.0%} on the busiest node{sums or ''}", flush=True)


async def run(endpoints: str, pids: list[int], options: argparse.Namespace) -> None:
    import quoit.aio
    async with quoit.aio.connect(endpoints, timeout=30) as db:
        bucket = await db.create_bucket("counters", kind="strong")
        for n in None, *options.spreads:
            for is_read in False, True:
                await measure(bucket, pids, n, is_read, options)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--spreads", type=lambda text: [int(n) for n in text.split(",")],
                        default="8,32,100", help="numbers of keys [8,32,100]")
    parser.add_argument("--seconds", type=float, default=5, help="of each case [5]")
    parser.add_argument("--tasks", type=int, default=256, help="adds in flight [256]")
    options = parser.parse_args()
    sys.path.insert(0, str(options.build / "client/python"))
    with tempfile.TemporaryDirectory(prefix="quoit-spread-", dir=options.build) as directory:
        try:
            server, endpoints = servers.start_quoit(directory, str(options.build), 3)
            asyncio.run(run(endpoints, server.pids(), options))
        finally:
            servers.stop_all()


if __name__ == "__main__":
    main()
