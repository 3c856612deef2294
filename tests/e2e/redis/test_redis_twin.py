#!/usr/bin/python3
"""Random commands get the same answers from quoit's Redis door as from redis-server.

    test_redis_twin.py QUOITD QUOIT [--seed N] [--rounds N] [--newer] [CASE...]       prints TAP

Each round has a seed of its own, and begins without data. A failure names the seed: with it and
`--rounds 1` the case sends the same commands again. `--newer` adds the cases that need the servers
of `scripts/setup redis`.
"""

import argparse
import contextlib
import os
import signal
import sys
import tempfile
from collections import Counter
from pathlib import Path

import rig
from harness import check, chosen, equal, run_all, wait_until
from redis_draws import DATABASES, NEWER, TABLE, Draws
from redis_nodes import TOOLS, RedisServer
from redis_script_draws import CALLERS, conversions
from redis_twin import Twin
from rig.resp import word

SEED = 1
STEPS = 250  # of a round; a step is a command or a pipeline
ROUNDS_WITH_ALL = 12  # have each command, whatever the seed
N_CONNECTIONS = 3
ENDS_OF_EXEC = {"EXEC", "EXEC: nil", "EXEC: EXECABORT"}


def compare(n_nodes, n_rounds, newer=None, program=None, n_dead=0):
    """Even seeds begin in RESP2, odd ones in RESP3."""
    seen = Counter()
    seeds = range(ARGS.seed, ARGS.seed + (ARGS.rounds or n_rounds))
    print(f"# seeds {seeds[0]} to {seeds[-1]}", flush=True)
    with tempfile.TemporaryDirectory(prefix="quoit-twin-") as scratch, \
            RedisServer(scratch, program=program) as server, \
            rig.cluster(n_nodes, redis=True, programs=(ARGS.quoitd, ARGS.quoit)) as c:
        for database in DATABASES:
            c.wait_bucket(database)
        alive = range(n_nodes - n_dead)
        if n_dead:
            c.stop(range(len(alive), n_nodes), signal.SIGKILL)
            wait_until("the others see it down",
                       lambda: all(c.status(i).get("nodes_up") == len(alive) for i in alive))
        ports = [c.redis[i % len(alive)] for i in range(N_CONNECTIONS)]
        for seed in seeds:
            draws = Draws(seed, N_CONNECTIONS, newer)
            with contextlib.closing(Twin(ports, server.port, 2 + seed % 2, not newer)) as twin:
                try:
                    twin.both(0, [b"FLUSHALL"])
                    twin.both(0, [b"SCRIPT", b"FLUSH"],
                              *([b"SCRIPT", b"LOAD", word(script)] for script in CALLERS))
                    if seed in seeds[:2] and not newer:
                        twin.both(1, *([*map(word, command)] for command in conversions()))
                    for _ in range(STEPS):
                        twin.run(draws.step())
                    twin.compare_data()
                except AssertionError as error:
                    raise AssertionError(f"{error}\nin the round with --seed {seed}") from None
                seen += twin.seen
        c.stop(alive)
    print(f"# {seen.total()} answers that are no error", flush=True)
    # Redis without a password refuses every AUTH of one word.
    wanted = {newer} if newer else set(TABLE) - set(NEWER) - {"AUTH"}
    # By chance, fewer rounds may lack a rare command. Those of the usual seed have all.
    if len(seeds) >= ROUNDS_WITH_ALL or (ARGS.seed == SEED and not ARGS.rounds):
        equal(sorted((wanted | ENDS_OF_EXEC) - set(seen)), [], "what was never done")


def long(n_rounds):
    return n_rounds // 4 if os.environ.get("QUOIT_TEST_QUICK") else n_rounds


def newer_server(name):
    program = TOOLS / f"{name}/bin/{name}-server"
    check(program.exists(), f"{program} is missing: `scripts/setup redis` gets it with micromamba")
    return program


def a_short_run_has_every_command():
    compare(1, 2)


def one_node_answers_as_redis():
    compare(1, long(24))


def three_nodes_answer_as_redis():
    compare(3, long(12))


def two_nodes_of_three_answer_as_redis():
    compare(3, 2, n_dead=1)


def ifeq_and_delifeq_answer_as_valkey():
    compare(3, ROUNDS_WITH_ALL, "DELIFEQ", newer_server("valkey"))


def ifeq_and_delex_answer_as_redis_8():
    compare(1, ROUNDS_WITH_ALL, "DELEX", newer_server("redis"))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("quoitd", type=Path)
    parser.add_argument("quoit", type=Path)
    parser.add_argument("cases", nargs="*")
    parser.add_argument("--seed", type=int, default=SEED)
    parser.add_argument("--rounds", type=int)
    parser.add_argument("--newer", action="store_true")
    ARGS = parser.parse_intermixed_args()
    tests = [a_short_run_has_every_command, one_node_answers_as_redis, three_nodes_answer_as_redis,
             two_nodes_of_three_answer_as_redis]
    if ARGS.newer:
        tests += [ifeq_and_delifeq_answer_as_valkey, ifeq_and_delex_answer_as_redis_8]
    sys.exit(run_all(chosen(tests, ARGS.cases)))
