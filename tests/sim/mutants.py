#!/usr/bin/python3
"""Mutation testing: plants the mistakes of mutants.toml, one at a time, and demands that a check
catches each.

    mutants.py SOURCE BUILD [NAME ...]    runs them, and prints TAP; the catchers must be built
    mutants.py --texts SOURCE             checks that the table fits the code; builds nothing
    mutants.py --list                     a line of JSON for each, for scripts/check

The changed file is compiled with the flags of the build and linked in front of the catcher's own
objects and libraries, so that everything else stays as it is.

Only a failed check catches a mutant: a violation that a simulator reports, a cmocka assertion, or
an assert() that names its condition. A crash or a hang does not. The same command must pass without
the mutant: that is the control run.

If the recorded seed no longer catches a mutant, the following seeds are tried. QUOIT_REWRITE=1
writes the one that catches it into the table.
"""

import fcntl
import functools
import json
import os
import re
import resource
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import tomllib
from dataclasses import dataclass
from pathlib import Path

TABLE = Path(__file__).resolve().with_name("mutants.toml")
SEARCH_SEEDS = 2000
SEARCH_TIMEOUT_S = 600
RUN_TIMEOUT_S = 120

# By exit status, the output of a failed check. An assertion must be the end of the output, and its
# file must have a folder: glibc's own assertions have none, and report a corrupt heap.
FAILED_CHECK = {
    1: re.compile(r"^(seed \d+ )?FAILED\b.*", re.M),
    -signal.SIGABRT: re.compile(r"\S*/\S+:\d+: (error: Failure!"
                                r"|\w+: Assertion `(?!0'|false').*' failed\.)\s*\Z"),
}


class NotCaught(Exception):
    """Its text is the reason."""


@dataclass
class Mutant:
    name: str
    file: str | list[str]
    text: str | list[str]
    replacement: str | list[str]
    catcher: str
    seed: int | None = None
    users: list[str] | None = None

    @property
    def program(self):
        return f"tests/{self.catcher.split()[0]}"

    @property
    def edits(self):
        """(file, text, replacement) for each place"""
        columns = (self.file, self.text, self.replacement)
        return [columns] if isinstance(self.file, str) else list(zip(*columns, strict=True))


def read_table():
    return [Mutant(**row) for row in tomllib.loads(TABLE.read_text("utf-8"))["mutant"]]


def record_seed(table, name, seed):
    """Changes one line of the table. The runner may call this from several processes at once."""
    header = "[[mutant]]\n"
    with open(table, "r+", encoding="utf-8") as f:
        fcntl.flock(f, fcntl.LOCK_EX)
        rows = [re.sub(r"(?m)^seed = \d+", f"seed = {seed}", row)
                if tomllib.loads(row).get("name") == name else row
                for row in f.read().split(header)]
        f.seek(0)
        f.write(header.join(rows))
        f.truncate()


def mutated_files(source, mutant):
    """The new content of each file that the mutant changes."""
    files = {}
    for file, text, replacement in mutant.edits:
        if not (source / file).is_file():
            raise NotCaught(f"there is no {file}")
        content = files.get(file) or (source / file).read_text("utf-8")
        if content.count(text) != 1:
            raise NotCaught(f"its text occurs {content.count(text)} times in {file}")
        if file.endswith(".h") and not mutant.users:
            raise NotCaught("it changes a header, and names no users")
        if text == replacement:
            raise NotCaught("it changes nothing")
        files[file] = content.replace(text, replacement)
    return files


@functools.cache
def compile_command(build, file):
    """The build's compiler call for a file, without ccache, input and outputs."""
    entries = json.loads((build / "compile_commands.json").read_text("utf-8"))
    words = shlex.split(next(e["command"] for e in entries if e["file"].endswith(f"/{file}")))
    return [word for word in words[:words.index("-MD")] if Path(word).name != "ccache"]


@functools.cache
def link_command(build, program):
    return shlex.split(subprocess.check_output(["ninja", "-t", "commands", "-s", program],
                                               cwd=build, text=True))


def run_compiler(build, command, code=""):
    done = subprocess.run([*command, "-fdiagnostics-color=never"], cwd=build, input=code,
                          stderr=subprocess.PIPE, encoding="utf-8", check=False)
    if done.returncode:
        raise NotCaught(f"it does not build: {done.stderr}")


def build_mutant(source, build, work, mutant):
    """Returns the catcher's executable with the mutant in it."""
    objects = []
    files = {user: (source / user).read_text("utf-8") for user in mutant.users or []}
    for file, content in mutated_files(source, mutant).items():
        if file.endswith(".h"):
            (work / file).parent.mkdir(parents=True, exist_ok=True)
            (work / file).write_text(content, "utf-8")
        else:
            files[file] = content
    for file, content in files.items():
        objects.append(work / f"{len(objects)}.o")
        run_compiler(build, [*compile_command(build, file), "-iquote", work,
                             "-w", "-O0", "-g0", "-o", objects[-1], "-c", "-xc", "-"],
                     f'#line 1 "{file}"\n{content}')
    link, exe = link_command(build, mutant.program), work / "mutant"
    at = link.index("-o")
    gold = ["-fuse-ld=gold"] if shutil.which("ld.gold") else []
    run_compiler(build, [*link[:at], "-s", "-o", exe, *objects, *link[at + 2:], *gold])
    return exe


def run(command, timeout_s):
    """Returns the exit status, None after a time-out, and the output."""
    # cmocka stops at the first failure: what fails after a crash may only be its consequence.
    env = {**os.environ, "CMOCKA_TEST_ABORT": "1"}
    env.pop("QUOIT_REWRITE", None)
    with tempfile.TemporaryDirectory(prefix="mutant-") as scratch:
        try:
            done = subprocess.run(command, env={**env, "TMPDIR": scratch}, timeout=timeout_s,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        except subprocess.TimeoutExpired:
            return None, ""
    return done.returncode, done.stdout.decode(errors="replace").replace("\r", "\n")


def outcome(status):
    if status is None:
        return "hangs"
    if status < 0:
        return f"crashes ({signal.Signals(-status).name})"
    return f"exits with status {status}" if status else "passes"


def judge(mutated, control, first_seed, timeout_s=RUN_TIMEOUT_S):
    """Runs the two commands. Returns the seed that catches the mutant, and the check that fails."""
    deadline = time.monotonic() + SEARCH_TIMEOUT_S
    outcomes = set()
    for seed in [None] if first_seed is None else range(first_seed, first_seed + SEARCH_SEEDS):
        seeds = [] if seed is None else ["--seeds", f"{seed}..{seed}"]
        status, output = run([*mutated, *seeds], timeout_s)
        if status in FAILED_CHECK and (check := FAILED_CHECK[status].search(output)):
            if (status := run([*control, *seeds], timeout_s)[0]) != 0:
                raise NotCaught(f"the control run {outcome(status)}: {check[0]}")
            return seed, check[0].strip()
        outcomes.add(outcome(status))
        if time.monotonic() > deadline:
            break
    tried = "" if seed is None else f" with seeds {first_seed}..{seed}"
    raise NotCaught(f"no check fails{tried}: it {' or '.join(sorted(outcomes))}")


def try_mutant(source, build, mutant):
    """Returns what caught the mutant."""
    mode = mutant.catcher.split()[1:]
    with tempfile.TemporaryDirectory(prefix="mutant-") as work:
        exe = build_mutant(source, build, Path(work), mutant)
        seed, check = judge([exe, *mode], [build / mutant.program, *mode], mutant.seed)
    if seed == mutant.seed:
        return check
    if os.environ.get("QUOIT_REWRITE"):
        record_seed(TABLE, mutant.name, seed)
        return f"{check}\nrecorded seed = {seed}"
    return f"{check}\nseed {mutant.seed} is stale: record seed = {seed}, or set QUOIT_REWRITE=1"


def try_mutants(source, build, mutants):
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    os.environ["QUOIT_SOURCE"] = str(source.resolve())  # some unit tests read the documentation
    print(f"1..{len(mutants)}", flush=True)
    n_failed = 0
    for number, mutant in enumerate(mutants, 1):
        try:
            verdict, note = "ok", try_mutant(source, build, mutant)
        except NotCaught as reason:
            verdict, note = "not ok", str(reason)
            n_failed += 1
        print(f"{verdict} {number} - {mutant.name}", *note.splitlines(), sep="\n# ", flush=True)
    return 1 if n_failed else 0


def check_texts(source, mutants):
    """One test: each text occurs once in its file, and each name once in the table."""
    names = [mutant.name for mutant in mutants]
    wrong = [f"# {name}: its name is not unique" for name in set(names) if names.count(name) > 1]
    for mutant in mutants:
        try:
            mutated_files(source, mutant)
        except NotCaught as reason:
            wrong.append(f"# {mutant.name}: {reason}")
    print("1..1", *wrong, sep="\n")
    print(f"{'not ok' if wrong else 'ok'} 1 - the texts of {len(mutants)} mutants are in the code")
    return 1 if wrong else 0


def main():
    mutants = read_table()
    match sys.argv[1:]:
        case ["--list"]:
            for m in mutants:
                print(json.dumps({"name": m.name, "files": sorted({edit[0] for edit in m.edits}),
                                  "program": m.program, "definition": json.dumps(vars(m))}))
            return 0
        case ["--texts", source]:
            return check_texts(Path(source), mutants)
        case [source, build, *names]:
            if unknown := set(names) - {mutant.name for mutant in mutants}:
                return f"no such mutant: {', '.join(sorted(unknown))}"
            return try_mutants(Path(source), Path(build).resolve(),
                               [mutant for mutant in mutants if not names or mutant.name in names])
    return __doc__


if __name__ == "__main__":
    sys.exit(main())
