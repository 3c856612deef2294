"""A throwaway node for your own tests.

    import quoit.testing

    with quoit.testing.TemporaryNode() as node, quoit.connect(node.endpoints) as db:
        db.put("user:42", "Ada")

With pytest, the fixture `quoit_node` gives each test a `TemporaryNode` of its own.
"""

import os
import re
import select
import shutil
import subprocess
import tempfile
import time

__all__ = ["TemporaryNode"]

# Time that quoitd gets to begin serving. It needs a tenth of a second on an idle machine.
_START_S = 60.0
# Pause between two looks at the log of a node that starts.
_LOOK_S = 0.005
# Where the package and `meson install` put quoitd. The PATH of a test runner may lack them.
_FOLDERS = ["/usr/local/bin", "/usr/bin"]
# With port 0 the kernel chooses, so nodes that start together never want the same port.
_OPTIONS = ["--listen=127.0.0.1:0", "--peer-listen=127.0.0.1:0", "--http-listen=off",
            "--replicas=1", "--workers=1", "--memory=256MiB", "--map-size=1GiB"]
# The log's line, in either format, that gives the address for clients once they are served.
_SERVING = re.compile(r'\bserving\b.*\bclients"?[=:]"?([^\s"]+)[\s"]')

# A shell owns quoitd and its directory, and removes both when its input gives a line or ends. The
# input ends however the tests' process does, also by SIGKILL. Only quoitd keeps the shell's output
# open, so the end of that output tells that quoitd has ended.
_OWNER = """
trap '' HUP INT TERM
folder=$(command -p mktemp -d "$0/quoit-test-XXXXXXXX") || exit
"$@" --data="$folder" </dev/null &
exec >/dev/null
read -r line
kill -KILL $! 2>/dev/null
wait $! 2>/dev/null
status=$?
command -p rm -rf "$folder"
exit $status
"""


def _find_quoitd() -> str:
    found = shutil.which("quoitd", path=os.pathsep.join(os.get_exec_path() + _FOLDERS))
    if found is None:
        raise FileNotFoundError(
            "quoit.testing needs the program quoitd, which is not on the PATH. Install the Debian "
            "package quoit-server, which scripts/package builds in quoit's source; it starts no "
            "service. Or build quoit, and add its folder build/server to the PATH.")
    return os.path.abspath(found)


class TemporaryNode:
    """An empty store of one node on a free port of loopback, ready when the constructor returns.

    `options` are further arguments of quoitd, such as "--map-size=8GiB"; the log level must stay
    info or debug. The data lies in the temporary directory (`TMPDIR`) and takes about 110 MiB.
    Node and data go with `close`, at the end of a `with` block, or else when this process and its
    forks have ended.

    Raises FileNotFoundError if there is no quoitd, and RuntimeError with quoitd's own words if it
    does not start.

    It takes buckets of every scheme, with one replica of each partition. It has no tag, so leave
    out `on` and `replicas`.
    """

    endpoints: str
    """The node's address, for `quoit.connect` and `quoit.aio.connect`."""

    def __init__(self, *options: str) -> None:
        command = ["/bin/sh", "-c", _OWNER, tempfile.gettempdir(), _find_quoitd(), *_OPTIONS,
                   *options]
        self._pid = os.getpid()
        self._last_log = ""
        self._log = tempfile.TemporaryFile()
        # In a session of its own, the shell outlives a signal to the tests' process group.
        self._owner = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                       stderr=self._log, start_new_session=True)
        try:
            self.endpoints = self._wait_until_serving()
        except BaseException:
            self.close()
            raise

    def _wait_until_serving(self) -> str:
        assert self._owner.stdout
        ending = select.poll()
        ending.register(self._owner.stdout, select.POLLHUP)
        deadline = time.monotonic() + _START_S
        while not (serving := _SERVING.search(self.log)):
            if ending.poll(_LOOK_S * 1000):
                self.close()
                raise RuntimeError(f"quoitd did not start (exit status {self._owner.returncode}):\n"
                                   + self.log.rstrip())
            if time.monotonic() > deadline:
                raise RuntimeError(f"quoitd has not logged within {_START_S:.0f} s that it "
                                   f"serves:\n{self.log.rstrip()}")
        return serving[1]

    @property
    def log(self) -> str:
        """What quoitd has logged so far; also after `close`."""
        if self._log.closed:
            return self._last_log
        file = self._log.fileno()
        return os.pread(file, os.fstat(file).st_size, 0).decode(errors="replace")

    def close(self) -> None:
        """Ends the node and removes its data. Does nothing the second time, or in a fork."""
        if self._log.closed or os.getpid() != self._pid:
            return
        # A line, because the input does not end while a fork of this process holds it too.
        self._owner.communicate(b"\n")
        self._last_log = self.log
        self._log.close()

    def __enter__(self) -> "TemporaryNode":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<quoit.testing.TemporaryNode {self.endpoints}>"
