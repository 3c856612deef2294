#!/usr/bin/python3
"""quoit.testing and its pytest fixture, as `meson install` delivers them.

    test_python_testing.py QUOITD QUOIT [NAME...]        prints TAP
"""

import importlib.metadata
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import rig  # noqa: F401
from harness import START_S, check, equal, has, main, wait_until

QUOITD, QUOIT = (Path(a).resolve() for a in sys.argv[1:3])
TEMPORARY = tempfile.TemporaryDirectory(prefix="quoit-testing-")
SCRATCH = Path(TEMPORARY.name)
NODES = SCRATCH / "a $folder's name"  # TMPDIR of the programs
NODES.mkdir()
subprocess.run(["meson", "install", "-C", QUOIT.parents[1], "--no-rebuild", "--quiet", "--destdir",
                SCRATCH / "root", "--tags", "runtime,python-runtime"], check=True)
SITE = next(SCRATCH.rglob("quoit-*.dist-info")).parent
ENV = {"PATH": str(QUOITD.parent), "TMPDIR": str(NODES), "PYTHONPATH": str(SITE),
       "LD_LIBRARY_PATH": str(next(SCRATCH.rglob("libquoit.so.0*")).parent)}
IMPORTS = "import os, sys, quoit, quoit.testing; from quoit.testing import TemporaryNode\n"


def start(*arguments, **env):
    return subprocess.Popen([sys.executable, "-W", "error", *arguments], cwd=SCRATCH, text=True,
                            env={**ENV, **env}, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, start_new_session=True)


def left():
    """Folders of nodes, and processes that name their place."""
    found = list(NODES.iterdir())
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            found += [path] if os.fsencode(NODES) in path.read_bytes() else []
        except OSError:  # it has ended
            pass
    return found


def run(program, **env):
    """What the program prints. It must end well, and leave nothing."""
    process = start("-c", IMPORTS + program, **env)
    told = process.communicate(timeout=START_S)[0]
    equal(process.returncode, 0, f"exit status, after {told}")
    equal(left(), [], "left behind")
    return told


def a_node_is_ready_for_everything_at_once():
    equal(run("""
with TemporaryNode() as node, quoit.connect(node.endpoints) as db:
    print(db.create_bucket("bank", kind="strong").add("account", 30))
    db.put("large", bytes(8 << 20), ttl=3600)
    print(len(db.get("large")), db.get_record("large").ttl is not None)
print("a bucket was created" in node.log, "pytest" in sys.modules)
node.close()
""", QUOIT_ENDPOINTS="127.0.0.1:1", QUOIT_TLS=str(SCRATCH / "none"), QUOIT_BUCKET="other"),
          "30\n8388608 True\nTrue False\n")


def nodes_are_apart_and_outlive_the_thread_that_started_them():
    equal(run("""
import asyncio, quoit.aio
async def use(number):
    with await asyncio.to_thread(TemporaryNode, "--log-format=json") as node:
        async with quoit.aio.connect(node.endpoints) as db:
            await db.put(str(number), "x")
            return [await db.get(key) for key in "01"]
async def both():
    return await asyncio.gather(use(0), use(1))
print(asyncio.run(both()))
"""), "[[b'x', None], [None, b'x']]\n")


def a_fork_neither_ends_the_node_nor_keeps_it():
    equal(run("""
with TemporaryNode() as node:
    if os.fork() == 0:
        node.close()
        os._exit(0)
    os.wait()
    with quoit.connect(node.endpoints) as db:
        print(db.get("absent"))
    reader, writer = os.pipe()
    if os.fork() == 0:
        os.close(writer)
        os.read(reader, 1)
        os._exit(0)
print(os.listdir(os.environ["TMPDIR"]))
os.close(writer)
os.wait()
"""), "None\n[]\n")


def nothing_is_left_when_the_tests_are_killed():
    with start("-c", IMPORTS + "node = TemporaryNode(); print(flush=True); input()") as process:
        equal(process.stdout.readline(), "\n")
        equal(len(left()), 3, "folder, quoitd and its shell")
        os.killpg(process.pid, signal.SIGKILL)
    wait_until("the node and its folder are gone", lambda: not left())


def a_start_that_fails_says_why():
    trial = "try: TemporaryNode('--map-size=1')\nexcept {} as error: print(error)"
    told = run(trial.format("RuntimeError"))
    has(told, 'quoitd did not start (exit status 2):\nquoitd: --map-size: "1": a size from')
    # This machine may have the package.
    told = run("quoit.testing._FOLDERS.clear()\n" + trial.format("FileNotFoundError"),
               PATH=str(SCRATCH))
    has(told, "Install the Debian package quoit-server")


def pytest_finds_the_fixture_and_each_test_has_its_own_node():
    (SCRATCH / "test_shop.py").write_text("""
import pytest, quoit

@pytest.mark.parametrize("number", range(3))
def test_empty(quoit_node, number):
    with quoit.connect(quoit_node.endpoints) as db:
        assert db.get("seen") is None
        db.put("seen", "yes")

def test_wrong(quoit_node):
    assert False
""")
    process = start("-W", "default", "-m", "pytest", "-n", "2", "--basetemp", SCRATCH / "pytest",
                    "test_shop.py")
    told = process.communicate(timeout=START_S)[0]
    has(told, "1 failed, 3 passed")
    equal(told.count('msg="quoitd: starting"'), 1, "logs of nodes in the report")
    equal(left(), [], "left behind")


def the_metadata_has_the_version_of_the_package():
    found, = importlib.metadata.distributions(name="quoit", path=[str(SITE)])
    equal(run("print(quoit.__version__)"), found.version + "\n")
    source = Path(__file__).resolve().parents[3] / "client/python/quoit"
    for path in [*source.glob("*.py*"), source / "py.typed"]:
        check((SITE / "quoit" / path.name).is_file(), f"{path.name} is not installed")


if __name__ == "__main__":
    main([a_node_is_ready_for_everything_at_once,
          nodes_are_apart_and_outlive_the_thread_that_started_them,
          a_fork_neither_ends_the_node_nor_keeps_it, nothing_is_left_when_the_tests_are_killed,
          a_start_that_fails_says_why, pytest_finds_the_fixture_and_each_test_has_its_own_node,
          the_metadata_has_the_version_of_the_package], sys.argv[3:])
