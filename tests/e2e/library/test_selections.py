#!/usr/bin/python3
"""Scans across keys in buckets of each scheme: through the library, and as users with few rights.

    test_selections.py QUOITD QUOIT SCHEMAS LIBRARY_SELECT [NAME...]        prints TAP

LIBRARY_SELECT is library_select.c, which has the checks of the library.
"""

import subprocess
import sys
from pathlib import Path

import rig
from doors import DENIED, READ, grant, refused
from harness import START_S, check, chosen, equal, run_all, wait_until

LIBRARY = Path(sys.argv[4]).resolve()
RANGE, LIST, HASH = 1, 2, 3
PAGE_BYTES = 256 << 10
ROUNDS_MAX = 32  # of one page: coordinator_scan.c
CURSOR_BYTES_MAX = 446


def command(c, case):
    return [LIBRARY, ",".join(f"127.0.0.1:{p}" for p in c.clients), case]


def run(c, case):
    p = subprocess.run(command(c, case), capture_output=True, text=True, timeout=10 * START_S)
    equal(p.returncode, 0, p.stderr)


def wait_all(c):
    for i in c.nodes(None):
        wait_until(f"n{i} writes to all", lambda: c.quoit(
            i, "--direct", "put", "--consistency", "all", "up", "1").returncode == 0)


def queries_give_what_the_model_has(c):
    run(c, "schemes")


def start_and_end_filter_on_the_shared_ring(c):
    run(c, "shared_ring")


def a_query_is_explained_and_a_key_located(c):
    run(c, "explanations")


def tokens_and_stale_maps_outlive_a_drop_and_an_open(c):
    run(c, "changes_of_the_map")


def a_token_fetches_the_partition_that_was_away(c):
    with subprocess.Popen(command(c, "gap"), text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as p:
        try:
            for change in lambda: c.stop([2]), lambda: (c.start([2]), wait_all(c)):
                equal(p.stdout.readline(), "now\n")
                change()
                print(file=p.stdin, flush=True)
            equal(p.wait(START_S), 0, "exit code")
        finally:
            p.kill()


# ---- rights

def create(c, root, name, **layout):
    made = root.call(bucket={"order": "BUCKET_CREATE_OWN", "bucket": {"name": name},
                             "layout": layout})
    c.all_reach(made.epoch)
    return next(b.id for b in made.buckets if b.name == name)


def pages(client, bucket, **fields):
    told = []
    while not told or told[-1].cursor:
        cursor = told[-1].cursor if told else b""
        told.append(client.call(select={"range": {"bucket": bucket, "cursor": cursor, **fields}}))
    return told


def keys_of(told):
    return sorted(r.key.partition_key for page in told for r in page.records)


def hidden_keys_change_no_page_and_no_cursor(_):
    shown = sorted(b"%s%d" % (prefix, i) for prefix in (b"eu:in/", b"x") for i in range(4))
    ways = {}, {"limit": 1}, {"limit": 4}, {"page_bytes": 1}, {"gives": "GIVES_COUNT", "limit": 3}
    with rig.cluster(1, tls=True) as c, c.client(0) as root:
        buckets = [create(c, root, b"range", scheme=RANGE, at=[b"eu:in/2", b"hidden", b"x1"]),
                   create(c, root, b"list", scheme=LIST, listed=[b"eu", b"hidden"], parts=2),
                   create(c, root, b"hash", scheme=HASH, parts=2)]
        c.add_user("ann", *(grant(READ, b, p) for b in buckets for p in (b"eu:in/", b"x")))
        ann = c.client(0, "ann")
        for bucket in buckets:
            for key in shown:
                root.put(key, b"shown", bucket=bucket)
            before = [pages(ann, bucket, **way) for way in ways]
            equal(keys_of(before[1]), shown, "keys")
            check("hidden" not in str(before), "a cursor names a bound that is hidden")
            for i in range(12):  # a slot's page ends at each
                root.put(b"%s%d" % ((b"eu:hidden", b"hidden:", b"z")[i % 3], i),
                         bytes(PAGE_BYTES), bucket=bucket)
            equal([pages(ann, bucket, **way) for way in ways], before, "pages")
            for page in pages(root, bucket, limit=1, gives="GIVES_KEYS"):
                if page.cursor[7:8] == b"\1" and b"hidden" in page.cursor:  # after that record
                    refused(DENIED, ann.call,
                            select={"range": {"bucket": bucket, "cursor": page.cursor}})

        for i in range(ROUNDS_MAX + 1):
            root.put(b"eu:hidden", bytes(PAGE_BYTES), b"%d" % i, bucket=buckets[1])
        told = pages(ann, buckets[1])
        equal(keys_of(told), shown, "keys among more hidden ones than a page looks at")
        equal({len(p.cursor) for p in told if p.cursor[12:14] == b"\xff\xff"}, {CURSOR_BYTES_MAX},
              "lengths of sealed cursors")
        check("hidden" not in str(told), "a page tells too much")


TESTS = [queries_give_what_the_model_has, start_and_end_filter_on_the_shared_ring,
         a_query_is_explained_and_a_key_located, tokens_and_stale_maps_outlive_a_drop_and_an_open,
         a_token_fetches_the_partition_that_was_away, hidden_keys_change_no_page_and_no_cursor]

if __name__ == "__main__":
    with rig.cluster(3) as shared:
        wait_all(shared)
        sys.exit(run_all(chosen(TESTS, sys.argv[5:]), shared))
