"""page_cache: evicts a node's data files, and counts who waits for the disk."""

import os
from pathlib import Path


def data_file(data):
    return Path(data, "store/data.mdb")


def evict(data):
    """Of a node that is stopped: pages that are mapped would stay."""
    for path in [data_file(data), *Path(data, "store").glob("run.*")]:
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def bytes_on_disk(data):
    return data_file(data).stat().st_blocks * 512


def pages_read(pid):
    counts = dict(line.split(": ") for line in Path(f"/proc/{pid}/io").read_text().splitlines())
    return int(counts["read_bytes"]) // 4096


def waits_of_workers(pid):
    """Their major page faults."""
    stats = [file.read_text() for file in Path(f"/proc/{pid}/task").glob("*/stat")]
    faults = [int(stat.rpartition(") ")[2].split()[9]) for stat in stats if "(worker" in stat]
    assert faults, "no thread is named as a worker"
    return sum(faults)
