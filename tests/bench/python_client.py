#!/usr/bin/python3
"""python_client: the Python package beside python3-redis on redis-server, in one run.

Both get the same keys with values of 100 B, and take turns in this process. The figures are keys
read per second.

    tests/bench/python_client.py [--build build] [--nodes 3] [--rounds 7]
"""
import argparse
import asyncio
import itertools
import os
import random
import shutil
import sys
import tempfile
import time
from functools import partial

import servers
from samples import in_turns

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
            return n * AT_ONCE


async def tasks(get, end):
    async def task(keys):
        for n, key in enumerate(itertools.cycle(keys), 1):
            assert await get(key)
            if time.monotonic() > end:
                return n

    return sum(await asyncio.gather(*(task(KEYS[i::TASKS]) for i in range(TASKS))))


def turn(load, call):
    began = time.monotonic()
    return load(call, began + TURN_S) / (time.monotonic() - began)


def compare(figure, load, calls, rounds):
    for call in calls.values():
        turn(load, call)  # to warm up
    in_turns(figure, {store: partial(turn, load, call) for store, call in calls.items()}, rounds)


def run(args, directory):
    import hiredis  # noqa: F401 (redis-py parses in C only if this is installed)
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
    compare("single_per_s", gets, {"redis": theirs.get, "quoit": ours.get}, args.rounds)
    compare("batch_per_s", many, {"redis": theirs.mget, "quoit": ours.get_many}, args.rounds)
    theirs, ours = redis.asyncio.Redis(host="127.0.0.1", port=port), quoit.aio.connect(endpoints)
    with asyncio.Runner() as runner:
        compare("asyncio_per_s", lambda get, end: runner.run(tasks(get, end)),
                {"redis": theirs.get, "quoit": ours.get}, args.rounds)
        runner.run(theirs.close())
        runner.run(ours.close())


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default="build", type=os.path.abspath)
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=3)
    parser.add_argument("--rounds", type=int, default=7)
    args = parser.parse_args()
    sys.path.insert(0, os.path.join(args.build, "client/python"))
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
