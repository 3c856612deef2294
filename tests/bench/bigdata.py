#!/usr/bin/python3
"""bigdata: inserts and overwrites with far more data than memory, beside Kvrocks if it is there.

Each store runs alone, in a memory cgroup below this script's own. It imports records with random
keys of 16 bytes, in several steps, and then overwrites one step. Both sync what they
acknowledge; Kvrocks gets 256 records in each MSET, and uses zstd on all levels. quoit then
queries all, reads random keys, and drops the bucket. A user byte is a byte of a key or value.

    tests/bench/bigdata.py [--build build] [--directory /var/tmp] [--megabytes 400] [--steps 2]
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
DISTINCT_VALUES = 200_000  # they then repeat, too far apart for compression to notice
GETS = 20_000
LEFT_AFTER_DROP = 0.1
BUCKET = ["-b", "big"]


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
    values = (generated(size, rng) if kind.startswith("json")
              else (rng.randbytes(size) for _ in itertools.count()))
    return itertools.cycle(itertools.islice(values, DISTINCT_VALUES))


def key_of(number: int) -> bytes:
    return hashlib.md5(b"%d" % number).hexdigest()[:KEY_BYTES].encode()


class Input:
    """A file of records, from key number `first` on, in the format of one store."""

    def __init__(self, store: "Store", values: Iterator[bytes], first: int, size: int) -> None:
        self.path = store.data.with_suffix(".tsv")
        self.n = self.user_bytes = 0
        with open(self.path, "wb") as file:
            while self.user_bytes < size:
                batch = [(key_of(first + self.n + i), next(values)) for i in range(BATCH)]
                if store.name == "quoit":
                    file.writelines(b"%s\t%s\n" % (key, escaped(value)) for key, value in batch)
                else:
                    file.write(b"*%d\r\n$4\r\nMSET\r\n" % (1 + 2 * BATCH))
                    file.writelines(b"$%d\r\n%s\r\n" % (len(x), x) for pair in batch for x in pair)
                self.n += BATCH
                self.user_bytes += sum(KEY_BYTES + len(value) for _, value in batch)
            os.fsync(file.fileno())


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
        if name == "quoit":
            servers.run([*self.client, "admin", "bucket", "create", BUCKET[1]])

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
        n = 0
        for path in self.data.rglob("*"):
            if path.suffix in (".sst", ".mdb") or path.name.startswith("run."):
                with contextlib.suppress(FileNotFoundError):  # compacted meanwhile
                    n += path.stat().st_blocks * 512
        return n

    def load(self, records: Input) -> None:
        if self.name == "quoit":
            servers.run([*self.client, "--timeout", "60s", "import", *BUCKET, str(records.path)])
            return
        with open(records.path, "rb") as commands:
            subprocess.run([*self.client, "--pipe"], stdin=commands, stdout=subprocess.DEVNULL,
                           check=True)


def seconds_of(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def measure(store: Store, what: str, records: Input, stored_bytes: int) -> None:
    cpu, written = servers.cpu_seconds([store.pid]), store.written()
    seconds = seconds_of(lambda: store.load(records))
    memory = store.figure("status", "RssAnon") >> 10
    time.sleep(QUIET_S)
    cpu, written = servers.cpu_seconds([store.pid]) - cpu, store.written() - written
    print(f"  {store.name:8}{what:20}{records.n / seconds:9,.0f}/s "
          f"{cpu / records.n * 1e6:5.1f} us; per user byte: "
          f"written {written / records.user_bytes:.2f}, "
          f"disk {store.disk_bytes() / stored_bytes:.2f}; "
          f"anonymous memory {memory} MiB", flush=True)


def measure_gets(store: Store, n_keys: int) -> None:
    """The first round warms filters and block indexes."""
    for _ in range(2):
        keys = [key_of(random.randrange(n_keys)).decode() for _ in range(GETS)]
        before = store.figure("io", "read_bytes")
        subprocess.run([*store.client, "--timeout", "60s", "get", *BUCKET, *keys],
                       stdout=subprocess.DEVNULL, check=True)
    print(f"  {store.name:8}reads {(store.figure('io', 'read_bytes') - before) / 4096 / GETS:.2f} "
          "pages for a get of a random key")


def measure_query(store: Store, stored_bytes: int) -> None:
    seconds = seconds_of(lambda: servers.run([
        *store.client, "--timeout", "60s", "query", "SELECT count(*) FROM big WHERE id > 0"]))
    print(f"  {store.name:8}queries {stored_bytes / seconds / 1e6:,.0f} MB/s")


def measure_drop(store: Store, stored_bytes: int) -> None:
    servers.run([*store.client, "admin", "bucket", "drop", BUCKET[1], "--yes"])
    seconds = seconds_of(lambda: servers.wait_until(
        "the space returns", lambda: store.disk_bytes() <= LEFT_AFTER_DROP * stored_bytes, 600))
    print(f"  {store.name:8}has under {LEFT_AFTER_DROP} left {seconds:.0f} s after a drop")


def run_store(args: argparse.Namespace, store: Store, values: Iterator[bytes]) -> None:
    size, n_keys, stored_bytes = args.megabytes * 10**6 // args.steps, 0, 0
    for _ in range(args.steps):
        records = Input(store, values, n_keys, size)
        n_keys, stored_bytes = n_keys + records.n, stored_bytes + records.user_bytes
        measure(store, f"inserts to {n_keys / 1e6:.2f} M", records, stored_bytes)
    measure(store, "overwrites", Input(store, values, 0, size), stored_bytes)
    os.kill(store.pid, signal.SIGKILL)
    store.server.processes[-1].wait()
    print(f"  {store.name:8}starts in {seconds_of(store.start):.1f} s after kill -9", flush=True)
    if store.name == "quoit":
        measure_query(store, stored_bytes)
        measure_gets(store, n_keys)
        measure_drop(store, stored_bytes)


def run_case(args: argparse.Namespace, kind: str, folder: Path) -> None:
    print(kind)
    for name in ["quoit"] + ["kvrocks"] * bool(servers.RESP_PROGRAMS["kvrocks"]):
        with memory_cgroup(args) as group:
            run_store(args, Store(name, args, group, folder), values_of(kind, random.Random(1)))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=os.path.abspath, default=os.path.abspath("build"))
    parser.add_argument("--directory", default="/var/tmp")
    parser.add_argument("--megabytes", type=int, default=400)
    parser.add_argument("--steps", type=int, default=2)
    parser.add_argument("--memory", type=int, default=256, help="MiB")
    parser.add_argument("--values", default="json200,json1000,debian,random1000")
    parser.add_argument("--cgroup", type=Path)
    args = parser.parse_args()
    for kind in args.values.split(","):
        with tempfile.TemporaryDirectory(dir=args.directory) as folder:
            run_case(args, kind, Path(folder))


if __name__ == "__main__":
    main()
