"""nodes: a cluster of real processes, each with its directory, log and ports.

    with Nodes((quoitd, quoit), scratch directory) as c:
        c.stop([0], signal.SIGKILL)
        c.start([0])
"""

import json
import os
import signal
import subprocess
import tempfile
from pathlib import Path

from harness import START_S, check, equal, free_ports, wait_until

WAIT_S = START_S


class Nodes:
    host = "127.0.0.1"

    def __init__(self, programs, scratch, n=3):
        self.quoitd, self.command = programs
        self.clients, self.peers = free_ports(n), free_ports(n)
        self.processes = [None] * n
        self.root = Path(tempfile.mkdtemp(dir=scratch))

    def __enter__(self):
        self.start()
        self.all_have(1)
        return self

    def __exit__(self, *_):
        for p in self.processes:
            if p and p.poll() is None:
                p.kill()
                p.wait()

    def nodes(self, nodes):
        return range(len(self.processes)) if nodes is None else nodes

    def data(self, i):
        return self.root / f"n{i}"

    def add(self):
        """Room for one more, which joins."""
        self.clients += free_ports(1)
        self.peers += free_ports(1)
        self.processes.append(None)
        return len(self.processes) - 1

    def options(self, _):
        """More options of node i, which override the others."""
        return []

    def environment(self, _):
        return os.environ

    def start(self, nodes=None, how=None):
        """how: options in place of --cluster."""
        how = how or ["--cluster", ",".join(f"{self.host}:{p}" for p in self.peers)]
        for i in self.nodes(nodes):
            with open(self.root / f"n{i}.log", "ab") as log:
                self.processes[i] = subprocess.Popen(
                    [str(self.quoitd), "--data", str(self.data(i)), "--name", f"n{i}",
                     "--listen", f"{self.host}:{self.clients[i]}",
                     "--peer-listen", f"{self.host}:{self.peers[i]}", "--http-listen", "off",
                     "--workers", str(i % 2 + 1), "--map-size", "1GiB", *how, *self.options(i)],
                    stdout=log, stderr=log, stdin=subprocess.DEVNULL, env=self.environment(i))

    def stop(self, nodes=None, number=signal.SIGTERM):
        for i in self.nodes(nodes):
            self.processes[i].send_signal(number)
        for i in self.nodes(nodes):
            status = self.processes[i].wait(START_S)
            if number == signal.SIGTERM:
                equal(status, 0, f"status of n{i}")

    def quoit(self, i, *args, stdin=None):
        clean = {k: v for k, v in os.environ.items() if not k.startswith("QUOIT_")}
        return subprocess.run([str(self.command), "-e", f"{self.host}:{self.clients[i]}", *args],
                              capture_output=True, text=True, timeout=START_S, env=clean,
                              input=stdin)

    def status(self, i):
        """{}: it does not say."""
        p = self.quoit(i, "admin", "status", "-o", "json")
        try:
            return json.loads(p.stdout)
        except ValueError:
            return {}

    def epoch(self, i):
        return self.status(i).get("epoch", 0)

    def identity(self, i):
        return json.loads((self.data(i) / "quoit.json").read_text())

    def join(self, i, *by):
        self.start([i], ["--join", ",".join(f"{self.host}:{self.peers[k]}" for k in by)])

    def wait_candidates(self, names, nodes=None):
        def seen(i):
            told = self.status(i)
            return told and sorted(m["node"] for m in told["candidates"] if m["state"] == "up")
        for i in self.nodes(nodes):
            wait_until(f"n{i} sees the candidates {names}", lambda: seen(i) == names, WAIT_S)

    def all_have(self, epoch, nodes=None):
        for i in self.nodes(nodes):
            check(self.processes[i].poll() is None, f"n{i} has ended:\n{self.log(i)}")
            wait_until(f"n{i} serves epoch {epoch}", lambda: self.epoch(i) == epoch,
                       WAIT_S)

    def log(self, i):
        return (self.root / f"n{i}.log").read_text(errors="replace")
