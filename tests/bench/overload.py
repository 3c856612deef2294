#!/usr/bin/python3
"""overload: what is left of the throughput when more comes in than can be done.

For reads, writes and a half of each, on one node and on three, it looks for the most that a closed
loop gets through (the peak), then offers multiples of that in an open loop: requests start on
schedule whether or not earlier ones were answered. Those that the client cannot start on time are
skipped. Only requests that end within the measured seconds count.

    goodput    successes per second within the timeout from their scheduled start, and in per cent
               of the peak
    completed  successes per second, however late
    quiet      p99 of another client that sends 200 requests a second: during the overload, and in
               the second that begins one second after it
    refused    what the client was told in the end, by code; the library repeats refusals
               that wrote nothing, as long as its timeout allows

The servers get one set of CPUs and the client another, so that neither starves the other.

    tests/bench/overload.py [--build build] [--seconds 8] [--factors 1,2,4] [--timeout 1s]
                            [--nodes 1,3] [--reads 0,50,100] [--server-cpus 0] [--client-cpus 1]
                            [-o json]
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


def quiet_p99_us(args, endpoints, reads, seconds):
    r = bench(args, endpoints, reads, ["--clients", "64", "--rate", "200", "--no-load"],
              seconds=seconds)
    return r["p99_us"] if r["errors"] == 0 else None


def run_factor(args, endpoints, reads, peak, factor):
    with ThreadPoolExecutor() as pool:
        began = time.monotonic()
        load = pool.submit(bench, args, endpoints, reads,
                           ["--clients", str(CLIENTS), "--depth", str(DEPTH), "--no-load",
                            "--rate", str(int(peak * factor)), "--skip-late"])
        during = quiet_p99_us(args, endpoints, reads, args.seconds)
        time.sleep(max(0, began + WARMUP_S + args.seconds - time.monotonic()))
        after = quiet_p99_us(args, endpoints, reads, 1)
        r = load.result()
    return {"factor": factor, "goodput": r["in_time_per_s"], "of_peak": r["in_time_per_s"] / peak,
            "completed": r["completed_per_s"], "p50_us": r["p50_us"], "p99_us": r["p99_us"],
            "quiet_p99_us": during, "after_p99_us": after, "errors": r["errors"],
            "client_cpu": r["client_cpu_seconds"] / (WARMUP_S + r["seconds"]),
            "error_codes": r["error_codes"]}


def run_case(args, nodes, reads):
    """The peak and what is left of it at each factor."""
    directory = tempfile.mkdtemp(prefix="quoit-overload-", dir=args.directory)
    here = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {int(c) for c in args.server_cpus.split(",")})
    server, endpoints = servers.start_quoit(directory, args.build, nodes)
    os.sched_setaffinity(0, here)
    try:
        # the first run loads the keys
        bench(args, endpoints, reads, ["--clients", str(servers.CLIENTS), "--depth", "16"], "20s",
              seconds=1)
        peak = max(bench(args, endpoints, reads,
                         ["--clients", str(clients), "--depth", str(depth), "--no-load"],
                         seconds=min(args.seconds, PEAK_S))["ops_per_s"]
                   for clients, depth in PEAKS)
        idle = quiet_p99_us(args, endpoints, reads, 1)
        return {"nodes": nodes, "reads": reads, "peak": peak, "idle_p99_us": idle,
                "rows": [run_factor(args, endpoints, reads, peak, f) for f in args.factors]}
    finally:
        server.stop()
        shutil.rmtree(directory, ignore_errors=True)


def ms(us):
    return "errors" if us is None else f"{us / 1000:.1f} ms"


def print_case(case):
    print(f"{case['nodes']} node(s), {case['reads']} % reads: peak {case['peak']:,.0f}/s;"
          f" quiet p99 {ms(case['idle_p99_us'])}", flush=True)
    for r in case["rows"]:
        codes = ", ".join(f"{n} x {c}" for c, n in sorted(r["error_codes"].items()))
        print(f"  {r['factor']:g} x: {r['goodput']:>9,.0f}/s {100 * r['of_peak']:>4.0f} %"
              f"  completed {r['completed']:,.0f}/s  p50 {ms(r['p50_us'])}  p99 {ms(r['p99_us'])}"
              f"  quiet p99 {ms(r['quiet_p99_us'])}, after {ms(r['after_p99_us'])}"
              f"  client {100 * r['client_cpu']:.0f} % CPU  {codes}", flush=True)


def numbers(kind):
    return lambda text: [kind(x) for x in text.split(",")]


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default="build")
    parser.add_argument("--seconds", type=int, default=8)
    parser.add_argument("--factors", type=numbers(float), default=[1, 2, 4])
    parser.add_argument("--timeout", default="1s")
    parser.add_argument("--nodes", type=numbers(int), default=[1, 3])
    parser.add_argument("--reads", type=numbers(int), default=[0, 50, 100])
    parser.add_argument("--server-cpus", default="0")
    parser.add_argument("--client-cpus", default="1")
    parser.add_argument("--directory", help="where data lives [the build directory]")
    parser.add_argument("-o", "--output", choices=["table", "json"], default="table")
    args = parser.parse_args()
    args.build = os.path.abspath(args.build)
    args.directory = args.directory or args.build
    everything = []
    for nodes in args.nodes:
        for reads in args.reads:
            everything.append(run_case(args, nodes, reads))
            if args.output == "table":
                print_case(everything[-1])
    if args.output == "json":
        print(json.dumps(everything, indent=1))


if __name__ == "__main__":
    main()
