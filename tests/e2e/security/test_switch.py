#!/usr/bin/python3
"""Off loopback: what a node demands there, and the switch of a running cluster to TLS.

All of it runs in a network namespace of its own.

    test_switch.py QUOITD QUOIT SCHEMAS STRONG_CLIENT [NAME...]       prints TAP
"""

import itertools
import subprocess
import sys
import threading
import time
from pathlib import Path

import rig
from client import Client, QuoitError
from doors import LOGIN, OUTSIDE, READ, TLS, WRITE, code_of, enter_namespace, grant, refused
from harness import START_S, Skip, check, equal, has, main, wait_until
from rig.certificates import Authority
from rig.users import add_user

NO_NETWORK = enter_namespace()
from strong_load import ROUTED, Library  # noqa: E402  in reach since the line above

QUOITD, QUOIT = [Path(a).resolve() for a in sys.argv[1:3]]
PB = rig.schemas()
STRONG_CLIENT = sys.argv[4]
DEFAULT_BUCKET, TIMEOUT_MS = 1, 20000
WRITES_PER_STEP = 30  # of each load, between two steps of the switch


def moment(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds))


class Switching(rig.Cluster):
    """Plain at first. `tls` has the further options of the nodes that have been switched."""

    def __init__(self, n):
        if NO_NETWORK:
            raise Skip(NO_NETWORK)
        super().__init__(n, tls=True, host=OUTSIDE)
        self.tls = {}

    def tls_options(self, i):
        return [*super().tls_options(i), *self.tls[i]] if i in self.tls else ["--insecure"]

    def plain(self, i):
        return Client(PB, (self.host, self.clients[i]))

    def client(self, i, *args, **options):
        return super().client(i, *args, **options) if i in self.tls else self.plain(i)

    def is_healthy(self):
        def verdict(i):
            with self.client(i) as c:
                return c.call(status={}).verdict
        try:
            return all(verdict(i) == PB.VERDICT_HEALTHY for i in self.nodes(None))
        except (OSError, QuoitError):
            return False

    def take_cluster_id(self):
        with self.plain(0) as c:
            self.authority = Authority(self.root, c.hello().cluster_id.hex())

    def is_whole(self):
        """Each node reaches all replicas. That is so some seconds before it is healthy."""
        def stores(i):
            with self.client(i) as c:
                return code_of(c.put, b"probe", b"", level=3) == 0
        return all(stores(i) for i in self.nodes(None))

    def restart(self, i, *options):
        """With TLS."""
        self.stop([i])
        self.tls[i] = options
        self.start([i])
        self.all_reach(1)
        wait_until("the cluster is whole", self.is_whole)


class Load:
    """Clients of the library. Each writes a new key, and reads it back."""

    def __init__(self, c, name, environment=None):
        self.program = Library(STRONG_CLIENT, DEFAULT_BUCKET,
                               [(c.host, port) for port in c.clients], environment)
        self.keys = (f"app/{name}/{n}" for n in itertools.count())
        self.written, self.failures = [], []
        self.lock, self.ending = threading.Lock(), threading.Event()
        self.threads = [threading.Thread(target=self._work, daemon=True) for _ in range(4)]
        for thread in self.threads:
            thread.start()

    def _work(self):
        while not self.ending.wait(0.01):
            with self.lock:
                key = next(self.keys)
            put = self.program.call(ROUTED, "put", key, TIMEOUT_MS, value=key)[0]
            got, *_, value = self.program.call(ROUTED, "get", key, TIMEOUT_MS)
            if (put, got, value) == ("OK", "OK", key):
                self.written.append(key.encode())
            else:
                self.failures.append((key, put, got, value))

    def goes_on(self, when):
        n = len(self.written) + WRITES_PER_STEP
        wait_until(f"writes {when}", lambda: len(self.written) >= n or self.failures)
        equal(self.failures, [], f"failed requests {when}")

    def end(self):
        self.ending.set()
        for thread in self.threads:
            thread.join()
        self.program.close()
        equal(self.failures, [], "failed requests")
        return self.written


def off_loopback_a_node_wants_tls_or_to_be_told():
    c = Switching(1)
    for option in "--listen", "--peer-listen", "--http-listen":
        addresses = {"--listen": "127.0.0.1:7400", "--peer-listen": "127.0.0.1:7401",
                     "--http-listen": "off", option: f"{OUTSIDE}:7409"}
        done = subprocess.run([QUOITD, "--data", c.data(0), *itertools.chain(*addresses.items())],
                              capture_output=True, text=True, timeout=START_S)
        equal(done.returncode, 2, f"exit code with {option}")
        for part in option, "--tls", "--insecure":
            has(done.stderr, part)
        check(not c.data(0).exists(), "it has made its directory")


def no_password_is_taken_or_sent_in_plain_text_off_loopback():
    with Switching(1) as c:
        c.take_cluster_id()
        c.restart(0, "--plain-until", moment(3600))
        c.add_user("ann", grant(READ), password="secret")
        with c.client(0, "ann", password="secret") as ann:
            equal(ann.login().user, b"ann", "over TLS")
        with c.plain(0) as plain:
            has(refused(TLS, plain.login, b"ann", b"secret"), "change this password")
        with c.plain(0) as plain:  # it may do all else, but must not leave itself a way in
            plain.put(b"a", b"1")
            refused(LOGIN, add_user, plain, "eve", roles=["admin"])
        (c.root / "password").write_text("secret\n")
        done = subprocess.run([QUOIT, "-e", c.address(0), "--user", "ann", "--password-file",
                               c.root / "password", "whoami"], capture_output=True, text=True,
                              timeout=START_S, env=rig.ENV)
        equal(done.returncode, 7, f"exit code of `{done.stderr}`")
        has(done.stderr, "--tls")


def takes_plain_text(c, i):
    with c.plain(i) as plain:
        code = code_of(plain.ping)
    check(code in (0, TLS), f"plain text at n{i} gives {code}")
    return code == 0


def a_plain_cluster_is_switched_to_tls_without_a_failed_request():
    with Switching(3) as c:
        wait_until("the cluster is whole", c.is_whole)
        c.take_cluster_id()
        old = Load(c, "plain")
        old.goes_on("at first")
        for i in range(3):
            c.restart(i, "--plain-until", moment(3600))
            old.goes_on(f"while n{i} got TLS")
        c.add_user("app", grant(READ | WRITE, prefix=b"app/"))
        new = Load(c, "tls", {"STRONG_TLS": str(c.folder_of("app"))})
        new.goes_on("beside the plain clients")
        written = old.end()
        # One window ends by the clock, one lies in the past, and one option is taken away.
        for i, options in enumerate([["--plain-until", moment(2)], ["--plain-until", moment(-60)],
                                     []]):
            c.restart(i, *options)
            new.goes_on(f"while n{i} was restarted")
        for i in range(3):
            wait_until(f"n{i} refuses plain text", lambda: not takes_plain_text(c, i))
        new.goes_on("after the window")
        written += new.end()
        wait_until("the cluster is healthy", c.is_healthy)
        with c.client(0, "app") as app:
            equal([key for key in written if app.get(key, level=3).value != key], [], "lost keys")
        print(f"# {len(written)} writes and as many reads", flush=True)


if __name__ == "__main__":
    main([off_loopback_a_node_wants_tls_or_to_be_told,
          no_password_is_taken_or_sent_in_plain_text_off_loopback,
          a_plain_cluster_is_switched_to_tls_without_a_failed_request], sys.argv[5:])
