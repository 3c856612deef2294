"""test_certs: `quoit cert` and `quoitd --join-token`, with real daemons.

    test_certs.py QUOITD QUOIT [names of tests]
"""

import base64
import contextlib
import hashlib
import json
import os
import resource
import select
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

import rig
from doors import OUTSIDE, enter_namespace, fingerprint, replace_files
from harness import START_S, Skip, check, equal, free_port, has, main, wait_until
from rig.certificates import Authority, openssl

NO_NETWORK = enter_namespace()
QUOITD, QUOIT = Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-certs-")
ENV = rig.ENV
SMALL = ["--http-listen", "off", "--workers", "1", "--map-size", "1GiB"]
BEGINNING = "quoit-join-1."
HOUR_MS = 3600_000
YEAR_MS = 365 * 24 * HOUR_MS


class Desk:
    """An operator's folder, and the daemons that were started from it."""

    def __init__(self):
        self.root = rig.scratch()
        self.certs = self.root / "quoit-certs"
        self.processes, self.addresses = {}, {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for p in self.processes.values():
            p.end()

    def run(self, program, args, code, **options):
        options.setdefault("input", "")
        p = subprocess.run([program, *map(str, args)], cwd=self.root, env=ENV, text=True,
                           capture_output=True, timeout=START_S, **options)
        check(code in (None, p.returncode), f"{args}: exit {p.returncode}\n{p.stdout}{p.stderr}")
        return p

    def cert(self, *args, code=0, **options):
        return self.run(QUOIT, ["cert", *args], code, **options)

    def made(self, *args):
        return json.loads(self.cert(*args, "-o", "json").stdout)["certificates"]

    def order(self, *args, code=0):
        """A verb of `quoit cert` that needs the cluster."""
        return self.cert(*args, "-e", self.addresses["n1"][0], code=code)

    def quoit(self, *args, tls="quoit-certs/users/root", node="n1", code=0):
        return self.run(QUOIT, ["--tls", tls, "-e", self.addresses[node][0], *args], code)

    def is_in(self, tls, node="n1"):
        return self.quoit("whoami", "--direct", tls=tls, node=node, code=None).returncode == 0

    def listens(self, name):
        pair = self.addresses.setdefault(name, [f"127.0.0.1:{free_port()}" for _ in range(2)])
        return ["--listen", pair[0], "--peer-listen", pair[1]]

    def start(self, name, *options, stdin=subprocess.DEVNULL):
        self.processes[name] = rig.Process([QUOITD, "--data", name, *SMALL, *options],
                                           self.root / f"{name}.log", cwd=self.root, stdin=stdin)

    def stop(self, name):
        self.processes[name].terminate()
        equal(self.processes[name].wait(START_S), 0, f"status of {name}")

    def log(self, name):
        return (self.root / f"{name}.log").read_text()

    def refuses(self, data, *options, code=1, **more):
        """The sentence with which a daemon does not start."""
        return self.run(QUOITD, ["--data", data, *SMALL, *options], code, **more).stderr

    def sees(self, name, among="nodes"):
        def is_up():
            check(self.processes[name].poll() is None, f"{name} has ended:\n{self.log(name)}")
            told = self.quoit("admin", "status", "-o", "json", code=None).stdout or "{}"
            return any(m["node"] == name and m["state"] == "up"
                       for m in json.loads(told).get(among, []))
        wait_until(f"{name} is up among the {among}", is_up)

    def first_node(self):
        """n1, on a copy of its folder, as on a machine of its own."""
        self.cert("init", "n1", "127.0.0.1")
        shutil.copytree(self.certs / "nodes/n1", self.root / "n1-tls")
        self.start("n1", "--tls", "n1-tls", *self.listens("n1"))
        self.sees("n1")
        return self

    def token(self, name, host="127.0.0.1"):
        self.order("token", name, host, "--file", f"{name}.token")
        return self.root / f"{name}.token"


def contents(folder):
    return {str(p.relative_to(folder)): p.read_bytes() for p in folder.rglob("*") if p.is_file()}


def verifies(folder, purpose):
    openssl("verify", "-x509_strict", "-purpose", purpose, "-CAfile", folder / "ca.crt",
            "-untrusted", folder / "tls.crt", folder / "tls.crt")


def rewrite(token, change):
    body = bytearray(base64.urlsafe_b64decode(token.read_text().strip()[len(BEGINNING):] + "=="))
    body = change(body)
    body[-4:] = hashlib.sha256(body[:-4]).digest()[:4]
    token.write_text(BEGINNING + base64.urlsafe_b64encode(body).decode().rstrip("="))
    return token


def aged(token, ms):
    """The token as if it had been made `ms` earlier, so that a refusal is not tried again."""
    return rewrite(token, lambda body: body[:16] + (
        int.from_bytes(body[16:24], "big") - ms).to_bytes(8, "big") + body[24:])


def damage_third_answer(relay, address):
    """Relays one connection. The answers are: the handshake, the hello, the parcel."""
    with relay.accept()[0] as near, socket.create_connection(address.split(":")) as far:
        answers, last = 0, near
        while ready := select.select([near, far], [], [], START_S)[0]:
            data = ready[0].recv(65536)
            answers += ready[0] is far and last is near
            last = ready[0]
            if not data:
                return
            if answers == 3:
                near.sendall(b"\x17\x03\x03\x00\x20" + bytes(32))
                near.recv(65536)
                return
            (far if last is near else near).sendall(data)


# ---- without a cluster ----


def init_makes_private_folders_that_others_accept():
    for umask in (0, 0o777):
        d = Desk()
        told = d.cert("init", "n1", "DB1.example", "[fd00::1]", umask=umask).stdout
        for path in (d.certs, *d.certs.rglob("*")):
            equal(path.stat().st_mode & 0o777, 0o700 if path.is_dir() else 0o600, f"mode of {path}")
    has(told, "quoitd --data /var/lib/quoit --tls quoit-certs/nodes/n1")
    has(told, "--listen db1.example:7400")
    authority, node, root = d.made("show")
    verifies(d.certs / "nodes/n1", "sslserver")
    verifies(d.certs / "nodes/n1", "sslclient")
    verifies(d.certs / "users/root", "sslclient")
    equal(node["hosts"], ["db1.example", "fd00::1", "localhost", "127.0.0.1", "::1"])
    equal(node["fingerprint"], fingerprint(d.certs / "nodes/n1/tls.crt").hex())
    equal((node["cluster"], root["name"]), (authority["cluster"], "root"))
    for made, years in ((authority, 10), (node, 1), (root, 1)):
        check(abs(made["expires_ms"] - time.time() * 1000 - years * YEAR_MS) < HOUR_MS, f"{made}")
    openssl("verify", "-attime", int(time.time()) - 1800, "-CAfile", d.certs / "authority/ca.crt",
            d.certs / "users/root/tls.crt")


def an_authority_is_never_overwritten():
    d = Desk()
    d.cert("authority", "--cluster", "AB" * 16)
    before = contents(d.certs / "authority")
    has(d.cert("authority", code=9).stderr, "never overwritten")
    d.cert("init", "n1", "db1", "--cluster", "cd" * 16, code=9)
    equal(d.made("init", "n1", "db1")[0]["cluster"], "ab" * 16)  # goes on where root is missing
    d.cert("init", "n1", "db1", code=9)
    (d.certs / "users/root").rename(d.root / "mine")
    d.cert("init", "m1", "db2", code=9)  # or two clusters would have one id and one root
    d.cert("init", "n1", "db1")
    equal(contents(d.certs / "authority"), before)


def renewing_replaces_the_pair_and_keeps_the_record():
    d = Desk()
    d.cert("authority", "--valid", "30d")
    first = d.made("node", "../rack/1", "db1", "--valid", "12h")[0]
    folder = d.root / first["path"]
    equal(folder.parent, d.certs / "nodes")
    (folder / "notes").write_text("mine")
    has(d.cert("node", "../rack/1").stderr, "expires early")
    authority, second = d.made("show")
    equal((second["name"], second["hosts"]), ("../rack/1", first["hosts"]))
    equal(second["expires_ms"], authority["expires_ms"])
    equal([fingerprint(p).hex() for p in sorted((d.certs / "issued").iterdir())],
          [first["fingerprint"], second["fingerprint"]])
    equal(sorted(contents(folder.parent)),
          [f"{folder.name}/{name}" for name in ("ca.crt", "notes", "tls.crt", "tls.key")])
    d.cert("show", folder)


def renewing_keeps_owner_group_and_modes():
    d = Desk()
    d.cert("init", "n1", "db1")
    folder = d.certs / "nodes/n1"
    modes = {".": 0o2750, "ca.crt": 0o644, "tls.crt": 0o640, "tls.key": 0o640}
    for name, mode in modes.items():
        for group in (*os.getgroups(), 4242):
            with contextlib.suppress(OSError):  # only root may give any group
                os.chown(folder / name, -1, group)
        (folder / name).chmod(mode)

    def rights():
        return [(s.st_uid, s.st_gid, s.st_mode) for s in ((folder / n).stat() for n in modes)]
    before = rights()
    (folder / "tls.key").chmod(0o644)
    for args in (["node", "n1"], ["authority", "--next"]):
        d.cert(*args)
        equal(rights(), before, f"rights after {args}")


def a_full_disk_leaves_the_old_pair():
    d = Desk()
    d.cert("init", "n1", "db1")
    d.cert("authority", "--next")  # ca.crt is the largest file now, and the record still fits
    before = contents(d.certs / "users")

    def limit():
        resource.setrlimit(resource.RLIMIT_FSIZE, (1000, 1000))
    has(d.cert("user", "root", code=1, preexec_fn=limit).stderr, "write to quoit-certs/users/root")
    equal(contents(d.certs / "users"), before)


def mistakes_get_a_sentence_and_make_nothing():
    d = Desk()
    for args, code, part in [
            (["init", "n1", "10.0.0.1:7400"], 2, "without a port"),
            (["init", "n 1", "db1"], 2, "name of a node"),
            (["init", "n1", "db1", "--valid", "365"], 2, "like 12h, 90d or 2y"),
            (["authority", "--cluster", "7f3a91"], 2, "quoit admin status -o json"),
            (["user", "../ann"], 2, "name of a user"),
            (["user", "ann"], 1, "there is no CA in quoit-certs"),
            (["show", "missing"], 1, "cannot read missing")]:
        has(d.cert(*args, code=code).stderr, part)
    equal(list(d.root.iterdir()), [])
    d.cert("init", "n1", "db1")
    has(d.cert("node", "n2", code=2).stderr, "a HOST is needed")
    has(d.cert("show", d.certs / "authority/ca.key", code=1).stderr, "has no certificate")
    shutil.copy(d.certs / "users/root/tls.key", d.certs / "nodes/n1")
    has(d.cert("show", d.certs / "nodes/n1", code=1).stderr, "cannot be used")


def an_own_intermediate_authority_signs():
    d, own = Desk(), Authority(SCRATCH.name, parent=Authority(SCRATCH.name))
    folder = d.certs / "authority"
    folder.mkdir(parents=True)
    (folder / "ca.crt").write_text("\ufeff" + (own.root_pem + own.chain_pem).replace("\n", "\r\n"))
    shutil.copy(own.user("x") / "tls.key", folder / "ca.key")
    has(d.cert("authority", code=1).stderr, "is not the key of a CA")
    openssl("pkey", "-in", own.folder / "own.key", "-aes256", "-passout", "stdin", "-out",
            folder / "ca.key", stdin=b"a pass phrase\n")
    has(d.cert("authority", code=1).stderr, "is encrypted")
    shutil.copy(own.folder / "own.key", folder / "ca.key")
    has(d.cert("init", "n1", "db1").stdout, "Using your own CA")
    d.cert("authority", "--retire", code=9)  # the root is no old authority
    (d.certs / "nodes/n1/ca.crt").write_text(own.root_pem)
    verifies(d.certs / "nodes/n1", "sslserver")
    equal(d.made("node", "n1")[0]["hosts"], ["db1"])
    d.cert("node", "n1", "db1", "localhost")
    equal(d.made("node", "n1")[0]["hosts"], ["db1", "localhost"])
    moved = Desk()
    moved.cert("init", "n1", "db1")
    for name in ("ca.crt", "ca.key"):
        shutil.copy(folder / name, moved.certs / "authority")
    equal(moved.made("node", "n1")[0]["hosts"], ["db1"])


# ---- with a cluster ----


def a_second_machine_joins_with_one_command():
    if NO_NETWORK:
        raise Skip(NO_NETWORK)
    with Desk() as d:
        d.cert("init", "n1", OUTSIDE)
        d.addresses = {"n1": [f"{OUTSIDE}:7410"], "n2": [f"{OUTSIDE}:7400"]}
        d.start("n1", "--tls", "quoit-certs/nodes/n1", "--listen", f"{OUTSIDE}:7410",
                "--peer-listen", f"{OUTSIDE}:7411")
        d.sees("n1")
        elsewhere = d.token("n3", "10.78.0.3")
        has(d.refuses("n3", "--join-token", elsewhere), "not an address of this machine")
        token = d.token("n2", OUTSIDE)
        secret = token.read_text().strip()[-40:]
        equal(token.stat().st_mode & 0o777, 0o600)
        d.start("n2", "--join-token", token)
        d.sees("n2", "candidates")
        token.unlink()
        for options in (["--join-token", token], []):
            d.stop("n2")
            d.start("n2", *options)
            wait_until("n2 answers", lambda: d.is_in("quoit-certs/users/root", "n2"))
        d.sees("n2", "candidates")
        has(d.quoit("admin", "add", "n2", "--dry-run").stdout, "add n2")
        check(secret not in d.log("n1") + d.log("n2"), "the token is in a log")
        key = (d.root / "n2/tls/tls.key").read_bytes().splitlines()[2]
        for folder in (d.certs, d.root / "n1"):
            check(all(key not in v for v in contents(folder).values()), f"n2's key is in {folder}")


def a_token_works_once_and_survives_mistakes():
    with Desk() as d:
        d.first_node()
        has(d.order("token", "n1", code=9).stderr, "a node named n1 is running")
        token, at = d.token("n2"), d.listens("n2")
        text = token.read_text().strip()
        for options in (["--join-token", text], [f"--join-token={text}"], [text],
                        ["--join-token", text[20:]]):
            check(text[-40:-8] not in d.refuses("a", *options, code=2), "it repeats the token")
        has(d.refuses("a", "--join-token", text, code=2), "Put it into a file")
        has(d.refuses("a", "--join-token", "-", input=text[:-9], code=2), "cut off")
        has(d.refuses("a", "--join-token", token, "--name", "x", *at, code=2), "is for node n2")
        has(d.refuses("b", "--join-token", token, "--tls", "n1.log/x", *at), "cannot write")
        has(d.refuses("c", "--join-token", token, "--tls", "n1-tls", *at), "not overwritten")
        has(d.refuses("n1", "--join-token", token, *at), "is in use")

        at += ["--tls", "n2"]  # the data directory itself
        (d.root / "n2/tls.key.quoit-new").mkdir(parents=True)  # fails after the answer
        has(d.refuses("n2", "--join-token", token, *at), "the join token is not lost")
        has(d.refuses("e", "--join-token", aged(token, 60_000), *at[:-2]), "has been used")
        (d.root / "n2/tls.key.quoit-new").rmdir()
        with open(token) as stdin:
            d.start("n2", "--join-token", "-", *at, stdin=stdin)
        d.sees("n2", "candidates")


def a_token_that_is_dropped_expired_or_foreign_is_told_so():
    with Desk() as d, Desk() as other:
        d.first_node()
        token, at = d.token("n2"), d.listens("n2")
        d.order("token", "n2", "--drop")
        d.order("token", "n2", "--drop", code=3)
        has(d.refuses("n2", "--join-token", aged(token, 60_000), *at), "was dropped")
        has(d.refuses("n2", "--join-token", aged(token, HOUR_MS), *at), "it is valid for an hour")

        other.cert("init", "n1", "127.0.0.1")
        has(d.order("token", "n2", "db2", "--dir", other.certs, "--tls", d.certs / "users/root",
                    code=9).stderr, "Check --dir")
        token = d.token("n2")
        d.stop("n1")
        other.start("n1", "--tls", "quoit-certs/nodes/n1", *d.listens("n1"))
        other.addresses = d.addresses
        other.sees("n1")
        has(d.refuses("n2", "--join-token", token, *at), "the join token was not shown")
        other.stop("n1")

        with socket.create_server(("127.0.0.1", int(d.addresses["n1"][0].split(":")[1]))) as mute:
            d.start("n2", "--join-token", token, *at)
            mute.settimeout(START_S)
            mute.accept()[0].close()
            with mute.accept()[0]:  # it tries again, and can be stopped while it waits
                d.processes["n2"].terminate()
                equal(d.processes["n2"].wait(START_S), -signal.SIGTERM)
        d.start("n1", "--tls", "n1-tls", *d.listens("n1"))
        d.sees("n1")
        d.start("n2", "--join-token", token, *at)
        d.sees("n2", "candidates")


def a_token_that_was_shown_is_not_called_unshown():
    with Desk() as d, socket.create_server(("127.0.0.1", 0)) as relay:
        d.first_node()
        token, at, member = d.token("n2"), d.listens("n2"), d.addresses["n1"][0]
        detour = Path(shutil.copy(token, d.root / "detour"))
        old, new = (len(a).to_bytes(2, "big") + a.encode()
                    for a in (member, f"127.0.0.1:{relay.getsockname()[1]}"))
        rewrite(detour, lambda body: body.replace(old, new))
        threading.Thread(target=damage_third_answer, args=(relay, member), daemon=True).start()
        has(d.refuses("n2", "--join-token", detour, *at), "has been shown the join token")
        d.start("n2", "--join-token", token, *at)
        d.sees("n2", "candidates")


def a_new_token_gives_a_revoked_node_a_new_key():
    with Desk() as d:
        d.first_node()
        first, at = d.token("n2").rename(d.root / "first"), d.listens("n2")
        d.start("n2", "--join-token", first, *at)
        d.sees("n2", "candidates")
        d.stop("n2")
        d.order("revoke", "node", "n2", "--yes")
        revoked = contents(d.root / "n2/tls")
        has(d.refuses("n2", "--join-token", d.token("n3"), *at, code=2), "is that of node n2")
        wait_until("n2 is missed", lambda: d.order(
            "token", "n2", "--file", "second", code=None).returncode == 0)
        has(d.refuses("n2", "--join-token", "second", "--tls", "n1-tls", *at), "not overwritten")
        d.start("n2", "--join-token", "second", *at)
        d.sees("n2", "candidates")
        renewed = contents(d.root / "n2/tls")
        check(renewed["tls.key"] != revoked["tls.key"], "it has the revoked key")
        (d.root / "cut").write_text(first.read_text()[:-9])
        for token, stdin in (("second", None), (first, None), ("gone", None), ("cut", None),
                             ("-", subprocess.PIPE)):
            d.stop("n2")
            d.start("n2", "--join-token", token, *at, stdin=stdin)
            wait_until("n2 answers", lambda: d.is_in("quoit-certs/users/root", "n2"))
        equal(contents(d.root / "n2/tls"), renewed)
        equal(d.log("n2").count("the join token is used"), 2, "tokens that were traded")
        equal(d.log("n2").count("no join token was read"), 2, "warnings")


def revoking_shuts_out_the_keys_that_it_lists():
    with Desk() as d:
        d.first_node()
        d.quoit("admin", "user", "add", "ann", "--role", "reader")
        old = d.made("user", "ann")[0]["fingerprint"]
        shutil.copytree(d.certs / "users/ann", d.root / "old")
        d.cert("user", "ann")
        has(d.order("revoke", "user", "ann", code=2).stderr, "--yes revokes")
        has(d.order("revoke", "user", "bob", "--yes", code=3).stderr, "no certificate for user bob")
        has(d.order("revoke", "user", "ann", "--dry-run").stdout, old[:16])
        check(d.is_in("old"), "the old key is refused too early")
        told = json.loads(d.order("revoke", "user", "ann", "--older", "-y", "-o", "json").stdout)
        equal([c["fingerprint"] for c in told["certificates"]], [old])
        wait_until("the old key is refused", lambda: not d.is_in("old"))
        check(d.is_in("quoit-certs/users/ann"), "the new key is refused")
        d.order("revoke", "quoit-certs/users/ann/tls.crt", "--yes")
        wait_until("the new key is refused", lambda: not d.is_in("quoit-certs/users/ann"))
        has(d.order("revoke", "user", "ann", "--yes").stdout, "Nothing to revoke")
        has(d.order("revoke", "n1-tls/ca.crt", "--yes", code=1).stderr, "--next")
        d.cert("init", "m1", "db1", "--dir", "other")
        has(d.order("revoke", "other/nodes/m1", "--yes", code=9).stderr, "is for cluster")
        told = d.order("revoke", "other/users/root", "--yes", "--force")
        has(" ".join(told.stderr.split()), "may be the wrong cluster")
        has(told.stdout, f"Revoked 1 key in cluster {d.made('show')[0]['cluster'][:6]}.")
        equal(d.order("revoke", d.made("user", "eve")[0]["path"], "--yes").stderr, "")
        d.order("revoke", d.made("node", "n2", "db2")[0]["path"], "--yes")


def a_list_of_revoked_keys_tells_clients_and_a_later_cluster():
    def listed(code=0):
        told = json.loads(d.order("crl", "-o", "json", code=code).stdout)
        return sorted(c["name"] for c in told["certificates"])

    with Desk() as d:
        d.first_node()
        equal(listed(), [])
        d.cert("node", "n2", "127.0.0.1")
        shutil.copytree(d.certs / "nodes/n2", d.root / "lost")
        shutil.copytree(d.certs / "users/root", d.root / "old")
        d.cert("user", "root")
        has(d.order("revoke", "node", "n2", "-y").stdout, "quoit cert crl")
        d.order("revoke", "user", "root", "--older", "-y")
        d.start("n2", "--tls", "lost", *d.listens("n2"))  # alone: a second cluster with that id
        wait_until("n2 lets in a key that n1 has revoked", lambda: d.is_in("old", "n2"))
        both = ",".join(d.addresses[name][0] for name in ("n1", "n2"))
        wait_until("status tells of two clusters", lambda: "more than one cluster" in d.quoit(
            "admin", "status", "--check", "-e", both, code=None).stdout)

        d.cert("authority", "--next")  # the old authority must sign for its own
        equal(listed(), ["n2", "root"])
        has(d.quoit("get", "k", node="n2", code=7).stderr, "revoked in ca.crl")
        has(d.run("openssl", ["verify", "-x509_strict", "-crl_check", "-CAfile",
                              d.certs / "authority/ca.crt", "-CRLfile",
                              d.certs / "authority/ca.crl", "old/tls.crt"], 2).stderr, "revoked")

        d.stop("n1")
        shutil.rmtree(d.root / "n1")
        d.cert("node", "n1")
        d.cert("user", "ann")
        d.start("n1", "--tls", "quoit-certs/nodes/n1", *d.listens("n1"))
        d.sees("n1")
        shutil.copy(d.certs / "authority/ca.crt", d.root / "old")
        has(d.quoit("whoami", tls="old", code=7).stderr, "revoked")
        check((d.certs / "users/ann/ca.crl").exists(), "a new folder lacks the list")
        theirs = Authority(d.root).revocation_list()
        (d.certs / "users/ann/ca.crl").write_text(theirs)
        equal(listed(code=10), ["n2", "root"])
        equal((d.certs / "users/ann/ca.crl").read_text(), theirs)


def an_unused_token_does_not_cost_a_member_its_key():
    with Desk() as d:
        d.first_node()
        before = contents(d.certs)
        has(d.order("token", "n2", "127.0.0.1", "--file", "no/n2", code=1).stderr, "cannot write")
        equal(contents(d.certs), before)
        d.order("token", "n2", "--drop", code=3)

        d.start("n2", "--join-token", d.token("n2"), *d.listens("n2"))
        d.sees("n2", "candidates")
        d.quoit("admin", "add", "n2", "--yes")
        d.stop("n2")
        wait_until("n2 is missed", lambda: d.order("token", "n2", code=None).returncode == 0)
        has(d.order("revoke", "node", "n2", "--older", "-y", code=9).stderr, "cannot be asked")
        d.order("revoke", "node", "n2", "--older", "-y", "--force")


def revoking_a_key_that_is_needed_takes_force():
    with Desk() as d:
        d.first_node()
        refusal = d.order("revoke", "user", "root", "--yes", code=9).stderr
        has(refusal, "would lock itself out")
        has(refusal, "root would be left without a key")
        has(d.order("revoke", "node", "n1", "--yes", code=9).stderr, "the node is running with")
        d.cert("node", "n1")
        has(d.order("revoke", "node", "n1", "--older", "-y", code=9).stderr, "is running with")
        replace_files(d.certs / "nodes/n1", d.root / "n1-tls")
        wait_until("n1 shows its new key", lambda: d.order(
            "revoke", "node", "n1", "--older", "--yes", code=None).returncode == 0)
        shutil.copytree(d.certs / "users/root", d.root / "old")
        d.cert("user", "root")
        d.order("revoke", "user", "root", "--tls", "old", "--yes", "--force")
        wait_until("root is out",
                   lambda: not d.is_in("old") and not d.is_in("quoit-certs/users/root"))
        d.cert("user", "root")
        check(d.is_in("quoit-certs/users/root"), "a new key of root is refused")


def the_authority_changes_while_the_node_runs():
    with Desk() as d:
        d.first_node()
        d.cert("authority", "--retire", code=9)
        d.cert("authority", "--next")
        d.cert("authority", "--next", code=9)
        shutil.copytree(d.certs / "users/root", d.root / "old")
        replace_files(d.certs / "nodes/n1", d.root / "n1-tls")
        d.cert("user", "root")
        wait_until("n1 trusts the new authority", lambda: d.is_in("quoit-certs/users/root"))
        d.start("n2", "--join-token", d.token("n2"), *d.listens("n2"))  # n1 shows the old one
        d.sees("n2", "candidates")
        has(d.cert("authority", "--retire", code=9).stderr, "locked out: node n1.")
        d.cert("node", "n1")
        check(d.is_in("old"), "the old authority is refused too early")
        d.cert("authority", "--retire")
        equal(sorted(contents(d.certs / "authority")), ["ca.crt", "ca.key", "cluster"])
        replace_files(d.certs / "nodes/n1", d.root / "n1-tls")
        wait_until("n1 has only the new one",
                   lambda: d.is_in("quoit-certs/users/root") and not d.is_in("old"))

        python = ssl.create_default_context(cafile=d.certs / "authority/ca.crt")
        python.verify_flags |= ssl.VERIFY_X509_STRICT
        python.load_cert_chain(d.certs / "users/root/tls.crt", d.certs / "users/root/tls.key")
        with socket.create_connection(d.addresses["n1"][0].split(":")) as plain:
            python.wrap_socket(plain, server_hostname="localhost").close()


TESTS = [init_makes_private_folders_that_others_accept, an_authority_is_never_overwritten,
         renewing_replaces_the_pair_and_keeps_the_record, a_full_disk_leaves_the_old_pair,
         mistakes_get_a_sentence_and_make_nothing, an_own_intermediate_authority_signs,
         a_second_machine_joins_with_one_command, a_token_works_once_and_survives_mistakes,
         a_token_that_is_dropped_expired_or_foreign_is_told_so,
         revoking_shuts_out_the_keys_that_it_lists, revoking_a_key_that_is_needed_takes_force,
         a_token_that_was_shown_is_not_called_unshown,
         a_new_token_gives_a_revoked_node_a_new_key,
         renewing_keeps_owner_group_and_modes,
         an_unused_token_does_not_cost_a_member_its_key,
         a_list_of_revoked_keys_tells_clients_and_a_later_cluster,
         the_authority_changes_while_the_node_runs]

if __name__ == "__main__":
    main(TESTS, sys.argv[3:])
