"""redis_nodes: a redis-server to compare nodes with.

    with RedisServer(scratch) as s, s.resp(version=3) as r: ...
"""

import shutil
import subprocess
import tempfile
from pathlib import Path

from harness import check, free_port, wait_until
from rig.resp import HOST, Resp

TOOLS = Path(__file__).resolve().parents[3] / "build/tools"  # scripts/setup fills it


class RedisServer:
    """Debian's redis-server, or another program of its kind, on a free port and without files.
    Redis is one program under two names; the second is in redis-tools, which starts no service."""

    def __init__(self, scratch, *more, program=None):
        self.program = program or shutil.which("redis-check-rdb")
        check(self.program, "redis-tools is not installed: run `scripts/setup test`")
        self.port, self.more = free_port(), more
        self.root = Path(tempfile.mkdtemp(dir=scratch))
        self.process = None

    def __enter__(self):
        with open(self.root / "log", "ab") as log:
            self.process = subprocess.Popen(
                ["redis-server", "--bind", HOST, "--port", str(self.port), "--save", "",
                 "--dir", str(self.root), *map(str, self.more)],
                executable=self.program, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            wait_until(f"{self.program} serves", self._serves)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def _serves(self):
        log = (self.root / "log").read_text()
        check(self.process.poll() is None, f"{self.program} has ended:\n{log}")
        return "Ready to accept connections" in log

    def resp(self, **options):
        return Resp(self.port, **options)
