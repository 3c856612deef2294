#!/usr/bin/python3
"""The examples of docs/develop/change-feed.md print what the page says, and its two programs stay
right.

    test_feed_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import contextlib
import signal
import sqlite3
import subprocess
import sys

import rig  # noqa: F401
from harness import check, equal, wait_until
from pages import take
from python_clients import load
from reader import PACKAGE, SOURCE, main, no_example_was_left_out

PAGE = "docs/develop/change-feed.md"
DAY_S = 86400


class Program:
    """The Python under a heading, as a process."""

    def __init__(self, reader, heading):
        text, = take(SOURCE / PAGE, "python", heading)
        self.root, self.text = reader.root, reader.localized(text)
        self.start()

    def start(self):
        self.process = subprocess.Popen([sys.executable, "-c", self.text], cwd=self.root)

    def close(self):
        self.process.kill()
        self.process.wait()

    def wait(self, what, condition):
        def holds():
            check(self.process.poll() is None, "the program has ended")
            return condition()
        wait_until(what, holds)

    @contextlib.contextmanager
    def dead(self):
        self.close()
        yield
        self.start()

    @contextlib.contextmanager
    def frozen(self):
        self.process.send_signal(signal.SIGSTOP)
        yield
        self.process.send_signal(signal.SIGCONT)


def connect(reader):
    load(PACKAGE)
    import quoit
    return quoit.connect(reader.localized("127.0.0.1:7400"), timeout=60)


def renew_feed(db, name):
    """Makes the tokens too old."""
    db.set_feed(name, None)
    db.set_feed(name, DAY_S)


def a_feed_is_turned_on_and_watched(reader):
    reader.start_node()
    reader.follow(PAGE)
    reader.output("quoit admin bucket set orders --feed 2d")


def the_cache_comes_to_equal_its_bucket(reader):
    def cached():
        with contextlib.closing(sqlite3.connect(reader.root / "cache.db")) as file, \
                contextlib.suppress(sqlite3.OperationalError):  # it is being made
            return sorted(file.execute("SELECT cache.* FROM cache, state WHERE is_whole"))

    def is_equal():
        return cached() == sorted((r.key, r.sort, r.value.decode()) for r in prices.scan())

    with connect(reader) as db:
        prices = db.create_bucket("prices", by="list", listed=["eu", "us"], feed=DAY_S)
        prices.put_many({(f"{part}:{i}", sort): "1" for part in ("eu", "us") for i in range(20)
                         for sort in ("", "net")})
        with contextlib.closing(Program(reader, "Maintain a cache")) as cache:
            cache.wait("the first records", is_equal)
            with cache.frozen():
                for price in range(10):
                    prices.put("eu:1", str(price))
                prices.put("eu:never-seen", "1")
                prices.delete_many(["eu:never-seen", "eu:2"])
                prices.put("eu:offer", "1", ttl=600)
                prices.put("eu:3", "1", ttl=2)
            cache.wait("the record expires", lambda: prices.get("eu:3") is None)
            cache.wait("skipped values and expiry", is_equal)
            prices.put("eu:4", "just before the kill")
            with cache.dead():
                prices.delete("eu:5", sort="net")
            cache.wait("a kill, and repeats", is_equal)
            reader.output("quoit admin partitions drop prices us --yes")
            check(prices.count() < 42, "half is dropped")
            cache.wait("a drop", is_equal)
            with cache.dead():
                prices.delete("eu:6")
                renew_feed(db, "prices")
            cache.wait("a token that is too old", is_equal)


def the_relay_delivers_each_message(reader):
    sent, folder = {}, reader.root / "delivered"

    def send(n):
        new = {b"%d" % i: b"message %d" % i for i in range(len(sent), len(sent) + n)}
        bank.put_many({("outbox", sort): text for sort, text in new.items()})
        sent.update(new)

    def wait_delivered(what):
        relay.wait(what, lambda: bank.count("outbox") == 0)
        equal({bytes.fromhex(file.name): file.read_bytes() for file in folder.iterdir()}, sent)

    with connect(reader) as db:
        bank = db.create_bucket("bank", kind="strong", by="range", at=["p"], feed=DAY_S)
        send(5)
        bank.put("outbox", "late", sort="expired", ttl=0.001)
        bank.put("outbox2", "no message")
        with contextlib.closing(Program(reader, "Relay an outbox")) as relay:
            wait_delivered("messages from before its start")
            send(60)
            with relay.dead():
                send(5)
                bank.put("outbox", sent[b"0"], sort="0")  # as if it had died before the delete
            wait_delivered("a kill, and a repeat")
            with relay.frozen():
                send(5)
                renew_feed(db, "bank")
            wait_delivered("a token that is too old")
            reader.output("quoit admin partitions drop bank --end p --yes")
            reader.output("quoit admin partitions open bank --end p --yes")
            send(5)
            wait_delivered("a drop")


if __name__ == "__main__":
    programs = [the_cache_comes_to_equal_its_bucket, the_relay_delivers_each_message]
    main([a_feed_is_turned_on_and_watched, *programs, no_example_was_left_out],
         needing_python=programs)
