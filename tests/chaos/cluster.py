"""cluster: the nodes of a trial, the faults of their processes, and probes of their health.

Each start is a rig.Process. A node has a command line of its own, because faults change it: `wrap`
puts words before it (to enter a network namespace), `env` is added to its environment (for a clock
of its own), and a start may name another data directory.
"""

import ctypes
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "e2e/common"))
import rig  # noqa: E402
from client import Client, QuoitError  # noqa: E402
from harness import START_S, comes_true, free_ports  # noqa: E402
from load import Failed  # noqa: E402
from processes import suspend  # noqa: E402

READY = 1  # ring.proto: slot_state
LIBC = ctypes.CDLL(None)
PR_SET_PDEATHSIG = 1


def die_with_parent():
    """In the child, before exec."""
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def wait_until(what, condition, seconds=START_S):
    if not comes_true(condition, seconds):
        raise Failed(f"{what}: not within {seconds:.0f} s")


class Node:
    def __init__(self, cluster, index, host, ports):
        self.cluster, self.index, self.name = cluster, index, f"n{index + 1}"
        self.host, (self.client_port, self.peer_port) = host, ports
        self.data = cluster.directory / self.name
        self.log_path = cluster.directory / f"{self.name}.log"
        self.wrap, self.env, self.options = [], {}, []
        self.process = None

    def command(self, *options, data=None):
        """The variables do not reach the wrapper, which may hang on what they preload."""
        return [*self.wrap, "env", *(f"{name}={value}" for name, value in self.env.items()),
                str(self.cluster.quoitd), "--data", str(data or self.data),
                "--name", self.name, "--listen", f"{self.host}:{self.client_port}",
                "--peer-listen", f"{self.host}:{self.peer_port}", "--http-listen", "off",
                *self.cluster.options, *self.options,
                *map(str, options)]

    def start(self, *options, data=None):
        """Begins a process; it may not serve yet."""
        return self.start_command(self.command(*options, "--cluster", self.cluster.list, data=data))

    def start_command(self, command):
        self.log_began = self.log_path.stat().st_size if self.log_path.exists() else 0
        self.process = rig.Process(command, self.log_path, partitions=self.cluster.n_partitions)
        return self

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def check_runs(self):
        if not self.runs():
            raise Failed(f"{self.name} has ended by itself (status "
                         f"{self.process and self.process.returncode}):\n{self.tail()}")

    def kill(self):
        if self.process is not None:
            self.process.end()
            # A node that was drained or replaced ends by itself, at any time.
            self.process.was_found_dead &= self.process.returncode != 0

    def terminate(self):
        """SIGTERM, which must end it with 0."""
        self.process.terminate()
        try:
            status = self.process.wait()
        except subprocess.TimeoutExpired:
            self.kill()
            raise Failed(f"{self.name} does not obey SIGTERM:\n{self.tail()}") from None
        if status != 0:
            raise Failed(f"{self.name} ends with {status} after SIGTERM:\n{self.tail()}")

    def suspend(self):
        suspend(self.process.pid, wait_until)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def ended(self, seconds=START_S):
        """The status with which it ends by itself, or None if it does not."""
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            return None

    def log(self, start=0):
        if not self.log_path.exists():
            return ""
        return self.log_path.read_bytes()[start:].decode(errors="replace")

    def lines(self, text, *parts, start=0):
        """Lines of the log with this message and these parts."""
        return [line for line in self.log(start).splitlines()
                if f'msg="quoitd: {text}"' in line and all(p in line for p in parts)]

    def new_lines(self, text, *parts):
        """The same, of the process that was started last."""
        return self.lines(text, *parts, start=self.log_began)

    def tail(self, n=15):
        return "\n".join(f"    | {line}" for line in self.log().splitlines()[-n:])

    def client(self, timeout_s=rig.TIMEOUT_S):
        return Client(self.cluster.pb, (self.host, self.client_port), timeout_s, self.cluster.tls,
                      deadline_ms=int(timeout_s * 900))

    def _tries(self, ask):
        self.check_runs()
        try:
            with self.client(timeout_s=3.0) as c:
                return ask(c)
        except (OSError, QuoitError):
            return False

    def serves(self):
        """Has it a ring?"""
        return self._tries(lambda c: c.ping().serving)

    def stores(self, level=2):
        """Does a write through it, at quorum unless told otherwise, find an answer?"""
        return self._tries(lambda c: c.put(b"chaos-probe", b"", level=level, deadline_ms=2000))

    def reads(self, level=2):
        return self._tries(lambda c: c.get(b"chaos-probe", level=level, deadline_ms=2000))

    def wait_stores(self, level=2, seconds=START_S):
        """Returns how long that took."""
        began = time.monotonic()
        wait_until(f"{self.name} stores", lambda: self.stores(level), seconds)
        return time.monotonic() - began


class Cluster:
    def __init__(self, quoitd, pb, directory, n, hosts=None, options=(), n_partitions=None):
        """hosts: an address per node, which then uses the default ports; else all on loopback."""
        self.quoitd, self.pb = Path(quoitd).resolve(), pb
        self.n_partitions = n_partitions
        self.directory, self.options = Path(directory), list(options)
        self.directory.mkdir(parents=True, exist_ok=True)
        self.tls = None  # the ssl.SSLContext of its clients, if the nodes have TLS
        ports = [7400, 7401] * n if hosts else sorted(free_ports(2 * n))
        self.nodes = [Node(self, i, hosts[i] if hosts else "127.0.0.1", ports[2 * i:2 * i + 2])
                      for i in range(n)]
        self.list = ",".join(f"{node.host}:{node.peer_port}" for node in self.nodes)

    @property
    def names(self):
        return [node.name for node in self.nodes]

    @property
    def addresses(self):
        return [(node.host, node.client_port) for node in self.nodes]

    def start(self):
        for node in self.nodes:
            node.start()
        self.wait_whole()

    def wait_whole(self, seconds=START_S):
        """Until each node, asked itself, writes to and reads from every replica. Returns how long
        that took."""
        began = time.monotonic()
        for node in self.nodes:
            wait_until(f"{node.name} reaches all replicas", lambda n=node: n.stores(level=3),
                       seconds)
        return time.monotonic() - began

    def wait_equal(self, seconds, members=None):
        """Until the hash trees of all replicas of each partition are equal, while nobody writes.
        Returns how long that took."""
        began = time.monotonic()
        wait_until("the replicas' trees are equal", lambda: not self.differing(members), seconds)
        return time.monotonic() - began

    def differing(self, members=None):
        """Partitions whose replicas differ, or could not all be asked."""
        told = []
        for node in members or self.nodes:
            with node.client() as c:
                told.append(c.digests())
                ring = c.ring()
        held = [sum(p in digests for digests in told) for p in range(ring.n_partitions)]
        return [p for p in range(ring.n_partitions)
                if held[p] != sum(1 for s in range(ring.n_slots)
                                  if ring.slot_state[p * ring.n_slots + s] == READY)
                or len({digests[p] for digests in told if p in digests}) != 1]

    def others(self, *nodes):
        return [node for node in self.nodes if node not in nodes]

    def stop(self):
        """As an operator would."""
        for node in self.nodes:
            if node.runs():
                node.terminate()

    def remove(self):
        """Leaves no process and no data, whatever has happened. The logs stay."""
        for node in self.nodes:
            node.kill()
        for path in self.directory.iterdir():
            shutil.rmtree(path, ignore_errors=True)
