"""Runs a list of tasks, each at most once.

Tasks that failed last time come first, then unit tests, then the rest with the longest first. What
a task needs runs just before it. Tasks that run alone come last, so that the cores drain only once.
"""

import math
import time
from collections.abc import Sequence
from dataclasses import dataclass

from . import inputs
from .load import Load
from .process import Process
from .report import Report
from .results import Result, Results
from .task import Task
from .verdict import judge

POLL_S = 0.02
FLAKY = ("passes now, but failed earlier with the same inputs. Find the cause; if it was outside "
         "the tree, --fresh forgets the failure")


@dataclass(frozen=True)
class Options:
    reuse: bool = False  # a task that has passed with the same inputs does not run
    overload: bool = False
    start_until: float = math.inf  # on the monotonic clock
    permitted_skips: Sequence[str] = ()


def in_order(tasks: Sequence[Task], results: Results) -> list[Task]:
    def rank(task: Task) -> tuple[bool, bool, bool, bool, float]:
        last = results.last(task.name)
        return (not last or last.has_passed, task.name in needed, task.alone, not task.is_unit,
                0 if task.is_unit else -(last.wall_s if last else task.expected_s))

    def add(task: Task) -> None:
        for name in task.needs:
            add(by_name[name])
        ordered.setdefault(task.name, task)

    by_name = {task.name: task for task in tasks}
    needed = {name for task in tasks for name in task.needs}
    ordered: dict[str, Task] = {}
    for task in sorted(by_name.values(), key=rank):
        add(task)
    return list(ordered.values())


class Run:
    def __init__(self, tasks: Sequence[Task], results: Results, options: Options) -> None:
        self.results, self.options = results, options
        self.queue = in_order(tasks, results)
        self.report = Report(self.queue, results)
        self.load = Load(options.overload)
        self.running: dict[Task, Process] = {}
        self.considered: set[Task] = set()  # for reuse
        self.keys: dict[Task, str] = {}
        self.passed: set[str] = set()

    def run(self) -> Report:
        """Ctrl-C ends the running tasks, and the report says how far it came."""
        try:
            self.reuse_results()
            while self.start_tasks():
                time.sleep(POLL_S)
                self.load.sample()
                self.report.share_time(self.running)
                for task, process in list(self.running.items()):
                    if (code := process.poll()) is not None:
                        self.finish(task, code)
                self.report.show_progress(self.running)
        except KeyboardInterrupt:
            self.report.was_interrupted = True
        finally:
            for process in self.running.values():
                process.stop()
        return self.report

    def is_ready(self, task: Task) -> bool:
        return self.passed.issuperset(task.needs)

    def reuse_results(self) -> None:
        """Of the tasks whose inputs have become known, because what they need has passed. One that
        has skipped a case runs again: the machine may now have what it lacked."""
        for task in list(self.queue) if self.options.reuse else []:
            if task not in self.considered and self.is_ready(task):
                self.considered.add(task)
                last = self.results.last(task.name)
                if (last and last.key and last.has_passed and not last.verdict.skips
                        and last.key == inputs.key(task)):
                    self.queue.remove(task)
                    self.passed.add(task.name)
                    self.report.add_reused(task, last)

    def start_tasks(self) -> bool:
        """Whether any task is running afterwards."""
        while time.monotonic() < self.options.start_until and self.load.has_room(len(self.running)):
            task = next(filter(self.is_ready, self.queue), None)
            if not task or len(self.running) >= min(t.at_once_max for t in (task, *self.running)):
                break
            self.queue.remove(task)
            self.keys[task] = inputs.key(task) if self.options.reuse else ""
            self.running[task] = Process(task, self.results)
            self.load.add_task()
        return bool(self.running)

    def finish(self, task: Task, code: int) -> None:
        process = self.running.pop(task)
        verdict = judge(task, code, self.results.output(task.name, ".out"),
                        self.options.permitted_skips)
        key, last = self.keys[task], self.results.last(task.name)
        if key and key != inputs.key(task):  # a file was edited meanwhile
            key = ""
        if verdict.failures:
            self.results.keep_failure(task.name)
        elif key and last and last.key == key and not last.has_passed:
            verdict.failures.append(FLAKY)
        result = Result(key, verdict, process.cpu_s, process.wall_s)
        self.results.keep(task.name, result)
        self.report.add(task, result)
        if result.has_passed:
            self.passed.add(task.name)
            if any(task.name in other.needs for other in self.queue):
                self.reuse_results()
