"""strong_history: the calls of strong keys, each with its beginning, its end and its outcome.

A pure value: it is told the time. A call ends in one of three ways, named as Jepsen names them:

    ok      it was done
    fail    nothing was written; with the error CONFLICT it has seen the key's value, as a read has
    info    unknown: it may take effect once, at any time from its beginning on

Faults are calls too, of the process "nemesis". README.md describes the JSON lines.
"""

import dataclasses
import json

OK, FAIL, INFO = "ok", "fail", "info"
CONFLICT = "CONFLICT"
NEMESIS = "nemesis"
NS = 1_000_000_000  # in a second


@dataclasses.dataclass(eq=False, slots=True)
class Call:
    process: int | str
    f: str  # read, write, swap, delete, cas, add, acquire, renew, release; or a fault
    key: str | None = None  # begins with its workload: "counter/3/0"
    value: str | int | None = None  # what is written or added; of a lock, its holder
    expected: str | None = None  # cas; None: the key must be absent
    ttl_ms: int = 0
    via: str = ""  # the handle
    user: str = ""  # in a run with users
    permitted: bool | None = True  # the user has the right. None: it comes and goes
    began_ns: int = 0
    ended_ns: int = 0
    outcome: str = INFO
    error: str | None = None
    found: str | None = None  # the value read, replaced or in conflict; the sum. None: absent
    existed: bool | None = None  # delete; None: not told
    version: int = 0  # hlc of what was written, or else found; 0: none
    attempts: int = 0

    @property
    def workload(self):
        return self.key.partition("/")[0]

    @property
    def looked(self):
        """It has seen the key's value, and written nothing."""
        return self.error == CONFLICT or (self.f == "read" and self.outcome == OK)

    @property
    def wrote(self):
        return self.outcome == OK and self.f != "read" and self.existed is not False

    def __str__(self):
        asked = {"cas": f" {self.expected} -> {self.value}", "read": "", "delete": ""}.get(
            self.f, f" {self.value}")
        said = f", found {self.found}" if self.looked or self.found is not None else ""
        if self.f == "delete" and self.existed is not None:
            said = ", existed" if self.existed else ", did not exist"
        asked += f" by {self.user}" if self.user else ""
        return (f"[{self.f}{asked} via {self.via}, {self.began_ns / NS:.4f} to "
                f"{self.ended_ns / NS:.4f} s: {self.error or self.outcome}{said}]")


def event_of(index, call, ends):
    """One JSON line, as a dictionary."""
    event = {"index": index, "time": call.ended_ns if ends else call.began_ns,
             "process": call.process, "type": call.outcome if ends else "invoke", "f": call.f}
    if call.process == NEMESIS:
        return {**event, "type": INFO, "f": ("stop-" if ends else "start-") + call.f,
                "value": call.value}
    event.update(key=call.key, value=call.value, via=call.via)
    if call.f == "cas":
        event["value"] = [call.expected, call.value]
    if call.user:
        event["user"] = call.user
    if call.ttl_ms:
        event["ttl_ms"] = call.ttl_ms
    if not ends:
        return event
    if call.f == "read":
        event["value"] = call.found
    if call.looked or call.found is not None or (call.outcome == OK and call.f == "swap"):
        event["found"] = call.found
    told = {"error": call.error, "existed": call.existed, "attempts": call.attempts,
            "version": str(call.version) if call.version else None}
    return {**event, **{name: value for name, value in told.items() if value is not None}}


def longest_pause_s(calls):
    """The longest time in which none of the calls wrote, from the first one to the last."""
    if not calls:
        return 0.0
    times = sorted([min(c.began_ns for c in calls), max(c.ended_ns for c in calls),
                    *(c.ended_ns for c in calls if c.wrote)])
    return max(b - a for a, b in zip(times, times[1:])) / NS


class StrongHistory:
    def __init__(self):
        self.calls, self.faults = [], []

    def begin(self, call, now_ns):
        call.began_ns = call.ended_ns = now_ns
        (self.faults if call.process == NEMESIS else self.calls).append(call)
        return call

    def by_key(self):
        keys = {}
        for call in self.calls:
            keys.setdefault(call.key, []).append(call)
        return keys

    def lines(self):
        events = sorted(((call.ended_ns if ends else call.began_ns, ends, call)
                         for call in self.calls + self.faults for ends in (False, True)),
                        key=lambda event: event[:2])
        for index, (_, ends, call) in enumerate(events):
            yield json.dumps(event_of(index, call, ends)) + "\n"

    def figures(self):
        """Sentences for the report."""
        writes = [c for c in self.calls if c.f != "read"]
        n_unknown = sum(c.outcome == INFO for c in writes)
        n_conflicts = sum(c.error == CONFLICT for c in writes)
        n_refused = sum(c.outcome == FAIL for c in writes) - n_conflicts
        n_again = sum(c.outcome == OK and c.attempts > 1 for c in writes)
        lanes = {}  # a counter's clients never rest, so its pauses are those of its leaders
        for call in writes:
            if call.f == "add":
                lanes.setdefault(call.key.rpartition("/")[0], []).append(call)
        one_s = max(map(longest_pause_s, lanes.values()), default=0.0)
        return [f"{len(self.calls) - len(writes):,} reads and {len(writes):,} writes: "
                f"{n_unknown:,} unknown ({n_unknown / max(1, len(writes)):.2%}), {n_refused:,} "
                f"refused, {n_conflicts:,} conflicts, {n_again:,} done at a later attempt",
                f"longest time without a strong write: {longest_pause_s(writes):.2f} s; for the "
                f"clients of one counter: {one_s:.2f} s"]
