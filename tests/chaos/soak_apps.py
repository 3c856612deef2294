"""soak_apps: clients of the Redis port and of the gateway. Each records its calls.

    incr           a counter, by INCR and GET
    multi, script  two counters that a MULTI or a script raises together, and that must be equal
    wide           the same with over 100 counters, in a MULTI
    pipeline       a counter that several INCRs and GETs reach in one batch
    http           a counter behind the gateway
    patch          two fields of a document that a patch raises together
    index-KIND     documents that change their colour, and are looked up by a local, a global and an
                   ordered index, in a bucket of that kind

The counters are judged by strong_checks.py, the lookups by soak_checks.py.
"""

import functools
import http.client
import itertools
import random
import re
import time

from gateway import key_path
from rig.resp import Error, Resp
from soak_checks import check_lookups
from soak_site import REDIS_PORT
from strong_history import FAIL, INFO, OK, Call
from strong_load import Lane, StrongLoad

# Workload -> the number of its clients. Two of `wide` would lock its keys one by one, and so hold
# them all the time, which stalls the backup.
WORKLOADS = {"incr": 2, "multi": 2, "script": 2, "wide": 1, "pipeline": 2, "http": 2, "patch": 2,
             "index-lww": 1, "index-strong": 1}
SCRIPT = "return {redis.call('INCR', KEYS[1]), redis.call('INCR', KEYS[2])}"
DOCUMENTS, COLOURS, PAGE_ROWS = 24, 4, 2
WIDTH, DEPTH = 120, 8  # of `wide` and `pipeline`
LOOKUPS = {"local": "WHERE near = ?", "global": "USE INDEX (far) WHERE far = ?",
           "listing": f"USE INDEX (listed) WHERE far = ? ORDER BY n DESC LIMIT {PAGE_ROWS}"}
REDIS_TIMEOUT_S = 8  # a node retries for 5 s
MOVE_ON = 0.02  # share of the calls after which a client connects again


class Refused(Exception):
    """With the library's name of the error, or else its text."""


def name_of(error):
    """The Redis port has no codes: a fault gives ERR, which promises that nothing was written."""
    if error.prefix == "READONLY":
        return "STANDBY"
    if re.search("user_script|integer|checksum|internal|unknown command", error):
        return error
    return {"UNKNOWN": "UNKNOWN_OUTCOME", "ERR": "NO_QUORUM"}.get(error.prefix, error)


def as_one(*numbers):
    """Counters that differ give a text that is no number."""
    return " and ".join(sorted({str(int(number or 0)) for number in numbers}))


def last_of(replies):
    for reply in replies:
        if isinstance(reply, Error):
            raise Refused(name_of(reply))
    return replies[-1]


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
        call = self.begin(f, key, value)
        self.end(call, ask)
        if call.error or self.rng.random() < MOVE_ON:
            self.close()
        return call

    def begin(self, f, key, value):
        return self.load.history.begin(Call(self.process, f, key, value), self.load.now_ns())

    def end(self, call, ask):
        load = self.load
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
        self.lane.n_calls += 1
        load.n_written[self.lane.name] += call.outcome == OK and call.f in ("add", "write")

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
        return last_of(self.connection.pipeline(commands))

    def one_or_all(self, verb, key):
        if self.workload in ("incr", "pipeline"):
            return as_one(self.ask([verb, key]))
        width = min(WIDTH, self.site.items_max) if self.workload == "wide" else 2
        twins = ([verb, f"{key}-twin{i}"] for i in range(1, width))
        return as_one(*self.ask(["MULTI"], [verb, key], *twins, ["EXEC"]))

    def read(self, key):
        return self.one_or_all("GET", key)

    def add(self, key):
        if self.workload == "script":
            return as_one(*self.ask(["EVAL", SCRIPT, 2, key, key + "-twin1"]))
        return self.one_or_all("INCR", key)


class PipelineApp(RedisApp):
    def turn(self, key):
        def outcome_of(reply):
            if isinstance(reply, OSError):
                raise reply
            return as_one(last_of([reply]))
        if self.call("read", key, None, lambda: self.read(key)).error or not self.connection:
            return
        calls = [self.begin(f, key, 1 if f == "add" else None)
                 for f in self.rng.choices(["add", "add", "read"], k=DEPTH)]
        try:
            replies = self.connection.pipeline([["INCR" if call.value else "GET", key]
                                                for call in calls])
        except OSError as error:
            replies = [error] * DEPTH
        for call, reply in zip(calls, replies):
            self.end(call, functools.partial(outcome_of, reply))
        if any(call.error for call in calls):
            self.close()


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
        if reply.status == 503 or reply.json["code"] == "STANDBY":
            raise Refused(reply.json["code"])
        raise Refused("UNKNOWN_OUTCOME" if reply.status == 504 else reply)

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

    def rows(self, f, colour):
        query = {"sql": f'SELECT _key, near, n FROM "{self.workload}" {LOOKUPS[f]}',
                 "params": [colour]}
        while True:
            result = self.ask("POST", "/v1/query", query)
            yield from (list(row.values()) for row in result["rows"])
            if not result.get("page"):
                return
            query["page"] = result["page"]

    def look_up(self, f, colour):
        return self.call(f, self.lane.name, colour, lambda: list(self.rows(f, colour)))

    def lookups(self):
        return ["local", "global", *["listing"] * self.site.is_upgraded]

    def colours(self):
        return [f"{self.lane.name}/c{i}" for i in range(COLOURS)]

    def turn(self, _key):
        colour, chance = self.rng.choice(self.colours()), self.rng.random()
        if chance < 0.5:
            self.look_up(self.rng.choice(self.lookups()), colour)
            return
        row = [f"{self.lane.name}/{self.rng.randrange(DOCUMENTS)}",
               colour if chance < 0.9 else None, next(self.load.values)]
        self.call("write", self.lane.name, row, lambda: self.write(*row))

    def finish(self, until):
        """The global indexes must catch up. If one does not, the last lookup stays as the proof."""
        writes = [c for c in self.load.history.calls if c.key == self.lane.name and c.f == "write"]

        def has_caught_up():
            call = self.look_up(f, colour)
            call.f = "last"
            if any(check_lookups([*writes, call])) and time.monotonic() < until:
                call.f = f
            return call.f == "last" and call.outcome == OK
        for f, colour in itertools.product(self.lookups()[1:], self.colours()):
            self.site.wait("the global index answers", has_caught_up)


class AppLoad(StrongLoad):
    def __init__(self, site, name, rate):
        self.site, self.apps = site, []
        super().__init__(None, None, name, site.seed, rate, ())

    def _open_lanes(self, name, seed, rate):
        self.pause_s = sum(WORKLOADS.values()) / rate
        for workload, n_clients in WORKLOADS.items():
            kind = {"index": IndexApp, "http": HttpApp, "patch": HttpApp,
                    "pipeline": PipelineApp}.get(workload.partition("-")[0], RedisApp)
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
