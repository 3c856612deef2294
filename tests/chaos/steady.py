"""steady: one node under a constant load, without faults or restarts. Its memory must stay flat.

The load comes in turns with new connections. Each turn overwrites the same keys, so the live data
does not grow, while values expire, indexes change, and a watch reads the change feed.
"""

import collections
import concurrent.futures
import json
import subprocess
import time

from cluster import Cluster, wait_until
import rig
from harness import free_ports
from rig.certificates import Authority, context
from rig.resp import Error, Resp
from soak_site import OPTIONS
from soak_usage import Usage
from trial import Violated

TURN_S, DOCUMENTS = 20, 500
BUCKETS = {"plain": "", "expiring": "--by range", "counters": "--kind strong",
           "accounts": "--kind strong --by hash --parts 4", "documents": "--by hash --parts 4"}
# Bucket -> its share of --rate, and the options of `quoit bench`.
BENCHES = {"plain": (0.5, "--keys 50000 --depth 16"), "expiring": (0.1, "--keys 5000 --ttl 5s"),
           "counters": (0.05, "--keys 1000 --write add --depth 4"),
           "accounts": (0.03, "--keys 100 --write transfer")}
QUERIES = ("SELECT _key FROM documents WHERE colour = 1",
           "SELECT _key FROM documents USE INDEX (listed) WHERE colour = 1 ORDER BY n LIMIT 20",
           "SELECT colour, max(n) FROM documents GROUP BY colour")


def redis_commands(n):
    key = f"k{n % 100}"
    return [["SET", key, n, "EX", 5], ["HSET", "hash", key, n], ["SADD", "set", key],
            ["SREM", "set", key], ["EVAL", "return redis.call('INCR', KEYS[1])", 1, "calls"],
            ["MULTI"], *(["INCR", f"wide{i}"] for i in range(200)), ["EXEC"], ["SCAN", 0]]


class Steady:
    name = "steady"

    def __init__(self, tools, directory):
        self.tools, self.directory, self.counts = tools, directory, collections.Counter()
        self.cluster = Cluster(tools.quoitd, tools.pb, directory, 1,
                               options=[*OPTIONS, "--workers", "2"])
        (self.node,), (self.redis_port,) = self.cluster.nodes, free_ports(1)
        authority = Authority(directory)
        root = authority.user("root")
        self.cluster.tls = context(root)
        self.node.options = ["--tls", authority.node(self.node.name, [self.node.host]),
                             "--redis-listen", f"{self.node.host}:{self.redis_port}"]
        self.command = [tools.quoit, "-e", f"{self.node.host}:{self.node.client_port}",
                        "--tls", root]

    def folders(self):
        return {self.node.name: [self.node.data]}

    def must(self, line, *more, stdin=""):
        done = subprocess.run([*self.command, *line.split(), *more], input=stdin, text=True,
                              capture_output=True, env=rig.ENV, check=False)
        if done.returncode != 0:
            self.node.check_runs()
            raise Violated(f"`quoit {line}` ends with {done.returncode}: {done.stderr}")
        return done.stdout

    def _bench(self, bucket, rate):
        share, options = BENCHES[bucket]
        loads = self.counts[bucket] == 0
        return json.loads(self.must(
            f"bench -b {bucket} {options} --rate {max(1, round(rate * share))} --clients 4 -t 60s "
            f"--duration {TURN_S}s --warmup 0s -o json --assert errors=0" +
            " --no-load" * (not loads)))["ops"]

    def _use_the_rest(self):
        n = self.counts["imports"] = self.counts["imports"] + 1
        self.must("import - -b documents -t 60s", stdin="".join(
            f'{i}\t{{"colour":{(i + n) % 5},"n":{i * n % 997}}}\n' for i in range(DOCUMENTS)))
        for query in QUERIES:
            self.must("query --strict -t 60s", query)
        with Resp(self.redis_port, tls=self.cluster.tls) as redis:
            if errors := [r for r in redis.pipeline(redis_commands(n)) if isinstance(r, Error)]:
                raise Violated(f"the Redis port answers {errors[0]}")

    def _turn(self, rate, usage):
        with concurrent.futures.ThreadPoolExecutor(len(BENCHES)) as pool, subprocess.Popen(
                [*self.command, "watch", "-b", "counters", "-q"], env=rig.ENV,
                stdout=subprocess.DEVNULL) as watch:
            try:
                benches = {bucket: pool.submit(self._bench, bucket, rate) for bucket in BENCHES}
                while concurrent.futures.wait(benches.values(), timeout=2).not_done:
                    self._use_the_rest()
                    usage.sample()
                if watch.poll() is not None:
                    raise Violated(f"`quoit watch` ends with {watch.returncode}")
            finally:
                watch.terminate()
        self.counts.update({bucket: bench.result() for bucket, bench in benches.items()})

    def run(self, seconds, rate):
        """Returns lines for the report."""
        until = time.monotonic() + seconds
        self.node.start()
        try:
            wait_until("the node serves", self.node.reads)
            for name, layout in BUCKETS.items():
                self.must(f"admin bucket create {name} {layout} --feed 3m")
            self.must("admin index create near -b documents .colour")
            self.must("admin index create listed -b documents --global .colour --order-by .n")
            usage = Usage(self, [self.node])
            while not self.counts or time.monotonic() < until:
                self._turn(rate, usage)
            self.node.terminate()
        finally:
            self.node.kill()
        return [", ".join(f"{n:,} {name}" for name, n in self.counts.items()), *usage.judge()]
