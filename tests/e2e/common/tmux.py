"""tmux: a program in a terminal of tmux, whose screen a test reads as a person does.

    with Tmux(scratch, [quoit, "top"]) as t:
        t.press("3", "Enter")
        t.shows("holders")

    top_hottest_key(scratch, quoit, "127.0.0.1:7400")       the first key that `quoit top` names

Each has a tmux server of its own, whose socket lies in the scratch directory.
"""

import os
import re
import shutil
import subprocess
import tempfile

from harness import START_S, Skip, check, comes_true
from terminal import CLEAN


class Tmux:
    """An environment variable given as None is not set."""

    def __init__(self, scratch, command, size=(80, 24), **env):
        if not shutil.which("tmux"):
            raise Skip("there is no tmux")
        home = tempfile.mkdtemp(dir=scratch)
        self.socket = os.path.join(home, "tmux")
        env = {"TERM": "screen-256color", "LANG": "C.UTF-8", "HOME": home, "NO_COLOR": None, **env}
        words = [f"--unset={k}" for k, v in env.items() if v is None]
        words += [f"{k}={v}" for k, v in env.items() if v is not None]
        self.run("set", "-g", "status", "off", ";", "set", "-g", "remain-on-exit", "on", ";",
                 "new-session", "-d", "-x", size[0], "-y", size[1], "env", *words, *command)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.run("kill-server")

    def run(self, *words):
        done = subprocess.run(["tmux", "-u", "-f", os.devnull, "-S", self.socket, *map(str, words)],
                              capture_output=True, timeout=START_S, env=CLEAN,
                              stdin=subprocess.DEVNULL)
        check(done.returncode == 0, f"tmux {words[0]}: {done.stderr!r}")
        return done.stdout.decode()

    def fact(self, name):
        """A variable of tmux's formats, such as alternate_on."""
        return self.run("display", "-p", f"#{{{name}}}").strip()

    def press(self, *keys):
        """By tmux's names: Enter, Down, C-c. Other words are typed."""
        self.run("send-keys", *keys)

    def resize(self, width, height):
        self.run("resize-window", "-x", width, "-y", height)

    def screen(self, *options):
        return self.run("capture-pane", "-p", *options)

    def shows(self, *patterns):
        """Waits for a screen that has all of these, and returns it."""
        seen = [""]

        def has_all():
            seen[0] = self.screen()
            return all(re.search(p, seen[0], re.MULTILINE) for p in patterns)
        check(comes_true(has_all, START_S), f"{patterns} is not on the screen:\n{seen[0]}")
        return seen[0]


def top_hottest_key(scratch, quoit, endpoint, *options):
    """The key in the first row of the overview, as it is shown, once there is one."""
    row = r"^ +KEY .*\n> (.*?)  "
    with Tmux(scratch, [quoit, "top", "-e", endpoint, "-t", "60s", *options], (160, 40)) as t:
        return re.search(row, t.shows(row), re.MULTILINE)[1]
