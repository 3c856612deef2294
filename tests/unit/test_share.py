"""What is built and run when: no test is left out of all shares of scripts/share.py, tests/long
names tests that exist, and a plain build makes no test.

    test_share.py SOURCE BUILD       prints TAP
"""

import json
import subprocess
import sys
from pathlib import Path

SOURCE, BUILD = (Path(a) for a in sys.argv[1:3])
sys.path += [str(SOURCE / "scripts"), str(SOURCE / "tests/e2e")]
from harness import check, equal, main  # noqa: E402
from share import read_table  # noqa: E402

TABLE = SOURCE / "tests/long"
LONG = read_table(TABLE)
LISTED = json.loads((BUILD / "meson-info/intro-tests.json").read_text())
SUITES = {test["name"]: [suite.partition(":")[2] for suite in test["suite"]] for test in LISTED}


def picked(*args):
    listed = "".join(f"quoit:{'+'.join(of)} / {name}\n" for name, of in SUITES.items())
    told = subprocess.run([sys.executable, "-B", SOURCE / "scripts/share.py", *map(str, args)],
                          input=listed, capture_output=True, text=True, check=True)
    return [line.partition(" / ")[2] for line in told.stdout.splitlines()]


def a_long_test_is_in_one_share_and_any_other_in_all():
    of_e2e = [name for name, of in SUITES.items() if "e2e" in of]
    for n, how, long in (4, ["--table", TABLE], LONG), (3, ["--suites", "e2e"], of_e2e):
        runs = [name for number in range(1001, 1001 + n) for name in picked(number, n, *how)]
        for name in SUITES:
            equal(runs.count(name), 1 if name in long else n, f"runs of {name}")


def the_shares_cost_about_the_same():
    costs = [sum(LONG.get(name, 0) for name in picked(i, 4, "--table", TABLE)) for i in range(4)]
    check(max(costs) < 1.2 * min(costs), f"they cost {costs}")


def the_table_names_tests_that_exist():
    equal(LONG.keys() - SUITES.keys(), set(), "names in tests/long that no test has")


def a_plain_build_makes_no_test():
    """tests/meson.build tells how a test stays out of it."""
    inputs = subprocess.check_output(["ninja", "-C", BUILD, "-t", "inputs", "all"], text=True)
    equal([path for path in inputs.split() if path.startswith("tests/")], [], "built for tests")


if __name__ == "__main__":
    main([a_long_test_is_in_one_share_and_any_other_in_all, the_shares_cost_about_the_same,
          the_table_names_tests_that_exist, a_plain_build_makes_no_test], [])
