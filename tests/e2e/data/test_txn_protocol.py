#!/usr/bin/python3
"""Transactions in plain protobuf, without the library, on three nodes: each answer that
proto/README.md names, attempts in doubt, the limits, and what an operator sees of them.

    test_txn_protocol.py QUOITD QUOIT PROTO_DIR [NAME...]       prints TAP
"""

import re
import secrets
import signal
import sys
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import rig
from client import TERM, Client, QuoitError
from harness import check, chosen, equal, has, run_all, wait_until
from processes import suspend

PB = rig.schemas()
BAD_REQUEST, UNSUPPORTED, KEY_TOO_LARGE, KEY_EMPTY, VALUE_TOO_LARGE = 2, 3, 4, 5, 6
UNKNOWN_BUCKET, UNKNOWN_OUTCOME, REFUSED, NOT_STRONG, NOT_NUMBER, OVERFLOW = 8, 12, 34, 38, 39, 40
LWW, BANK, DECISIONS = 1, 2, 2**31 - 1  # ids of buckets
ITEMS_MAX, BYTES_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX = 1000, 4 << 20, 400, 8 << 20
DEADLINE_MS = 60_000  # for a busy machine


class Cluster(rig.Cluster):
    """`tenants` is the id of a list bucket in which only the part `eu` is open."""

    def __init__(self):
        super().__init__(3, monitors=True, slow_request="10ms")
        self.client = self.tenants = None

    def furnish(self):
        self.wait_healthy()
        self.client = Client(PB, (self.host, self.clients[0]))
        equal(self.client.bucket("CREATE", b"bank", kind="BUCKET_KIND_STRONG")[b"bank"], BANK)
        self.tenants = self.create(b"tenants", scheme=2, listed=[b"eu"], only_listed=True)

    def create(self, name, **layout):
        """A strong bucket with partitions of its own. Returns its id."""
        told = self.client.call(bucket={"order": "BUCKET_CREATE_OWN", "layout": layout,
                                        "bucket": {"name": name, "kind": "BUCKET_KIND_STRONG"}})
        self.client.ring_epoch = told.epoch
        wait_until("all is open", lambda: not any(
            interval.waits for interval in self.client.call(map={}).intervals))
        self.all_reach(self.client.ring().epoch)
        return next(b.id for b in told.buckets if b.name == name)

    @contextmanager
    def standing_still(self, nodes):
        try:
            for i in nodes:
                suspend(self.processes[i].pid, wait_until)
            yield
        finally:
            self.go_on(nodes)

    def go_on(self, nodes):
        for i in nodes:
            self.processes[i].send_signal(signal.SIGCONT)

    def txn(self, *items, **how):
        return self.client.txn(*items, deadline_ms=DEADLINE_MS, **how)

    def done(self, *items, **how):
        told = self.txn(*items, **how)
        equal((told.outcome, len(told.results)), (PB.TXN_DONE, len(items)), "outcome and results")
        return told.results

    def fails(self, *items, **how):
        error = error_of(self.txn, *items, **how)
        check(not error.retryable, f"`{error}` is retryable")
        return error

    def values(self, *keys):
        """By plain gets. None: absent."""
        told = [self.client.get(key, bucket=BANK, deadline_ms=DEADLINE_MS) for key in keys]
        return [one.value if one.found else None for one in told]

    def metric(self, series, i=0):
        with urllib.request.urlopen(f"http://{self.host}:{self.monitors[i]}/metrics") as page:
            return float(re.search(rf"^{re.escape(series)} (\S+)$", page.read().decode(), re.M)[1])


def error_of(call, *args, **options):
    try:
        told = call(*args, **options)
    except QuoitError as error:
        return error
    raise AssertionError(f"no error, but {str(told)[:500]}")


def item(kind, key, bucket=BANK, sort_key=b"", **fields):
    return {"key": {"bucket": bucket, "partition_key": key, "sort_key": sort_key},
            "kind": "UPDATE_" + kind, **fields}


def put(key, value=b"1", **fields):
    return item("PUT", key, value=value, **fields)


def at_least(number):
    return {"condition": "IF_AT_LEAST", "at_least": number}


# ---- outcomes

def each_item_has_the_result_of_the_same_update(c):
    before = c.done(*(put(b"r%d" % n, b"100") for n in range(6)))
    swapped, deleted, added, timed, got, checked, absent, nothing = c.done(
        put(b"r0", b"new", gives_old=True), item("DELETE", b"r1"),
        item("ADD", b"r2", amount=-30, **at_least(30)), item("EXPIRE", b"r3", ttl_ms=600_000),
        item("GET", b"r4"), item("CHECK", b"r5", condition="IF_VALUE", if_value=b"100"),
        item("GET", b"r6"), item("DELETE", b"r7"))
    equal([(r.done, r.existed, r.value) for r in (swapped, deleted, added, got, checked)],
          [(True, True, value) for value in (b"100", b"", b"70", b"100", b"")])
    equal([(r.done, r.existed) for r in (absent, nothing)], [(True, False)] * 2, "absent keys")
    equal(c.values(b"r0", b"r1", b"r2", b"r3"), [b"new", None, b"70", b"100"])
    equal(got.version, before[4].version, "the version that was read")
    equal(c.client.get(b"r0", bucket=BANK).version, swapped.version, "the version written")
    check(timed.expires_ms and 0 < timed.ttl_ms <= 600_000, timed)
    equal(c.client.get(b"r3", bucket=BANK).expires_ms, timed.expires_ms, "the expiry time")


def items_of_one_key_apply_in_order_and_buckets_may_differ(c):
    told = c.done(put(b"o", b"5"), put(b"eu:o", b"there", bucket=c.tenants),
                  item("ADD", b"o", amount=2), item("GET", b"o"), item("DELETE", b"o"),
                  put(b"o", b"last", condition="IF_ABSENT"))
    equal([r.value for r in told[2:4]], [b"7", b"7"])
    equal(c.values(b"o"), [b"last"])
    equal(c.client.get(b"eu:o", bucket=c.tenants).value, b"there")


def a_refusal_has_the_result_of_its_item_alone_and_writes_nothing(c):
    there, = c.done(put(b"low", b"29"))
    for wrong, existed in ((item("ADD", b"low", amount=-30, **at_least(30)), True),
                           (item("GET", b"low", condition="IF_ABSENT"), True),
                           (item("CHECK", b"gone", **at_least(1)), False),
                           (item("EXPIRE", b"gone", forever=True), False)):
        for first in put(b"unwritten"), item("GET", b"unwritten"):
            told = c.txn(first, wrong, item("GET", b"other"))
            equal((told.outcome, told.refused), (PB.TXN_REFUSED, 1), f"{wrong}")
            equal([(r.done, r.existed, r.value, r.version.hlc) for r in told.results],
                  [(False, existed, b"", there.version.hlc if existed else 0)], f"{wrong}")
    equal(c.values(b"unwritten", b"low"), [None, b"29"])


def a_lone_update_may_ask_for_a_number_of_at_least_n(c):
    def take(key, n):
        return c.client.update(key, BANK, kind="UPDATE_ADD", amount=-n, **at_least(n))
    c.done(put(b"seats", b"3"), put(b"word", b"three"))
    equal([take(key, n).done for key, n in ((b"seats", 2), (b"seats", 2), (b"no seats", 1),
                                            (b"no seats", 0))], [True, False, False, True])
    equal(c.values(b"seats", b"no seats"), [b"1", b"0"])
    equal(error_of(take, b"word", 1).code, NOT_NUMBER, "code")


# ---- attempts in doubt

def a_repeat_of_a_committed_attempt_is_not_done_again(c):
    txn_id, add = secrets.token_bytes(16), item("ADD", b"once", amount=1)
    c.done(add, txn_id=txn_id)
    doubts = c.client.last_mark, c.client.last_mark
    c.done(put(b"once", b"10"))  # another writer does not hide the outcome
    for items in [add], []:
        told = c.txn(*items, txn_id=txn_id, doubts=doubts)
        equal((told.outcome, len(told.results)), (PB.TXN_DONE_BEFORE, 0), "outcome and results")
    equal(c.values(b"once"), [b"10"])


def an_attempt_that_was_asked_for_cannot_commit_late(c):
    txn_id, add = secrets.token_bytes(16), item("ADD", b"late", amount=1)
    mark = c.client.mark()
    equal(c.txn(txn_id=txn_id, doubts=(mark, mark)).outcome, PB.TXN_NOT_DONE, "outcome")
    error = error_of(c.client.call, DEADLINE_MS, txn={"id": txn_id, "items": [add]},
                     attempt={"id": 1, "mark": mark})
    equal((error.code, error.retryable), (TERM, True), "the late attempt")
    check(error.limit > mark, "TERM names no higher mark")
    equal(c.values(b"late"), [None])
    c.done(add, txn_id=txn_id, doubts=(mark, mark))
    equal(c.values(b"late"), [b"1"])


def a_repeat_of_an_attempt_that_never_came_is_done_once(c):
    mark = c.client.mark()
    c.client.hlc = mark
    c.done(item("ADD", b"lost", amount=1), doubts=(mark, mark))
    equal(c.values(b"lost"), [b"1"])


# ---- errors

def an_error_names_its_item_and_writes_nothing(c):
    c.done(put(b"text", b"x"), put(b"most", b"%d" % (2**63 - 1)))
    for code, wrong in (
            (NOT_STRONG, put(b"k", bucket=LWW)), (NOT_STRONG, item("GET", b"k", LWW)),
            (UNKNOWN_BUCKET, put(b"k", bucket=99)), (UNKNOWN_BUCKET, put(b"k", bucket=DECISIONS)),
            (UNKNOWN_BUCKET, item("GET", b"k", DECISIONS)),
            (REFUSED, put(b"us:k", bucket=c.tenants)),
            (REFUSED, item("GET", b"us:k", c.tenants)),
            (NOT_NUMBER, item("ADD", b"text", amount=1)),
            (NOT_NUMBER, item("CHECK", b"text", **at_least(1))),
            (OVERFLOW, item("ADD", b"most", amount=1)), (KEY_EMPTY, put(b"")),
            (BAD_REQUEST, item("CHECK", b"k")), (BAD_REQUEST, put(b"k", at_least=1)),
            (UNSUPPORTED, item("SETTLE", b"k"))):
        error = c.fails(put(b"spared"), item("GET", b"spared"), wrong, put(b"spared too"))
        equal((error.code, error.item), (code, 3), f"code and item of {wrong}: {error.text}")
    equal(c.values(b"spared", b"spared too"), [None, None])


def a_transaction_needs_an_id_and_an_attempt(c):
    for txn_id in bytes(16), b"short":
        error = c.fails(put(b"k"), txn_id=txn_id)
        equal((error.code, error.item), (BAD_REQUEST, 0), "code and item")
    has(error_of(c.client.call, txn={"id": b"i" * 16, "items": [put(b"k")]}).text,
        "needs an attempt")
    equal(c.fails().code, BAD_REQUEST, "code of a question without doubts")


def the_number_of_items_and_the_size_of_a_key_are_limited(c):
    items = [put(b"many", sort_key=b"%d" % n) for n in range(ITEMS_MAX + 1)]
    c.done(*items[:-1])
    has(c.fails(*items).text, f"at most {ITEMS_MAX:,} items: split it")
    c.done(put(b"k" * KEY_BYTES_MAX))
    error = c.fails(put(b"k"), put(b"k" * KEY_BYTES_MAX, sort_key=b"s"))
    equal((error.code, error.item, error.limit, error.actual),
          (KEY_TOO_LARGE, 2, KEY_BYTES_MAX, KEY_BYTES_MAX + 1))


def the_bytes_of_values_are_limited_each_way(c):
    half = secrets.token_bytes(BYTES_MAX // 2)
    halves = [put(b"half 1", half), put(b"half 2", half)]
    gets = [item("GET", b"half 1"), item("GET", b"half 2")]
    error = c.fails(*halves, put(b"byte"))
    equal((error.code, error.limit, error.actual), (VALUE_TOO_LARGE, BYTES_MAX, BYTES_MAX + 1))
    c.done(*halves)
    check(all(r.value == half for r in c.done(*gets)), "the values differ")
    error = c.fails(put(b"byte"), item("GET", b"byte"), *gets)
    equal((error.code, error.limit), (VALUE_TOO_LARGE, BYTES_MAX), "reading a byte more")
    equal(c.values(b"byte"), [None])


def the_old_and_the_new_value_of_a_key_must_fit_one_record(c):
    c.client.put(b"full", bytes(VALUE_BYTES_MAX), bucket=BANK, deadline_ms=DEADLINE_MS)
    error = c.fails(put(b"beside"), put(b"full"))
    equal((error.code, error.item), (VALUE_TOO_LARGE, 2), "code and item")
    equal(c.values(b"beside"), [None])


# ---- what an operator sees

def metrics_count_a_transaction_once_by_its_outcome(c):
    series = [f'quoit_requests_total{{verb="txn",outcome="{outcome}"}}'
              for outcome in ("ok", "conflict", "bad_request")]
    before = [c.metric(one) for one in series]
    c.done(put(b"m1"), put(b"m2"))
    c.txn(put(b"m1", condition="IF_ABSENT"), put(b"m2"))
    c.fails(put(b"m1", bucket=LWW))
    wait_until("each is counted once", lambda: [c.metric(one) - 1 for one in series] == before)
    wait_until("they are timed", lambda: c.metric('quoit_request_seconds_count{verb="txn"}'))


def every_key_is_hot_as_what_its_item_does(c):
    def shows():
        c.done(item("GET", b"hot read"), put(b"hot write"))
        told = c.client.call(activity={"parts": PB.ACTIVITY_KEYS, "limit": 100})
        kinds = {k.key: (k.traffic.reads > 0, k.traffic.writes > 0) for k in told.keys}
        return [kinds.get(key) for key in (b"hot read", b"hot write")] == [
            (True, False), (False, True)]
    wait_until("both keys are listed", shows)


def a_slow_transaction_is_listed_with_its_first_key(c):
    trace = secrets.token_bytes(16)

    def entries():
        told = c.client.call(activity={"parts": PB.ACTIVITY_SLOW, "limit": 1000})
        return {(e.op, e.bucket, e.key, e.n_bytes) for e in told.slow
                if e.trace_id == trace and not e.error}

    def is_listed():
        """Its node stands still for a moment, which is the fault itself."""
        suspend(c.processes[0].pid, wait_until)
        threading.Timer(0.05, c.go_on, [[0]]).start()
        c.done(put(b"slow z", b"12345"), put(b"slow a", b"67"), trace_id=trace)
        return entries()
    wait_until("one is slow", is_listed)
    equal(entries(), {(b"txn", BANK, b"slow z", 7)}, "entries")


def status_tells_of_a_key_that_nobody_can_free(c):
    """The key lies on one node alone. The two others stand still, and with them a majority for the
    decision."""
    alone = c.create(b"alone", scheme=2, replicas=1)
    told = c.client.call(map={"bucket": alone, "details": True})
    here = int(told.members[told.intervals[0].holders[0]].name[1:])
    others = [i for i in c.nodes(None) if i != here]

    def shows():
        strong = next(node["load"]["strong"] for node in c.status(here)["nodes"]
                      if node["node"] == f"n{here}")
        return strong["longest_wait_for"] == "transaction" and strong["longest_wait_node"] in [
            f"n{i}" for i in others]

    def holds_key():
        """False: the node was too slow to take the key, or knew already that the others stand."""
        with Client(PB, (c.host, c.clients[here])) as reader, c.standing_still(others):
            error = error_of(client.txn, put(b"held", b"new", bucket=alone), deadline_ms=1000)
            if error.code != UNKNOWN_OUTCOME:
                return False
            read = pool.submit(reader.get, b"held", bucket=alone, deadline_ms=DEADLINE_MS)
            wait_until("status tells of the wait", shows)
            wait_until("the metric has it", lambda: c.metric(
                'quoit_strong_waiting_requests{reason="transaction"}', here) == 1)
            c.go_on(others)
            check(read.result().value in (b"old", b"new"), "the key is free again")
            return True
    with Client(PB, (c.host, c.clients[here])) as client, ThreadPoolExecutor(1) as pool:
        client.txn(put(b"held", b"old", bucket=alone), deadline_ms=DEADLINE_MS)
        wait_until("a transaction holds the key", holds_key)


TESTS = [each_item_has_the_result_of_the_same_update,
         items_of_one_key_apply_in_order_and_buckets_may_differ,
         a_refusal_has_the_result_of_its_item_alone_and_writes_nothing,
         a_lone_update_may_ask_for_a_number_of_at_least_n,
         a_repeat_of_a_committed_attempt_is_not_done_again,
         an_attempt_that_was_asked_for_cannot_commit_late,
         a_repeat_of_an_attempt_that_never_came_is_done_once,
         an_error_names_its_item_and_writes_nothing, a_transaction_needs_an_id_and_an_attempt,
         the_number_of_items_and_the_size_of_a_key_are_limited,
         the_bytes_of_values_are_limited_each_way,
         the_old_and_the_new_value_of_a_key_must_fit_one_record,
         metrics_count_a_transaction_once_by_its_outcome, every_key_is_hot_as_what_its_item_does,
         a_slow_transaction_is_listed_with_its_first_key,
         status_tells_of_a_key_that_nobody_can_free]


def main():
    with Cluster() as c:
        c.furnish()
        return run_all(chosen(TESTS, sys.argv[4:]), c)


if __name__ == "__main__":
    sys.exit(main())
