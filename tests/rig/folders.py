"""folders: temporary directories, in memory where there is room.

A test process keeps all of them under one directory, which it locks and removes at its exit. A
killed process leaves that directory unlocked, and the next test removes it.
"""

import atexit
import fcntl
import functools
import os
import shutil
import tempfile
from pathlib import Path

MEMORY = Path("/dev/shm")
ROOM_BYTES = 2 << 30  # a node takes 50 MB at once, and several tests run side by side
PREFIX = "quoit-rig-"


def is_usable(folder):
    """Tests also put programs there, so it must not be mounted noexec."""
    if not os.access(folder, os.W_OK):
        return False
    mount = os.statvfs(folder)
    return mount.f_bavail * mount.f_frsize >= ROOM_BYTES and not mount.f_flag & os.ST_NOEXEC


def lock(folder):
    """Returns the descriptor that holds the lock. Raises OSError if another process has it."""
    fd = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        os.close(fd)
        raise
    return fd


def remove_abandoned(base):
    for folder in base.glob(PREFIX + "*"):
        try:
            fd = lock(folder)
        except OSError:  # in use, another user's, or just removed
            continue
        if os.fstat(fd).st_uid == os.geteuid():
            shutil.rmtree(folder, ignore_errors=True)
        os.close(fd)


@functools.cache
def own_folder(on_disk):
    base = Path(tempfile.gettempdir())
    for each in MEMORY, base:
        remove_abandoned(each)
    if not on_disk and is_usable(MEMORY):
        base = MEMORY
    new = Path(tempfile.mkdtemp(dir=base, prefix="." + PREFIX))  # hidden until it is locked
    lock(new)
    folder, owner = new.rename(base / new.name[1:]), os.getpid()
    atexit.register(lambda: os.getpid() == owner and shutil.rmtree(folder, ignore_errors=True))
    return folder


def scratch(on_disk=False):
    """A new, empty directory that lasts as long as this process."""
    return Path(tempfile.mkdtemp(dir=own_folder(on_disk), prefix=""))
