"""Counts the cases of a task that has ended, from its exit code and its TAP output.

Nothing may pass by silence. A crash after the last case, a plan that was not completed, a program
without cases, and a skip that tests/skips does not permit are all failures.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from .task import Task

TIMED_OUT = 124  # the exit code of timeout(1)


@dataclass
class Verdict:
    n_passed: int = 0
    failures: list[str] = field(default_factory=list)
    skips: list[str] = field(default_factory=list)


def read_permitted_skips(path: Path) -> list[str]:
    lines = path.read_text(encoding="utf-8").splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def count_cases(task: Task, output: str, permitted_skips: Sequence[str]) -> Verdict:
    verdict = Verdict()
    # A C test prints the reason for a skip on the line before: test_skip in tests/unit/test.h.
    cases = re.findall(r"^(?:# skipped(: .*)\n)?(not )?ok \d+(?: -)? ?(.*)$", output, re.M)
    all_skipped = [("", "", text) for text in re.findall(r"^1\.\.0 (# SKIP.*)", output, re.M)]
    for reason, has_failed, text in cases + all_skipped:
        text += reason
        if "# SKIP" not in text:  # cmocka 1.1.5 prints a skip as "not ok"
            verdict.failures += [text] if has_failed else []
            verdict.n_passed += not has_failed
        elif any(re.search(skip, f"{task.name}/{text}") for skip in permitted_skips):
            verdict.skips.append(text)
        else:
            verdict.failures.append(f"{text} (tests/skips does not permit this skip)")
    n_planned = sum(map(int, re.findall(r"^1\.\.(\d+)", output, re.M)))
    if not (cases or all_skipped) or len(cases) != n_planned:
        verdict.failures.append(f"{len(cases)} of {n_planned} planned cases ran")
    return verdict


def judge(task: Task, code: int, output: str, permitted_skips: Sequence[str]) -> Verdict:
    verdict = (count_cases(task, output, permitted_skips) if task.is_tap
               else Verdict(n_passed=int(code == 0)))
    if code == TIMED_OUT:
        verdict.failures.append(f"no end within {task.limit_s:.0f} s")
    elif code != 0 and not verdict.failures:
        verdict.failures.append(f"exit code {code}" if code > 0 else f"ended by signal {-code}")
    return verdict
