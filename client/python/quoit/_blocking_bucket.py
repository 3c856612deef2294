"""A bucket of the blocking client, with its transactions and locks. The docstrings serve quoit.aio
too."""

import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from threading import Event, RLock
from typing import Any, Literal, TypeAlias, TypeVar, overload

from . import _arguments, _cache, _handle, _native, _patch, _results, _txn
from ._arguments import (UNSET, Consistency, Data, IfVersion, Place, Seconds, Ttl, Unset, options,
                         query)
from ._base import BaseBucket, In, Out
from ._blocking_iterators import Scan, Watch
from ._errors import Error
from ._lease import BaseLease
from ._results import Explanation, Record
from ._types import Hash, Set

V = TypeVar("V")
K = TypeVar("K", bound=Place)
W = TypeVar("W")


class Lease(BaseLease):
    """A lock for the time of one `with` block. Bucket.lock gives one."""

    def __enter__(self) -> "Lease":
        gate = self._begin(RLock())  # which knows its owner, wherever Ctrl-C strikes
        try:
            try:
                if not gate.acquire(timeout=-1 if self._wait_s is None else self._wait_s):
                    raise self._timed_out()
                self._take()
            finally:
                with suppress(RuntimeError):
                    gate.release()
            return self
        except BaseException:
            self._abandon()
            raise

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self._leave(error)


class Cache(_cache.BaseCache[Out]):
    """Recently read values of a bucket, in this process. Bucket.cached gives one. Threads and tasks
    may share it; a forked child starts with it empty. In asyncio, await only `get`."""

    _bucket: "Bucket[Out, Any]"

    def get(self, key: Data, *, sort: Data = b"", timeout: Seconds | None = None) -> Out | None:
        """Like Bucket.get, but the answer may be max_age old, also if it is None. Concurrent misses
        of a key share one request. Each call decodes the value again, so you may change it."""
        found = self._look(key, sort, timeout)
        if isinstance(found, _cache.Miss):
            with found as miss:
                while miss.follow((woken := Event()).set):
                    woken.wait(miss.left_s())
                found = miss.entry or miss.finish(self._bucket._call(miss.request()))
        return self._value(found)


class Transaction(_txn.BaseTransaction[Out, In]):
    """Items that take effect at one instant, or not at all. Bucket.transaction gives one. Its
    methods only collect the items, up to 1,000 (100 below cluster level 7) with 4 MiB of values;
    `commit` sends them. The items of one key apply in order.

    If adding an item raises, as for an argument of the wrong type, the transaction is spoiled:
    its commit raises Invalid and writes nothing. The same holds for a Tx.
    """

    _bucket: "Bucket[Out, In]"

    def on(self, bucket: "Bucket[V, W]") -> "Transaction[V, W]":
        """Returns the same transaction, for the keys and with the codec of another bucket."""
        self._require_same_client(bucket)
        return Transaction(bucket, self._plan)

    def commit(self, *, timeout: Seconds | None = None) -> list[Any]:
        """Returns a result for each item: the value or record of a get, the sum of an add, the new
        version after put and expire, what Bucket.patch returns, whether a deleted key existed, and
        None for a check.

        Raises Conflict if a condition does not hold, ResultsLost if it was done all the same, and
        OutcomeUnknown with a ticket if the outcome is not known yet. Afterwards it takes no more
        items, and another commit does all of them again."""
        with self._plan:
            self._bucket._commit(self._plan.request(options(None, timeout)))
            return self._plan.results()


class Tx(_txn.BaseTx[Out, In]):
    """What the body of Bucket.transact gets; valid until the body ends. Only `get` sends a request.
    Writes are collected, and sent together afterwards.

    Using it afterwards raises Invalid. Calls on the bucket itself are not part of the
    transaction. In asyncio, await the reads but not the writes.
    """

    _bucket: "Bucket[Out, In]"

    def on(self, bucket: "Bucket[V, W]") -> "Tx[V, W]":
        """Returns the same transaction, for the keys and with the codec of another bucket."""
        self._require_same_client(bucket)
        return Tx(bucket, self._plan)

    def get(self, key: Data, *, sort: Data = b"") -> Out | None:
        """Returns the value after the body's own writes so far, or None if the key is absent. The
        transaction commits only if nobody else has changed the key by then."""
        place = self._place(key, sort)
        if place not in self._plan.reads:
            self._note(place, self._bucket._call(self._read_request(place)))
        return self._seen(place)


Body: TypeAlias = Callable[[Tx[Out, In]], V]


class Bucket(BaseBucket[Out, In]):
    """The keys of one bucket. Client.bucket gives one. Bucket[Out, In] reads Out and writes In.

    Keys, sort keys and values are str, taken as UTF-8, or bytes-like. Key and sort key together
    have at most 400 bytes, a value at most 8 MiB. Arguments that many methods share:

    sort: the sort key. A key has a record for each sort key, and `scan` reads them in order.
    spread: shards a write-hot key over this many keys, 2 to 100. Give the same number to every call
        for the key. Records need a sort key then. Without one the key is a counter, for add, sum,
        get and delete; it takes no condition, and scans leave it out.
    consistency: "one", "quorum" or "all" replicas must answer. None: that of the client.
    timeout: seconds or a timedelta, at most a minute. None: that of the client.
    ttl: seconds or a timedelta from now, a datetime with a time zone, or quoit.FOREVER. None: the
        time to live of the bucket.
    keep_ttl: a key that exists keeps its expiry time, and `ttl` is for a new one.
    repeat: resend a write whose answer was lost, in place of raising OutcomeUnknown at once. It may
        then be done twice. Strong buckets resend by themselves, and write once at most.
    if_absent, if_present, if_version, if_value: write only if the condition holds, else raise
        Conflict. if_version takes a record's version or a fencing token. if_value compares the
        stored bytes. For these two, None means that the key must be absent, as when a read has
        returned None.
    if_at_least: likewise, only if the key is a counter of this number or more. An absent one is 0.
    where, params: likewise, only if the JSON value matches a condition such as "stock >= ?", with
        one of params for each ?. It compares fields with constants, and needs level 6.

    Conditions, keep_ttl, swap, pop, add, patch, expire and transactions need a strong bucket.

    A write raises Refused if it was not done, and OutcomeUnknown if nobody can tell. A write that
    is ended by KeyboardInterrupt or by cancelling its task has an unknown outcome too.
    """

    def _call(self, request: "_native.Request") -> "_native.Answer":
        return self._written(request, self._pool.run(self._name, _handle.call, request))

    def _commit(self, request: "_native.Request") -> None:
        self._pool.run(_handle.DEFAULT, _handle.Handle.commit, request)

    def _call_many(self, task: _handle.Many) -> list[Any]:
        return self._results(task, self._pool.run(self._name, _handle.many, task))

    def get(self, key: Data, *, sort: Data = b"", spread: int | None = None,
            consistency: Consistency | None = None, timeout: Seconds | None = None) -> Out | None:
        """Returns the value, or None if the key is absent."""
        how = options(consistency, timeout, False, spread)
        request = self._get(key, sort, how)
        return self._value(self._pool.run(self._name, _handle.call, request))

    def get_record(self, key: Data, *, sort: Data = b"", spread: int | None = None,
                   consistency: Consistency | None = None,
                   timeout: Seconds | None = None) -> Record[Out] | None:
        """Returns the value with its version and expiry time, or None if the key is absent."""
        how = options(consistency, timeout, False, spread)
        request = self._get(key, sort, how)
        return self._record(request[2], request[3], self._call(request))

    def put(self, key: Data, value: In | Hash | Set, *, sort: Data = b"", ttl: Ttl | None = None,
            keep_ttl: bool = False, if_absent: bool = False, if_present: bool = False,
            if_version: IfVersion = UNSET, if_value: In | None | Unset = UNSET,
            if_at_least: int | None = None, where: str | None = None, params: _patch.Params = (),
            repeat: bool = False, spread: int | None = None, consistency: Consistency | None = None,
            timeout: Seconds | None = None) -> str:
        """Stores the value, on the disks of the replicas that must answer. Returns its version.
        A Hash or Set is stored as one, and takes no condition and no keep_ttl."""
        how = options(consistency, timeout, repeat, spread)
        request = self._put(key, sort, how, value, ttl, keep_ttl,
                            self._condition(if_absent, if_present, if_version, if_value,
                                            if_at_least, where, params))
        return _results.version(*self._call(request)[2:4])

    def delete(self, key: Data, *, sort: Data = b"", if_present: bool = False,
               if_version: IfVersion = UNSET, if_value: In | None | Unset = UNSET,
               if_at_least: int | None = None, where: str | None = None, params: _patch.Params = (),
               repeat: bool = False, spread: int | None = None,
               consistency: Consistency | None = None,
               timeout: Seconds | None = None) -> bool | None:
        """Deletes one record, which need not exist. Returns whether it existed, or None if that is
        not known: only a strong bucket tells."""
        how = options(consistency, timeout, repeat, spread)
        request = self._delete(key, sort, how,
                               self._condition(False, if_present, if_version, if_value,
                                               if_at_least, where, params))
        return self._call(request)[6]

    def swap(self, key: Data, value: In, *, sort: Data = b"", ttl: Ttl | None = None,
             keep_ttl: bool = False, spread: int | None = None,
             consistency: Consistency | None = None, timeout: Seconds | None = None) -> Out | None:
        """Stores the value and returns the one before it, or None, in one step."""
        how = options(consistency, timeout, False, spread)
        request = self._put(key, sort, how, value, ttl, keep_ttl, gives_old=True)
        return self._old_value(self._call(request))

    def pop(self, key: Data, *, sort: Data = b"", spread: int | None = None,
            consistency: Consistency | None = None, timeout: Seconds | None = None) -> Out | None:
        """Deletes a record and returns its value, or None, in one step."""
        how = options(consistency, timeout, False, spread)
        request = self._delete(key, sort, how, gives_old=True)
        return self._old_value(self._call(request))

    @overload
    def add(self, key: Data, amount: int = 1, *, sort: Data = b"", ttl: Ttl | None = None,
            keep_ttl: bool = False, if_absent: bool = False, if_present: bool = False,
            if_version: IfVersion = UNSET, if_value: In | None | Unset = UNSET,
            if_at_least: int | None = None, spread: None = None,
            consistency: Consistency | None = None, timeout: Seconds | None = None) -> int: ...

    @overload
    def add(self, key: Data, amount: int = 1, *, sort: Data = b"", ttl: Ttl | None = None,
            keep_ttl: bool = False, if_absent: bool = False, if_present: bool = False,
            if_version: IfVersion = UNSET, if_value: In | None | Unset = UNSET,
            if_at_least: int | None = None, spread: int | None,
            consistency: Consistency | None = None,
            timeout: Seconds | None = None) -> int | None: ...

    def add(self, key: Data, amount: int = 1, *, sort: Data = b"", ttl: Ttl | None = None,
            keep_ttl: bool = False, if_absent: bool = False, if_present: bool = False,
            if_version: IfVersion = UNSET, if_value: In | None | Unset = UNSET,
            if_at_least: int | None = None, spread: int | None = None,
            consistency: Consistency | None = None, timeout: Seconds | None = None) -> int | None:
        """Adds to a counter and returns the sum. A counter is stored as decimal text of 64 bits
        with a sign; an absent one counts as 0. Without `ttl` it keeps its expiry time.
        With `spread` and no sort key it returns None, and `sum` tells the sum."""
        how = options(consistency, timeout, False, spread)
        request = self._add(key, sort, how, amount, ttl, keep_ttl,
                            self._condition(if_absent, if_present, if_version, if_value,
                                            if_at_least))
        total = self._call(request)[1]
        return int(total) if total else None

    @overload
    def patch(self, key: Data, merge: _patch.Merge | None = None, *,
              increment: _patch.Increments | None = None, where: str | None = None,
              params: _patch.Params = (), upsert: bool = False, returning: Literal[False] = False,
              sort: Data = b"", ttl: Ttl | None = None, keep_ttl: bool = False,
              if_version: IfVersion = UNSET, spread: int | None = None,
              consistency: Consistency | None = None, timeout: Seconds | None = None) -> str: ...

    @overload
    def patch(self, key: Data, merge: _patch.Merge | None = None, *,
              increment: _patch.Increments | None = None, where: str | None = None,
              params: _patch.Params = (), upsert: bool = False, returning: Literal[True],
              sort: Data = b"", ttl: Ttl | None = None, keep_ttl: bool = False,
              if_version: IfVersion = UNSET, spread: int | None = None,
              consistency: Consistency | None = None,
              timeout: Seconds | None = None) -> Record[Out]: ...

    def patch(self, key: Data, merge: _patch.Merge | None = None, *,
              increment: _patch.Increments | None = None, where: str | None = None,
              params: _patch.Params = (), upsert: bool = False, returning: bool = False,
              sort: Data = b"", ttl: Ttl | None = None, keep_ttl: bool = False,
              if_version: IfVersion = UNSET, spread: int | None = None,
              consistency: Consistency | None = None,
              timeout: Seconds | None = None) -> Record[Out] | str:
        """Changes fields of a JSON value in one step. Returns the new version, or with `returning`
        the new record. Without `ttl` it keeps its expiry time. Needs level 6 of the cluster.

        merge: a JSON merge patch. Its members replace those of the value, dicts are merged, and
            None removes a member. It is sent as JSON whatever the codec is.
        increment: up to 16 paths with numbers, like {"stats.views": 1}, which are added after the
            merge. A missing field counts as 0. Decimals are added exactly.
        upsert: an absent key counts as {}, also for `where`. Otherwise it raises Conflict.

        Raises Invalid if the value is not JSON, or a field is not a number or would overflow."""
        request = self._merge(key, sort, options(consistency, timeout, False, spread),
                              _patch.operand(merge, increment, upsert, returning), ttl, keep_ttl,
                              self._condition(False, False, if_version, UNSET, None, where, params))
        return self._patched(request[2], request[3], returning, self._call(request))

    def sum(self, key: Data, *, spread: int, timeout: Seconds | None = None) -> int:
        """Returns the sum of a counter that `add` has spread, at one instant; 0 if it is absent.
        It is one transaction, which needs level 5 of the cluster."""
        request = self._get(key, b"", options(None, timeout, False, _arguments.n_spread(spread)))
        return int(self._call(request)[1] or 0)

    def expire(self, key: Data, ttl: Ttl, *, sort: Data = b"", if_version: IfVersion = UNSET,
               if_value: In | None | Unset = UNSET, if_at_least: int | None = None,
               spread: int | None = None, consistency: Consistency | None = None,
               timeout: Seconds | None = None) -> bool:
        """Gives the value a new expiry time and version. Returns False if the key is absent."""
        how = options(consistency, timeout, False, spread)
        request = self._expire(key, sort, how, ttl,
                               self._condition(False, False, if_version, if_value, if_at_least))
        return self._call(request)[0] == 0

    def get_many(self, keys: Iterable[Place], *, consistency: Consistency | None = None,
                 timeout: Seconds | None = None) -> list[Out | None]:
        """Returns the values of up to 65,536 keys in their order, with None for absent ones. A key
        may be a tuple of key and sort key.

        The keys are read in parallel; this is not a snapshot. If all fail with one class of
        exception, that is raised. Otherwise a failure raises Incomplete, whose `results` tell each
        key's fate.
        """
        return self._call_many(self._many(_native.GET, keys, options(consistency, timeout)))

    def get_records(self, keys: Iterable[Place], *, consistency: Consistency | None = None,
                    timeout: Seconds | None = None) -> list[Record[Out] | None]:
        """Like get_many, with versions and expiry times."""
        return self._call_many(self._many(_native.GET, keys, options(consistency, timeout), False))

    def put_many(self, items: Mapping[K, In] | Iterable[tuple[Place, In]], *,
                 ttl: Ttl | None = None, repeat: bool = False,
                 consistency: Consistency | None = None, timeout: Seconds | None = None) -> None:
        """Stores a mapping, or pairs of key and value; of equal keys the last counts. This is not a
        transaction. Keys and failures are as in get_many."""
        self._call_many(self._put_many(items, options(consistency, timeout, repeat), ttl))

    def delete_many(self, keys: Iterable[Place], *, repeat: bool = False,
                    consistency: Consistency | None = None,
                    timeout: Seconds | None = None) -> None:
        """Deletes one record for each key. This is not a transaction. Keys and failures are as in
        get_many."""
        self._call_many(self._many(_native.DEL, keys, options(consistency, timeout, repeat)))

    def scan(self, key: Data | None = None, *, prefix: Data | None = None,
             start: Data | None = None, end: Data | None = None, sort_from: Data | None = None,
             sort_to: Data | None = None, reverse: bool = False, limit: int | None = None,
             page: str | None = None, deadline: Seconds | None = None, spread: int | None = None,
             consistency: Consistency | None = None, timeout: Seconds | None = None) -> Scan[Out]:
        """Iterates over the records of a key, in the order of their sort keys. Without a key it
        gives those of all keys. A bucket that was created with by="range" gives them in order, and
        reads only what is asked for. Others give them in no order. A list or time bucket reads the
        tenants or periods that can match, and the rest read all keys; `explain` tells.

        prefix: of the sort keys; without a key, of the keys.
        start, end: only keys with start <= key < end, also in reverse; not with a key.
        sort_from, sort_to: only sort keys with sort_from <= sort < sort_to, also in reverse.
        reverse: the highest first; needs a key, or a range bucket.
        limit: at most so many records.
        page: go on from the `page` of an earlier scan with the same key, bounds and direction.
        deadline: the time for the whole scan; `timeout` is that of each request.

        A scan is not a snapshot, but gives each record that is there throughout exactly once. If
        some cannot be read, it gives the others and then raises Incomplete."""
        asked = query(key, prefix, start, end, sort_from, sort_to, reverse, False, spread)
        return Scan(self._pool,
                    self._scan(asked, limit, page, deadline, options(consistency, timeout)))

    def scan_keys(self, key: Data | None = None, *, prefix: Data | None = None,
                  start: Data | None = None, end: Data | None = None, sort_from: Data | None = None,
                  sort_to: Data | None = None, reverse: bool = False, limit: int | None = None,
                  page: str | None = None, deadline: Seconds | None = None,
                  spread: int | None = None, consistency: Consistency | None = None,
                  timeout: Seconds | None = None) -> Scan[None]:
        """Like scan, but the values stay on the nodes, and each record has None for its value."""
        asked = query(key, prefix, start, end, sort_from, sort_to, reverse, True, spread)
        return Scan(self._pool,
                    self._scan(asked, limit, page, deadline, options(consistency, timeout)))

    def watch(self, key: Data | None = None, *, prefix: Data | None = None,
              start: Data | None = None, end: Data | None = None,
              sort_from: Data | None = None, sort_to: Data | None = None,
              token: str | None = None, initial: bool = False, once: bool = False,
              idle: Seconds | None = None, consistency: Consistency | None = None,
              timeout: Seconds | None = None) -> Watch[Out]:
        """Follows the changes of the records that scan would give; the bucket needs a feed. The
        watch has all writes that begin after it has begun: when this call returns, or in asyncio
        with `async with` or the first wait for an event. Without `token` and `initial`, beginning
        takes about as long as a count.

        It gives Put and Delete with the present state of each record that has changed, Drop when
        partitions were dropped, and Ready when it has caught up. No change is lost, and a record's
        events never go back. But values in between may be skipped, events may come again, and
        expiry by itself makes no event.

        token: go on from the `token` of an earlier watch with the same key and bounds.
        initial: without a token, first give all records.
        once: end in place of Ready.
        idle: give Idle whenever nothing has come for this long, in seconds or as a timedelta.
        consistency: "one" counts as "quorum".

        Raises TooOld, also later, if it cannot go on from its token, and Invalid if the bucket has
        no feed. If a partition cannot be read for `timeout`, the wait for an event raises
        Unavailable; the next wait goes on, and nothing is lost."""
        asked = query(key, prefix, start, end, sort_from, sort_to)
        return Watch(self._pool,
                     self._watch(asked, token, initial, once, idle, options(consistency, timeout)))

    def watch_keys(self, key: Data | None = None, *, prefix: Data | None = None,
                   start: Data | None = None, end: Data | None = None,
                   sort_from: Data | None = None, sort_to: Data | None = None,
                   token: str | None = None, initial: bool = False, once: bool = False,
                   idle: Seconds | None = None, consistency: Consistency | None = None,
                   timeout: Seconds | None = None) -> Watch[None]:
        """Like watch, but the values stay on the nodes, and each Put has None for its value."""
        asked = query(key, prefix, start, end, sort_from, sort_to, keys_only=True)
        return Watch(self._pool,
                     self._watch(asked, token, initial, once, idle, options(consistency, timeout)))

    def count(self, key: Data | None = None, *, prefix: Data | None = None,
              start: Data | None = None, end: Data | None = None, sort_from: Data | None = None,
              sort_to: Data | None = None, page: str | None = None, deadline: Seconds | None = None,
              spread: int | None = None, consistency: Consistency | None = None,
              timeout: Seconds | None = None) -> int:
        """Returns the number of records that scan would give, or raises Incomplete."""
        asked = query(key, prefix, start, end, sort_from, sort_to, spread=spread)
        task = self._count(asked, page, deadline, options(consistency, timeout))
        return self._pool.run(self._name, _handle.sweep, task)

    def delete_range(self, key: Data | None = None, *, prefix: Data | None = None,
                     start: Data | None = None, end: Data | None = None,
                     sort_from: Data | None = None, sort_to: Data | None = None,
                     deadline: Seconds | None = None, spread: int | None = None,
                     consistency: Consistency | None = None, timeout: Seconds | None = None) -> int:
        """Deletes the records that scan would give, and returns their number. Needs a key, a
        prefix, a start or an end. This is not a transaction: records go one by one, and those
        written meanwhile stay.

        Raises Incomplete if some are left, or if a replica was down, because some may come back
        with it. It is safe to call it again."""
        asked = query(key, prefix, start, end, sort_from, sort_to, spread=spread)
        task = self._delete_range(asked, prefix is not None, deadline,
                                  options(consistency, timeout))
        return self._pool.run(self._name, _handle.sweep, task)

    def explain(self, key: Data | None = None, *, prefix: Data | None = None,
                start: Data | None = None, end: Data | None = None,
                timeout: Seconds | None = None) -> Explanation:
        """Tells which partitions scan, count and delete_range would read for these arguments, with
        their bounds, nodes and sizes. Reads no record."""
        task = query(key, prefix, start, end), options(None, timeout)
        return self._pool.run(self._name, _handle.explain, task)

    def cached(self, max_age: Seconds = 1, *, max_bytes: int = _cache.BYTES_DEFAULT,
               watch: bool = False) -> Cache[Out]:
        """Returns a new cache for the hot keys of this bucket, and sends nothing. Keep it: only its
        own `get` uses it. Every write through this client evicts its keys, except for locks.
        `execute` empties all caches of the client.

        max_age: a value is served for this long after its get was sent, and never after it has
            expired. This is the only guarantee, and also applies to revoked permissions.
        max_bytes: of keys and values, plus 400 for each entry. The least recently used go first.
        watch: a thread follows the bucket's feed, and evicts the keys that others change, usually
            within milliseconds. Each change costs a quorum read for each cache, so it suits small,
            quiet buckets. If the watch fails, as without a feed, the cache is emptied and a warning
            is logged. Until it works again, values are kept for at most a second."""
        return Cache(self, max_age, max_bytes, watch)

    def transaction(self) -> Transaction[Out, In]:
        """Begins a list of reads, writes and conditions on keys of strong buckets, which its
        `commit` sends as one request. Use it where the writes do not depend on values that are
        read: it is faster than `transact`, above all at a busy key."""
        return Transaction(self, _txn.Plan())

    def transact(self, body: "Body[Out, In, V]", *, timeout: Seconds | None = None) -> V:
        """Calls body(tx), and commits its writes at one instant, if no key that it has read has
        changed. Otherwise it calls the body again, which should therefore have no other effects.
        Returns what the body has returned. In asyncio the body is an async function. From the third
        run on, other writers of its keys wait for it, for two seconds at most.

        The reads of one run may be inconsistent with each other; such a run is discarded, however
        it ends. So an exception of the body is raised only after the reads were checked. It writes
        nothing. Keys read and writes together are at most 1,000. A key that is read and written
        counts once, unless its first item is an expire or a patch, or has a condition.

        timeout: for each request, and no run begins after it: Unavailable is raised instead.

        Raises Aborted after tx.abort, Conflict if a condition of the body's own does not hold, and
        OutcomeUnknown with a ticket if the outcome is not known yet."""
        runs = _txn.Runs(options("quorum", timeout), self._pool.config.timeout_ms)
        while True:
            for request in runs.reservations():
                self._commit(request)
            run = runs.next()
            time.sleep(run.pause_s)
            with run.in_body():
                _txn.refuse_unstarted(result := body(Tx(self, run)))
            with run:
                for request in run.requests():
                    self._commit(request)
                with suppress(Error):
                    for request in run.releases():
                        self._commit(request)
                if run.is_done():
                    return result

    def lock(self, name: Data, *, ttl: Seconds = 15, wait: Seconds | None = None,
             timeout: Seconds | None = None) -> Lease:
        """Holds the lock of this name for a `with` block; needs a strong bucket. The lock is the
        key `name`, as for `quoit lock`, so keep no data under that key. It is not reentrant, and a
        forked child does not hold it.

        ttl: frees the lock after a crash; at least 3 seconds. A thread of the library renews it,
            also while Python is busy.
        wait: raise LockTimeout if the lock is not free in this time. 0: one try. None: no limit.
            A cluster that cannot be used at the first try raises Unavailable.

        Nothing stops the block when the lock is lost: look at `is_held` between steps, and guard
        writes with `token`. Leaving the block then raises LockLost, or adds a note to the block's
        own exception. A lock that cannot be released expires by itself; a warning is logged.

        A client holds or waits for up to 64 different locks at once, or pool_size if that is more.
        Beyond that, a call waits for up to its timeout, and raises Unavailable."""
        return Lease(self._pool, self._name, name, ttl, wait, timeout)
