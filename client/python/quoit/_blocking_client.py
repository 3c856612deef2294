"""The blocking client: connecting, queries and administration. The docstrings serve quoit.aio
too."""

import time
from collections.abc import Iterable, Sequence
from typing import Any, Literal, TypeVar, overload

from . import (_arguments, _codecs, _execute, _handle, _indexes, _limits, _native, _query, _results,
               _tenants, _trash, _txn)
from ._activity import Activity, activity
from ._arguments import By, Consistency, Data, Folder, Kind, Seconds, bucket_order, layout, options
from ._barrier import Barrier
from ._blocking_bucket import Bucket
from ._blocking_iterators import Query
from ._codecs import Codec
from ._indexes import IndexInfo, IndexKind
from ._limits import Limit
from ._pool import SIZE_DEFAULT, Pool
from ._query import Parameter, QueryPlan
from ._results import BucketInfo, Policy, Status
from ._trash import Trashed

V = TypeVar("V")


class Client(Bucket[bytes, Data]):
    """A cluster, and its bucket "default". `connect` gives one. Keep it for the life of the
    program: threads may share it, and a forked child may go on using it.

    Calls release the GIL while they wait. A scan or a watch belongs to one thread at a time.
    Ctrl-C interrupts a call of the main thread within about 0.1 s, and the client stays usable.
    A write that any signal handler has interrupted has an unknown outcome.

    `timeout` limits each request, and each key of a call with many keys. Two waits may precede
    it, each with the same limit and ending with Unavailable: for a turn while other threads or
    tasks keep the client busy, and for the lookup of a bucket that the connection has not used.

    Under gevent or eventlet a call blocks all greenlets of its thread. Take locks only with
    wait=0 there, since a waiter would keep the holder from releasing the lock.
    """

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the connections, for all bucket objects of this client. Calls that still run end
        with Refused, or with OutcomeUnknown for a write that was sent."""
        self._pool.close()

    @overload
    def bucket(self, name: str, *, codec: None = None) -> Bucket[bytes, Data]: ...
    @overload
    def bucket(self, name: str, *, codec: Literal["text"]) -> Bucket[str, str]: ...
    @overload
    def bucket(self, name: str, *, codec: Literal["json"]) -> Bucket[Any, Any]: ...
    @overload
    def bucket(self, name: str, *, codec: Codec[V]) -> Bucket[V, V]: ...

    def bucket(self, name: str, *, codec: str | Codec[Any] | None = None) -> Bucket[Any, Any]:
        """Returns an object for the bucket of this name, and sends nothing. While there is no such
        bucket, its calls raise NoSuchBucket. If the bucket is created again, they use the new one.

        codec: "json", "text", or an object with dumps and loads. None: values are read as bytes."""
        return Bucket(self._pool, name, _codecs.find(codec))

    def buckets(self, *, timeout: Seconds | None = None) -> list[BucketInfo]:
        """Lists the buckets, as the answering node knows them: a change takes a moment."""
        return _results.buckets(self._call(bucket_order(_native.BUCKET_LIST, timeout))[1])

    def create_bucket(self, name: str, *, kind: Kind = "lww", ttl: Seconds | None = None,
                      by: By | None = None, at: Iterable[Data] = (),
                      listed: Iterable[Data] = (), only_listed: bool = False,
                      parts: int | None = None, replicas: int | None = None,
                      on: str | None = None, policy: Policy | None = None,
                      feed: Seconds | None = None, lead: str | None = None,
                      timeout: Seconds | None = None) -> Bucket[bytes, Data]:
        """Creates a bucket and returns it. Succeeds too if it exists with this definition.

        kind: in "lww" the later of two writes wins; "strong" has conditions, counters and locks.
        ttl: the default time to live of puts.
        by: gives the bucket partitions of its own, which need level 5 of the cluster. "range" cuts
            it by the key, "list" by the key prefix, up to its first ":", and "hash" by the key's
            hash. "time" is a list whose key prefixes are periods, like 2026-12-29, and needs a
            policy with `every`. The arguments below need `by`.
        at: the keys, or for "list" the key prefixes, at which partitions begin.
        listed: for "list", key prefixes that get partitions of their own.
        only_listed: keys with other key prefixes are closed: a put of one raises Invalid.
        parts: the number of partitions of a "hash" bucket, or of each listed key prefix.
        replicas: of each partition. None: as in other buckets.
        on: only nodes with this tag hold the partitions.
        lead: their primaries are on nodes with this tag, or in this region; "auto": where the
            steward sees most requests. It needs level 6.
        policy: when partitions are split, and how periods age.

        feed: then calls set_feed with it, for any bucket. If that fails, the bucket stays."""
        cut = layout(by, at, listed, only_listed, parts, replicas, on, lead, policy)
        feeding = _arguments.feed_order(timeout, name, feed)
        self._call(bucket_order(_native.BUCKET_CREATE, timeout, name, kind, ttl, cut, policy))
        self._pool.forget_buckets()
        if feed is not None:
            self._call(feeding)
        return self.bucket(name)

    def set_bucket(self, name: str, *, ttl: Seconds | None, timeout: Seconds | None = None) -> None:
        """Gives a bucket another time to live, or none, for later puts."""
        self._call(bucket_order(_native.BUCKET_SET, timeout, name, ttl=ttl))

    def set_policy(self, name: str, policy: Policy, *, timeout: Seconds | None = None) -> None:
        """Replaces the policy of a bucket. A policy that sets none of the fields for time buckets
        leaves those unchanged. To change one field, pass dataclasses.replace(info.policy,
        keep=...), with the info that `buckets` gives."""
        self._call(_arguments.policy_order(timeout, name, policy))

    def set_feed(self, name: str, feed: Seconds | None, *, timeout: Seconds | None = None) -> None:
        """Gives a bucket a feed, which `watch` needs, or changes its time: a token lasts about
        that long, a second to 366 days. None turns the feed off, and makes its tokens void. Needs
        level 5 of the cluster."""
        self._call(_arguments.feed_order(timeout, name, feed))

    def set_redis_database(self, name: str, on: bool, *, timeout: Seconds | None = None) -> None:
        """Marks a strong bucket as a numbered Redis database, which SELECT may use, or removes the
        mark. BucketInfo.redis_database shows it. Needs level 6 of the cluster."""
        order = _native.BUCKET_REDIS_ON if on else _native.BUCKET_REDIS_OFF
        self._call(bucket_order(order, timeout, name))

    def drop_bucket(self, name: str, *, now: bool = False,
                    timeout: Seconds | None = None) -> None:
        """Drops a bucket with all its records. That is permanent with `now`, or if the trash has
        no grace period."""
        order = _native.BUCKET_DROP_NOW if now else _native.BUCKET_DROP
        self._call(bucket_order(order, timeout, name))
        self._pool.forget_buckets()

    def undrop_bucket(self, name: str, *, new_name: str | None = None, id: int | None = None,
                      timeout: Seconds | None = None) -> None:
        """Brings a bucket back from the trash. Raises Invalid unless exactly one there has this
        name, and this Trashed.id if that is given."""
        self._pool.run(self._name, _trash.undrop, _trash.task(timeout, name, id, new_name))
        self._pool.forget_buckets()

    def undrop_partitions(self, bucket: str, prefix: Data = b"", *, start: Data = b"",
                          end: Data = b"", timeout: Seconds | None = None) -> None:
        """Brings back the dropped partitions within a prefix, or from `start` to before `end`; by
        default all. In a list bucket these are whole key prefixes, such as a tenant or a period."""
        task = _trash.keys_task(timeout, bucket, prefix=prefix, start=start, end=end)
        self._pool.run(self._name, _trash.undrop_keys, task)

    def trash(self, *, timeout: Seconds | None = None) -> list[Trashed]:
        """The drops that can still be undone, oldest first."""
        return self._pool.run(self._name, _trash.listing, (None, options(None, timeout)))

    def set_trash(self, grace: Seconds | None, *, timeout: Seconds | None = None) -> None:
        """Sets the time for which later drops can be undone: a second to 366 days, or None. Needs
        level 6 of the cluster."""
        self._pool.run(self._name, _trash.set_grace, (grace, options(None, timeout)))

    def empty_trash(self, bucket: str, *, id: int | None = None,
                    timeout: Seconds | None = None) -> int:
        """Erases the drops of this bucket name, or one of them. Returns their number."""
        return self._pool.run(self._name, _trash.empty, _trash.task(timeout, bucket, id))

    def query(self, text: str, *parameters: Parameter, page: str | None = None,
              deadline: Seconds | None = None, parallel: int | None = None,
              max_partitions: int | None = None, max_temp: int | None = None,
              consistency: Consistency | None = None, timeout: Seconds | None = None,
              strict: bool = False) -> Query:
        """Iterates over the rows of a query in SQL, which names its bucket:

            for city, n in db.query("SELECT city, count(*) FROM users WHERE age > ? GROUP BY city",
                                    30): ...

        Each ? takes a parameter, with its type: the string "31" is not above 30. A datetime,
        date or time is its ISO 8601 text, with its offset if it has one.

        Nothing is sent or checked before the first row is asked for. It needs level 5 of the
        cluster, and reads the whole bucket unless keys or an index narrow it.

        page, deadline: as in `scan`. Only plain rows have tokens: those without ORDER BY, or in the
            order of the keys or of an index. You have all rows only if `page` is None at the end.
        parallel: partitions that are read at a time; by default 16 to 512.
        max_partitions: raise Invalid if it would read more.
        max_temp: bytes of temporary files for large joins, groups and sorts; by default 4 GiB.
            With 0, nothing is written to the local disk.
        strict: raise Invalid for a warning, in place of logging it. Rows may come before that.

        Raises Invalid for a mistake in the text, and Incomplete if partitions could not be read:
        after the plain rows of the others, but in place of aggregates, groups and sorted rows.
        A statement that needs SQLite fails at the first such partition."""
        asked = _query.task(text, parameters, options(consistency, timeout), parallel,
                            max_partitions, max_temp, strict)
        return Query(self._pool, asked, page, deadline)

    def explain_query(self, text: str, *parameters: Parameter,
                      timeout: Seconds | None = None) -> QueryPlan:
        """Tells how many partitions `query` would read, and by which index. Reads no record."""
        asked = _query.task(text, parameters, options(None, timeout))
        return self._pool.run(_handle.DEFAULT, _query.explain, asked)

    def execute(self, text: str, *parameters: Parameter, dry_run: bool = False,
                deadline: Seconds | None = None, parallel: int | None = None,
                max_partitions: int | None = None, max_temp: int | None = None,
                consistency: Consistency | None = None, timeout: Seconds | None = None,
                strict: bool = False) -> _results.RowCounts:
        """Runs an UPDATE or DELETE, and returns the numbers of its rows:

            db.execute("UPDATE shop SET stock = stock - 1 WHERE _key = ? AND stock > 0", item)

        All rows are found before any is written. Each row is atomic, but the statement is not.
        UPDATE needs a strong bucket. With dry_run, the rows are only counted. The other arguments
        are those of `query`; with strict, a warning raises Invalid before anything is written.

        Raises Incomplete if it fails after rows were changed, or may have been. An interrupted or
        cancelled call may have changed rows too."""
        asked = _query.task(text, parameters, options(consistency, timeout), parallel,
                            max_partitions, max_temp, strict)
        task = _execute.Task(asked, asked.options, _arguments.deadline_ms(deadline), dry_run,
                             self._pool)
        return _execute.counts(asked, self._pool.run(_handle.DEFAULT, _execute.run, task))

    def indexes(self, *, timeout: Seconds | None = None) -> list[IndexInfo]:
        """Lists the indexes of all buckets, with their states."""
        return self._pool.run(_handle.DEFAULT, _indexes.listing, (None, options(None, timeout)))

    def create_index(self, bucket: str, name: str, path: str | Sequence[str], *,
                     kind: IndexKind = "local", order_by: str | None = None,
                     on: str | None = None, wait: Seconds | None = None,
                     timeout: Seconds | None = None) -> IndexInfo:
        """Creates an index on a field, like "age" or "address.city", which the nodes then build.
        Succeeds too if it exists with this definition. Needs the `admin` permission.

        kind: queries use a "local" index by themselves, and it changes no answer. A "global" one
            finds a value in one partition, and may lack recent writes; a query must name it with
            USE INDEX, and fails until it is built.
        path: a global index may have a list of up to four, among them "_key" or "_tenant".
        order_by: sorts a global index by this field, so that it serves ORDER BY page by page.
        on: for a global index of a pinned bucket, the tag of the nodes for its entries, or "any".
        wait: wait up to this long for the build. The `state` of the result tells if it is done."""
        task = _indexes.creation(timeout, bucket, name, path, kind, on, wait, order_by)
        return self._pool.run(bucket, _indexes.create, task)

    def drop_index(self, bucket: str, name: str, *, timeout: Seconds | None = None) -> None:
        """Drops an index. Raises Invalid if the bucket has none of this name."""
        self._pool.run(bucket, _indexes.drop, _indexes.removal(timeout, bucket, name))

    def open_tenant(self, bucket: str, tenant: Data, *, on: str | None = None,
                    replicas: int | None = None, parts: int | None = None, lead: str | None = None,
                    wait: Seconds = _tenants.WAIT_S, timeout: Seconds | None = None) -> None:
        """Creates partitions for a closed key prefix of a list bucket, and returns once they accept
        writes. Needs the `admin` permission for the cluster. `set_limit` adds a quota and rates.

        It is idempotent: for a tenant that is open and placed as asked, it succeeds and keeps the
        data. So it does not reserve the name; in a strong bucket, a put with if_absent does.
        Without only_listed all prefixes are open, and `pin_tenant` gives one its own partition.

        tenant: the key prefix, without its ":".
        on: pins the partitions to the nodes with this tag. None: any node.
        lead: as in `lead_tenant`.
        replicas, parts: the replication factor, and the number of partitions.
        wait: limits retries and waiting; `timeout` is that of each request.

        Raises Invalid if too few nodes have the tag, or the tenant is open with another placement.
        After Unavailable (nothing changed), OutcomeUnknown or Incomplete, call it again. The
        cluster's warnings go to the logger "quoit"."""
        self._apply(_tenants.Open(bucket, tenant, on, replicas, parts, lead, wait, timeout))

    def pin_tenant(self, bucket: str, tenant: Data, *, on: str, wait: Seconds = _tenants.WAIT_S,
                   timeout: Seconds | None = None) -> None:
        """Moves an open tenant of a list bucket to the nodes with the tag `on`, and returns once
        all its replicas are there. "any" removes the pin. Reads and writes continue meanwhile.
        It is idempotent, and the other arguments and the permission are as in `open_tenant`.

        Pins run concurrently. If the cluster has another job, such as adding a node, or a paused
        one, this call waits for it, and raises Unavailable if it outlasts `wait`.

        Raises Incomplete if the pin is committed but the move has not finished. The move goes on,
        also after Ctrl-C or cancellation; call again to wait for it. Raises Invalid if the tenant
        is closed, or too few nodes have the tag."""
        self._apply(_tenants.Pin(bucket, tenant, on, wait, timeout))

    def lead_tenant(self, bucket: str, tenant: Data, *, lead: str,
                    wait: Seconds = _tenants.WAIT_S, timeout: Seconds | None = None) -> None:
        """Puts the primaries of an open tenant on the nodes with the tag `lead`, or in that region.
        "auto" lets the steward choose, and "any" removes the lead. It copies no data, and needs
        level 6. The other arguments and the permission are as in `open_tenant`."""
        self._apply(_tenants.Lead(bucket, tenant, lead, wait, timeout))

    def _apply(self, change: _tenants.Change) -> None:
        with change:
            while not self._pool.run(_handle.DEFAULT, change.step, change.task):
                time.sleep(change.pause_s())

    def limits(self, *, timeout: Seconds | None = None) -> list[Limit]:
        """Lists the limits for tenants, with their use. Without the `monitor` permission you get
        your own, and those for keys that you may access."""
        return self._pool.run(_handle.DEFAULT, _limits.send, ((), options(None, timeout)))

    def set_limit(self, bucket: str | None = None, first_part: Data | None = None, *,
                  user: str | None = None, quota: int | None = None, rate: int | None = None,
                  byte_rate: int | None = None, timeout: Seconds | None = None) -> None:
        """Replaces the limit of a bucket, of a key prefix of a list bucket, or of a user. Without a
        quota or a rate, it removes the limit. Needs the `admin` permission for the cluster.

        quota: most bytes of keys and values.
        rate, byte_rate: most requests, and most bytes, in a second."""
        self._pool.run(_handle.DEFAULT, _limits.send, _limits.setting(
            timeout, bucket, first_part, user, quota=quota, rate=rate, byte_rate=byte_rate))

    def barrier(self, *buckets: str, timeout: Seconds | None = None) -> Barrier:
        """Lets you copy strong buckets with only whole transactions, as `quoit backup --consistent`
        does. Needs level 6, and the permissions `admin` and `read` for all buckets.

            with db.barrier("bank") as barrier:
                copy_all()
                copy_again(barrier.changed())  # until few keys come
                copy_again(barrier.changed(hold=True))
                barrier.release()"""
        return Barrier(self._pool, buckets, options(None, timeout))

    def was_done(self, ticket: str, *, timeout: Seconds | None = None) -> bool:
        """Tells whether the transaction of a ticket was done. After False it never will be, so it
        is safe to run it again. Any client of the same user may ask, for ten minutes.

        Raises OutcomeUnknown if the ticket is too old, or too few nodes answer, and Denied if it is
        another user's. No exception of this call says that the transaction was not done."""
        with _txn.asking_about(ticket):
            request = _txn.outcome_request(ticket, options(None, timeout))
            return self._call(request)[0] == 0

    def ping(self, *, timeout: Seconds | None = None) -> None:
        """Returns when a node has answered."""
        self._call(_arguments.plain(_native.PING, timeout))

    def status(self, *, timeout: Seconds | None = None) -> Status:
        """Returns the health of the cluster, its nodes and its problems."""
        return _results.status(self._call(_arguments.plain(_native.STATUS, timeout))[1])

    def activity(self, *, by: _arguments.Ranking = "requests", limit: int = 20,
                 timeout: Seconds | None = None) -> Activity:
        """Returns what is hot, the last slow requests, and the connections, of all buckets. It
        needs the `monitor` permission.

        by: what keys, partitions, buckets and users are ranked by.
        limit: the most entries of each list, up to 1000."""
        return activity(self._call(_arguments.activity(by, limit, timeout))[1])


def connect(endpoints: str | Iterable[str] = "127.0.0.1:7400", *, tls: Folder | None = None,
            user: str | None = None, password: str | None = None,
            consistency: Consistency = "quorum", timeout: Seconds = 5, direct: bool = False,
            zone: str | None = None, pool_size: int = SIZE_DEFAULT,
            live_only: bool = False) -> Client:
    """Returns a client. It connects with its first call, and again whenever that is needed.

    endpoints: any nodes of the cluster, as "host:port,host:port" or as a list. Name two or three,
        so that one may fail.
    tls: a folder with ca.crt, and for a login by certificate with tls.crt and tls.key.
    user, password: a login by password. Without `tls` it is sent to loopback addresses only.
    consistency, timeout: the defaults for all calls.
    direct: use only these endpoints, for example behind a proxy, and not the nodes that own a key.
    zone: ask this zone's replicas first, instead of the nearest. "any" asks a key's primary.
    pool_size: the most threads that are in a call at once, each with connections of its own. Others
        wait for up to their timeout. In asyncio it limits only many keys, scans and ranges.
    live_only: archived periods read as empty, instead of raising Archived.
    """
    config = _arguments.config(endpoints, tls, user, password, consistency, timeout, direct, zone,
                               live_only)
    return Client(Pool(config, pool_size), _handle.DEFAULT, None)
