"""proxy: stands between a program and a node, to hold back or lose its frames.

    with held_at_put(c, "restore", folder) as command:
        command.kill()
"""

import contextlib
import select
import socket
import struct
import subprocess
import threading

import rig
from client import frame
from harness import START_S, check, wait_until

PUTS = "put", "timed_put"


class Proxy:
    """Forwards each frame as passes(is_from_client, body) returns it; None loses it."""

    def __init__(self, host, port, passes):
        self.node, self.passes = (host, port), passes
        self.listener = socket.create_server((host, 0))
        self.address = "%s:%d" % self.listener.getsockname()
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        with contextlib.suppress(OSError):
            while True:
                client = self.listener.accept()[0]
                threading.Thread(target=self.relay, args=[client], daemon=True).start()

    def relay(self, client):
        with contextlib.suppress(OSError), client, socket.create_connection(self.node) as node:
            for end in client, node:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while header := (end := select.select([client, node], [], [])[0][0]).recv(
                    4, socket.MSG_WAITALL):
                body = end.recv(struct.unpack(">I", header)[0], socket.MSG_WAITALL)
                if (body := self.passes(end is client, body)) is not None:
                    (node if end is client else client).sendall(frame(body))

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


@contextlib.contextmanager
def held_at_put(c, *args):
    """Yields the `quoit` command at its first put. Unless the block kills it, it then ends."""
    is_held, goes_on = threading.Event(), threading.Event()

    def passes(is_request, body):
        if is_request and c.pb.Request.FromString(body).WhichOneof("op") in PUTS:
            is_held.set()
            goes_on.wait()
        return body
    proxy = Proxy(c.host, c.clients[0], passes)
    with contextlib.closing(proxy), subprocess.Popen(
            [c.command, "--direct", "-t", "60s", "-e", proxy.address, *args], env=rig.ENV,
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL) as command:
        try:
            wait_until("it sends a put", lambda: is_held.is_set() or command.poll() is not None)
            check(is_held.is_set(), f"{args} has ended with {command.returncode}")
            yield command
        finally:
            goes_on.set()
            command.wait(START_S)
