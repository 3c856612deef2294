#!/usr/bin/python3
"""Sorted runs on real nodes: they turn on, are repaired, and `quoit admin compact` erases.

    test_sorted_runs.py QUOITD QUOIT [NAME...]       prints TAP
"""

import random
import signal
import sys

import rig
from harness import check, equal, has, main, wait_until

N_RECORDS = 3000
BUCKETS = {"plain": "", "ranged": "--by range --at k2", "locks": "--kind strong"}
PAGE_BYTES = 4096


def lines(n, padding=200):
    return "".join(f'k{i}\t{{"n":{i},"note":"{"lorem ipsum " * (padding // 12)}"}}\n'
                   for i in range(n))


def runs_of(c, i):
    return c.told(f"admin status n{i}")["nodes"][0]["load"]["runs"]


def files_with(c, text):
    return [str(path) for i in c.running() for path in (c.data(i) / "store").rglob("*")
            if path.is_file() and path.name != "reserve" and text.encode() in path.read_bytes()]


def candidate(c):
    i = c.add()
    c.join(i, 0)
    c.wait_candidates([f"n{k}" for k in range(1, i + 1)], [0])
    return f"n{i}"


def planned_bytes(c):
    """Of the disk of a further node, if it were added."""
    name = candidate(c)

    def share():
        return next(n for n in c.told(f"admin add {name} --dry-run")["nodes"] if n["node"] == name)

    wait_until("its disk is known", lambda: share()["disk_bytes"])
    return share()["disk_peak_bytes"]


def runs_turn_on_when_data_outgrows_memory():
    n = 30_000
    with rig.cluster(1, replicas=1, memory="128MiB", monitors=True) as c:
        c.run("put -", stdin=lines(n // 2, 4000))
        equal(c.total("quoit_store_flushed_bytes_total"), 0, "bytes in runs while the data fits")
        c.run("put -", stdin=lines(n, 4000))
        wait_until("all is in runs", lambda: runs_of(c, 0)["logical_bytes"] > n * 4000)
        c.run("admin compact")
        wait_until("the data is compressed", lambda: c.total("quoit_store_used_bytes") < n * 1000)
        has(c.run("admin status"), "RUNS FILES LOGICAL PHYSICAL DEBT")
        c.stop(number=signal.SIGKILL)
        c.start()
        c.all_reach(1)
        equal(c.count("default", "k"), n)
        c.options = lambda i: ["--sorted-runs", "never"] if i == 2 else []
        check(planned_bytes(c) * 3 < planned_bytes(c), "plans expect compression of n1, not of n2")


def compact_erases(mode, layout):
    rng = random.Random(1)
    replaced, deleted, dropped, kept = (rng.randbytes(12).hex() for _ in range(4))
    with rig.cluster(3, sorted_runs=mode) as c:
        c.create("doomed " + layout)
        for words in (f"a {replaced}", f"b {deleted}", f"-b doomed c {dropped}", f"d {kept}"):
            c.run("put -c all " + words)
        c.run("admin compact")
        check(all(files_with(c, text) for text in (replaced, deleted, dropped)), "they are stored")
        for line in ("put -c all a new", "del -c all b", "admin bucket drop doomed --yes"):
            c.run(line)
        has(c.run("admin compact"), "the keys of 3 tombstones")
        for text in (replaced, deleted, dropped):
            equal(files_with(c, text), [], "files with an old value")
        check(len(files_with(c, kept)) >= 3, "a live value is kept")
        has(c.run("admin compact n7", ok=3), "there is no member n7")


def compact_erases_old_values_in_the_tree():
    """It waits a minute, for writes to the dropped partition that were under way."""
    compact_erases("never", "--by range")


def compact_erases_old_values_in_runs():
    compact_erases("always", "")


def compact_erases_moved_values():
    rng = random.Random(1)
    values = [rng.randbytes(12).hex() for _ in range(20)]
    with rig.cluster(1, replicas=1, sorted_runs="always") as c:
        c.run("put -", stdin="".join(f"k{i}\t{value}\n" for i, value in enumerate(values)))
        c.run("admin compact")
        c.run(f"admin add {candidate(c)} --yes")
        c.run("admin compact")
        holders = [[i for i in (0, 1) if str(c.data(i)) in " ".join(files_with(c, value))]
                   for value in values]
        equal(sorted({tuple(nodes) for nodes in holders}), [(0,), (1,)], "nodes with a value")


def damage_blocks(c, i):
    """Each fifth page of each run loses its checksum."""
    for path in (c.data(i) / "store").glob("run.*"):
        content = bytearray(path.read_bytes())
        for at in range(2 * PAGE_BYTES + 16, len(content), 5 * PAGE_BYTES):
            content[at] ^= 1
        path.write_bytes(content)


def export_all(c):
    return [sorted(c.run(f"export --jsonl -b {name}").splitlines()) for name in BUCKETS]


def lost_blocks_are_fetched_from_the_other_replicas():
    with rig.cluster(3, sorted_runs="always", monitors=True, scrub_rate="100MiB") as c:
        for name, how in BUCKETS.items():
            c.create(f"{name} {how}")
            c.run(f"put -b {name} -", stdin=lines(N_RECORDS))
        c.run("put -c all -b plain k1 --sort s sorted")
        for name in BUCKETS:
            c.run(f"count -b {name}" if name == "locks" else f"count -c all -b {name}")
        c.run("admin compact")
        before = export_all(c)
        c.stop([1, 2])
        damage_blocks(c, 1)
        c.start([1])
        has(c.problem("gap")["text"], "n1 has lost records")
        check(c.total("quoit_store_gaps", [1]) > 0, "one other replica is no majority")
        c.start([2])
        wait_until("the gaps are closed", lambda: c.total("quoit_store_gaps", [1]) == 0)
        c.settle()
        check(c.total("quoit_repair_healed_records_total", [1]) > 100, "records were healed")
        c.stop([0])
        c.asked = 1
        check(export_all(c) == before, "n1 and n2 have all records")
        c.run("admin compact n1 n2")
        wait_until("n1 counts each record once", lambda: c.total("quoit_store_keys", [1]) ==
                   c.total("quoit_store_keys", [2]))


def a_move_whose_target_loses_blocks_begins_anew():
    n = 4 * N_RECORDS
    with rig.cluster(1, replicas=1, sorted_runs="always", monitors=True, scrub_rate="100MiB") as c:
        c.create("ranged --by range")
        c.run("put -b ranged -", stdin=lines(n, 2000))
        c.run(f"admin add {candidate(c)} tag n1 far --only --yes")
        c.run("admin partitions pin ranged --on far --yes --detach")
        c.run("admin job limit 1")
        wait_until("n1 has runs", lambda: len(list((c.data(1) / "store").glob("run.*"))) > 2)
        c.stop([1])
        equal(c.told("admin job")["state"], "running")
        damage_blocks(c, 1)
        c.start([1])
        wait_until("n1 finds the loss", lambda: "records are lost" in c.log(1))
        c.run("admin job limit 0")
        c.run("admin job watch")
        equal([p["nodes"] for p in c.partitions("ranged").values()], [["n1"]])
        equal(c.count("ranged", "k"), n)
        equal(c.total("quoit_store_gaps", [1]), 0)


def lost_blocks_without_replicas_are_errors_until_they_are_given_up():
    with rig.cluster(1, replicas=1, sorted_runs="always", scrub_rate="100MiB") as c:
        c.run("put -", stdin=lines(N_RECORDS))
        c.run("admin index create by_n .n")
        c.run("admin compact")
        c.stop()
        damage_blocks(c, 0)
        c.start()
        c.all_reach(1)
        c.run("admin compact")
        has(c.problem("gap")["advice"], "--accept-suspect")
        check(c.quoit(0, "-t", "1s", "count").returncode != 0, "a count would be too low")
        check(c.quoit(0, "-t", "1s", "query", "SELECT count(*) FROM default WHERE n < 300"
                      ).returncode != 0, "and so would one by the index, which is built again")
        c.stop()
        c.more.append("--accept-suspect")
        c.start()
        c.all_reach(1)
        wait_until("it counts", lambda: c.quoit(0, "-t", "1s", "count").returncode == 0)
        check(0 < c.count("default", "k") < N_RECORDS, "the other records are there")
        has(c.log(0), "are given up")


if __name__ == "__main__":
    main([compact_erases_old_values_in_runs, lost_blocks_are_fetched_from_the_other_replicas,
          runs_turn_on_when_data_outgrows_memory, compact_erases_old_values_in_the_tree,
          lost_blocks_without_replicas_are_errors_until_they_are_given_up,
          a_move_whose_target_loses_blocks_begins_anew, compact_erases_moved_values], sys.argv[3:])
