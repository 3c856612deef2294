"""promise_data: what was stored with a release, in later versions.

Records of all shapes are written through the release's daemon; then today's is started on its
directory, as an operator would, with the same file or the same flags, and everything is compared:
values, versions, what was deleted, and who the node is.
"""

import json
import random
import signal
import subprocess

import rig
from client import Client, QuoitError
from harness import START_S, check, equal, free_ports, has, wait_until
from pipelining import answers
from promise_names import lost_in_json, nothing_lost

ALL = 3
PARTITIONS = 1024

FILE = """\
data: {root}/data
log-dir: {root}/log
name: n1
zone: north
weight: 2
listen: 127.0.0.1:{ports[0]}
peer-listen: 127.0.0.1:{ports[1]}
http-listen: 127.0.0.1:{ports[2]}
map-size: 1GiB
purge-age: 1h
workers: 2
"""


# ---- records ---------------------------------------------------------------------------------


def shapes(seed, n=400):
    """(key, sort key) -> value, None for a key that is deleted."""
    rng = random.Random(seed)
    records = {(rng.randbytes(rng.randint(1, 40)), b""): rng.randbytes(rng.choice([0, 1, 99, 5000]))
               for _ in range(n)}
    records.update({(b"\xff" * 400, b""): b"longest key", (b"\0", b""): b"",
                    (b"k" * 200, b"s" * 200): b"longest sort key",
                    ("grüße\n".encode(), b"\0\t"): "schön".encode()})
    records.update({(b"big %d" % mib, b""): rng.randbytes(mib << 20) for mib in (1, 3, 8)})
    records.update({(b"sorted", b"%d" % i): b"%d" % i for i in range(20)})
    records.update({(b"deleted %d" % i, b"%d" % (i % 2)): None for i in range(n // 4)})
    return records


def write(c, records):
    """Every key twice, the second time for good. Returns the versions acknowledged."""
    def put(key, value):
        return {"put": c.pb.PutRequest(key=c.key(*key), level=ALL, value=value)}

    def last(key, value):
        gone = c.pb.DeleteRequest(key=c.key(*key), level=ALL)
        return {"del": gone} if value is None else put(key, value)
    answers(c, [put(key, b"overwritten " + bytes(len(value or b"") % 1000))
                for key, value in records.items()])
    written = answers(c, [last(*record) for record in records.items()])
    return {key: w.version.SerializeToString() for key, w in zip(records, written)}


def compare(c, records, versions):
    """Key for key; and a scan finds these and no others."""
    got = answers(c, [{"get": c.pb.GetRequest(key=c.key(*key), level=ALL)} for key in records])
    for (key, value), g in zip(records.items(), got):
        equal(g.found, value is not None, f"{key!r} is there")
        check(g.value == (value or b""),
              f"{key!r} has another value: {len(g.value)} bytes, not {len(value or b'')}")
        equal(g.version.SerializeToString(), versions[key], f"version of {key!r}")
    equal(scanned(c) ^ {key for key, value in records.items() if value is not None}, set(),
          "keys that a scan finds too much, or does not find")


def scanned(c):
    """All keys, by scans of all partitions at once, page after page."""
    found, left = set(), [(p, b"") for p in range(PARTITIONS)]
    while left:
        pages = answers(c, [{"scan": c.pb.ScanRequest(partition=p, n_partitions=PARTITIONS,
                                                      cursor=cursor)} for p, cursor in left])
        found.update((r.key.partition_key, r.key.sort_key) for page in pages for r in page.records)
        left = [(p, page.cursor) for (p, _), page in zip(left, pages) if page.cursor]
    return found


def identity(c):
    """Who the node is, and what its ring says; of a ring what that of the release has."""
    ping, ring = c.ping(), c.ring()
    members = [(m.id, m.name, m.client_address, m.peer_address, m.zone, m.weight)
               for m in ring.members]
    return (ping.node_id, ping.name, ring.cluster_id, ring.token_seed, ring.token_secret,
            ring.n_partitions, ring.n_replicas, members, list(ring.voters), list(ring.slot_member))


# ---- one node --------------------------------------------------------------------------------


class One:
    """A node alone, started by whichever version with the same file."""

    def __init__(self, p):
        self.p, self.process = p, None
        self.root, self.ports = rig.scratch(), free_ports(3)
        (self.root / "quoit.yaml").write_text(FILE.format(root=self.root, ports=self.ports))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process:
            self.process.end()

    def begin(self, programs):
        self.process = rig.Process([programs.quoitd, "--config", self.root / "quoit.yaml"],
                                   self.root / "stderr", partitions=None)

    def start(self, programs):
        self.begin(programs)
        wait_until("it serves", self.serves)

    def serves(self):
        check(self.process.poll() is None, f"quoitd has ended:\n{self.told()[-3000:]}")
        try:
            with self.client() as c:
                return c.ping().serving
        except (OSError, QuoitError):
            return False

    def end(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        return self.process.wait(START_S)

    def client(self):
        return Client(self.p.pb, ("127.0.0.1", self.ports[0]), 60)

    def run(self, *words):
        subprocess.run([self.p.new.quoit, "-e", f"127.0.0.1:{self.ports[0]}", *words], env=rig.ENV,
                       check=True, stdout=subprocess.DEVNULL)

    def told(self):
        return (self.root / "stderr").read_text(errors="replace")

    def format(self):
        """What versions tell by whether they can read the directory."""
        return (self.root / "data/store/STORE").read_text()


def filled(node, seed):
    """By the release; (records, versions, who the node is)."""
    node.start(node.p.old)
    records = shapes(seed)
    with node.client() as c:
        return records, write(c, records), identity(c)


def is_whole(node, records, versions, who):
    with node.client() as c:
        equal(identity(c), who, "who the node is, and its ring")
        compare(c, records, versions)
        c.put(b"a later write", b"1")
        equal(c.get(b"a later write").value, b"1")
        c.delete(b"a later write")


def data_of_a_stopped_node_opens_whole(p):
    with One(p) as node:
        said = filled(node, 1)
        equal(node.end(), 0, "status of the released quoitd")
        node.start(p.new)
        is_whole(node, *said)
        equal(node.end(), 0, "status of today's quoitd")


def data_of_a_killed_node_opens_whole(p):
    """The last writes stand in its log alone."""
    marker = b"in the log alone " * 3
    with One(p) as node:
        records, versions, who = filled(node, 2)
        with node.client() as c:
            versions[b"last", b""] = c.put(b"last", marker).version.SerializeToString()
        node.end(signal.SIGKILL)
        records[b"last", b""] = marker
        check(marker not in (node.root / "data/store/data.mdb").read_bytes(),
              "it was applied already: nothing is tried here")
        node.start(p.new)
        is_whole(node, records, versions, who)


def data_converts_to_sorted_runs_whole(p):
    """Only after the level is raised, and although the node is killed meanwhile."""
    def runs():
        return sorted((node.root / "data/store").glob("run.*"))
    with One(p) as node:
        said = filled(node, 3)
        equal(node.end(), 0, "status of the released quoitd")
        with open(node.root / "quoit.yaml", "a") as file:
            file.write("sorted-runs: always\n")
        node.start(p.new)
        is_whole(node, *said)
        if p.release.level < 6:
            equal(runs(), [], "sorted runs before the upgrade")
            node.run("admin", "upgrade", "6", "--yes")
        wait_until("it converts", runs)
        node.end(signal.SIGKILL)
        node.start(p.new)
        is_whole(node, *said)
        node.run("admin", "compact")
        is_whole(node, *said)


def the_released_daemon_refuses_a_newer_format(p):
    """Or serves what today's has left, as every release must that knows levels."""
    with One(p) as node:
        said = filled(node, 3)
        node.end()
        before = node.format()
        node.start(p.new)
        node.end()
        if node.format() == before or p.release.level > 1:
            node.start(p.old)
            is_whole(node, *said)
            return
        began = len(node.told())
        node.begin(p.old)
        equal(node.process.wait(START_S), 1, "exit code of the released quoitd")
        has(node.told()[began:], "newer")
        node.start(p.new)
        is_whole(node, *said)


# ---- three nodes -----------------------------------------------------------------------------


def data_of_three_nodes_opens_whole(p):
    """One was stopped, two were killed. Their ring has changed since it was made."""
    cluster = rig.cluster(3, programs=(p.old.quoitd, p.old.quoit), partitions=None)

    def client(i):
        return Client(p.pb, ("127.0.0.1", cluster.clients[i]), 60)

    def healthy():
        return all(cluster.quoit(i, "admin", "status", "--check", "-q").returncode == 0
                   for i in range(3))

    def jobs():
        return json.loads(cluster.quoit(0, "admin", "jobs", "-o", "json").stdout)
    with cluster:
        wait_until("all of the release serve and are well", healthy)
        done = cluster.quoit(0, "admin", "weight", "n1", "2", "--yes")
        equal(done.returncode, 0, f"admin weight: {done.stderr}: exit code")
        records, before = shapes(4), jobs()
        with client(0) as c:
            versions, who = write(c, records), identity(c)
        cluster.stop([0])
        cluster.stop([1, 2], signal.SIGKILL)
        cluster.quoitd, cluster.command = p.new.quoitd, p.new.quoit
        cluster.start()
        wait_until("all of them serve and are well", healthy)
        nothing_lost(lost_in_json(before["jobs"], jobs()["jobs"], exact=True), "jobs")
        for i in range(3):
            with client(i) as c:
                equal(identity(c)[2:], who[2:], f"ring of n{i}")
                compare(c, records, versions)
