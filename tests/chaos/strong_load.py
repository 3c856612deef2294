"""strong_load: clients of a strong bucket. They call the real library, and record each call.

The library runs in one process of strong_client.c, and each client is a thread here that waits for
one call at a time. Times are taken here, before a call is sent and after its result has come.

Clients work in *lanes*: a few of them share a key, and go on to a new one after a number of calls,
which keeps the search for an order short. Now and then one returns to an old key, which may have
lain through several faults. A lane with one client shows what the library makes of a lost answer
when nobody else writes. Half of the calls are routed by the ring; the others go to any node, also
to one that is cut off or has just lost its term.
"""

import collections
import itertools
import os
import queue
import random
import subprocess
import threading
import time

from cluster import die_with_parent
from load import Failed
from strong_history import CONFLICT, FAIL, INFO, NEMESIS, OK, Call, StrongHistory

BUCKET = "chaos-strong"
IF_ANY, IF_ABSENT, IF_VERSION, IF_VALUE = 0, 1, 3, 4  # enum quoit_condition
EXISTED = {"0": None, "1": False, "2": True}  # enum quoit_existed
ROUTED, ANY_NODE, FIRST_NODE = 0, 1, 2  # handles
# Workload -> clients of each of its lanes.
LANES = {"counter": (1, 1, 2, 4), "lock": (2, 3), "chain": (1, 2, 3), "register": (1, 3, 4)}
KEY_CALLS_MAX, KEY_UNKNOWN_MAX = 200, 4  # then the lane takes a new key
OLD_KEY_SHARE = 0.05
LEASE_MS = 800
HANG_S = 30  # a call that is overdue by this long hangs
READERS = 8  # threads that read all keys at the end


def text_of(hexadecimal):
    return bytes.fromhex(hexadecimal).decode(errors="replace")


class Library:
    """strong_client, for any number of threads."""

    def __init__(self, program, bucket, addresses, environment=None):
        each = [f"{host}:{port}" for host, port in addresses]
        self.process = subprocess.Popen(
            [program, str(bucket), ",".join(each), ",".join(each), *each], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, bufsize=1, text=True, preexec_fn=die_with_parent,
            env={**os.environ, **(environment or {})})
        self.numbers, self.waiting, self.lock = itertools.count(), {}, threading.Lock()
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self):
        for line in self.process.stdout:
            number, *result = line.rstrip("\n").split(" ")
            self.waiting.pop(int(number)).put(result)
        for waiter in list(self.waiting.values()):
            waiter.put(None)

    def call(self, handle, verb, key, timeout_ms, condition=IF_ANY, expected=None, value=None,
             ttl_ms=0):
        """(code's name, hlc, existed, attempts, value, and the further words of a transaction)"""
        number, waiter = next(self.numbers), queue.SimpleQueue()
        self.waiting[number] = waiter
        try:
            with self.lock:
                self.process.stdin.write(f"{number} {handle} {verb} {key} {timeout_ms} {condition} "
                                         f"{expected or '-'} {value or '-'} {ttl_ms}\n")
            result = waiter.get(timeout=timeout_ms / 1000 + HANG_S)
        except queue.Empty:
            raise Failed(f"the library does not end a call: {verb} {key}") from None
        except OSError:
            result = None
        if result is None:
            raise Failed(f"strong_client has ended with {self.process.wait()}")
        code, hlc, existed, attempts, found, *more = result
        return code, int(hlc), EXISTED[existed], int(attempts), text_of(found), *more

    def caller(self, _key, _rng):
        """Who makes the next call: (its Library, the user, whether that is permitted)."""
        return self, "", True

    def learn(self, handle, timeout_ms, bucket=BUCKET):
        """True if the handle has found the bucket, and so knows its kind."""
        return self.call(handle, "learn", bucket, timeout_ms)[0] == "OK"

    def kill(self):
        self.process.kill()
        self.process.wait()

    def close(self):
        self.process.stdin.close()
        if self.process.wait(HANG_S) != 0:
            raise Failed(f"strong_client ends with {self.process.returncode}")


class Lane:
    def __init__(self, name):
        self.name, self.generation = name, 0
        self.n_calls = self.n_unknown = 0

    def key(self, rng):
        if self.n_calls >= KEY_CALLS_MAX or self.n_unknown >= KEY_UNKNOWN_MAX:
            self.generation += 1
            self.n_calls = self.n_unknown = 0
        old = rng.random() < OLD_KEY_SHARE
        return f"{self.name}/{rng.randint(0, self.generation) if old else self.generation}"


class Client:
    """Has a method per workload, which does one turn of it on a key."""

    def __init__(self, load, lane, rng):
        self.load, self.lane, self.rng = load, lane, rng
        self.process = next(load.processes)
        self.seen = None  # the last call that showed a value of a register

    def _new_value(self):
        return f"v{next(self.load.values)}"

    def _call(self, verb, f, key, condition=IF_ANY, if_version=0, **asked):
        load = self.load
        handle, via = load.handle(self.rng)
        library, user, permitted = load.libquoit.caller(key, self.rng)
        call = load.history.begin(Call(self.process, f, key, via=via, user=user,
                                       permitted=permitted, **asked), load.now_ns())
        code, hlc, existed, call.attempts, found = library.call(
            handle, verb, key, self.rng.choice(load.timeouts_ms), condition,
            if_version or call.expected, call.value, call.ttl_ms)
        call.ended_ns = load.now_ns()
        self.lane.n_calls += 1
        if code == "OK" or (code == "NOT_FOUND" and f == "read"):
            call.outcome = OK
        else:
            # What is not permitted must never be seen, also if its answer was lost.
            is_open = code == "UNKNOWN_OUTCOME" and permitted is not False
            call.outcome, call.error = INFO if is_open else FAIL, code
        if call.outcome == OK or code == CONFLICT:
            call.version, call.found = hlc, found or None  # no value is empty
            call.existed = existed if f == "delete" else None
        load.n_written[self.lane.name] += call.wrote
        if call.outcome == INFO:  # the call goes on, and a process has only one at a time
            self.lane.n_unknown += 1
            self.process = next(load.processes)
        return call

    def read(self, key):
        return self._call("get", "read", key)

    def _cas(self, key, seen, value):
        """Replaces what the call `seen` has found or written; value None deletes it."""
        expected = seen.found if seen.looked else seen.value
        if expected is None:
            return self._call("set", "cas", key, IF_ABSENT, value=value or self._new_value())
        by_version = self.rng.random() < 0.5
        return self._call("set" if value else "remove", "cas", key,
                          IF_VERSION if by_version else IF_VALUE, by_version and seen.version,
                          value=value, expected=expected)

    def _look(self, key):
        """A call that has shown the key's value, possibly long ago; None if there is none."""
        if self.seen is None or self.seen.key != key:
            self._note(self.read(key))
        return self.seen if self.seen is not None and self.seen.key == key else None

    def _note(self, call):
        if call.looked or call.wrote:
            self.seen = call

    def counter(self, key):
        if self.rng.random() < 0.3:
            self.read(key)
        else:
            self._call("add", "add", key, value=1)

    def chain(self, key):
        if self.rng.random() < 0.3:
            self._note(self.read(key))
        elif seen := self._look(key):
            self._note(self._cas(key, seen, self._new_value()))

    def register(self, key):
        chance = self.rng.random()
        if chance < 0.4:
            self._note(self.read(key))
        elif chance < 0.6:
            verb = self.rng.choice(["put", "set"])
            self._note(self._call(verb, "write", key, value=self._new_value()))
        elif chance < 0.7:
            self._note(self._call("swap", "swap", key, value=self._new_value()))
        elif chance < 0.8:
            self._note(self._call(self.rng.choice(["del", "remove"]), "delete", key))
        elif seen := self._look(key):
            self._note(self._cas(key, seen, self._new_value() if chance < 0.95 else None))

    def lock(self, key):
        holder = self._new_value()
        held = self._call("set", "acquire", key, IF_ABSENT, value=holder, ttl_ms=LEASE_MS)
        while held.wrote and not self.load.ending.wait(self.rng.uniform(0.0, 0.1)):
            chance = self.rng.random()
            if chance < 0.05:  # the holder dies, and the others wait for the lease to end
                return
            if chance < 0.1:  # it stalls, and tries to go on at about the end of the lease
                self.load.ending.wait(self.rng.uniform(0.8, 1.1) * LEASE_MS / 1000)
            if chance > 0.4:
                self._call("remove", "release", key, IF_VERSION, held.version, value=holder)
                return
            held = self._call("expire", "renew", key, IF_VERSION, held.version, value=holder,
                              ttl_ms=LEASE_MS)


class StrongLoad:
    """nodes_at_hand() names the nodes that clients may turn to; `name` keeps the keys apart from
    those of other loads."""

    def __init__(self, libquoit, nodes_at_hand, name, seed, rate, timeouts_ms):
        self.libquoit, self.nodes_at_hand = libquoit, nodes_at_hand
        self.timeouts_ms = timeouts_ms
        self.history, self.began_ns = StrongHistory(), time.monotonic_ns()
        self.processes, self.values = itertools.count(), itertools.count(1)
        self.n_written = collections.Counter()  # by lane
        self.ending, self.failure, self.threads = threading.Event(), None, []
        self.lanes = []
        self._open_lanes(name, seed, rate)

    def _open_lanes(self, name, seed, rate):
        self.pause_s = sum(map(sum, LANES.values())) / rate
        for workload, lanes in LANES.items():
            for i, n_clients in enumerate(lanes):
                self.lanes.append(lane := Lane(f"{workload}/{name}-{i}"))
                for j in range(n_clients):
                    client = Client(self, lane, random.Random(f"{seed}/{lane.name}/{j}"))
                    self._spawn(self._work, client, getattr(client, workload))

    def now_ns(self):
        return time.monotonic_ns() - self.began_ns

    def handle(self, rng):
        """(the handle for a call, its name)"""
        nodes, chance = self.nodes_at_hand(), rng.random()
        if chance < 0.3 and nodes:
            node = rng.choice(nodes)
            return FIRST_NODE + node.index, node.name
        return (ANY_NODE, "any") if chance < 0.5 else (ROUTED, "ring")

    def _spawn(self, work, *args):
        def guarded():
            try:
                work(*args)
            except Exception as failure:  # raised by check
                self.failure = self.failure or failure
        self.threads.append(threading.Thread(target=guarded, daemon=True))
        self.threads[-1].start()

    def _work(self, client, turn):
        # Clients also go on at once, so that calls of one key meet at its leader.
        while not self.ending.wait(client.rng.choice([0.0, client.rng.uniform(0, 4)])
                                   * self.pause_s):
            turn(client.lane.key(client.rng))

    def check(self):
        if self.failure is not None:
            raise self.failure

    def begin_fault(self, name):
        return self.history.begin(Call(NEMESIS, name), self.now_ns())

    def lanes_behind(self, n_written):
        """Names of the lanes that have not written since they had these numbers of writes."""
        self.check()
        return [lane.name for lane in self.lanes
                if self.n_written[lane.name] <= n_written[lane.name]]

    def _join(self):
        while self.threads:
            self.threads.pop().join()
        self.check()

    def _read_each(self, keys, until):
        client = Client(self, Lane("last"), random.Random(0))
        for key in keys:
            while (call := client.read(key)).outcome != OK:
                if time.monotonic() > until:
                    raise Failed(f"{key} cannot be read: {call}")

    def end(self, patience_s):
        """Stops the clients, and reads each key a last time."""
        self.ending.set()
        self._join()
        keys = list(self.history.by_key())
        for i in range(READERS):
            self._spawn(self._read_each, keys[i::READERS], time.monotonic() + patience_s)
        self._join()
