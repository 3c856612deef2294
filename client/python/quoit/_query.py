"""What the queries of both clients share: parameters, rows, and fetching a batch of them.

Plain rows are fetched as the records of a scan are (_scan.py): the position is a page token, and
the library's select only saves work. Aggregates, groups and sorted rows have no token, so they are
fetched in one batch; the library bounds their size. The rows of SQLite have neither a token nor a
bound, so each batch carries the handle that has the rest. So do those of a strict query, whose
warnings must be about all its rows.
"""

import datetime
import functools
import json
import math
import re
import time
from collections import deque
from dataclasses import dataclass
from threading import Event
from typing import Any, NamedTuple, SupportsIndex, TypeAlias

from . import _arguments, _native
from ._arguments import Seconds
from ._errors import Error, Incomplete, closed, failure, invalid, partial
from ._handle import Handle
from ._pool import Pool

Parameter: TypeAlias = None | bool | int | float | str | bytes | datetime.date | datetime.time
SHOWN_CHARACTERS = 20  # of the text behind a mistake
INTEGER_MAX = 2**127 - 1  # queries compare no larger one exactly
WARNED_QUERIES = 256  # texts that are remembered, so that a query in a loop does not flood the log


class Row(tuple[Any, ...]):
    """A row of a query: a tuple whose values can also be taken by the name of their column, as
    row["city"]. dict(row) has both.

    A value is None, bool, int, float or str; a list or dict for an array or object; and bytes for a
    key, a string or a value that is not UTF-8 or not JSON."""

    _places: dict[str, int]

    def __getitem__(self, place: str | SupportsIndex | slice) -> Any:
        return super().__getitem__(self._places[place] if isinstance(place, str) else place)

    def keys(self) -> list[str]:
        """The names of the columns."""
        return list(self._places)


@dataclass(frozen=True)
class QueryPlan:
    """What a query would read. `text` says it in sentences.

    needed, total: the partitions that it asks, and all those of `bucket`. With keys, or with the
        values of a global index, `needed` is their number.
    index: the name of the index that it uses, or None; `why_no_index` may then have the reason.
    streams: rows come as they are read, and have page tokens.
    uses_sqlite: SQLite runs it in the client. `text` then has a line for each bucket, the
        partitions are their sums, and `bucket` and `index` are those of the first.
    """

    columns: tuple[str, ...]
    text: str
    bucket: str
    needed: int
    total: int
    index: str | None
    is_global: bool
    why_no_index: str | None
    streams: bool
    uses_sqlite: bool = False


class Task(NamedTuple):
    text: bytes
    options: "_native.Options"
    parameters: "tuple[_native.Parameter, ...]"
    parallel: int
    max_partitions: int
    max_temp: int
    strict: bool


class Batch(NamedTuple):
    plan: QueryPlan
    limit: int
    rows: list[list[Any]]
    progress: "_native.Progress"
    remarks: list[str]
    truncated: bool
    rest: Handle | None = None


def _parameter(value: Parameter) -> "_native.Parameter":
    if isinstance(value, (datetime.date, datetime.time)):
        value = value.isoformat() if value == value else None  # the NaT of pandas is unequal
    if value is None:
        return _native.VALUE_NULL, 0, 0, b""
    if isinstance(value, bool):
        return _native.VALUE_BOOL, value, 0, b""
    if isinstance(value, int):
        if -2**63 <= _arguments.whole(value, "a parameter", -INTEGER_MAX, INTEGER_MAX) < 2**63:
            return _native.VALUE_INTEGER, value, 0, b""
        return _native.VALUE_BIG, 0, 0, b"%d" % value
    if isinstance(value, float):
        if not math.isfinite(value):
            raise invalid(f"a parameter must be a finite number, not {value}")
        return _native.VALUE_DOUBLE, 0, value, b""
    if isinstance(value, (str, bytes, bytearray, memoryview)):
        return _native.VALUE_STRING, 0, 0, _arguments.to_bytes(value, "a parameter")
    raise TypeError("a parameter must be None, bool, int, float, str or bytes, or a date or time, "
                    f"not {type(value).__name__}; give one argument for each ?")


def task(text: str, parameters: tuple[Parameter, ...], options: "_native.Options",
         parallel: int | None = None, max_partitions: int | None = None,
         max_temp: int | None = None, strict: bool = False) -> Task:
    if not isinstance(text, str):
        raise TypeError(f"the text of a query must be str, not {type(text).__name__}")
    if "\0" in text:
        raise invalid("the text of a query has a zero byte; give such a string as a parameter")
    return Task(text.encode(errors="surrogateescape"), options, tuple(map(_parameter, parameters)),
                _arguments.count(parallel, "parallel", _native.SELECT_PARALLEL_MAX),
                _arguments.count(max_partitions, "max_partitions"),
                0 if max_temp is None else
                _arguments.whole(max_temp, "max_temp", 0, 2**63) or _native.SELECT_NO_TEMP, strict)


def _failure(code: int, text: str) -> Error:
    return closed() if code == -_native.ERR_CLOSED else failure(code, text)


def refusal(asked: Task, code: int, told: str | tuple[str, int]) -> Error:
    if isinstance(told, str):
        return _failure(code, told)
    ahead, rest = (part.decode(errors="replace")
                   for part in (asked.text[:told[1]], asked.text[told[1]:]))
    return invalid(f"at character {len(ahead) + 1}, {rest[:SHOWN_CHARACTERS]!r}: {told[0]}"
                   if rest.strip() else f"at the end of the query: {told[0]}")


def _begin(handle: Handle, asked: Task, deadline_ms: int = 0,
           page: str | None = None) -> tuple[QueryPlan, int]:
    """Returns the plan and the LIMIT."""
    code, told = handle.select_begin(asked.options, asked.text, *asked[2:], deadline_ms, page)
    if code < 0:
        raise refusal(asked, code, told)
    columns, text, bucket, needed, total, index, is_global, why, streams, uses_sqlite, limit = told
    return QueryPlan(tuple(columns), text, bucket, needed, total, index or None, bool(is_global),
                     why or None, bool(streams), bool(uses_sqlite)), limit


def explain(handle: Handle, _: int, asked: Task) -> QueryPlan:
    try:
        return _begin(handle, asked)[0]
    finally:
        handle.scan_end()


def _loaded(text: bytearray) -> Any:
    try:
        return json.loads(text)
    except ValueError:  # Python reads no integer of thousands of digits
        return bytes(text)


def _merged(earlier: list[str], later: list[str]) -> list[str]:
    """Of remarks that differ only in their counts, the later one stays."""
    return list({re.sub(r"[\d,]+ (\w+?)s?\b", r"\1", text): text
                 for text in earlier + later}.values()) if earlier else later


@functools.lru_cache(WARNED_QUERIES)
def _warned(text: bytes) -> Event:
    return Event()


def warn(asked: Task, bucket: str, remarks: list[str]) -> None:
    """Uses logging, because a filter of `warnings` could make a query fail that has worked."""
    if not remarks or asked.strict or _warned(asked.text).is_set():
        return
    _warned(asked.text).set()
    import logging  # it takes as long to import as this package
    for remark in remarks:
        logging.getLogger("quoit").warning("query of %s: %s", bucket, remark)


class BaseQuery:
    def __init__(self, pool: Pool, asked: Task, page: str | None, deadline: Seconds | None) -> None:
        self._pool, self._asked = pool, asked
        self._page: str | None = _arguments.page_token(page) or ""
        deadline_ms = _arguments.deadline_ms(deadline)
        self._end_s = time.monotonic() + deadline_ms / 1000 if deadline_ms else None
        self._batch: Batch | None = None  # the last one
        self._places: dict[str, int] = {}
        self._rows: deque[list[Any]] = deque()
        self._n_given = 0
        self._earlier: list[str] = []  # the remarks of selects that have lost their handles
        self._ending: _native.Progress | None = None
        self._is_fetching = False

    def __del__(self) -> None:
        self._pool.unpark(id(self))

    @property
    def columns(self) -> tuple[str, ...]:
        """The names of the columns; empty until a row or the end has come."""
        return self._batch.plan.columns if self._batch else ()

    @property
    def page(self) -> str | None:
        """The token for the rows that have not been given yet. Give it as `page` to the same query,
        in any process, to go on. None: nothing is left, unless the query is `truncated`."""
        return self._page

    @property
    def truncated(self) -> bool:
        """True if more rows may exist, but `page` cannot lead to them. Aggregates, groups, sorted
        rows and the rows of SQLite have no tokens, so this holds before their end and after a LIMIT
        that they have reached."""
        return self._page is None and self._batch is not None and (
            self._batch.truncated or bool(self._rows))

    @property
    def remarks(self) -> list[str]:
        """After the last row: sentences about likely mistakes, such as a field that no record has,
        or the number of records that were skipped for their type. They are also logged as warnings
        of the logger "quoit", once for each text of a query. If another call has taken the query's
        connection meanwhile, their counts may be too low."""
        return self._batch.remarks if self._batch and self._ending else []

    def _must_fetch(self) -> bool:
        """If true, the caller fetches, adopts the batch, and in any case resets _is_fetching."""
        if self._rows or self._ending:
            return False
        if self._is_fetching:
            raise RuntimeError("another thread or task is waiting for this query")
        self._is_fetching = True
        return True

    def _adopt(self, batch: Batch) -> None:
        rows, progress = batch.rows, batch.progress
        # A select that has gone on from a token counts its LIMIT anew.
        if len(rows) > (left := batch.limit - self._n_given) or (
                len(rows) == left and rows and progress[0] == 0 and batch.plan.streams
                and not batch.rest):
            rows = rows[:left]
            progress = (_native.END, "", 0, 0, rows[-1][-1], 0)
            self._pool.unpark(id(self))
        self._places = {name: place for place, name in enumerate(batch.plan.columns)}
        remarks = _merged(self._earlier, batch.remarks) if progress[0] else batch.remarks
        self._batch = batch._replace(rows=[], remarks=remarks)
        if progress[0]:
            warn(self._asked, batch.plan.bucket, remarks)
        self._rows, self._ending = deque(rows), progress if progress[0] else None

    def _row(self, values: list[Any]) -> Row:
        row = Row([_loaded(v) if type(v) is bytearray else v for v in values[:-1]])
        row._places = self._places
        return row

    def _take(self) -> Row | None:
        """The next row; None at the end."""
        assert self._batch
        has_failed = self._ending is not None and self._ending[0] < 0
        if self._rows and (self._batch.plan.streams or not has_failed):
            values = self._rows.popleft()
            self._page, self._n_given = values[-1], self._n_given + 1
            return self._row(values)
        assert self._ending
        if not has_failed:
            self._page = self._ending[4]
            return None
        self._page = (self._ending[4] or self._page or "") if self._batch.plan.streams else None
        if self._ending[0] == -_native.ERR_REFUSED and (
                self._n_given == 0 or self._asked.strict and self.remarks):
            raise failure(*self._ending[:2])
        error = partial(self._ending, self._n_given + len(self._rows))
        if isinstance(error, Incomplete):
            error.results = [self._row(values) for values in self._rows]
        raise error

    def _fetch(self, stop: Event | None = None) -> Batch:
        """Blocks. Does not move the position, so the batch may be dropped."""
        if self._batch and (self._asked.strict or not self._batch.plan.streams):
            return self._fetch_rest(self._batch, stop)
        # The select may stand beyond the last row. A new one would lack its counts for the remarks.
        parked = self._pool.unpark(id(self), self._batch.progress[4] if self._batch else None)
        if self._batch and not parked:
            self._earlier = _merged(self._earlier, self._batch.remarks)
        handle = parked or self._pool.take(self._asked.options[1], stop)
        page = rest = None
        try:
            handle.stop = stop
            left_ms = max(1, int((self._end_s - time.monotonic()) * 1000)) if self._end_s else 0
            plan, limit = (self._batch[:2] if parked and self._batch
                           else _begin(handle, self._asked, left_ms, self._page or None))
            rows, progress, remarks, uses_sqlite, truncated = handle.select_next()
            # After the last row too, because the remarks come with the end.
            while progress[0] == 0 and not uses_sqlite and (
                    not plan.streams or progress[4] is None or progress[2] >= limit):
                more, progress, remarks, uses_sqlite, truncated = handle.select_next()
                rows += more
            page = progress[4] if progress[0] == 0 else None
            rest = handle if (uses_sqlite or self._asked.strict) and progress[0] == 0 else None
            return Batch(plan, limit, [] if uses_sqlite and progress[0] < 0 else rows, progress,
                         remarks, bool(truncated), rest)
        finally:
            if rest:
                self._pool.detach(handle)
            else:
                self._pool.park(id(self), handle, page)
            if page is None:
                self._pool.unpark(id(self))

    def _fetch_rest(self, last: Batch, stop: Event | None) -> Batch:
        """If this batch is dropped, the handle goes with it, so no row is skipped silently."""
        handle, self._batch = last.rest, last._replace(rest=None)
        if self._pool.is_closed:
            raise closed()
        if not handle or handle.is_closed:
            raise failure(-_native.ERR_CLOSED, "this query cannot go on after an interruption or "
                          "a fork: run it again")
        handle.stop = stop
        rows, progress, remarks, _, truncated = handle.select_next()
        if progress[0] == 0:
            return Batch(last.plan, last.limit, rows, progress, remarks, bool(truncated), handle)
        handle.scan_end()
        self._pool.attach(handle)
        self._pool.give(handle)
        return Batch(last.plan, last.limit, rows if progress[0] > 0 or last.plan.streams else [],
                     progress, remarks, bool(truncated))
