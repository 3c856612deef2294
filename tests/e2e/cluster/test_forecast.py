#!/usr/bin/python3
"""What `quoit simulate` foretells for Unicode's characters is within 5 % of a real cluster: the
bytes and the load of each node, and the bytes that one more node gets. The forecast draws its own
hash and ids, so nodes are compared by their rank; chance moves these figures by about 1 %.
Reads are tried with one replica only: among several they avoid whichever node is slow just then.

    test_forecast.py QUOITD QUOIT [NAME...]       prints TAP
"""

import json
import random
import subprocess
import sys
from pathlib import Path

import rig
from harness import check, equal, main, wait_until
from sql_queries import SOURCE

QUOIT = Path(sys.argv[2]).resolve()
N_NODES = 4
OFF_MAX = 0.05
BATCH = 4000  # requests of one command, which has a time limit


class Site(rig.Cluster):
    def weighed(self, by):
        """The plan of a balance; {} while the nodes cannot tell."""
        p = self.quoit(0, "admin", "balance", "--by", by, "--dry-run", "-o", "json")
        return json.loads(p.stdout or "{}")

    def sizes(self):
        return {n["node"]: n["bytes_before"] for n in self.weighed("size").get("nodes", [])}

    def moved(self, before):
        """Shared slots go only to the newcomer; a bucket's own may also pass among the others."""
        if not before:
            return self.sizes().get(f"n{N_NODES}", 0)
        return sum(before[keys]["bytes"] * len(set(p["nodes"]) - set(before[keys]["nodes"]))
                   for keys, p in self.partitions("tried").items())

    def loads(self):
        balance = self.weighed("load").get("balance") or {"nodes": []}
        return [n["permille_before"] for n in balance["nodes"]]


def write_characters(path):
    """Keys such as Lu:0041. Capitals are asked for five times. Returns a key for each request."""
    asked = []
    with open(path, "w") as out:
        out.write("id;hits;name\n")
        for code, name, category, *_ in (line.split(";") for line in SOURCE.open()):
            hits = 5 if category == "Lu" else 1
            out.write(f"{category}:{code};{hits};{name}\n")
            asked += [f"{category}:{code}"] * hits
    random.Random(1).shuffle(asked)
    return asked


def comes_near(what, measure, foretold):
    """The nodes tell what has happened with some delay."""
    seen = []

    def is_near():
        seen[:] = measure()
        return len(seen) == len(foretold) and all(
            abs(real - told) <= OFF_MAX * real for real, told in zip(seen, foretold))
    try:
        wait_until(f"{what} are as foretold", is_near)
    finally:
        print(f"# {what}: foretold {foretold}, measured {seen}")


def parts_of(values):
    values = sorted(values, reverse=True)
    return [round(value / sum(values), 4) for value in values] if sum(values) else []


def forecast(scheme, *how):
    p = subprocess.run([QUOIT, "simulate", *how, "--nodes", str(N_NODES), scheme, "-o", "json"],
                       capture_output=True, text=True)
    equal(p.returncode, 0, p.stderr)
    return json.loads(p.stdout)["schemes"][0]


def is_foretold(scheme, reads):
    table = rig.scratch() / "characters.csv"
    asked = write_characters(table)
    how = [table, "--key", "id", "--value", "name"]
    told = forecast(scheme, *how, "--counts", "hits", "--reads", "100" if reads else "0")
    with Site(N_NODES, steward_every="1h", partitions=None) as c:
        c.create("tried" + ("" if scheme == "shared" else f" --by {scheme}"))
        c.run("import -c all -b tried", *how)
        comes_near("sizes", lambda: sorted(c.sizes().values(), reverse=True),
                   told["node_bytes"])
        c.create("anew --by hash")  # with other partitions the nodes forget the import's load
        c.run("admin bucket drop anew --yes")
        c.settle()
        names = {row[0]: row[2] for row in (line.split(";") for line in table.open())}
        for first in range(0, len(asked), BATCH):
            keys = asked[first:first + BATCH]
            if reads:
                c.run("get -b tried", *keys)
            else:
                c.run("put -c all -b tried -", stdin="".join(f"{k}\t{names[k]}" for k in keys))
        comes_near("loads", lambda: parts_of(c.loads()),
                   parts_of(told["node_load"]))
        c.candidates(1)
        before = None if scheme == "shared" else c.partitions("tried")
        c.run(f"admin add n{N_NODES} --yes")
        comes_near("moved bytes", lambda: [c.moved(before)], [round(told["moved_bytes"]["mean"])])
    return told


def the_shared_ring():
    is_foretold("shared", reads=False)


def a_range_bucket():
    told = is_foretold("range --at Lm,Lo:1,Lt,M,N,P,S,So:2 --replicas 2", reads=False)
    check(told["size_skew"]["low"] > 1.15, "an even scheme would prove little")


def a_list_bucket():
    told = is_foretold("list --listed Lo,Lu,So --parts 2 --replicas 1", reads=True)
    check(told["load_skew"]["low"] > 1.15, "an even scheme would prove little")


def the_splits_of_the_steward():
    table = rig.scratch() / "characters.csv"
    write_characters(table)
    how, scheme = [table, "--key", "id", "--value", "name"], "range --replicas 1 --split-size 100K"
    told = forecast(scheme, *how)

    def measure():
        counts = [p["records"] or 0 for p in c.partitions("tried").values()]
        return [len(counts), max(counts) / max(sum(counts), 1)]
    with rig.cluster(N_NODES, steward_every="1s") as c:
        c.create(f"tried --by {scheme} --steward off")
        c.run("import -b tried", *how)
        c.run("admin bucket set tried --steward on")
        comes_near("partitions, and the largest share", measure,
                   [told["partitions"]["mean"], told["hottest_share"]["mean"]])


if __name__ == "__main__":
    main([the_shared_ring, a_range_bucket, a_list_bucket, the_splits_of_the_steward], sys.argv[3:])
