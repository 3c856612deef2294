"""rclone_gate: holds a command at a chosen call of rclone, so that a test can act in between."""

import shutil
import subprocess

from harness import START_S, wait_until
from remote_site import SCRIPT
from rig.folders import scratch

# Conditions for sh.
UPLOAD = '[ "$1" = move ]'
COMPLETE = "grep -q complete$ calls"
READ_BACK = '[ "$1" = lsf ] && ' + COMPLETE


def call_number(n):
    return f"[ $N = {n} ]"


class Held:
    """Returns once the command is held, or has ended. Several may be held at a time."""

    def __init__(self, command, env, condition):
        self.folder = folder = scratch()
        (folder / "closed").touch()
        (folder / "rclone").write_text(SCRIPT)
        (folder / "rclone").chmod(0o700)
        env = {**env, "PATH": f"{folder}:{env['PATH']}", "CALLS": "calls",
               "REAL": shutil.which("rclone", path=env["PATH"]),
               "HOOK": f"{condition} && touch reached && while [ -e closed ]; do sleep 0.02; done"}
        self.process = subprocess.Popen(command, env=env, cwd=folder, text=True,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        wait_until("the command is held",
                   lambda: (folder / "reached").exists() or self.process.poll() is not None)

    def finish(self):
        """Returns the exit code, and all output on one line."""
        (self.folder / "closed").unlink()
        said = self.process.communicate(timeout=4 * START_S)[0]
        return self.process.returncode, " ".join(said.split())
