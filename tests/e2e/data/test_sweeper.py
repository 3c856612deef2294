#!/usr/bin/python3
"""What killed coordinators leave behind goes away. The test reads the data files of all nodes.

    test_sweeper.py QUOITD QUOIT PROTO_DIR [NAME...]       prints TAP
"""

import collections
import os
import signal
import subprocess
import sys

import rig
from client import Client
from harness import check, equal, main, wait_until

PB = rig.schemas()
BUCKETS = "shared", "ranged"
N_IN_FLIGHT = 32
KILLS_MAX = 20
# storage/README.md, and server/core/record/txn_decision.h.
DECISIONS, OWN = 0x7fffffff, 0x80000000
FLAG_DELETED, FLAG_MOMENT, FLAG_INTENT = 1, 2, 32


class Three(rig.Cluster):
    def __init__(self):
        super().__init__(3)
        self.collects = False
        self.n_sent = self.mark = 0

    def options(self, _):
        purges = ["--purge-age", "2s", "--clock-trust", "1s"] if self.collects else []
        return ["--workers", "2", "--outcome-age", "3s", *purges]

    def run(self, line):
        done = self.quoit(1, *line.split())
        equal(done.returncode, 0, f"{line}: {done.stderr}: exit code")
        return done.stdout

    def send(self, client, ids):
        """A transaction that puts a new key into both buckets."""
        self.n_sent += 1
        items = [PB.TxnItem(key=client.key(b"k%d" % self.n_sent, bucket=ids[name.encode()]),
                            kind=PB.UPDATE_PUT, value=b"v") for name in BUCKETS]
        client.send(client.request(txn=PB.TxnRequest(id=os.urandom(16), items=items),
                                   attempt={"id": 1, "mark": self.mark}))

    def kill_in_flight(self):
        """Kills n0 amid the transactions that it coordinates, and stops the others."""
        with Client(PB, (self.host, self.clients[0])) as client:
            ids = client.bucket("LIST")
            client.send(client.request(ping=PB.PingRequest()))
            self.mark = client.receive().now
            for _ in range(N_IN_FLIGHT):
                self.send(client, ids)
            n_done = 0
            while n_done < N_IN_FLIGHT:
                response = client.receive()
                n_done += response.txn.outcome == PB.TXN_DONE
                self.mark = max(self.mark, response.now)
                self.send(client, ids)
            self.stop([0], signal.SIGKILL)
        self.stop([1, 2])

    def on_disk(self, i):
        """The numbers of records by their kind, of a node that has stopped."""
        path = next(self.data(i).rglob("data.mdb")).parent
        dump = subprocess.run(["mdb_dump", "-s", "kv", path], capture_output=True, text=True,
                              check=True).stdout
        lines = [bytes.fromhex(line) for line in dump.splitlines() if line.startswith(" ")]
        kinds = collections.Counter()
        for key, record in zip(lines[::2], lines[1::2]):
            bucket = int.from_bytes(key[8:12], "big")
            if bucket == DECISIONS:
                kinds["receipt" if record[2] & FLAG_MOMENT else "decision"] += 1
            else:
                kinds[("ranged " if bucket >= OWN else "shared ") +
                      ("intent" if record[2] & FLAG_INTENT else
                       "tombstone" if record[2] & FLAG_DELETED else "value")] += 1
        return kinds

    def n_on_shared_ring(self, i):
        with Client(PB, (self.host, self.clients[i])) as client:
            told = client.call(status={"ring": True})
        return sum(n - 1 for n in told.vnode_records if n)

    def disks_have(self, kinds, besides=None):
        """The nodes then run again: a replica may have missed a write, and repairs it."""
        self.stop()
        found = [self.on_disk(i) for i in self.nodes(None)]
        print(f"# {found}")
        self.start()
        self.wait_healthy()
        return all({kind: n for kind, n in each.items() if kind != besides} == kinds
                   for each in found)


def nothing_of_abandoned_transactions_stays_on_disk():
    with Three() as c:
        c.wait_healthy()
        c.run("admin bucket create shared --kind strong")
        c.run("admin bucket create ranged --kind strong --by range")
        c.all_reach(c.epoch(1))
        for _ in range(KILLS_MAX):
            c.kill_in_flight()
            left = c.on_disk(1) & c.on_disk(2)
            if all(left[kind] for kind in ("decision", "shared intent", "ranged intent")):
                break
            c.start()
            c.wait_healthy()
        else:
            check(False, f"no kill has left all kinds of records: {left}")

        c.collects = True
        c.start()
        c.wait_healthy()
        keys = [sorted(c.run(f"ls -b {name} -c quorum").splitlines()) for name in BUCKETS]
        equal(keys[0], keys[1], "the keys of both buckets")
        n = len(keys[0])
        check(n >= N_IN_FLIGHT, f"only {n} transactions are done")
        wait_until("the shared ring has the values alone",
                   lambda: all(c.n_on_shared_ring(i) == n for i in c.nodes(None)))
        wait_until("the disks have the values", lambda: c.disks_have(
            {"shared value": n, "ranged value": n}, besides="ranged tombstone"))
        # An aborted intent leaves a tombstone, and a few among many values are not worth a purge.
        c.run("del -b ranged --prefix k --yes")
        wait_until("the tombstones are purged", lambda: all(
            node["load"]["keys"] == n for node in c.status(1)["nodes"]))
        wait_until("the disks have nothing else", lambda: c.disks_have({"shared value": n}))


if __name__ == "__main__":
    main([nothing_of_abandoned_transactions_stays_on_disk], sys.argv[4:])
