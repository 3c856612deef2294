#!/usr/bin/python3
"""`quoit dev` serves at once, passes on its command's end, and leaves nothing behind.

    test_dev.py QUOITD QUOIT [CASE...]       prints TAP
"""

import contextlib
import json
import os
import signal
import subprocess
import sys
import urllib.request
from pathlib import Path

import rig
from harness import START_S, check, equal, has, main, wait_until
from terminal import CTRL_C, Terminal

QUOIT = str(Path(sys.argv[2]).resolve())
DISK_BYTES_MAX = 30_000_000
SCHEMA = """buckets:
  shop:
    kind: strong
    by: list
    on: eu
    replicas: 5
    indexes:
      by_total: {path: _key, order-by: total, global: true}
"""


def processes_of(folder):
    """All that have inherited the test's TMPDIR."""
    found = []
    for path in Path("/proc").glob("[0-9]*/environ"):
        with contextlib.suppress(OSError):
            found += [int(path.parent.name)] * (f"TMPDIR={folder}\0".encode() in path.read_bytes())
    return found


@contextlib.contextmanager
def nothing_left(waits=False):
    folder = rig.scratch() / "tmp"
    folder.mkdir()
    yield folder
    if waits:
        wait_until("all is gone", lambda: not processes_of(folder) and not os.listdir(folder))
    equal((processes_of(folder), os.listdir(folder)), ([], []), "what is left")


def dev(folder, *words, code=0, **env):
    p = subprocess.run([QUOIT, "dev", *words], capture_output=True, text=True, timeout=START_S,
                       env={**rig.ENV, "TMPDIR": str(folder), **env})
    equal(p.returncode, code, f"it said {p.stdout + p.stderr}; exit code")
    return p


@contextlib.contextmanager
def running(folder, *words):
    with subprocess.Popen([QUOIT, "dev", "-o", "json", *words], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, start_new_session=True,
                          env={**rig.ENV, "TMPDIR": str(folder)}) as p:
        try:
            yield p, json.loads(p.stdout.readline())
            p.wait(START_S)
        finally:
            p.kill()


def a_command_gets_all_three_ports_and_the_schema():
    script = f"""set -e
        curl -sf $QUOIT_GATEWAY/v1/buckets/shop/keys/a:n/increment -H 'Idempotency-Key: 1' \\
            -H 'Content-Type: application/json' -d '' >/dev/null
        redis-cli -u $REDIS_URL set k 2
        {QUOIT} put k v
        {QUOIT} get -b shop a:n; {QUOIT} get -b redis k
        {QUOIT} query -q "SELECT _key FROM shop USE INDEX (by_total) WHERE _key = 'no'"
        exit 42"""
    with nothing_left() as folder:
        (folder.parent / "quoit.yaml").write_text(SCHEMA)
        p = dev(folder, "--schema", folder.parent / "quoit.yaml", "--", "sh", "-c", script, code=42,
                QUOIT_TLS="/of/production", QUOIT_ENDPOINTS="127.0.0.1:1",
                QUOIT_BUCKET="of-production")
        equal(p.stdout, "OK\n12")
        has(p.stderr, "ignores the pins and replicas of shop.")
        has(p.stderr, "export QUOIT_GATEWAY=http://127.0.0.1:")


def it_takes_little_disk_whatever_passes_through():
    with nothing_left() as folder, running(folder) as (p, told):
        def put(value):
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            opener.open(urllib.request.Request(
                told["gateway"] + "/v1/buckets/default/keys/k", value, method="PUT")).close()

        def disk_bytes(place):
            return sum(file.stat().st_blocks * 512 for file in place.rglob("*"))
        for i in range(200):
            put(bytes([i]) * 200_000)
        log = Path(told["directory"]) / "data/store/log"
        check(disk_bytes(folder) < DISK_BYTES_MAX, f"it takes {disk_bytes(folder)} bytes")
        for i in range(4):
            put(bytes([i]) * (8 << 20))
        equal(disk_bytes(log), 24 << 20, "the log")
        p.terminate()
    equal(p.returncode, 0)


def a_failed_start_runs_no_command():
    with nothing_left() as folder:
        (folder.parent / "quoit.yaml").write_text("buckets:\n  shop: {knd: strong}\n")
        touch = ["--", "touch", folder / "ran"]
        has(dev(folder, "--schema", folder.parent / "quoit.yaml", *touch, code=2).stderr,
            "quoit.yaml:2: unknown key")
        has(dev(folder, "--listen", "0.0.0.0:0", *touch, code=1).stderr, "gateway has ended")
        has(dev(folder / "none", *touch, code=1).stderr, "cannot create a directory")
        has(dev(folder, "--", "no-such-program", code=127).stderr, "command not found")
        has(dev(folder, "true", code=2).stderr, "`--`")


def ctrl_c_lets_the_command_clean_up_with_the_cluster():
    script = f"trap '{QUOIT} put k v && exit 7' INT; echo started; while :; do sleep 0.1; done"
    for words, code in (["--", "sh", "-c", script], 7), ([], 0):
        with nothing_left() as folder, Terminal([QUOIT, "dev", *words], TMPDIR=folder) as terminal:
            terminal.until(b"started|Ctrl-C")
            terminal.type(CTRL_C)
            equal(terminal.process.wait(START_S), code)


def no_signal_leaves_anything_behind():
    for number, send in (signal.SIGTERM, os.kill), (signal.SIGKILL, os.kill), \
            (signal.SIGKILL, os.killpg):
        with nothing_left(waits=number == signal.SIGKILL) as folder:
            with running(folder, "--", "sh", "-c", "echo; exec sleep 1000") as (p, _):
                p.stdout.readline()
                send(p.pid, number)
            equal(p.returncode, 128 + number if number == signal.SIGTERM else -number)


def a_second_sigterm_kills_the_command_and_its_children():
    stubborn = "trap 'echo no' TERM; sh -c 'echo; sleep 1000; :' & while :; do wait; done"
    with nothing_left() as folder, running(folder, "--", "sh", "-c", stubborn) as (p, _):
        for _ in range(2):
            p.stdout.readline()
            p.terminate()
    equal(p.returncode, 128 + signal.SIGKILL)


def a_node_that_dies_is_reported():
    with nothing_left() as folder, running(folder) as (p, _):
        node, = (pid for pid in processes_of(folder)
                 if b"--throwaway" in Path(f"/proc/{pid}/cmdline").read_bytes())
        os.kill(node, signal.SIGKILL)
        has(p.stdout.read(), "quoitd has ended")
    equal(p.returncode, 1)


if __name__ == "__main__":
    main([a_command_gets_all_three_ports_and_the_schema,
          it_takes_little_disk_whatever_passes_through,
          a_second_sigterm_kills_the_command_and_its_children,
          a_failed_start_runs_no_command, ctrl_c_lets_the_command_clean_up_with_the_cluster,
          no_signal_leaves_anything_behind, a_node_that_dies_is_reported], sys.argv[3:])
