#!/usr/bin/python3
"""simulate: how many keys a second `quoit simulate` takes, and its memory.

Each file has distinct keys of 50 tenants, with values of 30 B. The time is that of the whole
command with its three usual schemes. The memory must not grow with the file.

    tests/bench/simulate.py [--build build] [--keys 8000000]
"""
import argparse
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

RATE_GOAL = 1_000_000
VALUE = "v" * 30
# name: the heading, a line, and the share of --keys
FILES = {"half.tsv": ("", "{}\t" + VALUE + "\n", 0.5),
         "export.tsv": ("", "{}\t" + VALUE + "\n", 1.0),
         "table.csv": ("key,value\n", "{}," + VALUE + "\n", 1.0),
         "objects.jsonl": ("", '{{"key":"{}","value":"' + VALUE + '"}}\n', 0.5)}


def measure(quoit: Path, file: Path, n_keys: int) -> None:
    began = time.monotonic()
    child = subprocess.Popen([quoit, "simulate", file], stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(child.pid, 0)
    rate = n_keys / (time.monotonic() - began)
    if status != 0:
        sys.exit(f"quoit simulate {file.name} has failed")
    print(f"{file.name:14} {n_keys:11,} keys {rate:11,.0f} a second {usage.ru_maxrss >> 10:4} MiB"
          f"   goal {RATE_GOAL:,}: {'met' if rate >= RATE_GOAL else 'NOT met'}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default="build")
    parser.add_argument("--keys", type=int, default=8_000_000, help="of the larger files [8000000]")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="quoit-simulate-", dir=options.build) as directory:
        for name, (heading, line, share) in FILES.items():
            file, n_keys = Path(directory) / name, int(options.keys * share)
            with file.open("w") as out:
                out.write(heading)
                out.writelines(line.format(f"t{i % 50}:{i * 2654435761 % 2**32}")
                               for i in range(n_keys))
            measure(options.build / "client/quoit", file, n_keys)
            file.unlink()


if __name__ == "__main__":
    main()
