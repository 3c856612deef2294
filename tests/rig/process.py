"""process: one start of quoitd. It has a seed and a log, and cannot end unnoticed or outlive the
test."""

import atexit
import collections
import functools
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import zlib
from pathlib import Path

import harness

FEW_PARTITIONS = 64
LOG_LINES_SHOWN = 30
CRASHES = {-signal.SIGABRT, -signal.SIGBUS, -signal.SIGFPE, -signal.SIGILL, -signal.SIGSEGV}
REMOVED = b"removed from the cluster; this node can be switched off"
ENDING_SIGNALS = {signal.SIGKILL, signal.SIGTERM, signal.SIGINT}

watched = []  # the processes that run, and those that have ended during the current case
n_starts = collections.Counter()  # by the name of the case


def next_seed():
    """Differs for each start, so that a wiped node gets a new id. It does not depend on the cases
    that ran before, so that a case has the same placement when it runs alone."""
    if not n_starts:
        print(f"# {harness.SEED_VARIABLE}={harness.SEED}", file=sys.stderr, flush=True)
    n_starts[harness.case] += 1
    return zlib.crc32(f"{harness.SEED} {harness.case} {n_starts[harness.case]}".encode())


@functools.cache
def watchdog():
    """A shell that kills its process group, which all nodes join, when its input closes: when this
    process ends, however it does. The kernel sends SIGHUP first if a node is suspended then."""
    shell = subprocess.Popen(["/bin/sh", "-c", "trap '' HUP; read -r _; kill -KILL 0"],
                             stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                             stderr=subprocess.DEVNULL, process_group=0)
    atexit.register(lambda owner=os.getpid(): os.getpid() == owner and shell.communicate())
    return shell


class Process(subprocess.Popen):
    """A test asks for its end by sending it a signal that ends it, by waiting for it, by setting
    may_end, or by removing the node from its cluster. Any other end fails the case, and so does a
    crash."""

    def __init__(self, command, log, env=None, partitions=FEW_PARTITIONS, **popen):
        """log: the file to which its output is appended. partitions: None for the default."""
        env = {**(os.environ if env is None else env), "QUOIT_TEST_SEED": str(next_seed())}
        if partitions:
            env["QUOIT_TEST_PARTITIONS"] = str(partitions)
        self.log, self.may_end, self.was_found_dead = Path(log), False, False
        with open(log, "ab") as file:
            super().__init__([str(word) for word in command], env=env, process_group=watchdog().pid,
                             **{"stdin": subprocess.DEVNULL, "stdout": file, "stderr": file,
                                **popen})
        watched.append(self)

    def send_signal(self, sig):
        if self.poll() is not None:
            self.was_found_dead |= not self.may_end
        elif sig in ENDING_SIGNALS:
            self.may_end = True
        super().send_signal(sig)

    def wait(self, timeout=harness.START_S):
        status = super().wait(timeout)
        self.may_end = True
        return status

    def end(self):
        """Kills it, if it runs."""
        self.kill()
        self.wait()

    def has_failed(self):
        if self.poll() is None or self.returncode == 0 and REMOVED in self.log.read_bytes():
            return False
        return not self.may_end or self.was_found_dead or self.returncode in CRASHES


def check_none_failed():
    failed = [f"{p.log.stem} has ended unasked, with status {p.returncode}"
              for p in watched if p.has_failed()]
    harness.check(not failed, "; ".join(failed))


def keep_logs():
    """Copies the logs to a directory that stays, and prints the end of each."""
    logs = [log for log in dict.fromkeys(p.log for p in watched) if log.exists()]
    if not logs:
        return
    kept = Path(tempfile.mkdtemp(prefix="quoit-logs-"))
    for log in logs:
        copy = shutil.copy(log, kept / f"{log.parent.name}-{log.name}")
        lines = log.read_text(errors="replace").splitlines()[-LOG_LINES_SHOWN:]
        print(f"---- the end of {copy}", *lines, sep="\n", file=sys.stderr)
    print(f"the logs of the nodes are kept in {kept}", file=sys.stderr, flush=True)


def forget_ended():
    watched[:] = [p for p in watched if p.returncode is None]


harness.CHECKS.append(check_none_failed)
harness.AFTER_FAILURE.append(keep_logs)
harness.AFTER_CASE.append(forget_ended)
