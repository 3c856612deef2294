"""A task is one command with a verdict: a test in one build, a mutant, a model, a file to lint."""

import math
import os
import shlex
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CORES = len(os.sched_getaffinity(0))
IS_CI = "QUOIT_CI" in os.environ  # set by .ci/run
PYTHON = ("/usr/bin/python3", "-B")  # Debian's own: the only one that sees Debian's modules
# A task should take five minutes at most. One that takes four times as long is taken to hang.
TASK_S_MAX = 300
HANG_S = 4 * TASK_S_MAX


@dataclass(frozen=True, eq=False)
class Task:
    name: str
    command: Sequence[str]
    cwd: Path = ROOT
    env: Mapping[str, str] = field(default_factory=dict)
    # The files on which the verdict depends; called once `needs` have passed. None: the result is
    # never reused, as for a build, where ninja knows what is up to date.
    inputs: Callable[[], Iterable[Path]] | None = None
    definition: str = ""  # what else the verdict depends on
    needs: Sequence[str] = ()  # names of tasks that have to pass first
    targets: Sequence[str] = ()  # what ninja has to make for it, in the build that it needs
    alone: bool = False  # it asserts a time or a rate, or uses all cores
    needs_core: bool = False  # it is too slow to share one, so no task starts in its lulls
    group: str = ""  # whose time it adds to in the summary
    is_unit: bool = False
    is_tap: bool = False
    expected_s: float = 0  # decides the order until a run has been recorded
    limit_s: float = HANG_S
    highlight: str = ""  # a regular expression: the last line that matches is shown

    @property
    def at_once_max(self) -> float:
        """How many tasks may run while this one does, itself included."""
        return 1 if self.alone else CORES if self.needs_core else math.inf

    def shell_line(self) -> str:
        """The line that runs it by hand."""
        variables = [f"{name}={shlex.quote(value)}" for name, value in self.env.items()]
        return " ".join(["cd", shlex.quote(str(self.cwd)), "&&", *variables,
                         shlex.join(self.command)])
