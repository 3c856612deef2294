"""terminal: a program on a terminal of its own, for tests that type."""

import fcntl
import os
import re
import select
import signal
import struct
import subprocess
import tempfile
import termios

from harness import START_S, check, equal

HOMES = tempfile.TemporaryDirectory(prefix="quoit-homes-")
CLEAN = {k: v for k, v in os.environ.items()
         if not k.startswith(("QUOIT_", "XDG_", "LC_", "LANG", "EDITRC"))}
PROMPT = rb"(?:^|\n)127\.0\.0\.1:\d+/[\w-]+> "
UP, LEFT, BACKSPACE, CTRL_C, CTRL_D, CTRL_Z = "\033[A", "\033[D", "\x7f", "\x03", "\x04", "\x1a"


class Terminal:
    """A program on a terminal of its own. An environment variable given as None is not set."""

    def __init__(self, command, **env):
        home = tempfile.mkdtemp(dir=HOMES.name)
        env = {**CLEAN, "TERM": "xterm", "LANG": "C.UTF-8", "HOME": home, **env}
        self.master, self.slave = os.openpty()
        fcntl.ioctl(self.master, termios.TIOCSWINSZ, struct.pack("4H", 24, 200, 0, 0))
        os.set_blocking(self.master, False)
        self.modes, self.unread = termios.tcgetattr(self.slave), b""
        self.process = subprocess.Popen(
            command, stdin=self.slave, stdout=self.slave, stderr=self.slave, start_new_session=True,
            preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
            env={k: str(v) for k, v in env.items() if v is not None})

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        try:
            if not failure and self.process.poll() is None:
                self.type(CTRL_D)
                self.ends(0)
        finally:
            if self.process.poll() is None:
                os.killpg(self.process.pid, signal.SIGKILL)
                self.process.wait()
            os.close(self.master)
            os.close(self.slave)

    def exchange(self, keys=b""):
        """Reads or types what it can. The keys that are left."""
        reads, writes, _ = select.select([self.master], [self.master] if keys else [], [], START_S)
        check(reads or writes, f"nothing happens after {self.unread[-2000:]!r}")
        if reads:
            self.unread += os.read(self.master, 1 << 16)
        return keys[os.write(self.master, keys):] if writes else keys

    def type(self, keys):
        keys = keys if isinstance(keys, bytes) else keys.encode()
        while keys:
            keys = self.exchange(keys)

    def until(self, pattern):
        """What is shown up to the end of the pattern."""
        while not (found := re.search(pattern, self.unread)):
            self.exchange()
        shown, self.unread = self.unread[:found.end()], self.unread[found.end():]
        check(b"Sanitizer" not in shown and b"runtime error" not in shown, shown)
        return shown.decode(errors="replace").replace("\r", "")

    def ends(self, code):
        equal(self.process.wait(START_S), code, "exit code")
        check(self.is_restored(), "the terminal is as it was")

    def is_restored(self):
        return termios.tcgetattr(self.slave) == self.modes

    def enter(self, keys):
        """What is shown between the line and the next prompt."""
        self.type(keys + (b"\r" if isinstance(keys, bytes) else "\r"))
        return self.until(PROMPT).partition("\n")[2].rpartition("\n")[0]
