"""drivers: a program for each client, which makes the calls that it reads as lines of JSON, and
prints their results. scenarios.yaml describes the calls."""

import contextlib
import functools
import json
import os
import shutil
import subprocess

import rig
from harness import START_S, check, equal
from manual import TOOLS, tool
from rig.nodes import SOURCE

HERE = SOURCE / "tests/gateway"
GO, TYPESCRIPT = SOURCE / "client/go", SOURCE / "client/typescript"
TSC = "tsc --strict --module nodenext --target es2022 --skipLibCheck"


def run(line, *more, cwd, code=0, **env):
    """Returns stdout, or after an expected failure stderr."""
    name, *words = line.split()
    p = subprocess.run([name if "/" in name else tool(name), *words, *more], cwd=cwd, text=True,
                       capture_output=True, timeout=10 * START_S,
                       env={**os.environ, "LC_ALL": "C.UTF-8", "GOPROXY": "off", **env})
    equal(p.returncode, code, f"`{line}` printed:\n{p.stdout}{p.stderr}\nexit code")
    return p.stderr if code else p.stdout


def typescript_package():
    """A copy of the package, with its development tools."""
    folder = shutil.copytree(TYPESCRIPT, rig.scratch() / "quoit",
                             ignore=shutil.ignore_patterns("node_modules", "dist"))
    (folder / "node_modules").symlink_to(TOOLS / "node/node_modules")
    return folder


@functools.cache
def command_of(language):
    if language == "go":
        program = rig.scratch() / "driver"
        run("go build -buildvcs=false -o", program, cwd=HERE / "go_driver")
        return [program]
    package = typescript_package()
    shutil.copy(HERE / "driver.mts", package)
    run("tsc", cwd=package)
    run(f"{TSC} driver.mts", cwd=package)
    return [tool("node"), package / "driver.mjs"]


class Driver:
    def __init__(self, process):
        self.process = process

    def send(self, call):
        print(json.dumps(call), file=self.process.stdin, flush=True)

    def receive(self):
        line = self.process.stdout.readline()
        check(line, "the driver has ended")
        return json.loads(line)

    def __call__(self, **call):
        self.send(call)
        return self.receive()


@contextlib.contextmanager
def driver(language):
    with subprocess.Popen(["timeout", str(10 * START_S), *command_of(language)], encoding="utf-8",
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        try:
            yield Driver(process)
        finally:
            process.terminate()
