#!/usr/bin/python3
"""Scans, queries and Redis walks across regions, where the window is wide and its pages are small.
Most partitions are empty, and a few outgrow their first page.

    test_distant_scans.py QUOITD QUOIT [NAME...]        prints TAP
"""

import json
import sys

import rig  # noqa: F401
from harness import chosen, equal, run_all, wait_until
from rig.regions import DistantCluster

VALUES = {f"k{i}": "v" * (30_000 if i % 50 == 0 else 1) for i in range(300)}
SORTED = 100  # records of 500 bytes under the key "sorted", which Redis clients do not see


def each_record_is_read_once():
    def run(line, *more, stdin=None):
        p = c.quoit(0, "--timeout", "60s", "-q", *line.split(), *more, stdin=stdin)
        equal(p.returncode, 0, f"`{line}` said {p.stderr!r}; exit code")
        return p.stdout.splitlines()

    with DistantCluster(["eu", "us", "ap"], redis=True, partitions=None) as c, c.resp() as r:
        wait_until("the bucket is there", lambda: r("SET", "k0", "") == "OK")
        equal(set(r.pipeline([("SET", *pair) for pair in VALUES.items()])), {"OK"})
        run("import -b redis --jsonl -", stdin="\n".join(
            json.dumps({"key": "sorted", "sort_key": str(i), "value": "v" * 500})
            for i in range(SORTED)))
        total = [str(len(VALUES) + SORTED)]
        equal(run("count -b redis"), total)
        equal(run("query", "SELECT count(*) FROM redis"), total)
        equal(sorted(run("ls -b redis k")), sorted(VALUES))
        equal(sorted(json.loads(line)["key"] for line in run("export -b redis --jsonl")),
              sorted([*VALUES, *["sorted"] * SORTED]))
        keys = sorted(key.encode() for key in VALUES)
        equal(sorted(r("KEYS", "*")), keys)
        cursor, found = None, []
        while cursor != b"0":
            cursor, page = r("SCAN", cursor or 0, "COUNT", 100)
            found += page
        equal(sorted(found), keys)
        equal([r("DBSIZE"), r("FLUSHDB"), r("DBSIZE")], [len(keys), "OK", 0])


if __name__ == "__main__":
    sys.exit(run_all(chosen([each_record_is_read_once], sys.argv[3:])))
