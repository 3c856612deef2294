"""rclone_gate: holds a command at a chosen call of rclone, so that a test can act in between."""

import shutil
import subprocess

from harness import START_S, wait_until
from rig.folders import scratch

SCRIPT = """#!/bin/sh
echo "$*" >>{folder}/calls
if {condition} && mkdir {folder}/reached 2>/dev/null; then
    while [ -e {folder}/closed ]; do sleep 0.02; done
fi
exec {rclone} "$@"
"""
# Conditions for sh. {calls} is a file with a line for each call so far, including this one.
UPLOAD = '[ "$1" = move ]'
COMPLETE = "grep -q complete$ {calls}"
READ_BACK = '[ "$1" = lsf ] && ' + COMPLETE


def call_number(n):
    return f"[ $(wc -l <{{calls}}) = {n} ]"


class Held:
    """Returns once the command is held, or has ended."""

    def __init__(self, command, env, condition):
        self.folder = folder = scratch()
        (folder / "closed").touch()
        (folder / "rclone").write_text(SCRIPT.format(
            folder=folder, condition=condition.format(calls=folder / "calls"),
            rclone=shutil.which("rclone", path=env["PATH"])))
        (folder / "rclone").chmod(0o700)
        self.process = subprocess.Popen(command, env={**env, "PATH": f"{folder}:{env['PATH']}"},
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        wait_until("the command is held",
                   lambda: (folder / "reached").exists() or self.process.poll() is not None)

    def finish(self):
        """Returns the exit code, and all output on one line."""
        (self.folder / "closed").unlink()
        said = self.process.communicate(timeout=4 * START_S)[0]
        return self.process.returncode, " ".join(said.split())
