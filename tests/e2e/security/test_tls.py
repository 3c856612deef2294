"""test_tls: real daemons with TLS: their start, the links between them, and what each refusal says.

    test_tls.py QUOITD QUOIT PROTO_DIR [names of tests]
"""

import contextlib
import importlib
import os
import select
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import time
import warnings
from pathlib import Path

import rig
from client import Client, QuoitError, frame, load_schemas
from doors import DENIED, TLS, fingerprint, refused, replace_files
from harness import START_S, check, equal, has, main, wait_until
from rig.certificates import Authority, context

PROGRAMS = Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-tls-")
PB = load_schemas(sys.argv[3], SCRATCH.name)
subprocess.run(["protoc", f"--proto_path={sys.argv[3]}", f"--python_out={SCRATCH.name}",
                "peer.proto"], check=True)
PEER = importlib.import_module("peer_pb2")
AUTHORITY, STRANGE = Authority(SCRATCH.name), Authority(SCRATCH.name)
OTHER_CLUSTER = "ab" * 16
ALL = 3  # the level at which every replica must answer


class Cluster(rig.Cluster):
    """own[i]: the options of node i, in place of those for TLS."""

    def __init__(self, n, authority=AUTHORITY):
        super().__init__(n, tls=authority)
        self.own = {}

    def tls_options(self, i):
        return self.own[i] if i in self.own else super().tls_options(i)

    def says(self, i, *parts):
        """Until one line of the node's log has all parts."""
        try:
            wait_until(f"n{i} logs {parts}", lambda: any(
                all(part in line for part in parts) for line in self.log(i).splitlines()))
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.log(i)}") from None

    def newcomer(self, *options, by=0):
        """Starts one more node, which tries to join."""
        i = self.add()
        if options:
            self.own[i] = [str(option) for option in options]
        self.join(i, by)
        return i

    def all_links_carry(self, nodes=None, connect=None):
        """Until each node has written a key to every replica, and read it back."""
        def carries(i):
            with (connect or self.client)(i) as c:
                try:
                    c.put(b"key", value, level=ALL)
                    return c.get(b"key", level=ALL).value == value
                except QuoitError:
                    return False
        for i in self.nodes(nodes):
            value = os.urandom(100_000)
            wait_until(f"n{i} reaches all replicas", lambda: carries(i))

    def plain_client(self, i):
        return Client(PB, (self.host, self.clients[i]))


def shake(port, made):
    return made.wrap_socket(socket.create_connection(("127.0.0.1", port), START_S),
                            server_hostname="127.0.0.1")


def read_message(s):
    stream = s.makefile("rb")
    (length,) = struct.unpack(">I", stream.read(4))
    return PEER.Message.FromString(stream.read(length))


def hello_on(s, c, **fields):
    """Returns the reply's error."""
    known = dict(protocol=2, link=PEER.LINK_CONTROL, node_id=os.urandom(16), boot=1, n_workers=1,
                 cluster_id=bytes.fromhex(c.authority.cluster), level_least=1, level_most=99)
    s.sendall(frame(PEER.Message(hello=PEER.Hello(**{**known, **fields})).SerializeToString()))
    return read_message(s).error


def say_hello(c, folder, **fields):
    """At n0's peer address, with the certificate in the folder."""
    with shake(c.peers[0], context(folder)) as s:
        return hello_on(s, c, **fields)


def handshake_fails(port, made):
    """The node's alert. In TLS 1.3 it comes with the first read."""
    try:
        with shake(port, made) as s:
            s.recv(1)
    except ssl.SSLError as error:
        return error.reason
    raise AssertionError("the handshake was accepted")


def run(*args):
    done = subprocess.run([PROGRAMS[0], *map(str, args)], capture_output=True, text=True,
                          timeout=START_S)
    return done.returncode, done.stdout + done.stderr


def date(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds))


# ---- the start -------------------------------------------------------------------------------


def a_node_starts_only_with_its_own_certificate():
    def fails(status, folder, *parts, more=()):
        got, text = run("--data", c.data(0), "--tls", folder, "--listen", "127.0.0.1:0",
                        "--peer-listen", "127.0.0.1:0", "--http-listen", "off", *more)
        equal(got, status, text)
        for part in parts:
            has(text, part)

    with Cluster(1) as c:
        equal((c.identity(0)["name"], c.identity(0)["cluster_id"]), ("n0", AUTHORITY.cluster))
        c.says(0, "TLS is on", "node=n0", "expires=20")
        check("INSECURE" not in c.log(0) and "does not name" not in c.log(0), c.log(0))
        c.stop()
        n7 = AUTHORITY.node("n7")
        fails(1, n7, "directory of node n0", "quoit cert node n0 HOST")
        equal(c.identity(0)["name"], "n0")
        fails(1, AUTHORITY.node("n0", cluster=OTHER_CLUSTER),
              f"quoit cert authority --cluster {AUTHORITY.cluster}")
        for more in [], ["--check-config"]:
            fails(2, n7, "--name is n0", "node n7", more=["--name", "n0", *more])
            fails(2, c.folder_of("root"), "tls.crt", "node", more=more)
            fails(2, c.folder_of(None), "tls.crt", more=more)
        equal(run("--data", c.data(0), "--tls", n7, "--check-config")[0], 0)
        shutil.rmtree(c.data(0))  # a new node takes the name, though this start then fails
        fails(1, n7, "--cluster must list", more=["--cluster", "127.0.0.1:1"])
        equal(c.identity(0)["name"], "n7")


# ---- clusters --------------------------------------------------------------------------------


def three_form_under_an_intermediate_authority_and_a_fourth_joins():
    with Cluster(3, Authority(SCRATCH.name, parent=AUTHORITY)) as c:
        c.all_links_carry()
        new = c.newcomer(by=1)
        c.wait_candidates(["n3"], [0])
        equal({c.identity(i)["cluster_id"] for i in range(4)}, {AUTHORITY.cluster})
        for i in range(4):
            check("secure link" not in c.log(i) and "refused" not in c.log(i), c.log(i))
        c.stop([new, 0, 1, 2])


def a_member_that_lost_its_disk_is_found_out_and_replaced():
    """Started alone, it forms a cluster with the id of the real one."""
    with Cluster(3) as c:
        c.stop([1], signal.SIGKILL)
        shutil.rmtree(c.data(1))
        c.start([1], ["--replicas", "1"])
        equal(c.processes[1].wait(START_S), 1)
        c.says(1, "expects a member at this address")
        shutil.rmtree(c.data(1))
        c.join(1, 0)
        c.wait_candidates(["n1"], [0])
        wait_until("the old n1 is down", lambda: "member is down" in c.log(0))
        done = c.quoit(0, "admin", "replace", "n1", "n1", "--yes")
        equal(done.returncode, 0, done.stdout + done.stderr)
        wait_until("the new n1 serves", lambda: c.epoch(1) > 1)
        c.all_links_carry()


def another_cluster_at_a_members_address_is_named():
    with Cluster(2) as c:
        c.stop([1], signal.SIGKILL)
        shutil.rmtree(c.data(1))
        c.own[1] = ["--tls", str(AUTHORITY.node("n1", cluster=OTHER_CLUSTER))]
        c.start([1], ["--replicas", "1"])
        c.says(0, "no secure link to a node", "node=n1", "certificate is of cluster ababab")
        wait_until("status names it",
                   lambda: "another cluster answers" in c.quoit(0, "admin", "status").stdout)


def a_node_that_forgot_to_join_is_told_when_it_tries():
    with Cluster(1) as c:
        late = c.add()
        c.start([late], ["--replicas", "1"])
        c.all_have(1)
        c.stop([late])
        c.join(late, 0)
        equal(c.processes[late].wait(START_S), 1)
        c.says(late, "two clusters that were formed with the same certificates")


# ---- refusals --------------------------------------------------------------------------------


def a_node_that_cannot_join_says_why():
    with Cluster(1) as c:
        i = c.newcomer("--tls", STRANGE.node("n1", cluster=AUTHORITY.cluster))
        c.says(i, "cannot join yet", " CA ")
        i = c.newcomer("--tls", AUTHORITY.node("n2", cluster=OTHER_CLUSTER))
        c.says(i, "cannot join yet", "this node's of cluster ababab")
        i = c.newcomer("--replicas", 3)
        c.says(i, "cannot join yet", "start this node with --tls DIR")
        c.says(0, "refused a link at the peer address", "from=127.0.0.1:", "only nodes with TLS")
        plain = i
        i = c.newcomer(by=plain)
        c.says(i, "cannot join yet", "TLS", "--tls")
        c.says(plain, "refused a link at the peer address", "TLS")
        has(refused(TLS, c.plain_client(0).ping), "--tls")
        told = c.quoit(plain, "ping")
        equal(told.returncode, 7, told.stderr)
        has(told.stderr, "TLS")


def typed_addresses_are_checked_by_host_and_those_of_the_ring_by_name():
    with Cluster(2) as c:
        c.stop()
        replace_files(AUTHORITY.node("n1", ["elsewhere.example"]), c.folder(1))
        c.start(how=["--replicas", "3"])
        c.says(1, "the certificate does not name this host", "host=127.0.0.1")
        wait_until("n0 serves", lambda: c.epoch(0))
        c.all_links_carry([0])
        c.says(c.newcomer(by=1), "cannot join yet", "127.0.0.1", "does not name")


def the_peer_address_takes_only_nodes_of_its_cluster():
    with Cluster(1) as c:
        strange = STRANGE.node("n5", cluster=AUTHORITY.cluster)
        (strange / "ca.crt").write_text(AUTHORITY.root_pem)
        for folder, words in [(c.folder_of("root"), "user"),
                              (c.folder_of(None), "no certificate"),
                              (strange, "not signed by a CA"),
                              (AUTHORITY.node("n5", life_s=-3600), "expired"),
                              (AUTHORITY.node("n5", cluster=OTHER_CLUSTER), "ababab")]:
            has(handshake_fails(c.peers[0], context(folder)), "ALERT")
            c.says(0, "refused a link at the peer address", words)
        for _ in range(12):  # more than the log takes of one message
            handshake_fails(c.peers[0], context(c.folder_of("root")))
        handshake_fails(c.peers[0], context(c.folder_of("ann")))
        c.says(0, "refused a link at the peer address", "user ann")
        check("held_back" not in c.log(0), "one caller has hidden another from the log")


def slow_handshakes_between_nodes_outlast_the_time_for_a_hello():
    with Cluster(2) as c:
        address, made = ("127.0.0.1", c.peers[0]), context(AUTHORITY.node("n7"))
        c.stop([1])
        with socket.create_server(("127.0.0.1", c.peers[1])) as server:
            server.settimeout(START_S)
            with server.accept()[0] as dialled, socket.create_connection(address) as plain, \
                    made.wrap_socket(plain, server_hostname="127.0.0.1",
                                     do_handshake_on_connect=False) as calling:
                dialled.settimeout(START_S)
                check(dialled.recv(65536), "the node has not begun its handshake")
                calling.setblocking(False)
                with contextlib.suppress(ssl.SSLWantReadError):
                    calling.do_handshake()
                with socket.create_connection(address, START_S) as silent:
                    equal(silent.recv(1), b"", "a later caller that says nothing")
                check(not select.select([dialled], [], [], 0)[0], "the node has given up its dial")
                calling.settimeout(START_S)
                calling.do_handshake()
                equal(hello_on(calling, c, name=b"n7"), 0)


def a_certificate_speaks_only_for_its_own_node():
    with Cluster(2) as c:
        ids = [bytes.fromhex(c.identity(i)["node_id"]) for i in range(2)]
        n7 = AUTHORITY.node("n7")
        for victim in range(2):
            for name in b"n7", b"n%d" % victim:
                equal(say_hello(c, n7, name=name, node_id=ids[victim], boot=99), TLS)
        equal(say_hello(c, n7, name=b"n7", cluster_id=bytes.fromhex(OTHER_CLUSTER)), TLS)
        for claim in "the id of another node", "another name", "another cluster":
            c.says(0, "refused a link", f"certificate of node n7, but its hello has {claim}")
        c.says(0, "audit", "link between nodes", "n7")
        equal(say_hello(c, n7, name=b"n7"), 0)
        c.stop([1])  # its next boot would be refused if boot 99 had been believed
        c.start([1])
        c.all_have(1)
        c.all_links_carry()
        # With its own certificate the same hello is believed.
        try:
            say_hello(c, c.folder(0), name=b"n0", node_id=ids[0], boot=99)
        except (OSError, struct.error):
            pass  # the node has ended in place of a reply
        equal(c.processes[0].wait(START_S), 1)


def old_versions_are_refused_and_no_session_is_resumed():
    with Cluster(1) as c:
        for port, folder in (c.clients[0], c.folder_of("root")), (c.peers[0], c.folder(0)):
            old = context(folder)
            old.set_ciphers("ALL:@SECLEVEL=0")
            with warnings.catch_warnings(action="ignore"):
                old.minimum_version = old.maximum_version = ssl.TLSVersion.TLSv1_1
            has(handshake_fails(port, old), "PROTOCOL_VERSION")
        c.says(0, "refused a link at the peer address", "older than 1.2")
        for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
            made = context(c.folder_of("root"))
            made.maximum_version = version
            with Client(PB, (c.host, c.clients[0]), tls=made) as first:
                first.ping()
                session = first.socket.session
                check(not session.has_ticket, "a ticket was issued")
                with made.wrap_socket(socket.create_connection((c.host, c.clients[0])),
                                      server_hostname=c.host, session=session) as second:
                    check(not second.session_reused, f"{version.name} was resumed")


def a_revoked_node_loses_its_links_until_it_has_a_new_key():
    with Cluster(3) as c:
        c.all_links_carry()
        with c.client(0) as root:
            root.access("KEY_REVOKE", revoked={"key": fingerprint(c.folder(2) / "tls.crt"),
                                               "name": b"node n2", "expires_ms": 1 << 42})
        for i, worker in (0, 0), (1, 0), (1, 1):
            c.says(i, "node down", f"node=n2 worker={worker}")
        c.says(0, "no secure link to a node", "node=n2", "revoked")
        c.says(2, "no secure link to a node", "it refuses this node, whose key is revoked")
        equal(say_hello(c, c.folder(2), name=b"n2"), DENIED)
        replace_files(AUTHORITY.node("n2"), c.folder(2))
        c.all_links_carry()


# ---- changes while it runs -------------------------------------------------------------------


def shown(c, port):
    with shake(port, context(c.folder(0))) as s:
        return s.getpeercert(binary_form=True)


def changed_files_are_taken_unless_they_do_not_match():
    with Cluster(1) as c, c.client(0) as earlier:
        old, new = shown(c, c.clients[0]), AUTHORITY.node("n0")
        shutil.copy(new / "tls.crt", c.folder(0) / "new")
        (c.folder(0) / "new").rename(c.folder(0) / "tls.crt")
        c.says(0, "the old ones stay in force", "tls.key")
        with c.client(0) as later:
            equal(later.socket.getpeercert(binary_form=True), old)
        replace_files(new, c.folder(0))
        c.says(0, "changed certificates are in force")
        for port in c.clients[0], c.peers[0]:
            equal(shown(c, port), ssl.PEM_cert_to_DER_cert((new / "tls.crt").read_text()))
        earlier.ring()


def the_authority_is_changed_with_two_in_the_file():
    def change(i, source, authorities):
        before = c.log(i).count("are in force")
        staged = Path(shutil.copytree(source, tempfile.mkdtemp(dir=c.root), dirs_exist_ok=True))
        (staged / "ca.crt").write_text(authorities)
        c.processes[i].send_signal(signal.SIGSTOP)  # so that it finds all files changed at once
        replace_files(staged, c.folder(i))
        c.processes[i].send_signal(signal.SIGCONT)
        wait_until("they are taken", lambda: c.log(i).count("are in force") > before)

    new = Authority(SCRATCH.name, cluster=AUTHORITY.cluster)
    both = AUTHORITY.root_pem + new.root_pem
    with Cluster(2) as c:
        c.all_links_carry()
        root = new.user("root")
        (root / "ca.crt").write_text(both)
        change(1, c.folder(1), both)
        change(0, new.node("n0"), both)
        c.all_links_carry(connect=lambda i: c.client(i, root))
        check("node down" not in c.log(0), c.log(0))
        change(0, c.folder(0), new.root_pem)  # too early for n1
        c.says(0, "node down", "node=n1")
        c.says(0, "no secure link to a node", "node=n1", " CA ")
        change(1, new.node("n1"), new.root_pem)
        c.all_links_carry(connect=lambda i: c.client(i, root))


def plain_peers_are_taken_until_the_date():
    c = Cluster(2)
    c.own = {0: [], 1: []}
    c.client = c.plain_client
    with c:
        c.authority = Authority(SCRATCH.name, cluster=c.identity(0)["cluster_id"])
        c.stop([0])
        c.own[0] = ["--tls", str(c.folder(0)), "--plain-until", date(3600)]
        c.start([0])
        c.says(0, "plain text is still accepted", "until=20")
        c.all_have(1)
        c.all_links_carry()
        i = c.newcomer("--tls", AUTHORITY.node("n2"), "--plain-until", date(3600), by=1)
        c.says(i, "cannot join yet", f"quoit cert authority --cluster {c.authority.cluster}")
        for seconds in 2, 8, 32:  # a slow start may miss a date
            c.stop([0])
            c.own[0][-1] = date(seconds)
            starts = c.log(0).count("quoitd: serving")
            c.start([0])
            wait_until("n0 serves", lambda: c.log(0).count("quoitd: serving") > starts)
            if f"until={c.own[0][-1]}" in c.log(0):
                break
        c.says(0, "plain text is no longer accepted")
        c.says(0, "no secure link to a node", "node=n1")
        c.says(1, "no secure link to a node", "node=n0", "it accepts only TLS")
        c.stop([1])
        del c.own[1], c.client
        c.start([1])
        c.all_have(1, [0, 1])
        c.all_links_carry([0, 1])


TESTS = [a_node_starts_only_with_its_own_certificate,
         three_form_under_an_intermediate_authority_and_a_fourth_joins,
         a_member_that_lost_its_disk_is_found_out_and_replaced,
         another_cluster_at_a_members_address_is_named,
         a_node_that_forgot_to_join_is_told_when_it_tries, a_node_that_cannot_join_says_why,
         typed_addresses_are_checked_by_host_and_those_of_the_ring_by_name,
         the_peer_address_takes_only_nodes_of_its_cluster,
         slow_handshakes_between_nodes_outlast_the_time_for_a_hello,
         a_certificate_speaks_only_for_its_own_node,
         old_versions_are_refused_and_no_session_is_resumed,
         a_revoked_node_loses_its_links_until_it_has_a_new_key,
         changed_files_are_taken_unless_they_do_not_match,
         the_authority_is_changed_with_two_in_the_file, plain_peers_are_taken_until_the_date]

if __name__ == "__main__":
    main(TESTS, sys.argv[4:])
