"""soak_apps: clients of the Redis port and of the gateway. Each records its calls.

    incr           a counter, by INCR and GET
    multi, script  two counters that a MULTI or a script raises together, and that must be equal
    http           a counter behind the gateway
    patch          two fields of a document that a patch raises together
    index-KIND     documents that change their colour, and are looked up by a local and by a global
                   index, in a bucket of that kind

The counters are judged by strong_checks.py, the lookups by soak_checks.py.
"""

import http.client
import random
import re
import time

from gateway import key_path
from rig.resp import Error, Resp
from soak_checks import check_lookups
from soak_site import REDIS_PORT
from strong_history import FAIL, INFO, OK, Call
from strong_load import Lane, StrongLoad

# Workload -> the number of its clients.
WORKLOADS = {"incr": 2, "multi": 2, "script": 2, "http": 2, "patch": 2, "index-lww": 1,
             "index-strong": 1}
SCRIPT = "return {redis.call('INCR', KEYS[1]), redis.call('INCR', KEYS[2])}"
DOCUMENTS, COLOURS = 24, 4
REDIS_TIMEOUT_S = 8  # a node retries for 5 s
MOVE_ON = 0.02  # share of the calls after which a client connects again


class Refused(Exception):
    """With the library's name of the error, or else its text."""


def name_of(error):
    """The Redis port has no codes: a fault gives ERR, which promises that nothing was written."""
    if re.search("user_script|integer|checksum|internal|unknown command", error):
        return error
    return {"UNKNOWN": "UNKNOWN_OUTCOME", "ERR": "NO_QUORUM"}.get(error.prefix, error)


def as_one(*numbers):
    """Counters that differ give a text that is no number."""
    return " and ".join(sorted({str(int(number or 0)) for number in numbers}))


class App:
    def __init__(self, load, lane, rng):
        self.load, self.site, self.lane, self.rng = load, load.site, lane, rng
        self.workload = lane.name.partition("/")[0]
        self.process, self.connection, self.via = next(load.processes), None, "gateway"

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def call(self, f, key, value, ask):
        load = self.load
        call = load.history.begin(Call(self.process, f, key, value), load.now_ns())
        try:
            self.connection = self.connection or self.connect()
            call.found, call.outcome = ask(), OK
        except Refused as error:
            call.error = str(error)
        except (OSError, http.client.HTTPException):
            call.error = "UNKNOWN_OUTCOME" if self.connection else "UNREACHABLE"
        call.ended_ns, call.via = load.now_ns(), self.via
        if call.error:
            call.outcome = INFO if call.error == "UNKNOWN_OUTCOME" else FAIL
            self.process = next(load.processes)
        if call.error or self.rng.random() < MOVE_ON:
            self.close()
        self.lane.n_calls += 1
        load.n_written[self.lane.name] += call.outcome == OK and f in ("add", "write")
        return call

    def turn(self, key):
        if self.rng.random() < 0.3:
            self.call("read", key, None, lambda: self.read(key))
        else:
            self.call("add", key, 1, lambda: self.add(key))

    def finish(self, until):
        for key in (f"{self.lane.name}/{i}" for i in range(self.lane.generation + 1)):
            self.site.wait(f"{key} is read", lambda: self.call(
                "read", key, None, lambda: self.read(key)).outcome == OK, until - time.monotonic())


class RedisApp(App):
    def connect(self):
        node = self.rng.choice(self.site.nodes)
        self.via = node.name
        return Resp(REDIS_PORT, tls=self.site.cluster.tls, host=node.host, timeout=REDIS_TIMEOUT_S)

    def ask(self, *commands):
        replies = self.connection.pipeline(commands)
        for reply in replies:
            if isinstance(reply, Error):
                raise Refused(name_of(reply))
        return replies[-1]

    def single_or_both(self, verb, key):
        if self.workload == "incr":
            return as_one(self.ask([verb, key]))
        return as_one(*self.ask(["MULTI"], [verb, key], [verb, key + "-twin"], ["EXEC"]))

    def read(self, key):
        return self.single_or_both("GET", key)

    def add(self, key):
        if self.workload == "script":
            return as_one(*self.ask(["EVAL", SCRIPT, 2, key, key + "-twin"]))
        return self.single_or_both("INCR", key)


class HttpApp(App):
    def connect(self):
        connection = self.site.http.connect()
        connection.connect()
        return connection

    def ask(self, method, path, body=None):
        """The reply's JSON, which fits the OpenAPI file. None: there is no such key."""
        reply = self.site.http.request(method, path, json=body, connection=self.connection)
        if reply.status == 200:
            return reply.json
        if method == "GET" and reply.json["code"] == "NOT_FOUND":
            return None
        raise Refused({503: reply.json["code"], 504: "UNKNOWN_OUTCOME"}.get(reply.status, reply))

    def sum_of(self, value):
        return as_one(value["a"], value["b"]) if isinstance(value, dict) else as_one(value)

    def read(self, key):
        return self.sum_of(self.ask("GET", key_path("index-strong", key)))

    def add(self, key):
        path = key_path("index-strong", key)
        if self.workload == "http":
            return self.sum_of(self.ask("POST", path + "/increment", {"by": 1})["value"])
        return self.sum_of(self.ask("PATCH", path, {"increment": {"a": 1, "b": 1}, "upsert": True,
                                                    "returning": True})["value"])


class IndexApp(HttpApp):
    """A document has its colour in two fields, one for each index."""

    def write(self, key, colour, serial):
        path, document = key_path(self.workload, key), {"near": colour, "far": colour, "n": serial}
        if colour is None:
            self.ask("DELETE", path)
        elif self.workload == "index-strong" and serial % 2:
            self.ask("PATCH", path, {"merge": document, "upsert": True})
        else:
            self.ask("PUT", path, document)

    def look_up(self, f, colour):
        how = "WHERE near = ?" if f == "local" else "USE INDEX (far) WHERE far = ?"
        query = {"sql": f'SELECT _key, near, n FROM "{self.workload}" {how}', "params": [colour]}
        return self.call(f, self.lane.name, colour, lambda: [
            list(row.values()) for row in self.ask("POST", "/v1/query", query)["rows"]])

    def colours(self):
        return [f"{self.lane.name}/c{i}" for i in range(COLOURS)]

    def turn(self, _key):
        colour, chance = self.rng.choice(self.colours()), self.rng.random()
        if chance < 0.5:
            self.look_up("local" if chance < 0.25 else "global", colour)
            return
        row = [f"{self.lane.name}/{self.rng.randrange(DOCUMENTS)}",
               colour if chance < 0.9 else None, next(self.load.values)]
        self.call("write", self.lane.name, row, lambda: self.write(*row))

    def finish(self, until):
        """The global index must catch up. If it does not, the last lookup stays as the proof."""
        writes = [c for c in self.load.history.calls if c.key == self.lane.name and c.f == "write"]

        def has_caught_up():
            call = self.look_up("last", colour)
            if any(check_lookups([*writes, call])) and time.monotonic() < until:
                call.f = "global"
            return call.f == "last" and call.outcome == OK
        for colour in self.colours():
            self.site.wait("the global index answers", has_caught_up)


class AppLoad(StrongLoad):
    def __init__(self, site, name, rate):
        self.site, self.apps = site, []
        super().__init__(None, None, name, site.seed, rate, ())

    def _open_lanes(self, name, seed, rate):
        self.pause_s = sum(WORKLOADS.values()) / rate
        for workload, n_clients in WORKLOADS.items():
            kind = IndexApp if workload.startswith("index") else \
                HttpApp if workload in ("http", "patch") else RedisApp
            self.lanes.append(lane := Lane(f"{workload}/{name}"))
            for i in range(n_clients):
                self.apps.append(app := kind(self, lane, random.Random(f"{seed}/{lane.name}/{i}")))
                self._spawn(self._work, app, app.turn)

    def end(self, patience_s):
        self.ending.set()
        self._join()
        for app in self.apps:
            app.finish(time.monotonic() + patience_s)
            app.close()
