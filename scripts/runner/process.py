"""The processes of one running task. None of them outlives the task, or the runner."""

import contextlib
import os
import signal
import subprocess
import time

from .results import Results
from .task import Task

GRACE_S = 10  # between TERM and KILL
# Variables that change what a test does. A task gets them only from its own definition.
OWN_VARIABLES = ("QUOIT_", "MALLOC_PERTURB_", "ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS")


class Process:
    def __init__(self, task: Task, results: Results) -> None:
        self.began_at = time.monotonic()
        self.cpu_s = self.wall_s = 0.0
        inherited = {name: value for name, value in os.environ.items()
                     if not name.startswith(OWN_VARIABLES)}
        # timeout(1) passes TERM on to the whole process group, and gets it if the runner is killed.
        guard = ["setpriv", "--pdeathsig", "TERM", "timeout", "-k", str(GRACE_S), str(task.limit_s)]
        with (results.path(task.name, ".out").open("wb") as out,
              results.path(task.name, ".err").open("wb") as err):
            self.child = subprocess.Popen(
                [*guard, *task.command], cwd=task.cwd, env={**inherited, **task.env},
                stdin=subprocess.DEVNULL, stdout=out, stderr=err, start_new_session=True)

    def poll(self) -> int | None:
        """The exit code, once it has ended."""
        pid, status, usage = os.wait4(self.child.pid, os.WNOHANG)
        if pid == 0:
            return None
        self.child.returncode = os.waitstatus_to_exitcode(status)
        self.cpu_s = usage.ru_utime + usage.ru_stime
        self.wall_s = time.monotonic() - self.began_at
        self.send(signal.SIGKILL)  # whatever it has left behind
        return self.child.returncode

    def send(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self.child.pid, number)

    def stop(self) -> None:
        self.send(signal.SIGTERM)
        self.child.wait()
        self.send(signal.SIGKILL)
