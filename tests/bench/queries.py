#!/usr/bin/python3
"""queries: how fast queries are, and what indexes cost, with documents of 200 bytes.

    sqlite    a filtered count on one node, in turns with SQLite and json_extract
    reads     on three nodes: a scan, that count, a join, and the build and use of each index
    puts      an import with one local and with one global index, in turns with one without

    tests/bench/queries.py [--build build] [--only sqlite] [--records 1000000]
"""
import argparse
import json
import os
import random
import sqlite3
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import servers
from feed import BUCKET
from samples import in_turns, record

FILTERED = f"SELECT count(*) FROM {BUCKET} WHERE age > 30 AND city = 'c7'"
JOIN = f"SELECT count(c.size) FROM {BUCKET} d JOIN cities c ON c._key = d.city"
ROWS_PER_TEAM, PAGE_ROWS, N_CITIES = 10, 20, 53
PUTTING_RECORDS = 100_000


def documents(n: int, salt: int = 0) -> Iterator[tuple[str, str]]:
    for i in range(n):
        yield f"key:{i:012}", json.dumps({
            "id": i + salt, "name": f"name {i}", "email": f"user{i}@example.org",
            "age": i * 7 % 80, "city": f"c{i % N_CITIES}", "team": (i + salt) // ROWS_PER_TEAM,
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
        subprocess.run([*self.quoit, *words], stdout=subprocess.DEVNULL, check=True)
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

    def median_us(self, what: str, n_numbers: int, n_rows: int) -> float:
        told = json.loads(servers.run([str(self.args.build / "tests/bench/query_bench"),
                                       self.endpoints, BUCKET, "1", str(n_numbers), what]))
        if told["rows"] != n_rows:
            sys.exit(f"queries: `{what}` gives {told['rows']} rows")
        return float(told["us"])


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
    in_turns("count_ms", {"quoit": lambda: node.ms("query", FILTERED), "sqlite": theirs},
             2 * args.rounds + 1)


def reads(args: argparse.Namespace, directory: Path) -> None:
    nodes = Nodes(args, directory).load()
    nodes.ms("admin", "bucket", "create", "cities")
    cities = nodes.write((f"c{i}", '{"size":1}') for i in range(N_CITIES))
    nodes.ms("import", "-b", "cities", cities)
    in_turns("all_ms", {"scan": lambda: nodes.ms("ls", "-b", BUCKET, "--values"),
                        "join": lambda: nodes.ms("query", JOIN),
                        "count": lambda: nodes.ms("query", FILTERED)}, args.rounds)
    for _ in range(args.rounds):
        for arm, path, flags, n_rows in [("local", "team", [], ROWS_PER_TEAM),
                                         ("global", "id", ["--global"], 1)]:
            record("build_s", arm, nodes.index(path, *flags) / 1000)
            time.sleep(servers.SETTLE_S)
            record("lookup_ms", arm, nodes.median_us(
                f"SELECT * FROM {BUCKET} USE INDEX (by_{path}) WHERE {path} = ?",
                args.records // n_rows, n_rows) / 1000)
        for path in "team", "id":
            nodes.ms("admin", "index", "drop", f"by_{path}", "-b", BUCKET, "--yes")
        time.sleep(servers.SETTLE_S / 2)  # while the nodes remove the entries
    nodes.index("city", "--global", "--order-by", "id")
    time.sleep(servers.SETTLE_S)
    for _ in range(args.rounds):  # the pages begin anywhere in the first half
        record("lookup_ms", "listing", nodes.median_us(
            f"SELECT * FROM {BUCKET} USE INDEX (by_city) WHERE city = 'c7' AND id >= ? "
            f"ORDER BY id LIMIT {PAGE_ROWS}", args.records // 2, PAGE_ROWS) / 1000)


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

    in_turns("import_per_s", {"plain": arm(), "local": arm("id"), "global": arm("id", "--global")},
             args.rounds)


CASES = {"sqlite": sqlite, "reads": reads, "puts": puts}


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
