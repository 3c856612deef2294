"""Which files a task depends on, and their hash.

A missing input would let a stale result pass, and a needless one only costs time. So each rule here
takes too much rather than too little.
"""

import ast
import functools
import hashlib
import re
import subprocess
from collections.abc import Iterable
from pathlib import Path

from .task import ROOT, Task

# What a test of real processes may read or build, besides its own folders and the pages.
PRODUCT = ("client/", "proto/", "server/", "storage/", "docs/", "meson.build", "LICENSE",
           "meson_options.txt", "scripts/containers/", "scripts/debian/", "scripts/monitoring/")


@functools.cache
def tree() -> list[Path]:
    """All files that git does not ignore, committed or not."""
    names = subprocess.check_output(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT,
        text=True)
    return [ROOT / name for name in sorted(set(names.split("\0"))) if (ROOT / name).is_file()]


@functools.cache
def files(*prefixes: str, suffixes: tuple[str, ...] = ("",)) -> list[Path]:
    starts = tuple(f"{ROOT}/{prefix}" for prefix in prefixes or [""])
    return [path for path in tree()
            if str(path).startswith(starts) and path.name.endswith(suffixes)]


@functools.cache
def mentions(script: Path) -> tuple[set[Path], set[Path]]:
    """The modules of tests/ that a script imports or names, and the pages that its strings name.
    A string that ends in no more than ".md" names them all. Docstrings do not count."""
    try:
        nodes = list(ast.walk(ast.parse(script.read_bytes())))
    except SyntaxError:  # the task will report it
        return set(), set()
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    text = "\n".join(node.value for node in nodes if isinstance(node, ast.Constant)
                     and isinstance(node.value, str) and node not in docstrings)
    imported = [node.name for node in nodes if isinstance(node, ast.alias)]
    imported += [node.module or "" for node in nodes if isinstance(node, ast.ImportFrom)]
    names = {part for name in imported for part in name.split(".")}
    names |= set(re.findall(r"(\w+)\.py\b", text) + re.findall(r"\b(?:import|from) (\w+)", text))
    modules = {path for path in files("tests/", suffixes=(".py",))
               if (path.parent.name if path.stem == "__init__" else path.stem) in names}
    endings = tuple(re.findall(r"[\w/-]*\.md\b", text))
    return modules, {page for page in files(suffixes=(".md",)) if str(page).endswith(endings)}


def of_script(script: Path) -> set[Path]:
    """A Python test's modules, the data files beside them, its pages, and the product's source."""
    modules, todo = {script}, [script]
    while todo:
        found = mentions(todo.pop())[0] - modules
        modules |= found
        todo += found
    beside = files(*sorted({f"{module.parent.relative_to(ROOT)}/" for module in modules}))
    data = {path for path in beside if path.suffix not in (".py", ".md", ".build")}
    product = {path for path in files(*PRODUCT) if path.suffix != ".md"}
    return modules.union(data, product, *(mentions(module)[1] for module in modules))


def of_program(program: Path) -> Iterable[Path]:
    """A C test finds the source tree only through QUOIT_SOURCE."""
    return [program, *(tree() if b"QUOIT_SOURCE" in program.read_bytes() else [])]


@functools.cache
def content_hash(path: Path, *_version: int) -> bytes:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").digest()


def key(task: Task) -> str:
    """Changes with the task's command, environment and time limit, and with each input."""
    if task.inputs is None:
        return ""
    digest = hashlib.sha256(
        repr((task.shell_line(), task.definition, task.limit_s, task.is_tap)).encode())
    try:
        for path in sorted(set(task.inputs()), key=str):
            status = path.stat()
            digest.update(bytes(path) + content_hash(path, status.st_mtime_ns, status.st_size))
    except OSError:  # an input is missing: the task runs, and says what it makes of that
        return ""
    return digest.hexdigest()
