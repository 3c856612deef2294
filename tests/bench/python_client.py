#!/usr/bin/python3
"""python_client: the Python package beside python3-redis on redis-server, in one run.

Both get the same keys with values of 100 B, and take turns in this process. Printed are medians of
the turns: calls per second, the CPU time of this process for a call, and the ratio of the rates in
the turns of one round.

    tests/bench/python_client.py [--build build] [--nodes 1] [--rounds 9] [--no-hiredis]
"""
import argparse
import asyncio
import itertools
import os
import random
import shutil
import statistics
import sys
import tempfile
import time

import servers

KEYS = [f"key:{i:012d}" for i in range(10_000)]
AT_ONCE = 100
TASKS = 64
TURN_S = 0.5


def gets(get, end):
    for n, key in enumerate(itertools.cycle(KEYS), 1):
        assert get(key)
        if time.monotonic() > end:
            return n


def many(get_many, end):
    lists = [KEYS[i:i + AT_ONCE] for i in range(0, len(KEYS), AT_ONCE)]
    for n, keys in enumerate(itertools.cycle(lists), 1):
        assert all(get_many(keys))
        if time.monotonic() > end:
            return n


async def tasks(get, end):
    async def task(keys):
        for n, key in enumerate(itertools.cycle(keys), 1):
            assert await get(key)
            if time.monotonic() > end:
                return n

    return sum(await asyncio.gather(*(task(KEYS[i::TASKS]) for i in range(TASKS))))


def turn(load, call):
    """Returns calls per second, and microseconds of CPU for one."""
    began, cpu = time.monotonic(), time.process_time()
    n = load(call, began + TURN_S)
    return n / (time.monotonic() - began), (time.process_time() - cpu) / n * 1e6


def compare(name, goal, load, calls, rounds):
    turns = {store: [] for store in calls}
    for _ in range(rounds + 1):  # the first one warms up
        for store in random.sample(list(calls), len(calls)):
            turns[store].append(turn(load, calls[store]))
    ratios = [ours[0] / theirs[0] for ours, theirs in zip(turns["quoit"], turns["redis"])][1:]
    print(f"{name:22}", end="")
    for store, figures in turns.items():
        rate, cpu_us = map(statistics.median, zip(*figures[1:]))
        print(f"{store} {rate:>7,.0f}/s {cpu_us:>5.1f} us   ", end="")
    ratio = statistics.median(ratios)
    print(f"{ratio:.2f} x ({min(ratios):.2f} to {max(ratios):.2f}), goal {goal} x: "
          f"{'met' if ratio >= goal else 'NOT met'}", flush=True)


def run(args, directory):
    import quoit.aio
    import redis.asyncio

    for store in ("redis", "quoit"):
        os.mkdir(f"{directory}/{store}")
    _, port = servers.start_resp(f"{directory}/redis", "redis", False)
    _, endpoints = servers.start_quoit(f"{directory}/quoit", args.build, args.nodes)
    theirs, ours = redis.Redis("127.0.0.1", int(port)), quoit.connect(endpoints)
    values = {key: random.randbytes(servers.VALUE) for key in KEYS}
    theirs.mset(values)
    ours.put_many(values, consistency="all")
    time.sleep(servers.SETTLE_S)
    print(f"redis-py {redis.__version__} {'with' if redis.utils.HIREDIS_AVAILABLE else 'without'} "
          f"hiredis, Redis {theirs.info()['redis_version']}; quoit nodes: {args.nodes}, at quorum")
    compare("gets from one thread", 1.5, gets, {"redis": theirs.get, "quoit": ours.get},
            args.rounds)
    compare(f"{AT_ONCE} keys in one call", 1.0, many,
            {"redis": theirs.mget, "quoit": ours.get_many}, args.rounds)
    theirs, ours = redis.asyncio.Redis(host="127.0.0.1", port=port), quoit.aio.connect(endpoints)
    with asyncio.Runner() as runner:
        compare(f"asyncio, {TASKS} tasks", 2.0, lambda get, end: runner.run(tasks(get, end)),
                {"redis": theirs.get, "quoit": ours.get}, args.rounds)
        runner.run(theirs.close())
        runner.run(ours.close())


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default="build", type=os.path.abspath)
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=1)
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--no-hiredis", action="store_true", help="although it is installed")
    args = parser.parse_args()
    sys.path.insert(0, os.path.join(args.build, "client/python"))
    if args.no_hiredis:
        sys.modules["hiredis"] = None
    directory = tempfile.mkdtemp(prefix="quoit-python-", dir=args.build)
    try:
        run(args, directory)
    except ImportError as error:
        sys.exit(f"bench: {error}: run `scripts/setup bench`, and build anew")
    finally:
        servers.stop_all()
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    main()
