"""The build directories, and their tests as tasks. Meson is the one list of tests: their commands,
environments, suites and time limits are read from its introspection files."""

import functools
import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from . import inputs
from .task import CORES, IS_CI, ROOT, Task

BUILD_S_MAX = 3600  # all tests with a sanitizer, on one slow core
# Any report of a sanitizer ends its process.
SANITIZER_ENV = {
    "ASAN_OPTIONS": "detect_stack_use_after_return=1:strict_string_checks=1",
    "UBSAN_OPTIONS": "halt_on_error=1:print_stacktrace=1",
    # A process that a failing disk ends does not join its threads first.
    "TSAN_OPTIONS": "halt_on_error=1:second_deadlock_stack=1:report_thread_leaks=0",
}
# The sanitizers' reports need line numbers (-g1), and no more than that.
SANITIZER_OPTIONS = ("-Doptimization=1", "-Ddebug=false")
ADDRESS = "-Db_sanitize=address,undefined"
# Of a test that has not run yet, by its meson priority: a higher one begins earlier.
EXPECTED_S_PER_PRIORITY = 10


@dataclass(frozen=True)
class Test:
    name: str
    suites: frozenset[str]
    fields: Mapping[str, Any]  # meson's

    def is_in(self, *suites: str) -> bool:
        return not self.suites.isdisjoint(suites)

    @property
    def is_timed(self) -> bool:
        """It asserts a time or a rate, and so runs alone."""
        return not self.fields["is_parallel"]

    @property
    def runs_our_code(self) -> bool:
        """The others check the tree or a script, with the same result in every build."""
        return bool(self.fields["depends"])


@dataclass(frozen=True, eq=False)
class Build:
    name: str  # of its directory, and of the task that builds it
    options: Sequence[str] = ()
    compiler: str = ""
    test_env: Mapping[str, str] = field(default_factory=dict)
    emulator: Sequence[str] = ()

    @property
    def path(self) -> Path:
        return ROOT / self.name

    def configure(self) -> Task:
        script = 'source scripts/lib.sh && configure "$@" && ninja -C "$1" build.ninja'
        return Task(f"configure {self.name}", ["bash", "-c", script, "-", self.name, *self.options],
                    env={"CC": self.compiler} if self.compiler else {})

    def make(self, targets: Iterable[str]) -> Task:
        """Quiet, so that the end of its output has the errors."""
        command = ["ninja", "--quiet", "-C", self.name, "-j", str(CORES), "-k", "0",
                   *sorted(set(targets))]
        return Task(self.name, command, alone=True, limit_s=BUILD_S_MAX, highlight="^$",
                    group=f"ninja -C {self.name}")

    @functools.cache
    def introspect(self, what: str) -> Any:
        return json.loads((self.path / f"meson-info/intro-{what}.json").read_bytes())

    @functools.cached_property
    def outputs(self) -> dict[str, Path]:
        """By the id of a target."""
        return {target["id"]: Path(target["filename"][0]) for target in self.introspect("targets")}

    @functools.cached_property
    def sources(self) -> dict[Path, list[Path]]:
        """By the output of a target."""
        return {Path(target["filename"][0]): [Path(name).resolve() for sources in
                                              target["target_sources"]
                                              for name in sources.get("sources", [])]
                for target in self.introspect("targets")}

    def tests(self, is_wanted: Callable[[Test], bool]) -> list[Task]:
        """Never empty: a suite that runs nothing must not look green."""
        tests = [Test(fields["name"], frozenset(s.partition(":")[2] for s in fields["suite"]),
                      fields) for fields in self.introspect("tests")]
        tasks = [self.task(test) for test in tests if is_wanted(test)]
        return tasks or [Task(f"tests of {self.name}", ["sh", "-c", "echo none found; exit 1"])]

    def task(self, test: Test) -> Task:
        fields = test.fields
        command: list[str] = fields["cmd"]
        programs = [self.outputs[target] for target in fields["depends"]]
        is_script = any(word.endswith(".py") for word in command)
        return Task(
            test.name if self.name == "build" else f"{test.name} ({self.name[len('build-'):]})",
            [command[0], *self.emulator, *command[1:]], cwd=self.path,
            env={**self.test_env, **fields["env"]},
            inputs=lambda: self.inputs(test, programs), needs=[self.name],
            targets=["all"] * is_script + [str(p.relative_to(self.path)) for p in programs],
            alone=test.is_timed, is_unit=test.is_in("unit"),
            is_tap=fields["protocol"] == "tap", limit_s=fields["timeout"],
            expected_s=EXPECTED_S_PER_PRIORITY * fields["priority"])

    def inputs(self, test: Test, programs: Sequence[Path]) -> Iterable[Path]:
        named = [path.resolve() for word in test.fields["cmd"][1:]
                 if (path := self.path / word).is_file()]
        scripts = [path for path in named if path.suffix == ".py"]
        if test.fields["cmd"][0].endswith(".py") or (scripts and test.is_in("unit")):
            return inputs.tree()  # these check the tree itself, and are quick
        found = [path for program in programs for path in inputs.of_program(program)]
        for script in scripts:
            found += [*inputs.of_script(script), *self.product()]
        return named + found

    def product(self) -> list[Path]:
        """All that a plain `ninja` makes for users: programs, libraries, the Python package."""
        return [Path(name) for target in self.introspect("targets") if target["build_by_default"]
                and target["type"] != "static library" for name in target["filename"]
                if not name.endswith((".c", ".h"))]


# Debug information takes a fifth of the build, and in CI nobody reads it.
STRICT = ["-Dwerror=true", "-Doptimization=2", f"-Ddebug={str(not IS_CI).lower()}"]
# scripts/test does without MALLOC_PERTURB_, which costs a quarter of the time. It has to pass with
# a compiler that knows new warnings, so these are errors only where scripts/check follows it.
QUICK = Build("build", STRICT if IS_CI else [])
PLAIN = Build("build", STRICT, test_env={"MALLOC_PERTURB_": "85"})
# -Og compiles in four fifths of the time of -O1, and checks that do not return save another tenth.
# CI leaves UBSan's checks of pointers to the gate: they cost most, and overlap with ASan's.
POINTER_CHECKS = " -fno-sanitize=null,object-size,pointer-overflow,alignment" if IS_CI else ""
ASAN = Build("build-asan", [ADDRESS, "-Doptimization=g", "-Ddebug=false",
                            f"-Dc_args=-g1 -fno-sanitize-recover=all{POINTER_CHECKS}"],
             "gcc", SANITIZER_ENV)
# The longer tests do less. That is enough for TSan: more rounds bring no other threads together.
SHORT_ENV = {**SANITIZER_ENV, "QUOIT_TEST_QUICK": "1"}
ASAN_SHORT = replace(ASAN, test_env=SHORT_ENV)
TSAN = Build("build-tsan", ["-Db_sanitize=thread", *SANITIZER_OPTIONS, "-Dc_args=-g1"], "gcc",
             SHORT_ENV)
# clang's sanitizers do not link with -z defs, hence b_lundef.
FUZZ = Build("build-fuzz", [ADDRESS, *SANITIZER_OPTIONS, "-Db_lundef=false",
                            "-Dc_args=-g1 -fsanitize=fuzzer-no-link"], "clang", SANITIZER_ENV)
ARM64_LIBRARIES = ROOT / "build/tools/arm64/usr/lib/aarch64-linux-gnu"  # scripts/setup arm64
ARM64 = Build("build-arm64", ["--cross-file", "scripts/arm64.ini"], emulator=[
    "qemu-aarch64", "-L", "/usr/aarch64-linux-gnu", "-E", f"LD_LIBRARY_PATH={ARM64_LIBRARIES}",
    "-E", f"GCONV_PATH={ARM64_LIBRARIES}/gconv"])
