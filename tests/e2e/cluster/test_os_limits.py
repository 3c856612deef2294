#!/usr/bin/python3
"""A node warns before it runs out of mappings or descriptors, and then does not blame its disk.

    test_os_limits.py QUOITD QUOIT [NAME...]       prints TAP
"""

import os
import resource
import sys
from pathlib import Path

import rig
from harness import check, equal, has, main, wait_until


def set_descriptors(pid, n):
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (n, hard))


def a_lack_of_descriptors_is_named():
    """Each sorted run needs one while it is written. The status is that of the other node."""
    os.environ["QUOIT_TEST_RUNS"] = "1"
    with rig.cluster(2, monitors=True, memory="128MiB") as c:
        c.settle()
        pid = c.processes[1].pid
        wait_until("the mappings are counted",
                   lambda: c.total('quoit_process_used{resource="mappings"}', [1]) > 10)
        equal(c.total('quoit_process_limit{resource="mappings"}', [1]),
              int(Path("/proc/sys/vm/max_map_count").read_text()))
        equal(c.problems("capacity"), [])

        set_descriptors(pid, len(os.listdir(f"/proc/{pid}/fd")) * 9 // 8)
        note = c.problem("capacity", "n1 uses 80 % or more of the file descriptors")
        equal((note["node"], c.status(0)["verdict"]), ("n1", "HEALTHY"))

        set_descriptors(pid, 3)
        c.quoit(0, "--direct", "put", "-c", "one", "-",
                stdin="".join(f"k{i}\t{os.urandom(500).hex()}\n" for i in range(500)))
        has(c.problem("no_space", "n1 has run out of file descriptors")["advice"], "ulimit -n")
        check(c.status(0)["nodes"][1]["load"]["disk_percent"] < 100, "the disk is not full")

        set_descriptors(pid, 1024)
        c.settle()
        c.run("put -c all k v")
        check("out of space" not in c.log(1), "the log does not blame the disk")


if __name__ == "__main__":
    main([a_lack_of_descriptors_is_named], sys.argv[3:])
