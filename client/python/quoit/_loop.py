"""How the asyncio client waits.

Each event loop that uses a client has a *driver*: one handle, whose descriptor the loop watches.
The requests that tasks make in one turn of the loop leave with one poll. When the handle is full,
further requests wait in a backlog.

Many keys, scans, counts and range deletes exist only as blocking calls. They run on the driver's
threads, with handles of the pool.

As in the pool, a call waits for its turn for up to its timeout, and is then refused. Otherwise a
cluster that does not answer would let the waiting calls grow without limit.
"""

import asyncio
import os
import weakref
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from threading import Event, Thread
from typing import Any, TypeAlias, TypeVar

from . import _native
from ._errors import Refused, closed, name_bucket, no_turn
from ._handle import Handle, buckets_of, checked, find_request, with_ids
from ._pool import Pool

T = TypeVar("T")
Waiter: TypeAlias = "asyncio.Future[_native.Answer]"

_CLOSED = (-_native.ERR_CLOSED, "", 0, 0, 0, 0, None)
_FULL = (-_native.ERR_FULL, "other tasks have had too many requests in flight for the whole "
         "timeout; nothing was sent", 0, 0, 0, 0, None)
_LOST = (-_native.ERR_UNKNOWN_OUTCOME, "out of memory for the answer", 0, 0, 0, 0, None)

_DRIVERS: "set[weakref.ref[Driver]]" = set()


class Driver:
    def __init__(self, loop: asyncio.AbstractEventLoop, pool: Pool) -> None:
        self.loop, self.pid, self._pool = loop, _native.pid(), pool
        self.handle = Handle()
        self.handle.connect(pool.config)
        self._threads = ThreadPoolExecutor(pool.size, "quoit")
        self._backlog: deque[tuple[int, _native.Request, Waiter, asyncio.TimerHandle]] = deque()
        self._finding: dict[tuple[str, int], Waiter] = {}  # by name and timeout
        self._timer: asyncio.TimerHandle | None = None
        self._is_due = False  # a poll is scheduled
        loop.add_reader(self.handle.fileno(), self._on_readable)
        _DRIVERS.add(weakref.ref(self, _DRIVERS.discard))

    def leave_to_parent(self) -> None:
        """In a forked child, which shares the loop's epoll. The descriptor is closed before the
        loop forgets it, so that the parent's loop goes on watching it."""
        with suppress(RuntimeError):  # closed already, or in a call of another thread
            descriptor = self.handle.fileno()
            self.handle.is_closed = True
            self.handle.close()
            self.loop.remove_reader(descriptor)

    def close(self) -> None:
        """Runs in the loop, or after the loop was closed."""
        if self.handle.is_closed:
            return
        self.handle.is_closed = True
        self.loop.remove_reader(self.handle.fileno())
        self.handle.close()
        self._threads.shutdown(wait=False)
        if self._timer:
            self._timer.cancel()
        answers = self.handle.poll()[0] + [(waiter, _CLOSED) for _, _, waiter, _ in self._backlog]
        self._backlog.clear()
        if not self.loop.is_closed():
            _deliver(answers)

    async def call(self, name: str, request: "_native.Request") -> "_native.Answer":
        """As Handle.in_bucket."""
        known = self.handle.ids.get(name)
        waiter = self._submit(known or await self._find(name, request[1]), request)
        try:
            return checked(await waiter)
        except Refused as error:
            name_bucket(error, name)
            if not known or not self.handle.drop_id(name, error):
                raise
            if await self._find(name, request[1]) == known:
                raise
        except asyncio.CancelledError:
            if not self.handle.is_closed:
                self.handle.cancel(waiter)
                self._schedule()
            raise
        return await self.call(name, request)

    async def commit(self, request: "_native.Request") -> None:
        """As Handle.commit."""
        tried = None
        while tried != (ids := {name: self.handle.ids.get(name)
                                or await self._find(name, request[1])
                                for name in buckets_of(request)}):
            if not self.handle.drop_ids(await self._send_txn(with_ids(request, ids))):
                return
            tried = ids

    async def _send_txn(self, request: "_native.Request") -> "_native.Answer":
        """A task that is cancelled still takes the answer, since that has the ticket."""
        waiter = self._submit(0, request)
        try:
            await asyncio.shield(waiter)
        except asyncio.CancelledError:
            if any(waiter is queued[2] for queued in self._backlog):
                waiter.cancel()
            elif not waiter.done():
                self.handle.cancel(waiter)
                self._poll()
            raise
        finally:
            if waiter.done() and not waiter.cancelled() and type(waiter.result()[1]) is tuple:
                request[4][1].append(waiter.result())
        answer = waiter.result()
        return answer if type(answer[1]) is tuple else checked(answer)

    async def _find(self, name: str, options: "_native.Options") -> int:
        """Tasks that begin together share one question."""
        key = name, options[1]
        if key not in self._finding:
            self._finding[key] = self._submit(0, find_request(name, options))
            self._finding[key].add_done_callback(lambda _: self._finding.pop(key))
        return self.handle.note_bucket(name, await asyncio.shield(self._finding[key]))

    async def on_thread(self, options: "_native.Options", work: Callable[..., T], *args: Any) -> T:
        """Calls work(*args, stop), where the event `stop` is set when the task is cancelled."""
        stop = Event()
        try:
            job = self._threads.submit(work, *args, stop)
        except RuntimeError as error:  # once the main thread has ended, no executor takes work
            if "interpreter shutdown" not in str(error):
                raise
            return await to_its_end(lambda: work(*args, stop), stop.set)
        ended = asyncio.wrap_future(job)
        try:
            await asyncio.wait([ended], timeout=self._timeout_s(options))
            if job.cancel():  # only one that has not begun
                raise no_turn(self._pool.size)
            return await ended
        finally:
            stop.set()
            ended.cancel()

    def _timeout_s(self, options: "_native.Options") -> float:
        return (options[1] or self._pool.config.timeout_ms) / 1000

    def _submit(self, bucket: int, request: "_native.Request") -> Waiter:
        waiter = self.loop.create_future()
        if self.handle.is_closed:
            waiter.set_result(_CLOSED)
        elif self._backlog or not self._try(bucket, request, waiter):
            timer = self.loop.call_later(self._timeout_s(request[1]), _deliver, [(waiter, _FULL)])
            self._backlog.append((bucket, request, waiter, timer))
        return waiter

    def _try(self, bucket: int, request: "_native.Request", waiter: Waiter) -> bool:
        """False: the handle is full."""
        refusal = self.handle.submit(bucket, request, waiter)
        if not self._is_due:
            self._schedule()
        if refusal and refusal[0] == -_native.ERR_FULL:
            return False
        if refusal:
            waiter.set_result(refusal)
        return True

    def _schedule(self) -> None:
        if not self._is_due:
            self._is_due = True
            self.loop.call_soon(self._poll)

    def _on_readable(self) -> None:
        if not self._is_due:
            self._poll()

    def _on_timer(self) -> None:
        self._timer = None
        self._on_readable()

    def _poll(self) -> None:
        self._is_due = False
        answers, wait_ms = self.handle.poll()
        _deliver(answers)
        if wait_ms == 0:
            self._schedule()
        elif wait_ms > 0:
            self._wake_at(self.loop.time() + wait_ms / 1000)
        while answers and self._backlog:
            bucket, request, waiter, timer = self._backlog[0]
            if not waiter.done() and not self._try(bucket, request, waiter):
                break
            timer.cancel()  # it would tell of a write that has left that nothing was sent
            self._backlog.popleft()

    def _wake_at(self, when: float) -> None:
        """An earlier timer stays: it costs one poll, while moving it would cost in each."""
        if self._timer:
            if self._timer.when() <= when:
                return
            self._timer.cancel()
        self._timer = self.loop.call_at(when, self._on_timer)


def _deliver(answers: "list[tuple[Any, _native.Answer | None]]") -> None:
    for waiter, answer in answers:
        if not waiter.done():
            waiter.set_result(answer or _LOST)


async def to_its_end(work: Callable[[], T], hurry: Callable[[], None]) -> T:
    """Runs the work on a thread of its own: that of a lock may wait without limit. Cancelling the
    task calls `hurry`, and takes effect when the work has ended."""
    def run() -> None:
        try:
            outcome.set_result(work())
        except BaseException as error:
            outcome.set_exception(error)

    outcome: Future[T] = Future()
    ended, cancelled = asyncio.wrap_future(outcome), None
    Thread(target=run, name="quoit", daemon=True).start()
    while not ended.done():
        try:
            await asyncio.wait([ended])
        except asyncio.CancelledError as error:
            cancelled = error
        finally:
            if not ended.done():
                hurry()
    if failed := ended.exception() or cancelled:
        raise cancelled or failed
    return ended.result()


async def readable(descriptor: int, seconds: float) -> None:
    """Waits until the descriptor is readable, for this long at most."""
    loop, pid, woken = asyncio.get_running_loop(), _native.pid(), asyncio.Event()
    timer = loop.call_later(seconds, woken.set)
    loop.add_reader(descriptor, woken.set)
    try:
        await woken.wait()
    finally:
        timer.cancel()
        if pid == _native.pid():  # a child shares the loop's epoll
            loop.remove_reader(descriptor)


def waker(event: asyncio.Event) -> Callable[[], None]:
    """A function with which any thread sets an event of the running loop."""
    def wake() -> None:
        with suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(event.set)

    loop = asyncio.get_running_loop()
    return wake


class Drivers:
    """The drivers of one client. A loop refers to its driver but not to this object, so a client
    that is dropped without close() gives its descriptors back."""

    def __init__(self, pool: Pool) -> None:
        self.pool = pool
        self._by_loop: dict[asyncio.AbstractEventLoop, Driver] = {}

    def __del__(self) -> None:
        self._close(lambda _: True)

    def get(self) -> Driver:
        """The driver of the running loop."""
        if self.pool.is_closed:
            raise closed()
        loop = asyncio.get_running_loop()
        driver = self._by_loop.get(loop)
        if driver is None or driver.pid != _native.pid():
            self._close(lambda other: other.is_closed())
            driver = self._by_loop[loop] = Driver(loop, self.pool)
        return driver

    def forget_buckets(self) -> None:
        self.pool.forget_buckets()
        for driver in self._by_loop.copy().values():
            driver.handle.forget_buckets()

    def close(self) -> None:
        self.pool.close()
        own = self._by_loop.get(asyncio.get_running_loop())
        if own and own.pid == _native.pid():
            own.close()
        self._close(lambda _: True)

    def _close(self, is_meant: Callable[[asyncio.AbstractEventLoop], bool]) -> None:
        for loop in filter(is_meant, self._by_loop.copy()):
            driver = self._by_loop.pop(loop, None)
            if driver is None or driver.pid != _native.pid():  # a child shares the loop's epoll
                continue
            if loop.is_closed():
                driver.close()
            else:
                with suppress(RuntimeError):  # closed just now
                    loop.call_soon_threadsafe(driver.close)


def _leave_all() -> None:
    for ref in _DRIVERS.copy():
        if driver := ref():
            driver.leave_to_parent()


os.register_at_fork(after_in_child=_leave_all)  # at once, for the same reason as in _pool.py
