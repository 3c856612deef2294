#!/usr/bin/python3
"""The programs of client/python/examples.

    test_python_examples.py QUOITD QUOIT PYTHONPATH [NAME...]        prints TAP
"""

import array
import fcntl
import inspect
import io
import os
import runpy
import signal
import subprocess
import sys
import tempfile
import termios
from contextlib import ExitStack, redirect_stdout
from pathlib import Path
from unittest import mock

import rig
from harness import START_S, check, equal, has, main, wait_until

QUOITD, QUOIT = (Path(a).resolve() for a in sys.argv[1:3])
SOURCE = Path(__file__).resolve().parents[3]
TEMPORARY = tempfile.TemporaryDirectory(prefix="quoit-examples-")
SCRATCH = Path(TEMPORARY.name)
PACKAGE = str(Path(sys.argv[3]).resolve())
ROUNDS = 30
ROOM_BYTES = 600  # for the lines of about half of the rounds

sys.path.insert(0, PACKAGE)
os.environ["PATH"] = f"{QUOITD.parent}:{os.environ['PATH']}"
import quoit.testing  # noqa: E402


class Run:
    """An example whose output is a pipe that is nearly full, so that it cannot end before `finish`
    reads the pipe."""

    def __init__(self, stack, path, *arguments, **env):
        reader, writer = os.pipe()
        self.name, self.output = path.name, stack.enter_context(open(reader))
        self.errors = SCRATCH / f"{path.name}.errors"
        self.n_filled = os.write(writer, b" " * (fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 1)
                                                 - ROOM_BYTES))
        with open(self.errors, "w") as errors:
            self.process = stack.enter_context(subprocess.Popen(
                [sys.executable, "-B", "-W", "error", path, *arguments, f"--rounds={ROUNDS}"],
                stdout=writer, stderr=errors, env={"PYTHONPATH": PACKAGE, **env}))
        stack.callback(self.process.kill)
        os.close(writer)

    def is_under_way(self):
        check(self.process.poll() is None, f"{self.name} has ended:\n{self.errors.read_text()}")
        n = array.array("i", [0])
        fcntl.ioctl(self.output, termios.FIONREAD, n)
        return n[0] > self.n_filled

    def finish(self):
        lines = self.output.readlines()
        equal((self.process.wait(START_S), self.errors.read_text()), (0, ""), self.name)
        equal(len(lines), ROUNDS, f"rounds of {self.name}")


def the_examples_survive_the_death_of_a_node():
    first, *others = sorted(SOURCE.glob("client/python/examples/*.py"))
    equal(len(others), 2, "further examples")
    with rig.cluster(3, tls=True) as c, ExitStack() as stack:
        endpoints = ",".join(f"{c.host}:{port}" for port in c.clients)
        tls = str(c.folder_of("root"))
        runs = [Run(stack, first, QUOIT_ENDPOINTS=endpoints, QUOIT_TLS=tls),
                *(Run(stack, path, endpoints, tls) for path in others)]
        wait_until("all examples have done a round", lambda: all(r.is_under_way() for r in runs))
        c.stop([0], signal.SIGKILL)
        check(all(run.is_under_way() for run in runs), "the node was killed during the runs")
        for run in runs:
            run.finish()


def doubtful(write):
    """The first two calls end with an unknown outcome: the first is done, the second is not."""
    fates = iter(("done", "not done"))

    def blocking(*args, **options):
        fate = next(fates, None)
        result = fate != "not done" and write(*args, **options)
        if fate:
            raise quoit.OutcomeUnknown("test")
        return result

    async def awaited(*args, **options):
        fate = next(fates, None)
        result = fate != "not done" and await write(*args, **options)
        if fate:
            raise quoit.OutcomeUnknown("test")
        return result

    return awaited if inspect.iscoroutinefunction(write) else blocking


def the_examples_stay_right_after_unknown_outcomes():
    with quoit.testing.TemporaryNode() as node:
        for name, module, told in (("sessions", quoit, "has ended the session"),
                                   ("chat", quoit.aio, "each message is there once"),
                                   ("rate_limit", quoit, "2 unknown, 15 counted")):
            with ExitStack() as stack, redirect_stdout(io.StringIO()) as output:
                for kind, write in [(module.Client, "create_bucket"),
                                    *((module.Bucket, w) for w in "put delete expire add".split())]:
                    stack.enter_context(mock.patch.object(kind, write,
                                                          doubtful(getattr(kind, write))))
                stack.enter_context(mock.patch("time.sleep"))
                stack.enter_context(mock.patch("sys.argv", ["", node.endpoints, "", "--rounds=1"]))
                runpy.run_path(SOURCE / f"client/python/examples/{name}.py", run_name="__main__")
            has(output.getvalue(), told)


if __name__ == "__main__":
    main([the_examples_survive_the_death_of_a_node,
          the_examples_stay_right_after_unknown_outcomes], sys.argv[4:])
