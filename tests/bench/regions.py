#!/usr/bin/python3
"""regions: latency and traffic across three distant regions. It needs root.

The client is in eu. Round trips: eu-us 30 ms, eu-ap 80 ms, us-ap 60 ms.

    tests/bench/regions.py [--build build]
"""

import argparse
import sys
from pathlib import Path

from samples import record

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e/common"))
from rig.regions import DistantCluster  # noqa: E402

KEYS = "--keys 1000 --value-size 1000"


def bench(c, words):
    told = c.told(f"bench -q --clients 1 --duration 2s {words}")
    if told["errors"]:
        sys.exit(f"{told['errors']} requests of `bench {words}` have failed")
    return told


def mean_ms(c, words):
    return 1000 / bench(c, f"--warmup 2s {words}")["ops_per_s"]


def requests(c):
    record("put_ms", "lww", mean_ms(c, f"{KEYS} --reads 0"))
    for level in "one", "quorum":
        gets = f"{KEYS} --no-load --reads 100 -c {level}"
        record("get_ms", level, mean_ms(c, gets))
        before = c.network.bytes_carried()
        n = bench(c, f"{gets} --warmup 0s --depth 256 --rate 1000")["ops"]
        record("get_bytes", level, (c.network.bytes_carried() - before) / n)
    c.create("strong --kind strong --by hash --parts 6")
    record("put_ms", "strong", mean_ms(c, "-b strong --keys 100 --reads 0"))
    c.run("admin partitions pin strong --all --lead eu --yes")
    record("put_ms", "lead", mean_ms(c, "-b strong --keys 100 --reads 0"))


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=Path("build"))
    build = parser.parse_args().build
    with DistantCluster(["eu", "us", "ap"], partitions=None, on_disk=True, workers=1,
                        programs=(build / "server/quoitd", build / "client/quoit")) as c:
        c.settle()
        c.run("admin " + " ".join(f"tag n{i} {z}" for i, z in enumerate(c.zones)), "--yes")
        requests(c)


if __name__ == "__main__":
    main()
