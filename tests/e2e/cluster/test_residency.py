#!/usr/bin/python3
"""Pinned records lie on the tagged nodes and nowhere else. The tests search the files of all nodes.

    test_residency.py QUOITD QUOIT [NAME...]       prints TAP
"""

import json
import signal
import subprocess
import sys

import rig
from harness import check, equal, main, wait_until

N_RECORDS = 300
TAGGED, UNTAGGED = [2, 3, 4], [0, 1]
DECISIONS = rb"\7f\ff\ff\ff\00\02"  # in a store key: their bucket, and the partition key's length


class Five(rig.Cluster):
    def __init__(self):
        super().__init__(5)

    def run(self, i, line, stdin=None):
        done = self.quoit(i, *line.split(), stdin=stdin)
        equal(done.returncode, 0, f"{line}: {done.stderr}: exit code")
        return done.stdout

    def order(self, line):
        self.run(0, "admin " + line)
        self.all_reach(max(self.epoch(i) for i in self.nodes(None)))

    def fill(self, bucket, first):
        """Through the untagged nodes, which coordinate. Both key and value can be searched for."""
        lines = [f"{first}:key-in-{bucket}-{first}-{n}\tvalue-in-{bucket}-{first}-{n}\n"
                 for n in range(N_RECORDS)]
        for i in UNTAGGED:
            self.run(i, f"import -b {bucket} -c all --direct -", "".join(lines[i::2]))

    def transact(self):
        """Half of them also write a key that is not pinned. Most of their decisions are stored on
        an untagged node too, and name the pinned keys' partitions."""
        for n in range(20):
            self.run(UNTAGGED[n % 2], "txn -b locks --direct", "put us:k v\n" * (n < 10) + "".join(
                f"put eu:key-in-locks-eu-txn-{n}-{k} value-in-locks-eu-txn-{n}\n" for k in "ab"))

    def in_files(self, i, text):
        files = [self.root / f"n{i}.log", *(p for p in self.data(i).rglob("*") if p.is_file())]
        return any(text.encode() in path.read_bytes() for path in files)

    def in_database(self, i):
        """All keys and values that LMDB can reach, of a node that has stopped."""
        path = next(self.data(i).rglob("data.mdb")).parent
        return subprocess.run(["mdb_dump", "-a", "-p", path], capture_output=True,
                              check=True).stdout

    def is_tidy(self):
        return not json.loads(self.run(0, "admin partitions users -o json"))["untidy"]


def pinned_records_are_on_no_other_node():
    """`eu` is pinned before it is written, `ch` afterwards, and `us` never."""
    with Five() as c:
        c.wait_healthy()
        for i in TAGGED:
            c.order(f"tag n{i} eu --yes")
        c.order("bucket create users --by list --listed ch,eu,us --parts 4")
        c.order("bucket create locks --by range --kind strong --on eu --at us")
        c.order("partitions pin locks --start us --on any --yes")
        c.order("partitions pin users eu --on eu --yes")
        for bucket, first in ("users", "eu"), ("users", "ch"), ("users", "us"), ("locks", "eu"):
            c.fill(bucket, first)
        c.transact()
        check(all(c.in_files(i, "value-in-users-ch-") for i in UNTAGGED), "ch is not spread")

        c.order("partitions pin users ch --on eu --yes")
        c.stop([TAGGED[0]], signal.SIGKILL)  # neither repair nor a new leader may leave a copy
        c.run(0, "put -b users eu:key-in-users-eu-late value-in-users-eu-late --direct")
        c.start([TAGGED[0]])
        c.wait_healthy()
        c.order("balance --yes")
        for i in UNTAGGED:
            equal(int(c.run(i, "count -b users -c all --direct")), 3 * N_RECORDS + 1, "records")
        wait_until("the former holders have tidied", c.is_tidy)
        c.stop()

        for i in UNTAGGED:
            for text in "-in-users-eu-", "-in-locks-eu-":
                check(not c.in_files(i, text), f"{text} is in a file of n{i}")
            held = c.in_database(i)
            check(b"-in-users-ch-" not in held, f"n{i} still has ch")
            check(DECISIONS in held, f"n{i} has no decision")
            check(b"value-in-users-us-" in held, f"the search finds nothing of us on n{i}")
        for i in TAGGED:
            held = c.in_database(i)
            for text in b"users-ch", b"users-eu", b"locks-eu":
                check(held.count(b"value-in-" + text) >= N_RECORDS, f"n{i} lacks some of {text}")


if __name__ == "__main__":
    main([pinned_records_are_on_no_other_node], sys.argv[3:])
