#!/usr/bin/python3
"""overload: what is left of the throughput when more comes in than can be done.

For writes and for reads, it looks for the most that a closed loop gets through (the peak), and then
offers a multiple of that in an open loop: requests start on schedule whether or not earlier ones
were answered. Those that the client cannot start on time are skipped. Only requests that succeed
within the measured seconds, and within the timeout from their scheduled start, count.

Another, quiet client sends 200 requests a second: before the overload, during it, and in the second
that begins one second after it. The servers get one set of CPUs and the clients another, so that
neither starves the other.

    tests/bench/overload.py [--build build] [--seconds 3] [--factor 4] [--reads 0 50 100]
"""
import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

import servers
from samples import record

# The closed loops, of which the best is the peak: enough under way to keep every queue busy.
PEAKS = ((32, 8), (32, 32))
PEAK_S = 8  # the longest that each is measured
# The open loop: as many hands as it takes to have a timeout's worth of requests under way, so that
# the client itself is not what slows the load down.
CLIENTS, DEPTH = 64, 1024
WARMUP_S = 1  # of `quoit bench`


def bench(args, endpoints, reads, more, timeout=None, seconds=None):
    argv = ["taskset", "-c", args.client_cpus, os.path.join(args.build, "client/quoit"),
            "--endpoints", endpoints, "--timeout", timeout or args.timeout, "bench", "--keys",
            str(servers.KEYS), "--value-size", str(servers.VALUE), "--reads", str(reads),
            "--duration", f"{seconds or args.seconds}s", "-o", "json"] + more
    done = subprocess.run(argv, capture_output=True, text=True, check=False)
    if not done.stdout.startswith("{"):
        sys.exit(f"overload: {' '.join(argv)} failed:\n{done.stdout}{done.stderr}")
    return json.loads(done.stdout)


def quiet(args, endpoints, reads, arm, seconds):
    r = bench(args, endpoints, reads, ["--clients", "64", "--rate", "200", "--no-load"],
              seconds=seconds)
    record(f"reads{reads}_quiet_ms", arm, r["p99_us"] / 1000)
    return r["errors"]


def overload(args, endpoints, reads, peak):
    with ThreadPoolExecutor() as pool:
        began = time.monotonic()
        load = pool.submit(bench, args, endpoints, reads,
                           ["--clients", str(CLIENTS), "--depth", str(DEPTH), "--no-load",
                            "--rate", str(int(peak * args.factor)), "--skip-late"])
        n_errors = quiet(args, endpoints, reads, "overload", args.seconds)
        time.sleep(max(0, began + WARMUP_S + args.seconds - time.monotonic()))
        n_errors += quiet(args, endpoints, reads, "after", 1)
        r = load.result()
    record(f"reads{reads}_per_s", "overload", r["in_time_per_s"])
    record(f"reads{reads}_p50_ms", "overload", r["p50_us"] / 1000)
    record(f"reads{reads}_errors", "quiet", n_errors)


def run_case(args, reads):
    directory = tempfile.mkdtemp(prefix="quoit-overload-", dir=args.directory)
    here = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {int(c) for c in args.server_cpus.split(",")})
    server, endpoints = servers.start_quoit(directory, args.build, args.nodes)
    os.sched_setaffinity(0, here)
    try:
        # the first run loads the keys
        bench(args, endpoints, reads, ["--clients", str(servers.CLIENTS), "--depth", "16"], "20s",
              seconds=1)
        peak = max(bench(args, endpoints, reads,
                         ["--clients", str(clients), "--depth", str(depth), "--no-load"],
                         seconds=min(args.seconds, PEAK_S))["ops_per_s"]
                   for clients, depth in PEAKS)
        record(f"reads{reads}_per_s", "peak", peak)
        quiet(args, endpoints, reads, "before", 1)
        overload(args, endpoints, reads, peak)
    finally:
        server.stop()
        shutil.rmtree(directory, ignore_errors=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default="build")
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--factor", type=float, default=4)
    parser.add_argument("--timeout", default="1s")
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--reads", type=int, nargs="+", default=[0, 100], help="per cent")
    parser.add_argument("--server-cpus", default="0")
    parser.add_argument("--client-cpus", default="1")
    parser.add_argument("--directory", help="where data lives [the build directory]")
    args = parser.parse_args()
    args.build = os.path.abspath(args.build)
    args.directory = args.directory or args.build
    for reads in args.reads:
        run_case(args, reads)


if __name__ == "__main__":
    main()
