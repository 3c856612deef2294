"""scripts/tally.py must not call green what is not: meson's logs are written by hand here, one way
of going wrong at a time, as meson 1.0 writes them. Output is TAP.
"""

import json
import subprocess
import sys
import tempfile
from pathlib import Path

PASSED = '<testcase name="1 - a"/>'
FAILED = '<testcase name="2 - b"><failure/></testcase>'
SKIPPED = '<testcase name="3 - c"><skipped/></testcase>'
WHY = "its last words"


def log(result, code=0):
    return json.dumps({"name": "t", "result": result, "returncode": code, "stderr": WHY,
                       "duration": 7.2}) + "\n"


# Name: cases of the test t (a number: the exit code of work without tests), meson's word for
# it, permitted skips, expected last line.
STORIES = {
    "all passed": (PASSED, log("OK"), "", "1 passed, 0 failed, 0 skipped"),
    "a failed case counts once": (PASSED + FAILED, log("FAIL", 1), "",
                                  "1 passed, 1 failed, 0 skipped"),
    "a crash after passed cases": (PASSED, log("ERROR", -11), "", "1 passed, 1 failed, 0 skipped"),
    "a time-out after passed cases": (PASSED, log("TIMEOUT", -15), "",
                                      "1 passed, 1 failed, 0 skipped"),
    "no case at all": ("", log("OK"), "", "0 passed, 1 failed, 0 skipped"),
    "a skip without leave": (SKIPPED, log("OK"), "# t/.*\nu/ why\n",
                             "0 passed, 1 failed, 0 skipped"),
    "a skip with leave": (PASSED + SKIPPED, log("OK"), "t/3 no root here\n",
                          "1 passed, 0 failed, 1 skipped"),
    "no log": (None, "", "", "0 passed, 1 failed, 0 skipped"),
    "a linter is content": (0, "", "", "1 passed, 0 failed, 0 skipped"),
    "a linter is not": (123, "", "", "0 passed, 1 failed, 0 skipped"),
    "half a log": ("<testcase", log("OK"), "", "0 passed, 1 failed, 0 skipped"),
}


def run(tally, folder, cases, meson_log, skips):
    (folder / "skips").write_text(skips)
    if isinstance(cases, str):
        (folder / "run.junit.xml").write_text(
            f'<testsuites><testsuite name="quoit.t">{cases}</testsuite></testsuites>')
        (folder / "run.json").write_text(meson_log)
    prefix = cases if isinstance(cases, int) else folder / "run"
    command = [sys.executable, "-B", tally, "--skips", folder / "skips", f"run={prefix}"]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def main(tally):
    print(f"1..{len(STORIES)}")
    for number, (name, (cases, meson_log, skips, expected)) in enumerate(STORIES.items(), 1):
        with tempfile.TemporaryDirectory() as folder:
            got = run(tally, Path(folder), cases, meson_log, skips)
        last = got.stdout.splitlines()[-1]
        good = last == expected and got.returncode == int(" 0 failed" not in expected)
        good &= (WHY in got.stdout) == (WHY in meson_log and '"OK"' not in meson_log)
        good &= ("slowest: t: 7 s" in got.stdout) == bool(meson_log)
        print(f"{'ok' if good else 'not ok'} {number} - {name}")
        if not good:
            print(f"# {last!r}, exit code {got.returncode}; expected {expected!r}")
            print("\n".join(f"# {line}" for line in got.stderr.splitlines()))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
