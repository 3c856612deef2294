"""host_clock: records the clock faults that the machine adds by itself.

The wall clock of a virtual machine jumps after a pause, and may drift away from the monotonic
clock. Leases end by the former, and calls are timed by the latter.
"""

import time

from strong_history import NEMESIS, Call

SAMPLE_S = 0.1
READING_NS_MAX = 100_000  # a slower reading of the two clocks was interrupted
# Nodes apply a drift in one step once it exceeds 125 ms: has_moved in membership_clock.c.
DRIFT_NS_MAX = 130_000_000


def offset_ns():
    """The wall clock minus the monotonic clock."""
    while True:
        before, wall, after = time.monotonic_ns(), time.time_ns(), time.monotonic_ns()
        if after - before <= READING_NS_MAX:
            return wall - after


FIRST_OFFSET_NS = offset_ns()  # before any node has started


def record(history, before, after):
    """Takes two samples: (time in the history, change of the offset since the first)."""
    history.drift_ns = max(history.drift_ns, min(abs(after[1]), DRIFT_NS_MAX))
    if abs(jump_ns := after[1] - before[1]) > DRIFT_NS_MAX:
        fault = Call(NEMESIS, "clock", value=f"this machine's clock jumped {jump_ns / 1e9:+.1f} s")
        history.begin(fault, before[0]).ended_ns = after[0]
        print(f"# {fault.value}", flush=True)


def watch(load):
    def sample():
        return load.now_ns(), offset_ns() - FIRST_OFFSET_NS

    after, is_over = sample(), False
    while not is_over:
        is_over = load.ending.wait(SAMPLE_S)
        before, after = after, sample()
        record(load.history, before, after)
