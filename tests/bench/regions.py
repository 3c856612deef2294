#!/usr/bin/python3
"""regions: latency, traffic and the time of scans and moves across three distant regions.

    regions.py BUILD...       one column for each build directory; needs root

The client is in eu. Round trips: eu-us 30 ms, eu-ap 80 ms, us-ap 60 ms. `scripts/check promise`
builds the releases in build/releases. A dash means that the build refused the command.
"""

import argparse
import collections
import json
import os
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e/common"))
import rig  # noqa: E402
from rig.regions import DistantCluster  # noqa: E402

KEYS = "--keys 1000 --value-size 1000"
COMMAND_S_MAX = 600


def bench(c, words):
    told = c.told(f"bench -q --clients 1 --duration 3s {words}")
    if told["errors"]:
        sys.exit(f"{told['errors']} requests of `bench {words}` have failed")
    return told


def mean_ms(c, words):
    return 1000 / bench(c, f"--warmup 2s {words}")["ops_per_s"]


def seconds(c, line):
    began = time.monotonic()
    subprocess.run([*c.network.wrapper("eu"), c.command, "-e", c.address(0), "-q", *line.split()],
                   check=True, stdout=subprocess.DEVNULL, env=rig.ENV, timeout=COMMAND_S_MAX)
    return time.monotonic() - began


def requests(c):
    yield "put, ms", mean_ms(c, f"{KEYS} --reads 0")
    for level in "one", "quorum":
        gets = f"{KEYS} --no-load --reads 100 -c {level}"
        yield f"get at {level}, ms", mean_ms(c, gets)
        before = c.network.bytes_carried()
        n = bench(c, f"{gets} --warmup 0s --depth 256 --rate 1000")["ops"]
        yield f"get at {level}, bytes between regions", (c.network.bytes_carried() - before) / n
    c.create("strong --kind strong --by hash --parts 6")
    yield "strong put, ms", mean_ms(c, "-b strong --keys 100 --reads 0")
    if c.quoit(0, *"admin partitions pin strong --all --lead eu --yes".split()).returncode == 0:
        yield "strong put with --lead eu, ms", mean_ms(c, "-b strong --keys 100 --reads 0")


def scans(c):
    c.create("ten --feed 1d")
    c.fill("ten", "k", 10)
    yield "count of ten records, s", seconds(c, "count -b ten")
    yield "their backup, s", seconds(c, f"backup {c.root}/backup -b ten")
    c.create("copy")
    yield "their copy and cutover, s", seconds(c, "admin bucket copy ten copy --switch --yes")


def move(c):
    c.create("moved --by range --replicas 1 --on eu")
    c.run("import -b moved -", stdin="".join(f"k{i}\t{os.urandom(1000).hex()}\n"
                                             for i in range(15000)))
    pin = "admin partitions pin moved --all --on ap"
    plan = json.loads(c.run(f"{pin} --dry-run -o json"))
    yield "moving 30 MB to ap: the plan's estimate, s", plan["seconds"]
    yield "moving 30 MB to ap, s", seconds(c, f"{pin} --yes")


def transactions(c):
    c.create("bank --kind strong --by range --on eu")
    yield "transaction on keys pinned to eu, ms", mean_ms(
        c, "-b bank --keys 200 --write transfer --reads 0")


CASES = {requests: "eu us ap", scans: "eu us ap", move: "eu us ap", transactions: "eu eu eu us ap"}


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("builds", nargs="+", type=Path, metavar="BUILD")
    parser.add_argument("--only", choices=[case.__name__ for case in CASES])
    options = parser.parse_args()
    print("| case | " + " | ".join(map(str, options.builds)) + " |")
    for case, zones in CASES.items():
        rows = collections.defaultdict(dict)
        for build in options.builds if options.only in (None, case.__name__) else []:
            with DistantCluster(zones.split(), partitions=None, on_disk=True, workers=1,
                                programs=(build / "server/quoitd", build / "client/quoit")) as c:
                c.settle()
                c.run("admin " + " ".join(f"tag n{i} {z}" for i, z in enumerate(c.zones)), "--yes")
                for name, figure in case(c):
                    rows[name][build] = f"{figure:,.2f}"
        for name, row in rows.items():
            print(f"| {name} | {' | '.join(row.get(b, '-') for b in options.builds)} |", flush=True)


if __name__ == "__main__":
    main()
