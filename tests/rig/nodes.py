"""nodes: a cluster of real processes, each with its directory, log and ports. See README.md."""

import collections
import functools
import json
import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import faked_clock
import harness
from client import Client, QuoitError, load_schemas
from harness import START_S, Skip, check, equal, free_port, free_ports, wait_until
from rig import process
from rig.certificates import Authority, context
from rig.commands import Commands
from rig.folders import scratch
from rig.resp import Resp
from rig.users import add_user

SOURCE = Path(__file__).resolve().parents[2]
LOOPBACK = "127.0.0.1"
TIMEOUT_S = 30  # of a request that names none: a busy machine must not fail it
# For the command: none of the caller's settings, and the long time-out.
ENV = {**{k: v for k, v in os.environ.items() if not k.startswith("QUOIT_")},
       "QUOIT_TIMEOUT": f"{TIMEOUT_S}s"}

ended = []  # the data directories of the clusters that have ended during the current case


@functools.cache
def schemas():
    """The Python module of quoit.proto."""
    return sys.modules.get("quoit_pb2") or load_schemas(SOURCE / "proto", scratch())


def programs_of_arguments():
    """quoitd as the test's command line names it; quoit too, or else that of the same build."""
    named = {Path(a).name: Path(harness.STARTED_IN, a).resolve() for a in reversed(sys.argv[1:])}
    check("quoitd" in named, "no argument is the path of quoitd")
    return named["quoitd"], named.get("quoit", named["quoitd"].parent.parent / "client/quoit")


def remove_ended():
    while ended:
        shutil.rmtree(ended.pop(), ignore_errors=True)


harness.AFTER_CASE.append(remove_ended)


class Node:
    """One node of a cluster, for tests that pass nodes around."""

    def __init__(self, of, i):
        self.cluster, self.i, self.name = of, i, of.node_name(i)
        self.address, self.port, self.peer_port = of.address(i), of.clients[i], of.peers[i]

    @property
    def process(self):
        return self.cluster.processes[self.i]

    def start(self):
        self.cluster.start([self.i])

    def wait_serving(self):
        self.cluster.wait_node(self.i, "serves", lambda: self.cluster.epoch(self.i))

    def stop(self, number=signal.SIGTERM):
        self.cluster.stop([self.i], number)

    def kill(self):
        self.process.end()

    def log(self):
        return self.cluster.log(self.i)

    def client(self, **options):
        return self.cluster.client(self.i, **options)


class Cluster(Commands):
    """Node i is named n<i>. It has the ports clients[i], peers[i], monitors[i] and redis[i]."""

    host, node_class = LOOPBACK, Node

    def __init__(self, n=3, *, tls=False, monitors=False, redis=False, clocks=None, host=None,
                 partitions=process.FEW_PARTITIONS, on_disk=False, programs=None, more=(),
                 **settings):
        """tls: True, or the Authority. monitors: True, or the address to listen on.
        clocks: {node: seconds ahead}; those nodes' clocks can be set later.
        partitions: None for the default of quoitd. programs: (quoitd, quoit).
        more, settings: options of all nodes; purge_age="1s" means --purge-age 1s."""
        self.quoitd, self.command = programs or programs_of_arguments()
        self.root, self.n_partitions = scratch(on_disk), partitions
        self.host = host or self.host
        # The lowest peer address forms the cluster, so n0's seed gives the hash function.
        self.clients, self.peers = free_ports(n), sorted(free_ports(n))
        self.monitors, self.redis = (collections.defaultdict(free_port) for _ in range(2))
        self.monitors_at = LOOPBACK if monitors is True else monitors
        self.has_redis = redis
        self.authority = Authority(self.root) if tls is True else tls
        self.more, self.settings = list(more), settings
        self.processes, self.contexts = [None] * n, {}
        self.clocks = dict(clocks or {})
        for i, seconds in self.clocks.items():
            self.set_clock(i, seconds)

    def __enter__(self):
        try:
            self.form()
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def close(self):
        """For contextlib.closing, where a test starts the nodes itself."""
        self.__exit__(*sys.exc_info())

    def __exit__(self, kind=None, *_):
        for p in filter(None, self.processes):
            p.end()
        ended.extend(map(self.data, self.nodes(None)))
        if harness.case:  # the harness checks and reports at the end of the case
            return
        has_raised = kind and not issubclass(kind, (Skip, SystemExit))
        try:
            if has_raised or any(p.has_failed() for p in process.watched):
                harness.report_failure()
                process.check_none_failed()
        finally:
            process.forget_ended()
            remove_ended()

    # ---- for subclasses

    def form(self):
        """What `with` does first."""
        self.start()
        self.all_have(1)

    def node_name(self, i):
        return f"n{i}"

    def host_of(self, _):
        return self.host

    def monitor_host(self, _):
        return self.monitors_at

    def options(self, _):
        """More options of node i, which override the others."""
        return []

    def tls_options(self, i):
        return ["--tls", self.folder(i)] if self.authority else []

    def environment(self, i):
        faked = faked_clock.environment(self.clock_file(i), self.quoitd) if i in self.clocks else {}
        return {**os.environ, **faked}

    def program(self, _):
        """The start of node i's command line."""
        return [self.quoitd]

    # ---- processes

    def nodes(self, nodes):
        return range(len(self.processes)) if nodes is None else nodes

    @property
    def members(self):
        return [self.node_class(self, i) for i in self.nodes(None)]

    def running(self):
        return [i for i, p in enumerate(self.processes) if p and p.poll() is None]

    def data(self, i):
        return self.root / f"n{i}"

    def log_file(self, i):
        return self.root / f"{self.node_name(i)}.log"

    def log(self, i):
        return self.log_file(i).read_text(errors="replace")

    def identity(self, i):
        return json.loads((self.data(i) / "quoit.json").read_text())

    def address(self, i):
        return f"{self.host_of(i)}:{self.clients[i]}"

    def peer_address(self, i):
        return f"{self.host_of(i)}:{self.peers[i]}"

    @property
    def endpoints(self):
        return ",".join(map(self.address, self.nodes(None)))

    def add(self):
        """Room for one more node, which is not started yet. Returns its number."""
        self.clients += free_ports(1)
        self.peers += free_ports(1)
        self.processes.append(None)
        return len(self.processes) - 1

    def command_line(self, i, how):
        monitors = f"{self.monitor_host(i)}:{self.monitors[i]}" if self.monitors_at else "off"
        redis = ["--redis-listen", f"{self.host_of(i)}:{self.redis[i]}"] if self.has_redis else []
        settings = [f"--{name.replace('_', '-')}={value}" for name, value in self.settings.items()]
        return [*self.program(i), "--data", self.data(i), "--name", self.node_name(i),
                "--listen", self.address(i), "--peer-listen", self.peer_address(i),
                "--http-listen", monitors, *redis, "--workers", i % 2 + 1, "--map-size", "1GiB",
                *how, *self.tls_options(i), *settings, *self.more, *self.options(i)]

    def start(self, nodes=None, how=None):
        """how: options in place of --cluster."""
        if how is None:
            how = ["--cluster", ",".join(map(self.peer_address, range(len(self.peers))))]
        for i in self.nodes(nodes):
            self.processes[i] = process.Process(self.command_line(i, how), self.log_file(i),
                                                self.environment(i), self.n_partitions)

    def join(self, i, *by):
        self.start([i], ["--join", ",".join(map(self.peer_address, by))])

    def stop(self, nodes=None, number=signal.SIGTERM):
        for i in self.nodes(nodes):
            self.processes[i].send_signal(number)
        for i in self.nodes(nodes):
            status = self.processes[i].wait()
            if number == signal.SIGTERM:
                equal(status, 0, f"status of n{i}")

    def clock_file(self, i):
        return self.root / f"n{i}.clock"

    def set_clock(self, i, seconds):
        faked_clock.set_offset(self.clock_file(i), seconds)

    # ---- certificates and users

    def folder(self, i):
        """Of node i's certificates."""
        folder = self.root / f"tls-n{i}"
        if not folder.exists():
            self.authority.node(f"n{i}", [self.host_of(i), "localhost"], folder=folder)
        return folder

    def folder_of(self, user):
        """user: a name, a folder, or None for a folder without a certificate."""
        if isinstance(user, Path):
            return user
        folder = self.root / (f"tls-user-{user}" if user else "tls-anonymous")
        if folder.exists():
            return folder
        if user:
            return self.authority.user(user, folder=folder)
        return self.authority.anonymous(folder)

    def context_of(self, user):
        """For a Python client; None without TLS."""
        if not self.authority:
            return None
        folder = self.folder_of(user)
        if folder not in self.contexts:
            self.contexts[folder] = context(folder)
        return self.contexts[folder]

    def add_user(self, name, *grants, **options):
        """See users.add_user. Returns when all nodes know of the user."""
        with self.client(0) as root:
            self.all_reach(add_user(root, name, *grants, **options))

    # ---- clients. With TLS they are root unless told.

    @property
    def pb(self):
        return schemas()

    def quoit(self, i, *args, stdin=None, user="root"):
        tls = ["--tls", self.folder_of(user)] if self.authority else []
        return subprocess.run([self.command, "-e", self.address(i), *tls, *args], input=stdin,
                              capture_output=True, text=True, timeout=START_S, env=ENV)

    def client(self, i=0, user="root", password=None, **options):
        """With a password it shows no certificate, and has logged in."""
        made = Client(schemas(), (self.host_of(i), self.clients[i]), **{
            "tls": self.context_of(None if password else user), "deadline_ms": TIMEOUT_S * 1000,
            **options})
        try:
            if password:
                made.hello()
                made.login(user.encode(), password.encode())
        except BaseException:
            made.close()
            raise
        return made

    def resp(self, i=0, user="root", **options):
        """The user None shows no certificate, and leaves AUTH to the caller."""
        return Resp(self.redis[i], tls=self.context_of(user), host=self.host_of(i), **options)

    def scrape(self, i):
        import urllib.request  # slow to import, and few tests need it
        with urllib.request.urlopen(f"http://{self.monitor_host(i)}:{self.monitors[i]}/metrics",
                                    timeout=START_S) as page:
            return page.read().decode()

    def total(self, series, nodes=None):
        """The sum of a metric over the nodes; without labels, also over all its series."""
        return sum(float(value) for i in self.nodes(nodes) for value in re.findall(
            f"^{re.escape(series)}(?:{{.*}})? (.*)", self.scrape(i), re.M))

    # ---- waiting

    def status(self, i):
        """{}: it does not say."""
        p = self.quoit(i, "admin", "status", "-o", "json")
        try:
            return json.loads(p.stdout)
        except ValueError:
            return {}

    def epoch(self, i):
        """0: it has no ring, or does not answer."""
        if not self.authority or "quoit_pb2" not in sys.modules:
            return self.status(i).get("epoch", 0)
        try:
            with self.client(i) as c:
                return c.ring().epoch
        except (OSError, QuoitError):
            return 0

    def wait_node(self, i, what, condition):
        """Like wait_until, but it fails at once if the node ends."""
        def holds():
            check(self.processes[i].poll() is None, f"{self.node_name(i)} has ended")
            return condition()
        wait_until(f"{self.node_name(i)} {what}", holds)

    def all_have(self, epoch, nodes=None):
        for i in self.nodes(nodes):
            self.wait_node(i, f"serves epoch {epoch}", lambda: self.epoch(i) == epoch)

    def all_reach(self, epoch):
        """Until each node that runs has this ring, or a later one."""
        for i in self.running():
            self.wait_node(i, f"has epoch {epoch}", lambda: self.epoch(i) >= epoch)

    def wait_healthy(self, nodes=None):
        for i in self.nodes(nodes):
            self.wait_node(i, "is healthy", lambda: self.status(i).get("verdict") == "HEALTHY")

    def wait_candidates(self, names, nodes=None):
        def seen(i):
            told = self.status(i)
            return told and sorted(m["node"] for m in told["candidates"] if m["state"] == "up")
        for i in self.nodes(nodes):
            self.wait_node(i, f"sees the candidates {names}", lambda: seen(i) == names)

    def wait_bucket(self, database=0):
        """Until each node has the Redis bucket: making it may outlast a command."""
        for i in self.nodes(None):
            with self.resp(i) as r:
                if database:
                    check(r("SELECT", database) == "OK", "SELECT is refused")
                command = "DEL" if database else "EXISTS"  # only a write creates the others
                wait_until(f"n{i} has the bucket", lambda: r(command, "absent") == 0)


cluster = Cluster  # `with cluster(3) as c:`
