"""What git knows: which files are new, and what has changed since a group last passed.

tests/passed has a line for each expensive group, with the last commit at which all of that group
was known to pass. The group runs only the tasks that the changes since then concern. A green run on
a clean tree advances the line, and the developer commits it.
"""

import functools
import subprocess
import tempfile
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from .inputs import tree
from .task import PYTHON, ROOT

PASSED = "tests/passed"


class NoHistory(Exception):
    """A commit is needed that this clone lacks."""


def git(*words: str) -> str:
    return subprocess.check_output(["git", *words], cwd=ROOT, text=True)


def has_commit(commit: str) -> bool:
    return subprocess.run(["git", "cat-file", "-e", f"{commit}^{{commit}}"], cwd=ROOT,
                          stderr=subprocess.DEVNULL).returncode == 0


@functools.cache
def added_after(commit: str) -> set[Path]:
    """A file that has moved is as old as before. Renames are followed commit by commit, since one
    diff over all of them takes a file that has moved and then grown for a new one."""
    if not has_commit(commit):
        raise NoHistory(f"commit {commit} is not in this clone: run git fetch --unshallow")
    older = set(git("ls-tree", "-rz", "--name-only", commit).split("\0"))
    moves = ["-M", "-l0", "--diff-filter=DR", "--name-status"]
    log = git("log", "--reverse", "--first-parent", "--format=", *moves, f"{commit}..")
    for line in filter(None, (log + git("diff", *moves, "HEAD")).splitlines()):
        _, name, *renamed = line.split("\t")
        if name in older:
            older.remove(name)
            older.update(renamed)
    return set(tree()).difference(ROOT / name for name in older)


@functools.cache
def changed_after(commit: str) -> set[Path]:
    """Committed or not. A file that has moved counts under both names."""
    names = (git("diff", "-z", "--name-only", "--no-renames", commit)
             + git("ls-files", "-z", "--others", "--exclude-standard"))
    return {ROOT / name for name in names.split("\0") if name}


def listing(script: str, root: Path) -> list[str]:
    command = [*PYTHON, script, "--list"]
    return subprocess.check_output(command, cwd=root, text=True).splitlines()


@dataclass(frozen=True)
class Scope:
    """How much of a group runs."""

    is_all: bool = False  # scripts/check --all
    since: str = ""  # a commit; without one, everything counts as changed

    def has_changed(self, paths: Iterable[Path]) -> bool:
        return not self.since or not changed_after(self.since).isdisjoint(paths)

    def earlier_listing(self, script: str) -> set[str]:
        """The lines that `script --list` printed at that commit, when it had only its folder."""
        if not self.since:
            return set()
        folder = subprocess.check_output(["git", "archive", self.since, Path(script).parent],
                                         cwd=ROOT)
        with tempfile.TemporaryDirectory(prefix="listing-") as root:
            subprocess.run(["tar", "x", "-C", root], input=folder, check=True)
            return set(listing(script, Path(root)))


def last_passed(group: str) -> str:
    """Empty if the group has no line, or if this clone lacks its commit, as after a rebase."""
    for line in (ROOT / PASSED).read_text(encoding="utf-8").splitlines():
        name, _, commit = line.partition(" ")
        if name == group and has_commit(commit):
            return commit
    return ""


def clean_head() -> str:
    """The commit that the files are equal to, apart from tests/passed. Empty if there is none."""
    is_dirty = git("status", "--porcelain", "--untracked-files=all", "--", f":!{PASSED}")
    return "" if is_dirty else git("rev-parse", "HEAD").strip()


def record_pass(groups: Iterable[str], commit: str) -> list[str]:
    """Advances the lines of those groups that have one, and returns their names. A line stays if
    only tests/passed has changed since, or each commit of that file would call for the next."""
    lines = (ROOT / PASSED).read_text(encoding="utf-8").splitlines()
    names = [line.partition(" ")[0] for line in lines]
    advanced = [name for name in groups if name in names and not (
        (last := last_passed(name)) and changed_after(last) <= {ROOT / PASSED})]
    if advanced:
        (ROOT / PASSED).write_text("".join(f"{name} {commit}\n" if name in advanced else f"{line}\n"
                                           for name, line in zip(names, lines)), encoding="utf-8")
    return advanced
