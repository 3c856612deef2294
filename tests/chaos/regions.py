"""regions: banks in three distant regions with TLS, while each region is cut off in turn.

Nine nodes have a zone each. There are five banks (bank_load.py), judged by bank_checks.py:

    eu, us, ap   its accounts are pinned to that region, and its clients run there
    led          its accounts have a replica in each region, and their leaders change region
    mixed        half of its accounts are pinned, and half are on the shared ring

A region that is cut off must keep its own bank and its open periods in service, and the other two
must keep the shared ring.
"""

import contextlib
import json
import subprocess
import time
import types

import bank_checks
from bank_load import KINDS, BankLoad, Clerk, LAST_MS
from cluster import die_with_parent, wait_until
from load import QUORUM, Failed
from rig.certificates import Authority, context
from rig.regions import Regions
from storm import TIMEOUT_MS, WRITES_MIN
from strong_load import FIRST_NODE, Library
from trial import HEALED_S, Trial, Violated

ZONES = "abc"  # of each region
LAYOUTS = {"range": "--by range", "hash": "--by hash --parts 2"}
CUT_S = (12, 20)  # longer than the nodes' --clock-trust and --outcome-age


class Bank:
    """Its clients run in `region`, and know only the nodes there."""

    def __init__(self, t, name, region, layouts):
        self.t, self.name, self.region = t, name, region
        for kind, layout in layouts.items():
            t.must(region, f"admin bucket create {name}-{kind} --kind strong {layout}")

    def open(self, rate):
        t, nodes = self.t, self.t.nodes_in(self.region)
        with nodes[0].client() as client:
            ids = client.bucket("LIST")
        buckets = {kind: ids[f"{self.name}-{kind}".encode()] for kind in KINDS}
        with t.network.inside(self.region):
            library = Library(t.tools.strong_client, buckets["range"],
                              [(node.host, node.client_port) for node in nodes],
                              {"STRONG_TLS": str(t.root)})
        t.cleanups.callback(library.kill)
        wait_until("the library finds the buckets", lambda: all(
            library.learn(handle, TIMEOUT_MS, f"{self.name}-{kind}")
            for handle in range(FIRST_NODE + len(nodes)) for kind in KINDS))
        handles = [types.SimpleNamespace(index=i, name=node.name) for i, node in enumerate(nodes)]
        self.load = BankLoad(library, lambda: handles, self.name, t.seed, rate, (TIMEOUT_MS,),
                             buckets=buckets, scan=self._scan)
        t.cleanups.callback(self.load.ending.set)

    def _scan(self, kind, prefix, consistency):
        done = self.t.quoit(self.region, f"ls -b {self.name}-{kind} {prefix} --values -t 3s "
                                         f"-c {consistency} -o json")
        return None if done.returncode else {
            record["key"]: record.get("value", str(record))
            for record in map(json.loads, done.stdout.splitlines())}

    def shortfalls(self):
        """A transaction inside one region is too quick to be sure of unknown outcomes."""
        counts = self.load.history.counts()
        return [name for name in ("transfers done", "sums", "gets") if counts[name] < WRITES_MIN]

    def close(self):
        self.load.end(HEALED_S)
        self.load.libquoit.close()
        if found := bank_checks.violations(self.load.history, forgets=self.t.load.purges):
            first = "\n".join(f"  key {key}: {sentence}" for key, sentence in found[:10])
            raise Violated(f"{len(found)} answers of the bank {self.name} cannot be true:\n{first}")


class DistantTrial(Trial):
    WORKERS = (1, 2)

    def __init__(self, tools, directory, seed, bank_rate, **options):
        self.network, self.cleanups = Regions(), contextlib.ExitStack()
        self.bank_rate, self.banks = bank_rate, {}
        places = [(region, i) for region in self.network.names for i in range(len(ZONES))]
        super().__init__(tools, directory, len(places), seed,
                         hosts=[self.network.host(*place) for place in places], **options)
        authority = Authority(self.cluster.directory)
        self.root = authority.user("root")
        self.cluster.tls = context(self.root)
        for node, (region, i) in zip(self.nodes, places):
            node.wrap = self.network.wrapper(region)
            node.options += ["--zone", f"{region}/{ZONES[i]}",
                             "--tls", str(authority.node(node.name, [node.host]))]

    def __exit__(self, *_):
        with self.network:
            self.cleanups.close()
            super().__exit__()

    def nodes_in(self, region):
        first = self.network.names.index(region) * len(ZONES)
        return self.nodes[first:first + len(ZONES)]

    def quoit(self, region, line):
        endpoints = ",".join(f"{node.host}:{node.client_port}" for node in self.nodes_in(region))
        return subprocess.run(
            [*self.network.wrapper(region), self.tools.quoit, "-e", endpoints, "--tls", self.root,
             "-q", *line.split()], capture_output=True, text=True, check=False,
            timeout=2 * HEALED_S, preexec_fn=die_with_parent)

    def must(self, region, line):
        done = self.quoit(region, f"{line} -t {HEALED_S:.0f}s")
        if done.returncode != 0:
            raise Violated(f"in {region}, `quoit {line}` fails: {done.stdout}{done.stderr}")
        return done.stdout

    def wait_healthy(self):
        """Until all regions are healthy, and have the same ring."""
        def agree():
            asked = [self.quoit(r, "admin status --check -o json") for r in self.network.names]
            return not any(done.returncode for done in asked) and \
                len({json.loads(done.stdout)["epoch"] for done in asked}) == 1
        wait_until("the cluster is healthy", agree, 2 * HEALED_S)

    def begin(self):
        super().begin()
        self.load.purges = "--purge-age" in self.cluster.options
        regions = self.network.names
        self.wait_healthy()
        self.must(regions[0], "admin " + " ".join(
            f"tag {node.name} {r}" for r in regions for node in self.nodes_in(r)) + " --yes")
        self.wait_healthy()
        for region in regions:
            self._add_bank(region, region, {k: f"{LAYOUTS[k]} --on {region}" for k in KINDS})
            self.must(region, f"admin bucket create {region}-time --by time --every day "
                              f"--on {region}")
        self._add_bank("led", regions[0], {k: f"{LAYOUTS[k]} --lead {regions[0]}" for k in KINDS})
        self._add_bank("mixed", regions[1], {"range": f"--by range --on {regions[0]}", "hash": ""})
        self.wait_healthy()
        for bank in self.banks.values():
            bank.open(self.bank_rate)
        self.wait_answers(self.banks, "at first")

    def _add_bank(self, name, region, layouts):
        self.banks[name] = Bank(self, name, region, layouts)

    def wait_answers(self, names, when):
        """Until each client of these banks has got one more answer."""
        loads, until = [self.banks[name].load for name in names], time.monotonic() + HEALED_S
        for load, before in [(load, load.n_written.copy()) for load in loads]:
            while behind := load.lanes_behind(before):
                for node in self.nodes:
                    node.check_runs()
                if time.monotonic() > until:
                    raise Violated(f"{when}, the bank {load.name} has not answered "
                                   f"{', '.join(behind)} within {HEALED_S:.0f} s")
                self.run_for(0.05)

    def _check_inside(self, region, rng):
        Clerk(self.banks[region].load, rng, (LAST_MS,)).use_all()
        self.must(region, f"put -b {region}-time {time.strftime('%F', time.gmtime())}:k v")
        if self.quoit(region, f"put -b {region}-time 2001-01-01:k v -t 2s").returncode == 0:
            raise Violated(f"{region} has opened a period without the voters")
        status = self.quoit(region, "admin status -o json").stdout
        if "open periods" not in status:
            raise Violated(f"in {region}, status does not say when the periods run out: {status}")

    def cut_off(self, region, rng, seconds):
        """Returns how many transfers the region's own bank has done meanwhile."""
        history = self.banks[region].load.history
        with self.network.cut_off(region):
            n_before = len(history.answered("transfer"))
            self.run_for(seconds)
            self.wait_answers(self.network.names, f"with {region} cut off")
            self._check_inside(region, rng)
            self.load.pause()
            self.load.sweep(rng.choice(self.cluster.others(*self.nodes_in(region))).index, QUORUM)
            self.load.start()
            n_transfers = len(history.answered("transfer")) - n_before
        self.wait_healthy()
        for kind in KINDS:
            self.must(region, f"admin partitions pin led-{kind} --all --lead {region} --yes")
        self.wait_answers(self.banks, f"after {region} was cut off")
        self.demand_truth()
        return n_transfers

    def close_banks(self):
        until = time.monotonic() + HEALED_S
        while short := [name for name, bank in self.banks.items() if bank.shortfalls()]:
            if time.monotonic() > until:
                raise Failed(f"too little was done in the banks {', '.join(short)}")
            self.wait_answers(short, "at the end")
        for bank in self.banks.values():
            bank.load.ending.set()
        for bank in self.banks.values():
            bank.close()


class RegionCuts:
    """The part of scripts/chaos."""
    name = "regions"

    def __init__(self):
        self.lines = []

    def run(self, t, rng, until):
        n_transfers = []
        while not n_transfers or time.monotonic() < until:
            for region in rng.sample(t.network.names, len(t.network.names)):
                n_transfers.append(t.cut_off(region, rng, rng.uniform(*CUT_S)))
                t.tell(f"{region} was cut off, and did {n_transfers[-1]} transfers meanwhile")
        t.close_banks()
        self.lines = [f"{len(n_transfers)} times a region was cut off, and {sum(n_transfers):,} "
                      "transfers were done inside; sums, balances and journals agree"]
        for name, bank in t.banks.items():
            first, *_, last = bank.load.history.figures()
            self.lines += [f"  {name:<6}{first}", f"        {last}"]

    def summary(self):
        return self.lines
