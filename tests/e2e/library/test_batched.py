#!/usr/bin/python3
"""Work on many keys ends in batches on three nodes, whichever client sends it.

    test_batched.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE [CASE...]        prints TAP
"""

import sys

import rig
from harness import check, chosen, equal, run_all, wait_until
from python_clients import load

load(sys.argv[3])
import quoit  # noqa: E402

KEYS = [f"key-{i}" for i in range(20_000)]
VALUE = "v" * 100
DEPTH = 16
# Writes that wait for the clock's lease begin in no batch, nor do gets at a node that counts as
# slow; a late reply makes a get leave its batch. On a busy machine, all of these are common.
N_BEGUN_MIN = 0.6 * len(KEYS)
N_HANDED_MAX = 0.5 * len(KEYS)
BEGUN, HANDED = "quoit_batched_requests_total", "quoit_batch_handovers_total"


def ends_in_batches(c, what, work):
    begun, handed = c.total(BEGUN), c.total(HANDED)
    work()
    wait_until(f"{what} is counted in batches", lambda: c.total(BEGUN) - begun >= N_BEGUN_MIN)
    begun, handed = c.total(BEGUN) - begun, c.total(HANDED) - handed
    print(f"# {what}: {begun:.0f} of {len(KEYS)} began in a batch, and {handed:.0f} left it")
    check(handed <= N_HANDED_MAX, f"{handed:.0f} requests of {what} left their batch")


def multi_key_calls_of_python(c):
    with quoit.connect(c.endpoints) as db:
        ends_in_batches(c, "put_many", lambda: db.put_many(dict.fromkeys(KEYS, VALUE)))
        ends_in_batches(c, "get_many",
                        lambda: equal(db.get_many(KEYS), [VALUE.encode()] * len(KEYS)))
        ends_in_batches(c, "delete_many", lambda: db.delete_many(KEYS))


def import_restore_and_a_get_of_many_keys(c):
    """The command's get calls quoit_get_many."""
    folder = rig.scratch()
    (folder / "records").write_text("".join(f"{key}\t{VALUE}\n" for key in KEYS))
    c.run("admin bucket create shop")
    ends_in_batches(c, "import", lambda: c.run("import -b shop", folder / "records"))
    ends_in_batches(c, "get", lambda: c.run("get -b shop", *KEYS))
    c.run("backup -b shop", folder / "backup")
    ends_in_batches(c, "restore", lambda: c.run("restore -b shop --as copy", folder / "backup"))


def a_pipeline_of_the_redis_port(c):
    with c.resp() as r:
        wait_until("the bucket serves", lambda: r("SET", "first", 1) == "OK")

        def get_all():
            for first in range(0, len(KEYS), DEPTH):
                gets = [("GET", key) for key in KEYS[first:first + DEPTH]]
                equal(r.pipeline(gets), [None] * DEPTH)

        ends_in_batches(c, "GET", get_all)


TESTS = [multi_key_calls_of_python, import_restore_and_a_get_of_many_keys,
         a_pipeline_of_the_redis_port]

if __name__ == "__main__":
    with rig.Cluster(3, monitors=True, redis=True, workers=2) as shared:
        shared.wait_healthy()
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), shared))
