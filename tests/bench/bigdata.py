#!/usr/bin/python3
"""bigdata: inserts and overwrites with far more data than memory, beside Kvrocks if it is there.

Each store runs alone, in a memory cgroup below this script's own. It imports records with random
keys of 16 bytes, and then half of them again. Both sync what they acknowledge; Kvrocks gets 256
records in each MSET, and uses zstd on all levels. A user byte is a byte of a key or value.

    tests/bench/bigdata.py [--build build] [--directory /var/tmp] [--megabytes 400]
                           [--values json200,json1000,debian,random1000] [--memory 256]

`debian` is apt's list of packages as JSON, repeated as needed. It needs root, and cgroups v1, or
`--cgroup DIR` with a v2 group whose children have the memory controller.
"""
import argparse
import contextlib
import hashlib
import itertools
import json
import os
import random
import re
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import servers

KEY_BYTES = 16
BATCH = 256
KVROCKS = ["--rocksdb.write_options.sync", "yes", "--rocksdb.compression", "zstd",
           "--rocksdb.compression_start_level", "0", "--rocksdb.write_buffer_size", "32",
           "--rocksdb.max_write_buffer_number", "2", "--rocksdb.block_cache_size", "32"]
QUIET_S = 7  # longer than a memtable stays idle


# ---- the data


def generated(size: int, rng: random.Random) -> Iterator[bytes]:
    words = ["".join(rng.choices("etaoinshrdlu", k=rng.randint(3, 9))) for _ in range(2000)]
    weights = list(itertools.accumulate(1 / rank for rank in range(1, len(words) + 1)))
    while True:
        head = (f'{{"id":{rng.getrandbits(30)},"created":{1790000000 + rng.getrandbits(24)},'
                f'"status":"{rng.choice(("active", "pending", "closed"))}","text":"')
        text = " ".join(rng.choices(words, cum_weights=weights, k=size // 5))
        yield f'{head}{text[:size - len(head) - 2]}"}}'.encode()


def debian(rng: random.Random) -> Iterator[bytes]:
    packages = [json.dumps(dict(re.findall(r"^([\w-]+): (.*)", stanza, re.M))).encode()
                for stanza in servers.run(["apt-cache", "dumpavail"]).split("\n\n") if stanza]
    rng.shuffle(packages)
    return itertools.cycle(packages)


def values_of(kind: str, rng: random.Random) -> Iterator[bytes]:
    if kind == "debian":
        return debian(rng)
    size = int(re.sub(r"\D", "", kind))
    if kind.startswith("json"):
        return generated(size, rng)
    return (rng.randbytes(size) for _ in itertools.count())


class Input:
    """The same records in both stores' formats."""

    def __init__(self, stem: Path, values: Iterator[bytes], user_bytes: int) -> None:
        self.lines, self.commands = stem.with_suffix(".tsv"), stem.with_suffix(".resp")
        self.n = self.user_bytes = 0
        with open(self.lines, "wb") as lines, open(self.commands, "wb") as commands:
            while self.user_bytes < user_bytes:
                commands.write(b"*%d\r\n$4\r\nMSET\r\n" % (1 + 2 * BATCH))
                for value in itertools.islice(values, BATCH):
                    key = hashlib.md5(b"%d" % self.n).hexdigest()[:KEY_BYTES].encode()
                    commands.writelines(b"$%d\r\n%s\r\n" % (len(x), x) for x in (key, value))
                    lines.write(b"%s\t%s\n" % (key, escaped(value)))
                    self.n += 1
                    self.user_bytes += len(key) + len(value)


def escaped(value: bytes) -> bytes:
    return (value.replace(b"\\", b"\\\\").replace(b"\t", b"\\t").replace(b"\n", b"\\n")
            .replace(b"\r", b"\\r"))


# ---- a store in its cgroup


@contextlib.contextmanager
def memory_cgroup(args: argparse.Namespace) -> Iterator[Path]:
    own = re.search(r"^\d+:memory:/(.*)", Path("/proc/self/cgroup").read_text(), re.M)
    if not args.cgroup and not own:
        raise SystemExit("bigdata: this system has no cgroups v1; give --cgroup DIR")
    group = (args.cgroup or Path("/sys/fs/cgroup/memory", own[1] if own else "")) / "quoit-bigdata"
    group.mkdir()
    try:
        limit = "memory.max" if (group / "memory.max").exists() else "memory.limit_in_bytes"
        (group / limit).write_text(str(args.memory << 20))
        yield group
    finally:
        servers.stop_all()
        group.rmdir()


class Store:
    def __init__(self, name: str, args: argparse.Namespace, group: Path, folder: Path) -> None:
        self.name, self.data = name, folder / name
        self.data.mkdir()
        self.server = servers.Server(str(folder))
        port, peer = servers.free_ports(2)
        self.argv = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(group / "cgroup.procs")]
        if name == "quoit":
            self.client = [f"{args.build}/client/quoit", "-q", "-e", f"127.0.0.1:{port}"]
            self.argv += [f"{args.build}/server/quoitd", f"--data={self.data}", "--workers=1",
                          f"--memory={args.memory}MiB", "--http-listen=off",
                          f"--listen=127.0.0.1:{port}", f"--peer-listen=127.0.0.1:{peer}"]
        else:
            self.client = ["redis-cli", "-p", str(port)]
            self.argv += ["kvrocks", *KVROCKS, "--bind", "127.0.0.1", "--port", str(port),
                          "--dir", str(self.data)]
        self.start()

    def start(self) -> None:
        self.server.start(self.argv)
        self.pid = self.server.pids()[-1]
        servers.wait_until(self.name, lambda: subprocess.run(
            [*self.client, "ping"], capture_output=True, check=False).returncode == 0, 60)

    def figure(self, file: str, name: str) -> int:
        text = Path(f"/proc/{self.pid}/{file}").read_text()
        return int(re.findall(rf"^{name}:\s+(\d+)", text, re.M)[0])

    def written(self) -> int:
        """With large folios, write_bytes counts whole ones."""
        return min(self.figure("io", "write_bytes"), self.figure("io", "wchar"))

    def disk_bytes(self) -> int:
        """Without the log, and quoit's reserve for full disks."""
        return sum(path.stat().st_blocks * 512 for path in self.data.rglob("*")
                   if path.suffix in (".sst", ".mdb") or path.name.startswith("run."))

    def load(self, records: Input) -> None:
        if self.name == "quoit":
            servers.run([*self.client, "--timeout", "60s", "import", str(records.lines)])
            return
        with open(records.commands, "rb") as commands:
            subprocess.run([*self.client, "--pipe"], stdin=commands, stdout=subprocess.DEVNULL,
                           check=True)


def seconds_of(work: Callable[[], None]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def measure(store: Store, what: str, records: Input, stored_bytes: int) -> None:
    cpu, written = servers.cpu_seconds([store.pid]), store.written()
    seconds = seconds_of(lambda: store.load(records))
    memory = store.figure("status", "RssAnon") >> 10
    time.sleep(QUIET_S)
    cpu, written = servers.cpu_seconds([store.pid]) - cpu, store.written() - written
    print(f"  {store.name:8}{what:11}{records.n / seconds:9,.0f}/s "
          f"{cpu / records.n * 1e6:5.1f} us; per user byte: "
          f"written {written / records.user_bytes:.2f}, "
          f"disk {store.disk_bytes() / stored_bytes:.2f}; "
          f"anonymous memory {memory} MiB", flush=True)


def run_case(args: argparse.Namespace, kind: str, folder: Path) -> None:
    values = values_of(kind, random.Random(1))
    inserts = Input(folder / "inserts", values, args.megabytes * 10**6)
    overwrites = Input(folder / "overwrites", values, args.megabytes * 10**6 // 2)
    print(f"{kind}: {inserts.n:,} records")
    for name in ["quoit"] + ["kvrocks"] * bool(servers.RESP_PROGRAMS["kvrocks"]):
        with memory_cgroup(args) as group:
            store = Store(name, args, group, folder)
            measure(store, "inserts", inserts, inserts.user_bytes)
            measure(store, "overwrites", overwrites, inserts.user_bytes)
            os.kill(store.pid, signal.SIGKILL)
            store.server.processes[-1].wait()
            print(f"  {name:8}starts in {seconds_of(store.start):.1f} s after kill -9")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=os.path.abspath, default=os.path.abspath("build"))
    parser.add_argument("--directory", default="/var/tmp")
    parser.add_argument("--megabytes", type=int, default=400)
    parser.add_argument("--memory", type=int, default=256, help="MiB")
    parser.add_argument("--values", default="json200,json1000,debian,random1000")
    parser.add_argument("--cgroup", type=Path)
    args = parser.parse_args()
    for kind in args.values.split(","):
        with tempfile.TemporaryDirectory(dir=args.directory) as folder:
            run_case(args, kind, Path(folder))


if __name__ == "__main__":
    main()
