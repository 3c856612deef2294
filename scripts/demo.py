"""The story of scripts/demo: one node, a real data set, two more nodes, one kill -9, a fourth node
in the place of the first, a range bucket that splits and spreads, a query, and a comparison
after each.

Every figure that it prints is measured in this run. What counts as lost is decided here, outside
the system under test: the driver keeps the source file and the list of writes that the command
reported as stored, and compares both with what `quoit export` reads through each node. A write
whose outcome the command calls unknown is not counted as acknowledged; it is repeated, as a real
program would.

Nothing is left behind: nodes die with this process (also when it is killed with -9), data is
removed in every exit path, and all files stay under build/demo. --keep asks for the opposite.
"""

import collections
import ctypes
import fcntl
import http.client
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
QUOITD = ROOT / "build/server/quoitd"
QUOIT = ROOT / "build/client/quoit"
DEMO = ROOT / "build/demo"
PIDS = DEMO / "pids"
FAILED_LOGS = ROOT / "build/demo-logs"
LOCK = ROOT / "build/demo.lock"
SOURCE = Path("/usr/share/unicode/UnicodeData.txt")

NODES = 3             # replicas of each key, and nodes at a time until the last one joins
FIRST_PORT = 7400
GATEWAY_PORT = 7480
PORTS = 3 * (NODES + 2)   # of each for clients, other nodes and monitors
START_S = 30          # a node that does not answer after this long has failed
STOP_S = 15           # a SIGTERM not obeyed after this long is a bug, and ends in SIGKILL
BATCH = 4000          # records per import of the load: long enough that kill -9 falls into one
REPEATS_MAX = 10      # a load whose writes are still refused after so many batches has failed
LOAD_AFTER_KILL_S = 3
WITHOUT_S = 5
ROUND_S = 0.2         # of the steward, whose default of 10 s suits larger buckets
# Less than most disks have free, so that a node's fill is that of its map. The steward moves
# nothing to a node that is 80 % full, as many a user's disk is.
MAP_SIZE = "4GiB"
SPLIT_KIB = 384       # the data set then needs about eight partitions
SPLIT_BATCH = 2000    # records per round of the steward, so that it works during the import
COLUMNS = ["code", "name", "category", "combining"]   # the first fields of the data set
QUESTION = """SELECT category, count(*) FROM unicode
    WHERE combining > 0 GROUP BY category ORDER BY category"""

EXIT_NOT_FOUND = 3
EXIT_PARTIAL = 10


class Failed(Exception):
    """The demo's verdict is no: the sentence says why."""


class Interrupted(Exception):
    """Ctrl-C, or a request to stop."""


# ---- what the user sees ---------------------------------------------------------------------

class Screen:
    """One line per step: on a terminal what is being done, and in the end what came of it."""

    def __init__(self, steps):
        self.steps, self.step, self.head = steps, 0, ""
        self.tty = sys.stdout.isatty()

    def start(self, name, text):
        self.step += 1
        self.head = f"  {self.step}/{self.steps}  {name:<8} "
        self.began = time.monotonic()
        self.progress(text)

    def progress(self, text):
        if self.tty:
            print(f"\r\033[K{self.head}{text}", end=" ", flush=True)

    def done(self, text):
        clear = "\r\033[K" if self.tty else ""
        print(f"{clear}{self.head}{text}  ({time.monotonic() - self.began:.1f} s)", flush=True)
        self.head = ""

    def show(self, text):
        """What a command prints, above the line of the step."""
        if self.tty:
            print("\r\033[K", end="")
        print("".join(f"       {line}".rstrip() + "\n" for line in text.splitlines()), flush=True)

    def broken_off(self):
        """Leaves the line of a step that was not done."""
        if self.head:
            print("" if self.tty else self.head + "...", flush=True)


def number(n):
    return f"{n:,.0f}"


def took(job):
    return f"{(job['ended_ms'] - job['begun_ms']) / 1000:.1f}"


def duration(us):
    """A latency in microseconds, in the unit that reads best."""
    return f"{us / 1000:.1f} ms" if us < 100_000 else f"{us / 1000:.0f} ms"


# ---- nodes ----------------------------------------------------------------------------------

LIBC = ctypes.CDLL(None)
PR_SET_PDEATHSIG = 1


def die_with_parent():
    """In the child, before exec: a SIGTERM when the demo is gone, however it went."""
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGTERM)


class Server:
    def __init__(self, name: str) -> None:
        self.name, self.log = name, DEMO / f"{name}.log"
        self.process: subprocess.Popen[bytes] | None = None

    def spawn(self, command: list[str | Path], keep: bool) -> None:
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True, preexec_fn=None if keep else die_with_parent)

    def check_alive(self):
        if self.process.poll() is not None:
            raise Failed(f"{self.name} ended by itself (exit {self.process.returncode}):\n"
                         + tail(self.log))

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        """SIGTERM; true if it ended by itself with 0."""
        if self.process is None or self.process.poll() is not None:
            return True
        self.process.terminate()
        try:
            return self.process.wait(STOP_S) == 0
        except subprocess.TimeoutExpired:
            self.kill()
            return False


class Node(Server):
    def __init__(self, index, port):
        super().__init__(f"n{index + 1}")
        self.client = f"127.0.0.1:{port}"
        self.peer = f"127.0.0.1:{port + 1}"
        self.http = f"127.0.0.1:{port + 2}"
        self.data = DEMO / self.name

    def start(self, keep, join=None):
        command = [QUOITD, "--data", self.data, "--name", self.name, "--listen", self.client,
                   "--peer-listen", self.peer, "--http-listen", self.http,
                   "--steward-every", f"{ROUND_S * 1000:.0f}ms", "--map-size", MAP_SIZE]
        command += ["--join", join.peer] if join else []
        self.spawn(command, keep)


class Gateway(Server):
    def start(self, nodes: list[Node]) -> None:
        self.endpoints = "--endpoints=" + ",".join(n.client for n in nodes)
        port = GATEWAY_PORT if port_free(GATEWAY_PORT) else 0
        self.spawn([QUOIT, "gateway", self.endpoints, f"--listen=127.0.0.1:{port}"], keep=True)
        wait_until([self], "the gateway serves", self.serves)

    def address(self) -> str:
        found = re.search(r"listening on http://(\S+)\n", self.log.read_text())
        return found[1] if found else ""

    def serves(self) -> bool:
        if not self.address():
            return False
        connection = http.client.HTTPConnection(self.address(), timeout=START_S)
        connection.request("GET", "/v1/buckets/unicode/keys/1F600", headers={"Connection": "close"})
        return connection.getresponse().status == 200


def tail(path, lines=15):
    text = path.read_text(errors="replace").splitlines()[-lines:]
    return "\n".join(f"    | {line}" for line in text)


def port_free(port):
    with socket.socket() as s:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            s.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def free_ports():
    """The first of PORTS neighbouring free ports, the default ones if they are."""
    for first in range(FIRST_PORT, FIRST_PORT + 1000, PORTS):
        if all(port_free(port) for port in range(first, first + PORTS)):
            return first
    raise Failed(f"no {PORTS} neighbouring free ports above {FIRST_PORT}")


# ---- the command ----------------------------------------------------------------------------

def quoit(nodes, *args, stdin=None, direct=False, ok=(0,)):
    """Runs the command against these nodes; returns the finished process."""
    command = [QUOIT, "--endpoints", ",".join(n.client for n in nodes)]
    command += ["--direct"] if direct else []
    # A group of its own, so that Ctrl-C ends this program first and it then ends the command.
    run = subprocess.run([*command, *args], input=stdin, capture_output=True, check=False,
                         start_new_session=True, preexec_fn=die_with_parent)
    if ok is not None and run.returncode not in ok:
        raise Failed(f"`quoit {' '.join(map(str, args))}` exits {run.returncode}:\n"
                     + run.stderr.decode(errors="replace").strip())
    return run


def wait_until(nodes, what, condition):
    """Polls a condition until it holds; fails when a node ends or START_S have passed."""
    deadline = time.monotonic() + START_S
    while not condition():
        for node in nodes:
            node.check_alive()
        if time.monotonic() > deadline:
            raise Failed(f"{what}: not after {START_S} s\n"
                         + "\n".join(f"{n.name}:\n{tail(n.log)}" for n in nodes))
        time.sleep(0.02)


def serves(node):
    """Does this node, asked itself, coordinate a quorum read?"""
    run = quoit([node], "get", "nothing-is-stored-here", direct=True, ok=None)
    return run.returncode == EXIT_NOT_FOUND


def stores(node):
    """Does this node, asked itself, coordinate a quorum write? A node that has just started waits
    until no version that it may have given out before lies ahead of its clock."""
    return quoit([node], "put", "probe", node.name, direct=True, ok=None).returncode == 0


def import_lines(nodes, lines, bucket="default"):
    """(summary, numbers of the lines that were not acknowledged)."""
    run = quoit(nodes, "-o", "json", "--max-errors", "10000", "import", "-b", bucket, "-",
                stdin=b"".join(lines), ok=(0, EXIT_PARTIAL))
    summary = json.loads(run.stdout)
    refused = {int(n.replace(b",", b"")) - 1
               for n in re.findall(rb"\bline ([\d,]+):", run.stderr)}
    if len(refused) != summary["errors"]:
        raise Failed(f"import reports {summary['errors']} errors and names {len(refused)} lines:\n"
                     + run.stderr.decode(errors="replace"))
    return summary, refused


def candidates(node):
    status = json.loads(quoit([node], "admin", "status", "-o", "json").stdout)
    return {c["node"] for c in status["candidates"] if c["state"] == "up"}


def partitions(nodes, bucket):
    told = json.loads(quoit(nodes, "admin", "partitions", bucket, "-o", "json").stdout)
    return told["partitions"]


def export(node, bucket="default"):
    return quoit([node], "export", "-b", bucket, direct=True).stdout.splitlines(keepends=True)


# ---- what must be true ----------------------------------------------------------------------

def load_source():
    """The data set as import lines: U+0041<TAB>the rest of the line."""
    lines = []
    for line in SOURCE.read_bytes().splitlines():
        code, _, rest = line.partition(b";")
        lines.append(b"U+" + code + b"\t" + rest + b"\n")
    if any(b"\\" in line or line.count(b"\t") != 1 for line in lines):
        raise Failed(f"{SOURCE} holds what import lines would have to escape")
    return lines


def differences(exported, source, writer):
    """Sentences about everything that is not as it must be."""
    kinds = collections.defaultdict(list)
    for line in exported:
        kinds[line[:2]].append(line)
    found = []
    if sorted(kinds[b"U+"]) != sorted(source):
        missing = set(source) - set(kinds[b"U+"])
        found.append(f"{number(len(missing))} of {number(len(source))} imported records are "
                     f"missing or differ, {len(kinds[b'U+'])} are there")
    if writer is not None:
        written = set(kinds[b"w/"])
        if len(written) != len(kinds[b"w/"]):
            found.append("a key of the load is exported twice")
        lost = writer.acknowledged - written
        if lost:
            found.append(f"{number(len(lost))} acknowledged writes of the load are lost, "
                         f"{min(lost)!r} first")
        if not written <= writer.sent:
            found.append("there are records that nobody wrote")
    return found


def compare(screen, nodes, source, writer=None):
    for node in nodes:
        screen.progress(f"comparing through {node.name} ...")
        found = differences(export(node), source, writer)
        if found:
            raise Failed(f"read through {node.name}: " + "; ".join(found))


class Writer(threading.Thread):
    """Load: imports batch after batch through all nodes and remembers what was acknowledged."""

    def __init__(self, nodes, before=None):
        super().__init__(daemon=True)
        self.nodes, self.ending, self.failure = list(nodes), threading.Event(), None
        self.sent = set(before.sent) if before else set()
        self.acknowledged = set(before.acknowledged) if before else set()
        self.first = len(self.sent)
        self.unknown, self.batches, self.longest_us = 0, 0, 0

    def run(self):
        try:
            again, repeats = [], 0
            while not self.ending.is_set() or again:
                again = self.batch(again)
                repeats = repeats + 1 if again else 0
                if repeats > REPEATS_MAX:
                    raise Failed(f"{len(again)} writes of the load find no answer")
        except Exception as error:  # handed to the main thread by end()
            self.failure = error

    def batch(self, again):
        first = len(self.sent)
        lines = again + [b"w/%08d\twritten under load, record %d\n" % (n, n)
                         for n in range(first, first + BATCH - len(again))]
        self.sent.update(lines)
        summary, refused = import_lines(self.nodes, lines)
        self.acknowledged.update(line for i, line in enumerate(lines) if i not in refused)
        self.longest_us = max(self.longest_us, summary["max_us"])
        self.unknown += len(refused)
        self.batches += 1
        return [lines[i] for i in sorted(refused)]

    def count(self):
        return len(self.acknowledged) - self.first

    def wait_batches(self, n):
        while self.batches < n and self.is_alive():
            time.sleep(0.01)

    def end(self):
        self.ending.set()
        self.join()
        if self.failure is not None:
            raise self.failure


# ---- the story ------------------------------------------------------------------------------

class Demo:
    def __init__(self, keep):
        self.keep = keep
        self.screen = Screen(11)
        self.source = load_source()
        first = free_ports()
        self.all = [Node(i, first + 3 * i) for i in range(NODES + 2)]
        self.nodes = self.all[:1]
        self.gateway = Gateway("gateway")
        self.writer = None

    def start(self):
        node = self.nodes[0]
        self.screen.start("start", "one node ...")
        node.start(self.keep)
        wait_until(self.nodes, "the node serves", lambda: serves(node) and stores(node))
        self.screen.done(f"{node.name} at {node.client}, alone")

    def load(self):
        self.screen.start("import", f"{SOURCE} ...")
        self.imported, refused = import_lines(self.nodes, self.source)
        if refused:
            raise Failed(f"{len(refused)} of {len(self.source)} records were refused")
        self.screen.done(f"{number(len(self.source))} records, from {SOURCE}")

    def change(self, *change):
        """Shows the plan, has the cluster changed, and shows how it comes on. What `admin` prints
        for the job."""
        self.screen.show(f"$ quoit admin {' '.join(change)}\n"
                         + quoit(self.nodes, "admin", *change, "--dry-run").stdout.decode())
        plan = json.loads(quoit(self.nodes, "admin", *change, "--yes", "--detach", "-o",
                                "json").stdout)
        while True:
            job = json.loads(quoit(self.nodes, "admin", "job", str(plan["job"]), "-o",
                                   "json").stdout)
            if job["state"] == "done":
                return job
            if job["state"] == "cancelled":
                raise Failed(f"job {plan['job']} was cancelled")
            done = job["slots"] - job["slots_left"]
            slots_have = "slot has" if job["slots"] == 1 else "slots have"
            self.screen.progress(f"quoit admin {' '.join(change)}: {number(done)} of "
                                 f"{number(job['slots'])} {slots_have} changed hands")
            time.sleep(0.05)

    def join(self, nodes):
        for node in nodes:
            node.start(self.keep, self.nodes[0])
        names = {node.name for node in nodes}
        wait_until(self.nodes + nodes, f"{', '.join(names)} join",
                   lambda: all(names <= candidates(node) for node in self.nodes))

    def under_load(self, *change):
        """The same while clients write."""
        self.writer = Writer(self.nodes, self.writer)
        self.writer.start()
        self.writer.wait_batches(1)
        job = self.change(*change)
        self.writer.end()
        return job

    def grow(self):
        new = self.all[1:NODES]
        self.screen.start("grow", f"{', '.join(n.name for n in new)} join ...")
        self.join(new)
        self.grown = self.under_load("add", *(n.name for n in new))
        self.nodes = self.all[:NODES]
        compare(self.screen, self.nodes, self.source, self.writer)
        names = " ".join(n.name for n in new)
        self.screen.done(f"`admin add {names}`, while writing: each key is on {NODES} nodes")

    def kill(self):
        victim = self.nodes[1]
        self.screen.start("kill -9", "writing ...")
        self.writer = Writer(self.nodes, self.writer)
        self.writer.start()
        self.writer.wait_batches(2)
        victim.kill()
        killed = time.monotonic()
        self.screen.progress(f"{victim.name} is dead; writing on ...")
        self.writer.wait_batches(self.writer.batches + 3)
        while time.monotonic() < killed + LOAD_AFTER_KILL_S and self.writer.is_alive():
            time.sleep(0.05)
        self.writer.end()
        self.killed = self.writer
        self.screen.done(f"{victim.name} under load: {number(self.writer.count())} writes "
                         "acknowledged")

    def go_on(self):
        alive = [self.nodes[0], self.nodes[2]]
        self.screen.start("without", f"{self.nodes[1].name}: reading and writing ...")
        run = quoit(alive, "-o", "json", "bench", "--reads", "60", "--keys", "10000",
                    "--duration", f"{WITHOUT_S}s")
        self.without = json.loads(run.stdout)
        if self.without["errors"] or self.without["not_found"]:
            raise Failed(f"with {self.nodes[1].name} dead: {self.without['errors']} errors and "
                         f"{self.without['not_found']} keys not found")
        compare(self.screen, alive, self.source, self.writer)
        self.screen.done(f"{self.nodes[1].name}: reads and writes go on; everything is there")

    def restart(self):
        node = self.nodes[1]
        self.screen.start("restart", f"{node.name} ...")
        began = time.monotonic()
        node.start(self.keep)
        wait_until(self.nodes, f"{node.name} serves again", lambda: serves(node) and stores(node))
        self.back_s = time.monotonic() - began
        self.screen.done(f"{node.name} serves again")

    def compare(self):
        self.screen.start("compare", "")
        compare(self.screen, self.nodes, self.source, self.writer)
        self.screen.done("through each node: every acknowledged record is there, and equal")

    def exchange(self):
        old, new = self.all[0], self.all[NODES]
        self.screen.start("exchange", f"{new.name} joins ...")
        self.join([new])
        self.exchanged = self.under_load("add", new.name, "drain", old.name)
        self.nodes = self.all[1:NODES + 1]
        if old.process.wait(STOP_S) != 0:
            raise Failed(f"{old.name} was drained and did not end with 0")
        compare(self.screen, self.nodes, self.source, self.writer)
        self.screen.done(f"`admin add {new.name} drain {old.name}`, while writing: {old.name} has "
                         "ended by itself")

    def show(self, *args):
        self.screen.show(f"$ quoit {' '.join(args)}\n" + quoit(self.nodes, *args).stdout.decode())

    def split(self):
        new = self.all[NODES + 1]
        self.screen.start("split", f"{new.name} joins ...")
        self.join([new])
        quoit(self.nodes, "admin", "add", new.name, "--yes")
        self.nodes = self.all[1:]
        self.show("admin", "bucket", "create", "chars", "--by", "range", "--split-size",
                  f"{SPLIT_KIB}KiB")
        lines = random.Random(1).sample(self.source, len(self.source))
        for first in range(0, len(lines), SPLIT_BATCH):
            if import_lines(self.nodes, lines[first:first + SPLIT_BATCH], "chars")[1]:
                raise Failed("records were refused while their bucket was split")
            self.screen.progress(f"{number(first)} records in random order; partitions: "
                                 f"{len(partitions(self.nodes, 'chars'))}")
            time.sleep(ROUND_S)
        wait_until(self.nodes, "the bucket is split and spread", self.is_spread)
        self.show("admin", "partitions", "chars")
        for node in self.nodes:
            if export(node, "chars") != sorted(self.source):
                raise Failed(f"read through {node.name}, the range bucket is not the data set in "
                             "the order of its keys")
        self.screen.done(f"a range bucket has split into {len(self.parts)} during its import, and "
                         f"spread over {len(self.nodes)} nodes")

    def is_spread(self):
        self.parts = partitions(self.nodes, "chars")
        return len({node for p in self.parts for node in p["nodes"]}) == len(self.nodes) and all(
            p["bytes"] and p["bytes"] <= SPLIT_KIB << 10 and not p["targets"] for p in self.parts)

    def ask(self):
        self.screen.start("query", "the data set as a table ...")
        rows = [line.split(";")[:len(COLUMNS)] for line in SOURCE.read_text().splitlines()]
        table = "".join("\t".join(row) + "\n" for row in [COLUMNS, *rows])
        quoit(self.nodes, "admin", "bucket", "create", "unicode")
        quoit(self.nodes, "import", "-b", "unicode", "--format", "tsv", "--key", "code", "--types",
              "auto", "-", stdin=table.encode())
        began = time.monotonic()
        answer = quoit(self.nodes, "query", QUESTION, "-o", "table").stdout.decode()
        self.asked_us = (time.monotonic() - began) * 1e6
        self.screen.show(f'$ quoit query "{QUESTION}"\n{answer}')
        counts = collections.Counter(row[2] for row in rows if int(row[3]) > 0)
        if answer.split()[2:] != [str(cell) for row in sorted(counts.items()) for cell in row]:
            raise Failed(f"the query's answer is not that of the data set, {dict(counts)}")
        self.screen.done("the nodes have counted the combining marks, as the source has them")

    def stop(self):
        self.screen.start("stop", "")
        obeyed = [node.stop() for node in self.nodes]
        if not all(obeyed):
            raise Failed("a node did not end with 0 after SIGTERM")
        self.screen.done("the four nodes")

    def tell_how_to_talk(self):
        self.screen.start("keep", "")
        self.gateway.start(self.nodes)
        PIDS.write_text(f"{self.gateway.process.pid} {self.gateway.endpoints}\n"
                        + "".join(f"{n.process.pid} {n.data}\n" for n in self.nodes))
        self.screen.done("the four nodes go on running, with an HTTP gateway")

    def run(self):
        for step in (self.start, self.load, self.grow, self.kill, self.go_on, self.restart,
                     self.compare, self.exchange, self.split, self.ask,
                     self.tell_how_to_talk if self.keep else self.stop):
            step()

    def summary(self, seconds):
        imported, writer, without = self.imported, self.killed, self.without
        n = len(self.source)
        victim = self.all[1].name
        megabytes = sum(map(len, self.source)) / 1e6
        repeated = f"{number(writer.unknown)} repeated, " if writer.unknown else ""
        total = n + len(self.writer.acknowledged)
        grown, exchanged = self.grown, self.exchanged
        print(f"""
PASSED in {seconds:.0f} s. 0 of {number(total)} acknowledged records lost.

  nodes on loopback; an ack means: synced on the disks of a majority
  import   {number(n)} records, {megabytes:.1f} MB   {number(imported['ops_per_s'])}/s   """
              f"p50 {duration(imported['p50_us'])}   p99 {duration(imported['p99_us'])}"
              f"""
  grow     from 1 node to {NODES} in {took(grown)} s, {number(grown['slots'])} replicas made
  kill -9  {victim}, under load: {number(writer.count())} writes, 0 failed, {repeated}"""
              f"longest {duration(writer.longest_us)}"
              f"""
  without  {victim}: {number(without['writes']['ops'])} writes and """
              f"{number(without['reads']['ops'])} reads in {without['seconds']:.0f} s, "
              f"{without['errors']} errors"
              f"""
  restart  {victim} was serving again after {self.back_s:.1f} s; everything compared: equal
  exchange n4 for n1 in {took(exchanged)} s, {number(exchanged['slots'])} replicas moved; """
              f"""0 failed
  split    from 1 partition to {len(self.parts)}, by itself; 0 failed, and read in order
  query    {number(n)} records filtered and grouped in {duration(self.asked_us)}""")

    def save_logs(self):
        shutil.rmtree(FAILED_LOGS, ignore_errors=True)
        FAILED_LOGS.mkdir()
        for node in self.all:
            if node.log.exists():
                shutil.copy(node.log, FAILED_LOGS)
        print(f"the nodes' logs are kept in {FAILED_LOGS.relative_to(ROOT)}", file=sys.stderr)

    def clean(self):
        """Leaves no process and no data, whatever has happened."""
        if self.writer is not None:
            self.writer.ending.set()
        self.gateway.stop()
        for node in self.all:
            node.stop()
        if self.writer is not None and self.writer.is_alive():
            self.writer.join(STOP_S)
        shutil.rmtree(DEMO, ignore_errors=True)


# ---- keeping and stopping -------------------------------------------------------------------

def kept_pids():
    """Processes of an earlier --keep: those that have the same data directory or endpoints."""
    if not PIDS.exists():
        return []
    found = []
    for line in PIDS.read_text().splitlines():
        pid, _, data = line.partition(" ")
        try:
            command = Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")
        except OSError:
            continue
        if data.encode() in command:
            found.append(int(pid))
    return found


def stop_kept():
    pids = kept_pids()
    for pid in pids:
        os.kill(pid, signal.SIGTERM)
    deadline = time.monotonic() + STOP_S
    while kept_pids():
        if time.monotonic() > deadline:
            raise Failed(f"nodes do not stop: processes {kept_pids()}")
        time.sleep(0.05)
    existed = DEMO.exists()
    shutil.rmtree(DEMO, ignore_errors=True)
    print(f"{len(pids)} processes stopped; data removed." if pids or existed
          else "Nothing to stop.")


def print_keep(nodes, gateway):
    endpoints = ",".join(n.client for n in nodes)
    print(f"""
The cluster goes on running; logs and data are in build/demo.
See it in a browser: http://{nodes[0].http}/
Talk to it:
  export QUOIT_ENDPOINTS={endpoints}
  PATH="{QUOIT.parent}:$PATH"
  quoit get U+1F600
  quoit put hello world
  quoit where hello
  curl {gateway.address()}/v1/buckets/unicode/keys/1F600
  quoit query "SELECT _key, name FROM unicode WHERE name LIKE 'SNOW%'"
  quoit admin status
  quoit admin history
  quoit bench --reads 90 --duration 5s
Stop it and remove its data: scripts/demo --stop            Next: docs/start/tour.md""")


def print_ending():
    print("""Nodes stopped; data removed. Your results depend on this machine's disk.
Keep a cluster to play with: scripts/demo --keep       Next: docs/start/tour.md""")


def require_space():
    """A node refuses writes when its file system is nearly full; say so before it does."""
    fs = os.statvfs(DEMO.parent)
    free, size = fs.f_bavail * fs.f_frsize, fs.f_blocks * fs.f_frsize
    needed = min(size * 15 // 100, 4 << 30) + (1 << 30)
    if free < needed:
        raise Failed(f"{DEMO.parent} has {free >> 20} MiB free; a node keeps a reserve, so that "
                     f"the demo needs {needed >> 20} MiB")


def interrupt(signum, frame):
    raise Interrupted(signal.Signals(signum).name)


def main(arguments):
    keep = "--keep" in arguments
    LOCK.parent.mkdir(exist_ok=True)
    lock = open(LOCK, "w")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        raise Failed("another demo is running here") from None
    if "--stop" in arguments:
        stop_kept()
        return 0
    if kept_pids():
        raise Failed("a cluster kept by an earlier demo is running; first: scripts/demo --stop")
    require_space()
    shutil.rmtree(DEMO, ignore_errors=True)
    DEMO.mkdir()
    for signum in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(signum, interrupt)
    demo = Demo(keep)
    began = time.monotonic()
    left_running = False
    try:
        demo.run()
        demo.summary(time.monotonic() - began)
        left_running = keep
    except Failed:
        demo.save_logs()
        raise
    finally:
        for signum in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(signum, signal.SIG_IGN)
        if not left_running:
            demo.screen.broken_off()
            demo.clean()
    print_keep(demo.nodes, demo.gateway) if keep else print_ending()
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except Failed as failure:
        print(f"\nFAILED: {failure}", file=sys.stderr)
        sys.exit(1)
    except Interrupted:
        print("\ninterrupted; nodes stopped, data removed", file=sys.stderr)
        sys.exit(130)
