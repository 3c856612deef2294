#!/usr/bin/python3
"""Hashes and sets in plain protobuf, on three nodes and a fourth that joins: what is refused, and
that each replica has the type after a transaction, a repair, a move and a restart.
The cases are one story: they run in their order.

    test_type_protocol.py QUOITD QUOIT PROTO_DIR [NAME...]       prints TAP
"""

import signal
import sys

import rig
from client import Client, QuoitError
from harness import check, chosen, equal, has, run_all, wait_until

PB = rig.schemas()
BAD_REQUEST, UNSUPPORTED, UNKNOWN_OUTCOME, WRONG_TYPE = 2, 3, 12, 47
LWW, STRONG = 1, 2  # ids of buckets
STRING, HASH, SET = PB.TYPE_STRING, PB.TYPE_HASH, PB.TYPE_SET
TEXT = b"4:name,5:value,"  # a string, a hash and a set alike: only the flag tells them apart
COLLECTION_BYTES_MAX = 1 << 20
DEADLINE_MS = 60_000  # for a busy machine


class Cluster(rig.Cluster):
    def __init__(self):
        super().__init__(3)
        self.client = None
        self.written = {}  # (bucket, key): type

    def connect(self, i):
        return Client(PB, (self.host, self.clients[i]))

    def furnish(self):
        self.wait_healthy()
        self.client = self.connect(0)
        equal(self.client.bucket("CREATE", b"strong", kind="BUCKET_KIND_STRONG")[b"strong"], STRONG)
        self.all_reach(self.client.ring_epoch)

    def call(self, **op):
        return self.client.call(DEADLINE_MS, **op)

    def put(self, bucket, name, kind, value=TEXT, **more):
        return self.call(typed_put={"key": key(bucket, name), "value": value, "type": kind, **more})

    def write(self, prefix, **more):
        def is_put(bucket, name, kind):
            try:
                return self.put(bucket, name, kind, **more)
            except QuoitError as error:  # a node that has just stopped may still be asked
                check(error.retryable or error.code == UNKNOWN_OUTCOME, str(error))
                return False

        for bucket in (LWW, STRONG):
            for kind in (STRING, HASH, SET):
                name = b"%s%d" % (prefix, kind)
                wait_until(f"{name} is written", lambda: is_put(bucket, name, kind))
                self.written[bucket, name] = kind

    def holds_all(self, i):
        """Waits until node i has all that was written. A get at `one` reads its own replica."""
        told = {}

        def held():
            try:
                for k in self.written:
                    told[k] = client.call(DEADLINE_MS, get={
                        "key": key(*k), "level": "LEVEL_ONE", "any_type": True})
            except QuoitError as error:
                check(error.retryable, str(error))
                return False
            return all(one.value == TEXT for one in told.values())

        with self.connect(i) as client:
            wait_until(f"n{i} has all keys", held)
            equal({k: one.type for k, one in told.items()}, self.written, f"types on n{i}")


def key(bucket, name):
    return {"bucket": bucket, "partition_key": name}


def refused(code, words, call, *args, **options):
    try:
        told = call(*args, **options)
    except QuoitError as error:
        equal((error.code, error.retryable), (code, False), f"code of `{error}`")
        has(str(error), words)
        return
    raise AssertionError(f"no error, but {str(told)[:500]}")


def set_of(n_bytes):
    return b"%d:%s," % (n_bytes - 9, b"x" * (n_bytes - 9))


def a_typed_put_needs_a_known_type_and_canonical_text(c):
    for kind, text in [(HASH, b""), (HASH, b"1:a,"), (SET, b"1:b,1:a,"), (SET, b"1:a,1:a,"),
                       (SET, b"01:a,"), (SET, b"a")]:
        refused(BAD_REQUEST, "netstrings", c.put, STRONG, b"bad", kind, text)
    refused(UNSUPPORTED, "", c.put, STRONG, b"bad", SET + 1)
    refused(BAD_REQUEST, "at most 1 MiB", c.put, STRONG, b"bad", SET,
            set_of(COLLECTION_BYTES_MAX + 1))
    check(not c.call(get={"key": key(STRONG, b"bad")}).found, "a refused put has written")
    c.put(STRONG, b"large", SET, set_of(COLLECTION_BYTES_MAX))
    equal(len(c.call(get={"key": key(STRONG, b"large"), "any_type": True}).value),
          COLLECTION_BYTES_MAX)


def what_needs_a_string_is_refused_in_a_sentence(c):
    k = key(STRONG, b"ann")
    check(c.call(typed_update={"type": HASH, "update": {
        "key": k, "value": TEXT, "condition": "IF_ABSENT"}}).done, "the key was there")
    refused(WRONG_TYPE, "the key holds a hash or set", c.call, get={"key": k})
    refused(WRONG_TYPE, "Redis client", c.call, update={"key": k, "kind": "UPDATE_ADD"})
    old = c.call(update={"key": k, "value": b"1", "gives_old": True, "any_type": True})
    equal((old.type, old.value), (HASH, TEXT))
    equal(c.call(get={"key": k}).value, b"1")


def a_transaction_writes_types(c):
    c.write(b"plain", level="LEVEL_ALL", ttl_ms=10**9)
    told = c.client.txn(
        {"key": key(STRONG, b"plain1"), "kind": "UPDATE_GET", "any_type": True},
        {"key": key(STRONG, b"plain1"), "value": TEXT, "type": SET},
        {"key": key(STRONG, b"plain2"), "kind": "UPDATE_EXPIRE", "forever": True},
        deadline_ms=DEADLINE_MS)
    equal((told.outcome, told.results[0].type), (PB.TXN_DONE, HASH))
    c.written[STRONG, b"plain1"] = SET
    for kind in (HASH, SET):  # a get at quorum waits for the intent's end
        equal(c.call(get={"key": key(STRONG, b"plain%d" % kind), "any_type": True}).type, SET)


def a_node_that_was_down_is_repaired_with_types(c):
    c.stop([2])
    c.write(b"missed")
    c.start([2])
    c.wait_healthy()
    wait_until("n2 is repaired", lambda: len({str(digests(c, i)) for i in range(3)}) == 1)
    c.holds_all(2)


def digests(c, i):
    with c.connect(i) as client:
        return client.digests()


def moved_records_have_their_types_after_a_crash(c):
    c.write(b"moved")
    c.join(c.add(), 0)
    c.wait_candidates(["n3"], [0])
    told = c.quoit(0, "admin", "add", "n3", "drain", "n2", "--yes")
    equal(told.returncode, 0, told.stderr)
    epoch = c.client.ring().epoch
    wait_until("n3 has the ring that gives it every partition", lambda: c.epoch(3) >= epoch)
    c.stop(None, signal.SIGKILL)
    c.join(3, 0)
    wait_until("n3 serves", lambda: c.epoch(3) > 0)
    c.holds_all(3)


TESTS = [a_typed_put_needs_a_known_type_and_canonical_text,
         what_needs_a_string_is_refused_in_a_sentence, a_transaction_writes_types,
         a_node_that_was_down_is_repaired_with_types, moved_records_have_their_types_after_a_crash]


def main():
    with Cluster() as c:
        c.furnish()
        return run_all(chosen(TESTS, sys.argv[4:], is_story=True), c)


if __name__ == "__main__":
    sys.exit(main())
