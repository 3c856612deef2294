"""soak_faults: what the soak does to its site. Each fault ends itself, and returns a description.

`mortal` are the nodes and services that may be killed at present.
"""

import json
import shutil

import storm
from rig.regions import OBSERVER
from soak_site import STANDBY

# Those of zone b. Healing needs a second node in the zone, and zone a keeps its data in place.
REBUILT = slice(2, 4)


def kill_for(t, victims, seconds):
    for each in victims:
        each.kill()
    t.run_for(seconds)
    for each in victims:
        (t.restart if each in t.nodes else type(each).start)(each)
    return f"{storm.names(victims)} for {seconds:.1f} s"


def kill(t, rng, seconds, mortal):
    nodes = [node for node in t.nodes if node in mortal]
    victims = rng.sample(nodes, rng.choice([1, rng.randint(1, len(nodes))]))
    return kill_for(t, victims, rng.choice([0, seconds, seconds]))


def kill_services(t, rng, seconds, mortal):
    others = [each for each in mortal if each not in t.nodes]
    return ", then ".join(kill_for(t, [each], rng.uniform(0, seconds / 2))
                          for each in rng.sample(others, len(others)))


def restart(t, rng, _seconds, mortal):
    node = rng.choice([node for node in t.nodes if node in mortal])
    node.terminate()
    t.restart(node)
    return node.name


def stop(t, rng, seconds, _mortal):
    return storm.stop(t, rng, seconds)


def cut(t, rng, seconds, _mortal):
    return storm.cut(t, rng, seconds)


def cut_standby(t, rng, seconds, _mortal):
    t.network.drop(*rng.sample([OBSERVER, STANDBY], 2))
    t.run_for(seconds)
    t.network.heal()
    return f"for {seconds:.1f} s"


def repartition(t, rng, _seconds, _mortal):
    t.wait_healthy()
    bounds = {"ranges": f"t{rng.randrange(9)}:05", "bank-range": f"range/{t.loads.round}/a3",
              "index-lww": f"index-lww/{t.loads.round}/2"}
    for bucket, at in bounds.items():
        t.must(f"admin partitions split {bucket} --at {at}{rng.randrange(10**6)} --yes")
    t.must(f"admin partitions merge {(merged := rng.choice(list(bounds)))} --all --yes")
    return f"split {', '.join(bounds)}; merged {merged}"


def overload(t, rng, seconds, _mortal):
    """Far more requests than the machine can serve, in batches. Transfers must keep their sum."""
    seconds += 1
    bucket, load = rng.choice([("flood-lww", "--depth 256"), ("flood-strong", "--depth 256"),
                               ("flood-strong", "--depth 32 --write transfer --prefix account:")])
    result = json.loads(t.must(
        f"bench -b {bucket} {load} --clients 8 --keys 2000 --rate 1000000 --skip-late --warmup 0s "
        f"--duration {seconds * 1000:.0f}ms -o json"))
    return f"{bucket} for {seconds:.1f} s: {result['ops']:,} done, {result['errors']:,} failed"


def switch_and_back(t, _rng, seconds, _mortal):
    """It restarts the mirror."""
    return t.copies.switch_and_back(seconds)


def leave_dead(t, rng):
    """The delay is short only meanwhile, so that no other fault gets a node marked out."""
    def slots_left():
        rows = [row for row in t.status().get("nodes", ()) if row["node"] == node.name]
        return [(row["slots"], row["healing"]) for row in rows if row["slots"]] or not rows
    t.wait_healthy()
    node = rng.choice(t.nodes[REBUILT])
    node.kill()
    t.must("admin heal --after 15s")
    t.wait_none(f"the replicas of {node.name} are rebuilt", slots_left)
    t.wait_healthy()
    t.must("admin heal --after 1h")
    t.loads.wait_writes()
    return node


def commit(t, change):
    t.wait_none(f"`{change}` is possible",
                lambda: (done := t.quoit(f"admin {change} --dry-run")).returncode and done)
    t.must(f"admin {change} --yes")


def heal_and_return(t, rng, _seconds, _mortal):
    node = leave_dead(t, rng)
    t.restart(node)
    node.wait_stores()
    t.wait_healthy()
    commit(t, f"weight {node.name} 1")
    return f"{node.name} was rebuilt, and came back with its old disk"


def heal_and_replace(t, rng, _seconds, _mortal):
    node = leave_dead(t, rng)
    commit(t, f"remove {node.name}")
    shutil.rmtree(node.data)
    t.restart(node)
    commit(t, f"add {node.name}")
    return f"{node.name} was rebuilt, and an empty node took its place"


BRIEF = (kill, kill, restart, stop, cut, cut, cut_standby, repartition, overload)
OF_SERVICES = (kill_services, switch_and_back)
HEALS = (heal_and_return, heal_and_replace)
