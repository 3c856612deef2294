#!/usr/bin/python3
"""One user cannot close the gateway to the others, and a login lasts no longer than its user.

    test_gateway_shares.py QUOITD QUOIT [NAME...]       prints TAP
"""

import contextlib
import os
import signal
import sys

import rig
from doors import READ, WRITE, grant
from gateway import Gateway, authorization
from harness import check, equal, has, main, wait_until
from test_gateway_server import CHUNKED, KEY, MIB, TOKEN, answer, head, paused, send
from test_gateway_streams import ENDLESS, NDJSON, NUMBERS, begin, child, children, query

NOISY, QUIET = ("noisy", "a secret"), ("quiet", "a secret")
AS_NOISY = f"Authorization: {authorization(NOISY)}"
SCAN, WATCH = "/v1/buckets/default/keys", "/v1/buckets/fed/watch"


@contextlib.contextmanager
def tenants(*prefix, **settings):
    """Yields a cluster, its gateway, and a stack for what the noisy user holds."""
    with rig.cluster(1, tls=True) as c:
        for user in NOISY, QUIET:
            c.add_user(user[0], grant(READ | WRITE), password=user[1])
        g = Gateway(c, auth=NOISY, threads=1, timeout="60s", read_timeout="60s", **settings)
        g.command[:0] = prefix
        with g, contextlib.ExitStack() as held:
            for user in NOISY, QUIET:
                g.get(KEY, auth=user, expect=404)
            yield c, g, held


def used(g, resource):
    return g.total(f'quoit_gateway_share_used{{resource="{resource}"}}')


def wait_used(g, resource, n):
    wait_until(f"{n} {resource} are used", lambda: used(g, resource) == n)


def check_refusal(g, response, resource):
    equal((response.status, response.headers["Retry-After"]), (503, "1"))
    has(response.json["detail"], "share")
    equal(g.total(f'quoit_gateway_share_refusals_total{{resource="{resource}"}}'), 1)


def waiting_scans_leave_room_and_end_with_their_clients():
    with tenants() as (c, g, held):
        with paused(c):
            for _ in range(256):
                held.enter_context(send(g, head("GET", AS_NOISY, path=SCAN)))
            wait_used(g, "threads", 256)
            wait_used(g, "queries", 32)
            check_refusal(g, g.get(SCAN), "threads")
            quiet = send(g, head("GET", f"Authorization: {authorization(QUIET)}", path=SCAN))
            wait_used(g, "queries", 33)
            held.close()
            wait_used(g, "threads", 1)
        answer(quiet, 200)
        wait_used(g, "queries", 0)


def watches_leave_room():
    with tenants() as (c, g, held):
        c.create("fed --by range --feed 1d")
        with paused(c):  # which saves their logins
            for _ in range(256):
                held.enter_context(send(g, head("GET", AS_NOISY, path=WATCH)))
            wait_used(g, "watches", 256)
            check_refusal(g, g.get(WATCH), "watches")
            held.enter_context(
                send(g, head("GET", f"Authorization: {authorization(QUIET)}", path=WATCH)))
            wait_used(g, "watches", 257)
            held.close()
            wait_used(g, "watches", 0)


def unread_streams_leave_room_and_a_free_process_goes_to_who_has_least():
    with tenants() as (c, g, held):
        streams = [held.enter_context(query(g, NUMBERS + "SELECT i FROM n", headers=NDJSON,
                                            stream=True)) for _ in range(4)]
        check_refusal(g, query(g, "SELECT 1", expect=503, query={"timeout": "200ms"}),
                      "sql_processes")
        query(g, "SELECT 1", auth=QUIET)
        wait_used(g, "threads", 4)
        held.enter_context(query(g, NUMBERS + "SELECT i FROM n", headers=NDJSON, stream=True,
                                 auth=QUIET))
        held.enter_context(begin(g, "POST", "/v1/query", ENDLESS))
        wait_used(g, "threads", 6)
        g.auth = QUIET
        with begin(g, "POST", "/v1/query", "SELECT 1") as later:
            wait_used(g, "threads", 7)
            streams[0].close()
            equal(later.getresponse().status, 200)


def slow_uploads_leave_memory():
    with tenants() as (c, g, held):
        upload = head("PUT", AS_NOISY, f"Content-Length: {12 * MIB}") + bytes(12 * MIB - 1)
        for _ in range(21):
            held.enter_context(send(g, upload))
        wait_until("all is read", lambda: g.total("quoit_gateway_buffered_bytes") > 251.5 * MIB)
        g.put(KEY, bytes(5 * MIB), auth=QUIET, expect=200)
        equal(len(g.get(KEY, auth=QUIET, expect=200).body), 5 * MIB)
        check_refusal(g, g.get(KEY), "memory")


def busy_connections_leave_room():
    with tenants("prlimit", "--nofile=256") as (c, g, held):
        for _ in range(128):
            sock = held.enter_context(
                send(g, head("PUT", AS_NOISY, CHUNKED, "Expect: 100-continue")))
            has(sock.recv(100).decode(), "100 Continue")
        g.get(KEY, auth=QUIET, expect=404)
        check_refusal(g, g.get(KEY), "connections")


def many_users_take_turns_without_new_logins():
    users = [(f"u{i}", "a secret") for i in range(70)]
    with tenants() as (c, g, _):
        def sockets():
            """Of the gateway's connections to the node."""
            with open("/proc/net/tcp") as table:
                return {row[9] for row in map(str.split, table)
                        if row[2].endswith(f":{c.clients[0]:04X}") and row[3] == "01"}

        def take_turns():
            for user in users:
                g.get(SCAN, auth=user, expect=200)
        for name, password in users:
            c.add_user(name, grant(READ), password=password)
        take_turns()
        before = sockets()
        check(len(before) >= 2 * len(users), f"only {len(before)} connections are kept")
        take_turns()
        equal(sockets() - before, set(), "new connections")


def a_login_ends_with_its_user_password_or_certificate():
    with tenants() as (c, g, _):
        c.add_user("app", grant(READ))
        with Gateway(c, certificate="app", token=TOKEN) as own, c.client() as root:
            logins = (g, NOISY), (g, QUIET), (own, TOKEN)
            for gateway, auth in logins:
                query(gateway, "SELECT 1", auth=auth)
            root.access("USER_DROP", user={"name": b"noisy"})
            (c.root / "password").touch(0o600)
            (c.root / "password").write_text("another secret")
            c.run(f"admin user password quiet --new-password-file {c.root}/password")
            c.run(f"cert revoke {c.folder_of('app')}/tls.crt --yes")
            for gateway, auth in logins:
                wait_until(f"the login {auth} ends", lambda gateway=gateway, auth=auth: query(
                    gateway, "SELECT 1", auth=auth, expect=None).status == 401, 20)
            query(g, "SELECT 1", auth=("quiet", "another secret"))


def the_process_for_sqlite_has_a_temporary_directory_of_its_own():
    with rig.cluster(1) as c, Gateway(c, env={"TMPDIR": str(c.root)}) as g:
        query(g, "SELECT count(*) FROM (" + NUMBERS.replace("FROM n", "FROM n LIMIT 400") +
              "SELECT DISTINCT randomblob(100000) FROM n)")
        sql = b'{"sql":"%s"}' % ENDLESS.encode()
        with send(g, head("POST", "Content-Type: application/json", f"Content-Length: {len(sql)}",
                          path="/v1/query") + sql):
            wait_until("it is made", lambda: list(c.root.glob("quoit-sql-*")))
            os.kill(child(g), signal.SIGKILL)
        wait_until("it is removed", lambda: not children(g) and not list(c.root.glob("quoit-sql*")))


if __name__ == "__main__":
    main([waiting_scans_leave_room_and_end_with_their_clients, watches_leave_room,
          unread_streams_leave_room_and_a_free_process_goes_to_who_has_least,
          slow_uploads_leave_memory, busy_connections_leave_room,
          many_users_take_turns_without_new_logins,
          a_login_ends_with_its_user_password_or_certificate,
          the_process_for_sqlite_has_a_temporary_directory_of_its_own], sys.argv[3:])
