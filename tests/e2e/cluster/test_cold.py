#!/usr/bin/python3
"""Workers do not wait for data that is not in memory, and space returns after drops and moves.

    test_cold.py QUOITD QUOIT [NAME...]       prints TAP
"""

import contextlib
import sys

import rig
import page_cache
from harness import Skip, check, chosen, equal, run_all, wait_until

N_RECORDS = 8000
PAGES_PER_WAIT = 8
LARGE_BYTES = 100_000
N_LARGE = 800


def restart_cold(c, i):
    c.stop([i])
    page_cache.evict(c.data(i))
    c.start([i])
    c.all_reach(1)


@contextlib.contextmanager
def no_worker_waits(c, i):
    pid = c.processes[i].pid
    waits, pages = page_cache.waits_of_workers(pid), page_cache.pages_read(pid)
    yield
    waits, pages = page_cache.waits_of_workers(pid) - waits, page_cache.pages_read(pid) - pages
    if pages == 0:
        raise Skip("files stay in memory on this file system")
    print(f"# {waits} waits for {pages} pages")
    check(pages > N_RECORDS / 20, f"only {pages} pages were read")
    check(waits * PAGES_PER_WAIT <= pages, f"workers waited {waits} times for {pages} pages")


def add_node(c):
    c.join(c.add(), 0)
    c.wait_candidates(["n1"], [0])
    c.run("admin add n1 --yes")


def cold_queries_and_moves_stall_no_worker():
    with rig.cluster(1, on_disk=True, replicas=1, scrub_rate=0) as c:
        c.run("import -", stdin="".join(
            f'k{i}\t{{"age":{i % 90},"note":"{"n" * 900}"}}\n' for i in range(N_RECORDS)))
        restart_cold(c, 0)
        with no_worker_waits(c, 0):
            told = c.run("query", "SELECT count(*) FROM default WHERE age > 80")
        equal(int(told.split()[-1]), sum(i % 90 > 80 for i in range(N_RECORDS)))
        restart_cold(c, 0)
        with no_worker_waits(c, 0):
            add_node(c)
        equal(c.count("default", "k"), N_RECORDS)


@contextlib.contextmanager
def space_returns(after):
    with rig.cluster(1, replicas=1, purge_age="1s") as c:
        c.create("big")
        c.fill("big", "k", N_LARGE, LARGE_BYTES)
        c.stop()
        c.start()
        c.all_reach(1)
        full = page_cache.bytes_on_disk(c.data(0))
        check(full > N_LARGE * LARGE_BYTES, "the records are in the data file")
        after(c)
        wait_until("the space returns", lambda: page_cache.bytes_on_disk(c.data(0)) < full * 0.65)
        yield c


def space_returns_after_a_move():
    """The source keeps its copies for a minute."""
    with space_returns(after=add_node) as c:
        equal(c.count("big", "k"), N_LARGE)


def space_returns_after_a_drop():
    with space_returns(after=lambda c: c.run("admin bucket drop big --yes")) as c:
        c.fill("default", "k", N_LARGE // 10, LARGE_BYTES)
        c.stop()
        c.start()
        c.all_reach(1)
        equal(c.count("default", "k"), N_LARGE // 10)


def main():
    tests = [cold_queries_and_moves_stall_no_worker, space_returns_after_a_move,
             space_returns_after_a_drop]
    return run_all(chosen(tests, sys.argv[3:]))


if __name__ == "__main__":
    sys.exit(main())
