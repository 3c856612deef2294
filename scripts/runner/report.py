"""What a run prints: progress, each failure when it happens, and the summary."""

import os
import re
import shutil
import sys
import textwrap
import time
from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence

from .results import Result, Results
from .task import CORES, TASK_S_MAX, Task

PROGRESS_S = 1 if sys.stdout.isatty() else 30
CLEAR_LINE = "\r\x1b[K" if sys.stdout.isatty() else ""
FAILURE_LINES = 40  # a traceback, or the end of a sanitizer's report
N_SLOWEST = 12
FAILED, UNFINISHED, INTERRUPTED = 1, 3, 130  # exit codes


def say(text: str) -> None:
    print(CLEAR_LINE + text, flush=True)


class Report:
    def __init__(self, tasks: Sequence[Task], results: Results) -> None:
        self.n_tasks = len(tasks)
        self.results = results
        self.ran: dict[Task, Result] = {}
        self.reused: dict[Task, Result] = {}
        self.failed: list[Task] = []
        self.was_interrupted = False
        self.began_at = self.shown_at = self.shared_at = time.monotonic()
        self.wall_s: dict[str, float] = defaultdict(float)  # by group

    def share_time(self, running: Collection[Task]) -> None:
        """Tasks that run side by side share the wall time, so that the groups add up to the run."""
        now = time.monotonic()
        for task in running:
            self.wall_s[task.group] += (now - self.shared_at) / len(running)
        self.shared_at = now

    def add_reused(self, task: Task, result: Result) -> None:
        self.reused[task] = result

    def add(self, task: Task, result: Result) -> None:
        self.ran[task] = result
        if not result.has_passed:
            self.failed.append(task)
            self.show_failure(task)
        elif task.highlight:
            output = self.results.output(task.name, ".out") + self.results.output(task.name, ".err")
            last = re.findall(task.highlight, output, re.M)[-1:]
            say(f"  ok     {task.name:<40} {result.wall_s:6.1f} s  {''.join(last)}".rstrip())

    def show_failure(self, task: Task) -> None:
        path = self.results.path(task.name, ".failed")
        say(f"  FAILED {task.name}: {'; '.join(self.ran[task].verdict.failures)}")
        for line in self.results.output(task.name, ".failed").splitlines()[-FAILURE_LINES:]:
            say(f"    | {line}")
        say(f"    output: {os.path.relpath(path)}\n    repeat: ({task.shell_line()})")

    def show_progress(self, running: Iterable[Task]) -> None:
        now = time.monotonic()
        if now - self.shown_at < PROGRESS_S:
            return
        self.shown_at = now
        line = (f"  ....   {now - self.began_at:.0f} s: {len(self.ran) + len(self.reused):,} of "
                f"{self.n_tasks:,} tasks, {len(self.failed)} failed; running: "
                + ", ".join(task.name for task in running))
        print(CLEAR_LINE + line[:shutil.get_terminal_size((140, 0)).columns - 1],
              end="" if CLEAR_LINE else "\n", flush=True)

    def show_groups(self) -> None:
        say(f"  {'group':<22}{'tasks':>7}{'CPU s':>8}{'wall s':>8}")
        for group in sorted(self.wall_s, key=lambda name: -self.wall_s[name]):
            own = [result for task, result in self.ran.items() if task.group == group]
            say(f"  {group:<22}{len(own):>7,}{sum(r.cpu_s for r in own):>8,.0f}"
                f"{self.wall_s[group]:>8,.0f}")

    def show_times(self) -> None:
        ran = sorted(self.ran.items(), key=lambda item: -item[1].wall_s)
        if ran:
            slowest = ", ".join(f"{task.name} {r.wall_s:.0f} s" for task, r in ran[:N_SLOWEST])
            say(textwrap.fill(f"slowest: {slowest}", 100, subsequent_indent="  "))
        for task, result in ran:
            if task.inputs and result.wall_s > TASK_S_MAX:
                say(f"  SLOW   {task.name} took more than {TASK_S_MAX} s: split it")
        if any(self.wall_s):
            self.show_groups()
        say(f"{time.monotonic() - self.began_at:.0f} s, with "
            f"{sum(r.cpu_s for _, r in ran):.0f} s of CPU time on {CORES} cores")

    def finish(self) -> int:
        """Prints the summary and returns the exit code. Failures are repeated, since some readers
        get only the end of the output."""
        ended = {**self.reused, **self.ran}
        n_left = self.n_tasks - len(ended)
        for task, result in ended.items():
            for skip in result.verdict.skips:
                say(f"  skip   {task.name}: {skip}")
        self.show_times()
        for task in self.failed:
            say(f"  FAILED {task.name}: {'; '.join(ended[task].verdict.failures)}")
        say(f"{len(ended) - len(self.failed):,} of {self.n_tasks:,} tasks have passed"
            + (f" ({len(self.reused):,} in earlier runs)" if self.reused else "")
            + f", {len(self.failed)} failed" + (f", {n_left:,} did not run" if n_left else ""))
        verdicts = [result.verdict for result in ended.values()]
        say(f"{sum(v.n_passed for v in verdicts)} passed, "
            f"{sum(len(v.failures) for v in verdicts)} failed, "
            f"{sum(len(v.skips) for v in verdicts)} skipped")
        if self.was_interrupted:
            return INTERRUPTED
        return FAILED if self.failed else UNFINISHED if n_left else 0
