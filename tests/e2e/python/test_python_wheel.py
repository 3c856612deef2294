#!/usr/bin/python3
"""The wheel: pip builds and installs it in a plain venv, without an index.

    test_python_wheel.py QUOITD [NAME...]        prints TAP

`scripts/package-check --pip` tries it, and the git URL, in a bare root.
"""

import contextlib
import functools
import io
import os
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

import rig  # noqa: F401
from harness import check, equal, has, main

QUOITD = Path(sys.argv[1]).resolve()
SOURCE = Path(__file__).resolve().parents[3]
TEMPORARY = tempfile.TemporaryDirectory(prefix="quoit-wheel-test-")
SCRATCH = Path(TEMPORARY.name)
TREE = SCRATCH / "my source"
PYTHON = SCRATCH / "venv/bin/python"


def output(*command, status=0, **env):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          cwd=SCRATCH, env={**os.environ, **env})
    equal(done.returncode, status, f"exit status of {command}, after {done.stdout}")
    return done.stdout


def pip(verb, *arguments, **how):
    return output(PYTHON, "-m", "pip", "--isolated", verb, "--no-index", "--no-cache-dir",
                  *arguments, **how)


@functools.cache
def package():
    """In a copy of the tree that lacks the server."""
    for name in ("client", "proto"):
        shutil.copytree(SOURCE / name, TREE / name)
    for name in ("meson.build", "LICENSE"):
        shutil.copy(SOURCE / name, TREE)
    output(sys.executable, "-m", "venv", PYTHON.parents[1])
    return TREE / "client/python"


@functools.cache
def wheel():
    pip("wheel", package())
    found, = SCRATCH.glob("quoit-*-cp311-abi3-linux_*.whl")
    pip("install", found)
    return found


def it_works_beside_another_libuv():
    wheel()
    told = output(PYTHON, "-c", """
import ctypes
ctypes.CDLL("libuv.so.1", ctypes.RTLD_GLOBAL)
import quoit.testing
with quoit.testing.TemporaryNode() as node, quoit.connect(node.endpoints) as db:
    db.put("user:42", "Ada")
    print(db.get("user:42"), *db.query("SELECT upper(_key) FROM default"))
""", PATH=str(QUOITD.parent))
    equal(told, "b'Ada' ('USER:42',)\n")


def it_shares_only_libc_and_openssl_with_the_process():
    wheel()
    native, = SCRATCH.glob("venv/lib/**/quoit/_native*.so")
    dynamic = output("readelf", "-d", native)
    equal(sorted(re.findall(r"NEEDED.*\[(lib\w+)", dynamic)), ["libc", "libcrypto", "libssl"])
    check(not re.search("RUNPATH|RPATH|TEXTREL", dynamic), dynamic)
    equal(output("nm", "-D", "--defined-only", native).split()[2::3], ["PyInit__native"])
    equal(re.findall(r" U ((?:uv|quoit|protobuf|lmmh)_\w+)", output("nm", "-D", native)), [])


def it_has_the_licences_and_the_entry_point():
    with zipfile.ZipFile(wheel()) as archive:
        info = [name.split("/", 1)[1] for name in archive.namelist() if ".dist-info/" in name]
    equal(sorted(name.split("-")[0] for name in info),
          ["METADATA", "RECORD", "WHEEL", "entry_points.txt", "licenses/LICENSE",
           "licenses/libmurmurhash", "licenses/libprotobuf", "licenses/libuv"])


def licences_need_not_be_where_debian_has_them():
    (SCRATCH / "share/licenses/libuv").mkdir(parents=True)
    (SCRATCH / "share/licenses/libuv/LICENSE").write_text("as on Fedora")
    backend = runpy.run_path(SOURCE / "client/python/backend/quoit_wheel.py")
    backend["SHARED"][:] = [SCRATCH / "share"]
    with contextlib.redirect_stderr(io.StringIO()) as warned:
        found = {name.split("-")[0]: text for name, text in backend["licences"]().items()}
    equal(found["libuv"], b"as on Fedora")
    for said in found["libprotobuf"].decode(), warned.getvalue():
        has(said, "protobuf-c (BSD-2-Clause), whose licence text was not on the machine")


def what_the_build_lacks_is_named():
    told = pip("install", "--no-build-isolation", package(), status=1, PATH=str(SCRATCH))
    has(told, "apt-get install --no-install-recommends build-essential meson ")
    has(told, " libuv1-dev ")


if __name__ == "__main__":
    main([it_works_beside_another_libuv, it_shares_only_libc_and_openssl_with_the_process,
          it_has_the_licences_and_the_entry_point, licences_need_not_be_where_debian_has_them,
          what_the_build_lacks_is_named], sys.argv[2:])
