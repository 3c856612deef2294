#!/usr/bin/python3
"""The gateway as an HTTP server: framing, limits, slow and vanishing clients, TLS and signals.

    test_gateway_server.py QUOITD QUOIT [NAME...]       prints TAP
"""

import contextlib
import http.client
import json
import os
import resource
import select
import signal
import socket
import ssl
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import rig
from doors import READ, grant
from gateway import HOST, Gateway, authorization, key_path
from harness import START_S, check, equal, has, main, wait_until

MIB = 1 << 20
KEY = key_path("default", "k")
CHUNKED = "Transfer-Encoding: chunked"
TOKEN = "t" * 32
BEARER = f"Authorization: Bearer {TOKEN}"


def head(method, *headers, path=KEY):
    return "\r\n".join([f"{method} {path} HTTP/1.1", "Host: localhost", *headers, "", ""]).encode()


def send(g, data=b"", handshake=True):
    sock = socket.create_connection((HOST, g.port), START_S)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if g.context and handshake:
        sock = g.context.wrap_socket(sock, server_hostname=HOST)
    sock.sendall(data)
    return sock


def answer(sock, status):
    response = http.client.HTTPResponse(sock)
    response.begin()
    response.body = response.read()
    equal(response.status, status, f"the status of {response.body[:200]}")
    return response


def until_closed(sock):
    data = b""
    with sock, contextlib.suppress(ConnectionResetError, ssl.SSLEOFError):
        while piece := sock.recv(MIB):
            data += piece
    return data


def wait_open_requests(g, n):
    wait_until(f"{n} requests are open besides the scrape",
               lambda: g.total("quoit_gateway_requests_in_flight") == n + 1)


@contextlib.contextmanager
def paused(c):
    c.processes[0].send_signal(signal.SIGSTOP)
    try:
        os.waitid(os.P_PID, c.processes[0].pid, os.WSTOPPED)
        yield
    finally:
        c.processes[0].send_signal(signal.SIGCONT)


def requests_are_routed_and_framed():
    with rig.cluster(1) as c, Gateway(c, "-v", allow_origin="https://a.test", threads=2) as g:
        with c.client() as client:
            for key in b"a/b", b"%41", b"a+b c", b"a\0b", b"..", b"?#", bytes(range(256)):
                client.put(key, key)
                equal(g.get(key_path("default", key), expect=200).body, key)
        has(g.get(KEY + "/more", expect=404).json["detail"], "%2F")
        equal(g.get("/v1/batch", expect=405).headers["Allow"], "POST, OPTIONS")
        sock = send(g, head("OPTIONS", "Origin: https://a.test"))
        equal(answer(sock, 204).headers["Access-Control-Allow-Origin"], "https://a.test")
        sock.sendall(head("PUT", CHUNKED, "Expect: 100-continue"))
        has(sock.recv(100).decode(), "100 Continue")
        for byte in b"2;x=y\r\nab\r\n1\r\nc\r\n0\r\nTrailer: 1\r\n\r\n":
            sock.sendall(bytes([byte]))
            g.get("/v1/healthz", expect=200)  # so that the bytes arrive one by one
        answer(sock, 200)
        trace = f"00-{'ab' * 16}-{'cd' * 8}-01"
        sock.sendall(head("HEAD") + head("GET") + head("PUT", CHUNKED) + b"0\r\n\r\n" +
                     head("GET", f"traceparent: {trace}", "Connection: close"))
        pipelined = until_closed(sock)
        equal([pipelined.count(part) for part in (b"200 OK", b"\r\nabc", b"Length: 0")], [4, 1, 1])
        wait_until("the trace id is logged", lambda: f"trace={trace}" in g.log())
        equal(g.total('quoit_gateway_requests_total{route="put",status="200"}'), 2)


def bad_requests_are_refused_and_write_nothing():
    with rig.cluster(1) as c, Gateway(c) as g:
        for status, request in (
                (400, head("PUT", path=KEY + "%zz")),
                (400, head("PUT", path=KEY + "?ttl=1h&ttl=2h")),
                (400, head("PUT", "Content-Length: 1", "Content-Length: 2") + b"ab"),
                (400, head("PUT", "Content-Length: 5", CHUNKED) + b"0\r\n\r\n"),
                (400, head("PUT", "Content-Length : 1") + b"a"),
                (400, head("PUT", "Content-Range: bytes 0-0/2")),
                (401, head("PUT", BEARER)),
                (403, head("PUT", "Origin: https://a.test")),
                (403, head("PUT", "Sec-Fetch-Site: cross-site")),
                (403, head("PUT").replace(b"localhost", b"rebound.test")),
                (413, head("PUT", f"Content-Length: {13 * MIB}", "Expect: 100-continue")),
                (413, head("PUT", f"Content-Length: {13 * MIB}") + bytes(13 * MIB)),
                (413, head("PUT", CHUNKED) + b"fffffff\r\n" + bytes(13 * MIB)),
                (415, head("PUT", "Content-Encoding: gzip")),
                (415, head("POST", "Content-Type: text/plain", path="/v1/batch")),
                (431, head("PUT", "X: " + "x" * 33000)),
                (431, head("PUT", "X: " + "x" * 100000)),
                (431, head("PUT", *["X: x"] * 101))):
            answer(send(g, request), status)
        # The versions of libmicrohttpd differ in how they answer these.
        for request in (b"\x16\x03\x01\r\n\r\n", b"PUT\r\n\r\n", head("PUT", path=KEY + "\0b"),
                        head("PUT", "Content-Length: -1"), head("PUT", CHUNKED) + b"zz\r\n",
                        head("PUT", "no colon"), head("PUT", "Transfer-Encoding: gzip"),
                        head("PUT", "If-Match:", " *", "Connection: close")):
            check(b"200 OK" not in until_closed(send(g, request)), request[:100])
        g.get(KEY, headers={"X": "x" * 32000}, expect=404)
        wait_open_requests(g, 0)
        equal(g.total("quoit_gateway_buffered_bytes"), 0)


def slow_requests_time_out():
    with rig.cluster(1, tls=True) as c, \
            Gateway(c, https=True, certificate="root", token=TOKEN, read_timeout="1s") as g:
        silent = [send(g, b"GE"), send(g, handshake=False), send(g, b"\x16\x03", handshake=False)]
        silent += [send(g, head("GET", path=KEY + "?" + "a&" * 9000))]  # stalls version 0.9.75
        stalled = [send(g, head("PUT")[:-2]), send(g, head("PUT", BEARER, "Content-Length: 2"))]
        send(g, head("PUT", BEARER, "Content-Length: 2") + b"a").close()
        trickling = send(g, head("PUT", BEARER, f"Content-Length: {MIB}"))

        def is_cut_off():
            with contextlib.suppress(OSError):
                return trickling.sendall(b"a")
            return True
        wait_until("a trickle is cut off", is_cut_off)
        for sock in stalled:
            equal(json.loads(answer(sock, 408).body)["code"], "REQUEST_TIMEOUT")
        for sock in silent + stalled:
            until_closed(sock)
        g.get(KEY, expect=404)


def bodies_share_a_memory_budget():
    with rig.cluster(1) as c, Gateway(c, read_timeout="60s", timeout="60s") as g:
        g.put(KEY, bytes(5 * MIB), expect=200)
        upload = head("PUT", f"Content-Length: {12 * MIB}") + bytes(12 * MIB - 1)
        held = [send(g, upload) for _ in range(21)]
        wait_until("all is read", lambda: g.total("quoit_gateway_buffered_bytes") > 251.5 * MIB)
        g.put(KEY, bytes(5 * MIB), expect=503)
        g.get(KEY, expect=503)
        g.put(KEY + "2", b"small", expect=200)
        for sock in held:
            sock.close()
        wait_open_requests(g, 0)
        equal(len(g.get(KEY, expect=200).body), 5 * MIB)


def a_closed_connection_cancels_its_read_and_term_waits_for_the_others():
    with rig.cluster(1) as c, Gateway(c, timeout="60s") as g:
        idle = send(g, head("GET"))
        answer(idle, 404)
        with paused(c):
            leaving, waiting = send(g, head("GET")), send(g, head("PUT"))
            uploading = send(g, head("PUT", "Content-Length: 1"))
            wait_open_requests(g, 3)
            leaving.close()
            wait_open_requests(g, 2)
            g.process.send_signal(signal.SIGTERM)
            equal(until_closed(idle), b"")
            with socket.socket() as late:
                check(late.connect_ex((HOST, g.port)) != 0, "it still listens")
        uploading.sendall(b"a")
        for sock in waiting, uploading:
            equal(answer(sock, 200).headers["Connection"], "close")
            sock.close()
        equal(g.process.wait(), 0)


def it_starts_while_the_cluster_is_down():
    with rig.cluster(1) as c:
        c.stop()
        with Gateway(c) as g:
            g.get("/v1/healthz", expect=200)
            g.get("/v1/readyz", expect=503)
            g.put(KEY, query={"timeout": "50ms"}, expect=503)
            c.start()
            wait_until("it is ready", lambda: g.get("/v1/readyz").status == 200)
            g.put(KEY, expect=200)


def connections_and_descriptors_run_out():
    with rig.cluster(1) as c:
        g = Gateway(c, threads=1, read_timeout="60s")
        g.command[:0] = ["prlimit", "--nofile=96"]
        with g:
            busy = [send(g, head("PUT", CHUNKED, "Expect: 100-continue")) for _ in range(48)]
            for sock in busy:
                has(sock.recv(100).decode(), "100 Continue")
            equal(g.get(KEY, expect=503).json["code"], "TOO_MANY_CONNECTIONS")
            g.get("/v1/healthz", expect=200)
            busy[0].sendall(b"0\r\n\r\n")
            answer(busy[0], 200)
            wait_until("the idle one gives way", lambda: g.get(KEY).status == 200 and
                       select.select([busy[0]], [], [], 0)[0])
            equal(until_closed(busy[0]), b"")
            resource.prlimit(g.process.pid, resource.RLIMIT_NOFILE, (8, 96))
            queued = send(g, head("GET", path="/healthz"))
            wait_until("it warns", lambda: "new connections must wait" in g.log())
            busy[1].sendall(b"0\r\n\r\n")
            answer(busy[1], 200)
            busy[1].sendall(head("GET", "Authorization: Basic YTpi"))
            has(answer(busy[1], 503).body.decode(), "descriptors")
            resource.prlimit(g.process.pid, resource.RLIMIT_NOFILE, (96, 96))
            answer(queued, 200)
            for sock in *busy, queued:
                sock.close()


def hup_reloads_the_certificate():
    with rig.cluster(1, tls=True) as c, Gateway(c, https=True, certificate="root") as g:
        def reload(logged):
            g.process.send_signal(signal.SIGHUP)
            wait_until(logged, lambda: logged in g.log())
            with send(g) as sock:
                return sock.getpeercert(True)
        with send(g) as old:
            (g.settings["https"] / "tls.key").write_text("broken")
            equal(reload("the old one stays"), old.getpeercert(True))
            c.authority.issue([], [HOST], "serverAuth", folder=g.settings["https"])
            check(reload("reloaded") != old.getpeercert(True), "the certificate is the old one")
            old.sendall(head("GET"))
            answer(old, 401)  # root's certificate is lent to nobody
        g.context.maximum_version = ssl.TLSVersion.TLSv1_2
        g.get("/v1/healthz", expect=200)


def logins_are_cached_until_their_user_is_dropped():
    users = [(f"u{i}", "pass:word") for i in range(4)]
    with rig.cluster(1, tls=True) as c, Gateway(c, threads=1) as g, ThreadPoolExecutor(8) as pool:
        for name, password in users:
            c.add_user(name, grant(READ), password=password)
        equal(list(pool.map(lambda u: g.get("/v1/whoami", auth=u).json["user"], users * 2)),
              [name for name, _ in users * 2])
        n_open = len(list(Path(f"/proc/{g.process.pid}/fd").iterdir()))
        list(pool.map(lambda wrong: g.put(KEY, bytes(20000), auth=("u0", wrong), expect=401),
                      ["pass", "pass:word2", "other"]))
        wait_until("their handles are freed",
                   lambda: len(list(Path(f"/proc/{g.process.pid}/fd").iterdir())) <= n_open)
        g.get(KEY, auth=users[0], expect=404)
        with c.client() as root:
            c.all_reach(root.access("USER_DROP", user={"name": b"u0"}).epoch)
        g.get(KEY, auth=users[0], expect=401)
        g.get(KEY, auth=users[1], expect=404)


def guesses_neither_use_the_cache_nor_disturb_it():
    def probe(*auth):
        """A cached login gets its 100 Continue without a node."""
        return head("PUT", f"Authorization: {authorization(auth)}", CHUNKED, "Expect: 100-continue")
    with rig.cluster(1, tls=True) as c, Gateway(c, threads=1, timeout="60s") as g:
        for name in "ann", "bob":
            c.add_user(name, grant(READ), password="right")
        kept = g.connect()
        for name in "bob", "ann":
            g.get(KEY, auth=(name, "right"), expect=404, connection=kept)
        with paused(c):
            guesses = [send(g, probe("ann", str(i))) for i in range(80)]
            wait_open_requests(g, 80)
            lucky = send(g, probe("ann", "right"))
            wait_open_requests(g, 81)
            kept.sock.sendall(probe("ann", "right"))
            for sock in kept.sock, send(g, probe("bob", "right")):
                with sock:
                    has(sock.recv(100).decode(), "100 Continue")
            equal(select.select([lucky, *guesses], [], [], 0)[0], [], "answered guesses")
            for sock in lucky, *guesses:
                sock.close()
            wait_open_requests(g, 0)


def unsafe_options_are_refused():
    with rig.cluster(1) as c:
        for code, text, *options in (
                (2, "--insecure", f"--listen=0.0.0.0:{c.clients[0]}"),  # taken, so never bound
                (2, "HOST:PORT, such as", "--listen=7480"),
                (2, "--token-file", "--user=ann"),
                (2, "No such file", f"--token-file={c.root}/none"),
                (2, "empty", "--token-file=/dev/null"),
                (2, "wildcard", "--allow-origin=*"),
                (2, "port", "--allow-host=a.test:80"),
                (2, "commas", "--allow-host=a", "--allow-host=b"),
                (2, "networks", "--trusted-proxy=a"),
                (2, "tls.crt", f"--https={c.root}"),
                (1, "in use", f"--listen={c.address(0)}")):
            done = c.quoit(0, "gateway", "--listen=127.0.0.1:0", *options)
            equal(done.returncode, code, options)
            has(done.stderr, text)
            check("password" not in done.stderr, done.stderr)


if __name__ == "__main__":
    main([requests_are_routed_and_framed, bad_requests_are_refused_and_write_nothing,
          slow_requests_time_out, bodies_share_a_memory_budget,
          a_closed_connection_cancels_its_read_and_term_waits_for_the_others,
          it_starts_while_the_cluster_is_down, connections_and_descriptors_run_out,
          hup_reloads_the_certificate, unsafe_options_are_refused,
          logins_are_cached_until_their_user_is_dropped,
          guesses_neither_use_the_cache_nor_disturb_it], sys.argv[3:])
