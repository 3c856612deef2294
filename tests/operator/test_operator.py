#!/usr/bin/python3
"""Plays the operator of real clusters from a seed, and holds each command to its promise.

    test_operator.py QUOITD QUOIT --seed 7 --verbose
    test_operator.py QUOITD QUOIT --seeds 1-100 --jobs 4        prints TAP

README.md explains it.
"""

import argparse
import contextlib
import random
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import rig  # noqa: F401
import accidents
import actions
from harness import START_S, run_all
from session import NotNow, Session
from sites import Site

# A seed has a few kinds of action, so that those meet often. kind: the kinds that it brings along.
KINDS = {"transactions": "", "drops": "", "trash": "drops", "users": "", "backups": "",
         "follow": "", "standby": "", "service": "standby", "switchover": "standby",
         "promotion": "standby", "moves": "", "snapshots": "", "loss": "backups", "nodes": "",
         "full": "service standby", "kills": "", "variable": "switchover standby"}
CARRIERS = "backups", "follow", "service", "switchover", "promotion"  # each seed has one of these
N_KINDS_MIN, N_KINDS_MAX = 2, 5
# name: is it strong, has it tenants. Each cluster also has `default`.
BUCKETS = {"shop": (False, True), "bank": (True, True), "cash": (True, False)}


def draw_kinds(chance):
    return [chance.choice(CARRIERS),
            *chance.sample(sorted(KINDS), chance.randint(N_KINDS_MIN, N_KINDS_MAX))]


def draw_sites(chance, kinds):
    """Single nodes are cheap. Self-healing needs four."""
    large, small = chance.sample("AB", 2) if chance.random() < 0.4 else "AB"
    n = 4 if "nodes" in kinds else 3 if chance.random() < 0.15 else 1
    disk = {"map_size": f"{accidents.SMALL_DISK_MIB}MiB"} if "full" in kinds else {}
    sites = [Site(large, n), Site(small, 1, **disk), *[Site("C", 1) for _ in {"moves"} & kinds]]
    return dict(sorted((site.name, site) for site in sites))


def set_up(s):
    """A has buckets with records."""
    names = s.random.sample(sorted(BUCKETS), s.random.randint(2, len(BUCKETS)))
    s.buckets = {name: BUCKETS[name] for name in names}
    for name in names:
        actions.create_bucket(s, ("A", name))
    for name in "default", *names, *names:
        actions.put(s, ("A", name))
    if "trash" in s.kinds:
        actions.set_trash(s, "A")
    if "users" in s.kinds:
        for _ in actions.USERS:
            actions.add_user(s, "A")
        for name in names:
            actions.grant(s, ("A", name))


def step(s):
    troubles = accidents.troubles(s)
    possible = [a for a in actions.ACTIONS if a.kinds & s.kinds and troubles <= a.troubles]
    while True:
        with contextlib.suppress(NotNow):
            return s.random.choices(possible, [a.weight for a in possible])[0].run(s)


def wind_down(s):
    """Once the faults are over, all clusters must become HEALTHY, and the tools stop cleanly."""
    for end in accidents.free_disk, accidents.return_node, actions.stop_following:
        with contextlib.suppress(NotNow):
            end(s)
    if s.mirror:
        s.stop_mirror()
    for name in s.sites:
        s.await_healthy(name)


def play(seed, options):
    chance = random.Random(seed)
    drawn = draw_kinds(chance)
    kinds = {"writes", *" ".join(f"{k} {KINDS[k]}" for k in options.kinds or drawn).split()}
    sites = draw_sites(chance, kinds)
    title = f"seed {seed}: {', '.join(sorted(kinds))}; nodes: " + ", ".join(
        f"{len(site.present)} in {name}" for name, site in sites.items())
    print("#", title, flush=True)
    with contextlib.ExitStack() as stack:
        for site in sites.values():
            stack.enter_context(site)
        s = Session(sites, kinds, options.patience, options.verbose)
        stack.callback(s.close)
        try:
            for number, act in enumerate([set_up, *[step] * options.steps, wind_down]):
                s.random.seed(f"{seed} {number}")  # so that timing in one step spares the others
                act(s)
        except AssertionError as failure:
            raise AssertionError("\n".join([title, *s.story, f"WRONG: {failure}"])) from None
        except Exception as error:
            error.add_note("\n".join([title, *s.story]))
            raise


def play_many(seeds, options):
    """Each seed has a process of its own. Returns the exit code."""
    def run(seed):
        return subprocess.run(
            [sys.executable, "-B", __file__, options.quoitd, options.quoit, f"--seed={seed}",
             f"--steps={options.steps}", f"--patience={options.patience}",
             *([f"--kinds={','.join(options.kinds)}"] if options.kinds else [])],
            capture_output=True, text=True)
    print(f"1..{len(seeds)}", flush=True)
    failed = []
    with ThreadPoolExecutor(options.jobs) as pool:
        for number, (seed, done) in enumerate(zip(seeds, pool.map(run, seeds)), 1):
            if done.returncode:
                failed.append(seed)
                print(done.stderr, file=sys.stderr, flush=True)
            print(f"{'not ' * bool(done.returncode)}ok {number} - seed_{seed}", flush=True)
    print(f"# {len(failed)} of {len(seeds)} seeds have failed", *failed, sep=", ")
    return 1 if failed else 0


def seed_range(text):
    first, last = map(int, text.split("-"))
    return range(first, last + 1)


def kind_list(text):
    if not set(text.split(",")) <= set(KINDS):
        raise ValueError(text)
    return text.split(",")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("quoitd")
    parser.add_argument("quoit")
    which = parser.add_mutually_exclusive_group(required=True)
    which.add_argument("--seed", type=int, metavar="N")
    which.add_argument("--seeds", type=seed_range, metavar="A-B")
    parser.add_argument("--steps", type=int, default=40, help="actions of a seed [40]")
    parser.add_argument("--jobs", type=int, default=4, help="seeds that run side by side [4]")
    parser.add_argument("--kinds", type=kind_list, metavar="KIND,...",
                        help=f"in place of those that the seed draws: {', '.join(KINDS)}")
    parser.add_argument("--patience", type=int, default=START_S, metavar="SECONDS",
                        help=f"for what must happen by itself [{START_S}]")
    parser.add_argument("--verbose", action="store_true", help="print the story as it happens")
    options = parser.parse_args()
    if options.seeds is not None:
        return play_many(options.seeds, options)

    def case():
        play(options.seed, options)
    case.__name__ = f"seed_{options.seed}"
    return run_all([case])


if __name__ == "__main__":
    sys.exit(main())
