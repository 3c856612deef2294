#!/usr/bin/python3
"""queries: how fast queries are, and what indexes cost, with documents of 200 bytes.

What is compared takes turns in random order. A ratio is the median of the rounds' ratios.

    sqlite    a filtered count on one node, beside SQLite with json_extract
    count     a filtered count on three nodes, beside `quoit count`: time, and bytes between nodes
    local     ten rows by a local index, beside a count of an empty cluster
    global    one row by a global index, beside a get
    puts      an import with one local and with one global index, beside one without

    tests/bench/queries.py [--build build] [--only sqlite] [--records 1000000]
"""
import argparse
import json
import os
import random
import re
import sqlite3
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import servers
from feed import BUCKET, Turns, compare, in_turns

FILTERED = f"SELECT count(*) FROM {BUCKET} WHERE age > 30 AND city = 'c7'"
ROWS_PER_TEAM = 10
PUTTING_RECORDS = 200_000


def documents(n: int, salt: int = 0) -> Iterator[tuple[str, str]]:
    for i in range(n):
        yield f"key:{i:012}", json.dumps({
            "id": i + salt, "name": f"name {i}", "email": f"user{i}@example.org",
            "age": i * 7 % 80, "city": f"c{i % 53}", "team": (i + salt) // ROWS_PER_TEAM,
            "tags": ["a", "bc"], "active": i % 3 == 0, "note": random.randbytes(28).hex()},
            separators=(",", ":"))


class Nodes:
    """A cluster with the bucket BUCKET."""

    def __init__(self, args: argparse.Namespace, directory: Path, n_nodes: int = 3,
                 options: Sequence[str] = ()) -> None:
        self.args, self.directory = args, Path(tempfile.mkdtemp(dir=directory))
        self.server, self.endpoints = servers.start_quoit(str(self.directory), str(args.build),
                                                          n_nodes, True, options)
        self.quoit = [str(args.build / "client/quoit"), "-e", self.endpoints, "-t", "60s", "-q"]
        self.ms("admin", "bucket", "create", BUCKET)

    def ms(self, *words: str) -> float:
        began = time.monotonic()
        servers.run([*self.quoit, *words])
        return (time.monotonic() - began) * 1000

    def write(self, records: Iterator[tuple[str, str]]) -> str:
        file = self.directory / "records.tsv"
        with open(file, "w") as lines:
            lines.writelines(f"{key}\t{value}\n" for key, value in records)
        return str(file)

    def load(self) -> "Nodes":
        self.ms("import", "-b", BUCKET, self.write(documents(self.args.records)))
        time.sleep(servers.SETTLE_S)
        return self

    def index(self, path: str, *flags: str) -> float:
        return self.ms("admin", "index", "create", f"by_{path}", "-b", BUCKET, path, *flags)

    def median_us(self, what: str, n_numbers: int = 1, n_rows: int = 0) -> float:
        told = json.loads(servers.run([str(self.args.build / "tests/bench/query_bench"),
                                       self.endpoints, BUCKET, "1", str(n_numbers), what]))
        if told["rows"] != n_rows:
            sys.exit(f"queries: `{what}` gives {told['rows']} rows")
        return float(told["us"])

    def peer_bytes(self) -> int:
        ports = [p.args[p.args.index("--peer-listen") + 1].split(":")[1]
                 for p in self.server.processes]
        sockets = servers.run(["ss", "-tinH", " or ".join(f"sport = :{port}" for port in ports)])
        return sum(map(int, re.findall(r"bytes_(?:sent|received):(\d+)", sockets)))


def sqlite(args: argparse.Namespace, directory: Path) -> None:
    node, database = Nodes(args, directory, 1).load(), sqlite3.connect(directory / "sqlite")
    database.execute("CREATE TABLE data (key TEXT PRIMARY KEY, value TEXT)")
    database.executemany("INSERT INTO data VALUES (?, ?)", documents(args.records))
    database.commit()
    database.execute("PRAGMA mmap_size = 4000000000")
    question = ("SELECT count(*) FROM data WHERE json_extract(value, '$.age') > 30 "
                "AND json_extract(value, '$.city') = 'c7'")

    def theirs() -> float:
        began = time.monotonic()
        database.execute(question).fetchall()
        return (time.monotonic() - began) * 1000

    if servers.run([*node.quoit, "query", FILTERED]).split()[-1] != \
            str(database.execute(question).fetchone()[0]):
        sys.exit("queries: SQLite counts otherwise")
    name = f"SQLite {sqlite3.sqlite_version}"
    turns = in_turns({"filtered count": lambda: node.ms("query", FILTERED), name: theirs},
                     args.rounds)
    compare(turns, "filtered count", name, "ms", most=1.5)


def count(args: argparse.Namespace, directory: Path) -> None:
    nodes, kilobytes = Nodes(args, directory).load(), Turns()

    def arm(name: str, *words: str) -> Callable[[], float]:
        def run() -> float:
            before, ms = nodes.peer_bytes(), nodes.ms(*words)
            kilobytes.setdefault(name, []).append((nodes.peer_bytes() - before) / 1000)
            return ms
        return run

    turns = in_turns({"filtered count": arm("filtered count", "query", FILTERED),
                      "quoit count": arm("quoit count", "count", "-b", BUCKET)}, args.rounds)
    compare(turns, "filtered count", "quoit count", "ms", most=1.5)
    compare(kilobytes, "filtered count", "quoit count", "kB between nodes", most=0.05)


def local(args: argparse.Namespace, directory: Path) -> None:
    nodes, empty = Nodes(args, directory).load(), Nodes(args, directory)
    print(f"the build took {nodes.index('team') / 1000:.1f} s")
    turns = in_turns({
        "ten rows by a local index": lambda: nodes.median_us(
            f"SELECT * FROM {BUCKET} WHERE team = ?", args.records // ROWS_PER_TEAM, ROWS_PER_TEAM),
        "a count of an empty cluster": lambda: empty.median_us("count")}, args.rounds)
    compare(turns, "ten rows by a local index", "a count of an empty cluster", "us", most=1.5)


def by_global(args: argparse.Namespace, directory: Path) -> None:
    nodes = Nodes(args, directory).load()
    print(f"the build took {nodes.index('id', '--global') / 1000:.1f} s")
    time.sleep(servers.SETTLE_S)
    turns = in_turns({
        "one row by a global index": lambda: nodes.median_us(
            f"SELECT * FROM {BUCKET} USE INDEX (by_id) WHERE id = ?", args.records, 1),
        "a get": lambda: nodes.median_us("get", args.records)}, args.rounds)
    compare(turns, "one row by a global index", "a get", "us", most=3)


def puts(args: argparse.Namespace, directory: Path) -> None:
    """Each put changes the indexed field. The time ends when the last record can be found."""
    n = min(args.records, PUTTING_RECORDS)

    def arm(*flags: str) -> Callable[[], float]:
        nodes = Nodes(args, directory)
        use = "USE INDEX (by_id)" if "--global" in flags else ""
        if flags:
            nodes.index(*flags)

        def run() -> float:
            salt = random.getrandbits(40)
            file, began = nodes.write(documents(n, salt)), time.monotonic()
            nodes.ms("import", "-b", BUCKET, file)
            last = ", ".join(str(salt + i) for i in range(n - 100, n))
            while use and servers.run([*nodes.quoit, "query", f"SELECT count(*) FROM {BUCKET} {use}"
                                       f" WHERE id IN ({last})"]).split()[-1] != "100":
                time.sleep(0.05)
            rate = n / (time.monotonic() - began)
            time.sleep(servers.SETTLE_S)
            return rate
        return run

    turns = in_turns({"without": arm(), "puts with a local index": arm("id"),
                      "puts with a global index": arm("id", "--global")}, args.rounds)
    compare(turns, "puts with a local index", "without", "/s", least=0.75)
    compare(turns, "puts with a global index", "without", "/s", least=0.35)


CASES = {"sqlite": sqlite, "count": count, "local": local, "global": by_global, "puts": puts}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--only", choices=list(CASES))
    parser.add_argument("--records", type=int, default=1_000_000, help="[1000000]")
    parser.add_argument("--rounds", type=int, default=3, help="[3]")
    parser.add_argument("--directory", help="where data lives [the build directory]")
    args = parser.parse_args()
    if args.records < 1000 or args.rounds < 1:
        parser.error("--records is at least 1000, and --rounds at least 1")
    for name in [args.only] if args.only else CASES:
        with tempfile.TemporaryDirectory(prefix="quoit-queries-",
                                         dir=args.directory or args.build) as directory:
            try:
                CASES[name](args, Path(os.path.realpath(directory)))
            finally:
                servers.stop_all()


if __name__ == "__main__":
    main()
