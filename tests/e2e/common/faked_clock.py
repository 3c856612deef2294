"""faked_clock: a wall clock of its own for a process.

libfaketime adds what a file says to the wall clock, and leaves the monotonic one alone: that is
what a wrong NTP server or a dead battery does.
"""

import os
import re
from glob import glob
from pathlib import Path

from harness import Skip

FILE_READ_S = 1  # interval at which libfaketime reads the file


def environment(path, program=None):
    """The variables for a process whose clock goes by that file. Raises Skip. A program with
    threads must be named to run under TSan."""
    found = glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    if not found:
        raise Skip("there is no libfaketimeMT.so.1 (Debian package libfaketime)")
    # Loaded after libfaketime, TSan misses waits for a condition, and reports double locks.
    tsan = program and re.search(rb"libtsan\.so\.\d+", Path(program).read_bytes())
    return {"LD_PRELOAD": f"{tsan[0].decode()} {found[0]}" if tsan else found[0],
            "FAKETIME_TIMESTAMP_FILE": str(path),
            # It reads the file once more whole seconds than this have begun since its last read.
            "FAKETIME_CACHE_DURATION": str(FILE_READ_S - 1),
            "FAKETIME_DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1",
            # Else timed waits on the monotonic clock last longer by the offset.
            "FAKETIME_FORCE_MONOTONIC_FIX": "0",
            # ASan wants to be loaded first; nothing that matters here depends on it.
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


def set_offset(path, seconds):
    new = path.with_suffix(".new")
    new.write_text(f"{seconds:+}s\n")
    new.replace(path)  # never seen half written
