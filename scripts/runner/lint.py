"""Formatters, linters and static analysis."""

import functools
import re
import subprocess
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from .builds import PLAIN
from .history import Scope, added_after
from .inputs import files, tree
from .task import PYTHON, ROOT, Task

LINTED_AFTER = "a5862935"  # the lint list: each C file that was added after this commit
PRODUCT = ("client/", "proto/", "server/", "storage/")
# The analyzer's search of paths takes nine tenths of clang-tidy's time. `lint-new` gives this many
# changed files the full search. In the others it ends after 10,000 steps instead of 225,000.
FULL_SEARCHES_MAX = 40
FULL_SEARCH, SHORT_SEARCH = "", " (short search)"  # ends of names
SEARCHES: dict[str, Sequence[str]] = {
    FULL_SEARCH: [],
    SHORT_SEARCH: [f"--extra-arg={word}"
                   for word in ("-Xclang", "-analyzer-config", "-Xclang", "max-nodes=10000")],
}
# It knows no __VA_OPT__, and its idea of redundant conditions is not ours. Across calls it
# takes outputs for inputs and misses that arguments are related, so that is left to clang-tidy.
CPPCHECK = ("cppcheck", "-q", "--std=c11", "--enable=warning,performance,portability",
            "--inline-suppr", "--suppress=missingInclude", "--suppress=missingIncludeSystem",
            "--suppress=nullPointerRedundantCheck", "--suppress=ctunullpointer",
            "--suppress=ctuuninitvar", "--error-exitcode=1", "-I.", "-Ibuild")
# At -O0 no allocation is optimised away before it is analysed. To gcc 12 a pointer to a member
# looks leaked, so leaks are left to clang-tidy and LeakSanitizer.
GCC_ANALYZER = ("-Werror", "-O0", "-g0", "-fanalyzer", "-Wno-analyzer-malloc-leak", "-S",
                "-o", "/dev/null")
# Trailing blanks and long lines, in whatever clang-format does not read.
TEXT = r"""! git grep --untracked -nIE $'[ \t]+$' -- ':!LICENSE' ':!tests/**/kept/**' ':!*.bin' &&
! LC_ALL=C.UTF-8 git grep --untracked -nE '^.{101,}' -- '*.c' '*.h' '*.py' '*.proto' '*.js' \
    '*.css' scripts '*meson.build' ':!scripts/monitoring/grafana.json' ':!*.md'"""
MYPY = " ".join([*PYTHON, "-m mypy --cache-dir build/mypy"])
LIST = "git ls-files -z --cached --others --exclude-standard"
STYLE = {
    "clang-format": f"{LIST} '*.c' '*.h' | xargs -0 clang-format --dry-run -Werror",
    "shellcheck": r"git grep --untracked -lz -E '^#!.*\b(bash|sh)$' | xargs -0 shellcheck -x",
    "flake8": f"{LIST} '*.py' | xargs -0 {' '.join(PYTHON)} -m flake8",
    "mypy": f"{MYPY} scripts/*.py scripts/runner proto/gen/*.py server/edge/monitor/embed.py && "
            f"{MYPY} client/python/quoit client/python/{{backend,examples}}/*.py",
    "text": TEXT,
}
CLIENTS = {
    "gofmt": 'changes=$(gofmt -d client/go tests/gateway) && echo "$changes" && [ -z "$changes" ]',
    "go vet": "cd client/go && go vet ./... && cd ../../tests/gateway/go_driver && go vet ./...",
    # In a copy, because Node.js looks for packages beside the source.
    "tsc and ESLint": 'copy=$(mktemp -d) && trap \'rm -r "$copy"\' EXIT && '
                      'cp -r client/typescript/{src,*.js*} tests/gateway/*.mts "$copy" && '
                      'ln -s "$PWD/build/tools/node/node_modules" "$copy" && cd "$copy" && '
                      "npm run --silent lint",
}


def shell_tasks(lines: dict[str, str]) -> list[Task]:
    return [Task(name, ["bash", "-o", "pipefail", "-c", line], inputs=tree, is_unit=True)
            for name, line in lines.items()]


def style(_: Scope) -> list[Task]:
    return shell_tasks(STYLE)


def clients() -> list[Task]:
    return shell_tasks(CLIENTS)


@functools.cache
def compiled() -> dict[Path, set[Path]]:
    """For each C file that the plain build has compiled, the files of ours that it includes."""
    @functools.cache
    def resolve(name: str) -> Path:
        return (PLAIN.path / name).resolve()

    found: dict[Path, set[Path]] = {}
    listing = subprocess.check_output(["ninja", "-C", PLAIN.path, "-t", "deps"], text=True)
    for block in listing.split("\n\n"):
        paths = [resolve(name) for name in re.findall(r"^    (?!/usr/)(.+)", block, re.M)]
        if paths:
            found.setdefault(paths[0], set()).update(paths)
    return found


@functools.cache
def in_build() -> dict[Path, Sequence[str]]:
    """The C files of the plain build, with the options that they are first compiled with."""
    found: dict[Path, Sequence[str]] = {}
    for target in PLAIN.introspect("targets"):
        for sources in target["target_sources"]:
            for name in sources["sources"] if sources.get("language") == "c" else []:
                found.setdefault(Path(name).resolve(), sources["parameters"])
    return found


def options_of(source: Path) -> list[str]:
    """Fuzzers, examples and the like are not in the plain build. They get the options of the
    daemon, and the public header as it is installed."""
    options = in_build().get(source) or [*in_build()[ROOT / "server/main.c"], "-Iproto/api"]
    return [word for word in options if word != "-Werror" and "diagnostics-color" not in word]


def task(tool: str, source: Path, command: Sequence[str], settings: Sequence[Path] = ()) -> Task:
    """A file that has not been compiled depends on the whole tree."""
    return Task(f"{tool} {source.relative_to(ROOT)}", command,
                inputs=lambda: [*(compiled().get(source) or tree()), *settings],
                needs=[PLAIN.name], targets=["all", "tests"])


def tidy(source: Path, search: str) -> Task:
    """One file per process: in clang 14 the analyzer's check of va_lists remembers the file before.
    The analyzer mostly searches large hash tables, which huge pages make a tenth faster."""
    command = ["clang-tidy", "--quiet", *SEARCHES[search], str(source), "--", *options_of(source)]
    made = task("clang-tidy", source, command, files(suffixes=(".clang-tidy",)))
    return replace(made, name=made.name + search, env={"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"})


def tidy_without_analyzer(sources: Iterable[Path]) -> list[Task]:
    """One process for the files of a folder that have the same options, apart from the folder of
    their objects: starting clang-tidy takes a third of its time for a file."""
    def batch_task(batch: list[Path]) -> Task:
        tasks = [tidy(source, FULL_SEARCH) for source in batch]
        command = ["clang-tidy", "--quiet", "--checks=-clang-analyzer-*", *map(str, batch), "--",
                   *options_of(batch[0])]
        more = f" and {len(batch) - 1} more" if batch[1:] else ""
        return replace(tasks[0], name=f"{tasks[0].name}{more} (no analyzer)", command=command,
                       inputs=lambda: [path for t in tasks if t.inputs for path in t.inputs()])

    batches: dict[tuple[Path | str, ...], list[Path]] = {}
    for source in sources:
        shared = [word for word in options_of(source) if not word.endswith(".p")]
        batches.setdefault((source.parent, *shared), []).append(source)
    return [batch_task(batch) for batch in batches.values()]


def cppcheck(source: Path) -> Task:
    return task("cppcheck", source, [*CPPCHECK, str(source.relative_to(ROOT))])


@functools.cache
def includers() -> dict[Path, list[Path]]:
    """For each header, the files that name it."""
    found: dict[Path, list[Path]] = {}
    for path in files(suffixes=(".c", ".h")):
        for name in re.findall(r'^#include "(.+)"', path.read_text(errors="replace"), re.M):
            for header in {ROOT / name, path.parent / name, ROOT / "proto/api" / name}:
                found.setdefault(header, []).append(path)
    return found


def reader_of(header: Path, sources: set[Path]) -> Path | None:
    """The one of these files that stands for the header: its own, or else the nearest includer."""
    todo = [header.with_suffix(".c"), header]
    for path in todo:
        if path in sources:
            return path
        todo += [found for found in includers().get(path, []) if found not in todo]
    return None


def changed(sources: Iterable[Path], scope: Scope) -> list[Path]:
    """The product first. A changed header adds one file that includes it, and not all of them."""
    listed = set(sources)
    headers = [path for path in files(suffixes=(".h",)) if scope.has_changed([path])]
    found = {*(path for path in listed if scope.has_changed([path])),
             *(reader_of(header, listed) for header in headers)}
    product = set(files(*PRODUCT))
    return sorted(listed.intersection(found), key=lambda path: (path not in product, path))


def lint_list() -> list[Path]:
    return [path for path in files(suffixes=(".c",)) if path in added_after(LINTED_AFTER)]


def lint(scope: Scope, n_full_max: int | None = None) -> list[Task]:
    """Every file of the list gets clang-tidy; a changed one also its analyzer, and cppcheck."""
    has_new_rules = scope.has_changed(files(suffixes=(".clang-tidy",)))
    sources = changed(lint_list(), Scope() if has_new_rules else scope)
    searches = {**dict.fromkeys(sources, SHORT_SEARCH),
                **dict.fromkeys(sources[:n_full_max], FULL_SEARCH)}
    return [*map(cppcheck, changed(lint_list(), scope)),
            *(tidy(source, search) for source, search in searches.items()),
            *tidy_without_analyzer(source for source in lint_list() if source not in searches)]


def lint_older(_: Scope) -> list[Task]:
    sources = sorted(set(files(*PRODUCT, suffixes=(".c",))).difference(lint_list()))
    return [*map(cppcheck, sources), *(tidy(source, FULL_SEARCH) for source in sources)]


def clang(_: Scope) -> list[Task]:
    """Generated files too. gcc's warnings are errors in the plain build."""
    return [task("clang", path, ["clang", *options_of(path), "-Werror", "-fsyntax-only", str(path)])
            for path in sorted(in_build())]


def analysis(scope: Scope) -> list[Task]:
    sources = [path for path in in_build() if not path.is_relative_to(ROOT / "tests")]
    return [task("gcc -fanalyzer", path, ["gcc", *options_of(path), *GCC_ANALYZER, str(path)])
            for path in changed(sources, scope)]
