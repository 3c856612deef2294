"""python_clients: what the tests of the Python package share.

    load(BUILD/client/python)           before `import quoit`
    for connect in (quoit.connect, connect_aio): ...

connect_aio gives the asyncio client with the manners of the blocking one, so one case tests both.
"""

import asyncio
import contextlib
import inspect
import os
import signal
import sys
from pathlib import Path

import rig
from harness import check, has


def load(folder):
    """Makes the package importable, here and in the programs that a test starts."""
    sys.path.insert(0, str(Path(folder).resolve()))
    for env in os.environ, rig.ENV:
        env.update(PYTHONPATH=sys.path[0], PYTHONDONTWRITEBYTECODE="1")


class Waited:
    """A client, bucket, scan or watch of quoit.aio, whose coroutines are run to their end."""

    def __init__(self, inner, loop):
        self.inner, self.loop = inner, loop

    def wrapped(self, result):
        if inspect.isawaitable(result):
            result = self.loop.run_until_complete(result)
        return Waited(result, self.loop) if type(result).__module__ == "quoit.aio" else result

    def __getattr__(self, name):
        found = getattr(self.inner, name)
        return (lambda *a, **k: self.wrapped(found(*a, **k))) if callable(found) else found

    def __enter__(self):
        return self.wrapped(self.inner.__aenter__())

    def __exit__(self, *exception):
        self.wrapped(self.inner.__aexit__(*exception))
        if type(self.inner).__name__ not in ("Lease", "Barrier", "Watch"):  # whose client goes on
            self.loop.close()

    def __iter__(self):
        return self

    def __next__(self):
        try:
            return self.wrapped(anext(self.inner))
        except StopAsyncIteration:
            raise StopIteration from None


def connect_aio(*args, **options):
    import quoit.aio
    return Waited(quoit.aio.connect(*args, **options), asyncio.new_event_loop())


def raises(kind, part, call, /, *args, **options):
    """Returns the exception, which is of exactly this class and has `part` in its text."""
    try:
        result = call(*args, **options)
    except BaseException as error:
        if type(error) is not kind:
            raise
        has(str(error), part)
        return error
    raise AssertionError(f"no {kind.__name__}, but {result!r}")


def n_descriptors():
    return len(os.listdir("/proc/self/fd"))


def n_unread(port):
    """Bytes that were sent to a node's port, and that it has not read."""
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    by_peer = {row[2]: int(row[4].split(":")[1], 16) for row in rows  # a row may stand there twice
               if row[1].endswith(f":{port:04X}") and row[3] == "01"}
    return sum(by_peer.values())


class Cluster(rig.Cluster):
    """With the strong bucket "bank"."""

    def form(self):
        super().form()
        self.wait_healthy()
        self.run("admin", "bucket", "create", "bank", "--kind", "strong")

    def run(self, *args):
        done = self.quoit(0, *args)
        check(done.returncode == 0, done.stderr)
        return done.stdout

    @contextlib.contextmanager
    def frozen(self):
        """The nodes read nothing, while the kernel takes what is sent to them."""
        for p in self.processes:
            p.send_signal(signal.SIGSTOP)
            os.waitpid(p.pid, os.WUNTRACED)
        try:
            yield
        finally:
            for p in self.processes:
                p.send_signal(signal.SIGCONT)

    def n_unread(self):
        return sum(map(n_unread, self.clients))
