#!/usr/bin/python3
"""TLS, users and rights through the library, on real nodes.
The cases are one story: they run in their order.

    test_library_doors.py QUOITD QUOIT PROTO_DIR LIBRARY_DOORS        prints TAP

LIBRARY_DOORS is library_doors.c, which has the checks. This file makes its nodes and certificates.
"""

import os
import ssl
import subprocess
import sys
from pathlib import Path

import rig
from client import Client
from doors import (OUTSIDE, READ, TLS, WRITE, enter_namespace, fingerprint, grant, refused,
                   replace_files)
from harness import START_S, Skip, chosen, equal, has, run_all, wait_until
from rig.certificates import Authority

NO_NETWORK = enter_namespace()
PROGRAM = Path(sys.argv[4]).resolve()
PB = rig.schemas()
CROWD = os.environ.get("CROWD", "100")  # connections of one handle
REFUSAL_S = 45  # less than the timeout of one of the program's calls


def address(c, i):
    return f"{c.host}:{c.clients[i]}"


def command(c, case, *folders, nodes=None):
    return [PROGRAM, ",".join(address(c, i) for i in c.nodes(nodes)), case, *folders]


def run(*args, timeout=START_S, **options):
    p = subprocess.run(command(*args, **options), capture_output=True, text=True, timeout=timeout)
    equal(p.returncode, 0, p.stderr)


def run_with(steps, *args, **options):
    """Takes one of the steps each time that the program waits."""
    with subprocess.Popen(command(*args, **options), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as p:
        try:
            for step in steps:
                equal(p.stdout.readline(), "ready\n", "what the program says")
                step()
                print(file=p.stdin, flush=True)
            equal(p.wait(START_S), 0, "exit code")
        finally:
            p.kill()


def mistakes_of_a_program_are_told_before_anything_is_sent(c):
    run(c, "mistakes", c.folder_of("root"))


def every_order_shows_in_the_list(c):
    run(c, "orders", c.folder_of("root"))


def a_loop_of_ones_own_gets_large_values(c):
    run(c, "own_loop", c.folder_of("root"))


def a_forked_child_leaves_the_connections_alone(c):
    run(c, "forks", c.folder_of("root"), nodes=[0])


def refused_certificates_fail_every_call_at_once(c):
    other = Authority(c.root)
    not_trusted = other.user("root")
    (not_trusted / "ca.crt").write_text(c.authority.root_pem + other.root_pem)
    run(c, "refused_tls", other.anonymous(), not_trusted, timeout=REFUSAL_S)


def refused_users_fail_every_call_at_once(c):
    run(c, "refused_users", c.folder_of(None), c.folder_of("unknown"), timeout=REFUSAL_S)


def a_handle_goes_on_after_a_change_of_its_password(c):
    c.add_user("ann", grant(READ | WRITE, prefix=b"ann/"), password="one")
    run(c, "passwords", c.folder_of("root"), c.folder_of(None))


def a_handle_takes_a_new_certificate_in_place_of_a_revoked_one(c):
    c.add_user("bob", grant(READ | WRITE))
    folder = c.folder_of("bob")

    def revoke():
        with c.client(0) as root:
            c.all_reach(root.access("KEY_REVOKE", revoked={
                "key": fingerprint(folder / "tls.crt"), "name": b"user bob",
                "expires_ms": 1 << 44}).epoch)
    run_with([revoke, lambda: replace_files(c.authority.user("bob"), folder)], c, "renews", folder)


def a_ticket_serves_its_user_alone_however_that_logs_in(c):
    c.add_user("cyd", grant(READ | WRITE), password="right")
    run(c, "tickets", c.folder_of("root"), c.folder_of("cyd"), c.folder_of(None))


def many_connections_log_in_again_after_a_restart(c):
    def restart():
        c.stop([1])
        c.start([1])
    run_with([restart], c, "crowd", c.folder_of(None), CROWD, nodes=[1])


def endpoints_are_checked_by_host_and_members_by_name(c):
    def has_no_host():
        try:
            c.client(2).close()
        except ssl.SSLCertVerificationError:
            return True
        return False
    replace_files(c.authority.node("n2", ["elsewhere.invalid"]), c.folder(2))
    wait_until("n2 has its new certificate", has_no_host)
    run(c, "refused_tls", c.folder_of("root"), nodes=[2], timeout=REFUSAL_S)
    run(c, "forks", c.folder_of("root"), nodes=[0, 2])
    run(c, "routes", c.folder_of("root"), address(c, 2), nodes=[0])


def a_failed_login_does_not_become_nobody_on_a_plain_node(c):
    with rig.cluster(1) as plain:
        run(plain, "plain", c.folder_of("root"), timeout=REFUSAL_S)


def no_password_goes_over_plain_text_off_loopback(_):
    if NO_NETWORK:
        raise Skip(NO_NETWORK)
    with rig.cluster(1, host=OUTSIDE, more=["--insecure"]) as plain:
        run(plain, "in_the_open", timeout=REFUSAL_S)
        with Client(PB, (plain.host, plain.clients[0])) as client:
            has(refused(TLS, client.access, "LIST_HASHES"), "only on loopback")
        equal(plain.quoit(0, "backup", plain.root / "backup").returncode, 0, "without hashes")


def no_node_has_ended_meanwhile(c):
    """The library would have gone on with the others."""
    for i in c.nodes(None):
        equal(c.processes[i].poll(), None, f"status of n{i}, whose log is\n{c.log(i)}")


TESTS = [mistakes_of_a_program_are_told_before_anything_is_sent, every_order_shows_in_the_list,
         a_loop_of_ones_own_gets_large_values, a_forked_child_leaves_the_connections_alone,
         refused_certificates_fail_every_call_at_once, refused_users_fail_every_call_at_once,
         a_handle_goes_on_after_a_change_of_its_password,
         a_handle_takes_a_new_certificate_in_place_of_a_revoked_one,
         a_ticket_serves_its_user_alone_however_that_logs_in,
         many_connections_log_in_again_after_a_restart,
         endpoints_are_checked_by_host_and_members_by_name,
         a_failed_login_does_not_become_nobody_on_a_plain_node,
         no_password_goes_over_plain_text_off_loopback, no_node_has_ended_meanwhile]

if __name__ == "__main__":
    with rig.cluster(3, tls=True) as shared:
        shared.add_user("watch", roles=["monitor"], password="right")
        sys.exit(run_all(chosen(TESTS, sys.argv[5:], is_story=True), shared))
