"""A DB-API 2.0 (PEP 249) connection for queries, for pandas and other tools that expect one.

    with quoit.dbapi.connect("10.0.0.1:7400") as connection:
        frame = pandas.read_sql("SELECT name FROM users WHERE age > ?", connection, params=[30])

It only reads, so `commit` and `rollback` do nothing. A result is complete, or a fetch raises
OperationalError. Each exception from the cluster has the quoit.Error as its __cause__.
"""

import datetime
import decimal
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Set
from contextlib import contextmanager
from typing import Any, NoReturn, TypeAlias

from . import _blocking_client, _errors
from ._blocking_client import Client
from ._blocking_iterators import Query

apilevel = "2.0"
threadsafety = 2  # threads may share a connection, but not a cursor
paramstyle = "qmark"

_Row: TypeAlias = tuple[Any, ...]
_Column: TypeAlias = tuple[str, type, None, None, None, None, None]
_TYPED_ROWS = 100  # `execute` reads this many ahead, for the types in `description`


class Warning(Exception):
    """Never raised: a query's warnings go to the logger "quoit", or are a ProgrammingError of a
    strict connection."""


class Error(Exception):
    """The base of this module's errors."""


class InterfaceError(Error):
    """The cursor or its connection is closed."""


class DatabaseError(Error):
    """The base of the errors of a statement."""


class DataError(DatabaseError):
    """A value is out of range."""


class OperationalError(DatabaseError):
    """The cluster is unavailable, access is denied, or the result is incomplete."""


class IntegrityError(DatabaseError):
    """Never raised: nothing is written."""


class InternalError(DatabaseError):
    """A bug in quoit, or corrupt data."""


class ProgrammingError(DatabaseError):
    """The statement or its parameters are wrong, or its bucket does not exist."""


class NotSupportedError(DatabaseError):
    """The call is for writes, or the cluster is too old for the statement."""


_BY_CODE: dict[str, type[Error]] = {
    "CLOSED": InterfaceError, "OVERFLOW": DataError, "VALUE_TOO_LARGE": DataError,
    "INTERNAL": InternalError, "CORRUPT": InternalError, "UNKNOWN_BUCKET": ProgrammingError,
    "LEVEL_LOW": NotSupportedError, "UNSUPPORTED": NotSupportedError}


@contextmanager
def _translated() -> Iterator[None]:
    try:
        yield
    except _errors.Incomplete as error:
        raise OperationalError(f"the result is incomplete: {error}") from error
    except _errors.Error as error:
        other = ProgrammingError if isinstance(error, _errors.Invalid) else OperationalError
        raise _BY_CODE.get(error.code, other)(str(error)) from error
    except (TypeError, ValueError) as error:
        raise ProgrammingError(str(error)) from error


class _TypeObject:
    def __init__(self, *classes: type) -> None:
        self._classes = classes

    def __eq__(self, other: object) -> bool:
        return other is self or any(other is one for one in self._classes)

    def __hash__(self) -> int:
        return hash(self._classes)


STRING = _TypeObject(str, list, dict, object)
BINARY = _TypeObject(bytes)
NUMBER = _TypeObject(int, float, bool)
DATETIME = _TypeObject()  # JSON has no such type: times are strings or numbers
ROWID = _TypeObject()

Date, Time, Timestamp, Binary = datetime.date, datetime.time, datetime.datetime, bytes
DateFromTicks, TimestampFromTicks = datetime.date.fromtimestamp, datetime.datetime.fromtimestamp


def TimeFromTicks(ticks: float) -> datetime.time:
    return TimestampFromTicks(ticks).time()


def _adapted(value: Any) -> Any:
    if isinstance(value, decimal.Decimal):
        return int(value) if value.is_finite() and value == int(value) else float(value)
    kind = getattr(getattr(value, "dtype", None), "kind", None)  # of NumPy
    return value.item() if kind in ("b", "i", "u", "f") and value.ndim == 0 else value


def _type_code(values: Iterable[Any]) -> type:
    classes = {type(value) for value in values if value is not None}
    return float if classes == {int, float} else classes.pop() if len(classes) == 1 else object


class Cursor:
    """Runs one query at a time, and gives its rows as tuples. Connection.cursor gives one.

    description: for each column its name, its type code and five times None. Buckets have no
        schema, so the type code is the class of the values in the first 100 rows; `object` if they
        differ or are all null.
    rowcount: the number of rows once the last one has been read, and -1 until then.
    arraysize: the number of rows that `fetchmany` gives by default.
    """

    lastrowid = None

    def __init__(self, connection: "Connection") -> None:
        self.connection, self.arraysize, self._is_closed = connection, 1, False
        self._reset()

    def _reset(self) -> None:
        self.description: tuple[_Column, ...] | None = None
        self.rowcount, self._n_given = -1, 0
        self._query: Query | None = None
        self._rows: deque[_Row] = deque()

    def __enter__(self) -> "Cursor":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> "Cursor":
        return self

    def __next__(self) -> _Row:
        row = self.fetchone()
        if row is None:
            raise StopIteration
        return row

    def _require_open(self) -> None:
        self.connection._require_open()
        if self._is_closed:
            raise InterfaceError("the cursor is closed")

    def _read_ahead(self, query: Query, n_rows: int | None) -> None:
        with _translated():
            while self.rowcount < 0 and (n_rows is None or len(self._rows) < n_rows):
                if (row := next(query, None)) is None:
                    self.rowcount = self._n_given + len(self._rows)
                else:
                    self._rows.append(tuple(row))

    def _fetch(self, n_rows: int | None) -> list[_Row]:
        self._require_open()
        if self._query is None:
            raise ProgrammingError("there is no result: call execute first")
        self._read_ahead(self._query, n_rows)
        n_rows = len(self._rows) if n_rows is None else min(n_rows, len(self._rows))
        self._n_given += n_rows
        return [self._rows.popleft() for _ in range(n_rows)]

    def execute(self, operation: str, parameters: Iterable[Any] | None = None) -> "Cursor":
        """Starts a query, with one parameter for each ?. Besides the types of Client.query it takes
        Decimal and NumPy's numbers."""
        self._require_open()
        self._reset()
        if isinstance(parameters, (str, bytes, bytearray)) or (
                isinstance(parameters, (Mapping, Set)) and parameters):
            raise ProgrammingError("parameters must be a list or tuple with one value for each ?, "
                                   f"not {type(parameters).__name__}")
        with _translated():
            values = () if parameters is None else map(_adapted, parameters)
            query = self.connection._client.query(operation, *values,
                                                  strict=self.connection._strict)
        self._read_ahead(query, _TYPED_ROWS)
        self.description = tuple(
            (name, _type_code(row[i] for row in self._rows), None, None, None, None, None)
            for i, name in enumerate(query.columns))
        self._query = query
        return self

    def executemany(self, operation: str, seq_of_parameters: Iterable[Any]) -> NoReturn:
        """Raises NotSupportedError: PEP 249 defines it only for writes."""
        self._require_open()
        raise NotSupportedError("this connection only reads: write with put_many of quoit.Bucket")

    def fetchone(self) -> _Row | None:
        """Returns the next row, or None after the last one."""
        return next(iter(self._fetch(1)), None)

    def fetchmany(self, size: int | None = None) -> list[_Row]:
        """Returns the next `size` rows; fewer only at the end."""
        size = self.arraysize if size is None else size
        if size < 0:
            raise ProgrammingError(f"size must not be negative: {size}")
        return self._fetch(size)

    def fetchall(self) -> list[_Row]:
        """Returns the remaining rows."""
        return self._fetch(None)

    def setinputsizes(self, sizes: object) -> None:
        """Does nothing."""

    def setoutputsize(self, size: int, column: int | None = None) -> None:
        """Does nothing."""

    def close(self) -> None:
        """Ends the query. The cursor cannot be used again."""
        self._is_closed, self._query, self._rows = True, None, deque()


class Connection:
    """`connect` gives one. Leaving its `with` block closes it."""

    Warning, Error, InterfaceError, DatabaseError = Warning, Error, InterfaceError, DatabaseError
    DataError, OperationalError, IntegrityError = DataError, OperationalError, IntegrityError
    InternalError, ProgrammingError = InternalError, ProgrammingError
    NotSupportedError = NotSupportedError

    def __init__(self, client: Client, owns_client: bool, strict: bool = False) -> None:
        self._strict = strict
        self._client, self._owns_client, self._is_closed = client, owns_client, False

    def __enter__(self) -> "Connection":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _require_open(self) -> None:
        if self._is_closed:
            raise InterfaceError("the connection is closed")

    def cursor(self) -> Cursor:
        """Returns a new cursor."""
        self._require_open()
        return Cursor(self)

    def commit(self) -> None:
        """Does nothing."""
        self._require_open()

    def rollback(self) -> None:
        """Does nothing."""
        self._require_open()

    def close(self) -> None:
        """Makes the connection and its cursors unusable."""
        self._is_closed = True
        if self._owns_client:
            self._client.close()


def connect(endpoints: str | Iterable[str] | Client = "127.0.0.1:7400", *, strict: bool = False,
            **options: Any) -> Connection:
    """Takes the arguments of quoit.connect, or a blocking client, which it then leaves open.

    With strict, a query's warning raises ProgrammingError from `execute` or from a fetch."""
    if not isinstance(endpoints, Client):
        with _translated():
            return Connection(_blocking_client.connect(endpoints, **options), True, strict)
    if options:
        raise ProgrammingError("a client has its options already: give them to quoit.connect")
    return Connection(endpoints, False, strict)
