#!/usr/bin/python3
"""Thousands of generated queries over Unicode's characters give the rows that SQLite gives: without
an index, with local ones and with global ones, in buckets of each kind and scheme.

    test_sqlite.py QUOITD QUOIT LIBRARY_SQL [N/4 | NAME...]       prints TAP

QUOIT_TEST_SEED=N draws other queries.
"""

import os
import sys
from pathlib import Path

import rig  # noqa: F401
from harness import main
from sql_queries import Twin, characters
from sql_site import Handle, Site, compare

LIBRARY = Path(sys.argv[3]).resolve()
SEED = int(os.environ.get("QUOIT_TEST_SEED", 0))
IS_QUICK = os.environ.get("QUOIT_TEST_QUICK", "0") not in ("", "0")


def run(step, buckets, n, seed, n_nodes=3):
    twin = Twin(characters(step))
    with Site(n_nodes) as c, Handle(LIBRARY, c.clients) as handle:
        c.load_twin(twin, buckets)
        compare(handle, twin, buckets, max(n // 5, 60) if IS_QUICK else n, seed + 10 * SEED)


def on_the_shared_ring():
    run(100, ["shared-lww", "shared-strong"], 100, 1)


def in_range_buckets():
    run(100, ["range-lww", "range-strong"], 1500, 2)


def in_list_and_hash_buckets():
    run(100, ["list-lww", "list-strong", "hash-lww", "hash-strong"], 1500, 3)


def over_all_characters():
    run(1, ["range-lww"], 60, 4, n_nodes=1)


main([on_the_shared_ring, in_range_buckets, in_list_and_hash_buckets, over_all_characters],
     sys.argv[4:])
