"""redis_twin: sends the same commands to quoit and to a server of Redis, and compares the answers.

Answers must be equal, with their types of RESP and the texts of errors. What has no order is
sorted. A time that counts from now may differ by as long as the two servers took to answer.
DIFFERENT holds the only exceptions, and each must be a difference in the manual's table.
"""

import time
from collections import Counter, deque
from itertools import product

from harness import check, wait_until
from redis_draws import DATABASES, FIXED_MS, KEYS, TABLE
from rig.resp import Error, Map, Resp, encode

N_TOLD = 40  # commands before a difference that a failure prints
UNIT_MS = {"TTL": 1000, "PTTL": 1, "EXPIRETIME": 1000, "PEXPIRETIME": 1}
# A node expires keys by its monotonic clock plus an offset, which follows a small step of the
# wall clock only at the next probe (membership_clock.c).
EXPIRY_CLOCK_MS = 125


class Nil(bytes):
    """RESP2 has two kinds, and RESP3 a third."""


class Exact(Resp):
    def _value(self):
        at = len(self.raw)
        value = super()._value()
        return Nil(self.raw[at:]) if value is None else value


def typed(reply):
    if isinstance(reply, (list, tuple)):
        return type(reply).__name__, [typed(part) for part in reply]
    return type(reply).__name__, reply


def pairs(reply):
    return reply if isinstance(reply, Map) else list(zip(reply[::2], reply[1::2], strict=True))


def in_order(reply):
    return type(reply)(sorted(reply)) if isinstance(reply, list) else reply


def pairs_in_order(reply):
    return type(reply)(sorted(pairs(reply)))


def greeting(reply):
    """Name, version, modules and the number of the connection are the server's own."""
    own = b"server", b"version", b"id", b"modules"
    return type(reply)((key, type(v).__name__ if key in own else v) for key, v in pairs(reply))


def clock(reply):
    seconds, microseconds = map(int, reply)
    return [abs(seconds - time.time()) < 3600, 0 <= microseconds < 10**6]


def commands(reply):
    """Of COMMAND INFO: name, arity and the places of the keys."""
    if isinstance(reply, int):
        return reply > 0
    return [row if isinstance(row, Nil) else row[:2] + row[3:6] for row in reply]


# What is compared in place of an answer that is no error.
SAME = {"KEYS": in_order, "HKEYS": in_order, "HVALS": in_order, "SMEMBERS": in_order,
        "SPOP": in_order, "HGETALL": pairs_in_order, "TIME": clock, "HELLO": greeting,
        "HSCAN": lambda reply: [reply[0], pairs_in_order(reply[1])],
        "SSCAN": lambda reply: [reply[0], in_order(reply[1])],
        "CLIENT": lambda reply: reply > 0 if isinstance(reply, int) else reply}
DIFFERENT = {"COMMAND": commands, "WAIT": lambda reply: reply >= 0,
             "INFO": lambda reply: [type(reply).__name__, b"\r\nloading:0\r\n" in reply,
                                    b"\r\nredis_version:" in reply]}
check(all(TABLE[name].differs for name in DIFFERENT), "the manual has each exception")
# These errors name a limit of Redis. quoit names its own, behind the same prefix.
OWN_LIMITS = ("ERR string exceeds maximum allowed size",)


def name_of(command):
    return command[0].upper().decode()


def shown(command):
    return " ".join(f"{w!r:.60}"[1:] for w in command[:12]) + " ..." * (len(command) > 12)


class Twin:
    """Connection i exists twice: to ports[i] of quoit, and to the server. With texts=False errors
    need only have the same prefix."""

    def __init__(self, ports, server_port, version, texts=True):
        self.ports, self.version, self.texts = [(p, server_port) for p in ports], version, texts
        self.connections = [self.connect(i) for i in range(len(ports))]
        self.queued = [[] for _ in ports]
        self.history = deque(maxlen=N_TOLD)
        self.slowest_ms = 0
        self.seen = Counter()  # the names of commands that were done, and what became of EXEC

    def connect(self, i):
        return [Exact(port, self.version) for port in self.ports[i]]

    def close(self):
        for pair in self.connections:
            for connection in pair:
                connection.close()

    def fail(self, text):
        told = "".join(f"  {i}: {shown(c)} -> {reply!r:.100}\n" for i, c, reply in self.history)
        raise AssertionError(f"after these commands, by connection:\n{told}{text}")

    def is_same_time(self, unit_ms, ours, theirs):
        if min(ours, theirs) < 0 or FIXED_MS.start - 1000 <= theirs * unit_ms <= FIXED_MS.stop:
            return ours == theirs
        # The servers have set the time at different moments, and read it at different moments.
        return abs(ours - theirs) <= 1 + (2 * self.slowest_ms + 2 + EXPIRY_CLOCK_MS) / unit_ms

    def is_same(self, name, ours, theirs):
        if type(ours) is not type(theirs):
            return False
        if isinstance(theirs, Error):
            whole = self.texts and not theirs.startswith(OWN_LIMITS)
            return ours == theirs if whole else ours.prefix == theirs.prefix
        self.seen[name] += 1
        if name.startswith("EVAL") and type(theirs) is list:  # it may hold errors of commands
            return len(ours) == len(theirs) and all(
                self.is_same(name, *pair) for pair in zip(ours, theirs))
        if name in UNIT_MS:
            return self.is_same_time(UNIT_MS[name], ours, theirs)
        essence = SAME.get(name) or DIFFERENT.get(name) or (lambda reply: reply)
        return typed(essence(ours)) == typed(essence(theirs))

    def compare(self, command, ours, theirs):
        if not self.is_same(name_of(command), ours, theirs):
            self.fail(f"{shown(command)}\n   quoit: {ours!r:.600}\n  server: {theirs!r:.600}")

    def judge(self, i, command, ours, theirs):
        name = name_of(command)
        self.history.append((i, command, theirs))
        if type(theirs) is str and theirs == "QUEUED" == ours:
            self.queued[i].append(command)
        elif name == "EXEC" and type(ours) is type(theirs) is list and len(ours) == len(theirs):
            self.seen["EXEC"] += 1
            for inner in zip(self.queued[i], ours, theirs, strict=True):
                self.compare(*inner)
        else:
            self.compare(command, ours, theirs)
            if name == "EXEC":
                self.seen["EXEC: " + getattr(theirs, "prefix", "nil")] += 1
            elif name == "MULTI" and theirs == "OK":
                self.queued[i] = []

    def exchange(self, i, ours, theirs):
        """The replies of both to their pipelines."""
        began = time.monotonic()
        for connection, pipeline in zip(self.connections[i], (ours, theirs)):
            connection.send(b"".join(encode(*command) for command in pipeline))
        try:
            replies = [[connection.read() for _ in ours] for connection in self.connections[i]]
        except OSError as error:
            self.fail(f"{error!r}, in this pipeline: {[shown(command) for command in ours]}")
        self.slowest_ms = max(self.slowest_ms, (time.monotonic() - began) * 1000)
        return replies

    def both(self, i, *pipeline):
        """Returns the replies of the server."""
        ours, theirs = self.exchange(i, pipeline, pipeline)
        for each in zip(pipeline, ours, theirs):
            self.judge(i, *each)
        return theirs

    def walk(self, i, command):
        """Each follows its own cursor to the end. Redis may give an element twice."""
        name, found = name_of(command), []
        at = 1 if name == "SCAN" else 2
        for connection in self.connections[i]:
            cursor, elements = b"0", set()
            while type(reply := connection(*command[:at], cursor, *command[at + 1:])) is list:
                cursor = reply[0]
                check(int(cursor) < 2**53, f"JavaScript cannot hold the cursor {cursor}")
                elements.update(pairs(reply[1]) if name == "HSCAN" else reply[1])
                if cursor == b"0":
                    reply = [cursor, (Map if name == "HSCAN" else list)(sorted(elements))]
                    break
            found.append(reply)
        self.judge(i, command, *found)

    def pop(self, i, command):
        """Each pops members of its own choice, and gets them back."""
        (ours,), (theirs,) = self.exchange(i, [command], [command])
        popped = [reply if isinstance(reply, list) else [reply] for reply in (ours, theirs)]
        if type(ours) is not type(theirs) or isinstance(theirs, (Error, Nil)) or not all(popped):
            return self.judge(i, command, ours, theirs)
        self.judge(i, command, len(popped[0]), len(popped[1]))
        back = [[b"SADD", command[1], *members] for members in popped]
        (ours,), (theirs,) = self.exchange(i, back[:1], back[1:])
        self.judge(i, back[0], ours, theirs)
        self.both(i, [b"SMEMBERS", command[1]])

    def alone(self, i, command):
        name = name_of(command)
        if name.endswith("SCAN"):
            return self.walk(i, command)
        if name == "SPOP":
            return self.pop(i, command)
        if name == "DBSIZE":  # Redis counts an expired key until a command has looked at it
            self.both(i, [b"EXISTS", *KEYS])
        if name == "FLUSHDB":  # quoit refuses it after a refused SELECT
            info = self.connections[i][1]("CLIENT", "INFO")
            self.both(i, [b"SELECT", info.split(b" db=")[1].split()[0]])
        self.both(i, command)
        if name == "PEXPIRE":
            for connection in self.connections[i]:
                wait_until("the key expires", lambda: connection("EXISTS", command[1]) == 0)
        elif name == "QUIT":
            for connection in self.connections[i]:
                check(connection.ended() == b"", "nothing follows the answer to QUIT")
                connection.close()
            self.connections[i] = self.connect(i)

    def run(self, step):
        if step.is_alone:
            self.alone(step.connection, *step.commands)
        else:
            self.both(step.connection, *step.commands)

    def compare_data(self):
        """All keys, with their types, times and values, through each connection."""
        for i, database in product(range(len(self.connections)), DATABASES):
            *_, keys = self.both(i, [b"RESET"], [b"SELECT", b"%d" % database], [b"KEYS", b"*"])
            self.both(i, *([name, key] for key in sorted({*keys, *KEYS}) for name in (
                b"TYPE", b"PEXPIRETIME", b"GET", b"HGETALL", b"SMEMBERS")))
