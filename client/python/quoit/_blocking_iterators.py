"""The iterators of the blocking client. Their docstrings serve quoit.aio too."""

import select

from ._base import Out
from ._events import Event
from ._pool import Pool
from ._query import BaseQuery, Row
from ._results import Record
from ._scan import BaseScan
from ._watch import BaseWatch, Task


class Scan(BaseScan[Out]):
    """An iterator over records, which fetches them as they are needed. It may be left at any point,
    and needs no closing. If records are missing, it ends with an exception, never silently."""

    def __iter__(self) -> "Scan[Out]":
        return self

    def __next__(self) -> Record[Out]:
        if self._must_fetch():
            try:
                self._adopt(self._fetch())
            finally:
                self._is_fetching = False
        record = self._take()
        if record is None:
            raise StopIteration
        return record


class Query(BaseQuery):
    """An iterator over the rows of a query. Client.query gives one. It may be left at any point,
    and needs no closing. If rows are missing, it ends with an exception, never silently."""

    def __iter__(self) -> "Query":
        return self

    def __next__(self) -> Row:
        if self._must_fetch():
            try:
                self._adopt(self._fetch())
            finally:
                self._is_fetching = False
        row = self._take()
        if row is None:
            raise StopIteration
        return row


class Watch(BaseWatch[Out]):
    """An iterator over events, which waits for them. Bucket.watch gives one. It has connections of
    its own until `close`, the end of its `with` block, or its own end.

    Ctrl-C and cancelling lose no event, and the watch stays usable. In a forked child it goes on
    from its token, as a new watch would.

    With three nodes it takes about eight descriptors, and no thread and no place in the pool.
    """

    def __init__(self, pool: Pool, task: Task) -> None:
        super().__init__(pool, task)
        self._enter()
        try:
            self._is_waiting = True
            self._open()
        finally:
            self._is_waiting = False
            self._tidy()

    def __enter__(self) -> "Watch[Out]":
        return self

    def __exit__(self, *_: object) -> None:
        self._end()

    def __iter__(self) -> "Watch[Out]":
        return self

    def __next__(self) -> Event[Out]:
        self._enter()
        try:
            self._is_waiting = True
            if not self._handle:
                self._open()
            while isinstance(found := self._look(), tuple):
                waiting = select.poll()
                waiting.register(found[0], select.POLLIN)
                waiting.poll(found[1] * 1000)
        finally:
            self._is_waiting = False
            self._tidy()
        if found is None:
            raise StopIteration
        del self._held[:]
        return found

    def close(self) -> None:
        """Ends the watch, and with it the loop of a thread or task that waits for an event."""
        self._end()
