#!/usr/bin/python3
"""The judge of mutants.py takes a failed check for a catch, and nothing else. Prints TAP."""

import resource
import subprocess
import sys
import tempfile
from pathlib import Path

import mutants

# Does what its first argument says. As a simulator it crashes with seed 1, hangs with seed 2,
# passes with seed 3, and reports a violation with the others.
CATCHER = r"""
#line 1 "tests/catcher.c"
#include <assert.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <cmocka.h>

#define IS(word) (strcmp(argv[1], word) == 0)
static void crashes(void **state) { raise(SIGSEGV); }
static void fails(void **state) { assert_int_equal(1, 2); }

int main(int argc, char **argv)
{
    const struct CMUnitTest crash[] = {cmocka_unit_test(crashes), cmocka_unit_test(fails)};
    const struct CMUnitTest failure[] = {cmocka_unit_test(fails)};
    int seed = IS("sim") ? atoi(argv[3]) : 0;

    if (IS("cmocka-crash")) return cmocka_run_group_tests(crash, NULL, NULL);
    if (IS("cmocka-failure")) return cmocka_run_group_tests(failure, NULL, NULL);
    if (IS("assert")) assert(argc == 0);
    if (IS("unreachable")) assert(0);
    if (IS("abort")) abort();
    if (IS("crash") || seed == 1) raise(SIGSEGV);
    if (IS("hang") || seed == 2) pause();
    if (seed > 3) printf("seed %d FAILED at 1.000 s: a write is lost\n", seed);
    return IS("exit") || seed > 3;
}
"""

# What holds; the argument with the mutant and in the control run; the seed; part of the verdict.
CASES = [
    ("a cmocka assertion catches", "cmocka-failure", "pass", None, "caught, seed None"),
    ("an assert() catches", "assert", "pass", None, "caught, seed None"),
    ("the recorded seed is tried first", "sim", "pass", 7, "caught, seed 7"),
    ("the search goes past a crash and a hang", "sim", "pass", 1, "caught, seed 4"),
    ("a pass is no catch", "pass", "pass", None, "no check fails: it passes"),
    ("a crash is no catch", "crash", "pass", None, "no check fails: it crashes (SIGSEGV)"),
    ("a crash in a cmocka case is no catch", "cmocka-crash", "pass", None, "no check fails"),
    ("an abort is no catch", "abort", "pass", None, "no check fails: it crashes (SIGABRT)"),
    ("an assert() without a condition is no catch", "unreachable", "pass", None, "no check fails"),
    ("an exit status alone is no catch", "exit", "pass", None, "no check fails: it exits"),
    ("a hang is no catch", "hang", "pass", None, "no check fails: it hangs"),
    ("the control run must pass", "cmocka-failure", "exit", None, "the control run exits"),
    ("the control run must end", "cmocka-failure", "hang", None, "the control run hangs"),
    ("the control run has the same seed", "sim", "sim", 3, "the control run exits"),
]


def verdict(exe, mutated, control, seed):
    try:
        return f"caught, seed {mutants.judge([exe, mutated], [exe, control], seed, 2)[0]}"
    except mutants.NotCaught as reason:
        return str(reason)


def results(work):
    exe, table = work / "catcher", work / "table.toml"
    subprocess.run(["cc", "-xc", "-", "-o", exe, "-lcmocka"], input=CATCHER, text=True, check=True)
    for name, mutated, control, seed, expected in CASES:
        got = verdict(exe, mutated, control, seed)
        yield name, got.startswith(expected), got
    rows = "# head\n[[mutant]]\nname = 'a'\nseed = {}\n\n# why\n[[mutant]]\nname = 'b'\nseed = 10\n"
    table.write_text(rows.format(10))
    mutants.record_seed(table, "a", 7)
    got = table.read_text()
    yield "recording a seed changes one line", got == rows.format(7), got


def main():
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    with tempfile.TemporaryDirectory() as work:
        found = list(results(Path(work)))
    print(f"1..{len(found)}")
    for number, (name, holds, got) in enumerate(found, 1):
        print(f"ok {number} - {name}" if holds else f"not ok {number} - {name}\n# {got!r}")
    return 0 if all(holds for _, holds, _ in found) else 1


if __name__ == "__main__":
    sys.exit(main())
