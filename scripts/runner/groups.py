"""What scripts/test, scripts/check and .ci/run run."""

import json
import sys
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from . import fuzz, inputs, lint, search
from .builds import ARM64, ASAN, ASAN_SHORT, FUZZ, PLAIN, QUICK, TSAN, Build, Test
from .history import Scope, listing
from .task import PYTHON, ROOT, TASK_S_MAX, Task

FUZZ_SEARCH_S = 30
LANGUAGES = ("go", "typescript")  # of the gateway's clients


@dataclass(frozen=True)
class Group:
    builds: Sequence[Build]
    tasks: Callable[[Scope], list[Task]]  # called once the builds are configured
    setup: str = "check"  # the level of scripts/setup
    follows: str = ""  # the group whose line of tests/passed it reads, if not its own


def is_quick(test: Test) -> bool:
    """A timed test is not: scripts/test has to pass on a busy machine."""
    return not test.is_in("medium", "long", "promise") and not test.is_timed


def script(name: str, path: str, *arguments: str, is_tap: bool = True,
           targets: Sequence[str] = ()) -> Task:
    """A Python test of the plain build that meson does not list, since it needs more packages."""
    return Task(name, [*PYTHON, path, *arguments], env={"PYTHONPATH": "tests/e2e/common"},
                inputs=lambda: [*inputs.of_script(ROOT / path), *PLAIN.product(),
                                *(PLAIN.path / target for target in targets)],
                needs=[PLAIN.name], targets=["all", *targets], is_tap=is_tap)


def plain(scope: Scope) -> list[Task]:
    return PLAIN.tests(lambda test: not test.is_in("promise")
                       and (scope.is_all or not test.is_in("extra")))


def asan(scope: Scope) -> list[Task]:
    """A long test mostly repeats what a shorter one does, or waits."""
    return (ASAN if scope.is_all else ASAN_SHORT).tests(lambda test: scope.is_all or (
        test.runs_our_code and not test.is_timed
        and (not test.is_in("long") or test.is_in("model", "fault", "nodes"))))


def asan_quick(_: Scope) -> list[Task]:
    return ASAN_SHORT.tests(lambda test: is_quick(test) and test.runs_our_code
                            and test.is_in("unit", "kept", "nodes") and not test.is_in("heavy"))


def tsan(scope: Scope) -> list[Task]:
    """TSan has nothing to say of the simulator, or of a unit test with one thread."""
    suites = ["threads", "model", "nodes", *(["fault", "e2e"] if scope.is_all else [])]
    tasks = TSAN.tests(lambda test: test.is_in(*suites) and (scope.is_all or not test.is_timed))
    return [replace(task, needs_core=True) for task in tasks]


def arm64(scope: Scope) -> list[Task]:
    return ARM64.tests(lambda test: test.runs_our_code
                       and test.is_in("unit" if scope.is_all else "formats"))


def instructions(_: Scope) -> list[Task]:
    return [replace(script("instructions", "tests/bench/instructions.py", "--build", "build",
                           is_tap=False), highlight="^.*recorded.*", expected_s=TASK_S_MAX)]


def overload(_: Scope) -> list[Task]:
    """A fresh seed for the test clusters also gives their keys another placement."""
    seed = {"QUOIT_RIG_SEED": str(int(time.time()))}
    return [replace(task, env={**task.env, **seed}) for task in QUICK.tests(is_quick)]


def promise(suite: str) -> list[Task]:
    """Each part, "promise VERSION PART", runs after "promise VERSION build"."""
    return [task if task.name.endswith(" build")
            else replace(task, needs=[*task.needs, f"{task.name.rpartition(' ')[0]} build"])
            for task in PLAIN.tests(lambda test: test.is_in(suite))]


def redis(_: Scope) -> list[Task]:
    programs = ["build/server/quoitd", "build/client/quoit"]
    return [script("redis clients", "tests/redis/test_clients.py", *programs),
            script("redis libraries", "tests/redis/test_libraries.py", *programs),
            script("redis_twin, newer servers", "tests/e2e/redis/test_redis_twin.py", *programs,
                   "--newer", "ifeq_and_delifeq_answer_as_valkey",
                   "ifeq_and_delex_answer_as_redis_8")]


def http(name: str, *arguments: str) -> Task:
    task = script(" ".join(["gateway", name, *arguments]), f"tests/gateway/test_{name}.py",
                  "build/server/quoitd", "build/client/quoit", *arguments)
    return replace(task, inputs=lambda: [
        *(task.inputs() if task.inputs else []),
        *inputs.files("client/go/", "client/typescript/", "tests/gateway/", "docs/develop/")])


def clients(_: Scope) -> list[Task]:
    return [*lint.clients(), http("clients_pages"), *(http("clients", name) for name in LANGUAGES)]


def gateway(_: Scope) -> list[Task]:
    return [*map(http, ("languages", "nginx", "chromium")),
            *(http("clients_kills", name) for name in LANGUAGES)]


def s3(_: Scope) -> list[Task]:
    return [script(f"s3 {name} {part}", f"tests/s3/test_{name}.py", "build/server/quoitd",
                   "build/client/quoit", f"{part}/{n_parts}")
            for name, n_parts in (("backup", 3), ("archive", 1), ("requests", 1))
            for part in range(1, n_parts + 1)]


def rows(path: str, scope: Scope, sources: Callable[[Any], Iterable[Path]]) -> list[Any]:
    """Those rows of a script's table that have changed, or whose sources have."""
    earlier = scope.earlier_listing(path)
    return [row for line in listing(path, ROOT) for row in [json.loads(line)]
            if line not in earlier or scope.has_changed(sources(row))]


def mutants(scope: Scope) -> list[Task]:
    def sources(row: Any) -> list[Path]:
        """The judge, the mutated files, the test that catches it, and the rigs beside that test."""
        if not (test := PLAIN.sources.get(PLAIN.path / row["program"])):
            sys.exit(f"mutant \"{row['name']}\": the build has no program {row['program']}")
        beside = inputs.files(f"{test[0].parent.relative_to(ROOT)}/", suffixes=(".c", ".h"))
        return [ROOT / path, *(ROOT / name for name in row["files"]), *test,
                *(file for file in beside if not file.name.startswith("test_"))]

    def task(row: Any) -> Task:
        """A mutant is linked from the objects of its program, which so stands for all others."""
        return Task(f"mutant: {row['name']}", [*PYTHON, path, ".", PLAIN.name, row["name"]],
                    inputs=lambda: [PLAIN.path / row["program"], *sources(row)],
                    definition=row["definition"], needs=[PLAIN.name],
                    targets=["all", row["program"]], is_tap=True)

    path = "tests/sim/mutants.py"
    return [task(row) for row in rows(path, scope, sources)]


def models(scope: Scope) -> list[Task]:
    def sources(row: Any) -> list[Path]:
        return [ROOT / f"tests/spin/{row['model']}.pml"]

    def task(row: Any) -> Task:
        return Task(f"{row['model']}.pml: {row['name']}",
                    [*PYTHON, path, f"{row['model']}: {row['name']}"], is_tap=True,
                    inputs=lambda: [ROOT / path, *sources(row)])

    path = "tests/spin/run.py"
    return [task(row) for row in rows(path, scope, sources)]


GATE = {
    "style": Group([], lint.style),
    "build": Group([PLAIN], lint.clang),
    "lint": Group([PLAIN], lint.lint),
    "analysis": Group([PLAIN], lint.analysis),
    "instructions": Group([PLAIN], instructions),
    "plain": Group([PLAIN], plain),
    "promise": Group([PLAIN], lambda _: promise("promise")),
    "asan": Group([ASAN], asan),
    "tsan": Group([TSAN], tsan),
    "arm64": Group([ARM64], arm64, "arm64"),
    "mutants": Group([PLAIN], mutants),
    "models": Group([], models),
    "browser": Group([PLAIN], lambda _: [script(
        "browser", "tests/browser/test_page.py", "build", targets=["tests/browser/made_up.link"])],
        "browser"),
    "redis": Group([PLAIN], redis, "redis"),
    "clients": Group([PLAIN], clients, "clients"),
    "gateway": Group([PLAIN], gateway, "gateway"),
    "s3": Group([PLAIN], s3, "s3"),
    "fuzz": Group([FUZZ], lambda _: [fuzz.SEEDS, fuzz.planted(), *map(fuzz.fixed, fuzz.TARGETS)]),
}
ALL = {**GATE, "lint-older": Group([PLAIN], lint.lint_older)}
# Parts of the gate, for .ci/run.
SHORT = {
    "medium": Group([PLAIN], lambda _: PLAIN.tests(lambda test: test.is_in("medium"))),
    "lint-new": Group([PLAIN], lambda scope: lint.lint(scope, lint.FULL_SEARCHES_MAX),
                      follows="lint"),
    "promise-new": Group([PLAIN], lambda _: promise("newest")),
    "sanitizers": Group([ASAN], asan_quick),
}
TEST = Group([QUICK], lambda _: QUICK.tests(is_quick), "test")
SEARCHES = {
    "seeds": Group([PLAIN, ASAN], lambda _: search.seeds()),
    "fuzzing": Group([FUZZ], lambda _: [
        fuzz.SEEDS, *(fuzz.search(name, FUZZ_SEARCH_S) for name in fuzz.TARGETS)]),
    "overload": Group([QUICK], overload, "test"),
}
GROUPS = {**ALL, **SHORT, **SEARCHES}
ALIASES = {"test": ["plain", "promise", "asan", "tsan", "mutants"]}


def with_builds(tasks: Sequence[Task], builds: Sequence[Build]) -> list[Task]:
    """Adds for each build a task that makes what these tasks need of it, and no more."""
    made = {}
    for build in builds:
        if targets := [t for task in tasks if build.name in task.needs for t in task.targets]:
            made[build.name] = build.make(targets)
    return [*made.values(), *tasks]
