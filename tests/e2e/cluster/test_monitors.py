#!/usr/bin/python3
"""The port for monitors of a node with TLS: who may read /metrics, new certificates without a
restart, and what metrics, status and the audit log tell. In a network namespace of its own.

    test_monitors.py QUOITD QUOIT PROTO_DIR [CASE...]       prints TAP
"""

import contextlib
import json
import os
import shutil
import socket
import ssl
import subprocess
import sys
import time
from pathlib import Path
from unittest import mock

import rig  # noqa: F401
from client import Client
from doors import (ADMIN, DENIED, MONITOR, OUTSIDE, READ, WRITE, fingerprint, grant, refused,
                   replace_files)
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from rig.certificates import DAY_S, Authority, context, openssl
from rig.users import hashed
from watched import PB, SCRATCH, SECRET, Watched, ask, basic, metric, says

SHARED = []


def shared():
    """One node for the cases that do not change it, but for adding users."""
    if not SHARED:
        SHARED.append(Watched().__enter__())
    return SHARED[0]


# ---- who may ---------------------------------------------------------------------------------

def health_is_open_and_metrics_need_the_right():
    c = shared()
    says(c.get(path="/healthz"), 200, "ok")
    wait_until("it is ready", lambda: c.get(path="/readyz")[0] == 200)
    answer = c.get()
    says(answer, 401, "needs a user with the monitor permission")
    has(answer[2]["WWW-Authenticate"], "Basic")
    says(c.get("root"), 200, "quoit_info")
    says(c.get("nobody"), 403, "quoit admin user add nobody")
    says(c.get(c.folder(0)), 403, "not a user's")
    for name, given, status in [("watcher", grant(MONITOR), 200), ("chief", grant(ADMIN), 200),
                                ("worker", grant(READ | WRITE), 403),
                                ("keeper", grant(ADMIN, bucket=1), 403)]:
        c.add_user(name, given)
        says(c.get(name), status, "quoit_info" if status == 200 else "lacks the monitor permission")
    c.wait_audit(kind="refusal", who="worker", what="metrics", outcome="DENIED")
    with c.client(0, "watcher") as watcher:
        refused(DENIED, watcher.get, b"a\nkey")
    equal(c.metric('quoit_requests_total{verb="get",outcome="denied"}'), 1)
    check(c.metric('quoit_tls_handshakes_total{outcome="done"}') >= 5, "handshakes are counted")
    c.wait_audit(who="watcher", what="get", bucket=1, key="a\\x0akey")


def a_password_is_checked_once_and_holds_until_it_is_changed():
    c = shared()
    c.add_user("prom", roles=["monitor"], password=SECRET)
    c.add_user("app", roles=["writer"], password=SECRET)
    before = c.metric("quoit_password_hashes_total")
    with c.https() as conn:
        for _ in range(2):
            says(ask(conn, login=("prom", SECRET)), 200, "quoit_info")
        says(ask(conn), 401, "needs a user")
    equal(c.metric("quoit_password_hashes_total"), before + 1)
    says(c.get(login=("app", SECRET)), 403, "lacks the monitor permission")
    for login in [("prom", SECRET[:-1]), (SECRET.split(":")[0], "prom"), ("root", "")]:
        says(c.get(login=login), 401, "the name or the password is wrong")
    c.order("USER_PASSWORD", user={"name": b"prom", "password": hashed("another")})
    says(c.get(login=("prom", SECRET)), 401, "wrong")
    page = c.get(login=("prom", "another"))
    says(page, 200, "quoit_info")
    c.wait_audit(who="", what="metrics as root", outcome="LOGIN")
    for text in [page[1], c.log(0), json.dumps(c.audit())]:
        for secret in ["s3cret", "PRIVATE KEY", basic(("prom", SECRET))[6:]]:
            check(secret not in text, f"{secret} is in:\n{text}")


def an_address_that_guesses_is_blocked_and_others_are_not():
    c = shared()
    c.add_user("guessed", roles=["monitor"], password=SECRET)
    says(c.get(login=("guessed", SECRET)), 200, "quoit_info")
    for i in range(10):
        says(c.get(login=("guessed", f"guess {i}"), source="127.0.0.9"), 401, "wrong")
    says(c.get(login=("guessed", SECRET), source="127.0.0.9"), 429, "try again in a minute")
    says(c.get("guessed", source="127.0.0.9"), 200, "quoit_info")
    says(c.get(login=("guessed", SECRET)), 200, "quoit_info")


def certificates_that_do_not_hold_get_a_sentence():
    c = shared()
    foreign = Authority(c.root).user("root")
    shutil.copy(c.folder(0) / "ca.crt", foreign)
    says(c.get(foreign), 403, "signed by a CA")
    says(c.get(foreign, "/healthz"), 200, "ok")
    says(c.get(c.authority.user("root", life_s=-60)), 403, "expired")
    says(c.get(Authority(c.root, parent=c.authority).user("root")), 200, "quoit_info")
    lost = c.authority.user("root")
    with c.https(lost) as conn:
        says(ask(conn), 200, "quoit_info")
        c.order("KEY_REVOKE", revoked={"key": fingerprint(lost / "tls.crt"), "name": b"user root",
                                       "expires_ms": int(time.time() + DAY_S) * 1000})
        says(ask(conn), 403, "revoked")
    c.wait_audit(kind="refusal", what="monitor", outcome="TLS")


def only_tls_from_1_2_on_is_spoken_and_never_resumed():
    c = shared()
    with c.http() as conn:
        says(ask(conn), 400, "ask with https://")
    for version in [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3]:
        tls, session = context(c.folder_of("root")), None
        tls.maximum_version = version
        for _ in range(2):
            with tls.wrap_socket(socket.create_connection(c.monitors[0]), server_hostname=OUTSIDE,
                                 session=session) as s:
                s.sendall(b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n")
                has(s.recv(12), " 200")
                check(not s.session_reused, f"{version} was resumed")
                session = s.session
    for old in [["-tls1_1", "-cipher", "ALL:@SECLEVEL=0"],
                ["-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-SHA"],
                ["-tls1_3", "-groups", "ffdhe8192"]]:
        p = subprocess.run(["openssl", "s_client", "-connect", "%s:%d" % c.monitors[0], *old],
                           input="", capture_output=True, text=True, timeout=START_S)
        has(p.stdout, "CONNECTED")
        has(p.stdout, "Cipher is (NONE)")


def a_machines_least_version_holds_on_all_ports():
    settings = Path(SCRATCH.name) / "openssl.cnf"
    settings.write_text("openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n[c]\n"
                        "MinProtocol=TLSv1.3\n")
    c = Watched()
    old = context(c.folder(0))
    old.maximum_version = ssl.TLSVersion.TLSv1_2
    with mock.patch.dict(os.environ, OPENSSL_CONF=str(settings)), c:
        says(c.get(path="/healthz"), 200, "ok")
        for address in c.monitors[0], (c.host, c.clients[0]), (c.host, c.peers[0]):
            with contextlib.suppress(ssl.SSLError, ConnectionError), old.wrap_socket(
                    socket.create_connection(address), server_hostname=address[0]):
                check(False, f"TLS 1.2 is taken at {address}")
        wait_until("the log says why", lambda: "openssl.cnf demands" in c.log(0))
        c.stop()


def a_key_that_is_slow_to_check_is_not_checked():
    c = shared()
    for exponent, expected in [(65537, 403), (2**80 + 1, None)]:
        folder = c.authority.anonymous()
        openssl("req", "-x509", "-newkey", "rsa:2048", "-pkeyopt", f"rsa_keygen_pubexp:{exponent}",
                "-noenc", "-subj", "/CN=x", "-keyout", "tls.key", "-out", "tls.crt", cwd=folder)
        for version in [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3]:
            tls, status = context(folder), None
            tls.maximum_version = version
            with contextlib.suppress(ssl.SSLError, ConnectionError):
                status = c.get(tls=tls)[0]
            equal(status, expected, f"status for the exponent {exponent}")


def a_crowd_of_handshakes_keeps_no_health_check_out():
    c = shared()
    with contextlib.ExitStack() as crowd:
        for i in range(100):
            s = crowd.enter_context(
                socket.create_connection(c.monitors[0], source_address=("127.0.0.10", 0)))
            s.send(b"\x16" * (i % 2))
        says(c.get(path="/healthz"), 200, "ok")
        check(c.metric("quoit_monitor_refusals_total") > 50, "most were turned away")


def it_stops_while_passwords_wait():
    c = shared()
    with contextlib.ExitStack() as crowd:
        conns = [crowd.enter_context(c.https(source=f"127.0.1.{i + 1}")) for i in range(8)]
        for conn in conns:
            conn.connect()
        for conn in conns:
            conn.request("GET", "/metrics", headers={"Authorization": basic(("x", "y"))})
        conns[-1].close()
        equal(conns[0].getresponse().status, 401)
        c.stop()
    SHARED.clear()


# ---- certificates that change ----------------------------------------------------------------

def shown_by(c, user):
    with c.https(user) as conn:
        conn.connect()
        return ssl.DER_cert_to_PEM_cert(conn.sock.getpeercert(True))


def new_files_hold_without_a_restart_and_bad_ones_do_not():
    with Watched() as c, c.https("root") as early:
        says(ask(early), 200, "quoit_tls_files_stale 0")
        second = Authority(c.root, cluster=c.authority.cluster)
        new, root = c.certify(0, second), second.user("root")
        for folder in [new, root]:
            (folder / "ca.crt").write_text(c.authority.root_pem + second.root_pem)
        old = shown_by(c, root)
        shutil.copy(new / "tls.crt", c.folder(0))  # without its key
        wait_until("the files are stale", lambda: metric(ask(early)[1], "quoit_tls_files_stale"))
        equal(shown_by(c, root), old)
        wait_until("status tells", lambda: "tls_files" in problems(c, 0))
        equal(c.status(0)["verdict"], "DEGRADED")
        says(ask(early), 200, "quoit_info")
        replace_files(new, c.folder(0))
        wait_until("the new one is shown",
                   lambda: shown_by(c, root) == (new / "tls.crt").read_text())
        says(c.get(root), 200, "quoit_tls_files_stale 0")
        says(ask(early), 200, "quoit_info")
        (c.folder(0) / "ca.crt").write_text(second.root_pem)
        wait_until("the first authority is out", lambda: ask(early)[0] == 403)
        says(c.get(root), 200, "quoit_info")
        c.stop()


def a_node_is_not_ready_while_its_certificate_has_expired():
    c = Watched(monitors_at="127.0.0.1")

    def ready():
        with c.http() as conn:
            return ask(conn, "/readyz")
    with c:
        for life_s in 3, 10, 30:  # a slow machine may miss the first
            before = c.log(0).count("changed certificates")
            replace_files(c.certify(0, life_s=life_s), c.folder(0))
            wait_until("it is looked at", lambda: c.log(0).count("changed certificates") > before)
            if "are in force" in c.log(0):
                break
        wait_until("it is not ready", lambda: "has expired" in ready()[1], START_S + life_s)
        equal(ready()[0], 503)
        replace_files(c.certify(0), c.folder(0))
        wait_until("it is ready", lambda: ready()[0] == 200)
        c.stop()


def problems(c, i):
    return {p["kind"]: p for p in c.status(i).get("problems", [])}


def an_expiry_is_told_thirty_days_ahead_by_every_member():
    c = Watched(n=2)
    c.certify(0, folder=c.folder(0), life_s=31 * DAY_S)
    c.certify(1, folder=c.folder(1), life_s=29 * DAY_S + 1800)
    with c:
        wait_until("n0 knows", lambda: list(problems(c, 0)) == ["expires"]
                   and c.status(0)["verdict"] == "HEALTHY")
        equal([p["node"] for p in c.status(0)["problems"]], ["n1"])
        text = c.quoit(0, "admin", "status").stdout
        has(text, "NOTE the certificate of n1 expires in 29 days")
        has(text, "quoit cert node n1")
        equal(c.quoit(0, "admin", "status", "n1", "--check").returncode, 0)
        for name, days in [("certificate", 31), ("authority", 3650)]:
            left = c.metric(f"quoit_tls_{name}_expiry_timestamp_seconds") - time.time()
            equal(round(left / DAY_S), days, name)
        replace_files(c.certify(1), c.folder(1))
        wait_until("it is over", lambda: c.status(0).get("problems") == [])
        c.stop()


def a_users_expiry_is_told_until_the_key_is_revoked():
    name = 'quoit_tls_user_certificate_expiry_timestamp_seconds{user="%s"}'
    with Watched(n=2) as c:
        c.order("USER_ADD", user={"name": b"prom", "roles": [b"monitor"]})
        prom, root = (c.authority.user(user, life_s=days * DAY_S + 1800)
                      for user, days in [("prom", 9), ("root", 2)])
        says(c.get(prom, i=1), 200, name % "prom")
        with c.client(1, root) as client:
            client.ring()
        wait_until("the other node knows", lambda: "user root, in use at n1, expires in 2 days"
                   in problems(c, 0).get("user_expires", {}).get("text", ""))
        has(c.quoit(0, "admin", "status", "--check").stdout, "NOTE a certificate of user root")
        equal(c.status(0)["verdict"], "HEALTHY")
        wait_until("the log names both", lambda: all(
            f"user={user} expires=20" in c.log(1) for user in ["prom", "root"]))
        c.order("KEY_REVOKE", revoked={"key": fingerprint(root / "tls.crt"), "name": b"user root",
                                       "expires_ms": 1 << 42})
        wait_until("prom is next", lambda: "user prom" in problems(c, 0)["user_expires"]["text"])
        equal(c.metric(name % "root", i=1), None)
        c.stop()


# ---- plain text ------------------------------------------------------------------------------

def plain_text_is_served_and_counted_until_its_time():
    until = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 3600))
    with Watched(more=["--plain-until", until]) as c:
        with c.http() as conn:
            says(ask(conn), 200, "quoit_monitor_plain_requests_total 1")
        says(c.get(), 401, "needs a user")
        with Client(PB, (c.host, c.clients[0])) as plain, c.client(0) as secure:
            plain.put(b"k", b"v")
            secure.put(b"k", b"v")
            wait_until("it is counted", lambda: c.metric("quoit_tls_plain_connections") == 1)
            wait_until("status tells", lambda: "1 connection uses it" in
                       problems(c, 0).get("plain_text", {}).get("text", ""))
            equal(c.status(0)["verdict"], "HEALTHY")
        check(0 < c.metric("quoit_tls_plain_left_seconds") <= 3600, "time is left")
        c.stop()


def on_loopback_the_port_stays_plain_and_open():
    with Watched(monitors_at="127.0.0.1") as c, c.http() as conn:
        says(ask(conn), 200, "quoit_tls_plain_left_seconds 0")
        c.stop()


if __name__ == "__main__":
    TESTS = [health_is_open_and_metrics_need_the_right,
             a_password_is_checked_once_and_holds_until_it_is_changed,
             an_address_that_guesses_is_blocked_and_others_are_not,
             certificates_that_do_not_hold_get_a_sentence,
             only_tls_from_1_2_on_is_spoken_and_never_resumed,
             a_machines_least_version_holds_on_all_ports,
             a_key_that_is_slow_to_check_is_not_checked,
             a_crowd_of_handshakes_keeps_no_health_check_out, it_stops_while_passwords_wait,
             new_files_hold_without_a_restart_and_bad_ones_do_not,
             a_node_is_not_ready_while_its_certificate_has_expired,
             an_expiry_is_told_thirty_days_ahead_by_every_member,
             a_users_expiry_is_told_until_the_key_is_revoked,
             plain_text_is_served_and_counted_until_its_time,
             on_loopback_the_port_stays_plain_and_open]
    try:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:])))
    finally:
        for node in SHARED:
            node.__exit__()
