"""The build backend (PEP 517) that pip calls: meson builds and installs, and this packs a wheel.

    quoit_wheel.py FOLDER        the same without pip, for distribution: it needs every licence text

It needs only Python's standard library, so it works in any venv and without an index.
"""

import base64
import hashlib
import os
import shlex
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import zipfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parents[2]

# What the build needs, and the Debian package that has it.
PROGRAMS = {shlex.split(os.environ.get("CC") or "cc")[0]: "build-essential", "meson": "meson",
            "ninja": "ninja-build", "pkg-config": "pkg-config", "protoc": "protobuf-compiler",
            "protoc-gen-c": "protobuf-c-compiler"}
LINKED_IN = {"libuv-static": "libuv1-dev", "libprotobuf-c": "libprotobuf-c-dev",
             "libmurmurhash": "libmurmurhash-dev"}
LIBRARIES = {**LINKED_IN, "openssl": "libssl-dev", "python3": "python3-dev",
             "sqlite3": "libsqlite3-dev"}

# Of each library in the extension: its project's name, its licence, and its home.
UPSTREAM = {"libuv-static": ("libuv", "MIT", "https://github.com/libuv/libuv"),
            "libprotobuf-c": ("protobuf-c", "BSD-2-Clause",
                              "https://github.com/protobuf-c/protobuf-c"),
            "libmurmurhash": ("libmurmurhash", "public domain",
                              "https://github.com/kloetzl/libmurmurhash")}
# Where distributions, and `make install`, put the texts of licences.
SHARED = [Path("/usr/share"), Path("/usr/local/share")]

# The stable ABI of Python 3.11. Not manylinux, whose wheels may not use the system's OpenSSL.
TAG = "cp311-abi3-" + sysconfig.get_platform().replace("-", "_")


class UnsupportedOperation(Exception):
    """PEP 517 gives this name to the refusal of a source distribution."""


def environment() -> dict[str, str]:
    # pip's PYTHONPATH would hide meson's own modules from it.
    env = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    # A Python that is not the system's has its headers elsewhere.
    folders = [env.get("PKG_CONFIG_PATH"), sysconfig.get_config_var("LIBPC")]
    return {**env, "PKG_CONFIG_PATH": os.pathsep.join(filter(None, folders))}


def version_of(library: str) -> str:
    """Empty if the library's headers, or pkg-config, are missing."""
    if not shutil.which("pkg-config"):
        return ""
    return subprocess.run(["pkg-config", "--modversion", library], env=environment(),
                          capture_output=True, text=True).stdout.strip()


def check_machine() -> None:
    if sys.platform != "linux" or sys.version_info < (3, 11):
        sys.exit("quoit needs Linux, and Python 3.11 or later.")
    if not (SOURCE / "proto").is_dir():
        sys.exit("quoit's Python package is built from the whole repository, not from a copy of "
                 "client/python alone.")
    missing = [package for name, package in PROGRAMS.items() if not shutil.which(name)]
    missing += [package for name, package in LIBRARIES.items() if not version_of(name)]
    if missing:
        sys.exit("quoit is compiled from C, and tools or headers for that are missing. Install "
                 "them; on Debian 12, as root:\n"
                 f"  apt-get install --no-install-recommends {' '.join(missing)}")


def meson(*arguments: str | Path) -> None:
    if subprocess.run(["meson", *arguments], env=environment()).returncode != 0:
        sys.exit(f"quoit was not built: meson {arguments[0]} has failed, and says why above.")


def licence_file(library: str) -> Path | None:
    name = UPSTREAM[library][0]
    patterns = [f"doc/{LINKED_IN[library]}/copyright", f"licenses/{name}/*", f"doc/{name}/LICENSE*"]
    return next((path for pattern in patterns for folder in SHARED
                 for path in sorted(folder.glob(pattern)) if path.is_file()), None)


def licence_text(library: str) -> bytes:
    """Where the system has none, as in an image without documentation, a note stands in for it."""
    if path := licence_file(library):
        return path.read_bytes()
    name, licence, home = UPSTREAM[library]
    note = (f"This wheel contains {name} ({licence}), whose licence text was not on the machine "
            f"that built it. Add that text before you distribute the wheel: {home}\n")
    print("warning:", note, end="", file=sys.stderr)
    return note.encode()


def licences() -> dict[str, bytes]:
    """Ours, and that of each library in the extension, under its name and version."""
    found = {"LICENSE": (SOURCE / "LICENSE").read_bytes()}
    for library in LINKED_IN:
        found[f"{library.removesuffix('-static')}-{version_of(library)}"] = licence_text(library)
    return found


def installed() -> dict[str, bytes]:
    """The files of the package and its metadata, by their paths in the wheel."""
    with tempfile.TemporaryDirectory(prefix="quoit-wheel-") as work:
        build, stage = Path(work, "build"), Path(work, "stage")
        meson("setup", "--native-file", HERE / "wheel.ini", build, SOURCE)
        meson("install", "-C", build, "--quiet", "--tags", "python-runtime", "--destdir", stage)
        site = next(stage.rglob("*.dist-info")).parent
        return {str(path.relative_to(site)): path.read_bytes()
                for path in sorted(site.rglob("*")) if path.is_file()}


def record_line(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{name},sha256={digest},{len(content)}\n"


def build_wheel(wheel_directory: str, config_settings: object = None,
                metadata_directory: object = None) -> str:
    check_machine()
    credits = licences()
    files = installed()
    info = next(name for name in files if name.endswith(".dist-info/METADATA")).split("/")[0]
    files |= {f"{info}/licenses/{name}": text for name, text in credits.items()}
    files[f"{info}/WHEEL"] = ("Wheel-Version: 1.0\nGenerator: quoit_wheel\n"
                              f"Root-Is-Purelib: false\nTag: {TAG}\n").encode()
    record = "".join(record_line(*file) for file in files.items()) + f"{info}/RECORD,,\n"
    files[f"{info}/RECORD"] = record.encode()
    wheel = Path(wheel_directory, f"{info.removesuffix('.dist-info')}-{TAG}.whl")
    with zipfile.ZipFile(wheel, "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = 0o100644 << 16  # a regular file that all may read
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return wheel.name


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    raise UnsupportedOperation("quoit's source is its repository: build a wheel from that")


if __name__ == "__main__":
    if lacking := [package for name, package in LINKED_IN.items() if not licence_file(name)]:
        sys.exit("A wheel for distribution must hold the licences of its libraries. Install these "
                 f"packages with their documentation: {' '.join(lacking)}")
    print(build_wheel(sys.argv[1]))
