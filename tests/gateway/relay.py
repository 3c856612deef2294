"""relay: stands between a client and a gateway, and gives single requests a fault. It passes on
the bytes of each request as the client has sent them.

    429, 503    the gateway's refusal, in place of the request
    drop        the connection closes, and the gateway gets nothing
    hold        the same, but release() delivers the request later
    hang        no reply, and the gateway gets nothing
    lose        the gateway answers, and the connection closes instead
    truncate    the same, in the middle of the body
    502, 504    the same, with a proxy's page of that status
    a function  it is called once the gateway has the request; if it returns true, as with `lose`
"""

import contextlib
import http.client
import json
import re
import socket
import socketserver
import threading
import time

from gateway import HOST
from harness import START_S


class Connection(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(OSError, http.client.HTTPException):
            while (request := self.read_request()) and self.serve(request):
                pass

    def read_request(self):
        request = b""
        while not request.endswith(b"\r\n\r\n"):
            if not (line := self.rfile.readline()):
                return None
            request += line
        length = re.search(rb"(?im)^content-length: (\d+)", request)
        return request + self.rfile.read(int(length[1]) if length else 0)

    def serve(self, request):
        """False closes the connection."""
        relay = self.server
        fault = relay.fault_of(len(relay.arrivals))
        relay.arrivals.append(time.monotonic())
        if fault in (429, 503):
            problem = {"status": fault, "code": "OVERLOADED", "detail": "later"}
            return self.reply(fault, json.dumps(problem).encode(), {
                "Content-Type": "application/problem+json", "Retry-After": relay.retry_after_s})
        if fault == "hold":
            relay.held.append(request)
        if fault == "hang":
            self.rfile.read()
        return fault not in ("drop", "hold", "hang") and self.forward(request, fault)

    def forward(self, request, fault):
        with self.server.send(request) as upstream:
            if callable(fault) and fault():
                return False
            if re.match(rb"\S+ [^? ]*/watch", request):
                return self.stream(upstream)
            response = http.client.HTTPResponse(upstream)
            response.begin()
            body = response.read()
        if fault in (502, 504):
            return self.reply(fault, b"<html>", {})
        headers = {name: value for name, value in response.headers.items()
                   if name != "Content-Length"}
        return fault != "lose" and self.reply(response.status, body, headers, fault == "truncate")

    def stream(self, upstream):
        self.server.streams.append(self.connection)
        while data := upstream.recv(1 << 16):
            self.wfile.write(data)
        return False

    def reply(self, status, body, headers, is_cut=False):
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        self.wfile.write(f"HTTP/1.1 {status} -\r\nContent-Length: {len(body) + is_cut}\r\n"
                         f"{lines}\r\n".encode() + body)
        return not is_cut


class Relay(socketserver.ThreadingTCPServer):
    daemon_threads, request_queue_size = True, 128

    def __init__(self, gateway, fault_of, retry_after_s=0):
        """fault_of(n): the fault of the n-th request, or None."""
        super().__init__((HOST, 0), Connection)
        self.gateway, self.fault_of, self.retry_after_s = gateway, fault_of, retry_after_s
        self.arrivals, self.held, self.streams = [], [], []
        self.url = f"http://{HOST}:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def send(self, request):
        upstream = socket.create_connection((HOST, self.gateway.port), 2 * START_S)
        upstream.sendall(request)
        return upstream

    def release(self):
        """Returns the status that the oldest held request gets."""
        with self.send(self.held.pop(0)) as upstream:
            return int(upstream.recv(1 << 16).split()[1])

    def cut_streams(self):
        while self.streams:
            with contextlib.suppress(OSError):
                self.streams.pop().shutdown(socket.SHUT_RDWR)
