#!/usr/bin/python3
"""tls: what encryption costs, beside plain text in the same run. Nodes and clients are on loopback.

    cpu       CPU of all nodes per get, 50 clients at depth 1 and 16, on one node and on three. The
              two clusters are loaded in turns; printed is the median of the ratios within a round
    restart   one node of three is killed and started: seconds from its start until each of its
              clients has had a get answered, and the p99 of the others' clients before and
              meanwhile. The crowd stands for other machines, so it runs at a lower priority
    move      a fourth node gets its share of three, as in moves.py: MB of keys and values a second

With TLS the clients are the user root, by certificate.

    tests/bench/tls.py [--build build] [--only cpu|restart|move] [--rounds 5]
"""
import argparse
import asyncio
import json
import os
import random
import resource
import signal
import ssl
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/e2e/common"))
from client import frame, load_schemas  # noqa: E402
import rig  # noqa
from harness import wait_until  # noqa: E402
from rig.certificates import context  # noqa: E402
from servers import cpu_seconds  # noqa: E402

CPU_GOALS = {1: 1.35, 16: 1.2}  # by depth
BACK_GOAL_S = 5
P99_GOAL = 1.5
MOVE_GOAL_MB_S = 150
KEY_BYTES = 18  # of `quoit bench`: "bench:" and a number
MOVE_VALUE_BYTES = 4000
AGAIN_S = 0.2  # mean pause of a client that could not connect
WARMUP_MS_PER_NODE = 400  # four times what its 50 handshakes take
SAMPLE_S = 0.02
CROWD_NICE = 5
PATIENCE_S = 60


class Cluster(rig.Cluster):
    def __init__(self, options: argparse.Namespace, n: int, has_tls: bool, *more: str) -> None:
        programs = options.build / "server/quoitd", options.build / "client/quoit"
        super().__init__(n, programs=programs, tls=has_tls, partitions=None,
                         more=["--workers", "1", *more])
        self.root = Path(tempfile.mkdtemp(dir=options.scratch))  # on the disk that is measured
        self.has_tls = has_tls
        self.keys = ["--keys", options.keys, "--value-size", 100]
        self.name = "TLS" if has_tls else "plain"

    def arguments(self, nodes: Any, *args: object) -> list[str]:
        ends = ",".join(f"{self.host}:{self.clients[i]}" for i in self.nodes(nodes))
        tls = ["--tls", self.folder_of("root")] if self.has_tls else []
        return list(map(str, [self.command, "-q", "-e", ends, *tls, *args]))

    def quoit(self, i: int, *args: object) -> Any:
        return subprocess.run(self.arguments([i], *args), capture_output=True, text=True)

    def json(self, *args: object, nodes: Any = None) -> Any:
        done = subprocess.run(self.arguments(nodes, "-o", "json", *args), capture_output=True,
                              text=True)
        if done.returncode != 0:
            sys.exit(f"tls: {args[0]} failed ({self.name}): {done.stderr}{done.stdout}")
        return json.loads(done.stdout)

    def fill(self, *keys: object) -> None:
        self.json("bench", *keys, "--duration", "0.1s", "--warmup", "0s", "--reads", 100,
                  "--clients", 16, "--depth", 16)

    def cpu_per_get_us(self, depth: int, seconds: float) -> float:
        """Of the last `seconds` of a run: connecting is no part of a get."""
        pids, samples = [p.pid for p in self.processes], []
        with ThreadPoolExecutor(1) as pool:
            run = pool.submit(self.json, "bench", *self.keys, "--no-load", "--reads", 100,
                              "--clients", 50, "--depth", depth, "--warmup",
                              f"{WARMUP_MS_PER_NODE * len(pids)}ms",
                              "--duration", f"{seconds}s")
            while wait([run], SAMPLE_S).not_done:
                samples.append((time.monotonic(), cpu_seconds(pids)))
        ended, last = samples[-1]
        begun, first = min(samples, key=lambda sample: abs(ended - seconds - sample[0]))
        return float((last - first) / (ended - begun) / run.result()["ops_per_s"] * 1e6)


def verdict(is_met: bool) -> str:
    return "met" if is_met else "NOT met"


def cpu(options: argparse.Namespace) -> None:
    for n in 1, 3:
        with Cluster(options, n, False) as plain, Cluster(options, n, True) as tls:
            for c in plain, tls:
                c.fill(*c.keys)
            for depth, goal in CPU_GOALS.items():
                rounds = [{c: c.cpu_per_get_us(depth, options.seconds)
                           for c in random.sample([plain, tls], 2)} for _ in range(options.rounds)]
                ratios = sorted(r[tls] / r[plain] for r in rounds)
                ratio = statistics.median(ratios)
                costs = ", ".join(f"{c.name} {statistics.median(r[c] for r in rounds):.1f} us"
                                  for c in (plain, tls))
                print(f"    nodes {n}, depth {depth}: {costs}: {ratio:.2f} x ({ratios[0]:.2f} to "
                      f"{ratios[-1]:.2f}); goal {goal} x: {verdict(ratio <= goal)}", flush=True)


async def come_back(c: Cluster, pb: Any, tls: ssl.SSLContext | None) -> Any:
    """One client of the last node, until a get is answered. Returns its open connection."""
    request = frame(pb.Request(id=1, get={"key": {"partition_key": b"probe"}}).SerializeToString())
    while True:
        writer = None
        try:
            reader, writer = await asyncio.open_connection(c.host, c.clients[-1], ssl=tls)
            writer.write(request)
            body = await reader.readexactly(int.from_bytes(await reader.readexactly(4), "big"))
            if pb.Response.FromString(body).HasField("get"):
                return writer
        except (OSError, EOFError):
            pass
        if writer:
            writer.transport.abort()
        await asyncio.sleep(random.uniform(0, 2 * AGAIN_S))


def crowd_is_back(c: Cluster, options: argparse.Namespace) -> float:
    """The time, by time.monotonic. Lowers the priority of its thread."""
    async def run() -> float:
        writers = await asyncio.wait_for(
            asyncio.gather(*(come_back(c, options.pb, tls) for _ in range(options.crowd))),
            PATIENCE_S)
        back = time.monotonic()
        for writer in writers:
            writer.transport.abort()
        return back
    tls = context(c.folder_of("root")) if c.has_tls else None
    if tls:
        tls.set_ecdh_curve("prime256v1")  # else openssl.cnf may choose one that is refused
    me = threading.get_native_id()
    os.setpriority(os.PRIO_PROCESS, me, os.getpriority(os.PRIO_PROCESS, me) + CROWD_NICE)
    return asyncio.run(run())


def restart_once(c: Cluster, options: argparse.Namespace) -> tuple[float, float, float]:
    """Seconds until all are back; p99 of the others in ms, before and meanwhile."""
    def others(seconds: float) -> float:
        told = c.json("--direct", "bench", *c.keys, "--no-load", "--reads", 100, "--clients", 16,
                      "--depth", 16, "--rate", options.rate, "--warmup", "1s", "--duration",
                      f"{seconds}s", nodes=[0, 1])
        return float(told["p99_us"]) / 1000
    before_ms = others(3)
    c.stop([2], signal.SIGKILL)
    with ThreadPoolExecutor(2) as pool:
        during_ms = pool.submit(others, BACK_GOAL_S)
        time.sleep(1)  # their own connecting and warming up is not measured
        begun = time.monotonic()
        c.start([2])
        back = pool.submit(crowd_is_back, c, options)
        return back.result() - begun, before_ms, during_ms.result()


def restart(options: argparse.Namespace) -> None:
    for has_tls in False, True:
        with Cluster(options, 3, has_tls) as c:
            c.fill(*c.keys)
            runs = [restart_once(c, options) for _ in range(options.restarts)]
        back_s = max(run[0] for run in runs)
        before, during = (statistics.median(run[i] for run in runs) for i in (1, 2))
        ratio = statistics.median(run[2] / run[1] for run in runs)
        print(f"    {c.name}: {options.crowd:,} clients back after {back_s:.1f} s at most; goal "
              f"{BACK_GOAL_S} s: {verdict(back_s <= BACK_GOAL_S)}. p99 of others {before:.1f} ms, "
              f"then {during:.1f} ms: {ratio:.2f} x; goal {P99_GOAL} x: "
              f"{verdict(ratio <= P99_GOAL)}", flush=True)


def move(options: argparse.Namespace) -> None:
    for has_tls in False, True:
        with Cluster(options, 3, has_tls, "--replicas", "1", "--map-size", "64GiB") as c:
            c.fill("--keys", options.move_keys, "--value-size", MOVE_VALUE_BYTES)
            wait_until("what was loaded is on disk", lambda: is_quiet(c), PATIENCE_S)
            c.join(c.add(), 0)
            c.wait_candidates(["n3"], [0])
            plan = c.json("admin", "add", "n3", "--yes", "--detach", nodes=[0])
            while (job := c.json("admin", "job", plan["job"], nodes=[0]))["state"] != "done":
                time.sleep(1)
        seconds = (job["ended_ms"] - job["begun_ms"]) / 1000
        mb = len(plan["steps"]) / 1024 * options.move_keys * (MOVE_VALUE_BYTES + KEY_BYTES) / 1e6
        print(f"    {c.name}: {mb:,.0f} MB in {seconds:.1f} s: {mb / seconds:,.0f} MB/s; goal "
              f"{MOVE_GOAL_MB_S}: {verdict(mb / seconds >= MOVE_GOAL_MB_S)}", flush=True)


def is_quiet(c: Cluster) -> bool:
    """The nodes write nothing for two seconds."""
    def written() -> list[str]:
        texts = [Path(f"/proc/{p.pid}/io").read_text() for p in c.processes]
        return [line for text in texts for line in text.splitlines() if "write_bytes" in line]
    before = written()
    time.sleep(2)
    return written() == before


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default="build", type=Path)
    parser.add_argument("--only", choices=["cpu", "restart", "move"])
    parser.add_argument("--rounds", default=5, type=int, help="of cpu")
    parser.add_argument("--seconds", default=1.0, type=float, help="of one load in a round")
    parser.add_argument("--keys", default=100000, type=int, help="of cpu and restart")
    parser.add_argument("--restarts", default=2, type=int)
    parser.add_argument("--crowd", default=1000, type=int, help="clients of the restarted node")
    parser.add_argument("--rate", default=3000, type=int, help="gets a second of the others")
    parser.add_argument("--move-keys", default=1000000, type=int, help="a quarter of them moves")
    parser.add_argument("--directory", type=Path, help="for the data; default: the build")
    options = parser.parse_args()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    for part in cpu, restart, move:
        if options.only in (None, part.__name__):
            print(f"  {part.__name__}", flush=True)
            parent = options.directory or options.build
            with tempfile.TemporaryDirectory(prefix="quoit-tls-", dir=parent) as scratch:
                options.scratch = Path(scratch).resolve()
                options.pb = load_schemas(ROOT / "proto", scratch)
                part(options)


if __name__ == "__main__":
    main()
