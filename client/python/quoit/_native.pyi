"""The extension: a handle of libquoit, with tuples in place of its structs. Not public.

Codes are those of the library. A failure is returned, not raised.
"""

from collections.abc import Sequence
from typing import Any, TypeAlias

Options: TypeAlias = tuple[int, int, int, str | None]  # level, timeout_ms, flags, trace id
Life: TypeAlias = tuple[int, int, bool]  # ttl_ms, expires_ms, forever
# IF_x, hlc, actor, value or (where, parameters), at_least.
Condition: TypeAlias = tuple[int, int, int, bytes | tuple[bytes, tuple[Parameter, ...]], int]
# Merge patch, (path, amount) for each increment, upsert, gives_new.
Patch: TypeAlias = tuple[bytes, tuple[tuple[bytes, bytes], ...], bool, bool]
# UPDATE_x, condition, value, amount, life, keeps_life, gives_old.
Update: TypeAlias = tuple[int, Condition, bytes | Patch, int, Life, bool, bool]
# Operation, options, key, sort key, and what the operation needs besides:
#   PUT      value, life
#   UPDATE   the items of an Update
#   TXN      a list of (bucket, key, sort key, Update); a list to which `call` appends its Answer,
#            also when it raises; a reservation and its lease_ms, or 0 and 0
#   OUTCOME  ticket
#   BUCKETS  BUCKET_x, name, kind, ttl_ms, layout or None, (fields to set, policy) or None
#   FEED     name, feed_ms
#   ACTIVITY ranking, limit
Request: TypeAlias = tuple[int, Options, bytes, bytes, tuple[Any, ...]]
# Code, value, hlc, actor, expires_ms, ttl_ms, whether the key existed. In place of the value, a
# failure has its sentence, STATUS the status, and BUCKETS a list of
# (name, id, kind, ttl_ms, SCHEME_x, feed_ms, is_redis, is_restoring, policy or None).
# _activity.py reads that of ACTIVITY.
# A CONFLICT with a hash or set has its type there.
# A TXN that the library has taken always has (sentence, an Answer for each result, the index of the
# item that has failed or None, ticket).
Answer: TypeAlias = tuple[int, Any, int, int, int, int, bool | None]
Item: TypeAlias = str | tuple[bytes, ...]  # a key; or key, sort key, and for a put the value
# Key, prefix, start, end, from, to, reverse, keys_only, spread, as in struct quoit_query.
Query: TypeAlias = tuple[bytes, bytes, bytes, bytes, bytes, bytes, bool, bool, int]
# SCHEME_x, the bounds and then the listed parts, the number of bounds, only_listed, parts,
# replicas, tag, lead.
Layout: TypeAlias = tuple[int, tuple[bytes, ...], int, bool, int, int, str | None, str | None]
# The index of the period, and a value for each of POLICY_FIELDS.
Policy: TypeAlias = tuple[int, list[Any]]
# Closed, partition, low, high, tag, nodes, counted, records, bytes, lead.
Interval: TypeAlias = tuple[int, int, bytes, bytes, str, list[str], int, int, int, str]
Reach: TypeAlias = tuple[int, int, int, list[Interval]]  # needed, of all, ordered, intervals
# CHANGE_x, tag, replicas, parts, lead.
Edit: TypeAlias = tuple[int, str | None, int, int, str | None]
# Code, sentence, records, partitions that are finished, page token, deletes that failed.
Progress: TypeAlias = tuple[int, str, int, int, str | None, int]
# Key, sort key, value, hlc, actor, expires_ms, type, the page token for all after this record.
Row: TypeAlias = tuple[bytes, bytes, bytes, int, int, int, int, str | None]
Parameter: TypeAlias = tuple[int, int, float, bytes]  # VALUE_x, integer, number, text
How: TypeAlias = tuple[str | None, bool, bool]  # token, initial, once
# EVENT_x, and of a drop: start, end, by_first_part; else key, sort key, value, hlc, actor,
# expires_ms, type.
Event: TypeAlias = tuple[Any, ...]

VERSION: str
GET: int
PUT: int
DEL: int
UPDATE: int
PING: int
STATUS: int
BUCKETS: int
FEED: int
ACTIVITY: int
TXN: int
OUTCOME: int
NOT_FOUND: int
END: int
CONFLICT: int
DONE_BEFORE: int
ERR_CLOSED: int
ERR_CONFIG: int
ERR_FULL: int
ERR_IO: int
ERR_REFUSED: int
ERR_UNKNOWN_BUCKET: int
ERR_UNKNOWN_OUTCOME: int
ONE: int
QUORUM: int
ALL: int
REPEAT: int
AS_HASH: int
AS_SET: int
UPDATE_PUT: int
UPDATE_DEL: int
UPDATE_ADD: int
UPDATE_EXPIRE: int
UPDATE_GET: int
UPDATE_PATCH: int
UPDATE_CHECK: int
IF_ANY: int
IF_ABSENT: int
IF_PRESENT: int
IF_VERSION: int
IF_VALUE: int
IF_AT_LEAST: int
IF_MATCHES: int
BUCKET_DEFAULT: int
BUCKET_LWW: int
BUCKET_STRONG: int
BUCKET_LIST: int
BUCKET_FIND: int
BUCKET_CREATE: int
BUCKET_SET: int
BUCKET_DROP: int
BUCKET_DROP_NOW: int
BUCKET_REDIS_ON: int
BUCKET_REDIS_OFF: int
TRASH_SET_GRACE: int
TRASH_UNDROP_BUCKET: int
TRASH_UNDROP_KEYS: int
TRASH_ERASE: int
TRASH_MS_MAX: int
SCHEME_SHARED: int
SCHEME_RANGE: int
SCHEME_LIST: int
SCHEME_HASH: int
CHANGE_OPEN: int
CHANGE_PIN: int
EVENT_DEL: int
EVENT_DROP: int
EVENT_READY: int
VALUE_NULL: int
VALUE_BOOL: int
VALUE_INTEGER: int
VALUE_DOUBLE: int
VALUE_STRING: int
VALUE_BIG: int
SELECT_NO_TEMP: int
SELECT_PARALLEL_MAX: int
MANY_MAX: int
TIMEOUT_MS_MAX: int
TTL_MS_MAX: int
# For each row of POLICY_TABLE: its option, kind and bit, and the size of its member in bytes.
POLICY_FIELDS: list[tuple[str, str, int, int]]
LEASE_TTL_MS_MIN: int
SPREAD_MAX: int


def drops(start: bytes, end: bytes, by_first_part: bool, key: bytes, /) -> bool: ...


def error_name(code: int, /) -> str: ...


def is_trace(text: str, /) -> bool: ...


def period_name(every: int, ms: int, /) -> str | None: ...


def spread_flags(n: int, /) -> int: ...


def patched(update: Update, document: bytes, /) -> tuple[int, Any]:
    """0 and the new document, or a code and its sentence."""
def pid() -> int:
    """As os.getpid, without a system call."""


class Handle:
    """For one call at a time. A subclass has is_to_stop(), which a call that waits asks ten times a
    second; an exception of it, or of a signal handler, stops the call and is raised by it."""

    def open(self, endpoints: str, timeout_ms: int, level: int, direct: bool, tls: bytes | None,
             user: str | None, password: str | None, zone: str | None, live_only: bool,
             /) -> tuple[int, str]: ...

    def close(self) -> None:
        """Ends the pending requests; poll then gives their answers."""

    def call(self, bucket: int, request: Request, /) -> Answer: ...

    def many(self, bucket: int, op: int, options: Options, items: Sequence[Item], life: Life,
             is_brief: bool, /) -> tuple[int, list[Any]]:
        """Returns the number of keys that failed, and the Answer of each. If brief, a key that has
        not failed has only its value, or None."""

    def sweep(self, bucket: int, options: Options, query: Query, limit: int, deadline_ms: int,
              page: str | None, deletes: bool, /) -> Progress:
        """Counts or deletes."""

    def explain(self, bucket: int, options: Options, query: Query, limit: int, deadline_ms: int,
                page: str | None, /) -> tuple[int, Any]:
        """Returns the code, and a Reach or the failure's sentence."""

    def scan_begin(self, bucket: int, options: Options, query: Query, limit: int, deadline_ms: int,
                   page: str | None, /) -> Progress | None:
        """Replaces the handle's one iterator. Returns why not, or None."""

    def scan_next(self) -> tuple[list[Row], Progress]:
        """Gives some records. The code is 0 while more may follow."""

    def scan_end(self) -> None:
        """Ends the select too."""

    def select_begin(self, options: Options, text: bytes, parameters: tuple[Parameter, ...],
                     parallel: int, max_partitions: int, max_temp: int, strict: bool,
                     deadline_ms: int, page: str | None, /) -> tuple[int, Any]:
        """Replaces the handle's one select, and waits for its plan. Returns the code, and then the
        fields of a QueryPlan with the LIMIT behind them; or a failure's sentence; or for a mistake
        in the text, its sentence and offset."""

    def select_next(self) -> tuple[list[list[Any]], Progress, list[str], int, int]:
        """Gives some rows, the remarks, whether SQLite runs it, and whether it is truncated. The
        code is 0 while more may follow. A row ends with the page token for all after it. A value
        that is still JSON is a bytearray."""

    def execute(self, options: Options, text: bytes, parameters: tuple[Parameter, ...],
                parallel: int, max_partitions: int, max_temp: int, strict: bool, deadline_ms: int,
                dry_run: bool, /) -> tuple[Any, ...]:
        """Runs an UPDATE or DELETE. Returns the code, a failure's sentence, the bucket and the
        fields of a RowCounts; or for a mistake in the text, what select_begin returns."""

    def index(self, bucket: int, options: Options, name: str = ..., path: str = ...,
              is_global: bool = ..., tag: str | None = ..., order_by: str | None = ...,
              /) -> tuple[int, Any]:
        """Creates an index; without a path drops it; without a name lists those of the bucket, or
        with 0 all. Returns the code, and the failure's sentence or a list of (bucket, name, path,
        is_global, tag, state, permille, lag_ms, order_by)."""

    def trash(self, options: Options, order: int = ..., bucket: int = ..., drop: int = ...,
              name: str = ..., grace_ms: int = ..., prefix: bytes = ..., start: bytes = ...,
              end: bytes = ..., /) -> tuple[int, Any]:
        """Returns the code, and the failure's sentence or a list of (bucket's id, drop, name,
        is_bucket, by, dropped_ms, until_ms)."""

    def limit(self, options: Options, bucket: str = ..., first_part: bytes = ..., user: str = ...,
              quota: int = ..., rate: int = ..., byte_rate: int = ..., /) -> tuple[int, Any]:
        """Sets a limit; without a bucket lists all. Returns the code, and the failure's sentence or
        a list of (bucket, first_part, user, (quota, rate, byte_rate), (has_use, has_bytes, is_full,
        bytes, rate, byte_rate, refused))."""

    def plan(self, bucket: int, options: Options, prefix: bytes, edit: Edit, commit_epoch: int,
             /) -> tuple[int, Any]:
        """Plans an edit, and with an epoch commits it. Returns the code, and the failure's sentence
        or the fields of a _tenants.Plan."""

    def partitions(self, bucket: int, options: Options, prefix: bytes, details: bool,
                   /) -> tuple[int, Any]:
        """Returns the code, and the failure's sentence or the map's epoch with the prefix's own
        partitions, each as the fields of a _tenants.Partition. Tags and moves need `details`."""

    def lease_take(self, bucket: int, options: Options, key: bytes, ttl_ms: int, wait_ms: int,
                   /) -> Answer:
        """On success a thread renews the lease, and has the handle until lease_release."""

    def lease_is_held(self) -> bool:
        """May be called beside another call."""

    def lease_release(self) -> tuple[str, str]:
        """Returns why the lease was lost, and why its key was not deleted; each may be empty."""

    def barrier_open(self, ids: bytes, options: Options, /) -> Answer:
        """ids: an array of uint32_t. The barrier ends with the handle."""

    def barrier_next(self, holds: bool, /) -> Answer:
        """With the code 0, the second item has the bucket, key and sort key, and is the last."""

    def barrier_release(self) -> Answer: ...

    def watch_open(self, bucket: int, options: Options, query: Query, how: How,
                   /) -> Answer | None:
        """Returns why not, or None. The watch ends with the handle, which serves nothing else."""

    def watch_next(self, events: list[Event], /) -> tuple[int, Any]:
        """Does not wait. With the code 0 it has appended an event. A failure comes with its
        sentence, and NOT_FOUND with milliseconds as poll gives them."""

    def watch_token(self) -> str | None:
        """None: no watch is open."""

    def submit(self, bucket: int, request: Request, waiter: object, /) -> Answer | None:
        """Queues the request, or returns its refusal."""

    def cancel(self, waiter: object, /) -> None: ...

    def poll(self) -> tuple[list[tuple[Any, Answer | None]], int]:
        """Does not wait. Returns waiters with their answers (None: no memory for it), and the
        milliseconds after which to poll again (negative: no limit)."""

    def fileno(self) -> int: ...
