"""The client of quoit for asyncio. It has the methods of the blocking one.

    async with quoit.aio.connect("10.0.0.1:7400,10.0.0.2:7400") as db:
        await db.put("user:42", "Ada")
        async for record in db.scan("room:7", reverse=True, limit=20):
            print(record.value)

Any number of tasks may share a client, in any number of event loops. Cancelling a task stops its
call: a write that has not left is not sent any more, and one that has may still be done.

Concurrent requests are sent together. Beyond 4,096 requests or 32 MiB in flight they wait for
their turn, so limit the tasks of a bulk load, or use put_many. Calls with many keys, scans,
queries, range deletes and locks run on the client's threads.

uvloop works. Under `python -X dev`, Debian's uvloop changes the allocator of the libuv that it
shares with python3-quoit: create the loop before the client, or the process can crash.
"""

import asyncio
import sys
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from threading import Event
from typing import Any, Literal, TypeAlias, TypeVar, overload

from . import (_arguments, _cache, _codecs, _events, _execute, _handle, _indexes, _limits, _native,
               _patch, _query, _results, _tenants, _trash, _txn)
from ._activity import Activity, activity
from ._arguments import (UNSET, By, Consistency, Data, Folder, IfVersion, Kind, Place, Seconds, Ttl,
                         Unset, bucket_order, layout, options, query)
from ._barrier import Barrier as BlockingBarrier, Keys
from ._base import BaseBucket, In, Out
from ._codecs import Codec
from ._errors import Error
from ._indexes import IndexInfo, IndexKind
from ._lease import BaseLease
from ._limits import Limit
from ._loop import Drivers, readable, to_its_end, waker
from ._pool import SIZE_DEFAULT, Pool
from ._query import BaseQuery, Parameter, QueryPlan, Row
from ._results import BucketInfo, Explanation, Policy, Record, Status
from ._trash import Trashed
from ._scan import BaseScan, Task
from ._types import Hash, Set
from ._watch import BaseWatch

__all__ = ["Barrier", "Bucket", "Cache", "Client", "Lease", "Query", "Scan", "Transaction", "Tx",
           "Watch", "connect"]

V = TypeVar("V")
K = TypeVar("K", bound=Place)
W = TypeVar("W")

_EVENTS_IN_A_ROW = 100  # then a watch lets other tasks run, though it has more


class Barrier:
    def __init__(self, inner: BlockingBarrier) -> None:
        self._inner = inner

    async def __aenter__(self) -> "Barrier":
        await asyncio.to_thread(self._inner.__enter__)
        return self

    async def __aexit__(self, *_: object) -> None:
        await asyncio.to_thread(self._inner.__exit__)

    async def changed(self, *, hold: bool = False) -> Keys:
        return await asyncio.to_thread(self._inner.changed, hold=hold)

    async def release(self) -> None:
        await asyncio.to_thread(self._inner.release)


class Scan(BaseScan[Out]):
    def __init__(self, drivers: Drivers, task: Task) -> None:
        super().__init__(drivers.pool, task)
        self._drivers = drivers

    def __aiter__(self) -> "Scan[Out]":
        return self

    async def __anext__(self) -> Record[Out]:
        if self._must_fetch():
            try:
                self._adopt(await self._drivers.get().on_thread(self._options, self._fetch))
            finally:
                self._is_fetching = False
        record = self._take()
        if record is None:
            raise StopAsyncIteration
        return record


class Query(BaseQuery):
    def __init__(self, drivers: Drivers, asked: _query.Task, page: str | None,
                 deadline: Seconds | None) -> None:
        super().__init__(drivers.pool, asked, page, deadline)
        self._drivers = drivers

    def __aiter__(self) -> "Query":
        return self

    async def __anext__(self) -> Row:
        if self._must_fetch():
            try:
                self._adopt(await self._drivers.get().on_thread(self._asked.options, self._fetch))
            finally:
                self._is_fetching = False
        row = self._take()
        if row is None:
            raise StopAsyncIteration
        return row


class Watch(BaseWatch[Out]):
    _n_calls = 0

    async def _begin(self) -> None:
        if not self._handle and not self._is_over():
            stop = Event()
            await to_its_end(lambda: self._open(stop), stop.set)

    async def __aenter__(self) -> "Watch[Out]":
        self._enter()
        try:
            self._is_waiting = True
            await self._begin()
        except asyncio.CancelledError:  # it may have begun just then
            self._end()
            raise
        finally:
            self._is_waiting = False
            self._tidy()
        return self

    async def __aexit__(self, *_: object) -> None:
        self._end()

    def __aiter__(self) -> "Watch[Out]":
        return self

    async def __anext__(self) -> _events.Event[Out]:
        self._enter()
        try:
            self._is_waiting = True
            await self._begin()
            self._n_calls += 1
            if self._n_calls % _EVENTS_IN_A_ROW == 0:
                await asyncio.sleep(0)
            while isinstance(found := self._look(), tuple):
                await readable(*found)
        finally:
            self._is_waiting = False
            self._tidy()
        if found is None:
            raise StopAsyncIteration
        del self._held[:]
        return found

    async def close(self) -> None:
        self._end()


class Lease(BaseLease):
    async def __aenter__(self) -> "Lease":
        gate, stop = self._begin(asyncio.Lock(), asyncio.get_running_loop()), Event()
        try:
            async with asyncio.timeout(self._wait_s):
                await gate.acquire()
        except TimeoutError:
            raise self._timed_out() from None
        try:
            await to_its_end(lambda: self._take(stop), stop.set)
        except asyncio.CancelledError:  # the lock may have come just then
            await to_its_end(self._abandon, self._patience.hurry)
            raise
        finally:
            gate.release()
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await to_its_end(lambda: self._leave(error), self._patience.hurry)


class Cache(_cache.BaseCache[Out]):
    _bucket: "Bucket[Out, Any]"

    async def get(self, key: Data, *, sort: Data = b"",
                  timeout: Seconds | None = None) -> Out | None:
        found = self._look(key, sort, timeout)
        if isinstance(found, _cache.Miss):
            with found as miss:
                while miss.follow(waker(woken := asyncio.Event())):
                    with suppress(TimeoutError):
                        async with asyncio.timeout(miss.left_s()):
                            await woken.wait()
                found = miss.entry or miss.finish(await self._bucket._call(miss.request()))
        return self._value(found)


class Transaction(_txn.BaseTransaction[Out, In]):
    _bucket: "Bucket[Out, In]"

    def on(self, bucket: "Bucket[V, W]") -> "Transaction[V, W]":
        self._require_same_client(bucket)
        return Transaction(bucket, self._plan)

    async def commit(self, *, timeout: Seconds | None = None) -> list[Any]:
        with self._plan:
            await self._bucket._commit(self._plan.request(options(None, timeout)))
            return self._plan.results()


class Tx(_txn.BaseTx[Out, In]):
    _bucket: "Bucket[Out, In]"

    def on(self, bucket: "Bucket[V, W]") -> "Tx[V, W]":
        self._require_same_client(bucket)
        return Tx(bucket, self._plan)

    async def get(self, key: Data, *, sort: Data = b"") -> Out | None:
        place = self._place(key, sort)
        if place not in self._plan.reads:
            self._note(place, await self._bucket._call(self._read_request(place)))
        return self._seen(place)


Body: TypeAlias = Callable[[Tx[Out, In]], Awaitable[V]]


class Bucket(BaseBucket[Out, In]):
    def __init__(self, drivers: Drivers, name: str, codec: Codec[Any] | None) -> None:
        super().__init__(drivers.pool, name, codec)
        self._drivers = drivers

    async def _run(self, work: _handle.Work[V], task: Any) -> V:
        return await self._run_in(self._name, work, task)

    async def _run_in(self, bucket: str, work: _handle.Work[V], task: Any) -> V:
        return await self._drivers.get().on_thread(task[1], self._pool.run, bucket, work, task)

    async def _call(self, request: "_native.Request") -> "_native.Answer":
        try:
            return self._written(request, await self._drivers.get().call(self._name, request))
        finally:
            if self._pool.caches:
                self._pool.evict(_handle.written(self._name, _handle.call, request))

    async def _commit(self, request: "_native.Request") -> None:
        try:
            await self._drivers.get().commit(request)
        finally:
            if self._pool.caches:
                self._pool.evict(_handle.written(self._name, _handle.Handle.commit, request))

    async def _call_many(self, task: _handle.Many) -> list[Any]:
        return self._results(task, await self._run(_handle.many, task))

    async def get(self, key: Data, *, sort: Data = b"", spread: int | None = None,
                  consistency: Consistency | None = None,
                  timeout: Seconds | None = None) -> Out | None:
        how = options(consistency, timeout, False, spread)
        request = self._get(key, sort, how)
        return self._value(await self._drivers.get().call(self._name, request))

    async def get_record(self, key: Data, *, sort: Data = b"", spread: int | None = None,
                         consistency: Consistency | None = None,
                         timeout: Seconds | None = None) -> Record[Out] | None:
        how = options(consistency, timeout, False, spread)
        request = self._get(key, sort, how)
        return self._record(request[2], request[3], await self._call(request))

    async def put(self, key: Data, value: In | Hash | Set, *, sort: Data = b"",
                  ttl: Ttl | None = None, keep_ttl: bool = False, if_absent: bool = False,
                  if_present: bool = False, if_version: IfVersion = UNSET,
                  if_value: In | None | Unset = UNSET, if_at_least: int | None = None,
                  where: str | None = None, params: _patch.Params = (), repeat: bool = False,
                  spread: int | None = None, consistency: Consistency | None = None,
                  timeout: Seconds | None = None) -> str:
        how = options(consistency, timeout, repeat, spread)
        request = self._put(key, sort, how, value, ttl, keep_ttl,
                            self._condition(if_absent, if_present, if_version, if_value,
                                            if_at_least, where, params))
        return _results.version(*(await self._call(request))[2:4])

    async def delete(self, key: Data, *, sort: Data = b"", if_present: bool = False,
                     if_version: IfVersion = UNSET, if_value: In | None | Unset = UNSET,
                     if_at_least: int | None = None, where: str | None = None,
                     params: _patch.Params = (), repeat: bool = False, spread: int | None = None,
                     consistency: Consistency | None = None,
                     timeout: Seconds | None = None) -> bool | None:
        how = options(consistency, timeout, repeat, spread)
        request = self._delete(key, sort, how,
                               self._condition(False, if_present, if_version, if_value,
                                               if_at_least, where, params))
        return (await self._call(request))[6]

    async def swap(self, key: Data, value: In, *, sort: Data = b"", ttl: Ttl | None = None,
                   keep_ttl: bool = False, spread: int | None = None,
                   consistency: Consistency | None = None,
                   timeout: Seconds | None = None) -> Out | None:
        how = options(consistency, timeout, False, spread)
        request = self._put(key, sort, how, value, ttl, keep_ttl, gives_old=True)
        return self._old_value(await self._call(request))

    async def pop(self, key: Data, *, sort: Data = b"", spread: int | None = None,
                  consistency: Consistency | None = None,
                  timeout: Seconds | None = None) -> Out | None:
        how = options(consistency, timeout, False, spread)
        request = self._delete(key, sort, how, gives_old=True)
        return self._old_value(await self._call(request))

    @overload
    async def add(self, key: Data, amount: int = 1, *, sort: Data = b"", ttl: Ttl | None = None,
                  keep_ttl: bool = False, if_absent: bool = False, if_present: bool = False,
                  if_version: IfVersion = UNSET, if_value: In | None | Unset = UNSET,
                  if_at_least: int | None = None, spread: None = None,
                  consistency: Consistency | None = None,
                  timeout: Seconds | None = None) -> int: ...

    @overload
    async def add(self, key: Data, amount: int = 1, *, sort: Data = b"", ttl: Ttl | None = None,
                  keep_ttl: bool = False, if_absent: bool = False, if_present: bool = False,
                  if_version: IfVersion = UNSET, if_value: In | None | Unset = UNSET,
                  if_at_least: int | None = None, spread: int | None,
                  consistency: Consistency | None = None,
                  timeout: Seconds | None = None) -> int | None: ...

    async def add(self, key: Data, amount: int = 1, *, sort: Data = b"", ttl: Ttl | None = None,
                  keep_ttl: bool = False, if_absent: bool = False, if_present: bool = False,
                  if_version: IfVersion = UNSET, if_value: In | None | Unset = UNSET,
                  if_at_least: int | None = None, spread: int | None = None,
                  consistency: Consistency | None = None,
                  timeout: Seconds | None = None) -> int | None:
        how = options(consistency, timeout, False, spread)
        request = self._add(key, sort, how, amount, ttl, keep_ttl,
                            self._condition(if_absent, if_present, if_version, if_value,
                                            if_at_least))
        total = (await self._call(request))[1]
        return int(total) if total else None

    @overload
    async def patch(self, key: Data, merge: _patch.Merge | None = None, *,
                    increment: _patch.Increments | None = None, where: str | None = None,
                    params: _patch.Params = (), upsert: bool = False,
                    returning: Literal[False] = False, sort: Data = b"", ttl: Ttl | None = None,
                    keep_ttl: bool = False, if_version: IfVersion = UNSET,
                    spread: int | None = None, consistency: Consistency | None = None,
                    timeout: Seconds | None = None) -> str: ...

    @overload
    async def patch(self, key: Data, merge: _patch.Merge | None = None, *,
                    increment: _patch.Increments | None = None, where: str | None = None,
                    params: _patch.Params = (), upsert: bool = False, returning: Literal[True],
                    sort: Data = b"", ttl: Ttl | None = None, keep_ttl: bool = False,
                    if_version: IfVersion = UNSET, spread: int | None = None,
                    consistency: Consistency | None = None,
                    timeout: Seconds | None = None) -> Record[Out]: ...

    async def patch(self, key: Data, merge: _patch.Merge | None = None, *,
                    increment: _patch.Increments | None = None, where: str | None = None,
                    params: _patch.Params = (), upsert: bool = False, returning: bool = False,
                    sort: Data = b"", ttl: Ttl | None = None, keep_ttl: bool = False,
                    if_version: IfVersion = UNSET, spread: int | None = None,
                    consistency: Consistency | None = None,
                    timeout: Seconds | None = None) -> Record[Out] | str:
        request = self._merge(key, sort, options(consistency, timeout, False, spread),
                              _patch.operand(merge, increment, upsert, returning), ttl, keep_ttl,
                              self._condition(False, False, if_version, UNSET, None, where, params))
        return self._patched(request[2], request[3], returning, await self._call(request))

    async def sum(self, key: Data, *, spread: int, timeout: Seconds | None = None) -> int:
        request = self._get(key, b"", options(None, timeout, False, _arguments.n_spread(spread)))
        return int((await self._call(request))[1] or 0)

    async def expire(self, key: Data, ttl: Ttl, *, sort: Data = b"", if_version: IfVersion = UNSET,
                     if_value: In | None | Unset = UNSET, if_at_least: int | None = None,
                     spread: int | None = None, consistency: Consistency | None = None,
                     timeout: Seconds | None = None) -> bool:
        how = options(consistency, timeout, False, spread)
        request = self._expire(key, sort, how, ttl,
                               self._condition(False, False, if_version, if_value, if_at_least))
        return (await self._call(request))[0] == 0

    async def get_many(self, keys: Iterable[Place], *, consistency: Consistency | None = None,
                       timeout: Seconds | None = None) -> list[Out | None]:
        return await self._call_many(self._many(_native.GET, keys, options(consistency, timeout)))

    async def get_records(self, keys: Iterable[Place], *, consistency: Consistency | None = None,
                          timeout: Seconds | None = None) -> list[Record[Out] | None]:
        task = self._many(_native.GET, keys, options(consistency, timeout), False)
        return await self._call_many(task)

    async def put_many(self, items: Mapping[K, In] | Iterable[tuple[Place, In]], *,
                       ttl: Ttl | None = None, repeat: bool = False,
                       consistency: Consistency | None = None,
                       timeout: Seconds | None = None) -> None:
        await self._call_many(self._put_many(items, options(consistency, timeout, repeat), ttl))

    async def delete_many(self, keys: Iterable[Place], *, repeat: bool = False,
                          consistency: Consistency | None = None,
                          timeout: Seconds | None = None) -> None:
        await self._call_many(self._many(_native.DEL, keys, options(consistency, timeout, repeat)))

    def scan(self, key: Data | None = None, *, prefix: Data | None = None,
             start: Data | None = None, end: Data | None = None, sort_from: Data | None = None,
             sort_to: Data | None = None, reverse: bool = False, limit: int | None = None,
             page: str | None = None, deadline: Seconds | None = None, spread: int | None = None,
             consistency: Consistency | None = None, timeout: Seconds | None = None) -> Scan[Out]:
        asked = query(key, prefix, start, end, sort_from, sort_to, reverse, False, spread)
        return Scan(self._drivers,
                    self._scan(asked, limit, page, deadline, options(consistency, timeout)))

    def scan_keys(self, key: Data | None = None, *, prefix: Data | None = None,
                  start: Data | None = None, end: Data | None = None, sort_from: Data | None = None,
                  sort_to: Data | None = None, reverse: bool = False, limit: int | None = None,
                  page: str | None = None, deadline: Seconds | None = None,
                  spread: int | None = None, consistency: Consistency | None = None,
                  timeout: Seconds | None = None) -> Scan[None]:
        asked = query(key, prefix, start, end, sort_from, sort_to, reverse, True, spread)
        return Scan(self._drivers,
                    self._scan(asked, limit, page, deadline, options(consistency, timeout)))

    def watch(self, key: Data | None = None, *, prefix: Data | None = None,
              start: Data | None = None, end: Data | None = None,
              sort_from: Data | None = None, sort_to: Data | None = None,
              token: str | None = None, initial: bool = False, once: bool = False,
              idle: Seconds | None = None, consistency: Consistency | None = None,
              timeout: Seconds | None = None) -> Watch[Out]:
        asked = query(key, prefix, start, end, sort_from, sort_to)
        return Watch(self._pool,
                     self._watch(asked, token, initial, once, idle, options(consistency, timeout)))

    def watch_keys(self, key: Data | None = None, *, prefix: Data | None = None,
                   start: Data | None = None, end: Data | None = None,
                   sort_from: Data | None = None, sort_to: Data | None = None,
                   token: str | None = None, initial: bool = False, once: bool = False,
                   idle: Seconds | None = None, consistency: Consistency | None = None,
                   timeout: Seconds | None = None) -> Watch[None]:
        asked = query(key, prefix, start, end, sort_from, sort_to, keys_only=True)
        return Watch(self._pool,
                     self._watch(asked, token, initial, once, idle, options(consistency, timeout)))

    async def count(self, key: Data | None = None, *, prefix: Data | None = None,
                    start: Data | None = None, end: Data | None = None,
                    sort_from: Data | None = None, sort_to: Data | None = None,
                    page: str | None = None, deadline: Seconds | None = None,
                    spread: int | None = None, consistency: Consistency | None = None,
                    timeout: Seconds | None = None) -> int:
        asked = query(key, prefix, start, end, sort_from, sort_to, spread=spread)
        task = self._count(asked, page, deadline, options(consistency, timeout))
        return await self._run(_handle.sweep, task)

    async def delete_range(self, key: Data | None = None, *, prefix: Data | None = None,
                           start: Data | None = None, end: Data | None = None,
                           sort_from: Data | None = None, sort_to: Data | None = None,
                           deadline: Seconds | None = None, spread: int | None = None,
                           consistency: Consistency | None = None,
                           timeout: Seconds | None = None) -> int:
        asked = query(key, prefix, start, end, sort_from, sort_to, spread=spread)
        task = self._delete_range(asked, prefix is not None, deadline,
                                  options(consistency, timeout))
        return await self._run(_handle.sweep, task)

    async def explain(self, key: Data | None = None, *, prefix: Data | None = None,
                      start: Data | None = None, end: Data | None = None,
                      timeout: Seconds | None = None) -> Explanation:
        task = query(key, prefix, start, end), options(None, timeout)
        return await self._run(_handle.explain, task)

    def cached(self, max_age: Seconds = 1, *, max_bytes: int = _cache.BYTES_DEFAULT,
               watch: bool = False) -> Cache[Out]:
        return Cache(self, max_age, max_bytes, watch)

    def transaction(self) -> Transaction[Out, In]:
        return Transaction(self, _txn.Plan())

    async def transact(self, body: "Body[Out, In, V]", *, timeout: Seconds | None = None) -> V:
        runs = _txn.Runs(options("quorum", timeout), self._pool.config.timeout_ms)
        while True:
            for request in runs.reservations():
                await self._commit(request)
            run = runs.next()
            await asyncio.sleep(run.pause_s)
            with run.in_body():
                result = await body(Tx(self, run))
            with run:
                for request in run.requests():
                    await self._commit(request)
                with suppress(Error):
                    for request in run.releases():
                        await self._commit(request)
                if run.is_done():
                    return result

    def lock(self, name: Data, *, ttl: Seconds = 15, wait: Seconds | None = None,
             timeout: Seconds | None = None) -> Lease:
        return Lease(self._pool, self._name, name, ttl, wait, timeout)


class Client(Bucket[bytes, Data]):
    async def __aenter__(self) -> "Client":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        self._drivers.close()

    @overload
    def bucket(self, name: str, *, codec: None = None) -> Bucket[bytes, Data]: ...
    @overload
    def bucket(self, name: str, *, codec: Literal["text"]) -> Bucket[str, str]: ...
    @overload
    def bucket(self, name: str, *, codec: Literal["json"]) -> Bucket[Any, Any]: ...
    @overload
    def bucket(self, name: str, *, codec: Codec[V]) -> Bucket[V, V]: ...

    def bucket(self, name: str, *, codec: str | Codec[Any] | None = None) -> Bucket[Any, Any]:
        return Bucket(self._drivers, name, _codecs.find(codec))

    async def buckets(self, *, timeout: Seconds | None = None) -> list[BucketInfo]:
        return _results.buckets((await self._call(bucket_order(_native.BUCKET_LIST, timeout)))[1])

    async def create_bucket(self, name: str, *, kind: Kind = "lww", ttl: Seconds | None = None,
                            by: By | None = None, at: Iterable[Data] = (),
                            listed: Iterable[Data] = (), only_listed: bool = False,
                            parts: int | None = None, replicas: int | None = None,
                            on: str | None = None, policy: Policy | None = None,
                            feed: Seconds | None = None, lead: str | None = None,
                            timeout: Seconds | None = None) -> Bucket[bytes, Data]:
        cut = layout(by, at, listed, only_listed, parts, replicas, on, lead, policy)
        feeding = _arguments.feed_order(timeout, name, feed)
        await self._call(bucket_order(_native.BUCKET_CREATE, timeout, name, kind, ttl, cut,
                                      policy))
        self._drivers.forget_buckets()
        if feed is not None:
            await self._call(feeding)
        return self.bucket(name)

    async def set_bucket(self, name: str, *, ttl: Seconds | None,
                         timeout: Seconds | None = None) -> None:
        await self._call(bucket_order(_native.BUCKET_SET, timeout, name, ttl=ttl))

    async def set_policy(self, name: str, policy: Policy, *,
                         timeout: Seconds | None = None) -> None:
        await self._call(_arguments.policy_order(timeout, name, policy))

    async def set_feed(self, name: str, feed: Seconds | None, *,
                       timeout: Seconds | None = None) -> None:
        await self._call(_arguments.feed_order(timeout, name, feed))

    async def set_redis_database(self, name: str, on: bool, *,
                                 timeout: Seconds | None = None) -> None:
        order = _native.BUCKET_REDIS_ON if on else _native.BUCKET_REDIS_OFF
        await self._call(bucket_order(order, timeout, name))

    async def drop_bucket(self, name: str, *, now: bool = False,
                          timeout: Seconds | None = None) -> None:
        order = _native.BUCKET_DROP_NOW if now else _native.BUCKET_DROP
        await self._call(bucket_order(order, timeout, name))
        self._drivers.forget_buckets()

    async def undrop_bucket(self, name: str, *, new_name: str | None = None, id: int | None = None,
                            timeout: Seconds | None = None) -> None:
        await self._run_in(self._name, _trash.undrop, _trash.task(timeout, name, id, new_name))
        self._drivers.forget_buckets()

    async def undrop_partitions(self, bucket: str, prefix: Data = b"", *, start: Data = b"",
                                end: Data = b"", timeout: Seconds | None = None) -> None:
        task = _trash.keys_task(timeout, bucket, prefix=prefix, start=start, end=end)
        await self._run_in(self._name, _trash.undrop_keys, task)

    async def trash(self, *, timeout: Seconds | None = None) -> list[Trashed]:
        return await self._run_in(self._name, _trash.listing, (None, options(None, timeout)))

    async def set_trash(self, grace: Seconds | None, *, timeout: Seconds | None = None) -> None:
        await self._run_in(self._name, _trash.set_grace, (grace, options(None, timeout)))

    async def empty_trash(self, bucket: str, *, id: int | None = None,
                          timeout: Seconds | None = None) -> int:
        return await self._run_in(self._name, _trash.empty, _trash.task(timeout, bucket, id))

    def query(self, text: str, *parameters: Parameter, page: str | None = None,
              deadline: Seconds | None = None, parallel: int | None = None,
              max_partitions: int | None = None, max_temp: int | None = None,
              consistency: Consistency | None = None, timeout: Seconds | None = None,
              strict: bool = False) -> Query:
        asked = _query.task(text, parameters, options(consistency, timeout), parallel,
                            max_partitions, max_temp, strict)
        return Query(self._drivers, asked, page, deadline)

    async def explain_query(self, text: str, *parameters: Parameter,
                            timeout: Seconds | None = None) -> QueryPlan:
        asked = _query.task(text, parameters, options(None, timeout))
        return await self._run_in(_handle.DEFAULT, _query.explain, asked)

    async def execute(self, text: str, *parameters: Parameter, dry_run: bool = False,
                      deadline: Seconds | None = None, parallel: int | None = None,
                      max_partitions: int | None = None, max_temp: int | None = None,
                      consistency: Consistency | None = None, timeout: Seconds | None = None,
                      strict: bool = False) -> _results.RowCounts:
        asked = _query.task(text, parameters, options(consistency, timeout), parallel,
                            max_partitions, max_temp, strict)
        task = _execute.Task(asked, asked.options, _arguments.deadline_ms(deadline), dry_run,
                             self._pool)
        return _execute.counts(asked, await self._run_in(_handle.DEFAULT, _execute.run, task))

    async def indexes(self, *, timeout: Seconds | None = None) -> list[IndexInfo]:
        return await self._run_in(_handle.DEFAULT, _indexes.listing, (None, options(None, timeout)))

    async def create_index(self, bucket: str, name: str, path: str | Sequence[str], *,
                           kind: IndexKind = "local", order_by: str | None = None,
                           on: str | None = None, wait: Seconds | None = None,
                           timeout: Seconds | None = None) -> IndexInfo:
        task = _indexes.creation(timeout, bucket, name, path, kind, on, wait, order_by)
        return await self._run_in(bucket, _indexes.create, task)

    async def drop_index(self, bucket: str, name: str, *, timeout: Seconds | None = None) -> None:
        await self._run_in(bucket, _indexes.drop, _indexes.removal(timeout, bucket, name))

    async def open_tenant(self, bucket: str, tenant: Data, *, on: str | None = None,
                          replicas: int | None = None, parts: int | None = None,
                          lead: str | None = None,
                          wait: Seconds = _tenants.WAIT_S, timeout: Seconds | None = None) -> None:
        await self._apply(_tenants.Open(bucket, tenant, on, replicas, parts, lead, wait, timeout))

    async def pin_tenant(self, bucket: str, tenant: Data, *, on: str,
                         wait: Seconds = _tenants.WAIT_S, timeout: Seconds | None = None) -> None:
        await self._apply(_tenants.Pin(bucket, tenant, on, wait, timeout))

    async def lead_tenant(self, bucket: str, tenant: Data, *, lead: str,
                          wait: Seconds = _tenants.WAIT_S, timeout: Seconds | None = None) -> None:
        await self._apply(_tenants.Lead(bucket, tenant, lead, wait, timeout))

    async def _apply(self, change: _tenants.Change) -> None:
        with change:
            while not await self._run_in(_handle.DEFAULT, change.step, change.task):
                await asyncio.sleep(change.pause_s())

    async def limits(self, *, timeout: Seconds | None = None) -> list[Limit]:
        return await self._run_in(_handle.DEFAULT, _limits.send, ((), options(None, timeout)))

    async def set_limit(self, bucket: str | None = None, first_part: Data | None = None, *,
                        user: str | None = None, quota: int | None = None, rate: int | None = None,
                        byte_rate: int | None = None, timeout: Seconds | None = None) -> None:
        await self._run_in(_handle.DEFAULT, _limits.send, _limits.setting(
            timeout, bucket, first_part, user, quota=quota, rate=rate, byte_rate=byte_rate))

    def barrier(self, *buckets: str, timeout: Seconds | None = None) -> Barrier:
        return Barrier(BlockingBarrier(self._pool, buckets, options(None, timeout)))

    async def was_done(self, ticket: str, *, timeout: Seconds | None = None) -> bool:
        with _txn.asking_about(ticket):
            request = _txn.outcome_request(ticket, options(None, timeout))
            return (await self._call(request))[0] == 0

    async def ping(self, *, timeout: Seconds | None = None) -> None:
        await self._call(_arguments.plain(_native.PING, timeout))

    async def status(self, *, timeout: Seconds | None = None) -> Status:
        return _results.status((await self._call(_arguments.plain(_native.STATUS, timeout)))[1])

    async def activity(self, *, by: _arguments.Ranking = "requests", limit: int = 20,
                       timeout: Seconds | None = None) -> Activity:
        return activity((await self._call(_arguments.activity(by, limit, timeout)))[1])


def connect(endpoints: str | Iterable[str] = "127.0.0.1:7400", *, tls: Folder | None = None,
            user: str | None = None, password: str | None = None,
            consistency: Consistency = "quorum", timeout: Seconds = 5, direct: bool = False,
            zone: str | None = None, pool_size: int = SIZE_DEFAULT,
            live_only: bool = False) -> Client:
    config = _arguments.config(endpoints, tls, user, password, consistency, timeout, direct, zone,
                               live_only)
    return Client(Drivers(Pool(config, pool_size)), _handle.DEFAULT, None)


def _copy_docstrings() -> None:
    blocking = sys.modules[__name__.rpartition(".")[0]]
    for name in __all__:
        ours, theirs = globals()[name], getattr(blocking, name)
        ours.__doc__ = theirs.__doc__
        for method in vars(ours).keys() & vars(theirs).keys():
            if not method.startswith("_"):
                getattr(ours, method).__doc__ = getattr(theirs, method).__doc__


_copy_docstrings()
