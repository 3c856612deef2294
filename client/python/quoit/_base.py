"""What the buckets of both clients share: the request for each call, and what its answer means.

The clients themselves have only the signatures, and the way in which they wait.
"""

import math
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Generic, TypeVar

from . import _arguments, _native, _patch, _results, _types, _watch
from ._arguments import (NO_CONDITION, NO_LIFE, UNSET, Data, IfVersion, Seconds, Ttl, life,
                         to_bytes)
from ._codecs import Codec, encode
from ._errors import Conflict, Incomplete, failure, invalid
from ._handle import Many, Sweep, code_of
from ._pool import Pool
from ._results import Record
from ._scan import Task

Out = TypeVar("Out", covariant=True)  # what reads give
In = TypeVar("In", contravariant=True)  # what writes take


class BaseBucket(Generic[Out, In]):
    def __init__(self, pool: Pool, name: str, codec: Codec[Any] | None) -> None:
        self._pool, self._name, self._codec = pool, _arguments.bucket_name(name), codec
        self._decode: Callable[[bytes], Any] = bytes if codec is None else codec.loads

    @property
    def name(self) -> str:
        """The name of the bucket."""
        return self._name

    def __repr__(self) -> str:
        return f"<quoit bucket {self._name!r} at {self._pool.config.endpoints}>"

    def __reduce__(self) -> str:
        raise TypeError("a client of quoit cannot be pickled or copied: let the other process "
                        "connect, or inherit the client by fork")

    # ---- requests ----

    def _condition(self, if_absent: bool, if_present: bool, if_version: IfVersion,
                   if_value: Any, if_at_least: int | None, where: str | None = None,
                   params: _patch.Params = ()) -> "_native.Condition":
        n = (bool(if_absent) + bool(if_present) + (if_version is not UNSET) +
             (if_value is not UNSET) + (if_at_least is not None))
        if where is not None:
            if n > 0:
                raise invalid("a write takes one condition: where, or one of the if_ arguments")
            return _patch.condition(where, params)
        if params:
            raise invalid("params needs where, with a ? for each value")
        if n == 0:
            return NO_CONDITION
        if n > 1:
            raise invalid("a write takes one of if_absent, if_present, if_version, if_value and "
                          "if_at_least")
        if if_at_least is not None:
            return _native.IF_AT_LEAST, 0, 0, b"", _arguments.signed(if_at_least, "if_at_least")
        if if_absent or if_version is None or if_value is None:
            return _native.IF_ABSENT, 0, 0, b"", 0
        if if_present:
            return _native.IF_PRESENT, 0, 0, b"", 0
        if if_version is not UNSET:
            return _arguments.if_version(if_version)
        return _native.IF_VALUE, 0, 0, encode(self._codec, if_value), 0

    def _get(self, key: Data, sort: Data, how: "_native.Options") -> "_native.Request":
        """As _request, without a further call for the usual types: gets are the most frequent."""
        return (_native.GET, how, key.encode() if type(key) is str else to_bytes(key, "a key"),
                sort if type(sort) is bytes else to_bytes(sort, "a sort key"), ())

    def _put(self, key: Data, sort: Data, how: "_native.Options", value: Any, ttl: Ttl | None,
             keep_ttl: bool, condition: "_native.Condition" = NO_CONDITION,
             gives_old: bool = False) -> "_native.Request":
        is_plain = condition is NO_CONDITION and not keep_ttl and not gives_old
        if is_plain and isinstance(value, (_types.Hash, _types.Set)):
            data, flag = _types.encode(value, to_bytes)
            how = how[0], how[1], how[2] | flag, how[3]
        else:
            data = encode(self._codec, value)
        if is_plain:
            return _request(_native.PUT, key, sort, how, data, life(ttl))
        return _request(_native.UPDATE, key, sort, how, _native.UPDATE_PUT, condition, data, 0,
                        life(ttl), keep_ttl, gives_old)

    def _delete(self, key: Data, sort: Data, how: "_native.Options",
                condition: "_native.Condition" = NO_CONDITION,
                gives_old: bool = False) -> "_native.Request":
        if condition is NO_CONDITION and not gives_old:
            return _request(_native.DEL, key, sort, how)
        return _request(_native.UPDATE, key, sort, how, _native.UPDATE_DEL, condition, b"", 0,
                        NO_LIFE, False, gives_old)

    def _add(self, key: Data, sort: Data, how: "_native.Options", amount: int, ttl: Ttl | None,
             keep_ttl: bool, condition: "_native.Condition") -> "_native.Request":
        return _request(_native.UPDATE, key, sort, how, _native.UPDATE_ADD, condition, b"",
                        _arguments.signed(amount, "amount"), life(ttl), keep_ttl, False)

    def _merge(self, key: Data, sort: Data, how: "_native.Options", patch: "_native.Patch",
               ttl: Ttl | None, keep_ttl: bool,
               condition: "_native.Condition") -> "_native.Request":
        return _request(_native.UPDATE, key, sort, how, _native.UPDATE_PATCH, condition, patch, 0,
                        life(ttl), keep_ttl, False)

    def _expire(self, key: Data, sort: Data, how: "_native.Options", ttl: Ttl,
                condition: "_native.Condition") -> "_native.Request":
        return _request(_native.UPDATE, key, sort, how, _native.UPDATE_EXPIRE, condition, b"", 0,
                        _arguments.new_life(ttl), False, False)

    def _many(self, op: int, keys: Iterable[Any], how: "_native.Options",
              is_brief: bool = True) -> Many:
        return op, how, _arguments.places(keys), NO_LIFE, is_brief

    def _put_many(self, items: Any, how: "_native.Options", ttl: Ttl | None) -> Many:
        records: list[_native.Item] = []
        for pair in items.items() if isinstance(items, Mapping) else items:
            if not isinstance(pair, (tuple, list)) or len(pair) != 2:
                raise TypeError("items must be a mapping, or pairs of key and value")
            records.append((*_arguments.place(pair[0]), encode(self._codec, pair[1])))
        return _native.PUT, how, records, life(ttl), True

    def _scan(self, query: "_native.Query", limit: int | None, page: str | None,
              deadline: Seconds | None, how: "_native.Options") -> Task:
        return (self._name, how, query,
                0 if limit is None else _arguments.whole(limit, "limit", 1, 2**63 - 1),
                _arguments.deadline_ms(deadline), _arguments.page_token(page),
                _nothing if query[7] else self._decode)

    def _watch(self, query: "_native.Query", token: str | None, initial: bool, once: bool,
               idle: Seconds | None, how: "_native.Options") -> _watch.Task:
        idle_ms = math.inf if idle is None else _arguments.to_ms(idle, "idle", _native.TTL_MS_MAX)
        return (self._name, how, query, (_arguments.watch_token(token), initial, once),
                idle_ms / 1000, _nothing if query[7] else self._decode)

    def _count(self, query: "_native.Query", page: str | None, deadline: Seconds | None,
               how: "_native.Options") -> Sweep:
        return False, how, query, _arguments.deadline_ms(deadline), _arguments.page_token(page)

    def _delete_range(self, query: "_native.Query", has_prefix: bool, deadline: Seconds | None,
                      how: "_native.Options") -> Sweep:
        if not has_prefix and not any(query[:4]):
            raise invalid("delete_range needs a key, a prefix, a start or an end; prefix='' means "
                          "the whole bucket")
        return True, how, query, _arguments.deadline_ms(deadline), None

    # ---- answers ----

    def _value(self, answer: "_native.Answer") -> Out | None:
        if answer[0]:
            return None
        value: Out = answer[1] if self._codec is None else self._decode(answer[1])
        return value

    def _old_value(self, answer: "_native.Answer") -> Out | None:
        return self._value(answer) if answer[6] else None

    def _record(self, key: bytes, sort: bytes, answer: "_native.Answer") -> Record[Out] | None:
        if answer[0] == _native.NOT_FOUND:
            return None
        return _results.record(key, sort, self._decode(answer[1]), *answer[2:6])

    def _patched(self, key: bytes, sort: bytes, returning: bool,
                 answer: "_native.Answer") -> Record[Out] | str:
        if not returning:
            return _results.version(*answer[2:4])
        return _results.record(key, sort, self._decode(answer[1]), *answer[2:6])

    def _written(self, request: "_native.Request", answer: "_native.Answer") -> "_native.Answer":
        if answer[0] == _native.NOT_FOUND and request[0] == _native.UPDATE and \
                request[4][0] == _native.UPDATE_PATCH:
            raise Conflict("the key is absent; nothing was written. upsert=True creates it",
                           "CONFLICT")
        if answer[0] != _native.CONFLICT:
            return answer
        if isinstance(answer[1], int):
            raise _conflict(_results.record(request[2], request[3], None, *answer[2:6],
                                            _types.TYPES[answer[1]]))
        raise _conflict(self._record(request[2], request[3], answer) if answer[6] else None)

    def _results(self, task: Many, outcome: tuple[bool, list[Any]]) -> list[Any]:
        has_failed, results = outcome
        if task[4] and not has_failed and (self._codec is None or task[0] != _native.GET):
            return results
        results = [self._result(item, result) for item, result in zip(task[2], results)]
        if has_failed:
            raise _incomplete(outcome[1], results)
        return results

    def _result(self, item: "_native.Item", result: Any) -> Any:
        if code_of(result) < 0:
            return failure(result[0], result[1])
        if type(result) is bytes:
            return self._decode(result)
        key, sort = (item.encode(), b"") if isinstance(item, str) else item[:2]
        return None if result is None else self._record(key, sort, result)


def _request(op: int, key: Data, sort: Data, how: "_native.Options",
             *rest: Any) -> "_native.Request":
    return op, how, to_bytes(key, "a key"), to_bytes(sort, "a sort key"), rest


def _nothing(_: bytes) -> None:
    return None


def _conflict(record: Record[Any] | None) -> Conflict:
    has = f"has the version {record.version}" if record else "is absent"
    error = Conflict(f"the condition does not hold: the key {has}; nothing was written", "CONFLICT")
    error.record = record
    return error


def _incomplete(answers: list[Any], results: list[Any]) -> Incomplete:
    codes = [code for code in map(code_of, answers) if code < 0]
    first = next(result for answer, result in zip(answers, results) if code_of(answer) < 0)
    n_unknown = codes.count(-_native.ERR_UNKNOWN_OUTCOME)
    doubt = f", {n_unknown} of them with unknown outcome" if n_unknown else ""
    error = Incomplete(f"{len(codes)} of {len(results)} keys failed{doubt}; the first: {first}",
                       first.code)
    error.results, error.count = results, len(results) - len(codes)
    return error
