#!/usr/bin/python3
"""The limits of a node with TLS against unfriendly clients, its audit log, and its secrets.

    test_unfriendly.py QUOITD QUOIT SCHEMAS [NAME...]       prints TAP
"""

import contextlib
import json
import os
import random
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

import rig
import faked_clock
from client import QuoitError, load_schemas
from doors import DENIED, LOGIN, READ, WRITE, code_of, grant, refused
from harness import START_S, check, equal, free_port, has, main, wait_until
from rig.certificates import context
from rig.users import hashed

PROGRAMS = [Path(a).resolve() for a in sys.argv[1:3]]
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-unfriendly-")
PB = load_schemas(sys.argv[3], SCRATCH.name)
OVERLOADED, TOO_MANY_CONNECTIONS = 9, 10
GUESSES_MAX = 10
GETS_IN_S = 30 if os.environ.get("QUOIT_TEST_QUICK") else 4  # less than any time-out of the node
CONNECTIONS_MAX, FLOOD = 20, 50  # of a small node; connections that are tried on it
IDLE_S = 15  # a full node would close such a connection for a new user


def node(*more):
    return rig.cluster(1, tls=True, more=more)


def a_user_has_a_limit_of_connections():
    with node("--workers", "2", "--max-user-connections", "3") as c:
        c.add_user("ann", grant(READ), password="secret")
        c.add_user("bob", grant(READ))
        held = [c.client(0, "ann"), c.client(0, "ann"), c.client(0, "ann", password="secret")]
        for worker, client in enumerate(held[:2], 1):
            client.hello(worker)
            client.get(b"k")
        extra = c.client(0, "ann")
        has(refused(TOO_MANY_CONNECTIONS, extra.get, b"k"), "quoit admin user limit")
        refused(TOO_MANY_CONNECTIONS, c.client, 0, "ann", password="secret")
        others = [c.client(0, user) for user in ["bob"] * 3 + ["root"] * 4]
        for client in held + others:
            client.get(b"k")

        def is_seated():
            held.append(c.client(0, "ann"))
            return code_of(held[-1].get, b"k") == 0 or held.pop().close()
        held.pop().close()
        wait_until("a closed connection makes room", is_seated)
        check(not is_seated(), "one closed connection has made room for two")
        others[-1].access("USER_LIMIT", user={"name": b"ann", "connections": 4})
        wait_until("a higher limit makes room", is_seated)
        check(not is_seated(), "there are five")


def wrong_passwords_block_their_address_and_nobody_who_is_in():
    here, elsewhere = {"source": "127.0.0.2"}, {"source": "127.0.0.3"}
    with node() as c:
        c.add_user("ann", grant(READ), password="secret")
        inside = c.client(0, "ann", password="secret", **here)
        sentences = set()
        for i in range(GUESSES_MAX):
            user = ["ann", "nobody-has-this-name", "root"][i % 3]
            sentences.add(refused(LOGIN, c.client, 0, user, password=f"guess {i}", **here))
            inside.get(b"k")
        equal(len(sentences), 1, f"sentences, which must not tell who exists: {sentences}")
        blocked = {refused(OVERLOADED, c.client, 0, "ann", password=password, **here)
                   for password in ("secret", "one more guess")}
        equal(len(blocked), 1, f"sentences, which must not tell the right password: {blocked}")
        has(blocked.pop(), "too many wrong passwords")
        inside.get(b"k")
        c.client(0, "ann", **here).get(b"k")
        c.client(0, "ann", password="secret", **elsewhere).get(b"k")


def only_a_trusted_proxy_names_its_caller():
    proxy, stranger = "127.0.0.3", "127.0.0.4"
    with rig.cluster(1, tls=True, more=["--trusted-proxy", "::1,127.0.0.2/31"]) as c:
        def login(source, caller, password):
            with c.client(0, None, source=source) as client:
                client.call(login={"user": b"ann", "password": password, "forwarded_for":
                                   caller and socket.inet_pton(socket.AF_INET6, caller)})
        c.add_user("ann", grant(READ), password="secret")
        for i in range(GUESSES_MAX):
            refused(LOGIN, login, proxy, "::ffff:127.0.0.9", b"guess %d" % i)
            refused(LOGIN, login, stranger, f"2001:db8:{i}::7", b"guess %d" % i)
        refused(OVERLOADED, login, proxy, "::ffff:127.0.0.9", b"secret")
        refused(OVERLOADED, login, "127.0.0.9", None, b"secret")
        refused(OVERLOADED, login, stranger, "2001:db8::8", b"secret")
        for i in range(GUESSES_MAX):  # one caller cannot block a proxy that is not trusted
            refused(LOGIN if i < 3 else OVERLOADED, login, "127.0.0.5", "::8", b"guess %d" % i)
        login("127.0.0.5", "::9", b"secret")
        login(proxy, None, b"secret")
        login(proxy, "2001:db8::8", b"secret")
        wait_until("the audit log names both",
                   lambda: f"who=ann from=[2001:db8::8]:0 via={proxy}:" in c.log(0))
        check("::7]" not in c.log(0), "the audit log believes the stranger")


def client_hello(c):
    """The first bytes of a real handshake."""
    arrived, leaving = ssl.MemoryBIO(), ssl.MemoryBIO()
    try:
        context(c.folder_of(None)).wrap_bio(arrived, leaving, server_hostname=c.host).do_handshake()
    except ssl.SSLWantReadError:
        pass
    return leaving.read()


class Hurried(rig.Cluster):
    """Both clocks of n0 can be put forward, so that a minute passes at once."""

    def environment(self, i):
        if i > 0:
            return os.environ
        self.hurry(0)
        return {**os.environ, **faked_clock.environment(self.root / "clock", self.quoitd),
                "FAKETIME_DONT_FAKE_MONOTONIC": "0"}

    def hurry(self, seconds):
        """The node notices within faked_clock.FILE_READ_S."""
        faked_clock.set_offset(self.root / "clock", seconds)


def small_node(kind=rig.Cluster):
    config = Path(SCRATCH.name) / "few.yaml"
    config.write_text(f"max-connections: {CONNECTIONS_MAX}\n")
    return kind(1, tls=True, more=["--config", str(config), "--workers", "1"])


def sends(c, data):
    made = socket.create_connection((c.host, c.clients[0]), START_S, ("127.0.0.2", 0))
    made.sendall(data)
    return made


STRANGERS = {"silent": lambda c: sends(c, b""),
             "garbage": lambda c: sends(c, b"\x16\x03\x01" + random.Random(1).randbytes(200)),
             "half a hello": lambda c: sends(c, client_hello(c)[:50]),
             "a hello and no more": lambda c: sends(c, client_hello(c)),
             "no login": lambda c: c.client(0, None, source="127.0.0.2")}


def flood(c, kind, inside, stack):
    """More connections than the node has room for, while `inside` goes on."""
    for i in range(FLOOD):
        with contextlib.suppress(OSError):  # the node may turn it away
            stack.enter_context(STRANGERS[kind](c))
        if i % 10 == 0:
            inside.put(b"k", b"v")


def gets_in(c):
    try:
        with c.client(0, source="127.0.0.2") as new:
            return new.get(b"k").found
    except (OSError, QuoitError):
        return False


def a_flood_of_connections_that_never_log_in_keeps_no_user_out():
    """Another address gets in at once, and that of the flood when the time to log in is over. Each
    kind has a node of its own, so that those times pass together."""
    with contextlib.ExitStack() as stack:
        nodes = {kind: stack.enter_context(small_node()) for kind in STRANGERS}
        for kind, c in nodes.items():
            flood(c, kind, stack.enter_context(c.client(0)), stack)
            stack.enter_context(c.client(0)).get(b"k")
        for kind, c in nodes.items():
            wait_until(f"a new client gets in during {kind}", lambda: gets_in(c), GETS_IN_S)
            c.processes[0].terminate()
        equal([c.processes[0].wait(START_S) for c in nodes.values()], [0] * len(nodes), "statuses")


def a_flood_does_not_push_out_users_that_are_idle():
    with small_node(Hurried) as c, contextlib.ExitStack() as stack:
        idle = [stack.enter_context(c.client(0)) for _ in range(3)]
        for client in idle:
            client.get(b"k")
        with c.client(0) as inside:
            def has_jumped():  # a request that meets the jump may time out
                code_of(inside.put, b"k", b"v")
                return inside.hlc >> 16 > (time.time() + IDLE_S / 2) * 1000
            inside.hello()
            c.hurry(IDLE_S)
            wait_until("the node's time has passed", has_jumped)
            flood(c, "silent", inside, stack)
        for client in idle:
            client.get(b"k")


def the_audit_log_tells_who_from_where_what_and_the_outcome():
    path = Path(SCRATCH.name) / "audit.jsonl"
    with node("--audit-log", str(path)) as c:
        c.add_user("ann", grant(WRITE, prefix=b"in/"), password="secret")
        with c.client(0, "ann", source="127.0.0.2") as ann:
            ann.put(b"in/1", b"a value")
            refused(DENIED, ann.put, b'out/"\n\x1b[2J\xff', b"a value")
            refused(DENIED, ann.access, "USER_DROP", user={"name": b"ann"})
        c.client(0, "ann", password="secret", source="127.0.0.3").close()
        refused(LOGIN, c.client, 0, "ann", password="guess", source="127.0.0.4")
        with c.client(0, None, source="127.0.0.5") as nobody:
            refused(LOGIN, nobody.get, b"in/1")
        with c.client(0, source="127.0.0.6") as root:
            root.bucket("CREATE", b"orders")
            root.access("USER_DROP", user={"name": b"ann"})
        c.stop()
    text = path.read_text()
    entries = [json.loads(line) for line in text.splitlines()]
    for kind, who, host, what, outcome in (
            ("login", "ann", "127.0.0.2", "certificate", "ok"),
            ("refusal", "ann", "127.0.0.2", "put", "DENIED"),
            ("refusal", "ann", "127.0.0.2", "users", "DENIED"),
            ("login", "ann", "127.0.0.3", "password", "ok"),
            ("refusal", "", "127.0.0.4", "password as ann", "LOGIN"),
            ("refusal", "", "127.0.0.5", "get", "LOGIN"),
            ("change", "root", "127.0.0.6", "orders", "ok"),
            ("change", "root", "127.0.0.6", "ann", "ok")):
        n = sum((e["kind"], e["who"], e["from"].partition(":")[0], e["outcome"].upper()) ==
                (kind, who, host, outcome.upper()) and what in e["what"] for e in entries)
        equal(n, 1, f"entries of {kind, who, host, what, outcome} in\n{text}\nnumber")
    check("a value" not in text and "\x1b" not in text, f"a value, or no text:\n{text}")
    equal(path.stat().st_mode & 0o007, 0, "rights of others")


def spellings(secret):
    return [secret, secret.hex().encode(), secret.hex().upper().encode()]


def no_secret_gets_into_a_log_a_metric_an_error_or_the_process_list():
    right, wrong, misplaced = b"right-and-secret", b"wrong-and-secret", b"typed-as-the-name"
    stored, proof, port = hashed(right.decode()), b"proof-of-a-token" * 2, free_port()
    with node("--log-level", "debug", "--http-listen", f"127.0.0.1:{port}") as c:
        with c.client(0) as root:
            c.all_reach(root.access("USER_ADD", user={"name": b"ann", "roles": [b"admin"],
                                                      "password": stored}).epoch)
        with c.client(0, None) as client:
            seen = [refused(LOGIN, client.login, b"ann", wrong).encode(),
                    refused(LOGIN, client.login, misplaced, b"ann").encode(),
                    refused(LOGIN, client.call, join={"proof": proof, "by": b"m" * 16}).encode()]
        (c.root / "password").write_bytes(right + b"\n")
        with subprocess.Popen([c.command, "-e", f"{c.host}:{c.clients[0]}", "--tls",
                               c.folder_of(None), "--user", "ann", "--password-file",
                               c.root / "password", "put", "k", "-"], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as command:
            seen += [Path(f"/proc/{p.pid}/{name}").read_bytes()
                     for p in (command, c.processes[0]) for name in ("cmdline", "environ")]
            seen.append(command.communicate(b"value-and-secret", START_S)[0])
            equal(command.returncode, 0, f"exit code after {seen[-1]}")
        seen.append(urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", None, 60).read())
        c.stop()
        seen.append(c.log(0).encode())
        has(seen[-1], "login by password")
        key = (c.folder(0) / "tls.key").read_bytes().splitlines()[2]
        for secret in (right, wrong, misplaced, proof, stored["hash"], stored["salt"], key,
                       b"value-and-secret"):
            for text in seen:
                check(not any(s in text for s in spellings(secret)), f"{secret} is in {text}")
        for path in c.data(0).rglob("*"):
            if path.is_file():
                with open(path, "rb") as file:
                    check(right not in file.read(1 << 24), f"the password is in {path}")


TESTS = [a_user_has_a_limit_of_connections,
         wrong_passwords_block_their_address_and_nobody_who_is_in,
         only_a_trusted_proxy_names_its_caller,
         a_flood_of_connections_that_never_log_in_keeps_no_user_out,
         a_flood_does_not_push_out_users_that_are_idle,
         the_audit_log_tells_who_from_where_what_and_the_outcome,
         no_secret_gets_into_a_log_a_metric_an_error_or_the_process_list]

if __name__ == "__main__":
    main(TESTS, sys.argv[4:])
