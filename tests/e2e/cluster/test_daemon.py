#!/usr/bin/python3
"""quoitd as a process: options, its directory, its addresses, signals, forming, and bad company.

What the client protocol promises is test_client.py's; here a node is started wrongly, twice, on
used and foreign directories, told to stop, and connected to by those who send nothing, take
nothing, or are no nodes.

    test_daemon.py QUOITD SCHEMAS       prints TAP
"""

import contextlib
import importlib
import json
import os
import re
import resource
import select
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import rig
from client import Client, QuoitError, frame, load_schemas
from harness import (START_S, Skip, check, equal, flip_where, free_ports, has, main, n_accepted,
                     sanitizer_of, skip_if, wait_until)
from processes import suspend

QUOITD = Path(sys.argv[1]).resolve()
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-daemon-")
PB = load_schemas(sys.argv[2], SCRATCH.name)
subprocess.run(["protoc", f"--proto_path={sys.argv[2]}", f"--python_out={SCRATCH.name}",
                "peer.proto"], check=True)
PEER = importlib.import_module("peer_pb2")

BAD_REQUEST, UNSUPPORTED, OVERLOADED, TOO_MANY_CONNECTIONS = 2, 3, 9, 10
NO_QUORUM, NOT_READY, SHUTTING_DOWN, IO = 13, 19, 20, 24
WRONG_CLUSTER, STALE_BOOT, SLOW, LEVEL = 21, 22, 31, 36
LEVEL_MAX = 7  # of the daemon
CANDIDATES_MAX = 64  # LIMIT_CANDIDATES_MAX
LINE = re.compile(r'time=\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z level=(error|warn|info|debug) '
                  r'msg="quoitd: [^"]+"( [a-z_]+=("([^"\\]|\\.)*"|[^ "]+))*')


def fresh_dir():
    return rig.scratch(on_disk=True)


def run(*args):
    """A quoitd that is expected to end by itself: (status, stdout, stderr)."""
    alone = [] if "--http-listen" in args else ["--http-listen", "off"]
    p = subprocess.run([str(QUOITD), *alone, *map(str, args)], capture_output=True, text=True,
                       timeout=START_S, stdin=subprocess.DEVNULL)
    return p.returncode, p.stdout, p.stderr


def usage_error(expect, *args):
    status, out, err = run(*args)
    equal((status, out), (2, ""), "status and stdout")
    check(err.startswith("quoitd: "), err)
    has(err, expect)


class Node:
    """A quoitd with a command line of the case's own, which is the subject here. It is killed at
    the end of the with block if it still runs."""

    def __init__(self, *options, data=None, settings=None, wait="serving", **popen):
        self.dir = fresh_dir()
        self.data = Path(data or self.dir / "data")
        command = [str(QUOITD), "--data", str(self.data)]
        if "--listen" not in options:
            command += ["--listen", "127.0.0.1:0"]
        if "--peer-listen" not in options:
            command += ["--peer-listen", "127.0.0.1:0"]
        if "--http-listen" not in options:
            command += ["--http-listen", "off"]
        if settings:
            (self.dir / "quoit.yaml").write_text(
                "".join(f"{k}: {v}\n" for k, v in settings.items()))
            command += ["--config", str(self.dir / "quoit.yaml")]
        self.log_path = self.dir / "log"
        self.process = rig.Process([*command, *options], self.log_path, **popen)
        try:
            if wait:
                self.wait_line(wait)
        except Exception:
            self.process.end()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.end()

    def log(self):
        return self.log_path.read_text(errors="replace")

    def lines(self, text):
        """Log lines with this message."""
        return [line for line in self.log().splitlines() if f'msg="quoitd: {text}"' in line]

    def wait_line(self, text):
        def there():
            check(self.lines(text) or self.process.poll() is None,
                  f"the node ended by itself:\n{self.log()}")
            return self.lines(text)
        wait_until(f"the line {text!r}", there)

    def port(self, whom):
        return int(re.search(rf"listening\" for={whom} address=127\.0\.0\.1:(\d+)",
                             self.log()).group(1))

    def client(self, **options):
        return Client(PB, ("127.0.0.1", self.port("clients")), **options)

    def peer(self):
        return socket.create_connection(("127.0.0.1", self.port("peers")), START_S)

    def stop(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        equal(self.process.wait(START_S), 0, f"exit status; log:\n{self.log()}")

    def ends(self):
        """It is expected to end by itself: (status, all it said)."""
        return self.process.wait(START_S), self.log()


def closed(sock):
    """Whether the other side ends the stream; what it says before is returned in pieces."""
    sock.settimeout(START_S)
    said = b""
    try:
        while True:
            part = sock.recv(65536)
            if not part:
                return said
            said += part
    except ConnectionResetError:
        return said
    except socket.timeout:
        raise AssertionError(f"still open after {START_S} s") from None


# ---- options ---------------------------------------------------------------------------------

def version_and_help():
    status, out, _ = run("--version")
    equal(status, 0)
    check(re.fullmatch(r"quoitd \d+\.\d+\.\d+\n", out), out)
    status, out, _ = run("--help")
    equal(status, 0)
    for option in ("data", "name", "listen", "peer-listen", "http-listen", "advertise",
                   "peer-advertise",
                   "cluster", "join", "replicas", "zone", "weight", "workers", "log-dir",
                   "map-size", "scrub-rate", "log-level", "log-format", "insecure", "config",
                   "check-config", "version", "purge-age", "outcome-age", "clock-trust",
                   "steward-every"):
        has(out, f"--{option}")


def wrong_usage():
    usage_error("--data DIR is needed")
    usage_error("unknown option --lisen (did you mean --listen?)", "--data", "d", "--lisen", "x")
    usage_error("unexpected argument \"d\"", "d")
    usage_error("--replicas: \"9\": a number from 1 to 7", "--data", "d", "--replicas", "9")
    status, _, err = run("--data")
    equal(status, 2)
    check(not Path("d").exists(), "nothing was made")


def config_files():
    path = fresh_dir() / "quoit.yaml"
    path.write_text("data: /nonexistent/never/made\nlisten: 127.0.0.1:0\n")
    status, out, err = run("--config", path, "--check-config")
    equal((status, err), (0, ""))
    has(out, "valid")
    path.write_text("data: x\n\n  \nlisen: 127.0.0.1:0\n")
    usage_error(f'{path}:4:1: unknown key "lisen"; did you mean "listen"?', "--config", path)
    path.write_text("data: x\nworkers: many\n")
    usage_error(f"{path}:2:1: workers: \"many\"", "--config", path, "--check-config")
    usage_error("cannot open", "--config", path / "no")


def open_addresses_need_insecure():
    data = fresh_dir() / "data"
    usage_error("--insecure", "--data", data, "--listen", "0.0.0.0:0", "--advertise", "a:1")
    check(not data.exists(), "nothing was made")
    with Node("--listen", "0.0.0.0:0", "--advertise", "127.0.0.1:1", "--insecure") as node:
        has(node.log(), "INSECURE")
        node.stop()


# ---- directory and addresses -----------------------------------------------------------------

def the_log_may_be_json():
    with Node("--log-format", "json", "--name", "n1", wait=None, partitions=None) as node:
        wait_until("serving", lambda: '"quoitd: serving"' in node.log())
        node.stop()
    lines = [json.loads(line) for line in node.log().splitlines()]
    for line in lines:
        check({"time", "level", "msg"} <= set(line), line)
    serving, = (line for line in lines if line["msg"] == "quoitd: serving")
    equal((serving["node"], serving["partitions"], serving["level"]), ("n1", 1024, "info"))
    usage_error("--log-format: \"xml\": logfmt or json is needed", "--data", "d", "--log-format",
                "xml")


def one_quoitd_per_directory():
    with Node() as node:
        status, _, err = run("--data", node.data, "--listen", "127.0.0.1:0")
        equal(status, 1)
        equal(err, f"quoitd: {node.data} is in use by process {node.process.pid}: "
                   "each quoitd needs its own directory.\n")
        with node.client() as c:
            c.put(b"still", b"here")
        node.stop()


def without_a_standard_error_the_log_goes_nowhere():
    port = free_ports(1)[0]
    with Node("--listen", f"127.0.0.1:{port}", wait=None,
              preexec_fn=lambda: os.closerange(1, 3)) as node:
        def serves():
            with contextlib.suppress(OSError), Client(PB, ("127.0.0.1", port)) as c:
                return c.ping().serving
        wait_until("it serves", serves)
        equal((node.data / "LOCK").read_text().strip(), str(node.process.pid))


def one_listener_per_address():
    with Node() as node:
        for option, whom in (("--listen", "clients"), ("--peer-listen", "peers")):
            other = "--peer-listen" if option == "--listen" else "--listen"
            status, _, err = run("--data", fresh_dir(), option, f"127.0.0.1:{node.port(whom)}",
                                 other, "127.0.0.1:0")
            equal(status, 1)
            has(err, f"cannot listen for {whom}")
            has(err, "in use")
            has(err, option)
        node.stop()


def an_address_may_come_later():
    """As when a machine starts: another address would be wrong."""
    status, _, err = run("--data", fresh_dir(), "--listen", "192.0.2.1:0", "--insecure",
                         "--peer-listen", "127.0.0.1:0", "--http-listen", "off")
    equal(status, 1)
    has(err, "This machine has no such address (yet): see --listen.")


def boots_are_counted_and_synced():
    with Node("--name", "n1") as node:
        identity = json.loads((node.data / "quoit.json").read_text())
        equal((identity["format"], identity["boot"], identity["name"]), (1, 1, "n1"))
        node.process.kill()
        node.process.wait()
    with Node(data=node.data) as again:
        after = json.loads((node.data / "quoit.json").read_text())
        equal(after["boot"], 2)
        equal((after["node_id"], after["cluster_id"], after["name"]),
              (identity["node_id"], identity["cluster_id"], "n1"))
        check(not again.lines("formed a NEW cluster of this node alone"), "formed twice")
        again.stop()


def a_zone_is_given_once():
    line = "the ring has another zone for this node, which stays in effect"
    with Node("--zone", "a") as node:
        node.stop()
    for zone, n_lines in ("a", 0), ("b", 1):
        with Node("--zone", zone, data=node.data) as node:
            equal(len(node.lines(line)), n_lines, f"lines with {zone}")
            node.stop()


def a_newer_format_is_refused():
    data = fresh_dir()
    (data / "quoit.json").write_text('{"format": 2}')
    status, _, err = run("--data", data, "--listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0")
    equal(status, 1)
    has(err, "newer quoit")


def a_lost_store_is_noticed():
    with Node() as node:
        node.stop()
    shutil.rmtree(node.data / "store")
    status, _, err = run("--data", node.data, "--listen", "127.0.0.1:0", "--peer-listen",
                         "127.0.0.1:0")
    equal(status, 1)
    has(err, "its store has no ring")


def ends_under(which, most, *options):
    """The node ends by itself under this limit of its process. Its log."""
    with Node(*options, wait=None, preexec_fn=lambda: resource.setrlimit(
            which, (most, most))) as node:
        status, log = node.ends()
    equal(status, 1)
    return log


def a_file_size_limit_that_is_lowered_later_is_named():
    with Node() as node:
        resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (1 << 20, 1 << 20))
        with contextlib.suppress(OSError, EOFError, QuoitError):
            node.client().put(b"k", bytes(2 << 20))
        has(node.ends()[1], "ulimit -f")


def files_that_may_not_be_large_are_a_sentence():
    has(ends_under(resource.RLIMIT_FSIZE, 1 << 20), "ulimit -f")


def a_map_that_does_not_fit_is_a_sentence():
    skip_if(sanitizer_of(QUOITD), "a sanitizer needs more than 8 GiB of address space for itself")
    has(ends_under(resource.RLIMIT_AS, 8 << 30, "--map-size", "1TiB"), "smaller --map-size")


def a_directory_that_is_moved_away_is_missed():
    def puts(c):
        try:
            c.put(b"new", b"v")
        except QuoitError as e:
            equal(e.code, IO)
            return False
        return True

    with Node() as node:
        with node.client() as c:
            c.put(b"k", b"v")
            aside = node.data.rename(node.data.with_name("aside"))
            wait_until("writes are refused", lambda: not puts(c))
            equal(c.get(b"k").value, b"v")
            has(node.log(), "deleted, moved or replaced")
            aside.rename(node.data)
            wait_until("writes are taken", lambda: puts(c))


def the_log_may_have_a_directory_of_its_own():
    log_dir = fresh_dir() / "log"
    with Node("--log-dir", log_dir) as node:
        with node.client() as c:
            c.put(b"k", b"v")
        check(any(log_dir.iterdir()), "the log is there")
        check(not (node.data / "store" / "log").exists(), "and nowhere else")
        node.process.kill()
        node.process.wait()
    # Without it the node would forget what only the log has.
    addresses = "--listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0"
    status, _, err = run("--data", node.data, *addresses)
    equal(status, 1)
    has(err, "mount it and start again")
    has(err, "let it be replaced")  # the end is told as well
    # Nor does the log of another node do.
    with Node("--log-dir", fresh_dir() / "log") as other:
        other.stop()
    status, _, err = run("--data", other.data, "--log-dir", log_dir, *addresses)
    equal(status, 1)
    has(err, "log")
    with Node("--log-dir", log_dir, data=node.data) as node:
        with node.client() as c:
            equal(c.get(b"k").value, b"v")
        node.stop()
    # Whoever forgets it when a cluster is recovered has not begun another one by that.
    status, _, err = run("recover", "--data", node.data, "--http-listen", "off")
    equal(status, 1)
    has(err, "--log-dir")
    with Node("--log-dir", log_dir, data=node.data) as node:
        node.stop()
    # All that it had is in the data file now: a copy of that is enough.
    with Node("--log-dir", fresh_dir() / "log", data=node.data) as node:
        with node.client() as c:
            equal(c.get(b"k").value, b"v")
        has(node.log(), "a new log was begun there")  # it may be a device that is not mounted
        node.stop()


def a_suspect_store_is_served_only_on_demand():
    with Node() as node:
        with node.client() as c:
            c.put(b"k", b"v")
        node.stop()
    (node.data / "store" / "SUSPECT").write_text("fdatasync failed: Input/output error\n")
    status, _, err = run("--data", node.data, "--listen", "127.0.0.1:0", "--peer-listen",
                         "127.0.0.1:0")
    equal(status, 1)
    has(err, "--accept-suspect")
    with Node("--accept-suspect", data=node.data) as node:
        has(node.log(), "a suspect store is accepted")
        with node.client() as c:
            equal(c.get(b"k").value, b"v")
        node.stop()
    with Node("--accept-suspect", data=node.data) as node:
        check("suspect" not in node.log(), "the mark is gone")
        node.stop()


def files_of_root_are_named():
    if os.geteuid() != 0:
        raise Skip("it needs root")
    nobody = {"user": 65534, "group": 65534, "extra_groups": []}
    with tempfile.TemporaryDirectory(prefix="quoit-owner-") as scratch:
        home = Path(scratch)
        os.chown(home, 65534, 65534)
        data, log = home / "data", home / "log"
        program = shutil.copy(QUOITD, home)  # that user may not get into the build directory

        def start(**how):
            return Node("--log-dir", log, data=data, executable=program, **how)
        with start(**nobody) as node:
            node.stop()
        with start() as node:
            node.stop()
            has(node.log(), "root runs the node of another user")
        segment = max(log.iterdir())
        os.chown(segment, 0, 0)
        for left in (data, segment):
            with start(wait=None, **nobody) as node:
                status, said = node.ends()
            equal(status, 1)
            check(re.search(f"{left}\\S* belongs to user root", said), said)
            has(said, f"chown -R nobody {data} {log}")
            subprocess.run(["chown", "-R", "65534", left], check=True)
        with start(**nobody) as node:
            node.stop()


# ---- signals ---------------------------------------------------------------------------------

def signals_stop_it_cleanly():
    for number in (signal.SIGTERM, signal.SIGINT):
        with Node("--workers", 3, settings={"stop-timeout": "60s"}) as node:
            with node.client() as c, socket.create_connection(c.socket.getpeername()) as half:
                c.put(b"k", b"v")
                half.sendall(b"\0\0")  # a frame that was only begun keeps nobody
                began = time.monotonic()
                node.stop(number)
                check(time.monotonic() - began < 30, "it did not wait for idle connections")
            has(node.log(), 'msg="quoitd: stopped"')


def signals_for_reopening_files_end_no_node():
    with Node(wait="starting") as node:  # the first may come before the loop runs
        for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2):
            node.process.send_signal(number)
            wait_until("a line in the log", lambda: node.process.poll() is not None or
                       re.search(f"a signal is ignored.* signal={number:d}$", node.log(), re.M))
        node.wait_line("serving")
        with node.client() as c:
            c.put(b"k", b"v")
        node.process.terminate()
        wait_until("the end", lambda: node.process.send_signal(signal.SIGHUP) or
                   node.process.poll() is not None)
        equal(node.process.returncode, 0, "exit status")


def a_stopping_node_refuses_until_it_says_goodbye():
    quiet_s = 0.1  # so long it waits for more (STOP_QUIET_MS)
    with Node("--workers", 2, settings={"stop-timeout": "60s"}) as node, node.client() as c:
        asked = time.monotonic()  # a slow machine may show the line when the time is over
        longest = 0  # time without a question
        node.process.send_signal(signal.SIGTERM)
        node.wait_line("stopping")
        refused, last = 0, None
        while last != 0:  # a client that goes on asking does not keep it, and loses nothing
            now = time.monotonic()
            longest, asked = max(longest, now - asked), now
            try:
                c.put(b"k", b"v")
                check(refused == 0, "served, after it had refused")
            except QuoitError as error:
                equal(error.code, SHUTTING_DOWN)
                refused, last = refused + 1, error.request_id
            except OSError:  # only if this test was held up, and the goodbye is lost
                longest, last = time.monotonic() - asked, 0
                check(longest > quiet_s, f"closed without a goodbye after {refused} answers")
        check(refused >= 5 or longest > quiet_s, f"it said goodbye after {refused} answers")
        equal(closed(c.socket), b"", "what follows the goodbye")
        c.close()
        equal(node.process.wait(START_S), 0)


def stopping_while_waiting_to_form():
    ports = free_ports(2)
    cluster = ",".join(f"127.0.0.1:{p}" for p in ports)
    with Node("--peer-listen", f"127.0.0.1:{ports[0]}", "--cluster", cluster,
              wait="listening") as node:
        with node.client() as c:
            check(not c.ping().serving, "it serves without a ring")
            try:
                c.get(b"k")
                raise AssertionError("a get was served without a ring")
            except QuoitError as error:
                equal(error.code, NOT_READY)
        node.stop()


# ---- forming ---------------------------------------------------------------------------------

class Cluster:
    def __init__(self, n, *options):
        self.ports = free_ports(n)
        self.list = ",".join(f"127.0.0.1:{p}" for p in self.ports)
        self.nodes = []
        try:
            for i, port in enumerate(self.ports):
                self.nodes.append(Node("--peer-listen", f"127.0.0.1:{port}", "--name", f"n{i + 1}",
                                       "--cluster", self.list, *options, wait=None))
            for node in self.nodes:
                node.wait_line("serving")
                self.wait_linked(node)
        except Exception:
            self.__exit__()
            raise

    def wait_linked(self, node):
        """Until then some workers still refuse what needs a quorum."""
        workers = int(re.search(r"workers=(\d+)", node.lines("serving")[0]).group(1))
        links = workers * (len(self.nodes) - 1)
        wait_until(f"{links} links", lambda: len(node.lines("node up")) >= links)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for node in self.nodes:
            node.__exit__()


def three_nodes_form_one_cluster():
    with Cluster(3, "--workers", 2) as cluster:
        rings = []
        for node in cluster.nodes:
            with node.client() as c:
                rings.append(c.ring().SerializeToString())
            for text in ("formed a NEW cluster",):
                equal(len(node.lines(text)), 1, text)
        # Each node shows its own addresses; all else is one value.
        ring = PB.Ring if hasattr(PB, "Ring") else importlib.import_module("ring_pb2").Ring
        rings = [ring.FromString(r) for r in rings]
        equal(len({(r.epoch, r.cluster_id, tuple(r.slot_member)) for r in rings}), 1, "rings")
        equal(sorted(m.name for m in rings[0].members), [b"n1", b"n2", b"n3"])
        for i in range(60):  # every node coordinates, every worker owns some
            with cluster.nodes[i % 3].client() as c:
                c.put(b"key %d" % i, b"value %d" % i)
            with cluster.nodes[(i + 1) % 3].client() as c:
                equal(c.get(b"key %d" % i).value, b"value %d" % i)
        for node in cluster.nodes:
            for line in node.log().splitlines():
                check(LINE.fullmatch(line), f"no log line: {line!r}")
            node.stop()


def too_many_workers_for_the_memory_cause_a_warning():
    for workers, n_warnings in (2, 0), (3, 1):
        with Node("--workers", workers, "--memory", "512MiB") as node:
            node.stop()
            equal(node.log().count("too little memory for this many workers"), n_warnings)


def many_workers_have_few_links():
    workers, links = 10, 8  # PEER_LINKS_MAX; the first that a worker had may be one more
    least = workers * links
    with Cluster(2, "--workers", workers) as cluster:
        for port in cluster.ports:
            wait_until("the links", lambda port=port: n_accepted(port) >= least)
        for i in range(100):  # what belongs to other workers is passed on
            with cluster.nodes[i % 2].client() as c:
                c.put(b"key %d" % i, b"value %d" % i, level=3)
                equal(c.get(b"key %d" % i, level=3).value, b"value %d" % i)
        for port in cluster.ports:
            check(n_accepted(port) < workers * workers, f"{n_accepted(port)} connections")


def a_node_that_hangs_is_taken_for_down_and_not_waited_for():
    with Cluster(3) as cluster:
        one, _, three = cluster.nodes

        def seen(text):
            return sum("node=n3" in line for line in one.lines(text))
        for node in ("n2", "n3"):
            wait_until(f"gossip with {node}", lambda node=node: any(
                f"node={node}" in line for line in one.lines("member is up")))
        suspend(three.process.pid, wait_until)
        wait_until("n3 is taken for down", lambda: seen("member is down"))
        with one.client() as c:
            c.put(b"k", b"quorum")
            equal(c.get(b"k").value, b"quorum")
            for ask in (lambda: c.put(b"k", b"all", level=3, deadline_ms=60000),
                        lambda: c.get(b"k", level=3, deadline_ms=60000)):
                try:  # told at once: its links are whole, but nobody waits for them
                    ask()
                    check(False, "all was reached without n3")
                except QuoitError as e:
                    equal(e.code, NO_QUORUM)
            equal(c.get(b"k").value, b"quorum")
        three.process.send_signal(signal.SIGCONT)
        wait_until("n3 has refuted", lambda: seen("member is up") >= 2)
        equal(len(three.lines("member is down")), 0, "what n3 believed of others")
        with one.client() as c:
            c.put(b"k", b"all", level=3)
        three.stop()
        wait_until("n3 has said goodbye", lambda: seen("member has stopped"))


def addresses_may_be_names():
    ports = free_ports(2)
    cluster = ",".join(f"localhost:{p}" for p in ports)
    # One listens where the name leads first, the other where it may lead second.
    with Node("--peer-listen", f"localhost:{ports[0]}", "--cluster", cluster, wait=None) as one, \
         Node("--peer-listen", f"127.0.0.1:{ports[1]}", "--peer-advertise",
              f"localhost:{ports[1]}", "--cluster", cluster, wait=None) as two:
        for node in (one, two):
            node.wait_line("serving")
            node.wait_line("node up")
        with one.client() as c:
            c.put(b"k", b"v", level=3)
        for node in (one, two):
            node.stop()


def used_directories_form_nothing():
    with Cluster(3) as cluster:
        node = cluster.nodes[0]
        old = json.loads((node.data / "quoit.json").read_text())
        node.stop()
        with Node("--peer-listen", f"127.0.0.1:{cluster.ports[0]}", "--cluster", cluster.list,
                  data=node.data) as again:
            again.wait_line("this data belongs to a cluster already: --cluster and --join form and "
                            "join nothing")
            equal(json.loads((node.data / "quoit.json").read_text())["cluster_id"],
                  old["cluster_id"])
            again.wait_line("node up")
            again.stop()


def joining_oneself_is_refused():
    port = free_ports(1)[0]
    status, _, err = run("--data", fresh_dir(), "--join", f"127.0.0.1:{port}", "--listen",
                         "127.0.0.1:0", "--peer-listen", f"127.0.0.1:{port}")
    equal(status, 1)
    has(err, "--join lists only this node")


def a_list_without_the_node_itself_forms_nothing():
    own, other = free_ports(2)
    status, _, err = run("--data", fresh_dir(), "--cluster", f"127.0.0.1:{other}", "--listen",
                         "127.0.0.1:0", "--peer-listen", f"127.0.0.1:{own}")
    equal(status, 1)
    has(err, f"--cluster must list this node's own peer address, 127.0.0.1:{own}")


def a_list_that_spells_the_node_otherwise_forms_nothing():
    own = free_ports(1)[0]
    status, _, err = run("--data", fresh_dir(), "--cluster", f"localhost:{own}", "--listen",
                         "127.0.0.1:0", "--peer-listen", f"127.0.0.1:{own}")
    equal(status, 1)
    has(err, f"--cluster must list this node's own peer address, 127.0.0.1:{own}")


def a_list_without_the_node_itself_is_joined():
    with Node() as first:
        listed = f"127.0.0.1:{first.port('peers')},127.0.0.1:{free_ports(1)[0]}"
        with Node("--cluster", listed, wait="waiting to be added to the cluster") as later:
            has(later.log(), "--cluster does not list this node")
            later.stop()


def clusters_are_not_mixed():
    with Node() as one, Node() as two:
        theirs = json.loads((one.data / "quoit.json").read_text())["cluster_id"]
        ours = json.loads((two.data / "quoit.json").read_text())["cluster_id"]
        two.stop()
        with Node("--join", f"127.0.0.1:{one.port('peers')}", data=two.data, wait=None) as mixed:
            status, said = mixed.ends()
            equal(status, 1)
            has(said, f"belongs to cluster {theirs[:6]}, this data to {ours[:6]}. "
                      "They cannot be mixed.")
        own = free_ports(1)[0]  # naming itself is no mistake that matters
        with Node("--peer-listen", f"127.0.0.1:{own}", "--join", f"127.0.0.1:{own}",
                  data=two.data) as two:
            two.wait_line("this data belongs to a cluster already: --cluster and --join form and "
                          "join nothing")
            with two.client() as c:
                c.put(b"k", b"v")
            two.stop()
        one.stop()


def a_stray_at_a_members_address_ends_nobody():
    stranger = "a listed peer's address is answered by a node of another cluster"
    for n in (2, 3):  # with a third member that confirms the cluster, and without
        with Cluster(n) as cluster:
            for node in cluster.nodes[:2]:
                node.stop()
            at = f"127.0.0.1:{cluster.ports[1]}"
            with Node("--peer-listen", at, "--cluster", at) as stray, \
                 Node("--peer-listen", f"127.0.0.1:{cluster.ports[0]}", "--cluster", cluster.list,
                      data=cluster.nodes[0].data) as again:
                again.wait_line("the listed peers have been checked")
                equal(len(again.lines(stranger)), 1, "told once")
                if n == 3:
                    again.wait_line("node up")
                    with again.client() as c:
                        c.put(b"k", b"v")
                again.stop()
                stray.stop()


def a_machine_that_has_moved_may_find_another_cluster_where_it_was():
    with Cluster(2) as cluster:
        for node in cluster.nodes:
            node.stop()
        at = f"127.0.0.1:{cluster.ports[0]}"
        with Node("--peer-listen", at, "--cluster", at), \
             Node("--cluster", cluster.list, data=cluster.nodes[0].data) as moved:
            moved.wait_line("the listed peers have been checked")


def what_is_no_node_at_a_listed_address_is_told_once():
    with Cluster(2) as cluster, socket.create_server(("127.0.0.1", 0)) as server:
        for node in cluster.nodes:
            node.stop()
        with Node("--join", f"127.0.0.1:{server.getsockname()[1]}",
                  data=cluster.nodes[0].data) as node:
            for _ in range(4):  # it is asked again and again
                server.settimeout(START_S)
                with server.accept()[0] as link:
                    link.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")
                    link.recv(1 << 16)
            equal(len(node.lines("closed a link")), 1, "lines")


def an_empty_member_that_forms_a_cluster_alone_ends():
    """It was started as the first node once was, without the names of others."""
    with Cluster(2) as cluster:
        cluster.nodes[1].stop()
        with Node("--peer-listen", f"127.0.0.1:{cluster.ports[1]}", wait=None) as stray:
            status, said = stray.ends()
            equal(status, 1)
            has(said, "expects a member at this address")
            has(said, "start with --join")
        with Node(data=stray.data, wait=None) as again:
            equal(again.ends()[0], 1, "status of the next start")
            has(again.log(), "became a cluster of its own")


def it_ends_whenever_the_others_come_while_it_stores_nothing():
    """Also after it was started again; what was written to it is not thrown away."""
    with Cluster(2) as cluster:
        for node in cluster.nodes:
            node.stop()
        at = "--peer-listen", f"127.0.0.1:{cluster.ports[1]}"
        with Node(*at) as stray:
            stray.stop()
        with Node(*at) as used:
            with used.client() as c:
                c.put(b"k", b"v")
            used.stop()
        with Node(*at, data=stray.data) as again, \
             Node("--peer-listen", f"127.0.0.1:{cluster.ports[0]}", data=cluster.nodes[0].data):
            status, said = again.ends()
            equal(status, 1)
            has(said, "expects a member at this address")
            with Node(*at, data=used.data) as stays:
                stays.wait_line("refused a node")
                time.sleep(2)  # it is called each second
                stays.stop()


def a_machine_that_serves_another_cluster_now_is_no_reason_to_end():
    """The list is old, and members that are up take a moment to come by."""
    with Node() as foreign, Cluster(3) as cluster:
        node = cluster.nodes[0]
        node.stop()
        with Node("--peer-listen", f"127.0.0.1:{cluster.ports[0]}", "--join",
                  f"127.0.0.1:{foreign.port('peers')}", data=node.data) as again:
            again.wait_line("the listed peers have been checked")
            with again.client() as c:
                c.put(b"k", b"v")
            again.stop()
        foreign.stop()


def why_a_node_cannot_join_is_told():
    free = free_ports(1)[0]
    with Node() as member:
        for port, why in ((free, "connection refused"),
                          (member.port("clients"), "is it the address of its --peer-listen?")):
            with Node("--join", f"127.0.0.1:{port}", wait="cannot join yet") as node:
                has(node.lines("cannot join yet")[0], why)
                node.stop()
        with Node("--join", "192.0.2.1:7401", wait=None) as node:
            equal(node.ends()[0], 1)
            has(node.log(), "192.0.2.1:7401 is on another machine")
        member.stop()


def a_list_of_another_cluster_ends_the_start():
    with Cluster(2) as theirs, Cluster(2) as ours:
        for node in ours.nodes:
            node.stop()
        own = f"127.0.0.1:{ours.ports[0]}"
        with Node("--peer-listen", own, "--cluster", f"{own},{theirs.list}",
                  data=ours.nodes[0].data, wait=None) as mixed:
            status, said = mixed.ends()
            equal(status, 1)
            has(said, "They cannot be mixed.")


def equal_names_do_not_form():
    ports = free_ports(2)
    cluster = ",".join(f"127.0.0.1:{p}" for p in ports)
    with Node("--peer-listen", f"127.0.0.1:{ports[0]}", "--cluster", cluster, "--name", "same",
              wait=None) as one, \
         Node("--peer-listen", f"127.0.0.1:{ports[1]}", "--cluster", cluster, "--name", "same",
              wait=None) as two:
        one.process.may_end = two.process.may_end = True
        wait_until("one of them gives up",
                   lambda: one.process.poll() == 1 or two.process.poll() == 1)
        has(one.log() + two.log(), 'both named "same"')


def an_old_copy_of_a_node_is_refused():
    with Cluster(2) as cluster:
        node = cluster.nodes[1]
        node.stop()
        copy = fresh_dir() / "copy"
        shutil.copytree(node.data, copy)
        for _ in range(2):  # the node goes on: its boot grows
            with Node("--peer-listen", f"127.0.0.1:{cluster.ports[1]}", data=node.data) as again:
                again.wait_line("node up")
                again.stop()
        for start in range(4):  # as a supervisor would: it must not overtake the node
            with Node("--peer-listen", f"127.0.0.1:{cluster.ports[1]}", data=copy,
                      wait=None) as old:
                status, said = old.ends()
                equal(status, 1, f"status of start {start}")
                has(said, "old copy")
                check(not old.lines("node up"), "the copy got a link")
        with Node("--peer-listen", f"127.0.0.1:{cluster.ports[1]}", data=node.data) as again:
            again.wait_line("node up")
            again.stop()


def a_copy_of_the_same_boot_is_refused():
    with Cluster(2) as cluster:
        node = cluster.nodes[1]
        node.stop()
        copy = fresh_dir() / "copy"
        shutil.copytree(node.data, copy)
        with Node("--peer-listen", f"127.0.0.1:{cluster.ports[1]}", data=node.data) as again:
            again.wait_line("node up")
            with Node(data=copy, wait="listening") as twin:
                boots = [json.loads((d / "quoit.json").read_text())["boot"]
                         for d in (node.data, copy)]
                equal(boots[0], boots[1], "boots")
                status, said = twin.ends()
                equal(status, 1)
                has(said, "old copy")
                check(not twin.lines("node up"), "the copy got a link")
            with again.client() as c:
                c.put(b"k", b"v", level=3)
            again.stop()


def an_old_copy_in_another_members_place_ends_only_itself():
    """The node looks for that member, and meets the copy."""
    with Cluster(2) as cluster:
        node, other = cluster.nodes
        node.stop()
        copy = fresh_dir() / "copy"
        shutil.copytree(node.data, copy)
        for _ in range(2):
            with Node("--peer-listen", f"127.0.0.1:{cluster.ports[0]}", data=node.data) as again:
                again.wait_line("node up")
                again.stop()
        other.stop()
        with Node("--peer-listen", f"127.0.0.1:{cluster.ports[0]}", data=node.data) as again:
            with Node("--peer-listen", f"127.0.0.1:{cluster.ports[1]}", data=copy,
                      wait=None) as old:
                status, said = old.ends()
                equal(status, 1)
                has(said, "old copy")
            marks = [json.loads((d / "quoit.json").read_text()).get("outdated", False)
                     for d in (node.data, copy)]
            equal(marks, [False, True], "which one is never started again")
            again.stop()


def a_copy_from_before_the_cluster_ends_only_itself():
    """As a template of a machine has it. Its starts say nothing about those of the node."""
    ports = free_ports(2)
    cluster = ",".join(f"127.0.0.1:{p}" for p in ports)
    first = "--peer-listen", f"127.0.0.1:{ports[0]}", "--cluster", cluster
    second = "--peer-listen", f"127.0.0.1:{ports[1]}", "--cluster", cluster
    with Node(*first, wait="listening") as early:
        early.stop()
    copy = fresh_dir() / "copy"
    shutil.copytree(early.data, copy)
    with Node(*first, data=early.data, wait=None) as node, Node(*second) as other:
        other.wait_line("node up")
        for start in range(4):  # more than the node had
            for port in ports:
                with Node("--join", f"127.0.0.1:{port}", data=copy, wait=None) as old:
                    status, said = old.ends()
                    equal(status, 1, f"status of start {start}")
                    has(said, "copy")
        with node.client() as c:
            c.put(b"k", b"v", level=3)
        node.stop()
        other.stop()


# ---- bad company -----------------------------------------------------------------------------

def idle_clients_are_closed():
    with Node(settings={"idle-timeout": "2s"}) as node:
        with node.client() as busy, node.client() as idle:
            while not select.select([idle.socket], [], [], 0.05)[0]:
                busy.ping()  # one that talks stays
            equal(closed(idle.socket), b"", "last words")
            busy.ping()
        node.stop()


def who_takes_no_answers_is_closed():
    with Node(settings={"stall-timeout": "500ms"}) as node:
        with node.client() as c:
            c.put(b"big", b"x" * (1 << 20))
            request = c.request(get=PB.GetRequest(key=c.key(b"big")))
            try:
                for _ in range(200):  # far more answers than any socket buffer takes
                    c.send(request)
            except OSError:
                pass
            wait_until("it is closed", lambda: closed_by_node(c.socket))
        with node.client() as c:
            c.ping()
        node.stop()


def closed_by_node(sock):
    """Without reading: a write to a socket that the other side has closed fails."""
    try:
        sock.setblocking(False)
        sock.send(b"\0")
        return False
    except BlockingIOError:
        return bool(sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR))
    except OSError:
        return True


def strangers_at_the_peer_address():
    with Node() as node:
        silent = node.peer()
        for rubbish in (b"GET / HTTP/1.1\r\n\r\n", frame(b"\xff" * 20), frame(b"x" * 5000),
                        struct.pack(">I", 1 << 30), b"\0\0\0\0"):
            with node.peer() as s:
                s.sendall(rubbish)
                closed(s)
        get = b"\0\1" + bytes(54) + struct.pack("<IHH", 1, 1, 0) + b"k"  # proto/wire/wire_replica.c
        for early in (get, PEER.Message(id=1, scan=PEER.Scan(page_bytes=1)).SerializeToString()):
            with node.peer() as s:  # no hello first
                s.sendall(frame(early))
                equal(closed(s), b"")
        equal(closed(silent), b"", "what is said to a silent one")
        silent.close()
        node.stop()


def hello(node, **fields):
    """Says hello at the peer address; the answer's (error, hello)."""
    known = dict(protocol=2, link=PEER.LINK_WORKER, node_id=os.urandom(16), boot=1, name=b"x",
                 n_workers=1, software=b"test", level_least=1, level_most=LEVEL_MAX)
    known.update(fields)
    with node.peer() as s:
        s.settimeout(10)
        s.sendall(frame(PEER.Message(hello=PEER.Hello(**known)).SerializeToString()))
        head = b""
        while len(head) < 4:
            part = s.recv(4 - len(head))
            check(part, "closed without an answer")
            head += part
        body = b""
        while (left := struct.unpack(">I", head)[0] - len(body)) > 0:
            body += s.recv(left)
        message = PEER.Message.FromString(body)
        return message.error, message.hello_reply


def hellos_are_checked():
    with Cluster(2) as cluster:
        one, two = cluster.nodes
        identity = json.loads((two.data / "quoit.json").read_text())
        own = json.loads((one.data / "quoit.json").read_text())
        ours = bytes.fromhex(identity["cluster_id"])
        member = bytes.fromhex(identity["node_id"])
        one.wait_line("node up")

        start = hello(two, cluster_id=os.urandom(16))[1].start
        check(start and start != hello(one, cluster_id=os.urandom(16))[1].start, "no nonces")
        error, reply = hello(one, cluster_id=ours, node_id=member, boot=identity["boot"],
                             start=start)
        equal((error, reply.n_workers, reply.node_id), (0, reply.n_workers or 1,
                                                        bytes.fromhex(own["node_id"])))
        equal(hello(one, cluster_id=ours, node_id=member, boot=identity["boot"] - 1)[0],
              STALE_BOOT, "an older boot")
        equal(hello(one, cluster_id=ours, node_id=member, boot=identity["boot"],
                    start=start ^ 1)[0], STALE_BOOT, "another process of this boot")
        equal(hello(one, cluster_id=os.urandom(16), node_id=member)[0], WRONG_CLUSTER)
        equal(hello(one, node_id=member)[0], WRONG_CLUSTER, "no cluster")
        equal(hello(one, cluster_id=ours)[0], WRONG_CLUSTER, "no member")
        equal(hello(one, cluster_id=ours, node_id=member, protocol=1)[0], UNSUPPORTED)
        equal(hello(one, cluster_id=ours, node_id=member, link=0)[0], UNSUPPORTED)
        later = dict(cluster_id=ours, node_id=member, level_least=LEVEL_MAX + 1,
                     level_most=LEVEL_MAX + 2)
        equal(hello(one, boot=identity["boot"], start=start, **later)[0], LEVEL)
        equal(hello(one, boot=identity["boot"] - 1, **later)[0], STALE_BOOT, "looked at first")
        equal(hello(one, cluster_id=ours, node_id=bytes.fromhex(own["node_id"]),
                    boot=own["boot"], start=reply.start)[0], BAD_REQUEST, "itself")
        equal(hello(one, cluster_id=ours, node_id=bytes.fromhex(own["node_id"]),
                    boot=own["boot"], start=reply.start ^ 1)[0], BAD_REQUEST, "its twin")
        equal(hello(one, cluster_id=ours, node_id=bytes.fromhex(own["node_id"]),
                    boot=own["boot"] - 1)[0], STALE_BOOT, "an old copy of itself")
        error, reply = hello(one, cluster_id=ours, node_id=member, boot=identity["boot"],
                             start=start, worker_to=1000000)
        equal(error, 0, "worker numbers wrap")
        for node in cluster.nodes:
            node.stop()


def a_copy_of_an_earlier_version_says_nothing_about_the_node():
    with Cluster(2) as cluster:
        one, two = cluster.nodes
        identity = json.loads((two.data / "quoit.json").read_text())
        member = dict(cluster_id=bytes.fromhex(identity["cluster_id"]),
                      node_id=bytes.fromhex(identity["node_id"]), protocol=1, software=b"earlier")
        one.wait_line("node up")
        with one.client() as c:
            def software():
                return [m.software for m in c.call(status={}).members]
            wait_until("both say what they run", lambda: all(software()))
            before = software()
            equal(hello(one, boot=identity["boot"] - 1, **member)[0], UNSUPPORTED)
            equal(hello(one, boot=identity["boot"], **member)[0], UNSUPPORTED)
            template = {**member, "cluster_id": b""}
            equal(hello(one, boot=identity["boot"] + 1, **template)[0], UNSUPPORTED)
            equal(software(), before)
            equal([n.most for n in c.call(upgrade={}).nodes], [LEVEL_MAX] * 2)
            equal(hello(one, boot=identity["boot"] + 1, **member)[0], UNSUPPORTED)
            check(b"earlier" in software(), "the node itself")
        for node in cluster.nodes:
            node.stop()


def whoever_runs_an_earlier_version_is_down_at_once():
    """Not suspected to be, which counts as up, for the seconds that gossip needs."""
    with Cluster(2) as cluster:
        one, two = cluster.nodes
        identity = json.loads((two.data / "quoit.json").read_text())
        two.stop()
        one.stop()
        with Node("--peer-listen", f"127.0.0.1:{cluster.ports[0]}", data=one.data) as again:
            equal(hello(again, cluster_id=bytes.fromhex(identity["cluster_id"]), protocol=1,
                        node_id=bytes.fromhex(identity["node_id"]), boot=identity["boot"],
                        start=1)[0], UNSUPPORTED)
            with again.client() as c:
                status = c.call(status={})
            equal({m.member.name: m.state for m in status.members}[identity["name"].encode()], 3)
            equal(status.n_up, 1)
            again.stop()


def candidates_come_and_go():
    """More of them, one after the other, than may wait at a time: a node that is started again and
    again with an empty disk does not keep the next ones out."""
    with Node() as node:
        ours = bytes.fromhex(json.loads((node.data / "quoit.json").read_text())["cluster_id"])

        def comes(number):
            error, _ = hello(node, link=PEER.LINK_CONTROL, cluster_id=ours, candidate=True,
                             start=1, name=b"c%d" % number)
            check(error in (0, OVERLOADED), error)
            return error == 0
        n_waited = 0
        for number in range(CANDIDATES_MAX + 5):
            if not comes(number):
                n_waited += 1
                wait_until("some have been given up", lambda n=number: comes(n))
        check(n_waited > 0, "there is a limit")
        node.stop()


def a_ping_is_answered_after_a_later_link_has_closed():
    """The node cannot dial the sender, as when that one's name has an outdated address."""
    with Node() as node, node.peer() as kept, node.peer() as later:
        ours = bytes.fromhex(json.loads((node.data / "quoit.json").read_text())["cluster_id"])
        greeting = PEER.Message(hello=PEER.Hello(
            protocol=2, link=PEER.LINK_CONTROL, node_id=os.urandom(16), boot=1, start=1, name=b"x",
            n_workers=1, level_least=1, level_most=LEVEL_MAX, cluster_id=ours, candidate=True))
        for sock in kept, later:
            sock.sendall(frame(greeting.SerializeToString()))
            equal(peer_frame(sock).error, 0)
        later.shutdown(socket.SHUT_WR)
        while later.recv(4096):
            pass
        ping = PEER.Message(gossip=PEER.Gossip(kind=PEER.GOSSIP_PING, number=77))
        kept.sendall(frame(ping.SerializeToString()))
        while peer_frame(kept).gossip.kind != PEER.GOSSIP_ACK:
            pass
        node.stop()


def peer_frame(sock):
    sock.settimeout(START_S)
    head = sock.recv(4, socket.MSG_WAITALL)
    check(len(head) == 4, "closed without an answer")
    return PEER.Message.FromString(sock.recv(struct.unpack(">I", head)[0], socket.MSG_WAITALL))


@contextlib.contextmanager
def a_node_with_a_fake_peer():
    """The node, and the functions with which the case accepts and answers its worker's links."""
    with Cluster(2, "--workers", 1) as cluster, contextlib.ExitStack() as sockets:
        one, two = cluster.nodes
        one.wait_line("node up")
        identity = json.loads((two.data / "quoit.json").read_text())
        two.stop()
        one.wait_line("node down")
        server = sockets.enter_context(socket.create_server(("127.0.0.1", cluster.ports[1])))
        server.settimeout(START_S)

        def accepted():
            """The next link of a worker, and the worker it asks for; control's are left alone."""
            while True:
                sock = sockets.enter_context(server.accept()[0])
                asked = peer_frame(sock).hello
                if asked.link == PEER.LINK_WORKER:
                    return sock, asked.worker_to

        def answer(sock, n_workers):
            sock.sendall(frame(PEER.Message(hello_reply=PEER.Hello(
                protocol=2, link=PEER.LINK_WORKER, node_id=bytes.fromhex(identity["node_id"]),
                cluster_id=bytes.fromhex(identity["cluster_id"]), boot=identity["boot"] + 1,
                start=1, name=b"n2", n_workers=n_workers, software=b"test",
                level_least=1, level_most=LEVEL_MAX)).SerializeToString()))

        yield one, accepted, answer
        sockets.close()
        one.stop()


def a_peer_with_fewer_workers_than_before():
    """A node that vanishes between two links, and answers the second with fewer workers."""
    with a_node_with_a_fake_peer() as (one, accepted, answer):
        first, worker = accepted()
        equal(worker, 0)
        answer(first, 2)
        second, worker = accepted()
        equal(worker, 1)
        first.close()
        wait_until("the first link is lost", lambda: len(one.lines("node down")) == 2)
        answer(second, 1)
        wait_until("the second is given up", lambda: "fewer workers" in one.log())
        with one.client() as c:  # nobody to wait for
            began = time.monotonic()
            try:
                c.get(b"k", level=3, deadline_ms=60000)
                raise AssertionError("both have answered")
            except QuoitError:
                pass
            took = time.monotonic() - began
            check(took < 30, f"it waited {took:.1f} s for a node without links")


def links_are_dialled_one_at_a_time_and_past_a_silent_worker():
    with a_node_with_a_fake_peer() as (_, accepted, answer):
        missing, unanswered = {0, 2, 3}, []
        while missing:
            sock, worker = accepted()
            equal(select.select(unanswered, [], [], 0)[0], unanswered, "links given up")
            if worker == 1:
                unanswered.append(sock)
            else:
                answer(sock, 4)
                missing.remove(worker)
        check(unanswered, "worker 1 was not dialled")


def control_links_of_strangers_end():
    with Node() as node:
        greeting = frame(PEER.Message(hello=PEER.Hello(
            protocol=2, link=PEER.LINK_CONTROL, node_id=os.urandom(16), boot=1, start=1, name=b"x",
            n_workers=1, software=b"test")).SerializeToString())
        with node.peer() as silent, node.peer() as asks:
            for s in (silent, asks):
                s.sendall(greeting)
                message = peer_frame(s)
                equal((message.error, message.WhichOneof("body")), (0, "hello_reply"))
            asks.sendall(frame(PEER.Message(form=PEER.Form(
                phase=PEER.FORM_EMPTY, list_hash=1)).SerializeToString()))
            equal(peer_frame(asks).form.phase, PEER.FORM_MEMBER, "the answer")
            equal(closed(asks), b"", "after the answer")
            equal(closed(silent), b"", "what is said to a silent one")
        node.stop()


def the_peer_address_says_when_it_is_full():
    """With 4096 who say nothing. Each of them is closed after 3 s, so on a busy machine it takes
    more than one attempt to have them all there at once."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    check(hard >= 8192, f"the hard limit of descriptors, {hard}, is too low for this test")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with Node() as node:
        address = ("127.0.0.1", node.port("peers"))

        def all_are_taken():
            """Rubbish is closed at once, and whoever came before it has been taken by then."""
            with node.peer() as last, contextlib.suppress(OSError):
                last.sendall(frame(b"\xff" * 20))
                closed(last)

        def filled():
            with contextlib.ExitStack() as stack:
                crowd = [stack.enter_context(socket.socket()) for _ in range(4500)]
                for i, s in enumerate(crowd, 1):
                    s.connect(address)
                    if i % 900 == 0:  # the kernel lets 1024 wait
                        all_are_taken()
                        if node.lines("too many connections at the peer address"):
                            check(i > 4096, f"full at {i}")
                            return True
            return False
        wait_until("it is full", filled)

        def greeted():
            try:
                return hello(node, link=PEER.LINK_CONTROL)[0] == 0
            except (OSError, AssertionError):
                return False
        wait_until("there is room again", greeted)
        node.stop()


def too_few_descriptors_are_a_sentence():
    """With one more at each start, until it serves: whatever could not be opened is named."""
    told = []
    for limit in range(12, 100):
        with Node("--http-listen", "127.0.0.1:0", wait=None, preexec_fn=lambda n=limit: (
                resource.setrlimit(resource.RLIMIT_NOFILE, (n, n)))) as node:
            wait_until("it serves or has ended",
                       lambda at=node: at.lines("serving") or at.process.poll() is not None)
            if node.lines("serving"):
                break
            equal(node.process.wait(), 1, f"exit code with {limit} descriptors")
            told.append(node.log())
    check(node.lines("serving"), "it never serves")
    check(not any("out of memory" in text for text in told), "\n".join(told))
    check(any("refuses to watch sockets" in text for text in told), "\n".join(told))


def running_out_of_descriptors():
    def few():
        resource.setrlimit(resource.RLIMIT_NOFILE, (120, 120))
    with Node(preexec_fn=few) as node:
        crowd = []
        try:
            for _ in range(200):
                s = socket.socket()
                s.setblocking(False)
                s.connect_ex(("127.0.0.1", node.port("peers")))
                crowd.append(s)
            node.wait_line("cannot accept connections temporarily")
        finally:
            for s in crowd:
                s.close()

        def served():
            try:
                with node.client(timeout_s=2) as c:
                    return c.ping().serving
            except OSError:
                return False
        wait_until("it serves again", served)
        # The listener that had to rest listens again: a node gets its answer there.
        equal(hello(node, link=PEER.LINK_CONTROL)[0], 0, "a hello afterwards")
        node.stop()


def clients_leave_half_of_the_descriptors_to_other_nodes():
    def few():
        resource.setrlimit(resource.RLIMIT_NOFILE, (800, 800))
    with Node(preexec_fn=few) as node:
        crowd = [node.client() for _ in range(400)]
        with node.client() as late:
            response = late.receive()
            equal((response.error.code, response.error.limit), (TOO_MANY_CONNECTIONS, 400))
            equal(closed(late.socket), b"")
        for c in crowd:
            c.ping()
            c.close()
        node.stop()


# ---- data that is not in memory -------------------------------------------------------------

def evict(path):
    """Its pages leave the page cache. Nothing may have it mapped."""
    with open(path, "rb") as f:
        os.fsync(f.fileno())
        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def data_that_is_not_in_memory_is_waited_for_by_others():
    n, value = 3000, bytes(range(256)) * 32

    def gets(c):
        return b"".join(frame(c.request(get=PB.GetRequest(key=c.key(b"k%d" % i)),
                                        deadline_ms=60000).SerializeToString()) for i in range(n))

    def all_read(node):
        with node.client(timeout_s=START_S) as c:
            c.send_bytes(gets(c))
            for _ in range(n):
                response = c.receive()
                equal(response.error.code, 0)
                check(response.get.value == value, "the value")

    with Node("--workers", "1", data=fresh_dir() / "data") as node:
        with node.client() as c:
            for i in range(n):
                c.send(c.request(put=PB.PutRequest(key=c.key(b"k%d" % i), value=value)))
            for i in range(n):
                equal(c.receive().error.code, 0)
        node.stop()
    evict(node.data / "store" / "data.mdb")
    line = "the data is not in memory: reads wait for the disk"
    with Node("--workers", "1", data=node.data) as node:
        all_read(node)
        # Where nothing is ever evicted (a file system in memory) nothing is waited for.
        if subprocess.run(["stat", "-f", "-c", "%T", node.data], capture_output=True, text=True,
                          check=True).stdout.strip() != "tmpfs":
            node.wait_line(line)
        all_read(node)
        node.stop()


def a_damaged_record_is_found_without_being_asked_for():
    n, value = 200, b"the value that the disk will spoil"
    with Node("--scrub-rate", "0") as node:
        with node.client() as c:
            for i in range(n):
                c.put(b"k%d" % i, value if i == 77 else b"sound")
        node.stop()
        equal(len(node.lines("the scrub has checked all stored records")), 0, "rounds")
    check(flip_where(node.data / "store" / "data.mdb", value) > 0, "the value is in the data file")
    with Node("--scrub-rate", "1GiB", data=node.data) as node:
        node.wait_line("the scrub has checked all stored records")
        has(node.lines("stored records fail their checksum")[0], "records=1 first=k77 ")
        has(node.lines("the scrub has checked all stored records")[0],
            f"records={n - 1} bytes={5 * (n - 1) + sum(len(b'k%d' % i) for i in range(n)) - 3} "
            "damaged=1 sums_made_anew=1 ")
        node.stop()


# ---- running ---------------------------------------------------------------------------------

TESTS = [version_and_help, wrong_usage, config_files, open_addresses_need_insecure,
         the_log_may_be_json, one_quoitd_per_directory,
         without_a_standard_error_the_log_goes_nowhere, one_listener_per_address,
         an_address_may_come_later, boots_are_counted_and_synced, a_zone_is_given_once,
         a_newer_format_is_refused, a_lost_store_is_noticed,
         files_that_may_not_be_large_are_a_sentence, a_map_that_does_not_fit_is_a_sentence,
         a_directory_that_is_moved_away_is_missed,
         the_log_may_have_a_directory_of_its_own,
         a_suspect_store_is_served_only_on_demand, files_of_root_are_named,
         signals_stop_it_cleanly, signals_for_reopening_files_end_no_node,
         a_stopping_node_refuses_until_it_says_goodbye, stopping_while_waiting_to_form,
         three_nodes_form_one_cluster, many_workers_have_few_links,
         a_node_that_hangs_is_taken_for_down_and_not_waited_for, addresses_may_be_names,
         used_directories_form_nothing,
         joining_oneself_is_refused, a_list_without_the_node_itself_forms_nothing,
         a_list_that_spells_the_node_otherwise_forms_nothing,
         a_list_without_the_node_itself_is_joined, a_ping_is_answered_after_a_later_link_has_closed,
         clusters_are_not_mixed,
         a_stray_at_a_members_address_ends_nobody,
         a_machine_that_has_moved_may_find_another_cluster_where_it_was,
         what_is_no_node_at_a_listed_address_is_told_once,
         an_empty_member_that_forms_a_cluster_alone_ends,
         it_ends_whenever_the_others_come_while_it_stores_nothing,
         a_machine_that_serves_another_cluster_now_is_no_reason_to_end,
         why_a_node_cannot_join_is_told, a_list_of_another_cluster_ends_the_start,
         equal_names_do_not_form, an_old_copy_of_a_node_is_refused,
         an_old_copy_in_another_members_place_ends_only_itself,
         a_copy_from_before_the_cluster_ends_only_itself,
         a_copy_of_the_same_boot_is_refused, idle_clients_are_closed,
         who_takes_no_answers_is_closed, strangers_at_the_peer_address,
         links_are_dialled_one_at_a_time_and_past_a_silent_worker,
         a_peer_with_fewer_workers_than_before, control_links_of_strangers_end,
         the_peer_address_says_when_it_is_full, hellos_are_checked,
         a_copy_of_an_earlier_version_says_nothing_about_the_node,
         whoever_runs_an_earlier_version_is_down_at_once, candidates_come_and_go,
         too_many_workers_for_the_memory_cause_a_warning,
         too_few_descriptors_are_a_sentence, running_out_of_descriptors,
         clients_leave_half_of_the_descriptors_to_other_nodes,
         data_that_is_not_in_memory_is_waited_for_by_others,
         a_damaged_record_is_found_without_being_asked_for,
         a_file_size_limit_that_is_lowered_later_is_named]

if __name__ == "__main__":
    main(TESTS, sys.argv[3:])
