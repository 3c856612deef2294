"""containers: stands in for a container engine, with namespaces and chroot.

A container has a network namespace of tests/chaos/network.py, and is process 1 of its own. Its root
has the machine's /usr, the programs, and the folders that it mounts. Names come from /etc/hosts
alone, which the test writes: so it decides when a name is unknown, or has an outdated address.
"""

import os
import shutil
import signal
import subprocess
from pathlib import Path

from harness import START_S, check, equal
from network import PREFIX, run

# Arguments: the root, pairs of a folder and its place there, "--", the command.
ENTER = """set -e; root=$1; shift
mount -t proc proc "$root/proc"
while [ "$1" != -- ]; do mkdir -p "$root$2"; mount --rbind "$1" "$root$2"; shift 2; done; shift
exec chroot "$root" "$@"
"""
# False for a user who is root only in a namespace, which has no other user.
HAS_USERS = Path("/proc/self/uid_map").read_text().split()[2] != "1"


def give(path, user, group, mode):
    if HAS_USERS:
        os.chown(path, user, group)
    path.chmod(mode)


class Root:
    """The files that containers share."""

    def __init__(self, path, programs):
        self.path = path
        for folder in "proc", "etc", "opt":
            (path / folder).mkdir(parents=True)
        for link in "bin", "lib", "lib64":
            (path / link).symlink_to(f"usr/{link}")
        for program in programs:
            shutil.copy(program, path / "opt")
            (path / "opt" / program.name).chmod(0o755)
        (path / "etc/nsswitch.conf").write_text("hosts: files\n")
        (path / "etc/host.conf").write_text("multi on\n")
        self.set_names([])

    def set_names(self, pairs):
        new = self.path / "etc/hosts.new"
        new.write_text("".join(f"{address} {name}\n" for name, address in pairs))
        new.rename(self.path / "etc/hosts")

    def start(self, inside, command, mounts=(), user=None, env=None, **popen):
        """mounts: pairs of a folder and its place. user: numbers of user and group."""
        mounts = [("/usr", "/usr"), ("/dev", "/dev"), *mounts]
        ids = [f"--reuid={user[0]}", f"--regid={user[1]}", "--clear-groups"] if user else []
        return subprocess.Popen(
            ["setpriv", "--pdeathsig=KILL", *inside, "unshare", "--mount", "--pid", "--kill-child",
             "sh", "-c", ENTER, "sh", self.path, *(path for pair in mounts for path in pair), "--",
             "setpriv", "--pdeathsig=keep", "--no-new-privs", *(ids if HAS_USERS else []),
             *command], env={"PATH": "/opt:/usr/bin:/usr/sbin", **(env or {})}, text=True, **popen)


def first_process(process):
    """Its id out here, or None before the container has one."""
    for stat in Path("/proc").glob("[0-9]*/stat"):
        try:
            if int(stat.read_text().rpartition(")")[2].split()[1]) == process.pid:
                return int(stat.parent.name)
        except OSError:
            pass  # it has ended
    return None


def output_of(process):
    out, err = process.communicate(timeout=START_S)
    return subprocess.CompletedProcess(process.args, process.returncode, out, err)


class Container:
    """A node. It keeps its volume when it is started again."""

    def __init__(self, root, network, index, folder, **how):
        self.root, self.network, self.how = root, network, how
        self.inside, self.address = network.inside(index), network.hosts[index]
        self.log = folder / "log"
        self.process = None

    def start(self):
        with open(self.log, "a") as log:
            self.process = self.root.start(self.inside, **self.how, stdin=subprocess.DEVNULL,
                                           stdout=log, stderr=log)

    def check_runs(self):
        check(self.process.poll() is None, f"quoitd has ended:\n{self.log.read_text()}")

    def stop(self):
        self.check_runs()
        os.kill(first_process(self.process), signal.SIGTERM)
        equal(self.process.wait(START_S), 0, "exit status")

    def kill(self):
        if self.process and self.process.poll() is None:
            os.kill(first_process(self.process) or self.process.pid, signal.SIGKILL)
            self.process.wait()

    def move_to(self, number):
        """Gives it this address in place of its own. All forget who had that address before."""
        self.address = f"{PREFIX}{number}"
        run(*self.inside, "ip", "address", "flush", "dev", "eth0")
        run(*self.inside, "ip", "address", "add", f"{self.address}/24", "dev", "eth0")
        for inside in [[], *map(self.network.inside, range(len(self.network.hosts)))]:
            run(*inside, "ip", "neighbour", "flush", "to", self.address)
