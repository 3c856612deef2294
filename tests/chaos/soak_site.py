"""soak_site: the machines of the soak: five nodes, a standby, the services, and their network.

Each node has a network namespace, so that any link can be delayed or cut, and a memory cgroup.
Clients and services run in the observer's namespace. All programs run from copies.
"""

import contextlib
import dataclasses
import itertools
import json
import os
import re
import shutil
import subprocess
import time
from pathlib import Path

from cluster import Cluster, Node
import rig
from gateway import Http
from load import Failed
from moves import Moving
from rig import relay
from rig.certificates import Authority, context
from rig.regions import OBSERVER, Regions
from trial import Violated

ZONES = "aabbc"  # of the nodes
ROUND_TRIPS_MS = {"aa": 0, "bb": 0, "ab": 2, "ac": 6, "bc": 4}
STANDBY, STANDBY_MS = "standby", 30
REDIS_PORT, GATEWAY_PORT, TOKEN = 6379, 7480, "the-token-of-the-soak-0123456789abcdef"
# Of the shared ring. A backup or a mirror sends requests to each partition of each bucket, and with
# the default of 1,024 those would take most of the run's time.
N_PARTITIONS = rig.process.FEW_PARTITIONS
ONCE = "once"  # the gateway's bucket of idempotency keys
FEED = "3m"  # of every bucket; tombstones stay for twice as long
MEMORY_MIB = 128  # --memory, which is no hard limit: each worker has buffers of its own
LIMIT_MIB = 96  # of a node's cgroup for each worker, with the page cache
OPTIONS = ["--memory", f"{MEMORY_MIB}MiB", "--purge-age", "20s", "--clock-trust", "20s",
           "--outcome-age", "30s", "--slow-request", "off",
           "--map-size", "8GiB"]  # or the disk guard of self-healing depends on this machine's disk
PATIENCE_S = 600  # for anything that must happen; the machine may be busy


class Links(Regions):
    """A region for each node, with the cuts of network.Network."""

    def __init__(self):
        pairs = itertools.combinations(range(len(ZONES)), 2)
        super().__init__({**{(i, j): ROUND_TRIPS_MS[ZONES[i] + ZONES[j]] for i, j in pairs},
                          (0, STANDBY): STANDBY_MS}, mtu=relay.MTU_MAX)
        self.connect({**self.round_trips_ms, (OBSERVER, STANDBY): STANDBY_MS})

    def drop(self, sender, receiver):
        self._links(sender, receiver)[0].delay_ns = relay.DOWN

    def heal(self):
        self.connect(self.round_trips_ms)


class Service(Node):
    """A command that keeps running. `data` is its folder, also for temporary files."""

    def __init__(self, site, name, *words):
        super().__init__(site.cluster, 0, None, (None, None))
        self.name, self.words = name, site.command(site.cluster, *words)
        self.data, self.log_path = site.directory / name, site.directory / f"{name}.log"
        self.data.mkdir()

    def start(self):
        return self.start_command(["env", f"TMPDIR={self.data}", *self.words])


def copy_of(program, folder):
    folder.mkdir(parents=True, exist_ok=True)
    return Path(shutil.copy(program, folder))


class Site(Moving):
    WORKERS = (2, 2, 2, 2, 3)

    def __init__(self, tools, old_quoitd, directory, seed, tell):
        self.directory, self.cleanups, self.network = directory, contextlib.ExitStack(), Links()
        programs = directory / "programs"
        copy_of(tools.quoit.resolve().parent / "libquoit.so.0", programs)
        tools = dataclasses.replace(tools, n_partitions=N_PARTITIONS, **{
            name: copy_of(getattr(tools, name), programs)
            for name in ("quoitd", "quoit", "strong_client")})
        super().__init__(tools, directory, len(ZONES), seed, options=OPTIONS, tell=tell,
                         hosts=[self.network.host(i, 0) for i in range(len(ZONES))])
        self.cluster.quoitd = copy_of(old_quoitd, programs / "old")
        self.members, self.services, self.standby = list(self.nodes), {}, None
        self.http, self.token, self.watchers = Http(GATEWAY_PORT, auth=TOKEN), TOKEN, []
        self.is_upgraded = False  # all nodes run today's version, at its level
        self.no_limit = None  # why the nodes have no memory limit

    def __exit__(self, *_):
        """Leaves no process. The files stay."""
        with self.network, self.cleanups:
            for each in self.everybody():
                each.kill()

    @property
    def items_max(self):
        """Of a transaction. The gateway needs two more for an idempotency key."""
        return (1000 if self.is_upgraded else 100) - 2

    def everybody(self):
        return [*self.services.values(), *self.nodes, *(self.standby.nodes if self.standby else ())]

    def folders(self):
        """By owner. Replicas move within a zone, so only the zone's sum is constant."""
        zones = {f"zone {zone}": [n.data for n in self.nodes if ZONES[n.index] == zone]
                 for zone in ZONES}
        return {**zones, **{e.name: [e.data] for e in self.everybody() if e not in self.nodes}}

    # ---- starting

    def _limited(self, node):
        """What to put before a command to run it in a new cgroup below this process's own."""
        own = re.search(r"^\d+:memory:/(.*)", Path("/proc/self/cgroup").read_text(), re.M)
        try:
            if not own:
                raise OSError("this system has no cgroups v1")
            group = Path("/sys/fs/cgroup/memory", own[1], f"quoit-soak-{os.getpid()}-{node.name}")
            group.mkdir()
        except OSError as error:
            self.no_limit = str(error)
            return []
        self.cleanups.callback(group.rmdir)
        limit_mib = self.WORKERS[node.index] * LIMIT_MIB
        (group / "memory.limit_in_bytes").write_text(str(limit_mib << 20))
        # The gate's MALLOC_PERTURB_ would make memory resident that a node only reserves.
        return ["env", "-u", "MALLOC_PERTURB_",
                "sh", "-c", 'echo $$ > "$0" && exec "$@"', group / "cgroup.procs"]

    def _start_with_tls(self, cluster):
        authority = Authority(cluster.directory)
        cluster.root = authority.user("root")
        cluster.tls = context(cluster.root)
        for node in cluster.nodes:
            node.options += ["--tls", authority.node(node.name, [node.host])]
            self.cleanups.callback(node.kill)
            node.start()
        self.wait("the nodes serve", lambda: all(node.reads() for node in cluster.nodes))

    def begin(self):
        for node, zone in zip(self.nodes, ZONES):
            node.wrap = [*self._limited(node), *self.network.wrapper(node.index)]
            node.options += ["--zone", zone, "--redis-listen", f"{node.host}:{REDIS_PORT}"]
        self._start_with_tls(self.cluster)
        self.wait_healthy()
        token = self.directory / "token"
        token.touch(0o600)
        token.write_text(TOKEN)
        self.must(f"admin bucket create {ONCE} --kind strong --feed {FEED}")
        self.serve("gateway", "--listen", self.http.address, "--token-file", token,
                   "--idempotency-bucket", ONCE)

    def single(self, name, region):
        """Starts another cluster, of one node."""
        cluster = Cluster(self.tools.quoitd, self.tools.pb, self.directory / name, 1,
                          [self.network.host(region, 0)], [*OPTIONS, "--workers", "2"],
                          N_PARTITIONS)
        cluster.nodes[0].name, cluster.nodes[0].wrap = name, self.network.wrapper(region)
        self._start_with_tls(cluster)
        return cluster

    def serve(self, name, *words):
        self.services[name] = Service(self, name, name, *words).start()

    # ---- commands

    def endpoints(self, cluster):
        return ",".join(f"{node.host}:{node.client_port}" for node in cluster.nodes if node.runs())

    def command(self, cluster, *words):
        return [self.tools.quoit, "-e", self.endpoints(cluster) or self.nodes[0].host,
                "--tls", cluster.root, *words]

    def quoit(self, line, *more, on=None):
        try:
            done = subprocess.run(self.command(on or self.cluster, *line.split(), *more), text=True,
                                  stdin=subprocess.DEVNULL, capture_output=True, env=rig.ENV,
                                  timeout=2 * PATIENCE_S, check=False)
        except subprocess.TimeoutExpired:
            raise Violated(f"`quoit {line}` does not end") from None
        if done.returncode < 0:
            raise Violated(f"`quoit {line}` dies of signal {-done.returncode}: {done.stderr}")
        return done

    def must(self, line, *more, on=None):
        done = self.quoit(line, *more, on=on)
        if done.returncode != 0:
            self.check()
            raise Failed(f"`quoit {line}` ends with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout

    def status(self):
        return json.loads(self.quoit("admin status -o json -t 5s").stdout or "{}")

    # ---- waiting

    def check(self):
        for each in self.everybody():
            if each.process.has_failed():
                raise Violated(f"{each.name} has ended by itself, with status "
                               f"{each.process.returncode}:\n{each.tail()}")
        for watcher in self.watchers:
            watcher()

    def run_for(self, seconds):
        until = time.monotonic() + seconds
        self.check()
        while (left := until - time.monotonic()) > 0:
            time.sleep(min(left, 0.5))
            self.check()

    def wait_none(self, what, obstacles, seconds=PATIENCE_S):
        """Until obstacles() returns nothing. It asks less often as time passes."""
        began = time.monotonic()
        while found := obstacles():
            if (waited := time.monotonic() - began) > seconds:
                raise Violated(f"{what}: not within {seconds:.0f} s: {found}")
            self.run_for(min(0.2 + waited / 5, 10))

    def wait(self, what, condition, seconds=PATIENCE_S):
        self.wait_none(what, lambda: None if condition() else "still waiting", seconds)

    def wait_healthy(self, seconds=PATIENCE_S):
        def problems():
            status = self.status()
            return status.get("verdict") != "HEALTHY" and [
                status.get("verdict"), *(p["text"] for p in status.get("problems", ()))]
        self.wait_none("the cluster is healthy", problems, seconds)
