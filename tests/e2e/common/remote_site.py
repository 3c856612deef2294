"""remote_site: a cluster whose commands reach rclone through a script, which logs each call and
runs a shell command of the test, the hook, before it."""

import base64
import hashlib
import json
import random
import shutil
import subprocess
import time

import rig
from backup_folder import SUM_HEAD
from harness import START_S, equal

RUNS, EVERY_MS = 4032, 300_000  # the window of `--follow --retain 14d`
LISTS_MAX = 20  # of one run
SCRIPT = """#!/bin/sh
echo "$$ $*" >> "$CALLS"
N=$(wc -l < "$CALLS")
eval "$HOOK"
exec "$REAL" "$@"
"""


class Site(rig.Cluster):
    def use(self, env, place):
        """Begins a case, with a new bucket."""
        self.place, self.home, self.spool = place, rig.scratch(), rig.scratch()
        self.bucket = f"b{self.epoch(0)}"
        (self.home / "rclone").write_text(SCRIPT)
        (self.home / "rclone").chmod(0o755)
        env = {**rig.ENV, **env}
        self.variables = {**env, "PATH": f"{self.home}:{env['PATH']}", "TMPDIR": str(self.spool),
                          "REAL": shutil.which("rclone", path=env["PATH"]),
                          "CALLS": str(self.home / "calls")}
        self.create(f"{self.bucket} --by hash --feed 1h")
        self.fill(self.bucket, "first", 10)

    def begin(self, verb, *args, place=None, hook="", **env):
        (self.home / "calls").write_text("")
        only = [] if "-b" in args else ["-b", self.bucket]
        return subprocess.Popen(
            [self.command, "-e", self.address(0), verb, place or self.place, *only, *args],
            env={**self.variables, "HOOK": hook, **env}, cwd=self.home, text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def backup(self, *args, ok=0, **how):
        return ended(self.begin("backup", *args, **how), ok)

    def calls(self):
        """Those of the last command: [process id, subcommand, ...]"""
        return [line.split() for line in (self.home / "calls").read_text().splitlines()]

    def runs(self, *args, **how):
        return [r["run"] for r in
                json.loads(self.backup("--list", "-o", "json", *args, **how))["runs"]]

    def exported(self, bucket):
        return sorted(self.run(f"export -q -b {bucket}").splitlines())

    def restores(self, **how):
        """The latest backup equals the bucket."""
        name = f"restored{self.epoch(0)}"
        ended(self.begin("restore", "--as", name, **how))
        equal(self.exported(name) == self.exported(self.bucket), True, "the same records")
        self.run(f"admin bucket drop {name} --yes")

    def fill_noise(self, mib):
        """About that much after compression."""
        draw = random.Random(mib).randbytes
        self.run(f"put -b {self.bucket} -", stdin="".join(
            f"noise{i}\t{base64.b64encode(draw(1 << 16)).decode()}\n" for i in range(mib * 16)))


def follower_files(files, n_runs, chain, ago_ms=0):
    """Yields (name, content) for copies of one real run, EVERY_MS apart, in chains of that length.
    The log gets a folder when a run begins, and another when it becomes the base."""
    manifest = json.loads(files["manifest.json"])
    part, last_sum, now_ms = manifest["buckets"][0], manifest.pop("sha256"), int(time.time() * 1000)
    for run in range(1, n_runs + 1):
        ms = now_ms - ago_ms - (n_runs - run) * EVERY_MS
        is_full = (run - 1) % chain == 0
        manifest.update(run=run, began_ms=ms, ended_ms=ms)
        part.update(parent=0 if is_full else run - 1, parent_sha256="" if is_full else last_sum,
                    why_full="asked" if is_full else None)
        text = json.dumps(manifest).encode()[:-1]
        last_sum = hashlib.sha256(text).hexdigest()
        sealed = text + SUM_HEAD + last_sum.encode() + b'"\n}\n'
        for name, content in {**files, "manifest.json": sealed}.items():
            yield f"run-{run:06}-{ms:011x}00000001/{name}", content
        for number, at_ms in (2 * run - 1, ms), (2 * run, ms + EVERY_MS - 1000):
            yield f"log/000001-00000001-{number:06}-1-{at_ms}-{run}-00000001/000001", b"\n"


def ended(process, ok=0):
    """Returns what it has printed, in one line."""
    try:
        said = " ".join(process.communicate(timeout=START_S)[0].split())
    finally:
        process.kill()
    equal(process.returncode, ok, f"{process.args[3:]} said {said!r}; exit code")
    return said


def held_at(pattern):
    """A hook: a call whose arguments match creates the file `held`, and waits for the file `go`."""
    return f'case "$*" in {pattern}) touch held; until [ -e go ]; do sleep 0.02; done;; esac'
