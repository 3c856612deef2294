#!/usr/bin/python3
"""Short forms of scripts/chaos: real nodes under load, faults, and a checker of every answer.

Each case is one fault or two on three nodes, with the code and the checks of tests/chaos; the long
forms are run by scripts/chaos. One case turns it round: the store is set back behind
everybody's back, and the checker must say so.

    test_chaos.py QUOITD SCHEMAS STRONG_CLIENT QUOIT [NAME...]       prints TAP
"""

import dataclasses
import os
import random
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "chaos"))
import rig  # noqa: E402
import bank  # noqa: E402
import clocks  # noqa: E402
import disks  # noqa: E402
import kills  # noqa: E402
import moves  # noqa: E402
import network  # noqa: E402
import partitions  # noqa: E402
import regions  # noqa: E402
import rights  # noqa: E402
import schemes  # noqa: E402
import splits  # noqa: E402
import storm  # noqa: E402
import watch  # noqa: E402
from harness import check, has, main, sanitizer_of, skip_if, timed, wait_until  # noqa: E402
from trial import Skip, Tools, Trial, Violated  # noqa: E402

# Why there is no namespace; if there can be one, this program starts anew in it.
NO_NETWORK = network.enter([sys.executable, "-B", *sys.argv])
QUICK = bool(os.environ.get("QUOIT_TEST_QUICK"))  # under sanitizers: one of each
SCRATCH = rig.scratch()
SANITIZER = sanitizer_of(sys.argv[1])
TSAN = SANITIZER == "tsan"
TOOLS = Tools(Path(sys.argv[1]), Path(sys.argv[4]), rig.schemas(), strong_client=sys.argv[3],
              n_partitions=64, n_workers=4 if TSAN else None)
# For faults in the middle of a job. Under a sanitizer and beside other tests, a job moves only some
# ten slots per second, so the default number of partitions would not fit into moves.JOB_S.
LONG_JOBS = dataclasses.replace(TOOLS, n_partitions=256 if SANITIZER else None)
SEED = 1
# Operations per second while slots move. Under a sanitizer 600 take all processors, and then nodes
# do fail requests, as they should, though the test has broken nothing.
MOVE_RATE = 200 if SANITIZER else 600
GONE_S = 3.0  # long enough for the others to notice
DEADLINE_MS = 30000  # of requests that must not fail, on any machine


def say(text):
    print(f"# {text}", flush=True)


def trial(name, n=3, **options):
    return Trial(TOOLS, SCRATCH / name, n, f"{SEED}/{name}", rate=600, keys=300,
                 tell=say, **options)


def few(nodes):
    return nodes[:1] if QUICK else nodes


def check_gap(gap):
    """All knew of it, and from then on nobody was hurt by it."""
    check(gap.detected_s is not None, f"not everybody has noticed within {GONE_S} s")
    check(gap.failed_after == 0, "operations fail after all know")
    check(gap.seconds < 2.0, f"operations fail for {gap.seconds:.1f} s")


def killed_nodes_lose_nothing():
    rng = random.Random(SEED)
    with trial("kills") as t:
        t.begin()
        kills.kill_and_start(t, t.nodes[1], rng)
        kills.kill_all(t, rng)
        t.end()


@timed
def a_killed_node_is_not_noticed_and_loses_nothing():
    rng = random.Random(SEED)
    with trial("kill") as t:
        t.begin()
        for node in few(t.nodes):
            gap, back_s = kills.kill_one(t, node, rng, GONE_S)
            say(f"{node.name}: {kills.gap_text(gap)}; back after {back_s:.1f} s")
            check_gap(gap)
        t.end()


@timed
def a_stopped_node_is_not_waited_for_and_loses_nothing():
    rng = random.Random(SEED)
    with trial("stop") as t:
        t.begin()
        for node in few(t.nodes):
            gap = kills.stop_one(t, node, rng, GONE_S)
            say(f"{node.name}: {kills.gap_text(gap)}")
            check_gap(gap)
        t.end()


def cuts(seconds):
    """Makes and heals a cut of each kind. Returns the gaps by kind."""
    if NO_NETWORK:
        raise Skip(NO_NETWORK)
    rng, gaps = random.Random(SEED), {}
    net, t = partitions.trial_with_network(trial, f"cuts-{seconds}", 3)
    with net, t:
        t.begin()
        for kind in few(["full", "partial", "deaf", "mute", "one-way"]):
            victims, gap, whole_s, _ = partitions.cut_and_heal(t, net, kind, rng, seconds)
            say(f"{kind}, {', '.join(v.name for v in victims)}: {kills.gap_text(gap)}; "
                f"whole after {whole_s:.1f} s")
            gaps[kind] = gap
        t.end(converge=True)
    return gaps


def cuts_of_every_kind_heal():
    cuts(1.5)


@timed
def a_cut_is_not_noticed_by_clients_of_the_other_nodes():
    for kind, gap in cuts(GONE_S).items():
        check(gap.seconds < 2.0, f"{kind}: operations fail for {gap.seconds:.1f} s")


@timed
def a_node_whose_clock_is_ahead_refuses_to_stamp():
    with trial("clock") as t:
        clocks.give_clocks(t)
        t.begin()
        for node, how, seconds in few([(t.nodes[0], clocks.jump, clocks.JUMP),
                                       (t.nodes[1], clocks.jump, -clocks.JUMP),
                                       (t.nodes[2], clocks.jump_while_dead, -clocks.JUMP)]):
            gap, knew_s, right_s = how(t, node, seconds, 1.0)
            say(f"{node.name} {seconds:+d} s: knows after {knew_s:.1f} s, stamps {right_s:.1f} s "
                f"after it is right; {kills.hit_text(gap)}; {kills.gap_text(gap)}")
        t.end()


def disks_that_are_not_the_nodes_own_are_refused():
    with trial("disk") as t:
        t.begin()
        if not QUICK:
            disks.empty_in_its_place(t, t.nodes[2], t.nodes[1])
            disks.clone_beside(t, t.nodes[1])
        disks.image_in_its_place(t, t.nodes[0], starts=2 if QUICK else 5)
        t.end()


def nodes_come_and_go_under_load():
    part, rng = moves.Moves(), random.Random(SEED)
    with moves.Moving(LONG_JOBS, SCRATCH / "move", 4 if QUICK else 6, f"{SEED}/move",
                      rate=MOVE_RATE, keys=300, tell=say, deadline_ms=DEADLINE_MS) as t:
        t.begin()
        part.grow(t)
        part.shrink(t)
        part.change_minds(t, rng)
        part.exchange(t, rng)
        t.end()


def ten_keys_of_forty_clients_outlive_joins_and_a_drain():
    skip_if(QUICK, "QUOIT_TEST_QUICK leaves moves to nodes_come_and_go_under_load")
    with moves.Moving(LONG_JOBS, SCRATCH / "few", 7, f"{SEED}/few", rate=1500, keys=10,
                      clients=40, tell=say, deadline_ms=DEADLINE_MS) as t:
        t.begin()
        moves.FewKeys().run(t, None, None)
        t.end()


def strong_keys_hold_under_faults():
    """Nothing here depends on speed: after each fault it waits until all clients write again."""
    rng = random.Random(SEED)
    with storm.Storm(LONG_JOBS, SCRATCH / "strong", 4, f"{SEED}/strong",
                     strong_rate=MOVE_RATE / 2, rate=20, keys=20, clients=2, tell=say,
                     no_network=NO_NETWORK) as t:
        t.begin()
        for n, faults in ((1, ["kill"]), (3, ["kill", "stop", "cut", "clock", "replace"])):
            t.begin_stage(n)
            for name in filter(t.can, faults):
                t.strike(name, rng, 0.8)
            for line in t.end_stage(converge=False).figures():
                say(line)
        t.end()


def strong_keys_hold_with_tls_and_rights_that_come_and_go():
    rng = random.Random(SEED)
    with rights.GuardedStorm(TOOLS, SCRATCH / "rights", 3, f"{SEED}/rights",
                             strong_rate=MOVE_RATE / 2, rate=20, keys=20, clients=2, tell=say,
                             no_network=NO_NETWORK, no_clocks="not in the short form") as t:
        t.begin()
        t.begin_stage(3)
        for name in filter(t.can, ["kill", "cut"]):
            t.strike(name, rng, 0.5)
        say(rights.figures(t.end_stage(converge=False)))
        t.end()


def partitions_of_buckets_are_pinned_replaced_and_reopened():
    rng = random.Random(SEED)
    with schemes.OwnStorm(TOOLS, SCRATCH / "schemes", 5, f"{SEED}/schemes",
                          strong_rate=MOVE_RATE / 6, rate=MOVE_RATE / 3, keys=300, clients=8,
                          tell=say, no_network=NO_NETWORK, no_clocks="not in the short form") as t:
        t.begin()
        t.begin_stage(4)
        for name in ("pin", "reopen", "kill"):
            t.strike(name, rng, 1.0)
        t.end_stage(converge=False)
        t.end()


def partitions_are_split_merged_and_listed_while_nodes_are_killed():
    with splits.SplitStorm(TOOLS, SCRATCH / "splits", 3, f"{SEED}/splits",
                           strong_rate=MOVE_RATE / 6, rate=MOVE_RATE / 3, keys=300, clients=8,
                           tell=say, no_network="not in the short form",
                           no_clocks="not in the short form") as t:
        t.begin()
        t.begin_stage(3)
        t.strike("kill", random.Random(SEED), 1.0)
        t.end_stage(converge=False)
        say(t.figures())
        t.end()


def a_bank_keeps_its_money_while_nodes_are_killed():
    """No decision expires here, so each ticket must tell its outcome."""
    rng = random.Random(SEED)
    with bank.BankStorm(TOOLS, SCRATCH / "bank", 3, f"{SEED}/bank",
                        strong_rate=MOVE_RATE / 6, rate=20, keys=20, clients=2, tell=say,
                        no_network="not in the short form", no_clocks="not in the short form") as t:
        t.begin()
        t.begin_stage(3)
        for name in ("kill", "stop"):
            t.strike(name, rng, 1.2)
        for line in t.end_stage(converge=False).figures():
            say(line)
        t.end()


def a_region_that_is_cut_off_keeps_its_bank():
    # Under TSan, nine nodes of four workers can take both cores before any fault.
    tools = dataclasses.replace(TOOLS, n_workers=None)
    with regions.DistantTrial(tools, SCRATCH / "regions", f"{SEED}/regions",
                              bank_rate=MOVE_RATE / 30, rate=20, keys=20, clients=9, tell=say) as t:
        t.begin()
        say(f"{t.cut_off('us', random.Random(SEED), GONE_S)} transfers inside")
        t.close_banks()
        t.end()


def killed_watchers_miss_nothing_while_nodes_are_killed_and_replaced():
    """At the end the watchers stay dead, and the check must say what they lack."""
    rng = random.Random(SEED)
    with watch.Watched(TOOLS, SCRATCH / "watch", 4, f"{SEED}/watch", rate=MOVE_RATE / 3,
                       keys=400, clients=8, tell=say, options=["--purge-age", "3s"]) as t:
        t.begin()
        for name in ("kill", "replace"):
            t.strike(name, rng, 1.0)
        say(t.figures())
        for watcher in t.watchers.values():
            watcher.kill()
        n_acknowledged = t.history.n_acknowledged
        wait_until("more is written", lambda: t.history.n_acknowledged > n_acknowledged + 50)
        try:
            t.check_copies(0)
        except Violated as told:
            has(str(told), "lack the last state")
            return t.end()
        raise AssertionError("nothing was noticed")


def the_checker_sees_a_cluster_that_was_set_back():
    """All disks are replaced by older images at once, so that no node can know of it."""
    with trial("back") as t:
        t.begin()
        t.load.pause()
        t.cluster.stop()
        for node in t.nodes:
            shutil.copytree(node.data, disks.spare(t, node, "image"))
            node.start()
        t.cluster.wait_whole()
        t.load.start()
        t.run_for(1.0)
        t.load.pause()
        t.cluster.stop()
        for node in t.nodes:
            shutil.rmtree(node.data)
            (node.data.parent / f"{node.name}-image").rename(node.data)
            node.start()
        t.cluster.wait_whole()
        try:
            t.check_whole(resume=False)
        except Violated as told:
            check("chaos/" in str(told), f"no key is named: {told}")
            say(str(told).splitlines()[0])
            return
        raise AssertionError("nothing was noticed")


TESTS = [killed_nodes_lose_nothing, a_killed_node_is_not_noticed_and_loses_nothing,
         a_cut_is_not_noticed_by_clients_of_the_other_nodes,
         a_stopped_node_is_not_waited_for_and_loses_nothing, cuts_of_every_kind_heal,
         a_node_whose_clock_is_ahead_refuses_to_stamp, disks_that_are_not_the_nodes_own_are_refused,
         nodes_come_and_go_under_load, ten_keys_of_forty_clients_outlive_joins_and_a_drain,
         the_checker_sees_a_cluster_that_was_set_back, strong_keys_hold_under_faults,
         strong_keys_hold_with_tls_and_rights_that_come_and_go,
         partitions_of_buckets_are_pinned_replaced_and_reopened,
         partitions_are_split_merged_and_listed_while_nodes_are_killed,
         a_bank_keeps_its_money_while_nodes_are_killed,
         killed_watchers_miss_nothing_while_nodes_are_killed_and_replaced,
         a_region_that_is_cut_off_keeps_its_bank]


if TSAN:
    # At their rates these take two cores. Beside another test, healthy nodes miss their probes,
    # and a job, which yields to requests, moves less than one slot per second.
    timed(nodes_come_and_go_under_load)
    timed(killed_watchers_miss_nothing_while_nodes_are_killed_and_replaced)
    timed(a_region_that_is_cut_off_keeps_its_bank)

if __name__ == "__main__":
    main(TESTS, sys.argv[5:])
