#!/usr/bin/python3
"""releases: earlier versions of quoit, built from the history of this repository.

    releases.py SOURCE BUILD [VERSION...]       builds them into BUILD/releases, and prints TAP

    old = RELEASES[0].build(a folder that outlives the test)
    old.quoitd, old.quoit, old.libquoit, old.python, old.source    paths

What a release promised, later versions keep (test_promise.py). To hold them to the promise of one
more, add its line to RELEASES, and to the suite `promise` in meson.build.

A build is kept in a folder named after the commit. It gets that name only when it is complete, so
an interrupted build is begun anew. One process builds a release; others that need it wait.
"""

import contextlib
import dataclasses
import fcntl
import os
import shutil
import subprocess
import sys
from pathlib import Path

import rig  # noqa: F401
from harness import Skip, check, run_all

ROOT = Path(__file__).resolve().parents[3]


class Programs:
    """What a build has made, and the tree that it was made from."""

    def __init__(self, source, build):
        self.source = source
        self.quoitd, self.quoit = build / "server/quoitd", build / "client/quoit"
        self.libquoit = build / "client/libquoit.so"
        self.python = build / "client/python"  # for PYTHONPATH


@dataclasses.dataclass(frozen=True)
class Release:
    version: str  # as in its meson.build
    commit: str  # all 40 digits
    level: int  # the highest that it knows

    def build(self, cache):
        """Builds it unless that was done before. Skip: its commit is not here."""
        cache.mkdir(parents=True, exist_ok=True)
        kept = cache / self.commit
        with locked(cache / f"{self.version}.lock") as lock:
            if not kept.is_dir():
                require_history(self)
                unfinished = cache / f"{self.version}.unfinished"
                shutil.rmtree(unfinished, ignore_errors=True)
                unpack(self.commit, unfinished / "source")
                compile_in(unfinished, self.version, lock)
                unfinished.rename(kept)
        return Programs(kept / "source", kept / "build")


@contextlib.contextmanager
def locked(path):
    with open(path, "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield lock.fileno()


def git(*args):
    """Also in a repository of another user, as continuous integration has it."""
    return subprocess.run(["git", "-c", f"safe.directory={ROOT}", "-C", str(ROOT), *args],
                          capture_output=True, check=False)


def require_history(release):
    if not (ROOT / ".git").exists() or not shutil.which("git"):
        raise Skip(f"{release.version} is built from the git history, which is not here")
    shallow = git("rev-parse", "--is-shallow-repository")
    check(shallow.returncode == 0, shallow.stderr.decode())
    if git("cat-file", "-e", release.commit + "^{commit}").returncode != 0:
        check(shallow.stdout.strip() == b"true", f"{release.commit} is not in this repository")
        raise Skip(f"{release.version} is not in this shallow clone: git fetch --unshallow")


def unpack(commit, folder):
    folder.mkdir(parents=True)
    archive = git("archive", commit)
    check(archive.returncode == 0, archive.stderr.decode())
    subprocess.run(["tar", "x", "-C", str(folder)], input=archive.stdout, check=True)


def compile_in(folder, version, lock):
    """Daemon, command, shared library and Python package, and nothing else. Optimizing would take
    longer than it saves. The compilers hold the lock as well, since they may outlive this
    process."""
    def run(*command):
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              pass_fds=[lock], check=False)
        check(done.returncode == 0, f"{' '.join(map(str, command))}:\n{done.stdout[-5000:]}")
    source, build = folder / "source", folder / "build"
    (source / "tests/meson.build").write_text("")  # its tests are slow to configure
    for test in source.glob("tests/e2e/**/test_python.py"):  # a read at one races with its put
        test.write_text(test.read_text().replace('* 8, consistency="one")', "* 8)"))
    run("meson", "setup", build, source, "-Doptimization=0", "-Ddebug=false")
    python = ["python"] if (build / "client/python/quoit").is_dir() else []
    run("ninja", "-C", build, "-j", str(len(os.sched_getaffinity(0))), "server/quoitd",
        "client/quoit", f"client/libquoit.so.{version}", *python)


RELEASES = [
    Release("0.1.0", "7d268df6d5c6ffaca9d4ca42548b0b53da8473ff", 1),
    Release("0.2.0", "6080d82e2b46c36451b74c1a8d7ce41cf3369dfe", 4),
    Release("0.3.0", "d54b8488f76e94211303238571aa0ea695924632", 5),
    Release("0.4.0", "9035002f8d744f6d5807a0945e5ab1128d95c7f4", 6),
]


def main():
    def case(release):
        def builds():
            release.build(Path(sys.argv[2]).resolve() / "releases")
        builds.__name__ = f"{release.version} builds"
        return builds
    known = {release.version: release for release in RELEASES}
    return run_all([case(known[version]) for version in sys.argv[3:] or known])


if __name__ == "__main__":
    sys.exit(main())
