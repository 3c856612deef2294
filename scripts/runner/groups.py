"""What scripts/test, scripts/check and .ci/run run. Each list follows from the tree alone."""

import json
import subprocess
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from . import fuzz, inputs, lint, search
from .builds import (ANALYZER, ARM64, ASAN, ASAN_SHORT, CLANG, FUZZ, GCC, PLAIN, QUICK, TSAN, Build,
                     Test)
from .task import PYTHON, ROOT, Task

FUZZ_SEARCH_S = 30


@dataclass(frozen=True)
class Group:
    builds: Sequence[Build]
    tasks: Callable[[], list[Task]]  # called once the builds are configured
    setup: str = "check"  # the level of scripts/setup


def is_quick(test: Test) -> bool:
    """A test that asserts a time or a rate is not: scripts/test has to pass on a busy machine."""
    return not test.is_in("medium", "long", "promise") and bool(test.fields["is_parallel"])


def has_threads(test: Test) -> bool:
    """TSan has nothing to say of the simulator, or of a unit test with one thread."""
    return test.is_in("threads", "model", "fault", "e2e")


def script(name: str, path: str, *arguments: str, alone: bool = False, is_tap: bool = True,
           targets: Sequence[str] = ()) -> Task:
    """A Python test of the plain build that meson does not list, since it needs more packages."""
    return Task(name, [*PYTHON, path, *arguments], env={"PYTHONPATH": "tests/e2e/common"},
                inputs=lambda: [*inputs.of_script(ROOT / path), *PLAIN.product(),
                                *(PLAIN.path / target for target in targets)],
                needs=[PLAIN.name], targets=["all", *targets], alone=alone, is_tap=is_tap)


def sanitizers() -> list[Task]:
    """The quick tests. Of e2e only "nodes", which start the most kinds of threads."""
    def is_wanted(test: Test) -> bool:
        return is_quick(test) and (test.is_in("nodes") or not test.is_in("e2e"))

    return ASAN_SHORT.tests(is_wanted) + TSAN.tests(
        lambda test: is_wanted(test) and test.is_in("threads", "model", "nodes"))


def overload() -> list[Task]:
    """A fresh seed for the test clusters also gives their keys another placement."""
    seed = {"QUOIT_RIG_SEED": str(int(time.time()))}
    return [replace(task, env={**task.env, **seed}) for task in QUICK.tests(is_quick)]


def promise() -> list[Task]:
    """Each part, "promise VERSION PART", runs after "promise VERSION build"."""
    return [task if task.name.endswith(" build")
            else replace(task, needs=[*task.needs, f"{task.name.rpartition(' ')[0]} build"])
            for task in PLAIN.tests(lambda test: test.is_in("promise"))]


def redis() -> list[Task]:
    programs = ["build/server/quoitd", "build/client/quoit"]
    return [script("redis clients", "tests/redis/test_clients.py", *programs),
            script("redis libraries", "tests/redis/test_libraries.py", *programs),
            script("redis_twin, newer servers", "tests/e2e/redis/test_redis_twin.py", *programs,
                   "--newer", "ifeq_and_delifeq_answer_as_valkey",
                   "ifeq_and_delex_answer_as_redis_8")]


def gateway() -> list[Task]:
    return [script(f"gateway {name}", f"tests/gateway/test_{name}.py", "build/server/quoitd",
                   "build/client/quoit") for name in ("languages", "nginx", "chromium")]


def s3() -> list[Task]:
    return [script(f"s3 {name} {part}", f"tests/s3/test_{name}.py", "build/server/quoitd",
                   "build/client/quoit", f"{part}/{n_parts}")
            for name, n_parts in (("backup", 2), ("archive", 1)) for part in range(1, n_parts + 1)]


def listed(path: str) -> list[dict[str, str]]:
    lines = subprocess.check_output([*PYTHON, path, "--list"], cwd=ROOT, text=True).splitlines()
    return [json.loads(line) for line in lines]


def mutants() -> list[Task]:
    """A mutant is linked from the objects of its programs, so these stand for all its sources."""
    def task(name: str, folder: str, programs: str, definition: str) -> Task:
        def files() -> list[Path]:
            return [ROOT / path, *inputs.files(f"{folder}/", suffixes=(".c", ".h")),
                    *(PLAIN.path / program for program in programs.split())]

        return Task(f"mutant: {name}", [*PYTHON, path, ".", PLAIN.name, name], inputs=files,
                    definition=definition, needs=[PLAIN.name], targets=["all", *programs.split()],
                    is_tap=True)

    path = "tests/sim/mutants.py"
    return [task(**mutant) for mutant in listed(path)]


def models() -> list[Task]:
    def task(name: str, model: str) -> Task:
        return Task(f"{model}.pml: {name}", [*PYTHON, path, f"{model}: {name}"], is_tap=True,
                    inputs=lambda: [ROOT / path, ROOT / f"tests/spin/{model}.pml"])

    path = "tests/spin/run.py"
    return [task(**run) for run in listed(path)]


def compiles(*builds: Build, targets: Sequence[str] = ("all", "tests")) -> Group:
    return Group(builds, lambda: [build.make(targets) for build in builds])


GATE = {
    "style": Group([], lint.style),
    "build": compiles(GCC, CLANG),
    "lint": Group([PLAIN], lambda: lint.lint(only_new=False)),
    "analysis": compiles(ANALYZER, targets=["server/quoitd", "client/quoit"]),
    "instructions": Group([PLAIN], lambda: [replace(
        script("instructions", "tests/bench/instructions.py", "--build", "build", alone=True,
               is_tap=False), highlight="^.*recorded.*")]),
    "plain": Group([PLAIN], lambda: PLAIN.tests(lambda test: not test.is_in("promise"))),
    "promise": Group([PLAIN], promise),
    "asan": Group([ASAN], lambda: ASAN.tests(lambda _: True)),
    "tsan": Group([TSAN], lambda: TSAN.tests(has_threads)),
    "arm64": Group([ARM64], lambda: ARM64.tests(
        lambda test: test.is_in("unit") and bool(test.fields["depends"])), "arm64"),
    "mutants": Group([PLAIN], mutants),
    "models": Group([], models),
    "browser": Group([PLAIN], lambda: [script(
        "browser", "tests/browser/test_page.py", "build", targets=["tests/browser/made_up.link"])],
        "browser"),
    "redis": Group([PLAIN], redis, "redis"),
    "gateway": Group([PLAIN], gateway, "gateway"),
    "s3": Group([PLAIN], s3, "s3"),
    "fuzz": Group([FUZZ], lambda: [fuzz.SEEDS, fuzz.planted(), *map(fuzz.fixed, fuzz.TARGETS)]),
}
# Parts of the gate, for .ci/run.
SHORT = {
    "medium": Group([PLAIN], lambda: PLAIN.tests(lambda test: test.is_in("medium"))),
    "lint-new": Group([PLAIN], lambda: lint.lint(only_new=True)),
    "sanitizers": Group([ASAN, TSAN], sanitizers),
}
TEST = Group([QUICK], lambda: QUICK.tests(is_quick), "test")
SEARCHES = {
    "seeds": Group([PLAIN, ASAN], search.seeds),
    "fuzzing": Group([FUZZ], lambda: [
        fuzz.SEEDS, *(fuzz.search(name, FUZZ_SEARCH_S) for name in fuzz.TARGETS)]),
    "overload": Group([QUICK], overload, "test"),
}
GROUPS = {**GATE, **SHORT, **SEARCHES}
ALIASES = {"test": ["plain", "promise", "asan", "tsan", "mutants"]}


def with_builds(tasks: Sequence[Task], builds: Sequence[Build]) -> list[Task]:
    """Adds for each build a task that makes what these tasks need of it, and no more."""
    made = {}
    for build in builds:
        if targets := [t for task in tasks if build.name in task.needs for t in task.targets]:
            made[build.name] = build.make(targets)
    return [*made.values(), *tasks]
