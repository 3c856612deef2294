"""Formatters, linters and static analysis."""

import functools
import re
import subprocess
from collections.abc import Iterable, Sequence
from pathlib import Path

from .builds import PLAIN
from .inputs import files, tree
from .task import PYTHON, ROOT, Task

RELEASE = "d54b8488"  # `lint-new` reads what has changed since this commit
# The analyzer's search of paths takes nine tenths of clang-tidy's time. In a file that has not
# changed since it passed the full search at this commit, `lint-new` ends the search of a function
# after 10,000 steps instead of 225,000. Advance this only to a commit that has passed .ci/run.
ANALYZED = "cdc501c6"
SHORT_SEARCH = [f"--extra-arg={word}"
                for word in ("-Xclang", "-analyzer-config", "-Xclang", "max-nodes=10000")]
PRODUCT = ("client/", "proto/", "server/", "storage/")
# It knows no __VA_OPT__, and its idea of redundant conditions is not ours. Across calls it
# takes outputs for inputs and misses that arguments are related, so that is left to clang-tidy.
CPPCHECK = ("cppcheck", "-q", "--std=c11", "--enable=warning,performance,portability",
            "--inline-suppr", "--suppress=missingInclude", "--suppress=missingIncludeSystem",
            "--suppress=nullPointerRedundantCheck", "--suppress=ctunullpointer",
            "--suppress=ctuuninitvar", "--error-exitcode=1", "-I.", "-Ibuild")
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


def style() -> list[Task]:
    return [Task(name, ["bash", "-o", "pipefail", "-c", line], inputs=tree, is_unit=True)
            for name, line in STYLE.items()]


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
def in_build() -> dict[Path, str]:
    """The C files of the plain build, with the options that they are compiled with."""
    return {Path(name).resolve(): " ".join(sources["parameters"])
            for target in PLAIN.introspect("targets") for sources in target["target_sources"]
            if sources.get("language") == "c" for name in sources["sources"]}


def with_headers(sources: Iterable[Path]) -> Iterable[Path]:
    """For a file that has not been compiled, the whole tree."""
    return [path for source in sources for path in compiled().get(source) or tree()]


def changed_since(commit: str) -> list[Path]:
    """C files, tests too, that have changed by more than their place, includes and comments. For a
    header, one file that includes it. Without that part of the history: the whole product."""
    diff = subprocess.run(["git", "diff", "-M", "-z", "--numstat", "-I^ *#include", "-I^ */?[*]",
                           commit, "--", "*.c", "*.h"], cwd=ROOT, capture_output=True, text=True)
    if diff.returncode != 0:
        return files(*PRODUCT, suffixes=(".c",))
    changed = []
    # Lines added, lines removed and the path; of a file that has moved, the old path and the new.
    for n_added, name in re.findall(r"(\d+)\t\d+\t(?:\0[^\0]+\0)?([^\0]+)\0", diff.stdout):
        if n_added != "0" and name.endswith(".h"):
            changed += [path for path in files(suffixes=(".c",))
                        if f'#include "{name}"'.encode() in path.read_bytes()][:1]
        elif n_added != "0":
            changed.append(ROOT / name)
    return changed


def tidy(source: Path, is_full: bool) -> Task:
    """One file per process: in clang 14 the check of va_lists remembers the file before.
    The analyzer mostly searches large hash tables, which huge pages make a tenth faster."""
    name = str(source.relative_to(ROOT))
    note, options = ("", []) if is_full else (" (short search)", SHORT_SEARCH)
    return Task(f"clang-tidy {name}{note}",
                ["clang-tidy", "-p", "build", "--quiet", *options, name],
                env={"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"},
                inputs=lambda: [*with_headers([source]), *files(suffixes=(".clang-tidy",))],
                definition=in_build()[source], needs=[PLAIN.name], targets=["all", "tests"])


def cppcheck(folder: Path, sources: Sequence[Path]) -> Task:
    own = [source for source in sources if source.parent == folder]
    return Task(f"cppcheck {folder.relative_to(ROOT)}",
                [*CPPCHECK, *(str(source.relative_to(ROOT)) for source in own)],
                inputs=lambda: with_headers(own), needs=[PLAIN.name], targets=["all"])


def lint(only_new: bool) -> list[Task]:
    product = files(*PRODUCT, suffixes=(".c",))
    sources = {*changed_since(RELEASE), *([] if only_new else product)}
    in_full = set(changed_since(ANALYZED)) if only_new else sources
    folders = {source.parent for source in sources.intersection(product)}
    return ([cppcheck(folder, product) for folder in sorted(folders)]
            + [tidy(path, path in in_full) for path in sorted(sources) if path in in_build()])
