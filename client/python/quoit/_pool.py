"""The handles of a client. Each blocking call has one to itself while it runs.

The handle that was used last is taken first, so a program with one thread has one. A handle belongs
to no thread, and there are at most `size`; further calls wait in the order of their coming.

Nothing here takes a lock, which a fork could copy while it is held, and on which a signal handler
or a __del__ could wait for its own thread. Whoever has popped a handle from a container owns it.
Handles are counted by weak references, so one that a KeyboardInterrupt makes a call drop is freed,
and its place with it.

Between two batches of a scan or a query, its handle is *parked* with the iterator in it. A call
that finds no other handle takes a parked one; that scan then goes on from its page token. A
statement on SQLite has no token, so its handle is *detached* instead: it gives up its place.
"""

import os
import time
import weakref
from collections import deque
from collections.abc import Callable, Iterable
from contextlib import suppress
from queue import Empty, SimpleQueue
from threading import Event
from typing import Any, TypeVar

from . import _native
from ._arguments import Config, whole
from ._errors import closed, no_turn
from ._handle import Handle, Work, Written, written

T = TypeVar("T")

SIZE_DEFAULT = 16  # a handle has five descriptors, and one for each node
SIZE_MAX = 4096  # the connections that a node takes by default are of this order
LOCKS_MIN = 64  # locks that a client can hold or wait for: half of the usual 1024 descriptors
LOOK_S = 0.05  # a call that waits for a handle looks this often for one that nobody has handed over

_POOLS: "set[weakref.ref[Pool]]" = set()


class Pool:
    def __init__(self, config: Config, size: int) -> None:
        self.config = config
        self.size = whole(size, "pool_size", 1, SIZE_MAX)
        self.is_closed = False
        self._locks: dict[None, Pool] = {}  # for setdefault, on which threads agree
        self._all: set[weakref.ref[Handle]] = set()
        self._detached: set[weakref.ref[Handle]] = set()
        self._told: dict[weakref.ref[Any], Callable[[Any], None]] = {}
        self.caches: set[Callable[..., Any]] = set()  # weak references to methods
        self._restart()
        self.give(self.take(0))  # a wrong configuration shows at once
        _POOLS.add(weakref.ref(self, _POOLS.discard))

    def handles(self) -> list[Handle]:
        refs = [*self._all.copy(), *self._detached.copy()]
        return [handle for ref in refs if (handle := ref()) is not None]

    def tell_of_end(self, owner: T, tell: Callable[[T], None]) -> None:
        """For the owner of a handle outside the pool: calls tell(owner) at the close, and in a
        forked child. Does not keep the owner alive."""
        self._told[weakref.ref(owner, self._told.pop)] = tell

    def tell_of_writes(self, method: Callable[..., None]) -> None:
        """For a cache: calls the method with the parts of a Written whenever a write of this client
        has ended, in whatever way. Does not keep its object alive."""
        self.caches.add(weakref.WeakMethod(method, self.caches.discard))

    def evict(self, places: Iterable[Written] = ((None, None),)) -> None:
        for place in places:
            for ref in self.caches.copy():
                if method := ref():
                    method(*place)

    def _tell(self) -> None:
        for ref, tell in self._told.copy().items():
            if (owner := ref()) is not None:
                tell(owner)

    def _restart(self) -> None:
        """Begins without handles. In a forked child, freeing them does not affect the parent."""
        self._pid = _native.pid()
        for handle in self.handles():
            handle.is_closed = True
        self._all = set()
        self._idle: list[Handle] = []
        self._parked: dict[int, tuple[Handle, str | None]] = {}
        self._waiting: deque[SimpleQueue[Handle]] = deque()
        self._tell()

    def close(self) -> None:
        """Calls that run stop, and free their handles as they end."""
        self.is_closed = True
        self._tell()
        if self._locks:
            self._locks[None].close()
        for handle in self.handles():
            handle.is_closed = True
        with suppress(IndexError):
            while True:
                self._idle.pop().close()
        with suppress(KeyError):
            while True:
                self._parked.popitem()[1][0].close()

    def for_locks(self) -> "Pool":
        """The pool whose handles hold leases."""
        if not self._locks:
            self._locks.setdefault(None, Pool(self.config, max(self.size, LOCKS_MIN)))
        if self.is_closed:
            self._locks[None].close()
        return self._locks[None]

    def forget_buckets(self) -> None:
        for handle in self.handles():
            handle.forget_buckets()
        self.evict()

    def run(self, bucket: str, work: Work[T], task: Any, stop: Event | None = None) -> T:
        handle = self.take(task[1][1], stop)
        try:
            handle.stop = stop
            return handle.in_bucket(bucket, work, task)
        finally:
            if self.caches:
                self.evict(written(bucket, work, task))
            self.give(handle)

    def take(self, timeout_ms: int, stop: Event | None = None) -> Handle:
        if self._pid != _native.pid():  # forked by C code that runs no hooks of Python
            self._restart()
        try:
            handle = self._idle.pop()
        except IndexError:
            handle = self._find() or self._wait(timeout_ms or self.config.timeout_ms, stop)
        if self.is_closed:
            handle.close()
            raise closed()
        return handle

    def give(self, handle: Handle) -> None:
        if handle.is_closed:
            return handle.close()
        if self._waiting:
            with suppress(IndexError):
                return self._waiting.popleft().put(handle)
        self._idle.append(handle)
        if self.is_closed:  # since the first line
            self.close()

    def _find(self) -> Handle | None:
        """A handle that is idle, new or parked."""
        if self.is_closed:
            raise closed()
        with suppress(IndexError):
            return self._idle.pop()
        handle = Handle()
        seat = weakref.ref(handle, self._all.discard)
        self._all.add(seat)  # before the count: another thread may be at this very point
        try:
            if len(self._all) <= self.size:
                handle.connect(self.config)
                return handle
        except BaseException:
            self._all.discard(seat)
            raise
        self._all.discard(seat)
        with suppress(KeyError):
            handle = self._parked.popitem()[1][0]
            handle.scan_end()
            return handle
        return None

    def _wait(self, timeout_ms: int, stop: Event | None) -> Handle:
        end = time.monotonic() + timeout_ms / 1000
        box: SimpleQueue[Handle] = SimpleQueue()
        self._waiting.append(box)
        try:
            while (handle := self._find() if box.empty() else box.get()) is None:
                left_s = end - time.monotonic()
                if left_s <= 0 or (stop and stop.is_set()):
                    raise no_turn(self.size)
                with suppress(Empty):
                    return box.get(timeout=min(left_s, LOOK_S))
            return handle
        finally:
            with suppress(ValueError):
                self._waiting.remove(box)
            if not box.empty():
                self.give(box.get())

    def detach(self, handle: Handle) -> None:
        self._detached.add(weakref.ref(handle, self._detached.discard))
        self._all.discard(weakref.ref(handle))

    def attach(self, handle: Handle) -> None:
        """Before a detached handle is given back. If its place is taken, that will close it."""
        seat = weakref.ref(handle, self._all.discard)
        self._all.add(seat)
        self._detached.discard(seat)
        if len(self._all) > self.size or handle.is_closed:
            self._all.discard(seat)
            handle.is_closed = True

    def park(self, scan: int, handle: Handle, page: str | None) -> None:
        """`page` is where the iterator stands."""
        self._parked[scan] = handle, page
        if self._waiting or handle.is_closed:
            self.unpark(scan)

    def unpark(self, scan: int, page: str | None = None) -> Handle | None:
        """The scan's handle if its iterator stands at `page`. Any other is given back."""
        parked = self._parked.pop(scan, None)
        if parked is None:
            return None
        if page and page == parked[1] and self._pid == _native.pid() and not parked[0].is_closed:
            return parked[0]
        parked[0].scan_end()
        self.give(parked[0])
        return None


def _restart_all() -> None:
    for ref in _POOLS.copy():
        if pool := ref():
            pool._restart()


# At once, and not at the first call: a child may close all descriptors, and use their numbers anew.
os.register_at_fork(after_in_child=_restart_all)
