"""backup_folder: reads the folder of a backup as docs/reference/file-formats.md describes it,
without the command; and runs the command step by step."""

import base64
import hashlib
import json
import os
import re
import signal
import subprocess

from harness import START_S, equal
from processes import need_strace
from terminal import CLEAN

SUM_HEAD = b',\n  "sha256": "'


def run_folder(folder, run):
    return folder / f"run-{run:06}"


def manifest(folder, run):
    text = (run_folder(folder, run) / "manifest.json").read_bytes()
    found = json.loads(text)
    equal(hashlib.sha256(text.rpartition(SUM_HEAD)[0]).hexdigest(), found["sha256"], "checksum")
    return found


def rewrite_manifest(folder, run, change):
    """With the right checksum."""
    found = manifest(folder, run)
    del found["sha256"]
    change(found)
    text = json.dumps(found).encode()[:-1]
    (run_folder(folder, run) / "manifest.json").write_bytes(
        text + SUM_HEAD + hashlib.sha256(text).hexdigest().encode() + b'"\n}\n')


def part(folder, run, bucket):
    return next(p for p in manifest(folder, run)["buckets"] if p["name"] == bucket)


def file_of(folder, run, bucket, which="lines"):
    return run_folder(folder, run) / part(folder, run, bucket)[which]["file"]


def member(line, name):
    if name + "_b64" in line:
        return base64.b64decode(line[name + "_b64"])
    return line.get(name, "").encode()


def lines(folder, run, bucket):
    told, packed = part(folder, run, bucket), file_of(folder, run, bucket).read_bytes()
    equal(hashlib.sha256(packed).hexdigest(), told["lines"]["sha256"], "checksum")
    text = subprocess.run(["zstd", "-dc"], input=packed, capture_output=True, check=True).stdout
    found = [json.loads(line) for line in text.split(b"\n")[:-1]]
    equal(len(found), told["puts"] + told["deletes"], "lines")
    return found


def apply(state, line):
    key = member(line, "key"), member(line, "sort_key")
    if line.get("deleted"):
        state.pop(key, None)
    else:
        state[key] = member(line, "value"), line.get("expires_ms")
    return state


def is_dropped(drop, key):
    key = key.partition(b":")[0] if drop["by_first_part"] else key
    return member(drop, "start") <= key and (not member(drop, "end") or key < member(drop, "end"))


def records(folder, run, bucket):
    """{(key, sort key): (value, expiry time)} as of that run."""
    told = part(folder, run, bucket)
    state = records(folder, told["parent"], bucket) if told["parent"] else {}
    for i, line in enumerate(lines(folder, run, bucket) + [None]):
        for drop in told["drops"]:
            if drop["lines_before"] == i:
                state = {k: v for k, v in state.items() if not is_dropped(drop, k[0])}
        if line:
            apply(state, line)
    return state


def all_files(folder):
    """{path: bytes, or None for a folder}"""
    return {str(p.relative_to(folder)): p.read_bytes() if p.is_file() else None
            for p in folder.rglob("*")}


def stepped(command, at_sync=None, inject="fsync:signal=STOP"):
    """Runs the command, and stops it after each sync, for at_sync(name of the file or folder). That
    may return a signal for the command. Returns the ended process with `steps`: the names that it
    has synced, and "rename"."""
    need_strace()
    reading, writing = os.pipe()
    env = {**CLEAN, "ASAN_OPTIONS": "detect_leaks=0"}  # that check cannot run under a tracer
    steps = []
    with subprocess.Popen(["strace", "-f", "-y", "-o", f"/dev/fd/{writing}", "-e",
                           "trace=/^(fsync|mkdir|rename)", "-e", "inject=" + inject, *command],
                          pass_fds=[writing], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          text=True, env=env, start_new_session=True) as p, open(reading) as trace:
        os.close(writing)
        try:
            syncing = None
            for line in trace:
                pid = int(line.split()[0])
                if synced := re.search(r"fsync\(\d+<.*/([^/]*)>", line):
                    steps.append(synced[1])
                    syncing = pid
                elif re.search(r" rename\w*\(", line):
                    steps.append("rename")
                elif "stopped by SIGSTOP" in line and pid == syncing:
                    syncing, number = None, at_sync(steps[-1]) if at_sync else None
                    if number == signal.SIGKILL:  # strace too: it may fail over dying threads
                        os.killpg(p.pid, number)
                        break
                    if number:
                        os.kill(pid, number)
                    os.kill(pid, signal.SIGCONT)
            out, err = p.communicate(timeout=START_S)
        except BaseException:
            os.killpg(p.pid, signal.SIGKILL)
            raise
    ended = subprocess.CompletedProcess(command, p.returncode, out, err)
    ended.steps = steps
    return ended
