"""promise_intents: transactions that one version leaves open are finished by the other.

The coordinator is killed with transactions in flight, and the data files of the other two nodes
show which of them are committed, and which keys still have intents. The files are read in the
format of level 5 (storage/README.md), which every version has to write at that level. From level 6
on, every second transaction has its decision in a home.
"""

import dataclasses
import re
import signal
import subprocess
from typing import Any

from harness import check, equal
from promise_dataset import parse
from promise_secure import Secure

BUCKETS = {"shared": "", "ranged": "--by range --steward off"}
N_IN_FLIGHT = 64
N_KEYS = 20 * N_IN_FLIGHT  # one for each transaction, which bounds the number of kills
# Transaction n writes the n-th key, which is also its id of 16 bytes.
KEYS = "".join(f"txn-{n:012}\n" for n in range(N_KEYS))
DECISIONS = 0x7fffffff, 0xa0000000  # the ids of their buckets: on the shared ring, and in homes
FLAG_EXPIRES, FLAG_INTENT = 2, 32  # only the decision COMMITTED has no expiry time


@dataclasses.dataclass
class Disk:
    """The transactions that have an intent on a node, by their numbers."""
    intents: dict[str, set[int]]  # by bucket
    committed: set[int]
    undecided: set[int]


def number(text: bytes) -> int:
    """Of the transaction whose key is in the text."""
    return int(re.findall(rb"txn-(\d{12})", text)[-1])


def read_disk(cluster: Secure, node: int, ids: dict[bytes, int]) -> Disk:
    dump = subprocess.run(["mdb_dump", "-s", "kv", cluster.data(node) / "store"],
                          capture_output=True, text=True, check=True).stdout
    lines = [bytes.fromhex(line) for line in dump.splitlines() if line.startswith(" ")]
    records = [(int.from_bytes(key[8:12], "big"), key, record)
               for key, record in zip(lines[::2], lines[1::2])]
    # The key of a decision ends with an id, which the intents of its transaction have too.
    decisions = {key[-16:]: record[2] for bucket, key, record in records if bucket in DECISIONS}
    disk = Disk({name: set() for name in BUCKETS}, set(), set())
    for bucket, key, record in records:
        if record[2] & FLAG_INTENT:
            disk.intents["shared" if bucket == ids[b"shared"] else "ranged"].add(number(key))
            flags = [flags for txn_id, flags in decisions.items() if txn_id in record]
            if not flags:
                disk.undecided.add(number(key))
            elif not flags[0] & FLAG_EXPIRES:
                disk.committed.add(number(key))
    return disk


class Transactions:
    """Transaction n replaces the value "old" of the key n by "new", in both buckets."""

    def __init__(self, cluster: Secure, pb: Any) -> None:
        self.cluster, self.pb = cluster, pb
        self.n_sent = 0
        self.committed: set[int] = set()
        for name, options in BUCKETS.items():
            cluster.administer(f"admin bucket create {name} --kind strong {options}")
            cluster.run(f"put -b {name} -", stdin=KEYS.replace("\n", "\told\n"))
        self.n_homes = 2 if cluster.level >= 6 else 1
        if self.n_homes > 1:
            cluster.administer("""admin tag n1 near --yes
                                  admin partitions pin ranged --all --lead near --yes""")
        with cluster.client(0) as client:
            self.ids = client.bucket("LIST")

    def send(self, client: Any, mark: int) -> None:
        check(self.n_sent < N_KEYS, "no kill has left intents of both kinds")
        key = KEYS.split()[self.n_sent].encode()
        items = [{"key": client.key(key, bucket=self.ids[name.encode()]),
                  "kind": "UPDATE_PUT", "value": b"new"} for name in BUCKETS]
        client.next_id = self.n_sent + 1
        client.send(client.request(txn={"id": key, "items": items,
                                        "home": self.n_sent % self.n_homes},
                                   attempt={"id": 1, "mark": mark}))
        self.n_sent += 1

    def kill_coordinator(self) -> None:
        with self.cluster.client(0) as client:
            client.bucket("LIST")
            client.send(client.request(ping={}))
            mark = client.receive().now
            for _ in range(N_IN_FLIGHT):
                self.send(client, mark)
            n_done = 0
            while n_done < N_IN_FLIGHT // 2:
                response = client.receive()
                if response.txn.outcome == self.pb.TXN_DONE:
                    self.committed.add(response.id - 1)
                    n_done += 1
                mark = max(mark, response.now)
                self.send(client, mark)
            self.cluster.stop([0], signal.SIGKILL)
        self.cluster.stop([1, 2])

    def leave_open(self) -> None:
        """Returns with all nodes stopped, once each bucket has intents on a majority both of a
        committed and of an undecided transaction, and the last home has such a commit."""
        while True:
            self.kill_coordinator()
            first, second = (read_disk(self.cluster, node, self.ids) for node in (1, 2))
            committed = first.committed & second.committed
            undecided = first.undecided & second.undecided
            self.committed |= committed
            intents = [first.intents[name] & second.intents[name] for name in BUCKETS]
            if all(some & committed and some & undecided for some in intents) and \
                    any(n % self.n_homes == self.n_homes - 1 for n in committed):
                return
            self.cluster.start()
            self.cluster.wait_healthy()
            self.check_atomic()

    def check_atomic(self) -> None:
        written = []
        for name in BUCKETS:
            records = parse(self.cluster.run(f"get -b {name} -o jsonl {KEYS}"))
            equal(len(records), N_KEYS, f"records in {name}")
            equal({record["value"] for record in records}, {"old", "new"}, f"values in {name}")
            written.append({number(record["key"].encode()) for record in records
                            if record["value"] == "new"})
        equal(written[0] ^ written[1], set(), "transactions that took effect in one bucket only")
        equal(self.committed - written[0], set(), "committed transactions that were undone")
        check(max(written[0]) < self.n_sent, "a key has changed without a transaction")
        self.committed = written[0]


def open_transactions_end_atomically_after_the_upgrade_and_the_way_back(p: Any) -> None:
    with Secure(p, p.old.quoitd) as cluster:
        transactions = Transactions(cluster, p.pb)
        for programs in p.new, p.old:
            transactions.leave_open()
            cluster.quoitd = programs.quoitd
            cluster.start()
            cluster.wait_healthy()
            transactions.check_atomic()
