#!/usr/bin/python3
"""gateway: the speed of `quoit gateway` before three nodes, with TLS on every hop and a login.

    tests/bench/gateway.py [--build build] [--only throughput|latency|neighbour]

throughput  wrk on a strong bucket, and on the JSON gateways of three etcd members. Both have TLS,
            a user who is not root, linearizable reads and synced writes. They take turns.
latency     the median of one client through the gateway, and that of `quoit bench`.
neighbour   one tenant's latency on the idle gateway, and while another tenant sends all it can:
            gets, scans, queries, statements that need SQLite and watches, as --floods chooses.

CPU is that of all server processes. `scripts/setup bench` installs wrk and etcd.
"""

import argparse
import base64
import contextlib
import json
import statistics
import subprocess
import sys
import time
from pathlib import Path

import servers
from samples import record

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e/common"))
import rig  # noqa: E402
from gateway import HOST, Gateway, Http, authorization, key_path  # noqa: E402
from harness import equal, free_ports, wait_until  # noqa: E402

USER, PASSWORD = LOGIN = "bench", "a long secret"
KEYS = [f"key{i:06}" for i in range(1000)]
VALUE = "v" * servers.VALUE
OPS = "GET", "PUT"
QUIET, QUIET_PAUSE_S = ("quiet", PASSWORD), 0.001
# What the noisy tenant sends: its connections, which exceed a user's share where there is one.
FLOODS = {
    "gets": (64, "GET", key_path("strong", KEYS[0]), None),
    "scans": (300, "GET", "/v1/buckets/strong/keys", None),
    "queries": (64, "POST", "/v1/query", {"sql": "SELECT count(*) FROM strong"}),
    "sqlite": (16, "POST", "/v1/query", {"sql": "SELECT sum(length(_key)) FROM strong"}),
    "watches": (300, "GET", "/v1/buckets/fed/watch", None)}
# Follows the tables `ports` and `requests`. wrk's threads are spread over the ports.
LUA = """
local n_threads = 0
function setup(thread)
    n_threads = n_threads + 1
    thread.addr = wrk.lookup(wrk.host, ports[n_threads % #ports + 1])[1]
    thread:set("seed", n_threads)
end
function init()
    math.randomseed(seed)
    for i, r in ipairs(requests) do requests[i] = wrk.format(r[1], r[2], nil, r[3]) end
end
function request() return requests[math.random(#requests)] end
function done(summary, latency)
    local e = summary.errors
    print(summary.requests, summary.duration, latency:percentile(50),
          e.connect + e.read + e.write + e.status + e.timeout)
end
"""


def b64(text):
    return base64.b64encode(text.encode()).decode()


class Quoit:
    name = "quoit"

    def __init__(self, g):
        self.ports, self.token = [g.port], authorization(LOGIN)
        self.processes = [g.process, *g.cluster.processes]

    def request(self, op, key):
        return [op, key_path("strong", key)] + [VALUE] * (op == "PUT")


class Etcd:
    name = "etcd"

    def __init__(self, c, program):
        self.ports, self.token, self.context = free_ports(3), None, c.context_of(None)
        clients, peers = ([f"https://{HOST}:{port}" for port in ports]
                          for ports in (self.ports, free_ports(3)))
        tls = c.authority.issue([], [HOST], "serverAuth,clientAuth")
        self.processes = [rig.Process([
            program, "--name", f"e{i}", "--data-dir", c.root / f"e{i}",
            "--logger", "zap", "--log-level", "error",
            "--listen-client-urls", clients[i], "--advertise-client-urls", clients[i],
            "--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i],
            "--initial-cluster", ",".join(f"e{j}={url}" for j, url in enumerate(peers)),
            "--cert-file", tls / "tls.crt", "--key-file", tls / "tls.key",
            "--peer-cert-file", tls / "tls.crt", "--peer-key-file", tls / "tls.key",
            "--peer-trusted-ca-file", tls / "ca.crt"], c.root / f"e{i}.log") for i in range(3)]

    def close(self):
        for process in self.processes:
            process.end()

    def call(self, path, member=0, **body):
        with contextlib.closing(Http(self.ports[member], self.context).connect()) as connection:
            connection.request("POST", f"/v3/{path}", json.dumps(body),
                               {"Authorization": self.token} if self.token else {})
            response = connection.getresponse()
            if response.status != 200:
                raise OSError(f"etcd's {path}: {response.read()}")
            return json.load(response)

    def prepare(self):
        def serves():
            with contextlib.suppress(OSError):
                return all(self.call("kv/range", i, key=b64("k")) for i in range(3))
        wait_until("etcd serves", serves)
        for i in range(0, len(KEYS), 100):
            self.call("kv/txn", success=[{"request_put": {"key": b64(key), "value": b64(VALUE)}}
                                         for key in KEYS[i:i + 100]])
        for user in "root", USER:
            self.call("auth/user/add", name=user, password=PASSWORD)
            self.call("auth/role/add", name=user)
            self.call("auth/user/grant", user=user, role=user)
        self.call("auth/role/grant", name=USER,
                  perm={"permType": "READWRITE", "key": b64("k"), "range_end": b64("l")})
        self.call("auth/enable")
        self.token = self.call("auth/authenticate", name=USER, password=PASSWORD)["token"]
        equal(self.call("kv/range", key=b64(KEYS[-1]))["kvs"][0]["value"], b64(VALUE))

    def request(self, op, key):
        if op == "GET":
            return ["POST", "/v3/kv/range", json.dumps({"key": b64(key)})]
        return ["POST", "/v3/kv/put", json.dumps({"key": b64(key), "value": b64(VALUE)})]


def wrk(c, store, op, n_connections, seconds):
    def table(items):
        return json.dumps(items).replace("[", "{").replace("]", "}")
    script, pids = c.root / "wrk.lua", [process.pid for process in store.processes]
    script.write_text(f"ports = {table(store.ports)}\n"
                      f"requests = {table([store.request(op, key) for key in KEYS])}{LUA}")
    before_s = servers.cpu_seconds(pids)
    output = servers.run(["wrk", f"-t{min(3, n_connections)}", f"-c{n_connections}", f"-d{seconds}",
                          "--timeout", "30", "-H", f"Authorization: {store.token}",
                          "-s", str(script), f"https://{HOST}:{store.ports[0]}"])
    n, duration_us, p50_us, n_errors = map(float, output.split()[-4:])
    if n_errors or not n:
        sys.exit(f"{op} has failed on {store.name}:\n{output}")
    return {"rate": n / duration_us * 1e6, "p50_us": p50_us,
            "cpu_us": (servers.cpu_seconds(pids) - before_s) / n * 1e6}


def throughput(c, g, args):
    with contextlib.closing(Etcd(c, servers.program("etcd"))) as etcd:
        etcd.prepare()
        stores = [Quoit(g), etcd]
        for op in OPS:
            for store in stores:
                wrk(c, store, op, args.connections, args.seconds)  # to warm up
            for i in range(args.rounds):
                for store in reversed(stores) if i % 2 else stores:
                    turn = wrk(c, store, op, args.connections, args.seconds)
                    record(f"{op.lower()}_per_s", store.name, turn["rate"])
                    record(f"{op.lower()}_cpu_us", store.name, turn["cpu_us"])


def latency(c, g, args):
    def library(op):
        return json.loads(servers.run(
            [str(c.command), "--tls", str(c.folder_of(USER)),
             *f"bench -e {c.endpoints} -b strong -o json --clients 1 --connections auto --keys "
              f"{len(KEYS)} --reads {100 * (op == 'GET')} --warmup 200ms --duration 1s "
              "--assert errors=0".split()]))
    for op in OPS * args.rounds:
        record(f"{op.lower()}_p50_us", "gateway", wrk(c, Quoit(g), op, 1, 1)["p50_us"])
        record(f"{op.lower()}_p50_us", "library", library(op)["p50_us"])


@contextlib.contextmanager
def flood(c, g, name):
    n_connections, method, path, body = FLOODS[name]
    script = c.root / f"{name}.lua"
    script.write_text(f"wrk.method = '{method}'\n" +
                      (f"wrk.body = [[{json.dumps(body)}]]\n" if body else ""))
    process = subprocess.Popen(
        ["wrk", "-t1", f"-c{n_connections}", "-d1h", "-s", script, g.url + path,
         "-H", f"Authorization: {authorization(LOGIN)}", "-H", "Content-Type: application/json"],
        stdout=subprocess.DEVNULL)
    try:
        yield
        equal(process.poll(), None, "wrk's exit code")
    finally:
        process.kill()
        process.wait()


def quiet_tenant(g, seconds):
    """Times gets, and then asks for one of everything else. Returns p50, p99 and the errors."""
    headers, times_us, n_errors = {"Authorization": authorization(QUIET)}, [], 0
    with contextlib.closing(g.connect()) as connection:
        g.get(FLOODS["gets"][2], auth=QUIET, connection=connection)
        end = time.monotonic() + seconds
        while (start := time.monotonic()) < end or len(times_us) < 2:
            connection.request("GET", key_path("strong", KEYS[-1]), headers=headers)
            with connection.getresponse() as response:
                response.read()
            times_us.append((time.monotonic() - start) * 1e6)
            n_errors += response.status != 200
            time.sleep(QUIET_PAUSE_S)
    for _, method, path, body in FLOODS.values():
        try:
            with g.request(method, path, json=body, auth=QUIET) as response:
                n_errors += response.status != 200
        except TimeoutError:
            n_errors += 1
    cuts = statistics.quantiles(times_us, n=100, method="inclusive")
    return cuts[49], cuts[98], n_errors


def neighbour(c, g, args):
    c.create("fed --feed 1d")
    c.add_user(QUIET[0], roles=["reader"], password=PASSWORD)
    for arm in ["idle", *args.floods] * args.flood_rounds:
        with contextlib.ExitStack() as floods:
            for name in FLOODS:
                if arm in (name, "all"):
                    floods.enter_context(flood(c, g, name))
            time.sleep(0 if arm == "idle" else args.warmup)
            p50_us, p99_us, n_errors = quiet_tenant(g, args.seconds)
        record("quiet_errors", arm, n_errors)
        record("quiet_p50_ms", arm, p50_us / 1000)
        record("quiet_p99_ms", arm, p99_us / 1000)
        wait_until("the flood has ended", lambda: g.total("quoit_gateway_requests_in_flight") == 1)


def main():
    parts = {part.__name__: part for part in (throughput, latency, neighbour)}
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda name: Path(name).resolve(), default="build")
    parser.add_argument("--only", choices=parts)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=2,
                        help="of a turn of `throughput` or `neighbour`")
    parser.add_argument("--floods", nargs="+", choices=[*FLOODS, "all"],
                        default=["gets", "queries", "watches", "all"], help="of `neighbour`")
    parser.add_argument("--flood-rounds", type=int, default=3)
    parser.add_argument("--warmup", type=int, default=2, help="seconds of a flood before a turn")
    parser.add_argument("--connections", type=int, default=33)
    args = parser.parse_args()
    with rig.cluster(3, tls=True, on_disk=True, partitions=None, workers=1, map_size="4GiB",
                     programs=(args.build / "server/quoitd", args.build / "client/quoit")) as c:
        c.create("strong --kind strong")
        c.add_user(USER, roles=["writer"], password=PASSWORD)
        c.run("put -b strong -", stdin="".join(f"{key}\t{VALUE}\n" for key in KEYS))
        for name in [args.only] if args.only else parts:
            with Gateway(c, https=True, auth=LOGIN) as g:
                equal(g.get(key_path("strong", KEYS[-1]), expect=200).body, VALUE.encode())
                parts[name](c, g, args)


if __name__ == "__main__":
    main()
