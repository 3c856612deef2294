"""resp: a raw client of the Redis protocol.

    with cluster(3, redis=True) as c, c.resp(0) as r:
        r("SET", "a", 1) == "OK"             a status is a str, a bulk string is bytes, nil is None
        r("HGET", "a", "f").prefix           an error is returned as an Error, never raised
        r.pipeline([("INCR", "a"), ("GET", "a")]) == [2, b"2"]
        r.send(b"PING\\r\\n"); r.read()        any bytes; r.ended() waits for the node to close

The types of RESP3 are Map (a list of pairs), Set (a list), Verbatim, float and bool. `r.raw` holds
the bytes of the last reply.
"""

import socket

from harness import START_S, check, equal

HOST = "127.0.0.1"


class Error(str):
    """An error reply. It equals its text."""

    @property
    def prefix(self):
        return self.split(" ", 1)[0]

    def __repr__(self):
        return f"Error({str(self)!r})"


class Map(list):
    pass


class Set(list):
    pass


class BigNumber(int):
    pass


class Verbatim(bytes):
    """With its format in front: b"txt:..."."""


def word(value):
    return value if isinstance(value, bytes) else str(value).encode()


def encode(*words):
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(w), w)
                                              for w in map(word, words))


class Resp:
    """One connection. It raises ConnectionError when the other side has closed."""

    def __init__(self, port, version=2, tls=None, host=HOST, timeout=START_S):
        self.socket = socket.create_connection((host, port), timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=host)
        self.input = self.socket.makefile("rb")
        self.raw = bytearray()
        if version != 2:
            equal(dict(self("HELLO", version))[b"proto"], version, "the protocol after HELLO")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def __call__(self, *words):
        self.send(encode(*words))
        return self.read()

    def close(self):
        self.input.close()
        self.socket.close()

    def send(self, data):
        self.socket.sendall(data)

    def pipeline(self, commands):
        """Writes all commands before it reads a reply."""
        self.send(b"".join(encode(*command) for command in commands))
        return [self.read() for _ in commands]

    def read(self):
        self.raw = bytearray()
        return self._value()

    def ended(self):
        """Waits until the other side closes; returns the bytes that came before that."""
        rest = b""
        try:
            while more := self.input.read1():
                rest += more
        except ConnectionResetError:
            pass
        return rest

    def _take(self, n=None):
        """A line, or n bytes and their CR LF."""
        data = self.input.readline() if n is None else self.input.read(n + 2)
        if not data.endswith(b"\n") or len(data) < (n or 0) + 2:
            raise ConnectionError(f"the connection has ended after {bytes(self.raw + data)!r:.200}")
        check(data.endswith(b"\r\n") and (n is not None or data.count(b"\r") == 1),
              f"this is not RESP: {data!r:.200}")
        self.raw += data
        return data[:-2]

    def _value(self):
        line = self._take()
        kind, text = line[:1], line[1:].decode(errors="backslashreplace")
        if line in (b"_", b"$-1", b"*-1"):
            return None
        if kind in b"$=":
            return (bytes if kind == b"$" else Verbatim)(self._take(int(text)))
        if kind in b"*~":
            return (list if kind == b"*" else Set)([self._value() for _ in range(int(text))])
        if kind == b"%":
            return Map([(self._value(), self._value()) for _ in range(int(text))])
        simple = {b"+": str, b"-": Error, b":": int, b",": float, b"#": lambda t: t == "t",
                  b"(": BigNumber}
        check(kind in simple, f"this is not RESP: {line!r:.200}")
        return simple[kind](text)
