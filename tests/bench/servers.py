"""servers: starts and stops what the benchmarks measure, on loopback, and reads its CPU time."""
import contextlib
import mmap
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import time

TOOLS = pathlib.Path(__file__).resolve().parents[2] / "build/tools"  # see scripts/setup
TICKS = os.sysconf("SC_CLK_TCK")
MAP_LOCKED = 0x2000  # of mmap(2) on x86 and Arm; Python has no name for it
KEYS = 100_000
VALUE = 100
CLIENTS = 50
SETTLE_S = 8  # what was loaded is moved to its place once nothing has come for five seconds


def free_ports(n):
    """Ports that are free now; the sockets are held until all are known."""
    socks = [socket.socket() for _ in range(n)]
    for s in socks:
        s.bind(("127.0.0.1", 0))
    ports = [s.getsockname()[1] for s in socks]
    for s in socks:
        s.close()
    return ports


def cpu_seconds(pids):
    """User and system time, with that of ended children: Redis rewrites its file in one. A
    process's own is read from its clock, because /proc tells it only in steps of 10 ms."""
    total = 0
    for pid in pids:
        with open(f"/proc/{pid}/stat") as f:
            fields = f.read().rsplit(")", 1)[1].split()
        clock = ~pid << 3 | 2  # what clock_getcpuclockid() returns on Linux
        total += time.clock_gettime(clock) + (int(fields[13]) + int(fields[14])) / TICKS
    return total


def wait_until(what, check, seconds=20):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if check():
            return
        time.sleep(0.02)
    sys.exit(f"bench: {what} did not come up in {seconds} s")


class Server:
    """Processes started for one case; stopped and removed with it."""

    running = []

    def __init__(self, directory):
        Server.running.append(self)
        self.directory = directory
        self.processes = []
        self.locked = []

    def start(self, argv, executable=None):
        log = open(os.path.join(self.directory, f"log{len(self.processes)}"), "w")
        self.processes.append(subprocess.Popen(argv, executable=executable, stdout=log, stderr=log,
                                               cwd=self.directory))

    def pids(self):
        return [p.pid for p in self.processes]

    def read_files(self):
        """Brings them into the page cache, which a virtual machine may empty while nobody reads."""
        for folder, _, names in os.walk(self.directory):
            for name in names:
                with contextlib.suppress(FileNotFoundError), open(f"{folder}/{name}", "rb") as f:
                    while f.read(1 << 20):
                        pass

    def lock_data_files(self):
        """Keeps them in the page cache, if this process may lock that much memory."""
        for path in pathlib.Path(self.directory).rglob("data.mdb"):
            with contextlib.suppress(OSError), open(path, "rb") as f:
                self.locked.append(mmap.mmap(f.fileno(), 0, mmap.MAP_SHARED | MAP_LOCKED,
                                             mmap.PROT_READ))

    def stop(self):
        self.locked.clear()
        for p in self.processes:
            p.send_signal(signal.SIGTERM)
        for p in self.processes:
            try:
                p.wait(10)
            except subprocess.TimeoutExpired:
                p.kill()
                p.wait()


def stop_all():
    while Server.running:
        Server.running.pop().stop()


def find_redis():
    """Redis is one program under two names; the second is in redis-tools, which starts no service.
    Valkey's packages link both names to Valkey."""
    found = (shutil.which(name, path=folder) for name in ("redis-server", "redis-check-rdb")
             for folder in os.get_exec_path())
    return next((path for path in found
                 if path and "valkey" not in os.path.basename(os.path.realpath(path))), None)


def find_tool(name, folder="."):
    return shutil.which(name, path=TOOLS / folder) or shutil.which(name)


# The stores that quoit is compared with, and their programs; None where there is none.
PROGRAMS = {"redis": find_redis(), "valkey": find_tool("valkey-server", "valkey/bin"),
            "kvrocks": find_tool("kvrocks", "kvrocks/bin"), "etcd": find_tool("etcd")}


def program(store):
    return PROGRAMS[store] or sys.exit(f"bench: {store} is missing: run `scripts/setup bench`")


def resp_argv(store, durable):
    """Durable: a write is synced before it is answered. All else is the store's default."""
    switch = "yes" if durable else "no"
    if store == "kvrocks":
        return ["kvrocks", "--rocksdb.write_options.sync", switch]
    return [f"{store}-server", "--save", "", "--appendonly", switch, "--appendfsync", "always"]


def start_resp(directory, store, durable):
    port = str(free_ports(1)[0])
    server = Server(directory)
    server.start(resp_argv(store, durable) + ["--bind", "127.0.0.1", "--port", port,
                                              "--dir", directory], executable=program(store))
    wait_until(store, lambda: subprocess.run(
        ["redis-cli", "-p", port, "ping"], capture_output=True).stdout == b"PONG\n")
    return server, port


def start_etcd(directory):
    ports = free_ports(6)
    urls = [f"http://127.0.0.1:{port}" for port in ports]
    members = ",".join(f"e{i}={urls[3 + i]}" for i in range(3))
    server = Server(directory)
    for i in range(3):
        server.start([program("etcd"), "--name", f"e{i}", "--data-dir", f"{directory}/e{i}",
                      "--listen-client-urls", urls[i], "--advertise-client-urls", urls[i],
                      "--listen-peer-urls", urls[3 + i], "--initial-cluster", members,
                      "--initial-advertise-peer-urls", urls[3 + i], "--log-level", "error"])
    return server, ",".join(str(port) for port in ports[:3])


def start_quoit(directory, build, n, with_http=False, options=()):
    ports = free_ports(3 * n)
    peers = ",".join(f"127.0.0.1:{p}" for p in ports[n:2 * n])
    server = Server(directory)
    server.http_ports = ports[2 * n:] if with_http else []
    for i in range(n):
        argv = [os.path.join(build, "server/quoitd"), "--data", os.path.join(directory, f"n{i}"),
                "--name", f"n{i}", "--listen", f"127.0.0.1:{ports[i]}",
                "--peer-listen", f"127.0.0.1:{ports[n + i]}", "--map-size", "4GiB",
                "--http-listen", f"127.0.0.1:{ports[2 * n + i]}" if with_http else "off"]
        if n > 1:
            argv += ["--cluster", peers]
        server.start([*argv, *options])
    endpoints = ",".join(f"127.0.0.1:{p}" for p in ports[:n])
    quoit = os.path.join(build, "client/quoit")
    for p in ports[:n]:
        wait_until("quoitd", lambda: subprocess.run(
            [quoit, "--endpoints", f"127.0.0.1:{p}", "--timeout", "1s", "put", "ready", "1"],
            capture_output=True).returncode == 0)
    return server, endpoints


def run(argv, stdin=None):
    done = subprocess.run(argv, input=stdin, capture_output=True, text=True)
    if done.returncode:
        sys.exit(f"bench: {' '.join(argv)} failed:\n{done.stdout}{done.stderr}")
    return done.stdout
