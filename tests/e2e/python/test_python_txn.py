#!/usr/bin/python3
"""The transactions of the Python package, in both clients.

    test_python_txn.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE PROTO_DIR        prints TAP
"""

import asyncio
import itertools
import os
import pickle
import random
import signal
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from pathlib import Path

import rig  # noqa: F401
from client import load_schemas
from fake_node import FakeNode
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from python_clients import Cluster, Waited, connect_aio, load, raises

load(sys.argv[3])
import quoit  # noqa: E402

SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-python-txn-")
pb = load_schemas(Path(sys.argv[4]), SCRATCH.name)
LONG_S = 60  # a timeout that no case reaches
UNKNOWN_OUTCOME_CODE = 12
NUMBERS = itertools.count()


def in_both_clients(case):
    """Runs case(db, bank, other) with each client and an empty strong bucket, whose codec is text.
    `other` is that bucket in another client."""
    def run(c):
        with quoit.connect(c.endpoints, timeout=LONG_S) as second:
            for connect in quoit.connect, connect_aio:
                name = second.create_bucket(f"b{next(NUMBERS)}", kind="strong").name
                with connect(c.endpoints, timeout=LONG_S) as db:
                    case(db, db.bucket(name, codec="text"), second.bucket(name, codec="text"))
    run.__name__ = case.__name__
    return run


def plain(bucket):
    return bucket.inner if isinstance(bucket, Waited) else bucket


def transact(bucket, body, **options):
    """The body is an async function. With the blocking client it never has to wait."""
    class Awaitable:
        def __init__(self, tx):
            self.tx = tx

        def __getattr__(self, name):
            return getattr(self.tx, name)

        def on(self, other):
            return Awaitable(self.tx.on(other))

        async def get(self, *args, **more):
            return self.tx.get(*args, **more)

    def blocking(tx):
        try:
            body(Awaitable(tx)).send(None)
        except StopIteration as end:
            return end.value
    return bucket.transact(body if isinstance(bucket, Waited) else blocking, **options)


def commit(bucket, *items, **options):
    """An item is the name of a method, its arguments, and perhaps a dict of keywords."""
    txn = bucket.transaction()
    for verb, *args in items:
        more = args.pop() if isinstance(args[-1], dict) else {}
        getattr(txn, verb)(*args, **more)
    return txn.commit(**options)


# ---- a list of items -------------------------------------------------------------------------


@in_both_clients
def each_item_has_its_result(db, bank, other):
    old = other.put("old", "x")
    other.put("gone", "x")
    got = commit(bank, ("get", "k"), ("put", "k", "é", {"ttl": 600}), ("get", "k"),
                 ("add", "n", 5), ("add", "n", -5, {"if_at_least": 5}), ("get_record", "old"),
                 ("check", "old", {"if_version": old}), ("delete", "gone"), ("delete", "never"),
                 ("put", "row", "1", {"sort": "s"}), ("expire", "row", 600, {"sort": "s"}))
    row = other.get_record("row", sort="s")
    equal(got[:9], [None, other.get_record("k").version, "é", 5, 0, other.get_record("old"), None,
                    True, False])
    equal((got[10], row.value, other.get("gone")), (row.version, "1", None))
    check(row.ttl and other.get_record("k").ttl, "both expire")


@in_both_clients
def a_refusal_names_its_item_and_writes_nothing(db, bank, other):
    version = other.put("ann", "10")
    other.put("word", "ten")
    for kind, part, item in [
            (quoit.Conflict, "is below 11", ("add", "ann", -11, {"if_at_least": 11})),
            (quoit.Conflict, version, ("check", "ann", {"if_absent": True})),
            (quoit.Conflict, version, ("delete", "ann", {"if_value": "9"})),
            (quoit.Conflict, "is absent", ("expire", "nobody", 60)),
            (quoit.Invalid, "number", ("add", "word", 1)),
            (quoit.Invalid, "empty", ("put", "", "x"))]:
        error = pickle.loads(pickle.dumps(raises(kind, part, commit, bank, ("add", "bob"), item)))
        equal((error.index, error.item), (1, quoit.Item(item[0], bank.name, item[1].encode(), b"")))
        has(str(error), f"{item[0]} of b'{item[1]}' in '{bank.name}': ")
        check("item 2" not in str(error), str(error))
    equal(other.get_many(["ann", "bob"]), ["10", None])


@in_both_clients
def buckets_keep_their_codecs_and_may_be_made_anew(db, bank, other):
    name = bank.name + "-log"
    log = db.bucket(name, codec="json")
    txn = bank.transaction()
    txn.add("n")
    txn.on(plain(log)).put("e", {"a": 1})
    txn.on(plain(log)).get("e")
    raises(quoit.NoSuchBucket, name, txn.commit)
    with quoit.connect(other._pool.config.endpoints, timeout=LONG_S) as admin:
        for n in 1, 2:
            admin.create_bucket(name, kind="strong", by="range", at=["m"])
            equal(txn.commit()[::2], [n, {"a": 1}])
            equal(admin.bucket(name).get("e"), b'{"a":1}')
            admin.drop_bucket(name)
            wait_until("all nodes know of the drop", lambda: all(
                name not in [b.name for b in admin.buckets()] for _ in range(9)))
            raises(quoit.NoSuchBucket, name, txn.commit)


@in_both_clients
def mistakes_are_told(db, bank, other):
    txn = bank.transaction()
    raises(quoit.Invalid, "needs a condition", txn.check, "k")
    raises(quoit.Invalid, "one of", txn.add, "k", if_absent=True, if_at_least=0)
    raises(quoit.Invalid, "one client", txn.on, other)
    raises(TypeError, "Client.bucket", txn.on, "bank")
    raises(TypeError, "takes str", txn.put, "k", 1)
    raises(quoit.Invalid, "empty", bank.transaction().commit)
    raises(quoit.Invalid, "needs a condition", txn.commit)
    raises(quoit.Invalid, "has ended", txn.get, "k")
    error = raises(quoit.Invalid, "1,000 items", commit, bank, *[("add", "n")] * 1001)
    check("bytes" not in str(error), str(error))
    raises(quoit.Invalid, "4 MiB", commit, bank, *[("put", "k", "v" * 2**20)] * 5)
    raises(quoit.Invalid, "'default' is of the kind lww", commit, db, ("put", "k", "v"))
    for ticket, part in ("abc", "not a transaction id"), ("a\0", "damaged"):
        raises(quoit.Invalid, part, db.was_done, ticket)
    raises(TypeError, "must be str", db.was_done, None)
    equal(commit(bank, *[("add", "n")] * 1000), list(range(1, 1001)))


@in_both_clients
def an_item_whose_failure_is_caught_spoils_the_rest(db, bank, other):
    async def body(tx):
        await tx.get("credit")
        fill(tx)

    def fill(tx):
        tx.add("credit")
        raises(TypeError, "", mistake, tx)
        tx.add("credit")
    for mistake in (lambda tx: tx.add("debit", 1.5), lambda tx: tx.put("debit", 1),
                    lambda tx: tx.delete("debit", tpyo=1), lambda tx: tx.expire(None, 60),
                    lambda tx: tx.check(7, if_present=True), lambda tx: tx.on("bank")):
        fill(txn := bank.transaction())
        for call in txn.commit, txn.commit, lambda: transact(bank, body):
            error = raises(quoit.Invalid, "nothing was written", call)
            equal(type(error.__cause__), TypeError)
    equal(other.get("credit"), None)


@in_both_clients
def a_lone_write_takes_if_at_least(db, bank, other):
    equal(bank.add("n", 3, if_at_least=0), 3)
    for call, *args in (bank.add, -4), (bank.put, "0"), (bank.delete,), (bank.expire, 60):
        equal(raises(quoit.Conflict, "", call, "n", *args, if_at_least=4).record.value, "3")
    equal(bank.add("n", -3, if_at_least=3), 0)


# ---- bodies ----------------------------------------------------------------------------------


@in_both_clients
def a_body_sees_its_own_writes_and_nobody_else_does(db, bank, other):
    async def body(tx):
        tx.add("n", 2)
        tx.put("k", "v", ttl=600)
        tx.delete("gone")
        tx.expire("past", datetime.now(timezone.utc) - timedelta(hours=1))
        tx.on(raw).put("k", b"w", sort="s")
        equal(other.get_many(["n", "k"]), ["40", None])
        return [await tx.get(key) for key in ("n", "k", "gone", "past")] + [
            await tx.on(raw).get("k", sort="s")]
    raw = plain(db.bucket(bank.name))
    other.put_many({"n": "40", "gone": "x", "past": "x"})
    equal(transact(bank, body), ["42", "v", None, None, b"w"])
    equal(other.get_many(["n", "k", "gone", "past", ("k", "s")]), ["42", "v", None, None, "w"])
    check(other.get_record("k").ttl, "it expires")


@in_both_clients
def a_run_whose_read_has_changed_is_void_however_it_ends(db, bank, other):
    def fail(_):
        raise KeyError("of the void run")

    async def body(tx):
        seen.append(await tx.get(key))
        if len(seen) == 1:
            other.add(key)
            equal(await tx.get(key), seen[0], "a key is read once")
            ending(tx)
        return seen[-1]
    other.put("word", "ten")
    for i, ending in enumerate([lambda tx: tx.put("void", "x"), lambda tx: None, fail,
                                lambda tx: tx.abort(), lambda tx: tx.add("word"),
                                lambda tx: tx.check("word", if_absent=True),
                                lambda tx: tx.put(key, "x"), lambda tx: tx.delete(key),
                                lambda tx: tx.add(key, 5), lambda tx: tx.expire(key, 600)]):
        key = f"k{i}"
        for first, second in (None, "1"), ("1", "2"):
            seen = []
            equal((transact(bank, body), seen), (second, [first, second]))
    equal(other.get("void"), None)


@in_both_clients
def a_body_that_fails_on_right_reads_runs_once_and_writes_nothing(db, bank, other):
    def swallow(tx):
        try:
            tx.abort("swallowed")
        except Exception:
            pass

    async def body(tx):
        kept.append(tx)
        await tx.get("k")
        tx.put("k", "v")
        ending(tx)
    for kind, part, ending in [(ZeroDivisionError, "", lambda tx: 1 / 0),
                               (SystemExit, "", lambda tx: sys.exit()),
                               (quoit.Aborted, "sold out", lambda tx: tx.abort("sold out")),
                               (quoit.Aborted, "swallowed", swallow),
                               (quoit.Conflict, "below", lambda tx: tx.check("n", if_at_least=1))]:
        kept = []
        error = raises(kind, part, transact, bank, body)
        equal((len(kept), other.get("k"), quoit.ticket_of(error)), (1, None, None))
        raises(quoit.Invalid, "has ended", kept[0].put, "k", "late")
        raises(quoit.Invalid, "has ended", kept[0].get("k").send, None)
    equal(error.index, 1, "among the body's own items")


@in_both_clients
def a_key_that_is_read_and_written_counts_once(db, bank, other):
    async def body(tx):
        for key in keys:
            await tx.get(key)
            tx.add(key)

    async def refused(tx):
        runs.append(await tx.get(key))
        write(tx)
    keys = [f"k{i}" for i in range(1000)]
    transact(bank, body)
    equal(other.get_many(keys), ["1"] * 1000)
    for key, write in [("k0", lambda tx: tx.add(key, if_at_least=2)),
                       ("none", lambda tx: tx.expire(key, 60))]:
        runs = []
        equal((raises(quoit.Conflict, key, transact, bank, refused).index, len(runs)), (0, 1))


@in_both_clients
def a_body_that_always_meets_a_plain_write_gets_its_turn(db, bank, other):
    async def body(tx):
        tx.put("n", str(int(await tx.get("n") or 0) + 100))
        writers.append(threading.Thread(target=other.add, args=["n"]))
        writers[-1].start()
        writers[-1].join(0.1 if len(writers) > 2 else None)  # from then on the writer has to wait
    writers = []
    transact(bank, body)
    for writer in writers:
        writer.join()
    equal(other.get("n"), str(100 + len(writers)))


@in_both_clients
def runs_end_at_the_timeout(db, bank, other):
    async def body(tx):
        await tx.get("n")
        other.add("n")
    # On a busy machine one request may time out first.
    wait_until("the runs time out", lambda: "runs" in str(
        raises(quoit.Unavailable, "", transact, bank, body, timeout=0.2)))


def the_blocking_client_takes_no_async_body(c):
    async def body(tx):
        tx.put("never", "x")
    with quoit.connect(c.endpoints, timeout=LONG_S) as db:
        raises(TypeError, "quoit.aio", db.bucket("bank").transact, body)


@in_both_clients
def a_generator_is_no_body(db, bank, other):
    def body(tx):
        yield tx.put("never", "x")

    async def async_body(tx):
        yield tx.put("never", "x")
    for generator in body, async_body:
        raises(TypeError, "generator", bank.transact, generator)


def threads_and_tasks_transfer_while_a_reader_sums(c):
    accounts, n_transfers = [f"acct:{i}" for i in range(4)], 12

    def orders(seed):
        dice = random.Random(seed)
        return [(*dice.sample(accounts, 2), dice.randint(1, 60)) for _ in range(n_transfers)]

    def move(tx, order, balances):
        if balances[0] >= order[2]:
            tx.put(order[0], balances[0] - order[2])
            tx.put(order[1], balances[1] + order[2])
        tx.add("orders")

    def in_thread(seed):
        for order in orders(seed):
            bank.transact(lambda tx: move(tx, order, [tx.get(key) for key in order[:2]]))

    async def in_task(theirs, seed):
        async def body(tx):
            move(tx, order, await asyncio.gather(*map(tx.get, order[:2])))
        for order in orders(seed):
            await theirs.transact(body)

    async def in_tasks():
        async with quoit.aio.connect(c.endpoints, timeout=LONG_S) as client:
            await asyncio.gather(*(in_task(client.bucket("bank", codec="json"), seed)
                                   for seed in (3, 4)))

    with quoit.connect(c.endpoints, timeout=LONG_S) as db, ThreadPoolExecutor() as threads:
        bank = db.bucket("bank", codec="json")
        bank.put_many(dict.fromkeys(accounts, 100))
        work = [threads.submit(in_thread, 1), threads.submit(in_thread, 2),
                threads.submit(asyncio.run, in_tasks())]
        is_over = False
        while not is_over:
            is_over = all(job.done() for job in work)
            for balances in (commit(bank, *(("get", key) for key in accounts)),
                             bank.transact(lambda tx: [tx.get(key) for key in accounts])):
                check(sum(balances) == 400 and min(balances) >= 0, str(balances))
        for job in work:
            job.result()
        equal(bank.get("orders"), 4 * n_transfers)


# ---- outcomes --------------------------------------------------------------------------------


def ticket_tells_the_truth(c, error, key):
    """The transaction of the error adds 1 to a new key."""
    ticket = quoit.ticket_of(error)
    check(ticket, f"{error!r} has a ticket")
    for connect in quoit.connect, connect_aio:
        with connect(c.endpoints, timeout=LONG_S) as db:
            equal(db.was_done(ticket), db.bucket("bank").get(key) == b"1")


def a_timeout_gives_a_ticket(c):
    for connect in quoit.connect, connect_aio:
        key = f"late:{connect.__name__}"
        with connect(c.endpoints, timeout=LONG_S, direct=True) as db:
            bank = db.bucket("bank")
            commit(bank, ("get", key))
            with c.frozen():
                error = raises(quoit.OutcomeUnknown, "was_done", commit, bank, ("add", key),
                               timeout=0.2)
                asked = raises(quoit.OutcomeUnknown, "", db.was_done, error.ticket, timeout=0.05)
                equal(asked.ticket, error.ticket)
        ticket_tells_the_truth(c, error, key)


def ctrl_c_keeps_the_ticket(c):
    def interrupt(before):
        wait_until("it is sent", lambda: c.n_unread() > before)
        os.kill(os.getpid(), signal.SIGINT)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    with quoit.connect(f"{c.host}:{c.clients[0]}", timeout=LONG_S, direct=True) as db:
        bank = db.bucket("bank")
        for key, call in [("stop:1", lambda: commit(bank, ("add", key))),
                          ("stop:2", lambda: bank.transact(lambda tx: tx.add(key)))]:
            commit(bank, ("get", key))
            with c.frozen():
                threading.Thread(target=interrupt, args=[c.n_unread()]).start()
                error = raises(KeyboardInterrupt, "", call)
            has(error.__notes__[0], quoit.ticket_of(error))
            ticket_tells_the_truth(c, error, key)


def a_task_that_is_cancelled_at_any_point_has_a_ticket_or_has_sent_nothing(c):
    async def add(bank, key, limit):
        async def body(tx):
            tx.add(key)
        try:
            async with limit:
                await bank.transact(body)
            return True
        except TimeoutError as error:
            return quoit.ticket_of(error)

    async def main():
        async with quoit.aio.connect(c.endpoints, timeout=LONG_S) as db:
            bank, n_tickets = db.bucket("bank"), 0
            await add(bank, "cancel", asyncio.timeout(START_S))
            for n_turns in itertools.chain(range(1, 8), (2**i for i in itertools.count(3))):
                key, limit = f"cancel:{n_turns}", asyncio.timeout(None)
                task = asyncio.create_task(add(bank, key, limit))
                for _ in range(n_turns):
                    await asyncio.sleep(0)
                if task.done():
                    return n_tickets
                limit.reschedule(0)
                was_done = await task
                if isinstance(was_done, str):
                    n_tickets += 1
                    was_done = await db.was_done(was_done)
                equal(await bank.get(key), b"1" if was_done else None, key)
    check(asyncio.run(main()) > 0, "some were cancelled on their way")


def fake_bank(txn_answer):
    buckets = pb.BucketResult(buckets=[{"id": 2, "name": b"bank", "kind": 1}])
    return FakeNode(pb, {"bucket": lambda _: buckets, "get": lambda _: pb.GetResult(),
                         "txn": lambda _: txn_answer})


def lost_results_are_no_failure_of_a_body(_):
    async def body(tx):
        tx.add("n")
        return "mine"
    with fake_bank(pb.TxnResult(outcome=pb.TXN_DONE_BEFORE)) as node:
        for connect in quoit.connect, connect_aio:
            with connect(node.address, timeout=LONG_S, direct=True) as db:
                bank = db.bucket("bank")
                error = raises(quoit.ResultsLost, "was done", commit, bank, ("add", "n"))
                check(not isinstance(error, quoit.Refused), "it is no refusal")
                equal(transact(bank, body), "mine")
        equal([name for name, _ in node.asked].count("txn"), 4)


def a_body_does_not_run_again_after_an_unknown_outcome(_):
    async def body(tx):
        runs.append(await tx.get("n"))
        tx.add("n")
    with fake_bank(pb.Error(code=UNKNOWN_OUTCOME_CODE, text=b"its record has expired")) as node:
        for connect in quoit.connect, connect_aio:
            runs = []
            with connect(node.address, timeout=LONG_S, direct=True) as db:
                error = raises(quoit.OutcomeUnknown, "", transact, db.bucket("bank"), body)
            equal((runs, bool(error.ticket)), ([None], True))


TESTS = [each_item_has_its_result, a_refusal_names_its_item_and_writes_nothing,
         buckets_keep_their_codecs_and_may_be_made_anew, mistakes_are_told,
         a_lone_write_takes_if_at_least, a_body_sees_its_own_writes_and_nobody_else_does,
         a_run_whose_read_has_changed_is_void_however_it_ends,
         a_body_that_fails_on_right_reads_runs_once_and_writes_nothing, runs_end_at_the_timeout,
         the_blocking_client_takes_no_async_body, threads_and_tasks_transfer_while_a_reader_sums,
         a_task_that_is_cancelled_at_any_point_has_a_ticket_or_has_sent_nothing,
         lost_results_are_no_failure_of_a_body, a_body_does_not_run_again_after_an_unknown_outcome,
         an_item_whose_failure_is_caught_spoils_the_rest, a_generator_is_no_body,
         a_key_that_is_read_and_written_counts_once, a_timeout_gives_a_ticket,
         ctrl_c_keeps_the_ticket, a_body_that_always_meets_a_plain_write_gets_its_turn]

if __name__ == "__main__":
    with Cluster(3) as shared:
        sys.exit(run_all(chosen(TESTS, sys.argv[5:]), shared))
