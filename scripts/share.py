"""Picks the tests of one commit from the output of `meson test --list`, on standard input.

    share.py NUMBER N_SHARES --table FILE        long are the tests that FILE names
    share.py NUMBER N_SHARES --suites SUITE...   long are all tests of these suites

The long tests are dealt into shares of about equal cost, and NUMBER picks one. Prints that share,
longest first, and then every test that is not long. The deal does not depend on NUMBER, so any
N_SHARES numbers in a row run all tests.

FILE has a line for each test: its cost in seconds, and its name. Tests of suites all cost the same.
"""

import re
import sys


def read_table(path: str) -> dict[str, int]:
    with open(path, encoding="utf-8") as table:
        rows = [line.strip().split(None, 1) for line in table]
    return {row[1]: int(row[0]) for row in rows if row and not row[0].startswith("#")}


def deal(costs: dict[str, int], n_shares: int) -> list[list[str]]:
    """Each test, from the longest on, goes to the share that has least so far."""
    shares: list[list[str]] = [[] for _ in range(n_shares)]
    for test in sorted(costs, key=lambda test: -costs[test]):
        min(shares, key=lambda share: sum(costs[t] for t in share)).append(test)
    return shares


def main(number: str, n_shares: str, how: str, *words: str) -> None:
    table = read_table(words[0]) if how == "--table" else {}
    costs, short = {}, []
    for line in sys.stdin.read().splitlines():  # quoit:e2e+nodes / chaos 1
        suites, _, name = line.partition(" / ")
        if name in table or set(words) & set(re.split("[:+]", suites)):
            costs[line] = table.get(name, 1)
        else:
            short.append(line)
    shares = deal(costs, int(n_shares))
    print("\n".join(shares[int(number) % len(shares)] + short))


if __name__ == "__main__":
    main(*sys.argv[1:])
