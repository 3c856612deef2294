#!/usr/bin/python3
"""capacity: what a record takes on disk, and what a node takes in memory and log, by size of value.

For each size of value one new node gets records with keys of 16 bytes from `quoit import`, as fast
as it takes them, and is stopped, which moves all records into the data file. Then it is started
again, every record is overwritten once, and it is stopped again.

Measured are the bytes of the data file per record at the end, and the peaks of the log and of the
node's anonymous memory (that is, without the pages of the data file that the kernel caches).

    tests/bench/capacity.py [--build build] [--directory /var/tmp] [--sizes 100,1000]
                            [--megabytes 400] (of values for each size; a million records at most)
"""
import argparse
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from samples import record

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "e2e/common"))
from harness import START_S, equal, free_ports, wait_until  # noqa: E402

KEY_BYTES = 16
RECORDS_MAX = 1000000
MB = 1000000


def disk_bytes(paths):
    return sum(path.stat().st_blocks * 512 for path in paths)


def anonymous_bytes(pid):
    status = Path(f"/proc/{pid}/status").read_text()
    return int(re.search(r"^RssAnon:\s+(\d+) kB", status, re.M)[1]) * 1024


def write_records(build, data, n_records, value_bytes):
    """Starts a node, writes every record once, and stops the node. Returns the peaks of its
    anonymous memory and of its log, in bytes, sampled after each megabyte of input."""
    client, peer = (f"127.0.0.1:{port}" for port in free_ports(2))
    quoit = [build / "client/quoit", "-q", "-e", client]
    value = os.urandom(value_bytes).hex()[:value_bytes].encode()
    batch = max(1, MB // (KEY_BYTES + value_bytes))
    memory = log = 0
    node = subprocess.Popen([build / "server/quoitd", "--data", data, "--listen", client,
                             "--peer-listen", peer, "--http-listen", "off", "--log-level", "error"])
    try:
        wait_until("the node serves",
                   lambda: subprocess.run([*quoit, "ping"], capture_output=True).returncode == 0)
        with subprocess.Popen([*quoit, "--timeout", "60s", "import", "-"], stdin=subprocess.PIPE,
                              stdout=subprocess.DEVNULL) as load:
            for first in range(0, n_records, batch):
                load.stdin.write(b"".join(b"%0*d\t%s\n" % (KEY_BYTES, i, value)
                                          for i in range(first, min(first + batch, n_records))))
                memory = max(memory, anonymous_bytes(node.pid))
                log = max(log, disk_bytes((data / "store/log").glob("log.??????")))
        equal(load.returncode, 0, "exit code of the import")
        node.terminate()
        equal(node.wait(START_S), 0, "exit code of the node")
    finally:
        node.kill()
        node.wait()
    return memory, log


def measure(args, value_bytes):
    n_records = max(1, min(RECORDS_MAX, args.megabytes * MB // value_bytes))
    with tempfile.TemporaryDirectory(prefix="quoit-capacity-", dir=args.directory) as directory:
        data = Path(directory) / "node"
        peaks = [write_records(args.build, data, n_records, value_bytes) for _ in range(2)]
        record("record_bytes", value_bytes, disk_bytes([data / "store/data.mdb"]) / n_records)
    for figure, column in zip(("memory_mb", "log_mb"), zip(*peaks)):
        record(figure, value_bytes, max(column) / MB)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=Path("build"))
    parser.add_argument("--directory", default="/var/tmp")
    parser.add_argument("--sizes", default="10,100,1000,2100,4000,4200,100000")
    parser.add_argument("--megabytes", type=int, default=400)
    args = parser.parse_args()
    for size in args.sizes.split(","):
        measure(args, int(size))


if __name__ == "__main__":
    main()
