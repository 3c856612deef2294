"""Nodes with TLS whose port for monitors is asked, for tests that take QUOITD QUOIT PROTO_DIR.

Importing this starts the test anew in a network namespace of its own.
"""

import base64
import contextlib
import http.client
import json
import re
import sys
import tempfile
from pathlib import Path

import rig
from client import load_schemas
from doors import OUTSIDE, enter_namespace
from harness import START_S, Skip, equal, free_ports, has, wait_until
from rig.certificates import context

NO_NETWORK = enter_namespace()
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-monitors-")
PB = load_schemas(Path(sys.argv[3]), Path(SCRATCH.name))
SECRET = "s3cret:with a colon, ä"


class Watched(rig.Cluster):
    """The monitors' ports are off loopback, unless `monitors_at` says otherwise."""

    def __init__(self, n=1, monitors_at=OUTSIDE, more=()):
        if NO_NETWORK:
            raise Skip(NO_NETWORK)
        super().__init__(n, tls=True, more=more)
        self.monitors = [(monitors_at, port) for port in free_ports(n)]
        for i in range(n):
            self.certify(i, folder=self.root / f"tls-n{i}")

    def certify(self, i, authority=None, **options):
        return (authority or self.authority).node(f"n{i}", [self.host, OUTSIDE], **options)

    def options(self, i):
        return [*super().options(i), "--http-listen", "%s:%d" % self.monitors[i],
                "--audit-log", str(self.root / f"audit-{i}")]

    def https(self, user=None, i=0, source=OUTSIDE, tls=None):
        return contextlib.closing(http.client.HTTPSConnection(
            *self.monitors[i], context=tls or context(self.folder_of(user)), timeout=START_S,
            source_address=(source, 0)))

    def http(self):
        return contextlib.closing(http.client.HTTPConnection(*self.monitors[0], timeout=START_S))

    def get(self, user=None, path="/metrics", login=None, **options):
        with self.https(user, **options) as conn:
            return ask(conn, path, login)

    def metric(self, name, i=0):
        return metric(self.get("root", i=i)[1], name)

    def audit(self):
        lines = (self.root / "audit-0").read_text().splitlines(keepends=True)
        return [json.loads(line) for line in lines if line.endswith("\n")]

    def wait_audit(self, **fields):
        wait_until(f"an entry with {fields}",
                   lambda: any(fields.items() <= entry.items() for entry in self.audit()))

    def order(self, name, **fields):
        with self.client(0) as root:
            self.all_reach(root.access(name, **fields).epoch)


def basic(login):
    return "Basic " + base64.b64encode(":".join(login).encode()).decode()


def ask(conn, path="/metrics", login=None):
    conn.request("GET", path, headers={"Authorization": basic(login)} if login else {})
    answer = conn.getresponse()
    return answer.status, answer.read().decode(), answer.headers


def metric(page, name):
    found = re.search(rf"^{re.escape(name)} (\S+)$", page, re.M)
    return found and float(found[1])


def says(answer, status, words):
    equal(answer[0], status, f"status with `{answer[1][:300]}`")
    has(answer[1], words)
