"""Sums what test runs left in their logs: tally.py [--skips FILE] RUN=PREFIX... PART=STATUS...

PREFIX.junit.xml and PREFIX.json are meson's logs of one run. The first knows each case but not the
executable that crashed, hung or stopped short after its last one; the second knows that and no
cases; so both are read. Prints a line per run and its slowest tests, names what is wrong with the
end of its error output, and ends with "N passed, N failed, N skipped"; exit code 1 if anything
failed. A run without a single test counts as a failure (a suite that silently ran nothing must not
look green), and so does a skipped test that FILE does not name. FILE holds one regular expression
per line, matched against "test/case", and after a blank the reason why it may be skipped.

PART=STATUS is work without tests of its own, say a linter, and its exit code: it counts as a test.
"""

import json
import re
import sys
import textwrap
import xml.etree.ElementTree as xml
from collections import Counter
from collections.abc import Iterator

OUTCOMES = ("passed", "failed", "skipped")
N_SLOWEST = 20  # tests that are named of each run
LAST_WORDS_LINES = 24  # of each test that failed: a traceback, or the end of a sanitizer's report


class Case:
    def __init__(self, test: str, name: str, how: str) -> None:
        self.test, self.how = test, how
        self.text = f"{test}/{name}" if name else test


def outcome(case: xml.Element) -> str:
    if case.find("failure") is not None or case.find("error") is not None:
        return "failed"
    return "skipped" if case.find("skipped") is not None else "passed"


def read_cases(path: str) -> Iterator[Case]:
    """Every case; a test that reports no cases is one itself."""
    for suite in xml.parse(path).getroot().iter("testsuite"):
        test = suite.get("name", "").partition(".")[2]
        for case in suite.iter("testcase"):
            name = case.get("name", "")
            yield Case(test or name, name if test else "", outcome(case))


def read_broken(path: str, cases: list[Case]) -> Iterator[Case]:
    """A case for each test that failed otherwise than by one of its cases."""
    failed = {case.test for case in cases if case.how == "failed"}
    with open(path, encoding="utf-8") as log:
        for test in map(json.loads, log):
            if test["result"] not in ("OK", "SKIP") and test["name"] not in failed:
                how = f"{test['result'].lower()}, exit code {test['returncode']}"
                yield Case(test["name"], how, "failed")


def read_last_words(path: str) -> Iterator[str]:
    """The end of what each failed test printed; in CI, the log itself is out of reach."""
    with open(path, encoding="utf-8") as log:
        for test in map(json.loads, log):
            text = test.get("stderr") or test.get("stdout")
            if test["result"] not in ("OK", "SKIP") and text:
                lines = text.strip().splitlines()[-LAST_WORDS_LINES:]
                yield "\n    | ".join([f"{test['name']} ended with:", *lines])


def read_slowest(path: str) -> str:
    """Their names, with seconds on the clock; empty if the log cannot be read."""
    try:
        with open(path, encoding="utf-8") as log:
            tests = sorted(map(json.loads, log), key=lambda test: -float(test["duration"]))
    except (OSError, ValueError):
        return ""
    return ", ".join(f"{test['name'].rpartition(' / ')[2]}: {test['duration']:.0f} s"
                     for test in tests[:N_SLOWEST])


def read_skips(path: str) -> list[re.Pattern[str]]:
    lines = (line.split(None, 1) for line in open(path, encoding="utf-8"))
    return [re.compile(words[0]) for words in lines if words and not words[0].startswith("#")]


def judge(run: str, prefix: str, skips: list[re.Pattern[str]]) -> tuple[Counter[str], list[str]]:
    """(counts, sentences about what is wrong) of one run, or of a part without tests."""
    if prefix == "0":
        return Counter(passed=1), []
    if prefix.isdigit():
        return Counter(failed=1), [f"{run} failed, exit code {prefix}"]
    try:
        cases = list(read_cases(f"{prefix}.junit.xml"))
        cases += list(read_broken(f"{prefix}.json", cases))
    except (OSError, ValueError, xml.ParseError) as error:
        return Counter(failed=1), [f"{run}: {error}"]
    if not cases:
        return Counter(failed=1), [f"{run}: no test ran"]
    counts: Counter[str] = Counter()
    wrong = []
    for case in cases:
        if case.how == "skipped" and not any(skip.search(case.text) for skip in skips):
            case.how = "failed"
            wrong.append(f"{run}: {case.text} was skipped, and may not be")
        elif case.how == "failed":
            wrong.append(f"{run}: {case.text} failed")
        counts[case.how] += 1
    return counts, wrong + list(read_last_words(f"{prefix}.json"))


def main(arguments: list[str]) -> int:
    skips: list[re.Pattern[str]] = []
    total: Counter[str] = Counter()
    wrong: list[str] = []
    if arguments[:1] == ["--skips"]:
        skips = read_skips(arguments[1])
        arguments = arguments[2:]
    for argument in arguments:
        run, _, prefix = argument.partition("=")
        counts, sentences = judge(run, prefix, skips)
        total += counts
        wrong += sentences
        if not prefix.isdigit():
            print(f"  {run:<34}" + ", ".join(f"{counts[how]} {how}" for how in OUTCOMES))
            if slowest := read_slowest(f"{prefix}.json"):
                print(textwrap.indent(textwrap.fill(f"slowest: {slowest}", 96), "    "))
    for line in wrong:
        print(f"  WRONG  {line}")
    print(", ".join(f"{total[how]} {how}" for how in OUTCOMES))
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
