"""The training load for profile-guided optimisation: `train.py QUOITD QUOIT`.

It runs the common requests, pipelined and not, against one node and against three, on loopback.
An instrumented quoitd writes its profile when it stops. The nodes are those of tests/rig, so they
end with this process, and their data is removed.
"""

import itertools
import signal
import socket
import sys
from pathlib import Path

import rig

DEPTHS = (1, 16)
BENCH = "bench --keys 5000 --clients 8 --warmup 0s --duration 1s"
REDIS_REQUESTS = 1000  # of each command, at each depth


def train(cluster: rig.Cluster) -> None:
    cluster.wait_healthy()
    cluster.run(BENCH)
    for depth, reads, routing in itertools.product(DEPTHS, (0, 100), ("", "--connections auto")):
        cluster.run(f"{BENCH} --no-load --depth {depth} --reads {reads} {routing}")
    cluster.wait_bucket()
    with cluster.resp() as redis:
        for depth in DEPTHS:
            for first in range(0, REDIS_REQUESTS, depth):
                keys = range(first, first + depth)
                redis.pipeline([("SET", f"key:{i}", "v" * 100) for i in keys])
                redis.pipeline([("GET", f"key:{i}") for i in keys])
                redis.pipeline([("INCR", f"sum:{i % 100}") for i in keys])
    cluster.stop()


def main() -> None:
    for ending in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(ending, lambda number, _: sys.exit(128 + number))
    try:
        with socket.create_server(("127.0.0.1", 0)) as server:
            socket.create_connection(server.getsockname(), 5).close()
    except OSError as error:
        sys.exit(f"quoitd cannot be trained, because loopback does not work: {error}. "
                 "Set DEB_BUILD_OPTIONS=nopgo to build it without a profile.")
    programs = [Path(name).resolve() for name in sys.argv[1:]]
    for n_nodes in 1, 3:
        with rig.Cluster(n_nodes, programs=programs, redis=True, partitions=None,
                         on_disk=True) as cluster:
            train(cluster)


if __name__ == "__main__":
    main()
