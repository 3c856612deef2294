"""accidents: what happens to machines: snapshots, lost clusters and nodes, full disks."""

import base64
import shutil
import signal
from dataclasses import dataclass

import rig
import checks
import model
from actions import (FULL, STRANDED, action, any_cluster, any_key, followed, new_value,
                     stop_following)
from sites import BALLAST, now_ms
from state import TENANTS, image_of

HEAL_AFTER, HEAL_NEVER = "3s", "1h"  # a short delay at all times would hit nodes on a busy machine
SMALL_DISK_MIB = 16
BALLAST_RECORDS, BALLAST_RECORD_BYTES = 400, 48_000  # random, and more than the small disk holds


def is_whole(s, cluster):
    return not s[cluster].lacks_node


# ---- whole clusters

@action("snapshots", 2)
def take_snapshot(s):
    cluster, folder = any_cluster(s), rig.scratch()
    s.need(is_whole(s, cluster) and (cluster not in s.snapshots or s.chance(0.3)))
    with s.doing(f"{cluster} is stopped, copied as a snapshot, and started", model.nothing):
        s.sites[cluster].copy_to(folder)
    s.snapshots[cluster] = folder, image_of(s.world, cluster)


@action("snapshots", 2)
def put_snapshot_back(s):
    cluster = s.pick(s.snapshots)
    folder, image = s.snapshots[cluster]
    s.need(is_whole(s, cluster) and image.cluster != s[cluster])
    with s.doing(f"{cluster} is put back to its snapshot", model.roll_back, cluster, image):
        s.sites[cluster].put_back(folder)


@action("loss", 1)
def lose_cluster(s):
    cluster = any_cluster(s)
    s.need(is_whole(s, cluster) and s[cluster].is_in_use() and s.backups)
    for folder in followed(s):
        stop_following(s, folder)
    if s.mirror:
        s.stop_mirror()
    with s.doing(f"{cluster} is lost, and an empty cluster takes its place",
                 model.lose_cluster, cluster):
        s.sites[cluster].while_stopped(shutil.rmtree)
    s.snapshots.pop(cluster, None)


# ---- one node

@dataclass
class Outage:
    cluster: str
    node: int
    is_healed: bool = False


def any_end(s):
    return s.pick([signal.SIGKILL, signal.SIGTERM, signal.SIGSTOP])


@action("nodes", 4)
def lose_node(s):
    s.need(not s.outage)
    cluster = s.pick(name for name, site in s.sites.items() if len(site.present) > 3)
    site, number = s.sites[cluster], any_end(s)
    node = s.pick(site.present)
    if s.chance(0.6) and not followed(s):
        outlive_the_others(s, site, node)
    with s.doing(f"{site.node_name(node)} gets {number.name}", model.lose_node, cluster):
        if node in site.absent:
            site.bring_up(site.absent - {node})
        else:
            site.take_down([node], number)
        site.wait_seen(site.present, True)
        site.wait_seen([node], False)
    s.outage = Outage(cluster, node)


def outlive_the_others(s, site, node):
    """The node takes writes at `one` while all others are down, and then crashes too."""
    others = [i for i in site.present if i != node]
    s.tell(f"# all nodes of {site.name} but {site.node_name(node)} crash")
    site.take_down(others, signal.SIGKILL)
    site.wait_seen(others, False)
    names = [name for name, bucket in s[site.name].buckets.items() if not bucket.is_strong]
    for _ in range(4):
        name, key = s.pick(names), any_key(s, s.pick(TENANTS))
        value = new_value(s) if s.chance(0.8) else None
        found = model.outcomes(s.world, model.write_alone, site.name, name, key, value)
        code = s.run(f"-e ${site.name} --direct {'put' if value else 'del'} -c one -b {name} {key} "
                     f"{value or ''}").returncode
        if value or found[0].end == model.DONE:  # a delete of a closed key succeeds
            s.demand(checks.exit_code(found, code))
            s.world = next(o.world for o in found if o.end == checks.ENDS[code])
    s.tell("# that node crashes too, and the others start again")
    site.take_down([node], signal.SIGKILL)


@action("nodes", 1)
def flap(s):
    s.need(s.outage and not s.outage.is_healed)
    site, node, number = s.sites[s.outage.cluster], s.outage.node, any_end(s)
    with s.doing(f"{site.node_name(node)} returns, and gets {number.name}", model.nothing):
        site.bring_up([node])
        site.wait_seen([node], True)
        site.take_down([node], number)
        site.wait_seen([node], False)


def with_short_delay(s, what, is_reached):
    """Lets self-healing act until the row of the node in status is as wanted."""
    cluster, site = s.outage.cluster, s.sites[s.outage.cluster]
    s.must(f"-e ${cluster} admin heal --after {HEAL_AFTER} -q")
    s.await_none(lambda: [] if is_reached(site.node_status(s.outage.node)) else [what])
    s.must(f"-e ${cluster} admin heal --after {HEAL_NEVER} -q")
    s.await_none(lambda: [] if site.told("admin job")["state"] == "done" else ["the job runs"])
    s.await_healthy(cluster)


@action("nodes", 5, STRANDED)
def heal(s):
    s.need(s.outage and not s.outage.is_healed)
    with s.doing("self-healing rebuilds the replicas of the node that is down", model.nothing):
        with_short_delay(s, "the node is not healed", lambda row: row["parked"] == "out")
    s.outage.is_healed = True


@action("nodes", 3, STRANDED)
def return_node(s):
    s.need(s.outage)
    cluster, node, site = s.outage.cluster, s.outage.node, s.sites[s.outage.cluster]
    stranded = {(name, key): value for name, bucket in s[cluster].buckets.items()
                for key, value in bucket.stranded.items()}
    with s.doing(f"{site.node_name(node)} returns", model.return_node, cluster, s.outage.is_healed):
        site.bring_up([node])
        site.wait_seen(site.present, True)
        if s.outage.is_healed:
            take_share_back(s, site, node)
        s.await_healthy(cluster)
        for name, key in stranded:  # a read at quorum need not see a write at `one`
            site.ask(f"get -c all -b {name} {key}")
    s.await_none(lambda: checks.stranded_writes_survive(stranded, s[cluster], "".join(
        file.read_text() for file in site.files_in_status(node))))
    for file in site.files_in_status(node):
        s.tell(f"$ rm {file}")
        file.unlink()
    s.outage = None


def take_share_back(s, site, node):
    """A node that was out twice in a day waits for the operator."""
    if [d["what"] for d in site.told("admin history")["steward"]
            if site.node_name(node) in d["what"] and "marked out" in d["what"]][1:]:
        s.must(f"-e ${site.name} admin weight {site.node_name(node)} 1 --yes -q")
    with_short_delay(s, "the node has not taken its share back", lambda row: not row["parked"])


# ---- a full disk

@action("full", 2)
def fill_disk(s):
    """Of a cluster, or through the mirror of its standby."""
    full = s.pick(name for name, site in s.sites.items() if "map_size" in site.settings)
    cluster = s.world.mirror[0] if full in s.world.mirror else full
    s.need(not s.outage and not followed(s) and (s.mirror or s.chance(0.3)))
    with s.doing(f"ballast fills the disk of {full}", model.set_full, full, True):
        s.must(f"-e ${cluster} admin bucket create {BALLAST} --feed 1h -q")
        s.run(f"-e ${cluster} put -q -b {BALLAST} -", stdin="".join(
            f"old:{i}\t{base64.b64encode(s.random.randbytes(BALLAST_RECORD_BYTES)).decode()}\n"
            for i in range(BALLAST_RECORDS)))
        s.await_none(lambda: [] if s.sites[full].status(0)["verdict"] != "HEALTHY" else [
            f"{full} has no room for the ballast, but is HEALTHY"])
    s.flooded = cluster


@action("full", 2, FULL)
def switch_to_full_standby(s):
    s.need(s.mirror and s[s.world.mirror[1]].is_full)
    found, began_ms = model.outcomes(s.world, model.switch, *s.world.mirror), now_ms()
    s.stop(s.mirror, signal.SIGKILL)
    s.judge(found, began_ms, s.run(f"{s.mirror.line} --switch --yes --timeout 3s"))
    s.mirror = s.start_service(s.mirror.line)


@action("full", 5, FULL)
def free_disk(s):
    s.need(s.flooded)
    [full] = [name for name in s.sites if s[name].is_full]
    holders = [s.sites[name] for name in (s.world.mirror if s.flooded in s.world.mirror[:1]
                                          else [s.flooded])]
    with s.doing("the ballast is deleted", model.set_full, full, False):
        s.must(f"-e ${s.flooded} del -b {BALLAST} --prefix old: --yes -q")
        s.await_none(lambda: [f"{site.name} still has the ballast" for site in holders
                              if site.ask(f"count -b {BALLAST}").stdout.strip() != "0"])
        s.await_healthy(full)
        s.must(f"-e ${s.flooded} admin bucket drop {BALLAST} --now --yes -q")
        s.await_none(lambda: [f"{site.name} still has the bucket" for site in holders
                              if site.ask(f"admin bucket show {BALLAST}").returncode == 0])
    s.flooded = None


def troubles(s):
    clusters = s.world.clusters.values()
    return {trouble for trouble, holds in (
        (FULL, any(c.is_full for c in clusters)),
        (STRANDED, any(b.stranded for c in clusters for b in c.buckets.values()))) if holds}
