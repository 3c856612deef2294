"""Decides whether the machine has room for another task.

Tests of real processes wait much of the time, so one task per core would leave cores idle, and a
fixed multiple overloads them. Each core gets one task. Further tasks start only while cores are
idle. That is measured rather than taken from earlier runs, so it also holds in a fresh clone and
beside other work.
"""

import math
import time
from pathlib import Path

from .task import CORES

TASKS_PER_CORE_MAX = 4  # waiting tasks may all wake at once
BUSY_SHARE_MAX = 0.75  # of the cores; the rest absorbs bursts
SMOOTHING_S = 0.3


def runnable_threads() -> int:
    """Of the whole machine, without the one that asks."""
    return int(Path("/proc/loadavg").read_text().split()[3].partition("/")[0]) - 1


class Load:
    def __init__(self, overload: bool = False) -> None:
        self.tasks_min = CORES * TASKS_PER_CORE_MAX if overload else CORES
        self.busy_cores = 0.0  # a moving average
        self.sampled_at = time.monotonic()

    def sample(self) -> None:
        now = time.monotonic()
        weight = 1 - math.exp((self.sampled_at - now) / SMOOTHING_S)
        self.busy_cores += weight * (min(runnable_threads(), CORES) - self.busy_cores)
        self.sampled_at = now

    def has_room(self, n_tasks: int) -> bool:
        return n_tasks < self.tasks_min or (n_tasks < CORES * TASKS_PER_CORE_MAX
                                            and self.busy_cores < CORES * BUSY_SHARE_MAX)

    def add_task(self) -> None:
        """A new task counts as a busy core until the samples show otherwise."""
        self.busy_cores = min(CORES, self.busy_cores + 1)
