#!/usr/bin/python3
"""`quoit archive` against an S3 server that is killed, or refuses writes, meanwhile.

    test_archive.py QUOITD QUOIT        prints TAP
"""

import sys

import rig
from harness import check, chosen, equal, has, run_all
from rclone_gate import COMPLETE, READ_BACK, UPLOAD, Held
from rig.object_store import ObjectStore

ERROR, PARTIAL = 1, 10
EARLY, LATE = "2020-01", "2020-02"


def no_period_is_erased_that_was_not_read_back(c, store):
    def fails_at(line, condition, fault, expected):
        held = Held([c.command, "-e", c.address(0), *line.split()], rig.ENV, condition)
        fault()
        code, said = held.finish()
        equal(code, expected, said)
        store.refuse_writes(False)
        return said

    rig.ENV.update(store.env, TMPDIR=str(c.root))
    archive = f"archive -b events --older-than 1d {store.place('events')}"
    export = f"export -b events --archive {store.place('events')}"
    c.create("events --by time --every month")
    c.fill("events", f"{EARLY}:", 1000, 100)
    c.run(archive)
    c.fill("events", f"{LATE}:", 1000, 100)
    faults = [(at, fault) for at in (UPLOAD, COMPLETE)
              for fault in (store.kill, store.refuse_writes)] + [(READ_BACK, store.kill)]
    for n, (at, fault) in enumerate(faults, 1):
        has(fails_at(archive, at, fault, ERROR), "nothing of it was erased")
        c.run(f"put -b events {LATE}:after{n} 1")
        equal(c.count("events", LATE), 1000 + n)
    before = c.run(export)
    equal(len(before.splitlines()), 2000 + len(faults))
    has(c.run(archive), f"Archived {LATE}")
    has(fails_at(export, "true", store.kill, PARTIAL), f"cannot read the archived period {EARLY}")
    store.refuse_writes()
    check(c.run(export) == before, "the export has changed")
    c.run(f"restore {store.place('events')} -b events --prefix {LATE}")
    equal(c.count("events", LATE), 1000 + len(faults))


if __name__ == "__main__":
    with rig.cluster(1) as site, ObjectStore() as server:
        sys.exit(run_all(chosen([no_period_is_erased_that_was_not_read_back], sys.argv[3:]),
                         site, server))
