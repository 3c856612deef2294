#!/usr/bin/python3
"""Plants mistakes in the core, one at a time, and demands that each is found.

Each mutant is one small change of the text of one source file, most of them mistakes that somebody
made or that the literature reports; those that the simulator itself found are marked. The changed
file is compiled with the flags of the build and linked in front of the libraries, so that
everything else stays as it is. A mutant whose text is not found (because the code has moved on) is
a failure: the list has to follow the code. Where two files guard against the same mistake, text and
replacement are pairs.

    mutants.py SOURCE_ROOT BUILD_ROOT [NAME ...]      prints TAP
    mutants.py --texts SOURCE_ROOT                    only that: builds and runs nothing
    mutants.py --list                                 a line of JSON for each, for scripts/check

A mutant must be caught within SEEDS runs of sim: those of PURGE_MUTANTS with --purge, those of
MOVE_MUTANTS with --moves, those of EXPIRY_MUTANTS with --expiry, those of SCAN_MUTANTS with
--scans, those of STRONG_MUTANTS with --strong, from the seed on that they name, and those of
COPY_MUTANTS with --copies. Those of COMMAND_MUTANTS name their command and their first seed.
Those of UNIT_MUTANTS must be caught by a unit test, and those of STORY_MUTANTS by
the test that they name. Those of membership (GOSSIP_MUTANTS) by `gossip --check`; those of the
register (REGISTER_MUTANTS) within REGISTER_SEEDS runs of registers; those of jobs (JOB_MUTANTS)
within JOB_SEEDS runs of jobs. A seed counts only if it passes without the mutant.
"""

import concurrent.futures
import functools
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile

from mutants_background import BACKGROUND_MUTANTS
from mutants_balance import BALANCE_MUTANTS, BALANCE_STORY_MUTANTS
from mutants_barrier import BARRIER_MUTANTS, BARRIER_STORY_MUTANTS
from mutants_core import (GOSSIP_MUTANTS, JOB_MUTANTS, MOVE_MUTANTS, MUTANTS, PURGE_MUTANTS,
                          REGISTER_MUTANTS, UNIT_MUTANTS, UNIT_TESTS)
from mutants_derived import DERIVED_STORY_MUTANTS
from mutants_expiry import EXPIRY_MUTANTS, EXPIRY_STORY_MUTANTS
from mutants_feed import FEED_MUTANTS, FEED_STORY_MUTANTS
from mutants_feeder import FEEDER_STORY_MUTANTS
from mutants_healing import HEALING_MUTANTS, HEALING_STORY_MUTANTS
from mutants_majority import MAJORITY_MUTANTS, MAJORITY_STORY_MUTANTS
from mutants_partitions import PARTITION_MUTANTS, PARTITION_STORY_MUTANTS
from mutants_patches import PATCH_MUTANTS
from mutants_queries import QUERY_MUTANTS
from mutants_scans import SCAN_MUTANTS, SCAN_STORY_MUTANTS
from mutants_share import SHARE_MUTANTS, SHARE_STORY_MUTANTS
from mutants_short import SHORT_STORY_MUTANTS
from mutants_strong import COPY_MUTANTS, STRONG_MUTANTS, STRONG_STORY_MUTANTS
from mutants_timelines import TIMELINE_MUTANTS, TIMELINE_STORY_MUTANTS
from mutants_trash import TRASH_MUTANTS
from mutants_txn import TXN_MUTANTS, TXN_STORY_MUTANTS

COMMAND_MUTANTS = {**PARTITION_MUTANTS, **TXN_MUTANTS, **FEED_MUTANTS, **QUERY_MUTANTS,
                   **MAJORITY_MUTANTS, **BALANCE_MUTANTS, **TIMELINE_MUTANTS, **HEALING_MUTANTS,
                   **BARRIER_MUTANTS,
                   **TRASH_MUTANTS,
                   **BACKGROUND_MUTANTS, **PATCH_MUTANTS}
STORY_MUTANTS = {**BALANCE_STORY_MUTANTS, **DERIVED_STORY_MUTANTS, **MAJORITY_STORY_MUTANTS,
                 **HEALING_STORY_MUTANTS, **BARRIER_STORY_MUTANTS,
                 **EXPIRY_STORY_MUTANTS, **SCAN_STORY_MUTANTS, **SHORT_STORY_MUTANTS,
                 **SHARE_STORY_MUTANTS, **STRONG_STORY_MUTANTS, **PARTITION_STORY_MUTANTS,
                 **TXN_STORY_MUTANTS, **FEED_STORY_MUTANTS, **FEEDER_STORY_MUTANTS,
                 **TIMELINE_STORY_MUTANTS}

SEEDS = 1500
REGISTER_SEEDS = 2000
JOB_SEEDS = 500
COMMAND_SEEDS = 1000


def command_of(build, path):
    """The compiler call for a file, without its output and dependency options."""
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as f:
        for entry in json.load(f):
            if entry["file"].endswith(path):
                words = shlex.split(entry["command"])
                words = words[1:] if os.path.basename(words[0]) == "ccache" else words
                break
        else:
            raise KeyError(path)
    keep, skip = [], 0
    if os.path.basename(words[0]) == "ccache":  # it cannot link
        words = words[1:]
    for word in words:
        if skip:
            skip -= 1
        elif word in ("-o", "-MF", "-MQ", "-c"):
            skip = 1
        elif word not in ("-MD",):
            keep.append(word)
    return keep


def libraries():
    """What an executable of the simulator is linked with, besides its own objects."""
    archives = ["server/core/libcore.a", "server/base/libbase.a", "storage/libstorage.a",
                "storage/libstorage_pure.a", "proto/libproto.a", "proto/libquoitpb.a",
                "client/libquoitclient.a", "proto/libtls.a"]
    names = ["libprotobuf-c", "libmurmurhash", "libisal", "libxxhash", "lmdb", "cmocka",
             "libcrypto", "libzstd", "lua5.1"]
    flags = subprocess.run(["pkg-config", "--libs"] + names, check=True, stdout=subprocess.PIPE,
                           text=True).stdout.split()
    return archives, flags + ["-lpthread", "-lm"]


@functools.cache
def sources_of(source, folder):
    """The C files below the folder, with what they contain."""
    found = []
    for where, _, names in sorted(os.walk(os.path.join(source, folder))):
        for path in (os.path.join(where, name) for name in sorted(names) if name.endswith(".c")):
            with open(path, encoding="utf-8") as f:
                found.append((os.path.relpath(path, source), f.read()))
    return found


def places_of(source, folder, old):
    """The files in which the text occurs, each as often as it does, with what they contain."""
    return [file for file in sources_of(source, folder) for _ in range(file[1].count(old))]


def own_links_of(build, program):
    """The rigs that a unit test is linked with, and the functions that it replaces."""
    command = subprocess.run(["ninja", "-C", build, "-t", "commands", "-s", f"tests/{program}"],
                             check=True, stdout=subprocess.PIPE, text=True).stdout
    rigs = sorted(set(re.findall(r"\S*/librig_\w+\.a", command)))
    return ["-Wl,--whole-archive", *rigs, "-Wl,--no-whole-archive",
            *re.findall(r"-Wl,--wrap=\w+", command)]


def as_tuple(texts):
    return texts if isinstance(texts, tuple) else (texts,)


def build_mutant(source, build, work, program, folder, old, new):
    """Compiles and links one mutant; returns the executable, or a reason in a one-element list."""
    mutants = []
    for one_old, one_new in zip(as_tuple(old), as_tuple(new)):
        found = places_of(source, folder, one_old)
        if len(found) != 1:
            return [f"its text occurs {len(found)} times in {folder}"]
        path, text = found[0]
        mutant = os.path.join(work, os.path.basename(path))
        with open(mutant, "w", encoding="utf-8") as f:
            f.write(text.replace(one_old, one_new))
        compiler = command_of(build, path)
        mutants.append(mutant + ".o")
        if os.path.exists(mutant + ".o"):  # one object serves all unit tests
            continue
        done = subprocess.run(compiler + ["-w", "-g0", "-c", mutant, "-o", mutant + ".o"],
                              cwd=build, stderr=subprocess.PIPE, text=True, check=False)
        if done.returncode:
            return ["it does not compile: " + done.stderr.strip().splitlines()[0]]
    archives, flags = libraries()
    objects = os.path.join(build, f"tests/{program}.p")
    objects = [os.path.join(objects, name) for name in sorted(os.listdir(objects))
               if name.endswith(".o")]
    exe = os.path.join(work, os.path.basename(program))
    sanitize = [word for word in compiler if word.startswith("-fsanitize")]
    done = subprocess.run([compiler[0]] + sanitize + ["-s", "-o", exe] + objects + mutants +
                          own_links_of(build, program) +
                          ["-Wl,--start-group"] + archives + ["-Wl,--end-group"] + flags,
                          cwd=build, stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        return ["it does not link: " + done.stderr.strip().splitlines()[-1]]
    return exe


ARGUMENTS = {"sim": ["--first", "--quiet", "--seeds", f"1..{SEEDS}"], "gossip": ["--check"],
             "registers": ["--seeds", f"1..{REGISTER_SEEDS}"],
             "jobs": ["--seeds", f"1..{JOB_SEEDS}"]}
SIM_MODES = ("purge", "moves", "expiry", "scans", "strong", "copies")
ARGUMENTS["purge"] = ["--purge"] + ARGUMENTS["sim"]
ARGUMENTS["moves"] = ["--moves"] + ARGUMENTS["sim"]
ARGUMENTS["expiry"] = ["--expiry"] + ARGUMENTS["sim"]
ARGUMENTS["scans"] = ["--scans"] + ARGUMENTS["sim"]
ARGUMENTS["copies"] = ["--copies"] + ARGUMENTS["sim"]


def try_stories(source, build, work, tests, folder, old, new):
    for test in tests:
        exe = build_mutant(source, build, work, test, folder, old, new)
        if isinstance(exe, list):
            return False, exe[0]
        try:
            run = subprocess.run([exe], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                 timeout=120, check=False)
        except subprocess.TimeoutExpired:
            return True, f"{test} does not end"
        failed = re.search(r"^\[  FAILED  \] (\w+)$", run.stdout, re.M)
        if run.returncode:
            return True, f"{test}: {failed.group(1) if failed else 'it crashes'}"
    return False, f"survived {', '.join(tests)}"


def programs_of(program):
    """The executables below tests/ that may catch a mutant."""
    if program == "unit":
        return [f"unit/{test}" for test in UNIT_TESTS]
    if program in STORY_MUTANTS:
        return [program]
    return ["sim/sim" if program in SIM_MODES else f"sim/{program.split()[0]}"]


def failure_of(run):
    for line in run.stdout.strip().splitlines():
        if " FAILED " in line or line.startswith("FAILED"):
            return line
    if run.returncode < 0 or "Assertion" in run.stdout:
        return f"it crashes (signal {-run.returncode})"
    return None


def fails_unchanged(build, program, arguments, output):
    """The control run: the seed at which the mutant failed, or all if its output names none. No
    other test runs most of these seeds."""
    seeds = re.findall(r"^seed (\d+)(?![\d:])", output, re.M)
    if seeds:
        arguments = [*arguments[:-1], f"{seeds[-1]}..{seeds[-1]}"]
    return failure_of(subprocess.run([os.path.join(build, "tests", program), *arguments],
                                     stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                     check=False))


def try_mutant(source, build, program, folder, old, new, seed=1):
    """Returns (caught, what happened)."""
    arguments = ARGUMENTS.get(program)
    if program == "strong":
        arguments = ["--strong", "--first", "--quiet", "--seeds", f"{seed}..{seed + SEEDS - 1}"]
    if program in COMMAND_MUTANTS:
        program, *arguments = program.split()
        arguments += ["--first", "--quiet"] if program == "sim" else []
        arguments += ["--seeds", f"{seed}..{seed + COMMAND_SEEDS - 1}"]
    with tempfile.TemporaryDirectory(prefix="mutant-") as work:
        made = programs_of(program)
        if program == "unit" or program in STORY_MUTANTS:
            return try_stories(source, build, work, made, folder, old, new)
        exe = build_mutant(source, build, work, made[0], folder, old, new)
        if isinstance(exe, list):
            return False, exe[0]
        try:
            run = subprocess.run([exe] + arguments, stdout=subprocess.PIPE,
                                 stderr=subprocess.STDOUT, text=True, timeout=600, check=False)
        except subprocess.TimeoutExpired:
            return False, "no end within ten minutes"
    failure = failure_of(run)
    if not failure:
        return False, f"survived {' '.join(arguments)}"
    if "--seeds" in arguments and fails_unchanged(build, made[0], arguments, run.stdout):
        return False, f"the unchanged code fails too: {failure}"
    return True, failure


def every_mutant():
    """(what catches it, name, folder, text, replacement, and the first seed if it names one)"""
    every = [("sim",) + m for m in MUTANTS + SHARE_MUTANTS]
    every += [("purge",) + m for m in PURGE_MUTANTS]
    every += [("moves",) + m for m in MOVE_MUTANTS] + [("expiry",) + m for m in EXPIRY_MUTANTS]
    every += [("scans",) + m for m in SCAN_MUTANTS] + [("strong",) + m for m in STRONG_MUTANTS]
    every += [("copies",) + m for m in COPY_MUTANTS] + [("unit",) + m for m in UNIT_MUTANTS]
    every += [(test,) + m for test, mutants in STORY_MUTANTS.items() for m in mutants]
    every += [(command,) + m for command, mutants in COMMAND_MUTANTS.items() for m in mutants]
    every += [("gossip",) + m for m in GOSSIP_MUTANTS]
    every += [("registers",) + m for m in REGISTER_MUTANTS]
    every += [("jobs",) + m for m in JOB_MUTANTS]
    return every


def check_texts(source):
    """One test: each mutant's text occurs once, and each name."""
    every = every_mutant()
    names = [m[1] for m in every]
    wrong = []
    for _, name, folder, old, new, *_ in every:
        counts = [len(places_of(source, folder, text)) for text in as_tuple(old)]
        n = next((count for count in counts if count != 1), 1)
        if n != 1 or new == old or names.count(name) != 1:
            wrong.append(f"# {name}: its text occurs {n} times in {folder}, its name "
                         f"{names.count(name)} times")
    print("1..1", *wrong, sep="\n")
    print(f"{'not ok' if wrong else 'ok'} 1 - the texts of {len(every)} mutants are in the code")
    return 1 if wrong else 0


def main():
    if sys.argv[1] == "--texts":
        return check_texts(os.path.abspath(sys.argv[2]))
    every = every_mutant()
    if sys.argv[1] == "--list":
        for m in every:
            programs = " ".join(f"tests/{program}" for program in programs_of(m[0]))
            print(json.dumps({"name": m[1], "folder": m[2], "programs": programs,
                              "definition": repr(m)}))
        return 0
    source, build, names = os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2]), sys.argv[3:]
    chosen = [m for m in every if not names or m[1] in names]
    print(f"1..{len(chosen)}", flush=True)
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        tries = pool.map(lambda m: try_mutant(source, build, m[0], *m[2:]), chosen)
        for number, (mutant, (caught, what)) in enumerate(zip(chosen, tries), 1):
            failed += not caught
            print(f"{'ok' if caught else 'not ok'} {number} - {mutant[1]}\n# {what}", flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
