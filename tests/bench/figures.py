#!/usr/bin/python3
"""figures: runs the benchmarks of PARTS, keeps their samples, and has page.py write the pages.

scripts/figures builds first, and explains the options. A part's samples are stored with its command
and with a digest of the setup: the machine, the product's binaries, and the versions of the other
stores. They stay valid as long as those are the same.
"""
import argparse
import contextlib
import hashlib
import json
import os
import platform
import re
import signal
import sqlite3
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, NamedTuple

import page
import servers
from samples import Series

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BUILD = ROOT / "build"
SAMPLES = HERE / "figures.json"
PRODUCT = "server/quoitd", "client/quoit", "client/libquoit.so", "client/python/quoit/*.so"
ROUNDS_MIN = 3
RUN_S_MAX = 30 * 60  # of one run of a script
CLEAN_UP_S = 30


class Part(NamedTuple):
    arguments: str  # of the script that has the part's name
    quick: str      # more arguments, which override those
    n_runs: int = 1  # for a script whose run is one round


PARTS = {
    "compare": Part("--rounds 5 --seconds 0.7", "--rounds 2 --seconds 0.2 --keys 5000"),
    "strong": Part("--rounds 5 --faults 5", "--rounds 2 --faults 1 --keys 1000"),
    "strong_cost": Part("--rounds 5 --only put across ten hundred", "--rounds 1"),
    "redis_door": Part("--rounds 5", "--rounds 2 --seconds 0.2 --keys 5000"),
    "python_client": Part("--rounds 7", "--rounds 2"),
    "gateway": Part("--rounds 5", "--rounds 1 --flood-rounds 1 --connections 3"),
    "tls": Part("--rounds 5", "--rounds 1 --keys 5000"),
    "workers": Part("--rounds 5", "--rounds 1 --seconds 0.2"),
    "overload": Part("--seconds 3", "--seconds 1", 3),
    "background": Part("--rounds 3 --only query global all", "--rounds 1 --records 40000"),
    "cold": Part("--rounds 5", "--rounds 1 --records 40000"),
    "bigdata": Part("--megabytes 400", "--megabytes 100", 3),
    "capacity": Part("--megabytes 200", "--megabytes 2", 3),
    "queries": Part("--rounds 3 --records 500000", "--rounds 1 --records 20000"),
    "feed": Part("--rounds 3 --records 500000", "--rounds 1 --records 20000 --buckets 9"),
    "regions": Part("", "", 3),
    "mirror": Part("--seconds 8", "--seconds 2", 3),
    "moves": Part("--keys 300000", "--keys 20000", 3),
    "repair": Part("--keys 200000 --only missed", "--keys 10000", 3),
    "scale": Part("--nodes 3,30 --idle 6", "--idle 1 --keys 500", 3),
}


def command_of(name: str, is_quick: bool) -> str:
    return " ".join([f"{name}.py", *PARTS[name].arguments.split(),
                     *PARTS[name].quick.split() * is_quick])


def digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:12]


def version_of(program: object) -> str:
    return re.findall(r"\d+\.\d+\.\d+", servers.run([str(program), "--version"]))[0]


def find_setup() -> dict[str, str]:
    """All that the figures depend on. The templates can print each entry."""
    options = {option["name"]: option["value"] for option in
               json.loads((BUILD / "meson-info/intro-buildoptions.json").read_text())}
    if options["b_pgo"] != "off" or options["b_sanitize"] not in ("none", []):
        sys.exit("figures: the build has profile-guided optimization or a sanitizer")
    marks = servers.run(["readelf", "-p", ".comment", str(BUILD / PRODUCT[0])])
    compiler = max(re.findall(r"(GCC|clang)(?:: \(.*\)| version) ([\d.]+)", marks))  # clang first
    models = re.findall(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    memory_bytes = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return {
        "cpu": models[0] if models else platform.machine(),
        "cores": str(len(os.sched_getaffinity(0))), "memory_gib": str(memory_bytes >> 30),
        "kernel": re.findall(r"\d+\.\d+", platform.release())[0],
        "version": version_of(BUILD / PRODUCT[0]),
        "binaries": digest(b"".join(next(BUILD.glob(name)).read_bytes() for name in PRODUCT)),
        "compiler": " ".join(compiler),
        "options": " ".join(f"-D{name}={str(options[name]).lower()}"
                            for name in ("buildtype", "b_lto", "b_ndebug")),
        **{store: version_of(servers.program(store)) for store in servers.PROGRAMS},
        "sqlite": sqlite3.sqlite_version}


def find_commit() -> str:
    """The last one that changed the product, so that rewording a page does not move it."""
    git, paths = ["git", "-C", str(ROOT)], "-- client proto server storage meson.build :!*.md"
    return (servers.run([*git, "log", "-1", "--format=%h", *paths.split()]).strip() +
            "-dirty" * bool(servers.run([*git, "status", "--porcelain", *paths.split()])))


def run_script(command: str, log: Path) -> Series:
    """Nothing that the script has started is left running, even if it fails or hangs."""
    samples = log.with_suffix(".json")
    with open(log, "a") as output, subprocess.Popen(
            [sys.executable, "-B", *f"tests/bench/{command}".split()], cwd=ROOT, process_group=0,
            env=os.environ | {"QUOIT_SAMPLES": str(samples)}, stdin=subprocess.DEVNULL,
            stdout=output, stderr=output) as script:
        try:
            if script.wait(RUN_S_MAX):
                raise subprocess.CalledProcessError(script.returncode, command)
        finally:
            script.send_signal(signal.SIGINT)
            with contextlib.suppress(subprocess.TimeoutExpired):
                script.wait(CLEAN_UP_S)
            with contextlib.suppress(ProcessLookupError):
                os.killpg(script.pid, signal.SIGKILL)
    found: Series = json.loads(samples.read_text())
    samples.unlink()
    return found


def run_part(name: str, is_quick: bool, log: Path) -> Series:
    log.write_text("")
    series: Series = {}
    for _ in range(1 if is_quick else PARTS[name].n_runs):
        os.sync()  # what the last script wrote must not slow this one
        for key, values in run_script(command_of(name, is_quick), log).items():
            series.setdefault(key, []).extend(values)
    return series


def save(run: dict[str, Any], path: Path) -> None:
    """The samples of a figure and an arm take one line."""
    text = json.dumps(run, indent=1, sort_keys=True)
    path.write_text(re.sub(r"\[[^]]*]", lambda found: "".join(found[0].split()), text) + "\n")


def setup_digest(run: dict[str, Any]) -> str:
    return digest(json.dumps(run["setup"], sort_keys=True).encode())


def outdated(run: dict[str, Any], is_quick: bool = False) -> list[str]:
    """The parts without samples, or with those of another command, build or machine."""
    return [name for name in PARTS if not (part := run["parts"].get(name)) or
            (part["command"], part["setup"]) != (command_of(name, is_quick), setup_digest(run))]


def pages_of(run: dict[str, Any], is_quick: bool = False) -> dict[str, str]:
    """The text of each file that shows figures, by its path. Raises page.Refused."""
    if names := outdated(run, is_quick):
        raise page.Refused(f"no samples of this build, machine and command: {' '.join(names)}")
    series = {f"{name}.{key}": values for name in PARTS
              for key, values in run["parts"][name]["samples"].items()}
    if not is_quick and (few := [key for key in series if len(series[key]) < ROUNDS_MIN]):
        raise page.Refused(f"fewer than {ROUNDS_MIN} rounds: {', '.join(few)}")
    return page.files(ROOT, series, run["setup"] | {"commit": run["commit"]})


def measure(run: dict[str, Any], path: Path, logs: Path, args: argparse.Namespace) -> None:
    run |= {"setup": find_setup(), "commit": find_commit()}
    names, began = args.only or outdated(run, args.quick), time.monotonic()
    for i, name in enumerate(names, 1):
        print(f"{i:2}/{len(names)} {name:14}", end="", flush=True)
        log, part_began, failure = logs / f"{name}.log", time.monotonic(), ""
        try:
            run["parts"][name] = {"command": command_of(name, args.quick),
                                  "setup": setup_digest(run),
                                  "samples": run_part(name, args.quick, log)}
        except subprocess.SubprocessError as error:
            run["parts"].pop(name, None)
            failure = f"  FAILED, see {log}: {error}"
        if find_setup() != run["setup"]:
            sys.exit("figures: the build has changed during the run")
        save(run, path)
        print(f"{time.monotonic() - part_began:5.0f} s, "
              f"{(time.monotonic() - began) / 60:3.0f} min in all{failure}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/figures")
    parser.add_argument("--only", nargs="+", choices=PARTS, metavar="PART")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--write", action="store_true")
    args = parser.parse_args()
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's & would have it ignored
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    logs = BUILD / "figures" / ("quick" if args.quick else "")
    logs.mkdir(parents=True, exist_ok=True)
    path = logs / SAMPLES.name if args.quick else SAMPLES
    run = json.loads(path.read_text()) if path.exists() else {"parts": {}}
    if not args.write:
        measure(run, path, logs, args)
    try:
        files = pages_of(run, args.quick)
    except page.Refused as refusal:
        sys.exit(f"figures: the pages were not written: {refusal}")
    for name, text in files.items():
        target = logs / Path(name).name if args.quick else ROOT / name
        target.write_text(text, encoding="utf-8")
        print(f"wrote {target}")


if __name__ == "__main__":
    main()
