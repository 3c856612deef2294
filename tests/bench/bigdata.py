#!/usr/bin/python3
"""bigdata: inserts and overwrites with far more data than memory, beside Kvrocks.

Each store runs alone, in a memory cgroup below this script's own. It imports records with random
keys of 16 bytes, in several steps, and then overwrites one step. Both sync what they
acknowledge; Kvrocks gets 256 records in each MSET, and uses zstd on all levels. quoit then
restarts after a kill, and reads random keys. A user byte is a byte of a key or value.

    tests/bench/bigdata.py [--build build] [--directory /var/tmp] [--megabytes 400] [--steps 2]
                           [--values json200|json1000|random1000] [--memory 256] [--alone]

It needs root, and cgroups v1, or `--cgroup DIR` with a v2 group whose children have the memory
controller.
"""
import argparse
import contextlib
import hashlib
import itertools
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
from samples import record

KEY_BYTES = 16
BATCH = 256
KVROCKS = ["--rocksdb.write_options.sync", "yes", "--rocksdb.compression", "zstd",
           "--rocksdb.compression_start_level", "0", "--rocksdb.write_buffer_size", "32",
           "--rocksdb.max_write_buffer_number", "2", "--rocksdb.block_cache_size", "32"]
QUIET_S = 7  # longer than a memtable stays idle
DISTINCT_VALUES = 200_000  # they then repeat, too far apart for compression to notice
GETS = 20_000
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


def values_of(kind: str, rng: random.Random) -> Iterator[bytes]:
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
            self.argv += [servers.program(name), *KVROCKS, "--bind", "127.0.0.1",
                          "--port", str(port), "--dir", str(self.data)]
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
    record(f"{what}_per_s", store.name, records.n / seconds)
    record(f"{what}_cpu_us", store.name, cpu / records.n * 1e6)
    record(f"{what}_written", store.name, written / records.user_bytes)
    record(f"{what}_disk", store.name, store.disk_bytes() / stored_bytes)
    record(f"{what}_memory_mib", store.name, memory)


def measure_gets(store: Store, n_keys: int) -> None:
    """The first round warms filters and block indexes."""
    for _ in range(2):
        keys = [key_of(random.randrange(n_keys)).decode() for _ in range(GETS)]
        before = store.figure("io", "read_bytes")
        subprocess.run([*store.client, "--timeout", "60s", "get", *BUCKET, *keys],
                       stdout=subprocess.DEVNULL, check=True)
    record("get_pages", store.name, (store.figure("io", "read_bytes") - before) / 4096 / GETS)


def run_store(args: argparse.Namespace, store: Store, values: Iterator[bytes]) -> None:
    size, n_keys, stored_bytes = args.megabytes * 10**6 // args.steps, 0, 0
    for step in range(1, args.steps + 1):
        records = Input(store, values, n_keys, size)
        n_keys, stored_bytes = n_keys + records.n, stored_bytes + records.user_bytes
        measure(store, f"step{step}", records, stored_bytes)
    measure(store, "overwrite", Input(store, values, 0, size), stored_bytes)
    os.kill(store.pid, signal.SIGKILL)
    store.server.processes[-1].wait()
    record("restart_s", store.name, seconds_of(store.start))
    if store.name == "quoit":
        measure_gets(store, n_keys)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=os.path.abspath, default=os.path.abspath("build"))
    parser.add_argument("--directory", default="/var/tmp")
    parser.add_argument("--megabytes", type=int, default=400)
    parser.add_argument("--steps", type=int, default=2)
    parser.add_argument("--memory", type=int, default=256, help="MiB")
    parser.add_argument("--values", default="json200", help="json or random, and their bytes")
    parser.add_argument("--alone", action="store_true", help="without Kvrocks")
    parser.add_argument("--cgroup", type=Path)
    args = parser.parse_args()
    for name in ["quoit"] if args.alone else random.sample(["quoit", "kvrocks"], 2):
        with tempfile.TemporaryDirectory(dir=args.directory) as folder, \
                memory_cgroup(args) as group:
            run_store(args, Store(name, args, group, Path(folder)),
                      values_of(args.values, random.Random(1)))


if __name__ == "__main__":
    main()
