"""What the caches of both clients share: the entries, the gets in flight, and the watch.

An entry holds the stored bytes, and each hit decodes them again, so callers share no mutable value.
An answer may serve the calls that begin before its `end_s`: max_age after its get was sent, or when
the record expires. Evicting a key also detaches its get in flight, which may have read the old
value. That answer then serves only the calls that were already waiting for it.

All state of one process is in a Store. A forked child makes a new one, and never takes the lock of
its parent's. The lock is reentrant, for signal handlers, and is never held during a wait.
"""

import copy
import functools
import threading
import time
import weakref
from collections import OrderedDict
from collections.abc import Callable
from typing import Any, Generic, NamedTuple, TypeAlias

from . import _arguments, _native
from ._arguments import Data, Seconds, to_bytes
from ._base import BaseBucket, Out
from ._blocking_iterators import Watch
from ._errors import Error, Refused, Unavailable, closed
from ._events import Delete, Drop, Put, Ready

Place: TypeAlias = tuple[bytes, bytes]  # key, sort key

BYTES_DEFAULT = 16 << 20  # room for the largest value
ENTRY_BYTES = 400  # what Python needs for an entry, besides its key and value
UNWATCHED_AGE_S = 1.0  # while the watch is down: a program that relies on it sets a long max_age
IDLE_S = 0.2  # the watch's thread notices within this time that its cache is gone
RETRY_FIRST_S, RETRY_MAX_S = 0.2, 30.0  # pauses before the watch is opened again

now_s = functools.partial(time.clock_gettime, time.CLOCK_BOOTTIME)  # also counts a suspend


class Entry(NamedTuple):
    data: bytes | None  # None: the key is absent
    end_s: float
    size: int


class Store:
    def __init__(self, bucket: BaseBucket[Any, Any], max_age_s: float, max_bytes: int,
                 watches: bool) -> None:
        self.pid, self.lock = _native.pid(), threading.RLock()
        self.bucket, self.max_bytes, self.watches = bucket, max_bytes, watches
        self._max_age_s = max_age_s
        self._entries: OrderedDict[Place, Entry] = OrderedDict()  # least recently used first
        self.in_flight: dict[Place, Miss] = {}
        self.size = self.n_calls = self.n_gets = 0
        self.is_watching = self.is_closed = self._has_thread = False
        bucket._pool.tell_of_writes(self.on_write)

    def age_s(self) -> float:
        is_blind = self.watches and not self.is_watching
        return min(self._max_age_s, UNWATCHED_AGE_S) if is_blind else self._max_age_s

    def find(self, place: Place, began_s: float) -> Entry | None:
        """This and `keep` need the lock."""
        entry = self._entries.get(place)
        if entry is None or entry.end_s <= began_s:
            return None
        try:
            self._entries.move_to_end(place)
        except KeyError:  # a signal handler has evicted it
            return None
        return entry

    def keep(self, place: Place, entry: Entry) -> None:
        self._remove(place)
        if entry.size > self.max_bytes:
            return
        self.size += entry.size
        self._entries[place] = entry
        while self.size > self.max_bytes and self._entries:
            self.size -= self._entries.popitem(last=False)[1].size

    def _remove(self, place: Place) -> None:
        if entry := self._entries.pop(place, None):
            self.size -= entry.size

    def evict(self, place: Place | None = None) -> None:
        """None: all keys."""
        with self.lock:
            if place:
                self.in_flight.pop(place, None)
                self._remove(place)
            else:
                self.in_flight, self._entries, self.size = {}, OrderedDict(), 0

    def on_write(self, bucket: str | None, place: Place | None) -> None:
        if bucket in (None, self.bucket.name) and self.pid == _native.pid():
            self.evict(place)

    def start_watch(self) -> None:
        with self.lock:
            is_due, self._has_thread = self.watches and not self._has_thread, True
        if is_due:
            threading.Thread(target=_follow, args=(weakref.ref(self), self.bucket),
                             name="quoit cache", daemon=True).start()

    def on_event(self, event: object) -> None:
        """Takes an event of the watch, or its failure."""
        if isinstance(event, (Put, Delete)):
            self.evict((event.key, event.sort))
        elif isinstance(event, (Drop, Ready, Exception)):
            with self.lock:
                self.evict()
                if not isinstance(event, Drop):
                    self.is_watching = isinstance(event, Ready)


def _follow(ref: "weakref.ref[Store]", bucket: BaseBucket[Any, Any]) -> None:
    """The watch's thread. It does not keep the store alive."""
    def tell(event: object) -> bool:
        store = ref()
        if store is None or store.is_closed:
            return False
        store.on_event(event)
        return not bucket._pool.is_closed

    task = bucket._watch(_arguments.query(None, None, None, None, keys_only=True), None, False,
                         False, IDLE_S, _arguments.options(None, None))
    pause_s = RETRY_FIRST_S
    while tell(None):
        try:
            with Watch[None](bucket._pool, task) as watch:
                while tell(event := next(watch)):
                    pause_s = RETRY_FIRST_S if isinstance(event, Ready) else pause_s
        except Exception as error:
            if tell(error) and pause_s == RETRY_FIRST_S:
                import logging  # it takes as long to import as this package
                logging.getLogger("quoit").warning(
                    "the cache of %s keeps values for at most %g s until its watch works: %s",
                    bucket.name, UNWATCHED_AGE_S, error)
            time.sleep(pause_s)
            pause_s = min(2 * pause_s, RETRY_MAX_S)


class Miss:
    """A call that has found no entry. Inside its `with` block the client waits as long as `follow`
    says so. If there is no `entry` then, it sends `request` and passes the answer to `finish`."""

    def __init__(self, store: Store, place: Place, timeout: Seconds | None) -> None:
        config = store.bucket._pool.config
        # One replica may not have the write yet that an event has reported.
        self._how = _arguments.options(
            "quorum" if store.watches and config.level == _native.ONE else None, timeout)
        self._store, self._place = store, place
        self._timeout_s = (self._how[1] or config.timeout_ms) / 1000
        self._began_s = now_s()
        self._sent_s = self._end_s = 0.0
        self._leader: Miss | None = None  # whose get it waits for
        self._followers: list[Callable[[], object]] = []
        self._error: Error | None = None
        self.entry: Entry | None = None

    def __enter__(self) -> "Miss":
        self._store.start_watch()
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self._error = copy.copy(error) if isinstance(error, Error) else None
        with self._store.lock:
            if self._store.in_flight.get(self._place) is self:
                del self._store.in_flight[self._place]
                if self.entry:
                    self._store.keep(self._place, self.entry)
        for wake in self._followers:
            wake()

    def left_s(self) -> float:
        return self._began_s + self._timeout_s - now_s()

    def follow(self, wake: Callable[[], object]) -> bool:
        """True: wait for up to left_s until some thread calls `wake`, and then ask again."""
        store, last = self._store, self._leader
        if last and last._error and last._timeout_s >= self._timeout_s:
            raise copy.copy(last._error)
        with store.lock:
            is_served = last and last.entry and self._began_s < last.entry.end_s
            self.entry = (last.entry if last and is_served
                          else store.find(self._place, self._began_s))
            if self.entry:
                return False
            if last and self.left_s() <= 0:
                raise Unavailable("no answer in time", "DEADLINE")
            leader = store.in_flight.get(self._place)
            if leader and self._began_s < leader._end_s and leader.left_s() > 0:
                self._leader = leader
                leader._followers.append(wake)
                return True
            self._sent_s = now_s()
            self._end_s = self._sent_s + store.age_s()
            store.in_flight[self._place] = self
            store.n_gets += 1
            return False

    def request(self) -> "_native.Request":
        level, timeout_ms, flags, trace = self._how
        if self._leader:
            timeout_ms = max(1, int(self.left_s() * 1000))
        return self._store.bucket._get(*self._place, (level, timeout_ms, flags, trace))

    def finish(self, answer: "_native.Answer") -> Entry:
        data, ttl_ms = None if answer[0] else answer[1], answer[5]
        # The node's clock counts whole milliseconds, so the last one may be nearly over.
        end_s = min(self._end_s, self._sent_s + (ttl_ms - 1) / 1000) if ttl_ms else self._end_s
        self.entry = Entry(data, end_s, ENTRY_BYTES + sum(map(len, (*self._place, data or b""))))
        return self.entry


class BaseCache(Generic[Out]):
    def __init__(self, bucket: BaseBucket[Out, Any], max_age: Seconds, max_bytes: int,
                 watch: bool) -> None:
        self._bucket = bucket
        self._settings = (_arguments.to_ms(max_age, "max_age", _native.TTL_MS_MAX) / 1000,
                          _arguments.whole(max_bytes, "max_bytes", 1, 2**63 - 1), bool(watch))
        self._last = Store(bucket, *self._settings)

    def _store(self) -> Store:
        if self._last.pid != _native.pid():
            store = Store(self._bucket, *self._settings)
            store.is_closed, self._last = self._last.is_closed, store
        return self._last

    @property
    def hits(self) -> int:
        """The calls of `get` in this process that have sent no request of their own."""
        return self._store().n_calls - self.misses

    @property
    def misses(self) -> int:
        """The requests that `get` has sent in this process."""
        return self._store().n_gets

    @property
    def size(self) -> int:
        """The bytes that count towards max_bytes."""
        return self._store().size

    @property
    def is_watching(self) -> bool:
        """Whether the watch runs now. The first `get` of each process starts it."""
        return self._store().is_watching

    def clear(self) -> None:
        """Evicts all keys."""
        self._store().evict()

    def close(self) -> None:
        """Frees the entries and ends the watch, as dropping the cache does. `get` then raises
        Refused."""
        self._store().is_closed = True
        self._store().on_event(closed())

    def _look(self, key: Data, sort: Data, timeout: Seconds | None) -> Entry | Miss:
        store, place = self._store(), (to_bytes(key, "a key"), to_bytes(sort, "a sort key"))
        if store.is_closed or self._bucket._pool.is_closed:
            raise Refused("the cache is closed", "CLOSED") if store.is_closed else closed()
        with store.lock:
            store.n_calls += 1
            return store.find(place, now_s()) or Miss(store, place, timeout)

    def _value(self, entry: Entry) -> Out | None:
        value: Out | None = None if entry.data is None else self._bucket._decode(entry.data)
        return value
