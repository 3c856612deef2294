"""sites: the real clusters, the commands that run against them, and what they show."""

import json
import re
import shlex
import shutil
import signal
import subprocess
import time
from pathlib import Path

import rig
from harness import START_S, check, wait_until
from state import CLOSED, READ_ONLY, TENANTS, WRITABLE, Fact
from two_clusters import OWN_BUCKET

BALLAST = "ballast"  # the bucket that fills a disk. The model does not know it
BUILT_IN = {"root", "admin", "monitor", "reader", "writer"}
WAITS = re.compile(r"^voluntary_ctxt_switches:\s*(\d+)", re.M)
PROGRESS_POLL_S = 0.002


def now_ms():
    return time.time_ns() // 10**6


class Site(rig.Cluster):
    """A cluster with a name: $A, $B or $C in the story."""

    def __init__(self, name, n, **settings):
        super().__init__(n, **settings)
        self.name, self.absent = name, set()  # absent: nodes that are down or hang
        self.definitions = None, {}  # a ring, and the facts that change only with it

    def node_name(self, i):
        return f"{self.name.lower()}{i}"

    @property
    def present(self):
        return [i for i in self.nodes(None) if i not in self.absent]

    @property
    def asked(self):
        return self.present[0]

    def form(self):
        super().form()
        self.wait_healthy()

    def ask(self, line):
        return self.quoit(self.asked, *line.split())

    def node_status(self, i):
        return next((n for n in self.status(self.asked).get("nodes", [])
                     if n["node"] == self.node_name(i)), {})

    def files_in_status(self, i):
        """Those in the node's directory that a problem or note names."""
        told = str(self.status(i)["problems"])
        return [file for file in self.data(i).iterdir() if file.is_file() and file.name in told]

    def wait_seen(self, nodes, is_up):
        """Until each node that runs knows whether these are up."""
        names = set(map(self.node_name, nodes))
        states = {"up"} if is_up else {"down", "stopped", "unheard"}
        for i in self.present:
            self.wait_node(i, f"sees {sorted(names)} as {min(states)}", lambda: names <= {
                n["node"] for n in self.status(i).get("nodes", []) if n["state"] in states})

    def take_down(self, nodes, number):
        self.absent |= set(nodes)
        if number == signal.SIGSTOP:
            for i in nodes:
                self.processes[i].send_signal(number)
        else:
            self.stop(nodes, number)

    def bring_up(self, nodes):
        for i in nodes:
            if i in self.running():
                self.processes[i].send_signal(signal.SIGCONT)
            else:
                self.start([i])
        self.absent -= set(nodes)
        self.definitions = None, {}

    def while_stopped(self, change):
        """Calls change(a node's directory) for each node, while all are stopped."""
        everyone = list(self.nodes(None))
        self.take_down(everyone, signal.SIGTERM)
        for i in everyone:
            change(self.data(i))
        self.bring_up(everyone)
        self.wait_healthy()

    def copy_to(self, folder):
        self.while_stopped(lambda data: copy(data, folder / data.name))

    def put_back(self, folder):
        self.while_stopped(lambda data: copy(folder / data.name, data))

    def wait_same_ring(self):
        if len(self.present) > 1:
            wait_until(f"the nodes of {self.name} have the same ring",
                       lambda: len({self.ring_epoch(i) for i in self.present}) == 1)

    def ring_epoch(self, i):
        with self.client(i) as c:
            return c.ring().epoch

    # ---- facts, as state.facts_of gives them for the model

    def look(self):
        """Returns the status, and the facts. A failure to read stands in place of a value."""
        self.wait_same_ring()
        status = self.status(self.asked)
        check(status, f"{self.name} has no status")
        buckets = {b["id"]: b["bucket"] for b in status["buckets"]
                   if b["bucket"] not in (OWN_BUCKET, BALLAST)}
        ring = status["epoch"], status["verdict"], status["nodes_up"]
        if ring != self.definitions[0]:
            tenants = self.tenants(buckets.values())
            is_sure = set(tenants.values()) <= {WRITABLE, READ_ONLY, CLOSED}
            self.definitions = ring if is_sure else None, self.access(buckets) | tenants
        facts = {Fact(self.name, "setting", "trash"): "on" if status["trash_ms"] else "off"}
        facts |= {Fact(self.name, "bucket", b["bucket"]): b["kind"]
                  for b in status["buckets"] if b["id"] in buckets}
        for bucket in buckets.values():
            done = self.ask(f"export -q -b {bucket}")
            rows = [("*", done.stderr)] if done.returncode else [
                line.split("\t") for line in done.stdout.splitlines()]
            facts |= {Fact(self.name, "record", key, bucket): value for key, value in rows}
        return status, facts | self.definitions[1]

    def access(self, buckets):
        facts = {Fact(self.name, "user", u["user"]): sorted(u["roles"])
                 for u in self.told("admin user list")["users"] if u["user"] not in BUILT_IN}
        for role in self.told("admin role list")["roles"]:
            if role["role"] not in BUILT_IN:
                facts[Fact(self.name, "role", role["role"])] = "present"
                facts |= {Fact(self.name, "grant", role["role"], g["bucket"]): ",".join(g["rights"])
                          for g in role["grants"] if g["bucket_id"] in buckets}
        return facts

    def tenants(self, buckets):
        """Whether a tenant is writable is tried, by deleting a key that nobody writes."""
        closed = {(p["bucket"], p["keys"]) for p in self.told("admin partitions")["partitions"]
                  if p["closed"]}
        facts = {}
        for bucket in buckets:
            done = self.ask(f"del -o jsonl -b {bucket} " + " ".join(f"{t}:probe" for t in TENANTS))
            errors = {row["key"]: row.get("error")
                      for row in map(json.loads, done.stdout.splitlines())}
            for tenant in TENANTS:
                error = errors.get(f"{tenant}:probe", done.stderr)
                facts[Fact(self.name, "tenant", tenant, bucket)] = CLOSED if (
                    bucket, tenant) in closed else {None: WRITABLE, "STANDBY": READ_ONLY}.get(
                        error, error)
        return facts


def copy(source, target):
    shutil.rmtree(target, ignore_errors=True)
    subprocess.run(["cp", "-a", "--reflink=never", "--sparse=always", source, target], check=True)


class Tool(rig.Process):
    """One run of `quoit`, in the folder `home`. In its line, $A stands for that site's nodes."""

    def __init__(self, sites, home, line, stdin="", variables=None):
        words = [",".join(map(sites[w[1:]].address, sites[w[1:]].present)) if w[0] == "$" else w
                 for w in shlex.split(line)]
        self.line, self.sites, self.out = line, sites, rig.scratch() / "out"
        self.out.with_name("in").write_text(stdin)
        with open(self.out, "w") as out, open(self.out.with_name("in")) as source:
            super().__init__([sites["A"].command, *words], self.out.with_name("errors"),
                             rig.ENV | (variables or {}), stdin=source, stdout=out, cwd=home)

    def said(self):
        return self.out.read_text() + self.log.read_text()

    def rows(self):
        """The whole lines of -o jsonl."""
        return [json.loads(line) for line in self.out.read_text().split("\n")[:-1]]

    def finish(self):
        """Returns the exit code. The story has the output, so the rig need not keep it."""
        code = self.wait(START_S)
        if code not in rig.process.CRASHES:
            rig.process.watched.remove(self)
        return code

    def n_waits(self):
        """How often it has waited, mostly for a reply. Unlike the time, that measures its progress
        on a busy machine too."""
        try:
            return sum(int(WAITS.search(thread.read_text())[1])
                       for thread in Path(f"/proc/{self.pid}/task").glob("*/status"))
        except (FileNotFoundError, ProcessLookupError):  # a thread has just ended
            return 0

    def kill_after(self, n_waits):
        """Unless it ends before. Returns the exit code."""
        deadline = time.monotonic() + START_S
        while self.poll() is None and self.n_waits() < n_waits and time.monotonic() < deadline:
            time.sleep(PROGRESS_POLL_S)
        self.may_end = True
        self.kill()
        return self.finish()
